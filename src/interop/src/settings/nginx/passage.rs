//! Finds the locations through which the requests of an operation reach their upstream.
//!
//! A traced path is the one that the upstream has got, which need not be the one that was requested.
//!
//! Source: the documentation of `proxy_pass`.

use hms_machine::protocol::Wire;
use hms_machine::sorted::SortedSet;

use super::includes;
use super::locations::{Pattern, template_of};
use super::routes::{Route, Routes, is_pass};
use super::services::{Service, has_word, name_of_placeholder};
use super::syntax::Directive;
use crate::settings::paths::{compare, expression_of, typical};

/// The locations of an operation, by their positions among the routes of its service. No other
/// location of the files passes its requests on.
#[derive(Debug, Default)]
pub(super) struct Passage {
    /// Those that take its requests, unless a parameter has a value that a location singles out.
    pub(super) taken: Vec<usize>,
    /// Those that may take some.
    pub(super) undecided: Vec<usize>,
}

impl Passage {
    /// `traced` are the requests of all operations of the service.
    pub(super) fn of(
        all: &Routes<'_>,
        service: &Service<'_>,
        (method, template): RequestLine<'_>,
        traced: &SortedSet<RequestLine<'_>>,
    ) -> Passage {
        let routes = &service.routes;
        let Some(template) = template else {
            return Passage { taken: Vec::new(), undecided: (0..routes.len()).collect() };
        };

        let may_be_alike =
            |other: Option<&str>| method.zip(other).is_none_or(|(own, other)| own == other);
        let alike = traced.iter().filter(|(other, _)| may_be_alike(*other));
        let traced = &SortedSet::from_iter(alike.filter_map(|(_, path)| *path));

        let mut passage = Passage::default();
        for (position, (route, _)) in routes.iter().enumerate() {
            match all.leads_to(route, method, template) {
                Some(false) => {}
                _ if all.leads_to(route, method, &typical(template)) == Some(true) => {
                    passage.taken.push(position);
                }
                // The requests of `/books/new` are none of `/books/{id}`, if both are operations of one
                // method.
                _ if is_of_other_operation(all.pattern(route), route, template, traced) => {}
                _ => passage.undecided.push(position),
            }
        }

        // WebSockets are no operations, so their location counts only if it is meant for the path.
        if passage.taken.iter().any(|at| !routes[*at].0.upgrades) {
            let (start, last) = template.rsplit_once('/').unwrap_or(("", template));
            let path = format!("{start}/{}", typical(last));
            let counts = |at: &usize| {
                let route = routes[*at].0;
                let pattern = all.pattern(route);
                let is_meant = all.requested(route, &path).map_or_else(
                    |result| result != Some(false),
                    |requested| pattern.matches(&requested) != Some(false),
                );
                !route.upgrades
                    || pattern.is_named()
                    || is_meant
                    || all.leads_to(route, method, &path) != Some(false)
            };
            passage.taken.retain(counts);
            passage.undecided.retain(counts);
        }
        passage
    }

    /// All of them, the likeliest first.
    pub(super) fn positions(&self) -> impl Iterator<Item = usize> {
        self.taken.iter().chain(&self.undecided).copied()
    }

    /// The one whose settings the operation has in the model.
    pub(super) fn modelled(&self) -> Option<usize> {
        self.positions().next()
    }
}

/// The method and the path of a call, as far as they are known.
pub(super) type RequestLine<'a> = (Option<&'a str>, Option<&'a str>);

pub(super) fn request_line(wire: &Wire) -> RequestLine<'_> {
    (wire.method.as_deref(), wire.path.as_deref())
}

fn is_of_other_operation(
    pattern: &Pattern<'_>,
    route: &Route<'_>,
    template: &str,
    traced: &SortedSet<&str>,
) -> bool {
    let is_spelled_out = |other: &&str| match pattern {
        Pattern::Exact(text) | Pattern::Prefix { text, .. } => text == other,
        Pattern::Expression { text, .. } => expression_of(other).as_deref() == Some(text),
        Pattern::Named(_) => false,
    };
    route.replacement().is_none()
        && pattern.matches(&typical(template)) == Some(false)
        && pattern.matches(template).is_none()
        && traced.iter().filter(|other| **other != template).any(is_spelled_out)
}

impl Route<'_> {
    /// What follows the address in its `proxy_pass`, if anything.
    fn uri(&self) -> Option<&str> {
        let (_, address) = self.pass.word(1).split_once("://")?;
        // A variable at the start or after a colon stands for the host or the port.
        let is_path = |at: &usize| *at > 0 && !address[..*at].ends_with(':');
        let start = address.match_indices(['/', '$']).map(|(at, _)| at).find(is_path)?;
        Some(&address[start..])
    }

    /// Whether the upstream learns the path that the client has sent, whatever nginx has made of it.
    fn passes_original(&self) -> bool {
        matches!(self.module, "fastcgi" | "scgi" | "uwsgi") || self.uri() == Some("$request_uri")
    }

    /// What its `proxy_pass` has in place of the matched part of a path, if anything.
    pub(super) fn replacement(&self) -> Option<&str> {
        self.uri().filter(|_| !self.passes_original())
    }
}

impl Routes<'_> {
    /// Whether a location passes on all requests that arrive with the paths of a template, or none.
    /// Without a method, a split counts as if it let some requests take each way.
    pub(super) fn leads_to(
        &self,
        route: &Route<'_>,
        method: Option<&str>,
        path: &str,
    ) -> Option<bool> {
        if self.may_rewrite_to(route, path) && !self.is_shadowed(route) {
            return None;
        }
        let requested = match self.requested(route, path) {
            Ok(requested) => requested,
            Err(result) => return result,
        };
        let pattern = self.pattern(route);
        if pattern.matches(&requested) == Some(false)
            && !pattern.is_named()
            && !route.passes_original()
        {
            return Some(false);
        }

        let journey = self.journey(self.server_of(route), method, &requested);
        if journey.left.iter().any(|(block, _)| *block == route.block) {
            return Some(false);
        }
        if journey.chosen.contains(&route.block) {
            return (journey.chosen.len() == 1).then_some(true);
        }
        let is_handed_on = journey.named.contains(&route.block)
            || (route.passes_original() && journey.redirected.contains(&route.block));
        let first = journey.chosen[0];
        let is_next =
            |(block, name): &(usize, String)| *block == first && name == route.location.word(1);
        let is_sure = journey.is_certain
            && (!self.blocks[first].has_pass() || journey.left.iter().any(is_next));
        if is_handed_on { is_sure.then_some(true) } else { Some(false) }
    }

    /// Whether the requests of a path may reach a location only after nginx has changed their path.
    pub(super) fn is_redirected_to(&self, route: &Route<'_>, path: &str) -> bool {
        route.passes_original()
            && self.journey(self.server_of(route), None, path).redirected.contains(&route.block)
    }

    /// Whether a rewrite that keeps requests in a location may give them this path.
    fn may_rewrite_to(&self, route: &Route<'_>, path: &str) -> bool {
        let block = &self.blocks[route.block];
        let breaks = || block.with_conditional().any(|directive| directive.word(0) == "break");
        !route.passes_original()
            && block.rewrites().any(|rewrite| {
                (has_word(rewrite, "break") || breaks()) && may_give(rewrite.word(2), path)
            })
    }

    /// Whether other locations take all paths of a prefix, as an expression can.
    fn is_shadowed(&self, route: &Route<'_>) -> bool {
        let Pattern::Prefix { text, .. } = self.pattern(route) else { return false };
        let paths = format!("{text}*");
        let chosen = self.select(self.server_of(route), &paths, None, &mut SortedSet::new());
        !chosen.contains(&route.block)
    }

    /// The path that a location turns into this one, or else the result of [`Routes::leads_to`].
    fn requested(&self, route: &Route<'_>, path: &str) -> Result<String, Option<bool>> {
        let Some(new) = route.replacement() else { return Ok(path.to_owned()) };
        match (self.pattern(route), path.strip_prefix(new)) {
            (Pattern::Exact(text) | Pattern::Prefix { text, .. }, Some(rest)) => {
                Ok(format!("{text}{rest}"))
            }
            _ => Err((!may_give(&format!("{new}$"), path)).then_some(false)),
        }
    }

    /// Fails with cause and fix unless every file that can apply to a location was read.
    pub(super) fn check_is_read(&self, route: &Route<'_>) -> Result<(), String> {
        let mut around = self.ancestry(route.block);
        if let Some(include) = around.find_map(|block| self.blocks[block].unread) {
            return Err(includes::missing(include));
        }
        if self.blocks[self.server_of(route)].owner.is_none_or(|owner| owner.word(0) != "server") {
            return Err(format!(
                "the `server` around the location at {} was not read: give the file that includes \
                 this one",
                route.location.place()
            ));
        }
        Ok(())
    }

    /// Fails with cause and fix if a path may take a way through the server of `route` that the files
    /// do not show.
    pub(super) fn check_way(&self, route: &Route<'_>, path: &str) -> Result<(), String> {
        let requested = self.requested(route, path).unwrap_or_else(|_| path.to_owned());
        self.check_way_in(self.server_of(route), &requested)
    }

    fn check_way_in(&self, server: usize, path: &str) -> Result<(), String> {
        let journey = self.journey(server, None, path);
        let unread = journey.visited.iter().find_map(|block| self.blocks[*block].unread);
        unread.map_or(Ok(()), |include| Err(includes::missing(include)))
    }

    /// Fails with cause and fix if, in any server, a path may reach a service through an unread file,
    /// a variable or a condition.
    pub(super) fn check_other_passes(
        &self,
        service: &Service<'_>,
        path: &str,
    ) -> Result<(), String> {
        for (position, block) in self.blocks.iter().enumerate() {
            if block.owner.is_some_and(|owner| owner.word(0) == "server") {
                self.check_way_in(position, path)?;
            }
        }

        let hosts: SortedSet<&str> =
            service.routes.iter().map(|(route, _)| host_of(route.pass).0).collect();
        let is_own = |pass| hosts.contains(host_of(pass).0);
        let may_vary = |pass| {
            let (start, has_variable) = host_of(pass);
            has_variable && hosts.iter().any(|host| host.starts_with(start))
        };
        let own: SortedSet<usize> = service.routes.iter().map(|(route, _)| route.block).collect();

        let others = self.routes.iter().filter(|route| !own.contains(&route.block));
        let variable = others
            .filter(|route| may_vary(route.pass) && self.leads_to(route, None, path) != Some(false))
            .map(|route| route.pass);
        let conditional =
            self.blocks.iter().filter(|block| block.pattern.is_none()).filter_map(|block| {
                let mut passes = block.directives.iter().copied().filter(|own| is_pass(own));
                let pass = passes.find(|pass| is_own(pass) || may_vary(pass))?;
                let location = block.parent?;
                let server =
                    self.ancestry(location).find(|at| self.blocks[*at].pattern.is_none())?;
                self.journey(server, None, path).visited.contains(&location).then_some(pass)
            });

        variable.chain(conditional).next().map_or(Ok(()), |pass| {
            Err(format!(
                "HMS cannot tell whether the `{}` at {} passes `{}` to this upstream: name an \
                 upstream there, outside any `if` or `limit_except`",
                pass.word(0),
                pass.place(),
                path.escape_debug()
            ))
        })
    }
}

/// The host of a `proxy_pass` or the like, up to its first variable, and whether it has one.
fn host_of<'a>(pass: &'a Directive<'_>) -> (&'a str, bool) {
    let address = pass.word(1).split_once("://").map_or(pass.word(1), |(_, address)| address);
    let host = address.split(['/', ':']).next().unwrap_or(address);
    match host.split_once('$') {
        Some((start, _)) if name_of_placeholder(host).is_none() => (start, true),
        _ => (host, false),
    }
}

/// Whether a text with variables may give a path of a template.
fn may_give(text: &str, path: &str) -> bool {
    let given = template_of(text);
    match given.strip_suffix('*') {
        Some(start) => compare(path, "beg", start) != Some(false),
        None => compare(path, "str", &given) != Some(false),
    }
}
