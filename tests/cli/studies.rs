//! Studies that end in a figure: sweeps, comparisons of algorithms, and the mechanisms of a search.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use hms_lab::campaign_charts::{NamedChart, search_charts, sweep_charts};
use hms_results::Columns;
use hms_search::About;

use super::{Bench, Ended};

pub(super) const SCENARIO: &str = r#"version = 1
name = "small"
run = { duration = "8s", warmup = "2s" }
cluster = { nodes = 3 }
service = [{ name = "api", startup = "200ms" }]
load = [{ name = "users", service = "api", arrivals = "20/s", timeout = "200ms", retries = 0 }]
fault = [{ name = "crashes", kind = "crash", at = "3s", for = "4s", target = { node = 0 } }]
"#;

const SEARCH: &str = r#"version = 1
scenarios = ["small.toml"]
genes = ["health.pause", "health.heartbeat", "placement.patience"]
objectives = ["error_rate"]
seeds = { first = 1, most = 2, validation = 2, held_out = 6 }
[search]
population = 8
"#;

pub(super) fn line(bench: &Bench, arguments: &str) -> Ended {
    bench.hms(&Vec::from_iter(arguments.split(' ')))
}

fn with_campaign(text: &str) -> Bench {
    let bench = Bench::new();
    bench.write("small.toml", SCENARIO);
    bench.write("study.toml", text);
    bench
}

fn sweep(rest: &str) -> (Bench, Vec<NamedChart>) {
    let head = "version = 1\nscenario = 'small.toml'\nreplicates = 2\nobjectives = ['error_rate']";
    let bench = with_campaign(&format!("{head}\n{rest}"));
    line(&bench, "sweep study.toml --out out").ok();
    line(&bench, "plot out").ok();
    let charts = sweep_charts(&bench.path("out")).unwrap();
    (bench, charts)
}

/// The mean of each configuration in percent, from the table of runs.
fn error_rates(bench: &Bench) -> Vec<f64> {
    let runs = Columns::read(&bench.path("out/runs.parquet")).unwrap();
    runs.number("client_loss")
        .unwrap()
        .chunks(2)
        .map(|pair| 100.0 * ((pair[0] + pair[1]) / 2.0))
        .collect()
}

#[test]
fn a_numeric_axis_gives_a_line_for_each_case() {
    let (bench, charts) = sweep(
        "case = [{ name = 'healing' }, { name = 'none', stack = 'off' }]\n\
         axes = { 'scenario.fault.crashes.for' = ['4s', '500ms'] }",
    );
    let [(name, chart)] = &charts[..] else { panic!("{charts:?}") };
    assert_eq!(
        [name, &chart.across, &chart.up],
        ["client_loss", "Length of crashes (s)", "Error rate (%)"]
    );
    let rates = error_rates(&bench);
    assert!(rates[0] < rates[2], "the second case has its own stack: {rates:?}");
    assert_eq!(Vec::from_iter(chart.curves.iter().map(|curve| &curve.name)), ["healing", "none"]);
    for (curve, rates) in chart.curves.iter().zip(rates.chunks(2)) {
        assert_eq!(curve.points, [[0.5, rates[1]], [4.0, rates[0]]]);
        assert!(curve.interval[1][0] < rates[0] && rates[0] < curve.interval[1][1]);
    }
}

#[test]
fn two_numeric_axes_give_a_heat_map_with_a_hole_for_what_is_left_out() {
    let (bench, charts) = sweep(
        "where = 'stack.health.pause + stack.placement.patience < 2500ms'\n\
         axes = { 'stack.placement.patience' = ['100ms', '2s'], 'stack.health.pause' = ['200ms', '1s'] }",
    );
    let rates = error_rates(&bench);
    let chart = &charts[0].1;
    let map = chart.map.as_ref().unwrap();
    assert_eq!([&chart.ticks, &map.rows], [&["0.1", "2"], &["0.2", "1"]]);
    assert_eq!([map.values[0][0], map.values[1][0], map.values[0][1]], rates[..]);
    assert!(map.values[1][1].is_nan());
}

#[test]
fn equal_cases_are_both_shown_and_each_has_its_incidents() {
    let (bench, charts) = sweep(
        "case = [{ name = 'default' }, { name = 'phi', set = { 'stack.health.detector' = 'phi_normal' } }]",
    );
    let chart = &charts[0].1;
    assert_eq!(chart.ticks, ["default", "phi"]);
    assert!(chart.curves[0].dots, "no line joins names");
    assert_eq!(chart.curves[0].points[0][1], chart.curves[0].points[1][1]);
    let incidents = Columns::read(&bench.path("out/incidents.parquet")).unwrap();
    let mut cases = incidents.text("case").unwrap().to_vec();
    cases.sort();
    assert_eq!(cases, ["default", "default", "phi", "phi"]);
    for step in [
        "sweep study.toml --out out",
        "sweep study.toml --out reused",
        "plan study.toml --out plan",
        "sweep plan --slice 1/1",
        "merge plan --out merged",
    ] {
        line(&bench, step).ok();
    }
    for table in ["runs.parquet", "incidents.parquet"] {
        let [first, reused, merged] = ["out", "reused", "merged"]
            .map(|folder| fs::read(bench.path(folder).join(table)).unwrap());
        assert!(first == reused && first == merged, "{table}");
    }
    let query = "query out --by case --mean goodput,error_rate";
    assert_eq!(line(&bench, query).ok().matches("error_rate").count(), 2);
    let for_programs = line(&bench, &format!("{query} --format csv"));
    assert_eq!(for_programs.ok().matches("client_loss").count(), 2);
}

#[test]
fn compare_sets_a_value_in_both_stacks() {
    let bench = with_campaign("health.pause = '2s'");
    let compare = "compare small.toml --stack default --stack study.toml --seeds 2 --objective error_rate --json";
    let difference = |more: &str| {
        line(&bench, &format!("{compare}{more}")).json()["objectives"]["client_loss"]["difference"]
            .as_f64()
    };
    assert!(difference("") > Some(0.0));
    assert_eq!(difference(" --set stack.health.pause=1s"), Some(0.0));
}

#[test]
fn three_algorithms_are_compared_over_five_search_seeds_by_one_command() {
    let bench =
        with_campaign(&format!("{SEARCH}algorithms = ['guided', 'nsga2', 'random']\ntrials = 50"));
    let ranking = line(&bench, "evolve study.toml --out out --json").json();
    assert_eq!(ranking, line(&bench, "evolve study.toml --out out --json --resume -j1").json());
    let charts = search_charts(&bench.path("out"), "").unwrap();
    let mut rank_sum = 0.0;
    for ranked in ranking["algorithms"].as_array().unwrap() {
        let losses: Vec<f64> = serde_json::from_value(ranked["losses"].clone()).unwrap();
        let curve =
            charts[0].1.curves.iter().find(|curve| ranked["algorithm"] == curve.name).unwrap();
        let [trials, last] = *curve.points.last().unwrap();
        assert_eq!((losses.len(), curve.points[0], trials), (5, [0.0, 1.0], 50.0));
        assert!(last < 1.0 && (last - losses.iter().sum::<f64>() / 5.0).abs() < 1e-9, "{ranked}");
        rank_sum += ranked["mean_rank"].as_f64().unwrap();
    }
    assert!((rank_sum - 6.0).abs() < 1e-9);

    // IOHanalyzer needs every run at every evaluation of its algorithm.
    let csv = fs::read_to_string(bench.path("out/iohanalyzer.csv")).unwrap();
    let mut runs: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for row in csv.lines().skip(1).map(|row| Vec::from_iter(row.split(','))) {
        runs.entry((row[3], row[0])).or_default().push(row[5]);
    }
    assert_eq!(BTreeSet::from_iter(runs.into_values()), [vec!["1", "2", "3", "4", "5"]].into());
    assert!(
        line(&bench, "query out --table leaders --by algorithm --mean loss").ok().contains("nsga2")
    );
}

#[test]
fn methods_are_not_compared_where_the_baseline_loses_nothing() {
    let bench = with_campaign(&format!(
        "{SEARCH}algorithms = ['guided', 'random']\ntrials = 50\n[set]\nfault = []"
    ));
    line(&bench, "evolve study.toml").fails(2, &["no method can gain", "`stack`"]);
}

#[test]
fn each_repetition_of_a_variant_is_a_search_that_can_be_opened_and_continued() {
    let variants = "[{ name = 'a | small one', population = 4 }, { crossover = 'blend', islands.count = 2 }, 'random']";
    let bench = with_campaign(&format!(
        "{SEARCH}algorithm = 'nsga2'\nmutation = 'reset'\ntrials = 50\nrepetitions = 2\nalgorithms = {variants}"
    ));
    let ended = line(&bench, "evolve study.toml --out out --json");
    assert!(ended.stderr.contains("these 6 searches take about"), "{}", ended.stderr);
    let ranking = ended.json();
    assert!(
        fs::read_to_string(bench.path("out/report.md")).unwrap().contains(r"| a \| small one |")
    );

    let about = |name: &str| About::read(&bench.path("out/searches").join(name)).unwrap();
    let [small, second, blend, random] =
        ["a-small-one-1", "a-small-one-2", "crossover-blend-2-islands-1", "random-1"].map(about);
    assert_eq!(small.method.label(), "nsga2, population 4, mutation reset");
    assert_eq!(
        blend.method.label(),
        "nsga2, population 8, crossover blend, mutation reset, 2 islands"
    );
    assert_eq!(random.method.label(), "random, population 8");
    assert!(small.seed == random.seed && small.seed != second.seed && small.date.is_some());

    // It needs neither the campaign nor the other searches.
    let first = ranking["algorithms"][0]["searches"][0].as_str().unwrap();
    fs::rename(bench.path(first), bench.path("alone")).unwrap();
    let answer = fs::read(bench.path("alone/answer.json")).unwrap();
    for file in ["small.toml", "study.toml", "alone/answer.json"] {
        fs::remove_file(bench.path(file)).unwrap();
    }
    assert_eq!(line(&bench, "evolve alone --json").json()["trials_run"], 0);
    assert_eq!(fs::read(bench.path("alone/answer.json")).unwrap(), answer);
    line(&bench, "plot alone").ok();
    line(&bench, "evolve alone --seed 2").fails(2, &["a folder continues its own"]);
    assert_eq!(line(&bench, "evolve out --json").json(), ranking);
}

#[test]
fn a_scenario_has_a_pilot_and_an_analysis_that_leaves_its_answer_as_it_is() {
    let bench = with_campaign("");
    let search = "evolve small.toml --genes health.pause,placement.patience,health.detector --trials 100 --json";
    let pilot = line(&bench, &format!("{search} --pilot")).json();
    assert!(
        pilot["advice"][0]["objective"] == "client_loss"
            && pilot["advice"][0]["loss"].as_f64() > Some(0.0)
    );

    let plain = line(&bench, &format!("{search} --out plain")).json();
    let analyzed = line(&bench, &format!("{search} --out analyzed --analyze")).json();
    assert!(
        plain["verdict"] == "confirmed" && plain["changes"] == analyzed["changes"],
        "{plain:#}"
    );
    let [first, second] =
        ["plain", "analyzed"].map(|out| fs::read(bench.path(out).join("answer.json")).unwrap());
    assert_eq!(first, second);

    let random = &analyzed["baselines"][1];
    assert!(random["name"] == "random search" && random["trials"].as_u64() >= Some(50), "{random}");
    let report = fs::read_to_string(bench.path("analyzed/report.md")).unwrap();
    for heading in ["## Ablation", "## Robustness", "## Sensitivity", "## Is evolution"] {
        assert!(report.contains(heading), "{report}");
    }
}

/// The time to suspect is a sphere function of seven parameters, which all start 0.7 from their best
/// values. With only six of them changed, a seventh of the baseline's loss remains.
#[test]
fn named_algorithms_search_all_parameters_and_beat_uniform_sampling_on_a_sphere() {
    let bench = with_campaign(
        "version = 1\nscenarios = ['small.toml']\nstack = 'sphere.toml'\ngenes = ['script']\n\
         objectives = ['suspicion_mean']\npresets = []\nseeds = { first = 1, most = 2, held_out = 6 }\n\
         [search]\nalgorithms = ['cma-es', 'nsga2', 'random']\nrepetitions = 2\npopulation = 12\n\
         trials = 400",
    );
    bench.write(
        "small.toml",
        "version = 1\nrun = { duration = '5s', warmup = '0s' }\ncluster.nodes = 2\n\
         service = [{ name = 'api', replicas = 1, nodes = [0] }]\n\
         load = [{ service = 'api', arrivals = '1/s' }]\n\
         fault = [{ kind = 'crash', at = '1s', target.node = 1 }]",
    );
    let mut parameters = String::new();
    let mut sum = "0.2".to_owned();
    for name in 'a'..='g' {
        parameters += &format!("const {name} = parameter(1.0, 0.0, 1.0, \"A coordinate.\");\n");
        sum += &format!(" + pow({name} - 0.3, 2)");
    }
    bench.write("sphere.rhai", &format!("{parameters}fn suspect_after(beat) {{ {sum} }}"));
    bench.write("sphere.toml", "script.file = 'sphere.rhai'");

    let ranking = line(&bench, "evolve study.toml --json").json();
    let [cma, nsga, uniform] = ["cma-es", "nsga2", "random"].map(|name| {
        let mut all = ranking["algorithms"].as_array().unwrap().iter();
        let losses = &all.find(|ranked| ranked["algorithm"] == name).unwrap()["losses"];
        (losses[0].as_f64().unwrap() + losses[1].as_f64().unwrap()) / 2.0
    });
    assert!(cma.max(nsga) < uniform && uniform < 1.0 / 7.0, "{ranking:#}");
}

#[test]
fn a_comparison_of_algorithms_that_would_be_unfair_is_refused() {
    for (keys, message) in [
        ("algorithms = ['guided', 'random']\ntrials = 35", "set search.trials to at least 36"),
        ("algorithms = ['guided', 'random']\ntrials = 99\npatience = 2", "is for a single search"),
        ("algorithms = ['guided', 'guided']\ntrials = 99", "appears twice"),
        ("repetitions = 3", "only `algorithms` are repeated"),
    ] {
        line(&with_campaign(&format!("{SEARCH}{keys}")), "evolve study.toml")
            .fails(2, &[message, "study.toml:8"]);
    }
}

#[test]
fn operator_rates_islands_and_phases_are_reported_only_where_they_are_used() {
    let all =
        "[islands]\ncount = 2\n[[phase]]\ngeneration = 3\nset = { 'load.users.arrivals' = '40/s' }";
    for mechanisms in ["", all] {
        let bench = with_campaign(&format!("{SEARCH}generations = 4\n{mechanisms}"));
        line(&bench, "evolve study.toml --out out --no-stress").ok();
        let report = fs::read_to_string(bench.path("out/report.md")).unwrap();
        for (plot, words) in [
            ("operators.svg", "operator rates ended at"),
            ("islands.svg", "of the 2 islands"),
            ("conditions.svg", "Conditions changed in generation 3"),
        ] {
            let is_shown = [
                report.contains(plot),
                report.contains(words),
                bench.path("out").join(plot).exists(),
            ];
            assert_eq!(is_shown, [!mechanisms.is_empty(); 3], "{plot}: {report}");
        }
    }
}
