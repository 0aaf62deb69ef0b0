//! The ranges and the traced figures that an import writes.

use hms_machine::{Distribution, Purpose, Seed, Streams};

use super::*;
use crate::model::measure;
use crate::model::tests::pools::{NODE, Pooled};
use crate::model::tests::{spans, table};

/// The first service of an import that is a valid scenario.
fn service(model: &Model, settings: &SystemSettings, sampling: f64) -> Toml {
    let options = Options { sampling, ..Options::new("my") };
    let text = import(Some(model), settings, &options).unwrap().scenario;
    assert!(hms_scenario::parse(&text, &|_| Err(String::new())).unwrap().scenario.is_family());
    text.parse::<Table>().unwrap()["service"][0].clone()
}

/// The traces of a pool that is 60 % busy.
fn pool(workers: usize) -> Model {
    let mut draw = Streams::new(Seed(1)).draw(Purpose::named("test"), 0, 0);
    let times = Distribution::lognormal(200.0, 0.4).unwrap();
    let gaps = Distribution::exponential(times.mean() / (0.6 * workers as f64)).unwrap();
    let mut free_at = vec![0; workers];
    let mut now = 0;
    let mut traces = Vec::new();
    for _ in 0..1_000 {
        now += gaps.sample(&mut draw) as u64;
        let end = free_at.iter_mut().min().unwrap();
        *end = now.max(*end) + times.sample(&mut draw) as u64;
        traces.push((now, format!("1 - web page server 0 {}", *end - now)));
    }
    measure(spans(traces.iter().map(|(start, trace)| (*start, trace.as_str())))).unwrap()
}

#[test]
fn the_range_of_workers_begins_at_a_busy_pool_or_just_below() {
    for workers in [2, 3, 5, 8] {
        let web = service(&pool(workers), &SystemSettings::default(), 1.0);
        let low = web["workers"][0].as_integer().unwrap() as usize;
        assert!((workers - 1..=workers).contains(&low), "{low} for {workers}");
    }
}

#[test]
fn one_of_three_replicas_has_workers_for_all_calls_if_these_stay_in_their_zone() {
    let fewest_with = |switches: &[(&str, bool)]| {
        let stated = |(key, is_on): &(&str, bool)| Setting {
            key: (*key).into(),
            value: Value::Switch(*is_on),
            ..timeout(None, "web", None)
        };
        let services = vec![declared("web", 3, &[])];
        let mesh = settings(System::Istio, services, switches.iter().map(stated).collect());
        service(&pool(24), &mesh, 1.0)["workers"][0].as_integer().unwrap()
    };
    let ejection = ("outlier.enabled", true);

    // 14.4 requests are in progress on average.
    assert!(fewest_with(&[]) < 14);
    assert!(fewest_with(&[ejection]) >= 20);
    assert_eq!(fewest_with(&[ejection, ("balancing.locality_failover", false)]), fewest_with(&[]));
}

#[test]
fn an_idle_service_may_have_a_single_worker() {
    for (trace, workers) in [("1 - web page server 0 5", "[1, 100]"), (PAGE, "[2, 100]")] {
        let web = service(&measured(&[(20, trace)]), &SystemSettings::default(), 1.0);
        assert_eq!(web["workers"].to_string(), workers);
    }
}

#[test]
fn the_language_and_overlapping_spans_narrow_the_workers() {
    for (column, language, at_once, workers) in [
        ("telemetry.sdk.language", "go", 1, "100"),
        ("jaeger.version", "Node-3.19.0", 1, "100"),
        ("telemetry.sdk.language", "java", 1, "[10, 100]"),
        ("telemetry.sdk.language", "python", 1, "[1, 16]"),
        ("telemetry.sdk.language", "python", 12, "[12, 36]"),
        ("telemetry.sdk.language", "cpp", 1, "[1, 100]"),
    ] {
        let rows = (0..50).flat_map(|_| 1..=at_once).map(|id| format!("{id},,web,page,{language}"));
        let web = service(&measure(table(column, rows)).unwrap(), &SystemSettings::default(), 1.0);
        assert_eq!(web["workers"].to_string(), workers, "{language}");
    }
}

#[test]
fn the_peak_and_the_slowest_calls_are_those_of_the_traces() {
    let model = measured(&[(1, "1 - web page server 0 1231"), (40, "1 - web page server 0 200")]);
    let web = service(&model, &SystemSettings::default(), 1.0);
    assert_eq!(web["traced"]["peak"].as_integer(), Some(3));
    assert_eq!(web["operation"][0]["traced"]["slowest"].to_string(), r#"["1.24s", "200ms"]"#);
    // All requests together have 225 in progress on average.
    let sampled = service(&model, &SystemSettings::default(), 0.01);
    assert!((250..300).contains(&sampled["traced"]["peak"].as_integer().unwrap()));
}

#[test]
fn a_cpu_limit_gives_a_range_of_work_and_a_liveness_probe_bounds_the_start() {
    let web = DeclaredService { cpu_limit: Some(0.2), ..declared("web", 1, &[]) };
    let period = Setting {
        scope: Scope::Service("web".into()),
        key: "probes.liveness_period_seconds".into(),
        value: Value::Integer(3),
        place: None,
    };
    let manifests = settings(System::Kubernetes, vec![web], vec![period]);
    let web = service(&measured(&[(20, PAGE)]), &manifests, 1.0);
    assert_eq!(web["work"][0], web["traced"]["work"]);
    assert_eq!(web["startup"][1].as_str(), Some("6s"));
}

#[test]
fn a_fast_operation_rules_out_the_queueing_that_a_slow_one_could_hide() {
    let traces = ["1 - web flag server 0 2", "1 - web report server 0 2000"];
    let model = measure(spans((0..).step_by(250).zip(traces.repeat(200)))).unwrap();
    let web = service(&model, &SystemSettings::default(), 1.0);
    // By Erlang's C formula, 6 % of the requests wait if 4 of 8 workers are busy.
    assert!(web["workers"][0].as_integer().unwrap() > 8, "{}", web["workers"]);
}

#[test]
fn a_pool_of_connections_gives_the_workers_that_have_its_capacity() {
    let java = Pooled { span: "HikariDataSource.getConnection,,", language: "java", ..NODE };
    let python = Pooled { span: "connect,client,postgresql", language: "python", ..NODE };
    for (pooled, workers) in [
        (NODE, "2"),
        // Requests hold their connection for half of their time.
        (Pooled { afterwards: 50_000, ..NODE }, "4"),
        (java, "2"),
        // Nothing waits, so the library's default counts.
        (Pooled { size: 50, ..NODE }, "10"),
        (Pooled { size: 50, ..java }, "10"),
        // Here the server's own workers are fewer.
        (Pooled { size: 50, afterwards: 50_000, busy: 0.05, ..python }, "[2, 16]"),
    ] {
        let api = service(&pooled.model(), &SystemSettings::default(), 1.0);
        assert_eq!(api["workers"].to_string(), workers, "{}", pooled.span);
    }
}

#[test]
fn a_pool_that_exceeds_its_default_has_at_least_the_connections_in_use() {
    let model = Pooled { size: 50, busy: 12.0, ..NODE }.model();
    let in_use = i64::from(model.services[0].connection_pools[0].most_in_use);
    let api = service(&model, &SystemSettings::default(), 1.0);
    let [low, high] = [0, 1].map(|end| api["workers"][end].as_integer().unwrap());
    assert!(in_use > 12 && (in_use..in_use + 3).contains(&low) && high >= 100, "{low} {high}");
}

#[test]
fn sampled_traces_do_not_measure_a_pool() {
    let api = service(&NODE.model(), &SystemSettings::default(), 0.5);
    assert_eq!(api["workers"].as_integer(), Some(10));
}
