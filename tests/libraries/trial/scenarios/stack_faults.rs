//! Faults of the stack itself: each has its effect, clients are still served, and healing goes on
//! when it is over.

use hms_machine::{Cause, Instant, NodeId, Record};
use hms_stack::Configuration;
use hms_stack::health::HealthMode;
use hms_trial::{Outcome, TraceKind};

const SCENARIO: &str = r#"
version = 1
run = { duration = "45s", warmup = "5s" }
cluster = { nodes = 5, host = { boot = "1s" } }
service = [
    { name = "api", replicas = 5, call = [{ service = "db", timeout = "100ms", retries = 1 }] },
    { name = "db", replicas = 3, journal = { writes = 0.3 } },
]
load = [{ service = "api", arrivals = 50, timeout = "400ms", retries = 2 }]
"#;
const ALL: &str = "target = { nodes = [0, 1, 2, 3, 4] }";
const CRASH: &str = "[[fault]]\nkind = \"crash\"\nat = \"15s\"\ntarget = { node = 4 }\n";

/// A fault from 10 s to 30 s.
fn fault(kind: &str, keys: &str) -> String {
    format!("[[fault]]\nkind = \"{kind}\"\nat = \"10s\"\nfor = \"20s\"\n{keys}\n")
}

/// A run in which less than one request in a hundred and no state is lost, nothing spreads, and
/// every agent works at the end.
#[track_caller]
fn graceful(faults: &[&str], configuration: Configuration) -> Outcome {
    let outcome =
        crate::trial::scenarios::run(&format!("{SCENARIO}{}", faults.concat()), configuration, 1);
    let [loss, lost, cascades] = ["client_loss", "state_lost", "cascades"]
        .map(|name| outcome.objective(name).unwrap_or(0.0));
    let ready = outcome.recorder.series.last().expect("the run has samples").agents_ready;
    assert!(
        loss < 0.01 && lost + cascades == 0.0 && ready == 8,
        "{faults:?}: {loss}, {lost}, {cascades}, {ready}"
    );
    outcome
}

/// The seconds, from 10 on, at which hosts made such records.
fn times(outcome: &Outcome, wanted: impl Fn(Record) -> bool) -> Vec<f64> {
    let rows = outcome.recorder.trace.iter();
    let rows = rows.filter(|row| matches!(row.kind, TraceKind::Stack { node, record, .. } if node.0 < 5 && wanted(record)));
    rows.map(|row| (row.at - Instant::ZERO).as_secs_f64()).filter(|at| *at >= 10.0).collect()
}

fn with(change: impl Fn(&mut Configuration)) -> Configuration {
    let mut configuration = Configuration::default();
    change(&mut configuration);
    configuration
}

#[test]
fn late_monitors_detect_a_crash_later() {
    let detected = |faults: &[&str]| {
        *times(&graceful(faults, Configuration::default()), |record| {
            record == Record::Suspected(NodeId(4))
        })
        .last()
        .unwrap()
    };
    assert!(detected(&[CRASH]) < 16.0);
    assert!((17.0..20.0).contains(&detected(&[CRASH, &fault("monitor_late", ALL)])));
}

#[test]
fn blind_monitors_suspect_everybody_and_a_leader_that_doubts_its_own_moves_nothing() {
    let trusting = with(|all| all.guard.doubt_monitor = false);
    assert!(graceful(&[&fault("monitor_blind", ALL)], trusting).objective("moved") > Some(0.0));
    for (target, blind) in [("target = { node = 0 }", 1), (ALL, 5)] {
        let outcome = graceful(&[&fault("monitor_blind", target)], Configuration::default());
        assert_eq!(
            times(&outcome, |record| matches!(record, Record::Suspected(_))).len(),
            4 * blind
        );
        assert_eq!(outcome.objective("moved"), Some(0.0));
    }
    graceful(
        &[&fault("monitor_blind", "target = { node = 0 }")],
        with(|all| all.health.mode = HealthMode::Swim),
    );
}

#[test]
fn a_crash_is_healed_while_all_metrics_are_lost() {
    let cost = |faults: &[&str]| {
        let outcome = graceful(faults, with(|all| all.metrics.enabled = true));
        assert!(times(&outcome, |record| matches!(record, Record::Moved { .. }))[0] < 20.0);
        outcome.recorder.metrics_cpu.as_secs_f64()
    };
    assert!(cost(&[CRASH, &fault("metrics_lost", ALL)]) < 0.7 * cost(&[CRASH]));
}

#[test]
fn callers_go_around_an_agent_until_its_supervisor_is_back() {
    for kind in ["agent_crash", "hang"] {
        let failure = format!(
            "[[fault]]\nkind = \"{kind}\"\nat = \"15s\"\ntarget = {{ service = \"api\", replica = \
             1 }}\n"
        );
        let repaired = |faults: &[&str]| {
            let outcome = graceful(faults, Configuration::default());
            let needless = times(
                &outcome,
                |record| matches!(record, Record::RecoveryStarted { agent, .. } if agent.0 != 1),
            );
            assert!(needless.is_empty(), "healthy agents were restarted at {needless:?}");
            times(&outcome, |record| matches!(record, Record::RecoveryStarted { .. }))[0]
        };
        assert!(repaired(&[&failure]) < 17.0);
        assert!((30.0..32.0).contains(&repaired(&[&failure, &fault("supervisor_dead", ALL)])));
    }
}

#[test]
fn a_supervisor_stays_dead_over_a_restart_of_its_host() {
    let outcome = graceful(
        &[CRASH, "for = \"1s\"\n", &fault("supervisor_dead", ALL)],
        Configuration::default(),
    );
    assert!(outcome.recorder.series[28].agents_ready < 8);
}

#[test]
fn an_alert_storm_is_cut_down_by_the_rate_limit_and_a_real_alert_gets_through() {
    let sent = |configuration| {
        let outcome = graceful(&[CRASH, &fault("alert_storm", ALL)], configuration);
        assert!(
            times(&outcome, |record| matches!(
                record,
                Record::Alerted { cause: Cause::NodeDown, .. }
            ))[0]
                < 17.0
        );
        let storm =
            times(&outcome, |record| matches!(record, Record::Alerted { cause: Cause::Queue, .. }));
        assert!(*storm.last().unwrap() < 31.0);
        storm.len()
    };
    assert!(10 * sent(Configuration::default()) < sent(with(|all| all.alerts.rate_max = 10_000)));
}

#[test]
fn while_elections_are_stuck_nobody_takes_over_and_afterwards_somebody_does() {
    for configuration in [Configuration::default(), with(|all| all.coordination.enabled = true)] {
        let leader =
            graceful(&[], configuration.clone()).recorder.trace.iter().rev().find_map(|row| {
                match row.kind {
                    TraceKind::Stack { node, record: Record::LeadershipTaken, .. } => Some(node.0),
                    _ => None,
                }
            });
        let crash = CRASH.replace('4', &leader.unwrap().to_string());
        let elected = |faults: &[&str]| {
            times(&graceful(faults, configuration.clone()), |record| {
                record == Record::LeadershipTaken
            })[0]
        };
        assert!(elected(&[&crash]) < 18.0);
        assert!((30.0..33.0).contains(&elected(&[&crash, &fault("elections_stuck", "")])));
    }
}
