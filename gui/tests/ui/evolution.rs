//! Searches: their verdict, their candidates, and searches that are run from the app.

use std::sync::Arc;

use crate::app::Options;
use crate::command::{Command, Draft};
use crate::panels::Panel;
use crate::view::search::{Pool, Search};
use egui::accesskit::Role;
use egui_kittest::kittest::{NodeT, Queryable};

use crate::ui::bench::{
    ANIMATION, Bench, SCENARIO, bench_with, click, folder, searched, settle, until,
};

fn search(bench: &Bench) -> Arc<Search> {
    Arc::clone(bench.state().view.search.as_ref().expect("a search is open"))
}

/// How many candidates lie in the brushes, as the panel says.
fn brushed(bench: &Bench) -> usize {
    let found = bench
        .get_all_by_label_contains("candidates lie in the brushes")
        .next()
        .expect("the table is there");
    let node = found.accesskit_node();
    let text = node.value().or_else(|| node.label()).expect("it has a text");
    text.split(' ').next().and_then(|count| count.parse().ok()).expect("it begins with a number")
}

/// Drags from one place to another, both given as shares of a drawing.
fn drag(bench: &mut Bench, drawing: &str, from: egui::Vec2, to: egui::Vec2) {
    bench.get_by_role_and_label(Role::Image, drawing).scroll_to_me();
    bench.run_steps(ANIMATION);
    let area = bench.get_by_role_and_label(Role::Image, drawing).rect();
    let from = area.min + from * area.size();
    let to = area.min + to * area.size();
    bench.hover_at(from);
    bench.step();
    bench.drag_at(from);
    bench.step();
    for share in [0.3, 0.7, 1.0] {
        bench.hover_at(from.lerp(to, share));
        bench.step();
    }
    bench.drop_at(to);
    bench.run_steps(4);
}

/// Chooses the first row of the table.
fn choose(bench: &mut Bench) {
    bench
        .get_all_by_role_and_label(Role::Button, "baseline")
        .next()
        .expect("it is the first candidate")
        .click_accesskit();
    bench.run_steps(6);
}

#[test]
fn a_campaign_of_an_earlier_release_opens_with_its_verdict_and_its_winner_is_saved_and_run() {
    let (guard, mut bench) = searched(Panel::Evolution);
    // Those releases did not write these files.
    for file in [hms_search::RESULT_FILE, "search.toml"] {
        std::fs::remove_file(guard.path().join(file)).unwrap();
    }
    for button in ["Read again", "Back to Optimize"] {
        click(&mut bench, button);
    }
    for text in ["Recommended: ", "error rate against fast", "Convergence chart", "health."] {
        assert!(bench.query_all_by_label_contains(text).next().is_some(), "{text}");
    }
    let winner = bench.state().view.optimization.as_ref().unwrap().stacks()[0].clone();
    bench.state_mut().want(Command::RunWinner(0));
    for button in ["4 Export", "Save stack file"] {
        click(&mut bench, button);
    }
    let saved = hms_inputs::input_files::read_stack(&guard.path().join("recommended.toml"));
    assert_eq!(Some(saved.unwrap()), winner.stack);
    let view = &bench.state().view;
    assert_eq!(Some(view.run().unwrap().chronicle.inputs.stack()), winner.stack.as_ref());
    assert_eq!(view.run().unwrap().configuration, "recommended");
    assert_eq!(view.drafts.stack.text, "", "the drafted stack stays");
}

#[test]
fn finalists_on_unseen_seeds_take_the_place_of_the_candidates() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    let search = search(&bench);
    assert!(search.front.rows < search.history.rows, "fewer finalists than candidates");
    choose(&mut bench);
    for rows in [search.front.rows, search.history.rows] {
        bench
            .get_by_role_and_label(Role::CheckBox, "Finalists on validation seeds")
            .click_accesskit();
        bench.run_steps(4);
        bench.get_by_label(&format!("{rows} of {rows} candidates lie in the brushes"));
        bench.get_by_label_contains("Click a point, a line or a row");
    }
}

#[test]
fn a_candidate_is_taken_into_launch_as_a_whole_without_leftovers() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    let search = search(&bench);
    let rows = search.history.rows;
    let generations = search.generations.rows;
    bench.get_by_label_contains(&format!(
        "{generations} generations, {rows} candidates, {} finalist",
        search.front.rows
    ));
    // A stack that stands in a file, with a parameter that the search does not change.
    let drafts = &mut bench.state_mut().view.drafts;
    drafts.stack.text = "version = 1\n[breaker]\nenabled = false\n".to_owned();
    drafts.stack.saved = drafts.stack.text.clone();
    choose(&mut bench);
    bench.get_by_label_contains("genes differ from the default");
    let chosen = search
        .history
        .text("operator")
        .unwrap()
        .iter()
        .position(|name| name == "baseline")
        .unwrap();
    bench.get_by_label("Use in the model").click_accesskit();
    bench.run_steps(3);
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    let drafts = &bench.state().view.drafts;
    assert_eq!(
        drafts.inputs.as_ref().unwrap().stack().clone(),
        search.stack(Pool::All, chosen).unwrap()
    );
    assert!(!drafts.stack.text.contains("breaker"), "{}", drafts.stack.text);
}

#[test]
fn edits_of_the_stack_are_not_lost_to_a_candidate_and_another_candidate_may_follow() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    let search = search(&bench);
    let stack = |row| Command::Adopt(Box::new(search.stack(Pool::All, row).unwrap()));
    bench.state_mut().want(stack(0));
    bench.state_mut().want(stack(1));
    assert!(
        bench.state().view.messages.iter().all(|message| !message.is_error),
        "{:?}",
        bench.state().view.messages
    );
    let mine = "version = 1\n[health]\nheartbeat = \"123ms\"\n";
    bench.state_mut().want(Command::Edit(Draft::Stack, mine.to_owned()));
    bench.state_mut().want(stack(0));
    assert_eq!(bench.state().view.drafts.stack.text, mine);
    assert!(bench.state().view.messages.back().unwrap().text.contains("not in any file"));
}

#[test]
fn a_brush_on_an_axis_and_a_frame_in_the_front_leave_the_candidates_that_lie_in_them() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    let all = search(&bench).history.rows;
    assert_eq!(brushed(&bench), all);
    // The first axis stands fifty points from the left; its lower half is what is detected fast.
    bench.get_by_label("Parallel coordinates").scroll_to_me();
    bench.run_steps(ANIMATION);
    let first = 50.0 / bench.get_by_label("Parallel coordinates").rect().width();
    drag(&mut bench, "Parallel coordinates", egui::vec2(first, 0.5), egui::vec2(first, 0.93));
    let left = brushed(&bench);
    assert!(left > 0 && left < all, "{left} of {all}");
    bench.get_by_label("Clear brushes").click_accesskit();
    bench.run_steps(3);
    assert_eq!(brushed(&bench), all);
    // The right half of the front is what is detected late.
    drag(
        &mut bench,
        "client_loss over detection_p99",
        egui::vec2(0.5, 0.05),
        egui::vec2(0.97, 0.99),
    );
    assert!(brushed(&bench) < all);
}

#[test]
fn a_click_on_a_heading_sorts_the_candidates() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    for heading in ["detection_p99 (s)", "detection_p99 (s) (up)", "detection_p99 (s) (down)"] {
        bench.get_by_role_and_label(Role::Button, heading).click_accesskit();
        bench.run_steps(3);
    }
    bench.get_by_role_and_label(Role::Button, "detection_p99 (s)");
}

#[test]
fn the_front_can_be_looked_at_in_depth() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    assert!(bench.query_by_label("Turn").is_none());
    bench.get_by_role_and_label(Role::ComboBox, "Depth").click_accesskit();
    bench.run_steps(3);
    bench.get_by_role_and_label(Role::Button, "client_loss").click_accesskit();
    bench.run_steps(4);
    assert!(bench.get_all_by_label("Turn").next().is_some());
    bench.get_by_label("client_loss over detection_p99 and client_loss");
}

#[test]
fn operators_are_shown_on_request() {
    let (_guard, mut bench) = searched(Panel::Evolution);
    assert!(bench.query_by_label("Operators: share of the candidates").is_none());
    bench.get_by_label("How the search worked").click_accesskit();
    bench.run_steps(ANIMATION);
    bench.get_by_label("Population: hypervolume");
    bench.get_by_label("Operators: share of the candidates");
    bench.get_by_label("Share that was kept").click_accesskit();
    bench.run_steps(3);
    bench.get_by_label("Operators: share that was kept");
}

const CAMPAIGN: &str = r#"version = 1
name = "small"
scenarios = ["small.toml"]
genes = ["health"]
objectives = ["cost"]
presets = []

[cost]
availability = 10
detection_p99 = 1

[search]
population = 4
generations = 2

[seeds]
most = 2
validation = 2
held_out = 2
"#;

fn campaign() -> (tempfile::TempDir, Bench) {
    let (guard, path) = folder();
    std::fs::write(path.join("small.toml"), SCENARIO).expect("a step of the test");
    std::fs::write(path.join("campaign.toml"), CAMPAIGN).expect("a step of the test");
    let options = Options { results: Some(path.clone()), ..Options::default() };
    let mut bench = bench_with(options, SCENARIO);
    bench.state_mut().want(Command::Open(path.join("campaign.toml")));
    settle(&mut bench);
    (guard, bench)
}

#[test]
fn a_search_is_started_paused_stopped_and_resumed() {
    let (guard, mut bench) = campaign();
    // The search must outlast the frames that it takes to pause it, on a busy machine too.
    std::fs::write(guard.path().join("small.toml"), SCENARIO.replace("\"10s\"", "\"200s\""))
        .unwrap();
    for button in ["Start optimization", "Pause", "Continue"] {
        bench.get_by_label(button).click();
        bench.run_steps(2);
    }
    until(&mut bench, "a generation", |app| app.view.search.is_some());
    bench.get_by_label("Convergence chart");
    click(&mut bench, "Stop");
    click(&mut bench, "Continue optimization");
    assert_eq!((search(&bench).is_finished(), search(&bench).generations.rows), (true, 3));
    bench.state_mut().want(Command::OptimizeAgain);
    assert!(bench.state().view.optimization.is_none(), "it was that of the search before");
    settle(&mut bench);
    assert!(search(&bench).is_finished());
}

#[test]
fn a_folder_that_holds_a_search_is_not_written_over() {
    let (guard, mut bench) = campaign();
    let folder = guard.path().join("campaign-evolved");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("mine.txt"), "not a search").unwrap();
    bench.state_mut().want(Command::Optimize);
    until(&mut bench, "the refusal", |app| {
        app.view
            .messages
            .iter()
            .any(|message| message.is_error && message.text.contains("holds no search"))
    });
    assert_eq!(std::fs::read_to_string(folder.join("mine.txt")).unwrap(), "not a search");
}

#[test]
fn a_campaign_that_is_wrong_is_reported_and_the_app_lives_on() {
    let (guard, path) = folder();
    std::fs::write(path.join("campaign.toml"), CAMPAIGN.replace("small.toml", "gone.toml"))
        .unwrap();
    let mut bench =
        bench_with(Options { results: Some(path.clone()), ..Options::default() }, SCENARIO);
    bench.state_mut().want(Command::Open(path.join("campaign.toml")));
    bench.state_mut().want(Command::Optimize);
    until(&mut bench, "the mistake", |app| {
        app.view
            .messages
            .iter()
            .any(|message| message.is_error && message.text.contains("gone.toml"))
    });
    drop(guard);
}
