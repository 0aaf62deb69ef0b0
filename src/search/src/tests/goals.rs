//! How the results of trials count for objectives and constraints.

use hms_study::objectives::{figure, place};
use hms_study::pooling::Observation;
use hms_study::trials::Measured;
use hms_trial::DEFINITIONS;

use crate::goals::{Constraint, Goals, Target};

fn goals(constraints: Vec<Constraint>) -> Goals {
    let recovery = figure("service_recovery_p95").unwrap();
    Goals { targets: vec![Target::single(recovery)], constraints }
}

/// A measurement that gives recovery, availability and one incident.
fn measurement(recovery: Option<f64>, availability: f64) -> Measured {
    let value = |name: &str| match name {
        "service_recovery_p95" => recovery,
        "availability" => Some(availability),
        "recovered" => Some(1.0),
        "run_length" => Some(100.0),
        _ => None,
    };
    Ok(DEFINITIONS.iter().map(|definition| value(definition.name)).collect())
}

/// Noise that all candidates share.
fn noise(seed: usize) -> f64 {
    [3.0, 9.0, 1.0, 6.0, 2.0, 8.0, 4.0, 5.0][seed % 8]
}

fn nine_in_ten() -> Constraint {
    Constraint {
        text: "availability >= 0.9".to_owned(),
        objective: figure("availability").unwrap(),
        limit: 0.9,
        base: false,
        least: true,
        probability: None,
        standing: false,
    }
}

#[test]
fn a_time_that_never_came_counts_as_the_whole_run_unless_there_was_no_occasion() {
    let goals = goals(Vec::new());
    let censored = Observation { value: 100.0, weight: 1.0, is_censored: true };
    assert_eq!(goals.losses(&measurement(None, 1.0)), Ok(vec![Some(censored)]));
    let Ok(mut quiet) = measurement(None, 1.0) else { panic!("a measurement") };
    quiet[place("recovered").unwrap()] = None;
    let no_outage = Observation { value: 0.0, weight: 0.0, is_censored: false };
    assert_eq!(goals.losses(&Ok(quiet.clone())), Ok(vec![Some(no_outage)]));
    let evaluate = goals.evaluate(&[Ok(quiet.clone()), measurement(Some(4.0), 1.0)]);
    assert_eq!(evaluate.objectives, [4.0]);
    assert_eq!(goals.evaluate(&[Ok(quiet.clone())]).objectives, [0.0]);
    let targets = vec![Target::single(figure("detection_p99").unwrap())];
    assert_eq!(
        Goals { targets, ..goals.clone() }.evaluate(&[Ok(quiet)]).failure.as_deref(),
        Some("no seed gives detection_p99")
    );
    let nan = goals.evaluate(&[measurement(Some(f64::NAN), 1.0)]);
    assert_eq!(nan.failure.as_deref(), Some("service_recovery_p95 is not a number"));
}

/// Recovery within the baseline's plus an allowance, availability as good as the baseline's; with a
/// baseline that gives these values.
fn bounds(probability: Option<f64>) -> Vec<Constraint> {
    let bound = |text: &str, least, limit| Constraint {
        text: text.to_owned(),
        objective: figure(if least { "availability" } else { "service_recovery_p95" }).unwrap(),
        limit,
        base: true,
        least,
        probability,
        standing: false,
    };
    vec![
        bound("service_recovery_p95 <= base + 0.5", false, 0.5),
        bound("availability >= base", true, 0.0),
    ]
}

/// A measurement followed by the baseline's.
fn beside(own: Measured, base: Measured) -> Measured {
    own.map(|values| [values, base.unwrap_or_else(|_| vec![None; DEFINITIONS.len()])].concat())
}

#[test]
fn a_bound_may_be_the_baselines_value_on_the_same_seed() {
    let goals = goals([bounds(None), vec![nine_in_ten()]].concat());
    // One seed in eight is hard for all configurations: its thirty seconds say nothing about the
    // candidate.
    let bad = |seed: usize| if seed == 5 { 30.0 } else { 0.0 };
    let apart = |more: f64| {
        let of_seed = |seed| {
            beside(measurement(Some(bad(seed) + more), 0.95), measurement(Some(bad(seed)), 0.96))
        };
        goals.evaluate(&(0..8).map(of_seed).collect::<Vec<Measured>>())
    };
    let worse = apart(0.75);
    let better = apart(-1.0);
    // In units of half a second, which is the allowance beyond the baseline.
    assert!(
        (worse.violations[0] - 0.5).abs() < 1e-9 && (better.violations[0] + 3.0).abs() < 1e-9,
        "{worse:?} {better:?}"
    );
    assert!((worse.violations[1] - 0.01).abs() < 1e-9 && worse.violations[2] < 0.0, "{worse:?}");
    let missed = [
        "`service_recovery_p95 <= base + 0.5` missed by 0.2500 s",
        "`availability >= base` missed by 0.01000 ratio",
    ];
    assert_eq!(goals.missed(&worse, &[]), missed);
    assert_eq!(goals.missed(&better, &[]), missed[1..]);
    let measurements: Vec<Measured> = (0..8)
        .map(|seed| {
            beside(
                measurement(Some(noise(seed) + if seed < 2 { 3.0 } else { 0.0 }), 1.0),
                measurement(Some(noise(seed)), 1.0),
            )
        })
        .collect();
    let told = goals.missed(&goals.evaluate(&measurements), &measurements).remove(0);
    assert!(
        told.starts_with("`service_recovery_p95 <= base + 0.5` missed by 0.2500 [-0.")
            && told.ends_with("] s"),
        "{told}"
    );
    let silent =
        goals.evaluate(&[beside(measurement(Some(9.0), 0.95), Err("too many events".to_owned()))]);
    assert_eq!(
        silent.violations[..2],
        [0.0, 0.0],
        "where the base fails, nothing is held against it"
    );
    let failed = goals.evaluate(&[Err("too many events".to_owned())]);
    assert_eq!(goals.missed(&failed, &[]), ["failed: too many events"]);
    let broken =
        hms_evolve::run::Evaluation { violations: vec![f64::NAN, 0.0, 0.0], ..failed.clone() };
    let broken = hms_evolve::run::Evaluation { failure: None, ..broken };
    assert_eq!(goals.missed(&broken, &[]).len(), 1, "what is no number is not met");
    let never = goals.evaluate(&[beside(measurement(None, 0.95), measurement(None, 0.95))]);
    assert_eq!(
        never.violations[..2],
        [-1.0, 0.0],
        "never to recover is as long as the run, for both"
    );
}

#[test]
fn a_bound_relative_to_the_baseline_may_have_to_hold_on_a_share_of_seeds() {
    let goals = goals(bounds(Some(0.7)));
    let is_met = |worse: usize| {
        let more = |seed: usize| if seed < worse { 3.0 } else { 0.0 };
        let of_seed = |seed| {
            beside(
                measurement(Some(noise(seed) + more(seed)), 1.0),
                measurement(Some(noise(seed)), 1.0),
            )
        };
        goals.evaluate(&(0..8).map(of_seed).collect::<Vec<Measured>>()).violation() <= 0.0
    };
    assert!(is_met(2) && !is_met(3), "six of eight are more than 70 %, five are not");
}

#[test]
#[should_panic(expected = "measurements come with those of the baseline")]
fn results_without_the_baseline_do_not_count_as_met() {
    goals(bounds(None)).evaluate(&[measurement(Some(1.0), 1.0)]);
}
