//! `hms export --to`: from imported files through a search to a patch of these files.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use serde_json::json;

use super::{Bench, Ended, repository};

pub(super) const HAPROXY: &str = "\
defaults
    mode http
    timeout connect 1s
    timeout server 50s

frontend door
    bind :8080
    default_backend store

# Three of them.
backend store
    server one 127.0.0.1:9001
    server two 127.0.0.1:9002
    server three 127.0.0.1:9003
";

const GRPC: &str = r#"{
  "methodConfig": [
    {
      "name": [{ "service": "shop.v1.Store", "method": "Get" }],
      "timeout": "2s",
      "retryPolicy": {
        "maxAttempts": 3,
        "initialBackoff": "0.01s",
        "maxBackoff": "0.1s",
        "backoffMultiplier": 2,
        "retryableStatusCodes": ["UNAVAILABLE"]
      }
    }
  ]
}
"#;

pub(super) const ERRORS: &str =
    "[[fault]]\nkind = \"errors\"\nat = \"3s\"\nshare = 0.1\ntarget = { service = \"store\" }\n";

pub(super) fn hms(bench: &Bench, line: &str) -> Ended {
    bench.hms(&line.split(' ').collect::<Vec<_>>())
}

pub(super) fn read(bench: &Bench, name: &str) -> String {
    fs::read_to_string(bench.path(name)).unwrap()
}

#[track_caller]
pub(super) fn git(folder: &Path, arguments: &[&str]) {
    Ended::from(Command::new("git").args(arguments).current_dir(folder).output().unwrap()).ok();
}

/// Imports files, adds a fault, and searches into the folder `evolved`.
fn evolve_with(bench: &Bench, files: &str, fault: &str, flags: &str) -> Ended {
    hms(bench, &format!("import {files} --out my.toml --no-faults")).ok();
    // These tests are about files, so everything may be retried, and the load counts as known.
    let scenario = read(bench, "my.toml")
        .replace("idempotent = false", "idempotent = true")
        .replace("  # assumed\n", "\n");
    let without_slos = scenario.split("[[slo]]").next().unwrap();
    bench.write("my.toml", &format!("{without_slos}{fault}"));
    let short = "--set run.duration=10s --set run.warmup=3s";
    let ended = hms(bench, &format!("evolve my.toml --out evolved {short} {flags}"));
    ended.ok();
    ended
}

/// The same with a single switch to choose, so that any search finds the same winner at once.
pub(super) fn evolve(bench: &Bench, files: &str, fault: &str) {
    evolve_with(bench, files, fault, "--genes retry.errors --trials 20 --no-stress");
}

/// A folder with `haproxy.cfg`, its import and its search, which runs once for all tests.
pub(super) fn searched_haproxy() -> Bench {
    const FOLDERS: [&str; 3] = ["", "evolved", "evolved/best"];
    static FILES: LazyLock<[BTreeMap<PathBuf, Vec<u8>>; 3]> = LazyLock::new(|| {
        let bench = Bench::new();
        bench.write("haproxy.cfg", HAPROXY);
        evolve(&bench, "haproxy.cfg", ERRORS);
        FOLDERS.map(|folder| bench.files(folder))
    });

    let bench = Bench::new();
    for (folder, files) in FOLDERS.iter().zip(&*FILES) {
        fs::create_dir_all(bench.path(folder)).unwrap();
        for (name, bytes) in files {
            fs::write(bench.path(folder).join(name), bytes).unwrap();
        }
    }
    bench
}

/// The error rate of the scenario with a stack, on a seed that no search uses.
fn error_rate(bench: &Bench, stack: &str) -> f64 {
    let short = "--set run.duration=40s --set run.warmup=3s";
    let run = hms(bench, &format!("run my.toml --stack {stack} --seed 77 --json {short}")).json();
    run["objectives"]["client_loss"]["value"].as_f64().unwrap()
}

#[test]
fn a_patch_applies_below_the_top_of_a_repository_and_imports_as_the_recommendation() {
    let bench = Bench::new();
    fs::create_dir_all(bench.path("site/proxy")).unwrap();
    bench.write("site/proxy/haproxy.cfg", HAPROXY);
    // A backup is neither read nor patched.
    bench.write("site/proxy/haproxy.cfg.orig", HAPROXY);
    let searched = evolve_with(&bench, "site", ERRORS, "--trials 100");
    assert!(searched.stderr.ends_with("hms export evolved --to haproxy\n"), "{}", searched.stderr);

    let line = ["export", "../evolved", "--to", "haproxy", "--patch", "."];
    let mut in_site = bench.command(&line);
    let exported = Ended::from(in_site.current_dir(bench.path("site")).output().unwrap());
    assert!(exported.ok().starts_with("--- a/proxy/haproxy.cfg\n"), "{}", exported.stdout);
    assert!(exported.stderr.contains("The gain is confirmed"), "{}", exported.stderr);
    assert_eq!(read(&bench, "site/proxy/haproxy.cfg"), HAPROXY);

    bench.write("changes.diff", &exported.stdout);
    git(&bench.path(""), &["init", "--quiet"]);
    git(&bench.path("site"), &["apply", "../changes.diff"]);
    let patched = read(&bench, "site/proxy/haproxy.cfg");
    assert!(patched.contains("# Three of them.") && patched.contains("retry-on"), "{patched}");
    hms(&bench, "import site --out again.toml").ok();
    let after = error_rate(&bench, "again.stack.toml");
    assert!((after - error_rate(&bench, "evolved")).abs() < 1e-12);
    assert!(after < 0.5 * error_rate(&bench, "my.stack.toml"));
    hms(&bench, "export evolved --to haproxy --patch site").fails(2, &["settings already"]);
}

#[test]
fn an_export_replaces_no_file_and_names_what_it_cannot_write() {
    let bench = searched_haproxy();
    // The folder has all that an export needs.
    fs::remove_file(bench.path("my.toml")).unwrap();
    let export = |rest: &str| hms(&bench, &format!("export evolved --to {rest}"));

    let fragment = export("haproxy");
    assert!(fragment.ok().contains("backend store\n"), "{}", fragment.stdout);
    assert_eq!(export("haproxy --out new.cfg").ok(), "");
    assert_eq!(read(&bench, "new.cfg"), fragment.stdout);
    export("haproxy --out haproxy.cfg").fails(2, &["haproxy.cfg: the file exists", "--force"]);
    export("haproxy --patch haproxy.cfg --out haproxy.cfg --force").fails(2, &["files to patch"]);
    assert_eq!(read(&bench, "haproxy.cfg"), HAPROXY);

    export("kubernetes").fails(2, &["none of the changes", "retry.errors = true"]);
    export("nginx --patch haproxy.cfg").fails(2, &["none of the changes", "no upstream"]);
    export("haproxy --patch missing").fails(2, &["missing: there is no such file"]);
    fs::write(bench.path("latin.cfg"), [b"# caf\xe9\n", HAPROXY.as_bytes()].concat()).unwrap();
    export("haproxy --patch latin.cfg").fails(2, &["latin.cfg", "UTF-8"]);

    let elsewhere = Bench::new();
    elsewhere.write("haproxy.cfg", HAPROXY);
    let path = elsewhere.path("haproxy.cfg").display().to_string();
    let line = ["export", "evolved", "--to", "haproxy", "--json", "--patch", &path];
    let outside = bench.hms(&line).json();
    assert_eq!(outside["files"], json!(["haproxy.cfg"]));
    assert_eq!(outside["root"], json!(elsewhere.path("").canonicalize().unwrap()));
    assert_eq!(outside["remeasured"], false);
}

#[test]
fn an_export_is_measured_again_only_if_a_setting_that_it_leaves_out_can_act() {
    let bench = searched_haproxy();
    let stored: serde_json::Value =
        serde_json::from_str(&read(&bench, "evolved/recommendation.json")).unwrap();

    for is_on in [false, true] {
        let mut with_breaker = stored.clone();
        with_breaker["changes"] = json!(format!(
            "{}\n[[override]]\nbreaker.enabled = {is_on}\nbreaker.window_calls = 33\n",
            stored["changes"].as_str().unwrap()
        ));
        bench.write("evolved/recommendation.json", &with_breaker.to_string());

        let exported = hms(&bench, "export evolved --to haproxy --json").json();
        assert!(exported["omitted"].to_string().contains("breaker.window_calls"), "{exported}");
        assert_eq!(exported["remeasured"], is_on);
    }
}

#[test]
fn all_kinds_of_a_method_get_its_change_and_the_verdict_is_measured_for_that() {
    let bench = Bench::new();
    let mut spans = "trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n".to_owned();
    for trace in 1..=200_u64 {
        let start = 1_700_000_000_000 + 50 * trace;
        spans += &format!("{trace},1,,web,page,{start},60\n");
        spans += &format!("{trace},2,1,store,shop.v1.Store/Get,{},20\n", start + 1);
        spans += &format!("{trace},3,1,store,shop.v1.Store/Put,{},20\n", start + 25);
        if trace % 2 == 1 {
            spans += &format!("{trace},4,2,db,read,{},10\n", start + 2);
        }
    }
    bench.write("spans.csv", &spans);
    bench.write("grpc.json", GRPC);
    let flags = "--genes retry --trials 40 --no-stress";
    evolve_with(&bench, "spans.csv grpc.json", &ERRORS.replace("store", "db"), flags);
    assert!(read(&bench, "my.stack.toml").contains("operation = \"Get#2\""));

    // Whatever the search has found: this change concerns only one of the two kinds.
    let mut stored: serde_json::Value =
        serde_json::from_str(&read(&bench, "evolved/recommendation.json")).unwrap();
    stored["changes"] = json!(
        "[[override]]\nto = \"store\"\noperation = \"Get#2\"\nretry.errors = true\n\
         retry.attempts = 8\noutlier.enabled = true\n"
    );
    stored["verdict"]["headlines"] = json!(["of the search"]);
    bench.write("evolved/recommendation.json", &stored.to_string());
    let exported = hms(&bench, "export evolved --to grpc --patch grpc.json --out changes.diff");
    assert_eq!(exported.ok(), "");
    for part in [
        "calls to store (Get): retry.attempts = 5 (the search had 8)",
        "calls to store (Get): retry.errors = true (the search had false)",
        "outlier.enabled = true: gRPC has no such setting",
        "Measured again",
        "The gain is confirmed in 40 newly drawn cases",
        "git apply changes.diff",
    ] {
        assert!(exported.stderr.contains(part), "no `{part}` in:\n{}", exported.stderr);
    }
    assert!(!exported.stderr.contains("of the search"), "{}", exported.stderr);
    git(&bench.path(""), &["apply", "changes.diff"]);
    let patched = read(&bench, "grpc.json");
    assert!(patched.contains("INTERNAL") && !patched.contains('#'), "{patched}");
}

#[test]
fn changes_whose_written_part_does_harm_are_refused() {
    let bench = searched_haproxy();
    // Whatever the search has found: HAProxy takes only the timeout, which few responses meet.
    let mut stored: serde_json::Value =
        serde_json::from_str(&read(&bench, "evolved/recommendation.json")).unwrap();
    stored["changes"] =
        json!("[[override]]\nto = \"store\"\ntimeout = \"1ms\"\noutlier.enabled = true\n");
    bench.write("evolved/recommendation.json", &stored.to_string());

    let refused = hms(&bench, "export evolved --to haproxy --patch haproxy.cfg --out changes.diff");
    refused.fails(7, &["nothing was written", "significantly worse", "outlier.enabled = true"]);
    assert!(!bench.path("changes.diff").exists());
    let fragment = hms(&bench, "export evolved --to haproxy");
    fragment.fails(7, &["significantly worse"]);
    assert_eq!(fragment.stdout, "");
}

#[test]
fn a_folder_without_confirmed_changes_says_what_it_holds() {
    let bench = Bench::new();
    let export = |folder: &str| hms(&bench, &format!("export {folder} --to haproxy"));
    export("nowhere").fails(2, &["nowhere does not exist", "hms evolve SCENARIO"]);
    bench.quick_run("run", &[]).ok();
    export("run").fails(2, &["holds a single run"]);
    hms(&bench, "export run").fails(2, &["--to", "--table"]);
    hms(&bench, "export run --table runs --patch run").fails(2, &["cannot be used with"]);

    // No setting helps where every request fails.
    bench.write("haproxy.cfg", HAPROXY);
    evolve(&bench, "haproxy.cfg", &ERRORS.replace("0.1", "1.0"));
    export("evolved").fails(2, &["no confirmed change", "Keep your settings"]);
    bench.write("evolved/recommendation.json", "{");
    export("evolved").fails(2, &["recommendation.json", "--fresh"]);
    fs::remove_file(bench.path("evolved/answer.json")).unwrap();
    export("evolved").fails(2, &["has not ended", "`hms evolve evolved` continues it"]);
    fs::remove_file(bench.path("evolved/search.toml")).unwrap();
    export("evolved").fails(2, &["campaign"]);
}

/// Runs the short form of `experiments/testbeds/proof`, which fails if a program is missing.
fn assert_patch_helps_and_repeats_no_write(proxy: &str) {
    let bench = Bench::new();
    let python = std::env::var_os("HMS_PYTHON").unwrap_or_else(|| "python3".into());
    let mut proof = Command::new(python);
    proof.arg("-B").arg(repository().join("experiments/testbeds/proof/proof.py"));
    proof.args(["--short", "--proxy", proxy, "--hms", env!("CARGO_BIN_EXE_hms"), "--out"]);
    let output = proof.arg(bench.path("proof")).output().expect("HMS_PYTHON or python3 starts");
    let ended = Ended::from(output);
    assert!(ended.stdout.contains("met in 1 of 1"), "{}{}", ended.stdout, ended.stderr);
    ended.fails(0, &[]);
}

#[test]
#[ignore = "needs haproxy and Python 3.11"]
fn a_patch_lowers_the_errors_of_a_real_haproxy_and_repeats_no_write() {
    assert_patch_helps_and_repeats_no_write("haproxy");
}

#[test]
#[ignore = "needs nginx and Python 3.11"]
fn a_patch_lowers_the_errors_of_a_real_nginx_and_repeats_no_write() {
    assert_patch_helps_and_repeats_no_write("nginx");
}

#[test]
#[ignore = "needs HMS_PYTHON with grpcio"]
fn a_patch_lowers_the_errors_of_real_grpc_and_repeats_no_write() {
    assert_patch_helps_and_repeats_no_write("grpc");
}
