//! Components on and off in combination. The switches are those that the parameters declare.

use hms_machine::{Purpose, Seed, Streams};
use hms_stack::{Configuration, Tunable, Value, Visitor};

use crate::trial::scenarios::run;

const SCENARIO: &str = r#"
version = 1
run = { duration = "8s", warmup = "2s" }
cluster = { nodes = 3, host = { boot = "500ms" } }
service = [
    { name = "api", replicas = 3, startup = "100ms", call = [{ service = "db" }] },
    { name = "db", replicas = 3, startup = "100ms", journal = { writes = 0.5 } },
]
load = [{ service = "api", arrivals = { kind = "regular", rate = "10/s" } }]
fault = [
    { kind = "agent_crash", at = "4500ms", target = { service = "db", replica = 1 } },
    { kind = "crash", at = "5s", for = "1s", target = { node = 0 } },
]
"#;

/// Combinations that are drawn, in words of 64.
const WORDS: usize = 10;

/// Sets the switch of each component by its position, and counts them.
struct Switches<F>(F, usize);

impl<F: Fn(usize) -> bool> Visitor for Switches<F> {
    fn visit(&mut self, tunable: &Tunable, value: &mut Value) {
        if tunable.name.ends_with(".enabled") {
            *value = Value::Switch(self.0(self.1));
            self.1 += 1;
        }
    }
}

/// The configuration with these switches, and their number.
fn switched(is_on: impl Fn(usize) -> bool) -> (Configuration, usize) {
    let (mut configuration, mut switches) = (Configuration::default(), Switches(is_on, 0));
    configuration.walk(&mut switches);
    (configuration, switches.1)
}

/// Each request succeeds before the faults, and the run gets through them.
fn starts_and_runs(configuration: Configuration) {
    let series = run(SCENARIO, configuration.clone(), 1).recorder.series;
    assert!(
        series[3].requests.succeeded >= 9 && series[3].requests.failed == 0,
        "{:?} with {configuration:?}",
        series[3]
    );
    assert_eq!(series.last().expect("the run has samples").nodes_up, 3);
}

/// Whether `rows` has every setting of every `more` of these switches. A switch has a bit for each
/// row in which it is on.
fn covers(switches: &[[u64; WORDS]], rows: [u64; WORDS], more: usize) -> bool {
    if more == 0 {
        return rows != [0; WORDS];
    }
    let with = |place: usize, flip: u64| {
        std::array::from_fn(|word| rows[word] & (switches[place][word] ^ flip))
    };
    (0..switches.len()).all(|place| {
        [0, u64::MAX]
            .iter()
            .all(|flip| covers(&switches[place + 1..], with(place, *flip), more - 1))
    })
}

#[test]
fn all_none_each_alone_and_all_but_each_start_and_run() {
    let (_, count) = switched(|_| true);
    assert!(count >= 29, "{count}");
    for one in 0..=count {
        starts_and_runs(switched(|place| place == one).0);
        starts_and_runs(switched(|place| place != one).0);
    }
}

fn check_combinations(words: usize, together: usize) {
    let bits = |place: usize, word: usize| {
        Streams::new(Seed(1))
            .draw(Purpose::named("test/switches"), place as u64, word as u64)
            .next_u64()
    };
    let switches: Vec<[u64; WORDS]> = (0..switched(|_| true).1)
        .map(|place| std::array::from_fn(|word| bits(place, word)))
        .collect();
    let rows = std::array::from_fn(|word| if word < words { u64::MAX } else { 0 });
    assert!(covers(&switches, rows, together), "so many switches need more combinations");
    for row in 0..64 * words {
        starts_and_runs(switched(|place| switches[place][row / 64] >> (row % 64) & 1 == 1).0);
    }
}

#[test]
fn every_combination_of_any_three_switches_starts_and_runs() {
    check_combinations(2, 3);
}

#[test]
#[ignore = "long"]
fn every_combination_of_any_five_switches_starts_and_runs() {
    check_combinations(WORDS, 5);
}
