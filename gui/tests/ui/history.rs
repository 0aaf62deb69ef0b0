//! How configurations changed: from run to run, from generation to generation, and beside a preset.

use crate::command::{Command, Draft};
use crate::panels::Panel;
use crate::view::history::of_generations;
use crate::view::search::Pool;
use egui_kittest::kittest::Queryable;
use hms_machine::format::counted;

use crate::ui::bench::{bench, ran, searched, until};

#[test]
fn without_anything_it_says_what_it_would_show() {
    let mut bench = bench();
    bench.state_mut().want(Command::Focus(Panel::History));
    bench.run_steps(4);
    bench.get_by_label_contains("No run yet.");
    bench.get_by_label("From generation to generation").click();
    bench.run_steps(3);
    bench.get_by_label_contains("No search is open");
    bench.get_by_label("The run compared with a preset").click();
    bench.run_steps(3);
    bench.get_by_label_contains("No run to compare with a preset");
}

#[test]
fn a_run_is_described_by_how_it_differs_from_the_one_before() {
    let mut bench = ran(Panel::History);
    bench.get_by_label_contains("There is one run");
    bench.state_mut().want(Command::Edit(
        Draft::Stack,
        "version = 1\n[health]\nheartbeat = \"333ms\"\n".to_owned(),
    ));
    until(&mut bench, "the check", |app| app.view.drafts.is_ready());
    bench.state_mut().want(Command::Run);
    until(&mut bench, "the run", |app| app.view.runs.len() == 2 && !app.is_busy());
    bench.state_mut().want(Command::Focus(Panel::History));
    bench.run_steps(4);
    bench.get_by_label("1 change");
    bench.get_by_label("health.heartbeat");
    bench.get_by_label("333ms");
    bench.get_by_label("The run compared with a preset").click();
    bench.run_steps(3);
    bench.get_by_label("run 2 beside default");
}

#[test]
fn a_fork_is_described_by_how_it_differs_from_its_original() {
    let mut bench = ran(Panel::History);
    let mut stack = bench.state().view.run().unwrap().chronicle.inputs.stack().clone();
    stack.health.enabled = false;
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(4_000_000_000)));
    bench.state_mut().want(Command::Fork { scenario: None, stack: Some(Box::new(stack)) });
    until(&mut bench, "the fork", |app| app.view.runs.len() == 2 && !app.is_busy());
    bench.state_mut().want(Command::Focus(Panel::History));
    bench.run_steps(4);
    bench.get_by_label("run 2, fork of run 1 at 4 s");
    bench.get_by_label("health.enabled");
}

#[test]
fn the_best_of_each_generation_is_described_by_how_it_differs() {
    let (_guard, mut bench) = searched(Panel::History);
    bench.get_by_label("From generation to generation").click();
    bench.run_steps(4);
    let search = std::sync::Arc::clone(bench.state().view.search.as_ref().unwrap());
    let varying = search.varying(Pool::All);
    let first = varying.iter().find(|name| !name.ends_with(".enabled")).unwrap();
    bench.get_by_label(&format!("{first} of the best candidate"));
    // What the best candidates have in common with the baseline is no change.
    let changes = of_generations(&search);
    assert!(changes.iter().all(|change| change.before != change.after));
    bench.get_by_label(&counted(changes.len(), "change"));
}
