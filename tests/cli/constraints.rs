//! Constraints come before objectives: in the ranking, the verdict and a comparison of methods.

use std::fs;

use super::Bench;
use super::published::{campaign, table, with_figures};
use super::studies::line;

/// By Erlang's loss formula, one replica fails 28.6 % of the requests, two 5.4 %, and three 0.7 %.
const DESK: &str = r#"version = 1
name = "desk"
run = { duration = "30s", warmup = "2s", running = true }
cluster = { nodes = 2 }
service = [{ name = "api", replicas = 1, workers = 1, queue = 0, work = "10us", wait = { kind = "exponential", mean = "20ms" } }]
load = [{ name = "users", service = "api", arrivals = "20/s" }]
"#;

#[test]
fn the_fewest_replicas_that_meet_a_constraint_are_recommended() {
    let bench = Bench::new();
    bench.write("desk.toml", DESK);
    bench.write("least.toml", "extends = 'off'\nbalancing.choice = 'least_outstanding'");
    for (limit, search, replicas) in
        [(0.04, "", 3), (0.1, "", 2), (0.04, "algorithm = 'random'\nas_published = true", 3)]
    {
        let campaign = format!(
            "version = 1\nscenarios = ['desk.toml']\nstack = 'least.toml'\npresets = []\n\
             genes = ['replicas']\nobjectives = ['replica_seconds']\n\
             constraints = ['client_loss <= {limit}']\n[search]\npopulation = 8\ngenerations = 5\n{search}"
        );
        bench.write("fewest.toml", &campaign);
        let ended = line(&bench, "evolve fewest.toml --no-stress --out out --fresh");
        assert!(ended.ok().contains("the changes mend that"), "{}", ended.ok());
        let recommended = fs::read_to_string(bench.path("out/best/recommended.toml")).unwrap();
        assert!(recommended.contains(&format!("replicas = {replicas}")), "{recommended}");
    }
}

#[test]
fn if_no_candidate_is_feasible_the_nearest_is_shown_and_nothing_is_recommended() {
    let bench = with_figures(["1.0 + a", "2.0 - a"]);
    let top = "objectives = ['script.first']\nconstraints = ['script.second <= 0.5']";
    let command = campaign(&bench, top, "population = 8\ngenerations = 8");
    assert_eq!(line(&bench, command).json()["answer"]["verdict"], "infeasible");

    let read =
        |name: &str| fs::read_to_string(bench.path(&format!("out/best/{name}.toml"))).unwrap();
    assert!(read("candidate").contains("script.a = 1"), "{}", read("candidate"));
    assert!(
        read("recommended").contains("Infeasible") && !read("recommended").contains("script.a =")
    );
}

#[test]
fn a_winner_that_misses_a_constraint_ranks_behind_one_that_keeps_it() {
    let bench = with_figures(["1.0 + a + b + c", "3.1 - a - b - c"]);
    let top = "objectives = ['script.first']\nconstraints = ['script.second <= 0.75']";
    let keys = "algorithms = ['guided', 'random']\npopulation = 8\ntrials = 150\nrepetitions = 4";
    let ranking = line(&bench, campaign(&bench, top, keys)).json();

    // The second figure is 4.1 less the first, so a loss of 3.35 or more keeps the constraint.
    let algorithms = ranking["algorithms"].as_array().unwrap();
    let losses =
        |at: usize| serde_json::from_value::<Vec<f64>>(algorithms[at]["losses"].clone()).unwrap();
    let keeps = |loss: &f64| *loss >= 3.35;
    let fitness = |loss: &f64| if keeps(loss) { *loss } else { 100.0 - loss };
    for (at, ranked) in algorithms.iter().enumerate() {
        assert_eq!(ranked["feasible"], losses(at).into_iter().filter(keeps).count());
    }
    let rank = |(own, other): (&f64, &f64)| match fitness(own) - fitness(other) {
        1e-9.. => 2.0,
        -1e-9.. => 1.5,
        _ => 1.0,
    };
    let mean_rank = losses(0).iter().zip(&losses(1)).map(rank).sum::<f64>() / 4.0;
    assert_eq!(algorithms[0]["mean_rank"], mean_rank, "{ranking}");
    assert!(table(&bench, "leaders").number("feasible").unwrap().contains(&0.0));
    assert!(!losses(0).iter().chain(&losses(1)).all(keeps), "no winner misses it: {ranking}");
}

#[test]
fn a_candidate_does_not_keep_a_constraint_by_lacking_its_figure() {
    let bench = with_figures(["2.0 - a", "1.0 + a"]);
    let script = fs::read_to_string(bench.path("known.rhai")).unwrap();
    let with_gap =
        script.replace("record(second, 1.0 + a);", "if a < 0.85 { record(second, 1.0 + a); }");
    bench.write("known.rhai", &with_gap);
    let top = "objectives = ['script.first']\nconstraints = ['script.second <= 1.35']";
    line(&bench, campaign(&bench, top, "algorithm = 'nsga2'\ngenerations = 4")).ok();
    assert_eq!(table(&bench, "front").number("script.a").unwrap()[0], 0.3);
}

#[test]
fn a_probability_is_mended_by_fewer_seeds_that_break_the_limit_whatever_the_mean() {
    let bench =
        with_figures(["1.0 + a", "if a > 0.5 { 4.0 } else if random() < 0.4 { 6.0 } else { 0.0 }"]);
    let scenario = fs::read_to_string(bench.path("tiny.toml")).unwrap();
    bench.write("tiny.toml", &scenario.replace("3/s", "1/s"));
    let top = "objectives = ['script.first']\nconstraints = ['P(script.second <= 5) >= 0.9']\nseeds.first = 10";
    let found = line(&bench, campaign(&bench, top, "population = 8\ngenerations = 4")).json();
    assert_eq!(found["recommended"]["name"], "knee", "{found}");
}

/// On the first search seeds, chance carries the errors of a short heartbeat beyond their interval.
#[test]
fn noise_in_the_error_rate_holds_no_point_of_a_front_back() {
    let bench = Bench::new();
    bench.write(
        "bursts.toml",
        "version = 1\nname = 'bursts'\nrun = { duration = '60s', warmup = '5s', running = true }\n\
         cluster.nodes = 4\nservice = [{ name = 'api', replicas = 4 }]\n\
         network.loss = { kind = 'gilbert_elliott', enter = 0.03, leave = 0.3, bad = 0.8 }\n\
         load = [{ name = 'users', service = 'api', arrivals = '2/s' }]\n\
         fault = [{ kind = 'crash', at = '30s', for = '20s' }]",
    );
    let search =
        "evolve bursts.toml --genes health --objective time_to_detect --objective false_alarms";
    let found = line(&bench, &format!("{search} --trials 400 --no-stress --json")).json();

    // A heartbeat of 25 ms with a pause of 200 ms halves the time, with a fifth fewer alarms.
    let share = |point: &serde_json::Value, at: usize| {
        point["values"][at].as_f64().unwrap() / found["front_baseline"][at].as_f64().unwrap()
    };
    let mut points = found["front"].as_array().unwrap().iter();
    assert!(
        points.any(|point| share(point, 0) < 0.65 && share(point, 1) < 0.9),
        "{}",
        found["front"]
    );
}

#[test]
fn a_rise_of_errors_that_fresh_seeds_confirm_rejects_a_candidate() {
    let bench = with_figures(["2.0 - a", "1.0"]);
    let script = fs::read_to_string(bench.path("known.rhai")).unwrap();
    let refusing = "random() > if a > 0.55 { 0.3 } else { 0.1 } }";
    bench.write("known.rhai", &script.replace("true }", refusing));
    let scenario = fs::read_to_string(bench.path("tiny.toml")).unwrap();
    bench.write("tiny.toml", &scenario.replace("3/s", "20/s"));
    let top = "objectives = ['script.first']\ngenes = ['script.a']\nseeds.first = 10";
    line(&bench, campaign(&bench, top, "algorithm = 'random'\npopulation = 10")).ok();

    assert_eq!(table(&bench, "front").number("script.a").unwrap()[0], 0.5);
    let trials = table(&bench, "trials");
    let mut rows = trials.text("sample").unwrap().iter().zip(trials.text("overrides").unwrap());
    assert!(rows.any(|(sample, changes)| sample == "other" && changes.contains("a = 1")));
}
