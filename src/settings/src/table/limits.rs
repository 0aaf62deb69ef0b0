//! Limits of connections, requests and hedges, and load shedding.

use super::words::*;

const LIMITS: &[(Symptom, f64)] = &[(Silence, 0.1), (Overload, 1.5), (Limit, 2.0)];

const AT_ONCE: Values = Counts(&[2, 4, 8, 16, 32, 64, 128, 256, 512]);
const CONNECTIONS: &[&str] = &["connections.enabled"];

const PER_PROXY: &str =
    "Each proxy counts this limit for itself, so check it again when their number changes.";
const MAXCONN: &str = "Each proxy counts maxconn for itself, so check it again when their number \
    changes. Without a `timeout queue`, a waiting request fails after `timeout connect`.";
const PER_SIDECAR: &str = "Each sidecar and gateway pod counts this limit for itself, also that \
    of the callee, so check it again when the number of pods changes.";

pub(super) static ROWS: &[Setting] = &[
    row("connections.per_service", "connection limit", Callee, AT_ONCE)
        .acts_on(Trigger::Peak)
        .costs(In(&[ServiceStall, SlowService]), In(&[Surge]))
        .switches_on(CONNECTIONS)
        .cures(LIMITS)
        .fields(&[
            DestinationRule
                .at(&["connectionPool", "tcp", "maxConnections"], CountOrUnset)
                .between("", " (HTTP/1.1)")
                .with(|row| row.note(PER_SIDECAR)),
            EnvoyThresholds.at(&["max_connections"], Count).no_gene(),
        ]),
    row("connections.queue", "limit of pending requests", Callee, Counts(&[1, 4, 16, 64, 256]))
        .acts_on(Trigger::Queueing)
        .costs(In(&[ServiceStall]), In(&[Surge]))
        .weight(0.3)
        .switches_on(CONNECTIONS)
        .cures(LIMITS)
        .fields(&[
            DestinationRule
                .at(&["connectionPool", "http", "http1MaxPendingRequests"], CountOrUnset),
            EnvoyThresholds.at(&["max_pending_requests"], Count).no_gene(),
        ]),
    row("connections.per_replica", "connection limit per replica", Callee, AT_ONCE)
        .acts_on(Trigger::Peak)
        .costs(In(&[ServiceStall, SlowService]), In(&[Surge]))
        .weight(2.0)
        .switches_on(CONNECTIONS)
        .main()
        .cures(LIMITS)
        .fields(&[
            HaproxyServer.at(&["maxconn"], Count).with(|row| row.note(MAXCONN)),
            NginxServer.at(&["max_conns"], Count).with(|row| row.note(PER_PROXY)),
        ]),
    row("connections.queue_timeout", "queue timeout", Callee, Timeouts)
        .acts_on(Trigger::Queueing)
        .costs(In(&[ServiceStall]), In(&[Surge]))
        .weight(0.7)
        .switches_on(CONNECTIONS)
        .main()
        .cures(LIMITS)
        .fields(&[HaproxyBackend.at(&["timeout queue"], Time)]),
    row("bulkhead.caller", "limit of concurrent requests", Call, AT_ONCE)
        .acts_on(Trigger::Peak)
        .costs(In(&[ServiceStall, SlowService]), In(&[Surge]))
        .unit(Of("calls"))
        .main()
        .weight(0.5)
        .switches_on(&["bulkhead.enabled"])
        .cures(LIMITS)
        .fields(&[
            DestinationRule
                .at(&["connectionPool", "http", "http2MaxRequests"], CountOrUnset)
                .with(|row| row.weight(1.0).note(PER_SIDECAR)),
            EnvoyThresholds.at(&["max_requests"], Count).with(|row| row.weight(1.0)),
            Resilience4j
                .at(&["bulkhead", "maxConcurrentCalls"], Count)
                .with(|row| row.weight(1.0).switches_on(&[])),
        ]),
    plain("bulkhead.agent").unit(Of("calls")),
    row("hedge.share", "limit of hedged requests", Call, Shares(&[0.01, 0.02, 0.05, 0.1, 0.2]))
        .costs(In(&[Stuck]), In(&[SlowService]))
        .unit(Share)
        .main()
        .cures(&[(Silence, 2.0), (Overload, 0.7)]),
    row(
        "hedge.quantile",
        "latency quantile before a hedge",
        Stack,
        Shares(&[0.75, 0.9, 0.95, 0.99]),
    )
    .costs(In(&[Calm]), In(&[Calm]))
    .unit(Share)
    .main_if(|stack| stack.hedge.delay.name() == "quantile")
    .weight(0.5)
    .cures(&[(Silence, 1.5), (Overload, 0.7)]),
    plain("hedge.hedges").unit(Of("hedges")),
    plain("hedge.warm_up").unit(Of("latencies")),
    row("throttle.multiplier", "throttling threshold", Stack, Reals(&[1.1, 1.5, 2.0, 3.0, 5.0]))
        .costs(In(&[ServiceStall]), In(&[Surge]))
        .unit(Of("requests per accepted one"))
        .main()
        .weight(0.5)
        .cures(LIMITS),
    plain("throttle.rejection_max").unit(Share),
    row("rate_limit.rate", "rate limit", Stack, Values::Around)
        .costs(In(&[Surge]), In(&[Surge]))
        .unit(Of("calls per second"))
        .main()
        .cures(LIMITS),
    row("rate_limit.burst", "burst above the rate limit", Stack, Values::Around)
        .costs(In(&[Surge]), In(&[Surge]))
        .unit(Of("calls"))
        .main()
        .weight(0.3)
        .cures(LIMITS),
    row(
        "concurrency.initial",
        "initial concurrency limit",
        Stack,
        Counts(&[20, 50, 100, 200, 500]),
    )
    .costs(In(&[ServiceStall]), In(&[Surge]))
    .unit(Of("calls"))
    .main()
    .weight(0.5)
    .cures(LIMITS),
    row("concurrency.limit_min", "lowest concurrency limit", Stack, Counts(&[2, 5, 10, 20, 50]))
        .costs(In(&[ServiceStall]), In(&[SlowService]))
        .unit(Of("calls"))
        .main_if(|stack| stack.concurrency.algorithm.name() != "fixed")
        .weight(0.5)
        .cures(LIMITS),
    plain("concurrency.aimd_backoff").unit(Share),
    plain("concurrency.gradient_queue").unit(Of("calls")),
    plain("concurrency.gradient_smoothing").unit(Share),
    plain("concurrency.gradient_tolerance").unit(Times),
    plain("concurrency.gradient_window").unit(Of("windows")),
    plain("concurrency.limit_max").unit(Of("calls")),
    plain("concurrency.vegas_alpha").unit(Of("times log10(limit) calls")),
    plain("concurrency.vegas_beta").unit(Of("times log10(limit) calls")),
    plain("concurrency.vegas_probe").unit(Of("times the limit, in calls")),
    row(
        "shedding.margin",
        "margin on the expected wait",
        Stack,
        Reals(&[0.75, 1.0, 1.25, 1.5, 2.0, 3.0]),
    )
    .costs(In(&[Surge]), In(&[Surge]))
    .unit(Times)
    .main()
    .weight(0.4)
    .cures(&[(Overload, 1.5)]),
    row(
        "shedding.target_services",
        "accepted wait in the queue",
        Stack,
        Reals(&[2.0, 5.0, 10.0, 20.0, 50.0, 100.0]),
    )
    .costs(In(&[Surge]), In(&[Surge]))
    .unit(Of("mean service times"))
    .main()
    .weight(0.4)
    .cures(&[(Overload, 1.5)]),
    plain("shedding.burst").unit(Of("times the timeout")),
    plain("shedding.decrease").unit(Share),
    plain("shedding.increase").unit(Share),
    plain("connections.enabled").acts_on(Trigger::Peak),
    plain("bulkhead.enabled").acts_on(Trigger::Peak),
];
