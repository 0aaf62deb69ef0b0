//! Continuous optimization: while requests fail, the leader asks a planner for better settings.
//!
//! | module | its part |
//! |---|---|
//! | `diary` | what each node has seen of faults, starts, work and clients |
//! | `trigger` | when the leader plans, and with how much CPU time |
//! | `inquiry` | collects the diaries for a plan |
//! | `probation` | when the installed settings get a trial, and whether they stay |
//!
//! The planner is outside the stack, and is not trusted: its response is cut to one step for each
//! parameter, and is then a push like any other.

mod diary;
mod inquiry;
mod probation;
mod trigger;

use hms_machine::Duration;
use hms_machine::change::Proposal;

pub(crate) use diary::Diary;
pub(crate) use inquiry::Inquiry;
pub(crate) use probation::{Doubt, Probation, Verdict, is_higher};
pub(crate) use trigger::{CpuBudget, Occasion, Trigger};

use crate::is_read_at_boot;
use crate::overrides::REPLICAS;
use crate::tunables::{Scale, Tunable, Value, choices, hours, mins, parameters, secs};

choices! {
    /// Which parameters are optimized.
    pub enum OptimizerScope {
        /// Those of all components.
        All = "all",
        /// Those of `hedge`.
        Hedge = "hedge",
        /// Those of `retry` and `retry_budget`.
        Retry = "retry",
        /// Those of `shedding`.
        Shedding = "shedding",
    }
}

parameters! {
    /// Parameters of continuous optimization.
    pub struct OptimizerConfiguration("optimizer") {
        enabled: bool = switch(false),
            "While requests fail, the leader has better settings searched in a simulation that \
             replays what the nodes have seen, and rolls them out; switches `rollout` and \
             `metrics` on.";
        apply: bool = switch(true),
            "Rolls out what the planner proposes; off: advice mode, which only reports it.";
        scope: OptimizerScope = choice(OptimizerScope::NAMES, OptimizerScope::All.name()),
            "Which of the settings that `hms evolve` tries are optimized: all that can be pushed, \
             or only those of hedging, retries or shedding. Components that are off stay off.";
        window: Duration = duration(secs(2), hours(1), secs(10)),
            "Conditions are measured over this time. Shorter: changes are noticed sooner, and \
             chance is more often taken for one.";
        change: f64 = real(0.01, 10.0, 0.25),
            "Conditions have changed when a request rate, the round-trip time or the packet loss \
             differs by this share from that of the last plan, or the error rate by four times \
             this share.";
        step: f64 = real(0.01, 1.0, 0.25),
            "Greatest change of a parameter in one step, as a share of its range; of the \
             logarithmic range for times and counts.";
        gain: f64 = real(0.0, 1.0, 0.1),
            "Share of the failed requests that a step must save in the simulation.";
        population: u32 = integer(4, 100, 8),
            "Size of a generation of the planner: it tries 1.5 times as many mutants.";
        generations: u32 = integer(1, 100, 3),
            "Generations of the planner for one step.";
        horizon: Duration = duration(secs(1), mins(10), secs(15)),
            "Simulated time for which a candidate is measured if there are no incidents to \
             replay. Longer: smaller gains are found, and planning costs more.";
    }
}

/// Even to save all of so few failed requests is within two standard errors of saving none.
pub const BY_CHANCE: u64 = 4;
/// So many incidents make a pattern. Fewer may never come again.
pub const INCIDENTS_MIN: usize = 3;

impl OptimizerConfiguration {
    /// The mutants of each generation of a plan.
    pub fn mutants(&self) -> u32 {
        self.population + self.population / 2
    }

    /// Whether the optimizer may change a parameter. It leaves its own safeguards alone, and adds no
    /// replicas, since it does not see what they cost.
    pub fn may_change(&self, name: &str) -> bool {
        let is_safeguard = name.starts_with("optimizer.") || name.starts_with("rollout.");
        let is_in_scope = self.scope == OptimizerScope::All || name.starts_with(self.scope.name());
        is_in_scope && !is_safeguard && name != REPLICAS.name && !is_read_at_boot(name)
    }

    /// The value within one step of the `present` one that is nearest to `wanted`.
    pub fn within_step(&self, tunable: &Tunable, present: Value, wanted: Value) -> Value {
        let (low, high, from) = (tunable.low.order(), tunable.high.order(), present.order());
        let reach = |step: f64| match tunable.scale {
            Scale::Logarithmic if low > 0.0 => from * libm::pow(high / low, step),
            Scale::Logarithmic | Scale::Linear => from + step * (high - low),
        };
        let limited = wanted.order().clamp(reach(-self.step), reach(self.step));
        if limited == wanted.order() {
            return wanted;
        }

        // Rounded towards the present value, so that the step is not exceeded.
        let rounded = |unit: f64| from + libm::trunc((limited - from) / unit) * unit;
        match present {
            Value::Duration(_) => Value::Duration(Duration::from_nanos_f64(rounded(1e3))),
            // A count can always move to its neighbor.
            Value::Integer(_) => {
                let by = (rounded(1.0) - from).abs().max(1.0);
                Value::Integer((from + by.copysign(wanted.order() - from)) as u32)
            }
            Value::Real(_) => Value::Real(libm::round(rounded(1e-3) * 1e9) / 1e9),
            Value::Switch(_) | Value::Choice(_) => wanted,
        }
    }

    /// Whether a proposal saves enough, and more than two standard errors of the counts.
    pub fn is_worthwhile(&self, proposal: &Proposal) -> bool {
        let Proposal { before, after, .. } = *proposal;
        let saved = (before.share() - after.share()) * before.requests as f64;
        let by_chance = 2.0 * libm::sqrt((before.lost + after.lost) as f64);
        saved > by_chance.max(self.gain * before.lost as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Configuration, document};

    #[test]
    fn a_proposal_is_cut_to_one_step() {
        let tunable = Tunable::real("a.b", "", 0.0, 1.0, 0.0);
        let step = |wanted| {
            let optimizer = OptimizerConfiguration::default();
            optimizer.within_step(&tunable, Value::Real(0.375), Value::Real(wanted))
        };
        assert_eq!([0.9, 0.2, 0.0].map(step), [0.625, 0.2, 0.125].map(Value::Real));
    }

    #[test]
    fn the_scope_limits_what_may_change_and_the_safeguards_never_do() {
        let allowed = |scope| {
            let optimizer = OptimizerConfiguration { scope, ..Default::default() };
            let all = document::parameters(&Configuration::default()).into_iter();
            all.map(|(tunable, _)| tunable.name).filter(move |name| optimizer.may_change(name))
        };
        let all: Vec<_> = allowed(OptimizerScope::All).collect();
        assert!(all.contains(&"supervisor.probe_failures") && all.contains(&"hedge.share"));
        for name in ["optimizer.step", "rollout.abreast", "health.mode"] {
            assert!(!all.contains(&name), "{name}");
        }
        assert!(allowed(OptimizerScope::Retry).any(|name| name == "retry_budget.share"));
        assert!(allowed(OptimizerScope::Retry).all(|name| name.starts_with("retry")));
    }
}
