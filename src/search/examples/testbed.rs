//! Serves the genes and trials of one search to `experiments/tuning/benchmark.py`: one JSON request
//! on each line of stdin, and one response on each line of stdout. The first line has the genes.
//!
//! `testbed SCENARIO STACK SEED TRIALS [OBJECTIVE...]`

use hms_inputs::parameters::number;
use hms_inputs::{Inputs, Paths};
use hms_machine::Seed;
use hms_search::{Gene, Genome, SearchPlan, Testbed};
use hms_trial::Detail;
use serde::Deserialize;
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;
use std::{env, io};

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Loss(Genome, u64),
    Judge(Genome),
    Search,
}

fn main() -> Result<(), Box<dyn Error>> {
    let words: Vec<String> = env::args().skip(1).collect();
    let [scenario, stack, seed, trials, objectives @ ..] = &words[..] else {
        return Err("usage: testbed SCENARIO STACK SEED TRIALS [OBJECTIVE...]".into());
    };
    let paths =
        Paths { scenario: Path::new(scenario), stack: Some(Path::new(stack)), overrides: &[] };
    let inputs = Inputs::load(&paths, Seed(seed.parse()?), Detail::Changes)?;
    let (objectives, trials) = (objectives.to_vec(), Some(trials.parse()?));
    let request = hms_search::Request { objectives, trials, full_size: true, ..Default::default() };
    let problem = SearchPlan::new(&inputs, stack, &request)?;
    println!("{}", problem.genes().iter().map(describe).collect::<Value>());
    Testbed::with(&problem, serve)?
}

fn describe(gene: &Gene) -> Value {
    json!({
        "name": format!("{}: {}", gene.place(), gene.setting.name),
        "baseline": gene.baseline.and_then(number),
        "numbers": gene.values.iter().map(|value| number(*value)).collect::<Vec<_>>(),
        "texts": gene.values.iter().map(|value| gene.text(Some(*value))).collect::<Vec<_>>(),
    })
}

fn serve(mut testbed: Testbed<'_>) -> Result<(), Box<dyn Error>> {
    for line in io::stdin().lines() {
        let response = match serde_json::from_str(&line?)? {
            Request::Loss(genome, seed) => json!(testbed.losses(&genome, seed)),
            Request::Judge(genome) => json!(testbed.judge(&genome)?),
            Request::Search => json!(testbed.search()),
        };
        println!("{response}");
    }
    Ok(())
}
