//! The charts of a sweep: each objective over what varies.
//!
//! Unless the user chooses the [`Axes`], one numeric axis gives lines, two give a heat map, and none
//! gives dots. Whatever else varies gets a line or a map of its own, so nothing is averaged or joined
//! across it.

use std::path::Path;

use hms_machine::format::counted;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_results::Columns;
use hms_results::plots::{CURVE_COLORS, Chart, ChartCurve, HeatMap};
use hms_search::Objective;
use hms_study::campaign::{CONFIGURATIONS, Factor, Layout, SweepError};
use hms_study::presets::JUDGED;
use hms_study::slos;

use super::choice::{Axes, ChartError, Shown, find};
use super::means::{Mean, Means};
use super::{NamedChart, sample, titles};

/// An axis whose ends differ by this factor is logarithmic. It then has two labeled powers of ten.
pub(super) const LOGARITHMIC_FROM: f64 = 100.0;
/// The distance between the dots of one category, which is 1 wide.
const DOT_SPACING: f64 = 0.1;

/// The charts of the campaign's objectives, or else of the main ones. Each is called after its
/// objective, and further ones of the same objective are numbered.
///
/// # Errors
/// [`SweepError`] if the folder cannot be read.
pub fn sweep_charts(folder: &Path) -> Result<Vec<NamedChart>, SweepError> {
    sweep_charts_with(folder, &Axes::default()).map_err(|error| match error {
        ChartError::Sweep(error) => error,
        ChartError::Axis(_) => unreachable!("axes that are left open can be drawn"),
    })
}

/// The same with chosen axes.
pub fn sweep_charts_with(folder: &Path, axes: &Axes) -> Result<Vec<NamedChart>, ChartError> {
    let layout = Layout::read(folder)?;
    let table = Columns::read(&folder.join(CONFIGURATIONS)).map_err(SweepError::from)?;
    let shown =
        |name: &Option<String>| name.as_deref().map(|name| find(name, &layout, &table)).transpose();
    let (across, up) = (shown(&axes.across)?, shown(&axes.up)?);

    let (figures, up) = match up {
        Some(Shown::Figure(means)) => (vec![means], None),
        Some(Shown::Factor(factor)) => (measured(&layout, &table), Some(factor)),
        None => (measured(&layout, &table), None),
    };
    let mut named = Vec::new();
    for means in &figures {
        let charts = match (&across, up) {
            (None, None) => charts_of(means, &layout),
            (Some(Shown::Factor(across)), None) if layout.design.is_some() => {
                vec![sample::scatter(means, across)]
            }
            _ if layout.design.is_some() => {
                let cause = "a sampled sweep has no grid: name one of its settings with --x, and a figure with --y";
                return Err(ChartError::Axis(cause.to_owned()));
            }
            (Some(Shown::Factor(across)), None) => {
                curves(means, across, &others(&layout, &[across]))
            }
            (Some(Shown::Figure(across)), None)
                if across.column == means.column && axes.up.is_none() =>
            {
                continue;
            }
            (Some(Shown::Figure(across)), None) => trade_offs(across, means, &layout),
            (Some(Shown::Factor(across)), Some(up)) if across.path != up.path => {
                heat_maps(means, across, up, &others(&layout, &[across, up]))
            }
            (_, Some(up)) => {
                return Err(ChartError::Axis(format!(
                    "--y {} makes a heat map, which needs something else that the sweep varies after --x",
                    up.path
                )));
            }
        };

        for (number, SweepChart { mut chart, .. }) in (1..).zip(charts) {
            make_logarithmic(&mut chart, axes.are_logarithmic)?;
            let suffix = if number > 1 { format!("-{number}") } else { String::new() };
            // The name of a load may have any letters.
            let name = means
                .column
                .replace(|letter: char| !letter.is_alphanumeric() && letter != '_', "-");
            named.push((name + &suffix, chart));
        }
    }
    if named.is_empty() && matches!(across, Some(Shown::Figure(_))) {
        return Err(ChartError::Axis(
            "--x names the only objective of this sweep: name a figure with --y".to_owned(),
        ));
    }
    Ok(named)
}

/// The figures of a sweep's campaign, or else the main ones.
fn columns(layout: &Layout) -> Vec<&str> {
    if layout.objectives.is_empty() {
        return [hms_trial::ObjectiveKind::RestoreMean.name()]
            .into_iter()
            .chain(JUDGED)
            .chain([slos::SHARE_MET])
            .collect();
    }
    layout.objectives.iter().map(String::as_str).collect()
}

/// Those that any run has measured.
fn measured(layout: &Layout, table: &Columns) -> Vec<Means> {
    columns(layout).into_iter().filter_map(|column| Means::read(column, layout, table)).collect()
}

/// The objectives of a sweep's campaign, or else the main ones.
pub fn sweep_objectives(layout: &Layout) -> Vec<Objective> {
    columns(layout)
        .into_iter()
        .filter_map(Objective::named)
        .filter(|one| one.kind().is_some())
        .collect()
}

fn make_logarithmic(chart: &mut Chart, wanted: [bool; 2]) -> Result<(), ChartError> {
    for axis in (0..2).filter(|axis| wanted[*axis]) {
        let (flag, name) = [("x", &chart.across), ("y", &chart.up)][axis];
        let mut values =
            chart.curves.iter().flat_map(|curve| &curve.points).map(|point| point[axis]);
        let cause = if chart.map.is_some() {
            "a heat map has one cell for each value".to_owned()
        } else if axis == 0 && !chart.ticks.is_empty() {
            format!("{name} has names, and no numbers")
        } else if let Some(value) = values.find(|value| *value <= 0.0) {
            format!("{name} is {value} in a configuration")
        } else {
            continue;
        };
        return Err(ChartError::Axis(format!(
            "--log {flag} cannot be drawn, since {cause}: leave it out"
        )));
    }
    chart.is_logarithmic |= wanted[0];
    chart.is_logarithmic_up = wanted[1];
    Ok(())
}

/// A chart that knows what its points stand for.
#[derive(Clone, Debug)]
pub struct SweepChart {
    /// The chart.
    pub chart: Chart,
    /// The position of each point or tile, with its configuration.
    pub points: Vec<([f64; 2], usize)>,
}

impl SweepChart {
    /// Those of one objective, from the table of configurations; none if no run has measured it.
    pub fn all(objective: &Objective, layout: &Layout, table: &Columns) -> Vec<SweepChart> {
        let means = Means::read(objective.column(), layout, table);
        means.map_or_else(Vec::new, |means| charts_of(&means, layout))
    }

    /// Those of one objective over each setting of a sample; none if the sweep is a grid.
    pub fn scatters(objective: &Objective, layout: &Layout, table: &Columns) -> Vec<SweepChart> {
        let means =
            layout.design.as_ref().and_then(|_| Means::read(objective.column(), layout, table));
        let Some(means) = means else { return Vec::new() };
        layout.factors.iter().map(|setting| sample::scatter(&means, setting)).collect()
    }

    /// Those of one objective against another.
    pub fn against(
        [across, up]: [&Objective; 2],
        layout: &Layout,
        table: &Columns,
    ) -> Vec<SweepChart> {
        let [across, up] =
            [across, up].map(|objective| Means::read(objective.column(), layout, table));
        across.zip(up).map_or_else(Vec::new, |(across, up)| trade_offs(&across, &up, layout))
    }
}

/// The charts of a figure if no axis is chosen.
fn charts_of(means: &Means, layout: &Layout) -> Vec<SweepChart> {
    if let Some(design) = &layout.design {
        return Vec::from_iter(sample::importance(means, design));
    }
    match &numbers_first(layout)[..] {
        [across, up, others @ ..] if up.numbers.is_some() => heat_maps(means, across, up, others),
        [across, others @ ..] => curves(means, across, others),
        [] => {
            let only =
                Factor { path: "configuration".into(), labels: vec!["0".into()], numbers: None };
            curves(means, &only, &[])
        }
    }
}

fn numbers_first(layout: &Layout) -> Vec<&Factor> {
    let mut factors = Vec::from_iter(&layout.factors);
    factors.shared_sort_by_key(|factor| factor.numbers.is_none());
    factors
}

/// The factors that are on no axis.
fn others<'a>(layout: &'a Layout, on_axes: &[&Factor]) -> Vec<&'a Factor> {
    let is_free = |factor: &&Factor| on_axes.iter().all(|taken| taken.path != factor.path);
    layout.factors.iter().filter(is_free).collect()
}

/// A chart of a figure with nothing in it but what is to be said about these `points`.
fn blank(means: &Means, points: &[([f64; 2], usize)]) -> Chart {
    let remark = |(at, configuration): &([f64; 2], usize)| {
        Some((*at, means.all[*configuration].remark.clone()?))
    };
    let remarks = Vec::from_iter(points.iter().filter_map(remark));

    let pooled = if means.is_of_totals { "Totals" } else { "Means" };
    let except = if remarks.is_empty() { "" } else { " unless marked" };
    Chart {
        title: means.title.clone(),
        subtitle: format!(
            "{pooled} of {} each{except}",
            counted(means.replicates as usize, "seed")
        ),
        up: means.axis.clone(),
        remarks,
        ..Chart::default()
    }
}

/// The means that agree in some factors, with the name of these values, in the campaign's order.
fn groups(means: &[Mean], factors: &[&Factor]) -> Vec<(String, Vec<Mean>)> {
    let mut by_labels: SortedMap<Vec<&String>, Vec<Mean>> = SortedMap::new();
    for mean in means {
        let labels = factors.iter().map(|factor| &factor.labels[mean.configuration]);
        by_labels.entry(labels.collect()).or_default().push(mean.clone());
    }
    let mut groups = Vec::from_iter(by_labels.into_values());
    groups.shared_sort_by_key(|group| group[0].configuration);
    groups
        .into_iter()
        .map(|group| (titles::of_values(factors, group[0].configuration), group))
        .collect()
}

/// The distinct values of a factor, numbers in ascending order.
struct Levels {
    labels: Vec<String>,
    /// For each configuration, the position of its value.
    positions: Vec<usize>,
}

impl Levels {
    fn of(factor: &Factor, means: &[Mean]) -> Levels {
        let mut groups =
            Vec::from_iter(groups(means, &[factor]).into_iter().map(|(_, group)| group));
        if let Some((numbers, _)) = &factor.numbers {
            let number = |group: &[Mean]| numbers[group[0].configuration];
            groups.shared_sort_by(|first, second| number(first).total_cmp(&number(second)));
        }
        let mut levels = Levels { labels: Vec::new(), positions: vec![0; means.len()] };
        for (position, group) in groups.iter().enumerate() {
            levels.labels.push(match &factor.numbers {
                Some((numbers, _)) => (numbers[group[0].configuration] as f32).to_string(),
                None => factor.labels[group[0].configuration].clone(),
            });
            group.iter().for_each(|mean| levels.positions[mean.configuration] = position);
        }
        levels
    }
}

/// Lines over numbers, or dots over names. No chart has more curves than there are colors.
fn curves(figure: &Means, across: &Factor, others: &[&Factor]) -> Vec<SweepChart> {
    let means = &figure.all;
    let levels = Levels::of(across, means);
    let numbers = across.numbers.as_ref().map(|(numbers, _)| numbers);
    let [least, most] = range(numbers.into_iter().flatten().copied());
    let mut charts = Vec::new();
    for together in groups(means, others).chunks_mut(CURVE_COLORS.len()) {
        let middle = (together.len() - 1) as f64 / 2.0;
        let mut curves = Vec::new();
        let mut points = Vec::new();
        for (place, (name, group)) in together.iter_mut().enumerate() {
            group.shared_sort_by_key(|mean| levels.positions[mean.configuration]);
            let x = |configuration: usize| match numbers {
                Some(numbers) => numbers[configuration],
                None => {
                    levels.positions[configuration] as f64 + DOT_SPACING * (place as f64 - middle)
                }
            };
            points.extend(
                group.iter().map(|mean| ([x(mean.configuration), mean.value], mean.configuration)),
            );
            curves.push(ChartCurve {
                name: if others.is_empty() { "mean".to_owned() } else { name.clone() },
                points: group.iter().map(|mean| [x(mean.configuration), mean.value]).collect(),
                interval: group.iter().map(|mean| mean.interval).collect(),
                dots: numbers.is_none(),
                marked: true,
                ..ChartCurve::default()
            });
        }
        let blank = blank(figure, &points);
        let chart = Chart {
            subtitle: format!("{}, with their 95 % intervals", blank.subtitle),
            across: titles::of_factor(across),
            ticks: if numbers.is_some() { Vec::new() } else { levels.labels.clone() },
            is_logarithmic: least > 0.0 && most >= LOGARITHMIC_FROM * least,
            curves,
            ..blank
        };
        charts.push(SweepChart { chart, points });
    }
    charts
}

/// One figure against another. A line follows the first numeric axis; without one, there are dots.
fn trade_offs(across: &Means, up: &Means, layout: &Layout) -> Vec<SweepChart> {
    let along = layout.factors.iter().find(|factor| factor.numbers.is_some());
    let levels = along.map(|along| Levels::of(along, &up.all));
    let position = |mean: &Mean| [across.all[mean.configuration].value, mean.value];

    // A point rests on both of its figures.
    let mut both = up.clone();
    for (mean, other) in both.all.iter_mut().zip(&across.all) {
        if let Some(remark) = other.remark.as_ref().filter(|one| Some(*one) != mean.remark.as_ref())
        {
            let own = mean.remark.take().map_or_else(String::new, |own| format!("; y: {own}"));
            mean.remark = Some(format!("x: {remark}{own}"));
        }
    }

    let mut charts = Vec::new();
    let free = others(layout, along.as_slice());
    for together in groups(&up.all, &free).chunks_mut(CURVE_COLORS.len()) {
        let (mut curves, mut points) = (Vec::new(), Vec::new());
        for (name, group) in together {
            group.shared_sort_by_key(|mean| {
                levels.as_ref().map(|own| own.positions[mean.configuration])
            });
            points.extend(group.iter().map(|mean| (position(mean), mean.configuration)));
            curves.push(ChartCurve {
                name: if free.is_empty() { "mean".to_owned() } else { name.clone() },
                points: group.iter().map(position).collect(),
                interval: group.iter().map(|mean| mean.interval).collect(),
                interval_across: group
                    .iter()
                    .map(|mean| across.all[mean.configuration].interval)
                    .collect(),
                dots: along.is_none(),
                marked: true,
                ..ChartCurve::default()
            });
        }

        let blank = blank(&both, &points);
        let following = along.map_or_else(String::new, |along| {
            format!("; along {}", along.path.split_once('.').map_or("", |(_, key)| key))
        });
        let chart = Chart {
            subtitle: format!("{}, with their 95 % intervals{following}", blank.subtitle),
            across: across.axis.clone(),
            curves,
            ..blank
        };
        charts.push(SweepChart { chart, points });
    }
    charts
}

/// A map for each combination of the `others`. All have the same scale of colors.
fn heat_maps(figure: &Means, across: &Factor, up: &Factor, others: &[&Factor]) -> Vec<SweepChart> {
    let means = &figure.all;
    let columns = Levels::of(across, means);
    let rows = Levels::of(up, means);
    let range = range(means.iter().map(|mean| mean.value));
    let mut charts = Vec::new();
    for (name, group) in groups(means, others) {
        let mut values = vec![vec![f64::NAN; columns.labels.len()]; rows.labels.len()];
        let mut points = Vec::new();
        for Mean { configuration, value, .. } in group {
            let row = rows.positions[configuration];
            let column = columns.positions[configuration];
            values[row][column] = value;
            points.push(([column as f64, row as f64], configuration));
        }
        let blank = blank(figure, &points);
        let chart = Chart {
            title: if others.is_empty() {
                blank.title.clone()
            } else {
                format!("{}: {name}", blank.title)
            },
            across: titles::of_factor(across),
            up: titles::of_factor(up),
            ticks: columns.labels.clone(),
            map: Some(HeatMap { name: blank.up.clone(), rows: rows.labels.clone(), values, range }),
            ..blank
        };
        charts.push(SweepChart { chart, points });
    }
    charts
}

/// The least and the greatest; NaN without any number.
fn range(values: impl Iterator<Item = f64>) -> [f64; 2] {
    values.fold([f64::NAN; 2], |[least, most], value| [least.min(value), most.max(value)])
}
