//! Why a change has its value: the objectives over its range, with the other changes made.

use hms_results::plots::{Chart, ChartCurve, CurveRole};

use super::rows::Rows;
use super::{axis_name, dots};
use crate::goals::objective::Objective;

pub(super) fn charts(objectives: &[Objective], table: &Rows<'_>) -> Vec<(String, Vec<Chart>)> {
    let mut changes = table.texts("change");
    changes.dedup();
    let of_change = |change: &str| {
        let rows = table.with("change", change);
        let chart = |objective: &Objective| {
            chart(change, objective, &rows.with("figure", objective.column()))
        };
        (change.to_owned(), objectives.iter().map(chart).collect())
    };
    changes.into_iter().map(of_change).collect()
}

fn chart(change: &str, objective: &Objective, rows: &Rows<'_>) -> Chart {
    let values = rows.values(objective).into_iter().enumerate();
    let points = Vec::from_iter(values.map(|(position, value)| [position as f64, value]));
    let marked = |column: &str, wanted: bool| {
        let flagged = points.iter().zip(rows.numbers(column));
        flagged.filter(|(_, flag)| (*flag == 1.0) == wanted).map(|(point, _)| *point).collect()
    };
    let mut curves = vec![
        ChartCurve {
            name: objective.phrase(),
            points: points.clone(),
            interval: rows.intervals("", objective),
            ..ChartCurve::default()
        },
        dots("breaks a limit", CurveRole::Reference, marked("feasible", false)),
        dots("your value", CurveRole::Baseline, marked("is_baseline", true)),
        dots("recommended", CurveRole::Result, marked("is_recommended", true)),
    ];
    curves.retain(|curve| !curve.points.is_empty());
    Chart {
        title: change.to_owned(),
        subtitle: format!(
            "With the other changes made, on the same {} search seeds, with the 95 % interval",
            rows.seeds().unwrap_or(0.0)
        ),
        across: rows.texts("label").pop().unwrap_or_default().to_owned(),
        up: axis_name(objective),
        curves,
        ticks: rows.texts("setting_text").into_iter().map(str::to_owned).collect(),
        ..Chart::default()
    }
}
