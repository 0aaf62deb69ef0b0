//! Checks the winner for what it makes worse, and replaces it until it passes.
//!
//! **Contract.** No winner leaves this stage with a setback that the search knows and does not
//! tolerate. A suspicion that is still open counts as one. The baseline always passes.

pub(crate) mod checks;
mod repair;

use hms_study::outcomes::difference::{LEVEL, p_above};
use hms_study::outcomes::{Judged, Setback, Severity};

use self::repair::Hazard;
use super::attack::StressTest;
use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::conditions::Condition;
use crate::plan::method::Check;
use crate::plan::tolerance::Tolerance;

/// A rejected winner is offered as a second answer if it removes so much more of the baseline's loss.
const BOLDER_GAIN_MIN: f64 = 0.1;

/// A winner that has failed a check.
#[derive(Clone, Debug)]
pub(crate) struct Rejected {
    pub(crate) changes: Changes,
    /// Why; never empty.
    pub(crate) setbacks: Vec<Setback>,
}

/// What the checks have found.
#[derive(Debug)]
pub(crate) struct Guard {
    pub(crate) tolerance: Tolerance,
    /// The cases in which winners have failed. Every later one has to pass them.
    hazards: Vec<Hazard>,
    pub(crate) rejected: Vec<Rejected>,
    /// Of the present winner: its setbacks outside the stress test, and that test.
    pub(crate) setbacks: Vec<Setback>,
    pub(crate) stress: Option<StressTest>,
    /// The setbacks of any check that are not tolerated.
    pub(crate) objections: Vec<Setback>,
}

impl Guard {
    pub(crate) fn new(tolerance: Tolerance) -> Guard {
        Guard {
            tolerance,
            hazards: Vec::new(),
            rejected: Vec::new(),
            setbacks: Vec::new(),
            stress: None,
            objections: Vec::new(),
        }
    }

    /// Records each setback that the tolerance does not allow as an objection to the winner, and
    /// its worst cases as a hazard that later winners must pass.
    pub(super) fn object(&mut self, judged: &Judged, tolerance: Tolerance) {
        for ((rise, _), setback) in judged.rises.iter().zip(judged.setbacks()) {
            if !tolerance.allows(&setback) {
                let limit =
                    if tolerance == Tolerance::Nothing { Severity::Worse } else { Severity::Harm };
                self.hazards.push(Hazard::new(judged, rise, limit));
                self.objections.push(setback);
            }
        }
    }

    /// Whether a candidate has been the winner, and has failed a check.
    pub(super) fn has_rejected(&self, changes: &Changes) -> bool {
        self.rejected.iter().any(|rejected| rejected.changes == *changes)
    }

    /// Whether the winner has to be replaced. What the user has picked is judged as it is.
    pub(super) fn wants_another(&self) -> bool {
        !self.objections.is_empty() && self.tolerance != Tolerance::Picked
    }
}

impl Run<'_> {
    pub(super) fn guard(&mut self) -> Result<(), SearchError> {
        loop {
            for check in &self.plan.method.checks {
                if !self.guard.wants_another() && !self.winner().is_empty() {
                    self.show(Phase::Stressing, self.plan.verdict_trials());
                    self.check(*check)?;
                }
            }
            if !self.guard.wants_another() {
                return Ok(());
            }
            self.replace_winner()?;
        }
    }

    pub(super) fn check(&mut self, check: Check) -> Result<(), SearchError> {
        match check {
            Check::SingleCases => Ok(self.check_single_cases()?),
            Check::Review => self.check_by_review(),
            Check::Stress => Ok(self.check_under_stress()?),
        }
    }

    /// The first rejected winner that gains clearly more, and causes no collapse or duplicate write.
    pub(super) fn second_answer(&self) -> Option<&Rejected> {
        self.guard.rejected.iter().find(|Rejected { changes, setbacks }| {
            setbacks.iter().all(|setback| Tolerance::Picked.allows(setback))
                && self.is_bolder(changes)
        })
    }

    /// Whether a candidate that has run the validation seeds gains clearly more than the winner.
    fn is_bolder(&self, candidate: &Changes) -> bool {
        let batch = (Condition::Scenario, &self.plan.seeds.validation[..]);
        let [Ok(careful), Ok(bold)] =
            [self.winner(), candidate].map(|row| self.trials.figures(row, batch))
        else {
            return false;
        };
        let pairs = careful.iter().zip(&bold);
        let gains =
            Vec::from_iter(pairs.map(|(careful, bold)| self.search.scoring.gain(careful, bold)));
        gains.iter().sum::<f64>() >= BOLDER_GAIN_MIN * gains.len() as f64
            && p_above(&gains) <= LEVEL
    }
}
