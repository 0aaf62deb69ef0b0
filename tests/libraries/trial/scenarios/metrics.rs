//! Metrics in whole scenarios: what they cost, what the leader learns from them, and the alerts
//! that they raise.

use std::sync::Arc;

use hms_machine::{Cause, Duration, NodeId, Record, Seed};
use hms_stack::Configuration;
use hms_trial::{TraceKind, Trial, stepping};

use crate::trial::scenarios::run;

const SCENARIO: &str = r#"
version = 1
run.duration = "42s"
cluster.nodes = 3
network.latency = "2ms"
service = [{ name = "api", replicas = 3, work = "5ms" }]
load = [{ service = "api", arrivals = { kind = "regular", rate = "100/s" }, retries = 0 }]
"#;

fn measuring() -> Configuration {
    let mut configuration = Configuration::default();
    configuration.metrics.enabled = true;
    configuration
}

#[test]
fn metrics_cost_something_below_two_per_cent_and_passive_ones_change_no_event() {
    let mut passive = measuring();
    passive.metrics.passive = true;
    let [off, passive, on] = [Configuration::default(), passive, measuring()]
        .map(|configuration| run(SCENARIO, configuration, 1));
    assert_eq!((passive.hash, passive.findings.overhead.metrics), (off.hash, None));
    let shares = on.findings.overhead.metrics.unwrap();
    assert!(
        [shares.cpu, shares.bytes].iter().all(|share| *share > Some(0.0) && *share < Some(0.02)),
        "{shares:?}"
    );
    assert!(on.findings.overhead.cpu > off.findings.overhead.cpu);
}

#[test]
fn only_the_leader_knows_the_conditions_and_they_are_those_of_the_scenario() {
    let faults = r#"fault = [{ kind = "surge", at = "10s", factor = 2 }, { kind = "gray", at = "10s", errors = 0.02, target = { nodes = [0, 1, 2] } }]"#;
    let scenario = Arc::new(
        hms_scenario::parse(&format!("{SCENARIO}{faults}"), &|_| Err(String::new()))
            .unwrap()
            .scenario,
    );
    for coordinated in [false, true] {
        let mut trial = Trial::new(Arc::clone(&scenario), measuring(), Seed(1));
        trial.stack.coordination.enabled = coordinated;
        let mut simulation = trial.simulation();
        stepping::run(&mut simulation, &trial.limits()).unwrap();
        let of = |node| {
            simulation
                .model
                .machine(NodeId(node))?
                .conditions(Duration::from_secs(20), simulation.now())
        };
        let known: Vec<_> = (0..4).filter_map(of).collect();
        let [found] = known.as_slice() else { panic!("{known:?}") };
        let api = &found.services[0];
        assert_eq!(found.reporters, 4);
        let figures = [
            (found.loads.get(&NodeId(3)).copied(), 200.0, 0.01),
            (api.service_time(), 0.005, 0.05),
            (api.round_trip(), 0.004, 0.05),
            (api.latency.quantile(0.5), 0.009, 0.065),
            (api.failed_share(), 0.02, 0.35),
        ];
        for (value, truth, tolerance) in figures {
            assert!((value.unwrap() / truth - 1.0).abs() < tolerance, "{value:?} for {truth}");
        }
    }
}

#[test]
fn a_failing_service_raises_an_alert_that_there_is_not_without_metrics() {
    let alerts = |fault: &str, configuration| {
        let trace = run(&format!("{SCENARIO}{fault}"), configuration, 1).recorder.trace;
        let is_alert = |kind| {
            matches!(
                kind,
                TraceKind::Stack { record: Record::Alerted { cause: Cause::Errors, .. }, .. }
            )
        };
        trace.iter().filter(|row| is_alert(row.kind)).count()
    };
    let outage = r#"fault = [{ kind = "outage", at = "10s", severity = 0.8 }]"#;
    assert!(alerts(outage, measuring()) > alerts(outage, Configuration::default()));
    assert_eq!(alerts("", measuring()), 0);
}
