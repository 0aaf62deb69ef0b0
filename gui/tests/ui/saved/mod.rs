//! A saved figure is the one on the screen, and its data are those of the stored tables.

mod ink;
mod pages;

use std::fs;
use std::path::Path;

use egui::Rect;
use egui::accesskit::Role;
use egui_kittest::Harness;
use egui_kittest::kittest::Queryable;
use hms_lab::campaign_charts::{Axes, search_charts, sweep_charts_with};
use hms_machine::format::compact;
use hms_results::Columns;
use hms_results::export::{Sheet, Values};
use hms_results::plots::{Chart, Format, Tone, draw_chart};
use hms_study::campaign;
use tempfile::TempDir;

use self::ink::{Element, Ink};
use crate::command::Command;
use crate::ui::bench::{SCENARIO, click, folder, new_user, settle, type_into};
use crate::ui::fresh::write_search;
use crate::ui::results::search_into;
use crate::view::page::Tab;
use crate::widgets::chart::{Shown, chart_ui};
use crate::widgets::zoom::Zoom;

/// What a chart alone in a window has reported.
struct Drawn {
    commands: Vec<Command>,
    axes: Rect,
    /// To be applied after the next frame: parts of both axes, and whether their scales flip.
    zoom: Option<(Option<[[f64; 2]; 2]>, bool)>,
}

/// Saves a chart by its menu: whole, zoomed, and with the other scales.
fn assert_saved_as_shown(name: &str, chart: &Chart) {
    let draw = |ui: &mut egui::Ui, drawn: &mut Drawn| {
        let scatter = chart_ui(ui, chart, Shown::new("chart", &compact), &mut drawn.commands);
        drawn.axes = scatter.plot;
        if let Some((parts, is_flipped)) = drawn.zoom.take() {
            let ends = |axis: usize, part: [f64; 2]| part.map(|share| scatter.axes[axis].at(share));
            let window = parts.map(|[across, up]| [ends(0, across), ends(1, up)]);
            let zoom = Zoom { window, is_flipped: [is_flipped; 2] };
            ui.data_mut(|data| data.insert_temp(scatter.response.id, zoom));
        }
    };
    let drawn = Drawn { commands: Vec::new(), axes: Rect::ZERO, zoom: None };
    let mut window = Harness::builder().with_size([900.0, 500.0]).build_ui_state(
        |ui, drawn| {
            if crate::theme::apply(ui.ctx(), false) {
                draw(ui, drawn);
            }
        },
        drawn,
    );

    let parts = [[[0.04, 0.48], [0.0, 1.0]], [[0.33, 0.97], [0.21, 0.77]]];
    for zoom in [(None, false), (Some(parts[0]), false), (Some(parts[1]), false), (None, true)] {
        window.state_mut().zoom = Some(zoom);
        window.remove_cursor();
        window.run_steps(4);
        let shapes = window.output().shapes.iter().map(|clipped| clipped.shape.clone());
        let screen = Ink::of_screen(shapes, window.state().axes);

        window.get_by_role_and_label(Role::Image, "chart").click_secondary();
        window.run_steps(2);
        window.get_by_label("Save as SVG…").click_accesskit();
        window.run_steps(2);
        let Some(Command::ExportChart(saved, ..)) = window.state_mut().commands.pop() else {
            panic!("{name} was not saved");
        };
        let svg = String::from_utf8(draw_chart(&saved, Format::Svg, Tone::Light)).expect("text");
        let file = Ink::of_file(&svg, chart.map.is_some());

        assert!(!screen.is_empty() || zoom.0.is_some(), "{name} is empty");
        screen.assert_is_in(&file, &format!("{name} {zoom:?}"));
    }
}

#[test]
fn every_chart_of_a_search_is_saved_with_the_marks_on_the_screen() {
    let (_guard, path) = folder();
    search_into(&path.join("one"));
    write_search(&path.join("two"));

    let charts = ["one", "two"].map(|name| search_charts(&path.join(name), name).unwrap()).concat();
    for kind in ["convergence", "curve", "restoration", "detection", "evolution", "front"] {
        assert!(charts.iter().any(|(name, _)| name.starts_with(kind)), "{kind}");
    }
    charts.iter().for_each(|(name, chart)| assert_saved_as_shown(name, chart));
}

#[test]
fn every_chart_of_a_runs_faults_is_saved_with_the_marks_on_the_screen() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Self-healing");

    for chart in &bench.state().view.run().unwrap().recovery.charts {
        let chart = chart.as_ref().unwrap();
        assert_saved_as_shown(&chart.title, chart);
    }
}

const ERRORS: &str = "scenario.service.api.errors";
const ATTEMPTS: &str = "stack.retry.attempts";

/// A folder in which `sweep` is a finished sweep of the small scenario.
fn swept(rest: &str) -> TempDir {
    let (guard, path) = folder();
    fs::write(path.join("small.toml"), SCENARIO.replace("50/s", "10/s")).expect("it is writable");
    let text = format!("version = 1\nscenario = 'small.toml'\nobjectives = ['error_rate']\n{rest}");
    fs::write(path.join("sweep.toml"), text).expect("it is writable");

    let campaign = campaign::load(&path.join("sweep.toml")).expect("it is right");
    let options = hms_lab::sweep::Options { out: Some(path.join("sweep")), ..Default::default() };
    hms_lab::sweep::run(&campaign, &options, &|_| {}, &|| false).expect("the sweep ends");
    guard
}

fn chart_of(sweep: &Path, [across, up]: [Option<&str>; 2]) -> Chart {
    let [across, up] = [across, up].map(|name| name.map(str::to_owned));
    let axes = Axes { across, up, ..Axes::default() };
    sweep_charts_with(sweep, &axes).expect("these axes can be drawn").remove(0).1
}

/// The numbers of the column that begins with a `heading`, in ascending order.
fn saved_numbers(sheet: &Sheet, heading: &str) -> Vec<String> {
    let column = sheet.columns.iter().find(|column| column.name.starts_with(heading));
    let Some(Values::Numbers(numbers)) = column.map(|column| &column.values) else {
        panic!("no numbers under {heading}: {sheet:?}");
    };
    in_order(numbers.iter().flatten().copied())
}

/// The same of a stored table, in percent, in the rows of the error rate.
fn stored_numbers(table: &Path, column: &str) -> Vec<String> {
    let table = Columns::read(table).expect("it is a table");
    let objectives = table.text("objective").expect("it has objectives");
    let rows = objectives.iter().zip(table.number(column).expect("it has that column"));
    in_order(rows.filter(|(name, _)| *name == "client_loss").map(|(_, value)| 100.0 * value))
}

fn in_order(numbers: impl Iterator<Item = f64>) -> Vec<String> {
    let mut numbers: Vec<f64> = numbers.filter(|number| number.is_finite()).collect();
    numbers.sort_by(f64::total_cmp);
    numbers.iter().map(|number| format!("{number:.9}")).collect()
}

#[test]
fn every_chart_of_a_grid_is_saved_as_shown_with_the_stored_means() {
    let folder = swept(&format!(
        "replicates = 3\n[axes]\n'{ERRORS}' = [0.3, 0.5, 0.8]\n'{ATTEMPTS}' = [1, 2]"
    ));
    let sweep = folder.path().join("sweep");
    let stored = |column| stored_numbers(&sweep.join(campaign::CONFIGURATIONS), column);
    assert_eq!(stored("mean").len(), 6);

    let map = chart_of(&sweep, [None, None]);
    assert_saved_as_shown("heat map", &map);
    assert_eq!(saved_numbers(&map.sheet(), &map.map.as_ref().unwrap().name), stored("mean"));

    for across in [ERRORS, "goodput"] {
        let chart = chart_of(&sweep, [Some(across), Some("error_rate")]);
        assert_saved_as_shown(across, &chart);
        for (heading, column) in [("y: ", "mean"), ("low", "low"), ("high", "high")] {
            // A chart cuts an interval where a share ends.
            let shares = stored(column).into_iter().map(|share| share.parse::<f64>().unwrap());
            let shares = in_order(shares.map(|share| share.clamp(0.0, 100.0)));
            assert_eq!(saved_numbers(&chart.sheet(), heading), shares, "{across} {column}");
        }
    }

    let against_itself = chart_of(&sweep, [Some("error_rate"); 2]).sheet();
    for end in ["low", "high"] {
        let across = saved_numbers(&against_itself, &format!("x {end}"));
        assert_eq!(across, saved_numbers(&against_itself, end));
    }
}

#[test]
fn every_chart_of_a_sample_is_saved_as_shown_with_the_stored_effects_and_means() {
    let folder = swept(&format!(
        "replicates = 1\nsample.points = 128\n[axes]\n'{ERRORS}' = {{ low = 0.1, high = 0.9 }}\n\
         '{ATTEMPTS}' = {{ low = 1, high = 4 }}"
    ));
    let sweep = folder.path().join("sweep");

    let effects = chart_of(&sweep, [None, None]);
    assert_saved_as_shown("effects", &effects);
    let stored =
        ["first_order", "total"].map(|name| stored_numbers(&sweep.join(campaign::EFFECTS), name));
    let stored = in_order(stored.concat().iter().map(|number| number.parse().unwrap()));
    assert_eq!((saved_numbers(&effects.sheet(), "y: "), 4), (stored.clone(), stored.len()));

    let scatter = chart_of(&sweep, [Some(ERRORS), None]);
    assert_saved_as_shown("scatter", &scatter);
    let means = stored_numbers(&sweep.join(campaign::CONFIGURATIONS), "mean");
    assert_eq!(saved_numbers(&scatter.sheet(), "y: "), means);
}

#[test]
fn the_larger_view_saves_the_users_texts_in_one_column_without_the_hidden_curves() {
    let (guard, path) = folder();
    let options = crate::app::Options { exports: Some(path), ..Default::default() };
    let mut bench = crate::ui::bench::ran_with(options, Tab::Services);
    let curve = |name: &str, height| hms_results::plots::ChartCurve {
        name: name.to_owned(),
        points: vec![[0.0, height], [1.0, height]],
        ..Default::default()
    };
    let curves = vec![curve("your settings", 1.0), curve("rival", 2.0), curve("third", 3.0)];
    let chart = Chart { title: "Rates".to_owned(), curves, ..Chart::default() };
    bench.state_mut().want(Command::Enlarge(Some(Box::new(chart))));
    settle(&mut bench);

    bench.get_by_role_and_label(Role::CheckBox, "third").click();
    settle(&mut bench);
    type_into(&mut bench, "Title", "Mine");
    type_into(&mut bench, "Legend 1", "Kubernetes");
    bench.get_by_role_and_label(Role::CheckBox, "Kubernetes");
    for button in ["One column", "Save as SVG", "Save as PDF"] {
        click(&mut bench, button);
    }

    let svg = fs::read_to_string(guard.path().join("mine.svg")).unwrap();
    let texts = ["Mine", "Kubernetes", "rival", "Rates", "your settings", "third"];
    assert_eq!(texts.map(|text| svg.contains(text)), [true, true, true, false, false, false]);
    let first = svg.lines().map(Element).find(|line| line.0.contains("stroke-width=\"30\""));
    assert_eq!(first.unwrap().text("stroke"), "#D55E00", "it keeps the colour of the baseline");
    let pdf = fs::read(guard.path().join("mine.pdf")).unwrap();
    assert!(String::from_utf8_lossy(&pdf).contains("/MediaBox [0 0 240.9"));
}
