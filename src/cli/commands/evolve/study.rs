//! What `hms evolve` prints about presets, an analysis and a pilot.

use hms_search::{SearchPlan, SearchResult, Study, confirmed};
use hms_study::trials::Step;
use serde_json::json;

use super::Arguments;
use super::scenario::table;
use crate::failure::Failure;
use crate::{cost, interrupt, output};

/// The choices beside the best preset of each objective; nothing if there is only the winner.
pub(super) fn contenders(answer: &SearchResult) -> String {
    let Some(study) = &answer.study else { return String::new() };
    let objectives = || answer.confirmation.outcomes.iter().map(|outcome| &outcome.objective);
    let mut rows = vec![Vec::from_iter(
        [String::new()].into_iter().chain(objectives().map(|objective| objective.phrase())),
    )];
    for (place, contender) in study.contenders.iter().enumerate() {
        // Another system's preset is not an option for a user who starts from their own settings.
        let is_best = !study.has_own_baseline()
            && (0..objectives().len()).any(|at| study.best_preset(at) == Some(place));
        if (place < study.choices().len() || is_best) && contender.evaluation.failure.is_none() {
            let values = study.goals.targets.iter().zip(&contender.evaluation.objectives);
            let texts = objectives()
                .zip(values)
                .map(|(objective, (target, loss))| objective.text(target.shown(*loss)));
            rows.push([contender.name.clone()].into_iter().chain(texts).collect());
        }
    }
    if rows.len() <= 2 {
        return String::new();
    }
    format!(
        "\nThe winner (`knee`, the best trade-off) and the best alternatives, on held-out seeds:\n{}",
        table(&rows)
    )
}

/// What the analysis adds: the reference methods, the finalists, and harsh conditions.
pub(super) fn analysis_summary(study: &Study) -> String {
    let mut text = "\n".to_owned();
    for reference in study.references() {
        let gain = match &reference.improvements[0] {
            None => "cannot be compared".to_owned(),
            gain => format!("the winner is better by {}", hms_search::share(gain)),
        };

        text += &format!("{}, {} trials: {gain}\n", reference.name, reference.trials);
    }
    text.extend(
        study
            .analysis
            .iter()
            .map(|analysis| output::wrapped("", &confirmed(&analysis.confirmation))),
    );
    text.extend(study.harsh_warnings().iter().map(|warning| output::wrapped("Warning:", warning)));
    text
}

/// Prints the estimated cost and statistical power of a search, after its `introduction`.
pub(super) fn pilot(
    plan: &SearchPlan,
    introduction: &str,
    arguments: &Arguments,
) -> Result<(), Failure> {
    cost::check(plan.scenarios(), usize::MAX, arguments.jobs.unwrap_or(0), arguments.quiet)?;
    interrupt::listen()?;
    let watch = |_: Step| !interrupt::is_requested();
    let found = hms_search::pilot(plan, arguments.jobs.map_or(0, usize::from), &watch)?;
    let planned = plan.trials_range();
    let [least, most] = [planned.0, planned.1].map(|trials| found.seconds(trials));
    if arguments.json {
        let advice = |advice: &hms_search::Advice| {
            json!({
                "objective": advice.target.name, "loss": advice.mean, "deviation": advice.deviation, "variance_ratio": advice.ratio,
                "difference_deviation": advice.difference, "claim": hms_search::CLAIM, "power": advice.power,
                "held_out": found.held_out, "held_out_needed": advice.seeds_needed,
                "search_seeds": found.search_seeds, "search_seeds_needed": advice.replicates,
            })
        };
        return output::print_json(&json!({
            "campaign": plan.name(), "trials": found.trials, "trial_seconds": found.trial_seconds, "threads": found.threads,
            "planned_trials": [planned.0, planned.1], "planned_seconds": [least, most],
            "advice": found.advice.iter().map(advice).collect::<Vec<_>>(),
        }));
    }
    let mut text = format!("{introduction}\n");
    text.push_str(&format!(
        "  {} trials of {:.2} s on {} threads: the search takes {:.1} to {:.1} minutes here\n",
        found.trials,
        found.trial_seconds,
        found.threads,
        least / 60.0,
        most / 60.0
    ));
    for advice in &found.advice {
        let ratio = advice.ratio.map_or_else(
            || "nothing varies".to_owned(),
            |ratio| format!("variance ratio {ratio:.4}"),
        );
        let rough = if advice.target.is_mean() {
            ""
        } else {
            "; this is for the mean, since the pilot has too few seeds for a tail"
        };
        let needed = advice
            .seeds_needed
            .map_or_else(|| "more than 10000".to_owned(), |seeds| seeds.to_string());
        let held_out = found.held_out;
        let claim = 100.0 * hms_search::CLAIM;
        let power_text = match advice.power {
            Some(power) => {
                format!(
                    "{held_out} held-out seeds detect a gain of {claim} % with power {power:.2} \
                     ({needed} needed for 0.9)"
                )
            }
            None => {
                "the differences do not vary over these seeds, so the power is unknown".to_owned()
            }
        };
        text.push_str(&format!(
            "  {}: loss {:.4} ± {:.4} per seed; {ratio}; {power_text}{rough}\n",
            advice.target.label(),
            advice.mean,
            advice.deviation
        ));
        if let Some(replicates) = advice.replicates {
            text.push_str(&format!(
                "  {}: on {replicates} search seeds a candidate that is better by {claim} % is \
                 ahead in nine of ten cases (it has up to {})\n",
                advice.target.label(),
                found.search_seeds
            ));
        }
    }
    text.push_str(
        "  variance ratio: var(A-B) / (var A + var B) of the baseline and one-gene \
        mutants on the same seeds, median\n",
    );
    output::print(&text)
}
