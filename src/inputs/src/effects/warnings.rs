//! The one pass that names all that a user has written and that cannot have its effect. `hms check`,
//! runs, comparisons, sweeps, searches and the app show its warnings.

use std::collections::BTreeSet;

use std::sync::LazyLock;

use hms_machine::format::counted;
use hms_machine::sort::SharedSort;
use hms_scenario::model::{Fault, Scenario, Start};
use hms_stack::Configuration;
use hms_stack::health::alerts::AlertRoute;
use hms_trial::settings::{ReplacedTimeout, replaced_timeouts};

use super::{NoEffect, changed_without_effect};
use crate::Inputs;
use crate::input_files::{StackSource, built_in_stacks};

/// The replaced timeouts that a warning names; the others are only counted.
const TIMEOUTS_SHOWN: usize = 3;

/// What cannot have its effect in a stack, whatever the scenario is.
pub fn of_stack(stack: &Configuration) -> Vec<String> {
    [settings(stack, &[]), routes(&stack.clone().with_prerequisites())].concat()
}

/// What cannot have its effect in a scenario under its stack.
pub fn of_inputs(inputs: &Inputs) -> Vec<String> {
    let (scenario, stack) = (inputs.scenario().as_ref(), inputs.stack());
    let effective = hms_trial::effective_stack(scenario, stack.clone());
    [
        settings(stack, &[scenario]),
        routes(&effective),
        pushes(scenario, &effective),
        timeouts(inputs.stated_scenario(), stack),
    ]
    .concat()
}

/// Parameters whose change has no effect, and the parts of a script that never run.
fn settings(stack: &Configuration, scenarios: &[&Scenario]) -> Vec<String> {
    let mut idle = changed_without_effect(stack, scenarios);
    if !idle.is_empty() && is_built_in(stack) {
        idle.clear();
    }

    let text = |setting: NoEffect| format!("{} has no effect: {}", setting.name, setting.because);
    idle.into_iter().map(text).chain(stack.script_warnings()).collect()
}

/// Whether a stack is one of ours, of which the user has written nothing.
fn is_built_in(stack: &Configuration) -> bool {
    static BUILT_IN: LazyLock<Vec<Configuration>> = LazyLock::new(|| {
        let read = built_in_stacks().filter_map(|(name, _)| StackSource::BuiltIn(name).read().ok());
        read.map(|files| files.configuration().clone()).collect()
    });
    BUILT_IN.contains(stack)
}

/// Routes that no alert can reach.
fn routes(stack: &Configuration) -> Vec<String> {
    let cause = |position: usize, route: &AlertRoute| {
        let hides = |earlier: &&AlertRoute| {
            earlier.severity <= route.severity
                && earlier.subject.is_none_or(|subject| Some(subject) == route.subject)
        };
        let needed = |switch: &str| format!("it needs {switch}.enabled = true");
        let has_alerts_of_hosts = stack.health.enabled || stack.links.enabled;
        match route.subject {
            _ if !stack.alerts.enabled => Some(needed("alerts")),
            Some("service") if !stack.metrics.enabled => Some(needed("metrics")),
            Some("service" | "replica") if !stack.checks.enabled => Some(needed("checks")),
            _ if !stack.checks.enabled && !has_alerts_of_hosts => Some(needed("health")),
            _ => stack.alert_routes[..position].iter().find(hides).map(|earlier| {
                format!("the route to {:?} comes first, and takes them all", earlier.receiver)
            }),
        }
    };

    let warning = |(position, route): (usize, &AlertRoute)| {
        let cause = cause(position, route)?;
        Some(format!("no alert can match the route to {:?}: {cause}", route.receiver))
    };
    stack.alert_routes.iter().enumerate().filter_map(warning).collect()
}

/// Pushes of settings that every run must refuse, although their author names no flaw.
fn pushes(scenario: &Scenario, stack: &Configuration) -> Vec<String> {
    let pushes = scenario.faults.iter().filter_map(|fault| Some((fault, fault.kind.push()?)));
    let mut pushes =
        Vec::from_iter(pushes.filter(|(_, push)| push.flaw.is_none() && !push.set.is_empty()));
    if pushes.is_empty() {
        return Vec::new();
    }

    // A push at random times may come before the others, or after them. So may one that is repeated.
    let times = |fault: &Fault| match &fault.start {
        Start::At(times) => (times.iter().min().copied(), times.len() == 1),
        Start::Every(_) | Start::Trace(_) => (None, false),
    };
    pushes.shared_sort_by_key(|(fault, _)| times(fault).0);
    let again = Vec::from_iter(pushes.iter().copied().filter(|(fault, _)| !times(fault).1));
    let documents = Vec::from_iter(pushes.iter().chain(&again).map(|(_, push)| &push.set));
    let refusals = hms_stack::rollout::refusals(stack, &documents);

    let late = again.iter().zip(&refusals[pushes.len()..]);
    let taken_later = BTreeSet::from_iter(
        late.filter(|(_, refusal)| refusal.is_none()).map(|((fault, _), _)| &fault.name),
    );
    let warning = |((fault, _), refusal): (&(&Fault, _), &Option<String>)| {
        let refusal = refusal.as_ref().filter(|_| !taken_later.contains(&fault.name))?;
        Some(format!("every run refuses the push `{}`: {refusal}", fault.name.escape_debug()))
    };
    pushes.iter().zip(&refusals).filter_map(warning).collect()
}

/// Stated timeouts that an override of the stack replaces.
fn timeouts(stated: &Scenario, stack: &Configuration) -> Vec<String> {
    let replaced = replaced_timeouts(stated, stack);
    if replaced.is_empty() {
        return Vec::new();
    }

    let text = |ReplacedTimeout { call: [from, to], stated, effective }: &ReplacedTimeout| {
        format!("{} → {} has {effective}, not {stated}", from.escape_debug(), to.escape_debug())
    };
    let mut calls: Vec<String> = replaced.iter().take(TIMEOUTS_SHOWN).map(text).collect();
    if replaced.len() > TIMEOUTS_SHOWN {
        calls.push(format!("and {}", counted(replaced.len() - TIMEOUTS_SHOWN, "further call")));
    }
    vec![format!(
        "an override of the stack replaces the timeout that the scenario states: {}. To keep one, \
         add an [[override]] with `to` and `timeout`",
        calls.join("; ")
    )]
}
