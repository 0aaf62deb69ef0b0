//! Times and counts that no run could have.

use std::fmt::Write as _;

use insta::assert_snapshot;

use crate::scenario::errors::{errors, errors_in_addition};

#[test]
fn a_run_of_centuries_is_reported_with_the_longest_there_is() {
    assert_snapshot!(errors("version = 1\nrun.duration = \"212795d\"\n[cluster]\nnodes = 1\n"), @r#"
    error: `212795d` is not a duration of at most 36500d
     --> test.toml:2:16
      |
    2 | run.duration = "212795d"
      |                ^^^^^^^^^
      = at: run.duration
      = expected: a duration with its unit: "250us", "0.4ms", "30s", "2.7min", "1h", "1d"

    test.toml: 1 error
    "#);
}

#[test]
fn every_count_and_rate_beyond_its_limit_is_reported_with_its_place_and_limit() {
    let load = |arrivals: &str| format!("[[load]]\nservice = \"api\"\narrivals = {arrivals}\n");
    let fault = |rest: &str| format!("[[fault]]\nat = \"1s\"\n{rest}\n");
    let service = |rest: &str| format!("[[service]]\nname = \"new\"\n{rest}\n");
    let mut all = String::new();
    for text in [
        load("{ kind = \"closed\", clients = 10000001 }"),
        load("\"2000000000/s\""),
        load("{ kind = \"closed\", clients = 1, think = \"40000d\" }"),
        fault("kind = \"herd\"\nrequests = 10000001"),
        fault("kind = \"bit_flips\"\nbits = 100001"),
        fault("kind = \"clock_step\"\nby = \"40000d\""),
        service("call = [{ service = \"api\", count = 10001 }]"),
        service("call = [{ service = \"api\", retries = 10001 }]"),
        (0..11).fold(String::new(), |text, index| {
            text + &format!("[[service]]\nname = \"s{index}\"\nreplicas = 100000\n")
        }),
    ] {
        let found = errors_in_addition(&text);
        let line = |mark: &str| {
            found
                .lines()
                .find_map(|line| line.trim().strip_prefix(mark))
                .unwrap_or_default()
                .to_owned()
        };
        writeln!(all, "{}: {} ({})", line("= at: "), line("error: "), line("= expected: "))
            .unwrap();
    }
    assert_snapshot!(all, @r#"
    load[1].arrivals.clients: `10000001` is out of range (a number from 1 to 10000000)
    load[1].arrivals: `2000000000` is more than 1000000000 per second (a rate such as "300/s", "8/min", "20/h" or "1000/d", or a plain number per second)
    load[1].arrivals.think: `40000d` is not a duration of at most 36500d (a duration with its unit: "250us", "0.4ms", "30s", "2.7min", "1h", "1d")
    fault[0].requests: `10000001` is out of range (a number from 1 to 10000000)
    fault[0].bits: `100001` is out of range (a number from 1 to 100000)
    fault[0].by: `40000d` is not a duration of at most 36500d (a duration with its unit: "250us", "0.4ms", "30s", "2.7min", "1h", "1d")
    service[2].call[0].count: `10001` is out of range (a number from 1 to 10000)
    service[2].call[0].retries: `10001` is out of range (a number from 0 to 10000)
    service[11].replicas: 1000003 replicas up to this service are too many (at most 1000000 of all services together)
    "#);
}

#[test]
fn more_requests_than_a_run_can_have_events_are_refused_before_it_starts() {
    let load = |rate: &str| format!("[[load]]\nservice = \"api\"\narrivals = \"{rate}\"\n");
    let error_text = errors_in_addition(&load("1000000000/s"));
    assert!(
        error_text.contains("load[1].arrivals")
            && error_text.contains("requests in")
            && error_text.contains("`run.events_max`"),
        "{error_text}"
    );
    assert!(
        errors_in_addition(&load("1000000000000/s")).contains("more than 1000000000 per second")
    );
}
