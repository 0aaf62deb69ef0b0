//! Snapshots of a simulation along its run, spread evenly over its events.
//!
//! They do not include the rows of trace, series and traffic: the run that took the snapshots has
//! them, and they would make each clone larger than the one before.

use hms_machine::Instant;
use hms_trial::{ClusterSimulation, stepping};

/// Most snapshots that are kept. When there is no room for the next one, every other is dropped and
/// the spacing doubles. So memory stays bounded, and any instant of a small cluster is at most
/// 1/192 of the run's events after a snapshot.
pub const SNAPSHOTS_MAX: usize = 384;

/// Hosts in all snapshots together: a large cluster has fewer snapshots, down to
/// [`SNAPSHOTS_OF_LARGE`].
const HOSTS_MAX: usize = 6_144;
const SNAPSHOTS_OF_LARGE: usize = 32;

/// Events between snapshots at first: less than a hundredth of a second of running.
const SPACING: u64 = 32_768;

/// A simulation state, and how many rows its run had written by then.
#[derive(Clone)]
pub(super) struct Snapshot {
    simulation: ClusterSimulation,
    pub(super) trace: usize,
    pub(super) series: usize,
}

impl Snapshot {
    /// The simulation state as it was, with nothing recorded yet.
    pub(super) fn restore(&self) -> ClusterSimulation {
        stepping::copy(&self.simulation)
    }

    pub(super) fn now(&self) -> Instant {
        self.simulation.now()
    }

    pub(super) fn events(&self) -> u64 {
        self.simulation.events()
    }
}

#[derive(Clone)]
pub(super) struct Snapshots {
    shots: Vec<Snapshot>,
    most: usize,
    spacing: u64,
}

impl Snapshots {
    /// The first one, from which any instant can be reached.
    pub(super) fn new(simulation: &mut ClusterSimulation, hosts: usize) -> Self {
        let most = (HOSTS_MAX / hosts.max(1)).clamp(SNAPSHOTS_OF_LARGE, SNAPSHOTS_MAX);
        Snapshots { shots: vec![take(simulation)], most, spacing: SPACING }
    }

    /// Takes a snapshot if the last one lies far enough behind.
    pub(super) fn offer(&mut self, simulation: &mut ClusterSimulation) {
        if simulation.events() - self.shots[self.shots.len() - 1].events() < self.spacing {
            return;
        }
        if self.shots.len() >= self.most {
            let mut position = 0;
            self.shots.retain(|_| {
                position += 1;
                position % 2 == 1
            });
            self.spacing *= 2;
        }
        self.shots.push(take(simulation));
    }

    /// Takes them closer to each other, for runs of few events.
    #[cfg(test)]
    pub(super) fn space(&mut self, events: u64) {
        self.spacing = events;
    }

    /// The last one for which `before` holds; it must hold for the first.
    pub(super) fn last(&self, before: impl Fn(&Snapshot) -> bool) -> &Snapshot {
        &self.shots[self.shots.partition_point(before).max(1) - 1]
    }

    pub(super) fn count(&self) -> usize {
        self.shots.len()
    }
}

fn take(simulation: &mut ClusterSimulation) -> Snapshot {
    let recorder = &mut simulation.model.recorder;
    let trace = std::mem::take(&mut recorder.trace);
    let series = std::mem::take(&mut recorder.series);
    let intervals = recorder.traffic.as_mut().map(|traffic| std::mem::take(&mut traffic.rows));
    let clone = stepping::copy(simulation);
    let snapshot = Snapshot { simulation: clone, trace: trace.len(), series: series.len() };
    let recorder = &mut simulation.model.recorder;
    (recorder.trace, recorder.series) = (trace, series);
    if let (Some(traffic), Some(rows)) = (&mut recorder.traffic, intervals) {
        traffic.rows = rows;
    }
    snapshot
}
