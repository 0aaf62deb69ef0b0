//! `raft`: groups of servers as scripts.
//!
//! The lines of a script are those of [`Script`], which drives [`Raft`](hms_raft::Raft) servers.
//! What is expected are projections of their state. A promise of Raft that is broken on the way
//! breaks the line.

use std::collections::BTreeMap;

use hms_raft::testing::group::Server;
use hms_raft::testing::script::Script;
use hms_raft::{Index, Refusal, Role};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::confchange::Members;
use super::read::{keys, read};
use super::{Difference, LineError, LineResult};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    script: Value,
    expect: Option<Expect>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Check {
    expect: Expect,
}

/// Each is by server, but for the last two.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Expect {
    role: BTreeMap<u32, Value>,
    term: BTreeMap<u32, Value>,
    leader: BTreeMap<u32, Value>,
    commit: BTreeMap<u32, Value>,
    applied: BTreeMap<u32, Value>,
    log: BTreeMap<u32, Value>,
    configuration: BTreeMap<u32, Members>,
    reads: BTreeMap<u32, Value>,
    messages: Option<Vec<String>>,
    refused: Option<Value>,
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let Line { script: steps, expect } = keys(line)?;
    let steps = match steps {
        Value::String(text) => text.lines().map(Value::from).collect(),
        Value::Array(steps) => steps,
        other => {
            return Err(LineError::new(
                "script",
                format!("expected a list of lines, or one text, found {other}"),
            ));
        }
    };
    let mut script = Script::default();
    for (index, step) in steps.into_iter().enumerate() {
        let place = format!("script[{index}]");
        let verdict = match step {
            Value::String(text) => {
                script.run(&text).map_err(|error| LineError::new(&place, error.0))?;
                broken_promise(&script, index)
            }
            other => {
                let Check { expect } = read(&place, other)?;
                expect
                    .judge(&script, Some(index))
                    .map_err(|message| LineError::new(&place, message))?
            }
        };
        if let Some(verdict) = verdict {
            return Ok(verdict);
        }
    }
    let verdict = expect.map_or(Ok(None), |expect| expect.judge(&script, None));
    Ok(verdict.map_err(|message| LineError::new("expect", message))?.unwrap_or(LineResult::Holds))
}

fn broken_promise(script: &Script, step: usize) -> Option<LineResult> {
    let violation = script.group().ok()?.violation()?;
    Some(LineResult::Broken(Difference {
        step: Some(step),
        expected: json!("safe"),
        got: json!(violation.to_string()),
    }))
}

/// What is expected of servers by their numbers: its name, the values, and how one is read off a
/// server.
type ByServer = (&'static str, BTreeMap<u32, Value>, fn(&Server<String>) -> Value);

impl Expect {
    fn judge(self, script: &Script, step: Option<usize>) -> Result<Option<LineResult>, String> {
        let Expect {
            role,
            term,
            leader,
            commit,
            applied,
            log,
            configuration,
            reads,
            messages,
            refused,
        } = self;
        let configuration =
            configuration.into_iter().map(|(id, members)| (id, json!(members))).collect();
        let by_server: [ByServer; 8] = [
            ("role", role, |server| json!(role_of(server))),
            ("term", term, |server| json!(server.raft.as_ref().map(|raft| raft.ballot().term.0))),
            ("leader", leader, |server| {
                json!(server.raft.as_ref().and_then(|raft| raft.leader()).map(|leader| leader.0))
            }),
            ("commit", commit, |server| json!(server.raft.as_ref().map(|raft| raft.commit().0))),
            ("applied", applied, |server| json!(server.machine.applied.0)),
            ("log", log, |server| json!(terms(server))),
            ("configuration", configuration, |server| {
                json!(server.raft.as_ref().map(|raft| Members::from(raft.configuration())))
            }),
            ("reads", reads, |server| json!(server.reads)),
        ];
        let servers = script.group().map_err(|error| error.0)?.servers();
        let (mut expected, mut got) = (Map::new(), Map::new());
        for (name, wanted, look) in by_server {
            for (id, wanted) in wanted {
                let server =
                    servers.iter().find(|(known, _)| known.0 == id).map(|(_, server)| server);
                let found = look(server.ok_or_else(|| format!("{name}: there is no server {id}"))?);
                note(&mut expected, &mut got, format!("{name} of {id}"), wanted, found);
            }
        }
        if let Some(mut wanted) = messages {
            wanted.sort();
            note(
                &mut expected,
                &mut got,
                "messages".to_owned(),
                json!(wanted),
                json!(script.messages()),
            );
        }
        if let Some(wanted) = refused {
            note(
                &mut expected,
                &mut got,
                "refused".to_owned(),
                wanted,
                json!(script.refused().map_or("no", reason)),
            );
        }
        let is_broken = !expected.is_empty();
        Ok(is_broken.then(|| {
            LineResult::Broken(Difference { step, expected: expected.into(), got: got.into() })
        }))
    }
}

/// Keeps both sides of what differs.
fn note(
    expected: &mut Map<String, Value>,
    got: &mut Map<String, Value>,
    name: String,
    wanted: Value,
    found: Value,
) {
    if wanted != found {
        expected.insert(name.clone(), wanted);
        got.insert(name, found);
    }
}

fn role_of(server: &Server<String>) -> &'static str {
    match server.raft.as_ref().map(|raft| raft.role()) {
        None => "down",
        Some(Role::Follower) => "follower",
        Some(Role::PreCandidate) => "pre_candidate",
        Some(Role::Candidate) => "candidate",
        Some(Role::Leader) => "leader",
    }
}

/// The terms of the entries that a server holds.
fn terms(server: &Server<String>) -> Vec<u64> {
    let log = server.raft.as_ref().map_or(&server.disk.log, |raft| raft.log());
    log.range(Index(0), log.last().index).map(|entry| entry.position.term.0).collect()
}

fn reason(refusal: &Refusal) -> &'static str {
    match refusal {
        Refusal::NotLeader { .. } => "not_leader",
        Refusal::HandingOver { .. } => "handing_over",
        Refusal::Busy { .. } => "busy",
        Refusal::ChangePending => "change_pending",
        Refusal::NotReady => "not_ready",
        Refusal::LearnerFirst(_) => "learner_first",
        Refusal::TooFew => "too_few",
        Refusal::NoVoter(_) => "no_voter",
        Refusal::Change(_) => "change",
    }
}
