//! Conditions change while a search runs, and the search adapts.

use std::fs;

use super::Bench;
use super::searching::{bytes, search};
use crate::{Baselines, GENERATIONS, HISTORY, Opening};

/// One host of six goes down every few seconds, on a near network.
const NEAR: &str = r#"version = 1
name = "near"
[run]
duration = "30s"
warmup = "2s"
[cluster]
nodes = 6
[cluster.host]
boot = "1s"
[network]
latency = { kind = "lognormal", median = "0.5ms", sigma = 0.3 }
[[service]]
name = "api"
replicas = 3
[[load]]
name = "users"
service = "api"
arrivals = "5/s"
timeout = "2s"
[[fault]]
kind = "crash"
every = { kind = "uniform", low = "4s", high = "8s" }
for = "2s"
target = { nodes = [0, 1, 2, 3, 4, 5] }
"#;

/// Early in the search the network becomes distant and unsteady: timeouts that were patient before
/// are too short then.
const FOLLOWED: &str = r#"version = 1
scenarios = ["near.toml"]
genes = ["health.heartbeat", "health.timeout", "health.pause_guard"]
objectives = ["cost"]
unconstrained = ["state_lost", "started_twice", "cascades", "degraded", "client_loss"]
presets = []
stack = "stack.toml"
reach = 30
[cost]
detection_p99 = 1
false_positives = 0.002
[[phase]]
generation = 4
set = { "network.latency" = { kind = "lognormal", median = "150ms", sigma = 0.8 } }
[search]
population = 12
generations = 14
[seeds]
first = 2
most = 2
validation = 2
held_out = 4
"#;

fn bench(campaign: &str) -> Bench {
    let bench = Bench::new(campaign);
    fs::write(bench.path("near.toml"), NEAR).unwrap();
    fs::write(
        bench.path("stack.toml"),
        "[health]\ndetector = \"timeout\"\nheartbeat = \"100ms\"\ntimeout = \"500ms\"\n",
    )
    .unwrap();
    bench
}

#[test]
fn a_search_goes_through_a_change_with_its_best_preset_there_and_resumes() {
    let short = FOLLOWED
        .replace("generations = 14", "generations = 3")
        .replace("generation = 4", "generation = 2")
        .replace("population = 12", "population = 4")
        .replace("presets = []", "name = 'short'\npresets = ['fast.toml', 'slow.toml']");
    let bench = bench(&short);
    for (name, timeout) in [("fast.toml", "250ms"), ("slow.toml", "1500ms")] {
        fs::write(
            bench.path(name),
            format!("extends = 'stack.toml'\nhealth.timeout = '{timeout}'"),
        )
        .unwrap();
    }
    bench.search(&[]);
    let mut rows =
        bench.column(HISTORY, "generation").into_iter().zip(bench.column(HISTORY, "phase"));
    assert!(rows.all(|(generation, phase)| (generation >= 2.0) == (phase == 1.0)));
    assert_eq!(bench.table(GENERATIONS).text("preset").unwrap(), ["fast", "fast", "slow", "slow"]);
    let out = bench.path("stopped");
    let trials = bench.column(GENERATIONS, "trials")[2] as usize;
    search(&bench.campaign(), &out, Opening::New, 1, trials - 10).unwrap_err();
    search(&bench.campaign(), &out, Opening::Resume, 2, usize::MAX).unwrap();
    assert!(bytes(&out) == bytes(&bench.path("out")));
    // The verdict is about the last phase, even if the trials run out before it.
    bench.search(&[("generation = 2", "generation = 3"), ("[search]", "[search]\ntrials = 1")]);
    assert_eq!(bench.table(GENERATIONS).text("preset").unwrap(), ["fast", "fast", "slow"]);
}

#[test]
fn phases_come_in_their_order_and_within_the_search() {
    for (from, to, part) in [
        ("generation = 4", "generation = 15", "after the end of the search"),
        ("[search]", "[[phase]]\ngeneration = 4\nset = {}\n[search]", "not after generation 4"),
        ("\"network.latency\"", "\"network.latnecy\"", "latnecy"),
        ("generation = 4", "generation = 0", "generation"),
    ] {
        let bench = bench(&FOLLOWED.replacen(from, to, 1));
        let error = crate::campaign::load(&bench.path("campaign.toml")).unwrap_err().to_string();
        assert!(error.contains(part), "no `{part}` in:\n{error}");
    }
}

#[test]
#[ignore = "long"]
fn a_search_wins_back_most_of_what_a_change_cost_within_ten_generations() {
    let bench = bench(FOLLOWED);
    let analysis = bench.analyze(Baselines::Nothing).study.unwrap().analysis.unwrap();
    let change = &analysis.adaptation[1];
    let before = change.before.unwrap();
    let optimum = change.bests.iter().flatten().copied().fold(change.fresh.unwrap(), f64::min);

    assert!(before > 1.5 * optimum, "the change matters: {change:?}");
    let best = change.bests.iter().take(10).flatten().copied().fold(before, f64::min);
    assert!(before - best >= 0.8 * (before - optimum), "{change:?}");
    let report = fs::read_to_string(bench.path("out/report.md")).unwrap();
    assert!(report.contains("## Changes of the conditions"), "{report}");
}
