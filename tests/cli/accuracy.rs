//! Imported scenarios against the real systems whose traces they come from.
//!
//! The real figures are those of their `TRUTH.json`, which a script has computed.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{Bench, Ended};

const BOUTIQUE: &str = "traces-csv-online-boutique";

/// The service of each delay, and by how many ms the median gap between the caller's span and the
/// callee's span grew.
const DELAYS: [(&str, u32); 6] = [
    ("productcatalogservice", 98),
    ("currencyservice", 545),
    ("cartservice", 214),
    ("recommendationservice", 475),
    ("adservice", 502),
    ("shippingservice", 487),
];

/// The service of each CPU fault, whose strength is not published, and by how many ms the mean of
/// its own time and that gap grew.
const CPU_FAULTS: [(&str, u32); 3] =
    [("currencyservice", 2297), ("recommendationservice", 611), ("frontend", 27)];

/// p50, p95 and p99 in ms, and requests per second.
type Figures = [f64; 4];

/// The folder of a system.
pub(super) fn system(name: &str) -> PathBuf {
    crate::published(&format!("systems/{name}"))
}

fn real(folder: &Path, file: &str) -> Figures {
    let truth = std::fs::read_to_string(folder.join("TRUTH.json")).unwrap();
    let truth = &serde_json::from_str::<Value>(&truth).unwrap()["files"][file];
    let latency = |key: &str| truth["roots"]["latency_ms"][key].as_f64().unwrap();
    [latency("p50"), latency("p95"), latency("p99"), truth["root_rate_per_s"].as_f64().unwrap()]
}

/// Imports files as `my.toml`, and returns the simulated figures of its model check.
fn import(bench: &Bench, files: &[PathBuf], flags: &[&str]) -> Figures {
    let mut command = bench.command(&["import", "--out", "my.toml", "--json"]);
    let check = &Ended::from(command.args(files).args(flags).output().unwrap()).json()["check"];
    assert_eq!(check["verdict"], "matches", "{check}");
    let value = |key: &str| check["end_to_end"]["simulated"][key].as_f64().unwrap();
    [1e3 * value("p50"), 1e3 * value("p95"), 1e3 * value("p99"), value("rate")]
}

/// The figures of `my.toml` under a delay, as the mean of several seeds.
fn delayed(bench: &Bench, service: &str, millis: u32) -> Figures {
    let fault = format!(
        "fault=[{{ kind = 'delay', at = '1s', delay = '{millis}ms', target.service = '{service}' }}]"
    );
    // The real frontend is written in Go, and has no pool that slow calls could fill.
    let values = [&fault, "run.duration=10min", "service.frontend.workers=100"];
    let runs: Vec<Figures> = (1..=8).map(|seed| simulated(bench, seed, &values)).collect();
    mean(&runs)
}

fn mean(rows: &[Figures]) -> Figures {
    std::array::from_fn(|column| {
        rows.iter().map(|row| row[column]).sum::<f64>() / rows.len() as f64
    })
}

/// The figures of `my.toml` without episodes and at the traced load.
fn simulated(bench: &Bench, seed: u32, values: &[&str]) -> Figures {
    let seed = seed.to_string();
    let mut line = vec!["run", "my.toml", "--seed", &seed, "--json"];
    for value in ["episodes=", "load[0].peak=1", "run.sample_every=1min"].iter().chain(values) {
        line.extend(["--set", value]);
    }
    let objectives = &bench.hms(&line).json()["objectives"];
    let value = |key: &str| objectives[key]["value"].as_f64().unwrap();
    let latency = |key: &str| 1e3 * value(key);
    [latency("latency_p50"), latency("latency_p95"), latency("latency_p99"), value("goodput")]
}

/// Prints a row of the table, and returns the relative errors.
fn compare(period: &str, real: Figures, model: Figures) -> Figures {
    let cells = |[p50, p95, p99, rate]: Figures| {
        let decimals = usize::from(p50 < 100.0);
        format!("{p50:.decimals$}/{p95:.decimals$}/{p99:.decimals$} | {rate:.2}")
    };
    println!("| {period} | {} | {} |", cells(real), cells(model));
    std::array::from_fn(|column| (model[column] / real[column] - 1.0).abs())
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn one_calm_file_gives_p50_p95_and_rate_within_a_fifth() {
    for (name, file) in [
        (BOUTIQUE, "calm-1.csv.gz"),
        ("traces-jaeger-media", "load-25.json.gz"),
        ("traces-jaeger-media", "load-100.json.gz"),
    ] {
        let folder = system(name);
        let model = import(&Bench::new(), &[folder.join(file)], &[]);
        let [p50, p95, _, rate] = compare(file, real(&folder, file), model);
        assert!(p50 <= 0.2 && p95 <= 0.2 && rate <= 0.05, "{file}: {p50} {p95} {rate}");
    }
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn every_draw_gives_the_calm_p50_and_p95_within_a_fifth() {
    for (name, file, manifests, length) in [
        (BOUTIQUE, "calm-1.csv.gz", Some("k8s-online-boutique"), "run.duration=1h"),
        ("traces-jaeger-media", "load-100.json.gz", None, "run.duration=1min"),
    ] {
        let folder = system(name);
        let bench = Bench::new();
        let files = [folder.join(file)].into_iter().chain(manifests.map(system));
        import(&bench, &Vec::from_iter(files), &[]);
        for seed in 1..=8 {
            let [p50, p95, ..] =
                compare(file, real(&folder, file), simulated(&bench, seed, &[length]));
            assert!(p50 <= 0.2 && p95 <= 0.2, "{file}, seed {seed}: {p50} {p95}");
        }
    }
}

/// Prints the row of a fault of Online Boutique, and returns the relative errors of `my.toml`.
fn predict(bench: &Bench, folder: &Path, kind: &str, (service, millis): (&str, u32)) -> Figures {
    let real = real(folder, &format!("fault-{service}-{kind}.csv.gz"));
    compare(&format!("{service}, {kind}, +{millis} ms"), real, delayed(bench, service, millis))
}

/// The mean relative errors over the six delays, of a model of these calm minutes.
fn errors_of_delays(folder: &Path, minutes: &[&str]) -> Figures {
    let bench = Bench::new();
    let files: Vec<PathBuf> = minutes.iter().map(|name| folder.join(name)).collect();
    import(&bench, &files, &["--clients", "20"]);
    let errors = DELAYS.map(|fault| predict(&bench, folder, "network-delay", fault));
    let mean = mean(&errors);
    println!("mean errors from {minutes:?}, in %: {:.1?}", mean.map(|error| 100.0 * error));
    mean
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn one_calm_minute_of_boutique_predicts_latency_under_delays_within_a_tenth() {
    let folder = system(BOUTIQUE);
    let [p50, p95, p99, rate] = errors_of_delays(&folder, &["calm-1.csv.gz"]);
    assert!(p50 <= 0.10 && p95 <= 0.08 && p99 <= 0.10 && rate <= 0.10, "{p50} {p95} {p99} {rate}");
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn other_calm_minutes_of_boutique_predict_the_median_under_delays() {
    let folder = system(BOUTIQUE);
    for minute in ["calm-2.csv.gz", "calm-3.csv.gz"] {
        let [p50, _, _, rate] = errors_of_delays(&folder, &[minute]);
        assert!(p50 <= 0.10 && rate <= 0.10, "{minute}: {p50} {rate}");
    }
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn three_calm_minutes_of_boutique_predict_the_tail_under_delays_too() {
    let folder = system(BOUTIQUE);
    let minutes = ["calm-1.csv.gz", "calm-2.csv.gz", "calm-3.csv.gz"];
    let [p50, p95, p99, rate] = errors_of_delays(&folder, &minutes);
    assert!(p50 <= 0.10 && p95 <= 0.08 && p99 <= 0.10 && rate <= 0.10, "{p50} {p95} {p99} {rate}");
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn a_delay_stands_for_cpu_contention_only_at_the_median_and_only_at_a_callee() {
    let folder = system(BOUTIQUE);
    let bench = Bench::new();
    // Under one of these faults, real users waited for half a minute.
    import(&bench, &[folder.join("calm-1.csv.gz")], &["--clients", "20", "--patience", "60s"]);
    let [currency, recommendation, _frontend] =
        CPU_FAULTS.map(|fault| predict(&bench, &folder, "cpu-contention", fault));
    assert!(currency[0] <= 0.2 && recommendation[0] <= 0.2, "{currency:?} {recommendation:?}");
}
