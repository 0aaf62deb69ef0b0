//! Searches for faults under which a candidate is worse than the baseline, and tests them.
//!
//! An attack screens each fault on one seed, in a run of the scenario's own length. No fault lasts
//! more than a third of that run. The counter-cases of the candidate's changes come first, then
//! every site that the review lacks, and random pairs, and last the faults that are aimed at what
//! it has found.

use std::collections::BTreeSet;

use hms_evolve::Rng;
use hms_machine::ServiceId;
use hms_machine::sort::SharedSort;
use hms_scenario::model::EpisodeKind;
use hms_study::outcomes::{
    Figure, Judged, SERVICES_SAMPLED, Setback, Stopped, difference, is_reviewed, ranked,
};
use hms_study::units::percent;
use serde::{Deserialize, Serialize};

use crate::genes::space::Changes;
use crate::plan::budget::SUSPECTS;
use crate::rating::screening::{FaultRise, Stall};
use crate::rating::trials::Trials;
use crate::stress::counter_cases::{SERVICES_MAX, at_level, counter_cases};
use crate::stress::exploration::Exploration;
use crate::stress::faults::{Fault, FaultSpace, Faults, LEVELS, Site, with_fault};

/// The length of a surge beside late health checks. A longer one adds requests that no restart fails.
const SURGE_LEVEL: u8 = LEVELS / 4;

/// The winner against the baseline under faults that the scenario does not have.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StressTest {
    /// How many faults, or pairs of faults, were screened on the winner, each on one seed.
    pub tried: usize,
    /// The worst for the winner, and those that were added to the search. Those under which the
    /// winner is worse come first.
    pub cases: Vec<StressFinding>,
}

/// Baseline and winner under some faults, on new seeds.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StressFinding {
    /// The faults in words: `orders-db is 3 times slower for 20 s`.
    pub faults: String,
    /// The baseline's error rate, at the entry where it rises most.
    pub baseline: f64,
    /// The winner's. `None` in results of earlier releases, if one of its trials has failed.
    pub optimized: Option<f64>,
    /// The probability of such a difference if there were none (two-sided).
    pub p: f64,
    /// Whether the winner is significantly worse in any figure.
    pub is_worse: bool,
    /// Whether an earlier leader was worse under them, so that they were added to the search.
    pub was_added: bool,
    /// The most serious figure that reaches a threshold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setback: Option<Setback>,
    #[serde(skip)]
    pub(crate) injected: Faults,
}

impl StressTest {
    /// The worst finding, if the winner is worse than the baseline in it.
    pub fn worst(&self) -> Option<&StressFinding> {
        self.cases.first().filter(|finding| finding.is_worse)
    }

    /// The result in a sentence.
    pub fn sentence(&self) -> String {
        let tried = self.tried;
        if self.worst().is_some() {
            format!(
                "Stress test with {tried} other faults: under some, the changes are worse than \
                 your settings. Add those that can happen to you to the scenario."
            )
        } else {
            let list =
                if self.cases.is_empty() { "" } else { " These were suspected during the search:" };
            format!(
                "Stress test with {tried} other faults: none was found under which the changes are \
                 clearly worse than your settings.{list}"
            )
        }
    }
}

impl StressFinding {
    pub(crate) fn new(
        judged: &Judged,
        injected: Faults,
        faults: String,
        was_added: bool,
    ) -> StressFinding {
        let errors = judged.paired.worst(Figure::Errors);
        let p_of_rise = difference::p_of_rise(&judged.paired, &errors);
        let setback = judged.setbacks().min_by_key(|setback| !setback.is_significant);
        StressFinding {
            faults,
            baseline: errors.before,
            optimized: Some(errors.after),
            p: (2.0 * p_of_rise.min(1.0 - p_of_rise)).min(1.0),
            is_worse: setback.as_ref().is_some_and(|setback| setback.is_significant),
            was_added,
            setback,
            injected,
        }
    }

    /// By how much the winner's error rate is higher.
    pub fn rise(&self) -> f64 {
        self.optimized.unwrap_or(1.0) - self.baseline
    }

    /// The finding in a sentence.
    pub fn sentence(&self) -> String {
        let verdict = match &self.setback {
            _ if self.is_worse => "Worse",
            Some(_) => "Inconclusive",
            None => "Not clearly worse",
        };
        let Some(setback) = &self.setback else {
            let after = self.optimized.map_or("a trial fails".to_owned(), percent);
            return format!(
                "{verdict} when {}: error rate {} → {after}.",
                self.faults,
                percent(self.baseline)
            );
        };
        format!("{verdict} {}.", setback.text())
    }
}

/// The faults that an attack screens.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Breadth<'a> {
    /// The counter-cases of these changes of the candidate that strike one service, and so are quick.
    QuickCounterCases(&'a Changes),
    /// Those that are known to punish the candidate's changes. They find most harm.
    CounterCases,
    All,
}

/// The faults under which a candidate seems worse than the baseline, the worst first, and how many
/// were tried.
pub(crate) fn find_weaknesses(
    trials: &mut Trials<'_>,
    candidate: &Changes,
    breadth: Breadth<'_>,
) -> Result<(Vec<Faults>, usize), Stopped> {
    let plan = trials.plan;
    let space = &plan.faults;
    let is_changed =
        |service| candidate.keys().any(|gene| plan.space.genes[*gene].services.contains(&service));

    // The review tries the single faults of the model's episodes at many strengths and lengths, but
    // in a large system only at some services.
    let scenario = plan.inputs().stated_scenario();
    let episodes =
        scenario.episodes.as_ref().filter(|_| scenario.services.len() <= SERVICES_SAMPLED);
    let review_lacks =
        |site: Site| episodes.is_none_or(|episodes| !is_reviewed(site.kind, episodes));
    let mut sites: Vec<Site> = space.sites.clone();
    sites.retain(|site| review_lacks(*site));

    // Only an attack looks for the length of a stall, or the strength of a delay, that hurts most.
    let punished = if let Breadth::QuickCounterCases(new) = breadth { new } else { candidate };
    let mut counter_cases = counter_cases(space, &plan.space, punished);
    counter_cases.retain(|fault| review_lacks(fault.site) || at_level(fault.site, 1).is_some());

    let is_wanted = |fault: &Fault| {
        !matches!(breadth, Breadth::QuickCounterCases(_)) || fault.site.service().is_some()
    };
    counter_cases.retain(is_wanted);

    // Services that the candidate does not change are attacked last.
    sites.shared_sort_by_key(|site| !site.service().is_none_or(is_changed));

    let rng = Rng::new(plan.seeds.gate.derive("evolve/attack", 0), 1);
    let others = if breadth == Breadth::All { plan.method.attack_faults } else { 0 };
    let mut exploration = Exploration::new(space, &sites, others, rng);
    exploration.begin_with(counter_cases.clone());
    exploration.batch = plan.method.attack_batch;

    let mut tried = Vec::new();
    loop {
        let proposed = exploration.ask();
        if proposed.is_empty() {
            break;
        }
        for rise in trials.screen(candidate, &proposed)? {
            exploration.tell(rise.faults.clone(), rise.severity());
            tried.push(rise);
        }
    }

    // Chance seldom draws the worst length of a stall, or the worst second fault.
    let mut pairs = with_fewer_replicas(space, &counter_cases, &tried);
    pairs.extend(with_late_checks(space, &counter_cases));
    pairs.extend(with_silence(space, &counter_cases));
    pairs.retain(|pair| pair.iter().all(is_wanted));
    // In a family each seed is another system, and only some of them lack the spare replica.
    let mut aimed = match trials.criteria().family {
        Some(_) => trials.look_closer(candidate, &pairs)?,
        None => trials.screen(candidate, &pairs)?,
    };
    for stall in worst_stalls(tried.iter().chain(&aimed)) {
        aimed.push(stall.at_worst_length(trials, candidate)?);
    }
    for rise in &aimed {
        exploration.tell(rise.faults.clone(), rise.severity());
    }

    // Single faults have places of their own, since the gate may be stricter with them.
    let mut suspects = Vec::new();
    for is_single in [true, false] {
        let severe = exploration.most_severe().filter(|(_, severity)| *severity > 0.0);
        let severe = severe.filter(|(faults, _)| (faults.len() == 1) == is_single);
        // The same pair at several services would crowd out all others, so it comes last.
        let kinds = |faults: &Faults| Vec::from_iter(faults.iter().map(|fault| fault.site.kind));
        let mut seen = BTreeSet::new();
        let (new, repeated): (Vec<_>, Vec<_>) =
            severe.partition(|(faults, _)| is_single || seen.insert(kinds(faults)));
        let severe = new.into_iter().chain(repeated);
        suspects.extend(severe.take(SUSPECTS).map(|(faults, _)| faults.clone()));
    }

    // A rise on one seed may be chance, so the suspects run all seeds of the attack.
    let worse = trials.look_closer(candidate, &suspects)?.into_iter().filter(|rise| rise.is_worse);
    let weaknesses = ranked(worse, |rise| rise.size).into_iter().map(|rise| rise.faults);
    let distinct: BTreeSet<&Faults> = tried.iter().chain(&aimed).map(|rise| &rise.faults).collect();
    Ok((weaknesses.collect(), distinct.len()))
}

/// The stalls under which a candidate is worst, each site once.
fn worst_stalls<'r>(rises: impl Iterator<Item = &'r FaultRise>) -> Vec<Stall> {
    let worst = ranked(rises.filter(|rise| rise.is_worse), |rise| rise.size);
    let stalls = worst.into_iter().filter_map(|rise| Stall::among(&rise.faults));
    let mut seen = BTreeSet::new();
    stalls.filter(|stall| seen.insert(stall.site)).take(SUSPECTS).collect()
}

/// Late health checks cost little while the restarts that they cause are short and meet few requests.
/// So each that is a counter-case is paired with a short surge, and with a hang of the same
/// service that ends just when a new replica would be ready.
fn with_late_checks(space: &FaultSpace, counter_cases: &[Fault]) -> Vec<Faults> {
    let scenario = space.original.stated_scenario();
    let surge = space.sites.iter().find(|site| site.kind == EpisodeKind::Surge);
    let surge = surge.map(|site| Fault { duration: SURGE_LEVEL, ..Fault::full(*site) });

    let mut pairs = Vec::new();
    for late in counter_cases.iter().filter(|fault| fault.site.kind == EpisodeKind::SlowCheck) {
        let site = Site { kind: EpisodeKind::Hang, ..late.site };
        let startup = scenario.slow_startup(ServiceId::from_index(site.at));
        let hang = space.sites.contains(&site).then(|| space.lasting(site, startup));
        let others = surge.into_iter().chain(hang);
        pairs.extend(others.map(|other| with_fault(vec![*late], other)));
    }
    pairs
}

/// A timeout or an ejection that a stall punishes costs more once a lost replica stays away for long,
/// or the users' calls have fewer replicas to try. So each stalling service also stalls during a slow
/// start, and hangs while an entry lacks a replica, as does a host. Answers of the search benchmark
/// have done harm under each of these pairs.
fn with_silence(space: &FaultSpace, counter_cases: &[Fault]) -> BTreeSet<Faults> {
    let entries = hms_trial::entries(space.original.scenario());
    let Some(entry) = entries.first().map(|entry| entry.index()) else { return BTreeSet::new() };
    let full = |kind, at| Fault::full(Site { kind, at });
    // After a longer silence, the baseline has given up too.
    let passing = |kind, at| Fault { duration: LEVELS / 2, ..full(kind, at) };

    let mut pairs = Vec::new();
    for stall in counter_cases.iter().filter(|fault| fault.site.kind == EpisodeKind::ServiceStall) {
        let at = stall.site.at;
        pairs.push([Fault::full(stall.site), full(EpisodeKind::SlowStart, at)]);
        pairs.push([passing(EpisodeKind::ServiceHang, at), full(EpisodeKind::Down, entry)]);
        pairs.push([passing(EpisodeKind::HostPause, 0), full(EpisodeKind::Down, entry)]);
    }
    pairs.retain(|pair| pair.iter().all(|fault| space.sites.contains(&fault.site)));
    pairs.into_iter().map(|[first, second]| with_fault(vec![first], second)).collect()
}

/// Spare replicas hide a needless restart or ejection. So the loss of a replica is paired with each
/// stall among the counter-cases, at its service, and with the worst single faults, at their service
/// or at a caller.
fn with_fewer_replicas(
    space: &FaultSpace,
    counter_cases: &[Fault],
    tried: &[FaultRise],
) -> Vec<Faults> {
    let services = &space.original.scenario().services;
    let with_loss = |fault: Fault, at: usize| {
        let site = Site { kind: EpisodeKind::Down, at };
        let can_happen = services[at].replicas > 1 && space.sites.contains(&site);
        can_happen.then(|| with_fault(vec![fault], Fault::full(site)))
    };

    let stalls = counter_cases.iter().filter(|fault| match fault.site.kind {
        EpisodeKind::Stall => true,
        EpisodeKind::ServiceStall => **fault == Fault::full(fault.site),
        _ => false,
    });
    let mut pairs =
        BTreeSet::from_iter(stalls.filter_map(|fault| with_loss(*fault, fault.site.at)));

    let singles = tried.iter().filter(|rise| rise.faults.len() == 1 && rise.size > 0.0);
    let worst = ranked(singles, |rise| rise.size).into_iter().map(|rise| rise.faults[0]);
    let mut seen = BTreeSet::new();
    for fault in worst.filter(|fault| seen.insert(fault.site)).take(SUSPECTS) {
        let is_near = |at: &usize| {
            fault.site.service().is_none_or(|target| {
                *at == target || services[*at].calls().any(|call| call.service.index() == target)
            })
        };
        let near = (0..services.len()).filter(is_near);
        pairs.extend(near.filter_map(|at| with_loss(fault, at)).take(SERVICES_MAX));
    }

    pairs.into_iter().collect()
}
