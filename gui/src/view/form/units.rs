//! What parameters of the stack count. Times are written with their units; of plain numbers the
//! declaration says it only in its sentence.

use hms_machine::format::rounded;
use hms_stack::Value;

/// The unit of a plain number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Measure {
    /// A count of these.
    Of(&'static str),
    /// A share of one.
    Share,
    /// A factor.
    Times,
}

/// Parameters that count something, by what they count.
const COUNTS: [(&str, &[&str]); 46] = [
    ("replicas", &["guard.starts_at_once"]),
    ("successful requests", &["supervisor.verify_successes"]),
    ("attempts", &["retry.attempts", "retry.poison_resets"]),
    (
        "calls",
        &[
            "breaker.window_calls",
            "breaker.minimum_calls",
            "bulkhead.agent",
            "bulkhead.caller",
            "checks.peer_samples",
            "concurrency.gradient_queue",
            "concurrency.initial",
            "concurrency.limit_max",
            "concurrency.limit_min",
            "outlier.latency_volume",
            "outlier.success_volume",
            "rate_limit.burst",
        ],
    ),
    ("calls per second", &["rate_limit.rate"]),
    ("changes", &["state.checkpoint_entries"]),
    ("state replicas", &["state.holders"]),
    ("crashes", &["quarantine.deaths", "quarantine.deaths_alone"]),
    ("failures in a row", &["breaker.consecutive", "outlier.consecutive"]),
    ("heartbeat periods", &["health.pause_grace"]),
    ("heartbeats", &["health.window"]),
    ("hedges", &["hedge.hedges"]),
    ("hours", &["history.hours"]),
    ("latencies", &["hedge.warm_up"]),
    ("mean service times", &["shedding.target_services"]),
    ("members", &["swim.confirmations", "swim.gossip_fanout", "swim.indirect"]),
    ("minutes", &["history.minutes"]),
    ("moves", &["ladder.relocate_limit"]),
    ("nodes", &["health.monitors", "rollout.abreast"]),
    ("notifications", &["alerts.rate_max"]),
    ("others", &["checks.peers_min"]),
    ("probes", &["breaker.permits", "breaker.successes", "outlier.probes"]),
    (
        "readings",
        &[
            "anomaly.change_window",
            "anomaly.deviation_window",
            "anomaly.memory",
            "anomaly.season",
            "checks.bad_in_a_row",
            "checks.good_in_a_row",
            "prediction.far_every",
            "prediction.far_window",
            "prediction.window",
        ],
    ),
    ("rebuilds", &["ladder.rebuild_limit"]),
    ("recoveries", &["guard.node_burst", "guard.zone_burst"]),
    ("replicas", &["guard.healthy_left", "outlier.latency_hosts", "outlier.success_hosts"]),
    ("requests", &["checks.error_volume", "quarantine.capacity"]),
    ("requests per accepted one", &["throttle.multiplier"]),
    ("restarts", &["ladder.restart_limit", "supervisor.intensity"]),
    ("restores", &["ladder.restore_limit"]),
    ("retries", &["ladder.retry_limit", "retry_budget.retries_least"]),
    ("seconds", &["history.seconds"]),
    ("series", &["metrics.budget", "metrics.series_max"]),
    (
        "standard deviations",
        &[
            "anomaly.cusum_drift",
            "anomaly.cusum_limit",
            "anomaly.deviation_limit",
            "anomaly.ewma_limit",
            "anomaly.season_limit",
            "outlier.success_factor",
        ],
    ),
    (
        "standard errors",
        &["anomaly.change_limit", "prediction.confidence", "prediction.far_confidence"],
    ),
    ("tokens", &["retry_budget.cost", "retry_budget.cost_timeout", "retry_budget.tokens"]),
    ("tries", &["ladder.explore_every", "ladder.memory", "ladder.skip_tries"]),
    ("failed probes", &["supervisor.probe_failures"]),
    ("windows", &["concurrency.gradient_window"]),
    ("times log10(members) periods", &["swim.suspicion"]),
    ("times log10(members)", &["swim.retransmit"]),
    ("times log10(limit) calls", &["concurrency.vegas_alpha", "concurrency.vegas_beta"]),
    ("times the limit, in calls", &["concurrency.vegas_probe"]),
    ("times the timeout", &["shedding.burst"]),
    ("times the start-up time", &["supervisor.start_patience"]),
    ("times the shortest time", &["swim.suspicion_max"]),
];

/// Parameters that are shares of one.
const SHARES: [&str; 44] = [
    "anomaly.error_bad",
    "anomaly.error_usual",
    "anomaly.ewma_weight",
    "balancing.panic",
    "balancing.zone_share",
    "breaker.admitted_least",
    "breaker.failure_ratio",
    "breaker.open_jitter",
    "breaker.slow_ratio",
    "checks.error_ratio",
    "checks.exhaustion_share",
    "checks.jitter",
    "checks.queue_share",
    "concurrency.gradient_smoothing",
    "contract.loss",
    "guard.majority",
    "guard.quorum",
    "guard.share",
    "hedge.quantile",
    "hedge.share",
    "ladder.skip_below",
    "links.late_bad",
    "links.late_usual",
    "links.loss_bad",
    "links.loss_usual",
    "metrics.error",
    "optimizer.change",
    "optimizer.gain",
    "optimizer.step",
    "rollout.harm",
    "rollout.loss",
    "rollout.tolerance",
    "outlier.ejected_share",
    "outlier.success_margin",
    "placement.headroom",
    "placement.load_max",
    "retry.jitter",
    "retry_budget.share",
    "shedding.decrease",
    "shedding.increase",
    "supervisor.jitter",
    "supervisor.leak_share",
    "throttle.rejection_max",
    "concurrency.aimd_backoff",
];

/// Parameters that are factors.
const FACTORS: [&str; 11] = [
    "breaker.open_factor",
    "checks.disk_ratio",
    "checks.latency_ratio",
    "checks.peer_ratio",
    "checks.processor_ratio",
    "concurrency.gradient_tolerance",
    "outlier.latency_factor",
    "retry.factor",
    "shedding.margin",
    "supervisor.backoff_factor",
    "swim.awareness_max",
];

/// What a parameter measures; none for times, switches and choices, and for numbers without a unit,
/// such as a likelihood ratio.
fn measure(name: &str) -> Option<Measure> {
    let counted =
        COUNTS.iter().find(|(_, names)| names.contains(&name)).map(|(thing, _)| Measure::Of(thing));
    counted
        .or_else(|| SHARES.contains(&name).then_some(Measure::Share))
        .or_else(|| FACTORS.contains(&name).then_some(Measure::Times))
}

/// What stands behind a value that is written as a plain number: `heartbeats`, `= 10 %`, `times`.
/// Empty without a unit.
pub(super) fn behind(name: &str, value: Value) -> String {
    match (measure(name), value) {
        (Some(Measure::Of(thing)), _) => thing.to_owned(),
        (Some(Measure::Times), _) => "times".to_owned(),
        (Some(Measure::Share), Value::Real(share)) => {
            format!("= {} %", rounded(share * 100.0, 3))
        }
        (Some(Measure::Share) | None, _) => String::new(),
    }
}

/// A value of a parameter, given as a configuration has it, with its unit for reading.
pub fn with_measure(name: &str, text: &str) -> String {
    let number = text.parse::<f64>().is_ok();
    match measure(name).filter(|_| number) {
        Some(Measure::Of(thing)) => format!("{text} {thing}"),
        Some(Measure::Times) => format!("{text} times"),
        Some(Measure::Share) | None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::Form;
    use super::*;

    #[test]
    fn every_name_is_that_of_a_number_of_the_stack_and_stands_here_once() {
        let fields = Form::default().fields;
        let counts = COUNTS.iter().flat_map(|(_, names)| names.iter());
        let mut names: Vec<&str> = counts.chain(&SHARES).chain(&FACTORS).copied().collect();
        for name in &names {
            let field = fields.iter().find(|field| field.tunable.name == *name);
            let value = field.unwrap_or_else(|| panic!("{name} is not a parameter")).value;
            assert!(
                matches!(value, Value::Integer(_) | Value::Real(_)),
                "{name} is not a plain number"
            );
        }
        let all = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), all);
    }

    #[test]
    fn a_number_is_read_with_what_it_counts() {
        assert_eq!(with_measure("health.window", "200"), "200 heartbeats");
        assert_eq!(with_measure("retry.factor", "2"), "2 times");
        assert_eq!(with_measure("health.heartbeat", "100ms"), "100ms");
        assert_eq!(with_measure("health.window", "–"), "–");
        assert_eq!(behind("retry_budget.share", Value::Real(0.1)), "= 10 %");
        assert_eq!(behind("health.threshold", Value::Real(8.0)), "");
    }
}
