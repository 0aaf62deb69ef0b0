//! Reads the files under review, and finds what they change.
//!
//! **Contract.** A change is a difference between these files and those of the import, so the
//! user's edits of the model stay. Each field that differs either has a part in a change of the
//! model, or is listed as not modelled.

use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::input_files::{read_stack_text, stack_text_at};
use hms_inputs::shell::quoted;
use hms_interop::error::BadInput;
use hms_interop::repository::origins::Origins;
use hms_interop::scenario::stated;
use hms_interop::settings::Arrangement;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::System;
use hms_stack::Configuration;
use hms_study::outcomes::Touch;
use hms_trial::settings::{Overrides, Scope, effective};

use super::differences::{self, differences, locate, moved, not_modelled};
use super::doubts::doubts;
use super::edits::{self, Edit};
use super::error::Error;
use super::evidence::{self, assumed_work};
use super::result::{Change, Remark, listed};
use super::unlisted::Unlisted;
use super::upgrade::{self, drop_rereadings, has_cause};
use super::{cluster, routes};
use crate::Stop;
use crate::import::files::{Found, bad};
use crate::import::lock::{Lock, Object};
use crate::import::selection::{Request, Selection};

/// What some files change in a model.
#[derive(Debug, Default)]
pub(super) struct Proposal {
    pub(super) groups: Vec<Group>,
    pub(super) not_modelled: Vec<Remark>,
    pub(super) notes: Vec<Remark>,
}

/// The edits of one service and topic; at least one.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) change: Change,
    pub(super) edits: Vec<Edit>,
}

impl Group {
    /// Its topic and new values without the service, so that the same policy at two services
    /// compares equal. `None` unless all edits are policies: see [`Edit::is_policy`].
    pub(super) fn policy(&self) -> Option<SortedSet<String>> {
        let changing = self.edits.iter().filter(|edit| edit.changes_value());
        let mut values =
            SortedSet::from_iter(changing.map(|edit| format!("{} {:?}", edit.key, edit.after)));
        values.insert(self.edits[0].topic().to_owned());
        self.edits.iter().all(Edit::is_policy).then_some(values)
    }

    pub(super) fn touches(&self) -> impl Iterator<Item = Touch> {
        self.edits.iter().map(|edit| Touch::new(&edit.scope, &edit.key))
    }
}

impl Proposal {
    pub(super) fn read(
        model: &Inputs,
        file: &Path,
        paths: &[PathBuf],
        stop: Stop<'_>,
    ) -> Result<Proposal, Error> {
        let lock = Lock::find(file, model)?;
        let has_lock = lock.is_some();
        // Without the lock, the user's edits of an imported model would look like changed files.
        let text = model.scenario_text();
        if !has_lock && text.contains("Written by `hms import`") && text.contains("  # read") {
            let cause = "the file NAME.import.lock, which says what the import read, is missing";
            let fix = "put it beside the model, or import the unchanged files again";
            return Err(bad(&file.display().to_string(), cause, fix).into());
        }
        let mut old = lock.unwrap_or_default();
        upgrade::complete(&mut old);
        routes::renumber(&mut old);
        let Files { lock: new, origins, unlisted, mut notes } =
            read_files(model, file, paths, &mut old, stop)?;
        if has_lock {
            notes.extend(evidence::notes_on(&new));
            notes.extend(upgrade::warnings(&old));
        }
        if old.hides_values() && !old.hides_values_of_cluster() {
            let text = "Commands, arguments and variables are compared only by the settings that the \
                model reads from them.";
            notes.push(Remark { text: text.to_owned(), place: None });
        }
        let stack = parse_stack(&new.stack)?;
        let old_stack = if has_lock {
            let old_stack = parse_stack(&old.stack)?;
            check_is_complete(&paths[0], [(&old, &old_stack), (&new, &stack)], &unlisted)?;
            old_stack
        } else {
            stack_to_replace(model, &stack, &new.stack)?
        };
        let differences = if has_lock { differences(&old, &new) } else { Vec::new() };
        let moved = moved([&old, &new], &differences);
        let mut unread = unlisted.not_judged();
        for place in unread.iter_mut().filter_map(|remark| remark.place.as_mut()) {
            *place = origins.of(place);
        }
        unread.extend(differences::unread([&old, &new]));
        // An edited model, or another version of HMS, may read the same files in another way.
        // But only the edits show a change of a value that the lock hides.
        if has_lock && differences.is_empty() && moved.is_none() && !old.hides_values() {
            return Ok(Proposal { groups: Vec::new(), not_modelled: unread, notes });
        }
        let mut edits = edits::of_scenario(model, &old, &new);
        edits.extend(edits::of_stack(model, old_stack, stack));
        edits.retain(|edit| {
            !has_lock || has_cause(edit, &differences) || cluster::hides_cause(&old, edit)
        });
        unlisted.drop_edits([&old, &new], &differences, &mut edits);
        if has_lock {
            edits.retain(|edit| !upgrade::is_of_unread_line(edit, [&old, &new], &differences));
            notes.extend(drop_rereadings([&old, &new], &differences, &mut edits));
        }
        edits::drop_inferred_health(model, &new, &mut edits);
        let changed = edits::apply(model, &edits)?;
        for edit in &mut edits {
            let suspects = if cluster::hides_cause(&old, edit) { &[] } else { &differences[..] };
            edit.place = locate(edit, &new, suspects);
            // A removed setting falls back on a wider one, or on its default.
            let now = effective(changed.stated_scenario(), changed.stack(), &edit.scope, &edit.key);
            edit.after = edit.after.take().or(now.map(|value| value.to_string()));
        }
        if old.is_of_cluster() || new.is_of_cluster() {
            // A cluster spells out the defaults of every workload.
            edits.retain(|edit| edit.changes_value() || !matches!(edit.scope, Scope::Service(_)));
        }
        let mut not_modelled = not_modelled([&old, &new], &differences, &edits);
        not_modelled.extend(moved.into_iter().chain(unread));
        not_modelled.extend(edits.iter().filter_map(|edit| assumed_work(model, &changed, edit)));
        if !has_lock {
            let text = "No NAME.import.lock is beside the model, so the values of these files replace \
                its own, and changes that HMS does not model go unnoticed. `hms import` writes one.";
            not_modelled.push(Remark { text: text.to_owned(), place: None });
        }
        not_modelled.extend(evidence::set_aside(model, [&old, &new], &mut edits));
        let places = edits.iter_mut().map(|edit| &mut edit.place);
        for place in places.chain(not_modelled.iter_mut().map(|remark| &mut remark.place)).flatten()
        {
            *place = origins.of(place);
        }

        let groups = groups(edits);
        let mut doubts = doubts(&new, &differences, &groups);
        for place in doubts.iter_mut().filter_map(|doubt| doubt.place.as_mut()) {
            *place = origins.of(place);
        }
        not_modelled.splice(..0, doubts);
        Ok(Proposal { groups, not_modelled, notes })
    }
}

/// The files under review.
struct Files {
    lock: Lock,
    origins: Origins,
    unlisted: Unlisted,
    /// What cannot be compared.
    notes: Vec<Remark>,
}

/// Reads the files, and makes them and the `old` lock comparable.
fn read_files(
    model: &Inputs,
    file: &Path,
    paths: &[PathBuf],
    old: &mut Lock,
    stop: Stop<'_>,
) -> Result<Files, Error> {
    let mut found = Found::read(paths)?;
    let command = &|paths: &str| {
        // Only an import chooses namespaces.
        if paths.contains(" --namespace ") {
            format!("hms import {paths}")
        } else {
            format!("hms review {} --with {paths}", quoted(file))
        }
    };
    let request = Request {
        paths,
        namespaces: &old.namespaces,
        target: None,
        has_model: true,
        command,
        stop,
    };
    let selection = Selection::make(&mut found, &request)
        .map_err(|error| if stop() { Error::Interrupted } else { error.into() })?;
    found.settings.retain(|file| !upgrade::is_unread_snippet(old, file));
    let origins = selection.origins();
    let unread = selection.unread(&found, file);
    let read = |arrangement| {
        stated::read_arranged(model.stated_scenario(), &found.settings, arrangement)
            .map_err(|error| origins.blame(error))
    };
    let stated = read(Arrangement::default())?;
    let mut new = Lock::new(stated.clone(), &old.namespaces, &unread, old.format);

    let (unlisted, positions) = Unlisted::take(old, &new);
    if old.is_of_cluster() || new.is_of_cluster() {
        // A lock has other names for the objects that Kustomize generates.
        let left_out = positions.iter().map(|at| stated.objects[*at].name.clone()).collect();
        let arranged = read(Arrangement { left_out, order: cluster::order_of(old) })?;
        new = Lock::new(arranged, &old.namespaces, &unread, old.format);
    }
    routes::renumber(&mut new);
    let mut notes = unlisted.notes();
    notes.extend(cluster::align(old, &mut new));
    unlisted.align(old, &mut new);

    check_is_running(old, &new).map_err(|error| origins.blame(error))?;
    let is_unchanged = !new.objects.is_empty() && differences(old, &new).is_empty();
    if is_unchanged
        || (stated.is_related && !shares_names_by_chance(old, &new, stated.foreign.len()))
    {
        check_is_reachable(old, &new).map_err(|error| origins.blame(error))?;
        return Ok(Files { lock: new, origins, unlisted, notes });
    }
    let services = listed(new.services.keys());
    let cause = if stated.foreign.is_empty() {
        format!("the files have no settings for the model's services ({services})")
    } else {
        format!(
            "the files are of another system: they have {}, and the model has {services}",
            listed(&stated.foreign)
        )
    };
    let fix = "name the manifests or proxy settings from which the model was imported";
    Err(bad(&paths[0].display().to_string(), &cause, fix).into())
}

/// Whether the files seem to be of another system, although they name some of the model's services:
/// many systems have a `frontend`. `foreign_services` counts those that only the files have.
fn shares_names_by_chance(old: &Lock, new: &Lock, foreign_services: usize) -> bool {
    let shared_services = new.services.keys().filter(|service| has_replicas(new, service)).count();
    let known_objects = new.objects.iter().filter(|object| old.has_object(&object.name)).count();
    let lacks_most_services = 2 * shared_services < new.services.len();
    let are_most_objects_new = 2 * known_objects < new.objects.len();
    shared_services < foreign_services
        && (lacks_most_services || !old.objects.is_empty())
        && are_most_objects_new
}

pub(super) fn parse_stack(text: &str) -> Result<Configuration, Error> {
    let text = stack_text_at(Path::new("the settings"), text.to_owned());
    Ok(read_stack_text(text)?.configuration().clone())
}

fn has_replicas(lock: &Lock, service: &str) -> bool {
    lock.services.get(service).is_some_and(|keys| keys.contains_key("replicas"))
}

/// Refuses files that scale a service to 0, which a model cannot express.
fn check_is_running(old: &Lock, new: &Lock) -> Result<(), BadInput> {
    let has_stopped = |name: &&String| {
        !has_replicas(new, name) && (has_replicas(old, name) || old.objects.is_empty())
    };
    for service in new.services.keys().filter(has_stopped) {
        for object in &new.objects {
            let mut versions =
                old.objects.iter().filter(|earlier| earlier.name == object.name).chain([object]);
            if let Some(field) = object.fields.iter().find(|field| field.path == "spec.replicas")
                && field.digest == new.format.digest("0")
                && versions.any(|version| version.is_about(service))
            {
                return Err(BadInput {
                    place: object.place_of(field),
                    cause: format!("{} is scaled to 0, so all calls to it fail", listed([service])),
                    fix: "keep a replica; if the service is gone, import again".to_owned(),
                });
            }
        }
    }
    Ok(())
}

/// Refuses files in which a Service no longer leads to its pods, which a model cannot express.
fn check_is_reachable(old: &Lock, new: &Lock) -> Result<(), BadInput> {
    for (service, hosts) in &old.hosts {
        let Some(present) = new.hosts.get(service) else { continue };
        for host in hosts {
            let (lock, what) = match (new.empty_hosts.contains(host), present.is_empty()) {
                (true, _) => (new, "selects no pod any more"),
                (false, true) => (old, "is gone, or leads elsewhere"),
                (false, false) => continue,
            };
            let is_host = |object: &&Object| {
                object.name.starts_with("Service ")
                    && object.name.rsplit([' ', '/']).next() == Some(host)
            };
            let Some(object) = lock.objects.iter().find(is_host) else { continue };
            let selector =
                object.fields.iter().find(|field| field.path.starts_with("spec.selector"));
            return Err(BadInput {
                place: selector
                    .map_or_else(|| object.place.clone(), |field| object.place_of(field)),
                cause: format!(
                    "the Service {} {what}, so its calls do not reach {}",
                    listed([host]),
                    listed([service])
                ),
                fix:
                    "let it select the labels of the pods; if the change is intended, import again"
                        .to_owned(),
            });
        }
    }
    Ok(())
}

/// Refuses files that lack a service or a system of the import, since a forgotten file would look
/// like the removal of all its settings.
fn check_is_complete(
    path: &Path,
    [(old, old_stack), (new, new_stack)]: [(&Lock, &Configuration); 2],
    unlisted: &Unlisted,
) -> Result<(), Error> {
    let is_missing = |service: &&String| {
        has_replicas(old, service) && !has_replicas(new, service) && !unlisted.has_pods_of(service)
    };
    let services: Vec<_> = new.services.keys().filter(is_missing).collect();

    let of_manifests = [System::Kubernetes, System::Istio, System::GatewayApi].map(System::name);
    let may_be_unlisted =
        |system: &str| unlisted.has_shaped_lock() && of_manifests.contains(&system);
    let systems: Vec<_> = (old_stack.systems.iter())
        .filter(|system| !new_stack.systems.contains(system) && !may_be_unlisted(system))
        .collect();

    let cause = match (&services[..], &systems[..]) {
        ([], []) => return Ok(()),
        ([], _) => {
            format!("the files have no settings of {}, unlike those of the import", listed(systems))
        }
        _ => format!("the files have no replicas of {}, which the model needs", listed(services)),
    };
    let fix = "name all files of the system, not only the changed ones; if that part is gone, import again";
    Err(bad(&path.display().to_string(), &cause, fix).into())
}

/// Without a lock: what the stack of the files, with this text, is taken to replace. That is the
/// defaults of their systems, or the model's own parameters if it lacks one of these systems.
fn stack_to_replace(
    model: &Inputs,
    new: &Configuration,
    text: &str,
) -> Result<Configuration, Error> {
    let own = model.stack();
    if new.systems.iter().all(|system| own.systems.contains(system)) {
        let is_head = |line: &&str| {
            ["version ", "extends ", "system "].iter().any(|key| line.starts_with(key))
        };
        return parse_stack(&Vec::from_iter(text.lines().filter(is_head)).join("\n"));
    }
    Ok(Configuration { overrides: Overrides::default(), ..own.clone() })
}

fn groups(edits: Vec<Edit>) -> Vec<Group> {
    let mut by_name: SortedMap<String, Vec<Edit>> = SortedMap::new();
    for edit in edits {
        let name = format!("{}.{}", edit.service().unwrap_or("all"), edit.topic());
        by_name.entry(name).or_default().push(edit);
    }
    by_name
        .into_iter()
        .map(|(name, edits)| Group { change: describe(&name, &edits), edits })
        .collect()
}

fn describe(name: &str, edits: &[Edit]) -> Change {
    let values = edits.iter().map(|edit| {
        format!("{} {} {}\n", edit.scope, edit.key, edit.after.as_deref().unwrap_or_default())
    });
    let digest = blake3::hash(String::from_iter(SortedSet::from_iter(values)).as_bytes()).to_hex();
    let name =
        name.replace(|sign: char| !sign.is_ascii_alphanumeric() && !"._-".contains(sign), "_");
    // Files state many defaults beside the value that matters.
    let mut shown = Vec::from_iter(edits.iter().filter(|edit| edit.changes_value()));
    if shown.is_empty() {
        shown.extend(edits);
    }
    let subject = match (&shown[0].scope, shown[0].service()) {
        (Scope::Service(name), _) => name.clone(),
        (Scope::Calls { .. }, Some(name)) => format!("calls to {name}"),
        (Scope::Calls { .. }, None) => "all services".to_owned(),
    };
    let texts = shown.iter().map(|edit| edit.text());
    // A change of the whole stack lists all its values, since no line of the files shows them.
    let text = if shown.iter().all(|edit| edit.scope == Scope::ALL_CALLS) {
        Vec::from_iter(texts).join(", ")
    } else {
        listed(SortedSet::from_iter(texts))
    };
    Change {
        id: format!("{name}-{}", &digest[..4]),
        text: format!("{subject}: {text}"),
        place: shown.iter().find_map(|edit| edit.place.clone()),
        is_accepted: false,
    }
}
