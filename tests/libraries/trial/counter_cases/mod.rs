//! Pushes every setting to both ends of its range, and finds the costs that its row names.
//!
//! A case punishes an end if another offered value does clearly better there, in the same figure on
//! every seed. What the end also loses without the fault does not count. One world and one strength
//! are enough: this shows that the cost exists, not that every system has it.

mod worlds;

use std::collections::BTreeMap;

use hms_machine::ConsensusEvent;
use hms_settings::parameters::{value_of, with_values};
use hms_settings::{Cost, CounterCase, Level, Setting, Value, Values};
use hms_stack::Configuration;
use hms_stack::overrides::Scope;
use hms_trial::Outcome;

use super::real_systems::{error_rate, run, stack};
use worlds::{Bench, Worlds};

const SEEDS: [u64; 4] = [1, 2, 3, 4];

/// A cost is at least this share of the better value's figure.
const MARGIN: f64 = 0.1;

/// A value that fails more requests than this without a fault is never the better one.
const CALM_ERRORS_MAX: f64 = 0.1;

/// The figures that can show a cost, each with the least difference that counts, in its own unit.
const FIGURES: [(&str, f64); 11] = [
    ("client_loss", 0.005),
    ("latency_all_p50", 0.02),
    ("latency_all_p99", 0.05),
    ("attempts_per_request", 0.05),
    ("failover", 0.05),
    ("elections", 1.0),
    ("recoveries", 1.0),
    ("false_alarms", 1.0),
    ("detection_mean", 0.05),
    ("replica_seconds", 10.0),
    ("overhead_cpu", 1e-6),
];

#[derive(Clone, Copy, Debug)]
enum End {
    Low,
    High,
}

/// The runs of one setting on one bench.
struct Sweep<'a> {
    worlds: &'a Worlds,
    bench: &'a Bench,
    /// The offered values in their order, each with its stack.
    stacks: Vec<(Value, Configuration)>,
    /// By scenario, position of the value, and seed.
    runs: BTreeMap<(String, usize, u64), BTreeMap<&'static str, f64>>,
}

impl<'a> Sweep<'a> {
    fn new(worlds: &'a Worlds, bench: &'a Bench, name: &str) -> Self {
        let baseline = stack(&bench.stack, &bench.changes);
        let setting = hms_settings::settings_of(&baseline)
            .into_iter()
            .find(|setting| setting.name == name)
            .unwrap_or_else(|| panic!("a search of `{}` does not change `{name}`", bench.stack));
        let values = match setting.values {
            Values::Off => Values::Switch.listed(),
            Values::MoreReplicas => setting.candidates(Some(Value::Integer(3))),
            Values::Around => setting.candidates(value_of(&baseline, name)),
            listed => listed.listed(),
        };
        let mut stacks = Vec::new();
        for value in values {
            let changed = with_value(&baseline, setting, value);
            assert_eq!(changed.conflicts(), [], "{name} = {value}");
            stacks.push((value, changed));
        }
        Sweep { worlds, bench, stacks, runs: BTreeMap::new() }
    }

    fn figure(&mut self, name: &str, scenario: &str, position: usize, seed: u64) -> Option<f64> {
        let figures = self
            .runs
            .entry((scenario.to_owned(), position, seed))
            .or_insert_with(|| figures_of(&run(scenario, self.stacks[position].1.clone(), seed)));
        figures.get(name).copied()
    }

    /// Describes the first cost that it finds.
    fn find_cost(&mut self, end: End, case: CounterCase) -> Option<String> {
        let mut others = Vec::from_iter(0..self.stacks.len());
        if let End::Low = end {
            others.reverse();
        }
        let pushed = others.pop().unwrap();
        for other in others {
            for world in &self.bench.worlds {
                let calm = self.worlds.scenario(world, "");
                if self.figure("client_loss", &calm, other, SEEDS[0]).unwrap() > CALM_ERRORS_MAX {
                    continue;
                }
                for faults in self.worlds.faults(case) {
                    if let Some(cost) = self.compare([pushed, other], world, case, faults) {
                        let better = self.stacks[other].0;
                        return Some(format!("{cost} with {better}, in `{world}`"));
                    }
                }
            }
        }
        None
    }

    /// A figure in which the first of two values is clearly worse, with its means.
    fn compare(
        &mut self,
        positions: [usize; 2],
        world: &str,
        case: CounterCase,
        faults: &str,
    ) -> Option<String> {
        let scenario = self.worlds.scenario(world, faults);
        let calm = self.worlds.scenario(world, "");
        FIGURES.into_iter().filter(|(name, _)| counts_in(case, name)).find_map(|(name, least)| {
            let mut sums = [0.0; 2];
            for seed in SEEDS {
                let worse = self.figure(name, &scenario, positions[0], seed)?;
                let better = self.figure(name, &scenario, positions[1], seed)?;
                let excess = worse - better - least.max(MARGIN * better);
                if excess < 0.0 {
                    return None;
                }
                if case != CounterCase::Calm {
                    let [pushed, other] = positions
                        .map(|position| self.figure(name, &calm, position, seed).unwrap_or(0.0));
                    if excess < pushed - other {
                        return None;
                    }
                }
                sums[0] += worse;
                sums[1] += better;
            }
            let [worse, better] = sums.map(|sum| sum / SEEDS.len() as f64);
            Some(format!("{name} {worse:.5} against {better:.5}"))
        })
    }
}

/// The objectives that have a value, and what the voters did.
fn figures_of(outcome: &Outcome) -> BTreeMap<&'static str, f64> {
    let mut figures = BTreeMap::new();
    for objective in &outcome.objectives {
        if let Some(value) = objective.value {
            figures.insert(objective.definition.name, value);
        }
    }
    if let Some(consensus) = &outcome.findings.consensus {
        let rows = outcome.recorder.consensus.iter();
        let elections = rows.filter(|row| matches!(row.event, ConsensusEvent::Leads { .. }));
        figures.insert("elections", elections.count() as f64);
        figures.insert("failover", consensus.failovers.iter().copied().fold(0.0, f64::max));
    }
    figures
}

/// Late detection is a cost only where a replica or host has failed. The stack's CPU time is one
/// only without a fault, since a stack that serves more requests needs more of it.
fn counts_in(case: CounterCase, figure: &str) -> bool {
    use CounterCase::{Calm, Down, Gray, Hang, HostCrash, SlowReplica};
    match figure {
        "detection_mean" | "failover" => {
            matches!(case, HostCrash | Down | Hang | Gray | SlowReplica)
        }
        "overhead_cpu" => case == Calm,
        _ => true,
    }
}

/// Sets a value for the whole stack, for `api`, or for the calls to it.
fn with_value(baseline: &Configuration, setting: &Setting, value: Value) -> Configuration {
    let assignments = Vec::from_iter(setting.assignments(value));
    let scope = match setting.level {
        Level::Stack => return with_values(baseline, &assignments),
        Level::Service if value_of(baseline, setting.name).is_some() => {
            return with_values(baseline, &assignments);
        }
        Level::Service => Scope::Service("api".to_owned()),
        Level::Call | Level::Operation | Level::Callee => {
            Scope::Calls { from: None, to: Some("api".to_owned()), operation: None }
        }
    };
    let mut changed = baseline.clone();
    for (name, value) in assignments {
        changed.overrides = changed.overrides.with(&scope, name, value);
    }
    changed
}

fn read_worlds() -> Worlds {
    toml::from_str(include_str!("worlds.toml")).unwrap()
}

fn sweeps<'a>(worlds: &'a Worlds, name: &str) -> Vec<Sweep<'a>> {
    worlds.benches(name).map(|bench| Sweep::new(worlds, bench, name)).collect()
}

fn find_cost(sweeps: &mut [Sweep<'_>], end: End, case: CounterCase) -> Option<String> {
    sweeps.iter_mut().find_map(|sweep| sweep.find_cost(end, case))
}

/// `--nocapture` shows each cost.
#[test]
#[ignore = "long"]
fn every_counter_case_punishes_its_end_of_the_range() {
    let worlds = read_worlds();
    let mut free = Vec::new();
    for setting in hms_settings::all() {
        let Some(costs) = setting.costs else { continue };
        let mut sweeps = sweeps(&worlds, setting.name);
        for (end, cost) in [(End::Low, costs.low), (End::High, costs.high)] {
            let Cost::In(cases) = cost else { continue };
            for case in cases {
                let claim = format!("{}, {end:?}, {case:?}", setting.name);
                match find_cost(&mut sweeps, end, *case) {
                    Some(cost) => println!("{claim}: {cost}"),
                    None => free.push(claim),
                }
            }
        }
    }
    assert!(free.is_empty(), "no bench of worlds.toml shows a cost for:\n{}", free.join("\n"));
}

#[test]
fn a_case_does_not_punish_the_wrong_end_or_take_credit_for_a_constant_cost() {
    let worlds = read_worlds();
    for (name, end, case, is_punished) in [
        ("retry.errors", End::Low, CounterCase::Errors, true),
        ("retry.errors", End::Low, CounterCase::SlowCheck, false),
        ("active_check.fall", End::High, CounterCase::SlowCheck, false),
        ("replicas", End::High, CounterCase::Calm, true),
        ("replicas", End::High, CounterCase::Errors, false),
    ] {
        let cost = find_cost(&mut sweeps(&worlds, name), end, case);
        assert_eq!(cost.is_some(), is_punished, "{name}, {end:?}, {case:?}: {cost:?}");
    }
}

/// A plan's gate tries only the counter-cases, so the heartbeat's row must name the pause.
#[test]
fn a_quick_heartbeat_does_harm_under_a_pause_that_users_would_wait_out() {
    let calm = "version = 1
        run = { duration = '53s', warmup = '8s', running = true }
        cluster.nodes = 3
        service = [{ name = 'api', replicas = 1, queue = 500, work = '2ms', startup = '15s' }]
        load = [{ service = 'api', arrivals = '20/s', timeout = '10s' }]";
    let paused =
        format!("{calm}\nfault = [{{ kind = 'pause', target.node = 0, at = '10s', for = '9s' }}]");
    let stacks = ["", "health.heartbeat = '50ms'"].map(|change| stack("cassandra", change));
    for seed in SEEDS {
        let [before, after] = stacks.clone().map(|stack| error_rate(&run(&paused, stack, seed)));
        assert!(after > (before + 0.03).max(2.0 * before), "seed {seed}: {before} → {after}");
        assert!(before < 0.005, "seed {seed}: users do not wait out the pause: {before}");

        let without_pause = error_rate(&run(calm, stacks[1].clone(), seed));
        assert!(without_pause < 0.005, "seed {seed}: {without_pause} fail without the pause");
    }

    let name = "health.heartbeat";
    let setting = hms_settings::all().iter().find(|setting| setting.name == name).unwrap();
    let [from, to] = stacks.map(|stack| value_of(&stack, name).unwrap());
    assert!(setting.counter_cases(Some(from), to).contains(&CounterCase::HostPause));
}
