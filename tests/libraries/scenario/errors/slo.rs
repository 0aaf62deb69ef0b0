//! Mistakes in objectives of the author's own.

use crate::scenario::errors::errors_in_addition;

#[test]
fn an_objective_has_to_ask_for_one_thing() {
    for rest in ["name = \"x\"", "answered = 0.9\noutage = \"5s\""] {
        let error_text = errors_in_addition(&format!("[[slo]]\n{rest}\n"));
        assert!(
            error_text.contains("the SLO ")
                && error_text.contains("one of `answered`, `latency`, `outage`"),
            "{error_text}"
        );
    }
}

#[test]
fn a_key_that_does_not_belong_to_what_is_asked_for_is_reported_with_its_place() {
    let error_text = errors_in_addition(
        "[[slo]]\nanswered = 0.9\nquantile = 0.5\n[[slo]]\noutage = \"5s\"\nload = \"users\"\n",
    );
    assert!(
        error_text.contains("`quantile` does not belong to an SLO with `answered`")
            && error_text.contains("slo[0].quantile"),
        "{error_text}"
    );
    assert!(
        error_text.contains("`load` does not belong to an SLO with `outage`")
            && error_text.contains("2 errors"),
        "{error_text}"
    );
}

#[test]
fn an_objective_of_an_unknown_load_or_service_is_reported_with_the_nearest() {
    let error_text = errors_in_addition(
        "[[slo]]\nanswered = 0.9\nload = \"user\"\n[[slo]]\nanswered = 0.9\nservice = \"stor\"\n",
    );
    assert!(
        error_text.contains("did you mean `users`?")
            && error_text.contains("did you mean `store`?"),
        "{error_text}"
    );
}

#[test]
fn a_latency_beyond_the_deadline_of_clients_is_refused_since_failed_requests_would_meet_it() {
    let load =
        "[[load]]\nname = \"jobs\"\nservice = \"store\"\narrivals = \"1/s\"\ntimeout = \"5s\"\n";
    let error_text = errors_in_addition(&format!(
        "{load}deadline = \"4s\"\n[[slo]]\nlatency = \"4s\"\nload = \"jobs\"\n"
    ));
    assert!(
        error_text.contains("clients of the load `jobs` wait for 4s at most, not for 4s"),
        "{error_text}"
    );
    assert!(
        error_text.contains("slo[0].latency")
            && error_text.contains("a time below 4s")
            && error_text.contains("1 error"),
        "{error_text}"
    );
    let error_text = errors_in_addition(&format!("{load}[[slo]]\nlatency = \"4s\"\n"));
    assert!(
        error_text.contains("clients of the load `users`"),
        "without a load the shortest deadline counts: {error_text}"
    );
}
