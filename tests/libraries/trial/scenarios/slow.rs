//! Starts of minutes and requests of a minute.

use hms_stack::Configuration;
use hms_trial::parse_stack;

use crate::trial::scenarios::committed::committed;
use crate::trial::scenarios::run;

/// The error rate without a fault, from shortly after a start of so many seconds.
fn after_start(seconds: u32, hosts: u32, stack: Configuration) -> Option<f64> {
    let scenario = format!(
        "version = 1
        run = {{ duration = '{}s', warmup = '{}s' }}
        cluster.nodes = {hosts}
        service = [{{ name = 'index', replicas = {hosts}, startup = '{seconds}s' }}]
        load = [{{ service = 'index', arrivals = 2 }}]",
        seconds + 40,
        seconds + 10,
    );
    run(&scenario, stack, 1).objective("client_loss")
}

#[test]
fn a_slow_start_gets_its_time() {
    for seconds in [80, 200, 600] {
        for stack in ["default", "full"] {
            assert_eq!(after_start(seconds, 3, committed(stack)), Some(0.0), "{stack}, {seconds}");
        }
    }
    // Here no host sees all replicas start.
    assert_eq!(after_start(80, 6, parse_stack("health.monitors = 2").unwrap()), Some(0.0));
}

#[test]
fn a_stated_start_timeout_wins() {
    let stack = parse_stack("supervisor.start_timeout = '70s'").unwrap();
    assert_eq!(after_start(80, 3, stack), Some(1.0));
}

#[test]
fn a_short_hang_or_pause_does_not_end_requests_of_a_minute() {
    for fault in [
        "kind = 'hang', target = { service = 'render', replica = 1 }",
        "kind = 'pause', target.node = 1",
    ] {
        let scenario = format!(
            "version = 1
            run = {{ duration = '400s', warmup = '5s' }}
            cluster.nodes = 3
            service = [{{ name = 'render', replicas = 2, workers = 99, wait = '1min', startup = '1s' }}]
            load = [{{ service = 'render', arrivals = 1, timeout = '4min', retries = 0 }}]
            fault = [{{ {fault}, at = '100s', for = '8s' }}]"
        );
        let outcome = run(&scenario, Configuration::default(), 1);
        assert_eq!(outcome.objective("client_loss"), Some(0.0), "{fault}");
    }
}
