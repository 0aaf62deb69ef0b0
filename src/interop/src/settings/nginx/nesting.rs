//! Decides whether a new location within another one would handle its requests in the same way.
//!
//! Source: the `merge_loc_conf` functions of nginx's modules, and `ngx_http_regex_exec`.

use super::locations::Pattern;
use super::routes::{Route, Routes};
use super::syntax::Directive;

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
    /// Fails with the cause unless a location within `route` would handle requests as it does.
    pub(super) fn check_inheritance(&self, route: &Route<'_>) -> Result<(), String> {
        if matches!(Pattern::of(route.location), Pattern::Named) {
            return Err("nginx allows no location within a named one".to_owned());
        }
        if route.replacement().is_some() {
            return Err(format!("its `{}` changes the path", route.pass.word(0)));
        }

        let is_inherited = |directive: &Directive<'_>| {
            INHERITED.split(' ').any(|start| directive.word(0).starts_with(start))
        };
        match self.blocks[route.block].directives.iter().find(|own| !is_inherited(own)) {
            Some(own) => Err(format!(
                "the `{}` at {} is not inherited, as far as HMS knows",
                own.word(0).escape_debug(),
                own.place()
            )),
            None => Ok(()),
        }
    }

    /// A directive that may read a capture such as `$2` for the requests of `route`. The match of a
    /// new expression would empty it. Named captures are variables, and keep their values.
    pub(super) fn reader_of_captures(&self, route: &Route<'_>) -> Option<&'a Directive<'a>> {
        let locations = &self.blocks[self.server_of(route)].locations;
        let named = locations.iter().filter(|(_, pattern)| matches!(pattern, Pattern::Named));
        let around = self.ancestry(route).flat_map(|block| &self.blocks[block].directives);
        around
            .filter(|directive| !RUN_EARLIER.contains(&directive.word(0)))
            .chain(named.flat_map(|(block, _)| &self.blocks[*block].directives))
            .copied()
            .find(|directive| directive.words.iter().any(|word| has_capture(&word.text)))
    }
}

fn has_capture(word: &str) -> bool {
    let mut variables = word.split('$').skip(1);
    variables
        .any(|name| name.trim_start_matches('{').starts_with(|sign: char| sign.is_ascii_digit()))
}
