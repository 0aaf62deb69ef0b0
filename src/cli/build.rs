//! Puts the scenarios, stack configurations, campaigns and data sets of the repository into the program, and tells it from which commit
//! and for which target it was built, where that can be known.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Folders of the repository whose files are part of the program, in the order in which they are listed. A new file in them needs no entry
/// anywhere.
const BUILT_IN: [&str; 12] = [
    "experiments/scenarios",
    "experiments/papers",
    "experiments/consensus/scenarios",
    "experiments/changes/scenarios",
    "experiments/stacks",
    "experiments/papers/stacks",
    "experiments/consensus/stacks",
    "experiments/changes/stacks",
    "experiments/campaigns",
    "experiments/metrics",
    "datasets/parameters",
    "datasets/synthetic",
];
/// Endings of the files that the program reads.
const ENDINGS: [&str; 4] = ["csv", "json", "toml", "txt"];

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed=src/cli/build.rs");
    // A tarball has no repository: then there is no commit to show, and nothing to watch. If a missing file were named here, Cargo would
    // rebuild each time.
    for name in if ours() { &["HEAD", "logs/HEAD"][..] } else { &[] } {
        if let Some(path) = git(&["rev-parse", "--git-path", name]).filter(|path| Path::new(path).exists()) {
            println!("cargo:rerun-if-changed={path}");
        }
    }
    let commit = if ours() { git(&["rev-parse", "--short=12", "HEAD"]) } else { None };
    println!("cargo:rustc-env=HMS_COMMIT={}", commit.unwrap_or_default());
    println!("cargo:rustc-env=HMS_TARGET={}", std::env::var("TARGET").unwrap_or_default());
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("Cargo says where to write"));
    fs::write(out.join("built_in.rs"), built_in()?)
}

/// The source of a constant with the path and the text of every built-in file: folder by folder, by name.
fn built_in() -> io::Result<String> {
    let mut paths = Vec::new();
    for folder in BUILT_IN {
        println!("cargo:rerun-if-changed={folder}");
        let first = paths.len();
        for entry in fs::read_dir(folder)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let read = Path::new(&name).extension().is_some_and(|ending| ENDINGS.iter().any(|known| ending == *known));
            if read && !name.starts_with('.') {
                paths.push(format!("{folder}/{name}"));
            }
        }
        // By name without the ending, so that `lan` comes before `lan-swarm`.
        paths[first..].sort_by(|one, other| Path::new(one).with_extension("").cmp(&Path::new(other).with_extension("")));
    }
    let entry =
        |path: &String| format!("    ({path:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {path:?}))),\n");
    let entries: String = paths.iter().map(entry).collect();
    Ok(format!("const FILES: &[(&str, &str)] = &[\n{entries}];\n"))
}

/// Whether the repository is that of hms, and not one in which its source was unpacked.
fn ours() -> bool {
    let here = std::env::var("CARGO_MANIFEST_DIR").ok().and_then(|path| Path::new(&path).canonicalize().ok());
    let top = git(&["rev-parse", "--show-toplevel"]).and_then(|path| Path::new(&path).canonicalize().ok());
    here.is_some() && here == top
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    let text = String::from_utf8(output.stdout).ok()?.trim().to_owned();
    (!text.is_empty()).then_some(text)
}
