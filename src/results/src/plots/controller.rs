//! What a controller has seen and done: load, replicas, dimmer and latency on one time axis.

use hms_machine::format::counted;

use super::axes::{Panel, Scale, Tick, TimeAxis, from_zero, numbered_log_ticks};
use super::canvas::{Canvas, Color};
use super::goodput::shade_faults;
use super::run::{ControlledService, Period, Run};
use super::style::{LOADS, Theme};
use super::{Key, MARGIN, RIGHT, WIDTH, draw_heading, draw_legend};

const LEFT: f64 = MARGIN + 66.0;
/// Where the first panel begins, the height of one, and the space between two.
const TOP: f64 = 128.0;
const HEIGHT: f64 = 130.0;
const GAP: f64 = 56.0;

/// A panel with a line for each service.
#[derive(Clone, Copy, PartialEq)]
enum Quantity {
    Load,
    Replicas,
    Dimmer,
    Latency,
}

impl Quantity {
    fn of(self, period: &Period) -> Option<f64> {
        match self {
            Quantity::Load => Some(period.rate),
            Quantity::Replicas => Some(period.replicas),
            Quantity::Dimmer => period.dimmer,
            Quantity::Latency => Some(period.latency).filter(|latency| *latency > 0.0),
        }
    }

    fn title(self) -> &'static str {
        match self {
            Quantity::Load => "calls per second",
            Quantity::Replicas => {
                "replicas: wanted (line), and ready at the end of a period (area)"
            }
            Quantity::Dimmer => "dimmer: share of the optional calls that are made",
            Quantity::Latency => "mean latency (s)",
        }
    }

    fn axis(self, values: impl Iterator<Item = f64>) -> (Scale, Vec<Tick>) {
        let (lowest, highest) = values
            .fold((f64::INFINITY, 0.0_f64), |(low, high), value| (low.min(value), high.max(value)));
        let scale = match self {
            Quantity::Load => from_zero(highest),
            Quantity::Replicas => Scale::Linear { low: 0.0, high: 1.1 * highest },
            Quantity::Dimmer => Scale::Linear { low: 0.0, high: 1.1 },
            Quantity::Latency => {
                let (low, high) = (lowest / 1.4, highest * 1.4);
                return (Scale::Log { low, high }, numbered_log_ticks(low, high));
            }
        };
        let mut ticks = scale.ticks(4);
        ticks.retain(|tick| self != Quantity::Replicas || tick.value.fract() == 0.0);
        (scale, ticks)
    }
}

pub(super) fn draw(run: &Run, theme: &Theme) -> Canvas {
    let services = shown_services(run);
    // An entry is there for its load and its latency.
    let has_line = |quantity, service: &ControlledService| {
        matches!(quantity, Quantity::Load | Quantity::Latency)
            || changes(service) > 0
            || services.len() == 1
    };
    let values = |quantity: Quantity| {
        let services = services.iter().filter(move |service| has_line(quantity, service));
        let periods = services.flat_map(|service| &service.periods);
        periods.filter_map(move |period| quantity.of(period))
    };
    let all = [Quantity::Load, Quantity::Replicas, Quantity::Dimmer, Quantity::Latency];
    let quantities = Vec::from_iter(all.into_iter().filter(|one| values(*one).next().is_some()));

    let height = TOP + (HEIGHT + GAP) * quantities.len().max(1) as f64 + 6.0;
    let mut canvas = Canvas::new(WIDTH, height as u32, theme.background);
    let subtitle = format!("{}, {}", run.subtitle(), counted(run.actions.len(), "action"));
    draw_heading(&mut canvas, theme, &format!("{}: the controller", run.scenario), &subtitle);
    let time = TimeAxis::new(run.length);
    let panel_at = |row: usize, up| {
        let top = TOP + (HEIGHT + GAP) * row as f64;
        Panel { left: LEFT, right: RIGHT, top, bottom: top + HEIGHT, across: time.scale(), up }
    };
    if quantities.is_empty() {
        let absence = "no controller was called in this run";
        panel_at(0, from_zero(1.0)).draw_absence(&mut canvas, theme, absence);
        return canvas;
    }

    draw_key(&mut canvas, theme, run, &services);
    for (row, quantity) in quantities.iter().enumerate() {
        let (up, ticks) = quantity.axis(values(*quantity));
        let panel = panel_at(row, up);
        let title = (row + 1 == quantities.len()).then(|| time.title());
        panel.draw_across(&mut canvas, theme, &time.ticks(), title.as_deref());
        panel.draw_up(&mut canvas, theme, &ticks, quantity.title());
        shade_faults(&mut canvas, theme, run, &panel);
        // The one that has changed most often lies on top.
        for (service, color) in services.iter().zip(LOADS).rev() {
            if has_line(*quantity, service) {
                draw_service(&mut canvas, &panel, *quantity, &service.periods, color);
            }
        }
        panel.draw_frame(&mut canvas, theme);
    }
    canvas
}

/// How often the replicas or the dimmer of a service have changed.
fn changes(service: &ControlledService) -> usize {
    let set = |period: &Period| (period.replicas, period.dimmer);
    service.periods.array_windows().filter(|[one, next]| set(one) != set(next)).count()
}

/// One service for each colour: those that have changed most often, and the first entry.
fn shown_services(run: &Run) -> Vec<&ControlledService> {
    let mut services = Vec::from_iter(run.controlled.iter().filter(|one| changes(one) > 0));
    services.sort_by_cached_key(|service| std::cmp::Reverse(changes(service)));
    services.truncate(LOADS.len());
    if !services.iter().any(|service| service.is_entry) {
        services.truncate(LOADS.len() - 1);
        services.extend(run.controlled.iter().find(|service| service.is_entry));
    }
    services
}

fn draw_key(canvas: &mut Canvas, theme: &Theme, run: &Run, services: &[&ControlledService]) {
    let names = Vec::from_iter(services.iter().map(|one| theme.small().fit(&one.name, 150.0)));
    let lines = names.iter().zip(LOADS).map(|(name, color)| (Key::Line, color, name.as_str()));
    let mut entries = Vec::from_iter(lines);
    if run.faults.iter().any(|fault| fault.end != Some(fault.start)) {
        entries.push((Key::Patch, theme.shade, "fault active"));
    }
    if run.faults.iter().any(|fault| fault.end == Some(fault.start)) {
        entries.push((Key::Stroke, super::style::FAILED.thin(0.5), "momentary fault"));
    }
    if run.warmup > 0.0 {
        entries.push((Key::Patch, theme.warmup, "warm-up"));
    }
    draw_legend(canvas, theme, RIGHT, TOP - 41.0, &entries);
}

fn draw_service(
    canvas: &mut Canvas,
    panel: &Panel,
    quantity: Quantity,
    periods: &[Period],
    color: Color,
) {
    let step = |period: &Period, value| [period.from, period.to].map(|at| panel.point(at, value));
    if let (Quantity::Replicas, Some(last)) = (quantity, periods.last()) {
        let ready = periods.iter().flat_map(|period| step(period, period.ready));
        let ground = [panel.point(last.to, 0.0), panel.point(0.0, 0.0)];
        canvas.area(ready.chain(ground).collect(), color.thin(0.22));
    }

    let is_known = |period: &Period| quantity.of(period).is_some();
    for part in periods.chunk_by(|one, next| is_known(one) == is_known(next)) {
        let steps = part.iter().filter_map(|period| Some(step(period, quantity.of(period)?)));
        canvas.line(steps.flatten().collect(), 2.2, color);
    }
}
