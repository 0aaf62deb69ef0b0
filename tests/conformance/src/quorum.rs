//! `quorum`: what a majority says, or two while members change.
//!
//! `committed` is [`Configuration::reached`] and `vote` is [`Configuration::tally`], as leaders and
//! candidates ask them.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::NodeId;
use hms_raft::Configuration;
use hms_raft::quorum::Tally;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::read::operation;
use super::{LineError, LineResult, differ};

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum Single {
    Committed { cfg: Vec<BTreeSet<u32>>, idx: BTreeMap<u32, u64>, expect: Value },
    Vote { cfg: Vec<BTreeSet<u32>>, votes: BTreeMap<u32, Option<bool>>, expect: Value },
}

pub(super) fn judge(line: Map<String, Value>) -> Result<LineResult, LineError> {
    let verdict = match operation::<Single>("", line)? {
        Single::Committed { cfg, idx, expect } => {
            let reached = configuration(cfg)?.reached(|id| idx.get(&id.0).copied().unwrap_or(0));
            differ(None, expect, reached.map_or(json!("all"), |index| json!(index)))
        }
        Single::Vote { cfg, votes, expect } => {
            let tally = configuration(cfg)?.tally(|id| votes.get(&id.0).copied().flatten());
            let name = match tally {
                Tally::Won => "won",
                Tally::Lost => "lost",
                Tally::Pending => "pending",
            };
            differ(None, expect, name)
        }
    };
    Ok(verdict.unwrap_or(LineResult::Holds))
}

fn configuration(lists: Vec<BTreeSet<u32>>) -> Result<Configuration, LineError> {
    if lists.is_empty() || lists.len() > 2 {
        return Err(LineError::new(
            "cfg",
            format!("expected one or two lists of voters, found {}", lists.len()),
        ));
    }
    let mut lists = lists.into_iter().map(|list| list.into_iter().map(NodeId).collect());
    let (voters, outgoing) = (lists.next().unwrap_or_default(), lists.next().unwrap_or_default());
    Ok(Configuration { voters, outgoing, ..Configuration::default() })
}
