//! Links what files of different kinds say about one system: which service runs a proxy, and which
//! backend or callee is a service that another file declares.

use std::collections::BTreeSet;

use super::names::{self, Names};
use super::recorder::note;
use super::{DeclaredService, Format, System, SystemSettings};
use crate::document::mentions_key;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::source::Source;

/// Folders that hold a service's settings, and are not named after it.
const SETTINGS_FOLDERS: [&str; 9] =
    ["conf", "conf.d", "config", "docker", "envoy", "etc", "haproxy", "nginx", "templates"];

/// Reads the files of a proxy. One that lies in the folder of a service is taken to run in that
/// service, which then calls its backends in place of the users.
pub(super) fn read_proxies(
    format: &Format,
    sources: &[&Source],
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let has_listeners = |source: &Source| {
        format.system == System::Envoy && source.text.matches("filter_chains").count() > 1
    };
    if sources.len() == 1 && found.services.is_empty() && !has_listeners(sources[0]) {
        return (format.read)(sources, found);
    }
    let backends = Vec::from_iter(sources.iter().map(|source| {
        let mut alone = SystemSettings::default();
        (format.read)(&[source], &mut alone).map(|()| alone.services).unwrap_or_default()
    }));
    let has_mesh = found.systems.contains(&System::Istio);
    let mut modelled = Vec::new();
    let mut at_entry = Vec::new();
    let mut public = BTreeSet::new();
    let mut calls = Vec::new();
    for (source, own) in sources.iter().zip(&backends) {
        let is_backend =
            |name: &str| own.iter().flat_map(spellings).any(|spelling| names::same(spelling, name));
        let mut services = found.services.iter().chain(backends.iter().flatten());
        let owner = services
            .find(|service| lies_in(source, service) && !spellings(service).any(is_backend));
        // A folder such as `nginx` may be that of a workload after all.
        let folder = source.name.rsplit(['/', '\\']).nth(1).filter(|folder| !is_backend(folder));
        let folder = folder.filter(|folder| folder.eq_ignore_ascii_case(format.system.name()));
        let has_folder =
            |service: &&DeclaredService| spellings(service).any(|name| Some(name) == folder);
        let owner = owner.or_else(|| found.services.iter().find(has_folder));
        // A sidecar has one listener for its own service, and others for the calls of that service.
        let may_be_sidecar = has_listeners(source) && own.len() > 1;
        let owner =
            owner.or_else(|| own.iter().find(|backend| may_be_sidecar && lies_in(source, backend)));
        let Some(owner) = owner.filter(|_| !own.is_empty()).map(|owner| owner.name.clone()) else {
            if may_be_sidecar && found.operations.is_empty() {
                let text = "users reach every listener; if this is a sidecar, import it from a \
                    folder with the name of its service";
                note(found, NoteKind::Assumed, source.place(0), text.to_owned());
            } else if !own.is_empty() && !found.services.is_empty() && found.operations.is_empty() {
                let text = "users reach the backends of this proxy; if one of the services runs \
                    it, import it from a folder with the name of that service";
                note(found, NoteKind::Assumed, source.place(0), text.to_owned());
            }
            public.extend(own.iter().map(|backend| &backend.name));
            at_entry.extend(
                (is_main(format.system, source) && !own.is_empty()).then_some(&source.name),
            );
            modelled.push(*source);
            continue;
        };
        let proxy =
            format!("the {} in the folder of {}", format.system.name(), owner.escape_debug());
        let text = format!("{proxy} runs in that service, which calls its backends");
        note(found, NoteKind::Assumed, source.place(0), text);
        if has_mesh {
            let text = format!("the settings of {proxy}: its calls have those of Istio");
            found.unread.add_significant(text, source.place(0));
        } else {
            modelled.push(*source);
        }
        let callees = Vec::from_iter(own.iter().filter(|backend| backend.name != owner));
        calls.push((owner, callees));
    }
    let first = found.services.len();
    if !modelled.is_empty() {
        (format.read)(&modelled, found)?;
    }
    for (owner, own) in calls {
        if let Some(owner) = found.services.iter_mut().find(|service| service.name == owner) {
            owner.calls.extend(own.iter().copied().flat_map(spellings).map(str::to_owned));
        }
        for service in
            found.services[first..].iter_mut().filter(|service| !public.contains(&service.name))
        {
            service.is_entry &= own.iter().all(|backend| backend.name != service.name);
        }
    }
    if at_entry.len() > 1 && found.operations.is_empty() {
        let heading = "users reach each of these proxies, and none stands behind another";
        found.notes.extend(Note::listing(NoteKind::Assumed, heading, at_entry));
    }
    Ok(())
}

/// Whether this is the main file of a proxy, which no other includes.
pub(crate) fn is_main(system: System, source: &Source) -> bool {
    let has_block =
        |name| source.text.lines().any(|line| line.trim().trim_end_matches([' ', '{']) == name);
    (system == System::Envoy && mentions_key(&source.text, "static_resources"))
        || (system == System::Haproxy && has_block("global"))
        || (system == System::Nginx && has_block("http"))
}

fn spellings(service: &DeclaredService) -> impl Iterator<Item = &str> {
    service.aliases.iter().chain([&service.name]).map(String::as_str)
}

/// Whether a file's folder is named after a service: `web`, or `shop/apps/web` for `shop.web`.
fn lies_in(source: &Source, service: &DeclaredService) -> bool {
    let mut folders = source.name.rsplit(['/', '\\']).skip(1);
    let Some(folder) = folders.find(|name| !SETTINGS_FOLDERS.contains(name)) else { return false };
    let is_nested = |(outer, inner)| inner == folder && folders.any(|name| name == outer);
    spellings(service).any(|name| !name.contains('.') && names::same(name, folder))
        || service.name.rsplit_once(['.', '-', '_']).is_some_and(is_nested)
}

/// Makes a backend or a guarded callee another name of the service that it means: one of the first
/// `workloads`, or an application.
pub(super) fn merge_namesakes(services: &mut Vec<DeclaredService>, workloads: usize) {
    let mut known = Names::default();
    for service in services.iter().take(workloads) {
        spellings(service).for_each(|name| known.add(name, &service.name));
    }
    let is_application =
        |service: &&DeclaredService| !service.calls.is_empty() && service.aliases.is_empty();
    for service in services.iter().skip(workloads).filter(is_application) {
        if known.find(&service.name).is_none() {
            known.add(&service.name, &service.name);
        }
    }
    // A second backend of one service has settings of its own, so it stays apart.
    let mut has_backend = BTreeSet::new();
    let mut index = workloads;
    while let Some(other) = services.get(index).cloned() {
        let name = spellings(&other).find_map(|name| known.find(name));
        let target = services.iter().position(|service| Some(&*service.name) == name);
        let is_backend = other.is_entry || other.replicas.is_some() || !other.aliases.is_empty();
        match target {
            Some(target) if target != index && (!is_backend || has_backend.insert(target)) => {
                let service = &mut services[target];
                service.aliases.extend((other.name != service.name).then_some(other.name));
                service.calls.extend(other.calls);
                service.is_entry |= other.is_entry;
                service.replicas = service.replicas.or(other.replicas);
                service.protocol = service.protocol.or(other.protocol);
                service.backend_ports = service.backend_ports.take().or(other.backend_ports);
                services.remove(index);
            }
            _ => index += 1,
        }
    }
}
