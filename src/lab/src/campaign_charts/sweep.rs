//! The charts of a sweep: each objective over what varies.
//!
//! One numeric axis gives lines, two give a heat map, and none gives dots. Whatever else varies gets
//! a line or a map of its own, so nothing is averaged or joined across it.

use std::path::Path;

use hms_machine::format::counted;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_results::Columns;
use hms_results::plots::{CURVE_COLORS, Chart, ChartCurve, HeatMap};
use hms_search::Objective;
use hms_study::campaign::{CONFIGURATIONS, Factor, Layout, SweepError};
use hms_study::noticed::RESTORE_MEAN;
use hms_study::presets::JUDGED;
use hms_study::slos;

use super::{NamedChart, titles};

/// An axis whose ends differ by this factor is logarithmic. It then has two labeled powers of ten.
const LOGARITHMIC_FROM: f64 = 100.0;
/// The distance between the dots of one category, which is 1 wide.
const DOT_SPACING: f64 = 0.1;

/// An objective in one configuration, as a chart shows it. NaN: not measured.
#[derive(Clone, Copy)]
struct Mean {
    configuration: usize,
    value: f64,
    interval: [f64; 2],
}

/// The charts of the campaign's objectives, or else of the main ones. Each is called after its
/// objective, and further ones of the same objective are numbered.
///
/// # Errors
/// [`SweepError`] if the folder cannot be read.
pub fn sweep_charts(folder: &Path) -> Result<Vec<NamedChart>, SweepError> {
    let layout = Layout::read(folder)?;
    let table = Columns::read(&folder.join(CONFIGURATIONS))?;
    let mut named = Vec::new();
    for objective in sweep_objectives(&layout) {
        for (number, SweepChart { chart, .. }) in
            (1..).zip(SweepChart::all(&objective, &layout, &table))
        {
            let suffix = if number > 1 { format!("-{number}") } else { String::new() };
            named.push((format!("{}{suffix}", objective.column()), chart));
        }
    }
    Ok(named)
}

/// The objectives of a sweep's campaign, or else the main ones.
pub fn sweep_objectives(layout: &Layout) -> Vec<Objective> {
    let mut names = Vec::from_iter(layout.objectives.iter().map(|objective| objective.name));
    if names.is_empty() {
        names.extend([RESTORE_MEAN].into_iter().chain(JUDGED).chain([slos::SHARE_MET]));
    }
    names.into_iter().filter_map(Objective::named).collect()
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
        let mut means = means_of(objective, table);
        means.truncate(layout.factors.first().map_or(1, |factor| factor.labels.len()));
        if means.iter().all(|mean| mean.value.is_nan()) {
            return Vec::new();
        }
        charts_of(objective, &means, layout)
    }
}

/// The rows of an objective, which are in the order of the configurations.
fn means_of(objective: &Objective, table: &Columns) -> Vec<Mean> {
    let (factor, unit) = objective.axis();
    let names = table.text("objective").unwrap_or_default();
    let rows = (0..names.len()).filter(|row| names[*row] == objective.column());
    let mean = |(configuration, row): (usize, usize)| {
        let [value, low, high] = ["mean", "low", "high"]
            .map(|column| table.number(column).map_or(f64::NAN, |values| factor * values[row]));
        // Student's interval does not know what is possible.
        let most = if unit == "%" && value <= 100.0 { 100.0 } else { f64::INFINITY };
        Mean { configuration, value, interval: [low, high].map(|end| end.clamp(0.0, most)) }
    };
    rows.enumerate().map(mean).collect()
}

fn charts_of(objective: &Objective, means: &[Mean], layout: &Layout) -> Vec<SweepChart> {
    let title = titles::of_objective(objective);
    let blank = Chart {
        up: titles::with_unit(&title, objective.axis().1),
        title,
        subtitle: format!("Means of {} each", counted(layout.replicates as usize, "seed")),
        ..Chart::default()
    };
    let mut factors = Vec::from_iter(&layout.factors);
    factors.shared_sort_by_key(|factor| factor.numbers.is_none());
    match &factors[..] {
        [across, up, others @ ..] if up.numbers.is_some() => {
            heat_maps(means, across, up, others, &blank)
        }
        [across, others @ ..] => curves(means, across, others, &blank),
        [] => {
            let only =
                Factor { path: "configuration".into(), labels: vec!["0".into()], numbers: None };
            curves(means, &only, &[], &blank)
        }
    }
}

/// The means that agree in some factors, with the name of these values, in the campaign's order.
fn groups(means: &[Mean], factors: &[&Factor]) -> Vec<(String, Vec<Mean>)> {
    let mut by_labels: SortedMap<Vec<&String>, Vec<Mean>> = SortedMap::new();
    for mean in means {
        let labels = factors.iter().map(|factor| &factor.labels[mean.configuration]);
        by_labels.entry(labels.collect()).or_default().push(*mean);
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
fn curves(means: &[Mean], across: &Factor, others: &[&Factor], blank: &Chart) -> Vec<SweepChart> {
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
        let chart = Chart {
            subtitle: format!("{}, with their 95 % intervals", blank.subtitle),
            across: titles::of_factor(across),
            ticks: if numbers.is_some() { Vec::new() } else { levels.labels.clone() },
            is_logarithmic: least > 0.0 && most >= LOGARITHMIC_FROM * least,
            curves,
            ..blank.clone()
        };
        charts.push(SweepChart { chart, points });
    }
    charts
}

/// A map for each combination of the `others`. All have the same scale of colors.
fn heat_maps(
    means: &[Mean],
    across: &Factor,
    up: &Factor,
    others: &[&Factor],
    blank: &Chart,
) -> Vec<SweepChart> {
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
            ..blank.clone()
        };
        charts.push(SweepChart { chart, points });
    }
    charts
}

/// The least and the greatest; NaN without any number.
fn range(values: impl Iterator<Item = f64>) -> [f64; 2] {
    values.fold([f64::NAN; 2], |[least, most], value| [least.min(value), most.max(value)])
}
