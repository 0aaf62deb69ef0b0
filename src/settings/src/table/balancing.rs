//! Which replica gets a call: load balancing, ejection, and the health checks of callers.

use super::words::*;

pub(super) const BALANCING: &[(Symptom, f64)] =
    &[(Error, 0.7), (Silence, 1.0), (Refusal, 0.5), (Overload, 1.5), (Limit, 0.3)];
const EJECTION: &[(Symptom, f64)] =
    &[(Error, 1.0), (Silence, 1.0), (Refusal, 0.7), (Overload, 0.5), (Limit, 1.0)];
const ACTIVE: &[(Symptom, f64)] =
    &[(Error, 0.7), (Silence, 1.5), (Refusal, 1.0), (Overload, 0.3), (Limit, 1.0)];
const PASSIVE: &[(Symptom, f64)] =
    &[(Error, 1.0), (Silence, 1.0), (Refusal, 0.7), (Overload, 0.5), (Limit, 2.0)];

const OUTLIER: &[&str] = &["outlier.enabled"];
const CHECKS: &[&str] = &["active_check.enabled"];

/// Outlier detection that leaves the spread of calls over the zones as it is.
fn in_istio(mut row: Setting) -> Setting {
    row.starts_without = &["balancing.locality_failover"];
    row.note(
        "A new outlierDetection also keeps calls in the caller's zone, unless \
         localityLbSetting.enabled is false. `hms export` writes both.",
    )
}

/// Envoy's default of 10 % ejects none of fewer than ten replicas.
fn with_room_to_eject(row: Setting) -> Setting {
    row.goes_with(&[("outlier.ejected_share", Value::Real(0.5))]).weight(1.5)
}

fn with_envoys_balancers(row: Setting) -> Setting {
    row.values(Choices(&["random", "round_robin", "power_of_two"]))
}

fn with_least_connections(row: Setting) -> Setting {
    row.values(Choices(&["round_robin", "power_of_two", "least_outstanding"])).weight(1.0)
}

pub(super) static ROWS: &[Setting] = &[
    row(
        "balancing.choice",
        "load balancing",
        Callee,
        Choices(&["random", "round_robin", "power_of_two", "peak_ewma", "least_outstanding"]),
    )
    .costs(In(&[SlowReplica]), In(&[Gray]))
    .weight(0.5)
    .main_if(|stack| stack.retry.enabled)
    .cures(BALANCING)
    .fields(&[
        // Envoy's least request takes the better of two random replicas.
        DestinationRule
            .at(
                &["loadBalancer", "simple"],
                Choice(&[
                    ("RANDOM", "random"),
                    ("ROUND_ROBIN", "round_robin"),
                    ("LEAST_REQUEST", "power_of_two"),
                    ("LEAST_CONN", "power_of_two"),
                    ("UNSPECIFIED", "power_of_two"),
                ]),
            )
            .position(0)
            .with(with_envoys_balancers),
        EnvoyCluster
            .at(
                &["lb_policy"],
                Choice(&[
                    ("RANDOM", "random"),
                    ("ROUND_ROBIN", "round_robin"),
                    ("LEAST_REQUEST", "power_of_two"),
                ]),
            )
            .position(0)
            .with(|row| with_envoys_balancers(row).weight(1.5)),
        HaproxyBackend
            .at(
                &["balance"],
                Choice(&[
                    ("roundrobin", "round_robin"),
                    ("leastconn", "least_outstanding"),
                    ("random(2)", "power_of_two"),
                    ("random(1)", "random"),
                ]),
            )
            .with(with_least_connections),
        NginxUpstream
            .at(
                &[],
                Choice(&[
                    ("", "round_robin"),
                    ("least_conn", "least_outstanding"),
                    ("random two least_conn", "power_of_two"),
                    ("random", "random"),
                ]),
            )
            .except(Value::Choice("round_robin"), "remove the balancing method")
            .with(with_least_connections),
        // Not every implementation has the other policies; grpcio rejects a config with one.
        GrpcChannel
            .at(&["loadBalancingConfig"], Choice(&[("round_robin", "round_robin")]))
            .with(|row| row.values(Choices(&["round_robin"]))),
    ]),
    plain("balancing.locality_failover")
        .acts_on(Trigger::ByOthers)
        .fields(&[DestinationRule.at(&["loadBalancer", "localityLbSetting", "enabled"], Switch)]),
    plain("balancing.panic").unit(Share).fields(&[
        DestinationRule.at(&["outlierDetection", "minHealthPercent"], WholePercent),
        EnvoyCluster.at(&["common_lb_config", "healthy_panic_threshold", "value"], Percent),
    ]),
    plain("balancing.zone_share").unit(Share),
    row(
        "outlier.consecutive",
        "consecutive errors before ejection",
        Callee,
        Counts(&[1, 2, 3, 5, 10, 20]),
    )
    .acts_on(Trigger::FailedAttempts)
    .costs(In(&[Errors, ServiceStall]), In(&[Gray]))
    .unit(Of("failures in a row"))
    .main()
    .switches_on(OUTLIER)
    .cures(EJECTION)
    .fields(&[
        DestinationRule
            .at(&["outlierDetection", "consecutive5xxErrors"], CountOrNever)
            .position(0)
            .with(|row| in_istio(with_room_to_eject(row))),
        EnvoyCluster
            .at(&["outlier_detection", "consecutive_5xx"], CountOrNever)
            .position(0)
            .with(with_room_to_eject),
    ]),
    row(
        "outlier.ejected_share",
        "limit of ejected replicas",
        Callee,
        Shares(&[0.1, 0.34, 0.5, 0.67, 1.0]),
    )
    .acts_on(Trigger::AnyFailure)
    .costs(In(&[Gray]), In(&[Errors, ServiceStall]))
    .unit(Share)
    .main()
    .switches_on(OUTLIER)
    .cures(EJECTION)
    .fields(&[
        DestinationRule
            .at(&["outlierDetection", "maxEjectionPercent"], WholePercentOrUnset)
            .position(3)
            .with(in_istio),
        EnvoyCluster.at(&["outlier_detection", "max_ejection_percent"], WholePercent).position(4),
    ]),
    row(
        "outlier.ejection",
        "ejection time",
        Callee,
        Millis(&[1_000, 3_000, 10_000, 30_000, 60_000]),
    )
    .acts_on(Trigger::Ejection)
    .costs(In(&[Gray]), In(&[ServiceStall, Errors]))
    .weight(0.4)
    .switches_on(OUTLIER)
    .main()
    .cures(EJECTION)
    .fields(&[
        DestinationRule
            .at(&["outlierDetection", "baseEjectionTime"], Time)
            .position(2)
            .with(in_istio),
        EnvoyCluster.at(&["outlier_detection", "base_ejection_time"], Time).position(2),
    ]),
    row(
        "outlier.interval",
        "outlier detection interval",
        Callee,
        Millis(&[1_000, 2_000, 5_000, 10_000]),
    )
    .acts_on(Trigger::AnyFailure)
    .costs(In(&[Gray]), In(&[ServiceStall]))
    .weight(0.2)
    .switches_on(OUTLIER)
    .cures(EJECTION)
    .fields(&[
        DestinationRule.at(&["outlierDetection", "interval"], Time).position(1).with(in_istio),
        EnvoyCluster.at(&["outlier_detection", "interval"], Time).position(1),
    ]),
    row("outlier.enabled", "outlier detection", Callee, Values::Switch)
        .acts_on(Trigger::AnyFailure)
        .costs(In(&[Gray]), In(&[Errors, ServiceStall]))
        .weight(0.5)
        .cures(EJECTION)
        .fields(&[
            DestinationRule
                .at(&["outlierDetection"], Presence)
                .except(OFF, "remove outlierDetection")
                .with(|row| row.values(Values::Off)),
            EnvoyCluster
                .at(&["outlier_detection"], Presence)
                .except(OFF, "remove outlier_detection")
                .with(|row| row.values(Values::Off)),
        ]),
    plain("outlier.ejection_max")
        .acts_on(Trigger::Ejection)
        .fields(&[EnvoyCluster.at(&["outlier_detection", "max_ejection_time"], Time).position(3)]),
    plain("outlier.success_hosts")
        .unit(Of("replicas"))
        .fields(&[EnvoyCluster.at(&["outlier_detection", "success_rate_minimum_hosts"], Count)]),
    plain("outlier.success_volume")
        .unit(Of("calls"))
        .fields(&[EnvoyCluster.at(&["outlier_detection", "success_rate_request_volume"], Count)]),
    plain("outlier.latency_factor").unit(Times),
    plain("outlier.latency_hosts").unit(Of("replicas")),
    plain("outlier.latency_volume").unit(Of("calls")),
    plain("outlier.probes").unit(Of("probes")),
    plain("outlier.success_factor").unit(Of("standard deviations")),
    plain("outlier.success_margin").unit(Share),
    plain("active_check.timeout").fields(&[EnvoyCheck.at(&["timeout"], Time)]),
    row(
        "active_check.interval",
        "health check interval",
        Callee,
        Millis(&[250, 500, 1_000, 2_000, 5_000]),
    )
    .costs(In(&[ServiceStall, SlowCheck]), In(&[Hang]))
    .weight(1.5)
    .switches_on(CHECKS)
    .main()
    .cures(ACTIVE)
    .fields(&[EnvoyCheck.at(&["interval"], Time).no_gene(), HaproxyCheck.at(&["inter"], Time)]),
    row("active_check.fall", "health check failure threshold", Callee, Counts(&[1, 2, 3, 5]))
        .acts_on(Trigger::FailedChecks)
        .costs(In(&[ServiceStall, SlowCheck]), In(&[Hang]))
        .weight(0.4)
        .switches_on(CHECKS)
        .main()
        .cures(ACTIVE)
        .fields(&[
            EnvoyCheck.at(&["unhealthy_threshold"], Count).no_gene(),
            HaproxyCheck.at(&["fall"], Count),
        ]),
    row("active_check.rise", "health check success threshold", Callee, Counts(&[1, 2, 5, 10]))
        .acts_on(Trigger::Ejection)
        .costs(In(&[Gray]), In(&[ServiceStall]))
        .weight(0.3)
        .switches_on(CHECKS)
        .cures(ACTIVE)
        .fields(&[
            EnvoyCheck.at(&["healthy_threshold"], Count).no_gene(),
            HaproxyCheck.at(&["rise"], Count),
        ]),
    row(
        "active_check.error_limit",
        "consecutive errors before ejection",
        Callee,
        Counts(&[2, 3, 5, 10, 20]),
    )
    .acts_on(Trigger::FailedCalls)
    .costs(In(&[Errors, ServiceStall]), In(&[Gray]))
    .switches_on(&["active_check.enabled", "active_check.observe"])
    .cures(ACTIVE)
    .fields(&[HaproxyCheck
        .at(&["error-limit"], Count)
        .between("observe layer7 ", " on-error mark-down")]),
    row(
        "passive_check.max_fails",
        "failures before ejection",
        Callee,
        Counts(&[1, 2, 3, 5, 10, 20]),
    )
    .acts_on(Trigger::FailedAttempts)
    .costs(In(&[Errors]), In(&[Hang]))
    .switches_on(&["passive_check.enabled"])
    .main()
    .cures(PASSIVE)
    .fields(&[NginxServer.at(&["max_fails"], Count)]),
    row(
        "passive_check.fail_timeout",
        "ejection time",
        Callee,
        Millis(&[1_000, 2_000, 5_000, 10_000, 30_000]),
    )
    .acts_on(Trigger::AnyFailure)
    .costs(In(&[Hang]), In(&[Errors, ServiceStall]))
    .switches_on(&["passive_check.enabled"])
    .main()
    .cures(PASSIVE)
    .fields(&[NginxServer.at(&["fail_timeout"], Time)]),
    row("passive_check.enabled", "ejection", Callee, Values::Switch)
        .acts_on(Trigger::AnyFailure)
        .costs(In(&[Hang]), In(&[Errors, ServiceStall]))
        .cures(PASSIVE)
        .fields(&[NginxServer.at(&["max_fails"], Presence)]),
    plain("active_check.observe").acts_on(Trigger::FailedCalls),
];
