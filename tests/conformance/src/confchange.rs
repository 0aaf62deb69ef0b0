//! `confchange`: how the members of a group change.
//!
//! The steps are [`Configuration::simple`], [`Configuration::enter_joint`] and
//! [`Configuration::leave_joint`]. A step that fails changes nothing.

use std::collections::BTreeSet;

use hms_machine::NodeId;
use hms_raft::{Change, ChangeError, Configuration};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::read::{Sequence, read, sequence};
use super::{LineError, LineResult, differ};

#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Members {
    voters: BTreeSet<u32>,
    outgoing: BTreeSet<u32>,
    learners: BTreeSet<u32>,
    learners_next: BTreeSet<u32>,
    auto_leave: bool,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum Step {
    Simple {
        changes: Vec<String>,
        expect: Option<Value>,
    },
    EnterJoint {
        changes: Vec<String>,
        #[serde(default)]
        auto_leave: bool,
        expect: Option<Value>,
    },
    LeaveJoint {
        expect: Option<Value>,
    },
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let Sequence { init, steps } = sequence::<Members, Step>(line)?;
    let mut members = Configuration::from(init);
    for (index, timed) in steps.into_iter().enumerate() {
        let place = format!("steps[{index}]");
        let (next, expect) = match timed.step {
            Step::Simple { changes, expect } => {
                (members.simple(&read_changes(&place, &changes)?), expect)
            }
            Step::EnterJoint { changes, auto_leave, expect } => {
                (members.enter_joint(&read_changes(&place, &changes)?, auto_leave), expect)
            }
            Step::LeaveJoint { expect } => (members.leave_joint(), expect),
        };
        let got = match &next {
            Ok(next) => json!(Members::from(next)),
            Err(error) => json!(kind(*error)),
        };
        if let Ok(next) = next {
            members = next;
        }
        let expect = match expect {
            // What is left out is empty.
            Some(Value::Object(map)) => {
                json!(read::<Members>(&format!("{place}.expect"), Value::Object(map))?)
            }
            Some(other) => other,
            None => continue,
        };
        if let Some(verdict) = differ(index, expect, got) {
            return Ok(verdict);
        }
    }
    Ok(LineResult::Holds)
}

fn kind(error: ChangeError) -> &'static str {
    match error {
        ChangeError::Joint => "joint",
        ChangeError::NotJoint => "not_joint",
        ChangeError::NoVoters => "no_voters",
        ChangeError::SeveralVoters => "several_voters",
    }
}

/// Changes such as `v1`, `l2`, `r3`; `u4` updates a server's address, which this is not about, and
/// server 0 stands for nobody.
fn read_changes(place: &str, words: &[String]) -> Result<Vec<Change>, LineError> {
    let mut changes = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let wrong = || {
            LineError::new(
                format!("{place}.changes[{index}]"),
                format!("expected v1, l1, r1 or u1, found `{word}`"),
            )
        };
        let mut letters = word.chars();
        let letter = letters.next().ok_or_else(wrong)?;
        let id = letters.as_str().parse().map(NodeId).map_err(|_| wrong())?;
        let change = match letter {
            'v' => Change::Voter(id),
            'l' => Change::Learner(id),
            'r' => Change::Remove(id),
            'u' => continue,
            _ => return Err(wrong()),
        };
        if id != NodeId(0) {
            changes.push(change);
        }
    }
    Ok(changes)
}

impl From<Members> for Configuration {
    fn from(members: Members) -> Self {
        let Members { voters, outgoing, learners, learners_next, auto_leave } = members;
        let [voters, outgoing, learners, learners_next] =
            [voters, outgoing, learners, learners_next]
                .map(|ids| ids.into_iter().map(NodeId).collect());
        Configuration { voters, outgoing, learners, learners_next, auto_leave }
    }
}

impl From<&Configuration> for Members {
    fn from(configuration: &Configuration) -> Self {
        let Configuration { voters, outgoing, learners, learners_next, auto_leave } = configuration;
        let [voters, outgoing, learners, learners_next] =
            [voters, outgoing, learners, learners_next]
                .map(|ids| ids.iter().map(|id| id.0).collect());
        Members { voters, outgoing, learners, learners_next, auto_leave: *auto_leave }
    }
}
