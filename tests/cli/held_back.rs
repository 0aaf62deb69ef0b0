//! A search says what has held it back, and a pick that fails leaves the earlier answer.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use super::Bench;

const SEARCH: [&str; 8] =
    ["evolve", "lossy.toml", "--from", "again.toml", "--genes", "script", "--out", "out"];

/// A service that fails a share of its calls, and a script whose `retry` has this body.
fn lossy(errors: f64, retry: &str) -> Bench {
    let bench = Bench::new();
    let scenario = format!(
        r#"version = 1
run = {{ duration = "12s", warmup = "2s", running = true }}
cluster.nodes = 2
service = [{{ name = "store", replicas = 2, errors = {errors} }}]
load = [{{ service = "store", arrivals = "8/s", deadline = "5s" }}]"#
    );
    bench.write("lossy.toml", &scenario);
    bench.write("again.toml", "extends = 'off'\nscript.file = 'again.rhai'");
    let parameter = "const most = parameter(1, 1, 6, \"The most attempts.\");";
    bench.write("again.rhai", &format!("{parameter}\nfn retry(response) {{ {retry} }}"));
    bench
}

fn in_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn history(bench: &Bench) -> String {
    bench.hms(&["query", "out", "--table", "history", "--by", "fate,reason"]).ok().to_owned()
}

#[test]
fn the_best_candidate_beyond_a_limit_is_named_with_a_way_to_lift_it_that_works() {
    let bench = lossy(0.3, "if response.attempts < most { 0.01 } else { false }");
    let text = in_one_line(bench.hms(&SEARCH).ok());
    let flags = "--objective error_rate --objective attempts_per_request";
    let report = fs::read_to_string(bench.path("out/report.md")).unwrap().replace('\\', "");
    for part in ["Held back by a limit", "attempts per request 1.00 → 1.4", flags] {
        assert!(text.contains(part) && report.contains(part), "{part}\n{text}\n{report}");
    }
    let history = history(&bench);
    assert!(history.contains("(attempts per request)") && !history.contains("too_little"));

    let lifted: Vec<&str> = SEARCH.into_iter().chain(flags.split(' ')).collect();
    let answer = bench.hms(&[&lifted[..], &["--fresh", "--json"]].concat()).json();
    assert!(answer["error_rate_improvement"]["estimate"].as_f64().unwrap() > 0.5, "{answer}");
    assert!(answer["held_back"].is_null(), "{answer}");
}

#[test]
fn a_search_whose_candidates_all_fail_ends_with_their_error() {
    let bench = lossy(0.12, "if response.attempts < most { response.pause } else { false }");
    let ended = bench.hms(&SEARCH);
    ended.fails(1, &["every candidate has failed", "again.rhai:2"]);
    assert!(!ended.stdout.contains("Keep your settings"), "{}", ended.stdout);
    assert!(history(&bench).contains("failed"));
}

#[test]
fn failed_candidates_are_counted_beside_an_answer() {
    let retry =
        "if most > 4 { response.pause } else if response.attempts < most { 0.01 } else { false }";
    let bench = lossy(0.12, retry);
    let answer = bench.hms(&[&SEARCH[..], &["--json"]].concat()).json();
    assert_eq!(answer["verdict"], "confirmed");
    assert_eq!(answer["failures"]["candidates"], 2);

    let report = fs::read_to_string(bench.path("out/report.md")).unwrap();
    assert!(
        report.contains("A trial of 2 candidates") && report.contains("again.rhai:2"),
        "{report}"
    );
}

/// The files of a result, without the log of trials.
fn files_of(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let entries = [folder, &folder.join("best")].map(|part| fs::read_dir(part).unwrap());
    let paths = entries.into_iter().flatten().map(|entry| entry.unwrap().path());
    let paths = paths.filter(|path| path.is_file() && !path.ends_with("cells.bin"));
    paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn a_pick_that_cannot_write_all_its_files_changes_none() {
    let bench = lossy(0.3, "if response.attempts < most { 0.01 } else { false }");
    let objectives = ["--objective", "error_rate", "--objective", "attempts_per_request"];
    bench.hms(&[&SEARCH[..], &objectives].concat()).ok();
    let picked = |point| {
        bench.hms(&["evolve", "out", "--point", point]).ok();
        files_of(&bench.path("out"))
    };
    let [first, second] = ["1", "2"].map(picked);
    assert_ne!(first, second);

    // All its trials are stored by now. The stack files fit into the limit, and the charts do not.
    let ended = bench.under_ulimit("-f 8", "evolve out --point 1");
    assert_ne!(ended.code, Some(0), "{}", ended.stdout);
    assert!(files_of(&bench.path("out")) == second);

    assert!(picked("1") == first);
    assert!(!bench.path("out/.draft").exists());
}
