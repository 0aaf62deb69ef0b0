//! The bar at the top of the window: what is open, the four steps, and the button that leads on.

use std::path::PathBuf;

use egui::{Align, Button, Color32, Label, Layout, Rect, RichText, Stroke, Ui, UiBuilder, vec2};
use hms_inputs::Inputs;

use super::export;
use crate::command::{Command, Draft, Kind, PolicyAction};
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::page::{Page, Tab};
use crate::widgets::card::{BUTTON_HEIGHT, button, primary};
use crate::widgets::choose::choose_ui;

/// Its height.
pub const HEIGHT: f32 = 52.0;
const STEP_WIDTH: f32 = 104.0;

/// Draws the bar.
pub fn bar_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let area = ui.max_rect();
    let steps =
        Rect::from_center_size(area.center(), vec2(4.0 * (STEP_WIDTH + 4.0), area.height()));
    let mut part = |rect: Rect, id: &str, layout| {
        let mut part = ui.new_child(UiBuilder::new().id_salt(id).max_rect(rect).layout(layout));
        part.spacing_mut().button_padding.x = 14.0;
        part
    };
    let rightwards = Layout::left_to_right(Align::Center);
    left_ui(&mut part(area.with_max_x(steps.left() - 8.0), "left", rightwards), view, commands);
    let has_begun = view.page != Page::Start || view.has_model;
    if has_begun {
        steps_ui(&mut part(steps, "steps", rightwards), view, commands);
    }
    let mut right =
        part(area.with_min_x(steps.right()), "right", Layout::right_to_left(Align::Center));
    if let Some((title, command)) = next_step(view)
        && right.add_enabled(command.is_some(), primary(title)).clicked()
    {
        commands.extend(command);
    }
    if matches!(view.page, Page::Search | Page::Experiments) {
        export::menu_ui(&mut right, view, commands);
    }
    let has_results =
        !(view.results.rows.is_empty() && view.folders.is_empty() && view.recent.is_empty());
    let pages = [
        (Page::Results, "Find searches, sweeps and runs", has_begun || has_results),
        (Page::Experiments, "Vary a value, and compare stacks or scripts", has_begun),
    ];
    for (page, help, _) in pages.into_iter().filter(|(.., is_offered)| *is_offered) {
        if right.add(button(page.title()).selected(view.page == page)).on_hover_text(help).clicked()
        {
            commands.push(Command::Go(page));
        }
    }
}

fn left_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    ui.spacing_mut().button_padding.x = 7.0;
    let home = Button::new(RichText::new("HMS").font(bold(Size::Sentence))).frame(false);
    if ui.add(home).on_hover_text("The start page").clicked() {
        commands.push(Command::Go(Page::Start));
    }
    ui.add_space(4.0);
    ui.menu_button("File", |ui| file_menu(ui, view, commands));
    if view.has_model && view.drafts.is_edited() {
        let mark = RichText::new("unsaved").color(Colors::of(ui).warn);
        ui.label(mark).on_hover_text("The model has edits that are in no file. File saves them.");
    }
    if let Some(name) = subject(view) {
        ui.add(Label::new(RichText::new(name).weak()).truncate());
    }
}

/// The name of settings, such as `full`, in words that say what it names.
pub(super) fn settings_label(name: &str) -> String {
    if name.contains("settings") { name.to_owned() } else { format!("settings: {name}") }
}

/// The scenario and the settings that the page is about, which need not be the model.
fn subject(view: &View) -> Option<String> {
    let name = |inputs: &Inputs, settings: &str| {
        format!("{}  ·  {}", inputs.scenario().name, settings_label(settings))
    };
    let shows_run = view.page == Page::Simulate
        && !matches!(view.tab, Tab::Risks | Tab::Policy | Tab::Scorecard);
    let shows_search = matches!(view.page, Page::Search | Page::Export);
    if shows_run && let Some(run) = view.run() {
        return Some(name(&run.chronicle.inputs, &run.configuration));
    }
    if shows_search && let Some(search) = &view.optimization {
        let folder = search.search.folder.file_name().unwrap_or_default().display().to_string();
        let launch = search.launch.as_ref().filter(|_| !search.is_campaign);
        return Some(launch.map_or(folder, |launch| name(&launch.inputs, &launch.baseline)));
    }
    if (view.study.is_some() && matches!(view.page, Page::Optimize | Page::Search))
        || view.page == Page::Results
        || (view.page == Page::Experiments && view.experiments.opened.is_some())
    {
        return None;
    }
    let model = view.drafts.model.as_ref().filter(|_| view.has_model)?;
    Some(name(&model.inputs, &view.drafts.configuration()))
}

fn file_menu(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let drafts = &view.drafts;
    let scenarios = Vec::from_iter(view.scenarios.iter().map(PathBuf::as_path));
    choose_ui(ui, "Scenarios", "Choose a scenario", &scenarios, commands);
    let stacks = Vec::from_iter(view.stacks.iter().map(PathBuf::as_path));
    choose_ui(ui, "Stacks", "Choose a stack", &stacks, commands);
    let campaigns = Vec::from_iter(view.campaigns.iter().map(PathBuf::as_path));
    choose_ui(ui, "Campaigns", "Choose a campaign", &campaigns, commands);
    let entries = [
        ("Import files…", true, Command::Pick(Kind::Import)),
        ("Open a scenario…", true, Command::Pick(Kind::Scenario)),
        ("Open settings or a script…", true, Command::Pick(Kind::Stack)),
        ("Open a campaign…", true, Command::Pick(Kind::Campaign)),
        ("Open results…", true, Command::Pick(Kind::Results)),
        ("Choose the folder for results…", true, Command::Pick(Kind::ResultsParent)),
        ("Save the scenario", view.has_model, Command::Save(Draft::Scenario)),
        ("Save the settings", view.has_model, Command::Save(Draft::Stack)),
        (
            "Discard edits of the scenario",
            drafts.scenario.is_edited(),
            Command::Discard(Draft::Scenario),
        ),
        ("Discard edits of the settings", drafts.stack.is_edited(), Command::Discard(Draft::Stack)),
        ("Discard all edits", drafts.is_edited(), Command::DiscardAll(None)),
        ("Keep run as results", view.run().is_some(), Command::Keep),
        ("Light or dark", true, Command::ToggleTheme),
        ("All commands", true, Command::TogglePalette),
        ("Quit", true, Command::Quit),
    ];
    for (name, is_enabled, command) in entries {
        if ui.add_enabled(is_enabled, Button::new(name)).clicked() {
            commands.push(command);
        }
    }
}

fn steps_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    ui.spacing_mut().item_spacing.x = 4.0;
    for (place, page) in Page::STEPS.into_iter().enumerate() {
        let is_shown = view.page == page
            || (page == Page::Optimize && view.page == Page::Search && view.has_own_search());
        let (color, fill) = if is_shown {
            (colors.accent, colors.accent_soft)
        } else {
            (colors.weak, Color32::TRANSPARENT)
        };
        let text = RichText::new(format!("{} {}", place + 1, page.title()))
            .font(bold(Size::Body))
            .color(color);
        let step = Button::selectable(is_shown, text).fill(fill).stroke(Stroke::NONE);
        if ui.add_sized([STEP_WIDTH, BUTTON_HEIGHT], step).clicked() {
            commands.push(Command::Go(page));
        }
    }
}

/// The title of the page's primary button, and its command if it can be pressed.
fn next_step(view: &View) -> Option<(&'static str, Option<Command>)> {
    let when = |is_possible: bool, command| is_possible.then_some(command);
    // A check that is under way does not make the button flicker.
    let is_correct = view.drafts.inputs.is_some();
    Some(match view.page {
        Page::Start | Page::Optimize | Page::Search | Page::Experiments => return None,
        Page::Results => {
            let together =
                view.results.together.as_ref().map(|(_, together)| &together.convergence);
            let chart = view
                .results
                .comparison
                .as_ref()
                .map_or(together, |comparison| comparison.charts.first());
            ("Save the figure", chart.map(|chart| Command::Enlarge(Some(Box::new(chart.clone())))))
        }
        Page::Simulate if view.tab == Tab::Policy && view.drafts.script.path.is_some() => {
            let policy = &view.policy;
            let has_run = policy.is_current && !view.drafts.script.is_edited();
            let has_parameters = policy.runs.as_ref().is_some_and(|runs| runs.has_parameters());
            let evolve = Command::Policy(PolicyAction::Evolve);
            ("Evolve its parameters", when(has_run && has_parameters, evolve))
        }
        Page::Simulate if view.tab == Tab::OneFault && view.optimization.is_some() => {
            ("Back to the result", Some(Command::Go(Page::Search)))
        }
        Page::Model => {
            ("Simulate", when(is_correct && view.importing.is_none(), Command::Go(Page::Simulate)))
        }
        Page::Simulate if view.run().is_some() && !view.shows_run_of_draft() => {
            ("Use as the model", Some(Command::AdoptRun))
        }
        Page::Simulate => ("Optimize this", when(is_correct, Command::Go(Page::Optimize))),
        Page::Export if view.exported.is_none() => {
            let has_stack =
                view.optimization.as_ref().is_some_and(|search| !search.stacks().is_empty());
            ("Save stack file", when(has_stack, Command::SaveWinner(0)))
        }
        Page::Export => {
            let has_patch =
                view.exported.as_ref().is_some_and(|exported| exported.patch().is_some());
            ("Save patch", when(has_patch, Command::SavePatch))
        }
    })
}
