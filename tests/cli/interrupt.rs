//! Ctrl-C, a closed terminal, and `--minutes`.

#![cfg(target_os = "linux")]

use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use super::{Bench, Ended, quickstart};

const HANGUP: u32 = 1;
const INTERRUPT: u32 = 2;

/// Whether a signal is in a set of the process (`SigCgt`: it has a handler, `SigIgn`: it is
/// ignored), as its status says.
fn has(child: &Child, set: &str, signal: u32) -> bool {
    let text = std::fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
    let mask =
        text.lines().find_map(|line| line.strip_prefix(set)?.strip_prefix(':')).map(str::trim);
    mask.and_then(|mask| u64::from_str_radix(mask, 16).ok())
        .is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}

/// Waits until the process handles SIGINT itself.
fn listens(child: &mut Child) {
    let begun = Instant::now();
    while !has(child, "SigCgt", INTERRUPT) {
        assert!(child.try_wait().unwrap().is_none(), "it ended before it listened");
        assert!(begun.elapsed() < Duration::from_secs(60), "it does not listen");
        std::thread::yield_now();
    }
}

fn signal(child: &Child, name: &str) {
    assert!(Command::new("kill").args([name, &child.id().to_string()]).status().unwrap().success());
}

#[test]
fn an_interrupted_run_ends_with_130_and_leaves_nothing_behind() {
    let bench = Bench::new();
    let arguments = ["run", &quickstart(), "--set", "run.duration=2d", "--out", "a"];
    for signal in ["-INT", "-TERM"] {
        let mut child = bench
            .command(&arguments)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        listens(&mut child);
        self::signal(&child, signal);
        let ended = Ended::from(child.wait_with_output().unwrap());
        ended.fails(130, &["interrupted at", "nothing was written"]);
        assert_eq!(ended.stdout, "");
        assert_eq!(std::fs::read_dir(bench.folder.path()).unwrap().count(), 0);
    }
}

#[test]
fn two_signals_at_once_are_one_request_to_stop() {
    let bench = Bench::new();
    let arguments = ["run", &quickstart(), "--set", "run.duration=2d", "--out", "a"];
    let mut child =
        bench.command(&arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    listens(&mut child);
    // As `timeout` does, which signals the program and its group. The program may have ended before
    // the second.
    let twice = "kill -TERM $1 && kill -INT $1 2> /dev/null || true";
    assert!(
        Command::new("sh")
            .args(["-c", twice, "sh", &child.id().to_string()])
            .status()
            .unwrap()
            .success()
    );
    Ended::from(child.wait_with_output().unwrap())
        .fails(130, &["interrupted at", "nothing was written"]);
}

#[test]
fn a_large_cluster_is_stopped_while_its_nodes_boot() {
    let bench = Bench::new();
    // All boot in the first instant, and each makes tables of the others: this takes minutes.
    bench.write(
        "large.toml",
        "version = 1\n[cluster]\nnodes = 12000\n[[service]]\nname = \"api\"\n",
    );
    let mut child =
        bench.command(&["run", "large.toml", "--out", "a"]).stderr(Stdio::piped()).spawn().unwrap();
    listens(&mut child);
    signal(&child, "-INT");
    Ended::from(child.wait_with_output().unwrap()).fails(130, &["interrupted"]);
    assert!(!bench.path("a").exists());
}

#[test]
fn a_run_under_nohup_outlives_its_terminal() {
    let bench = Bench::new();
    let program = bench.command(&[]).get_program().to_owned();
    let mut command = Command::new("sh");
    command
        .current_dir(bench.folder.path())
        .args(["-c", "trap '' HUP; exec \"$@\"", "sh"])
        .arg(program);
    command.args(["run", &quickstart(), "--set", "run.duration=2d", "--out", "a"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The shell catches interrupts too, until it has become the program.
    let name = format!("/proc/{}/comm", child.id());
    while std::fs::read_to_string(&name).unwrap().trim() != "hms" {
        assert!(child.try_wait().unwrap().is_none(), "the shell did not start the program");
        std::thread::yield_now();
    }
    listens(&mut child);
    assert!(has(&child, "SigIgn", HANGUP) && !has(&child, "SigCgt", HANGUP));
    signal(&child, "-HUP");
    signal(&child, "-INT");
    Ended::from(child.wait_with_output().unwrap()).fails(130, &["interrupted at"]);
}

#[test]
fn too_few_minutes_for_one_seed_are_reported_and_enough_change_nothing() {
    let bench = Bench::new();
    let short =
        ["--set", "run.duration=5s", "--set", "run.warmup=1s", "--seeds", "1", "--stack", "envoy"];
    let presets = |minutes: &str| {
        bench.hms(
            &[&["presets", &quickstart(), "--json", "--minutes", minutes], &short[..]].concat(),
        )
    };
    presets("1e-9").fails(5, &["the time is up", "no seed has been run with every preset"]);
    assert_eq!(presets("1000").json()["seeds"], serde_json::json!([1]));
    let worlds = [
        "presets",
        "--scenarios",
        "quickstart",
        "--only",
        "envoy",
        "--seeds",
        "1",
        "--minutes",
        "1e-9",
    ];
    bench.hms(&worlds).fails(5, &["the time is up after 0 of 3 runs"]);
    bench.write(
        "small.toml",
        "version = 1\nrun.duration = \"5s\"\n[cluster]\nnodes = 2\n[[service]]\nname = \"api\"\n",
    );
    bench
        .hms(&["scorecard", "small.toml", "--minutes", "1e-9"])
        .fails(5, &["the time is up", "before a seed was run"]);
    let scorecard =
        bench.hms(&["scorecard", "small.toml", "--seeds", "1", "--minutes", "1000", "--json"]);
    assert!(scorecard.stdout.contains("\"seeds\": 1"), "{}", scorecard.stdout);
    bench
        .hms(&["presets", "quickstart", "--minutes", "0"])
        .fails(2, &["--minutes", "such as 10 or 0.5"]);
}
