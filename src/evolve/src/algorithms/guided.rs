//! A (μ + λ) strategy on lists of changes, for costly evaluations. A [`Guide`] that knows the
//! problem proposes the mutations, and crossover adds changes that have helped another candidate.
//!
//! It stays for the programs that use it. New ones should prefer [`mixing`](super::mixing).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hms_machine::sort::SharedSort;
use serde::{Deserialize, Serialize};

use super::{Algorithm, Asked, Origin, Population};
use crate::Rng;
use crate::genome::{ChangeList, ChangeLists, Space};
use crate::operators::Applied;
use crate::scores::{Measured, Scores};

/// Feasible members of the population.
const FEASIBLE: usize = 3;
/// Each parent is chosen this many times as often as the one before it. An infeasible one, which is
/// last, has a weight of its own.
const RANK_FACTOR: f64 = 0.15;
const INFEASIBLE_WEIGHT: f64 = 0.4;
/// Draws for one child before the neighbourhood of the population counts as exhausted.
const DRAWS_MAX: usize = 50;

/// What is known of a problem.
pub trait Guide {
    /// Adds a promising change, and those that it needs.
    fn add(&self, changes: &mut ChangeList, rng: &mut Rng);

    /// Moves or copies the change of this gene to a related gene, if there is one.
    fn relocate(&self, changes: &mut ChangeList, gene: usize, rng: &mut Rng);

    /// Whether a candidate may be evaluated.
    fn admits(&self, changes: &ChangeList) -> bool;

    /// Whether a child is known to have the results of its parent.
    fn repeats(&self, child: &ChangeList, parent: &ChangeList) -> bool;
}

/// How a candidate is made.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Operator {
    Add,
    Adjust,
    Move,
    Remove,
    Crossover,
    /// It was given to the algorithm.
    Reuse,
}

/// The names of the operators, by [`Applied::operator`].
pub const OPERATORS: [&str; 6] = ["add", "adjust", "move", "remove", "crossover", "reuse"];
/// The operators, and how often each is drawn.
const WEIGHTS: [(Operator, f64); 5] = [
    (Operator::Add, 0.45),
    (Operator::Adjust, 0.2),
    (Operator::Move, 0.1),
    (Operator::Remove, 0.05),
    (Operator::Crossover, 0.2),
];

/// Changes that made a child better than its parent.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Improvement {
    changes: ChangeList,
    child: ChangeList,
    gain: f64,
}

/// The strategy, for one objective. Its first candidate is the baseline, and it hands out no
/// candidate twice, so it ends when it finds no new one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Guided<G> {
    space: ChangeLists,
    guide: G,
    rng: Rng,
    brood: usize,
    /// By id.
    candidates: Vec<ChangeList>,
    names: BTreeMap<ChangeList, u64>,
    outstanding: BTreeSet<u64>,
    /// The population, the best first.
    genomes: Vec<ChangeList>,
    scores: Scores,
    /// The second parents of crossovers, and how many are from earlier generations.
    improvements: Vec<Improvement>,
    earlier: usize,
    queued: VecDeque<ChangeList>,
    /// Candidates and draws of this generation.
    asked: usize,
    draws: usize,
    generation: u64,
}

/// The best few feasible members, and after them the best infeasible one that would lead: one more
/// change may repair it. `rank` gives a member's loss, its violation and its changes.
pub fn survivors<T>(mut members: Vec<T>, rank: impl Fn(&T) -> (f64, f64, &ChangeList)) -> Vec<T> {
    members.shared_sort_by(|one, other| {
        let (one, other) = (rank(one), rank(other));
        (one.0 + one.1).total_cmp(&(other.0 + other.1)).then_with(|| one.2.cmp(other.2))
    });
    let (mut kept, infeasible): (Vec<T>, Vec<T>) =
        members.into_iter().partition(|one| rank(one).1 <= 0.0);
    kept.truncate(FEASIBLE);
    let least = kept.first().map(|best| rank(best).0);
    kept.extend(infeasible.into_iter().find(|one| least.is_none_or(|least| rank(one).0 < least)));
    kept
}

impl<G: Guide> Guided<G> {
    /// A strategy that makes `brood` children in a generation.
    pub fn new(space: ChangeLists, guide: G, brood: usize, rng: Rng) -> Self {
        Guided {
            space,
            guide,
            rng,
            brood,
            candidates: Vec::new(),
            names: BTreeMap::new(),
            outstanding: BTreeSet::new(),
            genomes: Vec::new(),
            scores: Scores::new(1),
            improvements: Vec::new(),
            earlier: 0,
            queued: VecDeque::from([ChangeList::new()]),
            asked: 0,
            draws: 0,
            generation: 0,
        }
    }

    /// The guide, which may learn from the evaluations.
    pub fn guide_mut(&mut self) -> &mut G {
        &mut self.guide
    }

    /// Its random stream, for a driver whose decisions belong to the search.
    pub fn rng_mut(&mut self) -> &mut Rng {
        &mut self.rng
    }

    /// Has these candidates handed out before any others.
    pub fn queue(&mut self, candidates: &[ChangeList]) {
        self.queued.extend(candidates.iter().cloned());
    }

    /// Notes that a child's loss is lower than its parent's by `gain`, if only in a rough
    /// evaluation. Crossovers pass its new changes on.
    pub fn helped(&mut self, child: &ChangeList, parent: &ChangeList, gain: f64) {
        let mut changes = child.clone();
        changes.retain(|gene, value| parent.get(gene) != Some(value));
        if gain > 0.0 && !changes.is_empty() {
            self.improvements.push(Improvement { changes, child: child.clone(), gain });
        }
    }

    /// One more candidate: the first child that has [`Guided::helped`] in this generation, with
    /// the changes of those that were noted `ranks` places later. `None` unless that is new and
    /// valid.
    pub fn combine(&mut self, ranks: &[usize]) -> Option<Asked<'_, ChangeList>> {
        let new = &self.improvements[self.earlier..];
        let mut child = new.first()?.child.clone();
        let mut parents = [self.name(&child), None];
        for rank in ranks {
            let mate = new.get(*rank)?;
            for (gene, value) in &mate.changes {
                child.entry(*gene).or_insert(*value);
            }
            parents[1] = self.name(&mate.child);
        }
        self.is_new(&child).then(|| self.hand_out(child, parents, Operator::Crossover))
    }

    fn name(&self, changes: &ChangeList) -> Option<u64> {
        self.names.get(changes).copied()
    }

    fn is_new(&self, changes: &ChangeList) -> bool {
        !self.names.contains_key(changes)
            && self.space.contains(changes)
            && (changes.is_empty() || self.guide.admits(changes))
    }

    fn hand_out(
        &mut self,
        changes: ChangeList,
        parents: [Option<u64>; 2],
        operator: Operator,
    ) -> Asked<'_, ChangeList> {
        let id = self.candidates.len() as u64;
        self.names.insert(changes.clone(), id);
        self.candidates.push(changes);
        self.outstanding.insert(id);
        self.asked += 1;
        let applied = Applied { operator: operator as u16, ..Applied::default() };
        let origin = Origin { parents, applied, member: None };
        Asked { id, genome: &self.candidates[id as usize], origin }
    }

    fn draw_parent(&mut self) -> ChangeList {
        let by_rank = std::iter::successors(Some(1.0), |weight| Some(weight * RANK_FACTOR));
        let weight = |(row, by_rank)| {
            if self.scores.violation(row) > 0.0 { INFEASIBLE_WEIGHT } else { by_rank }
        };
        let weights: Vec<f64> = (0..self.genomes.len()).zip(by_rank).map(weight).collect();
        self.genomes[self.rng.weighted(&weights)].clone()
    }

    /// A child, which may equal its parent, with its operator and the name of a second parent.
    fn vary(&mut self, parent: &ChangeList) -> (ChangeList, Operator, Option<u64>) {
        let rng = &mut self.rng;
        // The baseline has no change that another operator could work on.
        let drawn = if parent.is_empty() { 0 } else { rng.weighted(&WEIGHTS.map(|one| one.1)) };
        let operator = WEIGHTS[drawn].0;
        let gains: Vec<f64> = self.improvements.iter().map(|one| one.gain).collect();
        let mate = (operator == Operator::Crossover && !gains.is_empty())
            .then(|| &self.improvements[rng.weighted(&gains)]);
        let mut child = parent.clone();
        match (operator, parent.iter().nth(rng.below(parent.len().max(1)))) {
            (Operator::Add | Operator::Reuse, _) | (_, None) => self.guide.add(&mut child, rng),
            (Operator::Crossover, _) => child.extend(mate.iter().flat_map(|mate| &mate.changes)),
            (Operator::Adjust, Some((&gene, &value))) => {
                let step = 1 + rng.below(3);
                let value = if rng.chance(0.5) { value.saturating_sub(step) } else { value + step };
                child.insert(gene, value.min(self.space.values()[gene] - 1));
            }
            (Operator::Move, Some((gene, _))) => self.guide.relocate(&mut child, *gene, rng),
            (Operator::Remove, Some((gene, _))) => _ = child.remove(gene),
        }
        // The parent's changes make room, since the new ones are what the child is to try.
        self.space.shorten(&mut child, parent, rng);
        (child, operator, mate.and_then(|mate| self.name(&mate.child)))
    }

    fn begin_generation(&mut self) {
        (self.asked, self.draws, self.earlier) = (0, 0, self.improvements.len());
    }
}

impl<G: Guide> Algorithm for Guided<G> {
    type Genome = ChangeList;

    fn ask(&mut self) -> Option<Asked<'_, ChangeList>> {
        while let Some(changes) = self.queued.pop_front() {
            if self.is_new(&changes) {
                let leader = self.genomes.first().and_then(|best| self.name(best));
                return Some(self.hand_out(changes, [leader, None], Operator::Reuse));
            }
        }
        let has_room = self.asked < self.brood && !self.genomes.is_empty();
        while has_room && self.draws < self.brood * DRAWS_MAX {
            self.draws += 1;
            let parent = self.draw_parent();
            let (child, operator, mate) = self.vary(&parent);
            if self.is_new(&child) && !self.guide.repeats(&child, &parent) {
                return Some(self.hand_out(child, [self.name(&parent), mate], operator));
            }
        }
        None
    }

    fn tell(&mut self, id: u64, measured: Measured<'_>) {
        assert!(self.outstanding.remove(&id), "candidate {id} is not outstanding");
        self.welcome(&self.candidates[id as usize].clone(), measured, None);
        if self.outstanding.is_empty() {
            self.generation += 1;
            self.begin_generation();
        }
    }

    fn known_as(&mut self, id: u64, name: u64) {
        self.names.insert(self.candidates[id as usize].clone(), name);
    }

    fn name_of(&self, row: usize) -> Option<u64> {
        self.name(&self.genomes[row])
    }

    fn population(&self) -> Population<'_, ChangeList> {
        Population { genomes: &self.genomes, scores: &self.scores }
    }

    fn generation(&self) -> u64 {
        self.generation
    }

    fn welcome(&mut self, genome: &ChangeList, measured: Measured<'_>, name: Option<u64>) {
        self.names.extend(name.map(|name| (genome.clone(), name)));
        self.genomes.push(genome.clone());
        self.scores.push(measured);
        let scored =
            |(row, genome)| (self.scores.objectives(row)[0], self.scores.violation(row), genome);
        let members: Vec<_> = self.genomes.drain(..).enumerate().map(scored).collect();
        self.scores.clear();
        for (loss, violation, genome) in survivors(members, |one| (one.0, one.1, &one.2)) {
            self.scores.push(Measured { objectives: &[loss], violation });
            self.genomes.push(genome);
        }
    }

    /// Without any starts, it goes on from the members that it is given by `welcome`.
    fn restart(&mut self, starts: &[ChangeList]) {
        self.genomes.clear();
        self.scores.clear();
        self.outstanding.clear();
        self.names.retain(|known, _| !starts.contains(known));
        self.queue(starts);
        self.begin_generation();
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Seed;

    use super::*;

    /// Knows only that gene 0 must not change.
    struct Blind;

    impl Guide for Blind {
        fn add(&self, changes: &mut ChangeList, rng: &mut Rng) {
            changes.insert(rng.below(20), rng.below(8));
        }

        fn relocate(&self, _: &mut ChangeList, _: usize, _: &mut Rng) {}

        fn admits(&self, changes: &ChangeList) -> bool {
            !changes.contains_key(&0)
        }

        fn repeats(&self, _: &ChangeList, _: &ChangeList) -> bool {
            false
        }
    }

    #[test]
    fn it_finds_the_few_changes_that_help_and_hands_out_none_twice_or_against_its_guide() {
        let best = ChangeList::from([(3, 6), (11, 0), (17, 4)]);
        let loss = |(gene, value): (&usize, &usize)| {
            best.get(gene).map_or(1.0, |right| right.abs_diff(*value) as f64 - 10.0)
        };
        let space = ChangeLists::new(vec![8; 20], 4).unwrap();
        let mut strategy = Guided::new(space, Blind, 16, Rng::new(Seed(1), 0));
        let mut seen = BTreeSet::new();
        for _ in 0..30 {
            let ask = || strategy.ask().map(|asked| (asked.id, asked.genome.clone()));
            for (id, changes) in Vec::from_iter(std::iter::from_fn(ask)) {
                strategy.tell(id, Measured::feasible(&[changes.iter().map(loss).sum()]));
                assert!(Blind.admits(&changes) && changes.len() <= 4 && seen.insert(changes));
            }
        }
        assert_eq!(strategy.population().genomes[0], best);
    }
}
