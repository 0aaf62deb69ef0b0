//! What passes between a driver and a machine that asks a user's script.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use crate::{AgentId, CallOutcome, Duration, Instant, NodeId};

/// The printed lines that a log keeps.
pub const LINES_MAX: usize = 1_000;
/// Those that the message of a mistake repeats.
const LINES_BEFORE_MISTAKE: usize = 10;

/// The numbers that a server sends with a response.
pub type Attachment = Box<[f64]>;

/// A response that is about to leave its replica.
#[derive(Clone, Copy, Debug)]
pub struct Outgoing {
    /// The replica.
    pub agent: AgentId,
    /// How the request has ended.
    pub outcome: CallOutcome,
    /// From its admission until a worker took it up.
    pub waited: Duration,
    /// From its admission until now.
    pub elapsed: Duration,
    /// The requests that still wait at the replica.
    pub waiting: u32,
}

/// A request that has waited, and that a worker is about to take up.
#[derive(Clone, Copy, Debug)]
pub struct Dequeued {
    /// The replica.
    pub agent: AgentId,
    /// From its admission until now.
    pub waited: Duration,
    /// The requests that wait behind it.
    pub waiting: u32,
}

/// A line that a script has printed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Printed {
    /// True time.
    pub at: Instant,
    /// The node that asked the script; `None` for a controller.
    pub node: Option<NodeId>,
    /// The line.
    pub text: String,
}

impl std::fmt::Display for Printed {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let asker = self.node.map_or("control".to_owned(), |node| format!("node {}", node.0));
        write!(out, "{:9.4} s  {asker}  {}", self.at.as_secs_f64(), self.text)
    }
}

/// What the script of a run has done on all nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ScriptLog {
    /// How often each function has decided.
    pub decisions: BTreeMap<String, u64>,
    /// The latest lines.
    pub printed: VecDeque<Printed>,
    /// The number of all lines.
    pub lines: u64,
    /// For each figure, the sum and the number of its values.
    figures: BTreeMap<String, (f64, u64)>,
    /// Values from before this instant do not count.
    warmup_ends: Instant,
}

impl ScriptLog {
    /// An empty log for a run with this warm-up.
    pub fn new(warmup: Duration) -> ScriptLog {
        ScriptLog { warmup_ends: Instant::ZERO + warmup, ..ScriptLog::default() }
    }

    /// A function has decided.
    pub fn count(&mut self, function: &str) {
        update(&mut self.decisions, function, |count| *count += 1);
    }

    /// Adds a value to a figure.
    pub fn record(&mut self, figure: &str, value: f64, at: Instant) {
        if at >= self.warmup_ends {
            update(&mut self.figures, figure, |total| *total = (total.0 + value, total.1 + 1));
        }
    }

    /// Adds a line.
    pub fn print(&mut self, line: Printed) {
        if self.printed.len() == LINES_MAX {
            self.printed.pop_front();
        }
        self.printed.push_back(line);
        self.lines += 1;
    }

    /// The mean of each figure that has values.
    pub fn figures(&self) -> impl Iterator<Item = (&str, f64)> {
        self.figures.iter().map(|(name, (sum, count))| (name.as_str(), sum / *count as f64))
    }

    /// Adds the log of another node, or of a later time.
    pub fn merge(&mut self, other: ScriptLog) {
        for (function, count) in other.decisions {
            *self.decisions.entry(function).or_default() += count;
        }
        for (figure, (sum, count)) in other.figures {
            update(&mut self.figures, &figure, |total| *total = (total.0 + sum, total.1 + count));
        }

        self.lines += other.lines - other.printed.len() as u64;
        other.printed.into_iter().for_each(|line| self.print(line));
    }

    /// The message of a mistake, with the last lines before it.
    pub fn explain(&self, mistake: &str) -> String {
        let skipped = self.printed.len().saturating_sub(LINES_BEFORE_MISTAKE);
        let lines =
            Vec::from_iter(self.printed.iter().skip(skipped).map(|line| line.text.as_str()));
        if lines.is_empty() {
            return mistake.to_owned();
        }
        format!("{mistake}; it last printed: {}", lines.join(" | "))
    }
}

/// Copies the key only if it is new, since a script may decide about every call.
fn update<T: Default>(map: &mut BTreeMap<String, T>, key: &str, change: impl FnOnce(&mut T)) {
    match map.get_mut(key) {
        Some(known) => change(known),
        None => change(map.entry(key.to_owned()).or_default()),
    }
}
