//! What each change of the winner gains, how robust it is, and what the genes do.

use hms_results::markdown::code;

use super::{ABLATION, Report, share, start};
use crate::plan::change::Changed;
use crate::stages::analysis::robustness::DRIFT;
use crate::stages::analysis::{AblationStep, Gains, Robustness, Sensitivity};

/// The most rows for small changes, and the most pairs of genes.
const LISTED: usize = 6;

fn row(Changed { name, from, to }: &Changed, gains: &Gains) -> Vec<String> {
    [code(name), from.clone(), to.clone()].into_iter().chain(gains.iter().map(share)).collect()
}

impl Report<'_> {
    pub(super) fn ablation(&mut self, path: &[AblationStep]) {
        let start = start(self.study);
        self.paragraph("## Ablation: what each change gained");
        if path.is_empty() {
            return self.paragraph(format!("No effective parameter differs from the {start}."));
        }
        let rows = path.iter().map(|step| row(&step.change, &step.gains));
        self.table(&["step", start, "winner"], &["gain in _"], rows);
        self.paragraph(format!(
            "The steps lead from the {start} to the winner, the most valuable first. Gains are \
             shares of the {start}'s loss, and add up.\n\n![Remaining loss after each step]({ABLATION})"
        ));
    }

    pub(super) fn robustness(&mut self, Robustness { single, joint, left_out }: &Robustness) {
        let Some(most) = joint.iter().copied().reduce(f64::max) else { return };
        self.paragraph(format!(
            "## Robustness\n\nWith all numbers of the winner changed by up to {:.0} %, its loss \
             changes by {:+.1} % on average, and by {:+.1} % in the worst of {} draws. One at a \
             time, these cost most:",
            100.0 * DRIFT,
            100.0 * joint.iter().sum::<f64>() / joint.len() as f64,
            100.0 * most,
            joint.len()
        ));
        let rows = single.iter().take(LISTED).map(|(changed, lost)| row(changed, lost));
        self.table(&["parameter", "from", "to"], &["worse in _ by"], rows);
        if *left_out > 0 {
            self.paragraph(format!(
                "There were too few trials to vary {left_out} other parameters one at a time."
            ));
        }
    }

    pub(super) fn sensitivity(&mut self, of_targets: &[Sensitivity]) {
        let names = Vec::from_iter(self.plan.genes().iter().map(|gene| code(&gene.name())));
        let percent = |share: f64| format!("{:.0} %", 100.0 * share);
        self.paragraph("## Sensitivity");
        for (target, found) in self.study.goals.targets.iter().zip(of_targets) {
            let end =
                if found.effects.is_empty() { " no gene has a significant effect." } else { "" };
            self.paragraph(format!(
                "`{}`, from {} candidates:{end}",
                target.label(),
                found.individuals
            ));
            let effects = found.effects.iter().map(|effect| {
                let way = match effect.direction {
                    0.1.. => "worse",
                    ..-0.1 => "better",
                    _ => "neither: the best lies between, or it is a choice",
                };
                vec![names[effect.gene].clone(), percent(effect.share), way.to_owned()]
            });
            let pairs =
                found.interactions.iter().filter(|pair| pair.share >= 0.01).take(LISTED).map(
                    |pair| {
                        let genes = pair.genes.map(|gene| names[gene].as_str()).join(" with ");
                        vec![genes, percent(pair.share), "–".to_owned()]
                    },
                );
            if end.is_empty() {
                self.table(
                    &["gene", "share of the variance", "a higher value is"],
                    &[],
                    effects.chain(pairs),
                );
            }
        }
        self.paragraph(
            "Method: first-order sensitivity of ranks from given data (Plischke et al. 2013), without \
             the candidates in which a gene is inactive. Each gene or pair counts with what it \
             explains beyond those before it, and is listed if that exceeds all of 39 permutations, \
             which one in 40 does by chance. The result holds only where the search has been.",
        );
    }
}
