//! The service graph on screen, with pan, zoom and selection.
//!
//! The width of a call shows its traffic, and its color the errors. Text never shrinks: where nodes
//! have little room, they show less.

mod call;
mod node;

use egui::accesskit::Role;
use egui::{Align, Layout, Pos2, Rect, Response, Sense, Ui, UiBuilder, Vec2, WidgetInfo, vec2};

use self::call::Line;
use super::keys;
use crate::theme::Colors;
use crate::view::graph::status::Status;
use crate::view::graph::{Graph, Selection, Spot};

/// The most room of a node with its gaps, and its own greatest size.
const PITCH_MAX: Vec2 = vec2(330.0, 132.0);
const NODE_MAX: Vec2 = vec2(156.0, 62.0);
/// With less room than this nothing could be read, so the graph is larger than its area then.
const PITCH_MIN: Vec2 = vec2(90.0, 18.0);
/// A click selects a call this many points away.
const REACH: f32 = 7.0;
const ZOOM_MIN: f32 = 0.3;
const ZOOM_MAX: f32 = 12.0;

/// What is drawn.
pub struct Picture<'a> {
    /// Nodes and calls.
    pub graph: &'a Graph,
    /// What they show.
    pub status: &'a Status,
    /// What is selected.
    pub selection: Option<&'a Selection>,
}

/// How much a node or a call stands out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Emphasis {
    /// A call between others than the selected node.
    Faded,
    Plain,
    /// A call from or to the selected node, or the node at its other end.
    Related,
    /// Selected, under the pointer, or with the keyboard.
    Marked,
}

impl Picture<'_> {
    /// The emphasis of each node and of each call, given the selected node.
    fn emphases(&self) -> (Vec<Emphasis>, Vec<Emphasis>) {
        let graph = self.graph;
        let mut nodes = vec![Emphasis::Plain; graph.nodes.len()];
        let mut calls = vec![Emphasis::Plain; graph.calls.len()];
        let is_selected = |node: &usize| self.selection == Some(&graph.select_node(*node));
        let Some(selected) = (0..nodes.len()).find(is_selected) else { return (nodes, calls) };
        for (call, emphasis) in graph.calls.iter().zip(&mut calls) {
            *emphasis = Emphasis::Faded;
            if call.from == selected || call.to == selected {
                *emphasis = Emphasis::Related;
                nodes[call.from] = Emphasis::Related;
                nodes[call.to] = Emphasis::Related;
            }
        }
        (nodes, calls)
    }
}

/// Which part of the graph is seen.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Camera {
    /// 1 fits the graph into its area.
    zoom: f32,
    /// How far its middle is from that of the area.
    pan: Vec2,
}

impl Default for Camera {
    fn default() -> Self {
        Camera { zoom: 1.0, pan: Vec2::ZERO }
    }
}

/// Maps the layout to the screen.
struct Frame {
    corner: Pos2,
    pitch: Vec2,
    node: Vec2,
}

impl Frame {
    fn new(graph: &Graph, center: Pos2, pitch: Vec2) -> Frame {
        let node = vec2(
            (0.62 * pitch.x).max((0.78 * pitch.x).min(124.0)),
            (0.8 * pitch.y).max(pitch.y - 14.0),
        )
        .min(NODE_MAX);
        Frame { corner: center - pitch * extent(graph) / 2.0, pitch, node }
    }

    fn position(&self, spot: Spot) -> Pos2 {
        self.corner + self.pitch * vec2(spot.layer as f32 + 0.5, spot.row)
    }

    fn rect(&self, spot: Spot) -> Rect {
        Rect::from_center_size(self.position(spot), self.node)
    }
}

fn extent(graph: &Graph) -> Vec2 {
    vec2(graph.layers.max(1) as f32, graph.rows.max(1.0))
}

impl Camera {
    /// Draws the graph. Returns the new selection after a click: `Some(None)` for the background.
    pub fn graph_ui(
        &mut self,
        ui: &mut Ui,
        area: Rect,
        picture: &Picture<'_>,
    ) -> Option<Option<Selection>> {
        let Picture { graph, status, selection } = *picture;
        let mut ui = ui.new_child(UiBuilder::new().id_salt("graph").max_rect(area));
        ui.shrink_clip_rect(area);
        let background =
            ui.interact(area, ui.make_persistent_id("background"), Sense::click_and_drag());
        background.widget_info(|| WidgetInfo::labeled(Role::Image, true, "Service graph"));
        // The outer layers need no gap on their outer side.
        let fitting = area.size() / (extent(graph) - vec2(0.2, 0.0));
        let fitting = fitting.clamp(PITCH_MIN, PITCH_MAX);
        self.steer(&ui, &background, fitting * extent(graph));
        let frame = Frame::new(graph, area.center() + self.pan, fitting * self.zoom);
        let colors = Colors::of(&ui);

        let lines: Vec<Line> =
            graph.calls.iter().map(|call| Line::new(&frame, graph, call)).collect();
        let hovered =
            background.hover_pos().and_then(|pointer| call::nearest(&lines, pointer, REACH));
        let mut clicked = background
            .clicked()
            .then(|| hovered.map(|index| graph.select_call(&graph.calls[index])));
        let mut order: Vec<usize> = (0..lines.len()).collect();
        let (of_nodes, of_calls) = picture.emphases();
        order.sort_by_key(|index| (status.calls[*index].health, of_calls[*index]));
        for index in order {
            let part = graph.select_call(&graph.calls[index]);
            let shown = &status.calls[index];
            // The middle of a call is a button, for the keyboard and for screen readers.
            let handle = Rect::from_center_size(lines[index].middle, Vec2::splat(REACH));
            let handle =
                ui.interact(handle, ui.make_persistent_id(("call", index)), Sense::click());
            handle.widget_info(|| {
                WidgetInfo::labeled(Role::Button, true, format!("Call {}", part.title()))
            });
            let is_hovered = hovered == Some(index) || handle.hovered();
            let is_marked = selection == Some(&part) || is_hovered || handle.has_focus();
            let emphasis = if is_marked { Emphasis::Marked } else { of_calls[index] };
            call::draw(ui.painter(), colors, &lines[index], shown, emphasis, frame.node.y);
            if is_hovered {
                let under = if handle.hovered() { &handle } else { &background };
                tooltip(under, &part, &shown.details);
            }
            if handle.clicked() {
                clicked = Some(Some(part));
            }
        }
        let labels = node::labels(ui.painter(), graph, frame.node);
        for (index, graph_node) in graph.nodes.iter().enumerate() {
            let part = graph.select_node(index);
            let shown = &status.nodes[index];
            let rect = frame.rect(graph_node.spot);
            let response =
                ui.interact(rect, ui.make_persistent_id(("node", index)), Sense::click());
            let kind = if matches!(part, Selection::Load(_)) { "Clients" } else { "Service" };
            response.widget_info(|| {
                WidgetInfo::labeled(Role::Button, true, format!("{kind} {}", graph_node.name))
            });
            let is_marked = selection == Some(&part) || response.hovered() || response.has_focus();
            if area.intersects(rect) {
                let emphasis = if is_marked { Emphasis::Marked } else { of_nodes[index] };
                node::draw(ui.painter(), colors, rect, &labels[index], shown, emphasis);
            }
            tooltip(&response, &part, &shown.details);
            if response.clicked() {
                clicked = Some(Some(part));
            }
        }
        call::draw_labels(ui.painter(), colors, &lines, &status.calls, &frame, graph);
        self.buttons(&mut ui, area);
        clicked
    }

    /// Pans by dragging and by arrows, and zooms by the wheel. `size` is that of the fitted graph.
    fn steer(&mut self, ui: &Ui, background: &Response, size: Vec2) {
        keys::frame(ui, background);
        let [across, down] = keys::arrows(ui, background);
        self.pan += background.drag_delta() - 40.0 * vec2(across as f32, down as f32);
        if let Some(pointer) = ui.pointer_hover_pos().filter(|_| background.contains_pointer()) {
            let factor = ui
                .input(|input| input.zoom_delta() * (input.smooth_scroll_delta().y / 300.0).exp());
            self.zoom_by(factor, pointer - background.rect.center());
        }
        // Some of the graph always stays in view.
        let reach = size * self.zoom / 2.0;
        self.pan = self.pan.clamp(-reach, reach);
    }

    /// Zooms, and leaves in place what is `anchor` away from the middle of the area.
    fn zoom_by(&mut self, factor: f32, anchor: Vec2) {
        let zoom = (self.zoom * factor).clamp(ZOOM_MIN, ZOOM_MAX);
        self.pan = anchor + (self.pan - anchor) * zoom / self.zoom;
        self.zoom = zoom;
    }

    fn buttons(&mut self, ui: &mut Ui, area: Rect) {
        let builder = UiBuilder::new().max_rect(area).layout(Layout::left_to_right(Align::Max));
        let mut ui = ui.new_child(builder);
        ui.spacing_mut().item_spacing.x = 4.0;
        for (sign, name, factor) in
            [("+", "Zoom the graph in", 1.5), ("−", "Zoom the graph out", 1.0 / 1.5)]
        {
            let button = ui.button(sign);
            button.widget_info(|| WidgetInfo::labeled(Role::Button, true, name));
            if button.clicked() {
                self.zoom_by(factor, Vec2::ZERO);
            }
        }
        if *self != Camera::default() && ui.button("Fit").clicked() {
            *self = Camera::default();
        }
    }
}

fn tooltip(response: &Response, selection: &Selection, details: &[String]) {
    if response.hovered() {
        response.clone().on_hover_ui_at_pointer(|ui| {
            ui.strong(selection.title());
            for line in details {
                ui.label(line);
            }
        });
    }
}

/// Draws a graph small and without text.
pub fn thumbnail(ui: &Ui, area: Rect, graph: &Graph, status: &Status) {
    let colors = Colors::of(ui);
    let pitch = (area.size() / extent(graph)).min(vec2(90.0, 44.0));
    let mut frame = Frame::new(graph, area.center(), pitch);
    frame.node = frame.node.min(vec2(0.5 * pitch.x, 20.0));
    for (call, shown) in graph.calls.iter().zip(&status.calls) {
        call::draw(
            ui.painter(),
            colors,
            &Line::new(&frame, graph, call),
            shown,
            Emphasis::Plain,
            frame.node.y,
        );
    }
    for node in &graph.nodes {
        let stroke = egui::Stroke::new(1.0, colors.quiet);
        ui.painter().rect(
            frame.rect(node.spot),
            4.0,
            colors.card,
            stroke,
            egui::StrokeKind::Inside,
        );
    }
}
