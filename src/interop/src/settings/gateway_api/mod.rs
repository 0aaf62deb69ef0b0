//! The Kubernetes Gateway API: timeouts and retries of HTTPRoutes.
//!
//! The settings apply on top of the stack `kubernetes`. What the API leaves to implementations is
//! assumed: no timeout, one retry for a `retry` without `attempts`, and a backoff of 25 ms.

mod matches;
#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use hms_machine::protocol::Protocol;
use hms_machine::sorted::SortedSet;
use hms_settings::Part::HttpRoute;

use super::kubernetes::{Editor, Manifests};
use super::names::Names;
use super::routing::{
    Dialect, Extent, Fields, Hop, Known, NO_GATEWAY_ROUTE, Plan, Policy, Rule, Rules,
    USERS_IN_MESH, branches, counted, is_of_routes, millis, note, operations_of, plain_retries,
    retry_on, select,
};
use super::{Export, Request, Scope, System, SystemSettings, Value, istio};
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};

const GROUP: &str = "gateway.networking.k8s.io";
const DIALECT: Dialect = Dialect::Kubernetes;
static TIMEOUTS: Fields = LazyLock::new(|| select(HttpRoute, |field| field.path[0] != "retry"));
static BACKOFF: Fields = LazyLock::new(|| select(HttpRoute, |field| field.path[0] == "retry"));
/// The codes that every implementation can retry. An error response of the simulator is the first.
const ERROR_CODES: [u32; 4] = [500, 502, 503, 504];

fn is_written(key: &str) -> bool {
    key == retry_on::UNAVAILABLE || HttpRoute.fields().any(|field| field.key == key)
}

/// A rule that states nothing. The conditions are those that a `retry` would have, and its backoff
/// is a least time.
fn defaults() -> Policy {
    let conditions =
        retry_on::KEYS.into_iter().zip([true, false, true, false, false].map(Value::Switch));
    plain_retries().with(&Policy::of(conditions.chain([
        ("retry.attempts", Value::Integer(1)),
        ("retry.pause", millis(25)),
        ("retry.pause_max", millis(25)),
        ("retry.factor", Value::Real(1.0)),
        ("retry.jitter", Value::Real(0.0)),
    ])))
}

/// Istio keeps its default retries for a rule that states none.
fn unstated(has_istio: bool) -> Policy {
    if has_istio { istio::route_defaults() } else { defaults() }
}

pub(super) fn read(manifests: &Manifests, found: &mut SystemSettings) -> Result<(), BadInput> {
    let has_istio = found.systems.contains(&System::Istio);
    let inherited = unstated(has_istio);
    let known = manifests.known(&found.operations);
    let rules = read_rules(manifests, has_istio, known, &mut found.notes)?;
    let services = rules.callees().count();
    if services == 0 {
        return Ok(());
    }
    found.systems.push(System::GatewayApi);
    if !has_istio {
        found.settings.extend(inherited.settings(&Scope::Stack, &Policy::default()));
        let text = "a gateway has no timeout and no retry that its routes do not state".to_owned();
        found.notes.push(Note::new(NoteKind::Assumed, text, None));
    }
    let first = found.settings.len();
    rules.report(&inherited, found);
    rules.known.drop_obstructed(System::GatewayApi, first, found);
    found.routed.extend(rules.callees().map(str::to_owned));
    let text = format!("Gateway API: routes to {}", counted(services, "service"));
    found.notes.push(Note::new(NoteKind::Read, text, None));
    Ok(())
}

fn read_rules(
    manifests: &Manifests,
    has_istio: bool,
    known: Known,
    notes: &mut Vec<Note>,
) -> Result<Rules, BadInput> {
    let mut rules = Rules::new(unstated(has_istio), known);
    for route in manifests.objects()?.iter().filter(|object| object.is(GROUP, "HTTPRoute")) {
        let parents = route.node.list_at(&["spec", "parentRefs"])?;
        let is_service =
            |parent: &Node<'_>| parent.get("kind").and_then(Node::as_str) == Some("Service");
        let Some(list) = route.node.at(&["spec", "rules"]) else { continue };
        for rule in route.node.list_at(&["spec", "rules"])? {
            let mut callees = SortedSet::new();
            for backend in rule.list_at(&["backendRefs"])? {
                let text = |key| backend.find(&[key])?.map(Node::text).transpose();
                let namespace = text("namespace")?.or(route.namespace);
                callees.extend(
                    text("name")?.map(|name| manifests.directory.service_at(name, namespace)),
                );
            }
            let protocol = rules.protocol(&callees);
            let rule = Rule {
                file: route.file,
                id: rule.id(),
                list: list.id(),
                place: rule.place(),
                at_gateway: parents.is_empty() || !parents.iter().all(is_service),
                in_mesh: parents.iter().any(is_service),
                callers: None,
                inherited: None,
                conditions: matches::read(rule)?,
                protocol,
                policy: read_rule(rule, has_istio, protocol, notes)?,
            };
            rules.add(callees, &rule);
        }
    }
    Ok(rules)
}

fn codes(rule: Node<'_>) -> Result<Vec<u32>, BadInput> {
    rule.list_at(HttpRoute.field("retry.errors").path)?.into_iter().map(Node::count).collect()
}

fn read_rule(
    rule: Node<'_>,
    has_istio: bool,
    protocol: Option<Protocol>,
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = unstated(has_istio);
    policy.set(retry_on::UNAVAILABLE, Value::Switch(has_istio && protocol == Some(Protocol::Grpc)));
    DIALECT.read(rule, &TIMEOUTS, &mut policy, notes)?;
    let Some(retry) = rule.get("retry") else { return Ok(policy) };
    let attempts = retry.mapping()?.get("attempts");
    if attempts.is_none() && !has_istio {
        notes.push(note(NoteKind::Assumed, "one retry, since `attempts` is not stated", retry));
    }
    let count = attempts.map_or(Ok(policy.retries().max(1)), Node::count)?.saturating_add(1);
    policy.state("retry.attempts", Value::Integer(count), attempts.unwrap_or(retry), notes);
    if DIALECT.read(rule, &BACKOFF, &mut policy, notes)?.is_some() {
        policy.derive_time("retry.pause_max", "retry.pause", if has_istio { 10 } else { 1 });
    }
    // The API asks for retries of resets and timeouts, which Istio leaves out (`convertHTTPRoute`).
    let mut conditions = retry_on::split(if has_istio { istio::DEFAULT_RETRY_ON } else { "reset" });
    conditions.extend(codes(rule)?.iter().map(u32::to_string));
    retry_on::read(&conditions, protocol, retry, &mut policy, notes);
    Ok(policy)
}

fn write_rule(
    document: &mut Document,
    rule: Id,
    has_istio: bool,
    protocol: Option<Protocol>,
    changes: &Policy,
) -> Result<(), BadInput> {
    let current = read_rule(document.node(rule), has_istio, protocol, &mut Vec::new())?;
    let mut target = current.with(changes);
    // The API rejects a backendRequest that is longer than the request.
    if let Some((timeout, deadline)) = target.time("timeout").zip(target.time("deadline")) {
        target.set("timeout", Value::Duration(timeout.min(deadline)));
    }
    DIALECT.write(document, rule, &TIMEOUTS, &current, &target);
    if target.retries() == 0 {
        if current.retries() > 0 && has_istio {
            document.set(rule, &["retry"], Data::map([("attempts", 0.into())]));
        } else if current.retries() > 0 {
            document.remove(rule, &["retry"]);
        }
        return Ok(());
    }
    if target.retries() != current.retries() {
        document.set(rule, HttpRoute.field("retry.attempts").path, target.retries());
    }
    DIALECT.write(document, rule, &BACKOFF, &current, &target);
    let differs = |key| target.is_on(key) != current.is_on(key);
    if protocol != Some(Protocol::Grpc)
        && (differs("retry.errors") || differs(retry_on::UNAVAILABLE))
    {
        let mut codes = codes(document.node(rule))?;
        codes.retain(|code| !ERROR_CODES.contains(code));
        if target.is_on("retry.errors") {
            codes.extend(ERROR_CODES);
        } else if target.is_on(retry_on::UNAVAILABLE) {
            codes.push(503);
        }
        if codes.is_empty() {
            document.remove(rule, HttpRoute.field("retry.errors").path);
        } else {
            document.set(rule, HttpRoute.field("retry.errors").path, Data::list(codes));
        }
    }
    Ok(())
}

pub(super) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let mut editor = Editor::open(request, System::GatewayApi)?;
    let has_istio = istio::is_used(&editor.manifests.objects()?);
    let known = editor.manifests.known(&operations_of(request.calls));
    let mut before = read_rules(&editor.manifests, has_istio, known, &mut Vec::new())?;
    let hosts = Names::new(before.callees());
    let mut plan = Plan::new(request, System::GatewayApi, &before.known, |service| {
        editor.name_in_files(service, &hosts)
    });
    editor.manifests.keep_users_outside(plan.by_callee().into_keys(), &mut before);
    let mut export = Export::default();
    for (callee, hops) in plan.by_callee() {
        if has_istio {
            let reason =
                "Istio retries neither timeouts nor resets for an HTTPRoute; use a VirtualService";
            plan.refuse(&hops, |key| matches!(key, "retry.timeouts" | "retry.resets"), reason);
        }
        let protocol = before.known.protocol(&callee);
        let rules = before.to(&callee);
        let has_gateway = before.has_gateway(&callee) || before.known.outside.contains(&callee);
        let has_shared_rule = rules.iter().any(|rule| rule.at_gateway && rule.in_mesh);
        let (modelled, others) = before.split_modelled(&callee);
        let (outside, inside): (Vec<Hop>, Vec<Hop>) = hops
            .into_iter()
            .partition(|hop| has_shared_rule || (has_gateway && hop.caller.is_none()));
        for (hops, in_mesh) in [(outside, false), (inside, true)] {
            let is_met = |rule: &&Rule| has_shared_rule || rule.in_mesh == in_mesh;
            let mut targets: Vec<(usize, Id)> =
                modelled.iter().copied().filter(is_met).map(|rule| (rule.file, rule.id)).collect();
            let extent = if targets.is_empty() { Extent::Everything } else { Extent::Changes };
            let retries_timeouts = !has_istio
                && plan.shared_values(&hops, Extent::Changes, |_| true).is_on("retry.timeouts");
            if plan.shared_values(&hops, Extent::Changes, is_written).is_empty()
                && !retries_timeouts
                && !plan.changes_operations(&hops)
            {
                continue;
            }
            let mut values = plan.shared_values(&hops, extent, is_written);
            if retries_timeouts {
                plan.add_stated_timeout(&hops, &mut values);
            }
            if targets.is_empty() {
                if let Some(reason) = risk_of_adding(&editor.manifests, &callee, in_mesh) {
                    plan.refuse(&hops, is_of_routes, reason);
                    continue;
                }
                targets.push(add_route(&mut editor, &callee, in_mesh, &mut export));
            }
            if in_mesh && hops.iter().any(|hop| hop.caller.is_none()) {
                export.remark(USERS_IN_MESH);
            }
            for rule in others.iter().copied().filter(is_met) {
                rule.remark_unchanged(&mut export);
            }
            for (file, rule) in targets {
                write_rule(
                    &mut editor.manifests.documents[file],
                    rule,
                    has_istio,
                    protocol,
                    &values,
                )?;
            }
        }
    }
    let general = read_rules(&editor.manifests, has_istio, before.known.clone(), &mut Vec::new())?;
    write_branches(&mut editor.manifests, has_istio, &general, &mut plan, &mut export)?;
    let after = read_rules(&editor.manifests, has_istio, general.known, &mut Vec::new())?;
    let read = |hop: &Hop| [&before, &after].map(|rules| rules.policy_of(hop).clone());
    plan.report("the Gateway API", read, &mut export);
    if export.applied.iter().any(|setting| setting.key.starts_with("retry.")) {
        export.remark(
            "`retry` is in the experimental channel of the Gateway API. Check that your \
             implementation has it, and that it retries resets and timeouts; Istio does not.",
        );
    }
    for note in istio::differences(&editor.manifests.objects()?) {
        export.remark(format!("Note that {}.", note.text));
    }
    editor.finish(request, export)
}

/// Why a service gets no new HTTPRoute.
fn risk_of_adding(manifests: &Manifests, callee: &str, in_mesh: bool) -> Option<&'static str> {
    if manifests.directory.host(callee).is_some_and(|host| host.is_opaque) {
        Some("the Service has no port for HTTP or gRPC")
    } else if in_mesh {
        manifests.has_mesh_route(callee).then_some(
            "a new HTTPRoute would displace the object that routes this host today; change that \
             one by hand",
        )
    } else {
        // A new route of a gateway would expose the service, so only a fragment has one.
        manifests.directory.find(callee).and(Some(NO_GATEWAY_ROUTE))
    }
}

/// Adds the rules of single operations.
fn write_branches(
    manifests: &mut Manifests,
    has_istio: bool,
    rules: &Rules,
    plan: &mut Plan<'_>,
    export: &mut Export,
) -> Result<(), BadInput> {
    let objects = manifests.objects()?;
    let mut allowed = Vec::new();
    for branch in branches(plan, rules, false, export) {
        match matches::refusal(&branch, &objects)? {
            Some(reason) if !branch.is_whole() => plan.refuse(&branch.calls, is_of_routes, &reason),
            _ => allowed.push(branch),
        }
    }
    for branch in allowed {
        let rule = branch.rule;
        let mut values = branch.values.only(is_written);
        if branch.values.is_on("retry.timeouts") && !has_istio {
            plan.add_stated_timeout(&branch.calls, &mut values);
        }
        let document = &mut manifests.documents[rule.file];
        let id = if branch.is_whole() || values.is_empty() {
            rule.id
        } else if document.node(rule.list).items().count() < matches::RULES_MAX {
            matches::copy(document, &branch)
        } else {
            plan.refuse(
                &branch.calls,
                is_of_routes,
                "the HTTPRoute has no room for a rule; split it",
            );
            continue;
        };
        write_rule(document, id, has_istio, rule.protocol, &values)?;
    }
    Ok(())
}

/// Adds an HTTPRoute that sends all requests to a service, and returns its document and its rule.
fn add_route(editor: &mut Editor, callee: &str, in_mesh: bool, export: &mut Export) -> (usize, Id) {
    let name = editor.host(callee, export);
    let port = editor.manifests.directory.host(callee).and_then(|host| host.http_port);
    if port.is_none() {
        export.remark("Where the files have no port of a service, its new HTTPRoute says 80.");
    }
    let backend = [("name", Data::from(name)), ("port", port.unwrap_or(80).into())];
    let parent = if in_mesh {
        export.remark(
            "An HTTPRoute whose parent is a Service needs a mesh that implements the Gateway API.",
        );
        Data::map(
            [("group", "".into()), ("kind", "Service".into())].into_iter().chain(backend.clone()),
        )
    } else {
        export.remark("Put the name of your Gateway into the parentRefs of the new HTTPRoute.");
        Data::map([("name", "gateway".into())])
    };
    let spec = Data::map([("parentRefs", Data::list([parent]))]);
    let (file, spec) = editor.add([&format!("{GROUP}/v1"), "HTTPRoute"], callee, spec);
    let document = &mut editor.manifests.documents[file];
    let rules = document.set(spec, &["rules"], Data::Null);
    let rule = Data::map([("backendRefs", Data::list([Data::map(backend)]))]);
    (file, document.insert(rules, 0, rule))
}
