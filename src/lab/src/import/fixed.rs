//! Finds what no export could write into the imported files, such as another way of balancing where
//! they have session affinity. The scenario says so with `fixed`, since the search sees no files.
//!
//! It tries one export of each kind of change, so the exporters alone decide what they can write.

use hms_inputs::Inputs;
use hms_interop::note::{Note, NoteKind};
use hms_interop::scenario::Import;
use hms_interop::settings::{self, Call, Request, Scope, Setting, System, Unsupported, Value};
use hms_interop::source::Source;
use hms_machine::Duration;
use hms_machine::protocol::operation_of;
use hms_machine::sorted::SortedMap;
use hms_scenario::model::Fixed;
use hms_settings::Key;

use crate::translation::Translation;

/// Sample changes for the calls to one service.
type Sample = fn(System, &Request<'_>, &[&Call]) -> Vec<Setting>;

/// Each value of `fixed`, the setting that stands for it, and the changes to try.
const KINDS: [(&str, &str, Sample); 3] = [
    ("all", Key::ConnectTimeout.name(), of_any_backend),
    ("balancing", Key::BalancingChoice.name(), other_balancing),
    ("retries", Key::RetryErrors.name(), retries_of_reads),
];

/// Adds `fixed` to the services and operations that need it, and a note with the reason. Returns whether any does.
pub(super) fn mark(texts: &mut Import, inputs: &Inputs, system: System, files: &[Source]) -> bool {
    let translation = Translation::new(inputs);
    let unchanged = translation.request(&[], files);
    let mut fixed: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for (kind, key, sample) in KINDS {
        // Another system may carry the calls that this one does not.
        if kind == "all"
            && System::all_named(&inputs.stack().systems)
                .into_iter()
                .filter(|system| *system != System::Kubernetes)
                .count()
                > 1
        {
            continue;
        }
        for (service, reason) in rejected(system, unchanged, key, sample) {
            if fixed.get(service).is_some_and(|kinds| kinds.contains(&"all")) {
                continue;
            }
            let what = if kind == "all" { "settings" } else { kind };
            let heading = format!("the search keeps the {what} of calls to {service} (`fixed`)");
            texts.notes.extend(Note::listing(NoteKind::Read, &heading, [reason]));
            fixed.entry(service).or_default().push(kind);
        }
    }
    let services = inputs.scenario().services.iter().enumerate();
    let mut keys = Vec::from_iter(services.filter_map(|(index, service)| {
        let mut kinds = fixed.get(service.name.as_str())?.clone();
        kinds.extend(service.fixed.contains(&Fixed::Replicas).then_some("replicas"));
        Some((format!("service[{index}].fixed"), format!("{kinds:?}")))
    }));
    keys.extend(fixed_reads(texts, inputs, system, unchanged, &fixed));
    if keys.is_empty() {
        return false;
    }
    texts.scenario = hms_scenario::apply_overrides(&texts.scenario, &keys)
        .expect("the scenario is valid, and has these services");
    true
}

/// The keys that mark the reads which cannot get the retries that others of their service can.
fn fixed_reads(
    texts: &mut Import,
    inputs: &Inputs,
    system: System,
    unchanged: Request<'_>,
    fixed: &SortedMap<&str, Vec<&str>>,
) -> Vec<(String, String)> {
    let key = Key::RetryErrors.name();
    let is_open = |to: &str| fixed.get(to).is_none_or(|kinds| kinds[..] == ["balancing"]);
    let mut by_callee = callees(system, unchanged, key);
    by_callee.retain(|to, _| is_open(to));
    let changes = by_callee.values().flat_map(|calls| retries_of_reads(system, &unchanged, calls));
    let changes = Vec::from_iter(changes);
    let export = settings::export(system, &Request { changes: &changes, ..unchanged });

    let mut keys = Vec::new();
    for Unsupported { setting, reason } in export.into_iter().flat_map(|export| export.unsupported)
    {
        let Scope::Calls { to: Some(to), operation: Some(name), .. } = &setting.scope else {
            continue;
        };
        let mut services = inputs.scenario().services.iter().enumerate();
        let Some((index, service)) = services.find(|(_, service)| service.name == *to) else {
            continue;
        };
        let kinds = service.operations.iter().enumerate();
        for (at, _) in
            kinds.filter(|(_, kind)| setting.key == key && operation_of(&kind.name) == name)
        {
            keys.push((
                format!("service[{index}].operation[{at}].fixed"),
                r#"["retries"]"#.to_owned(),
            ));
        }
        let heading = format!("the search keeps the retries of {to} {name} (`fixed`)");
        texts.notes.extend(Note::listing(
            NoteKind::Read,
            &heading,
            (setting.key == key).then_some(reason),
        ));
    }
    keys
}

/// The calls on which a key can act, by their callees.
fn callees<'a>(
    system: System,
    unchanged: Request<'a>,
    key: &str,
) -> SortedMap<&'a str, Vec<&'a Call>> {
    let mut by_callee: SortedMap<&str, Vec<&Call>> = SortedMap::new();
    for call in unchanged.calls {
        if call.wire.obstacle(system.name(), key).is_none() {
            by_callee.entry(&call.to).or_default().push(call);
        }
    }
    by_callee
}

/// The services for none of whose calls a change of `key` is written, each with a reason.
fn rejected<'a>(
    system: System,
    unchanged: Request<'a>,
    key: &str,
    sample: Sample,
) -> Vec<(&'a str, String)> {
    let mut by_callee = callees(system, unchanged, key);
    let changes = by_callee.values().flat_map(|calls| sample(system, &unchanged, calls));
    let changes = Vec::from_iter(changes);
    // Files that cannot be patched at all still get a fragment.
    let Ok(export) = settings::export(system, &Request { changes: &changes, ..unchanged }) else {
        return Vec::new();
    };
    let mut take_callee = |setting: &Setting| match &setting.scope {
        Scope::Calls { to: Some(to), .. } if setting.key == key => {
            by_callee.remove_entry(to.as_str()).map(|(name, _)| name)
        }
        Scope::Calls { .. } | Scope::Service(_) | Scope::Stack => None,
    };
    for written in &export.applied {
        take_callee(written);
    }
    let rejections = export.unsupported.into_iter();
    rejections
        .filter_map(|rejection| Some((take_callee(&rejection.setting)?, rejection.reason)))
        .collect()
}

fn change(scope: Scope, key: &str, value: Value) -> Setting {
    Setting { scope, key: key.to_owned(), value, place: None }
}

/// A proxy can take this change wherever it has the service at all.
fn of_any_backend(system: System, _: &Request<'_>, calls: &[&Call]) -> Vec<Setting> {
    let lists_backends = matches!(system, System::Haproxy | System::Nginx | System::Envoy);
    let time = Value::Duration(Duration::from_millis(123));
    let scope = Scope::calls_to(&calls[0].to);
    Vec::from_iter(lists_backends.then(|| change(scope, Key::ConnectTimeout.name(), time)))
}

fn other_balancing(system: System, request: &Request<'_>, calls: &[&Call]) -> Vec<Setting> {
    let choices: &[&str] = match system {
        System::Istio | System::Envoy | System::Haproxy | System::Nginx => {
            &["round_robin", "power_of_two"]
        }
        System::Grpc => &["round_robin"],
        System::Kubernetes | System::GatewayApi | System::Resilience4j => &[],
    };
    let present = request.before(&calls[0].scope(), Key::BalancingChoice.name());
    let mut choices = choices.iter().map(|name| Value::Choice((*name).to_owned()));
    let other = choices.find(|choice| Some(choice) != present);
    Vec::from_iter(
        other.map(|choice| {
            change(Scope::calls_to(&calls[0].to), Key::BalancingChoice.name(), choice)
        }),
    )
}

fn retries_of_reads(system: System, request: &Request<'_>, calls: &[&Call]) -> Vec<Setting> {
    // It has no routes for reads, and the search knows what it repeats.
    if system == System::Resilience4j {
        return Vec::new();
    }
    let (writes, reads): (Vec<&Call>, Vec<&Call>) = calls.iter().partition(|call| call.is_write);
    let mut changes = Vec::new();
    for read in reads {
        if !writes.iter().all(|write| read.wire.is_distinct_from(&write.wire)) {
            continue;
        }
        let operation = read.operation.clone().filter(|_| !writes.is_empty());
        let scope = Scope::Calls { from: None, to: Some(read.to.clone()), operation };
        if request.before(&read.scope(), Key::RetryAttempts.name()) == Some(&Value::Integer(1)) {
            changes.push(change(
                Scope::calls_to(&read.to),
                Key::RetryAttempts.name(),
                Value::Integer(2),
            ));
        }
        changes.push(change(scope, Key::RetryErrors.name(), Value::Switch(true)));
    }
    changes
}
