//! Reference methods with as many trials, judged on the same held-out seeds. They show whether the
//! evolutionary search was worth its cost.
//!
//! Random search and Latin hypercubes share everything with the search except the evolution: genes,
//! seeds, starts, early stopping, choice among finalists. The third method tries each switch and
//! choice alone, combines those that help, and ends when nothing does.

use hms_evolve::Rng;
use hms_evolve::genome::ChangeList;
use hms_evolve::proof::bootstrap::Interval;
use hms_machine::Seed;
use hms_stack::{Configuration, Value};
use hms_study::trials::Measured;

use crate::analysis::contenders::pairs;
use crate::campaign::SearchCampaign;
use crate::campaign::file::AlgorithmName;
use crate::campaign::settings::Baselines;
use crate::evaluation::{Evaluator, Stopped};
use crate::search::stated::{Progress, control_search};
use crate::search::verdict::improvement;

/// Name of the search that flips switches one by one.
pub const SWITCHES: &str = "switches one by one";

/// A reference method, compared with the winner.
#[derive(Clone, Debug)]
pub struct Baseline {
    /// Its name.
    pub name: &'static str,
    /// Trials that it was allowed.
    pub trials: u64,
    /// The configuration that it found.
    pub configuration: Option<Configuration>,
    /// Mean losses of this configuration on these seeds; empty if nothing was found.
    pub losses: Vec<f64>,
    /// By what share the winner's loss is lower, target by target.
    pub improvements: Vec<Option<Interval>>,
}

/// Runs the reference methods with this many trials each, and compares their results with the
/// winner's cells.
pub(crate) fn run(
    campaign: &SearchCampaign,
    evaluator: &Evaluator<'_>,
    (which, trials): (Baselines, u64),
    (winner, seeds): (&[Measured], &[Seed]),
    show: &mut dyn FnMut(&'static str, Progress),
) -> Result<Vec<Baseline>, Stopped> {
    let mut rng = Rng::new(campaign.settings.master_seed.derive("evolve/baselines", 0), 0);
    // These searches run under the last conditions from the beginning.
    let mut without_phases = campaign.without_phases(evaluator.scenarios());
    without_phases.settings.islands = None;
    (without_phases.settings.patience, without_phases.settings.target) = (None, None);
    without_phases.settings.trials = Some(trials);
    let drawn: &[(&'static str, AlgorithmName)] = match which {
        Baselines::Nothing => return Ok(Vec::new()),
        Baselines::Plain => &[("random search", AlgorithmName::Random)],
        Baselines::All => {
            &[("random search", AlgorithmName::Random), ("Latin hypercubes", AlgorithmName::Latin)]
        }
    };
    let mut found = vec![(SWITCHES, switches(without_phases.clone(), evaluator, trials)?)];
    for (name, algorithm) in drawn {
        let mut other = without_phases.clone();
        other.settings.algorithm = *algorithm;
        // The limit on trials ends it: it may need more candidates than the search, since more of
        // them are stopped early.
        other.settings.generations = other.settings.generations.saturating_mul(10);
        let control = control_search(&other, &[], evaluator, |progress| show(name, progress))?;
        found.push((*name, control));
    }
    let mut judged = Vec::new();
    for (name, (Progress { trials, .. }, configuration)) in found {
        let mut baseline = Baseline {
            name,
            trials,
            configuration: configuration.clone(),
            losses: Vec::new(),
            improvements: Vec::new(),
        };
        if let Some(configuration) = configuration {
            let cells = evaluator.measure(&[configuration], seeds)?.remove(0);
            baseline.losses = campaign.goals.evaluate(&cells).objectives;
            let mut of = |target: usize| {
                let both = pairs(&campaign.goals, &cells, winner, target);
                improvement(campaign.goals.targets[target].aggregate, &both, &mut rng)
            };
            baseline.improvements = (0..campaign.goals.targets.len()).map(&mut of).collect();
        }
        judged.push(baseline);
    }
    Ok(judged)
}

/// The cost and the result of flipping switches one by one from the baseline.
fn switches(
    mut campaign: SearchCampaign,
    evaluator: &Evaluator<'_>,
    trials: u64,
) -> Result<(Progress, Option<Configuration>), Stopped> {
    let SearchCampaign { space, settings, scenarios, .. } = &mut campaign;
    space.genes.retain(|gene| matches!(gene.values[0], Value::Switch(_) | Value::Choice(_)));
    settings.algorithm = AlgorithmName::Guided;
    settings.patience = Some(1);
    let singles = space.genes.iter().enumerate().flat_map(|(at, gene)| {
        (0..gene.values.len()).map(move |value| ChangeList::from([(at, value)]))
    });
    let starts =
        Vec::from_iter(singles.take((trials / settings.seeds.0) as usize / scenarios.len()));
    let (progress, found) = control_search(&campaign, &starts, evaluator, |_| {})?;
    Ok((progress, found.or_else(|| Some(campaign.genes.base().clone()))))
}
