//! Envoy's conditions for a retry, which Istio passes on. Status codes count as conditions here.
//!
//! `5xx`, `gateway-error` and `reset` each include failed connections, resets and the timeout of an
//! attempt (`RetryStateImpl::wouldRetryFromReset`). `retry.errors` stands for status 500. An error
//! of gRPC has status 200, so there it stands for `internal`.

use hms_machine::protocol::Protocol;

use super::{Policy, note};
use crate::document::Node;
use crate::note::{Note, NoteKind};
use crate::settings::Value;

/// The parameters that the conditions decide.
pub(in crate::settings) const KEYS: [&str; 5] =
    ["retry.refusals", "retry.errors", "retry.resets", "retry.timeouts", UNAVAILABLE];
/// The parameter for status 503, which `retry.errors` includes.
pub(in crate::settings) const UNAVAILABLE: &str = "retry.unavailable";

const RESETS: [&str; 3] = ["5xx", "gateway-error", "reset"];
const ERROR_RESPONSES: [&str; 4] = ["500", "502", "503", "internal"];
const REFUSALS: [&str; 2] = ["connect-failure", "reset-before-request"];
/// What goes with the conditions above and needs no note.
const COMPANIONS: [&str; 4] =
    ["refused-stream", "retriable-status-codes", "unavailable", "cancelled"];

pub(in crate::settings) fn split(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|name| !name.is_empty()).map(str::to_owned).collect()
}

pub(in crate::settings) fn is_status_code(condition: &str) -> bool {
    condition.parse::<u16>().is_ok()
}

/// The conditions that retry an error, and those that retry only an unavailable callee.
fn by_status(protocol: Option<Protocol>) -> [&'static [&'static str]; 2] {
    match protocol {
        Some(Protocol::Grpc) => [&["internal"], &["unavailable"]],
        Some(Protocol::Http1 | Protocol::Http2 | Protocol::Tcp) | None => {
            [&["5xx", "500"], &["503", "gateway-error"]]
        }
    }
}

fn has_any(conditions: &[String], names: &[&str]) -> bool {
    conditions.iter().any(|condition| names.contains(&condition.as_str()))
}

/// States what the conditions retry. The timeout must be in the policy already, since a proxy
/// retries no timeout but its own.
pub(in crate::settings) fn read(
    conditions: &[String],
    protocol: Option<Protocol>,
    at: Node<'_>,
    policy: &mut Policy,
    notes: &mut Vec<Note>,
) {
    let resets = has_any(conditions, &RESETS);
    let [of_errors, of_unavailable] = by_status(protocol);
    let is_grpc = protocol == Some(Protocol::Grpc);
    let errors = has_any(conditions, of_errors);
    if has_any(conditions, of_unavailable) && (is_grpc || !errors) {
        policy.state(UNAVAILABLE, Value::Switch(true), at, notes);
    } else {
        policy.set(UNAVAILABLE, Value::Switch(false));
    }
    let refusals = resets || has_any(conditions, &REFUSALS);
    let timeouts = resets && policy.get("timeout").is_some();
    for (key, is_on) in KEYS.into_iter().zip([refusals, errors, resets, timeouts]) {
        policy.state(key, Value::Switch(is_on), at, notes);
    }
    let is_modelled = |name: &str| {
        [&["reset"], of_unavailable, &REFUSALS, &COMPANIONS].iter().any(|all| all.contains(&name))
    };
    let others = conditions.iter().filter(|name| !is_modelled(name));
    let others = Vec::from_iter(others.map(|name| name.escape_debug().to_string())).join(", ");
    if !others.is_empty() && !errors {
        let cause = if is_grpc {
            "an error of gRPC has HTTP status 200, and only `internal` and `unavailable` count"
        } else {
            "the callee is taken to speak HTTP, and to fail with status 500 or 503"
        };
        notes.push(note(
            NoteKind::Ignored,
            format!("retries of responses by {others}: {cause}"),
            at,
        ));
    }
}

/// The conditions with the fewest changes that make them retry what `target` does.
pub(in crate::settings) fn rewrite(
    old: &[String],
    target: &Policy,
    protocol: Option<Protocol>,
) -> Vec<String> {
    let resets = target.is_on("retry.resets") || target.is_on("retry.timeouts");
    let errors = target.is_on("retry.errors");
    let refusals = target.is_on("retry.refusals");
    let [of_errors, of_unavailable] = by_status(protocol);
    let is_grpc = protocol == Some(Protocol::Grpc);
    let drops_errors = !errors && has_any(old, of_errors);
    let mut new = Vec::new();
    let add = |conditions: &mut Vec<String>, names: &[&str]| {
        for name in names {
            if !has_any(conditions, &[name]) {
                conditions.push((*name).to_owned());
            }
        }
    };
    for condition in old {
        match condition.as_str() {
            "5xx" if !(errors || is_grpc) || !resets => {}
            "gateway-error" if !resets && is_grpc => {}
            "gateway-error" if !resets => add(&mut new, &["502", "503", "504"]),
            "reset" if !resets => {}
            name if drops_errors && ERROR_RESPONSES.contains(&name) => {}
            name if !refusals && REFUSALS.contains(&name) => {}
            name => add(&mut new, &[name]),
        }
    }
    if resets && !has_any(&new, &RESETS) {
        add(&mut new, &["reset"]);
    }
    if refusals && !resets && !has_any(&new, &REFUSALS) {
        add(&mut new, &["connect-failure", "refused-stream"]);
    }
    let adds_errors = errors && !has_any(&new, of_errors);
    if adds_errors {
        add(&mut new, if is_grpc { of_errors } else { &ERROR_RESPONSES[..3] });
    }
    // In gRPC, a server that refuses a call responds with UNAVAILABLE.
    let needs_unavailable = if is_grpc {
        target.is_on(UNAVAILABLE) || adds_errors || (refusals && old.is_empty())
    } else {
        target.is_on(UNAVAILABLE) && !errors
    };
    if needs_unavailable && !has_any(&new, of_unavailable) {
        add(&mut new, &of_unavailable[..1]);
    }
    // An empty list would mean Istio's default. A refused stream has not reached its server.
    if new.is_empty() {
        add(&mut new, &["refused-stream"]);
    }
    new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_that_include_too_much_are_spelled_out() {
        for (old, wanted, new) in [
            ("5xx,retriable-4xx", [true, true, true, true], "5xx,retriable-4xx"),
            ("5xx,retriable-4xx", [true, false, true, true], "retriable-4xx,reset"),
            ("5xx", [true, true, false, false], "connect-failure,refused-stream,500,502,503"),
            (
                "gateway-error,connect-failure",
                [true, false, false, false],
                "502,503,504,connect-failure",
            ),
            ("connect-failure,503", [true, false, true, true], "connect-failure,503,reset"),
            ("connect-failure", [false; 4], "refused-stream"),
        ] {
            let target = Policy::of(KEYS.into_iter().zip(wanted.map(Value::Switch)));
            assert_eq!(rewrite(&split(old), &target, None).join(","), new);
        }
    }
}
