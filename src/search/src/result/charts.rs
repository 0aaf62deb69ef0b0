//! The plots of a report, from the data that the app shows too.

use hms_results::plots::{Bars, Chart, ChartCurve, Format, Tone, draw_bars, draw_chart};

use super::folder::History;
use crate::goals::objective::Objective;
use crate::rating::recovery::{Faults, Recovery};
use crate::stages::answer::SearchResult;

/// The file and the title of each plot that a search can have.
pub(crate) const PLOTS: [(&str, &str); 5] = [
    ("convergence.svg", "Convergence"),
    ("front.svg", "Pareto front"),
    ("detection.svg", "Time to detect"),
    ("restoration.svg", "Time to restore service"),
    ("phases.svg", "Where the time goes"),
];
const YOURS: &str = "your settings";

/// The [`PLOTS`] as SVG; `None` for those that would show nothing.
pub(crate) fn draw(result: &SearchResult, history: Option<&History>) -> [Option<Vec<u8>>; 5] {
    let title = |plot: usize| format!("{}: {}", result.scenario, PLOTS[plot].1);
    let svg = |plot, chart: Option<Chart>| {
        Some(draw_chart(&Chart { title: title(plot), ..chart? }, Format::Svg, Tone::Light))
    };
    let recovery = &result.recovery;
    let bars = |bars| draw_bars(&Bars { title: title(4), ..bars }, Format::Svg, Tone::Light);
    [
        svg(0, history.map(convergence)),
        svg(1, front(result)),
        svg(2, distribution(recovery, Faults::detection_curve)),
        svg(3, distribution(recovery, Faults::restore_curve)),
        phases(recovery).map(bars),
    ]
}

fn axis_name(objective: &Objective) -> String {
    let name = objective.label().to_owned();
    match objective.axis().1 {
        "" => name,
        unit => format!("{name} ({unit})"),
    }
}

fn curve(name: &str, points: impl Iterator<Item = [f64; 2]>, dots: bool) -> ChartCurve {
    ChartCurve { name: name.to_owned(), points: points.collect(), dots }
}

fn convergence(history: &History) -> Chart {
    let objective = &history.objectives[0];
    let point = |generation: usize, value: f64| [generation as f64, objective.axis().0 * value];
    let generations = || history.generations.iter().enumerate();
    Chart {
        subtitle: "Means over the same search seeds in all generations".to_owned(),
        across: "generation".to_owned(),
        up: axis_name(objective),
        curves: vec![
            curve("best candidate", generations().map(|(at, one)| point(at, one.best[0])), false),
            curve(YOURS, generations().map(|(at, one)| point(at, one.baseline[0])), false),
        ],
        ..Chart::default()
    }
}

/// The front in the first two objectives.
fn front(result: &SearchResult) -> Option<Chart> {
    let [up, across, ..] = result.confirmation.outcomes.as_slice() else { return None };
    if result.front_baseline.is_empty() {
        return None;
    }
    let (up, across) = (&up.objective, &across.objective);
    let point = |values: &[f64]| [across.axis().0 * values[1], up.axis().0 * values[0]];
    let points = |chosen| {
        result.front.iter().filter(move |one| one.chosen == chosen).map(|one| point(&one.values))
    };
    Some(Chart {
        subtitle: "Means over the validation seeds".to_owned(),
        across: axis_name(across),
        up: axis_name(up),
        curves: vec![
            curve("front", points(false), true),
            curve(YOURS, [point(&result.front_baseline)].into_iter(), true),
            curve("chosen", points(true), true),
        ],
        ..Chart::default()
    })
}

fn distribution(recovery: &Recovery, of: fn(&Faults) -> Vec<[f64; 2]>) -> Option<Chart> {
    let sides = [("optimized", of(&recovery.optimized)), (YOURS, of(&recovery.baseline))];
    let longest = sides.iter().flat_map(|side| &side.1).fold(0.0, |most, one| one[0].max(most));
    let curves = sides.map(|(name, points)| {
        let end = [longest, points.last().map_or(0.0, |last| last[1])];
        let points = [[0.0, 0.0]].into_iter().chain(points).chain([end]);
        curve(name, points.map(|[time, share]| [time, 100.0 * share]), false)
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

fn phases(recovery: &Recovery) -> Option<Bars> {
    let mut bars = Vec::new();
    for (before, after) in recovery.baseline.phases().into_iter().zip(recovery.optimized.phases()) {
        if before.1.iter().chain(&after.1).any(|time| *time > 0.0) {
            bars.push((format!("{}: before", before.0), before.1.to_vec()));
            bars.push(("after".to_owned(), after.1.to_vec()));
        }
    }
    (!bars.is_empty()).then(|| Bars {
        title: String::new(),
        subtitle: format!("{} faults on held-out seeds", recovery.baseline.len()),
        across: "mean time to restore service (s)".to_owned(),
        parts: vec!["detect", "decide", "start"],
        bars,
    })
}
