//! Whether manifests use Istio, and in which ways their mesh is not the default one with sidecars.

use crate::document::{Document, Node};
use crate::note::{Note, NoteKind};
use crate::settings::kubernetes::Object;
use crate::settings::routing::note;
use crate::source::Source;

pub(in crate::settings) fn is_used(objects: &[Object<'_>]) -> bool {
    objects.iter().any(Object::implies_istio)
}

/// The mesh's configuration, if it has a key.
pub(super) fn configuring<'a>(objects: &[Object<'a>], key: &str) -> Option<Node<'a>> {
    objects.iter().find_map(|object| {
        if !object.is("", "ConfigMap") || !object.name.starts_with("istio") {
            return object.node.at(&["spec", "meshConfig", key]);
        }
        let mesh = object.node.at(&["data", "mesh"])?;
        let source = Source::embedded(String::new(), mesh.as_str()?);
        Document::parse(&source).ok()?.roots().any(|root| root.get(key).is_some()).then_some(mesh)
    })
}

/// What the model lacks of this mesh.
pub(in crate::settings) fn differences(objects: &[Object<'_>]) -> Vec<Note> {
    let has_waypoint = objects
        .iter()
        .any(|object| object.label("istio.io/use-waypoint").is_some_and(|name| name != "none"));
    let ambient =
        objects.iter().find(|object| object.label("istio.io/dataplane-mode") == Some("ambient"));
    let of_ambient = if has_waypoint {
        "ambient mode is not modelled: only services with a waypoint get timeouts and retries, and \
         all callers share its limits"
    } else {
        "ambient mode is not modelled: without a waypoint, Istio gives calls between services no \
         timeouts, retries or limits; add one with `istioctl waypoint apply`"
    };
    let all = [
        (ambient.map(|object| object.node), of_ambient),
        (
            configuring(objects, "defaultHttpRetryPolicy"),
            "the mesh's `defaultHttpRetryPolicy` is not modelled: routes without `retries` are \
             simulated with two retries of failed connections; state your own in the stack file",
        ),
        (
            configuring(objects, "localityLbSetting"),
            "the mesh's `localityLbSetting` is not modelled; if it is off, set \
             `balancing.locality_failover = false` in the stack file",
        ),
    ];
    all.into_iter().filter_map(|(at, text)| Some(note(NoteKind::Ignored, text, at?))).collect()
}
