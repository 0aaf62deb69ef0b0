//! Where the changes of one candidate set the same value, and which of them then holds.

use std::collections::BTreeSet;

use hms_stack::Value;
use hms_stack::overrides::CallNames;

use super::difference::Difference;
use super::space::{Changes, Gene, Space};

impl Space {
    /// The genes of a candidate that give a setting another value on some calls or services of `gene`.
    /// `None` if that leaves `value` to none of them.
    pub fn exceptions(
        &self,
        (changes, difference): (&Changes, &Difference),
        gene: &Gene,
        (name, value): (&str, Value),
    ) -> Option<Vec<&Gene>> {
        let value_of = |other: &Gene, chosen: Value| {
            let mut all = other.brings(chosen).chain([(other.setting.name, chosen)]);
            all.find(|(own, _)| *own == name).map(|(_, value)| value)
        };
        let mut rivals = Vec::new();
        for (other, chosen) in self.listed(changes) {
            let other_value = value_of(other, chosen).filter(|other_value| *other_value != value);
            rivals.extend(other_value.map(|other_value| (other, other_value)));
        }
        if rivals.is_empty() {
            return Some(Vec::new());
        }

        let mut winners = BTreeSet::new();
        let mut holds = false;
        for place in gene.extent() {
            let present = self.value_at(difference, gene, *place, name);
            let wins = |(rival, own): &(&Gene, Value)| {
                present == Some(*own) && rival.extent().contains(place)
            };
            holds |= present == Some(value);
            winners.extend(rivals.iter().position(wins));
        }
        holds.then(|| winners.into_iter().map(|position| rivals[position].0).collect())
    }

    /// The value that a difference gives a setting at one position of a gene's [extent](Gene::extent).
    fn value_at(
        &self,
        difference: &Difference,
        gene: &Gene,
        place: usize,
        name: &str,
    ) -> Option<Value> {
        if gene.calls.is_empty() {
            return difference.at_service(&self.scenario.services[place].name, name);
        }
        let call = &self.calls[place];
        let callee = &self.scenario.services[call.to];
        let operation = &callee.operations[call.operation].name;
        difference.on_call(CallNames { from: &call.from, to: &callee.name, operation }, name)
    }
}
