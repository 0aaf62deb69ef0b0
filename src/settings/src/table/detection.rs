//! Failure detection, health checks, and what is recorded and reported.

use hms_stack::Configuration;

use super::words::*;
use crate::parameters::value_of;

/// Whether the parameters of `health` decide, and neither SWIM nor a contract.
fn by_detector(stack: &Configuration) -> bool {
    by_heartbeats(stack) && !stack.contract.enabled
}

fn by_heartbeats(stack: &Configuration) -> bool {
    stack.health.enabled && has(stack, "health.mode", "heartbeat")
}

fn has(stack: &Configuration, name: &str, choice: &'static str) -> bool {
    value_of(stack, name) == Some(Value::Choice(choice))
}

const SILENCES: Values = Millis(&[100, 200, 300, 400, 500, 750, 1_000, 2_000, 3_000]);

pub(super) static ROWS: &[Setting] = &[
    row("health.pause", "accepted pause", Stack, SILENCES)
        .costs(In(&[HostPause]), In(&[HostCrash]))
        .main_if(by_detector)
        .weight(3.0)
        .heals(&[(Detecting, 3.0), (FalseAlarm, 2.0)]),
    row("health.heartbeat", "heartbeat interval", Stack, Millis(&[25, 50, 100, 200, 300]))
        .costs(In(&[HostPause, Calm]), In(&[HostCrash]))
        .main_if(by_detector)
        .heals(&[(Detecting, 1.5), (FalseAlarm, 0.5)]),
    row(
        "health.threshold",
        "suspicion threshold (phi)",
        Stack,
        Reals(&[2.0, 3.0, 5.0, 8.0, 12.0, 16.0]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main_if(by_detector)
    .weight(0.5)
    .heals(&[(Detecting, 1.0), (FalseAlarm, 1.0)]),
    row("health.min_std", "least deviation of heartbeats", Stack, Millis(&[5, 10, 20, 50, 100]))
        .costs(In(&[HostPause]), In(&[HostCrash]))
        .main_if(|stack| by_detector(stack) && has(stack, "health.detector", "phi_normal"))
        .weight(0.5)
        .heals(&[(Detecting, 1.0), (FalseAlarm, 1.0)]),
    row(
        "health.timeout",
        "heartbeat timeout",
        Stack,
        Millis(&[200, 300, 500, 750, 1_000, 2_000, 5_000, 10_000, 20_000]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main_if(by_detector)
    .weight(3.0)
    .heals(&[(Detecting, 3.0), (FalseAlarm, 2.0)]),
    row("health.chen_alpha", "accepted lateness of a heartbeat", Stack, SILENCES)
        .costs(In(&[HostPause]), In(&[HostCrash]))
        .main_if(by_detector)
        .weight(3.0)
        .heals(&[(Detecting, 3.0), (FalseAlarm, 2.0)]),
    row("health.chen_delta", "accepted delay of a heartbeat", Stack, SILENCES)
        .costs(In(&[HostPause]), In(&[HostCrash]))
        .main_if(by_detector)
        .weight(3.0)
        .heals(&[(Detecting, 3.0), (FalseAlarm, 2.0)]),
    plain("health.monitors").unit(Of("nodes")),
    plain("health.pause_grace").unit(Of("heartbeat periods")),
    plain("health.window").unit(Of("heartbeats")),
    row(
        "contract.detection_max",
        "longest time to detect",
        Stack,
        Millis(&[300, 500, 750, 1_000, 2_000, 5_000]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main_if(by_heartbeats)
    .weight(3.0)
    .heals(&[(Detecting, 3.0), (FalseAlarm, 2.0)]),
    plain("contract.loss").unit(Share),
    row("swim.suspicion_floor", "accepted pause", Stack, SILENCES)
        .costs(In(&[HostPause]), In(&[HostCrash]))
        .main()
        .weight(3.0)
        .heals(&[(Detecting, 3.0), (FalseAlarm, 2.0)]),
    row("swim.probe_every", "probe period", Stack, Millis(&[25, 50, 100, 200, 500, 1_000]))
        .costs(In(&[HostPause, Calm]), In(&[HostCrash]))
        .main()
        .heals(&[(Detecting, 2.0), (FalseAlarm, 1.0)]),
    row("swim.suspicion", "time to refute a suspicion", Stack, Counts(&[1, 2, 3, 4, 6, 8]))
        .costs(In(&[HostPause]), In(&[HostCrash]))
        .unit(Of("times log10(members) periods"))
        .main()
        .heals(&[(Detecting, 1.5), (FalseAlarm, 1.5)]),
    plain("swim.awareness_max").unit(Times),
    plain("swim.confirmations").unit(Of("members")),
    plain("swim.gossip_fanout").unit(Of("members")),
    plain("swim.indirect").unit(Of("members")),
    plain("swim.retransmit").unit(Of("times log10(members)")),
    plain("swim.suspicion_max").unit(Of("times the shortest time")),
    row(
        "links.probation",
        "time to avoid a lossy host",
        Stack,
        Millis(&[2_000, 5_000, 10_000, 30_000]),
    )
    .costs(
        Nothing("Its cost needs a link that fails repeatedly, which is no counter-case."),
        Nothing("Its cost needs a link that fails briefly, which is no counter-case."),
    )
    .main_if(by_heartbeats)
    .weight(0.2)
    .cures(&[(Silence, 0.5), (Overload, 0.3)]),
    row(
        "links.confidence",
        "evidence for a link fault",
        Stack,
        Reals(&[5.0, 7.0, 9.0, 12.0, 18.0]),
    )
    .costs(
        Nothing("False alarms need a noisy network, which is no counter-case."),
        Nothing("Its cost needs a faulty link, which is no counter-case."),
    )
    .main_if(by_heartbeats)
    .weight(0.2)
    .heals(&[(Detecting, 0.3), (FalseAlarm, 1.0)]),
    plain("links.late_bad").unit(Share),
    plain("links.late_usual").unit(Share),
    plain("links.loss_bad").unit(Share),
    plain("links.loss_usual").unit(Share),
    row("checks.every", "health check period", Stack, Millis(&[50, 100, 200, 500, 1_000]))
        .costs(In(&[Calm]), In(&[Gray]))
        .main()
        .weight(0.7)
        .heals(&[(Detecting, 1.5), (FalseAlarm, 0.5)]),
    row("checks.bad_in_a_row", "health check failure threshold", Stack, Counts(&[1, 2, 3, 5, 8]))
        .costs(In(&[Calm]), In(&[Gray]))
        .unit(Of("readings"))
        .main()
        .weight(0.7)
        .heals(&[(Detecting, 1.5), (FalseAlarm, 1.5)]),
    row("checks.work_probe_every", "work probe period", Stack, Millis(&[50, 100, 200, 500, 1_000]))
        .costs(In(&[Calm]), In(&[Gray]))
        .main()
        .weight(0.5)
        .heals(&[(Detecting, 1.0)]),
    row(
        "checks.error_ratio",
        "error rate of an unhealthy replica",
        Stack,
        Shares(&[0.02, 0.05, 0.1, 0.2, 0.5]),
    )
    .costs(In(&[Gray]), In(&[Gray]))
    .unit(Share)
    .main()
    .weight(0.3)
    .cures(&[(Error, 0.5)])
    .heals(&[(Detecting, 0.5), (FalseAlarm, 0.5)]),
    row(
        "checks.latency_ratio",
        "slowdown of an unhealthy replica",
        Stack,
        Reals(&[2.0, 3.0, 5.0, 10.0, 20.0]),
    )
    .costs(In(&[Calm]), In(&[SlowReplica]))
    .unit(Times)
    .main()
    .weight(0.3)
    .heals(&[(Detecting, 0.5), (FalseAlarm, 1.0)]),
    row(
        "checks.hold",
        "shortest time as unhealthy",
        Stack,
        Millis(&[200, 500, 1_000, 2_000, 5_000]),
    )
    .costs(
        Nothing("A status changes more often; no cost was measured."),
        Nothing("A recovery is reported later; no cost was measured."),
    )
    .main()
    .weight(0.3)
    .heals(&[(Starting, 0.5), (FalseAlarm, 0.3)]),
    plain("checks.disk_ratio").unit(Times),
    plain("checks.error_volume").unit(Of("requests")),
    plain("checks.exhaustion_share").unit(Share),
    plain("checks.good_in_a_row").unit(Of("readings")),
    plain("checks.jitter").unit(Share),
    plain("checks.peer_ratio").unit(Times),
    plain("checks.peer_samples").unit(Of("calls")),
    plain("checks.peers_min").unit(Of("others")),
    plain("checks.processor_ratio").unit(Times),
    plain("checks.queue_share").unit(Share),
    row(
        "prediction.horizon",
        "warning time for a leak",
        Stack,
        Millis(&[15_000, 30_000, 60_000, 120_000, 300_000]),
    )
    .costs(
        Nothing("Its cost needs a leak, which is no counter-case."),
        Nothing("Its cost needs memory that grows for a while, which is no counter-case."),
    )
    .main_if(|stack| stack.checks.enabled)
    .weight(0.1)
    .heals(&[(Detecting, 0.3), (FalseAlarm, 0.3)]),
    plain("prediction.confidence").unit(Of("standard errors")),
    plain("prediction.far_confidence").unit(Of("standard errors")),
    plain("prediction.far_every").unit(Of("readings")),
    plain("prediction.far_window").unit(Of("readings")),
    plain("prediction.window").unit(Of("readings")),
    row(
        "anomaly.error_confidence",
        "evidence for unusual errors",
        Stack,
        Reals(&[5.0, 7.0, 9.0, 12.0, 18.0]),
    )
    .costs(
        Nothing("False alarms need errors without a fault, which no counter-case adds."),
        In(&[Gray]),
    )
    .main_if(|stack| stack.checks.enabled)
    .weight(0.1)
    .heals(&[(Detecting, 0.3), (FalseAlarm, 0.5)]),
    plain("anomaly.change_limit").unit(Of("standard errors")),
    plain("anomaly.change_window").unit(Of("readings")),
    plain("anomaly.cusum_drift").unit(Of("standard deviations")),
    plain("anomaly.cusum_limit").unit(Of("standard deviations")),
    plain("anomaly.deviation_limit").unit(Of("standard deviations")),
    plain("anomaly.deviation_window").unit(Of("readings")),
    plain("anomaly.error_bad").unit(Share),
    plain("anomaly.error_usual").unit(Share),
    plain("anomaly.ewma_limit").unit(Of("standard deviations")),
    plain("anomaly.ewma_weight").unit(Share),
    plain("anomaly.memory").unit(Of("readings")),
    plain("anomaly.season").unit(Of("readings")),
    plain("anomaly.season_limit").unit(Of("standard deviations")),
    plain("history.hours").unit(Of("hours")),
    plain("history.minutes").unit(Of("minutes")),
    plain("history.seconds").unit(Of("seconds")),
    plain("metrics.budget").unit(Of("series")),
    plain("metrics.error").unit(Share),
    plain("metrics.series_max").unit(Of("series")),
    plain("alerts.rate_max").unit(Of("notifications")),
    row(
        "endpoints.node_grace",
        "grace period of a silent node",
        Stack,
        Millis(&[20_000, 30_000, 40_000, 60_000, 120_000]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main()
    .weight(0.5)
    .cures(&[(Silence, 1.0)])
    .heals(&[(Detecting, 2.0), (FalseAlarm, 0.5)]),
];
