//! Scenarios without faults: no protection may refuse a request there.

use hms_stack::Configuration;

use super::run;

/// Jobs of a third of a second in bursts; queues of many seconds; callers that wait for a minute.
const BATCH: &str = include_str!("../../../../experiments/scenarios/batch.toml");

/// Work that takes longer than the time in which quick agents have to respond to a probe.
const LONG_WORK: &str = r#"
version = 1
name = "long work"
[run]
duration = "90s"
warmup = "10s"
[cluster]
nodes = 3
[[service]]
name = "encode"
replicas = 3
workers = 4
queue = 64
work = { kind = "lognormal", median = "4s", sigma = 0.4 }
startup = "1s"
[[load]]
name = "uploads"
service = "encode"
arrivals = "1/s"
timeout = "60s"
"#;

#[test]
fn patient_callers_of_long_work_all_succeed_and_no_agent_is_restarted() {
    for (scenario, seed) in [(BATCH, 701), (BATCH, 703), (LONG_WORK, 1), (LONG_WORK, 2)] {
        let outcome = run(scenario, Configuration::default(), seed);
        let of = |name: &str| {
            outcome
                .objectives
                .iter()
                .find(|objective| objective.definition.name == name)
                .unwrap()
                .value
        };
        assert!(
            outcome.recorder.loads.iter().any(|load| load.requests.succeeded > 50),
            "seed {seed}: something is answered"
        );
        assert_eq!((of("client_loss"), of("restarts")), (Some(0.0), Some(0.0)), "seed {seed}");
    }
}
