//! A genetic algorithm on lists of changes, for costly evaluations.
//!
//! Its unit of inheritance is a *remedy*: the genes that only work together, such as the period and
//! the threshold of a probe. A generation has three steps.
//!
//! 1. **Mutation.** Each mutant adds, adjusts, moves or removes one remedy of its parent.
//! 2. **Crossover.** The best member gets the remedies of the others, one after another. Each child
//!    is evaluated before the next is made, so a remedy stays only if it helps beside those before
//!    it. This is optimal mixing (Thierens and Bosman 2011), with [`Remedies`] as its linkage model.
//!    Candidates that have lost can donate too, by a [`Gift`].
//! 3. **Survival.** The best [`POPULATION`] feasible candidates among parents and children survive
//!    (elitist truncation selection).
//!
//! A caller may stop the evaluation of a poor child early, and tell a loss of NaN. Such a mutant can
//! be handed out again later.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hms_machine::sort::SharedSort;

use super::{Algorithm, Asked, Origin, Population};
use crate::Rng;
use crate::genome::ChangeList;
use crate::operators::Applied;
use crate::scores::{Measured, Scores};

/// The size of the population.
pub const POPULATION: usize = 6;
/// The names of the operators, by [`Applied::operator`].
pub const OPERATORS: [&str; 6] = ["add", "adjust", "move", "remove", "crossover", "reuse"];
/// Each try multiplies the priority of a mutation by this factor. Its second try then comes after
/// about four other mutations of the same remedy.
const RETRY_WEIGHT: f64 = 0.2;

/// The problem's side of the algorithm: which genes form a remedy, and how each remedy can mutate.
pub trait Remedies {
    /// The number of remedies.
    fn count(&self) -> usize;

    /// The remedy to which a gene belongs.
    fn remedy_of(&self, gene: usize) -> usize;

    /// How likely a mutation of this remedy helps the parent, relative to the others; above 0.
    fn promise(&self, parent: &ChangeList, remedy: usize) -> f64;

    /// The parent with other forms of one remedy, the most promising first.
    fn mutants(&self, parent: &ChangeList, remedy: usize) -> Vec<ChangeList>;

    /// Makes a child valid, and adds what its new changes need; `None` if it may not be evaluated.
    /// `tries` counts the earlier tries of the same mutation.
    fn complete(&self, child: &ChangeList, parent: &ChangeList, tries: u32) -> Option<ChangeList>;

    /// The changes of a candidate that belong to one remedy.
    fn part(&self, changes: &ChangeList, remedy: usize) -> ChangeList {
        let mut part = changes.clone();
        part.retain(|gene, _| self.remedy_of(*gene) == remedy);
        part
    }

    /// The remedies in which two candidates differ.
    fn differing(&self, first: &ChangeList, second: &ChangeList) -> BTreeSet<usize> {
        let genes = first.keys().chain(second.keys());
        let differing = genes.filter(|gene| first.get(gene) != second.get(gene));
        differing.map(|gene| self.remedy_of(*gene)).collect()
    }
}

/// How the parent of a mutant is selected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Parents {
    /// The best member while the search makes progress, and otherwise by a large tournament.
    #[default]
    Leader,
    /// The best of so many members, drawn at random; at least 1.
    Tournament(usize),
}

/// How a candidate is made, in the order of [`OPERATORS`].
#[derive(Clone, Copy, Debug)]
enum Operator {
    Add,
    Adjust,
    Move,
    Remove,
    Crossover,
    /// It was given to the algorithm.
    Reuse,
}

/// A candidate that waits to be handed out.
#[derive(Clone, Debug)]
struct Child {
    changes: ChangeList,
    parents: [Option<ChangeList>; 2],
    operator: Operator,
}

/// Some remedies of a candidate that is no member, for the best member to try.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gift {
    /// That candidate.
    pub donor: ChangeList,
    /// They replace the recipient's own forms of the same remedies.
    pub changes: ChangeList,
}

/// A pending crossover: the remedies that the best member is to take from a donor, and their changes.
#[derive(Clone, Debug)]
struct Donation {
    donor: ChangeList,
    remedies: BTreeSet<usize>,
    changes: ChangeList,
}

impl Donation {
    fn new(of: &impl Remedies, donor: &ChangeList, remedies: BTreeSet<usize>) -> Donation {
        let changes = remedies.iter().flat_map(|remedy| of.part(donor, *remedy)).collect();
        Donation { donor: donor.clone(), remedies, changes }
    }
}

/// The algorithm, for one objective. Its first candidate is the baseline, which has no changes.
#[derive(Clone, Debug)]
pub struct OptimalMixing<R> {
    remedies: R,
    rng: Rng,
    /// The number of mutants in a generation, and the most crossovers.
    mutants: usize,
    crossovers: usize,
    parents: Parents,

    /// The population, the best first.
    genomes: Vec<ChangeList>,
    scores: Scores,
    /// The best member when this generation began.
    earlier_best: Option<ChangeList>,
    generation: u64,

    /// All candidates that were handed out, by id.
    candidates: Vec<Child>,
    /// The number by which an [`Origin`] refers to each candidate.
    names: BTreeMap<ChangeList, u64>,
    /// The candidates whose evaluation was complete. None of them is handed out again.
    measured: BTreeSet<ChangeList>,
    /// The ids that were handed out, and have no result yet.
    outstanding: BTreeSet<u64>,
    /// The children that have yet to be handed out.
    waiting: VecDeque<Child>,

    /// How often each form of each remedy was tried by a mutation.
    tries: BTreeMap<(usize, ChangeList), u32>,
    has_mutated: bool,
    /// The crossovers that are left in this generation; `None` before the first.
    donations: Option<VecDeque<Donation>>,
    /// The forms of remedies that the best member has had or was offered.
    offered: BTreeSet<ChangeList>,
    /// What other candidates have to give, the most promising first, and what they have given.
    gifts: Vec<Gift>,
    given: BTreeSet<ChangeList>,
}

impl<R: Remedies> OptimalMixing<R> {
    /// An algorithm that makes `mutants` mutations and at most `crossovers` crossovers in each
    /// generation.
    pub fn new(remedies: R, mutants: usize, crossovers: usize, rng: Rng) -> Self {
        let mut algorithm = OptimalMixing {
            remedies,
            rng,
            mutants,
            crossovers,
            parents: Parents::Leader,
            genomes: Vec::new(),
            scores: Scores::new(1),
            earlier_best: None,
            generation: 0,
            candidates: Vec::new(),
            names: BTreeMap::new(),
            measured: BTreeSet::new(),
            outstanding: BTreeSet::new(),
            waiting: VecDeque::new(),
            tries: BTreeMap::new(),
            has_mutated: false,
            donations: None,
            offered: BTreeSet::new(),
            gifts: Vec::new(),
            given: BTreeSet::new(),
        };
        algorithm.queue(ChangeList::new());
        algorithm
    }

    /// The same with another selection.
    #[must_use]
    pub fn selecting(self, parents: Parents) -> Self {
        OptimalMixing { parents, ..self }
    }

    /// The problem's remedies, so that the caller can update them from the evaluations.
    pub fn remedies_mut(&mut self) -> &mut R {
        &mut self.remedies
    }

    /// Queues a valid candidate, which is handed out before any further mutant.
    pub fn queue(&mut self, changes: ChangeList) {
        let parents = [self.genomes.first().cloned(), None];
        self.waiting.push_back(Child { changes, parents, operator: Operator::Reuse });
    }

    /// Replaces the population, after its members were evaluated anew.
    pub fn replace_population<'a>(
        &mut self,
        members: impl IntoIterator<Item = (&'a ChangeList, f64, Option<u64>)>,
    ) {
        self.genomes.clear();
        self.scores.clear();
        for (genome, loss, name) in members {
            self.welcome(genome, Measured::feasible(&[loss]), name);
        }
    }

    /// Replaces the gifts, the most promising first. Each is given once, after the remedies of the
    /// members. A remedy that loses alone may win beside those of the best member.
    pub fn replace_gifts(&mut self, gifts: Vec<Gift>) {
        self.gifts = gifts;
    }

    /// Gives every mutation and every gift its first chance again. One that added nothing beside a
    /// remedy may be needed once that remedy has turned out to be infeasible.
    pub fn forget_tries(&mut self) {
        self.tries.clear();
        self.given.clear();
    }

    /// Selects the parent of a mutant, and returns its row.
    fn select_parent(&mut self) -> usize {
        let size = match self.parents {
            Parents::Leader if self.earlier_best.as_ref() != self.genomes.first() => return 0,
            // In a full population, the best member wins this two times in three.
            Parents::Leader => POPULATION,
            Parents::Tournament(size) => size,
        };

        // The population is sorted, so the lowest row wins.
        (0..size).map(|_| self.rng.below(self.genomes.len())).min().unwrap_or(0)
    }

    /// Queues the mutants of a generation.
    fn mutate(&mut self) {
        // All parents are selected first, so that the mutants of each are ranked only once.
        let mut children_of = vec![0; self.genomes.len()];
        for _ in 0..self.mutants {
            children_of[self.select_parent()] += 1;
        }

        for (row, count) in children_of.into_iter().enumerate().filter(|(_, count)| *count > 0) {
            self.mutate_member(&self.genomes[row].clone(), count);
        }

        self.earlier_best = self.genomes.first().cloned();
        self.has_mutated = true;
    }

    /// Makes the `count` most promising mutants of a parent. Every remedy gets its first mutations
    /// before any gets many, so that what is tried depends little on chance.
    fn mutate_member(&mut self, parent: &ChangeList, count: usize) {
        let mut ranked = Vec::new();
        for remedy in 0..self.remedies.count() {
            let promise = self.remedies.promise(parent, remedy);
            for (rank, mutant) in self.remedies.mutants(parent, remedy).into_iter().enumerate() {
                let form = (remedy, self.remedies.part(&mutant, remedy));
                let tries = self.tries.get(&form).copied().unwrap_or(0);
                let novelty = (0..tries).fold(1.0, |weight, _| weight * RETRY_WEIGHT);
                let jitter = 1.0 + 0.5 * self.rng.uniform();
                let priority = promise * novelty * jitter / (1 + rank) as f64;
                ranked.push((priority, form, mutant));
            }
        }
        ranked.shared_sort_by(|(first, ..), (second, ..)| second.total_cmp(first));

        let wanted = self.waiting.len() + count;
        for (_, form, mutant) in ranked {
            if self.waiting.len() == wanted {
                break;
            }

            // A try counts even if it gives no new child, so that such a mutation loses priority.
            let (remedy, part) = &form;
            let operator = operator_between(&self.remedies.part(parent, *remedy), part);
            let tries = self.tries.entry(form).or_default();
            let completed = self.remedies.complete(&mutant, parent, *tries);
            *tries += 1;

            let Some(changes) = completed else { continue };
            let is_waiting = self.waiting.iter().any(|child| child.changes == changes);
            if !is_waiting && !self.measured.contains(&changes) {
                let parents = [Some(parent.clone()), None];
                self.waiting.push_back(Child { changes, parents, operator });
            }
        }
    }

    /// Plans the crossovers of a generation, in which the other members are the donors and the best
    /// one is the recipient. Nothing that an earlier generation has planned is planned again.
    fn plan_donations(&mut self) -> VecDeque<Donation> {
        let Some((best, donors)) = self.genomes.split_first() else { return VecDeque::new() };
        let remedies = &self.remedies;
        let remedies_in = |changes: &ChangeList| remedies.differing(changes, &ChangeList::new());
        self.offered
            .extend(remedies_in(best).into_iter().map(|remedy| remedies.part(best, remedy)));

        // The remedies that made a donor better than its parent may need each other, so they are
        // first offered together.
        let mut donations = VecDeque::new();
        for donor in donors {
            let as_child = self.candidates.iter().rfind(|child| child.changes == *donor);
            let new = match as_child.and_then(|child| child.parents[0].as_ref()) {
                Some(parent) => remedies.differing(donor, parent),
                None => remedies_in(donor),
            };
            if self.offered.insert(donor.clone()) {
                if let Some(only) = new.first().filter(|_| new.len() == 1) {
                    self.offered.insert(remedies.part(donor, *only));
                }
                donations.push_back(Donation::new(remedies, donor, new));
            }
        }

        // Then each remedy is offered alone.
        for donor in donors {
            for remedy in remedies_in(donor) {
                if self.offered.insert(remedies.part(donor, remedy)) {
                    donations.push_back(Donation::new(remedies, donor, [remedy].into()));
                }
            }
        }

        // What is cut off counts as offered: it comes from the weakest donors, and a mutation can
        // still add it.
        donations.truncate(self.crossovers);

        // A gift that would only make its donor again waits for another recipient.
        for Gift { donor, changes } in &self.gifts {
            let given = remedies_in(changes);
            let is_new = remedies.differing(best, donor) != given
                || given.iter().any(|at| remedies.part(donor, *at) != remedies.part(changes, *at));
            if donations.len() < self.crossovers && is_new && self.given.insert(changes.clone()) {
                let [donor, changes] = [donor, changes].map(Clone::clone);
                donations.push_back(Donation { donor, remedies: given, changes });
            }
        }
        donations
    }

    /// Makes the next child by crossover: the best member with some remedies of a donor. `None` if
    /// no donation is left that gives a new candidate.
    fn cross(&mut self) -> Option<Child> {
        if self.donations.is_none() {
            self.donations = Some(self.plan_donations());
        }

        // The recipient is the best member as of now, so it has the donations that have helped.
        let best = self.genomes.first()?;
        while let Some(donation) = self.donations.as_mut()?.pop_front() {
            let Donation { donor, remedies, changes } = donation;
            let mut child = best.clone();
            child.retain(|gene, _| !remedies.contains(&self.remedies.remedy_of(*gene)));
            child.extend(changes);

            let Some(changes) = self.remedies.complete(&child, best, 1) else { continue };
            if !self.measured.contains(&changes) {
                let parents = [Some(best.clone()), Some(donor)];
                return Some(Child { changes, parents, operator: Operator::Crossover });
            }
        }
        None
    }

    fn end_generation(&mut self) {
        self.generation += 1;
        self.has_mutated = false;
        self.donations = None;
    }
}

/// The mutation that turns one form of a remedy into another.
fn operator_between(before: &ChangeList, after: &ChangeList) -> Operator {
    if before.is_empty() {
        Operator::Add
    } else if after.is_empty() {
        Operator::Remove
    } else if before.keys().all(|gene| after.contains_key(gene)) {
        Operator::Adjust
    } else {
        Operator::Move
    }
}

impl<R: Remedies> Algorithm for OptimalMixing<R> {
    type Genome = ChangeList;

    fn ask(&mut self) -> Option<Asked<'_, ChangeList>> {
        self.waiting.retain(|child| !self.measured.contains(&child.changes));
        if self.waiting.is_empty() && !self.has_mutated && !self.genomes.is_empty() {
            self.mutate();
        }

        let Some(child) = self.waiting.pop_front() else {
            // Without a single mutant, no result will end this generation.
            if self.outstanding.is_empty() {
                self.end_generation();
            }
            return None;
        };

        let id = self.candidates.len() as u64;
        let name = |parent: &Option<ChangeList>| self.names.get(parent.as_ref()?).copied();
        let origin = Origin {
            parents: child.parents.each_ref().map(name),
            applied: Applied { operator: child.operator as u16, ..Applied::default() },
            member: None,
        };

        self.names.entry(child.changes.clone()).or_insert(id);
        self.outstanding.insert(id);
        self.candidates.push(child);
        Some(Asked { id, genome: &self.candidates[id as usize].changes, origin })
    }

    fn tell(&mut self, id: u64, measured: Measured<'_>) {
        assert!(self.outstanding.remove(&id), "candidate {id} is not outstanding");

        // A child that was stopped early does not count as measured, so it may be proposed again.
        if !measured.objectives[0].is_nan() {
            self.welcome(&self.candidates[id as usize].changes.clone(), measured, None);
        }

        // Optimal mixing is sequential: a crossover waits for all results before it.
        if self.outstanding.is_empty() && self.waiting.is_empty() && self.has_mutated {
            match self.cross() {
                Some(child) => self.waiting.push_back(child),
                None => self.end_generation(),
            }
        }
    }

    fn known_as(&mut self, id: u64, name: u64) {
        self.names.insert(self.candidates[id as usize].changes.clone(), name);
    }

    fn name_of(&self, row: usize) -> Option<u64> {
        self.names.get(&self.genomes[row]).copied()
    }

    fn population(&self) -> Population<'_, ChangeList> {
        Population { genomes: &self.genomes, scores: &self.scores }
    }

    fn generation(&self) -> u64 {
        self.generation
    }

    fn welcome(&mut self, genome: &ChangeList, measured: Measured<'_>, name: Option<u64>) {
        self.names.extend(name.map(|name| (genome.clone(), name)));
        self.measured.insert(genome.clone());
        if measured.violation > 0.0 || self.genomes.contains(genome) {
            return;
        }

        // On a tie the older member stays ahead, so only a strict improvement takes the lead.
        let mut losses: Vec<f64> =
            (0..self.genomes.len()).map(|row| self.scores.objectives(row)[0]).collect();
        let row = losses.partition_point(|loss| *loss <= measured.objectives[0]);
        losses.insert(row, measured.objectives[0]);
        self.genomes.insert(row, genome.clone());
        self.genomes.truncate(POPULATION);

        self.scores.clear();
        for loss in losses.into_iter().take(POPULATION) {
            self.scores.push(Measured::feasible(&[loss]));
        }
    }

    fn restart(&mut self, starts: &[ChangeList]) {
        self.replace_population([]);
        self.measured.clear();
        self.outstanding.clear();
        self.waiting.clear();
        self.offered.clear();
        self.given.clear();
        self.has_mutated = false;
        self.donations = None;
        for changes in starts.iter().cloned().chain([ChangeList::new()]) {
            self.queue(changes);
        }
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Seed;

    use super::*;

    /// Twenty remedies of one gene with eight values each. Gene 0 must not change.
    struct Blind;

    impl Remedies for Blind {
        fn count(&self) -> usize {
            20
        }

        fn remedy_of(&self, gene: usize) -> usize {
            gene
        }

        fn promise(&self, parent: &ChangeList, remedy: usize) -> f64 {
            if parent.contains_key(&remedy) { 4.0 } else { 1.0 }
        }

        fn mutants(&self, parent: &ChangeList, remedy: usize) -> Vec<ChangeList> {
            let mut rest = parent.clone();
            rest.remove(&remedy);
            let with = |value| rest.clone().into_iter().chain([(remedy, value)]).collect();
            let mut mutants: Vec<ChangeList> = (0..8).map(with).chain([rest.clone()]).collect();
            mutants.retain(|mutant| mutant != parent);
            mutants
        }

        fn complete(&self, child: &ChangeList, _: &ChangeList, _: u32) -> Option<ChangeList> {
            (!child.contains_key(&0)).then(|| child.clone())
        }
    }

    fn optimum() -> ChangeList {
        ChangeList::from([(0, 3), (3, 6), (7, 1), (11, 0), (14, 2), (17, 4)])
    }

    /// Each gene of the optimum helps, and most at its own value. Any other change costs 1.
    fn loss(changes: &ChangeList) -> f64 {
        let optimum = optimum();
        let of_change = |(gene, value): (&usize, &usize)| {
            optimum.get(gene).map_or(1.0, |right| right.abs_diff(*value) as f64 - 10.0)
        };
        changes.iter().map(of_change).sum()
    }

    /// All candidates of so many generations with their origins, and the best one.
    fn evolve(
        crossovers: usize,
        generations: u64,
        seed: u64,
    ) -> (Vec<(ChangeList, Origin)>, ChangeList) {
        let mut algorithm = OptimalMixing::new(Blind, 20, crossovers, Rng::new(Seed(seed), 0));
        let mut history = Vec::new();
        while algorithm.generation() < generations {
            let Some(asked) = algorithm.ask() else { continue };
            let id = asked.id;
            history.push((asked.genome.clone(), asked.origin));
            algorithm.tell(id, Measured::feasible(&[loss(&history[id as usize].0)]));
        }
        (history, algorithm.population().genomes[0].clone())
    }

    #[test]
    fn every_seed_finds_the_optimum_and_hands_out_no_candidate_twice_or_against_its_remedies() {
        let mut allowed = optimum();
        allowed.remove(&0);
        for seed in 1..=5 {
            let (history, best) = evolve(20, 30, seed);
            assert_eq!(best, allowed);
            let distinct: BTreeSet<_> = history.iter().map(|(changes, _)| changes).collect();
            assert_eq!(distinct.len(), history.len());
            assert!(distinct.iter().all(|changes| !changes.contains_key(&0)));
        }
    }

    #[test]
    fn crossover_combines_in_one_generation_what_mutation_finds_apart() {
        assert_eq!(evolve(0, 1, 1).1.len(), 1);

        let (history, best) = evolve(20, 1, 1);
        assert_eq!(best.len(), 5);
        let (_, origin) = history.iter().find(|(changes, _)| *changes == best).unwrap();
        let [first, second] = origin.parents.map(|parent| &history[parent.unwrap() as usize].0);
        assert_eq!(best, first.clone().into_iter().chain(second.clone()).collect());
    }

    #[test]
    fn a_gift_of_a_candidate_that_has_lost_is_crossed_with_the_best_member() {
        // No mutant of the first generation has these two values together.
        let gift = ChangeList::from([(3, 6), (17, 4)]);
        let mut algorithm = OptimalMixing::new(Blind, 20, 20, Rng::new(Seed(1), 0));
        algorithm.replace_gifts(vec![Gift { donor: gift.clone(), changes: gift.clone() }]);

        let mut with_gift = Vec::new();
        while algorithm.generation() < 3 {
            let Some(asked) = algorithm.ask() else { continue };
            let (id, changes) = (asked.id, asked.genome.clone());
            let has_gift = gift.iter().all(|(gene, value)| changes.get(gene) == Some(value));
            if has_gift && OPERATORS[usize::from(asked.origin.applied.operator)] == "crossover" {
                with_gift.push((algorithm.generation(), changes.len()));
            }
            let loss = if has_gift { f64::NAN } else { loss(&changes) };
            algorithm.tell(id, Measured::feasible(&[loss]));
        }
        assert_eq!(with_gift.first(), Some(&(0, 5)), "{with_gift:?}");
    }

    #[test]
    fn a_mutant_that_was_stopped_early_gets_another_chance() {
        let mut algorithm = OptimalMixing::new(Blind, 20, 20, Rng::new(Seed(1), 0));
        let mut stopped = BTreeSet::new();
        while algorithm.generation() < 40 {
            let Some(asked) = algorithm.ask() else { continue };
            let id = asked.id;
            let is_first = !asked.genome.is_empty() && stopped.insert(asked.genome.clone());
            let loss = if is_first { f64::NAN } else { loss(asked.genome) };
            algorithm.tell(id, Measured::feasible(&[loss]));
        }
        assert!(!algorithm.population().genomes[0].is_empty());
    }
}
