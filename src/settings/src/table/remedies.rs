//! The settings that only work together. A search inherits, prices and repairs each group as one
//! *remedy*; any other setting is a remedy by itself.

/// In each group, the first two settings that a system has are also moved against each other: a
/// shorter period with a higher threshold reacts as late, but to fewer false alarms.
const GROUPS: [&[&str]; 13] = [
    &["supervisor.probe_every", "supervisor.probe_failures"],
    &["checks.every", "checks.bad_in_a_row"],
    &[
        "health.heartbeat",
        "health.pause",
        "health.timeout",
        "health.chen_alpha",
        "health.chen_delta",
    ],
    &["swim.probe_every", "swim.suspicion_floor", "swim.suspicion"],
    &["coordination.election_min", "coordination.election_max", "coordination.heartbeat"],
    &["probes.readiness_period_seconds", "probes.readiness_failure_threshold"],
    &["probes.liveness_period_seconds", "probes.liveness_failure_threshold"],
    &["active_check.interval", "active_check.fall"],
    &["passive_check.max_fails", "passive_check.fail_timeout"],
    &["outlier.consecutive", "outlier.ejected_share"],
    &["connections.per_replica", "connections.queue_timeout"],
    &["connections.per_service", "connections.queue"],
    &["rate_limit.rate", "rate_limit.burst"],
];

/// The remedy of a setting, by the key of its first setting, and the setting's position in it.
pub fn remedy_of(name: &'static str) -> (&'static str, usize) {
    let find = |group: &&[&'static str]| {
        Some((group[0], group.iter().position(|member| *member == name)?))
    };
    GROUPS.iter().find_map(find).unwrap_or((name, 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_member_of_a_group_is_a_setting_and_in_no_other_group() {
        for group in GROUPS {
            for (position, name) in group.iter().enumerate() {
                assert!(crate::setting(name).is_some(), "{name}");
                assert_eq!(remedy_of(name), (group[0], position));
            }
        }
    }
}
