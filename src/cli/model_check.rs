//! Prints a scenario beside traces.

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_lab::model_check::{Figure, ModelCheck, Row, Verdict};
use hms_machine::format::{counted, three_digits};

use crate::output;
use crate::style::{Style, paint};

/// Help of `--sampling`.
pub(crate) const SAMPLING_HELP: &str =
    "The share of all requests that were traced, such as 0.01, or 1 for all. It corrects the rate";

/// A line for each sign that the traces are damaged.
pub(crate) fn warnings(check: &ModelCheck) -> String {
    let mut text = String::new();
    for note in &check.warnings {
        let place = note.place.as_ref().map_or_else(String::new, |place| format!("{place}: "));
        let warning = place + &note.text;
        text += &format!("{} {}\n", paint(Style::Bad, "warning:"), output::visible(&warning));
    }
    text
}

/// The table of these rows, and the verdict.
pub(crate) fn render<'a>(check: &'a ModelCheck, rows: impl Iterator<Item = &'a Row>) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header(["", "rate (1/s)", "p50", "p95", "p99", "errors"]);
    for row in rows {
        let fields = Figure::ALL.map(|figure| figure_text(row, figure));
        table.add_row(std::iter::once(row.name.clone()).chain(fields));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let style = match check.verdict() {
        Verdict::Matches => Style::Good,
        Verdict::Differs => Style::Bad,
        Verdict::TooFewTraces | Verdict::DamagedTraces => Style::Strong,
    };
    let mut text = format!(
        "{} (measured → simulated without faults, {})\n{}\n\n{}\n",
        paint(Style::Strong, "Model check"),
        counted(check.runs as usize, "seed"),
        table.trim_fmt(),
        paint(style, &check.sentence())
    );
    let differing = check.services.iter().filter(|row| !row.differences().is_empty());
    let differing: Vec<&str> = differing.map(|row| row.name.as_str()).collect();
    if !differing.is_empty() {
        text += &format!("Services that differ (*): {}.\n", differing.join(", "));
    }
    if check.calls.iter().any(|call| call.differs) {
        text += "Calls that differ, for each request from outside:\n";
    }
    for call in check.calls.iter().filter(|call| call.differs) {
        let [measured, simulated] = [call.measured, call.simulated].map(three_digits);
        text += &format!("  {}: {measured} in the traces, {simulated} in the model\n", call.name());
    }
    if check.end_to_end.differences() == [Figure::Rate] {
        text += "If only a share of the requests was traced, state it with --sampling.\n";
    }
    text
}

fn figure_text(row: &Row, figure: Figure) -> String {
    let [measured, simulated] = [row.measured, row.simulated].map(|side| side.text(figure));
    if row.differs_in(figure) {
        paint(Style::Bad, &format!("* {measured} → {simulated}"))
    } else {
        format!("{measured} → {simulated}")
    }
}
