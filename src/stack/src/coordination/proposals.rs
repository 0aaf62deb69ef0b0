//! What a leader has proposed and the voters have not agreed on yet. It takes that as done when it
//! decides, so that it decides on each agent once, but records a move only after the agreement.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Cause, Context, Record, Rung};

use super::{Change, Registry};
use crate::beliefs::assignments::{Assignments, Moves};

/// Why an agent is moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    /// To recover it.
    Failure(Cause),
    /// It goes back to where it works.
    TakenBack,
    /// Its host leaves.
    Drain,
}

impl Why {
    /// Adds a move to the trace.
    pub(crate) fn record<M>(self, change: Change, cx: &mut Context<'_, M>) {
        let Change { agent, node: to, .. } = change;
        if let Why::Failure(cause) = self {
            cx.record(Record::RecoveryStarted { agent, rung: Rung::Relocate, cause, attempt: 1 });
        }
        cx.record(Record::Moved { agent, to });
        if self == Why::TakenBack {
            cx.record(Record::RecoveryWithdrawn(agent));
        }
    }
}

/// The proposals of this node since it last began to lead.
#[derive(Clone, Debug, Default)]
pub(crate) struct Proposals {
    moves: SortedMap<AgentId, (Change, Why)>,
    pub(crate) entries: Registry,
}

impl Proposals {
    pub(crate) fn add(&mut self, moves: &[(Change, Why)]) {
        self.moves.extend(moves.iter().map(|one| (one.0.agent, *one)));
    }

    /// The voter has not taken these moves. They are decided again once it takes commands.
    pub(crate) fn withdraw(&mut self, moves: &[(Change, Why)]) {
        self.moves.retain(|_, one| !moves.contains(one));
    }

    /// A move was agreed on. Returns why, if this node has proposed it.
    pub(super) fn agreed(&mut self, change: Change) -> Option<Why> {
        let (proposed, why) = *self.moves.get(&change.agent)?;
        // A later move of the same agent may be under way.
        if proposed.epoch <= change.epoch {
            self.moves.remove(&change.agent);
        }
        (proposed == change).then_some(why)
    }

    /// The assignments once all proposals are agreed on.
    pub(crate) fn applied_to(&self, assignments: &Assignments) -> Assignments {
        if self.moves.is_empty() && self.entries.is_empty() {
            return assignments.clone();
        }

        let moves = Moves::of(self.moves.values().map(|(change, _)| *change));
        let mut expected = assignments.clone();
        expected.merge(&moves.with(self.entries.clone()));
        expected
    }
}
