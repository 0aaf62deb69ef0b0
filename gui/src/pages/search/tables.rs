//! The tables of a result: the changes, the gains and costs, and further advice.

use egui::accesskit::Role;
use egui::{Align, Label, Layout, Rect, RichText, Sense, Stroke, Ui, UiBuilder, WidgetInfo, vec2};
use hms_search::Pick;
use hms_search::folder::{StoredChange, StoredResult};

use super::section;
use crate::command::Command;
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::optimization::{Advice, Optimization, Outcome, Table};
use crate::view::page::Page;
use crate::widgets::card::{small, tick};
use crate::widgets::keys;

const ROW: f32 = 29.0;

/// The changes with their shares, and links that run the result.
pub(super) fn changes_ui(
    ui: &mut Ui,
    search: &Optimization,
    selected: &mut usize,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let confirmed = search.confirmed();
    ui.horizontal(|ui| {
        let is_rejected = search.result.is_some() && confirmed.is_none();
        ui.heading(if is_rejected { "Tried, and not recommended" } else { "What to change" });
        if confirmed.is_some_and(|result| result.findings.changes.len() > 1) {
            ui.label(small("Select a change, or untick it to measure the rest."));
        }
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            let stacks = search.stacks();
            for (place, stack) in stacks.iter().enumerate().rev() {
                let name = if stacks.len() == 1 { "it" } else { &stack.name };
                if ui.link(format!("Simulate {name}")).clicked() {
                    commands.push(Command::RunWinner(place));
                }
            }
        });
    });
    if let Some(result) = &search.result {
        ui.add_enabled_ui(view.optimizing.is_none(), |ui| rows_ui(ui, result, selected, commands));
    }
}

/// A card for each table of figures.
pub(super) fn figures_ui(ui: &mut Ui, outcome: &Outcome) {
    for table in &outcome.tables {
        section(ui, table.title, |ui| {
            ui.heading(table.title);
            table_ui(ui, table, outcome);
        });
    }
}

/// A card with what has held the search back, and with the notes of the report.
pub(super) fn notes_ui(ui: &mut Ui, result: &StoredResult) {
    let findings = &result.findings;
    let held_back = findings.held_back.iter().map(|held_back| held_back.section());
    let failures = findings.failures.iter().map(|failures| failures.section());
    let obstacles = held_back.chain(failures);
    let obstacles =
        obstacles.map(|(heading, sentences)| format!("{heading}. {}", sentences.join(" ")));
    let notes: Vec<String> = obstacles.chain(findings.notes.iter().cloned()).collect();
    if !notes.is_empty() {
        section(ui, "notes", |ui| {
            ui.heading("Notes");
            notes.into_iter().for_each(|note| _ = ui.label(note));
        });
    }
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

fn rows_ui(ui: &mut Ui, result: &StoredResult, selected: &mut usize, commands: &mut Vec<Command>) {
    let findings = &result.findings;
    let is_confirmed = result.verdict.finding.is_confirmed();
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
    let [mut place, mut setting, mut values, mut share] = row(ui, [0.23, 0.3, 0.31, 0.16]);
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
    let doubt = change.doubt().filter(|_| has_share).unwrap_or_default();
    let evidence = if is_selected { change.evidence.join(" ") } else { doubt.to_owned() };
    if !evidence.is_empty() {
        ui.label(small(evidence).color(Colors::of(ui).text));
        ui.add_space(5.0);
    }
    response.clicked()
}

pub(super) fn advice_ui(ui: &mut Ui, advice: &Advice, view: &View, commands: &mut Vec<Command>) {
    ui.horizontal(|ui| {
        ui.heading(advice.title);
        if advice.point.is_some() && ui.link("Take this answer").clicked() {
            commands.push(Command::Confirm(Pick { point: advice.point, without: Vec::new() }));
        }
    });
    ui.weak(&advice.note);
    for (text, owner) in &advice.findings {
        ui.horizontal_wrapped(|ui| {
            ui.label(text);
            if let Some(owner) = owner
                && view.has_own_search()
                && ui.link(format!("Edit {}", owner.title())).clicked()
            {
                commands.extend([Command::Select(Some(owner.clone())), Command::Go(Page::Model)]);
            }
        });
    }
}

fn table_ui(ui: &mut Ui, table: &Table, outcome: &Outcome) {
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
