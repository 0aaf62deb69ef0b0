//! The grid of faults: where, what and how long. Episodes, reviews and stress tests draw from it.
//!
//! A search takes whatever is free in its model, so a missing fault becomes harmful advice. Each
//! cell therefore has a kind of episode, or a reason why it cannot happen.

use super::EpisodeKind;

/// Where a fault is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// One replica.
    Replica,
    /// One host or zone.
    Host,
    /// All replicas of a service.
    Service,
    /// One route, at all replicas.
    Route,
    /// A database, a cache or another external service.
    Dependency,
    /// The health endpoint alone.
    HealthEndpoint,
}

/// What the faulty part does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Failure {
    /// Refuses connections.
    Refuses,
    /// Fails at once, and always.
    Fails,
    /// Fails by chance, so that a retry may succeed.
    FailsByChance,
    /// Is slow.
    Slow,
    /// Does not respond.
    Silent,
}

/// How long a fault lasts, compared with the mechanism under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Length {
    /// Ends before the mechanism acts.
    Passing,
    /// Outlasts the mechanism.
    Lasting,
}

/// A cell of the grid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cell {
    /// Where.
    pub part: Part,
    /// What.
    pub failure: Failure,
    /// How long.
    pub length: Length,
}

impl Cell {
    /// The product of the three axes, row by row.
    pub fn all() -> Vec<Cell> {
        use {Failure::*, Part::*};
        let mut cells = Vec::new();
        for part in [Replica, Host, Service, Route, Dependency, HealthEndpoint] {
            for failure in [Refuses, Fails, FailsByChance, Slow, Silent] {
                let lengths = [Length::Passing, Length::Lasting];
                cells.extend(lengths.map(|length| Cell { part, failure, length }));
            }
        }
        cells
    }

    /// The kinds of episode that try this cell.
    ///
    /// # Errors
    /// The reason why it cannot happen.
    pub fn kinds(self) -> Result<&'static [EpisodeKind], &'static str> {
        use {EpisodeKind as Kind, Failure::*, Part::*};
        let passes = self.length == Length::Passing;
        match (self.part, self.failure) {
            (Replica, Refuses) => Ok(&[Kind::Down]),
            (Replica, Fails) => Ok(&[Kind::FailFast, Kind::Rejects]),
            (Replica, FailsByChance) => Ok(&[Kind::Gray]),
            (Replica, Slow) => Ok(&[Kind::SlowReplica]),
            (Replica, Silent) if passes => Ok(&[Kind::Stall]),
            (Replica, Silent) => Ok(&[Kind::Hang]),

            (Host, Refuses) => Ok(&[Kind::HostDown]),
            (Host, Fails) => Err("only its replicas can send errors"),
            (Host, FailsByChance) => Ok(&[Kind::LossyHost]),
            (Host, Slow) => Ok(&[Kind::SlowHost]),
            (Host, Silent) => Ok(&[Kind::HostPause]),

            (Service | Dependency, Refuses) => Ok(&[Kind::Outage]),
            (Service | Dependency, Fails) => Ok(&[Kind::BrokenService]),
            (Service | Dependency, FailsByChance) => Ok(&[Kind::Errors]),
            (Service | Dependency, Slow) => Ok(&[Kind::SlowService, Kind::Stuck]),
            (Service | Dependency, Silent) if passes => Ok(&[Kind::ServiceStall]),
            (Service | Dependency, Silent) => Ok(&[Kind::ServiceHang]),

            (Route | HealthEndpoint, Refuses) => Err("a connection has no path yet"),
            (Route, Fails) => Ok(&[Kind::BrokenRoute]),
            (Route, FailsByChance) => Ok(&[Kind::FlakyRoute]),
            (Route, Slow) => Ok(&[Kind::SlowRoute]),
            (Route, Silent) => Ok(&[Kind::StuckRoute]),

            (HealthEndpoint, Fails | FailsByChance) => {
                Err("assumed to fail only with its replica or a dependency")
            }
            (HealthEndpoint, Slow) => Ok(&[Kind::SlowCheck]),
            (HealthEndpoint, Silent) => Err("assumed to respond within `slowest_check`"),
        }
    }
}

impl EpisodeKind {
    /// The cells that this kind tries. Surges, releases, drains and slow starts are events beside
    /// the grid, and have none.
    pub fn cells(self) -> &'static [Cell] {
        static CELLS: std::sync::LazyLock<Vec<Vec<Cell>>> = std::sync::LazyLock::new(|| {
            let mut by_kind = vec![Vec::new(); EpisodeKind::ALL.len()];
            for cell in Cell::all() {
                for kind in cell.kinds().unwrap_or_default() {
                    by_kind[*kind as usize].push(cell);
                }
            }
            by_kind
        });
        &CELLS[self as usize]
    }

    /// Its row of the grid. A kind of [`Part::Service`] also strikes dependencies.
    pub fn part(self) -> Option<Part> {
        self.cells().first().map(|cell| cell.part)
    }

    /// Its column of the grid.
    pub fn failure(self) -> Option<Failure> {
        self.cells().first().map(|cell| cell.failure)
    }
}
