//! The tables of a result: what to change or to try next, the gains and costs, the stress test.

use egui::accesskit::Role;
use egui::{
    Align, Label, Layout, Rect, RichText, ScrollArea, Sense, Stroke, Ui, UiBuilder, WidgetInfo,
    vec2,
};
use hms_search::Pick;
use hms_search::folder::{StoredChange, StoredResult};

use crate::command::Command;
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::optimization::{Advice, Optimization, Outcome, Table};
use crate::view::page::Page;
use crate::widgets::card::{note, small, tab, tick};
use crate::widgets::keys;

const ROW: f32 = 29.0;
/// The height of a line below a change: in the terms of the user's system, or its evidence.
const DETAIL: f32 = 19.0;

/// The height of a card that shows all changes, and the details of the selected one.
pub(super) fn height(search: &Optimization, selected: usize) -> f32 {
    let Some(StoredResult { findings, .. }) = &search.result else { return 0.0 };
    let details = findings
        .changes
        .get(selected)
        .map_or(0, |change| change.native.iter().count() + change.evidence.len().div_ceil(2));
    ROW * (findings.changes.len() + findings.left_out.len()) as f32 + DETAIL * details as f32 + 56.0
}

/// The changes and some tables, as tabs.
pub(super) fn ui(
    ui: &mut Ui,
    front: &mut &'static str,
    selected: &mut usize,
    tables: &[Table],
    view: &View,
    commands: &mut Vec<Command>,
) {
    let Some(search) = &view.optimization else { return };
    let Some(outcome) = &search.outcome else { return };
    let first = if search.confirmed().is_some() { "What to change" } else { "What to try next" };
    let titles = search.result.iter().map(|_| first).chain(tables.iter().map(|table| table.title));
    let titles = titles.chain(outcome.advice.iter().map(|advice| advice.title));
    if titles.clone().all(|title| title != *front) {
        *front = titles.clone().next().unwrap_or_default();
    }
    ui.horizontal(|ui| {
        ui.spacing_mut().button_padding.x = 0.0;
        ui.spacing_mut().item_spacing.x = 20.0;
        for title in titles {
            if tab(ui, title, title == *front).clicked() {
                *front = title;
            }
        }
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            for (place, stack) in outcome.stacks.iter().enumerate().rev() {
                let name = if outcome.stacks.len() == 1 { "it" } else { &stack.name };
                if ui.link(format!("Simulate {name}")).clicked() {
                    commands.push(Command::RunWinner(place));
                }
            }
            let has_choice = search.confirmed().is_some_and(|all| all.findings.changes.len() > 1);
            if has_choice && *front == first {
                note(ui, "select a change for its curve, or untick it to measure the rest");
            }
        });
    });
    ScrollArea::vertical().id_salt(*front).auto_shrink(false).show(ui, |ui| {
        if let Some(table) = tables.iter().find(|table| table.title == *front) {
            table_ui(ui, table, outcome);
        } else if let Some(advice) = outcome.advice.iter().find(|advice| advice.title == *front) {
            advice_ui(ui, advice, commands);
        } else if let Some(result) = &search.result {
            ui.add_enabled_ui(view.optimizing.is_none(), |ui| {
                changes_ui(ui, result, selected, view, commands)
            });
        }
    });
}

/// Adds a row below a line, and returns a `Ui` for each column. `widths` are shares of the row.
fn row<const N: usize>(ui: &mut Ui, widths: [f32; N]) -> [Ui; N] {
    ui.spacing_mut().item_spacing.y = 0.0;
    let (rect, _) = ui.allocate_exact_size(vec2(ui.available_width(), ROW), Sense::hover());
    ui.painter().hline(rect.x_range(), rect.top(), Stroke::new(1.0, Colors::of(ui).line));
    let mut left = rect.left();
    widths.map(|share| {
        let column =
            Rect::from_x_y_ranges(left..=left + share * rect.width() - 8.0, rect.y_range());
        left += share * rect.width();
        ui.new_child(UiBuilder::new().max_rect(column).layout(Layout::left_to_right(Align::Center)))
    })
}

fn changes_ui(
    ui: &mut Ui,
    result: &StoredResult,
    selected: &mut usize,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let findings = &result.findings;
    let is_confirmed = result.verdict.finding.is_confirmed();
    if !is_confirmed && findings.left_out.is_empty() {
        for step in view.optimization.iter().flat_map(|search| &search.next_steps) {
            ui.label(step);
        }
        ui.horizontal(|ui| {
            super::next_steps_ui(ui, view, commands);
        });
    }
    if !is_confirmed && !findings.changes.is_empty() {
        ui.weak("Tried, and not recommended:");
    }
    for (place, change) in findings.changes.iter().chain(&findings.left_out).enumerate() {
        let is_on = place < findings.changes.len();
        let is_last = is_on && findings.changes.len() == 1;
        let rect = Rect::from_min_size(ui.cursor().min, vec2(ui.available_width(), ROW));
        let whole = ui.interact(rect, ui.make_persistent_id(place), Sense::click());
        whole.widget_info(|| {
            WidgetInfo::labeled(Role::Button, true, format!("Select change {}", place + 1))
        });
        if whole.clicked() && is_on {
            *selected = place;
        }
        if place == *selected {
            ui.painter().rect_filled(rect, 4.0, Colors::of(ui).accent_soft);
        }
        keys::frame(ui, &whole);
        if change_ui(ui, change, is_on, is_on && is_confirmed, place == *selected) && !is_last {
            let others = findings.left_out.iter().filter(|other| other.text != change.text);
            let without = others.chain(is_on.then_some(change)).map(|omitted| omitted.text.clone());
            let point = findings.front.iter().find(|point| point.chosen).map(|point| point.point);
            commands.push(Command::Confirm(Pick { point, without: without.collect() }));
        }
    }
    let held_back = findings.held_back.iter().map(|held_back| held_back.section());
    let failures = findings.failures.iter().map(|failures| failures.section());
    for (heading, sentences) in held_back.chain(failures) {
        ui.label(format!("{heading}. {}", sentences.join(" ")));
    }
    for note in &findings.notes {
        ui.add_space(6.0);
        ui.label(small(note));
    }
}

/// Returns whether its box was clicked.
fn change_ui(
    ui: &mut Ui,
    change: &StoredChange,
    is_on: bool,
    has_share: bool,
    is_selected: bool,
) -> bool {
    ui.style_mut().interaction.selectable_labels = false;
    let [mut place, mut setting, mut values, mut share] = row(ui, [0.24, 0.29, 0.24, 0.23]);
    place.add_space(4.0);
    let response = tick(&mut place, is_on, "");
    response.widget_info(|| WidgetInfo::selected(Role::CheckBox, true, is_on, &change.text));
    place.add(Label::new(RichText::new(&change.place).font(bold(Size::Body))).truncate());
    setting.add(Label::new(&change.label).truncate());
    values
        .add(Label::new(format!("{} → {}", change.before, change.after)).truncate())
        .on_hover_text(&change.text);
    if has_share {
        let width = (share.available_width() - 42.0) * change.share as f32;
        let (bar, _) = share.allocate_exact_size(vec2(width.max(0.0), 13.0), Sense::hover());
        share.painter().rect_filled(bar, 3.0, Colors::PRIMARY);
        share.label(small(change.share_text())).on_hover_text("Its share of the gain");
    }
    if is_selected && let Some(native) = &change.native {
        ui.add(Label::new(small(native)).truncate());
        ui.add_space(5.0);
    }
    if is_selected && !change.evidence.is_empty() {
        ui.label(small(change.evidence.join(" ")).color(Colors::of(ui).text));
        ui.add_space(5.0);
    }
    response.clicked()
}

fn advice_ui(ui: &mut Ui, advice: &Advice, commands: &mut Vec<Command>) {
    ui.horizontal(|ui| {
        ui.label(small(advice.note));
        if advice.point.is_some() && ui.link("Take this answer").clicked() {
            commands.push(Command::Confirm(Pick { point: advice.point, without: Vec::new() }));
        }
    });
    for (text, owner) in &advice.findings {
        ui.horizontal_wrapped(|ui| {
            ui.label(text);
            if let Some(owner) = owner
                && ui.link(format!("Edit {}", owner.title())).clicked()
            {
                commands.extend([Command::Select(Some(owner.clone())), Command::Go(Page::Model)]);
            }
        });
    }
}

pub(super) fn table_ui(ui: &mut Ui, table: &Table, outcome: &Outcome) {
    let colors = Colors::of(ui);
    let has_gains = table.lines.iter().any(|line| !line.gain.is_empty());
    let widths = if has_gains { [0.37, 0.31, 0.32] } else { [0.6, 0.37, 0.03] };
    for line in &table.lines {
        let [mut name, mut values, mut gain] = row(ui, widths);
        let color = match line.is_better {
            Some(true) if outcome.is_good => colors.good,
            Some(false) => colors.warn,
            Some(true) | None => colors.text,
        };
        name.add(Label::new(&line.name).truncate());
        let [before, after] = &line.values;
        if !after.is_empty() {
            values.weak(format!("{before}  →"));
            values.add(
                Label::new(RichText::new(after).font(bold(Size::Body)).color(color)).truncate(),
            );
            gain.add(Label::new(small(&line.gain)).truncate());
        }
    }
}
