//! The objective of a search for which the user names none, and whether there is anything to gain.

use hms_machine::Seed;
use hms_scenario::model::{Slo, SloGoal, SloScope};
use hms_study::outcomes::Table;

use super::trials::{BASELINE, Trials};
use crate::campaign::settings::SEARCH_SEEDS;
use crate::goals::figures::Figures;
use crate::goals::objective::Objective;
use crate::plan::conditions::Condition;
use crate::plan::{SearchError, SearchPlan};

/// Below this error rate nothing fails: one request in 100,000.
const ERROR_RATE_MIN: f64 = 1e-5;
/// A trial's `slo_excess` stops growing at about this many error budgets. Beyond them it cannot
/// tell better candidates from worse ones.
const ERROR_BUDGETS_MAX: f64 = 10.0;

/// The scenario's SLOs if the baseline misses them and they are within reach, else the error rate;
/// `None` if neither leaves anything to gain.
pub(crate) fn objective(plan: &SearchPlan, baseline: &Figures) -> Option<Objective> {
    let is_out_of_reach = |slo: &Slo| match slo.goal {
        SloGoal::SuccessRate { of: SloScope::All, least } => {
            baseline.error_rate > (ERROR_BUDGETS_MAX * (1.0 - least.get())).max(ERROR_RATE_MIN)
        }
        SloGoal::SuccessRate { .. } | SloGoal::Latency { .. } | SloGoal::Outage { .. } => false,
    };
    // Every episode has a fault, so it misses SLOs that are meant for a month.
    let is_incident =
        plan.inputs().scenario().episodes.is_some() && baseline.error_rate >= ERROR_RATE_MIN;
    if baseline.slo_excess > 0.0
        && !is_incident
        && !plan.inputs().scenario().slos.iter().any(is_out_of_reach)
    {
        Some(Objective::slo_excess())
    } else {
        (baseline.error_rate >= ERROR_RATE_MIN).then(Objective::error_rate)
    }
}

/// Gives the trials that objective, unless they have one.
pub(crate) fn settle_objective(trials: &mut Trials<'_>) -> Result<(), SearchError> {
    let plan = trials.plan;
    if trials.criteria().objectives.is_empty() {
        trials.run(&[], &[(Condition::Scenario, plan.seeds.of_members())])?;
        let objective = objective(plan, &baseline_figures(trials, plan.seeds.of_members())?);
        trials.set_objectives(vec![objective.unwrap_or_else(Objective::error_rate)]);
    }
    Ok(())
}

/// The baseline's mean figures on these seeds of the scenario, which it has run.
pub(crate) fn baseline_figures(
    trials: &Trials<'_>,
    seeds: &[Seed],
) -> Result<Figures, SearchError> {
    let figures = trials.mean(BASELINE, (Condition::Scenario, seeds));
    figures.map_err(|reason| trials.plan.baseline_error(format!("the baseline fails: {reason}")))
}

/// Runs the baseline until some seed shows a loss.
pub(crate) fn refuse_if_nothing_fails(
    plan: &SearchPlan,
    table: &Table<'_>,
) -> Result<(), SearchError> {
    let mut trials = Trials::new(plan, table);
    let seeds = plan.seeds.of_members();
    let all = seeds.len();
    let mut baseline = Figures::default();
    // Two seeds are enough for most scenarios.
    for count in [2, SEARCH_SEEDS, all] {
        let seeds = &seeds[..count];
        trials.run(&[], &[(Condition::Scenario, seeds)])?;
        baseline = baseline_figures(&trials, seeds)?;
        let can_gain = match plan.objectives() {
            [] => objective(plan, &baseline).is_some(),
            _ => baseline.all_losses().iter().any(|loss| *loss != 0.0),
        };
        if can_gain {
            return Ok(());
        }
    }
    // The advice on faults and loads helps only with the main objectives.
    let is_special =
        |one: &Objective| *one != Objective::slo_excess() && !Objective::main().contains(one);
    if baseline.error_rate >= ERROR_RATE_MIN
        || baseline.slo_excess > 0.0
        || plan.objectives().iter().any(is_special)
    {
        let keys = plan.objectives().iter().map(|objective| objective.key().to_owned());
        return Err(SearchError::NothingToGain {
            objectives: keys.collect(),
            baseline: plan.baseline.clone(),
            seeds: all,
        });
    }
    Err(SearchError::NothingFails {
        scenario: plan.inputs().scenario().name.clone(),
        baseline: plan.baseline.clone(),
        seeds: all,
        advice: plan.advice(&baseline),
    })
}
