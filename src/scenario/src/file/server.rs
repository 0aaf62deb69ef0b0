//! What the program of a service speaks, and how it treats requests and health checks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a service speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "protocol", inline)]
pub enum Protocol {
    /// HTTP/1.1: a request holds a connection.
    Http1,
    /// HTTP/2: requests share a connection.
    Http2,
    /// gRPC.
    Grpc,
    /// Anything in which a proxy sees no requests, such as the protocol of a database.
    Tcp,
}

/// What a service does with a request whose caller has given up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "abandoned", inline)]
pub enum Abandoned {
    /// It goes on, with all its calls and their retries.
    Continue,
    /// It does the work, but passes the deadline on to its calls.
    Deadline,
    /// It also drops the request from its queue, or ends its `wait`.
    Cancel,
}

/// How a service responds to probes and health checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "health", inline)]
pub enum Health {
    /// A check waits for a worker, and fails if the queue is full.
    Workers,
    /// A thread of its own responds, unless the process hangs.
    Thread,
    /// A check only opens a connection, so it passes while the process hangs.
    Connect,
}

/// Settings of a service that a search leaves alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "fixed", inline)]
pub enum Fixed {
    /// All settings of the calls to it.
    All,
    /// How a replica is chosen.
    Balancing,
    /// What is retried, and all changes for reads only.
    Retries,
    /// The number of replicas, since a further one would not have the data.
    Replicas,
}
