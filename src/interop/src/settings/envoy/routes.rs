//! Timeouts and retries of Envoy's routes.

use std::sync::LazyLock;

use hms_machine::protocol::Protocol;
use hms_settings::Part::{EnvoyRetries, EnvoyRoute};

use super::list;
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::Note;
use crate::settings::Value;
use crate::settings::routing::{
    Dialect, Fields, Policy, choice, is_of_routes, lookup, millis, plain_retries, retry_on, select,
};

/// For reading, which takes both spellings.
pub(super) const ANY_CASE: Dialect = Dialect::Protobuf { is_camel_case: false };

static DEADLINE: Fields = LazyLock::new(|| select(EnvoyRoute, |_| true));
static RETRY_TIMES: Fields = LazyLock::new(|| select(EnvoyRetries, |_| true));
const BY_CODE: &str = "retriable-status-codes";

/// A route that states nothing. It does not retry; the conditions are those of a first policy.
pub(super) fn defaults() -> Policy {
    let conditions =
        retry_on::KEYS.into_iter().zip([true, false, false, false, false].map(Value::Switch));
    plain_retries().with(&Policy::of(conditions.chain([
        ("deadline", millis(15_000)),
        ("timeout", millis(15_000)),
        ("retry.attempts", Value::Integer(1)),
        ("retry.pause", millis(25)),
        ("retry.pause_max", millis(250)),
        ("retry.factor", Value::Real(2.0)),
        ("retry.jitter", Value::Real(1.0)),
        ("balancing.retry_target", choice("any")),
    ])))
}

/// The retry policy of a route, which replaces all of its virtual host's.
fn retry_policy<'a>(action: Node<'a>, host: Node<'a>) -> Result<Option<Node<'a>>, BadInput> {
    Ok(lookup(action, &["retry_policy"])?.or(lookup(host, &["retry_policy"])?))
}

/// The conditions of a policy, with the status codes that count.
fn conditions(retries: Node<'_>) -> Result<Vec<String>, BadInput> {
    let stated = lookup(retries, &["retry_on"])?.map(Node::text).transpose()?;
    let mut conditions = retry_on::split(stated.unwrap_or(""));
    if conditions.iter().any(|condition| condition == BY_CODE) {
        for code in list(retries, EnvoyRetries.field("retry.errors").path)? {
            conditions.push(code.count()?.to_string());
        }
    }
    Ok(conditions)
}

/// The policy of the `route` of a route in a virtual host.
pub(super) fn read(
    action: Node<'_>,
    host: Node<'_>,
    protocol: Option<Protocol>,
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = defaults();
    ANY_CASE.read(action, &DEADLINE, &mut policy, notes)?;
    policy.unset("timeout");
    if let Some(retries) = retry_policy(action, host)? {
        let (longest, others): (Vec<_>, Vec<_>) =
            RETRY_TIMES.iter().partition(|field| field.key == "retry.pause_max");
        ANY_CASE.read(retries, &others, &mut policy, notes)?;
        policy.derive_time("retry.pause_max", "retry.pause", 10);
        ANY_CASE.read(retries, &longest, &mut policy, notes)?;
        let conditions = conditions(retries)?;
        if !conditions.is_empty() {
            let stated = lookup(retries, EnvoyRetries.field("retry.attempts").path)?;
            let attempts = stated.map_or(Ok(1), Node::count)?.saturating_add(1);
            policy.state(
                "retry.attempts",
                Value::Integer(attempts),
                stated.unwrap_or(retries),
                notes,
            );
            retry_on::read(&conditions, protocol, retries, &mut policy, notes);
        }
        for predicate in list(retries, &["retry_host_predicate"])? {
            let name = predicate.get("name").and_then(Node::as_str);
            if name.is_some_and(|name| name.ends_with("previous_hosts")) {
                predicate.mark_all();
                policy.state("balancing.retry_target", choice("untried"), predicate, notes);
            }
        }
    }
    // Without a shorter one, an attempt has all the time of the route.
    let timeout = policy.time("timeout");
    let deadline = policy.time("deadline");
    if timeout.is_none() || (deadline.is_some() && timeout >= deadline) {
        policy.derive_time("timeout", "deadline", 1);
    }
    // So a timeout that is not stated leaves no time for a retry, and the two need not differ.
    if policy.is_on("retry.resets") && !policy.is_on("retry.timeouts") && deadline.is_some() {
        policy.set("retry.timeouts", Value::Switch(true));
    }
    Ok(policy)
}

pub(super) fn write(
    document: &mut Document,
    dialect: Dialect,
    [action, host]: [Id; 2],
    protocol: Option<Protocol>,
    changes: &Policy,
) -> Result<(), BadInput> {
    let read = |document: &Document| {
        read(document.node(action), document.node(host), protocol, &mut Vec::new())
    };
    let before = read(document)?;
    dialect.write(document, action, &DEADLINE, &before, &before.with(changes));
    let current = read(document)?;
    let mut target = current.with(changes);
    // Envoy ignores a timeout of an attempt that is not shorter than the route's.
    if let Some((timeout, deadline)) = target.time("timeout").zip(current.time("deadline")) {
        target.set("timeout", Value::Duration(timeout.min(deadline)));
    }
    if target.only(|key| is_of_routes(key) && key != "deadline").holds_in(&current) {
        return Ok(());
    }
    let inherited = retry_policy(document.node(action), document.node(host))?;
    let inherited = inherited.map_or(Data::map([]), Node::data);
    let retries = dialect.set(document, action, &["retry_policy"], inherited);
    let is_condition = |key: &str| key == "retry.attempts" || retry_on::KEYS.contains(&key);
    if !target.only(is_condition).holds_in(&current) {
        write_conditions(document, dialect, retries, protocol, &target)?;
        let is_stated =
            lookup(document.node(retries), EnvoyRetries.field("retry.attempts").path)?.is_some();
        if !is_stated || read(document)?.retries() != target.retries() {
            dialect.set(
                document,
                retries,
                EnvoyRetries.field("retry.attempts").path,
                target.retries(),
            );
        }
    }
    // Envoy rejects a longest backoff below the first.
    let has_longest =
        lookup(document.node(retries), EnvoyRetries.field("retry.pause_max").path)?.is_some();
    if has_longest && target.time("retry.pause") > target.time("retry.pause_max") {
        target.derive_time("retry.pause_max", "retry.pause", 1);
    }
    dialect.write(document, retries, &RETRY_TIMES, &current, &target);
    Ok(())
}

fn write_conditions(
    document: &mut Document,
    dialect: Dialect,
    retries: Id,
    protocol: Option<Protocol>,
    target: &Policy,
) -> Result<(), BadInput> {
    let old = conditions(document.node(retries))?;
    let new = retry_on::rewrite(&old, target, protocol);
    if new == old {
        return Ok(());
    }
    let (codes, mut names): (Vec<String>, Vec<String>) =
        new.into_iter().partition(|condition| retry_on::is_status_code(condition));
    names.retain(|name| name != BY_CODE);
    if !codes.is_empty() {
        names.push(BY_CODE.to_owned());
    }
    dialect.set(document, retries, &["retry_on"], names.join(","));
    if codes.is_empty() {
        dialect.remove(document, retries, EnvoyRetries.field("retry.errors").path);
    } else {
        let codes = Data::list(codes.into_iter().map(Data::Literal));
        dialect.set(document, retries, EnvoyRetries.field("retry.errors").path, codes);
    }
    Ok(())
}
