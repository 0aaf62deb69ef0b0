//! What was searched, how the result fares on held-out seeds, and where it does not hold.

use hms_machine::format::four_digits_or_exponent;
use hms_results::markdown::{code, plain};
use hms_study::objectives::label_of;
use hms_study::outcomes::ranked;

use super::{Report, UNCORRECTED, confirmed, gain, share};
use crate::goals::Target;
use crate::stages::analysis::contenders::{Comparison, Contender};
use crate::stages::analysis::{Analysis, Part};
use crate::stages::answer::study::Study;

/// The most seeds that are named.
const SEEDS_NAMED: usize = 5;

impl Report<'_> {
    pub(super) fn verdict(&mut self) {
        let Study { goals, contenders, .. } = self.study;
        let row = |contender: &Contender| {
            let missed = goals.missed(&contender.evaluation, &contender.measurements);
            let mut fields = vec![plain(&contender.name)];
            for (at, target) in goals.targets.iter().enumerate() {
                let value = self.value(at, contender.evaluation.objectives.get(at).copied());
                fields.push(format!("{value} {}", target.unit()));
                fields.push(
                    contender
                        .challenges
                        .first()
                        .map_or_else(String::new, |all| improvement(&all[at])),
                );
            }
            fields.push(if missed.is_empty() { "met".to_owned() } else { missed.join(", ") });
            fields
        };
        let rows = Vec::from_iter(contenders.iter().map(row));
        let mut head = vec!["configuration".to_owned()];
        for target in &goals.targets {
            head.extend([plain(&target.label()), "the winner improves it by".to_owned()]);
        }
        head.push("constraints".to_owned());
        let seeds = self.seeds.len();
        if self.plan.inputs().stated_scenario().episodes.is_some() {
            self.paragraph(format!("## Comparison on {seeds} held-out seeds"));
            self.paragraph(
                "These episodes are drawn evenly. The verdict has more of those in which the \
                 changes act, so it can confirm a gain that is not significant here.",
            );
        } else {
            self.paragraph(format!("## Verdict on {seeds} held-out seeds"));
        }
        self.paragraph(crate::result::sections::table(head, rows.into_iter()).trim_end());
        self.paragraph(format!(
            "The winner is the row `{}`: the best configuration or, with several objectives, the \
             best trade-off. An improvement is the share by which its loss (the objective as it is \
             minimized) is lower, seed by seed. \
             The 95 % interval and p belong to one sign-flip test, with Holm's correction. A missed \
             constraint whose interval extends below 0 may be met on other seeds.",
            contenders[0].name
        ));
    }

    pub(super) fn limits(&mut self, analysis: &Analysis) {
        let (study, goals) = (self.study, &self.study.goals);
        self.paragraph("## Confidence and limits of the result");
        for (at, target) in goals.targets.iter().enumerate() {
            let loss = |side: &Contender, case: usize| {
                Some(goals.losses(&side.measurements[case]).ok()?[at]?.value)
            };
            let losses = self.seeds.iter().enumerate().filter_map(|(case, seed)| {
                Some((seed.0, loss(study.baseline(), case)?, loss(&study.contenders[0], case)?))
            });
            let worse = ranked(losses.filter(|(_, old, new)| new > old), |(_, old, new)| new - old);
            let named = worse.iter().take(SEEDS_NAMED).map(|(seed, old, new)| {
                let [old, new] = [*old, *new].map(four_digits_or_exponent);
                format!("\n- `hms run SCENARIO --seed {seed}`: a loss of {new} instead of {old}")
            });
            self.paragraph(format!(
                "The winner is worse than the baseline in `{}` on {} of {} seeds.{}",
                target.label(),
                worse.len(),
                self.seeds.len(),
                String::from_iter(named)
            ));
        }
        if !analysis.parts.is_empty() {
            let row = |Part { name, rival, seeds, gains }: &Part| {
                [plain(name), plain(rival), seeds.to_string()]
                    .into_iter()
                    .chain(gains.iter().map(gain))
                    .collect()
            };
            self.table(
                &["cases", "against", "seeds"],
                &["reduction of _"],
                analysis.parts.iter().map(row),
            );
            self.paragraph(format!(
                "Faults that all seeds have, or fewer than six, are left out. {UNCORRECTED}"
            ));
        }
        self.paragraph(confirmed(&analysis.confirmation));
    }

    pub(super) fn search(&mut self) {
        let Some(campaign) = self.plan.campaign() else { return };
        let goals = &campaign.goals;
        self.paragraph("## What was searched");
        if !campaign.description.is_empty() {
            self.paragraph(plain(&campaign.description));
        }
        let scenarios =
            Vec::from_iter(campaign.scenarios.iter().map(|scenario| code(&scenario.name)))
                .join(", ");
        self.text +=
            &format!("- Scenarios: {scenarios} ({:?} over scenarios).\n", campaign.combination);
        let objectives = Vec::from_iter(goals.targets.iter().map(formula));
        self.text += &format!("- Objectives: {}.\n", objectives.join(", "));
        for constraint in &goals.constraints {
            let how = if constraint.probability.is_none() { " on average over seeds" } else { "" };
            let base =
                if constraint.base { " (`base`: the baseline on the same seeds)" } else { "" };
            self.text += &format!("- Constraint: `{}`{how}{base}.\n", constraint.text);
        }
        let settings = &campaign.settings;
        self.text += &format!(
            "- Seeds from {}: up to {} for the search, {} for validation, {} held out.\n",
            settings.master_seed.0,
            settings.most_seeds(),
            settings.validation,
            settings.held_out
        );
    }
}

fn formula(target: &Target) -> String {
    if target.definition().is_some() {
        return format!("`{}`", target.label());
    }
    let parts = target
        .parts
        .iter()
        .map(|(figure, weight)| format!("{weight} × {}", label_of(&figure.name)));
    format!("`{}` = {}", target.name, Vec::from_iter(parts).join(" + "))
}

fn improvement(comparison: &Comparison) -> String {
    if comparison.improvement.is_none() {
        return "unknown: one of the two failed, or there is no loss".to_owned();
    }
    let p = comparison.p_corrected;
    let p = if p < 0.001 { "< 0.001".to_owned() } else { format!("= {p:.3}") };
    format!("{}, p {p} ({})", share(&comparison.improvement), comparison.finding())
}
