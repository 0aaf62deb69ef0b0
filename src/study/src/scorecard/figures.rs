//! The figures for which there are targets.

use hms_trial::ObjectiveKind;

use super::SetBy;
use super::reading::Reading;
use crate::verdict::Target;

/// A figure with a target.
pub(super) struct Figure {
    pub(super) id: &'static str,
    pub(super) set_by: SetBy,
    /// The name in `--json`, which must not change.
    pub(super) criterion: &'static str,
    /// The name in tables.
    pub(super) label: &'static str,
    /// The objective that measures the same for a single run.
    pub(super) objective: Option<ObjectiveKind>,
    pub(super) target: Target,
    pub(super) unit: &'static str,
    pub(super) reading: Reading,
}

/// The two names of a figure: see [`Figure`].
#[derive(Clone, Copy)]
pub(super) struct Names {
    pub(super) criterion: &'static str,
    pub(super) label: &'static str,
}

/// The criteria that other modules name.
pub(super) const DETECTIONS: &str = "time from the first effect of a fault to its detection, p99";
pub(super) const STOPS: &str = "the same where something stops, is cut off or refuses, p99";
pub(super) const VISIBLE_STOPS: &str = "time to detect crashes, partitions and refusals, except of replicas that are down already, p99";
pub(super) const UNBLOCKED: &str =
    "time to mitigate repairable faults where recovery is not blocked, p95";
pub(super) const FIRST_ATTEMPTS: [&str; 2] = [
    "faults healed at the first attempt",
    "the same of crash, pause, slow, leak, disk and zone faults",
];
pub(super) const REPAIRABLE: &str =
    "the same after crash, pause, slow, leak, disk and zone faults, p95";

/// The target of the time to mitigate, in seconds.
pub(super) const MITIGATE_WITHIN: f64 = 5.0;

/// All figures: first what clients see, then in the order of the targets.
pub(super) static FIGURES: [Figure; 23] = [
    Figure {
        id: "AS-S1",
        set_by: SetBy::Hms,
        criterion: "outage of clients from the beginning of the fault on, where any were affected, p95",
        label: "client outage, over faults that affected clients, p95",
        objective: Some(ObjectiveKind::ClientOutageP95),
        target: Target::Below(5.0),
        unit: " s",
        reading: Reading::Percentile(|run| &run.outages, 0.95),
    },
    Figure {
        id: "HM-S1",
        set_by: SetBy::Design,
        criterion: DETECTIONS,
        label: "time to detect, p99",
        objective: Some(ObjectiveKind::DetectionP99),
        target: Target::Below(1.0),
        unit: " s",
        reading: Reading::Percentile(|run| &run.detections, 0.99),
    },
    Figure {
        id: "HM-S1",
        set_by: SetBy::Hms,
        criterion: STOPS,
        label: "time to detect crashes, partitions and refusals, p99",
        objective: None,
        target: Target::Below(1.0),
        unit: " s",
        reading: Reading::Percentile(|run| &run.stops, 0.99),
    },
    Figure {
        id: "HM-S1",
        set_by: SetBy::Hms,
        criterion: VISIBLE_STOPS,
        label: "time to detect crashes, partitions and refusals, p99",
        objective: None,
        target: Target::Below(1.0),
        unit: " s",
        reading: Reading::Percentile(|run| &run.visible_stops, 0.99),
    },
    Figure {
        id: "HM-S2",
        set_by: SetBy::Design,
        criterion: "unjustified suspicions / suspicions",
        label: "false suspicions / all suspicions",
        objective: Some(ObjectiveKind::FalsePositiveShare),
        target: Target::Below(0.01),
        unit: "",
        reading: Reading::Objective(ObjectiveKind::FalsePositiveShare),
    },
    Figure {
        id: "HM-S2",
        set_by: SetBy::Design,
        criterion: "alarms of every kind that nothing explains / alarms",
        label: "false alarms / all alarms",
        objective: None,
        target: Target::Below(0.01),
        unit: "",
        reading: Reading::Share(|run| (run.false_alarms, run.alarms)),
    },
    Figure {
        id: "HM-S3",
        set_by: SetBy::Design,
        criterion: "CPU of monitoring / CPU of hosts",
        label: "monitoring CPU / host CPU",
        objective: Some(ObjectiveKind::OverheadCpuHealth),
        target: Target::Below(0.03),
        unit: "",
        reading: Reading::Objective(ObjectiveKind::OverheadCpuHealth),
    },
    Figure {
        id: "HM-S3",
        set_by: SetBy::Design,
        criterion: "bytes of monitoring / bytes of all messages",
        label: "monitoring traffic / all traffic",
        objective: None,
        target: Target::Below(0.03),
        unit: "",
        reading: Reading::Mean(|run| run.bytes),
    },
    Figure {
        id: "AS-S1",
        set_by: SetBy::Hms,
        criterion: "time from detection until callers are answered as before, p95",
        label: "time to mitigate, p95",
        objective: Some(ObjectiveKind::ServiceRecoveryP95),
        target: Target::Below(MITIGATE_WITHIN),
        unit: " s",
        reading: Reading::Percentile(|run| &run.recoveries, 0.95),
    },
    Figure {
        id: "AS-S1",
        set_by: SetBy::Hms,
        criterion: REPAIRABLE,
        label: "time to mitigate repairable faults (crash, pause, slow, leak, disk, zone), p95",
        objective: None,
        target: Target::Below(MITIGATE_WITHIN),
        unit: " s",
        reading: Reading::Percentile(|run| &run.healed, 0.95),
    },
    Figure {
        id: "AS-S1",
        set_by: SetBy::Hms,
        criterion: UNBLOCKED,
        label: "time to mitigate repairable faults (crash, pause, slow, leak, disk, zone), p95",
        objective: None,
        target: Target::Below(MITIGATE_WITHIN),
        unit: " s",
        reading: Reading::Percentile(|run| &run.unblocked, 0.95),
    },
    Figure {
        id: "AS-S2",
        set_by: SetBy::Design,
        criterion: "recoveries that kept all acknowledged state",
        label: "recoveries without loss of acknowledged state",
        objective: Some(ObjectiveKind::StateWhole),
        target: Target::Above(0.99),
        unit: "",
        reading: Reading::Objective(ObjectiveKind::StateWhole),
    },
    Figure {
        id: "AS-S2",
        set_by: SetBy::Hms,
        criterion: "acknowledged entries still there when state was rebuilt",
        label: "acknowledged entries that survived a recovery",
        objective: Some(ObjectiveKind::StateKept),
        target: Target::Above(0.99),
        unit: "",
        reading: Reading::Objective(ObjectiveKind::StateKept),
    },
    Figure {
        id: "AS-S3",
        set_by: SetBy::Design,
        criterion: FIRST_ATTEMPTS[0],
        label: "failures repaired at the first attempt",
        objective: Some(ObjectiveKind::FirstAttempt),
        target: Target::AtLeast(0.95),
        unit: "",
        reading: Reading::Objective(ObjectiveKind::FirstAttempt),
    },
    Figure {
        id: "AS-S3",
        set_by: SetBy::Hms,
        criterion: FIRST_ATTEMPTS[1],
        label: "first-attempt repairs of crash, pause, slow, leak, disk and zone faults",
        objective: None,
        target: Target::AtLeast(0.95),
        unit: "",
        reading: Reading::Share(|run| (run.healed_at_once, run.healed_failures)),
    },
    Figure {
        id: "AS-S4",
        set_by: SetBy::Design,
        criterion: "cascading failures per run",
        label: "cascading failures per run",
        objective: Some(ObjectiveKind::Cascades),
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| run.objective(ObjectiveKind::Cascades)),
    },
    Figure {
        id: "CB-S1",
        set_by: SetBy::Design,
        criterion: "time from breach to open breaker, longest",
        label: "time from threshold breach to open breaker, maximum",
        objective: Some(ObjectiveKind::BreakerReaction),
        target: Target::AtMost(0.05),
        unit: " s",
        reading: Reading::Longest(|run| run.objective(ObjectiveKind::BreakerReaction)),
    },
    Figure {
        id: "CB-S3",
        set_by: SetBy::Design,
        criterion: "failures that overload spread or kept up, per run",
        label: "failures spread or sustained by overload, per run",
        objective: None,
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| Some(run.spread)),
    },
    Figure {
        id: "CB-S4",
        set_by: SetBy::Design,
        criterion: "CPU of breakers / CPU of hosts",
        label: "breaker CPU / host CPU",
        objective: Some(ObjectiveKind::OverheadCpuBreaker),
        target: Target::Below(0.01),
        unit: "",
        reading: Reading::Objective(ObjectiveKind::OverheadCpuBreaker),
    },
    Figure {
        id: "DC-S1",
        set_by: SetBy::Design,
        criterion: "with coordination: from crash or pause of the leader to the next, longest",
        label: "coordination: leader failover time, maximum",
        objective: None,
        target: Target::AtMost(3.0),
        unit: " s",
        reading: Reading::Longest(|run| {
            run.consensus.as_ref()?.failovers.iter().copied().reduce(f64::max)
        }),
    },
    Figure {
        id: "DC-S2",
        set_by: SetBy::Design,
        criterion: "with coordination: decisions agreed on within 5 s",
        label: "coordination: decisions committed within 5 s",
        objective: None,
        target: Target::AtLeast(0.99),
        unit: "",
        reading: Reading::Share(|run| {
            run.consensus
                .as_ref()
                .map_or((0.0, 0.0), |found| (found.in_time as f64, found.decisions as f64))
        }),
    },
    Figure {
        id: "DC-S3",
        set_by: SetBy::Design,
        criterion: "with coordination: second leaders of a term, per run",
        label: "coordination: terms with two leaders, per run",
        objective: None,
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| Some(run.consensus.as_ref()?.split_brains as f64)),
    },
    Figure {
        id: "DC-S4",
        set_by: SetBy::Design,
        criterion: "with coordination: reads and writes that are not linearizable, per run",
        label: "coordination: linearizability violations per run",
        objective: None,
        target: Target::AtMost(0.0),
        unit: "",
        reading: Reading::Never(|run| Some(run.consensus.as_ref()?.violations as f64)),
    },
];

/// The design's criteria that hold for "most" cases, which means more than half. Our percentiles of
/// the same times are stricter.
pub(super) static MAJORITIES: [Figure; 2] = [
    Figure {
        id: "AS-S1",
        set_by: SetBy::Design,
        criterion: "share of faults with an outage that are mitigated within 5 s of their detection",
        label: "share of faults with an outage that are mitigated within 5 s of their detection",
        objective: None,
        target: Target::Above(0.5),
        unit: "",
        reading: Reading::Share(|run| within(&run.recoveries, MITIGATE_WITHIN)),
    },
    Figure {
        id: "AC-S2",
        set_by: SetBy::Design,
        criterion: "rollouts: share of changes that a node applies within 1 s of their commit",
        label: "rollouts: share of changes that a node applies within 1 s of their commit",
        objective: None,
        target: Target::Above(0.5),
        unit: "",
        reading: Reading::Share(|run| within(&run.changes.latencies, 1.0)),
    },
];

/// The number of times below the limit, and the number of all times.
fn within(times: &[f64], limit: f64) -> (f64, f64) {
    let in_time = times.iter().filter(|time| **time < limit).count();
    (in_time as f64, times.len() as f64)
}

/// The figure that needs further runs.
pub(super) static UNDETECTED_HARM: Figure = Figure {
    id: "HM-S1",
    set_by: SetBy::Hms,
    criterion: "share of runs in which an undetected gray fault causes or prolongs a client outage",
    label: "share of runs in which an undetected gray fault causes or prolongs a client outage",
    objective: None,
    target: Target::AtMost(0.0),
    unit: "",
    reading: Reading::Never(|run| run.has_undetected_harm.map(f64::from)),
};
