//! How time and memory per node grow with the number of nodes.
//!
//! `cargo bench -p hms-trial --bench world` prints a table; `-- heartbeat` and `-- swim` print a
//! part of it. Counts and bytes are exact. Times are CPU times, the least of several runs.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cpu_time::ThreadTime;
use hms_machine::{Duration, Instant, Seed};
use hms_sim::kernel::Limits;
use hms_stack::Configuration;
use hms_stack::health::HealthMode;
use hms_trial::Trial;

/// Counts the bytes that are held.
struct Counting;

static HELD: AtomicU64 = AtomicU64::new(0);
/// The most that were held since this was reset.
static PEAK: AtomicU64 = AtomicU64::new(0);

#[expect(
    unsafe_code,
    reason = "a global allocator is unsafe by its trait; this one hands everything on to the system's"
)]
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        let held = HELD.fetch_add(layout.size() as u64, Ordering::Relaxed) + layout.size() as u64;
        PEAK.fetch_max(held, Ordering::Relaxed);
        unsafe { System.alloc(layout) }
    }
    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        HELD.fetch_sub(layout.size() as u64, Ordering::Relaxed);
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

const RUNS: usize = 3;

fn scenario(text: &str) -> Arc<hms_scenario::model::Scenario> {
    let document = hms_scenario::parse(text, &|name| Err(format!("no file {name} in a bench")));
    Arc::new(
        document
            .unwrap_or_else(|problems| panic!("{}", problems[0].render("bench", text)))
            .scenario,
    )
}

fn trial(text: &str) -> Trial {
    Trial::new(scenario(text), Configuration::default(), Seed(7))
}

fn nodes(count: u32, seconds: u64) -> String {
    format!(
        "version = 1\n[run]\nduration = \"{seconds}s\"\n[cluster]\nzones = 3\nnodes = {count}\n\
         [[service]]\nname = \"api\"\nreplicas = {count}\nwork = \"1ms\"\nstartup = \"100ms\"\n\
         [[load]]\nservice = \"api\"\narrivals = {count}\ntimeout = \"500ms\"\n"
    )
}

/// When all nodes know each other, and the cluster is at rest.
const RESTED: u64 = 20;
/// Seconds of rest that are measured.
const MEASURED: u64 = 10;

/// Ever more nodes of which each serves one request a second: the start, in which all nodes learn
/// of each other, and what a node costs after it.
fn growth(mode: HealthMode) {
    println!(
        "\nnodes that watch each other by {}: the first {RESTED} s, then {MEASURED} s at rest",
        mode.name()
    );
    for (count, runs) in [(10, RUNS), (100, RUNS), (1_000, 1)] {
        let mut trial = trial(&nodes(count, RESTED + MEASURED));
        trial.stack.health.mode = mode;
        let mut started = f64::INFINITY;
        let mut rested = f64::INFINITY;
        let mut first = 0;
        let mut then = 0;
        let mut held = 0;
        let mut peak = 0;
        for _ in 0..runs {
            let before = HELD.load(Ordering::Relaxed);
            PEAK.store(before, Ordering::Relaxed);
            let start = ThreadTime::now();
            let mut simulation = trial.simulation();
            simulation
                .run(&Limits::until(Instant::ZERO + Duration::from_secs(RESTED)))
                .expect("the run goes on");
            let middle = start.elapsed().as_secs_f64();
            first = simulation.events();
            simulation.run(&trial.limits()).expect("the run ends by itself");
            (started, rested) =
                (started.min(middle), rested.min(start.elapsed().as_secs_f64() - middle));
            then = simulation.events() - first;
            held = HELD.load(Ordering::Relaxed) - before;
            peak = PEAK.load(Ordering::Relaxed) - before;
        }
        let nodes = f64::from(count);
        let seconds = MEASURED as f64;
        println!(
            "{count:>6} nodes: start {first:>9} events, {:>7.0} ns each; at rest {:>5.0} events \
             and {:>6.1} us per node and second, {:>5.0} ns per event; {:>7.0} bytes per node, \
             {:>7.0} at most",
            started / first as f64 * 1e9,
            then as f64 / nodes / seconds,
            rested / nodes / seconds * 1e6,
            rested / then as f64 * 1e9,
            held as f64 / nodes,
            peak as f64 / nodes,
        );
    }
}

fn main() {
    let wanted: Vec<String> =
        std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let wants = |part: &str| wanted.is_empty() || wanted.iter().any(|wanted| wanted == part);
    for mode in [HealthMode::Heartbeat, HealthMode::Swim] {
        if wants(mode.name()) {
            growth(mode);
        }
    }
}
