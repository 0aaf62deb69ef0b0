//! A comparison as JSON.

use hms_evolve::proof::Estimate;
use serde_json::{Map, Value, json};

use super::Outcome;
use crate::compare::paired::{Better, Compared};

pub(super) fn to_json(outcome: &Outcome) -> Value {
    let found = &outcome.comparison;
    let objectives: Map<String, Value> = found
        .objectives
        .iter()
        .chain(&outcome.restore)
        .chain(&outcome.haste)
        .map(|compared| (compared.objective.name.clone(), objective(compared)))
        .collect();
    let differences = found
        .differences
        .iter()
        .map(|difference| json!({ "name": difference.name, "first": difference.first, "second": difference.second }));
    let failures = found.failures.iter().map(|((scenario, seed), reason)| {
        let seed_text = seed.0.to_string();
        json!({ "scenario": scenario, "seed": seed.0, "seed_text": seed_text, "reason": reason })
    });
    let [first, second] = outcome.fallbacks.as_ref().map_or([None; 2], |shares| shares.means);
    json!({
        "fallback_responses": { "first": mean(first), "second": mean(second) },
        "first": outcome.first.name,
        "second": outcome.second.name,
        "worlds": found.pairs,
        "left_out": [found.left_out.0, found.left_out.1],
        "scenarios_differ": found.scenarios,
        "not_measured": found.unknown,
        "differences": Value::from_iter(differences),
        "failures": Value::from_iter(failures),
        "objectives": objectives,
        "unnoticed_faults": outcome.noticed.left_out,
        "restore_mean_of_noticed":
            outcome.times_to_restore().map(|means| means.map(|mean| outcome.noticed.undiluted(mean))),
        "setbacks": outcome.setbacks,
    })
}

fn objective(compared: &Compared) -> Value {
    let [first, second] = compared.means;
    let better = match compared.better {
        Better::First => json!("first"),
        Better::Second => json!("second"),
        Better::Same => json!("same"),
        Better::Inconclusive => Value::Null,
    };
    json!({
        "unit": compared.objective.unit.symbol(),
        "maximise": compared.objective.maximise,
        "pairs": compared.pairs,
        "first": mean(first),
        "second": mean(second),
        "difference": compared.difference.map(|found| found.estimate),
        "low": compared.difference.map(|found| found.low),
        "high": compared.difference.map(|found| found.high),
        "p": compared.p,
        "p_corrected": compared.p_corrected,
        "better": better,
        "worlds_needed": compared.pairs_needed,
        "ahead": [compared.ahead.0, compared.ahead.1],
        "alone": [compared.alone.0, compared.alone.1],
    })
}

fn mean(estimate: Option<Estimate>) -> Value {
    let (low, high) = estimate.and_then(|estimate| estimate.interval()).unzip();
    let censored = estimate.map_or(0, |estimate| estimate.censored);
    json!({ "mean": estimate.map(|estimate| estimate.mean), "low": low, "high": high, "censored": censored })
}
