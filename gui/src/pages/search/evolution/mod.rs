//! The view Evolution: the candidates by generation, and how the selected one came about.

mod origin;
mod population;
mod tree;

use std::path::PathBuf;

use egui::{Rect, Ui};

use super::charts;
use crate::command::Command;
use crate::theme::GAP;
use crate::view::optimization::{Optimization, axis};
use crate::widgets::card::{card, split_left, split_top, tab, title};
use crate::widgets::parallel::{self, parallel_ui};

/// The share of the height that the upper cards have.
const UPPER: f32 = 0.68;

/// State of the view.
#[derive(Default)]
pub(super) struct EvolutionView {
    /// The candidate that the user has selected, with the folder of its search. Until then, the
    /// view follows the leader.
    selected: Option<(PathBuf, usize)>,
    /// With several objectives: whether the spread of changes stands in place of parallel axes.
    shows_spread: bool,
    tree: tree::Tree,
}

impl EvolutionView {
    /// `objective` is the position of the one on the vertical axis. Until the search has ended, its
    /// convergence stands where its result will have it.
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        area: Rect,
        objective: &mut usize,
        search: &Optimization,
        commands: &mut Vec<Command>,
    ) {
        let Some(family) = &search.family else { return };
        let folder = &search.search.folder;
        let count = family.evolution.candidates.len();
        self.selected.take_if(|(known, candidate)| known != folder || *candidate >= count);
        let selected = self.selected.as_ref().map_or(family.evolution.leader, |(_, at)| *at);

        let side = (0.32 * area.width()).clamp(280.0, 420.0).round();
        let (upper, lower) = split_top(area, (UPPER * area.height()).round());
        let (mut tree, mut origin) = split_left(upper, area.width() - side - GAP);
        let (mut spread, dropped) = split_left(lower, area.width() - side - GAP);
        if search.outcome.is_none() {
            let convergence;
            (convergence, tree) = split_left(upper, ((area.width() - GAP) / 2.0).round());
            (spread, origin) = split_left(spread, spread.width() - side - GAP);
            let ui = &mut card(ui, convergence, "convergence");
            charts::convergence_ui(ui, search, objective, commands);
        }

        let clicks = [
            self.tree.ui(&mut card(ui, tree, "tree"), search, objective, selected, commands),
            origin::ui(&mut card(ui, origin, "origin"), search, *objective, selected, commands),
            self.spread_ui(&mut card(ui, spread, "spread"), search, selected),
            population::dropped_ui(&mut card(ui, dropped, "dropped"), family, selected),
        ];
        if let Some(clicked) = clicks.into_iter().flatten().next() {
            self.selected = (clicked != family.evolution.leader).then(|| (folder.clone(), clicked));
        }
    }

    fn spread_ui(&mut self, ui: &mut Ui, search: &Optimization, selected: usize) -> Option<usize> {
        let family = search.family.as_ref()?;
        if search.objectives.len() == 1 {
            title(ui, "Which changes spread", "share of the population that changes the setting");
        } else {
            ui.horizontal(|ui| {
                self.shows_spread &= !tab(ui, "All objectives", !self.shows_spread).clicked();
                self.shows_spread |= tab(ui, "Which changes spread", self.shows_spread).clicked();
            });
        }
        if search.objectives.len() == 1 || self.shows_spread {
            population::spread_ui(ui, family);
            return None;
        }

        let named = search.objectives.iter().map(|charts| axis(&search.search, &charts.column));
        let named = Vec::from_iter(named);
        let axes: Vec<parallel::Axis<'_>> =
            named.iter().map(|(name, text)| (name.clone(), text as _)).collect();
        let values = family.evolution.candidates.iter().map(|one| one.values.as_slice());
        let lines = Vec::from_iter(values.enumerate().filter(|(_, values)| !values.is_empty()));
        parallel_ui(ui, &axes, &lines, selected)
    }
}
