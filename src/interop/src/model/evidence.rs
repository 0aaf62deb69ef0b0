//! What spans show of a request besides its times: what a proxy sees, and whether it writes.

use hms_machine::protocol::{ErrorStatus, Protocol, method_and_path};
use hms_machine::sorted::SortedMap;

use super::Role;
use super::requests::{Origin, Request, Requests};
use crate::label::{SPANS_OF_A_ROUTE_MIN, grpc_path, has_package, without_data};
use crate::route::{self, ANY_PATH};
use crate::traces::{
    Effect, Exchange, Kind, Outcome, Spans, Status, Symbol, System, http_method, is_reading_name,
};

/// Why an operation is taken for a read or a write, apart from the calls that the model has.
/// Of those of its requests, the greatest counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    ReadingName,
    ReadingStatement,
    Lookup,
    SettingStatement,
    EnsuringStatement,
    CacheFill,
    SafeMethod(&'static str),
    #[default]
    NoEvidence,
    /// By a statement or a call that is no call of the model.
    WritesInside,
    Message,
    /// Sets a key, and nothing shows that this fills a cache.
    StoresValue,
    WritingStatement,
    UnsafeMethod(&'static str),
}

impl Access {
    pub(crate) fn is_write(self) -> bool {
        self >= Access::NoEvidence
    }

    pub(crate) fn reason(self) -> &'static str {
        match self {
            Access::ReadingName => "the verb in its name",
            Access::ReadingStatement | Access::Lookup => "its statement only reads",
            Access::SettingStatement => "it sets a value, which is safe to repeat",
            Access::EnsuringStatement => "its insert does nothing on a conflict",
            Access::CacheFill => "it follows a lookup, so it fills a cache",
            Access::StoresValue => "it stores a value without a lookup before it",
            Access::SafeMethod(method) | Access::UnsafeMethod(method) => method,
            Access::NoEvidence => "nothing shows that it only reads",
            Access::WritesInside => "a span inside it writes",
            Access::Message => "a message",
            Access::WritingStatement => "its statement may write or lock",
        }
    }
}

/// What the spans of both sides show of a request.
#[derive(Debug)]
pub(super) struct Evidence {
    protocol: Option<Protocol>,
    method: Option<&'static str>,
    /// The template of its route, or its method of gRPC.
    route: Option<String>,
    /// The path of its URL, which may hold the data of its request.
    url: Option<String>,
    /// The share of such requests that are traced, if its spans state that.
    pub(super) sampling: Option<f64>,
    status: Option<Status>,
    /// Whether only the caller has a span.
    is_leaf: bool,
    pub(super) access: Access,
}

/// The distinct evidence, and the position in it of each request's. `operations` has the name of
/// each request's operation.
pub(super) fn gather(
    requests: &Requests,
    operations: impl Iterator<Item = Symbol>,
    spans: &Spans,
) -> (Vec<Evidence>, Vec<u32>) {
    let mut list = Vec::new();
    let mut known = SortedMap::new();
    let position = |(request, operation): (&Request, Symbol)| {
        let span = requests.span(request);
        let inner = &requests.spans[request.named_by as usize];
        // Any other span around a call describes the caller's own work.
        let client = Some(requests.outer(request)).filter(|outer| outer.kind.is_outgoing());
        let sides = [span, inner, client.unwrap_or(span)];
        let is_message = matches!(span.kind, Kind::Producer | Kind::Consumer);
        let is_leaf = request.origin == Origin::Leaf;
        let key = (span.name, operation, sides.map(|side| side.exchange), is_message, is_leaf);
        *known.entry(key).or_insert_with(|| {
            let mut exchange = merged(sides.map(|side| spans.exchange(side)));
            if is_leaf {
                exchange.system = exchange.system.max(System::of_peer(spans.name(exchange.peer)));
            }
            let mut evidence =
                Evidence::new(&exchange, spans.name(span.name), spans.name(operation), spans);
            evidence.is_leaf = is_leaf;
            if is_message {
                evidence.access = Access::Message;
            }
            list.push(evidence);
            list.len() as u32 - 1
        })
    };
    let positions = requests.list.iter().zip(operations).map(position).collect();
    (list, positions)
}

/// Each fact from the first side that states it.
fn merged(sides: [&Exchange; 3]) -> Exchange {
    let name = |field: fn(&Exchange) -> Symbol| {
        sides.into_iter().map(field).find(|name| *name != Symbol::default()).unwrap_or_default()
    };
    Exchange {
        peer: name(|side| side.peer),
        system: sides.iter().find_map(|side| side.system),
        version: sides.iter().find_map(|side| side.version),
        method: sides.iter().find_map(|side| side.method),
        // The innermost router knows most of the route.
        route: if sides[1].route == Symbol::default() {
            name(|side| side.route)
        } else {
            sides[1].route
        },
        path: name(|side| side.path),
        rpc_service: name(|side| side.rpc_service),
        rpc_method: name(|side| side.rpc_method),
        statement: sides.iter().filter_map(|side| side.statement).max(),
        is_key_value: sides.iter().find_map(|side| side.is_key_value),
        status: sides.iter().find_map(|side| side.status),
        sampling: sides.iter().find_map(|side| side.sampling),
        ..*sides[0]
    }
}

impl Evidence {
    /// Whether it has a route of HTTP or a method of gRPC.
    pub(super) fn has_route(&self) -> bool {
        self.route.is_some()
    }

    fn new(exchange: &Exchange, name: &str, operation: &str, spans: &Spans) -> Evidence {
        let stated = |symbol| Some(spans.name(symbol)).filter(|text| !text.is_empty());
        let is_store = matches!(exchange.system, Some(System::Store | System::TcpStore));
        // The names of `GET` in Redis and `DELETE` in SQL are no methods.
        let is_statement = is_store || exchange.statement.is_some();
        let (named_method, named_path) =
            if is_statement { (None, None) } else { request_line(operation) };
        let method = exchange.method.or(named_method);
        let rpc_path =
            rpc_path(exchange, name, spans).filter(|_| matches!(method, None | Some("POST")));
        let http = exchange.version.or(method.map(|_| Protocol::Http1));
        let protocol = match exchange.system {
            Some(System::Grpc) => Some(Protocol::Grpc),
            Some(System::TcpStore) if method.is_none() => Some(Protocol::Tcp),
            // Over HTTP/1.1, such a path is one of gRPC-Web or Connect.
            None if rpc_path.is_some() && exchange.version != Some(Protocol::Http1) => {
                Some(Protocol::Grpc)
            }
            Some(System::Store | System::TcpStore | System::OtherRpc) | None => http,
        };
        let is_rpc = matches!(exchange.system, Some(System::Grpc | System::OtherRpc));
        let procedure =
            rpc_path.as_deref().or(stated(exchange.rpc_method)).or(is_rpc.then_some(name));
        let by_name =
            |name| if is_reading_name(name) { Access::ReadingName } else { Access::NoEvidence };
        let statement =
            exchange.statement.or_else(|| Effect::of_driver_name(name).filter(|_| is_store));
        let access = match (statement, procedure, method) {
            (Some(Effect::Inserts | Effect::Writes), _, _) => Access::WritingStatement,
            (Some(Effect::Ensures), _, _) => Access::EnsuringStatement,
            (Some(Effect::Reads), _, _) => Access::ReadingStatement,
            (Some(Effect::LooksUp), _, _) => Access::Lookup,
            (Some(Effect::Sets), _, _) if exchange.may_be_key_value(spans.name(exchange.peer)) => {
                Access::StoresValue
            }
            (Some(Effect::Sets), _, _) => Access::SettingStatement,
            (None, _, Some(safe @ ("GET" | "HEAD" | "OPTIONS" | "TRACE"))) => {
                Access::SafeMethod(safe)
            }
            // Every RPC is a POST.
            (None, Some(procedure), None | Some("POST")) => by_name(procedure),
            (None, _, Some(method)) => Access::UnsafeMethod(method),
            // A path such as `/wish/list` takes any method.
            (None, None, None) if is_store || named_path.is_some() => Access::NoEvidence,
            (None, None, None) => by_name(name),
        };
        let route = stated(exchange.route).map(str::to_owned).or(named_path.map(route::template));
        Evidence {
            protocol,
            method: method.or((protocol == Some(Protocol::Grpc)).then_some("POST")),
            url: stated(exchange.path).filter(|_| rpc_path.is_none()).map(str::to_owned),
            route: rpc_path.or(route),
            sampling: exchange.sampling.map(|sampling| sampling.share()),
            status: exchange.status,
            is_leaf: false,
            access,
        }
    }
}

/// As [`method_and_path`], and also of `HTTP GET` and of Zipkin's `get /cart`.
pub(crate) fn request_line(operation: &str) -> (Option<&'static str>, Option<&str>) {
    match operation.split_once(' ') {
        Some((method, path)) if path.starts_with('/') => (http_method(method), Some(path)),
        Some(("HTTP" | "http", method)) => (http_method(method), None),
        Some(_) | None => {
            let (method, path) = method_and_path(operation);
            (method.and_then(http_method), path)
        }
    }
}

/// `/package.Service/Method`, from the attributes or else from the name.
fn rpc_path(exchange: &Exchange, name: &str, spans: &Spans) -> Option<String> {
    let service = spans.name(exchange.rpc_service);
    let method = spans.name(exchange.rpc_method).trim_start_matches('/');
    // In the newer conventions, `rpc.method` has the service too.
    let stated =
        if method.contains('/') { format!("/{method}") } else { format!("/{service}/{method}") };
    let name = name.trim_start_matches("POST ");
    let candidates = [&stated, spans.name(exchange.route), spans.name(exchange.path), name];
    let is_sure = |path: &String| has_package(path) || exchange.system == Some(System::Grpc);
    candidates.into_iter().filter_map(grpc_path).find(is_sure)
}

/// The one value that all have.
pub(super) fn common<T: PartialEq>(mut values: impl Iterator<Item = T>) -> Option<T> {
    let first = values.next()?;
    values.all(|value| value == first).then_some(first)
}

/// The template that fits all paths, if they have the same number of parts.
pub(super) fn common_path<'a>(mut paths: impl Iterator<Item = &'a str>) -> Option<String> {
    let first = paths.next()?;
    let mut parts: Vec<&str> = first.split('/').collect();
    for path in paths.filter(|path| *path != first) {
        if path.split('/').count() != parts.len() {
            return None;
        }
        for (part, other) in parts.iter_mut().zip(path.split('/')) {
            match (*part, other) {
                (one, other) if one == other => {}
                ("", _) | (_, "") => return None,
                _ => *part = "{id}",
            }
        }
    }
    Some(parts.join("/"))
}

/// The method and the path that these requests share.
///
/// The path takes the URL of every request. An export relies on that: its routes then match the
/// reads that were measured, and none of the writes whose paths are distinct from theirs.
pub(super) fn route(requests: &[&Evidence]) -> (Option<&'static str>, Option<String>) {
    let method = common(requests.iter().filter_map(|request| request.method));
    let urls = Vec::from_iter(requests.iter().filter_map(|request| request.url.as_deref()));
    let routes = Vec::from_iter(requests.iter().filter_map(|request| request.route.as_deref()));
    if routes.is_empty() {
        let are_many = urls.len() >= SPANS_OF_A_ROUTE_MIN;
        return (method, common_path(urls.into_iter()).filter(|_| are_many));
    }
    let path = common_path(routes.into_iter()).and_then(|template| fitted(template, &urls));
    (method, Some(path.unwrap_or_else(|| ANY_PATH.to_owned())))
}

/// A template that takes all URLs. A router may not know the prefix under which it is mounted, and
/// may ignore a last slash.
fn fitted(template: String, urls: &[&str]) -> Option<String> {
    let takes_all = |template: &String| urls.iter().all(|url| route::takes(template, url));
    if takes_all(&template) {
        return Some(template);
    }
    let prefixes: Option<Vec<&str>> =
        urls.iter().map(|url| route::mount_point(&template, url)).collect();
    let prefix = prefixes.and_then(|prefixes| common_path(prefixes.into_iter()));
    let mounted = prefix.map(|prefix| without_data(&[(&prefix, 0)]).concat() + &template);
    let stem = template.trim_end_matches('/');
    let endings = ["", "/", "*"].map(|ending| format!("{stem}{ending}"));
    mounted.into_iter().chain(endings).filter(|path| path.starts_with('/')).find(takes_all)
}

/// The protocol of most requests. A server that also consumes messages has that of its port.
pub(super) fn protocol<'a>(requests: impl Iterator<Item = &'a Evidence>) -> Option<Protocol> {
    let counts = tally(requests.filter_map(|request| request.protocol)).into_iter();
    Some(counts.max_by_key(|(protocol, count)| (*protocol != Protocol::Tcp, *count))?.0)
}

/// The status of more than half of a service's errors.
pub(super) fn error_status<'a>(
    requests: impl Iterator<Item = &'a Evidence>,
    role: Role,
) -> Option<ErrorStatus> {
    // A request that left no span in a traced service has its status from a proxy or a library.
    let served = requests.filter(|request| !request.is_leaf || role == Role::Untraced);
    let statuses = served.filter_map(|request| request.status);
    let counts = tally(statuses.filter(|status| status.outcome() == Some(Outcome::ServerError)));
    let errors: usize = counts.values().sum();
    counts.into_iter().find(|(_, count)| 2 * count > errors)?.0.as_error()
}

fn tally<T: Ord>(values: impl Iterator<Item = T>) -> SortedMap<T, usize> {
    let mut counts = SortedMap::new();
    for value in values {
        *counts.entry(value).or_default() += 1;
    }
    counts
}
