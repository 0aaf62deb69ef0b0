//! Mistakes of meaning in loads.

use insta::assert_snapshot;

use crate::scenario::errors::errors_in_addition;

fn load(rest: &str) -> String {
    errors_in_addition(&format!("[[load]]\nservice = \"api\"\n{rest}"))
}

#[test]
fn a_load_on_an_unknown_service_is_reported_with_the_nearest() {
    assert_snapshot!(errors_in_addition("[[load]]\nservice = \"apo\"\narrivals = \"1/s\"\n"), @r#"
    error: there is no service `apo`
      --> test.toml:17:11
       |
    17 | service = "apo"
       |           ^^^^^
       = at: load[1].service
       = expected: a service: `api`, `store`
       = help: did you mean `api`?

    test.toml: 1 error
    "#);
}

#[test]
fn a_load_without_arrivals_is_reported() {
    assert_snapshot!(load(""), @r#"
    error: key `arrivals` is missing in `load[1]`
      --> test.toml:16:1
       |
    16 | [[load]]
       | ^^^^^^^^
       = at: load[1].arrivals
       = expected: a rate such as "300/s", "8/min", "20/h" or "1000/d", or a plain number per second, or a table with a `kind`
       = help: add `arrivals = …`

    test.toml: 1 error
    "#);
}

#[test]
fn a_load_in_an_unknown_zone_is_reported() {
    assert_snapshot!(load("arrivals = \"1/s\"\nzone = \"z3\"\n"), @r#"
    error: there is no zone `z3`
      --> test.toml:19:8
       |
    19 | zone = "z3"
       |        ^^^^
       = at: load[1].zone
       = expected: a zone: `z0`, `z1`, `z2`
       = help: did you mean `z0`?

    test.toml: 1 error
    "#);
}

#[test]
fn two_loads_of_one_name_are_reported() {
    assert_snapshot!(load("name = \"users\"\narrivals = \"1/s\"\n"), @r#"
    error: two loads are called `users`; the first is `load[0].name`
      --> test.toml:18:8
       |
    18 | name = "users"
       |        ^^^^^^^
       = at: load[1].name
       = expected: a unique name

    test.toml: 1 error
    "#);
}

#[test]
fn a_rate_of_zero_is_reported() {
    assert_snapshot!(load("arrivals = \"0/s\"\n"), @r#"
    error: `0` is out of range
      --> test.toml:18:12
       |
    18 | arrivals = "0/s"
       |            ^^^^^
       = at: load[1].arrivals
       = expected: a rate above 0

    test.toml: 1 error
    "#);
}

#[test]
fn a_rate_in_an_unknown_unit_is_reported() {
    assert_snapshot!(load("arrivals = \"300/sec\"\n"), @r#"
    error: `sec` is not a time unit for a rate
      --> test.toml:18:12
       |
    18 | arrivals = "300/sec"
       |            ^^^^^^^^^
       = at: load[1].arrivals
       = expected: a rate such as "300/s", "8/min", "20/h" or "1000/d", or a plain number per second

    test.toml: 1 error
    "#);
}

#[test]
fn a_timeout_of_zero_is_reported() {
    assert_snapshot!(load("arrivals = \"1/s\"\ntimeout = \"0s\"\n"), @r#"
    error: this time must be above zero
      --> test.toml:19:11
       |
    19 | timeout = "0s"
       |           ^^^^
       = at: load[1].timeout
       = expected: a duration above zero

    test.toml: 1 error
    "#);
}

#[test]
fn steps_that_go_back_in_time_are_reported() {
    let steps = "[{ at = \"10s\", rate = \"5/s\" }, { at = \"5s\", rate = \"9/s\" }]";
    assert_snapshot!(load(&format!("arrivals = {{ kind = \"steps\", steps = {steps} }}\n")), @r#"
    error: the step at 5s does not follow the one at 10s
      --> test.toml:18:76
       |
    18 | …10s", rate = "5/s" }, { at = "5s", rate = "9/s" }] }
       |                               ^^^^
       = at: load[1].arrivals.steps[1].at
       = expected: steps in order of time, no two at the same

    test.toml: 1 error
    "#);
}

#[test]
fn steps_without_any_request_are_reported() {
    assert_snapshot!(load("arrivals = { kind = \"steps\", steps = [] }\n"), @r#"
    error: no request would ever arrive
      --> test.toml:18:38
       |
    18 | arrivals = { kind = "steps", steps = [] }
       |                                      ^^
       = at: load[1].arrivals.steps
       = expected: at least one entry with a rate above 0

    test.toml: 1 error
    "#);
}

#[test]
fn clients_that_wait_for_their_responses_may_think_faster_and_come_in_herds() {
    let closed = "[[load]]\nname = \"desk\"\nservice = \"api\"\narrivals = { kind = \"closed\", \
        clients = 5 }\n";
    for kind in ["surge", "herd"] {
        let fault =
            format!("[[fault]]\nkind = \"{kind}\"\nat = \"5s\"\ntarget = {{ load = \"desk\" }}\n");
        let read = hms_scenario::parse(
            &format!("{}{closed}{fault}", crate::scenario::errors::SCENARIO),
            &crate::scenario::errors::file,
        );
        assert!(read.is_ok(), "{kind}: {read:?}");
    }
}

#[test]
fn a_priority_out_of_range_is_reported() {
    assert_snapshot!(load("arrivals = \"1/s\"\npriority = 4\n"), @r#"
    error: `4` is out of range
      --> test.toml:19:12
       |
    19 | priority = 4
       |            ^
       = at: load[1].priority
       = expected: a number from 0 to 3

    test.toml: 1 error
    "#);
}
