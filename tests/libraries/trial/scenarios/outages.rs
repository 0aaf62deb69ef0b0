//! Outages are found in what clients experience, whatever causes them.

use std::cell::Cell;

use hms_stack::Configuration;
use hms_trial::{CauseKind, Outage, Outcome};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use super::run;

/// Six hosts for 50 s, with one load on the service `api` and an SLO of 4 s for outages. `rest`
/// begins with the keys of the service.
fn scenario(warmup: u32, arrivals: &str, rest: &str) -> String {
    format!(
        "version = 1\nrun = {{ duration = '50s', warmup = '{warmup}s' }}\nslo = [{{ outage = '4s' \
         }}]\nload = [{{ service = 'api', arrivals = {arrivals}, timeout = '300ms', retries = 0 \
         }}]\n[cluster]\nnodes = 6\n[[service]]\nname = 'api'\n{rest}"
    )
}

fn off() -> Configuration {
    hms_trial::parse_stack(include_str!("../../../../experiments/stacks/off.toml"))
        .expect("a valid stack")
}

/// The default stack, but that every push goes to all hosts at once.
fn unstaged() -> Configuration {
    hms_trial::parse_stack("version = 1\nrollout = { rehearsal = false, staged = false }")
        .expect("a valid stack")
}

/// The only outage of a run, which must miss the SLO and show in the objectives.
fn only_outage(outcome: &Outcome) -> &Outage {
    let [outage] = &outcome.outages[..] else { panic!("{:?}", outcome.outages) };
    assert_eq!(outcome.slos, [Some(outage.length.as_secs_f64())]);
    assert_eq!(outcome.objective("longest_outage"), Some(outage.length.as_secs_f64()));
    assert_eq!(outcome.objective("slos_kept"), Some(0.0));
    for name in ["client_outage", "client_outage_p95"] {
        assert!(outcome.objective(name) >= Some(0.9 * outage.length.as_secs_f64()), "{name}");
    }
    outage
}

fn is_near(outage: &Outage, start: f64, length: f64) -> bool {
    (outage.start.as_secs_f64() - start).abs() <= 1.0
        && (outage.length.as_secs_f64() - length).abs() <= 2.5
}

#[test]
fn a_fault_of_hosts_that_only_hold_state_replicas_has_its_outage() {
    let rest = "nodes = [0]\njournal = { writes = 1 }\n[[fault]]\nkind = 'disk_stall'\nat = \
        '15s'\nfor = '12s'\ntarget = { nodes = [1, 2, 3, 4, 5] }";
    let outcome = run(&scenario(5, "'20/s'", rest), Configuration::default(), 1);
    let (outage, incident) = (only_outage(&outcome), &outcome.incidents[0]);
    assert!(is_near(outage, 15.0, 12.0) && outage.cause_names() == "disk_stall", "{outage:?}");
    assert!(incident.affected.is_empty() && incident.restored == outage.end, "{incident:?}");
}

#[test]
fn a_push_that_fails_every_request_is_an_outage_to_the_end() {
    let rest = "replicas = 3\n[[fault]]\nname = 'bad release'\nkind = 'push'\nat = '20s'\nflaw = \
        'toxic'\nerrors = 1.0";
    let outcome = run(&scenario(5, "'40/s'", rest), unstaged(), 1);
    let outage = only_outage(&outcome);
    assert!(is_near(outage, 20.0, 30.0) && outage.end.is_none(), "{outage:?}");
    assert_eq!(
        (outage.causes[0].kind, outage.cause_names().as_str()),
        (CauseKind::Change, "bad release")
    );
    assert_eq!(outcome.objective("restored"), Some(0.0));
}

#[test]
fn the_outage_of_a_fault_of_the_warm_up_counts_from_the_end_of_the_warm_up() {
    let outcome = run(
        &scenario(10, "'40/s'", "[[fault]]\nkind = 'outage'\nat = '6s'\nfor = '16s'"),
        off(),
        1,
    );
    let outage = only_outage(&outcome);
    assert!(is_near(outage, 10.0, 12.0) && outage.cause_names() == "outage", "{outage:?}");
}

#[test]
fn hosts_that_leave_with_their_replicas_cause_an_outage() {
    let rest =
        "replicas = 2\nnodes = [0, 1]\n[[cluster.leave]]\nnodes = [1]\nat = '20s'\ndrain = '1s'";
    let outcome = run(&scenario(5, "'40/s'", rest), off(), 1);
    let outage = only_outage(&outcome);
    assert!(is_near(outage, 21.0, 29.0) && outage.cause_names() == "n1 leaves", "{outage:?}");
}

#[test]
fn overload_is_an_unexplained_outage() {
    let steps =
        "{ kind = 'steps', steps = [{ at = '0s', rate = 10 }, { at = '25s', rate = 100 }] }";
    let outcome = run(&scenario(5, steps, "work = '25ms'\nworkers = 1"), off(), 1);
    let outage = only_outage(&outcome);
    assert!(
        is_near(outage, 25.0, 25.0) && outage.causes[0].kind == CauseKind::Unexplained,
        "{outage:?}"
    );
}

#[test]
fn an_outage_that_never_ends_misses_an_slo_that_it_has_not_yet_exceeded() {
    let text = scenario(5, "'40/s'", "[[fault]]\nkind = 'outage'\nat = '30s'\nfor = '1h'")
        .replace("'4s'", "'25s'");
    assert_eq!(run(&text, off(), 1).objective("slos_kept"), Some(0.0));
}

#[test]
fn errors_that_a_service_always_makes_are_no_outage() {
    for (seed, errors) in (1..).zip([0.001, 0.01, 0.03, 0.1].repeat(5)) {
        let outcome = run(&scenario(0, "'60/s'", &format!("errors = {errors}")), off(), seed);
        assert_eq!(outcome.outages, [], "seed {seed}");
    }
}

#[test]
fn stated_errors_are_no_outage_in_a_run_without_calm_time_either() {
    let idle_host_leaves =
        "errors = 0.04\nnodes = [0]\n[[cluster.leave]]\nnodes = [4]\nat = '1s'\ndrain = '1s'";
    let short_delay = "errors = 0.04\n[[fault]]\nkind = 'delay'\ndelay = '2ms'\nat = '0s'\ntarget \
        = { service = 'api' }";
    for rest in [idle_host_leaves, short_delay] {
        assert_eq!(run(&scenario(5, "'80/s'", rest), off(), 2).outages, [], "{rest}");
    }
}

#[test]
fn an_outage_lasts_from_one_rare_request_to_the_next() {
    let rare = "{ kind = 'regular', rate = 0.125 }";
    let outcome =
        run(&scenario(5, rare, "[[fault]]\nkind = 'outage'\nat = '10s'\nfor = '30s'"), off(), 1);
    assert!(only_outage(&outcome).length.as_secs_f64() >= 16.0, "{:?}", outcome.outages);
}

#[test]
fn errors_below_one_in_a_hundred_meet_the_slo() {
    let rest = "[[fault]]\nkind = 'errors'\nshare = 0.007\nat = '10s'\nfor = '35s'\ntarget = { \
        service = 'api' }";
    let outcome = run(&scenario(5, "'100/s'", rest), off(), 1);
    assert!(
        outcome.objective("client_loss") > Some(0.002)
            && outcome.objective("slos_kept") == Some(1.0),
        "{:?}",
        outcome.outages
    );
}

#[test]
fn a_share_of_the_replicas_is_that_many_in_every_seed_and_the_incident_names_them() {
    let rest = "replicas = 5\n[[fault]]\nkind = 'regression'\nat = '5s'\nerrors = 1\nreplicas = \
        0.4\ntarget = { service = 'api' }";
    let mut named = std::collections::BTreeSet::new();
    for seed in 1..=8 {
        let outcome = run(&scenario(5, "'40/s'", rest), off(), seed);
        let incident = &outcome.incidents[0];
        assert_eq!(
            (incident.affected.len(), incident.victims.split(' ').count()),
            (2, 2),
            "seed {seed}"
        );
        assert!((outcome.objective("client_loss").unwrap() - 0.4).abs() < 0.05, "seed {seed}");
        named.insert(incident.victims.clone());
    }
    assert!(named.len() > 1, "the seed chooses the replicas");
}

#[test]
fn latencies_of_hours_are_measured_as_they_are() {
    let text = "version = 1\nrun = { duration = '9h', sample_every = '1h' }\ncluster.nodes = 1\n\
                service = [{ name = 'batch', workers = 100, errors = 0.3, wait = '3h' }]\n\
                load = [{ service = 'batch', arrivals = '10/h', timeout = '5h', retries = 0 }]";
    let outcome = run(text, off(), 1);
    let hours = |name| outcome.objective(name).unwrap() / 3600.0;
    assert!((hours("latency_p50") - 3.0).abs() < 0.01, "{}", hours("latency_p50"));
    assert!((hours("latency_all_p99") - 5.0).abs() < 0.01, "{}", hours("latency_all_p99"));
}

/// A fault, a push or a host that leaves, at any time of the run.
fn event() -> impl Strategy<Value = String> {
    let fault = prop::sample::select(vec![
        "kind = 'crash'\ntarget = { nodes = [0, 1] }",
        "kind = 'pause'\ntarget = { nodes = [0] }",
        "kind = 'disk_stall'\ntarget = { nodes = [2, 3, 4, 5] }",
        "kind = 'partition'\nsides = [[0, 1], [2, 3, 4, 5]]",
        "kind = 'outage'\ntarget = { service = 'api' }",
        "kind = 'errors'\nshare = 0.6\ntarget = { service = 'api' }",
        "kind = 'slow_cpu'\nspeed = 0.02\ntarget = { nodes = [0, 1] }",
        "kind = 'surge'\nfactor = 12",
    ]);
    prop_oneof![
        6 => (fault, 0..45, 1..30).prop_map(|(keys, at, lasts)| format!("[[fault]]\n{keys}\nat = '{at}s'\nfor = '{lasts}s'\n")),
        1 => (1..45).prop_map(|at| format!("[[fault]]\nkind = 'push'\nflaw = 'toxic'\nerrors = 0.8\nat = '{at}s'\n")),
    ]
}

fn random_scenario() -> impl Strategy<Value = (u32, String)> {
    let service = prop::sample::select(vec![
        "",
        "errors = 0.02\n",
        "errors = 0.5\n",
        "journal = { writes = 1 }\n",
        "startup = '9s'\n",
    ]);
    let step = prop::option::weighted(0.2, 5..45);
    let leave = prop::option::weighted(0.2, 1..45);
    let parts = (
        prop::sample::select(vec![0, 4, 15]),
        service,
        step,
        leave,
        prop::collection::vec(event(), 0..3),
    );
    parts.prop_map(|(warmup, service, step, leave, events)| {
        let steps = |at| {
            format!(
                "{{ kind = 'steps', steps = [{{ at = '0s', rate = 30 }}, {{ at = \
            '{at}s', rate = 400 }}] }}"
            )
        };
        let leave = leave
            .map(|at| format!("[[cluster.leave]]\nnodes = [0, 1]\nat = '{at}s'\ndrain = '1s'\n"));
        let rest = format!(
            "replicas = 2\nnodes = [0, 1]\nworkers = 1\nwork = '10ms'\n{service}{}",
            events.concat()
        );
        (
            warmup,
            scenario(
                warmup,
                &step.map_or("'30/s'".to_owned(), steps),
                &(rest + &leave.unwrap_or_default()),
            ),
        )
    })
}

/// The outages are checked against the series, which is counted apart from the tallies in which
/// they are found.
fn check_outages_of_random_scenarios(cases: u32) {
    let config = Config {
        cases,
        rng_seed: RngSeed::Fixed(33),
        failure_persistence: None,
        ..Config::default()
    };
    let with_failures = Cell::new(0);
    let property = |((warmup, text), is_off, seed): ((u32, String), bool, u64)| {
        let stack = if is_off && !text.contains("'push'") { off() } else { unstaged() };
        let outcome = run(&text, stack, seed);
        let seconds: Vec<_> = outcome
            .recorder
            .series
            .iter()
            .filter(|row| row.at.as_secs_f64() > f64::from(warmup))
            .collect();
        let fails =
            |row: &&hms_trial::SeriesRow| 10 * row.requests.failed > 3 * row.requests.ended();
        let stretches: Vec<_> = seconds.windows(4).filter(|rows| rows.iter().all(fails)).collect();
        with_failures.set(with_failures.get() + u32::from(!stretches.is_empty()));
        for rows in stretches {
            // The failures may begin late in the first second and end early in the last, and count
            // when their requests were made.
            let (from, until) = (rows[0].at.as_secs_f64(), rows[2].at.as_secs_f64() - 0.4);
            let covers = |outage: &Outage| {
                outage.start.as_secs_f64() <= from
                    && (outage.start + outage.length).as_secs_f64() >= until
            };
            prop_assert!(
                outcome.outages.iter().any(covers),
                "{from} to {until} s: {:?}",
                outcome.outages
            );
            prop_assert!(outcome.slos[0].is_some_and(|longest| longest >= until - from));
        }
        if outcome.objective("client_loss") == Some(0.0)
            && outcome.objective("degraded") == Some(0.0)
        {
            prop_assert_eq!(&outcome.outages[..], &[]);
        }
        Ok(())
    };
    TestRunner::new(config)
        .run(&(random_scenario(), any::<bool>(), 1..1_000u64), property)
        .unwrap();
    assert!(
        (cases / 3..cases).contains(&with_failures.get()),
        "{} scenarios had failures",
        with_failures.get()
    );
}

#[test]
fn whenever_clients_fail_for_several_seconds_an_outage_covers_that_time() {
    check_outages_of_random_scenarios(30);
}

#[test]
#[ignore = "long"]
fn outages_cover_the_failures_of_many_random_scenarios() {
    check_outages_of_random_scenarios(120);
}
