//! The side of the page: what the search improves and may change, and the buttons that run it.

use egui::{DragValue, ScrollArea, Ui};
use hms_search::{OFFSPRING, Objective, Request, algorithms};
use hms_settings::Group;

use crate::command::{Command, Kind};
use crate::pages::{outline_ui, progress_bar};
use crate::theme::GAP;
use crate::view::View;
use crate::view::optimization::{Plan, label};
use crate::widgets::card::{button, labeled, primary, region, small, split_top, tick};
use crate::widgets::method::{self, FIELD_WIDTH, OPERATORS};
use crate::widgets::seed::seed_ui;

/// The height of the cost and the buttons below it.
const FOOT_HEIGHT: f32 = 84.0;

pub(super) fn ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let (fields, foot) = split_top(ui.max_rect(), ui.max_rect().height() - FOOT_HEIGHT - GAP);
    ScrollArea::vertical().auto_shrink(false).show(&mut region(ui, fields, "fields"), |ui| {
        if view.optimizing.is_some() {
            ui.disable();
        }
        if view.shows_campaign() {
            return campaign_ui(ui, view, commands);
        }
        ui.spacing_mut().item_spacing.y = (ui.available_height() / 110.0).clamp(2.0, 6.0).floor();
        ui.spacing_mut().interact_size.y = 18.0;
        let mut request = view.request.clone();
        let objectives = objectives_ui(ui, &mut request, view);
        ui.add_space(GAP / 2.0);
        genes_ui(ui, &mut request, &view.plan);
        ui.add_space(GAP / 2.0);
        ui.heading("Search");
        method_ui(ui, &mut request, objectives);
        let trials = request.trials.unwrap_or(view.plan.search_trials);
        request.trials = trials_ui(ui, trials).or(request.trials);
        seed_ui(ui, view.drafts.seed, commands);
        if request != view.request {
            commands.push(Command::Ask(request));
        }
        if !view.start.is_empty() {
            ui.add_space(GAP / 2.0);
            ui.heading("Tries first");
            for change in &view.start {
                ui.label(small(&change.text));
            }
            if ui.link("Start without them").clicked() {
                commands.push(Command::NewOptimization);
            }
        }
    });
    region(ui, foot, "foot").vertical_centered_justified(|ui| foot_ui(ui, view, commands));
}

/// Returns how many objectives are ticked. The only ticked one cannot be unticked.
fn objectives_ui(ui: &mut Ui, request: &mut Request, view: &View) -> usize {
    ui.heading("Improve");
    let named = request.objectives.iter().filter_map(|name| Objective::named(name));
    let mut ticked: Vec<Objective> =
        if request.objectives.is_empty() { view.plan.objectives.clone() } else { named.collect() };
    if ticked.is_empty() {
        // The search itself chooses between the error rate and the SLOs.
        let first = view.optimization.as_ref().and_then(|search| search.objectives.first());
        let chosen = first.and_then(|charts| Objective::named(&charts.column));
        ticked.push(chosen.unwrap_or_else(Objective::error_rate));
    }
    let main = Objective::main();
    let others: Vec<_> =
        ticked.iter().filter(|objective| !main.contains(objective)).cloned().collect();
    for objective in main.into_iter().chain(others) {
        let is_on = ticked.contains(&objective);
        let help = crate::figures::meaning(objective.column());
        if tick(ui, is_on, objective.label()).on_hover_text(help).clicked() {
            if !is_on {
                ticked.push(objective);
            } else if ticked.len() > 1 {
                ticked.retain(|other| *other != objective);
            }
            request.objectives =
                ticked.iter().map(|objective| objective.key().to_owned()).collect();
            let suited = algorithms(ticked.len());
            if request.algorithm.as_deref().is_some_and(|name| !suited.contains(&name)) {
                request.set_method(&request.method().with_algorithm(suited[0]));
            }
        }
    }
    ticked.len()
}

fn genes_ui(ui: &mut Ui, request: &mut Request, plan: &Plan) {
    ui.heading("May change");
    for group in Group::ALL {
        let is_there = plan.components.iter().any(|(offered, _)| *offered == group);
        if matches!(group, Group::Other | Group::Script) && !is_there {
            continue;
        }
        let is_on = plan.genes.contains(&group);
        let response = ui.add_enabled(is_there, |ui: &mut Ui| tick(ui, is_on, group.title()));
        if response.on_disabled_hover_text("Your stack has no such settings.").clicked() {
            let stays = |offered: &Group| {
                if *offered == group { !is_on } else { plan.genes.contains(offered) }
            };
            let components = plan.components.iter().filter(|(offered, _)| stays(offered));
            let genes: Vec<String> = components.map(|(_, name)| (*name).to_owned()).collect();
            // An empty list would mean the default genes, so the last group stays ticked.
            if !genes.is_empty() {
                request.genes = genes;
            }
        }
    }
}

fn method_ui(ui: &mut Ui, request: &mut Request, objectives: usize) {
    let mut method = request.method();
    method::algorithm_ui(ui, &mut method, objectives);

    let mut size = method.population.unwrap_or(OFFSPRING as u32);
    let field = DragValue::new(&mut size).range(4..=10_000);
    labeled(ui, "Population", |ui| ui.add_sized([FIELD_WIDTH, 22.0], field))
        .on_hover_text("For guided, the mutants of a generation.");
    method.population = Some(size).filter(|size| *size as usize != OFFSPRING);

    let mut operators = request.operators.clone();
    operators.population = None;
    let is_usual = operators.is_empty();
    method::menu_ui(ui, "Operators", if is_usual { "usual" } else { "your own" }, |ui| {
        for (key, name) in OPERATORS {
            let title = format!("{name}: {}", method::operator_text(&mut method, key));
            ui.menu_button(title, |ui| method::operator_ui(ui, &mut method, key));
        }
    });
    if method != request.method() {
        request.set_method(&method);
    }
}

/// Returns the new value, if it has changed.
fn trials_ui(ui: &mut Ui, old: u64) -> Option<u64> {
    let mut trials = old;
    let field = DragValue::new(&mut trials);
    labeled(ui, "Search trials", |ui| ui.add_sized([FIELD_WIDTH, 22.0], field)).on_hover_text(
        "For the generations. Choosing, checking and confirming the winner add more.",
    );
    (trials != old).then_some(trials.max(1))
}

/// Replaces the form for a campaign, whose file makes these choices.
fn campaign_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    if view.study.is_some() {
        outline_ui(ui, &view.study_outline);
    } else if let Some(search) = &view.search {
        ui.heading("Campaign");
        ui.label(search.folder.file_name().unwrap_or_default().to_string_lossy());
    }
    if let Some(search) = &view.search {
        ui.add_space(GAP / 2.0);
        ui.heading("Objectives and constraints");
        for name in search.objectives() {
            ui.label(label(name));
        }
    }
    ui.add_space(GAP / 2.0);
    if ui.link("Optimize the model instead").clicked() {
        commands.push(Command::NewOptimization);
    }
}

fn foot_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    if let Some(progress) = &view.optimizing {
        ui.label(small(progress.text()));
        progress_bar(ui, progress.share);
        ui.columns_const(|[left, right]| {
            if left.add(button(if view.is_paused { "Continue" } else { "Pause" })).clicked() {
                commands.push(Command::PauseOptimizing(!view.is_paused));
            }
            if right.add(button("Stop")).on_hover_text("The trials so far are kept.").clicked() {
                commands.push(Command::StopOptimizing);
            }
        });
        return;
    }
    let is_campaign = view.shows_campaign();
    let is_planned = !is_campaign && view.plan.trials > 0;
    ui.label(small(if is_planned { view.plan.cost() } else { String::new() }));
    let has_lost_campaign = is_campaign && view.study.is_none();
    let (start, command) = match &view.optimization {
        _ if has_lost_campaign => (button("Open its campaign…"), Command::Pick(Kind::Campaign)),
        None => (primary("Start optimization"), Command::Optimize),
        Some(_) => (button("Search again"), Command::OptimizeAgain),
    };
    if ui.add_enabled(is_campaign || view.drafts.inputs.is_some(), start).clicked() {
        commands.push(command);
    }
    ui.add_space(4.0);
    if !has_lost_campaign && view.start.is_empty() && ui.link("Copy the command").clicked() {
        let of_campaign = view.study.as_ref().map(|study| study.command_line());
        let line = of_campaign.or_else(|| view.drafts.evolve_line(&view.request));
        commands.push(line.map_or(Command::KeepForSearch, Command::Copy));
    }
}
