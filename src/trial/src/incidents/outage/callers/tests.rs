use hms_machine::{AgentId, Exit, ServiceId};
use hms_sim::faults::FaultId;
use hms_sim::world::{Flow, Harm, RequestLog, TraceKind, TraceRow};

use super::*;
use crate::fixture::{asks, down, made_with, ready, row, secs, served};

const RUN: Duration = Duration::from_secs(120);
const CLIENTS: Flow = Flow::Load(0);
const BACK: Flow = Flow::Service(ServiceId(1));

fn outage(at: u64, lasts: u64, service: &str) -> String {
    format!(
        "[[fault]]\nkind = \"outage\"\nat = \"{at}s\"\nfor = \"{lasts}s\"\ntarget = {{ service = \
         \"{service}\" }}\n"
    )
}

/// Beginning and end of faults in the order of the file.
fn inject(faults: &[(u64, u64)]) -> Vec<TraceRow> {
    let rows = |(id, (at, lasts)): (usize, &(u64, u64))| {
        let fault = FaultId(id as u32);
        [row(*at, TraceKind::FaultBegan(fault)), row(at + lasts, TraceKind::FaultEnded(fault))]
    };
    faults.iter().enumerate().flat_map(rows).collect()
}

/// So many of ten clients in each tenth of a second succeed in these seconds; in all others
/// all are.
fn clients(parts: &[(u64, u64, u32)]) -> RequestLog {
    let mut request_log = RequestLog::default();
    for second in 0..120 {
        let part = parts.iter().find(|(from, until, _)| (*from..*until).contains(&second));
        let succeeded = part.map_or(10, |(_, _, succeeded)| *succeeded);
        asks(&mut request_log, CLIENTS, second, second + 1, succeeded, 10 - succeeded);
    }
    request_log
}

fn incidents(faults: &str, trace: Vec<TraceRow>, request_log: &RequestLog) -> Vec<Incident> {
    made_with(faults, trace, &Harm::default(), request_log).incidents
}

/// Seconds for which clients suffered of each fault, and the second from which on they did not.
fn describe(incidents: &[Incident]) -> Vec<(f64, Option<f64>)> {
    let describe = |incident: &Incident| {
        (
            incident.client_outage(RUN).as_secs_f64(),
            incident.restored.map(hms_machine::Instant::as_secs_f64),
        )
    };
    incidents.iter().map(describe).collect()
}

#[test]
fn an_outage_lasts_until_requests_succeed_as_before_however_long_ago_the_fault_has_ended() {
    let fault = outage(30, 20, "front");
    let trace = inject(&[(30, 20)]);
    // The fault ends at 50 s, and a breaker continues to refuse until 63 s.
    let request_log = clients(&[(30, 63, 0)]);
    assert_eq!(describe(&incidents(&fault, trace.clone(), &request_log)), [(33.0, Some(63.0))]);
    // Probes of which one succeeds in between end nothing.
    let request_log = clients(&[(30, 40, 0), (42, 63, 0)]);
    assert_eq!(describe(&incidents(&fault, trace.clone(), &request_log)), [(33.0, Some(63.0))]);
    // No caller was affected where all requests succeeded.
    let calm = incidents(&fault, trace, &clients(&[]));
    assert_eq!((describe(&calm), calm[0].suffered), (vec![(0.0, Some(30.0))], None));
}

#[test]
fn what_never_comes_back_lasts_as_long_as_the_run() {
    let request_log = clients(&[(30, 120, 5)]);
    let found = incidents(&outage(30, 20, "front"), inject(&[(30, 20)]), &request_log);
    assert_eq!(
        (describe(&found), found[0].service_recovery_or_worst(RUN)),
        (vec![(120.0, None)], Some(RUN))
    );
}

#[test]
fn callers_of_a_service_below_suffer_with_it_and_those_of_others_do_not() {
    let mut request_log = clients(&[]);
    asks(&mut request_log, BACK, 0, 30, 5, 0);
    asks(&mut request_log, BACK, 30, 40, 1, 4);
    asks(&mut request_log, BACK, 40, 120, 5, 0);
    // For example, clients get fallback responses while the calls of `front` to `back` fail.
    assert_eq!(
        describe(&incidents(&outage(30, 20, "back"), inject(&[(30, 20)]), &request_log)),
        [(10.0, Some(40.0))]
    );
    assert_eq!(
        describe(&incidents(&outage(30, 20, "front"), inject(&[(30, 20)]), &request_log)),
        [(0.0, Some(30.0))]
    );
    // Clients of `front` need `back`.
    let request_log = clients(&[(30, 45, 3)]);
    assert_eq!(
        describe(&incidents(&outage(30, 20, "back"), inject(&[(30, 20)]), &request_log)),
        [(15.0, Some(45.0))]
    );
}

#[test]
fn one_request_in_a_hundred_may_fail_and_two_may_not() {
    let mut request_log = clients(&[]);
    let fault = |request_log: &RequestLog| {
        incidents(&outage(30, 20, "front"), inject(&[(30, 20)]), request_log)[0].suffered
    };
    let late = |request_log: &mut RequestLog, count: u32| {
        let mut fresh = RequestLog::default();
        asks(&mut fresh, CLIENTS, 0, 31, 10, 0);
        asks(&mut fresh, CLIENTS, 31, 32, 10, 0);
        (0..count).for_each(|_| {
            fresh.begin(CLIENTS, secs(32));
            fresh.end(CLIENTS, secs(32), secs(32), false);
        });
        asks(&mut fresh, CLIENTS, 32, 120, 10, 0);
        *request_log = fresh;
    };
    late(&mut request_log, 1);
    assert_eq!(fault(&request_log), None);
    late(&mut request_log, 2);
    assert_eq!(fault(&request_log), Some(secs(32)));
}

#[test]
fn what_fails_at_any_time_is_no_outage_and_what_fails_beyond_it_is() {
    // One in ten requests fails whatever happens, now more and now less.
    let noisy = |from: u64, until: u64| {
        let mut request_log = RequestLog::default();
        for second in 0..120 {
            let failing = if (from..until).contains(&second) {
                6
            } else {
                [1, 0, 2, 1, 1][second as usize % 5]
            };
            asks(&mut request_log, CLIENTS, second, second + 1, 10 - failing, failing);
        }
        request_log
    };
    let fault = outage(40, 20, "front");
    let trace = inject(&[(40, 20)]);
    assert_eq!(describe(&incidents(&fault, trace.clone(), &noisy(0, 0))), [(0.0, Some(40.0))]);
    let [(outage, restored)] = describe(&incidents(&fault, trace, &noisy(40, 55)))[..] else {
        panic!("one fault")
    };
    assert!(
        (14.5..=16.0).contains(&outage) && restored.is_some_and(|at| (54.5..=56.0).contains(&at)),
        "{outage} {restored:?}"
    );
}

#[test]
fn a_fault_during_an_outage_counts_until_it_is_over_and_one_after_it_does_not_inherit_it() {
    let faults = outage(30, 20, "front") + &outage(40, 5, "front") + &outage(70, 5, "front");
    let trace = inject(&[(30, 20), (40, 5), (70, 5)]);
    let found = describe(&incidents(&faults, trace, &clients(&[(30, 60, 0), (71, 74, 0)])));
    assert_eq!(found, [(30.0, Some(60.0)), (20.0, Some(60.0)), (3.0, Some(74.0))]);
}

#[test]
fn a_mild_lasting_fault_is_usual_to_a_later_one() {
    let faults = outage(20, 95, "front") + &outage(60, 5, "front");
    let found = describe(&incidents(
        &faults,
        inject(&[(20, 95), (60, 5)]),
        &clients(&[(60, 65, 0), (20, 115, 9)]),
    ));
    assert_eq!(found[1], (5.0, Some(65.0)), "{found:?}");
    assert!(found[0].0 > 90.0, "{found:?}");
}

#[test]
fn clients_that_wait_instead_of_asking_suffer_until_they_give_up() {
    let mut request_log = RequestLog::default();
    asks(&mut request_log, CLIENTS, 0, 30, 1, 0);
    // Each of the few clients of a closed load waits for twenty seconds, and asks again.
    for at in [30, 50] {
        request_log.begin(CLIENTS, secs(at));
        request_log.end(CLIENTS, secs(at), secs(at + 20), false);
    }
    asks(&mut request_log, CLIENTS, 70, 120, 1, 0);
    assert_eq!(
        describe(&incidents(&outage(30, 35, "front"), inject(&[(30, 35)]), &request_log)),
        [(40.0, Some(70.0))]
    );
}

#[test]
fn requests_that_never_get_a_response_are_an_outage_that_never_ends() {
    let mut request_log = RequestLog::default();
    asks(&mut request_log, CLIENTS, 0, 30, 1, 0);
    (30..120).for_each(|second| request_log.begin(CLIENTS, secs(second)));
    assert_eq!(
        describe(&incidents(&outage(30, 20, "front"), inject(&[(30, 20)]), &request_log)),
        [(120.0, None)]
    );
}

#[test]
fn without_requests_there_is_no_outage() {
    let mut request_log = RequestLog::default();
    asks(&mut request_log, CLIENTS, 0, 30, 5, 0);
    asks(&mut request_log, CLIENTS, 30, 40, 0, 5);
    assert_eq!(
        describe(&incidents(&outage(30, 20, "front"), inject(&[(30, 20)]), &request_log)),
        [(10.0, Some(40.0))]
    );
}

#[test]
fn what_fails_before_a_service_is_up_is_not_usual() {
    let mut request_log = RequestLog::default();
    asks(&mut request_log, CLIENTS, 0, 8, 0, 5);
    asks(&mut request_log, CLIENTS, 8, 12, 5, 0);
    asks(&mut request_log, CLIENTS, 12, 20, 4, 1);
    asks(&mut request_log, CLIENTS, 20, 120, 5, 0);
    assert_eq!(
        describe(&incidents(&outage(12, 8, "front"), inject(&[(12, 8)]), &request_log)),
        [(8.0, Some(20.0))]
    );
}

#[test]
fn a_fault_never_detected_counts_as_the_worst_time_and_one_without_outage_is_kept_apart() {
    let crash = "[[fault]]\nkind = \"agent_crash\"\nat = \"30s\"\ntarget = { service = \"front\", \
        replica = 0 }\n";
    let trace = |detected: bool| {
        let failed = hms_machine::Record::AgentFailed {
            agent: AgentId(0),
            cause: hms_machine::Cause::Crash,
        };
        let began =
            [row(30, TraceKind::FaultBegan(FaultId(0))), down(30, 0, 0, Exit::Abnormal, Some(0))];
        let back = [ready(34, 0, 0), served(34, 0)];
        let detection = detected.then(|| crate::fixture::stack_row(31, 0, failed));
        began.into_iter().chain(detection).chain(back).collect::<Vec<_>>()
    };
    let times = |detected, request_log: &RequestLog| {
        let incident = &incidents(crash, trace(detected), request_log)[0];
        [
            incident.detection_or_worst(RUN),
            incident.recovery_or_worst(RUN),
            incident.service_recovery_or_worst(RUN),
        ]
        .map(|time| time.map(Duration::as_secs_f64))
    };
    let request_log = clients(&[(30, 33, 5)]);
    assert_eq!(times(true, &request_log), [Some(1.0), Some(4.0), Some(2.0)]);
    assert_eq!(times(false, &request_log), [Some(120.0); 3]);
    assert_eq!(times(true, &clients(&[])), [Some(1.0), Some(4.0), None]);
}

#[test]
fn only_the_schedule_decides_which_incidents_are_too_late_to_count() {
    let late = |at: u64| {
        let trace = vec![row(at, TraceKind::FaultBegan(FaultId(0)))];
        incidents(&outage(at, 1, "front"), trace, &RequestLog::default())[0].is_late(RUN)
    };
    assert_eq!((late(110), late(111)), (false, true));
}

#[test]
fn a_mild_outage_that_is_over_is_not_usual_to_the_next_fault() {
    let faults = outage(10, 25, "front") + &outage(42, 15, "front");
    let found = describe(&incidents(
        &faults,
        inject(&[(10, 25), (42, 15)]),
        &clients(&[(10, 35, 9), (42, 57, 9)]),
    ));
    assert_eq!(found, [(25.0, Some(35.0)), (15.0, Some(57.0))]);
}
