//! Makes the result: what each change gives, and what the user should know besides the verdict.

pub(crate) mod curves;
pub(crate) mod evidence;
pub(crate) mod held_back;
pub(crate) mod sensitivity;
mod weak_points;

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::model::Arrivals;
use hms_settings::System;
use hms_study::outcomes::{Stopped, even_part};
use hms_trial::settings::reads_left_out;

use super::answer::{Dropped, SearchResult};
use super::evolve::SearchEnd;
use super::front::Point;
use super::guard::Rejected;
use super::polishing::STEPS_ARE_LEFT;
use super::verdict::Confirmation;
use super::{Phase, Run, choice};
use crate::genes::space::Changes;
use crate::plan::change::{Change, describe, stored_changes};
use crate::plan::conditions::Condition;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::recovery::Recovery;
use crate::rating::scoring::Scoring;
use crate::rating::trials::BASELINE;

impl Run<'_> {
    /// Builds the [`SearchResult`] from the verdict, with the measurements that explain the winner.
    pub(super) fn explain(&mut self) -> Result<(), SearchError> {
        let plan = self.plan;
        self.show(Phase::Explaining);
        let mut confirmation = self.confirmation.take().expect("the verdict comes first");
        let held_out = confirmation.seeds.clone();
        let is_confirmed = confirmation.finding.is_confirmed();

        let advised = if is_confirmed {
            &plan.inputs().with_stack(plan.space.apply(self.winner()))
        } else {
            plan.inputs()
        };
        let mut next_steps: Vec<_> =
            hms_study::remedies::advice_on_probes(advised).into_iter().collect();
        if !is_confirmed && self.with_replicas.is_none() {
            next_steps.extend(plan.next_steps().iter().map(ToString::to_string));
        }

        let changes = self.describe_winner(&held_out)?;
        let recommended = if is_confirmed { &changes[..] } else { &[] };
        let on_search_seeds = self.optionally("the curves of the changes", |run| {
            let winner = &run.finalists[0].changes;
            curves::measure(&mut run.trials, &run.search.scoring, winner, recommended)
        })?;
        self.optionally("the weak points and the assumed values that matter most", |run| {
            run.explain_family(&mut confirmation)
        })?;

        let second_answer = self.optionally("a riskier second answer", Self::second_answer)?;
        let front = self.points(second_answer.as_ref());

        let advised = if is_confirmed { self.winner().clone() } else { Changes::new() };
        let held_back =
            self.optionally("the candidates beyond a limit", |run| run.held_back(&advised))?;
        let failures = self.failures();
        let stack = plan.space.apply(&advised);
        let reads_left_out = reads_left_out(
            plan.inputs().stated_scenario(),
            [plan.inputs().stack(), &stack, &stack],
        );

        // The winner differs from the chosen point only if the user has left changes out.
        let winner = &self.winner().clone();
        let mut left_out = describe(plan, &self.front[0]);
        left_out.retain(|change| !winner.contains_key(&change.position));

        let folder = self.surroundings.folder;
        let scenario = plan.inputs().scenario();
        let is_automatic = plan.objectives().is_empty() && !scenario.slos.is_empty();
        let first = self.trials.mean(BASELINE, (Condition::Scenario, plan.seeds.of_members()));
        let meets_slos = first.is_ok_and(|figures| figures.slo_excess == 0.0);
        let is_clean_without_faults = confirmation.comparisons.iter().any(|comparison| {
            comparison.condition == Condition::NoFaults && comparison.baseline.error_rate == 0.0
        });

        self.effort.trials = self.effort.trials.max(self.trials_read());
        let mut assumptions = plan.assumptions();
        let lacks_trials = self.polishing.has_steps_left() && self.effort.ended != SearchEnd::Time;
        assumptions.extend(lacks_trials.then(|| STEPS_ARE_LEFT.to_owned()));
        assumptions.append(&mut self.shortfalls);

        let alike = even_part(&held_out, &self.trials.weights);
        self.result = Some(SearchResult {
            scenario: plan.system(),
            baseline: plan.baseline.clone(),
            request: plan.request.clone(),
            has_slos: plan.scenarios().iter().any(|inputs| !inputs.scenario().slos.is_empty()),
            has_passed_over_slos: is_automatic && meets_slos,
            baseline_note: plan.baseline_note(),
            start_warning: plan.start_warning().filter(|_| !is_clean_without_faults),
            assumptions,
            note_on_sample: self.guard.note_on_sample.clone(),
            additions: plan.note_on_additions(),
            next_steps,
            has_closed_load: scenario
                .loads
                .iter()
                .any(|load| matches!(load.arrivals, Arrivals::Closed { .. })),
            folder: folder.to_owned(),
            systems: systems_of(plan, &changes),
            changes,
            left_out: left_out.iter().map(Change::stored).collect(),
            dropped: self.dropped(),
            held_back,
            reads_left_out,
            failures,
            front,
            front_baseline: self.values(BASELINE).unwrap_or_default().0,
            front_baseline_bounds: self.values(BASELINE).unwrap_or_default().1,
            recovery: self.trials.at(plan.size.with_all_services(), |trials| Recovery {
                baseline: trials.faults(BASELINE, &alike),
                optimized: trials.faults(winner, &alike),
            }),
            on_search_seeds,
            confirmation,
            stress: self.guard.stress.clone().filter(|_| is_confirmed),
            tolerance: self.guard.tolerance,
            effort: self.effort,
            trials_run: 0,
            leaders: self.course.leaders(),
            study: None,
        });
        Ok(())
    }

    /// The scoring without the objectives in which the winner gains nothing. A point's shares are
    /// those of the gains for which it would be picked.
    pub(super) fn scoring_of_gains(&self) -> Scoring {
        let scoring = &self.search.scoring;
        let batch = (Condition::Scenario, &self.plan.seeds.validation[..]);
        let [before, after] =
            [BASELINE, self.winner()].map(|row| self.trials.mean(row, batch).unwrap_or_default());

        let gains = |objective| f64::from(scoring.only(objective).gain(&before, &after) > 0.0);
        Scoring { weights: (0..scoring.weights.len()).map(gains).collect(), ..scoring.clone() }
    }

    /// The share of each change of the winner in its gain.
    pub(super) fn shares_of_gain(&mut self) -> Result<Vec<f64>, Stopped> {
        let gainful = self.gainful_cases()?;
        let scoring = self.scoring_of_gains();
        choice::shares(&mut self.trials, &scoring, &self.finalists[0].changes, &gainful)
    }

    /// The seeds that explain the winner.
    fn gainful_cases(&mut self) -> Result<Vec<Seed>, Stopped> {
        let scoring = self.scoring_of_gains();
        let winner = &self.finalists[0].changes;
        choice::cases_for_shares(&mut self.trials, &scoring, winner, &self.search.choice_seeds())
    }

    /// The changes of the winner, the most important first.
    fn describe_winner(&mut self, held_out: &[Seed]) -> Result<Vec<Change>, Stopped> {
        let space = &self.plan.space;
        let gainful = self.gainful_cases()?;
        let shares = self.shares_of_gain()?;

        let mut changes = describe(self.plan, self.winner());
        for (change, share) in changes.iter_mut().zip(shares) {
            change.share = share;
        }
        changes.shared_sort_by(|first, second| second.share.total_cmp(&first.share));

        self.optionally("the evidence for every change", |run| {
            let winner = &run.finalists[0].changes;
            for change in &mut changes {
                let seeds = [&gainful[..], held_out];
                change.evidence =
                    evidence::of_change(&mut run.trials, space, (winner, change.position), seeds)?;
            }
            Ok::<(), Stopped>(())
        })?;
        Ok(changes)
    }

    /// Adds the weak points and the values to measure, where values or faults are assumed.
    fn explain_family(&mut self, confirmation: &mut Confirmation) -> Result<(), Stopped> {
        let Some(family) = &mut confirmation.family else { return Ok(()) };
        let plan = self.plan;
        family.earlier_verdicts = self.effort.earlier_verdicts;
        family.dropped = self.dropped().into_iter().flat_map(|dropped| dropped.changes).collect();
        family.weak_points =
            weak_points::find(&mut self.trials, plan, plan.seeds.validation_sample().others)?;
        if confirmation.finding.is_confirmed() {
            let winner = &self.finalists[0].changes;
            for gene in winner.keys().map(|gene| &plan.space.genes[*gene]) {
                family.weak_points.retain(|point| {
                    let is_at_it =
                        |at: &usize| plan.space.scenario.services[*at].name == point.service;
                    gene.setting.name != point.setting || !gene.services.iter().any(is_at_it)
                });
            }
            let seeds = [&plan.seeds.validation[..], &confirmation.seeds];
            family.to_measure = sensitivity::to_measure(&mut self.trials, plan, winner, seeds)?;
        }
        Ok(())
    }

    /// For each rejected candidate, the guilty changes that the winner does not have.
    fn dropped(&self) -> Vec<Dropped> {
        let mut dropped = Vec::new();
        for rejected in &self.guard.rejected {
            let mut lost = rejected.guilty.clone();
            lost.retain(|gene, value| self.winner().get(gene) != Some(value));

            let mut changes = describe(self.plan, &rejected.changes);
            changes.retain(|change| lost.contains_key(&change.position));
            let changes: Vec<String> = changes.iter().map(Change::sentence).collect();
            if let Some(setback) = rejected.setbacks.first()
                && !changes.is_empty()
            {
                dropped.push(Dropped { changes, setback: setback.clone() });
            }
        }
        dropped
    }

    /// A candidate's objectives on the validation seeds, and the positions of the lower bounds among
    /// them; `None` if a trial has failed.
    fn values(&self, changes: &Changes) -> Option<(Vec<f64>, Vec<usize>)> {
        let figures =
            self.trials.mean(changes, (Condition::Scenario, &self.plan.seeds.validation)).ok()?;
        let reported = |at: usize| self.trials.criteria().reported(&figures, at);
        let all = 0..figures.losses.len();
        Some((
            all.clone().map(|at| reported(at).0).collect(),
            all.filter(|at| reported(*at).1).collect(),
        ))
    }

    /// The points that a user can pick, in the order of the first objective: the front, and up to
    /// two second answers. `bolder` gains more than the winner but was rejected by the gate; the
    /// other one adds replicas.
    fn points(&self, bolder: Option<&Rejected>) -> Vec<Point> {
        let mut candidates: Vec<&Changes> =
            self.front.iter().chain(bolder.map(|bolder| &bolder.changes)).collect();
        let with_replicas = self.with_replicas.as_ref();
        candidates.extend(
            with_replicas
                .map(|(changes, _)| changes)
                .filter(|offered| !self.front.contains(offered)),
        );

        let mut points = Vec::new();
        for changes in candidates {
            let Some((values, bounds)) = self.values(changes).filter(|_| !changes.is_empty())
            else {
                continue;
            };
            let setback = bolder
                .filter(|bolder| bolder.changes == *changes)
                .map(|bolder| bolder.setbacks[0].clone());
            let chosen = *changes == self.front[0];
            points.push(Point {
                point: 0,
                values,
                bounds,
                chosen,
                changes: stored_changes(self.plan, changes),
                setback,
                second_replicas: with_replicas
                    .filter(|(offered, _)| offered == changes)
                    .map(|(_, offer)| offer.clone()),
            });
        }

        // Users pick a point by its number, which counts from 1 in this order.
        points.shared_sort_by(|first, second| {
            first.values.partial_cmp(&second.values).expect("none is NaN")
        });
        points
            .into_iter()
            .zip(1..)
            .map(|(point, number)| Point { point: number, ..point })
            .collect()
    }
}

/// The systems whose files can take these changes, that of the most important one first.
fn systems_of(plan: &SearchPlan, changes: &[Change]) -> Vec<System> {
    let mut systems = Vec::new();
    for change in changes {
        let system = hms_settings::system_of(plan.inputs().stack(), change.gene.setting);
        systems.extend(system.filter(|system| !systems.contains(system)));
    }
    // The export of a mesh writes replicas and probes too.
    if systems.iter().any(|system| matches!(system, System::Istio | System::GatewayApi)) {
        systems.retain(|system| *system != System::Kubernetes);
    }
    systems
}
