//! Continuous optimization: the leader watches the conditions, and asks a planner for better
//! parameters when they have changed and requests fail that its genes could save.
//!
//! Its genes are those of calls, which need a replica to go to. So errors are a reason to plan at
//! once only while every service has one. The errors of an outage are left to the supervisor, unless
//! they keep coming back.
//!
//! The planner is outside the stack, and is not trusted: its response is cut to one step for each
//! parameter, and is then a push like any other. After a step that has stayed, the planner is asked
//! again, until it finds nothing that is clearly better.

use hms_machine::change::{ChangeId, ChangeStep, Conditions, Losses, Proposal};
use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, NodeId};

use crate::tunables::{Scale, Tunable, Value, choices, hours, mins, parameters, secs};

choices! {
    /// Which parameters are optimized.
    pub enum OptimizerScope {
        /// Those of all components below.
        All = "all",
        /// `hedge.quantile` and `hedge.share`.
        Hedge = "hedge",
        /// `retry.attempts`, `retry.pause` and `retry_budget.share`.
        Retry = "retry",
        /// `shedding.margin` and `shedding.target_services`.
        Shedding = "shedding",
    }
}

parameters! {
    /// Parameters of continuous optimization.
    pub struct OptimizerConfiguration("optimizer") {
        enabled: bool = switch(false),
            "The leader has better parameters searched on a twin of the cluster when requests \
             fail under a new load, network or error rate, and rolls them out; switches `rollout` \
             and `metrics` on.";
        apply: bool = switch(true),
            "Rolls out what the planner proposes; off: advice mode, which only reports it.";
        scope: OptimizerScope = choice(OptimizerScope::NAMES, OptimizerScope::All.name()),
            "Which parameters are optimized: hedge (quantile, share), retry (attempts, backoff, \
             share of the budget), shedding (margin, target_services), or all of these. \
             Components that are off stay off.";
        window: Duration = duration(secs(2), hours(1), secs(10)),
            "Conditions are measured over this time. Shorter: changes are noticed sooner, and \
             chance is more often taken for one.";
        change: f64 = real(0.01, 10.0, 0.25),
            "Conditions have changed when a request rate, the round-trip time or a rate of errors \
             or packet loss differs by this share from that of the last plan.";
        step: f64 = real(0.01, 1.0, 0.25),
            "Greatest change of a parameter in one step, as a share of its range; of the \
             logarithmic range for times and counts.";
        gain: f64 = real(0.0, 1.0, 0.1),
            "Share of the failed requests that a step must save on the twin.";
        population: u32 = integer(4, 100, 8),
            "Candidates in each generation of the planner.";
        generations: u32 = integer(1, 100, 3),
            "Generations of the planner for one step.";
        horizon: Duration = duration(secs(1), mins(10), secs(15)),
            "Simulated time for which the twin measures a candidate. Longer: smaller gains are \
             found, and planning costs more.";
    }
}

const GENES: [&str; 7] = [
    "hedge.quantile",
    "hedge.share",
    "retry.attempts",
    "retry.pause",
    "retry_budget.share",
    "shedding.margin",
    "shedding.target_services",
];
/// A step may be stopped by chance, or because a fault came between. So many are tried in a row.
const TRIES: u32 = 3;
/// Even to save all of so few failed requests is within two standard errors of saving none.
pub const BY_CHANCE: u64 = 4;
/// Errors recur once so many of the last eight windows have had some. One outage can touch two.
const RECURRING_WINDOWS: u32 = 3;
/// Smaller differences of a share are taken for chance.
const SHARE_MIN: f64 = 0.06;
/// The same for round trips, in seconds.
const ROUND_TRIP_MIN: f64 = 0.02;
/// The same for rates, per second.
const RATE_MIN: f64 = 5.0;

/// A parameter that is optimized, and the values that one step can reach.
#[derive(Clone, Copy, Debug)]
pub struct Gene {
    /// The parameter.
    pub tunable: Tunable,
    present: Value,
    step: f64,
}

impl Gene {
    /// The value after a part of a step, from -1 (a whole step down) to 1.
    pub fn moved(&self, part: f64) -> Value {
        let (low, high, present) =
            (self.tunable.low.order(), self.tunable.high.order(), self.present.order());
        let by = part.clamp(-1.0, 1.0) * self.step;
        let moved = match self.tunable.scale {
            Scale::Linear => present + by * (high - low),
            Scale::Logarithmic => present * libm::pow(high / low, by),
        };
        // Rounded towards the present value, so that the step is not exceeded.
        let rounded =
            |unit: f64| (present + libm::trunc((moved - present) / unit) * unit).clamp(low, high);
        match self.present {
            Value::Duration(_) => Value::Duration(Duration::from_nanos_f64(rounded(1e3))),
            Value::Integer(_) => Value::Integer(rounded(1.0) as u32),
            Value::Real(_) => Value::Real(libm::round(rounded(1e-3) * 1e9) / 1e9),
            Value::Switch(_) | Value::Choice(_) => self.present,
        }
    }

    /// The value within one step that is nearest to `wanted`.
    pub(crate) fn limit(&self, wanted: Value) -> Value {
        match (self.moved(-1.0), self.moved(1.0)) {
            (least, _) if wanted.order() < least.order() => least,
            (_, most) if wanted.order() > most.order() => most,
            _ => wanted,
        }
    }
}

impl OptimizerConfiguration {
    /// The genes among the parameters of a configuration.
    pub fn genes(&self, parameters: &[(Tunable, Value)]) -> Vec<Gene> {
        let is_on = |name: &str| {
            let switch = format!("{}.enabled", name.split('.').next().unwrap_or(name));
            parameters
                .iter()
                .any(|(tunable, value)| tunable.name == switch && *value == Value::Switch(true))
        };
        let is_gene = |name: &str| {
            GENES.contains(&name)
                && (self.scope == OptimizerScope::All || name.starts_with(self.scope.name()))
                && is_on(name)
        };
        let genes = parameters.iter().filter(|(tunable, _)| is_gene(tunable.name));
        genes.map(|&(tunable, present)| Gene { tunable, present, step: self.step }).collect()
    }

    /// Whether a proposal saves enough, and more than two standard errors of the counts.
    pub(crate) fn is_worthwhile(&self, proposal: &Proposal) -> bool {
        let Proposal { before, after, .. } = *proposal;
        let saved = (before.share() - after.share()) * before.requests as f64;
        saved
            > (self.gain * before.lost as f64)
                .max(2.0 * libm::sqrt((before.lost + after.lost) as f64))
    }

    fn differ(&self, old: &Conditions, new: &Conditions) -> bool {
        let far = |old: f64, new: f64, least: f64| {
            (new - old).abs() > least.max(self.change * old.min(new))
        };
        new.loads.iter().any(|(ingress, new)| {
            old.loads.get(ingress).is_none_or(|old| far(*old, *new, RATE_MIN))
        }) || far(round_trip(old), round_trip(new), ROUND_TRIP_MIN)
            || far(old.message_loss, new.message_loss, SHARE_MIN)
            || (new.client_loss > old.client_loss
                && far(old.client_loss, new.client_loss, SHARE_MIN))
    }
}

/// The mean over the nodes, in seconds.
fn round_trip(conditions: &Conditions) -> f64 {
    conditions.round_trips.values().map(|time| time.as_secs_f64()).sum::<f64>()
        / conditions.round_trips.len().max(1) as f64
}

/// The conditions in words.
pub(crate) fn describe(conditions: &Conditions) -> String {
    let rate: f64 = conditions.loads.values().sum();
    let (lost, millis, messages) = (
        100.0 * conditions.client_loss,
        1e3 * round_trip(conditions),
        100.0 * conditions.message_loss,
    );
    format!(
        "{rate:.0} requests/s, {lost:.1} % lost; round trip {millis:.1} ms, {messages:.1} % of \
         the messages lost"
    )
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

/// The leader's optimizer.
#[derive(Clone, Debug, Default)]
pub(crate) struct Optimizer {
    window: Window,
    since: Option<Instant>,
    /// The conditions of the last plan.
    planned: Option<Conditions>,
    /// Plans that may still be made under these conditions without a step that stays.
    tries: u32,
    /// A bit for each of the last eight windows since the last plan: whether requests failed in it.
    failing_windows: u8,
}

impl Optimizer {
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

    /// Called before each poll, with the loads and failures that the metrics have `measured` unless
    /// a change is under way. Returns the conditions to plan for, and whether they are new.
    pub(crate) fn poll(
        &mut self,
        configuration: &OptimizerConfiguration,
        measured: Option<Conditions>,
        now: Instant,
    ) -> Option<(Conditions, bool)> {
        if now.saturating_since(*self.since.get_or_insert(now)) < configuration.window {
            self.window.polls += 1;
            return None;
        }

        self.since = Some(now);
        let Window { polls, responses, losses, had_outage } =
            std::mem::replace(&mut self.window, Window { polls: 1, ..Window::default() });
        let measured =
            measured.filter(|measured| !measured.loads.is_empty() && !responses.is_empty())?;
        let response_rate = responses.values().map(|(count, _)| *count).sum::<u64>() as f64
            / (polls * responses.len() as u64) as f64;
        let conditions = Conditions {
            round_trips: responses
                .into_iter()
                .map(|(node, (count, sum))| (node, sum / count))
                .collect(),
            // A response needs two messages.
            message_loss: 1.0 - libm::sqrt(response_rate.min(1.0)),
            client_loss: losses.share(),
            ..measured
        };

        self.failing_windows = self.failing_windows << 1 | u8::from(losses.lost > 0);
        let do_errors_recur =
            losses.lost > 0 && self.failing_windows.count_ones() >= RECURRING_WINDOWS;
        let has_evidence = (losses.lost > BY_CHANCE && !had_outage) || do_errors_recur;
        // A step that has just been made is followed up without further evidence.
        if !has_evidence && self.tries == 0 {
            return None;
        }

        let are_new =
            self.planned.as_ref().is_none_or(|planned| configuration.differ(planned, &conditions));
        self.tries = if are_new { TRIES } else { self.tries }.checked_sub(1)?;
        self.planned = Some(conditions.clone());
        self.failing_windows = 0;
        Some((conditions, are_new))
    }

    /// A plan has come to its end with this step.
    pub(crate) fn ended(&mut self, change: ChangeId, step: ChangeStep) {
        if change >= ChangeId::OPTIMIZER {
            self.tries = match step {
                ChangeStep::Finished => TRIES,
                ChangeStep::Kept | ChangeStep::Advised => 0,
                _ => self.tries,
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which the planner is asked. The load doubles at 45 s, and requests fail until
    /// the second `errors_until`.
    fn plans(errors_until: u64, has_outages: bool) -> Vec<u64> {
        let mut optimizer = Optimizer::default();
        let asks = |second: &u64| {
            let rate = if *second < 45 { 100.0 + (second % 7) as f64 } else { 200.0 };
            let measured =
                Conditions { loads: [(NodeId(1), rate)].into(), ..Conditions::default() };
            let asks = optimizer
                .poll(
                    &OptimizerConfiguration::default(),
                    Some(measured),
                    Instant::ZERO + secs(*second),
                )
                .is_some();
            optimizer.ended(ChangeId::OPTIMIZER, ChangeStep::Kept);

            let losses = Losses { requests: 100, lost: u64::from(*second < errors_until) };
            optimizer.record_poll(NodeId(1), Duration::ZERO, losses);
            if has_outages {
                optimizer.note_outage();
            }
            asks
        };
        (0..100).filter(asks).collect()
    }

    #[test]
    fn while_requests_fail_the_planner_is_asked_at_first_and_when_the_load_has_changed() {
        assert_eq!(plans(100, false), [10, 50]);
        assert_eq!(plans(0, false), [0; 0]);
    }

    #[test]
    fn outages_lead_to_a_plan_only_when_they_recur() {
        assert_eq!(plans(15, true), [0; 0]);
        assert_eq!(plans(100, true), [30, 60]);
    }

    #[test]
    fn a_proposal_is_cut_to_one_step_within_the_range() {
        let gene = Gene {
            tunable: Tunable::real("a.b", "", 0.0, 1.0, 0.0),
            present: Value::Real(0.125),
            step: 0.25,
        };
        assert_eq!(
            [0.9, 0.2, -1.0].map(|wanted| gene.limit(Value::Real(wanted))),
            [0.375, 0.2, 0.0].map(Value::Real)
        );
    }
}
