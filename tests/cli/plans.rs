//! Campaigns for many machines: plan, slices, status, merge, query, bundle, scripts. What needs
//! forged tables, Ray or S3 is tested in Python.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Instant;

use serde_json::{Value, json};

use super::{Bench, Ended};

const GRID: &str = include_str!("../../src/python/tests/grid.toml");

impl Bench {
    /// With `grid.toml`, and its 20 trials planned in `plan` as 7 batches.
    fn planned() -> Bench {
        let bench = Bench::new();
        bench.write("small.toml", include_str!("../../src/python/tests/small.toml"));
        bench.write("grid.toml", GRID);
        bench.line("plan grid.toml --out plan --batch 3").ok();
        bench
    }

    fn line(&self, line: &str) -> Ended {
        self.hms(&line.split(' ').collect::<Vec<_>>())
    }

    /// The files directly in a folder; the manifest has the digests of those below.
    pub(super) fn files(&self, folder: &str) -> BTreeMap<PathBuf, Vec<u8>> {
        let entries = fs::read_dir(self.path(folder))
            .unwrap()
            .map(Result::unwrap)
            .filter(|entry| entry.path().is_file());
        entries.map(|entry| (entry.file_name().into(), fs::read(entry.path()).unwrap())).collect()
    }

    fn first_shard(&self, plan: &str) -> PathBuf {
        self.path(plan)
            .join("shards")
            .join(self.files(&format!("{plan}/shards")).into_keys().next().unwrap())
    }

    /// A shell that finds the command.
    fn shell(&self, script: &str, variables: &[(&str, &str)]) -> Ended {
        let program = PathBuf::from(env!("CARGO_BIN_EXE_hms"));
        let path =
            format!("{}:{}", program.parent().unwrap().display(), std::env::var("PATH").unwrap());
        let mut shell = Command::new("bash");
        shell
            .args(["-c", script])
            .current_dir(self.path(""))
            .env("PATH", path)
            .env("HOME", self.path(""));
        shell.envs(variables.iter().copied()).output().unwrap().into()
    }
}

#[test]
fn one_slice_three_slices_and_a_plain_sweep_give_the_same_bytes() {
    let bench = Bench::planned();
    bench.line("sweep grid.toml --out plain").ok();
    for copy in ["a", "b", "c"] {
        bench.line(&format!("plan grid.toml --out {copy} --batch 4")).ok();
    }
    fs::remove_file(bench.path("small.toml")).unwrap();
    for line in
        ["sweep plan -j1", "merge plan --out one", "sweep c --slice 3/3 -j3", "sweep a --slice 1/3"]
    {
        bench.line(line).ok();
    }
    bench.line("merge a c --out three").fails(5, &["2 of 5 batches are missing, first batch 1"]);
    assert!(!bench.path("three").exists());
    bench.line("sweep b --slice 2/3").ok();
    bench.line("merge a b c --out three").ok();
    assert!(bench.files("one").len() > 5 && bench.files("one") == bench.files("three"));
    assert!(bench.files("one") == bench.files("plain"));
    assert_eq!(bench.line("sweep a --json").json()["trials"], 0);
}

fn check_kills(count: u32) {
    let bench = Bench::planned();
    let steps = |plan: &str| {
        [
            format!("plan grid.toml --out {plan} --batch 3"),
            format!("sweep {plan} -j2"),
            format!("merge {plan} --out {plan}-tables"),
        ]
    };
    let times = steps("calm").map(|step| {
        let began = Instant::now();
        bench.line(&step).ok();
        began.elapsed()
    });
    let (mut kills, mut tries) = (0, 0);
    while kills < count {
        let plan = format!("killed-{tries}");
        for (step, time) in steps(&plan).iter().zip(times) {
            for _ in 0..4 {
                tries += 1;
                let mut command = bench.command(&step.split(' ').collect::<Vec<_>>());
                let mut child =
                    command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
                // Multiples of the golden ratio spread the instants evenly over the step.
                std::thread::sleep(time.mul_f64((f64::from(tries) * 0.618_034).fract()));
                child.kill().unwrap();
                let status = child.wait().unwrap();
                if status.success() {
                    break;
                }
                assert!(
                    cfg!(windows) || status.code().is_none(),
                    "`{step}` failed by itself after {kills} kills: {status}"
                );
                kills += 1;
            }
            bench.line(step).ok();
        }
        assert!(
            bench.files(&format!("{plan}-tables")) == bench.files("calm-tables"),
            "after {kills} kills"
        );
    }
}

#[test]
fn eight_kills_change_no_byte() {
    check_kills(8);
}

#[test]
#[ignore = "long"]
fn fifty_kills_change_no_byte() {
    check_kills(50);
}

#[test]
fn a_trial_alone_is_the_trial_of_the_plan() {
    let bench = Bench::planned();
    bench.line("sweep plan --slice 3/7").ok();
    let alone = bench.line("run plan --trial 6 --json").json();
    let found = bench.line(&format!(
        "query plan --where seed={} --where configuration=2 --by trace_hash --format jsonl",
        alone["seed"]
    ));
    assert_eq!(found.json(), json!({ "trace_hash": alone["trace_hash"], "rows": 1 }));
    bench.line("run plan --trial 20").fails(2, &["0 to 19"]);
}

#[test]
fn other_plans_and_versions_are_rejected() {
    let bench = Bench::planned();
    bench.write("other.toml", &format!("seed = 2\n{GRID}"));
    bench.line("plan other.toml --out plan").fails(2, &["another plan"]);
    bench.line("plan other.toml --out small.toml").fails(2, &["other files"]);
    bench.line("plan other.toml --out other --batch 3").ok();
    bench.line("merge plan other").fails(2, &["Merge each plan by itself"]);
    bench.line("sweep other --slice 1/7").ok();
    fs::rename(bench.path("other/shards"), bench.path("plan/shards")).unwrap();
    bench.line("sweep plan").fails(2, &["no shard of plan"]);
    let text = fs::read_to_string(bench.path("other/plan.json")).unwrap();
    for (changed, told) in [
        (text.replace("\"simulator\": \"", "\"simulator\": \"9"), "was planned by hms 9"),
        (text.replace("\"replicates\": 5", "\"replicates\": 6"), "was changed"),
        (text[..200].to_owned(), "Copy it again"),
    ] {
        bench.write("other/plan.json", &changed);
        bench.line("sweep other").fails(2, &["other/plan.json", told]);
    }
}

#[test]
fn wrong_flags_are_rejected_with_the_fix() {
    let bench = Bench::planned();
    for (line, told) in [
        ("sweep plan --slice 0/3", "from 1 to N"),
        ("sweep plan --fresh", "not for plans"),
        ("sweep grid.toml --slice 1/2", "hms plan"),
        ("run plan", "--trial"),
        ("plot plan", "hms merge plan"),
        ("status nowhere", "holds no plan"),
        ("status s3://bucket/plan", "[s3]"),
        ("submit plan --engine ray", "[ray]"),
        ("submit plan --engine slurm --image a", "another engine"),
        ("submit plan --engine kubernetes --image a", "--claim"),
        ("query plan --where availability", "expected a column"),
        ("query grid.toml", "cannot query grid.toml"),
    ] {
        bench.line(line).fails(2, &[told]);
    }
}

#[test]
fn a_damaged_shard_is_named_and_a_resume_reads_none() {
    let bench = Bench::planned();
    bench.line("sweep plan --slice 1/2").ok();
    let shard = bench.first_shard("plan");
    let whole = fs::read(&shard).unwrap();
    let mut damaged = whole.clone();
    damaged[500] ^= 1;
    fs::write(&shard, damaged).unwrap();
    assert_eq!(bench.line("sweep plan --json").json()["stored"], 3);
    for line in
        ["status plan --verify", "merge plan --out out", "query plan", "bundle plan --out out"]
    {
        bench.line(line).fails(2, &["shards/00000000-", "Move it away"]);
        assert!(!bench.path("out").exists());
    }
    fs::remove_file(&shard).unwrap();
    assert_eq!(bench.line("sweep plan --json").json()["stored"], 1);
    assert!(fs::read(&shard).unwrap() == whole);
}

#[test]
fn failed_trials_are_results() {
    let bench = Bench::planned();
    bench.write("short.toml", &format!("set = {{ \"scenario.run.events_max\" = 1000 }}\n{GRID}"));
    bench.line("plan short.toml --out short").ok();
    for line in ["sweep short", "status short --verify", "merge short --out out"] {
        bench.line(line).fails(100, &["20 trials failed"]);
    }
    assert!(bench.line("query out --by reason").ok().contains("1000"));
}

#[cfg(unix)]
#[test]
fn a_disk_that_takes_no_more_loses_nothing() {
    let bench = Bench::planned();
    bench.line("sweep plan --slice 1/2").ok();
    let before = bench.files("plan/shards");
    bench
        .shell("trap '' XFSZ; ulimit -f 4; hms sweep plan", &[])
        .fails(1, &["cannot write plan/shards/", "is kept"]);
    assert!(bench.files("plan/shards") == before);
}

#[test]
fn a_bundle_is_checked_and_run_again_elsewhere() {
    let (here, there) = (Bench::planned(), Bench::new());
    here.line("sweep plan").ok();
    here.line("bundle plan --out plan.zip").ok();
    here.line("bundle plan --out grid.toml").fails(2, &["it exists"]);
    let mut bytes = fs::read(here.path("plan.zip")).unwrap();
    fs::write(there.path("whole.zip"), &bytes).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle..middle + 200].fill(7);
    fs::write(there.path("damaged.zip"), &bytes).unwrap();
    there.line("bundle damaged.zip --unpack --out plan").fails(2, &["damaged.zip: shards/"]);
    assert!(!there.path("plan").exists());
    there.line("bundle whole.zip --unpack --out plan").ok();
    assert_eq!(there.line("sweep plan --audit --json").json()["confirmed"], 7);
}

#[cfg(unix)]
const AWKWARD_NAME: &str = "it's $(touch x) {} \"a\"\n#b";

#[cfg(unix)]
#[test]
fn the_scripts_run_every_slice_whatever_the_plan_is_called() {
    let bench = Bench::planned();
    let name = AWKWARD_NAME;
    fs::rename(bench.path("plan"), bench.path(name)).unwrap();
    let submit =
        |more: &[&str]| bench.hms(&[&["submit", name, "--slices", "3", "--engine"], more].concat());
    let missing = || {
        serde_json::from_str::<Value>(&bench.hms(&["status", name, "--json"]).stdout).unwrap()["missing"].clone()
    };

    let slurm = submit(&["slurm"]);
    assert!(slurm.ok().contains("#SBATCH --array=1-3\n"));
    let killed_once = "hms() { unset -f hms; return 137; }\n";
    bench.shell(&format!("{killed_once}{}", slurm.ok()), &[("SLURM_ARRAY_TASK_ID", "1")]).ok();
    assert_eq!(missing(), json!([1, 2, 4, 5]));

    let job = submit(&["kubernetes", "--image", "hms", "--claim", "data"]).json();
    let container = &job["spec"]["template"]["spec"]["containers"][0];
    let expanded = |text: &Value| text.as_str().unwrap().replace("$$", "$");
    let variables =
        [("JOB_COMPLETION_INDEX", "2"), ("HMS_PLAN", &expanded(&container["env"][0]["value"]))];
    bench.shell(&expanded(&container["command"][2]), &variables).ok();
    assert_eq!(missing(), json!([1, 4]));
    assert!(!bench.path("x").exists());
}

#[cfg(unix)]
#[test]
#[ignore = "needs GNU parallel"]
fn gnu_parallel_runs_every_slice_whatever_the_plan_is_called() {
    let bench = Bench::planned();
    fs::rename(bench.path("plan"), bench.path(AWKWARD_NAME)).unwrap();
    let script = bench.hms(&["submit", AWKWARD_NAME, "--slices", "3", "--engine", "parallel"]);
    bench.shell(script.ok(), &[]).ok();
    assert_eq!(bench.hms(&["status", AWKWARD_NAME, "--json"]).json()["missing"], json!([]));
    assert!(!bench.path("x").exists());
}

#[test]
fn a_kubernetes_job_survives_preemptions_and_requests_memory_for_its_runs() {
    let bench = Bench::planned();
    let submit = |more: &str| {
        bench.line(&format!("submit plan --engine kubernetes --image hms --claim data {more}"))
    };
    let mebibytes = |job: &Value| -> u64 {
        let request =
            &job["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["memory"];
        request.as_str().unwrap().strip_suffix("Mi").unwrap().parse().unwrap()
    };
    let (one, eight) = (submit("-j1"), submit("-j8"));
    assert!(one.stderr.contains("ReadWriteMany"));
    assert!(mebibytes(&one.json()) > 100 && mebibytes(&eight.json()) > 4 * mebibytes(&one.json()));
    let first_rule = &one.json()["spec"]["podFailurePolicy"]["rules"][0];
    assert_eq!(
        (&first_rule["action"], &first_rule["onPodConditions"][0]["type"]),
        (&json!("Ignore"), &json!("DisruptionTarget"))
    );
}

#[test]
fn a_slurm_array_stays_within_the_default_limit_and_covers_the_plan() {
    let bench = Bench::planned();
    bench.write("many.toml", &GRID.replace("replicates = 5", "replicates = 300"));
    bench.line("plan many.toml --out many --batch 1").ok();
    for (slices, has_note) in [(1000, false), (1001, true)] {
        let script = bench.line(&format!("submit many --engine slurm --slices {slices}"));
        assert!(script.ok().contains("--array=1-1000\n") && script.stdout.contains("\"$1/1000\""));
        assert_eq!(script.stderr.contains("MaxArraySize"), has_note);
    }
}

#[test]
fn a_second_merge_compares_and_notices_damage() {
    let bench = Bench::planned();
    bench.line("sweep plan").ok();
    let hash = || {
        bench.line("merge plan --out out --json").json()["results_hash"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    let (first, files) = (hash(), bench.files("out"));
    assert!(hash() == first && bench.files("out") == files);
    let manifest = fs::read_to_string(bench.path("out/manifest.json")).unwrap();
    bench.write("out/manifest.json", &manifest.replace(&first, &"0".repeat(64)));
    bench.line("merge plan --out out").fails(6, &["other results in out"]);
    bench.write("out/manifest.json", &manifest);
    bench.write("out/runs.parquet", "cut off");
    bench.line("merge plan --out out").fails(1, &["runs.parquet"]);
}
