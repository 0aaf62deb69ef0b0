//! One figure of a sweep in each configuration, as charts show it.

use hms_results::Columns;
use hms_search::Objective;
use hms_study::campaign::Layout;
use hms_trial::ObjectiveKind;

use super::titles;

/// A figure in one configuration. NaN: not measured.
#[derive(Clone, Debug)]
pub(super) struct Mean {
    pub(super) configuration: usize,
    pub(super) value: f64,
    pub(super) interval: [f64; 2],
    /// What it rests on, if that is less than all runs, each to its end.
    pub(super) remark: Option<String>,
}

/// A figure in all configurations.
#[derive(Clone, Debug)]
pub(super) struct Means {
    /// Its name in tables.
    pub(super) column: String,
    pub(super) title: String,
    /// The title with the unit.
    pub(super) axis: String,
    /// Whether a total is divided by a total.
    pub(super) is_of_totals: bool,
    /// The runs of each configuration.
    pub(super) replicates: u32,
    pub(super) all: Vec<Mean>,
}

impl Means {
    /// Reads the table of configurations; `None` if no run has measured the figure.
    pub(super) fn read(column: &str, layout: &Layout, table: &Columns) -> Option<Means> {
        let (title, (factor, unit)) = describe(column);
        let names = table.text("objective")?;
        let rows = Vec::from_iter((0..names.len()).filter(|row| names[*row] == column));

        // Without a failure detector, the time to suspect is only the length of the fault.
        let lacks_detector: Vec<bool> = (names.iter().zip(table.number("count")?))
            .filter(|_| column == ObjectiveKind::SuspicionMean.name())
            .filter(|(name, _)| *name == ObjectiveKind::MonitoredTime.name())
            .map(|(_, monitored_runs)| *monitored_runs == 0.0)
            .collect();

        let mean = |(configuration, row): (usize, &usize)| {
            let is_void = lacks_detector.get(configuration).is_some_and(|lacks| *lacks);
            let cell = |name| {
                table.number(name).filter(|_| !is_void).map_or(f64::NAN, |values| values[*row])
            };
            let [value, low, high] = ["mean", "low", "high"].map(|name| factor * cell(name));

            // Student's interval does not know what is possible. Only a script's figure can be negative.
            let least = if column.starts_with("script.") { f64::NEG_INFINITY } else { 0.0 };
            let most = if unit == "%" && value <= 100.0 { 100.0 } else { f64::INFINITY };
            let is_bound = cell("censored") > 0.0;
            let interval =
                [low, high].map(|end| if is_bound { f64::NAN } else { end.clamp(least, most) });

            let (count, all) = (cell("count"), layout.replicates);
            let lacks_runs =
                (count > 0.0 && count < f64::from(all)).then(|| format!("{count} of {all} runs"));
            let parts = Vec::from_iter(
                is_bound.then(|| "at least".to_owned()).into_iter().chain(lacks_runs),
            );
            Mean {
                configuration,
                value,
                interval,
                remark: (!parts.is_empty()).then(|| parts.join(", ")),
            }
        };
        let configurations = layout.factors.first().map_or(1, |factor| factor.labels.len());
        let all = Vec::from_iter(rows.iter().take(configurations).enumerate().map(mean));

        let pooling = table.text("pooling").unwrap_or_default();
        all.iter().any(|mean| !mean.value.is_nan()).then(|| Means {
            column: column.to_owned(),
            axis: titles::with_unit(&title, unit),
            title,
            is_of_totals: rows
                .iter()
                .any(|row| pooling.get(*row).is_some_and(|name| name == "totals")),
            replicates: layout.replicates,
            all,
        })
    }
}

/// The title of a figure, and the factor and the unit with which a chart shows it.
fn describe(column: &str) -> (String, (f64, &'static str)) {
    let of_load = column.strip_prefix("load.").and_then(|rest| rest.rsplit_once('.'));
    let name = of_load.map_or(column, |(_, objective)| objective);
    match (ObjectiveKind::named(name).map(Objective::from), of_load) {
        (Some(objective), None) => (titles::of_objective(&objective), objective.axis()),
        (Some(objective), Some((load, _))) => {
            (format!("{} of {load}", titles::of_objective(&objective)), objective.axis())
        }
        (None, _) => (titles::of_path(column), (1.0, "")),
    }
}
