//! When the leader plans.
//!
//! Errors while every service has a ready replica are an anomaly, and start a plan at once. Other
//! incidents are left to the supervisor, until they recur. After a plan that changes nothing the
//! leader rests, twice as long each time, unless the conditions change. A plan that has run out of CPU
//! time is continued as soon as there is enough.

use std::collections::VecDeque;

use hms_machine::change::{ChangeId, Conditions, Losses};
use hms_machine::planning::Progress;
use hms_machine::sorted::SortedMap;
use hms_machine::statistics::median;
use hms_machine::{Duration, Instant, NodeId};

use super::{BY_CHANCE, INCIDENTS_MIN, OptimizerConfiguration};
use crate::tunables::{mins, secs};

/// The share of one core that plans may use, over the time since the host booted.
const CPU_SHARE: f64 = 0.05;
/// No plan is asked for with less CPU time: it could not search even a small cluster.
const CPU_MIN: Duration = secs(1);
/// The first and the longest rest.
const RESTS: [Duration; 2] = [mins(1), mins(32)];
/// The windows over which the error rate is compared with that at the last plan.
const WINDOWS_COMPARED: usize = 9;
/// Errors that go on count as a further incident after so many windows.
const WINDOWS_PER_INCIDENT: u32 = 3;
/// The error rate must change by so many times `optimizer.change`, since incidents come in bursts.
const ERROR_CHANGES: f64 = 4.0;
/// Smaller differences of the share of lost messages are taken for chance.
const SHARE_MIN: f64 = 0.06;
/// The same for round trips, in seconds.
const ROUND_TRIP_MIN: f64 = 0.02;
/// The same for rates, per second.
const RATE_MIN: f64 = 5.0;

/// The CPU time that the plans of one host may use.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CpuBudget {
    booted: Instant,
    spent: Duration,
    /// The part of that which the latest plan has been given, until it tells what it has used.
    reserved: Option<(ChangeId, Duration)>,
}

impl CpuBudget {
    pub(crate) fn new(booted: Instant) -> Self {
        CpuBudget { booted, spent: Duration::ZERO, reserved: None }
    }

    pub(crate) fn left(&self, now: Instant) -> Duration {
        now.saturating_since(self.booted).mul_f64(CPU_SHARE).saturating_sub(self.spent)
    }

    /// Gives all that is left to a plan. If that never answers, it may have used all of it.
    pub(crate) fn reserve(&mut self, plan: ChangeId, now: Instant) -> Duration {
        let left = self.left(now);
        self.spent = self.spent.saturating_add(left);
        self.reserved = Some((plan, left));
        left
    }

    /// A plan has `used` this much.
    pub(crate) fn settle(&mut self, plan: ChangeId, used: Duration) {
        if let Some((_, reserved)) = self.reserved.take_if(|(latest, _)| *latest == plan) {
            self.spent = self.spent.saturating_sub(reserved).saturating_add(used);
        }
    }
}

/// The reason for a plan.
#[derive(Clone, Debug)]
pub(crate) struct Occasion {
    pub(crate) conditions: Conditions,
    /// False if the plan follows up on a step.
    pub(crate) is_first: bool,
}

impl Occasion {
    /// The conditions in words.
    pub(crate) fn describe(&self) -> String {
        let Conditions { loads, client_loss, message_loss, .. } = &self.conditions;
        format!(
            "{:.0} requests/s, {:.1} % lost; round trip {:.1} ms, {:.1} % of the messages lost",
            loads.values().sum::<f64>(),
            100.0 * client_loss,
            1e3 * round_trip(&self.conditions),
            100.0 * message_loss,
        )
    }
}

/// What the leader has received since the window began.
#[derive(Clone, Debug, Default)]
struct Window {
    polls: u64,
    /// Responses of each node, and the sum of their round trips.
    responses: SortedMap<NodeId, (u64, Duration)>,
    losses: Losses,
    /// Whether a service was without any ready replica.
    had_outage: bool,
}

/// Watches the conditions for a leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct Trigger {
    window: Window,
    since: Option<Instant>,
    /// The losses of the latest windows.
    latest: VecDeque<Losses>,
    /// Windows in a row in which requests have failed.
    failing: u32,
    /// The incidents since the last plan or change.
    incidents: usize,

    /// The conditions of the last plan, and the losses of the windows before it.
    planned: Option<(Conditions, Losses)>,
    /// Whether an anomaly started it.
    was_anomaly: bool,
    /// Whether it led to a step.
    has_stepped: bool,
    rest: Duration,
    rest_until: Instant,
    /// The same after a rollout has stopped a step. New conditions do not end this one.
    setback: Duration,
    setback_until: Instant,
    /// The CPU time with which the last plan can be continued; zero if it has come to its end.
    cpu_needed: Duration,
}

impl Trigger {
    /// Another node has responded to a poll.
    pub(crate) fn record_poll(&mut self, node: NodeId, round_trip: Duration, losses: Losses) {
        let responses = self.window.responses.entry(node).or_default();
        *responses = (responses.0 + 1, responses.1 + round_trip);
        self.window.losses = [self.window.losses, losses].into_iter().sum();
    }

    /// A service has no ready replica.
    pub(crate) fn note_outage(&mut self) {
        self.window.had_outage = true;
    }

    /// Called before each poll. `measure` gives the loads and failures that the metrics have, unless
    /// a plan or a change is under way. A plan would get so much `cpu` time.
    pub(crate) fn poll(
        &mut self,
        configuration: &OptimizerConfiguration,
        measure: impl FnOnce() -> Option<Conditions>,
        cpu: Duration,
        now: Instant,
    ) -> Option<Occasion> {
        if now.saturating_since(*self.since.get_or_insert(now)) < configuration.window {
            self.window.polls += 1;
            return None;
        }
        self.since = Some(now);
        let window = std::mem::replace(&mut self.window, Window { polls: 1, ..Window::default() });
        self.count(window.losses);

        // A step against an anomaly is followed up at once. One against incidents needs new ones.
        let is_anomaly = window.losses.lost > BY_CHANCE && !window.had_outage;
        let follows_up = self.has_stepped && self.was_anomaly;
        let do_incidents_recur = window.losses.lost > 0 && self.incidents >= INCIDENTS_MIN;

        // An unfinished plan has its evidence already, and waits for no further incident.
        let lately: Losses = self.latest.iter().copied().sum();
        let continues = self.cpu_needed > Duration::ZERO && lately.lost > 0;
        if !(is_anomaly || follows_up || do_incidents_recur || continues) {
            return None;
        }

        let conditions = window.conditions(measure()?)?;
        let are_new = self.planned.as_ref().is_none_or(|(planned, losses)| {
            configuration.conditions_differ(planned, &conditions)
                || configuration.errors_differ(*losses, lately)
        });
        if are_new {
            (self.rest, self.rest_until) = (Duration::ZERO, now);
        }
        if now < self.rest_until.max(self.setback_until) || cpu < self.cpu_needed.max(CPU_MIN) {
            return None;
        }

        self.planned = Some((conditions.clone(), lately));
        self.was_anomaly = is_anomaly;
        Some(Occasion { conditions, is_first: !std::mem::take(&mut self.has_stepped) })
    }

    fn count(&mut self, losses: Losses) {
        if self.latest.len() == WINDOWS_COMPARED {
            self.latest.pop_front();
        }
        self.latest.push_back(losses);

        let has_failed = losses.lost > 0;
        let is_incident = has_failed && self.failing.is_multiple_of(WINDOWS_PER_INCIDENT);
        self.incidents += usize::from(is_incident);
        self.failing = if has_failed { self.failing + 1 } else { 0 };
    }

    /// Whether an anomaly has started the last plan.
    pub(crate) fn was_anomaly(&self) -> bool {
        self.was_anomaly
    }

    /// A plan has changed nothing.
    pub(crate) fn kept(&mut self, progress: Progress, now: Instant) {
        self.cpu_needed = Duration::ZERO;
        match progress {
            Progress::LacksEvidence => self.incidents = self.incidents.min(INCIDENTS_MIN - 1),
            Progress::LacksTime(needed) => self.cpu_needed = needed,
            Progress::Unexplained | Progress::Searched => {
                self.rest = next_rest(self.rest);
                self.rest_until = now.saturating_add(self.rest);
                self.incidents = 0;
            }
        }
    }

    /// A change of the optimizer was refused or rolled back.
    pub(crate) fn stopped(&mut self, now: Instant) {
        self.setback = next_rest(self.setback);
        self.setback_until = now.saturating_add(self.setback);
        self.incidents = 0;
        self.cpu_needed = Duration::ZERO;
    }

    /// A change of the optimizer has stayed.
    pub(crate) fn stepped(&mut self) {
        self.has_stepped = true;
        self.incidents = 0;
        self.rest = Duration::ZERO;
        self.setback = Duration::ZERO;
        self.cpu_needed = Duration::ZERO;
    }
}

fn next_rest(last: Duration) -> Duration {
    let [first, longest] = RESTS;
    last.saturating_mul(2).clamp(first, longest)
}

impl Window {
    /// The `measured` conditions, with those of the network and of the clients.
    fn conditions(self, measured: Conditions) -> Option<Conditions> {
        // The median leaves out a host that was down.
        let rate = |(count, _): &(u64, Duration)| *count as f64 / self.polls as f64;
        let response_rate = median(&mut Vec::from_iter(self.responses.values().map(rate)))?;
        let mean_time = |(node, (count, sum)): (NodeId, (u64, Duration))| (node, sum / count);
        (!measured.loads.is_empty()).then(|| Conditions {
            round_trips: self.responses.into_iter().map(mean_time).collect(),
            // A response needs two messages.
            message_loss: 1.0 - libm::sqrt(response_rate.min(1.0)),
            client_loss: self.losses.share(),
            ..measured
        })
    }
}

impl OptimizerConfiguration {
    fn conditions_differ(&self, old: &Conditions, new: &Conditions) -> bool {
        let far = |old: f64, new: f64, least: f64| {
            (new - old).abs() > least.max(self.change * old.min(new))
        };
        let is_other_load = |(ingress, new): (&NodeId, &f64)| {
            old.loads.get(ingress).is_none_or(|old| far(*old, *new, RATE_MIN))
        };
        new.loads.iter().any(is_other_load)
            || far(round_trip(old), round_trip(new), ROUND_TRIP_MIN)
            || far(old.message_loss, new.message_loss, SHARE_MIN)
    }

    fn errors_differ(&self, old: Losses, new: Losses) -> bool {
        let factor = 1.0 + ERROR_CHANGES * self.change;
        let exceeds = |one: Losses, other: Losses| {
            one.lost.saturating_sub(BY_CHANCE) as f64 > factor * other.share() * one.requests as f64
        };
        exceeds(new, old) || exceeds(old, new)
    }
}

/// The median over the nodes, in seconds.
fn round_trip(conditions: &Conditions) -> f64 {
    let times = conditions.round_trips.values().map(|time| time.as_secs_f64());
    median(&mut Vec::from_iter(times)).unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tunables::secs;

    /// The seconds at which plans begin that all end with this `progress`. The load doubles at 45 s,
    /// and one request fails in each second for which `fails` says so.
    fn plans(fails: fn(u64) -> bool, has_outages: bool, progress: Progress) -> Vec<u64> {
        let (mut trigger, budget) = (Trigger::default(), CpuBudget::new(Instant::ZERO));
        let begins = |second: &u64| {
            let now = Instant::ZERO + secs(*second);
            let rate = if *second < 45 { 100.0 + (second % 7) as f64 } else { 200.0 };
            let loads = [(NodeId(1), rate)].into();
            let measure = || Some(Conditions { loads, ..Conditions::default() });
            let occasion = trigger.poll(&Default::default(), measure, budget.left(now), now);
            if occasion.is_some() {
                trigger.kept(progress, now);
            }

            let losses = Losses { requests: 100, lost: u64::from(fails(*second)) };
            trigger.record_poll(NodeId(1), Duration::ZERO, losses);
            if has_outages {
                trigger.note_outage();
            }
            occasion.is_some()
        };
        (0..600).filter(begins).collect()
    }

    #[test]
    fn an_anomaly_starts_a_plan_when_it_can_be_afforded_then_under_a_new_load_and_then_ever_more_rarely()
     {
        assert_eq!(plans(|_| true, false, Progress::Searched), [20, 50, 110, 230, 470]);
        assert_eq!(plans(|_| false, false, Progress::Searched), [0; 0]);
    }

    #[test]
    fn outages_lead_to_a_plan_only_when_they_recur() {
        assert_eq!(plans(|second| second < 55, true, Progress::Searched), [0; 0]);
        let thrice = |second: u64| [65, 205, 333].contains(&second);
        assert_eq!(plans(thrice, true, Progress::Searched), [340]);
    }

    #[test]
    fn a_plan_that_needs_more_cpu_time_waits_until_its_share_has_added_up() {
        let progress = Progress::LacksTime(Duration::from_millis(28_900));
        assert_eq!(plans(|_| true, false, progress), [20, 580, 590]);
    }

    #[test]
    fn an_unfinished_plan_goes_on_without_a_further_incident_unless_the_errors_are_long_past() {
        let thrice = |second: u64| [25, 65, 105].contains(&second);
        let needing = |seconds| plans(thrice, true, Progress::LacksTime(secs(seconds)));
        assert_eq!(needing(9), [110, 180, 190]);
        assert_eq!(needing(20), [110]);
    }
}
