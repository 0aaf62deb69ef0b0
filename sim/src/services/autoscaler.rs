//! The decisions of Kubernetes' horizontal autoscaler for a target of CPU utilization.
//!
//! Sources: `replica_calculator.go` and `horizontal.go` in `pkg/controller/podautoscaler`.

use std::collections::VecDeque;

use hms_machine::{Duration, Instant};
use hms_scenario::file::{ScalingPolicy, ScalingRate, SelectPolicy};
use hms_scenario::model::Autoscaler;
use hms_scenario::quantity::Time;

/// Nothing changes while the use is this close to the target, as a share of it.
const TOLERANCE: f64 = 0.1;
const PERIOD: Time = Time(Duration::from_secs(15));
const ALL: ScalingPolicy = ScalingPolicy { pods: 0, percent: 100, period: PERIOD };
/// The default policies of a `behavior`.
const UP: &[ScalingPolicy] = &[ALL, ScalingPolicy { pods: 4, percent: 0, period: PERIOD }];
const DOWN: &[ScalingPolicy] = &[ALL];
/// Without a `behavior`, a step may double the pods, or raise them to this (`calculateScaleUpLimit`).
const UP_TO: u32 = 4;

/// What the controller knows of a replica.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Usage {
    /// It has used so many cores.
    Cores(f64),
    /// It is starting.
    Unready,
    /// There is no measurement of it.
    Missing,
}

/// The controller of one service.
#[derive(Clone, Debug)]
pub(crate) struct Controller {
    settings: Autoscaler,
    min: u32,
    /// The numbers of replicas that were needed, as far as a window reaches back.
    needed: VecDeque<(Instant, u32)>,
    /// The number of replicas before each change.
    earlier: Vec<(Instant, u32)>,
}

impl Controller {
    /// The controller at the start of a run with so many replicas.
    pub(crate) fn new(settings: Autoscaler, replicas: u32) -> Self {
        let needed = VecDeque::from([(Instant::ZERO, replicas)]);
        Controller { min: settings.min.unwrap_or(replicas), settings, needed, earlier: Vec::new() }
    }

    /// Changes the fewest replicas that it keeps. Returns the number before.
    pub(crate) fn set_min(&mut self, min: u32) -> u32 {
        std::mem::replace(&mut self.min, min)
    }

    /// The number of replicas from now on, given the usage of each present one.
    pub(crate) fn decide(&mut self, replicas: &[Usage], now: Instant) -> u32 {
        let current = replicas.len() as u32;
        let Some(needed) = self.needed(replicas) else { return current };
        let Autoscaler { max, up_window, down_window, .. } = self.settings;
        self.needed.retain(|(at, _)| now - *at < up_window.max(down_window));
        let within = |window: Duration| {
            self.needed.iter().filter(move |(at, _)| now - *at < window).map(|(_, count)| *count)
        };
        let least = within(up_window).fold(needed, u32::min);
        let most = within(down_window).fold(needed, u32::max);
        self.needed.push_back((now, needed));
        if !self.settings.has_behavior {
            // `stabilizeRecommendation` takes the highest of the window in both directions.
            return most.min(UP_TO.max(2 * current)).min(max).max(self.min);
        }

        let highest = current.saturating_add(self.allowance(true, current, now));
        let lowest = current.saturating_sub(self.allowance(false, current, now));
        let next = current.clamp(least, most).clamp(lowest, highest).min(max).max(self.min);
        if next != current {
            self.earlier.push((now, current));
        }
        next
    }

    /// How many replicas the policies allow it to add or to remove now.
    fn allowance(&self, is_up: bool, current: u32, now: Instant) -> u32 {
        let ScalingRate { policies, select } =
            if is_up { &self.settings.up_rate } else { &self.settings.down_rate };
        let defaults = if is_up { UP } else { DOWN };
        let policies = if policies.is_empty() { defaults } else { policies };
        let allowances = policies.iter().map(|policy| {
            let first = self.earlier.partition_point(|(at, _)| now - *at >= policy.period.0);
            let base = self.earlier.get(first).map_or(current, |(_, count)| *count);
            let change = policy.pods.max(base.saturating_mul(policy.percent).div_ceil(100));
            if is_up {
                base.saturating_add(change).saturating_sub(current)
            } else {
                current.saturating_sub(base.saturating_sub(change))
            }
        });
        match select {
            SelectPolicy::Max => allowances.max().unwrap_or(0),
            SelectPolicy::Min => allowances.min().unwrap_or(0),
            SelectPolicy::Disabled => 0,
        }
    }

    /// The number of replicas that would meet the target; `None` without any measurement.
    fn needed(&self, replicas: &[Usage]) -> Option<u32> {
        let Autoscaler { cpu_request, cpu_target, .. } = self.settings;
        let mut used = 0.0;
        let mut measured = 0_u32;
        let mut unready = 0_u32;
        let mut missing = 0_u32;
        for replica in replicas {
            match replica {
                Usage::Cores(cores) => (used, measured) = (used + cores, measured + 1),
                Usage::Unready => unready += 1,
                Usage::Missing => missing += 1,
            }
        }
        if measured == 0 {
            return None;
        }
        let current = replicas.len() as u32;
        let target = cpu_request * cpu_target;
        let is_up = used > target * f64::from(measured);
        // What is not known counts against a change: as idle on the way up, and as busy on the way
        // down.
        let counted = if is_up {
            measured + missing + unready
        } else {
            used += f64::from(missing) * cpu_request.max(target);
            measured + missing
        };
        let ratio = used / (target * f64::from(counted));
        if (ratio - 1.0).abs() <= TOLERANCE || (ratio > 1.0) != is_up {
            return Some(current);
        }
        Some((used / target).ceil() as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::Usage::{Cores, Missing, Unready};
    use super::*;

    const RATE: ScalingRate = ScalingRate { policies: Vec::new(), select: SelectPolicy::Max };
    const SETTINGS: Autoscaler = Autoscaler {
        min: None,
        up_rate: RATE,
        down_rate: RATE,
        max: 30,
        cpu_request: 1.0,
        cpu_target: 0.5,
        period: Duration::from_secs(15),
        metrics_delay: Duration::ZERO,
        up_window: Duration::ZERO,
        down_window: Duration::ZERO,
        has_behavior: true,
    };

    fn at(seconds: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn replicas_follow_the_ratio_and_unknown_ones_count_against_a_change() {
        let decide = |replicas: &[Usage]| Controller::new(SETTINGS, 1).decide(replicas, at(15));
        assert_eq!(decide(&[Cores(0.54); 2]), 2);
        assert_eq!(decide(&[Cores(0.56); 2]), 3);
        assert_eq!(decide(&[Cores(0.2); 4]), 2);
        assert_eq!(decide(&[Cores(1.0), Unready, Unready]), 3);
        assert_eq!(decide(&[Cores(0.1), Cores(0.1), Cores(0.1), Missing]), 3);
        assert_eq!(decide(&[Missing, Unready]), 2);
    }

    #[test]
    fn replicas_double_or_grow_by_four_in_fifteen_seconds_up_to_the_maximum() {
        let mut controller = Controller::new(SETTINGS, 1);
        let mut count = 1;
        let counts = [5, 10, 20, 35, 50].map(|seconds| {
            count = controller.decide(&vec![Cores(9.0); count], at(seconds)) as usize;
            count
        });
        assert_eq!(counts, [5, 5, 10, 20, 30]);
    }
}
