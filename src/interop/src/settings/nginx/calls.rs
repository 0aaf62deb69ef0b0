//! Gives each operation the timeouts and retries of its location.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::attempts;
use super::passage::{self, Passage};
use super::routes::{Route, Routes, is_setting};
use super::services::{self, CONDITIONS, Policy, Service};
use super::syntax::Directive;
use crate::note::{Note, NoteKind};
use crate::settings::proxy::note_statuses;
use crate::settings::recorder::{Recorder, note};
use crate::settings::{Coverage, KnownOperation, Scope, SystemSettings, UndecidedRule, Value};
use crate::source::Place;

/// A key, its value, and the line that states it.
type Stated = (&'static str, Value, Option<Place>);

/// The calls to one upstream.
pub(super) struct Calls<'a> {
    pub(super) name: &'a str,
    pub(super) all: &'a Routes<'a>,
    pub(super) service: &'a Service<'a>,
    pub(super) known: &'a [KnownOperation],
    /// Whether nginx has no other server to try.
    pub(super) has_one_peer: bool,
}

impl Calls<'_> {
    /// Records the first location for all calls, and for each operation what differs from that.
    pub(super) fn record(&self, found: &mut SystemSettings) {
        if self.service.routes.is_empty() {
            return;
        }
        let mut recorder = Recorder { found, scope: Scope::calls_to(self.name) };
        for (key, value, place) in self.values(Some(0)) {
            let is_unstated = match key {
                "retry.non_idempotent" => value == Value::Switch(false),
                "retry.within" => place.is_none(),
                _ => false,
            };
            if !is_unstated {
                recorder.push(key, value, place);
            }
        }

        let traced =
            self.known.iter().map(|operation| passage::request_line(&operation.wire)).collect();
        let mut passages = Vec::new();
        for operation in self.known {
            let passage = Passage::of(
                self.all,
                self.service,
                passage::request_line(&operation.wire),
                &traced,
            );
            recorder.scope = Scope::Calls {
                from: None,
                to: Some(self.name.to_owned()),
                operation: Some(operation.name.clone()),
            };
            for (key, value, place) in self.differences(passage.modelled(), Some(0)) {
                recorder.push(key, value, place);
            }
            passages.push(passage);
        }

        for position in 0..self.service.routes.len() {
            self.describe(position, &passages, found);
        }
        self.list_undecided(&passages, &mut found.coverage);
        self.note_unlocated(&passages, found);

        let mut stated =
            self.known.iter().zip(&passages).filter(|(known, _)| known.wire.path.is_some());
        if stated.any(|(_, passage)| !passage.positions().eq([0])) {
            found.coverage.divided.insert(self.name.to_owned());
        }
    }

    /// Names the paths that no location passes on. If these are all, the files or the paths are not
    /// those of the running system, and a review can judge no location.
    fn note_unlocated(&self, passages: &[Passage], found: &mut SystemSettings) {
        let operations = self.known.iter().zip(passages);
        let unlocated = operations.filter(|(_, passage)| passage.modelled().is_none());
        let paths = SortedSet::from_iter(
            unlocated.filter_map(|(operation, _)| operation.wire.path.as_deref()),
        );
        let heading = format!(
            "no location passes these paths to `{}`, so they have nginx's default timeouts and retries",
            self.name
        );
        found.notes.extend(Note::listing(NoteKind::Assumed, &heading, &paths));

        if !paths.is_empty() && passages.iter().all(|passage| passage.modelled().is_none()) {
            found.coverage.undecided.push(UndecidedRule {
                place: self.service.routes[0].0.location.place(),
                service: self.known[0].service.clone(),
                keys: self.values(None).into_iter().map(|(key, ..)| key).collect(),
            });
        }
    }

    /// The values of one location that another does not have.
    fn differences(
        &self,
        position: Option<usize>,
        other: Option<usize>,
    ) -> impl Iterator<Item = Stated> {
        let [own, other] = [position, other].map(|at| self.values(at));
        own.into_iter().zip(other).filter(|(own, other)| own.1 != other.1).map(|(own, _)| own)
    }

    /// Says whether the model follows a location.
    fn describe(&self, position: usize, passages: &[Passage], found: &mut SystemSettings) {
        let Calls { name, all, service, known, .. } = *self;
        let (route, policy) = &service.routes[position];
        let is_like = |other: usize| service.routes[other].1 == *policy;
        let paths: Vec<&str> = (known.iter().zip(passages))
            .filter(|(_, passage)| {
                passage.taken.contains(&position) && passage.modelled().is_some_and(is_like)
            })
            .filter_map(|(operation, _)| operation.wire.path.as_deref())
            .collect();

        if paths.is_empty() && !is_like(0) {
            let text = format!(
                "the other timeouts or retries with which this location calls `{name}`: no traced \
                 path shows which requests get them"
            );
            note(found, NoteKind::Ignored, route.location.place(), text);
            let may_be_taken = known.iter().any(|operation| {
                let (method, path) = passage::request_line(&operation.wire);
                path.and_then(|path| all.leads_to(route, method, path)) != Some(false)
            });
            if may_be_taken {
                let lines = local_settings(route).chain([route.location]);
                let remedies = lines.map(|line| (line.place(), Some(known[0].service.clone())));
                found.coverage.unread_remedies.extend(remedies);
            }
            return;
        }

        self.list_followed(route, &paths, &mut found.coverage);
        if position == 0 || !is_like(0) {
            let text = format!("the timeouts and retries with which this location calls `{name}`");
            note(found, NoteKind::Read, route.location.place(), text);
            if let [_, _, Some(list), ..] = route.settings {
                let words = services::conditions(route).into_iter();
                note_statuses(
                    found,
                    name,
                    words.filter_map(|word| word.strip_prefix("http_")),
                    list.place(),
                );
            }
        }
    }

    /// Lists the settings of a location, and its other lines if they only single out these paths.
    fn list_followed(&self, route: &Route<'_>, paths: &[&str], coverage: &mut Coverage) {
        let mut followed: Vec<&Directive> = local_settings(route).collect();
        let repeated: Option<Vec<_>> = paths
            .iter()
            .map(|path| self.all.repeated_directives(self.service, route, path))
            .collect();
        if let Some(directives) = repeated.and_then(|mut by_path| by_path.pop()) {
            followed.extend(directives);
            followed.push(route.location);
        }
        followed.extend(self.all.lines_of_split(route).into_iter().flatten());

        // Several directives can share a line.
        let starts: SortedSet<usize> = followed.iter().map(|own| own.span().start).collect();
        let others =
            route.location.children().iter().filter(|own| !starts.contains(&own.span().start));
        let shared: SortedSet<Place> = others.map(Directive::place).collect();
        let lines = followed.into_iter().map(Directive::place);
        coverage.followed.extend(lines.filter(|line| !shared.contains(line)));
    }

    /// Lists the locations that may give a traced path other values than the model does.
    fn list_undecided(&self, passages: &[Passage], coverage: &mut Coverage) {
        let mut keys: SortedMap<usize, SortedSet<&'static str>> = SortedMap::new();
        let operations = self.known.iter().zip(passages);
        for (_, passage) in operations.filter(|(operation, _)| operation.wire.path.is_some()) {
            for position in passage.positions() {
                for (key, ..) in self.differences(Some(position), passage.modelled()) {
                    keys.entry(position).or_default().insert(key);
                }
            }
        }
        for (position, keys) in keys {
            coverage.undecided.push(UndecidedRule {
                place: self.service.routes[position].0.location.place(),
                service: self.known[0].service.clone(),
                keys: keys.into_iter().collect(),
            });
        }
    }

    /// The values of a location, or else the defaults, always for the same keys.
    fn values(&self, position: Option<usize>) -> Vec<Stated> {
        let route = position.map(|at| self.service.routes[at]);
        let policy = route.map_or_else(Policy::default, |(_, policy)| policy);
        let stated = route.map(|(route, _)| route.settings).unwrap_or_default();
        let [read, connect, list, tries, within] =
            stated.map(|stated| stated.map(Directive::place));
        let attempts = if self.has_one_peer { 1 } else { attempts(policy.tries) };

        let mut values = vec![
            ("timeout", Value::Duration(policy.read_timeout), read),
            ("connect_timeout", Value::Duration(policy.connect_timeout), connect),
            ("retry.attempts", Value::Integer(attempts), tries),
            ("retry.within", Value::Duration(policy.within), within),
        ];
        for ((key, _), on) in CONDITIONS.into_iter().zip(policy.conditions) {
            values.push((key, Value::Switch(on), list.clone()));
        }
        values.push(("retry.non_idempotent", Value::Switch(policy.non_idempotent), list));
        values
    }
}

fn local_settings<'a>(route: &Route<'a>) -> impl Iterator<Item = &'a Directive<'a>> {
    route.location.children().iter().filter(|directive| is_setting(directive))
}
