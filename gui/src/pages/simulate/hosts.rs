//! The parts of the tab Hosts: a run while it is in progress, and the counts of an instant.

use egui::{ComboBox, Ui};
use hms_inspect::session::{Affected, NodeState, Truth};
use hms_machine::Instant;
use hms_results::plots::{Chart, ChartCurve};
use hms_trial::Requests;

use crate::command::Command;
use crate::figures::clock;
use crate::view::View;
use crate::view::live::Live;
use crate::view::run::RunView;
use crate::widgets::card::{labeled, small, title};
use crate::widgets::chart::series_ui;
use crate::widgets::topology::{Picture, topology_ui};

/// Speeds that are offered for runs: simulated seconds per second.
const SPEEDS: [Option<f64>; 6] = [None, Some(100.0), Some(20.0), Some(5.0), Some(1.0), Some(0.1)];

/// The map of a run in progress, and its requests so far.
pub(super) fn live_ui(
    map: &mut Ui,
    below: &mut Ui,
    live: &Live,
    view: &View,
    commands: &mut Vec<Command>,
) {
    counts_ui(map, &live.truth, &live.affected, live.places.agents.len());
    let picture = Picture {
        topology: &live.topology,
        places: &live.places,
        services: &live.services,
        truth: &live.truth,
        affected: &live.affected,
        schedule: &live.schedule,
        cuts: &live.cuts,
        flights: &live.flights,
        chosen: view.node,
        is_detailed: true,
    };
    commands.extend(
        topology_ui(map, map.available_size(), &picture)
            .map(|node| Command::SelectNode(Some(node))),
    );
    let chart = |_| requests(&live.requests, format!("{} seed {}", live.scenario, live.seed));
    let shown = (below.available_height() - 24.0, None);
    series_ui(below, chart, shown, commands);
}

/// How far a run is, with its controls.
pub(super) fn progress_ui(ui: &mut Ui, live: &Live, view: &View, commands: &mut Vec<Command>) {
    title(
        ui,
        &format!("Run {} of {}", live.run, live.runs),
        &format!("{} of {}", clock(live.now), clock(live.end)),
    );
    ui.scope(|ui| crate::pages::progress_bar(ui, live.share()));
    ui.label(small(format!("{} events, {:.2} million a second", live.events, live.rate / 1e6)));
    ui.horizontal(|ui| {
        if ui.button(if live.paused { "Continue" } else { "Pause" }).clicked() {
            commands.push(Command::Pause(!live.paused));
        }
        if ui.button("Cancel").clicked() {
            commands.push(Command::Cancel);
        }
    });
    speed_ui(ui, view, commands);
}

/// The speed of this run and the next ones.
pub(super) fn speed_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let name = |speed: Option<f64>| {
        speed
            .map_or_else(|| "as fast as possible".to_owned(), |speed| format!("{speed}× real time"))
    };
    let mut chosen = view.speed;
    labeled(ui, "Speed", |ui| {
        let menu = ComboBox::from_id_salt("speed").selected_text(name(chosen));
        menu.show_ui(ui, |ui| {
            SPEEDS.map(|speed| ui.selectable_value(&mut chosen, speed, name(speed)))
        })
        .response
    });
    if chosen != view.speed {
        commands.push(Command::Speed(chosen));
    }
}

/// What is true at the instant, in a row.
pub(super) fn counts_ui(ui: &mut Ui, truth: &Truth, affected: &[Affected], agents: usize) {
    let down = truth.nodes.iter().filter(|state| **state == NodeState::Down).count();
    let figures = [
        (
            format!("hosts down {down}"),
            "Hosts that have crashed, or still boot after the end of their fault.",
        ),
        (
            format!("replicas ready {} of {agents}", truth.agents_ready()),
            "Replicas that accept requests, on any host.",
        ),
        (
            format!("up but unhealthy {}", affected.len()),
            "Hosts and processes that are up and stuck, slow, degraded, overloaded or cut off.",
        ),
        (
            format!("suspicions {}", truth.suspicions.len()),
            "Pairs of nodes of which one suspects the other: the arrows on the map. Of more than \
             400, only some are drawn.",
        ),
        (
            format!("recoveries under way {}", truth.recoveries.len()),
            "Actions of the stack that have not been verified yet.",
        ),
    ];
    ui.horizontal_wrapped(|ui| {
        for (text, help) in figures {
            ui.label(small(text)).on_hover_text(help);
            ui.add_space(6.0);
        }
    });
}

/// Successful and failed requests per second.
fn requests(intervals: &[(Instant, Requests)], subtitle: String) -> Chart {
    let mut from = 0.0;
    let mut curves =
        [("succeeded", Vec::new()), ("failed", Vec::new()), ("fallback response", Vec::new())];
    for (end, requests) in intervals {
        let at = end.as_secs_f64();
        let width = (at - from).max(1e-9);
        let counts = [requests.succeeded, requests.failed, requests.degraded];
        for (curve, count) in curves.iter_mut().zip(counts) {
            curve.1.push([at, count as f64 / width]);
        }
        from = at;
    }
    chart(curves.map(|(name, points)| (name.to_owned(), points)).into(), subtitle)
}

/// The same of a run that has ended, thinned to some `columns`.
pub(super) fn requests_of(run: &RunView, columns: usize) -> Chart {
    let every = run.chronicle.inputs.scenario().run.sample_every.as_secs_f64().max(1e-9);
    let outcomes =
        [("succeeded", "succeeded"), ("failed", "failed"), ("fallback response", "degraded")];
    let curve = |(name, column): (&str, &str)| {
        let points = run.column(column)?.visible(0.0, run.length(), columns);
        Some((name.to_owned(), points.into_iter().map(|[at, count]| [at, count / every]).collect()))
    };
    let chart = chart(outcomes.into_iter().filter_map(curve).collect(), run.label.clone());

    // No figure counts the failures of this time.
    let warmup = run.chronicle.picture.warmup;
    if warmup == 0.0 {
        return chart;
    }
    Chart { bands: vec![(0.0, warmup)], events: vec![(0.0, "warm-up".to_owned())], ..chart }
}

fn chart(curves: Vec<(String, Vec<[f64; 2]>)>, subtitle: String) -> Chart {
    Chart {
        title: "Requests".to_owned(),
        subtitle,
        across: "simulated time (s)".to_owned(),
        up: "requests (1/s)".to_owned(),
        curves: curves
            .into_iter()
            .map(|(name, points)| ChartCurve { name, points, dots: false, ..ChartCurve::default() })
            .collect(),
        ..Chart::default()
    }
}
