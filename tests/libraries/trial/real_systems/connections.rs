//! Long gRPC connections, which kube-proxy does not rebalance.

use hms_machine::{AgentId, Instant};
use hms_trial::{Detail, Mechanism, TraceKind};

use super::{error_rate, stack, trial};

/// When calls from one replica began to go to another of eight.
fn switches(system: &str, keys: &str, faults: &str) -> Vec<f64> {
    let scenario = format!(
        "version = 1
run = {{ duration = '60s', running = true }}
cluster = {{ nodes = 3 }}
service = [{{ name = 'web', call = [{{ service = 'api' }}] }}, {{ name = 'api', replicas = 8, {keys} }}]
load = [{{ service = 'web', arrivals = {{ kind = 'regular', rate = '50/s' }} }}]
fault = [{faults}]"
    );
    let mut trial = trial(&scenario, stack(system, "probes.liveness = false"), 1);
    trial.detail = Detail::Full;
    let mut calls: Vec<(AgentId, Instant)> = Vec::new();
    for row in trial.run().unwrap().recorder.trace {
        if let TraceKind::Attempt { agent: Some(agent @ AgentId(1..)), .. } = row.kind {
            calls.push((agent, row.at));
        }
    }
    calls.dedup_by_key(|(agent, _)| *agent);
    calls[1..].iter().map(|(_, at)| at.as_secs_f64()).collect()
}

#[test]
fn only_grpc_behind_kube_proxy_stays_with_one_replica() {
    assert!(switches("kubernetes", "protocol = 'grpc'", "").is_empty());
    for (system, keys) in [
        ("istio", "protocol = 'grpc'"),
        ("kubernetes", "protocol = 'http1'"),
        ("kubernetes", "protocol = 'grpc', max_connection_age = '0s'"),
    ] {
        assert!(switches(system, keys, "").len() > 2000, "{system}: {keys}");
    }
}

#[test]
fn a_connection_outlasts_its_endpoint_but_not_its_process() {
    let after = |kind| {
        let fault = format!("{{ {kind}, at = '5s', target = {{ service = 'api' }} }}");
        switches("kubernetes", "protocol = 'grpc'", &fault).len()
    };
    assert_eq!(after("kind = 'hang', for = '40s'"), 0);
    assert!(after("kind = 'agent_crash'") > 0);
}

#[test]
fn the_age_of_connections_varies_by_a_tenth() {
    let times = switches("kubernetes", "protocol = 'grpc', max_connection_age = '1s'", "");
    // Longer gaps are connections that met the same replica again.
    let ages = || times.windows(2).map(|pair| pair[1] - pair[0]).filter(|age| *age < 1.5);
    let shortest = ages().fold(f64::MAX, f64::min);
    let longest = ages().fold(0.0, f64::max);
    assert!((0.89..0.95).contains(&shortest) && (1.05..1.13).contains(&longest), "{times:?}");
}

#[test]
fn new_replicas_get_calls_only_if_connections_have_a_maximum_age() {
    let with = |age: &str| {
        let scenario = format!(
            "version = 1
run = {{ duration = '150s', warmup = '100s', running = true }}
cluster = {{ nodes = 4 }}
load = [{{ service = 'web', arrivals = '30/s', timeout = '2s' }}]
service = [
  {{ name = 'web', replicas = 8, workers = 99, call = [{{ service = 'api' }}] }},
  {{ name = 'api', protocol = 'grpc', health = 'thread', workers = 1, work = '50ms', autoscaler = {{ max = 6, cpu_request = 0.2, cpu_target = 0.5 }}{age} }},
]"
        );
        let trial = trial(&scenario, stack("kubernetes", ""), 1);
        let outcome = trial.run().unwrap();
        (error_rate(&outcome), outcome.diagnosis(&trial.scenario).map(|found| found.mechanism))
    };
    let (errors, mechanism) = with("");
    assert!(errors > 0.3, "{errors}");
    assert_eq!(mechanism, Some(Mechanism::LongConnections));
    assert!(with(", max_connection_age = '10s'").0 < 0.02);
}
