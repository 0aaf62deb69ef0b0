//! The charts of a comparison of algorithms, from its table of leaders.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use hms_evolve::proof::{CONFIDENCE, Friedman, estimate};
use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve};
use hms_results::{Columns, ResultsError};

use super::{LEADERS, SEARCHES};
use crate::Objective;
use crate::campaign::compared::slug;
use crate::charts::WINNERS;
use crate::charts::rows::Rows;
use crate::result::about::About;

/// The width over which the winners of one algorithm are spread.
const SPREAD: f64 = 0.4;

/// The joint convergence and the winners, each with the name of its file.
///
/// # Errors
/// If the table cannot be read.
pub fn charts(folder: &Path) -> Result<Vec<(String, Chart)>, ResultsError> {
    let table = Columns::read(&folder.join(LEADERS))?;
    let rows = Rows::all(&table);
    let mut names = rows.texts("algorithm");
    names.dedup();
    let objective = rows.texts("objective").pop().unwrap_or_default().to_owned();
    let objective = Objective::try_from(objective).map(|known| known.phrase()).unwrap_or_default();
    let repetitions = rows.numbers("repetition").pop().unwrap_or(0.0);
    let seeds = rows.seeds().unwrap_or(0.0);
    let by_name = Vec::from_iter(
        names.iter().map(|name| losses_after(&rows.with("algorithm", name), f64::INFINITY)),
    );
    let block = |at: usize| by_name.iter().map(|losses| losses.get(at).copied()).collect();
    let blocks: Option<Vec<Vec<f64>>> = (0..repetitions as usize).map(block).collect();
    let test = blocks.filter(|blocks| blocks.len() > 1 && names.len() > 1);
    let test = test.map_or(String::new(), |blocks| {
        format!("; Friedman's test: p = {:.4}", Friedman::of(&blocks).p)
    });

    let mut convergence = Chart {
        title: "Convergence".to_owned(),
        subtitle: format!(
            "Means of {repetitions} searches on {seeds} fresh seeds, with 95 % intervals{test}"
        ),
        across: "Trials".to_owned(),
        up: format!("Loss: {objective} (baseline = 1)"),
        ..Chart::default()
    };
    let mut winners = Chart {
        title: "Winners".to_owned(),
        subtitle: format!("The result of each search on the same {seeds} fresh seeds{test}"),
        across: "Algorithm".to_owned(),
        ticks: names.iter().map(|name| (*name).to_owned()).collect(),
        ..convergence.clone()
    };
    for (position, name) in names.iter().enumerate() {
        let rows = rows.with("algorithm", name);
        let blank = ChartCurve { name: (*name).to_owned(), ..ChartCurve::default() };
        convergence.curves.push(mean_stairs(&rows, blank.clone()));
        let point = |(number, loss): (usize, f64)| {
            [position as f64 + SPREAD * ((number as f64 + 0.5) / repetitions - 0.5), loss]
        };
        let points =
            Vec::from_iter(losses_after(&rows, f64::INFINITY).into_iter().enumerate().map(point));
        let leaders = rows.numbers("winner").into_iter().zip(rows.numbers("feasible"));
        let broken = points.iter().zip(leaders.filter(|(is_winner, _)| *is_winner == 1.0));
        let broken = broken.filter(|(_, (_, is_feasible))| *is_feasible == 0.0);
        winners.remarks.extend(broken.map(|(at, _)| (*at, "breaks a constraint".to_owned())));
        winners.curves.push(ChartCurve { points, dots: true, marked: true, ..blank });
    }
    convergence.measurements = Some(sheet(folder, &rows, &convergence.up, false));
    winners.measurements = Some(sheet(folder, &rows, &winners.up, true));
    Ok(vec![("convergence".to_owned(), convergence), (WINNERS.to_owned(), winners)])
}

/// A row for each leader, or only for each winner, with the seed of its search.
fn sheet(folder: &Path, rows: &Rows<'_>, up: &str, only_winners: bool) -> Sheet {
    let (names, is_winner) = (rows.texts("algorithm"), rows.numbers("winner"));
    let kept = || (0..names.len()).filter(|row| !only_winners || is_winner.get(*row) == Some(&1.0));
    let numbers = |column: &str| {
        let values = rows.numbers(column);
        kept().map(move |row| values.get(row).copied())
    };

    // All algorithms have the same seed in a repetition.
    let mut seeds = BTreeMap::new();
    let seed = |(row, repetition): (usize, Option<f64>)| {
        let repetition = repetition? as usize;
        let read = || Some(About::read(&folder_of(folder, names[row], repetition))?.seed);
        seeds.entry(repetition).or_insert_with(read).clone()
    };
    Sheet::default()
        .texts("method", kept().map(|row| Some(names[row])))
        .numbers("repetition", numbers("repetition"))
        .texts("search_seed", kept().zip(numbers("repetition")).map(seed))
        .numbers("fresh_seeds", numbers("seeds"))
        .numbers("trials", numbers("trials"))
        .numbers(up, numbers("loss"))
}

/// The folder of a search in a comparison. `repetition` counts from 1.
pub fn folder_of(comparison: &Path, method: &str, repetition: usize) -> PathBuf {
    comparison.join(SEARCHES).join(format!("{}-{repetition}", slug(method)))
}

/// For each search of one algorithm, the loss of its leader after so many trials.
fn losses_after(rows: &Rows<'_>, trials: f64) -> Vec<f64> {
    let leaders = rows.numbers("repetition").into_iter().zip(rows.numbers("loss"));
    let mut last = BTreeMap::new();
    for ((repetition, loss), since) in leaders.zip(rows.numbers("trials")) {
        if since <= trials {
            last.insert(repetition as u32, loss);
        }
    }
    last.into_values().collect()
}

fn mean_stairs(rows: &Rows<'_>, mut curve: ChartCurve) -> ChartCurve {
    let mut steps = rows.numbers("trials");
    steps.sort_by(f64::total_cmp);
    steps.dedup();
    steps.extend(rows.numbers("budget").pop());
    for step in steps.windows(2) {
        let Some(loss) = estimate(&losses_after(rows, step[0]), CONFIDENCE) else { continue };
        let interval = loss.interval().map_or([f64::NAN; 2], Into::into);
        curve.points.extend([[step[0], loss.mean], [step[1], loss.mean]]);
        curve.interval.extend([interval; 2]);
    }
    curve
}
