//! Conditions on the rows of a table, whose numbers have no units and whose fields may be null.

use super::{Expression, Kind, Mistake, Node, Value, truth};

/// The value of a column in a row; `None` for a null.
type Row<'a> = dyn Fn(&str) -> Option<Value> + 'a;

impl Expression {
    /// The names that it uses.
    pub(crate) fn names(&self) -> Vec<&str> {
        names(&self.0)
    }

    /// Whether it is nothing but a name.
    pub(crate) fn is_name(&self) -> bool {
        matches!(self.0.kind, Kind::Name(_))
    }

    /// The same condition with its quantities in the units of tables.
    pub(crate) fn in_table_units(mut self) -> Expression {
        remove_units(&mut self.0, false);
        self
    }

    /// Whether it holds for a row. As in SQL, a comparison with a null is neither true nor false.
    pub(crate) fn holds_for_row(&self, row: &Row<'_>) -> Result<bool, Mistake> {
        Ok(truth_or_null(&self.0, row)? == Some(true))
    }
}

impl Value {
    /// The number as a table has it: in seconds and bytes, or in a column of nanoseconds in those.
    pub(crate) fn in_table_units(&self, is_nanoseconds: bool) -> Option<f64> {
        let (number, unit) = self.in_unit()?;
        // Rounded, since 4.1 × 10⁹ is not a whole number in floats.
        Some(if is_nanoseconds && !unit.is_empty() { (number * 1e9).round() } else { number })
    }
}

fn names(node: &Node) -> Vec<&str> {
    let mut found = Vec::new();
    let mut open = vec![node];
    while let Some(node) = open.pop() {
        match &node.kind {
            Kind::Literal(_) => {}
            Kind::Name(name) => found.push(name.as_str()),
            Kind::Not(inner) | Kind::Negate(inner) => open.push(inner),
            Kind::Arithmetic(_, left, right) | Kind::And(left, right) | Kind::Or(left, right) => {
                open.extend([&**left, &**right]);
            }
            Kind::Chain(first, rest) => {
                open.push(first);
                open.extend(rest.iter().map(|(_, next)| next));
            }
        }
    }
    found
}

/// Times become nanoseconds in a comparison that names a column of nanoseconds, else seconds.
fn remove_units(node: &mut Node, mut is_nanoseconds: bool) {
    if matches!(node.kind, Kind::Chain(..)) {
        is_nanoseconds = names(node).iter().any(|name| name.ends_with("_ns"));
    }
    match &mut node.kind {
        Kind::Literal(value) => {
            if let Some(number) = value.in_table_units(is_nanoseconds) {
                *value = Value::number(number);
            }
        }
        Kind::Name(_) => {}
        Kind::Not(inner) | Kind::Negate(inner) => remove_units(inner, is_nanoseconds),
        Kind::Arithmetic(_, left, right) | Kind::And(left, right) | Kind::Or(left, right) => {
            remove_units(left, is_nanoseconds);
            remove_units(right, is_nanoseconds);
        }
        Kind::Chain(first, rest) => {
            remove_units(first, is_nanoseconds);
            for (_, next) in rest {
                remove_units(next, is_nanoseconds);
            }
        }
    }
}

fn truth_or_null(node: &Node, row: &Row<'_>) -> Result<Option<bool>, Mistake> {
    match &node.kind {
        Kind::Not(inner) => Ok(truth_or_null(inner, row)?.map(|truth| !truth)),
        Kind::And(left, right) | Kind::Or(left, right) => {
            // One true side decides an `or`, and one false side an `and`.
            let decisive = Some(matches!(node.kind, Kind::Or(..)));
            let left = truth_or_null(left, row)?;
            if left == decisive {
                return Ok(left);
            }
            let right = truth_or_null(right, row)?;
            Ok(if right == decisive { right } else { left.and(right) })
        }
        Kind::Literal(_)
        | Kind::Name(_)
        | Kind::Negate(_)
        | Kind::Arithmetic(..)
        | Kind::Chain(..) => {
            if names(node).into_iter().any(|name| row(name).is_none()) {
                return Ok(None);
            }
            let lookup = |name: &str| Ok(row(name).expect("no field is null"));
            truth(node, &lookup).map(Some)
        }
    }
}
