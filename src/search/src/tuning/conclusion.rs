//! The end of a search: the verdict on its winner, or on another point of its front that a user
//! has picked.

use std::collections::BTreeMap;

use hms_evolve::noise::seeds::{Decision, SeedPlan};
use hms_machine::Seed;
use hms_scenario::model::Arrivals;

use super::folder::StoredResult;
use super::recommendation::Stored;
use super::result::{Change, Effort, TuningResult};
use super::run::{Phase, Run, TuningOptions, run_in, stopped_in};
use super::{report, tables};
use crate::campaign::settings::{CASES_GROWTH_MAX, CASES_MIN};
use crate::campaign::sizes::Sizes;
use crate::evaluation::Stopped;
use crate::evaluation::size::Size;
use crate::genes::space::Changes;
use crate::search::attack;
use crate::search::attack::{CASES_MAX, StressCase, StressTest};
use crate::search::choice;
use crate::search::conditions::Condition;
use crate::search::front::{Point, StoredChange};
use crate::search::generations::SearchEnd;
use crate::search::problem::{TuningError, TuningProblem};
use crate::search::rating::{Rated, Sample, rate};
use crate::search::recovery::Recovery;
use crate::search::scoring::Scoring;
use crate::search::trials::BASELINE;
use crate::search::verdict::{self, Confirmation, Finding};
use crate::search::{evidence, sensitivity, survivors, weak_points};
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::{EvolveError, Folder};
use crate::stress::faults::Faults;

/// The most verdicts of a search. Each further one follows a collapse, on new held-out seeds.
const VERDICTS_MAX: usize = 3;

/// What a user wants to have confirmed in place of the winner.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Pick {
    /// The number of a point of the front; `None`: the one that is chosen.
    pub point: Option<usize>,
    /// The changes to leave out, by their [`StoredChange::text`].
    pub without: Vec<String>,
}

/// What the validation seeds have chosen.
pub(super) struct Choice {
    pub(super) scoring: Scoring,
    /// The winner first.
    pub(super) finalists: Vec<Rated>,
    /// The points of the front, the chosen one first.
    pub(super) front: Vec<Changes>,
    pub(super) effort: Effort,
    /// Of a pick, which is judged as it is: the verdicts that its search has used up.
    pub(super) picked_after: Option<usize>,
}

/// Confirms a pick from the finished search in `options.out`, and makes it that folder's result.
///
/// # Errors
/// [`TuningError`]; the earlier result then stays.
pub fn pick(pick: &Pick, options: &TuningOptions<'_>) -> Result<TuningResult, TuningError> {
    let path = options.out;
    NoRecommendation::check(path)?;
    let folder = Folder::if_free(path).ok_or(EvolveError::Busy { folder: path.to_owned() })?;
    let stored = StoredResult::read(path)?.ok_or(NoRecommendation::Unfinished(path.to_owned()))?;
    let findings = &stored.findings;
    let (mut inputs, _) = Stored::read(path)?;
    let problem = match inputs.take_campaign(&stored.inputs, path)? {
        Some(campaign) => TuningProblem::of_campaign(&campaign, !findings.request.no_stress)?,
        None => {
            let mut request = findings.request.clone();
            // Earlier releases had no other size.
            request.full_size |=
                inputs.size == Size::Whole && Sizes::of(&stored.inputs).are_scaled();
            TuningProblem::new(&stored.inputs, &findings.baseline, &request)?
        }
    };
    let wrong = |cause: String| TuningError::Request(format!("{}: {cause}", path.display()));
    let is_picked = |one: &Point| pick.point.map_or(one.chosen, |number| number == one.point);
    let (picked, others): (Vec<_>, Vec<_>) = findings.front.iter().partition(|one| is_picked(one));
    let Some(point) = picked.first() else {
        return Err(wrong(match others.len() {
            0 => "the search has found no change, so its front has no point".to_owned(),
            count => format!("the front has no such point\n  fix: name one from 1 to {count}"),
        }));
    };
    let find = |changes: &[StoredChange]| match problem.find(changes) {
        (found, unknown) if unknown.is_empty() => Ok(found),
        _ => Err(wrong("this version has other settings\n  fix: search again".to_owned())),
    };
    let mut kept = point.changes.clone();
    kept.retain(|change| !pick.without.contains(&change.text));
    let winner = find(&kept)?;
    if winner.is_empty() || !problem.space.is_valid(&winner) {
        return Err(wrong("no valid changes are left\n  fix: leave fewer out".to_owned()));
    }
    let front = picked.iter().chain(&others).map(|one| find(&one.changes));
    let front = front.collect::<Result<Vec<_>, _>>()?;
    let result = run_in(&folder, &problem, options, |run| {
        if problem.objectives().is_empty() {
            run.trials.set_objectives(
                findings.objectives.iter().map(|one| one.objective.clone()).collect(),
            );
        }
        let mut scoring = run.scoring(problem.last_phase())?;
        let seeds = problem
            .seeds(&SeedPlan::new(problem.seed).validation, problem.settings.validation_seeds().0);
        let sample = problem.settings.validation_sample(&seeds);
        let mut candidates = [&[winner], &front[..]].concat();
        candidates.dedup();
        let sizes = problem.settings.sizes;
        run.trials.resize(sizes.survivors);
        let finalists = rate(&mut run.trials, &scoring, &candidates, sample)
            .map_err(|Stopped| EvolveError::Interrupted)?;
        // A winner has met this attack during its search, before that of the verdict.
        if problem.stress {
            let seeds =
                problem.seeds(&SeedPlan::new(problem.seed).search, problem.settings.search_seeds());
            let (found, _) = run
                .trials
                .at(sizes.search, |trials| {
                    attack::find_weaknesses(trials, &problem, &candidates[0], &seeds, 0)
                })
                .map_err(|Stopped| EvolveError::Interrupted)?;
            scoring.add_weaknesses(found, 0.0);
        }
        run.conclude(Choice {
            scoring,
            finalists,
            front,
            effort: findings.effort,
            picked_after: Some(findings.family.as_ref().map_or(0, |one| one.earlier_verdicts)),
        })
    });
    // There is nothing to resume.
    if let Err(TuningError::Folder(EvolveError::Stopped { .. })) = result {
        return Err(EvolveError::Interrupted.into());
    }
    let result = result?;
    // The figures of a campaign's generations are not measured again.
    Ok(TuningResult { study: None, ..result })
}

/// The changes of the winner, the most important first. `shares` has each one's share of the gain.
fn describe_changes(
    problem: &TuningProblem,
    winner: &Changes,
    shares: &[f64],
    evidence: impl Fn(usize) -> Vec<String>,
) -> Vec<Change> {
    let mut changes = Vec::new();
    for ((&gene, &value), &share) in winner.iter().zip(shares) {
        let (gene, evidence) = (&problem.space.genes[gene], evidence(gene));
        changes.push(Change { value: gene.values[value], gene: gene.clone(), share, evidence });
    }
    changes.sort_by(|one, other| other.share.total_cmp(&one.share));
    changes
}

/// The systems whose files can take these changes, that of the most important one first.
fn systems_of(problem: &TuningProblem, changes: &[Change]) -> Vec<&'static str> {
    let mut systems = Vec::new();
    for change in changes {
        let system = hms_settings::system_of(problem.inputs().stack(), change.gene.setting);
        systems.extend(system.filter(|system| !systems.contains(system)));
    }
    // The export of a mesh writes replicas and probes too.
    if systems.iter().any(|system| matches!(*system, "istio" | "gateway-api")) {
        systems.retain(|system| *system != "kubernetes");
    }
    systems
}

impl Run<'_> {
    /// Compares the winner with the baseline on held-out seeds, and under other faults.
    pub(super) fn conclude(&mut self, mut choice: Choice) -> Result<TuningResult, TuningError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        self.show(Phase::Confirming, problem.trials_after_search().1);
        let seeds = SeedPlan::new(problem.seed);
        let validation = problem.seeds(&seeds.validation, problem.settings.validation_seeds().0);
        let (mut confirmation, stress) = self.judge_without_collapse(&mut choice, &validation)?;
        let Choice { scoring, finalists, front, effort, .. } = choice;
        let (winner, held_out) = (&finalists[0].changes, confirmation.seeds.clone());
        let is_confirmed = confirmation.finding.is_confirmed();
        // A point's shares are those of the gains for which it would be picked.
        let gains = self.gains_of(&scoring, winner, &validation);
        let gainful = choice::cases_for_shares(&mut self.trials, &gains, winner, &validation)
            .map_err(stopped)?;
        let shares = choice::shares(&mut self.trials, &gains, winner, &gainful).map_err(stopped)?;
        if let Some(family) = &mut confirmation.family {
            let few = &validation[..problem.settings.validation_seeds().1];
            family.weak_points =
                weak_points::find(&mut self.trials, problem, few).map_err(stopped)?;
            if is_confirmed {
                let genes = || winner.keys().map(|at| &problem.space.genes[*at]);
                family.weak_points.retain(|one| {
                    !genes()
                        .any(|gene| gene.setting.name == one.setting && gene.place() == one.service)
                });
                let seeds = [&validation[..], &held_out];
                family.to_measure = self
                    .trials
                    .at(problem.settings.sizes.search, |trials| {
                        sensitivity::to_measure(trials, problem, winner, seeds)
                    })
                    .map_err(stopped)?;
            }
        }

        let names = self.names_of(&finalists, &validation);
        let points = self.points(&front, &validation);
        let study = self.study(&finalists, &names, &confirmation, &held_out).map_err(stopped)?;
        tables::write_finalists(
            folder,
            problem,
            &finalists,
            &names,
            &points,
            &self.trials,
            &validation,
        )
        .map_err(EvolveError::from)?;

        let scenario = problem.inputs().scenario();
        let mut sentences = BTreeMap::new();
        for &gene in winner.keys() {
            let found = evidence::of_change(
                &mut self.trials,
                &problem.space,
                (winner, gene),
                [&gainful, &held_out],
            );
            sentences.insert(gene, found.map_err(stopped)?);
        }
        let changes = describe_changes(problem, winner, &shares, |gene| sentences[&gene].clone());
        let mut left_out = front[0].clone();
        left_out.retain(|gene, _| !winner.contains_key(gene));
        let is_automatic = problem.objectives().is_empty() && !scenario.slos.is_empty();
        Ok(TuningResult {
            scenario: if problem.scenarios().len() > 1 {
                problem.name()
            } else {
                scenario.name.clone()
            },
            baseline: problem.baseline.clone(),
            request: problem.request.clone(),
            has_slos: problem.scenarios().iter().any(|one| !one.scenario().slos.is_empty()),
            has_passed_over_slos: is_automatic && scoring.unit.slo_excess == 0.0,
            baseline_note: problem.baseline_note(),
            assumptions: problem.assumptions(),
            next_steps: if is_confirmed { Vec::new() } else { problem.next_steps() },
            has_closed_load: (scenario.loads.iter())
                .any(|load| matches!(load.arrivals, Arrivals::Closed { .. })),
            folder: folder.to_owned(),
            systems: systems_of(problem, &changes),
            changes,
            left_out: stored_changes(problem, &left_out),
            front: points,
            front_baseline: self.values(BASELINE, &validation).unwrap_or_default(),
            recovery: self.trials.at(problem.settings.sizes.verdict, |trials| Recovery {
                baseline: trials.faults(BASELINE, &held_out),
                optimized: trials.faults(winner, &held_out),
            }),
            confirmation,
            stress,
            effort,
            trials_run: 0,
            study,
        })
    }

    /// The verdict. If it shows a collapse, the changes that cause it leave the choice, and the
    /// others are judged anew.
    fn judge_without_collapse(
        &mut self,
        choice: &mut Choice,
        validation: &[Seed],
    ) -> Result<(Confirmation, Option<StressTest>), TuningError> {
        let sample = self.problem.settings.validation_sample(validation);
        let (mut round, may_drop) =
            (choice.picked_after.unwrap_or(0).min(VERDICTS_MAX - 1), choice.picked_after.is_none());
        let mut dropped = choice.finalists[0].changes.clone();
        loop {
            let winner = &choice.finalists[0].changes;
            if may_drop
                && let Some(rest) =
                    choice::drop_collapsing(&mut self.trials, &choice.scoring, winner, sample)
                        .map_err(|Stopped| stopped_in(self.folder))?
            {
                choice.front[0].clone_from(&rest.changes);
                choice.finalists.insert(0, rest);
            }
            let mut verdict = self.judge(choice, validation, round)?;
            round += 1;
            if verdict.0.collapses == 0 || !may_drop || round == VERDICTS_MAX {
                if let Some(family) = &mut verdict.0.family {
                    dropped.retain(|gene, _| !choice.finalists[0].changes.contains_key(gene));
                    family.dropped = stored_changes(self.problem, &dropped)
                        .into_iter()
                        .map(|one| one.text)
                        .collect();
                    family.earlier_verdicts = round - 1;
                }
                return Ok(verdict);
            }
        }
    }

    /// Runs the winner on the held-out seeds of a round, and attacks it if they confirm it.
    fn judge(
        &mut self,
        choice: &mut Choice,
        validation: &[Seed],
        round: usize,
    ) -> Result<(Confirmation, Option<StressTest>), TuningError> {
        let Run { problem, folder, .. } = *self;
        let seeds = SeedPlan::new(problem.seed);
        let decision = Decision::final_choice(&choice.finalists[0].changes, seeds.validation);
        let (winner, held_out) = seeds.held_out.open(decision);
        let sizes = problem.settings.sizes;
        let mut count = problem.settings.held_out_seeds().0;
        let mut first = round * count;
        if sizes.are_scaled() {
            let scoring = self.gains_of(&choice.scoring, winner, validation);
            let needed = survivors::cases_needed(&self.trials, &scoring, winner, validation);
            count = needed.min(self.cases_in_time().max(CASES_MIN.0));
            first *= CASES_GROWTH_MAX;
            if count < needed {
                choice.effort.ended = SearchEnd::Time;
            }
        }
        let held_out = problem.seeds(&held_out, first + count);
        let sample = problem.settings.held_out_sample(&held_out[first..]);
        if sizes.are_scaled() {
            self.run_at_full_size(&choice.scoring, winner, sample, validation)
                .map_err(|Stopped| stopped_in(folder))?;
        }
        let confirmation = self
            .trials
            .at(sizes.verdict, |trials| verdict::confirm(trials, winner, sample, problem.seed));
        let mut confirmation = confirmation
            .map_err(|Stopped| stopped_in(folder))?
            .map_err(TuningError::TrialFailed)?;
        let mut stress = None;
        if problem.stress && confirmation.finding.is_confirmed() {
            let added =
                choice.scoring.weaknesses.iter().map(|(faults, _)| faults.clone()).collect();
            let search_seeds = problem.seeds(&seeds.search, problem.settings.search_seeds());
            let few = &sample.scenario[..problem.settings.stress_seeds()];
            stress = Some(self.stress_test(winner, added, &search_seeds, few)?);
        }
        confirmation.collapses =
            self.trials.real_collapses(winner).map_err(|Stopped| stopped_in(folder))?.len();
        if confirmation.collapses > 0 {
            confirmation.finding = Finding::Worse;
        } else if confirmation.family.is_some()
            && stress.as_ref().and_then(StressTest::worst).is_some()
        {
            confirmation.finding = Finding::ConfirmedWithWarnings;
        }
        Ok((confirmation, stress))
    }

    /// Runs the trials of the verdict and of its evidence in one batch, since each batch takes as
    /// long as its longest trial.
    fn run_at_full_size(
        &mut self,
        scoring: &Scoring,
        winner: &Changes,
        sample: Sample<'_>,
        validation: &[Seed],
    ) -> Result<(), Stopped> {
        // The verdict has few cases at the higher load, so a scaled model looks for collapses there.
        let more = (Condition::HigherLoad, &sample.scenario[..CASES_MIN.0]);
        self.trials.look_for_collapses(winner, more)?;
        let gains = self.gains_of(scoring, winner, validation);
        let gainful = choice::cases_for_shares(&mut self.trials, &gains, winner, validation)?;
        let parts = evidence::first_runs(&mut self.trials, winner, [&gainful, sample.scenario])?;
        let of_parts =
            parts.iter().map(|(rest, seeds)| (rest, Condition::Scenario.into(), &seeds[..]));
        let of_both = (sample.batches().into_iter()).flat_map(|(condition, seeds)| {
            [BASELINE, winner].map(|one| (one, condition.into(), seeds))
        });
        self.trials.at(self.problem.settings.sizes.verdict, |trials| {
            trials.run_each(of_both.chain(of_parts))
        })
    }

    /// The scoring without the objectives in which a candidate gains nothing.
    fn gains_of(&self, scoring: &Scoring, changes: &Changes, seeds: &[Seed]) -> Scoring {
        let [before, after] = [BASELINE, changes]
            .map(|one| self.trials.mean(one, (Condition::Scenario, seeds)).unwrap_or_default());
        let gains = |at| f64::from(scoring.only(at).gain(&before, &after) > 0.0);
        Scoring { weights: (0..scoring.weights.len()).map(gains).collect(), ..scoring.clone() }
    }

    fn values(&self, changes: &Changes, seeds: &[Seed]) -> Option<Vec<f64>> {
        let figures = self.trials.mean(changes, (Condition::Scenario, seeds)).ok()?;
        Some(self.trials.criteria().values(&figures))
    }

    fn points(&self, front: &[Changes], seeds: &[Seed]) -> Vec<Point> {
        let point = |changes: &Changes| {
            let (values, chosen) = (self.values(changes, seeds)?, *changes == front[0]);
            Some(Point { point: 0, values, chosen, changes: stored_changes(self.problem, changes) })
        };
        let mut points = Vec::from_iter(front.iter().filter(|one| !one.is_empty()).flat_map(point));
        points.sort_by(|one, other| one.values.partial_cmp(&other.values).expect("none is NaN"));
        points.into_iter().zip(1..).map(|(one, point)| Point { point, ..one }).collect()
    }

    /// Attacks the winner on the search seeds. Its worst faults, and then those that were `added` to
    /// the search, are compared on held-out seeds.
    fn stress_test(
        &mut self,
        winner: &Changes,
        added: Vec<Faults>,
        search_seeds: &[Seed],
        held_out: &[Seed],
    ) -> Result<StressTest, EvolveError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        let found = self.trials.at(problem.settings.sizes.search, |trials| {
            attack::find_weaknesses(trials, problem, winner, search_seeds, 1)
        });
        let (found, tried) = found.map_err(stopped)?;
        let mut faults: Vec<Faults> = Vec::new();
        let worst = found.into_iter().take(CASES_MAX - 1).map(|(one, _)| one);
        for one in worst.chain(added.iter().cloned()) {
            if !faults.contains(&one) && faults.len() < CASES_MAX {
                faults.push(one);
            }
        }
        let mut cases = attack::compare(&mut self.trials, problem, winner, &faults, held_out)
            .map_err(stopped)?;
        cases.sort_by(|(_, one), (_, other)| {
            other.is_worse.cmp(&one.is_worse).then(other.rise().total_cmp(&one.rise()))
        });
        if let Some((faults, _)) = cases.first().filter(|(_, case)| case.is_worse) {
            report::write_worst_faults(folder, problem, faults)?;
        }
        let with_origin =
            |(faults, case)| StressCase { was_added: added.contains(&faults), ..case };
        let cases = cases.into_iter().map(with_origin).collect();
        Ok(StressTest { tried, cases })
    }
}

pub(super) fn stored_changes(problem: &TuningProblem, changes: &Changes) -> Vec<StoredChange> {
    describe_changes(problem, changes, &vec![0.0; changes.len()], |_| Vec::new())
        .iter()
        .map(Change::stored)
        .collect()
}
