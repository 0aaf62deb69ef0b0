//! Comparisons: of stored runs, of forks with their originals, and over more seeds.

use crate::app::Options;
use crate::command::Command;
use crate::panels::Panel;
use crate::view::RunId;
use crate::view::compare::MORE_SEEDS;
use egui::accesskit::Role;
use egui_kittest::kittest::Queryable;
use hms_study::presets::switched_off;
use hms_trial::render_stack;

use crate::ui::bench::{Bench, SCENARIO, bench_with, folder, ran, until};
use crate::ui::fresh::write_run;

/// An app in which two stored runs of one scenario and seed are compared: with healing, and
/// without.
fn stored() -> (tempfile::TempDir, Bench) {
    let (guard, path) = folder();
    let mut bench =
        bench_with(Options { panel: Some(Panel::Compare), ..Options::default() }, SCENARIO);
    for (name, stack) in [("off", render_stack(&switched_off())), ("default", String::new())] {
        write_run(&path.join(name), &stack, 1);
        let before = bench.state().view.runs.len();
        bench.state_mut().want(Command::Open(path.join(name)));
        until(&mut bench, "the run", |app| app.view.runs.len() > before && !app.is_busy());
    }
    bench.state_mut().want(Command::Focus(Panel::Compare));
    until(&mut bench, "the comparison", |app| app.view.comparison.is_some() && !app.is_busy());
    (guard, bench)
}

#[test]
fn one_paired_run_says_what_differs_in_it_and_the_series_that_differs_most_comes_first() {
    let (_guard, bench) = stored();
    bench.get_by_label_contains("One seed is not enough to generalize");
    assert!(bench.get_all_by_label_contains("differs on this seed: ").next().is_some());
    assert!(
        bench.query_by_label("not significant").is_none() && bench.query_by_label("p").is_none(),
        "one world has no p-values"
    );
    let answer = bench.state().view.comparison.as_ref().unwrap();
    let first = &answer.series[0];
    assert!(first.share > 0.0);
    bench.get_by_role_and_label(Role::Image, &first.name.replace('_', " "));
    for same in answer.series.iter().filter(|apart| apart.share == 0.0) {
        assert!(
            bench.query_by_role_and_label(Role::Image, &same.name.replace('_', " ")).is_none(),
            "{}",
            same.name
        );
    }
}

#[test]
fn more_seeds_make_a_verdict_of_what_differed_in_one_paired_run() {
    let (_guard, mut bench) = stored();
    bench.get_by_label(&format!("Run {MORE_SEEDS} more seeds")).click_accesskit();
    bench.run_steps(2);
    let runs = 2 + 2 * MORE_SEEDS as usize;
    until(&mut bench, "the runs", |app| app.view.runs.len() == runs && !app.is_busy());
    let paired_runs = 1 + MORE_SEEDS as usize;
    until(&mut bench, "the comparison", |app| {
        app.view.comparison.as_ref().is_some_and(|answer| answer.paired_runs == paired_runs)
    });
    bench.get_by_label(&format!("{paired_runs} paired runs"));
    // A replica that died stays down without healing, on every seed.
    assert!(bench.get_all_by_label("this is better").next().is_some());
    assert!(bench.query_by_label_contains("differs on this seed").is_none());
}

#[test]
fn forks_of_one_instant_have_names_of_their_own_and_are_compared_with_their_original() {
    let mut bench = ran(Panel::Compare);
    let at = hms_machine::Instant::from_nanos(2_500_000_000);
    let text = bench.state().view.run().unwrap().chronicle.inputs.scenario_text().to_owned();
    let (calm, _) = text.split_once("[[fault]]").expect("there are faults");
    let forks = [
        Command::Fork { scenario: None, stack: Some(Box::new(switched_off())) },
        Command::Fork { scenario: Some(calm.to_owned()), stack: None },
    ];
    for (place, fork) in forks.into_iter().enumerate() {
        bench.state_mut().want(Command::Show(RunId(1)));
        bench.state_mut().want(Command::Seek(at));
        bench.state_mut().want(fork);
        until(&mut bench, "the fork", |app| app.view.runs.len() == 2 + place && !app.is_busy());
        bench.state_mut().want(Command::Focus(Panel::Compare));
        bench.run_steps(4);
        until(&mut bench, "the comparison", |app| {
            let found = app
                .view
                .comparison
                .as_ref()
                .map(|answer| (answer.question.shown, answer.question.other));
            found == app.view.shown.map(|shown| (shown, RunId(1)))
        });
    }
    let labels: Vec<&str> = bench.state().view.runs.iter().map(|run| run.label.as_str()).collect();
    assert_eq!(labels[..2], ["small seed 1", "small seed 1, from 2.5 s without healing"]);
    assert_eq!(
        labels[2],
        "small seed 1, from 2.5 s without “a replica dies”, without “a host is cut off”"
    );
}
