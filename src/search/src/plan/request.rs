//! What a user asks of a search by name, and what these names stand for.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use hms_inputs::Inputs;
use hms_inputs::effects::no_effect;
use hms_inputs::shell::quoted;
use hms_settings::{Key, Setting};
use hms_trial::ObjectiveKind;
use hms_trial::genes::unseen_load::why_left_alone;
use serde::{Deserialize, Serialize};

use crate::campaign::file;
use crate::campaign::file::AlgorithmName;
use crate::campaign::settings::{SEARCH_SEEDS, Settings};
use crate::campaign::variant::Variant;
use crate::genes::space::Space;
use crate::goals::objective::Objective;

/// The default algorithm.
const GUIDED: &str = "guided";
/// The name for all genes.
const ALL: &str = "all";
/// With more objectives, nearly every candidate is on the front.
const OBJECTIVES_MAX: usize = 6;
/// The objectives for which replicas are added unless the genes are named.
const WITH_REPLICAS: [&str; 3] = ["error_rate", "slo_excess", "replica_seconds"];

/// What a search is asked to do with a scenario and its baseline.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// What to improve. By default the scenario's `objectives`, or else its SLOs or the error rate.
    pub objectives: Vec<String>,
    /// Limits as a campaign writes them, such as `client_loss <= 0.04`. With any, the search runs as
    /// a campaign of its one scenario. No flag states them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub constraints: Vec<String>,
    /// The components and settings that may change, or `all`.
    pub genes: Vec<String>,
    /// One of [`algorithms`]; by default the first.
    pub algorithm: Option<String>,
    /// Its population and operators.
    #[serde(skip_serializing_if = "Variant::is_empty")]
    pub operators: Variant,
    /// The trials of the generations. By default their number grows with that of the genes.
    pub trials: Option<u64>,
    /// Leaves the stress test out.
    pub no_stress: bool,
    /// Also recommends changes that execute more writes twice.
    pub allow_duplicate_writes: bool,
    /// Runs every trial at full size and to its end, however large the system is.
    pub full_size: bool,
}

/// The algorithms that suit so many objectives, the default first.
pub fn algorithms(objectives: usize) -> Vec<&'static str> {
    let suits =
        |name: &&str| engine(name).is_some_and(|algorithm| algorithm.fits(objectives).is_ok());
    [GUIDED].into_iter().chain(file::algorithms().map(|(name, _)| name).filter(suits)).collect()
}

/// What an algorithm is, in a sentence.
pub fn about_algorithm(name: &str) -> &'static str {
    file::algorithms().find(|(known, _)| *known == name).map_or("", |(_, about)| about)
}

fn engine(name: &str) -> Option<AlgorithmName> {
    AlgorithmName::named(name)
        .filter(|algorithm| !matches!(algorithm, AlgorithmName::Default | AlgorithmName::Guided))
}

impl Request {
    /// The request as flags of `hms evolve`, each after a space.
    pub fn flags(&self) -> String {
        let objectives = self.objectives.iter().map(|name| ("objective", name.clone()));
        let genes = (!self.genes.is_empty()).then(|| ("genes", self.genes.join(",")));
        let algorithm = self.algorithm.clone().map(|name| ("algorithm", name));
        let operators = self.operators.keys().into_iter().map(|(key, value)| {
            ("search", format!("{key}={}", value.as_str().map_or(value.to_string(), str::to_owned)))
        });
        let trials = self.trials.map(|count| ("trials", count.to_string()));
        let mut text = String::new();
        for (flag, value) in objectives.chain(genes).chain(algorithm).chain(operators).chain(trials)
        {
            let _ = write!(text, " --{flag} {}", quoted(value));
        }
        text += if self.full_size { " --full-size" } else { "" };
        text += if self.no_stress { " --no-stress" } else { "" };
        text + if self.allow_duplicate_writes { " --allow-duplicate-writes" } else { "" }
    }

    /// Its algorithm with population and operators.
    pub fn method(&self) -> Variant {
        let algorithm = AlgorithmName::named(self.algorithm.as_deref().unwrap_or(GUIDED));
        Variant { algorithm, ..self.operators.clone() }
    }

    /// Takes algorithm, population and operators from a method.
    pub fn set_method(&mut self, method: &Variant) {
        self.algorithm = Some(method.algorithm()).filter(|name| name != GUIDED);
        self.operators = Variant { name: None, algorithm: None, islands: None, ..method.clone() };
    }

    /// Some settings with the requested population and operators.
    pub(crate) fn settings(&self, usual: &Settings, objectives: usize) -> Result<Settings, String> {
        // Without a race, the first seeds are all that a candidate runs.
        let mut usual = usual.clone();
        if self.operators.as_published == Some(true) {
            usual.seeds = (SEARCH_SEEDS as u64, SEARCH_SEEDS as u64);
        }
        self.operators.applied_to(&usual, objectives).map_err(|problems| {
            let fix = problems[0].expected.iter().chain(&problems[0].help);
            format!(
                "--search: {}{}",
                problems[0].message,
                String::from_iter(fix.map(|fix| format!("\n  fix: {fix}")))
            )
        })
    }

    /// The objectives that the request names, or else the scenario, without duplicates.
    pub(crate) fn objectives(&self, inputs: &Inputs) -> Result<Vec<Objective>, String> {
        let (place, names) = if self.objectives.is_empty() {
            ("`objectives` of the scenario", inputs.objectives_of_scenario())
        } else {
            ("--objective", self.objectives.clone())
        };

        let mut objectives = Vec::new();
        for name in names {
            let figure = hms_study::objectives::figure(&name).ok_or_else(|| {
                let cause = format!("there is no objective `{name}`");
                let main: Vec<String> = Objective::main().into_iter().map(String::from).collect();
                format!(
                    "{place}: {cause}\n  fix: name one of {}, slo_excess, or any other objective \
                     that `hms schema results --markdown` lists",
                    main.join(", ")
                )
            })?;
            let further = hms_trial::Figure::further(inputs.scenario(), inputs.stack());
            let figure = hms_study::objectives::among(figure, &further)
                .map_err(|cause| format!("{place}: {cause}"))?;
            let objective = Objective::from(figure);
            if !objectives.contains(&objective) {
                objectives.push(objective);
            }
        }

        if objectives.len() > OBJECTIVES_MAX {
            return Err(format!("{place}: too many objectives; name at most {OBJECTIVES_MAX}"));
        }
        Ok(objectives)
    }

    /// The requested algorithm; `None` for the default, `guided`.
    pub(crate) fn algorithm(&self, objectives: usize) -> Result<Option<AlgorithmName>, String> {
        let Some(name) = self.algorithm.as_deref().filter(|name| *name != GUIDED) else {
            return Ok(None);
        };

        let found = engine(name).ok_or("there is no such algorithm");
        found.and_then(|algorithm| algorithm.fits(objectives).map(|()| Some(algorithm))).map_err(
            |cause| {
                let names = algorithms(objectives).join(", ");
                format!("--algorithm {}: {cause}\n  fix: name one of {names}", quoted(name))
            },
        )
    }

    /// Builds the search space from the requested genes. Also returns the components of the
    /// baseline that are left without a gene.
    pub(crate) fn genes(
        &self,
        inputs: &Inputs,
        objectives: &[Objective],
    ) -> Result<(Space, Vec<&'static str>), String> {
        let stack = hms_trial::effective_stack(inputs.scenario(), inputs.stack().clone());
        let why_idle = |name: &str| no_effect(&stack, &[inputs.scenario()], name);

        // A real system has only its own settings. Of our stack, any parameter can be named.
        let mut settings = hms_settings::settings_of(&stack);
        for name in self.genes.iter().filter(|_| stack.systems.is_empty()) {
            if settings.iter().all(|known| known.name != name) && why_idle(name).is_none() {
                settings.extend(hms_settings::setting(name));
            }
        }
        let mut space = Space::new(
            inputs.stated_scenario(),
            inputs.stack(),
            &settings,
            self.allow_duplicate_writes,
        );

        let all_components = components(&space);
        let is_unknown =
            |name: &&String| !space.genes.iter().any(|gene| selects(name, gene.setting));
        if let Some(name) = self.genes.iter().find(is_unknown)
            && !all_components.is_empty()
        {
            let named = settings.iter().filter(|setting| selects(name, setting));
            let cause = (named
                .filter_map(|setting| why_left_alone(inputs.stated_scenario(), setting)))
            .chain(hms_settings::setting(name).and_then(|_| why_idle(name)))
            .next();
            return Err(format!(
                "--genes: `{name}` is nothing that can change in this baseline{}\n  fix: name {ALL}, \
                 some of {}, or settings that --dry-run lists",
                cause.map_or_else(String::new, |cause| format!(": {cause}")),
                all_components.into_iter().collect::<Vec<_>>().join(", ")
            ));
        }

        // `Recreate` has reasons that no run shows, such as a volume that only one pod can mount.
        space.genes.retain(|gene| {
            !gene.setting.is(Key::DeploymentStrategy)
                || self.genes.iter().any(|name| name != ALL && selects(name, gene.setting))
        });

        let adds_replicas = adds_replicas_by_default(inputs, objectives);
        let second_replicas = space.second_replicas().map(|gene| space.genes[gene].clone());
        space.genes.retain(|gene| match self.genes.as_slice() {
            [] => adds_replicas || gene.setting.group() != hms_settings::Group::Replicas,
            named => named.iter().any(|name| selects(name, gene.setting)),
        });
        let left_out = all_components.difference(&components(&space)).copied().collect();

        space.prefer_policies();

        // No candidate of the search gets this gene, but its second answer may.
        if let Some(mut offered) = second_replicas.filter(|_| space.second_replicas().is_none()) {
            offered.weight = 0.0;
            space.genes.push(offered);
        }
        Ok((space, left_out))
    }
}

/// The components that have a gene.
fn components(space: &Space) -> BTreeSet<&'static str> {
    space.genes.iter().map(|gene| gene.setting.component()).collect()
}

/// Whether a name in `--genes` includes a setting.
fn selects(name: &str, setting: &Setting) -> bool {
    [ALL, setting.name, setting.component()].contains(&name)
}

/// Whether a search may add replicas if the user names no genes.
fn adds_replicas_by_default(inputs: &Inputs, objectives: &[Objective]) -> bool {
    if inputs.scenario().episodes.is_some() {
        // The gain of more replicas would hide that of every setting, so the result offers them as
        // a second answer, unless the user asks what they buy.
        return objectives
            .iter()
            .any(|objective| objective.kind() == Some(ObjectiveKind::ReplicaSeconds));
    }
    objectives.is_empty()
        || objectives.iter().any(|objective| WITH_REPLICAS.contains(&objective.key()))
}
