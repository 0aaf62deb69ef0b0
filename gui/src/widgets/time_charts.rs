//! Failed requests and latency over the time of a run, with its faults as bands and a second run
//! behind it. They stand above the time bar and share its axis.

use egui::{Align2, Color32, Painter, Rangef, Rect, Sense, Stroke, Ui, pos2, vec2};
use hms_machine::format::compact;
use hms_results::plots::{BASELINE_COLOR, Chart, ChartCurve, CurveRole, Marks, Shares};
use hms_search::time_text;

use super::card::{fitted, small};
use super::legend;
use super::save::save_by_menu;
use super::scatter::round_up;
use super::time_bar::{instant_at, position_of, track_of};
use crate::command::Command;
use crate::theme::{Colors, Size, bold, regular};
use crate::view::View;
use crate::view::run::{RunView, Window, windows};

/// The height of the title above a chart.
const TITLE: f32 = 22.0;
/// The columns of a chart that is saved from another page.
const SAVED_COLUMNS: usize = 2_000;

/// A series of a run.
struct Series {
    title: &'static str,
    column: &'static str,
    /// Whether it counts per interval, and is shown per second.
    is_count: bool,
    text: fn(f64) -> String,
    /// For a run with few requests: the title before the length of a window, and the value of one.
    window_title: &'static str,
    of_window: fn(&Window) -> f64,
}

const SERIES: [Series; 2] = [
    Series {
        title: "Failed requests per second",
        column: "failed",
        is_count: true,
        text: compact,
        window_title: "Failed requests per second, in windows of",
        of_window: |window| window.failure_rate,
    },
    Series {
        // The figure “Latency p99” counts a failure with the client's deadline. This one does not.
        title: "Time to a response or failure, p99",
        column: "latency_p99_s",
        is_count: false,
        text: time_text,
        window_title: "Slowest request, in windows of",
        of_window: |window| window.slowest,
    },
];

impl Series {
    fn scale(&self, run: &RunView) -> f64 {
        let every = run.chronicle.inputs.scenario().run.sample_every.as_secs_f64();
        if self.is_count { 1.0 / every.max(1e-9) } else { 1.0 }
    }

    fn heading(&self, run: &RunView) -> String {
        match run.window {
            Some(length) => format!("{} {}", self.window_title, time_text(length)),
            None => self.title.to_owned(),
        }
    }

    /// A step for each `window`, or else at most about two points for each of `columns`.
    fn points(&self, run: &RunView, window: Option<f64>, columns: usize) -> Vec<[f64; 2]> {
        if let Some(length) = window {
            let step =
                |window: Window| [window.from, window.to].map(|at| [at, (self.of_window)(&window)]);
            return windows(&run.chronicle.picture.intervals, length).flat_map(step).collect();
        }
        let points = run.column(self.column).map(|all| all.visible(0.0, run.length(), columns));
        let scale = self.scale(run);
        points.into_iter().flatten().map(|[at, value]| [at, value * scale]).collect()
    }

    /// The greatest value after the warm-up.
    fn highest(&self, run: &RunView, window: Option<f64>) -> f64 {
        let warmup = run.chronicle.picture.warmup;
        if let Some(length) = window {
            let all = windows(&run.chronicle.picture.intervals, length);
            let measured = all.filter(|window| window.to > warmup);
            return measured.map(|window| (self.of_window)(&window)).fold(0.0, f64::max);
        }
        let points = run.column(self.column).map(|all| all.visible(warmup, run.length(), 256));
        let measured = points.into_iter().flatten().filter(|[at, _]| *at > warmup);
        measured.map(|[_, value]| value).fold(0.0, f64::max) * self.scale(run)
    }

    /// The upper end of the axis, which both runs share.
    fn top(&self, run: &RunView, other: Option<&RunView>) -> f64 {
        let all = other.into_iter().chain([run]);
        let highest = all.map(|drawn| self.highest(drawn, run.window)).fold(0.0, f64::max);
        if highest > 0.0 {
            round_up(highest, &[1.0, 1.2, 1.5, 2.0, 2.5, 3.0, 4.0, 5.0, 6.0, 8.0])
        } else {
            1.0
        }
    }

    /// The curve of the `other` run comes first, so that it lies behind.
    fn chart(&self, run: &RunView, other: Option<&RunView>, columns: usize) -> Chart {
        let curve = |drawn: &RunView, beside, name| ChartCurve {
            role: if is_baseline(drawn, beside) { CurveRole::Baseline } else { CurveRole::Data },
            color: Some(if is_baseline(drawn, beside) { BASELINE_COLOR } else { 0 }),
            name,
            points: self.points(drawn, run.window, columns),
            ..ChartCurve::default()
        };
        let behind = other.map(|other| curve(other, Some(run), other.name_beside(run)));
        let in_front = curve(run, other, run.configuration.clone());
        let bands = &run.story.bands;
        Chart {
            title: self.heading(run),
            subtitle: run.label.clone(),
            across: "simulated time (s)".to_owned(),
            up: if self.is_count { "requests (1/s)" } else { "latency (s)" }.to_owned(),
            curves: behind.into_iter().chain([in_front]).collect(),
            bands: bands.iter().map(|band| (band.from, band.until)).collect(),
            events: bands.iter().map(|band| (band.from, band.name.clone())).collect(),
            window: Some([[0.0, run.length()], [0.0, self.top(run, other)]]),
            ..Chart::default()
        }
    }

    /// The same with its data: a row for the end of each interval or window.
    fn to_save(&self, run: &RunView, other: Option<&RunView>, columns: usize) -> Chart {
        let mut whole = self.chart(run, other, usize::MAX);
        for curve in whole.curves.iter_mut().filter(|_| run.window.is_some()) {
            curve.points = curve.points.as_chunks().0.iter().map(|[_, end]| *end).collect();
        }
        Chart { measurements: Some(whole.sheet()), ..self.chart(run, other, columns) }
    }
}

/// The colour of a run beside another. The earlier of the two is the baseline, whichever is in
/// front, so that your settings keep their colour when you go back to them.
pub fn color_beside(colors: &Colors, run: &RunView, other: Option<&RunView>) -> Color32 {
    if is_baseline(run, other) { colors.baseline() } else { colors.accent }
}

/// Whether a run is the earlier of two.
pub fn is_baseline(run: &RunView, other: Option<&RunView>) -> bool {
    other.is_some_and(|other| run.id < other.id)
}

/// Draws both charts into `area`, which is as wide as the time bar. A click selects an instant.
pub fn time_charts(
    ui: &mut Ui,
    area: Rect,
    run: &RunView,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let colors = Colors::of(ui);
    let track = track_of(area);
    let other = view.overlaid().map(|other| &**other);
    let painter = ui.painter().clone();
    draw_bands(
        &painter,
        colors,
        run,
        Rect::from_x_y_ranges(track, area.top() + TITLE..=area.bottom()),
    );
    let (upper, lower) = area.split_top_bottom_at_fraction(0.54);
    let now = view.instant.as_secs_f64();
    // The upper chart leaves room for the names of the faults.
    for (series, part, room) in [(&SERIES[0], upper, 18.0), (&SERIES[1], lower, 7.0)] {
        let title = painter.text(
            part.left_top() + vec2(0.0, TITLE / 2.0),
            Align2::LEFT_CENTER,
            series.heading(run),
            bold(Size::Body),
            colors.text,
        );
        let plot = Rect::from_x_y_ranges(
            track,
            Rangef::new(title.center().y + TITLE / 2.0 + room, part.bottom() - 8.0),
        );
        let columns = (track.span() / 2.0) as usize;
        let chart = series.chart(run, other, columns);
        let top = series.top(run, other);
        for (value, y) in [(0.0, plot.bottom()), (top, plot.top())] {
            painter.hline(track, y, Stroke::new(1.0, colors.line));
            let text = if value == 0.0 { "0".to_owned() } else { (series.text)(value) };
            painter.text(
                pos2(track.min - 6.0, y),
                Align2::RIGHT_CENTER,
                text,
                regular(Size::Small),
                colors.weak,
            );
        }
        let behind = other.map(|other| (other, color_beside(colors, other, Some(run)), 1.3));
        let response =
            ui.interact(plot, ui.make_persistent_id(series.title), Sense::click_and_drag());
        let hovered =
            response.hover_pos().map(|pointer| instant_at(pointer.x, track, run).as_secs_f64());
        let mut values = Vec::new();

        let curves = behind.into_iter().chain([(run, color_beside(colors, run, other), 1.8)]);
        for (place, ((drawn, color, width), curve)) in curves.zip(&chart.curves).enumerate() {
            let marks = curve.marks(&|[at, value]| [at / run.length().max(1e-9), value / top]);
            draw_marks(&painter, &marks, plot, Stroke::new(width, color));

            let points = &curve.points;
            let value_at = |time: f64| {
                let point = points.iter().find(|[at, _]| *at > time).or(points.last());
                point.map(|[_, value]| *value).filter(|value| value.is_finite())
            };
            values.extend(hovered.and_then(value_at).map(|value| (drawn, color, value)));
            if let Some(value) = value_at(now) {
                let at = pos2(track.max + 14.0, plot.center().y + 8.0 - 17.0 * place as f32);
                painter.text(
                    at,
                    Align2::LEFT_CENTER,
                    (series.text)(value),
                    bold(Size::Body),
                    color,
                );
            }
        }

        save_by_menu(ui, &response, series.title, commands, || series.to_save(run, other, columns));
        if let Some(pointer) =
            response.interact_pointer_pos().filter(|_| response.clicked() || response.dragged())
        {
            commands.push(Command::Seek(instant_at(pointer.x, track, run)));
        }
        if let Some(at) = hovered {
            response.on_hover_ui_at_pointer(|ui| {
                ui.label(small(format!("at {}", time_text(at))));
                for (drawn, color, value) in values {
                    let line = format!("{}: {}", drawn.configuration, (series.text)(value));
                    legend::entry(ui, &line, legend::patch(color));
                }
                if let Some(band) = run.story.band_at(at, run.length() / 200.0) {
                    ui.label(&band.caption);
                }
            });
        }
    }
    painter.vline(
        position_of(now, track, run),
        area.top() + TITLE..=area.bottom() + 12.0,
        Stroke::new(1.0, colors.text),
    );
}

fn draw_bands(painter: &Painter, colors: &Colors, run: &RunView, area: Rect) {
    let bands = &run.story.bands;
    let track = area.x_range();
    let warm = position_of(run.chronicle.picture.warmup, track, run);
    painter.rect_filled(area.with_max_x(warm), 0.0, colors.ground);
    if warm - track.min > 56.0
        && bands.first().is_none_or(|first| first.from >= run.chronicle.picture.warmup)
    {
        painter.text(
            area.min + vec2(4.0, 2.0),
            Align2::LEFT_TOP,
            "warm-up",
            regular(Size::Small),
            colors.weak,
        );
    }
    for band in bands {
        let [from, until] = [band.from, band.until].map(|at| position_of(at, track, run));
        painter.rect_filled(
            Rect::from_x_y_ranges(from..=until.max(from + 2.0), area.y_range()),
            0.0,
            colors.band,
        );
    }
    draw_band_names(painter, colors, run, area);
}

/// Names the bands, each above a rule of its length. Where bands overlap, the longest is named
/// first: it is the one that fills the chart, and a short one's name would pass for its own.
fn draw_band_names(painter: &Painter, colors: &Colors, run: &RunView, area: Rect) {
    let track = area.x_range();
    let mut bands: Vec<_> = run.story.bands.iter().collect();
    bands.sort_by(|first, second| {
        (second.until - second.from).total_cmp(&(first.until - first.from))
    });

    let mut taken: Vec<Rangef> = Vec::new();
    for band in bands {
        let [from, until] = [band.from, band.until].map(|at| position_of(at, track, run));
        if taken.iter().any(|other| other.contains(from)) {
            continue;
        }
        let starts = taken.iter().map(|other| other.min).filter(|start| *start > from);
        let room = starts.fold(track.max, f32::min) - from - 6.0;
        if room < 40.0 {
            continue;
        }

        let name = fitted(painter, &band.name, regular(Size::Small), colors.weak, room);
        let until = until.max(from + 2.0);
        taken.push(Rangef::new(from, until.max(from + name.size().x + 6.0)));
        painter.hline(from..=until, area.top(), Stroke::new(2.0, colors.quiet));
        painter.galley(pos2(from + 2.0, area.top() + 2.0), name, Color32::PLACEHOLDER);
    }
}

fn draw_marks(painter: &Painter, marks: &Marks, plot: Rect, stroke: Stroke) {
    let place = |[across, up]: &Shares| {
        plot.left_bottom() + plot.size() * vec2(*across as f32, -*up as f32)
    };
    for line in &marks.lines {
        painter.line(line.iter().map(place).collect(), stroke);
    }
    for dot in &marks.dots {
        painter.circle_filled(place(dot), stroke.width, stroke.color);
    }
}

/// The names of both charts, each with what makes it for saving.
pub fn for_saving<'a>(
    run: &'a RunView,
    view: &'a View,
) -> impl Iterator<Item = (&'static str, impl Fn() -> Chart + 'a)> {
    let other = view.overlaid().map(|other| &**other);
    ["Failed requests", "Latency"]
        .into_iter()
        .zip(SERIES)
        .map(move |(name, series)| (name, move || series.to_save(run, other, SAVED_COLUMNS)))
}
