//! The generations of a search: an algorithm of `hms_evolve` proposes lists of changes, which `race`.
//!
//! The default is the genetic algorithm [`OptimalMixing`]. `remedies` tells it which mutations there
//! are, `blame` which of them might cure the leader's failures, and `donors` what it can cross the
//! leader with. A child that gains but is not feasible goes to `repair`. All members of the
//! population have run the same cases, and a generation without a new leader adds some. In the end,
//! `polish` tries the single `steps` from the leader. An algorithm that runs as `published` has none
//! of all that.
//!
//! The constants of these modules are chosen by hand, unless one says otherwise. Run `hms bench
//! search` before and after you change one; `docs/search-benchmark.md` has the figures to beat.

pub(crate) mod algorithm;
pub(crate) mod blame;
pub(crate) mod course;
mod dense;
mod donors;
mod fate;
mod offspring;
pub(crate) mod polish;
mod presets;
mod published;
pub(crate) mod race;
mod remedies;
pub(crate) mod repair;
mod steps;
mod trade_offs;
pub(crate) mod variation;

use std::collections::{BTreeMap, BTreeSet};

use course::{Course, Step};
use dense::Dense;
use donors::Donors;
use hms_evolve::Rng;
use hms_evolve::algorithms::mixing::{OptimalMixing, POPULATION, Parents};
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::model::EpisodeKind;
use hms_study::outcomes::Stopped;
use offspring::{Strategy, VECTORS_MAX};
use trade_offs::TradeOff;

use self::blame::Blame;
use self::remedies::SystemRemedies;
use self::repair::{Hurdle, Mending};
use crate::campaign::operators::{Crossover, Selection};
use crate::genes::policies;
use crate::genes::rules::Rule;
use crate::genes::space::{Changes, Space};
use crate::plan::SearchPlan;
use crate::plan::budget::FINALISTS;
use crate::plan::conditions::Condition;
use crate::plan::method::{Part, Patience};
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Obstacle, Rated, rate, rate_one};

/// The seeds that a generation without a new leader adds.
const SEEDS_ADDED: usize = 2;
/// The search has converged after this many trials without a new leader.
const PATIENCE: u64 = 200;
/// With less than this share of the baseline's loss, little is left to gain. The search then waits
/// half as long.
const NEARLY_PERFECT: f64 = 0.02;

/// Why a search has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SearchEnd {
    /// It has used its trials.
    Trials,
    /// It has stopped finding better candidates.
    Converged,
    /// Its time was up.
    Time,
    /// The generations of its campaign are complete.
    Generations,
    /// It has met the target of its campaign.
    Target,
}

/// A candidate in the history of a search, with its origin.
#[derive(Clone, Debug)]
pub(crate) struct Tried {
    pub(crate) changes: Changes,
    pub(crate) generation: usize,
    /// Positions of its parents in the history.
    pub(crate) parents: [Option<u64>; 2],
    pub(crate) operator: String,
    /// The position of the leader that it had to beat.
    pub(crate) leader: usize,
}

/// A search in progress.
pub(crate) struct Search<'a> {
    plan: &'a SearchPlan,
    space: &'a Space,
    pub(crate) scoring: Scoring,
    /// All search seeds. The population has run the first `active` of them.
    pub(crate) seeds: &'a [Seed],
    active: usize,
    /// The kind of episode that each seed draws.
    kinds: BTreeMap<Seed, Option<EpisodeKind>>,
    strategy: Strategy<'a>,
    remedies: SystemRemedies<'a>,
    /// The random stream of the races.
    rng: Rng,
    /// The parent of each child in its last race.
    parents: BTreeMap<Changes, Changes>,
    /// For a remedy and a seed, the greatest difference that the remedy has made there.
    effects: BTreeMap<(usize, Seed), f64>,
    /// Each remedy that was to blame for a violation, with the cases that showed it.
    past_violations: BTreeSet<(usize, Hurdle)>,
    /// For each candidate that has exceeded a limit, where it did.
    exceeded: BTreeMap<Changes, Condition>,
    donors: Donors,
    /// The trials between generations, such as the gate's. They come on top of the budget.
    gate_trials: u64,
    /// The candidates whose results the algorithm waits for, with their ids there.
    pending: Vec<(u64, Changes)>,
    /// The weighted sums of the objectives.
    trade_offs: Vec<TradeOff>,
    /// The position of the sum whose weights `scoring` has now.
    trade_off: usize,
    /// With several objectives, the children of an algorithm for vectors that no other has dominated on
    /// the first seeds, with their losses there.
    unbeaten: Vec<(Changes, Vec<f64>)>,
    /// Candidates that the next generation tries before any others.
    queued: Vec<Changes>,
    /// The best feasible candidates on the same seeds, in their order. The baseline is feasible.
    pub(crate) population: Vec<Rated>,
    pub(crate) history: Vec<Tried>,
    positions: BTreeMap<Changes, usize>,
    pub(crate) steps: Vec<Step>,
    /// The trials so far when a child last took the lead.
    last_progress: u64,
    /// Generations in a row without a new leader.
    stalled: u64,
    /// Trials that racing has saved.
    saved: u64,
    /// The best preset of a campaign, with its losses.
    preset: Option<(String, Vec<f64>)>,
    /// The phases of a campaign before this one.
    earlier: Course,
    /// The candidate whose failures direct the variation.
    blamed: Option<Changes>,
}

impl<'a> Search<'a> {
    /// Starts a search whose only member is the baseline.
    pub(crate) fn new(
        plan: &'a SearchPlan,
        scoring: Scoring,
        trials: &mut Trials<'_>,
    ) -> Result<Self, Stopped> {
        let settings = &plan.settings;
        let seeds = &plan.seeds.search[..];
        let active = plan.seeds.members;

        // The run without faults gives the usual response times, from which timeouts are derived.
        trials.run(
            &[],
            &[(Condition::Scenario, &seeds[..active]), (Condition::NoFaults, &seeds[..1])],
        )?;

        let space = &plan.space;
        let rng = Rng::new(plan.seed.derive("evolve/variation", trials.phase as u64), 0);
        let objectives = scoring.weights.len();
        let calm = trials.readings(BASELINE, Condition::NoFaults).pop();
        let remedies = SystemRemedies::new(space, calm);
        let strategy = if settings.is_guided() {
            Strategy::Genetic(Box::new(guided(plan, remedies.clone(), rng)))
        } else {
            Strategy::Dense(Box::new(Dense::new(plan, objectives, rng)))
        };

        let kind_of =
            |seed: &Seed| (*seed, space.scenario.episode(*seed).map(|episode| episode.kind));
        let mut search = Search {
            space,
            scoring,
            seeds,
            active,
            plan,
            stalled: 0,
            saved: 0,
            preset: None,
            earlier: Course::default(),
            kinds: seeds.iter().chain(&plan.seeds.validation).map(kind_of).collect(),
            strategy,
            remedies,
            rng: Rng::new(plan.seed.derive("evolve/race", trials.phase as u64), 0),
            parents: BTreeMap::new(),
            effects: BTreeMap::new(),
            past_violations: BTreeSet::new(),
            exceeded: BTreeMap::new(),
            donors: Donors::default(),
            gate_trials: 0,
            pending: Vec::new(),
            trade_offs: trade_offs::all(objectives),
            trade_off: 0,
            unbeaten: Vec::new(),
            queued: with_parts(&plan.space, &plan.start),
            population: vec![Rated::BASELINE],
            history: Vec::new(),
            positions: BTreeMap::new(),
            steps: Vec::new(),
            last_progress: 0,
            blamed: None,
        };

        search.remember(Changes::new(), [None, None], "baseline");
        search.share_population();
        if plan.method.starts_from_presets {
            search.start_from_presets(trials)?;
        }
        search.record_step(trials);
        Ok(search)
    }

    /// The rules by hand and the uniform policies. They race as a small generation of their own, so
    /// that the best of them leads early. A warm start has none, since it has beaten them already.
    pub(crate) fn rules(&mut self, trials: &Trials<'_>) -> Vec<Changes> {
        let is_genetic = self.strategy.genetic().is_some();
        if !is_genetic || !self.plan.method.has(Part::Starts) || !self.plan.start.is_empty() {
            return Vec::new();
        }

        let calm = trials.readings(BASELINE, Condition::NoFaults).pop();
        // The rule of thumb has a change for each service, which a policy has in one.
        let is_tried = |rule: &Rule| *rule != Rule::OfThumb || self.space.policies.is_empty();
        let mut rules = policies::starts(self.space);
        rules.extend(
            Rule::ALL.into_iter().filter(is_tried).map(|rule| rule.changes(self.space, calm)),
        );
        rules.remove(BASELINE);
        rules.into_iter().collect()
    }

    /// Races valid candidates that come from elsewhere, as a generation of their own. Its early rounds
    /// have `growth` times the usual cases.
    pub(crate) fn adopt(
        &mut self,
        trials: &mut Trials<'_>,
        candidates: &[Changes],
        growth: usize,
    ) -> Result<(), Stopped> {
        // The baseline counts as their parent, and so is their rival while it is a member.
        for changes in candidates {
            self.remember(changes.clone(), [Some(0), None], "reuse");
            self.parents.insert(changes.clone(), Changes::new());
        }

        self.update_blame(trials);
        self.race_and_repair(trials, candidates, growth)?;

        self.last_progress = self.trials_used(trials);
        self.share_population();
        self.record_step(trials);
        Ok(())
    }

    /// Queues candidates for the next generation.
    pub(crate) fn queue(&mut self, candidates: impl IntoIterator<Item = Changes>) {
        self.queued.extend(candidates);
    }

    /// Goes on from the earlier phases of a campaign: the last population, its leader without each
    /// change, and the winners of the phases before are measured anew.
    pub(crate) fn follow(&mut self, earlier: Course) {
        let last = earlier.steps.last().expect("the baseline is the first step");
        self.queue(last.members.iter().map(|member| member.changes.clone()));
        self.queue(self.space.without_each(&last.leader));
        let phases = earlier.steps.chunk_by(|step, next| step.phase == next.phase);
        self.queue(phases.map(|steps| steps[steps.len() - 1].leader.clone()));
        self.saved = last.saved;
        self.earlier = earlier;
    }

    /// The seeds that every member of the population has run from the start.
    pub(crate) fn member_seeds(&self) -> &'a [Seed] {
        self.plan.seeds.of_members()
    }

    /// The seeds that every member of the population has run by now.
    pub(crate) fn active_seeds(&self) -> &'a [Seed] {
        &self.seeds[..self.active]
    }

    /// The seeds on which the winner is chosen and simplified. A remedy for a rare fault is not needless
    /// because the validation seeds lack that fault, so the search seeds count too. With episodes,
    /// the search seeds are enough by themselves.
    pub(crate) fn choice_seeds(&self) -> Vec<Seed> {
        let validation = &self.plan.seeds.validation[..];
        if !self.plan.method.chooses_on_search_seeds {
            validation.to_vec()
        } else if self.space.scenario.episodes.is_some() {
            self.active_seeds().to_vec()
        } else {
            [validation, self.active_seeds()].concat()
        }
    }

    /// The best candidate so far.
    pub(crate) fn leader(&self) -> &Changes {
        &self.population[0].changes
    }

    /// The best members that are worth their price.
    pub(crate) fn finalists(&self) -> Vec<Changes> {
        let best = self.population.iter().filter(|member| member.score > 0.0);
        best.take(FINALISTS).map(|member| member.changes.clone()).collect()
    }

    /// The children that have won their race, but exceed a limit under the scenario's faults only.
    pub(crate) fn beyond_limits(&self) -> impl Iterator<Item = &Changes> {
        let exceeded = self.exceeded.iter();
        exceeded
            .filter_map(|(child, condition)| (*condition == Condition::Scenario).then_some(child))
    }

    fn member(&self, changes: &Changes) -> Option<&Rated> {
        self.population.iter().find(|member| member.changes == *changes)
    }

    /// The trials so far that count towards the budget.
    pub(crate) fn trials_used(&self, trials: &Trials<'_>) -> u64 {
        trials.count() - self.gate_trials
    }

    /// Leaves the trials since the last generation out of the budget.
    pub(crate) fn resume(&mut self, trials: &Trials<'_>) {
        self.gate_trials = trials.count() - self.steps.last().map_or(0, |step| step.trials);
    }

    /// The generations that are complete, in all phases.
    pub(crate) fn generation(&self) -> usize {
        self.earlier.steps.len().saturating_sub(1) + self.steps.len() - 1
    }

    /// Whether the last generation has kept a leader that is not the baseline.
    pub(crate) fn has_stalled(&self) -> bool {
        self.stalled > 0 && !self.leader().is_empty()
    }

    /// Whether the genetic algorithm has made any of its candidates.
    pub(crate) fn has_bred(&self) -> bool {
        matches!(self.strategy, Strategy::Genetic(_)) && self.strategy.generation() > 0
    }

    pub(crate) fn has_generations_left(&self) -> bool {
        (self.generation() as u64) < self.plan.settings.generations
    }

    /// The first termination criterion that holds after this generation; `None` if none does.
    pub(crate) fn end(&self, trials: &mut Trials<'_>) -> Result<Option<SearchEnd>, Stopped> {
        let SearchPlan { settings, method, search_trials, .. } = self.plan;
        let used = self.trials_used(trials);
        let has_converged = match method.patience {
            Patience::Generations(most) => {
                self.is_exhausted() || most.is_some_and(|most| self.stalled >= most)
            }
            Patience::Trials => self.has_converged(2 * used < *search_trials),
        };

        let is_spent = match self.is_as_published() {
            true => self.room(trials) == 0,
            false => settings.trials.is_some_and(|most| used >= most),
        };

        let ends = [
            (self.has_met_target(trials)?, SearchEnd::Target),
            (!self.has_generations_left(), SearchEnd::Generations),
            (has_converged, SearchEnd::Converged),
            (is_spent, SearchEnd::Trials),
        ];
        Ok(ends.into_iter().find_map(|(holds, end)| holds.then_some(end)))
    }

    /// Whether the leader meets a campaign's target and constraints, also on all search seeds: on
    /// a few, one favourable seed could end the search.
    fn has_met_target(&self, trials: &mut Trials<'_>) -> Result<bool, Stopped> {
        let settings = &self.plan.settings;
        let Some(target) = settings.target else { return Ok(false) };
        let leader = &self.population[0].changes;
        for count in [self.active, self.plan.seeds.search_max] {
            let batch = (Condition::Scenario, &self.seeds[..count]);
            trials.run(std::slice::from_ref(leader), &[batch])?;
            let [Ok(before), Ok(after)] = [BASELINE, leader].map(|side| trials.mean(side, batch))
            else {
                return Ok(false);
            };
            let misses = self.scoring.criteria.misses(&before, &after);
            if after.loss(0) > target || misses.iter().any(|miss| *miss > 0.0) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether every candidate has been tried, or the last generations have found no trial that was not
    /// run before.
    pub(crate) fn is_exhausted(&self) -> bool {
        if matches!(&self.strategy, Strategy::Dense(dense) if self.history.len() >= dense.candidates())
        {
            return true;
        }
        // Each objective gets a turn first. As published, known candidates are not drawn again.
        let turns = if self.is_as_published() { VECTORS_MAX } else { self.scoring.weights.len() };
        let before = self.steps.iter().nth_back(turns);
        before.zip(self.steps.last()).is_some_and(|(before, last)| before.trials == last.trials)
    }

    /// Whether the search has stagnated for long enough to end. `is_early` holds while less than
    /// half of its trials are used.
    fn has_converged(&self, is_early: bool) -> bool {
        let last = self.steps.last().expect("the baseline is the first step");
        let is_nearly_perfect = last.loss < NEARLY_PERFECT;
        let patience = if is_nearly_perfect { PATIENCE / 2 } else { PATIENCE };
        let patience = patience * (self.scoring.weights.len() * self.plan.seeds.scale) as u64;

        // A few generations try only a few of many genes, so an early plateau says little.
        let may_end = is_nearly_perfect || (self.population[0].score > 0.0 && !is_early);
        self.is_exhausted() || (may_end && last.trials >= self.last_progress + patience)
    }

    /// Makes offspring, rates them, and updates the population.
    pub(crate) fn run_generation(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let leader = self.leader().clone();
        if self.is_as_published() {
            self.breed_as_published(trials)?;
        } else {
            self.breed(trials)?;
        }

        let has_new_leader = *self.leader() != leader;
        self.stalled = if has_new_leader { 0 } else { self.stalled + 1 };
        self.end_turn(has_new_leader);
        if has_new_leader {
            self.last_progress = self.trials_used(trials);
        } else {
            // A leader that nothing beats may be overfitted to the seeds so far.
            self.use_seeds(trials, self.active + SEEDS_ADDED * self.plan.seeds.scale)?;
        }

        self.record_step(trials);
        Ok(())
    }

    /// Races the children of a generation.
    fn breed(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        self.update_blame(trials);

        // The genetic algorithm waits for the result of each crossover before it makes the next.
        let generation = self.strategy.generation();
        let mut children_left = self.plan.settings.population;
        loop {
            let first_new = self.history.len();
            let offspring = self.ask(trials, children_left);
            self.race_and_repair(trials, &offspring, race::NO_GROWTH)?;

            // The population comes first, since the last result triggers the next crossover.
            self.share_population();
            for (id, changes) in std::mem::take(&mut self.pending) {
                self.tell(trials, id, &changes);
            }
            self.saved += self.trials_skipped(trials, first_new);

            children_left = children_left.saturating_sub(offspring.len());
            let is_complete = match self.strategy {
                Strategy::Genetic(_) => self.strategy.generation() != generation,
                Strategy::Dense(_) => children_left == 0 || offspring.is_empty(),
            };
            if is_complete {
                return Ok(());
            }
        }
    }

    /// Records a generation that was stopped, unless nothing has happened in it.
    pub(crate) fn close_generation(&mut self, trials: &Trials<'_>) {
        if self.steps.last().is_none_or(|last| {
            last.candidates < self.history.len()
                || last.trials < self.trials_used(trials)
                || last.leader != self.trade_offs[0].leader
        }) {
            self.record_step(trials);
        }
    }

    /// The trials that the race has saved on the candidates from a position of the history on.
    fn trials_skipped(&self, trials: &Trials<'_>, first: usize) -> u64 {
        let mut seeds_skipped = 0;
        for tried in &self.history[first..] {
            seeds_skipped +=
                self.active - trials.seeds_run(&tried.changes, self.active_seeds()).len();
        }
        (seeds_skipped * self.plan.scenarios().len()) as u64
    }

    /// Adds search seeds up to a `count` and rates the population anew, unless a trial of the baseline
    /// fails on one of them.
    fn use_seeds(&mut self, trials: &mut Trials<'_>, count: usize) -> Result<(), Stopped> {
        let seeds = &self.seeds[..count.min(self.plan.seeds.search_max)];
        if seeds.len() <= self.active {
            return Ok(());
        }

        let batch = (Condition::Scenario, seeds);
        trials.run(&[], &[batch])?;
        if trials.mean(BASELINE, batch).is_err() {
            return Ok(());
        }

        // If the rating is stopped, the members have run only the seeds so far.
        let before = std::mem::replace(&mut self.active, seeds.len());
        let leader = self.leader().clone();
        self.rate_population(trials).inspect_err(|_| self.active = before)?;

        // The rest of the population often shares what makes the leader fail on new seeds.
        let rated = rate_one(trials, &self.scoring, &leader, self.full_sample())?;
        if !rated.is_feasible() {
            self.repair(trials, rated, Mending::SoftenOrDrop)?;
            self.share_population();
        }
        Ok(())
    }

    /// The seeds that a member runs, in the scenario and in the other conditions.
    fn full_sample(&self) -> Sample<'a> {
        Sample::new(&self.seeds[..self.active], self.other_seeds())
    }

    fn other_seeds(&self) -> &'a [Seed] {
        self.plan.seeds.of_other_conditions()
    }

    /// Keeps only the members that `keep` selects, and the baseline.
    fn retain(
        &mut self,
        trials: &mut Trials<'_>,
        keep: impl Fn(&Changes) -> bool,
    ) -> Result<(), Stopped> {
        // The baseline stays in any case, so that a rating that is stopped leaves a leader.
        self.population.retain(|member| keep(&member.changes));
        if self.population.is_empty() {
            self.population.push(Rated::BASELINE);
        }
        for trade_off in self.trade_offs.iter_mut().filter(|trade_off| !keep(&trade_off.leader)) {
            trade_off.leader.clear();
        }
        self.rate_population(trials)
    }

    /// Ranks the population anew, after the seeds, the hazards or the scoring have changed.
    fn rate_population(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut members: Vec<Changes> =
            self.population.iter().map(|member| member.changes.clone()).collect();

        // The baseline is always feasible, so the population cannot end up empty.
        for changes in self.trade_offs.iter().map(|trade_off| &trade_off.leader).chain([BASELINE]) {
            if !members.contains(changes) {
                members.push(changes.clone());
            }
        }

        let rated = rate(trials, &self.scoring, &members, self.full_sample())?;
        for member in &rated {
            self.note_obstacle(member);
        }
        self.population.clear();
        self.select_population(rated);
        self.share_population();
        Ok(())
    }

    /// Records in which condition a candidate exceeds a limit, for its fate in the history.
    fn note_obstacle(&mut self, rated: &Rated) {
        match rated.obstacle {
            Some(Obstacle::Limit(condition)) => {
                self.exceeded.insert(rated.changes.clone(), condition)
            }
            Some(Obstacle::Hazard) | None => self.exceeded.remove(&rated.changes),
        };
    }

    /// Survivor selection with elitism: the best of the members and the feasible newcomers stay.
    fn select_population(&mut self, mut newcomers: Vec<Rated>) {
        newcomers.retain(|new| new.is_feasible() && self.member(&new.changes).is_none());
        self.population.append(&mut newcomers);
        self.population.shared_sort_by(Rated::order);
        self.population.truncate(POPULATION);

        self.trade_offs[self.trade_off].leader.clone_from(&self.population[0].changes);
    }

    /// Directs the mutations to the failures of the leader.
    fn update_blame(&mut self, trials: &Trials<'_>) {
        let leader = &self.population[0].changes;
        if self.blamed.as_ref() == Some(leader) {
            return;
        }

        let readings = trials.readings(leader, Condition::Scenario);
        let blame = Blame::new(&self.space.scenario, &readings, &self.scoring);
        self.remedies.blame(&blame);
        if let Some(genetic) = self.strategy.genetic() {
            genetic.remedies_mut().blame(&blame);
        }
        self.blamed = Some(leader.clone());
    }
}

/// The default algorithm, with the operators of a plan.
fn guided<'a>(
    plan: &SearchPlan,
    remedies: SystemRemedies<'a>,
    rng: Rng,
) -> OptimalMixing<SystemRemedies<'a>> {
    let (operators, mutants) = (plan.settings.operators, plan.settings.population);
    let crosses = plan.method.has(Part::Crossover) && operators.crossover != Some(Crossover::None);
    let rate = if crosses { operators.crossover_rate.unwrap_or(1.0) } else { 0.0 };
    let parents = match operators.selection {
        Some(Selection::Tournament) => Parents::Tournament(2),
        Some(Selection::Uniform) => Parents::Tournament(1),
        _ => Parents::Leader,
    };
    let remedies = remedies.mutating(operators.mutation);
    OptimalMixing::new(remedies, mutants, (rate * mutants as f64).ceil() as usize, rng)
        .selecting(parents)
}

/// Some changes together, without each one, and each one alone.
pub(crate) fn with_parts(space: &Space, changes: &Changes) -> Vec<Changes> {
    let alone = changes.iter().map(|(gene, value)| Changes::from([(*gene, *value)]));
    [changes.clone()].into_iter().chain(space.without_each(changes)).chain(alone).collect()
}
