//! The autoscaler of a service.

use hms_machine::Duration;

use super::Resolver;
use crate::file::defaults;
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::Time;
use crate::{file, limits, model};

/// Shortest period; it bounds the decisions that a window holds.
const PERIOD_MIN: Duration = Duration::from_secs(1);
/// Longest stabilization window that Kubernetes accepts.
const TIME_MAX: Duration = Duration::from_secs(3600);
/// Lowest target: an `averageUtilization` of 1.
const TARGET_MIN: f64 = 0.01;
/// A greater target is a percentage that was not divided by 100.
const TARGET_MAX: f64 = 10.0;

impl Resolver<'_> {
    pub(super) fn check_max_replicas(&mut self, service: &file::Service, place: &Place) {
        let Some(max) = service.max_replicas else { return };
        for (is_set, cause, key) in [
            (service.external, "an external service does not scale", "external"),
            (service.journal.is_some(), "a service with state does not scale", "journal"),
            (service.autoscaler.is_some(), "the autoscaler has a `max` of its own", "autoscaler"),
        ] {
            if is_set {
                let help = format!("remove `max_replicas` or `{key}`");
                self.blame(place, Problem::new("", cause).help(help));
            }
        }
        if max < service.replicas {
            let problem = Problem::new("", format!("`{max}` is below the replicas at the start"))
                .expected(format!("at least {}, the service's `replicas`", service.replicas))
                .help("raise `max_replicas`, or lower `replicas`");
            self.blame(place, problem);
        }
    }

    pub(super) fn autoscaler(
        &mut self,
        service: &file::Service,
        place: &Place,
    ) -> Option<model::Autoscaler> {
        let file::Autoscaler {
            min,
            up_rate,
            down_rate,
            max,
            cpu_request,
            cpu_target,
            period,
            metrics_delay,
            up_window,
            down_window,
        } = service.autoscaler.clone()?;
        for (is_set, what, key) in [
            (service.external, "an external service", "external"),
            (service.journal.is_some(), "a service with state", "journal"),
        ] {
            if is_set {
                let problem = Problem::new("", format!("{what} cannot have an autoscaler"));
                self.blame(place, problem.help(format!("remove `autoscaler` or `{key}`")));
            }
        }
        if max < service.replicas {
            let problem = Problem::new("", format!("`{max}` is below the minimum"))
                .expected(format!("at least {}, the service's `replicas`", service.replicas))
                .help("raise `max`, or lower `replicas`");
            self.blame(&place.key("max"), problem);
        }
        if let Some(min) = min.filter(|min| *min > service.replicas) {
            let problem = Problem::new("", format!("`{min}` is above the replicas at the start"))
                .expected(format!("at most {}, the service's `replicas`", service.replicas))
                .help("lower `min`, or raise `replicas`");
            self.blame(&place.key("min"), problem);
        }
        self.require(
            cpu_request.is_finite() && cpu_request >= limits::CPU_LIMIT_MIN,
            cpu_request,
            &format!("a number of cores from {}, such as 0.5", limits::CPU_LIMIT_MIN),
            &place.key("cpu_request"),
        );
        self.require(
            (TARGET_MIN..=TARGET_MAX).contains(&cpu_target),
            cpu_target,
            &format!(
                "a multiple of `cpu_request` from {TARGET_MIN} to {TARGET_MAX}, such as 0.7 for \
                 70 %"
            ),
            &place.key("cpu_target"),
        );
        let has_behavior =
            up_window.or(down_window).is_some() || up_rate.is_some() || down_rate.is_some();
        let up_window = up_window.unwrap_or_else(defaults::up_window);
        let down_window = down_window.unwrap_or_else(defaults::down_window);
        Some(model::Autoscaler {
            min,
            max,
            cpu_request,
            cpu_target,
            period: self.scaling_time(period, PERIOD_MIN, &place.key("period")),
            metrics_delay: self.scaling_time(
                metrics_delay,
                Duration::ZERO,
                &place.key("metrics_delay"),
            ),
            has_behavior,
            up_window: self.scaling_time(up_window, Duration::ZERO, &place.key("up_window")),
            down_window: self.scaling_time(down_window, Duration::ZERO, &place.key("down_window")),
            up_rate: self.scaling_rate(up_rate.unwrap_or_default(), &place.key("up_rate")),
            down_rate: self.scaling_rate(down_rate.unwrap_or_default(), &place.key("down_rate")),
        })
    }

    fn scaling_time(&mut self, time: Time, least: Duration, place: &Place) -> Duration {
        if !(least..=TIME_MAX).contains(&time.0) {
            let problem = Problem::new("", format!("`{time}` is out of range")).expected(format!(
                "a duration from {} to {}",
                Time(least),
                Time(TIME_MAX)
            ));
            self.blame(place, problem);
        }
        time.0
    }

    fn scaling_rate(&mut self, rate: file::ScalingRate, place: &Place) -> file::ScalingRate {
        for (index, policy) in rate.policies.iter().enumerate() {
            let place = place.key("policies").index(index);
            self.scaling_time(policy.period, PERIOD_MIN, &place.key("period"));
            if (policy.pods == 0) == (policy.percent == 0) {
                let problem = Problem::new("", "a policy needs either `pods` or `percent`");
                self.blame(&place, problem.help("state one of them, above 0"));
            }
        }
        rate
    }
}
