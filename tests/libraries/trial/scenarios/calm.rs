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

#[test]
fn rare_requests_of_up_to_a_minute_raise_no_alarm_and_cause_no_restart() {
    for (duration, wait) in [
        ("1min", r#"{ kind = "exponential", mean = "700ms" }"#),
        ("5min", r#"{ kind = "lognormal", median = "60s", sigma = 0.5 }"#),
    ] {
        let scenario = format!(
            r#"
            version = 1
            name = "slow"
            run = {{ duration = "{duration}", warmup = "5s" }}
            cluster = {{ nodes = 3 }}
            service = [{{ name = "s", replicas = 3, workers = 3, work = "100us", wait = {wait} }}]
            load = [{{ service = "s", arrivals = "0.05/s", timeout = "20min" }}]
            "#
        );
        let objectives = run(&scenario, Configuration::default(), 1).objectives;
        for name in ["false_alarms", "restarts", "client_loss"] {
            let objective = objectives.iter().find(|one| one.definition.name == name).unwrap();
            assert_eq!(objective.value, Some(0.0), "{name} with {wait}");
        }
    }
}
