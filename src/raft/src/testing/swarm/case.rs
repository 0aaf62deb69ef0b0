//! A run that fails, written down step by step: it can be repeated, made shorter, and kept as a
//! test.

use std::panic::{AssertUnwindSafe, catch_unwind};

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, Seed};

use super::parameters::{LastingFault, RunParameters};
use super::stage::{MessageId, Moment, Stage, Step};
use super::{Failure, World, panic_text};
use crate::configuration::Configuration;
use crate::message::Message;
use crate::mutants::Mutation;
use crate::settings::Settings;
use crate::testing::group::Group;

/// Repeated runs that [`Case::shrink`] may take.
const ATTEMPTS_MAX: usize = 20_000;

/// A run of a group, step by step. It is written to text and read back with `Display` and
/// `FromStr`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    /// Of the election timeouts.
    pub seed: Seed,
    /// Settings of all servers.
    pub settings: Settings,
    /// The first members.
    pub founders: Configuration,
    /// What happens, in this order. Messages that do not arrive are lost.
    pub steps: Vec<Moment>,
    /// If set, all faults end after the steps, and the group has to agree again.
    pub(super) healing: Option<Healing>,
    pub(super) mutation: Mutation,
}

/// What a group has to live with after the faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Healing {
    pub(super) last: LastingFault,
}

/// How far a repeated run came.
struct Played {
    failure: Option<Failure>,
    /// The steps that had an effect, up to the failure.
    effective: Vec<Moment>,
}

impl Case {
    /// Repeats the run.
    ///
    /// # Errors
    /// What goes wrong.
    pub fn run(&self) -> Result<(), Failure> {
        self.play().failure.map_or(Ok(()), Err)
    }

    fn play(&self) -> Played {
        let mut effective = Vec::new();
        let result = catch_unwind(AssertUnwindSafe(|| self.step_through(&mut effective)));
        let failure = result.unwrap_or_else(|cause| Err(Failure::Panic(panic_text(&*cause)))).err();
        Played { failure, effective }
    }

    fn step_through(&self, effective: &mut Vec<Moment>) -> Result<(), Failure> {
        let group = Group::new(self.settings.clone(), self.seed, &self.founders, super::BEGIN);
        let mut group = group.map_err(|conflict| Failure::Panic(conflict.to_string()))?;
        group.set_mutation(self.mutation);
        let mut stage = Stage::new(group, false);
        let mut messages: SortedMap<MessageId, Message<u64>> = SortedMap::new();
        for moment in &self.steps {
            messages.extend(stage.sent.drain(..));
            // A step that makes a server panic has an effect, too.
            effective.push(moment.clone());
            let acted = match &moment.step {
                Step::Deliver(message_id) => {
                    let message = messages.get(message_id).cloned();
                    message.is_some_and(|message| stage.deliver_again(moment, *message_id, message))
                }
                _ => stage.play_again(moment),
            };
            if let Some(violation) = stage.group.violation() {
                return Err(Failure::Unsafe { at: moment.at, violation: violation.clone() });
            }
            // What is refused may still have told the checkers something: a read begins when it is
            // asked for.
            if !acted && !matches!(moment.step, Step::Read(_)) {
                effective.pop();
            }
        }
        let Some(Healing { last }) = self.healing else { return Ok(()) };
        let now = self.steps.last().map_or(super::BEGIN, |moment: &Moment| moment.at);
        World::resume(
            RunParameters::after_faults(self.settings.clone(), self.founders.clone(), last),
            self.seed,
            stage,
            now,
        )
        .heal()
    }

    /// A short run that breaks in the same way: no step can be left out, and no two or three
    /// together. Returns this one if it does not break.
    ///
    /// Steps are left out in halves, quarters, and so on (Zeller and Hildebrandt, "Simplifying and
    /// isolating failure-inducing input", 2002). Every subset is a possible run, since messages may
    /// be lost, and servers and disks may be slow.
    pub fn shrink(&self) -> Case {
        let Some(failure) = self.play().failure else { return self.clone() };
        let mut best = Case {
            steps: self.needed_for(&failure).unwrap_or_else(|| self.steps.clone()),
            ..self.clone()
        };
        let mut attempts = 0;
        let mut chunk = best.steps.len();
        loop {
            best.leave_out_chunks(chunk, &failure, &mut attempts);
            // Terms have to stay equal on both sides of a cut, so that some steps can only go
            // together.
            if !best.leave_out_together(2, &failure, &mut attempts)
                && !best.leave_out_together(3, &failure, &mut attempts)
            {
                break;
            }
            chunk = 1;
        }
        best.renumber();
        best
    }

    /// Leaves out neighbouring steps, `chunk` and then fewer at a time, until no single one can go.
    fn leave_out_chunks(&mut self, mut chunk: usize, failure: &Failure, attempts: &mut usize) {
        loop {
            let before = self.steps.len();
            let mut end = before;
            while end > 0 && *attempts < ATTEMPTS_MAX {
                let begin = end.saturating_sub(chunk);
                self.leave_out(&(begin..end).collect::<Vec<_>>(), failure, attempts);
                end = begin.min(self.steps.len());
            }
            let is_shorter = self.steps.len() < before;
            if *attempts >= ATTEMPTS_MAX || chunk <= 1 && !is_shorter {
                return;
            }
            chunk = (chunk.min(self.steps.len()) / 2).max(1);
        }
    }

    /// Leaves out the first `count` steps, anywhere in the run, that can go together. False if
    /// there are none.
    fn leave_out_together(
        &mut self,
        count: usize,
        failure: &Failure,
        attempts: &mut usize,
    ) -> bool {
        let mut places: Vec<usize> = (0..count).collect();
        while places.last().is_some_and(|last| *last < self.steps.len()) && *attempts < ATTEMPTS_MAX
        {
            if self.leave_out(&places, failure, attempts) {
                return true;
            }
            // The next choice in the order of its last place, then of the one before, and so on.
            let next = (0..count)
                .find(|at| places.get(at + 1).is_none_or(|above| places[*at] + 1 < *above))
                .unwrap_or(count - 1);
            places[next] += 1;
            (0..next).for_each(|at| places[at] = at);
        }
        false
    }

    /// Leaves out the steps at these places, in ascending order, if the run still breaks in the
    /// same way.
    fn leave_out(&mut self, places: &[usize], failure: &Failure, attempts: &mut usize) -> bool {
        *attempts += 1;
        let mut shorter = self.clone();
        places.iter().rev().for_each(|place| drop(shorter.steps.remove(*place)));
        let needed = shorter.needed_for(failure);
        let can_go = needed.is_some();
        self.steps = needed.unwrap_or_else(|| std::mem::take(&mut self.steps));
        can_go
    }

    /// The steps that make this run break as `failure` did: without those that have no effect, if
    /// it breaks without them, too. `None` if it does not break so.
    fn needed_for(&self, failure: &Failure) -> Option<Vec<Moment>> {
        let is_like =
            |played: &Played| played.failure.as_ref().is_some_and(|other| other.is_like(failure));
        let played = self.play();
        if !is_like(&played) {
            return None;
        }
        if played.effective.len() == self.steps.len() {
            return Some(played.effective);
        }
        let without = Case { steps: played.effective, ..self.clone() };
        Some(if is_like(&without.play()) { without.steps } else { self.steps.clone() })
    }

    /// Numbers the steps from 1 without gaps.
    fn renumber(&mut self) {
        let numbers: SortedMap<usize, usize> = self
            .steps
            .iter()
            .enumerate()
            .map(|(place, moment)| (moment.number, place + 1))
            .collect();
        for moment in &mut self.steps {
            moment.number = numbers[&moment.number];
            if let Step::Deliver(message_id) = &mut moment.step {
                message_id.step = numbers.get(&message_id.step).copied().unwrap_or(0);
            }
        }
    }

    /// The mistake that servers make on purpose, if any.
    pub fn mistake(&self) -> Option<String> {
        self.mutation.name()
    }

    /// When it ends.
    pub fn end(&self) -> Instant {
        self.steps.last().map_or(super::BEGIN, |moment| moment.at)
    }
}
