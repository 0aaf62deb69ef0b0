//! A search of the drafted scenario: its cost before it starts, its progress, and its results.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_machine::format::{counted, grouped};
use hms_results::export::Sheet;
use hms_results::plots::{Chart, ChartCurve};
use hms_search::tuning::folder::{History, StoredResult};
use hms_search::tuning::{Figures, Finding, NoRecommendation, Objective, percent, time_text};

use super::run::Figure;

/// What a search would cost.
#[derive(Clone, Debug, PartialEq)]
pub struct Cost {
    /// The number of settings that it may change.
    pub settings: usize,
    /// Their kinds, such as `timeout`.
    pub kinds: Vec<&'static str>,
    /// The most trials that it takes; it ends sooner if it converges.
    pub trials: u64,
    /// How long these take on this machine, in seconds, from one trial that was timed.
    pub seconds: f64,
    /// The cores that it uses.
    pub cores: usize,
}

impl Cost {
    /// The cost in a sentence.
    pub fn sentence(&self) -> String {
        format!(
            "Tuning {} takes up to {} trials, and about {} on {}.",
            counted(self.settings, "setting"),
            grouped(self.trials.next_multiple_of(100)),
            rough_time(self.seconds),
            counted(self.cores, "core")
        )
    }
}

/// A time to wait, rounded up.
fn rough_time(seconds: f64) -> String {
    match seconds {
        ..90.0 => format!("{:.0} s", (seconds / 5.0).ceil().max(1.0) * 5.0),
        ..5_400.0 => format!("{:.0} min", (seconds / 60.0).ceil()),
        _ => format!("{:.1} h", seconds / 3_600.0),
    }
}

/// The cost of a search of some inputs, or why they cannot be searched.
#[derive(Clone, Debug, PartialEq)]
pub struct Estimate {
    /// The id of the inputs.
    pub run_id: String,
    /// `None` while it is being made.
    pub cost: Option<Result<Cost, String>>,
}

/// A search in progress.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Progress {
    /// The job that runs it.
    pub job: u64,
    /// What it does, as a sentence.
    pub doing: String,
    /// Trials so far.
    pub done: u64,
    /// About how many there will be.
    pub expected: u64,
    /// How long it has run.
    pub spent: std::time::Duration,
}

impl Progress {
    /// The trials so far, and the time that is left at this pace.
    pub fn text(&self) -> String {
        // The first trials say little about the pace.
        const TRIALS_MIN: u64 = 40;
        let trials = format!(
            "{} of up to {} trials",
            grouped(self.done),
            grouped(self.expected.max(self.done))
        );
        if self.done < TRIALS_MIN {
            return trials;
        }
        let left = self.expected.saturating_sub(self.done) as f64 / self.done as f64;
        format!("{trials}, about {} left", rough_time(left * self.spent.as_secs_f64()))
    }
}

/// What the folder of a search holds.
#[derive(Clone, Debug)]
pub struct Optimization {
    /// The folder.
    pub folder: PathBuf,
    /// The scenario with the baseline; `None` for an unfinished search that was opened.
    pub inputs: Option<Inputs>,
    /// The generations so far.
    pub history: History,
    /// The candidates that no other beats in both error rate and latency, by rising latency. Only
    /// those that ran on all search seeds take part.
    pub front: Vec<usize>,
    /// The recommended candidate. It may be none of the search, since needless changes are removed
    /// afterwards.
    pub winner: Option<usize>,
    /// The result, once the search has ended.
    pub result: Option<StoredResult>,
}

impl Optimization {
    /// Reads a folder; `None` if the search has written no table yet.
    ///
    /// # Errors
    /// If a file is damaged.
    pub fn read(folder: &Path) -> Result<Option<Optimization>, NoRecommendation> {
        let Some(history) = History::read(folder)? else { return Ok(None) };
        let result = StoredResult::read(folder)?;
        let lines = |text: &str| text.lines().map(str::to_owned).collect::<BTreeSet<_>>();
        let confirmed = result.as_ref().filter(|result| result.verdict.finding.is_confirmed());
        let winner = confirmed.and_then(|result| {
            let changes =
                result.findings.changes.iter().map(|change| change.text.clone()).collect();
            history.candidates.iter().position(|candidate| lines(&candidate.text) == changes)
        });
        Ok(Some(Optimization {
            winner,
            folder: folder.to_owned(),
            inputs: result.as_ref().map(|result| result.inputs.clone()),
            front: front(&history),
            history,
            result,
        }))
    }

    /// The result, if it recommends changes.
    pub fn confirmed(&self) -> Option<&StoredResult> {
        self.result.as_ref().filter(|result| result.verdict.finding.is_confirmed())
    }

    /// The name of what is minimized.
    pub fn objective(&self) -> &'static str {
        match self.history.objective {
            Objective::ErrorRate => "error rate",
            Objective::SloExcess => "excess over the SLO limits",
        }
    }

    /// The result in one sentence; `None` until the search has ended.
    pub fn sentence(&self) -> Option<String> {
        let result = self.result.as_ref()?;
        if !result.verdict.finding.is_confirmed() {
            return Some(result.verdict.conclusion.clone());
        }
        let comparison = result.in_scenario();
        let changes = match result.findings.changes.len() {
            1 => "One change cuts".to_owned(),
            count => format!("{count} changes cut"),
        };
        let [before, after] = [&comparison.baseline, &comparison.optimized]
            .map(|figures| percent(self.history.objective.of(figures)));
        let has_cost = result.verdict.finding == Finding::ConfirmedWithWarnings;
        Some(format!(
            "{changes} the {} from {before} to {after}, confirmed on {} seeds that the search never \
             used{}.",
            self.objective(),
            comparison.seeds,
            if has_cost { ", but at a cost" } else { "" }
        ))
    }

    /// The main figures of the winner beside those of the baseline, on held-out seeds.
    pub fn figures(&self) -> Option<[Figure; 4]> {
        let result = self.result.as_ref()?;
        let comparison = result.in_scenario();
        let figure = |name: &str, objective, of: fn(&Figures) -> f64, text: fn(f64) -> String| {
            let (before, after) = (of(&comparison.baseline), of(&comparison.optimized));
            let has_changed = (after - before).abs() > 0.05 * before;
            Figure {
                name: name.to_owned(),
                value: text(after),
                note: format!("was {}", text(before)),
                is_good: (has_changed && result.verdict.finding != Finding::Inconclusive)
                    .then_some(after < before),
                help: crate::figures::meaning(objective).to_owned(),
            }
        };
        let mut errors = figure("Error rate", "client_loss", |all| all.error_rate, percent);
        if result.findings.error_rate_improvement.is_some() {
            errors.note += &format!("; {}", result.findings.error_rate_change());
        }
        let two_decimals = |value: f64| format!("{value:.2}");
        Some([
            errors,
            figure(
                "Latency p99, failures at their deadline",
                "latency_all_p99",
                |all| all.latency_p99,
                time_text,
            ),
            figure(
                "Attempts per request",
                "attempts_per_request",
                |all| all.attempts_per_request,
                two_decimals,
            ),
            if comparison.baseline.duplicate_writes.is_some() {
                figure(
                    "Writes executed twice",
                    "duplicate_writes",
                    |all| all.duplicate_writes.unwrap_or(0.0),
                    percent,
                )
            } else {
                figure("Wasted work", "wasted_work", |all| all.wasted_work, percent)
            },
        ])
    }

    /// The best candidate after each generation, as stairs.
    pub fn stairs(&self) -> Vec<[f64; 2]> {
        let best = &self.history.best;
        let steps = best.windows(2).flat_map(|pair| [[pair[1][0], pair[0][1]], pair[1]]);
        best.first().copied().into_iter().chain(steps).collect()
    }

    /// The convergence, for saving.
    pub fn convergence_chart(&self) -> Chart {
        let stairs: Vec<[f64; 2]> = self.stairs().iter().map(|[x, y]| [*x, 100.0 * y]).collect();
        let baseline = stairs.iter().map(|[x, _]| [*x, stairs[0][1]]).collect();
        let curve = |name: &str, points| ChartCurve { name: name.to_owned(), points, dots: false };
        Chart {
            title: "Convergence".to_owned(),
            subtitle: "Means over the search seeds".to_owned(),
            across: "trials".to_owned(),
            up: format!("{} (%)", self.objective()),
            curves: vec![curve("best candidate", stairs), curve("your settings", baseline)],
            bands: Vec::new(),
        }
    }

    /// The trade-off, for saving.
    pub fn front_chart(&self) -> Chart {
        let all = &self.history.candidates;
        let curve = |name: &str, rows: &mut dyn Iterator<Item = usize>, dots| ChartCurve {
            name: name.to_owned(),
            points: rows.map(|row| [all[row].latency_p99, 100.0 * all[row].error_rate]).collect(),
            dots,
        };
        Chart {
            title: "Pareto front".to_owned(),
            subtitle: "Means over the search seeds".to_owned(),
            across: "latency p99 (s)".to_owned(),
            up: "error rate (%)".to_owned(),
            curves: vec![
                curve("candidates", &mut (0..all.len()), true),
                curve("Pareto front", &mut self.front.iter().copied(), false),
            ],
            bands: Vec::new(),
        }
    }

    /// All candidates, for saving.
    pub fn candidates_sheet(&self) -> Sheet {
        let all = || self.history.candidates.iter();
        Sheet::new("candidates")
            .texts("changes", all().map(|one| Some(one.text.replace('\n', "; "))))
            .numbers("seeds", all().map(|one| Some(one.seeds as f64)))
            .numbers("client_loss", all().map(|one| Some(one.error_rate)))
            .numbers("latency_all_p99", all().map(|one| Some(one.latency_p99)))
    }

    /// The winner's changes, for saving.
    pub fn changes_sheet(&self) -> Sheet {
        let all = || self.result.iter().flat_map(|result| &result.findings.changes);
        Sheet::new("changes")
            .texts("place", all().map(|one| Some(one.place.clone())))
            .texts("setting", all().map(|one| Some(one.label.clone())))
            .texts("before", all().map(|one| Some(one.before.clone())))
            .texts("after", all().map(|one| Some(one.after.clone())))
            .numbers("share", all().map(|one| Some(one.share)))
            .texts("native", all().map(|one| one.native.clone()))
    }
}

fn front(history: &History) -> Vec<usize> {
    let all = &history.candidates;
    let mut rows: Vec<usize> = (0..all.len()).filter(|row| all[*row].is_complete()).collect();
    rows.sort_by(|one, other| {
        let (one, other) = (&all[*one], &all[*other]);
        one.latency_p99
            .total_cmp(&other.latency_p99)
            .then(one.error_rate.total_cmp(&other.error_rate))
    });
    let mut least = f64::INFINITY;
    rows.retain(|row| {
        let is_better = all[*row].error_rate < least;
        least = least.min(all[*row].error_rate);
        is_better
    });
    rows
}

#[cfg(test)]
mod tests {
    use hms_search::tuning::folder::Candidate;

    use super::*;

    #[test]
    fn the_front_has_no_candidate_that_another_beats_and_none_that_was_stopped_early() {
        let candidate = |(latency_p99, error_rate, seeds)| Candidate {
            trials: 0.0,
            seeds,
            objective: error_rate,
            error_rate,
            latency_p99,
            text: String::new(),
            overrides: String::new(),
        };
        let all = [(3.0, 0.1, 10), (1.0, 0.3, 10), (2.0, 0.4, 10), (0.1, 0.0, 2)];
        let candidates = all.map(candidate).to_vec();
        let history = History { objective: Objective::ErrorRate, best: Vec::new(), candidates };
        assert_eq!(front(&history), [1, 0]);
    }
}
