//! The script of the GitHub Action, with the variables that a runner gives it.

#![cfg(target_os = "linux")]

use std::process::Command;
use std::{env, fs};

use super::review::{MANIFESTS, imported};
use super::{Bench, Ended, repository};

const RELEASE: &str = concat!("team/hms/releases/download/v", env!("CARGO_PKG_VERSION"));

/// Lays out a release as GitHub serves it, and returns the path of its archive. That holds a script
/// which starts the built program, since the program is slow to compress.
fn publish(bench: &Bench) -> String {
    let name = format!("hms-{}-{}-unknown-linux-gnu", env!("CARGO_PKG_VERSION"), env::consts::ARCH);
    fs::create_dir_all(bench.path(RELEASE).join(&name)).unwrap();
    bench.write(&format!("{RELEASE}/{name}/hms"), "#!/bin/sh\nexec \"$BUILT_HMS\" \"$@\"\n");
    let pack = format!("tar -czf {name}.tar.gz {name} && sha256sum *.gz > SHA256SUMS");
    let packed = Command::new("sh").args(["-c", &pack]).current_dir(bench.path(RELEASE)).status();
    assert!(packed.unwrap().success());
    format!("{RELEASE}/{name}.tar.gz")
}

fn run_action(bench: &Bench, variables: &[(&str, &str)]) -> Ended {
    let ended = Command::new(env::var_os("HMS_PYTHON").unwrap_or_else(|| "python3".into()))
        .arg(repository().join(".github/actions/review/review.py"))
        .current_dir(bench.folder.path())
        .env("BUILT_HMS", env!("CARGO_BIN_EXE_hms"))
        .env("GITHUB_SERVER_URL", format!("file://{}", bench.folder.path().display()))
        .env("GITHUB_STEP_SUMMARY", bench.path("summary.md"))
        .env("ACTION_REPOSITORY", "team/hms")
        .env("INPUT_MODEL", "my.toml")
        .env("INPUT_SETTINGS", "k8s.yaml")
        .envs(variables.iter().copied())
        .output();
    Ended::from(ended.expect("HMS_PYTHON or python3 starts"))
}

#[track_caller]
fn assert_annotates(ended: &Ended, code: i32, part: &str) {
    assert_eq!(ended.code, Some(code), "{}{}", ended.stdout, ended.stderr);
    assert!(ended.stdout.contains(part), "no `{part}` in:\n{}", ended.stdout);
    assert!(ended.stdout.lines().all(|line| line.starts_with("::")), "{}", ended.stdout);
}

#[test]
#[ignore = "needs Python"]
fn the_action_installs_its_release_and_annotates_a_harmful_line_until_it_is_accepted() {
    let bench = imported(MANIFESTS);
    publish(&bench);
    bench.write("-a, 100%.yaml", &MANIFESTS.replace("timeout: 5s", "timeout: 30ms"));
    let settings = ("INPUT_SETTINGS", "-a, 100%.yaml\n");

    let ended = run_action(&bench, &[settings]);
    assert_annotates(&ended, 7, "::error title=HMS review,file=-a%2C 100%25.yaml,line=30::");
    let summary = fs::read_to_string(bench.path("summary.md")).unwrap();
    assert!(summary.starts_with("### HMS review") && summary.contains("yaml:30"), "{summary}");

    let (_, advice) = ended.stdout.split_once("To keep this change, add ").unwrap();
    let (id, _) = advice.split_once(' ').unwrap();
    let accepted = run_action(&bench, &[settings, ("INPUT_ACCEPT", id)]);
    assert!(!accepted.ok().contains("::error"), "{}", accepted.stdout);
}

#[test]
#[ignore = "needs Python"]
fn the_action_takes_a_given_archive_and_warns_of_what_it_cannot_judge() {
    let bench = imported(MANIFESTS);
    fs::rename(bench.path(&publish(&bench)), bench.path("given.tar.gz")).unwrap();
    bench.write("k8s.yaml", &MANIFESTS.replace("web:1", "web:2"));
    let ended = run_action(&bench, &[("INPUT_ARCHIVE", "given.tar.gz")]);
    assert_annotates(&ended, 0, "::warning title=HMS review,file=k8s.yaml,line=11::Not judged");
}

#[test]
#[ignore = "needs Python"]
fn the_action_fails_with_the_cause_when_there_is_no_review() {
    let bench = Bench::new();
    assert_annotates(&run_action(&bench, &[("INPUT_SETTINGS", " ")]), 2, "`settings` is missing");
    assert_annotates(&run_action(&bench, &[]), 1, "Cannot download");
    let archive = publish(&bench);
    assert_annotates(&run_action(&bench, &[]), 2, "my.toml");
    bench.write(&archive, "other bytes");
    assert_annotates(&run_action(&bench, &[]), 1, "does not match its checksum");
    assert_annotates(&run_action(&bench, &[("INPUT_ARCHIVE", &archive)]), 2, "damaged");
}
