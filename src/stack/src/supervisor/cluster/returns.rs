//! When an agent that was moved goes back to the host on which it was deployed.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Directory, Duration, Instant};

use crate::supervisor::Supervision;

/// A return is remembered for this many times `placement.settle`.
const MEMORY: u64 = 24;

/// Whether an agent ever goes back. No return is needed, so none may cost state that is not
/// replicated, or interrupt the only replica.
pub(crate) fn may_return(
    agent: AgentId,
    configuration: Supervision<'_>,
    directory: &Directory,
) -> bool {
    let service = &directory.services[directory.agents[agent.index()].service.index()];
    configuration.placement.move_back
        && configuration.moves()
        && (!service.stateful || configuration.state.replicates())
        && (service.agents.len() > 1 || is_seamless(service.stateful, configuration))
}

/// Whether an agent responds to all requests while it moves. A stateful one acknowledges no write
/// once its replacement has asked for the state.
pub(super) fn is_seamless(is_stateful: bool, configuration: Supervision<'_>) -> bool {
    !is_stateful && configuration.placement.hand_over
}

/// What a leader knows of agents that are not on their own host.
#[derive(Clone, Debug, Default)]
pub(super) struct Returns {
    /// Since when the own host of each has been fit to take it.
    fit_since: SortedMap<AgentId, Instant>,
    recent: Vec<(AgentId, Instant)>,
}

impl Returns {
    /// These agents could go back now. The others begin to wait anew.
    pub(super) fn observe(
        &mut self,
        agents: impl Iterator<Item = AgentId>,
        settle: Duration,
        now: Instant,
    ) {
        self.fit_since = agents
            .map(|agent| (agent, self.fit_since.get(&agent).copied().unwrap_or(now)))
            .collect();
        self.recent.retain(|(_, at)| now.saturating_since(*at) < settle * MEMORY);
    }

    /// Whether an agent has waited for `settle`, doubled for each recent return: its host may be
    /// what it fails on.
    pub(super) fn is_due(&self, agent: AgentId, settle: Duration, now: Instant) -> bool {
        let wait =
            || self.recent.iter().filter(|(one, _)| *one == agent).fold(settle, |wait, _| wait * 2);
        self.fit_since.get(&agent).is_some_and(|since| now.saturating_since(*since) >= wait())
    }

    pub(super) fn returned(&mut self, agent: AgentId, now: Instant) {
        self.fit_since.remove(&agent);
        self.recent.push((agent, now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_that_is_moved_away_again_and_again_returns_ever_later() {
        let (mut returns, agent, settle) = (Returns::default(), AgentId(0), Duration::from_secs(5));
        let seconds = (0..100).filter(|second| {
            let now = Instant::ZERO + Duration::from_secs(*second);
            returns.observe([agent].into_iter(), settle, now);
            returns.is_due(agent, settle, now).then(|| returns.returned(agent, now)).is_some()
        });
        assert_eq!(Vec::from_iter(seconds), [5, 16, 37, 78]);
    }
}
