//! The most that faster periodic work could save: the time of a trial in which it is off.
//!
//! The faults are left out, so that every stack serves the same load.

use std::sync::Arc;

use hms_machine::Duration;
use hms_machine::statistics::median_of_sorted;
use hms_stack::Configuration;
use hms_trial::Trial;

use super::{TRIALS, run, trial};

const ROUNDS: usize = 15;
const DURATION: Duration = Duration::from_secs(120);

/// The default stack, and then each time with one more part off.
fn stacks() -> [Configuration; 4] {
    let default = Configuration::default();
    let mut no_observers = default.clone();
    no_observers.anomaly.enabled = false;
    no_observers.aggregation.enabled = false;
    no_observers.alerts.enabled = false;
    no_observers.prediction.far = false;
    let mut no_heartbeats = no_observers.clone();
    no_heartbeats.health.enabled = false;
    let mut no_checks = no_heartbeats.clone();
    no_checks.checks.enabled = false;
    [default, no_observers, no_heartbeats, no_checks]
}

fn without_faults(text: &str, stack: &Configuration) -> Trial {
    let mut trial = trial(text, stack);
    let scenario = Arc::make_mut(&mut trial.scenario);
    scenario.faults.clear();
    scenario.run.duration = DURATION;
    trial
}

/// Prints each stack's time as a share of the default's in the same round.
pub(crate) fn print() {
    println!("\nshare of the time    without observers   and heartbeats       and checks");
    for (name, text) in TRIALS {
        let trials = stacks().map(|stack| without_faults(text, &stack));
        let rounds: Vec<_> =
            (0..ROUNDS).map(|_| trials.each_ref().map(|trial| run(trial).0)).collect();
        print!("{name:<21}");
        for stack in 1..trials.len() {
            let mut shares: Vec<_> = rounds.iter().map(|times| times[stack] / times[0]).collect();
            shares.sort_by(f64::total_cmp);
            print!("{:>17.2}", median_of_sorted(&shares));
        }
        println!();
    }
}
