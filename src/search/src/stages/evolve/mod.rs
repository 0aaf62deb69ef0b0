//! The generations of a search: an algorithm of `hms_evolve` proposes lists of changes, which `race`.
//!
//! The population holds the leader, those that led before it, and an infeasible candidate that
//! would lead. All of them have run the same seeds.
//!
//! One generation, [`Search::run_generation`], has four steps. `blame` finds where the leader
//! fails. `starts`, `variation` and `offspring` make children that might cure that. `race` (over
//! episodes with `screening`) drops most of them after a few seeds. If none of the rest beats the
//! leader, the population runs more seeds.
//!
//! The constants of these modules are chosen by hand, unless one says otherwise. Run `hms bench
//! search` before and after you change one; `docs/search-benchmark.md` has the figures to beat.

pub(crate) mod algorithm;
pub(crate) mod blame;
pub(crate) mod course;
mod dense;
mod offspring;
mod presets;
mod race;
mod screening;
mod starts;
mod trade_offs;
pub(crate) mod variation;

use std::collections::BTreeMap;

use course::{Course, Step};
use dense::Dense;
use hms_evolve::Rng;
use hms_evolve::algorithms::Guided;
use hms_evolve::algorithms::guided::survivors;
use hms_evolve::genome::ChangeLists;
use hms_machine::Seed;
use hms_study::outcomes::Stopped;
use offspring::Strategy;
use trade_offs::TradeOff;

use self::blame::Blame;
use self::variation::{CHANGES_MAX, Variation, next_values, other_values, with_wide_timeouts};
use crate::genes::space::{Changes, Space, without_each};
use crate::plan::SearchPlan;
use crate::plan::conditions::Condition;
use crate::plan::method::{HARM_PRICE, Part, Patience, Proposal};
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rate};

/// Children that enter the second round of a race, and children that may challenge the leader.
const SECOND_ROUND: usize = 5;
const CHALLENGERS: usize = 3;
/// The seeds that a generation without a new leader adds.
const SEEDS_ADDED: usize = 2;
/// The search has converged after this many trials without a new leader.
const PATIENCE: u64 = 300;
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

/// A candidate that was tried.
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
    strategy: Strategy<'a>,
    /// The candidates whose results the algorithm waits for, with their ids there.
    pending: Vec<(u64, Changes)>,
    /// The weighted sums of the objectives.
    trade_offs: Vec<TradeOff>,
    /// The position of the sum whose weights `scoring` has now.
    trade_off: usize,
    /// Candidates that the next generation tries before any others.
    queued: Vec<Changes>,
    /// Rated on the same seeds, the best first. The first is feasible, since the baseline is.
    pub(crate) population: Vec<Rated>,
    pub(crate) history: Vec<Tried>,
    positions: BTreeMap<Changes, usize>,
    pub(crate) steps: Vec<Step>,
    /// The trials so far when a child last took the lead.
    last_progress: u64,
    /// Generations since then.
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
    /// A search whose population is the baseline.
    pub(crate) fn new(
        plan: &'a SearchPlan,
        scoring: Scoring,
        trials: &mut Trials<'_>,
    ) -> Result<Self, Stopped> {
        let settings = &plan.settings;
        let seeds = &plan.seeds.search[..];
        let active = plan.seeds.members;
        trials.run(
            &[],
            &[(Condition::Scenario, &seeds[..active]), (Condition::NoFaults, &seeds[..1])],
        )?;
        let space = &plan.space;
        let rng = Rng::new(plan.seed.derive("evolve/variation", trials.phase as u64), 0);
        let objectives = scoring.weights.len();
        let strategy = if !settings.is_guided() {
            Strategy::Dense(Box::new(Dense::new(plan, objectives, rng)))
        } else {
            let calm = trials.readings(BASELINE, Condition::NoFaults).pop();
            let mut variation = Variation::new(plan, calm);
            let readings = trials.readings(BASELINE, Condition::Scenario);
            variation.blame(&Blame::new(&space.scenario, &readings, &scoring));
            let values = space.genes.iter().map(|gene| gene.values.len()).collect();
            let lists = ChangeLists::new(values, CHANGES_MAX).expect("the genes have values");
            Strategy::Guided(Box::new(Guided::new(lists, variation, settings.population, rng)))
        };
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
            strategy,
            pending: Vec::new(),
            trade_offs: trade_offs::all(objectives),
            trade_off: 0,
            queued: with_parts(&plan.start),
            population: vec![Rated {
                changes: Changes::new(),
                gain: 0.0,
                score: 0.0,
                violation: 0.0,
                violated_in: None,
            }],
            history: Vec::new(),
            positions: BTreeMap::new(),
            steps: Vec::new(),
            last_progress: 0,
            blamed: None,
        };
        search.remember(Changes::new(), [None, None], "baseline");
        search.start_from_presets(trials)?;
        search.record_step(trials);
        Ok(search)
    }

    /// Has these candidates tried in the next generation.
    pub(crate) fn queue(&mut self, candidates: impl IntoIterator<Item = Changes>) {
        self.queued.extend(candidates);
    }

    /// Goes on from the earlier phases of a campaign: the last population, its leader without each
    /// change, and the winners of the phases before are measured anew.
    pub(crate) fn follow(&mut self, earlier: Course) {
        let last = earlier.steps.last().expect("the baseline is the first step");
        self.queue(last.members.iter().map(|member| member.changes.clone()));
        self.queue(without_each(&last.leader));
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

    /// The best candidate so far.
    pub(crate) fn leader(&self) -> &Changes {
        &self.population[0].changes
    }

    /// The generations that are complete, in all phases.
    pub(crate) fn generation(&self) -> usize {
        self.earlier.steps.len().saturating_sub(1) + self.steps.len() - 1
    }

    pub(crate) fn has_generations_left(&self) -> bool {
        (self.generation() as u64) < self.plan.settings.generations
    }

    /// Why the search ends after this generation; `None` if it goes on.
    pub(crate) fn end(&self, trials: &mut Trials<'_>) -> Result<Option<SearchEnd>, Stopped> {
        let SearchPlan { settings, method, search_trials, .. } = self.plan;
        let has_converged = match method.patience {
            Patience::Generations(most) => {
                self.is_exhausted() || most.is_some_and(|most| self.stalled >= most)
            }
            Patience::Trials => self.has_converged(2 * trials.count() < *search_trials),
        };
        let ends = [
            (self.has_met_target(trials)?, SearchEnd::Target),
            (!self.has_generations_left(), SearchEnd::Generations),
            (has_converged, SearchEnd::Converged),
            (settings.trials.is_some_and(|most| trials.count() >= most), SearchEnd::Trials),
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

    /// Whether the last generation has found no candidate that was not tried before.
    pub(crate) fn is_exhausted(&self) -> bool {
        // Each objective gets a turn first.
        let before = self.steps.iter().nth_back(self.scoring.weights.len());
        before
            .zip(self.steps.last())
            .is_some_and(|(before, last)| before.candidates == last.candidates)
    }

    /// Whether the search has waited long enough for a new leader. It `is_early` while less than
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

    /// Makes offspring, races them, and updates the population.
    pub(crate) fn run_generation(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        self.update_blame(trials);
        self.propose(trials);
        let mut left = self.plan.settings.population;
        let mut has_new_leader = false;
        loop {
            let offspring = self.ask_with_restarts(trials, left);
            has_new_leader |= self.race(trials, &offspring)?;
            for (id, changes) in std::mem::take(&mut self.pending) {
                self.tell(trials, id, &changes);
            }
            self.saved += self.trials_skipped(trials, &offspring);
            left = left.saturating_sub(offspring.len());
            // An algorithm for vectors may wait for results before it proposes the rest.
            let asks_again = self.plan.method.restarts > 0 && self.strategy.guided().is_none();
            if left == 0 || offspring.is_empty() || !asks_again {
                break;
            }
        }
        self.share_population();
        self.stalled = if has_new_leader { 0 } else { self.stalled + 1 };
        self.end_turn(has_new_leader);
        if has_new_leader {
            self.last_progress = trials.count();
        } else {
            self.add_seeds(trials)?;
        }
        self.record_step(trials);
        Ok(())
    }

    /// Asks for `count` children, and restarts an algorithm for vectors that has no new one.
    fn ask_with_restarts(&mut self, trials: &Trials<'_>, count: usize) -> Vec<Changes> {
        let mut offspring = self.ask(trials, count);
        // A small population soon collapses into vectors that all stand for known candidates.
        for _ in 0..self.plan.method.restarts {
            if let Strategy::Dense(dense) = &mut self.strategy
                && offspring.is_empty()
            {
                dense.restart(self.plan.settings.population);
                offspring = self.ask(trials, count);
            }
        }
        offspring
    }

    /// The trials that the race has saved by dropping children before they ran all active seeds.
    fn trials_skipped(&self, trials: &Trials<'_>, offspring: &[Changes]) -> u64 {
        let mut seeds_skipped = 0;
        for child in offspring {
            seeds_skipped += self.active - trials.seeds_run(child, self.active_seeds()).len();
        }
        (seeds_skipped * self.plan.scenarios().len()) as u64
    }

    /// Queues the plan's [`Proposal`]s for the leader. Candidates that were tried before do not run
    /// again.
    fn propose(&mut self, trials: &Trials<'_>) {
        let Strategy::Guided(guided) = &mut self.strategy else { return };
        let variation = guided.guide_mut();
        let method = &self.plan.method;
        let leader = &self.population[0].changes;
        for proposal in method.proposals {
            self.queued.extend(match proposal {
                Proposal::Known if method.has(Part::Starts) => starts::known(
                    trials,
                    variation,
                    &self.history,
                    leader,
                    &self.seeds[..self.active],
                ),
                Proposal::Known => Vec::new(),
                Proposal::Widened => variation.widened(leader),
                Proposal::Broad => variation.broad_changes(leader),
                Proposal::WideTimeouts => with_wide_timeouts(self.space, leader),
            });
        }
    }

    /// Has the population run more seeds, unless the baseline fails on one of them.
    fn add_seeds(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let most = self.plan.seeds.search_max;
        if self.active == most {
            return Ok(());
        }
        let seeds = &self.seeds[..most.min(self.active + SEEDS_ADDED * self.plan.seeds.scale)];
        let batch = (Condition::Scenario, seeds);
        trials.run(&[], &[batch])?;
        if trials.mean(BASELINE, batch).is_err() {
            return Ok(());
        }
        self.active = seeds.len();
        let leader = self.leader().clone();
        self.rate_population(trials)?;
        let is_feasible = |member: &Rated| member.changes == leader && member.is_feasible();
        if self.population.iter().any(is_feasible) {
            return Ok(());
        }
        self.fall_back(trials, &leader)
    }

    /// Finds a successor for a leader that breaks a limit on new seeds. The rest of the population
    /// often shares the guilty change, and no algorithm proposes an earlier candidate again.
    fn fall_back(&mut self, trials: &mut Trials<'_>, leader: &Changes) -> Result<(), Stopped> {
        self.queue([without_each(leader), other_values(self.space, leader)].concat());
        let mut earlier = Vec::from_iter(self.steps.iter().map(|step| step.leader.clone()));
        earlier.dedup();
        for changes in earlier.into_iter().rev() {
            if changes != *leader && self.population.iter().all(|member| member.changes != changes)
            {
                let rated = rate(trials, &self.scoring, &[changes], self.full_sample())?;
                let is_feasible = rated[0].is_feasible();
                self.select_population(rated);
                if is_feasible {
                    break;
                }
            }
        }
        self.share_population();
        Ok(())
    }

    fn full_sample(&self) -> Sample<'a> {
        Sample::new(&self.seeds[..self.active], self.other_seeds())
    }

    fn other_seeds(&self) -> &'a [Seed] {
        self.plan.seeds.of_other_conditions()
    }

    /// Ranks the population anew after the leader's weaknesses got a price, and queues the leader
    /// without each change and with milder values. Most often a single change is to blame.
    pub(crate) fn reconsider(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let leader = &self.population[0].changes;
        self.queued = [without_each(leader), other_values(self.space, leader)].concat();
        self.blamed = None;
        self.rate_population(trials)
    }

    /// Sets the price of harm for the share of the budget that is `used`. If the price changes, it
    /// ranks the population anew and queues the leader's neighbors.
    pub(crate) fn price_harm(&mut self, trials: &mut Trials<'_>, used: f64) -> Result<(), Stopped> {
        let step = self.plan.method.harm_prices.iter().rfind(|step| step.from_share <= used);
        let price = step.map_or(HARM_PRICE, |step| step.price);
        if price == self.scoring.harm_price {
            return Ok(());
        }
        self.scoring.harm_price = price;
        self.last_progress = trials.count();
        let leader = &self.population[0].changes;
        self.queue([without_each(leader), next_values(self.space, leader)].concat());
        self.rate_population(trials)
    }

    /// Ranks the population anew, after the seeds or the scoring have changed.
    fn rate_population(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut members: Vec<Changes> =
            self.population.drain(..).map(|member| member.changes).collect();
        // The baseline is always feasible.
        for changes in self.trade_offs.iter().map(|trade_off| &trade_off.leader).chain([BASELINE]) {
            if !members.contains(changes) {
                members.push(changes.clone());
            }
        }
        let rated = rate(trials, &self.scoring, &members, self.full_sample())?;
        self.select_population(rated);
        self.share_population();
        Ok(())
    }

    /// Keeps the best of the population and of the offspring that have survived the race.
    fn select_population(&mut self, mut members: Vec<Rated>) {
        members.append(&mut self.population);
        self.population =
            survivors(members, |member| (-member.score, member.violation, &member.changes));
        self.trade_offs[self.trade_off].leader.clone_from(&self.population[0].changes);
    }

    /// Directs the variation to the failures of the best candidate.
    fn update_blame(&mut self, trials: &Trials<'_>) {
        let best = &self.population[0].changes;
        if self.blamed.as_ref() != Some(best) {
            let mut readings = trials.readings(best, Condition::Scenario);
            for (faults, _) in &self.scoring.weaknesses {
                readings.extend(trials.readings(best, faults));
            }
            if let Some(guided) = self.strategy.guided() {
                guided.guide_mut().blame(&Blame::new(
                    &self.space.scenario,
                    &readings,
                    &self.scoring,
                ));
            }
            self.blamed = Some(best.clone());
        }
    }
}

/// Some changes together, without each one, and each one alone.
fn with_parts(changes: &Changes) -> Vec<Changes> {
    let alone = changes.iter().map(|(gene, value)| Changes::from([(*gene, *value)]));
    [changes.clone()].into_iter().chain(without_each(changes)).chain(alone).collect()
}
