//! Lets a script permit attempts, see their responses, and decide about retries.
//!
//! These functions share their state with `route`: there is one for each service that is called.
//! `observe` sees each attempt that `route` has placed exactly once.

use hms_machine::{AgentId, Call, CallEnd, Instant, Purpose, Reason};
use hms_script::{Asker, Attempt, Decision, Response, Script};

use super::{Callee, Calls, Cx};
use crate::node::cluster_view::ClusterView;

const PERMIT: Purpose = Purpose::named("script/permit");
const OBSERVE: Purpose = Purpose::named("script/observe");
const RETRY: Purpose = Purpose::named("script/retry");

impl Calls {
    /// Whether the script has refused an attempt. The call then goes on as after an open breaker.
    #[inline(never)]
    pub(super) fn is_refused_by(
        &mut self,
        script: &Script,
        call: &Call,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> bool {
        let callee = &mut self.callees[call.service];
        let attempt = Attempt {
            now: cx.now,
            retry: call.attempt > 0,
            priority: call.priority,
            root: cx.call_site().map_or(call.trace, |site| site.root),
        };
        let decided = script.permit(&attempt, &mut callee.pool.script_state, Asker::of(cx, PERMIT));
        if decided.inspect_err(|mistake| cx.abort(mistake)).unwrap_or(false) {
            return false;
        }

        callee.refund(self.open.get_mut(&call.id).and_then(|open| open.paid.take()));
        cx.because(Reason::Unstated);
        self.on_attempt_denied(call, view, cx);
        true
    }

    /// Shows the script the end of an attempt that was `sent` then.
    #[inline(never)]
    pub(super) fn show_response(
        &mut self,
        script: &Script,
        end: CallEnd,
        sent: Instant,
        cx: &mut Cx<'_>,
    ) {
        if !script.takes(Decision::Observe) {
            return;
        }
        let state = &mut self.callees[end.service].pool.script_state;
        let seen = script.observe(&response(end, sent, cx), state, Asker::of(cx, OBSERVE));
        seen.unwrap_or_else(|mistake| cx.abort(&mistake));
    }

    /// Shows a script the attempts that it has routed, and that were given up.
    #[cold]
    pub(super) fn show_cancelled(&mut self, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        for (service, attempt) in self.cancelled.drain(..) {
            self.callees[service].show_cancelled((attempt.to.replica, attempt.sent), view, cx);
        }
    }

    /// As [`Calls::on_attempt_failed`], with the script in place of the rules and the budget.
    #[inline(never)]
    pub(super) fn retry_by(
        &mut self,
        script: &Script,
        end: CallEnd,
        sent: Instant,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        if cx.call_site().is_none_or(|site| site.may_retry) && cx.now < end.deadline {
            let state = &mut self.callees[end.service].pool.script_state;
            let decided = script.retry(&response(end, sent, cx), state, Asker::of(cx, RETRY));
            if let Ok(Some(backoff)) = decided.inspect_err(|mistake| cx.abort(mistake)) {
                return cx.retry(end.call, backoff);
            }
        }
        self.fall_back_or_give_up(end.call, view, cx);
    }
}

impl Callee {
    /// Tells a script that an attempt which it has routed to a replica has no outcome.
    #[cold]
    pub(super) fn show_cancelled(
        &mut self,
        attempt: (AgentId, Instant),
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let router = view.configuration.script_for(Decision::Route);
        let Some(script) = router.filter(|script| script.takes(Decision::Observe)) else { return };
        let state = &mut self.pool.script_state;
        let seen = script.observe_cancelled(attempt, cx.now, state, Asker::of(cx, OBSERVE));
        seen.unwrap_or_else(|mistake| cx.abort(&mistake));
    }
}

fn response(end: CallEnd, sent: Instant, cx: &Cx<'_>) -> Response {
    Response { now: cx.now, sent, end, attached: cx.attachment().map(Into::into) }
}
