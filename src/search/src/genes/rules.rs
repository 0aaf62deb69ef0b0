//! Rules by which people set these values by hand. A search has to beat them: they are among its
//! first candidates, lines in its chart, and rivals in the benchmark.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use hms_inputs::parameters::number;
use hms_machine::listed;
use hms_machine::sort::SharedSort;
use hms_settings::Key;
use hms_stack::Value;
use hms_study::outcomes::Reading;

use super::space::{Changes, Gene, Space};
use crate::goals::figures::Figures;

/// The settings that say how long to wait before acting. Of two that limit each other, the lower
/// one comes first.
const WAITS: [&str; 20] = [
    "health.heartbeat",
    "health.pause",
    "health.timeout",
    "swim.probe_every",
    "swim.suspicion_floor",
    "checks.every",
    "checks.bad_in_a_row",
    "supervisor.probe_every",
    "supervisor.probe_failures",
    "supervisor.backoff",
    "supervisor.start_patience",
    "placement.patience",
    "coordination.heartbeat",
    "coordination.election_min",
    "coordination.election_max",
    "probes.readiness_period_seconds",
    "probes.readiness_failure_threshold",
    "probes.liveness_period_seconds",
    "probes.liveness_failure_threshold",
    "timeout",
];
/// The timeout of the rule of thumb, as a multiple of the p99 without faults.
const TIMES_P99: f64 = 3.0;
const ON: Value = Value::Switch(true);

listed! {
    /// A rule by hand.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Rule {
        /// Least connections, a timeout of three times the p99, and one retry of reads.
        OfThumb,
        /// Outlier detection, retries of errors, a preStop sleep, and a readiness probe every 2 s.
        Checklist,
        /// Every wait is the shortest that the search offers for all its places at once.
        ShortestWaits,
        /// Every wait is half as long as today.
        HalvedWaits,
    }
}

impl Rule {
    /// Its name as a method of the benchmark.
    pub fn key(self) -> &'static str {
        match self {
            Rule::OfThumb => "rule-of-thumb",
            Rule::Checklist => "checklist",
            Rule::ShortestWaits => "shortest-waits",
            Rule::HalvedWaits => "halved-waits",
        }
    }

    /// Its name in a chart.
    pub(crate) fn label(self) -> String {
        match self {
            Rule::ShortestWaits => "all timers at their lowest".to_owned(),
            _ => self.key().replace('-', " "),
        }
    }

    /// The rule as a candidate, with those of its changes that are valid in a space. `calm` is the
    /// baseline's reading without faults.
    pub(crate) fn changes(self, space: &Space, calm: Option<&Reading>) -> Changes {
        let mut draft = Draft { space, changes: Changes::new() };
        match self {
            Rule::OfThumb => {
                draft.choose(Key::BalancingChoice.name(), least_connections);
                draft.choose(Key::Timeout.name(), |gene| timeout_of_one_callee(gene, calm?));
                draft.set(Key::RetryAttempts.name(), Value::Integer(2));
                draft.set(Key::RetryErrors.name(), ON);
                draft.set(Key::RetryTimeouts.name(), ON);
            }
            Rule::Checklist => {
                draft.set(Key::OutlierEjectedShare.name(), Value::Real(0.5));
                draft.set(Key::RetryErrors.name(), ON);
                draft.set(Key::DeploymentPreStop.name(), Value::Integer(5));
                draft.set(Key::ReadinessPeriod.name(), Value::Integer(2));
            }
            Rule::ShortestWaits => WAITS.iter().for_each(|name| draft.choose(name, shortest)),
            Rule::HalvedWaits => WAITS.iter().for_each(|name| draft.choose(name, halved)),
        }
        draft.changes
    }
}

/// The changes of a rule so far.
struct Draft<'a> {
    space: &'a Space,
    changes: Changes,
}

impl Draft<'_> {
    /// Gives a setting this value wherever it can have it.
    fn set(&mut self, name: &str, value: Value) {
        self.choose(name, |gene| gene.values.iter().position(|offered| *offered == value));
    }

    /// Changes a setting wherever `value_of` gives the position of a value, by the widest genes.
    fn choose(&mut self, name: &str, value_of: impl Fn(&Gene) -> Option<usize>) {
        let mut genes: Vec<_> = self.space.searched().iter().enumerate().collect();
        genes.retain(|(_, gene)| gene.setting.name == name);
        genes.shared_sort_by_key(|(_, gene)| Reverse(gene.extent().len()));

        // A narrower gene only fills the places that no wider one has changed.
        let mut changed = BTreeSet::new();
        for (position, gene) in genes {
            let Some(value) = value_of(gene).filter(|_| gene.extent().is_disjoint(&changed)) else {
                continue;
            };
            self.changes.insert(position, value);
            if self.space.is_valid(&self.changes) {
                changed.extend(gene.extent());
            } else {
                self.changes.remove(&position);
            }
        }
    }
}

/// An estimate of the p99 of the slowest service of a gene without faults, in seconds. Services
/// report only their mean, so the shape of the tail is that of whole requests.
pub(crate) fn tail_of_responses(gene: &Gene, calm: &Reading) -> f64 {
    let usual = gene.services.iter().map(|at| calm.response_time(*at)).fold(0.005, f64::max);
    let figures = Figures::of(&calm.objectives);
    usual * (figures.latency_p99 / figures.latency_p50.max(1e-6)).clamp(2.5, 12.0)
}

fn timeout_of_one_callee(gene: &Gene, calm: &Reading) -> Option<usize> {
    let wanted = TIMES_P99 * tail_of_responses(gene, calm);
    let position = gene.values.iter().position(|value| number(*value) >= Some(wanted));
    position.filter(|_| gene.services.len() == 1)
}

fn least_connections(gene: &Gene) -> Option<usize> {
    // Envoy's least request is the better of two random replicas.
    let names = ["least_outstanding", "power_of_two"].map(Value::Choice);
    if gene.baseline == Some(names[0]) {
        return None;
    }
    names.iter().find_map(|name| gene.values.iter().position(|value| value == name))
}

fn shortest(gene: &Gene) -> Option<usize> {
    let today = gene.baseline.and_then(number).unwrap_or(f64::INFINITY);
    (number(gene.values[0])? < today).then_some(0)
}

fn halved(gene: &Gene) -> Option<usize> {
    let today = number(gene.baseline.filter(|_| gene.lowest_baseline.is_none())?)?;
    let position = gene.nearest(today / 2.0);
    (number(gene.values[position])? < today).then_some(position)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_wait_is_a_setting() {
        for name in WAITS {
            assert!(hms_settings::setting(name).is_some(), "{name}");
        }
    }
}
