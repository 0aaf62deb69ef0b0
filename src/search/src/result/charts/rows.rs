//! Some rows of a table of estimates. A column that is missing has no values.

use hms_results::Columns;

use crate::goals::objective::Objective;

#[derive(Clone)]
pub(crate) struct Rows<'a> {
    table: &'a Columns,
    rows: Vec<usize>,
}

impl<'a> Rows<'a> {
    pub(crate) fn all(table: &'a Columns) -> Rows<'a> {
        Rows { table, rows: (0..table.rows).collect() }
    }

    /// Those that have this text in a column.
    pub(crate) fn with(&self, column: &str, text: &str) -> Rows<'a> {
        let texts = self.table.text(column).unwrap_or_default();
        let has_it = |row: &usize| texts.get(*row).is_some_and(|entry| entry == text);
        Rows { table: self.table, rows: self.rows.iter().copied().filter(has_it).collect() }
    }

    pub(crate) fn texts(&self, column: &str) -> Vec<&'a str> {
        let texts = self.table.text(column).unwrap_or_default();
        self.rows.iter().filter_map(|row| Some(texts.get(*row)?.as_str())).collect()
    }

    pub(crate) fn numbers(&self, column: &str) -> Vec<f64> {
        let numbers = self.table.number(column).unwrap_or_default();
        self.rows.iter().filter_map(|row| numbers.get(*row).copied()).collect()
    }

    /// The columns of numbers whose names have a prefix, each by the rest of its name.
    pub(crate) fn all_with(&self, prefix: &str) -> Vec<(&'a str, Vec<f64>)> {
        let names = self.table.numbers.iter().map(|(name, _)| name.as_str());
        names.filter_map(|name| Some((name.strip_prefix(prefix)?, self.numbers(name)))).collect()
    }

    /// A column of an objective, as a chart shows it.
    pub(crate) fn scaled(&self, column: &str, objective: &Objective) -> Vec<f64> {
        self.numbers(column).into_iter().map(|value| objective.axis().0 * value).collect()
    }

    pub(crate) fn values(&self, objective: &Objective) -> Vec<f64> {
        self.scaled("value", objective)
    }

    /// The ends of the intervals, from the columns `low` and `high` with this ending.
    pub(crate) fn intervals(&self, ending: &str, objective: &Objective) -> Vec<[f64; 2]> {
        let [low, high] =
            ["low", "high"].map(|end| self.scaled(&format!("{end}{ending}"), objective));
        low.into_iter().zip(high).map(Into::into).collect()
    }

    /// The number of seeds of the last row.
    pub(crate) fn seeds(&self) -> Option<f64> {
        self.numbers("seeds").pop()
    }
}
