//! Generated queries have the results that Prometheus gives for the exported pages.
//!
//! The differences that `hms_metrics::query` lists are not generated: `rate`, `increase` and
//! `delta` get ranges that begin and end at a collection, where Prometheus 2 does not extrapolate,
//! and other functions get ranges that do not.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::process::Command;

use hms_machine::{Draw, Duration, Instant, Purpose, Seed, Streams};
use hms_metrics::exposition::{Format, write};
use hms_metrics::{Collector, Labels, Query, Registry, Store, store};

const QUERIES: u64 = 2_000;
const ROUNDS: u64 = 40;
const STEP_SECONDS: u64 = 15;

/// Values by series, written as `name{labels}`.
type Answer = BTreeMap<String, f64>;

/// The values of each series, as the pages of all rounds have them.
type Exported = BTreeMap<String, Vec<String>>;

fn draw(entity: u64) -> Draw {
    Streams::new(Seed(33)).draw(Purpose::named("metrics-tests/promtool"), entity, 0)
}

fn at(round: u64) -> Instant {
    Instant::ZERO + Duration::from_secs(STEP_SECONDS * round)
}

/// A store, and the values of each series on the pages of the same rounds. Node 0 is idle, so its
/// ratios are 0 / 0.
fn collect() -> Result<(Store, Exported), Box<dyn std::error::Error>> {
    let (mut registry, mut store) = (Registry::default(), Store::new(store::Settings::default())?);
    let (mut collector, mut exported, mut draw) = (Collector::new(100), Exported::new(), draw(0));
    for round in 0..=ROUNDS {
        for (node, zone) in [("0", "a"), ("1", "a"), ("2", "a"), ("3", "b"), ("4", "b"), ("5", "")]
        {
            let labels = [("node", node), ("zone", zone)];
            let activity = u64::from(node != "0");
            let (calls, errors) = (
                registry.counter("calls_total", &labels)?,
                registry.counter("errors_total", &labels)?,
            );
            registry.add(calls, activity * draw.below(1_000));
            registry.add(errors, activity * draw.below(30));
            let load = registry.gauge("load", &labels)?;
            registry
                .set(load, if draw.below(8) == 0 { f64::NAN } else { 20.0 * draw.uniform() - 5.0 });
            if node != "2" {
                let queue = registry.gauge("queue", &labels)?;
                registry.set(queue, draw.below(4) as f64);
            }
            let latency = registry.histogram("latency_seconds", &labels)?;
            registry.set_limits("latency_seconds", &[0.125, 0.3, 1.0])?;
            for _ in 0..activity * draw.below(12) {
                // Sums of such values fit the 24 bits that a store keeps of them.
                registry.record(latency, draw.below(80) as f64 / 64.0);
            }
        }
        collector.collect(&mut registry, &mut store, at(round));
        for line in
            write(&registry, Format::OpenMetrics).lines().filter(|line| !line.starts_with('#'))
        {
            let (series, value) = line.rsplit_once(' ').ok_or("a line without a value")?;
            exported.entry(series.to_owned()).or_default().push(value.to_owned());
        }
    }
    Ok((store, exported))
}

/// Makes queries from a seed.
struct Generator {
    draw: Draw,
}

impl Generator {
    fn pick(&mut self, choices: &[&'static str]) -> &'static str {
        choices[self.draw.below(choices.len() as u64) as usize]
    }

    fn selector(&mut self, names: &[&'static str], ranges: &[&'static str]) -> String {
        let labels = [
            "",
            "",
            "",
            r#"{zone="a"}"#,
            r#"{zone!="b"}"#,
            r#"{zone=""}"#,
            r#"{node=~"0|1|4"}"#,
            r#"{zone!~".+"}"#,
        ];
        let offsets = ["", "", "", " offset 30s", " offset 1m15s"];
        [self.pick(names), self.pick(&labels), self.pick(ranges), self.pick(&offsets)].concat()
    }

    fn counted(&mut self, names: &[&'static str]) -> String {
        if self.draw.below(4) > 0 {
            format!(
                "{}({})",
                self.pick(&["rate", "increase"]),
                self.selector(names, &["[15s]", "[1m]", "[3m]"])
            )
        } else {
            self.selector(names, &[""])
        }
    }

    fn leaf(&mut self) -> String {
        let gauges = ["load", "queue"];
        match self.draw.below(8) {
            0 | 1 => self.counted(&[
                "calls_total",
                "errors_total",
                "latency_seconds_count",
                "latency_seconds_sum",
            ]),
            2 => format!(
                "({} / {})",
                self.counted(&["errors_total"]),
                self.counted(&["calls_total"])
            ),
            3 => {
                let function = self.pick(&["avg", "min", "max", "sum", "count", "last"]);
                format!("{function}_over_time({})", self.selector(&gauges, &["[20s]", "[100s]"]))
            }
            4 => {
                format!("delta({})", self.selector(&gauges, &["[30s]", "[2m]"]))
            }
            5 => {
                let sum = self.pick(&["", "sum by (le) ", "sum without (node) "]);
                let buckets = self.counted(&["latency_seconds_bucket"]);
                format!(
                    "histogram_quantile({}, {sum}({buckets}))",
                    self.pick(&["0", "0.37", "0.83", "1"])
                )
            }
            _ => self.selector(&gauges, &[""]),
        }
    }

    fn number(&mut self) -> &'static str {
        self.pick(&["2", "-2", "0.7", "+3", "- -5", "1e1", "0", "7", "-1.5", "Inf", "NaN"])
    }

    fn grouping(&mut self) -> &'static str {
        self.pick(&[
            "",
            "by (zone)",
            "by (node, zone)",
            "without (node)",
            "by (__name__)",
            "by (__name__, zone)",
            "without ()",
        ])
    }

    fn aggregation(&mut self, of: &str) -> String {
        let (name, grouping) = (self.pick(&["sum", "avg", "min", "max", "count"]), self.grouping());
        if self.draw.below(2) == 0 {
            format!("{name} {grouping} ({of})")
        } else {
            format!("{name}({of}) {grouping}")
        }
    }

    /// An expression that gives series. Operands have no parentheses of their own, so that
    /// precedence matters.
    fn series(&mut self, depth: u64) -> String {
        if depth == 0 {
            return self.leaf();
        }
        let inner = self.series(depth - 1);
        let operator = self.pick(&["+", "-", "*", "/", "/", "*"]);
        match self.draw.below(8) {
            0 | 1 => self.aggregation(&inner),
            2 => format!("{inner} {operator} {}", self.number()),
            3 => format!("{} {operator} {inner}", self.number()),
            4 => format!("{inner} {operator} {}{}", self.pick(&["", "-"]), self.leaf()),
            5 => format!("{}({inner})", self.pick(&["-", "+", ""])),
            6 => format!(
                "({inner} {} {})",
                self.pick(&[">", "<", ">=", "<=", "==", "!="]),
                self.pick(&["0", "2", "Inf", "NaN"])
            ),
            _ => format!("({} {} {inner})", self.pick(&["0.71", "queue"]), self.pick(&[">", "<"])),
        }
    }

    fn query(&mut self) -> String {
        let depth = self.draw.below(4);
        match self.draw.below(10) {
            0 => (0..=depth).fold(self.number().to_owned(), |left, _| {
                format!("{left} {} {}", self.pick(&["+", "-", "*", "/"]), self.number())
            }),
            1 => {
                let several = [
                    r#"{__name__=~"load|queue"}"#,
                    r#"{__name__=~".*_total|.*_count"}"#,
                    r#"{le="0.3"}"#,
                ];
                let several = self.pick(&several);
                self.aggregation(several)
            }
            2 | 3 => {
                format!(
                    "{} {} ({}, {})",
                    self.pick(&["topk", "bottomk"]),
                    self.grouping(),
                    1 + depth,
                    self.series(depth / 2)
                )
            }
            4 => format!(
                "quantile {} ({}, {})",
                self.grouping(),
                self.pick(&["0", "1"]),
                self.selector(&["queue"], &[""])
            ),
            _ => self.series(depth),
        }
    }
}

/// What Prometheus answers to each query at its round.
///
/// `promtool test rules` compares exactly and cannot expect NaN, so every test expects nothing and
/// the results are read from the failures.
fn ask_prometheus(exported: &Exported, queries: &[(String, u64)]) -> Option<Vec<Answer>> {
    let mut file = format!("tests:\n- interval: {STEP_SECONDS}s\n  input_series:\n");
    for (series, values) in exported {
        _ = writeln!(file, "  - {{series: '{series}', values: '{}'}}", values.join(" "));
    }
    file.push_str("  promql_expr_test:\n");
    for (number, (query, round)) in queries.iter().enumerate() {
        _ = writeln!(
            file,
            "  - {{expr: '{query} #{number}#', eval_time: {}s}}",
            STEP_SECONDS * round
        );
    }
    let path = format!("{}/promtool-{}.yml", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    std::fs::write(&path, file).ok()?;
    let output = Command::new("promtool").args(["test", "rules", &path]).output().ok()?;
    std::fs::remove_file(path).ok()?;
    let (mut answers, mut number) = (vec![Answer::new(); queries.len()], 0);
    for line in
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).lines().map(str::trim)
    {
        assert!(!line.contains(" err: "), "{line}");
        if line.starts_with("expr:") {
            number = line.split('#').nth(1)?.parse().ok()?;
        } else if let Some(samples) = line.strip_prefix("got: {") {
            answers[number] = samples.split(", {").map(read_sample).collect::<Option<_>>()?;
        }
    }
    Some(answers)
}

/// Reads `__name__="load", node="1"} 3E+00`.
fn read_sample(text: &str) -> Option<(String, f64)> {
    let (labels, value) = text.split_once("} ")?;
    let mut labels: BTreeMap<&str, &str> = labels
        .split(", ")
        .filter_map(|pair| pair.split_once('='))
        .map(|(label, value)| (label, value.trim_matches('"')))
        .collect();
    let name = labels.remove("__name__").unwrap_or_default();
    Some((format!("{name}{}", Labels::new(labels).ok()?), value.parse().ok()?))
}

fn agree(query: &str, ours: &Answer, theirs: &Answer) -> bool {
    let close = |(one, other): (f64, f64)| {
        one == other
            || (one.is_nan() && other.is_nan())
            || (one - other).abs() <= 1e-9 * one.abs().min(other.abs()).max(1.0)
    };
    let [mut values, mut others] =
        [ours, theirs].map(|answer| answer.values().copied().collect::<Vec<_>>());
    if query.starts_with("topk") || query.starts_with("bottomk") {
        // Which of several equal series Prometheus keeps is not defined, so only the values are
        // compared.
        for values in [&mut values, &mut others] {
            values
                .sort_by(|one, other| one.is_nan().cmp(&other.is_nan()).then(one.total_cmp(other)));
        }
    } else if !ours.keys().eq(theirs.keys()) {
        return false;
    }
    values.len() == others.len() && values.into_iter().zip(others).all(close)
}

#[test]
#[ignore = "needs promtool 2"]
fn generated_queries_have_the_results_of_prometheus() {
    let version = Command::new("promtool").arg("--version").output().expect("promtool starts");
    let version = String::from_utf8([version.stdout, version.stderr].concat()).unwrap();
    // Prometheus 3 leaves the start out of a range and extrapolates to it.
    assert!(version.contains("version 2."), "rates are those of Prometheus 2: {version}");
    let (store, exported) = collect().unwrap();
    let generate = |number| {
        let mut generator = Generator { draw: draw(number) };
        (generator.query(), ROUNDS - generator.draw.below(ROUNDS / 2))
    };
    let queries: Vec<(String, u64)> = (1..=QUERIES).map(generate).collect();
    let answers = ask_prometheus(&exported, &queries)
        .expect("promtool runs, and its output has the known form");
    let mut differences = Vec::new();
    for ((query, round), theirs) in queries.iter().zip(&answers) {
        let samples = Query::parse(query)
            .and_then(|query| query.at(&store, at(*round)))
            .unwrap_or_else(|error| panic!("{error}"));
        let ours: Answer = samples
            .iter()
            .map(|sample| (format!("{}{}", sample.name, sample.labels), sample.value))
            .collect();
        if !agree(query, &ours, theirs) {
            differences.push(format!(
                "{query} at {}\n  here: {ours:?}\n  Prometheus: {theirs:?}",
                at(*round)
            ));
        }
    }
    let with_series = answers.iter().filter(|answer| !answer.is_empty()).count();
    let with_nan =
        answers.iter().filter(|answer| answer.values().any(|value| value.is_nan())).count();
    println!(
        "{QUERIES} queries, {with_series} with series, {with_nan} with NaN, {} differ",
        differences.len()
    );
    assert!(differences.is_empty(), "{}", differences[..differences.len().min(10)].join("\n"));
    assert!(with_series as u64 > QUERIES / 2 && with_nan > 0);
}
