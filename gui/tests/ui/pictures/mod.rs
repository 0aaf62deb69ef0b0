//! A picture of each view in both themes, compared with the one that was looked at.

mod pages;
mod themes;

use std::sync::Arc;

use crate::command::Command;
use crate::view::page::Tab;
use egui_kittest::SnapshotOptions;
use egui_kittest::kittest::Queryable;
use egui_kittest::wgpu::{create_render_state, default_wgpu_setup};

use crate::ui::bench::{Bench, bench_with, model_tab, ran, searched, until};

/// Mesa's software driver for Vulkan made the stored pictures. Others smooth outlines differently.
fn assert_reference_renderer() {
    let adapter = create_render_state(default_wgpu_setup(), Default::default()).adapter.get_info();
    assert!(
        adapter.backend.to_str() == "vulkan" && adapter.name.starts_with("llvmpipe"),
        "pictures need llvmpipe on Vulkan, and the renderer is {} on {}",
        adapter.name,
        adapter.backend
    );
}

/// Size of the window for views of which the usual one shows a part.
const LARGE: egui::Vec2 = egui::vec2(1_600.0, 1_200.0);

fn picture(bench: &mut Bench, name: &str) {
    assert_reference_renderer();
    // Times that the run took differ from machine to machine.
    bench.state_mut().view.messages.clear();
    bench.remove_cursor();
    // A recording leaves the light theme on.
    bench.step();
    if !bench.ctx.global_style().visuals.dark_mode {
        bench.state_mut().want(Command::ToggleTheme);
    }
    for name in [name.to_owned(), format!("{name}_light")] {
        bench.run_steps(3);
        bench.snapshot_options(
            &name,
            &SnapshotOptions::new().threshold(0.6).max_failed_pixels(40_usize),
        );
        bench.state_mut().want(Command::ToggleTheme);
    }
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn stack_form() {
    picture(&mut model_tab("Self-healing stack"), "stack_form");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn timeline() {
    let mut bench = ran(Tab::Timeline);
    bench.state_mut().want(Command::SelectIncident(Some(0)));
    until(&mut bench, "the moment", |app| {
        app.view.moment.as_ref().is_some_and(|moment| moment.now.as_nanos() == 3_000_000_000)
    });
    picture(&mut bench, "timeline");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn recovery() {
    let mut bench = ran(Tab::Figures);
    bench.set_size(LARGE);
    picture(&mut bench, "recovery");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn metrics() {
    let mut bench = ran(Tab::Metrics);
    bench.get_by_label("Attempts by outcome (1/s)").click_accesskit();
    until(&mut bench, "the answer", |app| app.view.query_result.is_some() && !app.is_busy());
    picture(&mut bench, "metrics");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn live() {
    let mut bench = bench_with(
        crate::app::Options { tab: Some(Tab::Hosts), ..Default::default() },
        crate::ui::bench::SCENARIO,
    );
    until(&mut bench, "the check", |app| app.view.drafts.is_ready() && !app.is_busy());
    // A run that is held at the instant at which the cluster has been cut in two.
    let mut recording =
        hms_inspect::session::Recording::new(bench.state().view.drafts.inputs.clone().unwrap());
    recording.advance(hms_machine::Instant::from_nanos(6_500_000_000), &mut || true).unwrap();
    let mut live = crate::view::live::Live::new(0, &recording);
    live.paused = true;
    bench.state_mut().view.live = Some(live);
    picture(&mut bench, "live");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn replay() {
    let mut bench = ran(Tab::Hosts);
    // A replica has been killed, and a host is cut off.
    bench.state_mut().want(Command::SelectNode(Some(hms_machine::NodeId(1))));
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(5_500_000_000)));
    until(&mut bench, "the moment", |app| {
        app.view.moment.as_ref().is_some_and(|moment| moment.now.as_nanos() == 5_500_000_000)
    });
    crate::ui::bench::click(&mut bench, "Fork");
    picture(&mut bench, "replay");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn scenario_form() {
    let mut bench = model_tab("Scenario keys");
    bench.get_by_label("api").click();
    bench.run_steps(20);
    picture(&mut bench, "scenario_form");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn travel() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::SelectNode(Some(hms_machine::NodeId(1))));
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(6_900_000_000)));
    until(&mut bench, "the moment", |app| {
        app.view.moment.as_ref().is_some_and(|moment| {
            moment.now.as_nanos() == 6_900_000_000 && moment.beliefs.is_some()
        })
    });
    picture(&mut bench, "travel");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn scorecard() {
    let mut bench = ran(Tab::Scorecard);
    bench.state_mut().want(Command::Measure(2));
    until(&mut bench, "the scorecard", |app| app.view.scorecard.is_some() && !app.is_busy());
    picture(&mut bench, "scorecard");
}

#[test]
#[ignore = "needs Mesa's Vulkan renderer"]
fn evolution() {
    let (_guard, mut bench) = searched();
    quiet(&mut bench);
    picture(&mut bench, "evolution_objectives");
}

/// Puts a name in the place of the temporary folder of a search.
fn quiet(bench: &mut Bench) {
    if let Some(shown) = bench.state_mut().view.optimization.as_mut().map(Arc::make_mut) {
        Arc::make_mut(&mut shown.search).folder = "/results/evolved".into();
    }
    bench.run_steps(4);
}
