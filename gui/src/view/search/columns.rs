//! What the columns of a search's tables are: objectives, constraints, parameters.

use hms_results::{Columns, Role};
use hms_trial::DEFINITIONS;

/// Columns that only describe a candidate, in tables that do not say what their columns are: those
/// of searches that were made before.
const DESCRIBING: [&str; 11] = [
    "id",
    "generation",
    "parent_1",
    "parent_2",
    "replicates",
    "phase",
    "against",
    "apart",
    "dismissed",
    "again",
    "front",
];

/// Names of the objectives and constraints, in order.
pub(super) fn objectives(columns: &Columns) -> Vec<&str> {
    let names = columns.numbers.iter().map(|(name, _)| name.as_str());
    if columns.notes.values().any(|note| note.role.is_some()) {
        let role = |name: &str| columns.notes.get(name).and_then(|note| note.role);
        return names
            .filter(|name| matches!(role(name), Some(Role::Objective | Role::Constraint)))
            .collect();
    }
    names.filter(|name| !DESCRIBING.contains(name) && !is_parameter(name)).collect()
}

/// Whether more of an objective is better; it may be a mean or a tail (`quantile(0.95, goodput)`).
/// For a weighted sum of losses, less is better.
pub fn is_maximised(objective: &str) -> bool {
    DEFINITIONS.iter().any(|definition| definition.name == inner(objective) && definition.maximise)
}

/// The objective without the function around it.
fn inner(objective: &str) -> &str {
    objective
        .strip_suffix(')')
        .and_then(|open| open.rsplit_once(", "))
        .map_or(objective, |(_, name)| name)
}

/// Constraints contain a comparison; they hold if their violation is 0.
pub fn is_constraint(name: &str) -> bool {
    name.contains("<=") || name.contains(">=")
}

/// Parameters are named `component.parameter`; there are spaces in constraints and tails.
pub(super) fn is_parameter(name: &str) -> bool {
    name.contains('.') && !name.contains(' ')
}

#[cfg(test)]
mod tests {
    use hms_results::Note;

    use super::*;

    #[test]
    fn the_table_says_what_its_objectives_are() {
        let column = |name: &str| (name.to_owned(), vec![1.0]);
        let names =
            ["id", "client_loss", "something_new", "state_lost <= base", "health.heartbeat"];
        let mut columns =
            Columns { rows: 1, numbers: names.map(column).to_vec(), ..Columns::default() };
        assert_eq!(
            objectives(&columns),
            ["client_loss", "something_new", "state_lost <= base"],
            "without roles it is guessed"
        );
        let roles = [
            ("client_loss", Role::Objective),
            ("state_lost <= base", Role::Constraint),
            ("health.heartbeat", Role::Parameter),
        ];
        for (name, role) in roles {
            columns.notes.insert(name.to_owned(), Note { role: Some(role), ..Note::default() });
        }
        assert_eq!(objectives(&columns), ["client_loss", "state_lost <= base"]);
    }

    #[test]
    fn tails_are_objectives_in_the_direction_of_what_is_in_them() {
        assert!(
            !is_constraint("quantile(0.95, goodput)")
                && is_constraint("P(false_positives <= 1) >= 0.9")
        );
        assert!(
            is_maximised("goodput")
                && is_maximised("quantile(0.95, goodput)")
                && !is_maximised("cvar(0.9, cost)")
        );
    }
}
