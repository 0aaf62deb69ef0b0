//! The file format of an optimization campaign, and the checks that need no other file.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use hms_scenario::Problem;
use hms_study::campaign::reference_rows;
use schemars::JsonSchema;
use serde::Deserialize;
use toml::Spanned;

use super::operators::Addition;
use super::variant::Variant;
use crate::goals::CLIENTS;

/// An optimization campaign: what is searched, under which faults, for which objectives.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "evolution")]
pub(crate) struct File {
    /// Version of this format: 1.
    #[schemars(range(min = 1, max = 1))]
    #[expect(dead_code, reason = "the shape check looks at it")]
    version: u32,
    /// Short name, used for the folder of results and titles; by default that of the file.
    pub(crate) name: Option<String>,
    /// The purpose of the search, in a sentence or two.
    #[serde(default)]
    pub(crate) description: String,
    /// Paths of the scenarios, relative to this file, or built-in names. A configuration has to be good on all of
    /// them.
    #[schemars(with = "Vec<String>")]
    pub(crate) scenarios: Spanned<Vec<Spanned<String>>>,
    /// Values of the scenarios to change: paths in quotes, as in `hms run --set`.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, serde_json::Value>")]
    pub(crate) set: BTreeMap<Spanned<String>, Spanned<toml::Value>>,
    /// How results on several scenarios are combined: their mean, the worst, or the mean of the
    /// worst share `tail`.
    #[serde(default)]
    pub(crate) combine: Combine,
    /// Measures objectives in each scenario as multiples of the lowest loss of the baseline or a
    /// preset, so that a scenario with high losses does not outweigh the others.
    #[serde(default)]
    #[schemars(with = "bool")]
    pub(crate) relative: Option<Spanned<bool>>,
    /// Share of scenarios (above 0, up to 1) that `combine = "tail"` averages.
    #[schemars(with = "Option<f64>")]
    pub(crate) tail: Option<Spanned<f64>>,
    /// The baseline, as a built-in name or a path: the stack that gives everything outside the
    /// genes, and that results are judged against; by default all defaults.
    #[schemars(with = "Option<String>")]
    pub(crate) stack: Option<Spanned<String>>,
    /// What is searched: `all`, components such as `health`, or parameters such as
    /// `retry.attempts`. `timeout`, `replicas` and the settings of a real system are searched per
    /// call or service. `timeout`, `replicas`, `metrics`, `rollout`, `optimizer`, `guard.doubt_monitor`,
    /// `placement.move_back`, `balancing.locality_failover`, `active_check.timeout`, and of
    /// `retry` `overload_as_error`, `unavailable` and `non_idempotent` have to be named.
    #[schemars(with = "Vec<String>")]
    pub(crate) genes: Spanned<Vec<Spanned<String>>>,
    /// How far a number may move from its value in the baseline, as a factor; by default 10.
    /// `[ranges]` overrides it for single genes, and so does the range that a script declares.
    #[schemars(with = "Option<f64>")]
    pub(crate) reach: Option<Spanned<f64>>,
    /// Ranges of single genes: `"health.timeout" = { low = "200ms", high = "2s" }`, or
    /// `"retry.kind" = { of = ["a", "b"] }`. `scale = "log"` or `"linear"` says how a number's values
    /// are spread.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, serde_json::Value>")]
    pub(crate) ranges: BTreeMap<Spanned<String>, Spanned<toml::Value>>,
    /// Objectives by name, each searched in its own direction; by default `client_loss`. `cost` is
    /// the weighted sum of `[cost]`. A mean over seeds, or `quantile(0.95, name)`, or
    /// `cvar(0.9, name)`, the mean of the worst tenth.
    #[serde(default = "first")]
    #[schemars(with = "Vec<String>")]
    pub(crate) objectives: Spanned<Vec<Spanned<String>>>,
    /// Weights of `cost`: objectives by name. A ratio that is maximized counts as 1 minus its
    /// value.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, f64>")]
    pub(crate) cost: BTreeMap<Spanned<String>, Spanned<f64>>,
    /// What must hold, on average over seeds: `"availability >= 0.99"`; or on a share of them:
    /// `"P(false_positives <= 0.1) >= 0.9"`. The limit may be the baseline's value on the same
    /// seeds, plus or minus a number: `"false_positives <= base + 0.5"`. Use that for rare events
    /// that come in bursts, whose mean a few seeds cannot estimate.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub(crate) constraints: Vec<Spanned<String>>,
    /// Every search has constraints of its own: no more `state_lost` and `cascades` than the
    /// baseline on the same seeds, no more `started_twice` where a service has state or a lease, no
    /// more than one request in a thousand more
    /// that are `degraded`, no more `duplicate_writes`, and no more `client_loss` where that is
    /// not an objective. This key lists those to remove. It also takes the limits and prices that a scenario's
    /// search has, such as `attempts_per_request` or `restarts`.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub(crate) unconstrained: Vec<Spanned<String>>,
    /// Stack configurations to start from and to be compared with: paths of files and folders; by
    /// default the presets of the repository.
    pub(crate) presets: Option<Vec<String>>,
    /// Conditions that change while the search runs, one after the other; the verdict is about the
    /// last.
    #[serde(default)]
    pub(crate) phase: Vec<Phase>,
    /// Settings of the search.
    #[serde(default)]
    pub(crate) search: Search,
    /// Seeds of the search and of the verdict.
    #[serde(default)]
    pub(crate) seeds: Seeds,
    /// Several populations that exchange migrants; by default one.
    pub(crate) islands: Option<Islands>,
}

/// The default objective.
fn first() -> Spanned<Vec<Spanned<String>>> {
    Spanned::new(0..0, vec![Spanned::new(0..0, CLIENTS.to_owned())])
}

/// Conditions from a generation on.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "phase")]
pub(crate) struct Phase {
    /// The first generation with these conditions (0 is the initial population); later than that of
    /// the phase before.
    #[schemars(with = "u32", range(min = 1, max = 1_000_000))]
    pub(crate) generation: Spanned<u32>,
    /// Values of the scenarios to change, besides those of the campaign's `set`.
    #[schemars(with = "BTreeMap<String, serde_json::Value>")]
    pub(crate) set: BTreeMap<Spanned<String>, Spanned<toml::Value>>,
}

/// How results on several scenarios are combined.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Combine {
    /// Their mean.
    #[default]
    Mean,
    /// The worst of them.
    Worst,
    /// Mean of the worst share (conditional value at risk).
    Tail,
}

/// Settings of the search.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "search")]
pub(crate) struct Search {
    /// Name of the algorithm, from the table below.
    pub(crate) algorithm: AlgorithmName,
    /// Compares these methods, in place of one search. Each is the name of an algorithm, or a variant
    /// such as `{ name = "small", population = 8 }`. All get the same `trials`, by default 2000.
    #[schemars(with = "Option<Vec<Entry>>")]
    pub(crate) algorithms: Option<Spanned<Vec<Spanned<Entry>>>>,
    /// How often each of the `algorithms` searches, each time with other seeds; by default 10, or 5
    /// if the file states `trials`.
    #[schemars(with = "Option<u32>", range(min = 2, max = 100))]
    pub(crate) repetitions: Option<Spanned<u32>>,
    /// Runs the algorithm as its paper has it: from random founders, with every candidate on
    /// `seeds.first` seeds, and without race, adaptive rates, restarts, presets, prices, built-in
    /// limits or gate. Numbers get 1,000 steps, and `trials` is never exceeded.
    pub(crate) as_published: bool,
    /// Leaves single additions out, of those that the algorithm has: `near-starts`, `small-broods`,
    /// `hypervolume`, `restarts` and `spans`.
    #[schemars(with = "Option<Vec<String>>")]
    pub(crate) without: Option<Vec<Addition>>,
    /// New candidates of a generation. An algorithm for vectors also keeps so many.
    #[schemars(range(min = 4, max = 10_000))]
    pub(crate) population: u32,
    /// How parents are selected, from the table below.
    pub(crate) selection: Option<String>,
    /// The crossover, from the table below. By default a genetic algorithm adapts how often it uses
    /// `simulated-binary`, `uniform` and mutation alone.
    pub(crate) crossover: Option<String>,
    /// The mutation, from the table below. By default a genetic algorithm adapts how often it uses
    /// `polynomial` and `heavy-tailed`.
    pub(crate) mutation: Option<String>,
    /// The probability that a pair is crossed before it is mutated. With it nothing adapts, and the
    /// defaults are `simulated-binary` and `polynomial`. `sms-emoa` and `spea2` always work so, by
    /// default with 0.9. For `guided`, the most crossovers for each mutant; by default 1.
    #[schemars(range(min = 0.0, max = 1.0))]
    pub(crate) crossover_rate: Option<f64>,
    /// The probability that a gene mutates; by default two genes of a child do on average, and one in
    /// `sms-emoa` and `spea2`.
    #[schemars(range(min = 0.0, max = 1.0))]
    pub(crate) mutation_rate: Option<f64>,
    /// The search ends after this many generations.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) generations: u32,
    /// The search ends after this many trials, if that is earlier.
    #[schemars(range(min = 1))]
    pub(crate) trials: Option<u64>,
    /// The search ends after this many generations without a better candidate.
    #[schemars(range(min = 1, max = 1_000_000))]
    pub(crate) patience: Option<u32>,
    /// The search ends when the best feasible candidate reaches this value of the first objective,
    /// in its unit, on all search seeds.
    pub(crate) target: Option<f64>,
    /// How many candidates a genetic algorithm other than `guided` proposes before it learns their
    /// results; `generational` and `crowding` have none. Results depend on it, and not on the number
    /// of threads.
    #[schemars(range(min = 1, max = 4_096))]
    pub(crate) window: u32,
    /// The reference point of `hypervolume`: a value of each objective, in its unit. By default, twice
    /// the baseline's losses.
    pub(crate) reference_point: Option<Vec<f64>>,
}

impl Default for Search {
    fn default() -> Self {
        Search {
            algorithm: AlgorithmName::Default,
            algorithms: None,
            repetitions: None,
            as_published: false,
            without: None,
            population: 40,
            selection: None,
            crossover: None,
            mutation: None,
            crossover_rate: None,
            mutation_rate: None,
            generations: 30,
            trials: None,
            patience: None,
            target: None,
            window: 8,
            reference_point: None,
        }
    }
}

/// An algorithm by its name, or a variant of one.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub(crate) enum Entry {
    Named(AlgorithmName),
    Variant(Box<Variant>),
}

impl File {
    /// The method that `[search]` and `[islands]` state.
    pub(crate) fn method(&self) -> Variant {
        let search = self.search.clone();
        Variant {
            name: None,
            algorithm: Some(search.algorithm),
            as_published: search.as_published.then_some(true),
            without: search.without,
            population: Some(search.population),
            selection: search.selection,
            crossover: search.crossover,
            mutation: search.mutation,
            crossover_rate: search.crossover_rate,
            mutation_rate: search.mutation_rate,
            islands: self.islands.clone(),
        }
    }
}

/// Algorithms by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, serde::Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum AlgorithmName {
    /// `guided`; with `[islands]` NSGA-II (up to two objectives) or NSGA-III (more).
    Default,
    /// A genetic algorithm on lists of changes, directed by why requests fail and where outages
    /// spend their time.
    Guided,
    /// NSGA-II with removal of the least hypervolume contributors, with operators for mixed
    /// genomes.
    #[serde(rename = "nsga2")]
    NsgaTwo,
    /// NSGA-III, with operators for mixed genomes.
    #[serde(rename = "nsga3")]
    NsgaThree,
    /// SMS-EMOA on coordinates.
    SmsEmoa,
    /// SPEA2 on coordinates.
    #[serde(rename = "spea2")]
    SpeaTwo,
    /// MOEA/D on coordinates, each objective measured by its span over the population; several
    /// objectives.
    MoeaD,
    /// A generational genetic algorithm with operators for mixed genomes, which keeps the best
    /// parent; one objective.
    Generational,
    /// A steady-state genetic algorithm with operators for mixed genomes: one child at a time,
    /// which may replace the worst; one objective.
    SteadyState,
    /// Deterministic crowding with operators for mixed genomes: a child replaces the more similar
    /// of its parents if it is better; one objective.
    Crowding,
    /// A (mu/2 + lambda) evolution strategy on coordinates with a step for each, lambda the
    /// population and mu a seventh of it; one objective.
    StrategyPlus,
    /// The same as (mu/2, lambda), which replaces all parents; one objective.
    StrategyComma,
    /// L-SHADE (differential evolution) on coordinates; one objective.
    #[serde(rename = "l-shade")]
    Shade,
    /// CMA-ES with restarts on coordinates; one objective.
    #[serde(rename = "cma-es")]
    Cma,
    /// Search along one coordinate after the other; one objective.
    Coordinates,
    /// Several algorithms that share the evaluations by success.
    Portfolio,
    /// Random search: a reference method.
    Random,
    /// Latin hypercube sampling: a reference method.
    Latin,
    /// A Sobol sequence: a reference method.
    Sobol,
}

/// How many objectives an algorithm can search for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Width {
    /// Any number.
    Any,
    /// One.
    One,
    /// More than one.
    Several,
}

impl AlgorithmName {
    pub(crate) fn named(name: &str) -> Option<AlgorithmName> {
        serde_json::from_value(name.into()).ok()
    }

    /// As a file writes it.
    pub(crate) fn key(self) -> String {
        serde_json::json!(self).as_str().expect("a name is a text").to_owned()
    }

    fn width(self) -> Width {
        match self {
            AlgorithmName::Default
            | AlgorithmName::Guided
            | AlgorithmName::NsgaTwo
            | AlgorithmName::NsgaThree
            | AlgorithmName::SmsEmoa
            | AlgorithmName::SpeaTwo
            | AlgorithmName::Portfolio
            | AlgorithmName::Random
            | AlgorithmName::Latin
            | AlgorithmName::Sobol => Width::Any,
            AlgorithmName::MoeaD => Width::Several,
            AlgorithmName::Generational
            | AlgorithmName::SteadyState
            | AlgorithmName::Crowding
            | AlgorithmName::StrategyPlus
            | AlgorithmName::StrategyComma
            | AlgorithmName::Shade
            | AlgorithmName::Cma
            | AlgorithmName::Coordinates => Width::One,
        }
    }

    /// Checks that it supports this number of objectives.
    pub(crate) fn fits(self, objectives: usize) -> Result<(), &'static str> {
        match (self.width(), objectives > 1) {
            (Width::Any, _) | (Width::One, false) | (Width::Several, true) => Ok(()),
            (Width::One, true) => {
                Err("this algorithm supports one objective only, and there are several")
            }
            (Width::Several, false) => {
                Err("this algorithm needs several objectives, and there is one")
            }
        }
    }
}

/// Seeds of the search and of the verdict.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "seeds")]
pub(crate) struct Seeds {
    /// Master seed, from which all others derive.
    #[serde(deserialize_with = "hms_inputs::seeds::number_or_text")]
    #[schemars(schema_with = "hms_inputs::seeds::schema")]
    pub(crate) root: u64,
    /// Shared search seeds on which every candidate runs before it may be stopped early.
    #[schemars(range(min = 1, max = 1_000))]
    pub(crate) first: u32,
    /// Greatest number of shared search seeds. A leader has run up to ten, and two more after each
    /// generation that finds nothing better.
    #[schemars(range(min = 2, max = 10_000))]
    pub(crate) most: u32,
    /// When a candidate is stopped early. `halving` (the default): unless it is among the best few
    /// after `first` seeds, and again after two more; with several objectives and an algorithm for
    /// vectors, if another dominates it after `first` seeds. `test`: when it is significantly worse than
    /// the leader. `none`: never, as with an objective on a tail.
    #[schemars(with = "Option<RaceName>")]
    pub(crate) race: Option<Spanned<RaceName>>,
    /// With `race = "test"`, the probability that a candidate is stopped wrongly, over all its
    /// comparisons (above 0, up to 0.5); by default 0.05.
    #[schemars(with = "Option<f64>", range(min = 1e-9, max = 0.5))]
    pub(crate) error: Option<Spanned<f64>>,
    /// Seeds that choose among the finalists.  
    #[schemars(range(min = 2, max = 10_000))]
    pub(crate) validation: u32,
    /// Held-out seeds for the verdict, which the search never uses.
    #[schemars(range(min = 2, max = 10_000))]
    pub(crate) held_out: u32,
}

impl Default for Seeds {
    fn default() -> Self {
        Seeds { root: 1, first: 2, most: 10, race: None, error: None, validation: 10, held_out: 40 }
    }
}

/// When a candidate is stopped early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum RaceName {
    /// When it is not ahead.
    Halving,
    /// When it is significantly worse.
    Test,
    /// Never.
    None,
}

/// Several populations.
#[derive(Clone, Debug, PartialEq, Deserialize, serde::Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "islands")]
pub(crate) struct Islands {
    /// How many.
    #[schemars(range(min = 2, max = 64))]
    pub(crate) count: u32,
    /// Which population sends migrants to which.
    #[serde(default)]
    pub(crate) topology: TopologyName,
    /// Batches of offspring (a fifth of a population each) between two migrations; generations with
    /// `as_published`, or without `small-broods`.
    #[serde(default = "five")]
    #[schemars(range(min = 1, max = 10_000))]
    pub(crate) every: u32,
    /// Migrants per neighbour.
    #[serde(default = "two")]
    #[schemars(range(min = 1, max = 1_000))]
    pub(crate) migrants: u32,
}

fn five() -> u32 {
    5
}

fn two() -> u32 {
    2
}

/// Which population sends migrants to which.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, serde::Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum TopologyName {
    /// Each to the next.
    #[default]
    Ring,
    /// To the right and down on a grid whose edges meet.
    Torus,
    /// Each to all others.
    Full,
    /// Each to one other, drawn again.
    Random,
}

static SCHEMA: LazyLock<serde_json::Value> = LazyLock::new(hms_scenario::schema_of::<File>);

/// The JSON Schema (draft-07) of optimization campaigns.
pub fn schema() -> serde_json::Value {
    SCHEMA.clone()
}

/// The format reference in Markdown: every key with its type, default and meaning.
pub fn reference() -> String {
    let mut text = reference_rows(&SCHEMA);
    for table in ["search", "seeds", "islands"] {
        let about = SCHEMA
            .pointer(&format!("/definitions/{table}"))
            .expect("the schema defines its tables");
        // A table of its own is described below the others.
        text = text.replace(&format!("| `{table}` | text |"), &format!("| `{table}` | table |"));
        text.push_str(&format!("\nA `[{table}]`:\n\n{}", reference_rows(about)));
        if table == "search" {
            text.push_str("\n| `algorithm` | what it is |\n|---|---|\n");
            algorithms().for_each(|(name, about)| {
                text.push_str(&format!("| `{name}` | {} |\n", about.replace('\n', " ")))
            });
            text += &super::operators::reference();
            text += "\nA variant among `algorithms` has a `name`, and any of `algorithm`, `population`, \
                     the operators, their rates and `islands = { count = … }`. The rest comes from \
                     `[search]` and `[islands]`, as far as its algorithm has it.\n";
        }
    }
    let about = SCHEMA.pointer("/definitions/phase").expect("the schema defines its tables");
    text.push_str(&format!("\nA `[[phase]]`:\n\n{}", reference_rows(about)));
    text
}

/// Names of algorithms and what they are.
pub(crate) fn algorithms() -> impl Iterator<Item = (&'static str, &'static str)> {
    let names =
        SCHEMA.pointer("/definitions/AlgorithmName/oneOf").and_then(serde_json::Value::as_array);
    let text = |name: &'static serde_json::Value, key: &str| {
        name.get(key).and_then(serde_json::Value::as_str)
    };
    let both = move |name| text(name, "const").zip(text(name, "description"));
    names
        .expect("the schema lists the algorithms")
        .iter()
        .map(move |name| both(name).expect("each has a name and a sentence"))
}

/// Reads the structure of a campaign; its meaning is checked when it is resolved.
pub(crate) fn parse(text: &str) -> Result<File, Vec<Problem>> {
    hms_scenario::check_shape(text, &SCHEMA)?;
    toml::from_str(text).map_err(|error| {
        vec![Problem::new("", error.message().trim().to_owned()).located(text, error.span())]
    })
}
