//! Progress bars. They are drawn on stderr, and only if that is a terminal. A search or a review that
//! takes long writes a line now and then instead.

use std::cell::Cell;
use std::io::IsTerminal;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant as WallInstant};

use hms_machine::format::grouped;
use hms_search::{Estimate, Phase, SearchProgress, rough_time};
use hms_trial::Progress;
use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::interrupt;
use crate::output::{self, visible};
use crate::time_limit::TimeLimit;

/// Steps of the bar; simulated time is shown beside it.
const STEPS: u64 = 1_000;
/// Time between two updates of a run's bar, which receives progress thousands of times per second.
const REFRESH: Duration = Duration::from_millis(50);

/// Time until the first line of progress without a terminal, and between two lines.
const LINE_EVERY: Duration = Duration::from_secs(20);

/// Tells when the next line of progress is due, where no bar is drawn.
struct Lines {
    /// `None` if no lines are wanted.
    due: Mutex<Option<WallInstant>>,
}

impl Lines {
    fn new(quiet: bool) -> Lines {
        let are_wanted = !quiet && !std::io::stderr().is_terminal();
        Lines { due: Mutex::new(are_wanted.then(|| WallInstant::now() + LINE_EVERY)) }
    }

    fn print_if_due(&self, line: impl FnOnce() -> String) {
        let mut due = self.due.lock().unwrap_or_else(PoisonError::into_inner);
        let now = WallInstant::now();
        if due.is_some_and(|due| due <= now) {
            *due = Some(now + LINE_EVERY);
            output::hint(&line());
        }
    }
}

/// The style of every bar. The remaining time is capped by `--minutes`.
fn style(time_limit: Option<TimeLimit>) -> ProgressStyle {
    style_with(move |state| {
        state.eta().min(time_limit.and_then(|limit| limit.left()).unwrap_or(Duration::MAX))
    })
}

fn style_with(
    left: impl Fn(&ProgressState) -> Duration + Clone + Send + Sync + 'static,
) -> ProgressStyle {
    let write_left = move |state: &ProgressState, text: &mut dyn std::fmt::Write| {
        // The text is in memory.
        let _ = write!(text, "{:#}", HumanDuration(left(state)));
    };
    ProgressStyle::with_template(
        "{prefix:.bold} {wide_bar:.cyan/dim} {percent:>3} %  {msg}  {left} left",
    )
    .expect("the template is valid")
    .with_key("left", write_left)
}

/// The bar of one run.
pub(crate) struct RunBar {
    bar: ProgressBar,
    began: WallInstant,
    shown: Cell<Option<WallInstant>>,
}

impl RunBar {
    /// A bar labelled `label`; with `quiet`, or if stderr is not a terminal, it shows nothing.
    pub(crate) fn new(label: &str, quiet: bool) -> Self {
        let shown = !quiet && std::io::stderr().is_terminal();
        let target =
            if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let bar = ProgressBar::with_draw_target(Some(STEPS), target)
            .with_style(style(None))
            .with_prefix(visible(label).into_owned());
        RunBar { bar, began: WallInstant::now(), shown: Cell::new(None) }
    }

    /// Shows how far the run is; false as soon as the user wants to stop.
    pub(crate) fn watch(&self, progress: Progress) -> bool {
        self.show(progress);
        !interrupt::is_requested()
    }

    /// Prints a line above the bar.
    pub(crate) fn message(&self, text: &str) {
        self.bar.suspend(|| output::message(text));
    }

    /// Shows how far the run is.
    pub(crate) fn show(&self, progress: Progress) {
        if self.shown.get().is_some_and(|shown| shown.elapsed() < REFRESH) {
            return;
        }
        self.shown.set(Some(WallInstant::now()));
        let done = progress.now.as_nanos() as f64 / progress.end.as_nanos().max(1) as f64;
        let rate = progress.events as f64 / self.began.elapsed().as_secs_f64().max(1e-9);
        let speed = if progress.events > 0 {
            format!("  {} events/s", grouped(rate as u64))
        } else {
            String::new()
        };
        self.bar.set_message(format!("{} of {}{speed}", progress.now, progress.end));
        self.bar.set_position((done * STEPS as f64) as u64);
    }
}

impl Drop for RunBar {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// The bar of a campaign: it moves with simulated time over all threads, and counts runs.
pub(crate) struct CampaignBar {
    bar: ProgressBar,
    /// Nanoseconds of simulated time.
    simulated: AtomicU64,
    ended: AtomicUsize,
    runs: usize,
}

impl CampaignBar {
    /// A bar for `runs` runs of `millis` milliseconds of simulated time together.
    pub(crate) fn new(label: &str, millis: u64, runs: usize, quiet: bool) -> Self {
        let shown = !quiet && runs > 0 && std::io::stderr().is_terminal();
        let target =
            if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let bar = ProgressBar::with_draw_target(Some(millis), target)
            .with_style(style(None))
            .with_prefix(visible(label).into_owned());
        CampaignBar { bar, simulated: AtomicU64::new(0), ended: AtomicUsize::new(0), runs }
    }

    /// Shows no more time than the time limit leaves.
    pub(crate) fn until(self, time_limit: TimeLimit) -> Self {
        self.bar.set_style(style(Some(time_limit)));
        self
    }

    /// Adds so many nanoseconds of simulated time.
    pub(crate) fn advance(&self, nanos: u64) {
        let before = self.simulated.fetch_add(nanos, Ordering::Relaxed);
        self.bar.set_position((before + nanos) / 1_000_000);
    }

    /// Counts a finished run.
    pub(crate) fn count(&self) {
        let ended = self.ended.fetch_add(1, Ordering::Relaxed) + 1;
        self.bar.set_message(format!("{ended} of {} runs", self.runs));
    }
}

impl Drop for CampaignBar {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// The bar of a search, from its first trial to its verdict.
pub(crate) struct SearchBar {
    bar: ProgressBar,
    lines: Lines,
    time_limit: TimeLimit,
    stage: Mutex<Stage>,
    /// The best changes that were printed; `None` in a short search, which prints none.
    printed: Mutex<Option<Vec<String>>>,
}

/// What a search is doing.
struct Stage {
    name: String,
    /// The trials of the stage so far.
    trials: u64,
    /// `None` while the end of the search is not known.
    countdown: Option<Countdown>,
}

/// The time that a search still needs.
#[derive(Clone, Copy)]
struct Countdown {
    end: WallInstant,
    /// What the stages after the present one need.
    for_later: Duration,
    /// The end of `--minutes`.
    deadline: Option<WallInstant>,
}

impl Countdown {
    /// A stage that takes longer than expected does not shorten the later ones.
    fn left(self, now: WallInstant) -> Duration {
        let needed = self.end.saturating_duration_since(now).max(self.for_later);
        self.deadline.map_or(needed, |deadline| needed.min(deadline.saturating_duration_since(now)))
    }

    /// The same in words. Nothing tells when a stage ends that has overrun.
    fn text(self, now: WallInstant) -> String {
        let left = self.left(now);
        if left == self.for_later {
            "this takes longer than expected".to_owned()
        } else {
            format!("about {} left", rough_time(left))
        }
    }
}

impl Stage {
    fn text(&self) -> String {
        let unit = if self.trials == 1 { "trial" } else { "trials" };
        format!("{}, {} {unit}", self.name, grouped(self.trials))
    }
}

impl SearchBar {
    /// A bar labelled `label`; with `quiet` it shows nothing.
    pub(crate) fn new(label: &str, time_limit: TimeLimit, quiet: bool) -> Self {
        let shown = !quiet && std::io::stderr().is_terminal();
        let target =
            if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let stage = Stage { name: "running your settings".to_owned(), trials: 0, countdown: None };
        let bar = ProgressBar::with_draw_target(Some(STEPS), target)
            .with_style(style(Some(time_limit)))
            .with_prefix(visible(label).into_owned())
            .with_message(stage.text());
        SearchBar {
            bar,
            lines: Lines::new(quiet),
            time_limit,
            stage: Mutex::new(stage),
            printed: Mutex::default(),
        }
    }

    /// Counts a finished trial. The bar is never full before the verdict is there.
    pub(crate) fn count(&self) {
        if self.bar.length().is_some_and(|length| self.bar.position() + 1 < length) {
            self.bar.inc(1);
        }

        let mut stage = self.stage.lock().unwrap_or_else(PoisonError::into_inner);
        stage.trials += 1;
        self.bar.set_message(stage.text());
        self.lines.print_if_due(|| {
            let left = stage
                .countdown
                .map(|countdown| format!("; {}", countdown.text(WallInstant::now())));
            format!("{}: {}{}", self.bar.prefix(), stage.text(), left.unwrap_or_default())
        });
    }

    /// Hides the bar while `print` writes to the terminal.
    pub(crate) fn suspend(&self, print: impl FnOnce()) {
        self.bar.suspend(print);
    }

    /// Shows what the search is doing, and how much is left.
    pub(crate) fn show(&self, progress: SearchProgress) {
        self.bar.set_length(progress.expected);
        self.bar.set_position(progress.done);
        let end = WallInstant::now().checked_add(progress.time_left);
        let end = end.filter(|_| !progress.time_left.is_zero());
        let deadline = self.time_limit.deadline();
        let countdown =
            end.map(|end| Countdown { end, for_later: progress.time_for_later, deadline });
        self.bar.set_style(match countdown {
            Some(countdown) => style_with(move |_| countdown.left(WallInstant::now())),
            None => style(Some(self.time_limit)),
        });

        let name = match progress.phase {
            Phase::Planned(estimate) => return self.announce(&estimate),
            Phase::Searching { generation, text, changes } => {
                self.print_if_new(&text, changes);
                format!("generation {generation}, {text}")
            }
            Phase::Starting(_) => "trying the reference policies".to_owned(),
            Phase::Polishing => "trying single changes of the best candidate".to_owned(),
            Phase::Stressing => "trying other faults on the best candidate".to_owned(),
            Phase::Reviewing => "reviewing the best candidate".to_owned(),
            Phase::Rejecting(reason) => {
                self.print_if_long(&reason);
                "replacing the rejected candidate".to_owned()
            }
            Phase::Choosing => "choosing the fewest changes".to_owned(),
            Phase::Confirming => "confirming on held-out seeds".to_owned(),
            Phase::Explaining => "measuring what each change gives".to_owned(),
            Phase::Analyzing(text) => text,
        };

        let mut stage = self.stage.lock().unwrap_or_else(PoisonError::into_inner);
        let trials = if stage.name == name { stage.trials } else { 0 };
        *stage = Stage { name, trials, countdown };
        self.bar.set_message(stage.text());
    }

    fn announce(&self, estimate: &Estimate) {
        *self.printed.lock().unwrap_or_else(PoisonError::into_inner) = Some(Vec::new());
        let kind = if estimate.is_long { "warning: " } else { "" };
        let advice =
            estimate.advice.as_ref().map_or_else(String::new, |advice| format!(" {advice}"));
        self.suspend(|| output::hint(&format!("{kind}{}{advice}", estimate.text)));
    }

    fn print_if_long(&self, text: &str) {
        if self.printed.lock().unwrap_or_else(PoisonError::into_inner).is_some() {
            self.suspend(|| output::hint(text));
        }
    }

    fn print_if_new(&self, figures: &str, changes: Vec<String>) {
        let mut printed = self.printed.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(last) = printed.as_mut().filter(|last| **last != changes && !changes.is_empty())
        {
            let list = changes.join("\n  ");
            self.suspend(|| {
                output::hint(&format!("Best so far, not confirmed: {figures}\n  {list}"))
            });
            *last = changes;
        }
    }
}

impl Drop for SearchBar {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// The bar of runs that are only counted.
pub(crate) struct CountBar(ProgressBar, Lines);

impl CountBar {
    /// A bar for `runs` runs; with `quiet` it shows nothing.
    pub(crate) fn new(label: &str, runs: u64, quiet: bool) -> Self {
        let shown = !quiet && std::io::stderr().is_terminal();
        let target =
            if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let style = ProgressStyle::with_template(
            "{prefix:.bold} {wide_bar:.cyan/dim} {human_pos} of {human_len} runs  {eta} left",
        )
        .expect("the template is valid");
        CountBar(
            ProgressBar::with_draw_target(Some(runs), target)
                .with_style(style)
                .with_prefix(label.to_owned()),
            Lines::new(quiet),
        )
    }

    /// Sets the number of runs.
    pub(crate) fn expect(&self, runs: u64) {
        self.0.set_length(runs);
    }

    /// Counts a finished run.
    pub(crate) fn count(&self) {
        let CountBar(bar, lines) = self;
        bar.inc(1);
        lines.print_if_due(|| {
            let done = bar.position();
            let rest = bar.length().filter(|runs| done < *runs).map(|runs| {
                let left = bar.elapsed().mul_f64((runs - done) as f64 / done as f64);
                format!(" of about {}; about {} left", grouped(runs), rough_time(left))
            });
            format!(
                "{}: {} runs{}",
                visible(&bar.prefix()),
                grouped(done),
                rest.unwrap_or_default()
            )
        });
    }
}

impl Drop for CountBar {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_that_overruns_leaves_the_time_of_the_later_ones_on_the_countdown() {
        let minutes = Duration::from_mins;
        let now = WallInstant::now();
        let countdown = Countdown { end: now + minutes(10), for_later: minutes(8), deadline: None };
        assert_eq!(
            [1, 9, 30].map(|past| countdown.left(now + minutes(past))),
            [9, 8, 8].map(minutes)
        );
        assert_eq!(
            [1, 9].map(|past| countdown.text(now + minutes(past))),
            ["about 9 minutes left", "this takes longer than expected"]
        );

        let limited = Countdown { deadline: Some(now + minutes(12)), ..countdown };
        assert_eq!(limited.text(now + minutes(9)), "about 3 minutes left");
    }
}
