use super::*;

/// Exponential numbers with a mean of 1.
fn exponentials() -> impl FnMut() -> f64 {
    let mut state = 1_u64;
    move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        -libm::log(((state >> 11) + 1) as f64 / (1_u64 << 53) as f64)
    }
}

/// The model of 4,000 requests at random times, with this mean pause. `time` gives the time of one
/// that starts then; all in ms.
fn served(pause: f64, mut time: impl FnMut(u64, f64) -> u64) -> Model {
    let mut draw = exponentials();
    let mut now = 0.0;
    let request = |_| {
        now += pause * draw();
        (now as u64, format!("1 - web x server 0 {}", time(now as u64, draw())))
    };
    let traces: Vec<(u64, String)> = (0..4_000).map(request).collect();
    measure(spans(traces.iter().map(|(start, trace)| (*start, trace.as_str())))).unwrap()
}

/// A service whose requests take 2 ms and on average `work` quotas. Its periods begin at 37 ms.
pub(crate) fn throttled(pause: f64, work: f64) -> Model {
    let mut claimed = 0.0_f64;
    served(pause, |start, size| {
        let start = start + 63;
        claimed = claimed.max((start / 100) as f64) + work * size;
        (100 * claimed as u64).saturating_sub(start) + 2
    })
}

#[test]
fn the_work_under_a_cpu_limit_is_found_at_any_load() {
    for (pause, work) in [(100.0, 0.3), (40.0, 0.3), (40.0, 0.15), (10.0, 0.07)] {
        let model = throttled(pause, work);
        let found = model.services[0].throttling.as_ref().unwrap();
        let mean: f64 = found.work.0.iter().map(|(work, chance)| work * chance).sum();
        assert!((mean / work - 1.0).abs() < 0.1, "every {pause} ms: {mean} for {work}");
        assert!(found.own_times[0].mean() < 2.2e6, "{found:?}");
        assert!(says(&model, "a CPU limit throttles") && !says(&model, "bursts"));
    }
}

#[test]
fn other_slow_requests_are_no_throttling() {
    let of_one_length = served(40.0, |_, size| if size > 1.5 { 102 } else { 2 });
    let stalled = served(40.0, |start, _| 300_u64.saturating_sub(start % 1_730) + 2);
    let slow_ticks = [(4, "1 - web x server 0 5"), (1, "1 - web x server 0 90")].repeat(100);
    for model in [of_one_length, stalled, measured(&slow_ticks)] {
        assert_eq!(model.services[0].throttling, None);
    }
}

#[test]
fn a_replica_at_the_end_of_its_quota_is_not_fitted() {
    assert_eq!(throttled(40.0, 0.38).services[0].throttling, None);
}
