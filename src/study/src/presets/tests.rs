use std::path::Path;

use hms_inputs::parameters::parameters;
use hms_machine::{Duration, Instant};
use hms_stack::breaker::{OriginConfiguration, WindowKind};
use hms_stack::health::{Detector, DetectorKind, HealthMode, Heartbeat};
use hms_stack::supervisor::tree::{Restart, Strategy};

use hms_trial::DEFINITIONS;

use super::*;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../experiments/stacks")
}

fn committed(name: &str) -> Configuration {
    let presets = load_folder(&folder()).unwrap();
    presets
        .into_iter()
        .find(|preset| preset.name == name)
        .unwrap_or_else(|| panic!("no {name}.toml"))
        .stack
}

/// The default stack without its avoidance of failed links, which the presets' systems lack.
fn without_probation() -> Configuration {
    let mut stack = Configuration::default();
    stack.links.probation = Duration::ZERO;
    stack
}

#[track_caller]
fn assert_same(name: &str, expected: Configuration) {
    let found = parameters(&committed(name));
    for ((tunable, found), (_, expected)) in found.into_iter().zip(parameters(&expected)) {
        assert_eq!(found, expected, "{name}.toml: {}", tunable.name);
    }
}

#[test]
fn the_files_of_breakers_have_the_published_figures() {
    let secs = Duration::from_secs;
    let breaker = |name: &str| committed(name).breaker;
    let resilience4j = breaker("resilience4j");
    assert_eq!(
        (resilience4j.failure_ratio, resilience4j.slow_ratio, resilience4j.slow_call),
        (0.5, 1.0, secs(60))
    );
    assert_eq!(
        (resilience4j.window, resilience4j.window_calls, resilience4j.minimum_calls),
        (WindowKind::Count, 100, 100)
    );
    assert_eq!((resilience4j.open, resilience4j.permits), (secs(60), 10));
    let polly = breaker("polly");
    assert_eq!(
        (polly.failure_ratio, polly.window, polly.window_span),
        (0.1, WindowKind::Time, secs(30))
    );
    assert_eq!((polly.minimum_calls, polly.open, polly.permits), (100, secs(5), 1));
    let gobreaker = breaker("gobreaker");
    assert_eq!((gobreaker.consecutive, gobreaker.open, gobreaker.permits), (6, secs(60), 1));
    let hystrix = breaker("hystrix");
    assert_eq!(
        (hystrix.failure_ratio, hystrix.window, hystrix.window_span),
        (0.5, WindowKind::Time, secs(10))
    );
    assert_eq!((hystrix.minimum_calls, hystrix.open, hystrix.slow_call), (20, secs(5), secs(1)));
    let failsafe = breaker("failsafe-go");
    assert_eq!((failsafe.consecutive, failsafe.successes, failsafe.open), (1, 1, secs(60)));
    let pekko = breaker("pekko-breaker");
    assert_eq!((pekko.consecutive, pekko.slow_call, pekko.open), (10, secs(10), secs(15)));
}

#[test]
fn the_files_of_breakers_set_nothing_else_but_what_their_systems_have() {
    // Other systems' breakers do not distinguish whose failure an error is.
    let origin = OriginConfiguration { enabled: false };
    for name in ["gobreaker", "failsafe-go", "pekko-breaker"] {
        assert_same(
            name,
            Configuration { breaker: committed(name).breaker, origin, ..without_probation() },
        );
    }
    for (name, attempts) in [("hystrix", 1), ("polly", 4), ("resilience4j", 3)] {
        let stack = committed(name);
        assert_eq!(stack.origin, origin, "{name}");
        assert_eq!((stack.retry.enabled, stack.retry.attempts), (true, attempts), "{name}");
        let steps: Vec<_> = stack.fallback.chain().steps().collect();
        assert_eq!(
            steps,
            [hms_stack::breaker::Fallback::Default],
            "{name} has the application's fallback response and no other step"
        );
    }
}

/// Presets of callers: everything else between a caller and its callee is off, and this is how
/// often a call is tried and what a retry costs.
#[test]
fn callers_have_what_their_systems_have_and_nothing_else() {
    for (name, attempts, pause, cost) in [
        ("envoy", 2, Duration::from_millis(25), None),
        ("aws-sdk", 3, Duration::from_secs(1), Some((5, 10))),
        ("aws-sdk-2026", 3, Duration::from_millis(50), Some((14, 14))),
        ("google-sre", 3, Duration::from_micros(1), None),
    ] {
        let stack = committed(name);
        assert_eq!(
            (stack.retry.enabled, stack.retry.attempts, stack.retry.pause),
            (true, attempts, pause),
            "{name}"
        );
        let budget = stack.retry_budget;
        assert!(
            budget.enabled && cost.is_none_or(|cost| (budget.cost, budget.cost_timeout) == cost),
            "{name}"
        );
        let on = [
            ("fallback", stack.fallback.enabled),
            ("breaker", stack.breaker.enabled),
            ("hedge", stack.hedge.enabled),
            ("concurrency", stack.concurrency.enabled),
            ("shedding", stack.shedding.enabled),
            ("rate_limit", stack.rate_limit.enabled),
            ("quarantine", stack.quarantine.enabled),
        ];
        assert_eq!(
            on.iter().filter(|(_, on)| *on).collect::<Vec<_>>(),
            Vec::<&(&str, bool)>::new(),
            "{name}"
        );
    }
    assert_eq!(committed("envoy").outlier, committed("envoy-outlier").outlier);
}

#[test]
fn the_files_of_supervisors_have_the_published_figures_and_set_nothing_else() {
    let [ms, secs] = [Duration::from_millis, Duration::from_secs];
    for (name, intensity, period, first, longest, jitter) in [
        ("otp", 1, secs(5), ms(1), ms(1), 0.0),
        ("k8s-crashloop", 1_000_000, secs(1), secs(10), secs(300), 0.0),
        ("systemd", 5, secs(10), ms(100), ms(100), 0.0),
        ("pekko-backoff", 1_000_000, secs(1), secs(3), secs(30), 0.2),
    ] {
        let supervisor = committed(name).supervisor;
        let mut expected = Configuration { supervisor, ..without_probation() };
        expected.quarantine.keep_capacity = false;
        assert_same(name, expected);
        assert_eq!((supervisor.intensity, supervisor.period), (intensity, period), "{name}");
        let pauses = (supervisor.backoff, supervisor.backoff_max, supervisor.jitter);
        assert_eq!(pauses, (first, longest, jitter), "{name}");
    }
    let otp = committed("otp").supervisor;
    assert_eq!(
        (otp.strategy, otp.restart, otp.shutdown),
        (Strategy::OneForOne, Restart::Permanent, secs(5))
    );
    let [kubernetes, pekko] =
        ["k8s-crashloop", "pekko-backoff"].map(|name| committed(name).supervisor.clean_run);
    assert_eq!((kubernetes, pekko), (secs(600), secs(3)));
}

#[test]
fn the_files_of_memberlist_have_the_published_figures_and_set_nothing_else() {
    let [ms, secs] = [Duration::from_millis, Duration::from_secs];
    for (name, every, timeout, suspicion, gossip, sync) in [
        ("memberlist-lan", secs(1), ms(500), 4, ms(200), secs(30)),
        ("memberlist-wan", secs(5), secs(3), 6, ms(500), secs(60)),
        ("memberlist-local", secs(1), ms(200), 3, ms(100), secs(15)),
    ] {
        let swim = committed(name).swim;
        let mut expected = Configuration { swim, ..Configuration::default() };
        expected.health.mode = HealthMode::Swim;
        assert_same(name, expected);
        assert_eq!((swim.probe_every, swim.probe_timeout), (every, timeout), "{name}");
        // memberlist waits for two confirmations less than its multiplier.
        assert_eq!((swim.suspicion, swim.confirmations), (suspicion, suspicion - 2), "{name}");
        assert_eq!((swim.gossip_every, swim.sync_every), (gossip, sync), "{name}");
        assert!(swim.lifeguard && !swim.patient_probe && !swim.pause_guard, "{name}");
    }
}

#[test]
fn the_files_of_detectors_have_the_published_figures() {
    let [ms, secs] = [Duration::from_millis, Duration::from_secs];
    let probe = committed("k8s-probe");
    assert_eq!(
        (probe.supervisor.probe_every, probe.supervisor.probe_failures, probe.supervisor.shutdown),
        (secs(10), 3, secs(30))
    );
    assert_eq!(
        (probe.checks.every, probe.checks.bad_in_a_row, probe.checks.good_in_a_row),
        (secs(10), 3, 1)
    );
    let node = committed("k8s-node");
    assert_eq!(
        (node.health.detector, node.health.heartbeat, node.health.timeout),
        (DetectorKind::Timeout, secs(10), secs(50))
    );
    assert_eq!((node.placement.patience, node.supervisor.leader_stable), (secs(300), secs(15)));
    let cluster = committed("pekko-phi-cluster").health;
    assert_eq!(
        (cluster.detector, cluster.threshold, cluster.window),
        (DetectorKind::PhiNormal, 8.0, 1000)
    );
    assert_eq!(
        (cluster.heartbeat, cluster.min_std, cluster.pause, cluster.first, cluster.monitors),
        (secs(1), ms(100), secs(3), secs(1), 9)
    );
    assert_eq!(committed("pekko-phi-cluster").placement.patience, secs(20));
    let remote = committed("pekko-phi-remote").health;
    assert_eq!(
        (remote.detector, remote.threshold, remote.window, remote.pause),
        (DetectorKind::PhiNormal, 10.0, 200, secs(10))
    );
    let cassandra = committed("cassandra").health;
    assert_eq!(
        (cassandra.detector, cassandra.threshold, cassandra.window),
        (DetectorKind::PhiExponential, 8.0, 1000)
    );
    assert_eq!(
        (cassandra.heartbeat, cassandra.pause, cassandra.interval_max),
        (secs(1), Duration::ZERO, secs(2))
    );
    let fast = committed("hms-fast").health;
    assert_eq!(
        (fast.detector, fast.threshold, fast.heartbeat),
        (DetectorKind::PhiNormal, 8.0, ms(100))
    );
    assert_eq!((fast.pause, fast.min_std), (ms(300), ms(20)));
}

/// Time without heartbeats after which a peer is considered failed, if it has sent one in every
/// period for a long time.
fn silence(name: &str) -> f64 {
    let health = committed(name).health;
    let mut detector = Detector::new(&health, 1, Instant::ZERO);
    let mut now = Instant::ZERO;
    for sequence in 1..3_000 {
        now += health.heartbeat;
        detector.handle_heartbeat(0, Heartbeat { sequence, ..Heartbeat::default() }, now);
    }
    detector.suspect_at(0).saturating_since(now).as_secs_f64()
}

#[test]
fn the_presets_convict_when_their_systems_do() {
    for (name, seconds, tolerance) in [
        ("hms-fast", 0.505, 0.005),
        ("pekko-phi-cluster", 4.5, 0.05),
        ("cassandra", 18.42, 0.005),
        ("k8s-node", 50.0, 0.0),
    ] {
        let found = silence(name);
        assert!((found - seconds).abs() <= tolerance, "{name}: {found}");
    }
}

/// Written by hand, so that each value has its source beside it. What a system does is stated even
/// where HMS does the same by default, which may change.
#[test]
fn a_preset_file_says_what_it_is_and_why_each_component_is_set_so() {
    let own = ["default", "lanl-replay", "wan"];
    let mut count = 0;
    for preset in
        load_folder(&folder()).unwrap().iter().filter(|preset| !own.contains(&preset.name.as_str()))
    {
        count += 1;
        let text = std::fs::read_to_string(preset.path.as_ref().unwrap()).unwrap();
        assert!(text.starts_with("# "), "{} does not say what it is", preset.name);
        for component in text.split("\n[").skip(1) {
            let explained = component.lines().skip(1).any(|line| line.starts_with("# "))
                || preset.name == "off";
            assert!(
                explained,
                "{}.toml: [{}",
                preset.name,
                component.lines().next().unwrap_or_default()
            );
        }
    }
    assert_eq!(count, 29);
}

const INTRODUCTION: &str = "\
# Parameters of the stack, and their values in other systems

[`default.toml`](default.toml) has the defaults of HMS, the other files those of other systems. `hms run SCENARIO --stack experiments/stacks/NAME.toml` runs a scenario with
one of them, and `hms presets SCENARIO` compares all. The tables below have every parameter, with the values of the presets that differ from the default.

This page is generated: `HMS_UPDATE_REFERENCE=1 cargo test --workspace reference`.

| preset | what it is |
|---|---|";

/// A row with the comment at the head of the preset's file.
fn about(preset: &Preset) -> String {
    let text = std::fs::read_to_string(preset.path.as_ref().unwrap()).unwrap();
    let head: Vec<&str> =
        text.lines().map_while(|line| line.strip_prefix('#')).map(str::trim).collect();
    format!("| [`{0}`]({0}.toml) | {1} |\n", preset.name, head.join(" "))
}

/// `HMS_UPDATE_REFERENCE=1 cargo test --workspace reference` writes it again.
#[test]
fn the_reference_of_parameters_and_presets_is_current() {
    let presets = load_folder(&folder()).unwrap();
    let page = format!(
        "{INTRODUCTION}\n{}{}",
        presets.iter().map(about).collect::<String>(),
        reference(&presets)
    );
    let path = folder().join("README.md");
    if std::env::var("HMS_UPDATE_REFERENCE").is_ok() {
        std::fs::write(&path, &page).unwrap();
    }
    assert!(
        std::fs::read_to_string(&path).unwrap_or_default() == page,
        "run with HMS_UPDATE_REFERENCE=1 to write it anew"
    );
}

#[test]
fn the_stack_switched_off_has_no_component_on() {
    for (tunable, value) in parameters(&switched_off()) {
        assert!(
            !tunable.name.ends_with(".enabled") || value == Value::Switch(false),
            "{}",
            tunable.name
        );
    }
}

fn definition(name: &str) -> &'static Definition {
    objective(name).unwrap()
}

fn measured(of: &[(&str, Option<f64>)]) -> Measured {
    // A run of a minute with requests and faults.
    let all =
        [of, &[("run_length", Some(60.0)), ("availability", Some(1.0)), ("recovered", Some(1.0))]]
            .concat();
    let value = |definition: &Definition| {
        all.iter().find(|(name, _)| *name == definition.name).and_then(|(_, value)| *value)
    };
    Ok(DEFINITIONS.iter().map(value).collect())
}

fn named(name: &str) -> Preset {
    Preset { name: name.to_owned(), path: None, stack: Configuration::default() }
}

#[test]
fn a_preset_hurts_where_it_is_shown_to_be_worse_and_nowhere_else() {
    let presets = ["worse", DEFAULT, "unsure", "better", "blind"].map(named);
    let seeds: Vec<Seed> = (1..=12).map(Seed).collect();
    let rows = |apart: &dyn Fn(usize) -> f64, outage: Option<f64>| -> Vec<Measured> {
        let row = |place: usize| {
            let lost = Some(0.5 - 0.03 * place as f64 - apart(place));
            measured(&[("client_loss", lost), ("client_outage", outage), ("incidents", Some(2.0))])
        };
        (0..12).map(row).collect()
    };
    let all = [
        rows(&|_| -0.05, Some(3.0)),
        rows(&|_| 0.0, Some(1.0)),
        rows(&|place| if place < 4 { 0.04 } else { -0.03 }, Some(1.0)),
        rows(&|_| 0.01, Some(0.5)),
        rows(&|_| 0.0, None),
    ];
    let ranked = rank(&presets, &seeds, &all, definition("client_loss"));
    let order: Vec<&str> = ranked.iter().map(|found| presets[found.preset].name.as_str()).collect();
    assert_eq!(order, ["better", DEFAULT, "blind", "unsure", "worse"]);
    let hurts = |name: &str| -> Vec<(&str, Option<f64>)> {
        let found = ranked.iter().find(|found| presets[found.preset].name == name).unwrap();
        let difference =
            |hurt: &Hurt| hurt.difference.map(|interval| (interval.estimate * 1e6).round() / 1e6);
        found.hurts.iter().map(|hurt| (hurt.objective.name, difference(hurt))).collect()
    };
    assert_eq!(hurts("worse"), [("client_loss", Some(0.05)), ("client_outage", Some(2.0))]);
    // As many requests succeed with it, and it gives no length of outages.
    let blind = ranked.iter().find(|found| presets[found.preset].name == "blind").unwrap();
    let outage =
        blind.compared.iter().find(|compared| compared.objective.name == "client_outage").unwrap();
    assert_eq!((outage.alone, outage.pairs), ((12, 0), 12));
    for name in [DEFAULT, "unsure", "better"] {
        assert_eq!(hurts(name), [], "{name}");
    }
    let harm =
        |name: &str| ranked.iter().find(|found| presets[found.preset].name == name).unwrap().harm();
    assert_eq!(
        ["worse", DEFAULT, "unsure", "better"].map(harm),
        [Some(Harm::Significant), None, Some(Harm::Inconclusive), Some(Harm::Excluded)]
    );
    // Four presets and six objectives are twenty-four questions, which six seeds of one sign cannot
    // answer.
    let few: Vec<Vec<Measured>> = all.iter().map(|rows| rows[..6].to_vec()).collect();
    let ranked = rank(&presets, &seeds[..6], &few, definition("client_loss"));
    assert!(
        ranked.iter().all(|found| found.hurts.is_empty() && found.harm() != Some(Harm::Excluded))
    );
}

#[test]
fn what_a_preset_never_gives_is_worse_where_it_is_called_for() {
    let presets = [DEFAULT, "blind"].map(named);
    let seeds: Vec<Seed> = (1..=12).map(Seed).collect();
    let rows = |outage: &dyn Fn(u32) -> Option<f64>| -> Vec<Measured> {
        (0..12)
            .map(|place| measured(&[("client_loss", Some(0.0)), ("client_outage", outage(place))]))
            .collect()
    };
    let all = [rows(&|place| Some(1.0 + 0.1 * f64::from(place))), rows(&|_| None)];
    let ranked = rank(&presets, &seeds, &all, definition("client_loss"));
    let blind = ranked.iter().find(|found| found.preset == 1).unwrap();
    let outage =
        DEFINITIONS.iter().position(|definition| definition.name == "client_outage").unwrap();
    assert_eq!(
        blind.means[outage].map(|mean| mean.mean),
        Some(60.0),
        "it never ended: the length of the run"
    );
    assert_eq!(blind.hurts, [Hurt { objective: definition("client_outage"), difference: None }]);
}

#[test]
fn less_is_better_where_the_objective_says_so_and_failed_trials_are_listed() {
    let presets = [DEFAULT, "slow", "dead"].map(named);
    let row = |value| vec![measured(&[("recovery_p95", Some(value))])];
    let all = [row(1.0), row(2.0), vec![Err("event limit reached".to_owned())]];
    let ranked = rank(&presets, &[Seed(7)], &all, definition("recovery_p95"));
    assert_eq!(ranked.iter().map(|found| found.preset).collect::<Vec<_>>(), [0, 1, 2]);
    assert_eq!((ranked[2].measured, &ranked[2].failures[0].0), (0, &Seed(7)));
    // One seed has no interval, so nothing is significant; a preset that was not measured does not
    // count as hurting.
    assert!(ranked.iter().all(|found| found.hurts.is_empty()));
}

#[test]
fn files_that_cannot_be_presets_are_reported_with_place_and_fix() {
    let place = tempfile::tempdir().unwrap();
    let told = |found: Result<Vec<Preset>, PresetError>| found.unwrap_err().to_string();
    assert!(told(load_folder(place.path())).contains("no stack files"));
    let path = place.path().join("mine.toml");
    std::fs::write(&path, "[health]\nheartbeet = 1\n").unwrap();
    assert!(told(load_folder(place.path())).contains("mine.toml:2:1"));
    std::fs::write(&path, "[health]\nheartbeat = \"200ms\"\n").unwrap();
    assert_eq!(load_folder(place.path()).unwrap()[0].name, "mine");
    std::fs::write(place.path().join("default.toml"), "retry.attempts = 2").unwrap();
    assert_eq!(
        load_folder(place.path()).unwrap()[0].name,
        "default.toml",
        "the default of an older release"
    );
    assert!(
        told(load_files(&[path.clone(), path.clone()])).contains("two presets are called `mine`")
    );
    assert!(told(load_files(&[place.path().join("none.toml")])).contains("cannot read"));
    assert!(find_folder(&path).unwrap_err().to_string().contains("--stacks DIR"));
    assert!(
        find_folder(Path::new(env!("CARGO_MANIFEST_DIR"))).unwrap().ends_with("experiments/stacks")
    );
}

#[test]
fn the_files_of_raft_implementations_have_the_settings_of_the_library() {
    let files = load_folder(&folder().join("coordination")).unwrap();
    let network = hms_raft::presets::RoundTrips {
        mean: Duration::from_millis(100),
        deviation: Duration::from_millis(10),
        loss: 0.01,
    };
    let rules = |all: hms_raft::Settings| {
        (all.heartbeat, all.election_min, all.election_max, all.pre_vote, all.check_quorum)
    };
    for preset in hms_raft::presets::Preset::ALL {
        let file = files.iter().find(|file| file.name == preset.name()).unwrap().stack.coordination;
        assert_eq!(
            (file.enabled, rules(file.settings())),
            (true, rules(preset.settings(network))),
            "{}",
            preset.name()
        );
    }
}
