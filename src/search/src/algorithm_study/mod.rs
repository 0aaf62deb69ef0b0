//! Which algorithm is best on a campaign?
//!
//! As in the [benchmark](crate::benchmark), each gets the same genes, limits and trials, and in one
//! repetition the same search seeds. Every candidate that has led a search is then judged on fresh
//! seeds, which all searches have in common.

mod charts;
mod files;
mod ranking;

use std::path::{Path, PathBuf};

use hms_machine::Seed;
use hms_study::cache::{Cache, ProgramId};
use hms_study::outcomes::Table;

pub use self::charts::charts;
pub use self::ranking::{Ranked, Ranking};
use crate::benchmark::{self, Judgement, Leader};
use crate::campaign::compared::Compared;
use crate::campaign::file::AlgorithmName;
use crate::plan::conditions::Condition;
use crate::rating::objective::baseline_figures;
use crate::rating::trials::{BASELINE, Trials};
use crate::run::{check_workers, table};
pub use crate::storage::tables::LEADERS;
use crate::storage::{Folder, TRIAL_LOG};
use crate::{EvolveError, SearchError, SearchOptions, SearchPlan};

/// One search of one algorithm.
struct Searched {
    algorithm: String,
    /// From 1.
    repetition: u32,
    /// Those of its generations that have ended within the budget.
    trials_used: u64,
    /// Each new leader within the budget. The first is the baseline, and the last the winner.
    leaders: Vec<(Leader, Judgement)>,
}

impl Searched {
    /// The leader after so many trials.
    fn after(&self, trials: u64) -> &(Leader, Judgement) {
        let last = self.leaders.iter().rfind(|(leader, _)| leader.trials <= trials);
        last.expect("the baseline leads from the start")
    }
}

/// Whether a folder holds a finished comparison.
pub fn is_in(folder: &Path) -> bool {
    folder.join(LEADERS).is_file()
}

/// Runs all searches of a campaign that lists `algorithms`, and writes their folder. `count` is
/// called after each search.
///
/// # Errors
/// [`SearchError`]; after [`EvolveError::Stopped`] the same call continues.
///
/// # Panics
/// If the plan is not that of such a campaign.
pub fn run(
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    count: &dyn Fn(),
) -> Result<Ranking, SearchError> {
    let campaign = plan.stated_campaign();
    let compared = campaign.compared.as_ref().expect("the campaign lists algorithms");
    let folder =
        Folder::take(&plan.identity(), Some(&campaign.text), options.out, options.opening)?;
    crate::result::files::begin(&folder.path, plan).map_err(EvolveError::from)?;
    let cache = Cache::open(&folder.path.join(TRIAL_LOG), &ProgramId::here(options.build))
        .map_err(EvolveError::from)?;
    let table = table(&cache, options)?;
    let searches = search_all(plan, compared, &table, count);
    if let Some(error) = cache.take_error() {
        return Err(EvolveError::from(error).into());
    }
    check_workers(&table)?;
    let searches = searches.map_err(|error| with_folder(error, folder.path.clone()))?;
    let ranking = Ranking::new(plan, compared, &searches, &folder.path);
    files::write(plan, &searches, &ranking)?;
    Ok(ranking)
}

fn with_folder(error: SearchError, folder: PathBuf) -> SearchError {
    match error {
        SearchError::Folder(EvolveError::Interrupted) => {
            EvolveError::Stopped { folder, best: None, report: None }.into()
        }
        error => error,
    }
}

/// By algorithm and repetition.
fn search_all(
    plan: &SearchPlan,
    compared: &Compared,
    table: &Table<'_>,
    count: &dyn Fn(),
) -> Result<Vec<Searched>, SearchError> {
    let fresh = fresh_seeds(plan, table)?;
    let mut searches = Vec::new();
    for algorithm in &compared.algorithms {
        for repetition in 1..=compared.repetitions {
            let mut found = vec![Leader { trials: 0, changes: BASELINE.clone(), loss: 1.0 }];
            found.extend(benchmark::search(&plan_of(plan, *algorithm, repetition)?, table)?);
            // The last generation may end beyond the budget.
            found.retain(|leader| leader.trials <= compared.trials);
            let trials_used = found.last().map_or(0, |leader| leader.trials);
            found.dedup_by(|later, earlier| later.changes == earlier.changes);
            let mut leaders = Vec::new();
            for leader in found {
                let mut judgement = benchmark::judge(plan, table, &leader.changes, &fresh)?;
                // One whose trials fail would not be used, which leaves the baseline.
                if !judgement.loss.is_finite() {
                    judgement = Judgement { loss: 1.0, value: judgement.baseline, ..judgement };
                }
                leaders.push((leader, judgement));
            }
            searches.push(Searched {
                algorithm: algorithm.key(),
                repetition,
                trials_used,
                leaders,
            });
            count();
        }
    }
    Ok(searches)
}

/// The seeds of the judgement, once the baseline has run them.
fn fresh_seeds(plan: &SearchPlan, table: &Table<'_>) -> Result<Vec<Seed>, SearchError> {
    let seeds = plan.seeds.fresh(plan.seed, plan.settings.held_out as usize);
    let mut trials = Trials::new(plan, table);
    trials.enter(0)?;
    trials.run(&[], &[(Condition::Scenario, &seeds)])?;
    baseline_figures(&trials, &seeds)?;
    Ok(seeds)
}

fn plan_of(
    plan: &SearchPlan,
    algorithm: AlgorithmName,
    repetition: u32,
) -> Result<SearchPlan, SearchError> {
    let mut campaign = crate::SearchCampaign::clone(plan.stated_campaign());
    campaign.settings.algorithm = algorithm;
    campaign.settings.generations = u64::MAX;
    campaign.settings.master_seed = plan.seed.derive("repetition", u64::from(repetition));
    Ok(SearchPlan::of_campaign(&campaign, false)?)
}
