//! Reads how the pods of a workload are replaced and ended, and what their readiness depends on.

use hms_machine::Duration;
use hms_machine::protocol::Protocol;
use hms_machine::sorted::SortedSet;
use hms_settings::Part::Deployment;

use super::Manifests;
use super::directory::Workload;
use crate::document::{Document, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::Value;
use crate::settings::routing::{Dialect, Policy, ignore, note};

pub(super) const STRATEGY: &str = "deployment.strategy";
pub(super) const PRE_STOP: &str = "deployment.pre_stop_seconds";
pub(super) const EVICTION: &str = "deployment.eviction_seconds";
const PARTITION: &str = "deployment.partition";
pub(super) const GRACE: &str = "supervisor.shutdown";
/// `terminationGracePeriodSeconds`.
pub(super) const DEFAULT_GRACE: Duration = Duration::from_secs(30);
/// The taint of a node that has stopped reporting.
pub(super) const UNREACHABLE: &str = "node.kubernetes.io/unreachable";
/// The endpoint of Spring Boot that includes every database and broker of the program.
pub(super) const SPRING_HEALTH: &str = "/actuator/health";
/// From a workload to its pod.
pub(super) const POD: [&str; 3] = ["spec", "template", "spec"];

/// The settings that a workload states.
pub(super) fn read(
    workload: &Workload,
    documents: &[Document],
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = Policy::default();
    read_strategy(documents[workload.file].node(workload.id), &mut policy, notes)?;
    let (file, template) = workload.template;
    if let Some(pod) = documents[file].node(template).at(&POD) {
        Dialect::Kubernetes.read(pod, &[*Deployment.field(GRACE)], &mut policy, notes)?;
        if let Some(toleration) = toleration(pod) {
            let stated = toleration.get("tolerationSeconds");
            // Without a time it is tolerated for ever, and a negative one counts as 0.
            let seconds =
                stated.map(Node::number).transpose()?.map_or(u32::MAX, |seconds| seconds as u32);
            policy.state(
                EVICTION,
                Value::Integer(seconds),
                stated.unwrap_or(toleration),
                &mut Vec::new(),
            );
        }
    }
    if let Some(hook) = workload.container(documents).find(&["lifecycle", "preStop"])? {
        let stated = hook.find(&["sleep", "seconds"])?.map(Node::count).transpose()?;
        match stated.or_else(|| sleep_of(&words(hook))) {
            Some(seconds) => policy.state(PRE_STOP, Value::Integer(seconds), hook, notes),
            None => {
                notes.push(ignore("a `preStop` hook that does not begin with a fixed sleep", hook))
            }
        }
    }
    Ok(policy)
}

fn read_strategy(
    workload: Node<'_>,
    policy: &mut Policy,
    notes: &mut Vec<Note>,
) -> Result<(), BadInput> {
    if let Some(stated) = workload.find(&["spec", "minReadySeconds"])? {
        policy.state(
            "deployment.min_ready_seconds",
            Value::Integer(stated.count()?),
            stated,
            notes,
        );
    }
    let kind = workload.get("kind").and_then(Node::as_str);
    if kind == Some("StatefulSet") {
        policy.state(STRATEGY, Value::Choice("stateful_set".to_owned()), workload, notes);
        let stated = |path: &[&str]| workload.at(&["spec", "updateStrategy"])?.at(path);
        let on_delete = stated(&["type"]).filter(|strategy| strategy.as_str() == Some("OnDelete"));
        if let Some(at) = on_delete {
            policy.state(PARTITION, Value::Integer(u32::MAX), at, &mut Vec::new());
        } else if let Some(at) = stated(&["rollingUpdate", "partition"]) {
            policy.state(PARTITION, Value::Integer(at.count()?), at, notes);
        }
        if let Some(at) = workload.at(&["spec", "podManagementPolicy"]) {
            policy.state("deployment.ordered", Value::Switch(at.text()? != "Parallel"), at, notes);
        }
        return Ok(());
    }
    let Some(strategy) = workload.find(&["spec", "strategy"])? else { return Ok(()) };
    if kind != Some("Deployment") {
        notes.push(ignore(
            "this `strategy`; a release is a rolling update with the defaults",
            strategy,
        ));
        return Ok(());
    }
    if let Some(stated) = strategy.find(&["type"])? {
        let name = stated.text()?;
        let is_named = |ours: &&str| Deployment.field(STRATEGY).word_for(ours) == Some(name);
        let ours = ["rolling_update", "recreate"].into_iter().find(is_named);
        let ours = ours.ok_or_else(|| stated.expected("RollingUpdate or Recreate"))?;
        policy.state(STRATEGY, Value::Choice(ours.to_owned()), stated, notes);
    }
    let mut zeros = 0;
    for [percent, pods] in [
        ["deployment.max_surge_percent", "deployment.max_surge_pods"],
        ["deployment.max_unavailable_percent", "deployment.max_unavailable_pods"],
    ] {
        let Some(stated) = strategy.find(&Deployment.field(pods).path[1..])? else { continue };
        let (key, amount) = read_amount(stated, [percent, pods])?;
        policy.state(percent, Value::Integer(0), stated, notes);
        policy.state(key, Value::Integer(amount), stated, notes);
        zeros += u32::from(amount == 0);
    }
    if zeros == 2 {
        return Err(
            strategy.error("`maxSurge` and `maxUnavailable` are both 0", "raise one of them")
        );
    }
    Ok(())
}

/// A percentage or a number of pods, with the key for that form.
pub(super) fn read_amount(
    stated: Node<'_>,
    [percent, pods]: [&'static str; 2],
) -> Result<(&'static str, u32), BadInput> {
    let text = stated.as_str().unwrap_or("");
    let (key, digits) = text.strip_suffix('%').map_or((pods, text), |digits| (percent, digits));
    let amount = digits
        .parse()
        .map_err(|_| stated.expected("a number of pods, or a percentage such as 25%"))?;
    Ok((key, amount))
}

/// The toleration that keeps a pod on an unreachable node.
pub(super) fn toleration(pod: Node<'_>) -> Option<Node<'_>> {
    pod.get("tolerations")?.items().find(|toleration| {
        let text = |key| toleration.get(key).and_then(Node::as_str).filter(|text| !text.is_empty());
        let matches_any = text("operator") == Some("Exists");
        text("key").map_or(matches_any, |key| key == UNREACHABLE)
            && text("effect").is_none_or(|effect| effect == "NoExecute")
    })
}

/// The words of the command of a hook or a probe, those of a shell's script included.
pub(super) fn words(handler: Node<'_>) -> Vec<&str> {
    let arguments = handler.at(&["exec", "command"]).into_iter().flat_map(Node::items);
    let separates = |sign: char| sign.is_whitespace() || ";&|'\"()=".contains(sign);
    arguments
        .filter_map(Node::as_str)
        .flat_map(|text| text.split(separates))
        .filter(|word| !word.is_empty())
        .collect()
}

/// The seconds of the `sleep` with which a command begins. After anything else, the program may
/// have stopped serving.
fn sleep_of(words: &[&str]) -> Option<u32> {
    let mut names = words.iter().filter_map(|word| word.rsplit('/').next());
    let only_launches = |name: &str| {
        name.starts_with('-')
            || matches!(name, "sh" | "ash" | "bash" | "dash" | "busybox" | "env" | "exec")
    };
    names.find(|name| !only_launches(name)).filter(|name| *name == "sleep")?;
    let time = names.next()?;
    let (digits, unit) =
        time.strip_suffix('m').map_or((time.trim_end_matches('s'), 1.0), |minutes| (minutes, 60.0));
    Some((digits.parse::<f64>().ok()? * unit) as u32)
}

/// Those of a service's callees that its readiness probe seems to ask.
pub(super) fn readiness_needs(
    container: Node<'_>,
    callees: &SortedSet<String>,
    manifests: &Manifests,
    notes: &mut Vec<Note>,
) -> Vec<String> {
    let Some(probe) = container.get("readinessProbe") else { return Vec::new() };
    let path = probe.at(&["httpGet", "path"]).and_then(Node::as_str);
    let asks_stores = path.is_some_and(|path| path.ends_with(SPRING_HEALTH));
    let mut addresses = words(probe);
    // The first word is a program, which may have the name of a service.
    addresses.drain(..addresses.len().min(1));
    addresses.extend(
        ["httpGet", "tcpSocket"].into_iter().filter_map(|kind| probe.at(&[kind, "host"])?.as_str()),
    );
    let hosts = addresses
        .iter()
        .filter_map(|address| address.rsplit("://").next()?.split([':', '/', '.']).next());
    let hosts = SortedSet::from_iter(hosts);
    let is_asked = |callee: &&String| {
        hosts.contains(callee.as_str())
            || (asks_stores && manifests.protocols.get(*callee) == Some(&Protocol::Tcp))
    };
    let needs = Vec::from_iter(callees.iter().filter(is_asked).cloned());
    if !needs.is_empty() {
        let text =
            format!("this probe asks {} (`readiness_needs`)", needs.join(", ").escape_debug());
        notes.push(note(NoteKind::Inferred, text, probe));
    }
    needs
}
