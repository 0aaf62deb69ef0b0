//! Alerts reach the receiver of their route.

use std::collections::BTreeSet;

use hms_trial::parse_stack;

use super::run;

const SCENARIO: &str = "
version = 1
run = { duration = '40s' }
cluster = { nodes = 4, host = { boot = '1s' } }
service = [{ name = 'api', replicas = 3, nodes = [0, 1, 2] }]
load = [{ service = 'api', arrivals = '50/s' }]
fault = [
    { kind = 'crash', at = '5s', for = '3s', target.node = 3 },
    { kind = 'hang', at = '20s', for = '3s', target.service = 'api' },
]";

/// Receiver, kind of subject and state of the alerts of a host's crash and a replica's hang.
fn sent(stack: &str) -> BTreeSet<String> {
    let stack = parse_stack(&format!("supervisor.enabled = false\n{stack}")).unwrap();
    let rows = run(SCENARIO, stack, 1).recorder.alerts;
    let alerts = rows.iter().map(|row| &row.alert);
    alerts.map(|it| format!("{} {} {}", it.receiver, it.subject.kind(), it.state())).collect()
}

#[test]
fn the_first_route_that_fits_takes_an_alert_and_its_end_and_the_operator_gets_the_rest() {
    let to = |of_hosts: &str, of_replicas: &str| {
        let both = |to: &str, kind: &str| {
            ["firing", "resolved"].map(|state| format!("{to} {kind} {state}"))
        };
        BTreeSet::from_iter([both(of_hosts, "host"), both(of_replicas, "replica")].concat())
    };
    let pager = "[[alerts.route]]\nreceiver = 'pager'\nseverity = 'critical'\nsubject = 'host'\n";
    let chat = "[[alerts.route]]\nreceiver = 'chat'\n";

    assert_eq!(sent(""), to("operator", "operator"));
    assert_eq!(sent(pager), to("pager", "operator"));
    assert_eq!(sent(&format!("{pager}{chat}")), to("pager", "chat"));
    assert_eq!(sent(&format!("{chat}{pager}")), to("chat", "chat"));
    assert_eq!(sent("alerts.enabled = false"), BTreeSet::new());
}

#[test]
fn a_route_for_critical_alerts_takes_no_warning() {
    let scenario = SCENARIO.replace("kind = 'crash'", "kind = 'loss', share = 0.2");
    let stack = parse_stack("[[alerts.route]]\nreceiver = 'pager'\nseverity = 'critical'").unwrap();
    let rows = run(&scenario, stack, 1).recorder.alerts;
    let mut firing = rows.iter().map(|row| &row.alert).filter(|alert| !alert.is_resolved);

    assert!(firing.clone().any(|alert| alert.severity.name() == "warning"));
    assert!(
        firing.all(|alert| (alert.receiver == "pager") == (alert.severity.name() == "critical"))
    );
}
