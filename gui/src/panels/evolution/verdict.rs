//! The verdict of a finished search: the winner beside the default and the presets, what each
//! change gained, and what to do with it.

use egui::Ui;
use egui_extras::Column;
use hms_lab::comparison::differing;
use hms_machine::format::counted;
use hms_results::export::Sheet;
use hms_search::RECOMMENDED;
use hms_search::report::summary::{AblationRow, Changed, Gain, Rated, Summary};

use super::height;
use crate::command::Command;
use crate::figures::{NOTHING, meaning, with_unit};
use crate::theme;
use crate::view::View;
use crate::view::form::with_measure;
use crate::view::search::{Search, Winner};
use crate::widgets::marked::marked;
use crate::widgets::table::{heading, save_table, table};

/// Height of a table, as a share of the window.
const TABLE: f32 = 0.22;
/// Width of a column with gains: `12 % better (10 to 14 %, not significant)`.
const GAIN: f32 = 290.0;

/// Draws the verdict, or how far the search has come.
pub(super) fn verdict(ui: &mut Ui, search: &Search, view: &View, commands: &mut Vec<Command>) {
    if !search.is_finished() {
        if view.evolving.as_ref().is_none_or(|evolving| evolving.folder != search.folder) {
            let last = search
                .generations
                .number("generation")
                .and_then(|numbers| numbers.last())
                .copied()
                .unwrap_or(0.0);
            let planned =
                search.planned.map_or_else(String::new, |planned| format!(" of {planned}"));
            ui.label(format!(
                "This search has not ended: generation {last}{planned} is complete. Open its \
                 campaign and press Resume to continue."
            ));
        }
        return;
    }
    ui.heading("Verdict");
    match &search.summary {
        Some(summary) => {
            for warning in summary.recommended.iter().flat_map(|advice| &advice.warnings) {
                marked(ui, theme::BAD, format!("Warning: {warning}"));
            }
            for line in lines(summary) {
                ui.label(line);
            }
            if let Some(advice) = &summary.recommended {
                ui.strong(format!(
                    "Recommended: {}, since {}.",
                    advice.name,
                    advice.reason.trim_end_matches('.')
                ));
            }
        }
        None => {
            ui.label(
                "The folder of this search has no verdict.json, and no report.md with a verdict.",
            );
        }
    }
    buttons(ui, search, view, commands);
    let Some(summary) = &search.summary else { return };
    contenders(ui, summary, commands);
    changes(ui, search, summary, commands);
}

/// The winner against the baseline, and against the best preset if the baseline is the default: a
/// sentence for each objective.
fn lines(summary: &Summary) -> Vec<String> {
    let Some(winner) = summary.contenders.first().filter(|_| summary.chosen > 0) else {
        return vec![
            "Nothing was chosen: no finalist could be measured on every validation seed."
                .to_owned(),
        ];
    };
    let line = |(place, objective): (usize, &hms_search::report::summary::Measure)| {
        let value = |one: &Rated| {
            one.values
                .get(place)
                .copied()
                .flatten()
                .map_or_else(|| NOTHING.to_owned(), |value| with_unit(value, &objective.unit))
        };
        let against =
            |other: &Rated, title: &str| match other.winner_gains.get(place).copied().flatten() {
                Some(gain) if is_nothing(gain) => {
                    format!("is as good as {title} ({})", value(other))
                }
                Some(gain) => format!("is {} than {title} ({})", in_words(gain), value(other)),
                None => format!("cannot be compared with {title} ({})", value(other)),
            };
        let baseline = summary.baseline_place().map(|place| &summary.contenders[place]);
        let is_own = baseline.is_some_and(|baseline| baseline.name != hms_study::presets::DEFAULT);
        let baseline = baseline.map(|baseline| {
            against(baseline, if is_own { "your settings" } else { "the default" })
        });
        let preset = summary
            .best_presets
            .get(place)
            .copied()
            .flatten()
            .and_then(|place| summary.contenders.get(place));
        let preset = preset
            .filter(|_| !is_own)
            .map(|preset| against(preset, &format!("the best preset, {}", preset.name)));
        let others: Vec<String> = baseline.into_iter().chain(preset).collect();
        format!(
            "{}: {} with the winner, which {}.",
            objective.name,
            value(winner),
            others.join(" and ")
        )
    };
    let mut lines: Vec<String> = summary.objectives.iter().enumerate().map(line).collect();
    lines.push(format!("Measured on {} seeds that the search never used.", summary.seeds));
    lines
}

/// Whether a gain and both ends of its interval would be written as 0 %.
fn is_nothing(gain: Gain) -> bool {
    !gain.shown && [gain.share, gain.low, gain.high].iter().all(|share| share.abs() < 0.005)
}

/// `31 % better (28 to 34 %)`, as a share of the loss.
fn in_words(gain: Gain) -> String {
    let Gain { share, low, high, shown } = gain;
    // Adding zero takes the sign off a rounded one.
    let percent = |share: f64| format!("{:.0}", (100.0 * share).round() + 0.0);
    let (size, ends, word) = if share >= 0.0 {
        (share, (low, high), "better")
    } else {
        (-share, (-high, -low), "worse")
    };
    let doubt = if shown { "" } else { ", not significant" };
    format!("{} % {word} ({} to {} %{doubt})", percent(size), percent(ends.0), percent(ends.1))
}

/// What can be done with the winner, and with the recommended configuration if that is another one.
fn buttons(ui: &mut Ui, search: &Search, view: &View, commands: &mut Vec<Command>) {
    let Some(winner) = search.winners.first() else { return };
    let recommended =
        search.winners.iter().find(|one| one.name == RECOMMENDED && one.stack != winner.stack);
    ui.horizontal_wrapped(|ui| {
        for (one, title) in std::iter::once((winner, "winner"))
            .chain(recommended.map(|one| (one, "recommended stack")))
        {
            actions(ui, one, title, view, commands);
        }
    });
    if let Some(summary) = &search.summary
        && let Some(inputs) = &view.drafts.inputs
        && !summary.scenarios.contains(&inputs.scenario().name)
    {
        ui.weak(format!(
            "The drafted scenario is {}; the search was about {}.",
            inputs.scenario().name,
            summary.scenarios.join(", ")
        ));
    }
}

fn actions(ui: &mut Ui, winner: &Winner, title: &str, view: &View, commands: &mut Vec<Command>) {
    let run = egui::Button::new(format!("Run the {title}"));
    let able = winner.stack.is_some() && view.drafts.is_ready() && view.live.is_none();
    let run = ui
        .add_enabled(able, run)
        .on_hover_text("Runs the drafted scenario with it. The drafted stack stays as it is.");
    if let Some(stack) = winner.stack.clone().filter(|_| run.clicked()) {
        commands.push(Command::RunStack(Box::new(stack)));
    }
    if winner.stack.is_none() {
        ui.weak("This version of hms does not accept its stack.");
    }
    if ui
        .button(format!("Save the {title}"))
        .on_hover_text("As a stack file, for `hms run --stack`.")
        .clicked()
    {
        commands.push(Command::SaveStack {
            name: format!("{}.toml", winner.name),
            text: winner.text.clone(),
        });
    }
}

/// Every configuration that was measured on held-out seeds: the choices, then the others, the best
/// first.
fn contenders(ui: &mut Ui, summary: &Summary, commands: &mut Vec<Command>) {
    let mut rows: Vec<&Rated> = summary.contenders.iter().collect();
    // The winner's gain orders them in the direction of the objective.
    let gain = |one: &Rated| {
        one.winner_gains.first().copied().flatten().map_or(f64::INFINITY, |gain| gain.share)
    };
    rows[summary.chosen.min(summary.contenders.len())..]
        .sort_by(|one, other| gain(one).total_cmp(&gain(other)));
    ui.horizontal_wrapped(|ui| {
        ui.strong("On held-out seeds");
        save_table(ui, "Save verdict", commands, || {
            let mut sheet = Sheet::new("verdict")
                .texts("configuration", rows.iter().map(|one| Some(one.name.clone())));
            for (place, objective) in summary.objectives.iter().enumerate() {
                let gain = |one: &Rated| one.winner_gains.get(place).copied().flatten();
                let values = rows.iter().map(|one| one.values.get(place).copied().flatten());
                sheet = sheet
                    .numbers(objective.name.clone(), values)
                    .numbers(
                        format!("{}: winner is better by", objective.name),
                        rows.iter().map(|one| Some(gain(one)?.share)),
                    )
                    .numbers(
                        format!("{}: low", objective.name),
                        rows.iter().map(|one| Some(gain(one)?.low)),
                    )
                    .numbers(
                        format!("{}: high", objective.name),
                        rows.iter().map(|one| Some(gain(one)?.high)),
                    );
            }
            sheet
        });
    });
    let height = height(ui, TABLE);
    egui::ScrollArea::horizontal().id_salt("contenders across").show(ui, |ui| {
        let column = |width: f32| Column::initial(width).clip(true).resizable(true);
        let mut table = table(ui, "contenders").max_scroll_height(height).column(column(130.0));
        for _ in &summary.objectives {
            table = table.column(column(100.0)).column(column(GAIN));
        }
        table
            .header(20.0, |mut header| {
                let configurations = "The choices of the search, the default, the baseline if it \
                    is another one, the presets.";
                header.col(|ui| heading(ui, "configuration", configurations));
                for objective in &summary.objectives {
                    let gains = "By what share the loss of the winner is lower than that of this \
                         configuration, with its 95 % interval.";
                    header.col(|ui| heading(ui, &objective.name, meaning(&objective.name)));
                    header.col(|ui| heading(ui, "the winner is", gains));
                }
            })
            .body(|body| {
                body.rows(18.0, rows.len(), |mut line| {
                    let one = rows[line.index()];
                    line.col(|ui| {
                        let label = ui.label(&one.name);
                        if !one.missed.is_empty() {
                            label.on_hover_text(one.missed.join("\n"));
                            ui.weak("misses constraints");
                        }
                    });
                    for (place, objective) in summary.objectives.iter().enumerate() {
                        line.col(|ui| {
                            let value = one.values.get(place).copied().flatten();
                            ui.label(value.map_or_else(
                                || "failed".to_owned(),
                                |value| with_unit(value, &objective.unit),
                            ));
                        });
                        line.col(|ui| gain_ui(ui, one.winner_gains.get(place).copied().flatten()));
                    }
                });
            });
    });
}

/// What each change on the way from the baseline to the winner has gained.
fn changes(ui: &mut Ui, search: &Search, summary: &Summary, commands: &mut Vec<Command>) {
    if summary.changes.is_empty() {
        ui.weak(without_ablation(search));
        return;
    }
    ui.horizontal_wrapped(|ui| {
        ui.strong("What each change gained").on_hover_text(
            "From the baseline to the winner, one \
            parameter after the other, on the same held-out seeds. The gains add up to the whole.",
        );
        save_table(ui, "Save gains", commands, || {
            let all = || summary.changes.iter();
            let mut sheet =
                Sheet::new("gains").texts("change", all().map(|change| Some(title(change))));
            for (place, objective) in summary.objectives.iter().enumerate() {
                let gain = move |change: &AblationRow| change.gains.get(place).copied().flatten();
                sheet = sheet
                    .numbers(objective.name.clone(), all().map(|change| Some(gain(change)?.share)))
                    .numbers(
                        format!("{}: low", objective.name),
                        all().map(|change| Some(gain(change)?.low)),
                    )
                    .numbers(
                        format!("{}: high", objective.name),
                        all().map(|change| Some(gain(change)?.high)),
                    );
            }
            sheet
        });
    });
    let height = height(ui, TABLE);
    egui::ScrollArea::horizontal().id_salt("gains across").show(ui, |ui| {
        table(ui, "gains")
            .max_scroll_height(height)
            .column(Column::initial(340.0).clip(true).resizable(true))
            .columns(Column::initial(GAIN).clip(true).resizable(true), summary.objectives.len())
            .header(20.0, |mut header| {
                header.col(|ui| {
                    heading(
                        ui,
                        "change",
                        "The parameter, its value in the baseline, and that in the winner.",
                    )
                });
                for objective in &summary.objectives {
                    let gains = "The share of the baseline's loss that the change removes, with \
                        its 95 % interval.";
                    header.col(|ui| {
                        heading(
                            ui,
                            &objective.name,
                            &format!("{gains} {}", meaning(&objective.name)),
                        )
                    });
                }
            })
            .body(|body| {
                body.rows(18.0, summary.changes.len(), |mut line| {
                    let change = &summary.changes[line.index()];
                    line.col(|ui| {
                        let all: Vec<String> = change.parameters.iter().map(changed).collect();
                        ui.label(title(change)).on_hover_text(all.join("\n"));
                    });
                    for place in 0..summary.objectives.len() {
                        line.col(|ui| gain_ui(ui, change.gains.get(place).copied().flatten()));
                    }
                });
            });
    });
}

/// How the winner differs from the baseline, if no ablation has measured its changes.
fn without_ablation(search: &Search) -> String {
    let winner = search.winners.first().and_then(|winner| winner.stack.as_ref());
    let unmeasured = "No ablation has measured what each change gains.";
    match search.base.as_ref().zip(winner).map(|(base, winner)| differing(base, winner).len()) {
        Some(0) => "The winner has the parameters of the baseline.".to_owned(),
        Some(count) => format!(
            "The winner differs from the baseline in {}. {unmeasured}",
            counted(count, "parameter")
        ),
        None => unmeasured.to_owned(),
    }
}

/// A single change by its parameter, several by their number.
fn title(change: &AblationRow) -> String {
    match change.parameters.as_slice() {
        [one] => changed(one),
        several => format!("{} other parameters", several.len()),
    }
}

/// `health.window: 200 to 100 heartbeats`.
fn changed(one: &Changed) -> String {
    format!("{}: {} to {}", one.name, one.from, with_measure(&one.name, &one.to))
}

fn gain_ui(ui: &mut Ui, gain: Option<Gain>) {
    match gain {
        Some(gain) if is_nothing(gain) => ui.weak("as good"),
        Some(gain) if gain.shown && gain.share >= 0.0 => marked(ui, theme::GOOD, in_words(gain)),
        Some(gain) if gain.shown => marked(ui, theme::BAD, in_words(gain)),
        Some(gain) => ui.weak(in_words(gain)),
        None => ui.weak(NOTHING),
    };
}

#[cfg(test)]
mod tests {
    use hms_search::report::summary::Measure;

    use super::*;

    fn rated(name: &str, value: f64, gain: Option<f64>) -> Rated {
        let gain = gain.map(|share| Gain {
            share,
            low: share - 0.05,
            high: share + 0.05,
            shown: share.abs() > 0.05,
        });
        Rated {
            name: name.to_owned(),
            values: vec![Some(value)],
            missed: Vec::new(),
            winner_gains: gain.map(Some).into_iter().collect(),
        }
    }

    #[test]
    fn the_verdict_says_winner_default_and_best_preset_with_their_intervals() {
        let contenders = vec![
            rated("knee", 0.006, None),
            rated("default", 0.012, Some(0.5)),
            rated("envoy", 0.0062, Some(0.03)),
        ];
        let objectives = vec![Measure { name: "client_loss".to_owned(), unit: "ratio".to_owned() }];
        let mut summary = Summary {
            seeds: 20,
            objectives,
            contenders,
            chosen: 1,
            best_presets: vec![Some(2)],
            ..Summary::default()
        };
        assert_eq!(
            lines(&summary),
            [
                "client_loss: 0.60 % with the winner, which is 50 % better (45 to 55 %) than the \
                 default (1.20 %) and is 3 % better (-2 to 8 %, not significant) than the best \
                 preset, envoy (0.62 %).",
                "Measured on 20 seeds that the search never used."
            ]
        );
        summary.contenders[2].winner_gains = vec![Some(Gain::default())];
        assert!(
            lines(&summary)[0].ends_with("is as good as the best preset, envoy (0.62 %)."),
            "{:?}",
            lines(&summary)
        );
        summary.chosen = 0;
        assert!(lines(&summary)[0].starts_with("Nothing was chosen"));
    }

    #[test]
    fn without_an_ablation_a_winner_that_differs_is_not_called_the_baseline() {
        let mut stack = hms_stack::Configuration::default();
        let search = |stack: &hms_stack::Configuration| {
            let mut search = Search::of(
                Default::default(),
                Default::default(),
                Default::default(),
                Default::default(),
            );
            search.winners.push(Winner {
                name: String::new(),
                text: String::new(),
                stack: Some(stack.clone()),
            });
            search
        };
        assert_eq!(
            without_ablation(&search(&stack)),
            "The winner has the parameters of the baseline."
        );
        stack.health.enabled = false;
        assert!(
            without_ablation(&search(&stack)).contains("differs from the baseline in 1 parameter.")
        );
    }

    #[test]
    fn a_loss_is_not_called_a_gain() {
        let gain = Gain { share: -0.1, low: -0.2, high: -0.05, shown: true };
        assert_eq!(in_words(gain), "10 % worse (5 to 20 %)");
    }
}
