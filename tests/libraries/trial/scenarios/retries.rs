//! Calls to a service with a single replica, where no other can help: waiting, breakers and moves
//! must not make its outage longer.

use hms_machine::{Duration, ServiceId};
use hms_stack::Configuration;

use super::run;

/// The only replica of what all requests need crashes, and takes three seconds to start.
const SINGLE: &str = r#"
version = 1
[run]
duration = "70s"
warmup = "10s"
[cluster]
nodes = 4
[[service]]
name = "web"
replicas = 2
workers = 32
queue = 64
work = { kind = "lognormal", median = "1ms", sigma = 0.5 }
startup = "1s"
call = [{ service = "store", timeout = "1s", retries = 2, backoff = { base = "50ms" } }]
[[service]]
name = "store"
workers = 16
queue = 64
work = { kind = "lognormal", median = "4ms", sigma = 0.6 }
startup = "3s"
[[load]]
name = "users"
service = "web"
arrivals = "80/s"
timeout = "5s"
retries = 2
[[fault]]
kind = "agent_crash"
at = "30s"
target = { service = "store", replica = 0 }
"#;

/// Failed requests, expressed as seconds of total outage.
fn seconds_failed(scenario: &str, configuration: Configuration) -> f64 {
    run(scenario, configuration, 1).objective("client_loss").expect("clients make requests") * 60.0
}

#[test]
fn requests_outlive_the_restart_of_the_only_replica_and_few_do_with_backoffs_as_short_as_elsewhere()
{
    let mut hurried = Configuration::default();
    hurried.retry.pause_alone = Duration::from_micros(1);
    let (waiting, hurried) =
        (seconds_failed(SINGLE, Configuration::default()), seconds_failed(SINGLE, hurried));
    assert!(waiting < 1.0 && hurried > 2.0, "{waiting} {hurried}");
}

#[test]
fn a_single_retry_waits_too_when_the_whole_service_fails() {
    let scenario =
        SINGLE.replace("retries = 2,", "retries = 0,").replace("retries = 2", "retries = 1");
    let mut hurried = Configuration::default();
    hurried.retry.pause_alone = Duration::from_micros(1);
    let (waiting, hurried) =
        (seconds_failed(&scenario, Configuration::default()), seconds_failed(&scenario, hurried));
    assert!(waiting < hurried - 1.0, "{waiting} {hurried}");
}

#[test]
fn breakers_end_with_the_outage_and_outlast_it_if_they_let_nothing_past() {
    let scenario = SINGLE.replace("retries = 2", "retries = 0").replace("80/s", "240/s");
    let (mut without, mut strict) = (Configuration::default(), Configuration::default());
    without.breaker.enabled = false;
    strict.breaker.admitted_least = 0.0;
    let [with, without, strict] =
        [Configuration::default(), without, strict].map(|stack| seconds_failed(&scenario, stack));
    assert!(with < without + 0.1 && strict > without + 0.2, "{with} {without} {strict}");
}

#[test]
fn calls_that_wait_for_a_restart_leave_workers_to_requests_that_do_not_need_it() {
    let scenario = SINGLE
        // A stated backoff would replace the wait for the restart.
        .replace("backoff = { base = \"50ms\" }", "chance = 0.3")
        .replace("workers = 32\nqueue = 64", "workers = 8\nqueue = 8")
        .replace("retries = 2\n", "retries = 0\n");
    let outcome = run(&scenario, Configuration::default(), 1);
    let failed_at = |service| {
        outcome
            .recorder
            .reasons
            .failed_requests()
            .filter(|(failed, _)| failed.blame.service == ServiceId(service))
            .count()
    };
    // A request that does not need the store could only fail at `web`, for want of a worker.
    assert!(
        failed_at(0) == 0 && failed_at(1) > 0,
        "{:?}",
        outcome.recorder.reasons.failed_requests().collect::<Vec<_>>()
    );
}

#[test]
fn an_agent_that_is_moved_from_a_working_host_is_called_there_until_it_is_ready_on_the_new_one() {
    let scenario = r#"
version = 1
run = { duration = "70s", warmup = "10s" }
cluster = { nodes = 4 }
service = [{ name = "web", nodes = [2], startup = "5s" }]
load = [{ service = "web", arrivals = "40/s" }]
fault = [{ kind = "partition", sides = [[2], [0, 1, 3]], at = "30s", for = "5s" }]
"#;
    let mut abrupt = Configuration::default();
    abrupt.placement.hand_over = false;
    let (handed_over, abrupt) =
        (seconds_failed(scenario, Configuration::default()), seconds_failed(scenario, abrupt));
    assert!(handed_over < 0.2 && abrupt > 3.0, "{handed_over} {abrupt}");
}
