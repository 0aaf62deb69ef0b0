//! Routes that exclude each other, and rare ones.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::*;

fn model_of(traces: impl Iterator<Item = String>) -> Model {
    let traces: Vec<String> = traces.collect();
    measured(&traces.iter().map(|trace| (1, trace.as_str())).collect::<Vec<_>>())
}

#[test]
fn each_request_takes_exactly_one_route_also_behind_a_proxy_and_beside_a_cache() {
    for (routes, each) in [(3, 3), (17, 3), (41, 20)] {
        let model = model_of((0..routes * each).map(|number| {
            let cache = if number % 2 == 0 { "4 2 cache get server 2 1" } else { "" };
            let route = format!("3 2 app{} get server 5 9", number % routes);
            format!("1 - lb any server 0 30\n2 1 door any server 1 20\n{route}\n{cache}")
        }));
        for kind in model.services[..2].iter().flat_map(|service| &service.operations) {
            let calls = kind
                .calls
                .iter()
                .filter(|call| model.services[call.target.service].name != "cache");
            assert_eq!(calls.map(|call| call.chance).collect::<Vec<_>>(), [1.0], "{routes}");
        }
    }
}

#[test]
fn a_second_choice_is_kept_although_each_first_route_is_rare() {
    let model = model_of((0..600).map(|number| {
        let [app, store] = [number % 40, number / 40 % 3];
        format!("1 - door any server 0 30\n2 1 app{app} get server 1 9\n3 1 store{store} get server 11 9")
    }));

    // With three independent calls of a third each, 7 of 27 requests make several.
    let kinds = model.services[0].operations.iter();
    let unsplit = kinds.filter(|kind| kind.calls.iter().any(|call| call.chance < 1.0)).count();
    let impossible = unsplit as f64 / 40.0 * 7.0 / 27.0;
    assert!(impossible <= 0.02, "{unsplit} of the 40 routes draw their stores independently");
}

#[test]
fn independent_calls_stay_in_one_kind() {
    let model = model_of((0..32).map(|number| {
        let made = (0..4).filter(|bit| (number >> bit) & 1 == 1);
        let calls: Vec<_> =
            made.map(|bit| format!("{} 1 app{bit} get server {bit} 1", bit + 2)).collect();
        format!("1 - web page server 0 30\n{}", calls.join("\n"))
    }));
    assert_eq!(model.services[0].operations.len(), 1);
}

#[test]
fn many_rare_independent_calls_are_not_taken_for_routes() {
    let model = model_of((0..1_000_u32).map(|number| {
        let is_made = |app: &u32| {
            BuildHasherDefault::<DefaultHasher>::new().hash_one((number, app)) % 20 == 0
        };
        let calls: Vec<_> = (0..30)
            .filter(is_made)
            .map(|app| format!("{} 1 app{app} get server {app} 1", app + 2))
            .collect();
        format!("1 - web page server 0 40\n{}", calls.join("\n"))
    }));
    let kinds = model.services[0].operations.len();
    assert!(kinds <= 12, "{kinds} kinds");
}

#[test]
fn rare_writes_keep_their_paths_among_many_reads() {
    let paths = ["/billing/refund", "/ledger/close", "/gift/wrap", "/loan/repay", "/tip", "/a/b"];
    for row in ["1,,web,POST PATH,,", "1,,web,POST,PATH,", "1,,web,HTTP POST,,PATH"] {
        let reads = (0..250).map(|number| format!("1,,web,GET /page{},,", number % 25));
        let rows = reads.chain(paths.map(|path| row.replace("PATH", path)));
        let known = measure(table("url.path,http.route", rows)).unwrap().operations();
        for path in paths {
            assert!(
                known.iter().any(|operation| operation.name == format!("POST {path}")),
                "{row}: {path}"
            );
        }
    }
}
