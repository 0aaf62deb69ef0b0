//! Single differences between two versions of the settings, and a model with them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_inputs::{InputError, Inputs, Texts};
use hms_interop::source::Place;
use hms_scenario::{apply_overrides, value_of};
use hms_stack::overrides::REPLICAS;
use hms_stack::{Configuration, Value, document};
use hms_study::remedies::Remedy;
use hms_trial::settings::{Overrides, Scope, effective};

use crate::import::lock::Lock;

/// A service has some value of these even if no file states it any more.
const KEPT: [&str; 3] = ["protocol", "queue", "workers"];

/// One value that changes.
#[derive(Clone, Debug)]
pub(super) struct Edit {
    pub(super) scope: Scope,
    pub(super) key: String,
    /// Before and after, for people.
    pub(super) values: [Option<String>; 2],
    pub(super) place: Option<Place>,
    action: Action,
}

#[derive(Clone, Debug)]
enum Action {
    /// Paths and values of the scenario, as `--set` takes them.
    Scenario(Vec<(String, String)>),
    /// Sets or removes an override.
    Override(&'static str, Option<Value>),
    /// Sets a parameter of the whole stack, perhaps as a part of a change of its systems.
    Parameter { value: Value, is_of_system: bool },
    /// Takes over the systems of this stack.
    Systems(Arc<Configuration>),
}

impl Edit {
    /// Sets or removes an override of a model.
    pub(super) fn setting(
        model: &Inputs,
        scope: Scope,
        key: &'static str,
        value: Option<Value>,
    ) -> Edit {
        let before = effective(model.stated_scenario(), model.stack(), &scope, key);
        let values = [before, value].map(|value| value.map(|value| value.to_string()));
        Edit {
            scope,
            key: key.to_owned(),
            values,
            place: None,
            action: Action::Override(key, value),
        }
    }

    /// The service whose replicas or incoming calls it concerns; `None` for all.
    pub(super) fn service(&self) -> Option<&str> {
        match &self.scope {
            Scope::Service(name) => Some(name),
            Scope::Calls { to, .. } => to.as_deref(),
        }
    }

    /// Edits of one service and topic make sense only together.
    pub(super) fn topic(&self) -> &str {
        match self.key.split('.').next().unwrap_or_default() {
            _ if matches!(self.action, Action::Parameter { is_of_system: true, .. }) => "system",
            "timeout" | "deadline" | "retry" => "route",
            "bulkhead" => "connections",
            component => component,
        }
    }

    /// Whether it is a setting of the stack, unlike replicas, workers and limits of resources.
    pub(super) fn is_policy(&self) -> bool {
        matches!(self.action, Action::Override(key, _) if key != REPLICAS.name)
    }

    /// The override that it sets, if it is one.
    pub(super) fn as_override(&self) -> Option<(Scope, &'static str, Value)> {
        let Action::Override(key, Some(value)) = self.action else { return None };
        Some((self.scope.clone(), key, value))
    }

    pub(super) fn text(&self) -> String {
        let [before, after] =
            self.values.each_ref().map(|value| value.as_deref().unwrap_or("unset"));
        format!("{} {before} → {after}", self.key).replace('"', "")
    }
}

/// The values of a remedy that the model does not have yet.
pub(super) fn of_remedy(model: &Inputs, remedy: &Remedy) -> Vec<Edit> {
    let edits = remedy
        .values
        .iter()
        .map(|(key, value)| Edit::setting(model, remedy.scope.clone(), key.name(), Some(*value)));
    edits.filter(|edit| edit.values[0] != edit.values[1]).collect()
}

/// What differs between two stacks, unless the model has the new value already.
pub(super) fn of_stack(model: &Inputs, old: Configuration, new: Configuration) -> Vec<Edit> {
    fn by_key(stack: &Configuration) -> BTreeMap<(&Scope, &'static str), Value> {
        stack.overrides.settings().map(|(scope, key, value)| ((scope, key), value)).collect()
    }
    let [own, before, after] = [model.stack(), &old, &new].map(by_key);
    let mut edits = Vec::new();
    let mut seen = BTreeSet::new();
    for (scope, key, _) in new.overrides.settings().chain(old.overrides.settings()) {
        let [own, before, after] = [&own, &before, &after].map(|all| all.get(&(scope, key)));
        if after != before && after != own && seen.insert((scope, key)) {
            edits.push(Edit::setting(model, scope.clone(), key, after.copied()));
        }
    }
    let of_all = |key: &str, values: [String; 2], action| Edit {
        scope: Scope::ALL_CALLS,
        key: key.to_owned(),
        values: values.map(|value| Some(value).filter(|value| !value.is_empty())),
        place: None,
        action,
    };
    let pairs = document::parameters(&old).into_iter().zip(document::parameters(&new));
    let is_of_system = old.systems != new.systems;
    if is_of_system {
        let values = [&old, &new].map(|stack| stack.systems.join(" + "));
        edits.push(of_all("system", values, Action::Systems(Arc::new(new))));
    }
    for ((known, before), (_, value)) in pairs.filter(|(old, new)| old.1 != new.1) {
        let values = [before, value].map(|value| value.to_string());
        edits.push(of_all(known.name, values, Action::Parameter { value, is_of_system }));
    }
    edits
}

/// Likewise for the keys of services and loads.
pub(super) fn of_scenario(model: &Inputs, old: &Lock, new: &Lock) -> Vec<Edit> {
    let scenario = model.stated_scenario();
    let services = scenario.services.iter().enumerate().map(|(index, service)| {
        (
            format!("service[{index}]"),
            service,
            [old, new].map(|lock| lock.services.get(&service.name)),
        )
    });
    let loads = scenario.loads.iter().enumerate().map(|(index, load)| {
        let entry = &scenario.services[load.service.index()];
        (format!("load[{index}]"), entry, [old, new].map(|lock| lock.loads.get(&load.name)))
    });
    let mut edits = Vec::new();
    for (table, service, sides) in services.chain(loads) {
        let scope = Scope::Service(service.name.clone());
        let number = |key: &str| sides[1]?.get(key)?.parse().ok();
        for key in BTreeSet::from_iter(sides.into_iter().flatten().flat_map(BTreeMap::keys)) {
            let [before, after] = sides.map(|values| Some(values?.get(key)?.as_str()));
            if before == after || (after.is_none() && KEPT.contains(&key.as_str())) {
                continue;
            }
            // An override leaves the replicas of other services on their hosts.
            if key == REPLICAS.name
                && let Some(count) = number(key)
                && sides.into_iter().flatten().all(|keys| !keys.contains_key("autoscaler.min"))
                && number("autoscaler.max").is_none_or(|max| max >= service.replicas)
            {
                let edit =
                    Edit::setting(model, scope.clone(), REPLICAS.name, Some(Value::Integer(count)));
                edits.extend((edit.values[0] != edit.values[1]).then_some(edit));
                continue;
            }
            let path = format!("{table}.{key}");
            let own = value_of(model.scenario_text(), &path);
            if own == after {
                continue;
            }
            let mut sets = vec![(path, after.unwrap_or_default().to_owned())];
            // The traces were taken with the old value, so the seeds go on drawing by it.
            let traced = service.traced.and(match key.as_str() {
                "cpu_limit" => Some(format!("{:?}", service.traced_cpu_limit().unwrap_or(0.0))),
                "workers" => Some(service.traced_workers().to_string()),
                _ => None,
            });
            sets.extend(traced.map(|value| (format!("{table}.traced.{key}"), value)));
            edits.push(Edit {
                scope: scope.clone(),
                key: key.clone(),
                values: [own, after].map(|value| value.map(str::to_owned)),
                place: None,
                action: Action::Scenario(sets),
            });
        }
    }
    edits
}

/// The model with some edits, checked as a whole.
pub(super) fn apply<'a>(
    model: &Inputs,
    edits: impl IntoIterator<Item = &'a Edit>,
) -> Result<Inputs, InputError> {
    let mut stack = model.stack().clone();
    let mut sets = Vec::new();
    let mut parameters = Vec::new();
    for Edit { scope, key, action, .. } in edits {
        match action {
            Action::Scenario(own) => sets.extend_from_slice(own),
            Action::Override(key, Some(value)) => {
                stack.overrides = stack.overrides.with(scope, key, *value)
            }
            Action::Override(key, None) => {
                let kept = stack.overrides.settings().filter(|it| (it.0, it.1) != (scope, key));
                stack.overrides = kept.fold(Overrides::default(), |all, (scope, key, value)| {
                    all.with(scope, key, value)
                });
            }
            Action::Parameter { value, .. } => {
                parameters.push((key.clone(), document::setting(*value)))
            }
            Action::Systems(new) => stack.systems = Arc::clone(&new.systems),
        }
    }
    if !parameters.is_empty() {
        stack = document::apply(&stack, &parameters.into_iter().collect());
    }
    if sets.is_empty() && hms_trial::settings::check(model.stated_scenario(), &stack).is_ok() {
        return Ok(model.with_stack(stack));
    }
    let text = model.scenario_text();
    let scenario = apply_overrides(text, &sets).map_err(InputError::wrong("scenario", text))?;
    let texts =
        Texts { scenario, files: model.files().to_vec(), stack: hms_trial::render_stack(&stack) };
    Inputs::from_texts(texts, model.seed(), model.detail())
}
