//! Parameters of the checks, and the thresholds that follow from them.

use hms_machine::Duration;

use crate::health::Threshold;
use crate::tunables::{Conflict, hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of the health checks.
    ///
    /// With the defaults, which read every 200 ms, these are detected within a second in 99 of 100
    /// cases: a hang (the third unanswered probe), 30 % of errors under 100 requests a second, a
    /// processor at 30 % of its speed, a disk ten times slower, and a leak that would use all
    /// memory up within a minute.
    pub struct CheckConfiguration("checks") {
        enabled: bool = switch(true),
            "Runs health checks on local replicas, called replicas and the node itself; off: only \
             ended processes and missing heartbeats are noticed.";
        every: Duration = duration(ms(10), hours(1), ms(200)),
            "Time between two readings of a check. Shorter: faster detection, more CPU time.";
        jitter: f64 = real(0.0, 0.5, 0.1),
            "Each time between two readings is lengthened or shortened at random by up to this \
             share, so that checks do not all run at once.";
        work_probe_every: Duration = duration(ms(10), hours(1), ms(200)),
            "Time between two work probes (synthetic requests) of a replica, which find gray \
             failures without traffic. Shorter: faster detection, more load.";
        probe_when_full: bool = switch(false),
            "Sends work probes even while all workers of a replica are taken. On: a replica that \
             waits for a slow dependency is taken for broken, and is restarted.";
        bad_in_a_row: u32 = integer(1, 20, 3),
            "Number of bad readings in a row that make a subject degraded or failed. Fewer: \
             faster detection, more false alarms; with 1 a single reading decides.";
        good_in_a_row: u32 = integer(1, 100, 3),
            "Number of good readings in a row that make a subject healthy again. More: later, \
             fewer changes to and fro.";
        hold: Duration = duration(ms(1), hours(1), secs(1)),
            "Shortest time for which a subject stays degraded or failed. Longer: fewer changes to \
             and fro, recoveries are noticed later.";
        latency_ratio: f64 = real(1.1, 100.0, 5.0),
            "Requests are slow if they take this many times as long as usual. Lower: finds \
             smaller slowdowns, more false alarms.";
        latency_max: Duration = duration(ms(1), mins(10), mins(10)),
            "Requests are slow if they take this long, even if that is usual. Set it if there is \
             a limit for all services; otherwise `latency_ratio` decides.";
        error_ratio: f64 = real(0.001, 1.0, 0.1),
            "Share of failing requests from which a replica is degraded, or failed if its \
             liveness probes still get a response. The lower confidence limit of the share counts.";
        error_window: Duration = duration(ms(100), hours(1), secs(1)),
            "Time over which the share of failing requests is measured. Longer: fewer false \
             alarms, later detection.";
        error_volume: u32 = integer(1, 10_000, 5),
            "Smallest number of requests in the window from which a share is taken.";
        queue_share: f64 = real(0.05, 1.0, 0.8),
            "A queue is overloaded when this share of it is in use.";
        exhaustion_share: f64 = real(0.1, 1.0, 0.9),
            "Memory, handles and disk space are nearly used up from this share on.";
        disk_ratio: f64 = real(1.1, 100.0, 4.0),
            "Disk operations are slow if they take this many times as long as usual. Lower: finds \
             smaller slowdowns; healthy disks have slow operations now and then, which give false \
             alarms.";
        disk_stall: Duration = duration(ms(10), mins(10), ms(300)),
            "A disk has failed if an operation takes this long, even if that is usual.";
        processor_ratio: f64 = real(1.1, 100.0, 2.0),
            "The processor is slow if a self-test takes this many times its known duration.";
        clock_offset: Duration = duration(ms(1), hours(1), ms(100)),
            "A wall clock is off if it differs this much from the median clock of its zone, \
             network delay included.";
        peer_ratio: f64 = real(1.1, 100.0, 2.0),
            "A replica is slow if its median latency is this many times that of the other \
             replicas. In the data of PERSEUS, healthy drives stay below 1.6 and fail-slow ones \
             reach 5.";
        peer_samples: u32 = integer(1, 1_000, 32),
            "Number of calls from which the median latency of a replica is taken. More: fewer \
             false alarms, later detection.";
        peers_min: u32 = integer(1, 100, 2),
            "Smallest number of other replicas or clocks to compare with. With 1, a difference \
             does not show which of the two is at fault.";
    }
}

/// A value this far below the level to enter (as a share of it) is good again: room for hysteresis.
const LEAVE_SHARE: f64 = 0.9;

impl CheckConfiguration {
    /// Rules that concern more than one parameter.
    pub fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.error_window < self.every {
            conflicts.push(Conflict {
                names: ["checks.error_window", "checks.every"],
                message: format!(
                    "checks.error_window ({}) must be at least checks.every ({}), or counts are \
                     forgotten before the next ones come",
                    self.error_window, self.every
                ),
            });
        }
        conflicts
    }

    /// A share of something that should stay low.
    pub(super) fn share(&self, enter: f64) -> Threshold {
        self.counted(Threshold::above(enter, LEAVE_SHARE * enter))
    }

    /// A ratio to what is normal, which is 1: left halfway back.
    pub(super) fn ratio(&self, enter: f64) -> Threshold {
        self.counted(Threshold::above(enter, 1.0 + (enter - 1.0) / 2.0))
    }

    /// Failed (1) or not (0).
    pub(super) fn failures(&self) -> Threshold {
        self.counted(Threshold::above(1.0, 1.0))
    }

    /// A threshold over a statistic of several readings, which no single bad sample decides any
    /// more: two in a row are enough.
    pub(super) fn smoothed(&self, threshold: Threshold) -> Threshold {
        threshold.in_a_row(self.bad_in_a_row.min(2), self.good_in_a_row)
    }

    fn counted(&self, threshold: Threshold) -> Threshold {
        threshold.in_a_row(self.bad_in_a_row, self.good_in_a_row).held(self.hold)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_below_the_period_is_a_conflict() {
        let mut configuration = CheckConfiguration::default();
        assert_eq!(configuration.conflicts(), []);
        configuration.error_window = configuration.every / 2;
        assert_eq!(configuration.conflicts()[0].names, ["checks.error_window", "checks.every"]);
    }
}
