//! Parts of the report of a search, in Markdown: what was searched, what was found, and how it
//! performs on held-out seeds.

use std::fmt::Write as _;

use hms_evolve::proof::bootstrap::Interval;
use hms_machine::format::four_digits_or_exponent;
use hms_results::markdown::{code, plain};

use crate::analysis::contenders::Comparison;
use crate::analysis::variance::shared;
use crate::campaign::SearchCampaign;
use crate::study::Study;

/// By what share the loss is lower, with interval and corrected p-value.
fn improvement(comparison: &Comparison) -> String {
    match comparison.improvement {
        Some(Interval { estimate, low, high }) => {
            let verdict = comparison.finding().name();
            format!(
                "{:+.1} % [{:+.1}, {:+.1}], p = {} ({verdict})",
                100.0 * estimate,
                100.0 * low,
                100.0 * high,
                probability(comparison.p_corrected)
            )
        }
        None => "unknown: one of the two failed, or there is no loss".to_owned(),
    }
}

fn probability(p: f64) -> String {
    if p < 0.001 { "<0.001".to_owned() } else { format!("{p:.3}") }
}

pub(crate) fn search_section(text: &mut String, campaign: &SearchCampaign) {
    text.push_str("## What was searched\n\n");
    if !campaign.description.is_empty() {
        let _ = write!(text, "{}\n\n", plain(&campaign.description));
    }
    let scenarios: Vec<String> =
        campaign.scenarios.iter().map(|scenario| code(&scenario.name)).collect();
    let _ = writeln!(
        text,
        "- Scenarios: {} ({:?} over scenarios).",
        scenarios.join(", "),
        campaign.combination
    );
    let objectives: Vec<String> = campaign
        .goals
        .targets
        .iter()
        .map(|target| {
            let parts: Vec<String> = target
                .parts
                .iter()
                .map(|(objective, weight)| {
                    format!("{weight} × {}", hms_trial::DEFINITIONS[*objective].name)
                })
                .collect();
            if target.definition().is_some() {
                format!("`{}`", target.name)
            } else {
                format!("`{}` = {}", target.name, parts.join(" + "))
            }
        })
        .collect();
    let _ = writeln!(text, "- Objectives: {}.", objectives.join(", "));
    for constraint in &campaign.goals.constraints {
        let how = if constraint.probability.is_none() { " on average over seeds" } else { "" };
        let base = if constraint.base {
            " (`base`: the value of the baseline, from which the search starts, on the same seeds)"
        } else {
            ""
        };
        let _ = writeln!(text, "- Constraint: `{}`{how}{base}.", constraint.text);
    }
    let settings = &campaign.settings;
    let _ = writeln!(
        text,
        "- Seeds: up to {} for the search, {} for validation, {} held out.",
        settings.seeds.1, settings.validation, settings.held_out
    );
}

pub(crate) fn verdict_section(text: &mut String, campaign: &SearchCampaign, study: &Study) {
    let verdict = &study.verdict;
    let _ =
        write!(text, "## Verdict on {} held-out seeds\n\n| configuration |", verdict.seeds.len());
    for target in &campaign.goals.targets {
        let _ =
            write!(text, " {} | the winner improves it by |", headed(&target.name, target.unit()));
    }
    text.push_str(" constraints |\n|---|");
    text.push_str(&"---|".repeat(2 * campaign.goals.targets.len() + 1));
    text.push('\n');
    for (place, contender) in verdict.contenders.iter().enumerate() {
        let _ = write!(text, "| {} |", plain(&contender.name));
        for (target, about) in campaign.goals.targets.iter().enumerate() {
            let value = contender.evaluation.objectives.get(target).map_or_else(
                || "failed".to_owned(),
                |loss| four_digits_or_exponent(about.shown(*loss)),
            );
            let comparison = verdict.comparisons.iter().find(|found| {
                found.chosen == 0 && found.baseline == place && found.target == target
            });
            let _ =
                write!(text, " {value} | {} |", comparison.map_or_else(String::new, improvement));
        }
        let _ = writeln!(
            text,
            " {} |",
            campaign.goals.table_cell(&contender.evaluation, &contender.cells)
        );
    }
    let ratios: Vec<String> = (0..campaign.goals.targets.len())
        .filter_map(|target| {
            let ratio = shared(
                &campaign.goals,
                &verdict.baseline().cells,
                &verdict.contenders.first()?.cells,
                target,
            )?;
            Some(format!("`{}` {ratio:.3}", campaign.goals.targets[target].name))
        })
        .collect();
    if !ratios.is_empty() && verdict.chosen > 0 {
        let _ = writeln!(
            text,
            "\nVariance of the difference between winner and baseline / sum of their variances: \
             {} (1 for independent runs).",
            ratios.join(", ")
        );
    }
    text.push_str(
        "\nThe winner is the row `knee`: the best configuration or, with several objectives, the \
         best trade-off. Improvement: relative reduction of the loss (1 minus the value, for a \
         ratio that is maximized), paired by seed, with its 95 % BCa bootstrap interval; p: \
         two-sided sign-flip test, with Holm's correction: against the baseline for the \
         objectives, otherwise for all comparisons. Constraints are on \
         averages unless they say otherwise; a missed constraint has an interval too, and if that \
         extends below 0, the constraint may be met on other seeds.\n\n",
    );
}

fn headed(name: &str, unit: &str) -> String {
    let name = plain(name);
    if unit.is_empty() { name } else { format!("{name} [{unit}]") }
}
