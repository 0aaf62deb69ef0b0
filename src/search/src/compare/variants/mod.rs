//! Which method is best on a campaign?
//!
//! As in the [benchmark](super::benchmark), each gets the same genes, limits and trials, and in one
//! repetition the same search seeds. Every candidate that has led a search is then judged on fresh
//! seeds, which all searches have in common.

mod charts;
mod files;
mod ranking;

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::files::FileError;
use hms_study::outcomes::Table;

pub use self::charts::{charts, folder_of};
pub use self::ranking::{Ranked, Ranking};
use super::{Harness, Judgement};
use crate::REPORT;
use crate::campaign::compared::Compared;
use crate::plan::conditions::Condition;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::objective::baseline_figures;
use crate::rating::trials::BASELINE;
use crate::stages::evolve::course::Leader;
use crate::storage::EvolveError;
pub use crate::storage::SEARCHES;
pub use crate::storage::tables::LEADERS;

/// One search of one variant.
struct Searched {
    algorithm: String,
    folder: PathBuf,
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

/// Runs all searches of a comparison, and writes its files. `search` runs a plan in a folder,
/// and returns its leaders.
pub(crate) fn compare(
    plan: &SearchPlan,
    compared: &Compared,
    table: &Table<'_>,
    folder: &Path,
    set_aside: &dyn Fn(&Path),
    search: impl Fn(&SearchPlan, &Path) -> Result<Vec<Leader>, SearchError>,
) -> Result<Ranking, SearchError> {
    // By this folder, a list tells a comparison from a search.
    let path = folder.join(SEARCHES);
    fs::create_dir_all(&path)
        .map_err(|source| EvolveError::from(FileError { action: "create", path, source }))?;

    let seeds = plan.seeds.fresh(plan.seed, plan.settings.held_out as usize);
    let mut harness = Harness::new(plan, table, &seeds)?;
    harness.trials.run(&[], &[(Condition::Scenario, &seeds[..])])?;
    // Every loss is a share of the baseline's.
    if baseline_figures(&harness.trials, &seeds)?.loss(0) == 0.0 {
        return Err(SearchError::Request(format!(
            "no method can gain, since the baseline has no loss on {} seeds\n  \
             fix: add a fault, or give the campaign another `stack` or objective",
            seeds.len()
        )));
    }

    let mut searches = Vec::new();
    for variant in &compared.variants {
        for repetition in 1..=compared.repetitions {
            let algorithm = variant.label();
            let folder = folder_of(folder, &algorithm, repetition as usize);
            let found = search(&plan.repetition(variant, repetition)?, &folder)?;
            let (trials_used, leaders) = judge(&mut harness, found, compared.trials)?;
            searches.push(Searched { algorithm, folder, repetition, trials_used, leaders });
        }
    }

    let ranking = Ranking::new(plan, compared, &searches, folder);
    // A finished folder is the user's.
    if !is_in(folder) || !folder.join(REPORT).is_file() {
        files::write(plan, &searches, &ranking, set_aside)?;
    }
    Ok(ranking)
}

/// The trials of the generations that have ended within the budget, and each new leader among them.
fn judge(
    harness: &mut Harness<'_>,
    mut found: Vec<Leader>,
    budget: u64,
) -> Result<(u64, Vec<(Leader, Judgement)>), SearchError> {
    found.insert(0, Leader { trials: 0, changes: BASELINE.clone(), loss: 1.0 });
    found.retain(|leader| leader.trials <= budget);
    let trials_used = found.last().map_or(0, |leader| leader.trials);
    found.dedup_by(|later, earlier| later.changes == earlier.changes);

    let mut leaders = Vec::new();
    for leader in found {
        let (mut judgement, _) = harness.judge(&leader.changes)?;
        // One whose trials fail would not be used, which leaves the baseline.
        if !judgement.loss.is_finite() {
            judgement = Judgement { loss: 1.0, value: judgement.baseline, ..judgement };
        }
        leaders.push((leader, judgement));
    }
    Ok((trials_used, leaders))
}
