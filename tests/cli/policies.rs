//! Searches that change many services at once: policies, and the remedies of weak points.

use serde_json::Value;

use super::Bench;

/// `web` and three tiers of five services. Only `pay` takes writes.
fn tiers(bench: &Bench) {
    let mut text = "version = 1
        name = 'tiers'
        stack = 'istio'
        run = { duration = '33s', warmup = '3s', running = true }
        cluster.nodes = 3
        episodes = { gray = 1, errors = 1 }
        load = [{ service = 'web', arrivals = '8/s', timeout = '10s', mix = { page = 4, buy = 1 } }]
        [[service]]
        name = 'pay'
        replicas = 2
        operation = [{ name = 'charge', method = 'POST', idempotent = false }]
        [[service]]
        name = 'web'
        replicas = 2
        fixed = ['retries']
        [[service.operation]]
        name = 'buy'
        method = 'POST'
        call = [{ service = 'pay' }]
        [[service.operation]]
        name = 'page'
        method = 'GET'
        call = [{ service = 'a0' }, { service = 'a1' }, { service = 'a2' }, { service = 'a3' }, { service = 'a4' }]
        "
    .to_owned();
    for (tier, next) in [("a", Some("b")), ("b", Some("c")), ("c", None)] {
        for number in 0..5 {
            text += &format!("[[service]]\nname = '{tier}{number}'\nreplicas = 2\n");
            text.extend(next.map(|next| format!("call = [{{ service = '{next}{number}' }}]\n")));
        }
    }
    bench.write("tiers.toml", &text);
}

fn texts(answer: &Value) -> Vec<&str> {
    let changes = answer["changes"].as_array().unwrap();
    changes.iter().map(|change| change["text"].as_str().unwrap()).collect()
}

#[test]
fn many_services_get_one_line_for_a_policy_which_the_export_writes_for_each_but_the_write() {
    let bench = Bench::new();
    tiers(&bench);
    let genes = "retry.errors,retry.attempts";
    let search = ["evolve", "tiers.toml", "--genes", genes, "--trials", "100", "--no-stress"];
    let answer = bench.hms(&[&search[..], &["--out", "out", "--json"]].concat()).json();

    assert_eq!(answer["verdict"], "confirmed", "{answer:#}");
    assert!(answer["improvement"]["estimate"].as_f64() > Some(0.6), "{answer:#}");
    let changes = texts(&answer);
    assert!(
        changes[0].starts_with("calls between services (reads only): retry on errors"),
        "{changes:?}"
    );
    assert_eq!(changes.len(), 2, "{changes:?}");

    let report = std::fs::read_to_string(bench.path("out/report.md")).unwrap();
    assert!(
        report.contains("Errors fall by") && report.contains("Of those that remain"),
        "{report}"
    );

    let export = bench.hms(&["export", "out", "--to", "istio"]);
    let retried = export.ok().split("\n---").filter(|object| object.contains("500"));
    let retried: Vec<&str> = retried.collect();
    assert_eq!(retried.len(), 15, "{}", export.ok());
    assert!(retried.iter().all(|object| !object.contains("pay") && !object.contains("web")));
}

#[test]
fn among_many_services_only_the_entry_and_the_busiest_get_exceptions() {
    let bench = Bench::new();
    tiers(&bench);
    let plan =
        bench.hms(&["evolve", "tiers.toml", "--genes", "timeout", "--dry-run", "--json"]).json();
    let genes = plan["genes"].as_array().unwrap();
    let places: Vec<&str> = genes.iter().map(|gene| gene["place"].as_str().unwrap()).collect();

    let exceptions = places.iter().filter(|place| place.contains('→') && !place.contains("reads"));
    assert_eq!(exceptions.count(), 5, "{places:?}");
    for policy in ["calls between services", "calls of the last level"] {
        assert!(places.contains(&policy), "{places:?}");
    }
}

#[test]
fn a_readiness_delay_far_beyond_the_start_is_shortened_and_exported() {
    let bench = Bench::new();
    let service = |name: &str| format!("[[service]]\nname = '{name}'\nstartup = ['2s', '20s']\n");
    let scenario = "version = 1
        stack = 'today.toml'
        run = { duration = '143s', warmup = '3s', running = true }
        cluster.nodes = 3
        episodes = { down = 1, slow_start = 1 }
        load = [{ service = 'shop', arrivals = '2/s', timeout = '10s' }]\n";
    let services = service("shop") + "call = [{ service = 'stock' }]\n" + &service("stock");
    bench.write("late.toml", &(scenario.to_owned() + &services));
    let probes = "probes = { liveness = false, readiness_initial_delay_seconds = 120 }";
    bench.write("today.toml", &format!("extends = ['kubernetes', 'istio']\n{probes}"));

    let search =
        ["evolve", "late.toml", "--trials", "150", "--no-stress", "--out", "out", "--json"];
    let answer = bench.hms(&search).json();
    assert!(texts(&answer)[0].starts_with("shop, stock: readiness probe delay"), "{answer:#}");
    assert!(answer["improvement"]["low"].as_f64() > Some(0.5), "{answer:#}");
    assert!(!answer["family"]["weak_points"].to_string().contains("readiness delay"));

    let export = bench.hms(&["export", "out", "--to", "kubernetes"]);
    assert_eq!(export.ok().matches("initialDelaySeconds").count(), 2, "{}", export.ok());
}
