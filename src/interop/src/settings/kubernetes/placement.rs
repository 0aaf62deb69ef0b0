//! Reads where the pods of a workload may run.
//!
//! Anti-affinity and spread among a workload's own pods are modelled, by node and by zone, and so is a
//! `hostPort`. Any other requirement sets [`UNKNOWN`]. Preferences keep no pod from starting.

use hms_scenario::model::Domain;

use super::directory::{Directory, Workload};
use super::lifecycle::POD;
use super::objects::may_share_namespace;
use super::selectors;
use crate::document::{Document, Node};
use crate::error::BadInput;
use crate::note::Note;
use crate::settings::Value;
use crate::settings::routing::{Policy, ignore};

pub(super) const ANTI_AFFINITY: &str = "deployment.anti_affinity";
pub(super) const UNKNOWN: &str = "deployment.unknown_placement";
const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
/// Keys that change which pods or domains a term counts.
const REFINEMENTS: [&str; 5] =
    ["matchLabelKeys", "mismatchLabelKeys", "minDomains", "namespaces", "namespaceSelector"];

pub(super) fn read(
    workload: &Workload,
    directory: &Directory,
    documents: &[Document],
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = Policy::default();
    let (file, template) = workload.template;
    let Some(pod) = documents[file].node(template).at(&POD) else { return Ok(policy) };
    let mut unknown = other_requirements(pod)?;
    for container in pod.list_at(&["containers"])? {
        for port in container.get("ports").into_iter().flat_map(Node::items) {
            let of_network =
                pod.get("hostNetwork").filter(|stated| stated.as_str() == Some("true"));
            if let Some(at) =
                port.get("hostPort").filter(|number| number.as_str() != Some("0")).or(of_network)
            {
                policy.state(ANTI_AFFINITY, Value::Choice("node".to_owned()), at, notes);
            }
        }
    }
    for term in pod.list_at(&["affinity", "podAntiAffinity", REQUIRED])? {
        let name = match own_domain(term, workload, directory)? {
            Some(Domain::Node) if anti_affinity(&policy).is_some() => continue,
            Some(Domain::Node) => "node",
            Some(Domain::Zone) => "zone",
            None => {
                unknown.push(term);
                continue;
            }
        };
        policy.state(ANTI_AFFINITY, Value::Choice(name.to_owned()), term, notes);
    }
    for term in pod.list_at(&["topologySpreadConstraints"])? {
        if term.get("whenUnsatisfiable").and_then(Node::as_str) == Some("ScheduleAnyway") {
            notes.push(ignore("a preferred spread; pods go to the emptiest host", term));
            continue;
        }
        let key = match own_domain(term, workload, directory)? {
            Some(Domain::Node) => "deployment.node_skew",
            Some(Domain::Zone) => "deployment.zone_skew",
            None => {
                unknown.push(term);
                continue;
            }
        };
        let skew = term.get("maxSkew").map(Node::count).transpose()?.filter(|skew| *skew > 0);
        let skew = skew.ok_or_else(|| {
            term.error("this constraint has no `maxSkew` above 0", "write `maxSkew: 1`")
        })?;
        policy.state(key, Value::Integer(skew), term, notes);
    }
    for at in unknown {
        policy.state(UNKNOWN, Value::Switch(true), at, notes);
        let text = "this constraint on placement; a search leaves what depends on it alone";
        notes.push(Note { kind: crate::note::NoteKind::Unknown, ..ignore(text, at) });
    }
    Ok(policy)
}

/// What holds at most one pod.
pub(super) fn anti_affinity(policy: &Policy) -> Option<Domain> {
    let Value::Choice(name) = policy.get(ANTI_AFFINITY)? else { return None };
    Some(if name == "zone" { Domain::Zone } else { Domain::Node })
}

/// What a pod requires of other pods and of its node, apart from the platform.
fn other_requirements(pod: Node<'_>) -> Result<Vec<Node<'_>>, BadInput> {
    let is_platform =
        |key: &str| key.ends_with("kubernetes.io/os") || key.ends_with("kubernetes.io/arch");
    let mut found = pod.list_at(&["affinity", "podAffinity", REQUIRED])?;
    found.extend(pod.at(&["affinity", "nodeAffinity", REQUIRED]));
    found.extend(pod.get("nodeName"));
    found.extend(
        pod.get("nodeSelector").filter(|labels| labels.entries().any(|(key, _)| !is_platform(key))),
    );
    Ok(found)
}

/// The domain of a term that counts the pods of this workload, and no others.
fn own_domain(
    term: Node<'_>,
    workload: &Workload,
    directory: &Directory,
) -> Result<Option<Domain>, BadInput> {
    let key = term.get("topologyKey").ok_or_else(|| {
        term.error("this term has no `topologyKey`", "add one, such as kubernetes.io/hostname")
    })?;
    if REFINEMENTS.iter().any(|key| term.get(key).is_some())
        || term.get("nodeTaintsPolicy").and_then(Node::as_str) == Some("Honor")
    {
        return Ok(None);
    }
    for other in directory.apps.values().flat_map(|app| &app.workloads) {
        let is_own = (other.file, other.id) == (workload.file, workload.id);
        if may_share_namespace(other.namespace.as_deref(), workload.namespace.as_deref())
            && selectors::matches(term.get("labelSelector"), &other.labels)? != is_own
        {
            return Ok(None);
        }
    }
    Ok(match key.as_str() {
        Some("kubernetes.io/hostname") => Some(Domain::Node),
        Some("topology.kubernetes.io/zone" | "failure-domain.beta.kubernetes.io/zone") => {
            Some(Domain::Zone)
        }
        _ => None,
    })
}
