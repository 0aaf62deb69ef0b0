//! The runs and results of a sweep as JSON.

use std::time::Duration;

use hms_study::campaign::{self, Campaign, Overview};
use serde_json::{Map, Value, json};

/// The object of `hms sweep --json` and `hms merge --json`.
pub fn to_json(campaign: &Campaign, overview: &Overview, wall: Duration) -> Value {
    let summary = &overview.summary;
    let configurations: Vec<Value> = campaign
        .configurations
        .iter()
        .zip(&summary.configurations)
        .map(|(configuration, found)| {
            let objectives: Map<String, Value> = summary
                .figures
                .iter()
                .enumerate()
                .map(|(position, definition)| {
                    let mean = found.means[position];
                    let difference = found.differences[position];
                    let ends = mean.and_then(|mean| mean.interval());
                    let difference_ends = difference.and_then(|difference| difference.interval());
                    let value = json!({
                        "unit": definition.unit.symbol(),
                        "count": mean.map_or(0, |mean| mean.count),
                        "censored": mean.map_or(0, |mean| mean.censored),
                        "pooling": mean.unwrap_or_default().pooling.name(),
                        "mean": mean.map(|mean| mean.mean),
                        "low": ends.map(|ends| ends.0),
                        "high": ends.map(|ends| ends.1),
                        "difference": difference.map(|difference| difference.mean),
                        "difference_low": difference_ends.map(|ends| ends.0),
                        "difference_high": difference_ends.map(|ends| ends.1),
                    });
                    (definition.name.clone(), value)
                })
                .collect();
            json!({
                "index": configuration.index,
                "scenario": configuration.scenario,
                "case": configuration.case,
                "settings": settings(configuration),
                "measured": found.measured,
                "failed": found.failed,
                "missing": found.missing,
                "baseline": found.baseline,
                "objectives": objectives,
            })
        })
        .collect();
    let failures: Vec<Value> = overview
        .failures
        .iter()
        .map(|(place, reason)| {
            let run = campaign.run(*place);
            json!({
                "run": run.id(),
                "configuration": run.configuration,
                "replicate": run.replicate,
                "seed": run.inputs.seed().0,
                "seed_text": run.inputs.seed().0.to_string(),
                "reason": reason,
            })
        })
        .collect();
    json!({
        "campaign": campaign.name,
        "out": overview.folder.display().to_string(),
        "runs": campaign.run_count(),
        "measured": summary.configurations.iter().map(|found| found.measured).sum::<usize>(),
        "failed": summary.failed(),
        "missing": summary.configurations.iter().map(|found| found.missing).sum::<usize>(),
        "results_hash": overview.results_hash,
        "wall_seconds": wall.as_secs_f64(),
        "ranking": summary.ranking,
        "failures": failures,
        "invalid": campaign.invalid,
        "importance": importance(campaign, overview),
        "missing_points": missing_points(campaign, overview),
        "configurations": configurations,
    })
}

/// For each objective of a sampled sweep, the valid points that have no value of it.
fn missing_points(campaign: &Campaign, overview: &Overview) -> Option<Map<String, Value>> {
    let design = campaign.design()?;
    let of_figure =
        |name: &String| (name.clone(), json!(design.missing(|at| overview.summary.mean(at, name))));
    Some(campaign.objectives.iter().map(|figure| of_figure(&figure.name)).collect())
}

/// For each objective of a sampled sweep, its settings with their effects.
fn importance(campaign: &Campaign, overview: &Overview) -> Option<Map<String, Value>> {
    let design = campaign.design()?;
    let of_figure = |name: &String| {
        let found = design.importance(|at| overview.summary.mean(at, name));
        let row = |(path, found): (&str, _)| {
            let mut row = json!(found);
            row["setting"] = json!(path);
            row
        };
        (name.clone(), found.into_iter().map(row).collect())
    };
    Some(campaign.objectives.iter().map(|figure| of_figure(&figure.name)).collect())
}

/// The object of `hms sweep --dry-run --json`, which lists the runs at these places.
pub fn plan_to_json(campaign: &Campaign, places: &[usize]) -> Value {
    let runs: Vec<Value> = places
        .iter()
        .map(|place| {
            let run = campaign.run(*place);
            let configuration = &campaign.configurations[run.configuration];
            json!({
                "run": run.id(),
                "configuration": run.configuration,
                "replicate": run.replicate,
                "seed": run.inputs.seed().0,
                "seed_text": run.inputs.seed().0.to_string(),
                "scenario": configuration.scenario,
                "case": configuration.case,
                "settings": settings(configuration),
            })
        })
        .collect();
    json!({ "campaign": campaign.name, "runs": campaign.run_count(), "plan": runs })
}

fn settings(configuration: &campaign::Configuration) -> Map<String, Value> {
    let value = |setting: &campaign::Setting| {
        serde_json::to_value(&setting.value).expect("a setting is JSON")
    };
    configuration.settings.iter().map(|setting| (setting.path.clone(), value(setting))).collect()
}
