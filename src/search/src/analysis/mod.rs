//! Analysis of a finished search: what caused the winner's gain, how robust it is, what the genes
//! do, and whether the evolutionary search was worth its cost.
//!
//! Every winner of a campaign is compared with its `contenders`. The rest runs on request. `pilot`
//! and `early_stopping` measure a campaign without searching in a folder. The rest runs on
//! request ([`analyse`]).
//!
//! The analysis runs after the choice is final, on seeds that the search has not seen, and costs a
//! bounded number of further trials. Each part is a function of the test bed (how to measure, on
//! which seeds), the winner and the history of the search.

pub(crate) mod ablation;
pub(crate) mod adaptation;
pub(crate) mod baselines;
pub(crate) mod confirmation;
pub(crate) mod contenders;
pub(crate) mod early_stopping;
pub(crate) mod evidence;
pub(crate) mod fault_kinds;
pub(crate) mod mutants;
pub(crate) mod other_scenarios;
pub(crate) mod pilot;
pub(crate) mod random_streams;
pub(crate) mod robustness;
pub(crate) mod sensitivity;
pub(crate) mod testbed;
pub(crate) mod variance;

pub use crate::campaign::settings::Baselines;
pub use ablation::{AblationPath, AblationStep};
pub use adaptation::Adaptation;
pub use baselines::{Baseline, SWITCHES};
pub use confirmation::{Confirmation, UNCONFIRMED_FROM};
pub use evidence::{DefaultComparison, OnScenario};
pub use fault_kinds::FaultKindResult;
pub use mutants::{Mutant, Mutants, NAMED_ABOVE};
pub use other_scenarios::{Failing, OtherScenario, ScenarioResult};
pub use random_streams::{RandomStreams, StreamEffect};
pub use robustness::{Drifted, Robustness};
pub use sensitivity::{Effect, Interaction, Sensitivity};

use hms_evolve::Rng;
use hms_evolve::noise::seeds::SeedPlan;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::presets::DEFAULT;
use hms_trial::RandomStream;

use super::campaign::SearchCampaign;
use super::evaluation::{Evaluator, Stopped};
use crate::alterations::Alteration;
use crate::analysis::ablation::Changed;
use crate::search::stated::Progress;
use contenders::{Contender, HeldOutVerdict};
use testbed::TestBed;

/// What is known of the winner beyond the verdict.
#[derive(Clone, Debug)]
pub struct Analysis {
    /// The winner compared with the baseline and the best presets on each scenario; empty with one
    /// scenario.
    pub scenarios: Vec<OnScenario>,
    /// The winner compared with the baseline by the faults that seeds have.
    pub fault_kinds: Vec<FaultKindResult>,
    /// Details of the comparison with the baseline, target by target.
    pub evidence: Vec<DefaultComparison>,
    /// How much variance one-gene mutants share with the baseline.
    pub mutants: Mutants,
    /// Which random streams cause the variance that they do not share.
    pub random_streams: RandomStreams,
    /// The path from the baseline to the winner.
    pub path: AblationPath,
    /// The effect of small changes of the winner's numbers.
    pub robustness: Robustness,
    /// The effect of each gene, target by target.
    pub sensitivity: Vec<Sensitivity>,
    /// Reference methods for comparison; empty if none was requested.
    pub baselines: Vec<Baseline>,
    /// How well finalists confirm their results on held-out seeds.
    pub confirmation: Confirmation,
    /// By phase, how the search adapted; empty if conditions do not change.
    pub adaptation: Vec<Adaptation>,
}

/// The input of an analysis.
pub(crate) struct AnalysisInput<'a> {
    pub(crate) campaign: &'a SearchCampaign,
    /// The evaluators of the phases, in order.
    pub(crate) evaluators: &'a [Evaluator<'a>],
    /// Every candidate, with its losses less the baseline's; none if it has failed.
    pub(crate) candidates: Vec<(Configuration, Vec<f64>)>,
    /// The leader of each generation.
    pub(crate) leaders: Vec<Configuration>,
    /// See [`ablation::ablate`].
    pub(crate) path: Vec<(Changed, Configuration)>,
    pub(crate) finalists: &'a [Configuration],
    pub(crate) verdict: &'a HeldOutVerdict,
    /// Trials of the search.
    pub(crate) trials: u64,
}

/// Runs on all scenarios that the confirmation of finalists may take, and the changes of single
/// numbers, after a search of this many trials: a quarter of its cost each, with a lower bound for
/// useful results and an upper bound for the cost.
fn budget(campaign: &SearchCampaign, search: u64) -> u64 {
    (search / 4 / campaign.scenarios.len() as u64).clamp(40, 240)
}

/// Tries the choices on ordinary days. With an analysis, its reference methods take part, and
/// harsher conditions are tried as well.
pub(crate) fn try_elsewhere(
    evaluator: &Evaluator<'_>,
    verdict: &HeldOutVerdict,
    analysis: Option<&Analysis>,
) -> Result<Vec<OtherScenario>, Stopped> {
    let (references, harsh) =
        analysis.map_or((&[][..], &[][..]), |analysis| (&analysis.baselines, &Alteration::HARSH));
    let contenders =
        std::iter::once(verdict.baseline()).chain(&verdict.contenders[..verdict.chosen]);
    let mut named: Vec<(String, Configuration)> =
        contenders.map(|one| (one.name.clone(), one.configuration.clone())).collect();
    named.extend(
        references.iter().filter_map(|one| Some((one.name.to_owned(), one.configuration.clone()?))),
    );
    let ways = [&Alteration::ORDINARY[..], harsh].concat();
    other_scenarios::try_out(evaluator, &ways, &named, &verdict.seeds)
}

/// Analyses the winner. `show` is told what is being measured.
///
/// # Errors
/// [`Stopped`].
pub(crate) fn analyse(
    input: &AnalysisInput<'_>,
    beside: Baselines,
    show: &mut dyn FnMut(&str),
) -> Result<Analysis, Stopped> {
    let AnalysisInput { campaign, evaluators, verdict, .. } = input;
    // The choice is judged under the last conditions.
    let evaluator = &evaluators[evaluators.len() - 1];
    let winner = &verdict.contenders[0];
    let master_seed = campaign.settings.master_seed;
    let measure =
        |configurations: &[Configuration], seeds: &[Seed]| evaluator.measure(configurations, seeds);
    let testbed = TestBed {
        genes: &campaign.genes,
        goals: &campaign.goals,
        measure: &measure,
        seeds: &verdict.seeds,
    };
    let trials = budget(campaign, input.trials) as usize;
    show("what each change gains");
    let path = ablation::ablate(&testbed, &input.path, master_seed)?;
    let first: Vec<&str> = path.steps.iter().map(|step| step.change.name.as_str()).collect();
    show("robustness against small changes");
    let robustness = robustness::perturb(
        &testbed,
        &campaign.genes.encode(&winner.configuration),
        &winner.configuration,
        (trials, &first),
        master_seed,
    )?;
    let base_and_mutants = mutants::mutants(campaign, mutants::MUTANTS);
    let mutants = mutants::analyse(&testbed, &base_and_mutants)?;
    let redraw = |base: &Configuration, cells: &[(RandomStream, hms_machine::Seed)]| {
        evaluator.measure_redrawn(base, cells)
    };
    let affordable = random_streams::TRIALS_MAX / evaluator.scenarios().len();
    let random_streams =
        random_streams::analyse(&testbed, &redraw, &base_and_mutants[0], &mutants, affordable)?;
    let scenarios = if evaluator.scenarios().len() > 1 {
        evidence::by_scenario(
            evaluator,
            &campaign.goals,
            &winner.configuration,
            &rivals(input),
            &verdict.seeds,
            master_seed,
        )?
    } else {
        Vec::new()
    };
    let targets = 0..campaign.goals.targets.len();
    let (baseline, own) = (verdict.baseline(), &verdict.contenders[0]);
    let mut rng = Rng::new(master_seed.derive("evolve/evidence", 0), 0);
    let of_target = |target| {
        evidence::evidence(&campaign.goals, (baseline, own), target, &verdict.seeds, &mut rng)
    };
    let evidence = targets.clone().map(of_target).collect();
    let fault_kinds = fault_kinds::by_fault(
        evaluator.scenarios(),
        &campaign.goals,
        (baseline, own),
        &verdict.seeds,
        master_seed,
    );
    let sensitivity = targets.map(|target| sensitivity_of(input, target)).collect();
    let mut heard = |name: &'static str, progress: Progress| {
        show(&format!("{name}: {} trials", progress.trials))
    };
    let baselines = baselines::run(
        campaign,
        evaluator,
        (beside, input.trials),
        (&own.cells, &verdict.seeds),
        &mut heard,
    )?;
    show("the winner in other conditions");
    let confirmation = confirmation_of(input, &testbed, trials)?;
    let adaptation = if campaign.phases.is_empty() {
        Vec::new()
    } else {
        let mut heard =
            |progress: Progress| show(&format!("a fresh search: {} trials", progress.trials));
        adaptation::measure_adaptation(
            campaign,
            evaluators,
            &input.leaders,
            &verdict.seeds,
            &mut heard,
        )?
    };
    Ok(Analysis {
        scenarios,
        fault_kinds,
        evidence,
        mutants,
        random_streams,
        path,
        robustness,
        sensitivity,
        baselines,
        confirmation,
        adaptation,
    })
}

/// The finalists on the seeds that all members of the last population had run on, and on held-out
/// ones.
fn confirmation_of(
    input: &AnalysisInput<'_>,
    testbed: &TestBed<'_>,
    trials: usize,
) -> Result<Confirmation, Stopped> {
    let seeds = SeedPlan::new(input.campaign.settings.master_seed).search;
    let met = input.campaign.settings.member_seeds() as u64;
    let search: Vec<Seed> = (0..met).map(|number| seeds.get(number)).collect();
    confirmation::analyse(testbed, input.finalists, &search, trials)
}

/// The start of the path to the winner, in words: the campaign's baseline, which usually is the
/// default.
pub(crate) fn start(campaign: &SearchCampaign) -> &'static str {
    if campaign.has_own_baseline() { "baseline" } else { DEFAULT }
}

/// The baseline, and the best preset of each target.
fn rivals<'a>(input: &'a AnalysisInput<'_>) -> Vec<&'a Contender> {
    let verdict = input.verdict;
    let mut places = vec![verdict.first_preset - 1];
    for target in 0..input.campaign.goals.targets.len() {
        places.extend(verdict.best_preset(target).filter(|place| !places.contains(place)));
    }
    places.into_iter().map(|place| &verdict.contenders[place]).collect()
}

/// From all individuals that were measured, each once; failed ones have no meaningful loss and are
/// left out.
fn sensitivity_of(input: &AnalysisInput<'_>, target: usize) -> Sensitivity {
    let measured = input.candidates.iter().filter(|(_, losses)| !losses.is_empty());
    let genes = &input.campaign.genes;
    let seen = |genome: &[f64]| {
        genes
            .active(genome)
            .iter()
            .zip(genome)
            .map(|(active, value)| active.then_some(*value))
            .collect()
    };
    let (genomes, losses): (Vec<Vec<Option<f64>>>, Vec<f64>) =
        measured.map(|(stack, losses)| (seen(&genes.encode(stack)), losses[target])).unzip();
    sensitivity::read(&genomes, &losses, input.campaign.settings.master_seed)
}
