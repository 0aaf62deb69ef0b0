//! Sparklines of a run: request rates, latency, ready replicas and faults over time.

use std::fmt::Write as _;

use hms_machine::Instant;
use hms_machine::format::{self, three_digits};
use hms_scenario::model::Scenario;
use hms_trial::{Outcome, SeriesRow};

use crate::style::{Style, paint};

/// Columns of the charts.
const CHART_WIDTH: usize = 72;

/// Writes the charts; nothing for a run with fewer than two samples.
pub(super) fn charts(text: &mut String, scenario: &Scenario, outcome: &Outcome) {
    let series = &outcome.recorder.series;
    if series.len() < 2 {
        return;
    }
    let seconds = scenario.run.sample_every.as_secs_f64();
    let goodput = binned(series, |row| row.requests.succeeded as f64 / seconds, Bin::Mean);
    let degraded = binned(series, |row| row.requests.degraded as f64 / seconds, Bin::Mean);
    let failed = binned(series, |row| row.requests.failed as f64 / seconds, Bin::Mean);
    let slow = binned(series, |row| row.latency_p99.as_millis_f64(), Bin::Max);
    let ready = binned(series, |row| f64::from(row.agents_ready), Bin::Min);
    if scenario.loads.is_empty() {
        chart(text, "replicas ready", &ready, "");
    } else {
        chart(text, "succeeded/s", &goodput, "");
        // Most runs have no fallback responses.
        if degraded.iter().any(|rate| *rate > 0.0) {
            chart(text, "fallback/s", &degraded, "");
        }
        chart(text, "failed/s", &failed, "");
        chart(text, "p99 latency", &slow, " ms");
        chart(text, "replicas ready", &ready, "");
    }
    let marks = fault_marks(scenario, outcome, goodput.len());
    let _ = writeln!(
        text,
        "{:>14} {}  {}",
        "faults",
        paint(Style::Bad, &marks),
        paint(Style::Dim, &format!("0 to {}", format::duration(scenario.run.duration)))
    );
    let _ = writeln!(text);
}

fn chart(text: &mut String, label: &str, values: &[f64], unit: &str) {
    const BLOCKS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let top = values.iter().copied().fold(0.0, f64::max);
    let bars: String = values
        .iter()
        .map(|value| {
            if top > 0.0 && *value > 0.0 {
                BLOCKS[((value / top * 7.0).round() as usize).min(7)]
            } else {
                ' '
            }
        })
        .collect();
    let _ = writeln!(
        text,
        "{label:>14} {}  {}",
        paint(Style::Chart, &bars),
        paint(Style::Dim, &format!("max {}{unit}", three_digits(top)))
    );
}

#[derive(Clone, Copy)]
enum Bin {
    Mean,
    Min,
    Max,
}

/// The series folded into at most [`CHART_WIDTH`] columns.
fn binned(series: &[SeriesRow], read: impl Fn(&SeriesRow) -> f64, bin: Bin) -> Vec<f64> {
    let width = CHART_WIDTH.min(series.len());
    (0..width)
        .map(|column| {
            let rows = &series[column * series.len() / width..(column + 1) * series.len() / width];
            let values = rows.iter().map(&read);
            match bin {
                Bin::Mean => values.sum::<f64>() / rows.len() as f64,
                Bin::Min => values.fold(f64::INFINITY, f64::min),
                Bin::Max => values.fold(0.0, f64::max),
            }
        })
        .collect()
}

fn fault_marks(scenario: &Scenario, outcome: &Outcome, width: usize) -> String {
    let end = scenario.run.duration.as_nanos().max(1);
    let column = |at: Instant| {
        ((u128::from(at.as_nanos()) * width as u128 / u128::from(end)) as usize).min(width - 1)
    };
    let mut marks = vec![' '; width];
    for incident in &outcome.incidents {
        let end = hms_trial::shown_end(incident.kind, incident.end, incident.recovered);
        let last = end.map_or(width - 1, column);
        let first = column(incident.start);
        marks[first..=last.max(first)]
            .iter_mut()
            .for_each(|mark| *mark = if *mark == ' ' { '─' } else { '═' });
    }
    for incident in &outcome.incidents {
        marks[column(incident.start)] = '┃';
    }
    marks.into_iter().collect()
}
