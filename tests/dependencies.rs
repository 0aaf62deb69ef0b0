//! Dependencies run downwards only, and the deterministic crates keep to a short list.
//!
//! What a crate cannot import it cannot do: a detector cannot look at ground truth, because the
//! stack does not depend on the simulator. A new edge or crate is entered here on purpose, with the
//! architecture in mind.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use serde_json::Value;

/// Every crate of ours, and the crates of ours that it may use outside its tests.
const ALLOWED: &[(&str, &[&str])] = &[
    ("hms-tests", &[]),
    ("hms-machine", &[]),
    ("hms-metrics", &["hms-machine"]),
    ("hms-dataset", &["hms-machine", "hms-metrics"]),
    ("hms-scenario", &["hms-machine", "hms-dataset"]),
    ("hms-raft", &["hms-machine", "hms-metrics"]),
    ("hms-rollout", &["hms-machine"]),
    ("hms-script", &["hms-machine"]),
    ("hms-stack", &["hms-machine", "hms-metrics", "hms-raft", "hms-rollout", "hms-script"]),
    ("hms-evolve", &["hms-machine"]),
    ("hms-settings", &["hms-machine", "hms-stack"]),
    ("hms-interop", &["hms-dataset", "hms-machine", "hms-scenario", "hms-settings"]),
    ("hms-sim", &["hms-machine", "hms-scenario"]),
    (
        "hms-trial",
        &["hms-machine", "hms-scenario", "hms-settings", "hms-stack", "hms-evolve", "hms-sim"],
    ),
    ("hms-live", &["hms-machine", "hms-scenario", "hms-stack", "hms-sim", "hms-trial"]),
    (
        "hms-inputs",
        &["hms-machine", "hms-settings", "hms-scenario", "hms-stack", "hms-sim", "hms-trial"],
    ),
    (
        "hms-results",
        &["hms-machine", "hms-dataset", "hms-scenario", "hms-sim", "hms-trial", "hms-inputs"],
    ),
    (
        "hms-study",
        &[
            "hms-machine",
            "hms-settings",
            "hms-scenario",
            "hms-metrics",
            "hms-stack",
            "hms-evolve",
            "hms-sim",
            "hms-trial",
            "hms-inputs",
            "hms-results",
        ],
    ),
    (
        "hms-search",
        &[
            "hms-machine",
            "hms-settings",
            "hms-scenario",
            "hms-stack",
            "hms-evolve",
            "hms-sim",
            "hms-trial",
            "hms-inputs",
            "hms-results",
            "hms-study",
        ],
    ),
    (
        "hms-inspect",
        &[
            "hms-machine",
            "hms-scenario",
            "hms-metrics",
            "hms-stack",
            "hms-sim",
            "hms-trial",
            "hms-inputs",
            "hms-results",
        ],
    ),
    (
        "hms-conformance",
        &[
            "hms-machine",
            "hms-raft",
            "hms-rollout",
            "hms-metrics",
            "hms-stack",
            "hms-trial",
            "hms-inputs",
        ],
    ),
    (
        "hms-lab",
        &[
            "hms-machine",
            "hms-settings",
            "hms-scenario",
            "hms-raft",
            "hms-stack",
            "hms-evolve",
            "hms-sim",
            "hms-trial",
            "hms-live",
            "hms-interop",
            "hms-inputs",
            "hms-results",
            "hms-study",
            "hms-search",
            "hms-inspect",
        ],
    ),
    (
        "hms-gui",
        &[
            "hms-machine",
            "hms-settings",
            "hms-scenario",
            "hms-stack",
            "hms-sim",
            "hms-trial",
            "hms-inputs",
            "hms-results",
            "hms-study",
            "hms-search",
            "hms-inspect",
            "hms-lab",
        ],
    ),
    (
        "hms",
        &[
            "hms-machine",
            "hms-dataset",
            "hms-scenario",
            "hms-stack",
            "hms-evolve",
            "hms-sim",
            "hms-trial",
            "hms-inputs",
            "hms-results",
            "hms-study",
            "hms-search",
            "hms-inspect",
            "hms-lab",
            "hms-gui",
        ],
    ),
    (
        "hms-python",
        &[
            "hms-machine",
            "hms-evolve",
            "hms-trial",
            "hms-inputs",
            "hms-results",
            "hms-study",
            "hms-search",
            "hms-inspect",
            "hms-lab",
            "hms",
        ],
    ),
];

/// Crates whose results are a function of their inputs.
const DETERMINISTIC: &[&str] = &[
    "hms-machine",
    "hms-dataset",
    "hms-scenario",
    "hms-raft",
    "hms-rollout",
    "hms-metrics",
    "hms-script",
    "hms-stack",
    "hms-evolve",
    "hms-sim",
    "hms-trial",
];

/// What brings threads, clocks, sockets, tables or randomness of the system.
const BANNED: &[&str] = &[
    "polars",
    "plotters",
    "tokio",
    "rayon",
    "crossbeam-channel",
    "mio",
    "reqwest",
    "getrandom",
    "rand",
    "time",
    "clap",
    "ctrlc",
    "signal-hook",
    "indicatif",
    "tempfile",
];

/// Packages by id, with their normal dependencies for this platform.
struct Graph {
    names: BTreeMap<String, String>,
    edges: BTreeMap<String, Vec<String>>,
    ours: BTreeSet<String>,
}

impl Graph {
    fn read() -> Graph {
        let host = host();
        let arguments =
            ["metadata", "--format-version", "1", "--offline", "--filter-platform", &host];
        let metadata: Value = serde_json::from_str(&cargo(&arguments)).unwrap();
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let list = |value: &Value| value.as_array().unwrap().clone();
        let is_normal = |dependency: &Value| {
            list(&dependency["dep_kinds"]).iter().any(|kind| kind["kind"].is_null())
        };
        let edges_of = |node: &Value| {
            list(&node["deps"])
                .iter()
                .filter(|edge| is_normal(edge))
                .map(|edge| text(&edge["pkg"]))
                .collect()
        };
        Graph {
            names: list(&metadata["packages"])
                .iter()
                .map(|package| (text(&package["id"]), text(&package["name"])))
                .collect(),
            edges: list(&metadata["resolve"]["nodes"])
                .iter()
                .map(|node| (text(&node["id"]), edges_of(node)))
                .collect(),
            ours: list(&metadata["workspace_members"]).iter().map(text).collect(),
        }
    }
}

/// Names of everything that some crates are linked with when only they are built. In the build of the
/// whole workspace another crate may turn on further features of a shared one (polars turns on
/// rayon's methods in indexmap), which nothing here calls.
fn linked_with(crates: &[&str]) -> BTreeSet<String> {
    let tree = "tree --offline --edges normal,no-proc-macro --prefix none --format {p}";
    let mut arguments = Vec::from_iter(tree.split(' '));
    arguments.extend(crates.iter().flat_map(|name| ["--package", name]));
    let text = cargo(&arguments);
    text.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

pub(crate) fn cargo(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO"))
        .args(arguments)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn host() -> String {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let output = Command::new(rustc).arg("-vV").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    text.lines().find_map(|line| line.strip_prefix("host: ")).unwrap().to_owned()
}

#[test]
fn crates_depend_on_each_other_downwards_only() {
    let graph = Graph::read();
    for id in &graph.ours {
        let name = graph.names[id].as_str();
        let Some((_, allowed)) = ALLOWED.iter().find(|(known, _)| *known == name) else {
            panic!("{name} is new: enter what it may depend on");
        };
        for dependency in graph.edges[id].iter().filter(|edge| graph.ours.contains(*edge)) {
            let dependency = graph.names[dependency].as_str();
            assert!(allowed.contains(&dependency), "{name} must not depend on {dependency}");
        }
    }
}

#[test]
fn the_list_of_allowed_edges_has_no_cycle() {
    for (position, (name, allowed)) in ALLOWED.iter().enumerate() {
        for dependency in *allowed {
            let below = ALLOWED[..position].iter().any(|(known, _)| known == dependency);
            assert!(below, "{dependency} does not stand above {name} in the list");
        }
    }
}

#[test]
fn deterministic_crates_are_linked_with_no_thread_clock_or_table() {
    let linked = linked_with(DETERMINISTIC);
    for banned in BANNED {
        assert!(!linked.contains(*banned), "`cargo tree --invert {banned}` shows who links it");
    }
}

#[test]
fn chrono_is_built_without_its_clock() {
    let built = built(&["--workspace"]);
    let chrono = built.iter().find(|line| line.starts_with("chrono v")).unwrap();
    assert!(!chrono.contains("now"), "deterministic crates could read the time: {chrono}");
}

#[test]
fn the_walk_over_dependencies_sees_what_the_laboratory_is_linked_with() {
    let linked = linked_with(&["hms-lab"]);
    for name in ["polars", "rayon", "plotters", "hms-machine"] {
        assert!(linked.contains(name), "{name}");
    }
}

/// Every third-party crate that is built, once for each set of features that it is built with.
fn built(arguments: &[&str]) -> BTreeSet<String> {
    let format = ["tree", "--offline", "--prefix", "none", "--format", "{p} with {f}"];
    let text = cargo(&[&format, arguments].concat());
    let lines = text
        .lines()
        .filter(|line| !line.ends_with("(*)") && !line.contains(env!("CARGO_MANIFEST_DIR")));
    lines.map(|line| line.replace(" (proc-macro)", "")).collect()
}

#[test]
fn what_the_command_is_built_from_is_not_built_again_for_the_tests() {
    let (command, tests) = (built(&["--edges", "normal,build"]), built(&["--workspace"]));
    assert!(command.iter().any(|line| line.starts_with("polars ")), "{command:?}");
    let again: Vec<&String> = command.difference(&tests).collect();
    assert!(
        again.is_empty(),
        "name the missing features in Cargo.toml, where `serde` and others have theirs: {again:#?}"
    );
}

#[test]
fn what_the_command_is_built_from_is_not_built_again_for_the_wheel() {
    let (command, wheel) = (
        built(&["--edges", "normal,build"]),
        built(&["--edges", "normal,build", "--package", "hms-python"]),
    );
    let again: Vec<&String> = command.difference(&wheel).collect();
    assert!(again.is_empty(), "the wheel turns on further features of: {again:#?}");
}

#[test]
#[ignore = "needs the crates that `--features pictures` downloads"]
fn what_the_command_is_built_from_is_not_built_again_for_the_window() {
    let command = built(&["--edges", "normal,build"]);
    let release = ["--edges", "normal,build", "--features", "gui"];
    for arguments in [&release[..], &["--workspace", "--features", "pictures"]] {
        let with_window = built(arguments);
        let again: Vec<&String> = command.difference(&with_window).collect();
        assert!(again.is_empty(), "{arguments:?} turns on further features of: {again:#?}");
    }
}

#[test]
fn the_wheel_allows_only_the_minor_release_of_ray_that_is_tested() {
    let pinned = include_str!("../src/python/tests/requirements-ray.txt")
        .lines()
        .find_map(|line| line.strip_prefix("ray[client]=="));
    let version: Vec<u32> =
        pinned.unwrap().split('.').map(|number| number.parse().unwrap()).collect();
    let (major, minor) = (version[0], version[1]);
    let range = format!("\"ray[client]>={major}.{minor},<{major}.{}\"", minor + 1);
    assert!(
        include_str!("../src/python/pyproject.toml").contains(&range),
        "hms/cluster.py uses private names of Ray: {range}"
    );
}

#[test]
fn the_unit_tests_that_a_crate_leaves_out_are_those_that_the_package_of_tests_builds() {
    let tree =
        cargo(&["tree", "--offline", "--workspace", "--prefix", "none", "--format", "{lib} {f}"]);
    let left_out: BTreeSet<&str> = tree
        .lines()
        .filter(|line| line.contains("unit-tests-elsewhere"))
        .filter_map(|line| line.split(' ').next())
        // It only passes the feature on.
        .filter(|name| *name != "hms_lab")
        .collect();

    let manifest: toml::Table = include_str!("libraries/Cargo.toml").parse().unwrap();
    let programs = manifest["test"].as_array().unwrap();
    let names = programs.iter().map(|program| program["name"].as_str().unwrap());
    assert_eq!(left_out, names.filter(|name| name.starts_with("hms_")).collect());
}
