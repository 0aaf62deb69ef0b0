//! The releases that a repository declares and HMS cannot render, and how to import them instead.

use std::path::PathBuf;

use hms_interop::note::{Note, NoteKind};
use hms_machine::sorted::SortedSet;

/// The other way to get what is deployed, beside [`kubectl_get`].
pub(super) const RENDERERS: &str = "the output of `helm template` or `kustomize build`";

/// A release whose manifests are unknown.
#[derive(Clone, Debug, Default)]
pub(super) struct Unrendered {
    /// Its name, perhaps with the reason.
    pub(super) name: String,
    /// Where it is installed. That of an ApplicationSet may be a template.
    pub(super) namespace: Option<String>,
    /// For an ApplicationSet, the canonical folder that has its charts.
    pub(super) charts: Option<PathBuf>,
}

/// The command that prints what is deployed. It has the releases' namespace, if they agree on one.
pub(super) fn kubectl_get(releases: &[&Unrendered]) -> String {
    let namespaces: SortedSet<_> =
        releases.iter().map(|release| release.namespace.as_deref()).collect();
    let common = namespaces
        .first()
        .copied()
        .flatten()
        .filter(|name| namespaces.len() == 1 && is_label(name));
    format!("kubectl get all,pdb,ing,cm -o yaml -n {}", common.unwrap_or("NAMESPACE"))
}

/// Whether Kubernetes allows this name, which then needs no quotes in a shell.
fn is_label(name: &str) -> bool {
    name.starts_with(|sign: char| sign.is_ascii_alphanumeric())
        && name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '-')
}

/// Names the releases, and says how to import them. A summary shortens each note, so there are two.
pub(super) fn notes(releases: &[&Unrendered]) -> Vec<Note> {
    let names = releases.iter().map(|release| &release.name);
    let Some(missing) = Note::listing(NoteKind::Unknown, "releases that HMS cannot render", names)
    else {
        return Vec::new();
    };
    let text = format!("what they deploy; import `{}`, or {RENDERERS}", kubectl_get(releases));
    vec![missing, Note::new(NoteKind::Unknown, text, None)]
}
