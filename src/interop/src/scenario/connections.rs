//! Limits a service's workers to what its pools of connections can serve.
//!
//! A scenario has one limit for a replica, so a pool becomes the workers that have its capacity: 10
//! connections that requests hold for half of their time are 20 workers. A request that needs no
//! connection then waits too, and a slow store exhausts the real pool sooner than the model's.

use hms_machine::format::counted;

use super::Notes;
use super::plan::{Plan, ServicePlan};
use super::ranges::Range;
use crate::model::{ConnectionPool, Model, Service};
use crate::note::{Note, NoteKind};
use crate::traces::HIKARI;

/// The words in the comment on `workers` that a pool of connections has lowered.
pub const POOL_SOURCE: &str = "what a pool of";

/// What earlier steps have found out about a service.
pub(super) struct Known {
    /// The fewest workers that give its traced latencies.
    pub(super) busy_end: u32,
    /// The processes of a replica, if files state its workers.
    pub(super) processes: Option<u32>,
    /// The size of HikariCP's pool, if files state it.
    pub(super) hikari: Option<u32>,
}

/// What is known of the size of a pool in one process.
enum Size {
    Measured(u32),
    Read(u32),
    /// The default of a library.
    Default(u32, &'static str),
    AtLeast(u32),
}

/// Lowers the workers.
pub(super) fn limit_workers(
    plan: &mut Plan<'_>,
    model: &Model,
    known: &[Known],
    sampling: f64,
    notes: &mut Notes,
) {
    let mut measured = Vec::new();
    let mut defaults = Vec::new();
    let mut bounded = Vec::new();
    for ((service, plan), known) in model.services.iter().zip(&mut plan.services).zip(known) {
        let name = &service.name;
        for pool in &service.connection_pools {
            let size = size(pool, service, plan, known, sampling);
            let is_limit = limit(plan, service, pool, &size, known);
            match size {
                Size::Measured(size) => measured.push(format!("{name} {size}")),
                Size::Default(size, _) if is_limit => defaults.push(format!("{name} {size}")),
                Size::AtLeast(size) if is_limit => bounded.push(format!("{name} {size}")),
                Size::Read(_) | Size::Default(..) | Size::AtLeast(_) => {}
            }
        }
    }

    let heading = "connections in the pool of a process, from the waits for one (`workers`)";
    notes.list(NoteKind::Measured, heading, &measured);
    let heading = "pools of connections have their library's default size; if not, scale `workers`";
    // It decides the capacity, and a summary shows only the first assumptions.
    notes.0.splice(..0, Note::listing(NoteKind::Assumed, heading, defaults));
    let heading = "pools have at least the connections that were in use at once (`workers`)";
    notes.list(NoteKind::Assumed, heading, &bounded);
}

pub(super) fn is_hikari(pool: &ConnectionPool) -> bool {
    pool.default.is_some_and(|default| default.library == HIKARI)
}

fn size(
    pool: &ConnectionPool,
    service: &Service,
    plan: &ServicePlan<'_>,
    known: &Known,
    sampling: f64,
) -> Size {
    // Spans that name no replica show the connections of all together.
    let shown = if service.replicas.is_some() { 1 } else { plan.replicas };
    let in_use = pool.most_in_use.div_ceil(shown);
    match (known.hikari.filter(|_| is_hikari(pool)), pool.default) {
        // Requests that were not traced hold connections too.
        _ if pool.was_exhausted && sampling >= 1.0 => Size::Measured(in_use),
        (Some(stated), _) if stated >= in_use => Size::Read(stated),
        (None, Some(default)) if default.connections >= in_use => {
            Size::Default(default.connections, default.library)
        }
        _ => Size::AtLeast(in_use),
    }
}

/// Returns whether the pool has lowered the workers.
fn limit(
    plan: &mut ServicePlan<'_>,
    service: &Service,
    pool: &ConnectionPool,
    size: &Size,
    known: &Known,
) -> bool {
    // Each process has a pool of its own, and a guess at those does not overrule the files.
    let is_assumed = matches!(size, Size::Default(..) | Size::AtLeast(_));
    if is_assumed && known.processes.is_some_and(|processes| processes > 1) {
        return false;
    }

    // Spans that do not tell a replica's processes apart show their pools as one.
    let replicas = service.replicas.unwrap_or(1).max(1);
    let traced = service.concurrency.processes.map_or(1, |all| all / replicas);
    let processes = if traced > 1 { known.processes.unwrap_or(traced) } else { 1 };
    let workers_for = |connections: u32| {
        (f64::from(connections) * f64::from(processes) / pool.held_per_request).round() as u32
    };
    let named = |connections: u32| counted(connections as usize, "connection");

    // A scenario refuses workers that cannot have served its traces.
    let possible = plan.calm.map_or(1, |calm| calm.fewest_possible_workers());
    let (ends, source) = match *size {
        Size::Measured(size) => (
            [workers_for(size).max(possible); 2],
            format!("measured: {POOL_SOURCE} {} serves", named(size)),
        ),
        Size::Read(size) => (
            [workers_for(size).max(possible); 2],
            format!("inferred: {POOL_SOURCE} {} serves, as its settings state", named(size)),
        ),
        Size::Default(size, library) => (
            [workers_for(size).max(known.busy_end); 2],
            format!("assumed: {POOL_SOURCE} {} serves, the default of {library}", named(size)),
        ),
        Size::AtLeast(size) => (
            [workers_for(size).max(known.busy_end), u32::MAX],
            format!("assumed: {POOL_SOURCE} at least {} serves", named(size)),
        ),
    };

    let workers = &mut plan.ranges.workers;
    let lowered = [ends[0].min(workers.low), ends[1].min(workers.high)];
    let is_lower = lowered != [workers.low, workers.high];
    if is_lower {
        *workers = Range::new(lowered, source);
    }
    is_lower
}
