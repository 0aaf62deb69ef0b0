//! The raw data of a search: `trials.parquet`, from which its verdict and its convergence follow.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_results::ResultsError;
use hms_study::outcomes::{Logged, Reading, Size};
use hms_trial::render_changes;
use polars::prelude::*;

use super::verdict_tables::{BASELINE, HELD_OUT, OPTIMIZED, SEARCH, VALIDATION};
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::plan::SearchPlan;
use crate::plan::conditions::Condition;
use crate::plan::tolerance::Tolerance;
use crate::rating::trials::{self, Ran, Variant};
use crate::stages::Run;
use crate::stages::answer::SearchResult;
use crate::storage::tables::{Frame, TRIALS};

/// The column that says which seeds a trial belongs to.
const SAMPLE: &str = "sample";
/// Its value for the seeds of the gate, of the confirmation of a limit and of earlier verdicts.
const OTHER: &str = "other";

/// A trial in the table.
struct Row<'r> {
    id: &'r str,
    phase: usize,
    /// Its candidate; `None` for another stack.
    changes: Option<&'r Changes>,
    /// Of such a stack, how it differs from the baseline.
    overrides: Option<String>,
    /// The name of its preset, if it is no candidate.
    preset: Option<&'r str>,
    /// One of the plan's conditions, or else another in words.
    condition: Result<Condition, String>,
    scenario: usize,
    size: Size,
    seed: Seed,
    outcome: Result<&'r Reading, &'r str>,
    /// The figures of its seed over all scenarios, if these are known.
    figures: Option<Cow<'r, Figures>>,
}

impl<'r> Row<'r> {
    fn of_candidate(plan: &SearchPlan, ran: Ran<'r>) -> Self {
        let Ran { id, phase, changes, variant, size, seed, scenario, outcome } = ran;
        let condition = match variant {
            Variant::Condition(condition) => Ok(*condition),
            Variant::Faults(faults) => Err(format!("when {}", plan.faults.clause(faults))),
        };
        Row {
            id,
            phase,
            changes: Some(changes),
            overrides: None,
            preset: None,
            condition,
            scenario,
            size,
            seed,
            outcome: outcome.map(|(reading, _)| reading),
            figures: outcome.ok().map(|(_, figures)| Cow::Borrowed(figures)),
        }
    }
}

/// Writes the table into a `draft` of its `folder`. A pick replaces only the held-out trials there.
pub(crate) fn write(
    [folder, draft]: [&Path; 2],
    run: &Run<'_>,
    result: &SearchResult,
) -> Result<(), ResultsError> {
    let seeds = &run.plan.seeds;
    let sets = [
        (SEARCH, &seeds.search),
        (VALIDATION, &seeds.validation),
        (HELD_OUT, &result.confirmation.seeds),
    ];
    let samples = BTreeMap::from_iter(
        sets.into_iter().flat_map(|(name, seeds)| seeds.iter().map(move |seed| (*seed, name))),
    );
    let sample = |row: &Row<'_>| samples.get(&row.seed).copied().unwrap_or(OTHER);

    let of_candidates = run.trials.all().into_iter().map(|ran| Row::of_candidate(run.plan, ran));
    let mut logged = run.trials.table.logged();
    let mut rows: Vec<Row<'_>> = of_candidates.collect();
    let known: BTreeSet<&str> = rows.iter().map(|row| row.id).collect();
    logged
        .retain(|(trial, _)| run.read.contains(&trial.read_before) && !known.contains(&*trial.id));
    rows.extend(rows_of_log(run, &logged));

    let path = folder.join(TRIALS);
    let mut earlier = None;
    if result.tolerance == Tolerance::Picked && path.is_file() {
        earlier = Some(without_held_out(&path).map_err(ResultsError::table(&path))?);
        rows.retain(|row| sample(row) == HELD_OUT);
    }

    let mut frame = Frame::new(rows.len());
    let help = "Its id. A trial has several rows if it serves in several conditions or phases, as in a \
                scenario without faults.";
    frame.texts("trial", help, |row| Some(rows[row].id.to_owned()));
    add_candidates(&mut frame, run, &rows);
    let help = "The set of its seed: `search`, `validation`, `held_out`, or `other` for those of the \
                gate, of the confirmation of a limit and of earlier verdicts.";
    frame.texts(SAMPLE, help, |row| Some(sample(&rows[row]).to_owned()));
    let help =
        "`baseline` or `optimized` if it belongs to the means of the verdict; otherwise null.";
    frame.texts("stack", help, |row| side_in_verdict(run, result, &rows[row]).map(str::to_owned));
    add_leads(&mut frame, run, &rows);
    add_cases(&mut frame, run, &rows);
    add_figures(&mut frame, run, &rows);
    frame.write_below(earlier, draft, TRIALS, &[])
}

/// The rows of the trials that the gate, the verdict and the presets have read from the table itself.
fn rows_of_log<'r>(
    run: &'r Run<'_>,
    logged: &'r [(Logged, Result<Reading, String>)],
) -> Vec<Row<'r>> {
    let plan = run.plan;
    let overrides = |stack: &_| render_changes(plan.inputs().stack(), stack);

    // Only the gate runs candidates that are no finalists there.
    let history = run.course.candidates.iter().filter(|_| plan.has_gate());
    let finalists = run.finalists.iter().map(|finalist| &finalist.changes);
    let all = history.map(|entry| &entry.tried.changes).chain(finalists);
    let candidates: BTreeMap<String, &Changes> = all
        .chain([run.winner(), trials::BASELINE])
        .map(|changes| (overrides(&plan.space.apply(changes)), changes))
        .collect();

    let mut texts: BTreeMap<[u8; 32], String> = BTreeMap::new();
    let mut rows = Vec::new();
    for (Logged { id, inputs, size, condition, .. }, reading) in logged {
        let text = texts.entry(inputs.digest()).or_insert_with(|| overrides(inputs.stack()));
        let changes = candidates.get(text).copied();
        let mut presets = plan.presets().iter().filter(|_| changes.is_none());
        let preset = presets.find(|preset| preset.stack == *inputs.stack());

        let (phase, condition, scenario) = match place_in_plan(plan, inputs) {
            Some((phase, condition, scenario)) => (phase, Ok(condition), scenario),
            None if condition.is_empty() => {
                (plan.last_phase(), Err(format!("in {}", inputs.scenario().name)), 0)
            }
            None => (plan.last_phase(), Err(condition.clone()), 0),
        };

        // A loss is over all scenarios, which one trial of several does not give.
        let is_alone = phase == plan.last_phase() && plan.scenarios().len() == 1;
        let alone = reading.as_ref().ok().filter(|_| is_alone).map(std::slice::from_ref);
        let figures = alone.and_then(|alone| run.trials.criteria().figures(alone).ok());
        rows.push(Row {
            id,
            phase,
            changes,
            overrides: changes.is_none().then(|| text.clone()),
            preset: preset.map(|preset| preset.name.as_str()),
            condition,
            scenario,
            size: *size,
            seed: inputs.seed(),
            outcome: reading.as_ref().map_err(String::as_str),
            figures: figures.map(Cow::Owned),
        });
    }
    rows
}

/// The last phase that has the scenario of some inputs, with its condition and its position there.
fn place_in_plan(plan: &SearchPlan, inputs: &Inputs) -> Option<(usize, Condition, usize)> {
    let digest = inputs.scenario_digest();
    plan.conditions.iter().enumerate().rev().find_map(|(phase, conditions)| {
        conditions.iter().find_map(|(condition, scenarios)| {
            let position = scenarios.iter().position(|own| own.scenario_digest() == digest)?;
            Some((phase, *condition, position))
        })
    })
}

/// The side of the verdict to whose means a trial belongs.
fn side_in_verdict(run: &Run<'_>, result: &SearchResult, row: &Row<'_>) -> Option<&'static str> {
    let verdict = &result.confirmation;
    let mut comparisons = verdict.comparisons.iter();
    let comparison = comparisons.find(|comparison| row.condition == Ok(comparison.condition))?;
    let is_judged = verdict.seeds[..comparison.seeds].contains(&row.seed)
        && row.size == run.plan.size.with_all_services()
        && row.phase == run.plan.last_phase();

    let changes = row.changes.filter(|_| is_judged)?;
    if changes.is_empty() { Some(BASELINE) } else { (changes == run.winner()).then_some(OPTIMIZED) }
}

fn without_held_out(path: &Path) -> PolarsResult<DataFrame> {
    let all = hms_results::decode(|| ParquetReader::new(File::open(path)?).finish())?;
    let samples = all.column(SAMPLE)?.str()?.iter();
    all.filter(&BooleanChunked::from_iter(samples.map(|sample| Some(sample != Some(HELD_OUT)))))
}

fn add_candidates(frame: &mut Frame, run: &Run<'_>, rows: &[Row<'_>]) {
    let entries = run.course.candidates.iter().zip(0..);
    let ids =
        BTreeMap::from_iter(entries.map(|(entry, id)| ((entry.phase, &entry.tried.changes), id)));
    let help = "The `id` of its candidate in `history`; null if no generation has made that, and in the verdict \
                on a pick.";
    frame.counts("candidate", help, |row| ids.get(&(rows[row].phase, rows[row].changes?)).copied());
    let help = "The name of its preset; null for a candidate, and for any other stack.";
    frame.texts("preset", help, |row| rows[row].preset.map(str::to_owned));

    let mut texts: BTreeMap<&Changes, String> = BTreeMap::new();
    for changes in rows.iter().filter_map(|row| row.changes) {
        texts.entry(changes).or_insert_with(|| run.plan.space.difference(changes).text());
    }
    let help = "How its stack differs from the baseline, as a stack file has it.";
    frame.texts("overrides", help, |row| {
        let Row { changes, overrides, .. } = &rows[row];
        changes.map(|changes| texts[changes].clone()).or_else(|| overrides.clone())
    });
}

/// Adds which trials make the curve of convergence.
fn add_leads(frame: &mut Frame, run: &Run<'_>, rows: &[Row<'_>]) {
    let mut leads: BTreeMap<_, BTreeSet<u64>> = BTreeMap::new();
    for step in &run.course.steps {
        for leader in &step.leaders {
            leads.entry((step.phase, leader)).or_default().insert(step.trials);
        }
    }

    let seeds = run.plan.seeds.of_members();
    let help = "For a trial behind the curve of convergence: the `trials` of the generations after \
                which its candidate has led, with spaces between them.";
    frame.texts("leads_at", help, |row| {
        let Row { phase, changes, ref condition, size, seed, .. } = rows[row];
        let counts =
            *condition == Ok(Condition::Scenario) && size == run.plan.size && seeds.contains(&seed);
        let trials = leads.get(&(phase, changes?)).filter(|_| counts)?;
        Some(Vec::from_iter(trials.iter().map(u64::to_string)).join(" "))
    });
}

fn add_cases(frame: &mut Frame, run: &Run<'_>, rows: &[Row<'_>]) {
    let plan = run.plan;
    frame.counts("phase", "Number of the phase, from 0.", |row| Some(rows[row].phase as u64));
    let help = "The position of its scenario among those of the condition, from 0.";
    frame.counts("scenario", help, |row| Some(rows[row].scenario as u64));
    let help = "As in `verdict`; any other condition in words, such as a fault of the gate.";
    frame.texts("condition", help, |row| {
        Some(match &rows[row].condition {
            Ok(condition) => condition.key().to_owned(),
            Err(words) => words.clone(),
        })
    });
    let help = "It has run the whole system with all its requests, and no slice.";
    frame.switches("full_size", help, |row| {
        [Size::Whole, plan.size.with_all_services()].contains(&rows[row].size)
    });
    frame.counts("seed", "The random seed of the run.", |row| Some(rows[row].seed.0));
    let help = "The same as text, for readers that round large numbers.";
    frame.texts("seed_text", help, |row| Some(rows[row].seed.0.to_string()));
}

fn add_figures(frame: &mut Frame, run: &Run<'_>, rows: &[Row<'_>]) {
    let help = "Why a trial of this seed has failed; null if none has.";
    frame.texts("failure", help, |row| Some(rows[row].outcome.err()?.to_owned()));

    let criteria = run.trials.criteria();
    let weight = |row: &Row<'_>| {
        let of_case =
            run.trials.weights.get(&row.seed).filter(|_| row.condition == Ok(Condition::Scenario));
        of_case.copied().unwrap_or(1.0)
    };
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let loss = |row: usize| rows[row].figures.as_ref()?.losses[at];
        let help = "The objective as a loss, which is minimized, over all scenarios on this seed. With \
                    several scenarios or in an earlier phase, only trials that have ranked a candidate or made the \
                    verdict's test have it.";
        frame.numbers(&format!("loss_{}", objective.column()), "", help, |row| {
            Some(loss(row)?.value)
        });
        let help = "How much this loss counts in a mean over seeds.";
        frame.numbers(&format!("weight_{}", objective.column()), "", help, |row| {
            Some(loss(row)?.weight * weight(&rows[row]))
        });
    }

    let goals = criteria.goals();
    let measure = |row: &Row<'_>| Some(goals.measurement(row.outcome.ok()?));
    let measurements = Vec::from_iter(rows.iter().map(measure));
    for (at, figure) in goals.figures().iter().enumerate() {
        let value = |row: usize| measurements[row].as_ref()?[at];
        frame.numbers(&figure.name, figure.unit.symbol(), figure.help, value);
    }
}
