//! The form: what the search improves and may change, and the button that starts it.

use egui::{DragValue, ScrollArea, TextEdit, Ui};
use hms_search::{OFFSPRING, Objective, Request, algorithms};
use hms_settings::Group;

use crate::command::Command;
use crate::pages::outline_ui;
use crate::theme::GAP;
use crate::view::View;
use crate::view::optimization::Plan;
use crate::view::page::Page;
use crate::widgets::card::{labeled, primary, region, small, split_top, tick};
use crate::widgets::method::{self, FIELD_WIDTH, OPERATORS};
use crate::widgets::seed::seed_ui;

/// The height of the cost and the buttons below it.
const FOOT_HEIGHT: f32 = 84.0;

/// State of the form.
#[derive(Default)]
pub(super) struct Form {
    /// The constraints while they are being typed.
    typed: Option<String>,
}

impl Form {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let (fields, foot) = split_top(ui.max_rect(), ui.max_rect().height() - FOOT_HEIGHT - GAP);
        ScrollArea::vertical().auto_shrink(false).show(&mut region(ui, fields, "fields"), |ui| {
            if view.study.is_none() {
                return self.fields_ui(ui, view, commands);
            }
            outline_ui(ui, &view.study_outline);
            if ui.link("Optimize the model instead").clicked() {
                commands.push(Command::NewOptimization);
            }
        });
        region(ui, foot, "foot").vertical_centered_justified(|ui| foot_ui(ui, view, commands));
    }

    fn fields_ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let mut request = view.request.clone();
        ui.spacing_mut().item_spacing.x = 2.0 * GAP;
        ui.columns_const(|[left, right]| {
            let objectives = objectives_ui(left, &mut request, view);
            left.add_space(GAP);
            genes_ui(left, &mut request, &view.plan);

            right.spacing_mut().item_spacing.x = 8.0;
            right.heading("Search");
            method_ui(right, &mut request, objectives);
            let trials = request.trials.unwrap_or(view.plan.search_trials);
            request.trials = trials_ui(right, trials).or(request.trials);
            seed_ui(right, view.drafts.seed, commands);
            right.add_space(GAP);
            self.constraints_ui(right, &mut request);
        });
        if request != view.request {
            commands.push(Command::Ask(request));
        }

        if !view.start.is_empty() {
            ui.add_space(GAP);
            ui.heading("Tries first");
            for change in &view.start {
                ui.label(small(&change.text));
            }
            if ui.link("Start without them").clicked() {
                commands.push(Command::NewOptimization);
            }
        }
    }

    /// The request takes the text once the field loses the keyboard.
    fn constraints_ui(&mut self, ui: &mut Ui, request: &mut Request) {
        let heading = ui.heading("Constraints");
        let mut text = self.typed.take().unwrap_or_else(|| request.constraints.join("; "));
        let field = TextEdit::singleline(&mut text).hint_text("such as error_rate <= 0.04");
        let field = ui.add(field.desired_width(f32::INFINITY)).labelled_by(heading.id);
        ui.label(small(
            "A candidate that keeps them beats any that does not. Separate several by “;”. With \
             one, the search runs as a campaign.",
        ));

        if field.has_focus() {
            self.typed = Some(text);
        } else {
            let parts = text.split(';').map(str::trim).filter(|part| !part.is_empty());
            request.constraints = parts.map(str::to_owned).collect();
        }
    }
}

/// Returns how many objectives are ticked. The only ticked one cannot be unticked.
fn objectives_ui(ui: &mut Ui, request: &mut Request, view: &View) -> usize {
    ui.heading("Improve");
    let named = request.objectives.iter().filter_map(|name| Objective::named(name));
    let mut ticked: Vec<Objective> =
        if request.objectives.is_empty() { view.plan.objectives.clone() } else { named.collect() };
    if ticked.is_empty() {
        // The search itself chooses between the error rate and the SLOs.
        let last = view.optimization.as_ref().filter(|_| view.has_own_search());
        let first = last.and_then(|search| search.objectives.first());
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
    operators.set_as_published(false);
    operators.population = None;
    let is_usual = operators.is_empty();
    method::menu_ui(ui, "Operators", if is_usual { "usual" } else { "your own" }, |ui| {
        for (key, name) in OPERATORS {
            let title = format!("{name}: {}", method::operator_text(&mut method, key));
            ui.menu_button(title, |ui| method::operator_ui(ui, &mut method, key));
        }
    });
    method::as_published_ui(ui, &mut method);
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

fn foot_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let is_planned = view.study.is_none() && view.plan.trials > 0;
    ui.label(small(if is_planned { view.plan.cost() } else { String::new() }));
    let can_start = view.study.is_some() || view.drafts.inputs.is_some();
    if ui.add_enabled(can_start, primary("Start optimization")).clicked() {
        commands.push(Command::Optimize);
    }

    ui.add_space(4.0);
    ui.horizontal(|ui| {
        // No flag states a constraint, or the changes of a review. The result's command has both.
        let has_flags = view.start.is_empty() && view.request.constraints.is_empty();
        if (has_flags || view.study.is_some()) && ui.link("Copy the command").clicked() {
            let of_campaign = view.study.as_ref().map(|study| study.command_line());
            let line = of_campaign.or_else(|| view.drafts.evolve_line(&view.request));
            commands.push(line.map_or(Command::KeepForSearch, Command::Copy));
        }
        if view.optimization.is_some() && ui.link("Show the last result").clicked() {
            commands.push(Command::Go(Page::Search));
        }
    });
}
