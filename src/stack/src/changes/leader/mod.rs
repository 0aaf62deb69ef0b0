//! Changes of configuration on the leader: connects the controller and the optimizer with the log,
//! the nodes and the operator.

mod plans;
mod trials;

use hms_machine::change::{Instruction, Notice};
use hms_machine::{Context, Duration, Instant, NodeId, Record};

use super::Changes;
use crate::configuration::Configuration;
use crate::coordination::{Command, Member};
use crate::optimizer::OptimizerConfiguration;
use crate::rollout::{Controller, Fleet, RolloutMessage, Status, Store};
use plans::Plans;
use trials::Trials;

/// Time between two polls during a change, and while the optimizer measures the network by them.
const POLL_BUSY: Duration = Duration::from_millis(200);
/// The same at other times.
const POLL_IDLE: Duration = Duration::from_secs(1);

/// What a leader keeps during its term.
#[derive(Clone, Debug)]
pub(crate) struct Leader {
    node: NodeId,
    /// The number of all nodes.
    nodes: usize,
    term: u64,
    controller: Controller,
    plans: Plans,
    trials: Trials,
    committed: Store,
    poll_at: Instant,
}

impl Leader {
    pub(crate) fn deadline(&self) -> Instant {
        self.poll_at
    }

    fn store(&self) -> RolloutMessage {
        RolloutMessage::Store {
            change: self.committed.rolling_out(),
            data: self.committed.encode(),
        }
    }

    fn report(&mut self, cx: &mut Context<'_, impl From<RolloutMessage>>) {
        while let Some(notice) = self.controller.notice(self.committed.serial) {
            if let Notice::Step(record, _) = notice
                && record.step.is_last()
            {
                self.plans.change_ended(record, cx.now);
            }
            tell(notice, cx);
        }
    }

    /// Sends a store that was committed to the nodes whose orders it changes.
    fn distribute(&mut self, store: Store, cx: &mut Context<'_, impl From<RolloutMessage>>) {
        let old = std::mem::replace(&mut self.committed, store);
        let new = &self.committed;
        if new.document_of_stable() != old.document_of_stable() {
            self.trials.probation.forget_errors();
        }

        let message = self.store();
        let mut ordered = Vec::new();
        for node in (0..self.nodes).map(NodeId::from_index) {
            let is_other = new.version_of(node) != old.version_of(node);
            ordered.extend(is_other.then(|| (node, new.version_of(node).0)));
            if is_other || new.restarts.get(&node) > old.restarts.get(&node) {
                cx.send(node, message.clone().into());
            }
        }
        cx.notify(Notice::Committed(ordered));
        self.report(cx);
    }

    /// Lets the controller go on. Returns its store until [`Leader::proposed`] is called.
    pub(crate) fn advance(
        &mut self,
        fleet: &Fleet,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) -> Option<Command> {
        self.switch_values(fleet, cx);
        self.controller.advance(fleet, cx.now);
        self.report(cx);
        if !self.controller.is_idle() {
            self.poll_at = self.poll_at.min(cx.now.saturating_add(POLL_BUSY));
        }
        let store = self.controller.proposal()?;
        Some(Command::Configure { serial: store.serial, data: store.encode() })
    }

    /// See [`Controller::only_watches`].
    pub(crate) fn only_watches(&self) -> bool {
        self.controller.only_watches() && !self.trials.have_work()
    }

    /// See [`Controller::set_abreast`].
    pub(crate) fn set_abreast(&mut self, hosts: u32) {
        self.controller.set_abreast(hosts);
    }

    pub(crate) fn proposed(&mut self) {
        self.controller.proposed();
    }

    /// Asks all nodes for their status.
    pub(crate) fn poll(
        &mut self,
        optimizer: &OptimizerConfiguration,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        self.poll_at = cx.now.saturating_add(if optimizer.enabled { POLL_BUSY } else { POLL_IDLE });
        for node in (0..self.nodes).map(NodeId::from_index) {
            cx.send(node, RolloutMessage::Poll(cx.now).into());
        }
    }

    pub(crate) fn handle_status(
        &mut self,
        from: NodeId,
        status: &Status,
        optimizer: &OptimizerConfiguration,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        self.controller.handle_status(from, status, cx.now);
        if optimizer.enabled && from != self.node {
            let round_trip = cx.now.saturating_since(status.asked);
            self.plans.trigger.record_poll(from, round_trip, status.losses);
            self.trials.probation.count(status.losses);
        }
        if status.serial < self.committed.serial {
            cx.send(from, self.store().into());
        }
    }

    pub(crate) fn instruct(
        &mut self,
        instruction: &Instruction,
        present: &Configuration,
        fleet: &Fleet,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        match instruction {
            Instruction::Push(push) => {
                self.trials.note_push();
                self.controller.push(push, fleet, cx.wall)
            }
            Instruction::Rehearse => self.controller.begin_dry_run(fleet, cx.now),
            Instruction::Rehearsed(rehearsal) => {
                self.controller.handle_dry_run_result(rehearsal, fleet, cx.now)
            }
            Instruction::Planned(proposal) => {
                self.take_plan(&proposal.clone().into(), present, fleet, cx)
            }
        }
    }
}

impl Changes {
    /// Begins or ends to lead so many `nodes`, and passes on what the `leading` voter has committed.
    pub(crate) fn follow_log(
        &mut self,
        leading: Option<&Member>,
        present: &Configuration,
        nodes: usize,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        let Some(member) = leading else {
            self.leader = None;
            return;
        };
        let term = member.term();
        let (serial, data) = member.register().configuration();
        if let Some(leader) = self.leader.as_mut().filter(|leader| leader.term == term) {
            if serial > leader.committed.serial
                && let Some(store) = Store::decode(data)
            {
                leader.distribute(store, cx);
            }
            return;
        }
        let committed = Store::decode(data).unwrap_or_default();
        let controller =
            Controller::resume(present.rollout, &self.installed, committed.clone(), cx.now);
        self.leader = controller.map(|controller| Leader {
            node: self.node,
            nodes,
            term,
            controller,
            plans: Plans::default(),
            trials: Trials::default(),
            committed,
            poll_at: cx.now,
        });
    }
}

/// Tells the observers; a step also goes into the trace.
fn tell(notice: Notice, cx: &mut Context<'_, impl From<RolloutMessage>>) {
    if let Notice::Step(record, _) = notice {
        cx.record(Record::Change(record));
    }
    cx.notify(notice);
}
