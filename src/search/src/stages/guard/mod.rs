//! The gate: checks a candidate for what it makes worse, and has it repaired until it passes.
//!
//! **Contract.** No winner leaves this stage with a setback that the search knows and does not
//! tolerate. A suspicion that is still open counts as one. The baseline always passes.

pub(crate) mod checks;

use hms_study::outcomes::difference::{LEVEL, p_above};
use hms_study::outcomes::{Judged, Setback, Stopped};

use super::attack::StressTest;
use super::evolve::repair::Mending;
use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::conditions::Condition;
use crate::plan::method::Check;
use crate::plan::tolerance::{Evidence, Tolerance};
use crate::rating::hazard::{Hazard, WorstCases};
use crate::rating::trials::Trials;
use crate::stress::faults::Faults;

/// A rejected winner is offered as a second answer if it removes so much more of the baseline's loss.
const BOLDER_GAIN_MIN: f64 = 0.1;
/// After this many rejections, remedies are only dropped. So the gate ends, at worst with the
/// baseline.
const REPAIRS_MAX: usize = 8;

/// A candidate that has failed at the gate.
#[derive(Clone, Debug)]
pub(crate) struct Rejected {
    pub(crate) changes: Changes,
    /// The changes that are to blame.
    pub(crate) guilty: Changes,
    /// The reasons for the rejection; empty if the candidate has only exceeded a limit.
    pub(crate) setbacks: Vec<Setback>,
}

/// How far a candidate is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Until {
    FirstObjection,
    /// The generations that follow should know all its hazards.
    LastCheck,
}

/// The state of the gate: the findings on the present candidate, and the earlier rejections.
#[derive(Debug)]
pub(crate) struct Guard {
    pub(crate) tolerance: Tolerance,
    pub(crate) rejected: Vec<Rejected>,
    /// The faults of the stress test that have rejected a candidate.
    rejecting_faults: Vec<Faults>,
    /// The last candidate that has passed.
    passed: Option<Changes>,
    /// The candidate that the next three fields are about.
    checked: Changes,
    /// Its setbacks outside the stress test, and that test.
    pub(crate) setbacks: Vec<Setback>,
    pub(crate) stress: Option<StressTest>,
    /// The setbacks of any check that are not tolerated.
    pub(crate) objections: Vec<Setback>,
}

impl Guard {
    pub(crate) fn new(tolerance: Tolerance) -> Guard {
        Guard {
            tolerance,
            rejected: Vec::new(),
            rejecting_faults: Vec::new(),
            passed: None,
            checked: Changes::new(),
            setbacks: Vec::new(),
            stress: None,
            objections: Vec::new(),
        }
    }

    /// Whether a candidate has failed at the gate.
    pub(super) fn has_rejected(&self, changes: &Changes) -> bool {
        self.rejected.iter().any(|rejected| rejected.changes == *changes)
    }

    /// Whether the candidate has to be replaced. What the user has picked is judged as it is.
    pub(super) fn wants_another(&self) -> bool {
        !self.objections.is_empty() && self.tolerance != Tolerance::Picked
    }
}

impl Run<'_> {
    /// Checks the winner, and chooses another until one passes.
    pub(super) fn guard(&mut self) -> Result<(), SearchError> {
        while !self.passes_gate(&self.winner().clone(), Until::FirstObjection)? {
            self.replace_winner()?;
        }
        Ok(())
    }

    /// Checks the leader of the generations, and has it repaired if it fails. Returns whether it
    /// was rejected.
    pub(super) fn guard_leader(&mut self) -> Result<bool, SearchError> {
        let is_rejected = !self.passes_gate(&self.search.leader().clone(), Until::LastCheck)?;
        if is_rejected {
            self.reject()?;
        }
        self.search.resume(&self.trials);
        Ok(is_rejected)
    }

    /// Runs the checks that are due for a candidate, and returns whether it may stay. The baseline
    /// passes unchecked.
    fn passes_gate(&mut self, candidate: &Changes, until: Until) -> Result<bool, SearchError> {
        // A leader that has passed during the generations keeps its findings as the winner.
        let is_known = self.guard.checked == *candidate;
        if !is_known {
            self.guard.checked.clone_from(candidate);
            self.guard.setbacks.clear();
            self.guard.stress = None;
        }

        for check in &self.plan.method.checks {
            // Only the single cases depend on the trials that a candidate has run since.
            let is_due = !candidate.is_empty() && (!is_known || *check == Check::SingleCases);
            if is_due && (until == Until::LastCheck || !self.guard.wants_another()) {
                self.show(Phase::Stressing, self.trials_left());
                self.check(*check)?;
            }
        }

        if !self.guard.wants_another() {
            self.guard.passed = Some(candidate.clone());
        }
        Ok(!self.guard.wants_another())
    }

    /// Runs one check on the candidate at the gate.
    pub(super) fn check(&mut self, check: Check) -> Result<(), SearchError> {
        match check {
            Check::SingleCases => Ok(self.check_single_cases()?),
            Check::Review => self.check_by_review(),
            Check::Stress => Ok(self.check_under_stress()?),
        }
    }

    /// Records each setback that is not tolerated as an objection to the candidate, and its worst
    /// cases as a hazard that later ones must pass. `target` is the service that has the fault.
    pub(super) fn object(&mut self, judged: &Judged, evidence: Evidence, target: Option<usize>) {
        let tolerance = self.guard.tolerance;
        for ((rise, _), setback) in judged.rises.iter().zip(judged.setbacks()) {
            if tolerance.allows(rise, evidence) {
                continue;
            }

            self.guard.objections.push(setback);
            if self.guard.wants_another() {
                let cases = WorstCases::new(judged, rise, tolerance.size(rise, evidence), target);
                self.trials.add_hazard(Hazard::Setback(Box::new(cases)), &self.guard.checked);
            }
        }
    }

    /// Rejects the winner, and chooses among its repairs and the rest of the population.
    pub(super) fn replace_winner(&mut self) -> Result<(), SearchError> {
        self.reject()?;
        self.choose()?;
        if self.plan.objectives().len() > 1 {
            self.find_front()?;
        }
        Ok(())
    }

    /// Rejects the candidate that has just failed, and lets the search repair it.
    fn reject(&mut self) -> Result<(), SearchError> {
        let changes = std::mem::take(&mut self.guard.checked);
        // The result names the first setback, and that of the last check has the most cases.
        let mut setbacks = std::mem::take(&mut self.guard.objections);
        setbacks.reverse();
        self.guard.setbacks.clear();
        self.guard.stress = None;

        let may_soften = self.guard.rejected.len() < REPAIRS_MAX;
        let mending = if may_soften { Mending::SoftenOrDrop } else { Mending::OnlyDrop };

        // Repairs race against the population, so they run at the size of the generations.
        let size = self.trials.resize(self.plan.sizes.search);
        let passed = self.guard.passed.as_ref();
        let guilty = self.search.replace(&mut self.trials, &changes, mending, passed)?;
        self.record()?;
        self.trials.resize(size);

        self.guard.rejected.push(Rejected { changes, guilty, setbacks });
        Ok(())
    }

    /// The first rejected candidate that causes no collapse or duplicate write, if it gains clearly
    /// more than the winner.
    pub(super) fn second_answer(&mut self) -> Result<Option<Rejected>, Stopped> {
        let can_be_picked = |rejected: &&Rejected| {
            !rejected.setbacks.is_empty() && rejected.setbacks.iter().all(Tolerance::can_be_picked)
        };
        let offers: Vec<Rejected> =
            self.guard.rejected.iter().filter(can_be_picked).cloned().collect();

        for offer in offers {
            if self.is_bolder(&offer.changes)? {
                return Ok(Some(offer));
            }
        }
        Ok(None)
    }

    /// Whether a candidate gains clearly more than the winner on the validation seeds.
    fn is_bolder(&mut self, candidate: &Changes) -> Result<bool, Stopped> {
        let seeds = &self.plan.seeds;
        let rows = [self.winner().clone(), candidate.clone()];
        let scoring = &self.search.scoring;
        let gains = |trials: &mut Trials<'_>, seeds| {
            trials.run(&rows, &[(Condition::Scenario, seeds)])?;
            let figures =
                |row| trials.figures(row, (Condition::Scenario, seeds)).unwrap_or_default();
            let [careful, bold] = rows.each_ref().map(figures);
            Ok(careful
                .iter()
                .zip(&bold)
                .map(|(careful, bold)| scoring.gain(careful, bold))
                .collect())
        };
        let reaches = |gains: &[f64], least: f64| {
            !gains.is_empty() && gains.iter().sum::<f64>() >= least * gains.len() as f64
        };

        // Both have run the search seeds, so these rule most candidates out for free.
        let on_search_seeds: Vec<f64> =
            self.trials.at(self.plan.sizes.search, |trials| gains(trials, seeds.of_members()))?;
        if !reaches(&on_search_seeds, BOLDER_GAIN_MIN / 2.0) {
            return Ok(false);
        }

        let gains: Vec<f64> = gains(&mut self.trials, &seeds.validation)?;
        Ok(reaches(&gains, BOLDER_GAIN_MIN) && p_above(&gains) <= LEVEL)
    }
}
