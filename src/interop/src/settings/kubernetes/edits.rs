//! Writes one setting of a workload's lifecycle, memory or autoscaler.

use hms_settings::{Field, Part};

use super::lifecycle::{
    self, EVICTION, GRACE, POD, PRE_STOP, SPRING_HEALTH, STRATEGY, UNREACHABLE,
};
use crate::document::{Data, Document, Id, Node};
use crate::settings::Value;
use crate::settings::routing::Dialect;

pub(super) const DEPENDENCIES: &str = "probes.readiness_dependencies";
const MEMORY: &str = "memory.limit_mib";

/// Why a setting is not written.
pub(super) type Refusal = &'static str;

pub(super) const NO_FIELD: Refusal = "a workload cannot be given this setting";

/// What a setting is written into.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    Workload,
    /// The object that has the template of the pods.
    Template,
    Container,
    Autoscaler,
}

/// The field and the owner of a setting that [`write()`] knows.
pub(super) fn find(key: &str) -> Option<(&'static Field, Owner)> {
    let field = Part::Deployment
        .fields()
        .chain(Part::Autoscaler.fields())
        .find(|field| field.key == key)?;
    let owner = match key {
        GRACE | EVICTION => Owner::Template,
        PRE_STOP | MEMORY | DEPENDENCIES => Owner::Container,
        _ if field.part == Part::Autoscaler => Owner::Autoscaler,
        _ if field.path[0] == "strategy" => Owner::Workload,
        _ => return None,
    };
    Some((field, owner))
}

/// Gives the owner `at` a value, or leaves it as it is.
pub(super) fn write(
    document: &mut Document,
    at: Id,
    field: &Field,
    value: &Value,
) -> Result<(), Refusal> {
    let data = match (field.key, value) {
        (DEPENDENCIES, Value::Switch(false)) => return write_own_readiness(document, at),
        (MEMORY, Value::Integer(size)) => format!("{size}Mi").into(),
        (key, Value::Integer(share)) if key.ends_with("_percent") => format!("{share}%").into(),
        _ => Dialect::Kubernetes.data(field.encoding, value).ok_or(NO_FIELD)?,
    };
    match field.key {
        MEMORY => _ = document.set(at, field.path, data),
        GRACE => _ = document.set(at, &[&POD[..], field.path].concat(), data),
        EVICTION => write_toleration(document, at, data),
        PRE_STOP => return write_sleep(document, at, field, data),
        "autoscaler.cpu_target" => return write_cpu_target(document, at, data),
        _ => return write_spec(document, at, field, data),
    }
    Ok(())
}

fn write_spec(document: &mut Document, at: Id, field: &Field, data: Data) -> Result<(), Refusal> {
    let text = |key| document.node(at).get(key).and_then(Node::as_str);
    match field.path[0] {
        "strategy" if text("kind") != Some("Deployment") => {
            return Err("only a Deployment has this setting");
        }
        "behavior"
            if matches!(text("apiVersion"), Some("autoscaling/v1" | "autoscaling/v2beta1")) =>
        {
            return Err("the autoscaler needs `autoscaling/v2` for a `behavior`");
        }
        _ => {}
    }
    if field.key == STRATEGY && data == Data::from("Recreate") {
        document.remove(at, &["spec", "strategy", "rollingUpdate"]);
    }
    document.set(at, &[&["spec"][..], field.path].concat(), data);
    Ok(())
}

fn write_sleep(
    document: &mut Document,
    container: Id,
    field: &Field,
    seconds: Data,
) -> Result<(), Refusal> {
    if let Some(hook) = document.node(container).at(&["lifecycle", "preStop"])
        && hook.get("sleep").is_none()
    {
        let names = lifecycle::words(hook).into_iter().filter_map(|word| word.rsplit('/').next());
        if !matches!(Vec::from_iter(names)[..], ["sleep", _] | [_, "-c", "sleep", _]) {
            return Err("the container has another `preStop` hook; begin it with the sleep");
        }
        document.remove(container, &["lifecycle", "preStop", "exec"]);
    }
    document.set(container, field.path, seconds);
    Ok(())
}

fn write_toleration(document: &mut Document, template: Id, seconds: Data) {
    let own = document.node(template).at(&POD).and_then(lifecycle::toleration);
    let own = own
        .filter(|toleration| toleration.get("key").and_then(Node::as_str) == Some(UNREACHABLE))
        .map(Node::id);
    let toleration = own.unwrap_or_else(|| {
        let path = [&POD[..], &["tolerations"]].concat();
        let list = document.node(template).at(&path).map(Node::id);
        let list = list.unwrap_or_else(|| document.set(template, &path, Data::Null));
        // The first one that matches a taint counts.
        document.insert(
            list,
            0,
            Data::map([("key", UNREACHABLE.into()), ("operator", "Exists".into())]),
        )
    });
    document.set(toleration, &["effect"], "NoExecute");
    document.set(toleration, &["tolerationSeconds"], seconds);
}

/// Points a readiness probe at the path of the liveness probe, which is known to respond, or else
/// at Spring Boot's own readiness state.
fn write_own_readiness(document: &mut Document, container: Id) -> Result<(), Refusal> {
    let [(path, port), (other_path, other_port)] =
        ["readinessProbe", "livenessProbe"].map(|probe| {
            let text = |key| document.node(container).at(&[probe, "httpGet", key])?.as_str();
            (text("path"), text("port"))
        });
    let own = match (path, other_path) {
        (Some(path), Some(other))
            if path != other && port == other_port && !other.ends_with(SPRING_HEALTH) =>
        {
            other.to_owned()
        }
        (Some(path), _) if path.ends_with(SPRING_HEALTH) => format!("{path}/readiness"),
        _ => return Err("the files show no path that checks only the pod; change the program"),
    };
    document.set(container, &["readinessProbe", "httpGet", "path"], own);
    Ok(())
}

fn write_cpu_target(document: &mut Document, autoscaler: Id, percent: Data) -> Result<(), Refusal> {
    let node = document.node(autoscaler);
    let version = node.get("apiVersion").and_then(Node::as_str);
    let metrics = Vec::from_iter(node.at(&["spec", "metrics"]).into_iter().flat_map(Node::items));
    let mut resources = metrics
        .iter()
        .filter_map(|metric| metric.get("resource").or(metric.get("containerResource")));
    let cpu = resources
        .find(|resource| resource.get("name").and_then(Node::as_str) == Some("cpu"))
        .map(Node::id);
    let target =
        Data::map([("type", "Utilization".into()), ("averageUtilization", percent.clone())]);
    match (version, cpu) {
        (Some("autoscaling/v1"), _) => {
            document.set(autoscaler, &["spec", "targetCPUUtilizationPercentage"], percent)
        }
        (Some("autoscaling/v2beta1"), _) => return Err("move the autoscaler to `autoscaling/v2`"),
        (_, Some(cpu)) => document.set(cpu, &["target"], target),
        (_, None) if metrics.is_empty() => {
            let resource = Data::map([("name", "cpu".into()), ("target", target)]);
            let metric = Data::map([("type", "Resource".into()), ("resource", resource)]);
            document.set(autoscaler, &["spec", "metrics"], Data::list([metric]))
        }
        (_, None) => return Err("the autoscaler does not follow CPU use"),
    };
    Ok(())
}
