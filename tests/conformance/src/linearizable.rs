//! `linearizable`: histories of concurrent operations, judged by
//! [`hms_raft::testing::linearizability`].

use std::collections::BTreeMap;

use hms_raft::testing::linearizability::{
    Lock, Model, Operation, Queue, Register, Text, decide, decide_register,
};
use serde::Deserialize;
use serde_json::{Map, Value};

use super::read::{Name, keys};
use super::{LineError, LineResult, differ};

/// States that may be tried for a history, or for a key of it. The time that this takes, and the
/// memory, are limited by it.
const STATES_MAX: usize = 200_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    model: Kind,
    history: Vec<(Name, Moment, String, Value)>,
    expect: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Register,
    Cas,
    Queue,
    Lock,
    Kv,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Moment {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// A call with its result, or without one if nobody knows it.
struct Call {
    row: usize,
    name: String,
    value: Value,
    called: u64,
    returned: Option<u64>,
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let Line { model, history, expect } = keys(line)?;
    let calls = calls(history)?;
    let got = match model {
        Kind::Register | Kind::Cas => decide_register(
            &operations(calls, |call| register(call, model == Kind::Cas))?,
            STATES_MAX,
        ),
        Kind::Queue => decide(&operations(calls, queue)?, STATES_MAX),
        Kind::Lock => decide(&operations(calls, lock)?, STATES_MAX),
        Kind::Kv => {
            let mut verdict = Some(true);
            for history in by_key(calls)?.values() {
                match decide(history, STATES_MAX) {
                    Some(true) => {}
                    Some(false) => {
                        verdict = Some(false);
                        break;
                    }
                    None => verdict = None,
                }
            }
            verdict
        }
    };
    let undecided = || {
        format!(
            "more than {STATES_MAX} states to try: split the history where no operation is under \
             way"
        )
    };
    let got = got.ok_or_else(|| LineError::new("history", undecided()))?;
    Ok(differ(None, expect, got).unwrap_or(LineResult::Holds))
}

/// Joins calls with their ends. Those that failed did not happen.
fn calls(history: Vec<(Name, Moment, String, Value)>) -> Result<Vec<Call>, LineError> {
    let mut open: BTreeMap<Name, Call> = BTreeMap::new();
    let mut calls = Vec::new();
    for (row, (process, moment, name, value)) in history.into_iter().enumerate() {
        let wrong = |message: String| LineError::new(format!("history[{row}]"), message);
        let time = row as u64;
        if moment == Moment::Invoke {
            if open.contains_key(&process) {
                return Err(wrong(format!(
                    "process {} has not ended its last operation",
                    process.0
                )));
            }
            open.insert(process, Call { row, name, value, called: time, returned: None });
            continue;
        }
        let Some(call) = open.remove(&process).filter(|call| call.name == name) else {
            return Err(wrong(format!("process {} has not invoked `{name}`", process.0)));
        };
        match moment {
            Moment::Ok => calls.push(Call { row, value, returned: Some(time), ..call }),
            Moment::Info => calls.push(call),
            Moment::Fail | Moment::Invoke => {}
        }
    }
    calls.extend(open.into_values());
    Ok(calls)
}

fn operations<M: Model>(
    calls: Vec<Call>,
    action: impl Fn(&Call) -> Result<Option<M>, LineError>,
) -> Result<Vec<Operation<M>>, LineError> {
    let mut operations = Vec::with_capacity(calls.len());
    for call in calls {
        let action = action(&call)?;
        operations.extend(action.map(|action| Operation {
            action,
            called: call.called,
            returned: call.returned,
        }));
    }
    Ok(operations)
}

impl Call {
    fn wrong(&self, expected: &str) -> LineError {
        LineError::new(
            format!("history[{}]", self.row),
            format!("expected {expected}, found `{}` {}", self.name, self.value),
        )
    }

    /// A value as text; `None` for null.
    fn scalar(&self, value: &Value) -> Result<Option<String>, LineError> {
        match value {
            Value::Null => Ok(None),
            Value::String(text) => Ok(Some(text.clone())),
            Value::Number(_) | Value::Bool(_) => Ok(Some(value.to_string())),
            Value::Array(_) | Value::Object(_) => Err(self.wrong("a text or a number as value")),
        }
    }

    fn needed(&self, value: &Value) -> Result<String, LineError> {
        self.scalar(value)?.ok_or_else(|| self.wrong("a value"))
    }

    fn pair(&self) -> Result<(&Value, &Value), LineError> {
        match self.value.as_array().map(Vec::as_slice) {
            Some([first, second]) => Ok((first, second)),
            _ => Err(self.wrong("a list of two as value")),
        }
    }
}

fn register(call: &Call, swaps: bool) -> Result<Option<Register<String>>, LineError> {
    match call.name.as_str() {
        "read" if call.returned.is_none() => Ok(None),
        "read" => call.scalar(&call.value).map(|value| Some(Register::Read(value))),
        "write" => call.needed(&call.value).map(|value| Some(Register::Write(value))),
        "cas" if swaps => {
            let (from, to) = call.pair()?;
            Ok(Some(Register::Swap { from: call.needed(from)?, to: call.needed(to)? }))
        }
        _ => Err(call.wrong(if swaps { "read, write or cas" } else { "read or write" })),
    }
}

fn queue(call: &Call) -> Result<Option<Queue<String>>, LineError> {
    match call.name.as_str() {
        "enqueue" => call.needed(&call.value).map(|value| Some(Queue::Enqueue(value))),
        "dequeue" if call.returned.is_none() => Ok(Some(Queue::DequeueUnknown)),
        "dequeue" => call.scalar(&call.value).map(|value| Some(Queue::Dequeue(value))),
        _ => Err(call.wrong("enqueue or dequeue")),
    }
}

fn lock(call: &Call) -> Result<Option<Lock>, LineError> {
    match call.name.as_str() {
        "acquire" => Ok(Some(Lock::Acquire)),
        "release" => Ok(Some(Lock::Release)),
        _ => Err(call.wrong("acquire or release")),
    }
}

/// The history of each key.
fn by_key(calls: Vec<Call>) -> Result<BTreeMap<String, Vec<Operation<Text>>>, LineError> {
    let mut histories: BTreeMap<String, Vec<Operation<Text>>> = BTreeMap::new();
    for call in calls {
        let (key, value) = call.pair()?;
        let action = match call.name.as_str() {
            "get" if call.returned.is_none() => continue,
            "get" => Text::Get(call.scalar(value)?),
            "put" => Text::Put(call.needed(value)?),
            "append" => Text::Append(call.needed(value)?),
            _ => return Err(call.wrong("get, put or append")),
        };
        let operation = Operation { action, called: call.called, returned: call.returned };
        histories.entry(call.needed(key)?).or_default().push(operation);
    }
    Ok(histories)
}
