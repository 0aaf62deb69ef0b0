//! Pictures of the pages, taken along the paths that the other tests click through.

use std::path::Path;

use crate::app::App;
use crate::command::{Command, Draft};
use egui::vec2;
use egui_kittest::kittest::Queryable;

use super::{picture, quiet};
use crate::ui::bench::{Bench, click, new_user, settle, until};
use crate::ui::experiments::names_of_curves;
use crate::ui::imported::imported;
use crate::ui::optimize::self_healing;
use crate::ui::paths::{RETRY_STORM, optimize_the_retry_storm};
use crate::ui::risks::review;
use crate::ui::search_page::assert_reads_like_a_paper;

/// Compares the page with its stored picture, and writes it at both sizes into `HMS_PICTURES`.
fn compare_picture(bench: &mut Bench, name: &str) {
    picture(bench, name);
    let Some(folder) = std::env::var_os("HMS_PICTURES") else { return };
    for size in [vec2(2_560.0, 1_440.0), vec2(1_280.0, 720.0)] {
        bench.set_size(size);
        for theme in ["dark", "light"] {
            bench.run_steps(4);
            let file = Path::new(&folder).join(format!("{name}-{theme}-{}.png", size.x));
            bench.render().expect("it has a renderer").save(file).expect("the folder exists");
            bench.state_mut().want(Command::ToggleTheme);
        }
    }
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn every_page_looks_like_its_picture() {
    let (folder, mut bench) = new_user();
    settle(&mut bench);
    compare_picture(&mut bench, "start");
    click(&mut bench, "Retry storm");
    optimize_the_retry_storm(&folder, bench, Path::new(RETRY_STORM), compare_picture);
}

#[test]
#[ignore = "long, and needs Mesa's Vulkan renderer"]
fn four_clicks_evolve_the_self_healing_cluster_and_explain_a_fault() {
    let (_folder, mut bench) = self_healing();
    // It differs from machine to machine.
    bench.state_mut().view.plan.trial_time = None;
    picture(&mut bench, "search_form");
    bench.get_by_label("Start optimization").click();
    record_generations(&mut bench);
    settle(&mut bench);
    picture(&mut bench, "optimize");
    record(&mut bench, "evolution-99");
    for text in ["95 % CI −", "In operation: recovery", "(a host pauses)", "since it did harm when"]
    {
        assert!(bench.query_all_by_label_contains(text).next().is_some(), "{text}");
    }
    assert_reads_like_a_paper(&mut bench);

    quiet(&mut bench);
    bench.set_size(vec2(1_280.0, 2_000.0));
    picture(&mut bench, "optimize_whole");
    bench.set_size(vec2(1_280.0, 720.0));
    bench.run_steps(3);
    click(&mut bench, "Evolution");
    picture(&mut bench, "evolution");
    for link in ["Show the result", "Open one of: a host crashes"] {
        click(&mut bench, link);
    }
    bench.get_by_label_contains("A host crashes: users are served again after");
    picture(&mut bench, "one_fault");

    bench.get_by_label("Play").click_accesskit();
    for frame in 0..33 {
        bench.step();
        record(&mut bench, &format!("fault-{frame:02}"));
    }
}

/// Writes a frame of a recording into `HMS_PICTURES`, in the light theme: see `gui/record`.
fn record(bench: &mut Bench, name: &str) {
    let Some(folder) = std::env::var_os("HMS_PICTURES") else { return };
    if bench.ctx.global_style().visuals.dark_mode {
        bench.state_mut().want(Command::ToggleTheme);
        bench.run_steps(3);
    }
    let file = Path::new(&folder).join(format!("{name}.png"));
    bench.render().expect("it has a renderer").save(file).expect("the folder exists");
}

/// Records each generation of the search that has just been started.
fn record_generations(bench: &mut Bench) {
    let generation =
        |app: &App| Some(app.view.optimization.as_ref()?.family.as_ref()?.evolution.generations);
    bench.run_steps(2);
    bench.remove_cursor();

    let mut shown = None;
    loop {
        until(bench, "a generation", |app| generation(app) > shown || !app.is_busy());
        if !bench.state().is_busy() {
            return;
        }
        shown = generation(bench.state());
        record(bench, &format!("evolution-{:02}", shown.unwrap_or(0)));
    }
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn picture_of_a_policy() {
    let (_folder, mut bench) = self_healing();
    for label in ["2 Simulate", "Policy", "Failure detector"] {
        click(&mut bench, label);
    }

    let hasty = bench.state().view.drafts.script.text.replace("\"500ms\"", "\"100ms\"");
    bench.state_mut().want(Command::Edit(Draft::Script, hasty));
    settle(&mut bench);
    click(&mut bench, "Save and run");
    compare_picture(&mut bench, "policy");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn three_clicks_show_where_haste_helps_and_where_it_hurts() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    for label in ["Self-healing", "Experiments", "Run"] {
        click(&mut bench, label);
    }
    assert_eq!(names_of_curves(&bench), ["your settings", "haste"]);
    for finding in ["haste is better than your settings at ", "worse than your settings at 1s to "]
    {
        bench.get_by_label_contains(finding);
    }
    bench.state_mut().view.plan.trial_time = None;
    picture(&mut bench, "experiments");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn pictures_of_a_sample_and_of_the_larger_view() {
    let (_folder, mut bench) = crate::ui::experiments::sampled();
    click(&mut bench, "Run");
    bench.state_mut().view.plan.trial_time = None;
    picture(&mut bench, "sample");

    let effects = bench.state().view.experiments.charts[0].chart.clone();
    bench.state_mut().want(Command::Enlarge(Some(Box::new(effects))));
    bench.run_steps(8);
    picture(&mut bench, "enlarged");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn pictures_of_the_faults_over_time_and_of_a_learning_curve() {
    let (_folder, mut bench) = self_healing();
    click(&mut bench, "1 Model");
    compare_picture(&mut bench, "faults");

    for label in ["HMS", "Online learning"] {
        click(&mut bench, label);
    }
    assert!(bench.query_all_by_label_contains("finished").next().is_some());
    compare_picture(&mut bench, "learning");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn picture_of_a_controller() {
    compare_picture(&mut crate::ui::controller::brownout(), "controller");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn picture_of_a_review() {
    let (_folder, mut bench) = review(
        &[("frontend", 2), ("checkout", 3), ("orders", 3)],
        &[("frontend", 4), ("checkout", 3), ("orders", 1)],
    );
    compare_picture(&mut bench, "risks");
}

const NAMES: &str = "gateway order travel admin-order admin-route order-other order-history \
    payment inside-payment travel-plan travel-search route route-plan admin-user admin-travel user \
    auth station train seat price config contacts food food-map consign consign-price cancel \
    rebook notification";

/// One request a second through a tree of 30 services, as Zipkin has them.
fn thirty_services() -> String {
    let mut spans = Vec::new();
    for request in 1..=100_u64 {
        for (service, name) in (0_u64..).zip(NAMES.split_whitespace()) {
            let depth = u64::from((3 * service + 1).ilog(4));
            let id = |service: u64| format!("{:016x}", 100 * request + service);
            spans.push(serde_json::json!({
                "traceId": id(0),
                "id": id(service),
                "parentId": service.checked_sub(1).map(|before| id(before / 4)),
                "kind": "SERVER",
                "name": if name.contains("payment") { "POST /pay" } else { "GET /items" },
                "timestamp": 1_700_000_000_000_000 + request * 1_000_000 + depth * 5_000,
                "duration": (4 - depth) * (12_000 + request * 7_919 % 6_000),
                "localEndpoint": { "serviceName": format!("acme-prod-{name}-service") },
            }));
        }
    }
    serde_json::Value::from(spans).to_string()
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn thirty_services_at_one_request_a_second_look_like_their_pictures() {
    let (_folder, mut bench) = imported(&[("tickets.json", &thirty_services())]);
    click(&mut bench, "Service acme-prod-order-service");
    compare_picture(&mut bench, "imported_model");
    for button in ["Back to the whole system", "Simulate"] {
        click(&mut bench, button);
    }
    compare_picture(&mut bench, "imported_run");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn picture_of_repeated_searches() {
    let (_folder, mut bench) = crate::ui::results::repeated();
    let results = &mut bench.state_mut().view.results;
    let noon = std::time::UNIX_EPOCH + std::time::Duration::from_secs(1_799_150_400);
    results.listed.values_mut().for_each(|search| search.date = Some(noon));
    results.arrange();
    compare_picture(&mut bench, "results");
}
