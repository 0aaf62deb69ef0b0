//! Laws of the stack that hold for every value that a search offers.
//!
//! A law draws its own system and faults. It is tried on stacks in which all settings differ from
//! the default at once, and which together have each offered value that no other setting rules out.

mod hangs;
mod policies;

use hms_machine::{Draw, Purpose, Record, Rung, Seed, Streams};
use hms_settings::parameters::{value_of, with_values};
use hms_stack::Configuration;
use hms_trial::{Outcome, TraceKind, render_changes};
use proptest::test_runner::{Config, TestCaseResult, TestRunner};

use super::real_systems::{run, stack};

const DRAWS: Purpose = Purpose::named("test/laws");
/// Faults begin at this second, when the slowest replica has started.
const BEGIN: f64 = 12.0;

type Law = fn(&mut Example) -> TestCaseResult;

/// A stack, and a service `api` that a law may change before it runs it.
struct Example {
    stack: Configuration,
    hosts: u32,
    replicas: u32,
    /// In seconds.
    startup: f64,
    /// Further keys of the service.
    service: &'static str,
    seed: u64,
    draw: Draw,
    /// The scenario of the latest run.
    scenario: String,
}

impl Example {
    fn new(stack: Configuration, seed: u64) -> Self {
        let mut draw = Streams::new(Seed(seed)).draw(DRAWS, 0, 0);
        let replicas = 1 + (3.0 * draw.uniform()) as u32;
        let hosts = replicas + (3.0 * draw.uniform()) as u32;
        let startup = 0.2 + 7.8 * draw.uniform();
        Example {
            stack,
            hosts,
            replicas,
            startup,
            service: "",
            seed,
            draw,
            scenario: String::new(),
        }
    }

    fn between(&mut self, low: f64, high: f64) -> f64 {
        low + (high - low) * self.draw.uniform()
    }

    /// Runs the faults, for so many seconds from [`BEGIN`] on.
    fn run(&mut self, seconds: f64, faults: &[String]) -> Outcome {
        let Example { hosts, replicas, startup, service, .. } = *self;
        let duration = BEGIN + seconds;
        let faults = faults.join(", ");
        self.scenario = format!(
            "version = 1
            run = {{ duration = '{duration:.3}s', warmup = '{BEGIN}s' }}
            cluster = {{ nodes = {hosts}, host.boot = '1s' }}
            fault = [{faults}]
            load = [{{ service = 'api', arrivals = {{ kind = 'regular', rate = '20/s' }}, timeout = '300ms', retries = 0 }}]
            [[service]]
            name = 'api'
            replicas = {replicas}
            startup = '{startup:.3}s'
            {service}"
        );
        run(&self.scenario, self.stack.clone(), self.seed)
    }
}

/// The stacks of one round. Each setting goes through its values from a drawn one on.
fn offered_stacks(baseline: &Configuration, seed: u64) -> Vec<Configuration> {
    let settings = hms_settings::settings_of(baseline).into_iter();
    let offers: Vec<_> = settings
        .filter(|setting| value_of(baseline, setting.name).is_some())
        .map(|setting| (setting, setting.candidates(None)))
        .collect();
    let most = offers.iter().map(|(_, values)| values.len()).max().unwrap();

    let mut draw = Streams::new(Seed(seed)).draw(DRAWS, 1, 0);
    let mut stacks = vec![baseline.clone(); most];
    for (setting, values) in offers {
        let first = (draw.uniform() * values.len() as f64) as usize;
        for (stack, value) in stacks.iter_mut().zip(values.iter().cycle().skip(first)) {
            let changed = with_values(stack, &setting.assignments(*value).collect::<Vec<_>>());
            if changed.conflicts().is_empty() {
                *stack = changed;
            }
        }
    }
    stacks
}

/// Tries a law on what a search offers for a built-in stack. Returns an example that breaks it.
fn counter_example(baseline: &str, law: Law, plant: fn(&mut Configuration)) -> Option<String> {
    let baseline = stack(baseline, "");
    // One round by default. `PROPTEST_CASES` asks for more, at 256 a round.
    let cases = Config::default().cases.div_ceil(256);
    let config =
        Config { cases, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };

    let result = TestRunner::new(config).run(&(0..1_000_000_u64), |first| {
        for (seed, mut stack) in (first..).zip(offered_stacks(&baseline, first)) {
            plant(&mut stack);
            let mut example = Example::new(stack, seed);
            if let Err(error) = law(&mut example) {
                let settings = render_changes(&baseline, &example.stack);
                proptest::prop_assert!(
                    false,
                    "{error}\nseed {seed}\n{}\n{settings}",
                    example.scenario
                );
            }
        }
        Ok(())
    });
    result.err().map(|error| error.to_string())
}

/// Asserts a law for HMS's own stacks.
fn holds(law: Law) {
    for baseline in ["default", "full"] {
        holds_for(baseline, law);
    }
}

fn holds_for(baseline: &str, law: Law) {
    if let Some(example) = counter_example(baseline, law, |_| {}) {
        panic!("from `{baseline}`: {example}");
    }
}

/// Asserts a law, and that it fails once its mechanism is taken away.
fn holds_unless(plant: fn(&mut Configuration), law: Law) {
    holds(law);
    assert!(counter_example("default", law, plant).is_some(), "the law needs no mechanism");
}

/// A fault with these keys, which begins so many seconds after [`BEGIN`].
fn fault(keys: &str, after: f64, seconds: f64) -> String {
    format!("{{ {keys}, at = '{:.4}s', for = '{seconds:.4}s' }}", BEGIN + after)
}

/// The seconds after [`BEGIN`] at which such events occur. Earlier ones are negative.
fn times(outcome: &Outcome, is_wanted: impl Fn(&TraceKind) -> bool) -> Vec<f64> {
    let rows = outcome.recorder.trace.iter().filter(|row| is_wanted(&row.kind));
    rows.map(|row| row.at.as_secs_f64() - BEGIN).collect()
}

/// When restarts and moves begin, also those that are cancelled.
fn recoveries(outcome: &Outcome) -> Vec<f64> {
    times(
        outcome,
        |kind| matches!(kind, TraceKind::Stack { record: Record::RecoveryStarted { rung, .. }, .. } if *rung != Rung::Retry),
    )
}

/// When new processes become ready after the cluster's start.
fn new_processes(outcome: &Outcome) -> Vec<f64> {
    let mut ready = times(outcome, |kind| matches!(kind, TraceKind::AgentReady { .. }));
    ready.retain(|second| *second > 0.0);
    ready
}

/// Fails with the times of events that must not occur.
fn never(what: &str, times: &[f64]) -> TestCaseResult {
    proptest::prop_assert!(times.is_empty(), "{what} at {times:?}");
    Ok(())
}
