//! Detects clocks that are off, of other nodes and of this one, from the sending times of messages.
//!
//! A difference between two clocks does not show which of them is wrong. So clocks are not compared
//! with this node's, but with the median of all recently known clocks, including this node's: as
//! long as fewer than half are wrong, the median lies between right ones (the idea of
//! fault-tolerant averaging: Lundelius and Lynch, "A new fault-tolerant algorithm for clock
//! synchronization", Information and Computation 77(1), 1988). Every difference includes the
//! network delay, so only nodes of one zone are compared: between them the delay is short compared
//! with `checks.clock_offset`.
//!
//! [`links`](crate::health::links) detects that a clock was *set*: it compares a clock with its own
//! past, and accepts the new time after a while. This module detects that a clock is *off*, however
//! slowly it drifted and for however long.
//!
//! Nearly all clocks are right nearly all of the time, so checks exist only for suspicious ones: a
//! clock gets a check when it is off by more than half of the permitted offset, and loses it when
//! it is right again. A clock that is off is reported; no recovery follows.

use hms_machine::{Duration, Instant, Level, NodeId};

use crate::collections::VecMap;
use crate::health::checks::{Checks, Reading, Standard, Subject};

/// A clock gets a check from this share of the permitted offset: low enough that its filter is full
/// when the offset is reached, high enough that clocks kept by NTP (milliseconds) have none.
const WATCHED_FROM: f64 = 0.5;
/// Older samples are ignored. In a large group with random gossip, samples of one member are rare:
/// then a node detects an error of its own clock, from samples of a few others, sooner than an
/// error of another's. At a drift of 1,000 ppm a clock changes by 5 ms in this time.
const LATELY: Duration = Duration::from_secs(5);

/// Samples of the clocks of other nodes.
#[derive(Clone, Debug, Default)]
#[repr(C)] // What every heartbeat reads comes first, to share lines of the cache.
pub(crate) struct Clocks {
    samples: VecMap<NodeId, ClockSample>,

    checks: Checks,
}

/// The last message of a node.
#[derive(Clone, Copy, Debug)]
struct ClockSample {
    /// This node's clock on arrival less the sender's on departure, ns.
    difference: i64,
    /// When, by this node's monotonic clock.
    at: Instant,
    /// Whether it arrived after the last check.
    new: bool,
}

/// A clock is off, or is right again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ClockChange {
    pub(crate) node: NodeId,
    pub(crate) bad: bool,
}

impl Clocks {
    pub(crate) fn reconfigure(&mut self, standard: &Standard) {
        self.checks.reconfigure(standard);
    }

    /// Takes a message that was sent at `sent` by its sender's wall clock; `wall` and `now` are
    /// this node's clocks.
    #[inline]
    pub(crate) fn handle_timestamp(
        &mut self,
        from: NodeId,
        sent: Instant,
        wall: Instant,
        now: Instant,
    ) {
        let ahead = |one: Instant, other: Instant| {
            i64::try_from(one.saturating_since(other).as_nanos()).unwrap_or(i64::MAX)
        };
        let difference = ahead(wall, sent) - ahead(sent, wall);
        let sample = || ClockSample { difference, at: now, new: true };
        let place = self.samples.get_or_insert_with(from, sample);
        *place = sample();
    }

    /// Reads the sample of a node, and returns a meaningless number.
    #[inline]
    pub(crate) fn preload(&self, node: NodeId) -> u64 {
        self.samples.get(&node).map_or(0, |sample| u64::from(sample.new))
    }

    /// Removes the samples of a failed node. Returns whether its clock was reported as off.
    pub(crate) fn forget(&mut self, node: NodeId) -> bool {
        self.samples.remove(&node);
        let subject = Subject::Node(node);
        let bad = self.checks.status(subject).level() >= Level::Degraded;
        self.checks.remove(subject);
        bad
    }

    /// Checks the clocks with new samples since the last call, and that of this node, `me`.
    pub(crate) fn look(
        &mut self,
        me: NodeId,
        wall: Instant,
        now: Instant,
        configuration: &Standard,
        mut report: impl FnMut(ClockChange),
    ) {
        // No clock is further from the median than from the one that differs most.
        let (low, high) = self.samples.values().fold((0, 0), |(low, high), sample| {
            (sample.difference.min(low), sample.difference.max(high))
        });
        let all_are_near = is_near(high.saturating_sub(low), configuration);
        let new: Vec<(NodeId, i64)> = if all_are_near && self.checks.subjects().next().is_none() {
            Vec::new()
        } else {
            let new = self.samples.iter().filter(|(_, sample)| sample.new);
            new.map(|(node, sample)| (*node, sample.difference)).collect()
        };
        self.samples.retain(|_, sample| {
            sample.new = false;
            now.saturating_since(sample.at) <= LATELY
        });
        if new.is_empty() || self.samples.len() < configuration.checks.peers_min as usize {
            return;
        }
        // How far this node's clock is ahead of the median.
        let ahead =
            middle(self.samples.values().map(|sample| sample.difference).chain([0]).collect());
        let peers =
            new.into_iter().map(|(node, difference)| (node, difference.saturating_sub(ahead)));
        for (node, offset) in peers.chain([(me, ahead)]) {
            self.judge(node, offset, wall, now, configuration, &mut report);
        }
    }

    fn judge(
        &mut self,
        node: NodeId,
        offset: i64,
        wall: Instant,
        now: Instant,
        configuration: &Standard,
        report: &mut impl FnMut(ClockChange),
    ) {
        let subject = Subject::Node(node);
        let (watched, near) = (self.checks.watches(subject), is_near(offset, configuration));
        if !watched && near {
            return;
        }
        if !watched {
            configuration.watch_clock(&mut self.checks, subject);
        }
        let peer = wall.as_nanos().saturating_add_signed(offset.saturating_neg());
        let before = self.checks.status(subject).level() >= Level::Degraded;
        self.checks.report(
            subject,
            &Reading::Clocks { own: wall, peer: Instant::from_nanos(peer) },
            now,
            |_| {},
        );
        let bad = self.checks.status(subject).level() >= Level::Degraded;
        if before != bad {
            report(ClockChange { node, bad });
        }
        if near && !bad {
            self.checks.remove(subject);
        }
    }
}

/// Whether a clock with this offset needs no check.
fn is_near(offset: i64, configuration: &Standard) -> bool {
    (offset.unsigned_abs() as f64)
        < WATCHED_FROM * configuration.checks.clock_offset.as_nanos() as f64
}

/// The median. Of two in the middle the one nearer to zero: a node that knows no better believes
/// its own clock.
fn middle(mut values: Vec<i64>) -> i64 {
    values.sort_unstable();
    let (low, high) = (values[(values.len() - 1) / 2], values[values.len() / 2]);
    if low.unsigned_abs() <= high.unsigned_abs() { low } else { high }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const ME: NodeId = NodeId(9);

    fn at(millis: u64) -> Instant {
        Instant::from_nanos(1_000_000 * millis)
    }

    /// Twenty looks at clocks that are ahead of true time by so many milliseconds, the first of
    /// them this node's; returns what is reported in the end.
    fn reported(offsets: &[i64], configuration: &Standard) -> Vec<ClockChange> {
        let (mut clocks, mut changes) = (Clocks::default(), Vec::new());
        rounds(&mut clocks, 0, offsets, configuration, &mut changes);
        changes
    }

    fn rounds(
        clocks: &mut Clocks,
        from: u64,
        offsets: &[i64],
        configuration: &Standard,
        changes: &mut Vec<ClockChange>,
    ) {
        let by = |offset: i64, millis: u64| at((millis as i64 + 1_000_000 + offset) as u64);
        for step in from..from + 20 {
            let now = 200 * step;
            for (peer, offset) in offsets.iter().enumerate().skip(1) {
                clocks.handle_timestamp(
                    NodeId(peer as u32),
                    by(*offset, now),
                    by(offsets[0], now + 1),
                    at(now + 1),
                );
            }
            clocks.look(ME, by(offsets[0], now + 2), at(now + 2), configuration, |change| {
                changes.push(change)
            });
        }
    }

    fn off(node: u32) -> ClockChange {
        ClockChange { node: NodeId(node), bad: true }
    }

    #[test]
    fn the_clock_that_differs_from_most_is_reported_even_if_it_is_the_own_one() {
        let configuration = Standard::default();
        let cases: [(&[i64], &[ClockChange]); 6] = [
            (&[0, 0, 3, -5, 40], &[]),
            (&[0, 0, 150, 0, 0], &[off(2)]),
            (&[0, 0, -150, 0, 150], &[off(2), off(4)]),
            (&[150, 0, 0, 0, 0], &[off(ME.0)]),
            // With only one other clock it is unknown which of the two is wrong.
            (&[0, 150], &[]),
            // Two against two: a node believes itself.
            (&[0, 0, 150, 150], &[off(2), off(3)]),
        ];
        for (offsets, expected) in cases {
            assert_eq!(reported(offsets, &configuration), expected, "{offsets:?}");
        }
        let mut generous = configuration;
        generous.checks.clock_offset = hms_machine::Duration::from_secs(1);
        assert_eq!(reported(&[0, 0, 150, 0, 0], &generous), []);
    }

    #[test]
    fn a_clock_that_is_set_right_and_a_node_that_has_failed_are_taken_back() {
        let (configuration, mut clocks, mut changes) =
            (Standard::default(), Clocks::default(), Vec::new());
        rounds(&mut clocks, 0, &[0, 0, 150, 0, 200], &configuration, &mut changes);
        assert!(clocks.forget(NodeId(4)));
        assert!(!clocks.forget(NodeId(1)));
        changes.clear();
        rounds(&mut clocks, 20, &[0, 0, 0, 0], &configuration, &mut changes);
        assert_eq!(changes, [ClockChange { node: NodeId(2), bad: false }]);
        assert_eq!(clocks.checks.subjects().count(), 0, "clocks that are well have no checks");
    }

    proptest! {
        #[test]
        fn as_long_as_fewer_than_half_are_off_no_other_clock_is_reported(
            right in prop::collection::vec(-20i64..20, 3..9), wrong in prop::collection::vec(-900i64..900, 0..3), own in any::<bool>(),
        ) {
            let mut offsets = right.clone();
            offsets.extend(&wrong);
            if own {
                offsets.reverse();
            }
            for change in reported(&offsets, &Standard::default()) {
                let position = if change.node == ME { 0 } else { change.node.index() };
                prop_assert!(offsets[position].abs() >= 60, "{} of {:?}", offsets[position], offsets);
            }
        }
    }
}
