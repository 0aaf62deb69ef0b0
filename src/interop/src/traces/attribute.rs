//! The few attributes that an import looks at, and a span while it is read.
//!
//! The keys are those of OpenTelemetry's and OpenTracing's semantic conventions. Only names of
//! services and procedures, and paths without their ids, are kept as text. Every other value
//! becomes a flag, a code or a hash.

use hms_machine::protocol::Protocol;

use super::Flaw;
use super::connections::gets_connection;
use super::effect::{Effect, is_sql_setting};
use super::exchange::{
    Address, Exchange, Recorder, Status, System, http_method, is_key_value_store,
};
use super::probes::{is_health_agent, is_health_path, may_be_probe};
use super::runtime::Runtime;
use super::sampling::Sampling;
use super::span::{
    Flags, Instance, Kind, Location, NAME_LENGTH_MAX, Outcome, Span, SpanKey, Spans, Symbol,
    enum_value, hash,
};
use crate::label::{is_among, path_without_ids, route_without_ids};

/// The rank of `peer.service`, by which the application itself names its callee.
pub(super) const STATED_PEER: u8 = 5;
/// The rank of a host in the cluster.
const HOST_PEER: u8 = 4;
/// That of such a host in a URL, which a server's span has too.
const URL_PEER: u8 = 1;
/// The ranks of a pod, of `service.instance.id` and of a host among the names of an instance.
pub(super) const POD_NAME: u8 = 4;
pub(super) const PROCESS: u8 = 3;
const HOST: u8 = 2;

/// What an attribute tells. Of several for one purpose, the one of the highest rank counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attribute {
    Service,
    Namespace,
    Environment,
    ServiceNamespace,
    Instance {
        rank: u8,
    },
    /// The language of the library that wrote the span.
    Language,
    Peer {
        rank: u8,
    },
    /// The product of a database or a broker.
    Store,
    /// OpenTracing's sort of database, such as `sql`, which names no callee.
    StoreType,
    Statement,
    RpcSystem,
    /// OpenTracing's name of the library.
    Component,
    RpcService,
    RpcMethod,
    PeerHost,
    PeerPort,
    /// `server.port`, which is the span's own if it is that of a server.
    ServerPort,
    OwnPort,
    Database,
    Kind,
    /// OTLP's status code; in a table, that of HTTP or gRPC too.
    Status,
    /// The tag of OpenTracing and Zipkin.
    Error,
    /// A status or the name of an exception.
    ErrorType,
    HttpStatus,
    GrpcStatus,
    /// That of any system of RPC.
    RpcStatus,
    HttpVersion,
    Method,
    Route,
    Path,
    UserAgent,
    /// Envoy's name for itself.
    ProxyNode,
    TraceState,
    /// The two tags in which Jaeger's clients state their sampling.
    SamplerType,
    SamplerParameter,
}

impl Attribute {
    pub(super) fn named(key: &str) -> Option<Attribute> {
        Some(match key {
            "service.name" => Attribute::Service,
            "k8s.namespace.name" => Attribute::Namespace,
            "deployment.environment" | "deployment.environment.name" | "environment" | "env" => {
                Attribute::Environment
            }
            "service.namespace" => Attribute::ServiceNamespace,
            "k8s.pod.name" => Attribute::Instance { rank: POD_NAME },
            "service.instance.id" => Attribute::Instance { rank: PROCESS },
            "host.name" | "hostname" => Attribute::Instance { rank: HOST },
            "ip" => Attribute::Instance { rank: 1 },
            "telemetry.sdk.language" | "jaeger.version" => Attribute::Language,
            "peer.service" | "service.peer.name" => Attribute::Peer { rank: STATED_PEER },
            "db.system" | "db.system.name" | "messaging.system" => Attribute::Store,
            "db.statement" | "db.query.text" | "db.operation" | "db.operation.name"
            | "sql.query" | "cassandra.query" => Attribute::Statement,
            "rpc.system" | "rpc.system.name" => Attribute::RpcSystem,
            "db.type" => Attribute::StoreType,
            "component" => Attribute::Component,
            "rpc.method" | "grpc.method" | "grpc.path" => Attribute::RpcMethod,
            "rpc.grpc.status_code" | "grpc.status_code" | "grpc.status" => Attribute::GrpcStatus,
            "rpc.response.status_code" => Attribute::RpcStatus,
            "error.type" => Attribute::ErrorType,
            "network.protocol.version"
            | "net.protocol.version"
            | "http.flavor"
            | "http.protocol" => Attribute::HttpVersion,
            "http.method" | "http.request.method" => Attribute::Method,
            "http.route" | "url.template" => Attribute::Route,
            "rpc.service" => Attribute::RpcService,
            "server.address" | "net.peer.name" | "peer.hostname" => Attribute::PeerHost,
            "net.peer.port" | "peer.port" => Attribute::PeerPort,
            "server.port" => Attribute::ServerPort,
            "net.host.port" => Attribute::OwnPort,
            "db.namespace" | "db.name" | "db.instance" => Attribute::Database,
            "span.kind" => Attribute::Kind,
            "otel.status_code" => Attribute::Status,
            "error" => Attribute::Error,
            "http.status_code" | "http.response.status_code" => Attribute::HttpStatus,
            "http.target" | "http.path" | "http.url" | "url.full" | "url.path" => Attribute::Path,
            "user_agent" | "http.user_agent" | "user_agent.original" => Attribute::UserAgent,
            "node_id" => Attribute::ProxyNode,
            "w3c.tracestate" => Attribute::TraceState,
            "sampler.type" => Attribute::SamplerType,
            "sampler.param" => Attribute::SamplerParameter,
            _ => return None,
        })
    }

    /// Whether a value means anything to [`Draft::apply`].
    pub(super) fn understands(self, value: &str) -> bool {
        match self {
            Attribute::Kind => Kind::named(value).is_some(),
            Attribute::Status => {
                is_among(value.trim_end_matches(".0"), "0 1 ok unset success succeeded")
                    || is_among(
                        value,
                        "STATUS_CODE_OK STATUS_CODE_UNSET StatusCode.OK StatusCode.UNSET",
                    )
                    || is_error_status(value)
                    || Status::any(value).is_some()
            }
            // Columns of numbers have 0 where there is none.
            Attribute::HttpStatus => enum_value(value) == "0" || Status::http(value).is_some(),
            Attribute::GrpcStatus | Attribute::RpcStatus => Status::grpc(value).is_some(),
            Attribute::HttpVersion => http_version(value).is_some(),
            Attribute::Method => http_method(value).is_some(),
            Attribute::Route => route_without_ids(value).is_some() || is_health_path(value),
            Attribute::Path => {
                value.starts_with('/') || is_health_path(value) || value.contains("://")
            }
            Attribute::PeerPort | Attribute::ServerPort | Attribute::OwnPort => {
                port(value).is_some()
            }
            Attribute::Service
            | Attribute::Namespace
            | Attribute::Environment
            | Attribute::ServiceNamespace
            | Attribute::Instance { .. }
            | Attribute::Language
            | Attribute::Peer { .. }
            | Attribute::Store
            | Attribute::StoreType
            | Attribute::Statement
            | Attribute::RpcSystem
            | Attribute::Component
            | Attribute::RpcService
            | Attribute::RpcMethod
            | Attribute::PeerHost
            | Attribute::Database
            | Attribute::Error
            | Attribute::ErrorType
            | Attribute::ProxyNode
            | Attribute::TraceState
            | Attribute::SamplerType
            | Attribute::SamplerParameter
            | Attribute::UserAgent => true,
        }
    }
}

/// A span, or the resource of several, while it is read.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Draft {
    pub(super) span: Span,
    /// In ns since 1970.
    pub(super) start: Option<u64>,
    /// In ns since 1970. It replaces the span's duration.
    pub(super) end: Option<u64>,
    /// The first span that it links to.
    pub(super) link: Option<SpanKey>,
    exchange: Exchange,
    location: Location,
    instance: Instance,
    instance_rank: u8,
    peer_rank: u8,
    own_port: u16,
    has_health_path: bool,
    is_sampled_by_chance: bool,
    sampler_parameter: Option<Sampling>,
}

impl Draft {
    pub(super) fn set_name(&mut self, name: &str, spans: &mut Spans) {
        self.span.name = spans.intern(name);
        self.exchange.statement = self.exchange.statement.max(Effect::of_sql_name(name));
        self.has_health_path |= is_health_path(name);
        if let Some(host) = host_of_istio_route(name) {
            self.set_recorder(Recorder::Proxy);
            self.set_peer(URL_PEER, service_of_host(host), spans);
        }
    }

    pub(super) fn apply(&mut self, attribute: Attribute, value: &str, spans: &mut Spans) {
        // Zipkin's tag `error` counts even without a value.
        if value.is_empty() && attribute != Attribute::Error {
            return;
        }
        let flags = &mut self.span.flags;
        match attribute {
            Attribute::Service => self.span.service = spans.intern(value),
            Attribute::Namespace => self.location[0] = spans.intern(value),
            Attribute::Environment => self.location[1] = spans.intern(value),
            Attribute::ServiceNamespace => self.location[2] = spans.intern(value),
            Attribute::Instance { rank } => self.set_instance(rank, value),
            Attribute::Language => self.instance.runtime = Runtime::of_language(value),
            Attribute::Peer { rank } => self.set_peer(rank, value, spans),
            Attribute::Store => {
                self.set_store(value);
                self.set_peer(3, value, spans);
            }
            Attribute::StoreType => self.set_store(value),
            Attribute::Statement => {
                self.set_system(System::Store);
                self.exchange.statement = self.exchange.statement.max(Effect::of_statement(value));
                if self.exchange.is_key_value.is_none() && is_sql_setting(value) {
                    self.exchange.is_key_value = Some(false);
                }
            }
            Attribute::RpcSystem | Attribute::Component if is_grpc(value) => {
                self.set_system(System::Grpc)
            }
            Attribute::RpcSystem => self.set_system(System::OtherRpc),
            Attribute::RpcMethod => {
                self.exchange.rpc_method = spans.intern(value);
                if let Some((service, _)) = value.trim_start_matches('/').split_once('/') {
                    self.apply(Attribute::RpcService, service, spans);
                }
            }
            Attribute::RpcService => {
                self.exchange.rpc_service = spans.intern(value);
                let without_package = value.rsplit('.').next().unwrap_or(value);
                self.set_peer(2, &without_package.to_lowercase(), spans);
            }
            Attribute::PeerHost => self.set_host(value, spans),
            Attribute::PeerPort => self.exchange.address.port = port(value).unwrap_or(0),
            Attribute::OwnPort => self.own_port = port(value).unwrap_or(0),
            Attribute::ServerPort => {
                self.apply(Attribute::PeerPort, value, spans);
                self.apply(Attribute::OwnPort, value, spans);
            }
            Attribute::Database => self.exchange.address.database = hash(value) as u32,
            Attribute::Kind => self.span.kind = Kind::named(value).unwrap_or(self.span.kind),
            Attribute::Status if is_error_status(value) => flags.set(Flags::ERROR),
            Attribute::Error if !value.eq_ignore_ascii_case("false") => {
                flags.set(Flags::ERROR);
                self.set_status(Status::any(value));
            }
            Attribute::Status | Attribute::ErrorType => self.set_status(Status::any(value)),
            Attribute::HttpStatus => self.set_status(Status::http(value)),
            Attribute::GrpcStatus => {
                if let Some(status) = Status::grpc(value) {
                    self.set_system(System::Grpc);
                    self.set_status(Some(status));
                }
            }
            Attribute::RpcStatus => self.set_status(Status::grpc(value)),
            Attribute::HttpVersion => self.exchange.version = http_version(value),
            Attribute::Method => self.exchange.method = http_method(value).or(self.exchange.method),
            Attribute::Route => {
                self.has_health_path |= is_health_path(value);
                let route = intern_path(route_without_ids(value), spans);
                self.exchange.route = route.unwrap_or(self.exchange.route);
            }
            Attribute::Path => self.set_url(value, spans),
            Attribute::Component if value == "proxy" => self.set_recorder(Recorder::Proxy),
            // Istio begins the name with the type of the proxy.
            Attribute::ProxyNode if value.starts_with("router~") => {
                self.set_recorder(Recorder::Gateway)
            }
            Attribute::TraceState => self.exchange.sampling = Sampling::of_trace_state(value),
            Attribute::SamplerType => self.is_sampled_by_chance = value == "probabilistic",
            Attribute::SamplerParameter => {
                self.sampler_parameter = value.parse().ok().and_then(Sampling::of_share);
            }
            Attribute::UserAgent if is_health_agent(value) => flags.set(Flags::HEALTH_CHECK),
            // The value says nothing new.
            Attribute::Component
            | Attribute::Error
            | Attribute::ProxyNode
            | Attribute::UserAgent => {}
        }
    }

    fn set_instance(&mut self, rank: u8, name: &str) {
        let name = (hash(name) % 65_521) as u16 + 1;
        match rank {
            PROCESS => self.instance.process = name,
            HOST => self.instance.host = name,
            _ => {}
        }
        if rank > self.instance_rank {
            self.instance_rank = rank;
            self.instance.replica = name;
        }
    }

    fn set_url(&mut self, url: &str, spans: &mut Spans) {
        self.has_health_path |= is_health_path(url);
        let path = intern_path(path_without_ids(url), spans);
        self.exchange.path = path.unwrap_or(self.exchange.path);
        if let Some(host) = host_of_url(url) {
            self.name_by_host(URL_PEER, host, spans);
        }
    }

    fn name_by_host(&mut self, rank: u8, host: &str, spans: &mut Spans) {
        self.set_peer(rank, service_of_host(host), spans);
        if host.matches('.').count() == 1 {
            self.exchange.short_host = spans.intern(host);
        }
    }

    fn set_recorder(&mut self, recorder: Recorder) {
        self.exchange.recorder = self.exchange.recorder.max(recorder);
    }

    fn set_store(&mut self, product: &str) {
        self.set_system(System::of_store(product));
        let is_key_value = Some(is_key_value_store(product));
        self.exchange.is_key_value = self.exchange.is_key_value.max(is_key_value);
    }

    fn set_system(&mut self, system: System) {
        self.exchange.system = self.exchange.system.max(Some(system));
    }

    /// Keeps the worst, since an error of gRPC has the HTTP status 200.
    fn set_status(&mut self, status: Option<Status>) {
        let both = self.exchange.status.into_iter().chain(status);
        self.exchange.status = both.max_by_key(|status| (status.outcome(), *status));
    }

    fn set_peer(&mut self, rank: u8, name: &str, spans: &mut Spans) {
        if rank > self.peer_rank && !name.is_empty() {
            self.peer_rank = rank;
            self.exchange.peer = spans.intern(name);
        }
    }

    fn set_host(&mut self, address: &str, spans: &mut Spans) {
        let with_port = address.rsplit_once(':').and_then(|(host, end)| Some((host, port(end)?)));
        let (host, port) = with_port.unwrap_or((address, self.exchange.address.port));
        let service = service_of_host(host);
        self.name_by_host(HOST_PEER, host, spans);
        self.exchange.address.port = port;
        // A bare name may be in any namespace, and the cluster's domain is optional.
        if service != host {
            let host = host.split(".svc.").next().unwrap_or(host).trim_end_matches(".svc");
            self.exchange.address.host = hash(host) as u32;
        }
    }

    /// Takes a span for a call if it names a callee. That is for tables without kinds.
    pub(super) fn infer_kind(&mut self) {
        if self.peer_rank > URL_PEER && self.span.parent != 0 {
            self.span.kind = Kind::Client;
        }
    }

    /// Joins the service with its location and names the instance, once all attributes are read.
    pub(super) fn locate(&mut self, spans: &mut Spans) {
        self.span.service = spans.locate(self.span.service, self.location);
        self.span.instance = spans.intern_instance(self.instance);
    }

    /// The part of the address that can mean another callee, and not just another replica. Of a
    /// server it is the port, which the workers of a replica share.
    fn telling_address(&self, spans: &Spans) -> Address {
        let Exchange { peer, address, system, .. } = self.exchange;
        if !self.span.kind.is_outgoing() {
            return Address { port: self.own_port, ..Address::default() };
        }
        if address == Address::default() {
            return address;
        }
        let is_store = matches!(system, Some(System::Store | System::TcpStore));
        if (is_store && self.peer_rank < STATED_PEER) || System::of_peer(spans.name(peer)).is_some()
        {
            // The databases of one host fail together.
            let has_host = address.host != 0 || self.peer_rank == HOST_PEER;
            Address { database: if has_host { 0 } else { address.database }, ..address }
        } else if self.peer_rank == HOST_PEER {
            Address { host: address.host, ..Address::default() }
        } else {
            Address::default()
        }
    }

    /// Gives a span the service and the instance of this resource.
    pub(super) fn own(&self, span: &mut Span) {
        span.service = self.span.service;
        span.instance = self.span.instance;
    }

    pub(super) fn finish(mut self, spans: &mut Spans) -> Result<(), Flaw> {
        // `Spans::push` counts a span with an impossible time, and leaves it out.
        self.span.start = self.start.unwrap_or(u64::MAX);
        if let Some(end) = self.end {
            self.span.duration = end.checked_sub(self.span.start).unwrap_or(u64::MAX);
        }
        match self.exchange.status.and_then(Status::outcome) {
            Some(Outcome::ServerError) => self.span.flags.set(Flags::SERVER_ERROR),
            Some(Outcome::ClientError) => self.span.flags.set(Flags::CLIENT_ERROR),
            Some(Outcome::Succeeded | Outcome::Error) | None => {}
        }
        if self.exchange.statement.is_some_and(Effect::writes) {
            self.span.flags.set(Flags::WRITING_STATEMENT);
        }
        if self.has_health_path && may_be_probe(spans.name(self.span.name), &self.exchange, spans) {
            self.span.flags.set(Flags::HEALTH_CHECK);
        }
        if !self.span.kind.is_incoming()
            && gets_connection(
                spans.name(self.span.name),
                &self.exchange,
                spans.name(self.exchange.peer),
            )
        {
            self.span.flags.set(Flags::GETS_CONNECTION);
        }
        if self.is_sampled_by_chance {
            self.exchange.sampling = self.exchange.sampling.or(self.sampler_parameter);
        }
        if self.peer_rank >= HOST_PEER || !self.span.kind.is_outgoing() {
            self.exchange.short_host = Symbol::default();
        }
        if let (Some(link), Kind::Consumer) = (self.link, self.span.kind) {
            spans.links.insert(self.span.key(), link);
        }
        self.exchange.address = self.telling_address(spans);
        self.span.exchange = spans.intern_exchange(self.exchange);
        spans.push(self.span)
    }
}

/// A path that is cut would match no request, so a long one is left out.
fn intern_path(path: Option<String>, spans: &mut Spans) -> Option<Symbol> {
    path.filter(|path| path.len() <= NAME_LENGTH_MAX).map(|path| spans.intern(&path))
}

fn host_of_url(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("http://").or_else(|| url.strip_prefix("https://"))?;
    rest.split(['/', '?', '#']).next()?.rsplit('@').next()?.split(':').next()
}

/// The host in `cart.shop.svc.cluster.local:80/*`, as Istio names the spans of its proxies.
fn host_of_istio_route(name: &str) -> Option<&str> {
    let (host, end) = name.split_once('/')?.0.rsplit_once(':')?;
    (host.contains(".svc.") && !host.contains(' ') && port(end).is_some()).then_some(host)
}

fn is_grpc(name: &str) -> bool {
    name.eq_ignore_ascii_case("grpc") || name == "java-grpc"
}

fn http_version(text: &str) -> Option<Protocol> {
    match text.trim_start_matches("HTTP/") {
        "1.0" | "1.1" => Some(Protocol::Http1),
        // In HTTP/3 too, requests share a connection.
        "2" | "2.0" | "3" | "3.0" => Some(Protocol::Http2),
        _ => None,
    }
}

fn is_error_status(value: &str) -> bool {
    is_among(enum_value(value), "2 error err fail failed failure")
}

fn port(text: &str) -> Option<u16> {
    text.trim_end_matches(".0").parse().ok()
}

/// The service in a host name of the cluster. Other hosts may name customers, and are not kept.
fn service_of_host(host: &str) -> &str {
    let host = host.split(':').next().unwrap_or(host);
    let (first, domain) = host.split_once('.').unwrap_or((host, ""));
    let is_internal = domain.is_empty() || domain.split('.').any(|label| label == "svc");
    let is_name = first.starts_with(char::is_alphabetic) && first != "localhost";
    if is_internal && is_name { first } else { "" }
}
