//! Rows of the table of reasons, with names in place of ids.

use hms_machine::sort::SharedSort;
use hms_scenario::model::Scenario;
use hms_trial::{Outcome, Subject};

/// A row of the table `reasons`, with names in place of ids.
#[derive(Clone, Debug, PartialEq)]
pub struct NamedReason {
    /// What is counted.
    pub subject: Subject,
    /// The service.
    pub service: String,
    /// The reason, the action, or what the time was spent on.
    pub reason: String,
    /// The load whose requests are counted; `None` for all callers.
    pub load: Option<String>,
    /// What kept the caller from trying again, though it had retries left.
    pub not_retried: Option<String>,
    /// The component of the stack that decided it.
    pub component: Option<String>,
    /// The parameter of the stack to look at first.
    pub parameter: Option<String>,
    /// How often; of times, over how many requests or attempts.
    pub count: u64,
    /// Seconds, over all that are counted.
    pub seconds: Option<f64>,
}

/// The rows of a run that has ended, sorted by subject, service and reason.
pub fn reasons_of(scenario: &Scenario, outcome: &Outcome) -> Vec<NamedReason> {
    let named = outcome.reasons.iter().map(|row| NamedReason {
        subject: row.subject,
        service: scenario.services[row.service.index()].name.clone(),
        reason: row.reason.to_owned(),
        load: row.load.map(|load| scenario.loads[load].name.clone()),
        not_retried: row.not_retried.map(|reason| reason.name().to_owned()),
        component: row.component.map(|component| component.name().to_owned()),
        parameter: row.parameter.map(str::to_owned),
        count: row.count,
        seconds: row.time.map(hms_machine::Duration::as_secs_f64),
    });
    let mut rows: Vec<NamedReason> = named.collect();
    rows.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    rows
}

fn key(row: &NamedReason) -> (&str, &str, &str, &Option<String>, &Option<String>) {
    (row.subject.name(), &row.service, &row.reason, &row.load, &row.not_retried)
}
