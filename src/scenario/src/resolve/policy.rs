//! Timeouts and retries, of a call or of a load's clients.

use super::Resolver;
use crate::file;
use crate::model;
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::Time;

/// The keys that calls and loads share.
pub(super) struct PolicyKeys {
    pub(super) timeout: Time,
    pub(super) connect_timeout: Option<Time>,
    pub(super) retries: Option<u32>,
    pub(super) backoff: Option<file::Backoff>,
    pub(super) idempotent: bool,
    pub(super) deadline: Option<Time>,
}

impl Resolver<'_> {
    pub(super) fn policy(&mut self, keys: PolicyKeys, place: &Place) -> model::CallPolicy {
        let PolicyKeys { timeout, connect_timeout, retries, backoff, idempotent, deadline } = keys;
        for (key, time) in [
            ("timeout", Some(timeout)),
            ("connect_timeout", connect_timeout),
            ("deadline", deadline),
        ] {
            if let Some(time) = time {
                self.positive(time, &place.key(key));
            }
        }
        model::CallPolicy {
            timeout: timeout.0,
            connect_timeout: connect_timeout.map(|time| time.0),
            retries,
            backoff: backoff.map(|backoff| self.backoff(backoff, &place.key("backoff"))),
            deadline: deadline.map(|time| time.0),
            idempotent,
            proxy: model::Proxy::NONE,
        }
    }

    fn backoff(&mut self, backoff: file::Backoff, place: &Place) -> model::Backoff {
        let file::Backoff { base, factor, max, jitter } = backoff;
        self.require(
            factor.is_finite() && factor >= 1.0,
            factor,
            "a number of 1 or more",
            &place.key("factor"),
        );
        if base > max {
            let problem = Problem::new(
                "",
                format!("the first backoff of {base} is longer than the longest of {max}"),
            );
            self.blame(
                &place.key("base"),
                problem.expected(format!("at most {max}")).help("raise `max` with `base`"),
            );
        }
        model::Backoff { base: base.0, factor, max: max.0, jitter: jitter.0 }
    }
}
