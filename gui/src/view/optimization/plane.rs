//! The Pareto front of a search, in the plane of two objectives. All its points have run the same seeds.

use hms_search::folder::StoredResult;
use hms_search::{Pick, Point};

use crate::view::search::{Search, front};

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
    /// Simulates a row of the finalists.
    Run(usize),
    /// Confirms a point of the front.
    Confirm(Pick),
}

/// An objective against another.
#[derive(Clone, Debug)]
pub struct Plane {
    /// The column of the other one.
    pub across: String,
    /// The column of the objective.
    pub up: String,
    /// The Pareto front from left to right.
    pub front: Vec<Dot>,
    /// The baseline.
    pub baseline: Option<[f64; 2]>,
    /// The candidate that was chosen.
    pub chosen: Option<[f64; 2]>,
    /// The points with a figure that is only a lower bound, each with the column of that figure.
    pub bounds: Vec<([f64; 2], String)>,
}

impl Plane {
    /// The objective at `place` against the next one; `None` if there is no other, or no front yet.
    pub(super) fn of(
        search: &Search,
        objectives: &[&str],
        place: usize,
        result: Option<&StoredResult>,
    ) -> Option<Plane> {
        let next = (place + 1) % objectives.len();
        if next == place || !search.is_finished() {
            return None;
        }
        let mut plane = Plane {
            across: objectives[next].to_owned(),
            up: objectives[place].to_owned(),
            front: Vec::new(),
            baseline: None,
            chosen: None,
            bounds: Vec::new(),
        };
        match result {
            Some(result) => plane.add_points(result, [next, place]),
            None => plane.add_finalists(search),
        }
        Some(plane)
    }

    fn add_points(&mut self, result: &StoredResult, [across, up]: [usize; 2]) {
        let findings = &result.findings;
        let at = |values: &[f64]| Some([*values.get(across)?, *values.get(up)?]);
        let dot = |point: &Point| {
            let changes = Vec::from_iter(point.changes.iter().map(|change| change.text.as_str()));
            let pick = Pick { point: Some(point.point), without: Vec::new() };
            Some(Dot {
                at: at(&point.values)?,
                changes: changes.join("\n"),
                action: format!("Confirm point {}", point.point),
                click: Click::Confirm(pick),
            })
        };
        self.front = findings.front.iter().filter_map(dot).collect();
        self.front.sort_by(|first, second| first.at[0].total_cmp(&second.at[0]));
        self.baseline = at(&findings.front_baseline);
        let chosen = findings.front.iter().find(|point| point.chosen);
        self.chosen = chosen.and_then(|point| at(&point.values));

        let points = findings.front.iter().map(|point| (&point.values, &point.bounds));
        for (values, bounds) in
            points.chain([(&findings.front_baseline, &findings.front_baseline_bounds)])
        {
            for (place, column) in [(across, &self.across), (up, &self.up)] {
                let point = at(values).filter(|_| bounds.contains(&place));
                self.bounds.extend(point.map(|point| (point, column.clone())));
            }
        }
    }

    /// A search without a result has no points to confirm, and no baseline on these seeds.
    fn add_finalists(&mut self, search: &Search) {
        let finalists = &search.front;
        let dot = |row: usize| {
            let value = |column: &str| finalists.number(column)?.get(row).copied();
            let at = [value(&self.across)?, value(&self.up)?];
            at.iter().all(|value| value.is_finite()).then(|| Dot {
                at,
                changes: finalists.text("text").map_or_else(String::new, |all| all[row].clone()),
                action: format!("Run finalist {row}"),
                click: Click::Run(row),
            })
        };
        let names = finalists.text("chosen").unwrap_or_default();
        let winner = names.iter().position(|name| name == "winner" || name.contains("knee"));
        let chosen = winner.and_then(dot).map(|winner| winner.at);
        let best = front(finalists, &search.objectives(), [&self.across, &self.up]);
        self.front = best.into_iter().filter_map(dot).collect();
        self.chosen = chosen;
    }
}
