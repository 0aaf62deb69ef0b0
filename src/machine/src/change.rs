//! Changes of configuration: what the operator's tools ask of a node, and what the node tells them.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Duration, NodeId, listed};

/// The key of a document that names the release of the services' own configuration. The stack
/// cannot look into a release; agents read it when they start.
pub const RELEASE: &str = "services.release";

/// The scope of an override without keys.
const ALL_CALLS: &str = "all calls";

/// Values by the names of their parameters.
pub type Document = BTreeMap<String, Setting>;

/// The name under which a document holds a setting of some calls or of one service, such as
/// `timeout[from=web,to=orders]`. `scope` has the keys of the override.
pub fn scoped_name(setting: &str, scope: &[(&str, &str)]) -> String {
    let pair = |(key, name): &(&str, &str)| {
        format!("{key}={}", name.replace('%', "%25").replace(',', "%2C"))
    };
    if scope.is_empty() {
        return format!("{setting}[{ALL_CALLS}]");
    }
    format!("{setting}[{}]", Vec::from_iter(scope.iter().map(pair)).join(","))
}

/// The setting and the scope of a [`scoped_name`]; `None` for any other name.
pub fn split_scoped_name(name: &str) -> Option<(&str, Vec<(&str, String)>)> {
    let (setting, scope) = name.strip_suffix(']')?.split_once('[')?;
    if scope == ALL_CALLS {
        return Some((setting, Vec::new()));
    }

    let pairs = scope.split(',').map(|pair| {
        let (key, name) = pair.split_once('=')?;
        Some((key, name.replace("%2C", ",").replace("%25", "%")))
    });
    Some((setting, pairs.collect::<Option<_>>()?))
}

/// A value of a parameter.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Setting {
    /// A span of time.
    Duration(Duration),
    /// A whole number.
    Integer(i64),
    /// A number.
    Real(f64),
    /// On or off.
    Switch(bool),
    /// A text, or one of a list of names.
    Text(String),
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Setting::Duration(value) => value.fmt(f),
            Setting::Integer(value) => value.fmt(f),
            Setting::Real(value) => value.fmt(f),
            Setting::Switch(value) => value.fmt(f),
            Setting::Text(value) => write!(f, "{value:?}"),
        }
    }
}

/// The number of a change, chosen by its author. A request that is repeated has the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ChangeId(pub u32);

impl ChangeId {
    /// The numbers from this one on belong to the stack's own optimizer.
    pub const OPTIMIZER: ChangeId = ChangeId(1_000_000_000);
}

/// A request to change the configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct Push {
    /// Its number.
    pub change: ChangeId,
    /// The version that its author knew; `None`: whichever is the newest.
    pub based_on: Option<u64>,
    /// What to do.
    pub edit: Edit,
    /// The author asks that all hosts take it at once.
    pub at_once: bool,
}

/// What a push does to the documents.
#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    /// Sets these parameters.
    Set(Document),
    /// Replaces the whole document.
    Replace(Document),
    /// Goes back to the document of this version.
    Restore(u64),
    /// Removes a version from the history.
    Remove(u64),
}

/// From the operator's tools to a node. Only the leader acts on it.
#[derive(Clone, Debug, PartialEq)]
pub enum Instruction {
    /// Repeated until the change has ended.
    Push(Push),
    /// A dry run: apply the waiting change to all nodes, watch it, and roll it back.
    Rehearse,
    /// The response to [`Notice::Rehearse`].
    Rehearsed(Rehearsal),
    /// The response to [`Notice::Plan`].
    Planned(Proposal),
}

/// From a node to the operator's tools and other observers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Notice {
    /// A record of the trace, with its details in words.
    Step(ChangeRecord, String),
    /// The log has committed that these nodes are to have these versions.
    Committed(Vec<(NodeId, u64)>),
    /// The node works with another version.
    Applied {
        /// The version.
        version: u64,
        /// What its configuration and release now differ in from those that it was installed with.
        document: Document,
    },
    /// Asks for a dry run on a fork of the cluster.
    Rehearse(ChangeId),
    /// Asks the planner for better values.
    Plan(PlanRequest),
}

/// Requests of clients that have ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Losses {
    /// All of them.
    pub requests: u64,
    /// Those that the service did not serve.
    pub lost: u64,
}

impl Losses {
    /// The share that was lost; 0 without requests.
    pub fn share(self) -> f64 {
        self.lost as f64 / self.requests.max(1) as f64
    }
}

impl std::iter::Sum for Losses {
    fn sum<I: Iterator<Item = Losses>>(all: I) -> Losses {
        all.fold(Losses::default(), |sum, one| Losses {
            requests: sum.requests + one.requests,
            lost: sum.lost + one.lost,
        })
    }
}

/// What was seen on two forks of the cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct Rehearsal {
    /// The change.
    pub change: ChangeId,
    /// Losses on the fork that applied it and rolled it back.
    pub with: Losses,
    /// Losses on the fork that did nothing, in the same time.
    pub without: Losses,
    /// What went wrong on the first, if anything did.
    pub trouble: Option<String>,
}

/// The measured conditions of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Conditions {
    /// Requests per second, by ingress node.
    pub loads: BTreeMap<NodeId, f64>,
    /// Failures of agents per second, by the index of their service.
    pub failures: Vec<f64>,
    /// Mean round-trip time from the leader to each other node that responds.
    pub round_trips: BTreeMap<NodeId, Duration>,
    /// Share of the messages to and from these nodes that is lost.
    pub message_loss: f64,
    /// Share of the clients' requests that is lost.
    pub client_loss: f64,
}

/// What a planner is told.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PlanRequest {
    /// The number that the change will have.
    pub change: ChangeId,
    /// The node that asks.
    pub leader: NodeId,
    /// The present document.
    pub document: Document,
    /// What was measured.
    pub conditions: Conditions,
    /// Whether the conditions are new; otherwise this is a further step under the same ones.
    pub is_first: bool,
}

/// The response of a planner.
#[derive(Clone, Debug, PartialEq)]
pub struct Proposal {
    /// As in the request.
    pub change: ChangeId,
    /// Parameters to set.
    pub set: Document,
    /// Predicted losses with the present document.
    pub before: Losses,
    /// Predicted losses with the change.
    pub after: Losses,
}

/// A step of a change in the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The change; for [`ChangeStep::Applied`] the latest that the node knows of.
    pub change: ChangeId,
    /// The version concerned.
    pub version: u32,
    /// What happened.
    pub step: ChangeStep,
    /// Why the change was refused or rolled back.
    pub objection: Option<Objection>,
}

listed! {
    /// What happens to a change.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum ChangeStep {
        /// The optimizer has asked the planner.
        Planning = "planning",
        /// The planner has found nothing that is clearly better.
        Kept = "kept",
        /// The planner has found something better; in advice mode it ends here.
        Advised = "advised",
        /// It is valid, and its impact is known.
        Validated = "validated",
        /// It was to restart all hosts at once, and restarts a few at a time.
        Paced = "paced",
        /// It has passed its dry run.
        Rehearsed = "rehearsed",
        /// No node gets it.
        Refused = "refused",
        /// It is in the replicated log.
        Committed = "committed",
        /// A wave of hosts gets it.
        Wave = "wave",
        /// The node that says so has taken a version.
        Applied = "applied",
        /// All nodes have it, and it is still judged.
        Promoted = "promoted",
        /// It stays.
        Finished = "finished",
        /// The nodes get the old document back.
        RollingBack = "rolling back",
        /// All nodes that respond have the old document.
        RolledBack = "rolled back",
        /// No further node gets it until hosts have recovered from a fault. Judging goes on.
        Paused = "paused",
        /// It goes on after a pause, or under a new leader.
        Resumed = "resumed",
    }
}

impl ChangeStep {
    /// Whether a push is over with it.
    pub fn is_last(self) -> bool {
        matches!(self, ChangeStep::Refused | ChangeStep::Finished | ChangeStep::RolledBack)
    }
}

listed! {
    /// What the stack has seen that speaks against a change.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Objection {
        /// A name, type, range or rule is violated.
        Invalid = "invalid",
        /// It is based on an old version.
        Outdated = "outdated",
        /// The document has lost most of its content.
        Blank = "blank",
        /// It removes a version that is in use.
        InUse = "in use",
        /// It did harm on a fork.
        Rehearsal = "rehearsal",
        /// Requests do worse with it.
        Worse = "worse",
        /// There was too little traffic to judge it.
        Inconclusive = "inconclusive",
        /// Nodes did not confirm it.
        Unconfirmed = "unconfirmed",
        /// Agents do not work with it.
        Failed = "failed",
        /// The leader changed too often while it was judged.
        Interrupted = "interrupted",
    }
}

impl fmt::Display for ChangeRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "change {}, version {}: {}", self.change.0, self.version, self.step.name())?;
        self.objection.map_or(Ok(()), |objection| write!(f, " ({})", objection.name()))
    }
}
