//! Finds the replica for an attempt, and gets the attempt admitted by limits, breakers and the
//! retry budget.

use hms_machine::protocol::is_envoy;
use hms_machine::{
    AgentId, Call, CallId, CallOutcome, Draw, Duration, Instant, Purpose, Reason, ServiceId,
};

use super::failures::is_essential;
use super::{Calls, Cx, Seen, TRIP, record_transition};
use crate::balancing::{BalancingConfiguration, Candidate, RetryTarget, Turn};
use crate::beliefs::failed_links::Reach;
use crate::beliefs::peers::Standing;
use crate::breaker::{BreakerKey, BreakerPhase, BreakerScope, Permit};
use crate::collections::VecMap;
use crate::node::callee::{Dispatched, Gate};
use crate::node::cluster_view::ClusterView;
use crate::overload::Attempt;

const ROUTE: Purpose = Purpose::named("stack/route");
const ADMISSION: Purpose = Purpose::named("stack/leave");
const RESORT: Purpose = Purpose::named("stack/resort");

impl Calls {
    /// Finds a replica for an attempt and gets it admitted by limits, breaker and budget.
    pub(super) fn place_attempt(
        &mut self,
        placement: Placement,
        except: &[(AgentId, Dispatched)],
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> Option<(AgentId, Dispatched)> {
        let service = placement.service;
        let agents = &view.directory.services[service.index()].agents;
        let free = self.may_take_any(placement, except, view);
        if !free {
            self.gather_candidates(placement, except, view, cx.now);
        }
        let hopeless = if free {
            agents.is_empty()
        } else {
            !self.candidates.iter().any(|candidate| candidate.eligible)
        };
        let permit = match self.callees[service].acquire_permit(
            hopeless,
            cx.now,
            &mut cx.draw_at(ADMISSION, placement.ordinal),
        ) {
            Ok(permit) => permit,
            Err(reason) => {
                cx.because(reason);
                self.refund_retry(placement.paid, service);
                return None;
            }
        };
        let found = self.pick_past_breakers(placement, except, free, view, cx);
        let Some((agent, gate)) = found.or_else(|| self.last_resort(placement, except, view, cx))
        else {
            cx.because(if self.breakers.all_closed() {
                Reason::NoReplica
            } else {
                Reason::Breaker
            });
            self.callees[service].withdraw(permit);
            self.refund_retry(placement.paid, service);
            return None;
        };
        let callee = &mut self.callees[service];
        // A retry that has to go to the same replica takes no turn.
        if placement.previous.is_none()
            || view.configuration.balancing.retry_target != RetryTarget::Same
        {
            callee.last = Some(agent);
        }
        let position = agents.binary_search(&agent).expect("a service lists its agents in order");
        callee.connections.acquire(position);
        callee.passive.dispatched(position, cx.now);
        let pass = callee.outliers.dispatched(position, cx.now);
        let budget = placement.paid.unwrap_or_else(|| callee.budget.sent(cx.now));
        let seen = self.seen.get_or_default(agent);
        seen.outstanding += 1;
        Some((
            agent,
            Dispatched {
                node: seen.destination(agent, view),
                position,
                permit,
                gate,
                pass,
                budget,
            },
        ))
    }

    /// Picks a replica whose breaker permits the call. `free`: all replicas are eligible; otherwise
    /// the candidates have been gathered.
    fn pick_past_breakers(
        &mut self,
        placement: Placement,
        except: &[(AgentId, Dispatched)],
        mut free: bool,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> Option<(AgentId, Gate)> {
        let configuration = &view.configuration.breaker;
        let mut draw = cx.draw_at(ROUTE, placement.ordinal);
        loop {
            // If all eligible replicas are behind breakers, the ineligible ones are not called
            // instead.
            if !free
                && self.blocked_by_breaker
                && !self.candidates.iter().any(|candidate| candidate.eligible)
            {
                return None;
            }
            let agent = self.pick_replica(placement, free, view, cx.now, &mut draw)?;
            let key = BreakerKey::of(configuration, placement.service, agent);
            let decision = self.breakers.permit(
                configuration,
                key,
                cx.now,
                &mut cx.draw_at(TRIP, placement.ordinal),
            );
            record_transition(key, decision.transition, cx);
            if let Permit::Granted(ticket) = decision.permit {
                return Some((agent, Gate::Breaker(key, ticket)));
            }
            if configuration.scope == BreakerScope::Service {
                return None;
            }
            if std::mem::take(&mut free) {
                self.gather_candidates(placement, except, view, cx.now);
            }
            let was_eligible = self
                .candidates
                .iter()
                .any(|candidate| candidate.agent == agent && candidate.eligible);
            if was_eligible {
                self.blocked_by_breaker = true;
            }
            self.candidates.retain(|candidate| candidate.agent != agent);
        }
    }

    /// Picks the best replica regardless of breakers, for as many calls as the service serves and
    /// a few more. Where all replicas are behind breakers, failures of some must not cost the
    /// successes of the others.
    #[cold]
    fn last_resort(
        &mut self,
        placement: Placement,
        except: &[(AgentId, Dispatched)],
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> Option<(AgentId, Gate)> {
        self.gather_candidates(Placement { regardless: true, ..placement }, except, view, cx.now);
        let agent = self.pick_replica(
            placement,
            false,
            view,
            cx.now,
            &mut cx.draw_at(ROUTE, placement.ordinal),
        )?;
        let draw = &mut cx.draw_at(RESORT, placement.ordinal);
        let idle = self.seen.get(&agent).is_none_or(|seen| seen.outstanding == 0);
        let may_probe = idle || is_essential(placement.service, view, cx);
        self.callees[placement.service]
            .resort(may_probe, cx.now, draw)
            .then_some((agent, Gate::Resort))
    }

    /// Returns the budget's token for a retry that does not take place.
    pub(super) fn refund_retry(&mut self, paid: Option<Attempt>, service: ServiceId) {
        if let Some(attempt) = paid {
            self.callees[service].budget.ended(attempt, CallOutcome::Refused);
        }
    }

    /// Whether all replicas of a service are eligible, so that they need not be examined one by
    /// one.
    fn may_take_any(
        &self,
        placement: Placement,
        except: &[(AgentId, Dispatched)],
        view: ClusterView<'_>,
    ) -> bool {
        let service = placement.service;
        let all = view.directory.services[service.index()].agents.len();
        except.is_empty()
            && placement.not_in.is_none()
            && placement.connected.is_none()
            && view.configuration.balancing.takes_any(placement.previous)
            && view.peers.count(service, Standing::Ready) as usize == all
            && !view.peers.failed_links.avoids_any()
            && self.callees[service].takes_any()
            && self.breakers.all_closed()
    }

    /// Collects the replicas that are not behind an open breaker.
    #[inline(never)]
    pub(super) fn gather_candidates(
        &mut self,
        placement: Placement,
        except: &[(AgentId, Dispatched)],
        view: ClusterView<'_>,
        now: Instant,
    ) {
        let limits = self.eligibility(placement, view, now);
        let callee = &self.callees[placement.service];
        let balancing = &view.configuration.balancing;
        let all_closed = placement.regardless || self.breakers.all_closed();
        self.candidates.clear();
        self.blocked_by_breaker = false;
        self.saturated = false;
        for (position, agent) in
            view.directory.services[placement.service.index()].agents.iter().enumerate()
        {
            if placement.connected.is_some_and(|connected| connected != *agent) {
                continue;
            }
            let key = BreakerKey { service: placement.service, agent: Some(*agent) };
            let behind_open = !all_closed
                && self.breakers.phase(&view.configuration.breaker, key, now) == BreakerPhase::Open;
            // A connection outlasts its endpoint.
            let (standing, reach) = if balancing.discovery && placement.connected.is_none() {
                view.standing_for_calls(*agent)
            } else {
                (Standing::Ready, Reach::Steady)
            };
            // A replica that is no endpoint is unknown to the caller, even in a panic. A standby
            // would refuse the call.
            let is_unlisted = standing == Standing::Out
                && (view.configuration.endpoints.enabled
                    || view.directory.leases().contains_key(&placement.service));
            if is_unlisted || except.iter().any(|(known, _)| known == agent) {
                continue;
            }
            let zone = view.directory.nodes[view.assignments.node_of(*agent).index()].zone;
            let fits = placement.not_in != Some(zone);
            let eligible = fits
                && standing <= limits.standing
                && reach <= limits.reach
                && callee.is_healthy(position, now);
            if !behind_open && callee.connections.has_room(position) {
                self.candidates.push(candidate(
                    &self.seen,
                    *agent,
                    eligible,
                    zone == self.zone,
                    (balancing, now),
                ));
            } else if eligible && behind_open {
                self.blocked_by_breaker = true;
            } else if eligible {
                self.saturated = true;
            }
        }
        self.narrow_for_retry(placement, balancing.retry_target);
        self.narrow_ineligible(placement, view);
    }

    /// Picks one of the gathered candidates, or of all replicas if the choice is `free`.
    fn pick_replica(
        &self,
        placement: Placement,
        free: bool,
        view: ClusterView<'_>,
        now: Instant,
        draw: &mut Draw,
    ) -> Option<AgentId> {
        let draws_twice = |system: &String| system == "haproxy" || is_envoy(system);
        let turn = Turn {
            previous: placement.previous,
            last: self.callees[placement.service].last,
            independent_draws: view.configuration.systems.iter().any(draws_twice),
        };
        let balancing = &view.configuration.balancing;
        if !free {
            return balancing.pick(&self.candidates, turn, draw);
        }
        let agents = &view.directory.services[placement.service.index()].agents;
        // Zones play no part in a free choice.
        let fades = (balancing, now);
        balancing.choose(
            agents.len(),
            |position| candidate(&self.seen, agents[position], true, false, fades),
            turn,
            draw,
        )
    }
}

fn candidate(
    seen: &VecMap<AgentId, Seen>,
    agent: AgentId,
    eligible: bool,
    zone_local: bool,
    (balancing, now): (&BalancingConfiguration, Instant),
) -> Candidate {
    let Seen { outstanding, latency, errors, .. } = seen.get(&agent).copied().unwrap_or_default();
    // The latency fades only without calls under way. So one call tries a slow replica again, and
    // the others avoid it until that call has completed.
    let latency = match outstanding {
        _ if !balancing.uses_latency() => Duration::ZERO,
        0 => latency.faded(balancing.decay, now),
        _ => latency.value(),
    };
    Candidate { agent, eligible, outstanding: errors.weigh(outstanding, now), latency, zone_local }
}

/// An attempt that wants a replica.
#[derive(Clone, Copy)]
pub(super) struct Placement {
    pub(super) service: ServiceId,
    /// Position of its draws in the streams.
    pub(super) ordinal: u64,
    /// The call, if its earlier attempts limit where this one may go.
    pub(super) call: Option<CallId>,
    pub(super) previous: Option<AgentId>,
    /// See [`hms_machine::CallSite::connected`].
    pub(super) connected: Option<AgentId>,
    pub(super) not_in: Option<u32>,
    pub(super) paid: Option<Attempt>,
    /// Whether open breakers are ignored.
    pub(super) regardless: bool,
}

impl Placement {
    /// An attempt that may go to any replica of a service.
    pub(super) fn any(service: ServiceId, ordinal: u64) -> Self {
        Placement {
            service,
            ordinal,
            call: None,
            previous: None,
            connected: None,
            not_in: None,
            paid: None,
            regardless: false,
        }
    }

    /// The attempt that the driver asks about.
    pub(super) fn of(call: &Call) -> Self {
        let ordinal = call.trace.wrapping_add(u64::from(call.attempt));
        Placement {
            call: Some(call.id),
            previous: call.previous,
            ..Placement::any(call.service, ordinal)
        }
    }
}
