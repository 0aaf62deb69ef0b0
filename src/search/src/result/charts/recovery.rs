//! The faults of the held-out seeds, before and after.

use hms_machine::statistics::mean;
use hms_results::plots::{BASELINE_COLOR, Bars, Chart, ChartCurve};
use hms_study::units::time_text;

use super::YOURS;
use crate::rating::recovery::{Faults, Recovery, Times};

/// Which time of a fault is meant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Time {
    /// Until service is restored.
    #[default]
    Restore,
    /// Until it is detected.
    Detect,
}

/// The recovery from the faults of one name.
#[derive(Clone, Debug)]
pub struct OfFault {
    /// That name.
    pub name: String,
    /// The mean times with the baseline and with the first result, in words.
    pub means: String,
    /// Whether that result restores service later.
    pub is_slower: bool,
    /// The share of them that are over, up to the longest time.
    pub chart: Chart,
}

/// The result of a search or of a method: its name, the place of its color, and its faults.
pub(super) type Side<'a> = (&'a str, usize, &'a Recovery);

impl Time {
    /// Its name.
    pub fn title(self) -> &'static str {
        match self {
            Time::Restore => "Time to restore service",
            Time::Detect => "Time to detect",
        }
    }

    /// That of a fault, and whether it is only a lower bound.
    fn of(self, fault: &Times) -> Option<(f64, bool)> {
        match self {
            Time::Restore => Some((fault.time_to_restore, fault.is_censored)),
            Time::Detect => Some((fault.time_to_detect?, fault.is_undetected)),
        }
    }

    /// Its distribution over the faults of one `run` with some `settings`; `None` if none took any.
    pub fn chart_of_run(self, run: &str, settings: &str, faults: &Faults) -> Option<Chart> {
        let alone = Recovery { baseline: Faults::default(), optimized: faults.clone() };
        let chart = distribution(&[(settings, 0, &alone)], self)?;
        Some(Chart { subtitle: format!("The faults of {run}"), ..chart })
    }

    /// For how many of some faults it has ended, and its mean; `None` if none of them has it.
    pub fn figures(self, faults: &Faults) -> Option<[String; 2]> {
        let times = faults.0.iter().filter_map(|fault| self.of(fault));
        let ended = times.clone().filter(|(_, is_bound)| !is_bound).count();
        let mean = self.mean_text(faults)?;
        let mean = if ended == 0 { "never".to_owned() } else { mean };
        Some([format!("{ended} of {}", times.count()), mean])
    }

    fn mean_text(self, faults: &Faults) -> Option<String> {
        let times = faults.0.iter().filter_map(|fault| self.of(fault));
        let mark = if times.clone().any(|(_, is_bound)| is_bound) { "≥ " } else { "" };
        Some(format!("{mark}{}", time_text(mean(times.map(|(time, _)| time))?)))
    }
}

/// The times of all faults, with the baseline of the first side; `None` if none took any time.
pub(super) fn distribution(sides: &[Side<'_>], time: Time) -> Option<Chart> {
    let baseline = (YOURS, BASELINE_COLOR, &sides.first()?.2.baseline);
    let all = sides.iter().map(|(name, color, recovery)| (*name, *color, &recovery.optimized));
    let mut curves = Vec::new();
    for (name, color, faults) in all.chain([baseline]).filter(|(.., faults)| !faults.is_empty()) {
        let points = match time {
            Time::Restore => faults.restore_curve(),
            Time::Detect => faults.detection_curve(),
        };
        let points =
            [[0.0, 0.0]].into_iter().chain(points).map(|[time, share]| [time, 100.0 * share]);
        let (name, color) = (name.to_owned(), Some(color));
        curves.push(ChartCurve { name, points: points.collect(), color, ..ChartCurve::default() });
    }

    // A fault that was not overcome has taken at least until the end of its run.
    let recoveries = sides.iter().map(|(.., recovery)| &recovery.optimized).chain([baseline.2]);
    let longest = recoveries
        .flat_map(|faults| &faults.0)
        .filter_map(|fault| time.of(fault))
        .fold(0.0, |most, (time, _)| time.max(most));
    for curve in &mut curves {
        curve.points.push([longest, curve.points[curve.points.len() - 1][1]]);
    }
    (longest > 0.0).then(|| Chart {
        title: time.title().to_owned(),
        subtitle: "Faults of the held-out seeds. Censored times keep a curve below 100 %"
            .to_owned(),
        across: "time (s)".to_owned(),
        up: "share of the faults (%)".to_owned(),
        curves,
        ..Chart::default()
    })
}

/// The same for each name of a fault.
pub(super) fn by_fault(sides: &[Side<'_>], time: Time) -> Vec<OfFault> {
    let of_name = |name: String| {
        let named = Vec::from_iter(sides.iter().map(|(.., recovery)| recovery.of(&name)));
        let sides =
            Vec::from_iter(sides.iter().zip(&named).map(|(side, faults)| (side.0, side.1, faults)));
        let chart = distribution(&sides, time)?;

        let [before, after] =
            [&named[0].baseline, &named[0].optimized].map(|faults| time.mean_text(faults));
        let is_slower = time == Time::Restore && named[0].price(&name).is_some();
        let remark = if is_slower { ", slower" } else { "" };
        let means = format!("{} → {}{remark}", before?, after?);
        let chart = Chart {
            title: format!("{} ({name})", chart.title),
            subtitle: format!("Mean: {means}. {}", chart.subtitle),
            ..chart
        };
        Some(OfFault { name, means, is_slower, chart })
    };
    sides
        .first()
        .into_iter()
        .flat_map(|(.., recovery)| recovery.names())
        .filter_map(of_name)
        .collect()
}

/// Where the time to restore service goes, by named fault; `None` if users noticed no fault.
pub fn phases(recovery: &Recovery) -> Option<Bars> {
    let mut bars = Vec::new();
    for (before, after) in recovery.baseline.phases().into_iter().zip(recovery.optimized.phases()) {
        if before.1.iter().chain(&after.1).any(|time| *time > 0.0) {
            bars.push((format!("{}: before", before.0), before.1.to_vec()));
            bars.push(("after".to_owned(), after.1.to_vec()));
        }
    }
    (!bars.is_empty()).then(|| Bars {
        title: "Where the time goes".to_owned(),
        subtitle: format!("{} faults on held-out seeds", recovery.baseline.len()),
        across: "mean time to restore service (s)".to_owned(),
        parts: vec!["diagnose", "decide", "start"],
        bars,
    })
}
