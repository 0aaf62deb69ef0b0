//! Clocks, CPU time and memory, as the operating system reports them.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;

use hms_machine::{Bytes, Duration, Instant};
use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};

/// Time since the start of the run. All its processes read the same monotonic clock.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct RunClock(Duration);

impl RunClock {
    pub(crate) fn start() -> RunClock {
        RunClock(read(ClockId::Monotonic))
    }

    pub(crate) fn now(self) -> Instant {
        Instant::ZERO + read(ClockId::Monotonic).saturating_sub(self.0)
    }

    /// The time that is left until `at`.
    pub(crate) fn until(self, at: Instant) -> std::time::Duration {
        real(at.saturating_since(self.now()))
    }
}

fn read(clock: ClockId) -> Duration {
    let time = clock_gettime(clock);
    Duration::from_secs(time.tv_sec as u64) + Duration::from_nanos(time.tv_nsec as u64)
}

/// The same duration in the type of the standard library.
pub(crate) fn real(duration: Duration) -> std::time::Duration {
    std::time::Duration::from_nanos(duration.as_nanos())
}

/// CPU time of all threads of this process, in the program and in the kernel.
pub(crate) fn process_cpu() -> Duration {
    read(ClockId::ProcessCPUTime)
}

/// The same of this thread.
pub(crate) fn thread_cpu() -> Duration {
    read(ClockId::ThreadCPUTime)
}

/// Uses this much CPU time, however long that takes.
pub(crate) fn compute(cpu: Duration) {
    let until = thread_cpu().saturating_add(cpu);
    while thread_cpu() < until {}
}

/// A size in a file of `/proc` with lines like `MemAvailable:  1024 kB`.
pub(crate) fn size_in(path: &str, key: &str) -> Option<Bytes> {
    // Such files state no length; without room they are read in many small pieces.
    let mut text = String::with_capacity(4096);
    io::Read::read_to_string(&mut File::open(path).ok()?, &mut text).ok()?;
    Some(Bytes::from_kib(text.split_once(key)?.1.split_whitespace().next()?.parse().ok()?))
}

/// Resident memory that a process does not share; zero if it has ended.
pub(crate) fn memory_of(process: u32) -> Bytes {
    size_in(&format!("/proc/{process}/status"), "RssAnon:").unwrap_or_default()
}

/// Open files and sockets of a process.
pub(crate) fn handles_of(process: u32) -> u32 {
    let folder = format!("/proc/{process}/fd");
    // Since Linux 6.2 the size of the folder is their number, which is cheaper than a listing.
    match fs::metadata(&folder).map_or(0, |found| found.len()) {
        0 => fs::read_dir(&folder).map_or(0, |entries| entries.count() as u32),
        count => count as u32,
    }
}

/// The whole content of a file whose position other processes share.
pub(crate) fn content(file: &File) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; file.metadata()?.len() as usize];
    file.read_exact_at(&mut bytes, 0)?;
    Ok(bytes)
}
