//! Several searches in one chart. The repetitions of a method become a median with its range.

use std::path::{Path, PathBuf};

use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve, CurveRole};

use super::convergence::{self, Convergence, HELD_OUT_AT, WINNER_UNTIL, relative_name};
use super::measurements::{self, Measurement};
use super::recovery::{self, OfFault, Time};
use super::rows::Rows;
use super::{YOURS, dots, read_if_there};
use crate::goals::objective::Objective;
use crate::rating::recovery::{Faults, Recovery};
use crate::result::folder::{History, StoredResult};
use crate::result::listing::{HeldOut, Listed, State};
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::tables::{GENERATIONS, HISTORY, VERDICT};

/// What follows the name of a method in that of its winners.
pub const HELD_OUT: &str = ", held-out";
/// The width of the winners of one method, as a share of the trials.
const COLUMN: f64 = 0.06;

/// What the charts need of one search.
#[derive(Clone, Debug)]
pub struct Searched {
    /// Where it is.
    pub folder: PathBuf,
    /// Its first objective.
    pub objective: Objective,
    seed: Option<u64>,
    problem: Option<u64>,
    /// The data of its own chart of convergence.
    measurements: Vec<Measurement>,
    /// The trials after each generation, and the best value then in percent of the baseline's.
    steps: Vec<[f64; 2]>,
    held_out: Option<HeldOut>,
    /// The faults with the baseline, and with what is recommended.
    recovery: Option<Recovery>,
}

/// The searches of one method.
#[derive(Clone, Debug)]
pub struct Method<'a> {
    /// Its name.
    pub name: String,
    /// The place of its color.
    pub color: usize,
    /// Its repetitions.
    pub searches: Vec<&'a Searched>,
}

/// The charts of some methods.
#[derive(Clone, Debug, Default)]
pub struct Together {
    /// The best candidates over the trials, and beside them the winners on held-out seeds.
    pub convergence: Chart,
    /// The dot of each winner, with its folder and its figures in words.
    pub winners: Vec<([f64; 2], PathBuf, String)>,
    /// The times to restore service on the problem of the best method, with the means of that method.
    pub faults: Vec<OfFault>,
    /// The methods that have winners, the best first: each name with the median of their percentages.
    pub ranking: Vec<(String, f64)>,
    /// On how many seeds the best method beats the second, and how many the two have in common.
    pub wins: [usize; 2],
}

impl Searched {
    /// Reads a search; `None` until it has a table, and if its baseline has nothing to compare with.
    ///
    /// # Errors
    /// [`NoRecommendation::Unreadable`].
    pub fn read(listed: &Listed) -> Result<Option<Searched>, NoRecommendation> {
        let folder: &Path = &listed.folder;
        let Some(History { mut objectives, .. }) = History::read(folder)? else { return Ok(None) };
        let objective = objectives.swap_remove(0);

        let [generations, history, verdict] =
            [GENERATIONS, HISTORY, VERDICT].map(|table| read_if_there(folder, table));
        let tables = [&generations?, &history?];
        let Convergence { chart, is_relative, .. } =
            convergence::chart(&objective, tables, &Rows::all(&Default::default()));
        let measurements =
            convergence::chart(&objective, tables, &Rows::all(&verdict?)).measurements;
        let best = chart.curves.first().filter(|best| is_relative && best.role == CurveRole::Data);
        let Some(best) = best else { return Ok(None) };

        let recommended = |StoredResult { recovery, verdict, .. }| {
            let Recovery { baseline, optimized } = recovery?;
            let optimized =
                if verdict.finding.is_confirmed() { optimized } else { baseline.clone() };
            Some(Recovery { baseline, optimized })
        };
        Ok(Some(Searched {
            folder: folder.to_owned(),
            objective,
            seed: listed.seed,
            problem: listed.problem,
            measurements,
            steps: best.points.iter().step_by(2).copied().collect(),
            held_out: if let State::Ended(held_out) = &listed.state {
                held_out.clone()
            } else {
                None
            },
            recovery: StoredResult::read(folder)?.and_then(recommended),
        }))
    }

    /// Its best value after so many trials; `None` if it has stopped before these without a verdict.
    fn after(&self, trials: f64) -> Option<f64> {
        let is_known = self.held_out.is_some() || self.steps.last()?[0] >= trials;
        self.steps.iter().rfind(|[since, _]| is_known && *since <= trials).map(|[_, value]| *value)
    }

    /// Its winner in percent of the baseline.
    fn winner(&self) -> Option<f64> {
        self.held_out.as_ref()?.percent()
    }
}

impl Together {
    /// The charts of methods whose searches all have this objective.
    pub fn of(objective: &Objective, methods: &[Method<'_>]) -> Together {
        let all = || methods.iter().flat_map(|method| &method.searches);
        let last =
            all().flat_map(|search| search.steps.last()).fold(1.0, |most, [at, _]| at.max(most));
        let mut together = Together::default();
        let mut curves = Vec::from_iter(methods.iter().map(Method::stairs));

        for (place, method) in methods.iter().enumerate() {
            let mut points = Vec::new();
            for (number, search) in method.searches.iter().enumerate() {
                let Some((winner, held_out)) = search.winner().zip(search.held_out.as_ref()) else {
                    continue;
                };
                let within = 0.6 * (number as f64 + 0.5) / method.searches.len() as f64;
                let point = [last * (WINNER_UNTIL + COLUMN * (place as f64 + within)), winner];
                let values = [held_out.baseline, held_out.value];
                let [before, after] =
                    [0, 1].map(|side| objective.marked(values[side], held_out.censored[side]));
                together.winners.push((
                    point,
                    search.folder.clone(),
                    format!("{}: {before} → {after}", method.name),
                ));
                points.push(point);
            }
            curves.push(ChartCurve {
                color: Some(method.color),
                ..dots(&format!("{}{HELD_OUT}", method.name), CurveRole::Data, points)
            });
        }
        let end = together
            .winners
            .iter()
            .fold(last, |end, ([at, _], ..)| end.max(at + COLUMN * last / 2.0));
        let end = if together.winners.is_empty() { last } else { end.max(HELD_OUT_AT * last) };
        let yours = dots(YOURS, CurveRole::Baseline, vec![[0.0, 100.0], [end, 100.0]]);
        curves.push(ChartCurve { dots: false, ..yours });
        curves.retain(|curve| !curve.points.is_empty());

        together.convergence = Chart {
            title: "Convergence".to_owned(),
            subtitle: "Lines: median and range on the search seeds. Dots: what each search recommends, on held-out seeds".to_owned(),
            across: "trials".to_owned(),
            up: relative_name(objective),
            bands: Vec::from_iter((end > last).then_some((last.midpoint(WINNER_UNTIL * last), end))),
            scale_end: Some(last),
            curves,
            measurements: Some(sheet(objective, methods)),
            ..Chart::default()
        };
        together.rank(objective, methods);
        together
    }

    fn rank(&mut self, objective: &Objective, methods: &[Method<'_>]) {
        // A value gives its loss as a loss gives its value.
        let loss = |percent: f64| objective.value(percent);
        let median = |method: &Method<'_>| {
            Some(spread(method.searches.iter().filter_map(|search| search.winner()))?[1])
        };
        let mut ranked =
            Vec::from_iter(methods.iter().filter_map(|method| Some((method, median(method)?))));
        ranked.sort_by(|(_, first), (_, second)| loss(*first).total_cmp(&loss(*second)));
        self.ranking =
            ranked.iter().map(|(method, median)| (method.name.clone(), *median)).collect();

        if let [(best, _), (second, _), ..] = ranked[..] {
            for search in &best.searches {
                let is_paired = |other: &&&Searched| {
                    search.seed.is_some()
                        && (other.seed, other.problem) == (search.seed, search.problem)
                };
                let rival = second.searches.iter().find(is_paired).and_then(|rival| rival.winner());
                if let Some((winner, rival)) = search.winner().zip(rival) {
                    self.wins[0] += usize::from(loss(winner) < loss(rival));
                    self.wins[1] += 1;
                }
            }
        }

        // Another problem has other faults, and other settings to compare with.
        let Some(first) = ranked.first().map(|(best, _)| best.searches[0]) else { return };
        ranked.retain(|(method, _)| {
            let search = method.searches[0];
            search.folder == first.folder
                || (search.problem.is_some() && search.problem == first.problem)
        });
        let pooled = Vec::from_iter(ranked.iter().map(|(method, _)| (method, method.recovery())));
        let sides =
            pooled.iter().map(|(method, recovery)| (method.name.as_str(), method.color, recovery));
        self.faults = recovery::by_fault(&Vec::from_iter(sides), Time::Restore);
    }
}

/// The measurements of all searches, each with its method and the seed of its search.
fn sheet(objective: &Objective, methods: &[Method<'_>]) -> Sheet {
    let mut rows = Vec::new();
    for method in methods {
        for search in &method.searches {
            rows.extend(search.measurements.iter().map(|row| (&method.name, search.seed, row)));
        }
    }
    let sheet = Sheet::default()
        .texts("method", rows.iter().map(|(method, ..)| Some(*method)))
        .texts("search_seed", rows.iter().map(|(_, seed, _)| seed.map(|seed| seed.to_string())));
    let all: Vec<&Measurement> = rows.iter().map(|(.., row)| *row).collect();
    measurements::add_to(sheet, &relative_name(objective), &all)
}

impl Method<'_> {
    /// The median of its searches, with their range. One that has ended keeps its last value.
    fn stairs(&self) -> ChartCurve {
        let steps = self.searches.iter().flat_map(|search| &search.steps);
        let mut trials = Vec::from_iter(steps.map(|[trials, _]| *trials));
        trials.sort_by(f64::total_cmp);
        trials.dedup();

        let mut curve = ChartCurve {
            name: self.name.clone(),
            color: Some(self.color),
            ..ChartCurve::default()
        };
        let mut before = None;
        for (step, at) in trials.iter().enumerate() {
            let now = spread(self.searches.iter().filter_map(|search| search.after(*at)));
            if now != before || step + 1 == trials.len() {
                for [low, median, high] in before.into_iter().chain(now) {
                    curve.points.push([*at, median]);
                    curve.interval.push([low, high]);
                }
            }
            before = now;
        }
        curve
    }

    /// The faults of all its searches.
    fn recovery(&self) -> Recovery {
        let all = || self.searches.iter().filter_map(|search| search.recovery.as_ref());
        Recovery {
            baseline: Faults(all().flat_map(|recovery| recovery.baseline.0.clone()).collect()),
            optimized: Faults(all().flat_map(|recovery| recovery.optimized.0.clone()).collect()),
        }
    }
}

/// The least value, the median and the greatest.
pub fn spread(values: impl Iterator<Item = f64>) -> Option<[f64; 3]> {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    let (least, most) = (*values.first()?, *values.last()?);
    Some([least, values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]), most])
}
