//! Documents on their way to hosts: the history, the version that hosts have, and at most one
//! rollout.
//!
//! Hosts that no plan names keep their version, and dry runs are left to the caller.

use std::collections::{BTreeMap, VecDeque};

use hms_machine::{Instant, NodeId};

use crate::effect::Effect;
use crate::history::{EditError, History, Note, Version};
use crate::judge::CanaryVerdict;
use crate::parameters::{Value, Values};
use crate::plan::{PlanError, RolloutPlan};
use crate::rollout::Rollout;
use crate::settings::Sample;
use crate::stage::{RollbackCause, Stage};

/// Who the author of a rollback is.
const AUTHOR: &str = "roll-out";

/// Owns the documents and brings them to the hosts.
///
/// Call it with the time and with what happened, then carry out the effects that [`Releases::poll`]
/// returns, in order. Times never go back. Whatever is tried, only one version is on its way, older
/// ones do not replace newer ones, and what a rollout needs for its rollback is kept.
#[derive(Clone, Debug)]
pub struct Releases {
    history: History,
    /// The version that all hosts have, but for those that a rollout has changed.
    deployed: Version,
    rollout: Option<Rollout>,
    effects: VecDeque<Effect>,
}

/// Why a plan was not begun.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum StartError {
    /// One rollout at a time.
    #[error("version {0} is being rolled out: wait, or stop it")]
    Busy(Version),
    /// The plan was made for hosts that have changed since.
    #[error(
        "the plan leads from version {from} to {to}, but hosts have version {deployed}: make a \
         new plan"
    )]
    Outdated {
        /// What the plan begins with.
        from: Version,
        /// Where it leads.
        to: Version,
        /// What the hosts have.
        deployed: Version,
    },
    /// The version to roll out does not exist.
    #[error(transparent)]
    Version(#[from] EditError),
    /// The plan itself is wrong.
    #[error(transparent)]
    RolloutPlan(#[from] PlanError),
}

impl Releases {
    /// All hosts have version `deployed` of this history.
    ///
    /// # Errors
    /// [`EditError::Missing`].
    pub fn new(mut history: History, deployed: Version) -> Result<Releases, EditError> {
        history.get(deployed)?;
        history.hold([deployed]);
        Ok(Releases { history, deployed, rollout: None, effects: VecDeque::new() })
    }

    /// The documents.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// The version that all hosts have, but for those that a rollout has changed.
    pub fn deployed(&self) -> Version {
        self.deployed
    }

    /// See [`History::edit`].
    ///
    /// # Errors
    /// The same.
    pub fn edit(
        &mut self,
        based_on: Version,
        changes: BTreeMap<String, Option<Value>>,
        note: Note,
    ) -> Result<Version, EditError> {
        self.history.edit(based_on, changes, note)
    }

    /// See [`History::replace`].
    ///
    /// # Errors
    /// The same.
    pub fn replace(
        &mut self,
        based_on: Version,
        values: Values,
        note: Note,
    ) -> Result<Version, EditError> {
        self.history.replace(based_on, values, note)
    }

    /// See [`History::restore`]. To bring the restored document to the hosts, roll the new version
    /// out.
    ///
    /// # Errors
    /// The same.
    pub fn restore(&mut self, version: Version, note: Note) -> Result<Version, EditError> {
        self.history.restore(version, note)
    }

    /// Forgets all but the newest versions, except those in use, and returns which.
    pub fn clean_up(&mut self, kept: usize) -> Vec<Version> {
        self.history.clean_up(kept)
    }

    /// Begins to roll a version out.
    ///
    /// # Errors
    /// If another rollout is under way, if the hosts do not have the version that the plan begins
    /// with, or have a later one than it leads to, or if the plan is wrong.
    pub fn start(&mut self, now: Instant, plan: RolloutPlan) -> Result<(), StartError> {
        if let Some(rollout) = &self.rollout {
            return Err(StartError::Busy(rollout.plan().to));
        }
        let (from, to, deployed) = (plan.from, plan.to, self.deployed);
        if from != deployed || to <= deployed {
            return Err(StartError::Outdated { from, to, deployed });
        }
        self.history.get(to)?;
        let mut rollout = Rollout::begin(plan, now)?;
        self.history.hold([from, to]);
        self.effects.extend(std::iter::from_fn(|| rollout.poll()));
        self.rollout = Some(rollout);
        Ok(())
    }

    /// Gives all these hosts the deployed document, as a new version, whatever they have: for an
    /// owner that was lost during a rollout and begins again with the history and the deployed
    /// version. [`Effect::RolledBack`] tells when it is done. Everything else goes by the defaults
    /// of a plan.
    ///
    /// # Errors
    /// [`StartError::Busy`].
    pub fn recover(
        &mut self,
        now: Instant,
        hosts: impl IntoIterator<Item = NodeId>,
    ) -> Result<(), StartError> {
        if let Some(rollout) = &self.rollout {
            return Err(StartError::Busy(rollout.plan().to));
        }
        let plan = RolloutPlan::blank(self.deployed, self.deployed);
        self.rollout = Some(Rollout::interrupted(plan, hosts.into_iter().collect(), now));
        self.with(now, |_| {});
        Ok(())
    }

    /// Takes a sample of a host. Those of hosts and times that are not judged are ignored.
    pub fn observe(&mut self, now: Instant, host: NodeId, sample: Sample) {
        self.observe_series(now, host, 0, sample);
    }

    /// The same for hosts with several kinds of request, such as services: only samples of one
    /// series are compared with each other. A wave is worse if any series is, and sound if one is
    /// and none looks worse. The judge's error holds for each series.
    pub fn observe_series(&mut self, now: Instant, host: NodeId, series: u32, sample: Sample) {
        self.with(now, |rollout| rollout.observe(now, host, series, sample));
    }

    /// A host works with this version, as was ordered.
    pub fn confirmed(&mut self, now: Instant, host: NodeId, version: Version) {
        self.with(now, |rollout| rollout.confirmed(now, host, version));
    }

    /// A host cannot work with the version that it was given, for example because the service does
    /// not start.
    pub fn failed(&mut self, now: Instant, host: NodeId, message: impl Into<String>) {
        self.with(now, |rollout| rollout.failed(host, message.into()));
    }

    /// A host does not exist any more. Nothing waits for it; without it, a rollback
    /// would be ordered for ever.
    pub fn gone(&mut self, now: Instant, host: NodeId) {
        self.with(now, |rollout| rollout.gone(now, host));
    }

    /// Rolls back what is under way.
    pub fn stop(&mut self, now: Instant) {
        self.with(now, |rollout| rollout.stop(RollbackCause::Stopped));
    }

    /// Does what is due. Call it at [`Releases::deadline`]; at other times it is harmless.
    pub fn tick(&mut self, now: Instant) {
        self.with(now, |rollout| rollout.tick(now));
    }

    /// When [`Releases::tick`] has something to do.
    pub fn deadline(&self) -> Option<Instant> {
        self.rollout.as_ref().and_then(Rollout::deadline)
    }

    /// The next effect, until there is none.
    pub fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// What the rollout is doing; `None` if there is none.
    pub fn stage(&self) -> Option<Stage> {
        self.rollout.as_ref().map(Rollout::stage)
    }

    /// Why the rollout is being rolled back, if it is.
    pub fn cause(&self) -> Option<&RollbackCause> {
        self.rollout.as_ref()?.cause.as_ref()
    }

    /// What is known of each wave that was reached, by name.
    pub fn verdicts(&self) -> Vec<(&str, CanaryVerdict)> {
        let rollout = self.rollout.iter();
        rollout
            .flat_map(Rollout::verdicts)
            .map(|(wave, verdict)| (wave.name.as_str(), verdict))
            .collect()
    }

    /// Lets the rollout do something, and carries out what follows for the history.
    fn with(&mut self, now: Instant, act: impl FnOnce(&mut Rollout)) {
        let Some(rollout) = &mut self.rollout else { return };
        act(rollout);
        if let Some(cause) = rollout.cause() {
            let note = Note { at: now, author: AUTHOR.to_owned(), reason: cause.to_string() };
            let (from, to) = (rollout.plan().from, rollout.plan().to);
            let back = self.history.restore(from, note).expect("the version to go back to is held");
            self.history.hold([from, to, back]);
            rollout.roll_back(now, back);
        }
        self.effects.extend(std::iter::from_fn(|| rollout.poll()));
        if let Some((version, cause)) = rollout.end() {
            self.deployed = version;
            self.history.hold([version]);
            self.effects.push_back(
                cause.map_or(Effect::Finished(version), |cause| Effect::RolledBack(version, cause)),
            );
            self.rollout = None;
        }
    }
}

/// Which version a host has, kept by the host itself, on its disk: what is ordered late must not
/// undo what is newer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holding(pub Version);

/// An order that came too late.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("version {ordered} was ordered, but version {held} is newer")]
pub struct Stale {
    /// The version that was ordered.
    pub ordered: Version,
    /// The version that the host has.
    pub held: Version,
}

impl Holding {
    /// Takes a version, unless the host has a newer one. The same version may come again.
    ///
    /// # Errors
    /// [`Stale`]: nothing may be changed then.
    pub fn accept(&mut self, version: Version) -> Result<(), Stale> {
        if version < self.0 {
            return Err(Stale { ordered: version, held: self.0 });
        }
        self.0 = version;
        Ok(())
    }
}
