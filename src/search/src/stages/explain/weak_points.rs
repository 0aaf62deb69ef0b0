//! Single replicas and long readiness delays, with what they cost when a replica crashes.
//!
//! A search has a gene for each cure. The result lists those that its recommendation lacks.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_scenario::model::{EpisodeKind, Fixed};
use hms_settings::Key;
use hms_stack::Value;
use hms_study::outcomes::Stopped;
use hms_trial::genes::LONG_READINESS_DELAY;
use hms_trial::settings::{self, Scope};

use crate::plan::SearchPlan;
use crate::rating::trials::Trials;
use crate::stages::answer::family::WeakPoint;
use crate::stress::faults::{Fault, Site};

const DELAY: &str = Key::ReadinessInitialDelay.name();

/// The weak points of the baseline, the most costly first.
pub(crate) fn find(
    trials: &mut Trials<'_>,
    plan: &SearchPlan,
    seeds: &[Seed],
) -> Result<Vec<WeakPoint>, Stopped> {
    let scenario = plan.inputs().scenario();
    let stack = plan.inputs().stack();
    let mut found = Vec::new();
    for (at, service) in
        scenario.services.iter().enumerate().filter(|(_, service)| !service.external)
    {
        let scope = Scope::Service(service.name.clone());
        let mut cures = Vec::new();
        if service.replicas == 1 && !service.fixed.contains(&Fixed::Replicas) {
            cures.push((Key::Replicas.name(), 2, "one replica".to_owned(), "with two"));
        }
        if let Some(Value::Integer(delay @ LONG_READINESS_DELAY..)) =
            settings::effective(scenario, stack, &scope, DELAY)
        {
            cures.push((DELAY, 0, format!("a readiness delay of {delay} s"), "without it"));
        }
        for (setting, value, weakness, cured) in cures {
            let crash = Fault { duration: 1, ..Fault::full(Site { kind: EpisodeKind::Down, at }) };
            let Ok(inputs) = plan.faults.inputs(&[crash], 1.0) else { continue };
            let changed = settings::with_setting(stack, &scope, setting, Value::Integer(value));
            let sides = [inputs.clone(), inputs.with_stack(changed)];
            let condition = format!("when {}", plan.faults.clause(&[crash]));
            let means = trials.compare_others(&condition, &sides, seeds, |reading| {
                reading.divisor * reading.requests() * reading.error_rate()
            })?;
            let Some([before, after]) = means.filter(|[before, after]| before - after >= 1.0)
            else {
                continue;
            };
            let service = service.name.clone();
            let text = format!(
                "{service} has {weakness}: a crash fails {before:.0} requests, and {after:.0} {cured}."
            );
            let setting = setting.to_owned();
            let failed_requests = [before, after];
            found.push(WeakPoint { service, setting, failed_requests, text });
        }
    }
    let cost = |point: &WeakPoint| point.failed_requests[0] - point.failed_requests[1];
    found.shared_sort_by(|first, second| cost(second).total_cmp(&cost(first)));
    Ok(found)
}
