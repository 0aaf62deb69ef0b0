//! Which requests failed in a run, at which service and why, and where requests spent their time.

use std::fmt::Write as _;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_lab::run::most_frequent_first;
use hms_machine::Duration;
use hms_machine::format::{self, grouped};
use hms_results::reasons::{self, NamedReason};
use hms_scenario::model::Scenario;
use hms_trial::{ObjectiveKind, Outcome, Subject, Unit, omitted_requests};

use super::{View, clipped, with_unit};
use crate::style::{Style, paint};

/// Reasons that each view lists; the others are only counted.
const REASONS_BRIEF: usize = 3;
const REASONS_DETAILS: usize = 10;
/// Services whose times are listed.
const SERVICES_SHOWN: usize = 12;
/// Stages of a request, with their column headings.
const STAGES: [(&str, &str); 7] = [
    ("queue", "queue"),
    ("work", "work"),
    ("calls to others", "calls"),
    ("journal", "journal"),
    ("network", "network"),
    ("waiting in vain", "no response"),
    ("pauses before retries", "backoff"),
];

const LEGEND: &str = "\
failed at: the service that failed, which may be a dependency of the one that was called
not retried: what ended the call although retries were left
component, parameter: the part of the stack that decided, and the setting to check first";

/// Writes the reasons for failures, and with details the mean times; nothing for a run without
/// requests.
pub(super) fn write(text: &mut String, scenario: &Scenario, outcome: &Outcome, view: View) {
    let sent: u64 = outcome.recorder.loads.iter().map(|load| load.requests.started).sum();
    if sent == 0 {
        return;
    }
    let rows = reasons::of(scenario, outcome);
    let failures = most_frequent_first(&rows);
    if !failures.is_empty() {
        write_reasons(text, &failures, sent, view);
    }
    let omitted = omitted_requests(scenario, &outcome.recorder);
    if omitted > 0 {
        let _ = writeln!(
            text,
            "Closed-loop clients were blocked and sent {} fewer requests; the error rate includes \
             those.\n",
            grouped(omitted)
        );
    }
    if let Some(failed) = outcome.value(ObjectiveKind::AsyncLoss).filter(|failed| *failed > 0.0) {
        let failed = with_unit(failed, Unit::Ratio);
        let _ = writeln!(
            text,
            "{failed} of the asynchronous calls failed or did not finish. Clients do not see \
             them.\n"
        );
    }
    if view == View::Details {
        times(text, &rows);
    }
}

/// A reason as the terminal shows it. The tables of results keep their released spelling.
pub(crate) fn reason_text(reason: &str) -> String {
    reason.replace("time-out", "timeout")
}

fn write_reasons(text: &mut String, failures: &[&NamedReason], sent: u64, view: View) {
    let or_dash =
        |text: &Option<String>| text.as_deref().map_or_else(|| "–".to_owned(), reason_text);
    let reason = |row: &NamedReason| {
        let fallback = if row.subject == Subject::Fallback { " (fallback response)" } else { "" };
        reason_text(&row.reason) + fallback
    };
    let shown = &failures
        [..failures.len().min(if view == View::Brief { REASONS_BRIEF } else { REASONS_DETAILS })];
    let mut table = Table::new();
    table.load_style(NOTHING);
    match view {
        View::Brief => {
            // Most failures are not decided by the stack, and have no parameter.
            let columns = if shown.iter().any(|row| row.parameter.is_some()) { 4 } else { 3 };
            table.set_header(
                ["requests", "failed at", "reason", "setting to check"].into_iter().take(columns),
            );
            for row in shown {
                let fields = [
                    grouped(row.count),
                    clipped(&row.service, 20),
                    reason(row),
                    or_dash(&row.parameter),
                ];
                table.add_row(fields.into_iter().take(columns));
            }
        }
        View::Details => {
            let failed: u64 = failures
                .iter()
                .filter(|row| row.subject == Subject::Failed)
                .map(|row| row.count)
                .sum();
            let _ = writeln!(
                text,
                "{} of {} requests failed (the error rate also counts those still overdue at the \
                 end):",
                grouped(failed),
                grouped(sent)
            );
            table.set_header([
                "requests",
                "load",
                "failed at",
                "reason",
                "not retried",
                "component",
                "parameter",
            ]);
            for row in shown {
                table.add_row([
                    grouped(row.count),
                    clipped(row.load.as_deref().unwrap_or("–"), 20),
                    clipped(&row.service, 20),
                    reason(row),
                    or_dash(&row.not_retried),
                    or_dash(&row.component),
                    or_dash(&row.parameter),
                ]);
            }
        }
    }
    if let Some(column) = table.column_mut(0) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let _ = writeln!(text, "{}", table.trim_fmt());
    if failures.len() > shown.len() {
        let _ =
            writeln!(text, " … and {} more (all in reasons.parquet)", failures.len() - shown.len());
    }
    if view == View::Details {
        let _ = writeln!(text, "{}", paint(Style::Dim, LEGEND));
    }
    text.push('\n');
}

/// Mean times of requests at each service and of calls to it.
fn times(text: &mut String, rows: &[NamedReason]) {
    let times: Vec<&NamedReason> = rows.iter().filter(|row| row.subject == Subject::Time).collect();
    let mut services: Vec<&str> = times.iter().map(|row| row.service.as_str()).collect();
    services.dedup();
    let mean = |service: &str, stage: &str| {
        let row = times.iter().find(|row| row.service == service && row.reason == stage)?;
        Some(row.seconds? / row.count.max(1) as f64)
    };
    let used = |stage: &str| {
        services.iter().any(|service| mean(service, stage).is_some_and(|mean| mean > 0.0))
    };
    let stages: Vec<_> = STAGES.into_iter().filter(|(stage, _)| used(stage)).collect();
    if stages.is_empty() {
        return;
    }
    let mut table = Table::new();
    table.load_style(NOTHING).set_header(
        std::iter::once("mean time per request").chain(stages.iter().map(|(_, head)| *head)),
    );
    for service in services.iter().take(SERVICES_SHOWN) {
        let shown = |(stage, _): &(&str, &str)| {
            let mean = mean(service, stage).filter(|mean| *mean > 0.0);
            mean.map_or_else(
                || "–".to_owned(),
                |mean| format::duration(Duration::from_secs_f64(mean)),
            )
        };
        table.add_row(std::iter::once(clipped(service, 24)).chain(stages.iter().map(shown)));
    }
    for column in 1..=stages.len() {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let _ = writeln!(text, "{}", table.trim_fmt());
    let more = services.len().saturating_sub(SERVICES_SHOWN);
    if more > 0 {
        let _ = writeln!(text, " … and {more} more services (all in reasons.parquet)");
    }
    text.push('\n');
}
