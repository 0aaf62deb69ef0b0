//! What a search is to do, decided before anything runs.
//!
//! Flags or a campaign file give the genes, the seeds, the size, the method and the stages. Only
//! this module asks whether there are episodes, a campaign or slices.

mod additions;
pub(crate) mod advice;
pub(crate) mod budget;
pub(crate) mod change;
pub(crate) mod conditions;
mod constrained;
pub(crate) mod criteria;
pub(crate) mod error;
pub(crate) mod method;
pub(crate) mod pace;
pub(crate) mod request;
pub(crate) mod seeds;
mod stated;
pub(crate) mod tolerance;

use std::path::Path;
use std::sync::Arc;

use hms_inputs::input_files::StackSource;
use hms_inputs::{InputError, Inputs};
use hms_machine::Seed;
use hms_study::outcomes::{Extent, Size};
use hms_study::remedies::Remedy;
use hms_trial::ObjectiveKind;

use self::change::StoredChange;
use self::conditions::{Condition, Conditions, conditions_of};
use self::criteria::Criteria;
pub(crate) use self::error::SearchError;
use self::method::{Method, Shape, Stage};
use self::request::Request;
use self::seeds::Seeds;
use crate::campaign::SearchCampaign;
use crate::campaign::file::AlgorithmName;
use crate::campaign::settings::{Baselines, OFFSPRING, Settings};
use crate::campaign::variant::Variant;
use crate::genes::space::{Changes, Gene, Space};
use crate::goals::objective::Objective;
use crate::storage::{BASE_STACK, holds_scenario};
use crate::stress::faults::{Budget, FaultSpace};

/// The name of a campaign's winner, in the folder `best` and among its contenders.
pub(crate) const KNEE: &str = "knee";
/// That of any other search's.
pub(crate) const WINNER: &str = "winner";
/// The version of the search method. A search does not resume a folder of another version, so that
/// folder keeps its result.
pub(crate) const METHOD: u32 = 15;
/// The default number of search trials for each gene, and the least and most in all.
const TRIALS_PER_GENE: u64 = 7;
const TRIALS_MIN: u64 = 700;
const TRIALS_MAX: u64 = 2_400;
/// The default number of search trials if each trial is one episode.
const EPISODE_TRIALS: u64 = 2_000;
/// The same for a large system, whose gain comes from a few policies.
const SLICED_TRIALS: u64 = 1_000;

/// A search that is ready to run.
#[derive(Clone, Debug)]
pub struct SearchPlan {
    /// The name of the baseline, as the user has given it.
    pub baseline: String,
    /// The seed from which the search, validation and held-out seeds are derived.
    pub seed: Seed,
    /// The search ends with the first generation after this many trials. The other stages come on
    /// top.
    pub search_trials: u64,
    /// Whether the winner is analyzed, and with which reference methods. A search
    /// with a time limit leaves that out.
    pub analysis: Option<Baselines>,
    pub(crate) stages: Vec<Stage>,
    /// The most trials of each [`Share`](budget::Share); `None` for a campaign.
    pub(crate) shares: Option<[u64; 5]>,
    pub(crate) method: Method,
    pub(crate) seeds: Seeds,
    /// The size at which candidates are ranked: whole, or slices of a large system. The gate tests its
    /// suspicions with more requests, and the verdict has all of them and all services.
    pub(crate) size: Size,
    shape: Shape,
    pub(crate) request: Request,
    /// It has no objectives if they follow from the first trials of the baseline.
    pub(crate) criteria: Criteria,
    pub(crate) settings: Settings,
    /// The campaign that states it, if any.
    campaign: Option<Arc<SearchCampaign>>,
    /// The components of the baseline that are no genes.
    left_out: Vec<&'static str>,
    /// The changes of an earlier search, which are tried first.
    pub(crate) start: Changes,
    /// What stands for the baseline in `extends` of a stack file in the folder `best`.
    pub(crate) extends: String,
    pub(crate) space: Space,
    /// The scenarios in all conditions, for each phase. Only a campaign has several phases.
    pub(crate) conditions: Vec<Conditions>,
    /// The faults with which the leader is attacked.
    pub(crate) faults: FaultSpace,
}

/// What flags and campaigns both state.
struct Parts<'a> {
    /// The scenarios of each phase, with the baseline and the seed.
    phases: Vec<Vec<Inputs>>,
    baseline: &'a str,
    request: Request,
    space: Space,
    criteria: Criteria,
    settings: Settings,
    shape: Shape,
}

impl SearchPlan {
    /// Plans a search that starts from the stack of `inputs`, whose name is `baseline`.
    ///
    /// # Errors
    /// [`SearchError::Request`], [`SearchError::NothingToTune`] and [`SearchError::Input`].
    pub fn new(
        inputs: &Inputs,
        baseline: &str,
        request: &Request,
    ) -> Result<SearchPlan, SearchError> {
        let scenario = inputs.scenario();
        let objectives = request.objectives(inputs).map_err(SearchError::Request)?;
        let algorithm = request.algorithm(objectives.len()).map_err(SearchError::Request)?;

        let (space, left_out) = request.genes(inputs, &objectives).map_err(SearchError::Request)?;
        if space.searched().is_empty() || scenario.loads.is_empty() {
            return Err(SearchError::NothingToTune {
                scenario: scenario.name.clone(),
                baseline: baseline.to_owned(),
                cause: why_nothing_to_tune(inputs),
            });
        }

        // `goodput_kept` is read off the whole course of a run, so no run may end early.
        let needs_whole =
            objectives.iter().any(|objective| objective.kind() == Some(ObjectiveKind::GoodputKept));
        let is_sliced = !request.full_size && !needs_whole && Size::is_large(inputs);

        let has_episodes = scenario.episodes.is_some();
        let default_trials = if has_episodes {
            if is_sliced { SLICED_TRIALS } else { EPISODE_TRIALS }
        } else {
            (TRIALS_PER_GENE * space.genes.len() as u64).clamp(TRIALS_MIN, TRIALS_MAX)
        };
        let algorithm = algorithm.unwrap_or(AlgorithmName::Guided);
        let trials = request.trials.unwrap_or(default_trials);
        let usual = Settings::of_scenario(inputs.seed(), algorithm, trials, has_episodes);

        // Second replicas have a lower price only if the search itself may add them. Otherwise their
        // gene comes after the searched ones, and is only offered beside the result.
        let mut criteria = Criteria::new(inputs, objectives, request.allow_duplicate_writes);
        if space.second_replicas().is_some_and(|gene| gene < space.searched().len()) {
            criteria.second_replicas = space.share_of_second_replicas();
        }

        let settings =
            request.settings(&usual, criteria.objectives.len()).map_err(SearchError::Request)?;
        let plan = SearchPlan::of_parts(Parts {
            phases: vec![vec![inputs.clone()]],
            baseline,
            request: request.clone(),
            space,
            criteria,
            settings,
            shape: Shape { is_campaign: false, has_episodes, is_sliced },
        })?;
        if !request.constraints.is_empty() {
            let campaign = SearchCampaign::of_request(&plan)?;
            let stated = SearchPlan::of_campaign(&campaign, !request.no_stress)?;
            return Ok(SearchPlan { request: request.clone(), ..stated });
        }
        Ok(SearchPlan { left_out, ..plan }.with_shares())
    }

    /// Derives the stages, the method, the seeds and the conditions from what was stated.
    fn of_parts(parts: Parts<'_>) -> Result<SearchPlan, InputError> {
        let Parts { phases, baseline, request, space, criteria, settings, shape } = parts;
        let inputs = &phases[phases.len() - 1][0];
        let criteria = if settings.as_published { criteria.only_stated() } else { criteria };

        // A file of the user's may move or change, so the result extends the copy in its own
        // folder.
        let is_built_in = match StackSource::named(Path::new(""), baseline) {
            Ok(source @ StackSource::BuiltIn(_)) => {
                source.read()?.configuration() == inputs.stack()
            }
            Ok(StackSource::File(_)) | Err(_) => false,
        };

        let search_trials = settings.expected_trials(phases[0].len());
        let stress = !request.no_stress;
        Ok(SearchPlan {
            baseline: baseline.to_owned(),
            seed: inputs.seed(),
            search_trials,
            analysis: None,
            stages: shape.stages(criteria.objectives.len(), settings.as_published),
            shares: None,
            method: Method::new(shape, inputs, &settings, search_trials, stress),
            seeds: Seeds::new(shape, inputs, &settings),
            size: if shape.is_sliced { Size::Thinned(Extent::Slice) } else { Size::Whole },
            shape,
            request,
            criteria,
            settings,
            campaign: None,
            left_out: Vec::new(),
            start: Changes::new(),
            extends: if is_built_in { baseline.to_owned() } else { format!("../{BASE_STACK}") },
            space,
            conditions: phases
                .iter()
                .map(|phase| conditions_of(phase))
                .collect::<Result<_, _>>()?,
            faults: FaultSpace::new(inputs, Budget::within(inputs.scenario())),
        })
    }

    /// Another search in the scenarios of one phase, with which this one is compared. Its stages end
    /// with its winner, and it has these `objectives`.
    pub(crate) fn rival(
        &self,
        phase: usize,
        settings: Settings,
        space: Space,
        objectives: &[Objective],
    ) -> Result<SearchPlan, InputError> {
        let seeded = |inputs: &Inputs| inputs.with_seed(settings.master_seed);
        let mut plan = SearchPlan::of_parts(Parts {
            phases: vec![self.scenarios_in(phase).iter().map(seeded).collect()],
            baseline: &self.baseline,
            request: self.request.clone(),
            space,
            criteria: self.criteria.clone(),
            settings: settings.clone(),
            shape: self.shape,
        })?;
        plan.criteria.objectives = objectives.to_vec();
        plan.campaign.clone_from(&self.campaign);
        plan.stages = self.shape.stages_of_rivals(settings.as_published);
        Ok(if self.shares.is_some() { plan.with_shares() } else { plan })
    }

    /// Has the search try the changes of an earlier one first. Returns those that it cannot make,
    /// since the scenario or the baseline differs.
    pub fn start_from<'a>(&mut self, changes: &'a [StoredChange]) -> Vec<&'a StoredChange> {
        let (found, left_out) = self.find(changes);
        self.start = found;
        left_out
    }

    /// The changes of its genes that come nearest to a remedy of a review; none if it has no such
    /// gene.
    pub fn changes_like(&self, remedy: &Remedy) -> Vec<StoredChange> {
        let name = remedy.scope.keys().pop().map(|(_, name)| name);
        let services = &self.inputs().scenario().services;
        let service = services.iter().position(|service| Some(service.name.as_str()) == name);
        let mut changes = Changes::new();
        for (key, value) in &remedy.values {
            let genes = self.genes().iter().enumerate().filter(|(_, gene)| {
                gene.setting.is(*key)
                    && service.is_some_and(|service| gene.services.contains(&service))
            });
            // As few other services as possible, and as many calls to this one.
            let fittest = genes.min_by_key(|(_, gene)| {
                (gene.services.len(), std::cmp::Reverse(gene.extent().len()))
            });
            if let Some((position, gene)) =
                fittest.filter(|(_, gene)| gene.baseline != Some(*value))
            {
                changes.insert(position, gene.nearest_to(*value));
            }
        }
        change::stored_changes(self, &changes)
    }

    /// Turns stored changes into a candidate. Also returns the changes for which this search has no
    /// gene or value.
    pub(crate) fn find<'a>(&self, changes: &'a [StoredChange]) -> (Changes, Vec<&'a StoredChange>) {
        let mut found = Changes::new();
        let mut left_out = Vec::new();
        for change in changes {
            let mut genes = self.space.genes.iter().enumerate();
            match genes.find_map(|(at, gene)| Some((at, change.position_in(gene)?))) {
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
        self.scenarios_in(self.last_phase())
    }

    pub(crate) fn scenarios_in(&self, phase: usize) -> &[Inputs] {
        &self.conditions[phase][&Condition::Scenario]
    }

    /// The campaign that states it, if any.
    pub fn campaign(&self) -> Option<&SearchCampaign> {
        self.campaign.as_deref()
    }

    /// The error for a baseline whose trial fails. With a script, that is most likely a mistake in it.
    pub(crate) fn baseline_error(&self, message: String) -> SearchError {
        match self.inputs().stack().script {
            Some(_) => SearchError::Request(message),
            None => SearchError::TrialFailed(message),
        }
    }

    /// Whether its winner has to pass the gate.
    pub(crate) fn has_gate(&self) -> bool {
        self.stages.contains(&Stage::Guard)
    }

    /// Whether candidates are ranked on slices of the system.
    pub(crate) fn is_sliced(&self) -> bool {
        self.shape.is_sliced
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

    /// The name of its scenario, or its own if it has several.
    pub(crate) fn system(&self) -> String {
        if self.scenarios().len() > 1 { self.name() } else { self.inputs().scenario().name.clone() }
    }

    /// The name of the winner, and those of the best in each objective if a campaign has several.
    pub(crate) fn names_of_choices(&self) -> (&'static str, Vec<String>) {
        let Some(campaign) = &self.campaign else { return (WINNER, Vec::new()) };
        let targets = campaign.goals.targets.iter().filter(|_| self.objectives().len() > 1);
        (KNEE, targets.map(|target| format!("best-{}", target.file_name())).collect())
    }

    /// Everything that the search may change.
    pub fn genes(&self) -> &[Gene] {
        self.space.searched()
    }

    /// Whether a folder holds this search, complete or not.
    pub fn is_in(&self, folder: &Path) -> bool {
        holds_scenario(folder, &self.identity())
    }

    /// The text by which a folder is known to hold this search. The run id covers scenario,
    /// baseline and seed.
    pub(crate) fn identity(&self) -> String {
        let run_id = self.inputs().run_id();
        let trials = self.search_trials;
        let mut text =
            format!("run_id = \"{run_id}\"\nsearch_trials = {trials}\nmethod = {METHOD}\n");
        if let Some(campaign) = &self.campaign {
            let digest = campaign.digest();
            let program = hms_study::sources::OF_TRIAL;
            text += &format!("campaign = \"{digest}\"\nsimulator = {program:?}\n");
            if let Some(compared) = &campaign.compared {
                let variants = String::from_iter(compared.variants.iter().map(Variant::text));
                let variants = format!("{} {variants}", compared.text());
                text += &format!("compared = {}\n", toml::Value::from(variants));
            }
        }
        if self.is_sliced() {
            text += "slices = true\n";
        }
        if self.request.no_stress {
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
        let mut operators = self.request.operators.clone();
        operators.population.take_if(|size| *size as usize == OFFSPRING);
        if !operators.is_empty() {
            text += &format!("operators = {}\n", toml::Value::from(operators.label()));
        }
        if !self.start.is_empty() {
            let changes: Vec<_> = self.start.iter().map(|(gene, value)| [gene, value]).collect();
            text += &format!("start = {changes:?}\n");
        }
        text
    }
}

/// Why a search has no gene, or no call on which one could act.
fn why_nothing_to_tune(inputs: &Inputs) -> &'static str {
    if inputs.scenario().loads.is_empty() {
        "the scenario has no [[load]], so no call is made"
    } else if !inputs.stack().systems.is_empty() {
        "none of its settings can act on these calls: see `protocol` and `gateways`, and \
         `fixed`, for which the import gives its reason"
    } else {
        "it names no `system`, and its components are off"
    }
}
