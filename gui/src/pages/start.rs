//! The start page: import and examples.

use egui::accesskit::Role;
use egui::{
    Align, CornerRadius, Layout, Rect, RichText, ScrollArea, Sense, Stroke, StrokeKind, Ui,
    UiBuilder, WidgetInfo, vec2,
};

use crate::command::{Command, Kind};
use crate::theme::{Colors, GAP, MARGIN, RADIUS, Size, bold, regular};
use crate::view::draft::Model;
use crate::view::examples::{EXAMPLES, Example};
use crate::widgets::card::{button, columns, primary, region};
use crate::widgets::{graph, keys};

const WIDTH_MAX: f32 = 1_120.0;

/// State of the page.
#[derive(Default)]
pub(super) struct StartPage {
    /// The graphs of the examples, once the page was drawn.
    examples: Vec<Option<Model>>,
}

impl StartPage {
    pub(super) fn ui(&mut self, ui: &mut Ui, commands: &mut Vec<Command>) {
        if self.examples.is_empty() {
            self.examples = EXAMPLES.iter().map(Example::model).collect();
        }
        let window = ui.max_rect();
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            let width = (window.width() - 4.0 * MARGIN).min(WIDTH_MAX);
            let above = (0.3 * (window.height() - 600.0)).clamp(MARGIN, 200.0);
            let corner = ui.cursor().min + vec2((window.width() - width) / 2.0, above);
            let column = UiBuilder::new()
                .max_rect(Rect::from_min_size(corner, vec2(width, window.height())));
            ui.scope_builder(column, |ui| self.column_ui(ui, commands));
        });
    }

    fn column_ui(&self, ui: &mut Ui, commands: &mut Vec<Command>) {
        ui.spacing_mut().item_spacing.y = 8.0;
        ui.label(
            RichText::new("Find the settings that keep your system up").font(bold(Size::Display)),
        );
        let pitch = "Simulate faults, evolve failure detection, recovery, timeouts and \
            retries, and export the result.";
        ui.label(RichText::new(pitch).font(regular(Size::Title)).weak());
        ui.add_space(MARGIN);
        own_system_ui(ui, commands);
        heading(ui, "Examples");
        // The descriptions of narrow cards need more lines.
        let height = 242.0 + 0.14 * (WIDTH_MAX - ui.available_width());
        let (row, _) = ui.allocate_exact_size(vec2(ui.available_width(), height), Sense::hover());
        for (place, rect) in columns::<{ EXAMPLES.len() }>(row).into_iter().enumerate() {
            if example_ui(ui, rect, &EXAMPLES[place], self.examples[place].as_ref()) {
                commands.push(Command::OpenExample(EXAMPLES[place]));
            }
        }
    }
}

fn heading(ui: &mut Ui, text: &str) {
    ui.add_space(MARGIN);
    ui.label(RichText::new(text).font(bold(Size::Sentence)));
}

fn own_system_ui(ui: &mut Ui, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    let (rect, _) = ui.allocate_exact_size(vec2(ui.available_width(), 100.0), Sense::hover());
    let is_target = ui.input(|input| !input.raw.hovered_files.is_empty());
    let fill = if is_target { colors.accent_soft } else { colors.card };
    ui.painter().rect(rect, RADIUS, fill, Stroke::new(1.0, colors.accent), StrokeKind::Inside);
    let inside = rect.shrink2(vec2(26.0, 26.0));
    let mut text = region(ui, inside, "own system");
    text.label(RichText::new("Start from your own system").font(bold(Size::Sentence)));
    text.weak("Drop traces, Kubernetes manifests or proxy settings here.");
    let mut buttons = ui
        .new_child(UiBuilder::new().max_rect(inside).layout(Layout::right_to_left(Align::Center)));
    buttons.spacing_mut().button_padding.x = 22.0;
    let entries = [
        (button("Draw a system"), Command::DrawSystem),
        (button("Import a folder"), Command::Pick(Kind::ImportFolder)),
        (primary("Import files"), Command::Pick(Kind::Import)),
    ];
    for (button, command) in entries {
        if buttons.add(button).clicked() {
            commands.push(command);
        }
    }
}

/// Returns whether the card was clicked.
fn example_ui(ui: &mut Ui, rect: Rect, example: &Example, model: Option<&Model>) -> bool {
    let colors = Colors::of(ui);
    let response = ui.interact(rect, ui.make_persistent_id(example.title), Sense::click());
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, example.title));
    let (picture, below) = rect.split_top_bottom_at_y(rect.top() + 122.0);
    let painter = ui.painter();
    painter.rect_filled(rect, RADIUS, colors.card);
    let upper = CornerRadius { sw: 0, se: 0, ..CornerRadius::from(RADIUS) };
    painter.rect_filled(picture, upper, colors.ground.lerp_to_gamma(colors.line, 0.4));
    let border = if response.hovered() { colors.accent } else { colors.line };
    painter.rect_stroke(rect, RADIUS, Stroke::new(1.0, border), StrokeKind::Inside);
    keys::frame(ui, &response);
    if let Some(model) = model {
        graph::thumbnail(ui, picture.shrink(GAP), &model.graph, &model.status);
    }
    let text = below.shrink(MARGIN);
    painter.text(text.min, egui::Align2::LEFT_TOP, example.title, bold(Size::Title), colors.text);
    let description = painter.layout(
        example.description.to_owned(),
        regular(Size::Body),
        colors.weak,
        text.width(),
    );
    painter.galley(text.min + vec2(0.0, 25.0), description, colors.weak);
    response.on_hover_cursor(egui::CursorIcon::PointingHand).clicked()
}
