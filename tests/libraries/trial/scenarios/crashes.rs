//! What crashes of processes and hosts cost callers, and which of them count as a crash loop.

use hms_machine::{AgentId, Exit, Record, Rung};
use hms_trial::{Outcome, TraceKind, parse_stack};

use crate::trial::scenarios::run;

fn run_with(scenario: &str, settings: &str) -> Outcome {
    run(scenario, parse_stack(settings).expect("valid settings"), 1)
}

fn three_replicas(keys: &str, faults: &str) -> String {
    format!(
        "version = 1
        run = {{ duration = '50s', warmup = '5s' }}
        cluster = {{ nodes = 5, host.boot = '1s' }}
        service = [{{ name = 'api', replicas = 3, nodes = [4, 0, 1], workers = 50, {keys} }}]
        load = [{{ service = 'api', arrivals = 300, timeout = '1s', retries = 0 }}]
        fault = [{faults}]"
    )
}

fn isolations(outcome: &Outcome) -> usize {
    let rows = outcome.recorder.trace.iter();
    rows.filter(|row| {
        matches!(
            row.kind,
            TraceKind::Stack { record: Record::RecoveryStarted { rung: Rung::Isolate, .. }, .. }
        )
    })
    .count()
}

const CRASH_LOOP: &str =
    "{ kind = 'crash_loop', at = '10s', after = '1s', target = { service = 'api', replica = 0 } }";

#[test]
fn callers_leave_a_crashed_replica_before_the_next_heartbeat() {
    let scenario = three_replicas("work = '1ms', startup = '200ms'", CRASH_LOOP);
    let [with, without] = ["", "health.announce_crashes = false"]
        .map(|settings| run_with(&scenario, settings).recorder.loads[0].requests.failed);
    assert!(with * 5 < without, "{with} against {without}");
}

#[test]
fn busy_replicas_that_keep_crashing_beside_a_healthy_one_are_in_a_crash_loop() {
    let faults = format!("{CRASH_LOOP}, {}", CRASH_LOOP.replace("replica = 0", "replica = 1"));
    let scenario = three_replicas("wait = '15ms', startup = '200ms'", &faults)
        .replace("retries = 0", "retries = 2");
    let [with, without] = ["", "quarantine.keep_capacity = false"]
        .map(|settings| run_with(&scenario, &format!("placement.enabled = false\n{settings}")));
    assert!(isolations(&with) > 0);
    assert_eq!(with.hash, without.hash);
}

#[test]
fn a_stateful_replica_whose_return_fails_moves_on_at_once_and_keeps_its_old_process_meanwhile() {
    let keys = "startup = '2s', journal = { writes = 0.2 }";
    let reboot = "{ kind = 'crash', at = '10s', for = '5s', target.node = 4 }";
    let moves = |outcome: &Outcome| {
        Vec::from_iter(outcome.recorder.trace.iter().filter_map(|row| match row.kind {
            TraceKind::Stack { record: Record::Moved { agent: AgentId(0), to }, .. } => {
                Some((row.at, to))
            }
            _ => None,
        }))
    };
    let (returned_at, _) = moves(&run_with(&three_replicas(keys, reboot), ""))[1];
    let at = returned_at.as_nanos() / 1_000_000 + 300;
    let faults =
        format!("{reboot}, {{ kind = 'crash', at = '{at}ms', for = '1min', target.node = 4 }}");
    let outcome = run_with(&three_replicas(keys, &faults), "");
    let [(_, first), _, (moved_at, last)] = moves(&outcome)[..] else { panic!("not three moves") };
    assert_ne!(first, last);
    assert!((moved_at - returned_at).as_secs_f64() < 4.0);
    let trace = &outcome.recorder.trace;
    let ready = trace.iter().rposition(|row| matches!(row.kind, TraceKind::AgentReady { .. }));
    let stopped = trace
        .iter()
        .position(|row| matches!(row.kind, TraceKind::AgentDown { exit: Exit::Stopped, .. }));
    assert!(ready < stopped);
}

#[test]
fn once_poison_is_known_most_such_requests_crash_one_replica_and_not_two() {
    let poison = "{ kind = 'poison', share = 0.002, at = '10s', for = '40s' }";
    let scenario = three_replicas("work = '1ms', startup = '200ms'", poison)
        .replace("retries = 0", "retries = 2");
    let [with, without] = ["", "health.announce_crashes = false"]
        .map(|settings| run_with(&scenario, settings).recorder.harm.kills.len());
    assert!(with * 3 < without * 2, "{with} against {without}");
}

#[test]
fn the_only_request_at_an_ordinary_crash_is_retried() {
    let scenario = three_replicas("wait = '10ms', startup = '200ms'", CRASH_LOOP)
        .replace("retries = 0", "retries = 2");
    let outcome = run_with(&scenario, "");
    let is_blame =
        |kind| matches!(kind, TraceKind::Stack { record: Record::Quarantined { .. }, .. });
    assert!(outcome.recorder.trace.iter().any(|row| is_blame(row.kind)));
    assert_eq!(outcome.objective("client_loss"), Some(0.0));
}
