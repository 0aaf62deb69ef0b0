//! Optimization campaigns: reads a campaign's file and everything that it names, and makes a search
//! [`SearchCampaign`] of it.
//!
//! Everything that can be wrong is reported here, with its place, before anything runs.
//!
//! A parameter such as `retry.attempts` gets one value for the whole stack. `timeout` and
//! `replicas` are searched per call or service. With one scenario, so are the settings of the
//! baseline's real system, which `hms export` can write. The search tries a setting's usual values
//! and those of the presets, and 13 more across a stated `reach` or range. The baseline's value
//! stays possible, even outside a range. A trial that panics or exceeds its event budget fails only
//! its candidate, but the baseline must run. Racing pays only with many seeds.

pub(crate) mod compared;
pub(crate) mod file;
mod frozen;
pub(crate) mod objectives;
pub(crate) mod operators;
mod reader;
pub(crate) mod settings;
pub(crate) mod variant;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use file::File;
pub use file::{reference, schema};
pub(crate) use frozen::Frozen;
use hms_inputs::effects::no_effect;
use hms_inputs::input_files::{InputError, ScenarioSource, StackSource, read};
use hms_inputs::parameters::with_values;
use hms_inputs::{Inputs, OF_STACK, Paths};
use hms_machine::Seed;
use hms_scenario::Problem;
use hms_scenario::model::Scenario;
use hms_settings::Key;
use hms_stack::{Configuration, Tunable};
use hms_study::presets::{self, Preset, PresetError};
use hms_trial::{Detail, ObjectiveKind, StackFiles};
use reader::Reader;
use thiserror::Error;
use toml::Spanned;

use self::settings::{Settings, StoppingRule};
use crate::genes::space::{Gene, Space};
use crate::genes::wanted::Wanted;
use crate::genes::{Genes, REACH};
use crate::goals::combination::{Combination, NamedScenario};
use crate::goals::{DUPLICATES, Goals};

/// Why an optimization campaign cannot be read.
#[derive(Debug, Error)]
pub enum CampaignError {
    /// The campaign, a scenario or a stack configuration is wrong.
    #[error(transparent)]
    Input(#[from] InputError),
    /// Presets are wrong.
    #[error(transparent)]
    Presets(#[from] PresetError),
}

/// An optimization campaign that has been read and checked.
#[derive(Clone, Debug)]
pub struct SearchCampaign {
    /// Its file.
    pub path: PathBuf,
    /// The file's text.
    pub text: String,
    /// Short name.
    pub name: String,
    /// What it is to find out.
    pub description: String,
    /// The scenarios.
    pub scenarios: Vec<NamedScenario>,
    /// Conditions of later phases.
    pub phases: Vec<CampaignPhase>,
    /// How results on them become one.
    pub combination: Combination,
    /// The parameters of the stack that are searched, with their ranges.
    pub genes: Genes,
    /// All genes, with the values that are tried.
    pub(crate) space: Space,
    /// The objectives whose built-in constraints the file removes.
    pub(crate) unconstrained: Vec<String>,
    /// Objectives and constraints.
    pub goals: Goals,
    /// What the search starts from besides the baseline, and is compared with.
    pub presets: Vec<Preset>,
    /// Settings of the search.
    pub settings: Settings,
    /// The reference point of the hypervolume as losses, if it states one.
    pub(crate) reference_point: Option<Vec<f64>>,
    /// The algorithms that it compares, in place of one search.
    pub compared: Option<compared::Compared>,
    /// Parameters that the campaign asks for and that are not genes, since nothing gives them an
    /// effect.
    pub(crate) left_out: Vec<&'static str>,
    /// The name of the baseline.
    pub(crate) baseline: String,
}

/// Conditions from a generation on, such as other faults, another load or other latencies.
#[derive(Clone, Debug)]
pub struct CampaignPhase {
    /// The first generation under them; 0 is that of the baseline.
    pub generation: u64,
    /// The scenarios as they are then.
    pub scenarios: Vec<NamedScenario>,
}

/// Reads an optimization campaign and all files that it names.
pub fn load(path: &Path) -> Result<SearchCampaign, CampaignError> {
    resolve(path, read(path)?, None)
}

/// Checks a campaign. What it names comes from `frozen`, or else from the files beside it.
pub(crate) fn resolve(
    path: &Path,
    text: String,
    frozen: Option<Named>,
) -> Result<SearchCampaign, CampaignError> {
    let wrong = |problems| InputError::Wrong {
        file: path.display().to_string(),
        text: text.clone(),
        problems,
    };
    let file = file::parse(&text).map_err(wrong)?;
    let relative = file.relative.as_ref().is_some_and(|relative| *relative.get_ref());
    let baseline = match (&frozen, &file.stack) {
        (None, Some(name)) => Some(StackSource::named_in(path, &text, name.get_ref())?.read()?),
        _ => None,
    };
    let base = match (&frozen, &baseline) {
        (Some(named), _) => named.base.clone(),
        (None, Some(files)) => files.configuration().clone(),
        (None, None) => Configuration::default(),
    };
    let mut reader = Reader { text: &text, base: &base, relative, problems: Vec::new() };
    let mut goals = reader.goals(&file);
    let names = reader.genes(&file);
    let ranges = reader.ranges(&file, &names);
    let settings = reader.settings(&file);
    // What a folder has stored opens as it is.
    if frozen.is_none() {
        reader.idle_keys(&file);
    }
    let compared = reader.compared(&file, &settings);
    let combination = reader.combination(&file);
    let reach = reader.reach(&file);
    let reference_point = reader.reference_point(&file, &goals);
    if file.scenarios.get_ref().is_empty() {
        let problem = Problem::new("scenarios", "no scenario is named")
            .help("name one or more files, relative to this one");
        reader.report(file.scenarios.span(), problem);
    }
    reader.phases(&file);
    reader.finish().map_err(wrong)?;
    let set = file.set.keys().chain(file.phase.iter().flat_map(|phase| phase.set.keys()));
    if let Some(path) = set.into_iter().find(|path| path.get_ref().starts_with(OF_STACK)) {
        let problem = Problem::new(
            path.get_ref(),
            "this is not a setting of the scenario: the search sets the stack",
        )
        .help("write it into a stack configuration, and name that in `stack`");
        return Err(wrong(vec![problem.located(&text, Some(path.span()))]).into());
    }
    let Named { base, scenarios, phases, presets } =
        frozen.map_or_else(|| read_named(&file, (path, &text), base, baseline.as_ref()), Ok)?;
    let all = scenarios.iter().chain(phases.iter().flat_map(|phase| &phase.scenarios));
    let has = |test: fn(&Scenario) -> bool| all.clone().any(|named| test(named.inputs.scenario()));
    for (name, binds) in [
        (DUPLICATES, has(Scenario::has_writes)),
        (ObjectiveKind::StartedTwice.name(), has(Scenario::has_state)),
    ] {
        goals.constraints.retain(|limit| binds || !limit.standing || limit.objective.name != name);
    }

    let further =
        all.clone().flat_map(|named| hms_trial::Figure::further(named.inputs.scenario(), &base));
    let further: Vec<_> = further.collect();
    let parts = goals.targets.iter_mut().flat_map(|target| &mut target.parts);
    let bounded = goals.constraints.iter_mut().map(|constraint| &mut constraint.objective);
    for figure in parts.map(|(figure, _)| figure).chain(bounded) {
        *figure = hms_study::objectives::among(figure.clone(), &further).map_err(|cause| {
            let span = text.find(&figure.name).map(|start| start..start + figure.name.len());
            wrong(vec![Problem::new("objectives", cause).located(&text, span)])
        })?;
    }

    let genes = Genes::new(base, &names, reach.unwrap_or(REACH), &ranges).map_err(|error| {
        wrong(vec![
            Problem::new("genes", error.to_string()).located(&text, Some(file.genes.span())),
        ])
    })?;
    let texts =
        |names: &[Spanned<String>]| Vec::from_iter(names.iter().map(|name| name.get_ref().clone()));
    let unconstrained = texts(&file.unconstrained);
    let wanted = Wanted {
        written: &texts(file.genes.get_ref()),
        names: &names,
        genes: &genes,
        reach,
        is_fine: settings.as_published,
        ranges: &ranges,
        presets: &presets,
        allows_duplicates: unconstrained.iter().any(|name| name == DUPLICATES),
    };
    let last = phases.last().map_or(&scenarios, |phase| &phase.scenarios);
    let space = wanted
        .space(last, all)
        .map_err(|problem| wrong(vec![problem.located(&text, Some(file.genes.span()))]))?;
    if space.genes.is_empty() {
        let problem = Problem::new(
            "genes",
            "none of these parameters matters: their components are off, \
                and their switches are not genes",
        )
        .help("add the switch, such as \"hedge.enabled\", or set it in the stack");
        return Err(wrong(vec![problem.located(&text, Some(file.genes.span()))]).into());
    }
    let is_gene = |name: &&'static str| space.genes.iter().any(|gene| gene.setting.name == *name);
    let left_out = names.iter().copied().filter(|name| !is_gene(name)).collect();
    // `shown` is its own inverse, so it also converts the shown value to a loss.
    let target = settings.target.map(|shown| goals.targets[0].shown(shown));
    let stem = path.file_stem().map_or_else(|| "evolution".into(), |stem| stem.to_string_lossy());
    Ok(SearchCampaign {
        path: path.to_owned(),
        name: file.name.clone().unwrap_or_else(|| stem.into_owned()),
        description: file.description.clone(),
        scenarios,
        phases,
        combination,
        genes,
        goals,
        presets,
        settings: Settings { target, ..settings },
        reference_point,
        compared,
        left_out,
        space,
        unconstrained,
        baseline: file.stack.map_or_else(|| presets::DEFAULT.to_owned(), Spanned::into_inner),
        text,
    })
}

/// What a campaign names in other files.
pub(crate) struct Named {
    pub(crate) base: Configuration,
    pub(crate) scenarios: Vec<NamedScenario>,
    pub(crate) phases: Vec<CampaignPhase>,
    pub(crate) presets: Vec<Preset>,
}

fn read_named(
    file: &File,
    (path, text): (&Path, &str),
    base: Configuration,
    baseline: Option<&StackFiles>,
) -> Result<Named, CampaignError> {
    let folder = path.parent().unwrap_or(Path::new(""));
    let mut phases = Vec::new();
    for phase in &file.phase {
        let scenarios = load_scenarios(file, &phase.set, (path, text))?;
        phases
            .push(CampaignPhase { generation: u64::from(*phase.generation.get_ref()), scenarios });
    }
    let scenarios = load_scenarios(file, &BTreeMap::new(), (path, text))?;
    let presets = presets_of(file, folder, path)?;
    let all = scenarios.iter().chain(phases.iter().flat_map(|phase| &phase.scenarios));
    for scenario in all {
        let stated = scenario.inputs.stated_scenario();
        if let Some(files) = baseline {
            files.check(stated).map_err(InputError::from)?;
        }
        presets::check(&presets, stated)?;
    }
    Ok(Named { base, scenarios, phases, presets })
}

impl SearchCampaign {
    /// The genes of single calls and services.
    pub fn scoped_genes(&self) -> impl Iterator<Item = &Gene> {
        self.space.genes.iter().filter(|gene| gene.scope.is_some())
    }

    /// The number of its genes: parameters of the stack, and settings of calls and services.
    pub fn gene_count(&self) -> usize {
        self.genes.tunables().len() + self.scoped_genes().count()
    }

    /// Why parameters that the campaign asks for have no effect: those that were left out, and
    /// genes whose range the scenarios cap.
    pub fn without_effect(&self) -> Vec<String> {
        let base = self.genes.base();
        let scenarios: Vec<&hms_scenario::model::Scenario> =
            self.scenarios.iter().map(|scenario| scenario.inputs.scenario().as_ref()).collect();
        let mut by_reason: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for name in &self.left_out {
            if let Some(reason) = no_effect(base, &scenarios, name) {
                by_reason.entry(reason).or_default().push(name);
            }
        }
        let left_out = by_reason.into_iter().map(|(reason, names)| match names.as_slice() {
            [one] => format!("{one} is left out: {reason}"),
            several => {
                format!("{} and {} more are left out: {reason}", several[0], several.len() - 1)
            }
        });
        // The greatest value that the search may try.
        let greatest = |tunable: &Tunable| {
            let stack = with_values(base, &[(tunable.name, tunable.high)]);
            Some(format!(
                "{} has no effect {}",
                tunable.name,
                no_effect(&stack, &scenarios, tunable.name)?
            ))
        };
        let searched = self
            .genes
            .tunables()
            .filter(|tunable| tunable.name == Key::RetryAttempts.name())
            .filter_map(greatest);
        let shadowed = base.overrides.settings().filter(|(_, name, _)| {
            self.space.genes.iter().any(|gene| gene.scope.is_none() && gene.setting.name == *name)
        });
        let shadowed = shadowed.map(|(scope, name, _)| {
            format!("{name} has no effect for {scope}: an override of the baseline sets it there")
        });
        left_out.chain(searched).chain(shadowed).chain(self.unused_stacks()).collect()
    }

    /// A note for each scenario that names a stack, unless the campaign has a baseline of its own.
    fn unused_stacks(&self) -> impl Iterator<Item = String> {
        let is_default = *self.genes.base() == Configuration::default();
        self.scenarios.iter().filter(move |_| is_default).filter_map(|scenario| {
            let stack = scenario.inputs.stack_of_scenario()?;
            Some(format!(
                "the stack `{stack}` of {} is not used: the baseline is the default stack, unless \
                 the campaign sets `stack`",
                scenario.name
            ))
        })
    }

    /// Digest of everything in files that decides the search: 64 hexadecimal digits. Threads and
    /// caches are not part of it.
    pub fn digest(&self) -> String {
        let mut hasher = blake3::Hasher::new();
        let settings = format!(
            "{:?} {:?} {:?} {:?}",
            self.settings,
            self.goals,
            self.combination,
            self.genes.record().genes()
        );
        hasher.update(settings.as_bytes());
        let values =
            Vec::from_iter(self.space.genes.iter().map(|gene| (gene.name(), &gene.values)));
        hasher.update(
            format!("{values:?} {:?} {:?}", self.unconstrained, self.reference_point).as_bytes(),
        );
        let run_id = |scenario: &NamedScenario| {
            scenario
                .inputs
                .with_stack(self.genes.base().clone())
                .with_seed(Seed(0))
                .run_id()
                .to_owned()
        };
        hasher.update(String::from_iter(self.scenarios.iter().map(run_id)).as_bytes());
        for phase in &self.phases {
            hasher.update(&phase.generation.to_le_bytes());
            hasher.update(String::from_iter(phase.scenarios.iter().map(run_id)).as_bytes());
        }
        for preset in &self.presets {
            hasher.update(preset.name.as_bytes());
            hasher.update(hms_trial::render_stack(&preset.stack).as_bytes());
        }
        hasher.finalize().to_hex().to_string()
    }
}

/// The scenarios with the campaign's `set` and that of a phase, which wins.
fn load_scenarios(
    file: &File,
    phase: &BTreeMap<Spanned<String>, Spanned<toml::Value>>,
    (campaign, text): (&Path, &str),
) -> Result<Vec<NamedScenario>, CampaignError> {
    let set: BTreeMap<&String, &Spanned<toml::Value>> =
        file.set.iter().chain(phase).map(|(path, value)| (path.get_ref(), value)).collect();
    let overrides: Vec<(String, String)> =
        set.into_iter().map(|(path, value)| (path.clone(), value.get_ref().to_string())).collect();
    let load = |name: &Spanned<String>| {
        let source = ScenarioSource::named_in(campaign, text, name.get_ref())?;
        let path = &source.argument;
        let inputs = Inputs::load_from(
            &source,
            &Paths { scenario: path, stack: None, overrides: &overrides },
            Seed(0),
            Detail::Changes,
        )?;
        let name =
            path.file_stem().map_or_else(String::new, |stem| stem.to_string_lossy().into_owned());
        Ok(NamedScenario { name, inputs })
    };
    file.scenarios.get_ref().iter().map(load).collect()
}

/// The presets that the campaign names, or those of its repository; without the default, which is
/// part of every comparison anyway.
fn presets_of(file: &File, folder: &Path, path: &Path) -> Result<Vec<Preset>, CampaignError> {
    let Some(named) = &file.presets else {
        return match presets::find_folder(path) {
            Ok(folder) => Ok(presets::load_folder(&folder)?),
            Err(PresetError::NoFolder { .. }) => Ok(Vec::new()),
            Err(error) => Err(error.into()),
        };
    };
    let mut found: Vec<Preset> = Vec::new();
    for name in named {
        let path = folder.join(name);
        found.extend(if path.is_dir() {
            presets::load_folder(&path)?
        } else {
            presets::load_files(&[path])?
        });
    }
    Ok(found)
}
