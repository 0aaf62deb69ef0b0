//! Checks the actions of a controller, and carries them out.

use std::sync::Arc;

use hms_machine::change::{Document, Setting};
use hms_machine::control::Action;
use hms_machine::{Duration, ServiceId};
use hms_scenario::model::{CallMode, Scenario};
use hms_scenario::{Problem, parse_time};
use hms_sim::kernel::Scheduler;
use hms_sim::world::{ActionRow, Event, World};
use hms_stack::overrides::{REPLICAS, Scope};
use hms_stack::{Configuration, Node, Tunable, Value, document};

use crate::settings;

/// An action that is not possible.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    /// Its position among the actions.
    pub action: usize,
    /// Why, and what to do.
    pub cause: String,
}

/// The actions of one call, of which the last for each purpose counts.
#[derive(Default)]
struct Checked {
    replicas: Vec<(ServiceId, u32)>,
    dimmers: Vec<(ServiceId, f64)>,
    /// With the position of the action.
    settings: Vec<(String, (Setting, usize))>,
}

/// Whether some call to a service is optional.
pub fn has_dimmer(scenario: &Scenario, service: ServiceId) -> bool {
    let mut calls = scenario.services.iter().flat_map(|caller| caller.calls());
    calls.any(|call| call.service == service && call.mode == CallMode::Optional)
}

/// Carries out all actions, or none. Those that change something go into the log.
pub(super) fn carry_out(
    actions: &[Action],
    world: &mut World<Node>,
    kernel: &mut Scheduler<Event>,
) -> Result<(), Mistake> {
    let scenario = Arc::clone(&world.scenario);
    let mut checked = Checked::default();
    for (position, action) in actions.iter().enumerate() {
        checked
            .add(action, position, &scenario)
            .map_err(|cause| Mistake { action: position, cause })?;
    }

    let at = kernel.now();
    let row = |text| ActionRow { at, text, adds_replicas: false };
    let changed = change_settings(checked.settings, world, kernel)?;
    let mut done: Vec<_> = changed.into_iter().map(row).collect();
    let name = |service: ServiceId| &scenario.services[service.index()].name;
    for (service, replicas) in checked.replicas {
        let before = world.set_replicas(service, replicas, kernel);
        if before != replicas {
            let has_autoscaler = scenario.services[service.index()].autoscaler.is_some();
            let what = if has_autoscaler { "fewest replicas" } else { "replicas" };
            let text = format!("{}: {what} {before} → {replicas}", name(service));
            done.push(ActionRow { adds_replicas: replicas > before, ..row(text) });
        }
    }
    for (service, dimmer) in checked.dimmers {
        let before = world.set_dimmer(service, dimmer);
        if before != dimmer {
            let [before, after] = [before, dimmer].map(|share| (1e4 * share).round() / 1e4);
            done.push(row(format!("{}: dimmer {before} → {after}", name(service))));
        }
    }
    world.recorder.control.actions.extend(done);
    Ok(())
}

impl Checked {
    fn add(&mut self, action: &Action, position: usize, scenario: &Scenario) -> Result<(), String> {
        match action {
            Action::Replicas(name, count) => {
                let id = service_named(scenario, name)?;
                put(&mut self.replicas, id, replicas(scenario, id, *count)?);
            }
            Action::Dimmer(name, dimmer) => {
                let id = service_named(scenario, name)?;
                if !has_dimmer(scenario, id) {
                    return Err(format!(
                        "`{name}` has no dimmer: give a call to it `optional = true`"
                    ));
                }
                if !(0.0..=1.0).contains(dimmer) {
                    return Err(format!("the dimmer of `{name}` goes from 0 to 1, not {dimmer}"));
                }
                put(&mut self.dimmers, id, *dimmer);
            }
            Action::Set(name, given) => {
                // People write spaces after the commas of a scope.
                let name = name.replace(", ", ",");
                let value = typed(&name, given)?;
                put(&mut self.settings, name, (value, position));
            }
        }
        Ok(())
    }
}

fn put<K: PartialEq, V>(entries: &mut Vec<(K, V)>, key: K, value: V) {
    entries.retain(|(known, _)| *known != key);
    entries.push((key, value));
}

fn service_named(scenario: &Scenario, name: &str) -> Result<ServiceId, String> {
    let names = || scenario.services.iter().map(|service| service.name.as_str());
    let position = names().position(|known| known == name).map(ServiceId::from_index);
    position.ok_or_else(|| {
        let names = Vec::from_iter(names()).join(", ");
        format!("there is no service `{name}`: name one of {names:.200}")
    })
}

fn replicas(scenario: &Scenario, id: ServiceId, count: f64) -> Result<u32, String> {
    let service = &scenario.services[id.index()];
    let (name, (least, most)) = (&service.name, service.controlled_replicas().into_inner());
    if f64::from(count as u32) == count && (least..=most).contains(&(count as u32)) {
        return Ok(count as u32);
    }
    if service.external || service.journal.is_some() {
        return Err(format!("`{name}` is external or has a journal, so it keeps {most} replicas"));
    }

    let key = if service.autoscaler.is_some() { "autoscaler.max" } else { "max_replicas" };
    let fix = if count > f64::from(most) {
        format!("ask for fewer, or raise its `{key}` in the scenario")
    } else {
        "ask for a whole number in that range".to_owned()
    };
    Err(format!("`{name}` can have {least} to {most} replicas, not {count}: {fix}"))
}

/// A value as the setting of this name holds it.
fn typed(name: &str, given: &Setting) -> Result<Setting, String> {
    let bare = Scope::split_name(name).map_or(name, |(_, setting)| setting);
    if bare == REPLICAS.name {
        return Err("replicas are no setting here: they have an action of their own".to_owned());
    }
    let Some(tunable) = settings::tunable(bare) else {
        if name.contains('[') {
            return Err(format!(
                "`{name}` names no setting: write its scope as in timeout[from=web,to=orders] or \
                 shedding.target[service=web]"
            ));
        }
        let known = settings::TUNABLES.iter().map(|known| known.name);
        let help = match Problem::new("", "").nearest(name, known).nearest {
            Some(nearest) => format!("did you mean `{nearest}`?"),
            None => "`hms schema stack --toml` lists all".to_owned(),
        };
        return Err(format!("there is no setting `{name}`: {help}"));
    };
    if bare == name && document::parameter(&Configuration::default(), name).is_none() {
        return Err(format!("`{name}` needs a scope, as in {name}[from=web,to=orders]"));
    }

    let value = match (tunable.default, given) {
        (Value::Duration(_), Setting::Real(seconds)) if *seconds >= 0.0 => {
            Some(Value::Duration(Duration::from_nanos_f64(1e9 * seconds)))
        }
        (Value::Duration(_), Setting::Text(time)) => parse_time(time).ok().map(Value::Duration),
        (Value::Integer(_), Setting::Real(count)) if f64::from(*count as u32) == *count => {
            Some(Value::Integer(*count as u32))
        }
        (Value::Real(_), Setting::Real(real)) => Some(Value::Real(*real)),
        (Value::Switch(_), Setting::Switch(is_on)) => Some(Value::Switch(*is_on)),
        (Value::Choice(_), Setting::Text(choice)) => {
            tunable.choices.iter().find(|known| *known == choice).map(|known| Value::Choice(known))
        }
        _ => None,
    };
    let value = value.filter(|value| tunable.admits(*value));
    value
        .map(document::setting)
        .ok_or_else(|| format!("`{name}` takes {}, not {given}", range(&tunable)))
}

fn range(tunable: &Tunable) -> String {
    match tunable.default {
        Value::Switch(_) => "true or false".to_owned(),
        Value::Choice(_) => format!("one of {}", tunable.choices.join(", ")),
        Value::Integer(_) => format!("a whole number from {} to {}", tunable.low, tunable.high),
        Value::Duration(_) | Value::Real(_) => format!("{} to {}", tunable.low, tunable.high),
    }
}

/// Gives all nodes those settings that are new. Returns them in words.
fn change_settings(
    wanted: Vec<(String, (Setting, usize))>,
    world: &mut World<Node>,
    kernel: &mut Scheduler<Event>,
) -> Result<Vec<String>, Mistake> {
    let stack = Arc::clone(world.configuration());
    let mut new = Document::new();
    let mut done = Vec::new();
    let mut last = 0;
    for (name, (value, position)) in wanted {
        let present = match Scope::split_name(&name) {
            // Some of the calls in a scope may have another value than the first one.
            Some(_) => world.control_state.settings.get(&name).cloned(),
            None => document::parameter(&stack, &name).map(document::setting),
        };
        if present.as_ref() != Some(&value) {
            let from = present.map(|present| format!("{present} → ")).unwrap_or_default();
            done.push(format!("{name}: {from}{value}"));
            new.insert(name, value);
            last = position;
        }
    }
    if new.is_empty() {
        return Ok(done);
    }

    // Settings may fit each other only together, so the last one gets the blame.
    let stack = settings::with_names(&world.scenario, Configuration::clone(&stack));
    if let Some(cause) = hms_stack::rollout::refusals(&stack, &[&new]).pop().flatten() {
        return Err(Mistake { action: last, cause });
    }
    world.control_state.settings.extend(new);
    install(world, &stack);
    world.follow_deadlines(kernel);
    Ok(done)
}

/// Gives the world a stack, with the controller's settings on top.
pub(super) fn install(world: &mut World<Node>, stack: &Configuration) {
    let named = settings::with_names(&world.scenario, stack.clone());
    let stack = document::apply(&named, &world.control_state.settings);
    world.scenario = settings::effective_scenario(&world.scenario, &stack);
    world.reconfigure(Arc::new(stack), Node::reinstall);
}
