//! Searches for faults under which a candidate is worse than the baseline, and tests them.
//!
//! An attack screens each fault on one seed, in a run of the scenario's own length. No fault lasts
//! more than a third of that run. The counter-cases of the candidate's changes come first.

use hms_evolve::Rng;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::{Figure, Judged, Setback, Stopped};
use hms_study::units::percent;
use serde::{Deserialize, Serialize};

use crate::campaign::settings::FAULT_SEEDS;
use crate::genes::space::Changes;
use crate::plan::budget::SUSPECTS;
use crate::plan::tolerance::Evidence;
use crate::rating::trials::Trials;
use crate::stress::counter_cases::counter_cases;
use crate::stress::exploration::Exploration;
use crate::stress::faults::{Faults, Site};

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
        let p_of_rise = judged.paired.p(&errors);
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

/// The faults under which a candidate seems worse than the baseline, the worst first, and how many
/// were tried.
pub(crate) fn find_weaknesses(
    trials: &mut Trials<'_>,
    candidate: &Changes,
) -> Result<(Vec<Faults>, usize), Stopped> {
    let plan = trials.plan;
    let seeds = &plan.seeds.of_attack()[..];
    let space = &plan.faults;
    let is_changed =
        |service| candidate.keys().any(|gene| plan.space.genes[*gene].services.contains(&service));
    let mut sites: Vec<Site> = space.sites.clone();
    // Services that the candidate does not change are attacked last.
    sites.shared_sort_by_key(|site| !site.service().is_none_or(is_changed));
    let rng = Rng::new(plan.seeds.gate.derive("evolve/attack", 0), 1);
    let mut exploration = Exploration::new(space, &sites, plan.method.attack_faults, rng);
    exploration.begin_with(counter_cases(space, &plan.space, candidate));
    exploration.batch = plan.method.attack_batch;
    // The seed depends on the faults alone, so that later attacks find the baseline's trials.
    let seed_of = |faults: &Faults| {
        let position = space.sites.iter().position(|site| *site == faults[0].site);
        std::slice::from_ref(&seeds[position.unwrap_or(0) % FAULT_SEEDS])
    };
    let mut tried = 0;
    loop {
        let proposed = exploration.ask();
        if proposed.is_empty() {
            break;
        }
        let batches = Vec::from_iter(proposed.iter().map(|faults| (faults, seed_of(faults))));
        for (faults, severity) in proposed.iter().zip(severities(trials, candidate, &batches)?) {
            exploration.tell(faults.clone(), severity);
        }
        tried += proposed.len();
    }

    // Single faults have places of their own, since the gate may be stricter with them.
    let mut batches = Vec::new();
    for is_single in [true, false] {
        let suspects = exploration.most_severe().filter(|(_, severity)| *severity > 0.0);
        let suspects = suspects.filter(|(faults, _)| (faults.len() == 1) == is_single);
        batches.extend(suspects.take(SUSPECTS).map(|(faults, _)| (faults, seeds)));
    }

    let mut weaknesses: Vec<_> =
        severities(trials, candidate, &batches)?.into_iter().zip(batches).collect();
    weaknesses.retain(|(severity, _)| *severity > 0.0);
    weaknesses.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
    Ok((weaknesses.into_iter().map(|(_, (faults, _))| faults.clone()).collect(), tried))
}

/// Runs a candidate under the faults of each batch, and returns its rise as a multiple of what the
/// gate rejects; 0 where it is not even worse than the baseline.
///
/// In points, the greatest rises are where the baseline fails much too, and those are seldom harm.
fn severities(
    trials: &mut Trials<'_>,
    candidate: &Changes,
    batches: &[(&Faults, &[Seed])],
) -> Result<Vec<f64>, Stopped> {
    trials.run(std::slice::from_ref(candidate), batches)?;
    let severity = |batch: &(&Faults, &[Seed])| {
        let limit = trials.plan.method.tolerance.limit(Evidence::under(batch.0));
        let paired = trials.paired(candidate, *batch);
        let rises = [Figure::Errors, Figure::Collapse].map(|figure| paired.worst(figure));
        let reached = rises.iter().filter(|rise| rise.severity().is_some());
        reached.map(|rise| rise.size(limit)).fold(0.0, f64::max)
    };
    Ok(batches.iter().map(severity).collect())
}
