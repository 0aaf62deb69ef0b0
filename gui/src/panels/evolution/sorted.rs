//! The order of the candidates in their table.

use hms_results::Columns;

/// By which column a table is sorted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Order {
    /// The column; none: in the order of the search.
    pub(super) column: Option<String>,
    /// The greatest value comes first.
    pub(super) falling: bool,
}

impl Order {
    /// After a click on the heading of a column: rising, falling, and as before.
    pub(super) fn clicked(&mut self, column: &str) {
        *self = match (self.column.as_deref() == Some(column), self.falling) {
            (false, _) => Order { column: Some(column.to_owned()), falling: false },
            (true, false) => Order { column: Some(column.to_owned()), falling: true },
            (true, true) => Order::default(),
        };
    }
}

/// Sorted rows, which are kept until something changes.
#[derive(Default)]
pub(super) struct Sorted {
    /// The present order.
    pub(super) order: Order,
    known: Option<(Order, super::Key, Vec<u32>)>,
}

impl Sorted {
    /// The rows in the present order. `key` stands for the candidates and the brushes from which
    /// they come.
    pub(super) fn rows(&mut self, columns: &Columns, key: &super::Key, rows: &[u32]) -> &[u32] {
        if self.known.as_ref().is_none_or(|(order, known, _)| *order != self.order || known != key)
        {
            self.known = Some((self.order.clone(), key.clone(), sort(columns, &self.order, rows)));
        }
        self.known.as_ref().map_or(&[], |(_, _, rows)| rows)
    }
}

/// Rows without a value come last.
fn sort(columns: &Columns, order: &Order, rows: &[u32]) -> Vec<u32> {
    let mut rows = rows.to_vec();
    let Some(name) = &order.column else { return rows };
    let sign = if order.falling { -1.0 } else { 1.0 };
    if let Some(values) = columns.number(name) {
        let value = |row: &u32| {
            Some(sign * values[*row as usize])
                .filter(|value| value.is_finite())
                .unwrap_or(f64::INFINITY)
        };
        rows.sort_by(|left, right| value(left).total_cmp(&value(right)));
    } else if let Some(texts) = columns.text(name) {
        rows.sort_by(|left, right| texts[*left as usize].cmp(&texts[*right as usize]));
        if order.falling {
            rows.reverse();
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_heading_sorts_up_then_down_and_then_as_it_was() {
        let columns = Columns {
            rows: 4,
            numbers: vec![("cost".to_owned(), vec![3.0, f64::NAN, 1.0, 2.0])],
            texts: vec![("operator".to_owned(), ["b", "c", "a", "d"].map(str::to_owned).to_vec())],
            ..Columns::default()
        };
        let mut order = Order::default();
        let mut after = |column: &str| {
            order.clicked(column);
            sort(&columns, &order, &[0, 1, 2, 3])
        };
        assert_eq!(after("cost"), [2, 3, 0, 1]);
        assert_eq!(after("cost"), [0, 3, 2, 1], "what has no value stays last");
        assert_eq!(after("cost"), [0, 1, 2, 3]);
        assert_eq!(after("operator"), [2, 0, 1, 3]);
        assert_eq!(after("operator"), [3, 1, 0, 2]);
    }
}
