//! The budget of a search: about how many trials each stage takes, and how many it may take.
//!
//! **Contract.** A search of a scenario reads no more than [`SearchPlan::trials_max`]. A stage may
//! use its own share and what earlier stages have left, but nothing of a later one's. So the gate
//! and the verdict always have theirs. The verdict may take the share of the explanation too. The start
//! of a large system meets the gate first, and may take all shares up to the gate's for that.

use hms_machine::listed;
use hms_study::outcomes::SERVICES_SAMPLED;

use super::SearchPlan;
use super::method::{Check, Stage};
use super::seeds::CASES_MIN;
use super::stated::too_few_held_out;

/// The most candidates that run the validation seeds for a place on the front.
pub(crate) const POINTS_MAX: usize = 8;
/// The assumed values that are tried at both ends of their range.
pub(crate) const SUSPECTED_VALUES: usize = 3;
/// The best candidates of the search that compete.
pub(crate) const FINALISTS: usize = 3;
/// The most faults that a result lists.
pub(crate) const STRESS_FINDINGS_MAX: usize = 3;
/// The most severe faults of a search, which run more seeds.
pub(crate) const SUSPECTS: usize = 4;
/// About the faults that an attack aims at what it has found.
const AIMED_FAULTS: usize = 20;
/// The most collapses that are run again at the size of the verdict.
pub(crate) const REPLAYS_MAX: usize = 4;
/// The most sites (a kind of episode at a service) that get more cases because one case shows harm.
pub(crate) const SITES_MAX: usize = 3;
/// The most cases of such a site. Over so many, a single one whose error rate rises by 20 points no
/// longer makes the mean count as worse.
pub(crate) const SITE_CASES_MAX: usize = 54;
/// The most trials that look into the single cases in which a candidate has done harm.
const SINGLE_CASE_TRIALS_MAX: u64 = 2 * (REPLAYS_MAX + SITES_MAX * SITE_CASES_MAX) as u64;
/// About the candidates that run all validation seeds while the winner is simplified, or its shares
/// are measured.
const REDUCED_CANDIDATES: usize = 8;
/// About the new candidates on the curves of a winner's changes.
const CURVE_POINTS: usize = 8;
/// The trials of a review: those of the whole system, of its tests, and those for each service.
const REVIEW_TRIALS: usize = 150;
const REVIEW_TEST_TRIALS: usize = 60;
const REVIEW_TRIALS_PER_SERVICE: usize = 80;
/// The candidates that the gate may check and have repaired, without and with slices. A
/// candidate that repeats most of an earlier one's trials takes less, so more of them fit.
const GATE_ROUNDS_MAX: u64 = 6;
pub(crate) const GATE_ROUNDS_SLICED: u32 = 3;
/// The gate's early look at the leader may take as much as so many: its repair meets the most hazards.
const EARLY_GATE_ROUNDS: u64 = 4;
/// The same for the start of a large system and the counter-cases of its leaders. The longer these
/// take, the less is left for the generations. It is chosen by hand, for ten minutes at 50 services;
/// `experiments/testbeds/tuning/scale.py` shows its effect.
const EARLY_GATE_ROUNDS_SLICED: u64 = 2;
/// Polishing may take so many times the trials of the generations.
const POLISH_TIMES: u64 = 3;
/// The same on slices, since a large system needs its time for the gate and the verdict.
const POLISH_TIMES_SLICED: u64 = 1;
/// The last generation ends after `--trials`. It may run so many candidates on all cases.
const LAST_GENERATION_MEMBERS: u64 = 12;
/// The race of a large system's starts takes about the trials of so many candidates on all cases.
const STARTS_MEMBERS: u64 = 12;
/// The share of a stage whose trials depend on the winner, as a multiple of the usual ones.
const LEEWAY: u64 = 2;

listed! {
    /// A part of a search that has a share of the budget, in their order.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(crate) enum Share {
        /// With the gate's early look at the leader, and with polishing.
        Generations,
        Choice,
        /// With the repairs, and the polishing and the choices that follow them.
        Gate,
        Verdict,
        /// Second answers, evidence, curves and advice.
        Explanation,
    }
}

/// Numbers of trials at the sizes of the generations, of the gate's tests and of the verdict.
pub(crate) type BySize = [u64; 3];

impl SearchPlan {
    /// About how many trials there are in all.
    pub fn expected_trials(&self) -> u64 {
        Share::ALL.into_iter().map(|share| self.expected_in(share)).sum()
    }

    /// The most trials in all; `None` for a campaign, which its generations and analysis bound.
    pub fn trials_max(&self) -> Option<u64> {
        self.allowed_until(Share::Explanation)
    }

    /// The most trials from the start to the end of a share.
    pub(crate) fn allowed_until(&self, last: Share) -> Option<u64> {
        self.shares.map(|shares| shares[..=last as usize].iter().sum())
    }

    /// The most trials for polishing the leader, beside those that the generations leave.
    pub(crate) fn polish_trials(&self) -> u64 {
        let times = if self.is_sliced() { POLISH_TIMES_SLICED } else { POLISH_TIMES };
        if self.stages.contains(&Stage::Polish) { times * self.search_trials } else { 0 }
    }

    /// The plan with a share of the trials for each stage.
    pub(super) fn with_shares(self) -> SearchPlan {
        SearchPlan { shares: Some(Share::ALL.map(|share| self.allowed_in(share))), ..self }
    }

    fn allowed_in(&self, share: Share) -> u64 {
        let seeds = &self.seeds;
        let trials = match share {
            Share::Generations => {
                let last_generation = LAST_GENERATION_MEMBERS * seeds.search_max as u64;
                let early_rounds = if self.method.screens_leaders {
                    EARLY_GATE_ROUNDS_SLICED
                } else {
                    EARLY_GATE_ROUNDS * u64::from(self.method.gates_early)
                };
                self.search_trials
                    + self.polish_trials()
                    + last_generation
                    + early_rounds * self.gate_round()
            }
            Share::Gate if self.is_sliced() => u64::from(GATE_ROUNDS_SLICED) * self.gate_round(),
            Share::Gate => GATE_ROUNDS_MAX * self.gate_round() + self.polish_trials(),
            Share::Verdict => {
                // A condition whose result is open runs more seeds, and so do single cases of harm.
                let longest = self.in_all_conditions(seeds.held_out_max, seeds.held_out_watched);
                2 * longest as u64 + SINGLE_CASE_TRIALS_MAX + self.reduction_trials()
            }
            Share::Choice | Share::Explanation => LEEWAY * self.expected_in(share),
        };
        trials.next_multiple_of(100)
    }

    pub(crate) fn expected_in(&self, share: Share) -> u64 {
        self.expected_by_size(share).iter().sum()
    }

    /// About how many trials a share takes, if the gate rejects one candidate.
    pub(crate) fn expected_by_size(&self, share: Share) -> BySize {
        let seeds = &self.seeds;
        let [screened, tested, _] = self.gate_by_size();
        match share {
            Share::Generations if self.method.screens_leaders => {
                [self.search_trials + self.polish_trials() + 2 * screened, 2 * tested, 0]
            }
            Share::Generations => {
                let early_gate = if self.method.gates_early { screened + tested } else { 0 };
                [self.search_trials + self.polish_trials() / LEEWAY + early_gate, 0, 0]
            }
            Share::Choice => [self.choice_trials(), 0, 0],
            // The baseline's side of the checks is known from then on.
            Share::Gate if self.method.gates_early => [screened / 2, tested / 2, 0],
            Share::Gate => [screened, tested, 0],
            Share::Verdict => {
                let mut trials =
                    2 * self.in_all_conditions(seeds.held_out_min, seeds.held_out_others);
                if let Some(campaign) = self.campaign() {
                    let contenders = campaign.presets.len() + self.objectives().len() - 1;
                    trials += contenders * self.scenarios().len() * seeds.held_out_min;
                }
                if !self.is_sliced() {
                    return [0, 0, trials as u64];
                }

                let watched = seeds.held_out_watched - seeds.held_out_min;
                [2 * (watched + seeds.held_out_higher_load), 0, trials].map(|trials| trials as u64)
            }
            Share::Explanation => {
                let curves = CURVE_POINTS * seeds.of_curves().len() * self.scenarios().len();
                let is_family = self.method.checks.contains(&Check::SingleCases);
                let ranges = if is_family { 4 * SUSPECTED_VALUES * seeds.sensitivity } else { 0 };
                // A third of the verdict's cases give the evidence for the changes.
                let evidence = if is_family { seeds.held_out_min / 3 } else { 0 };
                [curves + ranges + seeds.members, 0, evidence].map(|trials| trials as u64)
            }
        }
    }

    /// The fewest trials with which a share does its job at all.
    pub(crate) fn least_by_size(&self, share: Share) -> BySize {
        let seeds = &self.seeds;
        match share {
            Share::Generations if self.method.screens_leaders => {
                [STARTS_MEMBERS * seeds.members as u64, 0, 0]
            }
            // The baseline, and a few candidates.
            Share::Generations => [4 * seeds.members as u64, 0, 0],
            Share::Choice => [3 * seeds.validation.len() as u64, 0, 0],
            Share::Gate => self.gate_by_size(),
            Share::Verdict => {
                let cases = if self.is_sliced() { CASES_MIN } else { seeds.held_out_min };
                [0, 0, 2 * self.in_all_conditions(cases, seeds.held_out_others) as u64]
            }
            Share::Explanation => [0; 3],
        }
    }

    /// The trials that one candidate takes at the gate: those that screen faults, and those that
    /// test them.
    fn gate_by_size(&self) -> BySize {
        if self.settings.as_published {
            return [0; 3];
        }
        let services = self.inputs().scenario().services.len().min(SERVICES_SAMPLED);
        let of_check = |check: &Check| match check {
            Check::SingleCases => [0, 0],
            Check::Review => {
                [REVIEW_TRIALS + REVIEW_TRIALS_PER_SERVICE * services, REVIEW_TEST_TRIALS]
            }
            Check::Stress => {
                let attack =
                    self.method.attack_faults + AIMED_FAULTS + SUSPECTS * self.seeds.attack();
                [2 * attack, 2 * STRESS_FINDINGS_MAX * self.seeds.stress]
            }
        };
        let sum = |part: usize| self.method.checks.iter().map(|check| of_check(check)[part]).sum();
        [sum(0), sum(1), 0].map(|trials: usize| trials as u64)
    }

    /// The trials that one candidate takes at the gate, with its repair and the next choice.
    pub(crate) fn gate_round(&self) -> u64 {
        self.gate_by_size().iter().sum::<u64>() + self.choice_trials()
    }

    /// The trials of one stack on `in_scenario` seeds of the scenarios, and `in_others` seeds of
    /// each other condition.
    fn in_all_conditions(&self, in_scenario: usize, in_others: usize) -> usize {
        let scenarios = self.scenarios().len();
        let variants = self.conditions[0].values().map(Vec::len).sum::<usize>() - scenarios;
        scenarios * in_scenario + variants * in_others
    }

    /// The trials that choose the winner.
    fn choice_trials(&self) -> u64 {
        let validation = self.seeds.validation.len();
        let points = if self.stages.contains(&Stage::Front) { POINTS_MAX } else { 0 };
        let finalists = (FINALISTS + 1 + points)
            * self.in_all_conditions(validation, self.seeds.validation_others);
        finalists as u64 + self.reduction_trials()
    }

    /// The trials of the winner without some of its changes.
    fn reduction_trials(&self) -> u64 {
        (REDUCED_CANDIDATES * self.seeds.validation.len() * self.scenarios().len()) as u64
    }

    /// Says so if the budget of the generations is too small to find anything that a verdict could
    /// confirm, and which would do.
    pub fn budget_warning(&self) -> Option<String> {
        if let Some(campaign) = self.campaign() {
            return too_few_held_out(campaign);
        }
        let members = self.seeds.members as u64;
        let population = self.settings.population as u64;
        // The baseline, and then for two generations each child's first rounds and one challenger.
        let needed = (members + 2 * (2 * population + members)).next_multiple_of(50);
        let given = self.request.trials.filter(|trials| *trials < needed)?;
        Some(format!(
            "--trials: a budget of {given} trials is too small to rely on the verdict: your settings take \
             {members} of them, and each candidate as many before it can become the best. Give it \
             at least {needed}."
        ))
    }
}
