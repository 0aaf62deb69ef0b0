//! Faults during a change: a lost leader, and hosts that are down or lack their agents.
//!
//! Verdicts live in memory and hold for one baseline. So a new leader, or a new baseline, judges
//! the changed hosts anew, as one wave.

use hms_machine::change::{ChangeStep, Objection};
use hms_machine::{Instant, NodeId};
use hms_rollout::{Stage, Wave};

use super::{Controller, Phase, Strategy};
use crate::rollout::RolloutConfiguration;
use crate::rollout::fleet::Fleet;
use crate::rollout::orders::Orders;
use crate::rollout::store::{Latest, Progress, Store};

/// A host that fails again and again must not keep a change in its last wave for ever.
const REPEATS_MAX: u32 = 2;

impl Controller {
    pub(super) fn take_over(&mut self, latest: Latest, now: Instant) {
        self.hold(latest.version);
        if latest.objection.is_some() || latest.takeovers == 0 {
            let interrupted = (
                Objection::Interrupted,
                "the leader changed too often during the roll-out".to_owned(),
            );
            return self.roll_back(latest.objection.unwrap_or(interrupted), now);
        }
        self.store.latest = Some(Latest { takeovers: latest.takeovers - 1, ..latest.clone() });
        self.orders =
            Orders::inherited(&self.store, now.saturating_add(self.configuration.confirmation));
        self.report(ChangeStep::Resumed, "by a new leader".to_owned());
        match latest.progress {
            Progress::Waves(waves) => self.judge(changed_first(waves, &self.store), now),
            Progress::Passed(before) => (self.before, self.phase) = (before, Phase::Passed),
        }
    }

    /// Pauses the change while there are hosts to wait for. A rollback never pauses.
    pub(super) fn wait_for_hosts(&mut self, fleet: &Fleet, now: Instant) {
        let RolloutConfiguration { host_wait, confirmation, .. } = self.configuration;
        self.disturbances.observe(&fleet.disturbed, now);
        if self.strategy != Strategy::Canary {
            return;
        }
        let change = match &self.phase {
            Phase::Idle | Phase::AwaitingDryRun { .. } | Phase::RollingBack => None,
            Phase::Validated { change, edited } => Some((*change, edited.newest().version)),
            Phase::Waves { .. } | Phase::Passed | Phase::Spreading | Phase::Watching { .. } => {
                self.store.latest.as_ref().map(|latest| (latest.change, latest.version))
            }
        };
        let Some(change) = change else { return };
        let hosts: Vec<_> = self.disturbances.awaited(host_wait, now).collect();
        hosts
            .iter()
            .filter(|host| !fleet.working.contains_key(host))
            .for_each(|host| self.orders.extend(*host, now.saturating_add(confirmation)));
        match (std::mem::replace(&mut self.is_paused, !hosts.is_empty()), hosts.first()) {
            (false, Some(host)) => self.notify(
                change,
                ChangeStep::Paused,
                None,
                format!("paused for host {}, which was down or lacked its agents", host.0),
            ),
            (true, None) => {
                self.notify(change, ChangeStep::Resumed, None, String::new());
                if self.is_last_wave_watched() && self.may_repeat() {
                    self.repeats += 1;
                    self.judge_again(now);
                }
            }
            (false, None) | (true, Some(_)) => {}
        }
    }

    /// The baseline of the waves that are under way.
    fn baseline(&self) -> &[NodeId] {
        match (&self.phase, self.store.latest.as_ref().map(|latest| &latest.progress)) {
            (Phase::Waves { .. }, Some(Progress::Waves(waves))) => {
                waves.first().map_or(&[], |wave| &wave.baseline)
            }
            _ => &[],
        }
    }

    /// If a fault has affected the baseline, other hosts that have not changed take its place.
    pub(super) fn replace_baseline(&mut self, fleet: &Fleet, now: Instant) {
        if self.baseline().iter().all(|host| !fleet.disturbed.contains(host)) {
            return;
        }
        let waves = fleet.waves(self.configuration.pause, |host| {
            !self.store.versions.contains_key(&host) && !fleet.disturbed.contains(&host)
        });
        if waves.is_empty() {
            return;
        }
        self.store.restarts.clear();
        self.orders =
            Orders::inherited(&self.store, now.saturating_add(self.configuration.confirmation));
        self.store
            .latest
            .iter_mut()
            .for_each(|latest| latest.progress = Progress::Waves(waves.clone()));
        self.judge(changed_first(waves, &self.store), now);
    }

    pub(super) fn may_repeat(&self) -> bool {
        self.repeats < REPEATS_MAX
    }

    fn is_last_wave_watched(&self) -> bool {
        let Phase::Waves { waves, .. } = &self.phase else { return false };
        let last = Stage::Watching(waves.plan().waves.len() - 1);
        waves.cause().is_none() && [last, Stage::Lasting, Stage::Finishing].contains(&waves.stage())
    }

    /// Time in a pause does not count for the last wave: the fault may have made the baseline look
    /// as bad, or restarted the changed agents before their harm began.
    pub(super) fn judge_again(&mut self, now: Instant) {
        if let Some(Progress::Waves(waves)) =
            self.store.latest.as_ref().map(|latest| &latest.progress)
        {
            self.judge(changed_first(waves.clone(), &self.store), now);
        }
    }

    /// A pause must not prolong harm that nothing else would notice.
    pub(super) fn objection_in_pause(&self, now: Instant) -> Option<(Objection, String)> {
        let RolloutConfiguration { host_wait, patience, .. } = self.configuration;
        if matches!(self.phase, Phase::Passed | Phase::Spreading)
            && let Some(why) = self.harm(self.recent.iter().map(|(_, losses)| *losses).sum())
        {
            return Some((Objection::Worse, format!("during a pause {why}")));
        }
        let is_needed = |host: &NodeId| {
            self.store.versions.contains_key(host) || self.baseline().contains(host)
        };
        let host = self
            .disturbances
            .awaited(host_wait, now)
            .filter(is_needed)
            .find(|host| self.disturbances.lasted(*host) >= patience)?;
        Some((
            Objection::Inconclusive,
            format!(
                "host {} was down or lacked its agents for {patience} (rollout.patience)",
                host.0
            ),
        ))
    }
}

/// The waves, with the hosts that have changed already taken out of theirs and put before them.
fn changed_first(mut waves: Vec<Wave>, store: &Store) -> Vec<Wave> {
    let hosts = store.versions.keys().copied().collect();
    let changed = waves.first().map(|first| Wave {
        name: "changed hosts".to_owned(),
        hosts,
        ..first.clone()
    });
    waves.iter_mut().for_each(|wave| wave.hosts.retain(|host| !store.versions.contains_key(host)));
    changed.into_iter().chain(waves).filter(|wave| !wave.hosts.is_empty()).collect()
}
