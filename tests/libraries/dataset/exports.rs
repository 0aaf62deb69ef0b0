//! An export of Prometheus or Grafana gives the result of the clean file, or an error that names
//! the cause.

use hms_dataset::monitoring::{TimeUnit, request_rates, round_trip_times};
use proptest::prelude::*;

/// Requests per second, second by second.
fn rates(text: &str, series: Option<&str>) -> Result<Vec<f64>, String> {
    let rates =
        request_rates(text, series).map_err(|error| error.to_string())?.ok_or("not an export")?;
    Ok(rates.thousandths.iter().map(|rate| f64::from(*rate) / 1e3).collect())
}

/// The mean round trip from the first place to the second, ms.
fn round_trip(text: &str, unit: Option<TimeUnit>) -> Result<f64, String> {
    let matrix = round_trip_times(text, unit).map_err(|error| error.to_string())?;
    Ok(matrix.get(0, 1).ok_or("no such pair")?.mean.as_nanos() as f64 / 1e6)
}

/// A table with a row each second.
fn table(headings: &str, rows: &[&str]) -> String {
    let rows =
        rows.iter().zip(1_700_000_000u64..).map(|(row, second)| format!("{second}000,{row}\n"));
    format!("Time,{headings}\n{}", rows.collect::<Vec<_>>().concat())
}

/// A response of `query_range` with a value each second. Each series has its labels, its first
/// second and its values.
fn response(series: &[(&str, u64, &[&str])]) -> String {
    let entry = |(labels, first, values): &(&str, u64, &[&str])| {
        let points: Vec<String> = values
            .iter()
            .zip(1_700_000_000 + first..)
            .map(|(value, at)| format!("[{at},\"{value}\"]"))
            .collect();
        format!(r#"{{"metric":{{{labels}}},"values":[{}]}}"#, points.join(","))
    };
    format!(
        r#"{{"status":"success","data":{{"result":[{}]}}}}"#,
        series.iter().map(entry).collect::<Vec<_>>().join(",")
    )
}

#[track_caller]
fn assert_rejected<T: std::fmt::Debug>(result: Result<T, String>, parts: &[&str]) {
    let is_named =
        result.as_ref().is_err_and(|error| parts.iter().all(|part| error.contains(part)));
    assert!(is_named, "expected an error with {parts:?}, got {result:?}");
}

#[test]
fn a_region_in_a_legend_is_no_unit() {
    for legend in ["eu → us", "us-east-1 -> eu", "s → ms", "sec to ns", "Paris (fr) → Ohio (us)"]
    {
        let text = table(legend, &["70"]);
        assert_eq!(round_trip(&text, Some(TimeUnit::Millis)), Ok(70.0), "{legend}");
        assert_rejected(round_trip(&text, None), &["line 2", "times with a unit"]);
    }
}

#[test]
fn a_unit_beside_the_regions_is_used() {
    for legend in ["eu → us (ms)", "eu → us [ms]", "rtt_ms: eu → us"] {
        let matrix = round_trip_times(&table(legend, &["70"]), None).unwrap();
        assert!(matrix.to_csv().ends_with("\neu,us,70.000,,,\n"), "{legend}");
    }
    let doubtful = table("eu → ohio (us)", &["70"]);
    assert_rejected(round_trip(&doubtful, Some(TimeUnit::Millis)), &["another unit than `unit`"]);
}

#[test]
fn a_unit_in_the_heading_scales_the_rate() {
    for (heading, rate) in [
        ("web (req/min)", 2.0),
        ("web [kreq/s]", 120_000.0),
        ("requests_per_minute", 2.0),
        ("web rpm", 2.0),
        ("web per 2 minutes", 1.0),
    ] {
        assert_eq!(rates(&table(heading, &["120", "120"]), None), Ok(vec![rate; 2]), "{heading}");
    }
    assert_eq!(
        rates(&table("web (req/min),cart", &["120 req/min,1", "60,1"]), Some("web")),
        Ok(vec![2.0, 1.0])
    );
    assert_eq!(rates(&table("Value,Unit", &["120,req/min", "3,req/s"]), None), Ok(vec![2.0, 3.0]));
    assert_rejected(
        rates(&table("web", &["120 req/min", "60"]), None),
        &["line 3", "add the unit"],
    );
}

#[test]
fn other_quantities_are_no_requests() {
    assert_rejected(
        rates(&table("web", &["30 MB/s", "30 MB/s"]), None),
        &["line 2, column `web`", "30 MB/s", "data"],
    );
    for heading in [
        "web (MB/s)",
        "rate(sent_bytes_total[1m])",
        "rate(call_seconds_sum[1m])",
        "sent_bytes_per_second",
    ] {
        assert_rejected(rates(&table(heading, &["3", "3"]), None), &[heading, "by its name"]);
    }
    assert_eq!(rates(&table("rate(call_seconds_count[1m])", &["3", "3"]), None), Ok(vec![3.0; 2]));
}

/// A table of one day of 2023, with times of day and values.
fn local(date: &str, rows: &[(&str, u32)]) -> String {
    let rows: Vec<String> =
        rows.iter().map(|(time, value)| format!("2023-{date} {time},{value}\n")).collect();
    format!("Time,web\n{}", rows.concat())
}

#[test]
fn two_values_for_one_time_are_rejected() {
    assert_rejected(rates("Time,web\n10,1\n11,1\n11,5\n", None), &["line 4", "each time once"]);
    let json = r#"[{"metric":{"job":"web"},"values":[[10,"1"],[10,"2"],[11,"1"]]}]"#;
    assert_rejected(rates(json, None), &["each time once", "job=\"web\"", "00:00:10"]);
    assert_rejected(
        rates(&table("web,web", &["1,2", "1,2"]), Some("web")),
        &["several called web"],
    );
}

#[test]
fn a_change_of_local_clocks_is_rejected() {
    let back =
        local("10-29", &[("02:00", 1), ("02:30", 1), ("02:00", 1), ("02:30", 1), ("03:00", 1)]);
    assert_rejected(rates(&back, None), &["line 4", "2023-10-29 02:00:00 again", "UTC"]);
    let between = local("10-29", &[("02:10", 1), ("02:35", 1), ("02:00", 4), ("02:25", 4)]);
    assert_rejected(rates(&between, None), &["line 4", "times that go forward", "UTC"]);
    let forward = [("01:00", 1), ("01:30", 1), ("03:00", 1)];
    assert_rejected(rates(&local("03-26", &forward), None), &["line 4", "clocks"]);
    assert_eq!(
        rates(&local("03-27", &forward), None).map(|rates| rates.len()),
        Ok(9_000),
        "a short gap on a Monday"
    );
}

#[test]
fn rows_in_another_order_and_copied_rows_change_nothing() {
    let (first, second, third) = (("09:00:00", 5), ("09:00:01", 2), ("09:00:02", 7));
    for rows in
        [&[third, second, first][..], &[second, first, third], &[first, second, second, third]]
    {
        assert_eq!(rates(&local("05-02", rows), None), Ok(vec![5.0, 2.0, 7.0]), "{rows:?}");
    }
}

#[test]
fn series_keep_their_place_in_time() {
    let joined = table("early,late", &["3,", "4,", ",8", ",9"]);
    let by_label = "Time,job,Value\n10,early,3\n11,early,4\n12,late,8\n13,late,9\n".to_owned();
    let stacked = "Time,late\n12,8\n13,9\nTime,early\n10,3\n11,4\n".to_owned();
    let json =
        response(&[(r#""job":"early""#, 0, &["3", "4"]), (r#""job":"late""#, 2, &["8", "9"])]);
    for text in [joined, by_label, stacked, json] {
        assert_eq!(rates(&text, Some("early")), Ok(vec![3.0, 4.0, 0.0, 0.0]), "{text}");
        assert_eq!(rates(&text, Some("late")), Ok(vec![0.0, 0.0, 8.0, 9.0]), "{text}");
    }
}

#[test]
fn a_counter_is_known_by_its_name_within_a_query() {
    for name in [
        "sum(calls_total)",
        "sum by (job) (Calls_Total)",
        "sum(rate_limited_count)",
        "job:calls_total:sum",
    ] {
        assert_rejected(rates(&table(name, &["5", "5"]), None), &["the counter", "rate("]);
    }
    assert_rejected(
        rates("Time,Metric,Value\n1,calls_total,5\n2,calls_total,5\n", None),
        &["the counter calls_total"],
    );
    assert_rejected(
        rates("# TYPE calls counter\ncalls 5 1000\ncalls 5 1001\n", None),
        &["the counter calls"],
    );
    for name in ["sum(increase(calls_total[5m]))", "rate(calls_total[1m]) * 60"] {
        assert_rejected(rates(&table(name, &["5", "5"]), None), &["per another time"]);
        assert_rejected(rates(&table(name, &["5 req/s", "5 req/s"]), None), &["per another time"]);
    }
    for name in [
        "sum(rate(calls_total[1m]))",
        "job:calls_total:rate5m",
        "increase(calls_total[1m]) / 60",
        "Total",
    ] {
        assert_eq!(rates(&table(name, &["5", "5"]), None), Ok(vec![5.0; 2]), "{name}");
    }
}

#[test]
fn a_counter_without_a_name_is_known_by_its_values() {
    let rising = ["5000", "5400", "5900", "6200"];
    let restarted = ["5000", "5400", "5900", "300", "800", "1100"];
    for text in [
        table("web", &rising),
        table("web", &restarted),
        table("sum(calls)", &["2", "4", "7", "9"]),
        response(&[("", 0, &rising)]),
    ] {
        assert_rejected(rates(&text, None), &["grows like a counter", "(req/s)"]);
    }
    for text in [
        table("web (req/s)", &rising),
        table("web", &["5000.5", "5400.1", "5300.7", "6200.2"]),
        table("web", &["5000", "5400", "5900", "6200", "6100"]),
        table("web", &["10", "20", "30", "40"]),
    ] {
        assert!(rates(&text, None).is_ok(), "{text}");
    }
}

#[test]
fn short_fractional_and_repeated_counters_are_rejected_unless_they_have_a_unit() {
    for values in [
        &["1000", "1750", "2500"][..],
        &["1000.5", "1750.5", "2500.5", "3250.5"],
        &["1500", "1500", "1500", "2250", "2250", "2250", "3000", "3000", "3000"],
        &["1500", "1500", "2250", "2250", "3000", "3000", "30", "30", "780", "780", "1530"],
        &["1000", "1750", "2500", "3250", "4000", "30"],
    ] {
        for name in ["requests", "sum(http_requests)"] {
            assert_rejected(
                rates(&table(name, values), None),
                &["grows like a counter", "add `(req/s)`"],
            );
            assert!(
                rates(&table(&format!("{name} (req/s)"), values), None).is_ok(),
                "{name} {values:?}"
            );
        }
        assert_rejected(rates(&response(&[("", 0, values)]), None), &["`__name__`"]);
        assert!(rates(&response(&[(r#""__name__":"web_per_second""#, 0, values)]), None).is_ok());
    }
    assert_rejected(
        rates(&table("sum(calls)", &["1000", "1750"]), None),
        &["grows like a counter"],
    );
    assert_rejected(rates(&table("max(calls)", &["2", "4", "7"]), None), &["grows like a counter"]);
    for values in
        [&["1000", "1000", "3000", "3000"][..], &["100", "2000", "2000", "100"], &["2000", "2000"]]
    {
        assert!(rates(&table("web", values), None).is_ok(), "{values:?}");
    }
}

#[test]
fn only_a_function_or_a_unit_says_that_a_ramp_is_a_rate() {
    let ramp = ["1000", "1750", "2500", "3250"];
    for name in [
        "sum(rate_limiter_requests)",
        "error_rate",
        "rate (web)",
        "job:rate_limiter_requests:sum",
        "sum(delta_requests)",
    ] {
        assert_rejected(rates(&table(name, &ramp), None), &["grows like a counter"]);
    }
    assert_rejected(
        rates(&table("sum by (rate_class) (calls_total)", &["5", "5"]), None),
        &["the counter calls_total"],
    );
    for name in [
        "sum(rate(calls[1m]))",
        "irate (calls[1m])",
        "job:calls:rate5m",
        "job:calls:sum_rate",
        "RPS web",
        "Requests / s",
    ] {
        assert_eq!(
            rates(&table(name, &ramp), None),
            Ok(vec![1_000.0, 1_750.0, 2_500.0, 3_250.0]),
            "{name}"
        );
    }
}

#[test]
fn a_unit_is_read_anywhere_in_a_legend() {
    for (heading, rate) in [
        ("Requests / min", 10.0),
        ("Requests / 5 min", 2.0),
        ("web (req/min) eu", 10.0),
        ("web req/ms", 600_000.0),
        ("RPM web", 10.0),
        ("RPM: web", 10.0),
        ("kRPS web", 600_000.0),
        ("web (k req/s)", 600_000.0),
        ("kreq per minute", 10_000.0),
        ("requests per pod per minute", 10.0),
        ("rpm-mirror (req/s)", 600.0),
    ] {
        assert_eq!(rates(&table(heading, &["600", "600"]), None), Ok(vec![rate; 2]), "{heading}");
    }
    for heading in [
        "GET /m",
        "GET /404",
        "GET /reports/day",
        "shard 1/3",
        "get(v1/users)",
        "orders / us",
        "orders/us",
        "web (B)",
        "web (100)",
    ] {
        assert_eq!(rates(&table(heading, &["600", "600"]), None), Ok(vec![600.0; 2]), "{heading}");
    }
}

#[test]
fn an_unclear_factor_or_period_in_a_legend_is_rejected() {
    for heading in [
        "web (k)",
        "web(k)",
        "web [M]",
        "web (x1000)",
        "web × 1000",
        "web (thousands)",
        "req/s (1000s)",
        "web k req/s",
    ] {
        assert_rejected(
            rates(&table(heading, &["1.2", "1.2"]), None),
            &[heading, "may be a factor", "(kreq/s)"],
        );
    }
    for heading in
        ["web/min", "web / h", "Requests /min", "rpm_web", "RequestsPerMinute", "Hourly requests"]
    {
        assert_rejected(
            rates(&table(heading, &["600", "600"]), None),
            &[heading, "may be a period", "(req/min)"],
        );
        assert_eq!(
            rates(&table(heading, &["600 req/min", "600 req/min"]), None),
            Ok(vec![10.0; 2]),
            "{heading}"
        );
    }
}

#[test]
fn the_arithmetic_of_a_query_must_agree_with_the_unit() {
    for (query, cell) in [
        ("sum(increase(calls_total[5m])) / 5", "600"),
        ("sum(rate(calls_total[1m])) / 1000", "600"),
        ("sum(rate(calls_total[1m]))*1e-3", "600"),
        ("60 * rate(calls_total[1m])", "600"),
        ("job:calls:rate5m/1000", "600"),
        ("job:calls:increase5m", "600"),
        ("calls_per_minute * 60", "600"),
        ("rate(errors_total[1m]) / rate(calls_total[1m])", "0.1"),
        ("increase(calls_total[$__interval]) / 60", "600"),
        ("increase(calls_total[5m])", "600 req/min"),
        ("rate(calls_total[5m])", "600 req/min"),
    ] {
        assert_rejected(
            rates(&table(query, &[cell, cell]), None),
            &[query, "per another time", "`web (req/min)`"],
        );
    }
    for (query, cell) in [
        ("sum(increase(calls_total[5m])) / 5", "600 req/min"),
        ("sum(increase(calls_total[5m])) / 5 (req/min)", "600"),
        ("sum(rate(calls_total[1m])) / 1000 (kreq/s)", "0.01"),
        ("rate(calls_total[1m]) * 60", "600 req/min"),
        ("increase(calls_total[5m]) / 300", "10"),
        ("increase(calls_total[5m]) / (5 * 60)", "10"),
        ("increase(calls_total[5m]) / 600 * 2", "10"),
        ("job:calls:increase5m / 5 / 60", "10"),
        ("rate(calls_total[1m]) * 1", "10"),
        ("rate(calls_total[1m]) * on (pod) group_left (zone) pod_info", "10"),
    ] {
        assert_eq!(rates(&table(query, &[cell, cell]), None), Ok(vec![10.0; 2]), "{query}");
    }
}

#[test]
fn a_column_of_remarks_is_ignored() {
    for text in [
        table("web,Notes", &["4,", "2,3 pods restarted", "6,time"]),
        table("Bemerkung,web", &["fine,4", "release 2,2", "fine,6"]),
        table("job,Value,why", &["web,4,", "web,2,deploy", "web,6,"]),
        table("job,Value,Comment", &["web,4,a", "web,2,b", "web,6,c"]),
    ] {
        assert_eq!(rates(&text, None), Ok(vec![4.0, 2.0, 6.0]), "{text}");
    }
    assert_eq!(
        round_trip(&table("eu → us,remark", &["60 ms,", "80 ms,new route"]), None),
        Ok(70.0)
    );
    assert_eq!(rates(&table("web,comments", &["4,1", "2,1"]), Some("comments")), Ok(vec![1.0; 2]));
}

#[test]
fn text_that_tells_rows_apart_is_a_label() {
    let text = "Time,service,requests\n10,web,4\n10,cart,1\n11,web,2\n11,cart,1\n";
    assert_eq!(rates(text, Some("web")), Ok(vec![4.0, 2.0]));
    assert_rejected(rates(text, None), &["2 series"]);
}

#[test]
fn dates_of_other_countries_and_offsets_are_read() {
    for text in [
        "Time;web\n31.05.2023 23:59:59;4\n01.06.2023 00:00:00;2\n",
        "Date,Time,web\n5/31/2023,11:59:59 PM,4\n6/1/2023,12:00:00 AM,2\n",
        "Time (UTC),web\n2023-10-29T02:59:59+02:00,4\n2023-10-29T02:00:00+01:00,2\n",
    ] {
        assert_eq!(rates(text, None), Ok(vec![4.0, 2.0]), "{text}");
    }
    assert_rejected(
        rates("Time,web\n03/04/2023,1\n04/04/2023,1\n", None),
        &["line 3", "day or the month", "2024-06-01T"],
    );
}

#[test]
fn letter_case_counts_only_where_it_tells_names_apart() {
    let text = table("Web,API,api", &["1,2,3", "1,2,3"]);
    assert_eq!(rates(&text, Some("web")), Ok(vec![1.0; 2]));
    assert_eq!(rates(&text, Some("api")), Ok(vec![3.0; 2]));
    assert_rejected(rates(&text, Some("Api")), &["several called Api"]);
    assert_eq!(
        rates(&table("job,Value", &["web,4", "Web,2", "web,6"]), Some("web")),
        Ok(vec![4.0, 2.0, 6.0])
    );
    let matrix = round_trip_times("From,To,value\nEU,US,70 ms\nus,eu,72 ms\n", None).unwrap();
    assert_eq!((matrix.len(), matrix.index_ignoring_case("us")), (2, Some(1)));
}

#[test]
fn series_with_equal_labels_are_chosen_by_a_selector() {
    let text = response(&[
        (r#""__name__":"ok","job":"web""#, 0, &["3", "3"]),
        (r#""__name__":"bad","job":"web""#, 0, &["1", "1"]),
    ]);
    assert_rejected(rates(&text, Some("web")), &[r#"`ok{job="web"}`, `bad{job="web"}`"#]);
    assert_eq!(rates(&text, Some(r#"ok{job="web"}"#)), Ok(vec![3.0; 2]));
}

#[test]
fn an_unusable_value_matters_only_in_its_own_series() {
    let json =
        response(&[(r#""job":"web""#, 0, &["3", "3"]), (r#""job":"cart""#, 0, &["+Inf", "NaN"])]);
    for text in [json, table("web,cart", &["3,+Inf", "3,2 MB/s"])] {
        assert_eq!(rates(&text, Some("web")), Ok(vec![3.0; 2]), "{text}");
        assert_rejected(rates(&text, Some("cart")), &["cart", "finite"]);
    }
    let page = "heap_limit +Inf\nidle NaN\nrtt_seconds{from=\"a\",to=\"b\"} 0.07\n";
    assert_eq!(round_trip(page, None), Ok(70.0));
    assert_rejected(round_trip(&page.replace("0.07", "+Inf"), None), &["line 3", "finite"]);
}

#[test]
fn quoted_names_of_prometheus_3_are_read() {
    assert_eq!(
        round_trip("{\"net.rtt.seconds\",\"source.region\"=\"a\",to=\"b\"} 0.07\n", None),
        Ok(70.0)
    );
    assert_eq!(
        rates(&table(r#""{""http.rps"", ""k8s.app""=""web""}",x"#, &["3,1", "3,1"]), Some("web")),
        Ok(vec![3.0; 2])
    );
}

/// Lines of a page for the way from `a` to `b`: name, further labels and value.
fn page(lines: &[(&str, &str, f64)]) -> String {
    let line = |(name, labels, value): &(&str, &str, f64)| {
        format!("{name}{{from=\"a\",to=\"b\",{labels}}} {value}\n")
    };
    lines.iter().map(line).collect()
}

#[test]
fn the_round_trip_is_found_among_other_metrics_of_a_probe() {
    let text = page(&[
        ("ping_loss_ratio", "", f64::INFINITY),
        ("ping_sent_total", "", 900.0),
        ("ping_rtt_worst_seconds", "", 0.2),
        ("ping_rtt_mean_seconds", "", 0.07),
    ]);
    assert_eq!(round_trip(&text, None), Ok(70.0));
}

#[test]
fn a_histogram_or_summary_gives_its_mean() {
    let totals = page(&[
        ("rtt_seconds_sum", "", 3.5),
        ("rtt_seconds_count", "", 50.0),
        ("rtt_seconds_created", "", 1.7e9),
        ("rtt_seconds_max", "", 0.4),
    ]);
    let buckets = page(&[
        ("rtt_seconds_bucket", "le=\"1\"", 50.0),
        ("rtt_seconds_bucket", "le=\"+Inf\"", 50.0),
    ]);
    assert_eq!(round_trip(&format!("{buckets}{totals}"), None), Ok(70.0));
    assert_eq!(
        round_trip(&(page(&[("rtt_seconds", "quantile=\"0.99\"", 0.3)]) + &totals), None),
        Ok(70.0)
    );
    let native = r#"[{"metric":{"__name__":"rtt_seconds","from":"a","to":"b"},"histogram":[1,{"count":"50","sum":"3.5"}]}]"#;
    assert_eq!(round_trip(native, None), Ok(70.0));
    // Only the exported time counts: 30 round trips in 2.1 s, across a restart.
    let over_time = response(&[
        (r#""__name__":"rtt_seconds_sum","from":"a","to":"b""#, 0, &["100", "101.4", "0.7"]),
        (r#""__name__":"rtt_seconds_count","from":"a","to":"b""#, 0, &["100", "120", "10"]),
    ]);
    assert_eq!(round_trip(&over_time, None), Ok(70.0));
    assert_rejected(
        round_trip(&page(&[("rtt_seconds_sum", "", 3.5)]), None),
        &["the counter rtt_seconds_sum"],
    );
}

#[test]
fn buckets_alone_give_an_estimate_only_if_they_are_narrow() {
    let histogram = |counts: [f64; 4]| {
        let limits = ["le=\"50\"", "le=\"70\"", "le=\"90\"", "le=\"+Inf\""];
        page(
            &limits
                .into_iter()
                .zip(counts)
                .map(|(limit, count)| ("rtt_ms_bucket", limit, count))
                .collect::<Vec<_>>(),
        )
    };
    assert_eq!(round_trip(&histogram([0.0, 30.0, 40.0, 40.0]), None), Ok(65.0));
    assert_rejected(round_trip(&histogram([40.0; 4]), None), &["too wide", "`_sum`"]);
    assert_rejected(round_trip(&histogram([0.0, 30.0, 40.0, 41.0]), None), &["too wide"]);
    assert_rejected(round_trip(&histogram([0.0, 30.0, 20.0, 20.0]), None), &["counts that fall"]);
}

proptest! {
    #[test]
    fn no_heading_or_cell_makes_a_reader_panic(
        headings in "([a-z_(){}\\[\\]/ →µ*]{0,8}|Value|Date|le|from|to)(,([a-z_()/ →]{0,8}|Value|to)){0,3}",
        rows in prop::collection::vec("([0-9]{1,20}|[0-9]{1,4}[-/.][0-9]{1,2}[-/.][0-9]{1,4}( \
            [0-9:.]{1,9}[-+ Zapmé0-9:]{0,6})?)(,[0-9eé. -]{0,5}[kmµB/s ]{0,4}){0,3}", 0..5),
    ) {
        let text = format!("Time,{headings}\n{}", rows.join("\n"));
        let _ = round_trip_times(&text, Some(TimeUnit::Millis));
        let _ = request_rates(&text, Some("a"));
    }
}
