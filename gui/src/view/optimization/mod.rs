//! A search as its page shows it, whether a scenario or a campaign has stated it.

mod family;
mod outcome;
mod plan;
mod plane;

use std::path::Path;
use std::sync::Arc;

pub use family::Family;
use hms_inputs::Inputs;
use hms_results::plots::{Chart, ChartCurve, CurveRole};
use hms_search::charts::{Charts, OfFault, axis_name};
use hms_search::folder::{self, StoredResult};
use hms_search::summary::Summary;
use hms_search::{Launch, NoRecommendation, Objective, Recovery};
use hms_trial::ObjectiveKind;
pub use outcome::{Advice, Line, Outcome, Table};
pub use plan::{Plan, Progress, rough_time};
pub use plane::{Click, Dot, Plane};

use super::draft::quoted;
use super::search::{Search, Turn, Winner};
use crate::figures::with_unit;

/// What the folder of a search holds.
#[derive(Clone, Debug)]
pub struct Optimization {
    /// Its tables and stack files.
    pub search: Arc<Search>,
    /// Whether a campaign file has stated it.
    pub is_campaign: bool,
    /// The scenario with the baseline, if it is known.
    pub inputs: Option<Inputs>,
    /// What it was asked for, if its folder has that.
    pub launch: Option<Launch>,
    /// The times to restore service, and those to detect: of all faults, and of each name.
    pub faults: [Vec<OfFault>; 2],
    /// The charts of each objective.
    pub objectives: Vec<ObjectiveCharts>,
    /// Its candidates by generation; `None` if its tables lack their parents.
    pub family: Option<Family>,
    /// Each objective against the next; empty with one objective, and until the search has ended.
    pub planes: Vec<Plane>,
    /// The result, once the search has ended. It may have only a summary instead.
    pub result: Option<StoredResult>,
    /// The verdict in words, once the search has ended.
    pub outcome: Option<Outcome>,
    /// What to try if the search has ended without a confirmed gain.
    pub next_steps: Vec<String>,
    /// A sentence for each file that cannot be read.
    pub damage: Vec<String>,
}

/// The charts of one objective, as the report has them.
#[derive(Clone, Debug)]
pub struct ObjectiveCharts {
    /// Its column.
    pub column: String,
    /// Its name and unit on an axis.
    pub axis_name: String,
    /// The factor from its values to those of the charts.
    pub factor: f64,
    /// The best candidate over the trials.
    pub convergence: Chart,
    /// Whether that is in percent of the baseline.
    pub is_relative: bool,
    /// The curve of each recommended change, in their order.
    pub curves: Vec<Chart>,
    /// The texts of these changes.
    pub changes: Vec<String>,
}

/// A column's name for people, within a sentence: `time to restore service`.
pub fn label(column: &str) -> String {
    match ObjectiveKind::named(column) {
        Some(ObjectiveKind::OverheadCpu) => "CPU overhead".to_owned(),
        Some(ObjectiveKind::Restarts) => "recovery actions per run".to_owned(),
        Some(ObjectiveKind::SuspicionMean) => "time to suspect".to_owned(),
        Some(ObjectiveKind::WastedWork) => "busy time held by abandoned requests".to_owned(),
        _ => Objective::named(column)
            .map_or(column.to_owned(), |known| known.phrase())
            .replace('_', " "),
    }
}

/// The name of an axis, and the text of its ticks. A unit of several words stands in the name.
pub fn axis(search: &Search, column: &str) -> (String, impl Fn(f64) -> String) {
    let unit =
        Objective::named(column).map(|known| known.axis().1).filter(|unit| unit.contains(' '));
    let unit = unit.map_or_else(String::new, |unit| format!(" {unit}"));
    (label(column) + &unit, move |value| value_text(search, column, value).replace(&unit, ""))
}

/// A value of a column of a search, with its unit.
fn value_text(search: &Search, column: &str, value: f64) -> String {
    let unit = search.history.notes.get(column).map_or("", |note| &note.unit);
    Objective::named(column).map_or_else(|| with_unit(value, unit), |known| known.text(value))
}

impl Optimization {
    /// Reads what can be read of the folder of a search. `inputs` are those of one that runs here.
    pub fn read(path: &Path, inputs: Option<&Inputs>) -> Optimization {
        let (charts, mut unreadable) = Charts::salvage(path);
        let result = StoredResult::without_recovery(path).map_err(|error| unreadable.push(error));
        let result = (result.unwrap_or_default())
            .map(|result| StoredResult { recovery: charts.recovery.clone(), ..result });
        let launch = Launch::read(path).map_err(|error| unreadable.push(error)).unwrap_or_default();
        let mut damage: Vec<String> = unreadable.iter().map(damage_text).collect();
        let summary = Summary::read(path).map_err(|error| damage.push(error.to_string()));

        let search = Search::read(path, summary.unwrap_or_default());
        // The form's search with constraints has a campaign too.
        let has_form = launch.as_ref().is_some_and(|launch| !launch.request.constraints.is_empty());
        let is_campaign = !has_form && path.join("campaign.toml").is_file();
        let objectives = by_objective(&charts, &search);
        let outcome = match &result {
            Some(result) => Some(Outcome::of(result, &search)),
            None if folder::has_ended(path) && !path.join(hms_search::RESULT_FILE).is_file() => {
                Outcome::of_summary(&search)
            }
            None => None,
        };
        let columns = Vec::from_iter(objectives.iter().map(|charts| charts.column.as_str()));
        let plane = |up| Plane::of(&search, &columns, up, result.as_ref());
        let next_steps = match (&result, &launch) {
            (Some(result), _) if is_campaign => result.findings.next_steps.clone(),
            (Some(result), Some(launch)) if !result.verdict.finding.is_confirmed() => {
                super::advice::next_steps(launch)
            }
            _ => Vec::new(),
        };
        Optimization {
            next_steps,
            family: charts.evolution.map(|evolution| Family::of(evolution, charts.objectives)),
            inputs: inputs.or(launch.as_ref().map(|launch| &launch.inputs)).cloned(),
            faults: [charts.restorations, charts.detections],
            planes: (0..columns.len()).filter_map(plane).collect(),
            search: Arc::new(search),
            launch,
            is_campaign,
            objectives,
            result,
            outcome,
            damage,
        }
    }

    /// The command that continues the search, or else repeats it from the inputs in its folder. That
    /// leaves the folder as it is, with any pick of the user.
    pub fn command_line(&self) -> Option<String> {
        let folder = std::path::absolute(&self.search.folder).ok()?;
        self.launch.as_ref()?;
        if self.outcome.is_none() && self.damage.is_empty() {
            return Some(format!("hms evolve {}", quoted(&folder)));
        }

        let name = format!("{}-again", folder.file_name()?.display());
        let out = folder.with_file_name(name);
        Some(format!("hms evolve {} --out {}", quoted(&folder), quoted(&out)))
    }

    /// The result, if it recommends changes.
    pub fn confirmed(&self) -> Option<&StoredResult> {
        self.result.as_ref().filter(|result| result.verdict.finding.is_confirmed())
    }

    /// The stack files that can be run and exported, the recommended one first.
    pub fn stacks(&self) -> &[Winner] {
        self.outcome.as_ref().map_or(&[], |outcome| &outcome.stacks)
    }

    /// What charts call the settings with which the search began.
    pub fn baseline(&self) -> &'static str {
        if self.is_campaign { "baseline" } else { "your settings" }
    }

    /// The chart of a Pareto front. Its first curve has the points of the `plane`, in their order.
    pub fn front_chart(&self, plane: &Plane) -> Chart {
        let [across, up] = [&plane.across, &plane.up].map(|column| {
            let charts = self.objectives.iter().find(|charts| charts.column == *column);
            charts.expect("a plane has two of the objectives")
        });
        let dots = |name: &str, role, points: Vec<[f64; 2]>| ChartCurve {
            name: name.to_owned(),
            points: points.iter().map(|[x, y]| [across.factor * x, up.factor * y]).collect(),
            dots: true,
            role,
            ..ChartCurve::default()
        };

        let remark = |([x, y], column): &([f64; 2], String)| {
            ([across.factor * x, up.factor * y], format!("{}: at least", label(column)))
        };

        let front = plane.front.iter().map(|dot| dot.at).collect();
        let others = [
            dots(self.baseline(), CurveRole::Baseline, plane.baseline.into_iter().collect()),
            dots("chosen", CurveRole::Result, plane.chosen.into_iter().collect()),
        ];
        let mut curves = vec![dots("Pareto front", CurveRole::Data, front)];
        curves.extend(others.into_iter().filter(|curve| !curve.points.is_empty()));
        Chart {
            title: "Pareto front".to_owned(),
            subtitle: "Each point on the same validation seeds".to_owned(),
            across: across.axis_name.clone(),
            up: up.axis_name.clone(),
            curves,
            remarks: plane.bounds.iter().map(remark).collect(),
            ..Chart::default()
        }
    }

    /// The faults of the held-out seeds before and after, if changes are recommended.
    pub fn recovery(&self) -> Option<&Recovery> {
        self.confirmed()?.recovery.as_ref()
    }
}

fn damage_text(error: &NoRecommendation) -> String {
    let NoRecommendation::Unreadable { path, cause } = error else { return error.to_string() };
    format!("{} cannot be read: {cause}.", path.file_name().unwrap_or_default().display())
}

fn by_objective(charts: &Charts, search: &Search) -> Vec<ObjectiveCharts> {
    let event = |turn: &Turn| (search.trials_after(turn.generation - 1.0), turn.what.clone());
    let of = |(at, objective): (usize, &Objective)| ObjectiveCharts {
        column: objective.column().to_owned(),
        axis_name: axis_name(objective),
        factor: objective.axis().0,
        convergence: Chart {
            events: search.turns.iter().map(event).collect(),
            ..charts.convergence[at].clone()
        },
        is_relative: charts.is_relative[at],
        changes: charts.curves.iter().map(|(text, _)| text.clone()).collect(),
        curves: charts.curves.iter().map(|(_, curves)| curves[at].clone()).collect(),
    };
    charts.objectives.iter().enumerate().map(of).collect()
}
