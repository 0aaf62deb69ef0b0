//! Replicas, and how they are probed, restarted and moved.

use super::words::*;

const PROBES: &[(Symptom, f64)] = &[(Silence, 1.0), (Refusal, 0.5), (Overload, 0.1), (Limit, 0.3)];

const PERIODS: Values = Counts(&[1, 2, 3, 5, 10, 20]);
const THRESHOLDS: Values = Counts(&[1, 2, 3, 5, 10]);

pub(super) static ROWS: &[Setting] = &[
    // Only a manifest can state them: a proxy would need the addresses of new servers.
    row("replicas", "replicas", Service, Values::MoreReplicas)
        .main_if(|stack| stack.supervisor.enabled)
        .weight(0.5)
        .cures(&[(Error, 0.1), (Silence, 0.2), (Refusal, 0.2), (Overload, 1.0), (Limit, 0.3)])
        .fields(&[Deployment.at(&["replicas"], Count)]),
    row("probes.readiness_period_seconds", "readiness probe period in seconds", Service, PERIODS)
        .cures(PROBES)
        .fields(&[Deployment.at(&["readinessProbe", "periodSeconds"], CountOrUnset).position(0)]),
    row(
        "probes.readiness_failure_threshold",
        "readiness probe failure threshold",
        Service,
        THRESHOLDS,
    )
    .weight(0.4)
    .cures(PROBES)
    .fields(&[Deployment.at(&["readinessProbe", "failureThreshold"], CountOrUnset)]),
    row(
        "probes.readiness_timeout_seconds",
        "readiness probe timeout in seconds",
        Service,
        Counts(&[1, 2, 3, 5]),
    )
    .weight(0.1)
    .cures(PROBES)
    .fields(&[Deployment.at(&["readinessProbe", "timeoutSeconds"], CountOrUnset).position(1)]),
    plain("probes.readiness_initial_delay_seconds").fields(&[Deployment
        .at(&["readinessProbe", "initialDelaySeconds"], CountOrUnset)
        .position(2)]),
    plain("probes.readiness_success_threshold")
        .fields(&[Deployment.at(&["readinessProbe", "successThreshold"], CountOrUnset)]),
    row("probes.liveness_period_seconds", "liveness probe period in seconds", Service, PERIODS)
        .weight(0.4)
        .cures(PROBES)
        .fields(&[Deployment.at(&["livenessProbe", "periodSeconds"], CountOrUnset).position(0)]),
    row(
        "probes.liveness_failure_threshold",
        "liveness probe failure threshold",
        Service,
        THRESHOLDS,
    )
    .weight(0.2)
    .cures(PROBES)
    .fields(&[Deployment.at(&["livenessProbe", "failureThreshold"], CountOrUnset)]),
    row(
        "probes.liveness_initial_delay_seconds",
        "liveness probe delay in seconds",
        Service,
        Counts(&[0, 10, 30, 60, 120]),
    )
    .weight(0.1)
    .cures(PROBES)
    .fields(&[Deployment.at(&["livenessProbe", "initialDelaySeconds"], CountOrUnset).position(2)]),
    plain("probes.liveness_timeout_seconds")
        .fields(&[Deployment.at(&["livenessProbe", "timeoutSeconds"], CountOrUnset).position(1)]),
    plain("supervisor.backoff_factor").unit(Times),
    plain("supervisor.intensity").unit(Of("restarts")),
    plain("supervisor.jitter").unit(Share),
    plain("supervisor.leak_share").unit(Share),
    plain("supervisor.probe_failures").unit(Of("failed probes")),
    plain("supervisor.start_patience").unit(Of("times the start-up time")),
    plain("supervisor.verify_successes").unit(Of("successful requests")),
    plain("ladder.explore_every").unit(Of("tries")),
    plain("ladder.memory").unit(Of("tries")),
    plain("ladder.rebuild_limit").unit(Of("rebuilds")),
    plain("ladder.relocate_limit").unit(Of("moves")),
    plain("ladder.restart_limit").unit(Of("restarts")),
    plain("ladder.restore_limit").unit(Of("restores")),
    plain("ladder.retry_limit").unit(Of("retries")),
    plain("ladder.skip_below").unit(Share),
    plain("ladder.skip_tries").unit(Of("tries")),
    plain("guard.healthy_left").unit(Of("replicas")),
    plain("guard.majority").unit(Share),
    plain("guard.node_burst").unit(Of("recoveries")),
    plain("guard.quorum").unit(Share),
    plain("guard.share").unit(Share),
    plain("guard.starts_at_once").unit(Of("replicas")),
    plain("guard.zone_burst").unit(Of("recoveries")),
    plain("placement.headroom").unit(Share),
    plain("placement.load_max").unit(Share),
    plain("state.checkpoint_entries").unit(Of("changes")),
    plain("state.holders").unit(Of("state replicas")),
    plain("quarantine.capacity").unit(Of("requests")),
    plain("quarantine.deaths").unit(Of("crashes")),
    plain("quarantine.deaths_alone").unit(Of("crashes")),
];
