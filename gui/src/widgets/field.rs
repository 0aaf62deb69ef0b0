//! A setting as a row: its name, and a field with its value. A mistake marks the field, and an
//! assumed value has a dashed border.

use egui::epaint::RoundedRect;
use egui::epaint::tessellator::path::rounded_rectangle;
use egui::{
    Align, ComboBox, Key as Keyboard, Label, Layout, Rect, RichText, Shape, Stroke, StrokeKind,
    TextEdit, Ui, vec2,
};

use crate::command::Command;
use crate::theme::{Colors, Size, regular};
use crate::view::View;
use crate::view::draft::describe;
use crate::view::editing::{Edit, Field, Input, Key};

const ROW_HEIGHT: f32 = 22.0;
/// Wide enough for a range of times.
const FIELD_WIDTH: f32 = 132.0;

/// The text that is being typed. It becomes an edit when the field loses the keyboard.
#[derive(Default)]
pub struct Typing(Option<(Key, String)>);

impl Typing {
    /// Whether something is being typed.
    pub fn is_active(&self) -> bool {
        self.0.is_some()
    }

    /// Draws a field.
    pub fn field_ui(
        &mut self,
        ui: &mut Ui,
        field: &Field,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let edited = view.edited_field.as_ref().filter(|edited| edited.key == field.key);
        let refused = edited.and_then(|edited| edited.refused.as_ref());
        let problems = &view.drafts.scenario.problems;
        let of_field = problems.iter().find(|problem| field.key.is_at(&problem.path)).map(describe);
        // A value can also be wrong for what stands elsewhere, such as too few replicas for a fault.
        let caused = || {
            view.drafts.first_mistake().filter(|_| edited.is_some_and(|edited| edited.was_correct))
        };
        let mistake = refused.map(|(_, why)| why.clone()).or(of_field).or_else(caused);
        // A shortcut does not take the keyboard from the field, and still needs its value.
        let is_left = !commands.is_empty();
        let size = vec2(ui.available_width(), ROW_HEIGHT);
        let typed = ui.allocate_ui_with_layout(size, Layout::right_to_left(Align::Center), |ui| {
            let mut typed = None;
            let response = match &field.input {
                Input::Switch => {
                    let mut is_on = field.value == "on";
                    let response = ui.checkbox(&mut is_on, "");
                    typed = response.changed().then(|| if is_on { "on" } else { "off" }.to_owned());
                    response
                }
                Input::Choice(choices) => choice_ui(ui, field, choices, &mut typed),
                Input::Text => {
                    let shown = refused.map_or(&field.value, |(typed, _)| typed);
                    let response = self.text_ui(ui, field, shown);
                    if response.lost_focus() || is_left {
                        typed = self.take(ui, field, shown);
                    }
                    response
                }
            };
            if mistake.is_some() {
                let stroke = Stroke::new(1.5, Colors::of(ui).bad);
                ui.painter().rect_stroke(response.rect, 5.0, stroke, StrokeKind::Inside);
            } else if field.assumed.is_some() && !response.has_focus() {
                mark_assumed(ui, response.rect);
            }
            ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
                let label = ui.add(Label::new(RichText::new(&field.label).weak()).truncate());
                let response = response.labelled_by(label.on_hover_text(&field.help).id);
                if let Some(reason) = &field.assumed {
                    let reason = if reason.is_empty() { &field.value } else { reason };
                    response.on_hover_text(format!("Assumed: {reason}"));
                }
            });
            typed
        });
        if let Some(typed) = typed.inner {
            commands.insert(0, Command::Change(Edit::Set(field.key.clone(), typed)));
        }
        if let Some(mistake) = mistake {
            ui.label(RichText::new(mistake).font(regular(Size::Small)).color(Colors::of(ui).bad));
        }
    }

    /// Ends the typing in a field. To type an assumed value again confirms it.
    fn take(&mut self, ui: &Ui, field: &Field, shown: &str) -> Option<String> {
        let (_, typed) = self.0.take_if(|(key, _)| *key == field.key)?;
        let is_cancelled = ui.input(|input| input.key_pressed(Keyboard::Escape));
        (!is_cancelled && (typed != shown || field.assumed.is_some())).then_some(typed)
    }

    fn text_ui(&mut self, ui: &mut Ui, field: &Field, shown: &str) -> egui::Response {
        let typing = self.0.as_ref().filter(|(key, _)| *key == field.key);
        let mut text = typing.map_or(shown, |(_, typed)| typed).to_owned();
        let width = if matches!(field.key, Key::Name(_)) { 1.7 * FIELD_WIDTH } else { FIELD_WIDTH };
        let edit = TextEdit::singleline(&mut text)
            .id_salt(format!("{:?}", field.key))
            .desired_width(width)
            .margin(vec2(7.0, 3.0))
            .align(egui::Align2::RIGHT_CENTER);
        let response = ui.add(edit);
        if response.changed() {
            self.0 = Some((field.key.clone(), text));
        }
        response
    }
}

fn choice_ui(
    ui: &mut Ui,
    field: &Field,
    choices: &[String],
    chosen: &mut Option<String>,
) -> egui::Response {
    let size = vec2(FIELD_WIDTH, ROW_HEIGHT);
    // All choices together are too long for the field.
    let is_all = choices.last() == Some(&field.value) && field.value.contains(' ');
    let shown = if is_all { "any" } else { &field.value };
    let menu = ComboBox::new(format!("{:?}", field.key), "").selected_text(shown);
    let entries = |ui: &mut Ui| {
        for choice in choices {
            if ui.selectable_label(*choice == field.value, choice).clicked() {
                *chosen = Some(choice.clone());
            }
        }
    };
    let layout = Layout::left_to_right(Align::Center);
    ui.allocate_ui_with_layout(size, layout, |ui| {
        // The gap before its empty label would widen the card.
        ui.spacing_mut().item_spacing.x = 0.0;
        menu.width(size.x).truncate().show_ui(ui, entries).response
    })
    .inner
}

/// Draws the dashed border of an assumed value.
pub fn mark_assumed(ui: &Ui, field: Rect) {
    let mut outline = Vec::new();
    rounded_rectangle(&mut outline, RoundedRect::new(field.shrink(0.5), 5.0));
    outline.extend(outline.first().copied());
    let stroke = Stroke::new(1.0, Colors::of(ui).warn.gamma_multiply(0.75));
    ui.painter().extend(Shape::dashed_line(&outline, stroke, 3.0, 3.0));
}
