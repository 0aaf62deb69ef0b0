//! Compares who calls whom, and how often, in a scenario and in traces.
//!
//! Both sides are counted from their operations, for the traced number of requests from outside.
//! So neither the load nor failures make a difference here.

use hms_interop::model::Model;
use hms_machine::sorted::SortedMap;
use hms_scenario::model::Scenario;

use super::TOLERANCE;

/// Numbers of calls differ if one is this many times the other, and they are this many standard
/// deviations apart. The mix of requests changes from minute to minute.
const FACTOR_MIN: f64 = 1.5;
const DEVIATIONS_MIN: f64 = 3.0;

/// The calls from one service to another.
#[derive(Clone, Debug, PartialEq)]
pub struct CallRow {
    /// The caller; `None` for requests from outside.
    pub from: Option<String>,
    /// The callee.
    pub to: String,
    /// Calls for each request from outside, in the traces.
    pub measured: f64,
    /// The same in the scenario.
    pub simulated: f64,
    /// Whether chance does not explain the difference.
    pub differs: bool,
}

#[derive(Default)]
struct Counts {
    measured: f64,
    simulated: f64,
    /// The most calls that one request from outside makes together, which add to the variance.
    batch: f64,
}

impl Counts {
    fn is_on_one_side(&self) -> bool {
        (self.measured > 0.0) != (self.simulated > 0.0)
    }

    fn differs(&self) -> bool {
        let low = self.measured.min(self.simulated);
        let high = self.measured.max(self.simulated);
        let deviation = ((low + high) * self.batch.max(1.0)).sqrt();
        high > FACTOR_MIN * low && high - low > DEVIATIONS_MIN * deviation
    }
}

/// The calls of both. `loads` has the simulated requests of each load, and `names` the name in the
/// scenario of each traced service that it has.
pub(super) fn compare(
    scenario: &Scenario,
    loads: &[u64],
    model: &Model,
    names: &SortedMap<&str, &str>,
) -> Vec<CallRow> {
    let requests = model.figures.requests as f64;
    let mut calls = of_scenario(scenario, loads, requests);
    let name = |service: usize| {
        let traced = model.services[service].name.as_str();
        names.get(traced).copied().unwrap_or(traced)
    };
    for ((from, to), count) in model.call_counts() {
        calls.entry((from.map(name), name(to))).or_default().measured += count;
    }
    // Calls that are too rare to judge one by one can still be much of a system.
    let both = |counts: &Counts| counts.measured + counts.simulated;
    let unshared: f64 = calls.values().filter(|counts| counts.is_on_one_side()).map(both).sum();
    let is_other_system = unshared > TOLERANCE * calls.values().map(both).sum::<f64>();
    let row = |((from, to), counts): ((Option<&str>, &str), Counts)| CallRow {
        from: from.map(str::to_owned),
        to: to.to_owned(),
        measured: counts.measured / requests,
        simulated: counts.simulated / requests,
        differs: counts.differs() || (is_other_system && counts.is_on_one_side()),
    };
    calls.into_iter().map(row).collect()
}

/// The calls that so many requests from outside cause, by caller and callee.
fn of_scenario<'a>(
    scenario: &'a Scenario,
    loads: &[u64],
    requests: f64,
) -> SortedMap<(Option<&'a str>, &'a str), Counts> {
    let name = |service: usize| scenario.services[service].name.as_str();
    let scale = requests / loads.iter().sum::<u64>().max(1) as f64;
    // The calls of one depth: caller, callee and operation, their number and their batch.
    let mut made = Vec::new();
    for (load, sent) in scenario.loads.iter().zip(loads) {
        for part in &load.mix {
            made.push((
                None,
                (load.service.index(), part.operation),
                scale * *sent as f64 * part.share,
                1.0,
            ));
        }
    }
    let mut calls: SortedMap<_, Counts> = SortedMap::new();
    while !made.is_empty() {
        let mut reached: SortedMap<(usize, usize), Counts> = SortedMap::new();
        for (from, target, count, batch) in made.drain(..) {
            for counts in [
                calls.entry((from, name(target.0))).or_default(),
                reached.entry(target).or_default(),
            ] {
                counts.simulated += count;
                counts.batch = counts.batch.max(batch);
            }
        }
        for ((service, operation), counts) in reached {
            for call in &scenario.services[service].operations[operation].calls {
                let times = f64::from(call.count);
                let count = counts.simulated * times * call.chance.get();
                let target = (call.service.index(), call.operation);
                made.push((Some(name(service)), target, count, counts.batch * times));
            }
        }
    }
    calls
}
