//! The result of a search in the form of `verdict.json`.

use super::summary::{AblationRow, Advice, Gain, Measure, Rated, Summary};
use crate::plan::change::{Change, Changed};
use crate::plan::{KNEE, SearchPlan};
use crate::stages::analysis::contenders::Comparison;
use crate::stages::answer::SearchResult;
use crate::stages::answer::study::Study;
use crate::stages::verdict::{Finding, Outcome};

/// The name of the baseline with the changes.
const OPTIMIZED: &str = "optimized";

impl Summary {
    /// Summarizes a search that has ended.
    pub(crate) fn of(plan: &SearchPlan, result: &SearchResult) -> Summary {
        if let Some(study) = result.study.as_ref().filter(|study| study.campaign.is_some()) {
            return Summary::of_campaign(plan, result, study);
        }
        let confirmation = &result.confirmation;
        let comparison = &confirmation.comparisons[0];
        let outcomes = &confirmation.outcomes;
        let gain = |outcome: &Outcome| {
            Gain::of(outcome.improvement?, |_| {
                result.is_confirmed() && outcome.finding != Finding::Inconclusive
            })
        };
        let measure = |outcome: &Outcome| Measure {
            name: outcome.objective.column().to_owned(),
            unit: outcome.objective.symbol().to_owned(),
        };
        let contender = |name: &str, value: fn(&Outcome) -> f64, winner_gains| Rated {
            name: name.to_owned(),
            values: outcomes.iter().map(|outcome| Some(value(outcome))).collect(),
            missed: Vec::new(),
            winner_gains,
        };
        let change = |change: &Change| AblationRow {
            parameters: vec![Changed {
                name: format!("{}: {}", change.gene.place(), change.gene.setting.label),
                from: change.gene.today(),
                to: change.gene.text(Some(change.value)),
            }],
            gains: vec![None; outcomes.len()],
        };
        Summary {
            campaign: plan.name(),
            scenarios: vec![result.scenario.clone()],
            seeds: comparison.seeds,
            objectives: outcomes.iter().map(measure).collect(),
            contenders: vec![
                contender(OPTIMIZED, |outcome| outcome.optimized, Vec::new()),
                contender(
                    &result.baseline,
                    |outcome| outcome.baseline,
                    outcomes.iter().map(gain).collect(),
                ),
            ],
            chosen: 1,
            best_presets: vec![None; outcomes.len()],
            changes: result.changes.iter().map(change).collect(),
            recommended: Some(Advice::of(result)),
        }
    }

    fn of_campaign(plan: &SearchPlan, result: &SearchResult, study: &Study) -> Summary {
        let targets = &study.goals.targets;
        let contenders = study.contenders.iter().map(|contender| {
            let value = |(target, loss): (usize, &f64)| {
                Some(targets[target].shown(*loss)).filter(|value| value.is_finite())
            };
            let gain =
                |found: &Comparison| Gain::of(found.improvement?, |_| found.is_significant());
            let values: Vec<Option<f64>> =
                contender.evaluation.objectives.iter().enumerate().map(value).collect();
            Rated {
                name: contender.name.clone(),
                values: if values.is_empty() { vec![None; targets.len()] } else { values },
                missed: study.goals.missed(&contender.evaluation, &contender.measurements),
                winner_gains: contender.challenges.iter().take(1).flatten().map(gain).collect(),
            }
        });
        let analysis = study.analysis.as_ref();
        Summary {
            campaign: plan.name(),
            scenarios: plan
                .scenarios_in(0)
                .iter()
                .map(|inputs| inputs.scenario().name.clone())
                .collect(),
            seeds: result.confirmation.seeds.len(),
            objectives: targets
                .iter()
                .map(|target| Measure { name: target.name.clone(), unit: target.unit().to_owned() })
                .collect(),
            contenders: contenders.collect(),
            chosen: study.choices().len(),
            best_presets: (0..targets.len()).map(|target| study.best_preset(target)).collect(),
            changes: analysis.map_or_else(Vec::new, |analysis| {
                analysis.path.iter().map(AblationRow::of).collect()
            }),
            recommended: Some(Advice::of(result)),
        }
    }
}

impl Advice {
    /// What a search recommends: its winner if the gain is confirmed, or else the baseline.
    pub fn of(result: &SearchResult) -> Advice {
        let (winner, baseline, warnings) =
            match result.study.as_ref().filter(|study| study.campaign.is_some()) {
                Some(study) => (
                    KNEE,
                    &study.baseline().name,
                    [result.all_warnings(), study.harsh_warnings()].concat(),
                ),
                None => (OPTIMIZED, &result.baseline, result.warnings()),
            };
        let name = if result.is_confirmed() { winner } else { baseline };
        let reason = match result.confirmation.finding {
            Finding::Confirmed | Finding::ConfirmedWithWarnings => {
                "held-out seeds confirm the gain"
            }
            Finding::Inconclusive => "the difference is not significant on held-out seeds",
            Finding::TooSmall => "the gain is too small to matter",
            Finding::Worse => "the changes are significantly worse on held-out seeds",
            Finding::NothingFound => "no candidate gained enough without doing harm elsewhere",
        };
        Advice { name: name.to_owned(), reason: reason.to_owned(), warnings }
    }
}
