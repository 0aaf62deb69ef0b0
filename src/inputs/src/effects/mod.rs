//! Parameters of the stack that have no effect in a scenario, and why: another parameter switches
//! them off, or the scenario caps them.
//!
//! [`hms_settings::effects`] knows what other parameters rule out. Here that is joined with the
//! overrides and the scenario.

pub mod warnings;

use std::path::Path;

use hms_scenario::model::{CallPolicy, Scenario};
use hms_settings::effects::{OF_BACKOFF, by_stack};
use hms_stack::overrides::Override;
use hms_stack::{Configuration, Tunable, Value};

use crate::input_files::StackSource;
use crate::parameters::{parameters, value_of};

pub use hms_settings::effects::dependencies::{self, idle};

/// A parameter without effect.
#[derive(Clone, Debug, PartialEq)]
struct NoEffect {
    /// The parameter.
    name: &'static str,
    /// Why, and what would give it one.
    because: String,
}

/// Parameters of retries that need a caller which retries.
const OF_RETRIES: [&str; 5] =
    ["retry.attempts", "retry.pause", "retry.factor", "retry.pause_max", "retry.jitter"];

/// Why a parameter has no effect in this configuration, in these scenarios (all of them, if there
/// are several); `None` if it has one.
pub fn no_effect(stack: &Configuration, scenarios: &[&Scenario], name: &str) -> Option<String> {
    let all = parameters(
        &scenarios
            .iter()
            .fold(stack.clone(), |stack, scenario| hms_trial::effective_stack(scenario, stack)),
    );
    by_stack(&all, name).or_else(|| by_scenario(stack, scenarios, name))
}

/// The parameters that a configuration changes or that its overrides set, and that have no effect.
fn changed_without_effect(stack: &Configuration, scenarios: &[&Scenario]) -> Vec<NoEffect> {
    // The built-in stack of a real system states its defaults for mechanisms that are off, too.
    // They are not changes of the user's.
    let built_in = stack
        .systems
        .iter()
        .filter_map(|system| StackSource::named(Path::new(""), system).ok()?.read().ok());
    let inherited: Vec<_> = built_in.flat_map(|files| parameters(files.configuration())).collect();
    // So does the imported stack of a system that does not retry, for its backoff.
    let keeps_backoff = !stack.systems.is_empty() && stack.retry.attempts == 1;
    let is_changed = |parameter: &(Tunable, Value)| {
        let is_kept = keeps_backoff && OF_BACKOFF.contains(&parameter.0.name);
        parameter.1 != parameter.0.default && !inherited.contains(parameter) && !is_kept
    };
    let mut found = Vec::new();
    for (Tunable { name, .. }, _) in parameters(stack).into_iter().filter(is_changed) {
        let because = under_every_table(stack, &|stack| no_effect(stack, scenarios, name));
        found.extend(because.map(|because| NoEffect { name, because }));
    }
    found.extend(overrides_without_effect(stack));
    found
}

/// The settings of a configuration's overrides that have no effect, because their mechanism is off.
fn overrides_without_effect(stack: &Configuration) -> Vec<NoEffect> {
    let mut found = Vec::new();
    for table in stack.overrides.tables() {
        let merged = stack.with_settings(&table.settings);
        // Without the stack's retries, these still decide the caller's own.
        let names = table.settings.keys().filter(|name| !OF_RETRIES.contains(name));
        for &name in names.filter(|name| !switches_off(table, name)) {
            let because = under_every_table(&merged, &|stack| by_stack(&parameters(stack), name));
            found.extend(because.map(|because| NoEffect {
                name,
                because: format!("for {}, {because}", table.scope),
            }));
        }
    }
    found
}

/// Whether a table itself switches the component of a parameter off. It then states the value on
/// purpose, as an imported system's default for the case that a search switches the component on.
fn switches_off(table: &Override, name: &str) -> bool {
    let Some((component, _)) = name.split_once('.') else { return false };
    table.settings.get(format!("{component}.enabled").as_str()) == Some(&Value::Switch(false))
}

/// The reason, if there is one with each table of the overrides too: an override may switch on what
/// is off elsewhere.
fn under_every_table(
    stack: &Configuration,
    reason: &dyn Fn(&Configuration) -> Option<String>,
) -> Option<String> {
    let holds_with = |table: &Override| reason(&stack.with_settings(&table.settings)).is_some();
    reason(stack).filter(|_| stack.overrides.tables().iter().all(holds_with))
}

/// The retries and the backoff that a scenario states come before those of the stack.
fn by_scenario(stack: &Configuration, scenarios: &[&Scenario], name: &str) -> Option<String> {
    if !OF_RETRIES.contains(&name) || scenarios.is_empty() || !stack.retry.enabled {
        return None;
    }
    let policies: Vec<&CallPolicy> =
        scenarios.iter().flat_map(|scenario| policies(scenario)).collect();
    let except = if stack.retry.denials {
        " (it still applies to clients' calls that a breaker or a limit holds back)"
    } else {
        ""
    };
    let mut retried = policies.iter().filter(|policy| policy.retries != Some(0)).peekable();
    if retried.peek().is_none() {
        return Some(format!("no load and no call of the scenario allows `retries`{except}"));
    }
    if name != "retry.attempts" && retried.all(|policy| policy.backoff.is_some()) {
        return Some(format!(
            "every load and call of the scenario that is retried states its own `backoff`{except}"
        ));
    }
    // A call that states no retries gets as many as the stack has.
    let most = policies.iter().try_fold(0, |most, policy| Some(policy.retries?.max(most)))?;
    let Some(Value::Integer(attempts)) = value_of(stack, "retry.attempts") else { return None };
    let capped = name == "retry.attempts" && attempts > most + 1;
    capped.then(|| {
        format!(
            "beyond {}: no load and no call of the scenario has more than {most} `retries`{except}",
            most + 1
        )
    })
}

/// The policies of all loads and calls.
fn policies(scenario: &Scenario) -> impl Iterator<Item = &CallPolicy> {
    let calls =
        scenario.services.iter().flat_map(|service| service.calls()).map(|call| &call.policy);
    scenario.loads.iter().map(|load| &load.policy).chain(calls)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;
    use crate::parameters::with_values;

    fn because(values: &[(&str, Value)], name: &str) -> Option<String> {
        // Its store is called with one retry, and its clients make none.
        let inputs = fixture::inputs_of(
            &fixture::SCENARIO.replace("timeout = \"500ms\"", "timeout = \"500ms\"\nretries = 0"),
            1,
        );
        no_effect(
            &with_values(&Configuration::default(), values),
            &[inputs.scenario().as_ref()],
            name,
        )
    }

    #[test]
    fn attempts_beyond_the_retries_of_the_scenario_have_no_effect() {
        assert_eq!(because(&[("retry.attempts", Value::Integer(2))], "retry.attempts"), None);
        let error_text =
            because(&[("retry.attempts", Value::Integer(5))], "retry.attempts").unwrap();
        assert!(
            error_text.contains("beyond 2") && error_text.contains("`retries`"),
            "{error_text}"
        );
    }

    #[test]
    fn attempts_have_an_effect_where_retries_are_not_stated_and_backoffs_none_where_a_backoff_is() {
        let why = |keys: &str, name| {
            let text = "version = 1\n[cluster]\nnodes = 1\n[[service]]\nname = \"api\"\n[[load]]\n\
                service = \"api\"\narrivals = \"1/s\"\n";
            let inputs = fixture::inputs_of(&format!("{text}{keys}"), 1);
            no_effect(
                &with_values(&Configuration::default(), &[("retry.attempts", Value::Integer(5))]),
                &[inputs.scenario().as_ref()],
                name,
            )
        };
        assert_eq!((why("", "retry.attempts"), why("", "retry.pause")), (None, None));
        assert!(why("backoff.base = \"1s\"", "retry.pause").unwrap().contains("its own `backoff`"));
    }

    #[test]
    fn a_parameter_behind_another_choice_or_value_names_what_stands_in_its_way() {
        let error_text =
            because(&[("health.detector", Value::Choice("chen"))], "health.timeout").unwrap();
        assert_eq!(error_text, "`health.detector` is chen");
        assert_eq!(
            because(&[("retry.attempts", Value::Integer(1))], "retry.pause").unwrap(),
            "`retry.attempts` is 1"
        );
        assert_eq!(
            because(&[("shedding.by_deadline", Value::Switch(false))], "shedding.margin").unwrap(),
            "`shedding.by_deadline` is false"
        );
        assert!(
            because(&[("contract.enabled", Value::Switch(true))], "health.heartbeat")
                .unwrap()
                .contains("contract")
        );
        assert_eq!(because(&[], "breaker.failure_ratio"), None);
    }

    #[test]
    fn a_real_system_that_does_not_retry_may_state_the_backoff_that_it_would_have() {
        let idle = |system: &str| {
            let text = format!("{system}\nretry = {{ attempts = 1, pause = \"25ms\" }}");
            changed_without_effect(&hms_trial::parse_stack(&text).unwrap(), &[]).len()
        };
        assert_eq!((idle("system = \"gateway-api\""), idle("")), (0, 1));
    }

    #[test]
    fn only_what_a_configuration_changes_is_listed() {
        let stack = with_values(
            &Configuration::default(),
            &[("swim.probe_every", Value::Duration(hms_machine::Duration::from_secs(3)))],
        );
        let found: Vec<&str> =
            changed_without_effect(&stack, &[]).iter().map(|one| one.name).collect();
        assert_eq!(found, ["swim.probe_every"]);
        assert_eq!(changed_without_effect(&Configuration::default(), &[]), []);
        let idle = |text: &str| changed_without_effect(&hms_trial::parse_stack(text).unwrap(), &[]);
        let limit = "[[override]]\nto = \"db\"\ntimeout = \"1s\"\nrate_limit.rate = 5\n";
        assert_eq!(
            idle(limit),
            [NoEffect {
                name: "rate_limit.rate",
                because: "for any → db, `rate_limit.enabled` is false".into()
            }]
        );
        assert_eq!(idle(&format!("rate_limit.burst = 7\n{limit}rate_limit.enabled = true")), []);
    }
}
