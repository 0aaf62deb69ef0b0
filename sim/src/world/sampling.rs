//! The series: one row per interval.

use hms_machine::{Instant, Machine};

use super::event::Event;
use super::record::{Recorder, SeriesRow, Totals};
use super::{Kernel, World};

/// The columns of a [`SeriesRow`] that describe its instant, not its interval.
#[derive(Clone, Copy, Debug)]
pub struct Gauges {
    /// Hosts that are up and not paused.
    pub nodes_up: u32,
    /// Agents that take requests.
    pub agents_ready: u32,
    /// Requests waiting or worked on at agents.
    pub jobs: u32,
    /// Pairs (node, peer) in which the node suspects the peer.
    pub suspicions: u32,
}

impl Recorder {
    /// Adds a row to the series.
    #[cold]
    pub fn sample(&mut self, now: Instant, totals: Totals, gauges: Gauges) {
        let Gauges { nodes_up, agents_ready, jobs, suspicions } = gauges;
        let last = std::mem::replace(&mut self.last, totals);
        let [latency_p50, latency_p99] = self.window.take_quantiles();
        let row = SeriesRow {
            at: now,
            requests: totals.requests.since(&last.requests),
            latency_p50,
            latency_p99,
            shed: totals.shed - last.shed,
            nodes_up,
            agents_ready,
            jobs,
            suspicions,
            stack_messages: totals.stack_messages - last.stack_messages,
            stack_bytes: totals.stack_bytes - last.stack_bytes,
            service_messages: totals.service_messages - last.service_messages,
            service_bytes: totals.service_bytes - last.service_bytes,
            stack_cpu: totals.stack_cpu - last.stack_cpu,
            // On a core that slows down or speeds up, the stack's part is known to a nanosecond
            // only.
            service_cpu: totals.service_cpu.saturating_sub(last.service_cpu),
            stack_cpu_by: std::array::from_fn(|component| {
                totals.stack_cpu_by[component] - last.stack_cpu_by[component]
            }),
            stack_bytes_by: std::array::from_fn(|component| {
                totals.stack_bytes_by[component] - last.stack_bytes_by[component]
            }),
        };
        self.series.push(row);
    }
}

impl<M: Machine> World<M> {
    #[cold]
    pub(super) fn sample(&mut self, kernel: &mut Kernel) {
        let now = kernel.now();
        let totals = self.totals(now);
        self.network.counters().check_conservation();
        let gauges = Gauges {
            nodes_up: self.nodes[..self.hosts()].iter().filter(|node| node.works()).count() as u32,
            agents_ready: self.agents_ready(),
            jobs: self.jobs.len() as u32,
            suspicions: self.nodes.iter().map(|node| node.suspicions).sum(),
        };
        self.recorder.sample(now, totals, gauges);
        kernel.schedule_in(self.scenario.run.sample_every, Event::Sample);
    }

    /// What has happened, and what was spent, since the start, at the present instant `now`.
    pub fn totals(&self, now: Instant) -> Totals {
        let counters = self.network.counters();
        let mut totals = Totals {
            requests: self.recorder.total,
            shed: self.recorder.shed,
            stack_messages: counters.stack.sent,
            stack_bytes: counters.stack.bytes_sent.0,
            service_messages: counters.service.sent,
            service_bytes: counters.service.bytes_sent.0,
            stack_cpu_by: self.recorder.stack_cpu_by,
            stack_bytes_by: self.recorder.stack_bytes_by,
            ..Totals::default()
        };
        for host in self.nodes.iter().filter_map(|node| node.host.as_ref()) {
            let used = host.cpu.used(now);
            totals.stack_cpu += used.stack + host.stack_in_service;
            totals.service_cpu += used.service.saturating_sub(host.stack_in_service);
        }
        totals
    }
}
