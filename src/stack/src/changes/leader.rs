//! Changes of configuration on the leader: connects the controller and the optimizer with the log,
//! the nodes and the operator.

use hms_machine::change::{
    ChangeId, ChangeStep, Conditions, Document, Edit, Instruction, Notice, PlanRequest, Proposal,
    Push,
};
use hms_machine::{Context, Duration, Instant, NodeId, Record};

use super::{Changes, record};
use crate::configuration::Configuration;
use crate::coordination::{Command, Member};
use crate::optimizer::{Optimizer, OptimizerConfiguration, describe};
use crate::rollout::{Controller, Fleet, RolloutMessage, Status, Store};
use crate::{document, metrics};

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
    optimizer: Optimizer,
    committed: Store,
    poll_at: Instant,
    /// The plan that was asked for, and the version that it is based on.
    asked: Option<(ChangeId, u64)>,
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
                self.optimizer.ended(record.change, record.step);
            }
            tell(notice, cx);
        }
    }

    /// Sends a store that was committed to the nodes whose orders it changes.
    fn distribute(&mut self, store: Store, cx: &mut Context<'_, impl From<RolloutMessage>>) {
        let old = std::mem::replace(&mut self.committed, store);
        let new = &self.committed;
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
        self.controller.advance(fleet, cx.now);
        self.report(cx);
        if !self.controller.is_idle() {
            self.poll_at = self.poll_at.min(cx.now.saturating_add(POLL_BUSY));
        }
        let store = self.controller.proposal()?;
        Some(Command::Configure { serial: store.serial, data: store.encode() })
    }

    /// See [`Controller::set_abreast`].
    pub(crate) fn set_abreast(&mut self, hosts: u32) {
        self.controller.set_abreast(hosts);
    }

    pub(crate) fn proposed(&mut self) {
        self.controller.proposed();
    }

    /// Asks all nodes for their status, and the planner for a plan if the optimizer wants one.
    /// `has_outage`: a service has no ready replica.
    pub(crate) fn poll(
        &mut self,
        configuration: &OptimizerConfiguration,
        has_outage: bool,
        measure: impl FnOnce() -> Option<metrics::Conditions>,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        let mut delay = POLL_IDLE;
        if configuration.enabled {
            delay = POLL_BUSY;
            if has_outage {
                self.optimizer.note_outage();
            }

            let measured = if self.controller.is_idle() { measure() } else { None };
            let measured = measured.map(|measured| Conditions {
                failures: measured.services.iter().map(|service| service.agent_failures).collect(),
                loads: measured.loads.into_iter().collect(),
                ..Conditions::default()
            });
            if let Some((conditions, is_first)) =
                self.optimizer.poll(configuration, measured, cx.now)
            {
                self.ask_for_plan(conditions, is_first, cx);
            }
        }
        self.poll_at = cx.now.saturating_add(delay);
        for node in (0..self.nodes).map(NodeId::from_index) {
            cx.send(node, RolloutMessage::Poll(cx.now).into());
        }
    }

    fn ask_for_plan(
        &mut self,
        conditions: Conditions,
        is_first: bool,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        // Plans are seconds apart, also those of two leaders.
        let change =
            ChangeId(ChangeId::OPTIMIZER.0 + cx.wall.as_secs_f64() as u32 % ChangeId::OPTIMIZER.0);
        let leader = self.node;
        let version = self.committed.stable.0;
        let document = self.committed.document_of(leader).clone();
        self.asked = Some((change, version));
        tell(
            Notice::Step(record(change, version, ChangeStep::Planning), describe(&conditions)),
            cx,
        );
        cx.notify(Notice::Plan(PlanRequest { change, leader, document, conditions, is_first }));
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
            self.optimizer.record_poll(from, cx.now.saturating_since(status.asked), status.losses);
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
            Instruction::Push(push) => self.controller.push(push, fleet, cx.wall),
            Instruction::Rehearse => self.controller.begin_dry_run(fleet, cx.now),
            Instruction::Rehearsed(rehearsal) => {
                self.controller.handle_dry_run_result(rehearsal, fleet, cx.now)
            }
            Instruction::Planned(proposal) => self.handle_proposal(proposal, present, fleet, cx),
        }
    }

    fn handle_proposal(
        &mut self,
        proposal: &Proposal,
        present: &Configuration,
        fleet: &Fleet,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        let configuration = present.optimizer;
        let set = one_step(present, &proposal.set);
        let Some((change, version)) = self.asked.take_if(|(change, _)| *change == proposal.change)
        else {
            return;
        };
        let (before, after) = (100.0 * proposal.before.share(), 100.0 * proposal.after.share());
        if set.is_empty() || !configuration.is_worthwhile(proposal) {
            self.optimizer.ended(change, ChangeStep::Kept);
            let text = format!("the twin loses {before:.1} %, and nothing is clearly better");
            return tell(Notice::Step(record(change, version, ChangeStep::Kept), text), cx);
        }
        let values: Vec<_> = set.iter().map(|(name, value)| format!("{name} = {value}")).collect();
        let text = format!(
            "with {} the twin loses {after:.1} % in place of {before:.1} %",
            values.join(", ")
        );
        tell(Notice::Step(record(change, version, ChangeStep::Advised), text), cx);
        if configuration.apply {
            let push =
                Push { change, based_on: Some(version), edit: Edit::Set(set), at_once: false };
            self.controller.push(&push, fleet, cx.wall);
        } else {
            self.optimizer.ended(change, ChangeStep::Advised);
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
        let schema = document::schema(&self.installed).ok();
        let controller = schema.and_then(|schema| {
            Controller::resume(present.rollout, schema, committed.clone(), cx.now)
        });
        let optimizer = Optimizer::default();
        self.leader = controller.map(|controller| Leader {
            node: self.node,
            nodes,
            term,
            controller,
            optimizer,
            committed,
            poll_at: cx.now,
            asked: None,
        });
    }
}

/// What the optimizer may do of a proposal.
fn one_step(present: &Configuration, set: &Document) -> Document {
    let genes = present.optimizer.genes(&document::parameters(present));
    let wanted = document::parameters(&document::apply(present, set));
    let limited = wanted
        .into_iter()
        .filter(|(tunable, _)| set.contains_key(tunable.name))
        .filter_map(|(tunable, value)| {
            let gene = genes.iter().find(|gene| gene.tunable.name == tunable.name)?;
            Some((tunable.name.to_owned(), document::setting(gene.limit(value))))
        });
    limited.collect()
}

/// Tells the observers; a step also goes into the trace.
fn tell(notice: Notice, cx: &mut Context<'_, impl From<RolloutMessage>>) {
    if let Notice::Step(record, _) = notice {
        cx.record(Record::Change(record));
    }
    cx.notify(notice);
}
