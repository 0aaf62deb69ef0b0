//! The panels by name.

use serde::{Deserialize, Serialize};

/// A panel, by its purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Panel {
    /// Choose and edit what is run, and run it.
    Launch,
    /// Watch a run.
    Live,
    /// What happened when.
    Timeline,
    /// Any instant: beliefs compared with the truth, and forks.
    Travel,
    /// How fast faults were detected and repaired.
    Recovery,
    /// Comparison of runs.
    Compare,
    /// The targets and the measured values.
    Scorecard,
    /// A search for better configurations.
    Evolution,
    /// Changes of configurations.
    History,
    /// Queries of what the nodes have counted.
    Metrics,
}

impl Panel {
    /// Every panel.
    pub const ALL: [Panel; 10] = [
        Panel::Launch,
        Panel::Live,
        Panel::Timeline,
        Panel::Travel,
        Panel::Recovery,
        Panel::Compare,
        Panel::Scorecard,
        Panel::Evolution,
        Panel::History,
        Panel::Metrics,
    ];

    /// Title of its tab.
    pub fn title(self) -> &'static str {
        match self {
            Panel::Launch => "Launch",
            Panel::Live => "Live run",
            Panel::Timeline => "Timeline",
            Panel::Travel => "Time travel",
            Panel::Recovery => "Recovery",
            Panel::Compare => "Compare",
            Panel::Scorecard => "Scorecard",
            Panel::Evolution => "Evolution",
            Panel::History => "Configurations",
            Panel::Metrics => "Metrics",
        }
    }
}
