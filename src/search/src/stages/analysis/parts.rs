//! Where the gain holds, and where not: the verdict again in each scenario, and on the seeds that
//! have drawn one kind of fault. That takes no further trial.

use std::collections::{BTreeMap, BTreeSet};

use hms_study::outcomes::Stopped;
use hms_study::trials::Measured;

use super::{Analyst, Gains};
use crate::campaign::settings::PAIRS_MIN;

/// The winner against a rival in a part of the held-out cases.
#[derive(Clone, Debug)]
pub struct Part {
    /// A scenario, a kind of fault that a swarm draws, or the name of a scenario's fault.
    pub name: String,
    /// The baseline, or the best preset of a target.
    pub rival: String,
    /// The number of its seeds.
    pub seeds: usize,
    /// The winner's gains there.
    pub gains: Gains,
}

impl Analyst<'_> {
    /// Leaves out the faults that all seeds have, or too few for a test.
    pub(crate) fn parts(&self) -> Result<Vec<Part>, Stopped> {
        let Analyst { trials, study, seeds, .. } = *self;
        let (goals, winner) = (&study.goals, &study.contenders[0]);
        let scenarios = trials.plan.named_scenarios();
        let presets = (0..goals.targets.len()).filter_map(|target| study.best_preset(target));
        let presets = BTreeSet::from_iter(presets).into_iter().map(|at| &study.contenders[at]);
        let rivals = Vec::from_iter([study.baseline()].into_iter().chain(presets));

        let mut parts = Vec::new();
        let mut faults: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
        for (position, scenario) in scenarios.iter().enumerate() {
            for rival in rivals.iter().filter(|_| scenarios.len() > 1) {
                let stacks = [*rival, winner].map(|side| side.configuration.clone());
                let rows = trials.measure_in(position, &stacks, seeds)?;
                parts.push(Part {
                    name: scenario.name.clone(),
                    rival: rival.name.clone(),
                    seeds: seeds.len(),
                    gains: goals.gains(&rows[0], &rows[1]),
                });
            }
            for (case, seed) in seeds.iter().enumerate() {
                for fault in
                    &scenario.inputs.with_seed(*seed).trial().simulation().model.schedule.faults
                {
                    let name = format!("fault: {}", fault.name.trim_start_matches("swarm/"));
                    faults.entry(name).or_default().insert(case);
                }
            }
        }
        faults.retain(|_, cases| (PAIRS_MIN..seeds.len()).contains(&cases.len()));
        for (name, cases) in faults {
            let select = |measurements: &[Measured]| {
                Vec::from_iter(cases.iter().map(|case| measurements[*case].clone()))
            };
            let baseline = study.baseline();
            let gains = goals.gains(&select(&baseline.measurements), &select(&winner.measurements));
            parts.push(Part { name, rival: baseline.name.clone(), seeds: cases.len(), gains });
        }
        Ok(parts)
    }
}
