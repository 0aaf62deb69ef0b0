//! One setting in all its places, and the ways to turn it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use hms_machine::sort::SharedSort;
use hms_settings::Setting;
use hms_settings::parameters::number;
use hms_stack::Value;

use super::policies::Policy;
use super::space::{Changes, Gene, Space};

/// The most genes by which a setting is changed at once. A large system has genes for groups of
/// services, so this limits only the lines of a result.
const GENES_MAX: usize = 6;

/// The genes of one setting.
#[derive(Clone, Debug)]
pub struct Dial<'a> {
    space: &'a Space,
    /// Their positions, the widest first.
    positions: Vec<usize>,
}

impl<'a> Dial<'a> {
    /// One for each setting that a search may change.
    pub fn all(space: &'a Space) -> Vec<Dial<'a>> {
        let mut dials: Vec<Dial<'a>> = Vec::new();
        for (position, gene) in space.searched().iter().enumerate() {
            match dials.iter_mut().find(|dial| dial.setting().name == gene.setting.name) {
                Some(dial) => dial.positions.push(position),
                None => dials.push(Dial { space, positions: vec![position] }),
            }
        }
        for dial in &mut dials {
            dial.positions.shared_sort_by_key(|gene| Reverse(space.genes[*gene].extent().len()));
        }
        dials
    }

    /// The setting.
    pub fn setting(&self) -> &'static Setting {
        self.widest().setting
    }

    /// The gene with the most calls or services.
    pub fn widest(&self) -> &'a Gene {
        &self.space.genes[self.widest_position()]
    }

    /// Its position in the space.
    pub fn widest_position(&self) -> usize {
        self.positions[0]
    }

    /// Its genes with their positions, the widest first.
    pub fn genes(&self) -> impl Iterator<Item = (usize, &'a Gene)> {
        self.positions.iter().map(|position| (*position, &self.space.genes[*position]))
    }

    /// Whether its values have an order. Those of a switch or a choice have none.
    pub fn is_ordered(&self) -> bool {
        !matches!(self.widest().values[0], Value::Switch(_) | Value::Choice(_))
    }

    fn has(&self, gene: usize) -> bool {
        self.space.genes[gene].setting.name == self.setting().name
    }

    /// The changes of a candidate that are of this setting.
    pub fn part(&self, changes: &Changes) -> Changes {
        let mut part = changes.clone();
        part.retain(|gene, _| self.has(*gene));
        part
    }

    /// A candidate with these changes in place of those that it has of this setting.
    pub fn replaced(&self, changes: &Changes, part: Changes) -> Changes {
        let mut child = changes.clone();
        child.retain(|gene, _| !self.has(*gene));
        child.extend(part);
        child
    }

    /// Changes the setting wherever `value_of` gives the position of a value, by the widest genes.
    pub fn cover(&self, value_of: impl Fn(&Gene) -> Option<usize>) -> Changes {
        let mut part = Changes::new();
        let mut covered = BTreeSet::new();
        for (position, gene) in self.genes() {
            if part.len() < GENES_MAX
                && gene.extent().is_disjoint(&covered)
                && let Some(value) = value_of(gene)
            {
                part.insert(position, value);
                covered.extend(gene.extent());
            }
        }
        part
    }

    /// Gives the setting one value wherever it can have it.
    pub fn everywhere(&self, value: Value) -> Changes {
        self.cover(|gene| gene.position_of(value))
    }

    /// Gives the setting one value on those calls of a policy that genes of several services have.
    pub fn under(&self, policy: &Policy, value: Value) -> Changes {
        let is_of_policy = |gene: &Gene| gene.services.len() > 1 && policy.has(gene);
        self.cover(|gene| gene.position_of(value).filter(|_| is_of_policy(gene)))
    }

    /// A candidate with the setting so many values higher, or lower for a negative number. `None`
    /// if it has no order, is not set, or is at the end of its range.
    pub fn turned(&self, changes: &Changes, steps: isize) -> Option<Changes> {
        let present = self.part(changes);
        let mut part = present.clone();
        if present.is_empty() {
            let gene = self.widest();
            let below = gene.baseline.and(Some(gene.values_below_baseline()))?;
            let position = below.checked_add_signed(if steps > 0 { steps - 1 } else { steps })?;
            part = self.everywhere(*gene.values.get(position)?);
        }
        for (gene, value) in &present {
            let last = self.space.genes[*gene].values.len() - 1;
            part.insert(*gene, value.saturating_add_signed(steps).min(last));
        }
        (self.is_ordered() && part != present).then(|| self.replaced(changes, part))
    }

    /// A candidate whose changes of the setting are left only at the services that `keep` selects.
    pub fn restricted(&self, changes: &Changes, keep: &impl Fn(usize) -> bool) -> Changes {
        let is_kept = |gene: &Gene| gene.services.iter().all(|service| keep(*service));
        let mut part = Changes::new();
        for (position, value) in self.part(changes) {
            let wide = &self.space.genes[position];
            if is_kept(wide) {
                part.insert(position, value);
                continue;
            }
            let narrow = self.cover(|gene| {
                gene.position_of(wide.values[value]).filter(|_| wide.covers(gene) && is_kept(gene))
            });
            for (gene, value) in narrow {
                part.entry(gene).or_insert(value);
            }
        }
        self.replaced(changes, part)
    }
}

impl Gene {
    /// The position of a value, if the gene has it.
    pub fn position_of(&self, value: Value) -> Option<usize> {
        self.values.iter().position(|offered| *offered == value)
    }

    /// How many of its values are below the baseline's. A limit that is not set acts like a very
    /// high one.
    pub fn values_below_baseline(&self) -> usize {
        let today = self.baseline.and_then(number).unwrap_or(f64::INFINITY);
        self.values.iter().filter(|value| number(**value) < Some(today)).count()
    }
}
