use hms_sim::faults::FaultId;
use hms_sim::world::{Flow, Harm, RequestLog, TraceKind, TraceRow};

use super::*;
use crate::fixture::{Made, asks, made_with, row};

/// Of 100 requests in each tenth of a second, so many fail in these seconds, and `usual` in all
/// others.
fn clients(usual: u32, parts: &[(u64, u64, u32)]) -> RequestLog {
    let mut request_log = RequestLog::default();
    for second in 0..120 {
        let part = parts.iter().find(|(from, until, _)| (*from..*until).contains(&second));
        let failed = part.map_or(usual, |(_, _, failed)| *failed);
        asks(&mut request_log, Flow::Load(0), second, second + 1, 100 - failed, failed);
    }
    request_log
}

/// A run with faults of these names, keys, beginnings and lengths.
fn run(faults: &[(&str, &str, u64, u64)], request_log: &RequestLog) -> Made {
    let mut text = String::new();
    let mut trace = Vec::<TraceRow>::new();
    for (id, (name, keys, at, lasts)) in (0..).zip(faults) {
        text +=
            &format!("[[fault]]\nname = \"{name}\"\n{keys}\nat = \"{at}s\"\nfor = \"{lasts}s\"\n");
        trace.extend([
            row(*at, TraceKind::FaultBegan(FaultId(id))),
            row(at + lasts, TraceKind::FaultEnded(FaultId(id))),
        ]);
    }
    made_with(&text, trace, &Harm::default(), request_log)
}

/// Start, end and causes of each outage.
fn describe(made: &Made) -> Vec<String> {
    let describe = |outage: &Outage| {
        let end = outage.end.map_or("the end".to_owned(), |end| end.as_secs_f64().to_string());
        format!("{} to {end}: {}", outage.start.as_secs_f64(), outage.cause_names())
    };
    made.outages.iter().map(describe).collect()
}

const NEEDED: &str = "kind = \"outage\"\ntarget = { service = \"back\" }";
const ELSEWHERE: &str = "kind = \"partition\"\nsides = [[0], [1]]";

#[test]
fn failures_without_an_event_are_an_unexplained_outage_even_if_they_take_most_of_the_run() {
    assert_eq!(describe(&run(&[], &clients(0, &[(40, 50, 100)]))), ["40 to 50: unexplained"]);
    assert_eq!(describe(&run(&[], &clients(2, &[(20, 120, 10)]))), ["20 to the end: unexplained"]);
}

#[test]
fn a_steady_share_of_failures_is_usual_up_to_a_fifth() {
    assert_eq!(describe(&run(&[], &clients(15, &[]))), [""; 0]);
    assert_eq!(describe(&run(&[], &clients(30, &[]))), ["0 to the end: unexplained"]);
}

#[test]
fn a_brief_start_is_no_outage_and_a_long_one_is() {
    assert_eq!(describe(&run(&[], &clients(0, &[(0, 1, 100)]))), [""; 0]);
    assert_eq!(describe(&run(&[], &clients(0, &[(0, 6, 100)]))), ["0 to 6: start of the cluster"]);
}

#[test]
fn a_fault_that_ended_long_ago_explains_nothing() {
    let made = run(&[("old", NEEDED, 20, 5)], &clients(0, &[(20, 25, 100), (80, 90, 100)]));
    assert_eq!(describe(&made), ["20 to 25: old", "80 to 90: unexplained"]);
}

#[test]
fn a_later_fault_is_a_cause_only_if_it_makes_the_outage_worse_or_longer() {
    let faults = [("first", NEEDED, 20, 40), ("second", NEEDED, 30, 5)];
    assert_eq!(describe(&run(&faults, &clients(0, &[(20, 60, 30)]))), ["20 to 60: first"]);
    assert_eq!(
        describe(&run(&faults, &clients(0, &[(30, 35, 90), (20, 60, 30)]))),
        ["20 to 60: first, second"]
    );
    let faults = [("first", NEEDED, 20, 15), ("second", ELSEWHERE, 30, 30)];
    assert_eq!(describe(&run(&faults, &clients(0, &[(20, 60, 100)]))), ["20 to 60: first, second"]);
}

#[test]
fn a_pause_between_sporadic_failures_just_before_the_end_is_no_recovery() {
    let parts: Vec<_> = (60..120).step_by(3).map(|second| (second, second + 1, 50)).collect();
    assert_eq!(describe(&run(&[], &clients(0, &parts))), ["60 to the end: unexplained"]);
}

#[test]
fn objectives_count_what_no_incident_includes() {
    let beyond = |made: &Made| -> Vec<Option<f64>> {
        let beyond = |outage: &Outage| {
            outage.beyond_incidents(&made.incidents, &made.scenario.run).map(Duration::as_secs_f64)
        };
        made.outages.iter().map(beyond).collect()
    };
    let made = run(
        &[("fault", NEEDED, 20, 5)],
        &clients(0, &[(20, 25, 100), (60, 70, 100), (90, 120, 100)]),
    );
    assert_eq!(beyond(&made), [None, Some(10.0), Some(30.0)]);
    // The run leaves no time to recover from this fault.
    assert_eq!(beyond(&run(&[("late", NEEDED, 115, 20)], &clients(0, &[(115, 120, 100)]))), [None]);
}
