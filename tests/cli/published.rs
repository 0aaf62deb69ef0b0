//! A search runs the algorithm that is named, with or without the additions of HMS.

use std::collections::{BTreeMap, BTreeSet};

use hms_results::Columns;
use serde_json::Value;

use super::Bench;
use super::studies::line;

const SCENARIO: &str = r#"version = 1
name = "tiny"
run = { duration = "2s", running = true }
cluster = { nodes = 1 }
service = [{ name = "api" }]
load = [{ name = "users", service = "api", arrivals = { kind = "regular", rate = "3/s" } }]
"#;
const BOWL: &str = "1.0 + (a - 0.3) * (a - 0.3) + (b - 0.6) * (b - 0.6) + (c - 0.8) * (c - 0.8)";
/// With b = c = 0.5, the front is the concave curve 2 − (first − 1)².
const CONCAVE: [&str; 2] =
    ["1.0 + a", "2.0 - a * a + (b - 0.5) * (b - 0.5) + (c - 0.5) * (c - 0.5)"];
const FIRST: &str = "objectives = ['script.first']";
const BOTH: &str = "objectives = ['script.first', 'script.second']";
const PUBLISHED: &str = "as_published = true";

/// A folder whose script has two figures of three parameters from 0 to 1.
pub(super) fn with_figures([first, second]: [&str; 2]) -> Bench {
    let bench = Bench::new();
    let parameters = ['a', 'b', 'c']
        .map(|name| format!("const {name} = parameter(0.0, 0.0, 1.0, \"A knob.\");\n"));
    let body = format!(
        "const first = figure(\"One.\");\nconst second = figure(\"Another.\");\n\
         fn admit(request) {{ record(first, {first}); record(second, {second}); true }}"
    );
    bench.write("known.rhai", &(parameters.concat() + &body));
    bench.write("known.toml", "extends = 'off'\nscript.file = 'known.rhai'");
    bench.write("tiny.toml", SCENARIO);
    bench
}

/// Writes a campaign with further keys at its `top`, and returns the command that runs it into `out`.
pub(super) fn campaign(bench: &Bench, top: &str, search: &str) -> &'static str {
    let genes = if top.contains("genes") { "" } else { "genes = ['script']" };
    let seeds = "seeds = { first = 1, validation = 2, held_out = 7 }";
    let seeds = if top.contains("seeds") { "" } else { seeds };
    let head = "version = 1\nscenarios = ['tiny.toml']\nstack = 'known.toml'\npresets = []";
    bench.write("study.toml", &format!("{head}\n{genes}\n{seeds}\n{top}\n[search]\n{search}"));
    "evolve study.toml --no-stress --out out --fresh --json"
}

fn search(bench: &Bench, top: &str, search: &str) -> Value {
    line(bench, campaign(bench, top, search)).json()
}

pub(super) fn table(bench: &Bench, name: &str) -> Columns {
    Columns::read(&bench.path(&format!("out/{name}.parquet"))).unwrap()
}

fn last(table: &Columns, column: &str) -> f64 {
    *table.number(column).unwrap().last().unwrap()
}

/// Every algorithm with every key.
#[test]
fn a_key_changes_the_run_or_is_refused() {
    let keys = [
        "population = 6",
        "selection = 'truncation'",
        "selection = 'uniform'",
        "crossover = 'two-point'",
        "crossover = 'none'",
        "crossover_rate = 0.0",
        "crossover_rate = 0.1",
        "mutation = 'reset'",
        "mutation = 'undirected'",
        "mutation_rate = 0.9",
        "window = 1",
        "without = ['near-starts']",
        "without = ['small-broods']",
        "without = ['hypervolume']",
        "without = ['restarts']",
        "without = ['spans']",
        PUBLISHED,
        "[islands]\ncount = 2",
    ];
    // These name what the algorithm does anyway. For `guided` the rate is a bound, which three genes
    // do not reach.
    let defaults = [("steady-state", "selection = 'uniform'"), ("guided", "crossover_rate = 0.1")];
    let bench = with_figures([BOWL, CONCAVE[1]]);

    let of_one = hms_search::algorithms(1);
    let mut idle = Vec::new();
    for algorithm in BTreeSet::from_iter(of_one.iter().copied().chain(hms_search::algorithms(2))) {
        let objectives = if of_one.contains(&algorithm) { FIRST } else { BOTH };
        // CMA-ES starts again only once it has converged.
        let generations = if algorithm == "cma-es" { 40 } else { 4 };
        let run = |key: &str| {
            let population = if key.starts_with("population") { "" } else { "population = 12" };
            let keys = format!(
                "algorithm = '{algorithm}'\ngenerations = {generations}\n{population}\n{key}"
            );
            let ended = line(&bench, campaign(&bench, objectives, &keys));
            if ended.code == Some(2) {
                let name = key.split([' ', '\n']).next().unwrap();
                ended.fails(2, &["study.toml:", name]);
                return None;
            }
            ended.ok();
            Some(table(&bench, "history").text("overrides").unwrap().to_vec())
        };

        let plain = run("");
        assert!(plain.is_some(), "{algorithm}");
        let stated = keys.iter().filter(|key| !defaults.contains(&(algorithm, key)));
        idle.extend(stated.filter(|key| run(key) == plain).map(|key| (algorithm, key)));
    }
    assert_eq!(idle, []);
}

#[test]
fn an_addition_that_is_left_out_changes_a_front_and_is_no_longer_named_or_counted() {
    let bench = with_figures(CONCAVE);
    let run = |without: &str| {
        let keys = format!("algorithm = 'nsga2'\npopulation = 10\ngenerations = 8\n{without}");
        let found = search(&bench, BOTH, &keys).to_string();
        let history = table(&bench, "history").text("overrides").unwrap().to_vec();
        (found, history, last(&table(&bench, "generations"), "selections"))
    };

    let (found, history, selections) = run("");
    for (addition, phrase) in [
        ("near-starts", "starts near the baseline"),
        ("hypervolume", "thinning by hypervolume"),
        ("small-broods", "selection after each fifth"),
    ] {
        let (other, other_history, fewer) = run(&format!("without = ['{addition}']"));
        assert!(found.contains(phrase) && !other.contains(phrase), "{other}");
        assert_ne!(history, other_history, "{addition}");
        assert!(addition != "small-broods" || 2.0 * fewer < selections, "{fewer}, {selections}");
    }
}

#[test]
fn a_key_that_does_not_fit_is_refused_with_those_that_do() {
    let bench = with_figures([BOWL, BOWL]);
    let range = |scale: &str| format!("ranges.'script.a' = {{ low = 0.0, scale = '{scale}' }}");
    for (top, keys, message) in [
        ("", "algorithm = 'cma-es'\ncrossover = 'blend'", "one of population, as_published"),
        ("", "algorithm = 'nsga2'\nwithout = ['restarts']", "some of near-starts, small-broods"),
        ("", "algorithm = 'cma-es'\nwithout = ['restarts']\nas_published = true", "no effect"),
        ("", "algorithm = 'spea2'\nwithout = ['small-broods']\nwindow = 2", "`window` has no"),
        ("", PUBLISHED, "`guided` is HMS's own algorithm"),
        ("seeds.race = 'test'", "algorithm = 'nsga2'\nas_published = true", "`race` has no effect"),
        ("islands.count = 3", "as_published = true\npopulation = 16", "population = 18"),
        (
            "",
            "algorithms = ['random', { algorithm = 'nsga2', as_published = true }]",
            "or none does",
        ),
        ("", "reference_point = [1.0, 2.0]", "1 in all"),
        (
            "phase = [{ generation = 2, set = {} }]",
            "algorithm = 'random'\nas_published = true",
            "a new phase",
        ),
        (&range("log"), "", "above 0"),
        (&range("square"), "", "`linear` or `log`"),
    ] {
        line(&bench, campaign(&bench, &format!("{FIRST}\n{top}"), keys))
            .fails(2, &["study.toml:", message]);
    }
}

#[test]
fn as_published_the_trials_bound_the_search_exactly_and_no_change_has_a_price() {
    let bench = with_figures([&format!("1000.0 + {BOWL}"), BOWL]);
    let keys = "algorithm = 'spea2'\npopulation = 12\ntrials = 203";
    let with_additions = search(&bench, FIRST, keys).to_string();
    assert!(with_additions.contains("HMS has added to `spea2`"), "{with_additions}");
    assert_eq!(table(&bench, "front").number("changes").unwrap()[0], 0.0);

    let found = search(&bench, FIRST, &format!("{keys}\n{PUBLISHED}")).to_string();
    assert!(found.contains("`spea2` ran as published"), "{found}");
    assert_eq!(table(&bench, "front").number("changes").unwrap()[0], 3.0);
    let generations = table(&bench, "generations");
    assert_eq!([last(&generations, "trials"), last(&generations, "trials_saved")], [203.0, 0.0]);
    assert!(
        table(&bench, "history").number("replicates").unwrap().iter().all(|seeds| *seeds == 1.0)
    );
}

#[test]
fn a_logarithmic_range_spreads_its_values_over_the_decades() {
    let bench = with_figures([BOWL, BOWL]);
    let share_below_a_tenth = |scale: &str| {
        let range = format!("ranges.'script.a' = {{ low = 0.01, high = 1.0, scale = '{scale}' }}");
        let keys = format!("algorithm = 'sobol'\npopulation = 64\ngenerations = 2\n{PUBLISHED}");
        search(&bench, &format!("{FIRST}\n{range}"), &keys);
        let history = table(&bench, "history");
        history.number("script.a").unwrap().iter().filter(|value| **value < 0.1).count() as f64
            / 128.0
    };
    assert!((share_below_a_tenth("log") - 0.5).abs() < 0.07);
    assert!((share_below_a_tenth("linear") - 0.09).abs() < 0.04);
}

#[test]
fn the_front_of_nsga2_follows_a_concave_curve_and_its_hypervolume_has_the_stated_reference() {
    let bench = with_figures(CONCAVE);
    let keys =
        "algorithm = 'nsga2'\npopulation = 20\ngenerations = 15\nreference_point = [2.0, 2.0]";
    search(&bench, BOTH, keys);

    let front = table(&bench, "front");
    let [first, second] = ["script.first", "script.second"].map(|name| front.number(name).unwrap());
    assert!(first.len() >= 8, "{first:?}");
    for (first, second) in first.iter().zip(second) {
        assert!(second - (2.0 - (first - 1.0) * (first - 1.0)) < 0.021, "{first}, {second}");
    }

    // The eleven points of the curve hold 0.285.
    let generations = table(&bench, "generations");
    assert_eq!(last(&generations, "reference_script.second"), 2.0);
    assert!((0.27..0.2851).contains(&last(&generations, "hypervolume")), "{generations:?}");
}

#[test]
fn each_island_has_founders_of_its_own() {
    let bench = with_figures([BOWL, BOWL]);
    search(&bench, &format!("{FIRST}\nislands.count = 4"), "population = 16\ngenerations = 1");

    let history = table(&bench, "history");
    let mut founders: BTreeMap<&String, usize> = BTreeMap::new();
    for operator in
        history.text("operator").unwrap().iter().filter(|name| name.ends_with("founder"))
    {
        *founders.entry(operator).or_default() += 1;
    }
    assert!(founders.len() == 4 && founders.values().sum::<usize>() >= 12, "{founders:?}");
}

#[test]
fn crossover_alone_makes_no_value_that_the_founders_lack() {
    let bench = with_figures([BOWL, BOWL]);
    let keys = "algorithm = 'nsga2'\npopulation = 8\ncrossover = 'uniform'\ncrossover_rate = 1.0\n\
                mutation_rate = 0.0";
    search(&bench, FIRST, keys);

    let history = table(&bench, "history");
    let founded =
        history.text("operator").unwrap().iter().rposition(|name| name == "founder").unwrap();
    assert!(founded <= 8 && history.rows > founded + 1);
    for gene in ["script.a", "script.b", "script.c"] {
        let (founders, children) = history.number(gene).unwrap().split_at(founded + 1);
        assert!(children.iter().all(|value| founders.contains(value)), "{gene}");
    }
}

#[test]
fn a_search_ends_when_it_has_tried_every_candidate() {
    let bench = with_figures(CONCAVE);
    search(&bench, &format!("{BOTH}\ngenes = ['script.a']"), "algorithm = 'nsga2'");
    assert_eq!([table(&bench, "history").rows, table(&bench, "generations").rows], [11, 2]);
}

#[test]
fn the_rates_of_generational_adapt() {
    let bench = with_figures([BOWL, BOWL]);
    search(&bench, FIRST, "algorithm = 'generational'\npopulation = 16\ngenerations = 6");
    let generations = table(&bench, "generations");
    let rates = ["near", "exchange", "mutation", "step"]
        .map(|name| last(&generations, &format!("rate_{name}")));
    assert!(rates.iter().any(|rate| (rate - 0.25).abs() > 0.01), "{rates:?}");
}

/// The rows of the table of trials in `out` whose text in a column passes a test.
fn rows_with(trials: &Columns, column: &str, test: impl Fn(&str) -> bool) -> BTreeSet<usize> {
    let texts = trials.text(column).unwrap().iter().enumerate();
    texts.filter(|(_, text)| test(text)).map(|(row, _)| row).collect()
}

/// The table of trials in `out`. It has the trials that the answer counts, and the verdict's seeds.
fn checked_trials(bench: &Bench) -> Columns {
    let answer = std::fs::read_to_string(bench.path("out/answer.json")).unwrap();
    let found: Value = serde_json::from_str(&answer).unwrap();
    let trials = table(bench, "trials");
    let ids = BTreeSet::from_iter(trials.text("trial").unwrap());
    assert_eq!(found["trials"], ids.len());
    let uses = trials.text("trial").unwrap().iter().zip(trials.text("condition").unwrap());
    assert_eq!(BTreeSet::from_iter(uses).len(), trials.rows);

    for comparison in found["conditions"].as_array().unwrap() {
        let in_condition = rows_with(&trials, "condition", |name| comparison["condition"] == name);
        for side in ["baseline", "optimized"] {
            let rows = &in_condition & &rows_with(&trials, "stack", |name| name == side);
            assert_eq!(comparison["seeds"], rows.len(), "{side} in {comparison}");
        }
    }
    trials
}

#[test]
fn the_table_of_trials_has_those_of_the_gate_and_of_its_review() {
    let bench = Bench::new();
    let flaky = "version = 1\nstack = 'envoy'\nrun = { duration = '20s', running = true }\ncluster.nodes = 2\n\
         service = [{ name = 'api', replicas = 2, wait = '20ms', errors = 0.2 }]\n\
         load = [{ name = 'users', service = 'api', arrivals = '5/s', timeout = '10s' }]";
    for (name, more) in [
        ("stated.toml", "fault = [{ kind = 'crash', at = '5s', for = '5s' }]"),
        ("drawn.toml", "[episodes]"),
    ] {
        bench.write(name, &format!("{flaky}\n{more}"));
        let search =
            format!("evolve {name} --genes retry,timeout --trials 100 --out out --fresh --json");
        line(&bench, &search).ok();

        let trials = checked_trials(&bench);
        let of_gate = rows_with(&trials, "condition", |words| words.starts_with("when "));
        assert!(!of_gate.is_empty(), "{name}");
    }
}

#[test]
fn the_table_of_trials_has_those_of_presets() {
    let bench = with_figures([BOWL, BOWL]);
    let command = campaign(&bench, FIRST, "population = 8\ngenerations = 2");
    bench.write("other.toml", "extends = 'known.toml'\nhealth.enabled = true");
    let study = std::fs::read_to_string(bench.path("study.toml")).unwrap();
    bench.write("study.toml", &study.replace("presets = []", "presets = ['other.toml']"));
    line(&bench, command).ok();

    let trials = checked_trials(&bench);
    let held_out = rows_with(&trials, "sample", |name| name == "held_out");
    assert_eq!((&held_out & &rows_with(&trials, "preset", |name| name == "other")).len(), 7);
}

#[test]
fn a_pick_keeps_the_trials_of_the_search_and_replaces_those_of_the_verdict() {
    let bench = with_figures(CONCAVE);
    search(&bench, BOTH, "algorithm = 'nsga2'\npopulation = 12\ngenerations = 5");
    let read = || {
        let trials = table(&bench, "trials");
        let searched =
            trials.text("sample").unwrap().iter().filter(|name| *name == "search").count();
        let winner = trials.text("stack").unwrap().iter().position(|name| name == "optimized");
        (searched, trials.text("overrides").unwrap()[winner.unwrap()].clone())
    };

    let before = read();
    line(&bench, "evolve out --point 3").ok();
    let after = read();
    assert!(before.0 == after.0 && before.0 > 60 && before.1 != after.1, "{before:?}, {after:?}");
}

#[test]
fn a_campaign_takes_a_built_in_scenario_with_the_files_that_it_names() {
    let bench = Bench::new();
    for name in ["self-healing", "wan-regions-swarm"] {
        bench.write("sweep.toml", &format!("version = 1\nscenario = '{name}'\nreplicates = 1"));
        bench.write(
            "search.toml",
            &format!("version = 1\nscenarios = ['{name}']\ngenes = ['health']"),
        );
        line(&bench, "sweep sweep.toml --dry-run").ok();
        line(&bench, "evolve search.toml --dry-run").ok();
    }
    bench.write("sweep.toml", "version = 1\nreplicates = 1\nscenario = 'self-heeling'");
    line(&bench, "sweep sweep.toml").fails(2, &["sweep.toml:3", "did you mean `self-healing`"]);
}

#[test]
fn an_export_of_a_search_as_published_takes_what_it_writes_through_the_gate() {
    let bench = Bench::new();
    bench.write(
        "flaky.toml",
        "version = 1\nstack = 'envoy'\nrun = { duration = '20s', running = true }\ncluster.nodes = 2\n\
         service = [{ name = 'api', replicas = 2, wait = '20ms', errors = 0.2 }]\n\
         load = [{ name = 'users', service = 'api', arrivals = '5/s', timeout = '10s' }]",
    );
    let search = "evolve flaky.toml --genes retry --algorithm random --search as_published=true --trials 200";
    let text = line(&bench, &format!("{search} --out out"))
        .ok()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(text.contains("has not been checked for harm"), "{text}");

    // The verdict has no slow responses, but the gate does.
    let retries =
        "extends = 'envoy'\n[[override]]\nto = 'api'\nretry.errors = true\nretry.attempts = 2\n";
    bench.write("out/best/recommended.toml", retries);
    line(&bench, "export out --to envoy").ok();
    bench.write("out/best/recommended.toml", &format!("{retries}timeout = '150ms'"));
    let ended = line(&bench, "export out --to envoy");
    assert!(ended.code != Some(0) && ended.stderr.contains("delayed"), "{}", ended.stderr);
}
