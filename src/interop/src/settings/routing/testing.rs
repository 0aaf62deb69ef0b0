//! A small system, and the round trip of import, export and import for tests.

use std::fs;

use hms_machine::Duration;
use hms_machine::protocol::{ErrorStatus, Wire, method_and_path};

use super::{Policy, choice, millis, operations_of};
use crate::patch::unified_diff;
use crate::settings::{
    self, Call, Export, Request, Scope, Setting, System, SystemSettings, Value, istio, kubernetes,
    value_in,
};
use crate::source::Source;

pub(in crate::settings) const ON: Value = Value::Switch(true);
pub(in crate::settings) const OFF: Value = Value::Switch(false);

pub(in crate::settings) fn file(name: &str, text: &str) -> Source {
    Source { name: name.to_owned(), text: text.to_owned() }
}

/// Deployments and Services of `web`, which calls `cart` and `ads`; `ads` calls `cart` too.
pub(in crate::settings) fn shop() -> Source {
    let service = |(name, env): (&str, &str)| {
        format!(
            "---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: shop}}
spec:
  replicas: 2 # of {name}
  template:
    metadata: {{labels: {{run: {name}}}}}
    spec:
      containers:
      - name: server
        env: [{{name: PEERS, value: '{env}'}}]
        livenessProbe: {{grpc: {{port: 80}}}}
        readinessProbe:
          grpc: {{port: 80}}
          periodSeconds: 7
---
apiVersion: v1
kind: Service
metadata: {{name: {name}, namespace: shop}}
spec: {{selector: {{run: {name}}}, ports: [{{name: http, port: 7070}}]}}
"
        )
    };
    let services = [("web", "cart:7070,ads:7070"), ("cart", ""), ("ads", "cart:7070")];
    file("k8s/shop.yaml", &services.map(service).concat())
}

fn calls() -> Vec<Call> {
    let call = |(from, to): (&str, &str)| Call {
        wire: Default::default(),
        is_write: false,
        from: from.to_owned(),
        is_load: from == "users",
        to: to.to_owned(),
        operation: None,
        timeout: Some(Duration::from_secs(1)),
    };
    [("users", "web"), ("web", "cart"), ("web", "ads"), ("ads", "cart")].map(call).into()
}

/// Calls to operations of `cart`. Those that end in `pay` are writes.
pub(in crate::settings) fn cart_calls(from: &str, names: &[&str]) -> Vec<Call> {
    let call = |name: &&str| {
        let (method, path) = method_and_path(name);
        Call {
            from: from.to_owned(),
            is_load: from == "users",
            to: "cart".to_owned(),
            operation: Some((*name).to_owned()),
            timeout: Some(Duration::from_secs(1)),
            wire: Wire {
                method: method.map(str::to_owned),
                path: path.map(str::to_owned),
                ..Wire::default()
            },
            is_write: name.ends_with("pay"),
        }
    };
    names.iter().map(call).collect()
}

/// The scope of an operation of `cart`.
pub(in crate::settings) fn to_operation(from: Option<&str>, name: &str) -> Scope {
    Scope::Calls {
        from: from.map(str::to_owned),
        to: Some("cart".to_owned()),
        operation: Some(name.to_owned()),
    }
}

pub(in crate::settings) fn between(from: &str, to: &str) -> Scope {
    Scope::Calls { from: Some(from.to_owned()), to: Some(to.to_owned()), operation: None }
}

pub(in crate::settings) fn changes(scope: &Scope, values: &[(&str, Value)]) -> Vec<Setting> {
    Policy::of(values.iter().cloned()).settings(scope, &Policy::default())
}

/// The value that an import states for a scope.
pub(in crate::settings) fn stated(
    found: &SystemSettings,
    scope: &Scope,
    key: &str,
) -> Option<Value> {
    value_in(&for_users(&found.settings), scope, key).cloned()
}

/// Settings in which the clients outside have the name of the load.
fn for_users(settings: &[Setting]) -> Vec<Setting> {
    let mut settings = settings.to_vec();
    for setting in &mut settings {
        if let Scope::Calls { from: Some(from), .. } = &mut setting.scope
            && from == Scope::CLIENTS
        {
            "users".clone_into(from);
        }
    }
    settings
}

pub(in crate::settings) fn has_note(found: &SystemSettings, text: &str) -> bool {
    found.notes.iter().any(|note| note.text.contains(text))
}

/// The settings of files on top of the built-in stack of a system.
pub(in crate::settings) fn import(
    system: System,
    files: &[Source],
    calls: &[Call],
) -> Vec<Setting> {
    let mut preset = kubernetes::default_probes();
    if system == System::Istio {
        preset = preset.with(&istio::defaults());
    }
    let mut settings = preset.settings(&Scope::Stack, &Policy::default());
    let found = settings::read_for(files, operations_of(calls)).unwrap();
    settings.extend(for_users(&found.settings));
    for service in found.services {
        let replicas = service.replicas.map(|count| ("replicas", Value::Integer(count)));
        settings.extend(changes(&Scope::Service(service.name), replicas.as_slice()));
    }
    settings
}

/// An export, and the files once it is applied.
pub(in crate::settings) struct Trip {
    pub(in crate::settings) export: Export,
    pub(in crate::settings) files: Vec<Source>,
}

impl Trip {
    /// The added and removed lines.
    pub(in crate::settings) fn changed_lines(&self) -> String {
        let diff = unified_diff(&self.export.files);
        let is_change = |line: &&str| {
            line.starts_with(['+', '-']) && !line.starts_with("+++ ") && !line.starts_with("--- ")
        };
        diff.split_inclusive('\n').filter(is_change).collect()
    }

    /// The keys of the changes that were not written, with the reasons.
    pub(in crate::settings) fn rejected(&self) -> Vec<String> {
        let unsupported = self.export.unsupported.iter();
        unsupported.map(|each| format!("{}: {}", each.setting.key, each.reason)).collect()
    }
}

pub(in crate::settings) fn export(
    system: System,
    baseline: &[Setting],
    files: &[Source],
    changes: &[Setting],
    calls: &[Call],
) -> Trip {
    let request = Request { changes, baseline, services: &[], calls, files };
    let export = settings::export(system, &request).unwrap();
    let mut files = files.to_vec();
    for changed in &export.files {
        match files.iter_mut().find(|file| file.name == changed.name) {
            Some(old) => old.text.clone_from(&changed.after),
            None => files.push(file(&changed.name, &changed.after)),
        }
    }
    Trip { export, files }
}

/// Patches files, and checks that a second import finds what the export says applies.
pub(in crate::settings) fn patch(system: System, files: &[Source], changes: &[Setting]) -> Trip {
    patch_calls(system, files, changes, &calls())
}

pub(in crate::settings) fn patch_calls(
    system: System,
    files: &[Source],
    changes: &[Setting],
    calls: &[Call],
) -> Trip {
    let baseline = import(system, files, calls);
    let trip = export(system, &baseline, files, changes, calls);
    let promised = [&baseline[..], &trip.export.applied].concat();
    let again = import(system, &trip.files, calls);
    let mut keys: Vec<&str> = promised.iter().chain(&again).map(|setting| &*setting.key).collect();
    keys.sort_unstable();
    keys.dedup();
    for scope in calls.iter().flat_map(|call| [call.scope(), Scope::Service(call.to.clone())]) {
        // Retries of errors include those of status 503.
        let retries_errors = value_in(&again, &scope, "retry.errors") == Some(&ON);
        for key in keys.iter().filter(|key| **key != "retry.unavailable" || !retries_errors) {
            let found = value_in(&again, &scope, key);
            let promised = value_in(&promised, &scope, key);
            assert_eq!(
                found,
                promised,
                "{key} of {scope:?} after {changes:?}\n{}",
                trip.changed_lines()
            );
        }
    }
    trip
}

/// Exports a fragment for the system that the files describe.
pub(in crate::settings) fn fragment(system: System, files: &[Source], changes: &[Setting]) -> Trip {
    export(system, &import(system, files, &[]), &[], changes, &calls())
}

/// Checks that changes are written as they are, as a patch and as a fragment.
pub(in crate::settings) fn assert_exact(system: System, files: &[Source], changes: &[Setting]) {
    let patch = patch(system, files, changes);
    let fragment = fragment(system, files, changes);
    for trip in [&patch, &fragment] {
        assert!(trip.rejected().is_empty(), "{changes:?}: {:?}", trip.rejected());
        assert_eq!(trip.export.applied[..changes.len()], *changes);
    }
    let baseline = import(system, files, &[]);
    let found = import(system, &fragment.files, &[]);
    for change in changes {
        for scope in calls().iter().map(Call::scope).filter(|scope| change.scope.covers(scope)) {
            let value = value_in(baseline.iter().chain(changes), &scope, &change.key);
            // An override of the baseline with more selectors hides a change.
            if value.is_some_and(|value| std::ptr::eq(value, &change.value)) {
                assert_eq!(
                    value_in(&found, &scope, &change.key),
                    value,
                    "{}",
                    fragment.changed_lines()
                );
            }
        }
    }
}

/// A value of each setting of a route that a search may change, with what it sets too.
pub(in crate::settings) fn route_catalog() -> Vec<Vec<(&'static str, Value)>> {
    let retries = ("retry.attempts", Value::Integer(4));
    vec![
        vec![("timeout", millis(150))],
        vec![("deadline", millis(20_000))],
        vec![("retry.attempts", Value::Integer(1))],
        vec![("retry.attempts", Value::Integer(5))],
        vec![retries.clone(), ("retry.pause", millis(250))],
        vec![retries.clone(), ("retry.errors", ON)],
        vec![retries.clone(), ("retry.errors", OFF)],
        vec![retries.clone(), ("retry.timeouts", ON), ("retry.resets", ON)],
        vec![retries, ("retry.timeouts", OFF), ("retry.resets", OFF)],
    ]
}

/// The same for the settings of all calls to a service.
pub(in crate::settings) fn callee_catalog() -> Vec<Vec<(&'static str, Value)>> {
    let outlier = ("outlier.enabled", ON);
    vec![
        vec![("retry_budget.enabled", ON), ("retry_budget.share", Value::Real(0.05))],
        vec![("retry_budget.enabled", ON), ("retry_budget.share", Value::Real(0.2))],
        vec![("balancing.choice", choice("random"))],
        vec![("balancing.choice", choice("round_robin"))],
        vec![("balancing.choice", choice("power_of_two"))],
        vec![outlier.clone(), ("outlier.consecutive", Value::Integer(5))],
        vec![outlier.clone(), ("outlier.ejected_share", Value::Real(0.34))],
        vec![outlier.clone(), ("outlier.ejection", millis(3_000))],
        vec![outlier, ("outlier.interval", millis(2_000))],
        vec![("outlier.enabled", OFF)],
        vec![("connections.enabled", ON), ("connections.per_service", Value::Integer(16))],
        vec![("connections.enabled", ON), ("connections.queue", Value::Integer(4))],
        vec![("bulkhead.enabled", ON), ("bulkhead.caller", Value::Integer(64))],
    ]
}

/// The files of settings in folders of real systems.
pub(in crate::settings) fn real_files(folders: &[&str]) -> Vec<Source> {
    let mut files = Vec::new();
    for folder in folders {
        let entries = fs::read_dir(crate::published::path(folder)).unwrap();
        for entry in entries.map(Result::unwrap) {
            let name = format!("{folder}/{}", entry.file_name().display());
            files.push(file(&name, &fs::read_to_string(entry.path()).unwrap()));
        }
    }
    // The schemas beside the examples are large, and have no settings.
    files.retain(|file| settings::recognize(file) && !file.text.contains("openAPIV3Schema"));
    files.sort_by(|file, other| file.name.cmp(&other.name));
    files
}

/// Changes many settings of the calls to some services in real files, with the checks of [`patch`].
pub(in crate::settings) fn patch_real(
    system: System,
    files: &[Source],
    calls: &[(Option<&str>, &str)],
) -> Trip {
    let values = [
        ("timeout", millis(150)),
        ("deadline", millis(1_500)),
        ("retry.attempts", Value::Integer(5)),
        ("retry.pause", millis(50)),
        ("retry.errors", ON),
        ("retry_budget.enabled", ON),
        ("retry_budget.share", Value::Real(0.1)),
        ("outlier.enabled", ON),
        ("outlier.consecutive", Value::Integer(2)),
        ("balancing.choice", choice("round_robin")),
    ];
    let mut all = Vec::new();
    let mut scenario = Vec::new();
    for (from, to) in calls {
        let is_load = from.is_none();
        let from = from.unwrap_or("users").to_owned();
        let to = (*to).to_owned();
        all.extend(changes(&Scope::calls_to(&to), &values));
        all.extend(changes(&between(&from, &to), &[("timeout", millis(400))]));
        let wire = Wire { error_status: Some(ErrorStatus::Internal), ..Wire::default() };
        scenario.push(Call { from, is_load, to, wire, ..Call::default() });
    }
    patch_calls(system, files, &all, &scenario)
}
