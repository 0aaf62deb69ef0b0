//! Harm: a search does not recommend it, and a comparison names it.

use super::Bench;

/// Only a timeout below the users' deadline helps against the hang, and it cuts slow calls.
const HANGS: &str = r#"version = 1
stack = "stack.toml"
run = { duration = "20s", warmup = "1s", running = true }
cluster.nodes = 3
service = [{ name = "web", replicas = 3, work = "1ms", wait = "30ms", workers = 100 }]
load = [{ service = "web", arrivals = "20/s", timeout = "400ms" }]
fault = [{ kind = "hang", at = "3s", for = "14s", target = { service = "web", replica = "random" } }]
"#;

fn bench() -> Bench {
    let bench = Bench::new();
    bench.write("hangs.toml", HANGS);
    bench.write("stack.toml", "extends = 'istio'\nretry.timeouts = true\n");
    bench
}

#[test]
fn a_harmful_winner_is_only_a_second_answer_which_point_takes_with_its_warning() {
    let bench = bench();
    let search =
        ["evolve", "hangs.toml", "--genes", "timeout", "--trials", "200", "--out", "out", "--json"];
    let answer = bench.hms(&search).json();
    assert_eq!(answer["verdict"], "nothing_found");
    let offered = &answer["front"][0];
    assert!(offered["chosen"] == false && offered["setback"]["severity"] == "harm", "{offered}");
    bench.hms(&["export", "out", "--to", "istio"]).fails(2, &["no confirmed change"]);

    let picked = bench.hms(&["evolve", "out", "--point", "1", "--json"]).json();
    assert_eq!(picked["verdict"], "confirmed_with_warnings");
    assert!(picked["warnings"].to_string().contains("delayed"), "{}", picked["warnings"]);

    // The estimates of the further figures are those of the means beside them.
    assert_eq!(picked["improvements"]["client_loss"], picked["error_rate_improvement"]);
    let [before, after] = ["baseline", "optimized"]
        .map(|side| picked["conditions"][0][side]["attempts_per_request"].as_f64().unwrap());
    let gain = &picked["improvements"]["attempts_per_request"];
    let [estimate, low, high] = ["estimate", "low", "high"].map(|key| gain[key].as_f64().unwrap());
    assert!(
        (estimate - (1.0 - after / before)).abs() < 1e-9 && low < estimate && estimate < high,
        "{gain}"
    );

    let continued = bench.hms(&["evolve", "out", "--json"]).json();
    assert_eq!(continued["verdict"], picked["verdict"], "the picked point stays");
    assert!(continued["out"] == picked["out"] && continued["trials_run"] == 0, "{continued}");

    let export = bench.hms(&["export", "out", "--to", "istio", "--json"]).json();
    assert!(export["text"].as_str().unwrap().contains("perTryTimeout"));
    assert!(export["warnings"].to_string().contains("delayed"), "{}", export["warnings"]);
}

#[test]
fn a_comparison_names_harm_in_one_direction_only() {
    let bench = bench();
    bench.write(
        "short.toml",
        "extends = 'stack.toml'\noverride = [{ to = 'web', timeout = '150ms' }]\n",
    );
    let setbacks = |first: &str, second: &str| {
        let line = ["compare", "hangs.toml", "--stack", first, "--stack", second, "--json"];
        bench.hms(&line).json()["setbacks"].clone()
    };
    assert_eq!(setbacks("stack.toml", "short.toml"), serde_json::json!([]));
    let found = &setbacks("short.toml", "stack.toml")[0];
    assert!(found["severity"] == "harm" && found["is_significant"] == true, "{found}");
}
