//! The leader's part: takes one change at a time from its validation to its end.
//!
//! validated → dry run → waves → all other nodes → watched → finished; from the waves on, any
//! objection leads to a rollback. A step is reported when the store that it belongs to is
//! committed.
//!
//! # Limits
//!
//! - Ingresses have no canary, nor have hosts that share no service with another. Without a dry
//!   run, harm to them is found only after promotion.
//! - Harm is not found if it begins after the last `rollout.watch`, needs a later fault, or is
//!   hidden by retries after promotion.
//! - A host that is away for longer than `rollout.host_wait`, or has no replicas, cannot show that
//!   it misreads a release.
//! - From the third pause in the last wave on, the verdict may rest on the time of a pause. A host
//!   that fails every half minute delays a good change by minutes, or has it rolled back.
//! - Urgent changes wait for hosts like any other, and each new leader restarts that wait.

mod faults;
mod history;
mod learning;
mod strategy;

use std::collections::VecDeque;
use std::sync::Arc;

use hms_machine::change::{
    ChangeId, ChangeRecord, ChangeStep, Edit, Losses, Notice, Objection, Push, Rehearsal,
};
use hms_machine::{Duration, Instant, NodeId, Ratio};
use hms_rollout::{
    History, Note, RollbackCause, RolloutPlan, Sample, Settings, Stage, Version, Wave, Waves,
};

use super::RolloutConfiguration;
use super::admission::admit;
use super::clients::worse;
use super::disturbances::Disturbances;
use super::fleet::Fleet;
use super::impact::Impact;
use super::message::Status;
use super::orders::Orders;
use super::store::{Latest, Progress, Store};
use crate::Configuration;
use history::LazyHistory;
use strategy::Strategy;

/// Versions that the store keeps.
const KEPT: usize = 8;
/// A driver that has not answered after this offers no dry runs.
const DRY_RUN_MAX: Duration = Duration::from_secs(5);
/// Requests of each side that are compared at a time: few, because callers avoid a bad canary.
const BLOCK: usize = 25;

#[derive(Clone, Debug)]
enum Phase {
    Idle,
    /// `edited` is the history with the change.
    Validated {
        change: ChangeId,
        edited: History,
    },
    AwaitingDryRun {
        change: ChangeId,
        edited: History,
        until: Instant,
    },
    /// So many waves were `reported`.
    Waves {
        waves: Box<Waves>,
        reported: usize,
    },
    /// The waves are sound, or there are none.
    Passed,
    /// The nodes that are in no wave get the change.
    Spreading,
    Watching {
        until: Instant,
        losses: Losses,
    },
    RollingBack,
}

/// The leader's state.
#[derive(Clone, Debug)]
pub(crate) struct Controller {
    configuration: RolloutConfiguration,
    installed: Arc<Configuration>,
    history: LazyHistory,
    /// The next store, with the serial number of the last one.
    store: Store,
    /// The last one.
    proposed: Store,
    phase: Phase,
    orders: Orders,
    disturbances: Disturbances,
    is_paused: bool,
    /// How often the last wave of this change was judged anew because a pause had ended.
    repeats: u32,
    /// Whether the change restarts agents.
    restarts: bool,
    /// The strategy of the change that is under way, or of the next.
    strategy: Strategy,
    /// What ingress nodes have reported within `watch`.
    recent: VecDeque<(Instant, Losses)>,
    /// The failures of clients before the nodes outside the waves changed.
    before: Losses,
    /// What faults are known to cost clients within one `watch`, without the change.
    expected: Losses,
    /// The share of lasting errors that the optimizer expects with the change.
    promised: Option<f64>,
    /// Notices, each with the serial number that has to be committed first.
    notices: VecDeque<(u64, Notice)>,
}

impl Controller {
    /// Goes on from a committed store; `None` if that has no history.
    pub(crate) fn resume(
        configuration: RolloutConfiguration,
        installed: &Arc<Configuration>,
        store: Store,
        now: Instant,
    ) -> Option<Self> {
        let mut controller = Controller {
            configuration,
            installed: Arc::clone(installed),
            history: LazyHistory::resume(installed, store.revisions.clone())?,
            proposed: store.clone(),
            store,
            phase: Phase::Idle,
            orders: Orders::default(),
            disturbances: Disturbances::default(),
            is_paused: false,
            repeats: 0,
            restarts: false,
            strategy: Strategy::configured(&configuration),
            recent: VecDeque::new(),
            before: Losses::default(),
            expected: Losses::default(),
            promised: None,
            notices: VecDeque::new(),
        };
        if let Some(latest) = controller.store.latest.clone().filter(|latest| !latest.is_over) {
            controller.take_over(latest, now);
        }
        Some(controller)
    }

    /// Sets how many hosts may restart their agents at a time.
    pub(crate) fn set_abreast(&mut self, hosts: u32) {
        self.configuration.abreast = hosts;
    }

    /// Whether [`Controller::advance`] needs no more of a fleet than its disturbed hosts.
    pub(crate) fn only_watches(&self) -> bool {
        matches!(self.phase, Phase::Idle) && !self.is_paused && self.orders.are_done()
    }

    /// Whether a push would be taken up.
    pub(crate) fn is_idle(&self) -> bool {
        matches!(self.phase, Phase::Idle) && self.notices.is_empty()
    }

    /// Takes a push up, unless another change is under way; its author repeats it. `wall` dates the
    /// version.
    pub(crate) fn push(&mut self, push: &Push, fleet: &Fleet, wall: Instant) {
        let is_removal = matches!(push.edit, Edit::Remove(_));
        if !(self.is_idle() || is_removal && self.notices.is_empty()) {
            return;
        }
        if self.store.latest.as_ref().is_some_and(|latest| latest.change == push.change) {
            // An earlier leader has ended it, and could not say so.
            return self.report_end();
        }
        let (change, newest) = (push.change, self.history.newest().version);
        let edited = match admit(&self.history, &self.installed, push, wall) {
            Ok(edited) => edited,
            Err((objection, why)) => {
                return self.notify((change, newest), ChangeStep::Refused, Some(objection), why);
            }
        };
        let version = edited.newest().version;
        let impact = Impact::between(&edited, newest, version);
        if impact.is_empty() {
            if is_removal {
                self.keep(edited);
            }
            return self.notify(
                (change, newest),
                ChangeStep::Finished,
                None,
                "no value changes".to_owned(),
            );
        }
        self.notify(
            (change, version),
            ChangeStep::Validated,
            None,
            impact.describe(fleet, &self.configuration),
        );
        if push.at_once && impact.restarts() && self.configuration.staged {
            let why = format!("{} hosts restart at a time, not all", self.configuration.abreast);
            self.notify((change, version), ChangeStep::Paced, None, why);
        }
        self.phase = Phase::Validated { change, edited };
        (self.expected, self.promised) = (Losses::default(), None);
    }

    /// Says how much worse clients do with the change, if they clearly do.
    fn harm(&self, losses: Losses) -> Option<String> {
        let tolerated = self.configuration.loss;
        // A fault may come at the beginning of the watch.
        let whole_watch =
            Losses { requests: losses.requests.max(self.expected.requests), ..losses };
        let is_expected =
            self.expected.lost > 0 && worse(self.expected, whole_watch, tolerated).is_none();
        worse(self.before, losses, tolerated).filter(|_| !is_expected)
    }

    fn take_up(&mut self, change: ChangeId, edited: History, fleet: &Fleet, now: Instant) {
        if self.configuration.staged
            && fleet.is_crowded()
            && fleet.waves(Duration::ZERO, |_| true).is_empty()
        {
            self.phase = Phase::Idle;
            let why = "faults have left no two hosts to compare".to_owned();
            self.notify(
                (change, self.store.stable),
                ChangeStep::Refused,
                Some(Objection::Inconclusive),
                why,
            );
        } else if self.configuration.rehearsal {
            self.notices.push_back((0, Notice::Rehearse(change)));
            self.phase =
                Phase::AwaitingDryRun { change, edited, until: now.saturating_add(DRY_RUN_MAX) };
        } else {
            self.begin(change, edited, fleet, now);
        }
    }

    /// Begins the waiting change as a dry run.
    pub(crate) fn begin_dry_run(&mut self, fleet: &Fleet, now: Instant) {
        if let Phase::AwaitingDryRun { change, edited, .. } = &self.phase {
            self.strategy = Strategy::DryRun;
            self.begin(*change, edited.clone(), fleet, now);
        }
    }

    pub(crate) fn handle_dry_run_result(
        &mut self,
        rehearsal: &Rehearsal,
        fleet: &Fleet,
        now: Instant,
    ) {
        let Phase::AwaitingDryRun { change, edited, .. } = self.phase.clone() else { return };
        if change != rehearsal.change {
            return;
        }
        let Rehearsal { with, without, trouble, .. } = rehearsal;
        if let Some(why) =
            trouble.clone().or_else(|| worse(*without, *with, self.configuration.loss))
        {
            self.phase = Phase::Idle;
            return self.notify(
                (change, self.store.stable),
                ChangeStep::Refused,
                Some(Objection::Rehearsal),
                why,
            );
        }
        let seen = format!(
            "{} of {} requests lost, without the change {}",
            with.lost, with.requests, without.lost
        );
        self.notify((change, edited.newest().version), ChangeStep::Rehearsed, None, seen);
        self.begin(change, edited, fleet, now);
    }

    fn begin(&mut self, change: ChangeId, edited: History, fleet: &Fleet, now: Instant) {
        let to = edited.newest().version;
        let waves = fleet.waves(self.configuration.pause, |_| true);
        self.keep(edited);
        self.hold(to);
        self.repeats = 0;
        self.store.latest = Some(Latest {
            change,
            version: to,
            objection: None,
            is_over: false,
            progress: Progress::Waves(waves.clone()),
            takeovers: self.strategy.takeovers(),
        });
        self.report(ChangeStep::Committed, String::new());
        match self.strategy {
            Strategy::Immediate => self.end(),
            Strategy::Canary => self.judge(waves, now),
            Strategy::DryRun => self.pass(),
        }
    }

    fn judge(&mut self, waves: Vec<Wave>, now: Instant) {
        if waves.is_empty() {
            return self.pass();
        }
        let RolloutConfiguration { watch, patience, tolerance, harm, .. } = self.configuration;
        let (from, to) = (self.store.stable, self.history.newest().version);
        let harm = Ratio::new(harm).expect("the range of the parameter");
        let judge = Settings { tolerance, harm, block: BLOCK, ..Settings::default() };
        let plan = RolloutPlan { waves, patience, watch, judge, ..RolloutPlan::blank(from, to) };
        let mut waves =
            Waves::begin(plan, now).expect("waves have hosts and a baseline, and no host twice");
        if !self.store.versions.is_empty() {
            // The first wave was ordered under an earlier plan.
            waves.wave_confirmed(now);
        }
        self.phase = Phase::Waves { waves: Box::new(waves), reported: 0 };
    }

    /// Handles the status of a node.
    pub(crate) fn handle_status(&mut self, node: NodeId, status: &Status, now: Instant) {
        if status.losses.requests > 0 {
            self.recent.push_back((now, status.losses));
        }
        let is_confirmed = self.orders.confirm(node, status);
        match &mut self.phase {
            Phase::Idle
            | Phase::Validated { .. }
            | Phase::AwaitingDryRun { .. }
            | Phase::RollingBack => return,
            Phase::Passed | Phase::Spreading => {}
            Phase::Watching { losses, .. } => *losses = [*losses, status.losses].into_iter().sum(),
            Phase::Waves { waves, .. } => {
                for (service, millis) in &status.samples {
                    waves.observe(now, node, service.0, Sample::Value(f64::from(*millis)));
                }
                if is_confirmed {
                    waves.confirmed(now, node, Version(status.version));
                }
            }
        }
        if let Some(failure) =
            status.failure.as_ref().filter(|_| status.version == self.history.newest().version.0)
        {
            self.roll_back((Objection::Failed, format!("host {}: {failure}", node.0)), now);
        }
    }

    /// Goes on as far as possible.
    pub(crate) fn advance(&mut self, fleet: &Fleet, now: Instant) {
        let RolloutConfiguration { watch, abreast, confirmation, .. } = self.configuration;
        self.recent.retain(|(at, _)| now.saturating_since(*at) <= watch);
        self.wait_for_hosts(fleet, now);
        if self.is_paused {
            self.replace_baseline(fleet, now);
            if let Some(objection) = self.objection_in_pause(now) {
                self.roll_back(objection, now);
            }
        }
        let late = self.orders.take_late(now);
        match &self.phase {
            Phase::Validated { change, edited } if !self.is_paused => {
                self.take_up(*change, edited.clone(), fleet, now)
            }
            Phase::AwaitingDryRun { change, edited, until } if *until <= now => {
                self.begin(*change, edited.clone(), fleet, now)
            }
            Phase::Waves { .. } | Phase::Passed | Phase::Spreading if !late.is_empty() => {
                self.roll_back(
                    (
                        Objection::Unconfirmed,
                        format!(
                            "{} (rollout.confirmation is {confirmation})",
                            RollbackCause::Unconfirmed(late)
                        ),
                    ),
                    now,
                );
            }
            Phase::Waves { .. } => self.follow_waves(now),
            Phase::Passed if !self.is_paused => self.spread(fleet),
            Phase::Spreading if self.orders.are_done() => {
                self.phase =
                    Phase::Watching { until: now.saturating_add(watch), losses: Losses::default() };
                self.report(ChangeStep::Promoted, String::new());
            }
            Phase::Watching { until, .. } if self.strategy == Strategy::DryRun => {
                if *until <= now {
                    self.roll_back((Objection::Rehearsal, String::new()), now);
                }
            }
            Phase::Watching { until, losses } => match self.harm(*losses) {
                Some(why) => {
                    self.roll_back((Objection::Worse, format!("after promotion {why}")), now)
                }
                None if *until > now || self.is_paused => {}
                None => self.end(),
            },
            // Nodes that do not answer find the old document in the store when they return.
            Phase::RollingBack if self.orders.are_done() => self.end(),
            Phase::RollingBack => self.orders.keep_to(fleet),
            Phase::Idle
            | Phase::Validated { .. }
            | Phase::AwaitingDryRun { .. }
            | Phase::Passed
            | Phase::Spreading => {}
        }
        if self.is_paused {
            return;
        }
        let max_unavailable = self.restarts.then_some(abreast as usize);
        self.orders.release(
            &mut self.store,
            fleet,
            max_unavailable,
            now.saturating_add(confirmation),
        );
    }

    fn follow_waves(&mut self, now: Instant) {
        let Phase::Waves { waves, reported } = &mut self.phase else { return };
        waves.tick(now);
        if let Some(cause) = waves.cause() {
            let objection = if matches!(cause, RollbackCause::Worse { .. }) {
                (Objection::Worse, cause.to_string())
            } else {
                (
                    Objection::Inconclusive,
                    format!("{cause} (rollout.patience is {})", self.configuration.patience),
                )
            };
            return self.roll_back(objection, now);
        }
        if waves.stage() == Stage::Finishing {
            return if self.is_paused && self.may_repeat() {
                self.judge_again(now)
            } else {
                self.pass()
            };
        }
        while let Some(order) = waves.poll() {
            if order.is_restart && !self.restarts {
                // The changed hosts do not restart, so their baseline need not either.
                waves.confirmed(now, order.host, order.version);
            } else {
                self.orders.add(order.host, order.version);
            }
        }
        let unreported = waves.verdicts().nth(*reported).map(|(wave, _)| wave.name.clone());
        if !self.is_paused
            && let Some(name) = unreported
        {
            *reported += 1;
            self.report(ChangeStep::Wave, name);
        }
    }

    fn pass(&mut self) {
        self.before = self.recent.iter().map(|(_, losses)| *losses).sum();
        self.store
            .latest
            .iter_mut()
            .for_each(|latest| latest.progress = Progress::Passed(self.before));
        self.phase = Phase::Passed;
    }

    fn spread(&mut self, fleet: &Fleet) {
        self.orders.replace(
            fleet.nodes().filter(|node| !self.store.versions.contains_key(node)),
            self.history.newest().version,
        );
        self.phase = Phase::Spreading;
    }

    fn roll_back(&mut self, (objection, why): (Objection, String), now: Instant) {
        let Some(latest) = &mut self.store.latest else { return };
        if latest.objection.replace((objection, why.clone())).is_none() {
            let note = Note {
                at: now,
                author: "rollback".to_owned(),
                reason: objection.name().to_owned(),
            };
            self.history.restore(self.store.stable, note).expect("versions in use are kept");
            self.keep(History::clone(&self.history));
        }
        self.orders.replace(self.store.versions.keys().copied(), self.history.newest().version);
        (self.phase, self.is_paused) = (Phase::RollingBack, false);
        self.report(ChangeStep::RollingBack, why);
    }

    /// The newest version becomes that of all nodes.
    fn end(&mut self) {
        self.note_learned();
        self.store.stable = self.history.newest().version;
        self.store.versions.clear();
        self.store.restarts.clear();
        self.store.latest.iter_mut().for_each(|latest| latest.is_over = true);
        self.history.hold([]);
        self.strategy = Strategy::configured(&self.configuration);
        self.phase = Phase::Idle;
        self.report_end();
    }

    /// Protects the two versions of a change from clean-up, and notes whether it restarts agents.
    fn hold(&mut self, version: Version) {
        self.history.hold([self.store.stable, version]);
        self.restarts = Impact::between(&self.history, self.store.stable, version).restarts();
    }

    /// Puts a history into the store, without its old versions.
    fn keep(&mut self, mut history: History) {
        history.clean_up(KEPT);
        self.store.revisions = history.revisions().cloned().collect();
        self.history.replace(history);
    }

    fn report_end(&mut self) {
        match self.store.latest.as_ref().and_then(|latest| latest.objection.clone()) {
            Some((_, why)) => self.report(ChangeStep::RolledBack, why),
            None => self.report(ChangeStep::Finished, String::new()),
        }
    }

    /// Reports a step of the latest change.
    fn report(&mut self, step: ChangeStep, text: String) {
        let Some(Latest { change, version, objection, .. }) = &self.store.latest else { return };
        self.notify(
            (*change, *version),
            step,
            objection.as_ref().map(|(objection, _)| *objection),
            text,
        );
    }

    fn notify(
        &mut self,
        (change, version): (ChangeId, Version),
        step: ChangeStep,
        objection: Option<Objection>,
        text: String,
    ) {
        let serial = self.store.serial + u64::from(self.store != self.proposed);
        self.notices.push_back((
            serial,
            Notice::Step(ChangeRecord { change, version: version.0 as u32, step, objection }, text),
        ));
    }

    /// The store to propose to the voters, if it has changed. It is returned again until
    /// [`Controller::proposed`] is called.
    pub(crate) fn proposal(&self) -> Option<Store> {
        (self.store != self.proposed || self.orders.need(self.store.serial + 1))
            .then(|| Store { serial: self.store.serial + 1, ..self.store.clone() })
    }

    /// The log has taken the proposal.
    pub(crate) fn proposed(&mut self) {
        self.store.serial += 1;
        self.proposed = self.store.clone();
    }

    /// The next notice, given the serial number of the store that is committed.
    pub(crate) fn notice(&mut self, committed: u64) -> Option<Notice> {
        self.notices.pop_front_if(|(serial, _)| *serial <= committed).map(|(_, notice)| notice)
    }
}
