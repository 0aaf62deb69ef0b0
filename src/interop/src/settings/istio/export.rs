//! Decides which routes and DestinationRules get the changes, and adds those that are missing.

use std::collections::BTreeMap;

use super::{Destination, GROUP, Mesh, routes, traffic};
use crate::document::Data;
use crate::error::BadInput;
use crate::settings::kubernetes::{Editor, Labels, Manifests};
use crate::settings::names::Names;
use crate::settings::routing::{
    BALANCING, Edge, Extent, KEEPS_BALANCING, Plan, Policy, Rule, Rules,
};
use crate::settings::{Export, Request, System};

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let editor = Editor::open(request, System::Istio)?;
    let before = Mesh::read(&editor.manifests, &mut Vec::new())?;
    let hosts = Names::new(before.rules.callees().chain(before.destinations.services()));
    let plan = Plan::new(request, |service| editor.name_in_files(service, &hosts));
    let old_traffic = read_traffic(&before, &plan, &editor.manifests)?;
    let is_fragment = request.files.is_empty();
    let mut writer = Writer {
        editor,
        plan,
        before: &before,
        traffic: &old_traffic,
        is_fragment,
        export: Export::default(),
    };
    for (callee, edges) in writer.plan.by_callee() {
        writer.write_routes(&callee, &edges)?;
        writer.write_traffic_policy(&callee, &edges)?;
    }
    let Writer { editor, plan, mut export, .. } = writer;
    let after = Mesh::read(&editor.manifests, &mut Vec::new())?;
    let new_traffic = read_traffic(&after, &plan, &editor.manifests)?;
    let read = |edge: &Edge| {
        [(&before, &old_traffic), (&after, &new_traffic)].map(|(mesh, traffic)| {
            mesh.rules.policy(edge.caller.as_deref(), &edge.callee).with(&traffic[&edge.ends()])
        })
    };
    plan.report("Istio", read, &mut export);
    add_remarks(&mut export);
    editor.finish(request, export)
}

/// The traffic policy of each pair of caller and callee.
type Traffic = BTreeMap<(Option<String>, String), Policy>;

fn read_traffic(mesh: &Mesh, plan: &Plan<'_>, manifests: &Manifests) -> Result<Traffic, BadInput> {
    let mut all = Traffic::new();
    for edge in plan.by_callee().values().flatten() {
        let rule = mesh.destination(edge, manifests);
        let mut policy = mesh.traffic(rule, &edge.callee, manifests, &mut Vec::new())?;
        let layers = rule.map(|rule| rule.nodes(&manifests.documents)).unwrap_or_default();
        if traffic::has_unmodelled_balancing(&layers) {
            policy.unset(BALANCING);
        }
        all.insert(edge.ends(), policy);
    }
    Ok(all)
}

fn add_remarks(export: &mut Export) {
    let has = |keys: &[&str]| export.applied.iter().any(|setting| keys.contains(&&*setting.key));
    let remarks = [
        (
            has(&["timeout", "deadline", "retry.attempts"]),
            "An application's own timeout must leave room for the sidecar's attempts.",
        ),
        (
            has(&["retry.errors", "retry.timeouts"]),
            "Istio retries requests of every method, so these calls must be safe to repeat.",
        ),
        (
            has(&["connections.per_service", "connections.queue", "bulkhead.caller"]),
            "Each sidecar counts its limits for itself, so check them again when the number of \
             callers changes.",
        ),
        (
            has(&["retry.pause", "retry_budget.share"]),
            "Older releases of Istio lack retries.backoff and retryBudget; check with `istioctl \
             validate`.",
        ),
    ];
    for (_, text) in remarks.into_iter().filter(|(applies, _)| *applies) {
        export.remark(text);
    }
}

struct Writer<'a> {
    editor: Editor,
    plan: Plan<'a>,
    before: &'a Mesh,
    traffic: &'a Traffic,
    is_fragment: bool,
    export: Export,
}

impl Writer<'_> {
    /// Whether the files lack a change of these keys. A fragment stands for files that do.
    fn lacks(&self, edges: &[Edge], keys: fn(&str) -> bool) -> bool {
        edges.iter().any(|edge| {
            let changes = self.plan.values(edge, Extent::Changes).only(keys);
            let current = self
                .before
                .rules
                .policy(edge.caller.as_deref(), &edge.callee)
                .with(&self.traffic[&edge.ends()]);
            !changes.is_empty() && (self.is_fragment || !changes.holds_in(&current))
        })
    }

    fn api_version(&self) -> String {
        self.before.api_version.clone().unwrap_or_else(|| format!("{GROUP}/v1"))
    }

    /// A sidecar retries no timeout but its own, so it gets the one that the scenario states.
    fn for_route(&self, edges: &[Edge], values: &Policy) -> Policy {
        let mut values = values.only(routes::is_written);
        if values.is_on("retry.timeouts") {
            self.plan.add_stated_timeout(edges, &mut values);
        }
        values
    }

    fn write_route(&mut self, rule: &Rule, values: &Policy) -> Result<(), BadInput> {
        routes::write(&mut self.editor.manifests.documents[rule.file], rule.id, values)
    }

    fn write_routes(&mut self, callee: &str, edges: &[Edge]) -> Result<(), BadInput> {
        if !self.plan.changes(edges, routes::is_written) {
            return Ok(());
        }
        let existing = &self.before.rules;
        let (mut clients, mut in_mesh): (Vec<Edge>, Vec<Edge>) =
            edges.iter().cloned().partition(|edge| edge.caller.is_none());
        let of_clients = self.plan.shared_values(&clients, Extent::Changes, routes::is_written);
        let of_clients = self.for_route(&clients, &of_clients);
        let (modelled, others) = existing.split_modelled(callee);
        for rule in others {
            rule.remark_unchanged(&mut self.export);
        }
        for rule in modelled.into_iter().filter(|rule| !rule.in_mesh) {
            self.write_route(rule, &of_clients)?;
        }
        // Clients cannot be selected, so the routes that they share with services follow them.
        let at_gateway = existing.met_by(None, callee);
        if !at_gateway.is_empty() && at_gateway.iter().all(|rule| !rule.in_mesh) {
            clients.clear();
        }
        in_mesh.extend(clients.clone());
        if self.editor.manifests.directory.host(callee).is_some_and(|host| host.is_opaque) {
            let reason = "the ports of the Service are not declared as HTTP or gRPC, so Istio \
                 applies no route; name them `http` or `grpc` if they are";
            self.plan.refuse(&in_mesh, routes::is_written, reason);
            return Ok(());
        }
        let mut rules = existing;
        let mut extent = Extent::Changes;
        let added;
        if !existing.to(callee).iter().any(|rule| rule.in_mesh) {
            if self.before.virtual_hosts.contains(callee) {
                let reason = "the VirtualService of this host has no HTTP route to it";
                self.plan.refuse(&in_mesh, routes::is_written, reason);
                return Ok(());
            }
            if !self.lacks(&in_mesh, routes::is_written) {
                return Ok(());
            }
            added = self.add_virtual_service(callee);
            (rules, extent) = (&added, Extent::Everything);
        }
        let general = if clients.is_empty() {
            self.for_route(edges, &self.plan.general_values(&edges[0], extent))
        } else {
            let shared = self.plan.shared_values(&clients, extent, routes::is_written);
            self.for_route(&clients, &shared)
        };
        // The copies for single callers start from the routes as they were.
        for edge in &in_mesh {
            self.write_own_routes(edge, rules, extent, &general)?;
        }
        for rule in rules.split_modelled(callee).0.into_iter().filter(|rule| rule.in_mesh) {
            let values = match &rule.callers {
                None => general.clone(),
                Some(callers) => {
                    let is_named = |edge: &&Edge| {
                        callers.iter().any(|name| Some(name) == edge.caller.as_ref())
                    };
                    let named: Vec<Edge> = edges.iter().filter(is_named).cloned().collect();
                    let shared = self.plan.shared_values(&named, extent, routes::is_written);
                    self.for_route(&named, &shared)
                }
            };
            self.write_route(rule, &values)?;
        }
        Ok(())
    }

    /// Gives a caller whose values are not the general ones a copy of each route that it shares
    /// and that the model stands for.
    fn write_own_routes(
        &mut self,
        edge: &Edge,
        rules: &Rules,
        extent: Extent,
        general: &Policy,
    ) -> Result<(), BadInput> {
        let edges = std::slice::from_ref(edge);
        let own = self.for_route(edges, &self.plan.values(edge, extent));
        let Some(caller) = edge.caller.as_deref().filter(|_| !own.same_values(general)) else {
            return Ok(());
        };
        let directory = &self.editor.manifests.directory;
        let labels = match directory.labels(caller) {
            Some(labels) => labels,
            None if directory.has_pods(caller) => {
                self.plan.refuse(
                    edges,
                    routes::is_written,
                    "no label selects only the caller's pods",
                );
                return Ok(());
            }
            None => {
                self.export.remark(
                    "Where the files have no workload of a caller, check that its pods have the \
                     label in sourceLabels.",
                );
                Labels::from([("app".to_owned(), caller.to_owned())])
            }
        };
        let modelled = rules.policy(Some(caller), &edge.callee);
        let mut own_conditions = Vec::new();
        for rule in rules.met_by(Some(caller), &edge.callee) {
            let document = &mut self.editor.manifests.documents[rule.file];
            let conditions = routes::request_conditions(document.node(rule.id));
            if rule.callers.is_some() {
                own_conditions.push(conditions);
            } else if !own_conditions.contains(&conditions)
                && !routes::selects_pods(document.node(rule.id))
            {
                if rule.policy.same_values(modelled) {
                    let copy = routes::copy_for(document, rule, caller, &labels);
                    routes::write(document, copy, &own)?;
                } else if !own.is_empty() {
                    rule.remark_unchanged(&mut self.export);
                }
            }
            if rule.is_catch_all {
                break;
            }
        }
        Ok(())
    }

    /// Adds a VirtualService that routes as Istio does without one, and returns its route.
    fn add_virtual_service(&mut self, callee: &str) -> Rules {
        let host = self.editor.host(callee, &mut self.export);
        let destination = Data::map([("destination", Data::map([("host", host.as_str().into())]))]);
        let spec = Data::map([("hosts", Data::list([host]))]);
        let (file, spec) = self.editor.add([&self.api_version(), "VirtualService"], callee, spec);
        let document = &mut self.editor.manifests.documents[file];
        let list = document.set(spec, &["http"], Data::Null);
        let id = document.insert(list, 0, Data::map([("route", Data::list([destination]))]));
        let rule = Rule {
            file,
            id,
            list,
            place: document.node(id).place(),
            at_gateway: false,
            in_mesh: true,
            callers: None,
            is_catch_all: true,
            policy: routes::defaults(),
        };
        let mut rules = Rules::new(routes::defaults());
        rules.add([callee.to_owned()].into(), &rule);
        rules
    }

    /// Edits the rules of a service that its callers get, and adds one for the other callers.
    fn write_traffic_policy(&mut self, callee: &str, edges: &[Edge]) -> Result<(), BadInput> {
        let mesh = self.before;
        let mut groups = BTreeMap::new();
        for edge in edges {
            let manifests = &self.editor.manifests;
            let own = mesh.destination(edge, manifests).filter(|rule| !rule.is_wildcard);
            let from = mesh.namespace(edge, manifests);
            let refusal = match own {
                Some(rule) => rule.is_ambiguous.then_some(
                    "several DestinationRules of this host compete, and Istio uses the oldest; \
                     merge them",
                ),
                None if !mesh.destinations.would_see_new_rule(from, callee) => Some(
                    "the caller's namespace gets other DestinationRules than the service's; add \
                     one for this host there",
                ),
                None => mesh.destinations.risk_of_adding(callee),
            };
            if let Some(reason) = refusal {
                self.plan.refuse(std::slice::from_ref(edge), traffic::is_written, reason);
            } else {
                let group = groups.entry(own.map(|rule| rule.layers[0]));
                group.or_insert((own, Vec::new())).1.push(edge.clone());
            }
        }
        groups.into_values().try_for_each(|(own, edges)| self.write_destination(own, &edges))
    }

    fn write_destination(
        &mut self,
        own: Option<&Destination>,
        edges: &[Edge],
    ) -> Result<(), BadInput> {
        let callee = &edges[0].callee;
        let destinations = &self.before.destinations;
        let manifests = &self.editor.manifests;
        let rule = own.or_else(|| destinations.at_home(callee));
        let modelled = self.before.traffic(rule, callee, manifests, &mut Vec::new())?;
        let nodes = rule.map(|rule| rule.nodes(&manifests.documents)).unwrap_or_default();
        let keeps_balancing = traffic::has_unmodelled_balancing(&nodes);
        if keeps_balancing {
            self.plan.refuse(edges, |key| key == BALANCING, KEEPS_BALANCING);
        }
        let is_written =
            |key: &str| traffic::is_written(key) && (key != BALANCING || !keeps_balancing);
        let mut values = self.plan.shared_values(edges, Extent::Changes, is_written);
        let layers = if let Some(own) = own {
            own.layers.clone()
        } else if values.is_empty() || !self.lacks(edges, traffic::is_written) {
            return Ok(());
        } else {
            let mut spec = vec![("host", self.editor.host(callee, &mut self.export).into())];
            spec.extend(destinations.inherited(callee, &manifests.documents));
            let kind = [&self.api_version(), "DestinationRule"];
            let (file, spec) = self.editor.add(kind, callee, Data::map(spec));
            // Where the files have rules, the baseline may hold what only other callers get.
            if destinations.general(callee).is_none() {
                values =
                    self.plan.shared_values(edges, Extent::Everything, is_written).with(&values);
            }
            let spec = self.editor.manifests.documents[file].node(spec);
            let layers = [spec].into_iter().chain(spec.list_at(&["subsets"])?);
            layers.map(|layer| (file, layer.id())).collect()
        };
        let documents = &mut self.editor.manifests.documents;
        traffic::write(documents, &layers, &modelled, &values, &mut self.export)
    }
}
