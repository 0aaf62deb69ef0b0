//! What a proxy does around its calls: health checks of the replicas, the queue for connections,
//! and where a retry may go.

use hms_machine::{
    AgentId, Call, CallEnd, CallId, CallOutcome, Cause, Component, Directory, Duration, Instant,
    Reason, Record, ServiceId,
};

use super::{Calls, Cx, Placement};
use crate::balancing::{CheckAction, RetryTarget};
use crate::node::cluster_view::ClusterView;
use crate::node::message::StackMessage;
use crate::overload::{Attempt, RetryConfiguration};

/// An attempt that times out this close to its call's deadline was ended by that deadline. The
/// margin covers the drift of the node's clock.
const AT_DEADLINE: Duration = Duration::from_millis(1);

/// A queued call fails this long before its deadline: a driver ends a call at once that is put off
/// until its deadline or later.
const BEFORE_DEADLINE: Duration = Duration::from_millis(1);

impl Calls {
    /// Narrows the gathered candidates to those that a retry may go to.
    pub(super) fn narrow_for_retry(&mut self, placement: Placement, retry_target: RetryTarget) {
        let Some(open) = placement
            .call
            .and_then(|call| self.open.get(&call))
            .filter(|open| !open.tried.is_empty())
        else {
            return;
        };
        let is_untried = |agent: AgentId| !open.tried.contains(&agent);
        match retry_target {
            // Balancing itself decides about the replica of the previous attempt.
            RetryTarget::Other | RetryTarget::Any => {}
            RetryTarget::Untried => {
                if self
                    .candidates
                    .iter()
                    .any(|candidate| candidate.eligible && is_untried(candidate.agent))
                {
                    self.candidates.retain(|candidate| is_untried(candidate.agent));
                }
            }
            RetryTarget::UntriedOnly => {
                self.candidates.retain(|candidate| is_untried(candidate.agent))
            }
            RetryTarget::Same => {
                if let Some(mut same) =
                    self.candidates.iter().copied().find(|candidate| !is_untried(candidate.agent))
                {
                    same.eligible = true;
                    self.candidates.clear();
                    self.candidates.push(same);
                }
            }
        }
    }

    /// The rules for the retry of this attempt: with `retry.turnaround`, most retries have no
    /// backoff.
    pub(super) fn retry_rules(
        &self,
        end: CallEnd,
        view: ClusterView<'_>,
        now: Instant,
    ) -> RetryConfiguration {
        let errors = self.open[&end.call].retries_status;
        let rules = RetryConfiguration { errors, ..view.configuration.retry };
        if !rules.turnaround {
            return rules;
        }
        let replicas = view.directory.services[end.service.index()].agents.len();
        let healthy = (0..replicas)
            .filter(|position| self.callees[end.service].is_healthy(*position, now))
            .count();
        let same_replica =
            view.configuration.balancing.retry_target == RetryTarget::Same || healthy <= 1;
        if end.outcome == CallOutcome::Refused && same_replica {
            rules
        } else {
            RetryConfiguration { pause: Duration::ZERO, ..rules }
        }
    }

    /// Keeps the connection of a failed attempt for its retry, if one follows. Without a
    /// redispatch, HAProxy gives the slot to no queued request (`stream_choose_redispatch`).
    #[cold]
    pub(super) fn reserve_connection(&mut self, call: CallId, position: usize) {
        if let Some(open) = self.open.get_mut(&call)
            && open.in_flight.is_empty()
        {
            open.reserved = Some(position);
            self.callees[open.service].connections.acquire(position);
        }
    }

    /// Whether an attempt has to wait for a connection: there are replicas that could take it, but
    /// all are at their limit.
    pub(super) fn must_queue(
        &mut self,
        placement: Placement,
        view: ClusterView<'_>,
        now: Instant,
    ) -> bool {
        if !self.callees[placement.service].connections.is_limited() {
            return false;
        }
        self.gather_candidates(placement, &[], view, now);
        self.saturated && !self.candidates.iter().any(|candidate| candidate.eligible)
    }

    /// Puts an attempt into the queue. The driver asks about it again when it has waited too long.
    #[cold]
    pub(super) fn enqueue(
        &mut self,
        call: Call,
        paid: Option<Attempt>,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        cx.because(Reason::CallerBulkhead);
        let Some(open) = self.open.get_mut(&call.id) else { return };
        open.paid = paid;
        let left = call.deadline.saturating_since(cx.now).saturating_sub(BEFORE_DEADLINE);
        let timeout = if left.is_zero() {
            None
        } else {
            self.callees[call.service].connections.enqueue(call.id)
        };
        let Some(timeout) = timeout else { return self.fall_back_or_give_up(call.id, view, cx) };
        open.queued = Some(Box::new(call));
        cx.retry(call.id, timeout.min(left));
    }

    /// Sends queued attempts while there are free connections.
    #[inline]
    pub(super) fn serve_queue(
        &mut self,
        service: ServiceId,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        if self.callees[service].connections.first().is_some() {
            self.send_queued(service, view, cx);
        }
    }

    #[cold]
    fn send_queued(&mut self, service: ServiceId, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        while let Some(id) = self.callees[service].connections.first() {
            let open = &self.open[&id];
            let call = **open.queued.as_ref().expect("a call leaves the queue when it is closed");
            // Its caller has crashed, or the driver would have asked about it again.
            if call.deadline <= cx.now {
                self.close_call(id);
                continue;
            }
            // The attempt takes the connection that has become free, whichever replica it has tried
            // before.
            let placement =
                Placement { previous: None, call: None, paid: open.paid, ..Placement::of(&call) };
            self.gather_candidates(placement, &[], view, cx.now);
            if !self.candidates.iter().any(|candidate| candidate.eligible) {
                return;
            }
            if let Some(open) = self.open.get_mut(&id) {
                open.paid = None;
            }
            let Some(placed) = self.place_attempt(placement, &[], view, cx) else { return };
            self.callees[service].connections.dequeue(id);
            self.send_attempt(id, placed, cx);
        }
    }

    /// Passes the outcome of an attempt to the health checks. `retried`: another attempt follows.
    pub(super) fn check_outcome(
        &mut self,
        end: CallEnd,
        (service, position): (ServiceId, usize),
        retried: bool,
        errors_count: bool,
        cx: &mut Cx<'_>,
    ) {
        let callee = &mut self.callees[service];
        let ok = end.outcome == CallOutcome::Ok;
        // HAProxy retries a response before it looks at it; only a failed connection counts first
        // (`http_wait_for_response`).
        if (!retried || end.outcome == CallOutcome::Refused)
            && callee.active.observe(position, ok).is_some()
        {
            record_health(end.agent, Some(Cause::Errors), cx);
        }
        let failed = match end.outcome {
            CallOutcome::Ok => false,
            CallOutcome::Error => errors_count,
            CallOutcome::Refused | CallOutcome::Reset => true,
            // If the client gives up first, nginx logs status 499 and does not blame the server.
            CallOutcome::TimedOut => end.deadline.saturating_since(cx.now) > AT_DEADLINE,
        };
        if let Some(is_up) = callee.passive.ended(position, failed, cx.now) {
            record_health(end.agent, (!is_up).then_some(Cause::Errors), cx);
        }
    }

    /// Sends the active health checks that are due, and counts those that have timed out.
    pub(super) fn on_checks_timeout(&mut self, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        for (service, callee) in self.callees.iter_mut() {
            let agents = &view.directory.services[service.index()].agents;
            callee.active.on_timeout(cx.now, |position, action| {
                act_on_check(agents[position], action, view, cx)
            });
        }
        self.schedule_checks();
    }

    /// The response to the health check that was sent at `sent` has arrived.
    pub(crate) fn checked(
        &mut self,
        agent: AgentId,
        sent: Instant,
        ok: bool,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Health);
        let service = view.directory.agents[agent.index()].service;
        let Ok(position) = view.directory.services[service.index()].agents.binary_search(&agent)
        else {
            return;
        };
        let mut changed = Vec::new();
        for (service, callee) in self.callees.iter_mut().filter(|(called, _)| *called == service) {
            if let Some(action) = callee.active.checked(position, sent, ok, cx.now) {
                act_on_check(agent, action, view, cx);
                changed.push(service);
            }
        }
        for service in changed {
            self.serve_queue(service, view, cx);
        }
        self.schedule_checks();
    }

    pub(super) fn schedule_checks(&mut self) {
        self.check_at =
            self.callees.iter_mut().filter_map(|(_, callee)| callee.active.deadline()).min();
    }

    /// Replicas were added or removed. Nothing is kept of what was seen of removed ones.
    pub(crate) fn redeploy(&mut self, directory: &Directory, now: Instant) {
        for (service, callee) in self.callees.iter_mut() {
            let agents = &directory.services[service.index()].agents;
            callee.outliers.resize(agents.len());
            callee.active.resize(agents.len(), now);
            callee.passive.resize(agents.len());
            callee.connections.grow(agents.len());
            callee.last = callee.last.filter(|last| agents.contains(last));
        }
        self.schedule_checks();
    }

    /// A replica has a new pod, which is not ejected for the failures of the old one.
    pub(crate) fn replace(&mut self, agent: AgentId, directory: &Directory) {
        let service = directory.agents[agent.index()].service;
        if let Some(callee) = self.callees.get_mut(service)
            && let Ok(position) = directory.services[service.index()].agents.binary_search(&agent)
        {
            callee.outliers.replace(position);
        }
    }

    /// The start of the cluster is over. Its failures are forgotten before the next call is placed.
    pub(crate) fn cluster_started(&mut self) {
        self.forgets_start = true;
    }

    /// Closes breakers, readmits replicas and refills budgets.
    #[cold]
    pub(super) fn forget_failures(&mut self, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        let now = cx.now;
        self.breakers.forget_failures(now, |key, transition| {
            super::record_transition(key, Some(transition), cx)
        });
        for (service, callee) in self.callees.iter_mut() {
            let agents = &view.directory.services[service.index()].agents;
            callee.forget_failures(|position| record_health(agents[position], None, cx));
        }
    }
}

fn act_on_check(agent: AgentId, action: CheckAction, view: ClusterView<'_>, cx: &mut Cx<'_>) {
    match action {
        CheckAction::Send => {
            cx.send(view.assignments.node_of(agent), StackMessage::Check { agent, sent: cx.now })
        }
        CheckAction::Down => record_health(agent, Some(Cause::Hang), cx),
        CheckAction::Up => record_health(agent, None, cx),
    }
}

/// Records that a replica gets no more calls for this cause, or with `None` that it gets calls
/// again.
#[cold]
pub(super) fn record_health(agent: AgentId, cause: Option<Cause>, cx: &mut Cx<'_>) {
    if let Some(cause) = cause {
        cx.record(Record::AgentDegraded { agent, cause });
        cx.record(Record::Ejected(agent));
    } else {
        cx.record(Record::AgentHealthy(agent));
        cx.record(Record::Readmitted(agent));
    }
}
