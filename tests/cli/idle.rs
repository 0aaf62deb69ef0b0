//! What a user has written and cannot have its effect is named, and what is pushed has its effect.

use hms_inputs::built_in::FILES;
use hms_inputs::effects::warnings;
use hms_inputs::input_files::built_in_stacks;
use hms_inputs::{Inputs, Paths};
use hms_machine::Seed;
use hms_trial::Detail;

use super::Bench;
use super::studies::line;

const SHOP: &str = r#"
version = 1
run = { duration = "20s", warmup = "3s" }
cluster = { zones = 3, nodes = 3 }
service = [{ name = "api", replicas = 3 }]
load = [{ name = "users", service = "api", arrivals = "20/s", timeout = "10s" }]
"#;

fn pushing(settings: &[&str]) -> Bench {
    let push = |(second, set): (u32, &&str)| {
        format!("[[fault]]\nkind = \"push\"\nat = \"{second}s\"\nset = {{ {set} }}\n")
    };
    let bench = Bench::new();
    bench.write(
        "shop.toml",
        &format!("{SHOP}{}", (5..).zip(settings).map(push).collect::<String>()),
    );
    bench
}

/// Asserts that a check, a run and a sweep all give a warning.
fn assert_warned(bench: &Bench, warning: &str) {
    bench.write("study.toml", "version = 1\nscenario = \"shop.toml\"\nreplicates = 2");
    for command in ["check shop.toml", "check study.toml", "run shop.toml", "sweep study.toml"] {
        let ended = line(bench, command);
        let text = format!("{} {}", ended.ok(), ended.stderr);
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(warning), "{command}: {text}");
    }
}

#[test]
fn a_push_that_every_run_refuses_is_named_and_counted() {
    let bench = pushing(&["retry.attempts = 12"]);
    assert_warned(&bench, "every run refuses the push");
    let swept = line(&bench, "sweep study.toml");
    assert!(swept.ok().contains("pushes were refused: 2 in 2 runs"), "{}", swept.stdout);
    assert!(line(&bench, "export latest --table changes").ok().contains("retry.attempts"));

    for (set, cause) in [
        ("retry.atempts = 2", "retry.atempts"),
        ("breaker.open = \"10min\"", "breaker.open_max"),
        ("health.mode = \"swim\"", "when a host boots"),
    ] {
        let checked = line(&pushing(&[set]), "check shop.toml");
        assert!(checked.ok().contains("refuses") && checked.stdout.contains(cause), "{set}");
    }

    let prepared = pushing(&["breaker.open_max = \"10min\"", "breaker.open = \"10min\""]);
    assert!(!line(&prepared, "check shop.toml").ok().contains("warning"));
}

#[test]
fn a_route_that_no_alert_can_match_is_named() {
    let bench = Bench::new();
    bench.write("shop.toml", &format!("stack = \"routes.toml\"{SHOP}"));
    let routes =
        "alerts.route = [{ receiver = 'pager', subject = 'service' }, { receiver = 'chat' }]";

    bench.write("routes.toml", routes);
    assert_warned(&bench, "no alert can match the route to \"pager\": it needs metrics.enabled");
    bench.write("routes.toml", &format!("metrics.enabled = true\n{routes}"));
    assert!(!line(&bench, "check shop.toml routes.toml").ok().contains("warning"));

    bench.write("routes.toml", &format!("extends = 'kubernetes'\n{routes}"));
    assert!(line(&bench, "check routes.toml").ok().contains("\"chat\": it needs alerts.enabled"));
    bench.write("routes.toml", "alerts.route = [{ receiver = 'chat' }, { receiver = 'pager' }]");
    assert!(line(&bench, "check routes.toml").ok().contains("\"chat\" comes first"));
}

#[test]
fn a_stated_timeout_that_the_stack_replaces_is_named_with_both_values() {
    let bench = Bench::new();
    bench.write("shop.toml", &format!("stack = \"istio-retries\"{SHOP}"));
    assert_warned(&bench, "users → api has 2s, not 10s");

    bench.write(
        "own.toml",
        "extends = 'istio-retries'\noverride = [{ to = 'api', timeout = '8s' }]",
    );
    assert!(!line(&bench, "run shop.toml --stack own.toml").stderr.contains("warning"));
}

#[test]
fn no_built_in_scenario_has_anything_that_cannot_act() {
    let folder = tempfile::tempdir().unwrap();
    hms_inputs::built_in::unpack(folder.path()).unwrap();
    let is_scenario = |path: &&str| path.contains("/scenarios/") && path.ends_with(".toml");

    let mut checked = 0;
    for path in FILES.iter().map(|(path, _)| *path).filter(is_scenario) {
        let paths = Paths { scenario: &folder.path().join(path), stack: None, overrides: &[] };
        // Some replay data that the user imports first.
        let Ok(inputs) = Inputs::load(&paths, Seed(1), Detail::Changes) else { continue };
        assert_eq!(warnings::of_inputs(&inputs), [""; 0], "{path}");
        checked += 1;
    }
    assert!(checked > 30, "{checked}");
}

#[test]
fn every_built_in_stack_can_be_extended_and_named_in_a_scenario() {
    let bench = Bench::new();
    let listed = line(&bench, "init --list");
    for (name, _) in built_in_stacks() {
        bench.write("mine.toml", &format!("version = 1\nextends = \"{name}\""));
        line(&bench, "check mine.toml").ok();
        assert!(listed.ok().contains(name));
    }
    let files =
        FILES.iter().filter(|(path, _)| path.contains("/stacks/") && path.ends_with(".toml"));
    assert_eq!(built_in_stacks().count(), files.count());

    bench.write("shop.toml", &format!("stack = \"etcd\"{SHOP}"));
    line(&bench, "check shop.toml").ok();
}

/// The error rate of a scenario whose first fault is a push of nothing: with a setting in that push,
/// in the stack, and nowhere.
fn pushed_installed_and_absent(scenario: &str, setting: &str) -> [f64; 3] {
    let bench = Bench::new();
    bench.write("mine.toml", scenario);
    let pushed = format!("--set fault[0].set={{{setting}}}");
    [pushed, format!("--set stack.{setting}"), "--seed 1".to_owned()].map(|flag| {
        let found = line(&bench, &format!("run mine.toml --force --json {flag}")).json();
        found["objectives"]["client_loss"]["value"].as_f64().unwrap_or_else(|| panic!("{found:#}"))
    })
}

#[test]
fn a_pushed_grace_period_evicts_as_soon_as_an_installed_one() {
    let [pushed, installed, absent] = pushed_installed_and_absent(
        r#"version = 1
stack = "kubernetes"
run = { duration = "420s", warmup = "15s", running = true }
cluster = { nodes = 4 }
service = [{ name = "api" }]
load = [{ service = "api", arrivals = "5/s" }]
fault = [
  { kind = "push", at = "4s", set = { retry.jitter = 0.3 } },
  { kind = "crash", at = "20s", target = { node = 0 } },
]"#,
        "endpoints.node_grace=\"12s\"",
    );
    assert!((pushed - installed).abs() < 0.005 && absent > pushed + 0.05, "{pushed} {installed}");
}

#[test]
fn servers_go_on_with_abandoned_requests_once_a_push_has_switched_their_shedding_off() {
    let bench = Bench::new();
    bench.write(
        "mine.toml",
        r#"version = 1
run = { duration = "30s", warmup = "15s", running = true }
cluster = { nodes = 3 }
service = [
  { name = "web", workers = 64, call = [{ service = "db", count = 3, timeout = "5s" }] },
  { name = "db", workers = 64, wait = "400ms" },
]
load = [{ service = "web", arrivals = "5/s", timeout = "200ms", retries = 0 }]
fault = [{ kind = "push", at = "2s", set = { retry.jitter = 0.3 } }]"#,
    );
    let plain = "--set stack.rollout.staged=false --set stack.rollout.rehearsal=false";
    let flags = ["fault[0].set={shedding.enabled=false}", "stack.shedding.enabled=false", "name=x"];
    let [pushed, installed, absent] = flags.map(|flag| {
        let found =
            line(&bench, &format!("run mine.toml --force --json {plain} --set {flag}")).json();
        found["objectives"]["wasted_work"]["value"].as_f64().unwrap()
    });
    assert!(
        (pushed - installed).abs() < 0.01 && (absent - installed).abs() > 0.1,
        "{pushed} {installed} {absent}"
    );
}
