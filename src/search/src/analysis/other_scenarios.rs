//! Tests winners in scenarios that were not part of the search. If a winner is worse on an ordinary
//! day, collapses elsewhere, or loses acknowledged state, the recommendation says so.

use hms_machine::Seed;
use hms_machine::statistics::mean;
use hms_stack::Configuration;
use hms_study::objectives::{loss, place};
use hms_study::trials::Measured;
use hms_trial::DEFINITIONS;

use crate::alterations::{Alteration, SCENARIOS};
use crate::evaluation::goals::CLIENTS;
use crate::evaluation::{Evaluator, NamedScenario, Stopped};

/// Seeds in each of these scenarios.
pub(crate) const SEEDS: usize = 6;
/// A configuration collapses where its error rate is this many times that of the baseline,
const TIMES: f64 = 2.0;
/// and by this share of their requests more.
const MORE: f64 = 0.01;
/// On an ordinary day a configuration is worse where its error rate is so many times that of the
/// baseline,
const ORDINARY_TIMES: f64 = 1.1;
/// plus this.
const ORDINARY_MORE: f64 = 1e-4;

/// The results of a configuration in a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct ScenarioResult {
    /// Its name.
    pub name: String,
    /// Share of the clients' requests that was lost, over all seeds; `None` where a trial failed.
    pub lost: Option<f64>,
    /// Acknowledged entries that were lost, by run.
    pub state_lost: f64,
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

/// How a configuration fails in such a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failing {
    /// Trials cannot be run to their end.
    Fails,
    /// Clients lose far more than under the baseline.
    Collapses,
    /// More requests fail than under the baseline on an ordinary day.
    Worse,
    /// More acknowledged state is lost than under the baseline.
    LosesState,
}

impl OtherScenario {
    /// How one of the other configurations fails here; `None` if it does not.
    pub fn failing(&self, other: &ScenarioResult) -> Option<Failing> {
        let (Some(lost), baseline) = (other.lost, self.baseline.lost.unwrap_or(1.0)) else {
            return Some(Failing::Fails);
        };
        if other.state_lost > self.baseline.state_lost {
            return Some(Failing::LosesState);
        }
        if lost >= TIMES * baseline && lost >= baseline + MORE {
            return Some(Failing::Collapses);
        }
        (self.is_ordinary && lost > ORDINARY_TIMES * baseline + ORDINARY_MORE)
            .then_some(Failing::Worse)
    }

    /// The warning about a configuration by name; `None` if it does not fail here. `against` is
    /// what the baseline is called.
    pub fn warning(&self, name: &str, against: &str) -> Option<String> {
        let other = self.others.iter().find(|other| other.name == name)?;
        let share = |lost: Option<f64>| {
            lost.map_or_else(
                || "cannot be said".to_owned(),
                |lost| format!("{:.2} %", 100.0 * lost),
            )
        };
        let (own, baseline) = (share(other.lost), share(self.baseline.lost));
        Some(match self.failing(other)? {
            Failing::Fails => format!("{}: its trials fail", self.name),
            Failing::Collapses | Failing::Worse => {
                format!(
                    "{}: the error rate is {own} with `{name}`, and {baseline} with {against}",
                    self.name
                )
            }
            Failing::LosesState => format!(
                "{}: {:.0} acknowledged entries are lost by run, with {against} {:.0}",
                self.name, other.state_lost, self.baseline.state_lost
            ),
        })
    }
}

/// The scenarios: each alteration on the first scenarios in turn. Scenarios that do not allow an
/// alteration are left out.
pub(crate) fn altered_scenarios(
    own: &[NamedScenario],
    ways: &[Alteration],
) -> Vec<(Alteration, NamedScenario)> {
    let rounds = 0..own.len().min(SCENARIOS);
    let pairs = rounds
        .flat_map(|round| ways.iter().enumerate().map(move |(place, way)| (*way, place + round)));
    pairs
        .filter_map(|(way, scenario)| Some((way, way.of(&own[scenario % own.len()]).ok()?)))
        .collect()
}

/// Runs configurations by name, the baseline first, in altered versions of the evaluator's
/// scenarios.
///
/// # Errors
/// [`Stopped`].
pub(crate) fn try_out(
    evaluator: &Evaluator<'_>,
    ways: &[Alteration],
    configurations: &[(String, Configuration)],
    seeds: &[Seed],
) -> Result<Vec<OtherScenario>, Stopped> {
    let seeds = &seeds[..seeds.len().min(SEEDS)];
    let (ways, altered): (Vec<Alteration>, Vec<NamedScenario>) =
        altered_scenarios(evaluator.scenarios(), ways).into_iter().unzip();
    let there = evaluator.on(altered);
    let stacks: Vec<Configuration> =
        configurations.iter().map(|(_, configuration)| configuration.clone()).collect();
    let mut found = Vec::new();
    for (index, scenario) in there.scenarios().iter().enumerate() {
        let cells = there.measure_in(index, &stacks, seeds)?;
        let mut result_of =
            configurations.iter().zip(&cells).map(|((name, _), cells)| result_of(name, cells));
        let Some(baseline) = result_of.next() else { return Ok(found) };
        let is_ordinary = Alteration::ORDINARY.contains(&ways[index]);
        found.push(OtherScenario {
            name: scenario.name.clone(),
            baseline,
            others: result_of.collect(),
            seeds: seeds.len(),
            is_ordinary,
        });
    }
    Ok(found)
}

fn result_of(name: &str, cells: &[Measured]) -> ScenarioResult {
    let failed = cells.iter().any(Result::is_err);
    let over = |name: &str| {
        let place = place(name)?;
        let of = |cell: &Measured| Some(loss(&DEFINITIONS[place], cell.as_ref().ok()?[place]?));
        mean(cells.iter().map(of))
    };
    // If there were no requests, none were lost.
    let lost = (!failed).then(|| over(CLIENTS).unwrap_or(0.0));
    ScenarioResult { name: name.to_owned(), lost, state_lost: over("state_lost").unwrap_or(0.0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn result_of(name: &str, lost: f64, state_lost: f64) -> ScenarioResult {
        ScenarioResult { name: name.to_owned(), lost: Some(lost), state_lost }
    }

    #[test]
    fn a_configuration_collapses_where_it_loses_far_more_than_the_baseline() {
        let scenario = |baseline| OtherScenario {
            name: "w".to_owned(),
            baseline,
            others: Vec::new(),
            seeds: 6,
            is_ordinary: false,
        };
        let table = [
            (result_of("base", 0.10, 0.0), result_of("knee", 0.21, 0.0), Some(Failing::Collapses)),
            (result_of("base", 0.10, 0.0), result_of("knee", 0.19, 0.0), None),
            // Twice a negligible loss is still negligible.
            (result_of("base", 0.001, 0.0), result_of("knee", 0.004, 0.0), None),
            (result_of("base", 0.0, 0.0), result_of("knee", 0.02, 0.0), Some(Failing::Collapses)),
            (result_of("base", 0.10, 0.0), result_of("knee", 0.01, 3.0), Some(Failing::LosesState)),
            (result_of("base", 0.10, 3.0), result_of("knee", 0.01, 3.0), None),
            (
                result_of("base", 0.10, 0.0),
                ScenarioResult { lost: None, ..result_of("knee", 0.0, 0.0) },
                Some(Failing::Fails),
            ),
        ];
        for (baseline, other, expected) in table {
            assert_eq!(scenario(baseline).failing(&other), expected, "{other:?}");
        }
        let ordinary =
            OtherScenario { is_ordinary: true, ..scenario(result_of("base", 0.001, 0.0)) };
        assert_eq!(ordinary.failing(&result_of("knee", 0.004, 0.0)), Some(Failing::Worse));
        assert_eq!(ordinary.failing(&result_of("knee", 0.0011, 0.0)), None);
    }
}
