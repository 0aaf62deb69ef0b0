//! Writes that release their workers while they wait for state replicas.

use hms_machine::{Duration, Instant, Record};
use hms_stack::Configuration;
use hms_trial::{Outcome, TraceKind, parse_stack};

use crate::trial::scenarios::run;

/// A replica that serves 200 requests a second has no quorum from 15 s to 25 s.
fn without_quorum(rate: u32, more_faults: &str, stack: Configuration) -> Outcome {
    let scenario = format!(
        "version = 1
        run = {{ duration = '40s', warmup = '10s' }}
        cluster.nodes = 3
        load = [{{ service = 'db', arrivals = {rate}, timeout = '2s', retries = 0 }}]
        fault = [{{ kind = 'pause', at = '15s', for = '10s', target.nodes = [1, 2] }}, {more_faults}]
        [[service]]
        name = 'db'
        nodes = [0]
        workers = 2
        queue = 8
        work = '10us'
        wait = '10ms'
        journal = {{ writes = 0.2, sync = 'never' }}"
    );
    run(&scenario, stack, 1)
}

fn successes_per_second(outcome: &Outcome, from: u64, until: u64) -> u64 {
    let at = |seconds| Instant::ZERO + Duration::from_secs(seconds);
    let rows =
        outcome.recorder.series.iter().filter(|row| at(from) < row.at && row.at <= at(until));
    rows.map(|row| row.requests.succeeded).sum::<u64>() / (until - from)
}

#[test]
fn reads_succeed_while_a_limited_number_of_writes_wait() {
    let released = without_quorum(100, "", Configuration::default());
    let held = without_quorum(100, "", parse_stack("state.release_workers = false").unwrap());
    assert!((72..88).contains(&successes_per_second(&released, 16, 25)));
    assert!(successes_per_second(&held, 16, 25) < 20);
    // Without a limit, forty writes would wait.
    let most = released.recorder.series.iter().map(|row| row.jobs).max().unwrap();
    assert!((10..=20).contains(&most), "{most}");
}

#[test]
fn no_worker_or_acknowledged_entry_is_lost_and_no_worker_is_gained() {
    for fault in ["", "{ kind = 'crash', at = '24s', target.service = 'db' }"] {
        let outcome = without_quorum(400, fault, Configuration::default());
        let capacity = successes_per_second(&outcome, 33, 40);
        assert!((185..=201).contains(&capacity), "{fault}: {capacity}");
        assert_eq!(outcome.findings.state.lost, 0, "{fault}");
    }
}

/// A replica whose requests all write, with state replicas at this distance.
fn distant(latency: &str, service: &str, load: &str, faults: &str) -> Outcome {
    let scenario = format!(
        "version = 1
        run = {{ duration = '40s', warmup = '10s' }}
        cluster = {{ nodes = 3, host.memory = '1 GiB' }}
        network.latency = '{latency}'
        service = [{{ name = 'db', nodes = [0], journal.writes = 1, {service} }}]
        load = [{{ service = 'db', retries = 0, {load} }}]
        fault = [{faults}]"
    );
    run(&scenario, Configuration::default(), 1)
}

#[test]
fn a_process_may_run_out_of_memory_between_two_writes_that_are_confirmed_together() {
    let service = "workers = 1, queue = 64, work = '200us', \
                   memory = { base = '100 MiB', per_request = '0 B', growth = '2 MiB' }";
    let outcome = distant("10ms", service, "arrivals = 300, timeout = '1s'", "");
    assert!(outcome.objective("client_loss").unwrap() > 0.1);
    assert_eq!(outcome.findings.state.lost, 0);
}

/// The cores serve 250 of the 400 requests a second. Without that time, 62 % fail.
#[test]
fn shedding_leaves_time_for_replication() {
    let service = "workers = 64, queue = 512, work = '16ms'";
    let outcome = distant("35ms", service, "arrivals = 400, timeout = '600ms'", "");
    let error_rate = outcome.objective("client_loss").unwrap();
    assert!(error_rate < 0.55, "{error_rate}");
}

#[test]
fn waiting_writes_do_not_excuse_errors_as_a_lack_of_workers() {
    let [few, many] = [4, 64].map(|workers| {
        let service = format!("workers = {workers}, queue = 64, work = '200us'");
        let fault = "{ kind = 'gray', errors = 0.2, at = '15s', target.service = 'db' }";
        distant("10ms", &service, "arrivals = 250, timeout = '1s'", fault).findings.alarms.raised()
    });
    assert!(few > 0 && few == many, "{few} against {many}");
}

/// The waiting writes are older than the poison request, but it has the only worker.
#[test]
fn a_waiting_write_is_not_quarantined_for_the_crash_of_a_poison_request() {
    let service = "workers = 1, queue = 64, work = '200us', startup = '100ms'";
    let fault = "{ kind = 'poison', share = 0.001, at = '15s', target.load = 0 }";
    let outcome = distant("10ms", service, "arrivals = 250, timeout = '1s'", fault);
    let quarantined = outcome.recorder.trace.iter().filter_map(|row| match row.kind {
        TraceKind::Stack { record: Record::Quarantined { trace }, .. } => Some(trace),
        _ => None,
    });
    let is_poison = |trace| outcome.recorder.harm.kills.iter().any(|kill| kill.trace == trace);
    let verdicts: Vec<bool> = quarantined.map(is_poison).collect();
    assert!(verdicts.len() >= 3 && !verdicts.contains(&false), "{verdicts:?}");
}
