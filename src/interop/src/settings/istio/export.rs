//! Decides which routes and DestinationRules get the changes, and adds those that are missing.
//!
//! New outlier detection turns locality failover off, unless you configure locality. A host's own
//! rule is not merged with a wildcard one, so a change of all calls is repeated in each. Routes can
//! differ between the services that call; DestinationRules cannot.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::{Destination, GROUP, Mesh, differences, routes, traffic};
use crate::document::{Data, Id};
use crate::error::BadInput;
use crate::settings::kubernetes::{Editor, Labels, Manifests};
use crate::settings::names::Names;
use crate::settings::routing::{
    BALANCING, Branch, Condition, Extent, Hop, KEEPS_BALANCING, Known, NO_GATEWAY_ROUTE, Plan,
    Policy, Rule, Rules, USERS_IN_MESH, branches, is_of_routes, operations_of,
};
use crate::settings::{Export, Request, System, Value};

/// Why a VirtualService of a canary gets no further route.
const KEEPS_CANARY: &str = "it needs a further route, which would break the canary of an Argo \
    Rollout; add that route by hand, and name both under `routes` of the Rollout";

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let editor = Editor::open(request, System::Istio)?;
    let known = editor.manifests.known(&operations_of(request.calls));
    let mut before = Mesh::read(&editor.manifests, known, &mut Vec::new())?;
    let hosts = Names::new(before.rules.callees().chain(before.destinations.services()));
    let plan = Plan::new(request, System::Istio, &before.rules.known, |service| {
        editor.name_in_files(service, &hosts)
    });
    editor.manifests.keep_users_outside(plan.by_callee().into_keys(), &mut before.rules);
    let read_again = |editor: &Editor| {
        Mesh::read(&editor.manifests, before.rules.known.clone(), &mut Vec::new())
    };
    let old_traffic = read_traffic(&before, &plan, &editor.manifests)?;
    let is_fragment = request.files.is_empty();
    let mut writer = Writer {
        canaries: routes::canary_lists(&editor.manifests.objects()?),
        editor,
        plan,
        before: &before,
        traffic: &old_traffic,
        is_fragment,
        export: Export::default(),
    };
    for (callee, hops) in writer.plan.by_callee() {
        writer.write_routes(&callee, &hops)?;
        writer.write_traffic_policy(&callee, &hops)?;
    }
    let general = read_again(&writer.editor)?;
    let joined = routes::joined_lists(&writer.editor.manifests.objects()?)?;
    for branch in branches(&mut writer.plan, &general.rules, true, &mut writer.export) {
        let rule = branch.rule;
        if rule.at_gateway && rule.is_catch_all() && joined.contains(&(rule.file, rule.list)) {
            let reason = "a route for the operation could take requests from another \
                VirtualService of the gateway's host; merge them";
            writer.plan.refuse(&branch.calls, is_of_routes, reason);
        } else {
            writer.write_branch(&branch)?;
        }
    }
    let Writer { editor, plan, mut export, .. } = writer;
    let after = read_again(&editor)?;
    let new_traffic = read_traffic(&after, &plan, &editor.manifests)?;
    let read = |hop: &Hop| {
        [(&before, &old_traffic), (&after, &new_traffic)]
            .map(|(mesh, traffic)| mesh.rules.policy_of(hop).with(&traffic[&hop.ends()]))
    };
    plan.report("Istio", read, &mut export);
    add_remarks(&mut export);
    for note in differences(&editor.manifests.objects()?) {
        export.remark(format!("Note that {}.", note.text));
    }
    editor.finish(request, export)
}

/// The traffic policy of each pair of caller and callee.
type Traffic = SortedMap<(Option<String>, String), Policy>;

fn read_traffic(mesh: &Mesh, plan: &Plan<'_>, manifests: &Manifests) -> Result<Traffic, BadInput> {
    let mut all = Traffic::new();
    for hop in plan.by_callee().values().flatten() {
        let rule = mesh.destination(hop, manifests);
        let mut policy = mesh.traffic(rule, &hop.callee, manifests, &mut Vec::new())?;
        let layers = rule.map(|rule| rule.nodes(&manifests.documents)).unwrap_or_default();
        if traffic::has_unmodelled_balancing(&layers) {
            policy.unset(BALANCING);
        }
        all.insert(hop.ends(), policy);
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
            has(&["connections.per_service", "connections.queue", "bulkhead.caller"]),
            "Each sidecar counts its limits for itself, and so does each gateway pod. The callee's \
             sidecar applies them to all its callers together, also to those outside the mesh. \
             Check them again when the number of pods changes.",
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
    /// The lists of routes that must get no further one.
    canaries: SortedSet<(usize, Id)>,
    export: Export,
}

impl Writer<'_> {
    /// Whether the files lack a change of these keys. A fragment stands for files that do.
    fn lacks(&self, hops: &[Hop], keys: fn(&str) -> bool) -> bool {
        hops.iter().flat_map(|hop| self.plan.calls(hop)).any(|hop| {
            let changes = self.plan.values(hop, Extent::Changes).only(keys);
            let current = self.before.rules.policy_of(hop).with(&self.traffic[&hop.ends()]);
            !changes.is_empty() && (self.is_fragment || !changes.holds_in(&current))
        })
    }

    fn api_version(&self) -> String {
        self.before.api_version.clone().unwrap_or_else(|| format!("{GROUP}/v1"))
    }

    /// A sidecar retries no timeout but its own, so it gets the one that the scenario states.
    fn for_route(&self, hops: &[Hop], values: &Policy) -> Policy {
        let mut values = values.only(is_of_routes);
        if values.is_on("retry.timeouts") {
            self.plan.add_stated_timeout(hops, &mut values);
        }
        values
    }

    fn write_route(&mut self, rule: &Rule, values: &Policy) -> Result<(), BadInput> {
        routes::write(&mut self.editor.manifests.documents[rule.file], rule.id, rule, values)
    }

    fn write_routes(&mut self, callee: &str, hops: &[Hop]) -> Result<(), BadInput> {
        if !self.plan.changes(hops, is_of_routes) {
            return Ok(());
        }
        let existing = &self.before.rules;
        let (mut clients, mut in_mesh): (Vec<Hop>, Vec<Hop>) =
            hops.iter().cloned().partition(|hop| hop.caller.is_none());
        let of_clients = self.plan.shared_values(&clients, Extent::Changes, is_of_routes);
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
        if existing.known.outside.contains(callee) || existing.has_gateway(callee) {
            if at_gateway.is_empty() {
                self.add_gateway_route(callee, &clients)?;
            }
            if at_gateway.iter().all(|rule| !rule.in_mesh) {
                clients.clear();
            }
        } else if self.plan.changes(&clients, is_of_routes) {
            self.export.remark(USERS_IN_MESH);
        }
        in_mesh.extend(clients.clone());
        if self.editor.manifests.directory.host(callee).is_some_and(|host| host.is_opaque) {
            let reason = "the ports of the Service are not declared as HTTP or gRPC, so Istio \
                 applies no route; name them `http` or `grpc` if they are";
            self.plan.refuse(&in_mesh, is_of_routes, reason);
            return Ok(());
        }
        let mut rules = existing;
        let mut extent = Extent::Changes;
        let added;
        if !existing.to(callee).iter().any(|rule| rule.in_mesh) {
            if self.editor.manifests.has_mesh_route(callee) {
                let reason = "a new VirtualService would displace the object that routes this \
                    host today; change that one by hand";
                self.plan.refuse(&in_mesh, is_of_routes, reason);
                return Ok(());
            }
            if !self.lacks(&in_mesh, is_of_routes) {
                return Ok(());
            }
            added = self.add_virtual_service(callee, None);
            (rules, extent) = (&added, Extent::Everything);
        }
        let general = if clients.is_empty() {
            self.for_route(hops, &self.plan.general_values(&hops[0], extent))
        } else {
            let shared = self.plan.shared_values(&clients, extent, is_of_routes);
            self.for_route(&clients, &shared)
        };
        // The copies for single callers start from the routes as they were.
        for hop in &in_mesh {
            self.write_own_routes(hop, rules, extent, &general)?;
        }
        for rule in rules.split_modelled(callee).0.into_iter().filter(|rule| rule.in_mesh) {
            let values = match &rule.callers {
                None => general.clone(),
                Some(callers) => {
                    let is_named =
                        |hop: &&Hop| callers.iter().any(|name| Some(name) == hop.caller.as_ref());
                    let named: Vec<Hop> = hops.iter().filter(is_named).cloned().collect();
                    let shared = self.plan.shared_values(&named, extent, is_of_routes);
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
        hop: &Hop,
        rules: &Rules,
        extent: Extent,
        general: &Policy,
    ) -> Result<(), BadInput> {
        let hops = std::slice::from_ref(hop);
        let own = self.for_route(hops, &self.plan.values(hop, extent));
        let Some(caller) = hop.caller.as_deref().filter(|_| !own.same_values(general)) else {
            return Ok(());
        };
        let Some(labels) = self.labels(caller, hops) else { return Ok(()) };
        let modelled = rules.policy(Some(caller), &hop.callee);
        let mut own_conditions = Vec::new();
        for rule in rules.met_by(Some(caller), &hop.callee) {
            let document = &mut self.editor.manifests.documents[rule.file];
            let conditions = routes::request_conditions(document.node(rule.id));
            if rule.callers.is_some() {
                own_conditions.push(conditions);
            } else if !own_conditions.contains(&conditions)
                && !routes::selects_pods(document.node(rule.id))
            {
                if self.canaries.contains(&(rule.file, rule.list)) {
                    self.plan.refuse(hops, is_of_routes, KEEPS_CANARY);
                } else if rule.policy.same_values(modelled) {
                    let copy = routes::copy_for(document, rule, caller, &labels);
                    routes::write(document, copy, rule, &own)?;
                } else if !own.is_empty() {
                    rule.remark_unchanged(&mut self.export);
                }
            }
            if rule.is_catch_all() {
                break;
            }
        }
        Ok(())
    }

    /// The labels that select a caller. Without any, the changes of its hops are refused.
    fn labels(&mut self, caller: &str, hops: &[Hop]) -> Option<Labels> {
        let directory = &self.editor.manifests.directory;
        if !directory.has_pods(caller) {
            self.export.remark(
                "Where the files have no workload of a caller, check that its pods have the label \
                 in sourceLabels.",
            );
            return Some(Labels::from([("app".to_owned(), caller.to_owned())]));
        }
        let labels = directory.labels(caller);
        if labels.is_none() {
            self.plan.refuse(hops, is_of_routes, "no label selects only the caller's pods");
        }
        labels
    }

    fn write_branch(&mut self, branch: &Branch<'_>) -> Result<(), BadInput> {
        let rule = branch.rule;
        let values = self.for_route(&branch.calls, &branch.values);
        if branch.is_whole() {
            return self.write_route(rule, &values);
        }
        if self.canaries.contains(&(rule.file, rule.list)) {
            self.plan.refuse(&branch.calls, is_of_routes, KEEPS_CANARY);
            return Ok(());
        }
        let mut paths = branch.conditions.iter().filter_map(|narrowed| narrowed.path.as_ref());
        if rule.inherited.is_some() && paths.any(|path| path.literal().is_none()) {
            let reason = "the path needs a regular expression, which Istio may drop from a \
                delegate; add its route to the root VirtualService";
            self.plan.refuse(&branch.calls, is_of_routes, reason);
            return Ok(());
        }
        let labels = match &branch.caller {
            Some(caller) => self.labels(caller, &branch.calls),
            None => Some(Labels::new()),
        };
        let Some(labels) = labels else { return Ok(()) };
        let document = &mut self.editor.manifests.documents[rule.file];
        if !labels.is_empty() && routes::selects_pods(document.node(rule.id)) {
            let reason = "its route selects several callers; give this one a route of its own";
            self.plan.refuse(&branch.calls, is_of_routes, reason);
            return Ok(());
        }
        let copy = routes::copy_branch(document, branch, &labels);
        routes::write(document, copy, rule, &values)
    }

    /// Gives a fragment the route of a gateway. A patch cannot know its hosts and paths.
    fn add_gateway_route(&mut self, callee: &str, clients: &[Hop]) -> Result<(), BadInput> {
        if !self.is_fragment || !self.plan.changes(clients, is_of_routes) {
            self.plan.refuse(clients, is_of_routes, NO_GATEWAY_ROUTE);
            return Ok(());
        }
        self.export.remark(
            "The routes under `gateways: [your-gateway]` belong in the VirtualService of your \
             gateway. Users who pass no gateway of Istio do not get them.",
        );
        let added = self.add_virtual_service(callee, Some("your-gateway"));
        let values = self.plan.shared_values(clients, Extent::Everything, is_of_routes);
        self.write_route(&added.to(callee)[0], &self.for_route(clients, &values))
    }

    /// Adds a VirtualService that routes as Istio does without one, and returns its route.
    fn add_virtual_service(&mut self, callee: &str, gateway: Option<&str>) -> Rules {
        let host = self.editor.host(callee, &mut self.export);
        let destination = Data::map([("destination", Data::map([("host", host.as_str().into())]))]);
        let gateways = gateway.map(|name| ("gateways", Data::list([name])));
        let spec = Data::map([("hosts", Data::list([host]))].into_iter().chain(gateways));
        let (file, spec) = self.editor.add([&self.api_version(), "VirtualService"], callee, spec);
        let document = &mut self.editor.manifests.documents[file];
        let list = document.set(spec, &["http"], Data::Null);
        let id = document.insert(list, 0, Data::map([("route", Data::list([destination]))]));
        let rule = Rule {
            file,
            id,
            list,
            place: document.node(id).place(),
            at_gateway: gateway.is_some(),
            in_mesh: gateway.is_none(),
            callers: None,
            inherited: None,
            conditions: vec![Condition::default()],
            protocol: self.before.rules.known.protocol(callee),
            policy: routes::defaults(),
        };
        let mut rules = Rules::new(routes::defaults(), Known::default());
        rules.add([callee.to_owned()].into(), &rule);
        rules
    }

    /// Edits the rules of a service that its callers get, and adds one for the other callers.
    fn write_traffic_policy(&mut self, callee: &str, hops: &[Hop]) -> Result<(), BadInput> {
        let mesh = self.before;
        let mut groups = SortedMap::new();
        for hop in hops {
            let manifests = &self.editor.manifests;
            let own = mesh.destination(hop, manifests).filter(|rule| !rule.is_wildcard);
            let from = mesh.namespace(hop, manifests);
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
                self.plan.refuse(std::slice::from_ref(hop), traffic::is_written, reason);
            } else {
                let group = groups.entry(own.map(|rule| rule.layers[0]));
                group.or_insert((own, Vec::new())).1.push(hop.clone());
            }
        }
        groups.into_values().try_for_each(|(rule, hops)| self.write_destination(rule, &hops))
    }

    fn write_destination(
        &mut self,
        own: Option<&Destination>,
        hops: &[Hop],
    ) -> Result<(), BadInput> {
        let callee = &hops[0].callee;
        let destinations = &self.before.destinations;
        let manifests = &self.editor.manifests;
        let rule = own.or_else(|| destinations.at_home(callee));
        let modelled = self.before.traffic(rule, callee, manifests, &mut Vec::new())?;
        let nodes = rule.map(|rule| rule.nodes(&manifests.documents)).unwrap_or_default();
        let keeps_balancing = traffic::has_unmodelled_balancing(&nodes);
        if keeps_balancing {
            self.plan.refuse(hops, |key| key == BALANCING, KEEPS_BALANCING);
        }
        let keeps_locality = self.before.has_locality
            || traffic::has_locality(&nodes)
            || manifests.directory.host(callee).is_some_and(|host| host.has_locality);
        if keeps_locality {
            let reason = "the files have locality settings or outlier detection of their own, \
                which this would override";
            self.plan.refuse(hops, |key| key == traffic::LOCALITY, reason);
        }
        let is_written = |key: &str| match key {
            BALANCING => !keeps_balancing,
            traffic::LOCALITY => !keeps_locality,
            _ => traffic::is_written(key),
        };
        let mut values = self.plan.shared_values(hops, Extent::Changes, is_written);
        // Outlier detection switches locality failover on, which would end the even spread.
        let ejected = self.plan.values(&hops[0], Extent::Baseline).is_on("outlier.enabled");
        if values.is_on("outlier.enabled") && !ejected && !keeps_locality {
            values = Policy::of([(traffic::LOCALITY, Value::Switch(false))]).with(&values);
        }
        let layers = if let Some(own) = own {
            own.layers.clone()
        } else if values.is_empty() || !self.lacks(hops, traffic::is_written) {
            return Ok(());
        } else {
            let mut spec = vec![("host", self.editor.host(callee, &mut self.export).into())];
            spec.extend(destinations.inherited(callee, &manifests.documents));
            let kind = [&self.api_version(), "DestinationRule"];
            let (file, spec) = self.editor.add(kind, callee, Data::map(spec));
            // Where the files have rules, the baseline may hold what only other callers get.
            if destinations.general(callee).is_none() {
                // A patch adds no mechanism that neither the files nor the changes have.
                let is_changed = |key: &str| {
                    values
                        .iter()
                        .any(|(changed, _)| changed.split('.').next() == key.split('.').next())
                };
                let baseline = self.plan.shared_values(hops, Extent::Everything, is_written);
                values = baseline.only(|key| self.is_fragment || is_changed(key)).with(&values);
            }
            let spec = self.editor.manifests.documents[file].node(spec);
            let layers = [spec].into_iter().chain(spec.list_at(&["subsets"])?);
            layers.map(|layer| (file, layer.id())).collect()
        };
        let documents = &mut self.editor.manifests.documents;
        traffic::write(documents, &layers, &modelled, &values, &mut self.export)
    }
}
