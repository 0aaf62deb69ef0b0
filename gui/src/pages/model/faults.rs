//! The faults of the model on a timeline, where they are added, moved, stretched and repeated.

use egui::accesskit::Role;
use egui::{
    Align, Align2, CursorIcon, Label, Layout, Rangef, Rect, ScrollArea, Sense, Stroke, Ui,
    UiBuilder, WidgetInfo, pos2, vec2,
};
use hms_machine::{Duration, Instant};
use hms_scenario::model::{self, Start};
use hms_search::time_text;
use hms_sim::faults::ScheduledFault;

use crate::command::Command;
use crate::pages::settings::{fault_entries, start_of_fault};
use crate::theme::{Colors, GAP, Size, regular};
use crate::view::draft::Model;
use crate::view::editing::{Edit, Fault, Retiming};
use crate::widgets::card::{small, tick};
use crate::widgets::keys;
use crate::widgets::scatter::round_up;

const ROW: f32 = 22.0;
/// With more faults, the rows scroll.
const ROWS_MAX: usize = 4;
/// The height of the heading, and of the times below the rows.
const HEADING: f32 = 28.0;
const FOOT: f32 = 15.0;
/// The width of the names, and of the box on the right.
const NAMES: f32 = 180.0;
const BOX: f32 = 96.0;
/// The width of the end of a bar that stretches it, and the least width of a bar.
const HANDLE: f32 = 6.0;
const BAR_MIN: f32 = 5.0;
/// The occurrences of one fault that are drawn.
const BARS_MAX: usize = 200;

/// The height of the card.
pub(super) fn height(model: &Model) -> f32 {
    match model.inputs.stated_scenario().faults.len() {
        0 => 2.0 * GAP + HEADING - 4.0,
        count => 2.0 * GAP + HEADING + ROW * count.min(ROWS_MAX) as f32 + FOOT,
    }
}

/// When a new fault begins.
pub(super) fn start_of_new(model: &Model) -> Instant {
    let third = model.inputs.scenario().run.duration.as_nanos() / 3;
    start_of_fault(model, Instant::from_nanos(third))
}

/// State of the card.
#[derive(Default)]
pub(super) struct Timeline {
    /// The part of a bar that is being dragged, and how far, in points.
    dragged: Option<(egui::Id, f32)>,
}

/// The length of the run on the screen.
#[derive(Clone, Copy)]
struct Scale {
    across: Rangef,
    seconds: f64,
}

impl Scale {
    fn x(self, seconds: f64) -> f32 {
        self.across.min + self.across.span() * (seconds / self.seconds).min(1.0) as f32
    }

    /// The round time in whose multiples bars move.
    fn step(self) -> f64 {
        round_up(self.seconds / 300.0, &[1.0, 5.0]).max(1e-3)
    }

    /// A time after a drag of some points and some presses of an arrow key.
    fn shifted(self, seconds: f64, points: f32, presses: i32) -> f64 {
        let moved = seconds + self.seconds * f64::from(points / self.across.span());
        ((moved / self.step()).round() + f64::from(presses)) * self.step()
    }
}

impl Timeline {
    pub(super) fn ui(&mut self, ui: &mut Ui, model: &Model, commands: &mut Vec<Command>) {
        let faults = &model.inputs.stated_scenario().faults;
        let area = ui.max_rect();
        ui.horizontal(|ui| {
            ui.heading("Faults over time");
            let seed = model.inputs.seed().0;
            ui.label(small(match faults.len() {
                0 if model.faults.is_empty() => "none yet".to_owned(),
                0 => "each seed draws its own".to_owned(),
                _ => format!("as seed {seed} draws them; drag a bar or its end"),
            }));
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                add_menu(ui, model, commands)
            });
        });
        if faults.is_empty() {
            return;
        }

        let across = Rangef::new(area.left() + NAMES, area.right() - BOX - GAP);
        let scale = Scale { across, seconds: model.inputs.scenario().run.duration.as_secs_f64() };
        draw_times(ui, scale, area.bottom() - FOOT + 3.0);

        ui.spacing_mut().item_spacing.y = 0.0;
        ui.spacing_mut().interact_size.y = 18.0;
        let rows = ScrollArea::vertical().max_height(ROW * ROWS_MAX as f32);
        rows.show_rows(ui, ROW, faults.len(), |ui, visible| {
            for index in visible {
                let (_, row) = ui.allocate_space(vec2(ui.available_width(), ROW));
                let builder = UiBuilder::new().id_salt(index).max_rect(row);
                let mut row = ui.new_child(builder.layout(Layout::left_to_right(Align::Center)));
                let retiming = self.row_ui(&mut row, scale, model, &faults[index]);
                commands
                    .extend(retiming.map(|change| Command::Change(Edit::Retime(index, change))));
            }
        });
    }

    fn row_ui(
        &mut self,
        ui: &mut Ui,
        scale: Scale,
        model: &Model,
        rule: &model::Fault,
    ) -> Option<Retiming> {
        let row = ui.max_rect();
        let mut part = |across: Rangef| {
            ui.new_child(UiBuilder::new().max_rect(Rect::from_x_y_ranges(across, row.y_range())))
        };
        let mut name = part(Rangef::new(row.left(), scale.across.min - 8.0));
        let mut switch = part(Rangef::new(scale.across.max + GAP, row.right()));
        name.add(Label::new(&rule.name).truncate().selectable(false));

        let track = Rect::from_x_y_ranges(scale.across, row.y_range().shrink(3.0));
        ui.painter().rect_filled(track, 3.0, Colors::of(ui).ground);
        let occurrences = model.faults.iter().filter(|fault| fault.name == rule.name);
        let mut retiming = None;
        let mut busy = Duration::ZERO;
        for (number, fault) in (1..).zip(occurrences.clone().take(BARS_MAX)) {
            let change = self.bar_ui(ui, scale, track, rule, fault, number);
            retiming = retiming.or(match (change, &rule.start) {
                // Only the gaps grow, and not the faults between them.
                (Some(Retiming::Move { from, to }), Start::Every(_)) if busy < from => {
                    let [from, to] = [from, to].map(|start| start.saturating_sub(busy));
                    Some(Retiming::Move { from, to })
                }
                _ => change,
            });
            busy += fault.end.unwrap_or(fault.start).saturating_since(fault.start);
        }

        let first = occurrences.map(|fault| fault.start).next();
        retiming.or(repeat_ui(&mut switch, model, rule, first))
    }

    /// One occurrence. Arrows to the side move it, and those up and down stretch it.
    fn bar_ui(
        &mut self,
        ui: &Ui,
        scale: Scale,
        track: Rect,
        rule: &model::Fault,
        fault: &ScheduledFault,
        number: usize,
    ) -> Option<Retiming> {
        let start = fault.start.saturating_since(Instant::ZERO);
        let end_of_run = Instant::ZERO + Duration::from_secs_f64(scale.seconds);
        let length = fault.end.unwrap_or(end_of_run).saturating_since(fault.start);
        let place = |start: f64, length: f64| {
            let left = scale.x(start);
            Rect::from_x_y_ranges(
                left..=scale.x(start + length).max(left + BAR_MIN),
                track.y_range(),
            )
        };

        let bar = place(start.as_secs_f64(), length.as_secs_f64());
        let body = ui.interact(bar, ui.make_persistent_id(number), Sense::click_and_drag());
        let label = format!("{}, occurrence {number}", fault.name);
        body.widget_info(|| WidgetInfo::labeled(Role::Button, true, &label));
        let grip = Rect::from_center_size(bar.right_center(), vec2(HANDLE, bar.height()));
        let can_stretch = length > Duration::ZERO;
        let end = ui.interact(
            grip,
            body.id.with("end"),
            if can_stretch { Sense::DRAG } else { Sense::hover() },
        );

        let [right, down] = keys::arrows(ui, &body);
        let [moved, stretched] = [&body, &end].map(|part| self.distance(part));
        let mut new = [start, length].map(Duration::as_secs_f64);
        let moves = moved != 0.0 || right != 0;
        let stretches = can_stretch && (stretched != 0.0 || down != 0);
        if moves {
            let latest = rule.until.unwrap_or(end_of_run).min(end_of_run).as_secs_f64();
            let latest = latest - scale.step();
            new[0] = scale.shifted(new[0], moved, right).min(latest).max(scale.step());
        } else if stretches {
            new[1] = scale.shifted(new[1], stretched, -down).max(scale.step());
        }

        let colors = Colors::of(ui);
        let is_active = body.hovered() || end.hovered() || moves || stretches;
        let color = colors.warn.gamma_multiply(if is_active { 1.0 } else { 0.7 });
        ui.painter().rect_filled(place(new[0], new[1]), 3.0, color);
        keys::frame(ui, &body);

        let [to, longer] = new.map(|seconds| Duration::from_millis((1e3 * seconds).round() as u64));
        let mut help = format!("From {} on, for {}", time_text(new[0]), time_text(new[1]));
        if matches!(rule.kind, model::FaultKind::Crash { .. }) {
            help += ". Then the host has to boot.";
        }
        if body.dragged() || end.dragged() {
            body.show_tooltip_text(&help);
            return None;
        }
        body.on_hover_cursor(CursorIcon::Grab).on_hover_text(help);
        if can_stretch {
            end.on_hover_cursor(CursorIcon::ResizeHorizontal);
        }
        let stretch = stretches.then_some(Retiming::Stretch { from: length, to: longer });
        moves.then_some(Retiming::Move { from: start, to }).or(stretch)
    }

    /// How far a part has been dragged, up to and including the frame in which it is dropped.
    fn distance(&mut self, part: &egui::Response) -> f32 {
        let known = self.dragged.take_if(|(id, _)| *id == part.id).map_or(0.0, |(_, far)| far);
        if !part.dragged() {
            return known;
        }
        let far = part.total_drag_delta().map_or(known, |delta| delta.x);
        self.dragged = Some((part.id, far));
        far
    }
}

/// The box that lets a fault come at random times, or only at the time of its `first` occurrence.
fn repeat_ui(
    ui: &mut Ui,
    model: &Model,
    rule: &model::Fault,
    first: Option<Instant>,
) -> Option<Retiming> {
    let repeats = match rule.start {
        Start::At(_) => false,
        Start::Every(_) => true,
        Start::Trace(_) => return None,
    };
    let response = tick(ui, repeats, "at random");
    let label = format!("At random times: {}", rule.name);
    response.widget_info(|| WidgetInfo::selected(Role::CheckBox, true, repeats, &label));

    let [gap, at] = [None, first]
        .map(|start| start.unwrap_or_else(|| start_of_new(model)).saturating_since(Instant::ZERO));
    let never_ends = rule.duration.is_none() && !rule.kind.is_instantaneous();
    let repeat = Retiming::Repeat { gap, length: never_ends.then(|| Fault::Down.duration()) };
    response.clicked().then_some(if repeats { Retiming::Once(at) } else { repeat })
}

fn add_menu(ui: &mut Ui, model: &Model, commands: &mut Vec<Command>) {
    let at = start_of_new(model);
    ui.menu_button("Add a fault", |ui| {
        fault_entries(ui, &Fault::OF_CLUSTER, "", at, commands);
        ui.separator();
        ScrollArea::vertical().max_height(300.0).show(ui, |ui| {
            for service in &model.inputs.scenario().services {
                ui.menu_button(format!("Of {}", service.name), |ui| {
                    fault_entries(ui, &Fault::OF_SERVICES, &service.name, at, commands);
                });
            }
        });
    });
}

fn draw_times(ui: &Ui, scale: Scale, top: f32) {
    let colors = Colors::of(ui);
    let step = round_up(scale.seconds / 8.0, &[1.0, 2.0, 5.0]);
    for tick in 0..=(scale.seconds / step) as u32 {
        let seconds = step * f64::from(tick);
        let at = pos2(scale.x(seconds), top);
        ui.painter().vline(at.x, top - 4.0..=top, Stroke::new(1.0, colors.quiet));
        let text = time_text(seconds);
        ui.painter().text(at, Align2::CENTER_TOP, text, regular(Size::Small), colors.weak);
    }
}
