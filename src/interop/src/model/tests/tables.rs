//! What a table has is either used or reported.

use super::*;

#[test]
fn errors_are_read_in_the_spellings_of_exporters() {
    for (column, good, bad) in [
        ("http_status", "200.0", "502.0"),
        ("attributes.http.status_code", "200 OK", "502 Bad Gateway"),
        ("status", "0.0", "2.0"),
        ("status", "StatusCode.UNSET", "StatusCode.ERROR"),
        ("status", "success", "FAILED"),
        ("tag.error", "f", "t"),
    ] {
        let rows = [good, "NULL", bad].map(|value| format!("1,,web,page,{value}"));
        let model = measure(table(column, rows)).unwrap();
        assert_eq!(model.figures.failed, 1, "{column} {bad}");
        assert!(!says(&model, "column"), "{:?}", model.notes);
    }
}

#[test]
fn a_peer_is_a_callee_with_or_without_a_column_of_kinds() {
    for (columns, rows) in [
        ("span_type,peer", ["1,,web,page,Entry,", "2,1,web,get,Exit,stock:80"]),
        ("peer.service", ["1,,web,page,", "2,1.0,web,get,stock"]),
    ] {
        let model = measure(table(columns, rows)).unwrap();
        assert_eq!(outline(&model), ["stock get 5:", "web page 0: stock"]);
    }
}

#[test]
fn unused_columns_and_unknown_values_are_reported_without_the_values() {
    let rows = ["1,,web,page,a,b,hunter2,server,", "1,,web,page,a,b,hunter2,hunter2,hunter2"];
    let model = measure(table("Build,ResultCode,status,kind,error", rows)).unwrap();
    assert!(says(&model, "not used: ResultCode, Build"));
    assert!(says(&model, "by column: error (1), kind (1), status (2)"));
    assert!(!says(&model, "hunter2"));
}

/// 200 requests in 82 s, with their times in a spreadsheet's notation of so many decimals.
fn rounded(decimals: usize, has_ends: bool) -> Result<Model, BadInput> {
    let length = if has_ends { "end_us" } else { "duration_us" };
    let mut csv = format!("trace_id,span_id,parent_id,service,start_us,{length}\n");
    for trace in 1..=200 {
        let start = 1_767_261_600_000_000.0 + 410_123.0 * f64::from(trace);
        let length = if has_ends { start + 20_000.0 } else { 20_000.0 };
        csv += &format!("{trace},1,,web,{start:.decimals$E},{length:.decimals$E}\n");
    }
    measure(read(&csv))
}

#[test]
fn times_that_have_lost_their_digits_are_named() {
    for (decimals, has_ends, cause) in [
        (5, false, "all starts are the same, so the rate"),
        (7, false, "multiples of 100 s, so the rate"),
        (8, false, "multiples of 10 s, so the rate"),
        (10, true, "multiples of 0.1 s, so the durations"),
    ] {
        let error = rounded(decimals, has_ends).unwrap_err();
        assert!(error.cause.contains(cause) && error.fix.contains("spreadsheet"), "{error}");
    }
    for (decimals, step) in [(9, "1 s"), (11, "0.01 s")] {
        let model = rounded(decimals, false).unwrap();
        assert!(says(&model, &format!("lost their digits below {step}")), "{:?}", model.notes);
        assert!((model.rate(&model.figures).unwrap() - 2.44).abs() < 0.05);
    }
    assert!(!says(&rounded(12, false).unwrap(), "digits"));
}
