//! How many recovery actions succeeded, by action and by cause, and how many failures were
//! recovered at the first attempt.
//!
//! Actions on one agent whose `attempt` counts up from 1 belong to one failure; it was recovered at
//! the first attempt if the first action succeeded ([`Recovery::succeeded`]).

use hms_machine::statistics::{quantile, ratio};
use hms_machine::{Cause, Duration, Rung};

use crate::recovery::Recovery;

/// Actions of one rung, or against one cause.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Group<K> {
    /// Which.
    pub of: K,
    /// Actions begun.
    pub started: usize,
    /// Of those, the ones that succeeded.
    pub succeeded: usize,
    /// Median time from the beginning to the stack's verification, s; `None` if none was verified.
    pub duration_p50: Option<f64>,
    /// 95th percentile of it.
    pub duration_p95: Option<f64>,
}

/// What came of all actions.
#[derive(Clone, Debug, PartialEq)]
pub struct Recoveries {
    /// By rung, mildest first; rungs that were not used are left out.
    pub by_rung: Vec<Group<Rung>>,
    /// By cause; causes that did not occur are left out.
    pub by_cause: Vec<Group<Cause>>,
    /// Actions.
    pub started: usize,
    /// Actions that succeeded / actions.
    pub verified: Option<f64>,
    /// Failures: sequences of actions on one agent.
    pub failures: usize,
    /// Failures recovered at the first attempt / failures.
    pub first_attempt: Option<f64>,
    /// The first action against each failure.
    pub firsts: Vec<Recovery>,
}

/// Reads the figures off the actions. One that the end of the run left undecided counts as not
/// succeeded.
pub(crate) fn check(all: &[Recovery]) -> Recoveries {
    let succeeded = all.iter().filter(|recovery| recovery.succeeded()).count();
    let first = || all.iter().filter(|recovery| recovery.attempt <= 1);
    let at_once = first().filter(|recovery| recovery.succeeded()).count();
    Recoveries {
        by_rung: groups(&Rung::ALL, all, |recovery| recovery.rung),
        by_cause: groups(&Cause::ALL, all, |recovery| recovery.cause),
        started: all.len(),
        verified: ratio(succeeded as f64, all.len() as f64),
        failures: first().count(),
        first_attempt: ratio(at_once as f64, first().count() as f64),
        firsts: first().copied().collect(),
    }
}

fn groups<K: Copy + PartialEq>(
    keys: &[K],
    all: &[Recovery],
    key: impl Fn(&Recovery) -> K,
) -> Vec<Group<K>> {
    let group = |of: &K| {
        let mine: Vec<&Recovery> = all.iter().filter(|recovery| key(recovery) == *of).collect();
        let mut times: Vec<f64> = mine
            .iter()
            .filter_map(|recovery| recovery.duration())
            .map(Duration::as_secs_f64)
            .collect();
        Group {
            of: *of,
            started: mine.len(),
            succeeded: mine.iter().filter(|recovery| recovery.succeeded()).count(),
            duration_p50: quantile(&mut times, 0.5),
            duration_p95: quantile(&mut times, 0.95),
        }
    };
    keys.iter().map(group).filter(|group| group.started > 0).collect()
}

#[cfg(test)]
mod tests {
    use hms_machine::{AgentId, Record};
    use hms_sim::world::Harm;

    use super::*;
    use crate::fixture::{attempts, served, stack_row, started, verified};
    use crate::recovery::{collect, note_successes};

    #[test]
    fn a_recovery_that_is_verified_and_serves_has_succeeded_at_the_first_attempt() {
        let all = collect(&[
            started(10, 0, Rung::Restart, 1),
            served(11, 0),
            verified(12, 0, Rung::Restart, 1),
        ]);
        let found = check(&all);
        assert_eq!((found.started, found.verified, found.first_attempt), (1, Some(1.0), Some(1.0)));
        assert_eq!(found.by_rung[0].duration_p50, Some(2.0));
        assert_eq!((found.by_rung.len(), found.by_cause[0].of), (1, Cause::Crash));
    }

    #[test]
    fn what_the_stack_believes_without_a_successful_request_is_no_success() {
        let all = collect(&[started(10, 0, Rung::Restart, 1), verified(12, 0, Rung::Restart, 1)]);
        assert_eq!(check(&all).verified, Some(0.0));
        assert_eq!(check(&all).first_attempt, Some(0.0));
    }

    #[test]
    fn a_failure_that_needs_a_second_attempt_was_not_recovered_at_the_first() {
        let failed =
            stack_row(13, 0, Record::RecoveryFailed { agent: AgentId(0), rung: Rung::Restart });
        let second =
            [started(14, 0, Rung::Restore, 2), served(15, 0), verified(16, 0, Rung::Restore, 2)];
        let all =
            collect(&[vec![started(10, 0, Rung::Restart, 1), failed], second.to_vec()].concat());
        let found = check(&all);
        assert_eq!(
            (found.started, found.failures, found.first_attempt, found.verified),
            (2, 1, Some(0.0), Some(0.5))
        );
        assert_eq!(found.by_rung.iter().map(|group| group.succeeded).collect::<Vec<_>>(), [0, 1]);
    }

    #[test]
    fn an_agent_that_was_left_alone_has_served_once_it_responds_and_not_before() {
        let trace = [started(10, 0, Rung::Retry, 1), verified(12, 0, Rung::Retry, 1)];
        let found = |from: u64| {
            let mut harm = Harm::default();
            attempts(&mut harm, from, from + 1, 0, 1, 1);
            let mut all = collect(&trace);
            note_successes(&mut all, &harm.rows());
            check(&all).first_attempt
        };
        assert_eq!((found(8), found(11)), (Some(0.0), Some(1.0)));
    }
}
