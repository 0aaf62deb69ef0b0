//! The overhead of the stack, in total and per component.

use hms_machine::Component;
use hms_machine::statistics::ratio;
use hms_scenario::model::Scenario;
use hms_sim::world::{Recorder, Totals};

/// Shares of the capacity and of the traffic of the cluster, over the whole run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Overhead {
    /// CPU time of the stack, with that of its plans / CPU time of the hosts (cores x time).
    pub cpu: Option<f64>,
    /// Bytes of the stack's messages / bytes of all messages.
    pub bytes: Option<f64>,
    /// The same, for each of [`Component::ALL`]; `None` where there is no capacity, or no message.
    pub by_component: [Shares; Component::ALL.len()],
    /// The part of health monitoring that metrics take; `None` if none were collected.
    pub metrics: Option<Shares>,
}

/// Shares of one component.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Shares {
    /// As a share of the CPU time of the hosts.
    pub cpu: Option<f64>,
    /// As a share of the bytes of all messages.
    pub bytes: Option<f64>,
}

/// Reads the figures off what was spent in a whole run.
pub(crate) fn check(scenario: &Scenario, spent: &Totals, recorder: &Recorder) -> Overhead {
    let cores: u32 = scenario.cluster.hosts.iter().map(|host| host.cores).sum();
    let capacity = f64::from(cores) * scenario.run.duration.as_secs_f64();
    let bytes = (spent.stack_bytes + spent.service_bytes) as f64;
    let share = |component: Component| Shares {
        cpu: ratio(spent.stack_cpu_by[component.index()].as_secs_f64(), capacity),
        bytes: ratio(spent.stack_bytes_by[component.index()] as f64, bytes),
    };
    Overhead {
        cpu: ratio((spent.stack_cpu + recorder.planning_cpu).as_secs_f64(), capacity),
        bytes: ratio(spent.stack_bytes as f64, bytes),
        by_component: Component::ALL.map(share),
        metrics: (!recorder.metrics_cpu.is_zero()).then(|| Shares {
            cpu: ratio(recorder.metrics_cpu.as_secs_f64(), capacity),
            bytes: ratio(recorder.metrics_bytes as f64, bytes),
        }),
    }
}

impl Overhead {
    /// Share of the hosts' CPU time that a component takes; `None` in a cluster without hosts.
    pub fn cpu_of(&self, component: Component) -> Option<f64> {
        self.by_component[component.index()].cpu
    }
}
