//! Follows each call across the records of its nodes, counts how it ended, and finds who is to
//! blame.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, CallOutcome, Duration, Instant, NodeId, Reason, ServiceId};
use hms_sim::world::{Blame, Ended, Ending, Flow, Recorder, ServiceTally, Stage};

use super::Collector;
use crate::observation::{AttemptId, CallStep, Source};

/// The calls in progress, by node and number.
pub(super) type Calls = SortedMap<(NodeId, u64), Call>;

pub(super) struct Call {
    service: ServiceId,
    source: Source,
    started: Instant,
    /// Of its last attempt.
    blame: Option<Blame>,
    /// What has happened to its attempts on other nodes, by ordinal.
    attempts: SortedMap<u32, Elsewhere>,
    /// Ordinals of the attempts that it no longer waits for.
    ended: Vec<u32>,
}

#[derive(Default)]
struct Elsewhere {
    dropped: bool,
    /// Its refusal, or the first call for it that failed.
    failed: Option<Blame>,
    /// The first call for it that got a fallback response.
    degraded: Option<Blame>,
}

impl Call {
    /// `None` during the warm-up, and for the questions of an agent that starts.
    fn tally<'a>(&self, recorder: &'a mut Recorder) -> Option<&'a mut ServiceTally> {
        recorder
            .reasons
            .tally(self.service, self.started)
            .filter(|_| !matches!(self.source, Source::Startup))
    }
}

impl Collector<'_> {
    /// `None` if the step does not count, for example because its call has ended.
    pub(super) fn call(&mut self, node: NodeId, step: CallStep) -> Option<()> {
        match step {
            CallStep::Began { call, service, source } => {
                let began = Call {
                    service,
                    source,
                    started: self.now,
                    blame: None,
                    attempts: SortedMap::new(),
                    ended: Vec::new(),
                };
                if let Some(tally) = began.tally(&mut self.recorder) {
                    tally.calls += 1;
                }
                self.calls.insert((node, call), began);
                match source {
                    Source::Load { load, .. } => self.recorder.request_started(load, self.now),
                    Source::Request(_) => {
                        self.recorder.request_log.begin(Flow::Service(service), self.now)
                    }
                    Source::Startup => {}
                }
            }
            CallStep::NotSent { call, reason, refused } => {
                let call = self.calls.get_mut(&(node, call))?;
                call.blame = Some(Blame::new(call.service, reason));
                if refused {
                    self.recorder.harm.count(self.now, call.service, None, Ended::Failed);
                }
                call.tally(&mut self.recorder)?.fail(reason);
            }
            CallStep::Repeated { call, hedge } => {
                let tally = self.calls.get(&(node, call))?.tally(&mut self.recorder)?;
                *(if hedge { &mut tally.hedges } else { &mut tally.retries }) += 1;
            }
            CallStep::Dropped(attempt) => self.elsewhere(attempt)?.dropped = true,
            CallStep::Refused(attempt, reason) => {
                self.elsewhere(attempt)?.failed =
                    Some(Blame::new(self.calls.get(&attempt.call)?.service, reason))
            }
            CallStep::AttemptEnded { attempt, agent, to, outcome, elapsed, held } => {
                let tally = self.attempt_ended(attempt, agent, to, outcome)?;
                let stage = if held.is_some() { Stage::Network } else { Stage::NoResponse };
                tally.spend(stage, elapsed.saturating_sub(held.unwrap_or(Duration::ZERO)));
            }
            CallStep::Paused { call, backoff } => self
                .calls
                .get(&(node, call))?
                .tally(&mut self.recorder)?
                .spend(Stage::Backoff, backoff),
            CallStep::Dequeued { call, not_waited } => self
                .calls
                .get(&(node, call))?
                .tally(&mut self.recorder)?
                .take_back(Stage::Backoff, not_waited),
            CallStep::Ended { call, succeeded, degraded, stopped, awaited } => {
                let call = self.calls.remove(&(node, call))?;
                let blame = call.blame.unwrap_or(Blame::new(call.service, Reason::Deadline));
                let ending = match (succeeded, degraded) {
                    (true, false) => Ending::Succeeded,
                    (true, true) => Ending::Degraded,
                    (false, _) => Ending::Failed,
                };
                self.call_ended(
                    &call,
                    ending,
                    Blame { stopped: stopped.or(blame.stopped), ..blame },
                    awaited,
                );
            }
        }
        Some(())
    }

    /// Whether the caller still waits for the response to this attempt.
    pub(super) fn is_awaited(&self, attempt: AttemptId) -> bool {
        self.calls.get(&attempt.call).is_some_and(|call| !call.ended.contains(&attempt.ordinal))
    }

    fn elsewhere(&mut self, attempt: AttemptId) -> Option<&mut Elsewhere> {
        Some(self.calls.get_mut(&attempt.call)?.attempts.entry(attempt.ordinal).or_default())
    }

    fn attempt_ended(
        &mut self,
        attempt: AttemptId,
        agent: AgentId,
        to: NodeId,
        outcome: CallOutcome,
    ) -> Option<&mut ServiceTally> {
        let call = self.calls.get_mut(&attempt.call)?;
        let service = call.service;
        let elsewhere = call.attempts.remove(&attempt.ordinal).unwrap_or_default();
        call.ended.push(attempt.ordinal);
        let own = |reason| Some(Blame::new(service, reason));
        let failure = match outcome {
            CallOutcome::Ok => None,
            CallOutcome::Error | CallOutcome::Refused => elsewhere.failed.or(own(Reason::Error)),
            CallOutcome::Reset => own(Reason::Reset),
            CallOutcome::TimedOut if elsewhere.dropped => own(Reason::Network),
            CallOutcome::TimedOut => own(self.truth.why_silent(agent, to)),
        };
        call.blame = failure.or(elsewhere.degraded);
        let ended = failure.map_or(Ended::Succeeded, |blame| {
            if blame.reason == Reason::Network { Ended::Lost } else { Ended::Failed }
        });
        self.recorder.harm.count(self.now, service, Some(agent), ended);
        let tally = call.tally(&mut self.recorder)?;
        match failure {
            None => tally.succeeded += 1,
            Some(blame) => {
                tally.fail(if blame.service == service { blame.reason } else { Reason::Dependency })
            }
        }
        Some(tally)
    }

    fn call_ended(&mut self, call: &Call, ending: Ending, blame: Blame, awaited: bool) {
        let flow = Flow::Service(call.service);
        let succeeded = ending == Ending::Succeeded;
        match call.source {
            Source::Load { load, is_closed } => {
                self.recorder.request_ended(load, call.started, self.now, ending, blame, is_closed);
            }
            Source::Request(_) if !succeeded && !awaited => {
                self.recorder.request_log.withdraw(flow, call.started)
            }
            Source::Request(parent) => {
                self.recorder.request_log.end(flow, call.started, self.now, succeeded);
                if let Some(parent) = self.elsewhere(parent).filter(|_| !succeeded) {
                    (if ending == Ending::Failed {
                        &mut parent.failed
                    } else {
                        &mut parent.degraded
                    })
                    .get_or_insert(blame);
                }
            }
            Source::Startup => {}
        }
    }

    /// The callers on a host that was killed wait for nothing any more.
    pub(super) fn withdraw_calls(&mut self, node: NodeId) {
        for (_, call) in self.calls.remove_if(|(caller, _), _| *caller == node) {
            if let Source::Request(_) = call.source {
                self.recorder.request_log.withdraw(Flow::Service(call.service), call.started);
            }
        }
    }
}
