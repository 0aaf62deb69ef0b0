//! Names the operation of each request.
//!
//! A request of HTTP is named by its method and its route. Without a route, the span's name counts,
//! unless it says nothing of the request: then the path of the URL does.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::requests::{Origin, Request, Requests};
use crate::label::{grpc_path, has_package, operation_name, without_data};
use crate::traces::{Kind, Recorder, Spans, Symbol, http_method};

/// What the spans of a request offer as its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Label {
    /// The service that recorded it.
    service: Symbol,
    name: Symbol,
    /// The stated method, if it is plain HTTP.
    method: Option<&'static str>,
    route: Symbol,
    /// The path of the URL that a server received.
    path: Symbol,
    is_of_proxy: bool,
    is_consumer: bool,
}

/// The operation of each request, without the data that span names may hold.
pub(super) fn name_all(requests: &Requests, names: &mut Spans) -> Vec<Symbol> {
    let mut counts: SortedMap<Label, usize> = SortedMap::new();
    for request in &requests.list {
        *counts.entry(label(request, requests, names)).or_default() += 1;
    }
    let mut operations = SortedMap::new();
    for labels in Vec::from_iter(counts).chunk_by(|last, next| last.0.service == next.0.service) {
        for ((label, _), name) in labels.iter().zip(of_service(labels, names)) {
            operations.insert(*label, names.intern(&name));
        }
    }
    requests.list.iter().map(|request| operations[&label(request, requests, names)]).collect()
}

fn label(request: &Request, requests: &Requests, names: &Spans) -> Label {
    let outer = requests.span(request);
    let inner = &requests.spans[request.named_by as usize];
    let around = names.exchange(outer);
    let inner_says_more = around.recorder != Recorder::Application
        || names.exchange(inner).route != Symbol::default()
        || names.name(inner.name).starts_with(names.name(outer.name));
    let span = if inner_says_more { inner } else { outer };
    let exchange = names.exchange(span);
    let is_served = request.origin != Origin::Leaf && !span.kind.is_outgoing();
    let is_of_proxy = exchange.recorder != Recorder::Application;
    Label {
        service: span.service,
        name: span.name,
        method: exchange
            .method
            .or(around.method)
            .filter(|_| is_of_proxy || exchange.system.is_none()),
        route: exchange.route,
        path: if is_served { exchange.path } else { Symbol::default() },
        is_of_proxy,
        is_consumer: span.kind == Kind::Consumer,
    }
}

impl Label {
    /// The operation by the span's name alone.
    fn plain_name(&self, names: &Spans) -> String {
        let name = names.name(self.name);
        match name.split_once(' ') {
            // The conventions have changed the order of the verb and the queue.
            Some((first, second)) if self.is_consumer && !second.contains(' ') => {
                format!("{} {}", operation_name(first), operation_name(second))
            }
            Some(_) | None => operation_name(name),
        }
    }

    /// The method of gRPC in its route or its path.
    fn procedure(&self, names: &Spans) -> Option<String> {
        let mut paths =
            [self.route, self.path].into_iter().filter_map(|path| grpc_path(names.name(path)));
        paths.find(|path| has_package(path)).map(|path| operation_name(&path))
    }
}

/// The operation of each label of one service. Each comes with its number of requests.
fn of_service(labels: &[(Label, usize)], names: &Spans) -> Vec<String> {
    let plain = Vec::from_iter(labels.iter().map(|(label, _)| label.plain_name(names)));
    let counted: Vec<_> =
        plain.iter().zip(labels).map(|(name, (_, count))| (&**name, *count)).collect();
    let mut operations = without_data(&counted);
    // A URL is no template, however often it occurs.
    let urls: Vec<_> = labels.iter().map(|(label, _)| (names.name(label.path), 0)).collect();
    let urls = without_data(&urls);
    let mut methods: SortedMap<String, SortedSet<&str>> = SortedMap::new();
    let mut paths: SortedMap<String, SortedSet<&str>> = SortedMap::new();
    for (((label, _), name), url) in labels.iter().zip(&operations).zip(&urls) {
        methods.entry(name.clone()).or_default().extend(label.method);
        paths.entry(name.clone()).or_default().insert(url);
    }
    for (position, name) in operations.iter_mut().enumerate() {
        let label = &labels[position].0;
        let route = names.name(label.route);
        let url = &urls[position];
        let bare_method = http_method(name.trim_start_matches("HTTP "));
        let named_method = bare_method.or_else(|| http_method(name.split(' ').next()?));
        let Some(method) = label.method.or(named_method) else {
            if plain[position] == route {
                route.clone_into(name);
            }
            continue;
        };
        let is_shared = methods[name].len() > 1;
        // Most URLs of a GET without a route are those of static files.
        let hides_paths = bare_method.is_some() && method != "GET" && paths[name].len() > 1;
        let says_nothing = label.is_of_proxy || hides_paths || (is_shared && !name.contains('/'));
        *name = match label.procedure(names) {
            Some(procedure) if says_nothing => procedure,
            Some(_) if bare_method.is_none() => continue,
            _ if !route.is_empty() => format!("{method} {route}"),
            _ if says_nothing && !url.is_empty() => format!("{method} {url}"),
            _ if label.is_of_proxy => method.to_owned(),
            _ if is_shared => format!("{method} {name}"),
            _ => continue,
        };
    }
    operations
}
