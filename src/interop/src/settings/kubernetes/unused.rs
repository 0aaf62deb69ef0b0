//! Names the objects and keys of manifests that no reader has used.

use hms_machine::sorted::SortedSet;

use super::Manifests;
use super::objects::{Object, WORKLOADS};
use crate::document::is_misspelling;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::SystemSettings;
use crate::settings::routing::note;

/// The groups and kinds that some reader uses, besides workloads.
const READ: [(&str, &str); 12] = [
    ("", "ConfigMap"),
    ("", "Namespace"),
    ("", "Service"),
    ("autoscaling", "HorizontalPodAutoscaler"),
    ("extensions", "Ingress"),
    ("gateway.networking.k8s.io", "Gateway"),
    ("gateway.networking.k8s.io", "HTTPRoute"),
    ("networking.istio.io", "DestinationRule"),
    ("networking.istio.io", "Gateway"),
    ("networking.istio.io", "VirtualService"),
    ("networking.k8s.io", "Ingress"),
    ("policy", "PodDisruptionBudget"),
];

/// Ends of the kinds that have no say in replicas or calls. Any other kind may have.
const HARMLESS: &str = "Account AnalysisTemplate Authentication AuthorizationPolicy Binding \
    Certificate Claim Class Component Definition Grant Issuer Job Kustomization Monitor \
    NetworkPolicy PrometheusRule Role Secret SecurityPolicy Telemetry Volume WebhookConfiguration";

/// Rejects a kind that is nearly a known one of its group, as Kubernetes would.
pub(super) fn check_kinds(objects: &[Object<'_>]) -> Result<(), BadInput> {
    for object in objects {
        let mut known = READ.iter().chain(&WORKLOADS).filter(|(group, _)| *group == object.group());
        if let Some((_, meant)) = known.find(|(_, kind)| is_misspelling(object.kind, kind)) {
            let at = object.node.get("kind").unwrap_or(object.node);
            let cause = format!("there is no kind `{}`", object.kind.escape_debug());
            return Err(at.error(cause, format!("write `{meant}`")));
        }
    }
    Ok(())
}

/// Call it after all readers of the manifests.
pub(in crate::settings) fn report(
    manifests: &Manifests,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let apps = &manifests.directory.apps;
    let workloads = apps.values().flat_map(|app| &app.workloads);
    let attached: SortedSet<_> = workloads.filter_map(|workload| workload.autoscaler).collect();
    let mut harmless = SortedSet::new();
    for object in manifests.objects()? {
        let kind = object.kind.escape_debug().to_string();
        if !object.is_workload() && !READ.contains(&(object.group(), object.kind)) {
            if object.is_owned() || HARMLESS.split(' ').any(|end| kind.ends_with(end)) {
                harmless.insert(kind);
            } else {
                let version = object.api_version.escape_debug();
                let text = format!("the kind {kind} of {version} is not modelled");
                found.unread.add_significant(text, object.node.place());
            }
        } else if kind == "HorizontalPodAutoscaler"
            && !attached.contains(&(object.file, object.node.id()))
        {
            let name = object.name.escape_debug();
            let text =
                format!("the autoscaler {name}, whose workload is missing or has another one");
            found.notes.push(note(NoteKind::Ignored, text, object.node));
        } else if kind != "ConfigMap" {
            // Labels and the status set nothing, while each annotation may.
            let paths: [&[&str]; 2] = [&["status"], &["metadata", "labels"]];
            paths.iter().filter_map(|path| object.node.at(path)).for_each(|node| node.mark_all());
            object.node.at(&["metadata", "annotations"]);
            found.unread.add_rest(&kind, object.node);
        }
    }
    let unmatched = manifests
        .directory
        .all_hosts()
        .filter(|host| host.apps.is_empty() && !host.selector.is_empty());
    found.empty_hosts = unmatched.map(|host| host.name.clone()).collect();
    let heading = "the pods of Services that select no workload of the model";
    found.notes.extend(Note::listing(NoteKind::Unknown, heading, &found.empty_hosts));
    let empty = apps
        .iter()
        .filter(|(name, app)| app.workloads.is_empty() && !found.empty_hosts.contains(name))
        .map(|(name, _)| name);
    let heading = "Services without a workload of their own in the files";
    found.notes.extend(Note::listing(NoteKind::Ignored, heading, empty));
    found.notes.extend(Note::listing(NoteKind::Ignored, "objects of other kinds", harmless));
    Ok(())
}
