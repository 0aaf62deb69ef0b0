//! The third step: the form of a search, beside the model that it would improve.

mod form;

use egui::{Rect, Ui};
use hms_machine::format::counted;
use hms_search::Request;
use hms_settings::Group;

use super::{headline, notice};
use crate::command::Command;
use crate::theme::Colors;
use crate::view::View;
use crate::view::examples::DETECTION;
use crate::view::page::Page;
use crate::widgets::card::{button, card, split_left, title};
use crate::widgets::graph::{Camera, Picture};

const FORM_WIDTH: f32 = 540.0;
/// The built-in settings that have timeouts and retries, each with what it is.
const WITH_POLICIES: [(&str, &str); 2] = [("istio", "a service mesh"), ("full", "HMS's own stack")];

/// State of the page.
#[derive(Default)]
pub(super) struct OptimizePage {
    camera: Camera,
    form: form::Form,
}

impl OptimizePage {
    pub(super) fn ui(&mut self, ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
        let refusal = view.drafts.first_mistake().or(view.refusal.clone());
        let refusal = refusal.filter(|_| view.study.is_none());
        let area = headline(ui, area, &sentence(view, refusal.is_some()));
        let (side, main) = split_left(area, FORM_WIDTH.min(0.6 * area.width()));
        self.form.ui(&mut card(ui, side, "form"), view, commands);

        if let Some(why) = refusal {
            let mut middle = notice(ui, main);
            middle.label(why);
            return next_steps_ui(&mut middle, view, commands);
        }
        let ui = &mut card(ui, main, "model");
        title(ui, "Find the few changes that help your users most", "");
        ui.weak(
            "A genetic search tries changes under the faults, keeps those that do no harm in other \
             conditions, and confirms the gain on seeds that it never used.",
        );
        if let Some(model) = view.drafts.model.as_ref().filter(|_| view.study.is_none()) {
            if view.plan.lacks_policies {
                other_settings_ui(ui, view, commands);
            }
            let picture = Picture { graph: &model.graph, status: &model.status, selection: None };
            self.camera.graph_ui(ui, ui.available_rect_before_wrap(), &picture);
        }
    }
}

fn sentence(view: &View, is_refused: bool) -> String {
    if view.study.is_some() {
        "The campaign is ready to start.".into()
    } else if is_refused {
        "The search cannot start yet.".into()
    } else if view.plan.genes.is_empty() {
        "Reading the model…".into()
    } else {
        let settings = counted(view.plan.genes.len(), "setting");
        format!("The search starts from {} and may change {settings}.", view.drafts.configuration())
    }
}

/// Says before the search that the baseline leaves it little to change. The user's own settings are
/// not offered for replacement.
fn other_settings_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let advice = format!(
        "“{}” has no timeouts or retries that a search can change, so it may find no gain.",
        view.drafts.configuration()
    );
    ui.colored_label(Colors::of(ui).warn, advice);
    if view.drafts.built_in_stack().is_some() {
        ui.horizontal_wrapped(|ui| {
            for (name, what) in WITH_POLICIES {
                if ui.add(button(&format!("Start from {name}, {what}"))).clicked() {
                    commands.push(Command::UseStack(Some(name)));
                }
            }
        });
    }
}

/// What a user can do if a search of the model has no gain.
pub(super) fn next_steps_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    if ui.add(button("Change the model")).clicked() {
        commands.push(Command::Go(Page::Model));
    }
    let has_faults = view.drafts.ready().is_some_and(|inputs| {
        !inputs.scenario().faults.is_empty() || inputs.scenario().episodes.is_some()
    });
    let has_detector = view.plan.components.iter().any(|(group, _)| *group == Group::Detection);
    if has_faults
        && has_detector
        && view.request.objectives != DETECTION
        && ui.add(button("Detect faults sooner")).clicked()
    {
        let objectives = DETECTION.map(str::to_owned).to_vec();
        let request = Request { objectives, trials: view.request.trials, ..Request::default() };
        commands.extend([Command::Ask(request), Command::Optimize]);
    }
}
