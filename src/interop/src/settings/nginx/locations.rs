//! nginx's choice of a location, and the directives that hand a request on to another.
//!
//! A path is a template, and not every expression is understood. So the result is every location
//! that may get one of its requests: no other does.
//!
//! Source: `ngx_http_core_find_location`, and the documentation of `try_files` and `error_page`.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedSet;

use super::expression::{Expression, is_found};
use super::routes::{Block, Route, Routes, is_pass};
use super::services::has_word;
use super::syntax::Directive;
use crate::route::ANY_PATH;
use crate::settings::paths::compare;

/// The paths that a location takes.
#[derive(Debug)]
pub(super) enum Pattern<'a> {
    Exact(&'a str),
    Prefix {
        text: &'a str,
        skips_expressions: bool,
    },
    Expression {
        text: &'a str,
        /// `None` if it is not understood.
        parsed: Option<Expression>,
    },
    /// Only other directives lead to it, by this name with its `@`.
    Named(&'a str),
}

impl<'a> Pattern<'a> {
    pub(super) fn of(location: &'a Directive<'a>) -> Self {
        // The space after a modifier is optional.
        let first = location.word(1);
        let modifiers = ["=", "^~", "~*", "~", "@"];
        let modifier = modifiers.into_iter().find(|sign| first.starts_with(sign)).unwrap_or("");
        let text = if first == modifier { location.word(2) } else { &first[modifier.len()..] };
        match modifier {
            "=" => Pattern::Exact(text),
            "~" | "~*" => {
                Pattern::Expression { text, parsed: Expression::parse(text, modifier == "~*") }
            }
            "@" => Pattern::Named(first),
            _ => Pattern::Prefix { text, skips_expressions: modifier == "^~" },
        }
    }

    pub(super) fn is_expression(&self) -> bool {
        matches!(self, Pattern::Expression { .. })
    }

    pub(super) fn is_named(&self) -> bool {
        matches!(self, Pattern::Named(_))
    }

    /// Whether it matches every path of a template, or none.
    pub(super) fn matches(&self, path: &str) -> Option<bool> {
        match self {
            Pattern::Exact(text) => compare(path, "str", text),
            Pattern::Prefix { text, .. } => compare(path, "beg", text),
            Pattern::Expression { parsed, .. } => parsed.as_ref()?.is_found(path),
            Pattern::Named(_) => Some(false),
        }
    }
}

/// The blocks that the requests of a path may pass in one server.
#[derive(Debug, Default)]
pub(super) struct Journey {
    /// Those that nginx may choose for the path.
    pub(super) chosen: Vec<usize>,
    /// The named locations to which they hand it on.
    pub(super) named: SortedSet<usize>,
    /// The locations that get it under another path.
    pub(super) redirected: SortedSet<usize>,
    /// The locations that hand all of them on for their method, each with the name of the next.
    pub(super) left: Vec<(usize, String)>,
    /// All of these, and those in which nginx searches on the way.
    pub(super) visited: SortedSet<usize>,
    /// Whether it is known which block is chosen, and where that hands requests on.
    pub(super) is_certain: bool,
}

/// The blocks that a search within a block may find.
#[derive(Default)]
struct Choice {
    /// Those that end the search.
    last: Vec<usize>,
    /// Those that lose to an expression further out.
    so_far: Vec<usize>,
}

impl<'a> Routes<'a> {
    pub(super) fn pattern(&self, route: &Route<'_>) -> &Pattern<'a> {
        self.blocks[route.block].pattern.as_ref().expect("a route is a location")
    }

    /// The locations that stand directly in a block.
    pub(super) fn locations(&self, block: usize) -> impl Iterator<Item = (usize, &Pattern<'a>)> {
        let inner = self.blocks[block].locations.iter();
        inner.filter_map(|inner| Some((*inner, self.blocks[*inner].pattern.as_ref()?)))
    }

    /// A block, and those around it.
    pub(super) fn ancestry(&self, block: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(block), |block| self.blocks[*block].parent)
    }

    /// The server of a location, or else its file.
    pub(super) fn server_of(&self, route: &Route<'_>) -> usize {
        let mut around = self.ancestry(route.block);
        around.find(|block| self.blocks[*block].pattern.is_none()).unwrap_or(route.block)
    }

    /// Follows the requests of a path through a server: those of one method, or else all.
    pub(super) fn journey(&self, server: usize, method: Option<&str>, path: &str) -> Journey {
        let mut journey = Journey::default();
        journey.chosen = self.select(server, path, None, &mut journey.visited);
        journey.is_certain = journey.chosen.len() == 1;

        // Each block comes with whether the request still has its path there.
        let mut pending: Vec<(usize, bool)> =
            journey.chosen.iter().chain([&server]).map(|block| (*block, true)).collect();
        let mut seen = SortedSet::new();
        while let Some((block, has_path)) = pending.pop() {
            let mut targets = self.targets(block, if has_path { path } else { ANY_PATH });
            // An error page changes the method along with the path.
            if let Some(method) = method.filter(|_| has_path)
                && let Some(split) = self.split(block)
            {
                match split.hands_over(method) {
                    Some(true) => journey.left.push((block, split.name().to_owned())),
                    Some(false) => targets.retain(|target| *target != split.name()),
                    None => {}
                }
            }
            for target in targets {
                if !seen.insert((target, has_path)) {
                    continue;
                }
                let is_variable = target.starts_with('$') || target.starts_with("@$");
                journey.is_certain &= !is_variable;
                for (inner, pattern) in self.locations(server) {
                    let Pattern::Named(name) = pattern else { continue };
                    let is_meant = match target.split_once('$') {
                        Some((start, _)) => name.starts_with(start),
                        None => *name == target,
                    };
                    if is_meant {
                        let list =
                            if has_path { &mut journey.named } else { &mut journey.redirected };
                        list.insert(inner);
                        journey.visited.insert(inner);
                        pending.push((inner, has_path));
                    }
                }
                if target.starts_with(['/', '$']) {
                    let next =
                        self.select(server, &template_of(target), None, &mut journey.visited);
                    pending.extend(next.iter().map(|inner| (*inner, false)));
                    journey.redirected.extend(next);
                }
            }
        }
        journey
    }

    /// The paths and the names to which a block may hand on a request that has not failed.
    fn targets(&self, block: usize, path: &str) -> Vec<&'a str> {
        let own = &self.blocks[block];
        let is_location = own.pattern.is_some();
        let may_leave = |rewrite: &&Directive<'_>| {
            !(is_location && has_word(rewrite, "break"))
                && is_found(rewrite.word(1), path) != Some(false)
        };
        let rewrites = own.rewrites().filter(may_leave).map(|rewrite| rewrite.word(2));

        // A block inherits the error pages of the nearest one that has any. They route requests if
        // they replace the status of a missing file or of a `return`.
        let returns = own.with_conditional().any(|directive| directive.word(0) == "return");
        let has_status = returns || (is_location && !own.has_pass());
        let mut around = self.ancestry(block).map(|outer| &self.blocks[outer]);
        let with_pages =
            around.find(|outer| has_status && outer.named("error_page").next().is_some());
        let pages = with_pages.into_iter().flat_map(|outer| outer.named("error_page"));
        let routing = pages.filter(|page| page.words.iter().any(|word| word.text.starts_with('=')));

        let last_words =
            routing.chain(own.named("try_files")).map(|own| own.word(own.words.len() - 1));
        rewrites.chain(last_words).collect()
    }

    /// The blocks that may handle a path in a server, if the location `without` is gone. `visited`
    /// gets those in which nginx may search.
    pub(super) fn select(
        &self,
        server: usize,
        path: &str,
        without: Option<usize>,
        visited: &mut SortedSet<usize>,
    ) -> Vec<usize> {
        let choice = self.select_in(server, path, without, visited);
        [choice.last, choice.so_far].concat()
    }

    fn select_in(
        &self,
        block: usize,
        path: &str,
        without: Option<usize>,
        visited: &mut SortedSet<usize>,
    ) -> Choice {
        visited.insert(block);
        let mut choice = Choice::default();
        let mut prefixes = Vec::new();
        let mut expressions = Vec::new();
        for (inner, pattern) in self.locations(block).filter(|(inner, _)| Some(*inner) != without) {
            let is_match = pattern.matches(path);
            let is_sure = is_match == Some(true);
            match pattern {
                _ if is_match == Some(false) => {}
                Pattern::Exact(_) => {
                    visited.insert(inner);
                    choice.last.push(inner);
                    if is_sure {
                        return choice;
                    }
                }
                Pattern::Prefix { text, skips_expressions } => {
                    prefixes.push((text.len(), inner, *skips_expressions, is_sure));
                }
                Pattern::Expression { .. } => expressions.push((inner, is_sure)),
                Pattern::Named(_) => {}
            }
        }

        // The longest prefix is searched first.
        prefixes.shared_sort_by_key(|(length, ..)| std::cmp::Reverse(*length));
        let mut open = Vec::new();
        let mut has_prefix = false;
        for (_, inner, skips_expressions, is_sure) in prefixes {
            let nested = self.select_in(inner, path, without, visited);
            choice.last.extend(nested.last);
            if skips_expressions { &mut choice.so_far } else { &mut open }.extend(nested.so_far);
            if is_sure {
                has_prefix = true;
                break;
            }
        }
        open.extend((!has_prefix).then_some(block));

        // The first expression that matches wins over it.
        for (inner, is_sure) in expressions {
            if open.is_empty() {
                break;
            }
            let nested = self.select_in(inner, path, without, visited);
            choice.last.extend([nested.last, nested.so_far].concat());
            if is_sure {
                open.clear();
            }
        }
        choice.so_far.extend(open);
        choice
    }
}

impl<'a> Block<'a> {
    pub(super) fn named(&self, name: &str) -> impl Iterator<Item = &'a Directive<'a>> {
        self.directives.iter().copied().filter(move |directive| directive.word(0) == name)
    }

    pub(super) fn has_pass(&self) -> bool {
        self.directives.iter().any(|directive| is_pass(directive))
    }

    /// Its directives, and those under its conditions.
    pub(super) fn with_conditional(&self) -> impl Iterator<Item = &'a Directive<'a>> {
        let conditions = self.named("if").chain(self.named("limit_except"));
        self.directives.iter().copied().chain(conditions.flat_map(Directive::children))
    }

    /// The rewrites that change a path, and send no redirect.
    pub(super) fn rewrites(&self) -> impl Iterator<Item = &'a Directive<'a>> {
        self.with_conditional().filter(|directive| {
            directive.word(0) == "rewrite"
                && !has_word(directive, "permanent")
                && !has_word(directive, "redirect")
                && !["http://", "https://", "$scheme"]
                    .iter()
                    .any(|url| directive.word(2).starts_with(url))
        })
    }
}

/// The template of the paths that a text with variables can give.
pub(super) fn template_of(text: &str) -> String {
    let path = text.split('?').next().and_then(|path| path.split("$is_args").next()).unwrap_or("");
    match path.split_once('$') {
        Some(("", _)) => ANY_PATH.to_owned(),
        Some((start, _)) => format!("{start}*"),
        None => path.to_owned(),
    }
}
