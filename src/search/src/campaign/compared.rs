//! The methods that a campaign compares, and what would make that unfair.

use hms_machine::Seed;
use hms_scenario::Problem;

use super::file::{AlgorithmName, Entry, File, Search};
use super::reader::Reader;
use super::settings::Settings;
use super::variant::{OPERATOR_KEYS, Variant};
use super::{CampaignError, Named, SearchCampaign, resolve};

/// The default budget of each search. Within it, the genetic algorithms get ahead of random search.
const TRIALS: u64 = 2_000;
/// The default repetitions, with which two methods can differ significantly despite one upset.
const REPETITIONS: u32 = 10;
/// Those of a file that states its budget, as in the releases that had no default one.
const REPETITIONS_WITH_TRIALS: u32 = 5;
/// The most characters of a variant's name.
const NAME_MAX: usize = 60;
/// The most generations that a file can state. The trials end a repetition long before.
pub(crate) const GENERATIONS_MAX: i64 = 1_000_000;

/// Several methods, each of which searches several times.
#[derive(Clone, Debug)]
pub struct Compared {
    /// Each has a name, and all that it takes from `[search]`.
    pub(crate) variants: Vec<Variant>,
    pub(crate) repetitions: u32,
    /// The budget of each search.
    pub trials: u64,
}

impl Compared {
    /// The number of all searches.
    pub fn searches(&self) -> u64 {
        self.variants.len() as u64 * u64::from(self.repetitions)
    }

    /// Its size in words.
    pub fn text(&self) -> String {
        let names = Vec::from_iter(self.variants.iter().map(Variant::label));
        let names = names.join(if names.concat().contains(',') { "; " } else { ", " });
        format!("{names}; {} searches of {} trials each", self.repetitions, self.trials)
    }
}

/// A name as folders and IOHanalyzer can have it.
pub(crate) fn slug(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_alphanumeric());
    Vec::from_iter(words.filter(|word| !word.is_empty())).join("-").to_lowercase()
}

/// The keys of a campaign, without its method and its seed.
pub(crate) fn without_method(text: &str) -> toml::Table {
    let mut file: toml::Table = text.parse().unwrap_or_default();
    file.remove("islands");
    for (name, keys) in
        [("search", &["algorithm"][..]), ("search", &OPERATOR_KEYS), ("seeds", &["root"])]
    {
        if let Some(toml::Value::Table(table)) = file.get_mut(name) {
            table.retain(|key, _| !keys.contains(&key));
        }
    }
    file.retain(|_, value| value.as_table().is_none_or(|table| !table.is_empty()));
    file
}

impl SearchCampaign {
    /// The campaign of one search of its comparison. All variants have the same seeds in a
    /// repetition, which counts from 1.
    pub(crate) fn repetition(
        &self,
        variant: &Variant,
        number: u32,
    ) -> Result<SearchCampaign, CampaignError> {
        let trials = self.compared.as_ref().map_or(TRIALS, |compared| compared.trials);
        let Seed(seed) = self.settings.master_seed.derive("repetition", u64::from(number));
        let limits = [
            ("generations", GENERATIONS_MAX),
            ("trials", i64::try_from(trials).unwrap_or(i64::MAX)),
            ("window", self.settings.window as i64),
        ];
        let limits = limits.into_iter().map(|(key, limit)| (key.to_owned(), limit.into()));
        self.with_search(limits.collect(), variant, seed)
    }

    /// The same campaign with another method and seed.
    pub(crate) fn repeated(
        &self,
        method: &Variant,
        seed: u64,
    ) -> Result<SearchCampaign, CampaignError> {
        let mut rest = without_method(&self.text);
        let search = rest.remove("search").and_then(|search| search.try_into().ok());
        self.with_search(search.unwrap_or_default(), method, seed)
    }

    /// The same with a `[search]` that has these keys and those of a method.
    fn with_search(
        &self,
        mut search: toml::Table,
        method: &Variant,
        seed: u64,
    ) -> Result<SearchCampaign, CampaignError> {
        let mut file = without_method(&self.text);
        search.retain(|key, _| key != "window" || method.has_window());
        search.extend(method.keys());
        file.extend(search.remove_entry("islands"));
        file.insert("search".to_owned(), search.into());
        file.insert("name".to_owned(), self.name.clone().into());
        let seeds = file.entry("seeds").or_insert(toml::Table::new().into());
        seeds
            .as_table_mut()
            .expect("it has been read")
            .insert("root".to_owned(), seed.to_string().into());

        let named = Named {
            base: self.genes.base().clone(),
            scenarios: self.scenarios.clone(),
            phases: self.phases.clone(),
            presets: self.presets.clone(),
        };
        resolve(&self.path, file.to_string(), Some(named))
    }
}

impl Reader<'_> {
    pub(super) fn compared(&mut self, file: &File, settings: &Settings) -> Option<Compared> {
        let search = &file.search;
        let Some(entries) = &search.algorithms else {
            let problem = Problem::new("search.repetitions", "only `algorithms` are repeated");
            let help = "add algorithms = [\"guided\", \"random\"], or remove it";
            self.report(search.repetitions.as_ref()?.span(), problem.help(help));
            return None;
        };
        let (common, trials) = (file.method(), search.trials.unwrap_or(TRIALS));

        let (mut variants, mut least): (Vec<Variant>, u64) = (Vec::new(), 0);
        for (position, entry) in entries.get_ref().iter().enumerate() {
            let variant = match entry.get_ref() {
                Entry::Named(name) => Variant { algorithm: Some(*name), ..Variant::default() },
                Entry::Variant(variant) => Variant::clone(variant),
            };
            let variant = variant.beside(&common);
            let mut problems = wrong_with(&variant, &variants);
            if variant.as_published.unwrap_or(false) != search.as_published {
                let cause = "all methods of a comparison run as published, or none does";
                problems
                    .push(Problem::new("as_published", cause).help("state it in [search] only"));
            }
            match variant.applied_to(settings, 1) {
                Ok(applied) => {
                    let two_generations = Settings { generations: 2, trials: None, ..applied };
                    least =
                        least.max(two_generations.expected_trials(file.scenarios.get_ref().len()));
                }
                Err(more) => problems.extend(more),
            }
            self.report_in(&format!("search.algorithms[{position}]"), |_| entry.span(), problems);
            variants.push(variant);
        }

        let mut idle = common.keys();
        idle.retain(|key, value| {
            variants.iter().all(|variant| variant.keys().get(key) != Some(value))
        });
        // Each algorithm leaves out those of the additions that it has.
        let is_used = |addition| {
            variants
                .iter()
                .flat_map(|variant| variant.without.iter().flatten())
                .any(|own| own == addition)
        };
        if common.without.iter().flatten().all(is_used) {
            idle.retain(|key, _| key != "without");
        }
        let defaults = Search::default();
        let is_stated = |key: &String| match key.as_str() {
            "algorithm" => search.algorithm != defaults.algorithm,
            "population" | "islands" => false,
            _ => true,
        };
        let idle = idle.keys().filter(|key| is_stated(key)).map(|key| {
            Problem::new(key, format!("none of the `algorithms` uses this `{key}`"))
                .help("remove it, or state it in a variant")
        });
        self.report_in("search", self.spans_in("search"), idle.collect());

        for (cause, fix) in obstacles(file, variants.len(), trials, least) {
            self.report(entries.span(), Problem::new("search.algorithms", cause).help(fix));
        }
        let usual = if search.trials.is_some() { REPETITIONS_WITH_TRIALS } else { REPETITIONS };
        let repetitions = search.repetitions.as_ref().map_or(usual, |count| *count.get_ref());
        Some(Compared { variants, repetitions, trials })
    }
}

/// What keeps a variant from being compared with the `earlier` ones.
fn wrong_with(variant: &Variant, earlier: &[Variant]) -> Vec<Problem> {
    let name = variant.label();
    let mut problems = Vec::new();
    if slug(&name).is_empty() || name.chars().count() > NAME_MAX || name.contains(char::is_control)
    {
        let expected = format!("one line of up to {NAME_MAX} characters, with a letter or a digit");
        problems.push(Problem::new("name", "this variant needs a `name`").expected(expected));
    } else if earlier.iter().any(|other| slug(&other.label()) == slug(&name)) {
        let help = "remove one, or give it another `name`";
        problems.push(Problem::new("name", format!("`{name}` appears twice")).help(help));
    }
    if let Err(cause) = variant.algorithm.unwrap_or(AlgorithmName::Default).fits(1) {
        problems.push(Problem::new("algorithm", format!("`{name}`: {cause}")).help("remove it"));
    }
    problems
}

/// Each with its fix. Two generations of each variant take the `least` trials.
fn obstacles(file: &File, variants: usize, trials: u64, least: u64) -> Vec<(String, String)> {
    let search = &file.search;
    let mut found = Vec::new();
    let mut add = |cause: &str, fix: &str| found.push((cause.to_owned(), fix.to_owned()));
    if variants < 2 {
        add("a comparison needs two algorithms", "add one, such as \"random\"");
    }
    if file.objectives.get_ref().len() > 1 {
        add("algorithms are ranked by one objective", "keep one, or join them in [cost]");
    }
    if trials < least {
        let fix =
            format!("set search.trials to at least {least}; a smaller population needs fewer");
        add("the algorithms need a common budget that lasts for two generations", &fix);
    }
    let others = [
        ("search.generations", search.generations != Search::default().generations),
        ("search.patience", search.patience.is_some()),
        ("search.target", search.target.is_some()),
        ("[[phase]]", !file.phase.is_empty()),
    ];
    for (key, _) in others.iter().filter(|(_, is_stated)| *is_stated) {
        add(&format!("{key} is for a single search"), "remove it: `trials` ends each of these");
    }
    found
}
