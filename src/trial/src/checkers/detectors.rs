//! Compares what nodes believed about hosts with ground truth, pair by pair (observer, peer).
//!
//! The metrics are those of Chen, Toueg, Aguilera, "On the Quality of Service of Failure
//! Detectors", IEEE Transactions on Computers 51(5), 2002, section 2.2: *detection time* T_D, from
//! the failure until the observer suspects; *mistake duration* T_M, from a suspicion of a peer that
//! works until it is corrected; *mistake recurrence time* T_MR, between the beginnings of two
//! mistakes; *query accuracy* P_A, the probability that the observer is right about a peer that
//! works, asked at any time.
//!
//! A suspicion is a mistake where the trace does not mark it as justified (the peer down, paused or
//! cut off). A mistake ends when the observer trusts again, when the peer goes down or is paused
//! (it is right then), when the observer crashes, or with the run. T_MR and P_A count only the
//! pairs of a host and one of its [monitors](Monitors). Everything but T_D is measured from the end
//! of the warm-up on, and a mistake that stands then counts as if it began then.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::statistics::{mean, quantile, ratio};
use hms_machine::{Duration, Instant, NodeId, Record};
use hms_scenario::model::{Cluster, Scenario};
use hms_sim::world::{TraceKind, TraceRow};
use hms_stack::health::{HealthConfiguration, HealthMode};

use crate::incidents::is_late;
use crate::timeline::Timeline;

/// Quality of failure detection.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Detectors {
    /// Times that a host went down.
    pub failures: usize,
    /// Of those, the ones that no node suspected while the host was down.
    pub missed: usize,
    /// Median T_D over pairs in which the observer suspected while the host was down, s.
    pub detection_p50: Option<f64>,
    /// 99th percentile of T_D, s.
    pub detection_p99: Option<f64>,
    /// Longest T_D, s.
    pub detection_max: Option<f64>,
    /// Mean T_D of the first observer, s. A host that nobody suspected counts for as long as it was
    /// down. Failures in the warm-up and in the last moments of the run are left out.
    pub suspicion_mean: Option<f64>,
    /// The share of those hosts that nobody suspected.
    pub suspicion_censored: Option<f64>,
    /// The time in which a host and its monitor both work, over all pairs, s.
    pub monitored_time: f64,
    /// Suspicions.
    pub suspicions: usize,
    /// Of those, mistakes.
    pub mistakes: usize,
    /// Mean T_M, s; `None` without mistakes.
    pub mistake_duration: Option<f64>,
    /// Mean T_MR of a pair, s: time in which both work / mistakes; `None` without mistakes.
    pub mistake_recurrence: Option<f64>,
    /// P_A: share of the time in which both work and the observer makes no mistake.
    pub query_accuracy: Option<f64>,
    /// Mistakes per node and hour.
    pub per_node_hour: Option<f64>,
    /// Mistakes / suspicions.
    pub per_detection: Option<f64>,
}

/// Who monitors a host: the next hosts of a ring, and every ingress node.
#[derive(Clone, Copy, Default)]
pub(crate) struct Monitors {
    hosts: usize,
    /// The number of hosts that monitor each host.
    next: usize,
    ingress_nodes: usize,
    /// Whether there is no failure detector at all.
    are_off: bool,
}

impl Monitors {
    pub(crate) fn of(scenario: &Scenario, health: &HealthConfiguration) -> Self {
        let hosts = scenario.cluster.hosts.len();
        let others = hosts.saturating_sub(1);
        let next = match health.mode {
            HealthMode::Heartbeat => others.min(health.monitors as usize),
            HealthMode::Swim => others,
        };
        Monitors { hosts, next, ingress_nodes: scenario.loads.len(), are_off: !health.enabled }
    }

    fn include(self, observer: NodeId, host: NodeId) -> bool {
        observer.index() >= self.hosts
            || (observer.index() + self.hosts).saturating_sub(host.index()) % self.hosts
                <= self.next
    }

    /// The pairs that a host forms with the other hosts that are `working` and with the ingress
    /// nodes, as their monitor or monitored by them.
    fn pairs_of(self, host: usize, working: &SortedSet<usize>) -> usize {
        if self.next + 1 == self.hosts {
            return 2 * working.len() + self.ingress_nodes;
        }

        let neighbours = (1..=self.next).flat_map(|step| [host + step, host + self.hosts - step]);
        neighbours.filter(|other| working.contains(&(other % self.hosts))).count()
            + self.ingress_nodes
    }
}

/// Reads the figures off a trace.
pub(crate) fn check(
    cluster: &Cluster,
    trace: &[TraceRow],
    timeline: &Timeline,
    monitors: Monitors,
    warmup: Instant,
) -> Detectors {
    let mut reader = Reader { warmup, monitors, ..Reader::default() };
    for row in trace {
        reader.read(row, cluster);
    }
    reader.correct(|_, _| true, timeline.end);

    let hosts = timeline.works.len() as f64;
    let pair_seconds = pair_seconds(timeline, monitors, warmup);
    let count = reader.count as f64;
    let node_hours = hosts * timeline.end.saturating_since(warmup).as_secs_f64() / 3600.0;
    let mut times = reader.detections;
    let to_suspect = times_to_suspect(cluster, trace, warmup, timeline.end);
    Detectors {
        failures: reader.failures,
        missed: reader.failures - reader.detected,
        detection_p50: quantile(&mut times, 0.5),
        detection_p99: quantile(&mut times, 0.99),
        detection_max: quantile(&mut times, 1.0),
        suspicion_mean: mean(to_suspect.iter().map(|(time, _)| Some(time.as_secs_f64()))),
        suspicion_censored: mean(
            to_suspect.iter().map(|(_, is_censored)| Some(f64::from(*is_censored))),
        ),
        monitored_time: if monitors.are_off { 0.0 } else { pair_seconds },
        suspicions: reader.suspicions,
        mistakes: reader.count,
        mistake_duration: ratio(reader.mistaken, count),
        mistake_recurrence: ratio(pair_seconds, reader.count_of_monitors as f64),
        query_accuracy: ratio(pair_seconds - reader.mistaken_of_monitors, pair_seconds),
        per_node_hour: ratio(count, node_hours),
        per_detection: ratio(count, reader.suspicions as f64),
    }
}

/// The times of [`Detectors::suspicion_mean`], each with whether it is censored.
fn times_to_suspect(
    cluster: &Cluster,
    trace: &[TraceRow],
    warmup: Instant,
    end: Instant,
) -> Vec<(Duration, bool)> {
    let mut suspicions: SortedSet<(NodeId, NodeId)> = SortedSet::new();
    let mut unsuspected: SortedMap<NodeId, Instant> = SortedMap::new();
    let mut times = Vec::new();
    for row in trace {
        let settled = match row.kind {
            TraceKind::NodeDown(host) => {
                suspicions.retain(|(observer, _)| *observer != host);
                let has_left = cluster.absences(host).iter().any(|absent| absent.contains(&row.at));
                if !has_left && row.at >= warmup && !is_late(row.at, end - Instant::ZERO) {
                    unsuspected.entry(host).or_insert(row.at);
                }
                suspicions.iter().any(|(_, peer)| *peer == host).then_some(host)
            }
            TraceKind::NodeUp(host) => Some(host),
            TraceKind::Stack { node, record: Record::Suspected(peer), .. } => {
                suspicions.insert((node, peer));
                Some(peer)
            }
            TraceKind::Stack { node, record: Record::Trusted(peer), .. } => {
                suspicions.remove(&(node, peer));
                None
            }
            _ => None,
        };
        if let Some(since) = settled.and_then(|host| unsuspected.remove(&host)) {
            times.push((row.at - since, matches!(row.kind, TraceKind::NodeUp(_))));
        }
    }
    times.extend(unsuspected.into_values().map(|since| (end.saturating_since(since), true)));
    times
}

#[derive(Default)]
struct Reader {
    warmup: Instant,
    monitors: Monitors,
    /// Hosts that are down, since when, and whether any node has suspected them.
    down: SortedMap<NodeId, (Instant, bool)>,
    failures: usize,
    detected: usize,
    detections: Vec<f64>,
    suspicions: usize,
    count: usize,
    /// Mistakes that are not corrected, by observer and peer.
    mistakes: SortedMap<(NodeId, NodeId), Instant>,
    mistaken: f64,
    /// The parts of `count` and `mistaken` that are about a host which the observer monitors. It
    /// suspects others only while it stands in for their monitors.
    count_of_monitors: usize,
    mistaken_of_monitors: f64,
}

impl Reader {
    fn read(&mut self, row: &TraceRow, cluster: &Cluster) {
        match row.kind {
            TraceKind::NodeDown(node) => {
                if !cluster.absences(node).iter().any(|absent| absent.contains(&row.at)) {
                    self.failures += 1;
                    self.down.insert(node, (row.at, false));
                }
                self.correct(|observer, peer| observer == node || peer == node, row.at);
            }
            TraceKind::NodeUp(node) => {
                self.down.remove(&node);
            }
            TraceKind::NodePaused(node) => self.correct(|_, peer| peer == node, row.at),
            TraceKind::Stack { node, record: Record::Suspected(peer), justified } => {
                self.suspect(node, peer, justified, row.at)
            }
            TraceKind::Stack { node, record: Record::Trusted(trusted), .. } => {
                self.correct(|observer, peer| (observer, peer) == (node, trusted), row.at);
            }
            _ => {}
        }
    }

    fn suspect(&mut self, observer: NodeId, peer: NodeId, justified: bool, at: Instant) {
        if let Some((since, suspected)) = self.down.get_mut(&peer) {
            self.detected += usize::from(!*suspected);
            *suspected = true;
            self.detections.push((at - *since).as_secs_f64());
        }
        if justified {
            self.suspicions += usize::from(at >= self.warmup);
        } else {
            self.correct(|one, other| (one, other) == (observer, peer), at);
            self.mistakes.insert((observer, peer), at);
        }
    }

    /// Counts the mistakes that end, unless that is within the warm-up.
    fn correct(&mut self, ends: impl Fn(NodeId, NodeId) -> bool, at: Instant) {
        self.mistakes.retain(|(observer, peer), since| {
            let over = ends(*observer, *peer);
            if over && at >= self.warmup {
                let seconds = at.saturating_since(self.warmup.max(*since)).as_secs_f64();
                self.suspicions += 1;
                self.count += 1;
                self.mistaken += seconds;
                if self.monitors.include(*observer, *peer) {
                    self.count_of_monitors += 1;
                    self.mistaken_of_monitors += seconds;
                }
            }
            !over
        });
    }
}

/// Time in which a host and its monitor both work, summed over all pairs. Ingress nodes never fail.
fn pair_seconds(timeline: &Timeline, monitors: Monitors, warmup: Instant) -> f64 {
    // At each of these instants, a host begins or ceases to work.
    let mut changes: Vec<(Instant, usize)> = Vec::new();
    for (host, stretches) in timeline.works.iter().enumerate() {
        for stretch in stretches {
            changes.push((stretch.from.max(warmup), host));
            changes.push((stretch.until.max(warmup), host));
        }
    }
    changes.shared_sort_by_key(|(at, _)| *at);

    let mut working = SortedSet::new();
    let mut pairs = 0;
    let mut since = warmup;
    let mut sum = 0.0;
    for (at, host) in changes {
        sum += at.saturating_since(since).as_secs_f64() * pairs as f64;
        since = at;

        if working.remove(&host) {
            pairs -= monitors.pairs_of(host, &working);
        } else {
            pairs += monitors.pairs_of(host, &working);
            working.insert(host);
        }
    }
    sum
}

#[cfg(test)]
mod tests {
    use hms_sim::world::Harm;

    use super::*;
    use crate::fixture::{made, row, secs, suspected, trusted};

    fn found(trace: Vec<TraceRow>) -> Detectors {
        found_by(3, trace)
    }

    fn found_by(next: usize, trace: Vec<TraceRow>) -> Detectors {
        let made = made("", trace, &Harm::default());
        let monitors = Monitors { hosts: 4, next, ingress_nodes: 0, are_off: false };
        check(&made.scenario.cluster, &made.trace, &made.timeline, monitors, secs(0))
    }

    #[test]
    fn a_mistake_that_stands_when_the_warm_up_ends_counts_from_then() {
        let trace = vec![
            suspected(1, 0, 1, false),
            suspected(2, 2, 3, false),
            trusted(3, 2, 3),
            trusted(30, 0, 1),
        ];
        let made = made("", trace, &Harm::default());
        let monitors = Monitors { hosts: 4, next: 3, ingress_nodes: 0, are_off: false };
        let found = check(&made.scenario.cluster, &made.trace, &made.timeline, monitors, secs(20));
        assert_eq!((found.mistakes, found.mistake_duration), (1, Some(10.0)));
    }

    #[test]
    fn only_a_host_and_its_monitor_are_a_pair() {
        let of_monitor = [suspected(10, 1, 0, false), trusted(16, 1, 0)];
        let of_stand_in = [suspected(20, 2, 0, false), trusted(22, 2, 0)];
        let crash = row(60, TraceKind::NodeDown(NodeId(3)));
        let found = found_by(1, of_monitor.into_iter().chain(of_stand_in).chain([crash]).collect());

        // Four pairs for a minute, and then two.
        assert_eq!((found.mistakes, found.mistake_recurrence), (2, Some(360.0)));
        assert_eq!(found.query_accuracy, Some(354.0 / 360.0));
    }

    #[test]
    fn times_of_detection_are_per_pair_and_a_failure_that_no_node_detects_is_missed() {
        let down = |at, node| row(at, TraceKind::NodeDown(NodeId(node)));
        let back = |at, node| row(at, TraceKind::NodeUp(NodeId(node)));
        let found = found(vec![
            down(10, 1),
            suspected(11, 0, 1, true),
            suspected(14, 2, 1, true),
            back(20, 1),
            down(30, 2),
            back(31, 2),
        ]);
        assert_eq!((found.failures, found.missed), (2, 1));
        assert_eq!((found.detection_p50, found.detection_max), (Some(1.0), Some(4.0)));
        assert_eq!(found.suspicion_mean, Some(1.0));
        assert_eq!(
            (found.mistakes, found.per_detection, found.query_accuracy),
            (0, Some(0.0), Some(1.0))
        );
        assert_eq!((found.mistake_duration, found.mistake_recurrence), (None, None));
    }

    #[test]
    fn mistakes_are_timed_until_they_are_corrected() {
        let found = found(vec![
            suspected(10, 0, 1, false),
            trusted(16, 0, 1),
            suspected(50, 0, 1, false),
            trusted(52, 0, 1),
        ]);
        assert_eq!((found.suspicions, found.mistakes, found.per_detection), (2, 2, Some(1.0)));
        assert_eq!(found.mistake_duration, Some(4.0));
        // Twelve pairs of hosts for two minutes.
        assert_eq!(found.mistake_recurrence, Some(720.0));
        assert_eq!(found.query_accuracy, Some(1.0 - 8.0 / 1440.0));
        assert_eq!(found.per_node_hour, Some(2.0 / (4.0 * 120.0 / 3600.0)));
    }

    #[test]
    fn a_mistake_becomes_right_when_the_peer_goes_down_and_is_forgotten_when_the_observer_does() {
        let down = |at, node| row(at, TraceKind::NodeDown(NodeId(node)));
        let found = found(vec![
            suspected(10, 0, 1, false),
            suspected(10, 2, 3, false),
            down(15, 1),
            down(13, 2),
        ]);
        assert_eq!(found.mistake_duration, Some(4.0));
    }
}
