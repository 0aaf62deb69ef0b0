//! Changes of configurations: over the runs of this window and their forks, over the generations of
//! a search, and compared with a preset.

use egui::{ComboBox, Ui};
use egui_extras::Column;
use hms_machine::format::counted;
use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve};

use super::absence;
use super::rollouts::RolloutsPart;
use crate::command::Command;
use crate::view::View;
use crate::view::history::{Change, against, course, of_generations, of_runs};
use crate::view::search::{Pool, Search, title};
use crate::widgets::chart::{Shown, chart_ui};
use crate::widgets::table::{heading, save_table, table};

/// Titles and meanings of the columns.
const HEADINGS: [(&str, &str); 4] = [
    ("where", "The run or the generation that has the change."),
    ("what", "A parameter of the stack, or a part of the scenario."),
    (
        "before",
        "Its value in what it is compared with: the run or generation before, the baseline, the \
         original of a fork, or the preset.",
    ),
    ("after", "Its value in the run or generation itself."),
];

/// Which changes are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Source {
    #[default]
    Runs,
    Generations,
    Preset,
}

impl Source {
    const ALL: [Source; 3] = [Source::Runs, Source::Generations, Source::Preset];

    fn name(self) -> &'static str {
        match self {
            Source::Runs => "From run to run",
            Source::Generations => "From generation to generation",
            Source::Preset => "The run compared with a preset",
        }
    }
}

/// State of the panel.
#[derive(Default)]
pub(super) struct HistoryPanel {
    source: Source,
    /// Whether the rollouts of the run are shown in place of a source.
    within_run: bool,
    rollouts: RolloutsPart,
    /// The preset that the run is compared with.
    preset: usize,
    /// Which parameter of a search is drawn, if one was chosen.
    parameter: Option<usize>,
    /// The changes that were shown last, which are calculated only once.
    cached: Option<(Key, Vec<Change>)>,
    /// The last curve, with its search and its parameter.
    curve: Option<(CurveKey, Vec<[f64; 2]>)>,
}

/// The search and its size.
type SearchKey = (usize, usize);

/// A search, and the place of a parameter.
type CurveKey = (Option<SearchKey>, usize);

/// The input from which the changes were calculated.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Key {
    source: Source,
    preset: usize,
    runs: Vec<u64>,
    shown: Option<u64>,
    search: Option<SearchKey>,
}

impl HistoryPanel {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        ui.horizontal_wrapped(|ui| {
            for source in Source::ALL {
                if ui
                    .selectable_label(self.source == source && !self.within_run, source.name())
                    .clicked()
                {
                    self.source = source;
                    self.within_run = false;
                }
            }
            ui.selectable_value(&mut self.within_run, true, "Rollouts of the run");
        });
        if self.within_run {
            return self.rollouts.ui(ui, view, commands);
        }
        match self.source {
            Source::Runs if view.runs.is_empty() => {
                return absence(
                    ui,
                    "No run yet. Each run is compared with the one before it, and each fork with \
                     its original.",
                );
            }
            Source::Runs if view.runs.len() == 1 => {
                return absence(
                    ui,
                    "There is one run. The changes of the next one will appear here.",
                );
            }
            Source::Generations if view.search.is_none() => {
                return absence(
                    ui,
                    "No search is open: open or run one in Optimize. The changes of each \
                     generation's best candidate will appear here.",
                );
            }
            Source::Preset if view.run().is_none() => {
                return absence(
                    ui,
                    "No run to compare with a preset. Run a scenario, or open a results folder \
                     (Ctrl+O).",
                );
            }
            Source::Runs => {}
            Source::Generations => self.course(ui, view, commands),
            Source::Preset => self.presets(ui, view),
        }
        let key = self.key(view);
        let changes = match self.cached.take() {
            Some((known, changes)) if known == key => changes,
            Some(_) | None => self.changes(view),
        };
        changes_ui(ui, self.source, &changes, view.search.as_deref(), commands);
        self.cached = Some((key, changes));
    }

    fn key(&self, view: &View) -> Key {
        Key {
            source: self.source,
            preset: self.preset,
            runs: view.runs.iter().map(|run| run.id.0).collect(),
            shown: view.shown.map(|id| id.0),
            search: search_key(view),
        }
    }

    fn changes(&self, view: &View) -> Vec<Change> {
        match self.source {
            Source::Runs => of_runs(&view.runs.iter().map(AsRef::as_ref).collect::<Vec<_>>()),
            Source::Generations => {
                view.search.as_ref().map_or_else(Vec::new, |search| of_generations(search))
            }
            Source::Preset => match (view.run(), view.presets.get(self.preset)) {
                (Some(run), Some(preset)) => against(run, &preset.name, &preset.stack),
                _ => Vec::new(),
            },
        }
    }

    fn presets(&mut self, ui: &mut Ui, view: &View) {
        ui.horizontal_wrapped(|ui| {
            let label = ui.label("Preset");
            let name = view.presets.get(self.preset).map_or("none", |preset| preset.name.as_str());
            let combo = ComboBox::new("history preset", "")
                .width(170.0)
                .selected_text(name)
                .show_ui(ui, |ui| {
                    for (place, preset) in view.presets.iter().enumerate() {
                        ui.selectable_value(&mut self.preset, place, &preset.name);
                    }
                });
            combo.response.labelled_by(label.id);
            if let Some(run) = view.run() {
                ui.weak(format!("`before` is the preset, `after` the stack of {}", run.label));
            }
        });
    }

    /// A parameter of the best candidate over the generations.
    fn course(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let Some(search) = &view.search else { return };
        let names = search.varying(Pool::All);
        if names.is_empty() {
            return;
        }
        // Switches say least: the first parameter that is none is shown until another is chosen.
        let first = names.iter().position(|name| !name.ends_with(".enabled")).unwrap_or(0);
        let mut chosen = self.parameter.unwrap_or(first).min(names.len() - 1);
        let name = names[chosen];
        ui.horizontal(|ui| {
            let label = ui.label("Parameter");
            let combo = ComboBox::new("history parameter", "")
                .width(240.0)
                .selected_text(name)
                .show_ui(ui, |ui| {
                    for (place, name) in names.iter().enumerate() {
                        ui.selectable_value(&mut chosen, place, *name);
                    }
                });
            combo.response.labelled_by(label.id);
        });
        if names[chosen] != name {
            self.parameter = Some(chosen);
        }
        let name = names[chosen];
        let key = (search_key(view), chosen);
        let points = match self.curve.take() {
            Some((known, points)) if known == key => points,
            Some(_) | None => course(search, name),
        };
        self.curve = Some((key, points.clone()));
        let chart = Chart {
            title: format!("{name} of the best candidate"),
            subtitle: search.folder.display().to_string(),
            across: "generation".to_owned(),
            up: title(&search.history, name),
            curves: vec![ChartCurve {
                name: name.to_owned(),
                points,
                dots: false,
                ..ChartCurve::default()
            }],
            ..Chart::default()
        };
        let height = (0.21 * ui.ctx().content_rect().height()).max(150.0);
        chart_ui(
            ui,
            &chart,
            &Shown { id: "course", height, cursor: None, from_zero: false },
            commands,
        );
    }
}

fn search_key(view: &View) -> Option<SearchKey> {
    view.search
        .as_ref()
        .map(|search| (std::sync::Arc::as_ptr(search) as usize, search.history.rows))
}

fn changes_ui(
    ui: &mut Ui,
    source: Source,
    changes: &[Change],
    search: Option<&Search>,
    commands: &mut Vec<Command>,
) {
    ui.horizontal_wrapped(|ui| {
        ui.strong(counted(changes.len(), "change"));
        if !changes.is_empty() {
            save_table(ui, "Save changes", commands, || sheet(source, changes));
        }
    });
    if changes.is_empty() {
        let text = match source {
            Source::Runs => "All runs have the same scenario, seed, faults and stack.",
            Source::Generations
                if search.is_some_and(|search| {
                    search.courses.iter().any(|course| !course.best.is_empty())
                }) =>
            {
                "The best candidate has had the values of the baseline from the first generation \
                 on."
            }
            Source::Generations => "No candidate has run on all seeds and met all constraints yet.",
            Source::Preset => "The run has exactly the values of this preset.",
        };
        return absence(ui, text);
    }
    table(ui, "changes")
        .auto_shrink(false)
        .column(Column::initial(190.0).clip(true).resizable(true))
        .column(Column::initial(210.0).clip(true).resizable(true))
        .column(Column::initial(150.0).clip(true).resizable(true))
        .column(Column::remainder().clip(true))
        .header(20.0, |mut header| {
            for (title, help) in HEADINGS {
                header.col(|ui| heading(ui, title, help));
            }
        })
        .body(|body| {
            body.rows(18.0, changes.len(), |mut row| {
                let change = &changes[row.index()];
                for text in [&change.place, &change.what, &change.before, &change.after] {
                    row.col(|ui| {
                        ui.label(text).on_hover_text(text);
                    });
                }
            });
        });
}

fn sheet(source: Source, changes: &[Change]) -> Sheet {
    let column = |of: fn(&Change) -> &String| {
        changes.iter().map(|change| Some(of(change).clone())).collect::<Vec<_>>()
    };
    Sheet::new(format!("configurations {}", source.name()))
        .texts("where", column(|change| &change.place))
        .texts("what", column(|change| &change.what))
        .texts("before", column(|change| &change.before))
        .texts("after", column(|change| &change.after))
}
