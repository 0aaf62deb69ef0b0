//! The commands of the README, typed one after the other in an empty folder, twice.

use std::fs;
use std::path::Path;
use std::process::Command;

/// What makes a command of the README short enough for a test; what it shows stays the same kind of
/// thing.
const SHORTER: [(&str, &[&str]); 6] = [
    ("compare", &["--seeds", "1", "--set", "run.duration=20s", "--set", "fault=[]"]),
    ("presets", &["--seeds", "1", "--anyway", "--set", "run.duration=20s", "--set", "fault=[]"]),
    ("scorecard", &["--seeds", "1"]),
    ("sweep", &["--limit", "1"]),
    ("stress", &["--trials", "1", "--duration", "1s"]),
    ("evolve", &["--dry-run"]),
];

/// The arguments that the README gives to `hms`, line by line.
fn lines(readme: &str) -> Vec<Vec<&str>> {
    let blocks = readme.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    // These need a user's files; the tests of import and export run them.
    let blocks = blocks.filter(|block| !block.starts_with("hms import "));
    blocks.flat_map(str::lines).filter_map(arguments).collect()
}

/// What stands after the command, without the comment; `None` for other commands.
fn arguments(line: &str) -> Option<Vec<&str>> {
    let rest = line.strip_prefix("cargo run -- ").or_else(|| line.strip_prefix("hms "))?;
    Some(rest.split(" #").next()?.split_whitespace().collect())
}

#[test]
fn the_commands_of_the_readme_work_in_their_order_and_twice() {
    let readme =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("README.md")).unwrap();
    let lines = lines(&readme);
    assert!(lines.len() > 7 && lines[0] == ["evolve", "self-healing"], "{lines:?}");
    let folder = tempfile::tempdir().unwrap();
    for turn in ["first", "second"] {
        for line in &lines {
            let shorter = SHORTER
                .iter()
                .find(|(command, _)| *command == line[0])
                .map_or(&[][..], |(_, more)| more);
            let ended = Command::new(env!("CARGO_BIN_EXE_hms"))
                .args(line)
                .args(shorter)
                .current_dir(folder.path())
                .output()
                .unwrap();
            // 5: a sweep with --limit leaves runs out; 7: one seed may miss a target.
            let fine = match line[0] {
                "sweep" => ended.status.code() == Some(5),
                "scorecard" => [Some(0), Some(7)].contains(&ended.status.code()),
                _ => ended.status.success(),
            };
            assert!(
                fine,
                "{turn} time: hms {}\n{}",
                line.join(" "),
                String::from_utf8_lossy(&ended.stderr)
            );
        }
    }
}
