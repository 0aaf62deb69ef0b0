//! What a user does to examine a chart: zoom in, change a scale, or ask for a larger view.

use egui::{
    Align, Button, Id, Key, Layout, Modifiers, PointerButton, Rect, Stroke, StrokeKind, Ui,
    UiBuilder, UiKind, Vec2,
};

use super::card::small;
use super::scatter::Scatter;
use crate::theme::Colors;

/// A key or an entry of the menu zooms by this factor.
const STEP: f64 = 1.5;
/// A narrower box is a slip of the hand.
const BOX_MIN: f32 = 8.0;

/// What the user has done to the axes of a chart.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Zoom {
    /// The ends of both axes, if only a part is shown.
    pub window: Option<[[f64; 2]; 2]>,
    /// For each axis, whether it has the other scale than it would by itself.
    pub is_flipped: [bool; 2],
}

impl Zoom {
    /// That of the chart with this id.
    pub fn of(ui: &Ui, id: Id) -> Zoom {
        ui.data(|data| data.get_temp(id)).unwrap_or_default()
    }
}

impl Scatter {
    /// Follows wheel, drags and keys, and offers buttons while the pointer is near. Returns whether
    /// the user asks for a larger view.
    pub fn examine(&self, ui: &mut Ui, can_enlarge: bool) -> bool {
        let response = &self.response;
        if let Some(pointer) = response.hover_pos() {
            // On a page that scrolls, the wheel needs Ctrl.
            let scrolls = ui.stack().iter().any(|outer| outer.kind() == Some(UiKind::ScrollArea));
            let factor = ui.input(|input| {
                input.zoom_delta()
                    * if scrolls { 1.0 } else { (input.smooth_scroll_delta.y / 200.0).exp() }
            });
            if factor != 1.0 {
                self.zoom_by(ui, f64::from(factor), self.shares_at(pointer));
            }
        }
        if response.has_focus() {
            for (key, factor) in [(Key::Plus, STEP), (Key::Minus, 1.0 / STEP)] {
                if ui.input_mut(|input| input.consume_key(Modifiers::NONE, key)) {
                    self.zoom_by(ui, factor, [0.5; 2]);
                }
            }
        }
        self.drag(ui);

        let is_near = ui.rect_contains_pointer(response.rect) && !response.dragged();
        let corner = UiBuilder::new()
            .id_salt("tools")
            .max_rect(self.plot)
            .layout(Layout::right_to_left(Align::Min));
        let mut tools = ui.new_child(corner);
        tools.spacing_mut().item_spacing = Vec2::splat(4.0);
        tools.spacing_mut().button_padding = Vec2::new(6.0, 1.0);
        let mut is_pressed = |name: &str| tools.add(Button::new(small(name)).small()).clicked();

        let enlarges = is_near && can_enlarge && is_pressed("Enlarge");
        if let Some(is_logarithmic) = self.axes[1].is_logarithmic().filter(|_| is_near)
            && is_pressed(if is_logarithmic { "Linear" } else { "Log" })
        {
            self.flip(ui, 1);
        }
        if self.zoom.window.is_some() && is_pressed("Show all") {
            self.store(ui, Zoom { window: None, ..self.zoom });
        }
        enlarges || (can_enlarge && response.double_clicked())
    }

    /// The same as entries of a menu, for the keyboard.
    pub fn menu_ui(&self, ui: &mut Ui) {
        for (axis, name) in ["Logarithmic across", "Logarithmic up"].into_iter().enumerate() {
            if let Some(mut is_logarithmic) = self.axes[axis].is_logarithmic()
                && ui.checkbox(&mut is_logarithmic, name).changed()
            {
                self.flip(ui, axis);
            }
        }
        if ui.button("Zoom in").clicked() {
            self.zoom_by(ui, STEP, [0.5; 2]);
        }
    }

    /// A drag draws the box to zoom into.
    fn drag(&self, ui: &Ui) {
        let response = &self.response;
        let start = response.id.with("start of the drag");
        if response.drag_started_by(PointerButton::Primary) {
            let origin = ui.input(|input| input.pointer.press_origin());
            ui.data_mut(|data| data.insert_temp(start, origin));
        }
        let origin: Option<egui::Pos2> = ui.data(|data| data.get_temp(start)).flatten();
        let Some((origin, pointer)) = origin.zip(response.interact_pointer_pos()) else { return };

        let mut chosen = Rect::from_two_pos(origin, pointer).intersect(self.plot);
        // A level drag keeps the whole height.
        if chosen.height() < BOX_MIN {
            chosen = Rect::from_x_y_ranges(chosen.x_range(), self.plot.y_range());
        }
        if response.dragged_by(PointerButton::Primary) {
            let color = Colors::of(ui).accent;
            ui.painter().rect(
                chosen,
                0.0,
                color.gamma_multiply(0.1),
                Stroke::new(1.0, color),
                StrokeKind::Inside,
            );
        } else if response.drag_stopped_by(PointerButton::Primary) && chosen.width() >= BOX_MIN {
            let [from, to] =
                [chosen.left_bottom(), chosen.right_top()].map(|corner| self.shares_at(corner));
            self.show(ui, [0, 1].map(|axis| [from[axis], to[axis]]));
        }
    }

    /// Zooms in by a factor, around a place that is so far along both axes.
    fn zoom_by(&self, ui: &Ui, factor: f64, around: [f64; 2]) {
        if factor > 1.0 || self.zoom.window.is_some() {
            self.show(
                ui,
                around.map(|share| [share - share / factor, share + (1.0 - share) / factor]),
            );
        }
    }

    fn show(&self, ui: &Ui, shares: [[f64; 2]; 2]) {
        let window = [0, 1].map(|axis| shares[axis].map(|share| self.axes[axis].at(share)));
        let is_readable =
            |[low, high]: &[f64; 2]| high - low > 1e-6 * high.abs().max(1e-6) && high - low < 1e15;
        if window.iter().all(is_readable) {
            self.store(ui, Zoom { window: Some(window), ..self.zoom });
        }
    }

    fn flip(&self, ui: &Ui, axis: usize) {
        let mut is_flipped = self.zoom.is_flipped;
        is_flipped[axis] ^= true;
        self.store(ui, Zoom { window: None, is_flipped });
    }

    fn store(&self, ui: &Ui, zoom: Zoom) {
        ui.data_mut(|data| data.insert_temp(self.response.id, zoom));
        ui.ctx().request_repaint();
    }
}
