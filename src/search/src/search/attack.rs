//! Searches for faults under which a candidate is worse than the baseline. The search adds them to
//! its scoring, and the result reports those that remain.
//!
//! Each attack screens one fault for every 12 of `--trials` (8 to 120), on one seed, in a run of
//! the scenario's own length. No fault lasts more than a third of that run. *Worse* means that the
//! error rate is significantly higher than the baseline's (p ≤ 0.05), and by more than a tenth plus
//! 0.1 points.

use hms_evolve::Rng;
use hms_evolve::proof::paired::sign_flip;
use hms_machine::Seed;
use hms_study::paired_comparison::LEVEL;
use serde::{Deserialize, Serialize};

use super::criteria::{harm, harm_margin};
use super::problem::TuningProblem;
use super::trials::{BASELINE, Trials};
use super::verdict::FLIPS;
use crate::campaign::settings::FAULT_SEEDS;
use crate::evaluation::Stopped;
use crate::evaluation::figures::Figures;
use crate::genes::space::Changes;
use crate::stress::exploration::Exploration;
use crate::stress::faults::{Faults, Site};
use crate::units::percent;

/// The most severe faults of a search, which run more seeds.
pub(crate) const SUSPECTS: usize = 4;
/// The most faults that a result lists.
pub(crate) const CASES_MAX: usize = 3;

/// The winner against the baseline under faults that the scenario does not have.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StressTest {
    /// How many faults, or pairs of faults, were screened on the winner, each on one search seed.
    pub tried: usize,
    /// The worst for the winner, and those that were added to the search. Those under which the
    /// winner is worse come first.
    pub cases: Vec<StressCase>,
}

/// Baseline and winner under some faults, on held-out seeds.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StressCase {
    /// The faults in words: `orders-db is 3 times slower for 20 s`.
    pub faults: String,
    /// The baseline's error rate.
    pub baseline: f64,
    /// The winner's; `None` if one of its trials has failed.
    pub optimized: Option<f64>,
    /// The probability of such a difference if there were none (sign-flip test, two-sided).
    pub p: f64,
    /// Whether the winner's is significantly higher, and by more than a tenth and 0.1 points.
    pub is_worse: bool,
    /// Whether an earlier leader was worse under them, so that they were added to the search.
    pub was_added: bool,
}

impl StressTest {
    /// The worst case, if the winner is worse than the baseline in it.
    pub fn worst(&self) -> Option<&StressCase> {
        self.cases.first().filter(|case| case.is_worse)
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

impl StressCase {
    /// By how much the winner's error rate is higher; a trial that fails counts as all errors.
    pub fn rise(&self) -> f64 {
        self.optimized.unwrap_or(1.0) - self.baseline
    }

    /// The case in a sentence.
    pub fn sentence(&self) -> String {
        let before = percent(self.baseline);
        let after = self.optimized.map_or("a trial fails".to_owned(), percent);
        let verdict = if self.is_worse {
            "Worse:"
        } else if self.rise() > harm_margin(self.baseline) {
            "Inconclusive:"
        } else {
            "Not worse:"
        };
        format!("{verdict} when {}, the error rate is {before} → {after}.", self.faults)
    }
}

/// The faults under which a candidate does [`harm`] on the search seeds, the worst first, and how
/// many faults had a result. Attacks with another `stream` draw other mutations.
pub(crate) fn find_weaknesses(
    trials: &mut Trials<'_>,
    problem: &TuningProblem,
    candidate: &Changes,
    seeds: &[Seed],
    stream: u64,
) -> Result<(Vec<(Faults, f64)>, usize), Stopped> {
    let space = &problem.faults;
    let is_changed =
        |service| candidate.keys().any(|at| problem.genes()[*at].services.contains(&service));
    let mut sites: Vec<Site> = space.sites.clone();
    sites.sort_by_key(|site| !site.service().is_none_or(is_changed));
    let rng = Rng::new(problem.seed.derive("evolve/attack", 0), stream);
    let mut exploration = Exploration::new(space, &sites, problem.attack_size(), rng);
    // Where time matters, three rounds fill more workers than many.
    if problem.settings.sizes.are_scaled() {
        exploration.batch = problem.attack_size().div_ceil(3);
    }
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
        let batches: Vec<_> = proposed.iter().map(|faults| (faults, seed_of(faults))).collect();
        for (faults, harm) in measure_harm(trials, candidate, &batches)? {
            exploration.tell(faults, harm);
            tried += 1;
        }
    }
    let suspects = exploration.most_severe().filter(|(_, harm)| *harm > 0.0).take(SUSPECTS);
    let batches: Vec<_> = suspects.map(|(faults, _)| (faults, &seeds[..FAULT_SEEDS])).collect();
    let mut weaknesses = measure_harm(trials, candidate, &batches)?;
    weaknesses.retain(|(_, harm)| *harm > 0.0);
    weaknesses.sort_by(|one, other| other.1.total_cmp(&one.1));
    Ok((weaknesses, tried))
}

/// The [`harm`] of a candidate in each batch in which the baseline has a result. A trial that fails
/// only for the candidate counts as the most.
pub(crate) fn measure_harm(
    trials: &mut Trials<'_>,
    candidate: &Changes,
    batches: &[(&Faults, &[Seed])],
) -> Result<Vec<(Faults, f64)>, Stopped> {
    trials.run(std::slice::from_ref(candidate), batches)?;
    let of = |batch| match (trials.mean(BASELINE, batch), trials.mean(candidate, batch)) {
        (Ok(baseline), Ok(candidate)) => Some(harm(&baseline, &candidate)),
        (Ok(_), Err(_)) => Some(1.0),
        (Err(_), _) => None,
    };
    Ok(batches.iter().filter_map(|batch| Some((batch.0.clone(), of(*batch)?))).collect())
}

/// Compares a candidate with the baseline under each of these faults. Faults under which a trial of
/// the baseline fails are left out.
pub(crate) fn compare(
    trials: &mut Trials<'_>,
    problem: &TuningProblem,
    candidate: &Changes,
    faults: &[Faults],
    seeds: &[Seed],
) -> Result<Vec<(Faults, StressCase)>, Stopped> {
    let batches: Vec<_> = faults.iter().map(|faults| (faults, seeds)).collect();
    trials.run(std::slice::from_ref(candidate), &batches)?;
    let rng = &mut Rng::new(problem.seed.derive("evolve/attack", 1), 0);
    let mut cases = Vec::new();
    for batch in batches {
        let Ok(before) = trials.figures(BASELINE, batch) else { continue };
        let all_fail = vec![Figures { error_rate: 1.0, ..Figures::default() }; seeds.len()];
        let after = trials.figures(candidate, batch);
        let has_result = after.is_ok();
        let after = after.unwrap_or(all_fail);
        let pairs = before.iter().zip(&after);
        let rises: Vec<f64> = pairs.map(|(one, other)| other.error_rate - one.error_rate).collect();
        let (before, after) = (Figures::mean(&before), Figures::mean(&after));
        let p = sign_flip(&rises, FLIPS, rng);
        let case = StressCase {
            faults: problem.faults.clause(batch.0),
            baseline: before.error_rate,
            optimized: has_result.then_some(after.error_rate),
            p,
            was_added: false,
            is_worse: harm(&before, &after) > 0.0 && p <= LEVEL,
        };
        cases.push((batch.0.clone(), case));
    }
    Ok(cases)
}
