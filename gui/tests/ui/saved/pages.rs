//! Each chart in its place in the app: its menu saves the marks that the page has painted, and data
//! that the tables in the folder have too.

use std::fs;
use std::path::{Path, PathBuf};

use egui::accesskit::Role;
use egui::{Rect, Shape, vec2};
use egui_kittest::kittest::Queryable;
use hms_results::Columns;
use hms_search::{CURVES, FAULTS, HISTORY, VERDICT};

use super::in_order;
use super::ink::{Element, Ink};
use crate::command::{Command, Draft};
use crate::ui::bench::{Bench, SCENARIO, click, new_user, settle};
use crate::ui::results::search_into;
use crate::ui::search_page::{front_into, opened};
use crate::view::page::{Page, Tab};

/// A window in which no page has to scroll, and the folder into which it saves.
struct Window {
    bench: Bench,
    exports: PathBuf,
}

impl Window {
    fn new(mut bench: Bench, exports: &Path) -> Window {
        bench.set_size(vec2(1_280.0, 2_000.0));
        settle(&mut bench);
        Window { bench, exports: exports.to_owned() }
    }

    fn want(&mut self, command: Command) {
        self.bench.state_mut().want(command);
        settle(&mut self.bench);
    }

    /// The file that the menu of a drawing writes in a `format`.
    fn save(&mut self, drawing: &str, format: &str) -> PathBuf {
        let ending = format.to_lowercase();
        let folder = self.exports.clone();
        let find = || {
            let mut all = fs::read_dir(&folder).ok()?.filter_map(|entry| Some(entry.ok()?.path()));
            all.find(|path| path.extension().is_some_and(|known| *known == *ending))
        };
        if let Some(earlier) = find() {
            fs::remove_file(earlier).expect("it is ours");
        }

        self.bench.get_all_by_label(drawing).last().expect("it is drawn").click_secondary();
        self.bench.run_steps(2);
        self.bench.get_by_label(&format!("Save as {format}…")).click_accesskit();
        settle(&mut self.bench);
        find().unwrap_or_else(|| panic!("{drawing}: {:?}", self.bench.state().view.messages))
    }

    /// What the last frame has painted within an `area`.
    fn shapes(&mut self, area: impl Fn(&Bench) -> Rect) -> (Rect, Vec<Shape>) {
        self.bench.state_mut().view.messages.clear();
        self.bench.remove_cursor();
        self.bench.run_steps(3);

        let area = area(&self.bench);
        let all = self.bench.output().shapes.iter().map(|clipped| &clipped.shape);
        let within =
            all.filter(|shape| area.expand(6.0).contains_rect(shape.visual_bounding_rect()));
        (area, within.cloned().collect())
    }

    /// Compares the saved picture of a chart with the screen, and returns its saved data.
    fn chart(&mut self, name: &str) -> Columns {
        let (area, shapes) =
            self.shapes(|bench| bench.get_by_role_and_label(Role::Image, name).rect());
        let axes = axes_of(area, &shapes);
        let screen = Ink::of_screen(shapes.into_iter(), axes);
        assert!(!screen.is_empty(), "{name}");

        let svg = fs::read_to_string(self.save(name, "SVG")).expect("it is text");
        screen.assert_is_in(&Ink::of_file(&svg, false), name);
        Columns::read(&self.save(name, "Parquet")).expect("it is a table")
    }

    /// The same for bars, whose parts have some `height` on the screen.
    fn bars(&mut self, name: &str, height: f32, area: impl Fn(&Bench) -> Rect) -> Columns {
        let (_, shapes) = self.shapes(area);
        let on_screen = shapes.iter().filter_map(|shape| match shape {
            Shape::Rect(part) if (part.rect.height() - height).abs() < 0.1 => {
                Some(part.rect.width())
            }
            _ => None,
        });

        let svg = fs::read_to_string(self.save(name, "SVG")).expect("it is text");
        let rectangles = svg.lines().filter(|line| line.starts_with("<rect ")).map(Element);
        let [on_screen, in_file] = [
            on_screen.collect(),
            rectangles
                .filter(|part| part.number("height") == 200.0)
                .map(|part| part.number("width"))
                .collect(),
        ]
        .map(shares_of_longest);

        assert!(
            on_screen.len() > 1 && on_screen.len() == in_file.len(),
            "{on_screen:?} {in_file:?}"
        );
        for (shown, saved) in on_screen.iter().zip(&in_file) {
            assert!((shown - saved).abs() < 0.01, "{name}: {on_screen:?} {in_file:?}");
        }
        Columns::read(&self.save(name, "Parquet")).expect("it is a table")
    }
}

/// Without the parts that are too thin to be seen.
fn shares_of_longest(widths: Vec<f32>) -> Vec<f32> {
    let longest = widths.iter().copied().fold(0.0, f32::max);
    widths.into_iter().map(|width| width / longest).filter(|share| *share > 0.02).collect()
}

/// The axes within the `area` of a chart: as wide as its grid, and above the labels of its ticks. A
/// chart of the time bar has neither a margin nor such labels.
fn axes_of(area: Rect, shapes: &[Shape]) -> Rect {
    let grid = shapes.iter().find_map(|shape| match shape {
        Shape::LineSegment { points: [from, to], .. } if from.y == to.y => Some(from.x..=to.x),
        _ => None,
    });
    let grid = grid.expect("it has a grid");
    if *grid.start() == area.left() {
        return area;
    }

    let texts = shapes.iter().filter_map(|shape| match shape {
        Shape::Text(text) => Some(text.pos.y),
        _ => None,
    });
    Rect::from_x_y_ranges(grid, area.top() + 8.0..=texts.fold(0.0, f32::max) - 8.0)
}

/// The numbers of the column that begins with a `heading`, times a `factor`, in the rows that have
/// some texts.
fn numbers(table: &Columns, heading: &str, factor: f64, texts: &[(&str, &str)]) -> Vec<String> {
    let column = table.numbers.iter().find(|(name, _)| name == heading);
    let column = column.or(table.numbers.iter().find(|(name, _)| name.starts_with(heading)));
    let (_, values) = column.unwrap_or_else(|| panic!("no {heading} in {:?}", table.notes.keys()));
    let is_wanted = |row: &usize| {
        texts.iter().all(|(column, text)| table.text(column).expect(column)[*row].starts_with(text))
    };

    let found = in_order((0..table.rows).filter(is_wanted).map(|row| factor * values[row]));
    assert!(!found.is_empty(), "{heading} {texts:?}");
    found
}

fn stored(folder: &Path, file: &str) -> Columns {
    Columns::read(&folder.join(file)).expect("the folder has it")
}

#[test]
fn the_charts_of_a_search_have_the_rows_of_its_tables() {
    let (folder, bench, search) = opened(search_into);
    let mut window = Window::new(bench, folder.path());
    let faults = stored(&search, FAULTS);
    window.chart("Convergence chart");

    for (tab, column) in
        [("Time to detect", "time_to_detect"), ("Time to restore service", "time_to_restore")]
    {
        window.bench.get_by_role_and_label(Role::Button, tab).click();
        settle(&mut window.bench);
        let saved = window.chart("Recovery chart");
        for (shown, stack) in [("your settings", "baseline"), ("optimized", "optimized")] {
            let times = numbers(&saved, "time (s)", 1.0, &[("stack", shown)]);
            assert_eq!(times, numbers(&faults, column, 1.0, &[("stack", stack)]), "{tab}");
        }
    }

    let saved = window.chart("Curve of the change");
    let curves = stored(&search, CURVES);
    let rows = [("change", curves.text("change").unwrap()[0].as_str()), ("figure", "client_loss")];
    for (heading, column) in [("y: ", "value"), ("low", "low"), ("high", "high")] {
        let values = numbers(&saved, heading, 1.0, &[("curve", "error rate")]);
        assert_eq!(values, numbers(&curves, column, 100.0, &rows));
    }

    let first = "Open one of: its host crashes";
    let rows = |bench: &Bench| {
        let all = bench.get_all_by_label_contains("Open one of: ").map(|row| row.rect());
        all.fold(Rect::NOTHING, Rect::union)
    };
    let saved = window.bars(first, 15.0, rows);
    for (part, column) in [("diagnose", "detecting"), ("decide", "deciding"), ("start", "starting")]
    {
        let times = numbers(&faults, column, 1.0, &[("stack", "baseline"), ("name", "its host")]);
        let sum: f64 = times.iter().map(|time| time.parse::<f64>().unwrap()).sum();
        assert!((saved.number(part).unwrap()[0] - sum / times.len() as f64).abs() < 1e-6, "{part}");
    }

    window.want(Command::ShowEvolution(true));
    let saved = window.chart("Evolution chart");
    let history = stored(&search, HISTORY);
    let values = numbers(&saved, "Error rate", 1.0, &[]);
    assert_eq!(values, numbers(&history, "shared_client_loss", 100.0, &[]));
    for (row, candidate) in saved.number("candidate").unwrap().iter().enumerate() {
        let of_history = history.number("generation").unwrap()[*candidate as usize];
        assert_eq!(saved.number("generation").unwrap()[row], of_history);
    }

    // The same search among those that Results compares.
    window.want(Command::Go(Page::Results));
    window.bench.get_by_role(Role::CheckBox).click();
    settle(&mut window.bench);
    let saved = window.chart("Recovery chart");
    assert_eq!(
        numbers(&saved, "time (s)", 1.0, &[]),
        numbers(&faults, "time_to_restore", 1.0, &[])
    );
    let saved = window.chart("Convergence chart");
    let generations = stored(&search, hms_search::GENERATIONS);
    let trials = numbers(&saved, "trials", 1.0, &[("series", "best candidate")]);
    assert_eq!(trials, numbers(&generations, "trials", 1.0, &[]));
}

#[test]
fn a_front_has_the_points_of_the_verdicts_table() {
    let (folder, bench, search) = opened(front_into);
    let saved = Window::new(bench, folder.path()).chart("Pareto front chart");

    let verdict = stored(&search, VERDICT);
    for (heading, figure, factor) in [("y: ", "client_loss", 100.0), ("x: ", "detection_mean", 1.0)]
    {
        let mut values = numbers(&saved, heading, 1.0, &[("curve", "Pareto front")]);
        values.extend(numbers(&saved, heading, 1.0, &[("curve", "your settings")]));
        let values = in_order(values.iter().map(|value| value.parse().unwrap()));
        let rows = [("sample", "validation"), ("figure", figure)];
        assert_eq!(values, numbers(&verdict, "value", factor, &rows), "{figure}");
    }
}

/// A window with a run of a `scenario`, and the folder in which it was kept.
fn kept_run(scenario: &str) -> (tempfile::TempDir, Window, PathBuf) {
    let (folder, bench) = new_user();
    let mut window = Window::new(bench, folder.path());
    window.want(Command::Edit(Draft::Scenario, scenario.to_owned()));
    for command in [Command::Run, Command::Keep, Command::ShowTab(Tab::Services)] {
        window.want(command);
    }
    let view = &window.bench.state().view;
    let kept = view.run().and_then(|run| run.folder.clone());
    let kept = kept.unwrap_or_else(|| panic!("{:?}", view.messages));
    (folder, window, kept)
}

#[test]
fn the_charts_of_a_run_have_every_row_of_its_tables_although_their_curves_are_thinned() {
    let scenario =
        SCENARIO.replace("[run]", "[run]\nsample_every = '10ms'").replace("50/s", "600/s");
    let (_folder, mut window, kept) = kept_run(&scenario);
    let series = stored(&kept, "series.parquet");
    assert!(series.rows >= 1_000, "more than a chart has columns");

    for (name, column, factor) in [
        ("Failed requests per second", "failed", 100.0),
        ("Time to a response or failure, p99", "latency_p99_s", 1.0),
    ] {
        let saved = window.chart(name);
        assert_eq!(numbers(&saved, "y: ", 1.0, &[]), numbers(&series, column, factor, &[]));
    }

    window.want(Command::ShowTab(Tab::Figures));
    let saved = window.chart("Requests");
    for outcome in ["succeeded", "failed"] {
        let rates = numbers(&saved, "y: ", 1.0, &[("curve", outcome)]);
        assert_eq!(rates, numbers(&series, outcome, 100.0, &[]));
    }
    let saved = window.chart("CPU time of the stack by component");
    let times = numbers(&saved, "y: ", 1.0, &[("curve", "health")]);
    assert_eq!(times, numbers(&series, "stack_cpu_health_s", 1.0, &[]));

    window.want(Command::ShowTab(Tab::Metrics));
    click(&mut window.bench, "Replicas ready");
    let result = window.bench.state().view.query_result.as_ref().unwrap();
    let all = result.series.as_ref().unwrap().iter().flat_map(|series| series.points());
    let values = in_order(all.map(|(_, value)| value));
    let saved = window.chart(&result.query.clone());
    assert_eq!(numbers(&saved, "y: ", 1.0, &[]), values);
}

#[test]
fn a_run_with_few_requests_has_a_row_for_each_window_and_its_faults_those_of_its_incidents() {
    let scenario =
        crate::ui::results::SCENARIO.replace("warmup", "sample_every = \"250ms\", warmup");
    let (_folder, mut window, kept) = kept_run(&scenario);
    let length = window.bench.state().view.run().unwrap().window.expect("it has few requests");

    let saved = window.chart("Failed requests per second");
    let [ends, rates] = [0, 1].map(|column| &saved.numbers[column].1);
    let starts = std::iter::once(&0.0).chain(ends);
    let counts = starts.zip(ends).zip(rates).map(|((from, to), rate)| (to - from) * rate);
    let failed: f64 = stored(&kept, "series.parquet").number("failed").unwrap().iter().sum();
    assert!(failed > 0.0 && (counts.sum::<f64>() - failed).abs() < 1e-6, "{failed} {saved:?}");
    assert_eq!(saved.rows as f64, (16.0 / length).ceil());

    window.want(Command::ShowTab(Tab::Figures));
    let incidents = stored(&kept, "incidents.parquet");
    let restored = numbers(&incidents, "restore_s", 1.0, &[]);
    let saved = window.chart("Time to restore service chart");
    assert_eq!(numbers(&saved, "time (s)", 1.0, &[]), restored);
    let saved = window.chart("Time to detect chart");
    assert_eq!(numbers(&saved, "time (s)", 1.0, &[]), numbers(&incidents, "detection_s", 1.0, &[]));

    window.want(Command::ShowTab(Tab::OneFault));
    let name = "Time since the fault";
    let saved = window.bars(name, 30.0, |bench| bench.get_by_label(name).rect());
    let whole: f64 = saved.numbers.iter().map(|(_, lengths)| lengths[0]).sum();
    assert!(restored.contains(&format!("{whole:.9}")), "{whole} {restored:?}");
}

#[test]
fn a_learning_curve_is_saved_with_its_changes_and_its_smoothed_rates() {
    let (folder, bench) = new_user();
    let mut window = Window::new(bench, folder.path());
    click(&mut window.bench, "Online learning");
    window.want(Command::ShowTab(Tab::Learning));

    let saved = window.chart("Learning chart");
    let curve = window.bench.state().view.run().unwrap().chronicle.picture.learning_curve();
    let rates = curve.rates.iter().chain(&curve.control).map(|(_, rate)| *rate);
    assert_eq!(numbers(&saved, "y: ", 1.0, &[]), in_order(rates));

    let svg = fs::read_to_string(window.save("Learning chart", "SVG")).unwrap();
    assert!(
        svg.lines().any(|line| ["1", "(1)"].contains(&line)),
        "the first change has its number"
    );
}

#[test]
fn the_case_of_a_risk_is_saved_with_the_rates_of_its_review() {
    let (folder, bench) = crate::ui::risks::review(&[("web", 3)], &[("web", 1)]);
    let mut window = Window::new(bench, folder.path());
    let saved = window.chart("Error rate of a case");

    let Some(Ok(review)) = &window.bench.state().view.risks.outcome else { panic!("no review") };
    let is_saved = |cell: &hms_lab::review::Cell| {
        let rates = cell.example.curves.iter().flatten().map(|[_, rate]| 100.0 * rate);
        in_order(rates) == numbers(&saved, "y: ", 1.0, &[])
    };
    assert!(review.cells.iter().any(is_saved));
}
