//! Load balancing, ejection, health checks, limits and endpoints of Envoy's clusters.

use std::net::IpAddr;
use std::sync::LazyLock;

use hms_machine::protocol::Protocol;
use hms_machine::sorted::SortedSet;
use hms_settings::Part::{EnvoyCheck, EnvoyCluster, EnvoyThresholds};

use super::list;
use super::routes::ANY_CASE;
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::routing::{
    Dialect, Fields, Policy, Section, choice, has_unmodelled_choice, ignore, lookup, millis, note,
    select,
};
use crate::settings::{DeclaredService, Value};

const EJECTION: &str = "outlier_detection";

static FIELDS: Fields = LazyLock::new(|| select(EnvoyCluster, |field| field.path[0] != EJECTION));
static OUTLIER: LazyLock<Section> =
    LazyLock::new(|| Section::of_block(EnvoyCluster, "outlier.enabled", EJECTION));
static REQUESTS: Fields =
    LazyLock::new(|| select(EnvoyThresholds, |field| field.key.starts_with("bulkhead.")));
static CONNECTIONS: LazyLock<Section> =
    LazyLock::new(|| Section::of_component(EnvoyThresholds, "connections.enabled"));
static BUDGET: Fields =
    LazyLock::new(|| select(EnvoyThresholds, |field| field.path[0] == "retry_budget"));
static MAX_RETRIES: Fields =
    LazyLock::new(|| select(EnvoyThresholds, |field| field.path[0] == "max_retries"));
static HEALTH_CHECK: Fields = LazyLock::new(|| select(EnvoyCheck, |_| true));

/// A `max_retries` from which it counts as no limit.
const UNLIMITED_RETRIES: u32 = 1_000;

fn is_limit(key: &str) -> bool {
    CONNECTIONS.has(key)
        || key == "retry_budget.enabled"
        || REQUESTS.iter().chain(BUDGET.iter()).any(|field| field.key == key)
}

/// Whether an export writes a parameter into a cluster.
pub(super) fn is_written(key: &str) -> bool {
    is_limit(key) || OUTLIER.has(key) || FIELDS.iter().any(|field| field.key == key)
}

/// A cluster that states nothing.
pub(super) fn defaults() -> Policy {
    let on = Value::Switch(true);
    let off = Value::Switch(false);
    Policy::of([
        ("connect_timeout", millis(5_000)),
        ("balancing.choice", choice("round_robin")),
        ("balancing.panic", Value::Real(0.5)),
        ("balancing.fail_open", off.clone()),
        ("bulkhead.enabled", on.clone()),
        ("bulkhead.caller", Value::Integer(1_024)),
        // These two cannot bind before the limit of requests does, unless a cluster lowers them.
        ("connections.enabled", off.clone()),
        ("connections.per_service", Value::Integer(1_024)),
        ("connections.queue", Value::Integer(1_024)),
        // `max_retries` allows three retries at a time: a budget without a share.
        ("retry_budget.enabled", on.clone()),
        ("retry_budget.always", on.clone()),
        ("retry_budget.kind", choice("concurrent")),
        ("retry_budget.share", Value::Real(0.0)),
        ("retry_budget.retries_least", Value::Integer(3)),
        ("outlier.enabled", off.clone()),
        ("outlier.consecutive", Value::Integer(5)),
        ("outlier.refusals", on.clone()),
        ("outlier.interval", millis(10_000)),
        ("outlier.ejection", millis(30_000)),
        ("outlier.ejection_max", millis(300_000)),
        ("outlier.ejected_share", Value::Real(0.1)),
        ("outlier.by_success_rate", on),
        ("outlier.success_hosts", Value::Integer(5)),
        ("outlier.success_volume", Value::Integer(100)),
        ("outlier.success_margin", Value::Real(0.0)),
        ("outlier.by_latency", off.clone()),
        ("outlier.probes", Value::Integer(0)),
        ("outlier.keep_one", off),
    ])
}

/// The thresholds for requests of the default priority.
fn thresholds(cluster: Node<'_>) -> Result<Option<Node<'_>>, BadInput> {
    let is_default = |limits: &Node<'_>| {
        limits
            .get("priority")
            .and_then(Node::as_str)
            .is_none_or(|name| name.eq_ignore_ascii_case("default"))
    };
    Ok(list(cluster, &["circuit_breakers", "thresholds"])?.into_iter().find(is_default))
}

pub(super) fn read(cluster: Node<'_>, notes: &mut Vec<Note>) -> Result<Policy, BadInput> {
    let mut policy = defaults();
    ANY_CASE.read(cluster, &FIELDS, &mut policy, notes)?;
    // Protobuf leaves a value of zero out.
    if let Some(panic) = lookup(cluster, &EnvoyCluster.field("balancing.panic").path[..2])?
        && panic.get("value").is_none()
    {
        policy.state("balancing.panic", Value::Real(0.0), panic, notes);
    }
    if let Some(custom) = lookup(cluster, &["load_balancing_policy"])? {
        notes.push(ignore("`load_balancing_policy` is not modelled", custom));
    }
    ANY_CASE.read_section(cluster, &OUTLIER, &mut policy, notes)?;
    if let Some(percent) = lookup(cluster, &[EJECTION, "enforcing_success_rate"])? {
        policy.state(
            "outlier.by_success_rate",
            Value::Switch(percent.count()? > 0),
            percent,
            notes,
        );
    }
    if let Some(check) = list(cluster, &["health_checks"])?.first() {
        policy.state("active_check.enabled", Value::Switch(true), *check, notes);
        ANY_CASE.read(*check, &HEALTH_CHECK, &mut policy, notes)?;
    }
    let Some(limits) = thresholds(cluster)? else { return Ok(policy) };
    ANY_CASE.read(limits, &REQUESTS, &mut policy, notes)?;
    ANY_CASE.read_section(limits, &CONNECTIONS, &mut policy, notes)?;
    if let Some(budget) = lookup(limits, &["retry_budget"])? {
        policy.state("retry_budget.share", Value::Real(0.2), budget, notes);
        ANY_CASE.read(limits, &BUDGET, &mut policy, notes)?;
    } else if let Some(most) = lookup(limits, &["max_retries"])?
        && most.count()? >= UNLIMITED_RETRIES
    {
        policy.state("retry_budget.enabled", Value::Switch(false), most, notes);
    } else {
        ANY_CASE.read(limits, &MAX_RETRIES, &mut policy, notes)?;
    }
    Ok(policy)
}

/// Whether a cluster has a policy that the model lacks, such as a hash ring.
pub(super) fn has_unmodelled_balancing(cluster: Node<'_>) -> Result<bool, BadInput> {
    let is_custom = lookup(cluster, &["load_balancing_policy"])?.is_some();
    Ok(is_custom || has_unmodelled_choice(EnvoyCluster.field("balancing.choice"), cluster))
}

pub(super) fn write(
    document: &mut Document,
    dialect: Dialect,
    cluster: Id,
    changes: &Policy,
) -> Result<(), BadInput> {
    let current = read(document.node(cluster), &mut Vec::new())?;
    let target = current.with(changes);
    dialect.write(document, cluster, &FIELDS, &current, &target);
    dialect.write_section(document, cluster, &OUTLIER, &current, &target);
    if target.only(is_limit).holds_in(&current) {
        return Ok(());
    }
    let limits = match thresholds(document.node(cluster))?.map(Node::id) {
        Some(limits) => limits,
        None => {
            let path = ["circuit_breakers", "thresholds"];
            let others =
                Data::list(list(document.node(cluster), &path)?.into_iter().map(Node::data));
            let all = dialect.set(document, cluster, &path, others);
            document.insert(all, 0, Data::map([]))
        }
    };
    dialect.write(document, limits, &REQUESTS, &current, &target);
    dialect.write_section(document, limits, &CONNECTIONS, &current, &target);
    if target.only(|key| key.starts_with("retry_budget.")).holds_in(&current) {
        return Ok(());
    }
    if !target.is_on("retry_budget.enabled") {
        dialect.remove(document, limits, &["retry_budget"]);
        dialect.set(document, limits, &["max_retries"], UNLIMITED_RETRIES);
    } else if target.get("retry_budget.share") == Some(&Value::Real(0.0)) {
        dialect.remove(document, limits, &["retry_budget"]);
        dialect.write(document, limits, &MAX_RETRIES, &Policy::default(), &target);
    } else {
        let has_budget = lookup(document.node(limits), &["retry_budget"])?.is_some();
        dialect.write(
            document,
            limits,
            &BUDGET,
            &if has_budget { current } else { defaults() },
            &target,
        );
    }
    Ok(())
}

/// What a cluster's options or its health checks say that its endpoints speak.
fn read_protocol(cluster: Node<'_>) -> Result<Option<Protocol>, BadInput> {
    for check in list(cluster, &["health_checks"])? {
        if lookup(check, &["grpc_health_check"])?.is_some() {
            return Ok(Some(Protocol::Grpc));
        }
    }
    let explicit = [
        "typed_extension_protocol_options",
        "envoy.extensions.upstreams.http.v3.HttpProtocolOptions",
        "explicit_http_config",
    ];
    let options = lookup(cluster, &explicit)?.unwrap_or(cluster);
    let http1 = lookup(options, &["http_protocol_options"])?.and(Some(Protocol::Http1));
    Ok(lookup(options, &["http2_protocol_options"])?.and(Some(Protocol::Http2)).or(http1))
}

/// The service behind a cluster. One host name may stand for any number of replicas.
pub(super) fn read_service(
    name: &str,
    cluster: Node<'_>,
    notes: &mut Vec<Note>,
) -> Result<DeclaredService, BadInput> {
    let mut addresses = list(cluster, &["hosts"])?;
    for locality in list(cluster, &["load_assignment", "endpoints"])? {
        if lookup(locality, &["priority"])?.map_or(Ok(0), Node::count)? > 0 {
            notes.push(ignore("endpoints of a lower priority", locality));
            continue;
        }
        for endpoint in list(locality, &["lb_endpoints"])? {
            addresses.extend(lookup(endpoint, &["endpoint", "address"])?);
        }
    }
    let mut host_names = SortedSet::new();
    let mut ports = SortedSet::new();
    for address in &addresses {
        let port = lookup(*address, &["socket_address", "port_value"])?.and_then(Node::as_str);
        ports.extend(port.and_then(|port| port.parse::<u16>().ok()));
        let host = lookup(*address, &["socket_address", "address"])?.and_then(Node::as_str);
        host_names.extend(host.filter(|host| host.parse::<IpAddr>().is_err()));
    }
    let is_countable = addresses.len() > 1 || (addresses.len() == 1 && host_names.is_empty());
    let is_name = |host: &&str| {
        *host != name
            && *host != "localhost"
            && host.chars().all(|letter| letter.is_ascii_alphanumeric() || "-._".contains(letter))
    };
    let alias = host_names.first().copied().filter(|_| host_names.len() == 1).filter(is_name);
    let checks = list(cluster, &["health_checks"])?;
    let mut connecting = Vec::new();
    for check in &checks {
        // One that waits for a response notices a hang.
        connecting.extend(
            lookup(*check, &["tcp_health_check"])?
                .filter(|tcp_check| tcp_check.get("receive").is_none()),
        );
    }
    if let Some(check) = connecting.first().filter(|_| connecting.len() < checks.len()) {
        let text = "this `tcp_health_check` sends a request, as the cluster's other check does";
        notes.push(note(NoteKind::Assumed, text, *check));
    }
    Ok(DeclaredService {
        protocol: read_protocol(cluster)?,
        checks_only_connect: !checks.is_empty() && connecting.len() == checks.len(),
        name: name.to_owned(),
        aliases: alias.map(str::to_owned).into_iter().collect(),
        backend_ports: Some(ports),
        replicas: u32::try_from(addresses.len()).ok().filter(|_| is_countable),
        is_entry: true,
        ..DeclaredService::default()
    })
}
