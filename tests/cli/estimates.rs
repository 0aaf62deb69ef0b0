//! The figures of a sweep say what they rest on, and its charts are those that a paper needs.

use std::fs;

use hms_lab::campaign_charts::{Axes, sweep_charts, sweep_charts_with};
use hms_results::Columns;
use serde_json::Value;

use super::Bench;
use super::studies::{SCENARIO, line};

/// Sweeps the small scenario into `out`.
fn sweep(bench: &Bench, rest: &str) -> Value {
    bench.write("small.toml", SCENARIO);
    bench.write("study.toml", &format!("version = 1\nscenario = 'small.toml'\n{rest}"));
    let ended = line(bench, "sweep study.toml --out out --json");
    serde_json::from_str(&ended.stdout).unwrap_or_else(|_| panic!("{}", ended.stderr))
}

/// One number of a figure in each configuration.
fn each(found: &Value, figure: &str, key: &str) -> Vec<f64> {
    let configurations = found["configurations"].as_array().unwrap().iter();
    configurations.map(|one| one["objectives"][figure][key].as_f64().unwrap_or(f64::NAN)).collect()
}

fn remarks(bench: &Bench) -> Vec<String> {
    let charts = sweep_charts(&bench.path("out")).unwrap();
    charts[0].1.remarks.iter().map(|(_, text)| text.clone()).collect()
}

#[test]
fn a_configuration_whose_runs_fail_is_not_the_best_and_its_point_says_so() {
    let bench = Bench::new();
    bench.write(
        "mine.rhai",
        r#"const risk = parameter(0.0, 0.0, 1.0, "");
        fn permit(attempt) { if attempt.first && random() < risk { throw "gone"; } risk > 0.0 }"#,
    );
    let found = sweep(
        &bench,
        "replicates = 8\nobjectives = ['error_rate']\nset = { 'stack.script.file' = 'mine.rhai' }
        axes = { 'stack.script.risk' = [0.5, 0.0] }",
    );

    let [means, counts] = ["mean", "count"].map(|key| each(&found, "client_loss", key));
    assert!(means[0] < means[1] && (1.0..8.0).contains(&counts[0]), "{means:?} {counts:?}");
    assert_eq!(found["ranking"], serde_json::json!([1, 0]));
    assert_eq!(remarks(&bench), [format!("{} of 8 runs", counts[0])]);
    assert!(line(&bench, "plot out").stderr.contains("1 point with fewer runs"));
}

#[test]
fn a_detector_that_never_suspects_has_a_lower_bound() {
    let bench = Bench::new();
    let found = sweep(
        &bench,
        "replicates = 2\nobjectives = ['suspicion_mean']\naxes = { 'stack.health.pause' = ['1s', '60s'] }",
    );
    assert_eq!(each(&found, "suspicion_mean", "censored"), [0.0, 2.0]);
    assert_eq!(remarks(&bench), ["at least"]);
    assert!(line(&bench, "sweep study.toml --out out").ok().contains("≥ "));
    assert!(line(&bench, "compare out@0 out@1 --objective suspicion_mean").ok().contains("≥ 5 s"));
}

#[test]
fn the_study_of_detectors_agrees_with_the_theorem_although_most_runs_have_no_mistake() {
    let bench = Bench::new();
    let found = line(&bench, "sweep detectors --out out --json").json();
    let [means, lows, highs] =
        ["mean", "low", "high"].map(|key| each(&found, "mistake_recurrence", key));
    let times = each(&found, "suspicion_mean", "mean");

    // Chen, Toueg and Aguilera (2002): a mistake needs a heartbeat, and then so many lost ones.
    for (place, (loss, lost)) in [0.1_f64, 0.2]
        .into_iter()
        .flat_map(|loss| (1..=4).map(move |lost| (loss, lost)))
        .enumerate()
    {
        let expected = 1.0 / ((1.0 - loss) * loss.powi(lost));
        // One and a half times the interval, since there are eight of them.
        let tolerance = 0.75 * (highs[place] / lows[place]).ln();
        assert!(
            (means[place] / expected).ln().abs() < tolerance,
            "{} for {expected}",
            means[place]
        );

        // The last heartbeat is half a period old, and a period older for each that was lost.
        let expected = f64::from(lost) + 0.02 - loss / (1.0 - loss);
        assert!((times[place] - expected).abs() < 0.2, "{} for {expected}", times[place]);
    }

    let runs = Columns::read(&bench.path("out/runs.parquet")).unwrap();
    let of_most_patient = &runs.number("mistake_recurrence").unwrap()[60..80];
    assert!(of_most_patient.iter().filter(|time| time.is_nan()).count() > 10);
    assert_eq!(each(&found, "mistake_recurrence", "count"), [20.0; 8]);

    let [across, up] = ["suspicion_mean", "mistake_recurrence"].map(|name| Some(name.to_owned()));
    let axes = Axes { across, up, are_logarithmic: [false, true] };
    let (_, chart) = sweep_charts_with(&bench.path("out"), &axes).unwrap().remove(0);
    assert!(chart.is_logarithmic_up && chart.curves.len() == 2);
    // JSON may lose the last digit.
    let [across, up] = chart.curves[1].points[2];
    assert!((across - times[6]).abs() + (up - means[6]).abs() < 1e-12, "{across}, {up}");
}

/// A built-in study at one load, on two seeds.
fn study_at(name: &str, load: &str, figure: &str) -> Vec<f64> {
    let bench = Bench::new();
    bench.hms(&["init", name, "study.toml"]).ok();
    let text = fs::read_to_string(bench.path("study.toml")).unwrap();
    let (head, _) = text.rsplit_once(" = [").unwrap();
    bench.write(
        "study.toml",
        &format!("{} = ['{load}']", head.replace("replicates = 5", "replicates = 2")),
    );
    each(&line(&bench, "sweep study.toml --json").json(), figure, "mean")
}

#[test]
fn at_twice_the_capacity_codel_serves_what_an_independent_model_does_and_dagor_more() {
    let [none, codel, dagor, _] = study_at("admission", "200/s", "goodput")[..] else { panic!() };
    // An event model of RFC 8289, written apart from HMS, serves 67 requests a second.
    assert!((60.0..75.0).contains(&codel), "{codel}");
    assert!(none < 1.0 && (1.2 * codel..100.0).contains(&dagor), "{none} {codel} {dagor}");
}

#[test]
fn c3_has_a_shorter_tail_than_every_built_in_balancer() {
    let mut tails = study_at("balancers", "400/s", "latency_all_p99");
    let c3 = tails.pop().unwrap();
    assert!(tails.len() == 4 && tails.iter().all(|other| c3 < 0.8 * other), "{c3} {tails:?}");
}

#[test]
fn rivals_are_compared_at_the_same_value_however_it_is_written_and_each_has_its_incidents() {
    let bench = Bench::new();
    let found = sweep(
        &bench,
        "replicates = 2\ncase = [{ name = 'a' }, { name = 'b' }]
        axes = { 'stack.health.pause' = ['300ms', '1s', '0.3s'] }",
    );
    let baselines =
        found["configurations"].as_array().unwrap().iter().map(|one| one["baseline"].as_u64());
    assert_eq!(Vec::from_iter(baselines), [None, None, Some(0), Some(0), Some(1), Some(0)]);

    let incidents = Columns::read(&bench.path("out/incidents.parquet")).unwrap();
    let runs = Columns::read(&bench.path("out/runs.parquet")).unwrap();
    assert_eq!(incidents.text("case").unwrap().iter().filter(|case| *case == "b").count(), 6);
    let [of_incidents, of_runs] = [&incidents, &runs].map(|table| table.text("seed_text").unwrap());
    assert!(of_incidents.len() == 12 && of_incidents.iter().all(|seed| of_runs.contains(seed)));
}

#[test]
fn loads_and_scripts_have_figures_that_a_plan_gives_too() {
    let bench = Bench::new();
    bench.write(
        "mine.rhai",
        "const shed = figure(\"\");
        fn admit(request) { record(shed, request.priority > 1); request.priority <= 1 }",
    );
    let found = sweep(
        &bench,
        "replicates = 2\nobjectives = ['script.shed', 'load.batch.client_loss']
        [set]
        'stack.script.file' = 'mine.rhai'
        'scenario.fault' = []
        'scenario.load' = [
            { name = 'users', service = 'api', arrivals = '60/s', retries = 0 },
            { name = 'batch', service = 'api', arrivals = '20/s', retries = 0, priority = 3 },
        ]",
    );
    let mean = |figure| each(&found, figure, "mean")[0];
    assert_eq!([mean("load.users.client_loss"), mean("load.batch.client_loss")], [0.0, 1.0]);
    assert!(
        (mean("load.users.goodput") - 60.0).abs() < 6.0
            && (0.1..0.35).contains(&mean("script.shed"))
    );
    assert_eq!(sweep_charts(&bench.path("out")).unwrap()[1].1.up, "Error rate of batch (%)");

    line(&bench, "plan study.toml --out plan").ok();
    line(&bench, "sweep plan --slice 1/1").ok();
    let merged = line(&bench, "merge plan --out merged --json").json();
    assert_eq!(merged["configurations"], found["configurations"]);
}

#[test]
fn names_are_never_cut_and_an_axis_that_cannot_be_drawn_says_why() {
    let bench = Bench::new();
    let cases =
        (1..=6).map(|number| format!("{{ name = 'phi accrual with a pause of variant{number}' }}"));
    sweep(
        &bench,
        &format!(
            "replicates = 1\nobjectives = ['error_rate']\ncase = [{}, {{ name = 'بديل' }}]",
            Vec::from_iter(cases).join(", ")
        ),
    );
    line(&bench, "plot out --out all.svg").ok();
    let picture = fs::read_to_string(bench.path("all.svg")).unwrap();
    assert!(
        (1..=6).all(|number| picture.contains(&format!("variant{number}")))
            && !picture.contains('…')
    );
    assert!(
        line(&bench, "plot out --format png").stderr.contains("with --format svg they stay text")
    );

    for (flags, cause) in [
        ("--log x", "Case has names"),
        ("--y async_loss", "no run of this sweep has measured"),
        ("--y quarantined --log y", "is 0 in a configuration"),
        ("--x goodpt", "did you mean `goodput`"),
        ("--y case", "makes a heat map"),
    ] {
        line(&bench, &format!("plot out {flags}")).fails(2, &[cause]);
    }
}

#[test]
fn a_figure_for_a_paper_has_its_width_title_and_names_and_the_same_bytes_each_time() {
    let bench = Bench::new();
    let cases = "case = [{ name = 'ours' }, { name = 'theirs', stack = 'off' }]";
    let axes = "[axes]\n'stack.retry.attempts' = [1, 2]";
    sweep(&bench, &format!("replicates = 2\nobjectives = ['error_rate']\n{cases}\n{axes}"));
    let plot = |file: &str| {
        let flags = "--width 85 --title Mine --rename theirs=Kubernetes";
        line(&bench, &format!("plot out {flags} --out {file}")).ok();
        String::from_utf8_lossy(&fs::read(bench.path(file)).unwrap()).into_owned()
    };

    let pdf = plot("one.pdf");
    assert!(pdf.starts_with("%PDF-") && pdf.contains("/MediaBox [0 0 240.9"));
    assert!(pdf == plot("two.pdf"));
    let svg = plot("one.svg");
    assert_eq!(
        ["Mine", "Kubernetes", "theirs"].map(|text| svg.contains(text)),
        [true, true, false]
    );

    line(&bench, "run small.toml --out run").ok();
    line(&bench, "plot run --kind goodput --title Mine --rename failed=lost --out run.svg").ok();
    let svg = fs::read_to_string(bench.path("run.svg")).unwrap();
    assert!(svg.contains("\nMine\n") && svg.contains("\nlost\n") && !svg.contains("\nfailed\n"));

    for (flags, cause) in [
        ("out --rename thiers=x", "no legend, subtitle or title of an axis has `thiers`"),
        ("out --rename theirs", "OLD=NEW"),
        ("out --width 8.5", "whole millimetres from 60 to 400"),
        ("run --width 85", "--width is for a sweep or a search"),
    ] {
        line(&bench, &format!("plot {flags}")).fails(2, &[cause]);
    }
}

#[test]
fn a_finished_sweep_is_bundled_whole_and_a_damaged_bundle_leaves_nothing() {
    let bench = Bench::new();
    sweep(&bench, "replicates = 1");
    line(&bench, "bundle out --out all.zip").ok();
    line(&bench, "bundle all.zip --unpack --out copy").ok();
    for file in ["runs.parquet", "campaign.json", "manifest.json"] {
        assert_eq!(
            fs::read(bench.path("copy").join(file)).unwrap(),
            fs::read(bench.path("out").join(file)).unwrap()
        );
    }
    line(&bench, "plot copy").ok();
    line(&bench, "bundle all.zip --unpack --out copy").fails(2, &["it exists"]);

    let mut bytes = fs::read(bench.path("all.zip")).unwrap();
    bytes[100] ^= 1;
    fs::write(bench.path("all.zip"), bytes).unwrap();
    line(&bench, "bundle all.zip --unpack --out damaged").fails(2, &["whole copy"]);
    assert!(!bench.path("damaged").exists());
}
