//! Links what files of different kinds say about one system: which service runs a proxy, and which
//! backend or callee is a service that another file declares.

use hms_machine::sorted::SortedSet;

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
    if sources.len() == 1
        && found.services.is_empty()
        && !has_several_listeners(format.system, sources[0])
    {
        return (format.read)(sources, found);
    }
    let backends_by_file = Vec::from_iter(sources.iter().map(|source| {
        let mut alone = SystemSettings::default();
        (format.read)(&[source], &mut alone).map(|()| alone.services).unwrap_or_default()
    }));
    let has_mesh = found.systems.contains(&System::Istio);
    let mut modelled = Vec::new();
    let mut at_entry = Vec::new();
    let mut public = SortedSet::new();
    let mut calls = Vec::new();
    for (source, backends) in sources.iter().zip(&backends_by_file) {
        // A sidecar has one listener for its own service, and others for the calls of that service.
        let may_be_sidecar = has_several_listeners(format.system, source) && backends.len() > 1;
        let mut owner =
            owner_by_folder(format.system, source, backends, &found.services, &backends_by_file);
        if owner.is_none() && may_be_sidecar {
            owner = backends.iter().find(|backend| lies_in(source, backend));
        }
        let Some(owner) = owner.filter(|_| !backends.is_empty()).map(|owner| owner.name.clone())
        else {
            if may_be_sidecar && found.operations.is_empty() {
                let text = "users reach every listener; if this is a sidecar, import it from a \
                    folder with the name of its service";
                note(found, NoteKind::Assumed, source.place(0), text.to_owned());
            } else if !backends.is_empty()
                && !found.services.is_empty()
                && found.operations.is_empty()
            {
                let text = "users reach the backends of this proxy; if one of the services runs \
                    it, import it from a folder with the name of that service";
                note(found, NoteKind::Assumed, source.place(0), text.to_owned());
            }
            public.extend(backends.iter().map(|backend| &backend.name));
            if is_main(format.system, source) && !backends.is_empty() {
                at_entry.push(&source.name);
            }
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
        let callees = Vec::from_iter(backends.iter().filter(|backend| backend.name != owner));
        calls.push((owner, callees));
    }
    let first = found.services.len();
    if !modelled.is_empty() {
        (format.read)(&modelled, found)?;
    }
    for (owner, backends) in calls {
        if let Some(owner) = found.services.iter_mut().find(|service| service.name == owner) {
            owner.calls.extend(backends.iter().copied().flat_map(spellings).map(str::to_owned));
        }
        for service in
            found.services[first..].iter_mut().filter(|service| !public.contains(&service.name))
        {
            service.is_entry &= backends.iter().all(|backend| backend.name != service.name);
        }
    }
    if at_entry.len() > 1 && found.operations.is_empty() {
        let heading = "users reach each of these proxies, and none stands behind another";
        found.notes.extend(Note::listing(NoteKind::Assumed, heading, at_entry));
    }
    Ok(())
}

fn has_several_listeners(system: System, source: &Source) -> bool {
    system == System::Envoy && source.text.matches("filter_chains").count() > 1
}

/// The service, other than the proxy's own `backends`, in whose folder the proxy's file lies.
fn owner_by_folder<'a>(
    system: System,
    source: &Source,
    backends: &[DeclaredService],
    declared: &'a [DeclaredService],
    backends_by_file: &'a [Vec<DeclaredService>],
) -> Option<&'a DeclaredService> {
    let is_backend = |name: &str| {
        backends.iter().flat_map(spellings).any(|spelling| names::same(spelling, name))
    };
    for service in declared.iter().chain(backends_by_file.iter().flatten()) {
        if lies_in(source, service) && !spellings(service).any(is_backend) {
            return Some(service);
        }
    }
    // `lies_in` skips a folder such as `nginx`, but a workload may have that name.
    let folder = source.name.rsplit(['/', '\\']).nth(1)?;
    if is_backend(folder) || !folder.eq_ignore_ascii_case(system.name()) {
        return None;
    }
    declared.iter().find(|service| spellings(service).any(|name| name == folder))
}

/// Whether this is the main file of a proxy, which no other includes.
pub(crate) fn is_main(system: System, source: &Source) -> bool {
    let has_block =
        |name| source.text.lines().any(|line| line.trim().trim_end_matches([' ', '{']) == name);
    match system {
        System::Envoy => mentions_key(&source.text, "static_resources"),
        System::Haproxy => has_block("global"),
        System::Nginx => has_block("http"),
        System::Kubernetes
        | System::Istio
        | System::GatewayApi
        | System::Resilience4j
        | System::Grpc => false,
    }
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
    let mut has_backend = SortedSet::new();
    let mut index = workloads;
    while let Some(other) = services.get(index).cloned() {
        let name = spellings(&other).find_map(|name| known.find(name));
        let target = services.iter().position(|service| Some(&*service.name) == name);
        let is_backend = other.is_entry || other.replicas.is_some() || !other.aliases.is_empty();
        match target {
            Some(target) if target != index && (!is_backend || has_backend.insert(target)) => {
                let service = &mut services[target];
                if other.name != service.name {
                    service.aliases.push(other.name);
                }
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
