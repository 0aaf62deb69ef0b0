//! Replaces a winner that has failed a check: by itself with a milder value, in a narrower place or
//! without the change that is to blame, or by an earlier candidate.

use hms_study::outcomes::{Cases, Figure, Judged, Rise, Severity, Stopped};

use super::Rejected;
use crate::genes::space::{Changes, without_each};
use crate::plan::budget::FINALISTS;
use crate::rating::{Rated, rank, rate_one};
use crate::stages::choice::choose_among;
use crate::stages::evolve::variation::milder;
use crate::stages::{Phase, Run};

/// The worst cases of a setback, on which candidates are tried.
const CASES: usize = 6;
/// A candidate passes these cases if its rise, scaled to all cases, is at most this share of the
/// threshold. It is checked in full afterwards.
const MARGIN: f64 = 0.5;
/// After so many rejected winners, changes are only dropped. That ends with the baseline.
const REPAIRS_MAX: usize = 4;
/// The most other values, and the most other places, that are tried for a change.
const ALTERNATIVES_MAX: usize = 4;

/// A few cases in which a winner has failed.
#[derive(Debug)]
pub(super) struct Hazard {
    cases: Cases,
    figure: Figure,
    entry: usize,
    /// That winner's mean rise in them, and the most that passes.
    rise: f64,
    allowed: f64,
}

impl Hazard {
    /// Keeps the worst cases of a `rise` that has reached the threshold of `limit`, or that of
    /// harm.
    pub(super) fn new(judged: &Judged, rise: &Rise, limit: Severity) -> Hazard {
        let (cases, in_worst) = judged.worst_cases(rise, CASES);
        let size = rise.size(limit).max(rise.size(Severity::Harm));
        Hazard {
            cases,
            figure: rise.figure,
            entry: rise.entry,
            rise: in_worst,
            allowed: MARGIN * in_worst / size,
        }
    }
}

impl Run<'_> {
    /// Rejects the winner, and puts the best candidate that passes all hazards in its place.
    pub(in crate::stages) fn replace_winner(&mut self) -> Result<(), Stopped> {
        self.show(Phase::Choosing, self.plan.verdict_trials());
        let rejected = self.winner().clone();
        let setbacks = std::mem::take(&mut self.guard.objections);
        self.guard.rejected.push(Rejected { changes: rejected.clone(), setbacks });
        self.guard.setbacks.clear();
        self.guard.stress = None;
        let may_vary = self.guard.rejected.len() <= REPAIRS_MAX;
        let mut candidates = self.repairs_of(&rejected, may_vary)?;
        if may_vary {
            let earlier = self.finalists.iter().chain(&self.search.population);
            let earlier = earlier.filter(|earlier| earlier.score > 0.0 && earlier.is_feasible());
            let earlier = Vec::from_iter(earlier.map(|earlier| earlier.changes.clone()));
            candidates.extend(self.first_that_pass(earlier, FINALISTS - 1)?);
        }
        let successor = self.best_of(&candidates)?;
        self.front.retain(|point| *point != rejected && *point != successor.changes);
        self.front.insert(0, successor.changes.clone());
        self.finalists.retain(|finalist| finalist.changes != successor.changes);
        self.finalists.insert(0, successor);
        Ok(())
    }

    /// The candidates near a rejected winner that pass all hazards.
    ///
    /// It tries the winner without each change. If none of these passes, it goes on from the least
    /// harmful one. If it `may_vary`, a change whose removal helps is also tried with milder values
    /// and in fewer places.
    fn repairs_of(&mut self, rejected: &Changes, may_vary: bool) -> Result<Vec<Changes>, Stopped> {
        let space = &self.plan.space;
        let mut current = rejected.clone();
        let mut repairs = Vec::new();
        while repairs.is_empty() && !current.is_empty() {
            let mut least_excess = f64::INFINITY;
            let mut least_harmful = Changes::new();
            for (&gene, rest) in current.keys().zip(without_each(&current)) {
                let excess =
                    if space.is_valid(&rest) { self.excess(&rest)? } else { f64::INFINITY };
                if excess == 0.0 {
                    repairs.push(rest.clone());
                }
                if excess == 0.0 && may_vary {
                    for alternatives in
                        [milder(space, &current, gene), space.narrowed(&current, gene)]
                    {
                        repairs.extend(self.first_that_pass(
                            alternatives.into_iter().take(ALTERNATIVES_MAX).collect(),
                            1,
                        )?);
                    }
                }
                if excess < least_excess {
                    least_excess = excess;
                    least_harmful = rest;
                }
            }
            current = least_harmful;
        }
        Ok(repairs)
    }

    fn first_that_pass(
        &mut self,
        candidates: Vec<Changes>,
        count: usize,
    ) -> Result<Vec<Changes>, Stopped> {
        let mut passed = Vec::new();
        for candidate in candidates {
            let is_new = passed.len() < count && !passed.contains(&candidate);
            if is_new && self.plan.space.is_valid(&candidate) && self.excess(&candidate)? == 0.0 {
                passed.push(candidate);
            }
        }
        Ok(passed)
    }

    /// How much of the known setbacks a candidate keeps; 0 if it passes all hazards.
    fn excess(&mut self, candidate: &Changes) -> Result<f64, Stopped> {
        if self.guard.has_rejected(candidate) {
            return Ok(f64::MAX);
        }
        let stack = self.plan.space.apply(candidate);
        let mut excess = 0.0;
        for hazard in &self.guard.hazards {
            let paired = hazard.cases.compare(self.trials.table, &stack)?.paired;
            self.trials.count_others(paired.cases());
            let rise = paired.rise(hazard.figure, hazard.entry).by;
            excess += (rise - hazard.allowed).max(0.0) / hazard.rise;
        }
        Ok(excess)
    }

    /// The best of some candidates without its needless changes, or the baseline if none is worth
    /// its price.
    fn best_of(&mut self, candidates: &[Changes]) -> Result<Rated, Stopped> {
        let scoring = &self.search.scoring.clone();
        let sample = self.plan.seeds.validation_sample();
        let best = rank(&mut self.trials, scoring, candidates, sample)?.into_iter().next();
        if let Some(best) = best.filter(|best| !best.changes.is_empty()) {
            let simplest =
                choose_among(&mut self.trials, scoring, std::slice::from_ref(&best.changes))?
                    .remove(0);
            let chosen = if self.excess(&simplest.changes)? == 0.0 { simplest } else { best };
            if chosen.score > 0.0 && chosen.is_feasible() {
                return Ok(chosen);
            }
        }
        rate_one(&mut self.trials, scoring, &Changes::new(), sample)
    }
}
