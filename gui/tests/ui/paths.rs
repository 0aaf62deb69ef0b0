//! The two main paths, clicked through by accessibility label.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use crate::command::Command;
use crate::view::page::{Page, Tab};
use egui_kittest::kittest::Queryable;
use hms_inputs::{Inputs, Paths};
use hms_lab::evolve::{Options, scenario};
use hms_machine::Seed;
use hms_search::{SearchPlan, percent};

use crate::ui::bench::{Bench, click, limit_trials, new_user, save_by_menu, settle};
use crate::ui::dropped::drop_on;
use crate::ui::search_page::assert_reads_like_a_paper;

pub(crate) const RETRY_STORM: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../experiments/scenarios/retry-storm.toml");

pub(crate) const HAPROXY: &str = "defaults
    mode http
    timeout connect 1s
    timeout client 30s
    timeout server 30s
    retries 0

frontend web
    bind 127.0.0.1:8080
    default_backend store

# Three of them.
backend store
    server one 127.0.0.1:9001
    server two 127.0.0.1:9002
    server three 127.0.0.1:9003
";

/// Half a minute of requests to `store`, as Zipkin has them.
pub(crate) fn traces() -> String {
    let mut spans = String::new();
    for request in 0..150_u64 {
        let start = 1_700_000_000_000_000 + request * 200_000;
        let duration = 20_000 + request * 7_919 % 10_000;
        let _ = write!(
            spans,
            r#",{{"traceId":"{id:016x}","id":"{id:016x}","kind":"SERVER","name":"get","timestamp":{start},"duration":{duration},"localEndpoint":{{"serviceName":"store"}}}}"#,
            id = request + 1
        );
    }
    format!("[{}]", &spans[1..])
}

#[test]
fn three_clicks_optimize_the_retry_storm_and_give_the_figures_of_the_command() {
    let (folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Retry storm");
    let whole = fs::read_to_string(RETRY_STORM).unwrap();
    assert_eq!(bench.state().view.drafts.scenario.text, whole);

    // The storm alone, at a quarter of the size. The test of the pictures searches the whole.
    let (system, _) = whole.split_once("[[fault]]").unwrap();
    let (_, slow_database) = whole.rsplit_once("[[fault]]").unwrap();
    let short = format!("{system}[[fault]]{slow_database}")
        .replace("70s", "33s")
        .replace("45s", "8s")
        .replace("40/s", "10/s")
        .replace("workers = 4\n", "workers = 1\n")
        .replace("queue = 256", "queue = 64");
    let file = folder.path().join("retry-storm.toml");
    fs::write(&file, short).unwrap();
    drop_on(&mut bench, std::slice::from_ref(&file));
    settle(&mut bench);
    click(&mut bench, "Simulate");
    bench.state_mut().view.request.genes = vec!["connections".to_owned()];
    optimize_the_retry_storm(&folder, bench, &file, |_, _| {});
}

/// Clicks from a run of `file` through all pages, and calls `look` on each.
pub(crate) fn optimize_the_retry_storm(
    folder: &tempfile::TempDir,
    mut bench: Bench,
    file: &Path,
    look: fn(&mut Bench, &str),
) {
    click(&mut bench, "Optimize this");
    bench.get_by_label_contains("The search starts from istio-retries");
    limit_trials(&mut bench, 120);
    click(&mut bench, "Start optimization");

    // The command takes the trials from the folder, since it is asked for the same search.
    let paths = Paths { scenario: file, stack: None, overrides: &[] };
    let inputs = Inputs::load(&paths, Seed(1), Default::default()).unwrap();
    let plan = SearchPlan::new(&inputs, "istio-retries", &bench.state().view.request).unwrap();
    let out = Some(folder.path().join("results/retry-storm-evolved"));
    let options = Options { out, start: hms_lab::evolve::Start::Resume, ..Options::default() };
    let result = scenario::run(&plan, &options, &|_| {}, &|| false).unwrap().answer;
    assert!(result.is_confirmed() && result.trials_run == 0, "{result:?}");
    let [_, before, after] = &result.figures()[0];
    let headline = &result.headlines()[0];
    assert!(headline.contains(&format!("{before} with your settings, {after} optimized")));
    bench.get_by_label(headline);
    bench.get_by_label_contains(&result.conclusion());
    for change in &result.changes {
        let values =
            [change.gene.baseline, Some(change.value)].map(|value| change.gene.text(value));
        assert!(bench.query_all_by_label(&values.join(" → ")).next().is_some(), "{change:?}");
    }
    bench.state_mut().view.plan.trial_time = None;
    look(&mut bench, "optimize_calls");

    let error_rate = inputs.trial().run().unwrap().objective("client_loss").unwrap();
    click(&mut bench, "Simulate it");
    bench.get_by_label_contains(&format!(
        "with optimized, {} with istio-retries.",
        percent(error_rate)
    ));
    click(&mut bench, "Back to your settings");
    bench.get_by_label(&percent(error_rate));
    click(&mut bench, "Call checkout → orders-db");
    look(&mut bench, "simulate");

    click(&mut bench, "3 Optimize");
    let shown = bench.state().view.optimization.as_ref().unwrap();
    assert!(shown.planes.is_empty(), "one objective has no Pareto front");
    assert_eq!(shown.objectives[0].curves.len(), result.changes.len());
    bench.get_by_label("Curve of the change");
    click(&mut bench, "Simulate it");
    let view = &bench.state().view;
    assert_eq!(
        (view.page, view.overlaid().unwrap().configuration.as_str()),
        (Page::Simulate, "istio-retries")
    );
    assert!(view.run().unwrap().chronicle.objective("client_loss").unwrap() < error_rate);

    click(&mut bench, "4 Export");
    bench.get_by_label_contains("This Istio fragment has the changes.");

    look(&mut bench, "export");
    save_by_menu(&mut bench, "Tables as Parquet", "Candidates");
    save_by_menu(&mut bench, "Tables as CSV", "Series of the run");
    save_by_menu(&mut bench, "Charts", "Convergence…");
    for button in ["Save as PNG", "Close"] {
        click(&mut bench, button);
    }
    for (entry, table) in [("Verdict", "verdict"), ("Faults", "faults")] {
        save_by_menu(&mut bench, "Tables as Parquet", entry);
        let [saved, of_command] = [folder.path(), &result.folder]
            .map(|folder| fs::read(folder.join(format!("{table}.parquet"))).unwrap());
        assert!(saved == of_command, "{table}");
    }
    save_by_menu(&mut bench, "Tables as CSV", "Incidents of the run");
    let columns =
        Vec::from_iter(hms_results::Table::Incidents.columns().iter().map(|column| column.name))
            .join(",");
    assert!(fs::read_to_string(folder.path().join("incidents.csv")).unwrap().starts_with(&columns));
    for file in ["candidates.parquet", "series.csv", "convergence.png"] {
        assert!(fs::metadata(folder.path().join(file)).unwrap().len() > 500, "{file}");
    }

    click(&mut bench, "HMS");
    click(&mut bench, "Online Boutique");
    click(&mut bench, "1 Model");
    click(&mut bench, "Service checkout");
    look(&mut bench, "model");
    click(&mut bench, "HMS");
    click(&mut bench, "Results");
    crate::ui::results::open(&mut bench, "retry-storm, guided");
    bench.get_by_label(headline);
    assert_eq!(bench.state().view.drafts.inputs.as_ref().unwrap().run_id(), inputs.run_id());
    bench.get_by_label("What to change");

    // After an edit the result stays, and says that it is no longer of the model.
    for button in ["1 Model", "Add a service", "4 Export"] {
        click(&mut bench, button);
    }
    bench.get_by_label_contains("This result is not of the present model");
    click(&mut bench, "3 Optimize");
    bench.get_by_label("Start optimization");
}

#[test]
fn dropped_traces_and_settings_become_a_patch_without_typing() {
    let (folder, mut bench) = new_user();
    let [spans, settings] = ["spans.json", "haproxy.cfg"].map(|name| folder.path().join(name));
    fs::write(&spans, traces()).unwrap();
    fs::write(&settings, HAPROXY).unwrap();
    settle(&mut bench);
    drop_on(&mut bench, &[spans]);
    settle(&mut bench);
    drop_on(&mut bench, std::slice::from_ref(&settings));
    settle(&mut bench);
    bench.get_by_label_contains("Imported 1 service. The model matches the traces");
    bench.get_by_label("Service store");
    bench.state_mut().view.request.genes = vec!["retry".to_owned()];
    limit_trials(&mut bench, 100);
    for button in ["Simulate", "Optimize this", "Start optimization"] {
        click(&mut bench, button);
    }
    let search = bench.state().view.optimization.clone().unwrap();
    let findings = &search.result.as_ref().unwrap().findings;
    let family = findings.family.as_ref().unwrap();
    bench.get_by_label_contains(&family.range_text().unwrap());
    assert!(bench.query_all_by_label_contains(&findings.changes[0].evidence[0]).next().is_some());
    assert_reads_like_a_paper(&mut bench);
    bench.get_by_label_contains(&format!("error rate when {} (", family.by_fault[0].fault));
    click(&mut bench, "Simulate it");
    click(&mut bench, "Another episode");
    bench.get_by_label_contains("Seed 2 drew");
    bench.get_by_label_contains("with optimized, ");
    for button in ["4 Export", "Save patch"] {
        click(&mut bench, button);
    }
    assert_eq!(fs::read_to_string(&settings).unwrap(), HAPROXY, "the user's file is not changed");
    let applied = std::process::Command::new("git")
        .args(["apply", "changes.diff"])
        .current_dir(folder.path())
        .status();
    assert!(applied.unwrap().success());
    let patched = fs::read_to_string(&settings).unwrap();
    assert!(patched != HAPROXY && patched.contains("# Three of them."), "{patched}");
}

#[test]
fn a_file_that_cannot_be_imported_is_named_and_the_start_page_stays() {
    let (folder, mut bench) = new_user();
    let file = folder.path().join("spans.json");
    fs::write(&file, &traces()[..500]).unwrap();
    settle(&mut bench);
    drop_on(&mut bench, &[file]);
    settle(&mut bench);
    assert_eq!(bench.state().view.page, Page::Start);
    bench.get_by_label_contains("spans.json");
}

#[test]
fn no_page_asks_for_another_frame_when_nothing_happens() {
    let (_folder, mut bench) = new_user();
    settle(&mut bench);
    click(&mut bench, "Draw a system");
    for page in Page::STEPS.into_iter().chain([Page::Experiments, Page::Start]) {
        bench.state_mut().want(Command::Go(page));
        settle(&mut bench);
        bench.remove_cursor();
        // It draws until no repaint is requested, and fails if that does not happen.
        bench.try_run().unwrap_or_else(|error| panic!("{page:?}: {error}"));
    }

    for tab in [Tab::Hosts, Tab::Timeline, Tab::Figures, Tab::Scorecard, Tab::Metrics] {
        bench.state_mut().want(Command::ShowTab(tab));
        settle(&mut bench);
        bench.try_run().unwrap_or_else(|error| panic!("{tab:?}: {error}"));
    }
}
