//! `breaker`: the circuit breaker.
//!
//! The line drives one [`Breaker`] as the module of the stack says under "In scenario lines": a
//! call is [`Breaker::permit`], and if it may go out [`Breaker::outcome`]; `permit` alone gives the
//! permit back by [`Breaker::cancel`]; `state` is [`Breaker::phase`] and `counts` is
//! [`Breaker::report`].

use std::collections::BTreeMap;

use hms_machine::{Draw, Duration, Instant, Purpose, Seed, Streams};
use hms_stack::breaker::{
    Breaker, BreakerConfiguration, BreakerOutcome, BreakerReport, Ended, Forced, Permit, Ticket,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::breaker_setup::Init;
use super::read::{Millis, Name, Sequence, Timed, sequence};
use super::{LineError, LineResult, differ};

/// Jitter of open times and the random draws of a ramp, if a line asks for them.
const DRAWS: Purpose = Purpose::named("conformance/breaker");

/// Calls that the steps of a line may make, at most.
const CALLS_MAX: u32 = 10_000_000;

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum Step {
    #[serde(alias = "success")]
    Ok {
        n: Option<u32>,
        ms: Option<Millis>,
        permitted: Option<u32>,
    },
    #[serde(alias = "failure", alias = "error")]
    Fail {
        n: Option<u32>,
        ms: Option<Millis>,
        permitted: Option<u32>,
    },
    Slow {
        n: Option<u32>,
        ms: Option<Millis>,
        permitted: Option<u32>,
    },
    #[serde(alias = "allow")]
    Permit {
        expect: bool,
        keep: Option<bool>,
    },
    Begin {
        id: Name,
        expect: Option<bool>,
    },
    End {
        id: Name,
        #[serde(alias = "result")]
        outcome: EndOutcome,
        ms: Option<Millis>,
    },
    Cancel {
        id: Name,
    },
    Force {
        state: ForceState,
    },
    Trip {},
    Reset {},
    State {
        expect: String,
    },
    #[serde(alias = "metrics")]
    Counts {
        expect: Counts,
    },
}

/// What a line expects of a breaker's counts; what it leaves out may be anything.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Counts {
    #[serde(alias = "buffered", alias = "requests", skip_serializing_if = "Option::is_none")]
    calls: Option<u64>,
    #[serde(alias = "successes", skip_serializing_if = "Option::is_none")]
    ok: Option<u64>,
    #[serde(alias = "failures", skip_serializing_if = "Option::is_none")]
    failed: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    slow: Option<u64>,
    #[serde(alias = "consecutive_failures", skip_serializing_if = "Option::is_none")]
    failed_in_a_row: Option<u64>,
    #[serde(alias = "not_permitted", skip_serializing_if = "Option::is_none")]
    rejected: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    late: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    opens: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum EndOutcome {
    #[serde(alias = "success")]
    Ok,
    #[serde(alias = "failure", alias = "error")]
    Fail,
    Slow,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ForceState {
    #[serde(alias = "open")]
    ForcedOpen,
    #[serde(alias = "closed")]
    ForcedClosed,
    Disabled,
    None,
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let Sequence { init, steps } = sequence::<Init, Step>(line)?;
    let mut bench = Bench::new(init.configuration()?);
    for (index, Timed { at, step }) in steps.into_iter().enumerate() {
        if let Some(verdict) = bench.take(index, at, step)? {
            return Ok(verdict);
        }
    }
    Ok(LineResult::Holds)
}

/// A breaker and the calls that have begun.
struct Bench {
    configuration: BreakerConfiguration,
    breaker: Breaker,
    draw: Draw,
    /// Calls that the line may still make.
    calls_left: u32,
    /// When a call began, and its ticket if it was permitted.
    begun: BTreeMap<Name, (Instant, Option<Ticket>)>,
}

impl Bench {
    fn new(configuration: BreakerConfiguration) -> Self {
        let breaker = Breaker::new(&configuration, Instant::ZERO);
        Bench {
            configuration,
            breaker,
            draw: Streams::new(Seed(0)).draw(DRAWS, 0, 0),
            calls_left: CALLS_MAX,
            begun: BTreeMap::new(),
        }
    }

    fn take(
        &mut self,
        index: usize,
        now: Instant,
        step: Step,
    ) -> Result<Option<LineResult>, LineError> {
        match step {
            Step::Ok { n, ms, permitted } => {
                self.calls(index, now, EndOutcome::Ok, n, ms, permitted)
            }
            Step::Fail { n, ms, permitted } => {
                self.calls(index, now, EndOutcome::Fail, n, ms, permitted)
            }
            Step::Slow { n, ms, permitted } => {
                self.calls(index, now, EndOutcome::Slow, n, ms, permitted)
            }
            Step::Permit { expect, keep } => {
                let ticket = self.permit(now);
                if !keep.unwrap_or(false) {
                    ticket.into_iter().for_each(|ticket| self.breaker.cancel(ticket));
                }
                Ok(differ(index, expect, ticket.is_some()))
            }
            Step::Begin { id, expect } => {
                let ticket = self.permit(now);
                if self.begun.contains_key(&id) {
                    return Err(LineError::new(
                        format!("steps[{index}].id"),
                        format!("call `{}` is under way already", id.0),
                    ));
                }
                self.begun.insert(id, (now, ticket));
                Ok(expect.and_then(|expect| differ(index, expect, ticket.is_some())))
            }
            Step::End { id, outcome, ms } => {
                let (began, ticket) = self.ended(index, &id)?;
                let took = ms.map_or(now.saturating_since(began), |span| span.0);
                let ended = self.outcome_of(
                    outcome,
                    if outcome == EndOutcome::Slow { ms.map(|span| span.0) } else { Some(took) },
                );
                self.report_outcome(ticket, ended, now);
                Ok(None)
            }
            Step::Cancel { id } => {
                let (_, ticket) = self.ended(index, &id)?;
                ticket.into_iter().for_each(|ticket| self.breaker.cancel(ticket));
                Ok(None)
            }
            Step::Force { state } => {
                match state {
                    ForceState::ForcedOpen => self.breaker.force(Forced::Open, now),
                    ForceState::ForcedClosed => self.breaker.force(Forced::Closed, now),
                    ForceState::Disabled => self.breaker.force(Forced::Disabled, now),
                    ForceState::None => self.breaker.release(now),
                };
                Ok(None)
            }
            Step::Trip {} => {
                self.breaker.trip(&self.configuration, now, &mut self.draw);
                Ok(None)
            }
            Step::Reset {} => {
                self.breaker = Breaker::new(&self.configuration, now);
                Ok(None)
            }
            Step::State { expect } => {
                let wanted =
                    expect.to_lowercase().replace(['-', ' '], "_").replace("halfopen", "half_open");
                Ok(differ(index, wanted, self.breaker.phase(&self.configuration, now).name()))
            }
            Step::Counts { expect } => {
                Ok(differ(index, json!(expect), json!(self.counts(expect, now))))
            }
        }
    }

    /// Makes calls one after the other; calls without a permit are not counted.
    fn calls(
        &mut self,
        index: usize,
        now: Instant,
        outcome: EndOutcome,
        n: Option<u32>,
        ms: Option<Millis>,
        permitted: Option<u32>,
    ) -> Result<Option<LineResult>, LineError> {
        let times = n.unwrap_or(1);
        let too_many = || {
            LineError::new(
                format!("steps[{index}].n"),
                format!("these are more than {CALLS_MAX} calls in a line"),
            )
        };
        self.calls_left = self.calls_left.checked_sub(times).ok_or_else(too_many)?;
        let ended = self.outcome_of(outcome, ms.map(|span| span.0));
        let mut granted = 0u32;
        for _ in 0..times {
            let ticket = self.permit(now);
            granted += u32::from(ticket.is_some());
            self.report_outcome(ticket, ended, now);
        }
        Ok(permitted.and_then(|permitted| differ(index, permitted, granted)))
    }

    /// The counts for which a line asks.
    fn counts(&self, asked: Counts, now: Instant) -> Counts {
        let report = self.breaker.report(&self.configuration, now);
        let BreakerReport { calls, failed, slow, failed_in_a_row, counters, .. } = report;
        Counts {
            calls: asked.calls.map(|_| u64::from(calls)),
            ok: asked.ok.map(|_| u64::from(calls - failed)),
            failed: asked.failed.map(|_| u64::from(failed)),
            slow: asked.slow.map(|_| u64::from(slow)),
            failed_in_a_row: asked.failed_in_a_row.map(|_| u64::from(failed_in_a_row)),
            rejected: asked.rejected.map(|_| counters.rejected),
            late: asked.late.map(|_| counters.late),
            opens: asked.opens.map(|_| counters.opens),
        }
    }

    fn permit(&mut self, now: Instant) -> Option<Ticket> {
        match self.breaker.permit(&self.configuration, now, &mut self.draw) {
            Permit::Granted(ticket) => Some(ticket),
            Permit::Rejected { .. } => None,
        }
    }

    /// A call that was not permitted has no outcome.
    fn report_outcome(&mut self, ticket: Option<Ticket>, ended: Ended, now: Instant) {
        if let Some(ticket) = ticket {
            self.breaker.outcome(&self.configuration, ticket, ended, now, &mut self.draw);
        }
    }

    fn ended(&mut self, index: usize, id: &Name) -> Result<(Instant, Option<Ticket>), LineError> {
        let unknown = || {
            LineError::new(format!("steps[{index}].id"), format!("no call `{}` is under way", id.0))
        };
        self.begun.remove(id).ok_or_else(unknown)
    }

    /// If a step does not say how long a call took: a millisecond, and for a slow call just more
    /// than the limit.
    fn outcome_of(&self, outcome: EndOutcome, took: Option<Duration>) -> Ended {
        let (outcome, default) = match outcome {
            EndOutcome::Ok => (BreakerOutcome::Success, Duration::from_millis(1)),
            EndOutcome::Fail => (BreakerOutcome::Failure, Duration::from_millis(1)),
            EndOutcome::Slow => (
                BreakerOutcome::Success,
                self.configuration.slow_call.saturating_add(Duration::from_nanos(1)),
            ),
        };
        Ended { outcome, took: took.unwrap_or(default) }
    }
}
