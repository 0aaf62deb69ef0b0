//! The matches of HTTPRoutes. The most specific one takes a request, wherever it stands.

use hms_machine::sorted::SortedSet;

use super::GROUP;
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::settings::kubernetes::Object;
use crate::settings::routing::{Branch, Condition, Fit, Methods, Narrowed, Paths};

/// The most rules of an HTTPRoute, and matches of a rule, that the API accepts.
pub(super) const RULES_MAX: usize = 16;
const MATCHES_MAX: usize = 64;

pub(super) fn read(rule: Node<'_>) -> Result<Vec<Condition>, BadInput> {
    let owners = rule.list_at(&["backendRefs"])?.into_iter().chain([rule]);
    let mut filters = owners.filter_map(|owner| owner.get("filters")).flat_map(Node::items);
    let is_rewritten = filters.any(|filter| filter.at(&["urlRewrite", "path"]).is_some());
    let condition = |node: Option<Node<'_>>| {
        let text = |path: &[&str]| node?.at(path)?.as_str();
        let count = |key| node.and_then(|node| node.get(key)).map_or(0, |all| all.items().count());
        let path = text(&["path", "value"]).unwrap_or("/");
        let kind = text(&["path", "type"]).unwrap_or("PathPrefix");
        let method = text(&["method"]);
        Condition {
            methods: if method.is_some() { Methods::parse(method) } else { Methods::All },
            paths: match kind {
                "Exact" => Paths::exact(path),
                "PathPrefix" => Paths::below(path),
                // The precedence of a regular expression is left to implementations.
                _ => Paths::Unknown,
            },
            has_more: count("headers") + count("queryParams") > 0,
            is_rewritten,
            precedence: [
                (kind == "Exact").into(),
                path.len(),
                method.is_some().into(),
                count("headers"),
                count("queryParams"),
            ],
        }
    };
    let matches = rule.list_at(&["matches"])?;
    if matches.is_empty() {
        return Ok(vec![condition(None)]);
    }
    Ok(matches.into_iter().map(Some).map(condition).collect())
}

/// Whether one request can meet both HTTPRoutes.
fn compete(one: Node<'_>, other: Node<'_>) -> bool {
    ["parentRefs", "hostnames"].into_iter().all(|key| {
        let [one, other] = [one, other].map(|route| {
            let items = route.at(&["spec", key]).into_iter().flat_map(Node::items);
            SortedSet::from_iter(items.filter_map(|parent_or_host| {
                parent_or_host.get("name").unwrap_or(parent_or_host).as_str()
            }))
        });
        let has_wildcard = one.iter().chain(&other).any(|name| name.starts_with('*'));
        one.is_empty() || other.is_empty() || has_wildcard || !one.is_disjoint(&other)
    })
}

/// Whether a narrowed condition would win requests that `other` gets today.
fn overtakes(old: &Condition, narrowed: &Narrowed, other: &Condition) -> bool {
    let mut new = old.precedence;
    new[2] |= usize::from(narrowed.method.is_some());
    let overlaps = match narrowed.path.as_ref().and_then(|path| path.literal()) {
        Some(path) => {
            new[..2].copy_from_slice(&[1, path.len()]);
            other.paths.fit(narrowed.path.as_ref()) != Fit::Never
        }
        None => other.paths == old.paths,
    };
    let is_between = (old.precedence..=new).contains(&other.precedence);
    overlaps
        && other.methods.fit(narrowed.method.as_deref()) != Fit::Never
        && (is_between || other.paths == Paths::Unknown)
}

/// Why a branch cannot be a rule of its own.
pub(super) fn refusal(
    branch: &Branch<'_>,
    objects: &[Object<'_>],
) -> Result<Option<String>, BadInput> {
    let mut paths = branch.conditions.iter().filter_map(|condition| condition.path.as_ref());
    if paths.any(|path| path.literal().is_none()) || branch.conditions.len() > MATCHES_MAX {
        let reason = "an HTTPRoute has no portable match for these paths; add a rule by hand";
        return Ok(Some(reason.to_owned()));
    }
    let rule = branch.rule;
    let routes = || objects.iter().filter(|object| object.is(GROUP, "HTTPRoute"));
    let has_rule = |route: &&Object<'_>| {
        route.file == rule.file
            && route.node.at(&["spec", "rules"]).map(Node::id) == Some(rule.list)
    };
    let Some(own) = routes().find(has_rule) else { return Ok(None) };
    for route in routes().filter(|route| compete(own.node, route.node)) {
        for other in route.node.list_at(&["spec", "rules"])? {
            let loses = |other: &Condition| {
                branch
                    .conditions
                    .iter()
                    .any(|narrowed| overtakes(&rule.conditions[narrowed.index], narrowed, other))
            };
            if (route.file, other.id()) != (rule.file, rule.id) && read(other)?.iter().any(loses) {
                return Ok(Some(format!(
                    "a rule for the operation would take requests from the rule at {}; split both \
                     by hand",
                    other.place()
                )));
            }
        }
    }
    Ok(None)
}

/// Adds the rule of a branch.
pub(super) fn copy(document: &mut Document, branch: &Branch<'_>) -> Id {
    let copy = branch.copy(document, "matches", |document, condition, narrowed| {
        if let Some(method) = &narrowed.method {
            document.set(condition, &["method"], method.as_str());
        }
        if let Some(path) = narrowed.path.as_ref().and_then(|path| path.literal()) {
            let exact = Data::map([("type", "Exact".into()), ("value", path.into())]);
            document.set(condition, &["path"], exact);
        }
    });
    // The names of rules must differ.
    document.remove(copy, &["name"]);
    copy
}
