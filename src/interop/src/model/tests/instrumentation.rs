//! Traces as automatic instrumentation writes them.

use std::fmt::Write as _;

use hms_machine::{Draw, Purpose, Seed, Streams};

use super::*;

const HEAD: &str = "trace_id,span_id,parent_id,service,name,kind,db.system,start_us,duration_us\n";

fn draw() -> Draw {
    Streams::new(Seed(1)).draw(Purpose::named("test/instrumentation"), 0, 0)
}

/// The model of 200 requests of 50 ms, each with client spans of these names, offsets and lengths.
fn with_queries(mut queries: impl FnMut() -> Vec<(&'static str, u64, u64)>) -> Model {
    let mut csv = HEAD.to_owned();
    for trace in 1..=200_u64 {
        let at = 100_000 * trace;
        writeln!(csv, "{trace},1,,shop,GET /items,server,,{at},50000").unwrap();
        for (id, (name, offset, length)) in (2..).zip(queries()) {
            let start = at + offset;
            writeln!(csv, "{trace},{id},1,shop,{name},client,postgresql,{start},{length}").unwrap();
        }
    }
    measure(read(&csv)).unwrap()
}

#[test]
fn a_query_that_two_libraries_record_is_one_and_parallel_queries_stay_two() {
    let queries = |model: Model| model.services[1].figures.requests / 200;
    let twice =
        |offset, length| [("SELECT shop", offset, length), ("SELECT", offset + 90, length - 130)];
    assert_eq!(queries(with_queries(|| twice(500, 20_000).into())), 1);
    assert_eq!(queries(with_queries(|| [twice(500, 20_000), twice(900, 9_000)].concat())), 2);

    assert_eq!(
        queries(with_queries(|| vec![("SELECT a", 500, 20_000), ("SELECT b", 600, 9_000)])),
        2
    );
    let mut draw = draw();
    let mut fast = |offset| ("SELECT", offset, 300 + draw.below(700));
    assert_eq!(queries(with_queries(|| vec![fast(500), fast(550)])), 2);
}

/// The backlog that the spans of a half busy server show. A request holds its worker for
/// `outside` µs more.
fn backlog_of(workers: usize, mean_gap: f64, outside: u64) -> Option<Backlog> {
    let mut draw = draw();
    let mut csv = HEAD.to_owned();
    let (mut at, mut free) = (0, vec![0; workers]);
    for trace in 1..=1_200 {
        at += (-mean_gap * libm::log(1.0 - draw.uniform())) as u64;
        let next = free.iter_mut().min().unwrap();
        let (start, length) = (at.max(*next), 150_000 + draw.below(100_000));
        *next = start + length + outside;
        writeln!(csv, "{trace},1,,shop,GET /items,server,,{},{length}", 1_000_000 + start).unwrap();
    }
    measure(read(&csv)).unwrap().services[0].backlog
}

#[test]
fn requests_that_begin_as_others_end_show_the_workers_and_the_time_outside_their_spans() {
    for (workers, mean_gap, outside) in
        [(2, 200_000.0, 2_000), (4, 80_000.0, 2_000), (2, 250_000.0, 40_000)]
    {
        let expected =
            Backlog { servers: 1, workers: Some(workers as u32), outside: 1_000 * outside };
        assert_eq!(backlog_of(workers, mean_gap, outside), Some(expected));
    }
    assert_eq!(backlog_of(100, 200_000.0, 0), None, "no request waits");
    assert_eq!(backlog_of(4, 0.0, 2_000), None, "four clients of a load test send without a pause");
}

#[test]
fn torn_requests_get_a_warning_and_polls_beside_whole_ones_do_not() {
    let warnings = |inner_length: u64, query_offset: u64| {
        let mut csv = HEAD.to_owned();
        for number in 1..=100_u64 {
            let (trace, at) = (2 * number, 1_000_000 * number);
            let query = at + query_offset;
            writeln!(csv, "{trace},1,,shop,GET /items,server,,{at},500").unwrap();
            writeln!(csv, "{trace},2,1,shop,view,internal,,{},{inner_length}", at + 50).unwrap();
            writeln!(csv, "{},1,,shop,SELECT,client,postgresql,{query},100", trace + 1).unwrap();
        }
        let notes = measure(read(&csv)).unwrap().notes.into_iter();
        Vec::from_iter(notes.filter(|note| note.kind == NoteKind::Warning).map(|note| note.text))
    };
    assert!(
        warnings(160_000, 9_000)[0].contains("100 server spans end early and 100 queries lack")
    );
    assert!(warnings(400, 200)[0].contains("in shop, 100 queries lack a parent"));
    assert_eq!(warnings(400, 500_000), [""; 0]);
}
