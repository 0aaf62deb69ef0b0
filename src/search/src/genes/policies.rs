//! The uniform policies with which a search of many services begins. A timeout helps only beside a
//! retry, and a retry only within the limit on attempts, so single mutations seldom find them.

use std::collections::BTreeSet;

use hms_settings::Key;
use hms_stack::Value;
use hms_trial::genes::policies::Policy;

use super::dial::Dial;
use super::space::{Changes, Space};

/// The timeouts as shares of the users' patience, chosen by hand. The longer one outlasts more stalls,
/// and mutation finds the values between and beyond.
const TIMEOUT_SHARES: [f64; 2] = [0.2, 0.5];
/// The errors in a row that eject a replica. Fewer also happen by chance where all replicas fail some
/// requests.
const ERRORS_TO_EJECT: Value = Value::Integer(10);

/// For each policy: one retry of reads, alone and after each timeout, and with and without ejection.
/// The timeout is for the same calls, or for all between services: deep chains allow retries at only
/// some levels, but a replica can hang at any.
pub(crate) fn uniform(space: &Space) -> BTreeSet<Changes> {
    let dials = Dial::all(space);
    let dial = |key: Key| dials.iter().find(|dial| dial.setting().is(key));
    let deadlines = space.scenario.loads.iter().map(|load| load.deadline);
    let patience = deadlines.min().unwrap_or_default().as_secs_f64();

    let mut candidates = BTreeSet::new();
    for policy in &space.policies {
        let ejection = dial(Key::OutlierConsecutive)
            .map(|dial| dial.under(policy, ERRORS_TO_EJECT))
            .unwrap_or_default();
        let mut timeouts = vec![Changes::new()];
        for (dial, share) in TIMEOUT_SHARES.iter().filter_map(|at| dial(Key::Timeout).zip(Some(at)))
        {
            let value = dial.widest().values[dial.widest().nearest(share * patience)];
            timeouts.extend([policy, &space.policies[0]].map(|calls| dial.under(calls, value)));
        }

        for mut changes in timeouts {
            changes.extend(one_retry(space, &dials, policy, !changes.is_empty()));
            candidates.insert(changes.clone().into_iter().chain(ejection.clone()).collect());
            candidates.insert(changes);
        }
    }
    candidates.retain(|changes| space.is_valid(changes));
    candidates
}

/// Two attempts for the reads of a policy after errors, and if asked after timeouts.
fn one_retry(space: &Space, dials: &[Dial<'_>], policy: &Policy, after_timeouts: bool) -> Changes {
    let is_wanted = |dial: &&Dial<'_>| {
        dial.setting().is(Key::RetryErrors)
            || (after_timeouts && dial.setting().is(Key::RetryTimeouts))
    };
    let conditions = dials.iter().filter(is_wanted);
    let mut changes: Changes =
        conditions.flat_map(|dial| dial.under(policy, Value::Switch(true))).collect();

    let attempts = changes.keys().filter_map(|gene| {
        let attempts = space.beside(*gene, Key::RetryAttempts.name())?;
        Some((attempts, space.genes[attempts].position_of(Value::Integer(2))?))
    });
    changes.extend(attempts.collect::<Vec<_>>());
    changes
}
