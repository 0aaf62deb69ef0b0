//! `kubernetes` and `istio`.

use hms_machine::{AgentId, Record};
use hms_trial::{Outcome, TraceKind};

use super::{attempts, error_rate, failed, run, stack, three_replicas};

const BAD_REPLICA: &str = r#"{ kind = "gray", errors = 1.0, at = "10s", for = "1h", target = { service = "api", replica = 0 } }"#;
const HANG: &str =
    r#"{ kind = "hang", at = "20s", for = "1h", target = { service = "api", replica = 0 } }"#;
const CRASH: &str =
    r#"{ kind = "agent_crash", at = "20s", target = { service = "api", replica = 0 } }"#;

/// The seconds at which the first replica's process was started, and those at which it ended.
fn starts_and_ends(outcome: &Outcome) -> (Vec<f64>, Vec<f64>) {
    let (mut starts, mut ends) = (Vec::new(), Vec::new());
    for row in &outcome.recorder.trace {
        let seconds = row.at.as_nanos() as f64 / 1e9;
        if let TraceKind::AgentStarting { agent: AgentId(0), .. } = row.kind {
            starts.push(seconds);
        } else if let TraceKind::AgentDown { agent: AgentId(0), .. } = row.kind {
            ends.push(seconds);
        }
    }
    (starts, ends)
}

#[test]
fn one_replica_of_three_that_fails_every_request_costs_a_third_with_the_defaults_of_each_system() {
    let scenario = three_replicas(110, BAD_REPLICA);
    for name in ["kubernetes", "istio", "haproxy", "nginx"] {
        let errors = error_rate(&run(&scenario, stack(name, ""), 1));
        // 2,000 requests: the standard deviation of a random choice is 1.05 points.
        assert!((errors - 1.0 / 3.0).abs() < 0.03, "{name}: {errors}");
    }
    assert!(error_rate(&run(&scenario, stack("default", ""), 1)) < 0.05);
}

#[test]
fn kubernetes_leaves_the_application_the_retries_that_it_states() {
    let scenario =
        three_replicas(110, BAD_REPLICA).replace("timeout = ", "retries = 1, timeout = ");
    let errors = error_rate(&run(&scenario, stack("kubernetes", ""), 1));
    // kube-proxy picks the bad replica twice for one request in nine.
    assert!((errors - 1.0 / 9.0).abs() < 0.02, "{errors}");
}

#[test]
fn istio_ejects_one_replica_of_three_only_with_a_higher_max_ejection_percent() {
    let scenario = three_replicas(110, BAD_REPLICA);
    assert!(error_rate(&run(&scenario, stack("istio", "outlier.enabled = true"), 1)) > 0.3);
    // It is ejected at once for 30 s, then for 60 s, and perhaps once more; each time costs five
    // requests.
    let lost = failed(&run(
        &scenario,
        stack("istio", "outlier = { enabled = true, ejected_share = 0.5 }"),
        1,
    ));
    assert!((10..=15).contains(&lost), "{lost}");
}

#[test]
fn istio_can_eject_all_replicas_and_then_fails_calls_until_the_ejection_is_over() {
    let scenario = three_replicas(
        70,
        r#"{ kind = "gray", errors = 1.0, at = "20s", for = "2s", target = { service = "api" } }"#,
    );
    let with = |more: &str| {
        failed(&run(
            &scenario,
            stack("istio", &format!("outlier = {{ enabled = true, ejected_share = 1.0 }}\n{more}")),
            1,
        ))
    };
    assert!((600..=820).contains(&with("")), "30 to 40 s without a replica: {}", with(""));
    assert!(with("balancing.panic = 0.5") <= 41, "with minHealthPercent only the 2 s of the fault");
}

#[test]
fn a_crashed_replica_gets_calls_until_the_endpoints_change_and_istio_can_retry_them() {
    let scenario = three_replicas(60, CRASH);
    let with = |name: &str, changes: &str| run(&scenario, stack(name, changes), 1);
    // A third of 20 requests a second, for the time of the delay.
    assert!((2..=12).contains(&failed(&with("kubernetes", ""))));
    let long_delay = "endpoints.delay = \"2s\"\nprobes.readiness_period_seconds = 1";
    assert!(failed(&with("kubernetes", long_delay)) > failed(&with("kubernetes", "")));
    assert!(
        failed(&with("kubernetes", "endpoints.delay = \"1ms\"")) <= 1,
        "only the request at the instant of the crash"
    );
    // Its sidecar responds with 503, which is not retried by default.
    assert!(failed(&with("istio", "")) > 0);
    let istio = with("istio", "retry.unavailable = true");
    assert!(failed(&istio) == 0 && attempts(&istio) > 1.0);
}

#[test]
fn a_crash_loop_restarts_at_once_and_then_after_ten_seconds_doubling() {
    let crash_loop = r#"{ kind = "crash_loop", after = "3s", at = "20s", for = "1h", target = { service = "api", replica = 0 } }"#;
    let (starts, ends) =
        starts_and_ends(&run(&three_replicas(120, crash_loop), stack("kubernetes", ""), 1));
    let pauses: Vec<f64> =
        ends.iter().zip(&starts[1..]).map(|(end, start)| (start - end).round()).collect();
    assert_eq!(pauses, [0.0, 10.0, 20.0, 40.0]);
}

#[test]
fn a_replica_that_hangs_leaves_the_endpoints_after_three_probes_and_is_killed_after_its_grace_period()
 {
    let scenario = three_replicas(110, HANG);
    let probed = run(&scenario, stack("kubernetes", ""), 1);
    // Two to three periods, the timeout and the delay: 22 to 32 s with a third of 20 requests a
    // second.
    assert!((120..=240).contains(&failed(&probed)), "{}", failed(&probed));
    let (_, ends) = starts_and_ends(&probed);
    assert!(ends.len() == 1 && (71.0..=81.1).contains(&ends[0]), "{ends:?}");
    assert!(
        failed(&run(&scenario, stack("kubernetes", "probes.readiness_period_seconds = 2"), 1)) < 70
    );
    let unprobed =
        run(&scenario, stack("kubernetes", "probes = { liveness = false, readiness = false }"), 1);
    assert!(failed(&unprobed) > 520 && starts_and_ends(&unprobed).1.is_empty());
}

#[test]
fn a_liveness_probe_kills_a_slow_restart_unless_its_initial_delay_covers_it() {
    let scenario = three_replicas(130, CRASH)
        .replace("startup = \"2s\"", "startup = \"40s\"")
        .replace("at = \"20s\"", "at = \"50s\"");
    let ends =
        |changes: &str| starts_and_ends(&run(&scenario, stack("kubernetes", changes), 1)).1.len();
    assert!(ends("") >= 3, "{}", ends(""));
    assert_eq!(ends("probes.liveness_initial_delay_seconds = 40"), 1);
    assert_eq!(
        ends("[[override]]\nservice = \"api\"\nprobes.liveness_initial_delay_seconds = 40"),
        1
    );
}

#[test]
fn the_replica_of_a_dead_node_leaves_the_endpoints_after_the_grace_period() {
    let scenario =
        three_replicas(130, r#"{ kind = "crash", at = "20s", for = "1h", target = { node = 0 } }"#);
    let with = |changes: &str| failed(&run(&scenario, stack("kubernetes", changes), 1));
    // 40 to 50 s after the crash, with a third of 20 requests a second.
    assert!((230..=370).contains(&with("")), "{}", with(""));
    assert!(with("endpoints.node_grace = \"1h\"") > 650);
}

#[test]
fn a_host_without_replicas_suspects_nobody() {
    let scenario = three_replicas(130, "").replace("nodes = 3", "nodes = 5");
    for name in ["kubernetes", "istio"] {
        let trace = run(&scenario, stack(name, ""), 1).recorder.trace;
        let suspicions = trace.iter().filter(|row| {
            matches!(row.kind, TraceKind::Stack { record: Record::Suspected(_), .. })
        });
        assert_eq!(suspicions.count(), 0, "{name}");
    }
}
