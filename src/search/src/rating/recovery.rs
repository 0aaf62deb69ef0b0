//! How long the faults of the held-out seeds took to be detected and overcome, before and after.

use std::collections::BTreeMap;

use hms_machine::Seed;
use hms_machine::statistics::average;
use hms_study::units::time_text;
use hms_trial::{ObjectiveKind, Restoration};
use serde::{Deserialize, Serialize};

/// The file that holds a [`Recovery`].
pub(crate) const RECOVERY_FILE: &str = "recovery.json";

/// A recovery that is later by fewer seconds is no price.
const DELAY_SHOWN: f64 = 0.05;

/// The same faults under both stacks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Recovery {
    /// With the user's settings.
    pub baseline: Faults,
    /// With the changes.
    pub optimized: Faults,
}

/// The times of some faults.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Faults(pub(crate) Vec<Times>);

/// The times of one fault, in seconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Times {
    pub(crate) kind: String,
    /// `None` if there was nothing to detect.
    pub(crate) time_to_detect: Option<f64>,
    pub(crate) is_undetected: bool,
    pub(crate) time_to_restore: f64,
    pub(crate) is_censored: bool,
    /// The parts of the time to restore service: detecting, deciding and starting.
    pub(crate) phases: [f64; 3],
    /// `None` in folders of earlier releases, and beyond the first scenario of a campaign.
    #[serde(default)]
    pub(crate) origin: Option<FaultOrigin>,
    /// `None` in folders of earlier releases.
    #[serde(default)]
    pub(crate) name: Option<String>,
}

impl Times {
    /// What it is counted under. One kind can hold a stall that passes and a hang that lasts, and
    /// their mean would hide that one of them gets worse.
    pub(crate) fn label(&self) -> &str {
        // The names that a swarm and unnamed faults get, such as `crash-0`, say less than the kind.
        let is_made_up = |name: &&str| {
            let position = name.rsplit_once('-').map(|(_, last)| last.parse::<u32>());
            name.starts_with("swarm/") || position.is_some_and(|number| number.is_ok())
        };
        self.name.as_deref().filter(|name| !is_made_up(name)).unwrap_or(&self.kind)
    }
}

/// Where a fault can be seen again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultOrigin {
    /// The seed of its run.
    pub seed: u64,
    /// Its position among the faults that count in that run.
    pub position: usize,
}

impl Recovery {
    /// The names of the faults.
    pub fn names(&self) -> Vec<String> {
        self.baseline.phases().into_iter().map(|(name, _)| name).collect()
    }

    /// Only the faults of a name.
    pub fn of(&self, name: &str) -> Recovery {
        let named = |faults: &Faults| {
            Faults(faults.0.iter().filter(|fault| fault.label() == name).cloned().collect())
        };
        Recovery { baseline: named(&self.baseline), optimized: named(&self.optimized) }
    }

    /// The mean times to restore service after the faults of a name, before and after, if the changes
    /// make that noticeably slower.
    pub fn price(&self, name: &str) -> Option<[f64; 2]> {
        let [before, after] =
            [&self.baseline, &self.optimized].map(|side| side.mean_time_to_restore(name));
        (after? - before? >= DELAY_SHOWN).then_some([before?, after?])
    }

    /// The same in the words of the report.
    pub fn price_text(&self, name: &str) -> Option<String> {
        let [before, after] = self.price(name)?.map(time_text);
        let bounds = self.of(name).bounds_of(ObjectiveKind::RestoreMean);
        let [before, after] = with_bounds([before, after], bounds);
        Some(format!("Mean time to restore service ({name}): {before} → {after}."))
    }

    /// Whether a figure is only a lower bound, before and after: a mean is one if any of its faults
    /// has outlasted its run.
    pub fn bounds_of(&self, figure: ObjectiveKind) -> [bool; 2] {
        let is_bound = |fault: &Times| match figure {
            ObjectiveKind::RestoreMean => fault.is_censored,
            ObjectiveKind::DetectionMean => fault.is_undetected,
            _ => false,
        };
        [&self.baseline, &self.optimized].map(|faults| faults.0.iter().any(is_bound))
    }

    /// Says after how many faults service was never restored, if there are any.
    pub fn unrestored_text(&self) -> Option<String> {
        let [before, after] = [&self.baseline, &self.optimized].map(Faults::censored);
        (before + after > 0).then(|| {
            format!(
                "Service was not restored by the end of the run after {before} of {} faults with \
                 your settings, and after {after} optimized. The true times are longer.",
                self.baseline.len()
            )
        })
    }

    /// The fault of a name whose times before and after are nearest to the means of that name.
    pub fn typical(&self, name: &str) -> Option<FaultOrigin> {
        let mean_before = self.baseline.mean_time_to_restore(name)?;
        let mean_after = self.optimized.mean_time_to_restore(name)?;
        self.nearest(|before, after| {
            let distance = (before.time_to_restore - mean_before).abs()
                + (after.time_to_restore - mean_after).abs();
            (before.label() == name).then_some(distance)
        })
    }

    /// The fault that the baseline took longest to overcome, or `to_detect`.
    pub fn longest(&self, to_detect: bool) -> Option<FaultOrigin> {
        self.nearest(|before, _| {
            Some(-if to_detect { before.time_to_detect? } else { before.time_to_restore })
        })
    }

    fn nearest(&self, distance: impl Fn(&Times, &Times) -> Option<f64>) -> Option<FaultOrigin> {
        let pairs = self.baseline.0.iter().zip(&self.optimized.0);
        let known = pairs.filter_map(|(before, after)| distance(before, after).zip(after.origin));
        known.min_by(|(first, _), (second, _)| first.total_cmp(second)).map(|(_, origin)| origin)
    }
}

impl Faults {
    /// Adds the faults of a run, with its seed if that alone finds the run again.
    pub fn add(
        &mut self,
        seed: Option<Seed>,
        names: &[String],
        restorations: impl Iterator<Item = Restoration>,
    ) {
        for (position, fault) in restorations.enumerate() {
            self.0.push(Times {
                kind: fault.kind.label().to_owned(),
                time_to_detect: fault.detection.map(|time| time.as_secs_f64()),
                is_undetected: fault.is_undetected,
                time_to_restore: fault.time.as_secs_f64(),
                is_censored: fault.is_censored,
                phases: [fault.detecting, fault.deciding, fault.starting]
                    .map(|time| time.as_secs_f64()),
                origin: seed.map(|seed| FaultOrigin { seed: seed.0, position }),
                name: names.get(position).cloned(),
            });
        }
    }

    /// Those of each name, in the order of the names.
    pub fn by_name(&self) -> Vec<(String, Faults)> {
        let mut named: BTreeMap<String, Faults> = BTreeMap::new();
        for fault in &self.0 {
            named.entry(fault.label().to_owned()).or_default().0.push(fault.clone());
        }
        named.into_iter().collect()
    }

    pub(crate) fn mean_time_to_restore(&self, name: &str) -> Option<f64> {
        let (_, phases) = self.phases().into_iter().find(|(known, _)| known == name)?;
        Some(phases.iter().sum())
    }

    /// Their number.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// After how many of them service was not restored by the end of the run.
    pub fn censored(&self) -> usize {
        self.0.iter().filter(|fault| fault.is_censored).count()
    }

    /// Such as ` (1 of 40 never restored)`; empty if all were.
    pub fn unrestored_remark(&self) -> String {
        match self.censored() {
            0 => String::new(),
            count => format!(" ({count} of {} never restored)", self.len()),
        }
    }

    /// Seconds, and the share of the faults that were detected by then, as stairs. They end below
    /// 1 if some never were.
    pub fn detection_curve(&self) -> Vec<[f64; 2]> {
        let time = |fault: &Times| Some((fault.time_to_detect?, fault.is_undetected));
        distribution(&Vec::from_iter(self.0.iter().filter_map(time)))
    }

    /// The same for the time to restore service.
    pub fn restore_curve(&self) -> Vec<[f64; 2]> {
        let time = |fault: &Times| (fault.time_to_restore, fault.is_censored);
        distribution(&Vec::from_iter(self.0.iter().map(time)))
    }

    /// For each name of a fault, the mean seconds of detecting, deciding and starting. Folders of
    /// releases up to 0.5 have only kinds.
    pub fn phases(&self) -> Vec<(String, [f64; 3])> {
        let mut names: BTreeMap<&str, Vec<[f64; 3]>> = BTreeMap::new();
        for fault in &self.0 {
            names.entry(fault.label()).or_default().push(fault.phases);
        }
        let means = |all: &[[f64; 3]]| {
            std::array::from_fn(|at| average(all.iter().map(|phases| phases[at])))
        };
        names.into_iter().map(|(name, all)| (name.to_owned(), means(&all))).collect()
    }
}

/// Marks those of two values that are only lower bounds.
pub fn with_bounds(texts: [String; 2], bounds: [bool; 2]) -> [String; 2] {
    [0, 1].map(|side| format!("{}{}", if bounds[side] { "≥ " } else { "" }, texts[side]))
}

/// The distribution function of times, each with whether it is censored.
fn distribution(times: &[(f64, bool)]) -> Vec<[f64; 2]> {
    let mut ended: Vec<f64> =
        times.iter().filter(|(_, is_censored)| !is_censored).map(|(time, _)| *time).collect();
    ended.sort_by(f64::total_cmp);
    let share = |count: usize| count as f64 / times.len() as f64;
    let stair = |(before, time)| [[time, share(before)], [time, share(before + 1)]];
    ended.into_iter().enumerate().flat_map(stair).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn censored_times_keep_a_distribution_below_one() {
        let curve = distribution(&[(3.0, false), (2.0, true), (1.0, false), (9.0, true)]);
        assert_eq!(curve, [[1.0, 0.0], [1.0, 0.25], [3.0, 0.25], [3.0, 0.5]]);
    }
}
