//! Whether verdicts on weighted cases are honest, against the mean of many cases that were drawn evenly.

use hms_inputs::{Inputs, Texts};
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::cache::Cache;
use hms_study::outcomes::{Size, Table};
use hms_trial::Detail;

use crate::goals::objective::Objective;
use crate::plan::SearchPlan;
use crate::plan::request::Request;
use crate::plan::seeds::Sample;
use crate::stages::verdict::{Hearing, Outcome};

/// The services get from all to a twentieth of the requests.
const SHOP: &str = "version = 1
run = { duration = '23s', warmup = '1s', running = true }
cluster.nodes = 3
episodes = { down = 1, hang = 1, gray = 1, errors = 1, stuck = 1, slow_service = 1, surge = 1 }
load = [{ service = 'web', arrivals = '20/s', timeout = '2s' }]
[[service]]
name = 'web'
replicas = 2
workers = [2, 20]
queue = 10
call = [
  { service = 'cart', timeout = '2s' },
  { service = 'search', timeout = '2s', chance = 0.3 },
  { service = 'mail', timeout = '2s', chance = 0.05 },
]
[[service]]
name = 'cart'
replicas = 2
wait = '40ms'
[[service]]
name = 'search'
replicas = 2
wait = '60ms'
[[service]]
name = 'mail'
replicas = 2
wait = '20ms'";

const RETRIES: &str =
    "[[override]]\nfrom = 'web'\ntimeout = '500ms'\nretry = { errors = true, timeouts = true }";
/// The replicas of a service are alike, so it gains nothing to take them in turn or at random.
const ROUND_ROBIN: &str = "[[override]]\nto = 'mail'\nbalancing.choice = 'round_robin'";
const RANDOM: &str = "[[override]]\nto = 'mail'\nbalancing.choice = 'random'";

fn shop(settings: &str, seed: u64) -> Inputs {
    let stack = format!("extends = 'istio'\n{settings}");
    let texts = Texts { scenario: SHOP.to_owned(), files: Vec::new(), stack };
    Inputs::from_texts(texts, Seed(seed), Detail::Changes).unwrap()
}

/// The error rates of the baseline and of a stack on some seeds.
fn losses(
    table: &Table<'_>,
    baseline: &Inputs,
    stack: &Configuration,
    seeds: &[Seed],
) -> Vec<(Seed, [f64; 2])> {
    let rows = table
        .rows(&[baseline.clone(), baseline.with_stack(stack.clone())], seeds, Size::Whole)
        .unwrap();
    let of_case = |case: usize| [0, 1].map(|side| rows[side][case].as_ref().unwrap().error_rate());
    seeds.iter().enumerate().map(|(case, seed)| (*seed, of_case(case))).collect()
}

/// The verdict of a search whose winner is this stack.
fn verdict(table: &Table<'_>, baseline: &Inputs, stack: &Configuration) -> Outcome {
    let objectives = vec![Objective::error_rate().into()];
    let request = Request { objectives, trials: Some(600), ..Request::default() };
    let plan = SearchPlan::new(baseline, "today", &request).unwrap();

    let earlier = losses(table, baseline, stack, &plan.seeds.validation);
    let (seeds, weights) = plan.seeds.held_out(stack, 0, &earlier);
    let hearing = Hearing {
        table,
        criteria: &plan.criteria,
        conditions: &plan.conditions[0],
        sample: Sample::new(&seeds[..plan.seeds.held_out_min], &[]),
        weights: &weights,
        size: Size::Whole,
    };
    hearing.compare(stack).unwrap().outcomes.remove(0)
}

/// Of so many verdicts, nine tenths cover the true gain, and at most 8 % confirm one that is not there.
fn check_verdicts(count: u64) {
    let cache = Cache::new();
    let table = Table::new(&cache, 0, &|_| true).unwrap();
    let [retrying, random] = [RETRIES, RANDOM].map(|settings| shop(settings, 0).stack().clone());

    let evenly: Vec<Seed> = (0..50 * count).map(Seed).collect();
    let all = losses(&table, &shop("", 0), &retrying, &evenly);
    let sum = |side: usize| all.iter().map(|(_, losses)| losses[side]).sum::<f64>();
    let true_gain = 1.0 - sum(1) / sum(0);

    let mut covering = 0;
    let mut confirming = 0;
    let mut differing = 0;
    for seed in 1..=count {
        let interval = verdict(&table, &shop("", seed), &retrying).improvement.unwrap();
        covering += u64::from((interval.low..=interval.high).contains(&true_gain));

        let without_gain = verdict(&table, &shop(ROUND_ROBIN, seed), &random);
        differing += u64::from(without_gain.optimized != without_gain.baseline);
        confirming +=
            u64::from(without_gain.p <= 0.05 && without_gain.optimized < without_gain.baseline);
    }

    println!(
        "true gain {true_gain:.3}: {covering} of {count} cover it; {confirming} of {differing} confirm none"
    );
    assert!(10 * covering >= 9 * count, "{covering} of {count} cover {true_gain}");
    assert!(100 * confirming <= 8 * count && 2 * differing > count, "{confirming} of {differing}");
}

#[test]
fn a_weighted_verdict_covers_the_true_gain_and_seldom_confirms_chance() {
    check_verdicts(20);
}

#[test]
#[ignore = "long"]
fn two_hundred_weighted_verdicts_are_honest() {
    check_verdicts(200);
}
