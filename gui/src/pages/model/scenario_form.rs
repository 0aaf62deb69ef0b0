//! The scenario as a form: services with their calls, loads, faults, run and cluster. Every change
//! is written into the text.

use egui::accesskit::Role;
use egui::{
    CollapsingHeader, ComboBox, Response, RichText, ScrollArea, Sense, Stroke, StrokeKind,
    TextEdit, Ui, WidgetInfo,
};
use hms_scenario::Problem;

use crate::command::{Command, Draft};
use crate::theme::{self, Colors};
use crate::view::draft::{DraftText, describe};
use crate::view::scenario_form::{self, Entry, Field, Place, Section, edit};

/// State of the form.
#[derive(Default)]
pub(super) struct ScenarioForm {
    /// The text that was read last, and what it says.
    read: Option<(String, Option<scenario_form::ScenarioForm>)>,
    /// A value that is being typed, with its place and key.
    typed: Option<(Place, String, String)>,
}

impl ScenarioForm {
    pub(super) fn ui(&mut self, ui: &mut Ui, draft: &DraftText, commands: &mut Vec<Command>) {
        let text = draft.text.as_str();
        if self.read.as_ref().is_none_or(|(known, _)| known != text) {
            self.read = Some((text.to_owned(), scenario_form::ScenarioForm::of(text)));
        }
        let Some((_, Some(form))) = &self.read else {
            let color = theme::text(ui.visuals(), theme::BAD);
            ui.colored_label(
                color,
                "The text is not valid TOML: fix it under Scenario TOML, then the form shows it.",
            );
            return;
        };
        let typed = &mut self.typed;
        let mut changed = None;
        ScrollArea::vertical().id_salt("scenario form").auto_shrink(false).show(ui, |ui| {
            for section in Section::OF_FORM {
                // The only table of its section says what it is.
                if section.is_list() {
                    ui.horizontal(|ui| {
                        ui.strong(section.title());
                        if ui.small_button(format!("Add a {}", section.key())).clicked() {
                            changed = edit::add(text, section);
                        }
                    });
                }
                for entry in form.of_section(section) {
                    entry_ui(ui, draft, entry, typed, &mut changed);
                }
                ui.add_space(4.0);
            }
        });
        if let Some(text) = changed {
            commands.push(Command::Edit(Draft::Scenario, text));
        }
    }
}

/// A table with its keys; `changed` receives the text after a change.
fn entry_ui(
    ui: &mut Ui,
    draft: &DraftText,
    entry: &Entry,
    typed: &mut Option<(Place, String, String)>,
    changed: &mut Option<String>,
) {
    let place = entry.place;
    let salt = (place.section.key(), place.index, place.operation, place.call);
    let text = draft.text.as_str();
    let path = place.path();

    let mut title = RichText::new(&entry.title);
    if problem_at(draft, &path).is_some() {
        title = title.color(Colors::of(ui).bad);
    }
    CollapsingHeader::new(title).id_salt(salt).show(ui, |ui| {
        for field in &entry.fields {
            let row = ui.horizontal(|ui| field_ui(ui, text, place, field, typed, changed));
            if let Some(problem) = problem_at(draft, &format!("{path}.{}", field.key)) {
                mark_wrong(ui, &row.response, &field.key, problem);
            }
        }
        for part in entry.operations.iter().chain(&entry.calls) {
            entry_ui(ui, draft, part, typed, changed);
        }
        ui.horizontal_wrapped(|ui| {
            if !entry.missing.is_empty() {
                ui.menu_button("More settings", |ui| {
                    ScrollArea::vertical().max_height(360.0).show(ui, |ui| {
                        for (key, help) in &entry.missing {
                            if ui.button(key).on_hover_text(help).clicked() {
                                *changed = edit::add_key(text, place, key);
                                ui.close();
                            }
                        }
                    });
                });
            }
            if entry.takes_calls() && ui.button("Add a call").clicked() {
                *changed = edit::add_call(text, place);
            }
            if place.section.is_list() && ui.button(format!("Remove {}", entry.title)).clicked() {
                *changed = edit::remove(text, place);
            }
        });
    });
}

/// The first mistake in the value at a path, or in a part of it.
fn problem_at<'a>(draft: &'a DraftText, path: &str) -> Option<&'a Problem> {
    draft.problems.iter().find(|problem| {
        let rest = problem.path.strip_prefix(path);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
    })
}

/// Frames the row of a key. That takes no room, so nothing moves.
fn mark_wrong(ui: &Ui, row: &Response, key: &str, problem: &Problem) {
    let stroke = Stroke::new(1.5, Colors::of(ui).bad);
    ui.painter().rect_stroke(row.rect.expand(1.5), 4.0, stroke, StrokeKind::Outside);

    let mark = ui.interact(row.rect, row.id.with("mistake"), Sense::hover());
    mark.widget_info(|| WidgetInfo::labeled(Role::Label, true, format!("{key} has a mistake")));
    mark.on_hover_text(describe(problem));
}

fn field_ui(
    ui: &mut Ui,
    text: &str,
    place: Place,
    field: &Field,
    typed: &mut Option<(Place, String, String)>,
    changed: &mut Option<String>,
) {
    let label = ui.label(&field.key).on_hover_text(&field.help);
    let Some(value) = &field.text else {
        ui.weak("has keys of its own: see the text");
        return;
    };
    if field.choices.is_empty() {
        let ours = |known: &(Place, String, String)| known.0 == place && known.1 == field.key;
        let mut shown = typed
            .as_ref()
            .filter(|known| ours(known))
            .map_or_else(|| value.clone(), |known| known.2.clone());
        let width = (ui.available_width() - 70.0).clamp(80.0, 420.0);
        let edit =
            ui.add(TextEdit::singleline(&mut shown).desired_width(width)).labelled_by(label.id);
        if edit.changed() {
            *typed = Some((place, field.key.clone(), shown.clone()));
        }
        // The text takes the value when it is complete: half a number would be a mistake.
        if edit.lost_focus() && typed.take_if(|known| ours(known)).is_some() && shown != *value {
            *changed = edit::set(text, place, &field.key, &shown);
        }
    } else {
        let combo = ComboBox::new(
            (place.section.key(), place.index, place.operation, place.call, &field.key),
            "",
        )
        .selected_text(value)
        .show_ui(ui, |ui| {
            for choice in &field.choices {
                if ui.selectable_label(choice == value, choice).clicked() {
                    *changed = edit::set(text, place, &field.key, choice);
                }
            }
        });
        combo.response.labelled_by(label.id);
    }
    if field.optional {
        let away = ui
            .small_button(RichText::new("×"))
            .on_hover_text(format!("Remove `{}`: it has its default then.", field.key));
        if away.clicked() {
            *changed = edit::remove_key(text, place, &field.key);
        }
    }
}
