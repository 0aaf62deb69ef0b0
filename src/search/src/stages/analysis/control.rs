//! Searches that only serve a comparison of methods: generations and choice, without a folder.

use std::cell::Cell;

use hms_stack::Configuration;
use hms_study::outcomes::{Stopped, Table};

use crate::campaign::SearchCampaign;
use crate::genes::space::Changes;
use crate::plan::method::Stage;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::trials::Trials;
use crate::stages::{Run, Surroundings};
use crate::storage::EvolveError;

/// How far a search for comparison has come.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// Generations that are complete.
    pub generation: u64,
    /// Their trials.
    pub trials: u64,
}

/// Searches as a campaign without phases says, and tries `starts` first. There is no winner if it has
/// no genes or its baseline fails.
pub(crate) fn control_search(
    campaign: &SearchCampaign,
    starts: &[Changes],
    table: &Table<'_>,
    show: &dyn Fn(Progress),
) -> Result<(Progress, Option<Configuration>), Stopped> {
    let plan = SearchPlan::of_campaign(campaign, false).ok();
    let Some(plan) = plan.filter(|plan| !plan.genes().is_empty()) else {
        return Ok((Progress::default(), None));
    };
    let progress = Cell::new(Progress::default());
    let record = |run: &Run<'_>| {
        let generation = run.search.generation() as u64;
        progress.set(Progress { generation, trials: run.trials.count() });
        show(progress.get());
        Ok(())
    };
    let winner = Run::begin(Trials::new(&plan, table), 0, Surroundings::quiet(&record)).and_then(
        |mut run| {
            run.search.queue(starts.to_vec());
            run.perform(&[Stage::Evolve, Stage::Choose])?;
            Ok(plan.space.apply(run.winner()))
        },
    );
    match winner {
        Err(SearchError::Folder(EvolveError::Interrupted)) => Err(Stopped),
        winner => Ok((progress.get(), winner.ok())),
    }
}
