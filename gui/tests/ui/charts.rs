//! What every chart can do, and what those of a search say.

use std::fs;

use egui::{Event, Modifiers, MouseWheelUnit, PointerButton, Pos2, TouchPhase, vec2};
use egui_kittest::kittest::Queryable;
use serde_json::Value;

use crate::command::Command;
use crate::ui::bench::{Bench, click, new_user, settle};
use crate::ui::results::search_into;

/// A window with the result of a search, whose recovery can first be edited.
fn result(edit: impl FnOnce(&mut Value)) -> (tempfile::TempDir, Bench) {
    let (folder, mut bench) = new_user();
    let search = folder.path().join("search");
    search_into(&search);
    let file = search.join("recovery.json");
    let mut recovery =
        serde_json::from_slice(&fs::read(&file).expect("it has one")).expect("it is JSON");
    edit(&mut recovery);
    fs::write(file, recovery.to_string()).expect("it can be written");

    bench.state_mut().want(Command::Open(search));
    settle(&mut bench);
    (folder, bench)
}

fn point_at(bench: &mut Bench, place: Pos2) {
    bench.event(Event::PointerMoved(place));
    bench.run_steps(4);
}

fn button(bench: &mut Bench, pos: Pos2, pressed: bool) {
    bench.event(Event::PointerButton {
        pos,
        button: PointerButton::Primary,
        pressed,
        modifiers: Modifiers::NONE,
    });
    bench.run_steps(2);
}

#[test]
fn a_chart_gives_values_zooms_and_saves_what_it_shows_at_a_chosen_size() {
    let (folder, mut bench) = result(|_| {});
    let chart = bench.get_by_label("Convergence chart").rect();
    point_at(&mut bench, chart.center());
    bench.get_by_label("your settings: 100 %");
    bench.get_by_label_contains("best candidate so far: ");

    let (unit, delta) = (MouseWheelUnit::Point, vec2(0.0, 60.0));
    // The page scrolls, so the wheel needs Ctrl.
    bench.event(Event::MouseWheel {
        source: egui::MouseWheelSource::Trackpad,
        unit,
        delta,
        phase: TouchPhase::Move,
        modifiers: Modifiers::COMMAND,
    });
    bench.run_steps(4);
    click(&mut bench, "Show all");
    assert!(bench.query_by_label("Show all").is_none());

    point_at(&mut bench, chart.center());
    click(&mut bench, "Log");
    click(&mut bench, "Enlarge");
    assert!(bench.state().view.enlarged.as_ref().unwrap().is_logarithmic_up);

    // The box leaves out the held-out dot at the right end.
    let dots = |bench: &mut Bench| {
        click(bench, "Save as SVG");
        let file = folder.path().join("convergence.svg");
        let svg = fs::read_to_string(&file).unwrap();
        fs::remove_file(file).unwrap();
        assert!(svg.contains("width=\"1200\" height=\"800\""));
        svg.matches("<circle").count()
    };
    let before = dots(&mut bench);
    let large = bench.get_by_label("Enlarged chart").rect();
    let [from, to] = [large.center() - vec2(300.0, 100.0), large.center() + vec2(0.0, 100.0)];
    point_at(&mut bench, from);
    button(&mut bench, from, true);
    point_at(&mut bench, to);
    button(&mut bench, to, false);
    assert_eq!(dots(&mut bench), before - 1);
}

#[test]
fn each_fault_has_its_curves_up_to_the_longest_time_and_the_price_is_marked() {
    let (_folder, mut bench) = result(|recovery| {
        let faults = recovery["optimized"].as_array_mut().unwrap();
        let last = faults.iter_mut().rfind(|fault| fault["name"] == "the process dies").unwrap();
        last["time_to_restore"] = 400.0.into();
        last["phases"] = serde_json::json!([0.0, 0.0, 400.0]);
    });

    let faults = &bench.state().view.optimization.as_ref().unwrap().faults[0][1..];
    let ends = Vec::from_iter(
        faults.iter().map(|fault| (fault.is_slower, *fault.chart.curves[0].points.last().unwrap())),
    );
    assert!(!ends[0].0 && ends[1] == (true, [400.0, 100.0]), "{ends:?}");
    bench.get_by_label_contains("Mean time to restore service (the process dies): ");
    bench.get_by_role(egui::accesskit::Role::ComboBox).click();
    settle(&mut bench);
    bench.get_by_label_contains(", slower").click();
    settle(&mut bench);
    bench.get_by_label("slower");
    bench.get_by_label("optimized: 40 of 40 restored");
}

#[test]
fn a_fault_that_never_ended_is_counted_in_curve_price_and_phases() {
    let (_folder, bench) = result(|recovery| {
        for side in ["baseline", "optimized"] {
            let faults = recovery[side].as_array_mut().unwrap();
            for (position, fault) in faults.iter_mut().enumerate() {
                fault["is_censored"] = (position >= 4).into();
            }
        }
    });
    bench.get_by_label("optimized: 4 of 80 restored");
    bench.get_by_label_contains("after 76 of 80 faults with your settings, and after 76 optimized");

    let search = bench.state().view.optimization.as_ref().unwrap();
    let lines = &search.outcome.as_ref().unwrap().tables[0].lines;
    let mean = lines.iter().find(|line| line.name == "time to restore service").unwrap();
    assert!(mean.values.iter().all(|value| value.starts_with("≥ ")), "{mean:?}");
    assert_eq!(mean.is_better, None);

    let bars = hms_search::charts::phases(search.recovery().unwrap()).unwrap().bars;
    assert_eq!(bars[1].0, "after (38 of 40 never restored)");

    // Wilson's interval of 4 in 80, and an axis that does not end with the curves.
    let chart = &search.faults[0][0].chart;
    let [low, high] = *chart.curves[0].interval.last().unwrap();
    assert!((low - 1.96).abs() < 0.01 && (high - 12.16).abs() < 0.01, "{low} {high}");
    assert_eq!(chart.curves.last().unwrap().points[0], [0.0, 100.0]);
    assert_eq!(chart.sheet().rows(), 160);
}
