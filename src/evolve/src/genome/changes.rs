//! Short lists of changes to a baseline that has many genes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Space;
use crate::Rng;

/// For each changed gene, the position of its new value. The empty list is the baseline.
pub type ChangeList = BTreeMap<usize, usize>;

/// Lists of at most so many changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChangeLists {
    values: Vec<usize>,
    length_max: usize,
}

impl ChangeLists {
    /// Lists for genes that have these numbers of values beside the baseline's; `None` without a
    /// gene, or if any of the numbers is 0.
    pub fn new(values: Vec<usize>, length_max: usize) -> Option<Self> {
        let is_valid = !values.is_empty() && !values.contains(&0) && length_max > 0;
        is_valid.then_some(ChangeLists { values, length_max })
    }

    /// The number of values of each gene.
    pub fn values(&self) -> &[usize] {
        &self.values
    }

    /// Drops random changes from a list that is too long, first those of genes that `older` has.
    pub fn shorten(&self, list: &mut ChangeList, older: &ChangeList, rng: &mut Rng) {
        while list.len() > self.length_max {
            let (old, new): (Vec<usize>, Vec<usize>) =
                list.keys().partition(|gene| older.contains_key(gene));
            let genes = if old.is_empty() { new } else { old };
            list.remove(&genes[rng.below(genes.len())]);
        }
    }

    fn has(&self, gene: usize, value: usize) -> bool {
        self.values.get(gene).is_some_and(|count| value < *count)
    }
}

impl Space for ChangeLists {
    type Genome = ChangeList;

    fn blank(&self) -> ChangeList {
        ChangeList::new()
    }

    fn sample(&self, genome: &mut ChangeList, rng: &mut Rng) {
        genome.clear();
        for _ in 0..=rng.below(self.length_max) {
            let gene = rng.below(self.values.len());
            genome.insert(gene, rng.below(self.values[gene]));
        }
    }

    fn contains(&self, genome: &ChangeList) -> bool {
        genome.len() <= self.length_max
            && genome.iter().all(|(gene, value)| self.has(*gene, *value))
    }

    fn repair(&self, genome: &mut ChangeList, rng: &mut Rng) {
        genome.retain(|gene, value| self.has(*gene, *value));
        self.shorten(genome, &ChangeList::new(), rng);
    }

    fn distance(&self, first: &ChangeList, second: &ChangeList) -> f64 {
        let same = first.iter().filter(|(gene, value)| second.get(gene) == Some(value)).count();
        let longer = first.len().max(second.len());
        (longer - same) as f64 / longer.max(1) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::genome::checks::check_space;

    #[test]
    fn lists_of_changes_are_a_space() {
        check_space(&ChangeLists::new(vec![1, 5, 3, 2, 9], 3).unwrap(), 1);
        assert_eq!(ChangeLists::new(vec![2, 0], 3), None);
    }
}
