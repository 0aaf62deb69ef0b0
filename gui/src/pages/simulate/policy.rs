//! The tab Policy: the user's script, beside its runs and those of the built-in policy.

use egui::accesskit::Role;
use egui::{
    Align, Align2, CursorIcon, Layout, Mesh, Rect, RichText, ScrollArea, Sense, Ui, WidgetInfo,
    pos2, vec2,
};
use hms_lab::campaign_charts::titles;
use hms_lab::compare::paired::{Better, Compared};
use hms_search::{Objective, percent};

use crate::command::{Command, Draft, Kind, PolicyAction};
use crate::figures::NOTHING;
use crate::pages::headline;
use crate::theme::{Colors, GAP, Size, bold, regular};
use crate::view::View;
use crate::view::policy::{BUILT_IN, Lane, PolicyRuns, SEEDS, TEMPLATES};
use crate::widgets::card::{
    BUTTON_HEIGHT, button, card, fitted, note, region, small, split_left, split_top, title,
};
use crate::widgets::editor::Editor;
use crate::widgets::{keys, legend};

/// The runs need room for the row of tabs.
const RUNS_WIDTH: f32 = 616.0;
const FIGURES_HEIGHT: f32 = 172.0;
const SEED_WIDTH: f32 = 58.0;
const RATE_WIDTH: f32 = 52.0;

/// State of the tab.
#[derive(Default)]
pub(super) struct PolicyView {
    editor: Editor,
}

impl PolicyView {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        let area = headline(ui, area, &sentence(view));
        if view.drafts.script.path.is_none() {
            let mut card = card(ui, area, "templates");
            card.horizontal(|ui| super::tabs_ui(ui, view, commands));
            return templates_ui(&mut card, commands);
        }

        let (runs, script) = split_left(area, RUNS_WIDTH.max(0.4 * area.width()).round());
        let (lanes, figures) = split_top(runs, runs.height() - FIGURES_HEIGHT - GAP);
        let mut lanes = card(ui, lanes, "lanes");
        let mut figures = card(ui, figures, "figures");
        lanes.horizontal(|ui| super::tabs_ui(ui, view, commands));

        if let Some(runs) = &view.policy.runs {
            if !view.policy.is_current {
                lanes.disable();
                figures.disable();
            }
            lanes_ui(&mut lanes, runs, commands);
            figures_ui(&mut figures, runs);
        }
        self.script_ui(&mut card(ui, script, "script"), view, commands);
    }

    fn script_ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        file_ui(ui, view, commands);

        let rest = ui.available_rect_before_wrap();
        let (upper, foot) = split_top(rest, rest.height() - BUTTON_HEIGHT - GAP);
        region(ui, foot, "buttons").horizontal(|ui| buttons_ui(ui, view, commands));

        // Remarks stand below the text, so that it does not move under the cursor.
        let mut upper = region(ui, upper, "text");
        let height = 0.4 * upper.available_height();
        let remarks = egui::Panel::bottom("remarks").frame(egui::Frame::NONE);
        remarks.resizable(false).show_separator_line(false).show(&mut upper, |ui| {
            let list = ScrollArea::vertical().max_height(height).min_scrolled_height(height);
            list.show(ui, |ui| self.remarks_ui(ui, view, commands));
        });
        self.editor.draft_ui(&mut upper, &view.drafts, Draft::Script, commands);
    }

    fn remarks_ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let colors = Colors::of(ui);
        ui.add_space(4.0);
        if view.policy.is_outdated {
            ui.horizontal_wrapped(|ui| {
                ui.colored_label(colors.warn, "The file has changed on disk.");
                if ui.link("Load it in place of your edits").clicked() {
                    commands.push(Command::Reload(Draft::Script));
                }
            });
        }
        self.editor.problems_ui(ui, &view.drafts.script);

        let Some(runs) = view.policy.runs.as_ref().filter(|_| view.policy.is_current) else {
            return;
        };
        for warning in &runs.warnings {
            ui.colored_label(colors.warn, warning);
        }
        if !runs.printed.is_empty() {
            ui.collapsing("Last printed lines of the first seed", |ui| {
                for line in &runs.printed {
                    ui.monospace(line);
                }
            });
        }
    }
}

fn sentence(view: &View) -> String {
    let policy = &view.policy;
    if view.drafts.script.path.is_none() {
        return "Write a policy of your own, and see it run beside the built-in one.".to_owned();
    }

    if let Some(problem) = view.drafts.script.problems.first() {
        return format!("{} has a mistake in line {}.", view.drafts.script.name(), problem.line);
    }

    match (&policy.mistake, &policy.runs, view.drafts.first_mistake()) {
        (Some(mistake), ..) => mistake.clone(),
        (None, _, Some(mistake)) => format!("The model has a mistake: {mistake}."),
        (None, Some(runs), None) if policy.job.is_none() => runs.sentence(),
        (None, ..) => format!("Running the same {SEEDS} seeds with both policies…"),
    }
}

fn templates_ui(ui: &mut Ui, commands: &mut Vec<Command>) {
    ui.add_space(GAP);
    title(ui, "Start from a template", "");
    ui.weak("Each is a short script in Rhai. It takes one decision in place of your settings.");
    ui.add_space(GAP / 2.0);

    for template in TEMPLATES {
        ui.horizontal(|ui| {
            if ui.add_sized([170.0, BUTTON_HEIGHT], button(template.title)).clicked() {
                commands.push(Command::Policy(PolicyAction::Begin(template)));
            }
            ui.label(format!("decides {}", template.decides));
        });
    }

    ui.add_space(GAP / 2.0);
    if ui.link("Open a script…").on_hover_text("Or drop it here.").clicked() {
        commands.push(Command::Pick(Kind::Stack));
    }
}

fn file_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let script = &view.drafts.script;
    let path = script.path.as_deref().map(|path| path.display().to_string()).unwrap_or_default();

    ui.horizontal(|ui| {
        ui.heading(script.name()).on_hover_text(&path);
        if script.is_edited() {
            ui.label(small("edited"));
        }
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            if ui.link("Another script").clicked() {
                commands.push(Command::Policy(PolicyAction::Close));
            }
            ui.add_space(GAP / 2.0);
            let help = "A save in any other editor runs it too.";
            if ui.link("Copy its path").on_hover_text(help).clicked() {
                commands.push(Command::Copy(path));
            }
        });
    });
}

fn buttons_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let is_edited = view.drafts.script.is_edited();
    if ui.add_enabled(is_edited, button("Save and run")).on_hover_text("Ctrl+S").clicked() {
        commands.push(Command::Save(Draft::Script));
    }
    if ui.add_enabled(is_edited, button("Discard edits")).clicked() {
        commands.push(Command::Discard(Draft::Script));
    }
    note(ui, "A search can evolve each `parameter`.");
}

/// A row for each seed, with the failed requests of both policies over time.
fn lanes_ui(ui: &mut Ui, runs: &PolicyRuns, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    let lane_colors = [colors.baseline(), colors.accent];
    ui.horizontal(|ui| {
        ui.label(
            RichText::new("Failed requests over time, after the warm-up").font(bold(Size::Body)),
        );
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            legend::entry(ui, runs.name(), legend::patch(lane_colors[1]));
            legend::entry(ui, BUILT_IN, legend::patch(lane_colors[0]));
        });
    });

    ui.spacing_mut().item_spacing.y = 0.0;
    let size = vec2(ui.available_width(), (ui.available_height() / SEEDS as f32).floor());
    for pair in &runs.pairs {
        let seed = pair[0].inputs.seed();
        let rates = pair.each_ref().map(|lane| lane.error_rate().map_or(NOTHING.into(), percent));
        let label = format!("Seed {}: {} built-in, {} yours", seed.0, rates[0], rates[1]);

        let (row, response) = ui.allocate_exact_size(size, Sense::click());
        response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &label));
        let painter = ui.painter();
        if response.hovered() {
            painter.rect_filled(row, 4.0, colors.accent_soft);
        }
        keys::frame(ui, &response);

        let name = format!("seed {}", seed.0);
        let name = fitted(painter, &name, regular(Size::Small), colors.weak, SEED_WIDTH - 6.0);
        painter.galley(row.left_center() + vec2(3.0, -name.size().y / 2.0), name, colors.weak);

        let (upper, lower) = row.shrink2(vec2(0.0, 3.0)).split_top_bottom_at_fraction(0.5);
        for (position, place) in [upper, lower].into_iter().enumerate() {
            let color = lane_colors[position];
            let track = place.with_min_x(row.left() + SEED_WIDTH);
            let track = track.with_max_x(row.right() - RATE_WIDTH).shrink2(vec2(0.0, 0.5));
            draw_lane(ui, track, &pair[position], color);

            let corner = pos2(row.right() - 3.0, place.center().y);
            let font = regular(Size::Small);
            painter.text(corner, Align2::RIGHT_CENTER, &rates[position], font, color);
        }

        let help = format!("{label}\nClick to see its faults with both policies.");
        if response.on_hover_cursor(CursorIcon::PointingHand).on_hover_text(help).clicked() {
            commands.push(Command::Policy(PolicyAction::OpenSeed(seed)));
        }
    }
}

fn draw_lane(ui: &Ui, track: Rect, lane: &Lane, color: egui::Color32) {
    let mut mesh = Mesh::default();
    mesh.add_colored_rect(track, Colors::of(ui).ground);

    let width = track.width() / lane.failures.len().max(1) as f32;
    for (cell, share) in lane.failures.iter().enumerate().filter(|(_, share)| **share > 0.0) {
        let left = track.left() + width * cell as f32;
        let place = Rect::from_x_y_ranges(left..=left + width, track.y_range());
        // Even a single failure among many requests is to be seen.
        mesh.add_colored_rect(place, color.gamma_multiply(0.2 + 0.8 * share));
    }
    ui.painter().add(mesh);
}

fn figures_ui(ui: &mut Ui, runs: &PolicyRuns) {
    title(ui, "Built-in → yours", "difference on the same seeds, with its 95 % interval");

    egui::Grid::new("figures").spacing([16.0, 2.0]).show(ui, |ui| {
        for figure in &runs.figures {
            figure_ui(ui, figure);
            ui.end_row();
        }
    });
}

fn figure_ui(ui: &mut Ui, figure: &Compared) {
    let Some((built_in, own)) = figure.both() else { return };
    let objective = Objective::from(figure.objective.clone());
    let colors = Colors::of(ui);
    let color = match figure.better {
        Better::First => colors.warn,
        Better::Second => colors.good,
        Better::Inconclusive | Better::Same => colors.text,
    };

    let unit = objective.axis().1;
    let has_long_unit = unit.len() > 2;
    let text = |value: f64| {
        if has_long_unit { hms_machine::format::compact(value) } else { objective.text(value) }
    };
    let signed = |value: f64| {
        let size = text(value.abs());
        format!("{}{}", if value < 0.0 { "−" } else { "+" }, size.trim_end_matches(" %"))
    };

    let name = titles::of_objective(&objective);
    ui.label(if has_long_unit { format!("{name} {unit}") } else { name });
    let values = format!("{} → {}", text(built_in.mean), text(own.mean));
    ui.label(RichText::new(values).font(bold(Size::Body)).color(color));

    let difference = match figure.difference {
        _ if figure.better == Better::Same => "the same".to_owned(),
        Some(range) => {
            let points = if unit == "%" { " points" } else { "" };
            format!("{} to {}{points}", signed(range.low), signed(range.high))
        }
        None => String::new(),
    };
    ui.label(small(difference));
}
