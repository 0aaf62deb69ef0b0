//! The pages for users and contributors: their links and paths lead somewhere, and their command
//! lines are ones that `hms` knows.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Every page, with its text.
fn pages() -> Vec<(PathBuf, String)> {
    let mut paths =
        ["README.md", "CONTRIBUTING.md", "CHANGELOG.md"].map(|name| root().join(name)).to_vec();
    let folders = [
        "src",
        "gui",
        "datasets",
        "notebooks",
        "experiments",
        "experiments/testbeds",
        "experiments/testbeds/benchmark",
        "experiments/testbeds/generated",
        "experiments/testbeds/proof",
        "experiments/testbeds/tuning",
    ];
    paths.extend(folders.map(|folder| root().join(folder).join("README.md")));
    paths.extend(fs::read_dir(root().join("docs")).unwrap().map(|entry| entry.unwrap().path()));
    paths.retain(|path| path.extension().is_some_and(|ending| ending == "md"));
    assert!(paths.len() > 5, "the pages are elsewhere now");
    paths.into_iter().map(|path| (path.clone(), fs::read_to_string(path).unwrap())).collect()
}

/// The arguments that a line of a shell block gives to `hms`; `None` if it runs something else.
fn arguments(line: &str) -> Option<Vec<&str>> {
    let line = line.split(" #").next()?;
    if line.contains(" --example ") {
        return None;
    }
    let rest = line
        .strip_prefix("hms ")
        .or_else(|| Some(line.strip_prefix("cargo run ")?.split_once("-- ")?.1))?;
    Some(rest.split_whitespace().collect())
}

#[test]
fn every_link_leads_to_a_file() {
    for (page, text) in pages() {
        for rest in text.split("](").skip(1) {
            let target = rest.split([')', '#']).next().unwrap();
            let found = target.contains("://") || page.parent().unwrap().join(target).exists();
            assert!(found, "{} links to {target}", page.display());
        }
    }
}

/// The text outside of code blocks.
fn prose(text: &str) -> String {
    text.split("```").step_by(2).collect()
}

/// The names by which links reach the headings of a page: words in lower case, joined by hyphens.
fn anchors(text: &str) -> BTreeSet<String> {
    let headings = prose(text)
        .lines()
        .filter(|line| line.starts_with('#'))
        .map(str::to_lowercase)
        .collect::<Vec<_>>();
    let plain = |letter: &char| letter.is_alphanumeric() || matches!(letter, '_' | '-' | ' ');
    let anchor = |heading: &String| {
        heading.trim_start_matches('#').trim().chars().filter(plain).collect::<String>()
    };
    headings.iter().map(|heading| anchor(heading).replace(' ', "-")).collect()
}

#[test]
fn every_link_to_a_heading_finds_it() {
    let mut seen = 0;
    for (page, text) in pages() {
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            let Some((file, anchor)) =
                link.split_once('#').filter(|(file, _)| !file.contains("://"))
            else {
                continue;
            };
            let target =
                if file.is_empty() { page.clone() } else { page.parent().unwrap().join(file) };
            if target.extension().is_some_and(|ending| ending == "md") {
                let found = anchors(&fs::read_to_string(target).unwrap()).contains(anchor);
                assert!(found, "{} links to {link}, which has no such heading", page.display());
                seen += 1;
            }
        }
    }
    assert!(seen > 20, "only {seen} links to headings were found");
}

#[test]
fn every_path_of_the_repository_that_a_page_names_exists() {
    let mut seen = 0;
    // The changelog also names what was removed.
    for (page, text) in pages().into_iter().filter(|(page, _)| !page.ends_with("CHANGELOG.md")) {
        for name in prose(&text).split('`').skip(1).step_by(2) {
            let ours = ["src/", "sim/", "gui/", "tests/", "experiments/", "datasets/", "docs/"];
            if ours.iter().any(|folder| name.starts_with(folder)) && !name.contains([' ', '*', '…'])
            {
                assert!(root().join(name).exists(), "{}: there is no {name}", page.display());
                seen += 1;
            }
        }
    }
    assert!(seen > 40, "only {seen} paths were found");
}

/// The names of everything that is built into the command.
fn built_in() -> BTreeSet<String> {
    let list = Command::new(env!("CARGO_BIN_EXE_hms")).args(["init", "--list"]).output().unwrap();
    let text = String::from_utf8(list.stdout).unwrap();
    text.lines()
        .filter_map(|line| line.strip_prefix("  ")?.split_whitespace().next())
        .map(str::to_owned)
        .collect()
}

/// The arguments that stand for a built-in file: no path, no placeholder, no folder of results.
fn named_files<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let first = ["init", "run", "sweep", "evolve", "scorecard", "compare", "presets"]
        .contains(&words[0])
        .then(|| words.get(1))
        .flatten();
    let stacks = words.windows(2).filter(|pair| pair[0] == "--stack").map(|pair| &pair[1]);
    let is_name = |word: &&&str| {
        !word.starts_with('-') && !word.contains(['/', '.']) && !word.contains(char::is_uppercase)
    };
    first.into_iter().chain(stacks).filter(is_name).copied().collect()
}

#[test]
fn every_command_line_has_a_command_flags_and_files_that_exist() {
    let built_in = built_in();
    let mut seen = 0;
    for (page, text) in pages() {
        let blocks = text.split("```sh\n").skip(1).map(|rest| rest.split("```").next().unwrap());
        for line in blocks.flat_map(str::lines) {
            let Some(words) = arguments(line) else { continue };
            let place = format!("{}: {line}", page.display());
            // These have commands of their own.
            let depth = if ["advise", "bench", "dataset"].contains(&words[0]) { 2 } else { 1 };
            let help = Command::new(env!("CARGO_BIN_EXE_hms"))
                .args(&words[..depth])
                .arg("--help")
                .output()
                .unwrap();
            assert!(help.status.success(), "{place}: no such command");
            let help = String::from_utf8(help.stdout).unwrap();
            for word in words.iter().take_while(|word| **word != "--") {
                assert!(!word.starts_with("--") || help.contains(word), "{place}: no flag {word}");
                let ours = word.starts_with("experiments/") || word.starts_with("datasets/");
                assert!(
                    !ours || word.contains('*') || root().join(word).exists(),
                    "{place}: no file {word}"
                );
            }
            for name in named_files(&words) {
                assert!(built_in.contains(name), "{place}: nothing called {name} is built in");
            }
            seen += 1;
        }
    }
    assert!(seen > 30, "only {seen} command lines were found");
}

#[test]
fn every_test_program_that_a_page_names_exists() {
    let manifests = ["Cargo.toml", "tests/libraries/Cargo.toml"]
        .map(|name| fs::read_to_string(root().join(name)).unwrap())
        .concat();
    for (page, text) in pages() {
        for name in text.split(" --test ").skip(1).flat_map(|rest| rest.split_whitespace().next()) {
            let found = manifests.contains(&format!("[[test]]\nname = \"{name}\""))
                || root().join("gui/tests").join(name).is_dir();
            assert!(found, "{}: there is no test program {name}", page.display());
        }
    }
}

#[test]
fn the_changelog_and_the_citation_have_this_version() {
    let citation = fs::read_to_string(root().join("CITATION.cff")).unwrap();
    assert!(citation.contains(concat!("\nversion: ", env!("CARGO_PKG_VERSION"), "\n")));
    let changelog = fs::read_to_string(root().join("CHANGELOG.md")).unwrap();
    assert!(changelog.contains(concat!("\n## ", env!("CARGO_PKG_VERSION"))));
}
