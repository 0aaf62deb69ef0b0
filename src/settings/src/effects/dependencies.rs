//! Which parameters matter only while another has a certain value.
//!
//! Everything in a component matters only while the component is on; that follows from the names.
//! This list has the choices within components. A test checks it against the simulator: if its
//! condition does not hold, a parameter changes nothing.

use hms_stack::{Tunable, Value};

/// A choice, and the parameters that belong to some of its values. A name that ends in a dot is a
/// whole component.
pub struct Dependence {
    /// The parameter that decides.
    pub on: &'static str,
    /// Its values under which the others matter.
    pub values: &'static [&'static str],
    /// The others.
    pub parameters: &'static [&'static str],
}

/// Every choice or switch on which other parameters depend.
pub const DEPENDENCES: &[Dependence] = &[
    Dependence { on: "health.mode", values: &["swim"], parameters: &["swim."] },
    Dependence { on: "health.detector", values: &["timeout"], parameters: &["health.timeout"] },
    Dependence {
        on: "health.detector",
        values: &["phi_normal", "phi_exponential"],
        parameters: &["health.threshold", "health.min_std", "health.pause", "health.first"],
    },
    Dependence { on: "health.detector", values: &["chen"], parameters: &["health.chen_alpha"] },
    Dependence { on: "health.detector", values: &["chen_s"], parameters: &["health.chen_delta"] },
    Dependence { on: "breaker.window", values: &["count"], parameters: &["breaker.window_calls"] },
    Dependence { on: "breaker.window", values: &["time"], parameters: &["breaker.window_span"] },
    Dependence {
        on: "retry_budget.kind",
        values: &["tokens"],
        parameters: &["retry_budget.tokens", "retry_budget.cost", "retry_budget.cost_timeout"],
    },
    Dependence {
        on: "concurrency.algorithm",
        values: &["aimd"],
        parameters: &["concurrency.aimd_backoff", "concurrency.aimd_timeout"],
    },
    Dependence {
        on: "concurrency.algorithm",
        values: &["gradient2"],
        parameters: &[
            "concurrency.gradient_tolerance",
            "concurrency.gradient_smoothing",
            "concurrency.gradient_window",
            "concurrency.gradient_queue",
        ],
    },
    Dependence {
        on: "concurrency.algorithm",
        values: &["vegas"],
        parameters: &[
            "concurrency.vegas_alpha",
            "concurrency.vegas_beta",
            "concurrency.vegas_probe",
        ],
    },
];

/// The choice on which a parameter depends, if any.
pub fn dependence(name: &str) -> Option<&'static Dependence> {
    let fits = |parameter: &&str| {
        if parameter.ends_with('.') { name.starts_with(parameter) } else { *parameter == name }
    };
    DEPENDENCES.iter().find(|dependence| dependence.parameters.iter().any(fits))
}

/// Why a parameter has no effect in a configuration, which is given by all of its parameters: the
/// switch or the choice on which it depends, with its present value. `None` if it has an effect.
pub fn idle(parameters: &[(Tunable, Value)], name: &str) -> Option<(&'static str, Value)> {
    let value = |name: &str| {
        parameters
            .iter()
            .find(|(tunable, _)| tunable.name == name)
            .map(|(tunable, value)| (tunable.name, *value))
    };
    let switch = switch_of(name);
    if let Some(off) =
        value(&switch).filter(|(on, value)| *on != name && *value == Value::Switch(false))
    {
        return Some(off);
    }
    let choice = dependence(name)?;
    let present = value(choice.on)?;
    let admitted = matches!(present.1, Value::Choice(name) if choice.values.contains(&name));
    // A choice without effect has none on what depends on it.
    if admitted { idle(parameters, choice.on) } else { Some(present) }
}

/// The switch of the component in which a parameter stands.
pub fn switch_of(name: &str) -> String {
    let component = name.split_once('.').map_or(name, |(component, _)| component);
    format!("{component}.enabled")
}

#[cfg(test)]
mod tests {
    use hms_stack::Configuration;

    use super::*;
    use crate::parameters::{parameters, with_values};

    #[test]
    fn a_parameter_is_idle_while_its_component_is_off_or_another_choice_is_taken() {
        let of = |values: &[(&str, Value)], name: &str| {
            idle(&parameters(&with_values(&Configuration::default(), values)), name)
        };
        let (off, swim) =
            (("health.enabled", Value::Switch(false)), ("health.mode", Value::Choice("swim")));
        assert_eq!(of(&[], "health.heartbeat"), None);
        assert_eq!(of(&[off], "health.heartbeat"), Some(off));
        assert_eq!(of(&[off], "health.enabled"), None, "a switch can always be turned");
        assert_eq!(of(&[], "swim.probe_every"), Some(("health.mode", Value::Choice("heartbeat"))));
        assert_eq!(of(&[swim], "swim.probe_every"), None);
        assert_eq!(
            of(&[swim, off], "swim.probe_every"),
            Some(off),
            "what decides about it is off itself"
        );
    }
}
