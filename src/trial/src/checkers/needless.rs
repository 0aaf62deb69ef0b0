//! Needless recoveries: restarts and moves where waiting would have served as soon.
//!
//! A recovery is **needed** if the process has ended by itself, if it runs out of a resource, or if
//! a fault of the replica or a bad push outlasts the start of the replacement. Every other one is
//! needless, and so is the restart of a process that is merely slow to start. A move that is
//! cancelled counts too. The schedule says when a fault would have passed.

use hms_machine::{Cause, Exit, Instant, Rung};
use hms_sim::world::{TraceKind, TraceRow};

use super::changes::Change;
use crate::incidents::{FaultClass, Incident};
use crate::recovery::{Recovery, with_withdrawn};

/// The needless recoveries that began after `warmup`, in a run that lasts until `end`.
pub(crate) fn count(
    trace: &[TraceRow],
    incidents: &[Incident],
    changes: &[Change],
    warmup: Instant,
    end: Instant,
) -> usize {
    let is_needless = |recovery: &Recovery| {
        let process = Process::before(recovery, trace);
        let is_exhausted =
            matches!(recovery.cause, Cause::MemoryTrend | Cause::Handles | Cause::DiskFull);
        let has_bad_push =
            changes.iter().any(|change| change.flaw.is_some() && change.acts_at(recovery.start));
        if process == Process::Crashed || is_exhausted || has_bad_push {
            return false;
        }
        let started = last_start(recovery, trace).unwrap_or(Instant::ZERO);
        let replaced = recovery.withdrawn.or_else(|| next_ready(recovery, trace)).unwrap_or(end);
        !incidents.iter().any(|incident| {
            incident.passes.is_none_or(|passes| passes > replaced)
                && afflicts(incident, recovery, process, started)
        })
    };
    with_withdrawn(trace)
        .into_iter()
        .filter(|recovery| recovery.start >= warmup)
        .filter(|recovery| !matches!(recovery.rung, Rung::Retry | Rung::Isolate))
        .filter(is_needless)
        .count()
}

/// The last that a replica's process did by itself.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Process {
    Starting,
    Ready,
    Crashed,
}

impl Process {
    fn before(recovery: &Recovery, trace: &[TraceRow]) -> Process {
        let past = &trace[..trace.partition_point(|row| row.at <= recovery.start)];
        let last = past.iter().rev().find_map(|row| match row.kind {
            TraceKind::AgentDown { agent, exit, .. } if agent == recovery.agent => {
                (exit != Exit::Stopped).then_some(Process::Crashed)
            }
            // What starts at this instant is the replacement.
            _ if row.at == recovery.start => None,
            TraceKind::AgentReady { agent, .. } if agent == recovery.agent => Some(Process::Ready),
            TraceKind::AgentStarting { agent, .. } if agent == recovery.agent => {
                Some(Process::Starting)
            }
            _ => None,
        });
        last.unwrap_or(Process::Starting)
    }
}

fn last_start(recovery: &Recovery, trace: &[TraceRow]) -> Option<Instant> {
    let past = &trace[..trace.partition_point(|row| row.at < recovery.start)];
    past.iter().rev().find_map(|row| match row.kind {
        TraceKind::AgentStarting { agent, .. } if agent == recovery.agent => Some(row.at),
        _ => None,
    })
}

fn next_ready(recovery: &Recovery, trace: &[TraceRow]) -> Option<Instant> {
    let later = &trace[trace.partition_point(|row| row.at < recovery.start)..];
    later.iter().find_map(|row| match row.kind {
        TraceKind::AgentReady { agent, .. } if agent == recovery.agent => Some(row.at),
        _ => None,
    })
}

/// Whether a fault that has not passed has a hold on the process that `started` last.
fn afflicts(incident: &Incident, recovery: &Recovery, process: Process, started: Instant) -> bool {
    let is_host_silent = matches!(recovery.cause, Cause::NodeDown | Cause::ZoneDown);
    // A replica may have come to the host after the fault began.
    let is_on_host = !is_host_silent && incident.nodes.contains(&recovery.by);
    let is_target = incident.affected.contains(&recovery.agent);
    if incident.start > recovery.start || !(is_target || is_on_host) {
        return false;
    }
    match incident.restoration.kind {
        // A hang ends with its process.
        FaultClass::Hang => is_target && incident.freed.is_none_or(|freed| freed > started),
        FaultClass::Pause => is_host_silent,
        FaultClass::HostCrash => is_host_silent && process == Process::Starting,
        FaultClass::Slowdown => process != Process::Starting || recovery.rung == Rung::Relocate,
        FaultClass::Partition
        | FaultClass::Network
        | FaultClass::Errors
        | FaultClass::Disk
        | FaultClass::Leak => true,
        // These leave nothing wrong with a process that still runs.
        FaultClass::ProcessCrash
        | FaultClass::CrashLoop
        | FaultClass::Surge
        | FaultClass::Other => false,
    }
}
