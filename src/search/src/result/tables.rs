//! The tables of a search, which `hms plot`, `hms export`, Python and the app read.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use hms_machine::statistics::ratio;
use hms_results::{ResultsError, Role};
use hms_trial::ObjectiveKind;

use super::columns as stated;
use super::verdict_tables::INTERVAL_HELP;
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::plan::SearchPlan;
use crate::plan::change::stored_changes;
use crate::plan::conditions::Condition;
use crate::plan::criteria::Criteria;
use crate::rating::Rated;
use crate::rating::trials::Trials;
use crate::stages::evolve::course::{Course, Entry, Step};
use crate::stages::front::Point;
use crate::storage::tables::{FRONT, Frame, GENERATIONS, HISTORY};

/// Writes `history.parquet` and `generations.parquet`.
pub(crate) fn write_search(
    folder: &Path,
    plan: &SearchPlan,
    criteria: &Criteria,
    course: &Course,
) -> Result<(), ResultsError> {
    history(plan, criteria, &course.candidates).write(folder, HISTORY, &[])?;

    let steps = &course.steps;
    let mut frame = Frame::new(steps.len());
    frame.counts("generation", "Number of the generation; 0 is the baseline.", |row| {
        Some(row as u64)
    });
    frame.counts("evaluations", "Candidates so far.", |row| Some(steps[row].candidates as u64));
    frame.counts("trials", "Trials so far, without those of the gate.", |row| {
        Some(steps[row].trials)
    });
    let help = "Trials that racing has saved so far.";
    frame.counts("trials_saved", help, |row| Some(steps[row].saved));
    let seeds = plan.seeds.members as u64;
    frame.counts("seeds", "Search seeds behind the figures of this row.", |_| Some(seeds));

    let help = "Lowest loss in the first objective among feasible candidates.";
    frame.numbers("best", criteria.objectives[0].symbol(), help, |row| Some(steps[row].best[0]));
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let base = format!("base_{}", objective.column());
        let best = format!("best_{}", objective.column());
        let unit = objective.symbol();
        let help = "The objective of the baseline on the same seeds.";
        frame.numbers(&base, unit, help, |row| finite(objective.value(steps[row].baseline[at])));
        let help = "The objective of the best candidate that meets all constraints.";
        frame.numbers(&best, unit, help, |row| finite(objective.value(steps[row].best[at])));

        for (end, name) in ["low", "high"].into_iter().enumerate() {
            let name = format!("{name}_{}", objective.column());
            frame.numbers(&name, unit, INTERVAL_HELP, |row| Some(steps[row].intervals[at]?[end]));
        }
    }

    if let Some(campaign) = plan.campaign() {
        stated::of_generations(&mut frame, campaign, steps);
    }
    add_mechanisms(&mut frame, plan, steps);
    add_successes(&mut frame, course);
    frame.write(folder, GENERATIONS, &["generation"])
}

/// Adds for each operator how many candidates it has made so far, and which share of them succeeded.
fn add_successes(frame: &mut Frame, Course { candidates, steps }: &Course) {
    let mut counts: BTreeMap<&str, Vec<[u64; 2]>> = BTreeMap::new();
    for Entry { tried, kept_until, .. } in
        candidates.iter().filter(|entry| !entry.tried.changes.is_empty())
    {
        // The number of an island or of a member of a portfolio comes first.
        let operator = tried.operator.rsplit(' ').next().unwrap_or_default();
        let by_step = counts.entry(operator).or_insert_with(|| vec![[0; 2]; steps.len()]);
        for [made, kept] in by_step.iter_mut().skip(tried.generation) {
            *made += 1;
            *kept += u64::from(kept_until.is_some());
        }
    }

    for (operator, counts) in counts {
        let help = "Candidates that this operator has made so far.";
        frame.counts(&format!("made_{operator}"), help, |row| Some(counts[row][0]));
        let help = "The share of them that were in the population after a generation.";
        let share = |row: usize| ratio(counts[row][1] as f64, counts[row][0] as f64);
        frame.numbers(&format!("success_{operator}"), "ratio", help, share);
    }
}

/// Adds the diversity, and operator rates, islands and phases as far as the search has them.
fn add_mechanisms(frame: &mut Frame, plan: &SearchPlan, steps: &[Step]) {
    let help =
        "The share of their changes in which two members of the population differ, on average.";
    frame.numbers("diversity", "", help, |row| Some(steps[row].diversity));

    let learned = |row: usize| &steps[row].learned;
    for (position, (name, _)) in learned(0).rates.iter().enumerate() {
        let rate = |row| Some(learned(row).rates[position].1);
        frame.numbers(&format!("rate_{name}"), "ratio", "How often this operator is chosen.", rate);
    }

    for island in 0..learned(0).islands.len() {
        let help =
            "The estimated gain of this island's best member, less its prices and violations.";
        frame.numbers(&format!("island_{island}"), "ratio", help, |row| {
            learned(row).islands[island]
        });
    }
    if plan.settings.islands.is_some() {
        let help = "Exchanges of migrants so far in this phase.";
        frame.counts("migrations", help, |row| Some(learned(row).migrations));
    }

    if learned(0).selections.is_some() {
        let help = "How often survivors were selected in this phase, over all islands.";
        frame.counts("selections", help, |row| learned(row).selections);
    }
    if learned(0).restarts.is_some() {
        let help = "How often CMA-ES has started again in this phase.";
        frame.counts("restarts", help, |row| learned(row).restarts);
    }

    if plan.last_phase() > 0 {
        frame.counts("phase", "Number of the phase, from 0.", |row| Some(steps[row].phase as u64));
    }
}

/// The table `history.parquet`: a row for each candidate, with its origin, fate, figures and genes.
fn history(plan: &SearchPlan, criteria: &Criteria, entries: &[Entry]) -> Frame {
    let tried = |row: usize| &entries[row].tried;
    let is_dismissed = |row: usize| entries[row].seeds < plan.seeds.members as u64;

    let mut frame = Frame::new(entries.len());
    frame.counts("id", "Number of the candidate; 0 is the baseline.", |row| Some(row as u64));
    let generation = |row| Some(tried(row).generation as u64);
    frame.counts("generation", "The generation that made it.", generation);
    frame.counts("parent_1", "Its parent; null for the baseline.", |row| tried(row).parents[0]);
    frame.counts("parent_2", "Its second parent in a crossover.", |row| tried(row).parents[1]);
    let operator = |row| Some(tried(row).operator.as_str().to_owned());
    frame.texts("operator", "The operator that created it.", operator);

    frame.counts("replicates", "Search seeds on which it ran.", |row| Some(entries[row].seeds));
    frame.switches("dismissed", "Stopped before it had run on all search seeds.", is_dismissed);
    add_fates(&mut frame, criteria, entries);

    let rows: Vec<_> =
        entries.iter().map(|entry| (&entry.tried.changes, entry.figures.clone())).collect();
    add_candidates(&mut frame, plan, criteria, &rows);
    if let Some(campaign) = plan.campaign() {
        stated::of_history(&mut frame, campaign, entries);
    }

    // A large system has thousands of genes, of which few ever help. So a gene gets a column only
    // if a candidate that changes it was not stopped early.
    let complete = (0..entries.len()).filter(|row| !is_dismissed(*row));
    let changed_genes: BTreeSet<&usize> =
        complete.flat_map(|row| tried(row).changes.keys()).collect();
    for position in changed_genes {
        let gene = &plan.space.genes[*position];
        let value = |row| {
            tried(row).changes.get(position).map(|value| gene.values[*value]).or(gene.baseline)
        };
        frame.parameter(&gene.name(), gene.setting.label, gene.values[0], value);
    }
    frame
}

/// A time between mistakes is null while there is no mistake.
fn finite(value: f64) -> Option<f64> {
    Some(value).filter(|value| value.is_finite())
}

/// Adds the fates of the candidates, and their figures on the seeds that members share.
fn add_fates(frame: &mut Frame, criteria: &Criteria, entries: &[Entry]) {
    let help = "What has become of it: `leads`, `kept`, `replaced`, `harmful`, `over_limit`, \
                `stopped`, `too_little` or `failed`.";
    frame.texts("fate", help, |row| Some(entries[row].fate.0.name().to_owned()));
    frame.texts("reason", "The same in words, with the cause.", |row| {
        Some(entries[row].fate.1.clone())
    });
    let help = "The last generation after which it was in the population; null if it never was.";
    frame.counts("kept_until", help, |row| Some(entries[row].kept_until? as u64));

    let help = "The objective on the seeds of `generations.parquet`; null unless it ran them all.";
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let value = |row: usize| Some(criteria.reported(entries[row].shared.as_ref()?, at).0);
        frame.numbers(&format!("shared_{}", objective.column()), objective.symbol(), help, value);
    }
}

/// Writes `front.parquet`: the finalists on the validation seeds, the winner first.
pub(crate) fn write_finalists(
    folder: &Path,
    trials: &Trials<'_>,
    finalists: &[Rated],
    names: &[Option<String>],
    front: &[Point],
) -> Result<(), ResultsError> {
    let plan = trials.plan;
    let seeds = &plan.seeds.validation[..];

    let mut frame = Frame::new(finalists.len());
    let help = "The name under which it was chosen; null if it was not.";
    frame.texts("chosen", help, |row| names[row].clone());
    let help =
        "It meets all constraints in all conditions; in a campaign, it is also on the front.";
    let is_point = |row| row == 0 || plan.objectives().len() > 1 || plan.campaign().is_none();
    frame.switches("front", help, |row| finalists[row].is_feasible() && is_point(row));

    let candidates = || finalists.iter().map(|finalist| &finalist.changes);
    let rows: Vec<_> = candidates()
        .map(|changes| (changes, trials.mean(changes, (Condition::Scenario, seeds)).ok()))
        .collect();
    add_candidates(&mut frame, plan, trials.criteria(), &rows);
    frame.counts("point", "Its number on the Pareto front, for `--point`.", |row| {
        let is_own = |point: &&Point| plan.find(&point.changes).0 == finalists[row].changes;
        Some(front.iter().find(is_own)?.point as u64)
    });

    if let Some(campaign) = plan.campaign() {
        let rows: Vec<_> =
            candidates().map(|changes| (changes, trials.evaluation(changes, seeds))).collect();
        stated::of_finalists(&mut frame, campaign, &rows, seeds.len());
    }
    frame.write(folder, FRONT, &[])
}

/// Adds the figures and the changes of candidates.
fn add_candidates(
    frame: &mut Frame,
    plan: &SearchPlan,
    criteria: &Criteria,
    rows: &[(&Changes, Option<Figures>)],
) {
    let figures = |row: usize| rows[row].1.as_ref();

    frame.role = Some(Role::Objective);
    for (at, objective) in criteria.objectives.iter().enumerate() {
        let help = objective.0.definition().map_or("Weighted sum of losses.", |known| known.help);
        let value = |row| Some(criteria.reported(figures(row)?, at).0);
        frame.numbers(objective.column(), objective.symbol(), help, value);
    }

    // Readers find the objectives of a campaign by their role, so its other figures get none.
    if plan.campaign().is_some() {
        frame.role = None;
    }
    let mut add = |kind: ObjectiveKind, figure: fn(&Figures) -> f64| {
        let known = kind.definition();
        frame.numbers(known.name, known.unit.symbol(), known.help, |row| figures(row).map(figure));
    };
    add(ObjectiveKind::ClientLoss, |figures| figures.error_rate);
    add(ObjectiveKind::AttemptsPerRequest, |figures| figures.attempts_per_request);
    add(ObjectiveKind::LatencyAllP99, |figures| figures.latency_p99);
    add(ObjectiveKind::WastedWork, |figures| figures.wasted_work);
    add(ObjectiveKind::ReplicaSeconds, |figures| figures.replica_seconds);
    if plan.inputs().scenario().has_writes() {
        add(ObjectiveKind::DuplicateWrites, |figures| figures.duplicate_writes.unwrap_or(0.0));
    }
    if (0..rows.len()).filter_map(figures).any(|figures| figures.healing.is_some()) {
        add(ObjectiveKind::OverheadCpu, |figures| figures.healing.unwrap_or_default().overhead);
    }

    frame.role = None;
    frame.counts("changes", "Number of its changes.", |row| Some(rows[row].0.len() as u64));
    frame.texts("text", "Its changes in words, one on each line.", |row| {
        let changes = stored_changes(plan, rows[row].0).into_iter();
        let lines: Vec<String> = changes.map(|change| change.text).collect();
        Some(lines.join("\n"))
    });
    let overrides = |row: usize| Some(plan.space.difference(rows[row].0).text());
    frame.texts("overrides", "Its changes, as a stack file has them.", overrides);
}
