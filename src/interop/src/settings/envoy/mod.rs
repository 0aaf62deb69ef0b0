//! Envoy: the routes and clusters of a static configuration, or of files of xDS resources.
//!
//! A cluster is a service. No built-in stack is Envoy alone, so its defaults become settings.
//! Sources: the comments of its v3 API, and the documentation of the router filter.
//!
//! Endpoints are replicas. A single host name says nothing about their number. Ignored: endpoints
//! of a lower priority.

mod clusters;
mod istio_names;
mod matches;
mod routes;
#[cfg(test)]
mod tests;

use hms_machine::protocol::Protocol;
use hms_machine::sorted::{SortedMap, SortedSet};

use self::istio_names::IstioNames;
use super::names::Names;
use super::routing::{
    BALANCING, Branch, Dialect, Extent, Hop, KEEPS_BALANCING, Known, Plan, Policy, Rule, Rules,
    branches, counted, ignore, is_of_routes, lookup, operations_of,
};
use super::{
    DeclaredService, Export, KnownOperation, Request, Scope, System, SystemSettings, Value,
    kubernetes,
};
use crate::document::{Data, Document, Id, Node, mentions_key};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::source::Source;

const CLUSTER_TYPE: &str = "type.googleapis.com/envoy.config.cluster.v3.Cluster";
const ROUTES_TYPE: &str = "type.googleapis.com/envoy.config.route.v3.RouteConfiguration";
const CAMEL_CASE_KEYS: [&str; 4] =
    ["staticResources", "virtualHosts", "connectTimeout", "loadAssignment"];

pub(super) fn recognize(source: &Source) -> bool {
    let keys = ["static_resources", "virtual_hosts"].iter().chain(&CAMEL_CASE_KEYS[..2]);
    let has_keys = keys.into_iter().any(|key| mentions_key(&source.text, key));
    (has_keys || source.text.contains(CLUSTER_TYPE)) && !kubernetes::recognize(source)
}

/// The items of a repeated field. Envoy takes a single mapping for a list of one.
fn list<'a>(node: Node<'a>, path: &[&str]) -> Result<Vec<Node<'a>>, BadInput> {
    match lookup(node, path)? {
        Some(list) if list.is_list() => Ok(list.items().collect()),
        Some(single) if single.is_map() => Ok(vec![single]),
        Some(other) => Err(other.expected("a list")),
        None => Ok(Vec::new()),
    }
}

struct Cluster {
    file: usize,
    id: Id,
    policy: Policy,
    /// Whether it chooses endpoints in a way that the model lacks.
    keeps_balancing: bool,
    service: DeclaredService,
}

/// The routes and clusters of all files.
struct Proxy {
    /// Each is the `route` of a route, and its `list` the virtual host.
    rules: Rules,
    clusters: SortedMap<String, Cluster>,
    /// The clusters that get connections as they are, without routes.
    tcp_clusters: SortedSet<String>,
    /// The clusters of routes that take only gRPC.
    grpc_clusters: SortedSet<String>,
    istio: IstioNames,
}

impl Proxy {
    fn read(
        documents: &[Document],
        operations: &[KnownOperation],
        notes: &mut Vec<Note>,
    ) -> Result<Proxy, BadInput> {
        // What a route retries depends on the protocol of its cluster, which may stand after it.
        let survey = |istio| Proxy::read_with(documents, Known::default(), istio, &mut Vec::new());
        let mut first = survey(IstioNames::default())?;
        let istio = IstioNames::new(&first.services());
        if !istio.is_empty() {
            first = survey(istio.clone())?;
        }
        first.name_services(operations);
        let names = first.names();
        let mut known = Known::new(operations, |name| names.iter().find_map(|all| all.find(name)));
        for name in first.services() {
            let stated = first.clusters.get(name).and_then(|cluster| cluster.service.protocol);
            let protocol = if first.tcp_clusters.contains(name) && first.rules.to(name).is_empty() {
                Some(Protocol::Tcp)
            } else if first.grpc_clusters.contains(name) {
                Some(Protocol::Grpc)
            } else {
                stated
            };
            known.protocols.extend(protocol.map(|protocol| (name.to_owned(), protocol)));
        }
        let mut proxy = Proxy::read_with(documents, known, istio, notes)?;
        proxy.name_services(operations);
        Ok(proxy)
    }

    /// Gives each cluster the name of the service that has it as its backend.
    fn name_services(&mut self, operations: &[KnownOperation]) {
        for (name, cluster) in self.clusters.iter_mut() {
            if let Some(service) = KnownOperation::service_behind(operations, name) {
                cluster.service.aliases = vec![service];
            }
        }
    }

    fn read_with(
        documents: &[Document],
        known: Known,
        istio: IstioNames,
        notes: &mut Vec<Note>,
    ) -> Result<Proxy, BadInput> {
        let mut proxy = Proxy {
            rules: Rules::new(routes::defaults(), known),
            clusters: SortedMap::new(),
            tcp_clusters: SortedSet::new(),
            grpc_clusters: SortedSet::new(),
            istio,
        };
        for (file, document) in documents.iter().enumerate() {
            for root in document.roots() {
                proxy.visit(file, root, notes)?;
            }
        }
        Ok(proxy)
    }

    /// The clusters by their names, and by the hosts of their endpoints.
    fn names(&self) -> [Names; 2] {
        let mut hosts = Names::default();
        for (name, cluster) in &self.clusters {
            cluster.service.aliases.iter().for_each(|alias| hosts.add(alias, name));
        }
        [Names::new(self.services()), hosts]
    }

    /// Routes stand at many depths, depending on the filter and the kind of file.
    fn visit(
        &mut self,
        file: usize,
        node: Node<'_>,
        notes: &mut Vec<Note>,
    ) -> Result<(), BadInput> {
        if node.get("@type").and_then(Node::as_str) == Some(CLUSTER_TYPE) {
            return self.add_cluster(file, node, notes);
        }
        if node.is_map() {
            for cluster in list(node, &["static_resources", "clusters"])? {
                self.add_cluster(file, cluster, notes)?;
            }
            for host in list(node, &["virtual_hosts"])? {
                self.add_virtual_host(file, host, notes)?;
            }
            for filter in list(node, &["http_filters"])? {
                let name = filter.get("name").and_then(Node::as_str).unwrap_or("");
                if !name.ends_with("router") {
                    notes.push(ignore(format!("the filter `{}`", name.escape_debug()), filter));
                }
            }
            if lookup(node, &["stat_prefix"])?.is_some() {
                let cluster = node.get("cluster").and_then(Node::as_str);
                self.tcp_clusters.extend(cluster.and_then(|name| self.istio.service(name)));
            }
        }
        let mut members = node.items().chain(node.entries().map(|(_, value)| value));
        members.try_for_each(|member| self.visit(file, member, notes))
    }

    fn add_cluster(
        &mut self,
        file: usize,
        node: Node<'_>,
        notes: &mut Vec<Note>,
    ) -> Result<(), BadInput> {
        let Some(name) = lookup(node, &["name"])?.map(Node::text).transpose()? else {
            return Err(node.error("this cluster has no name", "state its `name`"));
        };
        let Some(name) = &self.istio.service(name) else {
            node.mark_all();
            return Ok(());
        };
        if self.clusters.contains_key(name) {
            let text = format!("a second cluster named {}", name.escape_debug());
            notes.push(ignore(text, node));
            return Ok(());
        }
        let policy = clusters::read(node, notes)?;
        let service = clusters::read_service(name, node, notes)?;
        let keeps_balancing = clusters::has_unmodelled_balancing(node)?;
        let cluster = Cluster { file, id: node.id(), policy, keeps_balancing, service };
        self.clusters.insert(name.to_owned(), cluster);
        Ok(())
    }

    fn add_virtual_host(
        &mut self,
        file: usize,
        host: Node<'_>,
        notes: &mut Vec<Note>,
    ) -> Result<(), BadInput> {
        for route in list(host, &["routes"])? {
            let Some(action) = lookup(route, &["route"])? else { continue };
            let weighted = list(action, &["weighted_clusters", "clusters"])?;
            let names =
                weighted.iter().filter_map(|each| each.get("name")).chain(action.get("cluster"));
            let names: Vec<&str> = names.map(Node::text).collect::<Result<_, _>>()?;
            let callees = names.into_iter().filter_map(|name| self.istio.service(name)).collect();
            let protocol = self.rules.protocol(&callees);
            if route.at(&["match", "grpc"]).is_some() {
                self.grpc_clusters.extend(callees.iter().cloned());
            }
            let rule = Rule {
                file,
                id: action.id(),
                list: host.id(),
                place: route.place(),
                at_gateway: false,
                in_mesh: true,
                callers: None,
                inherited: None,
                conditions: vec![matches::read(route, action)?],
                protocol,
                policy: routes::read(action, host, protocol, notes)?,
            };
            self.rules.add(callees, &rule);
        }
        Ok(())
    }

    /// The clusters that get requests; all of them if the routes are elsewhere.
    fn services(&self) -> SortedSet<&str> {
        let mut used: SortedSet<&str> = self.rules.callees().collect();
        used.extend(self.tcp_clusters.iter().map(String::as_str));
        if used.is_empty() {
            used.extend(self.clusters.keys().map(String::as_str));
        }
        used
    }

    /// The parameters of calls to a service, as far as the files have its route and its cluster.
    fn policy(&self, call: &Hop) -> Policy {
        let service = &call.callee;
        let route = self.rules.main(None, service).map(|_| self.rules.policy_of(call).clone());
        let stated = |cluster: &Cluster| {
            cluster.policy.only(|key| key != BALANCING || !cluster.keeps_balancing)
        };
        let cluster = self.clusters.get(service).map(stated);
        route.unwrap_or_default().with(&cluster.unwrap_or_default())
    }
}

pub(super) fn read(sources: &[&Source], found: &mut SystemSettings) -> Result<(), BadInput> {
    let documents: Vec<Document> =
        sources.iter().copied().map(Document::parse).collect::<Result<_, _>>()?;
    let proxy = Proxy::read(&documents, &found.operations, &mut found.notes)?;
    let services = proxy.services();
    for (name, cluster) in
        proxy.clusters.iter().filter(|(name, _)| !services.contains(name.as_str()))
    {
        let text = format!("the cluster {}, to which no route leads", name.escape_debug());
        found.notes.push(ignore(text, documents[cluster.file].node(cluster.id)));
    }
    if services.is_empty() {
        let text = "a configuration of Envoy without routes and clusters of its own".to_owned();
        found.notes.push(Note::new(NoteKind::Ignored, text, Some(sources[0].place(0))));
        return Ok(());
    }
    for root in documents.iter().flat_map(Document::roots) {
        found.unread.add_rest("Envoy", root);
    }
    // In a cluster, Envoy's defaults concern only the calls that pass through it.
    let is_alone = found.systems.is_empty();
    let mut for_stack = Policy::default();
    if is_alone {
        let is_of_calls = |key: &str| matches!(key, "timeout" | "deadline" | "connect_timeout");
        for_stack = routes::defaults().with(&clusters::defaults()).only(|key| !is_of_calls(key));
        for_stack.set("balancing.discovery", Value::Switch(false));
        found.settings.extend(for_stack.settings(&Scope::Stack, &Policy::default()));
    }
    found.systems.push(System::Envoy);
    let first = found.settings.len();
    proxy.rules.report(&for_stack, found);
    let mut declared = Names::default();
    for service in &found.services {
        service
            .aliases
            .iter()
            .chain([&service.name])
            .for_each(|name| declared.add(name, &service.name));
    }
    let positions: SortedMap<String, usize> =
        found.services.iter().map(|service| service.name.clone()).zip(0..).collect();
    for name in &services {
        let bare = DeclaredService {
            name: (*name).to_owned(),
            is_entry: true,
            ..DeclaredService::default()
        };
        let cluster = proxy.clusters.get(*name);
        let policy = cluster.map_or_else(clusters::defaults, |cluster| cluster.policy.clone());
        found.settings.extend(policy.settings(&Scope::calls_to(name), &for_stack));
        let mut service = cluster.map_or(bare, |cluster| cluster.service.clone());
        service.protocol = proxy.rules.known.protocols.get(*name).copied();
        let known =
            service.aliases.iter().chain([&service.name]).find_map(|name| declared.find(name));
        match known.map(|known| &mut found.services[positions[known]]) {
            Some(known) => {
                known.protocol = known.protocol.max(service.protocol);
                if known.name != *name && !known.aliases.contains(&service.name) {
                    known.aliases.push(service.name);
                }
            }
            None => found.services.push(service),
        }
    }
    proxy.rules.known.drop_obstructed(System::Envoy, first, found);
    let text = format!(
        "Envoy: routes and clusters of {}; the rest has Envoy's defaults",
        counted(services.len(), "service")
    );
    found.notes.push(Note::new(NoteKind::Read, text, None));
    Ok(())
}

pub(super) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let sources: Vec<&Source> = request.files.iter().filter(|file| recognize(file)).collect();
    let mut documents: Vec<Document> =
        sources.iter().copied().map(Document::parse).collect::<Result<_, _>>()?;
    let is_camel_case =
        |source: &&Source| CAMEL_CASE_KEYS.iter().any(|key| mentions_key(&source.text, key));
    let mut dialects: Vec<Dialect> = sources
        .iter()
        .map(|source| Dialect::Protobuf { is_camel_case: is_camel_case(source) })
        .collect();
    let mut export = Export::default();
    let mut extent = Extent::Changes;
    if request.files.is_empty() {
        documents.push(skeleton(&Plan::new(
            request,
            System::Envoy,
            &Known::default(),
            str::to_owned,
        )));
        dialects.push(routes::ANY_CASE);
        extent = Extent::Everything;
        export.remark(
            "Copy the fields of each route and cluster into your own; the fragment has no \
             listener and no endpoints.",
        );
    }
    let operations = operations_of(request.calls);
    let before = Proxy::read(&documents, &operations, &mut Vec::new())?;
    if !before.istio.is_empty() {
        for change in request.changes {
            export.reject(change, "Istio generates this configuration; import its manifests");
        }
        return Ok(export);
    }
    let names = before.names();
    let mut plan = Plan::new(request, System::Envoy, &before.rules.known, |name| {
        names.iter().find_map(|all| all.find(name)).unwrap_or(name).to_owned()
    });
    for (callee, hops) in plan.by_callee() {
        let mut values = plan.shared_values(&hops, extent, is_of_routes);
        if extent == Extent::Everything {
            plan.add_stated_timeout(&hops, &mut values);
        }
        let (modelled, others) = before.rules.split_modelled(&callee);
        for rule in others.into_iter().filter(|_| !values.is_empty()) {
            rule.remark_unchanged(&mut export);
        }
        for rule in modelled {
            routes::write(
                &mut documents[rule.file],
                dialects[rule.file],
                [rule.id, rule.list],
                rule.protocol,
                &values,
            )?;
        }
        if before.rules.to(&callee).is_empty() {
            plan.refuse(&hops, is_of_routes, "the files have no route to this service");
        }
        match before.clusters.get(&callee) {
            Some(Cluster { file, id, keeps_balancing, .. }) => {
                let is_kept = |key: &str| key == BALANCING && *keeps_balancing;
                plan.refuse(&hops, is_kept, KEEPS_BALANCING);
                let is_written = |key: &str| clusters::is_written(key) && !is_kept(key);
                let values = plan.shared_values(&hops, extent, is_written);
                clusters::write(&mut documents[*file], dialects[*file], *id, &values)?;
            }
            None => plan.refuse(&hops, |_| true, "the files have no cluster of this service"),
        }
    }
    let general = Proxy::read(&documents, &operations, &mut Vec::new())?;
    for branch in branches(&mut plan, &general.rules, false, &mut export) {
        let file = branch.rule.file;
        write_branch(&mut documents[file], dialects[file], &branch, &mut plan)?;
    }
    let after = Proxy::read(&documents, &operations, &mut Vec::new())?;
    let read = |hop: &Hop| [&before, &after].map(|proxy| proxy.policy(hop));
    plan.report("Envoy", read, &mut export);
    for change in request.changes.iter().filter(|change| matches!(change.scope, Scope::Service(_)))
    {
        export
            .reject(change, "Envoy does not run the replicas; change this where they are started");
    }
    for document in &documents {
        export.files.extend(document.change()?);
    }
    Ok(export)
}

/// A route has one match, so each condition of a branch becomes a route.
fn write_branch(
    document: &mut Document,
    dialect: Dialect,
    branch: &Branch<'_>,
    plan: &mut Plan<'_>,
) -> Result<(), BadInput> {
    let rule = branch.rule;
    for narrowed in &branch.conditions {
        let action = if branch.is_whole() {
            Ok(rule.id)
        } else if matches::is_too_long(narrowed) {
            Err("the path is too long for a regular expression of Envoy; add its route by hand")
        } else {
            matches::copy(document, dialect, rule, narrowed)?
                .ok_or("`routes` is no list; make it one")
        };
        match action {
            Ok(id) => {
                routes::write(document, dialect, [id, rule.list], rule.protocol, &branch.values)?
            }
            Err(reason) => plan.refuse(&branch.calls, is_of_routes, reason),
        }
    }
    Ok(())
}

/// A file of xDS resources with a route and a cluster for each service whose calls change.
fn skeleton(plan: &Plan<'_>) -> Document {
    let is_written = |key: &str| is_of_routes(key) || clusters::is_written(key);
    let mut hosts = Vec::new();
    let mut resources = Vec::new();
    for (name, _) in plan.by_callee().into_iter().filter(|(_, hops)| plan.changes(hops, is_written))
    {
        let name = Data::from(name);
        let route = Data::map([
            ("match", Data::map([("prefix", "/".into())])),
            ("route", Data::map([("cluster", name.clone())])),
        ]);
        let domains = Data::list([name.clone()]);
        hosts.push(Data::map([
            ("name", name.clone()),
            ("domains", domains),
            ("routes", Data::list([route])),
        ]));
        resources.push(Data::map([("@type", CLUSTER_TYPE.into()), ("name", name)]));
    }
    let mut document = Document::new("hms-envoy.yaml");
    if !hosts.is_empty() {
        let routes = [
            ("@type", ROUTES_TYPE.into()),
            ("name", "hms".into()),
            ("virtual_hosts", Data::List(hosts)),
        ];
        resources.insert(0, Data::map(routes));
        document.push(Data::map([("resources", Data::List(resources))]));
    }
    document
}
