//! Repairs a candidate that gains, but is not feasible. The guilty remedy moves to its nearest safe
//! values, keeps fewer services, gets a longer wait beside it, or goes. After a rejection, every single
//! step of polishing is a repair too.

use std::collections::BTreeSet;

use hms_evolve::algorithms::mixing::Remedies;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::model::EpisodeKind;
use hms_study::outcomes::{Allowance, Stopped};

use super::Search;
use super::race::CASES_GROWTH;
use super::remedies::with;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::rating::hazard::Hazard;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Obstacle, Rated, rate_one};

/// How often a repair that fails elsewhere is repaired in turn.
const ROUNDS: usize = 3;

/// A few cases in which a candidate has failed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Hurdle {
    Limits(Condition, Vec<Seed>),
    /// The positions of some hazards of the gate.
    Hazards(Vec<usize>),
}

impl Hurdle {
    /// Whether a candidate passes here. One failed hazard settles it.
    pub(super) fn is_passed(
        &self,
        trials: &mut Trials<'_>,
        changes: &Changes,
    ) -> Result<bool, Stopped> {
        match self {
            Hurdle::Limits(condition, seeds) => {
                Ok(trials.violation(changes, (*condition, seeds))? == 0.0)
            }
            Hurdle::Hazards(positions) => {
                for position in positions {
                    if trials.excess_in_hazard(changes, *position)? > 0.0 {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
        }
    }

    /// The kinds of the stalls among the hurdle's hazards.
    fn stalls(&self, trials: &Trials<'_>) -> Vec<EpisodeKind> {
        let Hurdle::Hazards(positions) = self else { return Vec::new() };
        let kind = |position: &usize| match trials.hazard(*position) {
            Hazard::AnyLength(stall) => Some(stall.site.kind),
            _ => None,
        };
        positions.iter().filter_map(kind).collect()
    }
}

/// The repairs that are allowed for a guilty remedy.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mending {
    SoftenOrDrop,
    /// Another remedy may make it safe, as least connections does for a replica that hangs and is no
    /// longer ejected. That takes too many trials for each child or step that is blocked.
    AnyStep,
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
        growth: usize,
    ) -> Result<(), Stopped> {
        if let Some(blocked) = self.race(trials, children, None, growth)? {
            self.repair(trials, blocked, Mending::SoftenOrDrop)?;
        }
        Ok(())
    }

    /// Lets a valid candidate run all cases without a race, and repairs it if it is not feasible.
    pub(crate) fn adopt_whole(
        &mut self,
        trials: &mut Trials<'_>,
        changes: &Changes,
        mending: Mending,
    ) -> Result<(), Stopped> {
        self.update_blame(trials);
        self.remember(changes.clone(), [Some(0), None], "reuse");

        let rated = rate_one(trials, &self.scoring, changes, self.full_sample())?;
        self.note_obstacle(&rated);
        if rated.is_feasible() {
            self.select_population(vec![rated]);
        } else {
            self.repair(trials, rated, mending)?;
        }
        Ok(())
    }

    /// Ranks the population anew after the gate has rejected a candidate, and races the repairs of
    /// that one. These count as a part of the last generation, but not towards the budget. Returns
    /// the guilty changes of the rejected candidate.
    pub(crate) fn replace(
        &mut self,
        trials: &mut Trials<'_>,
        rejected: &Changes,
        mending: Mending,
        passed: Option<&Changes>,
    ) -> Result<Changes, Stopped> {
        self.resume(trials);
        let used = self.trials_used(trials);

        // The last step is recorded again below, with the population that the new hazards leave,
        // also if the repairs are stopped.
        self.steps.pop();
        self.remember(rejected.clone(), [None; 2], "reuse");
        let guilty = self.race_repairs_of(trials, rejected, mending, passed);

        // A mutation that added nothing beside the guilty remedy may help without it.
        if let Some(genetic) = self.strategy.genetic() {
            genetic.forget_tries();
        }

        self.gate_trials = trials.count() - used;
        self.last_progress = used;
        self.share_population();
        self.record_step(trials);

        let guilty = guilty?;
        let mut changes = rejected.clone();
        changes.retain(|gene, _| guilty.contains(&self.remedies.remedy_of(*gene)));
        Ok(changes)
    }

    fn race_repairs_of(
        &mut self,
        trials: &mut Trials<'_>,
        rejected: &Changes,
        mending: Mending,
        passed: Option<&Changes>,
    ) -> Result<BTreeSet<usize>, Stopped> {
        self.rate_population(trials)?;

        let rated = rate_one(trials, &self.scoring, rejected, self.full_sample())?;
        let guilty = self.repair(trials, rated, mending)?;
        if mending == Mending::OnlyDrop {
            let is_part =
                |member: &Changes| member.keys().all(|gene| member.get(gene) == rejected.get(gene));
            self.retain(trials, |member| is_part(member) || Some(member) == passed)?;
        }
        Ok(guilty)
    }

    /// Races the repairs of a candidate. Returns the remedies that were to blame at first.
    pub(super) fn repair(
        &mut self,
        trials: &mut Trials<'_>,
        mut blocked: Rated,
        mut mending: Mending,
    ) -> Result<BTreeSet<usize>, Stopped> {
        let mut first_guilty = None;
        for _ in 0..ROUNDS {
            let Some(hurdle) = self.hurdle_of(trials, &blocked)? else { break };
            let (mut repairs, guilty) =
                self.repairs_of(trials, &blocked.changes, &hurdle, mending)?;
            self.past_violations.extend(guilty.iter().map(|remedy| (*remedy, hurdle.clone())));
            first_guilty.get_or_insert(guilty);

            let mut seen = BTreeSet::new();
            repairs.retain(|repair| self.member(repair).is_none() && seen.insert(repair.clone()));
            let parent = self.positions.get(&blocked.changes).map(|position| *position as u64);
            for repair in &repairs {
                self.remember(repair.clone(), [parent, None], "repair");
                // With no parent on record, a repair has to beat the leader.
                self.parents.remove(repair);
            }

            // A repair has taken many trials to find, so it is not dropped after the fewest cases.
            match self.race(trials, &repairs, Some(&blocked), CASES_GROWTH)? {
                Some(next) => blocked = next,
                None => break,
            }
            if mending == Mending::AnyStep {
                mending = Mending::SoftenOrDrop;
            }
        }
        Ok(first_guilty.unwrap_or_default())
    }

    /// The cases in which a candidate violates a constraint; `None` if it is feasible, or if one of
    /// its trials has no result.
    pub(super) fn hurdle_of(
        &self,
        trials: &mut Trials<'_>,
        blocked: &Rated,
    ) -> Result<Option<Hurdle>, Stopped> {
        let changes = &blocked.changes;
        let condition = match blocked.obstacle.filter(|_| blocked.violation.is_finite()) {
            None => return Ok(None),
            Some(Obstacle::Limit(condition)) => condition,
            Some(Obstacle::Hazard) => {
                // The rating stops at the first failed hazard, but a repair for that one alone
                // would only fail at the next.
                let mut failed = Vec::new();
                for position in 0..trials.hazards() {
                    if trials.excess_in_hazard(changes, position)? > 0.0 {
                        failed.push(position);
                    }
                }
                return Ok(Some(Hurdle::Hazards(failed)));
            }
        };

        let seeds = match condition {
            Condition::Scenario => self.active_seeds(),
            _ => self.plan.seeds.of_closer_look(),
        };
        Ok(Some(Hurdle::Limits(condition, trials.seeds_of_hurdle(changes, (condition, seeds)))))
    }

    /// The candidates near a blocked one that pass a hurdle, and the guilty remedies.
    /// Those are the ones that a safe part lacks. Each then returns in a safe form.
    fn repairs_of(
        &self,
        trials: &mut Trials<'_>,
        blocked: &Changes,
        hurdle: &Hurdle,
        mending: Mending,
    ) -> Result<(Vec<Changes>, BTreeSet<usize>), Stopped> {
        let safe_parts = self.safe_parts(trials, blocked, hurdle)?;
        let mut guilty = BTreeSet::new();
        let mut repairs = safe_parts.clone();
        for safe in &safe_parts {
            guilty.extend(self.remedies.differing(blocked, safe));
        }
        if mending == Mending::OnlyDrop {
            return Ok((repairs, guilty));
        }

        // Several short waits add up under a stall, so a guilty one may stay bolder without the others.
        let stalls = hurdle.stalls(trials);
        let mut ways = Vec::new();
        let mut origins = BTreeSet::new();
        for safe in &safe_parts {
            let bases = BTreeSet::from([safe.clone(), self.remedies.unexposed(safe, &stalls)]);
            for remedy in self.remedies.differing(blocked, safe) {
                let guilty_part = self.remedies.part(blocked, remedy);
                for base in &bases {
                    let changes = with(base, guilty_part.clone());
                    ways.extend(self.ways_to_soften(trials, &changes, remedy, hurdle));
                }
                origins.insert(with(safe, guilty_part));
            }
        }

        // With several guilty remedies, a change of another one is tried beside each of them alone.
        for origin in &origins | &BTreeSet::from([blocked.clone()]) {
            ways.extend(self.remedies.safeguards(&origin, &stalls));
        }
        self.first_that_pass(trials, ways, hurdle, &mut repairs)?;

        // All steps are many, so they get no more trials than a candidate at the gate.
        if mending == Mending::AnyStep {
            let steps = origins.iter().flat_map(|origin| self.steps_around(trials, origin, hurdle));
            let ways = steps.map(|step| vec![step]).collect();
            let table = trials.table;
            let last = table.trials_read() + self.plan.gate_round();
            table.within(Allowance { trials: Some(last), until: None }, || {
                self.first_that_pass(trials, ways, hurdle, &mut repairs)
            })?;
        }
        Ok((repairs, guilty))
    }

    /// A blocked candidate without each remedy that alone keeps it from passing. If there is none, its
    /// remedies are put together again one by one, and each that fails is left out.
    fn safe_parts(
        &self,
        trials: &mut Trials<'_>,
        blocked: &Changes,
        hurdle: &Hurdle,
    ) -> Result<Vec<Changes>, Stopped> {
        let suspects = self.suspects(blocked);
        let mut safe_parts = Vec::new();
        for remedy in &suspects {
            let rest = self.space.valid_part(&self.remedies.without(blocked, *remedy));
            if hurdle.is_passed(trials, &rest)? {
                safe_parts.push(rest);
            }
        }
        if !safe_parts.is_empty() {
            return Ok(safe_parts);
        }

        let mut remedies = Vec::from_iter(self.remedies.differing(blocked, BASELINE));
        remedies.shared_sort_by_key(|remedy| suspects.contains(remedy));
        let mut safe = Changes::new();
        for remedy in remedies {
            let more = with(&safe, self.remedies.part(blocked, remedy));
            let more = self.space.valid_part_beside(&more, &safe);
            if hurdle.is_passed(trials, &more)? {
                safe = more;
            }
        }
        Ok(vec![safe])
    }

    /// Adds the first candidate of each way that passes a hurdle to the `repairs`. It must pass the
    /// other hazards too, since the race would drop it otherwise.
    fn first_that_pass(
        &self,
        trials: &mut Trials<'_>,
        ways: Vec<Vec<Changes>>,
        hurdle: &Hurdle,
        repairs: &mut Vec<Changes>,
    ) -> Result<(), Stopped> {
        let all_hazards = Hurdle::Hazards((0..trials.hazards()).rev().collect());
        for way in ways {
            for child in way.into_iter().filter(|child| self.space.is_valid(child)) {
                if hurdle.is_passed(trials, &child)? && all_hazards.is_passed(trials, &child)? {
                    repairs.push(child);
                    break;
                }
            }
        }
        Ok(())
    }

    /// The steps from a blocked candidate by the remedies that have acted in any run, also at the
    /// service that has the fault alone, and that candidate without any change there.
    fn steps_around(
        &self,
        trials: &Trials<'_>,
        blocked: &Changes,
        hurdle: &Hurdle,
    ) -> Vec<Changes> {
        let gifts = self.donors.for_leader(&self.remedies, blocked);
        let remedies = &self.acting_remedies() | &self.remedies.differing(blocked, BASELINE);
        let target = self.target_of(trials, hurdle);

        let mut steps = Vec::from_iter(target.map(|at| self.remedies.sparing(blocked, at)));
        for remedy in remedies {
            steps.extend(self.remedies.steps(blocked, remedy, &gifts));
            steps.extend(target.iter().flat_map(|at| self.remedies.added_at(blocked, remedy, *at)));
        }
        steps
    }

    /// The position of the service that has the fault of a hurdle, if it is one.
    fn target_of(&self, trials: &Trials<'_>, hurdle: &Hurdle) -> Option<usize> {
        match hurdle {
            Hurdle::Hazards(positions) => {
                positions.iter().rev().find_map(|position| trials.hazard(*position).service())
            }
            Hurdle::Limits(_, seeds) => {
                let episode = self.space.scenario.episode(seeds[0]);
                episode.and_then(|episode| episode.service).map(|service| service.index())
            }
        }
    }

    /// The remedies of a candidate that the leader lacks in this form, or else all. The leader is
    /// feasible, so its own are seldom to blame.
    fn suspects(&self, changes: &Changes) -> BTreeSet<usize> {
        let own = self.remedies.differing(changes, BASELINE);
        let new = &own & &self.remedies.differing(changes, self.leader());
        if new.is_empty() { own } else { new }
    }

    /// The candidates along each way to milder values of a remedy, or to fewer services.
    fn ways_to_soften(
        &self,
        trials: &Trials<'_>,
        changes: &Changes,
        remedy: usize,
        hurdle: &Hurdle,
    ) -> Vec<Vec<Changes>> {
        let narrowed = self.remedies.narrowed(changes, remedy, self.target_of(trials, hurdle));
        let mut ways = self.remedies.milder(changes, remedy);
        ways.extend(narrowed.into_iter().map(|child| vec![child]));
        ways
    }
}
