//! The inputs of calls and requests. Each handler updates the deadlines that it may have moved.

use hms_machine::{AgentId, Call, CallEnd, CallOutcome, Component, Duration, Request, RequestId};

use super::deadlines::Earliest;
use super::{Cx, Node};
use crate::overload::RequestEnd;

impl Node {
    pub(super) fn on_call(&mut self, call: Call, cx: &mut Cx<'_>) {
        let (calls, view) = self.calls_and_view();
        calls.begin(call, view, cx);
        self.deadlines.calls = Earliest::of(self.calls.deadline());
    }

    pub(super) fn on_call_ended(&mut self, end: CallEnd, cx: &mut Cx<'_>) {
        if end.outcome == CallOutcome::TimedOut {
            self.check_unresponsive(end.agent, cx);
        }
        let (calls, view) = self.calls_and_view();
        calls.ended(end, view, cx);
        self.deadlines.calls = Earliest::of(self.calls.deadline());
        if self.coordination.is_some() {
            self.report_open_breakers(cx);
        }
    }

    pub(super) fn on_request(&mut self, request: Request, cx: &mut Cx<'_>) {
        self.requests.arrived(request, &self.configuration, &self.directory, cx);
        cx.set_releases_worker(self.configuration.state.release_workers);
        let was_refused = cx.reason().is_some();
        if was_refused {
            self.sample_latency(request.agent, f32::INFINITY);
        }
    }

    pub(super) fn on_request_ended(
        &mut self,
        request: RequestId,
        agent: AgentId,
        outcome: CallOutcome,
        (waited, elapsed): (Duration, Duration),
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Overload);
        let end = RequestEnd { outcome, elapsed, waited, without_worker: cx.time_without_worker() };
        if let Some(script) = &self.configuration.script {
            self.requests.scripted.ended(script, (agent, request), end, cx);
        }
        self.requests.ended(request, agent, end, cx.now);
        if outcome == CallOutcome::Ok && self.recovery.is_verifying(agent) {
            self.with_situation(|recovery, situation| {
                recovery.handle_success(agent, situation, cx)
            });
            self.update_deadlines();
        }
    }
}
