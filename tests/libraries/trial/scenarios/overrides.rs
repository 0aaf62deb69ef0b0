//! Overrides act on their own calls and services, and on nothing else.

use std::sync::Arc;

use hms_machine::{Duration, Seed};
use hms_scenario::model::Scenario;
use hms_stack::{Configuration, Value, document};
use hms_trial::settings::{self, Scope};
use hms_trial::{Outcome, Trial, parse_stack};

/// `web` and `batch` run on one node, and both call `db`. The loads are numbered as in [`failed`].
const SCENARIO: &str = r#"
version = 1
name = "shop"
run = { duration = "16s", warmup = "6s" }
cluster.nodes = 4

[[service]]
name = "web"
nodes = [0]
replicas = 1
call = [{ service = "db", operation = "read", timeout = "200ms", retries = 0 }]

[[service]]
name = "batch"
nodes = [0]
replicas = 1
call = [{ service = "db", operation = "read", timeout = "200ms", retries = 0, backoff = { base = "5ms" } }]

[[service]]
name = "db"
replicas = 2
workers = 32
operation = [{ name = "read", wait = "20ms", errors = 0.1 }, { name = "write", wait = "20ms", errors = 0.1 }]

[[load]]
name = "shoppers"
service = "web"
arrivals = "40/s"
timeout = "1s"
retries = 0

[[load]]
name = "jobs"
service = "batch"
arrivals = "40/s"
timeout = "1s"
retries = 0

[[load]]
name = "admins"
service = "db"
mix = { read = 0.5, write = 0.5 }
arrivals = "40/s"
timeout = "1s"
retries = 0
"#;

/// Callers that do nothing but retry.
const PLAIN: &str = "breaker.enabled = false\noutlier.enabled = false\nhedge.enabled = false\n\
    throttle.enabled = false\nconcurrency.enabled = false\nretry_budget.enabled = false\n\
    checks.enabled = false\nfallback.enabled = false\nretry.attempts = 2\n";

fn scenario(faults: &str) -> Arc<Scenario> {
    let text = format!("{SCENARIO}{faults}");
    let parsed = hms_scenario::parse(&text, &|_| Err("none".to_owned()));
    Arc::new(
        parsed
            .unwrap_or_else(|problems| panic!("{}", problems[0].render("scenario.toml", &text)))
            .scenario,
    )
}

fn stack(text: &str) -> Configuration {
    parse_stack(text)
        .unwrap_or_else(|problems| panic!("{}", problems[0].render("stack.toml", text)))
}

fn run_with(scenario: &Arc<Scenario>, stack: Configuration) -> Outcome {
    assert_eq!(settings::check(scenario, &stack), Ok(()));
    Trial::new(Arc::clone(scenario), stack, Seed(7)).run().expect("the run ends by itself")
}

/// Error rates of shoppers, jobs and admins.
fn failed(faults: &str, text: &str) -> [f64; 3] {
    let outcome = run_with(&scenario(faults), stack(&format!("{PLAIN}{text}")));
    [0, 1, 2]
        .map(|load| outcome.recorder.loads[load].requests)
        .map(|requests| requests.failed as f64 / requests.started as f64)
}

fn calls(from: &str, to: &str) -> Scope {
    Scope::Calls { from: Some(from.to_owned()), to: Some(to.to_owned()), operation: None }
}

#[test]
fn a_harmful_setting_of_one_call_fails_that_call_and_no_other() {
    let plain = failed("", "");
    assert!(plain.iter().all(|rate| (0.05..0.15).contains(rate)), "{plain:?}");
    for setting in [
        "timeout = \"5ms\"",
        "deadline = \"5ms\"",
        "bulkhead.caller = 1",
        "rate_limit = { enabled = true, rate = 5, burst = 1 }",
        "breaker = { enabled = true, consecutive = 1, open = \"20s\", open_max = \"20s\", \
         admitted_least = 0.0 }",
        "connections = { enabled = true, per_service = 1, queue = 0 }",
        "passive_check.enabled = true\nbalancing.fail_open = false",
    ] {
        let changed = failed("", &format!("[[override]]\nfrom = \"web\"\nto = \"db\"\n{setting}"));
        assert!(changed[0] > plain[0] + 0.05, "{setting}: {changed:?}");
        assert_eq!(changed[1..], plain[1..], "{setting}");
    }
}

#[test]
fn an_override_of_attempts_decides_over_the_scenario_and_the_stack() {
    let faults =
        "[[fault]]\nkind = \"errors\"\ntarget.service = \"db\"\nshare = 0.5\nat = \"5s\"\n";
    let rate = |attempts: u32| {
        failed(faults, &format!("[[override]]\nfrom = \"batch\"\nretry.attempts = {attempts}"))
    };
    let (one, two, six) = (rate(1), rate(2), rate(6));
    // An attempt fails with a chance of 0.55.
    assert!(
        one[1] > 0.45 && (0.22..0.38).contains(&two[1]) && six[1] < 0.08,
        "{one:?} {two:?} {six:?}"
    );
    assert_eq!([one[0], one[2]], [six[0], six[2]]);
}

#[test]
fn an_override_of_the_backoff_wins_over_the_stated_backoff() {
    let retrying = "[[override]]\nfrom = \"batch\"\ndeadline = \"150ms\"\nretry.attempts = 2\n\
        retry.jitter = 0.0\n";
    // The longer backoff leaves no time for the second attempt.
    let (stated, longer) =
        (failed("", retrying), failed("", &format!("{retrying}retry.pause = \"500ms\"")));
    assert!(stated[1] < 0.03 && longer[1] > 0.05, "{stated:?} {longer:?}");
}

#[test]
fn an_override_of_an_operation_leaves_the_other_operations_of_a_load_alone() {
    let plain = failed("", "");
    for setting in [
        "timeout = \"5ms\"",
        "rate_limit = { enabled = true, rate = 1, burst = 1 }\nretry.denials = false",
    ] {
        let changed = failed("", &format!("[[override]]\noperation = \"write\"\n{setting}"));
        assert!((0.45..0.65).contains(&changed[2]), "{setting}: {changed:?}");
        assert_eq!(changed[..2], plain[..2], "{setting}");
    }
}

#[test]
fn a_setting_of_one_service_acts_on_its_replicas_and_not_on_their_neighbours() {
    let (plain, limited) =
        (failed("", ""), failed("", "[[override]]\nservice = \"web\"\nbulkhead.agent = 1"));
    assert!(limited[0] > plain[0] + 0.2 && limited[1..] == plain[1..], "{plain:?} {limited:?}");
    let fault = |kind: &str| {
        ["web", "batch"]
            .map(|name| {
                format!("[[fault]]\nkind = \"{kind}\"\ntarget.service = \"{name}\"\nat = \"7s\"\n")
            })
            .concat()
    };
    let quick_probes = "probes = { enabled = true, liveness_period_seconds = 1, \
        liveness_failure_threshold = 1, liveness_initial_delay_seconds = 3, readiness = false }\n\
        supervisor.probe_every = \"1h\"\n";
    for (kind, base, setting) in [
        ("agent_crash", "", "supervisor.backoff = \"8s\""),
        ("hang", "", "supervisor.probe_every = \"5s\""),
        ("hang", quick_probes, "probes.liveness = false"),
    ] {
        let plain = failed(&fault(kind), base);
        let slow =
            failed(&fault(kind), &format!("{base}[[override]]\nservice = \"web\"\n{setting}"));
        assert!(
            slow[0] > plain[0] + 0.15 && (slow[1] - plain[1]).abs() < 0.03,
            "{setting}: {plain:?} {slow:?}"
        );
    }
}

#[test]
fn with_sidecars_the_replicas_of_a_service_on_one_node_do_not_share_a_limit() {
    let scenario = "version = 1\nrun = { duration = '12s', warmup = '4s' }\ncluster.nodes = 1\n\
        service = [{ name = 'web', replicas = 4, call = [{ service = 'db' }] }, { name = 'db', \
        workers = 64, wait = '100ms' }]\nload = [{ service = 'web', arrivals = '50/s' }]";
    let error_rate = |per_caller: bool| {
        let stack = format!(
            "retry.attempts = 1\nfallback.enabled = false\nbalancing.per_caller = {per_caller}\n\
             [[override]]\nto = 'db'\nbulkhead.caller = 4"
        );
        super::run(scenario, hms_trial::parse_stack(&stack).unwrap(), 1)
            .objective("client_loss")
            .unwrap()
    };
    let (shared, own) = (error_rate(false), error_rate(true));
    assert!(shared > 0.25 && own < 0.1, "{shared} {own}");
}

#[test]
fn with_sidecars_the_services_of_a_node_do_not_share_a_limit() {
    let limit =
        "[[override]]\nto = \"db\"\nrate_limit = { enabled = true, rate = 50, burst = 20 }\n";
    let (shared, own) =
        (failed("", limit), failed("", &format!("balancing.per_caller = true\n{limit}")));
    assert!(shared[0] > 0.3 && own[0] < 0.15, "{shared:?} {own:?}");
}

#[test]
fn overrides_that_state_what_applies_anyway_leave_the_trace_hash_unchanged() {
    let scenario = scenario(
        "[[fault]]\nkind = \"gray\"\ntarget = { service = \"db\", replica = 0 }\nerrors = 0.8\nat \
         = \"7s\"\n",
    );
    let names: Vec<&str> = document::parameters(&Configuration::default())
        .iter()
        .map(|(tunable, _)| tunable.name)
        .collect();
    for base in [Configuration::default(), stack("retry.enabled = false")] {
        let mut stated = base.clone();
        for scope in [
            calls("web", "db"),
            calls("batch", "db"),
            calls("admins", "db"),
            Scope::Service("db".to_owned()),
        ] {
            for name in
                names.iter().copied().chain(["timeout", "deadline", "connect_timeout", "replicas"])
            {
                if let Some(value) = settings::effective(&scenario, &base, &scope, name) {
                    stated = settings::with_setting(&stated, &scope, name, value);
                }
            }
        }
        assert!(stated.overrides.settings().count() > 300);
        assert_eq!(run_with(&scenario, stated).hash, run_with(&scenario, base).hash);
    }
}

#[test]
fn an_override_of_retry_rules_does_not_split_the_state_of_callers() {
    // No attempt times out, so this rule is never asked. The two services still share their
    // breakers and ejections.
    let scenario = scenario(
        "[[fault]]\nkind = \"gray\"\ntarget = { service = \"db\", replica = 0 }\nerrors = 0.8\nat \
         = \"7s\"\n",
    );
    let hash = |setting: &str| {
        run_with(&scenario, stack(&format!("[[override]]\nfrom = \"web\"\n{setting}"))).hash
    };
    let shared = run_with(&scenario, Configuration::default()).hash;
    assert_eq!(hash("retry.timeouts = false"), shared);
    assert_ne!(hash("balancing.per_caller = true"), shared);
}

#[test]
fn no_override_makes_users_more_patient() {
    let slow =
        "[[fault]]\nkind = \"delay\"\ntarget.service = \"db\"\ndelay = \"1500ms\"\nat = \"5s\"\n";
    let rates = failed(slow, "[[override]]\ntimeout = \"5s\"\ndeadline = \"5s\"");
    assert!(rates.iter().all(|rate| *rate > 0.85), "{rates:?}");
    let (scenario, scope) = (scenario(""), calls("admins", "db"));
    let longer = settings::with_setting(
        &Configuration::default(),
        &scope,
        "deadline",
        Value::Duration(Duration::from_secs(5)),
    );
    assert!(
        settings::check(&scenario, &longer).unwrap_err()[0].message.contains("longer than the 1s")
    );
}

#[test]
fn an_added_replica_meets_the_same_faults() {
    let scenario = scenario(
        "[[fault]]\nkind = \"hang\"\ntarget.node = 2\nat = \"7s\"\n[[fault]]\nkind = \"crash\"\n\
         target = { service = \"db\", replica = 1 }\nat = \"9s\"\n",
    );
    let stated = run_with(&scenario, Configuration::default());
    let more = run_with(&scenario, stack("[[override]]\nservice = \"web\"\nreplicas = 3"));
    assert_eq!(stated.schedule, more.schedule);
    assert_eq!(
        more.objective("replica_seconds"),
        stated.objective("replica_seconds").map(|seconds| seconds * 6.0 / 4.0)
    );
}

#[test]
fn overrides_that_do_not_fit_the_scenario_are_refused() {
    let scenario = scenario(
        "[[fault]]\nname = \"loss\"\nkind = \"crash\"\ntarget = { service = \"db\", replica = 1 \
         }\nat = \"9s\"\n",
    );
    for (table, part) in [
        ("to = \"bd\"\ntimeout = \"1s\"", "did you mean `db`"),
        ("to = \"db\"\noperation = \"wirte\"\ntimeout = \"1s\"", "did you mean `write`"),
        (
            "from = \"db\"\nto = \"web\"\ntimeout = \"1s\"",
            "no call of scenario `shop` matches db → web",
        ),
        ("service = \"db\"\nreplicas = 1", "fault `loss` targets its replica 1"),
        ("from = \"web\"\nretry.pause = \"10s\"", "for web → any: retry.pause"),
    ] {
        let problems =
            settings::check(&scenario, &stack(&format!("[[override]]\n{table}"))).unwrap_err();
        let error_text = hms_scenario::render_all(&problems, "stack.toml", "");
        assert!(error_text.contains(part), "{error_text}");
    }
}
