//! The lines in which a live run shows its alerts.

use std::collections::VecDeque;

use hms_machine::{AlertSubject, Duration, ServiceId};
use hms_scenario::model::Scenario;
use hms_trial::AlertRow;

/// Several nodes report one fault. Within this time, only the first gets a line.
const REPEATS_WITHIN: Duration = Duration::from_secs(2);

/// Turns alerts into lines.
#[derive(Default)]
pub(super) struct AlertLines {
    shown: VecDeque<AlertRow>,
}

impl AlertLines {
    /// The line of an alert; `None` if another node has just sent the same.
    pub(super) fn line(&mut self, row: &AlertRow, scenario: &Scenario) -> Option<String> {
        self.shown.retain(|shown| row.at.saturating_since(shown.at) < REPEATS_WITHIN);
        if self.shown.iter().any(|shown| shown.alert == row.alert) {
            return None;
        }
        self.shown.push_back(row.clone());

        let alert = &row.alert;
        let name = |service: ServiceId| &scenario.services[service.index()].name;
        let subject = match alert.subject {
            AlertSubject::Replica(service, agent) => {
                format!("replica {} of {}", agent.0, name(service))
            }
            AlertSubject::Host(host) => format!("host {}", host.0),
            AlertSubject::Service(service) => format!("service {}", name(service)),
        };
        let state = if alert.is_resolved { alert.state() } else { alert.severity.name() };
        let (seconds, cause) = (row.at.as_secs_f64(), alert.cause.name());
        Some(format!("{seconds:6.1} s  to {}: {state}: {subject}, {cause}", alert.receiver))
    }
}
