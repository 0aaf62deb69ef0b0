//! Simplifies the best configuration of a search: changes that it does not need are reset to the
//! baseline.
//!
//! Some genes change by chance, together with others that matter, and stay because they do no harm
//! on the seeds of the search (hitch-hiking: Mitchell, Forrest and Holland, "The royal road for
//! genetic algorithms", 1992). On other seeds they may do harm. So the components of the best
//! configuration are reset to the baseline one after another, and then the genes of the components
//! that are left (as far as ranges allow). A reset is kept if it costs next to nothing over all
//! search seeds, and constraints are met as well as before.
//!
//! The result is one more finalist, which wins ties: validation seeds choose. For tails and
//! probabilities the search seeds say too little for so many decisions, so nothing is reset if the
//! goals contain them.

use hms_evolve::noise::seeds::{Search, Seeds};
use hms_evolve::run::Evaluation;
use hms_machine::Seed;

use crate::campaign::SearchCampaign;
use crate::evaluation::{Evaluator, Stopped};

/// By how much the loss of the best may grow through all resets together, as a share.
pub(crate) const COST_MAX: f64 = 0.005;
/// Genes that are measured one by one, at most.
const GENES_MAX: usize = 32;

/// The best with some of its genes reset to the baseline.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Simplified {
    /// Its genome.
    pub(crate) genome: Vec<f64>,
    /// Components and parameters that were reset and did matter.
    pub(crate) names: Vec<String>,
}

/// Whether the goals are one mean, without probabilities.
fn applies(campaign: &SearchCampaign) -> bool {
    campaign.goals.is_one_mean()
        && campaign.goals.constraints.iter().all(|constraint| constraint.probability.is_none())
}

/// Configurations that are measured, at most.
pub(crate) fn attempts(campaign: &SearchCampaign) -> u64 {
    if !applies(campaign) {
        return 0;
    }
    (components(campaign).len() + GENES_MAX.min(campaign.genes.tunables().len()) + 1) as u64
}

/// Components with the places of their genes.
fn components(campaign: &SearchCampaign) -> Vec<(String, Vec<usize>)> {
    let mut found: Vec<(String, Vec<usize>)> = Vec::new();
    for (place, tunable) in campaign.genes.tunables().enumerate() {
        let name = tunable.name.split('.').next().unwrap_or(tunable.name);
        match found.iter_mut().find(|(other, _)| other == name) {
            Some((_, places)) => places.push(place),
            None => found.push((name.to_owned(), vec![place])),
        }
    }
    found
}

/// Resets the genes that the best of a search does not need; `None` if there are none, or the goals
/// are not one mean.
///
/// # Errors
/// [`Stopped`].
pub(crate) fn simplified(
    campaign: &SearchCampaign,
    evaluator: &Evaluator<'_>,
    seeds: &Seeds<Search>,
    best: &[f64],
) -> Result<Option<Simplified>, Stopped> {
    if !applies(campaign) {
        return Ok(None);
    }
    let seeds: Vec<Seed> = (0..campaign.settings.seeds.1).map(|number| seeds.get(number)).collect();
    let measure = |genome: &[f64]| -> Result<Evaluation, Stopped> {
        Ok(campaign
            .goals
            .evaluate(&evaluator.measure(&[campaign.genes.decode(genome)], &seeds)?[0]))
    };
    let targets = campaign.goals.targets.len();
    let first = measure(best)?;
    if first.is_failure(targets) {
        return Ok(None);
    }
    let most = first.objectives[0] + COST_MAX * first.objectives[0].abs();
    let base = campaign.genes.encode(campaign.genes.base());
    let mut simplified = Simplified { genome: best.to_vec(), names: Vec::new() };
    // Whether it could be reset; `None` if nothing had to be measured, since the reset changes
    // nothing.
    let mut reset = |name: &str, places: &[usize]| -> Result<Option<bool>, Stopped> {
        let mut other = simplified.genome.clone();
        places.iter().for_each(|&place| other[place] = base[place]);
        if campaign.genes.decode(&other) == campaign.genes.decode(&simplified.genome) {
            return Ok(None);
        }
        let found = measure(&other)?;
        let fits = !found.is_failure(targets)
            && found.objectives[0] <= most
            && found.violation() <= first.violation();
        if fits {
            simplified.genome = other;
            simplified.names.push(name.to_owned());
        }
        Ok(Some(fits))
    };
    let mut left = Vec::new();
    for (name, places) in components(campaign) {
        if reset(&name, &places)? == Some(false) {
            left.extend(places);
        }
    }
    let names: Vec<&str> = campaign.genes.tunables().map(|tunable| tunable.name).collect();
    let mut measured = 0;
    for place in left {
        if measured < GENES_MAX {
            measured += usize::from(reset(names[place], &[place])?.is_some());
        }
    }
    Ok(Some(simplified).filter(|simplified| !simplified.names.is_empty()))
}

#[cfg(test)]
mod tests {
    use hms_evolve::noise::seeds::SeedPlan;
    use hms_inputs::parameters::with_values;
    use hms_stack::Value;
    use hms_study::cache::Cache;

    use super::*;
    use crate::tests::{Bench, CAMPAIGN};

    #[test]
    fn changes_without_effect_are_reset_and_others_stay() {
        let campaign = Bench::relying_on_heartbeats().campaign();
        let (cache, seeds) = (Cache::new(), SeedPlan::new(campaign.settings.master_seed).search);
        let evaluator = campaign.evaluator(&campaign.scenarios, &cache, 2, &|_| true).unwrap();
        // Faster heartbeats find crashes sooner; how few retries count as poison plays no part
        // here.
        let moved = with_values(
            campaign.genes.base(),
            &[
                ("health.heartbeat", Value::Duration(hms_machine::Duration::from_millis(20))),
                ("health.pause_grace", Value::Integer(9)),
                ("retry.poison_resets", Value::Integer(7)),
            ],
        );
        let best = campaign.genes.encode(&moved);
        let simplified = simplified(&campaign, &evaluator, &seeds, &best).unwrap().unwrap();
        assert_eq!(simplified.names, ["retry", "health.pause_grace"]);
        let expected = with_values(
            campaign.genes.base(),
            &[("health.heartbeat", Value::Duration(hms_machine::Duration::from_millis(20)))],
        );
        assert_eq!(
            campaign.genes.decode(&simplified.genome),
            campaign.genes.decode(&campaign.genes.encode(&expected))
        );
        // With one objective that is a tail, nothing is reset.
        let mut tails = campaign.clone();
        tails.goals.targets[0].aggregate = hms_evolve::noise::objective::Aggregate::TailMean(0.2);
        assert_eq!(
            (super::simplified(&tails, &evaluator, &seeds, &best).unwrap(), attempts(&tails)),
            (None, 0)
        );
        let base = campaign.genes.encode(campaign.genes.base());
        assert_eq!(
            super::simplified(&campaign, &evaluator, &seeds, &base).unwrap(),
            None,
            "there is nothing to reset"
        );
    }

    #[test]
    fn a_change_that_keeps_a_constraint_is_not_reset_though_that_would_lose_less() {
        let campaign =
            Bench::new(&CAMPAIGN.replace("overhead_cpu <= 0.5", "stack_messages <= base - 10"))
                .campaign();
        let (cache, seeds) = (Cache::new(), SeedPlan::new(campaign.settings.master_seed).search);
        let evaluator = campaign.evaluator(&campaign.scenarios, &cache, 2, &|_| true).unwrap();
        // Few heartbeats are enough for the constraint. Great patience with them is bad, and is not
        // needed.
        let millis = |millis| Value::Duration(hms_machine::Duration::from_millis(millis));
        let moved = [
            ("health.heartbeat", millis(400)),
            ("health.pause", millis(4_000)),
            ("retry.poison_resets", Value::Integer(7)),
        ];
        let moved = with_values(campaign.genes.base(), &moved);
        let simplified = simplified(&campaign, &evaluator, &seeds, &campaign.genes.encode(&moved))
            .unwrap()
            .unwrap();
        assert_eq!(simplified.names, ["retry", "health.pause"]);
    }
}
