//! The settings that code outside the table refers to, so that the compiler checks their names.

use crate::Setting;

macro_rules! keys {
    ($($variant:ident = $name:literal,)*) => {
        /// The key of a setting.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Key {
            $(#[doc = concat!("`", $name, "`.")] $variant,)*
        }

        impl Key {
            #[cfg(test)]
            const ALL: &[Key] = &[$(Key::$variant),*];

            /// As a stack file writes it.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Key::$variant => $name,)*
                }
            }

            /// The key that is written so, if it is one of these.
            pub fn named(name: &str) -> Option<Key> {
                match name {
                    $($name => Some(Key::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

keys! {
    Timeout = "timeout",
    Deadline = "deadline",
    ConnectTimeout = "connect_timeout",
    Replicas = "replicas",
    ActiveCheckEnabled = "active_check.enabled",
    AutoscalerMax = "autoscaler.max",
    BalancingChoice = "balancing.choice",
    BalancingRetryTarget = "balancing.retry_target",
    BulkheadCaller = "bulkhead.caller",
    ConnectionsPerReplica = "connections.per_replica",
    ConnectionsPerService = "connections.per_service",
    ConnectionsQueueTimeout = "connections.queue_timeout",
    Budget = "deployment.budget",
    BudgetPods = "deployment.budget_pods",
    DeploymentEviction = "deployment.eviction_seconds",
    MaxSurgePercent = "deployment.max_surge_percent",
    MaxSurgePods = "deployment.max_surge_pods",
    MaxUnavailablePercent = "deployment.max_unavailable_percent",
    MaxUnavailablePods = "deployment.max_unavailable_pods",
    DeploymentPreStop = "deployment.pre_stop_seconds",
    DeploymentStrategy = "deployment.strategy",
    MemoryLimitMib = "memory.limit_mib",
    OutlierConsecutive = "outlier.consecutive",
    OutlierEjectedShare = "outlier.ejected_share",
    OutlierEnabled = "outlier.enabled",
    Liveness = "probes.liveness",
    LivenessFailureThreshold = "probes.liveness_failure_threshold",
    Readiness = "probes.readiness",
    ReadinessDependencies = "probes.readiness_dependencies",
    ReadinessFailureThreshold = "probes.readiness_failure_threshold",
    ReadinessInitialDelay = "probes.readiness_initial_delay_seconds",
    ReadinessPeriod = "probes.readiness_period_seconds",
    Startup = "probes.startup",
    StartupFailureThreshold = "probes.startup_failure_threshold",
    RetryAttempts = "retry.attempts",
    RetryEnabled = "retry.enabled",
    RetryErrors = "retry.errors",
    RetryResets = "retry.resets",
    RetryTimeouts = "retry.timeouts",
    RetryUnavailable = "retry.unavailable",
    SupervisorShutdown = "supervisor.shutdown",
    SupervisorStartTimeout = "supervisor.start_timeout",
}

impl Setting {
    /// Its key, if any code refers to it.
    pub fn key(&self) -> Option<Key> {
        Key::named(self.name)
    }

    /// Whether it has this key.
    pub fn is(&self, key: Key) -> bool {
        self.name == key.name()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_is_that_of_a_setting() {
        for key in Key::ALL {
            assert_eq!(crate::setting(key.name()).and_then(Setting::key), Some(*key));
        }
    }
}
