//! Restarts of a node's agents for a change: callers are told first, and an agent counts as back
//! when it has done work.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentEvent, AgentId, Duration, Exit, Instant, Probe};

/// Time for callers to learn that an agent takes no calls (a few heartbeats), and between two work
/// probes.
const STEP: Duration = Duration::from_millis(300);
/// An agent waits at most this long for another replica to be ready, which may be never with a bad
/// version.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// So many failed probes, or crashes of agents that had worked, are blamed on the version.
const FAILURES_MAX: u32 = 3;

/// What the node has to do with an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestartStep {
    /// Tell callers, if another replica is ready or the wait is over; then call
    /// [`Restarts::drained`].
    Drain {
        is_overdue: bool,
    },
    Stop,
    Probe,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Waiting { until: Instant },
    Draining,
    Stopping,
    Starting,
    Proving { failed: u32 },
}

/// The agents that do not work with the node's version yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Restarts {
    agents: SortedMap<AgentId, State>,
    due: Option<Instant>,
    crashes: u32,
    failure: Option<String>,
}

impl Restarts {
    /// The node has another version, for which these agents restart.
    pub(crate) fn begin(&mut self, agents: &[AgentId], now: Instant) {
        self.agents.extend(
            agents
                .iter()
                .map(|agent| (*agent, State::Waiting { until: now.saturating_add(WAIT_MAX) })),
        );
        self.due = (!self.agents.is_empty()).then_some(now);
        (self.crashes, self.failure) = (0, None);
    }

    /// An agent has become ready in another way: it has arrived, or its host has booted. It has to
    /// do work, too.
    pub(crate) fn prove(&mut self, agent: AgentId, now: Instant) {
        self.agents.entry(agent).or_insert(State::Proving { failed: 0 });
        self.due.get_or_insert(now.saturating_add(STEP));
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.due
    }

    /// What is due. Agents that are no longer `here` are forgotten.
    pub(crate) fn on_timeout(
        &mut self,
        now: Instant,
        here: impl Fn(AgentId) -> bool,
    ) -> Vec<(AgentId, RestartStep)> {
        if self.due.is_none_or(|due| due > now) {
            return Vec::new();
        }
        self.agents.retain(|agent, _| here(*agent));
        self.due = (!self.agents.is_empty()).then(|| now.saturating_add(STEP));
        let step = |(agent, state): (&AgentId, &mut State)| match state {
            State::Waiting { until } => {
                Some((*agent, RestartStep::Drain { is_overdue: *until <= now }))
            }
            State::Draining => {
                *state = State::Stopping;
                Some((*agent, RestartStep::Stop))
            }
            State::Proving { .. } => Some((*agent, RestartStep::Probe)),
            State::Stopping | State::Starting => None,
        };
        self.agents.iter_mut().filter_map(step).collect()
    }

    pub(crate) fn drained(&mut self, agent: AgentId) {
        self.agents.insert(agent, State::Draining);
    }

    /// An agent has no process. True if it is to be started now.
    pub(crate) fn stopped(&mut self, agent: AgentId) -> bool {
        self.agents
            .get_mut(&agent)
            .filter(|state| **state == State::Stopping)
            .map(|state| *state = State::Starting)
            .is_some()
    }

    pub(crate) fn event(&mut self, agent: AgentId, event: AgentEvent) {
        let has_crashed = matches!(event, AgentEvent::Exited(Exit::Abnormal | Exit::OutOfMemory));
        match (self.agents.get_mut(&agent), event) {
            (Some(state @ State::Starting), AgentEvent::Ready) => {
                *state = State::Proving { failed: 0 }
            }
            (
                Some(State::Proving { .. }),
                AgentEvent::Probed { probe: Probe::Work, ok: true, .. },
            ) => {
                self.agents.remove(&agent);
            }
            (Some(State::Proving { failed }), AgentEvent::Probed { probe: Probe::Work, .. }) => {
                *failed += 1;
                if *failed >= FAILURES_MAX {
                    self.failure = Some(format!("agent {} fails its work probes", agent.0));
                }
            }
            (Some(State::Starting | State::Proving { .. }), _) if has_crashed => {
                self.failure = Some(format!("agent {} crashes when it starts", agent.0));
            }
            (None, _) if has_crashed => {
                self.crashes += 1;
                if self.crashes >= FAILURES_MAX {
                    self.failure = Some(format!("its agents have crashed {} times", self.crashes));
                }
            }
            _ => {}
        }
    }

    pub(crate) fn is_settled(&self) -> bool {
        self.agents.is_empty()
    }

    /// Why the agents do not work with the version.
    pub(crate) fn failure(&self) -> Option<String> {
        self.failure.clone()
    }
}
