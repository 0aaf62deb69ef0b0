//! The stages of a search, and how each goes about its job.
//!
//! The constants are chosen by hand; `hms bench search` shows their effect.

use hms_inputs::Inputs;
use hms_machine::listed;

use super::budget::Share;
use super::conditions::Condition;
use crate::campaign::settings::Settings;
use crate::genes::rules::Rule;
use crate::plan::tolerance::Tolerance;

/// Search trials for each fault with which the leader is attacked, and the fewest and most faults.
const TRIALS_PER_ATTACK: u64 = 11;
const ATTACK_MIN: u64 = 8;
const ATTACK_MAX: u64 = 120;
/// Faults that an attack tries at a time.
const ATTACK_BATCH: usize = 8;
/// A change's part in the gain is first measured on one in so many episodes: those in which the
/// winner gains most.
const GAINFUL_ONE_IN: usize = 3;

/// A search with so many trials shows its leader to the gate early. A smaller one would spend more
/// trials on that than it has left to use what the gate finds.
const EARLY_GATE_TRIALS: u64 = 500;

/// What kind of search it is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    pub(super) is_campaign: bool,
    /// Whether each seed counts as one episode.
    pub(super) has_episodes: bool,
    /// Whether candidates are ranked on slices.
    pub(super) is_sliced: bool,
}

/// A step of a search. The modules of `stages` say what each does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Evolve,
    Polish,
    Choose,
    Front,
    Guard,
    Confirm,
    OfferReplicas,
    Explain,
    Contest,
}

impl Stage {
    /// The share of the budget that it uses.
    pub(crate) fn share(self) -> Share {
        match self {
            Stage::Evolve | Stage::Polish => Share::Generations,
            Stage::Choose | Stage::Front => Share::Choice,
            Stage::Guard => Share::Gate,
            Stage::Confirm => Share::Verdict,
            Stage::OfferReplicas | Stage::Explain | Stage::Contest => Share::Explanation,
        }
    }
}

listed! {
    /// A part of the genetic search. The benchmark can leave it out, to measure what it gains.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Part {
        /// It starts from the rules by hand.
        Starts,
        /// A new candidate first runs the cases in which it can differ most from its parent.
        Focus,
        /// The leader gets the remedies of the other members, and those that have helped in some
        /// case.
        Crossover,
    }
}

impl Part {
    /// Its name in flags.
    pub fn key(self) -> &'static str {
        match self {
            Part::Starts => "starts",
            Part::Focus => "focus",
            Part::Crossover => "crossover",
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

listed! {
    /// A way in which a winner is checked before it is recommended.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum Check {
        /// Each case of a family of systems in which it has done harm so far.
        SingleCases = "a closer look at its worst cases",
        /// The examination of `hms review`.
        Review = "the review under single faults",
        /// The faults of `hms stress`.
        Stress = "the stress test",
    }
}

/// The choices that depend on the kind of search.
#[derive(Clone, Debug)]
pub(crate) struct Method {
    pub(crate) parts: Vec<Part>,
    /// The conditions in which candidates are ranked.
    pub(crate) ranked_in: &'static [Condition],
    pub(crate) patience: Patience,
    /// The faults of one attack, and how many of them are tried at a time.
    pub(crate) attack_faults: usize,
    pub(crate) attack_batch: usize,
    /// A change's part in the gain is measured on one in so many seeds.
    pub(crate) gainful_one_in: usize,
    /// See [`Search::choice_seeds`](crate::stages::evolve::Search::choice_seeds).
    pub(crate) chooses_on_search_seeds: bool,
    /// Whether the winner loses the changes that are not worth their price.
    pub(crate) simplifies: bool,
    /// Whether the best presets of a campaign give the first candidates.
    pub(crate) starts_from_presets: bool,
    /// Those of the gate, in the order in which they run, the cheapest first.
    pub(crate) checks: Vec<Check>,
    /// Whether the leader meets these checks once during the generations.
    pub(crate) gates_early: bool,
    /// Whether the best start meets these checks, and each new leader of the generations the
    /// counter-cases of its changes.
    pub(crate) screens_leaders: bool,
    /// What the winner may make worse.
    pub(crate) tolerance: Tolerance,
    /// Whether the evidence for a change names its services and the attempts that it allows.
    pub(crate) names_scope: bool,
    /// The rule by hand that the charts compare with. A campaign has its presets.
    pub(crate) reference: Option<Rule>,
    /// Whether a baseline in which nothing fails is refused.
    pub(crate) needs_failures: bool,
    /// Whether a time limit that leaves no room for the verdict is refused. A campaign may be run
    /// in parts instead.
    pub(crate) needs_time_for_verdict: bool,
    /// Whether the user has stated the limits, and lifts them in that file.
    pub(crate) has_stated_limits: bool,
}

impl Shape {
    /// The stages that this kind of search runs, in their order.
    pub(super) fn stages(self, objectives: usize, as_published: bool) -> Vec<Stage> {
        let stages = [
            (Stage::Evolve, true),
            // A campaign states how long it searches, and may be there to compare algorithms.
            (Stage::Polish, !self.is_campaign && !as_published),
            (Stage::Choose, true),
            (Stage::Front, objectives > 1),
            (Stage::Guard, !as_published),
            (Stage::Confirm, true),
            (Stage::OfferReplicas, self.has_episodes && objectives <= 1 && !as_published),
            (Stage::Explain, true),
            (Stage::Contest, self.is_campaign),
        ];
        stages.into_iter().filter_map(|(stage, is_due)| is_due.then_some(stage)).collect()
    }

    /// The stages of a search that is compared with one of this kind. Where the gate shapes the
    /// generations, a rival has to pass it too.
    pub(super) fn stages_of_rivals(self, as_published: bool) -> Vec<Stage> {
        if self.is_campaign || as_published {
            vec![Stage::Evolve, Stage::Choose]
        } else {
            vec![Stage::Evolve, Stage::Polish, Stage::Choose, Stage::Guard]
        }
    }
}

impl Method {
    pub(crate) fn has(&self, part: Part) -> bool {
        self.parts.contains(&part)
    }

    /// The method of a search of one scenario, adjusted for campaigns and for episodes.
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
            (Check::Stress, stress),
            (Check::Review, is_reviewed),
        ];
        // Two thirds of an attack are single faults, which a review has too.
        let attack_faults = (search_trials / TRIALS_PER_ATTACK).clamp(ATTACK_MIN, ATTACK_MAX);
        let attack_faults =
            if is_reviewed { attack_faults.div_ceil(3).max(ATTACK_MIN) } else { attack_faults };
        let attack_faults = attack_faults as usize;

        let is_sliced = shape.is_sliced;
        // The gate of a large system has trials at full size, and a campaign counts generations.
        let gates_early = search_trials >= EARLY_GATE_TRIALS && !is_sliced && !shape.is_campaign;

        let mut method = Method {
            parts: Part::ALL.to_vec(),
            ranked_in: &Condition::ALL,
            patience: Patience::Trials,
            attack_faults,
            // Where time matters, three rounds fill more workers than many.
            attack_batch: if is_sliced { attack_faults.div_ceil(3) } else { ATTACK_BATCH },
            gainful_one_in: if shape.has_episodes { GAINFUL_ONE_IN } else { 1 },
            chooses_on_search_seeds: !shape.is_campaign,
            simplifies: !settings.as_published,
            starts_from_presets: !settings.as_published,
            checks: checks
                .into_iter()
                .filter_map(|(check, is_due)| is_due.then_some(check))
                .collect(),
            gates_early,
            screens_leaders: is_sliced && stress,
            // With stated faults the user has chosen the mix, and may trade one against another.
            tolerance: if is_reviewed && !shape.is_campaign {
                Tolerance::Nothing
            } else {
                Tolerance::Worse
            },
            names_scope: scenario.is_family(),
            reference: Some(if inputs.stack().systems.is_empty() {
                Rule::ShortestWaits
            } else {
                Rule::OfThumb
            }),
            needs_failures: !shape.is_campaign,
            needs_time_for_verdict: !shape.is_campaign,
            has_stated_limits: shape.is_campaign,
        };

        if shape.is_campaign {
            method.patience = Patience::Generations(settings.patience);
            // A campaign starts from its presets.
            method.parts.retain(|part| *part != Part::Starts);
            method.reference = None;
        }
        if shape.has_episodes {
            // Episodes have surges and peak loads. A few drawn systems close to overload would
            // only stop candidates by chance, so the higher load is left to the verdict.
            method.ranked_in = &[Condition::Scenario, Condition::NoFaults, Condition::FewErrors];
        }
        if settings.as_published {
            method.ranked_in = &[Condition::Scenario];
            method.patience = Patience::Generations(settings.patience);
            method.gates_early = false;
            method.screens_leaders = false;
        }
        method
    }
}
