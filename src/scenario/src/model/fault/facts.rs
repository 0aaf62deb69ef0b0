//! What the rest of HMS needs to know about a kind of fault. [`FaultKind::facts`] states it.
//!
//! [`FaultKind::facts`]: super::FaultKind::facts

use hms_machine::listed;

use super::FaultClass;

/// The facts of one kind of fault. Checks of files, schedules, incidents and the app derive from
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultFacts {
    /// The kind as scenario files and result tables write it.
    pub name: &'static str,
    /// What it affects, and so which targets a rule may name.
    pub scope: FaultScope,
    /// What it does to requests. Failed requests are charged to faults by their class.
    pub class: FaultClass,
    /// How a row of a fault trace can change its strength.
    pub strength: Strength,
    /// It acts in an instant, so that it has no duration.
    pub is_instantaneous: bool,
    /// Something stops, is cut off or refuses, which a stack should detect within a second. Other
    /// kinds are degradations, which can be as small as a scenario says.
    pub is_failure: bool,
    /// A restart or a move of replicas helps against it.
    pub is_curable: bool,
    /// A run reports each occurrence as an incident, with its detection and recovery.
    pub is_incident: bool,
    /// What can still be detected after it has ended.
    pub aftermath: Option<Aftermath>,
    /// How the app marks its targets while it lasts.
    pub condition: Option<Condition>,
    /// What follows the target in the app's sentence, as in "n5 *was down* for 15 s". Without it,
    /// the sentence names the fault's rule.
    pub verb: Option<&'static str>,
}

impl FaultFacts {
    /// A degradation that lasts, opens an incident, and has no cure. The methods below state what
    /// differs from that.
    pub(super) const fn new(
        name: &'static str,
        scope: FaultScope,
        class: FaultClass,
        strength: Strength,
    ) -> Self {
        Self {
            name,
            scope,
            class,
            strength,
            is_instantaneous: false,
            is_failure: false,
            is_curable: false,
            is_incident: true,
            aftermath: None,
            condition: None,
            verb: None,
        }
    }

    pub(super) const fn instantaneous(self) -> Self {
        Self { is_instantaneous: true, ..self }
    }

    pub(super) const fn failure(self) -> Self {
        Self { is_failure: true, ..self }
    }

    pub(super) const fn curable(self) -> Self {
        Self { is_curable: true, ..self }
    }

    pub(super) const fn no_incident(self) -> Self {
        Self { is_incident: false, ..self }
    }

    pub(super) const fn aftermath(self, aftermath: Aftermath) -> Self {
        Self { aftermath: Some(aftermath), ..self }
    }

    pub(super) const fn condition(self, condition: Condition) -> Self {
        Self { condition: Some(condition), ..self }
    }

    pub(super) const fn verb(self, verb: &'static str) -> Self {
        Self { verb: Some(verb), ..self }
    }
}

/// What a kind of fault affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultScope {
    /// Hosts.
    Host,
    /// Replicas, named by their service or their hosts. The default is one replica at random.
    Agent,
    /// Replicas, named by their service only. The default is all of them.
    Replicas,
    /// All calls to a service.
    Service,
    /// A source of requests.
    Load,
    /// Messages between nodes.
    Links,
    /// The links that the shape of a partition names.
    Partition,
}

/// The measure of a kind's strength.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strength {
    /// It happens or it does not.
    Whole,
    /// It can have a share of its full effect.
    Share,
    /// The same, and the effect is a factor of time, which a row of a trace may replace.
    Factor,
}

/// What a fault leaves behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Aftermath {
    /// The clock stays wrong.
    WrongClock,
    /// Stored data stays damaged.
    CorruptState,
    /// Services need a while to work off the requests.
    Backlog,
}

listed! {
    /// What is wrong with a node or a process, from the least to the worst.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Condition {
        /// Some of its work fails, or something that it needs is leaking or damaged.
        Degraded = "degraded",
        /// More requests come than it can work off.
        Overloaded = "overloaded",
        /// It works, and takes longer than it should.
        Slow = "slow",
        /// It works, and others cannot reach it.
        CutOff = "cut off",
        /// It takes requests and responds to none.
        Stuck = "stuck",
        /// It was stopped or paused: its state says so.
        Halted = "halted",
    }
}
