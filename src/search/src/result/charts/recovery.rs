//! The faults of the held-out seeds, before and after.

use hms_machine::statistics::{mean, wilson_interval};
use hms_results::export::Sheet;
use hms_results::plots::{BASELINE_COLOR, Bars, Chart, ChartCurve};
use hms_study::units::time_text;

use super::YOURS;
use crate::rating::recovery::{Faults, Recovery, Times};

/// The standard errors on either side of a 95 % interval.
const Z_95: f64 = 1.96;
/// The place of the color of the line at 100 %.
const CEILING_COLOR: usize = 6;

/// Which time of a fault is meant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Time {
    /// Until service is restored.
    #[default]
    Restore,
    /// Until it is detected.
    Detect,
}

/// The recovery from the faults of one name, or from all.
#[derive(Clone, Debug)]
pub struct OfFault {
    /// That name; `None` for all.
    pub name: Option<String>,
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

    /// What has happened when it ends, and what that means.
    fn end(self) -> (&'static str, &'static str) {
        match self {
            Time::Restore => ("restored", "the last failed, stalled or fallback request"),
            Time::Detect => ("detected", "the first alarm"),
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
        Some(Chart { subtitle: format!("The faults of {run}, with the 95 % band"), ..chart })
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
fn distribution(sides: &[Side<'_>], time: Time) -> Option<Chart> {
    let baseline = (YOURS, BASELINE_COLOR, &sides.first()?.2.baseline);
    let all = sides.iter().map(|(name, color, recovery)| (*name, *color, &recovery.optimized));
    let (ended, meaning) = time.end();
    let (mut curves, mut rows) = (Vec::new(), Vec::new());
    for (name, color, faults) in all.chain([baseline]).filter(|(.., faults)| !faults.is_empty()) {
        let times = faults.0.iter().filter_map(|fault| Some((name, fault, time.of(fault)?)));
        let count = times.clone().count();
        let over = times.clone().filter(|(.., (_, is_bound))| !is_bound).count();
        rows.extend(times);

        let steps = match time {
            Time::Restore => faults.restore_curve(),
            Time::Detect => faults.detection_curve(),
        };
        let mut curve = ChartCurve {
            name: format!("{name}: {over} of {count} {ended}"),
            color: Some(color),
            ..ChartCurve::default()
        };
        for [seconds, share] in [[0.0, 0.0]].into_iter().chain(steps) {
            let (low, high) = wilson_interval(share, count.max(1) as f64, Z_95);
            curve.points.push([seconds, 100.0 * share]);
            curve.interval.push([100.0 * low, 100.0 * high]);
        }
        curves.push(curve);
    }

    // A fault that was not overcome has taken at least until the end of its run.
    let longest = rows.iter().fold(0.0, |most, (.., (seconds, _))| seconds.max(most));
    let mut is_complete = false;
    for curve in &mut curves {
        let last = curve.points.len() - 1;
        is_complete |= curve.points[last][1] == 100.0;
        curve.points.push([longest, curve.points[last][1]]);
        curve.interval.push(curve.interval[last]);
    }
    // An axis that ended with the highest curve would make that look complete.
    curves.extend((!is_complete).then(|| ChartCurve {
        name: "100 %, for scale".to_owned(),
        points: vec![[0.0, 100.0], [longest, 100.0]],
        color: Some(CEILING_COLOR),
        ..ChartCurve::default()
    }));

    let seed = |fault: &Times| fault.origin.map(|origin| origin.seed.to_string());
    let sheet = Sheet::default()
        .texts("stack", rows.iter().map(|(name, ..)| Some(*name)))
        .texts("fault", rows.iter().map(|(_, fault, _)| Some(fault.label())))
        .texts("seed", rows.iter().map(|(_, fault, _)| seed(fault)))
        .numbers("time (s)", rows.iter().map(|(.., (seconds, _))| Some(*seconds)))
        .numbers("censored", rows.iter().map(|(.., (_, is_bound))| Some(f64::from(*is_bound))));
    (longest > 0.0).then(|| Chart {
        title: time.title().to_owned(),
        subtitle: format!("Held-out faults, with 95 % bands. A time ends with {meaning}"),
        across: "time (s)".to_owned(),
        up: format!("faults {ended} (%)"),
        curves,
        measurements: Some(sheet),
        ..Chart::default()
    })
}

/// The times of all faults, and then those of each name if there are several.
pub(super) fn by_fault(sides: &[Side<'_>], time: Time) -> Vec<OfFault> {
    let names = sides.first().map(|(.., recovery)| recovery.names()).unwrap_or_default();
    let has_several = names.len() > 1;
    let of_name = |name: Option<String>| {
        let part = |recovery: &Recovery| match &name {
            Some(name) => recovery.of(name),
            None => recovery.clone(),
        };
        let parts = Vec::from_iter(sides.iter().map(|(.., recovery)| part(recovery)));
        let sides =
            Vec::from_iter(sides.iter().zip(&parts).map(|(side, faults)| (side.0, side.1, faults)));
        let mut chart = distribution(&sides, time)?;

        let [before, after] =
            [&parts[0].baseline, &parts[0].optimized].map(|faults| time.mean_text(faults));
        let price = name.as_ref().and_then(|name| parts[0].price(name));
        let is_slower = time == Time::Restore && price.is_some();
        let remark = if is_slower { ", slower" } else { "" };
        let means = format!("{} → {}{remark}", before?, after?);
        chart.subtitle = format!("Mean per fault: {means}. {}", chart.subtitle);
        if let Some(name) = name.as_ref().filter(|_| has_several) {
            chart.title += &format!(" ({name})");
        }
        Some(OfFault { name, means, is_slower, chart })
    };
    let all = has_several.then_some(None);
    all.into_iter().chain(names.into_iter().map(Some)).filter_map(of_name).collect()
}

/// Where the time to restore service goes, by named fault; `None` if users noticed no fault.
pub fn phases(recovery: &Recovery) -> Option<Bars> {
    let mut bars = Vec::new();
    for (before, after) in recovery.baseline.phases().into_iter().zip(recovery.optimized.phases()) {
        if before.1.iter().chain(&after.1).any(|time| *time > 0.0) {
            let Recovery { baseline, optimized } = recovery.of(&before.0);
            let [was, is] = [baseline, optimized].map(|faults| faults.unrestored_remark());
            bars.push((format!("{}: before{was}", before.0), before.1.to_vec()));
            bars.push((format!("after{is}"), after.1.to_vec()));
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
