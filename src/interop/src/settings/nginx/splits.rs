//! Locations that hand the requests of some methods to a named one.
//!
//! There are two forms. An export writes the first, since it leaves the error pages alone.
//!
//! ```nginx
//! if ($request_method != GET) {}   # `try_files` does not apply within an `if`.
//! try_files /hms-no-file @reads;
//!
//! error_page 418 = @writes;
//! if ($request_method != GET) { return 418; }
//! ```
//!
//! Source: `ngx_http_script_if_code`, `ngx_http_try_files_handler` and `ngx_http_named_location`.

use super::expression::Expression;
use super::nesting::{is_inherited, not_inherited};
use super::routes::{Route, Routes, is_setting};
use super::syntax::Directive;

/// A file below the `root` that does not exist. An empty name would be the root, which may be a file.
const NO_FILE: &str = "/hms-no-file";

/// How a location that passes requests on hands some methods to another.
pub(super) struct Split<'a> {
    /// The `if` that tests the method.
    pub(super) condition: &'a Directive<'a>,
    /// The `try_files` or the `error_page` that names the other location.
    pub(super) handover: &'a Directive<'a>,
}

impl<'a> Split<'a> {
    /// The lines that hand the GET requests of a location to the one with this name.
    pub(super) fn lines(name: &str) -> [String; 2] {
        ["if ($request_method != GET) {}".to_owned(), format!("try_files {NO_FILE} {name};")]
    }

    /// The name of the other location, with its `@`.
    pub(super) fn name(&self) -> &'a str {
        self.handover.word(self.handover.words.len() - 1)
    }

    /// Whether the requests of a method go there.
    pub(super) fn hands_over(&self, method: &str) -> Option<bool> {
        Some(holds(self.condition, method)? == (self.handover.word(0) == "error_page"))
    }
}

/// Whether an `if` holds for a method; `None` if it tests anything else.
fn holds(condition: &Directive<'_>, method: &str) -> Option<bool> {
    let mut words = Vec::from_iter(condition.words[1..].iter().map(|word| word.text.as_str()));
    *words.first_mut()? = words.first()?.strip_prefix('(')?;
    *words.last_mut()? = words.last()?.strip_suffix(')')?;
    words.retain(|word| !word.is_empty());
    let ["$request_method", operator, value] = words[..] else { return None };

    let is_match = match operator.trim_start_matches('!') {
        "=" if !value.contains('$') => value == method,
        "~" | "~*" => Expression::parse(value, operator.ends_with('*'))?.is_found(method)?,
        _ => return None,
    };
    Some(is_match != operator.starts_with('!'))
}

/// Whether it is an `if` that answers the requests for which it holds.
fn always_returns(directive: &Directive<'_>) -> bool {
    let mut inner = directive.children().iter().map(|child| child.word(0));
    directive.word(0) == "if"
        && inner.clone().any(|name| name == "return")
        && !inner.any(|name| matches!(name, "break" | "rewrite"))
}

/// Whether it has done its work when a request is handed on, so that the next location needs no copy.
fn has_run(directive: &Directive<'_>) -> bool {
    matches!(directive.word(0), "if" | "rewrite" | "set")
}

impl<'a> Routes<'a> {
    /// The split of a block, if the method alone decides which requests it hands on.
    pub(super) fn split(&self, block: usize) -> Option<Split<'a>> {
        let own = &self.blocks[block];
        let mut tests = own.named("if").filter(|condition| holds(condition, "GET").is_some());
        let split = tests.find_map(|condition| {
            let handover = match condition.children() {
                [] => own
                    .named("try_files")
                    .find(|files| files.words.len() == 3 && files.word(1) == NO_FILE)?,
                [only] if only.word(0) == "return" => self.page_of(block, only.word(1))?,
                _ => return None,
            };
            Some(Split { condition, handover }).filter(|split| split.name().starts_with('@'))
        })?;

        // Another condition that holds, or a `break`, would decide in its place.
        let is_rival = |other: &Directive<'_>| match other.word(0) {
            "if" => !std::ptr::eq(other, split.condition) && !always_returns(other),
            "break" | "limit_except" | "return" => true,
            "rewrite" => other.word(3) == "break",
            "try_files" => !std::ptr::eq(other, split.handover),
            _ => false,
        };
        let leads_there = |directive: &&Directive<'_>| {
            let page = self.page_of(block, directive.word(1));
            directive.word(0) == "return"
                && page.is_some_and(|page| page.word(page.words.len() - 1) == split.name())
        };
        let is_alone = !own.directives.iter().any(|other| is_rival(other))
            && own.with_conditional().filter(leads_there).count()
                == split.condition.children().len();
        (own.has_pass() && is_alone).then_some(split)
    }

    /// The `error_page` that makes the response of another location out of a status.
    fn page_of(&self, block: usize, status: &str) -> Option<&'a Directive<'a>> {
        let mut around = self.ancestry(block).map(|outer| &self.blocks[outer]);
        let with_pages = around.find(|outer| outer.named("error_page").next().is_some())?;
        let has_status = |page: &&Directive<'_>| page.words.iter().any(|word| word.text == status);
        let page = with_pages.named("error_page").find(has_status)?;
        (page.word(page.words.len() - 2) == "=").then_some(page)
    }

    /// The location that hands some methods to this one, with its split.
    pub(super) fn split_to(&self, route: &Route<'_>) -> Option<(&Route<'a>, Split<'a>)> {
        let name = route.location.word(1);
        let candidates = self.routes.iter().take_while(|_| name.starts_with('@'));
        candidates.filter(|outer| self.server_of(outer) == self.server_of(route)).find_map(
            |outer| Some((outer, self.split(outer.block).filter(|split| split.name() == name)?)),
        )
    }

    /// The directives that a named location needs to handle the GET requests of a template as `route`
    /// does. Fails with the cause if no copy is known to do that.
    pub(super) fn copy_of(
        &self,
        route: &Route<'a>,
        template: &str,
    ) -> Result<Vec<&'a Directive<'a>>, String> {
        let block = &self.blocks[route.block];
        if block.parent != Some(self.server_of(route)) {
            return Err("nginx allows a named location only directly in a server".to_owned());
        }
        if route.replacement().is_some() {
            return Err(format!("its `{}` changes the path", route.pass.word(0)));
        }
        if self.split(route.block).is_some() {
            return Err("it is split by other methods already".to_owned());
        }

        // A request that is handed on passes the access phase again, and loses the state of scripts.
        let acts_twice = |directive: &&Directive<'_>| {
            let name = directive.word(0);
            (matches!(name, "auth_request" | "mirror") && directive.word(1) != "off")
                || name.starts_with("js_")
                || (name.contains("_by_lua") && !name.starts_with("init_"))
        };
        let around = self.ancestry(route.block).flat_map(|outer| &self.blocks[outer].directives);
        if let Some(twice) = around.copied().find(acts_twice) {
            let name = twice.word(0).escape_debug();
            return Err(format!("the `{name}` at {} would run twice", twice.place()));
        }

        // nginx then builds the path anew, and escapes that of a request which was handed on.
        let mut around =
            self.ancestry(route.block).flat_map(|at| self.blocks[at].with_conditional());
        if let Some(set) = around.find(|own| own.word(0) == "set" && own.word(1) == "$args") {
            return Err(format!(
                "the `set $args` at {} would change how paths are spelled",
                set.place()
            ));
        }

        let children = route.location.children();
        let can_copy = |own: &Directive<'_>| match own.word(0) {
            // A copy of an `include` brings all that the file has.
            _ if !children.iter().any(|child| std::ptr::eq(child, own)) => {
                is_inherited(own) && own.word(0) != "location"
            }
            "if" => always_returns(own),
            "set" => true,
            // It would skip the `if` that keeps the writes.
            "rewrite" if own.word(3) == "break" => false,
            _ => is_inherited(own) || self.is_idle_rewrite(route, own, template),
        };
        if let Some(own) = block.directives.iter().find(|own| !can_copy(own)) {
            return Err(not_inherited(own));
        }
        Ok(children.iter().filter(|own| !has_run(own) && own.word(0) != "location").collect())
    }

    /// The directives of a split, and of the named location at its end, if they change nothing but
    /// timeouts and retries.
    pub(super) fn lines_of_split(&self, named: &Route<'a>) -> Option<Vec<&'a Directive<'a>>> {
        let (outer, split) = self.split_to(named)?;
        // A location of one path has what it needs from the one around it.
        let source = self.ancestry(outer.block).take_while(|at| *at != self.server_of(outer));
        let mut needed = Vec::new();
        for own in source.flat_map(|at| &self.blocks[at].directives) {
            let is_needed = !has_run(own) && !std::ptr::eq(*own, split.handover);
            if is_needed && own.word(0) != "location" && !is_setting(own) {
                needed.push(*own);
            }
        }
        needed.dedup_by(|own, other| own.is_like(other));
        let mut present = self.blocks[named.block].directives.clone();
        present.retain(|own| !is_setting(own));
        let covers = |some: &[&Directive<'_>], others: &[&Directive<'_>]| {
            others.iter().all(|own| some.iter().any(|other| own.is_like(other)))
        };

        // An `error_page` hides those around it.
        let mut around = self.ancestry(outer.block).skip(1);
        let hides_pages = split.handover.word(0) == "error_page"
            && around.any(|at| self.blocks[at].named("error_page").next().is_some());
        (covers(&needed, &present) && covers(&present, &needed) && !hides_pages).then(|| {
            let own = named.location.children().iter().chain(split.condition.children());
            own.chain([named.location, split.condition, split.handover]).collect()
        })
    }
}
