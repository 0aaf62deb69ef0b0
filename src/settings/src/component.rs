//! The components to which settings belong, with their titles and groups.

use hms_machine::listed;

use crate::Setting;

listed! {
    /// Components that a person lets a search change together. A form shows the groups in this
    /// order.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Group {
        /// What notices a fault.
        Detection,
        /// What restarts and moves replicas.
        Recovery,
        /// What agrees on a leader and its decisions.
        Coordination,
        /// What acts on single calls.
        Calls,
        /// The number and the size of replicas.
        Replicas,
        /// What records, reports, and changes the configuration.
        Other,
        /// The user's own policies.
        Script,
    }
}

/// The name, title and group of each.
const COMPONENTS: &[(&str, &str, Group)] = &[
    ("health", "Failure detection", Group::Detection),
    ("contract", "Detection contract", Group::Detection),
    ("swim", "Membership (SWIM)", Group::Detection),
    ("links", "Link monitoring", Group::Detection),
    ("checks", "Health checks", Group::Detection),
    ("prediction", "Leak prediction", Group::Detection),
    ("anomaly", "Anomaly detection", Group::Detection),
    ("probes", "Probes", Group::Detection),
    ("endpoints", "Endpoints", Group::Detection),
    ("supervisor", "Supervisor", Group::Recovery),
    ("deployment", "Rolling updates", Group::Recovery),
    ("ladder", "Recovery ladder", Group::Recovery),
    ("guard", "Recovery guard", Group::Recovery),
    ("placement", "Placement", Group::Recovery),
    ("state", "State", Group::Recovery),
    ("quarantine", "Quarantine", Group::Recovery),
    ("coordination", "Coordination", Group::Coordination),
    ("timeout", "Timeout", Group::Calls),
    ("deadline", "Deadline", Group::Calls),
    ("connect_timeout", "Connect timeout", Group::Calls),
    ("retry", "Retries", Group::Calls),
    ("retry_budget", "Retry budget", Group::Calls),
    ("breaker", "Circuit breaker", Group::Calls),
    ("origin", "Origin of errors", Group::Calls),
    ("fallback", "Fallback", Group::Calls),
    ("hedge", "Hedged requests", Group::Calls),
    ("balancing", "Load balancing", Group::Calls),
    ("outlier", "Outlier detection", Group::Calls),
    ("active_check", "Active health checks", Group::Calls),
    ("passive_check", "Passive health checks", Group::Calls),
    ("connections", "Connection limits", Group::Calls),
    ("bulkhead", "Bulkhead", Group::Calls),
    ("throttle", "Throttling", Group::Calls),
    ("rate_limit", "Rate limit", Group::Calls),
    ("concurrency", "Concurrency limit", Group::Calls),
    ("shedding", "Load shedding", Group::Calls),
    ("replicas", "Replicas", Group::Replicas),
    ("autoscaler", "Autoscaler", Group::Replicas),
    ("memory", "Memory limit", Group::Replicas),
    ("rollout", "Rollouts", Group::Other),
    ("optimizer", "Adaptive configuration", Group::Other),
    ("metrics", "Metrics", Group::Other),
    ("history", "Health history", Group::Other),
    ("aggregation", "Health aggregation", Group::Other),
    ("alerts", "Alerts", Group::Other),
    ("script", "Script", Group::Script),
];

impl Group {
    /// Its name for people.
    pub fn title(self) -> &'static str {
        match self {
            Group::Detection => "Failure detection",
            Group::Recovery => "Supervisor and placement",
            Group::Coordination => "Coordination (Raft)",
            Group::Calls => "Breakers, retries, timeouts",
            Group::Replicas => "Replicas",
            Group::Other => "Rollouts and monitoring",
            Group::Script => "Your script",
        }
    }

    /// Its components, as [`Setting::component`] names them.
    pub fn components(self) -> impl Iterator<Item = &'static str> {
        COMPONENTS.iter().filter(move |(.., group)| *group == self).map(|(name, ..)| *name)
    }
}

impl Setting {
    /// The name of its component: its key up to the dot.
    pub fn component(&self) -> &'static str {
        self.name.split_once('.').map_or(self.name, |(component, _)| component)
    }

    /// The name of its component for people.
    pub fn title(&self) -> &'static str {
        self.entry().1
    }

    /// The group of its component.
    pub fn group(&self) -> Group {
        self.entry().2
    }

    fn entry(&self) -> (&'static str, &'static str, Group) {
        let entry = COMPONENTS.iter().find(|(name, ..)| *name == self.component());
        *entry.expect("every component is listed")
    }
}
