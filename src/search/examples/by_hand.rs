//! `by_hand SCENARIO CASES` prints, as JSON, the uniform policies that meet the gate until one passes,
//! and the seeds of so many fresh cases. `experiments/testbeds/tuning/scale.py` compares a search with
//! them.

use std::error::Error;
use std::path::Path;

use hms_inputs::{Inputs, Paths};
use hms_machine::Seed;
use hms_search::compare::by_hand;
use hms_search::{Cache, Request, SearchPlan};
use hms_study::outcomes::Table;
use hms_trial::Detail;
use serde_json::json;

fn main() -> Result<(), Box<dyn Error>> {
    let [_, scenario, cases] = &Vec::from_iter(std::env::args())[..] else {
        return Err("usage: by_hand SCENARIO CASES".into());
    };
    let paths = Paths { scenario: Path::new(scenario), stack: None, overrides: &[] };
    let inputs = Inputs::load(&paths, Seed(1), Detail::Changes)?;
    let plan = SearchPlan::new(&inputs, "", &Request::default())?;

    let seeds = by_hand::fresh_seeds(&plan, cases.parse()?);
    let cache = Cache::new();
    let policies = by_hand::until_one_passes(&plan, &Table::new(&cache, 1, &|_| true)?)?;
    let seeds: Vec<u64> = seeds.iter().map(|seed| seed.0).collect();
    println!("{}", json!({ "policies": policies, "seeds": seeds }));
    Ok(())
}
