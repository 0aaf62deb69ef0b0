//! The learning curve: the error rate over time beside its control, and each change of the configuration with its
//! reason.
//!
//! The two runs can differ before any change, since the optimizer waits out some hangs to measure
//! them. Only the time after its first change that stayed counts as learning.

use std::collections::BTreeSet;

use hms_machine::format::{clock, duration, percent};
use hms_machine::sort::SharedSort;
use hms_machine::{Duration, Instant};

use super::axes::{Panel, TimeAxis, from_zero};
use super::canvas::{Align, Canvas, Point, Writing};
use super::goodput::shade_faults;
use super::run::{Change, Interval, Run, folded};
use super::style::{HEALED, NOTICED, SUCCEEDED, Theme};
use super::{Key, MARGIN, RIGHT, WIDTH, draw_heading, draw_legend, draw_triangle};

const LEFT: f64 = MARGIN + 66.0;
/// The curve is smoothed over this share of the run on each side.
const SMOOTHING: f64 = 1.0 / 12.0;
/// The points of the curve.
const POINTS: usize = 400;
/// The changes whose reasons are listed, and the lines for each.
const LISTED: usize = 12;
const LINES_MAX: usize = 3;
/// Where the caption and the list begin, where its reasons do, and the height of a line.
const LIST_TOP: f64 = 520.0;
const REASONS_LEFT: f64 = 230.0;
const LINE: f64 = 21.0;

pub(super) fn draw(run: &Run, theme: &Theme) -> Canvas {
    let tried: Vec<&Change> = run.changes.iter().filter(|change| change.was_tried()).collect();
    let wrap = |change: &&Change| wrapped(&change.reason, theme.small(), RIGHT - REASONS_LEFT);
    let reasons: Vec<Vec<String>> = tried.iter().take(LISTED).map(wrap).collect();
    let caption = run.caption();
    let lines = caption.len() + reasons.iter().map(Vec::len).sum::<usize>() + 2;
    let mut canvas = Canvas::new(WIDTH, (LIST_TOP + LINE * lines as f64) as u32, theme.background);
    draw_heading(&mut canvas, theme, &format!("{}: learning curve", run.scenario), &run.subtitle());

    let LearningCurve { rates: curve, control, width, .. } = run.learning_curve();
    let time = TimeAxis::new(run.length);
    let highest = curve.iter().chain(&control).map(|(_, rate)| *rate).fold(0.0, f64::max);
    // With its margin, the axis then ends at 100 %.
    let up = from_zero(highest.min(96.0));
    let panel =
        Panel { left: LEFT, right: RIGHT, top: 118.0, bottom: 450.0, across: time.scale(), up };
    panel.draw_across(&mut canvas, theme, &time.ticks(), Some(&time.title()));
    let title = format!("error rate, %, smoothed over ± {}", duration(width));
    panel.draw_up(&mut canvas, theme, &panel.up.ticks(4), &title);
    shade_faults(&mut canvas, theme, run, &panel);
    if curve.is_empty() {
        panel.draw_absence(&mut canvas, theme, "no requests completed in this run");
    }
    draw_curves(&mut canvas, theme, &panel, (&curve, &control), run.learned_at());
    panel.draw_frame(&mut canvas, theme);
    draw_marks(&mut canvas, theme, run, &panel);

    let mut y = LIST_TOP;
    for line in caption {
        canvas.text((MARGIN, y), line, theme.label());
        y += LINE + 4.0;
    }
    draw_list(&mut canvas, theme, y, &tried, &reasons);
    canvas
}

/// Beside a control, the run's curve has another color until the optimizer has `learned_at`.
fn draw_curves(
    canvas: &mut Canvas,
    theme: &Theme,
    panel: &Panel,
    (curve, control): (&[Point], &[Point]),
    learned_at: Option<f64>,
) {
    let points = |rates: &[Point]| rates.iter().map(|(at, rate)| panel.point(*at, *rate)).collect();
    if control.is_empty() {
        return canvas.line(points(curve), 2.4, SUCCEEDED);
    }

    let unchanged =
        curve.partition_point(|(at, _)| learned_at.is_none_or(|learned| *at <= learned));
    canvas.line(points(control), 4.5, theme.axis);
    canvas.line(points(&curve[..unchanged]), 2.4, NOTICED);
    let mut legend = vec![(Key::Line, NOTICED, "with the optimizer, nothing learned")];
    if unchanged < curve.len() {
        canvas.line(points(&curve[unchanged.saturating_sub(1)..]), 2.4, SUCCEEDED);
        legend.push((Key::Line, SUCCEEDED, "after its first change"));
    }
    legend.push((Key::Line, theme.axis, "same seed without it"));
    draw_legend(canvas, theme, RIGHT, panel.top - 41.0, &legend);
}

/// The percentage of failed requests by seconds.
#[derive(Clone, Debug, PartialEq)]
pub struct LearningCurve {
    /// That of a run.
    pub rates: Vec<(f64, f64)>,
    /// That of its [control](Run::control).
    pub control: Vec<(f64, f64)>,
    /// The time on each side over which both are smoothed, but never across a change of the settings
    /// or of the faults. Until they part, neither shows anything of the time after that.
    pub width: Duration,
    /// The second from which the two differ, if that is before the first change. Until then the
    /// optimizer only measures, but for that it waits out some hangs.
    pub parts_early: Option<f64>,
}

impl Run {
    /// Its error rate over time.
    pub fn learning_curve(&self) -> LearningCurve {
        let width = Duration::from_secs((SMOOTHING * self.length).ceil() as u64);
        let parts_early = self.parts_early();
        let breaks = self.breaks(width.as_secs_f64());
        let smoothed = |steps: &[Interval]| -> Vec<Point> {
            // A step belongs to the time in which its middle lies.
            let part =
                |step: &Interval| breaks.partition_point(|at| 2.0 * at <= step.from + step.to);
            let parts = steps.chunk_by(|step, next| part(step) == part(next));
            parts.flat_map(|steps| moving_error_rate(steps, width.as_secs_f64())).collect()
        };

        let curve = |intervals: &[Interval]| {
            let mut steps = folded(intervals, POINTS);
            steps.retain(|step| step.from >= self.warmup);

            let parting = parts_early.unwrap_or(0.0);
            let mut curve = smoothed(&steps[..steps.partition_point(|step| step.to <= parting)]);
            curve.extend(smoothed(&steps).into_iter().filter(|(at, _)| *at > parting));
            curve
        };
        LearningCurve {
            rates: curve(&self.intervals),
            control: curve(&self.control),
            width,
            parts_early,
        }
    }

    /// When all nodes had the optimizer's first change that stayed.
    fn learned_at(&self) -> Option<f64> {
        self.changes.iter().filter(|change| change.is_learned).find_map(|change| change.applied)
    }

    /// The lines that compare the run with its control: after that change, and until then.
    fn caption(&self) -> Vec<String> {
        if self.control.is_empty() {
            return Vec::new();
        }

        // An interval counts as after the change only if all of it is.
        let learned_at = self.learned_at();
        let compared = |is_after: bool| {
            let counts = |step: &&Interval| {
                step.from >= self.warmup && learned_at.is_some_and(|at| step.from >= at) == is_after
            };
            let [with, without] = [&self.intervals, &self.control].map(|steps| {
                let ended: f64 = steps.iter().filter(counts).map(Interval::ended).sum();
                let failed: f64 = steps.iter().filter(counts).map(|step| step.failed).sum();
                (ended > 0.0).then(|| percent(failed / ended, 2))
            });
            with.zip(without)
        };

        let mut lines = Vec::new();
        match learned_at.map(|at| (clock_at(at), compared(true))) {
            Some((at, Some((with, without)))) => lines.push(format!(
                "After the optimizer's first change at {at}, {with} of requests failed, against \
                 {without} without it."
            )),
            Some((at, None)) => {
                lines.push(format!("No request ended after the optimizer's first change at {at}."))
            }
            None => {
                lines.push("No change of the optimizer stayed, so it learned nothing.".to_owned())
            }
        }
        if let Some((with, without)) = compared(false).filter(|(with, without)| with != without) {
            let period = if learned_at.is_some() { "Until then" } else { "In this run" };
            lines.push(format!(
                "{period} {with} failed, against {without}. That is not learning: the optimizer \
                 also waits out some hangs, and tries changes."
            ));
        }
        lines
    }

    /// See [`LearningCurve::parts_early`].
    fn parts_early(&self) -> Option<f64> {
        let mut steps = self.folded(POINTS).into_iter().zip(folded(&self.control, POINTS));
        let (step, _) = steps.find(|(step, control)| step.failed != control.failed)?;

        let first_change =
            self.changes.iter().find(|change| change.is_learned && change.was_tried());
        first_change.is_none_or(|change| step.to <= change.at).then_some(step.from)
    }

    /// In order: when a change has reached all nodes, when a kind of fault first comes, and when a
    /// fault that outlasts the smoothing over this `width` begins or ends.
    fn breaks(&self, width: f64) -> Vec<f64> {
        let mut breaks = Vec::from_iter(self.changes.iter().filter_map(|change| change.applied));
        let mut kinds = BTreeSet::new();
        for fault in &self.faults {
            let end = fault.end.unwrap_or(self.length);
            let is_long = end - fault.start >= width;
            breaks.extend((kinds.insert(&fault.kind) || is_long).then_some(fault.start));
            breaks.extend(is_long.then_some(end));
        }
        breaks.shared_sort_by(f64::total_cmp);
        breaks
    }
}

/// Times, each with the percentage of failed requests within `width` seconds of it. The weights fall
/// with the distance, or the curve would jump with every incident.
fn moving_error_rate(steps: &[Interval], width: f64) -> Vec<Point> {
    let point = |center: &Interval| {
        let weight = |step: &Interval| (1.0 - (step.to - center.to).abs() / width).max(0.0);
        let ended: f64 = steps.iter().map(|step| weight(step) * step.ended()).sum();
        let failed: f64 = steps.iter().map(|step| weight(step) * step.failed).sum();
        (ended > 0.0).then(|| (center.to, 100.0 * failed / ended))
    };
    steps.iter().filter_map(point).collect()
}

/// A numbered line for each change, and a triangle for each plan that changed nothing.
fn draw_marks(canvas: &mut Canvas, theme: &Theme, run: &Run, panel: &Panel) {
    let mut number = 0;
    for change in &run.changes {
        let x = panel.x(change.applied.unwrap_or(change.at));
        if !change.was_tried() {
            draw_triangle(canvas, (x, panel.bottom - 6.0), 5.0, theme.axis);
            continue;
        }

        number += 1;
        let (top, bottom) = ((x, panel.top + 22.0), (x, panel.bottom));
        match change.applied {
            Some(_) => canvas.line(vec![top, bottom], 2.0, HEALED),
            None => canvas.dashes(top, bottom, 5.0, 1.5, theme.axis),
        }
        if number <= LISTED {
            let writing = theme.label().bold().align(Align::Middle);
            canvas.text((x, panel.top + 11.0), number.to_string(), writing);
        }
    }

    let has = |is_wanted: fn(&Change) -> bool| run.changes.iter().any(is_wanted);
    let entries = [
        (!run.faults.is_empty(), (Key::Patch, theme.shade, "fault active")),
        (has(|one| one.applied.is_some()), (Key::Stroke, HEALED, "change that stayed")),
        (
            has(|one| one.was_tried() && one.applied.is_none()),
            (Key::Dashes, theme.axis, "other change"),
        ),
        (has(|one| !one.was_tried()), (Key::Triangle, theme.axis, "plan without a change")),
    ];
    let legend: Vec<_> =
        entries.into_iter().filter_map(|(is_shown, entry)| is_shown.then_some(entry)).collect();
    draw_legend(canvas, theme, RIGHT, panel.top - 17.0, &legend);
}

fn clock_at(seconds: f64) -> String {
    clock(Instant::ZERO + Duration::from_secs_f64(seconds))
}

fn draw_list(
    canvas: &mut Canvas,
    theme: &Theme,
    top: f64,
    tried: &[&Change],
    reasons: &[Vec<String>],
) {
    let mut y = top;
    for (index, (change, lines)) in tried.iter().zip(reasons).enumerate() {
        let at = clock_at(change.applied.unwrap_or(change.at));
        canvas.text((MARGIN, y), (index + 1).to_string(), theme.label().bold());
        canvas.text((MARGIN + 32.0, y), format!("{at}  {}", change.state), theme.small());
        for line in lines {
            canvas.text((REASONS_LEFT, y), line, theme.small());
            y += LINE;
        }
    }

    if tried.is_empty() {
        canvas.text((MARGIN, y), "The configuration did not change.", theme.small());
    } else if tried.len() > LISTED {
        let more = format!("… and {} more in changes.parquet", tried.len() - LISTED);
        canvas.text((MARGIN, y), more, theme.small());
    }
}

/// A text in lines of at most this `width`. What is left over is cut off in the last.
fn wrapped(text: &str, writing: Writing, width: f64) -> Vec<String> {
    let (mut lines, mut line) = (Vec::new(), String::new());
    for word in text.split_whitespace() {
        let is_full = !line.is_empty() && writing.width(&format!("{line}{word}")) > width;
        if is_full && lines.len() + 1 < LINES_MAX {
            lines.push(std::mem::take(&mut line));
        }
        line += word;
        line.push(' ');
    }
    lines.push(line);
    lines.iter().map(|line| writing.fit(line.trim_end(), width)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture;
    use crate::plots::{Format, Kind, Tone};

    /// The picture of a run of 100 s with these changes at 60 s. It fails 10 % of its requests until
    /// then and 15 % afterwards, and its control 20 % throughout.
    fn picture(changes: &[(bool, &str)]) -> String {
        let interval = |second: u32, failed: f64| Interval {
            from: f64::from(second),
            to: f64::from(second + 1),
            succeeded: 100.0 - failed,
            degraded: 0.0,
            failed,
            latency_p50: None,
            latency_p99: None,
        };
        let change = |&(is_learned, state): &(bool, &str)| Change {
            at: 50.0,
            is_learned,
            state: state.to_owned(),
            reason: String::new(),
            applied: (state == "finished").then_some(60.0),
        };
        let failed = |second: u32| if second < 60 { 10.0 } else { 15.0 };
        let inputs = fixture::inputs(1);
        let run = Run {
            length: 100.0,
            intervals: (0..100).map(|second| interval(second, failed(second))).collect(),
            control: (0..100).map(|second| interval(second, 20.0)).collect(),
            changes: changes.iter().map(change).collect(),
            ..Run::of(&inputs, &fixture::run(&inputs))
        };
        let svg = crate::plots::draw(Kind::Learning, Format::Svg, Tone::Light, &run);
        String::from_utf8(svg).unwrap()
    }

    #[test]
    fn the_optimizer_is_credited_only_with_the_time_after_its_first_change() {
        let svg = picture(&[(true, "kept"), (true, "finished")]);
        assert!(
            svg.contains("first change at 1:00.0, 15.00 % of requests failed, against 20.00 %")
        );
        assert!(svg.contains("Until then 10.00 % failed, against 20.00 %. That is not learning"));
        assert!(svg.contains("after its first change"));
    }

    #[test]
    fn it_gets_no_credit_for_a_plan_a_change_that_was_rolled_back_or_an_operators_push() {
        for change in
            [(true, "kept"), (true, "advised"), (true, "rolled back"), (false, "finished")]
        {
            let svg = picture(&[change]);
            assert!(
                svg.contains("so it learned nothing") && !svg.contains("first change"),
                "{change:?}"
            );
        }
    }
}
