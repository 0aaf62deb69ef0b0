//! `hms metrics`.

use std::fs::File;
use std::process::Command;

use super::Bench;

/// The name of the load has what formats must escape.
const WORLD: &str = r#"version = 1
run.duration = "60s"
cluster.nodes = 2
[[service]]
name = "api"
replicas = 2
[[load]]
name = '=a"b\c'
arrivals = { kind = "regular", rate = "20/s" }
service = "api"
[[fault]]
kind = "surge"
at = ["5s", "15s", "25s", "35s", "45s", "55s"]
for = "4s"
factor = 2
[[fault]]
kind = "agent_crash"
at = "20s"
"#;

fn with_a_run() -> Bench {
    let bench = Bench::new();
    bench.write("world.toml", WORLD);
    bench.hms(&["run", "world.toml", "--out", "run"]).ok();
    bench
}

#[test]
fn a_query_finds_the_load_of_a_run_without_metrics_its_period_and_what_follows_it() {
    let (calls, served) = ("rate(hms_calls_total[1s])", "sum(rate(hms_requests_total[1s]))");
    let found =
        with_a_run().hms(&["metrics", "run", calls, "--correlate", served, "--json"]).json();
    assert_eq!(found["recomputed"], false);
    let series = &found["series"][0];
    assert_eq!(
        (&series["labels"]["service"], &series["points"][2]),
        (&"api".into(), &serde_json::json!([3.0, 20.0]))
    );
    assert_eq!(series["period_seconds"], 10.0);
    assert!(series["correlation"].as_f64().unwrap() > 0.9, "{series}");
}

#[test]
fn every_format_has_the_same_points_and_names_stay_text() {
    let bench = with_a_run();
    let export = |more: &[&str]| {
        bench.hms(&[&["metrics", "run", "--at", "30s", "--format"], more].concat()).ok().to_owned()
    };
    let csv = export(&["csv"]);
    assert!(csv.contains("hms_attempt_seconds:p99,") && csv.contains(r#""'=a""b\c""#), "{csv}");
    export(&["parquet", "--out", "all.parquet"]);
    let rows = hms_results::Columns::read(&bench.path("all.parquet")).unwrap().rows;
    assert_eq!((csv.lines().count() - 1, export(&["jsonl"]).lines().count()), (rows, rows));
}

#[test]
#[ignore = "needs promtool"]
fn promtool_accepts_both_text_formats() {
    let bench = with_a_run();
    let promtool = |arguments: &[&str], page: &str| {
        bench.write("page", page);
        let page = File::open(bench.path("page")).unwrap();
        let ended = Command::new("promtool")
            .args(arguments)
            .current_dir(bench.path(""))
            .stdin(page)
            .output()
            .expect("promtool starts");
        assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
        String::from_utf8(ended.stdout).unwrap()
    };
    promtool(&["check", "metrics"], bench.hms(&["metrics", "run", "--format", "prometheus"]).ok());
    // `check metrics` knows only the older format; the importer has the parser of OpenMetrics.
    for (at, millis) in [("60s", " 60000"), ("2500ms", " 2500"), ("0s", " 0")] {
        let page =
            bench.hms(&["metrics", "run", "--format", "openmetrics", "--at", at]).ok().to_owned();
        promtool(&["tsdb", "create-blocks-from", "openmetrics", "page", at], &page);
        // `dump` expects the log that a server would have made.
        std::fs::create_dir_all(bench.path(at).join("wal")).unwrap();
        let stored = promtool(&["tsdb", "dump", at], "");
        assert_eq!(
            stored.lines().count(),
            page.lines().filter(|line| !line.starts_with('#')).count(),
            "{at}"
        );
        assert!(
            stored.contains("hms_up") && stored.lines().all(|line| line.ends_with(millis)),
            "{stored}"
        );
    }
}

#[test]
fn a_histogram_has_the_rate_of_its_counter_and_the_buckets_of_its_export() {
    let bench = with_a_run();
    let ask = |query: &str| {
        bench.hms(&["metrics", "run", query, "--step", "2s", "--json"]).json()["series"][0]["points"].clone()
    };
    let values = |query: &str| serde_json::from_value::<Vec<(f64, f64)>>(ask(query)).unwrap();
    for range in ["1s", "5s", "5m", "1h"] {
        let counted = values(&format!(r#"sum(rate(hms_attempts_total{{outcome="ok"}}[{range}]))"#));
        let timed = values(&format!("histogram_count(sum(rate(hms_attempt_seconds[{range}])))"));
        assert_eq!(counted.len(), timed.len(), "{range}");
        assert!(
            counted.iter().zip(&timed).all(|(one, other)| (one.1 - other.1).abs() < 1e-9),
            "{counted:?} {timed:?}"
        );
    }
    let page =
        bench.hms(&["metrics", "run", "--step", "2s", "--format", "prometheus"]).ok().to_owned();
    for part in [
        "hms_attempt_seconds_count",
        "hms_attempt_seconds_sum",
        r#"le="0.0078125""#,
        r#"le="+Inf""#,
    ] {
        let (series, exported) =
            page.lines().find(|line| line.contains(part)).unwrap().rsplit_once(' ').unwrap();
        let (found, exported) =
            (values(series).last().unwrap().1, exported.parse::<f64>().unwrap());
        assert!((found - exported).abs() <= 1e-6 * exported, "{series}: {found}, not {exported}");
    }
}

#[test]
fn mistakes_are_rejected_with_their_place_and_fix() {
    let bench = with_a_run();
    let cases: [(&[&str], &str); 6] = [
        (&["sum("], "column 5"),
        (&["rate(hms_up[1m])"], "is a gauge"),
        (&["--at", "2min"], "--at: the run ends"),
        (&["--step", "0s"], "at least 1ms"),
        (&["hms_up", "--format", "openmetrics"], "leave the query out"),
        (&["hms_up", "--correlate", "hms_up"], "one series, not 3"),
    ];
    for (arguments, told) in cases {
        bench.hms(&[&["metrics", "run"], arguments].concat()).fails(2, &[told]);
    }
}
