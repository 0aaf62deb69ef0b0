//! The names by which users choose figures.

use hms_trial::{Definition, Figure, ObjectiveKind};

/// The main objectives: the key in flags and JSON, the column in tables, and the label.
pub const MAIN: [(&str, &str, &str); 6] = [
    ("error_rate", ObjectiveKind::ClientLoss.name(), "Error rate"),
    ("time_to_restore", ObjectiveKind::RestoreMean.name(), "Time to restore service"),
    ("time_to_detect", ObjectiveKind::DetectionMean.name(), "Time to detect"),
    ("false_alarms", ObjectiveKind::FalseAlarms.name(), "False alarms"),
    ("latency_all_p99", ObjectiveKind::LatencyAllP99.name(), "Latency p99"),
    ("replica_seconds", ObjectiveKind::ReplicaSeconds.name(), "Replica-seconds"),
];

/// The objective that a user names by its key or column, in any command or file. A hyphen may stand
/// for an underscore.
pub fn named(name: &str) -> Option<&'static Definition> {
    let name = name.replace('-', "_");
    let main = MAIN.iter().find(|(key, ..)| *key == name);
    let column = main.map_or(name.as_str(), |(_, column, _)| column);
    ObjectiveKind::named(column).map(ObjectiveKind::definition)
}

/// The name in tables of any figure that a user names.
pub fn column_of(name: &str) -> &str {
    named(name).map_or(name, |definition| definition.name)
}

/// The name of a column in text for people.
pub fn label_of(column: &str) -> &str {
    if column == ObjectiveKind::ClientLoss.name() { "error_rate" } else { column }
}

/// The objective or the [further figure](Figure::further_named) of a name.
pub fn figure(name: &str) -> Option<Figure> {
    named(name).map(Figure::from).or_else(|| Figure::further_named(name))
}

/// The place of an objective in [`hms_trial::DEFINITIONS`].
pub fn place(name: &str) -> Option<usize> {
    ObjectiveKind::named(name).map(ObjectiveKind::index)
}

/// A figure as the runs measure it that have these `further` ones.
///
/// # Errors
/// If it is a further figure that they lack; the message lists theirs.
pub fn among(figure: Figure, further: &[Figure]) -> Result<Figure, String> {
    if figure.kind.is_some() {
        return Ok(figure);
    }
    if let Some(known) = further.iter().find(|known| known.name == figure.name) {
        return Ok(known.clone());
    }

    let names: Vec<&str> = further.iter().map(|known| known.name.as_str()).collect();
    let fix = match names[..] {
        [] => "it takes a script or several loads, and the folder of a single run keeps none"
            .to_owned(),
        _ => format!("they have {}", names.join(", ")),
    };
    Err(format!("these runs have no figure `{}`: {fix}", figure.name))
}
