//! Searches: their verdict, their candidates, and searches that are run from the app.

use std::sync::Arc;

use crate::app::Options;
use crate::command::{Command, Draft};
use crate::view::search::{Pool, Search};
use egui::accesskit::Role;
use egui_kittest::kittest::Queryable;
use hms_search::charts::{Evolution, Fate};

use crate::ui::bench::{Bench, SCENARIO, bench_with, click, folder, searched, settle, until};

fn search(bench: &Bench) -> Arc<Search> {
    Arc::clone(bench.state().view.search.as_ref().expect("a search is open"))
}

#[test]
fn a_campaign_of_an_earlier_release_opens_with_its_verdict_and_its_winner_is_saved_and_run() {
    let (guard, path) = folder();
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/stored/results-76e678f1.tar.gz");
    let tar = std::process::Command::new("tar").args(["-xzf", archive]).current_dir(&path).status();
    assert!(tar.unwrap().success());
    let options = Options { exports: Some(path.clone()), ..Options::default() };
    let mut bench = bench_with(options, SCENARIO);
    bench.state_mut().want(Command::Open(path.join("search")));
    until(&mut bench, "the search", |app| app.view.search.is_some() && app.view.drafts.is_ready());
    settle(&mut bench);
    for text in ["Recommended: ", "availability against default", "Convergence chart", "retry."] {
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

fn evolution(bench: &Bench) -> Evolution {
    let search = bench.state().view.optimization.as_ref().expect("a search is open");
    search.family.as_ref().expect("it has a family tree").evolution.clone()
}

#[test]
fn the_lineage_of_the_leader_has_its_changes_and_the_values_of_the_convergence() {
    let (_guard, mut bench) = searched();
    let (tree, search) = (evolution(&bench), search(&bench));
    let leader = &tree.candidates[tree.leader];
    bench.get_by_label(&format!("How candidate {} came about", leader.row));
    assert!(!leader.changes.is_empty());
    for change in &leader.changes {
        assert!(bench.query_all_by_label(change).next().is_some(), "{change}");
    }

    // One axis has one set of seeds: that of the chart of convergence.
    let last = |column| *search.generations.number(column).unwrap().last().unwrap();
    assert_eq!(tree.candidates[0].values[0], last("base_detection_p99"));
    assert!(tree.candidates.iter().any(|one| one.values.first() == Some(&last("best"))));
    for (candidate, seeds) in
        tree.candidates.iter().zip(search.history.number("replicates").unwrap())
    {
        assert!(*seeds >= tree.seeds as f64 || candidate.values.is_empty(), "{candidate:?}");
        assert!(candidate.fate != Fate::Stopped || candidate.values.is_empty(), "{candidate:?}");
    }

    bench.get_by_label("Parallel coordinates");
    for (link, chart) in
        [("Show the result", "Convergence chart"), ("Evolution", "Evolution chart")]
    {
        click(&mut bench, link);
        bench.get_by_label(chart);
    }
}

#[test]
fn a_candidate_is_selected_by_its_reason_or_by_keyboard_and_taken_into_the_model_as_a_whole() {
    let (_guard, mut bench) = searched();
    let search = search(&bench);
    let view = &bench.state().view;
    let (reason, dropped) =
        view.optimization.as_ref().unwrap().family.as_ref().unwrap().dropped[0].clone();
    let leader = evolution(&bench).leader;
    let chosen = *dropped.iter().find(|at| **at > leader).unwrap_or(&dropped[0]);
    click(&mut bench, &reason);
    bench.get_by_label(&format!("How candidate {chosen} came about"));
    bench.get_by_label_contains(&format!("It {reason}"));

    bench.get_by_role_and_label(Role::Image, "Evolution chart").focus();
    bench.run_steps(3);
    bench.key_press(egui::Key::ArrowLeft);
    bench.run_steps(3);
    bench.get_by_label(&format!("How candidate {} came about", chosen - 1));

    // A stack that stands in a file, with a parameter that the search does not change.
    let drafts = &mut bench.state_mut().view.drafts;
    drafts.stack.text = "version = 1\n[breaker]\nenabled = false\n".to_owned();
    drafts.stack.saved = drafts.stack.text.clone();
    click(&mut bench, "Use in the model");
    let drafts = &bench.state().view.drafts;
    let stack = search.stack(Pool::All, chosen - 1).unwrap();
    assert_eq!(*drafts.inputs.as_ref().unwrap().stack(), stack);
    assert!(!drafts.stack.text.contains("breaker"), "{}", drafts.stack.text);
}

#[test]
fn edits_of_the_stack_are_not_lost_to_a_candidate_and_another_candidate_may_follow() {
    let (_guard, mut bench) = searched();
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
    bench.get_by_label("Evolution chart");
    click(&mut bench, "Stop");
    click(&mut bench, "Continue optimization");
    assert_eq!((search(&bench).is_finished(), search(&bench).generations.rows), (true, 3));
    click(&mut bench, "Search again…");
    bench.state_mut().want(Command::Optimize);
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
