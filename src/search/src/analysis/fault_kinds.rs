//! Under which faults the proof holds, and under which not: the verdict again, only on the held-out
//! seeds that drew a fault of one kind.
//!
//! The faults of a seed are determined before its run begins and are the same for every
//! configuration, so they are known without a trial. Kinds that every seed has, or too few seeds,
//! separate nothing and are left out.

use std::collections::{BTreeMap, BTreeSet};

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;

use super::contenders::Contender;
use crate::campaign::settings::PAIRS_MIN;
use crate::evaluation::NamedScenario;
use crate::evaluation::goals::Goals;
use crate::search::verdict::improvement;

/// Prefix of the names of faults from a swarm, before their kind.
const SWARM: &str = "swarm/";

/// The seeds with faults of one kind.
#[derive(Clone, Debug, PartialEq)]
pub struct FaultKindResult {
    /// The kind that a swarm drew, or the name of the scenario's rule.
    pub fault: String,
    /// On how many seeds.
    pub seeds: usize,
    /// By what share the loss is lower than the baseline's there, target by target.
    pub improvements: Vec<Option<Interval>>,
}

/// The faults of the seeds: by fault, the places of the seeds that have it in any of the scenarios.
fn drawn(scenarios: &[NamedScenario], seeds: &[Seed]) -> BTreeMap<String, BTreeSet<usize>> {
    let mut found: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for scenario in scenarios {
        for (place, seed) in seeds.iter().enumerate() {
            for fault in
                &scenario.inputs.with_seed(*seed).trial().simulation().model.schedule.faults
            {
                let name = fault.name.strip_prefix(SWARM).unwrap_or(&fault.name);
                found.entry(name.to_owned()).or_default().insert(place);
            }
        }
    }
    found
}

/// The winner compared with the baseline, fault by fault, the least certain improvement first.
pub(crate) fn by_fault(
    scenarios: &[NamedScenario],
    goals: &Goals,
    (default, winner): (&Contender, &Contender),
    seeds: &[Seed],
    master_seed: Seed,
) -> Vec<FaultKindResult> {
    let mut rng = Rng::new(master_seed.derive("evolve/mixes", 0), 0);
    let loss = |contender: &Contender, place: usize, target: usize| {
        goals.losses(&contender.cells[place]).ok().and_then(|losses| losses[target])
    };
    let mut fault_kinds: Vec<FaultKindResult> = Vec::new();
    for (fault, places) in drawn(scenarios, seeds) {
        if places.len() < PAIRS_MIN || places.len() == seeds.len() {
            continue;
        }
        let of = |target: usize| {
            let pair = |place: &usize| {
                Some((loss(default, *place, target)?, loss(winner, *place, target)?))
            };
            let pairs: Vec<(f64, f64)> = places.iter().filter_map(pair).collect();
            improvement(goals.targets[target].aggregate, &pairs, &mut rng)
        };
        let improvements = (0..goals.targets.len()).map(of).collect();
        fault_kinds.push(FaultKindResult { fault, seeds: places.len(), improvements });
    }
    let least = |mix: &FaultKindResult| {
        mix.improvements
            .iter()
            .map(|one| one.map_or(f64::NEG_INFINITY, |one| one.low))
            .fold(f64::INFINITY, f64::min)
    };
    fault_kinds.sort_by(|a, b| least(a).total_cmp(&least(b)).then_with(|| a.fault.cmp(&b.fault)));
    fault_kinds
}

#[cfg(test)]
mod tests {
    use hms_stack::Configuration;

    use super::*;
    use crate::analysis::testbed::fixture;
    use crate::tests::{Bench, CAMPAIGN};

    #[test]
    fn a_winner_that_fails_under_one_kind_of_fault_is_reported_with_that_kind_first() {
        let bench = Bench::new(CAMPAIGN);
        let small = std::fs::read_to_string(bench.path("small.toml")).unwrap();
        let swarm = "\n[swarm]\nkinds = [\"crash\", \"pause\", \"loss\"]\ngap = \"6s\"\nfrom = \
            \"2s\"\nuntil = \"14s\"\n";
        std::fs::write(bench.path("small.toml"), format!("{small}{swarm}")).unwrap();
        let campaign = bench.campaign();
        let (_, goals) = fixture::genes_and_goals();
        let seeds: Vec<Seed> = (0..40).map(Seed).collect();
        let draws = drawn(&campaign.scenarios, &seeds);
        let pauses = &draws["pause"];
        assert!(
            (10..=39).contains(&pauses.len())
                && draws.contains_key("crash")
                && draws.contains_key("loss"),
            "{draws:?}"
        );
        let contender = |loss: &dyn Fn(usize) -> f64| {
            let at = hms_study::objectives::place("detection_p99").unwrap();
            let cell = |place: usize| {
                let mut row = vec![None; hms_trial::DEFINITIONS.len()];
                row[at] = Some(loss(place));
                Ok(row)
            };
            let cells: Vec<_> = (0..40).map(cell).collect();
            let evaluation = goals.evaluate(&cells);
            Contender {
                name: String::new(),
                configuration: Configuration::default(),
                cells,
                evaluation,
            }
        };
        let default = contender(&|place| 2.0 + 0.01 * place as f64);
        let winner = contender(&|place| if pauses.contains(&place) { 2.5 } else { 0.5 });
        let fault_kinds =
            by_fault(&campaign.scenarios, &goals, (&default, &winner), &seeds, Seed(1));
        assert_eq!((fault_kinds[0].fault.as_str(), fault_kinds[0].seeds), ("pause", pauses.len()));
        assert!(fault_kinds[0].improvements[0].unwrap().high < 0.0, "{fault_kinds:?}");
    }
}
