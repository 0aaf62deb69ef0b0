//! Starts that a clock has cut to whole milliseconds.

use super::*;

/// The calls that `web` is found to make, if each request makes these: callee, start and duration
/// in µs. Requests begin at all phases of the clock.
fn found(calls: &[(&str, u64, u64)]) -> String {
    let mut csv = "trace_id,span_id,parent_id,service,name,peer,start_us,duration_us\n".to_owned();
    for trace in 1..=200 {
        let cut = |offset: u64| (trace * 100_037 + offset) / 1_000 * 1_000;
        csv += &format!("{trace},1,,web,page,,{},90000\n", cut(0));
        // The ids do not tell the order.
        for (id, (callee, offset, duration)) in (2..99).rev().zip(calls) {
            csv += &format!("{trace},{id},1,web,get,{callee},{},{duration}\n", cut(*offset));
        }
    }
    let lines = outline(&measure(read(&csv)).unwrap());
    lines.last().unwrap().split_once(": ").unwrap().1.to_owned()
}

#[test]
fn calls_in_a_row_stay_in_a_row() {
    let short_and_long = [("cache", 100, 150), ("db", 270, 20_000)];
    assert_eq!(found(&short_and_long), "cache db");

    let quick = [0, 1, 2, 3, 4, 5].map(|turn| ("db", 100 + 420 * turn, 400));
    assert_eq!(found(&quick), "db*6");

    let in_turns = [0, 1, 2].map(|turn| {
        short_and_long.map(|(callee, offset, duration)| (callee, offset + 20_200 * turn, duration))
    });
    assert_eq!(found(in_turns.as_flattened()), "cache*3 db*3");
}

#[test]
fn parallel_calls_stay_parallel() {
    assert_eq!(found(&[("db", 100, 1_500), ("db", 110, 1_500)]), "db*2@1");
    assert_eq!(found(&[0, 1, 2, 3, 4, 5].map(|turn| ("db", 100 + turn, 400))), "db*6@1");

    let after_another = [("auth", 100, 2_000), ("db", 2_120, 3_000), ("db", 2_130, 3_000)];
    assert_eq!(found(&after_another), "auth db*2@1");
}
