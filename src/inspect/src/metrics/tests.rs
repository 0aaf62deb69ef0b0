use super::*;
use crate::fixture;

fn at(secs: u64) -> Instant {
    Instant::ZERO + Duration::from_secs(secs)
}

fn metrics_of(inputs: &Inputs) -> RunMetrics {
    RunMetrics::of_run(inputs, Sampling::default(), &mut |_| true).unwrap()
}

fn last(metrics: &RunMetrics, text: &str, until: u64) -> f64 {
    metrics.query(text, at(until)).unwrap()[0].points().last().unwrap().1
}

#[test]
fn what_the_nodes_count_is_what_the_simulator_knows() {
    let inputs = fixture::inputs(1);
    let metrics = metrics_of(&inputs);
    let outcome = fixture::run(&inputs);
    let started: u64 = outcome.recorder.series.iter().map(|row| row.requests.started).sum();
    assert_eq!(
        last(&metrics, r#"increase(hms_calls_total{node="users", service="api"}[1m])"#, 20),
        started as f64
    );
    assert_eq!(
        Some(last(&metrics, "sum(increase(hms_recoveries_total[1m]))", 20)),
        outcome.objective("recoveries")
    );
    let timed = last(&metrics, "histogram_count(sum(increase(hms_attempt_seconds[1m])))", 20);
    assert_eq!(timed, last(&metrics, r#"sum(hms_attempts_total{outcome="ok"})"#, 20));
}

#[test]
fn the_median_latency_is_within_the_stated_error_of_the_true_one() {
    let inputs = fixture::inputs_of(fixture::SCENARIO.split("[[fault]]").next().unwrap(), 1);
    let found = last(
        &metrics_of(&inputs),
        r#"quantile_over_time(0.5, hms_attempt_seconds{role="edge"}[18s])"#,
        20,
    );
    let truth = fixture::run(&inputs).objective("latency_p50").unwrap();
    assert!((found / truth - 1.0).abs() < inputs.stack().metrics.error, "{found} {truth}");
}

#[test]
fn a_node_that_loses_its_metrics_shows_as_down_and_its_past_stays() {
    let fault = "[[fault]]\nkind = \"metrics_lost\"\nat = \"15s\"\nfor = \"2s\"\ntarget = { nodes \
        = [0, 1, 2] }\n";
    let metrics = metrics_of(&fixture::inputs_of(&format!("{}{fault}", fixture::SCENARIO), 1));
    assert_eq!([14, 16, 19].map(|until| last(&metrics, "sum(hms_up)", until)), [4.0, 1.0, 4.0]);
    let [before, during, after] =
        [15, 16, 19].map(|until| last(&metrics, "sum(hms_requests_total)", until));
    assert!(before == during && during < after, "{before} {during} {after}");
}

#[test]
fn a_session_has_the_metrics_of_its_run_and_a_result_ends_at_the_instant() {
    let inputs = fixture::inputs(1);
    let (_, mut session) = Session::again(&inputs, 2, &mut |_, _| true).unwrap();
    let ask = |metrics: RunMetrics| {
        metrics.query("sum by (service) (rate(hms_calls_total[3s]))", at(9)).unwrap()
    };
    let found = ask(RunMetrics::of_session(&mut session, &mut |_| true).unwrap());
    assert_eq!(found, ask(metrics_of(&inputs)));
    assert_eq!(
        (found[0].name.as_str(), found[0].points().last().unwrap().0),
        (r#"{service="api"}"#, 9.0)
    );
}
