//! Diversity, the success and the rates of operators, islands and changing conditions: a chart and a
//! sentence for each one that a search has.

use hms_results::plots::{Chart, ChartCurve, CurveRole};
use hms_study::units::percent;

use super::rows::Rows;
use super::{YOURS, axis_name};
use crate::goals::objective::Objective;
use crate::stages::evolve::variation::label;

/// The names of their files.
pub(super) const NAMES: [&str; 5] = ["diversity", "success", "operators", "islands", "conditions"];

#[derive(Clone, Debug)]
pub(crate) struct Mechanism {
    pub(crate) name: &'static str,
    /// Its line in the report.
    pub(crate) finding: String,
    pub(crate) chart: Chart,
}

pub(super) fn all(objectives: &[Objective], generations: &Rows<'_>) -> Vec<Mechanism> {
    let conditions = objectives.first().and_then(|objective| conditions(objective, generations));
    let found = NAMES.into_iter().zip([
        diversity(generations),
        success(generations),
        operators(generations),
        islands(generations),
        conditions,
    ]);
    let mechanisms = found.filter_map(|(name, found)| {
        let (finding, chart) = found?;
        Some(Mechanism { name, finding, chart: Chart { across: "Generation".to_owned(), ..chart } })
    });
    mechanisms.collect()
}

/// A value for each generation, times `factor`.
fn line(name: &str, values: &[f64], factor: f64) -> ChartCurve {
    let points =
        values.iter().enumerate().map(|(generation, value)| [generation as f64, factor * value]);
    ChartCurve {
        name: name.to_owned(),
        points: points.filter(|[_, value]| value.is_finite()).collect(),
        marked: true,
        ..ChartCurve::default()
    }
}

fn diversity(generations: &Rows<'_>) -> Option<(String, Chart)> {
    let values = generations.numbers("diversity");
    let finding = format!(
        "In the last generation, two candidates differed in {} of their changes, on average.",
        percent(*values.last()?)
    );
    let chart = Chart {
        title: "Diversity".to_owned(),
        subtitle: "The share of their changes in which two members differ, on average".to_owned(),
        up: "Diversity (%)".to_owned(),
        curves: vec![line("population", &values, 100.0)],
        ..Chart::default()
    };
    Some((finding, chart))
}

/// A line for each operator from the columns with a prefix, and their last values in words.
fn by_operator(generations: &Rows<'_>, prefix: &str) -> Option<(Vec<ChartCurve>, String)> {
    let (mut curves, mut last) = (Vec::new(), Vec::new());
    for (name, values) in generations.all_with(prefix) {
        let Some(value) = values.last().filter(|value| value.is_finite()) else { continue };
        last.push(format!("{} {}", label(name), percent(*value)));
        curves.push(line(label(name), &values, 100.0));
    }
    (!curves.is_empty()).then(|| (curves, last.join(", ")))
}

fn success(generations: &Rows<'_>) -> Option<(String, Chart)> {
    let (curves, last) = by_operator(generations, "success_")?;
    let chart = Chart {
        title: "Success of the operators".to_owned(),
        subtitle: "The share of its candidates so far that got among the six best".to_owned(),
        up: "Success (%)".to_owned(),
        curves,
        ..Chart::default()
    };
    Some((format!("The operators' rates of success were: {last}."), chart))
}

fn operators(generations: &Rows<'_>) -> Option<(String, Chart)> {
    let (curves, last) = by_operator(generations, "rate_")?;
    let chart = Chart {
        title: "Operator rates".to_owned(),
        subtitle: "An operator whose children succeed is chosen more often".to_owned(),
        up: "Rate (%)".to_owned(),
        curves,
        ..Chart::default()
    };
    Some((format!("The adaptive operator rates ended at: {last}."), chart))
}

fn islands(generations: &Rows<'_>) -> Option<(String, Chart)> {
    let migrations = generations.numbers("migrations").pop()?;
    let mut curves = Vec::new();
    let mut last_gains = Vec::new();
    for island in 0.. {
        let gains = generations.numbers(&format!("island_{island}"));
        let Some(last) = gains.last() else { break };
        last_gains.push(if last.is_finite() { percent(*last) } else { "none".to_owned() });
        curves.push(line(&format!("island {island}"), &gains, 100.0));
    }
    let finding = format!(
        "The best members of the {} islands ended with estimated gains of {}. Migrations: {migrations}.",
        curves.len(),
        last_gains.join(", ")
    );
    let chart = Chart {
        title: "Islands".to_owned(),
        subtitle:
            "The best member of each, as the search estimates it from the seeds that it has run"
                .to_owned(),
        up: "Gain over the baseline, less prices (%)".to_owned(),
        curves,
        ..Chart::default()
    };
    Some((finding, chart))
}

fn conditions(objective: &Objective, generations: &Rows<'_>) -> Option<(String, Chart)> {
    let phases = generations.numbers("phase");
    let [best, baseline] =
        ["best", "base"].map(|side| generations.numbers(&format!("{side}_{}", objective.column())));
    let mut sentences = Vec::new();
    let mut bands = Vec::new();
    let mut first = 0;
    for (number, phase) in phases.chunk_by(|earlier, later| earlier == later).enumerate() {
        let last = first + phase.len() - 1;
        if number % 2 == 1 {
            bands.push((first as f64 - 0.5, last as f64 + 0.5));
        }
        if number > 0 {
            let [yours, at_first, at_last] =
                [baseline.get(last)?, best.get(first)?, best.get(last)?]
                    .map(|value| objective.text(*value));
            sentences.push(format!(
                "Conditions changed in generation {first}. The best candidate had {at_first} after it, \
                 and {at_last} after generation {last}; your settings had {yours}."
            ));
        }
        first = last + 1;
    }
    let factor = objective.axis().0;
    let chart = Chart {
        title: "Changing conditions".to_owned(),
        subtitle: "On the same search seeds; every other phase is shaded".to_owned(),
        up: axis_name(objective),
        curves: vec![
            line("best candidate", &best, factor),
            ChartCurve { role: CurveRole::Baseline, ..line(YOURS, &baseline, factor) },
        ],
        bands,
        ..Chart::default()
    };
    (!sentences.is_empty()).then(|| (sentences.join(" "), chart))
}
