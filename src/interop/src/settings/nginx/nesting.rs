//! Decides whether a new location within another one would handle its requests in the same way.
//!
//! Source: the `merge_loc_conf` functions of nginx's modules, and `ngx_http_regex_exec`.

use hms_machine::sorted::SortedSet;

use super::expression::is_found;
use super::locations::Pattern;
use super::routes::{Route, Routes, is_setting};
use super::services::Service;
use super::syntax::Directive;
use crate::settings::paths::typical;

/// The beginnings of the directives that a nested location is known to inherit. It does not inherit
/// `if`, `limit_except`, `return`, `rewrite`, `set` or `try_files`, and a module may add more.
const INHERITED: &str = "access_log add_header add_trailer allow auth_basic auth_request brotli \
    charset chunked_transfer_encoding client_ default_type deny error_log error_page etag expires \
    fastcgi_ grpc_ gzip index internal keepalive_ limit_conn limit_rate limit_req lingering_ \
    location log_ mirror more_clear_ more_set_ proxy_ real_ip_ resolver root satisfy scgi_ \
    send_timeout sendfile server_tokens set_real_ip_from sub_filter tcp_ uwsgi_";

/// The directives that have run before a location is chosen, if they stand around it.
const RUN_EARLIER: [&str; 4] = ["if", "return", "rewrite", "set"];

impl<'a> Routes<'a> {
    /// Fails with the cause unless a location for this template within `route` would handle its
    /// requests in the same way.
    pub(super) fn check_inheritance(
        &self,
        route: &Route<'_>,
        template: &str,
    ) -> Result<(), String> {
        if self.pattern(route).is_named() {
            return Err("nginx allows no location within a named one".to_owned());
        }
        if route.replacement().is_some() {
            return Err(format!("its `{}` changes the path", route.pass.word(0)));
        }

        let mut directives = self.blocks[route.block].directives.iter();
        let lost = directives
            .find(|own| !is_inherited(own) && !self.is_idle_rewrite(route, own, template));
        lost.map_or(Ok(()), |own| Err(not_inherited(own)))
    }

    /// Whether it is a rewrite that does not match, and so only empties captures that nothing reads.
    pub(super) fn is_idle_rewrite(
        &self,
        route: &Route<'_>,
        directive: &Directive<'_>,
        template: &str,
    ) -> bool {
        directive.word(0) == "rewrite"
            && is_found(directive.word(1), template) == Some(false)
            && self.reader_of_captures(route).is_none()
    }

    /// A directive that may read a capture such as `$2` for the requests of `route`. The match of a
    /// new expression would empty it. Named captures are variables, and keep their values.
    pub(super) fn reader_of_captures(&self, route: &Route<'_>) -> Option<&'a Directive<'a>> {
        let named = self.locations(self.server_of(route)).filter(|(_, pattern)| pattern.is_named());
        let around = self.ancestry(route.block).flat_map(|block| &self.blocks[block].directives);
        around
            .filter(|directive| !RUN_EARLIER.contains(&directive.word(0)))
            .chain(named.flat_map(|(block, _)| &self.blocks[block].directives))
            .copied()
            .find(|directive| directive.words.iter().any(|word| has_capture(&word.text)))
    }

    /// A location from which a new one for this template within `route` could take requests. It may
    /// deny them, or serve files.
    pub(super) fn rival(&self, route: &Route<'_>, template: &str) -> Option<&'a Directive<'a>> {
        // nginx redirects a path to a location that only has a slash more.
        let with_slash = format!("{template}/");
        let mut rivals = self.locations(route.block).filter(|(_, pattern)| {
            let may_match = |path| pattern.matches(path) != Some(false);
            match pattern {
                Pattern::Exact(_) => may_match(&with_slash),
                Pattern::Prefix { .. } => may_match(template) || may_match(&with_slash),
                Pattern::Expression { .. } | Pattern::Named(_) => may_match(template),
            }
        });
        if let Some((block, _)) = rivals.next() {
            return self.blocks[block].owner;
        }

        // The new location would end the search before the expressions around it are tried.
        for block in self.ancestry(route.block) {
            let own = &self.blocks[block];
            let Some(Pattern::Prefix { skips_expressions, .. }) = own.pattern else { break };
            let mut rivals = self.locations(own.parent?).filter(|(_, pattern)| {
                !skips_expressions
                    && pattern.is_expression()
                    && pattern.matches(template) != Some(false)
            });
            if let Some((block, _)) = rivals.next() {
                return self.blocks[block].owner;
            }
        }
        None
    }

    /// The directives of a location that only repeat how a path would be handled without it; `None`
    /// if the location sends that path elsewhere, or drops a directive.
    pub(super) fn repeated_directives(
        &self,
        service: &Service<'a>,
        route: &Route<'a>,
        template: &str,
    ) -> Option<Vec<&'a Directive<'a>>> {
        let path = typical(template);
        let chosen =
            self.select(self.server_of(route), &path, Some(route.block), &mut SortedSet::new());
        let [otherwise] = chosen[..] else { return None };
        let (original, _) = service.routes.iter().find(|(other, _)| other.block == otherwise)?;
        if !route.pass.is_like(original.pass) || route.replacement().is_some() {
            return None;
        }

        let block = &self.blocks[route.block];
        if block.parent == Some(otherwise) {
            let loses_captures =
                self.pattern(route).is_expression() && self.reader_of_captures(original).is_some();
            let is_same = self.check_inheritance(original, template).is_ok() && !loses_captures;
            return is_same.then(|| vec![route.pass]);
        }
        if block.parent != self.blocks[otherwise].parent {
            return None;
        }
        (original.location.children().iter())
            .filter(|needed| needed.word(0) != "location" && !is_setting(needed))
            .map(|needed| route.location.children().iter().find(|own| own.is_like(needed)))
            .collect()
    }
}

pub(super) fn is_inherited(directive: &Directive<'_>) -> bool {
    INHERITED.split(' ').any(|start| directive.word(0).starts_with(start))
}

/// Why a directive stands in the way of a new location.
pub(super) fn not_inherited(directive: &Directive<'_>) -> String {
    let name = directive.word(0).escape_debug();
    format!("the `{name}` at {} is not inherited, as far as HMS knows", directive.place())
}

fn has_capture(word: &str) -> bool {
    let mut variables = word.split('$').skip(1);
    variables
        .any(|name| name.trim_start_matches('{').starts_with(|sign: char| sign.is_ascii_digit()))
}
