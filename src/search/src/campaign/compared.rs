//! The algorithms that a campaign compares, and what would make that unfair.

use hms_scenario::Problem;

use super::file::{AlgorithmName, File, Search};
use super::reader::Reader;
use super::settings::Settings;

/// The fewest with which Friedman's test can tell three algorithms apart despite one upset.
const REPETITIONS: u32 = 5;

/// Several algorithms, each of which searches several times.
#[derive(Clone, Debug)]
pub struct Compared {
    pub(crate) algorithms: Vec<AlgorithmName>,
    pub(crate) repetitions: u32,
    /// The budget of each search.
    pub trials: u64,
}

impl Compared {
    /// The number of all searches.
    pub fn searches(&self) -> u64 {
        self.algorithms.len() as u64 * u64::from(self.repetitions)
    }

    /// Its size in words.
    pub fn text(&self) -> String {
        let names = Vec::from_iter(self.algorithms.iter().map(|name| name.key())).join(", ");
        format!("{names}; {} searches of {} trials each", self.repetitions, self.trials)
    }
}

impl Reader<'_> {
    pub(super) fn compared(&mut self, file: &File, settings: &Settings) -> Option<Compared> {
        let search = &file.search;
        let Some(algorithms) = &search.algorithms else {
            let problem = Problem::new("search.repetitions", "only `algorithms` are repeated");
            let help = "add algorithms = [\"guided\", \"random\"], or remove it";
            self.report(search.repetitions.as_ref()?.span(), problem.help(help));
            return None;
        };
        for (cause, fix) in obstacles(file, algorithms.get_ref(), settings) {
            self.report(algorithms.span(), Problem::new("search.algorithms", cause).help(fix));
        }
        Some(Compared {
            algorithms: algorithms.get_ref().clone(),
            repetitions: search.repetitions.as_ref().map_or(REPETITIONS, |count| *count.get_ref()),
            trials: search.trials?,
        })
    }
}

/// Each with its fix.
fn obstacles(
    file: &File,
    algorithms: &[AlgorithmName],
    settings: &Settings,
) -> Vec<(String, String)> {
    let search = &file.search;
    let mut found = Vec::new();
    let mut add = |cause: &str, fix: &str| found.push((cause.to_owned(), fix.to_owned()));
    if algorithms.len() < 2 {
        add("a comparison needs two algorithms", "add one, such as \"random\"");
    }
    for (position, algorithm) in algorithms.iter().enumerate() {
        let name = algorithm.key();
        if algorithms[..position].contains(algorithm) {
            add(&format!("`{name}` appears twice"), "remove one");
        } else if let Err(cause) = algorithm.fits(1) {
            add(&format!("`{name}`: {cause}"), "remove it");
        } else if *algorithm == AlgorithmName::Guided && file.islands.is_some() {
            add("`guided` has one population", "remove it, or [islands]");
        }
    }
    if file.objectives.get_ref().len() > 1 {
        add("algorithms are ranked by one objective", "keep one, or join them in [cost]");
    }
    let two_generations = Settings { generations: 2, trials: None, ..settings.clone() };
    let least = two_generations.expected_trials(file.scenarios.get_ref().len());
    if search.trials.is_none_or(|trials| trials < least) {
        let fix =
            format!("set search.trials to at least {least}; a smaller population needs fewer");
        add("the algorithms need a common budget that lasts for two generations", &fix);
    }
    let others = [
        ("search.algorithm", search.algorithm != AlgorithmName::Default),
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
