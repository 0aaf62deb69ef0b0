//! The faults of the held-out seeds, before and after.

use hms_results::plots::{Bars, Chart, ChartCurve};

use super::YOURS;
use crate::rating::recovery::{Faults, Recovery};

pub(super) fn distribution(recovery: &Recovery, of: fn(&Faults) -> Vec<[f64; 2]>) -> Option<Chart> {
    let sides = [("optimized", of(&recovery.optimized)), (YOURS, of(&recovery.baseline))];
    let longest = sides.iter().flat_map(|side| &side.1).fold(0.0, |most, point| point[0].max(most));
    let curves = sides.map(|(name, points)| {
        let end = [longest, points.last().map_or(0.0, |last| last[1])];
        let points = [[0.0, 0.0]].into_iter().chain(points).chain([end]);
        let points = points.map(|[time, share]| [time, 100.0 * share]).collect();
        ChartCurve { name: name.to_owned(), points, ..ChartCurve::default() }
    });
    (longest > 0.0).then(|| Chart {
        subtitle: "Faults of the held-out seeds. Censored times keep a curve below 100 %"
            .to_owned(),
        across: "time (s)".to_owned(),
        up: "share of the faults (%)".to_owned(),
        curves: curves.into(),
        ..Chart::default()
    })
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
