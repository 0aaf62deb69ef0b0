//! An alert within one group: what the receiver has been notified of, and what is still to be sent.

use hms_machine::Instant;

/// The state of an alert for one receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Member {
    /// It fires, and a notification is due; a milder one was sent at `notified`, if any.
    Pending { notified: Option<Instant> },
    /// It fires, and the receiver was notified at this time.
    Notified { at: Instant },
    /// It has ended, and the receiver, which was notified at this time that it fires, has not been
    /// notified of the end.
    Ended { notified: Instant },
}

/// What can happen to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Happening {
    /// It fires, as urgent as before or less.
    Raised,
    /// It fires, more urgent than before.
    Worse,
    /// No source reports it any more.
    Resolved,
    /// Its group is sent. `quiet`: it is inhibited; `repeat`: receivers that were
    /// notified before this time are notified again.
    Flushed { quiet: bool, now: Instant, repeat: Option<Instant> },
}

/// What is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sent {
    Nothing,
    Fires,
    Ended,
    /// It ended before the receiver was notified.
    Passed,
}

impl Member {
    pub(super) const NEW: Member = Member::Pending { notified: None };

    /// The next state (`None`: forgotten) and what is sent.
    pub(super) fn next(self, happening: Happening) -> (Option<Member>, Sent) {
        let same = (Some(self), Sent::Nothing);
        match (self, happening) {
            // A notification is due already.
            (Member::Pending { .. }, Happening::Raised | Happening::Worse) => same,
            (Member::Pending { notified: None }, Happening::Resolved) => (None, Sent::Passed),
            (Member::Pending { notified: Some(notified) }, Happening::Resolved) => {
                (Some(Member::Ended { notified }), Sent::Nothing)
            }
            // Nothing new.
            (Member::Notified { .. }, Happening::Raised) => same,
            (Member::Notified { at }, Happening::Worse) => {
                (Some(Member::Pending { notified: Some(at) }), Sent::Nothing)
            }
            (Member::Notified { at }, Happening::Resolved) => {
                (Some(Member::Ended { notified: at }), Sent::Nothing)
            }
            // The receiver believes that it fires, and it does again.
            (Member::Ended { notified }, Happening::Raised) => {
                (Some(Member::Notified { at: notified }), Sent::Nothing)
            }
            (Member::Ended { notified }, Happening::Worse) => {
                (Some(Member::Pending { notified: Some(notified) }), Sent::Nothing)
            }
            // It is over already.
            (Member::Ended { .. }, Happening::Resolved) => same,
            (
                Member::Pending { .. } | Member::Notified { .. } | Member::Ended { .. },
                Happening::Flushed { quiet: true, .. },
            ) => same,
            (Member::Pending { .. }, Happening::Flushed { now, .. }) => {
                (Some(Member::Notified { at: now }), Sent::Fires)
            }
            (Member::Notified { at }, Happening::Flushed { now, repeat, .. }) => {
                if repeat.is_some_and(|before| at <= before) {
                    (Some(Member::Notified { at: now }), Sent::Fires)
                } else {
                    same
                }
            }
            (Member::Ended { .. }, Happening::Flushed { .. }) => (None, Sent::Ended),
        }
    }

    /// Whether a notification is due.
    pub(super) fn is_news(self) -> bool {
        match self {
            Member::Pending { .. } | Member::Ended { .. } => true,
            Member::Notified { .. } => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use super::*;

    #[test]
    fn state_and_input_table() {
        let at = Instant::from_nanos;
        let states = [
            Member::NEW,
            Member::Pending { notified: Some(at(5)) },
            Member::Notified { at: at(5) },
            Member::Ended { notified: at(5) },
        ];
        let flushed = |quiet, repeat| Happening::Flushed { quiet, now: at(20), repeat };
        let happenings = [
            Happening::Raised,
            Happening::Worse,
            Happening::Resolved,
            flushed(false, None),
            flushed(false, Some(at(4))),
            flushed(false, Some(at(5))),
            flushed(true, Some(at(5))),
        ];
        let mut table = String::new();
        for state in states {
            for happening in happenings {
                let (next, sent) = state.next(happening);
                writeln!(table, "{state:?} + {happening:?}\n    -> {next:?}, says {sent:?}")
                    .unwrap();
            }
        }
        insta::assert_snapshot!(table);
    }
}
