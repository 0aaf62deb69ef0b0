//! A script's controller on the tab Timeline.

use egui_kittest::kittest::Queryable;

use crate::app::Options;
use crate::command::{Command, Draft};
use crate::ui::bench::{Bench, bench_with, click, until};
use crate::view::page::Tab;

/// The study `brownout` in a fifth of its time, with the list of its changes.
pub(crate) fn brownout() -> Bench {
    let scenario = include_str!("../../../experiments/scenarios/brownout.toml")
        .replace("105min", "21min")
        .replace("15min", "1min");
    let options = Options { tab: Some(Tab::Timeline), ..Options::default() };
    let mut bench = bench_with(options, &scenario.replace("stack = ", "# "));
    let stack = "version = 1\nextends = \"brownout\"\n".to_owned();
    bench.state_mut().want(Command::Edit(Draft::Stack, stack));
    bench.step();
    until(&mut bench, "the check", |app| app.view.drafts.is_ready() && !app.is_busy());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    click(&mut bench, "Changes");
    bench
}

#[test]
fn replicas_and_dimmer_have_lanes_and_each_action_a_row() {
    let bench = brownout();
    let lanes = &bench.state().view.runs[0].lanes;
    let has_lane = |name: &str| lanes.iter().any(|lane| lane.name == name && lane.events() > 2);
    assert!(has_lane("replicas of server") && has_lane("dimmer of server"));
    assert!(!has_lane("replicas of web"));
    assert!(bench.query_all_by_label("server: replicas 3 → 2").next().is_some());
}
