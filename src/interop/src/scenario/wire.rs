//! What proxies see of the calls, by traces and settings together, and what that rules out.

use hms_machine::protocol::{ErrorStatus, Protocol, Wire, operation_of};
use hms_machine::sorted::{SortedMap, SortedSet};

use super::Notes;
use super::join::{Joined, describe};
use crate::model::{Load, Model, Role, Service, Target};
use crate::note::{Note, NoteKind};
use crate::settings::{DeclaredService, Scope, System, Value};

/// The protocol and the error status of a service, as the scenario states them.
pub(super) fn of_service(service: &Service, declared: Option<&DeclaredService>) -> Wire {
    if service.role == Role::Client {
        return Wire::default();
    }
    let only_posts =
        service.operations.iter().all(|operation| matches!(operation.method, None | Some("POST")));
    let protocol = match (declared.and_then(|declared| declared.protocol), service.protocol) {
        // A port for HTTP also carries gRPC.
        (Some(Protocol::Http1 | Protocol::Http2), Some(Protocol::Grpc)) => service.protocol,
        // The traced requests went to another port.
        (Some(Protocol::Grpc), Some(_)) if !only_posts => service.protocol,
        // What counts is how the proxy treats the port.
        (stated, traced) => stated.or(traced),
    };
    let error_status = service.error_status.filter(|status| match protocol {
        Some(Protocol::Tcp) => false,
        Some(Protocol::Grpc) => true,
        Some(Protocol::Http1 | Protocol::Http2) | None => *status != ErrorStatus::Unknown,
    });
    Wire { protocol, error_status, ..Wire::default() }
}

/// The gateway pods of a load, if the settings show them.
pub(super) fn gateways(model: &Model, joined: &Joined<'_>, load: &Load) -> Option<u32> {
    let is_server = model.services[load.service].role != Role::Client;
    joined.declared[load.service].filter(|_| is_server)?.gateways
}

/// The selectors of an override: `from`, `to` and `operation`.
type Selectors<'a> = [Option<&'a str>; 3];

/// The distinct wires of the calls that each choice of selectors matches.
fn wires<'a>(
    model: &'a Model,
    loads: &'a [String],
    joined: &Joined<'_>,
) -> SortedMap<Selectors<'a>, SortedSet<Wire>> {
    let services = model.services.iter().zip(&joined.declared);
    let callees: Vec<Wire> =
        services.map(|(service, declared)| of_service(service, *declared)).collect();
    let mut wires: SortedMap<Selectors<'a>, SortedSet<Wire>> = SortedMap::new();
    let mut add = |caller: &'a str, target: Target, wire: &Wire| {
        let to = Some(model.services[target.service].name.as_str());
        let operation = Some(model.operation(target).name.as_str());
        for from in [None, Some(caller)] {
            for selectors in [[from, None, None], [from, to, None], [from, to, operation]] {
                wires.entry(selectors).or_default().insert(wire.clone());
            }
        }
    };
    for service in &model.services {
        for call in service.operations.iter().flat_map(|operation| &operation.calls) {
            add(&service.name, call.target, &callees[call.target.service]);
        }
    }
    for (name, load) in loads.iter().zip(&model.loads) {
        let is_direct = gateways(model, joined, load) == Some(0);
        let wire = Wire { is_direct, ..callees[load.service].clone() };
        for &operation in load.mix.keys() {
            add(name, Target { service: load.service, operation }, &wire);
        }
    }
    wires
}

/// Removes the settings that can act on none of their calls, which a stack file must not have.
pub(super) fn drop_ineffective(
    model: &Model,
    loads: &[String],
    systems: &[System],
    joined: &mut Joined<'_>,
    notes: &mut Notes,
) {
    let systems: Vec<&str> = systems.iter().map(|system| system.name()).collect();
    let wires = wires(model, loads, joined);
    let mut dropped = SortedMap::new();
    for (scope, settings) in &mut joined.scopes {
        let Scope::Calls { from, to, operation } = &*scope else { continue };
        let Some(matched) = wires.get(&[from, to, operation].map(Option::as_deref)) else {
            continue;
        };
        let operation = operation.as_deref().map(|kind| operation_of(kind).to_owned());
        let calls = describe(&Scope::Calls { from: from.clone(), to: to.clone(), operation });
        settings.retain(|key, setting| {
            let obstacles = matched.iter().map(|wire| wire.obstacle_under(&systems, key));
            let Some(obstacle) = obstacles.reduce(Option::and).flatten() else { return true };
            // Nobody misses a default, or a mechanism that is off.
            if setting.place.is_some() && setting.value != Value::Switch(false) {
                let group = dropped.entry((calls.clone(), obstacle.cause()));
                group.or_insert_with(|| (setting.place.clone(), SortedSet::new())).1.insert(*key);
            }
            false
        });
    }
    for ((calls, cause), (place, keys)) in dropped {
        let keys = Vec::from_iter(keys).join(", ");
        let text = format!("settings of {calls} that cannot act, since {cause}: {keys}");
        notes.push(Note::new(NoteKind::Ignored, text, place));
    }
    joined.scopes.retain(|(_, settings)| !settings.is_empty());
}
