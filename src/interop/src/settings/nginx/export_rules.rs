//! Gives some of the operations of a location their own timeouts or retries.
//!
//! A path gets a location within that one, which inherits its headers, limits and access rules. Paths
//! that no trace shows then keep their settings. Where that is not possible, as when a write has the
//! same path, the GET requests are [handed to a named copy](super::splits) of the location.

use hms_machine::protocol::Wire;
use hms_machine::sorted::SortedMap;

use super::export::add_after;
use super::export_locations::{Arguments, Locations, Need, check_can_set, name_of};
use super::locations::Pattern;
use super::routes::{MODELLED, Route};
use super::splits::Split;
use super::syntax::Directive;
use crate::route::is_parameter;
use crate::settings::directives::indentation;
use crate::settings::paths::expression_of;

const SHARED_PATH: &str = "another operation has the same path, and a location takes all methods";

/// What a location for one path has besides its `proxy_pass`.
#[derive(Default)]
struct Nested {
    arguments: Arguments,
    /// The body of the named location for its GET requests, if they have one of their own.
    reads: Option<Vec<String>>,
}

impl Need<'_> {
    fn is_met(&self) -> bool {
        self.arguments.iter().all(Option::is_none)
    }

    fn path(&self) -> Option<&str> {
        self.target.calls[0].wire.path.as_deref()
    }

    /// Whether a split takes all its requests.
    fn is_get(&self) -> bool {
        let mut wires = self.target.calls.iter().map(|call| &call.wire);
        wires.all(|wire| wire.method.as_deref() == Some("GET") && wire.path.is_some())
    }

    fn may_be_get(&self) -> bool {
        let mut methods = self.target.calls.iter().map(|call| call.wire.method.as_deref());
        methods.any(|method| matches!(method, None | Some("GET")))
    }

    /// Whether a location for its path would give a write of another need what that must not have.
    fn endangers(&self, other: &Need<'_>) -> bool {
        let [own, others] = [self, other]
            .map(|need| Wire { path: need.path().map(str::to_owned), ..Wire::default() });
        let differs =
            |at: usize| self.arguments[at].is_some() && self.arguments[at] != other.arguments[at];
        other.target.calls.iter().any(|call| call.is_write)
            && !others.is_distinct_from(&own)
            && (0..MODELLED.len()).any(|at| other.depends_on(at) && differs(at))
    }
}

impl<'a> Locations<'a> {
    /// Writes the arguments that the needs still have. The location has got the `common` ones.
    pub(super) fn write_rules(
        &mut self,
        route: &'a Route<'a>,
        common: &Arguments,
        needs: &mut [Need<'_>],
    ) {
        let for_all_paths = self.split_location(route, common, needs);

        let mut nested: SortedMap<String, Nested> = SortedMap::new();
        for position in 0..needs.len() {
            let need = &needs[position];
            let arguments = need.arguments.clone();
            if need.is_met() {
                continue;
            }
            let mut rivals = needs.iter().filter(|other| need.endangers(other)).peekable();
            let result = self.pattern_for(route, need).and_then(|pattern| {
                if rivals.peek().is_none() {
                    return Ok((pattern, None));
                }
                if !need.is_get() || rivals.any(Need::may_be_get) {
                    return Err(SHARED_PATH.to_owned());
                }
                Ok((pattern, Some(self.copy_for(route, common, need)?)))
            });
            match result {
                Ok((pattern, None)) => {
                    let own = &mut nested.entry(pattern).or_default().arguments;
                    if own.iter().all(Option::is_none) {
                        *own = arguments;
                    }
                }
                Ok((pattern, reads)) => nested.entry(pattern).or_default().reads = reads,
                Err(mut cause) => {
                    if let Some(Err(more)) =
                        need.is_get().then(|| self.copy_for(route, common, need))
                        && more != cause
                    {
                        cause += &format!("; and no split by method is safe, since {more}");
                    }
                    let place = route.location.place();
                    let reason = format!(
                        "it needs a location of its own within that at {place}, but {cause}"
                    );
                    for directive in (0..MODELLED.len()).filter(|at| arguments[*at].is_some()) {
                        needs[position].reject(directive, &reason, self.export);
                    }
                }
            }
        }

        let mut names: SortedMap<Vec<String>, String> = SortedMap::new();
        for (pattern, Nested { arguments, reads }) in nested {
            let mut body = vec![text_of(route.pass)];
            body.extend(settings(route, &arguments));
            let name = reads.map(|reads| {
                let name = names.entry(reads.clone());
                name.or_insert_with(|| self.add_named(route.location, &reads)).clone()
            });
            let name = name.or_else(|| for_all_paths.clone());
            body.extend(name.iter().flat_map(|name| Split::lines(name)));
            self.add_nested(route.location, &pattern, &body);
        }
    }

    /// Hands all GET requests of a location to a named one, if they need the same and some cannot
    /// have it by their path. Returns its name.
    fn split_location(
        &mut self,
        route: &'a Route<'a>,
        common: &Arguments,
        needs: &mut [Need<'_>],
    ) -> Option<String> {
        let reads = Vec::from_iter(needs.iter().filter(|need| need.may_be_get()));
        let first = reads.first().filter(|first| !first.is_met())?;
        let has_no_location = |need: &&Need<'_>| {
            needs.iter().any(|other| need.endangers(other))
                || self.pattern_for(route, need).is_err()
        };
        let agree = reads.iter().all(|need| need.is_get() && need.arguments == first.arguments);
        if !agree || !reads.iter().any(has_no_location) {
            return None;
        }
        let copies: Result<Vec<_>, _> =
            reads.iter().map(|need| self.copy_for(route, common, need)).collect();
        let name = self.add_named(route.location, &copies.ok()?[0]);

        // Behind the last condition, so that the others have decided first.
        let mut own = route.location.children().iter();
        let last = own.rfind(|own| matches!(own.word(0), "if" | "rewrite" | "set"));
        for line in Split::lines(&name) {
            match last {
                Some(last) => self.add_behind(last, &[line]),
                None => add_after(self.edits, route.location, &line),
            }
        }
        for need in needs.iter_mut().filter(|need| need.may_be_get()) {
            need.arguments = Arguments::default();
        }
        Some(name)
    }

    /// The body of a named location that gives a need its arguments, or why none can.
    fn copy_for(
        &self,
        route: &'a Route<'a>,
        common: &Arguments,
        need: &Need<'_>,
    ) -> Result<Vec<String>, String> {
        let mut directives = Vec::new();
        for copy in self.copies(route) {
            directives = self.all.copy_of(copy, need.path().unwrap_or(""))?;
        }
        let arguments: Arguments =
            std::array::from_fn(|at| need.arguments[at].clone().or_else(|| common[at].clone()));
        for at in (0..MODELLED.len()).filter(|at| arguments[*at].is_some()) {
            check_can_set(route, at)?;
            directives.retain(|own| own.word(0) != name_of(route, at));
        }
        Ok(directives.into_iter().map(text_of).chain(settings(route, &arguments)).collect())
    }

    /// What follows `location` for the path of a need, or why nothing can.
    fn pattern_for(&self, route: &Route<'_>, need: &Need<'_>) -> Result<String, String> {
        let path = need.path().unwrap_or("");
        let expression = expression_of(path).ok_or("it has no plain `path`")?;
        let outer = self.all.pattern(route);
        if matches!(outer, Pattern::Exact(_)) {
            return Err(SHARED_PATH.to_owned());
        }
        for copy in self.copies(route) {
            self.all.check_inheritance(copy, path)?;
            if outer.matches(path) == Some(false) || self.all.is_redirected_to(copy, path) {
                return Err("its requests get there under another path".into());
            }
            if let Some(rival) = self.all.rival(copy, path) {
                return Err(format!(
                    "another location, at {}, may take some of its requests",
                    rival.place()
                ));
            }
        }

        // With `= /books/`, nginx would redirect `/books`. An expression can only hold expressions.
        let is_exact =
            !path.ends_with('/') && !path.split('/').any(is_parameter) && !outer.is_expression();
        if is_exact {
            return Ok(format!("= {path}"));
        }
        match self.copies(route).find_map(|copy| self.all.reader_of_captures(copy)) {
            Some(reader) => Err(format!(
                "a new expression would empty the capture that {} reads: give that a name",
                reader.place()
            )),
            None => Ok(format!("~ {expression}")),
        }
    }

    /// Adds a location at the end of another, so that earlier expressions keep their requests.
    fn add_nested(&mut self, outer: &Directive<'_>, pattern: &str, body: &[String]) {
        self.export.remark(
            "A nested `location` gives one path its own timeouts or retries, and inherits the other \
             settings.",
        );
        let source = outer.source;
        let before = source.text[..outer.close - 1].trim_end_matches([' ', '\t']);
        if !before.ends_with('\n') {
            let text = format!(" location {pattern} {{ {} }}", body.join(" "));
            return self.edits.insert(source, before.len(), text);
        }

        let margin = indentation(source, outer.children().first().unwrap_or(outer).span().start);
        for line in block(outer, pattern, body) {
            self.edits.add_line_below(source, before.len() - 1, &format!("{margin}{line}"));
        }
    }

    /// Adds a named location behind the one that it copies, and returns its name.
    fn add_named(&mut self, original: &Directive<'_>, body: &[String]) -> String {
        let is_taken = |name: &str| {
            let mut patterns = self.all.blocks.iter().filter_map(|block| block.pattern.as_ref());
            patterns.any(|pattern| matches!(pattern, Pattern::Named(own) if *own == name))
        };
        let name = loop {
            *self.named += 1;
            let name = format!("@hms_reads_{}", self.named);
            if !is_taken(&name) {
                break name;
            }
        };
        self.add_behind(original, &block(original, &name, body));
        self.export.remark(
            "`try_files` hands GET requests to a named copy of their location, and the empty `if` \
             keeps the other methods where they are. When you edit the location, edit its copy too. \
             A GET that your traces lack may get the new settings as well.",
        );
        name
    }

    /// Adds lines behind a directive and its block: below it if it ends its line, or else in that.
    fn add_behind(&mut self, anchor: &Directive<'_>, lines: &[String]) {
        let source = anchor.source;
        let rest = source.text[anchor.close..].trim_start_matches([' ', '\t', '\r']);
        if rest.is_empty() || rest.starts_with(['\n', '#']) {
            let margin = indentation(source, anchor.span().start);
            for line in lines {
                self.edits.add_line_below(source, anchor.close, &format!("{margin}{line}"));
            }
        } else {
            let lines = Vec::from_iter(lines.iter().map(|line| line.trim_start()));
            self.edits.insert(source, anchor.close, format!(" {}", lines.join(" ")));
        }
    }
}

/// A directive as its file has it.
fn text_of(directive: &Directive<'_>) -> String {
    directive.source.text[directive.span().start..directive.close].to_owned()
}

/// The directives that set some arguments.
fn settings(route: &Route<'_>, arguments: &Arguments) -> impl Iterator<Item = String> {
    let line = |(at, text): (usize, &Option<String>)| {
        Some(format!("{} {};", name_of(route, at), text.as_ref()?))
    };
    arguments.iter().enumerate().filter_map(line)
}

/// The lines of a location, whose body is indented as that of a `model` is.
fn block(model: &Directive<'_>, pattern: &str, body: &[String]) -> Vec<String> {
    let [outer, inner] = [model, model.children().first().unwrap_or(model)]
        .map(|directive| indentation(model.source, directive.span().start));
    let step = inner.strip_prefix(outer).filter(|step| !step.is_empty()).unwrap_or("    ");
    let body = body.iter().map(|line| format!("{step}{line}"));
    [format!("location {pattern} {{")].into_iter().chain(body).chain(["}".to_owned()]).collect()
}
