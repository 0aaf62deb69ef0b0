//! A search for better configurations: its verdict, its convergence, every candidate, and its
//! front; read from the folder of the search, finished or not.

mod columns;
mod front;
mod stored;
mod turns;

use std::path::{Path, PathBuf};

use hms_inputs::parameters::{parameters, with_values};
use hms_results::Columns;
use hms_search::folder::{self, with_overrides};
use hms_search::summary::Summary;
use hms_stack::{Configuration, Value};

pub use columns::{is_constraint, is_maximised};
pub use front::front;
pub use stored::Winner;
pub use turns::Turn;

use super::form::stored_value;
use columns::is_parameter;

/// File names of a search's tables.
const TABLES: [&str; 3] = ["generations.parquet", "history.parquet", "front.parquet"];

/// Which candidates of a search are meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pool {
    /// Every candidate that was measured.
    All,
    /// The finalists. Until the search has any, this means all candidates.
    Finalists,
}

/// The present results of a search.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Search {
    /// Its folder.
    pub folder: PathBuf,
    /// A row for each generation.
    pub generations: Columns,
    /// A row for each candidate that was measured.
    pub history: Columns,
    /// The finalists, measured on seeds that the search did not see; empty until it has ended.
    pub front: Columns,
    /// The verdict on held-out seeds; none until the search has ended, and unless it is a campaign.
    pub summary: Option<Summary>,
    /// The configurations that were chosen, the winner first.
    pub winners: Vec<Winner>,
    /// The configuration from which candidates take everything that the search does not change;
    /// none if it is not known.
    pub base: Option<Configuration>,
    /// Where seeds were added or conditions changed.
    pub turns: Vec<Turn>,
}

impl Search {
    /// Whether a folder holds a search: its first tables, or its verdict.
    pub fn is_in(folder: &Path) -> bool {
        TABLES[..2].iter().all(|name| folder.join(name).is_file())
            || (folder::is_in(folder) && folder::has_ended(folder))
    }

    /// The trials until the end of a generation.
    pub fn trials_after(&self, generation: f64) -> f64 {
        let numbers = self.generations.number("generation").unwrap_or_default();
        let row = numbers.iter().position(|number| *number == generation);
        row.and_then(|row| self.generations.number("trials")?.get(row).copied()).unwrap_or(0.0)
    }

    /// Whether a folder holds a search that was stopped before its first generation was complete.
    pub fn is_begun_in(folder: &Path) -> bool {
        !Search::is_in(folder)
            && ["campaign.toml", "cells.bin"].iter().all(|name| folder.join(name).is_file())
    }

    /// Reads a folder that has this summary. A table that cannot be read is empty.
    pub fn read(folder: &Path, summary: Option<Summary>) -> Search {
        let [generations, history, front] =
            TABLES.map(|name| Columns::read(&folder.join(name)).unwrap_or_default());
        let search = Search::of(folder.to_owned(), generations, history, front);
        Search {
            summary,
            winners: stored::winners(folder),
            base: stored::baseline(folder),
            ..search
        }
    }

    /// Of these tables; everything that the search does not change is as in the default.
    pub fn of(folder: PathBuf, generations: Columns, history: Columns, front: Columns) -> Search {
        let turns = turns::turns(&history, &generations);
        let base = Some(Configuration::default());
        Search { folder, generations, history, front, turns, base, ..Search::default() }
    }

    /// Whether the search has ended.
    pub fn is_finished(&self) -> bool {
        self.front.rows > 0
    }

    /// Whether the finalists are asked for, and there are any.
    fn shows_front(&self, pool: Pool) -> bool {
        pool == Pool::Finalists && self.front.rows > 0
    }

    /// The shown candidates: the finalists if they are requested and there are any, else every
    /// candidate.
    pub fn candidates(&self, pool: Pool) -> &Columns {
        if self.shows_front(pool) { &self.front } else { &self.history }
    }

    /// Names of the objectives and constraints, in order.
    pub fn objectives(&self) -> Vec<&str> {
        columns::objectives(&self.history)
    }

    /// The parameters of a candidate: name and value as a stack file has them; those that do not
    /// matter are left out.
    pub fn parameters(&self, pool: Pool, row: usize) -> Vec<(String, String)> {
        let columns = self.candidates(pool);
        let numbers = columns.numbers.iter().filter(|(name, _)| is_parameter(name)).filter_map(
            |(name, values)| {
                let value = *values.get(row)?;
                value.is_finite().then(|| (name.clone(), value.to_string()))
            },
        );
        let texts = columns.texts.iter().filter(|(name, _)| is_parameter(name)).filter_map(
            |(name, values)| {
                let value = values.get(row).filter(|value| !value.is_empty())?;
                Some((name.clone(), value.clone()))
            },
        );
        numbers.chain(texts).collect()
    }

    /// The whole configuration of a candidate: its parameters, and everything else as the search
    /// began with it.
    ///
    /// # Errors
    /// Why it is not known.
    pub fn stack(&self, pool: Pool, row: usize) -> Result<Configuration, String> {
        let base = self.base.clone().ok_or(
            "The other settings are unknown: its campaign names a stack that \
                is not in its folder.",
        )?;
        // A candidate of a plain scenario's search is a list of overrides.
        if let Some(overrides) = self.candidates(pool).text("overrides") {
            let stack = overrides.get(row).and_then(|changes| with_overrides(&base, changes));
            return stack
                .ok_or_else(|| "Its changes are not valid in this version of hms.".to_owned());
        }
        let known = parameters(&base);
        let mut values: Vec<(&str, Value)> = Vec::new();
        for (name, text) in self.parameters(pool, row) {
            let tunable =
                known.iter().map(|(tunable, _)| tunable).find(|tunable| tunable.name == name);
            let value =
                tunable.and_then(|tunable| Some((tunable.name, stored_value(tunable, &text)?)));
            values.push(value.ok_or_else(|| {
                format!("`{text}` is not a value of {name} in this version of hms.")
            })?);
        }
        Ok(with_values(&base, &values))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn search() -> Search {
        let number = |name: &str, values: &[f64]| (name.to_owned(), values.to_vec());
        let history = Columns {
            rows: 4,
            numbers: vec![
                number("id", &[0.0, 1.0, 2.0, 3.0]),
                number("generation", &[0.0, 0.0, 1.0, 1.0]),
                number("parent_1", &[f64::NAN, f64::NAN, 0.0, 2.0]),
                number("parent_2", &[f64::NAN, f64::NAN, 1.0, f64::NAN]),
                number("dismissed", &[0.0, 1.0, 0.0, 0.0]),
                number("detection_p99", &[2.0, 3.0, 1.5, 1.2]),
                number("availability >= 0.99", &[0.0, 0.1, 0.0, 0.2]),
                number("health.heartbeat", &[0.5, 1.0, f64::NAN, 0.7]),
                number("health.window", &[200.0; 4]),
            ],
            texts: vec![
                (
                    "operator".to_owned(),
                    ["founder", "founder", "sbx", "mutation"].map(str::to_owned).to_vec(),
                ),
                (
                    "health.detector".to_owned(),
                    ["timeout", "timeout", "phi_normal", ""].map(str::to_owned).to_vec(),
                ),
            ],
            ..Columns::default()
        };
        Search::of(PathBuf::new(), Columns::default(), history, Columns::default())
    }

    #[test]
    fn objectives_are_distinguished_from_parameters_and_bookkeeping() {
        assert_eq!(search().objectives(), ["detection_p99", "availability >= 0.99"]);
        let parameters = search().parameters(Pool::All, 2);
        assert_eq!(parameters[0], ("health.window".to_owned(), "200".to_owned()));
        assert_eq!(parameters[1], ("health.detector".to_owned(), "phi_normal".to_owned()));
    }

    #[test]
    fn a_candidate_is_a_whole_configuration_without_leftovers_of_another() {
        let mut search = search();
        let stack = search.stack(Pool::All, 0).unwrap();
        let expected = [
            ("health.heartbeat", Value::Duration(hms_machine::Duration::from_millis(500))),
            ("health.window", Value::Integer(200)),
            ("health.detector", Value::Choice("timeout")),
        ];
        assert_eq!(stack, with_values(&Configuration::default(), &expected));
        search.base = None;
        assert!(search.stack(Pool::All, 0).unwrap_err().contains("not in its folder"));
    }

    #[test]
    fn a_search_that_was_stopped_at_once_is_known_as_such() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["campaign.toml", "cells.bin"] {
            assert!(!Search::is_begun_in(folder.path()));
            std::fs::write(folder.path().join(name), "").unwrap();
        }
        assert!(Search::is_begun_in(folder.path()));
    }
}
