//! Writes the settings of services into workloads, and adds objects to manifests.
//!
//! A new startup probe has the liveness probe's request and timeout. Pods with a volume claim are
//! not made to overlap. Under an autoscaler, replicas become its `minReplicas`. The fragment is a
//! strategic merge patch.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::directory::Workload;
use super::edits::{self, Owner, Refusal};
use super::lifecycle::{self, DEFAULT_GRACE, EVICTION, GRACE, PRE_STOP, STRATEGY};
use super::workloads::{self, HANDLERS, PROBES, STARTUP};
use super::{Arrangement, Manifests, Object, budgets, kustomize, placement, readiness, recognize};
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::settings::MissingFile;
use crate::settings::names::Names;
use crate::settings::routing::{Dialect, Policy};
use crate::settings::{Export, Request, Scope, Setting, System, Value};
use crate::source::Source;

const PATCH_FILE: &str = "hms-kubernetes-patch.yaml";
const UNTRIED_PLACEMENT: Refusal = "the pods have a constraint on placement that the model lacks, \
    so a new pod may find no node";
const STARTUP_TIMEOUT: &str = "probes.startup_timeout_seconds";

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let mut export = Export::default();
    for change in request.changes.iter().filter(|change| !matches!(change.scope, Scope::Service(_)))
    {
        export.reject(change, "Kubernetes has no such setting; a mesh, a proxy or a library may");
    }
    Editor::open(request, System::Kubernetes)?.finish(request, export)
}

/// The user's manifests during an export.
pub(in crate::settings) struct Editor {
    pub(in crate::settings) manifests: Manifests,
    /// The index of the document that takes new objects.
    additions: usize,
    /// The documents that Kustomize deploys, if it is used.
    listed: Option<SortedSet<usize>>,
    /// The kind and name of every object.
    taken: SortedSet<(String, String)>,
}

impl Editor {
    /// New objects go into a file named after the system, beside the first manifest. Under
    /// Kustomize they go into a file that it lists.
    pub(in crate::settings) fn open(
        request: &Request<'_>,
        system: System,
    ) -> Result<Editor, BadInput> {
        let sources: Vec<&Source> = request.files.iter().filter(|file| recognize(file)).collect();
        let mut manifests = Manifests::parse(&sources, Arrangement::default())?;
        let first =
            sources.first().copied().or(request.files.first()).map_or("", |file| &file.name);
        let folder = &first[..first.rfind('/').map_or(0, |slash| slash + 1)];
        let name = format!("{folder}hms-{}.yaml", system.name());
        let documents = &mut manifests.documents;
        let additions =
            documents.iter().position(|known| known.name() == name).unwrap_or(documents.len());
        if additions == documents.len() {
            // An earlier export may have left the file, with nothing in it by now.
            documents.push(match request.files.iter().find(|file| file.name == name) {
                Some(file) => Document::parse(file)?,
                None => Document::new(&name),
            });
        }
        let identity = |object: &Object<'_>| (object.kind.to_owned(), object.name.to_owned());
        let taken = manifests.objects()?.iter().map(identity).collect();
        let listed = kustomize::listed(&manifests.documents);
        Ok(Editor { manifests, additions, listed, taken })
    }

    /// The name under which the manifests, or else routes to `hosts`, know a service of the
    /// scenario. One that neither has gets a name that Kubernetes allows.
    pub(in crate::settings) fn name_in_files(&self, service: &str, hosts: &Names) -> String {
        let known = self.manifests.directory.find(service).or(hosts.find(service));
        known.map_or_else(|| dns_label(service), str::to_owned)
    }

    /// The host by which a new object names a service.
    pub(in crate::settings) fn host(&self, service: &str, export: &mut Export) -> String {
        if let Some(host) = self.manifests.directory.host(service) {
            return host.name.clone();
        }
        export.remark(
            "Where the files have no Service of a service, check the host and the namespace of \
             its new objects.",
        );
        service.to_owned()
    }

    /// Adds an object for a service, and returns its document and its `spec`.
    pub(in crate::settings) fn add(
        &mut self,
        [api_version, kind]: [&str; 2],
        service: &str,
        spec: Data,
    ) -> (usize, Id) {
        let host = self.manifests.directory.host(service);
        let mut name = host.map_or_else(|| dns_label(service), |host| host.name.clone());
        let namespace = self.manifests.directory.namespaces.get(service).cloned();
        // Applying an object with a name that is taken would replace the user's.
        while !self.taken.insert((kind.to_owned(), name.clone())) {
            name.push_str("-hms");
        }
        let mut metadata = vec![("name", name.into())];
        metadata.extend(namespace.map(|namespace| ("namespace", namespace.into())));
        // Beside its Service, the object gets the same namespace from Kustomize.
        let listed = self.listed.iter().flat_map(|listed| {
            host.map(|host| &host.file)
                .filter(|file| listed.contains(*file))
                .into_iter()
                .chain(listed)
        });
        let is_yaml = |file: &usize| !self.manifests.documents[*file].name().ends_with(".json");
        let file = listed.copied().find(is_yaml).unwrap_or(self.additions);
        let document = &mut self.manifests.documents[file];
        let root = document.push(Data::map([
            ("apiVersion", api_version.into()),
            ("kind", kind.into()),
            ("metadata", Data::map(metadata)),
        ]));
        (file, document.set(root, &["spec"], spec))
    }

    /// Gives a service a disruption budget, or changes the `maxUnavailable` of its own.
    fn write_budget(&mut self, service: &str, changes: &Policy) -> Result<(), Refusal> {
        const ONLY: Refusal = "only `maxUnavailable` is written, as a number, for a single service";
        let directory = &self.manifests.directory;
        let name = directory.find(service).ok_or(MissingFile::Manifests.text())?.to_owned();
        let workload = directory.apps[&name].workloads.first().ok_or(edits::NO_FIELD)?;
        let existing = self
            .manifests
            .objects()
            .and_then(|objects| budgets::of(workload, &objects))
            .map_err(|_| "the selector of a budget cannot be read")?;
        let kind = changes.get(budgets::BUDGET);
        if changes.get(budgets::PERCENT).is_some()
            || kind.is_some_and(|kind| *kind != Value::Choice("max_unavailable".to_owned()))
        {
            return Err(ONLY);
        }
        let pods = match changes.get(budgets::PODS) {
            Some(Value::Integer(pods)) => *pods,
            _ => 1,
        };
        match existing[..] {
            [] if kind.is_some() => {
                let labels = directory.labels(&name).ok_or("no labels select just its pods")?;
                let labels = Data::map(
                    labels.iter().map(|(key, value)| (key.as_str(), value.as_str().into())),
                );
                let selector = Data::map([("matchLabels", labels)]);
                self.add(
                    ["policy/v1", budgets::KIND],
                    &name,
                    Data::map([("maxUnavailable", pods.into()), ("selector", selector)]),
                );
            }
            [budget]
                if budgets::services(&budget, directory).len() == 1
                    && budget
                        .node
                        .at(&["spec", "maxUnavailable"])
                        .is_some_and(|stated| stated.count().is_ok()) =>
            {
                let file = budget.file;
                let id = budget.node.id();
                self.manifests.documents[file].set(id, &["spec", "maxUnavailable"], pods);
            }
            _ => return Err(ONLY),
        }
        Ok(())
    }

    /// Whether the pods have a constraint on placement that the model of a service lacked.
    fn has_untried_placement(
        &self,
        request: &Request<'_>,
        service: &str,
        workloads: &[Workload],
    ) -> Result<bool, BadInput> {
        let Manifests { directory, documents, .. } = &self.manifests;
        let tried = request.before(&Scope::Service(service.to_owned()), placement::ANTI_AFFINITY);
        for workload in workloads {
            let stated = placement::read(workload, directory, documents, &mut Vec::new())?;
            if stated.is_on(placement::UNKNOWN)
                || stated.get(placement::ANTI_AFFINITY).is_some_and(|domain| Some(domain) != tried)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Writes the changes of services, and returns the export with all changed files.
    pub(in crate::settings) fn finish(
        mut self,
        request: &Request<'_>,
        mut export: Export,
    ) -> Result<Export, BadInput> {
        let mut by_service: SortedMap<&str, SortedMap<&str, &Setting>> = SortedMap::new();
        for change in request.changes {
            if let Scope::Service(service) = &change.scope {
                by_service.entry(service).or_default().insert(&change.key, change);
            }
        }
        let mut patches = Document::new(PATCH_FILE);
        for (service, changes) in by_service {
            let mut wanted =
                Policy::of(changes.iter().map(|(key, change)| (*key, change.value.clone())));
            let directory = &self.manifests.directory;
            let app = directory.find(service).and_then(|name| directory.apps.get(name));
            let workloads = app.map(|app| app.workloads.clone()).unwrap_or_default();
            let mut refused = SortedMap::new();
            if self.has_untried_placement(request, service, &workloads)? {
                for key in changes.keys() {
                    if matches!(edits::find(key), Some((_, Owner::Workload))) {
                        wanted.unset(key);
                        refused.insert(*key, UNTRIED_PLACEMENT);
                    }
                }
            }
            let mut written = if request.files.is_empty() {
                let has_startup = request.before(&Scope::Service(service.to_owned()), STARTUP)
                    == Some(&Value::Switch(true));
                refused = refused_in_patch(request, service, &wanted);
                // A patch does not know what a probe could ask.
                let known = wanted.only(|key| {
                    !refused.contains_key(key)
                        && (has_startup || !wanted.is_on(STARTUP) || !key.starts_with(STARTUP))
                });
                write_patch(&mut patches, service, &known, &mut export)
            } else {
                write_workloads(
                    &mut self.manifests.documents,
                    &workloads,
                    &wanted,
                    &mut refused,
                    &mut export,
                )?
            };
            let budget = wanted.only(|key| key.starts_with(budgets::BUDGET));
            if !budget.is_empty() {
                match self.write_budget(service, &budget) {
                    Ok(()) => written = written.with(&budget),
                    Err(reason) => refused.extend(budget.iter().map(|(key, _)| (key, reason))),
                }
            }
            // A new startup probe brings its timeout along.
            if let (Some(probe), Some(timeout)) =
                (changes.get(STARTUP), written.get(STARTUP_TIMEOUT))
                && !changes.contains_key(STARTUP_TIMEOUT)
                && request.before(&probe.scope, STARTUP_TIMEOUT).is_some_and(|old| old != timeout)
            {
                let key = STARTUP_TIMEOUT.to_owned();
                let value = timeout.clone();
                export.applied.push(Setting { key, value, ..(*probe).clone() });
            }
            for (key, change) in changes {
                if written.get(key) == Some(&change.value) {
                    export.applied.push(change.clone());
                    let row = edits::find(key).and_then(|_| hms_settings::setting(key));
                    if let Some(note) = row.and_then(|row| row.note) {
                        export.remark(format!("{key}: {note}"));
                    }
                } else if !request.files.is_empty() && workloads.is_empty() {
                    export.reject(
                        change,
                        "the files have no Deployment or StatefulSet of this service",
                    );
                } else if let Some(reason) = refused.get(key) {
                    export.reject(change, *reason);
                } else if PROBES.iter().any(|probe| probe.has(key)) {
                    export.reject(
                        change,
                        "the container has no such probe; add one that suits the program",
                    );
                } else {
                    export.reject(change, edits::NO_FIELD);
                }
            }
        }
        for (file, document) in self.manifests.documents.iter().chain([&patches]).enumerate() {
            let Some(change) = document.change()? else { continue };
            if self.listed.as_ref().is_some_and(|listed| !listed.contains(&file)) {
                let name = change.name.escape_debug();
                export.remark(format!("No kustomization lists {name}; add it to `resources`."));
            }
            export.files.push(change);
        }
        Ok(export)
    }
}

/// Edits the workloads of a service, and returns the values that they have then.
fn write_workloads(
    documents: &mut [Document],
    workloads: &[Workload],
    changes: &Policy,
    refused: &mut SortedMap<&str, Refusal>,
    export: &mut Export,
) -> Result<Policy, BadInput> {
    let mut running = Vec::new();
    for workload in workloads {
        let replicas = workloads::read_replicas(workload, documents)?;
        if replicas > 0 {
            let range = workload
                .autoscaler
                .map(|(file, id)| workloads::replica_range(documents[file].node(id)));
            running.push((workload, range.transpose()?.map_or(replicas, |(min, _)| min)));
        }
    }
    let switch = hms_settings::Key::Readiness.name();
    if changes.is_on(switch)
        && let Err(reason) = readiness::add(workloads, documents)
    {
        refused.insert(switch, reason);
    }

    let mut written = Policy::default();
    // An import reads the first workload, so its values are kept.
    for (workload, _) in running.iter().rev() {
        if changes.is_on(STARTUP) {
            add_startup_probe(&mut documents[workload.template.0], workload.container);
        }
        let current = workloads::read_probes(workload, documents, &mut Vec::new())?;
        let target = current.with(changes);
        for probe in PROBES.iter().filter(|probe| current.is_on(probe.switch)) {
            let container = workload.probed(documents, probe.block).id();
            Dialect::Kubernetes.write_section(
                &mut documents[workload.template.0],
                container,
                probe,
                &current,
                &target,
            );
        }
        written = workloads::read_probes(workload, documents, &mut Vec::new())?;
    }
    for (key, value) in changes.iter() {
        let Some((field, owner)) = edits::find(key) else { continue };
        for (workload, _) in &running {
            let stated = lifecycle::read(workload, documents, &mut Vec::new())?;
            // The sleep is written first, so a new grace period has to suit only the stated one.
            let stated = stated.with(&changes.only(|key| key == GRACE));
            let least = match (changes.get("replicas"), workload.autoscaler) {
                (Some(Value::Integer(replicas)), _) => *replicas,
                (_, Some((file, id))) => workloads::replica_range(documents[file].node(id))?.0,
                (_, None) => 1,
            };
            let has_claim = (workload.pod_list(documents, "volumes").iter())
                .any(|volume| volume.get("persistentVolumeClaim").is_some());
            let place = match key {
                _ if has_claim && owner == Owner::Workload && !is_recreate(value) => {
                    Err("the pod has a `persistentVolumeClaim`, which a new pod may be unable to \
                     share with the old one")
                }
                "autoscaler.max" if running.len() > 1 => {
                    Err("the service has several workloads; divide the number among them")
                }
                _ => place_of(workload, owner).ok_or("a workload of the service has no autoscaler"),
            };
            let place = check_limits(key, value, &stated, least).and(place);
            match place.and_then(|(file, at)| edits::write(&mut documents[file], at, field, value))
            {
                Ok(()) => written.set(key, value.clone()),
                Err(reason) => _ = refused.insert(field.key, reason),
            }
        }
    }
    refused.keys().for_each(|key| written.unset(key));
    if written.get(edits::DEPENDENCIES).is_some() {
        export.remark(
            "Check that the new readiness path responds without a login and asks no dependency. \
             `/actuator/health/readiness` needs Spring Boot 2.3 or later, with its probes enabled.",
        );
    }
    if let Some(Value::Integer(wanted)) = changes.get("replicas")
        && !running.is_empty()
    {
        let counts = spread(running.iter().map(|(_, replicas)| *replicas).collect(), *wanted);
        for ((workload, old), new) in running.iter().zip(&counts) {
            if old != new {
                write_replicas(documents, workload, *new, export)?;
            }
        }
        written.set("replicas", Value::Integer(counts.iter().sum()));
    }
    Ok(written)
}

/// Refuses what the API rejects beside the `others` of a workload and its `least` replicas.
fn check_limits(key: &str, value: &Value, others: &Policy, least: u32) -> Result<(), Refusal> {
    let grace = others.time(GRACE).unwrap_or(DEFAULT_GRACE).as_secs_f64();
    match (key, value, others.get(PRE_STOP)) {
        (PRE_STOP, Value::Integer(sleep), _) if f64::from(*sleep) > grace => {
            Err("the sleep is longer than `terminationGracePeriodSeconds`; raise that")
        }
        (GRACE, _, Some(Value::Integer(sleep))) if f64::from(*sleep) > grace => {
            Err("the grace period is shorter than the `preStop` sleep; shorten that")
        }
        ("autoscaler.max", Value::Integer(max), _) if *max < least => {
            Err("it is below `minReplicas`; lower that")
        }
        _ => Ok(()),
    }
}

/// The changes of a service that cannot be written without its manifests, or not at all.
fn refused_in_patch<'a>(
    request: &Request<'_>,
    service: &str,
    changes: &'a Policy,
) -> SortedMap<&'a str, Refusal> {
    let scope = Scope::Service(service.to_owned());
    let after = |key| Some((key, request.after(&scope, key)?.clone()));
    let others = Policy::of([GRACE, PRE_STOP].into_iter().filter_map(after));
    let least = match changes.get("replicas") {
        Some(Value::Integer(replicas)) => *replicas,
        _ => request
            .services
            .iter()
            .find(|stated| stated.name == service)
            .map_or(1, |stated| stated.replicas),
    };
    changes
        .iter()
        .filter_map(|(key, value)| Some((key, check_limits(key, value, &others, least).err()?)))
        .chain(
            [edits::DEPENDENCIES, hms_settings::Key::Readiness.name()]
                .map(|key| (key, MissingFile::Manifests.text())),
        )
        .collect()
}

fn is_recreate(value: &Value) -> bool {
    matches!(value, Value::Choice(name) if name == "recreate")
}

fn place_of(workload: &Workload, owner: Owner) -> Option<(usize, Id)> {
    match owner {
        Owner::Workload => Some((workload.file, workload.id)),
        Owner::Template => Some(workload.template),
        Owner::Container => Some((workload.template.0, workload.container)),
        Owner::Autoscaler => workload.autoscaler,
    }
}

/// Gives a container without a startup probe one that asks what its liveness probe asks, and
/// waits as long.
fn add_startup_probe(document: &mut Document, container: Id) {
    let node = document.node(container);
    let handler = |kind| Some((kind, node.at(&["livenessProbe", kind])?.data()));
    if node.get("startupProbe").is_none()
        && let Some((kind, data)) = HANDLERS.into_iter().find_map(handler)
    {
        let timeout = node.at(&["livenessProbe", "timeoutSeconds"]).map(Node::data);
        document.set(container, &["startupProbe", kind], data);
        if let Some(timeout) = timeout {
            document.set(container, &["startupProbe", "timeoutSeconds"], timeout);
        }
    }
}

/// Adds replicas to the smallest workloads or takes them from the largest, leaving each one.
fn spread(mut counts: Vec<u32>, wanted: u32) -> Vec<u32> {
    let total: u64 = counts.iter().copied().map(u64::from).sum();
    counts.iter_mut().for_each(|count| *count = (*count).min(wanted.max(1)));
    let capped: u64 = counts.iter().copied().map(u64::from).sum();
    for _ in total..u64::from(wanted) {
        if let Some(smallest) = counts.iter_mut().min() {
            *smallest += 1;
        }
    }
    for _ in u64::from(wanted)..capped {
        if let Some(largest) = counts.iter_mut().filter(|count| **count > 1).max() {
            *largest -= 1;
        }
    }
    counts
}

fn write_replicas(
    documents: &mut [Document],
    workload: &Workload,
    replicas: u32,
    export: &mut Export,
) -> Result<(), BadInput> {
    if let Some((file, autoscaler)) = workload.autoscaler {
        let (min, max) = workloads::replica_range(documents[file].node(autoscaler))?;
        let at_start = workloads::read_replicas(workload, documents)?;
        documents[file].set(autoscaler, &["spec", "minReplicas"], replicas);
        documents[file].set(autoscaler, &["spec", "maxReplicas"], max.max(replicas));
        export.remark("Where an autoscaler decides the replicas, they become its minReplicas.");
        if at_start > min.max(replicas) {
            return Ok(());
        }
    }
    let document = &mut documents[workload.file];
    let is_stated = document.node(workload.id).at(&["spec", "replicas"]).is_some();
    if is_stated || workload.autoscaler.is_none() {
        document.set(workload.id, &["spec", "replicas"], replicas);
    }
    Ok(())
}

/// Writes strategic merge patches of a Deployment and its autoscaler, and returns their values.
fn write_patch(
    patches: &mut Document,
    service: &str,
    changes: &Policy,
    export: &mut Export,
) -> Policy {
    let is_field = |key: &str| PROBES.iter().any(|probe| probe.has(key) && probe.switch != key);
    let mut written = changes.only(|key| {
        key == "replicas"
            || is_field(key)
            || edits::find(key).is_some()
            || (key == STARTUP && changes.is_on(key))
    });
    if written.is_empty() {
        return written;
    }
    let owner_of = |key: &str| match edits::find(key) {
        Some((_, owner)) => owner,
        None if key == "replicas" => Owner::Workload,
        None => Owner::Container,
    };
    let owners = Vec::from_iter(written.iter().map(|(key, _)| owner_of(key)));
    let name = Data::map([("name", dns_label(service).into())]);
    let mut object = |version: &str, kind: &str| {
        patches.push(Data::map([
            ("apiVersion", version.into()),
            ("kind", kind.into()),
            ("metadata", name.clone()),
        ]))
    };
    let root = owners
        .iter()
        .any(|owner| *owner != Owner::Autoscaler)
        .then(|| object("apps/v1", "Deployment"));
    let autoscaler = owners
        .contains(&Owner::Autoscaler)
        .then(|| object("autoscaling/v2", "HorizontalPodAutoscaler"));
    if let (Some(root), Some(Value::Integer(replicas))) = (root, written.get("replicas")) {
        patches.set(root, &["spec", "replicas"], *replicas);
    }
    let container = root.filter(|_| owners.contains(&Owner::Container)).map(|root| {
        let containers = patches.set(root, &["spec", "template", "spec", "containers"], Data::Null);
        let container = patches.insert(containers, 0, name);
        for probe in PROBES.iter() {
            Dialect::Kubernetes.write(
                patches,
                container,
                &probe.fields,
                &Policy::default(),
                &written,
            );
        }
        container
    });
    for (key, value) in changes.iter() {
        let Some((field, owner)) = edits::find(key) else { continue };
        let at = match owner {
            Owner::Workload | Owner::Template => root,
            Owner::Container => container,
            Owner::Autoscaler => autoscaler,
        };
        let Some(at) = at.filter(|at| edits::write(patches, *at, field, value).is_ok()) else {
            written.unset(key);
            continue;
        };
        // A merge keeps all that is not null, also what the API rejects beside the new value.
        if key == PRE_STOP {
            for handler in ["exec", "httpGet"] {
                patches.set(at, &["lifecycle", "preStop", handler], Data::Null);
            }
            export.remark(
                "The sleep replaces a `preStop` hook. To keep yours, begin it with the sleep.",
            );
        } else if key == STRATEGY && is_recreate(value) {
            patches.set(at, &["spec", "strategy", "rollingUpdate"], Data::Null);
        } else if owner == Owner::Workload {
            export.remark("Keep the `strategy` of a pod that has a ReadWriteOnce volume.");
        } else if matches!(key, EVICTION | "autoscaler.cpu_target") {
            export.remark(format!(
                "A patch replaces all `{}`; add your others to it.",
                field.path[0]
            ));
        }
    }
    export.remark(format!(
        "{PATCH_FILE} has strategic merge patches for Kustomize, not whole Deployments. Check the \
         names of Deployments and containers in it."
    ));
    written
}

/// The nearest name that Kubernetes allows for an object (RFC 1123).
fn dns_label(name: &str) -> String {
    const LONGEST: usize = 63;
    let allowed = |letter: char| {
        if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { '-' }
    };
    let label: String = name.chars().map(allowed).take(LONGEST).collect();
    match label.trim_matches('-') {
        "" => "service".to_owned(),
        label => label.to_owned(),
    }
}
