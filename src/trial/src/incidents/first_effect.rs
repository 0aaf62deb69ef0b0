//! When a fault begins to show.
//!
//! A node cannot detect a fault without effect, so the detection time is counted from the first
//! effect that is beyond the noise of a healthy cluster, by ground truth. Most faults show at once.
//! The others:
//!
//! | fault | shows |
//! |---|---|
//! | leak of memory, of handles | when it has taken 1 % of the host's memory, of the agent's handles |
//! | clock that drifts | when it is off by 10 ms more than before |
//! | clock that jumps | at once, if it is off by 10 ms or more afterwards: one that jumps back to the right time is no fault any more |
//! | pause of a host, clog of links | at once, if it lasts longer than 500 ms: shorter ones should not raise an alarm |
//! | disk that is full or fails operations | with the first operation that fails; silent damage never: it is reported when the data is read |
//! | stall of a disk | with the first operation that is asked for or under way, if it then lasts longer than 500 ms |
//! | slow disk | with the first operation, if slower by more than the factor 1.6 up to which healthy drives differ (PERSEUS: Lu et al., FAST 2023) |
//! | slow link, slow network card | at once, if messages take half a millisecond longer on average |
//! | throttled link | at once, if a full frame of Ethernet takes half a millisecond longer |
//! | delayed calls | at once, if calls take half a millisecond longer on average |
//! | gray failure, injected errors, outage, herd, surge | with the first failure of the first second in which more than 1 % of attempts on what it affects fail: what is less counts as restored service, too |
//! | poison | with the first process that it kills |
//! | crash or pause of hosts | at once, unless all of them stood still and were suspected already |
//!
//! A fault of hosts that are down does not show before one of them is up, a fault of links not
//! before hosts at both ends are. A fault that ends before it has shown never did. A fault that was
//! detected before it showed has a detection time of zero.

use hms_machine::{Duration, Instant};
use hms_scenario::model::{DiskFailure, FaultKind, LinkFault};
use hms_sim::faults::{ScheduledFault, Victims};
use hms_sim::world::{BUCKET, Hindered};

use super::attempts::Scope;
use super::detection::HERD_EFFECTS;
use super::{Evidence, Incident};

// These thresholds define when a fault shows, so a change moves the times to detect. All but the
// factor of disks were chosen by hand.

/// A leak shows when it has taken this share of its resource.
const LEAKED_SHARE_MIN: f64 = 0.01;
/// File handles of an agent.
const HANDLES: f64 = 1024.0;
/// A clock that is wrong by less counts as healthy.
const CLOCK_ERROR_MIN: Duration = Duration::from_millis(10);
/// Healthy disks differ by this factor.
const HEALTHY_DISK_FACTOR: f64 = 1.6;
/// The least mean delay of messages or calls that shows.
const DELAY_NANOS_MIN: f64 = 500_000.0;
/// Bytes of a full frame of Ethernet.
const FRAME_BYTES: f64 = 1_500.0;
/// Pauses up to this length are not failures.
const HARMLESS_PAUSE: Duration = Duration::from_millis(500);

/// The instant of the fault's first effect, from which the time to detect counts; `None` if it had
/// none.
pub(super) fn first_effect(
    incident: &Incident,
    fault: &ScheduledFault,
    evidence: &Evidence<'_>,
) -> Option<Instant> {
    // A crash of hosts that are down counts too, unless they were suspected already (`known`).
    let is_crash = matches!(fault.kind, FaultKind::Crash { .. });
    let start = if is_crash { incident.start } else { incident.present? };

    let after = |seconds: f64| {
        let at = start.saturating_add(Duration::from_secs_f64(seconds));
        incident.end.is_none_or(|end| at <= end).then_some(at)
    };
    let is_long = incident.end.is_none_or(|end| end - start > HARMLESS_PAUSE);
    let at_once = |holds: bool| holds.then_some(start);

    match &fault.kind {
        FaultKind::MemoryLeak { rate } => {
            let hosts =
                incident.affected.iter().map(|agent| evidence.places.agents[agent.index()].node);
            let memory =
                hosts.map(|node| evidence.scenario.cluster.hosts[node.index()].memory.0).min()?;
            after(LEAKED_SHARE_MIN * memory as f64 / (rate.0 as f64).max(1.0))
        }
        FaultKind::HandleLeak { rate } => after(LEAKED_SHARE_MIN * HANDLES / rate),
        FaultKind::ClockDrift { ppm } => after(CLOCK_ERROR_MIN.as_secs_f64() / (ppm.abs() * 1e-6)),
        FaultKind::ClockStep { .. } => at_once(clock_error(fault, evidence) >= CLOCK_ERROR_MIN),
        FaultKind::ClockStrobe { by, .. } => at_once(*by >= CLOCK_ERROR_MIN),
        // Hosts and agents work as before.
        FaultKind::Stack(_)
        | FaultKind::SlowStart { .. }
        | FaultKind::SlowCheck { .. }
        | FaultKind::Drain => None,
        FaultKind::Pause => at_once(is_long && !incident.known),
        FaultKind::Link(LinkFault::Clog) => at_once(is_long),
        FaultKind::Disk(DiskFailure::Stall) => {
            let stalled = first_operation(fault, start, evidence, |_| true)?;
            incident
                .end
                .is_none_or(|end| end.saturating_since(stalled) > HARMLESS_PAUSE)
                .then_some(stalled)
        }
        FaultKind::Disk(DiskFailure::BitFlips { .. } | DiskFailure::Misdirected { .. }) => None,
        FaultKind::Disk(DiskFailure::Full | DiskFailure::Errors { .. }) => {
            first_operation(fault, start, evidence, |row| row.failed)
        }
        FaultKind::Change(_) => None,
        FaultKind::SlowDisk { factor } if *factor <= HEALTHY_DISK_FACTOR => None,
        FaultKind::SlowDisk { .. } => first_operation(fault, start, evidence, |_| true),
        FaultKind::SlowNic { delay } | FaultKind::Link(LinkFault::Latency { delay }) => {
            at_once(delay.mean() >= DELAY_NANOS_MIN)
        }
        FaultKind::Link(LinkFault::Throttle { bandwidth }) => {
            at_once(FRAME_BYTES / (*bandwidth).max(1) as f64 * 1e9 >= DELAY_NANOS_MIN)
        }
        FaultKind::Regression { .. } => Some(start),
        FaultKind::Delay { delay, share, .. } => {
            at_once(delay.mean() * share.get() >= DELAY_NANOS_MIN)
        }
        FaultKind::Gray { .. }
        | FaultKind::Errors { .. }
        | FaultKind::Outage { .. }
        | FaultKind::Surge { .. } => first_failing(incident, incident.end, evidence),
        FaultKind::Herd { .. } => first_failing(incident, Some(start + HERD_EFFECTS), evidence),
        FaultKind::Poison { .. } => {
            let mut kills =
                evidence.kills.iter().filter(|kill| incident.affected.contains(&kill.agent));
            kills
                .find(|kill| kill.at >= start && incident.end.is_none_or(|end| kill.at <= end))
                .map(|kill| kill.at)
        }
        FaultKind::Crash { .. } => at_once(!incident.known),
        FaultKind::AgentCrash
        | FaultKind::ReplicaDown
        | FaultKind::CrashLoop { .. }
        | FaultKind::Hang
        | FaultKind::SlowCpu { .. }
        | FaultKind::Link(
            LinkFault::Loss { .. }
            | LinkFault::Duplicate { .. }
            | LinkFault::Reorder { .. }
            | LinkFault::Corrupt { .. },
        )
        | FaultKind::Partition(_) => Some(start),
    }
}

/// The first operation that `counts` on an affected disk while the fault lasted.
fn first_operation(
    fault: &ScheduledFault,
    start: Instant,
    evidence: &Evidence<'_>,
    counts: impl Fn(&Hindered) -> bool,
) -> Option<Instant> {
    let Victims::Nodes(nodes) = &fault.victims else { return None };
    let lasts = |at: Instant| at >= start && fault.end.is_none_or(|end| at <= end);
    let mut rows =
        evidence.hindered.iter().filter(|row| lasts(row.at) && nodes.contains(&row.node));
    rows.find(|row| counts(row)).map(|row| row.at)
}

/// How wrong the affected clocks are after this step and the earlier ones, without drift.
fn clock_error(fault: &ScheduledFault, evidence: &Evidence<'_>) -> Duration {
    let mut nanos = 0_i128;
    for step in &evidence.schedule.faults {
        if let FaultKind::ClockStep { by, forward } = step.kind
            && step.victims == fault.victims
            && (step.start, step.id) <= (fault.start, fault.id)
        {
            let size = i128::from(by.as_nanos());
            nanos += if forward { size } else { -size };
        }
    }
    Duration::from_nanos(u64::try_from(nanos.unsigned_abs()).unwrap_or(u64::MAX))
}

/// The tenth of a second with the first failure of the first second in which too many attempts fail
/// on affected agents, or on all of an affected service.
fn first_failing(
    incident: &Incident,
    until: Option<Instant>,
    evidence: &Evidence<'_>,
) -> Option<Instant> {
    let scope = Scope::new(incident, evidence);
    let begins = |bucket: u64| Instant::from_nanos(bucket * BUCKET.as_nanos());
    let mut bucket = incident.start.as_nanos() / BUCKET.as_nanos();
    let last = evidence.harm.last()?.bucket;
    while bucket <= last && until.is_none_or(|until| begins(bucket) <= until) {
        if let Some(first) = scope.next_failing(evidence.harm, bucket) {
            return Some(begins(first).max(incident.start))
                .filter(|at| until.is_none_or(|until| *at <= until));
        }
        bucket += 1;
    }
    None
}
