//! The fields in which two versions of the files differ, and those of them that no edit explains.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use hms_interop::source::Place;
use hms_settings::System;
use hms_trial::settings::Scope;

use super::edits::Edit;
use super::result::{Remark, listed};
use super::routes::is_followed;
use crate::import::lock::{Field, Lock, Object, likeness};

/// Parts of a field's path, and how the keys of its topic begin. The first row that fits counts.
const TOPICS: [(&str, &str); 17] = [
    ("livenessprobe", "probes.liveness"),
    ("readinessprobe", "probes.readiness"),
    ("startupprobe", "probes.startup"),
    ("spec.strategy prestop tolerations", "deployment."),
    ("graceperiod", "supervisor.shutdown"),
    ("minreplicas maxreplicas spec.metrics spec.behavior requests.cpu", "autoscaler. replicas"),
    ("spec.replicas", "replicas"),
    ("limits.cpu", "cpu_limit"),
    ("limits.memory requests.memory", "memory."),
    ("outlier", "outlier. balancing.panic"),
    ("connectionpool circuitbreaker", "connect bulkhead. retry_budget."),
    ("healthcheck", "active_check. outlier."),
    ("balanc least_conn", "balancing."),
    ("timeout retry retries next_upstream", "timeout deadline retry connect_timeout"),
    ("worker thread concurrency", "workers queue"),
    ("appprotocol", "protocol"),
    ("server", "replicas active_check. passive_check. connections."),
];

/// Like [`TOPICS`], for what the imports of earlier releases did not read. All rows count.
const LATER_TOPICS: [(&str, &str); 8] = [
    ("affinity hostport hostnetwork", "deployment.anti_affinity"),
    ("topologyspread", "deployment.node_skew deployment.zone_skew"),
    ("spec.maxunavailable spec.minavailable spec.selector", "deployment.budget"),
    ("minreadyseconds", "deployment.min_ready"),
    ("updatestrategy podmanagement", "deployment.partition deployment.ordered"),
    ("publishnotready", "probes.publish_not_ready"),
    (
        "probe.exec probe.termination",
        "probes.liveness_asks probes.readiness_asks probes.liveness_grace",
    ),
    ("replicas spec.behavior", "autoscaler.min autoscaler.up_rate autoscaler.down_rate"),
];

/// These say where requests and probes go, and the model cannot tell whether anything answers there.
const TARGETS: [&str; 7] = [
    ".match[",
    ".matches[",
    ".subset",
    "Probe.exec",
    "Probe.grpc",
    "Probe.httpGet",
    "Probe.tcpSocket",
];

/// The lines that an export adds to a proxy's file beside a setting, by the beginning of its key.
const COMPANIONS: [(&str, &str); 3] = [
    ("active_check.", "option httpchk GET /|http-check expect status 200-499|path: /"),
    ("retry", "http-request wait-for-body time 60s|- 500|- 502|- 503|- 504"),
    ("", "- name: \":method\"|exact: GET|exact: HEAD"),
];

/// A field that is new, has another value, or is gone.
pub(super) struct Difference<'a> {
    /// The version that has the field.
    lock: &'a Lock,
    object: &'a Object,
    field: &'a Field,
    place: Place,
}

impl Difference<'_> {
    fn has_topic_of(&self, edit: &Edit) -> bool {
        // The names of containers say nothing.
        let path = self.field.path.to_lowercase();
        let inner = path.split_once("containers[").and_then(|(_, rest)| rest.split_once(']'));
        let path = inner.map_or(path.as_str(), |(_, rest)| rest);
        let row = TOPICS.iter().find(|(parts, _)| parts.split(' ').any(|it| path.contains(it)));
        row.is_some_and(|(_, keys)| keys.split(' ').any(|it| edit.key.starts_with(it)))
            || later_topic(edit).is_some_and(|parts| self.has_part(parts))
    }

    fn has_part(&self, parts: &str) -> bool {
        let path = self.field.path.to_lowercase();
        parts.split(' ').any(|part| path.contains(part))
    }

    /// Whether a new line of a proxy's file only opens a block, is a companion of an edit, or
    /// belongs to the copy of one of Envoy's routes.
    fn is_scaffold(&self, old: &Lock, edits: &[Edit]) -> bool {
        let Difference { object, field, .. } = self;
        let is = |line: &str| old.format.digest(line) == field.digest;
        let key = &field.path;
        let openers = [
            format!("{key}:"),
            format!("- {key}:"),
            format!("\"{key}\": {{"),
            format!("\"{key}\": ["),
        ];
        let mut known = old
            .objects
            .iter()
            .filter(|earlier| earlier.name == object.name)
            .flat_map(|earlier| &earlier.fields);
        let is_copied = object.name == System::Envoy.name()
            && edits.iter().any(|edit| edit.topic() == "route")
            && (key == "retry_on" || known.any(|earlier| earlier.digest == field.digest));
        let mut companions =
            COMPANIONS.iter().filter(|(key, _)| edits.iter().any(|edit| edit.key.starts_with(key)));
        object.is_file()
            && (is_copied
                || openers.iter().any(|opener| is(opener))
                || companions.any(|(_, lines)| lines.split('|').any(is)))
    }

    /// Whether an edit is of this object and topic. `sources` are the differences at its place.
    fn is_explained_by(&self, edit: &Edit, sources: &[&Difference<'_>]) -> bool {
        let Difference { lock, object, field, .. } = self;
        // In flow style, other fields share the line of a setting.
        let is_alone =
            || object.fields.iter().filter(|other| other.line == field.line).count() == 1;
        if (object.is_file() || field.path.contains("annotations"))
            && lock.place(&edit.scope, &edit.key) == Some(object.place_of(field))
            && is_alone()
        {
            return true;
        }
        let own = || sources.iter().filter(|source| source.object.name == object.name);
        // Several workloads and an autoscaler make up one service.
        let may_share = sources.is_empty() || matches!(edit.scope, Scope::Service(_));
        let is_of_object = own().next().is_some()
            || (may_share && edit.service().is_some_and(|name| object.is_about(name)));
        is_of_object
            && self.has_topic_of(edit)
            && (field.is_modelled
                || block_of(&edit.key).is_some_and(|block| field.path.contains(block))
                || (own().any(|source| source.field.path == field.path) && is_alone()))
    }
}

pub(super) fn differences<'a>(old: &'a Lock, new: &'a Lock) -> Vec<Difference<'a>> {
    let fields = |lock: &'a Lock| {
        lock.objects.iter().flat_map(|it| it.fields.iter().map(move |field| (it, field)))
    };
    let key = |(object, field): (&'a Object, &'a Field)| (&object.name, &field.path, field.digest);
    let only_in = |one, other| {
        let mut left = BTreeMap::new();
        fields(other).for_each(|it| *left.entry(key(it)).or_insert(0) += 1);
        fields(one).filter(move |it| {
            *left.entry(key(*it)).and_modify(|count| *count -= 1).or_insert(-1) < 0
        })
    };
    let added = only_in(new, old).map(|(object, field)| Difference {
        lock: new,
        object,
        field,
        place: object.place_of(field),
    });
    let present = BTreeMap::from_iter(new.objects.iter().map(|it| (&it.name, &it.place)));
    let removed = only_in(old, new).map(|(object, field)| {
        let place =
            present.get(&object.name).map_or_else(|| object.place_of(field), |it| (*it).clone());
        Difference { lock: old, object, field, place }
    });
    added.chain(removed).collect()
}

fn later_topic(edit: &Edit) -> Option<&'static str> {
    let row =
        LATER_TOPICS.iter().find(|(_, keys)| keys.split(' ').any(|key| edit.key.starts_with(key)));
    row.map(|(parts, _)| *parts)
}

/// Whether the files have changed for an edit, and not only what HMS reads of them.
pub(super) fn has_cause(edit: &Edit, differences: &[Difference<'_>]) -> bool {
    let is_own = |difference: &&Difference<'_>| {
        edit.service().is_none_or(|name| difference.object.is_about(name))
    };
    // The mark of an unknown constraint changes no run; its fields are listed as not modelled.
    edit.key != "deployment.unknown_placement"
        && later_topic(edit).is_none_or(|parts| {
            differences.iter().filter(is_own).any(|difference| difference.has_part(parts))
        })
}

/// The line that states an edit, or else the difference that is most like it.
pub(super) fn locate(edit: &Edit, new: &Lock, differences: &[Difference<'_>]) -> Option<Place> {
    new.place(&edit.scope, &edit.key).or_else(|| {
        let own = differences.iter().filter(|difference| {
            edit.service().is_none_or(|name| difference.object.is_about(name))
        });
        let best = own.rev().max_by_key(|difference| {
            (
                difference.has_topic_of(edit),
                likeness(&edit.key, &difference.field.path),
                difference.field.is_modelled,
            )
        });
        best.map(|difference| difference.place.clone())
            .or_else(|| new.place_near(edit.service()?, &edit.key))
    })
}

/// One remark for each object with differences that no edit accounts for.
pub(super) fn not_modelled(
    locks: [&Lock; 2],
    differences: &[Difference<'_>],
    all_edits: &[Edit],
) -> Vec<Remark> {
    let edits = Vec::from_iter(all_edits.iter().map(|edit| {
        let placed =
            differences.iter().filter(|difference| edit.place.as_ref() == Some(&difference.place));
        (edit, Vec::from_iter(placed.filter(|difference| difference.has_topic_of(edit))))
    }));
    let is_target = |field: &Field| TARGETS.iter().any(|part| field.path.contains(part));
    let (explained, rest): (Vec<_>, Vec<_>) = differences.iter().partition(|difference| {
        !is_target(difference.field)
            && edits.iter().any(|(edit, sources)| difference.is_explained_by(edit, sources))
    });
    let mut left: BTreeMap<&str, BTreeMap<(bool, String), &Place>> = BTreeMap::new();
    for difference @ Difference { lock, object, field, place } in rest {
        // An object that comes or goes with its settings also has to say what they are for.
        let is_address = field.path.ends_with("apiVersion")
            || (field.is_modelled && [".host", "Ref"].iter().any(|part| field.path.contains(part)));
        let is_whole =
            locks.iter().any(|lock| lock.objects.iter().all(|other| other.name != object.name));
        let is_frame = (is_address && !is_target(field) && is_whole)
            || (std::ptr::eq(*lock, locks[1])
                && (is_followed(locks[0], object, field, all_edits)
                    || difference.is_scaffold(locks[0], all_edits)));
        if field.path.is_empty()
            || (is_frame && explained.iter().any(|other| other.object.name == object.name))
        {
            continue;
        }
        let path = field.path.trim_start_matches("spec.template.").trim_start_matches("spec.");
        let path = path.replace("].name", "]").replace("].value", "]");
        // A wrong target can take every pod out of service, so it stands first.
        left.entry(&object.name).or_default().entry((!is_target(field), path)).or_insert(place);
    }
    let remark = |(name, fields): (&str, BTreeMap<(bool, String), &Place>)| {
        let paths = Vec::from_iter(fields.keys().map(|(_, path)| path.as_str())).join(", ");
        Remark {
            text: format!("{name}: the model does not reflect the change of {paths}.")
                .replace(char::is_control, " "),
            place: fields.into_values().next().cloned(),
        }
    };
    left.into_iter().map(remark).collect()
}

/// The block of a manifest for which a setting stands as a whole.
fn block_of(key: &str) -> Option<&'static str> {
    match key {
        "probes.liveness" => Some(".livenessProbe."),
        "probes.readiness" => Some(".readinessProbe."),
        "probes.startup" => Some(".startupProbe."),
        "deployment.pre_stop_seconds" => Some(".preStop."),
        "deployment.budget" => Some("spec.selector"),
        "deployment.anti_affinity" => Some(".podAntiAffinity.required"),
        "deployment.node_skew" | "deployment.zone_skew" => Some(".labelSelector."),
        "deployment.strategy" => Some("spec.strategy."),
        _ => key.starts_with("deployment.max_").then_some("spec.strategy."),
    }
}

/// The first line of a proxy's file that has moved: it may mean something else there.
pub(super) fn moved(locks: [&Lock; 2], differences: &[Difference<'_>]) -> Option<Remark> {
    let changed = BTreeSet::from_iter(differences.iter().map(|difference| difference.field.digest));
    let [old, new] = locks.map(|lock| {
        let files = lock.objects.iter().filter(|object| object.is_file());
        let lines = files.flat_map(|file| file.fields.iter().map(move |line| (file, line)));
        lines.filter(|(_, line)| !changed.contains(&line.digest))
    });
    let (_, (file, line)) = old.zip(new).find(|(old, new)| old.1.digest != new.1.digest)?;
    Some(Remark {
        text: format!("{}: lines have moved, which the model may not reflect.", file.name),
        place: Some(file.place_of(line)),
    })
}

/// The unread files that are new or changed. Their folder may be another checkout.
pub(super) fn unread([old, new]: [&Lock; 2]) -> Option<Remark> {
    let key = |(file, digest): &(String, u64)| {
        (Path::new(file).file_name().map(ToOwned::to_owned), *digest)
    };
    let known = BTreeSet::from_iter(old.unread.iter().map(key));
    let files =
        Vec::from_iter(new.unread.iter().filter(|it| !known.contains(&key(it))).map(|it| &it.0));
    Some(Remark {
        place: Some(Place { file: (*files.first()?).clone(), line: None }),
        text: format!(
            "New or changed, but malformed, unused or in an unknown format: {}.",
            listed(files)
        ),
    })
}
