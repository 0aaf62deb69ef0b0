//! Help, version, completions, and what every command has in common.

use std::process::Stdio;

use super::{Bench, Ended};

#[test]
fn help_shows_the_main_path_first_then_groups_and_a_tour() {
    let text = Bench::new().hms(&["--help"]).ok().to_owned();
    let listed =
        text.split("Options:").next().unwrap().lines().filter(|line| line.starts_with("  "));
    let commands: Vec<&str> = listed.filter_map(|line| line.split_whitespace().next()).collect();
    assert_eq!(
        commands[..8],
        ["init", "import", "run", "review", "evolve", "compare", "export", "gui"],
        "{text}"
    );
    for command in ["presets", "advise", "check", "replay", "doctor"] {
        assert!(commands.contains(&command), "no `{command}` in:\n{text}");
    }
    for part in [
        "Main commands:",
        "Inspect results:",
        "A short tour, which works in an empty folder:",
        "Exit codes:",
    ] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
    assert_eq!(text.lines().find(|line| line.chars().count() > 100), None);
}

#[test]
fn developer_rigs_are_hidden_and_still_work() {
    let bench = Bench::new();
    let text = bench.hms(&["--help"]).ok().to_owned();
    for rig in ["bench", "swarm"] {
        assert!(!text.contains(rig), "`{rig}` in:\n{text}");
        assert!(bench.hms(&[rig, "--help"]).ok().contains(&format!("Usage: hms {rig}")));
    }
}

#[test]
fn every_command_that_runs_a_scenario_takes_the_same_flags() {
    let bench = Bench::new();
    for command in ["run", "evolve", "compare", "presets", "scorecard", "live", "calibrate"] {
        let text = bench.hms(&[command, "--help"]).ok().to_owned();
        for flag in ["--seed <SEED>", "--set <PATH=VALUE>", "-q, --quiet", "--stack"] {
            assert!(text.contains(flag), "no `{flag}` in:\n{text}");
        }
    }
}

#[test]
fn quiet_hides_the_hints_of_any_command() {
    let bench = Bench::new();
    assert!(bench.hms(&["init", "quickstart", "my.toml"]).stderr.contains("Next:"));
    for line in [&["init", "quickstart", "my.toml", "--quiet"][..], &["-q", "check", "my.toml"]] {
        let ended = bench.hms(line);
        assert_eq!((ended.code, ended.stderr.as_str()), (Some(0), ""), "{line:?}");
    }
}

#[test]
fn help_fits_a_terminal_of_a_hundred_columns() {
    let bench = Bench::new();
    for command in [
        "init",
        "import",
        "run",
        "presets",
        "advise",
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
fn a_wrong_flag_or_command_is_rejected_with_the_nearest() {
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
    let run =
        |name: &str| Ended::from(bench.command(&["replay", "a"]).env(name, "1").output().unwrap());
    assert!(run("CLICOLOR_FORCE").ok().contains('\u{1b}'));
    assert!(!run("NO_COLOR").ok().contains('\u{1b}'));
}

#[test]
fn a_reader_that_goes_away_is_no_failure() {
    let bench = Bench::new();
    let mut child = bench
        .command(&["completions", "bash"])
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    drop(child.stdout.take());
    let ended = Ended::from(child.wait_with_output().unwrap());
    assert_eq!((ended.code, ended.stderr.as_str()), (Some(0), ""));
}

#[test]
fn commands_that_print_data_give_no_hints() {
    let bench = Bench::new();
    bench.quick_run("a", &[]).ok();
    for line in [
        "schema",
        "schema stack",
        "schema stack --toml",
        "schema campaign",
        "schema evolution",
        "schema results",
        "init --list",
        "dataset list",
        "export a --table runs",
        "query a",
    ] {
        let ended = bench.hms(&line.split(' ').collect::<Vec<_>>());
        assert!(!ended.ok().is_empty() && !ended.stdout.contains("Next:"), "{line}");
        assert_eq!(ended.stderr, "", "{line}");
    }
}

#[test]
fn a_reader_of_a_table_that_goes_away_is_no_failure() {
    let bench = Bench::new();
    bench.quick_run("a", &[]).ok();
    for format in ["csv", "jsonl", "parquet"] {
        let line = ["export", "a", "--table", "series", "--format", format];
        let mut child =
            bench.command(&line).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        let ended = Ended::from(child.wait_with_output().unwrap());
        assert_eq!((ended.code, ended.stderr.as_str()), (Some(0), ""), "{format}");
    }
}
