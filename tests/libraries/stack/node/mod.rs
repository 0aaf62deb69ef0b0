//! The whole stack of a node, as its driver sees it: inputs in, effects out, several nodes
//! together.

mod calls;
mod coordination;
mod detection;
mod harness;
mod moves;
mod properties;
mod recovery;

use hms_machine::Duration;
use hms_stack::Configuration;

/// The defaults, changed.
fn with(change: impl FnOnce(&mut Configuration)) -> Configuration {
    let mut configuration = Configuration::default();
    change(&mut configuration);
    configuration
}

/// The same, but replicas stay where they were moved.
fn without_returns(mut configuration: Configuration) -> Configuration {
    (configuration.placement.move_back, configuration.placement.cancel) = (false, false);
    configuration
}

fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}
