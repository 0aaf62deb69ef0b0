//! Finds an earlier trial that a new one would repeat.
//!
//! A timeout that no attempt has reached has not acted, and neither would a longer one. So each
//! simulated trial leaves its `footprint`. Another stack gets the same reading in that case if its
//! `profile` differs only in settings whose [`Trigger`](hms_settings::Trigger) has not occurred,
//! which `rules` decides.
//!
//! **Contract.** Reuse is exact or it does not happen: the reading has the bits that a simulation
//! would give. So no result depends on which trials were simulated, or in which order.

mod footprint;
mod profile;
mod rules;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_trial::part::Thinning;

pub(super) use self::footprint::Footprint;
use self::profile::Profile;
use super::size::Size;
use super::table::lock;

type Digest = [u8; 32];
/// A scenario, a seed and a size.
type Case = (Digest, Seed, Size);

/// A trial that was simulated.
struct Source {
    /// The key of its reading.
    id: String,
    profile: Arc<Profile>,
    footprint: Footprint,
}

/// The simulated trials of a table.
#[derive(Default)]
pub(super) struct Sources {
    /// By the digest of scenario and stack, and by the thinning of the case.
    profiles: Mutex<BTreeMap<(Digest, Thinning), Arc<Profile>>>,
    by_case: Mutex<BTreeMap<Case, Vec<Arc<Source>>>>,
}

impl Sources {
    /// The key of the reading of a trial that this one would repeat.
    pub(super) fn find(&self, inputs: &Inputs, size: Size) -> Option<String> {
        let sources = lock(&self.by_case).get(&case_of(inputs, size))?.clone();
        // A case is thinned alike under all stacks.
        let profile = self.profile(inputs, &sources[0].footprint);

        // A candidate is most like those that came just before it.
        let mut latest_first = sources.iter().rev();
        let source = latest_first
            .find(|source| rules::is_same_run(&source.profile, &profile, &source.footprint))?;
        Some(source.id.clone())
    }

    /// Adds a trial that was simulated.
    pub(super) fn add(&self, inputs: &Inputs, size: Size, id: String, footprint: Footprint) {
        let source = Source { id, profile: self.profile(inputs, &footprint), footprint };
        lock(&self.by_case).entry(case_of(inputs, size)).or_default().push(Arc::new(source));
    }

    fn profile(&self, inputs: &Inputs, footprint: &Footprint) -> Arc<Profile> {
        let thinning = Thinning(footprint.divisor);
        let key = (inputs.digest(), thinning);
        if let Some(known) = lock(&self.profiles).get(&key) {
            return Arc::clone(known);
        }

        let trial = thinning.apply(inputs.trial());
        let profile = Arc::new(Profile::of(inputs.stack(), &trial));
        Arc::clone(lock(&self.profiles).entry(key).or_insert(profile))
    }
}

fn case_of(inputs: &Inputs, size: Size) -> Case {
    (inputs.scenario_digest(), inputs.seed(), size)
}
