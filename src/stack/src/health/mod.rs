//! Health monitoring: failure detection, health checks, anomalies and alerts.

mod aggregation;
pub mod alerts;
pub mod anomaly;
pub mod checks;
pub mod detector;
mod heartbeats;
pub mod links;
pub(crate) mod monitor;
mod prediction;
pub(crate) mod sequential_test;
pub mod swim;
mod threshold;
pub(crate) mod watch;

pub use aggregation::{AggregationConfiguration, LevelChange, Rollup};
pub use detector::{Detector, Heartbeat, SuspicionChange};
pub use heartbeats::Heartbeats;
pub use prediction::{Exhaustion, PredictionConfiguration, Predictor, Trend};
pub use threshold::{Gate, Grade, Grader, Side, Threshold};

use hms_machine::Duration;

use crate::tunables::{Conflict, choices, hours, mins, ms, parameters};

choices! {
    /// How nodes learn of each other's failures.
    pub enum HealthMode {
        /// Each node sends heartbeats to a few monitors and to the ingress nodes; only the monitors
        /// know the result.
        Heartbeat = "heartbeat",
        /// Nodes probe each other at random and spread what they find by gossip: the parameters of
        /// `swim`.
        Swim = "swim",
    }
}

choices! {
    /// How long a silence may last; see [`detector`].
    pub enum DetectorKind {
        /// A fixed time.
        Timeout = "timeout",
        /// Phi accrual with normally distributed intervals (Hayashibara 2004, Akka, Pekko).
        PhiNormal = "phi_normal",
        /// Phi accrual with exponentially distributed intervals (Cassandra).
        PhiExponential = "phi_exponential",
        /// NFD-E of Chen, Toueg and Aguilera 2002: expected arrival plus a margin.
        Chen = "chen",
        /// NFD-S of Chen, Toueg and Aguilera 2002: needs synchronised clocks.
        ChenS = "chen_s",
    }
}

parameters! {
    /// Parameters of heartbeats and the failure detector.
    pub struct HealthConfiguration("health") {
        enabled: bool = switch(true),
            "Sends heartbeats and suspects nodes that are silent; off: calls also go to replicas \
             on failed nodes.";
        mode: HealthMode = choice(HealthMode::NAMES, HealthMode::Heartbeat.name()),
            "How failed nodes are detected: `heartbeat` (with the parameters below) or `swim` \
             (with those of the component `swim`).";
        heartbeat: Duration = duration(ms(10), hours(1), ms(100)),
            "Time between two heartbeats of a node. Shorter: faster detection, more messages and \
             CPU time.";
        detector: DetectorKind = choice(DetectorKind::NAMES, DetectorKind::PhiNormal.name()),
            "How long a silence may last: `timeout`, `phi_normal`, `phi_exponential`, `chen` or \
             `chen_s`.";
        timeout: Duration = duration(ms(20), hours(24), ms(500)),
            "`timeout`: a node is suspected after this time without a heartbeat. Shorter: faster \
             detection, more false suspicions.";
        threshold: f64 = real(0.1, 100.0, 8.0),
            "`phi_normal`, `phi_exponential`: value of phi at which a node is suspected; 8 is one \
             false suspicion in 10^8 silences, if the model holds. Lower: faster detection, more \
             false suspicions.";
        window: u32 = integer(1, 10_000, 200),
            "Phi detectors and `chen`: number of heartbeats from which the usual intervals of a \
             node are learned, 8 bytes each. More: fewer false suspicions, slower to adapt.";
        min_std: Duration = duration(ms(0), hours(1), ms(20)),
            "`phi_normal`: smallest standard deviation, for nodes with very regular heartbeats. \
             Longer: slower detection, fewer false suspicions.";
        pause: Duration = duration(ms(0), hours(1), ms(500)),
            "Phi detectors: additional silence that is accepted, for example for garbage \
             collection. Longer: slower detection, fewer false suspicions.";
        first: Duration = duration(ms(1), hours(1), ms(100)),
            "Phi detectors: assumed interval of heartbeats before any was measured; a quarter of \
             it is the assumed standard deviation.";
        interval_max: Duration = duration(ms(1), hours(24), hours(24)),
            "Phi detectors: longer intervals are not learned (Cassandra: 2 s), so that a bad link \
             does not make the detector slower. Shorter: detection stays fast, nodes with slow \
             heartbeats are never learned.";
        chen_alpha: Duration = duration(ms(1), hours(1), ms(600)),
            "`chen`: a node is suspected when a heartbeat is this late. Longer: slower detection, \
             fewer false suspicions.";
        chen_delta: Duration = duration(ms(1), hours(1), ms(600)),
            "`chen_s`: a node is suspected when a heartbeat has not arrived this long after it \
             was due to be sent. Longer: slower detection, fewer false suspicions.";
        monitors: u32 = integer(1, 256, 16),
            "Number of nodes that monitor each node: the next ones on a ring. Ingress nodes \
             monitor all nodes. More: more callers know of a failure, more messages.";
        announce_crashes: bool = switch(true),
            "With heartbeats, a host tells its monitors at once when a process crashes, and which \
             request probably caused it; off: callers use that replica until the next heartbeat.";
        pause_guard: bool = switch(true),
            "A node that was paused itself waits for new heartbeats before it suspects others; \
             off: after a pause it suspects all of them.";
        pause_lateness: Duration = duration(ms(1), mins(10), ms(20)),
            "A node takes itself for paused if it wakes this much later than planned. Shorter: \
             more waits for new heartbeats, slower detection under load.";
        pause_grace: u32 = integer(1, 100, 3),
            "Number of heartbeat periods that a node waits after a pause of its own. More: fewer \
             false suspicions, later detection of nodes that crashed during the pause.";
    }
}

impl HealthConfiguration {
    /// Rules that concern more than one parameter.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.timeout <= self.heartbeat {
            conflicts.push(Conflict {
                names: ["health.timeout", "health.heartbeat"],
                message: format!(
                    "health.timeout ({}) must be longer than health.heartbeat ({}), or every peer \
                     is suspected between two heartbeats",
                    self.timeout, self.heartbeat
                ),
            });
        }
        let phi = matches!(self.detector, DetectorKind::PhiNormal | DetectorKind::PhiExponential);
        if phi && self.first.saturating_add(self.pause) < self.heartbeat {
            conflicts.push(Conflict {
                names: ["health.first", "health.heartbeat"],
                message: format!(
                    "health.first ({}) and health.pause ({}) together must not be shorter than \
                     health.heartbeat ({}), or every peer is suspected before its second \
                     heartbeat",
                    self.first, self.pause, self.heartbeat
                ),
            });
        }
        if phi && self.interval_max < self.heartbeat {
            conflicts.push(Conflict {
                names: ["health.interval_max", "health.heartbeat"],
                message: format!(
                    "health.interval_max ({}) must not be shorter than health.heartbeat ({}), or \
                     nothing is ever learnt",
                    self.interval_max, self.heartbeat
                ),
            });
        }
        conflicts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_first_guess_that_does_not_fit_the_heartbeat_is_a_conflict_of_the_phi_detectors() {
        let slow = HealthConfiguration {
            heartbeat: mins(5),
            timeout: mins(16),
            ..HealthConfiguration::default()
        };
        assert_eq!(
            slow.conflicts().iter().map(|conflict| conflict.names[0]).collect::<Vec<_>>(),
            ["health.first"]
        );
        assert_eq!(HealthConfiguration { first: mins(5), ..slow }.conflicts(), []);
        assert_eq!(HealthConfiguration { detector: DetectorKind::Timeout, ..slow }.conflicts(), []);
    }
}
