//! An optimization campaign as a function for any optimizer: points of the unit cube in, losses and
//! violations out.
//!
//! Genes, objectives, constraints and seeds are those of `hms evolve`. No configuration runs twice
//! on a seed.

use std::path::Path;

use hms_evolve::noise::seeds::SeedPlan;
use hms_evolve::run::Evaluation;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::Table;

use crate::rating::trials::Trials;
use crate::{Cache, SearchCampaign, SearchPlan};

/// A campaign with the trials that were run for it.
pub struct Problem {
    campaign: SearchCampaign,
    plan: SearchPlan,
    cache: Cache,
}

impl Problem {
    /// Reads an optimization campaign.
    ///
    /// # Errors
    /// What is wrong with the file, or that its conditions change with time.
    pub fn load(path: &Path) -> Result<Problem, String> {
        let campaign = crate::load(path).map_err(|error| error.to_string())?;
        if !campaign.phases.is_empty() {
            return Err(format!(
                "{} has phases, so it is not one function: remove them, or use `hms evolve`",
                path.display()
            ));
        }
        if let Some(gene) = campaign.scoped_genes().find(|gene| !gene.setting.name.contains('.')) {
            return Err(format!(
                "{}: `{}` is no parameter of the stack: remove it from `genes`, or use `hms evolve`",
                path.display(),
                gene.setting.name
            ));
        }
        let plan = SearchPlan::of_campaign(&campaign, false).map_err(|error| error.to_string())?;
        Ok(Problem { campaign, plan, cache: Cache::new() })
    }

    /// The campaign.
    pub fn campaign(&self) -> &SearchCampaign {
        &self.campaign
    }

    /// The campaign's seeds for a search, or those for checking what it has found.
    pub fn seeds(&self, validation: bool) -> Vec<Seed> {
        let settings = &self.campaign.settings;
        let seeds = SeedPlan::new(settings.master_seed);
        if validation {
            (0..settings.validation).map(|number| seeds.validation.get(number)).collect()
        } else {
            (0..settings.most_seeds()).map(|number| seeds.search.get(number)).collect()
        }
    }

    /// The configuration that a point stands for.
    ///
    /// # Errors
    /// If it is not a point of the cube.
    pub fn decode(&self, point: &[f64]) -> Result<Configuration, String> {
        let genes = self.campaign.genes.tunables().len();
        if point.len() != genes || !point.iter().all(|value| (0.0..=1.0).contains(value)) {
            return Err(format!(
                "a point has {genes} numbers from 0 to 1, one for each gene; this is {point:?}"
            ));
        }
        Ok(self.campaign.genes.decode(point))
    }

    /// Measures configurations on these seeds, on `jobs` threads (0: one per core), for as long as
    /// `go_on` says so.
    ///
    /// # Errors
    /// If it was stopped, or threads cannot be started.
    pub fn evaluate(
        &self,
        configurations: &[Configuration],
        seeds: &[Seed],
        jobs: usize,
        go_on: &(dyn Fn() -> bool + Sync),
    ) -> Result<Vec<Evaluation>, String> {
        let watch = |_| go_on();
        let table = Table::new(&self.cache, jobs, &watch).map_err(|error| error.to_string())?;
        let by_configuration = Trials::in_phase(&self.plan, &table, 0)
            .and_then(|trials| trials.measure(configurations, seeds))
            .map_err(|stopped| stopped.to_string())?;
        Ok(by_configuration
            .iter()
            .map(|measurements| self.campaign.goals.evaluate(measurements))
            .collect())
    }
}
