//! Groups as text: one line, one step. Tests read like the story that they tell, and suites of
//! other projects can be converted.
//!
//! | line | what happens |
//! |---|---|
//! | `settings NAME[=VALUE] …` | before `nodes`: `election=1s..2s`, `heartbeat=100ms`, `lease=900ms`, `disk_patience=1s`, `pre_vote`, `check_quorum`, `learners_first`, `entries_max=1`, `entries_kept=0`, `in_flight_max=1`, `chunk=16`, `seed=7`. Without it `pre_vote`, `check_quorum` and `learners_first` are off, and nothing is kept |
//! | `nodes 1 2 3 [learners 4]` | the founders start |
//! | `add 5` | a new server starts; it belongs to the group when the members are changed |
//! | `campaign 1` | its election timeout is over |
//! | `propose 1 a b` | the commands `a` and `b` |
//! | `change 1 v4 l5 r2` | 4 becomes a voter, 5 a learner, 2 leaves, in one step or through a joint configuration |
//! | `enter_joint 1 v4 r2`, `leave_joint 1` | the same in two steps |
//! | `transfer 1 2` | 1 hands over to 2 |
//! | `read 1 7` | read number 7 at server 1 |
//! | `compact 1` | it takes a snapshot of all that it has applied |
//! | `deliver [from 1] [to 2] [first 3]` | messages arrive; their answers are then under way |
//! | `drop [from 1] [to 2] [first 3]` | messages get lost |
//! | `stabilize [1 2]` | messages, and their answers, arrive until none is under way; only those between the named servers |
//! | `cut 1 2 / 3`, `heal` | messages between the sides get lost from here on |
//! | `tick 100ms` | time passes, and servers do what is due |
//! | `skip 1s` | time passes, and no server is called |
//! | `stall 2`, `unstall 2` | its disk finishes nothing until then |
//! | `crash 2`, `restart 2`, `wipe 2` | `wipe` also takes the disk away |

pub(crate) mod words;

use hms_machine::sorted::SortedSet;
use hms_machine::{Duration, Instant, NodeId, Seed};

use crate::configuration::Configuration;
use crate::durable::Durable;
use crate::message::{Body, Campaign, Message};
use crate::node::Refusal;
use crate::settings::Settings;
use crate::testing::group::Group;
use words::{Words, span};

/// Steps that the lines of a script may take together.
const STEPS_MAX: usize = 1_000_000;
/// Longest script, and longest time in it: 100 years. Times are added to one another, and end
/// after 584.
const LONGEST: Duration = Duration::from_secs(36_500 * 86_400);

/// A line that cannot be carried out, and why.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ScriptError(pub String);

/// A group that lines act on.
#[derive(Clone, Debug)]
pub struct Script {
    settings: Settings,
    seed: Seed,
    now: Instant,
    /// Steps up to here.
    steps: usize,
    group: Option<Group<String>>,
    cut: Option<SortedSet<NodeId>>,
    stalled: SortedSet<NodeId>,
    refused: Option<Refusal>,
}

impl Default for Script {
    fn default() -> Self {
        let settings = Settings {
            pre_vote: false,
            check_quorum: false,
            learners_first: false,
            entries_kept: 0,
            allow_stalls: true,
            ..Settings::default()
        };
        let (now, stalled) = (Instant::ZERO, SortedSet::new());
        Script {
            settings,
            seed: Seed(0),
            now,
            steps: 0,
            group: None,
            cut: None,
            stalled,
            refused: None,
        }
    }
}

impl Script {
    /// The group.
    ///
    /// # Errors
    /// Before the line `nodes`.
    pub fn group(&self) -> Result<&Group<String>, ScriptError> {
        self.group.as_ref().ok_or_else(no_group)
    }

    /// Why the last line was refused by the server that it is for.
    pub fn refused(&self) -> Option<&Refusal> {
        self.refused.as_ref()
    }

    /// Messages under way, such as `1>2 append`, sorted. An `append` without entries is a
    /// `heartbeat`.
    pub fn messages(&self) -> Vec<String> {
        let mut told: Vec<String> =
            self.group.iter().flat_map(|group| &group.sent).map(tell).collect();
        told.sort();
        told
    }

    /// Carries lines out; empty ones and those that begin with `#` do nothing.
    ///
    /// # Errors
    /// The first line that is wrong.
    pub fn run(&mut self, text: &str) -> Result<(), ScriptError> {
        for line in
            text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
        {
            self.step(line)
                .map_err(|ScriptError(reason)| ScriptError(format!("`{line}`: {reason}")))?;
        }
        Ok(())
    }

    fn step(&mut self, line: &str) -> Result<(), ScriptError> {
        let mut words = Words::of(line);
        self.refused = None;
        let now = self.now;
        match words.need("a command")? {
            "settings" => return self.set(words),
            "nodes" => self.found(&mut words)?,
            "add" => {
                let id = words.node()?;
                let group = self.group_mut()?;
                if group.servers().contains_key(&id) {
                    return Err(ScriptError(format!("there is a server {} already", id.0)));
                }
                group.add(id, Durable::unused());
                group.start(id, now);
            }
            "campaign" => self.call(&mut words, |raft, _| {
                raft.campaign_now(now);
                Ok(Ok(()))
            })?,
            "propose" => self.call(&mut words, |raft, words| {
                Ok(raft.propose(now, words.rest().into_iter().map(str::to_owned)).map(drop))
            })?,
            "change" => self.call(&mut words, |raft, words| {
                Ok(raft.change(now, &words.changes()?).map(drop))
            })?,
            "enter_joint" => self.call(&mut words, |raft, words| {
                Ok(raft.enter_joint(now, &words.changes()?).map(drop))
            })?,
            "leave_joint" => {
                self.call(&mut words, |raft, _| Ok(raft.leave_joint(now).map(drop)))?
            }
            "transfer" => {
                self.call(&mut words, |raft, words| Ok(raft.transfer(now, words.node()?)))?
            }
            "read" => {
                let (id, read) = (self.server(&mut words)?, words.number("number of a read")?);
                if !self.group_mut()?.read(id, now, read) {
                    self.refused = Some(Refusal::NotLeader { leader: None });
                }
            }
            "compact" => {
                let id = self.server(&mut words)?;
                self.group_mut()?.compact(id, now);
            }
            "deliver" => self.take_messages(&mut words, true)?,
            "drop" => self.take_messages(&mut words, false)?,
            "stabilize" => self.stabilize(&mut words)?,
            "cut" => {
                let side = words.nodes()?.into_iter().collect();
                if !words.has("/") || words.nodes()?.is_empty() {
                    return Err(ScriptError("write the two sides as `cut 1 2 / 3`".to_owned()));
                }
                self.cut = Some(side);
            }
            "heal" => self.cut = None,
            "tick" => self.tick(span(words.need("a time")?)?)?,
            "skip" => self.now = self.after(span(words.need("a time")?)?)?,
            "stall" => {
                let id = self.server(&mut words)?;
                self.stalled.insert(id);
            }
            "unstall" => {
                let id = self.server(&mut words)?;
                self.stalled.remove(&id);
            }
            "crash" => {
                let id = self.server(&mut words)?;
                self.group_mut()?.crash(id, 0);
            }
            "restart" => {
                let id = self.server(&mut words)?;
                self.group_mut()?.start(id, now);
            }
            "wipe" => {
                let id = self.server(&mut words)?;
                let group = self.group_mut()?;
                group.crash(id, 0);
                group.wipe(id);
            }
            other => return Err(ScriptError(format!("unknown command `{other}`"))),
        }
        words.end()?;
        self.sync();
        Ok(())
    }

    fn set(&mut self, mut words: Words<'_>) -> Result<(), ScriptError> {
        if self.group.is_some() {
            return Err(ScriptError("settings stand before `nodes`".to_owned()));
        }
        while let Some(word) = words.next() {
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            let count =
                || value.parse().map_err(|_| ScriptError(format!("`{value}` is no number")));
            let settings = &mut self.settings;
            match (name, value) {
                ("pre_vote", "") => settings.pre_vote = true,
                ("check_quorum", "") => settings.check_quorum = true,
                ("learners_first", "") => settings.learners_first = true,
                ("election", _) => {
                    let (min, max) = value.split_once("..").unwrap_or((value, value));
                    (settings.election_min, settings.election_max) = (span(min)?, span(max)?);
                }
                ("heartbeat", _) => settings.heartbeat = span(value)?,
                ("lease", _) => settings.lease = Some(span(value)?),
                ("disk_patience", _) => settings.disk_patience = span(value)?,
                ("entries_max", _) => settings.entries_max = count()?,
                ("in_flight_max", _) => settings.in_flight_max = count()?,
                ("chunk", _) => settings.chunk = count()?,
                ("entries_kept", _) => settings.entries_kept = count()? as u64,
                ("seed", _) => self.seed = Seed(count()? as u64),
                _ => return Err(ScriptError(format!("unknown setting `{word}`"))),
            }
        }
        self.settings.check().map_err(|conflict| ScriptError(conflict.to_string()))
    }

    fn found(&mut self, words: &mut Words<'_>) -> Result<(), ScriptError> {
        let mut founders = Configuration::of(words.nodes()?);
        if words.has("learners") {
            founders.learners = words.nodes()?.into_iter().collect();
        }
        if founders.voters.is_empty() || !founders.voters.is_disjoint(&founders.learners) {
            return Err(ScriptError("name at least one voter, and nobody twice".to_owned()));
        }
        let group = Group::new(self.settings.clone(), self.seed, &founders, self.now);
        self.group = Some(group.map_err(|conflict| ScriptError(conflict.to_string()))?);
        Ok(())
    }

    /// The instant after some time, within the longest script.
    fn after(&self, time: Duration) -> Result<Instant, ScriptError> {
        let then = self.now.saturating_add(time);
        if then.saturating_since(Instant::ZERO) > LONGEST {
            return Err(ScriptError("a script lasts 100 years at most".to_owned()));
        }
        Ok(then)
    }

    /// Counts a step; false if there were too many.
    fn may_step(&mut self) -> bool {
        self.steps += 1;
        self.steps <= STEPS_MAX
    }

    fn group_mut(&mut self) -> Result<&mut Group<String>, ScriptError> {
        self.group.as_mut().ok_or_else(no_group)
    }

    fn server(&self, words: &mut Words<'_>) -> Result<NodeId, ScriptError> {
        let id = words.node()?;
        if self.group()?.servers().contains_key(&id) {
            Ok(id)
        } else {
            Err(ScriptError(format!("there is no server {}", id.0)))
        }
    }

    fn call(
        &mut self,
        words: &mut Words<'_>,
        act: impl FnOnce(
            &mut crate::Raft<String>,
            &mut Words<'_>,
        ) -> Result<Result<(), Refusal>, ScriptError>,
    ) -> Result<(), ScriptError> {
        let id = self.server(words)?;
        let result = self.group_mut()?.call(id, |raft| act(raft, words));
        self.refused =
            result.ok_or_else(|| ScriptError(format!("server {} is down", id.0)))??.err();
        Ok(())
    }

    /// Lets disks finish, unless they are stalled. What that makes servers write is finished, too.
    fn sync(&mut self) {
        let (now, stalled) = (self.now, &self.stalled);
        let Some(group) = &mut self.group else { return };
        let busy = |group: &Group<String>| {
            let mut waiting = group
                .servers()
                .iter()
                .filter(|(id, server)| !server.writes.is_empty() && !stalled.contains(id));
            waiting.next().map(|(id, server)| (*id, server.writes.len()))
        };
        while let Some((id, count)) = busy(group) {
            group.sync(id, now, count);
        }
    }

    fn is_cut(&self, message: &Message<String>) -> bool {
        self.cut
            .as_ref()
            .is_some_and(|side| side.contains(&message.from) != side.contains(&message.to))
    }

    /// Takes messages off the network, and lets them arrive or not.
    fn take_messages(&mut self, words: &mut Words<'_>, arrive: bool) -> Result<(), ScriptError> {
        let (mut from, mut to, mut first) = (None, None, usize::MAX);
        while let Some(word) = words.next() {
            match word {
                "from" => from = Some(self.server(words)?),
                "to" => to = Some(self.server(words)?),
                "first" => first = words.number("count")?,
                other => return Err(ScriptError(format!("`{other}` is none of from, to, first"))),
            }
        }
        let is_meant = |message: &Message<String>| {
            from.is_none_or(|id| id == message.from) && to.is_none_or(|id| id == message.to)
        };
        let now = self.now;
        let all = std::mem::take(&mut self.group_mut()?.sent);
        let mut taken = Vec::new();
        for message in all {
            if taken.len() < first && is_meant(&message) {
                taken.push(message)
            } else {
                self.group_mut()?.sent.push_back(message)
            }
        }
        for message in taken.into_iter().filter(|_| arrive) {
            if !self.is_cut(&message) {
                self.group_mut()?.call(message.to, |raft| raft.receive(now, message));
            }
        }
        Ok(())
    }

    fn stabilize(&mut self, words: &mut Words<'_>) -> Result<(), ScriptError> {
        let between = words.nodes()?;
        let now = self.now;
        while self.may_step() {
            self.sync();
            let is_meant = |id: &NodeId| between.is_empty() || between.contains(id);
            let sent = &mut self.group_mut()?.sent;
            let Some(at) =
                sent.iter().position(|message| is_meant(&message.from) && is_meant(&message.to))
            else {
                return Ok(());
            };
            let Some(message) = sent.remove(at) else { return Ok(()) };
            if !self.is_cut(&message) {
                self.group_mut()?.call(message.to, |raft| raft.receive(now, message));
            }
        }
        Err(ScriptError("the group does not come to rest".to_owned()))
    }

    fn tick(&mut self, time: Duration) -> Result<(), ScriptError> {
        let end = self.after(time)?;
        while self.may_step() {
            self.sync();
            let rafts = self.group()?.servers().values().filter_map(|server| server.raft.as_ref());
            let due =
                rafts.map(|raft| (raft.deadline(), raft.id())).min().filter(|(at, _)| *at <= end);
            let Some((at, id)) = due else {
                self.now = end;
                return Ok(());
            };
            self.now = self.now.max(at);
            let now = self.now;
            self.group_mut()?.call(id, |raft| raft.tick(now));
        }
        Err(ScriptError(format!("servers have more to do in {time} than a script may take")))
    }
}

fn no_group() -> ScriptError {
    ScriptError("there is no group yet: begin with `nodes 1 2 3`".to_owned())
}

fn tell(message: &Message<String>) -> String {
    let kind = match &message.body {
        Body::Vote { campaign: Campaign::Trial, .. } => "pre_vote",
        Body::Vote { .. } => "vote",
        Body::VoteReply { granted: true, .. } => "granted",
        Body::VoteReply { granted: false, .. } => "denied",
        Body::Append { entries, .. } if entries.is_empty() => "heartbeat",
        Body::Append { .. } => "append",
        Body::Chunk { .. } => "snapshot",
        Body::Reply { .. } => "reply",
        Body::Lead => "lead",
        Body::Read { .. } => "read",
        Body::ReadReply { .. } => "read_reply",
        Body::Relay(_) => "relay",
    };
    format!("{}>{} {kind}", message.from.0, message.to.0)
}

#[cfg(test)]
mod tests;
