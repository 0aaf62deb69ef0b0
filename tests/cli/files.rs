//! `hms check`, `hms schema`, `hms export`.

use super::{Bench, quickstart, repository};

#[test]
fn every_file_of_the_repository_is_right() {
    let bench = Bench::new();
    let mut paths = vec![repository().join("experiments")];
    let mut files = Vec::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|ending| ending == "toml") {
            let text = std::fs::read_to_string(&path).unwrap();
            // These need data that each user fetches; their message says how.
            if !text.contains("../results/") && !text.contains("${HMS_DATASETS}") {
                files.push(path);
            }
        }
    }
    assert!(files.len() > 100, "{files:?}");
    super::Ended::from(bench.command(&["check"]).args(files).output().unwrap()).ok();
}

#[test]
fn all_broken_files_are_reported_and_the_whole_ones_too() {
    let bench = Bench::new();
    bench.write("a.toml", "version = 1\n[cluster]\nnodes = 0\n");
    bench.write("b.toml", "version = 1\n[cluster]\nnodse = 3\n");
    let ended = bench.hms(&["check", "a.toml", &quickstart(), "b.toml"]);
    ended.fails(2, &["a.toml:3:9", "b.toml:3:1", "did you mean `nodes`?"]);
    assert!(ended.stdout.contains("scenario quickstart"), "{}", ended.stdout);
}

#[test]
fn the_default_stack_explains_every_parameter_and_is_read_back() {
    let bench = Bench::new();
    let text = bench.hms(&["schema", "stack", "--toml"]).ok().to_owned();
    assert!(
        text.contains("[supervisor]") && text.contains("# Time between two heartbeats"),
        "{text}"
    );
    bench.write("stack.toml", &text);
    bench.hms(&["check", "stack.toml"]).ok();
}

#[test]
fn check_warns_of_a_stated_start_timeout_below_the_start_up_time() {
    let bench = Bench::new();
    let service = "service = [{ name = 'index', startup = '200s' }]";
    bench.write("slow.toml", &format!("version = 1\ncluster.nodes = 1\n{service}"));
    let warns = |settings: &str| {
        bench.write("stack.toml", &format!("version = 1\n{settings}"));
        bench.hms(&["check", "slow.toml", "stack.toml"]).ok().contains("service index takes up to")
    };
    let short = "supervisor.start_timeout = '1min'";
    assert!(warns(short) && warns(&format!("[[override]]\nservice = 'index'\n{short}")));
    assert!(!warns("supervisor.start_timeout = '5min'") && !warns("supervisor.drain = true"));
}

#[test]
fn check_warns_of_liveness_probes_that_a_healthy_replica_cannot_answer_in_time() {
    let bench = Bench::new();
    let warns = |service: &str, failures: u32| {
        let scenario =
            format!("version = 1\ncluster.nodes = 1\nservice = [{{ name = 'api', {service} }}]");
        bench.write("slow.toml", &format!("stack = 'stack.toml'\n{scenario}"));
        bench.write("stack.toml", &format!("supervisor.probe_failures = {failures}"));
        bench.hms(&["check", "slow.toml"]).ok().contains("can take 1s to answer a probe")
    };
    for service in ["slowest_check = '1s'", "health = 'workers', workers = 1, work = '1s'"] {
        assert!(warns(service, 3) && !warns(service, 5), "{service}");
    }
}

#[test]
fn schemas_are_json_and_have_a_form_to_read() {
    let bench = Bench::new();
    for subject in ["scenario", "stack", "campaign"] {
        let schema = bench.hms(&["schema", subject]).json();
        assert_eq!(schema["$schema"], "http://json-schema.org/draft-07/schema#", "{subject}");
        assert!(bench.hms(&["schema", subject, "--markdown"]).ok().contains('|'), "{subject}");
    }
    assert!(bench.hms(&["schema", "results"]).ok().contains("`trace_hash`"));
    bench.hms(&["schema", "--toml"]).fails(2, &["hms schema stack --toml"]);
}

#[test]
fn tables_are_exported_in_each_format() {
    let bench = Bench::new();
    bench.hms(&["run", &quickstart(), "--quiet", "--out", "a"]).ok();
    let csv = bench.hms(&["export", "a", "--table", "incidents"]).ok().to_owned();
    assert_eq!(csv.lines().count(), 7, "{csv}");
    assert!(csv.lines().next().unwrap().contains("run_id,"), "{csv}");
    let lines =
        bench.hms(&["export", "a", "--table", "incidents", "--format", "jsonl"]).ok().to_owned();
    let first: serde_json::Value = serde_json::from_str(lines.lines().next().unwrap()).unwrap();
    assert_eq!(first["kind"], "agent_crash");
    bench
        .hms(&[
            "export",
            "a",
            "--table",
            "series",
            "--format",
            "parquet",
            "--out",
            "series.parquet",
        ])
        .ok();
    assert_eq!(&std::fs::read(bench.path("series.parquet")).unwrap()[..4], b"PAR1");
}

#[test]
fn an_unknown_table_is_rejected_with_those_that_exist() {
    Bench::new()
        .hms(&["export", "a", "--table", "incident"])
        .fails(2, &["incidents", "series", "a similar value exists"]);
}

#[test]
fn a_damaged_table_is_not_exported() {
    let bench = Bench::new();
    bench.quick_run("a", &[]).ok();
    let mut bytes = std::fs::read(bench.path("a/series.parquet")).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(bench.path("a/series.parquet"), bytes).unwrap();
    bench
        .hms(&["export", "a", "--table", "series"])
        .fails(1, &["series.parquet differs from what was written"]);
}

#[test]
fn a_search_says_first_and_in_its_answer_that_errors_come_from_the_start_of_the_cluster() {
    let bench = Bench::new();
    bench.write(
        "cold.toml",
        "version = 1
        run = { duration = '7s', warmup = '3s' }
        cluster.nodes = 1
        service = [{ name = 'api', startup = '2s', needs = ['db'] }, { name = 'db', startup = '2s' }]
        load = [{ service = 'api', arrivals = '10/s', timeout = '200ms' }]",
    );
    let search = ["evolve", "cold.toml", "--genes", "retry", "--trials", "20", "--no-stress"];
    let hms = |more: &[&str]| bench.hms(&[&search, more].concat());

    let warning = "api needs up to 4.0 s to be ready";
    hms(&["--dry-run"]).fails(0, &[warning, "run.running = true", "run.warmup = \"6s\""]);
    assert!(hms(&["--json"]).json()["warnings"].to_string().contains(warning));
    for fix in ["run.running=true", "run.warmup=6s"] {
        let planned = hms(&["--dry-run", "--set", fix]);
        assert!(!planned.ok().is_empty() && !planned.stderr.contains(warning), "{fix}");
    }
}

#[test]
fn every_value_of_a_large_campaign_is_checked() {
    let bench = Bench::new();
    bench
        .write("tiny.toml", "version = 1\ncluster = { nodes = 3 }\nservice = [{ name = 'api' }]\n");
    let push = |attempts| {
        format!("[{{ kind = 'push', at = '5s', set = {{ retry.attempts = {attempts} }} }}]")
    };
    let queues: Vec<u32> = (1..=1_000).collect();
    let campaign = format!(
        "version = 1\nscenario = 'tiny.toml'\nreplicates = 1\n[axes]\n\
         'scenario.fault' = [{}, {}]\n'scenario.service.api.queue' = {queues:?}\n",
        push(2),
        push(0)
    );
    bench.write("large.toml", &campaign);
    let ended = bench.hms(&["check", "large.toml"]);
    let told = ended.ok().to_owned() + &ended.stderr;
    assert!(told.contains("in configuration 1000 ") && told.contains("refuses the push"), "{told}");
}
