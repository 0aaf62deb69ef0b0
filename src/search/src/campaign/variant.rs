//! The method of a search as a file states it: algorithm, population, operators and islands.

use hms_evolve::algorithms::{Migration, Topology};
use hms_scenario::Problem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::file::{AlgorithmName, Islands, TopologyName};
use super::operators::{Crossover, Family, Kind, Mutation, Operators};
use super::settings::Settings;

/// A method among `algorithms`. What it does not state comes from `[search]` and `[islands]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "variant")]
pub struct Variant {
    /// Its name in tables and charts; by default what it states.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) algorithm: Option<AlgorithmName>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 4, max = 10_000))]
    pub population: Option<u32>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub selection: Option<String>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crossover: Option<String>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mutation: Option<String>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0, max = 1.0))]
    pub crossover_rate: Option<f64>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0, max = 1.0))]
    pub mutation_rate: Option<f64>,
    /// The keys of `[islands]`, such as `{ count = 4 }`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) islands: Option<Islands>,
}

impl Variant {
    /// What it states, but for its name: each key with its value.
    pub(crate) fn keys(&self) -> toml::Table {
        let mut keys = toml::Table::try_from(self).expect("a variant is a table");
        keys.remove("name");
        keys
    }

    /// Its name, or else what it states in words, such as `nsga2, population 8`.
    pub fn label(&self) -> String {
        let words = [
            self.algorithm.map(AlgorithmName::key),
            self.population.map(|size| format!("population {size}")),
            self.selection.as_ref().map(|name| format!("selection {name}")),
            self.crossover.as_ref().map(|name| format!("crossover {name}")),
            self.crossover_rate.map(|rate| format!("crossover rate {rate}")),
            self.mutation.as_ref().map(|name| format!("mutation {name}")),
            self.mutation_rate.map(|rate| format!("mutation rate {rate}")),
            self.islands.as_ref().map(|islands| format!("{} islands", islands.count)),
        ];
        self.name.clone().unwrap_or(Vec::from_iter(words.into_iter().flatten()).join(", "))
    }

    /// It with what it lacks from a `common` one, as far as its algorithm has that.
    pub(crate) fn beside(&self, common: &Variant) -> Variant {
        let algorithm = self.algorithm.or(common.algorithm).unwrap_or(AlgorithmName::Default);
        let has_islands = self.islands.is_some() || common.islands.is_some();
        let family = algorithm.family(has_islands);

        let mut keys = common.keys();
        keys.retain(|key, value| match (key, value.as_str()) {
            ("algorithm" | "population" | "islands", _) => true,
            _ if !algorithm.takes(key, has_islands) => false,
            (key, Some(name)) => names_of(key, family).contains(&name),
            (_, None) => true,
        });
        keys.extend(self.keys());
        Variant { name: Some(self.label()), ..keys.try_into().expect("these are its keys") }
    }

    /// The settings with what it states. The path of a problem is its key.
    pub(crate) fn applied_to(&self, settings: &Settings) -> Result<Settings, Vec<Problem>> {
        let algorithm = self.algorithm.unwrap_or(settings.algorithm);
        let has_islands = self.islands.is_some();
        let family = algorithm.family(has_islands);
        let named = if family == Family::Guided { "guided".to_owned() } else { algorithm.key() };

        let mut problems = Vec::new();
        for (key, value) in &self.keys() {
            let names = names_of(key, family);
            let lacks = |what: String| Problem::new(key, format!("`{named}` has no {what}"));
            match (key.as_str(), value.as_str()) {
                ("islands", _) if algorithm == AlgorithmName::Guided => {
                    let problem = Problem::new("algorithm", "`guided` has one population");
                    problems.push(problem.help("remove [islands], or use `nsga2`"));
                }
                ("algorithm" | "population" | "islands", _) => {}
                _ if !algorithm.takes(key, has_islands) => problems.push(
                    lacks(format!("`{key}`"))
                        .help("remove it, or use an algorithm such as `nsga2`"),
                ),
                (_, Some(name)) if !names.contains(&name) => {
                    let problem = lacks(format!("{key} `{name}`"));
                    let expected = format!("one of {}", names.join(", "));
                    problems.push(problem.expected(expected).nearest(name, names.iter().copied()));
                }
                _ => {}
            }
        }

        let operators = Operators {
            selection: operator(self.selection.as_deref()),
            crossover: operator(self.crossover.as_deref()),
            mutation: operator(self.mutation.as_deref()),
            crossover_rate: self.crossover_rate,
            mutation_rate: self.mutation_rate,
        };
        let (crossover, mutation) = (operators.crossover, operators.mutation);
        for (key, is_idle, cause) in [
            ("crossover_rate", crossover == Some(Crossover::None), "there is no crossover"),
            (
                "mutation_rate",
                mutation == Some(Mutation::HeavyTailed),
                "`heavy-tailed` draws its own",
            ),
        ] {
            if is_idle && self.keys().contains_key(key) {
                let problem = Problem::new(key, format!("`{key}` has no effect: {cause}"));
                problems.push(problem.help("remove it"));
            }
        }

        let population = self.population.map_or(settings.population, |size| size as usize);
        let islands = self.islands.as_ref().map(Islands::migration);
        let applied = Settings { algorithm, population, operators, islands, ..settings.clone() };
        if problems.is_empty() { Ok(applied) } else { Err(problems) }
    }

    /// The method of some settings.
    pub(crate) fn of(settings: &Settings) -> Variant {
        let Operators { selection, crossover, mutation, crossover_rate, mutation_rate } =
            settings.operators;
        let algorithm = match settings.algorithm {
            _ if settings.is_guided() => AlgorithmName::Guided,
            algorithm => algorithm,
        };
        Variant {
            name: None,
            algorithm: Some(algorithm),
            population: Some(settings.population as u32),
            selection: selection.map(|found| found.name().to_owned()),
            crossover: crossover.map(|found| found.name().to_owned()),
            mutation: mutation.map(|found| found.name().to_owned()),
            crossover_rate,
            mutation_rate,
            islands: settings.islands.map(|(count, migration)| Islands::of(count, migration)),
        }
    }
}

fn operator<T: Kind>(name: Option<&str>) -> Option<T> {
    Some(T::TABLE.iter().find(|row| Some(row.name) == name)?.operator)
}

/// The operators that a family has under a key.
fn names_of(key: &str, family: Family) -> Vec<&'static str> {
    match key {
        Crossover::KEY => Crossover::of(family).map(|row| row.name).collect(),
        Mutation::KEY => Mutation::of(family).map(|row| row.name).collect(),
        _ => super::operators::Selection::of(family).map(|row| row.name).collect(),
    }
}

impl Islands {
    fn migration(&self) -> (usize, Migration) {
        let count = self.count as usize;
        let columns = (1..=count).find(|columns| columns * columns >= count).unwrap_or(1);
        let topology = match self.topology {
            TopologyName::Ring => Topology::Ring,
            TopologyName::Torus => Topology::Torus { columns },
            TopologyName::Full => Topology::Full,
            TopologyName::Random => Topology::Random,
        };
        let (interval, migrants) = (u64::from(self.every), self.migrants as usize);
        (count, Migration { topology, interval, migrants })
    }

    fn of(count: usize, Migration { topology, interval, migrants }: Migration) -> Islands {
        let topology = match topology {
            Topology::Ring => TopologyName::Ring,
            Topology::Torus { .. } => TopologyName::Torus,
            Topology::Full => TopologyName::Full,
            Topology::Random => TopologyName::Random,
        };
        Islands { count: count as u32, topology, every: interval as u32, migrants: migrants as u32 }
    }
}
