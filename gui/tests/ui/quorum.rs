//! A run that loses its quorum: every view says so, and none promises a recovery.

use egui_kittest::kittest::Queryable;

use crate::app::Options;
use crate::command::Command;
use crate::ui::bench::{SCENARIO, bench_with, click, settle};

#[test]
fn hosts_that_stay_down_are_told_as_such_with_the_warning_of_the_command() {
    // The first crash is to end after a second, but by then the second keeps its hosts down.
    let (system, _) = SCENARIO.split_once("[[fault]]").unwrap();
    let crash = "[[fault]]\nkind = 'crash'\ntarget = { nodes = [0, 1] }\n";
    let scenario = format!("{system}{crash}at = '3s'\nfor = '1s'\n{crash}at = '3.5s'\n");

    let mut bench = bench_with(Options::default(), &scenario);
    bench.state_mut().want(Command::UseStack(Some("full")));
    settle(&mut bench);
    for tab in ["2 Simulate", "One fault"] {
        click(&mut bench, tab);
        bench.get_by_label_contains("have no majority without n0, n1. No replica is moved");
    }

    let caption = &bench.state().view.run().unwrap().story.bands[0].caption;
    assert!(caption.starts_with("A group of 2 hosts was down from 3 s on"), "{caption}");
}
