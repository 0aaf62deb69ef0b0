//! Pushes of configuration and continuous optimization, each with its mechanism on and off.

use hms_machine::change::{ChangeStep, Notice, Objection, Setting};
use hms_machine::{Duration, Instant, Record};
use hms_stack::Configuration;
use hms_trial::checkers::changes::{Change, Changes};
use hms_trial::{Outcome, TraceKind, TraceRow, parse_stack};

use crate::trial::scenarios::run;

const PUSHES: &str = include_str!("../../../../experiments/scenarios/rollouts/bad-pushes.toml");
const RANDOM: &str = include_str!("../../../../experiments/scenarios/rollouts/random-pushes.toml");
const SHIFTING: &str =
    include_str!("../../../../experiments/scenarios/rollouts/shifting-load.toml");
const OPTIMIZING: &str = include_str!("../../../../experiments/stacks/rollouts/optimizing.toml");

const SCENARIO: &str = r#"
version = 1
run = { duration = "100s", warmup = "5s" }
cluster = { zones = 2, nodes = 4, host = { boot = "1s" } }
service = [{ name = "api", replicas = 4, startup = "3s", work = "20ms", journal = { writes = 0.05 } }]
load = [{ service = "api", arrivals = "200/s", timeout = "200ms", retries = 0 }]
"#;

fn stack(rehearsal: bool, staged: bool) -> Configuration {
    let mut stack = Configuration::default();
    (stack.rollout.rehearsal, stack.rollout.staged) = (rehearsal, staged);
    stack
}

/// A run with a push at 10 s that has these keys; other faults may follow them.
fn pushed(keys: &str, stack: Configuration) -> Outcome {
    run(&format!("{SCENARIO}[[fault]]\nkind = 'push'\nat = '10s'\n{keys}"), stack, 1)
}

fn changes(outcome: &Outcome) -> &Changes {
    outcome.findings.changes.as_ref().expect("pushes switch the roll-out on")
}

fn first(outcome: &Outcome) -> &Change {
    &changes(outcome).history[0]
}

fn objection(change: &Change) -> Option<Objection> {
    change.steps.last()?.1.objection
}

fn loss(outcome: &Outcome) -> f64 {
    outcome.objective("client_loss").expect("there are requests")
}

#[test]
fn every_kind_of_bad_push_is_caught_without_rehearsal_and_the_good_ones_stay() {
    let outcome = run(PUSHES, stack(false, true), 1);
    let found = changes(&outcome);
    assert_eq!(
        (found.caught(true), found.caught(false), found.failures),
        ((11, 11), (0, 8), 0),
        "{:#?}",
        found.history
    );
    assert_eq!(found.rollbacks(), (7, 7));
    assert!(found.latencies.len() > 100 && found.latencies.iter().all(|seconds| *seconds < 0.5));
}

#[test]
fn a_release_that_crashes_reaches_no_host_with_rehearsal_one_with_a_canary_and_else_stops_the_service()
 {
    let seen = [stack(true, true), stack(false, true), stack(false, false)].map(|stack| {
        let outcome = pushed("flaw = 'crash_on_load'", stack);
        (
            objection(first(&outcome)),
            first(&outcome).reached,
            changes(&outcome).failures,
            loss(&outcome) > 0.01,
        )
    });
    assert_eq!(
        seen,
        [
            (Some(Objection::Rehearsal), 0, 0, false),
            (Some(Objection::Failed), 1, 0, false),
            (None, 5, 1, true)
        ]
    );
}

#[test]
fn a_paced_restart_loses_no_request_and_no_state_and_a_herd_is_an_outage() {
    let [paced, herd] = [true, false].map(|on| pushed("flaw = 'restart_herd'", stack(on, on)));
    assert!(first(&paced).step(ChangeStep::Finished).is_some(), "{:#?}", first(&paced));
    assert_eq!((loss(&paced), paced.findings.state.lost, changes(&herd).failures), (0.0, 0, 1));
}

#[test]
fn the_label_of_a_push_changes_nothing_that_the_stack_does() {
    let [good, bad] = ["", "flaw = 'toxic'\n"]
        .map(|label| pushed(&format!("{label}set.retry.attempts = 3"), stack(true, true)));
    assert_eq!(good.hash, bad.hash);
    assert_eq!(changes(&bad).caught(true), (0, 1));
}

#[test]
fn harm_at_the_edge_is_found_by_the_rehearsal_or_else_after_promotion() {
    let [rehearsed, direct] = [true, false]
        .map(|on| pushed("set.rate_limit = { enabled = true, rate = 50 }", stack(on, true)));
    assert_eq!((objection(first(&rehearsed)), loss(&rehearsed)), (Some(Objection::Rehearsal), 0.0));
    assert!(first(&direct).step(ChangeStep::RolledBack).unwrap().1.starts_with("after promotion"));
    assert!(loss(&direct) > 0.0 && direct.recorder.series.last().unwrap().requests.failed == 0);
}

#[test]
fn what_cannot_be_applied_is_refused_with_the_reason() {
    for (keys, why) in [
        ("set.retry.atempts = 3", "did you mean"),
        ("set.health.monitors = 9", "when a host boots"),
    ] {
        let outcome = pushed(keys, stack(true, true));
        assert!(
            first(&outcome).step(ChangeStep::Refused).unwrap().1.contains(why),
            "{:?}",
            first(&outcome)
        );
    }
}

#[test]
fn while_the_store_is_cut_off_clients_are_served_and_the_push_waits() {
    let outcome = pushed(
        "set.retry.attempts = 3\n[[fault]]\nkind = 'store_cut_off'\nat = '8s'\nfor = '22s'",
        stack(true, true),
    );
    assert!(first(&outcome).steps[0].0 >= Instant::ZERO + Duration::from_secs(30));
    assert_eq!((first(&outcome).is_caught(), loss(&outcome)), (Some(false), 0.0));
}

#[test]
fn a_rollback_counts_as_failed_unless_the_host_that_was_cut_off_returns() {
    let restored = |lasts: &str| {
        let keys = format!(
            "flaw = 'crash_on_load'\n[[fault]]\nkind = 'store_cut_off'\nat = '11s'\ntarget.node = \
             0\n{lasts}"
        );
        first(&pushed(&keys, stack(false, true))).is_restored
    };
    assert_eq!([restored("for = '50s'"), restored("")], [Some(true), Some(false)]);
}

/// All hosts lose power at these times.
fn power_cuts(at: &str) -> String {
    format!("[[fault]]\nkind = 'crash'\nat = {at}\nfor = '2s'\ntarget.nodes = [0, 1, 2, 3]")
}

#[test]
fn after_a_power_cut_the_new_leader_judges_what_was_under_way() {
    for (flaw, expected) in [("", None), ("flaw = 'slow_poison'\n", Some(Objection::Worse))] {
        let outcome = pushed(&format!("{flaw}{}", power_cuts("'16s'")), stack(false, true));
        let change = first(&outcome);
        assert_eq!(change.step(ChangeStep::Resumed).unwrap().1, "by a new leader");
        assert_eq!((objection(change), change.end().is_some()), (expected, true), "{change:#?}");
        assert_eq!(changes(&outcome).failures, 0, "the outage is that of the power cut");
    }
}

#[test]
fn a_change_that_outlasts_six_leaders_is_rolled_back() {
    let outcome =
        pushed(&power_cuts("['16s', '24s', '32s', '40s', '48s', '56s']"), stack(false, true));
    assert_eq!(
        (objection(first(&outcome)), first(&outcome).is_restored),
        (Some(Objection::Interrupted), Some(true))
    );
}

#[test]
fn a_change_waits_for_a_host_that_is_down_but_not_for_ever() {
    let skewed = "flaw = 'schema_skew'\ntarget.node = 2\n[[fault]]\nkind = 'crash'\nat = '6s'\n\
        target.node = 2\n";
    let mut stack = stack(false, true);
    stack.rollout.host_wait = Duration::from_secs(60);
    let [returns, gone] =
        ["for = '15s'", ""].map(|lasts| pushed(&format!("{skewed}{lasts}"), stack.clone()));
    let begins = |outcome| first(outcome).step(ChangeStep::Committed).unwrap().0.as_secs_f64();
    assert!((21.0..40.0).contains(&begins(&returns)) && (66.0..70.0).contains(&begins(&gone)));
    assert_eq!(
        objection(first(&returns)),
        Some(Objection::Failed),
        "the host has its agent back, and shows the flaw"
    );
}

/// A host crashes for good, so long after a time.
fn crash(host: u32, at: Instant, millis: u64) -> String {
    format!(
        "\n[[fault]]\nkind = 'crash'\nat = '{}ms'\ntarget.node = {host}",
        at.as_nanos() / 1_000_000 + millis
    )
}

#[test]
fn harm_at_the_edge_is_rolled_back_though_the_leader_is_lost_at_promotion() {
    let keys = "set.rate_limit = { enabled = true, rate = 50 }";
    let undisturbed = pushed(keys, stack(false, true));
    let promoted = first(&undisturbed).step(ChangeStep::Promoted).unwrap().0;
    let leader = undisturbed
        .recorder
        .notices
        .iter()
        .find(|row| matches!(row.notice, Notice::Step(..)))
        .unwrap()
        .node;
    let outcome = pushed(&format!("{keys}{}", crash(leader.0, promoted, 10)), stack(false, true));
    let (at, why) = first(&outcome).step(ChangeStep::RollingBack).unwrap();
    assert!(
        at - promoted < Duration::from_secs(5) && why.starts_with("during a pause"),
        "{:#?}",
        first(&outcome)
    );
}

#[test]
fn a_lost_baseline_is_replaced_and_a_lost_canary_ends_the_change() {
    for (keys, host, expected, by) in
        [("flaw = 'toxic'", 3, Objection::Worse, 40.0), ("", 0, Objection::Inconclusive, 80.0)]
    {
        let outcome =
            pushed(&format!("{keys}{}", crash(host, Instant::ZERO, 11_000)), stack(false, true));
        assert_eq!(objection(first(&outcome)), Some(expected), "{:#?}", first(&outcome));
        assert!(first(&outcome).end().unwrap().as_secs_f64() < by);
    }
}

#[test]
fn a_push_is_refused_when_faults_have_left_all_replicas_on_one_host() {
    let mut stack = stack(false, true);
    stack.rollout.host_wait = Duration::from_secs(1);
    let scenario = SCENARIO
        .replace("nodes = 4,", "nodes = 3, override = [{ nodes = [2], host.memory = '1 MiB' }],")
        .replace("replicas = 4", "replicas = 2, nodes = [0, 1]")
        .replace(", journal = { writes = 0.05 }", "")
        .replace("20ms", "2ms");
    let outcome = run(
        &format!(
            "{scenario}[[fault]]\nkind = 'push'\nat = '30s'{}",
            crash(1, Instant::ZERO, 6_000)
        ),
        stack,
        1,
    );
    assert!(first(&outcome).step(ChangeStep::Refused).unwrap().1.contains("no two hosts"));
}

#[test]
fn the_only_replica_of_a_stateful_service_stays_where_it_is_and_no_change_waits_for_it() {
    let faults = "[[fault]]\nkind = 'crash'\nat = '6s'\nfor = '10s'\ntarget.node = 0\n[[fault]]\n\
        kind = 'push'\nat = '40s'\nset.retry.attempts = 3";
    let outcome = run(
        &(SCENARIO.replace("replicas = 4", "replicas = 1").replace("20ms", "2ms") + faults),
        stack(false, true),
        1,
    );
    let moves =
        outcome.recorder.trace.iter().filter(|row| {
            matches!(row.kind, TraceKind::Stack { record: Record::Moved { .. }, .. })
        });
    assert_eq!(
        (moves.count(), first(&outcome).step(ChangeStep::Paused), first(&outcome).is_caught()),
        (1, None, Some(false))
    );
}

#[test]
fn agents_go_back_to_their_host_without_loss_of_requests_or_state() {
    let scenario =
        format!("{SCENARIO}[[fault]]\nkind = 'crash'\nat = '6s'\nfor = '15s'\ntarget.node = 2");
    let [stay, back] = [false, true].map(|on| {
        let mut stack = Configuration::default();
        stack.placement.move_back = on;
        run(&scenario, stack, 1)
    });
    let hosts = |outcome: &Outcome| -> Vec<u32> {
        let host = |row: &TraceRow| {
            if let TraceKind::Stack { record: Record::Moved { to, .. }, .. } = row.kind {
                Some(to.0)
            } else {
                None
            }
        };
        outcome.recorder.trace.iter().filter_map(host).collect()
    };
    assert_eq!(hosts(&back), [hosts(&stay), vec![2]].concat());
    assert_eq!(
        (loss(&back), back.findings.state.lost, back.objective("cascades")),
        (loss(&stay), 0, Some(0.0))
    );
}

#[test]
fn a_push_goes_back_to_a_chosen_version_and_blame_names_what_set_each_value() {
    let then = |keys: &str| format!("\n[[fault]]\nkind = 'push'\nat = '20s'\n{keys}");
    let two = format!("set.retry.attempts = 3{}", then("set.breaker.permits = 7"));
    let blame = |keys: String| {
        let outcome = pushed(&keys, stack(false, false));
        Vec::from_iter(
            changes(&outcome)
                .blame
                .iter()
                .map(|(name, (value, place))| format!("{name} = {value} by {place}")),
        )
    };
    assert_eq!(
        blame(two.clone() + &then("restore = 9")),
        ["breaker.permits = 7 by 1", "retry.attempts = 3 by 0"]
    );
    assert_eq!(blame(two + &then("restore = 2")), ["retry.attempts = 3 by 0"]);
}

#[test]
#[ignore = "long"]
fn random_sequences_under_faults_cause_no_outage_and_every_rollback_succeeds() {
    let mut rollbacks = 0;
    for seed in 1..=12 {
        let outcome = run(RANDOM, stack(seed % 4 == 0, true), seed);
        let (restored, all) = changes(&outcome).rollbacks();
        assert_eq!((restored, changes(&outcome).failures), (all, 0), "seed {seed}");
        let (caught, bad) = changes(&outcome).caught(true);
        assert_eq!((caught, changes(&outcome).open()), (bad, 0), "seed {seed}");
        assert!(
            changes(&outcome).history.iter().all(|change| change.at.as_secs_f64() < 90.0),
            "pushes end at `until`"
        );
        rollbacks += all;
    }
    assert!(rollbacks >= 10, "{rollbacks}");
}

#[test]
fn the_optimizer_lowers_losses_in_bounded_steps_and_its_advice_changes_nothing() {
    let first_phase = SHIFTING.rsplit_once("[[fault]]").unwrap().0.replace("\"20min\"", "\"2min\"");
    let mut stack = parse_stack(OPTIMIZING).unwrap();
    let applied = run(&first_phase, stack.clone(), 1);
    stack.optimizer.apply = false;
    let advised = run(&first_phase, stack.clone(), 1);
    assert!(
        first(&advised).step(ChangeStep::Advised).is_some()
            && changes(&advised).latencies.is_empty()
    );
    assert!(loss(&applied) < 0.8 * loss(&advised), "{} and {}", loss(&applied), loss(&advised));
    let mut shares = vec![stack.hedge.share];
    for row in applied.recorder.notices.iter().filter(|row| row.node.0 == 0) {
        if let Notice::Applied { document, .. } = &row.notice
            && let Some(Setting::Real(share)) = document.get("hedge.share")
        {
            shares.push(*share);
        }
    }
    assert!(
        shares.len() > 1
            && shares
                .windows(2)
                .all(|pair| (pair[1] - pair[0]).abs() <= stack.optimizer.step + 1e-9),
        "{shares:?}"
    );
}

/// A lossy network teaches the optimizer to hedge many calls, and then the load rises to four fifths
/// of the capacity. Returns the seeds with a major outage.
fn outages_of_a_surge_onto_hedges(seeds: std::ops::Range<u64>) -> Vec<u64> {
    let scenario = "version = 1
        run = { duration = '120s', warmup = '5s' }
        cluster = { nodes = 3, host = { cores = 4 } }
        load = [{ name = 'users', service = 'search', arrivals = '80/s', timeout = '200ms', retries = 0 }]
        fault = [
            { name = 'a bad switch', kind = 'loss', at = '5s', for = '55s', share = 0.2 },
            { name = 'the busy hours', kind = 'surge', at = '60s', factor = 1.85 },
        ]
        [[service]]
        name = 'search'
        replicas = 3
        workers = 32
        work = { kind = 'lognormal', median = '60ms', sigma = 0.35 }
        startup = '500ms'";
    let has_outage = |seed: &u64| {
        let outcome = run(scenario, parse_stack(OPTIMIZING).unwrap(), *seed);
        let learned =
            changes(&outcome).history.iter().find_map(|plan| plan.step(ChangeStep::Committed));
        assert!(learned.is_some_and(|(at, _)| at.as_secs_f64() < 60.0), "{seed} learns nothing");
        changes(&outcome).failures > 0
    };
    seeds.filter(has_outage).collect()
}

#[test]
fn a_surge_onto_learned_hedges_causes_no_major_outage() {
    assert_eq!(outages_of_a_surge_onto_hedges(1..2), [0; 0]);
}

#[test]
#[ignore = "long"]
fn a_surge_onto_learned_hedges_causes_no_major_outage_on_many_seeds() {
    assert_eq!(outages_of_a_surge_onto_hedges(101..133), [0; 0]);
}

/// A host boots with a bad release while it is cut off, and its replica has been moved meanwhile.
#[test]
fn a_process_that_was_leaving_during_a_rollback_does_not_keep_the_bad_release() {
    let scenario = crate::trial::scenarios::scenario_file("rollouts/random-pushes");
    let outcome = crate::trial::scenarios::run(
        &scenario,
        crate::trial::scenarios::committed::committed("full"),
        6090,
    );
    let (restored, all) = outcome.findings.changes.expect("rollouts are on").rollbacks();
    assert!(all > 0 && restored == all, "{restored} of {all}");
}

/// A baseline restarts soon after a crash, for a release that no node ever gets.
#[test]
fn the_restart_of_a_baseline_is_no_cascade() {
    let outcome = run(RANDOM, crate::trial::scenarios::committed::committed("full"), 271);
    assert_eq!((first(&outcome).reached, outcome.findings.cascades.len()), (0, 0));
}

/// In this run, partitions keep a slow poison paused from its canary on.
#[test]
fn waves_do_not_pass_while_a_rollout_is_paused() {
    let outcome = run(RANDOM, crate::trial::scenarios::committed::committed("full"), 30_137);
    let push = first(&outcome);
    assert!(push.flaw.is_some() && push.step(ChangeStep::Paused).is_some(), "{push:#?}");
    assert_eq!(push.is_caught(), Some(true), "{push:#?}");
}

#[test]
fn the_last_wave_is_judged_anew_after_a_pause() {
    // The changed replica restarts late in the pause, and its harm begins 15 s after that.
    let outcome = run(RANDOM, crate::trial::scenarios::committed::committed("full"), 70_101);
    let push = &changes(&outcome).history.iter().find(|push| push.reached > 0).unwrap();
    assert!(push.flaw.is_some() && push.step(ChangeStep::Paused).is_some(), "{push:#?}");
    assert_eq!(push.is_caught(), Some(true), "{push:#?}");
}

#[test]
fn a_host_that_fails_again_and_again_does_not_hold_a_change_for_ever() {
    let scenario = "version = 1
        run = { duration = '500s', warmup = '15s' }
        cluster = { nodes = 6, host.boot = '1s' }
        service = [{ name = 'api', replicas = 6, work = '4ms', startup = '1s' }]
        load = [{ service = 'api', arrivals = 100, timeout = '500ms', retries = 0 }]
        fault = [
            { kind = 'push', at = '20s' },
            { kind = 'crash', every = '25s', for = '2s', target.node = 5 },
        ]";
    let outcome = run(scenario, stack(true, true), 1);
    assert!(first(&outcome).end().is_some(), "{:#?}", first(&outcome));
}
