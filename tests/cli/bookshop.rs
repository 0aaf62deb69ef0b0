//! `hms import` of the traces that OpenTelemetry's SDK writes in `experiments/testbeds/proof/bookshop`.

use std::process::Command;
use std::{env, fs};

use serde_json::Value;

use super::{Bench, Ended, repository};

/// Starts the shop behind each proxy, takes its traces and imports them.
fn import_bookshop(bench: &Bench) {
    let python = env::var_os("HMS_PYTHON").unwrap_or_else(|| "python3".into());
    let mut app = Command::new(python);
    app.arg("-B").arg(repository().join("experiments/testbeds/proof/app.py"));
    app.args(["--short", "--hms", env!("CARGO_BIN_EXE_hms"), "--out"]).arg(bench.path("app"));
    if let Some(venv) = env::var_os("HMS_BOOKSHOP_VENV") {
        app.arg("--venv").arg(venv);
    }
    Ended::from(app.output().expect("HMS_PYTHON or python3 starts")).fails(0, &[]);
}

fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    let found = list.as_array().unwrap().iter().find(|item| item["name"] == name);
    found.unwrap_or_else(|| panic!("no {name} in {list}"))
}

/// Whether a number is the truth, or a range includes it.
fn includes(value: &Value, truth: u64) -> bool {
    match value.as_array() {
        Some(ends) => (ends[0].as_u64().unwrap()..=ends[1].as_u64().unwrap()).contains(&truth),
        None => value.as_u64() == Some(truth),
    }
}

#[test]
#[ignore = "needs haproxy, nginx, PostgreSQL, Redis and Python 3.11"]
fn the_import_of_a_real_application_has_its_database_writes_replicas_and_workers() {
    let bench = Bench::new();
    import_bookshop(&bench);
    for proxy in ["haproxy", "nginx"] {
        let file = bench.path(&format!("app/{proxy}/short/original.toml"));
        let text = fs::read_to_string(file).unwrap();
        let model: Value = toml::from_str(&text).unwrap();
        let services = &model["service"];
        assert_eq!(services.as_array().unwrap().len(), 4, "{proxy}: {text}");

        let database = named(services, "postgresql");
        assert_eq!(database["external"], true, "{proxy}: {text}");
        for (statement, is_read) in [("SELECT", true), ("INSERT", false), ("UPDATE", false)] {
            let operation = named(&database["operation"], statement);
            assert_eq!(operation["idempotent"], is_read, "{proxy}: {operation}");
        }

        let cache = named(services, "redis");
        assert_eq!(named(&cache["operation"], "SET")["idempotent"], true, "{proxy}: {cache}");

        let tiers = [("storefront", "catalog", 2, 8), ("catalog", "postgresql", 3, 2)];
        for (name, callee, replicas, workers) in tiers {
            let service = named(services, name);
            assert_eq!(service["operation"][0]["call"][0]["service"], callee, "{proxy}: {service}");
            assert_eq!(service["replicas"], replicas, "{proxy}: {service}");
            assert!(includes(&service["workers"], workers), "{proxy}: {service}");
        }
    }
}
