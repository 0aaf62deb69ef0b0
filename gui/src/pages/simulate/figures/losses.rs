//! Why clients lost requests: by service, reason and part of the stack.

use egui::Ui;
use egui_extras::Column;
use hms_machine::format::counted;
use hms_results::export::Sheet;
use hms_results::reasons::NamedReason;
use hms_trial::Subject;

use crate::command::Command;
use crate::figures::NOTHING;
use crate::view::run::RunView;
use crate::widgets::table::{heading, save_table, table};

/// Titles and meanings of the columns.
const HEADINGS: [(&str, &str); 7] = [
    ("requests", "How many requests failed for this reason, after the warm-up."),
    ("of", "The load whose clients sent them."),
    ("failed at", "The service that failed, anywhere in the call graph."),
    ("because", "The reason. A request that got a fallback response does not count as failed."),
    ("not retried", "What ended the call though retries were left."),
    ("decided by", "The part of the stack that decided it; none if the stack did not."),
    ("parameter", "The parameter of the stack to look at first."),
];

/// Rows that are shown, as in the summary of `hms run`; the others are only counted.
const SHOWN: usize = 10;

/// The table, or why there is none.
pub(super) fn losses(ui: &mut Ui, run: &RunView, commands: &mut Vec<Command>) {
    let Some(rows) = &run.losses else {
        ui.weak(
            "This run was stored without the reasons for failed requests. Run it again to see \
            them.",
        );
        return;
    };
    ui.horizontal_wrapped(|ui| {
        ui.strong(match run.failed_requests() {
            0 => "No request failed".to_owned(),
            failed => format!(
                "{} failed",
                counted(usize::try_from(failed).unwrap_or(usize::MAX), "request")
            ),
        });
        if !rows.is_empty() {
            save_table(ui, "Save failures", commands, || sheet(run, rows));
        }
    });
    if rows.is_empty() {
        return;
    }
    table(ui, "losses")
        .vscroll(false)
        .column(Column::auto().at_least(64.0))
        .columns(Column::auto().at_least(84.0), 5)
        .column(Column::remainder().clip(true))
        .header(20.0, |mut header| {
            for (title, help) in HEADINGS {
                header.col(|ui| heading(ui, title, help));
            }
        })
        .body(|body| {
            body.rows(18.0, rows.len().min(SHOWN), |mut row| {
                for text in row_texts(&rows[row.index()]) {
                    row.col(|ui| {
                        ui.label(text);
                    });
                }
            });
        });
    if rows.len() > SHOWN {
        ui.weak(format!("{} more are in the saved table.", counted(rows.len() - SHOWN, "reason")));
    }
}

/// A row as it is shown, in the order of the headings.
fn row_texts(row: &NamedReason) -> [String; 7] {
    let or_nothing = |text: &Option<String>| text.clone().unwrap_or_else(|| NOTHING.to_owned());
    [
        row.count.to_string(),
        or_nothing(&row.load),
        row.service.clone(),
        because(row, "fallback response"),
        or_nothing(&row.not_retried),
        or_nothing(&row.component),
        or_nothing(&row.parameter),
    ]
}

/// The reason, followed by `mark` if the requests got a fallback response. Exported tables keep the
/// mark of the first release.
fn because(row: &NamedReason, mark: &str) -> String {
    if row.subject == Subject::Fallback {
        format!("{} ({mark})", row.reason)
    } else {
        row.reason.clone()
    }
}

fn sheet(run: &RunView, rows: &[NamedReason]) -> Sheet {
    let all = || rows.iter();
    Sheet::new(format!("losses {}", run.label))
        .numbers("requests", all().map(|row| Some(row.count as f64)))
        .texts("load", all().map(|row| row.load.clone()))
        .texts("lost at", all().map(|row| Some(row.service.clone())))
        .texts("because", all().map(|row| Some(because(row, "substitute"))))
        .texts("not tried again", all().map(|row| row.not_retried.clone()))
        .texts("decided by", all().map(|row| row.component.clone()))
        .texts("parameter", all().map(|row| row.parameter.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fallback_response_is_distinguished_from_a_failure_and_what_nobody_decided_is_left_open() {
        let row = NamedReason {
            subject: Subject::Fallback,
            service: "api".to_owned(),
            reason: "timeout".to_owned(),
            load: Some("users".to_owned()),
            not_retried: None,
            component: None,
            parameter: None,
            count: 3,
            seconds: None,
        };
        assert_eq!(
            row_texts(&row),
            ["3", "users", "api", "timeout (fallback response)", NOTHING, NOTHING, NOTHING]
        );
        assert_eq!(row_texts(&NamedReason { subject: Subject::Failed, ..row })[3], "timeout");
    }
}
