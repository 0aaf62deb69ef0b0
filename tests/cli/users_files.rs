//! A finished folder is the user's: no command loses a byte that it has not written itself.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::SystemTime;

use serde_json::Value;

use super::Bench;
use super::export::{HAPROXY, hms, read};
use super::repositories::with_files;

const FLAKY: &str = "version = 1
name = 'flaky'
stack = 'istio'
run = { duration = '12s', warmup = '2s', running = true }
cluster = { nodes = 2 }
service = [{ name = 'api', replicas = 2, errors = 0.2, wait = '20ms' }]
load = [{ name = 'users', service = 'api', arrivals = '8/s', timeout = '3s', deadline = '5s' }]
";
const SWEEP: &str = "version = 1\nscenario = 'flaky.toml'\nreplicates = 2\n\
                     axes = { 'stack.retry.attempts' = [1, 2] }\n";
const METHODS: &str = "version = 1
scenarios = ['flaky.toml']
stack = 'default'
genes = ['retry']
presets = []
unconstrained = ['attempts_per_request']
seeds = { held_out = 4 }
search = { population = 4, trials = 68, repetitions = 2, algorithms = ['nsga2', 'random'] }
";
/// It has a front of several points.
const SEARCH: &str = "evolve flaky.toml --objective error_rate --objective attempts_per_request \
                      --genes retry.attempts,retry.errors --trials 40 --no-stress --out out";

/// What the user adds to a file. It is a comment in most formats.
const EDIT: &str = "\n# The user has added this line.\n";
const FOREIGN: &str = "The user has written this file.";

fn workbench() -> Bench {
    let fewer_methods = METHODS.replace("'random'", "'latin'");
    with_files(&[
        ("flaky.toml", FLAKY),
        ("sweep.toml", SWEEP),
        ("methods.toml", METHODS),
        ("other-methods.toml", &fewer_methods),
        ("haproxy.cfg", HAPROXY),
    ])
}

/// The paths of all files and folders below one, with the times of their last change.
fn tree(folder: &Path) -> BTreeMap<PathBuf, Option<SystemTime>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            found.append(&mut tree(&entry.path()));
        }
        found.insert(entry.path(), entry.metadata().and_then(|about| about.modified()).ok());
    }
    found
}

/// The content of each file below a folder, but for the log of trials.
fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let files = tree(folder).into_keys().filter(|path| !path.ends_with("cells.bin"));
    files.filter_map(|path| Some((path.clone(), fs::read(path).ok()?))).collect()
}

/// Starts a command, and kills it once it has changed `out` so many times.
fn kill_midway(bench: &Bench, line: &str, changes: usize) {
    let out = bench.path("out");
    let mut seen = tree(&out);
    let mut command = bench.command(&line.split(' ').collect::<Vec<_>>());
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();

    let mut left = changes;
    while left > 0 && child.try_wait().unwrap().is_none() {
        let now = tree(&out);
        left -= usize::from(now != seen);
        seen = now;
        std::thread::sleep(std::time::Duration::from_micros(200));
    }
    child.kill().unwrap();
    child.wait().unwrap();
}

/// The law. The commands of `first` write into the folder `out`. Then the user adds a file to each
/// folder there, and edits the file `edited`. Each command of `again` is killed twice, and runs to its
/// end. The added files are untouched, and the edit is still in `out`, unless the command has
/// `--force`, or its `--out` names that file.
fn assert_nothing_is_lost(first: &[&str], edited: &str, again: &[&str]) {
    let bench = workbench();
    for line in first {
        hms(&bench, line).ok();
    }
    let out = bench.path("out");
    let folders = tree(&out).into_keys().filter(|path| path.is_dir()).chain([out.clone()]);
    let names = ["notes.txt", "best-of-mine.toml"];
    let foreign: Vec<_> = folders.flat_map(|folder| names.map(|name| folder.join(name))).collect();
    foreign.iter().for_each(|path| fs::write(path, FOREIGN).unwrap());

    for line in again {
        let mut text = fs::read(bench.path(edited)).unwrap_or_default();
        text.extend(format!("{EDIT}# Then: {line}\n").bytes());
        fs::write(bench.path(edited), &text).unwrap();

        let may_replace = line.contains("--force") || line.contains(&format!("--out {edited}"));
        let check = |moment: &str| {
            let files = contents(&out);
            for path in &foreign {
                let kept = files.get(path).is_some_and(|bytes| bytes == FOREIGN.as_bytes());
                assert!(kept, "`{line}`, {moment}: {} is lost", path.display());
            }
            let is_kept = files.values().any(|bytes| *bytes == text);
            assert!(is_kept || may_replace, "`{line}`, {moment}: the edit of {edited} is lost");
        };
        for changes in [1, 3] {
            kill_midway(&bench, line, changes);
            check("killed");
        }
        let ended = hms(&bench, line);
        assert!(matches!(ended.code, Some(0 | 2)), "`{line}`: {}", ended.stderr);
        check("at its end");
    }
}

#[test]
fn a_run_and_its_pictures_lose_nothing_of_the_users() {
    let run = "run flaky.toml --out out";
    let [other, forced] = ["--seed 2", "--seed 2 --force"].map(|flags| format!("{run} {flags}"));
    assert_nothing_is_lost(&[run, "plot out"], "out/scenario.toml", &[run, &other, &forced]);
    assert_nothing_is_lost(
        &[run, "plot out"],
        "out/plots/latency.svg",
        &[
            "plot out",
            "plot out --theme dark",
            "plot out --kind latency --out out/plots/latency.svg",
        ],
    );
}

#[test]
fn a_search_loses_nothing_of_the_users() {
    let [resumed, fresh, other] =
        ["--resume", "--fresh", "--fresh --seed 2"].map(|flags| format!("{SEARCH} {flags}"));
    let again = [
        SEARCH,
        &resumed,
        "evolve out --point 1",
        "evolve out --analyze --no-baselines",
        &fresh,
        &other,
    ];
    assert_nothing_is_lost(&[SEARCH], "out/best/recommended.toml", &again);
    assert_nothing_is_lost(&[SEARCH], "out/report.md", &[&resumed, "evolve out --point 1", &fresh]);
}

#[test]
fn a_comparison_of_methods_loses_nothing_of_the_users() {
    let line = "evolve methods.toml --out out";
    let again = [&format!("{line} --resume"), "evolve other-methods.toml --out out --fresh"];
    assert_nothing_is_lost(&[line], "out/searches/random-1/report.md", &again);
    assert_nothing_is_lost(&[line], "out/campaign.toml", &again);
}

#[test]
fn sweeps_plans_and_bundles_lose_nothing_of_the_users() {
    let line = "sweep sweep.toml --out out";
    let [fresh, retry] = ["--fresh", "--retry-failed"].map(|flag| format!("{line} {flag}"));
    let first = [line, "plan sweep.toml --out plan", "sweep plan", "bundle plan --out plan.zip"];
    let others =
        ["merge plan --out out", "plan sweep.toml --out out", "bundle plan.zip --unpack --out out"];
    assert_nothing_is_lost(
        &first,
        "out/campaign.toml",
        &[&[line, &fresh, &retry], &others[..]].concat(),
    );
}

#[test]
fn a_stress_test_loses_nothing_of_the_users() {
    let line = "stress flaky.toml --trials 4 --faults 1 --out out";
    assert_nothing_is_lost(&[line], "out/stack.toml", &[line, &format!("{line} --seed 2")]);
}

#[test]
fn commands_that_write_single_files_lose_nothing_of_the_users() {
    let import = "import haproxy.cfg --out out/my.toml";
    assert_nothing_is_lost(&[import], "out/my.stack.toml", &[import, &format!("{import} --force")]);

    let init = "init quickstart out/my.toml";
    assert_nothing_is_lost(&[init], "out/my.toml", &[init, &format!("{init} --force")]);

    let first = ["run flaky.toml --out out", "export out --table runs --out out/runs.csv"];
    let again = [
        "export out --table loads --out out/loads.csv",
        "metrics out --out out/metrics.txt",
        first[1],
    ];
    assert_nothing_is_lost(&first, "out/runs.csv", &again);

    let export = "export search --to istio --out out/istio.yaml";
    let search = SEARCH.replace("--out out", "--out search");
    let bench = workbench();
    hms(&bench, &search).ok();
    hms(&bench, export).ok();
    bench.write("out/istio.yaml", FOREIGN);
    hms(&bench, export).fails(2, &["--force"]);
    assert_eq!(read(&bench, "out/istio.yaml"), FOREIGN);
}

#[test]
fn a_repeated_search_and_its_analysis_keep_a_pick() {
    let bench = workbench();
    let own = hms(&bench, &format!("{SEARCH} --json")).json();
    let other = own["front"].as_array().unwrap().iter().find(|point| point["chosen"] == false);
    let picked =
        hms(&bench, &format!("evolve out --json --point {}", other.unwrap()["point"])).json();
    assert_ne!(picked["changes"], own["changes"]);
    let before = contents(&bench.path("out"));

    let repeated = hms(&bench, &format!("{SEARCH} --resume --json")).json();
    assert!(contents(&bench.path("out")) == before, "the folder has changed");
    assert_eq!(repeated["changes"], picked["changes"]);
    assert_eq!(repeated["objectives"], picked["objectives"]);

    let stack = read(&bench, "out/best/recommended.toml");
    let analyzed = hms(&bench, "evolve out --analyze --no-baselines --json").json();
    assert_eq!(analyzed["changes"], picked["changes"]);
    assert!(analyzed["finalists"].is_object(), "{analyzed:#}");
    assert_eq!(read(&bench, "out/best/recommended.toml"), stack);
}

#[test]
fn an_export_has_the_values_of_an_edited_recommendation() {
    let bench = workbench();
    hms(&bench, SEARCH).ok();
    let export = || hms(&bench, "export out --to istio --json");
    let original = export().json();
    let stack = read(&bench, "out/best/recommended.toml");
    let without_attempts = stack.lines().filter(|line| !line.starts_with("retry.attempts"));
    let with_attempts = without_attempts.collect::<Vec<_>>().join("\n") + "\nretry.attempts = 8\n";

    bench.write("out/best/recommended.toml", &(stack.clone() + EDIT));
    assert_eq!(export().json(), original);

    bench.write("out/best/recommended.toml", &with_attempts);
    let edited = export().json();
    assert!(edited["text"].as_str().unwrap().contains("attempts: 7"), "{edited:#}");
    assert_eq!(edited["remeasured"], true);
    assert!(edited["remarks"][0].as_str().unwrap().contains("recommended.toml"), "{edited:#}");

    bench.write("out/best/recommended.toml", &stack.replace("\"istio\"", "\"envoy\""));
    export().fails(2, &["recommended.toml", "`extends`"]);
    bench.write("out/best/recommended.toml", &format!("retry.attempts = 7\n{stack}"));
    export().fails(2, &["recommended.toml", "outside its `[[override]]`"]);

    bench.write("out/best/recommended.toml", &with_attempts);
    hms(&bench, "evolve out --analyze --no-baselines").ok();
    assert_eq!(read(&bench, "out/best/recommended.toml"), with_attempts);
}

#[test]
fn files_that_no_ledger_has_are_set_aside_and_named() {
    let bench = workbench();
    hms(&bench, SEARCH).ok();
    fs::remove_file(bench.path("out/.written")).unwrap();
    let names = ["out/report.md", "out/best/candidate.toml"];
    names.iter().for_each(|name| bench.write(name, FOREIGN));

    let picked = hms(&bench, "evolve out --point 1");
    for aside in names.map(|name| format!("{name}.old")) {
        picked.fails(0, &[&aside]);
        assert_eq!(read(&bench, &aside), FOREIGN);
    }
}

#[test]
fn a_refused_search_leaves_no_folder() {
    let bench = workbench();
    let failing = "version = 1\nscenarios = ['flaky.toml']\ngenes = ['retry']\npresets = []\n\
                   constraints = ['stack_messages <= base']\nset = { 'run.events_max' = 100 }\n";
    bench.write("failing.toml", failing);
    hms(&bench, "evolve failing.toml --out out").fails(2, &["the baseline fails"]);
    assert!(!bench.path("out").exists());

    bench.write("flaky.toml", &FLAKY.replace("errors = 0.2, ", ""));
    hms(&bench, "evolve methods.toml --out out").fails(2, &["no method can gain"]);
    assert!(!bench.path("out").exists());
}

#[test]
fn an_import_without_settings_sets_an_earlier_lock_aside() {
    let bench = workbench();
    hms(&bench, "import haproxy.cfg --out my.toml").ok();
    let lock = read(&bench, "my.import.lock");

    let header = "trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n";
    let span = |number: u32| format!("{number:x},{number:x},,api,GET /,{},20\n", 100 * number);
    bench.write("spans.csv", &(header.to_owned() + &(1..60).map(span).collect::<String>()));
    let import: Value = hms(&bench, "import spans.csv --out my.toml --force --json").json();

    assert!(import["warning"].to_string().contains("my.import.lock.old"), "{import:#}");
    assert_eq!(read(&bench, "my.import.lock.old"), lock);
    assert!(!bench.path("my.import.lock").exists());
}

#[cfg(unix)]
#[test]
fn an_exported_table_keeps_the_mode_and_the_link_of_its_file() {
    use std::os::unix::fs::{PermissionsExt, symlink};

    let bench = workbench();
    hms(&bench, "run flaky.toml --out out").ok();
    bench.write("private.csv", "old");
    fs::set_permissions(bench.path("private.csv"), fs::Permissions::from_mode(0o600)).unwrap();
    symlink("private.csv", bench.path("link.csv")).unwrap();

    hms(&bench, "export out --table runs --out link.csv").ok();
    assert!(bench.path("link.csv").is_symlink());
    assert!(read(&bench, "private.csv").starts_with("run_id,"));
    assert_eq!(bench.path("private.csv").metadata().unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn a_folder_repeats_its_search_in_another_and_stays_as_it_is_even_if_it_is_damaged() {
    let bench = Bench::new();
    bench.write("flaky.toml", FLAKY);
    bench.hms(&SEARCH.split_whitespace().collect::<Vec<_>>()).ok();
    fs::remove_file(bench.path("flaky.toml")).unwrap();
    bench.write("out/answer.json", "{ cut");

    bench.hms(&["evolve", "out", "--out", "out-again"]).ok();

    let read = |file: &str| fs::read(bench.path(file)).unwrap();
    assert_eq!(read("out/answer.json"), b"{ cut");
    for file in ["best/recommended.toml", "verdict.parquet", "history.parquet"] {
        assert_eq!(read(&format!("out/{file}")), read(&format!("out-again/{file}")), "{file}");
    }
}
