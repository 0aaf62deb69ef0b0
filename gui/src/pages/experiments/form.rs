//! The form: what varies, what is compared and measured, and the button that runs it.

use std::path::Path;

use egui::accesskit::Role;
use egui::{ComboBox, DragValue, Link, ScrollArea, TextEdit, Ui, WidgetInfo, vec2};
use hms_lab::campaign_charts::titles;
use hms_machine::format::grouped;
use hms_search::Objective;
use hms_study::presets::OFF;
use hms_trial::DEFINITIONS;

use crate::command::{Command, ExperimentAction as Action, Kind};
use crate::pages::outline_ui;
use crate::theme::{Colors, GAP};
use crate::view::View;
use crate::view::draft::stack_names;
use crate::view::experiment::{Compared, DETECTORS, Design, HASTE, Sample, Varied};
use crate::view::optimization::{Plan, rough_time};
use crate::widgets::card::{labeled, primary, region, small, split_top, tab, tick};

/// The height of the cost and the buttons below it.
const FOOT_HEIGHT: f32 = 84.0;
/// The width of the menu of a figure.
const MENU_WIDTH: f32 = 258.0;

pub(super) fn ui(ui: &mut Ui, filter: &mut String, view: &View, commands: &mut Vec<Command>) {
    let state = &view.experiments;
    let (fields, foot) = split_top(ui.max_rect(), ui.max_rect().height() - FOOT_HEIGHT - GAP);
    ScrollArea::vertical().auto_shrink(false).show(&mut region(ui, fields, "fields"), |ui| {
        ui.spacing_mut().item_spacing.y = 5.0;
        ui.add_enabled_ui(state.job.is_none(), |ui| match (&state.opened, &state.design) {
            (Some(_), _) => {
                outline_ui(ui, &state.outline);
                if ui.link("Experiment with the model instead").clicked() {
                    commands.push(Command::Experiment(Action::New));
                }
            }
            (None, Some(old)) => {
                let mut design = old.clone();
                design_ui(ui, &mut design, filter, view, commands);
                commands.extend(
                    (design != *old).then_some(Command::Experiment(Action::Design(design))),
                );
            }
            (None, None) => _ = ui.label(view.drafts.first_mistake().unwrap_or_default()),
        });
        if state.opened.is_none() {
            ui.add_space(GAP);
            ui.heading("Measure");
            measure_ui(ui, filter, view, commands);
        }
    });
    region(ui, foot, "foot").vertical_centered_justified(|ui| foot_ui(ui, view, commands));
}

/// A menu as wide as the form, which typing narrows. `entries` gets what was typed, and gives the
/// title, the key and the value of each.
fn menu_ui<T>(
    ui: &mut Ui,
    name: &str,
    chosen: &str,
    filter: &mut String,
    entries: impl FnOnce(&str) -> Vec<(String, String, T)>,
) -> Option<T> {
    let mut picked = None;
    let menu = ComboBox::from_id_salt(name)
        .selected_text(chosen)
        .width(ui.available_width())
        .height(380.0)
        .truncate();
    let menu =
        menu.close_behavior(egui::PopupCloseBehavior::CloseOnClickOutside).show_ui(ui, |ui| {
            let field = ui.add(TextEdit::singleline(filter).hint_text("Find"));
            field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "Find"));
            if !field.lost_focus() && ui.memory(|memory| memory.focused().is_none()) {
                field.request_focus();
            }
            let wanted = filter.to_lowercase();
            let takes_first = !wanted.is_empty()
                && field.lost_focus()
                && ui.input(|input| input.key_pressed(egui::Key::Enter));
            for (title, key, value) in entries(filter) {
                if format!("{title} {key}").to_lowercase().contains(&wanted)
                    && (ui.selectable_label(title == chosen, &title).clicked()
                        || (takes_first && picked.is_none()))
                {
                    picked = Some(value);
                    ui.close();
                }
            }
        });
    menu.response.widget_info(|| WidgetInfo::labeled(Role::ComboBox, true, name));
    if menu.response.clicked() {
        filter.clear();
    }
    picked
}

/// Settings of different components can have the same name.
fn title_of(varied: &Varied) -> String {
    let title = titles::of_path(&varied.path);
    match varied.path.strip_prefix("stack.").and_then(|key| key.split_once('.')) {
        Some((component, _)) if !title.to_lowercase().starts_with(component) => {
            format!("{title} ({component})")
        }
        _ => title,
    }
}

/// The entries for all that can vary. Any other path of the scenario can be typed.
fn varied_entries<T>(view: &View, typed: &str, wrap: fn(Varied) -> T) -> Vec<(String, String, T)> {
    let other = typed
        .starts_with("scenario.")
        .then(|| Varied { path: typed.to_owned(), values: String::new() });
    let state = &view.experiments;
    let all = state.script_choices.iter().chain(&state.choices).cloned().chain(other);
    all.map(|varied| (title_of(&varied), varied.path.clone(), wrap(varied))).collect()
}

fn design_ui(
    ui: &mut Ui,
    design: &mut Design,
    filter: &mut String,
    view: &View,
    commands: &mut Vec<Command>,
) {
    ui.horizontal(|ui| {
        ui.heading("Vary");
        if tab(ui, "One value", design.sample.is_none()).clicked() {
            design.sample = None;
        }
        let help = "Points from the ranges of several values, to see which of them matter.";
        if tab(ui, "A sample", design.sample.is_some()).on_hover_text(help).clicked() {
            design.sample.get_or_insert_with(|| Sample::first(&view.experiments.choices));
        }
    });

    if let Some(sample) = &mut design.sample {
        sample_ui(ui, sample, filter, view);
    } else {
        let chosen = design.varied.as_ref().map_or("Nothing".to_owned(), title_of);
        let entries = |typed: &str| {
            [vec![("Nothing".to_owned(), String::new(), None)], varied_entries(view, typed, Some)]
                .concat()
        };
        if let Some(varied) = menu_ui(ui, "What to vary", &chosen, filter, entries) {
            design.varied = varied;
        }
        design.varied.iter_mut().for_each(|varied| values_ui(ui, "Values", varied));
        ui.add_space(GAP);
        compare_ui(ui, &mut design.compared, filter, view, commands);
    }

    ui.add_space(GAP / 2.0);
    let seeds = DragValue::new(&mut design.seeds).range(2..=100_000);
    labeled(ui, "Seeds", |ui| ui.add_sized([90.0, 22.0], seeds));
    if let Err(why) = design.runs() {
        ui.colored_label(Colors::of(ui).bad, why);
    }
}

fn sample_ui(ui: &mut Ui, sample: &mut Sample, filter: &mut String, view: &View) {
    sample.ranges.retain_mut(|varied| {
        let title = title_of(varied);
        let is_removed = tick(ui, true, &title).clicked();
        values_ui(ui, &format!("Range of {title}"), varied);
        !is_removed
    });

    // A typed path has no values yet.
    let as_range =
        |varied: Varied| if varied.values.is_empty() { Some(varied) } else { varied.as_range() };
    let entries = |typed: &str| {
        let all = varied_entries(view, typed, as_range).into_iter();
        let new = all.filter(|(_, path, _)| sample.ranges.iter().all(|known| known.path != *path));
        new.filter_map(|(title, path, range)| Some((title, path, range?))).collect()
    };
    let added = menu_ui(ui, "Add a range", "Add a range", filter, entries);
    sample.ranges.extend(added);

    let points = DragValue::new(&mut sample.points).range(1..=20_000);
    labeled(ui, "Points", |ui| ui.add_sized([90.0, 22.0], points));
}

fn compare_ui(
    ui: &mut Ui,
    compared: &mut Compared,
    filter: &mut String,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let title = |compared: &Compared| match compared {
        Compared::Nothing => "Nothing".to_owned(),
        Compared::Haste => "Your settings against haste".to_owned(),
        Compared::Detectors(_) => "Failure detectors".to_owned(),
        Compared::Stacks(_) => "Stacks and scripts".to_owned(),
        Compared::Values(varied) => title_of(varied),
    };
    let entries = |typed: &str| {
        let has_detector =
            view.drafts.inputs.as_ref().is_some_and(|model| model.stack().health.enabled);
        let mut kinds = vec![Compared::Nothing];
        if has_detector {
            kinds.extend([Compared::Haste, Compared::detectors()]);
        }
        kinds.push(Compared::Stacks(vec![OFF.to_owned()]));
        kinds
            .into_iter()
            .map(|kind| (title(&kind), String::new(), kind))
            .chain(varied_entries(view, typed, Compared::Values))
            .collect()
    };
    ui.heading("Compare");
    if let Some(chosen) = menu_ui(ui, "What to compare", &title(compared), filter, entries) {
        *compared = chosen;
    }
    match compared {
        Compared::Nothing => {}
        Compared::Haste => {
            for (key, value) in HASTE {
                ui.label(small(format!("{}: {value}", titles::of_path(&format!("stack.{key}")))));
            }
        }
        Compared::Values(varied) => values_ui(ui, "Compared values", varied),
        Compared::Detectors(names) => ticks_ui(ui, names, &DETECTORS.map(|(name, ..)| name)),
        Compared::Stacks(sources) => {
            ui.weak("Your settings, and:");
            sources.retain(|source| {
                !tick(
                    ui,
                    true,
                    &Path::new(source).file_name().unwrap_or_default().to_string_lossy(),
                )
                .clicked()
            });
            let entries = |_: &str| {
                stack_names()
                    .into_iter()
                    .map(|name| (name.to_owned(), String::new(), name.to_owned()))
                    .collect()
            };
            sources.extend(menu_ui(ui, "Add a stack", "Add a built-in stack", filter, entries));
            if let Some(path) = view.drafts.script.path.as_ref()
                && !sources.contains(&path.display().to_string())
                && ui.link(format!("Add {}", view.drafts.script.name())).clicked()
            {
                commands.push(Command::Experiment(Action::Compare(vec![path.clone()])));
            }
            if ui.link("Add stack files or scripts…").on_hover_text("Or drop them here.").clicked()
            {
                commands.push(Command::Pick(Kind::Compared));
            }
        }
    }
}

fn values_ui(ui: &mut Ui, name: &str, varied: &mut Varied) {
    let field = ui.add(
        TextEdit::singleline(&mut varied.values)
            .id_salt(name)
            .desired_width(f32::INFINITY)
            .margin(vec2(9.0, 4.0)),
    );
    field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, name));
}

fn ticks_ui(ui: &mut Ui, ticked: &mut Vec<String>, all: &[&str]) {
    ui.horizontal_wrapped(|ui| {
        for name in all {
            let position = ticked.iter().position(|known| known == name);
            if tick(ui, position.is_some(), name).clicked() {
                match position {
                    Some(position) => _ = ticked.remove(position),
                    None => ticked.push((*name).to_owned()),
                }
            }
        }
    });
}

/// A sweep measures everything, so this only chooses the charts.
pub(super) fn measure_ui(
    ui: &mut Ui,
    filter: &mut String,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let state = &view.experiments;
    let entries = |_: &str| {
        let main = Objective::main();
        let others = DEFINITIONS
            .iter()
            .filter_map(|definition| Objective::named(definition.name))
            .filter(|objective| !main.contains(objective));
        main.iter()
            .cloned()
            .chain(others)
            .map(|objective| {
                (titles::of_objective(&objective), objective.column().to_owned(), objective)
            })
            .collect()
    };
    for (position, old) in state.measured.iter().enumerate() {
        let name = format!("Figure {}", position + 1);
        let menu = |ui: &mut Ui| menu_ui(ui, &name, &titles::of_objective(old), filter, entries);
        if let Some(new) = ui.allocate_ui(vec2(MENU_WIDTH, 22.0), menu).inner {
            let mut measured = state.measured.clone();
            match measured.iter().position(|known| *known == new) {
                Some(other) => measured.swap(position, other),
                None => measured[position] = new,
            }
            commands.push(Command::Experiment(Action::Measure(measured)));
        }
    }
}

fn foot_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let state = &view.experiments;
    let runs = state
        .design
        .as_ref()
        .filter(|_| state.opened.is_none())
        .and_then(|design| design.runs().ok());
    let trial_time = view.plan.trial_time.filter(|_| state.waiting.is_none());
    let cost = runs.map(|runs| {
        let time = Plan { trials: runs as u64, trial_time, ..Plan::default() }.time();
        let runs = format!("{} runs", grouped(runs as u64));
        time.map(|time| format!("{runs}: {time}")).unwrap_or(runs)
    });
    let of_opened = state.cost.map(|(runs, seconds)| {
        format!("{} runs: about {}", grouped(runs as u64), rough_time(seconds))
    });
    ui.label(small(cost.or(of_opened).unwrap_or_default()));

    let can_run = state.job.is_none() && (runs.is_some() || state.campaign.is_some());
    if ui.add_enabled(can_run, primary("Run")).clicked() {
        commands.push(Command::Experiment(Action::Run));
    }
    ui.horizontal(|ui| {
        if ui.add_enabled(runs.is_some(), Link::new("Save the campaign")).clicked() {
            commands.push(Command::Experiment(Action::Save));
        }
        if state.shown.is_some() && ui.link("Show the last result").clicked() {
            commands.push(Command::Experiment(Action::ShowForm(false)));
        }
    });
}
