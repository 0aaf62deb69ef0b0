//! The timeline of a run: swim lanes with faults, states, beliefs and actions, and the incidents
//! with their chains of cause.

use egui::{Color32, RichText, ScrollArea, TextEdit, Ui};
use egui_extras::Column;
use hms_inspect::session::{Episode, Link, Step};
use hms_machine::{Instant, NodeId};
use hms_results::export::Sheet;

use super::absence;
use super::words::describe;
use crate::command::Command;
use crate::figures::{NOTHING, SERVED, clock, meaning, meaning_of_time, seconds};
use crate::theme;
use crate::view::lanes::{LOOKS, Lane, Look, Subject};
use crate::view::run::{Push, RunView};
use crate::view::{RunId, View};
use crate::widgets::lanes::{Shown, Window, lanes_ui};
use crate::widgets::legend::{entry, patch};
use crate::widgets::table::{heading, save_table, table, table_menu};

/// State of the panel.
#[derive(Default)]
pub(super) struct TimelinePanel {
    /// The visible part of the selected run.
    seen: Option<(RunId, Window)>,
    /// The incident that was last brought into view.
    brought: Option<usize>,
    /// Only lanes whose name holds this are shown.
    filter: String,
    /// The last chain that was shown, with its run and incident.
    chain: Option<(RunId, usize, Vec<Step>)>,
}

impl TimelinePanel {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let Some(run) = view.run() else {
            return absence(
                ui,
                "No run to show. Run a scenario, or open a results folder (Ctrl+O).",
            );
        };
        let whole = Window { from: 0.0, until: run.length() };
        let window = match self.seen {
            Some((id, window)) if id == run.id => window,
            Some(_) | None => whole,
        };
        let mut window = self.bring(run, view.incident, window);
        ui.horizontal_wrapped(|ui| {
            if ui.button("Whole run").clicked() {
                window = whole;
            }
            for (name, factor) in [("Zoom in", 0.5), ("Zoom out", 2.0)] {
                if ui.button(name).clicked() {
                    window =
                        window.zoomed(factor, (window.from + window.until) / 2.0, run.length());
                }
            }
            super::without_healing_ui(ui, run, view, commands);
            let label = ui.label("Lanes");
            ui.add(TextEdit::singleline(&mut self.filter).desired_width(90.0).hint_text("all"))
                .labelled_by(label.id);
            legend(ui);
        });
        let filter = self.filter.to_lowercase();
        let fits = |lane: &&Lane| filter.is_empty() || lane.name.to_lowercase().contains(&filter);
        let lanes: Vec<&Lane> = run.lanes.iter().filter(fits).collect();
        let episode = view.incident.and_then(|place| run.chronicle.episodes.get(place));
        self.find_chain(run, view.incident);
        let chain = self.chain.as_ref().map_or(&[][..], |(.., steps)| steps);
        let marks: Vec<(u32, f64, Color32)> = chain
            .iter()
            .map(|step| (step.row as u32, step.at.as_secs_f64(), link_color(step.link)))
            .collect();
        let focus = episode.map(|episode| {
            (
                episode.start.as_secs_f64(),
                end_of(episode).map_or(run.length(), |end| end.as_secs_f64()),
            )
        });
        let shown = Shown {
            lanes: &lanes,
            length: run.length(),
            cursor: view.instant.as_secs_f64(),
            chain: &marks,
            focus,
        };
        let height = (ui.available_height() * 0.58).max(120.0);
        let done = ScrollArea::vertical()
            .id_salt("lanes")
            .max_height(height)
            .auto_shrink([false, true])
            .show(ui, |ui| lanes_ui(ui, window, &shown, commands))
            .inner;
        if let Some((lane, at)) = done.clicked {
            commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
            match lanes[lane].subject {
                Subject::Node(node) => commands.push(Command::SelectNode(Some(NodeId(node)))),
                Subject::Agent(agent) => {
                    let home =
                        run.chronicle.places.agents.get(agent as usize).map(|place| place.node);
                    commands.push(Command::SelectNode(home));
                }
                Subject::Fault | Subject::Service(_) | Subject::Whole => {}
            }
        }
        if let Some(at) = done.sought {
            commands.push(Command::Seek(Instant::from_nanos((at * 1e9) as u64)));
        }
        if let Some((lane, at)) = done.hovered {
            let reach = (window.until - window.from) / 200.0;
            let near = lanes[lane].nearest(at, reach).map_or_else(String::new, |(look, row)| {
                let state = if describes(look) {
                    format!("{}: ", theme::look_name(look))
                } else {
                    String::new()
                };
                format!("{state}{}", describe(run, row as usize))
            });
            ui.weak(format!("{}   {:.6} s   {near}", lanes[lane].name, at));
        } else {
            ui.weak(
                "Drag to pan, Ctrl and wheel to zoom, click to look at an instant, \
                double-click for the whole run. By keyboard: arrows, + and -.",
            );
        }
        self.seen = Some((run.id, done.window.unwrap_or(window)));
        ui.separator();
        ui.columns(2, |columns| {
            incidents(&mut columns[0], run, view, commands);
            steps(&mut columns[1], run, episode, chain, commands);
        });
    }

    /// Finds the chain of the selected incident, once.
    fn find_chain(&mut self, run: &RunView, incident: Option<usize>) {
        let wanted = incident.map(|place| (run.id, place));
        if self.chain.as_ref().map(|(id, place, _)| (*id, *place)) != wanted {
            self.chain = incident.and_then(|place| {
                let episode = run.chronicle.episodes.get(place)?;
                Some((run.id, place, run.chains.chain(&run.chronicle, episode)))
            });
        }
    }

    /// The time range that shows a newly selected incident as a whole.
    fn bring(&mut self, run: &RunView, incident: Option<usize>, window: Window) -> Window {
        if incident == self.brought {
            return window;
        }
        self.brought = incident;
        let Some(episode) = incident.and_then(|place| run.chronicle.episodes.get(place)) else {
            return window;
        };
        let from = episode.start.as_secs_f64();
        let until = end_of(episode).map_or(run.length(), |end| end.as_secs_f64());
        let air = ((until - from) * 0.25).max(0.5);
        Window { from: from - air, until: until + air }.moved(0.0, run.length())
    }
}

/// When the last event of an incident happened; none if it did not end.
fn end_of(episode: &Episode) -> Option<Instant> {
    Some(episode.recovered?.max(episode.restored?).max(episode.verified?))
}

/// Whether the name of a look says more than the row of the trace with which it began.
fn describes(look: Look) -> bool {
    matches!(look, Look::Stuck | Look::Slow | Look::Overloaded | Look::Degraded)
}

fn link_color(link: Link) -> Color32 {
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

fn legend(ui: &mut Ui) {
    for look in LOOKS {
        if matches!(look, Look::Lead) {
            continue;
        }
        let color = if look == Look::Proof { theme::look(look) } else { theme::span(look) };
        entry(ui, theme::look_name(look), patch(color));
    }
}

fn incidents(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    let episodes = &run.chronicle.episodes;
    ui.horizontal(|ui| {
        ui.strong(format!("Incidents ({})", episodes.len() + run.pushes.len()));
        commands.extend(
            table_menu(ui, "Save incidents")
                .map(|format| Command::ExportTable(hms_results::Table::Incidents, format)),
        );
    });
    // The figures of the tables, which objectives are made of.
    let time = |value: Option<f64>| value.map_or_else(|| NOTHING.to_owned(), seconds);
    table(ui, "incidents")
        .auto_shrink(false)
        .column(Column::initial(230.0).clip(true).resizable(true))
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
fn steps(
    ui: &mut Ui,
    run: &RunView,
    episode: Option<&Episode>,
    chain: &[Step],
    commands: &mut Vec<Command>,
) {
    let Some(episode) = episode else {
        ui.weak("Choose an incident to see its chain: fault, detection, actions, verification.");
        return;
    };
    ui.horizontal_wrapped(|ui| {
        ui.strong(format!("{}: {}", episode.kind.replace('_', " "), episode.victims));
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
