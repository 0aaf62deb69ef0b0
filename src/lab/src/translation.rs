//! Translates a recommendation into the terms of the exporters, and what they wrote back into a
//! stack.
//!
//! An imported scenario has kinds of one operation: `op`, `op#2`. A real system cannot tell them
//! apart, so they go out as one operation, and what is written for it applies to all of them.

use std::path::Path;

use hms_inputs::Inputs;
use hms_inputs::input_files::{read_stack_text, stack_text_at};
use hms_inputs::parameters::parameters;
use hms_interop::error::BadInput;
use hms_interop::scenario::stated;
use hms_interop::settings::{
    self as real, Call, Request, Service, Setting, Unsupported, WebSockets,
};
use hms_interop::source::{Place, Source};
use hms_machine::protocol::operation_of;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, ServiceId};
use hms_scenario::file::OpenStreams;
use hms_scenario::model::{CallPolicy, Scenario};
use hms_scenario::quantity::Time;
use hms_search::Recommendation;
use hms_settings::effects::OF_BACKOFF;
use hms_settings::effects::dependencies::switch_of;
use hms_stack::{Configuration, Value};
use hms_trial::genes::unseen_load::UnseenLoad;
use hms_trial::settings::{
    Scope, effective, reads_left_out, repeated_writes, tunable, with_setting,
};

/// While one of these is off, no parameter of its component acts. That does not hold for every
/// switch: without `retry.enabled`, for example, the caller retries by itself.
const GOVERNING_SWITCHES: [&str; 3] = ["breaker.enabled", "hedge.enabled", "outlier.enabled"];

/// A scenario and its baseline for the exporters.
pub(crate) struct Translation {
    baseline: Vec<Setting>,
    services: Vec<Service>,
    calls: Vec<Call>,
    /// Each kind of call and each service of the scenario, with its scope for the exporters.
    places: SortedMap<Scope, real::Scope>,
}

/// What an export does to the baseline.
pub(crate) struct Effect {
    pub(crate) stack: Configuration,
    /// Whether every call and service has the settings that the search has confirmed.
    pub(crate) is_as_recommended: bool,
    /// The written settings that differ from those, in words.
    pub(crate) adjusted: Vec<String>,
    /// Sentences on the reads that lack the retries which others gain.
    pub(crate) reads_left_out: Vec<String>,
}

impl Translation {
    pub(crate) fn new(inputs: &Inputs) -> Translation {
        let of_stack = parameters(inputs.stack()).into_iter();
        let of_stack =
            of_stack.map(|(known, value)| setting(real::Scope::Stack, known.name, value));
        let overrides = inputs.stack().overrides.settings();
        let overrides = overrides.map(|(scope, key, value)| setting(real_scope(scope), key, value));
        let services = inputs.scenario().services.iter();
        let services: Vec<Service> = services
            .map(|service| Service { name: service.name.clone(), replicas: service.replicas })
            .collect();
        let mut calls = SortedMap::new();
        let mut places = SortedMap::new();
        for (scope, call) in calls_of(inputs.stated_scenario()) {
            places.insert(scope, call.scope());
            let is_write = call.is_write;
            calls.entry(call.scope()).or_insert(call).is_write |= is_write;
        }
        for Service { name, .. } in &services {
            places.insert(Scope::Service(name.clone()), real::Scope::Service(name.clone()));
        }
        Translation {
            baseline: of_stack.chain(overrides).collect(),
            services,
            calls: calls.into_values().collect(),
            places,
        }
    }

    pub(crate) fn request<'r>(
        &'r self,
        changes: &'r [Setting],
        files: &'r [Source],
    ) -> Request<'r> {
        let Translation { baseline, services, calls, .. } = self;
        Request { changes, baseline, services, calls, files }
    }

    /// The baseline with the settings that were written. The error names one that no stack can have.
    pub(crate) fn effect(
        &self,
        recommendation: &Recommendation,
        applied: &[Setting],
    ) -> Result<Effect, String> {
        let Recommendation { inputs, changes, .. } = recommendation;
        let mut recommended = inputs.stack().clone();
        let mut keys = SortedSet::new();
        for (scope, key, value) in changes {
            recommended = with_setting(&recommended, scope, key, *value);
            keys.insert(*key);
        }
        let mut stack = inputs.stack().clone();
        for setting in applied {
            let (key, value) = stack_setting(setting)
                .ok_or_else(|| format!("{} is out of the model's range", describe(setting)))?;
            for scope in self.scopes_of(&setting.scope) {
                stack = with_setting(&stack, &scope, key, value);
            }
            keys.insert(key);
        }
        let mut is_as_recommended = true;
        let mut adjusted = Vec::new();
        for (place, real_place) in &self.places {
            for key in &keys {
                let value_in = |stack| effective(inputs.stated_scenario(), stack, place, key);
                let wanted = value_in(&recommended);
                let is_idle = |stack| !can_act(inputs.stated_scenario(), stack, place, key);
                if value_in(&stack) == wanted || (is_idle(&stack) && is_idle(&recommended)) {
                    continue;
                }
                is_as_recommended = false;
                let applies =
                    |setting: &&Setting| setting.key == *key && setting.scope.covers(real_place);
                let winner =
                    applied.iter().filter(applies).max_by_key(|setting| setting.scope.precedence());
                let Some(written) = winner else { continue };
                let wanted = wanted.map_or_else(|| "none".to_owned(), |value| value.to_string());
                let text = format!("{} (the search had {wanted})", describe(written));
                if !adjusted.contains(&text) {
                    adjusted.push(text);
                }
            }
        }
        let reads_left_out =
            reads_left_out(inputs.stated_scenario(), [inputs.stack(), &recommended, &stack]);
        Ok(Effect { stack, is_as_recommended, adjusted, reads_left_out })
    }

    /// The scopes of a stack file that a scope of the exporters stands for.
    fn scopes_of(&self, scope: &real::Scope) -> SortedSet<Scope> {
        let (from, to, operation) = match scope {
            real::Scope::Stack => return SortedSet::from([Scope::ALL_CALLS]),
            real::Scope::Service(name) => return SortedSet::from([Scope::Service(name.clone())]),
            real::Scope::Calls { from, to, operation } => (from, to, operation),
        };
        let with = |operation| Scope::Calls { from: from.clone(), to: to.clone(), operation };
        if operation.is_none() {
            return SortedSet::from([with(None)]);
        }
        let covered = self.places.iter().filter(|(_, real_place)| scope.covers(real_place));
        let of_kind = |(place, _): (&Scope, _)| match place {
            Scope::Calls { operation, .. } => Some(with(operation.clone())),
            Scope::Service(_) => None,
        };
        covered.filter_map(of_kind).collect()
    }
}

/// Whether a key can act in a place: no governing switch turns it off, and a key that only says
/// when or how to retry has a second attempt.
fn can_act(scenario: &Scenario, stack: &Configuration, place: &Scope, key: &str) -> bool {
    let value_of = |key: &str| effective(scenario, stack, place, key);
    let switch = switch_of(key);
    let is_governed = key != switch && GOVERNING_SWITCHES.contains(&switch.as_str());
    if is_governed && value_of(&switch) == Some(Value::Switch(false)) {
        return false;
    }

    let is_condition = ["retry.errors", "retry.unavailable"].contains(&key);
    let needs_a_retry = is_condition || OF_BACKOFF.contains(&key);
    !needs_a_retry || value_of("retry.attempts") != Some(Value::Integer(1))
}

/// The changes of a recommendation, as some files can take them.
pub(crate) struct SafeChanges {
    pub(crate) safe: Vec<Setting>,
    pub(crate) withheld: Vec<Unsupported>,
    /// The settings that have neither the old value of the search in the files, nor its new one.
    pub(crate) moved: Vec<Setting>,
}

/// The changes to write, and those that are not safe. Earlier releases took a proxy to know which
/// calls are idempotent, and set limits for a load that they had not seen. Any search may have
/// started from other files than these.
pub(crate) fn safe_changes(
    recommendation: &Recommendation,
    files: &[Source],
) -> Result<SafeChanges, BadInput> {
    let inputs = &recommendation.inputs;
    let (mut scenario, today) = as_in_files(inputs, files)?;
    // Their imports did not record whether the traces were a sample.
    scenario.family.has_assumed_rate |=
        recommendation.is_outdated && inputs.scenario_text().contains("Written by `hms import`");
    let mut stack = recommendation.inputs.stack().clone();
    let mut safe = Vec::new();
    let mut withheld = Vec::new();
    let mut moved = Vec::new();
    for (scope, key, value) in &recommendation.changes {
        let [searched, present] =
            [inputs.stack(), &today].map(|stack| effective(&scenario, stack, scope, key));
        let present = present.filter(|present| Some(*present) != searched && present != value);
        moved.extend(present.map(|present| setting(real_scope(scope), key, present)));

        let setting = setting(real_scope(scope), key, *value);
        let changed = with_setting(&stack, scope, key, *value);
        if let Some(reason) = unseen_load(&scenario, &today, scope, key, *value) {
            withheld.push(Unsupported { setting, reason });
        } else if recommendation.is_outdated
            && let Some(writes) = endangered_writes(recommendation, &changed)
        {
            let reason = format!(
                "it would repeat the writes to {writes}; search again, to retry the reads only"
            );
            withheld.push(Unsupported { setting, reason });
        } else {
            stack = changed;
            // The kinds of one operation have the same change.
            if !safe.contains(&setting) {
                safe.push(setting);
            }
        }
    }
    Ok(SafeChanges { safe, withheld, moved })
}

/// The scenario with the WebSockets for which the files provide, whatever their number and length,
/// and the settings that the files have. Both may have changed since the import.
fn as_in_files(inputs: &Inputs, files: &[Source]) -> Result<(Scenario, Configuration), BadInput> {
    let mut scenario = Scenario::clone(inputs.stated_scenario());
    if files.is_empty() {
        return Ok((scenario, inputs.stack().clone()));
    }

    let stated = stated::read(&scenario, files)?;
    for service in &mut scenario.services {
        if let Some(found) = stated.websockets.get(&service.name) {
            let longest = (*found == WebSockets::SharedTimeout).then_some(Time(Duration::MAX));
            service.streams.get_or_insert(OpenStreams { open: Some(0), longest, polls: [].into() });
        }
    }
    let today = read_stack_text(stack_text_at(Path::new("the settings"), stated.stack)).map_err(
        |error| BadInput {
            place: Place { file: files[0].name.clone(), line: None },
            cause: error.to_string(),
            fix: "import these files again".to_owned(),
        },
    )?;
    Ok((scenario, today.configuration().clone()))
}

/// Why no run can judge a new value, if it acts on requests that the scenario lacks.
fn unseen_load(
    scenario: &Scenario,
    baseline: &Configuration,
    scope: &Scope,
    key: &str,
    value: Value,
) -> Option<String> {
    let mut found =
        UnseenLoad::in_scope(scenario, baseline, scope, hms_settings::setting(key)?, value);
    found.next().map(|(service, load)| load.reason(&service.name))
}

/// The writes that a stack repeats more than the baseline, in words, unless the user allows that.
pub(crate) fn endangered_writes(
    recommendation: &Recommendation,
    stack: &Configuration,
) -> Option<String> {
    let inputs = &recommendation.inputs;
    let writes =
        repeated_writes(inputs.stated_scenario(), &Scope::ALL_CALLS, inputs.stack(), stack);
    (!writes.is_empty() && !recommendation.allows_duplicates)
        .then(|| Vec::from_iter(writes).join(", "))
}

/// The calls of loads and services, each with its scope in a stack file.
fn calls_of(scenario: &Scenario) -> Vec<(Scope, Call)> {
    let writes = scenario.writes();
    let call = |from: &str, callee: ServiceId, operation: usize, policy: &CallPolicy| {
        let is_write = !policy.idempotent || writes.contains(&(callee, operation));
        let callee = &scenario.services[callee.index()];
        let kind = Some(&callee.operations[operation].name).filter(|name| !name.is_empty());
        let call = Call {
            from: from.to_owned(),
            is_load: false,
            to: callee.name.clone(),
            operation: kind.map(|kind| operation_of(kind).to_owned()),
            timeout: Some(policy.timeout),
            wire: callee.wire(operation),
            is_write,
        };
        let from = Some(call.from.clone());
        let to = Some(call.to.clone());
        (Scope::Calls { from, to, operation: kind.cloned() }, call)
    };
    let mut calls = Vec::new();
    for load in &scenario.loads {
        for part in &load.mix {
            let policy = load.policy_of(part.operation);
            let (scope, mut call) = call(&load.name, load.service, part.operation, policy);
            call.wire.is_direct = load.gateways == Some(0);
            calls.push((scope, Call { is_load: true, ..call }));
        }
    }
    for service in &scenario.services {
        let own = service.calls();
        calls.extend(own.map(|outgoing| {
            call(&service.name, outgoing.service, outgoing.operation, &outgoing.policy)
        }));
    }
    calls
}

fn real_scope(scope: &Scope) -> real::Scope {
    match scope {
        Scope::Service(name) => real::Scope::Service(name.clone()),
        Scope::Calls { from, to, operation } => real::Scope::Calls {
            from: from.clone(),
            to: to.clone(),
            operation: operation.as_deref().map(|kind| operation_of(kind).to_owned()),
        },
    }
}

fn setting(scope: real::Scope, key: &str, value: Value) -> Setting {
    let value = match value {
        Value::Duration(time) => real::Value::Duration(time),
        Value::Integer(count) => real::Value::Integer(count),
        Value::Real(number) => real::Value::Real(number),
        Value::Switch(is_on) => real::Value::Switch(is_on),
        Value::Choice(name) => real::Value::Choice(name.to_owned()),
    };
    Setting { scope, key: key.to_owned(), value, place: None }
}

/// The key and value in a stack, if a stack can have them.
fn stack_setting(setting: &Setting) -> Option<(&'static str, Value)> {
    let known = tunable(&setting.key)?;
    let value = match &setting.value {
        real::Value::Duration(time) => Value::Duration(*time),
        real::Value::Integer(count) => Value::Integer(*count),
        real::Value::Real(number) => Value::Real(*number),
        real::Value::Switch(is_on) => Value::Switch(*is_on),
        real::Value::Choice(name) => {
            Value::Choice(known.choices.iter().find(|choice| **choice == name)?)
        }
    };
    known.admits(value).then_some((known.name, value))
}

/// A setting in words: `checkout → cart: timeout = 250ms`.
pub(crate) fn describe(setting: &Setting) -> String {
    let place = match &setting.scope {
        real::Scope::Stack => "the whole system".to_owned(),
        real::Scope::Service(name) => name.clone(),
        real::Scope::Calls { from, to, operation } => {
            let calls = match (from, to) {
                (Some(from), Some(to)) => format!("{from} → {to}"),
                (Some(from), None) => format!("calls of {from}"),
                (None, Some(to)) => format!("calls to {to}"),
                (None, None) => "all calls".to_owned(),
            };
            operation.iter().fold(calls, |calls, operation| format!("{calls} ({operation})"))
        }
    };
    let value = match &setting.value {
        real::Value::Duration(time) => time.to_string(),
        real::Value::Integer(count) => count.to_string(),
        real::Value::Real(number) => number.to_string(),
        real::Value::Switch(is_on) => is_on.to_string(),
        real::Value::Choice(name) => name.clone(),
    };
    format!("{place}: {} = {value}", setting.key)
}

#[cfg(test)]
mod tests {
    use hms_inputs::Texts;
    use hms_machine::Seed;
    use hms_trial::Detail;

    use super::*;

    #[test]
    fn the_attempts_of_a_caller_that_retries_by_itself_can_act() {
        let scenario = "version = 1\nname = 'shop'\nrun = { duration = '10s' }\n\
            cluster = { nodes = 3 }\nservice = [{ name = 'web', wait = '20ms' }]\n\
            load = [{ service = 'web', arrivals = '8/s' }]";
        let stack = "retry.enabled = false\noutlier.enabled = false";
        let texts = Texts { scenario: scenario.into(), files: Vec::new(), stack: stack.into() };
        let inputs = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();

        let acts = |key| can_act(inputs.scenario(), inputs.stack(), &Scope::ALL_CALLS, key);
        let keys = ["retry.attempts", "outlier.enabled", "outlier.consecutive"];
        assert_eq!(keys.map(acts), [true, true, false]);
    }
}
