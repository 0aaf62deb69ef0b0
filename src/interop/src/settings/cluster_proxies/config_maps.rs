//! Files of settings in ConfigMaps. A proxy's file applies to the calls of the pods that mount it.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::{record_defaults, second_proxy, spare_unsafe_methods};
use crate::document::Node;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::kubernetes::Manifests;
use crate::settings::recorder::{Recorder, note};
use crate::settings::routing::Known;
use crate::settings::{
    DeclaredService, FORMATS, Scope, Setting, System, SystemSettings, Value, nginx,
};
use crate::source::{Place, Source};

/// Who reads a file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum User<'a> {
    /// No workload of the files mounts the ConfigMap of this name.
    Unknown(&'a str),
    Service(&'a str),
}

/// The files of one proxy, each with the value that holds it.
#[derive(Default)]
struct Files<'a>(Vec<(Source, Node<'a>)>);

impl Files<'_> {
    /// The place in the manifests of a place in one of the files.
    fn outer(&self, inner: &Place) -> Place {
        let file = self.0.iter().find(|(source, _)| source.name == inner.file);
        file.unwrap_or(&self.0[0]).1.place_inside(inner.line.unwrap_or(0))
    }
}

pub(super) fn read(
    manifests: &Manifests,
    known: &Known,
    other: Option<System>,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    for ((user, format), files) in find_files(manifests)? {
        let format = &FORMATS[format];
        let what = format!("a file of {} in a ConfigMap", format.system.name());
        let place = files.0[0].1.place();
        if !format.system.is_proxy() {
            found.unread.add_significant(format!("{what}; import it as a file of its own"), place);
            continue;
        }
        if let Some(other) = other {
            found.unread.add_significant(second_proxy(&what, other), place);
            continue;
        }
        let mut inner = SystemSettings {
            operations: found.operations.clone(),
            systems: vec![System::Kubernetes],
            ..SystemSettings::default()
        };
        let sources = Vec::from_iter(files.0.iter().map(|(source, _)| source));
        // Such a file is often a template that the container fills in when it starts.
        let read = match format.system {
            System::Nginx => nginx::read_with_hosts(&sources, &mut inner, &|host| {
                let directory = &manifests.directory;
                let callee = directory.resolve(host, None).or(directory.find(host));
                callee
                    .and_then(|callee| directory.host(callee))
                    .is_some_and(|host| host.is_headless)
            }),
            _ => (format.read)(&sources, &mut inner),
        };
        if let Err(error) = read {
            let text = format!("{what}, since {}", error.cause);
            found.unread.add_significant(text, files.outer(&error.place));
            continue;
        }
        let places = inner.settings.iter_mut().map(|setting| &mut setting.place);
        for place in places.chain(inner.notes.iter_mut().map(|note| &mut note.place)).flatten() {
            *place = files.outer(place);
        }
        let caller = match user {
            User::Service(name) => Some(name),
            User::Unknown(_) => None,
        };
        let mut proxy = Proxy {
            callees: SortedSet::new(),
            system: format.system,
            caller,
            place,
            manifests,
            known,
        };
        for backend in &inner.services {
            proxy.record(backend, &inner.settings, found);
        }
        found.notes.extend(inner.notes.into_iter().filter(|note| note.kind != NoteKind::Read));
        found.unread.add_inner(inner.unread, |place| files.outer(place));
    }
    Ok(())
}

/// The files by their user and their position in [`FORMATS`].
fn find_files(manifests: &Manifests) -> Result<SortedMap<(User<'_>, usize), Files<'_>>, BadInput> {
    let mut all: SortedMap<_, Files<'_>> = SortedMap::new();
    for map in manifests.objects()?.iter().filter(|object| object.is("", "ConfigMap")) {
        let mut users = Vec::from_iter(manifests.users_of(map).map(User::Service));
        if users.is_empty() {
            users.push(User::Unknown(map.name));
        }
        for (key, node) in map.node.get("data").into_iter().flat_map(Node::entries) {
            let source =
                Source::embedded(format!("{}/{key}", map.name), node.as_str().unwrap_or(""));
            let Some(format) = FORMATS.iter().position(|format| (format.recognize)(&source)) else {
                continue;
            };
            for user in &users {
                all.entry((*user, format)).or_default().0.push((source.clone(), node));
            }
        }
    }
    Ok(all)
}

struct Proxy<'a> {
    system: System,
    caller: Option<&'a str>,
    place: Place,
    manifests: &'a Manifests,
    known: &'a Known,
    /// The services that have got the settings of a backend.
    callees: SortedSet<String>,
}

impl Proxy<'_> {
    /// Gives the calls to the service behind a backend those of the `settings` that are for it.
    fn record(
        &mut self,
        backend: &DeclaredService,
        settings: &[Setting],
        found: &mut SystemSettings,
    ) {
        let directory = &self.manifests.directory;
        let system = self.system.name();
        let host = backend.aliases.first().unwrap_or(&backend.name);
        let callee = directory.resolve(host, None).or(directory.find(host));
        let callee = callee.or((!self.known.operations(host).is_empty()).then_some(host));
        let Some(callee) = callee.filter(|callee| Some(*callee) != self.caller) else {
            let name = backend.name.escape_debug();
            let text = format!("{system}: the settings for `{name}`, which is no other service");
            return found.unread.add_significant(text, self.place.clone());
        };
        if !self.callees.insert(callee.to_owned()) {
            let name = backend.name.escape_debug();
            let text = format!("{system}: the settings for `{name}`, a second way to {callee}");
            return found.unread.add_significant(text, self.place.clone());
        }
        let scope = |operation| Scope::Calls {
            from: self.caller.map(str::to_owned),
            to: Some(callee.to_owned()),
            operation,
        };
        record_defaults(&mut Recorder { found, scope: scope(None) });
        // nginx tries each server once, and a Service is one server unless it is headless.
        let is_headless = directory.host(callee).is_some_and(|host| host.is_headless);
        let is_nginx = self.system == System::Nginx;
        let most = if is_nginx && !is_headless { backend.replicas.unwrap_or(1) } else { u32::MAX };
        let mut repeats_all = !is_nginx;
        let mut left = SortedSet::new();
        for setting in settings {
            let Scope::Calls { to: Some(to), operation, .. } = &setting.scope else { continue };
            if *to != backend.name {
                continue;
            }
            let mut own = Setting { scope: scope(operation.clone()), ..setting.clone() };
            if let ("retry.attempts", Value::Integer(count)) = (&*setting.key, &mut own.value) {
                *count = most.min(*count);
            }
            match &*setting.key {
                "retry.non_idempotent" => repeats_all |= operation.is_none(),
                "timeout" | "deadline" | "connect_timeout" => found.settings.push(own),
                key if key.starts_with("retry") => found.settings.push(own),
                key => left.extend(setting.place.is_some().then_some(key)),
            }
        }
        if !repeats_all {
            spare_unsafe_methods(self.caller, callee, self.known, found);
        }
        let heading = format!("of {system} in a ConfigMap, for calls to {callee}");
        let left = Note::listing(NoteKind::Ignored, &heading, left);
        found.notes.extend(left.map(|note| Note { place: Some(self.place.clone()), ..note }));
        let (kind, calls) = match self.caller {
            Some(caller) => (NoteKind::Read, format!("calls from {caller} to {callee}")),
            None => (
                NoteKind::Assumed,
                format!("all calls to {callee}, since no workload mounts its ConfigMap"),
            ),
        };
        let text = format!("{system}: timeouts and retries, which the search keeps, for {calls}");
        note(found, kind, self.place.clone(), text);
    }
}
