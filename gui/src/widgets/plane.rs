//! Points in a plane that can be chosen, framed and turned: a click chooses a point, a drag draws a
//! frame, or turns what is drawn in depth.

use egui::{Color32, PointerButton, Pos2, Rect, Sense, Stroke, StrokeKind, Ui, Vec2};
use egui_plot::{Line, Plot, PlotPoints, Points};
use hms_results::plots::{Chart, ChartCurve};

use super::chart::{Name, names_ui};
use super::grid::{with_grid, with_range};
use super::save::save_by_menu;
use crate::command::Command;
use crate::theme;

/// A user action, in the units of the axes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Touched {
    /// A point was clicked.
    Clicked([f64; 2]),
    /// A frame was drawn, from its least to its greatest corner.
    Framed([f64; 2], [f64; 2]),
    /// What is drawn in depth was turned by this many degrees.
    Turned([f32; 2]),
}

/// The button that draws frames; the other one zooms.
const DRAWS: PointerButton = PointerButton::Primary;
/// A smaller frame is a click that slipped.
const DRAG_MIN: f32 = 5.0;
/// Degrees of a turn for each point of a drag.
const TURN: f32 = 0.5;

/// The curve that lies behind the others, in grey, by its place.
pub const BEHIND: usize = 1;

/// Draws a chart. Curves without points are left out.
pub fn plane_ui(
    ui: &mut Ui,
    chart: &Chart,
    height: f32,
    deep: bool,
    commands: &mut Vec<Command>,
) -> Option<Touched> {
    let id = if deep { "in depth" } else { "in the plane" };
    let faint = theme::faint(ui.visuals());
    let color = |place: usize| if place == BEHIND { faint } else { theme::curve(place) };
    let mut drawn: Vec<usize> =
        (0..chart.curves.len()).filter(|place| !chart.curves[*place].points.is_empty()).collect();
    let name = |place: &usize| Name {
        text: chart.curves[*place].name.clone(),
        color: color(*place),
        solid: true,
    };
    let hidden = names_ui(ui, id, &drawn.iter().map(name).collect::<Vec<_>>());
    drawn.retain(|place| !hidden.contains(&chart.curves[*place].name));
    drawn.sort_by_key(|place| *place != BEHIND);
    let plot = Plot::new(id)
        .height(height)
        .x_axis_label(chart.across.clone())
        .y_axis_label(chart.up.clone())
        .allow_scroll(false)
        .allow_drag(false)
        .sense(Sense::click_and_drag());
    let plot = with_range(plot, drawn.iter().map(|place| &chart.curves[*place]));
    let shown = with_grid(plot).show(ui, |plot| {
        for place in drawn {
            let ChartCurve { name, points, dots, .. } = &chart.curves[place];
            let color = color(place);
            let radius = if points.len() == 1 { 6.0 } else { 3.0 };
            let points = PlotPoints::from(points.clone());
            if *dots {
                plot.points(Points::new(name.clone(), points).color(color).radius(radius));
            } else {
                plot.line(
                    Line::new(name.clone(), points).color(color).width(1.8).allow_band(false),
                );
            }
        }
    });
    let response = shown.response;
    save_by_menu(ui, &response, &chart.title, commands, || {
        let drawn = chart.curves.iter().filter(|curve| !curve.points.is_empty());
        Chart { curves: drawn.cloned().collect(), ..chart.clone() }
    });
    let value = |at: Pos2| {
        let value = shown.transform.value_from_position(at);
        [value.x, value.y]
    };
    let pointer = response.interact_pointer_pos()?;
    if response.clicked() {
        return Some(Touched::Clicked(value(pointer)));
    }
    if deep {
        let Vec2 { x, y } = response.drag_delta() * TURN;
        return response.dragged_by(DRAWS).then_some(Touched::Turned([x, y]));
    }
    // When a drag has ended, egui does not report where it began, so that position is stored.
    let begun = response.id.with("frame");
    if response.drag_started_by(DRAWS) {
        let origin = ui.input(|input| input.pointer.press_origin()).unwrap_or(pointer);
        ui.data_mut(|data| data.insert_temp(begun, origin));
    }
    if response.drag_stopped_by(DRAWS) {
        let origin: Pos2 = ui.data_mut(|data| data.remove_temp(begun))?;
        let frame = Rect::from_two_pos(origin, pointer);
        return (frame.width().min(frame.height()) >= DRAG_MIN)
            .then(|| framed(value(origin), value(pointer)));
    }
    if let Some(origin) =
        ui.data(|data| data.get_temp::<Pos2>(begun)).filter(|_| response.dragged_by(DRAWS))
    {
        let frame = Rect::from_two_pos(origin, pointer).intersect(response.rect);
        let painter = ui.painter_at(response.rect);
        painter.rect(
            frame,
            2.0,
            Color32::TRANSPARENT,
            Stroke::new(1.5, ui.visuals().text_color()),
            StrokeKind::Inside,
        );
    }
    None
}

/// A frame between two corners.
fn framed(corner: [f64; 2], opposite: [f64; 2]) -> Touched {
    let of =
        |pick: fn(f64, f64) -> f64| [pick(corner[0], opposite[0]), pick(corner[1], opposite[1])];
    Touched::Framed(of(f64::min), of(f64::max))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frame_has_its_least_corner_first_wherever_it_began() {
        let expected = Touched::Framed([1.0, 2.0], [3.0, 4.0]);
        assert_eq!(framed([3.0, 2.0], [1.0, 4.0]), expected);
        assert_eq!(framed([1.0, 4.0], [3.0, 2.0]), expected);
    }
}
