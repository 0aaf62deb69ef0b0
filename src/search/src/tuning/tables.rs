//! The tables and the summary of a search of a scenario. They have the names and main columns of a
//! campaign's, so that `hms plot`, `hms export`, Python and the app read both.

use std::path::Path;

use hms_machine::Seed;
use hms_results::{ResultsError, Role};
use hms_trial::settings::render_overrides;

use super::conditions::Condition;
use super::figures::{Figures, Objective};
use super::problem::TuningProblem;
use super::rating::Rated;
use super::result::{Change, TuningResult};
use super::search::{SEARCH_SEEDS, Search, Tried};
use super::space::Changes;
use super::trials::Trials;
use super::verdict::Finding;
use crate::report::summary::{self, Summary};
use crate::storage::tables::{
    Columns, FRONT, GENERATIONS, HISTORY, as_role, counts, numbers, switches, texts, write,
};

/// The name of the baseline with the changes.
const OPTIMIZED: &str = "optimized";

/// Writes `history.parquet` and `generations.parquet`.
pub(super) fn write_search(
    folder: &Path,
    problem: &TuningProblem,
    objective: Objective,
    search: &Search<'_>,
    trials: &Trials<'_>,
) -> Result<(), ResultsError> {
    let history = &search.history;
    let results: Vec<(u64, Option<Figures>)> =
        history.iter().map(|one| trials.overall(&one.changes)).collect();
    let parent = |which: usize| {
        history.iter().map(move |one| one.parents[which].map(|parent| parent as u64))
    };
    let operator = |one: &Tried| Some(one.operator.map_or("baseline", |operator| operator.name()));
    let dismissed = results.iter().map(|(seeds, _)| *seeds < SEARCH_SEEDS as u64);
    let mut columns = vec![
        counts(
            "id",
            "Number of the candidate; 0 is the baseline.",
            (0..history.len() as u64).map(Some),
        ),
        counts(
            "generation",
            "The generation that made it.",
            history.iter().map(|one| Some(one.generation as u64)),
        ),
        counts("parent_1", "Its parent; null for the baseline.", parent(0)),
        counts("parent_2", "Its second parent in a crossover.", parent(1)),
        texts("operator", "The operator that created it.", history.iter().map(operator)),
        counts(
            "replicates",
            "Search seeds on which it ran.",
            results.iter().map(|(seeds, _)| Some(*seeds)),
        ),
        switches("dismissed", "Stopped before it had run on all search seeds.", dismissed),
    ];
    let rows: Vec<_> =
        history.iter().zip(&results).map(|(one, (_, figures))| (&one.changes, *figures)).collect();
    columns.extend(candidate_columns(problem, objective, &rows));
    write(folder, HISTORY, history.len(), columns, &[])?;

    let steps = &search.steps;
    let best = steps.iter().map(|step| Some(objective.of(&step.best)));
    let baseline = steps.iter().map(|step| Some(objective.of(&step.baseline)));
    let columns = vec![
        counts(
            "generation",
            "Number of the generation; 0 is the baseline.",
            (0..steps.len() as u64).map(Some),
        ),
        counts(
            "evaluations",
            "Candidates so far.",
            steps.iter().map(|step| Some(step.candidates as u64)),
        ),
        counts("trials", "Trials so far.", steps.iter().map(|step| Some(step.trials))),
        counts(
            "seeds",
            "Search seeds behind the figures of this row.",
            steps.iter().map(|_| Some(SEARCH_SEEDS as u64)),
        ),
        numbers(
            "best",
            "ratio",
            "The objective of the best candidate that meets all constraints.",
            best,
        ),
        numbers(
            &format!("base_{}", objective.column()),
            "ratio",
            "The objective of the baseline on the same seeds.",
            baseline,
        ),
    ];
    write(folder, GENERATIONS, steps.len(), columns, &["generation"])
}

/// Writes `front.parquet`: the finalists on the validation seeds, the winner first.
pub(super) fn write_finalists(
    folder: &Path,
    problem: &TuningProblem,
    objective: Objective,
    finalists: &[Rated],
    trials: &Trials<'_>,
    seeds: &[Seed],
) -> Result<(), ResultsError> {
    let places = || 0..finalists.len();
    let mut columns = vec![
        texts(
            "chosen",
            "`winner` for the candidate that was chosen.",
            places().map(|place| (place == 0).then_some("winner")),
        ),
        switches(
            "front",
            "It meets all constraints in all conditions.",
            finalists.iter().map(Rated::is_feasible),
        ),
    ];
    let figures = |one: &Rated| trials.mean(&one.changes, (Condition::Scenario, seeds)).ok();
    let rows: Vec<_> = finalists.iter().map(|one| (&one.changes, figures(one))).collect();
    columns.extend(candidate_columns(problem, objective, &rows));
    write(folder, FRONT, finalists.len(), columns, &[])
}

/// The figures and the changes of candidates.
fn candidate_columns(
    problem: &TuningProblem,
    objective: Objective,
    rows: &[(&Changes, Option<Figures>)],
) -> Columns {
    let column = |name: &str, figure: &dyn Fn(&Figures) -> f64| {
        let definition = hms_trial::DEFINITIONS
            .iter()
            .find(|one| one.name == name)
            .expect("the objective is defined");
        let values = rows.iter().map(|(_, figures)| figures.as_ref().map(figure));
        as_role(Role::Objective, numbers(name, definition.unit.symbol(), definition.help, values))
    };
    let mut columns = vec![column(objective.column(), &|figures| objective.of(figures))];
    if objective != Objective::ErrorRate {
        columns.push(column("client_loss", &|figures| figures.error_rate));
    }
    columns.extend([
        column("attempts_per_request", &|figures| figures.attempts_per_request),
        column("latency_all_p99", &|figures| figures.latency_p99),
        column("wasted_work", &|figures| figures.wasted_work),
        column("replica_seconds", &|figures| figures.replica_seconds),
    ]);
    if problem.inputs().scenario().has_writes() {
        columns
            .push(column("duplicate_writes", &|figures| figures.duplicate_writes.unwrap_or(0.0)));
    }
    let overrides: Vec<String> = rows
        .iter()
        .map(|(changes, _)| render_overrides(&problem.space.overrides(changes)))
        .collect();
    columns.push(counts(
        "changes",
        "Number of its changes.",
        rows.iter().map(|(changes, _)| Some(changes.len() as u64)),
    ));
    let sentences: Vec<String> =
        rows.iter().map(|(changes, _)| sentences(problem, changes)).collect();
    columns.push(texts(
        "text",
        "Its changes in words, one on each line.",
        sentences.iter().map(|text| Some(text.as_str())),
    ));
    columns.push(texts(
        "overrides",
        "Its changes, as a stack file has them.",
        overrides.iter().map(|text| Some(text.as_str())),
    ));
    columns
}

fn sentences(problem: &TuningProblem, changes: &Changes) -> String {
    let sentence = |(gene, value): (&usize, &usize)| {
        let gene = &problem.space.genes[*gene];
        Change { value: gene.values[*value], gene: gene.clone(), share: 0.0 }.sentence()
    };
    changes.iter().map(sentence).collect::<Vec<_>>().join("\n")
}

/// The verdict in the form that campaigns store.
pub(super) fn summary(problem: &TuningProblem, result: &TuningResult) -> Summary {
    let confirmation = &result.confirmation;
    let comparison = &confirmation.comparisons[0];
    let gain = confirmation.improvement.map(|interval| summary::Gain {
        share: interval.estimate,
        low: interval.low,
        high: interval.high,
        shown: result.is_confirmed(),
    });
    let contender = |name: &str, figures: &Figures, winner_gains| summary::Rated {
        name: name.to_owned(),
        values: vec![Some(result.objective.of(figures))],
        missed: Vec::new(),
        winner_gains,
    };
    let change = |change: &Change| summary::AblationRow {
        parameters: vec![summary::Changed {
            name: format!("{}: {}", change.gene.place(), change.gene.setting.label),
            from: change.gene.text(change.gene.baseline),
            to: change.gene.text(Some(change.value)),
        }],
        gains: vec![None],
    };
    let name = if result.is_confirmed() { OPTIMIZED.to_owned() } else { result.baseline.clone() };
    let reason = match result.confirmation.finding {
        Finding::Confirmed | Finding::ConfirmedWithWarnings => "held-out seeds confirm the gain",
        Finding::Inconclusive => "the difference is not significant on held-out seeds",
        Finding::Worse => "the changes are significantly worse on held-out seeds",
        Finding::NothingFound => "no candidate gained enough without doing harm elsewhere",
    };
    Summary {
        campaign: problem.name(),
        scenarios: vec![result.scenario.clone()],
        seeds: comparison.seeds,
        objectives: vec![summary::Measure {
            name: result.objective.column().to_owned(),
            unit: "ratio".to_owned(),
        }],
        contenders: vec![
            contender(OPTIMIZED, &comparison.optimized, Vec::new()),
            contender(&result.baseline, &comparison.baseline, vec![gain]),
        ],
        chosen: 1,
        best_presets: vec![None],
        changes: result.changes.iter().map(change).collect(),
        recommended: Some(summary::Advice {
            name,
            reason: reason.to_owned(),
            warnings: result.warnings(),
        }),
    }
}
