//! A setting as a row: its name, and a field with its value. A mistake marks the field.

use egui::{
    Align, Key as Keyboard, Label, Layout, RichText, Stroke, StrokeKind, TextEdit, Ui, vec2,
};

use crate::command::Command;
use crate::theme::{Colors, Size, regular};
use crate::view::View;
use crate::view::draft::describe;
use crate::view::editing::{Edit, Field, Key};

const ROW_HEIGHT: f32 = 22.0;
const FIELD_WIDTH: f32 = 104.0;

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
        let own = problems.iter().find(|problem| field.key.is_at(&problem.path)).map(describe);
        // A value can also be wrong for what stands elsewhere, such as too few replicas for a fault.
        let caused = || {
            view.drafts.first_mistake().filter(|_| edited.is_some_and(|edited| edited.was_correct))
        };
        let mistake = refused.map(|(_, why)| why.clone()).or(own).or_else(caused);
        // A shortcut does not take the keyboard from the field, and still needs its value.
        let is_left = !commands.is_empty();
        let size = vec2(ui.available_width(), ROW_HEIGHT);
        let typed = ui.allocate_ui_with_layout(size, Layout::left_to_right(Align::Center), |ui| {
            let label =
                ui.add(Label::new(RichText::new(field.label).weak())).on_hover_text(&field.help);
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                if field.is_switch {
                    let mut is_on = field.value == "on";
                    let has_changed = ui.checkbox(&mut is_on, "").labelled_by(label.id).changed();
                    return has_changed.then(|| if is_on { "on" } else { "off" }.to_owned());
                }
                let shown = refused.map_or(&field.value, |(typed, _)| typed);
                let response =
                    self.text_ui(ui, field, shown, mistake.is_some()).labelled_by(label.id);
                if !response.lost_focus() && !is_left {
                    return None;
                }
                let (_, typed) = self.0.take_if(|(key, _)| *key == field.key)?;
                let is_cancelled = ui.input(|input| input.key_pressed(Keyboard::Escape));
                (!is_cancelled && typed != *shown).then_some(typed)
            })
            .inner
        });
        if let Some(typed) = typed.inner {
            commands.insert(0, Command::Change(Edit::Set(field.key.clone(), typed)));
        }
        if let Some(mistake) = mistake {
            ui.label(RichText::new(mistake).font(regular(Size::Small)).color(Colors::of(ui).bad));
        }
    }

    fn text_ui(
        &mut self,
        ui: &mut Ui,
        field: &Field,
        shown: &str,
        is_wrong: bool,
    ) -> egui::Response {
        let own = self.0.as_ref().filter(|(key, _)| *key == field.key);
        let mut text = own.map_or(shown, |(_, typed)| typed).to_owned();
        let width = if matches!(field.key, Key::Name(_)) { 1.6 * FIELD_WIDTH } else { FIELD_WIDTH };
        let edit = TextEdit::singleline(&mut text)
            .id_salt(format!("{:?}", field.key))
            .desired_width(width)
            .margin(vec2(7.0, 3.0))
            .align(egui::Align2::RIGHT_CENTER);
        let response = ui.add(edit);
        if is_wrong {
            let stroke = Stroke::new(1.5, Colors::of(ui).bad);
            ui.painter().rect_stroke(response.rect, 5.0, stroke, StrokeKind::Inside);
        }
        if response.changed() {
            self.0 = Some((field.key.clone(), text));
        }
        response
    }
}
