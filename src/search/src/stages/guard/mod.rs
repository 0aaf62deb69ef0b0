//! The gate: checks a candidate for what it makes worse, and has it repaired until it passes.
//!
//! **Contract.** No winner leaves this stage with a setback that the search knows and does not
//! tolerate, or without all its checks. A suspicion that is still open counts as a setback. The
//! baseline always passes.

pub(crate) mod checks;

use std::time::{Duration, Instant};

use hms_machine::sort::SharedSort;
use hms_study::outcomes::difference::{LEVEL, p_above};
use hms_study::outcomes::{Cases, Judged, Rise, Setback, Size, Stopped};

use super::attack::StressTest;
use super::evolve::race::NO_GROWTH;
use super::evolve::repair::Mending;
use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::budget::{GATE_ROUNDS_SLICED, Share};
use crate::plan::conditions::Condition;
use crate::plan::method::Check;
use crate::plan::tolerance::{Evidence, Tolerance};
use crate::rating::hazard::{Hazard, WorstCases};
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rate_one};
use crate::storage::EvolveError;
use crate::stress::faults::Faults;

/// A rejected winner is offered as a second answer if it removes so much more of the baseline's loss.
const BOLDER_GAIN_MIN: f64 = 0.1;
/// After this many rejections, remedies are only dropped. So the gate ends, at worst with the
/// baseline.
const REPAIRS_MAX: usize = 8;
/// The leaders of the generations may use so many of them.
const EARLY_REPAIRS_MAX: usize = REPAIRS_MAX / 2;
/// The repairs of a polished winner may add remedies while there is room for so many more candidates
/// at the gate.
const ROUNDS_AFTER_ANY_STEP: u32 = 4;
/// If an earlier candidate has passed, a repair needs the time of so many: its search, and its checks.
const ROUNDS_OF_REPAIR: u32 = 2;

const NONE_HAS_PASSED: &str = "The budget of the checks for harm has ended before any candidate \
    passed them. Another --seed, or fewer --genes, may find one that does.";
const AN_EARLIER_HAS_PASSED: &str = "The budget of the checks for harm has ended before the best \
    candidate passed them. These changes are those of an earlier one that has.";
const AN_EARLIER_IS_SAFE: &str = "The best candidate has failed a check for harm, and its repair \
    would take long. These changes are those of an earlier one that has passed.";

/// A candidate that has failed at the gate.
#[derive(Clone, Debug)]
pub(crate) struct Rejected {
    pub(crate) changes: Changes,
    /// The changes that are to blame.
    pub(crate) guilty: Changes,
    /// The reasons for the rejection; empty if the candidate has only exceeded a limit.
    pub(crate) setbacks: Vec<Setback>,
}

/// A candidate that has passed the gate, with what the gate has found.
#[derive(Clone, Debug)]
struct Passed {
    changes: Changes,
    note_on_sample: Option<String>,
    setbacks: Vec<Setback>,
    stress: Option<StressTest>,
}

/// How far a candidate is checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Until {
    FirstObjection,
    /// The generations that follow should know all its hazards.
    LastCheck,
}

/// How the gate has ended within its budget.
enum Ending {
    Passed,
    /// The winner has failed, and an earlier candidate takes its place.
    Settled,
}

/// The state of the gate: the findings on the present candidate, and the earlier rejections.
#[derive(Clone, Debug)]
pub(crate) struct Guard {
    pub(crate) tolerance: Tolerance,
    pub(crate) rejected: Vec<Rejected>,
    /// The faults of the stress test that have rejected a candidate.
    rejecting_faults: Vec<Faults>,
    /// The check that has rejected the last candidate. It is the likeliest to reject a repair.
    strictest: Option<Check>,
    /// The candidates that have passed, in their order.
    passed: Vec<Passed>,
    /// The longest that the checks of one candidate have taken.
    pub(crate) longest_round: Duration,
    /// The candidate that the next five fields are about, and its checks so far.
    checked: Changes,
    done: Vec<Check>,
    /// Says at which services it was reviewed, if not at all that it changes.
    pub(crate) note_on_sample: Option<String>,
    /// Its setbacks outside the stress test, and that test.
    pub(crate) setbacks: Vec<Setback>,
    pub(crate) stress: Option<StressTest>,
    /// The setbacks of any check that are not tolerated.
    pub(crate) objections: Vec<Setback>,
}

impl Guard {
    pub(crate) fn new(tolerance: Tolerance) -> Guard {
        Guard {
            tolerance,
            rejected: Vec::new(),
            rejecting_faults: Vec::new(),
            strictest: None,
            passed: Vec::new(),
            longest_round: Duration::ZERO,
            checked: Changes::new(),
            done: Vec::new(),
            note_on_sample: None,
            setbacks: Vec::new(),
            stress: None,
            objections: Vec::new(),
        }
    }

    /// Turns to a candidate, and forgets the findings on another.
    fn turn_to(&mut self, candidate: &Changes) {
        if self.checked != *candidate {
            self.checked.clone_from(candidate);
            self.done.clear();
            self.note_on_sample = None;
            self.setbacks.clear();
            self.stress = None;
            self.objections.clear();
        }
    }

    /// Takes the candidate that has just failed away, with the objections to it. The result names the
    /// first of them, and that of the last check has the most cases.
    fn take_failed(&mut self) -> (Changes, Vec<Setback>) {
        let failed = (self.checked.clone(), self.objections.drain(..).rev().collect());
        self.turn_to(BASELINE);
        failed
    }

    /// Whether a check of a candidate has ended.
    pub(crate) fn has_checked(&self, candidate: &Changes, check: Check) -> bool {
        self.checked == *candidate && self.done.contains(&check)
    }

    /// What its checks so far hold against a candidate that has not been rejected yet.
    pub(super) fn objections_to(&self, candidate: &Changes) -> &[Setback] {
        if self.checked == *candidate { &self.objections } else { &[] }
    }

    /// Whether so many candidates have failed that no change is added any more.
    pub(super) fn only_drops(&self) -> bool {
        self.rejected.len() >= REPAIRS_MAX
    }

    /// The last candidate that has passed, unless that is the baseline.
    pub(super) fn last_passed(&self) -> Option<&Changes> {
        self.passed.last().map(|passed| &passed.changes).filter(|changes| !changes.is_empty())
    }

    /// Whether a candidate has failed at the gate.
    pub(super) fn has_rejected(&self, changes: &Changes) -> bool {
        self.rejected.iter().any(|rejected| rejected.changes == *changes)
    }

    /// Whether the candidate has to be replaced. What the user has picked is judged as it is.
    pub(super) fn wants_another(&self) -> bool {
        !self.objections.is_empty() && self.tolerance != Tolerance::Picked
    }
}

/// What a setback says of a candidate, in a sentence.
pub(super) fn objection_text(setback: &Setback) -> String {
    let verb = if setback.is_significant { "is" } else { "may be" };
    format!("It {verb} worse {}.", setback.text())
}

impl Run<'_> {
    /// Checks the winner, and chooses another until one passes or the budget ends.
    pub(super) fn guard(&mut self) -> Result<(), SearchError> {
        self.guard_after(|_| Ok(()))
    }

    /// The same after the verdict has objected to the winner.
    pub(super) fn guard_another(&mut self) -> Result<(), SearchError> {
        self.guard_after(Self::replace_winner)
    }

    fn guard_after(
        &mut self,
        first: impl FnOnce(&mut Self) -> Result<(), SearchError>,
    ) -> Result<(), SearchError> {
        self.share = Share::Gate;
        let is_of_gate = |note: &str| {
            [NONE_HAS_PASSED, AN_EARLIER_HAS_PASSED, AN_EARLIER_IS_SAFE].contains(&note)
        };
        self.shortfalls.retain(|note| !is_of_gate(note));

        let ending = self.within(Share::Gate, |run| {
            first(run)?;

            // A small system's repair is polished once it has passed, so that there is one to fall back on.
            loop {
                if run.passes_gate(&run.winner().clone(), Until::FirstObjection)? {
                    if !run.search_on()? {
                        return Ok::<_, SearchError>(Ending::Passed);
                    }
                    run.choose_again()?;
                } else if run.settles_for_earlier()? {
                    return Ok(Ending::Settled);
                } else {
                    run.replace_winner()?;
                }
            }
        })?;
        match ending {
            Some(Ending::Passed) => Ok(()),
            Some(Ending::Settled) => self.fall_back(AN_EARLIER_IS_SAFE),
            None => self.fall_back(AN_EARLIER_HAS_PASSED),
        }
    }

    /// Rejects a winner without a repair if an earlier candidate is to take its place, and returns
    /// whether it has. The gate's share of a large system is for getting one candidate through, so after
    /// that a repair has only what the earlier stages have left. And a repair that a time limit would cut
    /// off only shortens the verdict.
    fn settles_for_earlier(&mut self) -> Result<bool, Stopped> {
        let is_late = !self.has_time_for_gate(Share::Gate, ROUNDS_OF_REPAIR);
        let is_spent =
            self.plan.is_sliced() && !self.has_room_for_gate(Share::Gate, GATE_ROUNDS_SLICED);
        if !is_late && !is_spent {
            return Ok(false);
        }
        let Some((earlier, _)) = self.earlier_winner()? else { return Ok(false) };

        let (changes, setbacks) = self.take_rejected();
        let mut guilty = changes.clone();
        guilty.retain(|gene, value| earlier.changes.get(gene) != Some(value));
        self.guard.rejected.push(Rejected { changes, guilty, setbacks });
        Ok(true)
    }

    /// The last candidate that has passed the gate, and fails in no hazard that was found since.
    fn earlier_winner(&mut self) -> Result<Option<(Rated, Passed)>, Stopped> {
        let sample = self.plan.seeds.validation_sample();
        for passed in self.guard.passed.iter().rev() {
            if passed.changes.is_empty() || self.guard.has_rejected(&passed.changes) {
                continue;
            }
            let rated = rate_one(&mut self.trials, &self.search.scoring, &passed.changes, sample)?;
            if !rated.fails_hazard() {
                return Ok(Some((rated, passed.clone())));
            }
        }
        Ok(None)
    }

    /// Ends the gate with the last candidate that has passed it, and this `note`, or else with the
    /// baseline.
    fn fall_back(&mut self, note: &str) -> Result<(), SearchError> {
        let is_late = self.is_late_for(Share::Gate);
        let winner = self.earlier_winner()?;

        // With more time, the same search would go on. A verdict on the baseline would only hide that.
        if self.guard.tolerance == Tolerance::Picked || (is_late && winner.is_none()) {
            return Err(EvolveError::BudgetSpent.into());
        }

        let Some((rated, passed)) = winner else {
            self.shortfalls.push(NONE_HAS_PASSED.to_owned());
            self.guard.turn_to(BASELINE);
            return Ok(self.set_winner(vec![Rated::BASELINE])?);
        };
        self.shortfalls.push(note.to_owned());
        let guard = &mut self.guard;
        guard.turn_to(&passed.changes);
        guard.done.clone_from(&self.plan.method.checks);
        guard.note_on_sample = passed.note_on_sample;
        guard.setbacks = passed.setbacks;
        guard.stress = passed.stress;
        Ok(self.set_winner(vec![rated])?)
    }

    /// Checks the leader of the generations, and has it repaired if it fails. Returns whether it
    /// was rejected.
    pub(crate) fn guard_leader(&mut self) -> Result<bool, SearchError> {
        self.guard_leader_until(Until::LastCheck)
    }

    fn guard_leader_until(&mut self, until: Until) -> Result<bool, SearchError> {
        let is_rejected = !self.passes_gate(&self.search.leader().clone(), until)?;
        if is_rejected {
            self.reject()?;
        }
        self.search.resume(&self.trials);
        Ok(is_rejected)
    }

    /// The first reason for which the gate rejects a candidate from elsewhere, once that has run the
    /// cases that a winner has.
    pub(crate) fn objection_to(
        &mut self,
        candidate: &Changes,
    ) -> Result<Option<Setback>, SearchError> {
        let seeds = self.search.choice_seeds();
        self.trials.run(std::slice::from_ref(candidate), &[(Condition::Scenario, &seeds)])?;
        self.passes_gate(candidate, Until::FirstObjection)?;
        Ok(self.guard.objections.first().cloned())
    }

    /// Gets one candidate through the gate now, if a time limit may end before all repairs do. The
    /// search can fall back on that one.
    pub(super) fn secure_in_time(&mut self) -> Result<(), SearchError> {
        if self.guard.last_passed().is_none()
            && !self.has_time_for_gate(Share::Gate, REPAIRS_MAX as u32)
        {
            self.within(Share::Gate, Self::secure_leader)?;
        }
        Ok(())
    }

    /// Takes the leader through the whole gate, so that there is a safe answer before any trial
    /// refines it.
    pub(super) fn secure_leader(&mut self) -> Result<(), SearchError> {
        while !self.guard.only_drops() {
            self.search.simplify_leader(&mut self.trials)?;
            if !self.guard_leader_until(Until::FirstObjection)? {
                break;
            }
            self.race_starts_again()?;
        }
        Ok(())
    }

    /// Races the starts beside the repairs of a rejected candidate, since a safe one may have lost only
    /// to that. The last round at the gate is kept for a part of the rejected one.
    fn race_starts_again(&mut self) -> Result<(), SearchError> {
        let mut starts = self.search.rules(&self.trials);
        starts.retain(|start| !self.guard.has_rejected(start));
        if starts.is_empty() || self.guard.only_drops() || !self.has_room_for_gate(Share::Gate, 1) {
            return Ok(());
        }

        let allowance = self.allowance_before_gate(Share::Gate, 1);
        let Run { search, trials, .. } = self;
        let table = trials.table;
        if table.within(allowance, || search.adopt(trials, &starts, NO_GROWTH))?.is_none() {
            search.close_generation(trials);
        }
        self.record()
    }

    /// Tries a new leader under the counter-cases of its changes, and has it repaired while it fails.
    /// So the generations do not refine a hasty timeout that the gate would reject in the end.
    pub(super) fn screen_leader(&mut self) -> Result<(), SearchError> {
        while self.plan.method.screens_leaders && self.guard.rejected.len() < EARLY_REPAIRS_MAX {
            let leader = self.search.leader().clone();
            if leader.is_empty() || leader == self.guard.checked {
                break;
            }

            let mut new = leader.clone();
            new.retain(|gene, value| self.guard.checked.get(gene) != Some(value));
            self.guard.turn_to(&leader);
            self.check_counter_cases(&new)?;
            if self.guard.wants_another() {
                self.reject()?;
            }
            self.search.resume(&self.trials);
        }
        Ok(())
    }

    /// Runs the checks that are due for a candidate, and returns whether it may stay. The baseline
    /// passes unchecked.
    fn passes_gate(&mut self, candidate: &Changes, until: Until) -> Result<bool, SearchError> {
        // A leader that has passed during the generations keeps its findings as the winner.
        self.guard.turn_to(candidate);

        let began = Instant::now();
        let mut checks = self.plan.method.checks.clone();
        checks.shared_sort_by_key(|check| Some(*check) != self.guard.strictest);
        for check in checks {
            // Only the single cases depend on the trials that a candidate has run since.
            let is_due = check == Check::SingleCases || !self.guard.done.contains(&check);
            let had_objection = self.guard.wants_another();
            if candidate.is_empty() || !is_due || (had_objection && until == Until::FirstObjection)
            {
                continue;
            }

            self.show(if check == Check::Review { Phase::Reviewing } else { Phase::Stressing });
            let checked = self.check(check);
            self.guard.longest_round = self.guard.longest_round.max(began.elapsed());
            checked?;
            self.guard.done.push(check);
            if self.guard.wants_another() && !had_objection {
                self.guard.strictest = Some(check);
            }
        }

        let has_passed = !self.guard.wants_another();
        if has_passed {
            self.guard.passed.push(Passed {
                changes: candidate.clone(),
                note_on_sample: self.guard.note_on_sample.clone(),
                setbacks: self.guard.setbacks.clone(),
                stress: self.guard.stress.clone(),
            });
        }
        Ok(has_passed)
    }

    /// Runs one check on the candidate at the gate.
    pub(super) fn check(&mut self, check: Check) -> Result<(), SearchError> {
        match check {
            Check::SingleCases => Ok(self.check_single_cases()?),
            Check::Review => self.check_by_review(),
            Check::Stress => Ok(self.check_under_stress()?),
        }
    }

    /// Records each setback that is not tolerated as an objection to the candidate, and its worst
    /// cases as a hazard that later ones must pass. `target` is the service that has the fault.
    pub(super) fn object(
        &mut self,
        judged: &Judged,
        evidence: Evidence,
        target: Option<usize>,
    ) -> Result<(), Stopped> {
        let tolerance = self.guard.tolerance;
        for ((rise, _), setback) in judged.rises.iter().zip(judged.setbacks()) {
            if tolerance.allows(rise, evidence) {
                continue;
            }

            self.guard.objections.push(setback);
            if self.guard.wants_another() {
                let thinned = self.thinned(judged, rise)?;
                let shown = thinned.as_ref().filter(|(_, rise)| !tolerance.allows(rise, evidence));
                let (judged, rise) = shown.map_or((judged, rise), |(judged, rise)| (judged, rise));
                let cases = WorstCases::new(judged, rise, tolerance.size(rise, evidence), target);
                self.trials.add_hazard(Hazard::Setback(Box::new(cases)), &self.guard.checked);
            }
        }
        Ok(())
    }

    /// A rise in the same cases with fewer requests, if they can have fewer. Every repair runs a
    /// hazard, so it keeps its requests only if it needs them to show.
    fn thinned(&mut self, judged: &Judged, rise: &Rise) -> Result<Option<(Judged, Rise)>, Stopped> {
        let (true, Size::Real(extent) | Size::Dense(extent)) =
            (self.plan.is_sliced(), judged.cases.size)
        else {
            return Ok(None);
        };
        let cases = Cases { size: Size::Thinned(extent), ..judged.cases.clone() };
        let thinned = cases.compare(self.trials.table, &self.checked_stack())?;
        self.trials.count_others(2 * thinned.paired.cases());

        let rise = thinned.paired.rise(rise.figure, rise.entry);
        Ok(Some((thinned, rise)))
    }

    /// Rejects the winner, and chooses among its repairs and the rest of the population.
    fn replace_winner(&mut self) -> Result<(), SearchError> {
        self.reject()?;
        self.polishing.is_outdated = true;

        // The gate of a large system takes too long to meet a repair both before and after polishing.
        if self.plan.is_sliced() {
            self.race_starts_again()?;
            self.search_on()?;
        }
        self.choose_again()
    }

    fn choose_again(&mut self) -> Result<(), SearchError> {
        self.choose()?;
        if self.plan.objectives().len() > 1 {
            self.find_front()?;
        }
        Ok(())
    }

    /// Takes the candidate that has just failed away, with the objections to it, and shows the first.
    fn take_rejected(&mut self) -> (Changes, Vec<Setback>) {
        let (changes, setbacks) = self.guard.take_failed();
        let reason =
            setbacks.first().map_or("It violates a constraint.".to_owned(), objection_text);
        self.show(Phase::Rejecting(format!("The best candidate is rejected. {reason}")));
        (changes, setbacks)
    }

    /// Rejects the candidate that has just failed, and lets the search repair it.
    fn reject(&mut self) -> Result<(), SearchError> {
        // A part of the candidate is likelier to pass than a milder form, so the last rounds go to
        // those.
        let has_room = |rounds| self.has_room_for_gate(Share::Gate, rounds);
        let may_take_any_step =
            self.share == Share::Gate && self.plan.polish_trials() > 0 && !self.plan.is_sliced();
        let mending = if !has_room(1) || self.guard.only_drops() {
            Mending::OnlyDrop
        } else if may_take_any_step && has_room(ROUNDS_AFTER_ANY_STEP) {
            Mending::AnyStep
        } else {
            Mending::SoftenOrDrop
        };

        let (changes, setbacks) = self.take_rejected();
        let passed = self.guard.passed.last().map(|passed| &passed.changes);
        let guilty = self.search.replace(&mut self.trials, &changes, mending, passed);
        let recorded = self.record();

        // It stays rejected if the repairs were stopped, and all its changes count as guilty then.
        let blamed = guilty.clone().unwrap_or_else(|_| changes.clone());
        self.guard.rejected.push(Rejected { changes, guilty: blamed, setbacks });
        guilty?;
        recorded
    }

    /// The first rejected candidate that causes no collapse or duplicate write, if it gains clearly
    /// more than the winner.
    pub(super) fn second_answer(&mut self) -> Result<Option<Rejected>, Stopped> {
        let can_be_picked = |rejected: &&Rejected| {
            !rejected.setbacks.is_empty() && rejected.setbacks.iter().all(Tolerance::can_be_picked)
        };
        let offers: Vec<Rejected> =
            self.guard.rejected.iter().filter(can_be_picked).cloned().collect();

        for offer in offers {
            if self.is_bolder(&offer.changes)? {
                return Ok(Some(offer));
            }
        }
        Ok(None)
    }

    /// Whether a candidate gains clearly more than the winner on the validation seeds.
    fn is_bolder(&mut self, candidate: &Changes) -> Result<bool, Stopped> {
        let seeds = &self.plan.seeds;
        let rows = [self.winner().clone(), candidate.clone()];
        let scoring = &self.search.scoring;
        let gains = |trials: &mut Trials<'_>, seeds| {
            trials.run(&rows, &[(Condition::Scenario, seeds)])?;
            let figures =
                |row| trials.figures(row, (Condition::Scenario, seeds)).unwrap_or_default();
            let [careful, bold] = rows.each_ref().map(figures);
            Ok(careful
                .iter()
                .zip(&bold)
                .map(|(careful, bold)| scoring.gain(careful, bold))
                .collect())
        };
        let reaches = |gains: &[f64], least: f64| {
            !gains.is_empty() && gains.iter().sum::<f64>() >= least * gains.len() as f64
        };

        // Both have run the search seeds, so these rule most candidates out for free.
        let on_search_seeds: Vec<f64> = gains(&mut self.trials, seeds.of_members())?;
        if !reaches(&on_search_seeds, BOLDER_GAIN_MIN / 2.0) {
            return Ok(false);
        }

        let gains: Vec<f64> = gains(&mut self.trials, &seeds.validation)?;
        Ok(reaches(&gains, BOLDER_GAIN_MIN) && p_above(&gains) <= LEVEL)
    }
}
