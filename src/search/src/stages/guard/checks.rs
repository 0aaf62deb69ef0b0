//! The ways in which the gate checks a candidate.

use hms_inputs::Inputs;
use hms_machine::sort::SharedSort;
use hms_stack::Configuration;
use hms_study::outcomes::{
    Cases, Examination, Extent, Fault, Figure, Grid, GridError, Judged, Reach, Setback, Severity,
    Size, Stopped, Table, Touch, Weights, seeds,
};

use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::budget::{REPLAYS_MAX, SITE_CASES_MAX, SITES_MAX, STRESS_FINDINGS_MAX};
use crate::plan::conditions::Condition;
use crate::plan::criteria::Criteria;
use crate::plan::method::Check;
use crate::plan::tolerance::Evidence;
use crate::rating::hazard::Hazard;
use crate::rating::screening::Stall;
use crate::rating::trials::{HarmedTrial, Variant};
use crate::stages::Run;
use crate::stages::attack::{Breadth, StressFinding, StressTest, find_weaknesses};

/// The cases that a site runs at first, if a single case shows harm there.
const SITE_CASES_FIRST: usize = 6;
/// While the answer is open, a fault of the stress test gets up to so many times its first seeds.
const STRESS_GROWTH: usize = 3;

/// The result of a review.
#[derive(Default)]
pub(crate) struct Reviewed {
    pub(crate) findings: Vec<Judged>,
    trials: usize,
    note_on_sample: Option<String>,
}

/// What `hms review` finds if a model gets this stack. Unless it `tests_whole`, the suspicions in a
/// large model are tested on the services with which they were screened.
pub(crate) fn review(
    table: &Table<'_>,
    model: &Inputs,
    stack: &Configuration,
    criteria: &Criteria,
    tests_whole: bool,
) -> Result<Reviewed, GridError> {
    let touches = Touch::between(model.stack(), stack);
    let reach = Reach::of(model, &touches);
    if !reach.has_users(model.scenario()) {
        return Ok(Reviewed::default());
    }
    let grid = Grid::new(table, model, reach)?;
    let mut grid = if tests_whole { grid } else { grid.judged_on_parts() };
    let sides = [grid.side(model)?, grid.side(&model.with_stack(stack.clone()))?];
    let mut examination = Examination::new(&mut grid, sides, &touches);
    examination.accepted = Figure::ALL.into_iter().find(|figure| criteria.accepts(*figure, None));
    let findings = examination.findings()?;
    Ok(Reviewed { findings, note_on_sample: examination.note_on_sample, trials: grid.trials })
}

impl Run<'_> {
    pub(super) fn checked_stack(&self) -> Configuration {
        self.plan.space.apply(&self.guard.checked)
    }

    /// Compares the candidate with the baseline in the `first` cases, and in more while the result
    /// is inconclusive. Rises that the user has accepted are left out.
    fn judge(&mut self, cases: &Cases, first: usize) -> Result<Judged, Stopped> {
        let mut judged = cases.judge(self.trials.table, &self.checked_stack(), first)?;
        self.trials.count_others(2 * judged.paired.cases());
        judged.rises.retain(|(rise, _)| !self.trials.criteria().accepts(rise.figure, None));
        Ok(judged)
    }

    fn note(&mut self, judged: &Judged) -> Result<(), Stopped> {
        self.guard.setbacks.extend(judged.setbacks());

        // A review simulates only a part of the system, whose services have other positions.
        let part = judged.cases.baseline.scenario();
        let episode = judged.cases.seeds.first().and_then(|seed| part.episode(*seed));
        let name = episode.and_then(|episode| Some(&part.services[episode.service?.index()].name));
        let mut services = self.plan.space.scenario.services.iter();
        let target = services.position(|service| Some(&service.name) == name);
        self.object(judged, Evidence::Review, target)
    }

    pub(super) fn check_by_review(&mut self) -> Result<(), SearchError> {
        let stack = self.checked_stack();
        let model = self.plan.inputs().with_seed(self.plan.seeds.gate);
        let Reviewed { findings, trials, note_on_sample } = review(
            self.trials.table,
            &model,
            &stack,
            self.trials.criteria(),
            !self.plan.is_sliced(),
        )?;

        self.guard.note_on_sample = note_on_sample;
        self.trials.count_others(trials);
        Ok(findings.iter().try_for_each(|judged| self.note(judged))?)
    }

    /// Each case is another system, and may be the user's. So one collapse is enough, and one case
    /// with many more errors has its site examined.
    pub(super) fn check_single_cases(&mut self) -> Result<(), Stopped> {
        let size = self.plan.size;
        let collapses = self.trials.harmed(&self.guard.checked, Figure::Collapse);
        for HarmedTrial { variant, seed, .. } in collapses.into_iter().take(REPLAYS_MAX) {
            let Some(cases) = self.trials.cases(&variant, vec![seed], size.with_all_services())
            else {
                continue;
            };
            let mut judged = self.judge(&cases, 1)?;
            judged.rises.retain(|(rise, _)| rise.figure == Figure::Collapse);
            self.note(&judged)?;
        }
        let scenario = self.plan.inputs().stated_scenario();
        let mut sites = Vec::new();
        for HarmedTrial { variant, seed, .. } in
            self.trials.harmed(&self.guard.checked, Figure::Errors)
        {
            let episode =
                scenario.episode(seed).filter(|_| variant == Variant::from(Condition::Scenario));
            let Some(episode) = episode else { continue };
            let fault = Fault::Episode(episode.kind);
            let service = episode.service.map(|id| scenario.services[id.index()].name.as_str());
            let condition = fault.condition(service);
            if self.guard.wants_another() || sites.len() == SITES_MAX || sites.contains(&condition)
            {
                continue;
            }
            sites.push(condition.clone());
            let cases = Cases {
                baseline: self.plan.inputs().clone(),
                seeds: [vec![seed], seeds::like(scenario, seed, SITE_CASES_MAX - 1)].concat(),
                weights: Weights::new(),
                size: size.for_tests(),
                occasion: fault.occasion(),
                condition,
            };
            let judged = self.judge(&cases, SITE_CASES_FIRST)?;
            self.note(&judged)?;
        }
        Ok(())
    }

    /// The part of the stress test that concerns some `new` changes of the candidate.
    pub(super) fn check_counter_cases(&mut self, new: &Changes) -> Result<(), Stopped> {
        self.attack(Breadth::QuickCounterCases(new), &[]).map(drop)
    }

    /// The stress test. A candidate that fails in its own counter-cases meets no other faults,
    /// since its repair would have to meet them again.
    pub(super) fn check_under_stress(&mut self) -> Result<(), Stopped> {
        let earlier_objections = self.guard.objections.len();
        let mut test = self.attack(Breadth::CounterCases, &[])?;
        if self.guard.objections.len() == earlier_objections || !self.guard.wants_another() {
            self.guard.objections.truncate(earlier_objections);
            test = self.attack(Breadth::All, &test.cases)?;
        }

        // Where the scenario's own faults are assumed, those of the stress test are as likely.
        let is_family = self.trials.criteria().family.is_some();
        let is_warning = |setback: &&Setback| is_family || setback.severity == Severity::Harm;
        let worst = test.worst().and_then(|finding| finding.setback.as_ref());
        self.guard.setbacks.extend(worst.filter(is_warning).cloned());
        self.guard.stress = Some(test);
        Ok(())
    }

    /// Searches for faults under which the candidate is worse than the baseline. Then tests these,
    /// the faults of the `known` setbacks, and those that have rejected earlier candidates.
    fn attack(
        &mut self,
        breadth: Breadth<'_>,
        known: &[StressFinding],
    ) -> Result<StressTest, Stopped> {
        let plan = self.plan;
        let candidate = &self.guard.checked;
        // Without a review, only this check sees retries that overload a healthy service.
        let sees_all = breadth == Breadth::All && !plan.method.checks.contains(&Check::Review);
        let size =
            if sees_all && plan.is_sliced() { Size::Thinned(Extent::All) } else { plan.size };
        let (mut suspects, tried) =
            self.trials.at(size, |trials| find_weaknesses(trials, candidate, breadth))?;

        for finding in known.iter().filter(|finding| finding.setback.is_some()) {
            if !suspects.contains(&finding.injected) {
                suspects.push(finding.injected.clone());
            }
        }

        let added = self.guard.rejecting_faults.clone();
        suspects.retain(|faults| !added.contains(faults));
        suspects.shared_sort_by_key(Vec::len);

        // The suspects were picked for looking bad on the attack's seeds, so other seeds test them.
        let seeds = plan.seeds.of_stress_test(STRESS_GROWTH * plan.seeds.stress);
        let mut findings = Vec::new();
        for faults in suspects.iter().chain(&added) {
            // A further pair would mostly be the same hazard again, which all repairs have to run.
            if faults.len() > 1 && self.guard.wants_another() {
                continue;
            }

            let Some(cases) = self.trials.cases(&faults.into(), seeds.clone(), size.for_tests())
            else {
                continue;
            };
            let judged = self.judge(&cases, plan.seeds.stress)?;
            let was_added = added.contains(faults);

            let earlier_objections = self.guard.objections.len();
            self.object(&judged, Evidence::under(faults), faults[0].site.service())?;
            if self.guard.objections.len() > earlier_objections && self.guard.wants_another() {
                if !was_added {
                    self.guard.rejecting_faults.push(faults.clone());
                }

                // The hazard of a stall at any length is checked by screening, which sees only
                // errors and collapses.
                let mut figures = self.guard.objections[earlier_objections..]
                    .iter()
                    .map(|objection| objection.figure);
                if figures.any(|figure| matches!(figure, Figure::Errors | Figure::Collapse))
                    && let Some(stall) = Stall::among(faults)
                {
                    self.trials.add_hazard(Hazard::AnyLength(stall), &self.guard.checked);
                }
            }

            let clause = plan.faults.clause(faults);
            findings.push(StressFinding::new(&judged, faults.clone(), clause, was_added));
        }

        findings.shared_sort_by(|first, second| {
            second.is_worse.cmp(&first.is_worse).then(second.rise().total_cmp(&first.rise()))
        });
        findings.truncate(STRESS_FINDINGS_MAX);
        Ok(StressTest { tried, cases: findings })
    }
}
