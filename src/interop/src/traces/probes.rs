//! Tells health checks and scrapes of metrics from the requests of users.

use super::exchange::{Exchange, http_method};
use super::span::Spans;
use crate::label::operation_name;

/// Whether a probe could send this request: a GET for a fixed path, or gRPC's health check.
pub(super) fn may_be_probe(name: &str, exchange: &Exchange, spans: &Spans) -> bool {
    let path = spans.name(exchange.path);
    if [name, path].iter().any(|text| text.ends_with("Health/Check")) {
        return true;
    }
    let method = exchange.method.or_else(|| http_method(name.split(' ').next()?));
    let has_parameter = |text: &str| ["/{", "/<", "/:"].iter().any(|sign| text.contains(sign));
    matches!(method, None | Some("GET" | "HEAD" | "OPTIONS"))
        && ![&operation_name(name), spans.name(exchange.route), path].into_iter().any(has_parameter)
}

pub(super) fn is_health_path(path: &str) -> bool {
    const ENDINGS: [&str; 16] = [
        "health",
        "healthz",
        "_healthz",
        "_health",
        "healthcheck",
        "health-check",
        "health_check",
        "ready",
        "readyz",
        "readiness",
        "livez",
        "liveness",
        "ping",
        "metrics",
        "prometheus",
        "Health/Check",
    ];
    let path = path.split('?').next().unwrap_or(path).trim_end_matches('/').as_bytes();
    ENDINGS.iter().any(|ending| {
        let Some(split) = path.len().checked_sub(ending.len()) else { return false };
        let begins_a_word = split == 0 || matches!(path[split - 1], b'/' | b' ' | b'.');
        begins_a_word && path[split..].eq_ignore_ascii_case(ending.as_bytes())
    })
}

pub(super) fn is_health_agent(agent: &str) -> bool {
    ["kube-probe/", "Prometheus/", "ELB-HealthChecker/", "GoogleHC/", "Envoy/HC"]
        .iter()
        .any(|prefix| agent.starts_with(prefix))
}
