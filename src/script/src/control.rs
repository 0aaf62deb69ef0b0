//! The function `control`: what it sees of the services, and the actions that it asks for.

use std::cell::RefCell;
use std::sync::Arc;

use hms_machine::Duration;
use hms_machine::change::Setting;
use hms_machine::control::{
    Action, DEFAULT_PERIOD, METRICS, Metric, Observation, PERIODS, ServiceMetrics,
};
use rhai::{Dynamic, Engine, ImmutableString, NativeCallContext};

use crate::invocation::Constants;
use crate::value::{Fallible, number, time};

/// The constant with the time between two calls.
pub(crate) const PERIOD: &str = "period";

thread_local! {
    /// The actions of the call of `control` that is in progress, each with its line.
    static ASKED: RefCell<Option<Vec<(usize, Action)>>> = const { RefCell::new(None) };
}

#[derive(Clone)]
struct Service {
    name: ImmutableString,
    metrics: ServiceMetrics,
}

/// As one value, any number of services stays below the limit of a map.
#[derive(Clone)]
struct Services(Arc<Vec<Service>>);

impl IntoIterator for Services {
    type Item = Service;
    type IntoIter = std::vec::IntoIter<Service>;

    fn into_iter(self) -> Self::IntoIter {
        Arc::unwrap_or_clone(self.0).into_iter()
    }
}

impl Services {
    fn named(&mut self, name: ImmutableString) -> Fallible<Service> {
        self.0.iter().find(|service| service.name == name).cloned().ok_or_else(|| {
            let names = Vec::from_iter(self.0.iter().map(|service| service.name.as_str()));
            format!("there is no service `{name}`: name one of {:.200}", names.join(", ")).into()
        })
    }
}

/// Gives the functions of a script the services and the actions.
pub(crate) fn register(engine: &mut Engine) {
    engine
        .register_type_with_name::<Services>("services")
        .register_iterator::<Services>()
        .register_indexer_get(Services::named)
        .register_type_with_name::<Service>("service")
        .register_get("name", |service: &mut Service| service.name.clone())
        // Rhai asks the indexer for a field that has no getter.
        .register_indexer_get(|_: &mut Service, field: &str| -> Fallible<()> {
            let fields = METRICS.map(|(name, _)| name).join(", ");
            Err(format!("a service has no field `{field}`: write name, {fields}").into())
        });
    for (name, read) in METRICS {
        engine.register_get(name, move |service: &mut Service| match read(&service.metrics) {
            Metric::Count(count) => Dynamic::from_int(count.into()),
            Metric::Real(real) => Dynamic::from_float(real),
        });
    }

    let set_replicas: fn(String, f64) -> Action = Action::Replicas;
    for (name, action) in [("set_replicas", set_replicas), ("set_dimmer", Action::Dimmer)] {
        engine.register_fn(name, move |call: NativeCallContext<'_>, of: Service, to: Dynamic| {
            ask(&call, action(of.name.into(), number(&to)?))
        });
        engine.register_fn(name, move |call: NativeCallContext<'_>, of: &str, to: Dynamic| {
            ask(&call, action(of.to_owned(), number(&to)?))
        });
    }
    engine.register_fn("set", |call: NativeCallContext<'_>, name: &str, value: Dynamic| {
        let setting = match value.as_bool() {
            Ok(is_on) => Setting::Switch(is_on),
            Err(_) if value.is_string() => Setting::Text(value.to_string()),
            Err(_) => Setting::Real(number(&value)?),
        };
        ask(&call, Action::Set(name.to_owned(), setting))
    });
}

fn ask(call: &NativeCallContext<'_>, action: Action) -> Fallible<()> {
    ASKED.with_borrow_mut(|asked| {
        let elsewhere = || format!("only `control` may call `{}`", call.fn_name());
        let line = call.call_position().line().unwrap_or(1);
        asked.as_mut().ok_or_else(elsewhere)?.push((line, action));
        Ok(())
    })
}

/// The time between two calls under these constants, or what is wrong with it.
pub(crate) fn period_of(constants: &Constants) -> Result<Duration, String> {
    let Some(stated) = constants.get(PERIOD) else { return Ok(DEFAULT_PERIOD) };
    time(&stated).filter(|period| PERIODS.contains(period)).ok_or_else(|| {
        let [low, high] = [PERIODS.start(), PERIODS.end()].map(|end| end.as_secs_f64());
        format!(
            "`{PERIOD}` is {stated:?}: give the seconds between two calls, from {low} to {high}"
        )
    })
}

/// The services as a script sees them. `names` are in the order of the observation.
pub(crate) fn services<'a>(
    observation: &Observation,
    names: impl Iterator<Item = &'a str>,
) -> Dynamic {
    let services = names.zip(&observation.services);
    let services = services.map(|(name, metrics)| Service { name: name.into(), metrics: *metrics });
    Dynamic::from(Services(Arc::new(services.collect())))
}

/// Makes a call of `control`. Returns its result, and its actions with their lines.
pub(crate) fn with_actions<T>(call: impl FnOnce() -> T) -> (T, Vec<(usize, Action)>) {
    ASKED.set(Some(Vec::new()));
    let result = call();
    (result, ASKED.take().unwrap_or_default())
}
