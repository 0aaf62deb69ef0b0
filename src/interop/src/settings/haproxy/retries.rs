//! Plans the `retry-on` of a backend, and the rule that limits it to some operations.
//!
//! A backend has one list of conditions, and a request gets all of them or only `conn-failure`. A
//! new rule lists what is retried, so that it also protects writes that no trace shows. The user's
//! own rules stay.

use hms_machine::protocol::{METHODS, Protocol, Wire};
use hms_machine::sorted::{SortedMap, SortedSet};

use super::backends::{Backend, CONDITIONS};
use super::exemptions::{method_of, path_criterion};
use crate::settings::proxy::{RESENDS, is_resend, switch_word};
use crate::settings::targets::Target;
use crate::settings::{Call, Export, Request, Value};

/// HAProxy keeps a request for a retry only if it is whole when it is first sent. The time is
/// generous, since a client that takes longer gets a 408.
pub(super) const WAIT_FOR_BODY: &str = "http-request wait-for-body time 60s";

/// What to write into a backend.
pub(super) struct Plan {
    /// The arguments of `retry-on`.
    pub(super) conditions: String,
    /// The lines of a new rule, with its ACLs.
    pub(super) rule: Vec<String>,
}

/// Keys of [`RESENDS`] that are on.
type Resends = SortedSet<&'static str>;

/// Takes the changes of conditions from the targets of one backend; `None` if none is written.
pub(super) fn plan(
    request: &Request<'_>,
    backend: &Backend<'_>,
    targets: &mut [Target<String>],
    export: &mut Export,
) -> Option<Plan> {
    reject_inert(backend, targets, export);
    if !targets.iter().any(|target| CONDITIONS.iter().any(|(key, _)| target.wants(key))) {
        return None;
    }
    let mut words = backend.options.conditions();
    let refusals = targets[0].take_switch("retry.refusals");
    let of_baseline = targets[0].switch_of_fragment(request, "retry.refusals");
    if let Some(on) = refusals.or(of_baseline) {
        switch_word(&mut words, "conn-failure", on);
    }
    let listed = CONDITIONS.iter().filter(|(key, word)| is_resend(key) && words.contains(word));
    let before: Resends = listed.map(|(key, _)| *key).collect();
    let has_operations = targets.iter().any(Target::is_operation);
    let mut parts = Vec::new();
    for target in targets.iter_mut().filter(|target| target.is_operation() == has_operations) {
        if !is_exempt(backend, target) {
            parts.push((take_resends(request, target, &before), target));
        }
    }
    let after: Resends = parts.iter().flat_map(|(resends, _)| resends).copied().collect();
    let mut retried = Vec::new();
    let mut spared = Vec::new();
    for (resends, target) in &mut parts {
        // A write loses the retries that it had, rather than get those meant for others.
        let writes = target.calls.iter().any(|call| call.is_write);
        if resends.is_empty() || (writes && *resends != after) {
            spared.extend(target.calls.iter().cloned());
            continue;
        }
        for key in after.difference(resends) {
            target.reject(key, "other operations of the backend need this condition", export);
        }
        retried.extend(target.calls.iter().cloned());
    }
    let is_first = before.is_empty() && words.iter().all(|word| *word == "conn-failure");
    let only_gets = retried.iter().all(|call| is_get(&call.wire));
    let mut rule = Vec::new();
    if !retried.is_empty() && (!spared.is_empty() || (is_first && only_gets)) {
        let Some(lines) = limiting_rule(backend, &retried, &spared) else {
            let reason = "no rule can tell the operations to retry from the others: each needs a \
                          `method` of its own, or a plain `path` that the backend does not rewrite";
            for (_, target) in &mut parts {
                RESENDS.iter().for_each(|key| target.reject(key, reason, export));
            }
            return refusals.map(|_| Plan { conditions: list(&words), rule });
        };
        rule = lines;
        export.remark(
            "`http-request disable-l7-retry unless` lists the requests that may be sent twice. \
             All others are retried only if the connection fails.",
        );
    }
    if !after.is_subset(&before) {
        remark_on_resends(backend, &retried, &rule, export);
    }
    for (key, word) in CONDITIONS.iter().filter(|(key, _)| is_resend(key) && !parts.is_empty()) {
        switch_word(&mut words, word, after.contains(key));
    }
    let stated = &backend.exemptions.rules;
    rule.retain(|new| {
        !stated.iter().any(|rule| !rule.is_conditional && rule.source.text[rule.span()] == *new)
    });
    Some(Plan { conditions: list(&words), rule })
}

fn list(words: &[&str]) -> String {
    if words.is_empty() { "none".to_owned() } else { words.join(" ") }
}

fn is_get(wire: &Wire) -> bool {
    matches!(method_of(wire), Some("GET" | "HEAD"))
}

fn is_exempt(backend: &Backend<'_>, target: &Target<String>) -> bool {
    target.calls.iter().all(|call| backend.exempts(&call.wire) == Some(true))
}

/// Rejects the changes that the backend's mode or rules keep from acting.
fn reject_inert(backend: &Backend<'_>, targets: &mut [Target<String>], export: &mut Export) {
    for target in targets {
        let is_exempt = is_exempt(backend, target);
        for (key, _) in CONDITIONS {
            let turns_on = target.wanted.get(key) == Some(&Value::Switch(true));
            if !backend.options.is_http {
                target.reject(key, "`retry-on` needs `mode http`", export);
            } else if is_exempt && is_resend(key) && turns_on {
                let reason = "`http-request disable-l7-retry` exempts these requests: change that \
                              rule if they may be sent twice";
                target.reject(key, reason, export);
            }
        }
    }
}

/// The conditions that a target is to have.
fn take_resends(request: &Request<'_>, target: &mut Target<String>, before: &Resends) -> Resends {
    let switches = target.take_conditions(request, RESENDS);
    let is_on = |(key, on): &(&str, Option<bool>)| on.unwrap_or(before.contains(key));
    RESENDS.into_iter().zip(switches).filter(is_on).map(|(key, _)| key).collect()
}

fn remark_on_resends(backend: &Backend<'_>, calls: &[Call], rule: &[String], export: &mut Export) {
    if rule.is_empty() && backend.first_exemption().is_none() {
        export.remark(
            "`retry-on` repeats requests that a server may have carried out. Exempt those that \
             must not be repeated: `http-request disable-l7-retry unless METH_GET`.",
        );
    }
    if let Some(line) = backend.first_exemption()
        && calls.iter().any(|call| backend.exempts(&call.wire).is_none())
    {
        export.remark(format!(
            "`disable-l7-retry` at {} may exempt requests that the simulation retries.",
            line.place()
        ));
    }
    if calls.iter().any(|call| may_have_body(&call.wire)) {
        export.remark(
            "HAProxy repeats only requests that fit one buffer (`tune.bufsize`, by default \
             16 kB), and whose body it has before it connects, as with `http-request \
             wait-for-body`. The simulation repeats the others too.",
        );
    }
}

/// Whether a request may be too large to be kept for a retry.
pub(super) fn may_have_body(wire: &Wire) -> bool {
    matches!(method_of(wire), None | Some("POST" | "PUT" | "PATCH"))
}

/// The lines that exempt all but `retried`; `None` if they would miss a write among `spared`.
fn limiting_rule(backend: &Backend<'_>, retried: &[Call], spared: &[Call]) -> Option<Vec<String>> {
    let spared_methods = SortedSet::from_iter(spared.iter().map(|call| method_of(&call.wire)));
    let is_free = |method| !spared_methods.contains(&None) && !spared_methods.contains(&method);
    let writes =
        SortedSet::from_iter(spared.iter().filter(|call| call.is_write).map(|call| &call.wire));
    let mut terms = SortedSet::new();
    let mut paths: SortedMap<Option<&str>, SortedSet<String>> = SortedMap::new();
    for wire in SortedSet::from_iter(retried.iter().map(|call| &call.wire)) {
        if is_get(wire) && is_free(Some("GET")) && is_free(Some("HEAD")) {
            terms.insert("METH_GET".to_owned());
            continue;
        }
        let method = method_of(wire).filter(|method| METHODS.contains(method));
        let path = wire.path.as_deref().filter(|_| !backend.exemptions.rewrites_paths);
        let criterion = path.and_then(path_criterion);
        let matched = Wire {
            method: method.map(str::to_owned),
            path: criterion.as_ref().and(wire.path.clone()),
            ..Wire::default()
        };
        if !writes.iter().all(|write| matched.is_distinct_from(write)) {
            return None;
        }
        match criterion {
            Some(criterion) => paths.entry(method).or_default().insert(criterion),
            None => terms.insert(format!("{{ method {} }}", method.filter(|_| is_get(wire))?)),
        };
    }
    // A line has at most 64 words, so each path gets its own.
    let mut lines = Vec::new();
    let mut with_body = Vec::new();
    for (method, criteria) in paths {
        let mut name = format!("retried_{}", method.unwrap_or("path").to_lowercase());
        while backend.exemptions.acls.contains_key(name.as_str()) {
            name.push('_');
        }
        lines.extend(criteria.iter().map(|criterion| format!("acl {name} {criterion}")));
        let term = method.map_or(name.clone(), |method| format!("{{ method {method} }} {name}"));
        // The body of a gRPC call may be a stream that does not end.
        let waits = |wire: &Wire| may_have_body(wire) && wire.protocol != Some(Protocol::Grpc);
        if retried.iter().any(|call| method_of(&call.wire) == method && waits(&call.wire)) {
            with_body.push(term.clone());
        }
        terms.insert(term);
    }
    let condition = Vec::from_iter(terms).join(" || ");
    lines.push(format!("http-request disable-l7-retry unless {condition}"));
    if !with_body.is_empty() {
        lines.push(format!("{WAIT_FOR_BODY} if {}", with_body.join(" || ")));
    }
    Some(lines)
}
