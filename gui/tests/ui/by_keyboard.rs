//! Drawings without a pointer: what a click, a drag or a menu does, keys do as well.

use crate::app::Options;
use crate::command::Command;
use crate::view::page::Tab;
use egui::accesskit::{Role, Toggled};
use egui::{Key, Modifiers};
use egui_kittest::kittest::{NodeT, Queryable};
use hms_machine::{Instant, NodeId};

use crate::ui::bench::{Bench, folder, new_user, ran, ran_with, settle};
use crate::ui::results::search_into;

fn press(bench: &mut Bench, key: Key) {
    bench.key_press(key);
    bench.run_steps(3);
}

#[test]
fn arrows_move_the_instant_in_the_lanes_and_by_less_after_plus() {
    let mut bench = ran(Tab::Timeline);
    bench.state_mut().want(Command::Seek(Instant::from_nanos(5_000_000_000)));
    bench.run_steps(2);
    bench.get_by_label("Swim lanes").focus();
    bench.run_steps(3);
    let mut at = Vec::new();
    for key in [Key::ArrowRight, Key::ArrowLeft, Key::Plus, Key::ArrowRight] {
        press(&mut bench, key);
        at.push((bench.state().view.instant.as_secs_f64() * 1e3).round());
    }
    assert_eq!(at, [5_200.0, 5_000.0, 5_000.0, 5_100.0]);
}

#[test]
fn arrows_choose_a_host_on_the_map() {
    let mut bench = ran(Tab::Hosts);
    bench.get_all_by_label_contains("Cluster: ").next().expect("there is a map").focus();
    bench.run_steps(3);
    let mut chosen = Vec::new();
    for key in [Key::ArrowRight, Key::ArrowDown, Key::ArrowLeft, Key::ArrowUp] {
        press(&mut bench, key);
        chosen.push(bench.state().view.node);
    }
    assert_eq!(chosen, [0, 1, 0, 2].map(|node| Some(NodeId(node))));
}

#[test]
fn enter_opens_the_menu_that_saves_a_chart() {
    let mut bench = ran(Tab::Hosts);
    assert!(bench.query_by_label("Save as SVG…").is_none());
    bench.get_by_role_and_label(Role::Image, "Failed requests per second").focus();
    bench.run_steps(3);
    press(&mut bench, Key::Enter);
    bench.get_by_label("Save as SVG…");
    press(&mut bench, Key::Escape);
    assert!(bench.query_by_label("Save as SVG…").is_none());
}

#[test]
fn a_curve_is_hidden_by_its_name() {
    let mut bench = ran(Tab::Figures);
    let shown = |bench: &Bench| {
        bench.get_by_role_and_label(Role::CheckBox, "failed").accesskit_node().toggled()
    };
    assert_eq!(shown(&bench), Some(Toggled::True));
    bench.get_by_role_and_label(Role::CheckBox, "failed").click_accesskit();
    bench.run_steps(3);
    assert_eq!(shown(&bench), Some(Toggled::False));
}

#[test]
fn the_tab_in_front_is_reached_by_tab_from_its_digit() {
    let mut bench = ran(Tab::Hosts);
    bench.key_press_modifiers(Modifiers::ALT, Key::Num6);
    bench.run_steps(3);
    crate::ui::bench::click(&mut bench, "Scorecard");
    let measure = |bench: &Bench| bench.get_by_label("Measure the model").is_focused();
    for _ in 0..200 {
        if measure(&bench) {
            return;
        }
        press(&mut bench, Key::Tab);
    }
    panic!("no number of tabs leads to the button of the scorecard");
}

#[test]
fn tab_and_enter_lead_through_every_page() {
    let (_guard, results) = folder();
    let mut bench =
        ran_with(Options { results: Some(results), ..Options::default() }, Tab::Timeline);
    let path = [
        "1 Model",
        "Self-healing stack",
        "All parameters",
        "2 Simulate",
        "Hosts",
        "Next event",
        "Fork",
        "Timeline",
        "Rollouts",
        "Figures",
        "Metrics",
        "One fault",
        "Play",
        "Policy",
        "Recovery",
        "Another script",
        "3 Optimize",
        "False alarms",
        "Experiments",
        "What to compare",
        "Failure detectors",
        "SWIM",
        "What to compare",
        "Stacks and scripts",
        "4 Export",
        "Go to Optimize",
    ];
    for label in path {
        let is_reached = (0..150).any(|_| {
            bench.key_press(Key::Tab);
            bench.step();
            bench.query_all_by_label(label).any(|control| control.is_focused())
        });
        assert!(is_reached, "{label}");
        press(&mut bench, Key::Enter);
        crate::ui::bench::settle(&mut bench);
    }
    assert_eq!(bench.state().view.page, crate::view::page::Page::Optimize);
}

#[test]
fn tab_and_enter_tick_a_search_save_its_figure_and_open_its_winner() {
    let (folder, mut bench) = new_user();
    search_into(&folder.path().join("results/shop"));
    settle(&mut bench);
    bench.key_press_modifiers(Modifiers::COMMAND, Key::Num6);
    settle(&mut bench);

    for label in ["shop, nsga2", "Save the figure", "Save as SVG", "Close", "Winner of"] {
        let has_focus = |bench: &Bench| {
            let mut found = bench.query_all_by_label_contains(label);
            found.any(|node| node.is_focused())
        };
        for tabs in 0.. {
            if has_focus(&bench) {
                break;
            }
            assert!(tabs < 60, "no number of tabs leads to {label}");
            press(&mut bench, Key::Tab);
        }
        press(&mut bench, Key::Enter);
        settle(&mut bench);
    }

    assert!(folder.path().join("convergence.svg").exists());
    bench.get_by_label("Evolution chart");
}
