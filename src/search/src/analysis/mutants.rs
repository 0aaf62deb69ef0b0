//! How much of the random variance a configuration with one changed gene shares with the baseline.
//!
//! Two configurations on the same seed differ by what they do, and by random draws that they do not
//! share: the k-th message of a link always has the same latency, but after one additional message
//! the k-th is another one. The variance of the difference over seeds against the sum of both
//! variances (1 for independent runs) shows how much is left for seeds to average out. One-gene
//! mutants are suited to measure this, since they do almost the same. A mutant may also have a
//! large share because its effect is large. So the genes that are named are those whose losses have
//! much variance that the baseline's losses on the same seeds do not explain (1 - r²): there a
//! search needs more seeds.

use hms_evolve::Rng;
use hms_evolve::genome::ChangeList;
use hms_inputs::parameters::parameters;
use hms_machine::statistics::median;
use hms_stack::{Configuration, Value};

use super::testbed::TestBed;
use super::variance::{moments, ratio};
use crate::campaign::SearchCampaign;
use crate::evaluation::Stopped;

/// Mutants.
pub(crate) const MUTANTS: usize = 8;
/// Seeds of each, at most.
pub(crate) const SEEDS_MAX: usize = 10;
/// Unexplained part above which a gene is named; the same limit applies to the share of one-gene
/// mutants.
pub const NAMED_ABOVE: f64 = 0.05;

/// A mutant of the baseline.
#[derive(Clone, Debug)]
pub struct Mutant {
    /// The parameters that differ: one, or those that change together with a switch.
    pub parameters: Vec<(&'static str, Value, Value)>,
    /// Variance of the difference / sum of the variances, target by target; `None` where it differs
    /// on no seed, or the target is not a mean.
    pub shares: Vec<Option<f64>>,
    /// Part of the variance of its losses that the baseline's losses do not explain, likewise.
    pub unexplained: Vec<Option<f64>>,
}

/// All mutants.
#[derive(Clone, Debug, Default)]
pub struct Mutants {
    /// Seeds.
    pub seeds: usize,
    /// All of them, in the order in which they were drawn.
    pub mutants: Vec<Mutant>,
}

impl Mutants {
    /// The median share in a target, and over how many mutants: those that differ at all. `None`
    /// where none does.
    pub fn share(&self, target: usize) -> Option<(f64, usize)> {
        let mut shares: Vec<f64> =
            self.mutants.iter().filter_map(|mutant| mutant.shares[target]).collect();
        Some((median(&mut shares)?, shares.len()))
    }
}

/// The baseline, and so many configurations that differ from it in one gene each.
pub(crate) fn mutants(campaign: &SearchCampaign, count: usize) -> Vec<Configuration> {
    let mut rng = Rng::new(campaign.settings.master_seed.derive("evolve/pilot", 0), 0);
    let space = &campaign.space;
    let base = campaign.genes.encode(campaign.genes.base());
    let mut found = vec![campaign.genes.decode(&base)];
    // A gene that is drawn again may mean the same; the number of tries is limited because there
    // may not be enough mutants.
    for _ in 0..50 * count {
        if found.len() > count {
            break;
        }
        let mutant = if base.is_empty() {
            // All its genes are those of calls and services.
            let gene = rng.below(space.genes.len());
            space.apply(&ChangeList::from([(gene, rng.below(space.genes[gene].values.len()))]))
        } else {
            let mut genome = base.clone();
            let gene = rng.below(genome.len());
            genome[gene] = rng.uniform();
            campaign.genes.decode(&genome)
        };
        if !found.contains(&mutant) {
            found.push(mutant);
        }
    }
    found
}

/// Measures one-gene mutants, together with the baseline as the first, on the first seeds of the
/// test bed.
///
/// # Errors
/// [`Stopped`].
pub(crate) fn analyse(
    testbed: &TestBed<'_>,
    base_and_mutants: &[Configuration],
) -> Result<Mutants, Stopped> {
    let losses = testbed.losses(base_and_mutants, SEEDS_MAX)?;
    let (Some(base), Some(own)) = (base_and_mutants.first(), losses.first()) else {
        return Ok(Mutants::default());
    };
    let targets = &testbed.goals.targets;
    let mutants = base_and_mutants.iter().zip(&losses).skip(1).map(|(mutant, theirs)| {
        let pairs = |target: usize| -> Option<Vec<(f64, f64)>> {
            let pairs: Vec<(f64, f64)> = own
                .iter()
                .zip(theirs)
                .filter_map(|(a, b)| Some((a[target]?, b[target]?)))
                .collect();
            (targets[target].is_mean() && pairs.iter().any(|(a, b)| a != b)).then_some(pairs)
        };
        let both = parameters(base).into_iter().zip(parameters(mutant));
        let differ = both.filter(|((_, from), (_, to))| from != to);
        Mutant {
            parameters: differ.map(|((tunable, from), (_, to))| (tunable.name, from, to)).collect(),
            shares: (0..targets.len()).map(|target| ratio(&pairs(target)?)).collect(),
            unexplained: (0..targets.len()).map(|target| unexplained(&pairs(target)?)).collect(),
        }
    });
    Ok(Mutants { seeds: own.len(), mutants: mutants.collect() })
}

/// 1 less the squared correlation; `None` where one side does not vary.
fn unexplained(pairs: &[(f64, f64)]) -> Option<f64> {
    let column =
        |read: fn(&(f64, f64)) -> f64| moments(&pairs.iter().map(read).collect::<Vec<f64>>()).1;
    let (first, second, sum) =
        (column(|pair| pair.0), column(|pair| pair.1), column(|pair| pair.0 + pair.1));
    let both = 0.5 * (sum - first - second);
    (first > 0.0 && second > 0.0).then(|| (1.0 - both * both / (first * second)).max(0.0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::analysis::testbed::fixture;

    #[test]
    fn a_mutant_with_variance_of_its_own_is_distinguished_from_one_that_loses_more_everywhere() {
        let (genes, goals) = fixture::genes_and_goals();
        let seeds = fixture::seeds();
        let base = Configuration::default();
        let mut slow = base.clone();
        slow.health.heartbeat =
            hms_machine::Duration::from_nanos(base.health.heartbeat.as_nanos() * 3);
        let mut apart = base.clone();
        apart.retry.attempts += 1;
        let mut idle = base.clone();
        idle.health.min_std = hms_machine::Duration::from_nanos(base.health.min_std.as_nanos() * 2);
        // The second mutant runs on other seeds than the baseline.
        let measure = |configurations: &[Configuration], seeds: &[hms_machine::Seed]| {
            let mut cells = fixture::measure(configurations, seeds)?;
            let other_scenarios: Vec<hms_machine::Seed> =
                seeds.iter().map(|seed| hms_machine::Seed(seed.0 + 1_000_003)).collect();
            cells[2] = fixture::measure(&configurations[2..3], &other_scenarios)?.remove(0);
            Ok(cells)
        };
        let testbed = TestBed { genes: &genes, goals: &goals, measure: &measure, seeds: &seeds };
        let found = analyse(&testbed, &[base, slow, apart, idle]).unwrap();
        let column = |read: fn(&Mutant) -> Option<f64>| {
            found.mutants.iter().map(read).collect::<Vec<Option<f64>>>()
        };
        let (shares, unexplained) =
            (column(|mutant| mutant.shares[0]), column(|mutant| mutant.unexplained[0]));
        // Three times as much on every seed: (3 - 1)² / (1 + 3²), and all of it explained.
        assert!(
            (shares[0].unwrap() - 0.4).abs() < 0.02 && unexplained[0].unwrap() < 1e-6,
            "{shares:?} {unexplained:?}"
        );
        assert!(
            shares[1].unwrap() > 0.3 && unexplained[1].unwrap() > 0.3,
            "{shares:?} {unexplained:?}"
        );
        assert_eq!((shares[2], unexplained[2]), (None, None), "what changes nothing says nothing");
        assert_eq!(found.share(0), Some((0.5 * (shares[0].unwrap() + shares[1].unwrap()), 2)));
        assert_eq!(
            (found.mutants[0].parameters[0].0, found.seeds),
            ("health.heartbeat", SEEDS_MAX)
        );
    }
}
