//! The present state of a run in progress.

use std::sync::Arc;

use hms_inspect::session::{Affected, Flight, Recording, Truth, affected, flights};
use hms_machine::{Instant, NodeId};
use hms_sim::cluster::topology::Topology;
use hms_sim::faults::Schedule;
use hms_sim::services::placement::Placement;
use hms_trial::{ClusterSimulation, Requests, SeriesRow};

/// Runs in progress: one that is shown, and those that wait or run beside it.
#[derive(Clone, Debug)]
pub struct Live {
    /// The job that runs them.
    pub job: u64,
    /// Scenario of the run that is watched.
    pub scenario: String,
    /// Seed of the run that is watched.
    pub seed: u64,
    /// Which run this is, from 1.
    pub run: u32,
    /// How many there are.
    pub runs: u32,
    /// Simulated time reached.
    pub now: Instant,
    /// Simulated time at the end.
    pub end: Instant,
    /// Events dispatched.
    pub events: u64,
    /// Events per second of wall time, recently.
    pub rate: f64,
    /// Whether it is paused.
    pub paused: bool,
    /// Simulated seconds per second; none: as fast as possible.
    pub speed: Option<f64>,
    /// What is true now.
    pub truth: Truth,
    /// What is up and not well.
    pub affected: Vec<Affected>,
    /// The faults of the run.
    pub schedule: Arc<Schedule>,
    /// Pairs of hosts of which the first cannot reach the second, at most [`CUTS_MAX`].
    pub cuts: Vec<(NodeId, NodeId)>,
    /// Messages in transit, at most [`FLIGHTS_MAX`].
    pub flights: Vec<Flight>,
    /// Requests of clients by interval, each with its end: a bounded number of intervals, however
    /// long the run is.
    pub requests: Vec<(Instant, Requests)>,
    /// Rows of the run's series that make an interval: 1, or more for a long series.
    every: usize,
    /// Where nodes stand.
    pub topology: Topology,
    /// Which agent runs where.
    pub places: Placement,
    /// Names of the services, by their ids.
    pub services: Arc<[String]>,
}

/// If more links are broken than this, they are not drawn individually.
pub const CUTS_MAX: usize = 400;

/// If there are more messages than this, they are not drawn individually.
pub const FLIGHTS_MAX: usize = 400;

/// Of a longer series, several rows are one interval while the run is in progress.
pub const ROWS_MAX: usize = 4_000;

impl Live {
    /// A run as it stands.
    pub fn new(job: u64, recording: &Recording) -> Live {
        let scenario = recording.inputs().scenario();
        let rows = scenario.run.duration.as_nanos() / scenario.run.sample_every.as_nanos().max(1);
        let mut live = Live {
            job,
            scenario: scenario.name.clone(),
            seed: recording.inputs().seed().0,
            run: 1,
            runs: 1,
            now: Instant::ZERO,
            end: recording.end(),
            events: 0,
            rate: 0.0,
            paused: false,
            speed: None,
            truth: Truth::new(scenario.cluster.hosts.len(), scenario.loads.len()),
            affected: Vec::new(),
            schedule: Arc::clone(&recording.world().model.schedule),
            cuts: Vec::new(),
            flights: Vec::new(),
            requests: Vec::new(),
            every: (rows as usize).div_ceil(ROWS_MAX).max(1),
            topology: Topology::new(scenario),
            places: Placement::new(&recording.world().model.scenario),
            services: scenario.services.iter().map(|service| service.name.clone()).collect(),
        };
        live.read(recording);
        live
    }

    /// Applies the changes since the last call.
    pub fn read(&mut self, recording: &Recording) {
        for row in &recording.trace()[self.truth.rows.min(recording.trace().len())..] {
            self.truth.read(row);
        }
        let hosts = self.topology.hosts();
        self.affected = affected(&self.schedule, &self.places, &self.truth, hosts);
        self.now = recording.now();
        self.events = recording.events();
        self.cuts = if self.truth.faults.is_empty() { Vec::new() } else { cuts(recording.world()) };
        self.flights = flights(recording.world(), FLIGHTS_MAX);
        let fresh = recording.series().get(self.requests.len() * self.every..).unwrap_or_default();
        self.requests.extend(fresh.chunks_exact(self.every).map(together));
    }

    /// Share of the run that is done.
    pub fn share(&self) -> f32 {
        let end = self.end.as_nanos().max(1);
        (self.now.as_nanos() as f64 / end as f64) as f32
    }
}

/// The requests of several rows that follow each other, with the end of the last.
fn together(rows: &[SeriesRow]) -> (Instant, Requests) {
    let sum = |of: fn(&Requests) -> u64| rows.iter().map(|row| of(&row.requests)).sum::<u64>();
    let requests = Requests {
        started: sum(|requests| requests.started),
        succeeded: sum(|requests| requests.succeeded),
        degraded: sum(|requests| requests.degraded),
        failed: sum(|requests| requests.failed),
    };
    (rows.last().map_or(Instant::ZERO, |row| row.at), requests)
}

/// With more hosts than this, pairs are not checked individually.
const HOSTS_MAX: usize = 128;

/// Pairs of running hosts of which the first cannot reach the second.
pub fn cuts(world: &ClusterSimulation) -> Vec<(NodeId, NodeId)> {
    let hosts = world.model.scenario.cluster.hosts.len();
    if hosts > HOSTS_MAX {
        return Vec::new();
    }
    let now: Instant = world.now();
    let nodes = || (0..hosts).map(NodeId::from_index).filter(|node| world.model.works(*node));
    let network = world.model.network();
    let pairs =
        nodes().flat_map(|from| nodes().filter(move |to| *to != from).map(move |to| (from, to)));
    pairs.filter(|(from, to)| !network.reachable(now, *from, *to)).take(CUTS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::fixture::chronicle;

    #[test]
    fn a_series_that_is_too_long_for_the_window_loses_no_request() {
        let mut recording = Recording::new(chronicle("", 1).inputs);
        let mut live = Live::new(1, &recording);
        live.every = 2;
        recording.advance(Instant::MAX, &mut || true).unwrap();
        live.read(&recording);
        let rows = recording.series();
        assert!(rows.len() >= 2, "{}", rows.len());
        assert_eq!(live.requests.len(), rows.len() / 2);
        let whole = 2 * live.requests.len();
        let started = |rows: &[SeriesRow]| rows.iter().map(|row| row.requests.started).sum::<u64>();
        assert!(started(rows) > 0);
        assert_eq!(
            live.requests.iter().map(|(_, requests)| requests.started).sum::<u64>(),
            started(&rows[..whole])
        );
        assert_eq!(live.requests.last().map(|(at, _)| *at), Some(rows[whole - 1].at));
    }
}
