//! The result of a stress search, and its sentences.

use hms_machine::Seed;
use hms_machine::format::counted;
use hms_study::units::{percent, time_text};
use serde_json::{Value, json};

use super::boundary::Boundary;
use super::damage::Effect;
use super::faults::{Budget, Faults};

/// Small faults that a stack does not survive.
#[derive(Clone, Debug)]
pub struct Find {
    /// What they do.
    pub effect: Effect,
    /// The faults in words: `orders-db is 2.3 times slower for 6 s`.
    pub faults: String,
    /// The fresh seeds on which they were run.
    pub seeds: usize,
    /// On how many of these they had the effect. The other figures are means over those.
    pub reproduced: usize,
    /// One of those seeds.
    pub seed: Seed,
    /// The error rate of the whole run.
    pub error_rate: f64,
    /// The successful requests at the end of the run, as a share of those without faults.
    pub goodput: f64,
    /// Seconds from the end of the faults to the end of the run.
    pub time_after: f64,
    /// Names of the SLOs that are missed on [`Find::seed`].
    pub missed_slos: Vec<String>,
    pub(super) injected: Faults,
}

/// The result of a stress search.
#[derive(Clone, Debug)]
pub struct StressResult {
    /// The name of the scenario.
    pub scenario: String,
    /// The name of the stack.
    pub stack: String,
    /// The limits of the faults.
    pub budget: Budget,
    /// How many faults, or sets of faults, were tried.
    pub tried: usize,
    /// How many of them have no result, since their trial failed.
    pub failed: usize,
    /// How many had an effect on the seed on which they were tried.
    pub harmful: usize,
    /// Whether enough requests succeed without faults to detect a collapse.
    pub can_detect_collapse: bool,
    /// On how many seeds the scenario collapses without any fault.
    pub collapses_without_faults: usize,
    /// All trials, with those that shrink and confirm.
    pub trials: u64,
    /// Collapses first.
    pub finds: Vec<Find>,
    /// That of the first collapse.
    pub boundary: Option<Boundary>,
    /// What a user must know to read the result.
    pub notes: Vec<String>,
}

impl Find {
    /// The find in a sentence.
    pub fn sentence(&self) -> String {
        let errors = percent(self.error_rate);
        let effect = match (self.effect, &self.missed_slos[..]) {
            (Effect::Collapse, _) => format!(
                "{:.0} % of requests still fail {} later",
                100.0 * (1.0 - self.goodput),
                time_text(self.time_after.floor())
            ),
            (Effect::MissedSlo, []) => format!("{errors} of the run's requests fail"),
            (Effect::MissedSlo, [slo]) => format!("the SLO `{slo}` is missed"),
            (Effect::MissedSlo, slos) => format!("the SLOs `{}` are missed", slos.join("`, `")),
        };
        format!("When {}, {effect}.", self.faults)
    }
}

impl StressResult {
    /// The name of the scenario file of the find at a position.
    pub fn file_of(position: usize) -> String {
        format!("find-{}.toml", position + 1)
    }

    /// The main result in a sentence.
    pub fn headline(&self) -> String {
        let has = |effect| self.finds.iter().any(|find| find.effect == effect);
        let subject = format!("{} with the stack {}", self.scenario, self.stack);
        let StressResult { tried, failed, harmful, .. } = self;
        if self.collapses_without_faults > 0 {
            format!("{subject} can collapse without any fault.")
        } else if has(Effect::Collapse) {
            format!("{subject} can collapse: it keeps failing after a fault has ended.")
        } else if *failed > 0 {
            format!("Inconclusive for {subject}: {failed} of {tried} faults have no result.")
        } else if has(Effect::MissedSlo) && self.can_detect_collapse {
            format!("No collapse was found for {subject}, but some faults do harm.")
        } else if has(Effect::MissedSlo) {
            format!("Some faults harm {subject}.")
        } else if *harmful > 0 {
            format!(
                "Inconclusive for {subject}: {harmful} of {tried} faults did harm on one seed, \
                 but not on fresh seeds."
            )
        } else {
            format!("{subject} survives the {} tried.", counted(*tried, "fault"))
        }
    }

    /// The result as data. It holds nothing that differs between two runs of the same search.
    pub fn to_json(&self) -> Value {
        let find = |(position, find): (usize, &Find)| {
            json!({
                "effect": find.effect, "text": find.sentence(), "faults": find.faults,
                "file": StressResult::file_of(position), "seed": find.seed.0,
                "seeds": find.seeds, "reproduced": find.reproduced,
                "error_rate": find.error_rate, "goodput": find.goodput,
                "missed_slos": find.missed_slos,
            })
        };
        let Budget { faults, strength, duration } = self.budget;
        json!({
            "scenario": self.scenario,
            "stack": self.stack,
            "budget": { "faults": faults, "strength": strength, "duration": duration.as_secs_f64() },
            "headline": self.headline(),
            "tried": self.tried,
            "failed": self.failed,
            "trials": self.trials,
            "finds": self.finds.iter().enumerate().map(find).collect::<Vec<_>>(),
            "boundary": self.boundary,
            "notes": self.notes,
        })
    }
}
