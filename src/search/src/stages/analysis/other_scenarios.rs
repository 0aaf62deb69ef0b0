//! Tests winners in scenarios that were not part of the search. If a winner is worse on an ordinary
//! day, collapses elsewhere, or loses acknowledged state, the recommendation says so.

use hms_machine::statistics::mean;
use hms_stack::Configuration;
use hms_study::objectives::place;
use hms_study::outcomes::{Cases, Occasion, Setback, Stopped, Weights};
use hms_trial::ObjectiveKind;

use super::{Analysis, Analyst};
use crate::alterations::{Alteration, SCENARIOS};
use crate::goals::CLIENTS;

/// Seeds in each of these scenarios.
const SEEDS: usize = 6;

/// The results of a configuration in a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct ScenarioResult {
    /// Its name.
    pub name: String,
    /// Share of the clients' requests that was lost, over all seeds; `None` where a trial failed.
    pub lost: Option<f64>,
    /// Acknowledged entries that were lost, by run.
    pub state_lost: f64,
    /// The most serious figure in which it is worse than the baseline.
    pub setback: Option<Setback>,
}

/// A scenario that was not part of the search.
#[derive(Clone, Debug, PartialEq)]
pub struct OtherScenario {
    /// The scenario, and how it was altered.
    pub name: String,
    /// The baseline's results there.
    pub baseline: ScenarioResult,
    /// The other configurations' results there.
    pub others: Vec<ScenarioResult>,
    /// Seeds of each.
    pub seeds: usize,
    /// Whether it is an ordinary day: without faults, with a few errors, or at higher load.
    pub is_ordinary: bool,
}

impl OtherScenario {
    /// Whether one of the other configurations is worse than the baseline here, or fails.
    pub fn is_worse(&self, other: &ScenarioResult) -> bool {
        other.lost.is_none()
            || other.state_lost > self.baseline.state_lost
            || other.setback.is_some()
    }

    /// The warning about a configuration by name; `None` if it is not worse here. `against` is what
    /// the baseline is called.
    pub fn warning(&self, name: &str, against: &str) -> Option<String> {
        let other = self.others.iter().find(|other| other.name == name && self.is_worse(other))?;
        Some(match &other.setback {
            _ if other.lost.is_none() => format!("{}: its trials fail", self.name),
            Some(setback) => {
                let verb = if setback.is_significant { "is" } else { "may be" };
                format!("`{name}` {verb} worse than {against} in {}", setback.text())
            }
            None => format!(
                "{}: {:.0} acknowledged entries are lost per run, compared with {:.0} for {against}",
                self.name, other.state_lost, self.baseline.state_lost
            ),
        })
    }
}

impl Analyst<'_> {
    /// Tries the choices on ordinary days: each alteration on the first scenarios in turn. With an
    /// analysis, its reference methods take part, and harsh conditions are tried as well.
    pub(crate) fn try_elsewhere(
        &self,
        analysis: Option<&Analysis>,
    ) -> Result<Vec<OtherScenario>, Stopped> {
        let (study, plan) = (self.study, self.trials.plan);
        let choices = study.choices().iter();
        let mut named =
            Vec::from_iter(choices.map(|choice| (choice.name.as_str(), &choice.configuration)));
        let mut ways = Alteration::ORDINARY.to_vec();
        if let Some(analysis) = analysis {
            named.extend(
                analysis.baselines.iter().map(|method| (method.name, &method.configuration)),
            );
            ways.extend(Alteration::HARSH);
        }
        let own = plan.named_scenarios();
        let mut found = Vec::new();
        for round in 0..own.len().min(SCENARIOS) {
            for (position, way) in ways.iter().enumerate() {
                let Ok(scenario) = way.of(&own[(position + round) % own.len()]) else { continue };
                let cases = Cases {
                    baseline: scenario.inputs,
                    seeds: self.first_seeds(SEEDS).to_vec(),
                    weights: Weights::new(),
                    size: plan.size.for_tests(),
                    occasion: if *way == Alteration::Calm {
                        Occasion::Calm
                    } else {
                        Occasion::Fault
                    },
                    condition: scenario.name.clone(),
                };
                let others = named.iter().map(|(name, stack)| self.result_in(&cases, name, stack));
                found.push(OtherScenario {
                    name: scenario.name,
                    baseline: self.result_in(
                        &cases,
                        &study.baseline().name,
                        plan.inputs().stack(),
                    )?,
                    others: others.collect::<Result<_, _>>()?,
                    seeds: cases.seeds.len(),
                    is_ordinary: Alteration::ORDINARY.contains(way),
                });
            }
        }
        Ok(found)
    }

    fn result_in(
        &self,
        cases: &Cases,
        name: &str,
        stack: &Configuration,
    ) -> Result<ScenarioResult, Stopped> {
        let table = self.trials.table;
        let setback = cases.judge(table, stack, SEEDS)?.setbacks().next();
        let measurements =
            &table.objectives(&[cases.baseline.with_stack(stack.clone())], &cases.seeds)?[0];
        // If there were no requests, none were lost.
        let over = |name| {
            mean(measurements.iter().map(|measurement| measurement.as_ref().ok()?[place(name)?]))
                .unwrap_or(0.0)
        };
        let lost = measurements.iter().all(Result::is_ok).then(|| over(CLIENTS));
        Ok(ScenarioResult {
            name: name.to_owned(),
            lost,
            state_lost: over(ObjectiveKind::StateLost.name()),
            setback,
        })
    }
}
