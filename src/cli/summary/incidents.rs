//! The table of incidents: each fault with its detection, recovery and effect on callers.

use std::cmp::Reverse;
use std::fmt::Write as _;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_machine::format::{self, clock};
use hms_machine::sort::SharedSort;
use hms_machine::{Cause, Duration};
use hms_trial::{DetectionKind, Incident, Outcome, Recovery, Restoration};

use super::{View, clipped};
use crate::style::{Style, paint};

/// Rows of the brief table: the incidents with the longest time to restore service.
const ROWS_BRIEF: usize = 8;
/// Rows of the detailed table: the first incidents.
const ROWS_DETAILS: usize = 24;

const LEGEND: &str = "\
time to detect: from the fault's first effect, and the node that detected it
restored in: time to restore service, from the start of the fault (≥: censored, !: no spare capacity)
verified: which recovery attempt passed the stack's check and served a request";

/// Writes the table, if there are incidents.
pub(super) fn write(text: &mut String, outcome: &Outcome, view: View) {
    if outcome.incidents.is_empty() {
        return;
    }
    let mut shown: Vec<&Incident> = outcome.incidents.iter().collect();
    let mut table = Table::new();
    table.load_style(NOTHING);
    let right_aligned: &[usize] = match view {
        View::Brief => {
            shown.shared_sort_by_key(|incident| Reverse(incident.restoration.time));
            shown.truncate(ROWS_BRIEF);
            shown.shared_sort_by_key(|incident| incident.start);
            table.set_header([
                "at",
                "fault",
                "target",
                "time to detect",
                "recovery",
                "restored in",
            ]);
            table.add_rows(shown.iter().map(|incident| brief_row(incident)));
            &[0, 3, 5]
        }
        View::Details => {
            shown.truncate(ROWS_DETAILS);
            table.set_header([
                "at",
                "fault",
                "target",
                "lasted",
                "time to detect",
                "detected as",
                "recovery",
                "restored in",
                "verified",
            ]);
            table.add_rows(shown.iter().map(|incident| detailed_row(incident)));
            &[0, 3, 7]
        }
    };
    for index in right_aligned {
        if let Some(column) = table.column_mut(*index) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let _ = writeln!(text, "{}", table.trim_fmt());
    let more = outcome.incidents.len() - shown.len();
    if more > 0 {
        let which = if view == View::Brief { " that took no longer" } else { "" };
        let _ = writeln!(text, " … and {more} more{which} (all in incidents.parquet)");
    }
    if view == View::Details {
        let _ = writeln!(text, "{}", paint(Style::Dim, LEGEND));
    }
    text.push('\n');
}

fn brief_row(incident: &Incident) -> [String; 6] {
    [
        clock(incident.start),
        clipped(incident.label(), 26),
        clipped(&incident.victims, 14),
        incident.detection_time().map_or_else(|| not_timed(incident), format::duration),
        incident.rungs().map_or_else(dash, |actions| clipped(&actions, 12)),
        time_to_restore(incident, ""),
    ]
}

fn detailed_row(incident: &Incident) -> [String; 9] {
    let lasted = match incident.end {
        Some(end) if end > incident.start => format::duration(end - incident.start),
        Some(_) => "·".to_owned(),
        None => "to the end".to_owned(),
    };
    let time_to_detect = match incident.detector.zip(incident.detection_time()) {
        Some((node, time)) => format!("{} by {node}", format::duration(time)),
        None => not_timed(incident),
    };
    let detected_as =
        incident.cause.map(Cause::name).or(incident.detected_as.map(DetectionKind::name));
    let verified = match incident.first_attempt() {
        None => dash(),
        Some(true) => paint(Style::Good, "first"),
        Some(false) if incident.recoveries.iter().any(Recovery::succeeded) => "later".to_owned(),
        Some(false) => paint(Style::Bad, "none"),
    };
    [
        clock(incident.start),
        clipped(incident.label(), 24),
        clipped(&incident.victims, 20),
        lasted,
        time_to_detect,
        detected_as.map_or_else(dash, str::to_owned),
        incident.rungs().map_or_else(dash, |actions| clipped(&actions, 20)),
        time_to_restore(incident, if incident.possible { "" } else { "!" }),
        verified,
    ]
}

/// The text for a fault without a time to detect. A fault that had no effect left nothing to detect.
fn not_timed(incident: &Incident) -> String {
    if incident.shown.is_some() && incident.detected.is_none() {
        "not detected".to_owned()
    } else {
        dash()
    }
}

fn time_to_restore(incident: &Incident, mark: &str) -> String {
    let Restoration { time, is_censored, .. } = incident.restoration;
    if is_censored {
        paint(Style::Bad, &format!("≥ {}{mark}", format::duration(time)))
    } else if time == Duration::ZERO {
        paint(Style::Good, "0 s")
    } else {
        format::duration(time) + mark
    }
}

fn dash() -> String {
    "–".to_owned()
}
