//! The client outages of a run.

use std::fmt::Write as _;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_machine::format::{self, clock, grouped};
use hms_machine::sort::SharedSort;
use hms_trial::{CauseKind, Outage, OutageCause, Outcome};

use super::{View, clipped};
use crate::style::{Style, paint};

/// Rows of the table in each view; shorter outages are only counted.
const ROWS_BRIEF: usize = 3;
const ROWS_DETAILS: usize = 8;

/// Writes the table of the longest outages, if there are any.
pub(super) fn write(text: &mut String, outcome: &Outcome, view: View) {
    if outcome.outages.is_empty() {
        return;
    }
    let mut shown: Vec<&Outage> = outcome.outages.iter().collect();
    // An outage that never ended comes first, however late it began.
    shown.shared_sort_by_key(|outage| (outage.end.is_some(), std::cmp::Reverse(outage.length)));
    let (rows, cause_width) =
        if view == View::Brief { (ROWS_BRIEF, 42) } else { (ROWS_DETAILS, 72) };
    shown.truncate(rows);
    shown.shared_sort_by_key(|outage| outage.start);
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "at",
        "client outage",
        "failed or fallback",
        "likely cause",
    ]);
    for outage in &shown {
        let length = format::duration(outage.length);
        let lasted = if outage.end.is_some() {
            length
        } else {
            paint(Style::Bad, &format!("{length}, to the end"))
        };
        let failed = format!("{} of {} requests", grouped(outage.failed), grouped(outage.requests));
        let causes: Vec<String> = outage.causes.iter().map(cause_text).collect();
        table.add_row([
            clock(outage.start),
            lasted,
            failed,
            clipped(&causes.join(", "), cause_width),
        ]);
    }
    for column in table.column_iter_mut().take(3) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let _ = writeln!(text, "{}", table.trim_fmt());
    let more = outcome.outages.len() - shown.len();
    if more > 0 {
        let _ = writeln!(text, " … and {more} more (all in outages.parquet)");
    }
    let has = |kind: CauseKind| {
        shown.iter().flat_map(|outage| &outage.causes).any(|cause| cause.kind == kind)
    };
    if has(CauseKind::Unexplained) {
        let hint =
            "unexplained: it began without a fault, push or membership change; check for overload";
        let _ = writeln!(text, "{}", paint(Style::Dim, hint));
    }
    if has(CauseKind::Startup) {
        let _ = writeln!(
            text,
            "{}",
            paint(Style::Dim, "To exclude the cluster's startup, set a longer run.warmup.")
        );
    }
    let _ = writeln!(text);
}

fn cause_text(cause: &OutageCause) -> String {
    match cause.kind {
        CauseKind::Fault(_) | CauseKind::Change | CauseKind::Membership => {
            format!("{} at {}", cause.name, clock(cause.at))
        }
        CauseKind::Startup | CauseKind::Unexplained => cause.name.clone(),
    }
}
