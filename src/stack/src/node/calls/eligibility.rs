//! Decides how bad a replica may be and still get a call.
//!
//! Callers prefer the replicas on healthy hosts, and among these the ones with the best [`Reach`].
//! The others may well work, so they are used at the first sign of overload or of errors. Only those
//! that are cut off wait until an overload is certain.

use hms_machine::{AgentId, Duration, Instant, ServiceId};
use smallvec::SmallVec;

use super::{Calls, Placement};
use crate::beliefs::failed_links::Reach;
use crate::beliefs::peers::Standing;
use crate::node::cluster_view::ClusterView;

/// Takes the place of `outlier.ejection` while queues grow at the other replicas.
const EJECTION_UNDER_LOAD: Duration = Duration::from_millis(500);

/// The worst replicas that are eligible for an attempt.
#[derive(Clone, Copy)]
pub(super) struct Eligibility {
    pub(super) standing: Standing,
    pub(super) reach: Reach,
}

/// A replica that is believed to take calls, and is not ejected.
struct Replica {
    agent: AgentId,
    standing: Standing,
    reach: Reach,
}

impl Calls {
    /// The limits for this attempt. Notes in the callee which replicas are preferred.
    pub(super) fn eligibility(
        &mut self,
        placement: Placement,
        view: ClusterView<'_>,
        now: Instant,
    ) -> Eligibility {
        let (service, balancing) = (placement.service, &view.configuration.balancing);
        if balancing.spill && self.callees[service].outliers.ejected() > 0 {
            self.shorten_ejections(service, view, now);
        }
        let (callee, agents) =
            (&mut self.callees[service], &view.directory.services[service.index()].agents);
        let healthy =
            agents.iter().enumerate().filter(|(position, _)| callee.is_healthy(*position, now));
        let replicas = healthy.map(|(_, &agent)| {
            let (standing, reach) = view.standing_for_calls(agent);
            Replica { agent, standing, reach }
        });
        let up: SmallVec<[Replica; 16]> =
            replicas.filter(|replica| replica.standing != Standing::Out).collect();
        // An unsteady link is better than a degraded host, which may be what makes it unsteady.
        let rank =
            |replica: &&Replica| (replica.reach == Reach::CutOff, replica.standing, replica.reach);
        let best = up.iter().min_by_key(rank).map_or(Reach::Steady, |replica| replica.reach);
        callee.best_reach = best;
        let preferred = || up.iter().filter(|replica| replica.reach <= best);
        let ready = || preferred().filter(|replica| replica.standing == Standing::Ready);

        let is_retry = view.avoids_errors() && placement.previous.is_some();
        let has_failed = |replica: &Replica| Some(replica.agent) == placement.previous;
        let outstanding =
            |replica: &Replica| self.seen.get(&replica.agent).map_or(0, |seen| seen.outstanding);
        let least = preferred().map(outstanding).min().unwrap_or(0);
        let is_high = balancing.spill && callee.pressure.is_high(now);
        let avoids_some = preferred().count() < up.len();
        let has_errors = |replica: &Replica| {
            self.seen.get(&replica.agent).is_some_and(|seen| seen.errors.are_frequent(now))
        };
        let has_no_good_one =
            ready().all(|replica| has_errors(replica) || (is_retry && has_failed(replica)));
        // A slow network is no overload.
        let (pressure, is_busy) = (&callee.pressure, view.peers.failed_links.is_any_host_busy(now));
        let may_have_queues =
            || (is_busy && pressure.is_slow()) || pressure.is_crowded(least, agents.len());
        // Nor is a timeout while no host is busy.
        let is_overloaded = is_high && (is_busy || pressure.refuses_since(now).is_some());
        let needs_unsteady = avoids_some && (has_no_good_one || is_overloaded || may_have_queues());
        let is_connected = |replica: &&Replica| replica.reach < Reach::CutOff;
        let connected = up.iter().filter(is_connected);
        let needs_cut_off = || {
            connected.clone().map(outstanding).min().is_none_or(|least| {
                pressure.refuses_since(now).is_some()
                    || (is_busy && pressure.are_most_slow())
                    || pressure.is_crowded(least / 2, connected.count())
            })
        };
        let reach = if !needs_unsteady {
            best
        } else if needs_cut_off() {
            Reach::CutOff
        } else {
            Reach::Unsteady
        };
        let count = |standing| view.peers.count(service, standing);
        let ready_have_queues = || {
            let least = ready().map(outstanding).min().unwrap_or(0);
            is_busy && pressure.has_queues(least, agents.len())
        };
        let needs_degraded = needs_unsteady
            || count(Standing::Ready) < count(Standing::Degraded)
            || is_high
            || (balancing.spill && ready_have_queues())
            || (view.avoids_errors() && has_no_good_one);
        Eligibility {
            standing: if needs_degraded { Standing::Degraded } else { Standing::Ready },
            reach,
        }
    }

    /// Has ejected replicas probed sooner if the others cannot carry the load.
    #[cold]
    fn shorten_ejections(&mut self, service: ServiceId, view: ClusterView<'_>, now: Instant) {
        let (callee, agents) =
            (&mut self.callees[service], &view.directory.services[service.index()].agents);
        let serving = agents.iter().enumerate().filter(|(position, agent)| {
            callee.outliers.serves(*position) && view.peers.standing(**agent) != Standing::Out
        });
        let least =
            serving.map(|(_, agent)| self.seen.get(agent).map_or(0, |seen| seen.outstanding)).min();
        if callee.pressure.refuses_since(now).is_some() {
            callee.outliers.probe_all(Duration::ZERO, now);
        } else if callee.pressure.has_queues(least.unwrap_or(0), agents.len()) {
            callee.outliers.probe_all(EJECTION_UNDER_LOAD, now);
        }
    }

    /// If no candidate is eligible, drops those that are least likely to respond. An ejected replica
    /// is better than one that is down, and a stateful one that is not ready may lack only its
    /// quorum, without which it still serves reads.
    pub(super) fn narrow_ineligible(&mut self, placement: Placement, view: ClusterView<'_>) {
        let applies = view.avoids_errors() && view.configuration.balancing.discovery;
        if !applies || self.candidates.iter().any(|candidate| candidate.eligible) {
            return;
        }
        let is_stateful = view.directory.services[placement.service.index()].stateful;
        let may_respond = |agent| {
            view.standing_for_calls(agent).0 != Standing::Out
                || (is_stateful && !view.peers.suspects(view.assignments.node_of(agent)))
        };
        let mut agents = self.candidates.iter().map(|candidate| candidate.agent);
        if agents.any(|agent| may_respond(agent) && Some(agent) != placement.previous) {
            self.candidates.retain(|candidate| may_respond(candidate.agent));
        }
    }
}
