//! The stages of a search. The plan lists those that run.
//!
//! | stage | module | seeds | job |
//! |---|---|---|---|
//! | evolve | `generations`, `evolve` | search | breeds and races candidates; shows the leader to the gate early |
//! | choose | `choice`, `survivors` | validation | finds the winner and its fewest changes |
//! | front | `front` | validation | the Pareto front |
//! | guard | `guard`, `attack` | its own | the gate: looks for harm, and has what causes it repaired |
//! | confirm | `confirm`, `verdict` | held out | compares the winner with the baseline |
//! | offer replicas | `second_replicas` | both | a second answer for an import with single replicas |
//! | explain | `explain` | all | shares, evidence, curves and advice; makes the result |
//! | contest, analyze | `contest`, `analysis` | held out | a campaign's presets and analysis |
//!
//! **Contract.** A stage reads the plan and the trials, and does not ask where they came from.

pub mod analysis;
pub(crate) mod answer;
pub(crate) mod attack;
pub(crate) mod choice;
mod confirm;
mod contest;
pub(crate) mod evolve;
pub(crate) mod explain;
pub(crate) mod front;
pub(crate) mod generations;
pub(crate) mod guard;
pub(crate) mod second_replicas;
mod survivors;
pub(crate) mod verdict;

use std::path::Path;
use std::time::{Duration, Instant};

use self::answer::{Effort, SearchResult};
use self::evolve::course::Course;
use self::evolve::{Search, SearchEnd};
use self::guard::Guard;
use self::second_replicas::SecondReplicas;
use self::verdict::Confirmation;
use crate::genes::space::Changes;
use crate::plan::method::Stage;
use crate::plan::pace::{Estimate, Pace};
use crate::plan::{SearchError, SearchPlan};
use crate::rating::Rated;
use crate::rating::trials::{BASELINE, Trials};

/// With a time limit, the search leaves this many times the expected time of choice and verdict.
const TIME_RESERVE: f64 = 1.5;
/// On a scaled model, the generations get at least this share of a time limit. The verdict then
/// takes fewer cases.
const SEARCH_TIME_MIN: f64 = 0.2;

/// What a search is doing.
#[derive(Clone, Debug)]
pub enum Phase {
    /// It has timed a trial, and is about to begin. A short search leaves this out.
    Planned(Estimate),
    /// It runs the offspring of a generation.
    Searching {
        /// Number of the generation, from 1.
        generation: usize,
        /// The first objective of the baseline and of the best candidate so far, in words.
        text: String,
        /// The changes of that candidate.
        changes: Vec<String>,
    },
    /// It looks for faults under which the best candidate is worse than the baseline.
    Stressing,
    /// It chooses the winner and removes needless changes.
    Choosing,
    /// It compares the winner with the baseline on held-out seeds.
    Confirming,
    /// It analyzes the winner of a campaign; the text says how.
    Analyzing(String),
}

/// How far a search has come.
#[derive(Clone, Debug)]
pub struct SearchProgress {
    /// What it is doing.
    pub phase: Phase,
    /// Trials so far.
    pub done: u64,
    /// About how many there will be in all.
    pub expected: u64,
    /// About how long the rest takes, if the last trials are larger than those so far.
    pub time_left: Option<Duration>,
    /// Whether the error rate is an objective, but the baseline fails no request. Only the first
    /// generation says so.
    pub nothing_fails: bool,
}

/// What a search knows of the world outside.
#[derive(Clone, Copy)]
pub(crate) struct Surroundings<'a> {
    /// The folder that the result names.
    pub(crate) folder: &'a Path,
    pub(crate) show: &'a dyn Fn(SearchProgress),
    /// Called before the first generation, after each, and with a result that awaits its analysis.
    pub(crate) record: &'a dyn Fn(&Run<'_>) -> Result<(), SearchError>,
    pub(crate) began: Instant,
    /// The search ends early enough to be done after about this time.
    pub(crate) time: Option<Duration>,
    /// The measured time of a trial at each size, if later trials are larger than the first ones.
    pub(crate) pace: Option<Pace>,
}

impl<'a> Surroundings<'a> {
    /// Without a folder, a time limit or anyone to watch.
    pub(crate) fn quiet(record: &'a dyn Fn(&Run<'_>) -> Result<(), SearchError>) -> Self {
        Surroundings {
            folder: Path::new(""),
            show: &|_| {},
            record,
            began: Instant::now(),
            time: None,
            pace: None,
        }
    }
}

/// A search in progress: what each stage leaves for the next.
pub(crate) struct Run<'a> {
    pub(crate) plan: &'a SearchPlan,
    pub(crate) trials: Trials<'a>,
    pub(crate) search: Search<'a>,
    /// The generations as the tables have them.
    pub(crate) course: Course,
    pub(crate) effort: Effort,
    /// The candidates that were rated for the choice, the winner first.
    pub(crate) finalists: Vec<Rated>,
    /// The points that a user can pick, the chosen one first.
    pub(crate) front: Vec<Changes>,
    pub(crate) guard: Guard,
    confirmation: Option<Confirmation>,
    /// The second answer that adds replicas, if they bring most of the gain.
    with_replicas: Option<(Changes, SecondReplicas)>,
    pub(crate) result: Option<SearchResult>,
    surroundings: Surroundings<'a>,
}

impl<'a> Run<'a> {
    /// Starts a search in a phase, with the baseline as its only member.
    pub(crate) fn begin(
        mut trials: Trials<'a>,
        phase: usize,
        surroundings: Surroundings<'a>,
    ) -> Result<Self, SearchError> {
        let search = generations::begin(&mut trials, phase)?;
        Ok(Run {
            plan: trials.plan,
            guard: Guard::new(trials.plan.method.tolerance),
            trials,
            search,
            course: Course::default(),
            effort: Effort {
                ended: SearchEnd::Trials,
                generations: 0,
                candidates: 0,
                trials: 0,
                earlier_verdicts: 0,
            },
            finalists: Vec::new(),
            front: Vec::new(),
            confirmation: None,
            with_replicas: None,
            result: None,
            surroundings,
        })
    }

    /// Runs some stages in their order.
    pub(crate) fn perform(&mut self, stages: &[Stage]) -> Result<(), SearchError> {
        for stage in stages {
            match stage {
                Stage::Evolve => self.evolve()?,
                Stage::Choose => self.choose()?,
                Stage::Front => self.find_front()?,
                Stage::Guard => self.guard()?,
                Stage::Confirm => self.confirm()?,
                Stage::OfferReplicas => self.offer_replicas()?,
                Stage::Explain => self.explain()?,
                Stage::Contest => self.contest()?,
                Stage::Analyze => self.analyze()?,
            }
        }
        Ok(())
    }

    /// The changes of the winner, once there is one.
    pub(crate) fn winner(&self) -> &Changes {
        &self.finalists[0].changes
    }

    /// The recommended changes: the winner's if its gain is confirmed, or else none.
    pub(crate) fn recommended(&self) -> &Changes {
        let confirmation = self.confirmation.as_ref().expect("the verdict comes first");
        if confirmation.finding.is_confirmed() { self.winner() } else { BASELINE }
    }

    /// Takes over the result of a choice.
    fn set_finalists(&mut self, finalists: Vec<Rated>) {
        self.front = vec![finalists[0].changes.clone()];
        self.finalists = finalists;
    }

    /// About how many trials the stages after the generations take.
    fn later_trials(&self) -> u64 {
        self.plan.choice_trials() + self.plan.verdict_trials()
    }

    /// About how many trials are left in all.
    fn trials_left(&self) -> u64 {
        self.plan.expected_trials().saturating_sub(self.trials.count()).max(self.later_trials())
    }

    /// Whether the time limit leaves no room for `more` trials before choice and verdict.
    fn is_time_up(&self, more: u64) -> bool {
        let Surroundings { began, time: Some(time), pace, .. } = self.surroundings else {
            return false;
        };
        let spent = began.elapsed();
        let trials = more + self.later_trials();
        if let Some(pace) = pace {
            let rest = pace.time_of(self.plan, trials).as_secs_f64();
            return spent >= time.mul_f64(SEARCH_TIME_MIN)
                && TIME_RESERVE * rest >= time.saturating_sub(spent).as_secs_f64();
        }
        // The remaining trials are expected to take as long each as those so far.
        spent + spent.mul_f64(TIME_RESERVE * trials as f64 / self.trials.count() as f64) >= time
    }

    fn show(&self, phase: Phase, left: u64) {
        (self.surroundings.show)(self.progress(phase, left));
    }

    fn progress(&self, phase: Phase, left: u64) -> SearchProgress {
        let done = self.trials.count();
        let time_left = self.surroundings.pace.map(|pace| pace.time_of(self.plan, left));
        SearchProgress { phase, done, expected: done + left, time_left, nothing_fails: false }
    }
}
