//! Rates a candidate against the baseline on the same seeds.
//!
//! **Contract.** A candidate cannot improve its score by serving clients worse. The latency counts
//! a failed request with its client's deadline, a fallback response does not count as a full one,
//! and what it may use is limited by the constraints.
//!
//! score = gain − price of its remedies and costs + reward for repaired constraints
//!
//! For example, a candidate halves the errors with two remedies. It gains 0.5, and scores about 0.48.
//! Harm has no price: a candidate that does any is not feasible.
//!
//! The prices are chosen by hand: they state what we would trade, and are not measured. Another
//! price changes which candidates win, which `hms bench search` and the outputs in
//! `tests/manual.rs` show.

use hms_study::outcomes::FALLBACK_PRICE;
use hms_trial::ObjectiveKind;

use crate::goals::figures::Figures;
use crate::goals::limits::{Constraint, Price};
use crate::plan::criteria::Criteria;

/// The share of the baseline's loss that each remedy must remove to be worth making.
pub(crate) const REMEDY_PRICE: f64 = 0.01;
/// The price of a second replica for single ones, where that is allowed. Twice as many pods have to remove a
/// quarter of the loss; at the usual price they could never pay.
const SECOND_REPLICAS_PRICE: f64 = 0.25;
/// Constraints come before objectives (Deb 2000). So coming nearer to those that the baseline misses is
/// worth more than any gain, and meeting them all is worth more than coming nearer.
const NEARER_REWARD: f64 = 1e4;
const MEETING_REWARD: f64 = 1e8;

/// Weight of the error rate beside missed SLOs. It guides the search where all candidates miss or
/// meet them alike.
const ERROR_RATE_WEIGHT: f64 = 0.2;
/// The least error rate that differences are measured in.
const LOSS_MIN: f64 = 1e-4;

/// Rates candidates. The unit is the baseline's loss on all search seeds, so a few seeds with
/// little loss do not weigh more.
#[derive(Clone, Debug)]
pub(crate) struct Scoring {
    pub(crate) criteria: Criteria,
    /// The weight of each objective. They add up to 1.
    pub(crate) weights: Vec<f64>,
    /// The baseline's mean figures. Gains are shares of its losses.
    pub(crate) unit: Figures,
}

impl Scoring {
    /// A scoring with equal weights.
    pub(crate) fn new(criteria: Criteria, baseline: Figures) -> Scoring {
        let weights = vec![1.0 / criteria.objectives.len() as f64; criteria.objectives.len()];
        Scoring { criteria, weights, unit: baseline }
    }

    /// This scoring with all weight on one objective.
    pub(crate) fn only(&self, objective: usize) -> Scoring {
        let weights = (0..self.weights.len()).map(|at| f64::from(at == objective)).collect();
        Scoring { weights, ..self.clone() }
    }

    /// The share of the baseline's loss that a candidate removes; negative if it adds to it.
    pub(crate) fn gain(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let errors =
            |figures: &Figures| figures.error_rate + FALLBACK_PRICE * figures.fallback_rate;
        let fewer_errors =
            (errors(baseline) - errors(candidate)) / errors(&self.unit).max(LOSS_MIN);

        let gains = self.criteria.objectives.iter().enumerate().map(|(at, objective)| {
            let unit = self.unit.loss(at).abs().max(objective.least_unit());
            let gain = (baseline.loss(at) - candidate.loss(at)) / unit;
            match objective.kind().filter(|_| !self.criteria.is_bare) {
                Some(ObjectiveKind::ClientLoss) if !objective.0.relative => fewer_errors,
                Some(ObjectiveKind::SloExcess) => {
                    (1.0 - ERROR_RATE_WEIGHT) * gain + ERROR_RATE_WEIGHT * fewer_errors
                }
                _ => gain,
            }
        });
        gains.zip(&self.weights).map(|(gain, weight)| weight * gain).sum()
    }

    /// A candidate's loss, as a share of the baseline's on all search seeds.
    pub(crate) fn loss(&self, candidate: &Figures) -> f64 {
        self.gain(candidate, &Figures::default()).abs()
    }

    /// A candidate's fitness: its gain less the price of its
    /// [`size`](crate::genes::space::Space::size) and of the resources that it uses. The baseline
    /// scores 0, and higher is better.
    pub(crate) fn score(&self, baseline: &Figures, candidate: &Figures, size: f64) -> f64 {
        let costs = Constraint::ALL.into_iter().filter(|cost| !self.criteria.trades(*cost));
        let price = if self.criteria.is_bare { 0.0 } else { REMEDY_PRICE * size }
            + costs.map(|cost| self.price_of(cost, baseline, candidate)).sum::<f64>();
        self.gain(baseline, candidate) - price + self.repair(baseline, candidate)
    }

    /// The price of what a candidate adds to a cost.
    fn price_of(&self, cost: Constraint, baseline: &Figures, candidate: &Figures) -> f64 {
        let Some(price) = cost.price() else { return 0.0 };
        let [before, after] = [baseline, candidate].map(|side| cost.of(side));
        if cost != Constraint::Replicas {
            return price.of(before, after);
        }

        let second = (after - before).clamp(0.0, self.criteria.second_replicas * before);
        let discounted = Price { of_doubling: SECOND_REPLICAS_PRICE, ..price };
        discounted.of(before, before + second) + price.of(before, after - second)
    }

    /// The reward for coming nearer to the constraints that the baseline misses.
    fn repair(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let units = self.criteria.misses(&self.unit, &self.unit);
        if units.iter().all(|unit| *unit == 0.0) {
            return 0.0;
        }
        let penalty = |side| {
            let misses = self.criteria.misses(baseline, side).into_iter().zip(&units);
            let shares: f64 =
                misses.filter(|(_, unit)| **unit > 0.0).map(|(miss, unit)| miss / unit).sum();
            if shares > 0.0 { MEETING_REWARD + NEARER_REWARD * shares } else { 0.0 }
        };
        penalty(baseline) - penalty(candidate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::goals::figures::Healing;
    use crate::goals::objective::Objective;

    fn scoring(objectives: &[&str], baseline: Figures) -> Scoring {
        let mut criteria = Criteria::default();
        criteria.objectives.extend(objectives.iter().map(|name| Objective::named(name).unwrap()));
        Scoring::new(criteria, baseline)
    }

    fn baseline() -> Figures {
        Figures {
            error_rate: 0.1,
            latency_p99: 1.0,
            attempts_per_request: 1.0,
            replica_seconds: 100.0,
            ..Figures::default()
        }
    }

    #[test]
    fn remedies_replicas_and_fallback_responses_each_lower_the_score() {
        let scoring = scoring(&["error_rate"], baseline());
        let better = Figures { error_rate: 0.05, ..baseline() };
        let score = |candidate: Figures, changes: u8| {
            scoring.score(&baseline(), &candidate, changes.into())
        };
        assert_eq!((score(baseline(), 0), score(better.clone(), 0)), (0.0, 0.5));
        for costlier in [
            score(better.clone(), 1),
            score(Figures { replica_seconds: 110.0, ..better.clone() }, 0),
            score(Figures { fallback_rate: 0.05, ..better.clone() }, 0),
        ] {
            assert!(costlier < 0.5 && costlier > 0.0, "{costlier}");
        }
        assert_eq!(score(Figures { replica_seconds: 50.0, ..better.clone() }, 0), 0.5);
    }

    #[test]
    fn fewer_errors_do_not_excuse_dropped_asynchronous_calls_missed_slos_or_slow_responses() {
        let before = Figures { slos_met: 1.0, latency_all_p50: 0.1, ..baseline() };
        let better = Figures { error_rate: 0.0, ..before.clone() };
        let violated = |candidate: Figures| -> Vec<Constraint> {
            Constraint::ALL
                .into_iter()
                .filter(|limit| limit.violation(&before, &candidate) > 0.0)
                .collect()
        };
        assert_eq!(violated(better.clone()), []);
        assert_eq!(
            violated(Figures { async_error_rate: 0.8, ..better.clone() }),
            [Constraint::AsyncCalls]
        );
        assert_eq!(violated(Figures { slos_met: 0.5, ..better.clone() }), [Constraint::MissedSlos]);
        assert_eq!(
            violated(Figures { latency_all_p50: 0.9, ..better.clone() }),
            [Constraint::MedianLatency]
        );
    }

    #[test]
    fn faster_healing_pays_for_alarms_recoveries_and_overhead_unless_they_are_objectives() {
        let calm = Healing { recoveries: 4.0, overhead: 0.002, ..Healing::default() };
        let with = |time, healing| Figures {
            losses: vec![Some(hms_study::pooling::Observation::plain(time))],
            healing: Some(healing),
            ..baseline()
        };
        let before = with(2.0, calm);
        for (cost, healing, price) in [
            ("false_alarms", Healing { false_alarms: 5.0, ..calm }, 0.05),
            ("restarts", Healing { recoveries: 7.0, ..calm }, 0.015),
            ("overhead_cpu", Healing { overhead: 0.01, ..calm }, 0.2),
        ] {
            let after = with(1.0, healing);
            let alone = scoring(&["time_to_restore"], before.clone());
            assert!((alone.score(&before, &after, 0.0) - (0.5 - price)).abs() < 1e-9, "{cost}");
            let is_limited = alone.criteria.violation(&before, &after) > 0.0;
            assert_eq!(is_limited, cost == "overhead_cpu", "{cost}");

            let both = scoring(&["time_to_restore", cost], before.clone()).only(0);
            assert_eq!(both.score(&before, &after, 0.0), 0.5, "{cost}");
            assert_eq!(both.criteria.violation(&before, &after), 0.0, "{cost}");
        }
    }

    #[test]
    fn serving_the_slow_requests_that_the_baseline_fails_is_no_harm() {
        let before = Figures { latency_p50: 0.01, latency_all_p50: 0.4, ..baseline() };
        let repaired = Figures { error_rate: 0.0, latency_p50: 0.4, ..before.clone() };
        assert_eq!(Criteria::default().violation(&before, &repaired), 0.0);
    }

    #[test]
    fn replacing_full_responses_by_fallback_responses_violates_a_constraint() {
        let saved = Figures { error_rate: 0.0, fallback_rate: 0.1, ..baseline() };
        let cheated = Figures { error_rate: 0.0, fallback_rate: 0.5, ..baseline() };
        assert_eq!(Constraint::FullResponses.violation(&baseline(), &saved), 0.0);
        assert!(Constraint::FullResponses.violation(&baseline(), &cheated) > 0.5);
    }
}
