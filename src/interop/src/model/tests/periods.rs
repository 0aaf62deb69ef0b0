use super::*;

/// Periods an hour apart, of 200 requests each, with so many ms between two.
fn at_loads(periods: &[(u64, Trace<'_>)]) -> Model {
    let traces = (0..).zip(periods).flat_map(|(hour, (pause, trace))| {
        (0..200).map(move |request| (hour * 3_600_000 + request * pause, *trace))
    });
    measure(spans(traces)).unwrap()
}

const SLOWER: Trace<'_> = "1 - web page server 0 34\n2 1 db get server 2 24";

#[test]
fn the_highest_calm_load_is_modelled_and_not_the_average() {
    let overloaded = "1 - web page server 0 900\n2 1 mail send server 2 24";
    let model = at_loads(&[(160, PAGE), (20, overloaded), (40, SLOWER)]);
    assert_eq!(outline(&model), ["db get 24:", "web page 10: db"]);
    assert_eq!(model.rate(&model.figures), Some(25.0));
    assert_eq!(model.periods.loads, Some(0.25..=2.0));
    assert_eq!([model.periods.growth["web"], model.periods.growth["db"]], [0.0, 4e6]);
    assert!(says(&model, "services that appear only at other levels of load: mail"));
}

#[test]
fn periods_of_one_load_or_of_different_entries_are_modelled_together() {
    for other in [(80, SLOWER), (20, "1 - admin list server 0 5")] {
        let model = at_loads(&[(100, PAGE), other]);
        assert_eq!((model.figures.requests, model.periods.loads), (400, None));
    }
}
