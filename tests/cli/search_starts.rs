//! What a search of an import knows before its first trial: groups of services, and second replicas.

use serde_json::Value;

use super::Bench;

/// Five services in a row of calls, each with so many replicas, and a database.
fn shop(bench: &Bench, replicas: u32, episodes: &str) {
    let mut text = format!(
        r#"version = 1
name = "shop"
stack = "shop.stack.toml"
run = {{ duration = "43s", warmup = "3s", running = true }}
cluster = {{ nodes = 3 }}
load = [{{ service = "s1", arrivals = "4/s", timeout = "2s" }}]
episodes = {{ {episodes} }}
"#
    );
    for number in 1..=5 {
        let callee = if number < 5 { format!("s{}", number + 1) } else { "db".to_owned() };
        text += &format!(
            "[[service]]\nname = 's{number}'\nreplicas = {replicas}\nworkers = 50\nstartup = '5s'\n\
             call = [{{ service = '{callee}', timeout = '2s' }}]\n"
        );
    }
    bench.write(
        "shop.toml",
        &(text + "[[service]]\nname = 'db'\nprotocol = 'tcp'\nexternal = false\n"),
    );
    let stack = r#"extends = ["kubernetes", "istio"]
override = [
  { service = "s2", probes = { readiness_period_seconds = 20 } },
  { to = "s3", retry = { attempts = 5 } },
]"#;
    bench.write("shop.stack.toml", stack);
}

const SHORT: [&str; 7] = ["evolve", "shop.toml", "--trials", "40", "--no-stress", "--out", "out"];

#[test]
fn services_whose_values_differ_still_have_one_gene() {
    let bench = Bench::new();
    shop(&bench, 2, "hang = 1");
    let plan = bench.hms(&["evolve", "shop.toml", "--dry-run", "--json"]).json();
    let widest = |setting: &str| {
        let gene =
            plan["genes"].as_array().unwrap().iter().rfind(|gene| gene["setting"] == setting);
        ["place", "baseline"].map(|key| gene.unwrap()[key].as_str().unwrap().to_owned())
    };
    assert_eq!(widest("probes.readiness_period_seconds"), ["6 services", "between 10 and 20"]);
    assert_eq!(widest("retry.attempts"), ["calls to 5 services", "between 3 and 5"]);
}

#[test]
fn replicas_that_bring_the_gain_are_a_confirmed_second_answer_that_can_be_exported() {
    let bench = Bench::new();
    shop(&bench, 1, "down = 1");
    let ended = bench.hms(&[&SHORT[..], &["--genes", "balancing"]].concat());
    let text = ended.ok().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(!text.contains("Keep your settings"), "{text}");
    // A second pod of the database would not have its data.
    assert!(
        text.contains("5 more pods, on top of 6: a second replica of s1, s2, s3, s4, s5."),
        "{text}"
    );
    assert!(ended.stderr.contains("hms evolve out --point 1"), "{}", ended.stderr);
    let stored: Value =
        serde_json::from_slice(&std::fs::read(bench.path("out/answer.json")).unwrap()).unwrap();
    assert_eq!(stored["changes"], Value::Array(Vec::new()), "no replicas unasked");
    let offered = &stored["front"][0]["second_replicas"]["outcome"];
    assert_eq!(offered["finding"], "confirmed");

    let export = ["export", "out", "--to", "kubernetes"];
    bench.hms(&export).fails(2, &["hms evolve out --point 1"]);
    let taken = bench.hms(&["evolve", "out", "--point", "1", "--json"]).json();
    assert_eq!((&taken["verdict"], &taken["objectives"][0]), (&"confirmed".into(), offered));
    assert_eq!(bench.hms(&export).ok().matches("replicas: 2").count(), 5);
}

#[test]
fn replicas_that_are_asked_for_are_recommended_for_all_single_services_at_once() {
    let bench = Bench::new();
    shop(&bench, 1, "down = 1");
    let answer = bench.hms(&[&SHORT[..], &["--genes", "replicas", "--json"]].concat()).json();
    assert_eq!(answer["verdict"], "confirmed", "{answer:#}");
    assert_eq!(answer["changes"][0]["text"], "5 services: replicas 1 → 2", "{answer:#}");
}

#[test]
fn a_budget_that_is_too_small_says_so_before_the_first_trial_and_names_one_that_is_not() {
    let bench = Bench::new();
    bench.write("calm.toml", "version = 1\nrun = { duration = '5s', warmup = '1s' }\ncluster = { nodes = 1 }\nservice = [{ name = 'web' }]\nload = [{ service = 'web', arrivals = '5/s' }]");
    // The first trials show that nothing fails, and end the command.
    let ended = |trials| bench.hms(&["evolve", "calm.toml", "--trials", trials]);
    ended("20").fails(2, &["a budget of 20 trials is too small", "at least 100."]);
    assert!(!ended("100").stderr.contains("too small"));
}
