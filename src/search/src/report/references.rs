//! The parts of the report that support a decision on the result: the reference
//! methods for comparison, how well finalists confirm their results, and other scenarios.

use std::fmt::Write as _;

use hms_machine::format::four_digits_or_exponent;
use hms_results::markdown::plain;

use super::{UNCORRECTED, columns, verdict};
use crate::analysis::confirmation::{Confirmation, UNCONFIRMED_FROM};
use crate::analysis::{Analysis, start};
use crate::campaign::SearchCampaign;
use crate::study::Study;

/// How many finalists confirm their result on held-out seeds, in a sentence.
pub fn confirmed(confirmation: &Confirmation) -> String {
    let Confirmation { finalists, unconfirmed, seeds } = confirmation;
    if *finalists == 0 {
        return "Whether held-out seeds confirm the finalists is not known, since the baseline fails.".to_owned();
    }
    format!(
        "{unconfirmed} of {finalists} finalists ({:.0} %) exceed their loss in the search by \
         {:.0} % or more, each compared with the baseline on the same seeds ({} of the search, {} \
         held out).",
        100.0 * confirmation.share(),
        100.0 * UNCONFIRMED_FROM,
        seeds.0,
        seeds.1
    )
}

/// The reference methods, and whether the evolutionary search was worth its cost.
pub(crate) fn baselines_section(
    text: &mut String,
    campaign: &SearchCampaign,
    study: &Study,
    analysis: &Analysis,
) {
    if analysis.baselines.is_empty() {
        return;
    }
    text.push_str("## Is evolution worth its cost?\n\n");
    text.push_str(match study.has_earned_its_cost() {
        Some(true) => {
            "**Yes**: its winner has a significantly lower loss than the result of \
            every reference method.\n\n"
        }
        Some(false) | None => {
            "**Inconclusive**: the winner is not significantly better than \
            every reference method.\n\n"
        }
    });
    text.push_str("| search | trials |");
    columns(text, campaign, |name| format!(" {name} | the winner's loss is lower by |"));
    let _ = writeln!(text, "\n|---|---|{}", "---|---|".repeat(campaign.goals.targets.len()));
    for one in &analysis.baselines {
        let _ = write!(text, "| {} | {} |", one.name, one.trials);
        for (target, about) in campaign.goals.targets.iter().enumerate() {
            let value = one
                .losses
                .get(target)
                .map_or_else(|| "–".to_owned(), |loss| four_digits_or_exponent(about.shown(*loss)));
            let found = one.improvements.get(target).copied().flatten();
            let _ = write!(text, " {value} | {} |", verdict(found));
        }
        text.push('\n');
    }
    text.push_str(
        "\nAll methods have the same genes, search seeds, early stopping and verdict, and may \
         take as many trials as the search. Flipping switches one by one starts from the baseline \
         and ends when nothing helps any more. ",
    );
    let _ = write!(text, "{UNCORRECTED}\n\n");
}

/// The winners' results in scenarios that were not part of the search.
pub(crate) fn other_scenarios_section(text: &mut String, campaign: &SearchCampaign, study: &Study) {
    let Some(first) = study.other_scenarios.first() else { return };
    let _ = write!(text, "## In other conditions\n\n| scenario | {} |", start(campaign));
    first.others.iter().for_each(|other| text.push_str(&format!(" {} |", plain(&other.name))));
    let _ = writeln!(text, "\n|---|---|{}", "---|".repeat(first.others.len()));
    let share = |lost: Option<f64>| {
        lost.map_or_else(|| "failed".to_owned(), |lost| format!("{:.2} %", 100.0 * lost))
    };
    for scenario in &study.other_scenarios {
        let _ = write!(text, "| {} | {} |", plain(&scenario.name), share(scenario.baseline.lost));
        for other in &scenario.others {
            let state = if other.state_lost > 0.0 {
                format!(", {} entries", four_digits_or_exponent(other.state_lost))
            } else {
                String::new()
            };
            let mark = if scenario.failing(other).is_some() { "**" } else { "" };
            let _ = write!(text, " {mark}{}{state}{mark} |", share(other.lost));
        }
        text.push('\n');
    }
    let _ = writeln!(
        text,
        "\nError rate, and acknowledged entries lost per run, on {} held-out seeds. Bold: worse \
         than the baseline. Without faults, with a few errors and at higher load, worse means 10 \
         % more errors. In the other conditions it means twice the errors and one percentage \
         point more. More lost state or a failed trial always counts as worse.\n",
        first.seeds
    );
}
