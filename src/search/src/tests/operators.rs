//! Each operator that a file can name changes the search, and an algorithm refuses what it lacks.

use std::collections::BTreeSet;

use super::{Bench, CAMPAIGN};
use crate::campaign::file::{AlgorithmName, algorithms};
use crate::campaign::operators::{Crossover, Family, Kind, Mutation, Selection};
use crate::{GENERATIONS, HISTORY, load};

/// Three faults with a remedy each, so that there is something to combine.
const SCENARIO: &str = r#"version = 1
run = { duration = "16s", warmup = "2s" }
cluster = { nodes = 3 }
service = [{ name = "api", replicas = 1, startup = "200ms" }]
load = [{ service = "api", arrivals = "10/s", timeout = "500ms", retries = 2 }]
fault = [
  { kind = "loss", at = "6s", for = "3s", share = 0.3 },
  { kind = "crash", at = "3s", target = { service = "api" } },
  { kind = "crash", at = "9s", target = { node = 0 } },
]
"#;
const STACK: &str = "extends = 'full'\nplacement.patience = '3s'\nsupervisor.backoff = '2s'\n\
                     health.pause = '3s'\nretry.attempts = 1";
const THREE_REMEDIES: &str = r#"version = 1
scenarios = ["small.toml"]
stack = "weak.toml"
genes = ["health.pause", "retry.attempts", "timeout", "placement.patience", "supervisor.backoff"]
objectives = ["error_rate"]
presets = []
seeds = { first = 1, most = 2, validation = 2, held_out = 2 }
[search]
population = 8
generations = 4
"#;

fn lines_of<T: Kind>(family: Family) -> Vec<String> {
    T::of(family).map(|row| format!("{} = '{}'", T::KEY, row.name)).collect()
}

/// For each key of the operators, some lines that state it in different ways.
fn choices(family: Family) -> Vec<(&'static str, Vec<String>)> {
    let rates =
        |key: &'static str| (key, ["0.1", "1.0"].map(|rate| format!("{key} = {rate}")).into());
    vec![
        (Selection::KEY, lines_of::<Selection>(family)),
        (Crossover::KEY, lines_of::<Crossover>(family)),
        (Mutation::KEY, lines_of::<Mutation>(family)),
        rates("crossover_rate"),
        rates("mutation_rate"),
    ]
}

/// Searches with each choice of each key that the algorithm takes.
fn assert_that_all_differ(name: &str) {
    let algorithm = AlgorithmName::named(name).unwrap();
    let bench = Bench::new(THREE_REMEDIES);
    std::fs::write(bench.path("small.toml"), SCENARIO).unwrap();
    std::fs::write(bench.path("weak.toml"), STACK).unwrap();

    for (key, lines) in choices(algorithm.family(false)) {
        if !algorithm.takes(key, false) {
            continue;
        }
        let hash = |line: &String| {
            let keys = format!("[search]\nalgorithm = '{name}'\n{line}");
            bench.search(&[("[search]", &keys)]).study.unwrap().hash
        };
        let hashes = BTreeSet::from_iter(lines.iter().map(hash));
        assert!(lines.len() > 1 && hashes.len() == lines.len(), "{name}: {lines:?}");
    }
}

#[test]
fn each_operator_and_rate_changes_the_search() {
    ["guided", "nsga2"].into_iter().for_each(assert_that_all_differ);
}

#[test]
#[ignore = "long"]
fn each_operator_and_rate_changes_the_search_of_every_other_genetic_algorithm() {
    let others = algorithms().map(|(name, _)| name).filter(|name| *name != "nsga2");
    let is_genetic =
        |name: &&str| AlgorithmName::named(name).unwrap().family(false) == Family::Genetic;
    others.filter(is_genetic).for_each(assert_that_all_differ);
}

#[test]
fn an_operator_that_an_algorithm_lacks_is_refused_at_its_line() {
    for (keys, line, message) in [
        ("algorithm = 'cma-es'\ncrossover = 'uniform'", 15, "`cma-es` has no `crossover`"),
        ("algorithm = 'crowding'\nselection = 'rank'", 15, "`crowding` has no `selection`"),
        ("crossover = 'blend'", 14, "`guided` has no crossover `blend`"),
        ("mutation_rate = 0.1", 14, "`guided` has no `mutation_rate`"),
        ("algorithm = 'nsga2'\nmutation = 'gausian'", 15, "gaussian"),
        ("algorithm = 'nsga2'\ncrossover = 'none'\ncrossover_rate = 0.5", 16, "has no effect"),
        ("algorithm = 'nsga2'\nmutation_rate = 1.5", 15, "0 to 1"),
        (
            "algorithms = ['nsga2', { algorithm = 'random', mutation = 'reset' }]",
            14,
            "has no `mutation`",
        ),
        ("algorithms = ['guided', 'random']\ncrossover = 'blend'", 15, "none of the `algorithms`"),
        ("algorithms = [{ population = 8 }, { name = 'Population-8' }]", 14, "appears twice"),
        ("algorithms = ['random', {}]", 14, "needs a `name`"),
        ("algorithms = ['random', { populaton = 8 }]", 14, "population"),
    ] {
        let campaign = CAMPAIGN.replace("generations = 3\n", "");
        let bench = Bench::new(&campaign.replace("[search]", &format!("[search]\n{keys}")));
        let told = load(&bench.path("campaign.toml")).unwrap_err().to_string();
        assert!(told.contains(message) && told.contains(&format!(".toml:{line}:")), "{told}");
    }
}

#[test]
fn a_variant_without_crossover_does_not_inherit_its_rate() {
    let keys = "[search]\nalgorithm = 'nsga2'\ncrossover_rate = 0.9\n\
                algorithms = [{ crossover = 'blend' }, { crossover = 'none' }]";
    let campaign =
        Bench::new(&CAMPAIGN.replace("generations = 3\n", "").replace("[search]", keys)).campaign();
    let rates =
        campaign.compared.unwrap().variants.into_iter().map(|variant| variant.crossover_rate);
    assert_eq!(Vec::from_iter(rates), [Some(0.9), None]);
}

#[test]
fn the_successes_of_the_operators_are_those_of_the_history() {
    let bench = Bench::new(CAMPAIGN);
    bench.search(&[(
        "[search]",
        "[search]\nalgorithm = 'nsga2'\ncrossover = 'blend'\ncrossover_rate = 0.5",
    )]);

    let history = bench.table(HISTORY);
    let kept = bench.column(HISTORY, "kept_until");
    for operator in ["founder", "blend", "step"] {
        let rows = history.text("operator").unwrap().iter().zip(&kept);
        let made = Vec::from_iter(rows.filter(|(name, _)| *name == operator));
        let share =
            made.iter().filter(|(_, until)| !until.is_nan()).count() as f64 / made.len() as f64;

        let last = |prefix| bench.column(GENERATIONS, &format!("{prefix}_{operator}")).pop();
        assert_eq!([last("made"), last("success")], [Some(made.len() as f64), Some(share)]);
    }
    let diversity = bench.column(GENERATIONS, "diversity");
    assert!(diversity[0] == 0.0 && diversity[1] > 0.5, "{diversity:?}");
    assert!(
        ["diversity.svg", "success.svg"].iter().all(|plot| bench.path("out").join(plot).is_file())
    );
}
