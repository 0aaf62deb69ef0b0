//! What a verdict adds for a family of systems, whose seeds draw assumed values and faults: how
//! far the gain varies, and where harm remains.

use std::collections::BTreeMap;

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_machine::format::compact;
use hms_machine::sort::SharedSort;
use hms_machine::statistics::average;
use hms_scenario::model::{EpisodeKind, Scenario};
use hms_study::outcomes::difference::Question;
use hms_study::outcomes::ranked;
use hms_study::units::{percent, signed_change};
use serde::{Deserialize, Serialize};

use crate::goals::figures::{Figures, weighted_mean};

/// [`Family::range`] is taken over so many random samples of the held-out cases.
const SAMPLES: usize = 2_000;
/// The cases of each sample, drawn with replacement.
const CASES_PER_SAMPLE: usize = 10;
/// A kind of fault is named if it holds this share of the errors that remain.
const REST_NAMED: f64 = 0.2;

/// What depends on the assumptions.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Family {
    /// The share by which the errors fall over ten cases: its 10th and 90th percentile.
    pub range: Option<[f64; 2]>,
    /// By how much the error rate falls, as a share of the requests.
    #[serde(default)]
    pub fall: Option<Interval>,
    /// The error rates under each kind of episode.
    pub by_fault: Vec<ByFault>,
    /// The single cases in which errors rise as much as they do for harm, the worst first.
    pub harmed: Vec<HarmedCase>,
    /// The changes that were chosen, and then dropped or softened.
    pub dropped: Vec<String>,
    /// The verdicts before this one, whose held-out seeds are used up.
    pub earlier_verdicts: usize,
    /// The assumed values on which the gain depends most.
    pub to_measure: Vec<Sensitivity>,
    /// What the search leaves to the user, the most costly first.
    pub weak_points: Vec<WeakPoint>,
}

/// Two stacks under one kind of episode.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ByFault {
    /// The kind, as a clause: `a replica hangs`.
    pub fault: String,
    /// The number of its cases.
    pub cases: usize,
    /// The baseline's mean error rate.
    pub baseline: f64,
    /// The winner's.
    pub optimized: f64,
    /// Its share of all errors of the winner.
    #[serde(default)]
    pub share_of_rest: f64,
}

/// A case in which the winner is worse.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HarmedCase {
    /// The seed that draws it. It is text, since many readers of JSON would round it.
    pub seed: String,
    /// Its episode, as a clause.
    pub episode: Option<String>,
    /// The baseline's error rate.
    pub baseline: f64,
    /// The winner's.
    pub optimized: f64,
}

/// The gain at both ends of an assumed range.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Sensitivity {
    /// The value, as `--set` names it.
    pub path: String,
    /// Its line in the scenario.
    pub line: Option<usize>,
    /// The two values, as TOML.
    pub values: [String; 2],
    /// The share by which the errors fall with each.
    pub gains: [f64; 2],
    /// All that in a sentence.
    pub text: String,
}

/// A single replica, or a long readiness delay.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WeakPoint {
    /// The service that has it.
    pub service: String,
    /// The key that would remove it.
    pub setting: String,
    /// The requests that fail when a replica crashes once: with it, and without.
    pub failed_requests: [f64; 2],
    /// All that in a sentence.
    pub text: String,
}

impl Family {
    /// From the figures of baseline and winner on these seeds.
    pub(crate) fn of(
        scenario: &Scenario,
        seeds: &[Seed],
        sides: [&[Figures]; 2],
        rng: &mut Rng,
    ) -> Family {
        let pairs = error_rates(sides);
        let mut harmed = Vec::new();
        for (case, seed) in seeds.iter().enumerate() {
            let [baseline, optimized] = sides.map(|side| side[case].error_rate);
            let [before, after] = sides.map(|side| &side[case].cases[0]);
            if after.harm_unlike(before).is_some() {
                let episode = scenario.episode(*seed).map(|episode| episode.text);
                harmed.push(HarmedCase { seed: seed.0.to_string(), episode, baseline, optimized });
            }
        }
        let rise = |case: &HarmedCase| case.optimized - case.baseline;
        harmed.shared_sort_by(|first, second| rise(second).total_cmp(&rise(first)));
        let range = range(sides, rng);
        let by_fault = by_fault(scenario, seeds, sides);
        let swapped: Vec<_> = pairs.iter().map(|(before, after)| (*after, *before)).collect();
        let fall = Question::rise(&swapped).alone().interval;
        Family { range, fall, by_fault, harmed, ..Family::default() }
    }

    /// The fall of the errors in points, and the faults that hold most of the others. `None` without
    /// episodes, or unless the fall is beyond chance.
    pub fn rest_text(&self) -> Option<String> {
        let Interval { estimate, low, high } = self.fall.filter(|fall| fall.low > 0.0)?;
        let [fall, low, high] = [estimate, low, high].map(|share| compact(100.0 * share));
        let mut text = format!("Errors fall by {fall} points (95 % CI {low} to {high}).");

        let largest = ranked(self.by_fault.iter(), |kind| kind.share_of_rest);
        let least = largest.first()?.share_of_rest.min(REST_NAMED);
        let named = largest.iter().filter(|kind| kind.share_of_rest >= least && least > 0.0);
        let part =
            |kind: &&ByFault| format!("{:.0} % when {}", 100.0 * kind.share_of_rest, kind.fault);
        let parts: Vec<String> = named.map(part).collect();
        if !parts.is_empty() {
            text += &format!(" Of those that remain: {}.", parts.join("; "));
        }
        Some(text)
    }

    /// [`Family::range`] in a sentence.
    pub fn range_text(&self) -> Option<String> {
        let [least, most] = self.range?.map(signed_change);
        Some(format!(
            "The gain depends on the assumptions: in most samples, errors change by {least} to \
             {most} %. Your system can lie outside that range."
        ))
    }

    /// [`Family::harmed`] in a sentence, if there are any among so many `cases`.
    pub(crate) fn harm_text(&self, cases: usize) -> Option<String> {
        let HarmedCase { episode, baseline, optimized, .. } = self.harmed.first()?;
        Some(format!(
            "In {} of {cases} single cases the error rate rises sharply, at worst {} → {}{}.",
            self.harmed.len(),
            percent(*baseline),
            percent(*optimized),
            episode.as_ref().map_or_else(String::new, |episode| format!(" when {episode}")),
        ))
    }
}

/// The error rates of two stacks on each seed, times the seed's weight relative to the others'. So
/// only their means and sums are rates.
pub(crate) fn error_rates([baseline, candidate]: [&[Figures]; 2]) -> Vec<(f64, f64)> {
    let usual = average(baseline.iter().map(Figures::weight));
    let weighted = |figures: &Figures| figures.weight() / usual * figures.error_rate;
    baseline
        .iter()
        .zip(candidate)
        .map(|(before, after)| (weighted(before), weighted(after)))
        .collect()
}

/// The share by which the second error rates are lower in sum; `None` if the first are all 0.
pub(crate) fn gain(pairs: &[(f64, f64)]) -> Option<f64> {
    let before: f64 = pairs.iter().map(|(before, _)| before).sum();
    (before > 0.0).then(|| 1.0 - pairs.iter().map(|(_, after)| after).sum::<f64>() / before)
}

/// A case is drawn as often as its weight says, so that each sample is one of usual cases.
fn range([before, after]: [&[Figures]; 2], rng: &mut Rng) -> Option<[f64; 2]> {
    let mut total = 0.0;
    let ends = Vec::from_iter(before.iter().map(|figures| {
        total += figures.weight();
        total
    }));
    let mut draw = || {
        let place = total * rng.uniform();
        let case = ends.partition_point(|end| *end < place);
        (before[case].error_rate, after[case].error_rate)
    };

    let mut gains = Vec::new();
    for _ in 0..SAMPLES {
        let sample = Vec::from_iter((0..CASES_PER_SAMPLE).map(|_| draw()));
        gains.extend(gain(&sample));
    }
    gains.sort_by(f64::total_cmp);
    Some([*gains.get(gains.len() / 10)?, gains[gains.len() * 9 / 10]])
}

/// The mean error rates of two stacks, for each kind of episode among their seeds.
pub(crate) fn by_fault(
    scenario: &Scenario,
    seeds: &[Seed],
    sides: [&[Figures]; 2],
) -> Vec<ByFault> {
    let pairs = error_rates(sides);
    let mut kinds: BTreeMap<EpisodeKind, Vec<usize>> = BTreeMap::new();
    for (case, seed) in seeds.iter().enumerate().take(pairs.len()) {
        if let Some(episode) = scenario.episode(*seed) {
            kinds.entry(episode.kind).or_default().push(case);
        }
    }

    let rest: f64 = pairs.iter().map(|(_, after)| after).sum();
    let row = |(kind, cases): (EpisodeKind, Vec<usize>)| {
        let [baseline, optimized] = sides.map(|side| {
            let own = cases.iter().map(|case| &side[*case]);
            weighted_mean(own, |figures| Some(figures.error_rate)).unwrap_or(0.0)
        });
        let own_rest: f64 = cases.iter().map(|case| pairs[*case].1).sum();
        ByFault {
            fault: kind.clause().to_owned(),
            cases: cases.len(),
            baseline,
            optimized,
            share_of_rest: own_rest / rest.max(f64::MIN_POSITIVE),
        }
    };
    kinds.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_range_of_the_gain_is_as_wide_as_the_cases_differ() {
        let range = |pairs: &[(f64, f64)]| {
            let with = |error_rate| Figures { error_rate, ..Figures::default() };
            let (before, after): (Vec<_>, Vec<_>) =
                pairs.iter().map(|(before, after)| (with(*before), with(*after))).unzip();
            range([&before, &after], &mut Rng::new(Seed(1), 0))
        };
        assert_eq!(range(&[(0.5, 0.25), (0.25, 0.125)]), Some([0.5, 0.5]));
        // Of ten coins, three to seven show heads in 89 % of the throws, four to six in 66 %.
        let [low, high] = range(&[(0.5, 0.0), (0.5, 0.5)]).expect("requests fail");
        assert!((low - 0.3).abs() < 1e-9 && (high - 0.7).abs() < 1e-9, "{low} to {high}");
        assert_eq!(range(&[(0.0, 0.0)]), None);
    }
}
