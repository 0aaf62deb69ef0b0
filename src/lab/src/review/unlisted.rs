//! The objects that only one version of the files can have, because the other is a dump of a
//! cluster that was not asked for them, or because a controller has made them.
//!
//! **Contract.** They are neither new nor gone, and no edit comes from them. The new files are read
//! again without theirs. A lock cannot be read again, so beside such objects in it, an edit needs a
//! cause among the other objects.

use hms_interop::settings::Listing;
use hms_interop::source::Place;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_trial::settings::Scope;

use super::cluster::{are_versions, hides_cause, is_set_by_command};
use super::differences::Difference;
use super::edits::Edit;
use super::result::{Remark, listed};
use crate::import::lock::{Lock, Object};

/// Kinds from which the model reads nothing.
const UNREAD_KINDS: [&str; 10] = [
    "ClusterRole",
    "ClusterRoleBinding",
    "Kustomization",
    "PersistentVolumeClaim",
    "PodMonitor",
    "PrometheusRule",
    "Role",
    "RoleBinding",
    "ServiceAccount",
    "ServiceMonitor",
];
/// Kinds that the model reads, but that do not belong in the dump of a namespace.
const UNASKED_KINDS: [&str; 2] = ["Namespace", "Secret"];

/// Why an object has no other version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    /// The dump lacks this resource.
    Resource(String),
    /// The dump lacks this namespace.
    Namespace(String),
    /// The dump lacks its kind, and nobody should add it.
    Unasked,
    /// A controller has made it.
    Owned,
}

/// The objects that a review does not compare.
#[derive(Debug, Default)]
pub(super) struct Unlisted {
    old: Vec<(Object, Reason)>,
    new: Vec<(Object, Reason)>,
    /// The Services that select the pods of these objects.
    hosts: SortedSet<String>,
    /// Those of the dumps that lack a resource.
    commands: SortedSet<String>,
}

impl Unlisted {
    /// Takes them out of the `old` lock, and returns their positions among the `new` objects.
    pub(super) fn take(old: &mut Lock, new: &Lock) -> (Unlisted, Vec<usize>) {
        let in_old = reasons(old, new);
        let in_new = reasons(new, old);
        let mut unlisted = Unlisted::default();
        for (found, dump) in [(&in_old, new), (&in_new, &*old)] {
            let resources = found.iter().filter_map(|reason| match reason {
                Some(Reason::Resource(name)) => Some(name.as_str()),
                _ => None,
            });
            let resources: Vec<&str> = resources.collect();
            let listing = dump.listing.as_ref().filter(|_| !resources.is_empty());
            unlisted.commands.extend(listing.map(|listing| listing.command(resources)));
        }

        for (object, reason) in std::mem::take(&mut old.objects).into_iter().zip(in_old) {
            match reason {
                Some(reason) => unlisted.old.push((object, reason)),
                None => old.objects.push(object),
            }
        }
        let mut positions = Vec::new();
        for (position, reason) in in_new.into_iter().enumerate() {
            let Some(reason) = reason else { continue };
            unlisted.new.push((new.objects[position].clone(), reason));
            positions.push(position);
        }

        let hosts = old.hosts.iter().chain(&new.hosts);
        let hosts = hosts.filter(|(service, _)| unlisted.has_pods_of(service));
        unlisted.hosts = hosts.flat_map(|(_, hosts)| hosts.clone()).collect();
        (unlisted, positions)
    }

    /// Removes from both locks what follows from their absence: Services without pods, and the
    /// replicas that they decide.
    pub(super) fn align(&self, old: &mut Lock, new: &mut Lock) {
        new.empty_hosts.retain(|host| !self.hosts.contains(host));
        for service in new.services.keys().filter(|service| self.has_replicas_of(service)) {
            let objects = old.objects.iter_mut().chain(&mut new.objects);
            for object in objects.filter(|object| object.is_about(service)) {
                object.fields.retain(|field| field.path != "spec.replicas");
            }
        }
    }

    /// Whether some values of the old lock may come from them.
    pub(super) fn has_shaped_lock(&self) -> bool {
        self.old.iter().any(|(object, _)| !UNREAD_KINDS.contains(&object.identity().0))
    }

    /// Whether one of them is a workload of a service.
    pub(super) fn has_pods_of(&self, service: &str) -> bool {
        self.about(service).any(Object::has_pods)
    }

    fn has_replicas_of(&self, service: &str) -> bool {
        let mut fields = self.about(service).flat_map(|object| &object.fields);
        self.has_pods_of(service)
            || fields.any(|field| field.path.starts_with("spec.scaleTargetRef."))
    }

    fn about(&self, service: &str) -> impl Iterator<Item = &Object> {
        let objects = self.old.iter().chain(&self.new).map(|(object, _)| object);
        objects.filter(move |object| object.is_about(service))
    }

    /// Removes the edits that may come from them.
    pub(super) fn drop_edits(
        &self,
        [old, new]: [&Lock; 2],
        differences: &[Difference<'_>],
        edits: &mut Vec<Edit>,
    ) {
        edits.retain(|edit| match &edit.scope {
            Scope::Service(name) if edit.key == "replicas" || edit.topic() == "autoscaler" => {
                !self.has_replicas_of(name)
            }
            Scope::Service(name) => !self.has_pods_of(name),
            Scope::Calls { .. } => true,
        });
        if !self.has_shaped_lock() {
            return;
        }

        // The settings of calls are stated relative to the defaults of their systems.
        if edits.iter().any(|edit| edit.topic() == "system") {
            edits.retain(|edit| matches!(edit.scope, Scope::Service(_)));
        }

        let stated: SortedSet<Place> = (self.old.iter())
            .flat_map(|(object, _)| object.fields.iter().map(|field| object.place_of(field)))
            .collect();
        let added = differences.iter().filter(|difference| difference.is_in(new));
        let mut changed: SortedSet<Place> = added.map(|added| added.place.clone()).collect();
        if old.hides_values() {
            let private = new.fields().filter(|(_, field)| field.is_private);
            changed.extend(private.map(|(object, field)| object.place_of(field)));
        }
        edits.retain(|edit| {
            let is_cause = |difference: &Difference<'_>| {
                edit.service().is_none_or(|name| difference.object.is_about(name))
                    && (difference.has_topic_of(edit)
                        || (difference.field.is_private && is_set_by_command(edit)))
            };
            let is_at = |lock: &Lock, places: &SortedSet<Place>| {
                lock.place(&edit.scope, &edit.key).is_some_and(|place| places.contains(&place))
            };
            !is_at(old, &stated)
                && (is_at(new, &changed)
                    || hides_cause(old, edit)
                    || differences.iter().any(is_cause))
        });
    }

    /// Names those that may have changed the system, and what the dump lacks.
    pub(super) fn not_judged(&self) -> Vec<Remark> {
        let remark = |(reason, objects): (&Reason, Vec<&Object>)| {
            let lack = match reason {
                Reason::Resource(name) => format!("no {name}"),
                Reason::Namespace(name) => format!("nothing of the namespace {name}"),
                Reason::Unasked | Reason::Owned => return None,
            };
            let text = format!(
                "kubectl has printed {lack}, so the review cannot tell whether these have changed: {}.",
                names(&objects)
            );
            let place = Some(objects[0].place.clone());
            Some(Remark { text: text.replace(char::is_control, " "), place })
        };
        self.by_reason().into_iter().filter_map(remark).collect()
    }

    /// Names the others, and says how to get the missing kinds.
    pub(super) fn notes(&self) -> Vec<Remark> {
        let mut texts = Vec::new();
        for command in &self.commands {
            texts.push(format!(
                "To compare the missing kinds, use `{command}`. If the cluster has no such object \
                 yet, or kubectl does not know the kind, compare with the manifests before the \
                 change instead."
            ));
        }
        for (reason, objects) in self.by_reason() {
            let cause = match reason {
                Reason::Unasked => "The cluster's objects lack their kinds",
                Reason::Owned => "A controller has made them",
                Reason::Resource(_) | Reason::Namespace(_) => continue,
            };
            texts.push(format!("{cause}, so these are not compared: {}.", names(&objects)));
        }
        texts.into_iter().map(|text| Remark { text, place: None }).collect()
    }

    fn by_reason(&self) -> SortedMap<&Reason, Vec<&Object>> {
        let mut by_reason: SortedMap<_, Vec<_>> = SortedMap::new();
        for (object, reason) in self.new.iter().chain(&self.old) {
            by_reason.entry(reason).or_default().push(object);
        }
        by_reason
    }
}

fn names(objects: &[&Object]) -> String {
    listed(objects.iter().map(|object| &object.name))
}

/// For each object of a lock, why the `other` one cannot have it.
fn reasons(lock: &Lock, other: &Lock) -> Vec<Option<Reason>> {
    // Files that have nothing in the dump's namespaces are of another environment, not of more.
    let is_in_dump = |object: &Object, listing: &Listing| {
        object.identity().1.is_none_or(|namespace| listing.has_namespace(namespace))
    };
    let mut workloads = lock.objects.iter().filter(|object| object.has_pods());
    let shares_namespace = (other.listing.as_ref())
        .is_some_and(|listing| workloads.any(|workload| is_in_dump(workload, listing)));

    let reason = |object: &Object| {
        if object.is_file() || object.is_generated {
            return None;
        }
        if object.is_owned && !other.objects.iter().any(|version| are_versions(version, object)) {
            return Some(Reason::Owned);
        }

        let listing = other.listing.as_ref()?;
        let (kind, namespace, _) = object.identity();
        let resource = object.resource();
        if listing.has_resource(&resource) {
            let is_elsewhere = shares_namespace && !is_in_dump(object, listing);
            namespace.filter(|_| is_elsewhere).map(|name| Reason::Namespace(name.to_owned()))
        } else if UNREAD_KINDS.contains(&kind) || UNASKED_KINDS.contains(&kind) {
            Some(Reason::Unasked)
        } else {
            Some(Reason::Resource(resource))
        }
    };
    lock.objects.iter().map(reason).collect()
}
