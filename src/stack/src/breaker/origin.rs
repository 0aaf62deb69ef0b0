//! Attributes a failed call: to the replica that was called, or to a service that it calls in turn.
//!
//! A replica that reports *what I need does not work* works itself. Its callers count such a
//! response as a success of the replica, in its breaker, in outlier ejection and in its error rate;
//! the call has failed all the same, and is retried like any other. Otherwise one service that few
//! requests need takes away all that call it, layer by layer up to the clients: each is shut out
//! for errors that are not its own.
//!
//! One replica may be cut off from what it needs while the others are not. Then it passes errors on
//! much more often than they do, and these count against it.
//!
//! # What a deployment needs for it
//! Servers must mark errors that they pass on, and callers must read the mark
//! ([`CallEnd::origin`](hms_machine::CallEnd::origin)). Over HTTP the status can be it: 502 (what I
//! called failed or refused) and 504 (it did not respond in time) in place of 500 and 503 for the
//! server's own faults. In gRPC the status code is passed on as it is by many servers, so the mark
//! is a status detail (`ErrorInfo` with the service where the error arose as its domain) or a
//! trailer. An error without a mark counts as the server's own: without marks everything is as with
//! `origin.enabled = false`. Silence, refusals and closed connections always speak against the
//! callee.

use hms_machine::{CallOutcome, Origin};

use crate::collections::VecMap;
use crate::tunables::parameters;

parameters! {
    /// Parameters of the question whose failure an error is.
    pub struct OriginConfiguration("origin") {
        enabled: bool = switch(true),
            "Judges a replica by its own failures only; needs servers that mark errors which they \
             pass on (HTTP 502 and 504, a status detail in gRPC). Off: a service that few \
             requests need takes its callers down with it.";
    }
}

/// Calls from which the share of a replica is taken; older ones count half, a quarter and so on.
const REMEMBERED: u32 = 64;

/// Errors that a replica has passed on before they are compared.
const PASSED_MIN: u32 = 3;

/// How often the replicas of one service pass errors on, beside each other.
#[derive(Clone, Debug, Default)]
pub(crate) struct Origins {
    by_position: VecMap<usize, Passed>,
    all: Passed,
}

/// Calls that got a response, and those of them that ended with an error passed on from another
/// service.
#[derive(Clone, Copy, Debug, Default)]
struct Passed {
    calls: u32,
    errors: u32,
}

impl Origins {
    /// How an attempt that ended in this way counts for the replica at this position.
    pub(crate) fn judged(
        &mut self,
        configuration: &OriginConfiguration,
        position: usize,
        ending: CallOutcome,
        origin: Origin,
    ) -> CallOutcome {
        // Only a response can say where its error comes from.
        if !configuration.enabled || !matches!(ending, CallOutcome::Ok | CallOutcome::Error) {
            return ending;
        }
        let passed = ending == CallOutcome::Error && origin == Origin::Dependency;
        let own = self.by_position.get_or_default(position);
        for count in [&mut *own, &mut self.all] {
            count.calls += 1;
            count.errors += u32::from(passed);
        }
        if own.calls >= REMEMBERED {
            let older = Passed { calls: own.calls / 2, errors: own.errors / 2 };
            for count in [&mut *own, &mut self.all] {
                count.calls -= older.calls;
                count.errors -= older.errors;
            }
        }
        let others =
            Passed { calls: self.all.calls - own.calls, errors: self.all.errors - own.errors };
        if passed && !own.stands_out(others) { CallOutcome::Ok } else { ending }
    }
}

impl Passed {
    /// Whether errors are passed on more than twice as often as by the others: what they all call
    /// works, and the way from here to there does not.
    fn stands_out(self, others: Passed) -> bool {
        let product = |errors: u32, calls: u32| u64::from(errors) * u64::from(calls);
        self.errors >= PASSED_MIN
            && product(self.errors, others.calls) > 2 * product(others.errors, self.calls)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ON: OriginConfiguration = OriginConfiguration { enabled: true };

    #[test]
    fn only_an_error_that_is_marked_as_passed_on_speaks_for_the_callee_and_none_does_when_off() {
        for ending in CallOutcome::ALL {
            let judged = |enabled, origin| {
                Origins::default().judged(&OriginConfiguration { enabled }, 0, ending, origin)
            };
            assert_eq!(judged(true, Origin::Callee), ending);
            assert_eq!(judged(false, Origin::Dependency), ending);
            let passed_on = if ending == CallOutcome::Error { CallOutcome::Ok } else { ending };
            assert_eq!(judged(true, Origin::Dependency), passed_on);
        }
    }

    /// Errors that count against each of three replicas, of which each passes this share (in
    /// tenths) on.
    fn blamed(tenths: [u32; 3]) -> [usize; 3] {
        let (mut origins, mut blamed) = (Origins::default(), [0; 3]);
        for call in 0..1_000 {
            for (position, tenths) in tenths.into_iter().enumerate() {
                // In an order in which failures are spread.
                let ending =
                    if call * 7 % 10 < tenths { CallOutcome::Error } else { CallOutcome::Ok };
                let judged = origins.judged(&ON, position, ending, Origin::Dependency);
                blamed[position] += usize::from(judged == CallOutcome::Error);
            }
        }
        blamed
    }

    #[test]
    fn a_replica_that_alone_cannot_reach_what_all_need_is_to_blame_and_nobody_is_where_all_cannot()
    {
        assert_eq!(blamed([10, 10, 10]), [0; 3]);
        assert_eq!(blamed([3, 3, 3]), [0; 3]);
        let [cut_off, others @ ..] = blamed([10, 0, 0]);
        assert!(cut_off > 990 && others == [0; 2], "{cut_off} {others:?}");
    }
}
