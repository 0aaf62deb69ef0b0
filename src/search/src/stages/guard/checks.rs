//! The ways in which a winner is checked.

use hms_inputs::Inputs;
use hms_machine::sort::SharedSort;
use hms_stack::Configuration;
use hms_study::outcomes::{
    Cases, Examination, Fault, Figure, Grid, GridError, Judged, Reach, Setback, Severity, Stopped,
    Table, Touch, seeds,
};

use super::Rejected;
use crate::plan::SearchError;
use crate::plan::budget::STRESS_FINDINGS_MAX;
use crate::plan::conditions::Condition;
use crate::plan::criteria::Criteria;
use crate::rating::trials::{HarmedTrial, Variant};
use crate::stages::Run;
use crate::stages::attack::{StressFinding, StressTest, find_weaknesses};
use crate::stress::faults::Faults;

/// The most collapses that are run again at the size of the verdict.
const REPLAYS_MAX: usize = 4;
/// The most sites (a kind of episode at a service) that get more cases because one case shows harm.
const SITES_MAX: usize = 3;
/// The cases that such a site runs at first, and at most. Over the most cases, a single one whose
/// error rate rises by 20 points no longer makes the mean count as worse.
const SITE_CASES_FIRST: usize = 6;
const SITE_CASES_MAX: usize = 54;
/// While the answer is open, a fault of the stress test gets up to so many times its first seeds.
const STRESS_GROWTH: usize = 3;

/// What `hms review` finds if a model gets this stack, and how many trials that takes.
pub(crate) fn review(
    table: &Table<'_>,
    model: &Inputs,
    stack: &Configuration,
    criteria: &Criteria,
) -> Result<(Vec<Judged>, usize), GridError> {
    let touches = Touch::between(model.stack(), stack);
    let reach = Reach::of(model, &touches);
    if !reach.has_users(model.scenario()) {
        return Ok((Vec::new(), 0));
    }
    let mut grid = Grid::new(table, model, reach)?;
    let sides = [grid.side(model)?, grid.side(&model.with_stack(stack.clone()))?];
    let mut examination = Examination::new(&mut grid, sides, &touches);
    examination.accepted = Figure::ALL.into_iter().find(|figure| criteria.accepts(*figure, None));
    Ok((examination.findings()?, grid.trials))
}

impl Run<'_> {
    fn winning_stack(&self) -> Configuration {
        self.plan.space.apply(self.winner())
    }

    /// Compares the winner with the baseline in the `first` cases, and in more while that is open.
    fn judge(&mut self, cases: &Cases, first: usize) -> Result<Judged, Stopped> {
        let mut judged = cases.judge(self.trials.table, &self.winning_stack(), first)?;
        self.trials.count_others(2 * judged.paired.cases());
        judged.rises.retain(|(rise, _)| !self.trials.criteria().accepts(rise.figure, None));
        Ok(judged)
    }

    fn note(&mut self, judged: &Judged) {
        self.guard.setbacks.extend(judged.setbacks());
        self.guard.object(judged, self.guard.tolerance);
    }

    pub(super) fn check_by_review(&mut self) -> Result<(), SearchError> {
        let stack = self.winning_stack();
        let (findings, trials) =
            review(self.trials.table, self.plan.inputs(), &stack, self.trials.criteria())?;
        self.trials.count_others(trials);
        findings.iter().for_each(|judged| self.note(judged));
        Ok(())
    }

    /// Each case is another system, and may be the user's. So one collapse is enough, and one case
    /// with many more errors has its site examined.
    pub(super) fn check_single_cases(&mut self) -> Result<(), Stopped> {
        let sizes = self.plan.sizes;
        let collapses = self.trials.harmed(self.winner(), Figure::Collapse);
        for HarmedTrial { variant, seed, .. } in collapses.into_iter().take(REPLAYS_MAX) {
            let Some(cases) = self.trials.cases(&variant, vec![seed], sizes.verdict) else {
                continue;
            };
            let mut judged = self.judge(&cases, 1)?;
            judged.rises.retain(|(rise, _)| rise.figure == Figure::Collapse);
            self.note(&judged);
        }
        let scenario = self.plan.inputs().stated_scenario();
        let mut sites = Vec::new();
        for HarmedTrial { variant, seed, .. } in self.trials.harmed(self.winner(), Figure::Errors) {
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
                size: sizes.survivors,
                occasion: fault.occasion(),
                condition,
            };
            let judged = self.judge(&cases, SITE_CASES_FIRST)?;
            self.note(&judged);
        }
        Ok(())
    }

    /// Counts the leader from before the hardening as rejected, so that it can be offered as a
    /// bolder answer. It must gain clearly more than the winner, and its weaknesses must show on
    /// new seeds.
    pub(in crate::stages) fn recall_leader(&mut self) -> Result<(), Stopped> {
        let plan = self.plan;
        let weaknesses = &self.search.scoring.weaknesses;
        let Some(leader) = self.leaders.first() else { return Ok(()) };
        if weaknesses.is_empty() || self.guard.has_rejected(leader) {
            return Ok(());
        }
        self.trials
            .run(std::slice::from_ref(leader), &[(Condition::Scenario, &plan.seeds.validation)])?;
        if !self.is_bolder(leader) {
            return Ok(());
        }
        let seeds = plan.seeds.of_stress_test(0, STRESS_GROWTH * plan.seeds.stress);
        let mut setbacks = Vec::new();
        for (faults, _) in weaknesses {
            if let Some(cases) =
                self.trials.cases(&faults.into(), seeds.clone(), plan.sizes.survivors)
            {
                let judged =
                    cases.judge(self.trials.table, &plan.space.apply(leader), plan.seeds.stress)?;
                setbacks.extend(judged.setbacks().filter(|setback| setback.is_significant));
            }
        }
        if !setbacks.is_empty() {
            self.guard.rejected.insert(0, Rejected { changes: leader.clone(), setbacks });
        }
        Ok(())
    }

    /// Attacks the winner, and tests its weaknesses and those of earlier leaders on new seeds.
    pub(super) fn check_under_stress(&mut self) -> Result<(), Stopped> {
        let plan = self.plan;
        let round = self.guard.rejected.len();
        let winner = self.winner().clone();
        let (found, tried) =
            self.trials.at(plan.sizes.search, |trials| find_weaknesses(trials, &winner, 1))?;
        let added =
            Vec::from_iter(self.search.scoring.weaknesses.iter().map(|(faults, _)| faults.clone()));
        let mut suspects: Vec<Faults> = found.into_iter().map(|weakness| weakness.faults).collect();
        suspects.retain(|faults| !added.contains(faults));
        let seeds = plan.seeds.of_stress_test(round, STRESS_GROWTH * plan.seeds.stress);
        let mut listed = Vec::new();
        for faults in suspects.iter().chain(&added) {
            let Some(cases) =
                self.trials.cases(&faults.into(), seeds.clone(), plan.sizes.survivors)
            else {
                continue;
            };
            let judged = self.judge(&cases, plan.seeds.stress)?;
            self.guard.object(&judged, self.guard.tolerance.elsewhere());
            let clause = plan.faults.clause(faults);
            listed.push(StressFinding::new(
                &judged,
                faults.clone(),
                clause,
                added.contains(faults),
            ));
        }
        listed.shared_sort_by(|first, second| {
            second.is_worse.cmp(&first.is_worse).then(second.rise().total_cmp(&first.rise()))
        });
        listed.truncate(STRESS_FINDINGS_MAX);
        let is_warning =
            |setback: &&Setback| plan.method.warns_of_stress || setback.severity == Severity::Harm;
        let worst = listed
            .first()
            .filter(|finding| finding.is_worse)
            .and_then(|finding| finding.setback.as_ref());
        self.guard.setbacks.extend(worst.filter(is_warning).cloned());
        self.guard.stress = Some(StressTest { tried, cases: listed });
        Ok(())
    }
}
