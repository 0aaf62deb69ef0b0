//! Ranges, episodes and the start from a running system.

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_machine::{Duration, Instant, Seed};
use hms_scenario::model::{EpisodeKind, FaultKind, Scenario};
use hms_scenario::{apply_overrides, line_of, parse, render_all};
use hms_trial::{Outcome, TraceKind, Trial};

use super::committed::committed;

const SHOP: &str = r#"version = 1
run = { duration = "63s", warmup = "3s", running = true }
cluster = { nodes = 3 }
[[load]]
service = "browser"
arrivals = "12/s"
timeout = "10s"
peak = [1.0, 1.5]
gateways = [1, 3]
[[service]]
name = "browser"
external = true
workers = 1000
call = [{ service = "web", timeout = "10s" }]
[[service]]
name = "web"
replicas = 2
workers = [3, 100]
queue = [32, 1000]
work = ["1ms", "40ms"]
wait = { kind = "lognormal", median = "150ms", sigma = 0.6 }
abandoned = ["continue", "deadline", "cancel"]
startup = ["5s", "9s"]
traced = { rate = "12/s", replicas = 2, peak = 12, work = "1ms" }
call = [{ service = "db.shop", timeout = "10s" }]
[[service]]
name = "db.shop"
external = true
workers = [2, 100]
work = "0s"
wait = { kind = "exponential", mean = "160ms" }
traced = { rate = "12/s", replicas = 1, peak = 9 }
[[service]]
name = "idle"
[episodes]
"#;

fn read(changes: &[(&str, &str)]) -> Result<Scenario, String> {
    let changes: Vec<_> =
        changes.iter().map(|&(path, value)| (path.into(), value.into())).collect();
    let text = apply_overrides(SHOP, &changes).unwrap();
    let document = parse(&text, &|_| Err(String::new()));
    document.map(|own| own.scenario).map_err(|problems| render_all(&problems, "shop", &text))
}

fn shop(changes: &[(&str, &str)]) -> Scenario {
    read(changes).unwrap_or_else(|error| panic!("{error}"))
}

fn run(scenario: &Scenario, stack: &str, seed: u64) -> Outcome {
    Trial::new(Arc::new(scenario.clone()), committed(stack), Seed(seed)).run().unwrap()
}

#[test]
fn busy_workers_and_more_work_leave_the_traced_latency_as_it_is() {
    let latencies = |changes: &[(&str, &str)]| {
        let scenario = shop(&[changes, &[("run.duration", "15min")]].concat());
        let outcome = run(&scenario.calm(), "haproxy", 1);
        ["latency_p50", "latency_p95"].map(|name| outcome.objective(name).unwrap())
    };
    let sized = |web, db, work| {
        [("service.web.workers", web), ("service[2].workers", db), ("service.web.work", work)]
    };
    let [p50, p95] = latencies(&sized("100", "100", "1ms"));
    let busy = sized("3", "2", "40ms");
    for changes in [busy, sized("[3, 4]", "[2, 3]", "['30ms', '40ms']")] {
        let [median, tail] = latencies(&changes);
        assert!((median / p50 - 1.0).abs() < 0.1, "{median} {p50}");
        assert!((tail / p95 - 1.0).abs() < 0.25, "{tail} {p95}");
    }
    let untraced = [("service.web.traced", ""), ("service[2].traced", "")];
    assert!(latencies(&[&busy[..], &untraced].concat())[0] > 2.0 * p50);
}

#[test]
fn few_workers_behind_round_robin_have_the_traced_mean_latency() {
    let mean_latency = |replicas: u32, workers: u32| {
        // Two workers in each replica are 60 % busy.
        let rate = 6 * replicas;
        let text = format!(
            "version = 1
            run = {{ duration = '900s', warmup = '5s', running = true }}
            cluster = {{ nodes = 2 }}
            load = [{{ service = 'pdf', arrivals = '{rate}/s', timeout = '10s' }}]
            [[service]]
            name = 'pdf'
            replicas = {replicas}
            workers = {workers}
            work = '0.1ms'
            wait = {{ kind = 'lognormal', median = '200ms', sigma = 0.35 }}
            traced = {{ rate = '{rate}/s', replicas = {replicas}, peak = 20 }}"
        );
        let scenario = parse(&text, &|_| Err(String::new())).unwrap().scenario;
        run(&scenario, "haproxy", 1).objective("latency_mean").unwrap()
    };

    for replicas in [2, 4, 6] {
        let (ample, few) = (mean_latency(replicas, 100), mean_latency(replicas, 2));
        assert!((few / ample - 1.0).abs() < 0.02, "{replicas} replicas: {few} against {ample}");
    }
}

#[test]
fn two_workers_get_the_service_time_of_the_closed_form() {
    let case = shop(&[("service[2].workers", "2")]).drawn(Seed(1)).unwrap();
    let time = case.services[2].operations[0].wait.as_ref().unwrap().mean() / 1e9;
    // M/M/2 responds after S / (1 − ρ²).
    let utilization = 12.0 * time / 2.0;
    let latency = time / (1.0 - utilization * utilization);
    assert!((latency / 0.16 - 1.0).abs() < 0.02, "{latency}");
}

#[test]
fn the_utilization_is_uniform_and_busy_services_come_together() {
    let calm = shop(&[]).calm();
    let cases: Vec<_> = (0..2_000).map(|seed| calm.drawn(Seed(seed)).unwrap()).collect();
    let share = |web, db| {
        let is_within =
            |case: &&Scenario| case.services[1].workers <= web && case.services[2].workers <= db;
        cases.iter().filter(is_within).count() as f64 / 2_000.0
    };
    assert!((share(100, 2) - 0.34).abs() < 0.04 && (share(100, 3) - 0.51).abs() < 0.04);
    assert!(share(5, 3) > share(5, 100) * share(100, 3) + 0.04);
}

#[test]
fn only_the_stated_share_of_the_cases_has_few_workers() {
    let calm = shop(&[("cluster.few_workers", "0.25")]).calm();
    let cases = (0..2_000).map(|seed| calm.drawn(Seed(seed)).unwrap());
    let tight = cases.filter(|case| case.services[1..3].iter().any(|service| service.workers < 50));
    assert!((tight.count() as f64 / 2_000.0 - 0.25).abs() < 0.03);
}

#[test]
fn a_broken_route_fails_all_its_kinds_of_request_for_the_stated_time() {
    let scenario = parse(
        r#"version = 1
run = { duration = "21s", warmup = "1s", running = true }
cluster.nodes = 1
service = [{ name = "web", operation = [{ name = "a" }, { name = "a#2" }, { name = "b" }] }]
load = [{ service = "web", arrivals = "100/s", mix = { a = 1, "a#2" = 1, b = 2 } }]
episodes = { broken_route = 1, for = "10s" }
"#,
        &|_| Err(String::new()),
    )
    .unwrap()
    .scenario;
    let mut texts = BTreeSet::new();
    for seed in 1..=6 {
        texts.insert(scenario.episode(Seed(seed)).unwrap().text);
        // Half of the requests, for half of the time.
        let errors = run(&scenario, "haproxy", seed).objective("client_loss").unwrap();
        assert!((errors - 0.25).abs() < 0.04, "{errors}");
    }
    assert_eq!(texts.len(), 2, "{texts:?}");
    assert!(read(&[("episodes.for", "0s")]).unwrap_err().contains("a time above 0"));
    assert!(read(&[("episodes.service", "wed")]).unwrap_err().contains("no service `wed`"));
}

#[test]
fn a_drawn_system_carries_its_peak() {
    let scenario = shop(&[("episodes", ""), ("load[0].peak", "2")]);
    for seed in 1..=12 {
        let outcome = run(&scenario, "haproxy", seed);
        assert!((outcome.objective("goodput").unwrap() - 24.0).abs() < 2.5, "{seed}");
        assert!(outcome.objective("latency_p50").unwrap() < 0.7, "{seed}");
    }
}

#[test]
fn each_drawn_value_can_be_fixed_by_its_path_without_changing_the_others() {
    let drawn = shop(&[]).assumptions(Seed(4));
    assert_eq!(drawn.len(), 8);
    assert_eq!(shop(&[("episodes", "")]).assumptions(Seed(4)), drawn);
    for (index, one) in drawn.iter().enumerate() {
        let mut others = drawn.clone();
        others.remove(index);
        assert_eq!(shop(&[(&one.path, &one.value)]).assumptions(Seed(4)), others, "{one:?}");
        let line = SHOP.lines().nth(line_of(SHOP, &one.path).unwrap() - 1).unwrap();
        assert!(line.starts_with(one.path.rsplit('.').next().unwrap()), "{line}");
        assert!((0.0..=1.0).contains(&one.position));
    }
}

#[test]
fn more_replicas_meet_the_same_case_and_nothing_is_drawn_twice() {
    let stated = shop(&[]);
    let more = shop(&[("service.web.replicas", "5")]);
    for seed in (0..20).map(Seed) {
        assert_eq!(more.assumptions(seed), stated.assumptions(seed));
        assert_eq!(more.episode(seed), stated.episode(seed));
        assert_eq!(stated.drawn(seed).unwrap().drawn(seed), None);
    }
}

#[test]
fn every_kind_of_episode_reaches_every_service_that_it_can_and_leaves_time_to_recover() {
    let scenario = shop(&[]);
    let mut seen = BTreeSet::new();
    for seed in 0..500 {
        let episode = scenario.episode(Seed(seed)).unwrap();
        assert!(episode.start.as_secs_f64() > 3.0 && episode.end.as_secs_f64() < 39.0);
        if seen.insert((episode.service.map(|service| service.index()), episode.kind)) {
            let faults = if episode.kind == EpisodeKind::Pair { 2 } else { 1 };
            assert_eq!(run(&scenario, "istio", seed).incidents.len(), faults, "{}", episode.text);
        }
    }
    let at = |service| {
        Vec::from_iter(seen.iter().filter(|own| own.0 == service).map(|own| own.1.name()))
    };
    assert_eq!(at(None), ["surge"]);
    assert_eq!(at(Some(2)), ["slow_service", "errors", "stuck", "pair"]);
    assert_eq!([0, 1, 3].map(|service| at(Some(service)).len()), [0, 8, 0]);
}

#[test]
fn kinds_occur_by_their_rates() {
    let scenario = shop(&[("episodes", "{ hang = 3, surge = 1, down = 0 }")]);
    let count = |kind| {
        (0..1_000).filter(|seed| scenario.episode(Seed(*seed)).unwrap().kind == kind).count()
    };
    assert!((700..800).contains(&count(EpisodeKind::Hang)));
    assert_eq!(count(EpisodeKind::Hang) + count(EpisodeKind::Surge), 1_000);
}

#[test]
fn an_overload_is_just_above_the_capacity_that_its_case_has_drawn() {
    let scenario = shop(&[("episodes", "{ overload = 1, for = '50s' }"), ("load[0].peak", "1")]);
    let (tight, ample): (Vec<_>, Vec<_>) =
        (1..=60).map(Seed).partition(|seed| scenario.headroom(*seed).is_some());
    assert!(tight.len() >= 10 && ample.len() >= 3, "{} and {}", tight.len(), ample.len());

    for seed in tight {
        let mut case = scenario.drawn(seed).unwrap();
        let FaultKind::Surge { factor } = case.faults[0].kind else { panic!("{:?}", case.faults) };
        let headroom = scenario.headroom(seed).unwrap();
        assert!((0.99..1.11).contains(&(factor / headroom)), "{factor} and {headroom}");

        let mut is_slow_at = |share_of_capacity: f64| {
            case.faults[0].kind = FaultKind::Surge { factor: share_of_capacity * headroom };
            run(&case, "haproxy", seed.0).objective("latency_p95").unwrap() > 2.5
        };
        assert!(!is_slow_at(0.6) && is_slow_at(1.25), "seed {}", seed.0);
    }
    for seed in ample {
        assert!(scenario.episode(seed).unwrap().text.starts_with("the load is 4 times as high"));
    }
}

#[test]
fn a_surge_reaches_a_closed_load() {
    let closed = "{ kind = 'closed', clients = 20, think = '3s' }";
    let load = [("load[0].arrivals", closed), ("load[0].peak", "1"), ("episodes.surge", "1")];
    let started = |scenario: Scenario| run(&scenario, "istio", 1).recorder.total.started;
    assert!(started(shop(&load)) > started(shop(&load).calm()) + 15);
}

#[test]
fn a_running_system_fails_no_request_at_the_start_under_any_stack() {
    for stack in ["default", "full", "off", "kubernetes", "istio", "haproxy", "envoy", "nginx"] {
        let failed = |running| {
            let scenario = shop(&[("run.duration", "15s"), ("run.running", running)]).calm();
            let mut stack = committed(stack);
            stack.probes.readiness_initial_delay_seconds = 30;
            Trial::new(Arc::new(scenario), stack, Seed(2)).run().unwrap().recorder.total.failed
        };
        assert_eq!(failed("true"), 0, "{stack}");
        assert!(failed("false") > 0, "{stack}");
    }
}

#[test]
fn a_restart_in_a_running_system_takes_its_start_up_time() {
    let crash = "[{ kind = 'agent_crash', at = '4s', target = { service = 'web', replica = 0 } }]";
    let outcome = run(&shop(&[("episodes", ""), ("fault", crash)]), "kubernetes", 1);
    let mut rows = outcome.recorder.trace.iter().rev();
    let ready = rows.find(|row| matches!(row.kind, TraceKind::AgentReady { .. })).unwrap();
    assert!(ready.at >= Instant::ZERO + Duration::from_secs(9));
}

#[test]
fn a_wrong_range_is_reported_with_its_cause() {
    for (path, value, cause) in [
        ("service.web.workers", "[9, 3]", "is reversed"),
        ("service.web.queue", "[]", "has two ends"),
        ("service.web.abandoned", "[]", "the list is empty"),
        ("service.web.workers", "[0, 3]", "out of range"),
        ("service.web.workers", "[1, 9]", "cannot have served the traces of `web`"),
        ("service.web.workers", "1", "cannot have served"),
        ("service.web.work", "['1ms', '1s']", "outside its calls"),
        ("service.web.cpu_limit", "0.1", "`cpu_limit` allows only"),
        ("load[0].gateways", "[0, 2]", "whether users pass a proxy"),
        ("episodes.hang", "0", "no kind of episode"),
        ("episodes.hang", "-1", "out of range"),
        ("load", "[]", "there is no load"),
    ] {
        let error = read(&[(path, value)]).unwrap_err();
        assert!(error.contains(cause), "{path} = {value}: {error}");
    }
}
