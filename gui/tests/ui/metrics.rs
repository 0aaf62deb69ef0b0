//! Metrics are queried by example and by text, and rollouts are shown step by step.

use crate::app::Options;
use crate::command::Command;
use crate::view::page::Tab;
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{SCENARIO, bench_with, ran, until};

#[test]
fn every_example_has_a_result_and_a_wrong_query_is_explained() {
    let mut bench = ran(Tab::Metrics);
    for title in [
        "Attempts by outcome (1/s)",
        "Latency p99 (s)",
        "Protections (1/s)",
        "Requests waiting",
        "Replicas ready",
    ] {
        bench.state_mut().view.query_result = None;
        bench.get_by_label(title).click_accesskit();
        until(&mut bench, title, |app| app.view.query_result.is_some() && !app.is_busy());
        bench.get_by_label("Save series");
    }
    let ready = &bench.state().view.query_result.as_ref().unwrap().series.as_ref().unwrap()[0];
    assert!(
        ready.name.contains("api") && ready.points().any(|(_, agents)| agents == 3.0),
        "{ready:?}"
    );
    bench.state_mut().want(Command::Query("sum(".to_owned()));
    until(&mut bench, "the answer", |app| !app.is_busy());
    let problem = bench.state().view.query_result.as_ref().unwrap().series.clone().unwrap_err();
    bench.get_by_label(&problem);
}

#[test]
fn a_push_that_is_refused_has_a_lane_and_a_row_with_its_name() {
    let push = "[[fault]]\nname = \"per cent\"\nkind = \"push\"\nat = \"2s\"\nflaw = \
        \"out_of_range\"\nset = { breaker.failure_ratio = 50 }\n";
    let mut bench = bench_with(
        Options { tab: Some(Tab::Timeline), ..Options::default() },
        &format!("{SCENARIO}{push}"),
    );
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    assert!(bench.state().view.runs[0].lanes.iter().any(|lane| lane.name == "rollouts"));
    let named = bench.query_all_by_label("per cent").count();
    bench.get_by_label("Rollouts").click_accesskit();
    bench.run_steps(4);
    bench.get_by_label("refused");
    bench.get_by_label("invalid");
    assert!(bench.query_all_by_label("per cent").count() > named);
    bench.get_by_label("Incidents (3)").click_accesskit();
    bench.run_steps(4);
    bench.get_by_label("push: per cent");
}
