//! `hms import` with metrics, traces at several loads, and sizes of pools.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use hms_scenario::model::Scenario;
use serde_json::Value;

use super::accuracy::system;
use super::{Bench, repository};

/// When the traces begin; s since 1970.
const START: u64 = 1_700_000_000;

/// Adds 300 requests in which `web` takes 5 ms and calls `db`, whose time is exponential with a mean
/// of 20 ms.
fn write_spans(bench: &Bench, file: &str, start: u64, rate: u64) {
    let mut table = "trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n".to_owned();
    for request in 0..300 {
        let at = 1_000 * start + 1_000 * request / rate;
        let time = -20.0 * (((request * 113 % 300) as f64 + 0.5) / 300.0).ln();
        table += &format!("{at},1,,web,page,{at},{}\n", time + 5.0);
        table += &format!("{at},2,1,db,get,{},{time}\n", at + 1);
    }
    bench.write(file, &table);
}

fn with_spans(rate: u64) -> Bench {
    let bench = Bench::new();
    write_spans(&bench, "spans.csv", START, rate);
    bench
}

fn write_panel(bench: &Bench, file: &str, start: u64, cells: &str) {
    let rows = (0..5).map(|minute| format!("{},{cells}\n", 1_000 * (start + 60 * minute)));
    bench.write(file, &format!("\"Time\",\"web-0\",\"db-0\"\n{}", String::from_iter(rows)));
}

/// The report and the scenario of an import whose model matches its traces.
#[track_caller]
fn import(bench: &Bench, files: &[&str]) -> (Value, String) {
    let line = [&["import", "--out", "my.toml", "--force", "--json"], files].concat();
    let report = bench.hms(&line).json();
    assert_eq!(report["check"]["verdict"], "matches", "{}", report["check"]);
    (report, fs::read_to_string(bench.path("my.toml")).unwrap())
}

/// The cores that a service uses at the traced load, if its operations have the same work.
fn cores(text: &str, name: &str) -> f64 {
    let scenario: Scenario = hms_scenario::parse(text, &|_| Err(String::new())).unwrap().scenario;
    let service = scenario.services.iter().find(|service| service.name == name).unwrap();
    service.traced.unwrap().rate * service.operations[0].work.mean() / 1e9
}

#[track_caller]
fn assert_within(share: f64, value: f64, expected: f64) {
    assert!((value / expected - 1.0).abs() <= share, "{value} is not {expected}");
}

#[test]
fn panels_give_the_true_rate_and_the_work_and_the_model_keeps_the_traced_latencies() {
    let bench = with_spans(10);
    write_panel(&bench, "panel.csv", START, "40 req/s,40 req/s");
    for busy in [0.1, 0.4, 0.75] {
        write_panel(&bench, "CPU.csv", START, &format!("0.08,{busy}"));
        let (_, scenario) = import(&bench, &["spans.csv", "panel.csv", "CPU.csv"]);
        assert!(
            scenario.contains("arrivals = \"40/s\"")
                && scenario.contains("work = \"2ms\"  # measured")
        );
        assert_within(0.05, cores(&scenario, "db"), busy);
    }
    bench.hms(&["check", "my.toml", "--against", "spans.csv", "panel.csv"]).ok();
}

#[test]
fn cpu_time_beyond_the_traced_times_is_left_out_and_reported() {
    let bench = with_spans(10);
    write_panel(&bench, "cpu.csv", START, "0.9,0.01");
    let (report, _) = import(&bench, &["spans.csv", "cpu.csv"]);
    assert!(report["assumed"].to_string().contains("latencies match the traces: web 0.0"));
}

#[test]
fn metrics_of_another_period_or_without_a_system_stop_the_import() {
    let bench = with_spans(10);
    write_panel(&bench, "cpu.csv", START + 86_400, "0.01,0.01");
    let ended = bench.hms(&["import", "spans.csv", "cpu.csv", "--out", "my.toml"]);
    ended.fails(2, &["cpu.csv", "another period", "2023-11-15", "2023-11-14", "fix:"]);
    bench.hms(&["import", "cpu.csv", "--out", "my.toml"]).fails(2, &["cpu.csv", "add traces"]);
    assert!(!bench.path("my.toml").exists());
}

#[test]
fn a_pool_fixes_workers_and_queue_unless_it_contradicts_the_traces() {
    let bench = with_spans(100);
    for (name, threads) in [("web", 12), ("db", 1)] {
        let text = format!("spring.application.name={name}\nserver.tomcat.threads.max={threads}\n");
        bench.write(&format!("{name}.properties"), &text);
    }
    let (report, scenario) = import(&bench, &["spans.csv", "web.properties", "db.properties"]);
    assert!(scenario.contains("workers = 12  # read: Tomcat, web.properties:2"), "{scenario}");
    assert!(scenario.contains("queue = 8280 ") && !scenario.contains("workers = 1 "));
    assert!(report["ignored"].to_string().contains("in db, since the pool contradicts the traces"));
}

#[test]
fn without_traces_a_pool_is_left_out_if_the_assumed_load_would_overload_it() {
    let bench = Bench::new();
    let callees = ["cart", "stock", "price", "mail"];
    let calls = String::from_iter(
        callees.map(|it| format!("resilience4j.retry.instances.{it}.maxAttempts=1\n")),
    );
    for (threads, heading) in [(1, "ignored"), (4, "read")] {
        let text =
            format!("spring.application.name=web\nserver.tomcat.threads.max={threads}\n{calls}");
        bench.write("web.properties", &text);
        let report = bench
            .hms(&["import", "web.properties", "--out", "my.toml", "--force", "--json"])
            .json();
        assert!(report[heading].to_string().contains("of Tomcat in web"), "{report}");
    }
}

#[test]
fn equal_latencies_at_a_lighter_load_rule_out_small_pools() {
    let bench = with_spans(100);
    write_spans(&bench, "night.csv", START + 3_600, 10);
    let fewest = |text: &str| -> u32 {
        text.split("workers = [").nth(1).unwrap().split(',').next().unwrap().parse().unwrap()
    };
    let (_, alone) = import(&bench, &["spans.csv"]);
    let (_, both) = import(&bench, &["spans.csv", "night.csv"]);
    assert!(both.contains("arrivals = \"100/s\"") && both.contains("peak = 1.0 "), "{both}");
    assert!(fewest(&both) > fewest(&alone));
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn the_model_of_online_boutique_has_its_real_cpu_use_or_says_where_not() {
    let files = [
        "traces-csv-online-boutique/calm-1.csv.gz",
        "k8s-online-boutique",
        "metrics-csv-online-boutique",
    ];
    let files = files.map(|name| system(name).display().to_string());
    let (report, scenario) = import(&Bench::new(), &files.each_ref().map(String::as_str));
    // The medians of the twenty minutes around the traces, times the limits.
    for (service, real) in [
        ("productcatalogservice", 0.0764),
        ("frontend", 0.0406),
        ("cartservice", 0.0190),
        ("adservice", 0.0157),
        ("recommendationservice", 0.0129),
    ] {
        assert_within(0.15, cores(&scenario, service), real);
    }
    // Its traced throttling needs more than its real 49 %.
    let assumed = report["assumed"].as_array().unwrap().iter().map(Value::to_string);
    let differing = String::from_iter(assumed.filter(|note| note.contains("CPU use that differs")));
    assert!(differing.contains("currencyservice"), "{differing}");
}

/// A server on the loopback interface that scrapes nothing.
struct Prometheus {
    process: Child,
    address: SocketAddr,
}

impl Prometheus {
    fn with_samples(bench: &Bench, samples: &str) -> Prometheus {
        bench.write("samples", samples);
        bench.write("prometheus.yml", "");
        let mut backfill = Command::new("promtool");
        backfill.args(["tsdb", "create-blocks-from", "openmetrics", "samples", "data"]);
        let filled = backfill.current_dir(bench.path("")).output().expect("promtool starts");
        assert!(filled.status.success(), "{filled:?}");
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let process = Command::new("prometheus")
            .args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"])
            .arg(format!("--web.listen-address={address}"))
            .current_dir(bench.path(""))
            .stderr(File::create(bench.path("log")).unwrap())
            .spawn()
            .expect("prometheus starts");
        let server = Prometheus { process, address };
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let log = fs::read_to_string(bench.path("log")).unwrap();
            if log.contains("Server is ready to receive web requests") {
                return server;
            }
            assert!(Instant::now() < deadline, "{log}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// The response for the seven hours from the start of the traces.
    fn query(&self, query: &str) -> String {
        let query = String::from_iter(query.bytes().map(|byte| format!("%{byte:02X}")));
        let range = format!("start={START}&end={}&step=60", START + 7 * 3_600);
        let mut stream = TcpStream::connect(self.address).unwrap();
        write!(stream, "GET /api/v1/query_range?query={query}&{range} HTTP/1.0\r\n\r\n").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        response.split_once("\r\n\r\n").unwrap().1.to_owned()
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Counters as of cAdvisor and Istio: 50 requests/s of 2 ms each, and twice as many after 3 h.
/// They are scraped once a minute, which is the default of Prometheus.
fn counters() -> String {
    let cpu = |pod: &str, more: &str| {
        format!(
            "container_cpu_usage_seconds_total{{namespace=\"shop\",pod=\"web-5f6585d649-{pod}\"{more}}}"
        )
    };
    let requests = |reporter: &str| {
        format!(
            "istio_requests_total{{reporter=\"{reporter}\",destination_workload=\"web\",\
             destination_workload_namespace=\"shop\"}}"
        )
    };
    let mut text = String::new();
    for (series, rate) in [
        (cpu("fnmft", ",container=\"app\""), 0.06),
        (cpu("fnmft", ",container=\"istio-proxy\""), 0.03),
        (cpu("fnmft", ""), 0.09),
        (cpu("x7k2p", ",container=\"app\""), 0.04),
        (requests("destination"), 50.0),
        (requests("source"), 50.0),
    ] {
        for second in (0..26_000_u64).step_by(60) {
            let total = rate * (second + second.saturating_sub(3 * 3_600)) as f64;
            text += &format!("{series} {total} {}\n", START - 590 + second);
        }
    }
    text + "# EOF\n"
}

#[test]
#[ignore = "needs prometheus and promtool"]
fn the_documented_queries_give_rate_peak_and_work_from_a_real_prometheus() {
    let bench = with_spans(10);
    let prometheus = Prometheus::with_samples(&bench, &counters());
    let manual = fs::read_to_string(repository().join("docs/import.md")).unwrap();
    let queries =
        manual.lines().filter_map(|line| line.strip_prefix("query '")?.split('\'').next());
    let [cpu, requests] = Vec::from_iter(queries)[..] else { panic!("two queries are documented") };
    bench.write("one", &prometheus.query(cpu));
    bench.write("two", &prometheus.query(requests));
    let (_, scenario) = import(&bench, &["spans.csv", "one", "two"]);
    for line in ["arrivals = \"50/s\"", "peak = [1.0, 2.0]", "work = \"2ms\""] {
        assert!(scenario.contains(&format!("{line}  # measured")), "{line}: {scenario}");
    }
    let without_rate = |query: &str| query.replace("rate(", "(").replace("[5m]", "");
    for (query, cause) in [
        (without_rate(cpu), "a counter and not its rate"),
        (without_rate(requests), "a counter and not its rate"),
        ("istio_requests_total".to_owned(), "the counter istio_requests_total"),
        (cpu.replace("shop", "other"), "no series with a value"),
        (cpu.replace("[5m]", "[1m]"), "several scrapes"),
        ("sum(".to_owned(), "parse error"),
    ] {
        bench.write("bad", &prometheus.query(&query));
        bench.hms(&["import", "spans.csv", "bad", "--out", "new.toml"]).fails(2, &[cause]);
    }
}
