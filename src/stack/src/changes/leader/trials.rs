//! The leader's trials of the installed settings, which [`Probation`] starts and judges.
//!
//! During a trial the installed values are the stable version. So they stay if the leader dies.

use hms_machine::change::{ChangeId, ChangeStep, Document, Losses, Notice, Setting};
use hms_machine::format::percent;
use hms_machine::{Context, Duration, Instant};

use super::{Leader, tell};
use crate::changes::record;
use crate::optimizer::{Doubt, OptimizerConfiguration, Probation, Verdict, is_higher};
use crate::rollout::{Edits, Fleet, RolloutMessage};
use crate::tunables::mins;

/// The rest after the second trial that the installed values win, and the longest.
const RESTS: [Duration; 2] = [mins(2), mins(32)];

/// The installed values while they are on trial.
#[derive(Clone, Debug)]
struct Trial {
    doubt: Doubt,
    /// Their version, and the values that they have replaced.
    version: u64,
    learned: Edits,
    /// Whether an operator has pushed since it began. The learned values then stay away.
    is_overruled: bool,
}

#[derive(Clone, Debug, Default)]
enum State {
    #[default]
    Watching,
    /// A trial begins as soon as no change is under way. The text says why.
    Due(Doubt, String),
    Trying(Trial),
    /// Its verdict is yet to be carried out.
    Judged(Trial, Verdict),
}

/// What a leader knows of its trials.
#[derive(Clone, Debug, Default)]
pub(super) struct Trials {
    pub(super) probation: Probation,
    state: State,
    /// The sets of learned values that trials have shown to be clearly worse.
    harmful: Vec<Edits>,
    /// No plan is made until then. The rest grows with each trial that the installed values win,
    /// so that learning and giving up do not take turns.
    rest_until: Instant,
    rest: Duration,
}

impl Trials {
    /// Whether no trial is due or under way.
    pub(super) fn are_idle(&self) -> bool {
        matches!(self.state, State::Watching)
    }

    /// Whether [`Leader::switch_values`] has something to do.
    pub(super) fn have_work(&self) -> bool {
        matches!(self.state, State::Due(..) | State::Judged(..))
    }

    /// Whether a plan may begin.
    pub(super) fn allow_plan(&self, now: Instant) -> bool {
        self.are_idle() && self.rest_until <= now
    }

    /// Whether a step would bring back all of some values that have proved worse, or only such values.
    pub(super) fn have_refuted(&self, set: &Document) -> bool {
        self.harmful.iter().any(|harmful| {
            let is_back =
                |(name, value): &(&String, &Option<Setting>)| set.get(*name) == value.as_ref();
            let back = harmful.iter().filter(is_back).count();
            back == harmful.len() || back == set.len()
        })
    }

    /// An operator has pushed. Even a push that changes nothing may be meant to keep today's values.
    pub(super) fn note_push(&mut self) {
        if let State::Trying(trial) | State::Judged(trial, _) = &mut self.state {
            trial.is_overruled = true;
        }
    }

    /// A plan could not explain the errors that it has `seen` with learned values.
    pub(super) fn follow_unexplained(&mut self, seen: Losses, now: Instant) {
        if let Some(doubt) = self.probation.unexplained(seen, now).filter(|_| self.are_idle()) {
            self.state = State::Due(doubt, "the simulation cannot explain that".to_owned());
        }
    }
}

impl Leader {
    /// Looks for a doubt, or for the verdict of a trial.
    pub(super) fn watch_learned(&mut self, configuration: &OptimizerConfiguration, now: Instant) {
        let (Trials { probation, state, .. }, learned) =
            (&mut self.trials, &self.committed.learned);
        probation.tick(configuration, now);

        let has_learned = configuration.apply && !learned.replaced.is_empty();
        match state {
            State::Watching if has_learned => {
                if let Some(doubt) = probation.lasting(learned.promised, now) {
                    *state = State::Due(doubt, "these errors last".to_owned());
                }
            }
            State::Due(..) if !has_learned => *state = State::Watching,
            State::Trying(trial) if trial.version <= self.committed.stable.0 => {
                if let Some(verdict) = probation.verdict(trial.doubt, configuration.gain) {
                    *state = State::Judged(trial.clone(), verdict);
                }
            }
            State::Watching | State::Due(..) | State::Trying(_) | State::Judged(..) => {}
        }
    }

    /// Begins the trial that is due, or carries out a verdict.
    pub(super) fn switch_values(
        &mut self,
        fleet: &Fleet,
        cx: &mut Context<'_, impl From<RolloutMessage>>,
    ) {
        if !self.trials.have_work() {
            return;
        }
        if !self.controller.is_idle() {
            return self.controller.withdraw_step(cx.now);
        }

        // The numbers after those of plans.
        let change = ChangeId(super::plans::number_at(cx.wall).0 + ChangeId::OPTIMIZER.0);
        let (version, times) = (self.committed.stable.0, (cx.now, cx.wall));
        let mut report = |step, text| tell(Notice::Step(record(change, version, step), text), cx);
        let share = |losses: Losses| percent(losses.share(), 1);

        match std::mem::take(&mut self.trials.state) {
            State::Due(doubt, why) => {
                let errors =
                    format!("the error rate was {} with learned settings", share(doubt.losses));
                report(
                    ChangeStep::Advised,
                    format!("{errors}, and {why}; the installed ones get a trial"),
                );

                let replaced = self.committed.learned.replaced.clone();
                let document = self.committed.document_of_stable();
                let learned =
                    replaced.keys().map(|name| (name.clone(), document.get(name).cloned()));
                let trial = Trial {
                    doubt,
                    version: version + 1,
                    learned: learned.collect(),
                    is_overruled: false,
                };
                if self.controller.switch(change, replaced, fleet, times) {
                    self.trials.state = State::Trying(trial);
                } else {
                    self.trials.probation.excuse(doubt, times.0);
                }
            }

            State::Judged(trial, _) if trial.is_overruled || trial.version != version => {
                report(
                    ChangeStep::Kept,
                    "a push has ended the trial of the installed settings".to_owned(),
                );
            }
            State::Judged(Trial { doubt, learned, .. }, Verdict::Better(tried)) => {
                let (new, old) = (share(tried), share(doubt.losses));
                let text = format!(
                    "the installed settings have an error rate of {new} instead of {old}, and stay"
                );
                report(ChangeStep::Kept, text);

                let trials = &mut self.trials;
                if tried.requests > 0 && is_higher(doubt.losses, tried.share()) {
                    trials.harmful.push(learned);
                }
                trials.rest_until = times.0.saturating_add(trials.rest);
                trials.rest = trials.rest.saturating_mul(2).clamp(RESTS[0], RESTS[1]);
            }
            State::Judged(Trial { doubt, learned, .. }, Verdict::NoBetter(tried)) => {
                let lost = format!("the installed settings lost {}", share(tried));
                report(
                    ChangeStep::Advised,
                    format!("{lost}, which is no better; the learned ones return"),
                );
                self.trials.probation.excuse(doubt, times.0);
                self.controller.switch(change, learned, fleet, times);
            }
            State::Watching | State::Trying(_) => {}
        }
    }
}
