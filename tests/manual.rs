//! Follows the manual as a reader would, in an empty folder, and checks the output that it shows.
//!
//! - A block whose first line is a comment with only a file name is saved as that file.
//! - A `text` or `diff` block directly after an `sh` block is an excerpt of its standard output. A
//!   line `…` stands for omitted lines; without it, a passage runs to the end of its paragraph.
//! - A command must succeed, unless its comment is `# exit code N`.
//!
//! With `HMS_UPDATE_MANUAL=1`, the tests rewrite the excerpts. Check the prose around those that
//! change.

#![cfg(unix)]

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use tempfile::TempDir;

const REPOSITORY: &str = env!("CARGO_MANIFEST_DIR");
const FENCE: &str = "```";
const OMISSION: &str = "…";

/// Which `sh` blocks of a page are run.
#[derive(Clone, Copy, PartialEq)]
enum Blocks {
    All,
    WithOutput,
}

/// A reader's shell, with `hms` installed.
struct Reader {
    folder: TempDir,
}

impl Reader {
    fn new() -> Self {
        Self { folder: tempfile::tempdir().unwrap() }
    }

    /// Runs one line, and returns its standard output.
    fn run(&self, line: &str) -> String {
        let installed = Path::new(env!("CARGO_BIN_EXE_hms")).parent().unwrap();
        let ended = Command::new("sh")
            .args(["-c", &line.replace("cargo run -- ", "hms ")])
            .env_clear()
            .env("PATH", format!("{}:{}", installed.display(), env::var("PATH").unwrap()))
            .env("HMS_REPO", REPOSITORY)
            .current_dir(self.folder.path())
            .output()
            .unwrap();
        let code = line.split_once("# exit code ").map_or(0, |(_, code)| code.parse().unwrap());
        let messages = String::from_utf8_lossy(&ended.stderr);
        assert_eq!(ended.status.code(), Some(code), "{line}\n{messages}");
        String::from_utf8(ended.stdout).unwrap()
    }

    /// Follows a page, and returns the number of excerpts that it has checked.
    fn follow(&self, page: &str, blocks: Blocks) -> usize {
        let path = Path::new(REPOSITORY).join(page);
        let text = fs::read_to_string(&path).unwrap();
        // Prose and blocks alternate.
        let parts = Vec::from_iter(text.split(FENCE));
        let mut current = Vec::from_iter(parts.iter().map(ToString::to_string));
        let mut checked = 0;
        for at in (1..parts.len()).step_by(2) {
            let (language, body) = parts[at].split_once('\n').unwrap();
            if matches!(language, "toml" | "yaml" | "rhai")
                && let Some(name) = body
                    .lines()
                    .next()
                    .and_then(|line| line.strip_prefix("# ").or(line.strip_prefix("// ")))
                && !name.contains(' ')
            {
                fs::write(self.folder.path().join(name), body).unwrap();
            }
            let shown = output_block(&parts[at + 1..]);
            if language != "sh" || (shown.is_none() && blocks == Blocks::WithOutput) {
                continue;
            }
            // The README's second command would start this test again.
            let commands = body.lines().filter(|line| !line.starts_with("cargo test"));
            let printed: String = commands.map(|line| self.run(line) + "\n").collect();
            if let Some((language, shown)) = shown {
                current[at + 2] = format!("{language}\n{}", excerpt(shown, &printed));
                checked += 1;
            }
        }
        if env::var_os("HMS_UPDATE_MANUAL").is_some() {
            fs::write(path, current.join(FENCE)).unwrap();
            return checked;
        }
        for (shown, printed) in parts.iter().zip(&current) {
            assert!(
                shown == printed,
                "{page} shows {shown}\nbut hms prints {printed}\nHMS_UPDATE_MANUAL=1 rewrites it"
            );
        }
        checked
    }
}

/// The language and body of the next block, if it shows output and no prose comes before it.
fn output_block<'a>(rest: &[&'a str]) -> Option<(&'a str, &'a str)> {
    let ["\n\n", block, ..] = rest else { return None };
    block.split_once('\n').filter(|(language, _)| matches!(*language, "text" | "diff"))
}

/// The share of their words that two lines have in common, in percent. Words weigh by their length,
/// since short figures also agree by chance.
fn similarity(one: &str, other: &str) -> usize {
    let [one, other] = [one, other].map(|line| BTreeSet::from_iter(line.split_whitespace()));
    let length = |words: BTreeSet<&str>| words.into_iter().map(str::len).sum::<usize>();
    100 * length(&one & &other) / length(&one | &other)
}

/// The passages of `printed` that correspond to those of `shown`, in their order. Each begins at
/// the line that is most like its first one, so that it is found again when figures change.
fn excerpt(shown: &str, printed: &str) -> String {
    let shown = Vec::from_iter(shown.lines());
    let lines = Vec::from_iter(printed.lines().map(str::trim_end));
    let is_gap = |line: &&str| line.is_empty() || *line == OMISSION;
    let mut rest = &lines[..];
    let mut found = Vec::new();
    for passage in shown.split_inclusive(is_gap) {
        let gap = passage.last().copied().filter(is_gap);
        if !is_gap(&passage[0]) {
            // Reversed, so that the first of equal lines wins.
            let start = (0..rest.len()).rev().max_by_key(|at| similarity(passage[0], rest[*at]));
            let start = start.filter(|at| similarity(passage[0], rest[*at]) > 0);
            rest = &rest[start.unwrap_or_else(|| panic!("no `{}` in\n{printed}", passage[0]))..];
            let most = if gap == Some(OMISSION) { passage.len() - 1 } else { rest.len() };
            let length = rest.iter().take(most).take_while(|line| !line.is_empty()).count();
            found.extend_from_slice(&rest[..length]);
            rest = &rest[length..];
        }
        found.extend(gap);
    }
    found.join("\n") + "\n"
}

#[test]
fn an_excerpt_gets_the_figures_and_rows_that_are_printed() {
    let printed = "5 % failed\nseed 1\n\n2 changes:\na\nb\n\nthe end\n";
    let current = "5 % failed\n…\n2 changes:\na\nb\n";
    assert_eq!(excerpt("7 % failed\n…\n1 changes:\nc\n", printed), current);
    assert_eq!(excerpt(current, printed), current);
}

#[test]
fn the_tutorial_for_sres_prints_what_it_shows() {
    assert!(Reader::new().follow("docs/tutorial.md", Blocks::All) > 5);
}

#[test]
#[ignore = "long"]
fn the_tutorial_for_researchers_and_the_readme_print_what_they_show_and_the_search_beats_haste() {
    // In one folder, the search runs only once.
    let reader = Reader::new();
    assert!(reader.follow("docs/tutorial-research.md", Blocks::All) > 5);
    assert_eq!(reader.follow("README.md", Blocks::WithOutput), 1);

    // No update of the excerpts may give these up.
    let answer: serde_json::Value = reader.run("hms evolve self-healing --json").parse().unwrap();
    let number = |path: &str| answer.pointer(path).unwrap().as_f64().unwrap();
    let named = ["baseline", "objective", "verdict"].map(|key| answer[key].as_str().unwrap());
    assert_eq!(named, ["full", "error_rate", "confirmed"], "{answer:#}");
    assert!(number("/generations") <= 100.0);
    assert!(answer["changes"].as_array().unwrap().iter().all(|one| one["setting"] != "replicas"));
    let line = "hms compare self-healing --stack results/self-healing-evolved --stack hasty.toml --seeds 8 --json";
    let comparison: serde_json::Value = reader.run(line).parse().unwrap();
    let of_haste = &comparison["setbacks"][0];
    assert!(of_haste["figure"] == "errors" && of_haste["is_significant"] == true, "{of_haste}");
    assert!(number("/improvement/low") >= 0.15, "{answer:#}");
}

#[test]
#[ignore = "takes a minute"]
fn the_tutorial_of_a_new_detector_ends_in_its_figure_and_a_bundle_that_reproduces_it() {
    let reader = Reader::new();
    assert!(reader.follow("docs/tutorial-detector.md", Blocks::All) >= 2);
    assert!(reader.run("cat bertier.rhai").lines().count() < 40);
    for objective in ["client_loss", "false_positives"] {
        let figure = reader.run(&format!("cat results/study/plots/{objective}.svg"));
        let shown =
            Path::new(REPOSITORY).join(format!("experiments/pictures/detectors-{objective}.svg"));
        if env::var_os("HMS_UPDATE_MANUAL").is_some() {
            fs::write(&shown, &figure).unwrap();
        }
        assert!(figure == fs::read_to_string(shown).unwrap(), "HMS_UPDATE_MANUAL=1 draws it anew");
        assert!(figure == reader.run(&format!("cat results/again/plots/{objective}.svg")));
    }
}

#[test]
fn the_guides_print_what_they_show() {
    let mut checked = 0;
    for entry in fs::read_dir(Path::new(REPOSITORY).join("docs")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name.ends_with(".md") && !name.starts_with("tutorial") {
            let reader = Reader::new();
            reader.run(r#"cp -r "$HMS_REPO"/experiments/tutorial/shop/* ."#);
            checked += reader.follow(&format!("docs/{name}"), Blocks::WithOutput);
        }
    }
    assert!(checked > 15, "only {checked} examples were found");
}
