//! The stages of a search, and how each goes about its job.
//!
//! The constants are chosen by hand. `hms bench search` shows the effect of those that steer the
//! generations, such as the prices of harm.

use hms_inputs::Inputs;

use super::conditions::Condition;
use super::seeds::Seeds;
use super::sizes::Sizes;
use crate::campaign::settings::Settings;
use crate::genes::rules::Rule;
use crate::plan::tolerance::Tolerance;

/// In a family of systems, errors that a candidate adds in a single case count so many times more
/// than others, since the user's system may be that very case.
pub(crate) const HARM_PRICE: f64 = 20.0;
/// The price halfway through a search over episodes.
pub(crate) const MODERATE_HARM_PRICE: f64 = 6.0;
/// A search over episodes raises the price in steps. At the full price from the start, it would never
/// reach changes that are harmless only together.
pub(crate) const HARM_PRICES: [PriceStep; 3] = [
    PriceStep { from_share: 0.0, price: 2.0 },
    PriceStep { from_share: 0.45, price: MODERATE_HARM_PRICE },
    PriceStep { from_share: 0.65, price: HARM_PRICE },
];
/// Search trials for each fault with which the leader is attacked, and the fewest and most faults.
const TRIALS_PER_ATTACK: u64 = 12;
const ATTACK_MIN: u64 = 8;
const ATTACK_MAX: u64 = 120;
/// Faults that an attack tries at a time.
const ATTACK_BATCH: usize = 8;
/// The share of the gain that weaknesses short of harm may cost: nearly every change has some. It is
/// higher where the faults of the scenario are no better known than those of an attack.
const WEAKNESS_PRICE_MAX: f64 = 0.05;
const WEAKNESS_PRICE_MAX_IN_FAMILY: f64 = 0.3;
/// On a scaled model, a change's share of the gain is measured on one in so many episodes: those in
/// which the winner gains most.
const GAINFUL_ONE_IN: usize = 3;
/// After so many restarts without a new candidate, a campaign has tried all that it can find.
const RESTARTS_MAX: usize = 8;

/// A price of harm, and the share of the search's budget from which it holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PriceStep {
    pub(crate) from_share: f64,
    pub(crate) price: f64,
}

/// What kind of search it is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub(super) is_campaign: bool,
    /// Whether each seed counts as one episode.
    pub(super) has_episodes: bool,
    pub(super) sizes: Sizes,
}

/// A step of a search. The modules of `stages` say what each does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Evolve,
    ExtendLeader,
    Harden,
    Choose,
    Race,
    Front,
    Guard,
    Confirm,
    OfferReplicas,
    Explain,
    Contest,
    Analyze,
}

/// How the children of a generation are first compared.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FirstRounds {
    /// All on the same few seeds.
    SharedSeeds,
    /// Each in the episodes in which it can help.
    OwnEpisodes,
}

/// Candidates that every generation makes from its leader, before any mutation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Proposal {
    /// The review's remedies, one change for a whole group, and the ends of the ranges.
    Known,
    /// Each of the leader's changes in as many places as can take it.
    Widened,
    /// Each main setting of calls, set as widely as possible.
    Broad,
    /// Two values of the timeout that covers the most services.
    WideTimeouts,
}

/// A part of the guided search. The benchmark can leave it out, to measure what it gains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// It starts from remedies, rules, groups and the ends of the ranges.
    Starts,
    /// A new candidate first runs the cases in which the leader fails.
    Focus,
}

impl Part {
    /// All of them.
    pub const ALL: [Part; 2] = [Part::Starts, Part::Focus];

    /// Its name in flags.
    pub fn key(self) -> &'static str {
        match self {
            Part::Starts => "starts",
            Part::Focus => "focus",
        }
    }
}

/// How long a search waits for a new leader.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Patience {
    /// For a number of trials that suits its budget.
    Trials,
    /// For so many generations; `None`: until nothing is left to try.
    Generations(Option<u64>),
}

/// How a search answers the weaknesses that an attack on its leader has found.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Hardening {
    /// With further generations.
    Generations,
    /// With the leader's neighbors. Episodes have met most such faults already.
    Neighbors,
    /// It only gives them a price, for the race of the survivors.
    Price,
}

/// A way in which a winner is checked before it is recommended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// Each case of a family of systems in which it has done harm so far.
    SingleCases,
    /// The examination of `hms review`.
    Review,
    /// The faults of `hms stress`.
    Stress,
}

/// The choices that depend on the kind of search.
#[derive(Clone, Debug)]
pub(crate) struct Method {
    pub(crate) parts: Vec<Part>,
    pub(crate) first_rounds: FirstRounds,
    pub(crate) proposals: &'static [Proposal],
    /// How much more likely a change is tried for so many services than for one.
    pub(crate) breadth: fn(f64) -> f64,
    /// The conditions in which candidates are ranked.
    pub(crate) ranked_in: &'static [Condition],
    /// See [`HARM_PRICES`].
    pub(crate) harm_prices: &'static [PriceStep],
    pub(crate) patience: Patience,
    /// How often an algorithm that proposes nothing new is started again. Above 0, the algorithm is
    /// also asked until each generation is full, since a campaign counts generations.
    pub(crate) restarts: usize,
    /// The faults of one attack, and how many of them are tried at a time.
    pub(crate) attack_faults: usize,
    pub(crate) attack_batch: usize,
    pub(crate) hardening: Hardening,
    /// The trials that the hardening may take.
    pub(crate) hardening_trials: u64,
    /// See [`WEAKNESS_PRICE_MAX`].
    pub(crate) weakness_price_max: f64,
    /// A change's part in the gain is measured on one in so many seeds.
    pub(crate) gainful_one_in: usize,
    /// Whether the choice first removes all needless changes at once, since its trials are costly or
    /// the changes many.
    pub(crate) removes_at_once: bool,
    pub(crate) checks: Vec<Check>,
    /// What the winner may make worse in a review. The verdict and the stress test always allow
    /// setbacks short of harm.
    pub(crate) tolerance: Tolerance,
    /// Whether what is worse in the stress test is a warning, since its faults are as likely as the
    /// scenario's.
    pub(crate) warns_of_stress: bool,
    /// Whether the evidence for a change names its services and the attempts that it allows.
    pub(crate) names_scope: bool,
    /// The rule by hand that the charts compare with. A campaign has its presets.
    pub(crate) reference: Option<Rule>,
    /// Whether a baseline in which nothing fails is refused.
    pub(crate) needs_failures: bool,
    /// Whether a time limit stops the trials, since one generation can take longer than the limit.
    pub(crate) stops_at_time_limit: bool,
}

impl Shape {
    pub(super) fn stages(self, objectives: usize, stress: bool) -> Vec<Stage> {
        let is_scaled = self.sizes.are_scaled();
        let stages = [
            (Stage::Evolve, true),
            (Stage::ExtendLeader, is_scaled),
            (Stage::Harden, stress),
            (Stage::Race, is_scaled),
            (Stage::Choose, !is_scaled),
            (Stage::Front, objectives > 1),
            (Stage::Guard, true),
            (Stage::Confirm, true),
            (Stage::OfferReplicas, self.has_episodes && objectives <= 1),
            (Stage::Explain, true),
            (Stage::Contest, self.is_campaign),
            (Stage::Analyze, self.is_campaign),
        ];
        stages.into_iter().filter_map(|(stage, is_due)| is_due.then_some(stage)).collect()
    }
}

impl Method {
    pub(crate) fn has(&self, part: Part) -> bool {
        self.parts.contains(&part)
    }

    pub(super) fn new(
        shape: Shape,
        inputs: &Inputs,
        settings: &Settings,
        search_trials: u64,
        stress: bool,
    ) -> Method {
        let scenario = inputs.stated_scenario();
        let is_family = scenario.is_family() && !shape.is_campaign;
        let is_reviewed = scenario.episodes.is_some();
        let checks = [
            (Check::SingleCases, is_family),
            (Check::Review, is_reviewed),
            (Check::Stress, stress),
        ];
        let attack_faults =
            (search_trials / TRIALS_PER_ATTACK).clamp(ATTACK_MIN, ATTACK_MAX) as usize;
        let mut method = Method {
            parts: Part::ALL.to_vec(),
            first_rounds: FirstRounds::SharedSeeds,
            proposals: &[Proposal::Known],
            // Episodes strike every service, so a change to one of them gains little.
            breadth: if is_reviewed {
                |services| services
            } else {
                |services| services.sqrt().sqrt()
            },
            ranked_in: &Condition::ALL,
            harm_prices: &[PriceStep { from_share: 0.0, price: HARM_PRICE }],
            patience: Patience::Trials,
            restarts: 0,
            attack_faults,
            attack_batch: ATTACK_BATCH,
            hardening: Hardening::Generations,
            hardening_trials: search_trials / 3,
            weakness_price_max: if is_family {
                WEAKNESS_PRICE_MAX_IN_FAMILY
            } else {
                WEAKNESS_PRICE_MAX
            },
            gainful_one_in: 1,
            removes_at_once: !settings.is_guided(),
            checks: checks
                .into_iter()
                .filter_map(|(check, is_due)| is_due.then_some(check))
                .collect(),
            // With stated faults the user has chosen the mix, and may trade one against another.
            tolerance: if is_reviewed && !shape.is_campaign {
                Tolerance::Nothing
            } else {
                Tolerance::Worse
            },
            warns_of_stress: is_family,
            names_scope: scenario.is_family(),
            reference: Some(if inputs.stack().systems.is_empty() {
                Rule::ShortestWaits
            } else {
                Rule::OfThumb
            }),
            needs_failures: !shape.is_campaign,
            stops_at_time_limit: shape.is_campaign,
        };
        if shape.is_campaign {
            method.patience = Patience::Generations(settings.patience);
            method.restarts = RESTARTS_MAX;
            // A campaign states the size of its generations, and starts from its presets.
            method.proposals = &[];
            method.reference = None;
        }
        if shape.has_episodes {
            method.first_rounds = FirstRounds::OwnEpisodes;
            method.proposals = &[Proposal::Known, Proposal::Widened, Proposal::Broad];
            // Episodes have surges and peak loads. A few drawn systems close to overload would
            // only stop candidates by chance, so the higher load is left to the verdict.
            method.ranked_in = &[Condition::Scenario, Condition::NoFaults, Condition::FewErrors];
            method.harm_prices = &HARM_PRICES;
            method.hardening = Hardening::Neighbors;
            method.hardening_trials = 2 * settings.most_seeds() * Seeds::scale(settings) as u64;
        }
        if shape.sizes.are_scaled() {
            // Where time matters, three rounds fill more workers than many.
            method.attack_batch = attack_faults.div_ceil(3);
            method.hardening = Hardening::Price;
            method.removes_at_once = true;
        }
        if shape.sizes.are_scaled() && shape.has_episodes {
            method.proposals =
                &[Proposal::Known, Proposal::Widened, Proposal::Broad, Proposal::WideTimeouts];
            method.gainful_one_in = GAINFUL_ONE_IN;
        }
        method
    }
}
