//! The winner beside other searches, in each phase, and in scenarios that it has not met.

use hms_machine::format::four_digits_or_exponent;
use hms_results::markdown::plain;

use super::{Report, UNCORRECTED, gain, start};
use crate::stages::analysis::{
    Adaptation, Baseline, Confirmation, OtherScenario, UNCONFIRMED_FROM,
};

/// How many finalists confirm their result on held-out seeds, in a sentence.
pub fn confirmed(confirmation: &Confirmation) -> String {
    let Confirmation { finalists, unconfirmed, seeds } = confirmation;
    if *finalists == 0 {
        return "Whether held-out seeds confirm the finalists is not known, since the baseline fails.".to_owned();
    }
    format!(
        "{unconfirmed} of {finalists} finalists ({:.0} %) do worse on held-out seeds than in the \
         search, by {:.0} % or more. Each is compared with the baseline on the same seeds ({} of \
         the search, {} held out).",
        100.0 * confirmation.share(),
        100.0 * UNCONFIRMED_FROM,
        seeds.0,
        seeds.1
    )
}

impl Report<'_> {
    pub(super) fn baselines(&mut self) {
        let Some(has_earned) = self.study.has_earned_its_cost() else { return };
        self.paragraph("## Is evolution worth its cost?");
        self.paragraph(if has_earned {
            "**Yes**: its winner is significantly better than every reference method."
        } else {
            "**Inconclusive**: the winner is not significantly better than every reference method."
        });
        let row = |method: &Baseline| {
            let mut fields = vec![method.name.to_owned(), method.trials.to_string()];
            for (at, improvement) in method.improvements.iter().enumerate() {
                fields.extend([self.value(at, method.losses.get(at).copied()), gain(improvement)]);
            }
            fields
        };
        let rows = Vec::from_iter(self.study.references().iter().map(row));
        self.table(&["search", "trials"], &["_", "the winner improves it by"], rows.into_iter());
        self.paragraph(format!(
            "All methods have the same genes, search seeds, early stopping and verdict, and may \
             take as many trials as the search. Flipping switches one by one starts from the \
             baseline and ends when nothing helps any more. {UNCORRECTED}"
        ));
    }

    pub(super) fn adaptation(&mut self, phases: &[Adaptation]) {
        let Some(first) = phases.first() else { return };
        let row = |phase: &Adaptation| {
            let bests = Vec::from_iter(phase.bests.iter().map(|loss| self.value(0, *loss)));
            let back =
                phase.back().map_or("**never**".to_owned(), |count| format!("{count} generations"));
            let [before, fresh] = [phase.before, phase.fresh].map(|loss| self.value(0, loss));
            vec![phase.begin.to_string(), before, bests.join(", "), fresh, back]
        };
        let rows = Vec::from_iter(phases.iter().map(row));
        self.paragraph("## Changes of the conditions");
        let head = [
            "from generation",
            "best before",
            "by generation",
            "fresh search",
            "back within 5 % after",
        ];
        self.table(&head, &[], rows.into_iter());
        self.paragraph(format!(
            "`{}` of the best of each generation, on the same {} held-out seeds under that \
             generation's conditions. The last column refers to the lowest loss, including that of \
             a fresh search of the same length. The verdict is about the last conditions.",
            self.study.goals.targets[0].label(),
            first.seeds
        ));
    }

    pub(super) fn other_scenarios(&mut self) {
        let all = &self.study.other_scenarios;
        let Some(first) = all.first() else { return };
        let rate = |lost: Option<f64>| {
            lost.map_or("failed".to_owned(), |lost| format!("{:.2} %", 100.0 * lost))
        };
        let row = |scenario: &OtherScenario| {
            let mut fields = vec![plain(&scenario.name), rate(scenario.baseline.lost)];
            for other in &scenario.others {
                let mut field = rate(other.lost);
                if other.state_lost > 0.0 {
                    field += &format!(", {} entries", four_digits_or_exponent(other.state_lost));
                }
                fields.push(if scenario.is_worse(other) { format!("**{field}**") } else { field });
            }
            fields
        };
        let mut head = vec!["scenario".to_owned(), start(self.study).to_owned()];
        head.extend(first.others.iter().map(|other| plain(&other.name)));
        self.paragraph("## In other conditions");
        self.paragraph(crate::result::sections::table(head, all.iter().map(row)).trim_end());
        self.paragraph(format!(
            "Error rate, and acknowledged entries lost per run, on {} held-out seeds. Bold: worse \
             than the baseline as `hms review` defines it, more lost state, or a failed trial.",
            first.seeds
        ));
    }
}
