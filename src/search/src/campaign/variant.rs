//! The method of a search as a file states it: algorithm, population, operators and islands.

use hms_evolve::algorithms::{Migration, Topology};
use hms_scenario::Problem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::file::{AlgorithmName, Islands, TopologyName};
use super::operators::{Addition, Crossover, Family, Kind, Mutation, Operators};
use super::settings::{Settings, StoppingRule};

/// The keys that set the population and the operators.
pub(crate) const OPERATOR_KEYS: [&str; 8] = [
    "population",
    "selection",
    "crossover",
    "crossover_rate",
    "mutation",
    "mutation_rate",
    AS_PUBLISHED,
    WITHOUT,
];
/// The key that turns HMS's additions off.
pub(super) const AS_PUBLISHED: &str = "as_published";
/// The key that turns some of them off.
pub(super) const WITHOUT: &str = "without";
/// The fewest members of an island.
pub(crate) const ISLAND_MIN: usize = 4;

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
    /// As in `[search]`, which has to agree: methods that are compared get the same genes and limits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) as_published: Option<bool>,
    /// As in `[search]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<Vec<String>>")]
    pub(crate) without: Option<Vec<Addition>>,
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
            self.as_published.filter(|is_on| *is_on).map(|_| "as published".to_owned()),
            self.without.as_deref().map(|additions| match additions {
                [] => "with all additions".to_owned(),
                _ => format!("without {}", keys_of(additions).join(" and ")),
            }),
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

    /// Reads settings such as `population=8`.
    ///
    /// # Errors
    /// The cause, with the setting.
    pub fn parse(settings: &[String]) -> Result<Variant, String> {
        let mut keys = toml::Table::new();
        for setting in settings {
            let (key, value) = setting.split_once('=').unwrap_or((setting, ""));
            if !OPERATOR_KEYS.contains(&key) {
                return Err(format!(
                    "{setting}: expected KEY=VALUE with one of {}",
                    OPERATOR_KEYS.join(", ")
                ));
            }
            let text = match key {
                WITHOUT => toml::Value::from(Vec::from_iter(value.split(','))),
                _ => toml::Value::from(value),
            };
            keys.insert(key.to_owned(), value.parse().unwrap_or(text));
            let read: Result<Variant, _> = keys.clone().try_into();
            read.map_err(|error| format!("{setting}: {}", error.message()))?;
        }
        Ok(keys.try_into().expect("each key has been read"))
    }

    /// The name of its algorithm.
    pub fn algorithm(&self) -> String {
        self.algorithm.unwrap_or(AlgorithmName::Guided).key()
    }

    /// Whether it runs without HMS's additions; `None` if its algorithm is HMS's own.
    pub fn is_as_published(&self) -> Option<bool> {
        let algorithm = self.algorithm.unwrap_or(AlgorithmName::Guided);
        algorithm.is_published(self.islands.is_some()).then_some(self.as_published == Some(true))
    }

    /// Turns all of HMS's additions off, or on.
    pub fn set_as_published(&mut self, is_on: bool) {
        (self.as_published, self.without) = (is_on.then_some(true), None);
    }

    /// The same with another algorithm, and without the operators that this lacks.
    pub fn with_algorithm(&self, name: &str) -> Variant {
        let bare = Variant { algorithm: AlgorithmName::named(name), ..Variant::default() };
        let islands =
            self.islands.clone().filter(|_| bare.algorithm != Some(AlgorithmName::Guided));
        let as_published = self
            .as_published
            .filter(|_| bare.algorithm.is_some_and(|named| named.is_published(true)));
        Variant { name: None, ..bare.beside(&Variant { islands, as_published, ..self.clone() }) }
    }

    /// The operators that its algorithm has under a key, each with what it is; `None` if it does not
    /// take that key. A rate has none.
    pub fn choices(&self, key: &str) -> Option<Vec<(&'static str, &'static str)>> {
        let algorithm = self.algorithm.unwrap_or(AlgorithmName::Guided);
        let family = algorithm.family(self.islands.is_some());
        let choices = if key.ends_with("_rate") { Vec::new() } else { operators_of(key, family) };
        algorithm.takes(key, self.islands.is_some()).then_some(choices)
    }

    /// Whether it proposes candidates before it knows the results of earlier ones.
    pub(super) fn has_window(&self) -> bool {
        use AlgorithmName::{Crowding, Generational, Portfolio};
        let algorithm = self.algorithm.unwrap_or(AlgorithmName::Default);
        let is_genetic = algorithm.family(self.islands.is_some()) == Family::Genetic;
        (is_genetic || algorithm == Portfolio)
            && !matches!(algorithm, Generational | Crowding)
            && self.as_published != Some(true)
            && !self.without.iter().flatten().any(|left| *left == Addition::SmallBroods)
    }

    /// All that it states but its name, on one line of TOML.
    pub fn text(&self) -> String {
        toml::Value::from(self.keys()).to_string()
    }

    /// Whether it states nothing.
    pub fn is_empty(&self) -> bool {
        *self == Variant::default()
    }

    /// It with what it lacks from a `common` one, as far as its algorithm has that.
    pub(crate) fn beside(&self, common: &Variant) -> Variant {
        let algorithm = self.algorithm.or(common.algorithm).unwrap_or(AlgorithmName::Default);
        let has_islands = self.islands.is_some() || common.islands.is_some();
        let family = algorithm.family(has_islands);

        // Methods are compared in one objective.
        let additions = algorithm.additions(has_islands, 1);
        let mut without = common.without.clone().unwrap_or_default();
        without.retain(|addition| additions.contains(addition));
        let without = (!without.is_empty()).then_some(without);

        let mut keys = Variant { without, ..common.clone() }.keys();
        keys.retain(|key, value| match (key, value.as_str()) {
            ("algorithm" | "population" | "islands" | AS_PUBLISHED | WITHOUT, _) => true,
            _ if !algorithm.takes(key, has_islands) => false,
            ("crossover_rate", _) => operator(self.crossover.as_deref()) != Some(Crossover::None),
            ("mutation_rate", _) => {
                operator(self.mutation.as_deref()) != Some(Mutation::HeavyTailed)
            }
            (key, Some(name)) => names_of(key, family).contains(&name),
            (_, None) => true,
        });
        keys.extend(self.keys());
        Variant { name: Some(self.label()), ..keys.try_into().expect("these are its keys") }
    }

    /// The settings with what it states, for so many objectives. The path of a problem is its key.
    pub(crate) fn applied_to(
        &self,
        settings: &Settings,
        objectives: usize,
    ) -> Result<Settings, Vec<Problem>> {
        let algorithm = self.algorithm.unwrap_or(settings.algorithm);
        let has_islands = self.islands.is_some();
        let family = algorithm.family(has_islands);
        let named = if family == Family::Guided { "guided".to_owned() } else { algorithm.key() };

        let as_published = self.as_published.unwrap_or(false);
        let without = self.without.clone().unwrap_or_default();

        let mut problems = Vec::new();
        for (key, value) in &self.keys() {
            let names = names_of(key, family);
            let lacks = |what: String| Problem::new(key, format!("`{named}` has no {what}"));
            match (key.as_str(), value.as_str()) {
                ("islands", _) if algorithm == AlgorithmName::Guided => {
                    let problem = Problem::new("algorithm", "`guided` has one population");
                    problems.push(problem.help("remove [islands], or use `nsga2`"));
                }
                (AS_PUBLISHED, _) if !as_published => {}
                (AS_PUBLISHED | WITHOUT, _) if !algorithm.is_published(has_islands) => {
                    let problem = Problem::new(key, format!("`{named}` is HMS's own algorithm"));
                    problems.push(problem.help("remove it, or use an algorithm such as `nsga2`"));
                }
                (WITHOUT, _) => {
                    let additions = algorithm.additions(has_islands, objectives);
                    let expected = format!("some of {}", keys_of(&additions).join(", "));
                    for other in without.iter().filter(|left| !additions.contains(left)) {
                        let problem = lacks(format!("addition `{}` here", other.key()));
                        problems.push(problem.expected(expected.clone()));
                    }
                }
                ("algorithm" | "population" | "islands" | AS_PUBLISHED, _) => {}
                _ if !algorithm.takes(key, has_islands) => problems.push(
                    lacks(format!("`{key}`"))
                        .expected(format!("one of {}", algorithm.keys(has_islands).join(", ")))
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
            (WITHOUT, as_published, "as published, there is no addition"),
        ] {
            if is_idle && self.keys().contains_key(key) {
                let problem = Problem::new(key, format!("`{key}` has no effect: {cause}"));
                problems.push(problem.help("remove it"));
            }
        }

        if self.population.is_some_and(|size| !(4..=10_000).contains(&size)) {
            problems.push(Problem::new("population", "a population has 4 to 10,000 members"));
        }
        for (key, rate) in
            [("crossover_rate", self.crossover_rate), ("mutation_rate", self.mutation_rate)]
        {
            if rate.is_some_and(|rate| !(0.0..=1.0).contains(&rate)) {
                problems.push(Problem::new(key, format!("`{key}` is a share from 0 to 1")));
            }
        }

        let population = self.population.map_or(settings.population, |size| size as usize);
        let islands = self.islands.as_ref().map(Islands::migration);
        if let Some((count, _)) = islands.filter(|_| as_published)
            && (!population.is_multiple_of(count) || population < ISLAND_MIN * count)
        {
            let size = count * population.div_ceil(count).max(ISLAND_MIN);
            let cause = format!(
                "{population} members make no {count} equal islands of {ISLAND_MIN} or more"
            );
            problems
                .push(Problem::new("population", cause).help(format!("write population = {size}")));
        }
        let stopping_rule = if as_published { StoppingRule::Never } else { settings.stopping_rule };
        let applied = Settings {
            algorithm,
            as_published,
            without,
            population,
            operators,
            islands,
            stopping_rule,
            ..settings.clone()
        };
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
            as_published: settings.as_published.then_some(true),
            without: Some(settings.without.clone()).filter(|without| !without.is_empty()),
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

fn keys_of(additions: &[Addition]) -> Vec<String> {
    additions.iter().map(|addition| addition.key()).collect()
}

fn operator<T: Kind>(name: Option<&str>) -> Option<T> {
    Some(T::TABLE.iter().find(|row| Some(row.name) == name)?.operator)
}

/// The operators that a family has under a key, each with what it is.
fn operators_of(key: &str, family: Family) -> Vec<(&'static str, &'static str)> {
    fn rows<T: Kind>(family: Family) -> Vec<(&'static str, &'static str)> {
        T::of(family).map(|row| (row.name, row.about)).collect()
    }
    match key {
        Crossover::KEY => rows::<Crossover>(family),
        Mutation::KEY => rows::<Mutation>(family),
        _ => rows::<super::operators::Selection>(family),
    }
}

fn names_of(key: &str, family: Family) -> Vec<&'static str> {
    operators_of(key, family).into_iter().map(|(name, _)| name).collect()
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
