//! Repairs a candidate that gains, but is not feasible. The guilty remedy moves to its nearest safe
//! values, keeps fewer services, or goes.

use std::collections::BTreeSet;

use hms_evolve::algorithms::mixing::Remedies;
use hms_machine::Seed;
use hms_study::outcomes::Stopped;

use super::Search;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::rating::trials::{BASELINE, Trials, Variant};
use crate::rating::{Obstacle, Rated, rate_one};

/// How often a repair that fails elsewhere is repaired in turn.
const ROUNDS: usize = 3;
/// The seeds on which a limit of the scenario itself is tried.
const LIMIT_SEEDS: usize = 6;

/// A few cases in which a candidate has failed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hurdle {
    Limits(Condition, Vec<Seed>),
    /// The position of a hazard of the gate.
    Hazard(usize),
}

impl Hurdle {
    /// By how much a candidate fails here; 0 if it passes.
    pub(super) fn violation(
        &self,
        trials: &mut Trials<'_>,
        changes: &Changes,
    ) -> Result<f64, Stopped> {
        match self {
            Hurdle::Hazard(position) => trials.excess_in_hazard(changes, *position),
            Hurdle::Limits(condition, seeds) => trials.violation(changes, (*condition, seeds)),
        }
    }
}

/// What may be done to a guilty remedy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mending {
    SoftenOrDrop,
    /// Only parts of the rejected candidate stay in the population, and one that has `passed` the
    /// gate. That ends with the baseline at the latest.
    OnlyDrop,
}

impl Search<'_> {
    /// Races some children, and repairs the best of those that are not feasible.
    pub(super) fn race_and_repair(
        &mut self,
        trials: &mut Trials<'_>,
        children: &[Changes],
    ) -> Result<(), Stopped> {
        if let Some(blocked) = self.race(trials, children)? {
            self.repair(trials, blocked, Mending::SoftenOrDrop)?;
        }
        Ok(())
    }

    /// Lets a valid candidate run all cases without a race, and repairs it if it is not feasible.
    pub(crate) fn adopt_whole(
        &mut self,
        trials: &mut Trials<'_>,
        changes: &Changes,
    ) -> Result<(), Stopped> {
        self.update_blame(trials);
        self.remember(changes.clone(), [Some(0), None], "reuse");
        let rated = rate_one(trials, &self.scoring, changes, self.full_sample())?;
        if rated.is_feasible() {
            self.select_population(vec![rated]);
        } else {
            self.repair(trials, rated, Mending::SoftenOrDrop)?;
        }
        Ok(())
    }

    /// Ranks the population anew after the gate has rejected a candidate, and races the repairs of
    /// that one. These count as a part of the last generation. Returns its guilty changes.
    pub(crate) fn replace(
        &mut self,
        trials: &mut Trials<'_>,
        rejected: &Changes,
        mending: Mending,
        passed: Option<&Changes>,
    ) -> Result<Changes, Stopped> {
        self.resume(trials);
        self.steps.pop();
        self.remember(rejected.clone(), [None; 2], "reuse");
        self.rate_population(trials)?;

        let rated = rate_one(trials, &self.scoring, rejected, self.full_sample())?;
        let guilty = self.repair(trials, rated, mending)?;
        if mending == Mending::OnlyDrop {
            let is_part =
                |member: &Changes| member.keys().all(|at| member.get(at) == rejected.get(at));
            self.retain(trials, |member| is_part(member) || Some(member) == passed)?;
        }

        // It may be the rejected one, and the gate has to end.
        self.costly = None;
        self.last_progress = self.trials_used(trials);
        self.share_population();
        self.record_step(trials);

        let mut changes = rejected.clone();
        changes.retain(|gene, _| guilty.contains(&self.remedies.remedy_of(*gene)));
        Ok(changes)
    }

    /// Races the repairs of a candidate. Returns the remedies that were to blame at first.
    pub(super) fn repair(
        &mut self,
        trials: &mut Trials<'_>,
        mut blocked: Rated,
        mending: Mending,
    ) -> Result<BTreeSet<usize>, Stopped> {
        let mut first_guilty = None;
        for _ in 0..ROUNDS {
            let Some(hurdle) = self.hurdle_of(trials, &blocked) else { break };
            let (mut repairs, guilty) =
                self.repairs_of(trials, &blocked.changes, &hurdle, mending)?;
            self.suspicions.extend(guilty.iter().map(|remedy| (*remedy, hurdle.clone())));
            first_guilty.get_or_insert(guilty);

            let mut seen = BTreeSet::new();
            repairs.retain(|repair| self.member(repair).is_none() && seen.insert(repair.clone()));
            let parent = self.positions.get(&blocked.changes).map(|position| *position as u64);
            for repair in &repairs {
                self.remember(repair.clone(), [parent, None], "repair");
                self.parents.remove(repair);
            }

            match self.race(trials, &repairs)? {
                Some(next) => blocked = next,
                None => break,
            }
        }
        Ok(first_guilty.unwrap_or_default())
    }

    /// Where a candidate has failed; `None` if one of its trials has no result.
    fn hurdle_of(&self, trials: &Trials<'_>, blocked: &Rated) -> Option<Hurdle> {
        let condition = match blocked.obstacle.filter(|_| blocked.violation.is_finite())? {
            Obstacle::Hazard(position) => return Some(Hurdle::Hazard(position)),
            Obstacle::Limit(condition) => condition,
        };
        if condition != Condition::Scenario {
            return Some(Hurdle::Limits(condition, self.plan.seeds.of_closer_look().to_vec()));
        }

        let collapses = trials.collapses(&blocked.changes).into_iter();
        let collapses = collapses.filter(|(variant, _)| *variant == Variant::from(condition));
        let mut seeds: Vec<Seed> = collapses.map(|(_, seed)| seed).collect();
        if seeds.is_empty() {
            seeds = self.active_seeds().iter().take(LIMIT_SEEDS).copied().collect();
        }
        Some(Hurdle::Limits(condition, seeds))
    }

    /// The candidates near a blocked one that pass a hurdle, and the guilty remedies.
    ///
    /// A remedy is guilty if the candidate passes without it. If there is no such remedy, the most
    /// harmful one goes, and the others are tried again.
    fn repairs_of(
        &self,
        trials: &mut Trials<'_>,
        blocked: &Changes,
        hurdle: &Hurdle,
        mending: Mending,
    ) -> Result<(Vec<Changes>, BTreeSet<usize>), Stopped> {
        let mut current = blocked.clone();
        let mut repairs = Vec::new();
        let mut guilty = BTreeSet::new();

        while repairs.is_empty() && !current.is_empty() {
            let mut least: Option<(f64, usize)> = None;
            for remedy in self.suspects(&current) {
                let rest = self.space.valid_part(&self.remedies.without(&current, remedy));
                let violation = hurdle.violation(trials, &rest)?;
                if violation == 0.0 {
                    guilty.insert(remedy);
                    repairs.push(rest);
                    if mending == Mending::SoftenOrDrop {
                        repairs.extend(self.softened(trials, &current, remedy, hurdle)?);
                    }
                }
                if least.is_none_or(|(least, _)| violation < least) {
                    least = Some((violation, remedy));
                }
            }

            let Some((_, worst)) = least.filter(|_| repairs.is_empty()) else { break };
            guilty.insert(worst);
            current = self.space.valid_part(&self.remedies.without(&current, worst));
        }
        Ok((repairs, guilty))
    }

    /// The remedies of a candidate that the leader lacks in this form, or else all. The leader is
    /// feasible, so its own are seldom to blame.
    fn suspects(&self, changes: &Changes) -> BTreeSet<usize> {
        let own = self.remedies.differing(changes, BASELINE);
        let new = &own & &self.remedies.differing(changes, self.leader());
        if new.is_empty() { own } else { new }
    }

    /// A candidate with the nearest safe values of a remedy, and with that remedy at fewer services.
    fn softened(
        &self,
        trials: &mut Trials<'_>,
        changes: &Changes,
        remedy: usize,
        hurdle: &Hurdle,
    ) -> Result<Vec<Changes>, Stopped> {
        let struck = match hurdle {
            Hurdle::Hazard(position) => trials.hazard(*position).service(),
            Hurdle::Limits(_, seeds) => {
                let episode = self.space.scenario.episode(seeds[0]);
                episode.and_then(|episode| episode.service).map(|service| service.index())
            }
        };
        let narrowed = self.remedies.narrowed(changes, remedy, struck);
        let mut ways = self.remedies.milder(changes, remedy);
        ways.extend(narrowed.into_iter().map(|child| vec![child]));

        let mut safe = Vec::new();
        for way in ways {
            for child in way.into_iter().filter(|child| self.space.is_valid(child)) {
                if hurdle.violation(trials, &child)? == 0.0 {
                    safe.push(child);
                    break;
                }
            }
        }
        Ok(safe)
    }
}
