//! The charts of a search, made from the tables in its folder. Report, `hms plot`, Python and the
//! app all draw these.
//!
//! **Contract.** The points of one line have run the same seeds, and a chart says which.

mod convergence;
mod curves;
mod evolution;
mod measurements;
mod mechanisms;
mod recovery;
pub(crate) mod rows;
mod together;

use std::path::Path;

use hms_results::Columns;
use hms_results::plots::{Chart, ChartCurve, CurveRole, YOURS};

pub use self::evolution::{Evolution, Individual, Spread};
pub use self::recovery::{OfFault, Time, phases};
use self::rows::Rows;
pub use self::together::{HELD_OUT, Method, Searched, Together, spread};
use super::folder::{History, has_ended, is_in, read_recovery};
use super::listing::check_end;
use super::upgrade;
use super::verdict_tables::{BASELINE, OPTIMIZED, VALIDATION};
use crate::goals::objective::Objective;
pub use crate::rating::fate::Fate;
use crate::rating::recovery::Recovery;
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::tables::{CURVES, FRONT, GENERATIONS, HISTORY, VERDICT};

/// The name of the chart that only a comparison of algorithms has.
pub(crate) const WINNERS: &str = "winners";

/// The charts of a search so far. Their values have the factor of [`Objective::axis`].
#[derive(Clone, Debug, Default)]
pub struct Charts {
    /// What the search improves.
    pub objectives: Vec<Objective>,
    /// For each objective, the best candidate over the trials. Its values are percentages of the
    /// baseline's, unless that has none above 0.
    pub convergence: Vec<Chart>,
    /// For each objective, whether they are.
    pub is_relative: Vec<bool>,
    /// Its candidates by generation; `None` if its tables lack their parents.
    pub evolution: Option<Evolution>,
    /// For each recommended change, its text and each objective over its range.
    pub curves: Vec<(String, Vec<Chart>)>,
    /// The Pareto front in the first two objectives, if there are several.
    pub front: Option<Chart>,
    /// The faults of the held-out seeds, before and after.
    pub recovery: Option<Recovery>,
    /// Their times to restore service: of all, and then of each name if there are several.
    pub restorations: Vec<OfFault>,
    /// The same for the times to detect.
    pub detections: Vec<OfFault>,
    pub(super) mechanisms: Vec<mechanisms::Mechanism>,
}

impl Charts {
    /// Reads a folder; `None` if the search has not written any table yet.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn read(folder: &Path) -> Result<Option<Charts>, NoRecommendation> {
        let (charts, damage) = Charts::salvage(folder);
        match damage.into_iter().next() {
            Some(first) => Err(first),
            None => Ok(folder.join(GENERATIONS).is_file().then_some(charts)),
        }
    }

    /// The charts of those files that can be read, and why the others cannot.
    pub fn salvage(folder: &Path) -> (Charts, Vec<NoRecommendation>) {
        let mut damage = Vec::new();
        let tables = [GENERATIONS, HISTORY, FRONT, VERDICT, CURVES].map(|file| {
            read_if_there(folder, file).map_err(|error| damage.push(error)).unwrap_or_default()
        });
        let [generations, history, finalists, verdict, curves] = tables;
        if !is_in(folder) && folder.join(GENERATIONS).is_file() {
            return (upgrade::charts(&generations, &history, &finalists), damage);
        }

        let objectives = match History::of(&generations, &history) {
            Some(history) => history.objectives,
            None => {
                let is_expected = folder.join(GENERATIONS).is_file() || has_ended(folder);
                if damage.is_empty() && is_expected {
                    let file = if generations.rows == 0 { GENERATIONS } else { HISTORY };
                    let path = folder.join(file);
                    let cause =
                        if path.is_file() { "a column is missing" } else { "it is missing" };
                    damage.push(NoRecommendation::Unreadable { path, cause: cause.to_owned() });
                }
                let bases = Rows::all(&generations).all_with("base_");
                bases.into_iter().filter_map(|(name, _)| Objective::stored(name, false)).collect()
            }
        };
        let verdict = Rows::all(&verdict);
        let recovery =
            read_recovery(folder).map_err(|error| damage.push(error)).unwrap_or_default();
        let sides = Vec::from_iter(recovery.iter().map(|recovery| (OPTIMIZED, 0, recovery)));
        let convergence = |objective| {
            let found = convergence::chart(objective, [&generations, &history], &verdict);
            (found.chart, found.is_relative)
        };
        let (convergence, is_relative) = objectives.iter().map(convergence).unzip();
        let has_ended = verdict.seeds().is_some();
        let front = match front(&objectives, &verdict) {
            None if objectives.len() > 1 => upgrade::front(&finalists),
            front => front,
        };
        let charts = Charts {
            convergence,
            is_relative,
            evolution: (history.rows > 0 && generations.rows > 0)
                .then(|| Evolution::of(&objectives, &history, &generations, has_ended))
                .flatten(),
            curves: curves::charts(&objectives, &Rows::all(&curves)),
            front,
            restorations: recovery::by_fault(&sides, Time::Restore),
            detections: recovery::by_fault(&sides, Time::Detect),
            mechanisms: mechanisms::all(&objectives, &Rows::all(&generations)),
            objectives,
            recovery,
        };
        (charts, damage)
    }

    /// Those of the first objective, each with the name of its file without the ending.
    pub fn named(&self) -> Vec<(String, Chart)> {
        let curves = self.curves.iter().map(|(_, charts)| charts.first());
        let evolution = self.evolution.as_ref().zip(self.objectives.first());
        let evolution = evolution.map(|(tree, objective)| tree.chart(objective, 0, tree.leader));
        let mut all = vec![self.convergence.first(), evolution.as_ref(), self.front.as_ref()];
        all.extend(curves.chain(std::iter::repeat(None)).take(CURVES_MAX));
        let firsts = [self.detections.first(), self.restorations.first()];
        let named = self.restorations.iter().skip(1).take(FAULTS_MAX).map(Some);
        all.extend(firsts.into_iter().chain(named).map(|fault| Some(&fault?.chart)));
        names()
            .into_iter()
            .zip(all)
            .filter_map(|(name, chart)| Some((name, chart?.clone())))
            .chain(self.mechanisms.iter().map(|used| (used.name.to_owned(), used.chart.clone())))
            .collect()
    }
}

/// The most changes that get a curve.
pub(crate) const CURVES_MAX: usize = 7;

/// The most named faults that get a file.
const FAULTS_MAX: usize = 12;

/// The names of all charts that a search can have.
pub(super) fn names() -> Vec<String> {
    let mut names = Vec::from(["convergence", "evolution", "front"].map(str::to_owned));
    names.extend((1..=CURVES_MAX).map(|number| format!("curve-{number}")));
    names.extend(["detection".to_owned(), "restoration".to_owned()]);
    names.extend((1..=FAULTS_MAX).map(|number| format!("restoration-{number}")));
    names.extend(mechanisms::NAMES.map(str::to_owned));
    names
}

fn read_if_there(folder: &Path, file: &str) -> Result<Columns, NoRecommendation> {
    let path = folder.join(file);
    if !path.is_file() {
        return Ok(Columns::default());
    }
    check_end(&path)
        .and_then(|()| Ok(Columns::read(&path)?))
        .map_err(|error| NoRecommendation::Unreadable { path, cause: error.to_string() })
}

/// The name of an objective on an axis, with its unit.
pub fn axis_name(objective: &Objective) -> String {
    let name = objective.label().to_owned();
    match objective.axis().1 {
        "" => name,
        unit => format!("{name} ({unit})"),
    }
}

fn dots(name: &str, role: CurveRole, points: Vec<[f64; 2]>) -> ChartCurve {
    ChartCurve { name: name.to_owned(), points, dots: true, role, ..ChartCurve::default() }
}

fn front(objectives: &[Objective], verdict: &Rows<'_>) -> Option<Chart> {
    let [mut up, mut across] = objectives.first_chunk()?.each_ref();
    // A detector's usual picture has the time between mistakes upwards, where it spans decades.
    if across.is_rate() {
        std::mem::swap(&mut up, &mut across);
    }

    let rows = verdict.with("sample", VALIDATION);
    let [acrosses, ups] = [across, up].map(|objective| rows.with("figure", objective.column()));
    let stacks = ups.texts("stack");
    let all: Vec<[f64; 2]> =
        acrosses.values(across).into_iter().zip(ups.values(up)).map(Into::into).collect();
    let points = |is_wanted: fn(&str) -> bool| {
        stacks.iter().zip(&all).filter(|(stack, _)| is_wanted(stack)).map(|(_, at)| *at).collect()
    };

    let marks = acrosses.numbers("censored").into_iter().zip(ups.numbers("censored"));
    let remark = |(at, (across, upwards)): (&[f64; 2], (f64, f64))| {
        let text = match (across > 0.0, upwards > 0.0) {
            (false, false) => return None,
            (false, true) if up.is_rate() => "no mistake",
            (false, true) => "y: at least",
            (true, false) => "x: at least",
            (true, true) => "at least",
        };
        Some((*at, text.to_owned()))
    };
    Some(Chart {
        title: "Pareto front".to_owned(),
        subtitle: format!("Each point on the same {} validation seeds", rows.seeds()?),
        across: axis_name(across),
        up: axis_name(up),
        is_logarithmic_up: up.is_rate(),
        remarks: all.iter().zip(marks).filter_map(remark).collect(),
        curves: vec![
            dots("front", CurveRole::Data, points(|stack| stack != BASELINE && stack != OPTIMIZED)),
            dots(YOURS, CurveRole::Baseline, points(|stack| stack == BASELINE)),
            dots("chosen", CurveRole::Result, points(|stack| stack == OPTIMIZED)),
        ],
        ..Chart::default()
    })
}
