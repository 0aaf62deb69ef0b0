//! The charts of a search, made from the tables in its folder. Report, `hms plot`, Python and the
//! app all draw these.
//!
//! **Contract.** The points of one line have run the same seeds, and a chart says which.

mod convergence;
mod curves;
mod evolution;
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
use super::folder::{History, is_in, read_recovery};
use super::upgrade;
use super::verdict_tables::{BASELINE, OPTIMIZED, VALIDATION};
use crate::goals::objective::Objective;
pub use crate::rating::fate::Fate;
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
    /// The times to detect of the held-out faults, before and after.
    pub detection: Option<Chart>,
    /// Their times to restore service.
    pub restoration: Option<Chart>,
    /// The times to restore service after each named fault.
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
        if !is_in(folder) && folder.join(GENERATIONS).is_file() {
            let [generations, history, finalists] =
                [GENERATIONS, HISTORY, FRONT].map(|file| read_if_there(folder, file));
            return Ok(Some(upgrade::charts(&generations?, &history?, &finalists?)));
        }

        let Some(History { objectives, .. }) = History::read(folder)? else { return Ok(None) };
        let [generations, verdict, curves] =
            [GENERATIONS, VERDICT, CURVES].map(|file| read_if_there(folder, file));
        let generations = generations?;
        let verdict = verdict?;
        let verdict = Rows::all(&verdict);
        let recovery = read_recovery(folder)?;
        let sides = Vec::from_iter(recovery.iter().map(|recovery| (OPTIMIZED, 0, recovery)));
        let history = read_if_there(folder, HISTORY)?;
        let convergence =
            |objective| convergence::chart(objective, [&generations, &history], &verdict);
        let (convergence, is_relative) = objectives.iter().map(convergence).unzip();
        let has_ended = verdict.seeds().is_some();
        let front = match front(&objectives, &verdict) {
            None if objectives.len() > 1 => upgrade::front(&read_if_there(folder, FRONT)?),
            front => front,
        };
        Ok(Some(Charts {
            convergence,
            is_relative,
            evolution: Evolution::of(&objectives, &history, &generations, has_ended),
            curves: curves::charts(&objectives, &Rows::all(&curves?)),
            front,
            detection: recovery::distribution(&sides, Time::Detect),
            restoration: recovery::distribution(&sides, Time::Restore),
            restorations: recovery::by_fault(&sides, Time::Restore),
            detections: recovery::by_fault(&sides, Time::Detect),
            mechanisms: mechanisms::all(&objectives, &Rows::all(&generations)),
            objectives,
        }))
    }

    /// Those of the first objective, each with the name of its file without the ending.
    pub fn named(&self) -> Vec<(String, Chart)> {
        let curves = self.curves.iter().map(|(_, charts)| charts.first());
        let evolution = self.evolution.as_ref().zip(self.objectives.first());
        let evolution = evolution.map(|(tree, objective)| tree.chart(objective, 0, tree.leader));
        let mut all = vec![self.convergence.first(), evolution.as_ref(), self.front.as_ref()];
        all.extend(curves.chain(std::iter::repeat(None)).take(CURVES_MAX));
        all.extend([self.detection.as_ref(), self.restoration.as_ref()]);
        // With one name, the chart of all faults says the same.
        let faults = self.restorations.iter().filter(|_| self.restorations.len() > 1);
        all.extend(faults.map(|fault| Some(&fault.chart)).take(FAULTS_MAX));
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
    Columns::read(&path)
        .map_err(|error| NoRecommendation::Unreadable { path, cause: error.to_string() })
}

pub(super) fn axis_name(objective: &Objective) -> String {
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
