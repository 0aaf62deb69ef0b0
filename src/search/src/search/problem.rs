//! What a search is asked to do, checked before anything runs.

use std::path::Path;
use std::sync::Arc;

use hms_evolve::noise::seeds::{Role, Seeds};
use hms_inputs::input_files::StackSource;
use hms_inputs::{InputError, Inputs};
use hms_machine::Seed;
use hms_machine::protocol::Obstacle;
use hms_scenario::model::Service;
use thiserror::Error;

use super::attack::{CASES_MAX, SUSPECTS};
use super::choice::FINALISTS;
use super::conditions::{Condition, Conditions, conditions_of};
use super::criteria::Criteria;
use super::front::{POINTS_MAX, StoredChange};
use super::request::Request;
use super::seeds::{first_seeds, stratified};
use crate::campaign::SearchCampaign;
use crate::campaign::file::AlgorithmName;
use crate::campaign::objective::Objective;
use crate::campaign::settings::{Baselines, FAULT_SEEDS, SUSPECTED_VALUES, Settings};
use crate::campaign::sizes::Sizes;
use crate::evaluation::figures::Figures;
use crate::genes::space::{Changes, Gene, Space};
use crate::storage::BASE_STACK;
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::{EvolveError, holds_scenario};
use crate::stress::faults::{Budget, FaultSpace};

/// The version of the search. Another one does not take over the folder, and so keeps its result.
pub(crate) const METHOD: u32 = 4;
/// The default number of search trials for each gene, and the least and most in all.
const TRIALS_PER_GENE: u64 = 8;
const TRIALS_RANGE: (u64, u64) = (600, 2_400);
/// The same if each trial is one episode: at full size, and on a scaled model, which cannot tell
/// the last small gains.
const EPISODE_TRIALS: (u64, u64) = (4_500, 2_000);
/// About how often the validation seeds are run by the survivors of a scaled model.
const SURVIVOR_ROUNDS: usize = 12;
/// The share of asynchronous calls that may still be under way at the end of a run without any
/// fault.
const ASYNC_UNDER_WAY: f64 = 0.005;
/// Candidates that are rated while the winner's changes are removed one by one: about two rounds of
/// four changes.
const REDUCED_CANDIDATES: usize = 8;

/// Search trials for each fault with which the leader is attacked, and the fewest and most faults.
const TRIALS_PER_ATTACK: u64 = 12;
const ATTACK_RANGE: (u64, u64) = (8, 120);

/// Why a scenario cannot be optimized.
#[derive(Debug, Error)]
pub enum TuningError {
    /// The scenario is not valid in one of the other conditions.
    #[error(transparent)]
    Input(#[from] InputError),
    /// An objective, gene, algorithm or point does not exist.
    #[error("{0}")]
    Request(String),
    /// The result of an earlier search cannot be read.
    #[error(transparent)]
    Stored(#[from] NoRecommendation),
    /// The baseline's system has no setting that the search may change.
    #[error(
        "the baseline `{baseline}` has nothing to tune in `{scenario}`: {cause}\nStart from the \
         system that you run, such as --from istio, haproxy, nginx or kubernetes, or from your \
         own stack file that extends one of them."
    )]
    NothingToTune {
        /// Name of the scenario.
        scenario: String,
        /// Name of the baseline.
        baseline: String,
        /// Why.
        cause: &'static str,
    },
    /// Clients are served well already.
    #[error(
        "nothing fails in `{scenario}`: with the baseline `{baseline}` all requests succeed on \
         {seeds} seeds\n{advice}"
    )]
    NothingFails {
        /// Name of the scenario.
        scenario: String,
        /// Name of the baseline.
        baseline: String,
        /// The number of seeds that were run.
        seeds: usize,
        /// What to add to the scenario.
        advice: String,
    },
    /// A trial that the comparison needs has failed.
    #[error(
        "{0}\nRaise `run.events_max` or `run.pending_max` in the scenario if it has reached one \
         of them."
    )]
    TrialFailed(String),
    /// The other machines cannot run the trials.
    #[error(
        "{0}\nRepeat the command to go on from the finished trials; add --resume if --out names \
         their folder."
    )]
    Workers(String),
    /// The folder cannot be used, or the search was stopped.
    #[error(transparent)]
    Folder(#[from] EvolveError),
}

/// A search that is ready to run.
#[derive(Clone, Debug)]
pub struct TuningProblem {
    /// The name of the baseline, as the user has given it.
    pub baseline: String,
    /// The seed from which the search, validation and held-out seeds are derived.
    pub seed: Seed,
    /// The search ends with the first generation after this many trials. Choice and verdict come on
    /// top.
    pub search_trials: u64,
    /// Whether the search attacks its leader with other faults. It does by default.
    pub(crate) stress: bool,
    pub(crate) request: Request,
    /// It has no objectives if they follow from the first trials of the baseline.
    pub(crate) criteria: Criteria,
    pub(crate) settings: Settings,
    /// The campaign that states it, if any.
    pub(crate) campaign: Option<Arc<SearchCampaign>>,
    /// Whether the winner of a campaign is analyzed, and with which reference methods. A search
    /// with a time limit leaves that out.
    pub analysis: Option<Baselines>,
    /// The components of the baseline that are no genes.
    left_out: Vec<&'static str>,
    /// The changes of an earlier search, which are tried first.
    pub(crate) start: Changes,
    /// What stands for the baseline in `extends` of a stack file in the folder `best`.
    pub(crate) extends: String,
    pub(crate) space: Space,
    /// By phase. A scenario has one.
    pub(crate) conditions: Vec<Conditions>,
    /// The faults with which the leader is attacked.
    pub(crate) faults: FaultSpace,
}

impl TuningProblem {
    /// Plans a search that starts from the stack of `inputs`.
    ///
    /// # Errors
    /// [`TuningError::Request`], [`TuningError::NothingToTune`] and [`TuningError::Input`].
    pub fn new(
        inputs: &Inputs,
        baseline: &str,
        request: &Request,
    ) -> Result<TuningProblem, TuningError> {
        let scenario = inputs.scenario();
        let objectives = request.objectives(inputs).map_err(TuningError::Request)?;
        let algorithm = request.algorithm(objectives.len()).map_err(TuningError::Request)?;
        let (space, left_out) = request.genes(inputs, &objectives).map_err(TuningError::Request)?;
        if space.genes.is_empty() || scenario.loads.is_empty() {
            let cause = if scenario.loads.is_empty() {
                "the scenario has no [[load]], so no call is made"
            } else if !inputs.stack().systems.is_empty() {
                "none of its settings can act on these calls: see `protocol` and `gateways`"
            } else {
                "it names no `system`, and its components are off"
            };
            return Err(TuningError::NothingToTune {
                scenario: scenario.name.clone(),
                baseline: baseline.to_owned(),
                cause,
            });
        }
        let by_size =
            (TRIALS_PER_GENE * space.genes.len() as u64).clamp(TRIALS_RANGE.0, TRIALS_RANGE.1);
        let has_episodes = scenario.episodes.is_some();
        // That objective is read off the whole course of a run.
        let needs_whole = objectives.iter().any(|one| one.column() == "goodput_kept");
        let sizes =
            if request.full_size || needs_whole { Sizes::default() } else { Sizes::of(inputs) };
        let of_episodes = if sizes.are_scaled() { EPISODE_TRIALS.1 } else { EPISODE_TRIALS.0 };
        let search_trials =
            request.trials.unwrap_or(if has_episodes { of_episodes } else { by_size });
        let algorithm = algorithm.unwrap_or(AlgorithmName::Guided);
        let settings =
            Settings { sizes, ..Settings::of_scenario(inputs.seed(), algorithm, search_trials) };
        let settings = if has_episodes { settings.with_episodes() } else { settings };
        let criteria = Criteria::new(inputs, objectives, request.allow_duplicate_writes);
        let phases = [vec![inputs.clone()]];
        let problem =
            TuningProblem::of_parts(&phases, baseline, request, space, criteria, settings)?;
        Ok(TuningProblem { left_out, ..problem })
    }

    /// `phases` has the scenarios of each phase, with the baseline and the seed.
    pub(crate) fn of_parts(
        phases: &[Vec<Inputs>],
        baseline: &str,
        request: &Request,
        space: Space,
        criteria: Criteria,
        settings: Settings,
    ) -> Result<TuningProblem, InputError> {
        let inputs = &phases[phases.len() - 1][0];
        let scenario = inputs.scenario();
        let conditions = phases.iter().map(|one| conditions_of(one)).collect::<Result<_, _>>()?;
        // A file of the user's may move or change, so the result extends the copy in its own
        // folder.
        let is_built_in = match StackSource::named(Path::new(""), baseline) {
            Ok(source @ StackSource::BuiltIn(_)) => {
                source.read()?.configuration() == inputs.stack()
            }
            Ok(StackSource::File(_)) | Err(_) => false,
        };
        let extends = if is_built_in { baseline.to_owned() } else { format!("../{BASE_STACK}") };
        Ok(TuningProblem {
            baseline: baseline.to_owned(),
            seed: inputs.seed(),
            search_trials: settings.expected_trials(phases[0].len()),
            stress: !request.no_stress,
            request: request.clone(),
            criteria,
            settings,
            campaign: None,
            analysis: None,
            left_out: Vec::new(),
            start: Changes::new(),
            extends,
            space,
            conditions,
            faults: FaultSpace::new(inputs, Budget::within(scenario)),
        })
    }

    /// Has the search try the changes of an earlier one first. Returns those that it cannot make,
    /// since the scenario or the baseline differs.
    pub fn start_from<'a>(&mut self, changes: &'a [StoredChange]) -> Vec<&'a StoredChange> {
        let left_out;
        (self.start, left_out) = self.find(changes);
        left_out
    }

    /// Stored changes as a candidate, and those that it cannot have.
    pub(crate) fn find<'a>(&self, changes: &'a [StoredChange]) -> (Changes, Vec<&'a StoredChange>) {
        let (mut found, mut left_out) = (Changes::new(), Vec::new());
        for change in changes {
            let position = |(at, gene): (usize, &Gene)| {
                let is_it = gene.place() == change.place && gene.setting.label == change.label;
                let is_value = |value: &_| is_it && gene.text(Some(*value)) == change.after;
                Some((at, gene.values.iter().position(is_value)?))
            };
            match self.space.genes.iter().enumerate().find_map(position) {
                Some((gene, value)) => _ = found.insert(gene, value),
                None => left_out.push(change),
            }
        }
        (found, left_out)
    }

    /// The objectives; none if they follow from the first trials of the baseline.
    pub fn objectives(&self) -> &[Objective] {
        &self.criteria.objectives
    }

    /// The scenario with the baseline; of a campaign, the first one of its last phase.
    pub fn inputs(&self) -> &Inputs {
        &self.scenarios()[0]
    }

    /// All scenarios of the verdict.
    pub fn scenarios(&self) -> &[Inputs] {
        &self.conditions[self.last_phase()][&Condition::Scenario]
    }

    /// The campaign that states it, if any.
    pub fn campaign(&self) -> Option<&SearchCampaign> {
        self.campaign.as_deref()
    }

    /// The first seeds of a role that the search uses.
    pub(crate) fn seeds<R: Role>(&self, seeds: &Seeds<R>, count: usize) -> Vec<Seed> {
        if self.settings.has_episodes {
            stratified(self.inputs().stated_scenario(), seeds, count)
        } else {
            first_seeds(seeds, count)
        }
    }

    pub(crate) fn last_phase(&self) -> usize {
        self.conditions.len() - 1
    }

    /// The name of the search, and of its folder.
    pub fn name(&self) -> String {
        match &self.campaign {
            Some(campaign) => campaign.name.clone(),
            None => format!("{}-evolved", self.inputs().scenario().name),
        }
    }

    /// Everything that the search may change.
    pub fn genes(&self) -> &[Gene] {
        &self.space.genes
    }

    /// How many faults one attack tries.
    pub(crate) fn attack_size(&self) -> usize {
        (self.search_trials / TRIALS_PER_ATTACK).clamp(ATTACK_RANGE.0, ATTACK_RANGE.1) as usize
    }

    /// The trials for which the search goes on after an attack has found a weakness.
    pub(crate) fn repair_trials(&self) -> u64 {
        // Episodes have met most such faults already, so only the leader's neighbors are tried.
        if self.settings.has_episodes { 2 * self.settings.seeds.1 } else { self.search_trials / 3 }
    }

    /// About how many trials one attack takes; 0 without [`TuningProblem::stress`].
    pub(crate) fn attack_trials(&self) -> u64 {
        if self.stress { 2 * (self.attack_size() + SUSPECTS * FAULT_SEEDS) as u64 } else { 0 }
    }

    /// About how many trials there are in all, if one attack finds a weakness.
    pub fn expected_trials(&self) -> u64 {
        let (choice, verdict) = self.trials_after_search();
        // A search that its generations end has none left for a repair.
        let repair = if self.stress && self.settings.trials.is_some() {
            self.attack_trials() + self.repair_trials()
        } else {
            0
        };
        self.search_trials + repair + choice + verdict
    }

    /// About how many trials the choice takes, and how many the verdict with its stress test.
    pub(crate) fn trials_after_search(&self) -> (u64, u64) {
        let (validation, held_out) =
            (self.settings.validation_seeds(), self.settings.held_out_seeds());
        let scenarios = self.scenarios().len();
        let variants = self.conditions[0].values().map(Vec::len).sum::<usize>() - scenarios;
        let in_all_conditions = |(own, others): (usize, usize)| scenarios * own + variants * others;
        let contenders =
            self.campaign().map_or(0, |one| one.presets.len() + self.objectives().len() - 1);
        let points = if self.objectives().len() > 1 { POINTS_MAX } else { 0 };
        let choice = (FINALISTS + 1 + points) * in_all_conditions(validation)
            + REDUCED_CANDIDATES * validation.0 * scenarios;
        let cases = if self.stress { CASES_MAX * self.settings.stress_seeds() } else { 0 };
        let ends = if self.criteria.family.is_some() {
            2 * SUSPECTED_VALUES * self.settings.sensitivity_seeds()
        } else {
            0
        };
        let verdict = 2 * (in_all_conditions(held_out) + cases + ends) as u64;
        (
            choice as u64 + self.larger_trials().0,
            verdict + self.attack_trials() + (contenders * scenarios * held_out.0) as u64,
        )
    }

    /// About how many of those have the size of the survivors, and how many the full size; none
    /// without a scaled model.
    pub(crate) fn larger_trials(&self) -> (u64, u64) {
        if !self.settings.sizes.are_scaled() {
            return (0, 0);
        }
        let (own, others) = self.settings.held_out_seeds();
        // A third more give the evidence for each change.
        let verdict = 2 * (own + (Condition::ALL.len() - 1) * others) + own / 3;
        ((SURVIVOR_ROUNDS * self.settings.validation_seeds().0) as u64, verdict as u64)
    }

    /// Whether a folder holds this search, complete or not.
    pub fn is_in(&self, folder: &Path) -> bool {
        holds_scenario(folder, &self.identity())
    }

    /// The text by which a folder is known to hold this search. The run id covers scenario,
    /// baseline and seed.
    pub(crate) fn identity(&self) -> String {
        let (run_id, trials) = (self.inputs().run_id(), self.search_trials);
        let mut text =
            format!("run_id = \"{run_id}\"\nsearch_trials = {trials}\nmethod = {METHOD}\n");
        if let Some(campaign) = &self.campaign {
            let (digest, program) = (campaign.digest(), hms_study::sources::OF_TRIAL);
            text += &format!("campaign = \"{digest}\"\nsimulator = {program:?}\n");
        }
        if self.settings.sizes.are_scaled() {
            text += &format!("divisor = {}\n", self.settings.sizes.search.divisor());
        }
        if !self.stress {
            text += "stress = false\n";
        }
        if self.criteria.allows_duplicates {
            text += "allow_duplicate_writes = true\n";
        }
        let objectives = self.objectives().iter().cloned().map(String::from).collect();
        let algorithm =
            Vec::from_iter(self.request.algorithm.clone().filter(|_| !self.settings.is_guided()));
        let named = [objectives, self.request.genes.clone(), algorithm];
        for (key, names) in ["objectives", "genes", "algorithm"].into_iter().zip(named) {
            if !names.is_empty() {
                text += &format!("{key} = {}\n", toml::Value::from(names));
            }
        }
        if !self.start.is_empty() {
            let changes: Vec<_> = self.start.iter().map(|(gene, value)| [gene, value]).collect();
            text += &format!("start = {changes:?}\n");
        }
        text
    }

    /// Says so if the baseline stands for a real system, but also has HMS's own failure detector
    /// and supervisor.
    pub fn baseline_note(&self) -> Option<String> {
        let stack = self.inputs().stack();
        let system =
            stack.systems.last().filter(|_| stack.health.enabled && stack.supervisor.enabled)?;
        Some(format!(
            "The baseline also runs HMS's own failure detector and supervisor, which {system} \
             does not have. For {system} on Kubernetes, start from a stack file with extends = \
             [\"kubernetes\", \"{system}\"]."
        ))
    }

    /// What the search has assumed or left out, where the scenario could say better.
    pub(crate) fn assumptions(&self) -> Vec<String> {
        let scenario = self.inputs().scenario();
        let has_proxy = self
            .inputs()
            .stack()
            .systems
            .iter()
            .any(|system| !matches!(system.as_str(), "kubernetes" | "grpc" | "resilience4j"));
        let mut notes = Vec::new();
        if has_proxy && scenario.loads.iter().any(|load| load.gateways.is_none()) {
            notes.push(
                "Users are assumed to enter through one gateway pod. State `gateways` of the \
                load if there are more, or 0 if they pass no proxy.",
            );
        }
        if scenario.has_writes() && !self.criteria.allows_duplicates && self.campaign.is_some() {
            notes.push(
                "Writes get no further retries, unless `unconstrained` names `duplicate_writes`.",
            );
        } else if scenario.has_writes() && !self.criteria.allows_duplicates {
            notes.push(
                "Writes get no further retries. Give an operation `idempotent = true` if it is \
                safe to repeat, and reads a `method` or `path` so that a route can match them; or \
                use --allow-duplicate-writes.",
            );
        }
        if self.campaign.is_some() && self.scenarios().iter().any(|one| one.scenario().is_family())
        {
            notes.push("These seeds draw assumed values or faults, and a campaign does not look for a collapse \
                 in single cases. `hms evolve SCENARIO` does.");
        }
        let hides_status = |service: &Service| {
            service.wire(0).obstacle_under(&self.inputs().stack().systems, "retry.errors")
                == Some(Obstacle::GrpcStatus)
        };
        if scenario.services.iter().any(hides_status) {
            notes.push(
                "The proxy cannot retry the errors of gRPC services, which are taken to have the \
                status UNKNOWN. If a service behind Envoy or Istio returns another, state its \
                `error_status`.",
            );
        }
        notes.into_iter().map(str::to_owned).chain(self.settings.sizes.note()).collect()
    }

    /// What a search without a recommendation could not reach, and how to include it.
    pub(crate) fn next_steps(&self) -> Vec<String> {
        if let Some(campaign) = &self.campaign {
            return super::stated::next_steps(campaign);
        }
        let mut steps = Vec::new();
        if !self.left_out.is_empty() {
            let names = self.left_out.join(", ");
            steps.push(format!("The search left out {names}. Use --genes all to include that."));
        }
        let systems = &self.inputs().stack().systems;
        let has = |component: &str| {
            self.left_out.contains(&component)
                || self.genes().iter().any(|gene| gene.setting.component() == component)
        };
        if !has("timeout") && systems.iter().any(|system| system == "istio") {
            steps.push(
                "Timeouts act on none of these calls: see `protocol` and `gateways`.".to_owned(),
            );
        } else if !has("timeout") {
            steps.push(format!(
                "Timeouts{} were out of reach: `{}` has none that the search can change. To see \
                 what a mesh would gain, use --from istio.",
                if has("retry") { "" } else { " and retries" },
                self.baseline
            ));
        }
        if let Some(system) = systems.last().filter(|_| !has("replicas")) {
            steps.push(format!(
                "Replicas and probes were out of reach. On Kubernetes, start from a stack file \
                 with extends = [\"kubernetes\", \"{system}\"]."
            ));
        }
        if !has("health") || !has("supervisor") {
            steps.push(
                "HMS's own failure detector and supervisor were out of reach. To evolve them, use \
                 --from full."
                    .to_owned(),
            );
        }
        let trials = 2 * self.search_trials;
        steps.push(format!("A longer search (--trials {trials}) or another --objective may gain."));
        steps
    }

    /// What to add to a scenario in which no request fails with the baseline, whose figures these
    /// are.
    pub(crate) fn advice(&self, baseline: &Figures) -> String {
        let advice = if baseline.fallback_rate > 0.0 || baseline.async_error_rate > ASYNC_UNDER_WAY
        {
            "Some calls fail without failing a request: they are optional or asynchronous, or \
             have a fallback response. To optimize them, set an objective for the service that \
             they call:\n\n[[slo]]\nservice = \"NAME\"\nanswered = \"99.9 %\""
                .to_owned()
        } else {
            self.advice_on_faults()
        };
        let detects = baseline.healing.is_some_and(|healing| healing.time_to_detect.is_some());
        let other = detects.then(|| {
            "\nTo detect its faults sooner all the same, use --objective time_to_detect.".to_owned()
        });
        let scaled =
            self.settings.sizes.are_scaled().then(|| {
                "\nThat holds on a scaled model. --full-size tries all requests.".to_owned()
            });
        self.baseline_note()
            .into_iter()
            .chain([advice])
            .chain(other)
            .chain(scaled)
            .collect::<Vec<_>>()
            .join("\n")
    }

    fn advice_on_faults(&self) -> String {
        let scenario = self.inputs().scenario();
        if !scenario.faults.is_empty() || scenario.swarm.is_some() || scenario.episodes.is_some() {
            return "Your settings survive its faults. Make them harder (longer, stronger, on all \
                replicas of a service), raise the load, or add a latency objective:\n\n[[slo]]\n\
                latency = \"500ms\""
                .to_owned();
        }
        // The last service of a file is most often a dependency of the others.
        let service =
            toml::Value::from(scenario.services.last().map_or("", |service| service.name.as_str()));
        let quarter =
            (scenario.run.duration.as_nanos() - scenario.run.warmup.as_nanos()) / 4 / 1_000_000;
        let [at, length] = [scenario.run.warmup.as_nanos() / 1_000_000 + quarter, quarter]
            .map(hms_machine::Duration::from_millis);
        format!(
            "The scenario has no faults. Add those that you have seen, such as one replica that \
             returns errors:\n\n[[fault]]\nkind = \"gray\"\nat = \"{at}\"\nfor = \"{length}\"\n\
             errors = 0.5\ntarget = {{ service = {service}, replica = \"random\" }}"
        )
    }
}
