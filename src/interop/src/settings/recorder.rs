//! Records the settings of one scope, within the ranges that a stack file allows.

use hms_machine::Duration;
use hms_machine::protocol::{Protocol, Wire};
use hms_machine::sorted::SortedMap;

use super::names::Names;
use super::range::within_range;
use super::{DeclaredService, KnownOperation, Scope, Setting, System, SystemSettings, Value};
use crate::note::{Note, NoteKind};
use crate::source::Place;

/// The longest timeout of a stack file. It stands for none.
pub(crate) const FOR_EVER: Duration = Duration::from_secs(86_400);
/// The shortest backoff of a stack file. It stands for none.
pub(super) const AT_ONCE: Duration = Duration::from_micros(1);
pub(super) const HOUR: Duration = Duration::from_secs(3_600);

/// Adds a note.
pub(super) fn note(found: &mut SystemSettings, kind: NoteKind, place: Place, text: String) {
    found.notes.push(Note::new(kind, text, Some(place)));
}

/// The known operations, to be found by the names that files give their services.
pub(super) struct Operations {
    names: Names,
    pub(super) by_service: SortedMap<String, Vec<KnownOperation>>,
}

impl Operations {
    pub(super) fn new(found: &SystemSettings) -> Operations {
        let mut by_service: SortedMap<String, Vec<KnownOperation>> = SortedMap::new();
        for operation in &found.operations {
            by_service.entry(operation.service.clone()).or_default().push(operation.clone());
        }
        Operations { names: Names::new(by_service.keys().map(String::as_str)), by_service }
    }

    pub(super) fn named(&self, name: &str) -> &[KnownOperation] {
        self.names.find(name).map_or(&[], |service| &self.by_service[service])
    }

    pub(super) fn of(&self, service: &DeclaredService) -> &[KnownOperation] {
        let names = [&service.name].into_iter().chain(&service.aliases);
        names.map(|name| self.named(name)).find(|known| !known.is_empty()).unwrap_or_default()
    }
}

/// What a service speaks, as its operations show.
pub(super) fn protocol_of(operations: &[KnownOperation]) -> Option<Protocol> {
    operations.iter().find_map(|operation| operation.wire.protocol)
}

/// Removes the settings from the position `first` on that cannot act on a callee of this protocol,
/// since a stack file must not have them.
pub(super) fn drop_inert(
    found: &mut SystemSettings,
    first: usize,
    system: System,
    protocol: Option<Protocol>,
) {
    let wire = Wire { protocol, ..Wire::default() };
    for setting in found.settings.split_off(first) {
        let Some(obstacle) = wire.obstacle(system.name(), &setting.key) else {
            found.settings.push(setting);
            continue;
        };
        if let Some(place) = setting.place
            && setting.value != Value::Switch(false)
        {
            let text = format!("`{}`, since {}", setting.key, obstacle.cause());
            note(found, NoteKind::Ignored, place, text);
        }
    }
}

/// Adds settings for one scope. A `place` of `None` marks a default of the system.
pub(super) struct Recorder<'a> {
    pub(super) found: &'a mut SystemSettings,
    pub(super) scope: Scope,
}

impl Recorder<'_> {
    pub(super) fn switch(&mut self, key: &str, on: bool, place: Option<Place>) {
        self.push(key, Value::Switch(on), place);
    }

    pub(super) fn choice(&mut self, key: &str, name: &str, place: Option<Place>) {
        self.push(key, Value::Choice(name.to_owned()), place);
    }

    pub(super) fn count(&mut self, key: &str, count: u32, place: Option<Place>) {
        self.push(key, Value::Integer(count), place);
    }

    pub(super) fn real(&mut self, key: &str, number: f64, place: Option<Place>) {
        self.push(key, Value::Real(number), place);
    }

    pub(super) fn time(&mut self, key: &str, time: Duration, place: Option<Place>) {
        self.push(key, Value::Duration(time), place);
    }

    /// Retries as a library makes them: by its own rules alone, and to any replica.
    pub(super) fn plain_retries(&mut self) {
        self.switch("retry.enabled", true, None);
        self.time("retry.pause_alone", AT_ONCE, None);
        self.time("retry.attempt_least", AT_ONCE, None);
        self.count("retry.poison_resets", 10, None);
        self.choice("balancing.retry_target", "any", None);
    }

    /// A backoff that varies by the share `spread` in both directions. A stack file states its
    /// upper end.
    pub(super) fn backoff(&mut self, first: Duration, spread: f64, place: Option<Place>) {
        self.time("retry.pause", first.mul_f64(1.0 + spread).max(AT_ONCE), place);
        self.real("retry.jitter", 2.0 * spread / (1.0 + spread), None);
    }

    pub(super) fn push(&mut self, key: &str, stated: Value, place: Option<Place>) {
        let value = within_range(key, &stated);
        if value != stated {
            let text = format!("`{key}` is {value}, the nearest to {stated} that the model allows");
            self.found.notes.push(Note::new(NoteKind::Assumed, text, place.clone()));
        }
        let scope = self.scope.clone();
        self.found.settings.push(Setting { scope, key: key.to_owned(), value, place });
    }
}
