//! Compares searches. Each is a plan, and a [`Harness`] runs them and judges what they find on the
//! same seeds, which none of them has seen.
//!
//! | module | compares |
//! |---|---|
//! | [`variants`] | the `algorithms` of a campaign, over repetitions |
//! | [`benchmark`] | any method on frozen problems, up to its verdict |
//! | [`by_hand`] | a search of many services with the uniform policies that pass its gate |
//! | `references` | a finished search with simple methods, and with a fresh one in each phase |

pub mod benchmark;
pub mod by_hand;
pub(crate) mod references;
pub mod variants;

use hms_evolve::run::Evaluation;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::{Stopped, Table};
use hms_study::trials::Measured;
use serde::Serialize;

use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::rate;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::stages::{Run, Surroundings};
use crate::storage::EvolveError;

/// The seeds of each other condition on which a candidate is judged.
const OTHER_SEEDS: usize = 4;

/// How far a search for comparison has come.
#[derive(Clone, Copy, Debug, Default)]
pub struct Progress {
    /// Generations that are complete.
    pub generation: u64,
    /// Their trials.
    pub trials: u64,
}

/// A search that has ended.
#[derive(Clone, Debug, Default)]
pub struct Searched {
    /// What its generations have taken.
    pub progress: Progress,
    /// `None` if it has no genes, or its baseline fails.
    winner: Option<Configuration>,
    /// The winner on the seeds of the harness.
    measurements: Vec<Measured>,
    /// Its losses and violations there.
    pub evaluation: Evaluation,
}

impl Searched {
    /// The winner's loss in the first objective; `None` if there is none, or it fails.
    pub fn loss(&self) -> Option<f64> {
        self.evaluation.objectives.first().copied()
    }
}

/// A candidate on the fresh seeds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Judgement {
    /// Its objective as a share of the baseline's, with a fallback response as a tenth of an error; at
    /// least 1 unless it is feasible.
    pub loss: f64,
    /// Its objective.
    pub value: f64,
    /// The baseline's.
    pub baseline: f64,
    /// Whether it keeps the user's constraints, and all limits in every condition in which the search
    /// ranks candidates.
    pub feasible: bool,
    /// By how much it misses these together.
    #[serde(skip)]
    pub(crate) violation: f64,
    /// The number of its changes.
    pub changes: usize,
}

/// The trials and the seeds by which all searches of a comparison are judged.
pub(crate) struct Harness<'a> {
    pub(crate) trials: Trials<'a>,
    pub(crate) seeds: &'a [Seed],
}

impl<'a> Harness<'a> {
    /// One in the last conditions of a plan.
    pub(crate) fn new(
        plan: &'a SearchPlan,
        table: &'a Table<'a>,
        seeds: &'a [Seed],
    ) -> Result<Self, Stopped> {
        Ok(Harness { trials: Trials::in_phase(plan, table, plan.last_phase())?, seeds })
    }

    /// Runs a [rival](SearchPlan::rival) without a folder, `starts` first, and measures its winner.
    fn search(
        &self,
        rival: &SearchPlan,
        starts: Vec<Changes>,
        show: &dyn Fn(Progress),
    ) -> Result<Searched, Stopped> {
        if rival.genes().is_empty() {
            return Ok(Searched::default());
        }
        let progress = std::cell::Cell::new(Progress::default());
        let record = |run: &Run<'_>| {
            let generation = run.search.generation() as u64;
            progress.set(Progress { generation, trials: run.search.trials_used(&run.trials) });
            show(progress.get());
            Ok(())
        };
        let trials = Trials::new(rival, self.trials.table);
        let winner = Run::begin(trials, 0, Surroundings::quiet(&record)).and_then(|mut run| {
            run.search.queue(starts);
            run.perform(&rival.stages).map(|()| rival.space.apply(run.winner()))
        });
        if let Err(SearchError::Folder(EvolveError::Interrupted)) = winner {
            return Err(Stopped);
        }
        Ok(Searched { progress: progress.get(), ..self.measure(winner.ok())? })
    }

    /// What a search would be that ends with this winner at once.
    fn measure(&self, winner: Option<Configuration>) -> Result<Searched, Stopped> {
        let measurements = self.trials.measure(winner.as_slice(), self.seeds)?.concat();
        let evaluation = self.trials.criteria().goals().evaluate(&measurements);
        Ok(Searched { progress: Progress::default(), winner, measurements, evaluation })
    }

    /// Rates a candidate as a search does. Also returns its gain, whether or not it keeps the limits.
    /// The baseline must not fail.
    pub(crate) fn judge(&mut self, candidate: &Changes) -> Result<(Judgement, f64), Stopped> {
        let Harness { trials, seeds } = self;
        let scoring = scoring_on(trials, seeds)?;
        let sample = Sample::new(seeds, &seeds[..seeds.len().min(OTHER_SEEDS)]);
        let rated = rate(trials, &scoring, std::slice::from_ref(candidate), sample)?.remove(0);

        let figures = trials.mean(candidate, (Condition::Scenario, seeds));
        let misses = |figures| scoring.criteria.misses(&scoring.unit, figures).iter().sum();
        let violation = rated.violation + figures.as_ref().map_or(0.0, misses);
        let loss = 1.0 - rated.gain;
        let judgement = Judgement {
            loss: if violation == 0.0 { loss } else { loss.max(1.0) },
            value: figures.map_or(f64::INFINITY, |figures| figures.loss(0)),
            baseline: scoring.unit.loss(0),
            feasible: violation == 0.0,
            violation,
            changes: candidate.len(),
        };
        Ok((judgement, rated.gain))
    }
}

/// The scoring whose unit is the baseline's loss on these seeds.
fn scoring_on(trials: &mut Trials<'_>, seeds: &[Seed]) -> Result<Scoring, Stopped> {
    let batch = (Condition::Scenario, seeds);
    trials.run(&[], &[batch])?;
    let unit = trials.mean(BASELINE, batch).expect("the baseline does not fail");
    Ok(Scoring::new(trials.criteria().clone(), unit))
}
