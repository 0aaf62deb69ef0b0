//! A search reads its trials as comparisons do, and `tests/cli/figures.rs` ties those to the rest.

use hms_inputs::parameters::with_values;
use hms_machine::{Duration, Seed};
use hms_stack::{Configuration, Value};
use hms_study::cache::Cache;
use hms_study::outcomes::difference::Question;
use hms_study::outcomes::{Size, Table};
use hms_study::paired_comparison::against;
use hms_study::presets::switched_off;
use hms_study::trials::Measured;
use hms_trial::DEFINITIONS;

use crate::fixture;
use crate::plan::criteria::Criteria;

/// A lossy network, and a crash that a patient detector does not notice before the end.
const LOSSY: &str = r#"
version = 1
run = { duration = "14s", warmup = "2s", running = true }
cluster = { nodes = 4 }
network = { latency = "2ms", loss = 0.15 }
service = [{ name = "api", replicas = 2 }]
load = [{ service = "api", arrivals = "5/s", timeout = "1s" }]
fault = [{ kind = "crash", at = "9s", target = { node = 0 } }]
"#;

#[test]
fn a_search_has_the_value_marks_and_direction_of_a_comparison_in_every_objective() {
    let with_pause = |millis| {
        let pause = Value::Duration(Duration::from_millis(millis));
        with_values(&Configuration::default(), &[("health.pause", pause)])
    };
    let inputs = fixture::inputs_of(LOSSY, 1);
    let rows = [with_pause(0), with_pause(9_000), switched_off()].map(|one| inputs.with_stack(one));
    let cache = Cache::new();
    let table = Table::new(&cache, 0, &|_| true).unwrap();
    let seeds: Vec<Seed> = (1..=6).map(Seed).collect();
    let readings = table.rows(&rows, &seeds, Size::Whole).unwrap();

    let mut marked = 0;
    for (definition, other) in DEFINITIONS.iter().flat_map(|one| [(one, 1), (one, 2)]) {
        let sides = [0, other].map(|side| readings[side].iter().map(|run| run.as_ref().unwrap()));
        let measured: [Vec<Measured>; 2] =
            sides.clone().map(|runs| runs.map(|run| Ok(run.objectives.clone())).collect());
        let [first, second] = measured.each_ref().map(|runs| runs.iter().collect::<Vec<_>>());
        let compared = against(&first, &[second], &[definition]).remove(0).remove(0);

        let criteria = Criteria::new(&inputs, vec![definition.kind.into()], false);
        let figures: [Vec<_>; 2] = sides.map(|runs| {
            runs.map(|run| criteria.figures(std::slice::from_ref(run)).unwrap()).collect()
        });
        for (seeds, expected) in figures.iter().zip(compared.means) {
            let Some(expected) = expected else { continue };
            let (value, is_bound) = criteria.reported(&criteria.over(seeds), 0);
            assert!((value - expected.mean).abs() <= 1e-9 * value.abs(), "{compared:?}: {value}");
            assert_eq!(is_bound, expected.censored > 0, "{compared:?}");
            marked += usize::from(is_bound);
        }

        let test = Question::rise(&criteria.pairs(0, &figures[0], &figures[1])).alone();
        assert!((test.p - compared.p).abs() < 1e-9, "{compared:?}: {}", test.p);
        if let Some((rise, difference)) = test.interval.zip(compared.difference)
            && rise.estimate.abs() > 1e-9
            && compared.p < 0.05
        {
            let is_worse = (difference.estimate > 0.0) != definition.maximise;
            assert_eq!(rise.estimate > 0.0, is_worse, "{compared:?}");
        }
    }
    assert!(marked > 5, "{marked}");
}
