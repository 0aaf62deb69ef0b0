//! The operator's tools: they push the scenario's changes one after the other, and answer the
//! leader's requests for dry runs and plans.
//!
//! They reach every host that works and is not cut off from the store, without the simulated
//! network. A push tells the stack what to change, never what is wrong with it.

use std::collections::VecDeque;

use hms_machine::change::{
    ChangeId, ChangeStep, Document, Edit, Instruction, Notice, PlanRequest, Push, RELEASE, Setting,
};
use hms_machine::planning::{Briefing, Plan};
use hms_machine::{Duration, Instant, Machine, NodeId, Seed};
use hms_scenario::model::{ChangeFault, Flaw, Scenario};

use super::event::Event;
use super::machines::InputCost;
use super::{Kernel, World};
use crate::faults::FaultId;

/// Time between two attempts to push, and until a dry run is answered or a plan begins.
const ROUND: Duration = Duration::from_secs(1);

/// Answers a request for a plan, given the scenario, the installed configuration and a seed of its
/// own.
pub type Planner<C> = fn(&Scenario, &C, &PlanRequest, &Briefing, Seed) -> Plan;

/// What a node has told about the configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct NoticeRow {
    /// True time.
    pub at: Instant,
    /// The node.
    pub node: NodeId,
    /// What it told.
    pub notice: Notice,
}

/// The state of the tools.
#[derive(Clone, Debug, Default)]
pub(super) struct Operator {
    /// Pushes that have not ended. A change has the number of its fault.
    pushes: VecDeque<FaultId>,
    /// Requests that are not answered yet.
    requests: Vec<(NodeId, Notice)>,
    /// Plans that are made, each with its leader and the time at which its CPU time has passed.
    plans: Vec<(NodeId, Instant, Plan)>,
    /// Faults in progress that cut hosts off from the store.
    pub(super) cuts: Vec<FaultId>,
    /// The newest version that was seen, if any besides the first.
    newest: Option<u64>,
    is_due: bool,
    /// On a fork for a dry run the tools do nothing, and no fault begins or ends.
    pub(super) is_frozen: bool,
}

impl<M: Machine> World<M> {
    /// Sets what answers requests for plans. Without a planner they stay unanswered.
    pub fn plan_with(&mut self, planner: Planner<M::Configuration>) {
        self.planner = Some(planner);
    }

    pub(super) fn begin_change_fault(
        &mut self,
        id: FaultId,
        fault: &ChangeFault,
        kernel: &mut Kernel,
    ) {
        match fault {
            ChangeFault::StoreCutOff => self.operator.cuts.push(id),
            // A clean-up does not wait for its turn.
            ChangeFault::Push(push) if push.flaw == Some(Flaw::CleanUp) => {
                self.operator.pushes.push_front(id)
            }
            ChangeFault::Push(_) => self.operator.pushes.push_back(id),
        }
        self.schedule_operator(Duration::ZERO, kernel);
    }

    fn schedule_operator(&mut self, after: Duration, kernel: &mut Kernel) {
        if !std::mem::replace(&mut self.operator.is_due, true) {
            kernel.schedule_in(after, Event::Operator);
        }
    }

    #[cold]
    pub(super) fn handle_notice(&mut self, node: NodeId, notice: Notice, kernel: &mut Kernel) {
        let operator = &mut self.operator;
        match &notice {
            Notice::Step(record, _) if record.step.is_last() => {
                operator.pushes.retain(|push| push.0 != record.change.0)
            }
            Notice::Step(record, _) if record.step == ChangeStep::Committed => {
                operator.newest = Some(record.version.into())
            }
            Notice::Applied { version, document } => {
                operator.newest = operator.newest.max(Some(*version));
                if self.take_overrides(node, *version, document) {
                    self.schedule_operator(Duration::ZERO, kernel);
                }
            }
            Notice::Rehearse(_) | Notice::Plan(_) => {
                operator.requests.push((node, notice.clone()));
                self.schedule_operator(ROUND, kernel);
            }
            Notice::Step(..) | Notice::Committed(_) => {}
        }
        self.recorder.notices.push(NoticeRow { at: kernel.now(), node, notice });
    }

    /// A round of the tools.
    #[cold]
    pub(super) fn on_operator_timer(&mut self, kernel: &mut Kernel) {
        if self.operator.is_frozen {
            return;
        }
        self.operator.is_due = false;
        for (node, request) in std::mem::take(&mut self.operator.requests) {
            let seed = self.streams.seed().derive("operator", kernel.now().as_nanos());
            match request {
                Notice::Rehearse(change) if self.is_within_reach(node) => {
                    let answer = Instruction::Rehearsed(self.dry_run(node, change, seed, kernel));
                    self.instruct(node, &answer, kernel);
                }
                Notice::Plan(request) => self.make_plan(node, &request, seed, kernel.now()),
                _ => {}
            }
        }
        self.deliver_plans(kernel);
        self.follow_replicas(kernel);

        let Some(push) = self
            .operator
            .pushes
            .front()
            .and_then(|id| self.request_for(*id))
            .map(Instruction::Push)
        else {
            return;
        };
        (0..self.hosts())
            .map(NodeId::from_index)
            .for_each(|host| self.instruct(host, &push, kernel));
        self.schedule_operator(ROUND, kernel);
    }

    fn make_plan(&mut self, leader: NodeId, request: &PlanRequest, seed: Seed, now: Instant) {
        let briefing = self.machine(leader).and_then(M::briefing);
        let (Some(planner), Some(briefing)) = (self.planner, briefing) else { return };
        let scenario = self.control.dimmed_scenario(self.scenario.clone());
        let plan = planner(&scenario, &self.configuration, request, briefing, seed);
        self.recorder.planning_cpu += plan.cpu;
        let ready_at = now.saturating_add(plan.cpu.saturating_sub(ROUND));
        self.operator.plans.push((leader, ready_at, plan));
    }

    fn deliver_plans(&mut self, kernel: &mut Kernel) {
        for (leader, ready_at, plan) in std::mem::take(&mut self.operator.plans) {
            // A plan is made on its leader's host. It waits out a pause, and is lost in a crash.
            if self.machine(leader).is_none() {
                continue;
            }
            if kernel.now() < ready_at || !self.works(leader) {
                self.operator.plans.push((leader, ready_at, plan));
                self.schedule_operator(ROUND, kernel);
            } else {
                self.drive(leader, InputCost::Free, kernel, |machine, cx| {
                    machine.take_plan(&plan, cx)
                });
            }
        }
    }

    fn is_within_reach(&self, node: NodeId) -> bool {
        self.works(node) && !self.is_cut_off(node)
    }

    pub(super) fn instruct(
        &mut self,
        node: NodeId,
        instruction: &Instruction,
        kernel: &mut Kernel,
    ) {
        if self.is_within_reach(node) {
            self.drive(node, InputCost::Free, kernel, |machine, cx| {
                machine.instruct(instruction, cx)
            });
        }
    }

    /// What the stack sees of a push.
    fn request_for(&self, id: FaultId) -> Option<Push> {
        let push = self.schedule.get(id).kind.push()?;
        let newest = self.operator.newest.unwrap_or(1);
        let edit = match push.flaw {
            Some(Flaw::Blank) => Edit::Replace(Document::new()),
            Some(Flaw::CleanUp) => Edit::Remove(newest),
            _ if let Some(version) = push.restore => Edit::Restore(version.into()),
            _ if push.set.is_empty() => {
                Edit::Set([(RELEASE.to_owned(), Setting::Integer(i64::from(id.0) + 1))].into())
            }
            _ => Edit::Set(push.set.clone()),
        };
        let based_on = (push.flaw == Some(Flaw::StalePlan)).then(|| newest - 1);
        Some(Push {
            change: ChangeId(id.0),
            based_on,
            edit,
            at_once: push.flaw == Some(Flaw::RestartHerd),
        })
    }
}
