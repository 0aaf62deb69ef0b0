//! Keeps each stage within its share of the trials and of the time, and says how much is left.

use std::time::{Duration, Instant};

use hms_study::outcomes::Allowance;

use super::{Phase, Run, SearchProgress, Surroundings};
use crate::plan::budget::{BySize, Share};
use crate::plan::pace::Pace;

/// A verdict may end so much after the time limit, since all else is lost without it.
const GRACE_ONE_IN: u32 = 10;
/// Polishing gets at least this part of the time that it shares with the generations.
const POLISH_ONE_IN: u32 = 3;

impl Run<'_> {
    /// Does some work within a share and what earlier ones have left; `None` if that was not enough.
    pub(super) fn within<T, E>(
        &mut self,
        share: Share,
        work: impl FnOnce(&mut Self) -> Result<T, E>,
    ) -> Result<Option<T>, E> {
        let table = self.trials.table;
        table.within(self.allowance(share), || work(self))
    }

    /// Measures something that the result can do without. If the budget has no room for it, the
    /// result says so, and gets the default.
    pub(super) fn optionally<T: Default, E>(
        &mut self,
        subject: &str,
        work: impl FnOnce(&mut Self) -> Result<T, E>,
    ) -> Result<T, E> {
        let found = self.within(Share::Explanation, work)?;
        if found.is_none() {
            self.shortfalls.push(format!("The budget has left no room for {subject}."));
        }
        Ok(found.unwrap_or_default())
    }

    /// How far the whole search may go.
    pub(super) fn total_allowance(&self) -> Allowance {
        let Surroundings { began, time, .. } = self.surroundings;
        Allowance {
            trials: self.plan.trials_max().map(|most| self.read.start + most),
            until: time.map(|time| began + time + time / GRACE_ONE_IN),
        }
    }

    fn allowance(&self, share: Share) -> Allowance {
        let Surroundings { began, time, .. } = self.surroundings;
        // A search that can fall back on an earlier candidate does without a repair.
        let repairs = u32::from(self.guard.last_passed().is_none());
        let until = |limit: Duration| {
            let reserve = self.pace().reserve_after(self.plan, share, limit, repairs);
            began + limit.saturating_sub(reserve)
        };
        Allowance {
            trials: self.plan.allowed_until(share).map(|most| self.read.start + most),
            until: time.map(until),
        }
    }

    /// How far the generations may go. They leave a part of their share to polishing.
    pub(super) fn allowance_of_generations(&self) -> Allowance {
        let Allowance { trials, until } = self.allowance(Share::Generations);
        let began = self.surroundings.began;
        let left = self.plan.polish_trials();
        let time_left = |until: Instant| {
            if left > 0 { (until - began) / POLISH_ONE_IN } else { Duration::ZERO }
        };
        Allowance {
            trials: trials.map(|most| most.saturating_sub(left)),
            until: until.map(|until| until - time_left(until)),
        }
    }

    /// How far work in a share may go if it is to leave room for so many candidates at the gate.
    pub(super) fn allowance_before_gate(&self, share: Share, rounds: u32) -> Allowance {
        let Allowance { trials, until } = self.allowance(share);
        let time = self.pace().time_at_gate(self.plan).saturating_mul(rounds);
        let needed = u64::from(rounds) * self.plan.gate_round();
        Allowance {
            trials: trials.map(|most| most.saturating_sub(needed)),
            until: until.map(|until| until.checked_sub(time).unwrap_or(self.surroundings.began)),
        }
    }

    /// Whether the time of a share is over.
    pub(super) fn is_late_for(&self, share: Share) -> bool {
        self.allowance(share).until.is_some_and(|until| Instant::now() >= until)
    }

    /// Whether a share has room for so many more candidates at the gate.
    pub(super) fn has_room_for_gate(&self, share: Share, rounds: u32) -> bool {
        let Allowance { trials, .. } = self.allowance_before_gate(share, rounds);
        trials.is_none_or(|most| self.trials.table.trials_read() <= most)
            && self.has_time_for_gate(share, rounds)
    }

    /// The same by the clock alone. If not, the search counts as hurried.
    pub(super) fn has_time_for_gate(&self, share: Share, rounds: u32) -> bool {
        let Allowance { until, .. } = self.allowance_before_gate(share, rounds);
        let is_late = until.is_some_and(|until| Instant::now() > until);
        self.is_hurried.update(|is_hurried| is_hurried || is_late);
        !is_late
    }

    /// The trials of this search so far. None counts twice.
    pub(super) fn trials_read(&self) -> u64 {
        self.trials.table.trials_read() - self.read.start
    }

    pub(super) fn pace(&self) -> Pace {
        self.surroundings.pace.updated(self.plan, self.trials.table, self.guard.longest_round)
    }

    /// What is left of the time limit.
    pub(super) fn time_left(&self) -> Option<Duration> {
        let Surroundings { began, time, .. } = self.surroundings;
        time.map(|time| time.saturating_sub(began.elapsed()))
    }

    pub(crate) fn show(&self, phase: Phase) {
        (self.surroundings.show)(self.progress(phase));
    }

    /// Shows a verdict with so many cases, which may be more than the plan has expected.
    pub(super) fn show_verdict(&self, cases: usize) {
        let mut own = self.plan.expected_by_size(Share::Verdict);
        own[2] += 2 * cases.saturating_sub(self.plan.seeds.held_out_min) as u64;
        (self.surroundings.show)(self.progress_before(own, Phase::Confirming));
    }

    /// How far the search has come, if the present share takes all that is expected of it.
    pub(super) fn progress(&self, phase: Phase) -> SearchProgress {
        self.progress_before(self.plan.expected_by_size(self.share), phase)
    }

    fn progress_before(&self, mut own: BySize, phase: Phase) -> SearchProgress {
        let done = self.trials_read();
        if self.share == Share::Generations {
            own[0] = own[0].saturating_sub(done);
        }

        let later = Share::ALL.into_iter().filter(|later| *later > self.share);
        let left =
            own.iter().sum::<u64>() + later.map(|later| self.plan.expected_in(later)).sum::<u64>();
        let pace = self.pace();
        let for_later = pace.time_after(self.plan, Some(self.share));
        let limit = self.time_left().unwrap_or(Duration::MAX);
        SearchProgress {
            phase,
            done,
            expected: (done + left).min(self.plan.trials_max().unwrap_or(u64::MAX)),
            time_left: pace.time_in(self.share, own).saturating_add(for_later).min(limit),
            time_for_later: for_later.min(limit),
            nothing_fails: false,
        }
    }
}
