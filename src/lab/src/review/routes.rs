//! Recognizes the routes that only give some requests of another route their own timeout or
//! retries. An export writes such copies, and they send no request anywhere else.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::edits::Edit;
use crate::import::lock::{Field, Format, Lock, Object};

/// The lists of routes in a VirtualService and in an HTTPRoute.
const LISTS: [&str; 2] = ["spec.http[", "spec.rules["];
/// The beginnings of the keys that the model reads from a route.
const POLICY: [&str; 2] = [".timeout", ".retr"];
/// The conditions by which the model tells requests apart.
const CONDITIONS: [&str; 4] = [".method", ".uri", ".path", ".sourceLabels"];
/// In the path of a copy, it follows the position of the original.
const COPY: &str = ", copy ";

/// Keys with the digests of their values.
type Values = SortedSet<(String, u64)>;

#[derive(Default)]
struct Route {
    conditions: Values,
    /// Destinations, rewrites and so on.
    actions: Values,
}

/// The list of a field, the position of its route, and its path within that.
fn split(field: &Field) -> Option<(&'static str, usize, &str)> {
    let list = LISTS.into_iter().find(|list| field.path.starts_with(list))?;
    let (position, rest) = field.path[list.len()..].split_once(']')?;
    Some((list, position.parse().ok()?, rest))
}

/// Whether the first route takes some requests of a later one and does the same with them.
fn is_copy(routes: &[&Route]) -> bool {
    let [route, later @ ..] = routes else { return false };
    let is_path = |key: &str| key.starts_with(".uri") || key.starts_with(".path");
    let has_path = route.conditions.iter().any(|(key, _)| is_path(key));
    let is_known = |key: &str| CONDITIONS.iter().any(|known| key.starts_with(known));
    // The lock has only digests, so a path may be narrower than another.
    let covers = |other: &Route| {
        other.conditions.difference(&route.conditions).all(|(key, _)| has_path && is_path(key))
            && route.conditions.difference(&other.conditions).all(|(key, _)| is_known(key))
    };
    let mut alike = later.iter().copied().take_while(|other| other.actions == route.actions);
    !route.conditions.is_empty() && alike.any(covers)
}

/// Numbers the routes without their copies, so that a new copy moves no other route.
pub(super) fn renumber(lock: &mut Lock) {
    for object in &mut lock.objects {
        let mut routes: SortedMap<usize, Route> = SortedMap::new();
        for field in &object.fields {
            let Some((_, position, rest)) = split(field) else { continue };
            let route = routes.entry(position).or_default();
            if let Some((_, key)) = rest.split_once(']').filter(|_| rest.starts_with(".match")) {
                route.conditions.insert((key.to_owned(), field.digest));
            } else if !is_policy(rest) && !rest.starts_with(".name") {
                route.actions.insert((rest.to_owned(), field.digest));
            }
        }
        let in_order = Vec::from_iter(routes.values());
        let mut labels = SortedMap::new();
        let mut originals = 0;
        for (at, (position, route)) in routes.iter().enumerate() {
            if is_copy(&in_order[at..]) {
                let name = Format::Short.digest(&format!("{:?}", route.conditions));
                labels.insert(*position, format!("{originals}{COPY}{name:04x}"));
            } else {
                labels.insert(*position, originals.to_string());
                originals += 1;
            }
        }
        for field in &mut object.fields {
            if let Some((list, position, rest)) = split(field) {
                field.path = format!("{list}{}]{rest}", labels[&position]);
            }
        }
    }
}

/// The path of a field up to the end of its route, if that route is a copy.
fn copied_route(field: &Field) -> Option<&str> {
    let (route, _) = field.path.split_once(']')?;
    route.contains(COPY).then_some(route)
}

/// Whether a field of the new files belongs to a copy that the model follows: one whose policy has
/// led to an edit, or is that of a route of the old files.
pub(super) fn is_followed(old: &Lock, object: &Object, field: &Field, edits: &[Edit]) -> bool {
    let Some(route) = copied_route(field) else { return false };
    let is_in_copy = |field: &&Field| copied_route(field) == Some(route);
    let copy = Vec::from_iter(object.fields.iter().filter(is_in_copy));
    let is_edited =
        |field: &&Field| edits.iter().any(|edit| edit.place == Some(object.place_of(field)));
    let known = Values::from_iter(old.fields_of(&object.name).filter_map(policy_value));
    copy.iter().any(is_edited)
        || copy.into_iter().filter_map(policy_value).all(|value| known.contains(&value))
}

fn is_policy(key: &str) -> bool {
    POLICY.iter().any(|prefix| key.starts_with(prefix))
}

/// The key within its route and the digest of a field that sets a timeout or retries.
fn policy_value(field: &Field) -> Option<(String, u64)> {
    let (_, key) = field.path.split_once(']')?;
    is_policy(key).then(|| (key.to_owned(), field.digest))
}
