//! A search as the Optimize page shows it, whether a scenario or a campaign has stated it.

mod family;
mod outcome;
mod plan;
mod plane;

use std::error::Error;
use std::path::Path;
use std::sync::Arc;

pub use family::Family;
use hms_inputs::Inputs;
use hms_results::plots::{Chart, ChartCurve, CurveRole};
use hms_search::charts::{Charts, OfFault};
use hms_search::folder::{self, StoredResult};
use hms_search::{Launch, Objective, Recovery};
use hms_trial::ObjectiveKind;
pub use outcome::{Advice, Line, Outcome, Table};
pub use plan::{Plan, Progress, rough_time};
pub use plane::{Click, Dot, Plane};

use super::search::{Search, Winner, title};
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
    /// What it was asked for, unless a campaign states that.
    pub launch: Option<Launch>,
    /// The distributions of the times to detect and to restore service.
    pub distributions: [Option<Chart>; 2],
    /// The times to restore service after each named fault, and those to detect it.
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
}

/// The charts of one objective, as the report has them.
#[derive(Clone, Debug)]
pub struct ObjectiveCharts {
    /// Its column.
    pub column: String,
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
    /// Reads a folder that has the tables of a search. `inputs` are those of one that runs here.
    ///
    /// # Errors
    /// If a file is damaged.
    pub fn read(path: &Path, inputs: Option<&Inputs>) -> Result<Optimization, Box<dyn Error>> {
        let search = Search::read(path)?;
        let is_campaign = path.join("campaign.toml").is_file();
        let charts = Charts::read(path)?;
        let objectives = charts.as_ref().map(by_objective).unwrap_or_default();
        let result = StoredResult::read(path)?;
        let outcome = match &result {
            Some(result) => Some(Outcome::of(result, &search)),
            None if folder::has_ended(path) => Outcome::of_summary(&search),
            None => None,
        };
        let columns = Vec::from_iter(objectives.iter().map(|charts| charts.column.as_str()));
        let plane = |up| Plane::of(&search, &columns, up, result.as_ref());
        let launch = Launch::read(path)?;
        let family = |charts: &Charts| {
            Some(Family::of(charts.evolution.clone()?, charts.objectives.clone()))
        };
        let next_steps = match (&result, &launch) {
            (Some(result), _) if is_campaign => result.findings.next_steps.clone(),
            (Some(result), Some(launch)) if !result.verdict.finding.is_confirmed() => {
                super::advice::next_steps(launch)
            }
            _ => Vec::new(),
        };
        Ok(Optimization {
            next_steps,
            family: charts.as_ref().and_then(family),
            inputs: inputs.or(launch.as_ref().map(|launch| &launch.inputs)).cloned(),
            launch: launch.filter(|_| !is_campaign),
            faults: charts
                .as_ref()
                .map(|charts| [charts.restorations.clone(), charts.detections.clone()])
                .unwrap_or_default(),
            distributions: charts
                .map(|charts| [charts.detection, charts.restoration])
                .unwrap_or_default(),
            planes: (0..columns.len()).filter_map(plane).collect(),
            search: Arc::new(search),
            is_campaign,
            objectives,
            result,
            outcome,
        })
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

    /// A Pareto front, for saving.
    pub fn front_chart(&self, plane: &Plane) -> Chart {
        let dots = |name: &str, role, points| ChartCurve {
            name: name.to_owned(),
            points,
            dots: true,
            role,
            ..ChartCurve::default()
        };
        Chart {
            title: "Pareto front".to_owned(),
            subtitle: "Each point on the same validation seeds".to_owned(),
            across: title(&self.search.history, &plane.across),
            up: title(&self.search.history, &plane.up),
            curves: vec![
                dots(
                    "Pareto front",
                    CurveRole::Data,
                    plane.front.iter().map(|dot| dot.at).collect(),
                ),
                dots(self.baseline(), CurveRole::Baseline, Vec::from_iter(plane.baseline)),
                dots("chosen", CurveRole::Result, Vec::from_iter(plane.chosen)),
            ],
            ..Chart::default()
        }
    }

    /// The faults of the held-out seeds before and after, if changes are recommended.
    pub fn recovery(&self) -> Option<&Recovery> {
        self.confirmed()?.recovery.as_ref()
    }
}

fn by_objective(charts: &Charts) -> Vec<ObjectiveCharts> {
    let of = |(at, objective): (usize, &Objective)| ObjectiveCharts {
        column: objective.column().to_owned(),
        factor: objective.axis().0,
        convergence: charts.convergence[at].clone(),
        is_relative: charts.is_relative[at],
        changes: charts.curves.iter().map(|(text, _)| text.clone()).collect(),
        curves: charts.curves.iter().map(|(_, curves)| curves[at].clone()).collect(),
    };
    charts.objectives.iter().enumerate().map(of).collect()
}
