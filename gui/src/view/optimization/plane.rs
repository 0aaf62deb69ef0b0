//! The candidates and the Pareto front of a search, in the plane of two figures.

use hms_search::folder::StoredResult;
use hms_search::{Pick, Point};

use crate::view::search::{Course, POINTS_MAX, Search, front};

/// A candidate that can be clicked.
#[derive(Clone, Debug)]
pub struct Dot {
    /// Its two figures.
    pub at: [f64; 2],
    /// Its changes, one on each line.
    pub changes: String,
    /// What a click does, in words.
    pub action: String,
    /// The same as data.
    pub click: Click,
}

/// What a click on a candidate does.
#[derive(Clone, Debug)]
pub enum Click {
    /// Simulates a row of the finalists, or else of the history.
    Run(bool, usize),
    /// Confirms a point of the front.
    Confirm(Pick),
}

/// An objective against another figure.
#[derive(Clone, Debug)]
pub struct Plane {
    /// The column of the other figure.
    pub across: String,
    /// The column of the objective.
    pub up: String,
    /// The candidates, on the search seeds.
    pub candidates: Vec<Dot>,
    /// The Pareto front from left to right.
    pub front: Vec<Dot>,
    /// The baseline.
    pub baseline: Option<[f64; 2]>,
    /// The candidate that was chosen.
    pub chosen: Option<[f64; 2]>,
}

impl Plane {
    /// The objective at `place` against the next one, or else against its usual price.
    pub(super) fn of(
        search: &Search,
        courses: &[Course],
        place: usize,
        result: Option<&StoredResult>,
    ) -> Option<Plane> {
        let next = (place + 1) % courses.len();
        let up = courses[place].objective.as_str();
        let is_healing = up.starts_with("restore") || up.starts_with("detection");
        let price = if is_healing { "overhead_cpu" } else { "latency_all_p99" };
        let mut others = [&courses[next].objective, price].into_iter().chain(search.measures());
        let across = others.find(|name| *name != up && search.range(false, name).is_some())?;
        let dot = |is_finalist: bool, row: usize| {
            let columns = search.candidates(is_finalist);
            let at = [*columns.number(across)?.get(row)?, *columns.number(up)?.get(row)?];
            at.iter().all(|value| value.is_finite()).then(|| Dot {
                at,
                changes: columns.text("text").map_or_else(String::new, |all| all[row].clone()),
                action: format!("Run {} {row}", if is_finalist { "finalist" } else { "candidate" }),
                click: Click::Run(is_finalist, row),
            })
        };
        let rows = search.history.rows;
        let thinned = (0..rows).step_by(rows.div_ceil(POINTS_MAX).max(1));
        // The finalists of one objective are no front, so that stays on the baseline's search seeds.
        let is_final = next != place && search.is_finished();
        let best = front(search.candidates(is_final), &search.objectives(), [across, up]);
        let names = search.front.text("chosen").unwrap_or_default();
        let winner = names.iter().position(|name| name == "winner" || name.contains("knee"));
        let base = |column: &str| match courses.iter().find(|one| one.objective == column) {
            Some(course) => course.base.last().map(|[_, value]| *value),
            None => search.history.number(column)?.first().copied(),
        };
        let mut plane = Plane {
            across: across.to_owned(),
            up: up.to_owned(),
            candidates: thinned.filter_map(|row| dot(false, row)).collect(),
            front: best.into_iter().filter_map(|row| dot(is_final, row)).collect(),
            baseline: base(across).zip(base(up)).map(Into::into),
            chosen: None,
        };
        plane.chosen = winner.and_then(|row| dot(true, row)).map(|winner| {
            let is_same = |dot: &&Dot| !is_final && dot.changes == winner.changes;
            plane.candidates.iter().find(is_same).unwrap_or(&winner).at
        });
        // If nothing was found, the only finalist is the baseline on other seeds.
        if let Some(StoredResult { findings, .. }) = result
            && (next != place || findings.front.is_empty())
        {
            let at = |values: &[f64]| Some([*values.get(next)?, *values.get(place)?]);
            let dot = |point: &Point| {
                let changes: Vec<&str> = point.changes.iter().map(|one| &*one.text).collect();
                let pick = Pick { point: Some(point.point), without: Vec::new() };
                Some(Dot {
                    at: at(&point.values)?,
                    changes: changes.join("\n"),
                    action: format!("Confirm point {}", point.point),
                    click: Click::Confirm(pick),
                })
            };
            plane.front = findings.front.iter().filter_map(dot).collect();
            plane.front.sort_by(|one, other| one.at[0].total_cmp(&other.at[0]));
            if next != place {
                plane.baseline = at(&findings.front_baseline);
            }
            let chosen = findings.front.iter().find(|point| point.chosen);
            plane.chosen = chosen.and_then(|point| at(&point.values));
        }
        Some(plane)
    }
}
