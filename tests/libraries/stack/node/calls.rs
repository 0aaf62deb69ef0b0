//! Where calls go, and what becomes of those that fail.

use hms_machine::{
    BreakerState, CallId, CallOutcome, FallbackResponse, NodeId, Origin, Record, ServicePlace,
};
use hms_stack::Configuration;
use hms_stack::breaker::{BreakerScope, Fallback};
use hms_stack::overload::HedgeDelay;

use crate::stack::node::harness::{Cluster, End, Shape};
use crate::stack::node::{ms, secs, with};

fn everywhere(cluster: &mut Cluster, outcome: CallOutcome) {
    for agent in 0..3 {
        cluster.script(agent).outcome = outcome;
        cluster.script(agent).heals = false;
    }
}

fn states(cluster: &Cluster, agent: u32) -> Vec<BreakerState> {
    let ingress = cluster.ingress().0;
    let told = cluster.records_of(|record| matches!(record, Record::Breaker { .. })).into_iter();
    told.filter(|(by, _)| *by == ingress)
        .filter_map(|(_, record)| match record {
            Record::Breaker { agent: Some(of), state, .. } if of.0 == agent => Some(state),
            _ => None,
        })
        .collect()
}

/// Breakers that open after five failures in a row, and then let no call past. Replicas have had
/// the time for a start when the first calls come, so that their failures count.
fn judge_quickly(all: &mut Configuration) {
    (all.breaker.consecutive, all.breaker.admitted_least) = (5, 0.0);
    all.supervisor.start_timeout = Some(secs(4));
}

/// The stack's breakers alone: nothing else makes callers leave a replica out.
pub(crate) fn breakers_alone() -> Configuration {
    with(|all| {
        judge_quickly(all);
        all.balancing.avoid_errors = false;
        all.outlier.enabled = false;
        all.checks.enabled = false;
        all.retry.enabled = false;
        all.fallback.enabled = false;
    })
}

#[test]
fn calls_avoid_the_suspected_and_go_everywhere_with_health_off() {
    let to = |configuration| {
        let mut cluster = Cluster::new(configuration);
        cluster.run(secs(5));
        cluster.crash(NodeId(1));
        cluster.run(secs(5));
        (0..60).for_each(|trace| cluster.call(trace, secs(1)));
        let mut agents: Vec<_> = cluster.routed.iter().map(|(_, agent)| agent.0).collect();
        agents.sort_unstable();
        agents.dedup();
        agents
    };
    let still = |all: &mut Configuration| all.placement.enabled = false;
    assert_eq!(to(with(still)), [0, 2]);
    assert_eq!(to(with(|all| (still(all), all.health.enabled = false).0)), [0, 1, 2]);
}

#[test]
fn a_breaker_opens_with_the_failure_that_reaches_its_threshold_and_never_when_off() {
    let mut cluster = Cluster::new(breakers_alone());
    cluster.own_retries = 0;
    cluster.run(secs(5));
    everywhere(&mut cluster, CallOutcome::Error);
    let mut failed = 0;
    while states(&cluster, 0).is_empty() {
        let before = cluster.routed.len();
        cluster.call(failed, secs(1));
        failed += 1;
        cluster.run(ms(10));
        assert!(cluster.routed.len() <= before + 1);
        assert!(failed < 100);
    }
    let to_it = cluster.routed.iter().filter(|(_, agent)| agent.0 == 0).count();
    assert_eq!(to_it, 5);
    let off = with(|all| {
        *all = breakers_alone();
        all.breaker.enabled = false;
    });
    let mut cluster = Cluster::new(off);
    cluster.run(secs(5));
    everywhere(&mut cluster, CallOutcome::Error);
    cluster.load(0, ms(10), secs(2));
    assert_eq!(states(&cluster, 0), []);
}

#[test]
fn replicas_that_pass_on_errors_of_others_stay_in_use_and_do_not_without_the_origin_of_errors() {
    let run = |origin: bool| {
        let mut cluster = Cluster::new(with(|all| {
            judge_quickly(all);
            all.origin.enabled = origin;
            // Otherwise errors that all replicas have lead to no ejection either way.
            all.outlier.keep_one = false;
            all.retry.enabled = false;
            all.fallback.enabled = false;
        }));
        cluster.own_retries = 0;
        cluster.run(secs(5));
        // Before the first response of its own, a replica is not judged at all.
        cluster.load(1_000, ms(10), ms(120));
        everywhere(&mut cluster, CallOutcome::Error);
        (0..3).for_each(|agent| cluster.script(agent).origin = Origin::Dependency);
        cluster.load(0, ms(10), secs(3));
        let ingress = cluster.ingress().0;
        let ejected = cluster
            .records_of(|record| matches!(record, Record::Ejected(_)))
            .iter()
            .filter(|(by, _)| *by == ingress)
            .count();
        let opened = (0..3).filter(|agent| !states(&cluster, *agent).is_empty()).count();
        (cluster.routed.len(), opened, ejected)
    };
    assert_eq!(run(true), (312, 0, 0));
    let (routed, opened, ejected) = run(false);
    assert!(routed < 112 && opened == 3 && ejected > 0, "{routed} {opened} {ejected}");
}

#[test]
fn a_service_that_serves_half_of_its_calls_gets_them_all_although_every_breaker_is_open_and_few_without_the_last_resort()
 {
    let succeeded = |admitted_least: f64| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            (all.breaker.admitted_least, all.breaker.open) = (admitted_least, secs(20));
        }));
        cluster.own_retries = 0;
        cluster.run(secs(5));
        everywhere(&mut cluster, CallOutcome::Error);
        cluster.load(0, ms(10), secs(2));
        assert!((0..3).all(|agent| states(&cluster, agent) == [BreakerState::Open]));
        everywhere(&mut cluster, CallOutcome::Ok);
        cluster.script(0).outcome = CallOutcome::Error;
        let before = cluster.ends.values().filter(|end| **end == End::Succeeded).count();
        cluster.load(1_000, ms(10), secs(10));
        cluster.ends.values().filter(|end| **end == End::Succeeded).count() - before
    };
    assert!(succeeded(0.1) > 400, "{}", succeeded(0.1));
    assert_eq!(succeeded(0.0), 0);
}

#[test]
fn one_breaker_for_a_service_turns_all_its_calls_away_and_one_for_each_replica_only_those_that_would_fail()
 {
    let succeeded = |scope: BreakerScope| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            (all.breaker.scope, all.breaker.failure_ratio, all.breaker.minimum_calls) =
                (scope, 0.3, 10);
            all.breaker.open = secs(60);
        }));
        cluster.own_retries = 0;
        cluster.run(secs(5));
        cluster.script(1).outcome = CallOutcome::Error;
        cluster.load(0, ms(10), secs(10));
        cluster.ends.values().filter(|end| **end == End::Succeeded).count()
    };
    assert!(succeeded(BreakerScope::Replica) > 980, "{}", succeeded(BreakerScope::Replica));
    assert!(succeeded(BreakerScope::Service) < 100, "{}", succeeded(BreakerScope::Service));
}

#[test]
fn failures_of_replicas_that_have_never_responded_open_breakers_only_after_the_time_for_a_start() {
    let opened = |answers_first: bool, start_timeout| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            all.supervisor.start_timeout = Some(start_timeout);
        }));
        cluster.own_retries = 0;
        cluster.run(secs(5));
        if answers_first {
            cluster.load(0, ms(10), secs(1));
        }
        everywhere(&mut cluster, CallOutcome::Refused);
        cluster.load(1_000, ms(10), secs(1));
        (0..3).filter(|agent| !states(&cluster, *agent).is_empty()).count()
    };
    assert_eq!(
        (opened(false, secs(60)), opened(true, secs(60)), opened(false, secs(4))),
        (0, 3, 3)
    );
}

#[test]
fn a_half_open_breaker_lets_no_more_probes_out_than_it_has_permits() {
    let mut cluster = Cluster::new(breakers_alone());
    cluster.own_retries = 0;
    cluster.run(secs(5));
    everywhere(&mut cluster, CallOutcome::Error);
    cluster.load(0, ms(5), secs(1));
    assert!((0..3).all(|agent| states(&cluster, agent).last() == Some(&BreakerState::Open)));
    // Silent replicas: probes stay out.
    (0..3).for_each(|agent| cluster.script(agent).stuck = true);
    (0..3).for_each(|agent| cluster.script(agent).outcome = CallOutcome::Ok);
    cluster.run(secs(3));
    let before = cluster.routed.len();
    (1_000..1_100).for_each(|trace| cluster.call(trace, secs(1)));
    let permits = Configuration::default().breaker.permits as usize;
    for agent in 0..3 {
        let probes = cluster.routed[before..].iter().filter(|(_, to)| to.0 == agent).count();
        assert!(probes <= permits, "{probes} to {agent}");
    }
    assert!(cluster.routed.len() > before);
}

#[test]
fn a_breaker_closes_again_when_its_replica_responds() {
    let mut cluster = Cluster::new(breakers_alone());
    cluster.run(secs(5));
    everywhere(&mut cluster, CallOutcome::Error);
    cluster.load(0, ms(5), secs(1));
    everywhere(&mut cluster, CallOutcome::Ok);
    cluster.load(1_000, ms(5), secs(10));
    assert!((0..3).all(|agent| states(&cluster, agent).last() == Some(&BreakerState::Closed)));
    assert_eq!(cluster.unended(), 0);
}

#[test]
fn calls_that_breakers_turn_away_wait_and_ask_again_and_fail_without_that() {
    let succeeded = |denials: bool| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            all.retry.enabled = true;
            (all.retry.attempts, all.retry.denials) = (3, denials);
            all.breaker.open = secs(1);
        }));
        cluster.run(secs(5));
        everywhere(&mut cluster, CallOutcome::Error);
        cluster.load(0, ms(5), secs(1));
        everywhere(&mut cluster, CallOutcome::Ok);
        let before = cluster.ends.values().filter(|end| **end == End::Succeeded).count();
        (1_000..1_100).for_each(|trace| cluster.call(trace, secs(5)));
        cluster.run(secs(6));
        cluster.ends.values().filter(|end| **end == End::Succeeded).count() - before
    };
    // The last backoff is one to two seconds, and breakers are open for one. A few earlier calls
    // still wait, too.
    assert!((100..110).contains(&succeeded(true)), "{}", succeeded(true));
    assert_eq!(succeeded(false), 0);
}

#[test]
fn retries_stay_within_their_budget_and_do_not_with_the_budget_off() {
    let share = |budget: bool| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            all.breaker.enabled = false;
            all.retry.enabled = true;
            (all.retry_budget.enabled, all.retry_budget.always) = (budget, true);
        }));
        cluster.own_retries = 5;
        cluster.run(secs(5));
        everywhere(&mut cluster, CallOutcome::Error);
        cluster.load(0, ms(10), secs(10));
        cluster.run(secs(5));
        assert_eq!(cluster.unended(), 0);
        cluster.routed.len() as f64 / 1_000.0
    };
    assert!(share(true) < 1.15, "{}", share(true));
    assert!(share(false) > 2.5, "{}", share(false));
}

#[test]
fn a_call_whose_replica_fails_is_served_by_another_and_fails_with_retries_and_fallbacks_off() {
    let succeeded = |retry: bool| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            all.retry.enabled = retry;
            all.retry_budget.enabled = false;
        }));
        cluster.own_retries = if retry { 2 } else { 0 };
        cluster.run(secs(5));
        cluster.script(1).outcome = CallOutcome::Error;
        cluster.load(0, ms(100), secs(3));
        cluster.run(secs(3));
        cluster.ends.values().filter(|end| **end == End::Succeeded).count()
    };
    assert_eq!(succeeded(true), 30);
    assert!(succeeded(false) < 30);
}

#[test]
fn a_slow_call_is_hedged_and_the_other_response_counts_and_it_is_not_with_hedging_off() {
    let slow = |hedged: bool| {
        let mut cluster = Cluster::new(with(|all| {
            *all = breakers_alone();
            all.hedge.enabled = hedged;
            all.hedge.delay = HedgeDelay::Fixed;
            all.hedge.fixed = ms(20);
            all.hedge.share = 1.0;
        }));
        cluster.run(secs(5));
        cluster.load(0, ms(10), secs(1));
        cluster.script(1).work = ms(150);
        cluster.load(1_000, ms(40), secs(2));
        cluster.run(secs(1));
        assert_eq!(cluster.unended(), 0);
        (!cluster.hedged.is_empty(), cluster.slowest)
    };
    let (hedges, slowest) = slow(true);
    assert!(hedges && slowest < ms(30), "{slowest}");
    let (hedges, slowest) = slow(false);
    assert!(!hedges && slowest > ms(150), "{slowest}");
}

#[test]
fn the_cache_responds_when_no_replica_does_and_does_not_with_fallbacks_off() {
    let end = |fallbacks: bool| {
        let place = ServicePlace { cached: true, ..Shape::three().place };
        let shape = Shape { place, ..Shape::three() };
        let mut cluster = Cluster::of(
            shape,
            with(|all| {
                all.fallback.enabled = fallbacks;
                all.fallback.first = Fallback::OtherReplica;
                all.fallback.second = Fallback::Cache;
            }),
        );
        cluster.run(secs(5));
        everywhere(&mut cluster, CallOutcome::Error);
        cluster.call(7, secs(2));
        cluster.run(secs(3));
        cluster.ends[&CallId(7)]
    };
    assert_eq!(end(true), End::Fallback(FallbackResponse::Cache));
    assert_eq!(end(false), End::GivenUp);
}

#[test]
fn a_call_that_cannot_complete_in_time_is_not_tried_again_not_even_elsewhere() {
    let mut cluster = Cluster::new(Configuration::default());
    cluster.run(secs(5));
    everywhere(&mut cluster, CallOutcome::Error);
    cluster.call(7, ms(6));
    cluster.run(secs(1));
    assert_eq!(cluster.routed.len(), 1);
    assert_eq!(cluster.ends[&CallId(7)], End::GivenUp);
}

#[test]
fn what_must_not_be_repeated_is_not_repeated_by_a_fallback() {
    let mut cluster = Cluster::new(with(|all| all.retry.errors = false));
    cluster.run(secs(5));
    everywhere(&mut cluster, CallOutcome::Error);
    cluster.call(7, secs(2));
    cluster.run(secs(3));
    assert_eq!(cluster.routed.len(), 1);
}
