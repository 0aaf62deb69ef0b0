//! Proxies that manifests configure: ingress-nginx, and those whose file is in a ConfigMap.
//!
//! **Contract.** Their timeouts and retries apply only to the calls that pass them. They are no
//! `system` of the baseline, so no search changes them and no export has to write them. Beside a
//! system that does act on calls they are only named, since a call has one proxy in the model.
//!
//! The Ingress with the shortest path stands for all of a service. Ignored in a ConfigMap:
//! balancing, checks, limits, and backends in the same pod.

mod config_maps;
mod ingress_nginx;

use hms_machine::protocol::Protocol;

use super::kubernetes::Manifests;
use super::proxy::RESENDS;
use super::recorder::{AT_ONCE, Recorder};
use super::routing::Known;
use super::{Scope, System, SystemSettings};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};

/// Call it after the readers of all systems.
pub(super) fn read(manifests: &Manifests, found: &mut SystemSettings) -> Result<(), BadInput> {
    let other = found.systems.iter().copied().find(|system| *system != System::Kubernetes);
    let known = manifests.known(&found.operations);
    config_maps::read(manifests, &known, other, found)?;
    ingress_nginx::read(manifests, &known, other, found)?;
    let behind = found.services.iter().filter(|service| service.has_unknown_proxy());
    let heading = "the timeouts and retries of the ingress in front of";
    found.notes.extend(Note::listing(
        NoteKind::Unknown,
        heading,
        behind.map(|service| &service.name),
    ));
    if found.systems.is_empty() && !found.settings.is_empty() {
        found.systems.push(System::Kubernetes);
    }
    Ok(())
}

/// Why a proxy is only named.
fn second_proxy(what: &str, other: System) -> String {
    format!("{what} is not modelled beside {}: a call has one proxy in the model", other.name())
}

/// A proxy retries at once and by its own rules, to the replica that Kubernetes picks.
fn record_defaults(recorder: &mut Recorder<'_>) {
    recorder.plain_retries();
    recorder.time("retry.pause", AT_ONCE, None);
    recorder.real("retry.factor", 1.0, None);
    recorder.switch("retry.denials", false, None);
    recorder.switch("retry.overload_as_error", true, None);
}

/// Without `non_idempotent`, nginx repeats no POST, PATCH or gRPC call that it has sent.
fn spare_unsafe_methods(from: Option<&str>, to: &str, known: &Known, found: &mut SystemSettings) {
    let operations = if known.protocol(to) == Some(Protocol::Grpc) {
        vec![None]
    } else {
        let spared =
            known.operations(to).iter().filter(|operation| operation.wire.has_unsafe_method());
        spared.map(|operation| Some(operation.name.clone())).collect()
    };
    for operation in operations {
        let scope =
            Scope::Calls { from: from.map(str::to_owned), to: Some(to.to_owned()), operation };
        let mut recorder = Recorder { found, scope };
        RESENDS.iter().for_each(|key| recorder.switch(key, false, None));
    }
}
