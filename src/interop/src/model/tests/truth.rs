//! The requests and the model of real traces against `TRUTH.json`, which a script computed.

use std::fs::{self, File};
use std::io::BufReader;

use flate2::read::GzDecoder;
use hms_machine::sorted::SortedMap;
use serde_json::Value;

use crate::model::requests::{Origin, Requests};
use crate::model::{Figures, Model, identity, measure};
use crate::traces::{self, Spans};

/// Checks every file of a folder, and returns the model of each with its truth.
fn check_folder(name: &str) -> Vec<(Model, Value)> {
    let folder = crate::published::path(name);
    let truth = fs::read_to_string(folder.join("TRUTH.json")).unwrap();
    let truth: Value = serde_json::from_str(&truth).unwrap();
    let check = |(name, truth): (&String, &Value)| {
        let file = File::open(folder.join(name)).unwrap();
        let mut spans = Spans::default();
        if name.ends_with(".gz") {
            traces::read(name, BufReader::new(GzDecoder::new(file)), &mut spans).unwrap();
        } else {
            traces::read(name, BufReader::new(file), &mut spans).unwrap();
        }
        identity::name_services(&mut spans).unwrap();
        let requests = Requests::new(spans.list.clone());
        let mut found = counts(&requests, &spans);
        // The script reads only OTLP's status. Envoy marks errors by the attribute `error` instead.
        assert!(found.remove("frontend-proxy errors").is_none_or(|errors| errors == 526));
        assert_eq!(found, true_counts(truth), "{name}");
        check_latencies(&requests, &spans, truth);
        (measure(spans).unwrap(), truth.clone())
    };
    truth["files"].as_object().unwrap().iter().map(check).collect()
}

fn entries(table: &Value) -> impl Iterator<Item = (&String, &Value)> {
    table.as_object().into_iter().flatten()
}

fn true_counts(truth: &Value) -> SortedMap<String, u64> {
    let mut counts = SortedMap::new();
    let mut add =
        |key: String, count: &Value| *counts.entry(key).or_default() += count.as_u64().unwrap();
    for key in ["spans", "duplicates", "traces", "orphans"] {
        add(key.to_owned(), &truth[key]);
    }
    add("roots".to_owned(), &truth["roots"]["count"]);
    for (name, service) in entries(&truth["services"]) {
        add(name.clone(), &service["count"]);
        add(format!("{name} errors"), &service["errors"]);
        entries(&service["edges"])
            .for_each(|(to, traffic)| add(format!("{name} to {to}"), &traffic["calls"]));
        entries(&service["leaf_calls"]).for_each(|(_, calls)| add(format!("{name} leaves"), calls));
    }
    counts.retain(|_, count| *count > 0);
    counts
}

fn counts(requests: &Requests, names: &Spans) -> SortedMap<String, u64> {
    let mut counts = SortedMap::new();
    let mut add =
        |key: &str, count: usize| *counts.entry(key.to_owned()).or_default() += count as u64;
    add("spans", requests.spans.len());
    add("duplicates", requests.duplicates);
    add("traces", requests.traces);
    for request in requests.list.iter().filter(|request| request.origin != Origin::Leaf) {
        let name = names.name(requests.span(request).service);
        add(name, 1);
        add("roots", usize::from(request.origin == Origin::Root));
        add("orphans", usize::from(request.origin == Origin::Orphan));
        add(&format!("{name} errors"), usize::from(requests.span(request).is_marked_as_error()));
        for call in requests.calls(request) {
            match call.origin {
                Origin::Leaf => add(&format!("{name} leaves"), 1),
                _ => add(&format!("{name} to {}", names.name(requests.span(call).service)), 1),
            }
        }
    }
    counts.retain(|_, count| *count > 0);
    counts
}

fn check_latencies(requests: &Requests, names: &Spans, truth: &Value) {
    for (name, service) in entries(&truth["services"]) {
        let own = requests.list.iter().filter(|request| request.origin != Origin::Leaf);
        let own = own
            .map(|request| requests.span(request))
            .filter(|span| names.name(span.service) == name);
        assert_quantiles(&Figures::new(own.map(|span| (span.duration, false))), service);
    }
}

fn assert_quantiles(figures: &Figures, truth: &Value) {
    for (key, time) in [("p50", figures.p50), ("p95", figures.p95), ("p99", figures.p99)] {
        let expected = truth["latency_ms"][key].as_f64().unwrap();
        assert!((time.as_millis_f64() - expected).abs() < 0.002, "{key}: {time}, not {expected}");
    }
}

/// The calls that the model's operations make, by caller and callee.
fn modelled_calls(model: &Model) -> SortedMap<(&str, &str), f64> {
    let mut calls = SortedMap::new();
    for service in &model.services {
        for operation in &service.operations {
            for call in &operation.calls {
                let pair =
                    (service.name.as_str(), model.services[call.target.service].name.as_str());
                *calls.entry(pair).or_default() +=
                    operation.requests as f64 * f64::from(call.count) * call.chance;
            }
        }
    }
    calls
}

fn assert_calls(model: &Model, truth: &Value, tolerance: f64) {
    let calls = modelled_calls(model);
    for (from, service) in entries(&truth["services"]) {
        for (to, traffic) in entries(&service["edges"]) {
            let ours = calls[&(&**from, &**to)];
            let theirs = traffic["calls"].as_f64().unwrap();
            assert!(
                (ours / theirs - 1.0).abs() <= tolerance,
                "{from} to {to}: {ours}, not {theirs}"
            );
        }
    }
}

/// For traces without orphans, errors or cycles, of which the model loses nothing.
fn assert_whole(model: &Model, truth: &Value) {
    assert_calls(model, truth, 1e-9);
    assert_quantiles(&model.figures, &truth["roots"]);
    let rate = model.rate(&model.figures).unwrap();
    assert!((rate - truth["root_rate_per_s"].as_f64().unwrap()).abs() < 0.002, "{rate}");
    for service in &model.services {
        let order = &truth["services"][&service.name]["order"];
        let is_parallel = order["parallel"].as_u64() > order["sequential"].as_u64();
        let mut calls = service.operations.iter().flat_map(|operation| &operation.calls);
        assert_eq!(calls.any(|call| call.stage.is_some()), is_parallel, "{}", service.name);
    }
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn span_tables_of_online_boutique_agree_with_the_truth() {
    for (model, truth) in check_folder("traces-csv-online-boutique") {
        assert_whole(&model, &truth);
    }
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn jaeger_traces_of_the_media_service_agree_with_the_truth() {
    for (model, truth) in check_folder("traces-jaeger-media") {
        assert_whole(&model, &truth);
    }
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn otlp_traces_of_the_demo_agree_with_the_truth() {
    for (model, truth) in check_folder("traces-otlp-otel-demo") {
        assert_calls(&model, &truth, 0.01);
        let cart = model.services.iter().find(|service| service.name == "cartservice").unwrap();
        assert!(cart.figures.requests > 500 && cart.figures.error_rate() == 1.0);
    }
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn zipkin_traces_agree_with_the_truth() {
    for (model, truth) in check_folder("traces-zipkin") {
        assert_eq!(model.window, None);
        assert_quantiles(&model.figures, &truth["roots"]);
    }
}
