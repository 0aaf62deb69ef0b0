use hms_machine::{NodeId, NodeRandom, Seed, Streams};
use proptest::prelude::*;

use super::*;
use crate::tunables::{ms, secs};

fn at(millis: u64) -> Instant {
    Instant::ZERO + ms(millis)
}

fn when<T>(now: Instant, act: impl FnOnce(&mut Context<'_, ()>) -> T) -> T {
    let mut random = NodeRandom::new(Streams::new(Seed(1)));
    act(&mut Context::new(now, now, NodeId(0), &mut random, &mut Vec::new()))
}

/// A replica that is ready at 0, and whose work may take a minute.
fn ready(was_moved: bool) -> Lifecycle {
    let mut replica = Lifecycle::new(AgentId(0), was_moved, at(0));
    assert!(replica.start(at(0)));
    assert!(when(at(0), |cx| replica.handle_ready(secs(60), &Default::default(), cx)));
    replica
}

/// Serves the deadlines before `end`, up to the first decision.
fn run(replica: &mut Lifecycle, responds: bool, end: u64) -> Option<(Instant, Due)> {
    while let Some(now) = replica.deadline().filter(|now| *now < at(end)) {
        if let Some(due) = when(now, |cx| replica.on_timeout(&Default::default(), cx)) {
            return Some((now, due));
        }
        if responds {
            when(now, |cx| replica.handle_response(cx));
        }
    }
    None
}

fn exit(replica: &mut Lifecycle) -> Option<Then> {
    when(at(0), |cx| replica.handle_exit(None, cx))
}

#[test]
fn a_repair_needs_a_work_probe_or_three_requests_in_a_row_and_a_first_start_does_not() {
    use Work::{ProbeFailed, ProbeSucceeded, RequestSucceeded as Served};
    assert!(ready(false).takes_calls() && !ready(true).takes_calls());
    let proves = |works: &[Work]| {
        let mut replica = ready(true);
        works.iter().any(|work| replica.handle_work(*work, &Default::default(), at(1)))
    };
    assert!(proves(&[ProbeFailed, ProbeSucceeded]) && proves(&[Served; 3]));
    assert!(!proves(&[Served, Served, ProbeFailed, Served]));
}

#[test]
fn long_work_prolongs_a_verification_unless_the_process_fails_or_hangs() {
    let [mut working, mut failing, mut hung] = [true; 3].map(ready);
    run(&mut working, true, 59_999);
    assert!(working.takes_calls() && !working.runs());
    assert_eq!(run(&mut working, true, 60_001), Some((at(60_000), Due::Unverified)));

    failing.handle_work(Work::ProbeFailed, &Default::default(), at(1));
    assert_eq!(run(&mut failing, true, 3_001), Some((at(3_000), Due::Unverified)));
    assert_eq!(run(&mut hung, false, 1_001), Some((at(1_000), Due::Hang)));
}

#[test]
fn a_process_that_stalls_during_its_verification_still_has_to_prove_itself() {
    let mut replica = ready(true);
    when(at(1_000), |cx| replica.keep_hung(Some(at(3_000)), None, cx));
    when(at(2_000), |cx| replica.resume(secs(60), &Default::default(), cx));
    assert!(matches!(replica.state(), State::Verifying { .. }) && replica.attempt().is_some());
}

#[test]
fn a_hung_process_is_kept_without_calls_until_it_responds_or_its_time_is_up() {
    assert_eq!(run(&mut ready(false), true, 9_000), None);
    let mut replica = ready(false);
    assert_eq!(run(&mut replica, false, 9_000), Some((at(1_000), Due::Hang)));
    when(at(1_000), |cx| replica.keep_hung(Some(at(3_000)), Some(cx.now), cx));
    assert!(!replica.takes_calls());
    let mut recovered = replica.clone();
    assert!(when(at(1_001), |cx| recovered.handle_response(cx)));
    when(at(1_001), |cx| recovered.resume(secs(60), &Default::default(), cx));
    assert!(recovered.takes_calls());

    let decision = Due::Decide(Cause::Hang);
    for expected in [(at(1_000), Due::Replace), (at(2_000), Due::Replace), (at(3_000), decision)] {
        assert_eq!(run(&mut replica, false, 9_000), Some(expected));
    }
}

#[test]
fn the_end_of_a_stopped_process_is_no_failure_and_a_removal_is_final() {
    let mut replica = ready(false);
    assert_eq!(exit(&mut replica.clone()), Some(Then::Decide(Cause::Crash)));
    for then in [Then::Continue, Then::Remove, Then::FollowGroup] {
        assert!(when(at(0), |cx| replica.stop(then, Stop { drain: secs(1), grace: secs(5) }, cx)));
    }
    assert_eq!(replica.deadline(), Some(at(1_000)));
    assert_eq!([exit(&mut replica), exit(&mut replica)], [Some(Then::Remove), None]);
}

#[test]
fn a_replica_is_not_started_while_it_is_to_move_or_is_isolated() {
    let mut replica = ready(false);
    exit(&mut replica);
    replica.relocate(at(500), at(0));
    assert!(!replica.start(at(1)));
    assert_eq!(run(&mut replica, false, 9_000), Some((at(500), Due::NotMoved)));
    replica.isolate(at(5_000));
    assert!(!replica.start(at(501)));
    assert_eq!(run(&mut replica, false, 9_000), Some((at(5_000), Due::Release)));
    assert_eq!(replica.state(), State::Pending { is_repair: true });
}

proptest! {
    #[test]
    fn only_an_exit_ends_a_process_and_a_deadline_that_was_served_moves(
        inputs in prop::collection::vec((0u8..10, 0u64..2000), 0..60),
    ) {
        let supervisor = SupervisorConfiguration::default();
        let mut replica = ready(false);
        let mut now = at(0);
        for (input, later) in inputs {
            now += ms(later);
            let had_process = replica.has_process();
            when(now, |cx| {
                match input {
                    0 => _ = replica.handle_exit(None, cx),
                    1 => _ = replica.start(now),
                    2 => _ = replica.handle_ready(secs(5), &supervisor, cx),
                    3 => _ = replica.handle_work(Work::ProbeFailed, &supervisor, now),
                    4 => _ = replica.handle_work(Work::ProbeSucceeded, &supervisor, now),
                    5 => if replica.handle_response(cx) { replica.resume(secs(5), &supervisor, cx) },
                    6 => replica.keep_hung(Some(now + secs(2)), Some(now), cx),
                    7 => replica.escalate(Cause::CrashLoop, cx),
                    8 => replica.decide_by(now + secs(1)),
                    _ => _ = replica.stop(Then::Continue, Stop { drain: secs(1), grace: secs(1) }, cx),
                }
                let due = replica.on_timeout(&supervisor, cx);
                if let Some(Due::Hang | Due::Start(_) | Due::Unverified | Due::Decide(Cause::Hang)) = due {
                    replica.stop(Then::Continue, Stop::default(), cx);
                }
            });
            prop_assert!(replica.has_process() || !had_process || input == 0);
            prop_assert!(replica.deadline().is_none_or(|deadline| deadline > now));
        }
    }
}
