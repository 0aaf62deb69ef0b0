//! The end of the app: nothing is lost without a question, and recent runs are there again.

use crate::app::{App, Options};
use crate::command::Command;
use crate::view::page::Tab;
use egui::{Key, Modifiers};
use egui_kittest::kittest::Queryable;

use crate::ui::bench::{ran, until};

#[test]
fn quitting_asks_when_a_fork_would_be_lost_and_staying_loses_nothing() {
    let mut bench = ran(Tab::Hosts);
    bench.state_mut().want(Command::Seek(hms_machine::Instant::from_nanos(4_000_000_000)));
    bench.state_mut().want(Command::Fork { scenario: None, stack: None });
    until(&mut bench, "the fork", |app| app.view.runs.len() == 2 && !app.is_busy());
    bench.key_press_modifiers(Modifiers::COMMAND, Key::Q);
    bench.run_steps(3);
    bench.get_by_label("Quit and lose this?");
    bench.get_by_label("Stay").click();
    bench.run_steps(3);
    assert!(bench.query_by_label("Quit and lose this?").is_none());
    assert_eq!(bench.state().view.runs.len(), 2);
}

#[test]
fn quitting_asks_nothing_when_everything_can_be_had_again() {
    let mut bench = ran(Tab::Hosts);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::Q);
    bench.run_steps(3);
    assert!(bench.query_by_label("Quit and lose this?").is_none());
}

#[test]
fn a_recent_run_is_had_again_after_a_restart_as_it_was() {
    let bench = ran(Tab::Hosts);
    let hash = bench.state().view.run().unwrap().chronicle.hash.clone();
    let saved = bench.state().saved().expect("it takes no screenshot");
    let app = App::from_saved(Options::default(), Some(&saved));
    let mut again = egui_kittest::Harness::builder()
        .with_size([1280.0, 800.0])
        .build_ui_state(|ui, app: &mut App| app.frame(ui), app);
    again.run_steps(3);
    crate::ui::bench::click(&mut again, "Results");
    again.get_by_label_contains("small seed 1").click();
    again.step();
    until(&mut again, "the run", |app| !app.view.runs.is_empty() && !app.is_busy());
    assert_eq!(again.state().view.run().unwrap().chronicle.hash, hash);
}
