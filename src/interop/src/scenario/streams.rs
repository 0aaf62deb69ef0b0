//! What files of settings grant the traced streams of a scenario.
//!
//! A run lacks streams, so their routes and backends are not in its stack. The files are therefore
//! read a second time, for a model in which each poll is an operation that users call.

use hms_machine::Duration;
use hms_machine::protocol::operation_of;
use hms_scenario::model::Scenario;
use hms_settings::Key;

use super::Notes;
use super::join::Joined;
use super::stated::outline;
use crate::error::BadInput;
use crate::label::grpc_path;
use crate::model::{Figures, Load, Model, Operation, request_line};
use crate::route;
use crate::settings::{self, Arrangement, Scope, Setting, Value};
use crate::source::{Place, Source};

/// With the name of a poll after it, the key of the shortest timeout that applies to that poll.
pub const POLL_TIMEOUT: &str = "timeout of ";
/// In the place of a poll's name: the WebSockets of a service that gets only streams.
pub const WEBSOCKETS: &str = "WebSockets";
/// The key of the streams that may be open at a service, where the stack does not tell: it gets
/// nothing else, or a frontend has a limit.
pub const CONNECTIONS: &str = "connections for streams";

/// One bound on the streams of a service.
pub(super) struct Bound {
    pub(super) service: String,
    pub(super) key: String,
    pub(super) value: Value,
    pub(super) place: Option<Place>,
}

/// The timeouts and limits of streams that the stack lacks.
pub(super) fn bounds(
    scenario: &Scenario,
    sources: &[Source],
    arrangement: Arrangement,
) -> Result<Vec<Bound>, BadInput> {
    let streaming =
        Vec::from_iter(scenario.services.iter().enumerate().filter_map(|(at, service)| {
            Some((at, service, service.streams.as_ref().filter(|streams| streams.open > Some(0))?))
        }));
    if streaming.is_empty() {
        return Ok(Vec::new());
    }

    let mut model = outline(scenario);
    let lone = Vec::from_iter(streaming.iter().map(|(at, ..)| !is_called(&model, *at)));
    let mut loads = Vec::from_iter(scenario.loads.iter().map(|load| load.name.clone()));
    for (at, service, streams) in &streaming {
        let operations = &mut model.services[*at].operations;
        for name in streams.polls.keys() {
            if operations.iter().all(|known| operation_of(&known.name) != name) {
                operations.push(poll(name, &operations[0]));
            }
        }
        let mix = (0..operations.len()).map(|operation| (operation, 1)).collect();
        model.loads.push(Load { service: *at, figures: Figures::default(), mix });
        loads.push(format!("streams of {}", service.name));
    }
    let (settings, _) = settings::read_with_objects(sources, model.operations(), arrangement)?;
    let joined = Joined::new(&model, &loads, &settings, &mut Notes::default());

    let mut bounds = Vec::new();
    for ((at, service, streams), is_lone) in streaming.into_iter().zip(lone) {
        let stated = |poll, key| in_force(&joined, &service.name, poll, key);
        let mut push = |key, value, place: &Option<Place>| {
            bounds.push(Bound { service: service.name.clone(), key, value, place: place.clone() });
        };

        let polls = streams.polls.keys().map(|name| (name.as_str(), Some(name)));
        let websockets = (is_lone && streams.longest.is_some()).then_some((WEBSOCKETS, None));
        for (name, operation) in polls.chain(websockets) {
            let timeouts = [Key::Timeout, Key::Deadline].map(|key| stated(operation, key));
            let times = timeouts.into_iter().flatten().filter_map(|setting| match setting.value {
                Value::Duration(time) if time > Duration::ZERO => Some((time, &setting.place)),
                _ => None,
            });
            if let Some((time, place)) = times.min_by_key(|(time, _)| *time) {
                push(format!("{POLL_TIMEOUT}{name}"), Value::Duration(time), place);
            }
        }

        let declared = joined.declared[at];
        let replicas = declared.and_then(|declared| declared.replicas).unwrap_or(service.replicas);
        let limits = [(Key::ConnectionsPerReplica, replicas), (Key::ConnectionsPerService, 1)];
        let totals = limits.into_iter().filter(|_| is_lone).flat_map(|(key, copies)| {
            stated(None, key).into_iter().filter_map(move |setting| match setting.value {
                Value::Integer(limit) => {
                    Some((limit.saturating_mul(copies), setting.place.clone()))
                }
                _ => None,
            })
        });
        let of_frontends = declared.and_then(|declared| declared.frontend_limit.clone());
        let totals = totals.chain(of_frontends.map(|(limit, place)| (limit, Some(place))));
        if let Some((total, place)) = totals.min_by_key(|(total, _)| *total) {
            push(CONNECTIONS.to_owned(), Value::Integer(total), &place);
        }
    }
    Ok(bounds)
}

fn is_called(model: &Model, service: usize) -> bool {
    let operations = model.services.iter().flat_map(|caller| &caller.operations);
    model.loads.iter().any(|load| load.service == service)
        || operations
            .flat_map(|operation| &operation.calls)
            .any(|call| call.target.service == service)
}

/// An operation with the method and the path that its name shows, and otherwise like another.
fn poll(name: &str, other: &Operation) -> Operation {
    let (method, path) = request_line(name);
    Operation {
        name: name.to_owned(),
        method,
        path: path.map(route::template).or_else(|| grpc_path(name)),
        calls: Vec::new(),
        ..other.clone()
    }
}

/// The values of a key for the calls of any caller to an operation, or else to its service, or
/// else to any.
fn in_force<'a>(
    joined: &Joined<'a>,
    service: &str,
    operation: Option<&String>,
    key: Key,
) -> Vec<&'a Setting> {
    let in_scope = |wanted: (Option<&str>, Option<&String>)| {
        let scopes = joined.scopes.iter().filter(|(scope, _)| {
            matches!(scope, Scope::Calls { to, operation, .. } if (to.as_deref(), operation.as_ref()) == wanted)
        });
        Vec::from_iter(scopes.filter_map(|(_, settings)| settings.get(key.name()).copied()))
    };
    let narrowest_first = [(Some(service), operation), (Some(service), None), (None, None)];
    narrowest_first.into_iter().map(in_scope).find(|found| !found.is_empty()).unwrap_or_default()
}
