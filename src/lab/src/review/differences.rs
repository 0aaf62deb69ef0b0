//! The fields in which two versions of the files differ, and those of them that no edit explains.

use std::path::Path;

use hms_interop::settings;
use hms_interop::source::Place;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::System;
use hms_trial::settings::Scope;

use super::edits::Edit;
use super::result::{Remark, listed};
use super::routes::is_followed;
use crate::import::files::read_source;
use crate::import::lock::{Field, Lock, Object, likeness};

/// Links fields of the user's files to the keys of the model that they can change.
pub(super) struct Topic {
    /// A field belongs to the topic if its path, in lower case, contains one of these.
    path_parts: &'static [&'static str],
    /// A key belongs to the topic if it begins with one of these.
    key_prefixes: &'static [&'static str],
}

impl Topic {
    pub(super) fn has_path(&self, path: &str) -> bool {
        let path = path.to_lowercase();
        self.path_parts.iter().any(|part| path.contains(part))
    }

    fn has_key(&self, key: &str) -> bool {
        self.key_prefixes.iter().any(|prefix| key.starts_with(prefix))
    }
}

/// A field belongs only to the first of these topics that has its path.
const TOPICS: [Topic; 17] = [
    Topic { path_parts: &["livenessprobe"], key_prefixes: &["probes.liveness"] },
    Topic { path_parts: &["readinessprobe"], key_prefixes: &["probes.readiness"] },
    Topic { path_parts: &["startupprobe"], key_prefixes: &["probes.startup"] },
    Topic {
        path_parts: &["spec.strategy", "prestop", "tolerations"],
        key_prefixes: &["deployment."],
    },
    Topic { path_parts: &["graceperiod"], key_prefixes: &["supervisor.shutdown"] },
    Topic {
        path_parts: &[
            "minreplicas",
            "maxreplicas",
            "spec.metrics",
            "spec.behavior",
            "requests.cpu",
        ],
        key_prefixes: &["autoscaler.", "replicas"],
    },
    Topic { path_parts: &["spec.replicas"], key_prefixes: &["replicas"] },
    Topic { path_parts: &["limits.cpu"], key_prefixes: &["cpu_limit"] },
    Topic { path_parts: &["limits.memory", "requests.memory"], key_prefixes: &["memory."] },
    Topic { path_parts: &["outlier"], key_prefixes: &["outlier.", "balancing.panic"] },
    Topic {
        path_parts: &["connectionpool", "circuitbreaker"],
        key_prefixes: &["connect", "bulkhead.", "retry_budget."],
    },
    Topic { path_parts: &["healthcheck"], key_prefixes: &["active_check.", "outlier."] },
    Topic { path_parts: &["balanc", "least_conn"], key_prefixes: &["balancing."] },
    Topic {
        path_parts: &["timeout", "retry", "retries", "next_upstream"],
        key_prefixes: &["timeout", "deadline", "retry", "connect_timeout"],
    },
    Topic { path_parts: &["worker", "thread", "concurrency"], key_prefixes: &["workers", "queue"] },
    Topic { path_parts: &["appprotocol"], key_prefixes: &["protocol"] },
    Topic {
        path_parts: &["server"],
        key_prefixes: &["replicas", "active_check.", "passive_check.", "connections."],
    },
];

/// Topics that not every lock has read. A field can belong to several.
const LATER_TOPICS: [Topic; 8] = [
    Topic {
        path_parts: &["affinity", "hostport", "hostnetwork"],
        key_prefixes: &["deployment.anti_affinity"],
    },
    Topic {
        path_parts: &["topologyspread"],
        key_prefixes: &["deployment.node_skew", "deployment.zone_skew"],
    },
    Topic {
        path_parts: &["spec.maxunavailable", "spec.minavailable", "spec.selector"],
        key_prefixes: &["deployment.budget"],
    },
    Topic { path_parts: &["minreadyseconds"], key_prefixes: &["deployment.min_ready"] },
    Topic {
        path_parts: &["updatestrategy", "podmanagement"],
        key_prefixes: &["deployment.partition", "deployment.ordered"],
    },
    Topic { path_parts: &["publishnotready"], key_prefixes: &["probes.publish_not_ready"] },
    Topic {
        path_parts: &["probe.exec", "probe.termination"],
        key_prefixes: &["probes.liveness_asks", "probes.readiness_asks", "probes.liveness_grace"],
    },
    Topic {
        path_parts: &["replicas", "spec.behavior"],
        key_prefixes: &["autoscaler.min", "autoscaler.up_rate", "autoscaler.down_rate"],
    },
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

/// Lines that an export adds to a proxy's file beside a setting.
struct Companion {
    key_prefix: &'static str,
    lines: &'static [&'static str],
}

const COMPANIONS: [Companion; 4] = [
    Companion {
        key_prefix: "active_check.",
        lines: &["option httpchk GET /", "http-check expect status 200-499", "path: /"],
    },
    Companion { key_prefix: "retry", lines: &["- 500", "- 502", "- 503", "- 504"] },
    // The model simulates any `option redispatch` as this one, so it may give no edit of its own.
    Companion { key_prefix: "retry", lines: &["option redispatch 1"] },
    Companion { key_prefix: "", lines: &["- name: \":method\"", "exact: GET", "exact: HEAD"] },
];

/// A field that is new, has another value, or is gone.
pub(super) struct Difference<'a> {
    /// The version that has the field.
    lock: &'a Lock,
    pub(super) object: &'a Object,
    pub(super) field: &'a Field,
    pub(super) place: Place,
}

impl Difference<'_> {
    /// Whether this version of the files has the field.
    pub(super) fn is_in(&self, lock: &Lock) -> bool {
        std::ptr::eq(self.lock, lock)
    }

    pub(super) fn is_followed_line(&self) -> bool {
        self.field.line.is_some_and(|line| self.object.followed_lines.contains(&line))
    }

    /// Whether it is a further location that may handle requests in another way. A setting in the
    /// same line does not account for that.
    fn is_unknown_location(&self, [old, new]: [&Lock; 2]) -> bool {
        let count =
            |lock: &Lock| lock.fields().filter(|(_, field)| field.path == "location").count();
        self.field.path == "location"
            && self.is_in(new)
            && !self.is_followed_line()
            && count(new) > count(old)
    }

    pub(super) fn has_topic_of(&self, edit: &Edit) -> bool {
        // Skip the name of the container: one called `server` or `worker` would match a topic.
        let path = self.field.path.to_lowercase();
        let inner = path.split_once("containers[").and_then(|(_, rest)| rest.split_once(']'));
        let path = inner.map_or(path.as_str(), |(_, rest)| rest);
        let topic = TOPICS.iter().find(|topic| topic.has_path(path));
        topic.is_some_and(|topic| topic.has_key(&edit.key))
            || later_topic(edit).is_some_and(|topic| topic.has_path(&self.field.path))
    }

    /// Whether a new line of a proxy's file only opens a block, is a companion of an edit, or
    /// belongs to the copy of one of Envoy's routes.
    fn is_scaffold(&self, old: &Lock, edits: &[Edit]) -> bool {
        let Difference { object, field, .. } = self;
        let is_line = |line: &str| old.format.digest_of_line(line) == field.digest;
        let key = &field.path;
        let openers = [
            format!("{key}:"),
            format!("- {key}:"),
            format!("\"{key}\": {{"),
            format!("\"{key}\": ["),
        ];
        let is_copied = object.name == System::Envoy.name()
            && edits.iter().any(|edit| edit.topic() == "route")
            && (key == "retry_on"
                || old.fields_of(&object.name).any(|earlier| earlier.digest == field.digest));
        let mut companions = COMPANIONS.iter().filter(|companion| {
            edits.iter().any(|edit| edit.key.starts_with(companion.key_prefix))
        });
        object.is_file()
            && (is_copied
                || openers.iter().any(|opener| is_line(opener))
                || companions.any(|companion| companion.lines.iter().copied().any(is_line)))
    }

    /// Whether the field only accompanies settings, such as the host of a new DestinationRule. It
    /// needs no remark if an edit explains another field of its object.
    fn is_boilerplate(&self, [old, new]: [&Lock; 2], edits: &[Edit]) -> bool {
        let Difference { object, field, .. } = *self;
        let is_address = field.path.ends_with("apiVersion")
            || (field.is_modelled && [".host", "Ref"].iter().any(|part| field.path.contains(part)));
        let is_object_in_both = old.has_object(&object.name) && new.has_object(&object.name);
        if (is_address && !is_target(field) && !is_object_in_both) || self.is_followed_line() {
            return true;
        }
        let mut extended = new.coverage.without_settings.values();
        if self.is_in(old) && extended.any(|line| old.format.digest_of_line(line) == field.digest) {
            return true;
        }
        self.is_in(new) && (is_followed(old, object, field, edits) || self.is_scaffold(old, edits))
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
        let sources_in_object =
            || sources.iter().filter(|source| source.object.name == object.name);
        // Several workloads and an autoscaler make up one service.
        let may_share = sources.is_empty() || matches!(edit.scope, Scope::Service(_));
        let is_of_object = sources_in_object().next().is_some()
            || (may_share && edit.service().is_some_and(|name| object.is_about(name)));
        is_of_object
            && self.has_topic_of(edit)
            && (field.is_modelled
                || block_of(&edit.key).is_some_and(|block| field.path.contains(block))
                || (sources_in_object().any(|source| source.field.path == field.path)
                    && is_alone()))
    }
}

/// The added fields, then the removed ones. A field with a new value is among both.
pub(super) fn differences<'a>(old: &'a Lock, new: &'a Lock) -> Vec<Difference<'a>> {
    let mut differences = Vec::new();
    for (object, field) in fields_only_in(new, old) {
        differences.push(Difference { lock: new, object, field, place: object.place_of(field) });
    }
    // A removed field has no line in the new files, so it is reported at its object.
    let new_places =
        SortedMap::from_iter(new.objects.iter().map(|object| (&object.name, &object.place)));
    for (object, field) in fields_only_in(old, new) {
        let place = match new_places.get(&object.name) {
            Some(&place) => place.clone(),
            None => object.place_of(field),
        };
        differences.push(Difference { lock: old, object, field, place });
    }
    differences
}

/// The fields of `lock` that `other` lacks. Lines can repeat, so each is matched only once, and
/// first with a line under the same heading.
fn fields_only_in<'a>(lock: &'a Lock, other: &Lock) -> Vec<(&'a Object, &'a Field)> {
    let mut unmatched: SortedMap<_, Vec<u64>> = SortedMap::new();
    for (object, field, heading) in with_headings(other) {
        unmatched.entry((&object.name, &field.path, field.digest)).or_default().push(heading);
    }
    let mut fields = with_headings(lock);
    for needs_heading in [true, false] {
        fields.retain(|&(object, field, heading)| {
            let headings = unmatched.entry((&object.name, &field.path, field.digest)).or_default();
            let position = headings.iter().position(|other| !needs_heading || *other == heading);
            position.map(|at| headings.remove(at)).is_none()
        });
    }
    fields.into_iter().map(|(object, field, _)| (object, field)).collect()
}

/// Every field, with the digest of the last line that began a section of a proxy.
fn with_headings(lock: &Lock) -> Vec<(&Object, &Field, u64)> {
    const HEADINGS: [&str; 5] = ["backend", "frontend", "listen", "location", "upstream"];
    let mut fields = Vec::new();
    let mut heading = 0;
    for (object, field) in lock.fields() {
        if HEADINGS.contains(&field.path.as_str()) {
            heading = field.digest;
        }
        fields.push((object, field, heading));
    }
    fields
}

pub(super) fn later_topic(edit: &Edit) -> Option<&'static Topic> {
    LATER_TOPICS.iter().find(|topic| topic.has_key(&edit.key))
}

fn is_target(field: &Field) -> bool {
    TARGETS.iter().any(|part| field.path.contains(part))
}

/// The line that states an edit, or else the difference that is most like it.
pub(super) fn locate(edit: &Edit, new: &Lock, differences: &[Difference<'_>]) -> Option<Place> {
    new.place(&edit.scope, &edit.key).or_else(|| {
        let of_service = differences.iter().filter(|difference| {
            edit.service().is_none_or(|name| difference.object.is_about(name))
        });
        let best = of_service.rev().max_by_key(|difference| {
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
    let (explained, rest): (Vec<_>, Vec<_>) = differences.iter().partition(|difference| {
        !is_target(difference.field)
            && !difference.is_unknown_location(locks)
            && edits.iter().any(|(edit, sources)| difference.is_explained_by(edit, sources))
    });
    let mut unexplained: SortedMap<&str, SortedMap<(bool, String), &Place>> = SortedMap::new();
    for difference in rest {
        let Difference { object, field, place, .. } = difference;
        if field.path.is_empty()
            || (difference.is_boilerplate(locks, all_edits)
                && explained.iter().any(|other| other.object.name == object.name))
        {
            continue;
        }
        let path = field.path.trim_start_matches("spec.template.").trim_start_matches("spec.");
        let path = path.replace("].name", "]").replace("].value", "]");
        // A wrong target can take every pod out of service, so it stands first.
        unexplained
            .entry(&object.name)
            .or_default()
            .entry((!is_target(field), path))
            .or_insert(place);
    }
    let remark = |(name, fields): (&str, SortedMap<(bool, String), &Place>)| {
        let paths = Vec::from_iter(fields.keys().map(|(_, path)| path.as_str())).join(", ");
        Remark {
            text: format!("{name}: the model does not reflect the change of {paths}.")
                .replace(char::is_control, " "),
            place: fields.into_values().next().cloned(),
        }
    };
    unexplained.into_iter().map(remark).collect()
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
    let changed =
        SortedSet::from_iter(differences.iter().map(|difference| difference.field.digest));
    let [old, new] = locks.map(|lock| {
        let files = lock.objects.iter().filter(|object| object.is_file());
        let lines = files.flat_map(|file| file.fields.iter().map(move |line| (file, line)));
        lines.filter(|(_, line)| !changed.contains(&line.digest))
    });
    let (_, (file, line)) = old.zip(new).find(|((_, old), (_, new))| old.digest != new.digest)?;
    Some(Remark {
        text: format!("{}: lines have moved, which the model may not reflect.", file.name),
        place: Some(file.place_of(line)),
    })
}

/// The unread files that are new or changed, and each broken one with its line. Their folder may be
/// another checkout.
pub(super) fn unread([old, new]: [&Lock; 2]) -> Vec<Remark> {
    let key = |(file, digest): &(String, u64)| {
        (Path::new(file).file_name().map(ToOwned::to_owned), *digest)
    };
    let known = SortedSet::from_iter(old.unread.iter().map(key));

    let mut remarks = Vec::new();
    let mut others = Vec::new();
    for (name, _) in new.unread.iter().filter(|file| !known.contains(&key(file))) {
        match read_source(Path::new(name)).ok().and_then(|source| settings::read(&[source]).err()) {
            Some(error) => remarks.push(Remark {
                text: format!("{name} cannot be read: {}. Fix: {}.", error.cause, error.fix)
                    .replace(char::is_control, " "),
                place: Some(error.place),
            }),
            None => others.push(name),
        }
    }
    if let Some(&first) = others.first() {
        remarks.push(Remark {
            place: Some(Place { file: first.clone(), line: None }),
            text: format!(
                "New or changed, but unused or in an unknown format: {}.",
                listed(others)
            ),
        });
    }
    remarks
}
