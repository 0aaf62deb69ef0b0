//! The list of all searches, system by system, and then of the sweeps and the runs.

use egui::accesskit::Role;
use egui::{Align, Label, Layout, RichText, ScrollArea, TextEdit, Ui, WidgetInfo, vec2};
use hms_lab::folders::FolderKind;
use hms_search::listing::State;

use crate::command::{Command, ResultsAction as Action};
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::recent::Source;
use crate::view::results::Row;
use crate::widgets::card::{absence, note, region, small, tick_in};
use crate::widgets::curves::color_at;

const ROW_HEIGHT: f32 = 46.0;
const HEADING_HEIGHT: f32 = 26.0;

pub(super) fn ui(ui: &mut Ui, filter: &mut String, view: &View, commands: &mut Vec<Command>) {
    let results = &view.results;
    let field = TextEdit::singleline(filter).hint_text("Find by system, method, date or folder");
    let field = ui.add(field.desired_width(f32::INFINITY).margin(vec2(9.0, 4.0)));
    field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "Find a search"));
    ui.horizontal(|ui| note(ui, "searches, and the median change on held-out seeds"));

    let words = filter.to_lowercase();
    let rows = Vec::from_iter(results.rows.iter().filter(|row| row.has(&words)));
    let mut others = others(view);
    others.retain(|other| {
        let text = format!("{} {} {}", other.heading, other.name, other.note).to_lowercase();
        words.split_whitespace().all(|word| text.contains(word))
    });
    if rows.is_empty() && others.is_empty() && !words.is_empty() {
        absence(ui, "No result has these words.");
    }
    ui.spacing_mut().item_spacing.y = 0.0;
    ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
        let width = ui.available_width() - 8.0;
        for of_system in rows.chunk_by(|first, second| first.system == second.system) {
            heading_ui(ui, width, &of_system[0].system);
            for row in of_system {
                // The keyboard must find a neighbour that is just out of view.
                let (_, place) = ui.allocate_space(vec2(width, ROW_HEIGHT));
                if ui.is_rect_visible(place.expand(2.0 * ROW_HEIGHT)) {
                    row_ui(&mut region(ui, place, &row.key), row, view, commands);
                }
            }
        }

        for of_kind in others.chunk_by(|first, second| first.heading == second.heading) {
            heading_ui(ui, width, of_kind[0].heading);
            for other in of_kind {
                let (id, place) = ui.allocate_space(vec2(width, HEADING_HEIGHT));
                if ui.is_rect_visible(place.expand(2.0 * ROW_HEIGHT)) {
                    region(ui, place, &format!("{id:?}")).horizontal(|ui| {
                        ui.style_mut().wrap_mode = Some(egui::TextWrapMode::Truncate);
                        let name = ui.link(&other.name);
                        if name.gained_focus() {
                            name.scroll_to_me(None);
                        }
                        commands.extend(name.clicked().then(|| other.command.clone()));
                        note(ui, &other.note);
                    });
                }
            }
        }
    });
}

/// A sweep or a run.
struct Other {
    heading: &'static str,
    name: String,
    note: String,
    command: Command,
}

/// The sweeps and then the runs: the recent ones, and the rest of the results folder.
fn others(view: &View) -> Vec<Other> {
    let heading = |is_sweep: bool| if is_sweep { "Sweeps" } else { "Runs" };
    let mut all = Vec::new();
    for (place, recent) in view.recent.iter().enumerate() {
        let is_search = recent.title.is_empty()
            || matches!(&recent.source, Source::Folder(folder) if view.results.listed.contains_key(folder));
        all.extend((!is_search).then(|| Other {
            heading: heading(recent.is_sweep()),
            name: recent.title.clone(),
            note: if recent.is_sweep() { String::new() } else { recent.figures.clone() },
            command: Command::RunAgain(place),
        }));
    }
    for (folder, kind) in &view.folders {
        let source = Source::Folder(folder.clone());
        all.extend(view.recent.iter().all(|recent| recent.source != source).then(|| Other {
            heading: heading(*kind == FolderKind::Sweep),
            name: folder.file_name().unwrap_or_default().display().to_string(),
            note: String::new(),
            command: Command::Open(folder.clone()),
        }));
    }
    all.sort_by_key(|other| other.heading != heading(true));
    all
}

fn heading_ui(ui: &mut Ui, width: f32, text: &str) {
    let (_, place) = ui.allocate_space(vec2(width, HEADING_HEIGHT));
    if ui.is_rect_visible(place) {
        let name = RichText::new(text).font(bold(Size::Body));
        region(ui, place.with_min_y(place.top() + 5.0), text).add(Label::new(name).truncate());
    }
}

fn row_ui(ui: &mut Ui, row: &Row, view: &View, commands: &mut Vec<Command>) {
    let results = &view.results;
    let colors = Colors::of(ui);
    let newest = &row.searches[0];
    let is_damaged = matches!(newest.state, State::Damaged(_));
    let color = results
        .ticked
        .iter()
        .find(|(key, _)| *key == row.key)
        .map(|(_, place)| color_at(colors, *place));
    let described = format!("{}, {}, {}", row.system, row.name, row.note);

    ui.spacing_mut().interact_size = vec2(0.0, 20.0);
    ui.style_mut().wrap_mode = Some(egui::TextWrapMode::Truncate);
    ui.horizontal(|ui| {
        let can_tick = !is_damaged && !matches!(newest.state, State::Comparison { .. });
        let tick = ui.add_visible(can_tick, |ui: &mut Ui| tick_in(ui, color, ""));
        tick.widget_info(|| {
            WidgetInfo::selected(Role::CheckBox, can_tick, color.is_some(), &described)
        });
        if tick.gained_focus() {
            tick.scroll_to_me(None);
        }
        if tick.clicked() {
            commands.push(Command::Results(Action::Tick(row.key.clone(), color.is_none())));
        }

        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            let unfinished = &row.unfinished;
            if unfinished.is_empty() || results.running.is_some() || view.optimizing.is_some() {
                let color = if is_damaged { colors.warn } else { colors.text };
                ui.label(RichText::new(&row.gain).font(bold(Size::Body)).color(color));
            } else if ui.link("continue").clicked() {
                commands.push(Command::Results(Action::Continue(unfinished.clone())));
            }
            if row.searches.len() > 1 {
                ui.weak(format!("{} ×", row.searches.len()));
            }

            ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
                let name =
                    ui.link(&row.name).on_hover_text(format!("Open {}", newest.folder.display()));
                name.widget_info(|| {
                    WidgetInfo::labeled(Role::Link, true, format!("Open {described}"))
                });
                if name.clicked() {
                    commands.push(Command::Results(Action::Open {
                        folder: newest.folder.clone(),
                        evolution: false,
                    }));
                }
            });
        });
    });
    ui.horizontal(|ui| {
        ui.spacing_mut().interact_size.y = 14.0;
        ui.add_space(30.0);
        ui.label(small(&row.note));
    });
}
