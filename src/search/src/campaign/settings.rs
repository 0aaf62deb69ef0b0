//! The numbers of a search. A campaign states them, and a scenario has the defaults.

use hms_evolve::algorithms::Migration;
use hms_machine::Seed;

use super::file::AlgorithmName;
use super::operators::{Addition, Operators};

/// Fewer pairs never give p ≤ 0.05: with all differences of one sign, the two-sided sign-flip test
/// gives 2 / 2^n (before any correction).
pub(crate) const PAIRS_MIN: usize = 6;
/// Held-out seeds of the scenario.
pub(crate) const HELD_OUT_SEEDS: usize = 40;
/// Seeds that a candidate must run to join the population.
pub(crate) const SEARCH_SEEDS: usize = 10;
/// The most search seeds. More expose a leader that only suits the seeds so far.
pub(crate) const SEARCH_SEEDS_MAX: usize = 30;
/// New candidates of a generation.
pub const OFFSPRING: usize = 16;
/// The trials of a search for each seed that a new candidate runs at first, and the most episodes.
const TRIALS_PER_FIRST_SEED: u64 = 300;
const FIRST_EPISODES_MAX: u64 = 5;
/// The seeds on which the stress test looks at a suspicious fault.
pub(crate) const FAULT_SEEDS: usize = 3;
/// Seeds of the scenario on which the winner is chosen.
pub(crate) const VALIDATION_SEEDS: usize = 12;

/// Numbers of a search.
#[derive(Clone, Debug)]
pub struct Settings {
    pub(crate) algorithm: AlgorithmName,
    pub(crate) operators: Operators,
    /// Whether the search has none of HMS's additions.
    pub(crate) as_published: bool,
    /// The single additions that it leaves out.
    pub(crate) without: Vec<Addition>,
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
        has_episodes: bool,
    ) -> Settings {
        // A remedy acts in few kinds of episode, so it needs more of them to show what it can do.
        let first = (trials / TRIALS_PER_FIRST_SEED).max(1);
        let first = if has_episodes { first.clamp(2, FIRST_EPISODES_MAX) } else { first.min(2) };
        Settings {
            algorithm,
            operators: Operators::default(),
            as_published: false,
            without: Vec::new(),
            population: OFFSPRING,
            generations: u64::MAX,
            trials: Some(trials),
            patience: None,
            target: None,
            window: OFFSPRING,
            islands: None,
            master_seed,
            seeds: (first, SEARCH_SEEDS_MAX as u64),
            stopping_rule: StoppingRule::Halving,
            validation: VALIDATION_SEEDS as u64,
            held_out: HELD_OUT_SEEDS as u64,
        }
    }

    /// The same, which only its generations end.
    pub(crate) fn unlimited(&self) -> Settings {
        Settings { trials: None, patience: None, target: None, ..self.clone() }
    }

    /// The number of search seeds that every new candidate runs.
    pub(crate) fn first_seeds(&self) -> u64 {
        self.seeds.0
    }

    /// The most search seeds that any candidate runs.
    pub(crate) fn most_seeds(&self) -> u64 {
        self.seeds.1
    }

    /// Whether an algorithm that has an addition runs with it.
    pub(crate) fn allows(&self, addition: Addition) -> bool {
        !self.as_published && !self.without.contains(&addition)
    }

    pub(crate) fn is_guided(&self) -> bool {
        matches!(self.algorithm, AlgorithmName::Default | AlgorithmName::Guided)
            && self.islands.is_none()
    }

    /// The seeds that a candidate must run to join the population.
    pub(crate) fn member_seeds(&self) -> usize {
        if self.as_published {
            return self.first_seeds() as usize;
        }
        SEARCH_SEEDS.clamp(self.first_seeds() as usize, self.most_seeds() as usize)
    }

    /// About how many trials the generations take on so many scenarios.
    pub(crate) fn expected_trials(&self, scenarios: usize) -> u64 {
        let population = self.population as u64;
        let members = self.member_seeds() as u64;
        let generation = match self.stopping_rule {
            // About two challengers run all seeds, and one of them the other conditions.
            StoppingRule::Halving => population * self.first_seeds() + 2 * members + 6,
            StoppingRule::Never | StoppingRule::Test(_) => population * members,
        };
        self.generations
            .saturating_mul(generation * scenarios as u64)
            .min(self.trials.unwrap_or(u64::MAX))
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
