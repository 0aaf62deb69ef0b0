//! Hosts that fail together.

use hms_stack::Configuration;

use crate::trial::scenarios::committed::committed;
use crate::trial::scenarios::{full_with_three_voters, run};

/// The error rate of one service if these hosts are down for the last 30 s of 50.
fn error_rate(cluster: &str, service: &str, down: &[u32], stack: Configuration) -> f64 {
    let scenario = format!(
        "version = 1
        run = {{ duration = '50s', warmup = '5s' }}
        cluster = {{ {cluster} }}
        service = [{{ name = 'api', startup = '1s', {service} }}]
        load = [{{ service = 'api', arrivals = 20, timeout = '500ms' }}]
        fault = [{{ kind = 'crash', at = '20s', target.nodes = {down:?} }}]"
    );
    run(&scenario, stack, 1).objective("client_loss").expect("there is a load")
}

#[test]
fn full_moves_replicas_when_two_voters_fail_together() {
    let [default, five, three] =
        [Configuration::default(), committed("full"), full_with_three_voters()].map(|stack| {
            error_rate("nodes = 6, zones = 3", "replicas = 2, nodes = [0, 2]", &[0, 2], stack)
        });
    assert!(five < default + 0.01 && three > default + 0.5, "{default}, {five}, {three}");
}

#[test]
fn full_moves_replicas_when_a_rack_fails() {
    let [known, unknown] = ["nodes = 9, racks = 3", "nodes = 9"]
        .map(|cluster| error_rate(cluster, "replicas = 3", &[0, 1, 2], committed("full")));
    assert!(known < 0.1 && unknown > 0.5, "{known}, {unknown}");
}

#[test]
fn writes_keep_their_quorum_whichever_rack_fails() {
    let [known, unknown] = ["nodes = 12, racks = 3", "nodes = 12"].map(|cluster| {
        let rates = [[0, 1, 2, 3], [4, 5, 6, 7], [8, 9, 10, 11]].map(|rack| {
            let service = format!("nodes = [{}], journal.writes = 1", (rack[0] + 4) % 12);
            error_rate(cluster, &service, &rack, Configuration::default())
        });
        rates.into_iter().fold(0.0, f64::max)
    });
    assert!(known == 0.0 && unknown > 0.5, "{known}, {unknown}");
}

#[test]
fn state_replicas_stay_in_different_racks_when_hosts_leave() {
    let cluster = "nodes = 12, racks = 3, leave = [{ nodes = [2, 3, 6, 7, 10, 11], at = '2s', drain = '15s' }]";
    for rack in [[0, 1], [4, 5], [8, 9]] {
        let service = format!("replicas = 4, nodes = [{}], journal.writes = 1", (rack[0] + 4) % 12);
        let mut stack = Configuration::default();
        // Otherwise callers would avoid a replica without a quorum.
        stack.state.ready_needs_quorum = false;
        assert_eq!(error_rate(cluster, &service, &rack, stack), 0.0, "{rack:?}");
    }
}
