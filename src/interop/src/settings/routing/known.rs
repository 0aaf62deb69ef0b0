//! What traces, a scenario and the files together say about the calls to each service.

use hms_machine::protocol::{Protocol, Wire};
use hms_machine::sorted::{SortedMap, SortedSet};

use crate::note::{Note, NoteKind};
use crate::settings::names::Names;
use crate::settings::{Call, KnownOperation, Scope, System, SystemSettings, Value};

/// Operations and protocols, by the names that services have in the files.
#[derive(Clone, Debug, Default)]
pub(in crate::settings) struct Known {
    operations: SortedMap<String, Vec<KnownOperation>>,
    /// The services that no file declares, though a route may name them.
    undeclared: Names,
    pub(in crate::settings) protocols: SortedMap<String, Protocol>,
    /// The services whose users pass no proxy.
    pub(in crate::settings) direct: SortedSet<String>,
    /// The services whose users meet no route of a sidecar.
    pub(in crate::settings) outside: SortedSet<String>,
}

/// The operations that a scenario calls.
pub(in crate::settings) fn operations_of(calls: &[Call]) -> Vec<KnownOperation> {
    let operation = |call: &Call| KnownOperation {
        service: call.to.clone(),
        name: call.operation.clone().unwrap_or_default(),
        wire: call.wire.clone(),
    };
    calls.iter().map(operation).collect()
}

impl Known {
    /// `find` gives the name of a service that the files declare.
    pub(in crate::settings) fn new<'a>(
        operations: &[KnownOperation],
        find: impl Fn(&str) -> Option<&'a str>,
    ) -> Known {
        let mut known = Known::default();
        for operation in operations {
            let service = &operation.service;
            if find(service).is_none() {
                known.undeclared.add(service, service);
            }
            let name = find(service).unwrap_or(service).to_owned();
            known.operations.entry(name).or_default().push(operation.clone());
        }
        known
    }

    pub(in crate::settings) fn operations(&self, service: &str) -> &[KnownOperation] {
        let alike = || self.operations.get(self.undeclared.find(service)?);
        self.operations.get(service).or_else(alike).map_or(&[], Vec::as_slice)
    }

    /// The services that may have a protocol.
    pub(in crate::settings) fn services(&self) -> impl Iterator<Item = &String> {
        self.protocols.keys().chain(self.operations.keys())
    }

    /// Where the sources differ, the protocol of which a proxy sees the least.
    pub(in crate::settings) fn protocol(&self, service: &str) -> Option<Protocol> {
        let traced = self.operations(service).first().and_then(|first| first.wire.protocol);
        traced.max(self.protocols.get(service).copied())
    }

    /// Removes the settings from index `first` on that cannot act, and names those that a file
    /// states.
    pub(in crate::settings) fn drop_obstructed(
        &self,
        system: System,
        first: usize,
        found: &mut SystemSettings,
    ) {
        let mut dropped = SortedMap::new();
        for setting in found.settings.split_off(first) {
            let Scope::Calls { to: Some(to), .. } = &setting.scope else {
                found.settings.push(setting);
                continue;
            };
            let error_status =
                self.operations(to).first().and_then(|operation| operation.wire.error_status);
            let wire = Wire { protocol: self.protocol(to), error_status, ..Wire::default() };
            let Some(obstacle) = wire.obstacle(system.name(), &setting.key) else {
                found.settings.push(setting);
                continue;
            };
            if setting.place.is_some() && setting.value != Value::Switch(false) {
                let entry = dropped.entry((to.clone(), obstacle.cause(), obstacle.fix()));
                entry.or_insert((setting.place, SortedSet::new())).1.insert(setting.key);
            }
        }
        for ((to, cause, fix), (place, keys)) in dropped {
            let keys = Vec::from_iter(keys).join(", ");
            let text = format!("{keys} of calls to {}: {cause}; {fix}", to.escape_debug());
            found.notes.push(Note::new(NoteKind::Ignored, text, place));
        }
    }
}
