//! Writes the baseline: the user's settings as a stack file.

use hms_machine::Duration;
use hms_machine::sorted::SortedMap;

use super::join::Joined;
use super::text::{self, Toml, quoted};
use super::{Notes, direct};
use crate::settings::{self, Baseline, FOR_EVER, Scope, Setting, System, SystemSettings, Value};

/// The system of an import without settings. Its defaults have no timeout and retry no error, so
/// they leave the measured behaviour as it is, and a search has all usual settings to change.
const ASSUMED_SYSTEM: System = System::Istio;

/// `own_timeout` is that of the application, if the scenario has the same for every call.
pub(super) fn write(
    settings: &SystemSettings,
    own_timeout: Option<Duration>,
    joined: &Joined<'_>,
    direct_callees: &[&str],
    notes: &mut Notes,
) -> String {
    let mut out = Toml::default();
    out.comment("Your settings today, as `hms import` read them: the baseline of `hms evolve`.");
    out.comment("A value without a place is a default of its system.");
    out.set("version", 1);
    if settings.systems.is_empty() {
        notes.assumed(
            "the defaults of Istio on Kubernetes; import your manifests or proxy settings too",
        );
        out.set_with("extends", quoted(ASSUMED_SYSTEM.name()), "assumed");
    } else {
        let Baseline { extends, systems } = settings::baseline(settings);
        out.set("extends", one_or_list(&extends));
        out.set("system", one_or_list(&systems));
    }
    // The keys of the whole stack have no table, so they must stand first.
    let (whole, overrides): (Vec<_>, Vec<_>) =
        joined.scopes.iter().partition(|(scope, _)| *scope == Scope::Stack);
    let has_pool = joined.scopes.iter().any(|(_, settings)| {
        settings
            .get("connections.enabled")
            .is_some_and(|switch| switch.value == Value::Switch(true))
    });
    for (scope, settings) in whole {
        write_scope(&mut out, scope, settings, has_pool);
    }
    // Among equals the later table wins, which must be that of a client library.
    for callee in direct_callees {
        let values = direct::settings(callee, &settings.systems, joined);
        if !values.is_empty() {
            out.table("[[override]]", "");
            out.set_with("to", quoted(callee), "assumed: these calls pass no proxy");
            values.iter().for_each(|(key, stated)| out.set(key, value(stated)));
        }
    }
    let has_routes =
        settings.systems.iter().any(|system| matches!(system, System::Istio | System::GatewayApi));
    for (scope, settings) in overrides {
        // An override cannot take the timeout of a wider one away. So a route without one names
        // the application's, which it would have without that wider one.
        let own = settings.get("timeout").filter(|timeout| has_routes && is_absent(timeout));
        let own = own
            .zip(own_timeout)
            .map(|(none, time)| Setting { value: Value::Duration(time), ..(*none).clone() });
        let mut settings = settings.clone();
        settings.extend(own.as_ref().map(|timeout| ("timeout", timeout)));
        write_scope(&mut out, scope, &settings, has_pool);
    }
    out.0
}

/// Whether a timeout of an operation only stands for the lack of one.
fn is_absent(timeout: &Setting) -> bool {
    matches!(timeout.scope, Scope::Calls { operation: Some(_), .. })
        && timeout.place.is_none()
        && timeout.value == Value::Duration(FOR_EVER)
}

fn write_scope(
    out: &mut Toml,
    scope: &Scope,
    settings: &SortedMap<&str, &Setting>,
    has_pool: bool,
) {
    let selectors = match scope {
        Scope::Stack => Vec::new(),
        Scope::Service(name) => vec![("service", Some(name))],
        Scope::Calls { from, to, operation } => {
            vec![("from", from.as_ref()), ("to", to.as_ref()), ("operation", operation.as_ref())]
        }
    };
    if *scope != Scope::Stack {
        out.table("[[override]]", "");
    }
    for (key, name) in selectors {
        if let Some(name) = name {
            out.set(key, quoted(name));
        }
    }
    for (key, setting) in settings {
        // The default limits of a connection pool that no call has would only cause warnings.
        if key.starts_with("connections.") && setting.place.is_none() && !has_pool {
            continue;
        }
        match &setting.place {
            Some(place) => out.set_with(key, value(&setting.value), &place.to_string()),
            None => out.set(key, value(&setting.value)),
        }
    }
}

fn one_or_list(names: &[&str]) -> String {
    let names: Vec<String> = names.iter().map(|name| quoted(name)).collect();
    if let [only] = &names[..] { only.clone() } else { format!("[{}]", names.join(", ")) }
}

fn value(value: &Value) -> String {
    match value {
        Value::Switch(is_on) => is_on.to_string(),
        Value::Integer(count) => count.to_string(),
        Value::Real(real) => format!("{real:?}"),
        Value::Duration(time) => text::duration(*time),
        Value::Choice(name) => quoted(name),
    }
}
