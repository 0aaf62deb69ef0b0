//! How the program of a service behaves, and what a stack puts around it.

use hms_machine::Duration;
use hms_machine::protocol::{ErrorStatus, Protocol};

use crate::file::{Abandoned, Health};

/// The program of a service. `None` stands for a key that the scenario does not state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Server {
    /// What it speaks.
    pub protocol: Option<Protocol>,
    /// After this time, with jitter, it asks a gRPC client to connect anew.
    pub max_connection_age: Option<Duration>,
    /// The status of its errors.
    pub error_status: Option<ErrorStatus>,
    /// What it does when a caller has given up.
    pub abandoned: Option<Abandoned>,
    /// How it responds to checks.
    pub health: Option<Health>,
    /// See [`Scenario::slowest_start`](super::Scenario::slowest_start).
    pub slowest_start: Option<Duration>,
    /// See [`Scenario::slowest_check`](super::Scenario::slowest_check).
    pub slowest_check: Option<Duration>,
    /// What follows from the stack. No file states it.
    pub deployment: Deployment,
}

impl Server {
    /// What it does when a caller has given up, stated or not.
    pub fn when_abandoned(&self) -> Abandoned {
        let of_protocol = (self.protocol == Some(Protocol::Grpc)).then_some(Abandoned::Cancel);
        self.abandoned.or(of_protocol).unwrap_or(self.deployment.abandoned)
    }

    /// How it responds to checks, stated or not.
    pub fn when_checked(&self) -> Health {
        self.health.unwrap_or(self.deployment.health)
    }
}

/// How a service runs under a stack. The default is that under HMS's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deployment {
    /// The default of [`Server::abandoned`].
    pub abandoned: Abandoned,
    /// The default of [`Server::health`].
    pub health: Health,
    /// Whether each calling replica sends all its requests over one connection to one replica.
    pub has_long_connections: bool,
    /// The proxy in front of each replica.
    pub sidecar: Option<Sidecar>,
    /// Whether its calls go through one proxy for all callers, at the first load's ingress.
    pub shares_proxy: bool,
    /// How a release replaces its pods; `None`: HMS's own rollout does that.
    pub strategy: Option<Strategy>,
    /// From the loss of a host until its pods are replaced; `None`: they are left to the stack.
    pub eviction: Option<Duration>,
    /// From the readiness of a new pod until callers use it.
    pub endpoint_delay: Duration,
    /// How long a readiness probe waits for `readiness_needs`; `None`: it does not ask them.
    pub readiness_timeout: Option<Duration>,
}

/// How a release replaces the pods of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Some at a time.
    RollingUpdate {
        /// Pods beyond the number of replicas; a percentage is rounded up.
        max_surge: Amount,
        /// Replicas without a ready pod; a percentage is rounded down.
        max_unavailable: Amount,
    },
    /// All old pods end before the first new one starts.
    Recreate,
    /// Each pod ends, and starts again on its host, before the next.
    StatefulSet,
}

/// A number of pods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Amount {
    /// So many.
    Pods(u32),
    /// A percentage of the replicas.
    Percent(u32),
}

impl Default for Deployment {
    fn default() -> Self {
        Deployment {
            abandoned: Abandoned::Deadline,
            health: Health::Thread,
            has_long_connections: false,
            sidecar: None,
            shares_proxy: false,
            strategy: None,
            eviction: None,
            endpoint_delay: Duration::ZERO,
            readiness_timeout: Some(Duration::from_secs(1)),
        }
    }
}

/// The limits of a proxy in front of a replica, for all its callers together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sidecar {
    /// Requests in progress; one more is rejected.
    pub requests: Option<u32>,
    /// Connections to the replica; one more request waits.
    pub connections: Option<u32>,
    /// Requests that may wait for a connection.
    pub pending: u32,
}
