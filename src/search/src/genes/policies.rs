//! The uniform policies with which a search of many services begins. A timeout helps most beside a
//! retry or ejection, and a retry needs fewer attempts, so single mutations seldom find them.

use std::collections::BTreeSet;

use hms_settings::Key;
use hms_stack::Value;
use hms_trial::genes::policies::Policy;

use super::dial::Dial;
use super::space::{Changes, Space};

/// The timeouts as shares of the users' patience, chosen by hand. A longer one outlasts more stalls,
/// and mutation finds the values between and beyond.
const TIMEOUT_SHARES: [f64; 3] = [0.1, 0.2, 0.5];
/// Ten errors in a row eject a replica, since fewer also happen by chance where all replicas fail some
/// requests. The usual limit of 10 % would let none of a few replicas be ejected.
const EJECTION: [(Key, Value); 2] =
    [(Key::OutlierConsecutive, Value::Integer(10)), (Key::OutlierEjectedShare, Value::Real(0.5))];

/// What an engineer sets for many services at once.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Uniform<'a> {
    /// The calls whose reads get one retry: after errors, and after a timeout if there is one.
    pub(crate) retried: Option<&'a Policy>,
    /// The calls that get a timeout, and its seconds.
    pub(crate) timeout: Option<(&'a Policy, f64)>,
    /// Whether replicas that keep failing are ejected from the calls between services.
    pub(crate) ejects: bool,
}

impl Uniform<'_> {
    /// Returns the changes for which a space has genes; `None` if they are not valid together.
    pub(crate) fn changes(self, space: &Space) -> Option<Changes> {
        let dials = Dial::all(space);
        let dial = |key: Key| dials.iter().find(|dial| dial.setting().is(key));
        let set = |key, calls, value| dial(key).map(|dial| dial.under(calls, value));

        let mut changes = Changes::new();
        if let Some((dial, (calls, seconds))) = dial(Key::Timeout).zip(self.timeout) {
            changes = dial.under(calls, dial.widest().values[dial.widest().nearest(seconds)]);
        }

        let after_timeouts = (!changes.is_empty()).then_some(Key::RetryTimeouts);
        for condition in [Key::RetryErrors].into_iter().chain(after_timeouts) {
            let switched =
                self.retried.and_then(|calls| set(condition, calls, Value::Switch(true)));
            for (gene, on) in switched.unwrap_or_default() {
                changes.insert(gene, on);
                changes.extend(two_attempts(space, gene));
            }
        }

        for (key, value) in EJECTION.into_iter().filter(|_| self.ejects) {
            changes.extend(set(key, &space.policies[0], value).unwrap_or_default());
        }
        space.is_valid(&changes).then_some(changes)
    }
}

/// The change that gives the calls of a gene two attempts, unless they have them.
fn two_attempts(space: &Space, gene: usize) -> Option<(usize, usize)> {
    let attempts = space.beside(gene, Key::RetryAttempts.name())?;
    Some((attempts, space.genes[attempts].position_of(Value::Integer(2))?))
}

/// For each policy: its retry alone and after each timeout, with and without ejection. The timeout is
/// for the same calls, or for all between services: deep chains allow retries at only some levels, but
/// a replica can hang at any. Where every retry does harm, a timeout with ejection is left.
pub(crate) fn starts(space: &Space) -> BTreeSet<Changes> {
    let deadlines = space.scenario.loads.iter().map(|load| load.deadline);
    let patience = deadlines.min().unwrap_or_default().as_secs_f64();

    let mut candidates = BTreeSet::new();
    for retried in &space.policies {
        let mut timeouts = vec![None];
        for share in TIMEOUT_SHARES {
            timeouts
                .extend([retried, &space.policies[0]].map(|calls| Some((calls, share * patience))));
        }
        for timeout in timeouts {
            let with = |ejects| Uniform { retried: Some(retried), timeout, ejects }.changes(space);
            candidates.extend([false, true].into_iter().filter_map(with));
        }
    }
    if let Some(calls) = space.policies.first() {
        for timeout in TIMEOUT_SHARES.map(|share| Some((calls, share * patience))) {
            candidates.extend(Uniform { retried: None, timeout, ejects: true }.changes(space));
        }
    }
    candidates
}
