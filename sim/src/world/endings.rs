//! What comes after a failed attempt of a call, and how its caller learns of the end.

use hms_machine::{Machine, Reason};

use super::caches::CachedRead;
use super::calls::{CallState, Caller, Ending};
use super::event::CallKey;
use super::reasons::{Blame, Stage};
use super::traffic::EndedCall;
use super::{Kernel, World};
use crate::call::NextStep;

impl<M: Machine> World<M> {
    /// Goes on after an attempt that has failed or was not sent.
    #[inline(never)]
    pub(super) fn take_next_step(&mut self, key: CallKey, kernel: &mut Kernel) {
        // A proxy that has queued the call will send it, whatever has become of its caller.
        let call = &self.calls[key];
        let stays_queued = call.machine.spec().site.outlives_caller
            && call.machine.not_sent().is_some_and(|not_sent| not_sent.is_put_off());
        if !call.is_abandoned && !stays_queued && !self.caller_waits(call.caller) {
            return self.end_call(key, Ending::Failed, kernel);
        }
        let now = kernel.now();
        let call = &mut self.calls[key];
        // Nothing stands in for the question whether a service is there.
        let fallbacks = call.counts().then_some(&self.scenario.services[call.service().index()]);
        match call.machine.next_step(now, &self.streams, fallbacks) {
            NextStep::WaitUntil(until) => {
                if let Some(tally) = self.tally_of(key) {
                    tally.spend(Stage::Backoff, until.saturating_since(now));
                }
                // By way of the queue even without a backoff: any number of retries at one instant
                // must not nest.
                self.set_call_timer(key, kernel);
            }
            NextStep::FallbackResponse => self.end_call(key, Ending::Degraded, kernel),
            NextStep::Fail => self.end_call(key, Ending::Failed, kernel),
        }
    }

    pub(super) fn end_call(&mut self, key: CallKey, ending: Ending, kernel: &mut Kernel) {
        let Some(call) = self.calls.remove(key) else { return };
        kernel.free_timer(call.timer);
        self.note_call_ended(&call, ending == Ending::Failed, kernel.now());
        if !call.is_abandoned {
            self.tell_caller(&call, ending, kernel);
        }
    }

    /// Fails a call for its caller, while it goes on in a proxy.
    #[cold]
    pub(super) fn abandon_call(&mut self, key: CallKey, kernel: &mut Kernel) {
        self.set_call_timer(key, kernel);
        let mut call = self.calls[key].clone();
        self.calls[key].is_abandoned = true;
        if call.machine.first_sent().is_some() {
            call.blame = Some(Blame::new(call.service(), Reason::Late));
            call.lost = false;
        }
        call.footprint(&mut self.recorder.footprint).has_read_deadline = true;
        if let Some(tally) = self.tally_of(key) {
            tally.spend(Stage::Backoff, call.machine.queued_for(kernel.now()));
        }

        if !call.is_abandoned {
            self.tell_caller(&call, Ending::Failed, kernel);
        }
    }

    #[inline(always)]
    fn tell_caller(&mut self, call: &CallState, ending: Ending, kernel: &mut Kernel) {
        if let Some(traffic) = &mut self.recorder.traffic {
            let caller = call.machine.spec().site.caller;
            let callee = call.service();
            let took = kernel.now() - call.started;
            let attempts = call.attempts;
            traffic.call_ended(kernel.now(), EndedCall { caller, callee, took, attempts, ending });
        }
        if self.control.is_measuring() && call.counts() {
            self.control.call_ended(call.service(), kernel.now() - call.started, ending);
        }
        let blame = call.blame.unwrap_or(Blame::new(call.service(), Reason::Unstated));
        match call.caller {
            Caller::Client { load, client } => {
                self.request_ended(load as usize, client, call.started, ending, blame, kernel);
            }
            Caller::Job(job) => {
                let waits = self.jobs.contains_key(job);
                self.recorder.request_log.call_ended(
                    call.service(),
                    call.started,
                    kernel.now(),
                    ending,
                    waits,
                );
                let ending = if waits && self.jobs[job].read != CachedRead::Idle {
                    self.continue_read(job, call, ending, kernel.now())
                } else {
                    ending
                };
                // A request does without an optional call that has failed.
                let ending = if call.optional && ending == Ending::Failed {
                    Ending::Degraded
                } else {
                    ending
                };
                self.job_call_ended(job, ending, (call.lost, blame), kernel);
            }
            Caller::Async { .. } => {
                let waits = self.caller_waits(call.caller);
                if let Some(tally) = self.recorder.reasons.tally(call.service(), call.started) {
                    tally.async_succeeded += u64::from(ending == Ending::Succeeded);
                }
                self.recorder.request_log.call_ended(
                    call.service(),
                    call.started,
                    kernel.now(),
                    ending,
                    waits,
                );
            }
            Caller::Startup { instance, life } => {
                let has_response = ending == Ending::Succeeded;
                self.recorder.symptoms.note_ping(instance, call.service(), has_response);
                self.on_dependency_reply(instance, life, has_response, kernel)
            }
        }
    }

    /// Whether the caller of a call still runs: a dead process does not retry.
    pub(super) fn caller_waits(&self, caller: Caller) -> bool {
        match caller {
            Caller::Client { .. } => true,
            Caller::Job(job) => self.jobs.contains_key(job),
            Caller::Async { instance, life } | Caller::Startup { instance, life } => {
                self.instances[instance.index()].life == life
            }
        }
    }
}
