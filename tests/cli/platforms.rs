//! The command on a file system without locks, and under limits on its memory.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::process::{Command, Stdio};

use super::{Bench, Ended};

/// Loaded before the C library, it makes every `flock` fail with the error that `FAILURE` names,
/// and leaves a file to show that it did.
const NO_FLOCK: &str = r#"
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
int flock(int file, int operation) { close(creat("flock-failed", 0644)); errno = FAILURE; return -1; }
"#;

const SEARCH: &str = "version = 1\nscenarios = [\"small.toml\"]\ngenes = [\"retry\"]\npresets = \
    []\nsearch = { population = 4, generations = 1 }\nseeds = { most = 2, validation = 2, \
    held_out = 2 }\n";

impl Bench {
    /// With a small scenario, a sweep and a search, and a library that makes `flock` fail with
    /// `error`.
    fn with_failing_flock(error: &str) -> Bench {
        let bench = Bench::new();
        bench.write("small.toml", include_str!("../../src/python/tests/small.toml"));
        bench.write("grid.toml", "version = 1\nscenario = \"small.toml\"\nreplicates = 2\n");
        bench.write("search.toml", SEARCH);
        bench.write("no_flock.c", NO_FLOCK);
        let mut compiler = Command::new("cc");
        compiler.args([
            "-shared",
            "-fPIC",
            &format!("-DFAILURE={error}"),
            "-o",
            "no_flock.so",
            "no_flock.c",
        ]);
        assert!(compiler.current_dir(bench.path("")).status().unwrap().success());
        bench
    }

    fn without_flock(&self, line: &str) -> Command {
        let mut command = self.command(&line.split(' ').collect::<Vec<_>>());
        command.env("LD_PRELOAD", self.path("no_flock.so"));
        command
    }

    fn claims(&self, folder: &str) -> usize {
        let entries = fs::read_dir(self.path(folder)).into_iter().flatten().flatten();
        entries
            .filter(|entry| entry.file_name().to_string_lossy().starts_with("lock.claim-"))
            .count()
    }

    pub(super) fn under_ulimit(&self, limit: &str, line: &str) -> Ended {
        let mut shell = Command::new("bash");
        shell.args([
            "-c",
            &format!("ulimit {limit} && exec \"$0\" {line}"),
            env!("CARGO_BIN_EXE_hms"),
        ]);
        shell.current_dir(self.path("")).output().unwrap().into()
    }
}

#[test]
fn sweep_merge_and_evolve_work_without_flock() {
    for error in ["ENOSYS", "ENOLCK", "EOPNOTSUPP"] {
        let bench = Bench::with_failing_flock(error);
        bench.hms(&["plan", "grid.toml", "--out", "plan"]).ok();
        bench.hms(&["sweep", "plan"]).ok();
        for (command, out) in [
            ("sweep grid.toml", "swept"),
            ("merge plan", "merged"),
            ("evolve search.toml", "evolved"),
        ] {
            Ended::from(bench.without_flock(&format!("{command} --out {out}")).output().unwrap())
                .ok();
            fs::remove_file(bench.path("flock-failed")).expect("the command has called flock");
            assert_eq!(bench.claims(out), 0);
        }
    }
}

#[test]
fn without_flock_a_second_sweep_is_rejected_until_the_first_is_killed() {
    let bench = Bench::with_failing_flock("ENOSYS");
    bench.write(
        "long.toml",
        "version = 1\nscenario = \"small.toml\"\nset = { \"scenario.run.duration\" = \"20h\" }\n\
         replicates = 1000\n",
    );
    let mut first = bench
        .without_flock("sweep long.toml --out out -j1")
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // It says how many runs there are to make when it has the folder.
    let lines = std::io::BufRead::lines(std::io::BufReader::new(first.stderr.take().unwrap()));
    let has_begun = lines.map(Result::unwrap).any(|line| line.contains("runs to do"));
    let another = || {
        Ended::from(bench.without_flock("sweep long.toml --out out --limit 0").output().unwrap())
    };
    let meanwhile = another();
    first.kill().unwrap();
    first.wait().unwrap();
    assert!(has_begun);
    meanwhile.fails(2, &["another hms process is using out"]);
    assert_eq!(bench.claims("out"), 1);
    another().fails(5, &["runs are missing"]);
    assert_eq!(bench.claims("out"), 0);
}

#[test]
fn what_exceeds_a_limit_of_the_process_is_rejected_with_a_size_that_runs() {
    let bench = Bench::new();
    bench.write(
        "large.toml",
        "version = 1\n[run]\nduration = \"100ms\"\nwarmup = \"0s\"\n[cluster]\nnodes = 20000\n",
    );
    bench.write("grid.toml", "version = 1\nscenario = \"large.toml\"\n");
    bench.write("search.toml", &SEARCH.replace("small", "large"));
    for (limit, name) in [("-v 409600", "`ulimit -v`"), ("-d 102400", "`ulimit -d`")] {
        for line in [
            "sweep grid.toml",
            "evolve search.toml",
            "compare large.toml --stack envoy --stack default",
        ] {
            bench.under_ulimit(limit, line).fails(2, &[name, "set `cluster.nodes` to"]);
        }
        let refused = bench.under_ulimit(limit, "run large.toml");
        refused.fails(2, &[name, "set `cluster.nodes` to"]);
        let nodes =
            refused.stderr.split_once("`cluster.nodes` to ").unwrap().1.split(' ').next().unwrap();
        bench
            .under_ulimit(limit, &format!("run large.toml --set cluster.nodes={nodes} --quiet"))
            .ok();
    }
}
