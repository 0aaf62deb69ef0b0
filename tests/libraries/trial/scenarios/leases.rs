//! A service with one primary: its lease, its failover, and the fencing of its writes.

use hms_stack::Configuration;
use hms_trial::Outcome;

use crate::trial::scenarios::{run, scenario_file};

/// The scenario `split-brain` with another fault.
fn with_fault(fault: &str, seed: u64) -> Outcome {
    let text = scenario_file("coordination/split-brain");
    let calm = text.split("[[fault]]").next().expect("the part before the faults");
    run(&format!("{calm}[[fault]]\n{fault}"), Configuration::default(), seed)
}

#[test]
fn a_paused_primary_writes_after_its_successor_unless_the_store_checks_tokens() {
    let open = scenario_file("coordination/split-brain");
    let fenced = open.replace("fencing = false", "fencing = true");
    for seed in 1..=3 {
        let [open, fenced] = [&open, &fenced].map(|text| run(text, Configuration::default(), seed));
        assert!(open.objective("stale_writes") > Some(0.0), "seed {seed}");
        assert_eq!(fenced.objective("stale_writes"), Some(0.0));
        assert_eq!(fenced.objective("client_loss"), Some(0.0), "rejected writes are retried");
    }
}

#[test]
fn a_primary_whose_process_ends_is_succeeded_without_a_stale_write() {
    let crashes = "kind = 'agent_crash'\nat = ['20s', '40s']\ntarget.service = 'payments'";
    let outcome = with_fault(crashes, 1);
    assert_eq!(outcome.objective("stale_writes"), Some(0.0));
    assert!(outcome.objective("client_loss") < Some(0.05), "{:?}", outcome.objectives);
}

#[test]
fn nobody_serves_once_the_lease_cannot_be_renewed() {
    // Two of the three voters, while all replicas of `payments` run on.
    let outcome = with_fault("kind = 'crash'\nat = '20s'\ntarget.nodes = [0, 2]", 1);
    let late = outcome.recorder.series.iter().skip(25);
    assert_eq!(late.map(|row| row.requests.succeeded).sum::<u64>(), 0);
    assert!(outcome.recorder.series[15].requests.succeeded > 0);
}

#[test]
fn a_primary_that_hangs_makes_way_for_its_standby_however_long_a_start_takes() {
    let longest_outage = |replica: u32| {
        let scenario = format!(
            "version = 1
            run = {{ duration = '40s', warmup = '5s', running = true }}
            cluster.nodes = 3
            service = [{{ name = 'db', replicas = 2, startup = '60s', lease = '2s' }}]
            load = [{{ service = 'db', arrivals = '20/s', timeout = '200ms' }}]
            fault = [{{ kind = 'hang', at = '10s', target = {{ service = 'db', replica = {replica} }} }}]"
        );
        run(&scenario, Configuration::default(), 1).objective("longest_outage").unwrap()
    };
    let of_primary = longest_outage(0).max(longest_outage(1));
    assert!((0.1..3.0).contains(&of_primary), "{of_primary}");
}
