//! Reference methods with as many trials, judged on the same held-out seeds. They show whether the
//! evolutionary search was worth its cost.
//!
//! Random search and Latin hypercubes share everything with the search except the evolution: genes,
//! seeds, starts, early stopping, choice among finalists. The third method tries each switch and
//! choice alone, combines those that help, and ends when nothing does.

use hms_stack::Value;

use super::{Harness, Progress};
use crate::campaign::file::AlgorithmName::{Guided, Latin, Random};
use crate::campaign::settings::{Baselines, Settings};
use crate::genes::space::{Changes, Space};
use crate::plan::SearchError;
use crate::stages::analysis::{Analyst, Baseline, adaptation};

/// Runs the reference methods, under the last conditions from the beginning.
pub(crate) fn methods(
    analyst: &Analyst<'_>,
    which: Baselines,
) -> Result<Vec<Baseline>, SearchError> {
    let (plan, study) = (analyst.trials.plan, analyst.study);
    let trials = analyst.trials.for_verdict_in(plan.last_phase())?;
    let harness = Harness { trials, seeds: analyst.seeds };
    // Polishing comes on top for all of them.
    let budget = if plan.polish_trials() > 0 { plan.search_trials } else { study.trials };

    let methods =
        [("switches one by one", Guided), ("random search", Random), ("Latin hypercubes", Latin)];
    let count = match which {
        Baselines::Nothing => 0,
        Baselines::Plain => 2,
        Baselines::All => 3,
    };
    let mut all = Vec::new();
    for (name, algorithm) in methods.into_iter().take(count) {
        let mut settings = Settings {
            algorithm,
            islands: None,
            operators: Default::default(),
            trials: Some(budget),
            ..plan.settings.unlimited()
        };
        let (mut space, mut starts) = (plan.space.clone(), Vec::new());
        if algorithm == Guided {
            settings.patience = Some(1);
            starts = only_switches(&mut space);
            starts.truncate((budget / settings.first_seeds()) as usize / plan.scenarios().len());
        } else {
            // It may need more candidates than the search, since more are stopped early.
            settings.generations = settings.generations.saturating_mul(10);
        }

        let objectives = &analyst.trials.criteria().objectives;
        let rival = plan.rival(plan.last_phase(), settings, space, objectives)?;
        let show = |Progress { trials, .. }| (analyst.show)(&format!("{name}: {trials} trials"));
        let searched = harness.search(&rival, starts, &show)?;
        let found = harness.measure(searched.winner.or(Some(plan.inputs().stack().clone())))?;
        all.push(Baseline {
            name,
            trials: searched.progress.trials,
            improvements: study.goals.gains(&found.measurements, &study.contenders[0].measurements),
            configuration: found.winner.expect("the baseline stands in"),
            losses: found.evaluation.objectives,
        });
    }
    Ok(all)
}

/// Restricts a space to switches and choices, and returns each of their values alone.
fn only_switches(space: &mut Space) -> Vec<Changes> {
    space.genes.retain(|gene| matches!(gene.values[0], Value::Switch(_) | Value::Choice(_)));
    let singles = space.genes.iter().enumerate().flat_map(|(at, gene)| {
        (0..gene.values.len()).map(move |value| Changes::from([(at, value)]))
    });
    singles.collect()
}

/// For each phase but the first, the loss of a new search with as many generations.
pub(crate) fn fresh_searches(analyst: &Analyst<'_>) -> Result<Vec<Option<f64>>, SearchError> {
    let (plan, mut losses) = (analyst.trials.plan, vec![None]);
    let starts = plan.phase_starts();
    for (phase, begin) in starts.iter().enumerate().skip(1) {
        let end = starts.get(phase + 1).copied().unwrap_or(plan.settings.generations + 1);
        let settings = Settings { generations: end - begin, ..plan.settings.unlimited() };
        let rival = plan.rival(phase, settings, plan.space.clone(), plan.objectives())?;

        let seeds = analyst.first_seeds(adaptation::SEEDS_MAX);
        let harness = Harness { trials: analyst.trials.for_verdict_in(phase)?, seeds };
        let show =
            |Progress { trials, .. }| (analyst.show)(&format!("a fresh search: {trials} trials"));
        losses.push(harness.search(&rival, Vec::new(), &show)?.loss());
    }
    Ok(losses)
}
