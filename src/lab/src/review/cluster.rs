//! Makes the objects of a cluster comparable with manifests, or with its objects of another day.
//!
//! **Contract.** What the cluster has filled in is no difference. Two objects that both come from
//! manifests are left as they are.

use hms_interop::settings::Author;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::edits::Edit;
use super::result::Remark;
use crate::import::lock::{Field, Format, Lock, Object};

/// The CPU target in `autoscaling/v1`, and in the version in which kubectl prints every autoscaler.
const CPU_TARGET_V1: &str = "spec.targetCPUUtilizationPercentage";
const CPU_TARGET_V2: &str = "spec.metrics[0].resource.target.averageUtilization";

/// Removes the differences that a cluster has made, and returns notes on what cannot be compared.
pub(super) fn align(old: &mut Lock, new: &mut Lock) -> Vec<Remark> {
    if !old.is_of_cluster() && !new.is_of_cluster() {
        return Vec::new();
    }
    let mut notes = Vec::new();
    if old.hides_values_of_cluster() {
        notes.push(
            "The lock is of a cluster's objects, so variables, arguments, annotations and ConfigMaps \
             are compared only by their names, and by the settings that the model reads from them."
                .to_owned(),
        );
    }

    // The locks of earlier releases have generated objects too.
    let generated: SortedSet<String> = new
        .objects
        .extract_if(.., |object| object.is_generated)
        .map(|object| object.name)
        .collect();
    old.objects.retain(|object| !generated.contains(&object.name));

    for after in &mut new.objects {
        let before = old.objects.iter_mut().find(|before| are_versions(before, after));
        if let Some(before) = before.filter(|before| before.is_of_cluster || after.is_of_cluster) {
            before.name.clone_from(&after.name);
            align_fields(before, after, old.format);
        }
    }
    keep_scaled_replicas(old, new);
    notes.into_iter().map(|text| Remark { text, place: None }).collect()
}

/// The positions of a lock's objects, by kind and name. kubectl sorts objects by their names, and of
/// several workloads or routes of a service the first counts, so both versions need the same order.
pub(super) fn order_of(lock: &Lock) -> SortedMap<String, SortedMap<String, usize>> {
    let mut order: SortedMap<_, SortedMap<_, _>> = SortedMap::new();
    for (position, (kind, _, name)) in lock.objects.iter().map(Object::identity).enumerate() {
        order.entry(kind.to_owned()).or_default().insert(name.to_owned(), position);
    }
    order
}

/// Whether an edit comes from a command or a variable, of which the lock has no digest.
pub(super) fn hides_cause(old: &Lock, edit: &Edit) -> bool {
    is_set_by_command(edit) && old.hides_values()
}

/// Whether an edit's key is one that a command or a variable sets.
pub(super) fn is_set_by_command(edit: &Edit) -> bool {
    let keys = ["workers", "queue", "probes.liveness_asks_server", "probes.readiness_asks_server"];
    keys.contains(&edit.key.as_str())
}

/// A manifest without a namespace goes wherever it is applied.
pub(super) fn are_versions(before: &Object, after: &Object) -> bool {
    let (kind, namespace, name) = before.identity();
    let (new_kind, new_namespace, new_name) = after.identity();
    (kind, name) == (new_kind, new_name)
        && namespace.zip(new_namespace).is_none_or(|(old, new)| old == new)
}

fn align_fields(before: &mut Object, after: &mut Object, format: Format) {
    for field in before.fields.iter_mut().chain(&mut after.fields) {
        if field.path == CPU_TARGET_V1 {
            CPU_TARGET_V2.clone_into(&mut field.path);
        }
        // An API server drops empty variables, which a lock does not mark.
        if field.is_private && field.path.ends_with(".value") && field.digest == format.digest("") {
            field.author = Author::Default;
        }
        // 0 and the Service's own port are two spellings of the default.
        if field.path.ends_with(".targetPort") && field.author == Author::Default {
            field.canonical = Some(0);
        }
    }

    // A default counts only against another value, so that its line can be blamed.
    drop_lone_defaults(before, after);
    drop_lone_defaults(after, before);

    // A variable can be stated twice, so each field is paired once.
    let mut unpaired: SortedMap<&str, Vec<&Field>> = SortedMap::new();
    for field in after.fields.iter().rev() {
        unpaired.entry(&field.path).or_default().push(field);
    }
    for old in &mut before.fields {
        let Some(new) = unpaired.get_mut(old.path.as_str()).and_then(Vec::pop) else { continue };
        let is_hidden = before.is_of_cluster && old.is_private;
        let is_respelled = old.canonical.is_some() && old.canonical == new.canonical;
        if is_hidden || is_respelled || [old.author, new.author].contains(&Author::Cluster) {
            old.digest = new.digest;
        }
    }
}

fn drop_lone_defaults(object: &mut Object, other: &Object) {
    let paths: SortedSet<&String> = other.fields.iter().map(|field| &field.path).collect();
    object.fields.retain(|field| field.author == Author::User || paths.contains(&field.path));
}

/// A cluster shows how many replicas an autoscaler wants at the moment. They stay, as far as its
/// new range allows.
fn keep_scaled_replicas(old: &Lock, new: &mut Lock) {
    const REPLICAS: &str = "replicas";
    const MIN: &str = "autoscaler.min";
    for (service, pods) in &new.pods {
        let mut objects = old.objects.iter().chain(&new.objects);
        if objects.any(|object| object.is_of_cluster && object.is_about(service))
            && let Some((min, max)) = pods.scaled_range
            && let Some(before) = old.services.get(service)
            && let Some(after) = new.services.get_mut(service)
            && let Some(Ok(running)) = before.get(REPLICAS).map(|count| count.parse::<u32>())
        {
            after.insert(REPLICAS.to_owned(), running.clamp(min, max).to_string());

            // Without the key, a scenario takes the replicas as the minimum.
            after.remove(MIN);
            if after.contains_key("autoscaler.max") && (before.contains_key(MIN) || min < running) {
                after.insert(MIN.to_owned(), min.to_string());
            }
        }
    }
}
