//! The seeds of a search, by the stage that may use them.
//!
//! There are three separate sets. The generations use the *search* seeds, the *validation* seeds
//! help to choose and explain the winner, and the verdict uses the *held-out* seeds, which no choice
//! has seen. The gate has seeds of its own, and so has the confirmation of a broken limit.
//!
//! All candidates run the same seeds (common random numbers), so two of them are compared by their
//! paired differences. The numbers of seeds are chosen by hand, unless a constant says otherwise.

use std::sync::Arc;

use hms_evolve::noise::seeds::{self, Decision, Role, SeedPlan};
use hms_inputs::Inputs;
use hms_inputs::cost::estimate;
use hms_machine::Seed;
use hms_scenario::model::Scenario;
use hms_study::outcomes::seeds::{first_seeds, stratified};
use hms_study::outcomes::{Importance, Weights};

use super::conditions::Condition;
use super::method::Shape;
use crate::campaign::settings::{FAULT_SEEDS, HELD_OUT_SEEDS, PAIRS_MIN, Settings};

/// The seed of the gate's faults. It is the same in every search, so that no search seed gets a
/// candidate through by luck, and it is the default of `hms review`.
pub(crate) const GATE_SEED: Seed = Seed(1);
/// The seeds of each other condition that a member of the population must run.
const MEMBER_OTHERS: usize = 2;
/// Each other condition runs one validation seed in so many, and at most so many.
const VALIDATION_ONE_IN: usize = 4;
const VALIDATION_OTHERS_MAX: usize = 3;
/// The held-out seeds of each other condition, and the first seeds of each fault of the stress test.
pub(crate) const HELD_OUT_OTHERS: usize = 8;
/// The search trials for each unit of [`Seeds::scale`], and its greatest value.
const TRIALS_PER_SCALE: u64 = 1_000;
const SCALE_MAX: u64 = 4;
/// For each unit of [`Seeds::scale`], the episodes that a member of the population runs: each of the
/// fifteen kinds twice. A race stops most candidates early, so these cost less than they seem to.
const MEMBER_EPISODES: usize = 30;
/// The same for the choice of the winner, and for the ends of an assumed range.
const VALIDATION_EPISODES: usize = 27;
const SENSITIVITY_EPISODES: usize = 9;
/// The most seeds of the curves of a winner's changes.
const CURVE_SEEDS_MAX: usize = 30;
/// After a search on slices: the fewest held-out seeds without episodes, and with them,
/// which is one of each kind.
pub(crate) const CASES_MIN: usize = 12;
const EPISODES_MIN: usize = 15;
/// Where whole runs are cheap, a verdict has more episodes at least: as many as have so many events
/// together, which take about a minute, and up to three of each kind. The cases that say how many a
/// verdict needs are thinned, so they lack the overloads in which whole runs vary most.
const VERDICT_EVENTS: f64 = 1.5e8;
const CHEAP_EPISODES_MIN: usize = 3 * EPISODES_MIN;
/// The held-out episodes in which a winner on slices may show harm. Those that the verdict
/// does not need for its test run as slices.
const EPISODES_WATCHED: usize = 36;
/// The factor by which the cases of a verdict may grow.
const CASES_GROWTH_MAX: usize = 4;
/// The held-out seeds of each other condition after a search on slices. Few are enough,
/// since one run at full size has as many requests as many small ones.
const SLICED_OTHERS: usize = 2;

/// The seeds on which candidates are compared.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sample<'a> {
    /// Seeds of the scenario itself.
    pub(crate) scenario: &'a [Seed],
    /// Seeds of each other condition; none leaves those conditions out.
    pub(crate) others: &'a [Seed],
}

impl<'a> Sample<'a> {
    pub(crate) fn new(scenario: &'a [Seed], others: &'a [Seed]) -> Self {
        Sample { scenario, others }
    }

    /// Each condition that is run, with its seeds.
    pub(crate) fn batches(self) -> Vec<(Condition, &'a [Seed])> {
        let seeds =
            |condition| if condition == Condition::Scenario { self.scenario } else { self.others };
        Condition::ALL
            .into_iter()
            .map(|condition| (condition, seeds(condition)))
            .filter(|(_, seeds)| !seeds.is_empty())
            .collect()
    }
}

/// The seeds, and how many of them each step takes.
#[derive(Clone, Debug)]
pub(crate) struct Seeds {
    /// The seeds of the generations.
    pub(crate) search: Vec<Seed>,
    /// How many a candidate must run to join the population, and the most that it runs.
    pub(crate) members: usize,
    pub(crate) search_max: usize,
    /// Multiplies the numbers of seeds in a search over episodes; otherwise 1.
    pub(crate) scale: usize,
    /// The seeds on which the winner is chosen, and how many of them each other condition runs.
    pub(crate) validation: Vec<Seed>,
    pub(crate) validation_others: usize,
    /// See [`Seeds::of_confirmation`].
    confirmation: Vec<Seed>,
    /// The fewest and the most seeds of a verdict, and how many of them each other condition runs.
    pub(crate) held_out_min: usize,
    pub(crate) held_out_max: usize,
    pub(crate) held_out_others: usize,
    /// The fewest held-out seeds that run at any size.
    pub(crate) held_out_watched: usize,
    /// How many held-out seeds run the higher load thinned.
    pub(crate) held_out_higher_load: usize,
    /// How many seeds each fault of the stress test runs at first.
    pub(crate) stress: usize,
    /// On how many seeds the ends of an assumed range are compared.
    pub(crate) sensitivity: usize,
    /// [`GATE_SEED`], but for the judge of the benchmark.
    pub(crate) gate: Seed,
    master: Seed,
    /// The scenario over whose episodes they are spread, if any.
    episodes: Option<Arc<Scenario>>,
}

/// The first `count` seeds of a set. With episodes, they are stratified by the kind of episode.
fn draw<R: Role>(episodes: Option<&Scenario>, seeds: &seeds::Seeds<R>, count: usize) -> Vec<Seed> {
    match episodes {
        Some(scenario) => stratified(scenario, seeds, count),
        None => first_seeds(seeds, count),
    }
}

impl Seeds {
    /// The first held-out seeds of a master seed, for a choice that is final.
    pub(crate) fn held_out_of(master_seed: Seed, count: usize) -> Vec<Seed> {
        let plan = SeedPlan::new(master_seed);
        let (_, seeds) = plan.held_out.open(Decision::final_choice((), plan.validation));
        first_seeds(&seeds, count)
    }

    /// Episodes are short and differ much, so a search takes more of them, as far as its trials allow.
    pub(super) fn scale(settings: &Settings) -> usize {
        (settings.trials.unwrap_or(0) / TRIALS_PER_SCALE).clamp(1, SCALE_MAX) as usize
    }

    /// Decides how many seeds each stage gets, and draws the search and validation seeds. The
    /// held-out seeds are drawn later, by [`Seeds::held_out`].
    pub(super) fn new(shape: Shape, inputs: &Inputs, settings: &Settings) -> Seeds {
        let is_sliced = shape.is_sliced;
        let mut scale = 1;
        let mut members = settings.member_seeds();
        let mut validation = settings.validation as usize;
        if shape.has_episodes {
            scale = Seeds::scale(settings);
            // Most episodes of a large system strike a quiet service, and tell little.
            members = scale.max(if is_sliced { 2 } else { 1 }) * MEMBER_EPISODES;
            validation = scale * VALIDATION_EPISODES;
        }
        let mut search_max = scale * settings.most_seeds() as usize;
        if shape.has_episodes && !shape.is_campaign {
            // Polishing adds episodes, since one that is rare may hold much of the loss.
            search_max *= 2;
        }
        if settings.as_published {
            search_max = members;
        }

        let held_out = scale * settings.held_out as usize;
        let others = Seeds::others_among(held_out, scale);
        let held_out_min = match (is_sliced, shape.has_episodes) {
            (false, _) => held_out,
            (true, false) => CASES_MIN,
            (true, true) => {
                let affordable = (VERDICT_EVENTS / estimate(inputs).events) as usize;
                affordable.clamp(EPISODES_MIN, CHEAP_EPISODES_MIN)
            }
        };
        let watched = if is_sliced && shape.has_episodes { EPISODES_WATCHED } else { 0 };
        let held_out_watched = held_out_min.max(watched);
        let held_out_max = match (is_sliced, shape.has_episodes) {
            (true, true) => CASES_GROWTH_MAX * EPISODES_WATCHED,
            (true, false) => CASES_GROWTH_MAX * CASES_MIN,
            // A change may help in one kind of episode only, of which a small verdict has too few.
            (false, true) => CASES_GROWTH_MAX.max(scale) * settings.held_out as usize,
            (false, false) => held_out,
        };

        let episodes = shape.has_episodes.then(|| Arc::clone(inputs.stated_scenario()));
        let plan = SeedPlan::new(inputs.seed());
        let of_limits = SeedPlan::new(inputs.seed().derive("evolve/limits", 0)).validation;
        Seeds {
            search: draw(episodes.as_deref(), &plan.search, search_max.max(MEMBER_OTHERS * scale)),
            members,
            search_max,
            scale,
            validation: draw(episodes.as_deref(), &plan.validation, validation),
            validation_others: validation
                .div_ceil(VALIDATION_ONE_IN)
                .min(scale * VALIDATION_OTHERS_MAX),
            confirmation: draw(
                episodes.as_deref(),
                &of_limits,
                (search_max + validation).max(HELD_OUT_OTHERS),
            ),
            held_out_min,
            held_out_max,
            held_out_watched,
            held_out_others: if is_sliced { SLICED_OTHERS } else { others },
            held_out_higher_load: if is_sliced { CASES_MIN } else { others },
            stress: others.min(HELD_OUT_OTHERS),
            sensitivity: scale * SENSITIVITY_EPISODES,
            gate: GATE_SEED,
            master: inputs.seed(),
            episodes,
        }
    }

    /// How many of so many held-out seeds each other condition runs.
    pub(crate) fn others_among(held_out: usize, scale: usize) -> usize {
        if held_out < HELD_OUT_SEEDS {
            held_out.min(PAIRS_MIN)
        } else {
            scale.div_ceil(2) * HELD_OUT_OTHERS
        }
    }

    /// The seeds that every member of the population has run from the start.
    pub(crate) fn of_members(&self) -> &[Seed] {
        &self.search[..self.members]
    }

    /// Those of them on which the curves of a winner's changes are measured.
    pub(crate) fn of_curves(&self) -> &[Seed] {
        &self.search[..self.members.min(CURVE_SEEDS_MAX)]
    }

    /// The seeds that a member of the population runs in each other condition.
    pub(crate) fn of_other_conditions(&self) -> &[Seed] {
        &self.search[..MEMBER_OTHERS * self.scale]
    }

    /// The seeds that a candidate runs in a condition in which it seems to exceed a limit.
    pub(crate) fn of_closer_look(&self) -> &[Seed] {
        &self.search[..HELD_OUT_OTHERS.min(self.search_max)]
    }

    /// The seeds that confirm a limit which chance may have broken. No objective is measured on them.
    /// They are as many as have `shown` it, since fewer must not overrule more.
    pub(crate) fn of_confirmation(&self, shown: usize) -> &[Seed] {
        &self.confirmation[..shown.clamp(HELD_OUT_OTHERS, self.confirmation.len())]
    }

    /// So many seeds of another master seed, spread over the episodes as its own are.
    pub(crate) fn fresh(&self, master: Seed, count: usize) -> Vec<Seed> {
        draw(self.episodes.as_deref(), &SeedPlan::new(master).validation, count)
    }

    /// The validation seeds in all conditions.
    pub(crate) fn validation_sample(&self) -> Sample<'_> {
        Sample::new(&self.validation, &self.validation[..self.validation_others])
    }

    /// All held-out seeds that a verdict on a `winner` may use, in their order. Each round has new
    /// ones, since a verdict that rejects a winner has let its seeds influence the choice of the next.
    ///
    /// Episodes are [weighted](Importance) by the losses of the baseline and the winner in `earlier`
    /// cases.
    pub(crate) fn held_out<W>(
        &self,
        winner: W,
        round: usize,
        earlier: &[(Seed, [f64; 2])],
    ) -> (Vec<Seed>, Weights) {
        let plan = SeedPlan::new(self.master);
        let (_, seeds) = plan.held_out.open(Decision::final_choice(winner, plan.validation));
        let of_round =
            |size: usize| first_seeds(&seeds, (round + 1) * size).split_off(round * size);
        let Some(scenario) = &self.episodes else {
            return (of_round(self.held_out_max), Weights::new());
        };

        let pool = of_round(Importance::pool_for(self.held_out_max));
        let sample = Importance::new(scenario, earlier).sample(&pool, self.held_out_max);
        (sample.iter().map(|(seed, _)| *seed).collect(), sample.into_iter().collect())
    }

    /// The fewest held-out seeds of the first verdict, if they do not depend on the winner.
    pub(crate) fn foreseen_held_out(&self) -> Option<Vec<Seed>> {
        self.episodes.is_none().then(|| Seeds::held_out_of(self.master, self.held_out_min))
    }

    /// How many seeds an attack has. With episodes each is another system, and three would miss harm
    /// in a third of the systems three times in ten.
    pub(crate) fn attack(&self) -> usize {
        if self.episodes.is_some() { 2 * FAULT_SEEDS } else { FAULT_SEEDS }
    }

    /// The seeds on which the stress test screens its faults.
    pub(crate) fn of_attack(&self) -> Vec<Seed> {
        draw(self.episodes.as_deref(), &SeedPlan::new(self.gate).search, self.attack())
    }

    /// So many seeds on which the stress test judges the faults that it suspects.
    pub(crate) fn of_stress_test(&self, count: usize) -> Vec<Seed> {
        let first = self.gate.derive("evolve/stress", 0);
        (0..count as u64).map(|index| first.derive("evolve/stress", index)).collect()
    }
}
