//! The conditions in which a candidate is compared with the baseline.
//!
//! Settings that suit the scenario's faults can fail on an ordinary day: without retries there is
//! no retry storm, but every stray error reaches a user. So each candidate must also hold in three
//! conditions that are derived from the scenario.

use std::collections::BTreeMap;

use hms_inputs::{InputError, Inputs};
use hms_machine::listed;
use hms_study::outcomes::Occasion;
use serde::{Deserialize, Serialize};

use crate::alterations::{Alteration, SCENARIOS};

use crate::goals::limits::Constraint;

listed! {
    /// The scenario, or a variant of it.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Condition {
        /// The scenario as it is.
        Scenario,
        /// Without its faults.
        NoFaults,
        /// Without its faults, but every service fails 2 % of its requests.
        FewErrors,
        /// Without its faults, at 1.5 times the load.
        HigherLoad,
    }
}

impl Condition {
    /// Whether a limit holds here even if a campaign lifts it. A campaign's own limits hold in its
    /// scenarios, and excuse no errors elsewhere.
    pub(crate) fn always_keeps(self, limit: Constraint) -> bool {
        self != Condition::Scenario
            && matches!(limit, Constraint::ErrorRate | Constraint::FullResponses)
    }

    /// How it differs from the scenario.
    fn alteration(self) -> Option<Alteration> {
        match self {
            Condition::Scenario => None,
            Condition::NoFaults => Some(Alteration::Calm),
            Condition::FewErrors => Some(Alteration::FewErrors),
            Condition::HigherLoad => Some(Alteration::HigherLoad),
        }
    }

    /// Its name in tables and JSON.
    pub(crate) fn key(self) -> &'static str {
        match self {
            Condition::Scenario => "scenario",
            Condition::NoFaults => "no_faults",
            Condition::FewErrors => "few_errors",
            Condition::HigherLoad => "higher_load",
        }
    }

    /// The condition as part of a sentence.
    pub fn phrase(self) -> &'static str {
        self.alteration().map_or("under the scenario's faults", Alteration::name)
    }

    /// What goes on in it.
    pub(crate) fn occasion(self) -> Occasion {
        if self == Condition::NoFaults { Occasion::Calm } else { Occasion::Fault }
    }

    /// The scenarios in this condition. Of many scenarios, each other condition takes a few in turn.
    pub(crate) fn apply(self, scenarios: &[Inputs]) -> Result<Vec<Inputs>, InputError> {
        let Some(alteration) = self.alteration() else { return Ok(scenarios.to_vec()) };
        let in_turn = scenarios.iter().cycle().skip(self as usize - 1);
        in_turn
            .take(scenarios.len().min(SCENARIOS))
            .map(|inputs| alteration.apply(inputs))
            .collect()
    }
}

/// The scenarios of a search with its baseline, in each condition.
pub(crate) type Conditions = BTreeMap<Condition, Vec<Inputs>>;

pub(crate) fn conditions_of(scenarios: &[Inputs]) -> Result<Conditions, InputError> {
    Condition::ALL
        .into_iter()
        .map(|condition| Ok((condition, condition.apply(scenarios)?)))
        .collect()
}
