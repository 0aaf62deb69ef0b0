//! The waves of one plan: which hosts change next, and whether those that have changed are sound.

use std::collections::VecDeque;

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, NodeId};

use crate::effect::Order;
use crate::history::Version;
use crate::judge::{CanaryVerdict, Judge, Side};
use crate::plan::{PlanError, RolloutPlan, Silence, Wave};
use crate::settings::Sample;
use crate::stage::{RollbackCause, Stage};

/// Takes a plan through its waves, until it reaches [`Stage::Finishing`] or finds a
/// [cause](Waves::cause) for a rollback.
///
/// It hands out the orders of a whole wave at once; a [`Pacer`](crate::Pacer) decides when each
/// begins. [`Releases`](crate::Releases) joins the two and rolls back. An owner that stores
/// versions and orders by itself, such as a replicated controller, uses them directly.
#[derive(Clone, Debug)]
pub struct Waves {
    plan: RolloutPlan,
    stage: Stage,
    /// When the stage began.
    since: Instant,
    /// For each wave that was reached, by series.
    judges: Vec<SortedMap<u32, Judge>>,
    /// When each of them last compared something.
    last_compared: Vec<Instant>,
    /// In which waves a host is on which side.
    sides: SortedMap<NodeId, Vec<(usize, Side)>>,
    /// Orders that the owner has not taken yet.
    orders: VecDeque<Order>,
    /// The versions that hosts of the changing wave still have to confirm.
    unconfirmed: SortedMap<NodeId, Version>,
    cause: Option<RollbackCause>,
    /// The latest time that is known.
    now: Instant,
}

impl Waves {
    /// Begins with the first wave.
    ///
    /// # Errors
    /// If the plan cannot be carried out.
    pub fn begin(plan: RolloutPlan, now: Instant) -> Result<Waves, PlanError> {
        plan.check()?;
        let mut waves = Waves::skipped(plan, now);
        waves.begin_wave(0, now);
        Ok(waves)
    }

    /// A plan of which no wave is left to do.
    pub(crate) fn skipped(plan: RolloutPlan, now: Instant) -> Waves {
        let mut sides: SortedMap<NodeId, Vec<(usize, Side)>> = SortedMap::new();
        for (index, wave) in plan.waves.iter().enumerate() {
            for (hosts, side) in [(&wave.hosts, Side::Canary), (&wave.baseline, Side::Baseline)] {
                hosts.iter().for_each(|host| sides.entry(*host).or_default().push((index, side)));
            }
        }
        Waves {
            plan,
            stage: Stage::Finishing,
            since: now,
            judges: Vec::new(),
            last_compared: Vec::new(),
            sides,
            orders: VecDeque::new(),
            unconfirmed: SortedMap::new(),
            cause: None,
            now,
        }
    }

    /// The plan.
    pub fn plan(&self) -> &RolloutPlan {
        &self.plan
    }

    /// How far the waves have come; at most [`Stage::Finishing`].
    pub fn stage(&self) -> Stage {
        self.stage
    }

    /// What is known of each wave that was reached.
    pub fn verdicts(&self) -> impl Iterator<Item = (&Wave, CanaryVerdict)> {
        self.plan.waves.iter().zip(self.judges.iter().map(verdict_of))
    }

    /// Why the version has to be rolled back: a wave is worse or inconclusive. This is final.
    pub fn cause(&self) -> Option<&RollbackCause> {
        self.cause.as_ref()
    }

    /// The next order, until there is none. The last ones give the baselines the new version.
    pub fn poll(&mut self) -> Option<Order> {
        self.orders.pop_front()
    }

    /// Takes a sample of a host; see [`Releases::observe_series`](crate::Releases::observe_series).
    pub fn observe(&mut self, now: Instant, host: NodeId, series: u32, sample: Sample) {
        if self.cause.is_some() {
            return;
        }
        let judged = match self.stage {
            // The judge of a wave begins when both of its sides have started.
            Stage::Changing(wave) => wave,
            Stage::Watching(_) | Stage::Lasting => self.judges.len(),
            Stage::Finishing | Stage::RollingBack | Stage::Over => return,
        };
        let mut has_compared = false;
        for &(wave, side) in
            self.sides.get(&host).into_iter().flatten().filter(|(wave, _)| *wave < judged)
        {
            let new = || Judge::new(self.plan.judge_of_a_wave()).expect("the plan was checked");
            if self.judges[wave].entry(series).or_insert_with(new).observe(side, sample) {
                self.last_compared[wave] = now;
                has_compared = true;
            }
        }
        if has_compared {
            let worse = self.verdicts().find_map(|(wave, verdict)| match verdict {
                CanaryVerdict::Worse(reasons) => {
                    Some(RollbackCause::Worse { wave: wave.name.clone(), reasons })
                }
                CanaryVerdict::Sound | CanaryVerdict::Inconclusive { .. } => None,
            });
            self.cause = worse;
            self.tick(now);
        }
    }

    /// A host works with this version. A wave is watched when all its orders are confirmed.
    pub fn confirmed(&mut self, now: Instant, host: NodeId, version: Version) {
        if self.unconfirmed.get(&host) == Some(&version) {
            self.unconfirmed.remove(&host);
            self.tick(now);
        }
    }

    /// All orders of the changing wave are carried out, also those that were not polled.
    pub fn wave_confirmed(&mut self, now: Instant) {
        if matches!(self.stage, Stage::Changing(_)) {
            self.orders.clear();
            self.unconfirmed.clear();
            self.tick(now);
        }
    }

    /// Goes on as far as possible. Call it at [`Waves::deadline`]; at other times it is harmless.
    pub fn tick(&mut self, now: Instant) {
        self.now = now;
        while self.cause.is_none() {
            let stage = self.stage;
            match stage {
                Stage::Changing(wave) if self.unconfirmed.is_empty() => {
                    self.enter(Stage::Watching(wave), now)
                }
                Stage::Watching(wave) if self.may_go_on(now) => {
                    if wave + 1 < self.plan.waves.len() {
                        self.begin_wave(wave + 1, now);
                    } else {
                        self.enter(Stage::Lasting, now);
                    }
                }
                Stage::Lasting if self.may_go_on(now) => {
                    for host in self.plan.baselines() {
                        self.orders.push_back(Order::apply(host, self.plan.to));
                    }
                    self.enter(Stage::Finishing, now);
                }
                Stage::Changing(_)
                | Stage::Watching(_)
                | Stage::Lasting
                | Stage::Finishing
                | Stage::RollingBack
                | Stage::Over => return,
            }
        }
    }

    /// The next time at which [`Waves::tick`] has something to do.
    pub fn deadline(&self) -> Option<Instant> {
        if self.cause.is_some() {
            return None;
        }
        let over = self.since.saturating_add(self.least_duration()?);
        Some(if self.now < over { over } else { over.saturating_add(self.plan.patience) })
    }

    /// How long the present stage lasts at least, if it is one of watching.
    fn least_duration(&self) -> Option<Duration> {
        match self.stage {
            Stage::Watching(wave) => Some(self.plan.waves[wave].pause),
            Stage::Lasting => Some(self.plan.watch),
            Stage::Changing(_) | Stage::Finishing | Stage::RollingBack | Stage::Over => None,
        }
    }

    fn enter(&mut self, stage: Stage, now: Instant) {
        self.stage = stage;
        self.since = now;
    }

    /// Orders a wave to change and its baseline to restart.
    fn begin_wave(&mut self, wave: usize, now: Instant) {
        self.judges.push(SortedMap::new());
        self.last_compared.push(now);
        let Wave { hosts, baseline, .. } = &self.plan.waves[wave];
        // The two sides take turns, so that they start at the same time whatever the pace.
        for place in 0..hosts.len().max(baseline.len()) {
            let change = hosts.get(place).map(|host| Order::apply(*host, self.plan.to));
            let restart = baseline.get(place).map(|host| Order::restart(*host, self.plan.from));
            for order in change.into_iter().chain(restart) {
                self.unconfirmed.insert(order.host, order.version);
                self.orders.push_back(order);
            }
        }
        self.enter(Stage::Changing(wave), now);
    }

    /// Whether the stage has lasted long enough and every wave so far is sound, or the plan goes on
    /// without knowing.
    fn may_go_on(&mut self, now: Instant) -> bool {
        let Some(least) = self.least_duration() else { return false };
        let over = self.since.saturating_add(least);
        if now < over {
            return false;
        }
        let Some(doubt) = self.first_doubt(now) else { return true };
        if now < over.saturating_add(self.plan.patience) {
            return false;
        }
        match self.plan.silence {
            Silence::GoOn => true,
            Silence::RollBack => {
                self.cause = Some(doubt);
                false
            }
        }
    }

    /// The first wave that is not known to be sound.
    fn first_doubt(&self, now: Instant) -> Option<RollbackCause> {
        let middle = self.since.saturating_add(now.saturating_since(self.since) / 2);
        for ((wave, verdict), last_compared) in self.verdicts().zip(&self.last_compared) {
            let verdict = match verdict {
                // A wave that was sound but sent nothing in the second half of the stage may be
                // dead.
                CanaryVerdict::Sound if *last_compared < middle => {
                    CanaryVerdict::Inconclusive { traffic: 0.0 }
                }
                CanaryVerdict::Sound => continue,
                CanaryVerdict::Inconclusive { .. } | CanaryVerdict::Worse(_) => verdict,
            };
            return Some(RollbackCause::Inconclusive { wave: wave.name.clone(), verdict });
        }
        None
    }
}

/// The verdict on a wave: that of the series which matters most.
fn verdict_of(judges: &SortedMap<u32, Judge>) -> CanaryVerdict {
    let weight = |verdict: &CanaryVerdict| match verdict {
        CanaryVerdict::Inconclusive { traffic } if *traffic < 1.0 => *traffic,
        CanaryVerdict::Sound => 1.0,
        CanaryVerdict::Inconclusive { .. } => 2.0,
        CanaryVerdict::Worse(_) => 3.0,
    };
    let verdicts = judges.values().map(Judge::verdict);
    verdicts
        .max_by(|one, other| weight(one).total_cmp(&weight(other)))
        .unwrap_or(CanaryVerdict::Inconclusive { traffic: 0.0 })
}
