//! Live runs beside simulated ones: the comparison of their figures, and scenarios with the times
//! of this machine.

use hms_evolve::proof::{CONFIDENCE, Estimate, estimate, paired_difference};
use hms_inputs::{InputError, Inputs};
pub use hms_live::{
    Capacity, Limits, LiveError, LiveRun, Measurements, Program, RunSpec, Setting, check, enter,
    run, run_with_alerts,
};
use hms_machine::Duration;
use hms_trial::{Incident, ObjectiveKind, Outcome, Unit};
use serde::Serialize;

/// Figures agree if they differ by at most this share of the simulated one.
pub const TOLERANCE: f64 = 0.2;

/// The objectives that are compared.
const OBJECTIVES: [&str; 12] = [
    ObjectiveKind::Detected.name(),
    ObjectiveKind::DetectionP50.name(),
    ObjectiveKind::DetectionP99.name(),
    ObjectiveKind::ClientOutage.name(),
    ObjectiveKind::Availability.name(),
    ObjectiveKind::ClientLoss.name(),
    ObjectiveKind::LatencyP50.name(),
    ObjectiveKind::LatencyP95.name(),
    ObjectiveKind::LatencyP99.name(),
    ObjectiveKind::FalseAlarms.name(),
    ObjectiveKind::StackMessages.name(),
    ObjectiveKind::OverheadCpu.name(),
];

/// What a live run of these inputs needs.
pub fn plan(inputs: &Inputs) -> RunSpec {
    RunSpec {
        scenario: inputs.scenario_text().to_owned(),
        files: inputs
            .files()
            .iter()
            .map(|file| (file.name.clone(), file.content.clone()))
            .collect(),
        stack: inputs.stack_text().to_owned(),
        seed: inputs.seed().0,
    }
}

/// The inputs with measured values in the place of stated ones.
///
/// # Errors
/// [`InputError`] if the scenario does not take them.
pub fn calibrated(inputs: &Inputs, settings: &[Setting]) -> Result<Inputs, InputError> {
    inputs.with_values(
        &settings
            .iter()
            .map(|setting| (setting.path.clone(), setting.value.clone()))
            .collect::<Vec<_>>(),
    )
}

/// The runs of one seed.
#[derive(Clone, Debug)]
pub struct Replicate {
    /// The simulation of the scenario.
    pub simulated: Outcome,
    /// The live run.
    pub live: Outcome,
    /// The simulation with the times that this live run has measured.
    pub calibrated: Outcome,
}

/// How a live figure relates to the simulated one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Agreement {
    /// The means are within [`TOLERANCE`].
    Close,
    /// They are not, but the interval of the difference contains zero.
    WithinInterval,
    /// They differ, and the calibrated simulation is within [`TOLERANCE`]: the times of this
    /// machine are the cause.
    Explained,
    /// They differ, and calibration removes at least half of the difference.
    PartlyExplained,
    /// They differ for another reason.
    Unexplained,
}

/// One figure over the seeds on which both sides have it.
#[derive(Clone, Debug, Serialize)]
pub struct Difference {
    /// An objective, or `detection` or `outage` of a fault.
    pub figure: &'static str,
    /// The name of that fault.
    pub fault: Option<String>,
    /// Its unit.
    #[serde(skip)]
    pub unit: Unit,
    /// In the simulation.
    pub simulated: Estimate,
    /// In the live runs.
    pub live: Estimate,
    /// Live minus simulated, seed by seed.
    pub difference: Estimate,
    /// In the calibrated simulation.
    pub calibrated: Option<Estimate>,
    /// Seeds on which only one side has the figure, such as a fault that only one detects.
    pub one_sided: usize,
    /// Whether they agree on the other seeds.
    pub verdict: Agreement,
}

/// Compares runs of this length: the objectives, then detection and outage for each fault. A fault
/// that was not detected shows in `detected`.
pub fn compare(replicates: &[Replicate], length: Duration) -> Vec<Difference> {
    let row = |figure: &'static str,
               fault: Option<&str>,
               unit,
               read: &dyn Fn(&Outcome) -> Option<f64>| {
        let values =
            replicates.iter().map(|seed| [&seed.simulated, &seed.live, &seed.calibrated].map(read));
        let one_sided = values
            .clone()
            .filter(|[simulated, live, _]| simulated.is_some() != live.is_some())
            .count();
        let values: Vec<_> =
            values.filter(|[simulated, live, _]| simulated.is_some() && live.is_some()).collect();
        let side = |index: usize| values.iter().map(|all| all[index]).collect::<Vec<_>>();
        let mean =
            |index| estimate(&side(index).into_iter().flatten().collect::<Vec<_>>(), CONFIDENCE);
        let simulated = mean(0)?;
        let live = mean(1)?;
        let calibrated = mean(2);
        let difference = paired_difference(&side(0), &side(1), CONFIDENCE)?;
        // These shares are near one: they are judged by what is missing.
        let origin = f64::from(matches!(
            ObjectiveKind::named(figure),
            Some(ObjectiveKind::Detected | ObjectiveKind::Availability)
        ));
        let verdict = verdict(
            simulated.mean - origin,
            difference,
            calibrated.map(|calibrated| calibrated.mean - origin),
        );
        Some(Difference {
            figure,
            fault: fault.map(str::to_owned),
            unit,
            simulated,
            live,
            difference,
            calibrated,
            one_sided,
            verdict,
        })
    };
    let definitions = OBJECTIVES
        .iter()
        .filter_map(|name| hms_trial::DEFINITIONS.iter().find(|known| known.name == *name));
    let mut rows: Vec<_> = definitions
        .filter_map(|known| row(known.name, None, known.unit, &|run| run.objective(known.name)))
        .collect();
    let mut faults: Vec<&str> = Vec::new();
    for incident in replicates.iter().flat_map(|seed| &seed.simulated.incidents) {
        if !faults.contains(&incident.label()) {
            faults.push(incident.label());
        }
    }
    let mut by_fault = |figure, time: &dyn Fn(&Incident) -> Option<Duration>| {
        for fault in &faults {
            rows.extend(row(figure, Some(fault), Unit::Seconds, &|run| {
                let times = run
                    .incidents
                    .iter()
                    .filter(|incident| incident.label() == *fault)
                    .filter_map(time);
                estimate(&times.map(|time| time.as_secs_f64()).collect::<Vec<_>>(), CONFIDENCE)
                    .map(|found| found.mean)
            }));
        }
    };
    by_fault("detection", &Incident::detection_time);
    by_fault("outage", &|incident| Some(incident.client_outage(length)));
    rows
}

fn verdict(simulated: f64, difference: Estimate, calibrated: Option<f64>) -> Agreement {
    let off = |model: f64| (simulated + difference.mean - model).abs();
    let close = |model: f64| off(model) <= TOLERANCE * model.abs();
    match calibrated {
        _ if close(simulated) => Agreement::Close,
        _ if difference.half_width.is_some() && !difference.excludes_zero() => {
            Agreement::WithinInterval
        }
        Some(calibrated) if close(calibrated) => Agreement::Explained,
        Some(calibrated) if off(calibrated) <= off(simulated) / 2.0 => Agreement::PartlyExplained,
        Some(_) | None => Agreement::Unexplained,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_difference_is_explained_only_as_far_as_calibration_removes_it() {
        for (mean, half_width, calibrated, expected) in [
            (1.9, Some(0.1), 10.0, Agreement::Close),
            (10.0, Some(11.0), 10.0, Agreement::WithinInterval),
            (10.0, Some(1.0), 19.0, Agreement::Explained),
            (10.0, Some(1.0), 16.0, Agreement::PartlyExplained),
            (10.0, Some(1.0), 40.0, Agreement::Unexplained),
            (-5.0, None, 10.0, Agreement::Unexplained),
        ] {
            assert_eq!(
                verdict(
                    10.0,
                    Estimate { mean, half_width, count: 5, ..Estimate::default() },
                    Some(calibrated)
                ),
                expected
            );
        }
    }
}
