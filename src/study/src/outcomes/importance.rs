//! Importance sampling of episodes: more cases where they tell more, each with a smaller weight.
//!
//! Most episodes of a large system strike a quiet service, or are of a kind that fails few requests
//! under any settings. An even sample then needs hundreds of cases to show a gain.
//!
//! **Contract.** The weighted mean of a sample estimates the mean over all episodes, however wrong
//! the earlier cases were about the kinds. That holds for any number of cases from its start.

use std::collections::BTreeMap;

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_machine::statistics::average;
use hms_scenario::model::{Episode, EpisodeKind, Scenario};

use super::cases::Weights;
use super::seeds::POOL;

/// The share of a sample that is drawn evenly, so that no weight is above 2 (defensive importance
/// sampling; Hesterberg, Technometrics 37, 1995). A kind in which the earlier cases showed nothing may
/// still hold a loss, or harm.
const EVEN_SHARE: f64 = 0.5;
/// A case is drawn at most so many times as often as an even sample would draw it.
const FACTOR_MAX: f64 = 8.0;
const FACTOR_STEPS: f64 = 64.0;
/// With so many seeds for each case, the picks lie too far apart to meet the same seed twice.
const POOL_PER_CASE: usize = (2.0 * FACTOR_MAX / EVEN_SHARE) as usize;

/// How much the cases of each service and kind of episode tell about a gain.
#[derive(Clone, Debug)]
pub struct Importance<'a> {
    scenario: &'a Scenario,
    /// For each service, the root of its request rate, relative to the mean of these roots. A quiet
    /// service that hangs holds up other requests too, so its loss falls less than its rate.
    traffic: Vec<f64>,
    /// For each kind, the size of its differences at a service with the usual traffic.
    spread: BTreeMap<EpisodeKind, f64>,
}

impl<'a> Importance<'a> {
    /// Learns the spread from `earlier` cases, each with its losses before and after a change. These
    /// must be others than those of the sample.
    pub fn new(scenario: &'a Scenario, earlier: &[(Seed, [f64; 2])]) -> Self {
        let rates = scenario.request_rates();
        let roots: Vec<f64> = rates.iter().map(|own| own.iter().sum::<f64>().sqrt()).collect();
        let usual = average(roots.iter()).max(f64::MIN_POSITIVE);
        let traffic = roots.iter().map(|root| root / usual).collect();
        let mut importance = Importance { scenario, traffic, spread: BTreeMap::new() };

        // The test needs the cases that differ, and the interval those that differ by another share.
        let sum = |side: usize| earlier.iter().map(|(_, losses)| losses[side]).sum::<f64>();
        let share_left = if sum(0) == 0.0 { 1.0 } else { sum(1) / sum(0) };
        let mut sums: BTreeMap<EpisodeKind, [f64; 2]> = BTreeMap::new();
        for (seed, [before, after]) in earlier {
            let Some(episode) = scenario.episode(*seed) else { continue };
            let [squares, traffic] = sums.entry(episode.kind).or_default();
            *squares += (before - after).powi(2) + (share_left * before - after).powi(2);
            *traffic += importance.traffic_of(&episode).powi(2);
        }

        let spread = |[squares, traffic]: [f64; 2]| (squares / traffic.max(f64::EPSILON)).sqrt();
        importance.spread = sums.into_iter().map(|(kind, sums)| (kind, spread(sums))).collect();
        importance
    }

    fn traffic_of(&self, episode: &Episode) -> f64 {
        episode.service.map_or(1.0, |service| self.traffic[service.index()])
    }

    /// How many seeds a sample of `count` is picked from.
    pub fn pool_for(count: usize) -> usize {
        POOL.max(POOL_PER_CASE * count)
    }

    /// Picks `count` of a [`pool`](Importance::pool_for) of seeds. Each comes with its weight, whose
    /// mean is about 1.
    pub fn sample(&self, pool: &[Seed], count: usize) -> Vec<(Seed, f64)> {
        let usual_spread = average(self.spread.values());
        let mut cases = Vec::new();
        for &seed in pool {
            let episode = self.scenario.episode(seed).expect("the scenario has episodes");
            let spread = self.spread.get(&episode.kind).copied().unwrap_or(usual_spread);
            let traffic = self.traffic_of(&episode);
            cases.push(((episode.kind, traffic), spread * traffic, seed));
        }
        cases.shared_sort_by(|(first, ..), (second, ..)| {
            first.0.cmp(&second.0).then(first.1.total_cmp(&second.1))
        });

        // How much more often than its rate says each case is drawn, and the sums of these factors.
        let usual = average(cases.iter().map(|(_, score, _)| score));
        let factor = |score: f64| {
            let relative = if usual > 0.0 { score / usual } else { 1.0 };
            let factor = FACTOR_MAX.min(EVEN_SHARE + (1.0 - EVEN_SHARE) * relative);
            // In steps, it does not depend on the unit of the losses even in its last digit.
            (FACTOR_STEPS * factor).round() / FACTOR_STEPS
        };
        let mut total = 0.0;
        let mut ends = Vec::new();
        for (_, score, _) in &cases {
            total += factor(*score);
            ends.push(total);
        }

        // Van der Corput's sequence fills the line evenly, so it stratifies by kind and by traffic.
        let shift = unit(pool[0].derive("outcomes/importance", 0).0);
        let pick = |number: u64| {
            let place = (shift + unit(number.reverse_bits())).fract() * total;
            let (_, score, seed) = cases[ends.partition_point(|end| *end < place)];
            (seed, total / cases.len() as f64 / factor(score))
        };
        (0..count as u64).map(pick).collect()
    }
}

/// About half of some weighted seeds, among which each kind of case has its true share. Seeds without
/// a weight all stay.
pub fn even_part(seeds: &[Seed], weights: &Weights) -> Vec<Seed> {
    let most = weights.values().copied().fold(0.0, f64::max);
    let is_kept = |seed: &Seed| {
        let chance = weights.get(seed).map_or(1.0, |weight| weight / most);
        unit(seed.derive("outcomes/even", 0).0) < chance
    };
    seeds.iter().copied().filter(is_kept).collect()
}

/// The bits of a number as a fraction from 0 to 1.
fn unit(bits: u64) -> f64 {
    (bits >> 11) as f64 / (1_u64 << 53) as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `web` calls `busy` for every request, and eight other services seldom.
    fn shop() -> Scenario {
        let mut text = "version = 1\nrun.duration = '30s'\ncluster.nodes = 3\n\
            episodes = { hang = 1, errors = 1, slow_replica = 2 }\n\
            load = [{ service = 'web', arrivals = '100/s' }]\n[[service]]\nname = 'web'\n"
            .to_owned();
        let callees = || (0..9).map(|at| (at, if at == 0 { 1.0 } else { 0.01 }));
        for (at, chance) in callees() {
            text += &format!("[[service.call]]\nservice = 's{at}'\nchance = {chance:?}\n");
        }
        for (at, _) in callees() {
            text += &format!("[[service]]\nname = 's{at}'\n");
        }
        hms_scenario::parse(&text, &|_| Err(String::new())).unwrap().scenario
    }

    /// Only a hang costs anything, and a hundred times as much at the two busy services. Its mean is
    /// a quarter of 0.208.
    fn loss(scenario: &Scenario, seed: Seed) -> f64 {
        let episode = scenario.episode(seed).unwrap();
        let size = if episode.service.unwrap().index() < 2 { 1.0 } else { 0.01 };
        if episode.kind == EpisodeKind::Hang { size } else { 0.0 }
    }

    /// The mean and the standard deviation of 60 estimates from 24 cases each.
    fn estimates(scenario: &Scenario, importance: &Importance<'_>) -> [f64; 2] {
        let estimate = |round: u64| {
            let pool: Vec<Seed> = (1_000 * round..1_000 * (round + 1)).map(Seed).collect();
            let sample = importance.sample(&pool, 24);
            average(sample.iter().map(|(seed, weight)| weight * loss(scenario, *seed)))
        };
        let all: Vec<f64> = (1..=60).map(estimate).collect();
        let mean = average(all.iter());
        [mean, average(all.iter().map(|one| (one - mean).powi(2))).sqrt()]
    }

    #[test]
    fn a_weighted_sample_has_the_true_mean_also_after_misleading_cases() {
        let scenario = shop();
        let learned = |loss: &dyn Fn(Seed) -> f64| {
            let earlier: Vec<_> =
                (0..60).map(|seed| (Seed(seed), [loss(Seed(seed)), 0.0])).collect();
            estimates(&scenario, &Importance::new(&scenario, &earlier))
        };
        let [even, even_spread] = learned(&|_| 0.0);
        let [guided, guided_spread] = learned(&|seed| loss(&scenario, seed));
        let [misled, _] = learned(&|seed| f64::from(loss(&scenario, seed) == 0.0));

        for mean in [even, guided, misled] {
            assert!((mean / 0.052 - 1.0).abs() < 0.15, "{even}, {guided}, {misled}");
        }
        assert!(guided_spread < 0.6 * even_spread, "{guided_spread} against {even_spread}");
    }

    #[test]
    fn a_large_sample_has_no_seed_twice_and_its_even_part_has_the_true_shares() {
        let scenario = shop();
        let earlier: Vec<_> =
            (0..60).map(|seed| (Seed(seed), [loss(&scenario, Seed(seed)), 0.0])).collect();
        let pool: Vec<Seed> = (100..).take(Importance::pool_for(1_200)).map(Seed).collect();
        let weights = Weights::from_iter(Importance::new(&scenario, &earlier).sample(&pool, 1_200));
        assert_eq!(weights.len(), 1_200);

        let weighted =
            average(weights.iter().map(|(seed, weight)| weight * loss(&scenario, *seed)));
        assert!((weighted / 0.052 - 1.0).abs() < 0.05, "{weighted}");

        let seeds: Vec<Seed> = weights.keys().copied().collect();
        let hangs = |seeds: &[Seed]| {
            average(seeds.iter().map(|seed| f64::from(loss(&scenario, *seed) > 0.0)))
        };
        let [drawn, even] = [hangs(&seeds), hangs(&even_part(&seeds, &weights))];
        assert!(drawn > 0.5 && (even - 0.25).abs() < 0.05, "{drawn}, {even}");
    }
}
