//! How a search works: its state while it runs, measures of its population, and what its operators
//! contributed.

use egui::{ComboBox, ProgressBar, Ui};
use hms_results::plots::{Chart, ChartCurve};

use super::{EvolutionPanel, POINTS_MAX, height};
use crate::command::Command;
use crate::view::View;
use crate::view::search::{Evolving, Point, Search};
use crate::widgets::chart::{Shown, chart_ui};

/// Measures of a generation, with their descriptions.
const MEASURES: [(&str, &str); 4] = [
    (
        "hypervolume",
        "Hypervolume between the Pareto front and twice the baseline's losses, in units of the \
         baseline's. More is better.",
    ),
    ("diversity", "Mean distance of two genomes, 0 to 1."),
    ("feasible", "Share of the population that meets all constraints."),
    ("spacing", "Spacing of the Pareto front (Schott 1995)."),
];

impl EvolutionPanel {
    /// A measure of the population over the candidates.
    pub(super) fn measures(&mut self, ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
        let (name, help) = MEASURES[self.measure.min(MEASURES.len() - 1)];
        ui.horizontal_wrapped(|ui| {
            let label = ui.label("Population");
            let combo = ComboBox::new("measure", "").selected_text(name).show_ui(ui, |ui| {
                for (place, (name, help)) in MEASURES.iter().enumerate() {
                    ui.selectable_value(&mut self.measure, place, *name).on_hover_text(*help);
                }
            });
            combo.response.labelled_by(label.id).on_hover_text(help);
        });
        let values = search.generations.number(name).unwrap_or_default();
        let across = search.generations.number("generation").unwrap_or_default();
        let points = across
            .iter()
            .zip(values)
            .filter(|(_, y)| y.is_finite())
            .map(|(x, y)| [*x, *y])
            .collect();
        let chart = Chart {
            title: format!("Population: {name}"),
            subtitle: search.folder.display().to_string(),
            across: "generation".to_owned(),
            up: name.to_owned(),
            curves: vec![ChartCurve { name: name.to_owned(), points, dots: false }],
            bands: Vec::new(),
        };
        let shown =
            Shown { id: "measures", height: height(ui, 0.2), cursor: None, from_zero: false };
        chart_ui(ui, &chart, &shown, commands);
    }

    /// Results of each operator over the generations.
    pub(super) fn operators(&mut self, ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
        if search.operators.is_empty() {
            return;
        }
        ui.horizontal_wrapped(|ui| {
            ui.label("Operators");
            ui.selectable_value(&mut self.kept, false, "Share of the candidates");
            ui.selectable_value(&mut self.kept, true, "Share that was kept").on_hover_text(
                "The share of an operator's candidates that ran on all seeds and \
                    was not stopped early.",
            );
        });
        let curves = search.operators.iter().map(|operator| ChartCurve {
            name: operator.name.clone(),
            points: if self.kept { operator.kept_share.clone() } else { operator.share.clone() },
            dots: false,
        });
        let chart = Chart {
            title: if self.kept {
                "Operators: share that was kept"
            } else {
                "Operators: share of the candidates"
            }
            .to_owned(),
            subtitle: search.folder.display().to_string(),
            across: "generation".to_owned(),
            up: "share".to_owned(),
            curves: curves.collect(),
            bands: Vec::new(),
        };
        let shown =
            Shown { id: "operators", height: height(ui, 0.2), cursor: None, from_zero: true };
        chart_ui(ui, &chart, &shown, commands);
        let counts = search
            .operators
            .iter()
            .map(|operator| format!("{} {}, {}", operator.name, operator.made, operator.kept));
        ui.add(egui::Label::new(
            egui::RichText::new(format!("Made, kept: {}", counts.collect::<Vec<_>>().join("; ")))
                .small()
                .weak(),
        ));
    }
}

/// How far a search in progress is. Until its first tables are there, its convergence is shown
/// candidate by candidate.
pub(super) fn live(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let Some(evolving) = &view.evolving else { return };
    ui.add(ProgressBar::new(evolving.share()).text(progress(evolving)));
    let shown = view.search.as_ref().is_some_and(|search| search.folder == evolving.folder);
    if shown || evolving.points.is_empty() {
        return;
    }
    let step = evolving.points.len().div_ceil(POINTS_MAX).max(1);
    let curve = |name: &str, value: &dyn Fn(&Point) -> Option<f64>| ChartCurve {
        name: name.to_owned(),
        points: evolving
            .points
            .iter()
            .step_by(step)
            .filter_map(|point| Some([point.evaluations as f64, value(point)?]))
            .collect(),
        dots: false,
    };
    let chart = Chart {
        title: "The search so far".to_owned(),
        subtitle: evolving.name.clone(),
        across: "candidates measured".to_owned(),
        up: "loss of the best".to_owned(),
        curves: vec![curve("best", &|point| point.best)],
        bands: Vec::new(),
    };
    let shown = Shown { id: "evolving", height: height(ui, 0.22), cursor: None, from_zero: true };
    chart_ui(ui, &chart, &shown, commands);
    ui.separator();
}

/// Generations, and the time that is left.
fn progress(evolving: &Evolving) -> String {
    if evolving.step > 0 {
        return format!("step {} of {}: {}", evolving.step + 1, Evolving::STEPS, evolving.doing);
    }
    let generation = evolving
        .generation
        .map_or_else(String::new, |done| format!("generation {done} of {}", evolving.generations));
    match evolving.left.map(|left| left.as_secs()) {
        Some(seconds @ 0..60) => format!("{generation}, about {seconds} s left, then the verdict"),
        Some(seconds) => {
            format!("{generation}, about {} min left, then the verdict", seconds.div_ceil(60))
        }
        None if generation.is_empty() => evolving.doing.clone(),
        None => generation,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_search_in_progress_says_how_many_generations_and_how_much_time_is_left() {
        let mut evolving =
            Evolving { doing: "baseline first".to_owned(), generations: 20, ..Evolving::default() };
        assert_eq!(progress(&evolving), "baseline first");
        (evolving.generation, evolving.left) = (Some(3), Some(Duration::from_secs(200)));
        assert_eq!(progress(&evolving), "generation 3 of 20, about 4 min left, then the verdict");
        evolving.left = Some(Duration::from_secs(12));
        assert_eq!(progress(&evolving), "generation 3 of 20, about 12 s left, then the verdict");
        evolving.candidates = (100, 100);
        let searched = evolving.share();
        (evolving.step, evolving.doing) = (3, "what each change gains".to_owned());
        assert_eq!(progress(&evolving), "step 4 of 6: what each change gains");
        assert!(searched < evolving.share() && evolving.share() < 1.0);
    }
}
