//! The objectives of both sides with their difference and the verdict.

use egui::Ui;
use egui_extras::Column;
use hms_evolve::proof::bootstrap::Interval;
use hms_lab::comparison::{Better, Compared};
use hms_results::export::Sheet;
use hms_study::statistics::Estimate;
use hms_trial::Unit;

use crate::figures::{NOTHING, figure};
use crate::theme;
use crate::view::compare::Row;
use crate::view::run::RunView;
use crate::widgets::marked::marked;
use crate::widgets::table::{heading, table};

/// Title, help, and least width of a column.
type Heading = (&'static str, &'static str, f32);

const HEADINGS: [Heading; 4] = [
    ("objective", "What is measured, by the same definition as in `hms compare`.", 150.0),
    (
        "this",
        "The run that is shown, or the mean of its replicates with half the width of the 95 % \
         interval.",
        110.0,
    ),
    ("other", "The same of the other side.", 110.0),
    (
        "other - this",
        "The difference, with the ends of its 95 % interval if there are several seeds.",
        170.0,
    ),
];
const P: Heading = ("p", "The p-value, corrected for the number of objectives.", 56.0);
const VERDICT: Heading =
    ("verdict", "Which side is better. A single seed shows only how these two runs differ.", 120.0);

/// Draws the table. A single seed has no p-values.
pub(super) fn objectives(ui: &mut Ui, rows: &[Row], paired_runs: usize) {
    let rows: Vec<&Row> = rows.iter().filter(|row| row.means.iter().any(Option::is_some)).collect();
    let several = paired_runs > 1;
    let headings: Vec<Heading> =
        HEADINGS.into_iter().chain(several.then_some(P)).chain([VERDICT]).collect();
    let mut table =
        table(ui, if several { "compared scenarios" } else { "compared scenario" }).vscroll(false);
    for (_, _, width) in &headings[..headings.len() - 1] {
        table = table.column(Column::auto().at_least(*width));
    }
    table
        .column(Column::remainder().at_least(VERDICT.2))
        .header(20.0, |mut header| {
            for (title, help, _) in &headings {
                header.col(|ui| heading(ui, title, help));
            }
        })
        .body(|body| {
            body.rows(18.0, rows.len(), |mut line| {
                let row = rows[line.index()];
                line.col(|ui| {
                    ui.label(row.objective.name.replace('_', " "))
                        .on_hover_text(row.objective.help);
                });
                for mean in row.means {
                    line.col(|ui| {
                        ui.label(shown(mean, row.objective.unit));
                    });
                }
                let compared = row.compared.as_ref().filter(|compared| compared.pairs > 0);
                line.col(|ui| {
                    let difference = compared.and_then(|compared| compared.difference);
                    ui.label(difference.map_or_else(
                        || NOTHING.to_owned(),
                        |found| interval(found, row.objective.unit),
                    ));
                });
                if several {
                    line.col(|ui| {
                        ui.label(compared.map_or_else(
                            || NOTHING.to_owned(),
                            |compared| format!("{:.4}", compared.p_corrected),
                        ))
                        .on_hover_text(compared.map_or_else(String::new, ahead));
                    });
                }
                line.col(|ui| {
                    let verdict = match compared.map(|compared| compared.better) {
                        Some(Better::Second) => marked(ui, theme::GOOD, row.label()),
                        Some(Better::First) => marked(ui, theme::BAD, row.label()),
                        Some(Better::Inconclusive) if !several => ui.label(row.label()),
                        Some(Better::Same | Better::Inconclusive) | None => ui.weak(row.label()),
                    };
                    if let Some(paired_runs) =
                        compared.and_then(|compared| compared.pairs_needed).filter(|_| several)
                    {
                        verdict.on_hover_text(format!(
                            "About {paired_runs} paired runs would make a difference of this size \
                             significant."
                        ));
                    }
                });
            });
        });
}

/// The number of paired runs in which each side is better.
fn ahead(compared: &Compared) -> String {
    let Compared { ahead: (this, other), alone, pairs, .. } = compared;
    let alone = if *alone == (0, 0) {
        String::new()
    } else {
        format!("; in {} only this side gives a value, in {} only the other", alone.0, alone.1)
    };
    format!("Of {pairs} paired runs this is better in {this}, the other in {other}{alone}.")
}

/// The table for saving.
pub(super) fn sheet(shown: &RunView, other: &RunView, rows: &[Row]) -> Sheet {
    let mut sheet = Sheet::new(format!("{} against {}", shown.label, other.label))
        .texts("objective", rows.iter().map(|row| Some(row.objective.name)))
        .texts("unit", rows.iter().map(|row| Some(row.objective.unit.symbol())));
    for (place, name) in ["this", "other"].into_iter().enumerate() {
        sheet = sheet.numbers(name, rows.iter().map(|row| Some(row.means[place]?.mean))).numbers(
            format!("{name}, half the interval"),
            rows.iter().map(|row| row.means[place]?.half_width),
        );
    }
    type End = fn(&Compared) -> Option<f64>;
    let ends: [(&str, End); 5] = [
        ("difference", |compared| Some(compared.difference?.estimate)),
        ("difference, low", |compared| Some(compared.difference?.low)),
        ("difference, high", |compared| Some(compared.difference?.high)),
        ("p", |compared| Some(compared.p)),
        ("p, corrected", |compared| Some(compared.p_corrected)),
    ];
    for (name, of) in ends {
        sheet = sheet.numbers(name, rows.iter().map(|row| of(row.compared.as_ref()?)));
    }
    sheet.texts("verdict", rows.iter().map(|row| Some(row.verdict())))
}

/// A difference with the ends of its interval.
fn interval(found: Interval, unit: Unit) -> String {
    let of = |value| figure(Some(value), unit);
    if found.low.is_infinite() || found.high.is_infinite() {
        match (found.low.is_finite(), found.high.is_finite()) {
            (true, _) => format!("at least {}", of(found.low)),
            (_, true) => format!("at most {}", of(found.high)),
            _ => NOTHING.to_owned(),
        }
    } else if found.low == found.high {
        of(found.estimate)
    } else {
        format!("{} ({} to {})", of(found.estimate), of(found.low), of(found.high))
    }
}

/// A mean with half the width of its interval, where there are several runs.
fn shown(estimate: Option<Estimate>, unit: Unit) -> String {
    let Some(estimate) = estimate else { return NOTHING.to_owned() };
    let mean = figure(Some(estimate.mean), unit);
    if estimate.censored > 0 {
        return format!("at least {mean}");
    }
    estimate
        .half_width
        .map_or_else(|| mean.clone(), |half| format!("{mean} ± {}", figure(Some(half), unit)))
}
