//! The tables of a search, which `hms plot`, `hms export`, Python and the app read.

use std::collections::BTreeSet;
use std::path::Path;

use hms_inputs::parameters::number;
use hms_machine::Seed;
use hms_results::{About, ResultsError, Role};
use hms_stack::Value;
use polars::prelude::Column;

use super::campaign::columns as stated;
use super::conclusion::stored_changes;
use crate::evaluation::figures::Figures;
use crate::genes::assignments;
use crate::genes::space::Changes;
use crate::search::conditions::Condition;
use crate::search::criteria::Criteria;
use crate::search::front::Point;
use crate::search::generations::course::Course;
use crate::search::problem::TuningProblem;
use crate::search::rating::Rated;
use crate::search::trials::Trials;
use crate::storage::tables::{
    Columns, FRONT, GENERATIONS, HISTORY, as_role, counts, numbers, switches, texts, write,
};

/// Writes `history.parquet` and `generations.parquet`.
pub(super) fn write_search(
    folder: &Path,
    problem: &TuningProblem,
    criteria: &Criteria,
    course: &Course,
) -> Result<(), ResultsError> {
    let history = Vec::from_iter(course.candidates.iter().map(|one| &one.tried));
    let results =
        Vec::from_iter(course.candidates.iter().map(|one| (one.seeds, one.figures.clone())));
    let member_seeds = problem.settings.member_seeds() as u64;
    let parent = |which: usize| history.iter().map(move |one| one.parents[which]);
    let dismissed = results.iter().map(|(seeds, _)| *seeds < member_seeds);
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
    columns.extend(candidate_columns(problem, criteria, &rows));
    // A large system has thousands of genes, of which few ever help.
    let complete = rows.iter().zip(&results).filter(|(_, result)| result.0 >= member_seeds);
    let genes = complete.flat_map(|(row, _)| row.0.keys().copied()).collect();
    columns.extend(problem.campaign().into_iter().flat_map(|one| stated::of_history(one, course)));
    columns.extend(gene_columns(problem, genes, &rows));
    write(folder, HISTORY, history.len(), columns, &[])?;

    let steps = &course.steps;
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
            steps.iter().map(|_| Some(member_seeds)),
        ),
    ];
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let (name, unit) = (objective.column(), objective.0.unit());
        let help = "The objective of the best candidate that meets all constraints.";
        let best = steps.iter().map(|step| Some(objective.value(step.best[at])));
        if at == 0 {
            let help = "Lowest loss in the first objective among feasible candidates.";
            columns.push(numbers("best", unit, help, steps.iter().map(|step| Some(step.best[0]))));
        }
        columns.push(numbers(
            &format!("base_{name}"),
            unit,
            "The objective of the baseline on the same seeds.",
            steps.iter().map(|step| Some(objective.value(step.baseline[at]))),
        ));
        columns.push(numbers(&format!("best_{name}"), unit, help, best));
    }
    columns
        .extend(problem.campaign().into_iter().flat_map(|one| stated::of_generations(one, steps)));
    write(folder, GENERATIONS, steps.len(), columns, &["generation"])
}

/// Writes `front.parquet`: the finalists on the validation seeds, the winner first.
pub(super) fn write_finalists(
    folder: &Path,
    problem: &TuningProblem,
    finalists: &[Rated],
    names: &[Option<String>],
    front: &[Point],
    trials: &Trials<'_>,
    seeds: &[Seed],
) -> Result<(), ResultsError> {
    let mut columns = vec![
        texts(
            "chosen",
            "The name under which it was chosen; null if it was not.",
            names.iter().map(Option::as_deref),
        ),
        switches(
            "front",
            "It meets all constraints in all conditions; in a campaign, it is also on the front.",
            finalists.iter().enumerate().map(|(row, one)| {
                let is_point = row == 0 || problem.objectives().len() > 1;
                one.is_feasible() && (is_point || problem.campaign().is_none())
            }),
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
    if let Some(campaign) = problem.campaign() {
        let rows =
            finalists.iter().map(|one| (&one.changes, trials.evaluation(&one.changes, seeds)));
        columns.extend(stated::of_finalists(campaign, &Vec::from_iter(rows), seeds.len()));
    }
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
        let column = numbers(name, definition.unit.symbol(), definition.help, values);
        // Readers find the objectives of a campaign by their role.
        if problem.campaign.is_some() { column } else { as_role(Role::Objective, column) }
    };
    let mut columns = Columns::new();
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let help = objective.0.definition().map_or("Weighted sum of losses.", |one| one.help);
        let values =
            rows.iter().map(|(_, figures)| Some(objective.value(figures.as_ref()?.loss(at))));
        columns.push(as_role(
            Role::Objective,
            numbers(objective.column(), objective.0.unit(), help, values),
        ));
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
    if rows.iter().any(|(_, figures)| figures.as_ref().is_some_and(|one| one.healing.is_some())) {
        columns.push(column("overhead_cpu", &|all| all.healing.unwrap_or_default().overhead));
    }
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
        parameter_column(&gene.name(), gene.setting.label, gene.values[0], values)
    };
    genes.into_iter().map(column).collect()
}

/// A column of values that are of the same kind as `example`.
pub(super) fn parameter_column(
    name: &str,
    help: &str,
    example: Value,
    values: impl Iterator<Item = Option<Value>>,
) -> (Column, About) {
    let choice = |value| if let Some(Value::Choice(name)) = value { Some(name) } else { None };
    let unit = if let Value::Duration(_) = example { "s" } else { "" };
    let column = match example {
        Value::Choice(_) => texts(name, help, values.map(choice)),
        _ => numbers(name, unit, help, values.map(|value| value.and_then(number))),
    };
    as_role(Role::Parameter, column)
}
