//! What the attributes of a span say of its request and response.

use hms_machine::protocol::{ErrorStatus, METHODS, Protocol};

use super::effect::Effect;
use super::sampling::Sampling;
use super::span::{Outcome, Symbol};
use crate::label::is_among;

/// The codes of gRPC, by their numbers.
const GRPC_CODES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// Many spans share one. What is not stated is `None` or the empty name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Exchange {
    /// The service that a client span says it calls.
    pub(crate) peer: Symbol,
    /// A host such as `stock.shop`, which names the callee only if it is known as a Service.
    pub(crate) short_host: Symbol,
    pub(crate) address: Address,
    pub(crate) system: Option<System>,
    /// The version of HTTP.
    pub(crate) version: Option<Protocol>,
    pub(crate) method: Option<&'static str>,
    /// The server's template of the path.
    pub(crate) route: Symbol,
    /// The path of the URL, without what looks like an id.
    pub(crate) path: Symbol,
    pub(crate) rpc_service: Symbol,
    pub(crate) rpc_method: Symbol,
    pub(crate) statement: Option<Effect>,
    /// Whether the callee is a store such as Redis, in which `SET` changes data.
    pub(crate) is_key_value: Option<bool>,
    pub(crate) status: Option<Status>,
    pub(crate) recorder: Recorder,
    pub(crate) sampling: Option<Sampling>,
}

impl Exchange {
    /// Whether the callee is a database, a cache or a broker.
    pub(crate) fn is_of_store(&self, peer: &str) -> bool {
        let system = self.system.or_else(|| System::of_peer(peer));
        matches!(system, Some(System::Store | System::TcpStore))
    }

    /// Whether `SET` may store data, and not just a variable of the connection as in SQL.
    pub(crate) fn may_be_key_value(&self, peer: &str) -> bool {
        self.is_key_value
            .unwrap_or_else(|| System::of_peer(peer).is_none() || is_key_value_store(peer))
    }
}

pub(super) fn is_key_value_store(product: &str) -> bool {
    is_among(product, "redis valkey keydb dragonfly memcache memcached cache hazelcast etcd")
}

/// The program that has written a span. Of several signs, the greatest counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Recorder {
    #[default]
    Application,
    /// Envoy, which names a span after its own route, whatever the request is.
    Proxy,
    /// Such a proxy at the border of a mesh.
    Gateway,
}

/// What tells callees of one name apart. Names are hashed, and what is not stated is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Address {
    pub(crate) host: u32,
    pub(crate) port: u16,
    pub(crate) database: u32,
}

/// What a span talks to, if that is not plain HTTP. Of several, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum System {
    /// A database or a broker that is reached by HTTP, or one whose product is not named.
    Store,
    /// One with a protocol of its own.
    TcpStore,
    Grpc,
    OtherRpc,
}

impl System {
    /// From the name of an untraced callee, which is often all that Zipkin's spans tell.
    pub(crate) fn of_peer(name: &str) -> Option<System> {
        const PRODUCTS: &str = "mysql mariadb postgres postgresql redis valkey memcache memcached \
            mongo mongodb cassandra kafka rabbitmq";
        PRODUCTS
            .split(' ')
            .any(|product| product.eq_ignore_ascii_case(name))
            .then_some(System::TcpStore)
    }

    /// From `db.system` or `messaging.system`.
    pub(super) fn of_store(name: &str) -> System {
        const OVER_HTTP: &str = "elasticsearch opensearch dynamodb cosmosdb couchdb clickhouse \
            influxdb trino spanner sqs sns pubsub";
        let name = name.to_ascii_lowercase();
        let is_http = OVER_HTTP.split(' ').any(|product| name.ends_with(product));
        if is_http { System::Store } else { System::TcpStore }
    }
}

/// The status of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Status {
    Http(u16),
    Grpc(u8),
}

impl Status {
    /// From `404`, `404 Not Found`, or the `404.0` of a column that has gaps.
    pub(super) fn http(text: &str) -> Option<Status> {
        let code = text.split(' ').next()?.trim_end_matches(".0").parse().ok()?;
        (100..600).contains(&code).then_some(Status::Http(code))
    }

    /// From `5`, `NOT_FOUND` or `NotFound`.
    pub(super) fn grpc(text: &str) -> Option<Status> {
        fn letters(name: &str) -> impl Iterator<Item = u8> {
            name.bytes().filter(|byte| *byte != b'_').map(|byte| byte.to_ascii_uppercase())
        }
        let named = || GRPC_CODES.iter().position(|name| letters(name).eq(letters(text)));
        let code = text.trim_end_matches(".0").parse().ok().or_else(named)?;
        (code < GRPC_CODES.len()).then_some(Status::Grpc(code as u8))
    }

    /// From a field that may hold anything. There, a small number, `OK` and `UNKNOWN` are no codes
    /// of gRPC.
    pub(super) fn any(text: &str) -> Option<Status> {
        if text.starts_with(char::is_alphabetic) {
            Status::grpc(text).filter(|status| !matches!(status, Status::Grpc(0 | 2)))
        } else if text.contains(' ') {
            // A message such as `404 rows were lost` has no status.
            None
        } else {
            Status::http(text)
        }
    }

    /// Whose fault it shows; `None` if nobody's, or if the caller has left (499, `CANCELLED`).
    pub(crate) fn outcome(self) -> Option<Outcome> {
        match self {
            // After a timeout or a rejection for load, a valid request was not served.
            Status::Http(408 | 429 | 500..) => Some(Outcome::ServerError),
            Status::Http(400..=498) => Some(Outcome::ClientError),
            Status::Http(_) => None,
            Status::Grpc(code) => match GRPC_CODES[usize::from(code)] {
                "OK" | "CANCELLED" => None,
                "UNKNOWN" | "DEADLINE_EXCEEDED" | "RESOURCE_EXHAUSTED" | "UNIMPLEMENTED"
                | "INTERNAL" | "UNAVAILABLE" | "DATA_LOSS" => Some(Outcome::ServerError),
                _ => Some(Outcome::ClientError),
            },
        }
    }

    /// The same status in a scenario, if it has one.
    pub(crate) fn as_error(self) -> Option<ErrorStatus> {
        match self {
            Status::Http(500) | Status::Grpc(13) => Some(ErrorStatus::Internal),
            Status::Http(503) | Status::Grpc(14) => Some(ErrorStatus::Unavailable),
            Status::Grpc(2) => Some(ErrorStatus::Unknown),
            Status::Http(_) | Status::Grpc(_) => None,
        }
    }
}

/// A method of HTTP in any case, in capitals.
pub(crate) fn http_method(word: &str) -> Option<&'static str> {
    METHODS.into_iter().find(|method| method.eq_ignore_ascii_case(word))
}
