//! Reads what a probe can notice, and the keys that change what its failure does.

use super::directory::{App, Workload};
use super::objects::Object;
use crate::document::{Document, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::Value;
use crate::settings::routing::{Policy, note};

/// Programs that succeed while a server hangs.
const LOCAL: [&str; 13] = [
    "[", "cat", "echo", "exit", "grep", "kill", "ls", "pgrep", "pidof", "ps", "stat", "test",
    "true",
];
const SHELLS: [&str; 4] = ["ash", "bash", "dash", "sh"];

pub(super) fn read(
    app: &App,
    workload: &Workload,
    documents: &[Document],
    objects: &[Object<'_>],
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = Policy::default();
    for (block, key) in [
        ("livenessProbe", "probes.liveness_asks_server"),
        ("readinessProbe", "probes.readiness_asks_server"),
    ] {
        if let Some(probe) = workload.probed(documents, Some(block)).get(block)
            && asks_no_server(probe)
        {
            policy.state(key, Value::Switch(false), probe, notes);
            notes.push(note(
                NoteKind::Inferred,
                "this probe asks no server, so it notices no hang",
                probe,
            ));
        }
    }
    if let Some(grace) =
        workload.container(documents).find(&["livenessProbe", "terminationGracePeriodSeconds"])?
    {
        policy.state("probes.liveness_grace_seconds", Value::Integer(grace.count()?), grace, notes);
    }
    // A headless Service beside an ordinary one is for the pods' peers.
    let host = app.hosts.iter().min_by_key(|host| host.is_headless);
    let service = objects.iter().find(|object| {
        object.is("", "Service")
            && host.is_some_and(|host| host.name == object.name && host.file == object.file)
    });
    if let Some(stated) =
        service.and_then(|service| service.node.at(&["spec", "publishNotReadyAddresses"]))
    {
        policy.state("probes.publish_not_ready", Value::Switch(stated.switch()?), stated, notes);
    }
    Ok(policy)
}

fn is_among(programs: &[&str], path: &str) -> bool {
    path.rsplit('/').next().is_some_and(|name| programs.contains(&name))
}

/// Whether a probe runs only [`LOCAL`] programs.
pub(super) fn asks_no_server(probe: Node<'_>) -> bool {
    let arguments = probe.at(&["exec", "command"]).into_iter().flat_map(Node::items);
    match Vec::from_iter(arguments.filter_map(Node::as_str))[..] {
        [shell, _, script] if is_among(&SHELLS, shell) => {
            let script = script.replace(">&", ">");
            let commands = script.split([';', '&', '|', '\n', '(', '`']);
            let mut programs = commands.filter_map(|command| command.split_whitespace().next());
            !script.contains("/dev/tcp") && programs.all(|program| is_among(&LOCAL, program))
        }
        [program, ..] => is_among(&LOCAL, program),
        [] => false,
    }
}
