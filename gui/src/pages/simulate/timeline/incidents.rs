//! The incidents of a run, and the chain of one from its fault to the verified recovery.

use egui::{Color32, RichText, ScrollArea, Ui};
use egui_extras::Column;
use hms_inspect::session::{Episode, Link, Step};
use hms_results::export::Sheet;

use crate::command::Command;
use crate::figures::{NOTHING, SERVED, clock, meaning, meaning_of_time, seconds};
use crate::pages::simulate::words::describe;
use crate::theme;
use crate::view::View;
use crate::view::run::{Push, RunView};
use crate::widgets::card::absence;
use crate::widgets::table::{heading, save_table, table};

/// The table of incidents and pushes. A click selects one.
pub(super) fn incidents_ui(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let episodes = &run.chronicle.episodes;
    // The figures of the tables, which objectives are made of.
    let time = |value: Option<f64>| value.map_or_else(|| NOTHING.to_owned(), seconds);
    table(ui, "incidents")
        .auto_shrink(false)
        .column(Column::initial(200.0).clip(true).resizable(true))
        .columns(Column::initial(62.0).clip(true), 3)
        .column(Column::remainder().clip(true))
        .header(18.0, |mut header| {
            let headings = [
                ("fault", "name"),
                ("at", "start_ns"),
                ("detected", "detection_s"),
                ("restored", "restore_s"),
                ("done", "rungs"),
            ];
            for (title, column) in headings {
                let help = if column.ends_with("_s") {
                    meaning_of_time(column)
                } else {
                    meaning(column).to_owned()
                };
                header.col(|ui| heading(ui, title, &help));
            }
        })
        .body(|body| {
            body.rows(18.0, episodes.len() + run.pushes.len(), |mut row| {
                let place = row.index();
                let Some(episode) = episodes.get(place) else {
                    return push_row(&mut row, &run.pushes[place - episodes.len()], commands);
                };
                let chosen = view.incident == Some(place);
                row.set_selected(chosen);
                row.col(|ui| {
                    let name = if episode.name.is_empty() {
                        episode.kind.replace('_', " ")
                    } else {
                        episode.name.clone()
                    };
                    if ui
                        .selectable_label(chosen, name)
                        .on_hover_text(format!(
                            "{}, {}",
                            episode.kind.replace('_', " "),
                            episode.victims
                        ))
                        .clicked()
                    {
                        commands.push(Command::SelectIncident((!chosen).then_some(place)));
                    }
                });
                let texts = [
                    clock(episode.start),
                    time(episode.time_to_detect),
                    if episode.is_censored {
                        "never".to_owned()
                    } else {
                        time(episode.restore_seconds.or(episode.outage_seconds))
                    },
                    episode.rungs.clone().unwrap_or_else(|| NOTHING.to_owned()),
                ];
                for text in texts {
                    row.col(|ui| {
                        ui.label(text);
                    });
                }
            });
        });
}

/// A push among the incidents. It counts as detected when it is refused or rolled back.
fn push_row(row: &mut egui_extras::TableRow<'_, '_>, push: &Push, commands: &mut Vec<Command>) {
    row.col(|ui| {
        if ui.selectable_label(false, format!("push: {}", push.name)).clicked() {
            commands.extend([Command::SelectIncident(None), Command::Seek(push.start)]);
        }
    });
    let caught = push.caught.map(|at| seconds(at.saturating_since(push.start).as_secs_f64()));
    let end = push.end.map_or("not ended", |(_, how)| how);
    for text in [&clock(push.start), caught.as_deref().unwrap_or(NOTHING), NOTHING, end] {
        row.col(|ui| {
            ui.label(text);
        });
    }
}

fn chain_sheet(run: &RunView, episode: &Episode, chain: &[Step]) -> Sheet {
    let after = |step: &Step| step.at.saturating_since(episode.start).as_secs_f64();
    Sheet::new(format!("chain {}", episode.name))
        .numbers("after (s)", chain.iter().map(|step| Some(after(step))))
        .texts("step", chain.iter().map(|step| Some(link_name(step.link))))
        .texts("what", chain.iter().map(|step| Some(describe(run, step.row))))
}

/// The chain of the selected incident. A click on a step selects its instant.
pub(super) fn chain_ui(
    ui: &mut Ui,
    run: &RunView,
    episode: Option<&Episode>,
    chain: &[Step],
    commands: &mut Vec<Command>,
) {
    let Some(episode) = episode else {
        return absence(
            ui,
            "Choose an incident to follow it from the fault to the verified recovery.",
        );
    };
    ui.horizontal_wrapped(|ui| {
        ui.heading(format!("{}: {}", episode.kind.replace('_', " "), episode.victims));
        save_table(ui, "Save chain", commands, || chain_sheet(run, episode, chain));
    });
    ScrollArea::vertical().id_salt("steps").auto_shrink(false).show(ui, |ui| {
        if let Some(time) =
            episode.restore_seconds.filter(|time| *time > 0.0 && !episode.is_censored)
        {
            ui.weak(format!("Restored after {}. {SERVED}", seconds(time)));
        }
        for step in chain {
            let after = seconds(step.at.saturating_since(episode.start).as_secs_f64());
            let text = format!("+{after}  {}: {}", link_name(step.link), describe(run, step.row));
            if ui
                .add(egui::Button::selectable(
                    false,
                    RichText::new(text).color(theme::text(ui.visuals(), link_color(step.link))),
                ))
                .clicked()
            {
                commands.push(Command::Seek(step.at));
            }
        }
    });
}

/// The colour of a step, in the chain and in the lanes.
pub(super) fn link_color(link: Link) -> Color32 {
    match link {
        Link::Fault | Link::Failed => theme::BAD,
        Link::Notice => theme::BELIEF,
        Link::Action => theme::ACTION,
        Link::Verified | Link::Served => theme::GOOD,
        Link::End => theme::STILL,
    }
}

fn link_name(link: Link) -> &'static str {
    match link {
        Link::Fault => "fault",
        Link::Notice => "detection",
        Link::Action => "action",
        Link::Verified => "verified",
        Link::Failed => "did not help",
        Link::Served => "replica works",
        Link::End => "fault ends",
    }
}
