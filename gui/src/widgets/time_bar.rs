//! The time bar: it plays the shown run, and selects the instant for all views.

use egui::accesskit::Role;
use egui::{Align2, Pos2, Rangef, Rect, Sense, Shape, Stroke, Ui, Vec2, WidgetInfo, pos2, vec2};
use hms_machine::{Duration, Instant, format};

use super::keys;
use crate::command::Command;
use crate::theme::{Colors, Size, regular};
use crate::view::View;
use crate::view::run::RunView;

/// Its height.
pub const HEIGHT: f32 = 28.0;
/// Speeds of playback, in simulated seconds per second.
const SPEEDS: [f64; 5] = [0.1, 1.0, 5.0, 20.0, 100.0];

/// Where the track of a bar in this area begins and ends. Charts above it have the same width.
pub fn track_of(area: Rect) -> Rangef {
    Rangef::new(area.left() + 52.0, (area.right() - 168.0).max(area.left() + 53.0))
}

/// The instant at a horizontal position.
pub fn instant_at(x: f32, track: Rangef, run: &RunView) -> Instant {
    let share = ((x - track.min) / track.span()).clamp(0.0, 1.0);
    Instant::ZERO + Duration::from_secs_f64(f64::from(share) * run.length())
}

/// The horizontal position of a time in seconds.
pub fn position_of(seconds: f64, track: Rangef, run: &RunView) -> f32 {
    track.min + track.span() * (seconds / run.length().max(1e-9)) as f32
}

/// Draws the bar.
pub fn time_bar(ui: &mut Ui, area: Rect, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let colors = Colors::of(ui);
    let track = track_of(area);
    let middle = area.center().y;
    play_button(ui, pos2(area.left() + 14.0, middle), view.player.plays, commands);

    let rect = Rect::from_x_y_ranges(track.expand(6.0), area.y_range());
    let slider = ui.interact(rect, ui.make_persistent_id("position"), Sense::click_and_drag());
    let now = view.instant.as_secs_f64();
    slider.widget_info(|| WidgetInfo::slider(true, now, "Position"));
    keys::frame(ui, &slider);
    let [steps, _] = keys::arrows(ui, &slider);
    if let Some(pointer) = slider.interact_pointer_pos() {
        commands.push(Command::Seek(instant_at(pointer.x, track, run)));
    } else if steps != 0 {
        let seconds = (now + f64::from(steps) * run.length() / 100.0).max(0.0);
        commands.push(Command::Seek(Instant::ZERO + Duration::from_secs_f64(seconds)));
    }
    let painter = ui.painter();
    let at = position_of(now, track, run);
    let stretch = |from: f32, until: f32, height: f32| {
        Rect::from_x_y_ranges(from..=until, Rangef::point(middle).expand(height / 2.0))
    };
    painter.rect_filled(stretch(track.min, track.max, 5.0), 2.5, colors.line);
    painter.rect_filled(stretch(track.min, at, 5.0), 2.5, colors.accent);
    for band in &run.story.bands {
        let x = position_of(band.from, track, run);
        painter.rect_filled(stretch(x - 1.0, x + 1.0, 11.0), 1.0, crate::theme::BELIEF);
    }
    painter.circle_filled(pos2(at, middle), 7.0, colors.accent);
    let time = format!("{} / {}", format::clock(view.instant), format::clock(run.chronicle.end()));
    painter.text(
        pos2(track.max + 14.0, middle),
        Align2::LEFT_CENTER,
        time,
        regular(Size::Small),
        colors.weak,
    );

    let corner = Rect::from_center_size(pos2(area.right() - 24.0, middle), vec2(48.0, 20.0));
    let mut corner = super::card::region(ui, corner, "speed");
    let menu = corner.menu_button(format!("{}×", view.player.speed), |ui| {
        for speed in SPEEDS {
            if ui
                .selectable_label(view.player.speed == speed, format!("{speed}× real time"))
                .clicked()
            {
                commands.push(Command::PlaySpeed(speed));
            }
        }
    });
    menu.response.widget_info(|| WidgetInfo::labeled(Role::Button, true, "Speed of playback"));
}

fn play_button(ui: &Ui, center: Pos2, plays: bool, commands: &mut Vec<Command>) {
    let rect = Rect::from_center_size(center, Vec2::splat(HEIGHT));
    let button = ui.interact(rect, ui.make_persistent_id("play"), Sense::click());
    button.widget_info(|| {
        WidgetInfo::labeled(Role::Button, true, if plays { "Pause" } else { "Play" })
    });
    keys::frame(ui, &button);
    let color = if button.hovered() { Colors::of(ui).accent } else { Colors::of(ui).text };
    if plays {
        for side in [-4.0, 4.0] {
            ui.painter().rect_filled(
                Rect::from_center_size(center + vec2(side, 0.0), vec2(4.5, 15.0)),
                1.0,
                color,
            );
        }
    } else {
        let corners = [vec2(-6.0, -8.0), vec2(8.0, 0.0), vec2(-6.0, 8.0)].map(|way| center + way);
        ui.painter().add(Shape::convex_polygon(corners.to_vec(), color, Stroke::NONE));
    }
    if button.clicked() {
        commands.push(Command::Play(!plays));
    }
}
