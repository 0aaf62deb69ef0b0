//! The front in two or three objectives, and all axes in parallel; brushes select candidates.

use egui::containers::menu::{MenuButton, MenuConfig};
use egui::{ComboBox, PopupCloseBehavior, Slider, Ui};
use hms_results::plots::{Chart, ChartCurve};

use super::brushes::brushes_ui;
use super::{EvolutionPanel, height};
use crate::command::Command;
use crate::panels::absence;
use crate::view::search::{Brush, POINTS_MAX, Search, front, title};
use crate::widgets::parallel::{Axis, Parallel, Touched as OnAxes, parallel_chart, parallel_ui};
use crate::widgets::plane::{Touched, plane_ui};

const INSIDE: &str = "candidates";
const OUTSIDE: &str = "outside the brushes";
const FRONT: &str = "Pareto front";
const CHOSEN: &str = "chosen";

/// Parameters that have an axis by default, at most.
const AXES_FIRST: usize = 4;

/// The viewpoint for three objectives.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Eye {
    /// Turned around the vertical axis, degrees.
    pub(super) turn: f64,
    /// Seen from above, degrees.
    pub(super) tilt: f64,
}

impl Default for Eye {
    fn default() -> Self {
        Eye { turn: 35.0, tilt: 25.0 }
    }
}

impl Eye {
    /// Where a point of the unit cube (across, depth, up) is seen, by parallel projection.
    fn sees(self, [across, depth, up]: [f64; 3]) -> [f64; 2] {
        let x = across - 0.5;
        let y = depth - 0.5;
        let z = up - 0.5;
        let turn = self.turn.to_radians();
        let tilt = self.tilt.to_radians();
        let right = x * turn.cos() + y * turn.sin();
        let away = y * turn.cos() - x * turn.sin();
        [right, z * tilt.cos() + away * tilt.sin()]
    }
}

/// The input from which the front was found.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Key {
    search: usize,
    rows: usize,
    finalists: bool,
    axes: Axes,
}

/// The objectives on the axes of the front, by position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Axes {
    across: usize,
    up: usize,
}

impl EvolutionPanel {
    /// Chooses what is across, up and in depth, and the viewpoint.
    pub(super) fn front_controls(&mut self, ui: &mut Ui, search: &Search) {
        let objectives = search.measures();
        let Some(last) = objectives.len().checked_sub(1) else { return };
        self.axes = Axes {
            across: self.axes.across.min(last),
            up: if self.axes == Axes::default() { last.min(1) } else { self.axes.up.min(last) },
        };
        self.depth = self.depth.filter(|depth| *depth <= last);
        self.controls(ui, &objectives);
    }

    pub(super) fn front(&mut self, ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
        let objectives = search.measures();
        if objectives.is_empty() {
            return absence(ui, "This search has measured nothing yet.");
        }
        let columns = search.candidates(self.pool());
        let across = objectives[self.axes.across];
        let up = objectives[self.axes.up];
        let Some(xs) = columns.number(across) else { return };
        let Some(ys) = columns.number(up) else { return };
        let depth = self.depth.map(|depth| objectives[depth]);
        let zs = depth.and_then(|name| columns.number(name));
        let line = if depth.is_none() {
            self.line(search, &search.objectives(), [across, up])
        } else {
            Vec::new()
        };
        let pool = self.pool();
        let scaled = |name: &str, value: f64| {
            let (low, high) = search.range(pool, name).unwrap_or((0.0, 1.0));
            if high > low { (value - low) / (high - low) } else { 0.5 }
        };
        let eye = self.eye;
        let place = |row: usize| match (depth, zs) {
            (Some(name), Some(zs)) => {
                eye.sees([scaled(across, xs[row]), scaled(name, zs[row]), scaled(up, ys[row])])
            }
            _ => [xs[row], ys[row]],
        };
        let finite = |row: &usize| place(*row).iter().all(|value| value.is_finite());
        let rows = self.rows();
        let thinned = |count: usize| count.div_ceil(POINTS_MAX).max(1);
        let inside =
            rows.iter().step_by(thinned(rows.len())).map(|row| *row as usize).filter(finite);
        let curve = |name: &str, points: Vec<[f64; 2]>, dots| ChartCurve {
            name: name.to_owned(),
            points,
            dots,
            ..ChartCurve::default()
        };
        let others = (0..columns.rows)
            .step_by(thinned(columns.rows))
            .filter(|row| rows.binary_search(&(*row as u32)).is_err());
        let chosen = self.chosen.filter(|row| *row < columns.rows && finite(row));
        let mut curves = vec![
            curve(INSIDE, inside.map(place).collect(), true),
            // In the place of what lies behind.
            curve(OUTSIDE, others.filter(finite).map(place).collect(), true),
            curve(FRONT, line.iter().map(|row| place(*row)).collect(), false),
            curve(CHOSEN, chosen.map(place).into_iter().collect(), true),
        ];
        if let Some(name) = depth {
            let axis_ends =
                [(across, [1.0, 0.0, 0.0]), (name, [0.0, 1.0, 0.0]), (up, [0.0, 0.0, 1.0])];
            curves.extend(axis_ends.map(|(name, end)| {
                curve(
                    &format!("towards more {name}"),
                    vec![eye.sees([0.0; 3]), eye.sees(end)],
                    false,
                )
            }));
        }
        let chart = Chart {
            title: depth.map_or_else(
                || format!("{up} over {across}"),
                |depth| format!("{up} over {across} and {depth}"),
            ),
            subtitle: search.folder.display().to_string(),
            across: depth
                .map_or_else(|| title(columns, across), |_| format!("turned by {:.0}°", eye.turn)),
            up: depth
                .map_or_else(|| title(columns, up), |_| format!("from {:.0}° above", eye.tilt)),
            curves,
            ..Chart::default()
        };
        let height = height(ui, 0.27);
        match plane_ui(ui, &chart, height, depth.is_some(), commands) {
            Some(Touched::Clicked(at)) => {
                self.chosen = nearest((0..columns.rows).map(place), at).or(self.chosen)
            }
            Some(Touched::Turned([x, y])) => {
                self.eye.turn = (self.eye.turn + f64::from(x) + 180.0).rem_euclid(360.0) - 180.0;
                self.eye.tilt = (self.eye.tilt + f64::from(y)).clamp(0.0, 90.0);
            }
            Some(Touched::Framed(low, high)) => {
                let ends = [(across, low[0], high[0]), (up, low[1], high[1])];
                let brushes =
                    ends.map(|(name, low, high)| Brush { name: name.to_owned(), low, high });
                self.brushes.retain(|known| brushes.iter().all(|brush| brush.name != known.name));
                self.brushes.extend(brushes);
            }
            None => {}
        }
    }

    /// Rows on the front in this plane. They are found once for each pair of objectives.
    fn line(&mut self, search: &Search, objectives: &[&str], axes: [&str; 2]) -> Vec<usize> {
        let finalists = self.finalists && search.front.rows > 0;
        let key = Key {
            search: std::ptr::from_ref(search) as usize,
            rows: search.history.rows,
            finalists,
            axes: self.axes,
        };
        if self.line.as_ref().is_none_or(|(known, _)| *known != key) {
            self.line = Some((key, front(search.candidates(self.pool()), objectives, axes)));
        }
        self.line.as_ref().map_or_else(Vec::new, |(_, rows)| rows.clone())
    }

    fn controls(&mut self, ui: &mut Ui, objectives: &[&str]) {
        ui.horizontal_wrapped(|ui| {
            for (title, axis) in [("Across", &mut self.axes.across), ("Up", &mut self.axes.up)] {
                let label = ui.label(title);
                let combo = ComboBox::new(title, "").selected_text(objectives[*axis]);
                let combo = combo.show_ui(ui, |ui| {
                    for (place, name) in objectives.iter().enumerate() {
                        ui.selectable_value(axis, place, *name);
                    }
                });
                combo.response.labelled_by(label.id);
            }
            let label = ui.label("Depth");
            let shown = self.depth.map_or("none", |depth| objectives[depth]);
            let combo = ComboBox::new("Depth", "").selected_text(shown).show_ui(ui, |ui| {
                ui.selectable_value(&mut self.depth, None, "none");
                for (place, name) in objectives.iter().enumerate() {
                    ui.selectable_value(&mut self.depth, Some(place), *name);
                }
            });
            combo.response.labelled_by(label.id);
            if self.depth.is_some() {
                for (title, angle, range) in [
                    ("Turn", &mut self.eye.turn, -180.0..=180.0),
                    ("Tilt", &mut self.eye.tilt, 0.0..=90.0),
                ] {
                    let label = ui.label(title);
                    ui.add(Slider::new(angle, range).suffix("°").fixed_decimals(0))
                        .labelled_by(label.id);
                }
            }
        });
    }

    /// Objectives and parameters as parallel axes. Dragging along an axis brushes it.
    pub(super) fn parallel(&mut self, ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
        let pool = self.pool();
        let varying = search.varying(pool);
        // The lines of switches cross each other in every search; finer parameters show more.
        let fine = |name: &&&str| !name.ends_with(".enabled");
        let first = || {
            varying.iter().filter(fine).take(AXES_FIRST).map(|name| (*name).to_owned()).collect()
        };
        let parameters = self.parameters.get_or_insert_with(first);
        ui.horizontal_wrapped(|ui| {
            // Several are ticked in a row, so it stays open.
            let stays = MenuConfig::new().close_behavior(PopupCloseBehavior::CloseOnClickOutside);
            MenuButton::new("Axes").config(stays).ui(ui, |ui| {
                egui::ScrollArea::vertical().max_height(300.0).show(ui, |ui| {
                    for name in &varying {
                        let mut shown = parameters.iter().any(|known| known == name);
                        if ui.checkbox(&mut shown, *name).changed() {
                            parameters.retain(|known| known != name);
                            if shown {
                                parameters.push((*name).to_owned());
                            }
                        }
                    }
                });
            });
            if ui
                .add_enabled(!self.brushes.is_empty(), egui::Button::new("Clear brushes"))
                .clicked()
            {
                self.brushes.clear();
            }
            ui.weak(
                "Drag along an axis, or a frame in the Pareto front, to brush it. Click a \
                line or a point to choose its candidate.",
            );
        });
        let columns = search.candidates(pool);
        let names = search.measures();
        let names = names.into_iter().chain(
            varying.iter().copied().filter(|name| parameters.iter().any(|known| known == name)),
        );
        let axes: Vec<Axis<'_>> = names
            .filter_map(|name| {
                Some(Axis::new(name, columns.number(name)?, search.range(pool, name)))
            })
            .collect();
        if axes.len() < 2 {
            return;
        }
        let ranges: Vec<(&str, f64, f64)> = axes
            .iter()
            .filter_map(|axis| {
                search.range(pool, axis.name).map(|(low, high)| (axis.name, low, high))
            })
            .collect();
        let rows = self.brushed.as_ref().map_or(&[][..], |(_, rows)| rows);
        let shown = Parallel {
            height: height(ui, 0.29),
            axes: &axes,
            rows: columns.rows,
            brushed: rows,
            brushes: &self.brushes,
            chosen: self.chosen,
        };
        let chart = || parallel_chart(&shown, search.folder.display().to_string());
        match parallel_ui(ui, &shown, commands, chart) {
            Some(OnAxes::Chosen(row)) => self.chosen = Some(row),
            Some(OnAxes::Brushed { axis, low, high }) => {
                let name = axes[axis].name.to_owned();
                self.brushes.retain(|brush| brush.name != name);
                self.brushes.push(Brush { name, low, high });
            }
            None => {}
        }
        brushes_ui(ui, columns, &ranges, &mut self.brushes);
    }
}

/// The candidate nearest to a point, measured in shares of the axes.
fn nearest(places: impl Iterator<Item = [f64; 2]> + Clone, [x, y]: [f64; 2]) -> Option<usize> {
    let width = |axis: usize| {
        let finite = || places.clone().map(|place| place[axis]).filter(|value| value.is_finite());
        (finite().fold(f64::NEG_INFINITY, f64::max) - finite().fold(f64::INFINITY, f64::min))
            .max(1e-12)
    };
    let across = width(0);
    let up = width(1);
    let distance = |[px, py]: [f64; 2]| ((px - x) / across).powi(2) + ((py - y) / up).powi(2);
    let measured = places.map(distance).enumerate().filter(|(_, distance)| distance.is_finite());
    measured.min_by(|(_, left), (_, right)| left.total_cmp(right)).map(|(row, _)| row)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_candidate_is_found_by_shares_of_the_axes_and_gaps_are_passed_over() {
        let places = [[0.0, 0.0], [1_000.0, 1.0], [f64::NAN, 0.0], [1_000.0, 0.0]];
        assert_eq!(nearest(places.into_iter(), [990.0, 0.1]), Some(3));
        assert_eq!(nearest(places.into_iter(), [990.0, 0.9]), Some(1));
        assert_eq!(nearest(std::iter::empty(), [0.0, 0.0]), None);
    }

    #[test]
    fn from_straight_ahead_depth_is_not_seen_and_from_above_height_is_not() {
        let close = |actual: [f64; 2], expected: [f64; 2]| {
            (actual[0] - expected[0]).abs() < 1e-9 && (actual[1] - expected[1]).abs() < 1e-9
        };
        let ahead = Eye { turn: 0.0, tilt: 0.0 };
        assert!(close(ahead.sees([0.2, 0.1, 0.7]), ahead.sees([0.2, 0.9, 0.7])));
        let above = Eye { turn: 0.0, tilt: 90.0 };
        assert!(close(above.sees([0.2, 0.1, 0.7]), above.sees([0.2, 0.1, 0.0])));
        assert!(close(Eye { turn: 90.0, tilt: 0.0 }.sees([0.1, 0.8, 0.5]), [0.3, 0.0]));
    }
}
