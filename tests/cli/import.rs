//! `hms import`, and `hms check --against`.

use std::fs;
use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use hms_results::export::{Format, Sheet};
use serde_json::Value;

use super::accuracy::system;
use super::{Bench, Ended};

const HAPROXY: &str = "\
defaults
  mode http
  timeout connect 1s
  timeout server 750ms
  stats auth admin:hunter2
frontend door
  bind :8080
  default_backend web
backend web
  server one 127.0.0.1:9001 check
  server two 127.0.0.1:9002 check
";

/// A table of so many requests at 10/s, in which `web` takes 5 ms and calls `db`.
fn spans(requests: u64, db_millis: u64) -> String {
    let mut table =
        "trace_id,span_id,parent_id,service,name,start_ms,duration_ms,user\n".to_owned();
    for trace in 1..=requests {
        let (start, total) = (1_700_000_000_000 + 100 * trace, db_millis + 5);
        table += &format!("{trace},1,,web,page,{start},{total},ann@example.com\n");
        table += &format!("{trace},2,1,db,get,{},{db_millis},\n", start + 1);
    }
    table
}

fn with_spans(requests: u64) -> Bench {
    let bench = Bench::new();
    bench.write("spans.csv", &spans(requests, 20));
    bench
}

fn hms(bench: &Bench, line: &str) -> Ended {
    bench.hms(&line.split(' ').collect::<Vec<_>>())
}

fn read(bench: &Bench, name: &str) -> String {
    fs::read_to_string(bench.path(name)).unwrap()
}

fn gzip(text: &str) -> Vec<u8> {
    let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
    packer.write_all(text.as_bytes()).unwrap();
    packer.finish().unwrap()
}

#[track_caller]
fn assert_near(value: &Value, expected: f64) {
    assert!((value.as_f64().unwrap() / expected - 1.0).abs() < 0.06, "{value} is not {expected}");
}

#[test]
fn traces_and_settings_join_into_a_scenario_that_runs() {
    let bench = with_spans(120);
    fs::create_dir_all(bench.path("config/.git")).unwrap();
    bench.write("config/any-name", HAPROXY);
    bench.write("config/README", "Nothing to import.\n");
    bench.write("config/.git/hidden", &HAPROXY.replace("750ms", "1ms"));
    let imported = hms(&bench, "import spans.csv config --out my.toml --details");
    let text = imported.ok();
    for part in
        ["\nmeasured\n", "\nread\n", "\nassumed\n", "\nignored\n", "README", "model matches"]
    {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
    let (scenario, stack) = (read(&bench, "my.toml"), read(&bench, "my.stack.toml"));
    assert!(scenario.contains("replicas = 2  # read"), "{scenario}");
    assert!(stack.contains("\"750ms\"") && !stack.contains("hidden"), "{stack}");
    for output in [text, &imported.stderr, &scenario, &stack] {
        assert!(!output.contains("hunter2") && !output.contains("example.com"), "{output}");
    }
    assert!(!hms(&bench, "check my.toml").ok().contains("warning"));
    let run = hms(&bench, "run my.toml --json").json();
    assert!(run["incidents"].as_u64().unwrap() > 0);
    assert_near(&run["objectives"]["latency_p50"]["value"], 0.025);
}

#[test]
fn settings_alone_give_a_scenario_without_a_model_check() {
    let bench = Bench::new();
    bench.write("haproxy.cfg", HAPROXY);
    let imported =
        hms(&bench, "import haproxy.cfg --out deep/er/my.toml --no-faults --json").json();
    assert_eq!(imported["check"], Value::Null);
    assert_eq!(imported["stack"], "deep/er/my.stack.toml");
    assert!(hms(&bench, "check deep/er/my.toml").ok().contains("0 faults"));
}

#[test]
fn an_import_does_not_wait_for_the_check_of_a_huge_load() {
    let imported = hms(&with_spans(12), "import spans.csv --sampling 0.00001 --out my.toml --json");
    assert_eq!(imported.json()["check"], Value::Null);
    assert!(imported.stderr.contains("could not be checked"), "{}", imported.stderr);
}

#[test]
fn packed_utf_16_and_parquet_files_give_the_scenario_of_the_plain_one() {
    let (bench, table) = (with_spans(12), spans(12, 20));
    fs::write(bench.path("gzip"), gzip(&table)).unwrap();
    let wide =
        format!("\u{feff}{table}").encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    fs::write(bench.path("utf-16"), wide).unwrap();
    let rows: Vec<Vec<&str>> = table.lines().skip(1).map(|row| row.split(',').collect()).collect();
    let texts = |column: usize| rows.iter().map(move |row| Some(row[column]));
    let numbers = |column: usize| rows.iter().map(move |row| row[column].parse::<f64>().ok());
    let sheet = Sheet::new("spans")
        .texts("user", texts(7))
        .numbers("duration_ms", numbers(6))
        .texts("trace_id", texts(0))
        .numbers("span_id", numbers(1))
        .numbers("parent_id", numbers(2))
        .texts("service", texts(3))
        .texts("name", texts(4))
        .numbers("start_ms", numbers(5));
    sheet.write(Format::Parquet, &mut fs::File::create(bench.path("parquet")).unwrap()).unwrap();
    let scenarios =
        ["spans.csv", "spans.csv ./spans.csv", "gzip", "utf-16", "parquet"].map(|files| {
            hms(&bench, &format!("import {files} --out my.toml --force")).ok();
            read(&bench, "my.toml")
        });
    assert!(scenarios[0].contains("arrivals = \"10/s\""), "{}", scenarios[0]);
    assert!(scenarios.iter().all(|scenario| *scenario == scenarios[0]));
}

#[test]
fn only_force_replaces_a_file_and_nothing_replaces_an_input() {
    let bench = with_spans(12);
    for taken in ["my.toml", "my.stack.toml"] {
        bench.write(taken, "mine");
        hms(&bench, "import spans.csv --out my.toml").fails(2, &[taken, "--force"]);
        assert_eq!(read(&bench, taken), "mine");
        fs::remove_file(bench.path(taken)).unwrap();
    }
    hms(&bench, "import . --out spans.csv --force").fails(2, &["is being imported"]);
    hms(&bench, "import spans.csv --out . --force").fails(2, &["is a folder"]);
    assert_eq!(read(&bench, "spans.csv"), spans(12, 20));
    assert_eq!(fs::read_dir(bench.path("")).unwrap().count(), 1);
}

#[test]
fn bad_input_is_told_with_place_cause_and_fix_and_leaves_nothing() {
    let bench = with_spans(120);
    let packed = gzip(&spans(120, 20));
    fs::write(bench.path("cut.gz"), &packed[..packed.len() / 2]).unwrap();
    bench.write("short.csv", &(spans(2, 20) + "3,1,,web\n"));
    bench.write("notes.txt", "Nothing to import.\n");
    bench.write("broken.parquet", "PAR1 and no more than that");
    fs::create_dir(bench.path("empty")).unwrap();
    for (arguments, cause) in [
        ("missing.json", "missing.json: there is no such file"),
        ("cut.gz", "cut.gz: the file is truncated"),
        ("short.csv", "short.csv:6: the row has 4 columns"),
        ("notes.txt", "notes.txt: the file has no traces or settings"),
        ("broken.parquet", "broken.parquet: the Parquet file is damaged"),
        ("empty", "empty: the folder has no files"),
        ("--sampling 5", "the sampling ratio is 5"),
        ("--sampling 0.01 --clients 1", "at least 26"),
    ] {
        hms(&bench, &format!("import spans.csv {arguments} --out out/my.toml"))
            .fails(2, &[cause, "fix: "]);
        assert!(!bench.path("out").exists(), "{arguments}");
    }
}

#[test]
fn doubtful_names_of_services_get_a_warning_without_details() {
    let bench = Bench::new();
    let table = spans(12, 20);
    let cafe = table.replace(",db,", ",caf\u{e9},");
    for (table, warning) in [
        (table.replacen(",db,", ",DB,", 1), "spell them alike: DB and db"),
        (cafe.replacen('\u{e9}', "e\u{301}", 1), "spell them alike: cafe\u{301} and caf\u{e9}"),
        (table.replace(",db,", ",,").replace(",web,", ",,"), "services is empty in 24 of 24 rows"),
    ] {
        bench.write("spans.csv", &format!("sep=,\n{table}"));
        let imported = hms(&bench, "import spans.csv --out my.toml --force");
        let is_warning = |line: &str| line.starts_with("  warning: ") && line.contains(warning);
        assert!(imported.ok().lines().any(is_warning), "{}", imported.stdout);
    }
    bench.write("spans.csv", &table);
    let sound = hms(&bench, "import spans.csv --out my.toml --force --json").json();
    assert_eq!(sound["warning"], Value::Array(Vec::new()));
}

#[test]
fn a_check_warns_of_damaged_traces() {
    let bench = with_spans(12);
    hms(&bench, "import spans.csv --out my.toml").ok();
    bench.write("later.csv", &spans(12, 20).replacen(",db,", ",DB,", 1));
    let checked = hms(&bench, "check my.toml --against later.csv").stdout;
    assert!(checked.starts_with("warning: ") && checked.contains("DB and db"), "{checked}");
}

#[test]
fn only_a_file_with_the_name_of_a_table_may_have_a_title() {
    let bench = Bench::new();
    fs::create_dir(bench.path("in")).unwrap();
    bench.write("in/notes.txt", &format!("The export begins so:\n{}and goes on.\n", spans(1, 20)));
    let titled = gzip(&format!("[export] spans\n{}", spans(12, 20)));
    fs::write(bench.path("in/spans.CSV.gz"), titled).unwrap();
    let imported = hms(&bench, "import in --out my.toml --json").json();
    assert_eq!(imported["services"].as_array().unwrap().len(), 2);

    bench.write("sep.csv", &format!("sep=,\n{}", spans(12, 20).replace("start_ms", "when")));
    hms(&bench, "import sep.csv --out other.toml").fails(2, &["no column for the start"]);
}

/// Calm traces of `api`, whose requests take a connection in a span of this name, and hold it for
/// half of their time. The span's parent is the request, 1, or the query, 3.
fn pooled_spans(name: &str, parent: u32, language: &str) -> Bench {
    let mut table = "trace_id,span_id,parent_id,service,name,db.system,start_us,duration_us,\
                     telemetry.sdk.language\n"
        .to_owned();
    for trace in 1..=50_u64 {
        let asked = 1_700_000_000_000_000 + 200_007 * trace;
        let (query, length) = if parent == 1 { (asked + 100, 10_000) } else { (asked, 10_100) };
        table += &format!("{trace},1,,api,GET /item,,{asked},20100,{language}\n");
        table += &format!("{trace},2,{parent},api,{name},postgresql,{asked},100,{language}\n");
        table += &format!("{trace},3,1,api,SELECT,postgresql,{query},{length},{language}\n");
    }
    let bench = Bench::new();
    bench.write("spans.csv", &table);
    bench
}

/// The `workers` of the first service of a scenario.
fn workers(scenario: &str) -> &str {
    hms_scenario::value_of(scenario, "service[0].workers").unwrap()
}

#[test]
fn a_query_that_takes_its_own_connection_is_a_call_and_shows_the_pool() {
    let bench = pooled_spans("pg-pool.connect", 3, "nodejs");
    let imported = hms(&bench, "import spans.csv --out my.toml --json").json();
    assert_eq!(imported["services"], serde_json::json!(["api", "postgresql"]));
    assert_eq!(workers(&read(&bench, "my.toml")), "20");
}

#[test]
fn a_default_pool_lowers_the_stated_workers_of_one_process_only() {
    let bench = pooled_spans("connect", 1, "python");
    for (arguments, expected) in [("-w8, --threads=8", "64"), ("-w1, --threads=64", "30")] {
        let deployment = format!(
            "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: api}}\nspec:\n  template:\n    \
             spec:\n      containers: [{{name: api, image: api, command: [gunicorn, {arguments}]}}]\n"
        );
        bench.write("api.yaml", &deployment);
        hms(&bench, "import spans.csv api.yaml --out my.toml --force").ok();
        assert_eq!(workers(&read(&bench, "my.toml")), expected);
    }
}

#[test]
fn a_stated_pool_of_connections_still_limits_changed_threads() {
    let bench = pooled_spans("HikariDataSource.getConnection", 1, "java");
    let write = |threads: u32| {
        let properties = format!(
            "spring.application.name=api\nserver.tomcat.threads.max={threads}\n\
             spring.datasource.hikari.maximum-pool-size=25\n"
        );
        bench.write("application.properties", &properties);
    };
    write(200);
    hms(&bench, "import spans.csv application.properties --out my.toml").ok();
    assert_eq!(workers(&read(&bench, "my.toml")), "50");

    for (threads, expected) in [(400, None), (100, None), (30, Some("workers 50 → 30"))] {
        write(threads);
        let review = hms(&bench, "review my.toml --with application.properties --json").stdout;
        let review: Value = serde_json::from_str(&review).unwrap();
        let changes = review["changes"].to_string();
        assert_eq!(changes.contains("workers"), expected.is_some(), "{changes}");
        assert!(changes.contains(expected.unwrap_or("queue")), "{changes}");
    }
}

#[test]
fn a_rate_that_the_traces_do_not_give_never_matches() {
    let bench = Bench::new();
    let span = |trace: u32| {
        format!(
            r#"{{"traceId":"{trace}","id":"1","name":"page","kind":"SERVER","duration":20000,
            "timestamp":1767260000000000,"localEndpoint":{{"serviceName":"web"}}}}"#
        )
    };
    bench.write("spans.json", &format!("[{}]", (1..=120).map(span).collect::<Vec<_>>().join(",")));
    let imported = hms(&bench, "import spans.json --out my.toml");
    assert!(imported.ok().contains("No verdict: the traces give no rate"), "{}", imported.stdout);
}

#[test]
fn a_surge_beyond_a_pool_of_connections_fails_requests() {
    // One connection and queries of 50 ms serve 20 requests a second. Every fourth request waits.
    let mut table = "trace_id,span_id,parent_id,service,name,db.system,start_us,duration_us,\
                     telemetry.sdk.language\n"
        .to_owned();
    for trace in 1..=200_u64 {
        let taken = 1_700_000_000_000_000 + 200_007 * trace;
        let (taken, wait) = if trace % 4 == 0 { (taken - 149_000, 20_000) } else { (taken, 100) };
        let asked = taken - wait;
        table += &format!("{trace},1,,api,GET /item,,{asked},{},nodejs\n", wait + 51_000);
        table += &format!("{trace},2,1,api,pg-pool.connect,postgresql,{asked},{wait},nodejs\n");
        table += &format!("{trace},3,1,api,pg.query:SELECT,postgresql,{taken},50000,nodejs\n");
    }
    let bench = Bench::new();
    bench.write("spans.csv", &table);
    hms(&bench, "import spans.csv --out my.toml --no-faults").ok();

    let lost = |rate: u32| {
        let line =
            format!("run my.toml --set load[0].peak=1 --set load[0].arrivals={rate}/s --json");
        hms(&bench, &line).json()["objectives"]["client_loss"]["value"].as_f64().unwrap()
    };
    assert_eq!(lost(10), 0.0);
    assert!(lost(40) > 0.4);
}

#[test]
fn a_check_leaves_the_faults_out_and_draws_what_it_finds() {
    let bench = with_spans(120);
    hms(&bench, "import spans.csv --out my.toml --sampling 0.5").ok();
    let outage = "\n[[fault]]\nkind = 'errors'\nat = '1s'\ntarget.service = 'db'\n";
    bench.write("my.toml", &(read(&bench, "my.toml") + outage));
    let check = hms(&bench, "check my.toml --against spans.csv --sampling 0.5 --json").json();
    assert_eq!(check["verdict"], "matches");
    for (row, p50) in [(&check["end_to_end"], 0.025), (&check["services"][1], 0.020)] {
        for side in ["measured", "simulated"] {
            assert_near(&row[side]["p50"], p50);
            assert_near(&row[side]["rate"], 20.0);
            assert_eq!(row[side]["errors"], 0.0);
        }
    }
    assert_eq!(&fs::read(bench.path("results/my-check.png")).unwrap()[1..4], b"PNG");
    let unsampled = hms(&bench, "check my.toml --against spans.csv --plot it.svg");
    unsampled.fails(7, &["differs"]);
    assert!(unsampled.stdout.contains("--sampling"), "{}", unsampled.stdout);
    assert!(read(&bench, "it.svg").contains("end to end"));
}

#[test]
fn equal_totals_do_not_match_if_services_or_calls_differ() {
    let bench = with_spans(120);
    hms(&bench, "import spans.csv --out my.toml").ok();
    let own = spans(120, 20);
    let second_calls = own.replace(",2,1,db,", ",3,1,db,");
    for (other, named) in [
        (own.replace(",web,", ",shop,").replace(",db,", ",bank,"), "users → shop"),
        (own.replace(",web,page", ",db,page").replace(",db,get", ",web,get"), "db → web"),
        (own.clone() + second_calls.split_once('\n').unwrap().1, "calls: web → db."),
        (own.replace(",20,\n", ",2,\n"), "calls: db."),
    ] {
        bench.write("other.csv", &other);
        let check = hms(&bench, "check my.toml --against other.csv --plot it.svg");
        check.fails(7, &["differs"]);
        assert!(check.stdout.contains(named), "no `{named}` in:\n{}", check.stdout);
    }
    bench.write("other.csv", &own.replacen(",db,", ",rare,", 2).replace(",db,", ",db-service,"));
    hms(&bench, "check my.toml --against other.csv --plot it.svg").ok();
}

#[test]
#[cfg(target_os = "linux")]
fn two_thousand_services_are_imported_under_a_memory_limit() {
    let bench = Bench::new();
    let rows: Vec<_> = (1..=2000).map(|n| format!("{n},1,,app{n},page,{n}00,8,")).collect();
    bench.write("spans.csv", &(spans(0, 0) + &rows.join("\n")));
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", "ulimit -v 1048576 && exec \"$0\" import spans.csv --out my.toml"]);
    shell.arg(env!("CARGO_BIN_EXE_hms")).current_dir(bench.path(""));
    let imported = Ended::from(shell.output().unwrap());
    imported.ok();
    assert!(imported.stderr.contains("`ulimit -v`"), "{}", imported.stderr);
}

#[test]
fn a_check_names_what_differs_and_gives_no_verdict_on_few_traces() {
    let bench = with_spans(120);
    hms(&bench, "import spans.csv --out my.toml").ok();
    bench.write("later.csv", &spans(120, 60).replace(",db,", ",cache,"));
    let later = hms(&bench, "check my.toml --against later.csv --plot it.svg");
    later.fails(7, &["differs"]);
    for part in [
        "more than 20 %: p50 is ",
        "ms in the traces; p95 is ",
        "Services that differ (*): web, cache.",
    ] {
        assert!(later.stdout.contains(part), "no `{part}` in:\n{}", later.stdout);
    }
    assert_eq!(later.stdout.matches(" in the model and ").count(), 2, "{}", later.stdout);
    bench.write("few.csv", &spans(12, 20));
    hms(&bench, "check my.toml --against few.csv --plot it.svg").fails(5, &["too few traces"]);
    bench.write("haproxy.cfg", HAPROXY);
    hms(&bench, "check my.toml --against haproxy.cfg").fails(2, &["there are no traces"]);
    hms(&bench, "check my.toml --against few.csv --plot my.toml").fails(2, &[".png or .svg"]);
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn the_files_of_real_systems_give_scenarios_that_run_and_can_be_optimized() {
    for paths in [
        "traces-csv-online-boutique/calm-1.csv.gz k8s-online-boutique",
        "traces-otlp-otel-demo k8s-otel-demo",
        "traces-zipkin",
        "k8s-sock-shop",
        "istio-bookinfo/bookinfo.yaml istio-bookinfo/destination-rule-all.yaml \
         istio-bookinfo/virtual-service-all-v1.yaml",
        "istio-tutorial/destination-rule-recommendation_cb_policy_pool_ejection.yml \
         istio-tutorial/virtual-service-recommendation-v2_retry.yml",
        "gateway-api",
        "envoy-esp",
        "envoy-examples",
        "envoy-health-checks",
        "haproxy-patroni",
        "nginx-mattermost",
        "resilience4j-demo",
        "resilience4j-yas",
        "grpc-service-config",
    ] {
        let bench = Bench::new();
        let mut import = bench.command(&["import", "--out", "my.toml", "--json"]);
        import.args(paths.split(' ').map(system));
        let check = &Ended::from(import.output().unwrap()).json()["check"];
        assert_ne!(check["verdict"], "differs", "{paths}: {check}");
        let checked = hms(&bench, "check my.toml");
        assert!(!checked.ok().contains("warning"), "{paths}: {}", checked.stdout);
        let calm = hms(&bench, "run my.toml --set episodes= --json").json();
        // Of the OpenTelemetry demo's traced requests, 9 % failed.
        assert!(calm["objectives"]["availability"]["value"].as_f64().unwrap() > 0.89, "{paths}");
        hms(&bench, "evolve my.toml --dry-run").ok();
    }
}
