//! A dry run of a change on two forks of the world: one applies it and rolls it back, the other
//! does nothing.
//!
//! The forks have random numbers of their own, and no fault begins or ends on them. Only the rate
//! of arrivals follows the scenario, on both.
//!
//! A dry run takes one simulated second and no CPU time. It ends with the run, perhaps
//! before its rollback was tried, and may reject a good release of a service with one replica. It
//! ignores hosts that do not confirm; the canary finds those.

use hms_machine::change::{
    ChangeId, ChangeStep, Instruction, Losses, Notice, Objection, Rehearsal,
};
use hms_machine::{Duration, Instant, Machine, NodeId, Seed, Streams};

use super::{Kernel, World};
use crate::kernel::{Limits, Simulation};

/// The fork is looked at this often.
const STEP: Duration = Duration::from_secs(1);
/// It goes on for this long after the rollback, so that harm which outlasts the change counts.
const AFTERWARDS: Duration = Duration::from_secs(2);

impl<M: Machine> World<M> {
    pub(super) fn dry_run(
        &mut self,
        leader: NodeId,
        change: ChangeId,
        seed: Seed,
        kernel: &Kernel,
    ) -> Rehearsal {
        let mut unchanged = self.fork(seed, kernel);
        let mut changed = unchanged.clone();
        let (world, fork_kernel) = changed.parts_mut();
        world.instruct(leader, &Instruction::Rehearse, fork_kernel);
        let run = &self.scenario.run;
        let end = Instant::ZERO + run.duration;
        let limits = |until: Instant| Limits {
            until,
            events: Some(run.events_max),
            pending: usize::try_from(run.pending_max).ok(),
        };
        let mut until = kernel.now();
        let mut trouble = None;
        let mut is_over = false;
        while !is_over && trouble.is_none() && until < end {
            until = until.saturating_add(STEP);
            trouble = changed.run(&limits(until)).err().map(|error| error.to_string());
            for row in changed.model.recorder.notices.drain(..) {
                let Notice::Step(record, text) = row.notice else { continue };
                if record.step == ChangeStep::RolledBack {
                    is_over = true;
                }
                // A host that is cut off stays so on the fork, whatever the change does. The canary
                // shows whether hosts confirm.
                let is_trouble =
                    |objection| !matches!(objection, Objection::Rehearsal | Objection::Unconfirmed);
                if record.objection.is_some_and(is_trouble) {
                    trouble = Some(text);
                }
            }
        }
        // Without an answer, the leader of the second fork would begin the rollout by itself.
        let (world, fork_kernel) = unchanged.parts_mut();
        let with = Losses::default();
        let without = Losses::default();
        let refusal = Rehearsal {
            change,
            with,
            without,
            trouble: Some("this fork stays unchanged".to_owned()),
        };
        world.instruct(leader, &Instruction::Rehearsed(refusal), fork_kernel);
        let [with, without] = [changed, unchanged].map(|mut fork| {
            if trouble.is_none() {
                trouble = fork
                    .run(&limits(until.saturating_add(AFTERWARDS)))
                    .err()
                    .map(|error| error.to_string());
            }
            let now = fork.model.recorder.total;
            let then = self.recorder.total;
            let requests = now.ended() - then.ended();
            Losses { requests, lost: requests - (now.succeeded - then.succeeded) }
        });
        Rehearsal { change, with, without, trouble }
    }

    fn fork(&mut self, seed: Seed, kernel: &Kernel) -> Simulation<World<M>> {
        let rows =
            (std::mem::take(&mut self.recorder.trace), std::mem::take(&mut self.recorder.notices));
        let mut world = self.clone();
        (self.recorder.trace, self.recorder.notices) = rows;
        world.streams = Streams::new(seed);
        world.operator.is_frozen = true;
        let mut fork = Simulation::new(world);
        *fork.scheduler_mut() = kernel.clone();
        fork
    }
}
