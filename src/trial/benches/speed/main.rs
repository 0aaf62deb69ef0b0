//! What a request, an idle node and a trial cost: `cargo bench -p hms-trial --bench speed`.
//!
//! Costs are multiples of a request in the [`floor`], which runs right before each measurement, so
//! that they compare between machines. Each is the median of several rounds, in CPU time of this
//! thread. `-- requests`, `-- idle`, `-- bare`, `-- trials`, `-- periodic` and `-- simpy` print a
//! part; SimPy is taken from the Python that `HMS_PYTHON` names, or from `python3`.
//! `-- 10000-heartbeat` and `-- 10000-swim` run only on request: they simulate a minute of 10,000
//! nodes, and print the peak memory.

#![expect(clippy::disallowed_methods, reason = "the floor uses the platform's mathematics")]

mod bare;
mod floor;
mod periodic;

use std::process::Command;
use std::sync::Arc;

use cpu_time::ThreadTime;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_stack::health::HealthMode;
use hms_trial::{Outcome, Trial};

const ROUNDS: usize = 5;
const FLOOR_REQUESTS: u32 = 300_000;
const IDLE_SECONDS: u32 = 35;
const SIMPY_REQUESTS: u32 = 20_000;

const TRIALS: [(&str, &str); 3] = [
    ("quickstart", include_str!("../../../../experiments/scenarios/quickstart.toml")),
    ("lan-3-zones", include_str!("../../../../experiments/scenarios/lan-3-zones.toml")),
    ("boutique", include_str!("../../../../experiments/scenarios/boutique.toml")),
];

fn trial(text: &str, stack: &Configuration) -> Trial {
    let document = hms_scenario::parse(text, &|name| Err(format!("no file {name} in a bench")))
        .unwrap_or_else(|problems| panic!("{}", problems[0].render("bench", text)));
    Trial::new(Arc::new(document.scenario), stack.clone(), Seed(1))
}

/// The services, load and times of the floor. HMS adds hosts with cores, timeouts and the stack.
fn two_tiers(nodes: u32, rate: u32, seconds: u32, stack: &Configuration) -> Trial {
    let text = format!(
        r#"version = 1
        run = {{ duration = "{seconds}s", warmup = "5s" }}
        cluster = {{ zones = 3, nodes = {nodes} }}
        network.latency = {{ kind = "lognormal", median = "0.25ms", sigma = 0.5 }}
        [[service]]
        name = "api"
        replicas = 6
        work = {{ kind = "lognormal", median = "2ms", sigma = 0.6 }}
        call = [{{ service = "store", timeout = "150ms", retries = 1 }}]
        [[service]]
        name = "store"
        replicas = 3
        work = {{ kind = "lognormal", median = "0.8ms", sigma = 0.5 }}
        [[load]]
        service = "api"
        arrivals = {rate}
        timeout = "400ms""#
    );
    trial(&text, stack)
}

/// CPU seconds of some work, and its result.
fn timed<T>(work: impl FnOnce() -> T) -> (f64, T) {
    let start = ThreadTime::now();
    let result = work();
    (start.elapsed().as_secs_f64(), result)
}

/// A whole trial, with its set-up and its objectives.
fn run(trial: &Trial) -> (f64, Outcome) {
    timed(|| trial.run().expect("the run stays within its budgets"))
}

fn floor_request() -> f64 {
    timed(|| std::hint::black_box(floor::run(FLOOR_REQUESTS))).0 / f64::from(FLOOR_REQUESTS)
}

/// Prints the median of what `measure` returns, in seconds and in requests of the floor, with the
/// range of the latter. Returns that multiple.
fn report(name: &str, goal: &str, mut measure: impl FnMut() -> (f64, String)) -> f64 {
    let mut rounds: Vec<_> = (0..ROUNDS)
        .map(|_| {
            let floor = floor_request();
            let (seconds, note) = measure();
            (seconds / floor, seconds, note)
        })
        .collect();
    rounds.sort_by(|(left, ..), (right, ..)| left.total_cmp(right));
    let least = rounds[0].0;
    let most = rounds[ROUNDS - 1].0;
    let (multiple, seconds, note) = &rounds[ROUNDS / 2];
    let range = format!("{least:.1} to {most:.1}");
    println!("{name:<32} {:>12.2} {multiple:>10.1} {range:>22} {goal:>5}  {note}", seconds * 1e6);
    *multiple
}

fn requests() {
    let off = hms_trial::parse_stack(include_str!("../../../../experiments/stacks/off.toml"))
        .expect("the built-in stack is valid");
    for (name, goal, stack) in [
        ("a request, stack off", "3", off),
        ("a request, default stack", "4", Configuration::default()),
    ] {
        let trial = two_tiers(9, 1_000, 305, &stack);
        report(name, goal, || {
            let (seconds, outcome) = run(&trial);
            let latency = outcome.recorder.loads[0].succeeded.mean() / 1e6;
            let note = format!("mean latency {latency:.2} ms, hash {}", outcome.hash);
            (seconds / 305e3, note)
        });
    }
}

fn idle() {
    let [few, many] = [(20, "60"), (1_000, "")].map(|(nodes, goal)| {
        let trial = two_tiers(nodes, 10, IDLE_SECONDS, &Configuration::default());
        let node_seconds = f64::from(nodes * IDLE_SECONDS);
        report(&format!("a second of one of {nodes} nodes"), goal, || {
            let (seconds, outcome) = run(&trial);
            let events = outcome.events as f64 / node_seconds;
            (seconds / node_seconds, format!("{events:.0} events, hash {}", outcome.hash))
        })
    });
    println!("{:<45} {:>10.2} {:>28}", "1,000 nodes, relative to 20", many / few, "1.2");
}

/// The same goals for the models of [`bare`].
fn bare_models() {
    report("bare: a request", "3", || {
        let (seconds, events) = timed(|| bare::requests(FLOOR_REQUESTS));
        (seconds / f64::from(FLOOR_REQUESTS), format!("{events} events"))
    });
    let [few, many] = [(20, "60"), (1_000, "")].map(|(nodes, goal)| {
        report(&format!("bare: one of {nodes} nodes"), goal, || {
            let (seconds, events) = timed(|| bare::heartbeats(nodes, IDLE_SECONDS));
            (seconds / f64::from(nodes * IDLE_SECONDS), format!("{events} events"))
        })
    });
    println!("{:<45} {:>10.2} {:>28}", "bare: 1,000 nodes, relative to 20", many / few, "1.2");
}

fn trials(wants: &dyn Fn(&str) -> bool) {
    for (name, text) in TRIALS.into_iter().filter(|(name, _)| wants("trials") || wants(name)) {
        let trial = trial(text, &Configuration::default());
        report(&format!("a trial of {name}"), "", || {
            let (seconds, outcome) = run(&trial);
            (seconds, format!("{} events, hash {}", outcome.events, outcome.hash))
        });
    }
}

/// Runs a trial and nothing else for some seconds, for `parts.py` to sample.
fn repeat(text: &str) {
    let trial = trial(text, &Configuration::default());
    let mut seconds = 0.0;
    while seconds < 8.0 {
        seconds += run(&trial).0;
    }
}

fn large_cluster(mode: HealthMode) {
    let mut stack = Configuration::default();
    stack.health.mode = mode;
    let (seconds, outcome) = run(&two_tiers(10_000, 10, 60, &stack));
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let peak = peak.map_or("not reported by this system", str::trim);
    println!("{}: {seconds:.0} CPU s, {} events, peak memory {peak}", mode.name(), outcome.events);
}

/// CPU seconds and mean latency of a request in SimPy; `None` without it.
fn simpy_request() -> Option<(f64, f64)> {
    let python = std::env::var_os("HMS_PYTHON").unwrap_or_else(|| "python3".into());
    let arguments = ["-c", include_str!("floor.py"), &SIMPY_REQUESTS.to_string()];
    let printed = String::from_utf8(Command::new(python).args(arguments).output().ok()?.stdout);
    let printed = printed.ok()?;
    let (seconds, latency) = printed.trim().split_once(' ')?;
    Some((seconds.parse().ok()?, latency.parse().ok()?))
}

fn simpy() {
    if simpy_request().is_none() {
        return println!("a request in SimPy: not measured; `pip install simpy`");
    }
    report("a request in SimPy", "", || {
        let (seconds, latency) = simpy_request().expect("SimPy has run before");
        (seconds, format!("mean latency {:.2} ms", latency * 1e3))
    });
}

fn main() {
    let wanted: Vec<_> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    for mode in [HealthMode::Heartbeat, HealthMode::Swim] {
        if wanted.contains(&format!("10000-{}", mode.name())) {
            return large_cluster(mode);
        }
    }
    let wants = |part: &str| wanted.is_empty() || wanted.iter().any(|wanted| wanted == part);
    if wanted.first().is_some_and(|first| first == "profile") {
        return TRIALS.iter().filter(|(name, _)| wants(name)).for_each(|(_, text)| repeat(text));
    }
    println!("{:<32} {:>12} {:>10} {:>22} {:>5}", "", "CPU µs", "× floor", "range", "goal");
    report("a request in the floor", "", || {
        let (seconds, latency) = timed(|| floor::run(FLOOR_REQUESTS));
        (seconds / f64::from(FLOOR_REQUESTS), format!("mean latency {:.2} ms", latency * 1e3))
    });
    if wants("requests") {
        requests();
    }
    if wants("idle") {
        idle();
    }
    if wants("bare") {
        bare_models();
    }
    trials(&wants);
    if wants("simpy") {
        simpy();
    }
    if wants("periodic") {
        periodic::print();
    }
}
