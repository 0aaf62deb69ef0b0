//! Samples of seeds. With episodes, they cover the kinds of fault and the services evenly.

use std::collections::BTreeMap;

use hms_evolve::noise::seeds::{Role, Seeds};
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::model::Scenario;

use super::grid::key_of;

/// The seeds from which episodes are picked: several times as many as a search needs.
pub(super) const POOL: usize = 2_048;

/// The first `count` of some seeds.
pub fn first_seeds<R: Role>(seeds: &Seeds<R>, count: usize) -> Vec<Seed> {
    (0..count as u64).map(|index| seeds.get(index)).collect()
}

/// A stratified sample: however many are taken from its start, each kind of fault has its share,
/// and meets every service before it meets one again.
pub fn stratified<R: Role>(scenario: &Scenario, seeds: &Seeds<R>, count: usize) -> Vec<Seed> {
    let mut kinds: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let mut met: BTreeMap<_, usize> = BTreeMap::new();
    for seed in first_seeds(seeds, POOL.max(count)) {
        let cell = scenario.episode(seed).map(|episode| (episode.kind, episode.service));
        let round = met.entry(cell).or_default();
        kinds.entry(cell.map(|(kind, _)| kind)).or_default().push((*round, seed));
        *round += 1;
    }
    // Each kind spreads its seeds evenly from 0 to 1, so sorting by that place interleaves the kinds.
    let mut all = Vec::new();
    for mut of_kind in kinds.into_values() {
        of_kind.shared_sort_by_key(|(round, _)| *round);
        let place = |at: usize| (at as f64 + 0.5) / of_kind.len() as f64;
        all.extend(of_kind.iter().enumerate().map(|(at, (_, seed))| (place(at), *seed)));
    }
    all.shared_sort_by(|(left, _), (right, _)| left.total_cmp(right));
    all.into_iter().take(count).map(|(_, seed)| seed).collect()
}

/// `count` new seeds whose episodes have the same kind and service as that of `seed`.
pub fn like(scenario: &Scenario, seed: Seed, count: usize) -> Vec<Seed> {
    let site = |seed: Seed| scenario.episode(seed).map(|episode| key_of(&episode));
    let wanted = site(seed);
    let others = (0..).map(|index| seed.derive("outcomes/like", index));
    others.filter(|other| site(*other) == wanted).take(count).collect()
}
