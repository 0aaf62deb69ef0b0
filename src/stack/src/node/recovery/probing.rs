//! Carries out the liveness and readiness probes of the node's replicas
//! ([`crate::supervisor::probes`]).

use hms_machine::{AgentEvent, AgentId, Cause, Instant, Purpose, Record, ServiceId};

use super::{Cx, Recovery, Situation};
use crate::supervisor::lifecycle::{Advice, State, Then};
use crate::supervisor::probes::{ProbeAction, Probes};

const PHASE: Purpose = Purpose::named("stack/probe-phase");

/// The probes for a new replica of a service, if it has any. `setting_up`: the cluster is being set
/// up.
pub(super) fn probes_for(
    service: ServiceId,
    setting_up: bool,
    situation: Situation<'_>,
    cx: &mut Cx<'_>,
) -> Option<Box<Probes>> {
    let configuration = situation.configuration.probes_of(service);
    if !configuration.enabled {
        return None;
    }
    let mut draw = cx.draw(PHASE);
    Some(Box::new(Probes::new(configuration, [draw.uniform(), draw.uniform()], setting_up, cx.now)))
}

impl Recovery {
    /// Whether the probes of a replica report it as ready; `None` if it has none.
    pub(crate) fn readiness(&self, agent: AgentId) -> Option<bool> {
        Some(self.supervised.get(&agent)?.probes.as_ref()?.is_ready())
    }

    /// When the next probe of any replica is due or times out.
    pub(super) fn probes_deadline(&self) -> Option<Instant> {
        self.supervised
            .values()
            .filter_map(|supervised| supervised.probes.as_ref()?.deadline())
            .min()
    }

    /// Sends the probes that are due, and counts those that have timed out.
    pub(super) fn on_probes_timeout(&mut self, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let mut actions = Vec::new();
        for (agent, supervised) in self.supervised.iter_mut() {
            if let Some(probes) = &mut supervised.probes {
                actions.extend(
                    probes.on_timeout(cx.now).into_iter().flatten().map(|action| (*agent, action)),
                );
            }
        }
        for (agent, action) in actions {
            self.act_on_probe(agent, action, situation, cx);
        }
    }

    /// Tells the probes of a replica about an event of its process.
    pub(super) fn update_probes(
        &mut self,
        agent: AgentId,
        event: AgentEvent,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(probes) =
            self.supervised.get_mut(&agent).and_then(|supervised| supervised.probes.as_mut())
        else {
            return;
        };
        match event {
            AgentEvent::Ready => probes.listens(cx.now),
            AgentEvent::Exited(_) => probes.exited(),
            AgentEvent::Probed { probe, elapsed, .. } if probes.is_late(probe, elapsed) => {}
            AgentEvent::Probed { probe, ok, .. } => {
                if let Some(action) = probes.handle_response(probe, ok, cx.now) {
                    self.act_on_probe(agent, action, situation, cx);
                }
            }
            AgentEvent::Checkpointed { .. } | AgentEvent::Shipped { .. } => {}
        }
    }

    fn act_on_probe(
        &mut self,
        agent: AgentId,
        action: ProbeAction,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let supervisor = &situation.configuration.supervisor_of(supervised.service);
        match action {
            ProbeAction::Send(probe) => cx.probe(agent, probe),
            ProbeAction::Unready => cx.record(Record::AgentDegraded { agent, cause: Cause::Hang }),
            ProbeAction::Ready => cx.record(Record::AgentHealthy(agent)),
            // Nobody would start it again.
            ProbeAction::Kill if !supervisor.enabled => {}
            ProbeAction::Kill => {
                let is_starting = matches!(supervised.lifecycle.state(), State::Starting { .. });
                let cause = if is_starting { Cause::StartFailed } else { Cause::Hang };
                if !supervised.has_process()
                    || supervised.lifecycle.stop(Then::Failed) != Advice::Stop
                {
                    return;
                }
                // The restart is decided when the process has ended. One that hangs ignores SIGTERM
                // and uses up its grace period.
                supervised.held = Some((Instant::MAX, cause));
                cx.record(Record::AgentFailed { agent, cause });
                cx.stop(agent, supervisor.shutdown);
                self.fail_attempt(agent, cx);
            }
        }
    }
}
