//! The tables and the summary of a search of a scenario. They have the names and main columns of a
//! campaign's, so that `hms plot`, `hms export`, Python and the app read both.

use std::collections::BTreeSet;
use std::path::Path;

use hms_inputs::parameters::number;
use hms_machine::Seed;
use hms_results::{ResultsError, Role};
use hms_stack::Value;

use super::assignments;
use super::conclusion::stored_changes;
use super::conditions::Condition;
use super::criteria::Criteria;
use super::figures::Figures;
use super::front::Point;
use super::problem::TuningProblem;
use super::rating::Rated;
use super::result::{Change, TuningResult};
use super::search::{SEARCH_SEEDS, Search};
use super::space::Changes;
use super::trials::Trials;
use super::verdict::{Finding, Outcome};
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
    search: &Search<'_>,
    trials: &Trials<'_>,
) -> Result<(), ResultsError> {
    let history = &search.history;
    let results: Vec<(u64, Option<Figures>)> =
        history.iter().map(|one| trials.overall(&one.changes)).collect();
    let parent = |which: usize| history.iter().map(move |one| one.parents[which]);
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
        texts(
            "operator",
            "The operator that created it.",
            history.iter().map(|one| Some(one.operator.as_str())),
        ),
        counts(
            "replicates",
            "Search seeds on which it ran.",
            results.iter().map(|(seeds, _)| Some(*seeds)),
        ),
        switches("dismissed", "Stopped before it had run on all search seeds.", dismissed),
    ];
    let rows: Vec<_> = history
        .iter()
        .zip(&results)
        .map(|(one, (_, figures))| (&one.changes, figures.clone()))
        .collect();
    columns.extend(candidate_columns(problem, trials.criteria(), &rows));
    // A large system has thousands of genes, of which few ever help.
    let complete = rows.iter().zip(&results).filter(|(_, result)| result.0 >= SEARCH_SEEDS as u64);
    let genes = complete.flat_map(|(row, _)| row.0.keys().copied()).collect();
    columns.extend(gene_columns(problem, genes, &rows));
    write(folder, HISTORY, history.len(), columns, &[])?;

    let steps = &search.steps;
    let mut columns = vec![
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
    ];
    let baseline = trials.criteria().values(&search.scoring.unit);
    for (at, objective) in trials.criteria().objectives.iter().enumerate() {
        let (name, unit) = (objective.column(), objective.0.unit());
        let help = "The objective of the best candidate that meets all constraints.";
        let best = || steps.iter().map(|step| Some(step.best[at]));
        columns.extend((at == 0).then(|| numbers("best", unit, help, best())));
        columns.push(numbers(
            &format!("base_{name}"),
            unit,
            "The objective of the baseline on the same seeds.",
            steps.iter().map(|_| Some(baseline[at])),
        ));
        columns.push(numbers(&format!("best_{name}"), unit, help, best()));
    }
    write(folder, GENERATIONS, steps.len(), columns, &["generation"])
}

/// Writes `front.parquet`: the finalists on the validation seeds, the winner first.
pub(super) fn write_finalists(
    folder: &Path,
    problem: &TuningProblem,
    finalists: &[Rated],
    front: &[Point],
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
    columns.extend(candidate_columns(problem, trials.criteria(), &rows));
    let points = finalists.iter().map(|one| {
        let point = front.iter().find(|point| problem.find(&point.changes).0 == one.changes);
        point.map(|point| point.point as u64)
    });
    columns.push(counts("point", "Its number on the Pareto front, for `--point`.", points));
    write(folder, FRONT, finalists.len(), columns, &[])
}

/// The figures and the changes of candidates.
fn candidate_columns(
    problem: &TuningProblem,
    criteria: &Criteria,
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
    let mut columns = Columns::new();
    for (at, objective) in criteria.objectives.iter().enumerate() {
        columns.push(column(objective.column(), &|figures| objective.value(figures.loss(at))));
    }
    columns.extend([
        column("client_loss", &|figures| figures.error_rate),
        column("attempts_per_request", &|figures| figures.attempts_per_request),
        column("latency_all_p99", &|figures| figures.latency_p99),
        column("wasted_work", &|figures| figures.wasted_work),
        column("replica_seconds", &|figures| figures.replica_seconds),
    ]);
    if problem.inputs().scenario().has_writes() {
        columns
            .push(column("duplicate_writes", &|figures| figures.duplicate_writes.unwrap_or(0.0)));
    }
    let mut names = BTreeSet::new();
    columns.retain(|(column, _)| names.insert(column.name().clone()));
    let overrides: Vec<String> = rows
        .iter()
        .map(|(changes, _)| assignments::render(&problem.space.overrides(changes)))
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
    Vec::from_iter(stored_changes(problem, changes).into_iter().map(|one| one.text)).join("\n")
}

/// The values that candidates give to these genes.
fn gene_columns(
    problem: &TuningProblem,
    genes: BTreeSet<usize>,
    rows: &[(&Changes, Option<Figures>)],
) -> Columns {
    let column = |at: usize| {
        let gene = &problem.genes()[at];
        let value =
            |changes: &Changes| changes.get(&at).map(|at| gene.values[*at]).or(gene.baseline);
        let values = rows.iter().map(|(changes, _)| value(changes));
        let place = gene.scope.as_ref().map_or_else(String::new, |_| gene.place() + ": ");
        let (name, help) = (place + gene.setting.name, gene.setting.label);
        let choice = |value| if let Some(Value::Choice(name)) = value { Some(name) } else { None };
        let unit = if let Value::Duration(_) = gene.values[0] { "s" } else { "" };
        let column = match gene.values[0] {
            Value::Choice(_) => texts(&name, help, values.map(choice)),
            _ => numbers(&name, unit, help, values.map(|value| value.and_then(number))),
        };
        as_role(Role::Parameter, column)
    };
    let mut names = BTreeSet::new();
    genes.into_iter().map(column).filter(|(one, _)| names.insert(one.name().clone())).collect()
}

/// The verdict in the form that campaigns store.
pub(super) fn summary(problem: &TuningProblem, result: &TuningResult) -> Summary {
    let confirmation = &result.confirmation;
    let comparison = &confirmation.comparisons[0];
    let outcomes = &confirmation.outcomes;
    let gain = |one: &Outcome| {
        one.improvement.map(|interval| summary::Gain {
            share: interval.estimate,
            low: interval.low,
            high: interval.high,
            shown: result.is_confirmed() && one.finding != Finding::Inconclusive,
        })
    };
    let measure = |one: &Outcome| summary::Measure {
        name: one.objective.column().to_owned(),
        unit: one.objective.0.unit().to_owned(),
    };
    let contender = |name: &str, value: fn(&Outcome) -> f64, winner_gains| summary::Rated {
        name: name.to_owned(),
        values: outcomes.iter().map(|one| Some(value(one))).collect(),
        missed: Vec::new(),
        winner_gains,
    };
    let change = |change: &Change| summary::AblationRow {
        parameters: vec![summary::Changed {
            name: format!("{}: {}", change.gene.place(), change.gene.setting.label),
            from: change.gene.text(change.gene.baseline),
            to: change.gene.text(Some(change.value)),
        }],
        gains: vec![None; outcomes.len()],
    };
    let name = if result.is_confirmed() { OPTIMIZED.to_owned() } else { result.baseline.clone() };
    let reason = match result.confirmation.finding {
        Finding::Confirmed | Finding::ConfirmedWithWarnings => "held-out seeds confirm the gain",
        Finding::Inconclusive => "the difference is not significant on held-out seeds",
        Finding::TooSmall => "the gain is too small to matter",
        Finding::Worse => "the changes are significantly worse on held-out seeds",
        Finding::NothingFound => "no candidate gained enough without doing harm elsewhere",
    };
    Summary {
        campaign: problem.name(),
        scenarios: vec![result.scenario.clone()],
        seeds: comparison.seeds,
        objectives: outcomes.iter().map(measure).collect(),
        contenders: vec![
            contender(OPTIMIZED, |one| one.optimized, Vec::new()),
            contender(&result.baseline, |one| one.baseline, outcomes.iter().map(gain).collect()),
        ],
        chosen: 1,
        best_presets: vec![None; outcomes.len()],
        changes: result.changes.iter().map(change).collect(),
        recommended: Some(summary::Advice {
            name,
            reason: reason.to_owned(),
            warnings: result.warnings(),
        }),
    }
}
