mod clock;
mod conventions;
mod identity;
mod instrumentation;
mod periods;
pub(crate) mod pools;
mod routes;
mod tables;
mod throttling;
mod truth;

pub(crate) use self::throttling::throttled;
use super::*;
use crate::traces;

/// Spans of one trace, a line each: `id parent service name kind start duration status`, in ms.
pub(crate) type Trace<'a> = &'a str;

/// The model of so many copies of each trace, in turn, 100 ms apart.
pub(crate) fn measured(traces: &[(usize, Trace<'_>)]) -> Model {
    let copies = traces.iter().flat_map(|(count, trace)| std::iter::repeat_n(*trace, *count));
    measure(spans((0..).step_by(100).zip(copies))).unwrap()
}

pub(crate) fn spans<'a>(traces: impl Iterator<Item = (u64, Trace<'a>)>) -> Spans {
    let mut csv =
        "trace_id,span_id,parent_id,service,name,kind,start_ms,duration_ms,status\n".to_owned();
    for (number, (base, trace)) in (1..).zip(traces) {
        for line in trace.lines() {
            let mut fields: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            fields.resize(8, String::new());
            fields[5] = (fields[5].parse::<u64>().unwrap() + base).to_string();
            csv += &format!("{number},{}\n", fields.join(","));
        }
    }
    read(&csv)
}

fn read(csv: &str) -> Spans {
    let mut spans = Spans::default();
    traces::read("t", csv.as_bytes(), &mut spans).unwrap();
    spans
}

/// A table with further columns. A row is `id,parent,service,name,…`, and id 1 begins a trace.
pub(crate) fn table(columns: &str, rows: impl IntoIterator<Item = impl ToString>) -> Spans {
    let mut csv =
        format!("trace_id,start_ms,duration_ms,span_id,parent_id,service,name,{columns}\n");
    let mut trace = 0;
    for row in rows.into_iter().map(|row| row.to_string()) {
        trace += u32::from(row.starts_with("1,"));
        csv += &format!("{trace},{trace}00,5,{row}\n");
    }
    read(&csv)
}

fn service_names(model: &Model) -> String {
    let mut names: Vec<&str> = model.services.iter().map(|service| &*service.name).collect();
    names.sort_unstable();
    names.join(" ")
}

/// Each operation as `service name own-time: calls`.
fn outline(model: &Model) -> Vec<String> {
    let call = |call: &Call| {
        let mut text = format!(" {}", model.services[call.target.service].name);
        let parts = [
            (call.count > 1, format!("*{}", call.count)),
            (call.chance < 1.0, format!("~{}", call.chance)),
            (call.stage.is_some(), format!("@{}", call.stage.unwrap_or(0))),
            (call.mode != Mode::Required, format!("({:?})", call.mode)),
        ];
        text.extend(parts.into_iter().filter(|(is_stated, _)| *is_stated).map(|(_, part)| part));
        text
    };
    let mut lines = Vec::new();
    for service in &model.services {
        for operation in &service.operations {
            let calls: String = operation.calls.iter().map(call).collect();
            let millis = operation.own_time.mean() / 1e6;
            let errors = operation.errors;
            let errors = if errors > 0.0 { format!(" fails {errors}") } else { String::new() };
            lines.push(format!("{} {} {millis:.0}{errors}:{calls}", service.name, operation.name));
        }
    }
    lines.sort();
    lines
}

fn says(model: &Model, text: &str) -> bool {
    model.notes.iter().any(|note| note.text.contains(text))
}

pub(crate) const PAGE: Trace<'_> = "1 - web page server 0 30
    2 1 web get client 2 20
    3 2 db get server 10 3";

#[test]
fn a_callees_time_is_that_which_its_caller_saw() {
    let model = measured(&[(20, PAGE)]);
    assert_eq!(outline(&model), ["db get 20:", "web page 10: db"]);
    assert_eq!(model.rate(&model.figures), Some(10.0));
}

#[test]
fn requests_of_one_name_are_told_apart_by_their_calls() {
    let model = measured(&[(30, PAGE), (10, "1 - web page server 0 4")]);
    assert_eq!(outline(&model), ["db get 20:", "web page#1 10: db", "web page#2 4:"]);
    assert_eq!(model.loads[0].mix, SortedMap::from([(0, 30), (1, 10)]));
}

#[test]
fn a_rare_pattern_of_calls_becomes_a_chance() {
    let model = measured(&[(18, PAGE), (2, "1 - web page server 0 10")]);
    assert_eq!(outline(&model)[1], "web page 10: db~0.9");
}

#[test]
fn repeated_calls_are_a_kind_of_their_own_if_they_take_another_time() {
    let twice = |time| {
        format!("1 - web list server 0 90\n2 1 db get server 1 {time}\n3 1 db get server 45 {time}")
    };
    assert_eq!(
        outline(&measured(&[(30, PAGE), (30, &twice(40))]))[..2],
        ["db get#1 20:", "db get#2 40:"]
    );
    assert_eq!(outline(&measured(&[(30, PAGE), (30, &twice(20))]))[0], "db get 20:");
}

#[test]
fn calls_keep_their_order_their_counts_and_their_stages() {
    let trace = "1 - web page server 0 50
        2 1 z get server 1 4
        3 1 z get server 5 4
        4 1 b get server 10 10
        5 1 a get server 11 5
        6 1 c get server 22 5
        7 1 c get server 22 5
        8 1 d get server 30 5
        9 1 mail send consumer 2 500";
    let lines = outline(&measured(&[(10, trace)]));
    assert_eq!(lines[5], "web page 22: z*2 b@1 a@1 c*2@2 d mail(Async)");
}

#[test]
fn an_error_counts_where_it_began() {
    let failed = "1 - web page server 0 30 500\n2 1 db get server 2 20 error";
    let whole = "1 - web page server 0 30\n2 1 db get server 2 20\n3 1 ads get server 23 5";
    let model = measured(&[(30, whole), (10, failed)]);
    assert_eq!(outline(&model), ["ads get 5:", "db get 20 fails 0.25:", "web page 5: db ads"]);
}

#[test]
fn one_error_beside_a_callee_that_is_down_does_not_stand_for_all_requests() {
    let down = "1 0 web page server 0 9 error\n2 1 db get server 1 2 error";
    let model = measured(&[(200, down), (1, "1 0 web page server 0 9 error")]);
    assert_eq!(model.services[0].operations[0].errors, 0.01);
}

#[test]
fn a_call_whose_failure_the_request_outlives_is_optional() {
    let model = measured(&[(15, PAGE), (5, &format!("{PAGE} error"))]);
    assert_eq!(outline(&model), ["db get 20 fails 0.25:", "web page 10: db(Optional)"]);
}

#[test]
fn a_retried_call_is_neither_optional_nor_an_error() {
    let retried = "1 - web page server 0 50\n2 1 db get server 2 20 error\n3 1 db get server 25 20";
    let model = measured(&[(15, PAGE), (5, retried)]);
    assert_eq!(outline(&model), ["db get 20:", "web page 10: db db~0.25"]);
}

#[test]
fn a_client_span_without_its_server_span_goes_where_others_of_its_name_go() {
    let lost = "1 - web page server 0 30\n2 1 web get client 2 20";
    assert_eq!(outline(&measured(&[(10, PAGE), (10, lost)])), ["db get 20:", "web page 10: db"]);
}

#[test]
fn stray_orphans_are_left_out_and_many_are_load() {
    let orphan = "3 2 db get server 10 3";
    let few = measured(&[(50, PAGE), (1, orphan)]);
    let many = measured(&[(50, PAGE), (20, orphan)]);
    assert_eq!((few.loads.len(), many.loads.len()), (1, 2));
    assert!(says(&few, "stray requests") && says(&many, "taken as load: 20"));
}

#[test]
fn a_call_that_closes_a_cycle_counts_for_its_caller() {
    let trace = "1 - web page server 0 30
        2 1 auth check server 2 20
        3 2 web keys server 4 10
        4 3 db get server 5 4";
    let model = measured(&[(10, trace)]);
    assert_eq!(outline(&model), ["auth check 16: db", "db get 4:", "web page 10: auth"]);
    assert!(says(&model, "auth → web ("));
}

#[test]
fn spans_that_are_their_own_ancestors_are_left_out() {
    let model =
        measured(&[(10, PAGE), (1, "1 2 a x server 0 1\n2 1 b x server 0 1\n3 3 c x server 0 1")]);
    assert_eq!(model.services.len(), 2);
    assert!(says(&model, "parents form a cycle: 3"));
}

#[test]
fn a_skewed_clock_changes_no_time_and_makes_no_call_asynchronous() {
    for callee in ["2 1 db get server 500 20", "2 1 web get client 2 20\n3 2 db get server 500 3"] {
        let model = measured(&[(10, &format!("1 - web page server 0 30\n{callee}"))]);
        assert_eq!(outline(&model), ["db get 20:", "web page 10: db"]);
        assert!(says(&model, "clock skew: 10"));
    }
}

#[test]
fn a_request_that_is_recorded_twice_counts_once() {
    for second in [
        "4 2 db get server 11 1",
        "4 3 db get server 11 1",
        "3 2 db get server 10 3",
        "4 3 db.shop get server 11 1",
    ] {
        let model = measured(&[(10, &format!("{PAGE}\n{second}"))]);
        assert_eq!(outline(&model), ["db get 20:", "web page 10: db"], "{second}");
    }
}

#[test]
fn health_checks_are_no_load() {
    let check = "1 - db /healthz server 0 1";
    assert_eq!(measured(&[(10, PAGE), (90, check)]).figures.requests, 10);
    let error = measure(spans([(0, check)].into_iter())).unwrap_err();
    assert!(error.cause.contains("only health checks"));
}

#[test]
fn few_traces_give_no_rate_and_a_warning() {
    let model = measured(&[(3, PAGE)]);
    assert_eq!(model.window, None);
    assert!(says(&model, "few requests") && !says(&measured(&[(100, PAGE)]), "few requests"));
}

#[test]
fn the_time_between_two_recordings_does_not_lower_the_rate() {
    let starts = (0..40).map(|number| number * 100 + number / 20 * 3_600_000);
    let model = measure(spans(starts.map(|start| (start, PAGE)))).unwrap();
    assert_eq!(model.rate(&model.figures), Some(10.0));
}

#[test]
fn names_that_occur_once_each_are_not_kept() {
    let traces = ["ann", "bob", "cy", "di", "ed", "flo"]
        .map(|user| format!("1 - web greet-{user} server 0 5"));
    let model = measured(&traces.each_ref().map(|trace| (1, trace.as_str())));
    assert_eq!(outline(&model), ["web other 5:"]);
}

#[test]
fn slow_requests_are_bursts_only_if_they_come_together() {
    let bursts = |is_slow: fn(u64) -> bool| {
        let trace =
            |number| if is_slow(number) { "1 - web x server 0 90" } else { "1 - web x server 0 5" };
        let model = measure(spans((0..1000).map(|number| (number * 100, trace(number))))).unwrap();
        (model.services[0].bursts, model.services[0].operations[0].own_time.mean())
    };
    let (found, calm) = bursts(|number| number % 50 < 10);
    let found = found.unwrap();
    assert!(
        (0.7e9..1.4e9).contains(&found.length) && (3e9..5.5e9).contains(&found.every),
        "{found:?}"
    );
    assert!(calm < 6e6 && (found.wait.mean() - 85e6).abs() < 1.0);
    let (none, mean) = bursts(|number| number % 5 == 0);
    assert!(none.is_none() && (mean - 22e6).abs() < 1.0);
}

#[test]
fn a_trace_may_be_deeper_than_the_stack() {
    let span = |id: u32| format!("{:x} {id:x} s{} x server 0 1\n", id + 1, id % 2);
    let model = measured(&[(1, &(0..20_000).map(span).collect::<String>())]);
    assert_eq!(model.services.len(), 2);
}

#[test]
fn a_stream_is_set_apart_and_a_slow_request_is_not() {
    for (trace, longest) in [
        ("1 - web feed server 0 90000", 30),
        ("1 - web page server 0 1800000", 30),
        ("1 - web page server 0 8000 101", 30),
        ("1 - web page server 0 25001\n2 1 db WatchKeys server 0 25000", 30),
        ("1 - web page server 0 30\n2 1 db tail server 5 900000", 30),
        ("1 - web report server 0 25000", 25_000),
        ("1 - web page server 0 70000", 70_000),
        ("1 - web report server 0 60000 504", 60_000),
    ] {
        let model = measured(&[(20, PAGE), (2, trace)]);
        let slowest = model.services.iter().map(|service| service.figures.max).max();
        assert_eq!(slowest, Some(Duration::from_millis(longest)), "{trace}");
        assert_eq!(says(&model, "taken as streams"), longest == 30, "{trace}");
    }
    assert_eq!(measured(&[(5, "1 - batch job server 0 900000")]).figures.requests, 5);
}
