//! Runs a search for better configurations and reports its progress. While it is paused, its
//! threads wait. When it is stopped, its folder keeps all finished trials.

use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant as WallInstant};

use hms_lab::evolve::campaign::{self, Error, Event};
use hms_lab::evolve::{Options, Start};
use hms_search::analysis::AnalysisStage;
use hms_search::{Baselines, EvolveError, Opening, StudyPhase};

use super::{Desk, Report};
use crate::view::search::{Evolving, Point, Search};

/// How often a paused thread checks whether it may continue.
const LOOK: Duration = Duration::from_millis(30);

/// Starts a search, or resumes the one in `out`.
pub fn evolve(desk: &Desk, campaign: &Path, out: &Path, opening: Opening) {
    let plan = match hms_search::load(campaign) {
        Ok(plan) => plan,
        Err(error) => return desk.say(true, error.to_string()),
    };
    let control = &desk.control;
    let stop = || {
        while control.waits() && !control.stops() {
            thread::sleep(LOOK);
        }
        control.stops()
    };
    let mut evolving = Evolving {
        job: desk.job,
        name: plan.name.clone(),
        folder: out.to_owned(),
        doing: "baseline and presets are measured first".to_owned(),
        generations: plan.settings.generations,
        candidates: (0, (plan.settings.generations + 1) * plan.settings.population as u64),
        ..Evolving::default()
    };
    let mut pace = Pace::default();
    desk.report(Report::Evolving(Box::new(evolving.clone())));
    // The tables of a generation are complete when the first candidate of the next one is reported.
    let mut shown = None;
    let show = |phase: StudyPhase| {
        evolving.step = evolving.step.max(step(&phase));
        match phase {
            StudyPhase::Searching(progress) => {
                if shown.is_some_and(|generation| generation == progress.generation) {
                    shown = None;
                    read(desk, out);
                }
                if evolving.generation != Some(progress.generation) {
                    evolving.generation = Some(progress.generation);
                    shown = Some(progress.generation);
                }
                evolving.doing = format!(
                    "generation {} of {}, {} of {} candidates, {} trials",
                    progress.generation,
                    evolving.generations,
                    progress.evaluations,
                    evolving.candidates.1,
                    progress.trials
                );
                evolving.candidates.0 = progress.evaluations;
                evolving.left = pace.left(WallInstant::now(), evolving.candidates);
                evolving.points.push(Point {
                    evaluations: progress.evaluations,
                    best: progress.best,
                    hypervolume: progress.hypervolume,
                });
            }
            StudyPhase::NothingFails => {}
            StudyPhase::Validating => {
                // All candidates are measured, and there is no estimate for what follows.
                evolving.left = None;
                evolving.doing = "the finalists run on validation seeds".to_owned();
            }
            StudyPhase::Judging(count) => {
                evolving.doing = format!("{count} configurations run on held-out seeds")
            }
            StudyPhase::Analysing(AnalysisStage::Ablation) => {
                evolving.doing = "what each change gains".to_owned()
            }
            StudyPhase::Analysing(AnalysisStage::Robustness) => {
                evolving.doing = "what small changes of the winner cost".to_owned()
            }
            StudyPhase::Analysing(AnalysisStage::OtherScenarios) => {
                evolving.doing = "the winners run in other conditions".to_owned()
            }
            StudyPhase::Analysing(AnalysisStage::Baseline(name, progress)) => {
                evolving.doing = format!("{name} runs for comparison: {} trials", progress.trials);
            }
        }
        desk.report(Report::Evolving(Box::new(evolving.clone())));
    };
    let show = Mutex::new(show);
    let progress = |event: Event<'_>| {
        if let Event::Phase(phase) = event {
            show.lock().unwrap_or_else(PoisonError::into_inner)(phase);
        }
    };
    let start = match opening {
        Opening::New => Start::Auto,
        Opening::Resume => Start::Resume,
        Opening::Fresh => Start::Fresh,
    };
    let options = Options { out: Some(out.to_owned()), start, ..Options::default() };
    // The app shows what each change gains, but nothing of the reference methods.
    match campaign::run(&plan, &options, Some(Baselines::Nothing), &progress, &stop) {
        Ok(outcome) => {
            read(desk, &outcome.study.folder);
            if outcome.check_chosen(&plan).is_err() {
                desk.say(
                    true,
                    "Nothing was chosen: no finalist could be measured on every validation seed. \
                     The report says more.",
                );
            }
        }
        Err(Error::Search(EvolveError::Stopped { folder, .. })) => {
            read(desk, &folder);
            desk.say(
                false,
                format!("The search is kept in {}: Resume continues it.", folder.display()),
            )
        }
        Err(Error::Search(EvolveError::Occupied { folder })) => desk.say(
            true,
            format!(
                "{} holds a search already: press Resume to continue it, or Start again, which \
                 keeps the results of trials.",
                folder.display()
            ),
        ),
        Err(error) => desk.say(true, error.to_string()),
    }
}

/// The number of steps that are over when a phase begins.
fn step(phase: &StudyPhase) -> u32 {
    match phase {
        StudyPhase::Searching(_) | StudyPhase::NothingFails => 0,
        StudyPhase::Validating => 1,
        StudyPhase::Judging(_) => 2,
        StudyPhase::Analysing(AnalysisStage::Ablation) => 3,
        StudyPhase::Analysing(AnalysisStage::Robustness) => 4,
        StudyPhase::Analysing(AnalysisStage::OtherScenarios | AnalysisStage::Baseline(..)) => 5,
    }
}

/// How fast candidates are measured, from when this process began to measure them.
#[derive(Default)]
struct Pace {
    first: Option<(WallInstant, u64)>,
}

impl Pace {
    /// About how long the rest takes if it continues as before.
    fn left(&mut self, now: WallInstant, (done, planned): (u64, u64)) -> Option<Duration> {
        let (began, known) = *self.first.get_or_insert((now, done));
        let measured = done.checked_sub(known).filter(|measured| *measured > 0)?;
        Some(
            now.duration_since(began)
                .mul_f64(planned.saturating_sub(done) as f64 / measured as f64),
        )
    }
}

/// Reads the results of a search so far, if a generation is complete.
fn read(desk: &Desk, folder: &Path) {
    if !Search::is_in(folder) {
        return;
    }
    match Search::read(folder) {
        Ok(search) => desk.report(Report::Searched(Arc::new(search))),
        Err(error) => desk.say(true, error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_left_is_that_of_the_candidates_that_are_left() {
        let (mut pace, begin) = (Pace::default(), WallInstant::now());
        let at = |seconds: u64| begin + Duration::from_secs(seconds);
        assert_eq!(
            pace.left(at(0), (40, 100)),
            None,
            "a search that was resumed knows nothing of its pace yet"
        );
        assert_eq!(pace.left(at(10), (60, 100)), Some(Duration::from_secs(20)));
        assert_eq!(pace.left(at(30), (100, 100)), Some(Duration::ZERO));
    }
}
