//! The leader's plans: from an occasion, through the planner, to a push.

use hms_machine::change::{
    ChangeId, ChangeRecord, ChangeStep, Conditions, Document, Edit, Losses, Notice, PlanRequest,
    Proposal, Push,
};
use hms_machine::format::percent;
use hms_machine::planning::{Briefing, Evidence, Handover, Plan, Progress};
use hms_machine::{Context, Duration, Instant, NodeId};

use super::{Leader, tell};
use crate::changes::record;
use crate::configuration::Configuration;
use crate::optimizer::{CpuBudget, Inquiry, OptimizerConfiguration, Trigger};
use crate::rollout::{Fleet, RolloutMessage};
use crate::{document, metrics};

/// An answer is overdue after so many times its budget of CPU time, and this much more.
const OVERDUE: (u64, Duration) = (4, Duration::from_secs(10));

/// A request that the planner has not answered.
#[derive(Clone, Debug)]
struct Asked {
    change: ChangeId,
    /// The version that it is based on.
    version: u64,
    briefing: Briefing,
    overdue_at: Instant,
}

/// What a leader knows of its plans.
#[derive(Clone, Debug, Default)]
pub(super) struct Plans {
    pub(super) trigger: Trigger,
    inquiry: Option<Inquiry>,
    asked: Option<Asked>,
    /// The work that the last plan has left, and the version that it is based on.
    handover: Option<(u64, Handover)>,
}

impl Plans {
    /// A change has come to its end.
    pub(super) fn change_ended(&mut self, record: ChangeRecord, now: Instant) {
        if record.change < ChangeId::OPTIMIZER {
            return;
        }
        if record.step == ChangeStep::Finished {
            return self.trigger.stepped();
        }
        self.trigger.stopped(now);
    }
}

impl Leader {
    /// Goes on towards a plan. `has_outage`: a service has no ready replica.
    pub(crate) fn plan(
        &mut self,
        configuration: &OptimizerConfiguration,
        (has_outage, is_host_down): (bool, bool),
        measure: impl FnOnce() -> Option<metrics::Conditions>,
        cpu: &mut CpuBudget,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        if has_outage && is_host_down {
            self.trials.probation.note_lost_host();
        }
        self.watch_learned(configuration, cx.now);

        let plans = &mut self.plans;
        if has_outage {
            plans.trigger.note_outage();
        }
        plans.asked.take_if(|asked| asked.overdue_at <= cx.now);

        let is_free = self.controller.is_idle()
            && self.trials.allow_plan(cx.now)
            && plans.asked.is_none()
            && plans.inquiry.is_none();
        let conditions = || {
            let measured = is_free.then(measure)??;
            Some(Conditions {
                failures: measured.services.iter().map(|service| service.agent_failures).collect(),
                loads: measured.loads.into_iter().collect(),
                ..Conditions::default()
            })
        };
        if let Some(occasion) =
            plans.trigger.poll(configuration, conditions, cpu.left(cx.now), cx.now)
        {
            plans.inquiry = Some(Inquiry::new(occasion, self.nodes, cx.now));
        }

        if let Some(inquiry) = plans.inquiry.take_if(|inquiry| inquiry.is_over(cx.now)) {
            return self.ask_planner(inquiry, cpu, cx);
        }
        for node in plans.inquiry.iter().flat_map(Inquiry::missing) {
            cx.send(node, RolloutMessage::Inquiry.into());
        }
    }

    pub(crate) fn handle_evidence(&mut self, from: NodeId, evidence: Evidence) {
        if let Some(inquiry) = &mut self.plans.inquiry {
            inquiry.add(from, evidence);
        }
    }

    fn ask_planner(
        &mut self,
        Inquiry { occasion, evidence, .. }: Inquiry,
        cpu: &mut CpuBudget,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        let change = number_at(cx.wall);
        let version = self.committed.stable.0;
        let budget = cpu.reserve(change, cx.now);
        let overdue_at = cx.now.saturating_add(budget.saturating_mul(OVERDUE.0) + OVERDUE.1);
        let handover = self.plans.handover.take().filter(|(based_on, _)| *based_on == version);
        let handover = handover.map(|(_, handover)| handover).unwrap_or_default();
        let briefing = Briefing { evidence, budget, handover };
        self.plans.asked = Some(Asked { change, version, briefing, overdue_at });

        tell(Notice::Step(record(change, version, ChangeStep::Planning), occasion.describe()), cx);
        cx.notify(Notice::Plan(PlanRequest {
            change,
            leader: self.node,
            document: self.committed.document_of(self.node).clone(),
            conditions: occasion.conditions,
            is_first: occasion.is_first,
        }));
    }

    /// What goes with the request that awaits its answer.
    pub(crate) fn briefing(&self) -> Option<&Briefing> {
        Some(&self.plans.asked.as_ref()?.briefing)
    }

    pub(crate) fn take_plan(
        &mut self,
        plan: &Plan,
        present: &Configuration,
        fleet: &Fleet,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        let asked = self.plans.asked.take_if(|asked| asked.change == plan.proposal.change);
        let Some(Asked { change, version, briefing, .. }) = asked else { return };
        self.plans.handover = Some((version, plan.handover.clone()));

        let is_current = self.controller.is_idle()
            && self.trials.are_idle()
            && self.committed.stable.0 == version;
        let (set, text) = if is_current {
            self.decide(plan, present)
        } else {
            (None, "another change has come between".to_owned())
        };
        let step = if set.is_some() { ChangeStep::Advised } else { ChangeStep::Kept };
        tell(Notice::Step(record(change, version, step), text), cx);

        let Proposal { before, after, .. } = plan.proposal;
        let Some(set) = set.filter(|_| present.optimizer.apply) else {
            let is_unexplained =
                plan.progress == Progress::Unexplained && plan.seen.share() > before.share();
            let has_learned =
                present.optimizer.apply && !self.committed.learned.replaced.is_empty();
            if is_current && is_unexplained && has_learned {
                self.trials.follow_unexplained(plan.seen, cx.now);
            }
            return self.plans.trigger.kept(plan.progress, cx.now);
        };

        let push = Push { change, based_on: Some(version), edit: Edit::Set(set), at_once: false };
        self.controller.push(&push, fleet, cx.wall);

        // A step against incidents promises that no errors last.
        let recurring = recurring_losses(briefing.evidence.total_traffic(), present.rollout.watch);
        let left = plan.seen.share() * after.share() / before.share();
        self.controller
            .expect(recurring, if self.plans.trigger.was_anomaly() { left } else { 0.0 });
    }

    /// What to push after a plan, and why.
    fn decide(&self, plan: &Plan, present: &Configuration) -> (Option<Document>, String) {
        let Plan { proposal, progress, reason, cpu, .. } = plan;
        if *progress != Progress::Searched {
            return (None, reason.clone());
        }

        let set = one_step(present, &proposal.set);
        let [before, after] = [proposal.before, proposal.after].map(|one| percent(one.share(), 1));
        let cpu = format!("{:.1} s of CPU time", cpu.as_secs_f64());
        if set.is_empty() || !present.optimizer.is_worthwhile(proposal) {
            let finding =
                format!("the simulated error rate is {before}, and nothing is clearly better");
            return (None, format!("{reason}; {finding} ({cpu})"));
        }

        let values: Vec<_> = set.iter().map(|(name, value)| format!("{name} = {value}")).collect();
        let values = values.join(", ");
        if self.trials.have_refuted(&set) {
            return (
                None,
                format!("{reason}; the simulation favors {values}, which has proved worse"),
            );
        }
        let finding =
            format!("with {values} the simulated error rate is {after} instead of {before}");
        (Some(set), format!("{reason}; {finding} ({cpu})"))
    }
}

/// The number of a plan. Plans are seconds apart, also those of two leaders.
pub(super) fn number_at(wall: Instant) -> ChangeId {
    ChangeId(ChangeId::OPTIMIZER.0 + wall.as_secs_f64() as u32 % ChangeId::OPTIMIZER.0)
}

/// The most that clients have lost in each of two separate times of this `length`. What has happened
/// only once excuses nothing.
fn recurring_losses(mut seconds: Vec<Losses>, length: Duration) -> Losses {
    let length = (length.as_secs_f64() as usize).max(1);
    let worst = |seconds: &[Losses]| {
        let sums = seconds.windows(length).map(|stretch| stretch.iter().copied().sum::<Losses>());
        sums.enumerate().max_by_key(|(_, losses)| losses.lost).unwrap_or_default()
    };

    // The worst time is left out, with the rest of its outage.
    let (start, _) = worst(&seconds);
    let end = (start + length).min(seconds.len());
    let is_calm = |second: &Losses| second.lost == 0;
    let first = seconds[..start].iter().rposition(is_calm).unwrap_or(0);
    let last = seconds[end..].iter().position(is_calm).map_or(seconds.len(), |calm| end + calm);
    seconds[first..last].iter_mut().for_each(|second| second.lost = 0);
    worst(&seconds).1
}

/// What the optimizer may do of a proposal.
fn one_step(present: &Configuration, set: &Document) -> Document {
    let optimizer = &present.optimizer;
    let wanted = document::parameters(&document::apply(present, set));
    let mut step = Document::new();
    for ((tunable, old), (_, new)) in document::parameters(present).into_iter().zip(wanted) {
        if old != new && optimizer.may_change(tunable.name) {
            let value = optimizer.within_step(&tunable, old, new);
            step.insert(tunable.name.to_owned(), document::setting(value));
        }
    }

    for (scope, tunable, wanted) in document::overrides(set) {
        let resolver = present.resolver.0.as_deref();
        let old = resolver.and_then(|resolver| resolver.effective(present, &scope, tunable.name));
        if let Some(old) = old.filter(|_| optimizer.may_change(tunable.name)) {
            let value = optimizer.within_step(&tunable, old, wanted);
            step.insert(scope.name_of(tunable.name), document::setting(value));
        }
    }
    step
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_losses_that_have_come_twice_are_expected_again() {
        let expected = |lost: &[u64]| {
            let seconds = lost.iter().map(|&lost| Losses { requests: 9, lost }).collect();
            recurring_losses(seconds, Duration::from_secs(2)).lost
        };
        assert_eq!(expected(&[0, 9, 9, 9, 9, 9, 0, 0]), 0);
        assert_eq!(expected(&[0, 9, 9, 9, 0, 0, 3, 4, 0]), 7);
        assert_eq!(expected(&[]), 0);
    }
}
