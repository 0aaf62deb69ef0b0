//! Moves, stretches and repeats the faults of a scenario.

use hms_machine::Duration;
use hms_scenario::parse_time;
use toml_edit::visit_mut::VisitMut;
use toml_edit::{Formatted, InlineTable, Item, TableLike, Value};

use super::structure::replace;
use super::time_literal;

/// A change of when a fault happens. Times count from the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retiming {
    /// Moves the occurrence that begins at one time. Random gaps all grow by the same factor.
    Move {
        /// Its beginning; with random gaps, their sum until then.
        from: Duration,
        /// The new one.
        to: Duration,
    },
    /// Gives an occurrence another length. Random lengths all grow by the same factor.
    Stretch {
        /// Its length.
        from: Duration,
        /// The new one.
        to: Duration,
    },
    /// Lets it come at random times.
    Repeat {
        /// The mean time between two.
        gap: Duration,
        /// The length for a fault that would otherwise never end.
        length: Option<Duration>,
    },
    /// Lets it come once, at this time.
    Once(Duration),
}

impl Retiming {
    /// Changes the table of a fault. `None` if it states no such time, as with a recorded trace.
    pub(super) fn apply(self, fault: &mut dyn TableLike) -> Option<()> {
        if fault.contains_key("trace") {
            return None;
        }
        match self {
            Retiming::Move { from, to } => match fault.get_mut("at") {
                Some(at) => Times(|time| if time == from { to } else { time }).visit_item_mut(at),
                None => scale(fault.get_mut("every")?, from, to),
            },
            Retiming::Stretch { from, to } => match fault.get_mut("for") {
                Some(Item::Value(known @ Value::String(_))) => {
                    replace(known, time_literal(to).into());
                }
                Some(distribution) => scale(distribution, from, to),
                None => drop(fault.insert("for", toml_edit::value(time_literal(to)))),
            },
            Retiming::Repeat { gap, length } => {
                let every = [("kind", "exponential".to_owned()), ("mean", time_literal(gap))];
                exchange(fault, "at", "every", InlineTable::from_iter(every).into())?;
                if let Some(length) = length {
                    fault.insert("for", toml_edit::value(time_literal(length)));
                }
            }
            Retiming::Once(at) => {
                exchange(fault, "every", "at", time_literal(at).into())?;
                fault.remove("since");
                fault.remove("until");
            }
        }
        Some(())
    }
}

/// Puts a key with its value in the place of another, whose comments it keeps.
fn exchange(fault: &mut dyn TableLike, old: &str, new: &str, mut value: Value) -> Option<()> {
    let above = fault.key(old)?.leaf_decor().clone();
    if let Item::Value(known) = fault.remove(old)? {
        *value.decor_mut() = known.decor().clone();
    }
    fault.insert(new, Item::Value(value));
    *fault.key_mut(new)?.leaf_decor_mut() = above;
    Some(())
}

/// Multiplies all times in a value by `to / from`. None becomes less than a millisecond.
fn scale(item: &mut Item, from: Duration, to: Duration) {
    let factor = to.as_secs_f64() / from.as_secs_f64().max(1e-3);
    let scaled = |time: Duration| Duration::from_secs_f64((factor * time.as_secs_f64()).max(1e-3));
    Times(scaled).visit_item_mut(item);
}

/// Replaces every time within a value.
struct Times<F>(F);

impl<F: Fn(Duration) -> Duration> VisitMut for Times<F> {
    fn visit_string_mut(&mut self, text: &mut Formatted<String>) {
        let Ok(time) = parse_time(text.value()) else { return };
        if self.0(time) != time {
            let decor = text.decor().clone();
            *text = Formatted::new(time_literal(self.0(time)));
            *text.decor_mut() = decor;
        }
    }
}
