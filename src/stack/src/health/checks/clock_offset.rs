//! Checks whether a wall clock is off.
//!
//! A message carries the sender's clock on departure, so the difference on arrival is the offset
//! plus the network delay. The delay is never negative and seldom long twice, so the least of the
//! last few differences is nearest to the offset: the idea of NTP's clock filter (Mills, RFC 5905
//! §10), one way. The check cannot see which of the two clocks is wrong, and it cannot tell an
//! offset from a constant delay. A node therefore passes in offsets from the median clock of its
//! zone.

use std::collections::VecDeque;

use hms_machine::{Cause, Instant};

use super::reading::seconds_between;
use super::{Check, CheckConfiguration, Reading, Standard, Status};
use crate::health::Gate;

/// Differences of which the least is taken; NTP keeps 8, a shorter memory sees a jump sooner.
const FILTER: usize = 4;

/// Degraded while the clocks differ by more than they may.
#[derive(Clone, Debug)]
pub struct ClockOffset {
    differences: VecDeque<f64>,
    gate: Gate,
}

impl ClockOffset {
    /// A check that knows nothing yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        let threshold = configuration.share(configuration.clock_offset.as_secs_f64());
        ClockOffset {
            differences: VecDeque::with_capacity(FILTER),
            gate: Gate::new(configuration.smoothed(threshold)),
        }
    }
}

impl Check for ClockOffset {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        let Reading::Clocks { own, peer } = *reading else { return None };
        if self.differences.len() == FILTER {
            self.differences.pop_front();
        }
        self.differences.push_back(seconds_between(own, peer));
        if self.differences.len() < FILTER {
            return None;
        }
        let offset = self.differences.iter().copied().fold(f64::INFINITY, f64::min);
        let off = self.gate.observe(offset.abs(), at);
        Some(if off { Status::Degraded { cause: Cause::Clock } } else { Status::Healthy })
    }

    fn reconfigure(&mut self, standard: &Standard) {
        self.gate.adopt(ClockOffset::new(&standard.checks).gate);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
