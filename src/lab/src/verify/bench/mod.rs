//! Quality and cost of the genetic engine: measurements that need a clock, which the engine itself
//! does not have.
//!
//! [`optimizers`] solves problems with known optima, for comparison with other libraries.
//! [`engine`] measures the engine's own time, how well it keeps threads busy and how much memory it
//! uses.

mod engine;

pub use engine::{Figure, engine};

use std::time::Instant;

use hms_evolve::testing::bench::{self, Row};

/// The table of quality and speed over this many seeds (at least 1); `begin` is called with the
/// name of each problem before it is searched.
pub fn optimizers(seeds: u64, begin: &mut dyn FnMut(&str)) -> Vec<Row> {
    let start = Instant::now();
    bench::table(seeds, &mut || cpu_seconds(start), begin)
}

/// CPU seconds of this thread if the system reports them (Linux); elsewhere wall seconds, which are
/// too long on a busy machine.
fn cpu_seconds(start: Instant) -> f64 {
    let told = std::fs::read_to_string("/proc/thread-self/schedstat").ok();
    let nanos =
        told.and_then(|text| text.split(' ').next().and_then(|first| first.parse::<f64>().ok()));
    nanos.map_or_else(|| start.elapsed().as_secs_f64(), |nanos| nanos * 1e-9)
}
