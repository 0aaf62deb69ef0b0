//! Replicas, probes, resources and autoscalers of workloads, with the defaults of Kubernetes.

use std::sync::LazyLock;

use hms_machine::{Bytes, Duration};
use hms_scenario::file::{ScalingPolicy, ScalingRate, SelectPolicy};
use hms_scenario::quantity::Time;
use hms_settings::Part::Deployment;

use super::directory::Workload;
use super::{Manifests, cluster};
use crate::document::{Document, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::routing::{Dialect, Policy, Section, ignore, note};
use crate::settings::{Autoscaler, REPLICAS_MAX, Value};

/// The target of an autoscaler that states no metric.
const DEFAULT_CPU_TARGET: f64 = 0.8;
const DEFAULT_DOWN_WINDOW_SECONDS: u32 = 300;

/// The switch of the only probe that the stack `kubernetes` lacks.
pub(super) const STARTUP: &str = "probes.startup";
/// The ways in which a probe can ask.
pub(super) const HANDLERS: [&str; 4] = ["exec", "grpc", "httpGet", "tcpSocket"];

/// The probes of a container.
pub(super) static PROBES: LazyLock<[Section; 3]> = LazyLock::new(|| {
    [
        Section::of_block(Deployment, "probes.liveness", "livenessProbe"),
        Section::of_block(Deployment, "probes.readiness", "readinessProbe"),
        Section::of_block(Deployment, STARTUP, "startupProbe"),
    ]
});

/// The probes of the stack `kubernetes`, with the defaults of their fields.
pub(in crate::settings) fn default_probes() -> Policy {
    let mut policy = Policy::default();
    for probe in PROBES.iter() {
        policy.set(probe.switch, Value::Switch(probe.switch != STARTUP));
        for field in &probe.fields {
            let default = hms_settings::tunable(field.key).map(|tunable| tunable.default);
            if let Some(hms_settings::Value::Integer(default)) = default {
                policy.set(field.key, Value::Integer(default));
            }
        }
    }
    policy
}

pub(super) fn read_probes(
    workload: &Workload,
    documents: &[Document],
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = default_probes();
    for probe in PROBES.iter() {
        let container = workload.probed(documents, probe.block);
        match probe.block.and_then(|block| container.get(block)) {
            _ if probe.switch == STARTUP => {
                Dialect::Kubernetes.read_section(container, probe, &mut policy, notes)?
            }
            Some(_) => {
                Dialect::Kubernetes.read(container, &probe.fields, &mut policy, notes)?;
            }
            None => policy.state(probe.switch, Value::Switch(false), container, notes),
        }
    }
    Ok(policy)
}

/// Whether the probes of a container only open a connection.
pub(super) fn probes_only_connect(container: Node<'_>, notes: &mut Vec<Note>) -> bool {
    let lasting = PROBES.iter().filter(|probe| probe.switch != STARTUP);
    let probes = lasting.filter_map(|probe| container.get(probe.block?));
    let (connecting, others): (Vec<_>, Vec<_>) =
        probes.partition(|probe| probe.get("tcpSocket").is_some());
    let Some(probe) = connecting.first() else { return false };
    if !others.is_empty() {
        let text = "this `tcpSocket` probe sends a request, as the container's other probe does; \
            in reality it notices neither a hang nor overload";
        notes.push(note(NoteKind::Assumed, text, *probe));
    }
    others.is_empty()
}

/// The cores of which an autoscaler's target is a share: the requests of all containers of a pod
/// (`calculatePodRequests`), unless the metric names one.
pub(super) fn scaled_request(
    workload: &Workload,
    documents: &[Document],
    notes: &mut Vec<Note>,
) -> Result<Option<f64>, BadInput> {
    let own = read_resources(workload.container(documents))?.cpu_request;
    let Some((file, id)) = workload.autoscaler else { return Ok(own) };
    let autoscaler = documents[file].node(id);
    let list = |key| workload.pod_list(documents, key);
    let stays = |container: &Node<'_>| {
        container.get("restartPolicy").and_then(Node::as_str) == Some("Always")
    };
    let mut containers = list("containers");
    containers.extend(list("initContainers").into_iter().filter(stays));
    let is_of_container = |metric: &Node<'_>| {
        metric.at(&["containerResource", "name"]).and_then(Node::as_str) == Some("cpu")
    };
    if containers.len() == 1
        || autoscaler.list_at(&["spec", "metrics"])?.iter().any(is_of_container)
    {
        return Ok(own);
    }
    let mut total = 0.0;
    for container in containers {
        let request = read_resources(container)?.cpu_request;
        if request.is_none() {
            let text = "the autoscaler works although this container requests no CPU; Kubernetes \
                computes no utilization then";
            notes.push(note(NoteKind::Assumed, text, container));
        }
        total += request.unwrap_or(0.0);
    }
    let text =
        "the autoscaler counts the CPU requests of all containers, and only the main one uses any";
    notes.push(note(NoteKind::Assumed, text, autoscaler));
    Ok(own.and(Some((total * 1e3).round() / 1e3)))
}

fn count_at(node: Node<'_>, path: &[&str]) -> Result<Option<u32>, BadInput> {
    node.find(path)?.map(Node::count).transpose()
}

/// The least and the most replicas of an autoscaler.
pub(super) fn replica_range(autoscaler: Node<'_>) -> Result<(u32, u32), BadInput> {
    let min = count_at(autoscaler, &["spec", "minReplicas"])?.unwrap_or(1).max(1);
    match count_at(autoscaler, &["spec", "maxReplicas"])? {
        Some(max) if max >= min => Ok((min, max)),
        _ => Err(autoscaler.error(
            "this autoscaler has no `maxReplicas`, or fewer than `minReplicas`",
            "set `spec.maxReplicas` to at least `spec.minReplicas`",
        )),
    }
}

/// The replicas with which a workload starts to serve requests.
pub(super) fn read_replicas(workload: &Workload, documents: &[Document]) -> Result<u32, BadInput> {
    let node = documents[workload.file].node(workload.id);
    let stated = count_at(node, &["spec", "replicas"])?.unwrap_or(1);
    match workload.autoscaler {
        _ if workload.is_idle => Ok(0),
        // An autoscaler leaves a workload alone that was scaled to zero.
        Some((file, id)) if stated > 0 => {
            let (min, max) = replica_range(documents[file].node(id))?;
            Ok(stated.clamp(min, max))
        }
        _ => Ok(stated),
    }
}

/// The least and the most replicas of a service's workloads together, if an autoscaler scales any.
pub(super) fn scaled_range(workloads: &[Workload], documents: &[Document]) -> Option<(u32, u32)> {
    workloads.iter().find_map(|workload| workload.autoscaler)?;
    workloads.iter().try_fold((0_u32, 0_u32), |(least, most), workload| {
        let (min, max) = match (read_replicas(workload, documents).ok()?, workload.autoscaler) {
            (1.., Some((file, id))) => replica_range(documents[file].node(id)).ok()?,
            (count, _) => (count, count),
        };
        Some((least.saturating_add(min), most.saturating_add(max)))
    })
}

/// Rejects more replicas than a scenario can have, at the line that asks for the most.
pub(super) fn check_replicas(manifests: &Manifests) -> Result<(), BadInput> {
    let documents = &manifests.documents;
    let mut counts = Vec::new();
    for workload in manifests.directory.apps.values().flat_map(|app| &app.workloads) {
        counts.push((read_replicas(workload, documents)?, workload));
    }
    let total: u64 = counts.iter().map(|(count, _)| u64::from(*count)).sum();
    let largest = counts.into_iter().max_by_key(|(count, _)| *count);
    let Some((count, workload)) = largest.filter(|_| total > u64::from(REPLICAS_MAX)) else {
        return Ok(());
    };
    let node = documents[workload.file].node(workload.id);
    let stated = node.at(&["spec", "replicas"]).filter(|at| at.count().is_ok_and(|n| n >= count));
    let least = (workload.autoscaler)
        .and_then(|(file, id)| documents[file].node(id).at(&["spec", "minReplicas"]));
    Err(stated.or(least).unwrap_or(node).error(
        format!("the manifests have {total} replicas, {count} of them here"),
        format!("correct the number, or import a part with at most {REPLICAS_MAX} replicas"),
    ))
}

/// An autoscaler, if it follows CPU and the container requests some.
pub(super) fn read_autoscaler(
    node: Node<'_>,
    cpu_request: Option<f64>,
    notes: &mut Vec<Note>,
) -> Result<Option<Autoscaler>, BadInput> {
    let (min, max) = replica_range(node)?;
    let Some(request) = cpu_request else {
        let text = "an autoscaler of pods that request no CPU, whose utilization is not defined";
        notes.push(ignore(text, node));
        return Ok(None);
    };
    let share = |percent: u32| f64::from(percent) / 100.0;
    let metrics = node.list_at(&["spec", "metrics"])?;
    let mut target = count_at(node, &["spec", "targetCPUUtilizationPercentage"])?.map(share);
    for metric in &metrics {
        let resource = metric.get("resource").or(metric.get("containerResource"));
        let is_cpu =
            |resource: &Node<'_>| resource.get("name").and_then(Node::as_str) == Some("cpu");
        let Some(cpu) = resource.filter(is_cpu) else {
            notes.push(ignore("a metric of an autoscaler other than CPU", *metric));
            continue;
        };
        // The second spelling of each is that of `autoscaling/v2beta1`.
        let utilization =
            cpu.at(&["target", "averageUtilization"]).or(cpu.get("targetAverageUtilization"));
        let cores = cpu.at(&["target", "averageValue"]).or(cpu.get("targetAverageValue"));
        target = match (utilization, cores) {
            (Some(percent), _) => Some(share(percent.count()?)),
            (None, Some(cores)) => Some(quantity(cores)? / request),
            (None, None) => return Err(cpu.expected("a metric with a target")),
        };
    }
    let Some(cpu_target) = target.or(metrics.is_empty().then_some(DEFAULT_CPU_TARGET)) else {
        return Ok(None);
    };
    if cpu_target <= 0.0 {
        return Err(node.error("the CPU target of this autoscaler is 0", "state one above 0"));
    }
    let window = |direction, default| {
        let seconds =
            count_at(node, &["spec", "behavior", direction, "stabilizationWindowSeconds"])?;
        Ok::<_, BadInput>(Duration::from_secs(seconds.unwrap_or(default).into()))
    };
    let up_window = window("scaleUp", 0)?;
    let down_window = window("scaleDown", DEFAULT_DOWN_WINDOW_SECONDS)?;
    let has_behavior = node.at(&["spec", "behavior"]).is_some();
    let up_rate = read_rate(node, "scaleUp")?;
    let down_rate = read_rate(node, "scaleDown")?;
    Ok(Some(Autoscaler {
        min,
        max,
        cpu_target,
        up_window,
        down_window,
        has_behavior,
        up_rate,
        down_rate,
    }))
}

fn read_rate(autoscaler: Node<'_>, direction: &str) -> Result<ScalingRate, BadInput> {
    let mut rate = ScalingRate::default();
    let Some(rules) = autoscaler.find(&["spec", "behavior", direction])? else { return Ok(rate) };
    if let Some(select) = rules.get("selectPolicy") {
        rate.select = match select.text()? {
            "Max" => SelectPolicy::Max,
            "Min" => SelectPolicy::Min,
            "Disabled" => SelectPolicy::Disabled,
            _ => return Err(select.expected("Max, Min or Disabled")),
        };
    }
    if cluster::is_printed(autoscaler)
        && let Some(policies) = rules.get("policies")
        && cluster::are_default_policies(direction == "scaleUp", policies)
    {
        policies.mark_all();
        return Ok(rate);
    }
    for policy in rules.list_at(&["policies"])? {
        let kind = policy.get("type").and_then(Node::as_str);
        let value = count_at(policy, &["value"])?.unwrap_or(0);
        let seconds = count_at(policy, &["periodSeconds"])?.unwrap_or(0);
        let period = Time(Duration::from_secs(seconds.into()));
        rate.policies.push(match (kind, value, seconds) {
            (Some("Pods"), 1.., 1..=1800) => ScalingPolicy { pods: value, percent: 0, period },
            (Some("Percent"), 1.., 1..=1800) => ScalingPolicy { pods: 0, percent: value, period },
            _ => {
                return Err(policy.error(
                    "Kubernetes rejects this policy",
                    "state a `type` of Pods or Percent, a `value`, and `periodSeconds` up to 1800",
                ));
            }
        });
    }
    Ok(rate)
}

/// What a container may use.
pub(super) struct Resources {
    pub(super) cpu_limit: Option<f64>,
    pub(super) cpu_request: Option<f64>,
    pub(super) memory_limit: Option<Bytes>,
    pub(super) memory_request: Option<Bytes>,
}

pub(super) fn read_resources(container: Node<'_>) -> Result<Resources, BadInput> {
    let amount = |bound, resource| {
        let amount = container.find(&["resources", bound, resource])?.map(quantity).transpose()?;
        Ok::<_, BadInput>(amount.filter(|amount| *amount > 0.0))
    };
    let cpu_limit = amount("limits", "cpu")?;
    Ok(Resources {
        cpu_limit,
        // A container with a limit and no request is given the limit.
        cpu_request: amount("requests", "cpu")?.or(cpu_limit),
        memory_request: amount("requests", "memory")?.map(|bytes| Bytes(bytes.ceil() as u64)),
        memory_limit: amount("limits", "memory")?.map(|bytes| Bytes(bytes.ceil() as u64)),
    })
}

/// A number with a decimal or binary suffix.
pub(in crate::settings) fn quantity(node: Node<'_>) -> Result<f64, BadInput> {
    let text = node.as_str().unwrap_or("");
    let (number, suffix) =
        text.split_at(text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic()).len());
    let power = |base: u64, names: [&str; 6]| {
        let exponent = (1..).zip(names).find(|(_, name)| *name == suffix)?.0;
        Some(base.pow(exponent) as f64)
    };
    let scaled = |number: f64| match suffix {
        "" => Some(number),
        "m" => Some(number / 1e3),
        _ => power(1_000, ["k", "M", "G", "T", "P", "E"])
            .or(power(1_024, ["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"]))
            .map(|factor| number * factor),
    };
    let amount = number.parse().ok().and_then(scaled);
    amount
        .filter(|amount| amount.is_finite() && *amount >= 0.0)
        .ok_or_else(|| node.expected("a quantity such as 250m or 512Mi"))
}
