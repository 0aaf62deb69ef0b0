//! Measures the objectives that the author of a scenario has set.

use hms_machine::statistics::ratio;
use hms_machine::{Duration, Instant, ServiceId};
use hms_scenario::model::{Scenario, Slo, SloGoal, SloScope};
use hms_sim::world::{BUCKET, Recorder, RequestRow};

use crate::incidents::Outage;
use crate::overdue::{AllRequests, overdue, unusual};

/// How far beyond its limit an objective counts at most: ten times as many requests lost, or ten
/// times the time.
const EXCESS_MAX: f64 = 10.0;

/// The values of the scenario's own objectives in a run, in their order: shares, or seconds. `None`
/// where there was nothing to measure: no requests, or neither a fault nor an outage.
pub(crate) fn read(
    scenario: &Scenario,
    recorder: &Recorder,
    outages: &[Outage],
) -> Vec<Option<f64>> {
    let value = |slo: &Slo| match slo.goal {
        SloGoal::SuccessRate { of: SloScope::All, .. } => {
            success_rate(scenario, recorder, 0..scenario.loads.len())
        }
        SloGoal::SuccessRate { of: SloScope::Load(load), .. } => {
            success_rate(scenario, recorder, load..load + 1)
        }
        SloGoal::SuccessRate { of: SloScope::Service(service), .. } => {
            call_success_rate(scenario, recorder, service)
        }
        SloGoal::Latency { load, quantile, .. } => {
            let loads = load.map_or(0..scenario.loads.len(), |load| load..load + 1);
            let mut all = AllRequests::default();
            loads.for_each(|load| all.add(scenario, recorder, load));
            let nanos = |share| all.latencies.value_at_quantile(share) as f64;
            (!all.latencies.is_empty()).then(|| nanos(quantile.get()) / 1e9)
        }
        SloGoal::Outage { most } => longest_outage(scenario, recorder, outages, most),
    };
    scenario.slos.iter().map(value).collect()
}

/// The longest outage of clients, in seconds. One that never ends cannot meet the limit `most`: if
/// it is still shorter at the end of the run, it counts as the length of the run.
fn longest_outage(
    scenario: &Scenario,
    recorder: &Recorder,
    outages: &[Outage],
    most: Duration,
) -> Option<f64> {
    let run = scenario.run.duration;
    let length = |outage: &Outage| {
        if outage.is_censored(run) && outage.length <= most { run } else { outage.length }
    };
    let longest = outages.iter().map(length).max();
    let was_tested =
        !recorder.is_calm() && recorder.loads.iter().any(|load| load.requests.started > 0);
    longest.or(was_tested.then_some(Duration::ZERO)).map(Duration::as_secs_f64)
}

/// The share of the requests of some loads that succeeded in time, including fallback responses.
fn success_rate(
    scenario: &Scenario,
    recorder: &Recorder,
    loads: std::ops::Range<usize>,
) -> Option<f64> {
    let mut good = 0;
    let mut all = 0;
    for load in loads {
        let mut requests = AllRequests::default();
        requests.add(scenario, recorder, load);
        let counts = recorder.loads[load].requests;
        good += counts.succeeded + counts.degraded;
        all += counts.ended() + requests.missing();
    }
    ratio(good as f64, all as f64)
}

/// The share of the calls to a service, of clients and of other services, that succeeded in time.
fn call_success_rate(scenario: &Scenario, recorder: &Recorder, service: ServiceId) -> Option<f64> {
    let end = Instant::ZERO + scenario.run.duration;
    let from = scenario.run.warmup.as_nanos();
    let mut good = 0;
    let mut all = 0;
    let mut count = |rows: &[RequestRow], patience| {
        for row in rows.iter().filter(|row| row.bucket * BUCKET.as_nanos() >= from) {
            good += row.succeeded;
            all += row.succeeded + row.failed + overdue(row, patience, end);
        }
    };
    // Of calls between services no latencies are kept: what is open has waited too long after a
    // second.
    count(recorder.request_log.to_service(service), hms_sim::world::REACH);
    let mut of_clients = AllRequests::default();
    for (load, _) in scenario.loads.iter().enumerate().filter(|(_, load)| load.service == service) {
        count(recorder.request_log.of_load(load), unusual(&recorder.loads[load]));
        of_clients.add(scenario, recorder, load);
    }
    ratio(good as f64, (all + of_clients.omitted) as f64)
}

/// The share of the objectives with a value that are kept; `None` if there is none.
pub(crate) fn kept(slos: &[Slo], values: &[Option<f64>]) -> Option<f64> {
    let judged =
        || slos.iter().zip(values).filter_map(|(slo, value)| Some(slo.goal.kept((*value)?)));
    ratio(judged().filter(|kept| *kept).count() as f64, judged().count() as f64)
}

/// By how much objectives are missed, on average over those with a value: 0 where all are kept, 1
/// where each loses twice as many requests, or takes twice as long, as it may.
pub(crate) fn excess(slos: &[Slo], values: &[Option<f64>]) -> Option<f64> {
    let excesses: Vec<f64> = slos
        .iter()
        .zip(values)
        .filter_map(|(slo, value)| Some(excess_of(&slo.goal, (*value)?)))
        .collect();
    ratio(excesses.iter().sum(), excesses.len() as f64)
}

fn excess_of(goal: &SloGoal, value: f64) -> f64 {
    if goal.kept(value) {
        return 0.0;
    }
    let (found, limit) =
        if goal.is_least() { (1.0 - value, 1.0 - goal.limit()) } else { (value, goal.limit()) };
    if limit > 0.0 { (found / limit - 1.0).min(EXCESS_MAX) } else { EXCESS_MAX }
}

#[cfg(test)]
mod tests {
    use hms_machine::Seed;
    use hms_stack::Configuration;

    use super::*;
    use crate::fixture;

    const GOALS: &str = r#"
[[slo]]
answered = "50 %"
[[slo]]
name = "impossible"
latency = "1us"
quantile = 0.5
[[slo]]
service = "back"
answered = "10 %"
[[slo]]
outage = "1s"
"#;

    #[test]
    fn a_run_says_of_each_objective_whether_it_is_kept() {
        let mut scenario = fixture::scenario(GOALS);
        scenario.run.duration = Duration::from_secs(30);
        let names: Vec<&str> = scenario.slos.iter().map(|slo| slo.name.as_str()).collect();
        assert_eq!(
            names,
            ["50 % answered", "impossible", "10 % answered of back", "outage up to 1s"]
        );
        let outcome =
            crate::Trial::new(scenario.into(), Configuration::default(), Seed(1)).run().unwrap();
        assert!(
            outcome.slos[0].is_some_and(|share| share > 0.5)
                && outcome.slos[2].is_some_and(|share| share > 0.5)
        );
        assert_eq!(outcome.slos[3], None, "there was no fault");
        assert!(outcome.slos[1].is_some_and(|median| median > 1e-6));
        // Of the three that were measured, one is missed.
        let kept = outcome.objective("slos_kept").unwrap();
        assert!((kept - 2.0 / 3.0).abs() < 1e-12, "{kept} {:?}", outcome.slos);
        assert!(outcome.objective("slo_excess").is_some_and(|excess| excess > 0.0));
    }

    #[test]
    fn twice_the_permitted_loss_or_time_is_an_excess_of_one() {
        let slos = fixture::scenario(GOALS).slos;
        assert_eq!(
            [0.4, 0.5, 0.0].map(|share| (excess_of(&slos[0].goal, share) * 10.0).round()),
            [2.0, 0.0, 10.0]
        );
        assert_eq!(excess_of(&slos[3].goal, 2.0), 1.0);
        let all = SloGoal::SuccessRate { of: SloScope::All, least: hms_machine::Ratio::ONE };
        assert_eq!(excess_of(&all, 0.9), EXCESS_MAX, "nothing may be lost");
    }
}
