//! Searches of many services: their starts, their width, and the reference by hand.

use hms_inputs::{Inputs, Texts};
use hms_machine::Seed;
use hms_study::cache::Cache;
use hms_study::outcomes::Table;
use hms_trial::Detail;

use super::gate::{candidate_of, with_trials};
use crate::compare::by_hand;
use crate::genes::policies::Uniform;
use crate::plan::SearchPlan;
use crate::plan::budget::Share;
use crate::plan::method::{Check, Stage};
use crate::plan::request::Request;
use crate::plan::seeds::Sample;
use crate::rating::rate_one;
use crate::stages::choice::choose_among;
use crate::stages::evolve::race::Track;
use crate::stages::{Run, Surroundings};

const BETWEEN: &str = "calls between services";

/// `web` calls `api`, which calls five stores. After a stuck call, only a timeout of 1 s leaves time for
/// a retry, but that fails the calls of the last store when it is slow.
fn plan(episodes: &str, genes: &[&str]) -> SearchPlan {
    let mut scenario = format!(
        "version = 1
        run = {{ duration = '33s', warmup = '3s', running = true }}
        cluster.nodes = 3
        episodes = {{ {episodes} }}
        load = [{{ service = 'web', arrivals = '10/s', timeout = '4s', deadline = '10s' }}]
        [[service]]
        name = 'web'
        external = true
        wait = '2300ms'
        workers = 1000
        call = [{{ service = 'api', timeout = '10s' }}]
        [[service]]
        name = 'api'
        replicas = 3
        workers = 1000\n"
    );
    for store in 0..5 {
        scenario += &format!("[[service.call]]\nservice = 's{store}'\ntimeout = '10s'\n");
    }
    for store in 0..5 {
        scenario += &format!("[[service]]\nname = 's{store}'\nreplicas = 3\nworkers = 1000\n");
    }
    scenario += "wait = '400ms'";

    let texts = Texts { scenario, files: Vec::new(), stack: "extends = 'istio'".to_owned() };
    let inputs = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();
    let genes = genes.iter().map(|name| (*name).to_owned()).collect();
    let request = Request { genes, trials: Some(1), ..Request::default() };
    SearchPlan::new(&inputs, "today", &request).unwrap()
}

fn with_run<T>(plan: &SearchPlan, work: impl FnOnce(Run<'_>) -> T) -> T {
    with_trials(plan, |trials| {
        work(Run::begin(trials, 0, Surroundings::quiet(&|_| Ok(()))).unwrap())
    })
}

#[test]
fn the_ejection_of_a_start_takes_one_of_three_replicas_out() {
    let plan = plan("fail_fast = 1", &["outlier"]);
    let start = Uniform { retried: None, timeout: None, ejects: true };
    let changes = start.changes(&plan.space).unwrap();

    let gain = with_run(&plan, |mut run| {
        let sample = Sample::new(plan.seeds.of_members(), &[]);
        rate_one(&mut run.trials, &run.search.scoring, &changes, sample).unwrap().gain
    });
    assert!(gain > 0.1, "{gain}");
}

#[test]
fn a_policy_is_widened_although_no_case_needs_that() {
    let plan = plan("errors = 1", &["retry"]);
    let [narrow, wide] = ["calls of the last level", BETWEEN]
        .map(|place| candidate_of(&plan, &[[place, "retry.errors", "on"]]));
    let strikes_a_store = |seed: &Seed| {
        let episode = plan.space.scenario.episode(*seed).unwrap();
        episode.service.is_some_and(|service| service.index() > 1)
    };
    let seeds: Vec<Seed> =
        plan.seeds.validation.iter().copied().filter(strikes_a_store).take(6).collect();

    let winner = with_run(&plan, |mut run| {
        let track = Track { seeds: &seeds, scoring: run.search.scoring.clone() };
        choose_among(&mut run.trials, &mut run.search, &track, &[narrow]).unwrap().remove(0)
    });
    assert!(wide.keys().all(|gene| winner.changes.contains_key(gene)), "{winner:?}");
}

#[test]
fn the_reference_is_the_best_policy_that_the_gate_does_not_reject() {
    let mut plan = plan("gray = 1, stuck = 1", &["timeout", "retry"]);
    plan.method.checks = vec![Check::Stress];
    let cache = Cache::new();
    let table = Table::new(&cache, 1, &|_| true).unwrap();
    let tried = by_hand::until_one_passes(&plan, &table).unwrap();

    let (reference, rejected) = tried.split_last().unwrap();
    assert!(reference.objection.is_none() && reference.gain > 0.0, "{tried:#?}");
    assert!(!rejected.is_empty() && rejected.iter().all(|policy| policy.objection.is_some()));
    assert!(tried.is_sorted_by(|first, second| first.gain >= second.gain), "{tried:#?}");
}

#[test]
fn a_start_has_passed_the_gate_even_if_the_generations_get_no_more_trials() {
    let mut plan = plan("gray = 1, stuck = 1", &["timeout", "retry"]);
    plan.method.checks = vec![Check::Stress];
    plan.method.screens_leaders = true;
    plan.shares.as_mut().unwrap()[Share::Generations as usize] = 400;

    with_run(&plan, |mut run| {
        run.perform(&[Stage::Evolve]).unwrap();
        let leader = run.search.leader();
        let texts = |changes| plan.apply(changes).overrides;
        assert!(run.search.population[0].gain > 0.5, "{}", texts(leader));
        assert!(!run.guard.rejected.is_empty(), "{}", texts(leader));
        assert!(run.guard.has_checked(leader, Check::Stress) && run.guard.objections.is_empty());
    });
}
