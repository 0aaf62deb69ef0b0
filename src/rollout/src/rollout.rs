//! One plan under way: its waves, the pace of their orders, and the rollback.

use std::collections::VecDeque;

use hms_machine::sorted::SortedSet;
use hms_machine::{Instant, NodeId};

use crate::effect::{Effect, Order};
use crate::history::Version;
use crate::judge::CanaryVerdict;
use crate::pacer::Pacer;
use crate::plan::{PlanError, RolloutPlan, Wave};
use crate::settings::Sample;
use crate::stage::{RollbackCause, Stage};
use crate::waves::Waves;

#[derive(Clone, Debug)]
pub(crate) struct Rollout {
    waves: Waves,
    pacer: Pacer<Order>,
    /// Hosts that were told to change.
    changed: SortedSet<NodeId>,
    /// Hosts that do not exist any more.
    gone: SortedSet<NodeId>,
    pub(crate) cause: Option<RollbackCause>,
    /// The version with the old document, since the rollback began.
    rollback: Option<Version>,
    effects: VecDeque<Effect>,
}

impl Rollout {
    /// Begins with the first wave.
    pub(crate) fn begin(plan: RolloutPlan, now: Instant) -> Result<Rollout, PlanError> {
        let mut rollout = Rollout::new(Waves::begin(plan, now)?);
        rollout.advance(now);
        Ok(rollout)
    }

    /// A rollout of which only the hosts that may have changed are known. It has to be rolled back.
    pub(crate) fn interrupted(
        plan: RolloutPlan,
        hosts: SortedSet<NodeId>,
        now: Instant,
    ) -> Rollout {
        Rollout {
            changed: hosts,
            cause: Some(RollbackCause::Interrupted),
            ..Rollout::new(Waves::skipped(plan, now))
        }
    }

    fn new(waves: Waves) -> Rollout {
        Rollout {
            waves,
            pacer: Pacer::default(),
            changed: SortedSet::new(),
            gone: SortedSet::new(),
            cause: None,
            rollback: None,
            effects: VecDeque::new(),
        }
    }

    pub(crate) fn plan(&self) -> &RolloutPlan {
        self.waves.plan()
    }

    pub(crate) fn stage(&self) -> Stage {
        if self.rollback.is_some() { Stage::RollingBack } else { self.waves.stage() }
    }

    /// What is known of each wave that was reached.
    pub(crate) fn verdicts(&self) -> impl Iterator<Item = (&Wave, CanaryVerdict)> {
        self.waves.verdicts()
    }

    /// Why the version has to be rolled back, if the rollback has not begun.
    pub(crate) fn cause(&self) -> Option<&RollbackCause> {
        if self.rollback.is_some() { None } else { self.cause.as_ref() }
    }

    /// How it ended, if it did, with the version that all hosts have.
    pub(crate) fn end(&self) -> Option<(Version, Option<RollbackCause>)> {
        let is_last_stage = matches!(self.stage(), Stage::Finishing | Stage::RollingBack);
        if !is_last_stage || !self.pacer.is_done() {
            return None;
        }
        Some((self.rollback.unwrap_or(self.plan().to), self.cause.clone()))
    }

    pub(crate) fn observe(&mut self, now: Instant, host: NodeId, series: u32, sample: Sample) {
        if self.cause.is_none() {
            self.waves.observe(now, host, series, sample);
            self.follow_waves(now);
        }
    }

    pub(crate) fn confirmed(&mut self, now: Instant, host: NodeId, version: Version) {
        if self.pacer.confirm(host, |order| order.version == version) {
            self.advance(now);
        }
    }

    pub(crate) fn failed(&mut self, host: NodeId, message: String) {
        if self.changed.contains(&host) || self.pacer.order(host).is_some() {
            self.stop(RollbackCause::Failed { host, message });
        }
    }

    /// Forgets a host.
    pub(crate) fn gone(&mut self, now: Instant, host: NodeId) {
        self.changed.remove(&host);
        self.pacer.forget(host);
        self.gone.insert(host);
        self.advance(now);
    }

    /// States a reason to roll back. The first one stays.
    pub(crate) fn stop(&mut self, cause: RollbackCause) {
        self.cause.get_or_insert(cause);
    }

    /// Gives every host that changed the old document, as `version`.
    pub(crate) fn roll_back(&mut self, now: Instant, version: Version) {
        self.rollback = Some(version);
        self.pacer.replace(self.changed.iter().map(|host| (*host, Order::apply(*host, version))));
        // What is still under way are restarts of baselines, which have the old document.
        self.pacer.abandon(|_| true);
        self.advance(now);
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        let late = self.pacer.late(now);
        if self.rollback.is_some() {
            // A rollback has no alternative, so it is ordered again until the host confirms.
            let deadline = now.saturating_add(self.plan().confirmation);
            for host in late {
                self.pacer.extend(host, deadline);
                self.effects.extend(self.pacer.order(host).map(|order| order.effect()));
            }
        } else if !late.is_empty() {
            self.stop(RollbackCause::Unconfirmed(late));
        }
        self.advance(now);
    }

    pub(crate) fn poll(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// The next time at which [`Rollout::tick`] has something to do.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let waves = if self.rollback.is_some() { None } else { self.waves.deadline() };
        self.pacer.deadline().into_iter().chain(waves).min()
    }

    /// Goes on as far as possible.
    fn advance(&mut self, now: Instant) {
        if self.rollback.is_some() {
            self.send(now);
        } else if self.cause.is_none() {
            self.waves.tick(now);
            self.follow_waves(now);
        }
    }

    /// Hands the orders of the waves to the pacer, and tells the waves when they are carried out.
    fn follow_waves(&mut self, now: Instant) {
        loop {
            if let Some(cause) = self.waves.cause() {
                return self.stop(cause.clone());
            }
            while let Some(order) = self.waves.poll() {
                if !self.gone.contains(&order.host) {
                    self.pacer.push(order.host, order);
                }
            }
            self.send(now);
            let is_changing = matches!(self.waves.stage(), Stage::Changing(_));
            if !is_changing || !self.pacer.is_done() {
                return;
            }
            self.waves.wave_confirmed(now);
        }
    }

    /// Starts as many orders as may be under way at a time.
    fn send(&mut self, now: Instant) {
        let max_unavailable = self.plan().abreast;
        let deadline = now.saturating_add(self.plan().confirmation);
        let start = |host, order: &mut Order| {
            if !order.is_restart {
                self.changed.insert(host);
            }
            self.effects.push_back(order.effect());
        };
        self.pacer.release(max_unavailable, deadline, |_, _| true, start);
    }
}
