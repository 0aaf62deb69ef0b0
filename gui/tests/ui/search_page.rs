//! The page of a search: its layout, its sentences, its command, and a damaged folder.

use std::fs;
use std::path::{Path, PathBuf};

use egui::{Rect, Shape};
use egui_kittest::kittest::Queryable;
use hms_results::Columns;
use hms_results::export::{Sheet, Values};
use hms_search::{GENERATIONS, Launch, REPORT};

use crate::command::{Command, Draft};
use crate::ui::bench::{Bench, click, copied_by, limit_trials, new_user, settle};
use crate::ui::fresh::write_search;
use crate::ui::results::search_into;
use crate::view::page::Page;

/// What a chart has above and below its plot, for one line of ticks.
const AROUND_PLOT: f32 = 30.0;

/// The visible part of each line of text.
fn texts_on_screen(bench: &Bench) -> Vec<(String, Rect)> {
    let mut texts = Vec::new();
    for clipped in &bench.output().shapes {
        let Shape::Text(text) = &clipped.shape else { continue };
        for row in text.galley.rows.iter().filter(|row| !row.text().trim().is_empty()) {
            let place = row.rect_without_leading_space().translate(text.pos.to_vec2());
            texts.push((row.text(), place.intersect(clipped.clip_rect).shrink(1.5)));
        }
    }
    texts.retain(|(_, place)| place.is_positive());
    texts
}

/// In both themes, these charts are whole in the window, and no two texts overlap.
pub(crate) fn assert_plots_are_large_and_labels_apart(bench: &mut Bench, charts: &[&str]) {
    bench.state_mut().view.messages.clear();
    bench.remove_cursor();
    for _ in ["dark", "light"] {
        bench.run_steps(3);
        for name in charts {
            let chart = bench.get_by_label(name).rect();
            assert!(chart.height() - AROUND_PLOT >= 250.0, "{name}: {chart:?}");
            assert!(chart.bottom() <= 700.0, "{name}: {chart:?}");
        }
        let texts = texts_on_screen(bench);
        assert!(texts.len() > 30, "{texts:?}");
        for (position, first) in texts.iter().enumerate() {
            let covered = texts[..position].iter().find(|other| other.1.intersects(first.1));
            assert!(covered.is_none(), "{first:?} covers {covered:?}");
        }
        bench.state_mut().want(Command::ToggleTheme);
    }
    bench.run_steps(3);
}

/// The verdict, the convergence and the recovery show without scrolling, and no form does. The price
/// is that of the report.
pub(crate) fn assert_reads_like_a_paper(bench: &mut Bench) {
    assert_plots_are_large_and_labels_apart(bench, &["Convergence chart", "Recovery chart"]);
    let search = bench.state().view.optimization.as_ref().expect("a search is shown");
    let outcome = search.outcome.as_ref().expect("it has ended");
    let charts = bench.get_by_label("Convergence chart").rect();
    for sentence in [&outcome.sentence].into_iter().chain(&outcome.price) {
        let place = bench.get_by_label(sentence).rect();
        assert!(place.top() > 0.0 && place.bottom() < charts.top(), "{sentence}: {place:?}");
    }
    assert!(bench.query_by_label("May change").is_none());

    let report = fs::read_to_string(search.search.folder.join(REPORT)).expect("it has a report");
    let price = match report.replace('\\', "").split_once("Their price:\n\n") {
        Some((_, rest)) => {
            rest.lines().map_while(|line| line.strip_prefix("- ")).collect::<Vec<_>>().join(" ")
        }
        None => "fault that was tried is noticeably worse.".to_owned(),
    };
    let shown = outcome.price.as_ref().expect("it recommends changes");
    let (_, rest) = shown.split_once(&price).unwrap_or_else(|| panic!("{shown}: {price}"));
    let is_all_restored = search.recovery().expect("it has faults").optimized.censored() == 0;
    assert_eq!(rest.is_empty(), is_all_restored, "{shown}");
}

pub(crate) fn opened(write: fn(&Path)) -> (tempfile::TempDir, Bench, PathBuf) {
    let (folder, mut bench) = new_user();
    let search = folder.path().join("search");
    write(&search);
    bench.state_mut().want(Command::Open(search.clone()));
    settle(&mut bench);
    (folder, bench, search)
}

#[test]
fn a_result_has_large_plots_below_the_sentences_of_its_report() {
    let (_folder, mut bench, search) = opened(search_into);
    assert_reads_like_a_paper(&mut bench);

    let report = fs::read_to_string(search.join(REPORT)).unwrap().replace('\\', "");
    let headline = report.lines().find(|line| line.contains("95 % CI")).unwrap();
    bench.get_by_label(headline.trim_matches('*'));

    // Only a difference whose interval excludes 0 has a color.
    let outcome = bench.state().view.optimization.as_ref().unwrap().outcome.as_ref().unwrap();
    let lines = || outcome.tables.iter().flat_map(|table| &table.lines);
    assert!(lines().any(|line| line.name == "recovery actions per run"));
    for line in lines().filter(|line| line.is_better == Some(true)) {
        assert!(line.gain.contains(" better (") && !line.gain.contains("not significant"));
    }
}

/// A search of two objectives.
pub(crate) fn front_into(folder: &Path) {
    let parent = tempfile::tempdir().expect("a temporary folder");
    search_into(&parent.path().join("first"));
    let mut launch =
        Launch::read(&parent.path().join("first")).expect("it is whole").expect("it is there");
    launch.request.objectives = vec!["error_rate".to_owned(), "time_to_detect".to_owned()];
    let options = hms_lab::evolve::Options { out: Some(folder.to_owned()), ..Default::default() };
    let plan = launch.plan().expect("it has genes");
    hms_lab::evolve::scenario::run(&plan, &options, &|_| {}, &|| false).expect("the search ends");
}

#[test]
fn a_front_has_the_same_page() {
    let (_folder, mut bench, _) = opened(front_into);
    assert_reads_like_a_paper(&mut bench);
    bench.get_by_label("Pareto front chart").scroll_to_me();
    settle(&mut bench);
    assert_plots_are_large_and_labels_apart(&mut bench, &[]);
}

/// Fifty services in a tree, of which three fail in turn.
fn fifty_services() -> (tempfile::TempDir, Bench) {
    let name = |number: usize| format!("acme-prod-ticket-service-{number}");
    let mut text = "version = 1\nname = 'fifty'\nstack = 'istio'\n\
        run = { duration = '14s', warmup = '1s', running = true }\ncluster = { nodes = 6 }\n"
        .to_owned();
    for number in 0..50 {
        let calls = (7 * number + 1..=7 * number + 7).filter(|callee| *callee < 50);
        let calls: Vec<_> =
            calls.map(|callee| format!("{{ service = '{}' }}", name(callee))).collect();
        let (name, calls) = (name(number), calls.join(", "));
        text += &format!(
            "[[service]]\nname = '{name}'\nreplicas = 2\nwork = '1ms'\ncall = [{calls}]\n"
        );
    }
    text += &format!("[[load]]\nservice = '{}'\narrivals = '2/s'\ntimeout = '2s'\n", name(0));
    for (at, number) in [(2, 3), (6, 20), (10, 45)] {
        let name = name(number);
        text += &format!(
            "[[fault]]\nname = 'a replica of {name} fails'\nkind = 'gray'\nerrors = 1.0\n\
             at = '{at}s'\nfor = '2s'\ntarget = {{ service = '{name}', replica = 0 }}\n"
        );
    }

    let (folder, mut bench) = new_user();
    let file = folder.path().join("fifty.toml");
    fs::write(&file, text).expect("it can be written");
    bench.state_mut().want(Command::Open(file));
    settle(&mut bench);
    click(&mut bench, "3 Optimize");
    bench.state_mut().view.request.genes = vec!["retry".to_owned()];
    limit_trials(&mut bench, 60);
    click(&mut bench, "Start optimization");
    (folder, bench)
}

#[test]
#[ignore = "long"]
fn a_system_of_fifty_services_has_the_same_page() {
    let (_folder, mut bench) = fifty_services();
    assert_reads_like_a_paper(&mut bench);
}

#[test]
fn the_command_and_the_form_are_those_of_the_folder_whichever_model_is_open() {
    let (folder, mut bench) = new_user();
    let search = folder.path().join("search");
    search_into(&search);
    settle(&mut bench);
    click(&mut bench, "Draw a system");
    let drawn = bench.state().view.drafts.scenario.text.clone() + "# edited\n";
    bench.state_mut().want(Command::Edit(Draft::Scenario, drawn.clone()));
    bench.state_mut().want(Command::Open(search.clone()));
    settle(&mut bench);

    bench.get_by_label("shop  ·  settings: mine");
    let line = copied_by(&mut bench, "Copy the command");
    assert_eq!(line, format!("hms evolve {0} --out {0}-again", search.display()));
    let launch = Launch::read(&search).unwrap().unwrap();
    assert!(launch.plan().unwrap().is_in(&search));

    // The step still has the form of the drawing, without the choices of that search.
    click(&mut bench, "3 Optimize");
    let view = &bench.state().view;
    assert_eq!((view.page, &view.drafts.scenario.text), (Page::Optimize, &drawn));
    assert_eq!(view.request, Default::default());

    for label in ["Show the last result", "Search again…", "Discard and continue"] {
        click(&mut bench, label);
    }
    let view = &bench.state().view;
    assert_eq!((view.page, &view.request), (Page::Optimize, &launch.request));
    assert_eq!(view.drafts.inputs.as_ref().unwrap().run_id(), launch.inputs.run_id());
}

fn numbers<'a>(sheet: &'a Sheet, name: &str) -> &'a [Option<f64>] {
    match sheet.columns.iter().find(|column| column.name.starts_with(name)) {
        Some(hms_results::export::SheetColumn { values: Values::Numbers(all), .. }) => all,
        other => panic!("{name}: {other:?}"),
    }
}

#[test]
fn the_data_of_the_convergence_has_a_row_for_each_measurement_of_the_stored_tables() {
    let (_folder, bench, search) = opened(search_into);
    let shown = bench.state().view.optimization.as_ref().unwrap();
    let sheet = shown.objectives[0].convergence.sheet();
    let generations = Columns::read(&search.join(GENERATIONS)).unwrap();
    let [trials, best, base] = ["trials", "best_client_loss", "base_client_loss"]
        .map(|column| generations.number(column).unwrap());

    let (across, up) = (numbers(&sheet, "trials"), numbers(&sheet, "Error rate"));
    for row in 0..generations.rows {
        assert_eq!(across[row], Some(trials[row]));
        assert!((up[row].unwrap() - 100.0 * best[row] / base[row]).abs() < 1e-9);
    }
    assert!(across.iter().flatten().all(|count| trials.contains(count)), "{across:?}");

    let outcome = &shown.result.as_ref().unwrap().findings.objectives[0];
    let is_held_out = |row: &usize| {
        (numbers(&sheet, "seeds")[*row], across[*row]) == (Some(40.0), None)
            && (up[*row].unwrap() - 100.0 * outcome.optimized / outcome.baseline).abs() < 1e-9
    };
    assert_eq!((0..sheet.rows()).filter(is_held_out).count(), 1, "{sheet:?}");
}

#[test]
fn a_damaged_folder_shows_what_can_be_read_and_names_the_file_that_cannot() {
    let (_folder, mut bench, search) = opened(search_into);
    let headline = {
        let shown = bench.state().view.optimization.as_ref().unwrap();
        shown.outcome.as_ref().unwrap().sentence.clone()
    };
    let parts = [headline.as_str(), "Convergence chart", "Recovery chart"];
    for (name, remaining) in [
        ("history.parquet", [true, true, true]),
        ("generations.parquet", [true, false, true]),
        ("verdict.parquet", [true, true, true]),
        ("launch.json", [true, true, true]),
        ("recovery.json", [true, true, false]),
        ("answer.json", [false, true, false]),
    ] {
        let bytes = fs::read(search.join(name)).unwrap();
        fs::write(search.join(name), &bytes[..bytes.len() / 2]).unwrap();
        bench.state_mut().want(Command::Open(search.clone()));
        settle(&mut bench);
        bench.get_by_label_contains(&format!("{name} cannot be read: "));
        assert_eq!(parts.map(|part| bench.query_by_label(part).is_some()), remaining, "{name}");
        let is_unknown = bench.query_by_label_contains("whether any fault takes longer").is_some();
        assert_eq!(is_unknown, name == "recovery.json");
        for absent in ["PAR1", "Continue optimization"] {
            assert!(bench.query_by_label_contains(absent).is_none(), "{name}: {absent}");
        }
        fs::write(search.join(name), bytes).unwrap();
    }

    fs::remove_file(search.join("history.parquet")).unwrap();
    bench.state_mut().want(Command::Open(search));
    settle(&mut bench);
    bench.get_by_label("history.parquet cannot be read: it is missing.");
}

#[test]
fn a_damaged_campaign_names_its_file_too() {
    let (_folder, mut bench, search) = opened(write_search);
    for name in ["history.parquet", "generations.parquet", "answer.json"] {
        let bytes = fs::read(search.join(name)).unwrap();
        fs::write(search.join(name), &bytes[..bytes.len() / 2]).unwrap();
        bench.state_mut().want(Command::Open(search.clone()));
        settle(&mut bench);
        bench.get_by_label_contains(&format!("{name} cannot be read: "));
        fs::write(search.join(name), bytes).unwrap();
    }
}
