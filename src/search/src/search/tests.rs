//! What a search keeps of its candidates, and which finalists it gives.

use hms_evolve::noise::seeds::SeedPlan;
use hms_evolve::run::Evaluation;
use hms_evolve::scores::Measured;
use hms_inputs::parameters::with_values;
use hms_study::cache::Cache;

use super::*;
use crate::search::early_stopping::Row;
use crate::tests::{Bench, CAMPAIGN};
use crate::verdict::finalists::{choose, finalists};

#[test]
fn a_failure_is_all_that_the_leader_loses_behind_and_a_configuration_counts_once() {
    let campaign = Bench::new(CAMPAIGN).campaign();
    let cache = Cache::new();
    let evaluator = campaign.evaluator(&campaign.scenarios, &cache, 1, &|_| true).unwrap();
    let (seeds, yardsticks) =
        (SeedPlan::new(campaign.settings.master_seed).search, vec![(Yardstick::default(), 1.0)]);
    let mut search = Search::new(
        &campaign,
        std::slice::from_ref(&evaluator),
        seeds,
        yardsticks,
        begin(&campaign),
    );
    let measured = |loss: f64| {
        let row = Row { losses: vec![vec![Some(loss)]; 2], margins: vec![vec![Some(-0.4)]; 2] };
        let evaluation =
            Evaluation { objectives: vec![loss], violations: vec![-0.4], failure: None };
        CandidateResult {
            evaluation,
            row,
            seeds: vec![0, 1],
            stopped_early: false,
            undecided: false,
        }
    };
    // It did well on the first seed, and failed on the second.
    let failed =
        CandidateResult { evaluation: Evaluation::failed("too many events"), ..measured(0.1) };
    let mut tell = |genome: Option<Vec<f64>>, result: CandidateResult| {
        let mut candidate = search.ask().unwrap();
        candidate.genome = genome.unwrap_or(candidate.genome);
        search.state.pending.push(candidate.clone());
        search.tell(candidate.id, result);
        search.state.individuals.last().unwrap().clone()
    };
    let leader = tell(None, measured(1.0));
    assert_eq!((leader.against, leader.apart), (None, None));
    let first = tell(None, failed);
    assert_eq!(
        (first.against, first.apart),
        (Some(leader.id), Some(Apart { share: 1.0, seeds: 2 }))
    );
    let second = tell(None, measured(0.75));
    assert_eq!(second.apart, Some(Apart { share: -0.25, seeds: 2 }));
    assert_eq!(tell(Some(first.genome), measured(0.5)).apart, None, "it is known");
}

#[test]
fn the_best_without_what_it_does_not_need_is_the_first_finalist_and_wins_where_both_are_as_good() {
    let campaign = Bench::relying_on_heartbeats().campaign();
    let (cache, seeds) = (Cache::new(), SeedPlan::new(campaign.settings.master_seed));
    let evaluator = campaign.evaluator(&campaign.scenarios, &cache, 2, &|_| true).unwrap();
    let fast =
        ("health.heartbeat", hms_stack::Value::Duration(hms_machine::Duration::from_millis(20)));
    let idle = ("retry.poison_resets", hms_stack::Value::Integer(7));
    let best = campaign.genes.encode(&with_values(campaign.genes.base(), &[fast, idle]));
    let mut state = begin(&campaign);
    state.algorithm.restart(std::slice::from_ref(&best));
    for member in 0..campaign.settings.population {
        let id = state.algorithm.ask().unwrap().id;
        state.algorithm.tell(id, Measured::feasible(&[member as f64]));
    }
    let (found, result) =
        finalists(&campaign, &evaluator, &state, (&seeds.search, &seeds.validation)).unwrap();
    assert_eq!((found[0].reset.as_slice(), &found[1].genome), (&["retry".to_owned()][..], &best));
    assert_eq!(found[0].evaluation, found[1].evaluation, "poison plays no part here");
    assert!(found[1..].iter().all(|finalist| finalist.reset.is_empty()));
    assert_ne!(choose(&campaign.goals, &found, &result)[0].finalist, 1);
}
