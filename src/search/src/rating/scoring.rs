//! Rates a candidate against the baseline on the same seeds.
//!
//! **Contract.** A candidate cannot improve its score by serving clients worse. The latency counts
//! a failed request with its client's deadline, a fallback response does not count as a full one,
//! and every attempt and replica has a price.
//!
//! score = gain − prices of changes, harm and costs + reward for repaired constraints
//!
//! For example, a candidate halves the errors with two changes, and sends 10 % more attempts. It
//! gains 0.5. Each change costs 0.05 × 0.5 + 0.002 and the attempts 0.5 × 0.1, so it scores 0.396.
//!
//! The prices are chosen by hand: they state what we would trade, and are not measured. Another
//! price changes which candidates win, which `hms bench search` and the outputs in
//! `tests/manual.rs` show.

use hms_study::outcomes::FALLBACK_PRICE;
use hms_trial::ObjectiveKind;

use crate::goals::figures::Figures;
use crate::goals::limits::Constraint;
use crate::plan::criteria::Criteria;
use crate::plan::method::HARM_PRICE;
use crate::stress::faults::Faults;

/// The share of the remaining loss that each change must remove to be worth making. The step from
/// 1 % of errors to 0.5 % counts, even if the baseline has 25 %.
const CHANGE_PRICE: f64 = 0.05;
/// The share of the baseline's loss that each change must remove on top of [`CHANGE_PRICE`].
const CHANGE_PRICE_MIN: f64 = 0.002;
/// What a candidate pays for using more than the baseline. Replicas have the highest price, since
/// they cost money and settings do not.
const COSTS: [Cost; 5] = [
    Cost { figure: Constraint::Attempts, price: 0.5, unit_min: 0.0 },
    Cost { figure: Constraint::Replicas, price: 2.0, unit_min: 0.0 },
    Cost { figure: Constraint::FalseAlarms, price: 0.1, unit_min: 10.0 },
    Cost { figure: Constraint::Recoveries, price: 0.2, unit_min: 2.0 },
    Cost { figure: Constraint::Overhead, price: 0.05, unit_min: 1e-3 },
];
/// The price of a second replica for single ones, where that is allowed. Twice as many pods have to remove a
/// quarter of the loss; at the usual price they could never pay.
const SECOND_REPLICAS_PRICE: f64 = 0.25;
/// Meeting a constraint that the baseline misses is worth so many times its whole loss, since
/// constraints come before objectives.
const REPAIR_REWARD: f64 = 10.0;
/// The share of the runs in which the faults of a weakness are assumed to occur.
const WEAKNESS_FREQUENCY: f64 = 0.25;
/// A weakness that is harm costs so many times the gain, so that halving it is not enough.
const HARMFUL_WEAKNESS_PRICE: f64 = 2.0;

/// Weight of the error rate beside missed SLOs. It guides the search where all candidates miss or
/// meet them alike.
const ERROR_RATE_WEIGHT: f64 = 0.2;
/// The least error rate that differences are measured in.
const LOSS_MIN: f64 = 1e-4;

/// Something of which a candidate may use more than the baseline, at a price.
#[derive(Clone, Copy)]
struct Cost {
    figure: Constraint,
    /// The share of the baseline's loss that a candidate must remove to pay for using twice as much.
    price: f64,
    /// The baseline counts as using at least this much. Otherwise a small rise from nearly nothing
    /// would be unaffordable.
    unit_min: f64,
}

/// Faults under which a candidate looks worse than the baseline.
#[derive(Clone, Debug)]
pub(crate) struct Weakness {
    pub(crate) faults: Faults,
    /// See [`Paired::excess`](hms_study::outcomes::Paired::excess); above 0.
    pub(crate) excess: f64,
    pub(crate) is_harm: bool,
}

/// Rates candidates. The unit is the baseline's loss on all search seeds, so a few seeds with
/// little loss do not weigh more.
#[derive(Clone, Debug)]
pub(crate) struct Scoring {
    pub(crate) criteria: Criteria,
    /// The weight of each objective. They add up to 1.
    pub(crate) weights: Vec<f64>,
    /// The baseline's mean figures. Gains are shares of its losses.
    pub(crate) unit: Figures,
    /// The present step of [`HARM_PRICES`](crate::plan::method::HARM_PRICES).
    pub(crate) harm_price: f64,
    /// Faults under which a leader was worse than the baseline, each with the price of an
    /// excess of 1.
    pub(crate) weaknesses: Vec<(Faults, f64)>,
}

impl Scoring {
    /// A scoring with equal weights.
    pub(crate) fn new(criteria: Criteria, baseline: Figures) -> Scoring {
        let weights = vec![1.0 / criteria.objectives.len() as f64; criteria.objectives.len()];
        Scoring {
            criteria,
            weights,
            unit: baseline,
            harm_price: HARM_PRICE,
            weaknesses: Vec::new(),
        }
    }

    /// This scoring with all weight on one objective.
    pub(crate) fn only(&self, objective: usize) -> Scoring {
        let weights = (0..self.weights.len()).map(|at| f64::from(at == objective)).collect();
        Scoring { weights, ..self.clone() }
    }

    /// Puts a price on the weaknesses of a leader with this `gain`.
    ///
    /// One that does harm costs more than the whole gain. Each other one counts as if it occurred
    /// in [`WEAKNESS_FREQUENCY`] of the runs, but together they take at most `share_max` of the
    /// gain.
    pub(crate) fn add_weaknesses(&mut self, weaknesses: Vec<Weakness>, gain: f64, share_max: f64) {
        let gain = gain.max(0.0);
        let total: f64 = weaknesses.iter().map(|weakness| weakness.excess).sum();
        let usual =
            (WEAKNESS_FREQUENCY / self.unit.error_rate.max(LOSS_MIN)).min(share_max * gain / total);
        for Weakness { faults, excess, is_harm } in weaknesses {
            let price = if is_harm { HARMFUL_WEAKNESS_PRICE * gain / excess } else { usual };
            self.weaknesses.push((faults, price));
        }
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
            match objective.kind() {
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

    /// The price of the errors that a candidate adds in single cases.
    pub(crate) fn harm(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let pairs = baseline.cases.iter().zip(&candidate.cases);
        let added: f64 = pairs.map(|(before, after)| after.errors_beyond(before)).sum();
        self.harm_price * added
            / baseline.cases.len().max(1) as f64
            / self.unit.error_rate.max(LOSS_MIN)
    }

    /// The price of one change of a candidate with these figures.
    pub(crate) fn price_of_change(&self, candidate: &Figures) -> f64 {
        CHANGE_PRICE * self.loss(candidate) + CHANGE_PRICE_MIN
    }

    /// The gain less the price of its changes and [`COSTS`]. The baseline scores 0, and higher
    /// is better.
    pub(crate) fn score(&self, baseline: &Figures, candidate: &Figures, changes: f64) -> f64 {
        let costs = COSTS.map(|cost| self.price_of_cost(cost, baseline, candidate));
        let price = self.price_of_change(candidate) * changes
            + self.harm(baseline, candidate)
            + costs.iter().sum::<f64>();
        self.gain(baseline, candidate) - price + REPAIR_REWARD * self.repair(baseline, candidate)
    }

    /// The price of what a candidate uses beyond the baseline. Using less earns nothing: failing early
    /// sends fewer attempts too.
    fn price_of_cost(&self, cost: Cost, baseline: &Figures, candidate: &Figures) -> f64 {
        let Cost { figure, price, unit_min } = cost;
        let added = figure.of(candidate) - figure.of(baseline);
        let unit = figure.of(baseline).max(unit_min);
        let is_due = added > 0.0 && unit > 0.0 && !self.criteria.trades(figure);
        if !is_due {
            return 0.0;
        }
        let discounted_share =
            if figure == Constraint::Replicas { self.criteria.second_replicas } else { 0.0 };
        let discounted = added.min(discounted_share * unit);
        (SECOND_REPLICAS_PRICE * discounted + price * (added - discounted)) / unit
    }

    /// The shares by which a candidate comes nearer to the constraints that the baseline misses.
    fn repair(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let [before, after] =
            [baseline, candidate].map(|figures| self.criteria.misses(baseline, figures));
        let missed = self.criteria.misses(&self.unit, &self.unit).into_iter().enumerate();
        missed
            .filter(|(_, unit)| *unit > 0.0)
            .map(|(at, unit)| (before[at] - after[at]) / unit)
            .sum()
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
    fn changes_attempts_replicas_and_fallback_responses_each_lower_the_score() {
        let scoring = scoring(&["error_rate"], baseline());
        let better = Figures { error_rate: 0.05, ..baseline() };
        let score = |candidate: Figures, changes: u8| {
            scoring.score(&baseline(), &candidate, changes.into())
        };
        assert_eq!((score(baseline(), 0), score(better.clone(), 0)), (0.0, 0.5));
        for costlier in [
            score(better.clone(), 1),
            score(Figures { attempts_per_request: 1.1, ..better.clone() }, 0),
            score(Figures { replica_seconds: 110.0, ..better.clone() }, 0),
            score(Figures { fallback_rate: 0.05, ..better.clone() }, 0),
        ] {
            assert!(costlier < 0.5 && costlier > 0.0, "{costlier}");
        }
        assert_eq!(score(Figures { attempts_per_request: 0.5, ..better.clone() }, 0), 0.5);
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
            losses: vec![Some(time)],
            healing: Some(healing),
            ..baseline()
        };
        let before = with(2.0, calm);
        for (cost, healing) in [
            ("false_alarms", Healing { false_alarms: 5.0, ..calm }),
            ("restarts", Healing { recoveries: 7.0, ..calm }),
            ("overhead_cpu", Healing { overhead: 0.01, ..calm }),
        ] {
            let after = with(1.0, healing);
            let alone = scoring(&["time_to_restore"], before.clone());
            assert!(alone.score(&before, &after, 0.0) < 0.5, "{cost}");
            assert!(alone.criteria.violation(&before, &after) > 0.0, "{cost}");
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
