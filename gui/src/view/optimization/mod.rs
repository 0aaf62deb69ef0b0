//! A search as the Optimize page shows it, whether a scenario or a campaign has stated it.

mod outcome;
mod plan;
mod plane;

use std::error::Error;
use std::path::Path;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_results::plots::{Chart, ChartCurve};
use hms_search::Objective;
use hms_search::folder::{self, History, StoredResult};

pub use outcome::{Advice, Line, Outcome, Table};
pub use plan::{Plan, Progress};
pub use plane::{Click, Dot, Plane};

use super::search::{Course, Search, Spread, Winner, title};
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
    /// Each objective over the generations.
    pub courses: Vec<Course>,
    /// Each objective against another figure; empty if there is no other.
    pub planes: Vec<Plane>,
    /// The result, once the search has ended. Campaigns of earlier releases have none.
    pub result: Option<StoredResult>,
    /// The verdict in words, once the search has ended.
    pub outcome: Option<Outcome>,
}

/// A column's name for people, within a sentence: `time to restore service`.
pub fn label(column: &str) -> String {
    match column {
        "overhead_cpu" => "CPU overhead".to_owned(),
        "suspicion_mean" => "time to suspect".to_owned(),
        "wasted_work" => "busy time held by abandoned requests".to_owned(),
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
        let is_campaign = !folder::is_in(path) || path.join("campaign.toml").is_file();
        let history = if folder::is_in(path) { History::read(path)? } else { None };
        let courses = history.as_ref().map_or_else(|| search.courses.clone(), courses);
        let result = StoredResult::read(path)?;
        let outcome = match &result {
            Some(result) => Some(Outcome::of(result, &search)),
            None if history.is_none() => Outcome::of_summary(&search),
            None => None,
        };
        let plane = |up| Plane::of(&search, &courses, up, result.as_ref());
        Ok(Optimization {
            inputs: inputs.or(result.as_ref().map(|result| &result.inputs)).cloned(),
            planes: (0..courses.len()).filter_map(plane).collect(),
            search: Arc::new(search),
            is_campaign,
            courses,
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

    /// The convergence of an objective, for saving.
    pub fn convergence_chart(&self, course: &Course) -> Chart {
        let median = course.spread.iter().map(|one| [one.generation, one.median]).collect();
        let curves = [
            ("best candidate", course.best.clone()),
            (self.baseline(), course.base.clone()),
            ("best preset", course.preset.clone()),
            ("median candidate", median),
        ];
        self.chart("Convergence", ["generation", &course.objective], curves)
    }

    /// A Pareto front, for saving.
    pub fn front_chart(&self, plane: &Plane) -> Chart {
        let points = |dots: &[Dot]| dots.iter().map(|dot| dot.at).collect();
        let curves = [
            ("candidates", points(&plane.candidates)),
            (self.baseline(), Vec::from_iter(plane.baseline)),
            ("Pareto front", points(&plane.front)),
        ];
        let mut chart = self.chart("Pareto front", [&plane.across, &plane.up], curves);
        chart.curves.iter_mut().for_each(|curve| curve.dots = true);
        chart
    }

    /// Lines over two columns, for saving.
    pub fn chart<'a>(
        &self,
        name: &str,
        axes: [&str; 2],
        curves: impl IntoIterator<Item = (&'a str, Vec<[f64; 2]>)>,
    ) -> Chart {
        let [across, up] = axes.map(|column| title(&self.search.history, column));
        let curves = curves.into_iter().filter(|(_, points)| !points.is_empty());
        let curve =
            |(name, points): (&str, _)| ChartCurve { name: name.into(), points, dots: false };
        let subtitle = self.search.folder.display().to_string();
        let curves = curves.map(curve).collect();
        Chart { title: name.to_owned(), subtitle, across, up, curves, bands: Vec::new() }
    }
}

/// The tables alone do not tell which candidates do harm in other conditions, so the best of each
/// generation comes from the search itself.
fn courses(history: &History) -> Vec<Course> {
    let course = |(place, objective): (usize, &Objective)| {
        let mut course = Course { objective: objective.column().to_owned(), ..Course::default() };
        for (number, generation) in history.generations.iter().enumerate() {
            course.best.push([number as f64, generation.best[place]]);
            course.base.push([number as f64, generation.baseline[place]]);
            let members = history.candidates.iter().filter(|one| one.generation == number);
            course.spread.extend(Spread::of(number as f64, members.map(|one| one.values[place])));
        }
        course
    };
    history.objectives.iter().enumerate().map(course).collect()
}
