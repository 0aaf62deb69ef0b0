//! The methods and paths in the matches of Envoy's routes.

use super::list;
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::settings::routing::{Condition, Dialect, Methods, Narrowed, Paths, Rule, lookup};

const PATH_KEYS: [&str; 4] = ["prefix", "path", "path_separated_prefix", "safe_regex"];

fn text<'a>(node: Node<'a>, path: &[&str]) -> Option<&'a str> {
    lookup(node, path).ok()??.as_str()
}

pub(super) fn read(route: Node<'_>, action: Node<'_>) -> Result<Condition, BadInput> {
    let mut condition = Condition::default();
    for key in ["prefix_rewrite", "regex_rewrite", "path_rewrite_policy", "path_rewrite"] {
        condition.is_rewritten |= lookup(action, &[key])?.is_some();
    }
    let Some(node) = route.get("match") else { return Ok(condition) };
    condition.paths = (text(node, &["prefix"]).map(Paths::prefix))
        .or(text(node, &["path"]).map(Paths::exact))
        .or(text(node, &["path_separated_prefix"]).map(Paths::below))
        .or(text(node, &["safe_regex", "regex"]).map(Paths::regex))
        .unwrap_or(Paths::Unknown);
    let mut understood = 0;
    for key in PATH_KEYS.into_iter().chain(["headers", "grpc", "case_sensitive"]) {
        understood += usize::from(lookup(node, &[key])?.is_some());
    }
    condition.has_more = node.entries().count() > understood;
    for header in list(node, &["headers"])? {
        let is_inverted = lookup(header, &["invert_match"])?.map_or(Ok(false), Node::switch)?;
        if text(header, &["name"]) != Some(":method") || is_inverted {
            condition.has_more = true;
            continue;
        }
        let forms: [&[&str]; 4] = [
            &["string_match", "exact"],
            &["string_match", "safe_regex", "regex"],
            &["exact_match"],
            &["safe_regex_match", "regex"],
        ];
        condition.methods = Methods::parse(forms.into_iter().find_map(|form| text(header, form)));
    }
    Ok(condition)
}

/// Whether Envoy would reject the regular expression of a path. It allows 100 instructions of RE2:
/// one for each byte, and about ten for each variable.
pub(super) fn is_too_long(narrowed: &Narrowed) -> bool {
    let regex =
        narrowed.path.as_ref().filter(|path| path.literal().is_none()).map(|path| path.regex());
    regex.is_some_and(|regex| regex.len() + 6 * regex.matches('[').count() > 94)
}

/// Puts a copy with a narrower match before a route, and returns its action.
pub(super) fn copy(
    document: &mut Document,
    dialect: Dialect,
    rule: &Rule,
    narrowed: &Narrowed,
) -> Result<Option<Id>, BadInput> {
    let routes = document.node(rule.list).get("routes");
    let is_own = |route: &Node<'_>| route.get("route").map(Node::id) == Some(rule.id);
    let Some((routes, route)) = routes.and_then(|all| Some((all, all.items().find(is_own)?)))
    else {
        return Ok(None);
    };
    let headers = Vec::from_iter(list(route, &["match", "headers"])?.into_iter().map(Node::data));
    let copy = document.insert_before(routes.id(), route.id(), route.data());
    if let Some(path) = &narrowed.path {
        PATH_KEYS.into_iter().for_each(|key| dialect.remove(document, copy, &["match", key]));
        match path.literal() {
            Some(path) => dialect.set(document, copy, &["match", "path"], path),
            None => dialect.set(document, copy, &["match", "safe_regex", "regex"], path.regex()),
        };
    }
    if let Some(method) = &narrowed.method {
        let headers = document.set(copy, &["match", "headers"], Data::List(headers));
        let header = document.insert(headers, usize::MAX, Data::map([("name", ":method".into())]));
        dialect.set(document, header, &["string_match", "exact"], method.as_str());
    }
    Ok(document.node(copy).get("route").map(Node::id))
}
