//! Charts of a sweep and of a search, from the tables in its folder.

mod choice;
mod means;
mod sample;
mod sweep;
pub mod titles;

use std::path::Path;

use hms_results::plots::{Chart, ChartCurve};
use hms_results::{Columns, ResultsError, Role};
use hms_search::charts::Charts;
use hms_search::compare::variants;
use hms_search::{FRONT, GENERATIONS, NoRecommendation, folder};

pub use self::choice::{Axes, ChartError};
pub use self::sweep::{SweepChart, sweep_charts, sweep_charts_with, sweep_objectives};

/// A chart and the name of its file.
pub type NamedChart = (String, Chart);

/// The charts of a search, as far as it has come.
///
/// # Errors
/// If a table cannot be read.
pub fn search_charts(folder: &Path, title: &str) -> Result<Vec<NamedChart>, SearchChartsError> {
    if variants::is_in(folder) {
        return Ok(variants::charts(folder)?);
    }
    let charts = if folder::is_in(folder) { Charts::read(folder)? } else { None };
    let Some(charts) = charts else { return Ok(earlier_charts(folder, title)?) };
    let mut named = charts.named();
    named.iter_mut().for_each(|(_, chart)| chart.title = format!("{title}: {}", chart.title));
    if charts.objectives.len() > 1 && charts.front.is_none() {
        named.extend(earlier_front(folder, title)?);
    }
    Ok(named)
}

/// Why a search has no charts.
#[derive(Debug, thiserror::Error)]
pub enum SearchChartsError {
    /// A table of an earlier release cannot be read.
    #[error(transparent)]
    Table(#[from] ResultsError),
    /// Any other file.
    #[error(transparent)]
    Stored(#[from] NoRecommendation),
}

/// The charts of a campaign of an earlier release.
fn earlier_charts(folder: &Path, title: &str) -> Result<Vec<NamedChart>, ResultsError> {
    let generations = Columns::read(&folder.join(GENERATIONS))?;
    let column = |name: &str| generations.number(name).unwrap_or_default();
    let points = column("trials")
        .iter()
        .zip(column("best"))
        .map(|(trials, best)| [*trials, *best])
        .collect();
    let convergence = Chart {
        title: format!("{title}: convergence"),
        subtitle: format!("{} generations", generations.rows.saturating_sub(1)),
        across: "trials".to_owned(),
        up: "lowest loss in the first objective".to_owned(),
        curves: vec![ChartCurve {
            name: "best feasible candidate".to_owned(),
            points,
            dots: false,
            ..ChartCurve::default()
        }],
        ..Chart::default()
    };
    let mut charts = vec![("convergence".to_owned(), convergence)];
    charts.extend(earlier_front(folder, title)?);
    Ok(charts)
}

/// The front of a search that has no table of its verdict.
fn earlier_front(folder: &Path, title: &str) -> Result<Option<NamedChart>, ResultsError> {
    if !folder.join(FRONT).is_file() {
        return Ok(None);
    }
    Ok(front(&Columns::read(&folder.join(FRONT))?, title).map(|chart| ("front".to_owned(), chart)))
}

fn front(table: &Columns, title: &str) -> Option<Chart> {
    let role = |name: &str| table.notes.get(name).and_then(|note| note.role);
    let mut objectives =
        table.numbers.iter().filter(|(name, _)| role(name) == Some(Role::Objective));
    let (across, xs) = objectives.next()?;
    let (up, ys) = objectives.next()?;
    let flags = table.number("front")?;
    let of = |wanted: bool| {
        let rows = (0..table.rows).filter(|row| (flags[*row] == 1.0) == wanted);
        rows.map(|row| [xs[row], ys[row]]).collect::<Vec<[f64; 2]>>()
    };
    Some(Chart {
        title: format!("{title}: Pareto front"),
        subtitle: "finalists on the validation seeds".to_owned(),
        across: across.clone(),
        up: up.clone(),
        curves: vec![
            ChartCurve {
                name: "Pareto front".to_owned(),
                points: of(true),
                dots: true,
                ..ChartCurve::default()
            },
            ChartCurve {
                name: "other finalists".to_owned(),
                points: of(false),
                dots: true,
                ..ChartCurve::default()
            },
        ],
        ..Chart::default()
    })
}
