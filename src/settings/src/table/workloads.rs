//! How Kubernetes starts, replaces, scales and limits pods. A search has these genes only where its
//! scenario lets them matter.

use super::words::*;

const STRATEGIES: &[(&str, &str)] =
    &[("RollingUpdate", "rolling_update"), ("Recreate", "recreate")];
const SURGE: &[&str] = &["strategy", "rollingUpdate", "maxSurge"];
const UNAVAILABLE: &[&str] = &["strategy", "rollingUpdate", "maxUnavailable"];

/// Too few pods are overloaded, and without any, calls are rejected.
const SHORTAGE: &[(Symptom, f64)] = &[(Overload, 1.0), (Limit, 1.0), (Refusal, 0.3)];

pub(super) static ROWS: &[Setting] = &[
    row("deployment.pre_stop_seconds", "preStop sleep in seconds", Service, Counts(&[5, 10]))
        .acts_on(Trigger::Termination)
        .costs(In(&[Release]), Nothing("Releases take longer, which no figure counts."))
        .note("The `sleep` action needs Kubernetes 1.30 or later.")
        .cures(&[(Refusal, 2.0)])
        .fields(&[Deployment.at(&["lifecycle", "preStop", "sleep", "seconds"], Count)]),
    plain("supervisor.shutdown").costs(In(&[Release]), In(&[Hang])).fields(&[Deployment
        .at(&["terminationGracePeriodSeconds"], Seconds)
        .with(|row| {
            row.label("grace period").values(Millis(&[10_000, 30_000, 60_000])).weight(0.05)
        })]),
    row(
        "deployment.strategy",
        "update strategy",
        Service,
        Choices(&["rolling_update", "recreate"]),
    )
    .costs(Nothing("Two versions run at once, which does no harm in the model."), In(&[Release]))
    .note("Two versions then run at once, which the program and its volumes must allow.")
    .cures(SHORTAGE)
    .fields(&[Deployment.at(&["strategy", "type"], Choice(STRATEGIES))]),
    row("deployment.max_surge_percent", "max surge in percent", Service, Counts(&[25, 50, 100]))
        .acts_on(Trigger::Release)
        .costs(
            In(&[Release]),
            Nothing("The additional pods of a release have no price in the model."),
        )
        .weight(0.1)
        .cures(SHORTAGE)
        .fields(&[Deployment.at(SURGE, Count).between("", "%")]),
    row("deployment.max_surge_pods", "max surge in pods", Service, Counts(&[1, 2, 4]))
        .acts_on(Trigger::Release)
        .costs(
            In(&[Release]),
            Nothing("The additional pods of a release have no price in the model."),
        )
        .weight(0.1)
        .cures(SHORTAGE)
        .fields(&[Deployment.at(SURGE, Count)]),
    row(
        "deployment.max_unavailable_percent",
        "max unavailable in percent",
        Service,
        Counts(&[0, 10, 25]),
    )
    .acts_on(Trigger::Release)
    .costs(Nothing("Releases take longer, which no figure counts."), In(&[Release]))
    .weight(0.4)
    .goes_with(&[("deployment.max_surge_percent", Value::Integer(25))])
    .cures(SHORTAGE)
    .fields(&[Deployment.at(UNAVAILABLE, Count).between("", "%")]),
    row("deployment.max_unavailable_pods", "max unavailable in pods", Service, Counts(&[0, 1]))
        .acts_on(Trigger::Release)
        .costs(Nothing("Releases take longer, which no figure counts."), In(&[Release]))
        .weight(0.4)
        .goes_with(&[("deployment.max_surge_percent", Value::Integer(25))])
        .cures(SHORTAGE)
        .fields(&[Deployment.at(UNAVAILABLE, Count)]),
    row(
        "deployment.eviction_seconds",
        "seconds before an eviction",
        Service,
        Counts(&[30, 60, 120]),
    )
    .costs(In(&[HostPause]), In(&[HostCrash]))
    .note("It is the toleration of `node.kubernetes.io/unreachable`.")
    .cures(SHORTAGE)
    .heals(&[(Deciding, 2.0)])
    .fields(&[Deployment.at(&["tolerations", "tolerationSeconds"], Count)]),
    row("deployment.budget", "disruption budget", Service, Choices(&["none", "max_unavailable"]))
        .acts_on(Trigger::Drain)
        .costs(In(&[Drain]), Nothing("Drains take longer, which no figure counts."))
        .weight(0.5)
        .cures(SHORTAGE)
        .fields(&[DisruptionBudget.at(&["maxUnavailable"], Choice(&[("1", "max_unavailable")]))]),
    row("deployment.budget_pods", "pods of the disruption budget", Service, Counts(&[1, 2]))
        .acts_on(Trigger::Drain)
        .costs(Nothing("Drains take longer, which no figure counts."), In(&[Drain]))
        .weight(0.5)
        .cures(SHORTAGE)
        .fields(&[DisruptionBudget.at(&["maxUnavailable"], Count)]),
    row(
        "probes.startup_failure_threshold",
        "startup probe failure threshold",
        Service,
        Counts(&[10, 30, 100]),
    )
    .acts_on(Trigger::ProbeFailure)
    .costs(
        In(&[SlowStart]),
        Nothing("Its cost needs a start that hangs, which is no counter-case."),
    )
    .switches_on(&["probes.startup"])
    .cures(SHORTAGE)
    .heals(&[(Starting, 2.0)])
    .fields(&[Deployment.at(&["startupProbe", "failureThreshold"], CountOrUnset)]),
    plain("probes.startup_period_seconds")
        .acts_on(Trigger::ProbeFailure)
        .fields(&[Deployment.at(&["startupProbe", "periodSeconds"], CountOrUnset)]),
    plain("probes.startup_timeout_seconds")
        .fields(&[Deployment.at(&["startupProbe", "timeoutSeconds"], CountOrUnset)]),
    plain("probes.startup_initial_delay_seconds")
        .fields(&[Deployment.at(&["startupProbe", "initialDelaySeconds"], CountOrUnset)]),
    row("probes.readiness", "readiness probe", Service, Values::Switch)
        .costs(In(&[Hang]), In(&[SlowCheck]))
        .cures(&[(Refusal, 2.0), (Silence, 1.0)])
        .fields(&[Deployment
            .at(&["readinessProbe"], Presence)
            .except(ON, "readinessProbe: ask what another probe asks, or connect to the port")]),
    row(
        "probes.readiness_dependencies",
        "readiness probe asks dependencies",
        Service,
        Values::Switch,
    )
    .costs(
        Nothing(
            "Its cost needs one pod that is cut off from a dependency, which is no counter-case.",
        ),
        In(&[ServiceStall]),
    )
    .cures(&[(Limit, 3.0)])
    .fields(&[Deployment
        .at(&["readinessProbe"], Presence)
        .except(OFF, "readinessProbe: ask a path that checks only the pod itself")]),
    row(
        "memory.limit_mib",
        "memory limit in MiB",
        Service,
        Counts(&[64, 128, 256, 512, 1_024, 2_048, 4_096, 8_192, 16_384]),
    )
    .costs(In(&[ServiceStall]), Nothing("Memory has no price in the model."))
    .weight(0.5)
    .cures(&[(Refusal, 1.0), (Limit, 1.0)])
    .fields(&[Deployment.at(&["resources", "limits", "memory"], Count).between("", "Mi")]),
    row("autoscaler.max", "most replicas", Service, Values::MoreReplicas)
        .costs(In(&[Surge]), In(&[Surge]))
        .weight(0.5)
        .cures(SHORTAGE)
        .fields(&[Autoscaler.at(&["maxReplicas"], Count)]),
    row("autoscaler.cpu_target", "CPU target", Service, Shares(&[0.3, 0.4, 0.5, 0.6, 0.7, 0.8]))
        .costs(In(&[Calm]), In(&[Surge]))
        .unit(Share)
        .weight(0.5)
        .cures(SHORTAGE)
        .fields(&[
            Autoscaler.at(&["metrics", "resource", "target", "averageUtilization"], WholePercent)
        ]),
    row("autoscaler.up_window", "scale-up window", Service, Millis(&[0, 30_000, 60_000]))
        .costs(In(&[Surge]), In(&[Surge]))
        .weight(0.2)
        .cures(SHORTAGE)
        .fields(&[Autoscaler.at(&["behavior", "scaleUp", "stabilizationWindowSeconds"], Seconds)]),
    row(
        "autoscaler.down_window",
        "scale-down window",
        Service,
        Millis(&[60_000, 300_000, 600_000, 1_800_000]),
    )
    .costs(In(&[Surge]), In(&[Surge]))
    .cures(SHORTAGE)
    .fields(&[Autoscaler.at(&["behavior", "scaleDown", "stabilizationWindowSeconds"], Seconds)]),
    plain("probes.startup").acts_on(Trigger::ProbeFailure),
];
