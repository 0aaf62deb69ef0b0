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

#[test]
fn a_quorum_that_comes_back_is_named_with_its_time_and_so_is_the_boot_of_its_hosts() {
    let (system, _) = SCENARIO.split_once("[[fault]]").unwrap();
    let crash = |nodes: &str| {
        format!(
            "{system}[[fault]]\nkind = 'crash'\ntarget = {{ nodes = {nodes} }}\nat = '3s'\n\
             for = '2s'\n[cluster.host]\nboot = '1s'\n"
        )
    };

    for (nodes, is_lost) in [("[0, 1]", true), ("[0]", false)] {
        let mut bench = bench_with(Options::default(), &crash(nodes));
        bench.state_mut().want(Command::UseStack(Some("full")));
        settle(&mut bench);
        click(&mut bench, "2 Simulate");

        let warning = "The quorum was lost from 3 s to 6 s: 2 of 3 voters were down";
        assert_eq!(bench.query_by_label_contains(warning).is_some(), is_lost, "{nodes}");
        let caption = &bench.state().view.run().unwrap().story.bands[0].caption;
        assert!(caption.contains("down for 3 s (2 s, and 1 s until it had booted)"), "{caption}");
    }
}
