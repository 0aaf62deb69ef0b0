//! The charts, the tables and the headline of a search show the same figures.

use std::fs;

use hms_results::Columns;
use hms_results::plots::{Chart, ChartCurve, CurveRole};
use hms_search::charts::Charts;
use hms_search::percent;
use serde_json::Value;

use super::Bench;

/// A replica hangs, and another fails requests. Timeouts and retries cure both.
const SCENARIO: &str = r#"version = 1
name = "mine"
stack = "istio"
run = { duration = "15s", warmup = "3s" }
cluster = { nodes = 3 }
service = [
  { name = "api", replicas = 2, call = [{ service = "store", timeout = "3s" }] },
  { name = "store", replicas = 3, wait = { kind = "lognormal", median = "40ms", sigma = 0.5 } },
]
load = [{ service = "api", arrivals = "10/s", timeout = "2s", deadline = "2s" }]
fault = [
  { kind = "gray", at = "4s", for = "4s", errors = 0.5, target = { service = "store", replica = "random" } },
  { kind = "hang", at = "9s", for = "4s", target = { service = "store", replica = "random" } },
]
"#;

fn search(bench: &Bench, flags: &[&str]) -> (Value, Charts) {
    bench.write("mine.toml", SCENARIO);
    let command =
        ["evolve", "mine.toml", "--trials", "150", "--no-stress", "--json", "--out", "out"];
    let answer = bench.hms(&[&command[..], flags].concat()).json();
    (answer, Charts::read(&bench.path("out")).unwrap().unwrap())
}

/// The only value of the error rate in the scenario, with the ends of its interval.
fn stated(verdict: &Columns, stack: &str, sample: &str) -> [f64; 3] {
    let wanted = [
        ("stack", stack),
        ("sample", sample),
        ("figure", "client_loss"),
        ("condition", "scenario"),
    ];
    let is_wanted = |row: &usize| {
        wanted.iter().all(|(column, text)| verdict.text(column).unwrap()[*row] == *text)
    };
    let rows = Vec::from_iter((0..verdict.rows).filter(is_wanted));
    assert_eq!(rows.len(), 1, "{stack} on {sample}");
    ["value", "low", "high"].map(|column| verdict.number(column).unwrap()[rows[0]])
}

fn curve(chart: &Chart, role: CurveRole, dots: bool) -> &ChartCurve {
    chart.curves.iter().find(|curve| curve.role == role && curve.dots == dots).unwrap()
}

/// The last point of a curve, as a share.
fn last(curve: &ChartCurve) -> f64 {
    curve.points.last().unwrap()[1] / 100.0
}

#[track_caller]
fn assert_close(first: f64, second: f64) {
    assert!((first - second).abs() < 1e-12, "{first} is not {second}");
}

#[test]
fn the_last_point_of_the_chart_the_tables_and_the_headline_agree() {
    let bench = Bench::new();
    let (answer, charts) = search(&bench, &[]);
    let table = |name: &str| Columns::read(&bench.path(&format!("out/{name}.parquet"))).unwrap();
    let text = |file: &str| fs::read_to_string(bench.path(&format!("out/{file}"))).unwrap();
    let verdict = table("verdict");
    let convergence = &charts.convergence[0];

    let [before, ..] = stated(&verdict, "baseline", "held_out");
    let [after, low, high] = stated(&verdict, "optimized", "held_out");
    assert!(0.0 < after && after < 0.5 * before, "{answer:#}");
    assert_close(after, answer["objectives"][0]["optimized"].as_f64().unwrap());
    assert_close(1.0 - high / before, answer["improvement"]["low"].as_f64().unwrap());
    let headline = format!("{} with your settings, {} optimized", percent(before), percent(after));
    assert!(text("report.md").contains(&headline), "{headline}");
    let result = convergence.curves.last().unwrap();
    assert_close(last(result), after / before);
    assert_close(result.interval[0][0], 100.0 * low / before);
    assert_close(result.interval[0][1], 100.0 * high / before);
    let name = format!("optimized: {} → {}", percent(before), percent(after));
    assert!(text("convergence.svg").contains(&name));

    // Every line, and every point of a curve, has the search seeds.
    let [winner, ..] = stated(&verdict, "optimized", "search");
    let [baseline, ..] = stated(&verdict, "baseline", "search");
    let best = curve(convergence, CurveRole::Data, false);
    assert_close(best.points[0][1], 100.0);
    assert_close(last(best), winner / baseline);
    assert_eq!(best.interval.len(), best.points.len());
    assert_close(last(curve(convergence, CurveRole::Baseline, false)), 1.0);
    let rule = curve(convergence, CurveRole::Reference, false);
    assert_close(last(rule), stated(&verdict, "rule of thumb", "search")[0] / baseline);
    let changes = answer["changes"].as_array().unwrap();
    assert_eq!(charts.curves.len(), changes.len());
    for (change, (title, of_objectives)) in changes.iter().zip(&charts.curves) {
        let chart = &of_objectives[0];
        let tick = |role| &chart.ticks[curve(chart, role, true).points[0][0] as usize];
        assert_eq!(change["text"], *title);
        assert_eq!(change["before"], *tick(CurveRole::Baseline));
        assert_eq!(change["after"], *tick(CurveRole::Result));
        assert_close(last(curve(chart, CurveRole::Result, true)), winner);
    }
    assert!(charts.curves.iter().any(|(_, charts)| charts[0].ticks.len() > 3), "one has a range");
    assert!(text("report.md").contains("(curve-1.svg)"));

    // Two faults on each of 40 seeds, before and after.
    assert_eq!(table("faults").rows, 160);
    assert!(text("restoration-1.svg").contains("Time to restore service (Process hangs)"));
    assert!(charts.front.is_none() && !bench.path("out/front.svg").exists());
    let plotted = bench.hms(&["plot", "out"]).stderr;
    assert!(plotted.contains("curve-1") && !plotted.contains("front"), "{plotted}");
}

#[test]
fn the_front_of_two_objectives_has_the_points_of_the_answer() {
    let bench = Bench::new();
    let flags = ["--objective", "error_rate", "--objective", "attempts_per_request"];
    let (answer, charts) = search(&bench, &flags);
    let front = charts.front.unwrap();
    let point = |values: &Value| [values[1].as_f64().unwrap(), 100.0 * values[0].as_f64().unwrap()];
    let points = answer["front"].as_array().unwrap();
    let chosen = points.iter().find(|point| point["chosen"] == true).unwrap();
    for (role, values) in
        [(CurveRole::Result, &chosen["values"]), (CurveRole::Baseline, &answer["front_baseline"])]
    {
        let drawn = curve(&front, role, true).points[0];
        drawn
            .into_iter()
            .zip(point(values))
            .for_each(|(drawn, stated)| assert_close(drawn, stated));
    }
    assert_eq!(curve(&front, CurveRole::Data, true).points.len(), points.len() - 1);
}

#[test]
fn flags_set_the_operators_of_a_search_and_are_refused_like_those_of_a_campaign() {
    let bench = Bench::new();
    search(
        &bench,
        &["--algorithm", "nsga2", "--search", "population=6", "--search", "crossover=blend"],
    );
    let method = hms_search::About::read(&bench.path("out")).unwrap().method;
    assert_eq!(method.label(), "nsga2, population 6, crossover blend");
    assert!(bench.hms(&["export", "out", "--table", "history"]).ok().contains(",blend,"));

    for (setting, message) in [
        ("crossover=blend", "`guided` has no crossover `blend`"),
        ("population=2", "4 to 10,000"),
        ("population=many", "population=many"),
        ("islands=2", "expected KEY=VALUE"),
    ] {
        bench.hms(&["evolve", "mine.toml", "--search", setting]).fails(2, &[message]);
    }
}
