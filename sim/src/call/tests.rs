//! The life cycle of one call, step by step.

use hms_machine::{CallSource, Seed};
use hms_scenario::model::Backoff;

use super::*;
use crate::faults::example::service;

const ID: CallId = CallId(7);
const DEADLINE: u64 = 1_000;

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn at(millis: u64) -> Instant {
    Instant::ZERO + ms(millis)
}

fn streams() -> Streams {
    Streams::new(Seed(1))
}

/// A timeout of 100 ms, and nothing else stated.
fn plain() -> CallPolicy {
    CallPolicy::new(ms(100))
}

/// Backoffs of 10 ms, 20 ms and so on.
fn with_retries(retries: u32) -> CallPolicy {
    let backoff = Backoff { base: ms(10), factor: 2.0, max: ms(1_000), ..Backoff::NONE };
    CallPolicy { retries: Some(retries), backoff: Some(backoff), ..plain() }
}

/// A call about which the node is being asked at time zero.
fn asked(policy: CallPolicy) -> CallMachine {
    let site = policy.site(CallSource::Load(0), 0);
    let spec = CallSpec {
        service: ServiceId(0),
        site,
        policy,
        trace: 1,
        content: 1,
        priority: Priority(1),
        started: at(0),
        deadline: at(DEADLINE),
    };
    let mut call = CallMachine::new(spec);
    assert_eq!(ask(&mut call, 0), Some(0));
    call
}

/// The number of the attempt that the node is asked about.
fn ask(call: &mut CallMachine, now: u64) -> Option<u32> {
    call.ask(ID, at(now), at(DEADLINE)).map(|question| question.attempt)
}

fn route(call: &mut CallMachine, now: u64) -> Option<Attempt<()>> {
    call.route(AgentId(0), NodeId(0), at(now))
}

fn hedge(call: &mut CallMachine, now: u64) -> Option<Attempt<()>> {
    call.hedge(AgentId(1), NodeId(1), at(now))
}

fn end(call: &mut CallMachine, ordinal: u32, outcome: CallOutcome, now: u64) -> Option<CallEnd> {
    let ending = AttemptEnding { call: ID, ordinal, outcome, origin: Origin::Callee };
    call.end(ending, at(now), at(DEADLINE)).map(|(_, end)| end)
}

/// Sends the attempt that the node is being asked about, and lets it fail at once.
fn fail(
    call: &mut CallMachine,
    outcome: CallOutcome,
    decision: Option<Decision>,
    now: u64,
) -> NextStep {
    let ordinal = route(call, now).unwrap().ordinal;
    assert!(end(call, ordinal, outcome, now).unwrap().last);
    if let Some(decision) = decision {
        call.decide(decision, Some(Reason::RetryBudget));
    }
    call.next_step(at(now), &streams(), None)
}

#[test]
fn a_caller_retries_with_its_own_backoff_if_the_node_decides_nothing() {
    let mut call = asked(with_retries(2));
    assert_eq!(fail(&mut call, CallOutcome::Error, None, 0), NextStep::WaitUntil(at(10)));
    assert_eq!((call.due(at(9)), call.due(at(10))), (None, Some(Due::Ask)));
    assert_eq!(ask(&mut call, 10), Some(1));
    assert_eq!(fail(&mut call, CallOutcome::Error, None, 10), NextStep::WaitUntil(at(30)));
    assert_eq!(ask(&mut call, 30), Some(2));
    assert_eq!(fail(&mut call, CallOutcome::Error, None, 30), NextStep::Fail);
}

#[test]
fn an_attempt_times_out_after_its_timeout_or_at_the_deadline() {
    let mut call = asked(plain());
    route(&mut call, 0);
    assert_eq!((call.timer(), call.due(at(99))), (Some(at(100)), None));
    assert_eq!(call.due(at(100)), Some(Due::End(0, CallOutcome::TimedOut)));
    assert_eq!(route(&mut asked(plain()), 950).unwrap().due, at(DEADLINE));
}

#[test]
fn no_attempt_begins_after_the_deadline() {
    assert_eq!(ask(&mut asked(plain()), DEADLINE), None);
    assert_eq!(fail(&mut asked(with_retries(1)), CallOutcome::Error, None, 990), NextStep::Fail);
}

#[test]
fn the_first_good_response_ends_a_hedged_call_and_a_failure_does_not() {
    let mut call = asked(plain());
    assert_eq!(hedge(&mut call, 0), None, "nothing is under way yet");
    route(&mut call, 0);
    let second = hedge(&mut call, 20).unwrap();
    let third = hedge(&mut call, 40).unwrap();
    assert!(second.is_hedge() && !second.is_retry() && hedge(&mut call, 50).is_none());
    assert!(!end(&mut call, 0, CallOutcome::Error, 60).unwrap().last);
    assert_eq!(call.timer(), Some(at(120)));
    let won = end(&mut call, third.ordinal, CallOutcome::Ok, 70).unwrap();
    assert!(won.last && won.elapsed == ms(30));
    assert!(end(&mut call, second.ordinal, CallOutcome::Ok, 80).is_none(), "nobody waits for it");
}

#[test]
fn the_first_decision_counts_and_says_why_retries_were_left_unused() {
    let mut call = asked(with_retries(1));
    route(&mut call, 0);
    call.decide(Decision::Retry(ms(1)), None);
    end(&mut call, 0, CallOutcome::Error, 5);
    call.decide(Decision::GiveUp, Some(Reason::RetryBudget));
    call.decide(Decision::Retry(ms(1)), None);
    assert_eq!(call.stopped_by(), Some(Reason::RetryBudget));
    assert_eq!(call.next_step(at(5), &streams(), None), NextStep::Fail);
}

#[test]
fn a_refusal_costs_an_attempt_and_being_put_off_does_not() {
    for (decision, next_attempt) in [(Decision::Refuse, 1), (Decision::Retry(ms(10)), 0)] {
        let mut call = asked(with_retries(1));
        call.decide(decision, Some(Reason::Breaker));
        assert_eq!(
            call.not_sent(),
            Some(NotSent { decision: Some(decision), reason: Reason::Breaker })
        );
        assert_eq!(call.next_step(at(0), &streams(), None), NextStep::WaitUntil(at(10)));
        assert_eq!(ask(&mut call, 10), Some(next_attempt));
    }
}

#[test]
fn a_fallback_response_needs_a_callee_that_has_one() {
    let step = |default_answer| {
        let mut call = asked(plain());
        call.decide(Decision::FallBack(FallbackResponse::Default), None);
        call.next_step(at(0), &streams(), Some(&Service { default_answer, ..service("api", 1) }))
    };
    assert_eq!((step(true), step(false)), (NextStep::FallbackResponse, NextStep::Fail));
}

#[test]
fn a_node_cannot_retry_beyond_the_stated_retries_but_decides_if_none_are_stated() {
    let again = Some(Decision::Retry(ms(5)));
    let attempts = |policy| {
        let mut call = asked(policy);
        let mut attempts = 1;
        while attempts < 8 && fail(&mut call, CallOutcome::Error, again, 0) != NextStep::Fail {
            ask(&mut call, 0);
            attempts += 1;
        }
        attempts
    };
    assert_eq!([with_retries(0), with_retries(2), plain()].map(attempts), [1, 3, 8]);
    assert_eq!(
        fail(&mut asked(plain()), CallOutcome::Error, None, 0),
        NextStep::Fail,
        "a caller does not retry unasked"
    );
}

#[test]
fn a_stated_backoff_replaces_that_of_the_node_which_is_informed() {
    let again = Some(Decision::Retry(ms(500)));
    assert_eq!(
        fail(&mut asked(with_retries(1)), CallOutcome::Error, again, 0),
        NextStep::WaitUntil(at(10))
    );
    assert_eq!(
        fail(&mut asked(plain()), CallOutcome::Error, again, 0),
        NextStep::WaitUntil(at(500))
    );
    let mut call = asked(with_retries(1));
    route(&mut call, 0);
    end(&mut call, 0, CallOutcome::Error, 50);
    let site = call.site(at(50), &streams());
    assert_eq!((site.may_retry, site.backoff, site.planned_left), (true, Some(ms(10)), ms(160)));
}

#[test]
fn a_call_that_is_not_idempotent_is_sent_again_only_after_a_refusal_and_is_never_hedged() {
    let policy = CallPolicy { idempotent: false, ..with_retries(3) };
    for decision in [None, Some(Decision::Retry(ms(5)))] {
        for outcome in [CallOutcome::Error, CallOutcome::TimedOut, CallOutcome::Reset] {
            assert_eq!(
                fail(&mut asked(policy.clone()), outcome, decision, 0),
                NextStep::Fail,
                "{outcome:?}"
            );
        }
        assert_eq!(
            fail(&mut asked(policy.clone()), CallOutcome::Refused, decision, 0),
            NextStep::WaitUntil(at(10))
        );
    }
    let mut call = asked(policy);
    route(&mut call, 0);
    assert_eq!(hedge(&mut call, 10), None);
}

#[test]
fn a_queued_call_can_be_routed_at_any_time_and_its_timeout_starts_then() {
    let mut call = asked(with_retries(0));
    call.decide(Decision::Retry(ms(5_000)), None);
    assert_eq!(call.next_step(at(0), &streams(), None), NextStep::WaitUntil(at(DEADLINE)));
    assert_eq!(call.queued_for(at(300)), ms(700));
    let attempt = route(&mut call, 300).unwrap();
    assert_eq!((attempt.ordinal, call.timer()), (0, Some(at(400))));
    assert_eq!(route(&mut call, 301), None, "it is under way");
}

#[test]
fn a_backoff_cannot_be_cut_short() {
    let mut call = asked(with_retries(1));
    fail(&mut call, CallOutcome::Error, Some(Decision::Retry(ms(5))), 0);
    assert_eq!(route(&mut call, 1), None);
}

#[test]
fn an_attempt_without_a_connection_is_refused_after_the_connect_timeout() {
    let first_due = |connect_timeout| {
        let mut call = asked(CallPolicy { connect_timeout, ..plain() });
        route(&mut call, 0);
        (call.cannot_connect(0), call.timer(), call.due(at(100)))
    };
    assert_eq!(
        first_due(Some(ms(20))),
        (true, Some(at(20)), Some(Due::End(0, CallOutcome::Refused)))
    );
    for too_late in [None, Some(ms(200))] {
        assert_eq!(
            first_due(too_late),
            (false, Some(at(100)), Some(Due::End(0, CallOutcome::TimedOut)))
        );
    }
}
