//! The raw data of a search: `trials.parquet`, from which its verdict and its convergence follow.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::Path;

use hms_machine::Seed;
use hms_results::ResultsError;
use polars::prelude::*;

use super::verdict_tables::{BASELINE, HELD_OUT, OPTIMIZED, SEARCH, VALIDATION};
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::tolerance::Tolerance;
use crate::rating::trials::{Ran, Variant};
use crate::stages::Run;
use crate::stages::answer::SearchResult;
use crate::storage::tables::{Frame, TRIALS};

/// The column that says which seeds a trial belongs to.
const SAMPLE: &str = "sample";
/// Its value for the seeds of the gate and of earlier verdicts.
const OTHER: &str = "other";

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
    let sample = |ran: &Ran<'_>| samples.get(&ran.seed).copied().unwrap_or(OTHER);

    let path = folder.join(TRIALS);
    let mut rows = run.trials.all();
    let mut earlier = None;
    if result.tolerance == Tolerance::Picked && path.is_file() {
        earlier = Some(without_held_out(&path).map_err(ResultsError::table(&path))?);
        rows.retain(|ran| sample(ran) == HELD_OUT);
    }

    let mut frame = Frame::new(rows.len());
    add_candidates(&mut frame, run, &rows);
    let help = "The set of its seed: `search`, `validation`, `held_out`, or `other` for those of the \
                gate and of earlier verdicts.";
    frame.texts(SAMPLE, help, |row| Some(sample(&rows[row]).to_owned()));
    let help = "`baseline` or `optimized` if it belongs to the verdict; otherwise null.";
    frame.texts("stack", help, |row| {
        let ran = &rows[row];
        let is_judged = sample(ran) == HELD_OUT && ran.size == run.plan.size.with_all_services();
        let stack = if ran.changes.is_empty() { BASELINE } else { OPTIMIZED };
        (is_judged && (ran.changes.is_empty() || ran.changes == run.winner()))
            .then(|| stack.to_owned())
    });
    add_leads(&mut frame, run, &rows);
    add_cases(&mut frame, run, &rows);
    add_figures(&mut frame, run, &rows);
    frame.write_below(earlier, draft, TRIALS, &[])
}

fn without_held_out(path: &Path) -> PolarsResult<DataFrame> {
    let all = hms_results::decode(|| ParquetReader::new(File::open(path)?).finish())?;
    let samples = all.column(SAMPLE)?.str()?.iter();
    all.filter(&BooleanChunked::from_iter(samples.map(|sample| Some(sample != Some(HELD_OUT)))))
}

fn add_candidates(frame: &mut Frame, run: &Run<'_>, rows: &[Ran<'_>]) {
    let entries = run.course.candidates.iter().zip(0..);
    let ids =
        BTreeMap::from_iter(entries.map(|(entry, id)| ((entry.phase, &entry.tried.changes), id)));
    let help = "The `id` of its candidate in `history`; null if no generation has made that, and in the verdict \
                on a pick.";
    frame.counts("candidate", help, |row| ids.get(&(rows[row].phase, rows[row].changes)).copied());

    let mut texts: BTreeMap<&Changes, String> = BTreeMap::new();
    for Ran { changes, .. } in rows {
        texts.entry(changes).or_insert_with(|| run.plan.space.difference(changes).text());
    }
    let help = "The changes of that candidate, as a stack file has them.";
    frame.texts("overrides", help, |row| Some(texts[rows[row].changes].clone()));
}

/// Adds which trials make the curve of convergence.
fn add_leads(frame: &mut Frame, run: &Run<'_>, rows: &[Ran<'_>]) {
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
        let Ran { phase, changes, variant, size, seed, .. } = rows[row];
        let counts = *variant == Condition::Scenario.into()
            && size == run.plan.size
            && seeds.contains(&seed);
        let trials = leads.get(&(phase, changes)).filter(|_| counts)?;
        Some(Vec::from_iter(trials.iter().map(u64::to_string)).join(" "))
    });
}

fn add_cases(frame: &mut Frame, run: &Run<'_>, rows: &[Ran<'_>]) {
    let plan = run.plan;
    frame.counts("phase", "Number of the phase, from 0.", |row| Some(rows[row].phase as u64));
    let help = "The position of its scenario among those of the condition, from 0.";
    frame.counts("scenario", help, |row| Some(rows[row].scenario as u64));
    let help = "As in `verdict`; under other faults than the scenario's, these in words.";
    frame.texts("condition", help, |row| {
        Some(match rows[row].variant {
            Variant::Condition(condition) => condition.key().to_owned(),
            Variant::Faults(faults) => format!("when {}", plan.faults.clause(faults)),
        })
    });
    let help = "It has run the whole system with all its requests, and no slice.";
    frame.switches("full_size", help, |row| rows[row].size == plan.size.with_all_services());
    frame.counts("seed", "The random seed of the run.", |row| Some(rows[row].seed.0));
    let help = "The same as text, for readers that round large numbers.";
    frame.texts("seed_text", help, |row| Some(rows[row].seed.0.to_string()));
}

fn add_figures(frame: &mut Frame, run: &Run<'_>, rows: &[Ran<'_>]) {
    let help = "Why a trial of this seed has failed; null if none has.";
    frame.texts("failure", help, |row| Some(rows[row].outcome.err()?.to_owned()));

    let criteria = run.trials.criteria();
    let weight = |seed: Seed, variant: &Variant| {
        let of_case =
            run.trials.weights.get(&seed).filter(|_| *variant == Condition::Scenario.into());
        of_case.copied().unwrap_or(1.0)
    };
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let loss = |row: usize| rows[row].outcome.ok()?.1.losses[at];
        let help = "The objective as a loss, which is minimized, over all scenarios on this seed.";
        frame.numbers(&format!("loss_{}", objective.column()), "", help, |row| {
            Some(loss(row)?.value)
        });
        let help = "How much this loss counts in a mean over seeds.";
        frame.numbers(&format!("weight_{}", objective.column()), "", help, |row| {
            Some(loss(row)?.weight * weight(rows[row].seed, rows[row].variant))
        });
    }

    let goals = criteria.goals();
    let measure = |ran: &Ran<'_>| Some(goals.measurement(ran.outcome.ok()?.0));
    let measurements = Vec::from_iter(rows.iter().map(measure));
    for (at, figure) in goals.figures().iter().enumerate() {
        let value = |row: usize| measurements[row].as_ref()?[at];
        frame.numbers(&figure.name, figure.unit.symbol(), figure.help, value);
    }
}
