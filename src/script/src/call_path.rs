//! The decisions on the path of a call: `permit`, `observe` and `retry` at its caller, and
//! `admit`, `dequeue` and `respond` at its server.

use hms_machine::scripting::{Attachment, Dequeued, Outgoing};
use hms_machine::{AgentId, CallEnd, CallOutcome, Duration, Instant, Priority};
use rhai::{Array, Dynamic, Map};

use crate::asking::map;
use crate::value::{SECONDS_MAX, number, time};
use crate::{Asker, Decision, Script, ScriptError, State};

/// The numbers that one response can carry.
const ATTACHED_MAX: usize = 4;
/// A call that gets more attempts than this is taken to be retried for ever.
const ATTEMPTS_MAX: u32 = 100;

/// A request that has reached a replica.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// The server's clock.
    pub now: Instant,
    /// The replica.
    pub replica: AgentId,
    /// How important it is.
    pub priority: Priority,
    /// Names the client's request for which it is made.
    pub root: u64,
    /// The time until its caller gives up.
    pub left: Duration,
    /// The requests that wait for a worker.
    pub waiting: u32,
    /// Those that have one.
    pub busy: u32,
    /// For how long the first in the queue has waited.
    pub delay: Duration,
}

/// An attempt that is about to be sent.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    /// The caller's clock.
    pub now: Instant,
    /// Whether an earlier attempt has failed.
    pub retry: bool,
    /// How important it is.
    pub priority: Priority,
    /// Names the client's request for which it is made.
    pub root: u64,
}

/// The end of an attempt, at its caller.
#[derive(Clone, Debug)]
pub struct Response {
    /// The caller's clock.
    pub now: Instant,
    /// When the attempt was sent, by that clock.
    pub sent: Instant,
    /// How it has ended.
    pub end: CallEnd,
    /// What the server has attached.
    pub attached: Option<Attachment>,
}

impl Script {
    /// Whether a replica takes a request.
    ///
    /// # Errors
    /// If the function fails, or returns neither `true` nor `false`.
    pub fn admit(
        &self,
        request: &Request,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<bool, ScriptError> {
        let fields = map([
            ("now", request.now.as_secs_f64().into()),
            ("replica", (request.replica.index() as i64).into()),
            ("priority", i64::from(request.priority.0).into()),
            ("user", user(request.root).into()),
            ("left", request.left.as_secs_f64().into()),
            ("waiting", i64::from(request.waiting).into()),
            ("busy", i64::from(request.busy).into()),
            ("delay", request.delay.as_secs_f64().into()),
        ]);
        self.yes_or_no(Decision::Admit, fields, state, asker)
    }

    /// Whether a worker takes up a request that has waited, or the replica refuses it.
    ///
    /// # Errors
    /// If the function fails, or returns neither `true` nor `false`.
    pub fn dequeue(
        &self,
        request: &Dequeued,
        now: Instant,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<bool, ScriptError> {
        let fields = map([
            ("now", now.as_secs_f64().into()),
            ("replica", (request.agent.index() as i64).into()),
            ("waited", request.waited.as_secs_f64().into()),
            ("waiting", i64::from(request.waiting).into()),
        ]);
        self.yes_or_no(Decision::Dequeue, fields, state, asker)
    }

    /// What a replica attaches to a response. `was_admitted`: whether `admit` has let its request in.
    ///
    /// # Errors
    /// If the function fails, or returns something else than a few numbers.
    pub fn respond(
        &self,
        response: &Outgoing,
        was_admitted: bool,
        now: Instant,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<Option<Attachment>, ScriptError> {
        let fields = map([
            ("now", now.as_secs_f64().into()),
            ("replica", (response.agent.index() as i64).into()),
            ("outcome", outcome_name(response.outcome).into()),
            ("admitted", was_admitted.into()),
            ("waited", response.waited.as_secs_f64().into()),
            ("took", response.elapsed.as_secs_f64().into()),
            ("waiting", i64::from(response.waiting).into()),
        ]);
        let result = self.call(Decision::Respond, fields, state, asker)?;
        if result.is_unit() {
            return Ok(None);
        }

        let numbers: Option<Attachment> = match result.as_array_ref() {
            Ok(items) => items.iter().map(|item| number(item).ok()).collect(),
            Err(_) => number(&result).ok().map(|only| [only].into()),
        };
        match numbers.filter(|numbers| (1..=ATTACHED_MAX).contains(&numbers.len())) {
            Some(numbers) => Ok(Some(numbers)),
            None => {
                let expected = format!("a number, an array of up to {ATTACHED_MAX}, or nothing");
                Err(self.wrong_result(Decision::Respond, &result, &expected))
            }
        }
    }

    /// Whether a caller sends an attempt.
    ///
    /// # Errors
    /// If the function fails, or returns neither `true` nor `false`.
    pub fn permit(
        &self,
        attempt: &Attempt,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<bool, ScriptError> {
        let fields = map([
            ("now", attempt.now.as_secs_f64().into()),
            ("retry", attempt.retry.into()),
            ("priority", i64::from(attempt.priority.0).into()),
            ("user", user(attempt.root).into()),
        ]);
        self.yes_or_no(Decision::Permit, fields, state, asker)
    }

    /// Shows a caller how an attempt has ended.
    ///
    /// # Errors
    /// If the function fails.
    pub fn observe(
        &self,
        response: &Response,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<(), ScriptError> {
        self.call(Decision::Observe, response.fields(), state, asker).map(drop)
    }

    /// Shows a caller that an attempt which it has routed will have no outcome.
    ///
    /// # Errors
    /// If the function fails.
    pub fn observe_cancelled(
        &self,
        (replica, sent): (AgentId, Instant),
        now: Instant,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<(), ScriptError> {
        let fields = map([
            ("now", now.as_secs_f64().into()),
            ("sent", sent.as_secs_f64().into()),
            ("replica", (replica.index() as i64).into()),
            ("outcome", "cancelled".into()),
            ("attempts", 0_i64.into()),
            ("left", 0.0.into()),
            ("attached", Dynamic::UNIT),
        ]);
        self.call(Decision::Observe, fields, state, asker).map(drop)
    }

    /// The backoff before the next attempt; `None` if the call is given up.
    ///
    /// # Errors
    /// If the function fails, returns neither a time nor `false`, or never gives up.
    pub fn retry(
        &self,
        response: &Response,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<Option<Duration>, ScriptError> {
        let result = self.call(Decision::Retry, response.fields(), state, asker)?;
        if result.as_bool() == Ok(false) {
            return Ok(None);
        }

        let Some(backoff) = time(&result) else {
            let expected = format!("the seconds to wait, from 0 to {SECONDS_MAX}, or false");
            return Err(self.wrong_result(Decision::Retry, &result, &expected));
        };
        if response.end.attempt + 1 >= ATTEMPTS_MAX {
            let cause = format!(
                "wants more than {ATTEMPTS_MAX} attempts for one call: return false once \
                 `attempts` is high enough"
            );
            return Err(self.mistake_of(Decision::Retry, &cause));
        }
        Ok(Some(backoff))
    }

    fn yes_or_no(
        &self,
        decision: Decision,
        fields: Map,
        state: &mut State,
        asker: Asker<'_>,
    ) -> Result<bool, ScriptError> {
        let result = self.call(decision, fields, state, asker)?;
        result.as_bool().map_err(|_| self.wrong_result(decision, &result, "true or false"))
    }
}

impl Response {
    fn fields(&self) -> Map {
        let attached = match self.attached.as_deref() {
            None => Dynamic::UNIT,
            Some([only]) => (*only).into(),
            Some(several) => Array::from_iter(several.iter().map(|one| (*one).into())).into(),
        };
        map([
            ("now", self.now.as_secs_f64().into()),
            ("sent", self.sent.as_secs_f64().into()),
            ("replica", (self.end.agent.index() as i64).into()),
            ("outcome", outcome_name(self.end.outcome).into()),
            ("attempts", i64::from(self.end.attempt + 1).into()),
            ("left", self.end.deadline.saturating_since(self.now).as_secs_f64().into()),
            ("attached", attached),
        ])
    }
}

fn outcome_name(outcome: CallOutcome) -> &'static str {
    match outcome {
        CallOutcome::Ok => "ok",
        CallOutcome::Error => "error",
        CallOutcome::Refused => "refused",
        CallOutcome::TimedOut => "timeout",
        CallOutcome::Reset => "reset",
    }
}

/// A number from 0 to 1 that all calls of one client's request share. Roots may be consecutive, so
/// they are mixed first.
fn user(root: u64) -> f64 {
    const ODD: u64 = 0x9E37_79B9_7F4A_7C15;
    let once = (root ^ root >> 32).wrapping_mul(ODD);
    let twice = (once ^ once >> 29).wrapping_mul(ODD);
    (twice >> 11) as f64 / (1_u64 << 53) as f64
}
