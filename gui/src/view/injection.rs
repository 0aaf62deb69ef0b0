//! Faults that a user injects into a host of the map.

use hms_machine::{Duration, Instant, NodeId, listed};

listed! {
    /// What is done to a host.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Injection {
        /// It crashes, and boots again after a while.
        Break,
        /// Its cores run at a fifth of their speed.
        Slow,
        /// No other host reaches it, nor does it reach any.
        CutOff,
    }
}

/// An injected fault begins so long after the instant at which a run is forked.
pub const AFTER: Duration = Duration::from_millis(1);

impl Injection {
    /// The name of its button.
    pub fn title(self) -> &'static str {
        match self {
            Injection::Break => "Break it",
            Injection::Slow => "Slow it down",
            Injection::CutOff => "Cut it off",
        }
    }

    /// What it does, for the help of the button.
    pub fn help(self) -> &'static str {
        match self {
            Injection::Break => "The host crashes, and boots again after 15 s.",
            Injection::Slow => "The cores of the host run at a fifth of their speed for 15 s.",
            Injection::CutOff => "No other host reaches this one for 15 s, nor does it reach any.",
        }
    }

    /// What happened to the host, for names and messages.
    fn done(self) -> &'static str {
        match self {
            Injection::Break => "broken",
            Injection::Slow => "slowed down",
            Injection::CutOff => "cut off",
        }
    }

    /// The name of the fault. It has the instant in it, since names are unique and a host may be
    /// affected again.
    pub fn name(self, host: &str, at: Instant) -> String {
        format!("{host} {} by hand at {}", self.done(), crate::figures::clock(at))
    }

    /// The fault as a rule of a scenario, for a run that is forked at `at`.
    pub fn rule(self, node: NodeId, host: &str, at: Instant) -> String {
        let name = toml_edit::Value::from(self.name(host, at));
        let node = node.index();
        let what = match self {
            Injection::Break => format!("kind = \"crash\"\ntarget = {{ node = {node} }}"),
            Injection::Slow => {
                format!("kind = \"slow_cpu\"\nspeed = 0.2\ntarget = {{ node = {node} }}")
            }
            Injection::CutOff => {
                format!("kind = \"partition\"\nshape = \"isolate\"\nnode = {node}")
            }
        };
        let start = (at + AFTER).as_nanos();
        format!("\n[[fault]]\nname = {name}\nat = \"{start}ns\"\nfor = \"15s\"\n{what}\n")
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use hms_inputs::Inputs;
    use hms_machine::Seed;

    use super::*;

    #[test]
    fn every_injection_is_a_rule_that_a_scenario_takes() {
        let quickstart = include_str!("../../../experiments/scenarios/quickstart.toml");
        for injection in Injection::ALL {
            let at = Instant::from_nanos(44_123_456_789);
            let text = format!("{quickstart}{}", injection.rule(NodeId(3), "a \"host\"", at));
            let inputs =
                Inputs::from_edited(&text, "", Path::new(""), Seed(1), Default::default()).unwrap();
            let schedule = inputs.trial().simulation().model.schedule;
            let fault = schedule
                .faults
                .iter()
                .find(|fault| fault.name == injection.name("a \"host\"", at))
                .unwrap();
            assert_eq!(fault.start, at + AFTER, "{injection:?}");
        }
    }
}
