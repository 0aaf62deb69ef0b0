//! Calls that failed or were refused: retries, fallback responses and errors, as the caller's node
//! decides.

use hms_machine::sorted::SortedMap;
use hms_machine::{CallOutcome, Context, FallbackResponse, Input, Origin, Purpose};
use hms_scenario::file::FanOut;
use hms_scenario::model::{Arrivals, Call, FaultKind};
use proptest::prelude::*;

use super::toy::Chat;
use super::*;
use crate::faults::example::{always_secs, exponential_secs, load, ratio, service};
use crate::world::calls::Caller;

const WHIM: Purpose = Purpose::named("test/toy-whim");

const MILLIS: fn(u64) -> Duration = Duration::from_millis;

/// [`pair`] whose agents respond with errors only, and whose clients try twice.
fn broken() -> Scenario {
    let mut scenario = pair(5.0, 0.001);
    scenario.services[0].operations[0].errors = ratio(1.0);
    scenario.loads[0].policy.retries = Some(1);
    scenario
}

/// The same with clients that leave retries and backoff to their node.
fn broken_and_unstated() -> Scenario {
    let mut scenario = broken();
    scenario.loads[0].policy.retries = None;
    scenario.loads[0].policy.backoff = None;
    scenario
}

/// How many attempts each call has made.
fn attempts(simulation: &Toys) -> SortedMap<u32, usize> {
    let mut by_trace: SortedMap<u64, u32> = SortedMap::new();
    toy(simulation, INGRESS)
        .ends()
        .iter()
        .for_each(|end| *by_trace.entry(end.trace).or_default() += 1);
    let mut counts = SortedMap::new();
    by_trace.into_values().for_each(|attempts| *counts.entry(attempts).or_default() += 1);
    counts
}

#[test]
fn a_node_that_says_nothing_leaves_the_caller_its_own_retries() {
    let simulation = scripted(broken(), |_, _, _| false);
    assert_eq!(attempts(&simulation).into_keys().collect::<Vec<_>>(), [2]);
    let ends = toy(&simulation, INGRESS).ends();
    assert!(ends.iter().all(|end| end.retries == (end.attempt == 0) && end.last));
}

#[test]
fn a_node_tries_as_often_as_it_likes_unless_the_caller_states_its_retries() {
    let five_retries: Script = |_, input, cx| match input {
        Input::CallEnded(end) if end.attempt < 5 => {
            cx.retry(end.call, MILLIS(10));
            true
        }
        _ => false,
    };
    assert_eq!(attempts(&scripted(broken(), five_retries)).into_keys().collect::<Vec<_>>(), [2]);
    let simulation = scripted(broken_and_unstated(), five_retries);
    assert_eq!(attempts(&simulation).into_keys().collect::<Vec<_>>(), [6]);
    assert_eq!(
        simulation.model.recorder.loads[0].ended.max() / 1_000_000,
        56,
        "six times a millisecond, and five pauses"
    );
}

#[test]
fn nothing_is_tried_beyond_the_deadline() {
    let simulation = scripted(broken_and_unstated(), |_, input, cx| match input {
        Input::CallEnded(end) => {
            cx.retry(end.call, Duration::ZERO);
            true
        }
        _ => false,
    });
    let ended = &simulation.model.recorder.loads[0].ended;
    assert!(ended.len() > 90);
    assert!(
        ended.min() > 998_000_000 && ended.max() < 1_001_000_000,
        "{} {}",
        ended.min(),
        ended.max()
    );
}

#[test]
fn a_node_that_gives_up_stops_the_callers_own_retries() {
    let simulation = scripted(broken(), |_, input, cx| match input {
        Input::CallEnded(end) => {
            assert_eq!(end.retries, end.attempt == 0);
            cx.give_up(end.call);
            // The first decision counts.
            cx.retry(end.call, Duration::ZERO);
            true
        }
        _ => false,
    });
    assert_eq!(attempts(&simulation).into_keys().collect::<Vec<_>>(), [1]);
}

#[test]
fn a_refused_attempt_is_one_of_the_callers_own() {
    let refuse_first = |toy: &mut Toy, input: &Input<Chat>, cx: &mut Context<'_, Chat>| match input
    {
        Input::Call(call) if call.attempt == 0 => {
            cx.refuse(call.id);
            toy.route_to(call, 0, cx);
            true
        }
        _ => false,
    };
    let mut scenario = broken();
    scenario.services[0].operations[0].errors = ratio(0.0);
    let simulation = scripted(scenario.clone(), refuse_first);
    assert_eq!(simulation.model.recorder.loads[0].requests.failed, 0);
    assert!(toy(&simulation, INGRESS).ends().iter().all(|end| end.attempt == 1));
    scenario.loads[0].policy.retries = Some(0);
    let simulation = scripted(scenario, refuse_first);
    assert_eq!(simulation.model.recorder.loads[0].requests.succeeded, 0);
}

#[test]
fn a_call_that_is_put_off_is_asked_about_again_and_has_lost_no_attempt() {
    let mut scenario = broken();
    scenario.services[0].operations[0].errors = ratio(0.0);
    scenario.loads[0].policy.retries = Some(0);
    let simulation = scripted(scenario, |toy, input, cx| match input {
        Input::Call(call)
            if toy.calls().iter().filter(|(_, asked)| asked.id == call.id).count() <= 3 =>
        {
            cx.retry(call.id, MILLIS(20));
            true
        }
        _ => false,
    });
    let record = &simulation.model.recorder.loads[0];
    assert_eq!(record.requests.failed, 0);
    // Three times 20 ms and the work, to the precision of the histogram.
    let least = record.succeeded.min();
    let most = record.succeeded.max();
    assert!(least > 60_900_000 && most < 61_100_000, "{least} {most}");
    assert!(toy(&simulation, INGRESS).ends().iter().all(|end| end.attempt == 0));
}

#[test]
fn a_call_that_is_put_off_can_be_sent_before_the_node_is_asked_again() {
    let mut scenario = broken();
    scenario.services[0].operations[0].errors = ratio(0.0);
    scenario.loads[0].policy.timeout = MILLIS(5);
    let simulation = scripted(scenario, |toy, input, cx| match input {
        Input::Call(call) => {
            cx.retry(call.id, Duration::from_secs(10));
            toy.alarm = Some(cx.now + MILLIS(20));
            true
        }
        Input::Timeout => {
            toy.alarm = None;
            toy.calls().last().into_iter().for_each(|(_, call)| toy.route_to(call, 0, cx));
            true
        }
        _ => false,
    });
    let record = &simulation.model.recorder.loads[0];
    assert!(record.requests.failed == 0 && record.requests.succeeded > 90, "{:?}", record.requests);
    assert_eq!(record.succeeded.max() / 1_000_000, 21, "the wait and the work");
    let tally = simulation.model.recorder.reasons.of(hms_machine::ServiceId(0)).unwrap();
    assert_eq!(tally.retries, 0);
}

/// Serves from the cache what has failed.
fn cached(_: &mut Toy, input: &Input<Chat>, cx: &mut Context<'_, Chat>) -> bool {
    if let Input::CallEnded(end) = input
        && end.outcome != CallOutcome::Ok
    {
        cx.fall_back(end.call, FallbackResponse::Cache);
        return true;
    }
    false
}

#[test]
fn a_cache_knows_its_share_of_the_calls_and_what_it_does_not_know_has_failed() {
    let mut scenario = broken();
    scenario.services[0].cache = ratio(0.3);
    scenario.loads[0].arrivals = Arrivals::Regular { rate: 100.0 };
    let simulation = scripted(scenario, cached);
    let requests = simulation.model.recorder.loads[0].requests;
    assert!(requests.succeeded == 0 && requests.open() <= 1, "{requests:?}");
    let share = requests.degraded as f64 / requests.ended() as f64;
    assert!((share - 0.3).abs() < 0.04, "{share}");
    assert!(
        simulation.model.recorder.loads[0].succeeded.is_empty(),
        "a substitute is no answer of the service"
    );
    let rows = &simulation.model.recorder.series;
    let in_rows = rows.iter().map(|row| row.requests.degraded).sum::<u64>();
    assert!(requests.degraded - in_rows <= 1, "{in_rows}");
}

#[test]
fn there_are_no_fallback_responses_that_the_deployment_does_not_offer() {
    let degraded = |offered: bool, substitute: Script| {
        let mut scenario = broken();
        scenario.services[0].default_answer = offered;
        let simulation = scripted(scenario, substitute);
        let place = &simulation.model.directory().services[0];
        assert_eq!((place.cached, place.defaulted), (false, offered));
        let requests = simulation.model.recorder.loads[0].requests;
        requests.degraded as f64 / requests.ended() as f64
    };
    // In response to the question where to go.
    let default: Script = |_, input, cx| match input {
        Input::Call(call) => {
            cx.fall_back(call.id, FallbackResponse::Default);
            true
        }
        _ => false,
    };
    assert_eq!(
        (degraded(true, default), degraded(false, default), degraded(true, cached)),
        (1.0, 0.0, 0.0)
    );
}

/// A front on host 0 that calls a broken back on host 1.
fn front_and_broken_back(fan_out: FanOut) -> Scenario {
    let mut scenario = pair(5.0, 0.001);
    scenario.services[0].replicas = 1;
    scenario.services.push(service("back", 1));
    scenario.services[1].operations[0].errors = ratio(1.0);
    scenario.services[1].default_answer = true;
    let policy = load("call", Arrivals::Regular { rate: 1.0 }).policy;
    let stage = (fan_out == FanOut::Parallel).then_some(0);
    let call = Call { count: 2, stage, ..Call::new(hms_machine::ServiceId(1), policy) };
    scenario.services[0].operations[0].calls = vec![call];
    scenario
}

#[test]
fn an_error_that_is_passed_on_says_so_and_ones_own_does_not() {
    for fan_out in [FanOut::Sequential, FanOut::Parallel] {
        let simulation = scripted(front_and_broken_back(fan_out), |_, _, _| false);
        let origins = |node| {
            toy(&simulation, node)
                .ends()
                .into_iter()
                .map(|end| (end.outcome, end.origin))
                .collect::<Vec<_>>()
        };
        let all_are = |node, origin| {
            !origins(node).is_empty()
                && origins(node).iter().all(|end| *end == (CallOutcome::Error, origin))
        };
        assert!(all_are(INGRESS, Origin::Dependency), "{fan_out:?}: {:?}", origins(INGRESS));
        assert!(all_are(0, Origin::Callee), "{fan_out:?}: {:?}", origins(0));
    }
}

#[test]
fn a_client_learns_of_a_fallback_response_used_further_down() {
    for fan_out in [FanOut::Sequential, FanOut::Parallel] {
        let simulation = scripted(front_and_broken_back(fan_out), |toy, input, cx| match input {
            Input::CallEnded(end) if toy.node == NodeId(0) => {
                cx.fall_back(end.call, FallbackResponse::Default);
                true
            }
            _ => false,
        });
        let requests = simulation.model.recorder.loads[0].requests;
        assert!(requests.degraded > 90, "{requests:?}");
        assert_eq!((requests.succeeded, requests.failed), (0, 0));
        let ends = toy(&simulation, INGRESS).ends();
        assert!(
            ends.iter().all(|end| end.outcome == CallOutcome::Ok),
            "the front itself has answered"
        );
        let without = scripted(front_and_broken_back(fan_out), |_, _, _| false);
        assert_eq!(without.model.recorder.loads[0].requests.degraded, 0);
    }
}

#[test]
fn a_start_up_question_has_no_fallback_response() {
    let mut scenario = front_and_broken_back(FanOut::Sequential);
    scenario.services[0].needs = vec![hms_machine::ServiceId(1)];
    scenario.services[1].startup = always_secs(1_000.0);
    let simulation = scripted(scenario, |_, input, cx| match input {
        Input::Call(call) => {
            cx.fall_back(call.id, FallbackResponse::Default);
            true
        }
        _ => false,
    });
    assert_eq!(
        rows(&simulation, |_, kind| matches!(kind, TraceKind::AgentReady { .. }).then_some(())),
        []
    );
}

#[test]
fn start_up_questions_are_the_same_whatever_the_stack_does_meanwhile() {
    let mut scenario = front_and_broken_back(FanOut::Sequential);
    scenario.services[0].needs = vec![hms_machine::ServiceId(1)];
    scenario.services[1].startup = always_secs(3.0);
    let asked = |chat| {
        let script: Script = |_, _, _| false;
        let configuration =
            ToyConfiguration { chat, script: Some(script), ..ToyConfiguration::default() };
        let simulation = finished(scenario.clone(), configuration, 1);
        let calls = toy(&simulation, 0).calls();
        calls.iter().filter(|(at, _)| *at < secs(3)).map(|(_, call)| call.trace).collect::<Vec<_>>()
    };
    let quiet = asked(None);
    assert!(
        quiet.len() >= 10 && quiet.windows(2).all(|pair| pair[0] != pair[1]),
        "{}",
        quiet.len()
    );
    assert_eq!(quiet, asked(Some(MILLIS(7))));
}

/// Says anything about anything.
fn whims(toy: &mut Toy, input: &Input<Chat>, cx: &mut Context<'_, Chat>) -> bool {
    let whim = cx.draw(WHIM).below(8);
    let soon = MILLIS(cx.draw(WHIM).below(30));
    let say = |call, whim, cx: &mut Context<'_, Chat>| match whim {
        0 => cx.retry(call, soon),
        1 => cx.give_up(call),
        2 => cx.fall_back(call, FallbackResponse::Cache),
        3 => cx.fall_back(call, FallbackResponse::Default),
        4 => cx.refuse(call),
        _ => {}
    };
    match input {
        Input::Call(call) if whim < 6 => say(call.id, whim, cx),
        Input::Call(call) => {
            toy.route_to(call, 0, cx);
            toy.hedge_to(call, 1, cx);
            say(call.id, soon.as_nanos() % 5, cx);
            toy.alarm = Some(cx.now + soon);
        }
        Input::Timeout => {
            toy.alarm = None;
            let calls = toy.calls();
            calls.iter().rev().take(4).for_each(|(_, call)| toy.hedge_to(call, 1, cx));
            calls.iter().rev().take(4).for_each(|(_, call)| say(call.id, whim, cx));
        }
        Input::CallEnded(end) => say(end.call, whim, cx),
        Input::Request(request) if whim < 2 => {
            cx.shed(request.id);
            toy.messages_received += 1;
        }
        Input::Request(request) => cx.admit(request.id),
        _ => return false,
    }
    true
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn every_request_succeeds_or_is_degraded_or_fails_or_is_open(
        seed in 0u64..1_000, work in 1u64..60, timeout in 5u64..300, retries in 0u32..4, deadline in 5u64..900,
    ) {
        let mut scenario = pair(60.0, 0.0);
        scenario.run.duration = Duration::from_secs(6);
        scenario.services.push(service("back", 2));
        for service in &mut scenario.services {
            service.operations[0].work = exponential_secs(work as f64 / 1e3);
            service.operations[0].errors = ratio(0.2);
            service.cache = ratio(0.5);
            service.default_answer = true;
            service.workers = 2;
        }
        let mut policy = load("call", Arrivals::Regular { rate: 1.0 }).policy;
        policy.timeout = MILLIS(timeout);
        policy.retries = Some(retries);
        scenario.services[0].operations[0].calls =
            vec![Call { count: 2, chance: ratio(0.7), ..Call::new(hms_machine::ServiceId(1), policy.clone()) }];
        scenario.services[0].operations[0].calls[0].stage = (seed % 2 == 0).then_some(0);
        scenario.loads[0].policy = policy;
        scenario.loads[0].deadline = MILLIS(deadline);
        let scenario = inject_fault(inject_fault(scenario, FaultKind::AgentCrash, 0, 2, 0.0), FaultKind::Pause, 1, 3, 0.5);
        let scenario = inject_fault(inject_fault(scenario, FaultKind::Crash { disk_lost: false }, 0, 4, 0.5), FaultKind::Hang, 1, 5, 0.5);
        let script: Script = whims;
        let configuration = ToyConfiguration { script: Some(script), ..ToyConfiguration::default() };
        let simulation = finished(scenario, configuration, seed);
        let requests = simulation.model.recorder.loads[0].requests;
        let client = |call: &crate::world::calls::CallState| matches!(call.caller, Caller::Client { .. });
        let open = simulation.model.calls.values().filter(|call| client(call)).count() as u64;
        prop_assert_eq!(requests.started, requests.succeeded + requests.degraded + requests.failed + open);
        prop_assert!(requests.degraded > 0 && requests.failed > 0, "{:?}", requests);
        // A node that has lived through all of it has heard of the end of every request that it let
        // in, but for those still there.
        let survivor = toy(&simulation, 1);
        let there = simulation.model.jobs.values().filter(|job| job.instance.0 % 2 == 1).count();
        let told = survivor.requests_ended().len() + survivor.messages_received as usize;
        prop_assert!(survivor.messages_received > 0);
        prop_assert_eq!(survivor.requests().len(), told + there);
    }
}
