//! Progress bars. They are drawn on stderr, and only if that is a terminal.

use std::cell::Cell;
use std::io::IsTerminal;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant as WallInstant};

use hms_machine::format::grouped;
use hms_search::analysis::AnalysisStage;
use hms_search::tuning::{Phase, TuningProgress};
use hms_search::{Baselines, Progress as SearchProgress, SearchCampaign, StudyPhase};
use hms_trial::Progress;
use indicatif::{HumanDuration, ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle};

use crate::interrupt;
use crate::output::visible;
use crate::time_limit::TimeLimit;

/// Steps of the bar; simulated time is shown beside it.
const STEPS: u64 = 1_000;
/// Time between two updates of a run's bar, which receives progress thousands of times per second.
const REFRESH: Duration = Duration::from_millis(50);

/// The style of every bar. The remaining time is capped by `--minutes`.
fn style(time_limit: Option<TimeLimit>) -> ProgressStyle {
    let left = move |state: &ProgressState, text: &mut dyn std::fmt::Write| {
        let most = time_limit.and_then(|time_limit| time_limit.left()).unwrap_or(Duration::MAX);
        // The text is in memory.
        let _ = write!(text, "{:#}", HumanDuration(state.eta().min(most)));
    };
    ProgressStyle::with_template(
        "{prefix:.bold} {wide_bar:.cyan/dim} {percent:>3} %  {msg}  {left} left",
    )
    .expect("the template is valid")
    .with_key("left", left)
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

/// The bar of a search: it moves with trials, up to the last one of the report, and shows
/// generation, best, hypervolume and trials per second.
pub(crate) struct SearchBar {
    bar: ProgressBar,
    began: WallInstant,
    trials: AtomicU64,
    /// Candidates of the whole search.
    candidates: u64,
    /// Trials that follow the search, and how many reference searches of the same length are run.
    after: (u64, u64),
}

impl SearchBar {
    /// The bar of a planned search.
    pub(crate) fn new(
        plan: &SearchCampaign,
        analysis: Option<Baselines>,
        time_limit: TimeLimit,
        quiet: bool,
    ) -> Self {
        let shown = !quiet && std::io::stderr().is_terminal();
        let target =
            if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let middle = |(least, most): (u64, u64)| least.midpoint(most);
        let references = match analysis {
            None | Some(Baselines::Nothing) => 0,
            Some(Baselines::Plain) => 2,
            Some(Baselines::All) => 3,
        };
        let verdict = middle(plan.trials_afterwards());
        let after = (verdict + analysis.map_or(0, |_| plan.trials_of_analysis()), references);
        let search = middle(plan.trials()).saturating_sub(verdict);
        let bar = ProgressBar::with_draw_target(Some(search * (1 + references) + after.0), target)
            .with_style(style(Some(time_limit)));
        let bar = bar.with_prefix(visible(&plan.name).into_owned());
        let candidates = (plan.settings.generations + 1) * plan.settings.population as u64;
        SearchBar { bar, began: WallInstant::now(), trials: AtomicU64::new(0), candidates, after }
    }

    /// Counts a finished trial.
    pub(crate) fn count(&self) {
        let done = self.trials.fetch_add(1, Ordering::Relaxed) + 1;
        // The estimate was too low, and the bar must not be full yet.
        if self.bar.length().is_some_and(|length| done >= length) {
            self.bar.set_length(done + done / 20 + 1);
        }
        self.bar.set_position(done);
    }

    /// Hides the bar while `print` writes to the terminal.
    pub(crate) fn suspend<T>(&self, print: impl FnOnce() -> T) -> T {
        self.bar.suspend(print)
    }

    /// Estimates the remaining trials from the mean per candidate so far.
    fn expect(&self, progress: &SearchProgress) {
        let done = self.trials.load(Ordering::Relaxed);
        let left = left_trials(progress.trials, progress.evaluations, self.candidates);
        self.bar.set_length(done + left + self.after.0 + self.after.1 * (progress.trials + left));
    }

    /// Shows how far the search is.
    pub(crate) fn show(&self, phase: StudyPhase) {
        let rate = self.trials.load(Ordering::Relaxed) as f64
            / self.began.elapsed().as_secs_f64().max(1e-9);
        match phase {
            StudyPhase::Searching(progress) => {
                let number = |value: Option<f64>| {
                    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.4}"))
                };
                let (best, volume) = (number(progress.best), number(progress.hypervolume));
                let generation = progress.generation;
                self.bar.set_message(format!(
                    "generation {generation}  best {best}  hypervolume {volume}  {rate:.1} \
                     trials/s"
                ));
                self.expect(&progress);
            }
            StudyPhase::NothingFails => {}
            StudyPhase::Validating => self
                .bar
                .set_message("simplifying the best; finalists on validation seeds".to_owned()),
            StudyPhase::Judging(count) => {
                self.bar.set_message(format!("{count} configurations on held-out seeds"))
            }
            StudyPhase::Analysing(AnalysisStage::Ablation) => {
                self.bar.set_message("effect of each changed parameter".to_owned())
            }
            StudyPhase::Analysing(AnalysisStage::Robustness) => {
                self.bar.set_message("robustness against small changes".to_owned())
            }
            StudyPhase::Analysing(AnalysisStage::OtherScenarios) => {
                self.bar.set_message("the winner in other conditions".to_owned())
            }
            StudyPhase::Analysing(AnalysisStage::Baseline(name, progress)) => {
                self.bar
                    .set_message(format!("{name}: {} trials  {rate:.1} trials/s", progress.trials));
            }
        }
    }
}

impl Drop for SearchBar {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// Trials that the rest of the candidates take, if they take as many each as those so far.
fn left_trials(trials: u64, measured: u64, candidates: u64) -> u64 {
    let each = trials as f64 / measured.max(1) as f64;
    (each * candidates.saturating_sub(measured) as f64) as u64
}

/// The bar of the search of a scenario, from its first trial to its verdict.
pub(crate) struct TuningBar(ProgressBar);

impl TuningBar {
    /// A bar labelled `label`; with `quiet`, or if stderr is not a terminal, it shows nothing.
    pub(crate) fn new(label: &str, time_limit: TimeLimit, quiet: bool) -> Self {
        let shown = !quiet && std::io::stderr().is_terminal();
        let target =
            if shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let bar =
            ProgressBar::with_draw_target(Some(STEPS), target).with_style(style(Some(time_limit)));
        TuningBar(
            bar.with_prefix(visible(label).into_owned()).with_message("running your settings"),
        )
    }

    /// Counts a finished trial. The bar is never full before the verdict is there.
    pub(crate) fn count(&self) {
        if self.0.length().is_some_and(|length| self.0.position() + 1 < length) {
            self.0.inc(1);
        }
    }

    /// Shows what the search is doing, and how much is left.
    pub(crate) fn show(&self, progress: TuningProgress) {
        self.0.set_length(progress.expected);
        self.0.set_position(progress.done);
        self.0.set_message(match progress.phase {
            Phase::Searching { generation, text } => format!("generation {generation}, {text}"),
            Phase::Stressing => "trying other faults on the best candidate".to_owned(),
            Phase::Choosing => "choosing the fewest changes".to_owned(),
            Phase::Confirming => "confirming on held-out seeds".to_owned(),
        });
    }
}

impl Drop for TuningBar {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

/// The bar of runs that are only counted.
pub(crate) struct CountBar(ProgressBar);

impl CountBar {
    /// A bar for `runs` runs; with `quiet`, or if stderr is not a terminal, it shows nothing.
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
        )
    }

    /// Counts a finished run.
    pub(crate) fn count(&self) {
        self.0.inc(1);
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
    fn a_search_has_as_many_trials_left_as_its_candidates_have_taken_so_far() {
        assert_eq!(
            [(100, 10, 40), (100, 40, 40), (7, 0, 3)].map(|(a, b, c)| left_trials(a, b, c)),
            [300, 0, 21]
        );
    }
}
