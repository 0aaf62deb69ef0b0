//! The page Experiments: a form, and in its place the result of a sweep as charts or as a table.

mod form;

use std::ops::Range;

use egui::{Align, CursorIcon, Layout, Rect, RichText, ScrollArea, Stroke, Ui, UiBuilder, vec2};
use egui_extras::Column;
use hms_lab::campaign_charts::titles;
use hms_machine::format::{compact, counted};
use hms_results::plots::Chart;
use hms_search::Objective;
use hms_study::campaign::Snapshot;

use super::{headline, notice, progress_bar};
use crate::command::{Command, ExperimentAction};
use crate::figures::NOTHING;
use crate::theme::{Colors, GAP, Size, bold, regular};
use crate::view::View;
use crate::view::draft::quoted;
use crate::view::experiment::{Experiments, Plotted, STUDIES, baseline_of, name_of, row_values};
use crate::view::optimization::rough_time;
use crate::widgets::card::{
    BUTTON_HEIGHT, button, card, columns, note, primary, region, split_left,
};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::table::{heading, table};

const FORM_WIDTH: f32 = 290.0;
/// The room for the buttons beside the headline.
const BUTTONS_WIDTH: f32 = 260.0;
/// The pointer finds a point this far away.
const REACH: f32 = 24.0;

/// State of the page.
#[derive(Default)]
pub(super) struct ExperimentsPage {
    /// What is typed into the open menu.
    filter: String,
    /// The objective whose table takes the place of the charts.
    table: Option<Objective>,
}

impl ExperimentsPage {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        let state = &view.experiments;
        self.table.take_if(|_| state.sweep().is_none());

        let (words, corner) = area.split_left_right_at_x(area.right() - BUTTONS_WIDTH);
        let layout = Layout::right_to_left(Align::Center);
        let corner = corner.with_max_y(corner.top() + BUTTON_HEIGHT);
        let corner = UiBuilder::new().max_rect(corner).layout(layout);
        buttons_ui(&mut ui.new_child(corner), state, commands);
        let rest = area.with_min_y(headline(ui, words, &sentence(state)).top());

        if state.waiting.is_some() {
            consent_ui(&mut notice(ui, rest), commands);
        } else if state.shows_form() {
            let (side, main) = split_left(rest, FORM_WIDTH);
            form::ui(&mut card(ui, side, "form"), &mut self.filter, view, commands);
            let mut middle = notice(ui, main);
            middle.weak(
                "Everything that is compared runs on the same seeds, and so has the same faults \
                 and requests.",
            );
            if state.job.is_none() && state.opened.is_none() {
                studies_ui(&mut middle, commands);
            }
        } else {
            self.result_ui(&mut region(ui, rest, "result"), view, commands);
        }
    }

    /// The charts or the table of a sweep, also while it runs.
    fn result_ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let state = &view.experiments;
        if state.job.is_some() {
            let share = state.progress[0] as f32 / state.progress[1].max(1) as f32;
            ui.scope(|ui| progress_bar(ui, share));
        }
        let Some(sweep) = state.sweep() else { return };

        let warn = Colors::of(ui).warn;
        let failed = sweep.ends.iter().flatten().filter(|end| end.reason().is_some()).count();
        if failed > 0 {
            let runs = counted(failed, "run");
            ui.colored_label(warn, format!("The means leave out {runs} that failed."));
        }
        if state.opened.is_none() && state.campaign.is_none() {
            let text = "These results are from before your last change of the form or the model.";
            ui.colored_label(warn, text);
        }

        ui.horizontal_wrapped(|ui| {
            form::measure_ui(ui, &mut self.filter, view, commands);
            if let Some(file) = &state.campaign
                && ui.link("Copy the command").clicked()
            {
                let file = std::path::absolute(file).unwrap_or_default();
                commands.push(Command::Copy(format!("hms sweep {}", quoted(&file))));
            }
        });

        ui.add_space(GAP / 2.0);
        let main = ui.available_rect_before_wrap();
        if let Some(objective) = self.table.clone() {
            self.table_ui(&mut card(ui, main, "table"), sweep, &objective, commands);
        } else if !state.charts.is_empty() {
            self.charts_ui(&mut region(ui, main, "charts"), state, commands);
        }
    }

    /// The charts stand in pairs.
    fn charts_ui(&mut self, ui: &mut Ui, state: &Experiments, commands: &mut Vec<Command>) {
        let rows: Vec<&[Plotted]> = state.charts.chunks(2).collect();
        // A second row peeps in, to show that the page scrolls.
        let height = ((ui.available_height() + GAP) / (rows.len() as f32).min(1.2) - GAP).floor();
        ui.spacing_mut().item_spacing.y = GAP;
        let count = rows.len();
        let mut show = |ui: &mut Ui, visible: Range<usize>| {
            for row in visible {
                let (_, rect) = ui.allocate_space(vec2(ui.available_width(), height));
                let places = if rows[row].len() == 2 { columns(rect) } else { [rect; 2] };
                for (column, plotted) in rows[row].iter().enumerate() {
                    self.chart_ui(
                        &mut card(ui, places[column], &format!("{row} {column}")),
                        plotted,
                        state,
                        commands,
                    );
                }
            }
        };
        if count > 1 {
            ScrollArea::vertical().auto_shrink(false).show_rows(ui, height, count, show);
        } else {
            show(ui, 0..count);
        }
    }

    fn chart_ui(
        &mut self,
        ui: &mut Ui,
        plotted: &Plotted,
        state: &Experiments,
        commands: &mut Vec<Command>,
    ) {
        let Plotted { chart, objective, points } = plotted;
        let unit = objective.as_ref().map_or("", |objective| objective.axis().1);
        let long_unit = if unit.len() > 2 { unit } else { "" };
        ui.horizontal(|ui| {
            ui.heading(&chart.title).on_hover_text(&chart.subtitle);
            if objective.is_some() && ui.link("Table").clicked() {
                self.table.clone_from(objective);
            }
            match &chart.map {
                Some(_) => note(ui, &format!("rows: {}; darker is more {long_unit}", chart.up)),
                None if objective.is_none() => note(ui, &chart.up),
                None if long_unit.is_empty() && ui.available_width() > 260.0 => {
                    let has_intervals = chart.curves.iter().any(|curve| !curve.interval.is_empty());
                    let intervals = if has_intervals { "95 % intervals; " } else { "" };
                    note(ui, &format!("{intervals}click a point for a run"))
                }
                None => note(ui, long_unit),
            }
        });
        let text = |value: f64| match objective {
            Some(objective) if long_unit.is_empty() => objective.text(value / objective.axis().0),
            _ => compact(value),
        };
        // While a sweep runs, every point rests on fewer runs, which the headline says once.
        let so_far = state.job.map(|_| Chart { remarks: Vec::new(), ..chart.clone() });
        let name = format!("{} chart", chart.title);
        let shown = Shown {
            frame: Frame::Legend,
            has_values: objective.is_none(),
            ..Shown::new(&name, &text)
        };
        let scatter = chart_ui(ui, so_far.as_ref().unwrap_or(chart), shown, commands);

        let Some(((sweep, objective), pointer)) =
            state.sweep().zip(objective.as_ref()).zip(scatter.response.hover_pos())
        else {
            return;
        };
        let Some((point, configuration)) = scatter.nearest(pointer, points.iter().copied()) else {
            return;
        };
        if chart.map.is_none() {
            if scatter.position(point).distance(pointer) > REACH {
                return;
            }
            ui.painter().circle_stroke(
                scatter.position(point),
                7.5,
                Stroke::new(1.5, Colors::of(ui).text),
            );
        }
        let mean = interval(
            objective,
            row_values(sweep, objective, configuration, ["mean", "low", "high"]),
        );
        let help =
            format!("{}\n{mean}\nClick to open its median run.", name_of(sweep, configuration));
        if scatter
            .response
            .on_hover_cursor(CursorIcon::PointingHand)
            .on_hover_text_at_pointer(help)
            .clicked_by(egui::PointerButton::Primary)
        {
            commands.push(Command::Experiment(ExperimentAction::OpenRun(
                configuration,
                objective.clone(),
            )));
        }
    }

    fn table_ui(
        &mut self,
        ui: &mut Ui,
        sweep: &Snapshot,
        objective: &Objective,
        commands: &mut Vec<Command>,
    ) {
        ui.horizontal(|ui| {
            ui.heading(titles::of_objective(objective));
            self.table.take_if(|_| ui.link("Charts").clicked());
        });
        let headings = [
            ("configuration", "Click one to open its median run."),
            ("runs", "Runs that give a value."),
            ("mean", "With its 95 % interval."),
            (
                "difference from its baseline",
                "That is the first rival at the same value. On the same seeds, with its 95 % \
                 interval; bold if that excludes 0.",
            ),
        ];
        let table = table(ui, "means")
            .column(Column::remainder().clip(true))
            .column(Column::exact(50.0))
            .columns(Column::auto().at_least(210.0), 2);
        let table = table.header(22.0, |mut row| {
            for (title, help) in headings {
                row.col(|ui| heading(ui, title, help));
            }
        });
        table.body(|body| {
            body.rows(24.0, sweep.campaign.configurations.len(), |mut row| {
                let configuration = row.index();
                let [runs, mean @ ..] =
                    row_values(sweep, objective, configuration, ["count", "mean", "low", "high"]);
                let difference = row_values(
                    sweep,
                    objective,
                    configuration,
                    ["difference", "difference_low", "difference_high"],
                );
                let font = if difference[1] > 0.0 || difference[2] < 0.0 { bold } else { regular };
                row.col(|ui| {
                    if ui.link(name_of(sweep, configuration)).clicked() {
                        commands.push(Command::Experiment(ExperimentAction::OpenRun(
                            configuration,
                            objective.clone(),
                        )));
                    }
                });
                row.col(|ui| _ = ui.label(runs.to_string()));
                let [censored] = row_values(sweep, objective, configuration, ["censored"]);
                let bound = if censored > 0.0 { "at least " } else { "" };
                row.col(|ui| _ = ui.label(format!("{bound}{}", interval(objective, mean))));
                row.col(|ui| {
                    let Some(baseline) = baseline_of(sweep, objective, configuration) else {
                        ui.weak("baseline");
                        return;
                    };
                    let text =
                        RichText::new(interval(objective, difference)).font(font(Size::Body));
                    ui.label(text).on_hover_text(format!("From {}", name_of(sweep, baseline)));
                });
            });
        });
    }
}

fn buttons_ui(ui: &mut Ui, state: &Experiments, commands: &mut Vec<Command>) {
    let mut offer = |control, help: &str, action| {
        if ui.add(control).on_hover_text(help).clicked() {
            commands.push(Command::Experiment(action));
        }
    };
    if state.job.is_some() {
        offer(button("Stop"), "Finished runs are kept.", ExperimentAction::Stop);
    } else if !state.shows_form() && state.waiting.is_none() {
        offer(button("Experiment again…"), "Opens the form.", ExperimentAction::ShowForm(true));
        if state.sweep().is_some_and(|sweep| !sweep.is_complete) {
            offer(primary("Continue"), "Runs what is missing.", ExperimentAction::Continue);
        }
    }
}

/// Asks whether to run an experiment that would take long.
fn consent_ui(ui: &mut Ui, commands: &mut Vec<Command>) {
    ui.label("You can stop it at any time. Finished runs are kept, and it continues from them.");
    for (control, agrees) in [(primary("Run it anyway"), true), (button("Not now"), false)] {
        if ui.add(control).clicked() {
            commands.push(Command::Experiment(ExperimentAction::Agree(agrees)));
        }
    }
}

fn studies_ui(ui: &mut Ui, commands: &mut Vec<Command>) {
    ui.add_space(GAP);
    ui.heading("Or repeat a study of the manual");
    for (name, question) in STUDIES {
        if ui.link(question).clicked() {
            commands.push(Command::Experiment(ExperimentAction::OpenStudy(name)));
        }
    }
}

fn interval(objective: &Objective, [mean, low, high]: [f64; 3]) -> String {
    let text = |value: f64| {
        format!("{}{}", if value < 0.0 { "−" } else { "" }, objective.text(value.abs()))
    };
    match [mean, low].map(f64::is_finite) {
        [false, _] => NOTHING.to_owned(),
        [true, false] => text(mean),
        [true, true] => format!("{} ({} to {})", text(mean), text(low), text(high)),
    }
}

fn sentence(state: &Experiments) -> String {
    if let Some((_, seconds)) = &state.waiting {
        return format!("This experiment would take about {}.", rough_time(*seconds));
    }
    let [done, all] = state.progress;
    match state.sweep() {
        _ if state.job.is_some() && all == 0 => {
            "Checking the campaign, and timing its runs…".to_owned()
        }
        _ if state.job.is_some() => {
            let left = state.seconds_left.map(|time| format!(", about {} left", rough_time(time)));
            format!("{done} of {all} runs have ended{}…", left.unwrap_or_default())
        }
        _ if state.shows_form() && state.opened.is_none() => {
            "Vary a value, and compare detectors, stacks or scripts.".to_owned()
        }
        _ if state.shows_form() && state.campaign.is_some() => {
            "Press Run to start this campaign.".to_owned()
        }
        Some(sweep) if !sweep.is_complete => format!(
            "Stopped after {} of {} runs. They are kept, so it can continue.",
            sweep.ends.iter().flatten().count(),
            sweep.ends.len()
        ),
        _ => state.sentence.clone(),
    }
}
