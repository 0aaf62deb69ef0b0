//! Some cases of one kind, on which a configuration is compared with the baseline.

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_machine::statistics::average;
use hms_stack::Configuration;
use hms_trial::judgement::{Figure, Occasion, Paired, Rise, Severity};
use serde::{Deserialize, Serialize};

use super::difference::LEVEL;
use super::difference::p_of_rise;
use super::ranked;
use super::reach::stack_within;
use super::size::Size;
use super::table::{Stopped, Table};

/// While an answer is open, the number of cases grows by this factor.
const GROWTH: usize = 3;

/// The weight of each seed that does not count like any other.
pub type Weights = BTreeMap<Seed, f64>;

/// Cases of one kind.
#[derive(Clone, Debug)]
pub struct Cases {
    /// Their scenario, with the baseline.
    pub baseline: Inputs,
    /// In the order in which they are run.
    pub seeds: Vec<Seed>,
    /// How much they count in a mean.
    pub weights: Weights,
    /// How much of each is simulated.
    pub size: Size,
    /// What goes on in them.
    pub occasion: Occasion,
    /// That as a part of a sentence: `when a replica of cart hangs`.
    pub condition: String,
}

/// A figure in which a configuration is worse than the baseline, for people to read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Setback {
    /// See [`Cases::condition`].
    pub condition: String,
    /// The figure.
    pub figure: Figure,
    /// The service whose users suffer, if users call several.
    pub entry: Option<String>,
    /// The baseline's mean.
    pub baseline: f64,
    /// The other configuration's.
    pub changed: f64,
    /// The threshold that the difference reaches.
    pub severity: Severity,
    /// If not, the cases have ended before the answer was clear.
    pub is_significant: bool,
}

impl Setback {
    /// A warning about some changes that cause it.
    pub fn warning(&self) -> String {
        let text = self.text();
        match (self.is_significant, self.severity) {
            (true, Severity::Harm) => format!("The changes do harm {text}."),
            (true, Severity::Worse) => format!("The changes are worse {text}."),
            (false, _) => {
                format!("The changes may be worse {text}. The cases were too few to tell.")
            }
        }
    }

    /// Such as `when cart is slow: error rate 1 % → 9 %`.
    pub fn text(&self) -> String {
        let entry = self.entry.as_ref().map_or_else(String::new, |name| format!(" at {name}"));
        let before = self.figure.text(self.baseline);
        let after = self.figure.text(self.changed);
        format!("{}: {}{entry} {before} → {after}", self.condition, self.figure.phrase())
    }
}

/// A configuration against the baseline in some [`Cases`].
#[derive(Clone, Debug)]
pub struct Judged {
    /// The cases that were run, without those in which the baseline has no result.
    pub cases: Cases,
    /// Their outcomes.
    pub paired: Paired,
    /// The figures that reach a threshold, each with whether that is significant.
    pub rises: Vec<(Rise, bool)>,
}

impl Judged {
    /// One of its rises for people to read.
    pub fn setback(&self, (rise, is_significant): (Rise, bool)) -> Setback {
        let scenario = self.cases.baseline.scenario();
        let entries = hms_trial::entries(scenario);
        let name = &scenario.services[entries[rise.entry].index()].name;
        Setback {
            condition: self.cases.condition.clone(),
            figure: rise.figure,
            entry: (entries.len() > 1 && rise.figure.is_of_entry()).then(|| name.clone()),
            baseline: rise.before,
            changed: rise.after,
            severity: rise.severity().unwrap_or(Severity::Worse),
            is_significant,
        }
    }

    /// All of its rises for people to read.
    pub fn setbacks(&self) -> impl Iterator<Item = Setback> {
        self.rises.iter().map(|rise| self.setback(*rise))
    }

    /// The `count` cases in which a figure rises most, and its mean rise in them.
    pub fn worst_cases(&self, rise: &Rise, count: usize) -> (Cases, f64) {
        let alike = self.paired.clone().weighted(Vec::new());
        let all = self.cases.seeds.iter().zip(alike.rises(rise.figure, rise.entry));
        let (seeds, rises): (Vec<Seed>, Vec<f64>) =
            ranked(all, |(_, by)| *by).into_iter().take(count).unzip();
        (Cases { seeds, weights: Weights::new(), ..self.cases.clone() }, average(rises.iter()))
    }
}

impl Cases {
    /// Runs a stack and the baseline in all cases. A trial that fails only with the stack counts as
    /// if all requests had failed.
    pub fn compare(&self, table: &Table<'_>, stack: &Configuration) -> Result<Judged, Stopped> {
        let changed = self.baseline.with_stack(stack_within(self.baseline.scenario(), stack));
        let sides = [self.baseline.clone(), changed.clone()];
        let rows = table.rows_in(&self.condition, &sides, &self.seeds, self.size)?;

        let impacts = |row: usize| {
            rows[row].iter().map(|reading| Some(Arc::clone(&reading.as_ref().ok()?.impact)))
        };
        let paired = Paired::of_trials(self.occasion, impacts(0).zip(impacts(1)))
            .caused_by(changed.stated_scenario(), [self.baseline.stack(), changed.stack()]);

        let seeds = self.seeds.iter().zip(&rows[0]).filter(|(_, baseline)| baseline.is_ok());
        let seeds: Vec<Seed> = seeds.map(|(seed, _)| *seed).collect();
        let weights = seeds.iter().filter_map(|seed| self.weights.get(seed)).copied();
        let paired = paired.weighted(weights.collect());
        Ok(Judged { cases: Cases { seeds, ..self.clone() }, paired, rises: Vec::new() })
    }

    /// Compares a stack with the baseline in the `first` cases, and in more of them while some
    /// figure reaches a threshold without being significant (a group sequential test).
    pub fn judge(
        &self,
        table: &Table<'_>,
        stack: &Configuration,
        first: usize,
    ) -> Result<Judged, Stopped> {
        let mut looks = vec![first.clamp(1, self.seeds.len())];
        while let Some(&last) = looks.last().filter(|last| **last < self.seeds.len()) {
            looks.push((GROWTH * last).min(self.seeds.len()));
        }

        // Each look is another chance of a false positive, so they share the level (Bonferroni).
        let level = LEVEL / looks.len() as f64;
        loop {
            let so_far = Cases { seeds: self.seeds[..looks.remove(0)].to_vec(), ..self.clone() };
            let mut judged = so_far.compare(table, stack)?;
            for rise in Figure::ALL.map(|figure| judged.paired.worst(figure)) {
                if rise.severity().is_some() {
                    let is_significant =
                        rise.needs_no_test() || p_of_rise(&judged.paired, &rise) <= level;
                    judged.rises.push((rise, is_significant));
                }
            }

            if looks.is_empty() || judged.rises.iter().all(|(_, is_significant)| *is_significant) {
                return Ok(judged);
            }
        }
    }
}
