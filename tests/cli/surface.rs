//! Help, version, completions, and what every command has in common.

use std::process::Stdio;

use super::{Bench, Ended};

#[test]
fn help_shows_every_command_and_a_tour() {
    let text = Bench::new().hms(&["--help"]).ok().to_owned();
    for part in [
        "init ",
        "run ",
        "presets ",
        "advise ",
        "conformance ",
        "swarm ",
        "check ",
        "replay ",
        "export ",
        "gui ",
        "doctor ",
        "A short tour, which works in an empty folder:",
        "Exit codes:",
    ] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

#[test]
fn help_fits_a_terminal_of_a_hundred_columns() {
    let bench = Bench::new();
    for command in [
        "init",
        "run",
        "presets",
        "advise",
        "conformance",
        "swarm",
        "live",
        "calibrate",
        "check",
        "schema",
        "replay",
        "export",
        "gui",
        "doctor",
        "completions",
    ] {
        let text = bench.hms(&[command, "--help"]).ok().to_owned();
        let wide = text.lines().find(|line| line.chars().count() > 100);
        assert_eq!(wide, None, "{command}");
        assert!(text.contains("Examples:"), "{command}");
    }
}

#[test]
fn the_version_is_that_of_the_workspace() {
    let text = Bench::new().hms(&["--version"]).ok().to_owned();
    assert!(text.starts_with(concat!("hms ", env!("CARGO_PKG_VERSION"))), "{text}");
}

#[test]
fn a_wrong_flag_or_command_is_refused_with_the_nearest() {
    let bench = Bench::new();
    bench.hms(&["run", "x.toml", "--sed", "3"]).fails(2, &["--sed", "'--seed'"]);
    bench.hms(&["runn"]).fails(2, &["runn", "'run'"]);
    bench.hms(&["run", "x.toml", "--seed", "-1"]).fails(2, &["-1"]);
    bench.hms(&[]).fails(2, &["Usage: hms"]);
}

#[test]
fn shells_get_completions() {
    let bench = Bench::new();
    for shell in ["bash", "zsh", "fish", "powershell", "elvish"] {
        assert!(bench.hms(&["completions", shell]).ok().contains("replay"), "{shell}");
    }
}

#[test]
fn colours_come_when_forced_and_go_with_no_color() {
    let bench = Bench::new();
    bench.quick_run("a", &[]).ok();
    let run = |name: &str| Ended::from(bench.command(&["replay", "a"]).env(name, "1").output().unwrap());
    assert!(run("CLICOLOR_FORCE").ok().contains('\u{1b}'));
    assert!(!run("NO_COLOR").ok().contains('\u{1b}'));
}

#[test]
fn a_reader_that_goes_away_is_no_failure() {
    let bench = Bench::new();
    let mut child = bench.command(&["completions", "bash"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    let ended = Ended::from(child.wait_with_output().unwrap());
    assert_eq!((ended.code, ended.stderr.as_str()), (Some(0), ""));
}

#[test]
fn commands_that_print_data_end_with_the_next_useful_one_on_stderr() {
    let bench = Bench::new();
    for (arguments, next) in [
        ("schema", "hms init quickstart my.toml"),
        ("schema stack", "hms schema stack --toml > stack.toml"),
        ("schema campaign", "hms sweep quickstart-timeouts"),
        ("schema evolution", "hms evolve quickstart"),
        ("schema results", "hms run quickstart"),
        ("conformance --grammar", "| hms conformance"),
    ] {
        let ended = bench.hms(&arguments.split(' ').collect::<Vec<_>>());
        assert!(!ended.ok().contains("Next:"), "{arguments}");
        let last = ended.stderr.lines().last().unwrap_or_default();
        assert!(ended.stderr.contains("Next:") && last.ends_with(next), "{arguments}: {}", ended.stderr);
    }
    bench.write("stack.toml", "");
    let ended = bench.hms(&["schema", "stack", "--toml"]);
    assert!(ended.stderr.contains("hms run quickstart --stack stack.toml"), "{}", ended.stderr);
}

#[cfg(unix)]
#[test]
fn the_example_after_the_grammar_works_as_printed() {
    let bench = Bench::new();
    let ended = bench.hms(&["conformance", "--grammar"]);
    let printed = ended.stderr.lines().last().unwrap().trim().replace("| hms ", &format!("| '{}' ", env!("CARGO_BIN_EXE_hms")));
    let output = std::process::Command::new("sh").args(["-c", &printed]).output().unwrap();
    assert_eq!(Ended::from(output).ok().trim(), "{\"line\":1,\"ok\":true}", "{printed}");
}

#[test]
fn a_reader_of_a_table_that_goes_away_is_no_failure() {
    let bench = Bench::new();
    bench.quick_run("a", &[]).ok();
    for format in ["csv", "jsonl", "parquet"] {
        let line = ["export", "a", "--table", "series", "--format", format];
        let mut child = bench.command(&line).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        let ended = Ended::from(child.wait_with_output().unwrap());
        assert_eq!((ended.code, ended.stderr.as_str()), (Some(0), ""), "{format}");
    }
}
