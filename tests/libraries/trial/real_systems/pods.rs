//! How Kubernetes replaces, scales, probes and limits pods.

use hms_machine::Exit;
use hms_trial::{Outcome, TraceKind};

use super::{failed, run, stack};

const RELEASE: &str = "{ kind = 'push', at = '10s' }";
const SLEEP: &str = "deployment.pre_stop_seconds = 5";

/// `api` with these keys and 20 requests a second, and the external service `db`.
fn scenario(seconds: u32, keys: &str, faults: &str) -> String {
    format!(
        "version = 1
        run = {{ duration = '{seconds}s', warmup = '2s', running = true }}
        cluster.nodes = 4
        service = [{{ name = 'api', {keys} }}, {{ name = 'db', external = true, replicas = 1, workers = 100 }}]
        load = [{{ service = 'api', arrivals = {{ kind = 'regular', rate = '20/s' }}, timeout = '10s' }}]
        fault = [{faults}]"
    )
}

fn kubernetes(scenario: &str, changes: &str) -> Outcome {
    run(scenario, stack("kubernetes", changes), 1)
}

fn has_finished(outcome: &Outcome) -> bool {
    outcome.recorder.updates.last().is_some_and(|update| update.ended.is_some())
}

fn error_rate(outcome: &Outcome, seconds: std::ops::Range<f64>) -> f64 {
    let rows = outcome.recorder.series.iter().filter(|row| seconds.contains(&row.at.as_secs_f64()));
    rows.map(|row| row.requests.failed).sum::<u64>() as f64 / (20.0 * (seconds.end - seconds.start))
}

#[test]
fn a_single_pod_serves_until_its_successor_is_ready_and_loses_the_delay_less_its_sleep() {
    let text = scenario(60, "replicas = 1, startup = '15s'", RELEASE);
    for (sleep, expected) in [(0, 60), (2, 20), (4, 0)] {
        let outcome = kubernetes(
            &text,
            &format!("endpoints.delay = '3s'\ndeployment.pre_stop_seconds = {sleep}"),
        );
        assert!(failed(&outcome).abs_diff(expected) <= 1, "{sleep}: {}", failed(&outcome));
        assert!(has_finished(&outcome) && outcome.findings.changes.is_none());
        for objective in ["started_twice", "cascades"] {
            assert_eq!(outcome.objective(objective), Some(0.0), "{objective}");
        }
    }
}

#[test]
fn the_replicas_of_another_service_do_not_decide_where_new_pods_start() {
    let release = "{ kind = 'push', at = '10s', target = { service = 'api' } }";
    let text = scenario(60, "replicas = 2, startup = '5s'", release)
        .replace("external = true, replicas = 1", "replicas = 4");
    let hosts = |replicas: u32| {
        let outcome =
            kubernetes(&text, &format!("[[override]]\nservice = 'db'\nreplicas = {replicas}"));
        let starts = outcome.recorder.trace.iter().filter(|row| row.at.as_secs_f64() >= 10.0);
        let hosts = starts.filter_map(|row| match row.kind {
            TraceKind::AgentStarting { node, .. } => Some(node),
            _ => None,
        });
        hosts.collect::<Vec<_>>()
    };

    let stated = hosts(4);
    assert_eq!(stated.len(), 2);
    for replicas in [1, 2, 3, 5, 6, 7] {
        assert_eq!(hosts(replicas), stated, "{replicas} replicas");
    }
}

#[test]
fn a_bad_release_that_passes_its_probes_reaches_every_pod_and_stays() {
    let push = "{ kind = 'push', at = '10s', flaw = 'toxic', errors = 0.3 }";
    for name in ["kubernetes", "istio", "haproxy"] {
        let outcome =
            run(&scenario(150, "replicas = 4, startup = '15s'", push), stack(name, ""), 1);
        assert!((error_rate(&outcome, 90.0..150.0) - 0.3).abs() < 0.04, "{name}");
        assert_eq!(outcome.recorder.deletions.len(), 4, "{name}");
    }
}

#[test]
fn a_release_that_cannot_start_stalls_until_the_next_one() {
    let pushes = "{ kind = 'push', at = '10s', flaw = 'crash_on_load' }, { kind = 'push', at = '60s', target.service = 'api' }";
    let outcome = kubernetes(&scenario(120, "replicas = 4", pushes), SLEEP);
    let early = outcome.recorder.deletions.iter().filter(|pod| pod.at.as_secs_f64() < 60.0);
    assert_eq!((early.count(), failed(&outcome), has_finished(&outcome)), (1, 0, true));
}

#[test]
fn a_service_is_down_for_a_start_if_old_pods_do_not_wait_for_new_ones() {
    let text = scenario(120, "replicas = 2, startup = '15s'", RELEASE);
    for (change, is_down) in [
        ("", false),
        ("deployment.strategy = 'stateful_set'", false),
        ("deployment.strategy = 'recreate'", true),
        ("deployment.max_unavailable_pods = 2", true),
        ("probes.readiness = false", true),
    ] {
        let outcome = kubernetes(&text, &format!("{SLEEP}\n{change}"));
        let expected = if is_down { 260..=620 } else { 0..=0 };
        assert!(expected.contains(&failed(&outcome)), "{change}: {}", failed(&outcome));
        assert!(has_finished(&outcome), "{change}");
    }
    assert!(has_finished(&kubernetes(&text.replace("nodes = 4", "nodes = 1"), "")));
}

#[test]
fn the_sleep_counts_towards_the_grace_period() {
    let text = scenario(60, "replicas = 1, workers = 200, wait = '9s'", RELEASE);
    let with = |grace| {
        failed(&kubernetes(
            &text,
            &format!("[[override]]\nservice = 'api'\n{SLEEP}\nsupervisor.shutdown = '{grace}s'"),
        ))
    };
    // The last request arrives 1 s after the deletion, and would end 9 s later.
    assert!(with(8).abs_diff(40) <= 1, "{}", with(8));
    assert_eq!(with(11), 0);
}

#[test]
fn a_new_pod_is_not_ejected_for_the_failures_of_the_old_one() {
    let outliers = stack("istio", "outlier = { enabled = true, ejected_share = 1.0 }");
    assert!((19..=21).contains(&failed(&run(&scenario(60, "replicas = 1", RELEASE), outliers, 1))));
}

#[test]
fn a_startup_probe_lets_a_slow_start_finish_and_then_hands_over_to_the_liveness_probe() {
    let faults = format!("{RELEASE}, {{ kind = 'hang', at = '90s', target.service = 'api' }}");
    let text = scenario(240, "replicas = 1, startup = '45s'", &faults);
    assert!(!has_finished(&kubernetes(&text, "")));
    assert!(!has_finished(&kubernetes(&text, "probes.startup = true")));
    let patient = kubernetes(&text, "probes = { startup = true, startup_failure_threshold = 30 }");
    assert!(has_finished(&patient) && error_rate(&patient, 220.0..240.0) == 0.0);
}

#[test]
fn the_pod_of_a_dead_node_starts_elsewhere_after_the_grace_period_and_its_toleration() {
    let crash = "{ kind = 'crash', at = '10s', for = '400s', target.node = 0 }";
    let text = scenario(480, "replicas = 1", crash);
    for (change, seconds) in [
        ("", 350..365),
        ("deployment.eviction_seconds = 30", 80..95),
        ("deployment.strategy = 'stateful_set'", 400..470),
    ] {
        let outcome = kubernetes(&text, change);
        assert!(seconds.contains(&(failed(&outcome) / 20)), "{change}: {}", failed(&outcome));
        let starts = outcome.recorder.trace.iter().filter(
            |row| matches!(row.kind, TraceKind::AgentStarting { agent, .. } if agent.0 == 0),
        );
        assert_eq!(starts.count(), 2, "{change}");
    }
}

#[test]
fn a_container_is_killed_at_its_own_limit() {
    let keys = "replicas = 1, queue = 500, memory = { base = '100MiB', per_request = '1MiB', limit = '300MiB' }";
    let killed = |fault: &str, changes| {
        let fault = format!("{{ {fault}, at = '10s', target.service = 'api' }}");
        let trace = kubernetes(&scenario(40, keys, &fault), changes).recorder.trace;
        let kill = trace
            .iter()
            .find(|row| matches!(row.kind, TraceKind::AgentDown { exit: Exit::OutOfMemory, .. }));
        kill.map(|row| row.at.as_secs_f64().round())
    };
    assert_eq!(killed("kind = 'hang'", ""), Some(20.0));
    assert_eq!(
        killed("kind = 'hang'", "[[override]]\nservice = 'api'\nmemory.limit_mib = 400"),
        Some(25.0)
    );
    assert_eq!(killed("kind = 'memory_leak', rate = '10MiB/s'", ""), Some(30.0));
}

#[test]
fn readiness_that_asks_a_minor_dependency_makes_its_outage_total() {
    let keys = "workers = 50, readiness_needs = ['db'], call = [{ service = 'db', chance = 0.05 }]";
    for kind in ["'replica_down'", "'outage'", "'delay', delay = '5s'"] {
        let fault = format!("{{ kind = {kind}, at = '10s', for = '60s', target.service = 'db' }}");
        let text = scenario(100, keys, &fault);
        let deep = kubernetes(&text, "");
        assert!(
            error_rate(&deep, 10.0..30.0) < 0.1 && error_rate(&deep, 44.0..70.0) > 0.99,
            "{kind}"
        );
        assert_eq!(error_rate(&deep, 90.0..100.0), 0.0, "{kind}");
        let own = kubernetes(&text, "probes.readiness_dependencies = false");
        assert!(error_rate(&own, 44.0..70.0) < 0.1, "{kind}");
    }
}

#[test]
fn an_autoscaler_at_most_doubles_a_tier_and_shrinks_it_while_it_waits() {
    let keys = "replicas = 2, workers = 4, work = '100ms', health = 'thread', call = [{ service = 'db', timeout = '10s' }], \
        autoscaler = { max = 12, cpu_request = 0.35, cpu_target = 0.7 }";
    let text =
        scenario(480, keys, "{ kind = 'delay', delay = '5s', at = '120s', target.service = 'db' }");
    let sizes = |changes| {
        let mut replicas = 2;
        let rows = kubernetes(&text, changes).recorder.scalings;
        Vec::from_iter(rows.chunk_by(|one, next| one.at == next.at).map(|step| {
            replicas = if step[0].exists { replicas + step.len() } else { replicas - step.len() };
            replicas
        }))
    };
    let usual = sizes("");
    assert!(usual.starts_with(&[4, 8]) && usual.last() <= Some(&3), "{usual:?}");
    let patient = sizes("[[override]]\nservice = 'api'\nautoscaler.down_window = '10min'");
    assert!(patient[0] == 6 && patient.is_sorted(), "{patient:?}");
}

#[test]
fn releases_evictions_and_scaling_under_random_faults_end_with_all_pods_serving() {
    let keys = "replicas = 3, startup = '2s', work = { kind = 'exponential', mean = '50ms' }, readiness_needs = ['db'], \
        autoscaler = { max = 6, cpu_request = 0.4, cpu_target = 0.6, period = '5s', down_window = '0s' }";
    let random = "every = { kind = 'exponential', mean = '25s' }, until = '100s'";
    let faults = format!(
        "{{ kind = 'push', {random} }}, {{ kind = 'crash', {random}, for = '20s', target.node = 0 }},
        {{ kind = 'pause', {random}, for = '20s', target.node = 1 }},
        {{ kind = 'replica_down', {random}, for = '5s', target = {{ service = 'api', replica = 2 }} }}"
    );
    for seed in 0..12 {
        let strategy = ["rolling_update", "recreate", "stateful_set"][seed as usize % 3];
        let changes = format!(
            "{SLEEP}\ndeployment.strategy = '{strategy}'\ndeployment.eviction_seconds = 0\nendpoints.node_grace = '15s'"
        );
        let outcome = run(&scenario(300, keys, &faults), stack("istio", &changes), seed);
        assert!(outcome.recorder.updates.iter().all(|update| update.ended.is_some()), "{seed}");
        assert_eq!(error_rate(&outcome, 270.0..300.0), 0.0, "{seed}");
    }
}

#[test]
fn a_liveness_kill_waits_for_the_sleep() {
    let fault = "{ kind = 'slow_check', delay = '5s', at = '10s', target.service = 'api' }";
    let killed = |changes| {
        let trace = kubernetes(&scenario(60, "replicas = 1", fault), changes).recorder.trace;
        trace.iter().find(|row| matches!(row.kind, TraceKind::AgentDown { .. })).unwrap().at
    };
    assert_eq!((killed(SLEEP) - killed("")).as_secs_f64().round(), 5.0);
}

#[test]
fn an_autoscaler_sees_no_more_cpu_use_than_the_limit_allows() {
    for (target, scales) in [(0.7, true), (1.2, false)] {
        let keys = format!(
            "replicas = 1, workers = 400, work = '40ms', cpu_limit = 0.2, abandoned = 'cancel', \
             health = 'thread', autoscaler = {{ max = 4, cpu_request = 0.2, cpu_target = {target} }}"
        );
        assert_eq!(!kubernetes(&scenario(90, &keys, ""), "").recorder.scalings.is_empty(), scales);
    }
}

#[test]
fn replicas_beyond_the_node_pool_stay_pending_and_get_no_calls() {
    let outcome = kubernetes(
        &scenario(30, "replicas = 3, node_pool = 2", ""),
        "deployment.anti_affinity = 'node'",
    );
    let ready = outcome
        .recorder
        .trace
        .iter()
        .filter(|row| matches!(row.kind, TraceKind::AgentReady { agent, .. } if agent.0 < 3));
    assert_eq!((ready.count(), failed(&outcome)), (2, 0));
}
