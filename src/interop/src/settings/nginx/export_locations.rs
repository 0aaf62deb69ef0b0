//! Writes timeouts and retries into the locations that pass to an upstream.
//!
//! A value that all operations of a location need is written into it. The others get
//! [rules of their own](super::export_rules).
//!
//! **Contract.** A change is written only into all locations that its calls may take, and only if
//! every file that can apply to them was read. Otherwise it is rejected with what is missing.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::Part::NginxLocation;

use super::export::add_after;
use super::includes;
use super::passage::{self, Passage, RequestLine};
use super::routes::{MODELLED, Route, Routes};
use super::services::{self, CONDITIONS, Policy, Service};
use super::syntax::Directive;
use crate::route::ANY_PATH;
use crate::settings::directives::{Edits, time_text};
use crate::settings::paths::typical;
use crate::settings::proxy::{RESENDS, switch_word};
use crate::settings::targets::Target;
use crate::settings::{Export, Request, Scope, Value};

/// The beginnings of the keys that a location sets.
const KEYS: [&str; 3] = ["timeout", "connect_timeout", "retry."];
/// The position of `proxy_next_upstream` in [`MODELLED`].
const LIST: usize = 2;

/// New arguments for the directives of [`MODELLED`].
pub(super) type Arguments = [Option<String>; MODELLED.len()];

pub(super) fn is_of_location(key: &str) -> bool {
    KEYS.iter().any(|start| key.starts_with(start))
}

/// What the calls of one target need of a location.
pub(super) struct Need<'t> {
    pub(super) target: &'t mut Target<String>,
    pub(super) arguments: Arguments,
    /// Whether nginx can repeat them once they are sent.
    is_repeatable: bool,
}

impl Need<'_> {
    pub(super) fn depends_on(&self, directive: usize) -> bool {
        directive != LIST || self.is_repeatable
    }

    pub(super) fn reject(&mut self, directive: usize, reason: &str, export: &mut Export) {
        keys_of(directive).for_each(|key| self.target.reject(key, reason, export));
    }
}

/// The keys that a directive of [`MODELLED`] sets.
fn keys_of(directive: usize) -> impl Iterator<Item = &'static str> {
    let conditions = CONDITIONS.into_iter().filter(move |_| directive == LIST).map(|(key, _)| key);
    conditions.chain((directive != LIST).then_some(MODELLED[directive]))
}

/// The locations of one upstream.
pub(super) struct Locations<'a> {
    pub(super) request: &'a Request<'a>,
    pub(super) all: &'a Routes<'a>,
    pub(super) service: &'a Service<'a>,
    pub(super) edits: &'a mut Edits,
    pub(super) export: &'a mut Export,
    /// How many named locations the export has added.
    pub(super) named: &'a mut usize,
}

impl<'a> Locations<'a> {
    /// Writes the changes of the upstream's targets.
    pub(super) fn write(&mut self, targets: &mut [Target<String>]) {
        // Where operations have targets, the one before them has only keys of the upstream.
        let first = targets.iter().position(Target::is_operation).unwrap_or(0);
        let targets = &mut targets[first..];
        let mut calls = targets.iter().flat_map(|target| &target.calls);
        let only_posts = self.service.is_grpc() || calls.all(|call| call.wire.has_unsafe_method());
        let to = targets[0].calls[0].to.clone();
        let calls = self.request.calls.iter().filter(|call| call.to == to);
        let traced = calls.map(|call| passage::request_line(&call.wire)).collect();
        let positions: Vec<Vec<usize>> =
            targets.iter_mut().map(|target| self.locate(target, &traced, only_posts)).collect();

        // A change goes into all locations of its calls or into none, and giving it up can affect
        // the others. So the edits are tried until none is rejected.
        let count = |targets: &[Target<String>]| -> usize {
            targets.iter().map(|target| target.wanted.len()).sum()
        };
        loop {
            let before = count(targets);
            let mut tried = Export::default();
            Locations { edits: &mut Edits::default(), export: &mut tried, named: &mut 0, ..*self }
                .write_located(targets, &positions);
            for rejected in tried.unsupported {
                self.export.reject(&rejected.setting, rejected.reason);
            }
            if count(targets) == before {
                return self.write_located(targets, &positions);
            }
        }
    }

    /// Writes the changes of each target into the locations at its `positions`.
    fn write_located(&mut self, targets: &mut [Target<String>], positions: &[Vec<usize>]) {
        let routes = &self.service.routes;
        let has_changes = targets.iter().any(|target| KEYS.iter().any(|key| target.wants(key)));
        let tested: [SortedSet<usize>; MODELLED.len()] = std::array::from_fn(|directive| {
            let blocks = |own: &[usize]| -> SortedSet<usize> {
                own.iter().map(|at| routes[*at].0.block).collect()
            };
            let mut tested = blocks(&positions.concat());
            // The model has one location for a call, so it cannot follow what only some inherit.
            for (target, own) in targets.iter().zip(positions) {
                let own = blocks(own);
                if own.len() > 1 && !keys_of(directive).any(|key| target.wants(key)) {
                    tested.retain(|block| !own.contains(block));
                }
            }
            tested
        });

        for (route, policy) in routes {
            // A file that is included twice is edited once.
            if self.copies(route).next().is_some_and(|first| first.block != route.block) {
                continue;
            }
            let is_here = |at: &usize| std::ptr::eq(routes[*at].0.location, route.location);
            let mut needs: Vec<Need> = (targets.iter_mut().zip(positions))
                .filter(|(_, positions)| positions.iter().any(is_here))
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
            let common = self.write_common(route, &mut needs, &tested);
            self.write_rules(route, &common, &mut needs);
        }
    }

    /// The location of a route in each place where its file is included.
    pub(super) fn copies(&self, route: &Route<'_>) -> impl Iterator<Item = &'a Route<'a>> {
        self.all.routes.iter().filter(|other| std::ptr::eq(other.location, route.location))
    }

    /// The locations that the calls of a target may take. Rejects the changes that cannot be written
    /// into all of them.
    fn locate(
        &mut self,
        target: &mut Target<String>,
        traced: &SortedSet<RequestLine<'_>>,
        only_posts: bool,
    ) -> Vec<usize> {
        let routes = &self.service.routes;
        let lines =
            SortedSet::from_iter(target.calls.iter().map(|call| passage::request_line(&call.wire)));
        let mut positions = Vec::new();
        let mut result = Ok(());
        for line @ (_, path) in lines {
            let mut own: Vec<usize> =
                Passage::of(self.all, self.service, line, traced).positions().collect();
            // Calls without a path stand for the requests of the first location, and of its likes.
            own.retain(|at| path.is_some() || is_alike(&routes[*at], &routes[0]));
            positions.extend(&own);
            result = result.and_then(|()| self.check_path(path, &own, positions.first()));
        }

        match positions.first().map(|at| &routes[*at].1) {
            Some(policy) => {
                self.check_methods(target, policy, only_posts);
                result = result.and_then(|()| self.check_baseline(target, policy));
            }
            // Whatever the files say after the edits, it does not apply to these calls.
            None if target.is_operation() => target.has_side_effect = |_| false,
            None => {}
        }
        if let Err(reason) = result {
            KEYS.iter().for_each(|key| target.reject(key, &reason, self.export));
        }
        positions
    }

    /// Fails with cause and fix unless the locations at `positions` are known to be all that a path
    /// takes, and treat it as the `modelled` one does.
    fn check_path(
        &self,
        path: Option<&str>,
        positions: &[usize],
        modelled: Option<&usize>,
    ) -> Result<(), String> {
        let routes = &self.service.routes;
        let shown = path.map_or("requests".to_owned(), |path| format!("`{}`", path.escape_debug()));
        self.all.check_other_passes(self.service, path.unwrap_or(&typical(ANY_PATH)))?;

        let Some(modelled) = modelled.filter(|_| !positions.is_empty()).map(|at| &routes[*at])
        else {
            if let Some(path) = path {
                let by_server: SortedMap<usize, &Route<'_>> =
                    routes.iter().map(|(route, _)| (self.all.server_of(route), *route)).collect();
                by_server.values().try_for_each(|route| self.all.check_way(route, path))?;
            }
            return Err(format!(
                "no location of the files passes {shown} to this upstream: give the file that has \
                 one, or correct the operation's `path` in the scenario"
            ));
        };

        for (route, _) in positions.iter().map(|at| &routes[*at]) {
            path.map_or(Ok(()), |path| self.all.check_way(route, path))?;
            self.copies(route).try_for_each(|copy| self.all.check_is_read(copy))?;

            let mut copies =
                routes.iter().filter(|(copy, _)| std::ptr::eq(copy.location, route.location));
            if let Some((other, _)) = copies.find(|copy| !is_alike(copy, modelled)) {
                return Err(format!(
                    "HMS cannot tell whether the location at {} or that at {} takes {shown}, and \
                     their timeouts, retries or `Upgrade` headers differ: make them equal, state the \
                     operation's `path` more exactly in the scenario, or edit them by hand",
                    modelled.0.location.place(),
                    other.location.place()
                ));
            }
        }
        Ok(())
    }

    /// Fails if the model has not given a target the values of its location.
    fn check_baseline(&self, target: &Target<String>, policy: &Policy) -> Result<(), String> {
        let has_own_baseline = self.request.baseline.iter().any(|setting| {
            matches!(setting.scope, Scope::Calls { operation: Some(_), .. })
                && setting.scope.covers(&target.part.in_scenario)
        });
        if *policy == self.service.routes[0].1 || has_own_baseline {
            return Ok(());
        }
        Err("its location has settings of its own, which the model lacks: import again".to_owned())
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
            target.take_time("retry.within").map(time_text),
        ];
        let is_repeatable =
            repeats_all || target.calls.iter().any(|call| !call.wire.has_unsafe_method());
        Need { target, arguments, is_repeatable }
    }

    /// Writes the arguments on which the needs agree into the location, and leaves them the others.
    /// `tested` has for each directive the blocks in which the simulation shows its effect. Returns
    /// what it has written.
    fn write_common(
        &mut self,
        route: &Route<'_>,
        needs: &mut [Need<'_>],
        tested: &[SortedSet<usize>],
    ) -> Arguments {
        let mut written = Arguments::default();
        for (directive, tested) in tested.iter().enumerate() {
            let mut concerned = needs.iter().filter(|need| need.depends_on(directive));
            let first = concerned.next().or(needs.first());
            let mut common =
                (first.and_then(|need| need.arguments[directive].clone())).filter(|text| {
                    concerned.all(|need| need.arguments[directive].as_ref() == Some(text))
                });

            // A location within this one would inherit the value, and might then repeat its writes.
            if common.is_some()
                && let Err(reason) = self.check_heirs(route, directive, tested)
            {
                common = None;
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
            written[directive] = common;
        }
        written
    }

    /// Fails with cause and fix if a location within `outer` may inherit a directive from it, and is
    /// not among the `tested`.
    fn check_heirs(
        &self,
        outer: &Route<'_>,
        directive: usize,
        tested: &SortedSet<usize>,
    ) -> Result<(), String> {
        // The blocks within a block follow it directly.
        let is_within = |inner: &usize| self.all.ancestry(*inner).any(|block| block == outer.block);
        for block in (outer.block..self.all.blocks.len()).take_while(is_within) {
            let block = &self.all.blocks[block];
            if let Some(include) = block.unread {
                return Err(includes::missing(include));
            }
            if let Some(owner) = block.owner.filter(|_| block.pattern.is_none() && block.has_pass())
            {
                return Err(format!(
                    "the `{}` at {} passes requests on too, and would inherit it untested: give \
                     them a location of their own, or edit it by hand",
                    owner.word(0),
                    owner.place()
                ));
            }
        }

        let origin = |route: &Route<'_>| {
            route.settings[directive].map(|stated| (stated.place(), stated.span()))
        };
        let heir = self.all.routes.iter().find(|inner| {
            inner.block != outer.block
                && !tested.contains(&inner.block)
                && inner.module == outer.module
                && is_within(&inner.block)
                && origin(inner) == origin(outer)
        });
        heir.map_or(Ok(()), |heir| {
            Err(format!(
                "the location at {} would inherit it untested: state `{}` there",
                heir.location.place(),
                name_of(outer, directive)
            ))
        })
    }

    /// Sets a directive of [`MODELLED`] in a location, or says why it cannot.
    fn set_directive(
        &mut self,
        route: &Route<'_>,
        directive: usize,
        value: &str,
    ) -> Result<(), String> {
        check_can_set(route, directive)?;
        match route.settings[directive] {
            Some(stated) if is_in_file(route, stated) => {
                let range = stated.words[1].span.start..stated.span().end;
                self.edits.replace(stated.source, range, value.to_owned());
            }
            _ => {
                let anchor =
                    if is_in_file(route, route.pass) { route.pass } else { route.location };
                add_after(self.edits, anchor, &format!("{} {value};", name_of(route, directive)));
            }
        }
        Ok(())
    }
}

/// Whether two locations treat a call in the same way.
fn is_alike(one: &(&Route<'_>, Policy), other: &(&Route<'_>, Policy)) -> bool {
    one.1 == other.1 && one.0.upgrades == other.0.upgrades
}

fn is_in_file(route: &Route<'_>, stated: &Directive<'_>) -> bool {
    route.location.children().iter().any(|child| std::ptr::eq(child, stated))
}

/// Fails with cause and fix if a location includes a directive of [`MODELLED`], since nginx rejects
/// a second one of that name.
pub(super) fn check_can_set(route: &Route<'_>, directive: usize) -> Result<(), String> {
    match route.settings[directive] {
        Some(stated) if route.is_local[directive] && !is_in_file(route, stated) => Err(format!(
            "`{}` comes from {}, which other locations may include too: move it into the location",
            name_of(route, directive),
            stated.place()
        )),
        Some(_) | None => Ok(()),
    }
}

pub(super) fn name_of(route: &Route<'_>, directive: usize) -> String {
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
