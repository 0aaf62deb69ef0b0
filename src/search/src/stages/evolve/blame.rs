//! Says which genes can cure the failures of a candidate, from where and why its calls failed,
//! and from where its outages spent their time.

use hms_scenario::model::Scenario;
use hms_settings::{Healing, Symptom};
use hms_study::outcomes::Reading;
use hms_trial::ObjectiveKind;

use crate::genes::space::Gene;
use crate::rating::scoring::Scoring;

/// The relevance of a gene that no failure points to, where a sure cure of all failures has 3.
const BLAMELESS: f64 = 0.03;
/// How much the failures of a service count for the calls to its callers.
const FROM_DEPENDENCY: f64 = 0.4;
/// How much failed calls count where a time of recovery is the objective.
const CALLS_IN_RECOVERY: f64 = 0.1;

/// A number for each way in which a call can fail.
type BySymptom = [f64; Symptom::COUNT];

/// The causes of a candidate's loss: its failed calls, and the weaknesses of its healing.
pub(crate) struct Blame {
    /// For each service and symptom, its part in the failures.
    calls: Vec<BySymptom>,
    /// How much failed calls matter to the objectives.
    weight_of_calls: f64,
    /// The same for each weakness of the healing.
    healing: [f64; Healing::COUNT],
}

impl Blame {
    /// Finds the causes in a candidate's readings, and weighs them as the scoring weighs the
    /// objectives.
    pub(crate) fn new(scenario: &Scenario, readings: &[&Reading], scoring: &Scoring) -> Blame {
        let mut shares = shares_of_failures(scenario.services.len(), readings);
        emphasize_rare_symptoms(&mut shares);
        let shares = with_dependencies(scenario, &shares);
        let phases = phases(readings);

        let mut blame = Blame { calls: shares, weight_of_calls: 0.0, healing: Default::default() };
        for (objective, weight) in scoring.criteria.objectives.iter().zip(&scoring.weights) {
            let only =
                |weakness: Healing| std::array::from_fn(|at| f64::from(at == weakness as usize));
            let (calls, healing) = match objective.kind() {
                Some(
                    ObjectiveKind::Detected
                    | ObjectiveKind::DetectionP50
                    | ObjectiveKind::DetectionP99
                    | ObjectiveKind::DetectionMean
                    | ObjectiveKind::SuspicionMean,
                ) => (0.0, only(Healing::Detecting)),
                Some(
                    ObjectiveKind::FalseAlarms
                    | ObjectiveKind::FalsePositives
                    | ObjectiveKind::FalsePositiveShare
                    | ObjectiveKind::Restarts
                    | ObjectiveKind::MistakeDuration
                    | ObjectiveKind::MistakeRecurrence
                    | ObjectiveKind::NeedlessRecoveries,
                ) => (0.0, only(Healing::FalseAlarm)),
                Some(
                    ObjectiveKind::RecoveryP50
                    | ObjectiveKind::RecoveryP95
                    | ObjectiveKind::RestoreMean
                    | ObjectiveKind::RestoreP95
                    | ObjectiveKind::RestoreCensored,
                ) => (CALLS_IN_RECOVERY, phases),
                _ => (1.0, phases),
            };
            blame.weight_of_calls += weight * calls;
            add(&mut blame.healing, healing, *weight);
        }
        blame
    }

    /// How likely a change of this gene helps; above 0.
    pub(crate) fn relevance(&self, gene: &Gene) -> f64 {
        let cures = gene.setting.cures;
        let cured = |service: &usize| {
            self.calls[*service].iter().zip(cures).map(|(share, cure)| share * cure).sum::<f64>()
        };
        let healed = self.healing.iter().zip(gene.setting.heals).map(|(share, cure)| share * cure);

        self.weight_of_calls * gene.services.iter().map(cured).sum::<f64>()
            + healed.sum::<f64>()
            + BLAMELESS
    }
}

/// For each service and symptom, its share of all failures. Failed requests and failed attempts weigh
/// the same: a client may give up at the frontend because attempts hang further down.
fn shares_of_failures(services: usize, readings: &[&Reading]) -> Vec<BySymptom> {
    let mut shares = vec![[0.0; Symptom::COUNT]; services];
    for count in [Reading::failed_requests, Reading::failed_attempts] {
        let mut failures = Vec::new();
        for reading in readings {
            failures.extend((0..services).map(|service| (service, count(reading, service))));
        }
        let total: f64 = failures.iter().flat_map(|(_, counts)| counts).sum();
        if total > 0.0 {
            for (service, counts) in failures {
                add(&mut shares[service], counts, 0.5 / total);
            }
        }
    }
    shares
}

/// A rare symptom can cost much, as a hang does that stalls its clients. So each symptom counts with
/// the square root of its share.
fn emphasize_rare_symptoms(shares: &mut [BySymptom]) {
    let mut totals = [0.0; Symptom::COUNT];
    for of_service in shares.iter() {
        add(&mut totals, *of_service, 1.0);
    }
    let sum: f64 = totals.iter().map(|total| total.sqrt()).sum();
    for of_service in shares {
        for (share, total) in of_service.iter_mut().zip(totals) {
            *share = if total > 0.0 { *share / total.sqrt() / sum } else { 0.0 };
        }
    }
}

/// Adds to each service a part of the failures of the services that it calls.
fn with_dependencies(scenario: &Scenario, direct: &[BySymptom]) -> Vec<BySymptom> {
    let mut shares = direct.to_vec();
    for (share, service) in shares.iter_mut().zip(&scenario.services) {
        let mut callees: Vec<usize> = service.calls().map(|call| call.service.index()).collect();
        callees.sort_unstable();
        callees.dedup();
        for callee in callees {
            add(share, direct[callee], FROM_DEPENDENCY);
        }
    }
    shares
}

/// The shares of detecting, deciding and starting in the time to restore service; equal ones if no
/// user has noticed a fault.
fn phases(readings: &[&Reading]) -> [f64; Healing::COUNT] {
    let mut seconds = [f64::EPSILON; Healing::COUNT];
    for fault in readings.iter().flat_map(|reading| reading.restorations()) {
        seconds[Healing::Detecting as usize] += fault.detecting.as_secs_f64();
        seconds[Healing::Deciding as usize] += fault.deciding.as_secs_f64();
        seconds[Healing::Starting as usize] += fault.starting.as_secs_f64();
    }
    seconds.map(|part| part / seconds.iter().sum::<f64>())
}

fn add<const N: usize>(sum: &mut [f64; N], values: [f64; N], weight: f64) {
    sum.iter_mut().zip(values).for_each(|(sum, value)| *sum += weight * value);
}

#[cfg(test)]
mod tests {
    use hms_inputs::Inputs;
    use hms_study::cache::Cache;
    use hms_study::outcomes::{Size, Table};

    use super::*;
    use crate::fixture;
    use crate::goals::figures::Figures;
    use crate::plan::SearchPlan;
    use crate::plan::request::Request;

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
        let table = Table::new(&cache, 1, &|_| true).unwrap();
        let reading =
            table.read(std::slice::from_ref(&inputs), Size::Whole).unwrap().remove(0).unwrap();

        let request = Request { objectives: vec!["error_rate".into()], ..Request::default() };
        let plan = SearchPlan::new(&inputs, "default", &request).unwrap();
        let scoring = Scoring::new(plan.criteria.clone(), Figures::default());
        let blame = Blame::new(inputs.scenario(), &[&reading], &scoring);
        let relevance = |place: &str, name: &str| {
            let is_it = |gene: &&Gene| gene.place() == place && gene.setting.name == name;
            blame.relevance(plan.genes().iter().find(is_it).unwrap())
        };
        let cure = relevance("web → sick", "retry.attempts");
        assert!(cure > 5.0 * relevance("web → sick", "timeout"));
        assert!(cure > 5.0 * relevance("web → sound", "retry.attempts"));
    }
}
