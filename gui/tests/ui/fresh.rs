//! Folders of a search and a sweep, made by the lab as the commands do.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use hms_lab::evolve;
use hms_results::Build;
use hms_search::Baselines;
use hms_search::SearchPlan;
use hms_study::campaign::{self, Sweep};
use tempfile::TempDir;

use crate::ui::bench::SCENARIO;

const SEARCH: &str = r#"version = 1
name = "small"
scenarios = ["small.toml"]
genes = ["health"]
objectives = ["detection_p99", "client_loss"]
presets = ["fast.toml"]

[search]
population = 8
generations = 3

[seeds]
most = 4
validation = 2
held_out = 12
"#;

const SWEEP: &str = r#"version = 1
scenario = "small.toml"
replicates = 2

[axes]
"stack.health.heartbeat" = ["50ms", "200ms"]
"#;

/// A folder with the files that campaigns name.
fn beginnings() -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let files = [
        ("small.toml", SCENARIO),
        ("fast.toml", "version = 1\n[health]\nheartbeat = \"50ms\"\n"),
        ("search.toml", SEARCH),
        ("sweep.toml", SWEEP),
    ];
    for (name, text) in files {
        std::fs::write(folder.path().join(name), text).expect("a step of the test");
    }
    folder
}

/// The files of a finished search, by their names in its folder.
fn searched() -> Vec<(PathBuf, Vec<u8>)> {
    let folder = beginnings();
    let campaign = folder.path().join("search.toml");
    let out = folder.path().join("found");
    let plan = hms_search::load(&campaign).unwrap_or_else(|error| panic!("{error}"));
    let mut problem = SearchPlan::of_campaign(&plan, false).expect("a step of the test");
    problem.analysis = Some(Baselines::Nothing);
    let options = evolve::Options { out: Some(out.clone()), ..Default::default() };
    evolve::scenario::run(&problem, &options, &|_| {}, &|| false).expect("the search ends");
    let mut files = Vec::new();
    for place in [out.clone(), out.join(hms_search::BEST)] {
        for entry in std::fs::read_dir(place).expect("a step of the test") {
            let path = entry.expect("a step of the test").path();
            if path.is_file() {
                let name = path.strip_prefix(&out).expect("it lies in there").to_owned();
                files.push((name, std::fs::read(&path).expect("a step of the test")));
            }
        }
    }
    files
}

/// Fills a folder with a finished search. It is made for the first test that needs one.
pub(crate) fn write_search(to: &Path) {
    static MADE: OnceLock<Vec<(PathBuf, Vec<u8>)>> = OnceLock::new();
    std::fs::create_dir_all(to.join(hms_search::BEST)).expect("a step of the test");
    for (name, bytes) in MADE.get_or_init(searched) {
        std::fs::write(to.join(name), bytes).expect("a step of the test");
    }
}

/// A folder in which `sweep` is a finished sweep of two configurations.
pub(crate) fn sweep() -> TempDir {
    let folder = beginnings();
    let campaign =
        campaign::load(&folder.path().join("sweep.toml")).unwrap_or_else(|error| panic!("{error}"));
    let out = folder.path().join("sweep");
    let build = Build::default();
    let mut sweep = Sweep::open(&campaign, &out, &build, campaign::Opening::Resume)
        .unwrap_or_else(|error| panic!("{error}"));
    let missing = sweep.missing();
    assert!(sweep.run(&missing, 0, &|_| true).unwrap_or_else(|error| panic!("{error}")));
    drop(sweep);
    folder
}
