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
}

impl Default for Deployment {
    fn default() -> Self {
        Deployment {
            abandoned: Abandoned::Deadline,
            health: Health::Thread,
            has_long_connections: false,
            sidecar: None,
            shares_proxy: false,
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
