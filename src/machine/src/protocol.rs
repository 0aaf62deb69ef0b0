//! What a proxy can see of a call, and which settings of a real system therefore act on it.
//!
//! Simulation, search, import and export all ask [`Wire::obstacle`], so they agree.

use crate::listed;
use crate::system::System;

listed! {
    /// What a service speaks.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Protocol {
        /// HTTP/1.1: a request holds a connection.
        #[default]
        Http1 = "http1",
        /// HTTP/2: requests share a connection.
        Http2 = "http2",
        /// gRPC: every call is a POST over HTTP/2, and an error has the HTTP status 200.
        Grpc = "grpc",
        /// Anything in which a proxy sees no requests, such as the protocol of a database.
        Tcp = "tcp",
    }
}

/// The status with which a service reports an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ErrorStatus {
    /// 500, or `INTERNAL` in gRPC.
    Internal,
    /// 503, or `UNAVAILABLE` in gRPC.
    Unavailable,
    /// `UNKNOWN` in gRPC, which is what an uncaught exception gives.
    Unknown,
}

/// What a proxy can see of a call. `None` stands for what is not known.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wire {
    /// The protocol of the callee; unknown: HTTP/1.1.
    pub protocol: Option<Protocol>,
    /// The HTTP method, in capitals.
    pub method: Option<String>,
    /// The path, in which `{name}` stands for any segment and `*` for any text; in gRPC
    /// `/package.Service/Method`.
    pub path: Option<String>,
    /// The status of the callee's errors; unknown: that of an uncaught exception.
    pub error_status: Option<ErrorStatus>,
    /// Whether the call comes from users who pass no proxy.
    pub is_direct: bool,
    /// The proxy's name for the callee, if that is not like the callee's own.
    pub backend: Option<String>,
}

/// Why a setting cannot act on a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Obstacle {
    /// No proxy is in the call's way.
    NoProxy,
    /// The proxy sees only long connections.
    Tcp,
    /// A limit of connections is no limit of requests.
    Multiplexed,
    /// The proxy has no condition for the callee's gRPC status.
    GrpcStatus,
    /// The setting is one of gRPC clients.
    NotGrpc,
}

impl Obstacle {
    /// The cause, as part of a sentence.
    pub fn cause(self) -> &'static str {
        match self {
            Obstacle::NoProxy => "these users pass no proxy that reads it",
            Obstacle::Tcp => "the callee speaks plain TCP, in which a proxy sees no requests",
            Obstacle::Multiplexed => "requests over HTTP/2 and gRPC share one connection",
            Obstacle::GrpcStatus => "the proxy cannot retry the gRPC status of the callee's errors",
            Obstacle::NotGrpc => "the callee does not speak gRPC",
        }
    }

    /// What the user can do instead.
    pub fn fix(self) -> &'static str {
        match self {
            Obstacle::NoProxy => "put a gateway in front, and state `gateways` of the load",
            Obstacle::Tcp | Obstacle::NotGrpc => "set it in the caller's own client",
            Obstacle::Multiplexed => "limit the requests with `bulkhead.caller`",
            Obstacle::GrpcStatus => {
                "retry in the client; Envoy can retry a callee with `error_status = \"internal\"`"
            }
        }
    }
}

/// Whether the system of this name, as a stack file has it, is taken to run Envoy.
pub fn is_envoy(system: &str) -> bool {
    System::named(system).is_some_and(System::is_envoy)
}

impl Wire {
    /// Why the parameter `key` of a call cannot act, if it is set in the files of `system`.
    pub fn obstacle(&self, system: &str, key: &str) -> Option<Obstacle> {
        if self.is_direct {
            return Some(Obstacle::NoProxy);
        }
        let protocol = self.protocol?;
        let reads_status = matches!(key, "retry.errors" | "retry.unavailable");
        let resends = reads_status || matches!(key, "retry.timeouts" | "retry.resets");
        let system = System::named(system)?;
        match system {
            System::Grpc => (protocol != Protocol::Grpc).then_some(Obstacle::NotGrpc),
            System::Haproxy | System::Nginx => match protocol {
                Protocol::Tcp if resends => Some(Obstacle::Tcp),
                Protocol::Grpc if reads_status => Some(Obstacle::GrpcStatus),
                Protocol::Http1 | Protocol::Http2 | Protocol::Grpc | Protocol::Tcp => None,
            },
            System::Istio | System::GatewayApi | System::Envoy => {
                self.obstacle_in_envoy(system, protocol, key)
            }
            System::Kubernetes | System::Resilience4j => None,
        }
    }

    fn obstacle_in_envoy(&self, system: System, protocol: Protocol, key: &str) -> Option<Obstacle> {
        // `RetryStateImpl::wouldRetryFromHeaders` has no condition for UNKNOWN, and an HTTPRoute
        // lists only statuses of HTTP.
        let has_condition = system != System::GatewayApi
            && self.error_status.is_some_and(|status| status != ErrorStatus::Unknown);
        match protocol {
            Protocol::Tcp if key != "connect_timeout" => Some(Obstacle::Tcp),
            Protocol::Http2 | Protocol::Grpc if key.starts_with("connections.") => {
                Some(Obstacle::Multiplexed)
            }
            Protocol::Grpc if key == "retry.errors" && !has_condition => Some(Obstacle::GrpcStatus),
            Protocol::Http1 | Protocol::Http2 | Protocol::Grpc | Protocol::Tcp => None,
        }
    }

    /// [`Wire::obstacle`] under several systems: there is one only if none of those that have the
    /// parameter can apply it.
    pub fn obstacle_under(&self, systems: &[impl AsRef<str>], key: &str) -> Option<Obstacle> {
        if self.is_direct {
            return Some(Obstacle::NoProxy);
        }
        let is_of_proxies = key.starts_with("connections.") || key.starts_with("outlier.");
        let has_key = |system: &&str| match System::named(system) {
            Some(System::Kubernetes) => false,
            Some(System::Grpc | System::Resilience4j) => !is_of_proxies,
            Some(
                System::Istio
                | System::GatewayApi
                | System::Envoy
                | System::Haproxy
                | System::Nginx,
            )
            | None => true,
        };
        let obstacles = systems
            .iter()
            .map(AsRef::as_ref)
            .filter(has_key)
            .map(|system| self.obstacle(system, key));
        obstacles.reduce(|first, next| next.and(first)).flatten()
    }

    /// Whether nginx repeats the request, once it is sent, only with `non_idempotent`
    /// (`ngx_http_upstream_next`).
    pub fn has_unsafe_method(&self) -> bool {
        self.protocol == Some(Protocol::Grpc)
            || matches!(self.method.as_deref(), Some("POST" | "PATCH" | "LOCK"))
    }

    /// Whether no request fits both, so that a route can match one and leave the other out.
    pub fn is_distinct_from(&self, other: &Wire) -> bool {
        self.method.as_ref().zip(other.method.as_ref()).is_some_and(|(one, other)| one != other)
            || self.path.as_deref().zip(other.path.as_deref()).is_some_and(paths_differ)
    }
}

/// Whether no path fits both templates.
fn paths_differ((first, second): (&str, &str)) -> bool {
    let is_free = |segment: &str| segment.contains(['{', '<', '[', ':']);
    for (ours, theirs) in first.split('/').zip(second.split('/')) {
        if ours.contains('*') || theirs.contains('*') {
            return false;
        }
        if ours != theirs && !is_free(ours) && !is_free(theirs) {
            return true;
        }
    }
    first.split('/').count() != second.split('/').count()
}

/// The methods of HTTP that a scenario can state.
pub const METHODS: [&str; 9] =
    ["GET", "HEAD", "OPTIONS", "TRACE", "POST", "PUT", "PATCH", "DELETE", "CONNECT"];

/// The operation of a kind of request: `op#2` is one of `op`.
pub fn operation_of(kind: &str) -> &str {
    match kind.rsplit_once('#') {
        Some((operation, number)) if number.parse::<u32>().is_ok() => operation,
        Some(_) | None => kind,
    }
}

/// The method and the path in the name of an operation, such as `GET /cart`, `POST` or `/cart`.
pub fn method_and_path(name: &str) -> (Option<&str>, Option<&str>) {
    let name = operation_of(name);
    let (first, rest) = name.split_once(' ').unwrap_or((name, ""));
    let method = METHODS.contains(&first).then_some(first);
    let path = if method.is_some() { rest } else { name };
    (method, Some(path).filter(|path| path.starts_with('/') && !path.contains(' ')))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(name: &str) -> Wire {
        let (method, path) = method_and_path(name);
        Wire { method: method.map(str::to_owned), path: path.map(str::to_owned), ..Wire::default() }
    }

    #[test]
    fn a_route_tells_operations_apart_only_if_no_request_fits_both() {
        for (one, other, is_distinct) in [
            ("GET /cart", "POST /cart", true),
            ("GET /cart#1", "GET /cart#2", false),
            ("/cart/{id}", "POST /cart/checkout", false),
            ("/cart/{id}", "/cart/{id}/pay", true),
            ("/cart/*", "/cart/{id}/pay", false),
            ("/cart/*", "/logout", true),
            ("status", "POST /charge", false),
        ] {
            assert_eq!(named(one).is_distinct_from(&named(other)), is_distinct, "{one}, {other}");
        }
    }

    #[test]
    fn a_library_can_retry_what_the_mesh_cannot() {
        let database = Wire { protocol: Some(Protocol::Tcp), ..Wire::default() };
        let both = ["kubernetes", "istio", "resilience4j"];
        assert_eq!(database.obstacle_under(&both[..2], "retry.attempts"), Some(Obstacle::Tcp));
        assert_eq!(database.obstacle_under(&both, "retry.attempts"), None);
        assert_eq!(database.obstacle_under(&both, "connections.queue"), Some(Obstacle::Tcp));
    }
}
