//! The result of a search in the form of `verdict.json`.

use super::summary::{AblationRow, Advice, Gain, Measure, Rated, Summary};
use crate::plan::KNEE;
use crate::plan::change::{Change, Changed};
use crate::stages::answer::SearchResult;
use crate::stages::answer::study::Study;
use crate::stages::verdict::{Finding, Outcome};

/// The name of the baseline with the changes.
const OPTIMIZED: &str = "optimized";

impl Summary {
    /// Summarizes a search that has ended.
    pub(crate) fn of(name: &str, result: &SearchResult) -> Summary {
        if let Some(study) = &result.study {
            return Summary::of_campaign(result, study);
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
            campaign: name.to_owned(),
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

    fn of_campaign(result: &SearchResult, study: &Study) -> Summary {
        let campaign = &study.campaign;
        let verdict = &study.verdict;
        let targets = &campaign.goals.targets;
        let contenders = verdict.contenders.iter().enumerate().map(|(place, contender)| {
            let value = |(target, loss): (usize, &f64)| {
                Some(targets[target].shown(*loss)).filter(|value| value.is_finite())
            };
            let gain = |target: usize| {
                let found = verdict.against(place, target)?;
                Gain::of(found.improvement?, |_| found.is_significant())
            };
            let values: Vec<Option<f64>> =
                contender.evaluation.objectives.iter().enumerate().map(value).collect();
            Rated {
                name: contender.name.clone(),
                values: if values.is_empty() { vec![None; targets.len()] } else { values },
                missed: campaign.goals.missed(&contender.evaluation, &contender.measurements),
                winner_gains: if place < verdict.chosen {
                    Vec::new()
                } else {
                    (0..targets.len()).map(gain).collect()
                },
            }
        });
        let analysis = study.analysis.as_ref();
        Summary {
            campaign: campaign.name.clone(),
            scenarios: campaign
                .scenarios
                .iter()
                .map(|scenario| scenario.inputs.scenario().name.clone())
                .collect(),
            seeds: verdict.seeds.len(),
            objectives: targets
                .iter()
                .map(|target| Measure { name: target.name.clone(), unit: target.unit().to_owned() })
                .collect(),
            contenders: contenders.collect(),
            chosen: verdict.chosen,
            best_presets: (0..targets.len()).map(|target| verdict.best_preset(target)).collect(),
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
        let (winner, baseline, warnings) = match &result.study {
            Some(study) => (
                KNEE,
                &study.verdict.baseline().name,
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
