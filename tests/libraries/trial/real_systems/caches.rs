//! Look-aside caches, against a closed form and the example of Bronson et al., "Metastable Failures
//! in Distributed Systems" (HotOS 2021).

use hms_machine::ServiceId;
use hms_trial::Outcome;

use super::{error_rate, run, stack};

const RESTART: &str = "{ kind = 'agent_crash', at = '2s', target = { service = 'cache' } }";

/// Reads for `seconds` after the warm-up, from a database for 300 queries/s.
fn reads(rate: u32, seconds: u32, cache: &str, db: &str, faults: &str) -> Outcome {
    let scenario = format!(
        "version = 1
run = {{ duration = '{}s', warmup = '4s', running = true }}
cluster = {{ nodes = 3 }}
load = [{{ service = 'web', arrivals = '{rate}/s', timeout = '2s' }}]
fault = [{faults}]
service = [
  {{ name = 'web', work = '10us', workers = 9999, call = [{{ service = 'cache' }}, {{ service = 'db', on_miss = true }}] }},
  {{ name = 'cache', work = '10us', startup = '0.1s', {cache} }},
  {{ name = 'db', work = '1us', wait = '10ms', workers = 3, {db} }},
]",
        seconds + 4
    );
    run(&scenario, stack("kubernetes", "probes = { liveness = false, readiness = false }"), 1)
}

/// Queries of the database for each request.
fn miss_rate(outcome: &Outcome) -> f64 {
    let calls = |service| outcome.recorder.reasons.of(ServiceId(service)).unwrap().calls as f64;
    calls(2) / calls(0)
}

#[test]
fn each_miss_is_followed_by_the_hits_of_one_lifetime() {
    // The last lifetime outlasts the run, so only the warm start can give its hit rate.
    for (keys, ttl, replicas) in [(100, 4, 1), (400, 2, 1), (400, 2, 4), (50_000, 1000, 1)] {
        let cache =
            format!("replicas = {replicas}, look_aside = {{ keys = {keys}, ttl = '{ttl}s' }}");
        let measured = miss_rate(&reads(200, 30, &cache, "queue = 99", ""));
        let expected = 1.0 / (1.0 + 200.0 * f64::from(ttl) / f64::from(keys));
        assert!((measured / expected - 1.0).abs() < 0.06, "{cache}: {measured}, not {expected}");
    }
}

#[test]
fn a_restart_gives_the_database_ten_times_its_load_and_it_stays_down() {
    let cache = "look_aside = { keys = 18600, ttl = '60s' }";
    let warm = reads(2800, 4, cache, "queue = 999", "");
    assert!((miss_rate(&warm) - 0.1).abs() < 0.01, "{}", miss_rate(&warm));
    assert_eq!(error_rate(&warm), 0.0);
    let cold = reads(2800, 6, cache, "queue = 999", RESTART);
    assert!(miss_rate(&cold) > 0.9 && error_rate(&cold) > 0.9, "{}", miss_rate(&cold));
    // Late responses would have filled a tenth of the cache by now.
    let last = cold.recorder.series.last().unwrap().requests;
    assert!(last.succeeded < last.started / 30, "{last:?}");
}

#[test]
fn errors_of_the_database_are_not_stored() {
    let outcome = reads(50, 5, "look_aside = { keys = 5, ttl = '1h' }", "errors = 1.0", RESTART);
    assert_eq!(error_rate(&outcome), 1.0);
}

#[test]
fn without_the_cache_the_database_gives_full_responses() {
    let down = "{ kind = 'replica_down', at = '2s', target = { service = 'cache' } }";
    let outcome = reads(50, 5, "look_aside = { keys = 5, ttl = '1h' }", "queue = 99", down);
    let requests = outcome.recorder.loads[0].requests;
    assert!(miss_rate(&outcome) > 0.99 && requests.succeeded == requests.ended(), "{requests:?}");
}

#[test]
fn the_keys_of_a_lost_replica_miss_wherever_the_calls_go() {
    let cache = "replicas = 3, look_aside = { keys = 30, ttl = '1h' }";
    let down = "{ kind = 'replica_down', at = '1s', target = { service = 'cache', replica = 0 } }";
    // The endpoint of the replica is removed in the first run, and not yet in the second.
    for (rate, seconds, fault) in [(100, 20, down), (600, 1, &down.replace("1s", "4s"))] {
        let misses = miss_rate(&reads(rate, seconds, cache, "queue = 99", fault));
        assert!((misses - 1.0 / 3.0).abs() < 0.05, "{fault}: {misses}");
    }
}
