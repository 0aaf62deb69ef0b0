//! Finds the locations through which the requests of an operation reach their upstream.
//!
//! Source: `ngx_http_core_find_location` and the documentation of `location` and `proxy_pass`.

use super::includes;
use super::routes::{Route, Routes, is_setting};
use super::services::{Service, has_word};
use super::syntax::Directive;
use crate::settings::paths::{compare, is_found, typical};

/// The paths that a location takes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Pattern<'a> {
    Exact(&'a str),
    Prefix {
        text: &'a str,
        skips_expressions: bool,
    },
    Expression {
        text: &'a str,
        ignores_case: bool,
    },
    /// Only other directives lead to it.
    Named,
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
            "~" | "~*" => Pattern::Expression { text, ignores_case: modifier == "~*" },
            "@" => Pattern::Named,
            _ => Pattern::Prefix { text, skips_expressions: modifier == "^~" },
        }
    }

    pub(super) fn is_expression(self) -> bool {
        matches!(self, Pattern::Expression { .. })
    }

    /// Whether it matches the paths of a template; `None` if that is undecided.
    pub(super) fn matches(self, path: &str) -> Option<bool> {
        match self {
            Pattern::Exact(text) => compare(path, "str", text),
            Pattern::Prefix { text, .. } => compare(path, "beg", text),
            Pattern::Expression { text, ignores_case: false } => is_found(text, path),
            Pattern::Expression { text, ignores_case: true } => {
                is_found(&text.to_lowercase(), &path.to_lowercase())
            }
            Pattern::Named => None,
        }
    }
}

/// The locations of an operation, by their positions among the routes of its service.
#[derive(Debug, Default)]
pub(super) struct Passage {
    /// Those that take its requests: one in each server that leads to the upstream.
    pub(super) taken: Vec<usize>,
    /// Those that may take them.
    pub(super) undecided: Vec<usize>,
}

impl Passage {
    pub(super) fn of(all: &Routes<'_>, service: &Service<'_>, template: Option<&str>) -> Passage {
        let path = template.map(typical);
        let mut passage = Passage::default();
        for (position, (route, _)) in service.routes.iter().enumerate() {
            match path.as_deref().and_then(|path| all.leads_to(route, path)) {
                Some(true) => passage.taken.push(position),
                Some(false) => {}
                None => passage.undecided.push(position),
            }
        }
        passage
    }

    /// The one whose settings the operation has in the model.
    pub(super) fn modelled(&self) -> usize {
        self.taken.first().copied().unwrap_or(0)
    }
}

impl Route<'_> {
    /// What its `proxy_pass` has in place of the matched part of a path, if anything.
    pub(super) fn replacement(&self) -> Option<&str> {
        let (_, address) = self.pass.word(1).split_once("://")?;
        let address = address.trim_end_matches("$request_uri");
        // A variable at the start or after a colon stands for the host or the port.
        let is_path = |at: &usize| *at > 0 && !address[..*at].ends_with(':');
        let start = address.match_indices(['/', '$']).map(|(at, _)| at).find(is_path)?;
        Some(&address[start..])
    }
}

impl<'a> Routes<'a> {
    /// Whether requests that pass a location arrive with this path.
    pub(super) fn leads_to(&self, route: &Route<'_>, path: &str) -> Option<bool> {
        let rewrites = self.blocks[route.block].directives.iter().any(|directive| {
            directive.word(0) == "rewrite"
                && !has_word(directive, "permanent")
                && !has_word(directive, "redirect")
        });
        let pattern = Pattern::of(route.location);
        let requested = match (route.replacement(), pattern) {
            _ if rewrites => return None,
            (None, _) => path.to_owned(),
            (Some(new), Pattern::Exact(text) | Pattern::Prefix { text, .. })
                if !new.contains('$') =>
            {
                let Some(rest) = path.strip_prefix(new) else { return Some(false) };
                format!("{text}{rest}")
            }
            (Some(_), _) => return None,
        };
        Some(pattern.matches(&requested)? && self.select(route, &requested, None) == route.block)
    }

    /// A location, and the blocks around it.
    pub(super) fn ancestry(&self, route: &Route<'_>) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(route.block), |block| self.blocks[*block].parent)
    }

    /// The server of a location, or else its file.
    pub(super) fn server_of(&self, route: &Route<'_>) -> usize {
        let mut around = self.ancestry(route);
        around.find(|block| self.blocks[*block].kind != "location").unwrap_or(route.block)
    }

    /// Fails with cause and fix unless every file that can apply to a location was read.
    pub(super) fn check_is_read(&self, route: &Route<'_>) -> Result<(), String> {
        if let Some(include) = self.ancestry(route).find_map(|block| self.blocks[block].unread) {
            return Err(includes::missing(include));
        }
        if self.blocks[self.server_of(route)].kind != "server" {
            return Err(format!(
                "the `server` around the location at {} was not read: give the file that includes \
                 this one",
                route.location.place()
            ));
        }
        Ok(())
    }

    /// The block that handles a path in the server of `route`, if the location `without` is gone.
    fn select(&self, route: &Route<'_>, path: &str, without: Option<usize>) -> usize {
        self.select_in(self.server_of(route), path, without).0
    }

    /// Likewise within a block, and whether that ends the search.
    fn select_in(&self, block: usize, path: &str, without: Option<usize>) -> (usize, bool) {
        let mut longest = None;
        let mut first_expression = None;
        for &(inner, pattern) in &self.blocks[block].locations {
            match pattern {
                _ if Some(inner) == without || pattern.matches(path) != Some(true) => {}
                Pattern::Exact(_) => return (inner, true),
                Pattern::Prefix { text, skips_expressions } => {
                    longest = longest.max(Some((text.len(), inner, skips_expressions)));
                }
                Pattern::Expression { .. } => first_expression = first_expression.or(Some(inner)),
                Pattern::Named => {}
            }
        }

        let mut selected = block;
        if let Some((_, inner, skips_expressions)) = longest {
            let (nested, is_final) = self.select_in(inner, path, without);
            if is_final || skips_expressions {
                return (nested, is_final);
            }
            selected = nested;
        }
        match first_expression {
            Some(inner) => (self.select_in(inner, path, without).0, true),
            None => (selected, false),
        }
    }

    /// Whether a location for this template within `route` could take requests from another, which
    /// may deny them or serve files.
    pub(super) fn has_rival(&self, route: &Route<'_>, template: &str) -> bool {
        self.ancestry(route).any(|around| {
            self.blocks[around].locations.iter().any(|&(block, pattern)| {
                let would_lose = match pattern {
                    Pattern::Expression { .. } => block != route.block,
                    Pattern::Prefix { .. } => around == route.block,
                    Pattern::Exact(_) | Pattern::Named => false,
                };
                would_lose && pattern.matches(template) != Some(false)
            })
        })
    }

    /// The directives of a location that only repeat how a path would be handled without it; `None`
    /// if the location sends that path elsewhere, or drops a directive.
    pub(super) fn repeated_directives(
        &self,
        service: &Service<'a>,
        route: &Route<'a>,
        template: &str,
    ) -> Option<Vec<&'a Directive<'a>>> {
        let otherwise = self.select(route, &typical(template), Some(route.block));
        let (original, _) = service.routes.iter().find(|(other, _)| other.block == otherwise)?;
        if !route.pass.is_like(original.pass) || route.replacement().is_some() {
            return None;
        }

        let block = &self.blocks[route.block];
        if block.parent == Some(otherwise) {
            return {
                let is_expression = Pattern::of(route.location).is_expression();
                let loses_captures = is_expression && self.reader_of_captures(original).is_some();
                (self.check_inheritance(original).is_ok() && !loses_captures)
                    .then(|| vec![route.pass])
            };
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
