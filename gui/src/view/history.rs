//! Changes of configurations: from run to run, at forks, from generation to generation of a search;
//! and the differences of a run from a preset.

use hms_lab::comparison::{Difference, differing};
use hms_stack::Configuration;

use super::form::{Form, stored_value, with_measure};
use super::run::RunView;
use super::search::{Pool, Search, best_of_generations};
use crate::figures::{NOTHING, clock};

/// A value that changed.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// The run or generation in which it changed.
    pub place: String,
    /// The parameter, or the setting of a scenario.
    pub what: String,
    /// Its value before.
    pub before: String,
    /// Its value afterwards.
    pub after: String,
}

/// Differences of every run from the one before it; of a fork, from its original.
pub fn of_runs(runs: &[&RunView]) -> Vec<Change> {
    let mut found = Vec::new();
    for (place, run) in runs.iter().enumerate() {
        let original = run.forked.and_then(|(id, _)| runs.iter().find(|other| other.id == id));
        let Some(before) =
            original.or_else(|| place.checked_sub(1).and_then(|place| runs.get(place)))
        else {
            continue;
        };
        let title = match run.forked {
            Some((id, at)) => format!("run {}, fork of run {} at {}", run.id.0, id.0, clock(at)),
            None => format!("run {}, after run {}", run.id.0, before.id.0),
        };
        let old = &before.chronicle.inputs;
        let new = &run.chronicle.inputs;
        let mut note = |what: &str, before: String, after: String| {
            if before != after {
                found.push(Change { place: title.clone(), what: what.to_owned(), before, after });
            }
        };
        note("scenario", old.scenario().name.clone(), new.scenario().name.clone());
        note("seed", old.seed().0.to_string(), new.seed().0.to_string());
        note("faults", faults(before), faults(run));
        for change in differing(old.stack(), new.stack()) {
            note(
                &change.name,
                with_measure(&change.name, &change.first),
                with_measure(&change.name, &change.second),
            );
        }
    }
    found
}

/// Rules of faults, for reading.
fn faults(run: &RunView) -> String {
    let names: Vec<&str> =
        run.chronicle.inputs.scenario().faults.iter().map(|rule| rule.name.as_str()).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}

/// Parameters in which the best candidate of each generation differs from the best of the one
/// before, and the first one from the baseline.
pub fn of_generations(search: &Search) -> Vec<Change> {
    let form = search.base.as_ref().map_or_else(Form::default, Form::of);
    let field = |name: &str| form.fields.iter().find(|field| field.tunable.name == name);
    let shown = |name: &str, text: &str| {
        let value = field(name).and_then(|field| stored_value(&field.tunable, text));
        value.map_or_else(|| text.to_owned(), |value| with_measure(name, &value.to_string()))
    };
    // A parameter that a candidate does not have has no effect there.
    let value = |parameters: &[(String, String)], name: &str| {
        parameters
            .iter()
            .find(|(known, _)| known == name)
            .map_or_else(|| NOTHING.to_owned(), |(name, text)| shown(name, text))
    };
    let base = |name: &str| {
        let known = field(name).filter(|_| search.base.is_some());
        known.map_or_else(
            || NOTHING.to_owned(),
            |field| with_measure(name, &field.value.to_string()),
        )
    };
    let mut found = Vec::new();
    let mut last: Option<(usize, Vec<(String, String)>)> = None;
    for (generation, row) in best_of_generations(search) {
        if last.as_ref().is_some_and(|(known, _)| *known == row) {
            continue;
        }
        let now = search.parameters(Pool::All, row);
        let old = last.as_ref().map(|(_, parameters)| parameters);
        let gone = old
            .into_iter()
            .flatten()
            .filter(|(name, _)| !now.iter().any(|(known, _)| known == name));
        for (name, _) in now.iter().chain(gone) {
            let before = old.map_or_else(|| base(name), |old| value(old, name));
            let after = value(&now, name);
            if before != after {
                found.push(Change {
                    place: format!("generation {generation}"),
                    what: name.clone(),
                    before,
                    after,
                });
            }
        }
        last = Some((row, now));
    }
    found
}

/// A parameter of the best candidate over the generations, if it is a number.
pub fn course(search: &Search, parameter: &str) -> Vec<[f64; 2]> {
    let Some(values) = search.history.number(parameter) else { return Vec::new() };
    best_of_generations(search)
        .into_iter()
        .map(|(generation, row)| [generation, values[row]])
        .collect()
}

/// Differences of a run from another configuration.
pub fn against(run: &RunView, name: &str, other: &Configuration) -> Vec<Change> {
    let place = format!("run {} beside {name}", run.id.0);
    let changes = differing(other, run.chronicle.inputs.stack()).into_iter();
    let change = |change: Difference| Change {
        place: place.clone(),
        before: with_measure(&change.name, &change.first),
        after: with_measure(&change.name, &change.second),
        what: change.name,
    };
    changes.map(change).collect()
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use hms_results::Columns;

    use super::*;

    #[test]
    fn a_generation_is_described_by_how_its_best_differs() {
        let number = |name: &str, values: &[f64]| (name.to_owned(), values.to_vec());
        let history = Columns {
            rows: 4,
            numbers: vec![
                number("generation", &[0.0, 0.0, 1.0, 2.0]),
                number("dismissed", &[0.0; 4]),
                number("detection_p99", &[2.0, 3.0, 2.5, 1.0]),
                number("health.heartbeat", &[0.5, 1.0, 0.1, 0.25]),
            ],
            ..Columns::default()
        };
        let search = Search::of(PathBuf::new(), Columns::default(), history, Columns::default());
        let found = of_generations(&search);
        assert_eq!(found.len(), 2, "{found:?}");
        assert_eq!(
            (found[0].before.as_str(), found[0].after.as_str()),
            ("100ms", "500ms"),
            "the baseline comes first"
        );
        assert_eq!(
            (found[1].place.as_str(), found[1].before.as_str(), found[1].after.as_str()),
            ("generation 2", "500ms", "250ms")
        );
        assert_eq!(course(&search, "health.heartbeat"), [[0.0, 0.5], [1.0, 0.5], [2.0, 0.25]]);
    }
}
