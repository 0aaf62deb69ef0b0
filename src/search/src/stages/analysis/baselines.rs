//! Reference methods with as many trials, judged on the same held-out seeds. They show whether the
//! evolutionary search was worth its cost.
//!
//! Random search and Latin hypercubes share everything with the search except the evolution: genes,
//! seeds, starts, early stopping, choice among finalists. The third method tries each switch and
//! choice alone, combines those that help, and ends when nothing does.

use hms_evolve::genome::ChangeList;
use hms_stack::{Configuration, Value};
use hms_study::outcomes::Stopped;

use super::control::control_search;
use super::{Analyst, Gains};
use crate::campaign::SearchCampaign;
use crate::campaign::file::AlgorithmName::{Guided, Latin, Random};
use crate::campaign::settings::Baselines;

/// A reference method, compared with the winner.
#[derive(Clone, Debug)]
pub struct Baseline {
    /// Its name.
    pub name: &'static str,
    /// Trials that it has taken.
    pub trials: u64,
    /// The configuration that it found.
    pub configuration: Configuration,
    /// Its mean losses on the held-out seeds; empty if it fails.
    pub losses: Vec<f64>,
    /// By what share the winner's loss is lower.
    pub improvements: Gains,
}

impl Analyst<'_> {
    /// Runs the reference methods, under the last conditions from the beginning.
    pub(crate) fn baselines(&self, which: Baselines) -> Result<Vec<Baseline>, Stopped> {
        let methods = [
            ("switches one by one", Guided),
            ("random search", Random),
            ("Latin hypercubes", Latin),
        ];
        let count = match which {
            Baselines::Nothing => 0,
            Baselines::Plain => 2,
            Baselines::All => 3,
        };
        let mut all = Vec::new();
        for (name, algorithm) in methods.into_iter().take(count) {
            let mut campaign = self.campaign.without_limits(self.evaluator.scenarios);
            campaign.settings.islands = None;
            campaign.settings.trials = Some(self.trials);
            campaign.settings.algorithm = algorithm;
            let mut starts = Vec::new();
            if algorithm == Guided {
                starts = only_switches(&mut campaign, self.trials);
            } else {
                // It may need more candidates than the search, since more are stopped early.
                campaign.settings.generations = campaign.settings.generations.saturating_mul(10);
            }
            let show = |trials| (self.show)(&format!("{name}: {trials} trials"));
            let (progress, found) =
                control_search(&campaign, &starts, self.evaluator.table, &|progress| {
                    show(progress.trials)
                })?;
            let configuration = found.unwrap_or_else(|| campaign.genes.base().clone());
            let measurements = &self.measure(std::slice::from_ref(&configuration), usize::MAX)?[0];
            all.push(Baseline {
                name,
                trials: progress.trials,
                configuration,
                losses: campaign.goals.evaluate(measurements).objectives,
                improvements: campaign
                    .goals
                    .gains(measurements, &self.verdict.contenders[0].measurements),
            });
        }
        Ok(all)
    }
}

/// Restricts a campaign to switches and choices, and returns as many single ones as the trials allow.
fn only_switches(campaign: &mut SearchCampaign, trials: u64) -> Vec<ChangeList> {
    let SearchCampaign { space, settings, scenarios, .. } = campaign;
    space.genes.retain(|gene| matches!(gene.values[0], Value::Switch(_) | Value::Choice(_)));
    settings.patience = Some(1);
    let singles = space.genes.iter().enumerate().flat_map(|(at, gene)| {
        (0..gene.values.len()).map(move |value| ChangeList::from([(at, value)]))
    });
    singles.take((trials / settings.first_seeds()) as usize / scenarios.len()).collect()
}
