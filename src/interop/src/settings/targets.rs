//! Assigns the changes of an export to the parts of files that configure their calls.
//!
//! What then applies is never predicted: the edited files are read again, so that rounding and side
//! effects are those that an import would find.

use hms_machine::Duration;
use hms_machine::protocol::{Protocol, Wire};
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::Field;

use super::names::Names;
use super::proxy::{Proxy, RESENDS};
use super::{Call, Export, Request, Scope, Setting, System, SystemSettings, Value, value_in};
use crate::patch::FileChange;
use crate::source::Source;

/// The calls that one part of a file configures together, such as a backend.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Part<Id> {
    pub(super) id: Id,
    /// With the names of the files, as their reader gives it.
    pub(super) in_files: Scope,
    /// With the names of the scenario.
    pub(super) in_scenario: Scope,
}

/// A part and its changes.
#[derive(Debug)]
pub(super) struct Target<Id> {
    pub(super) part: Part<Id>,
    /// The calls that it configures.
    pub(super) calls: Vec<Call>,
    /// The values to write, by key.
    pub(super) wanted: SortedMap<String, Value>,
    /// The keys that were written.
    written: SortedSet<String>,
    /// Whether to report a key whose value changes with the wanted ones.
    pub(super) has_side_effect: fn(&str) -> bool,
}

impl<Id> Target<Id> {
    fn new(part: Part<Id>, calls: &[&Call]) -> Self {
        Target {
            part,
            calls: calls.iter().copied().cloned().collect(),
            wanted: SortedMap::new(),
            written: SortedSet::new(),
            has_side_effect: |_| true,
        }
    }

    pub(super) fn is_operation(&self) -> bool {
        matches!(self.part.in_files, Scope::Calls { operation: Some(_), .. })
    }

    pub(super) fn speaks(&self, protocol: Protocol) -> bool {
        self.calls.iter().any(|call| call.wire.protocol == Some(protocol))
    }

    /// The baseline's switch, if the export is a fragment, whose lists replace the user's.
    pub(super) fn switch_of_fragment(&self, request: &Request<'_>, key: &str) -> Option<bool> {
        let before = request.before(&self.part.in_scenario, key)?;
        request.files.is_empty().then_some(*before == Value::Switch(true))
    }

    /// Which conditions of a retry to list or to remove; `None` leaves one as the file has it.
    pub(super) fn take_conditions<const N: usize>(
        &mut self,
        request: &Request<'_>,
        keys: [&str; N],
    ) -> [Option<bool>; N] {
        let kept = request.after(&self.part.in_scenario, "retry.unavailable");
        let mut take = |key| self.take_switch(key).or(self.switch_of_fragment(request, key));
        let errors = take("retry.errors");
        keys.map(|key| match (key, errors) {
            // `retry.errors` includes status 503.
            ("retry.unavailable", Some(on)) => Some(on || kept == Some(&Value::Switch(true))),
            _ => take(key),
        })
    }

    pub(super) fn wants(&self, prefix: &str) -> bool {
        self.wanted.keys().any(|key| key.starts_with(prefix))
    }

    /// The wanted value of a key, which the caller then writes.
    pub(super) fn take(&mut self, key: &str) -> Option<&Value> {
        let value = self.wanted.get(key)?;
        self.written.insert(key.to_owned());
        Some(value)
    }

    pub(super) fn take_switch(&mut self, key: &str) -> Option<bool> {
        if let Value::Switch(on) = self.take(key)? { Some(*on) } else { None }
    }

    pub(super) fn take_count(&mut self, key: &str) -> Option<u32> {
        if let Value::Integer(count) = self.take(key)? { Some(*count) } else { None }
    }

    pub(super) fn take_real(&mut self, key: &str) -> Option<f64> {
        if let Value::Real(number) = self.take(key)? { Some(*number) } else { None }
    }

    pub(super) fn take_time(&mut self, key: &str) -> Option<Duration> {
        if let Value::Duration(time) = self.take(key)? { Some(*time) } else { None }
    }

    /// The system's text for the wanted choice, if the field has one.
    pub(super) fn take_choice(&mut self, field: &Field) -> Option<&'static str> {
        let Value::Choice(choice) = self.wanted.get(field.key)? else { return None };
        let text = field.word_for(choice)?;
        self.take(field.key).map(|_| text)
    }

    /// Gives up the changes whose keys begin with `prefix`.
    pub(super) fn reject(&mut self, prefix: &str, reason: &str, export: &mut Export) {
        for (key, value) in self.wanted.iter().filter(|(key, _)| key.starts_with(prefix)) {
            export.reject(&self.setting(key, value), reason);
        }
        self.wanted.retain(|key, _| !key.starts_with(prefix));
    }

    fn setting(&self, key: &str, value: &Value) -> Setting {
        let scope = self.part.in_scenario.clone();
        Setting { scope, key: key.to_owned(), value: value.clone(), place: None }
    }
}

/// Fails with cause and fix if a key in the files of `system` cannot act on a call.
pub(super) fn check_acts(wire: &Wire, system: System, key: &str) -> Result<(), String> {
    match wire.obstacle(system.name(), key) {
        Some(obstacle) => Err(format!("{}: {}", obstacle.cause(), obstacle.fix())),
        None => Ok(()),
    }
}

/// The parts that the changes concern. `locate` gives the part that sets a key for a call, or says
/// why there is none. Changes that no part can take are rejected.
pub(super) fn assign<Id: Clone + Ord>(
    request: &Request<'_>,
    export: &mut Export,
    locate: impl Fn(&Call, &str) -> Result<Part<Id>, String>,
) -> Vec<Target<Id>> {
    let mut targets: SortedMap<Part<Id>, Target<Id>> = SortedMap::new();
    for change in request.changes {
        let key = change.key.as_str();
        if let Scope::Service(_) = change.scope {
            let reason = "it belongs to the deployment of the service, not to its callers: change \
                          it there, and list any new replicas wherever the others are listed";
            export.reject(change, reason);
            continue;
        }
        let mut parts: SortedMap<Part<Id>, Vec<&Call>> = SortedMap::new();
        let mut has_effect = false;
        let decides = |call: &Scope| {
            change.scope.covers(call) && request.after(call, key) == Some(&change.value)
        };
        for call in request.calls {
            let is_decided = decides(&call.scope());
            has_effect |= is_decided;
            match locate(call, key) {
                Ok(part) => parts.entry(part).or_default().push(call),
                Err(reason) if is_decided => {
                    export.reject(&Setting { scope: call.scope(), ..change.clone() }, reason);
                }
                Err(_) => {}
            }
        }
        if !has_effect {
            export.reject(change, "no call of the scenario gets this value");
        }
        for (part, calls) in parts {
            let scopes = Vec::from_iter(calls.iter().map(|call| call.scope()));
            if scopes.iter().any(decides)
                && scopes.iter().all(|call| request.after(call, key) == Some(&change.value))
            {
                let target =
                    targets.entry(part.clone()).or_insert_with(|| Target::new(part, &calls));
                target.wanted.insert(key.to_owned(), change.value.clone());
                continue;
            }
            for scope in scopes.into_iter().filter(decides) {
                let reason = "the configuration has one value for this call and others, which \
                              need another one: give the call a configuration of its own";
                export.reject(&Setting { scope, ..change.clone() }, reason);
            }
        }
    }
    targets.into_values().collect()
}

/// As [`assign`], for a proxy that configures all calls to a service together. The id of a part is
/// its name in the files. Without files, it is a name that the proxy accepts.
///
/// Where operations differ, each has a target for the keys of routes, after that of its backend.
pub(super) fn assign_to_backends(
    request: &Request<'_>,
    found: &SystemSettings,
    proxy: &Proxy,
    export: &mut Export,
) -> Vec<Target<String>> {
    let services = Names::new(request.calls.iter().map(|call| call.to.as_str()));
    let stated: SortedMap<&String, &str> = (request.calls.iter())
        .filter_map(|call| Some((call.wire.backend.as_ref()?, call.to.as_str())))
        .collect();
    let mut backends: SortedMap<&str, Vec<String>> = SortedMap::new();
    for backend in &found.services {
        let mut names = [&backend.name].into_iter().chain(&backend.aliases);
        let namesake = names.find_map(|name| services.find(name));
        if let Some(service) = stated.get(&backend.name).copied().or(namesake) {
            backends.entry(service).or_default().push(backend.name.clone());
        }
    }
    if request.files.is_empty() {
        backends.extend(plain_names(request).into_iter().map(|(to, name)| (to, vec![name])));
    }
    let backend_word = proxy.backend_word;
    let protocols = SortedMap::from_iter(
        found.services.iter().map(|service| (&service.name, service.protocol)),
    );
    let split = split_services(request, found, proxy, &backends);
    let locate = |call: &Call, key: &str| {
        let names = backends.get(call.to.as_str()).map_or(&[][..], Vec::as_slice);
        let name = match names {
            [] => return Err(format!("no {backend_word} of the files is named like the service")),
            [name] => name,
            _ => names
                .iter()
                .find(|name| *name == call.wire.backend.as_ref().unwrap_or(&call.to))
                .ok_or_else(|| format!("more than one {backend_word} is named like the service"))?,
        };
        let protocol = call.wire.protocol.or(protocols.get(name).copied().flatten());
        check_acts(&Wire { protocol, ..call.wire.clone() }, proxy.system, key)?;
        let is_split = (proxy.is_of_route)(key) && split.contains(call.to.as_str());
        let operation = if is_split { &call.operation } else { &None };
        let scope = |to: &str| Scope::Calls {
            from: None,
            to: Some(to.to_owned()),
            operation: operation.clone(),
        };
        Ok(Part { id: name.clone(), in_files: scope(name), in_scenario: scope(&call.to) })
    };
    let mut targets = assign(request, export, locate);
    // Operations without a change share the backend's conditions, so they may have side effects.
    let changed = SortedSet::from_iter(targets.iter().map(|target| target.part.id.clone()));
    let mut unchanged: SortedMap<Part<String>, Vec<&Call>> = SortedMap::new();
    for call in request.calls.iter().filter(|call| split.contains(call.to.as_str())) {
        if let Some(part) = RESENDS.iter().find_map(|key| locate(call, key).ok())
            && changed.contains(&part.id)
        {
            unchanged.entry(part).or_default().push(call);
        }
    }
    for target in &targets {
        unchanged.remove(&target.part);
    }
    targets.extend(unchanged.into_iter().map(|(part, calls)| Target::new(part, &calls)));
    targets.shared_sort_by(|target, other| target.part.cmp(&other.part));
    for target in targets.iter_mut().filter(|target| split.contains(target.calls[0].to.as_str())) {
        target.has_side_effect =
            if target.is_operation() { proxy.is_of_route } else { proxy.is_of_backend };
    }
    targets
}

/// The services of which the request or the files give an operation settings of its own.
fn split_services<'a>(
    request: &Request<'a>,
    found: &SystemSettings,
    proxy: &Proxy,
    backends: &SortedMap<&str, Vec<String>>,
) -> SortedSet<&'a str> {
    let mut named: SortedSet<_> =
        found.coverage.divided.iter().map(|name| Some(name.as_str())).collect();
    for setting in request.baseline.iter().chain(request.changes).chain(&found.settings) {
        if let Scope::Calls { to, operation: Some(_), .. } = &setting.scope
            && (proxy.is_of_route)(&setting.key)
        {
            named.insert(to.as_deref());
        }
    }
    let mut services = SortedSet::from_iter(request.calls.iter().map(|call| call.to.as_str()));
    services.retain(|service| {
        let in_files = backends.get(service).into_iter().flatten().map(|name| Some(name.as_str()));
        in_files.chain([None, Some(*service)]).any(|name| named.contains(&name))
    });
    // No rule can be shown to spare a call whose operation is not known.
    for call in request.calls.iter().filter(|call| call.operation.is_none()) {
        services.remove(call.to.as_str());
    }
    services
}

/// For each called service, a name of its own that needs no quotes.
pub(super) fn plain_names<'a>(request: &Request<'a>) -> SortedMap<&'a str, String> {
    let services: SortedSet<&str> = request.calls.iter().map(|call| call.to.as_str()).collect();
    let mut taken = SortedSet::new();
    let name_of = |service: &'a str| {
        let mut name =
            service.replace(|sign: char| !sign.is_ascii_alphanumeric() && sign != '_', "-");
        while name.is_empty() || !taken.insert(name.clone()) {
            name += &format!("-{}", taken.len());
        }
        (service, name)
    };
    services.into_iter().map(name_of).collect()
}

/// What a reader finds in the files before and after the edits.
pub(super) struct Readings<'a> {
    pub(super) before: &'a SystemSettings,
    pub(super) after: &'a SystemSettings,
}

/// Says which settings apply after the edits, and rejects the wanted ones that do not.
pub(super) fn report<Id>(
    request: &Request<'_>,
    targets: &[Target<Id>],
    readings: &Readings<'_>,
    system: &str,
    export: &mut Export,
) {
    let keys: SortedSet<&str> = readings.after.settings.iter().map(|each| &*each.key).collect();
    for target in targets {
        let Part { in_files, in_scenario, .. } = &target.part;
        let after = |key: &str| value_in(&readings.after.settings, in_files, key);
        let mut applied = Vec::new();
        for (key, wanted) in &target.wanted {
            let is_written = target.written.contains(key);
            match after(key) {
                Some(value) if is_written || value == wanted => {
                    applied.push(target.setting(key, value));
                }
                _ => {
                    let reason = if is_written {
                        format!("it has no effect with the other settings of {system}")
                    } else {
                        format!("{system} has no such setting, or not this value")
                    };
                    export.reject(&target.setting(key, wanted), reason);
                }
            }
        }
        let retries_errors = after("retry.errors") == Some(&Value::Switch(true));
        for key in keys.iter().filter(|key| (target.has_side_effect)(key)) {
            let is_implied = *key == "retry.unavailable" && retries_errors;
            let Some(value) = after(key).filter(|_| !is_implied) else { continue };
            let is_new = value_in(&readings.before.settings, in_files, key) != Some(value)
                && request.before(in_scenario, key) != Some(value);
            // An operation may keep a value that its service has lost.
            let of_service = value_in(&export.applied, in_scenario, key);
            if is_new || of_service.is_some_and(|other| other != value) {
                applied.push(target.setting(key, value));
            }
        }
        for setting in applied {
            if !export.applied.contains(&setting) {
                export.applied.push(setting);
            }
        }
    }
}

/// The files that the edits changed. Without files of the user, they are new.
pub(super) fn changed_files(
    request: &Request<'_>,
    before: &[&Source],
    after: Vec<Source>,
) -> Vec<FileChange> {
    let changed = before.iter().zip(after).filter(|(old, new)| old.text != new.text);
    let change = |(old, new): (&&Source, Source)| {
        if request.files.is_empty() {
            FileChange::created(new.name, new.text)
        } else {
            FileChange::edited(old, new.text)
        }
    };
    changed.map(change).collect()
}
