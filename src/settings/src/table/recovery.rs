//! Replicas, and how they are probed, restarted and moved.

use hms_stack::Configuration;

use super::words::*;

const PROBES: &[(Symptom, f64)] = &[(Silence, 1.0), (Refusal, 0.5), (Overload, 0.1), (Limit, 0.3)];

const PERIODS: Values = Counts(&[1, 2, 3, 5, 10, 20]);
const THRESHOLDS: Values = Counts(&[1, 2, 3, 5, 10]);

fn is_supervised(stack: &Configuration) -> bool {
    stack.supervisor.enabled
}

pub(super) static ROWS: &[Setting] = &[
    // Only a manifest can state them: a proxy would need the addresses of new servers.
    row("replicas", "replicas", Service, Values::MoreReplicas)
        .costs(In(&[Down, Surge]), In(&[Calm]))
        .main_if(is_supervised)
        .weight(0.5)
        .cures(&[(Error, 0.1), (Silence, 0.2), (Refusal, 0.2), (Overload, 1.0), (Limit, 0.3)])
        .fields(&[Deployment.at(&["replicas"], Count)]),
    row("probes.readiness_period_seconds", "readiness probe period in seconds", Service, PERIODS)
        .costs(In(&[ServiceStall, SlowCheck]), In(&[Hang]))
        .main()
        .heals(&[(Detecting, 2.0), (FalseAlarm, 1.0)])
        .cures(PROBES)
        .fields(&[Deployment.at(&["readinessProbe", "periodSeconds"], CountOrUnset).position(0)]),
    row(
        "probes.readiness_failure_threshold",
        "readiness probe failure threshold",
        Service,
        THRESHOLDS,
    )
    .acts_on(Trigger::ProbeFailure)
    .costs(In(&[ServiceStall, SlowCheck]), In(&[Hang]))
    .weight(0.4)
    .main()
    .heals(&[(Detecting, 2.0), (FalseAlarm, 1.0)])
    .cures(PROBES)
    .fields(&[Deployment.at(&["readinessProbe", "failureThreshold"], CountOrUnset)]),
    row(
        "probes.readiness_timeout_seconds",
        "readiness probe timeout in seconds",
        Service,
        Counts(&[1, 2, 3, 5]),
    )
    .acts_on(Trigger::ProbeFailure)
    .costs(In(&[ServiceStall, SlowCheck]), In(&[Hang]))
    .weight(0.1)
    .cures(PROBES)
    .fields(&[Deployment.at(&["readinessProbe", "timeoutSeconds"], CountOrUnset).position(1)]),
    row(
        "probes.readiness_initial_delay_seconds",
        "readiness probe delay in seconds",
        Service,
        Counts(&[0, 5, 10, 30, 60]),
    )
    .acts_on(Trigger::ProbeFailure)
    .costs(
        Nothing("A probe that asks early only fails, unless it passes before the pod can serve."),
        In(&[Down]),
    )
    .cures(&[(Refusal, 2.0), (Limit, 1.0), (Overload, 0.5)])
    .heals(&[(Starting, 2.0)])
    .fields(&[Deployment.at(&["readinessProbe", "initialDelaySeconds"], CountOrUnset).position(2)]),
    plain("probes.readiness_success_threshold")
        .acts_on(Trigger::ProbeFailure)
        .fields(&[Deployment.at(&["readinessProbe", "successThreshold"], CountOrUnset)]),
    row("probes.liveness_period_seconds", "liveness probe period in seconds", Service, PERIODS)
        .costs(In(&[ServiceStall, SlowCheck, SlowStart]), In(&[Hang]))
        .weight(0.4)
        .main()
        .heals(&[(Detecting, 2.0), (FalseAlarm, 1.0)])
        .cures(PROBES)
        .fields(&[Deployment.at(&["livenessProbe", "periodSeconds"], CountOrUnset).position(0)]),
    row(
        "probes.liveness_failure_threshold",
        "liveness probe failure threshold",
        Service,
        THRESHOLDS,
    )
    .acts_on(Trigger::ProbeFailure)
    .costs(In(&[ServiceStall, SlowCheck, SlowStart]), In(&[Hang]))
    .weight(0.2)
    .main()
    .heals(&[(Detecting, 2.0), (FalseAlarm, 1.0)])
    .cures(PROBES)
    .fields(&[Deployment.at(&["livenessProbe", "failureThreshold"], CountOrUnset)]),
    row(
        "probes.liveness_initial_delay_seconds",
        "liveness probe delay in seconds",
        Service,
        Counts(&[0, 10, 30, 60, 120]),
    )
    .acts_on(Trigger::ProbeFailure)
    .costs(In(&[SlowStart]), In(&[Hang]))
    .weight(0.1)
    .cures(PROBES)
    .fields(&[Deployment.at(&["livenessProbe", "initialDelaySeconds"], CountOrUnset).position(2)]),
    plain("probes.liveness_timeout_seconds")
        .acts_on(Trigger::ProbeFailure)
        .fields(&[Deployment.at(&["livenessProbe", "timeoutSeconds"], CountOrUnset).position(1)]),
    row(
        "supervisor.probe_every",
        "liveness probe period",
        Stack,
        Millis(&[50, 100, 150, 250, 500, 1_000]),
    )
    .costs(In(&[Stall, SlowCheck]), In(&[Hang]))
    .main()
    .weight(2.0)
    .heals(&[(Detecting, 2.5), (FalseAlarm, 1.0)]),
    row(
        "supervisor.probe_failures",
        "liveness probe failure threshold",
        Stack,
        Counts(&[1, 2, 3, 5, 8]),
    )
    .costs(In(&[Stall, SlowCheck]), In(&[Hang]))
    .unit(Of("failed probes"))
    .main()
    .weight(1.5)
    .heals(&[(Detecting, 2.0), (FalseAlarm, 1.5)]),
    row(
        "supervisor.backoff",
        "backoff before a restart",
        Stack,
        Millis(&[10, 25, 50, 100, 250, 1_000]),
    )
    .acts_on(Trigger::Incident)
    .costs(In(&[SlowCheck, Down]), In(&[Down]))
    .main()
    .heals(&[(Deciding, 1.5), (Starting, 1.0)]),
    row(
        "supervisor.start_patience",
        "wait for a fault to pass",
        Stack,
        Reals(&[0.1, 0.25, 0.5, 1.0, 2.0]),
    )
    .acts_on(Trigger::Incident)
    .costs(In(&[Stall, HostPause]), In(&[Hang, HostCrash]))
    .unit(Of("times the start-up time"))
    .main()
    .heals(&[(Deciding, 2.0), (FalseAlarm, 0.5)]),
    row(
        "supervisor.leader_stable",
        "wait before a new leader acts",
        Stack,
        Millis(&[100, 200, 300, 500, 1_000, 2_000]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main_if(|stack| stack.placement.enabled && !stack.coordination.enabled)
    .weight(0.7)
    .heals(&[(Deciding, 1.5)]),
    row(
        "supervisor.disk_patience",
        "wait before leaving a bad disk",
        Stack,
        Millis(&[500, 1_000, 3_000, 10_000]),
    )
    .costs(
        Nothing("Its cost needs a disk that stalls, which is no counter-case."),
        Nothing("Its cost needs a disk that fails, which is no counter-case."),
    )
    .main()
    .weight(0.2)
    .heals(&[(Deciding, 1.0)]),
    plain("supervisor.backoff_factor").unit(Times),
    plain("supervisor.intensity").unit(Of("restarts")),
    plain("supervisor.jitter").unit(Share),
    plain("supervisor.leak_share").unit(Share),
    plain("supervisor.verify_successes").unit(Of("successful requests")),
    row(
        "ladder.restart_limit",
        "restarts before a stronger action",
        Stack,
        Counts(&[1, 2, 3, 5, 10, 20]),
    )
    .costs(In(&[Down]), In(&[Down]))
    .unit(Of("restarts"))
    .main_if(is_supervised)
    .weight(0.3)
    .heals(&[(Deciding, 0.5), (Starting, 0.5)]),
    row("ladder.relocate_limit", "moves before a stronger action", Stack, Counts(&[1, 2, 5, 10]))
        .costs(In(&[Down]), In(&[Down]))
        .unit(Of("moves"))
        .main_if(is_supervised)
        .weight(0.2)
        .heals(&[(Deciding, 0.5)]),
    row(
        "ladder.isolation_first",
        "first isolation time",
        Stack,
        Millis(&[1_000, 2_000, 5_000, 10_000, 30_000]),
    )
    .costs(In(&[Down]), In(&[Down]))
    .main_if(is_supervised)
    .weight(0.2)
    .heals(&[(Deciding, 0.5), (Starting, 0.5)]),
    plain("ladder.explore_every").unit(Of("tries")),
    plain("ladder.memory").unit(Of("tries")),
    plain("ladder.rebuild_limit").unit(Of("rebuilds")),
    plain("ladder.restore_limit").unit(Of("restores")),
    plain("ladder.retry_limit").unit(Of("retries")),
    plain("ladder.skip_below").unit(Share),
    plain("ladder.skip_tries").unit(Of("tries")),
    row("guard.starts_at_once", "simultaneous starts on a host", Stack, Counts(&[1, 2, 4, 8, 16]))
        .costs(In(&[HostCrash]), Nothing("In the model, starts do not compete for the CPU."))
        .unit(Of("replicas"))
        .main_if(is_supervised)
        .weight(0.3)
        .heals(&[(Starting, 1.5)]),
    row(
        "guard.zone_refill",
        "time between recoveries in a zone",
        Stack,
        Millis(&[500, 1_000, 3_000, 10_000]),
    )
    .costs(In(&[SlowCheck]), In(&[Down]))
    .main_if(is_supervised)
    .weight(0.2)
    .heals(&[(Deciding, 0.7), (FalseAlarm, 0.3)]),
    row(
        "guard.patience",
        "wait for dependencies before a start",
        Stack,
        Millis(&[500, 1_000, 3_000, 10_000, 30_000]),
    )
    .costs(
        Nothing("In the model, a replica that starts too early waits and does not crash."),
        Nothing("A replica cannot become ready before its dependencies; no cost was measured."),
    )
    .main_if(is_supervised)
    .weight(0.4)
    .heals(&[(Deciding, 0.5), (Starting, 1.5)]),
    plain("guard.healthy_left").unit(Of("replicas")),
    plain("guard.majority").unit(Share),
    plain("guard.node_burst").unit(Of("recoveries")),
    plain("guard.quorum").unit(Share),
    plain("guard.share").unit(Share),
    plain("guard.zone_burst").unit(Of("recoveries")),
    row(
        "placement.patience",
        "wait before moving a replica",
        Stack,
        Millis(&[50, 100, 200, 500, 1_000, 2_000, 5_000]),
    )
    .acts_on(Trigger::Move)
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main_if(is_supervised)
    .weight(3.0)
    .heals(&[(Deciding, 3.0), (FalseAlarm, 1.0)]),
    row(
        "placement.settle",
        "wait before moving a replica again",
        Stack,
        Millis(&[1_000, 2_000, 5_000, 10_000, 30_000]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .main_if(is_supervised)
    .weight(0.4)
    .heals(&[(Deciding, 1.0), (FalseAlarm, 0.3)]),
    row(
        "placement.give_up",
        "time limit of a move",
        Stack,
        Millis(&[2_000, 5_000, 10_000, 30_000]),
    )
    .costs(
        Nothing("Its cost needs a move that is held up, which is no counter-case."),
        Nothing("Its cost needs a move that no host accepts, which is no counter-case."),
    )
    .main_if(is_supervised)
    .weight(0.2)
    .heals(&[(Deciding, 0.5), (Starting, 0.5)]),
    plain("placement.headroom").unit(Share),
    plain("placement.load_max").unit(Share),
    row(
        "state.checkpoint_every",
        "checkpoint interval",
        Stack,
        Millis(&[2_000, 5_000, 10_000, 30_000, 60_000]),
    )
    .costs(In(&[Calm]), In(&[Down]))
    .main()
    .weight(0.3)
    .heals(&[(Starting, 1.5)]),
    plain("state.checkpoint_entries").unit(Of("changes")),
    plain("state.holders").unit(Of("state replicas")),
    row("quarantine.deaths", "crashes before a request is refused", Stack, Counts(&[1, 2, 3, 5]))
        .costs(
            Nothing("Harmless requests may be refused after a crash; no cost was measured."),
            Nothing("Its cost needs a request that kills its process, which is no counter-case."),
        )
        .unit(Of("crashes"))
        .main()
        .weight(0.1)
        .cures(&[(Refusal, 0.5), (Limit, 0.5)]),
    plain("quarantine.capacity").unit(Of("requests")),
    plain("quarantine.deaths_alone").unit(Of("crashes")),
];
