//! The charts of a sampled sweep: which settings matter, and a figure over one of them.

use hms_machine::format::counted;
use hms_results::plots::{Chart, ChartCurve};
use hms_study::campaign::{Design, Factor};
use hms_study::sensitivity::{Importance, Share};

use super::means::Means;
use super::sweep::{LOGARITHMIC_FROM, SweepChart};
use super::titles;

/// The distance of each effect's dot from the middle of its setting, which is 1 wide.
const OFFSET: f64 = 0.08;

/// The effects of the settings on a figure, the most important first; none if they are not known.
pub(super) fn importance(means: &Means, design: &Design) -> Option<SweepChart> {
    let found = design.importance(|configuration| Some(means.all.get(configuration)?.value));
    let curve = |name: &str, offset: f64, effect: fn(&Importance) -> Share| {
        let shares = Vec::from_iter(found.iter().map(|(_, importance)| effect(importance)));
        let points = shares
            .iter()
            .enumerate()
            .map(|(at, share)| [at as f64 + offset, 100.0 * share.estimate]);
        ChartCurve {
            name: name.to_owned(),
            points: points.collect(),
            interval: shares.iter().map(|share| [100.0 * share.low, 100.0 * share.high]).collect(),
            dots: true,
            marked: true,
            ..ChartCurve::default()
        }
    };

    let chart = Chart {
        title: format!("{}: which settings matter", means.title),
        subtitle: format!(
            "{} with {} each; 95 % intervals",
            counted(means.all.len(), "point"),
            counted(means.replicates as usize, "seed")
        ),
        across: "Setting".to_owned(),
        up: "Share of the variance (%)".to_owned(),
        ticks: found.iter().map(|(path, _)| titles::of_path(path)).collect(),
        curves: vec![
            curve("first-order effect", -OFFSET, |found| found.first_order),
            curve("total effect", OFFSET, |found| found.total),
        ],
        ..Chart::default()
    };
    (!found.is_empty()).then(|| SweepChart { chart, points: Vec::new() })
}

/// A dot for each configuration, over one setting.
pub(super) fn scatter(means: &Means, across: &Factor) -> SweepChart {
    let mut ticks = if across.numbers.is_some() { Vec::new() } else { across.labels.clone() };
    ticks.sort();
    ticks.dedup();
    let position = |configuration: usize| match &across.numbers {
        Some((numbers, _)) => numbers[configuration],
        None => ticks.partition_point(|tick| *tick < across.labels[configuration]) as f64,
    };
    let measured = means.all.iter().filter(|mean| mean.value.is_finite());
    let points = Vec::from_iter(
        measured.map(|mean| ([position(mean.configuration), mean.value], mean.configuration)),
    );

    let positions = || points.iter().map(|([at, _], _)| *at);
    let (least, most) = (positions().fold(f64::MAX, f64::min), positions().fold(0.0, f64::max));
    let chart = Chart {
        title: means.title.clone(),
        subtitle: "Each dot is a point of the sample; the other settings vary too".to_owned(),
        across: titles::of_factor(across),
        up: means.axis.clone(),
        is_logarithmic: least > 0.0 && most >= LOGARITHMIC_FROM * least,
        curves: vec![ChartCurve {
            name: "points".to_owned(),
            points: points.iter().map(|(at, _)| *at).collect(),
            dots: true,
            ..ChartCurve::default()
        }],
        ticks: ticks.clone(),
        ..Chart::default()
    };
    SweepChart { chart, points }
}
