//! A ranking of presets for programs: as CSV and as JSON.

use std::fmt::Write as _;

use hms_evolve::proof::Estimate;
use hms_machine::Seed;
use hms_study::presets::{DEFAULT, Harm, Hurt, Ranked};
use hms_trial::DEFINITIONS;
use serde_json::{Map, Value, json};

use super::{Ranking, compared_in};
use crate::compare::paired::Compared;

impl Ranking {
    /// The table of `hms presets --csv`: a row for each preset and objective.
    pub fn to_csv(&self) -> String {
        let mut text =
            "rank,preset,objective,unit,count,mean,low,high,difference,difference_low,difference_high,p_corrected,hurts\n"
                .to_owned();
        for (rank, found) in self.ranked.iter().enumerate() {
            for (place, definition) in DEFINITIONS.iter().enumerate() {
                let number =
                    |value: Option<f64>| value.map_or_else(String::new, |value| value.to_string());
                let compared = compared_in(found, definition);
                let [own, other] = [ends(found.means[place]), difference_ends(compared)]
                    .map(|ends| ends.map(number).join(","));
                let p = number(compared.map(|compared| compared.p_corrected));
                let hurts = found.hurts.iter().any(|hurt| hurt.objective.name == definition.name);
                let name = &self.preset(found).name;
                let count = found.means[place].map_or(0, |mean| mean.count);
                let unit = definition.unit.symbol();
                let _ = writeln!(
                    text,
                    "{},{},{},{unit},{count},{own},{other},{p},{hurts}",
                    rank + 1,
                    quoted(name),
                    definition.name
                );
            }
        }
        text
    }

    /// The object of `hms presets --json`.
    pub fn to_json(&self) -> Value {
        let preset = |found: &Ranked| {
            let failure = |(seed, reason): &(Seed, String)| json!({ "seed": seed.0, "seed_text": seed.0.to_string(), "reason": reason });
            let objectives: Map<String, Value> = DEFINITIONS
                .iter()
                .enumerate()
                .map(|(place, definition)| {
                    let [mean, low, high] = ends(found.means[place]);
                    let compared = compared_in(found, definition);
                    let [difference, difference_low, difference_high] = difference_ends(compared);
                    let value = json!({
                        "unit": definition.unit.symbol(), "count": found.means[place].map_or(0, |mean| mean.count),
                        "mean": mean, "low": low, "high": high,
                        "difference": difference, "difference_low": difference_low, "difference_high": difference_high,
                        "p": compared.map(|compared| compared.p), "p_corrected": compared.map(|compared| compared.p_corrected),
                    });
                    (definition.name.to_owned(), value)
                })
                .collect();
            let hurt = |hurt: &Hurt| {
                let difference = hurt.difference.map(|interval| interval.estimate);
                let low = hurt.difference.map(|interval| interval.low);
                let high = hurt.difference.map(|interval| interval.high);
                json!({ "objective": hurt.objective.name, "difference": difference, "low": low, "high": high })
            };
            json!({
                "name": self.preset(found).name,
                "file": self.preset(found).path.as_ref().map(|path| path.display().to_string()),
                "measured": found.measured,
                "failures": found.failures.iter().map(failure).collect::<Vec<_>>(),
                "objectives": objectives,
                "hurts": found.hurts.iter().map(hurt).collect::<Vec<_>>(),
                "verdict": found.harm().map(|harm| match harm {
                    Harm::Significant => "hurts",
                    Harm::Excluded => "does not hurt",
                    Harm::Inconclusive => "not shown",
                }),
            })
        };
        json!({
            "scenario": self.scenario.display().to_string(),
            "seeds": self.seeds.iter().map(|seed| seed.0).collect::<Vec<_>>(),
            "seeds_text": hms_inputs::seeds::texts(&self.seeds),
            "seeds_needed": self.seeds_needed(),
            "objective": self.objective.name,
            "default": DEFAULT,
            "wall_seconds": self.seconds,
            "presets": self.ranked.iter().map(preset).collect::<Vec<_>>(),
        })
    }
}

/// The difference to the default and the ends of its interval.
fn difference_ends(compared: Option<&Compared>) -> [Option<f64>; 3] {
    let found = compared.and_then(|compared| compared.difference);
    [found.map(|found| found.estimate), found.map(|found| found.low), found.map(|found| found.high)]
}

/// Mean and the ends of its interval.
fn ends(found: Option<Estimate>) -> [Option<f64>; 3] {
    let interval = found.and_then(|found| found.interval());
    [found.map(|found| found.mean), interval.map(|ends| ends.0), interval.map(|ends| ends.1)]
}

fn quoted(name: &str) -> String {
    if name.contains([',', '"', '\n']) {
        format!("\"{}\"", name.replace('"', "\"\""))
    } else {
        name.to_owned()
    }
}
