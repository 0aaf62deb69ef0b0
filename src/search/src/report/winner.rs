//! What is known of the winner: what each of its changes gains, how robust it
//! is, and what the genes do.

use std::fmt::Write as _;

use hms_results::markdown::code;

use super::{ABLATION, ROWS, SEEDS_NAMED, columns, share};
use crate::analysis::ablation::Changed;
use crate::analysis::robustness::{DRIFT, worst};
use crate::analysis::{Analysis, Drifted, start};
use crate::campaign::SearchCampaign;

/// The path from the baseline.
pub(super) fn ablation_section(text: &mut String, campaign: &SearchCampaign, analysis: &Analysis) {
    text.push_str("## Ablation: what each change gained\n\n");
    let path = &analysis.path;
    let start = start(campaign);
    if path.steps.is_empty() {
        let _ = write!(text, "No effective parameter differs from the {start}.\n\n");
        return;
    }
    let _ = write!(text, "| step | {start} | winner |");
    columns(text, campaign, |name| format!(" gain in {name} |"));
    let _ = writeln!(text, "\n|---|---|---|{}", "---|".repeat(campaign.goals.targets.len()));
    for step in &path.steps {
        let Changed { name, from, to } = &step.change;
        let name = code(name);
        let gains: Vec<String> = step
            .gains
            .iter()
            .map(|gain| format!(" {} |", gain.map_or_else(|| "–".to_owned(), share)))
            .collect();
        let _ = writeln!(text, "| {name} | {from} | {to} |{}", gains.concat());
    }
    let _ = write!(
        text,
        "\nThe steps lead from the {start} to the winner, one parameter at a time, ordered by how \
         much the winner's loss rises without each. Gains are shares of the {start}'s \
         loss and add up; their 95 % BCa intervals are over {} paired held-out seeds.\n\n\
         ![Remaining loss after each step]({})\n\n",
        path.seeds, ABLATION
    );
}

/// The effect of small changes of the winner's numbers.
pub(super) fn robustness_section(
    text: &mut String,
    campaign: &SearchCampaign,
    analysis: &Analysis,
) {
    let robustness = &analysis.robustness;
    if robustness.joint.is_empty() {
        return;
    }
    let _ = write!(
        text,
        "## Robustness\n\nThe winner's numeric parameters are perturbed: one at a time by {0:.0} \
         % down or up, and all together, each by a random share between -{0:.0} % and {0:.0} %. ",
        100.0 * DRIFT
    );
    let whole: Vec<f64> = robustness.joint.iter().map(worst).collect();
    let mean = whole.iter().sum::<f64>() / whole.len() as f64;
    let most = whole.iter().copied().fold(f64::NEG_INFINITY, f64::max);
    let _ = write!(
        text,
        "All at once, in {} draws on {} seeds: {:+.1} % loss on average, {:+.1} % in the worst \
         draw. One at a time ({} seeds), the worst:\n\n| parameter | from | to |",
        whole.len(),
        robustness.seeds.1,
        100.0 * mean,
        100.0 * most,
        robustness.seeds.0
    );
    columns(text, campaign, |name| format!(" loss in {name} |"));
    let _ = writeln!(text, "\n|---|---|---|{}", "---|".repeat(campaign.goals.targets.len()));
    for Drifted { parameter, values, lost } in robustness.single.iter().take(ROWS / 2) {
        let (from, to) =
            values.map_or_else(Default::default, |(from, to)| (from.to_string(), to.to_string()));
        let cells: Vec<String> = lost
            .iter()
            .map(|lost| format!(" {} |", lost.map_or_else(|| "–".to_owned(), share)))
            .collect();
        let _ = writeln!(
            text,
            "| `{}` | {from} | {to} |{}",
            parameter.unwrap_or_default(),
            cells.concat()
        );
    }
    if robustness.left_out > 0 {
        let _ = writeln!(
            text,
            "\n{} other parameters were not perturbed alone, because the budget of trials ran \
             out; those that the search changed came first.",
            robustness.left_out
        );
    }
    text.push('\n');
}

/// The effect of each gene.
pub(super) fn genes_section(text: &mut String, campaign: &SearchCampaign, analysis: &Analysis) {
    text.push_str("## Sensitivity\n\n");
    let names: Vec<&str> = campaign.genes.tunables().map(|tunable| tunable.name).collect();
    for (about, found) in campaign.goals.targets.iter().zip(&analysis.sensitivity) {
        if found.effects.is_empty() {
            let _ = writeln!(
                text,
                "`{}`: no gene has a significant effect in {} individuals.\n",
                about.name, found.individuals
            );
            continue;
        }
        let _ = write!(
            text,
            "`{}`, from {} individuals:\n\n| gene | share of the variance | a higher value is |\n\
             |---|---|---|\n",
            about.name, found.individuals
        );
        for effect in found.effects.iter().take(ROWS) {
            let way = match effect.direction {
                direction if direction > 0.1 => "worse",
                direction if direction < -0.1 => "better",
                _ => "neither: the best lies between, or it is a choice",
            };
            let _ = writeln!(
                text,
                "| `{}` | {:.0} % | {way} |",
                names[effect.gene],
                100.0 * effect.share
            );
        }
        let pairs: Vec<String> = found
            .interactions
            .iter()
            .filter(|pair| pair.share >= 0.01)
            .take(SEEDS_NAMED)
            .map(|pair| {
                format!(
                    "`{}` with `{}` ({:.0} %)",
                    names[pair.genes[0]],
                    names[pair.genes[1]],
                    100.0 * pair.share
                )
            })
            .collect();
        let said =
            if pairs.is_empty() { "none is significant".to_owned() } else { pairs.join(", ") };
        let _ = writeln!(text, "\nInteractions: {said}.\n");
    }
    text.push_str(
        "Method: first-order sensitivity from given data (Plischke et al. 2013), which is the \
         share of the variance of ranks between classes of equal size. Individuals in which a \
         gene is inactive are excluded. The gene that explains most comes first, and each further \
         gene counts with what it explains in addition, minus the mean over random permutations. \
         An interaction is what two genes explain beyond the sum of their effects. An effect is \
         listed if it exceeds all of 39 permutations, which one gene or pair in 40 does by \
         chance. The result holds only for the region that the search explored.\n\n",
    );
}
