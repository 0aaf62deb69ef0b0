//! Racing: evaluates children in rounds and drops the poor ones early, as successive halving does.
//!
//! Each child meets its parent in the few cases in which they are most likely to differ. Those that
//! are ahead go on to three times as many, and the best of these run all cases. A child joins the
//! population if it beats its parent there by more than the noise, keeps the constraints, and
//! passes the gate's hazards.
//!
//! Child and parent always run the same seeds (common random numbers), so each case gives a paired
//! difference.

use std::collections::{BTreeMap, BTreeSet};

use hms_evolve::algorithms::mixing::Remedies;
use hms_evolve::proof::paired::t_above;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_machine::statistics::average;
use hms_study::outcomes::Stopped;

use super::Search;
use super::blame::Blame;
use super::offspring::Strategy;
use crate::campaign::settings::StoppingRule;
use crate::genes::space::Changes;
use crate::goals::figures::{Figures, standard_error};
use crate::plan::conditions::Condition;
use crate::plan::method::Part;
use crate::plan::seeds::Sample;
use crate::rating::scoring::{REMEDY_PRICE, Scoring};
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rank, rate_one};
use crate::stages::front::covers;

/// The factor by which the cases grow from the first round to the second.
pub(crate) const CASES_GROWTH: usize = 3;
/// The factor on the cases of a usual race.
pub(crate) const NO_GROWTH: usize = 1;
/// One child in 2 of a generation may enter the second round, and one in 5 may run all cases.
const ONE_IN: [usize; 2] = [2, 5];
/// The fewest places in a round.
const PLACES_MIN: usize = 3;
/// The standard errors by which a child may be behind after the first and the second round. A remedy
/// that helps much in some cases and hurts in others then gets more of them.
pub(super) const OPTIMISM: [f64; 2] = [1.0, 0.5];
/// The least lead that a child needs unless it is smaller than its parent, as a share of the
/// baseline's loss. Smaller leads are mostly chance.
pub(super) const LEAD_MIN: f64 = 0.003;
/// The weight of a case in which a remedy has had no effect so far, relative to an untried case.
const IDLE_CASE_WEIGHT: f64 = 0.3;

/// The cases of a race, and how its results are scored.
pub(crate) struct Track<'t> {
    pub(crate) seeds: &'t [Seed],
    pub(crate) scoring: Scoring,
}

impl Track<'_> {
    /// The paired differences: a child's gain over its rival on each seed. Empty if a trial has
    /// failed.
    pub(super) fn gains(
        &self,
        trials: &Trials<'_>,
        [child, rival]: [&Changes; 2],
        seeds: &[Seed],
    ) -> Vec<f64> {
        let figures = |changes| trials.figures(changes, (Condition::Scenario, seeds));
        let [Ok(before), Ok(after)] = [rival, child].map(figures) else { return Vec::new() };
        before.iter().zip(&after).map(|(before, after)| self.scoring.gain(before, after)).collect()
    }
}

/// A child in a race.
pub(super) struct Entrant {
    pub(super) child: Changes,
    /// The member that the child has to beat.
    rival: Changes,
    /// The remedies in which the two differ.
    remedies: BTreeSet<usize>,
    /// The cases in the order in which the child runs them.
    cases: Vec<Seed>,
    /// For each case, how much the two are expected to differ there.
    expected: BTreeMap<Seed, f64>,
    /// How many cases the child has run in earlier races. They come first in `cases`.
    pub(super) known: usize,
    /// What it has to gain: the price of its added size, or more.
    pub(super) price: f64,
    /// An optimistic estimate of how much higher than its rival the child scores over all cases.
    pub(super) lead: f64,
}

impl Entrant {
    /// Its lead over its rival, estimated from its first cases: an upper confidence bound of
    /// `optimism` standard errors, less its price. Negative infinity if a trial has failed.
    fn lead_after(
        &self,
        trials: &Trials<'_>,
        track: &Track<'_>,
        cases: usize,
        optimism: f64,
    ) -> f64 {
        let seeds = &self.cases[..cases];
        let mean = |changes| trials.mean(changes, (Condition::Scenario, seeds));
        let [Ok(baseline), Ok(rival), Ok(child)] = [BASELINE, &self.rival, &self.child].map(mean)
        else {
            return f64::NEG_INFINITY;
        };

        // The size is priced last, so that the weight below does not scale its price.
        let score = |figures| track.scoring.score(&baseline, figures, 0.0);
        let gains = track.gains(trials, [&self.child, &self.rival], seeds);
        let upper_bound = score(&child) - score(&rival) + optimism * standard_error(&gains);

        // The first cases were picked because the two differ most in them, so they overstate the
        // mean difference over all cases. The weight corrects this selection bias.
        let expected_here = average(seeds.iter().map(|seed| self.expected[seed]));
        let expected_overall = self.expected.values().sum::<f64>() / track.seeds.len() as f64;
        let weight =
            if expected_here > expected_overall { expected_overall / expected_here } else { 1.0 };
        weight * upper_bound - self.price
    }
}

/// How the leader, or another member, fails in a case.
struct Failure {
    seed: Seed,
    loss: f64,
    /// The loss that it has removed there.
    gain: f64,
    blame: Blame,
}

impl<'a> Search<'a> {
    /// The track of the population.
    pub(super) fn track(&self) -> Track<'a> {
        Track { seeds: self.active_seeds(), scoring: self.scoring.clone() }
    }

    /// Races some children, and updates the population. Returns the best child that would lead if
    /// it were feasible. Repairs differ least from their `origin`, so the first rounds compare them
    /// with that. These rounds have `growth` times the usual cases.
    pub(super) fn race(
        &mut self,
        trials: &mut Trials<'_>,
        children: &[Changes],
        origin: Option<&Rated>,
        growth: usize,
    ) -> Result<Option<Rated>, Stopped> {
        let track = &self.track();
        let survivors = self.run_early_rounds(trials, track, children, origin, growth)?;
        let all_cases = Sample::new(self.active_seeds(), &[]);
        let mut blocked: Option<Rated> = None;

        for rated in rank(trials, &self.scoring, &survivors, all_cases)? {
            let rival = self.rival_of(&rated.changes).clone();
            let to_beat = rate_one(trials, &self.scoring, &rival, all_cases)?.score;
            self.note_effects(trials, track, [&rated.changes, &rival]);

            // A lead within the noise would make the advice depend on the seed. A child with fewer
            // remedies needs no such margin, since the burden of proof is on the remedy.
            let is_simpler = self.space.remedies(&rated.changes) < self.space.remedies(&rival);
            let differences = track.gains(trials, [&rated.changes, &rival], track.seeds);
            let margin = if is_simpler { 0.0 } else { noise(&differences) };
            if rated.score <= to_beat + margin {
                continue;
            }

            // The other conditions and the hazards cost trials, so only a child that has won runs
            // them.
            let rated = rate_one(trials, &self.scoring, &rated.changes, self.full_sample())?;
            self.note_obstacle(&rated);
            if rated.is_feasible() {
                self.select_population(vec![rated]);
            } else if blocked.as_ref().is_none_or(|other| rated.score > other.score) {
                blocked = Some(rated);
            }
        }

        Ok(blocked.filter(|blocked| blocked.score > self.population[0].score))
    }

    /// Whether an objective is no mean. Few seeds say nothing about a tail, so no child stops early.
    pub(super) fn has_tail(&self) -> bool {
        self.scoring.criteria.objectives.iter().any(|objective| !objective.0.is_mean())
    }

    /// Applies the stopping rule, and returns the children that go on to run all cases.
    fn run_early_rounds(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        children: &[Changes],
        origin: Option<&Rated>,
        growth: usize,
    ) -> Result<Vec<Changes>, Stopped> {
        match self.plan.settings.stopping_rule {
            _ if self.has_tail() => return Ok(children.to_vec()),
            StoppingRule::Never => return Ok(children.to_vec()),
            StoppingRule::Test(error) => return self.race_by_t_test(trials, children, error),
            StoppingRule::Halving if self.seeks_front() && origin.is_none() => {
                return self.race_by_dominance(trials, children);
            }
            StoppingRule::Halving => {}
        }

        let first_cases = growth * self.plan.settings.first_seeds() as usize;
        let places = ONE_IN.map(|one_in| (self.plan.settings.population / one_in).max(PLACES_MIN));
        let rival = |child| origin.map_or_else(|| self.rival_of(child), |origin| &origin.changes);
        let pairs = children.iter().map(|child| [child.clone(), rival(child).clone()]).collect();
        let mut entrants = self.enter(trials, track, pairs);

        // A repair may lose as much as its origin is ahead of the leader.
        let allowance = origin.map_or(0.0, |origin| origin.score - self.population[0].score);
        entrants.iter_mut().for_each(|entrant| entrant.price -= allowance);

        let first_round = |known| known + first_cases;
        self.run_round(trials, track, &mut entrants, first_round, OPTIMISM[0])?;

        // The cases that have stopped one form of a remedy are likely to stop the next. Such a
        // child should not take a place in the second round.
        let mut second_round = Vec::new();
        for entrant in entrants {
            if second_round.len() < places[0] && self.avoids_past_violations(trials, &entrant)? {
                second_round.push(entrant);
            }
        }
        let cases = |known| known + CASES_GROWTH * first_cases;
        self.run_round(trials, track, &mut second_round, cases, OPTIMISM[1])?;

        // Two forms of one remedy cannot be combined, so only the better one goes on.
        let mut seen = BTreeSet::new();
        let is_genetic = matches!(self.strategy, Strategy::Genetic(_));
        second_round.retain(|entrant| seen.insert(entrant.remedies.clone()) || !is_genetic);
        Ok(second_round.into_iter().take(places[1]).map(|entrant| entrant.child).collect())
    }

    /// Whether the algorithm keeps a front of its own, which a weighted sum would cut down to its ends.
    fn seeks_front(&self) -> bool {
        self.scoring.weights.len() > 1 && matches!(self.strategy, Strategy::Dense(_))
    }

    /// The children that no feasible candidate dominates or equals on the first seeds. The miss of the
    /// user's constraints counts as a further objective.
    fn race_by_dominance(
        &mut self,
        trials: &mut Trials<'_>,
        children: &[Changes],
    ) -> Result<Vec<Changes>, Stopped> {
        let count = self.active.min(self.plan.settings.first_seeds() as usize);
        let batch = (Condition::Scenario, &self.seeds[..count]);
        trials.run(children, &[batch])?;
        let baseline = trials.mean(BASELINE, batch).expect("no trial of the baseline has failed");
        let losses_of = |figures: &Figures| {
            let miss = self.scoring.criteria.misses(&baseline, figures).iter().sum();
            [figures.all_losses(), vec![miss]].concat()
        };

        let mut unbeaten = std::mem::take(&mut self.unbeaten);
        unbeaten.retain(|(changes, _)| !self.exceeded.contains_key(changes));
        let mut survivors = Vec::new();
        for child in children {
            let Ok(figures) = trials.mean(child, batch) else { continue };
            let losses = losses_of(&figures);
            if covers(&losses_of(&baseline), &losses)
                || unbeaten.iter().any(|(_, other)| covers(other, &losses))
            {
                continue;
            }
            survivors.push(child.clone());
            if trials.known_violation(child, batch) == 0.0 {
                unbeaten.retain(|(_, other)| !covers(&losses, other));
                unbeaten.push((child.clone(), losses));
            }
        }
        self.unbeaten = unbeaten;
        Ok(survivors)
    }

    /// Gives each child the order of its cases. Its rival has a result in all of them.
    pub(super) fn enter(
        &mut self,
        trials: &Trials<'_>,
        track: &Track<'_>,
        pairs: Vec<[Changes; 2]>,
    ) -> Vec<Entrant> {
        // All children get the same jitter, so that similar ones run the same cases.
        let jitter: Vec<f64> = track.seeds.iter().map(|_| 0.5 + self.rng.uniform()).collect();

        let mut failures: BTreeMap<Changes, Vec<Failure>> = BTreeMap::new();
        let mut entrants = Vec::new();
        for [child, rival] in pairs {
            let failures = failures
                .entry(rival.clone())
                .or_insert_with(|| self.failures(trials, track, &rival));
            let remedies = self.remedies.differing(&child, &rival);
            let expected = self.expected_differences(&child, &rival, &remedies, failures);

            // A child that was stopped in an earlier race keeps its results.
            let mut cases = trials.seeds_run(&child, track.seeds);
            let known = cases.len();
            let mut others = self.order_cases(track, &expected, &jitter);
            others.retain(|seed| !cases.contains(seed));
            cases.extend(others);

            let growth = REMEDY_PRICE * (self.space.size(&child) - self.space.size(&rival));
            let price = if growth < 0.0 { growth } else { LEAD_MIN.max(growth) };
            let lead = 0.0;
            entrants.push(Entrant { child, rival, remedies, cases, expected, known, price, lead });
        }
        entrants
    }

    /// A rival's loss and its causes, in each case of a track.
    fn failures(&self, trials: &Trials<'_>, track: &Track<'_>, rival: &Changes) -> Vec<Failure> {
        let figures = trials.figures(rival, (Condition::Scenario, track.seeds));
        let figures = figures.expect("no trial of a rival has failed");
        let gains = track.gains(trials, [rival, BASELINE], track.seeds);

        let mut failures = Vec::new();
        for ((&seed, figures), gain) in track.seeds.iter().zip(&figures).zip(gains) {
            let reading = trials.reading(rival, seed);
            let blame = Blame::new(&self.space.scenario, reading.as_slice(), &track.scoring);
            failures.push(Failure { seed, loss: track.scoring.loss(figures), gain, blame });
        }
        failures
    }

    /// For each case, how much a child may differ from its rival, on no particular scale. That is
    /// most where its remedies have acted before, or can cure the rival's failures. A part of the
    /// rival differs where that has gained.
    fn expected_differences(
        &self,
        child: &Changes,
        rival: &Changes,
        remedies: &BTreeSet<usize>,
        failures: &[Failure],
    ) -> BTreeMap<Seed, f64> {
        let differing =
            child.keys().chain(rival.keys()).filter(|gene| child.get(gene) != rival.get(gene));
        let genes: Vec<_> = differing.map(|gene| &self.space.genes[*gene]).collect();
        let relevance = |failure: &Failure| {
            genes.iter().map(|gene| failure.blame.relevance(gene)).fold(f64::EPSILON, f64::max)
        };
        let highest = failures.iter().map(relevance).fold(f64::EPSILON, f64::max);

        // The square roots damp the worst cases, which are often beyond any cure.
        let is_part = child.iter().all(|(gene, value)| rival.get(gene) == Some(value));
        let weight = |failure: &Failure| {
            let at_stake = if is_part { failure.gain.max(0.0) } else { 0.0 };
            let curable = (failure.loss * relevance(failure) / highest + at_stake).sqrt();
            let effects = remedies.iter().map(|remedy| self.effects.get(&(*remedy, failure.seed)));
            match effects.flatten().copied().reduce(f64::max) {
                Some(effect) => IDLE_CASE_WEIGHT * curable + effect.sqrt(),
                None => curable,
            }
        };

        let is_focused = self.plan.method.has(Part::Focus);
        let of_case =
            |failure: &Failure| (failure.seed, if is_focused { weight(failure) } else { 1.0 });
        failures.iter().map(of_case).collect()
    }

    /// The cases, those first in which a child is `expected` to differ most.
    fn order_cases(
        &self,
        track: &Track<'_>,
        expected: &BTreeMap<Seed, f64>,
        jitter: &[f64],
    ) -> Vec<Seed> {
        let cases = track.seeds.iter().zip(jitter);
        let mut ranked: Vec<(f64, Seed)> =
            cases.map(|(seed, jitter)| (jitter * expected[seed], *seed)).collect();
        ranked.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));

        // A further case of the same kind of episode tells less than the first.
        let mut count_by_kind = BTreeMap::new();
        for (priority, seed) in &mut ranked {
            let count = count_by_kind.entry(self.kinds[&*seed]).or_insert(0.0);
            *count += 1.0;
            *priority /= *count;
        }
        ranked.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
        ranked.into_iter().map(|(_, seed)| seed).collect()
    }

    /// Runs each entrant in its first cases, whose `count` may depend on those that it has run before.
    /// Keeps those that are not behind, the best first.
    pub(super) fn run_round(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        entrants: &mut Vec<Entrant>,
        count: impl Fn(usize) -> usize,
        optimism: f64,
    ) -> Result<(), Stopped> {
        let case_count = |entrant: &Entrant| count(entrant.known).min(track.seeds.len());
        trials.run_each(entrants.iter().map(|entrant| {
            (&entrant.child, Condition::Scenario.into(), &entrant.cases[..case_count(entrant)])
        }))?;

        for entrant in entrants.iter_mut() {
            entrant.lead = entrant.lead_after(trials, track, case_count(entrant), optimism);
            self.note_effects(trials, track, [&entrant.child, &entrant.rival]);
        }

        entrants.retain(|entrant| entrant.lead >= 0.0);
        entrants.shared_sort_by(|first, second| second.lead.total_cmp(&first.lead));
        Ok(())
    }

    /// Remembers in which cases the remedies of a child have made a difference, and whether they
    /// have helped in any.
    fn note_effects(&mut self, trials: &Trials<'_>, track: &Track<'_>, pair: [&Changes; 2]) {
        let [child, rival] = pair;
        let seeds = trials.seeds_run(child, track.seeds);
        let gains = track.gains(trials, pair, &seeds);
        if self.plan.method.has(Part::Crossover) {
            let help: f64 = gains.iter().map(|gain| gain.max(0.0)).sum();
            self.donors.note(&self.remedies, pair, help / track.seeds.len() as f64);
        }
        let remedies = self.remedies.differing(child, rival);

        // A trial cannot tell which remedy made the difference, so each gets an equal share.
        let mut has_acted = false;
        for (seed, gain) in seeds.iter().zip(gains) {
            let effect = gain.abs() / remedies.len() as f64;
            has_acted |= effect > 0.0;
            for remedy in &remedies {
                let known = self.effects.entry((*remedy, *seed)).or_default();
                *known = effect.max(*known);
            }
        }

        // A remedy whose mutations change no run is mutated less often.
        if let Some(genetic) = self.strategy.genetic() {
            for remedy in remedies {
                genetic.remedies_mut().note_effect(remedy, has_acted);
            }
        }
    }

    /// The remedies that have changed any run.
    pub(super) fn acting_remedies(&self) -> BTreeSet<usize> {
        let acting = self.effects.iter().filter(|(_, effect)| **effect > 0.0);
        acting.map(|((remedy, _), _)| *remedy).collect()
    }

    /// Whether a child passes the hurdles at which its remedies have failed before.
    pub(super) fn avoids_past_violations(
        &self,
        trials: &mut Trials<'_>,
        entrant: &Entrant,
    ) -> Result<bool, Stopped> {
        for (remedy, hurdle) in &self.past_violations {
            if entrant.remedies.contains(remedy) && !hurdle.is_passed(trials, &entrant.child)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The children that a paired t-test does not find worse than the leader after the first seeds,
    /// after twice as many, and so on. These looks share the probability `error` of a wrong stop
    /// (Bonferroni correction).
    fn race_by_t_test(
        &self,
        trials: &mut Trials<'_>,
        children: &[Changes],
        error: f64,
    ) -> Result<Vec<Changes>, Stopped> {
        let first = self.plan.settings.first_seeds() as usize;
        let looks = std::iter::successors(Some(first), |count| Some(2 * count));
        let looks: Vec<usize> = looks.take_while(|count| *count < self.active).collect();

        // For a front, a child has to be worse in every objective.
        let scorings = match self.seeks_front() {
            true => (0..self.scoring.weights.len()).map(|at| self.scoring.only(at)).collect(),
            false => vec![self.scoring.clone()],
        };

        let mut left = children.to_vec();
        for count in &looks {
            let batch = (Condition::Scenario, &self.seeds[..*count]);
            trials.run(&left, &[batch])?;
            let leader = trials.figures(self.leader(), batch).expect("the leader is feasible");
            left.retain(|child| {
                let Ok(figures) = trials.figures(child, batch) else { return false };
                scorings.iter().any(|scoring| {
                    let pairs = figures.iter().zip(&leader);
                    let behind =
                        Vec::from_iter(pairs.map(|(child, leader)| scoring.gain(child, leader)));
                    t_above(&behind) >= error / looks.len() as f64
                })
            });
        }
        Ok(left)
    }

    /// The member that a child has to beat: its first parent, if that is one. A vector can be far
    /// from its parents, so the leader stands for them.
    pub(super) fn rival_of(&self, child: &Changes) -> &Changes {
        let parent =
            self.parents.get(child).filter(|_| matches!(self.strategy, Strategy::Genetic(_)));
        let is_member = |parent: &&Changes| self.member(parent).is_some();
        parent.filter(is_member).unwrap_or(self.leader())
    }
}

/// The standard error that a mean of gains would have if they were all chance, judged by the losses
/// among them. So a remedy that cures one rare fault and hurts nowhere has none.
pub(super) fn noise(gains: &[f64]) -> f64 {
    let squares: f64 = gains.iter().filter(|gain| **gain < 0.0).map(|loss| loss * loss).sum();
    (2.0 * squares).sqrt() / gains.len().max(1) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_cure_is_no_noise_but_gains_and_losses_alike_are() {
        assert_eq!(noise(&[0.0, 0.0, 0.0, 8.0]), 0.0);

        let chance: Vec<f64> =
            (0..100).map(|case| if case % 2 == 0 { 1.0 } else { -1.0 }).collect();
        assert_eq!(noise(&chance), 0.1);
        assert!((standard_error(&chance) - 0.1).abs() < 0.001);
    }
}
