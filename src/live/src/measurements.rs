//! The times of this machine, and the values of a scenario that reproduce them.

use hms_machine::statistics::average;
use hms_scenario::model::Scenario;
use hms_sim::cluster::topology::Distance;

/// A distribution is written as the means of these parts of its sorted samples, in per cent. That
/// keeps its mean and its tail.
const PARTS: [usize; 13] = [10, 20, 30, 40, 50, 60, 70, 80, 90, 95, 98, 99, 100];

/// What a live run has measured, in seconds. Samples are from times without a fault.
#[derive(Clone, Debug, Default)]
pub struct Measurements {
    /// From sending a request or a response until its node handles it, in the order of
    /// [`Distance::ALL`].
    pub latency: [Vec<f64>; Distance::ALL.len()],
    /// Writes with a flush.
    pub fsync: Vec<f64>,
    /// By service: from the start of a process until it can load its state.
    pub startup: Vec<Vec<f64>>,
    /// By service: CPU time of the process for a request.
    pub work: Vec<Vec<f64>>,
    /// The time that a worker had a request without computing, up to its first call or entry. The
    /// stated services wait for a core then.
    pub core_wait: Vec<f64>,
    /// How long after its deadline the stack was woken.
    pub timer_lateness: Vec<f64>,
    /// The longest that the beginning or end of a fault came after its time.
    pub fault_lateness: f64,
    /// CPU time of the nodes of all hosts: stack, transport, disk and recording, without agents.
    pub node_cpu: f64,
    /// The time for which they ran, added up.
    pub node_time: f64,
    /// The inputs that they handled.
    pub inputs: u64,
}

/// A value of a scenario, as it was measured.
#[derive(Clone, Debug, PartialEq)]
pub struct Setting {
    /// Its path, for [`hms_scenario::apply_overrides`].
    pub path: String,
    /// Its new value in TOML.
    pub value: String,
    /// The mean that the scenario states, seconds.
    pub stated: f64,
    /// The mean that was measured, seconds.
    pub measured: f64,
    /// Number of samples.
    pub samples: u64,
}

impl Measurements {
    pub(crate) fn new(scenario: &Scenario) -> Measurements {
        let by_service = vec![Vec::new(); scenario.services.len()];
        Measurements { startup: by_service.clone(), work: by_service, ..Measurements::default() }
    }

    /// The share of a core that the node of a host has used on average.
    pub fn cpu_per_node(&self) -> Option<f64> {
        (self.node_time > 0.0).then(|| self.node_cpu / self.node_time)
    }

    /// The mean of [`Measurements::core_wait`].
    pub fn core_wait_mean(&self) -> Option<f64> {
        (!self.core_wait.is_empty()).then(|| average(self.core_wait.iter()))
    }

    /// The 99th percentile of [`Measurements::timer_lateness`].
    pub fn timer_lateness_p99(&self) -> Option<f64> {
        hms_trial::quantile(&mut self.timer_lateness.clone(), 0.99)
    }

    /// The values with which the simulation of `scenario` has these times. What was not measured is
    /// left out.
    pub fn settings(&self, scenario: &Scenario) -> Vec<Setting> {
        let network = &scenario.network;
        let host = &scenario.cluster.hosts[0];
        let paths = [
            ("host", &network.host),
            ("rack", &network.rack),
            ("zone", &network.zone),
            ("region", &network.region),
            ("wan", &network.wan),
        ];
        let mut settings = Vec::new();
        for ((name, path), samples) in paths.into_iter().zip(&self.latency) {
            // The samples contain waiting for bandwidth and reordering, which the simulator would
            // add again.
            if path.bandwidth.is_none()
                && path.reorder.chance.is_zero()
                && (name != "wan" || network.matrix.is_none())
            {
                settings.extend(distribution(
                    format!("network.{name}.latency"),
                    path.latency.mean(),
                    samples,
                ));
            }
        }
        settings.extend(distribution(
            "cluster.host.disk.fsync".to_owned(),
            host.disk.fsync.mean(),
            &self.fsync,
        ));
        if self.inputs > 0 {
            let path = "cluster.host.stack_cpu".to_owned();
            let measured = self.node_cpu / self.inputs as f64 * host.speed;
            settings.push(Setting {
                path,
                value: time(measured),
                stated: host.stack_cpu.as_secs_f64(),
                measured,
                samples: self.inputs,
            });
        }
        for (index, (service, (work, startup))) in
            scenario.services.iter().zip(self.work.iter().zip(&self.startup)).enumerate()
        {
            let plain = service
                .name
                .chars()
                .all(|letter| letter.is_ascii_alphabetic() || "-_".contains(letter));
            let path = if plain {
                format!("service.{}", service.name)
            } else {
                format!("service[{index}]")
            };
            settings.extend(distribution(
                format!("{path}.work"),
                service.operations[0].work.mean(),
                work,
            ));
            settings.extend(distribution(
                format!("{path}.startup"),
                service.startup.mean(),
                startup,
            ));
        }
        settings
    }
}

fn time(seconds: f64) -> String {
    format!("\"{:.0}us\"", (seconds * 1e6).max(1.0))
}

fn distribution(path: String, stated_nanos: f64, samples: &[f64]) -> Option<Setting> {
    let mean = |values: &[f64]| average(values.iter());
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);
    let mut values = Vec::new();
    let mut weights = Vec::new();
    let mut from = 0;
    for until in PARTS.map(|part| sorted.len() * part / 100) {
        if until > from {
            values.push(time(mean(&sorted[from..until])));
            weights.push(until - from);
            from = until;
        }
    }
    let value = match &values[..] {
        [] => return None,
        [only] => only.clone(),
        _ => format!(
            "{{ kind = \"empirical\", interpolation = \"steps\", values = [{}], weights = \
             {weights:?} }}",
            values.join(", ")
        ),
    };
    Some(Setting {
        path,
        value,
        stated: stated_nanos / 1e9,
        measured: mean(samples),
        samples: samples.len() as u64,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::RunSpec;

    #[test]
    fn a_calibrated_scenario_has_the_measured_mean_and_tail_and_keeps_the_rest() {
        let parse = |text: &str| {
            RunSpec { scenario: text.to_owned(), ..RunSpec::default() }.parse_scenario().unwrap()
        };
        let text = include_str!("../../../experiments/scenarios/quickstart.toml");
        let before = parse(text);
        let mut measured =
            Measurements { node_cpu: 0.04, inputs: 1000, ..Measurements::new(&before) };
        measured.latency[Distance::Region as usize] = [vec![0.001; 990], vec![0.101; 10]].concat();
        measured.startup[1] = vec![2.0];
        let overrides: Vec<_> = measured
            .settings(&before)
            .into_iter()
            .map(|setting| (setting.path, setting.value))
            .collect();
        let after = parse(&hms_scenario::apply_overrides(text, &overrides).unwrap());
        let latency = &after.network.region.latency;
        assert_eq!((latency.mean().round(), latency.quantile(0.995)), (2e6, 101e6));
        assert_eq!(
            (after.services[1].startup.mean(), after.cluster.hosts[3].stack_cpu.as_nanos()),
            (2e9, 40_000)
        );
        assert_eq!(
            (&after.services[0], &after.network.zone, &after.faults),
            (&before.services[0], &before.network.zone, &before.faults)
        );
    }
}
