//! Every algorithm that a campaign can name completes its generations, and repeats its result.

use hms_study::cache::Cache;

use super::{Bench, CAMPAIGN};
use crate::campaign::file::{algorithms, parse};

#[test]
#[ignore = "long"]
fn every_algorithm_completes_its_generations_and_only_the_default_is_guided() {
    let one = CAMPAIGN.replace("most = 4", "first = 1\nmost = 2");
    let two = one.replace("\"cost\"", "'cost', 'stack_messages'");
    for (objectives, text) in [(1, one), (2, two)] {
        let bench = Bench::new(&text);
        let default = bench.search(&[]).study.unwrap().hash;
        for (name, _) in algorithms() {
            let named = format!("[search]\nalgorithm = '{name}'");
            if parse(&text.replace("[search]", &named))
                .unwrap()
                .search
                .algorithm
                .fits(objectives)
                .is_err()
            {
                continue;
            }
            let [first, again] = [(); 2].map(|()| bench.search(&[("[search]", &named)]));
            assert!(
                first.effort.generations == 3 && first.effort.candidates >= 18,
                "{name}: {:?}",
                first.effort
            );
            let hash = first.study.unwrap().hash;
            assert_eq!(hash, again.study.unwrap().hash, "{name}");
            assert_eq!(hash == default, matches!(name, "default" | "guided"), "{name}");
        }
    }
}

#[test]
fn a_search_along_coordinates_fills_small_generations() {
    let small = "algorithm = 'coordinates'\npopulation = 4\ngenerations = 6";
    let effort = Bench::new(CAMPAIGN).search(&[("population = 6\ngenerations = 3", small)]).effort;
    assert!(effort.generations == 6 && effort.candidates >= 24, "{effort:?}");
}

#[test]
fn a_result_comes_with_that_of_the_baseline_on_the_same_seed() {
    let bench = Bench::new(&CAMPAIGN.replace("overhead_cpu <= 0.5", "stack_messages <= base"));
    let campaign = bench.campaign();
    let cache = Cache::new();
    let other = hms_stack::Configuration::default();
    let mut slow = other.clone();
    slow.health.heartbeat = hms_machine::Duration::from_millis(400);
    let table = hms_study::outcomes::Table::new(&cache, 2, &|_| true).unwrap();
    let plan = bench.plan();
    let trials = crate::rating::trials::Trials::new(&plan, &table);
    let measurements =
        trials.measure(&[other, slow], &[hms_machine::Seed(1), hms_machine::Seed(2)]).unwrap();
    let violations = |place: usize| campaign.goals.evaluate(&measurements[place]).violations[0];
    assert!(violations(0) == 0.0 && violations(1) < 0.0, "{} {}", violations(0), violations(1));
    assert_eq!(
        cache.computed_and_known(),
        (4, 2),
        "the base is not run again for itself, and asked for once a seed"
    );
}
