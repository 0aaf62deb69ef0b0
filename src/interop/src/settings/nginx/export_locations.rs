//! Writes timeouts and retries into the locations that pass to an upstream.
//!
//! A value that all operations of a location need is written into it. Otherwise each path that
//! needs it gets a location within that one, which inherits its headers, limits and access rules.
//! Paths that no trace shows then keep their settings.

use hms_machine::protocol::Wire;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_settings::Part::NginxLocation;

use super::export::add_after;
use super::locations::{Passage, Pattern};
use super::routes::{MODELLED, Route, Routes};
use super::services::{self, CONDITIONS, Policy, Service};
use super::syntax::Directive;
use crate::route::is_parameter;
use crate::settings::directives::{Edits, indentation, time_text};
use crate::settings::paths::expression_of;
use crate::settings::proxy::{RESENDS, switch_word};
use crate::settings::targets::Target;
use crate::settings::{Export, Request, Scope, Value};

/// The beginnings of the keys that a location sets.
const KEYS: [&str; 3] = ["timeout", "connect_timeout", "retry."];
/// The position of `proxy_next_upstream` in [`MODELLED`].
const LIST: usize = 2;

/// New arguments for the directives of [`MODELLED`].
type Arguments = [Option<String>; MODELLED.len()];

pub(super) fn is_of_location(key: &str) -> bool {
    KEYS.iter().any(|start| key.starts_with(start))
}

/// What the calls of one target need of a location.
struct Need<'t> {
    target: &'t mut Target<String>,
    arguments: Arguments,
    /// Whether nginx can repeat them once they are sent.
    is_repeatable: bool,
}

impl Need<'_> {
    fn depends_on(&self, directive: usize) -> bool {
        directive != LIST || self.is_repeatable
    }

    /// Its requests as a location sees them, which is without their method.
    fn wire(&self) -> Wire {
        Wire { path: self.target.calls[0].wire.path.clone(), ..Wire::default() }
    }

    fn reject(&mut self, directive: usize, reason: &str, export: &mut Export) {
        if directive == LIST {
            CONDITIONS.iter().for_each(|(key, _)| self.target.reject(key, reason, export));
        } else {
            self.target.reject(MODELLED[directive], reason, export);
        }
    }
}

/// The locations of one upstream.
pub(super) struct Locations<'a> {
    pub(super) request: &'a Request<'a>,
    pub(super) all: &'a Routes<'a>,
    pub(super) service: &'a Service<'a>,
    pub(super) edits: &'a mut Edits,
    pub(super) export: &'a mut Export,
}

impl Locations<'_> {
    /// Writes the changes of the upstream's targets.
    pub(super) fn write(&mut self, targets: &mut [Target<String>]) {
        // Where operations have targets, the one before them has only keys of the upstream.
        let first = targets.iter().position(Target::is_operation).unwrap_or(0);
        let targets = &mut targets[first..];
        let mut calls = targets.iter().flat_map(|target| &target.calls);
        let only_posts = self.service.is_grpc() || calls.all(|call| call.wire.has_unsafe_method());
        let positions: Vec<Vec<usize>> =
            targets.iter_mut().map(|target| self.locate(target, only_posts)).collect();
        let has_changes = targets.iter().any(|target| KEYS.iter().any(|key| target.wants(key)));
        let tested: Vec<usize> =
            positions.iter().flatten().map(|at| self.service.routes[*at].0.block).collect();

        for (position, (route, policy)) in self.service.routes.iter().enumerate() {
            let mut needs: Vec<Need> = (targets.iter_mut().zip(&positions))
                .filter(|(_, positions)| positions.contains(&position))
                .map(|(target, _)| self.take_need(target, route, policy))
                .collect();
            if needs.is_empty() && has_changes {
                self.export.remark(format!(
                    "The location at {} stays as it is: it has settings of its own, is for \
                     WebSockets, or takes no simulated request.",
                    route.location.place()
                ));
            }
            if route.upgrades && needs.iter().any(|need| need.target.wants("timeout")) {
                self.export
                    .remark("`proxy_read_timeout` also closes WebSockets that are idle so long.");
            }
            self.write_common(route, &mut needs, &tested);
            self.write_nested(route, &mut needs);
        }
    }

    /// The location that the model gives a target, and those like it that its calls may take too.
    /// Rejects the changes that cannot be written there.
    fn locate(&mut self, target: &mut Target<String>, only_posts: bool) -> Vec<usize> {
        let routes = &self.service.routes;
        let path = target.calls[0].wire.path.as_deref().filter(|_| target.is_operation());
        let passage = Passage::of(self.all, self.service, path);
        let Some((route, policy)) = routes.get(passage.modelled()) else {
            let reason = "no location of the files passes requests to this upstream";
            KEYS.iter().for_each(|key| target.reject(key, reason, self.export));
            return Vec::new();
        };

        let has_own_baseline = self.request.baseline.iter().any(|setting| {
            matches!(setting.scope, Scope::Calls { operation: Some(_), .. })
                && setting.scope.covers(&target.part.in_scenario)
        });
        if *policy != routes[0].1 && !has_own_baseline {
            let reason =
                "its location has settings of its own, which the model lacks: import again";
            KEYS.iter().for_each(|key| target.reject(key, reason, self.export));
        }
        self.check_methods(target, policy, only_posts);

        let modelled = passage.modelled();
        let mut positions = [vec![modelled], passage.taken, passage.undecided].concat();
        positions.retain(|at| routes[*at].1 == *policy && routes[*at].0.upgrades == route.upgrades);
        let mut reached = vec![modelled];
        for call in &target.calls {
            let passage = Passage::of(self.all, self.service, call.wire.path.as_deref());
            reached.extend(passage.taken.into_iter().chain(passage.undecided));
        }
        positions.retain(|at| reached.contains(at));
        if let Err(reason) =
            positions.iter().try_for_each(|at| self.all.check_is_read(&routes[*at].0))
        {
            KEYS.iter().for_each(|key| target.reject(key, &reason, self.export));
        }
        positions
    }

    /// Whether the user has `non_idempotent`. No export adds it, since it repeats writes.
    fn repeats_every_method(&self, target: &Target<String>, policy: &Policy) -> bool {
        target
            .switch_of_fragment(self.request, "retry.non_idempotent")
            .unwrap_or(policy.non_idempotent)
    }

    /// Rejects conditions that act on no call, and says which methods more retries repeat.
    fn check_methods(&mut self, target: &mut Target<String>, policy: &Policy, only_posts: bool) {
        let repeats_all = self.repeats_every_method(target, policy);
        if only_posts && !repeats_all {
            let reason = "every call is a POST, a PATCH or gRPC, which nginx does not repeat once \
                          it is sent: add `non_idempotent` only if all may be executed twice";
            RESENDS.iter().for_each(|key| target.reject(key, reason, self.export));
        }
        let wanted = &target.wanted;
        let tries_more = match wanted.get("retry.attempts") {
            Some(Value::Integer(tries)) => policy.tries > 0 && *tries > policy.tries,
            _ => false,
        };
        if tries_more || RESENDS.iter().any(|key| wanted.get(*key) == Some(&Value::Switch(true))) {
            self.export.remark(if repeats_all {
                "With your `non_idempotent`, nginx repeats requests of every method that a server \
                 may have carried out."
            } else {
                "nginx repeats requests that a server may have carried out, also PUT and DELETE. \
                 It repeats no POST, PATCH or gRPC call that was sent."
            });
        }
    }

    fn take_need<'t>(
        &self,
        target: &'t mut Target<String>,
        route: &Route<'_>,
        policy: &Policy,
    ) -> Need<'t> {
        let repeats_all = self.repeats_every_method(target, policy);
        let changes_list = CONDITIONS.iter().any(|(key, _)| target.wants(key));
        let switches = target.take_conditions(self.request, CONDITIONS.map(|(key, _)| key));
        let arguments = [
            target.take_time("timeout").map(time_text),
            target.take_time("connect_timeout").map(time_text),
            changes_list.then(|| list(route, switches, repeats_all)),
            target.take_count("retry.attempts").map(|count| count.to_string()),
        ];
        let is_repeatable =
            repeats_all || target.calls.iter().any(|call| !call.wire.has_unsafe_method());
        Need { target, arguments, is_repeatable }
    }

    /// Writes the arguments on which the needs agree into the location, and leaves them the others.
    /// `tested` are the blocks of the locations that simulated calls to this upstream take.
    fn write_common(&mut self, route: &Route<'_>, needs: &mut [Need<'_>], tested: &[usize]) {
        for directive in 0..MODELLED.len() {
            let mut concerned = needs.iter().filter(|need| need.depends_on(directive));
            let first = concerned.next().or(needs.first());
            let mut common =
                (first.and_then(|need| need.arguments[directive].clone())).filter(|text| {
                    concerned.all(|need| need.arguments[directive].as_ref() == Some(text))
                });

            // A location within this one would inherit the value, and might then repeat its writes.
            if common.is_some()
                && let Some(heir) = self.untested_heir(route, directive, tested)
            {
                common = None;
                let reason = format!(
                    "the location at {} would inherit it untested: state `{}` there",
                    heir.location.place(),
                    name_of(route, directive)
                );
                for need in needs.iter_mut().filter(|need| !need.target.is_operation()) {
                    need.reject(directive, &reason, self.export);
                    need.arguments[directive] = None;
                }
            }

            if let Some(text) = &common
                && let Err(reason) = self.set_directive(route, directive, text)
            {
                needs.iter_mut().for_each(|need| need.reject(directive, &reason, self.export));
            }
            for need in
                needs.iter_mut().filter(|need| common.is_some() || !need.depends_on(directive))
            {
                need.arguments[directive] = None;
            }
        }
    }

    /// A location within `outer` that inherits a directive from it, and is not among the `tested`.
    fn untested_heir(
        &self,
        outer: &Route<'_>,
        directive: usize,
        tested: &[usize],
    ) -> Option<&Route<'_>> {
        let origin = |route: &Route<'_>| {
            route.settings[directive].map(|stated| (stated.place(), stated.span()))
        };
        self.all.routes.iter().find(|inner| {
            !tested.contains(&inner.block)
                && inner.module == outer.module
                && self.all.ancestry(inner).any(|block| block == outer.block)
                && origin(inner) == origin(outer)
        })
    }

    /// Sets a directive of [`MODELLED`] in a location, or says why it cannot.
    fn set_directive(
        &mut self,
        route: &Route<'_>,
        directive: usize,
        value: &str,
    ) -> Result<(), String> {
        let name = name_of(route, directive);
        let is_in_file = |stated: &Directive<'_>| {
            route.location.children().iter().any(|child| std::ptr::eq(child, stated))
        };
        match route.settings[directive] {
            Some(stated) if is_in_file(stated) => {
                let range = stated.words[1].span.start..stated.span().end;
                self.edits.replace(stated.source, range, value.to_owned());
            }
            // nginx rejects a second directive of this name in the location.
            Some(stated) if route.is_local[directive] => {
                return Err(format!(
                    "`{name}` comes from {}, which other locations may include too: move it into \
                     the location",
                    stated.place()
                ));
            }
            _ => {
                let anchor = if is_in_file(route.pass) { route.pass } else { route.location };
                add_after(self.edits, anchor, &format!("{name} {value};"));
            }
        }
        Ok(())
    }

    /// Gives each need that still has arguments a location of its own.
    fn write_nested(&mut self, route: &Route<'_>, needs: &mut [Need<'_>]) {
        let mut nested = SortedMap::new();
        for position in 0..needs.len() {
            let arguments = needs[position].arguments.clone();
            if arguments.iter().all(Option::is_none) {
                continue;
            }
            match self.pattern_for(route, &needs[position], needs) {
                Ok(pattern) => _ = nested.entry(pattern).or_insert(arguments),
                Err(cause) => {
                    let reason = format!(
                        "it needs a location of its own within that at {}, but {cause}",
                        route.location.place()
                    );
                    for directive in (0..MODELLED.len()).filter(|at| arguments[*at].is_some()) {
                        needs[position].reject(directive, &reason, self.export);
                    }
                }
            }
        }

        for (pattern, arguments) in nested {
            let mut body = vec![format!("{};", &route.pass.source.text[route.pass.span()])];
            for (directive, text) in arguments.into_iter().enumerate() {
                body.extend(text.map(|text| format!("{} {text};", name_of(route, directive))));
            }
            self.add_location(route.location, &pattern, &body);
            self.export.remark(
                "A nested `location` gives one path its own timeouts or retries, and inherits the \
                 other settings.",
            );
        }
    }

    /// What follows `location` for the path of a need, or why nothing can.
    fn pattern_for(
        &self,
        route: &Route<'_>,
        need: &Need<'_>,
        all: &[Need<'_>],
    ) -> Result<String, String> {
        let wire = need.wire();
        let path = wire.path.as_deref().unwrap_or("");
        let expression = expression_of(path).ok_or("it has no plain `path`")?;
        let is_endangered = |other: &Need<'_>| {
            let differs = |at: usize| {
                need.arguments[at].is_some() && need.arguments[at] != other.arguments[at]
            };
            other.target.calls.iter().any(|call| call.is_write)
                && !other.wire().is_distinct_from(&wire)
                && (0..MODELLED.len()).any(|at| other.depends_on(at) && differs(at))
        };
        let outer = Pattern::of(route.location);
        if all.iter().any(is_endangered) || matches!(outer, Pattern::Exact(_)) {
            return Err(
                "another operation has the same path, and a location takes all methods".into()
            );
        }
        self.all.check_inheritance(route)?;
        if self.all.leads_to(route, path) != Some(true) || self.all.has_rival(route, path) {
            return Err("another location may take some of its requests".into());
        }

        // With `= /books/`, nginx would redirect `/books`. An expression can only hold expressions.
        let is_exact =
            !path.ends_with('/') && !path.split('/').any(is_parameter) && !outer.is_expression();
        if is_exact {
            return Ok(format!("= {path}"));
        }
        match self.all.reader_of_captures(route) {
            Some(reader) => Err(format!(
                "a new expression would empty the capture that {} reads: give that a name",
                reader.place()
            )),
            None => Ok(format!("~ {expression}")),
        }
    }

    /// Adds a location at the end of another, so that earlier expressions keep their requests.
    fn add_location(&mut self, outer: &Directive<'_>, pattern: &str, body: &[String]) {
        let source = outer.source;
        let before = source.text[..outer.close - 1].trim_end_matches([' ', '\t']);
        if !before.ends_with('\n') {
            let text = format!(" location {pattern} {{ {} }}", body.join(" "));
            return self.edits.insert(source, before.len(), text);
        }

        let margin = indentation(source, outer.children().first().unwrap_or(outer).span().start);
        let step = margin.strip_prefix(indentation(source, outer.span().start)).unwrap_or("    ");
        let mut lines = vec![format!("{margin}location {pattern} {{")];
        lines.extend(body.iter().map(|line| format!("{margin}{step}{line}")));
        lines.push(format!("{margin}}}"));
        for line in lines {
            self.edits.add_line_below(source, before.len() - 1, &line);
        }
    }
}

fn name_of(route: &Route<'_>, directive: usize) -> String {
    format!("{}_{}", route.module, NginxLocation.field(MODELLED[directive]).name())
}

/// The arguments of `proxy_next_upstream`, with the conditions that stay.
fn list(
    route: &Route<'_>,
    switches: [Option<bool>; CONDITIONS.len()],
    repeats_all: bool,
) -> String {
    let mut words = services::conditions(route);
    words.retain(|word| word.chars().all(|sign| sign.is_alphanumeric() || sign == '_'));
    // `error` stands for refusals and resets, and stays if one of them needs it.
    let mut conditions = Vec::from_iter(CONDITIONS.iter().zip(switches));
    conditions.shared_sort_by_key(|(_, on)| *on);
    for ((_, word), on) in conditions {
        if let Some(on) = on {
            switch_word(&mut words, word, on);
        }
    }
    switch_word(&mut words, "non_idempotent", repeats_all);
    if words.is_empty() { "off".to_owned() } else { words.join(" ") }
}
