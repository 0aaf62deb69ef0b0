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

/// What is known of the size of a pool in one process.
enum Size {
    Measured(u32),
    /// The default of a library.
    Default(u32, &'static str),
    AtLeast(u32),
}

/// Lowers the workers. `busy_ends` has the fewest of each service that give its traced latencies.
pub(super) fn limit_workers(
    plan: &mut Plan<'_>,
    model: &Model,
    busy_ends: &[u32],
    sampling: f64,
    notes: &mut Notes,
) {
    let mut measured = Vec::new();
    let mut defaults = Vec::new();
    let mut bounded = Vec::new();
    for ((service, plan), busy_end) in model.services.iter().zip(&mut plan.services).zip(busy_ends)
    {
        let name = &service.name;
        for pool in &service.connection_pools {
            let size = size(pool, service, plan, sampling);
            let is_limit = limit(plan, service, pool, &size, *busy_end);
            match size {
                Size::Measured(size) => measured.push(format!("{name} {size}")),
                Size::Default(size, _) if is_limit => defaults.push(format!("{name} {size}")),
                Size::AtLeast(size) if is_limit => bounded.push(format!("{name} {size}")),
                Size::Default(..) | Size::AtLeast(_) => {}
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

fn size(pool: &ConnectionPool, service: &Service, plan: &ServicePlan<'_>, sampling: f64) -> Size {
    // Spans that name no replica show the connections of all together.
    let shown = if service.replicas.is_some() { 1 } else { plan.replicas };
    let in_use = pool.most_in_use.div_ceil(shown);
    match pool.default {
        // Requests that were not traced hold connections too.
        _ if pool.was_exhausted && sampling >= 1.0 => Size::Measured(in_use),
        Some(default) if default.connections >= in_use => {
            Size::Default(default.connections, default.library)
        }
        Some(_) | None => Size::AtLeast(in_use),
    }
}

/// Returns whether the pool has lowered the workers.
fn limit(
    plan: &mut ServicePlan<'_>,
    service: &Service,
    pool: &ConnectionPool,
    size: &Size,
    busy_end: u32,
) -> bool {
    let replicas = service.replicas.unwrap_or(1).max(1);
    let processes = service.concurrency.processes.map_or(1, |all| all / replicas).max(1);
    let workers_for = |connections: u32| {
        (f64::from(connections) * f64::from(processes) / pool.held_per_request).round() as u32
    };
    let named = |connections: u32| counted(connections as usize, "connection");

    // A scenario refuses workers that cannot have served its traces.
    let possible = plan.calm.map_or(1, |calm| calm.fewest_possible_workers());
    let (ends, source) = match *size {
        Size::Measured(size) => (
            [workers_for(size).max(possible); 2],
            format!("measured: what a pool of {} serves", named(size)),
        ),
        Size::Default(size, library) => (
            [workers_for(size).max(busy_end); 2],
            format!("assumed: what a pool of {} serves, the default of {library}", named(size)),
        ),
        Size::AtLeast(size) => (
            [workers_for(size).max(busy_end), u32::MAX],
            format!("assumed: its pool has at least {}", named(size)),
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
