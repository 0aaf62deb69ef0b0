//! The stages of a search. The plan lists those that run.
//!
//! | stage | module | seeds | job |
//! |---|---|---|---|
//! | evolve | `generations`, `evolve` | search | breeds and races candidates; shows the leader to the gate early |
//! | polish | `polishing`, `evolve` | search | takes single steps from the leader until none gains |
//! | choose | `choice` | validation | finds the winner and its fewest changes |
//! | front | `front` | validation | the Pareto front |
//! | guard | `guard`, `attack` | its own | the gate: looks for harm, and has what causes it repaired |
//! | confirm | `confirm`, `verdict` | held out | compares the winner with the baseline |
//! | offer replicas | `second_replicas` | both | a second answer for an import with single replicas |
//! | explain | `explain` | all | shares, evidence, curves and advice; makes the result |
//! | contest | `contest` | held out | compares the winner with the presets; `analysis` follows on request |
//!
//! `allowance` keeps each within the budget, and `unfinished` reports on a search that ends early.
//!
//! **Contract.** A stage reads the plan and the trials, and does not ask where they came from.

mod allowance;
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
mod polishing;
pub(crate) mod second_replicas;
mod unfinished;
pub(crate) mod verdict;

use std::cell::Cell;
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use self::answer::{Effort, SearchResult};
use self::evolve::course::Course;
use self::evolve::{Search, SearchEnd};
use self::guard::Guard;
use self::polishing::Polishing;
use self::second_replicas::SecondReplicas;
use self::verdict::Confirmation;
use crate::genes::space::Changes;
use crate::plan::budget::Share;
use crate::plan::method::Stage;
use crate::plan::pace::{Estimate, Pace};
use crate::plan::{SearchError, SearchPlan};
use crate::rating::Rated;
use crate::rating::trials::{BASELINE, Trials};
use crate::storage::EvolveError;

/// What a search is doing.
#[derive(Clone, Debug)]
pub enum Phase {
    /// It has timed a trial, and is about to begin. A short search leaves this out.
    Planned(Estimate),
    /// It has measured the baseline, and races the rules by hand, which have these changes.
    Starting(Vec<Vec<String>>),
    /// It runs the offspring of a generation.
    Searching {
        /// Number of the generation, from 1.
        generation: usize,
        /// The first objective of the baseline and of the best candidate so far, in words.
        text: String,
        /// The changes of that candidate.
        changes: Vec<String>,
    },
    /// It tries single changes of the best candidate.
    Polishing,
    /// It looks for faults under which the best candidate is worse than the baseline.
    Stressing,
    /// It reviews the best candidate under single faults.
    Reviewing,
    /// It replaces a candidate that the gate has rejected; the sentences say why.
    Rejecting(String),
    /// It chooses the winner and removes needless changes.
    Choosing,
    /// It compares the winner with the baseline on held-out seeds.
    Confirming,
    /// It measures what each change gives, and looks for second answers.
    Explaining,
    /// It analyzes the winner; the text says how.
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
    /// About how long the rest takes; zero while that is not known.
    pub time_left: Duration,
    /// The part of that time which later stages need, however long the present one takes.
    pub time_for_later: Duration,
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
    /// The time of a trial at each size, as far as it was measured before the first.
    pub(crate) pace: Pace,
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
            pace: Pace::default(),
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
    /// The share of the budget that is being used.
    share: Share,
    /// [`Table::trials_read`](hms_study::outcomes::Table::trials_read) before this search, and after its
    /// last stage. An analysis reads further trials.
    pub(crate) read: Range<u64>,
    polishing: Polishing,
    /// What the budget has left no room for, in sentences.
    shortfalls: Vec<String>,
    /// Whether it has left anything out for lack of time.
    is_hurried: Cell<bool>,
}

impl<'a> Run<'a> {
    /// Starts a search in a phase, with the baseline as its only member.
    pub(crate) fn begin(
        mut trials: Trials<'a>,
        phase: usize,
        surroundings: Surroundings<'a>,
    ) -> Result<Self, SearchError> {
        let read_before = trials.table.trials_read();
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
            share: Share::Generations,
            read: read_before..read_before,
            polishing: Polishing::default(),
            shortfalls: Vec::new(),
            is_hurried: Cell::new(false),
        })
    }

    /// Runs some stages in their order, within the budget.
    pub(crate) fn perform(&mut self, stages: &[Stage]) -> Result<(), SearchError> {
        let table = self.trials.table;
        let is_done = table.within(self.total_allowance(), || self.perform_each(stages))?;
        is_done.ok_or(EvolveError::BudgetSpent.into())
    }

    fn perform_each(&mut self, stages: &[Stage]) -> Result<(), SearchError> {
        for stage in stages {
            self.share = stage.share();
            match stage {
                Stage::Evolve => self.evolve()?,
                Stage::Polish => self.polish()?,
                Stage::Choose => self.choose()?,
                Stage::Front => self.find_front()?,
                Stage::Guard => self.guard()?,
                Stage::Confirm => self.confirm()?,
                Stage::OfferReplicas => self.offer_replicas()?,
                Stage::Explain => self.explain()?,
                Stage::Contest => self.contest()?,
            }

            if self.is_hurried.get() || self.trials.table.was_late() {
                self.effort.ended = SearchEnd::Time;
            }

            // The contest runs trials after the result is made.
            self.read.end = self.trials.table.trials_read();
            let trials = self.trials_read();
            if let Some(result) = &mut self.result {
                result.effort.trials = result.effort.trials.max(trials);
                result.effort.ended = self.effort.ended;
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
}
