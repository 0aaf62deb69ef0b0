//! Says which genes can cure the failures of a candidate, from where and why its calls failed.

use hms_scenario::model::Scenario;
use hms_settings::Symptom;

use super::space::Gene;
use crate::evaluation::reading::Reading;

/// The relevance of a gene that no failure points to, where a sure cure of all failures has 3.
const BLAMELESS: f64 = 0.03;
/// How much the failures of a service count for the calls to its callers.
const FROM_DEPENDENCY: f64 = 0.4;

/// For each service and symptom, its part in the failures of a candidate.
pub(super) struct Blame(Vec<[f64; Symptom::COUNT]>);

impl Blame {
    /// Failed requests and failed attempts weigh the same: a client may give up at the frontend
    /// because attempts hang further down.
    pub(super) fn new(scenario: &Scenario, readings: &[&Reading]) -> Blame {
        let services = scenario.services.len();
        let mut own = vec![[0.0; Symptom::COUNT]; services];
        for count in [Reading::failed_requests, Reading::failed_attempts] {
            let counts =
                || readings.iter().flat_map(|one| (0..services).map(|at| (at, count(one, at))));
            let total: f64 = counts().flat_map(|(_, counts)| counts).sum();
            for (service, counts) in counts().filter(|_| total > 0.0) {
                add(&mut own[service], counts, 0.5 / total);
            }
        }
        // A rare symptom can cost much, as a hang does that stalls its clients. So each counts with
        // the square root of its share.
        let mut totals = [0.0; Symptom::COUNT];
        own.iter().for_each(|shares| add(&mut totals, *shares, 1.0));
        let sum: f64 = totals.iter().map(|total| total.sqrt()).sum();
        for (share, total) in own.iter_mut().flat_map(|shares| shares.iter_mut().zip(totals)) {
            *share = if total > 0.0 { *share / total.sqrt() / sum } else { 0.0 };
        }
        let mut shares = own.clone();
        for (share, service) in shares.iter_mut().zip(&scenario.services) {
            let mut callees: Vec<usize> =
                service.calls().map(|call| call.service.index()).collect();
            callees.sort_unstable();
            callees.dedup();
            callees.into_iter().for_each(|callee| add(share, own[callee], FROM_DEPENDENCY));
        }
        Blame(shares)
    }

    /// How likely a change of this gene helps; above 0.
    pub(super) fn relevance(&self, gene: &Gene) -> f64 {
        let remedy = gene.setting.cures;
        let cured = |service: &usize| {
            self.0[*service].iter().zip(remedy).map(|(share, cure)| share * cure).sum::<f64>()
        };
        gene.services.iter().map(cured).sum::<f64>() + BLAMELESS
    }
}

fn add(sum: &mut [f64; Symptom::COUNT], values: [f64; Symptom::COUNT], weight: f64) {
    sum.iter_mut().zip(values).for_each(|(sum, value)| *sum += weight * value);
}

#[cfg(test)]
mod tests {
    use hms_inputs::Inputs;
    use hms_study::cache::Cache;

    use super::super::TuningProblem;
    use super::*;
    use crate::evaluation::{Combination, Evaluator, NamedScenario};
    use crate::fixture;

    const SCENARIO: &str = r#"version = 1
name = "two"
run = { duration = "10s", warmup = "1s" }
cluster = { nodes = 2 }
service = [
  { name = "web", call = [{ service = "sick" }, { service = "sound" }] },
  { name = "sick", errors = 0.3 },
  { name = "sound" },
]
load = [{ service = "web", arrivals = "20/s" }]
"#;

    #[test]
    fn errors_point_to_the_attempts_of_the_failing_service_and_not_to_its_timeout_or_its_neighbor()
    {
        let inputs: Inputs = fixture::inputs_of(SCENARIO, 1);
        let cache = Cache::new();
        let scenarios = vec![NamedScenario { name: String::new(), inputs: inputs.clone() }];
        let evaluator = Evaluator::new(scenarios, Combination::Mean, &cache, 1, &|_| true).unwrap();
        let reading = evaluator.read(std::slice::from_ref(&inputs)).unwrap().remove(0).unwrap();
        let blame = Blame::new(inputs.scenario(), &[&reading]);
        let problem = TuningProblem::new(&inputs, "default", None).unwrap();
        let relevance = |place: &str, name: &str| {
            let is_it = |gene: &&Gene| gene.place() == place && gene.setting.name == name;
            blame.relevance(problem.genes().iter().find(is_it).unwrap())
        };
        let cure = relevance("web → sick", "retry.attempts");
        assert!(cure > 5.0 * relevance("web → sick", "timeout"));
        assert!(cure > 5.0 * relevance("web → sound", "retry.attempts"));
    }
}
