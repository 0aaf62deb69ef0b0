//! How Kubernetes replaces and ends the pods of a service.
//!
//! The driver is the control plane, which creates and deletes pods. A node ends a deleted pod as the
//! kubelet does (`killContainer` in `kuberuntime_container.go`).

use hms_machine::Duration;

use crate::tunables::{Conflict, choices, parameters, secs};

/// A process has this long after the signal, even if its hook has used up the grace period.
const GRACE_MIN: Duration = secs(2);

choices! {
    /// How a release replaces pods.
    pub enum UpdateStrategy {
        /// Some at a time.
        RollingUpdate = "rolling_update",
        /// All end before any starts.
        Recreate = "recreate",
        /// One after the other, each on its host.
        StatefulSet = "stateful_set",
    }
}

choices! {
    /// What holds at most one pod of a service.
    pub enum AntiAffinity {
        /// Nothing.
        None = "none",
        /// A host.
        Node = "node",
        /// A zone.
        Zone = "zone",
    }
}

choices! {
    /// What a PodDisruptionBudget states.
    pub enum BudgetKind {
        /// There is none.
        None = "none",
        /// `maxUnavailable`.
        MaxUnavailable = "max_unavailable",
        /// `minAvailable`.
        MinAvailable = "min_available",
    }
}

parameters! {
    /// Parameters of workloads under the stacks of real systems. The defaults are those of Kubernetes.
    pub struct DeploymentConfiguration("deployment") {
        strategy: UpdateStrategy = choice(UpdateStrategy::NAMES, UpdateStrategy::RollingUpdate.name()),
            "How a release replaces pods under the stack of a real system (`strategy.type`). Those \
             of a `stateful_set` restart one by one, and stay on a dead node.";
        max_surge_percent: u32 = integer(0, 100, 25),
            "Additional pods during a rolling update, rounded up (`maxSurge`).";
        max_surge_pods: u32 = integer(0, 10_000, 0),
            "`maxSurge` as a number; 0: the percentage applies.";
        max_unavailable_percent: u32 = integer(0, 100, 25),
            "Replicas that a rolling update may leave without a ready pod, rounded down \
             (`maxUnavailable`).";
        max_unavailable_pods: u32 = integer(0, 10_000, 0),
            "`maxUnavailable` as a number; 0: the percentage applies.";
        pre_stop_seconds: u32 = integer(0, 3_600, 0),
            "Seconds for which a replaced pod still takes requests (`preStop`), within \
             `supervisor.shutdown`. Below `endpoints.delay`: each release fails requests.";
        eviction_seconds: u32 = integer(0, 31_536_000, 300),
            "Seconds after `endpoints.node_grace` until the pods of a dead node start elsewhere \
             (`tolerationSeconds`).";
        min_ready_seconds: u32 = integer(0, 86_400, 0),
            "Seconds for which a new pod has to be ready before a release goes on \
             (`minReadySeconds`).";
        ordered: bool = switch(true),
            "A `stateful_set` replaces no pod while any is not ready; off: \
             `podManagementPolicy: Parallel`.";
        partition: u32 = integer(0, 10_000, 0),
            "Pods of a `stateful_set` that a release leaves alone (`partition`).";
        anti_affinity: AntiAffinity = choice(AntiAffinity::NAMES, AntiAffinity::None.name()),
            "What holds at most one pod of a service (required `podAntiAffinity`). A pod without \
             a place waits.";
        node_skew: u32 = integer(0, 10_000, 0),
            "A node gets at most so many more pods of a service than the emptiest, even if that \
             is dead or drained (`maxSkew` with `DoNotSchedule`); 0: no limit.";
        zone_skew: u32 = integer(0, 10_000, 0),
            "The same for zones.";
        unknown_placement: bool = switch(false),
            "The pods have a constraint that is not modelled, so a search leaves the settings \
             alone that need a place for a pod.";
        budget: BudgetKind = choice(BudgetKind::NAMES, BudgetKind::None.name()),
            "What the PodDisruptionBudget states, for which a drain waits.";
        budget_pods: u32 = integer(0, 10_000, 1),
            "The number of pods that `deployment.budget` states.";
        budget_percent: u32 = integer(0, 100, 0),
            "The same as a percentage, rounded up; 0: the number applies.";
    }
}

impl DeploymentConfiguration {
    /// From the deletion of a pod to the signal, and from there to the kill.
    pub fn termination(&self, grace_period: Duration) -> (Duration, Duration) {
        let hook = secs(self.pre_stop_seconds.into()).min(grace_period);
        (hook, grace_period.saturating_sub(hook).max(GRACE_MIN))
    }

    /// Rules that concern more than one parameter.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let limits = [
            self.max_surge_percent,
            self.max_surge_pods,
            self.max_unavailable_percent,
            self.max_unavailable_pods,
        ];
        if self.strategy != UpdateStrategy::RollingUpdate || limits != [0; 4] {
            return Vec::new();
        }
        let names = ["deployment.max_surge_percent", "deployment.max_unavailable_percent"];
        let message = format!("{} and {} must not both be 0", names[0], names[1]);
        vec![Conflict { names, message }]
    }
}
