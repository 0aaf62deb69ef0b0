//! How runs become a figure, and how two sides are compared, in every command.
//!
//! The table of objectives says [what a run observes](Observable). That becomes an [`Observation`], a
//! value with a weight. A [`Pool`] is the weighted mean of observations, and a [`Contrast`] the
//! difference of two pools on the same seeds.
//!
//! | figure | value | weight |
//! |---|---|---|
//! | a share, a rate, an amount, a time | the run's own | 1 |
//! | a share of suspicions, recoveries or entries | the run's own | its cases |
//! | the time between mistakes | mistakes per second | the monitored time |
//! | the duration of a mistake | the run's mean | its mistakes |
//! | any, if the run had nothing to measure | the best there is | 0 |
//!
//! An event that was due and never came counts as the worst value ([`Missing`]), so no stack looks
//! better because it detects or repairs less. A percentile of all faults of many runs needs more than
//! their objectives: see [`cases`].

pub mod cases;

use std::collections::BTreeMap;

use hms_evolve::proof::bootstrap::Interval;
use hms_machine::statistics::wilson_interval;
use hms_scenario::model::Scenario;
use hms_trial::{Censoring, Figure, Missing, ObjectiveKind, Observable, Unit};

use hms_evolve::proof::{CONFIDENCE, Estimate, Pooling, errors};

/// No event in a time T shows with 95 % confidence that their rate is below this / T: −ln 0.05,
/// known as the rule of three.
const RULE_OF_THREE: f64 = 3.0;

/// The fewest episodes whose mean gets an interval. `docs/campaigns.md` has its coverage.
pub const EPISODES_MIN: usize = 30;

/// Standard errors on either side of the mean that hold 95 % of a normal distribution.
const NORMAL_ERRORS: f64 = 1.959_964;

/// The objectives of one run, in the order of [`hms_trial::DEFINITIONS`].
type Values = [Option<f64>];

/// What one run says about a figure.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Observation {
    /// Its value; for a time between mistakes, their rate. It is infinite for a censored time in
    /// a table without `run_length`.
    pub value: f64,
    /// How much it counts among other runs.
    pub weight: f64,
    /// Whether the run ended before what it was to time.
    pub is_censored: bool,
}

impl Observation {
    /// That of a number which counts like any other.
    pub fn plain(value: f64) -> Observation {
        Observation { value, weight: 1.0, is_censored: false }
    }

    /// That of a part of so many cases.
    pub fn share(part: f64, cases: f64) -> Option<Observation> {
        (cases > 0.0).then(|| Observation { weight: cases, ..Observation::plain(part / cases) })
    }

    /// That of any figure in a run with these objectives and these further figures.
    pub fn of_figure(
        figure: &Figure,
        objectives: &Values,
        further: &BTreeMap<String, f64>,
    ) -> Option<Observation> {
        match figure.kind {
            Some(kind) => Observation::of(kind, objectives),
            None => further.get(&figure.name).copied().map(Observation::plain),
        }
    }

    /// That of an objective in a run; `None` if the run says nothing about it.
    pub fn of(kind: ObjectiveKind, run: &Values) -> Option<Observation> {
        let number = |kind: ObjectiveKind| kind.value_in(run).filter(|value| !value.is_nan());
        let monitored = || number(ObjectiveKind::MonitoredTime);
        let between = || number(ObjectiveKind::MistakeRecurrence);
        let weighted = |value, weight| Some(Observation { value, weight, is_censored: false });

        match (kind.definition().observed, number(kind)) {
            // Earlier releases did not store the monitored time. Their runs count as one mistake.
            (Observable::TimeBetweenMistakes, own) => {
                weighted(own.map_or(0.0, f64::recip), monitored().or(own)?)
            }
            (Observable::TimePerMistake, Some(mean)) => {
                let mistakes = monitored().zip(between()).map(|(time, between)| time / between);
                weighted(mean, mistakes.map_or(1.0, f64::round).max(1.0))
            }
            (Observable::TimePerMistake, None) if monitored().is_some() => weighted(0.0, 0.0),
            (Observable::Time(censoring), Some(value)) => {
                let is_censored = match censoring {
                    Censoring::Any(cut) => number(cut).is_some_and(|share| share > 0.0),
                    Censoring::Below(timed, needed) => {
                        number(timed).is_some_and(|share| share < needed)
                    }
                };
                Some(Observation { value, weight: 1.0, is_censored })
            }
            // Earlier releases did not store the cases. Their runs count as one.
            (Observable::ShareOf(cases), Some(share)) => {
                weighted(share, number(cases).unwrap_or(1.0))
            }
            // What is assumed of a run without a case only ranks a side that has none at all.
            (Observable::ShareOf(_), None) => {
                weighted(Observation::of_missing(kind, run)?.value, 0.0)
            }
            (Observable::Number, Some(value)) => Some(Observation::plain(value)),
            (_, None) => Observation::of_missing(kind, run),
        }
    }

    /// What it means that a run gives no value.
    fn of_missing(kind: ObjectiveKind, run: &Values) -> Option<Observation> {
        use ObjectiveKind as Kind;

        let definition = kind.definition();
        let has_requests = Kind::Availability.value_in(run).is_some();
        // Only faults that can be judged give this share.
        let recovered = Kind::Recovered.value_in(run);
        let has_faults = recovered.is_some();

        let has_failed = match definition.missing {
            // If any request succeeded, a latency is only missing from an earlier release's table.
            Missing::Never if definition.is_latency() => {
                has_requests && Kind::LatencyP50.value_in(run).is_none()
            }
            Missing::Never => has_faults && has_requests,
            Missing::NoOutage => has_faults && Kind::Suffered.value_in(run) != Some(0.0),
            Missing::NoMistake => {
                has_faults && Kind::Detected.value_in(run).is_none_or(|share| share == 0.0)
            }
            Missing::NothingToRepair => recovered.is_some_and(|share| share < 1.0),
            Missing::NothingBad | Missing::NoOccasion => false,
        };
        if !has_failed && matches!(definition.missing, Missing::Never | Missing::NoOccasion) {
            return None;
        }

        // Counts and rates have no high end, and no run omits one where that would be needed.
        let is_high = has_failed != definition.maximise;
        let is_censored = is_high && definition.unit == Unit::Seconds;
        let value = if is_censored {
            Kind::RunLength.value_in(run).unwrap_or(f64::INFINITY)
        } else {
            f64::from(is_high && definition.unit == Unit::Ratio)
        };
        Some(Observation { value, weight: f64::from(has_failed), is_censored })
    }

    /// The objectives that [`Observation::of`] reads for one of them, itself among them.
    pub fn inputs(kind: ObjectiveKind) -> Vec<ObjectiveKind> {
        use ObjectiveKind as Kind;

        let definition = kind.definition();
        let mut inputs = vec![kind];
        inputs.extend(match definition.observed {
            Observable::Number => vec![],
            Observable::ShareOf(cases) => vec![cases],
            Observable::Time(Censoring::Any(share) | Censoring::Below(share, _)) => vec![share],
            Observable::TimeBetweenMistakes | Observable::TimePerMistake => {
                vec![Kind::MonitoredTime, Kind::MistakeRecurrence]
            }
        });
        inputs.extend(match definition.missing {
            Missing::Never if definition.is_latency() => vec![Kind::Availability, Kind::LatencyP50],
            Missing::Never => vec![Kind::Availability, Kind::Recovered],
            Missing::NoOutage => vec![Kind::Recovered, Kind::Suffered],
            Missing::NoMistake => vec![Kind::Recovered, Kind::Detected],
            Missing::NothingToRepair => vec![Kind::Recovered],
            Missing::NothingBad | Missing::NoOccasion => vec![],
        });
        inputs.extend((definition.unit == Unit::Seconds).then_some(Kind::RunLength));
        inputs
    }
}

/// The value of an observation or a pool as a loss, of which less is better. A loss gives the value
/// back in the same way.
pub fn loss(figure: &Figure, value: f64) -> f64 {
    match (figure.maximise, figure.unit) {
        _ if figure.observed() == Observable::TimeBetweenMistakes => value,
        (true, Unit::Ratio) => 1.0 - value,
        (true, _) => -value,
        (false, _) => value,
    }
}

/// The value of an observation or a pool in the unit of its figure, or the other way round.
pub fn in_unit(figure: &Figure, value: f64) -> f64 {
    if figure.observed() == Observable::TimeBetweenMistakes { value.recip() } else { value }
}

/// The lower bound that stands for a time between mistakes whose pool has this value and weight, if
/// there was no mistake.
pub fn bound(observed: Observable, value: f64, weight: f64) -> Option<f64> {
    (observed == Observable::TimeBetweenMistakes && value == 0.0).then_some(weight / RULE_OF_THREE)
}

/// The observations of one figure in several runs. It holds sums, and none of the runs.
#[derive(Clone, Copy, Debug)]
pub struct Pool {
    observed: Observable,
    count: usize,
    censored: usize,
    /// The mean of equal values is that value, which a sum and a division need not give. So all
    /// sums are of the distances from the first value.
    first: f64,
    weight: f64,
    weighted_distances: f64,
    /// With squared weights: their sum, that of the distances, and that of the squared distances.
    for_variance: [f64; 3],
    /// What the latest run with nothing to measure stands for.
    assumed: Option<f64>,
}

impl Pool {
    /// An empty one.
    pub fn new(observed: Observable) -> Pool {
        Pool {
            observed,
            count: 0,
            censored: 0,
            first: 0.0,
            weight: 0.0,
            weighted_distances: 0.0,
            for_variance: [0.0; 3],
            assumed: None,
        }
    }

    /// That of an objective over the objectives of some runs.
    pub fn of<'a>(kind: ObjectiveKind, runs: impl IntoIterator<Item = &'a Values>) -> Pool {
        let mut pool = Pool::new(kind.definition().observed);
        runs.into_iter().for_each(|run| pool.add(Observation::of(kind, run)));
        pool
    }

    /// Counts a run.
    pub fn add(&mut self, observation: Option<Observation>) {
        let Some(Observation { value, weight, is_censored }) = observation else { return };
        self.censored += usize::from(is_censored);
        if weight == 0.0 || value.is_infinite() && is_censored {
            self.assumed = Some(value);
            // A run without a mistake is a sample of their number.
            self.count += usize::from(self.observed == Observable::TimePerMistake);
            return;
        }

        if self.weight == 0.0 {
            self.first = value;
        }
        let distance = value - self.first;
        self.count += 1;
        self.weight += weight;
        self.weighted_distances += weight * distance;
        for (sum, term) in self.for_variance.iter_mut().zip([1.0, distance, distance * distance]) {
            *sum += weight * weight * term;
        }
    }

    /// The sum of the weights: for a share, its cases.
    pub fn weight(&self) -> f64 {
        self.weight
    }

    /// The weighted mean; `None` if no run had anything to measure.
    fn mean(&self) -> Option<f64> {
        (self.weight > 0.0).then(|| self.first + self.weighted_distances / self.weight)
    }

    /// By what configurations are ranked, the least first.
    pub fn loss(&self, figure: &Figure) -> Option<f64> {
        self.mean().or(self.assumed).map(|value| loss(figure, value)).filter(|loss| !loss.is_nan())
    }

    /// Half the width of the mean's interval: Student's, with the variance of a ratio of sums (the
    /// delta method).
    pub fn half_width(&self) -> Option<f64> {
        let freedom = self.count.checked_sub(1).filter(|freedom| *freedom > 0)?;
        let [weights, distances, squares] = self.for_variance;
        let shift = self.weighted_distances / self.weight;
        let residuals = (squares - 2.0 * shift * distances + shift * shift * weights).max(0.0);
        let variance = residuals * self.count as f64 / freedom as f64;
        Some(errors(CONFIDENCE, freedom) * variance.sqrt() / self.weight)
    }

    /// The figure in its unit, with its interval; `None` if no run had anything to measure.
    pub fn estimate(&self) -> Option<Estimate> {
        let mean = self.mean()?;
        let (count, censored, half_width) = (self.count, self.censored, self.half_width());
        let plain = Estimate { mean, half_width, count, censored, ..Estimate::default() };

        let time = match self.observed {
            Observable::Number | Observable::Time(_) => return Some(plain),
            Observable::ShareOf(_) => return self.estimate_of_share(),
            Observable::TimePerMistake => mean,
            Observable::TimeBetweenMistakes => mean.recip(),
        };
        let of_totals = Estimate { pooling: Pooling::Totals, ..plain };
        if let Some(bound) = bound(self.observed, mean, self.weight) {
            return Some(Estimate { mean: bound, half_width: None, censored: count, ..of_totals });
        }

        // A time per event is skewed if events are few, and its logarithm hardly is.
        let relative = half_width.map(|half| if half > 0.0 { half / mean } else { 0.0 });
        let ends = relative.map(libm::exp).map(|factor| (time / factor, time * factor));
        let half_width = relative.map(|share| share * time);
        Some(Estimate { mean: time, half_width, ends, ..of_totals })
    }

    /// The same for weights that are cases. A rare outcome may not have occurred at all, which no
    /// variance of runs shows, so the interval is at least [that of the cases](interval_of_cases).
    pub fn estimate_of_share(&self) -> Option<Estimate> {
        let mean = self.mean()?.clamp(0.0, 1.0);
        let (low, high) = interval_of_cases(mean, self.weight);
        let of_runs = self.half_width().unwrap_or(0.0);
        let (low, high) = (low.min(mean - of_runs).max(0.0), high.max(mean + of_runs).min(1.0));
        Some(Estimate {
            mean,
            half_width: Some((high - low) / 2.0),
            ends: Some((low, high)),
            count: self.count,
            pooling: Pooling::Totals,
            ..Estimate::default()
        })
    }
}

/// An estimate from runs of a scenario; see [`of_episodes`].
pub fn in_scenario(scenario: &Scenario, estimate: Estimate) -> Estimate {
    if scenario.episodes.is_some() { of_episodes(estimate) } else { estimate }
}

/// An estimate from episodes, without its interval if that is too unsure. Most of them fail no request
/// and a few fail many, so a handful seldom shows the spread.
pub fn of_episodes(estimate: Estimate) -> Estimate {
    let is_unsure = estimate.count < EPISODES_MIN || estimate.half_width == Some(0.0);
    match is_unsure {
        true => Estimate { half_width: None, ends: None, ..estimate },
        false => estimate,
    }
}

/// Wilson's 95 % interval of a share of so many independent cases.
pub fn interval_of_cases(share: f64, cases: f64) -> (f64, f64) {
    wilson_interval(share, cases, NORMAL_ERRORS)
}

/// The observations of two sides on one seed.
pub type Pair = [Option<Observation>; 2];

/// The pools of two sides on the same seeds. All pairs are added before any is read.
#[derive(Clone, Copy, Debug)]
pub struct Contrast {
    /// The first side, and the second.
    pub pools: [Pool; 2],
    /// The pairs in which any side had something to measure.
    pairs: usize,
}

impl Contrast {
    /// An empty one.
    pub fn new(observed: Observable) -> Contrast {
        Contrast { pools: [Pool::new(observed); 2], pairs: 0 }
    }

    /// That of these pairs.
    pub fn of(observed: Observable, pairs: &[Pair]) -> Contrast {
        let mut contrast = Contrast::new(observed);
        pairs.iter().for_each(|pair| contrast.add(*pair));
        contrast
    }

    /// Counts a pair.
    pub fn add(&mut self, pair: Pair) {
        self.pairs += usize::from(pair.into_iter().any(|side| weight_of(side) > 0.0));
        for (pool, side) in self.pools.iter_mut().zip(pair) {
            pool.add(side);
        }
    }

    /// The two values that a pair stands for in a paired test; `None` if it says nothing. Their
    /// means over all pairs are those of the pools, and equal observations are a tie.
    pub fn values(&self, pair: Pair) -> Option<(f64, f64)> {
        let weights = pair.map(weight_of);
        if weights == [0.0; 2] {
            return None;
        }
        let [first, second] = self.pools;
        let Some((first_mean, second_mean)) = first.mean().zip(second.mean()) else {
            // One side never had anything to measure, so it counts as what that means.
            return Some((pair[0]?.value, pair[1]?.value)).filter(|(a, b)| (a + b).is_finite());
        };

        let [before, after] =
            [0, 1].map(|side| pair[side].filter(|_| weights[side] > 0.0).map_or(0.0, |o| o.value));
        let count = self.pairs as f64;
        let share = weights[0] * count / first.weight;
        if weights[0] == weights[1] && first.weight == second.weight {
            return Some((share * before, share * after));
        }

        // Residuals from the mean of both sides only change their sign if a pair is swapped, so a
        // permutation test stays exact. Their sum is proportional to the difference of the pools.
        let total = first.weight + second.weight;
        let joint = (first.weight * first_mean + second.weight * second_mean) / total;
        let residual = weights[1] * (after - joint) - weights[0] * (before - joint);
        let scale = count * total / (2.0 * first.weight * second.weight);
        Some((share * before, share * before + scale * residual))
    }

    /// The mean difference of those values with its interval, in the unit of the figure. It leaves
    /// out zero exactly if the given one does.
    ///
    /// A time between mistakes has an infinite end where the interval admits no mistakes at all. If
    /// a side has made none, its lower bound stands for it in the estimate.
    pub fn in_unit(&self, difference: Interval) -> Interval {
        let rates = self.pools[0].mean().zip(self.pools[1].mean());
        let Some((first, second)) =
            rates.filter(|_| self.pools[0].observed == Observable::TimeBetweenMistakes)
        else {
            return difference;
        };
        if first == 0.0 && second == 0.0 {
            return Interval { estimate: 0.0, low: f64::NEG_INFINITY, high: f64::INFINITY };
        }

        // All noise is charged to the side with fewer mistakes, where it moves the time most.
        let time = |rate: f64| rate.max(0.0).recip();
        let of_times = |rise: f64| {
            if first >= second {
                time(first + rise) - time(first)
            } else {
                time(second) - time(second - rise)
            }
        };
        let (low, high) = (of_times(difference.high), of_times(difference.low));
        let estimate = time(second) - time(first);
        if estimate.is_finite() {
            return Interval { estimate, low, high };
        }
        // Equal counts in all runs leave an interval of no width, so the rule of three bounds it.
        let [before, after] = self.pools.map(|pool| pool.estimate().map_or(0.0, |time| time.mean));
        let end = |of_test: f64| if of_test.is_finite() { of_test } else { after - before };
        if estimate > 0.0 {
            Interval { estimate: end(low).max(after - before), low: end(low), high: f64::INFINITY }
        } else {
            let estimate = end(high).min(after - before);
            Interval { estimate, low: f64::NEG_INFINITY, high: end(high) }
        }
    }

    /// The difference of the sides with Student's interval, from a pool of the `differences` of all
    /// [values](Contrast::values).
    pub fn difference(&self, differences: &Pool) -> Option<Estimate> {
        let mean = differences.estimate()?;
        if self.pools[0].observed != Observable::TimeBetweenMistakes {
            return Some(mean);
        }

        let (low, high) = mean.interval().unwrap_or((mean.mean, mean.mean));
        let times = self.in_unit(Interval { estimate: mean.mean, low, high });
        let estimates = self.pools.iter().filter_map(Pool::estimate);
        Some(Estimate {
            mean: times.estimate,
            half_width: None,
            ends: mean.half_width.map(|_| (times.low, times.high)),
            censored: estimates.map(|side| side.censored).max().unwrap_or(0),
            ..mean
        })
    }
}

/// The weight with which an observation enters a pool.
fn weight_of(observation: Option<Observation>) -> f64 {
    observation.filter(|one| !one.value.is_infinite()).map_or(0.0, |one| one.weight)
}

/// The [values](Contrast::values) of these pairs.
pub fn paired_values(pairs: &[Pair]) -> Vec<(f64, f64)> {
    let contrast = Contrast::of(Observable::Number, pairs);
    pairs.iter().filter_map(|pair| contrast.values(*pair)).collect()
}

#[cfg(test)]
mod tests;
