//! The fields of a search's method: its algorithm and its operators.

use egui::{Button, Response, Ui, vec2};
use hms_search::{Variant, about_algorithm, algorithms};

use super::card::{labeled, small, tick};

/// The width of a field.
pub const FIELD_WIDTH: f32 = 116.0;
/// The operators, by their keys and names.
pub const OPERATORS: [(&str, &str); 3] =
    [("selection", "Selection"), ("crossover", "Crossover"), ("mutation", "Mutation")];
/// The algorithms that are offered first, each with what sets it apart.
const MAIN: [(&str, &str); 5] = [
    ("guided", "genetic, led by the causes of failures"),
    ("generational", "the classic genetic algorithm"),
    ("nsga2", "genetic, for several objectives"),
    ("cma-es", "for a few numbers"),
    ("random", "the yardstick"),
];
const RATES: [f64; 6] = [0.05, 0.1, 0.25, 0.5, 0.9, 1.0];
const USUAL: &str = "usual";

/// A row with a name, and a menu that shows what is `chosen`.
pub fn menu_ui(ui: &mut Ui, name: &str, chosen: &str, entries: impl FnOnce(&mut Ui)) -> Response {
    labeled(ui, name, |ui| {
        let field = ui.add_sized(vec2(FIELD_WIDTH, 22.0), Button::new(chosen).truncate());
        egui::Popup::menu(&field).show(entries);
        field
    })
}

/// The row of the algorithm, among those that suit so many objectives.
pub fn algorithm_ui(ui: &mut Ui, method: &mut Variant, objectives: usize) {
    let chosen = method.algorithm();
    let mut entry = |ui: &mut Ui, name: &str, note: &str| {
        let button = Button::selectable(name == chosen, name).right_text(small(note));
        if ui.add(button).on_hover_text(about_algorithm(name)).clicked() {
            *method = method.with_algorithm(name);
        }
    };
    menu_ui(ui, "Algorithm", &chosen, |ui| {
        let all = algorithms(objectives);
        MAIN.iter()
            .filter(|(name, _)| all.contains(name))
            .for_each(|(name, note)| entry(ui, name, note));
        ui.menu_button("Others", |ui| {
            let others = all.iter().filter(|name| MAIN.iter().all(|(main, _)| main != *name));
            others.for_each(|name| entry(ui, name, ""));
        });
    });
}

/// The switch that turns HMS's additions to a published algorithm off.
pub fn as_published_ui(ui: &mut Ui, method: &mut Variant) {
    let state = method.is_as_published();
    let is_on = state == Some(true);
    let switch = ui
        .add_enabled(state.is_some(), |ui: &mut Ui| tick(ui, is_on, "As published"))
        .on_hover_text("Without races, prices, polishing and the gate, which HMS adds.")
        .on_disabled_hover_text("This algorithm is HMS's own. Choose another, such as nsga2.");
    if switch.clicked() {
        method.set_as_published(!is_on);
    }
}

/// What a method has under the key of an operator, in a few words.
pub fn operator_text(method: &mut Variant, key: &str) -> String {
    if method.choices(key).is_none() {
        return "none".to_owned();
    }
    let (operator, rate) = fields(method, key);
    let rate = rate
        .and_then(|rate| *rate)
        .map_or_else(String::new, |rate| format!(", {}", rate_text(rate)));
    format!("{}{rate}", operator.as_deref().unwrap_or(USUAL))
}

/// The entries of the menu of an operator, with those of its rate.
pub fn operator_ui(ui: &mut Ui, method: &mut Variant, key: &str) {
    let Some(choices) = method.choices(key) else {
        ui.weak(format!("{} has no {key}.", method.algorithm()));
        return;
    };
    let takes_rate = method.choices(&format!("{key}_rate")).is_some();
    let (operator, rate) = fields(method, key);

    ui.selectable_value(operator, None, USUAL);
    for (name, about) in choices {
        ui.selectable_value(operator, Some(name.to_owned()), name).on_hover_text(about);
    }

    let Some(rate) = rate else { return };
    if !takes_rate || matches!(operator.as_deref(), Some("none" | "heavy-tailed")) {
        *rate = None;
        return;
    }
    ui.separator();
    ui.label(small(if key == "mutation" { "Share of the genes" } else { "Share of the children" }));
    ui.horizontal(|ui| {
        ui.selectable_value(rate, None, "its own");
        RATES
            .into_iter()
            .for_each(|share| _ = ui.selectable_value(rate, Some(share), rate_text(share)));
    });
}

fn rate_text(rate: f64) -> String {
    format!("{:.0} %", 100.0 * rate)
}

fn fields<'a>(
    method: &'a mut Variant,
    key: &str,
) -> (&'a mut Option<String>, Option<&'a mut Option<f64>>) {
    match key {
        "crossover" => (&mut method.crossover, Some(&mut method.crossover_rate)),
        "mutation" => (&mut method.mutation, Some(&mut method.mutation_rate)),
        _ => (&mut method.selection, None),
    }
}
