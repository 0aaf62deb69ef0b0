//! The numbers of a search. A campaign states them, and a scenario has the defaults.

use hms_evolve::algorithms::Migration;
use hms_machine::Seed;

use super::file::AlgorithmName;
use super::sizes::Sizes;

/// Fewer pairs never give p ≤ 0.05: with all differences of one sign, the two-sided sign-flip test
/// gives 2 / 2^n (before any correction).
pub(crate) const PAIRS_MIN: usize = 6;
/// Held-out seeds of the scenario, and of each other condition.
pub(crate) const HELD_OUT_SEEDS: (usize, usize) = (40, 8);
/// Seeds that a candidate must run to join the population.
pub(crate) const SEARCH_SEEDS: usize = 10;
/// The most search seeds. More expose a leader that only suits the seeds so far.
pub(crate) const SEARCH_SEEDS_MAX: usize = 30;
/// New candidates of a generation.
pub(crate) const OFFSPRING: usize = 16;
/// The most seeds on which candidates meet the faults of a known weakness.
pub(crate) const FAULT_SEEDS: usize = 3;
/// Seeds of the scenario, and of each other condition, on which the winner is chosen.
pub(crate) const VALIDATION_SEEDS: (usize, usize) = (12, 3);

/// The search trials for each unit of [`Settings::scale`], and its greatest value.
const TRIALS_PER_SCALE: u64 = 1_000;
const SCALE_MAX: u64 = 4;
/// For each unit of it: the episodes that a member of the population runs at first, and those of
/// the choice.
const EPISODES: (usize, u64) = (18, 27);
/// The assumed values that are tried at both ends of their range.
pub(crate) const SUSPECTED_VALUES: usize = 3;

/// After a search on a scaled model: the fewest held-out seeds without and with episodes, and the
/// factor by which they may grow.
pub(crate) const CASES_MIN: (usize, usize) = (12, 36);
pub(crate) const CASES_GROWTH_MAX: usize = 4;
/// Those of each other condition. One such run has as many requests as many small ones.
const OTHER_CASES: usize = 2;

/// Numbers of a search.
#[derive(Clone, Debug)]
pub struct Settings {
    pub(crate) algorithm: AlgorithmName,
    /// New candidates of a generation.
    pub population: usize,
    /// Generations after which it ends.
    pub generations: u64,
    /// Trials after which it ends.
    pub trials: Option<u64>,
    /// Generations without gain after which it ends.
    pub patience: Option<u64>,
    /// Loss in the first target at which it ends.
    pub target: Option<f64>,
    /// Evaluations under way.
    pub window: usize,
    pub(crate) islands: Option<(usize, Migration)>,
    /// The master seed.
    pub master_seed: Seed,
    /// Search seeds at first, and at most.
    pub seeds: (u64, u64),
    /// When candidates are stopped early.
    pub(crate) stopping_rule: StoppingRule,
    /// Seeds of the choice among finalists.
    pub validation: u64,
    /// Seeds of the verdict.
    pub held_out: u64,
    /// Whether each seed is one episode.
    pub(crate) has_episodes: bool,
    /// The factor of all numbers of seeds.
    pub(crate) scale: usize,
    pub(crate) sizes: Sizes,
}

/// When a candidate is stopped early.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum StoppingRule {
    /// Never.
    Never,
    /// When it is not among the best few of its generation.
    Halving,
    /// When it is significantly worse; with the permitted probability of a wrong stop over all
    /// looks.
    Test(f64),
}

impl Settings {
    pub(crate) fn of_scenario(
        master_seed: Seed,
        algorithm: AlgorithmName,
        trials: u64,
    ) -> Settings {
        Settings {
            algorithm,
            population: OFFSPRING,
            generations: u64::MAX,
            trials: Some(trials),
            patience: None,
            target: None,
            window: OFFSPRING,
            islands: None,
            master_seed,
            seeds: (1, SEARCH_SEEDS_MAX as u64),
            stopping_rule: StoppingRule::Halving,
            validation: VALIDATION_SEEDS.0 as u64,
            held_out: HELD_OUT_SEEDS.0 as u64,
            has_episodes: false,
            scale: 1,
            sizes: Sizes::default(),
        }
    }

    /// The same for a scenario with episodes. They are short and differ much, so it takes more of
    /// them, as far as the trials allow.
    pub(crate) fn with_episodes(self) -> Settings {
        let scale = (self.trials.unwrap_or(0) / TRIALS_PER_SCALE).clamp(1, SCALE_MAX);
        Settings {
            seeds: (scale, scale * self.seeds.1),
            // On a scaled model, only the choice sees a larger size.
            validation: scale.max(if self.sizes.are_scaled() { 2 } else { 1 }) * EPISODES.1,
            held_out: scale * self.held_out,
            has_episodes: true,
            scale: scale as usize,
            ..self
        }
    }

    /// The seeds on which the ends of an assumed range are compared.
    pub(crate) fn sensitivity_seeds(&self) -> usize {
        self.scale * EPISODES.0 / 2
    }

    pub(crate) fn is_guided(&self) -> bool {
        matches!(self.algorithm, AlgorithmName::Default | AlgorithmName::Guided)
            && self.islands.is_none()
    }

    /// The seeds that a candidate must run to join the population.
    pub(crate) fn member_seeds(&self) -> usize {
        let seeds = if self.has_episodes { self.scale * EPISODES.0 } else { SEARCH_SEEDS };
        seeds.clamp(self.seeds.0 as usize, self.seeds.1 as usize)
    }

    /// About how many trials the generations take on so many scenarios.
    pub(crate) fn expected_trials(&self, scenarios: usize) -> u64 {
        let population = self.population as u64;
        let members = self.member_seeds() as u64;
        let generation = match self.stopping_rule {
            // About two challengers run all seeds, and one of them the other conditions.
            StoppingRule::Halving => population * self.seeds.0 + 2 * members + 6,
            StoppingRule::Never | StoppingRule::Test(_) => population * members,
        };
        self.generations
            .saturating_mul(generation * scenarios as u64)
            .min(self.trials.unwrap_or(u64::MAX))
    }

    /// The search seeds, with those that the stress test needs.
    pub(crate) fn search_seeds(&self) -> usize {
        FAULT_SEEDS.max(self.seeds.1 as usize)
    }

    /// The validation seeds of the scenario, and of each other condition.
    pub(crate) fn validation_seeds(&self) -> (usize, usize) {
        let all = self.validation as usize;
        (
            all,
            (all * VALIDATION_SEEDS.1)
                .div_ceil(VALIDATION_SEEDS.0)
                .min(self.scale * VALIDATION_SEEDS.1),
        )
    }

    /// The held-out seeds on which the faults of the stress test are compared.
    pub(crate) fn stress_seeds(&self) -> usize {
        if self.sizes.are_scaled() { HELD_OUT_SEEDS.1 } else { self.held_out_seeds().1 }
    }

    /// The held-out seeds of the scenario, and of each other condition.
    pub(crate) fn held_out_seeds(&self) -> (usize, usize) {
        if self.sizes.are_scaled() {
            return (if self.has_episodes { CASES_MIN.1 } else { CASES_MIN.0 }, OTHER_CASES);
        }
        let all = self.held_out as usize;
        (
            all,
            if all < HELD_OUT_SEEDS.0 {
                all.min(PAIRS_MIN)
            } else {
                self.scale.div_ceil(2) * HELD_OUT_SEEDS.1
            },
        )
    }
}

/// Which reference methods are run beside a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Baselines {
    /// None.
    Nothing,
    /// Random search, and flipping switches one by one.
    #[default]
    Plain,
    /// Latin hypercubes as well.
    All,
}
