//! All that a review knows of the locks of earlier releases. They have read less of the same files,
//! and what is read only today must not look like a change. How each [`Format`] makes its digests
//! stands with the lock.

use hms_interop::settings::{self, Listing};
use hms_interop::source::Source;
use hms_settings::System;
use hms_trial::settings::Scope;

use super::differences::{Difference, later_topic, moved};
use super::edits::Edit;
use super::result::Remark;
use crate::import::lock::{Format, Lock, Object};

/// The beginnings of keys, each with the directive that sets it. The first that fits counts.
const NGINX_DIRECTIVES: [(&str, &str); 5] = [
    ("timeout", "proxy_read_timeout"),
    ("retry.within", "proxy_next_upstream_timeout"),
    ("connect_timeout", "proxy_connect_timeout"),
    ("retry.attempts", "proxy_next_upstream_tries"),
    ("retry.", "proxy_next_upstream"),
];

/// Adds what a stored lock lacks.
pub(super) fn complete(lock: &mut Lock) {
    // The manual of those releases asked kubectl for `all`.
    let objects = || lock.objects.iter().filter(|object| !object.is_file());
    let printed = objects().filter(|object| object.is_of_cluster).count();
    if lock.listing.is_none() && 2 * printed > objects().count() {
        let kinds = objects().map(Object::identity).map(|(kind, namespace, _)| (kind, namespace));
        lock.listing = Some(Listing::with_all(kinds));
    }
}

/// Whether a file is a snippet of nginx that the import has not read, so that its lines would look new.
pub(super) fn is_unread_snippet(lock: &Lock, file: &Source) -> bool {
    lock.has_unread(file) && settings::is_nginx_snippet(file)
}

/// Says what the readers of a stored lock can find out.
pub(super) fn warnings(lock: &Lock) -> Vec<Remark> {
    let mut exposed = Vec::new();
    match lock.format {
        Format::Short => exposed.push("a short secret, and the review can miss a change"),
        Format::WithoutSecrets => {
            if lock.fields().any(|(object, field)| field.is_private && !object.is_of_cluster) {
                exposed.push("a password in a command or a variable");
            }
        }
        Format::WithoutCommands => {}
    }
    if lock.fields().any(|(object, field)| !object.is_of_cluster && field.path == "metadata.uid") {
        exposed.push("the cluster's variables, and the cluster's defaults look like changes");
    }

    let warning = |what| Remark {
        text: format!(
            "The lock is from an earlier version: its readers can test guesses of {what}. Import again."
        ),
        place: None,
    };
    exposed.into_iter().map(warning).collect()
}

/// Whether an edit comes from a change of the files. It may instead come from an unchanged field
/// that the release which wrote the lock did not read.
pub(super) fn has_cause(edit: &Edit, differences: &[Difference<'_>]) -> bool {
    let is_of_service = |difference: &&Difference<'_>| {
        edit.service().is_none_or(|name| difference.object.is_about(name))
    };
    // The mark of an unknown constraint changes no run; its fields are listed as not modelled.
    edit.key != "deployment.unknown_placement"
        && later_topic(edit).is_none_or(|topic| {
            differences
                .iter()
                .filter(is_of_service)
                .any(|difference| topic.has_path(&difference.field.path))
        })
}

/// Whether an edit only comes from an unchanged line of a proxy, of which the release that wrote
/// the `old` lock made nothing or something else.
pub(super) fn is_of_unread_line(
    edit: &Edit,
    [old, new]: [&Lock; 2],
    differences: &[Difference<'_>],
) -> bool {
    let place = new.place(&edit.scope, &edit.key);
    let has_changed = match edit.key.as_str() {
        "retry.within" | "connections.abort_on_close" => {
            differences.iter().any(|difference| Some(&difference.place) == place.as_ref())
        }
        // It gave all servers the limit of the first.
        "connections.enabled" | "connections.per_replica" => {
            differences.iter().any(|difference| difference.field.path.contains("server"))
        }
        _ => true,
    };
    let is_of_proxy =
        [System::Haproxy, System::Nginx].iter().any(|proxy| old.has_object(proxy.name()));
    is_of_proxy && !old.reads_queues && !has_changed
}

/// Removes the edits that only come from reading a proxy's file more exactly than the release that
/// wrote the lock. Returns a note if there are any.
pub(super) fn drop_rereadings(
    [old, new]: [&Lock; 2],
    differences: &[Difference<'_>],
    edits: &mut Vec<Edit>,
) -> Option<Remark> {
    let is_current = old.reads_nginx_exactly && old.direct_callees.is_some();
    if is_current || edits.iter().any(|edit| edit.topic() == "system") {
        return None;
    }

    let is_direct = |edit: &Edit| {
        let mut callees = new.direct_callees.iter().flatten();
        matches!(edit.scope, Scope::Calls { from: None, operation: None, .. })
            && callees.any(|callee| edit.service() == Some(callee))
            && [old, new].iter().all(|lock| lock.place(&edit.scope, &edit.key).is_none())
    };
    let is_of_old_location = |edit: &Edit| {
        let place = new.place(&edit.scope, &edit.key);
        let is_cause = |difference: &Difference<'_>| match &place {
            _ if difference.object.name != System::Nginx.name() => difference.has_topic_of(edit),
            Some(place) => difference.place == *place,
            None => difference.field.path == "location",
        };
        matches!(edit.scope, Scope::Calls { operation: Some(_), .. })
            && new.has_object(System::Nginx.name())
            && !differences.iter().any(is_cause)
    };

    // A changed timeout or retry of nginx changes no other setting.
    let changed_names: Option<Vec<_>> =
        differences.iter().map(|difference| nginx_directive(difference)).collect();
    let changed_names =
        changed_names.filter(|_| !old.hides_values() && moved([old, new], differences).is_none());
    let is_of_other_line = |edit: &Edit| {
        let own = NGINX_DIRECTIVES.iter().find(|(key, _)| edit.key.starts_with(key));
        // A line may have several directives.
        let mut places =
            [old, new].into_iter().filter_map(|lock| lock.place(&edit.scope, &edit.key));
        changed_names
            .as_ref()
            .is_some_and(|names| own.is_none_or(|(_, name)| !names.contains(name)))
            && !places.any(|place| {
                differences.iter().any(|line| line.object.place_of(line.field) == place)
            })
    };

    let count = edits.len();
    edits.retain(|edit| !is_of_other_line(edit));
    if old.direct_callees.is_none() {
        edits.retain(|edit| !is_direct(edit) && !is_of_old_location(edit));
    }
    let text = "The model is from an earlier version, which gave a proxy's settings to calls that \
        do not get them. Import the unchanged files again.";
    (edits.len() < count).then(|| Remark { text: text.to_owned(), place: None })
}

/// The one of [`NGINX_DIRECTIVES`] that differs.
fn nginx_directive(difference: &Difference<'_>) -> Option<&'static str> {
    let Difference { object, field, .. } = difference;
    let mut names = NGINX_DIRECTIVES.iter().map(|(_, name)| *name);
    names.find(|name| object.name == System::Nginx.name() && field.path == *name)
}
