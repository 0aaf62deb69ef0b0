//! Agents for which no recovery action has helped: moved together with their history, isolated, and
//! released again.

use hms_machine::{AgentId, Instant};

use super::{Cx, Recovery, Situation};

impl Recovery {
    /// An agent will be taken in that could not be recovered on another node. The ladder continues
    /// where that node stopped.
    pub(crate) fn refer(&mut self, agent: AgentId, now: Instant) {
        self.ladder.arrived(agent, now);
    }

    pub(super) fn isolate(&mut self, agent: AgentId, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let times = self.isolations.get_or_default(agent);
        *times += 1;
        supervised.isolated =
            Some(cx.now.saturating_add(situation.configuration.ladder.isolated_for(*times)));
        self.leave_tree(agent, situation, cx);
        self.guard.ended(agent);
    }

    /// Releases an agent whose isolation is over and starts it again. It counts as recovered only
    /// when it has been verified.
    pub(super) fn release(&mut self, agent: AgentId, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let Some(before) = self.remove(agent) else { return };
        self.ladder.release(agent);
        self.admit(&[(agent, before.source)], false, situation, cx);
        if let Some(supervised) = self.supervised.get_mut(&agent) {
            supervised.lifecycle.must_prove();
            supervised.attempts_made = before.attempts_made;
        }
    }
}
