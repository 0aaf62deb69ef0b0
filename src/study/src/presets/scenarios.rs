//! Success rates of stacks in many scenarios, and the rules that each stack must meet.
//!
//! There are two rules for the default, and for the stacks that a user adds: its error rate is at
//! most half of that with everything off, and no higher than that of the best preset. Both are
//! judged by differences on the same seeds (see [`crate::verdict`]), and by the worst seed as well.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_trial::ObjectiveKind;

use super::{DEFAULT, OFF, Preset};
use crate::trials::{Measured, met_by_all, value_of};
use crate::verdict::{Judged, Target, TargetStatus, judge_mean};
use hms_evolve::proof::{CONFIDENCE, Estimate, estimate};

/// The loss beyond that of the best preset with which a stack still counts as no worse, as a share
/// of all requests. No client sees such a difference, and without it equal stacks could never be
/// shown to be equal.
pub const TOLERANCE: f64 = 0.001;

/// The share of what is lost with everything off that a stack may lose.
pub const HALF: f64 = 0.5;

/// The results of stacks in one scenario.
#[derive(Clone, Debug)]
pub struct ScenarioRanking {
    /// Seeds on which every stack has ended.
    pub seeds: Vec<Seed>,
    /// One per stack, fewest losses first; those without a value come last.
    pub stacks: Vec<StackResult>,
}

/// The results of one stack in one scenario. Differences are this stack's losses minus the other's.
#[derive(Clone, Debug)]
pub struct StackResult {
    /// Its place among the stacks that were measured.
    pub preset: usize,
    /// The error rate of clients; `None` in a scenario without clients.
    pub lost: Option<Estimate>,
    /// Share of the requests that got a fallback response; they are not among the lost ones.
    pub fallbacks: Option<Estimate>,
    /// The worst seed, and what was lost there.
    pub worst: Option<(Seed, f64)>,
    /// Difference to the default.
    pub to_default: Option<Estimate>,
    /// Difference to everything off.
    pub to_off: Option<Estimate>,
    /// Runs that failed, with the reason.
    pub failures: Vec<(Seed, String)>,
    /// At most [`HALF`] of what is lost with everything off; only for stacks that have to keep the
    /// rule.
    pub half: Option<Rule>,
    /// No more than the best preset, except for [`TOLERANCE`]; only for stacks that have to keep
    /// the rule.
    pub best: Option<Rule>,
}

/// A rule and its verdict.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The stack that it compares with.
    pub against: usize,
    /// What is lost minus what the rule allows, over seeds.
    pub beyond: Estimate,
    /// The verdict on that difference.
    pub judged: Judged,
    /// The same for the worst seed of each: what is lost there minus what the rule allows.
    pub worst_beyond: f64,
}

impl Rule {
    /// Whether the worst seed keeps the rule.
    pub fn worst_is_met(&self) -> bool {
        self.worst_beyond <= 0.0
    }

    /// On average and in the worst seed.
    pub fn verdict(&self) -> TargetStatus {
        if self.worst_is_met() { self.judged.verdict } else { TargetStatus::Missed }
    }
}

/// The error rate of clients; `None` without any, or where the run failed.
pub fn lost(run: &Measured) -> Option<f64> {
    value_of(run, ObjectiveKind::ClientLoss)
}

/// Evaluates one scenario from its runs: the outer list is that of the presets, the inner that of
/// the seeds, `None` is a run that was not made. `own` are places of stacks that have to keep the
/// rules as the default does; the best preset is chosen from the others except [`OFF`].
///
/// # Panics
/// If none is called [`DEFAULT`] or none [`OFF`].
pub fn read(
    presets: &[Preset],
    own: &[usize],
    seeds: &[Seed],
    runs: &[Vec<Option<Measured>>],
) -> ScenarioRanking {
    let place = |name: &str| {
        presets
            .iter()
            .position(|preset| preset.name == name)
            .expect("both of ours are among the presets")
    };
    let default = place(DEFAULT);
    let off = place(OFF);
    // Only seeds that all stacks have finished: an interruption on the hardest ones must not make a
    // stack look better.
    let (finished, measured) = met_by_all(runs);
    let seeds: Vec<Seed> = finished.into_iter().map(|seed| seeds[seed]).collect();
    let losses: Vec<Vec<Option<f64>>> =
        measured.iter().map(|row| row.iter().map(lost).collect()).collect();
    let rivals =
        (0..presets.len()).filter(|place| ![default, off].contains(place) && !own.contains(place));
    let best = best_of(rivals, &losses);
    let mut stacks = Vec::new();
    for (place, runs) in measured.iter().enumerate() {
        let mut stack = summarize(place, &seeds, runs);
        if place != default {
            stack.to_default = excess_loss(&losses[place], &losses[default], 1.0, 0.0);
        }
        if place != off {
            stack.to_off = excess_loss(&losses[place], &losses[off], 1.0, 0.0);
        }
        if place == default || own.contains(&place) {
            stack.half = rule(&losses, place, off, HALF, 0.0);
            stack.best = best.and_then(|best| rule(&losses, place, best, 1.0, TOLERANCE));
        }
        stacks.push(stack);
    }
    let mean_loss = |stack: &StackResult| stack.lost.map_or(f64::INFINITY, |lost| lost.mean);
    stacks.shared_sort_by(|left, right| mean_loss(left).total_cmp(&mean_loss(right)));
    ScenarioRanking { seeds, stacks }
}

/// The results of one stack on these seeds, before it is compared with any other.
fn summarize(preset: usize, seeds: &[Seed], runs: &[Measured]) -> StackResult {
    let mean = |kind| crate::trials::pool_of(kind, runs).estimate();
    let by_seed = seeds.iter().copied().zip(runs);
    let losses = by_seed.clone().filter_map(|(seed, run)| Some((seed, lost(run)?)));
    let failures = by_seed.filter_map(|(seed, run)| Some((seed, run.as_ref().err()?.clone())));
    StackResult {
        preset,
        lost: mean(ObjectiveKind::ClientLoss),
        fallbacks: mean(ObjectiveKind::Degraded),
        worst: losses.max_by(|(_, left), (_, right)| left.total_cmp(right)),
        to_default: None,
        to_off: None,
        failures: failures.collect(),
        half: None,
        best: None,
    }
}

/// The stack with the lowest mean loss, among those that have a loss for every seed.
fn best_of(places: impl Iterator<Item = usize>, losses: &[Vec<Option<f64>>]) -> Option<usize> {
    places
        .filter(|&place| !losses[place].is_empty() && losses[place].iter().all(Option::is_some))
        .min_by(|&left, &right| mean_of(&losses[left]).total_cmp(&mean_of(&losses[right])))
}

fn mean_of(losses: &[Option<f64>]) -> f64 {
    losses.iter().flatten().sum::<f64>() / losses.len() as f64
}

/// What one stack loses beyond `share` of the other's loss and `tolerance`, seed by seed.
fn excess_loss(
    losses: &[Option<f64>],
    other_losses: &[Option<f64>],
    share: f64,
    tolerance: f64,
) -> Option<Estimate> {
    let excesses: Vec<f64> = losses
        .iter()
        .zip(other_losses)
        .filter_map(|(loss, other_loss)| Some((*loss)? - share * (*other_loss)? - tolerance))
        .collect();
    estimate(&excesses, CONFIDENCE)
}

/// `None` if a run of the stack that has to keep the rule failed: its loss there is not known.
fn rule(
    losses: &[Vec<Option<f64>>],
    place: usize,
    against: usize,
    share: f64,
    tolerance: f64,
) -> Option<Rule> {
    let own = &losses[place];
    let other = &losses[against];
    if own.iter().any(Option::is_none) {
        return None;
    }
    let beyond = excess_loss(own, other, share, tolerance)?;
    let worst = |losses: &[Option<f64>]| losses.iter().flatten().copied().fold(0.0, f64::max);
    let worst_beyond = worst(own) - share * worst(other) - tolerance;
    Some(Rule { against, beyond, judged: judge_mean(beyond, Target::AtMost(0.0)), worst_beyond })
}

#[cfg(test)]
mod tests {
    use hms_stack::Configuration;

    use super::*;

    /// A run in which this share was lost.
    fn run(lost: f64) -> Option<Measured> {
        Some(Ok(hms_trial::DEFINITIONS
            .iter()
            .map(|definition| (definition.kind == ObjectiveKind::ClientLoss).then_some(lost))
            .collect()))
    }

    struct Read {
        presets: Vec<Preset>,
        ranking: ScenarioRanking,
    }

    impl Read {
        /// Stacks with what each lost on five seeds; `mine` is one's own.
        fn new(rows: &[(&str, [f64; 5])]) -> Read {
            Read::of(rows.iter().map(|(name, row)| (*name, row.map(run).to_vec())).collect())
        }

        fn of(rows: Vec<(&str, Vec<Option<Measured>>)>) -> Read {
            let named = |name: &str| Preset {
                name: name.to_owned(),
                path: None,
                stack: Configuration::default(),
            };
            let presets: Vec<Preset> = rows.iter().map(|(name, _)| named(name)).collect();
            let own: Vec<usize> =
                (0..rows.len()).filter(|&place| rows[place].0 == "mine").collect();
            let runs: Vec<Vec<Option<Measured>>> = rows.into_iter().map(|(_, row)| row).collect();
            let ranking = read(&presets, &own, &[1, 2, 3, 4, 5].map(Seed), &runs);
            Read { presets, ranking }
        }

        fn stack(&self, name: &str) -> &StackResult {
            self.ranking
                .stacks
                .iter()
                .find(|stack| self.presets[stack.preset].name == name)
                .unwrap()
        }
    }

    const OFF_LOSES: (&str, [f64; 5]) = (OFF, [0.10, 0.12, 0.08, 0.11, 0.09]);

    #[test]
    fn the_default_is_held_against_half_of_off_and_against_the_best_preset() {
        let found = Read::new(&[
            (DEFAULT, [0.020, 0.030, 0.020, 0.025, 0.020]),
            OFF_LOSES,
            ("good", [0.010, 0.015, 0.010, 0.012, 0.010]),
            ("bad", [0.5; 5]),
            ("mine", [0.010, 0.015, 0.010, 0.012, 0.011]),
        ]);
        let order: Vec<&str> = found
            .ranking
            .stacks
            .iter()
            .map(|stack| found.presets[stack.preset].name.as_str())
            .collect();
        assert_eq!(order, ["good", "mine", DEFAULT, OFF, "bad"]);
        let default = found.stack(DEFAULT);
        let half = default.half.unwrap();
        let best = default.best.unwrap();
        assert_eq!((half.verdict(), best.verdict()), (TargetStatus::Met, TargetStatus::Missed));
        assert_eq!(
            found.presets[best.against].name, "good",
            "one's own is no preset to be held against"
        );
        assert_eq!(default.worst, Some((Seed(2), 0.030)));
        // A difference of one request in ten thousand counts as no worse than the best.
        assert_eq!(found.stack("mine").best.unwrap().verdict(), TargetStatus::Met);
        assert!(found.stack("good").half.is_none(), "presets are held to nothing");
        let apart = default.to_off.unwrap();
        assert!((apart.mean + 0.077).abs() < 1e-12 && apart.excludes_zero(), "{apart:?}");
    }

    #[test]
    fn a_rule_that_seeds_do_not_settle_is_not_shown_and_says_how_many_would() {
        let found =
            Read::new(&[(DEFAULT, [0.01, 0.09, 0.02, 0.03, 0.04]), OFF_LOSES, ("good", [0.0; 5])]);
        let half = found.stack(DEFAULT).half.unwrap();
        assert_eq!(half.judged.verdict, TargetStatus::Inconclusive);
        assert!(half.judged.seeds_needed.unwrap() > 5);
        // 0.09 on the worst seed is more than half of 0.12.
        assert!(!half.worst_is_met());
        assert_eq!(half.verdict(), TargetStatus::Missed);
    }

    #[test]
    fn in_a_calm_scenario_no_request_may_fail() {
        let calm =
            |lost: [f64; 5]| Read::new(&[(DEFAULT, lost), (OFF, [0.0; 5]), ("good", [0.0; 5])]);
        assert_eq!(calm([0.0; 5]).stack(DEFAULT).half.unwrap().verdict(), TargetStatus::Met);
        assert_eq!(
            calm([0.0, 0.0, 0.001, 0.0, 0.0]).stack(DEFAULT).half.unwrap().verdict(),
            TargetStatus::Missed
        );
    }

    #[test]
    fn only_seeds_that_all_have_met_count_and_a_failed_run_leaves_no_verdict() {
        let [default, off, good] = [[0.0; 5], [0.2; 5], [0.0; 5]].map(|row| row.map(run).to_vec());
        let mut interrupted = off.clone();
        interrupted[4] = None;
        let found =
            Read::of(vec![(DEFAULT, default.clone()), (OFF, interrupted), ("good", good.clone())]);
        assert_eq!((found.ranking.seeds.len(), found.stack(DEFAULT).lost.unwrap().count), (4, 4));
        let mut failed = default;
        failed[1] = Some(Err("event limit reached".to_owned()));
        let found = Read::of(vec![(DEFAULT, failed), (OFF, off), ("good", good)]);
        let default = found.stack(DEFAULT);
        assert!(default.half.is_none() && default.best.is_none());
        assert_eq!(default.failures, [(Seed(2), "event limit reached".to_owned())]);
    }
}
