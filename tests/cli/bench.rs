//! `hms bench`: the genetic engine measured.

use super::Bench;

#[test]
fn the_table_of_optimizers_holds_our_figures_beside_others() {
    let bench = Bench::new();
    let ended = bench.hms(&["bench", "optimizers", "--seeds", "1", "--json"]);
    // One seed may miss a goal that the median of eleven reaches.
    let told: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    let rows = told["rows"].as_array().unwrap();
    assert_eq!(rows.len(), 20);
    assert!(rows.iter().all(|row| row["row"]["median"].is_f64()));
    // Of the spread over seeds no library's figure is known.
    let alone = rows.iter().filter(|row| row["row"]["peers"].as_array().unwrap().is_empty());
    assert_eq!(alone.map(|row| row["row"]["problem"].clone()).collect::<Vec<_>>(), ["ZDT1"]);
    assert!(rows.iter().filter(|row| row["reached"] == true).count() >= 15);
}

#[test]
fn what_to_measure_has_to_be_said() {
    let bench = Bench::new();
    bench.hms(&["bench"]).fails(2, &["optimizers"]);
    bench.hms(&["bench", "optimizers", "--seeds", "0"]).fails(2, &["--seeds"]);
}

/// Runs the first repetition of a method, and compares its answers with the stored ones.
fn assert_as_stored(method: &str, problems: &[&str]) {
    let command = ["bench", "search", "--algorithm", method, "--repetitions", "1", "--json"];
    let measured = Bench::new().hms(&[&command[..], problems].concat()).json();
    let rows = measured["rows"].as_array().unwrap();
    assert_eq!(rows.len(), problems.len());

    for row in rows {
        let problem = row["problem"].as_str().unwrap();
        let start = format!("{problem},{method},1001,");
        let mut stored = include_str!("../../experiments/testbeds/benchmark/runs.csv").lines();
        let line = stored.find(|line| line.starts_with(&start)).unwrap();
        let loss: f64 = line.split(',').nth(4).unwrap().parse().unwrap();
        let own = row["loss"].as_f64().unwrap();
        assert!((own / loss - 1.0).abs() < 1e-4, "{method} on {problem}: {own}, stored {loss}");
        assert!(line.contains(&format!(",{},", row["trials_used"])), "{row} and {line}");
    }
}

/// If this fails, measure the benchmark again, as experiments/testbeds/benchmark/README.md says.
#[test]
#[ignore = "takes a minute"]
fn the_stored_runs_of_the_search_benchmark_are_those_of_this_program() {
    assert_as_stored("rule-of-thumb", &["stack-20-v1", "envoy-24-v1"]);
    assert_as_stored("guided", &["stack-20-v1", "nginx-23-v1"]);
}

#[test]
fn any_algorithm_runs_on_the_search_benchmark_and_wrong_names_are_refused() {
    let bench = Bench::new();
    let short = ["bench", "search", "stalls-v1", "--trials", "40", "--repetitions", "1"];
    let ended = bench.hms(&[&short[..], &["--algorithm", "nsga2"]].concat());
    let table = ended.ok();
    assert!(table.contains("worst loss") && table.contains("stalls-v1"), "{table}");
    bench.hms(&["bench", "search", "gossip"]).fails(2, &["gossip-v1"]);
    bench.hms(&[&short[..], &["--algorithm", "best"]].concat()).fails(2, &["name one of guided"]);
    let without = ["--algorithm", "nsga2", "--without", "starts"];
    bench.hms(&[&short[..], &without].concat()).fails(2, &["leave out --algorithm"]);
}
