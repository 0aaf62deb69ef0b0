//! Input files and results of the released commits still open whole. They are never made anew.
//!
//! | in `tests/stored` | commit | content |
//! |---|---|---|
//! | `run`, `sweep`, `search` | 4d428a0 | `hms run`, `sweep` and `evolve` of a scenario of three nodes and twelve seconds, each file compressed |
//! | `results-02af012d.tar.gz` | 02af012d | the same three |
//! | `results-76e678f1.tar.gz` | 76e678f1 | the same three, a half-run plan of the sweep, and the export of the search `reads` |
//! | `results-3afab48b.tar.gz` | 3afab48b | the same three, a run with a script for every decision, and a search that was interrupted |
//! | `results-8ab3d5af.tar.gz` | 8ab3d5af | the same three, the run with pushes and alerts; a bundle of the sweep, and a search that was interrupted |
//! | `results-0.7.0.tar.gz` | 7b0c27d5 | the same three, a sampled sweep, and a comparison of methods with its searches |
//! | `results-0.8.0.tar.gz` | c5fb20ab | the same three, a sampled sweep, and a run with a controller |
//! | `haproxy-8ab3d5af.tar.gz` | 8ab3d5af | an import with its lock, and a search whose files and patch have another queue timeout than it measured; its log of trials is cut short |
//! | `searches-76e678f1.tar.gz` | 76e678f1 | two searches of a scenario under Istio, which recommend retries |
//! | `imports-33ff8902.tar.gz` | 33ff8902 | the tutorial's import with its lock, a review and a search of it, and a search with two objectives |
//! | `bundle` | 02af012d | a complete plan |
//! | `experiments-0.7.0.tar.gz` | 7b0c27d5 | the scenarios, stacks and campaigns of `experiments` that need no download |
//! | `experiments-4d428a0.tar.gz` | 4d428a0 | the same, with the reports of its searches |

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::Command;

use flate2::read::GzDecoder;
use hms_search::summary::Summary;

use super::export::git;
use super::{Bench, repository};

/// A folder to work in, with the stored folder of this name in it.
fn stored(name: &str) -> Bench {
    let bench = Bench::new();
    unpack(&repository().join("tests/stored").join(name), &bench.path(name));
    bench
}

/// A folder to work in, with the content of a stored archive.
fn extracted(name: &str) -> Bench {
    let bench = Bench::new();
    let archive = repository().join(format!("tests/stored/{name}.tar.gz"));
    assert!(
        Command::new("tar")
            .arg("-xzf")
            .arg(archive)
            .current_dir(bench.path(""))
            .status()
            .unwrap()
            .success()
    );
    bench
}

/// For each release, a folder to work in with the stored folder of this name.
fn releases(name: &str) -> [Bench; 7] {
    [
        stored(name),
        extracted("results-02af012d"),
        extracted("results-76e678f1"),
        extracted("results-3afab48b"),
        extracted("results-8ab3d5af"),
        extracted("results-0.7.0"),
        extracted("results-0.8.0"),
    ]
}

fn toml_files(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            found.extend(toml_files(&path));
        } else if path.extension().is_some_and(|ending| ending == "toml") {
            found.push(path.display().to_string());
        }
    }
    found
}

fn unpack(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            unpack(&path, &to.join(path.file_name().unwrap()));
        } else {
            let mut file = File::create(to.join(path.file_stem().unwrap())).unwrap();
            io::copy(&mut GzDecoder::new(File::open(&path).unwrap()), &mut file).unwrap();
        }
    }
}

#[test]
fn a_stored_run_is_exported_with_columns_that_came_later_empty() {
    for (bench, trace_hash) in releases("run").into_iter().zip([
        "756d85585dbffff5",
        "144c414235eb4652",
        "5f1f16fc3d10bca9",
        "5f1f16fc3d10bca9",
        "7fca41b9ac33a0ec",
        "8f96cd99d7262778",
        "cdd7d4a14c12bc89",
    ]) {
        for table in ["runs", "loads", "latencies", "incidents", "series", "events"] {
            let text = bench.hms(&["export", "run", "--table", table]).ok().to_owned();
            assert!(text.lines().count() > 1, "{table}");
            let width = text.lines().next().unwrap().split(',').count();
            assert!(
                table == "incidents" || text.lines().all(|line| line.split(',').count() == width),
                "{table}"
            );
        }
        let runs = bench.hms(&["export", "run", "--table", "runs", "--format", "jsonl"]).json();
        assert_eq!((&runs["scenario"], &runs["trace_hash"]), (&"tiny".into(), &trace_hash.into()));
        assert!(runs["availability"].as_f64().is_some_and(|share| share > 0.0));
    }
}

#[test]
fn a_stored_run_is_plotted_and_compared_with_one_of_today() {
    for bench in releases("run") {
        bench.hms(&["plot", "run", "--out", "pictures"]).ok();
        let scenario = bench.path("run/scenario.toml").display().to_string();
        bench.hms(&["run", &scenario, "--out", "new", "--quiet"]).ok();
        let ended = bench.hms(&["compare", "run", "new", "--all", "--json"]);
        let report = ended.json();
        assert_eq!(
            (&report["worlds"], &report["scenarios_differ"]),
            (&1.into(), &serde_json::json!([]))
        );
        let goodput = &report["objectives"]["goodput"];
        assert!(
            goodput["first"]["mean"].is_number() && goodput["second"]["mean"].is_number(),
            "{goodput}"
        );
    }
}

#[test]
fn a_stored_run_is_replayed_or_says_that_the_program_has_changed() {
    for bench in releases("run") {
        let ended = bench.hms(&["replay", "run", "--quiet"]);
        assert!(
            ended.stdout.contains("run again")
                && !ended.stderr.contains("does not accept the stored inputs"),
            "{}{}",
            ended.stdout,
            ended.stderr
        );
    }
}

#[test]
fn configurations_of_a_stored_campaign_are_compared() {
    for bench in releases("sweep") {
        let report = bench.hms(&["compare", "sweep@0", "sweep@1", "--json"]).json();
        assert_eq!(report["worlds"], 2);
        assert_eq!(report["differences"][0]["name"], "health.heartbeat");
    }
}

#[test]
fn the_winner_of_a_stored_search_is_compared() {
    for bench in releases("search") {
        let scenario = super::quickstart();
        let line = [
            "compare",
            &scenario,
            "--stack",
            "search",
            "--stack",
            "search",
            "--seeds",
            "1",
            "--set",
            "run.duration=5s",
            "--set",
            "run.warmup=1s",
            "--set",
            "fault=[]",
        ];
        assert!(bench.hms(&line).ok().contains("The two configurations do not differ."));
    }
}

#[test]
fn tables_and_pictures_are_made_of_a_stored_campaign_and_a_stored_search() {
    for (name, table, missing) in
        [("sweep", "configurations", "front"), ("search", "history", "series")]
    {
        for bench in releases(name) {
            assert!(bench.hms(&["export", name, "--table", table]).ok().lines().count() > 1);
            bench.hms(&["export", name, "--table", missing]).fails(2, &["has no table", table]);
            bench.hms(&["plot", name]).ok();
            assert!(
                fs::read_dir(bench.path(&format!("{name}/plots"))).unwrap().count() > 0,
                "{name}"
            );
        }
    }
}

#[test]
fn the_winner_of_a_stored_search_is_run() {
    for bench in releases("search") {
        let line = [
            "run",
            "quickstart",
            "--stack",
            "search",
            "--set",
            "run.duration=5s",
            "--set",
            "run.warmup=1s",
        ];
        bench.hms(&[&line[..], &["--set", "fault=[]", "--quiet", "--out", "won"]].concat()).ok();
        let winner = fs::read_to_string(bench.path("search/best/knee.toml")).unwrap();
        assert!(winner.contains('['), "a stack");
        bench
            .hms(&["run", "quickstart", "--stack", "won"])
            .fails(2, &["won is a folder and holds no search", "stack.toml"]);
    }
}

#[test]
fn a_table_that_a_stored_run_is_too_old_for_is_rejected_with_the_way_to_it() {
    stored("run")
        .hms(&["export", "run", "--table", "reasons"])
        .fails(2, &["has no table reasons", "hms run run/scenario.toml"]);
    stored("run")
        .hms(&["query", "run", "--table", "alerts"])
        .fails(2, &["has no alerts.parquet", "hms run run/scenario.toml"]);
}

#[test]
fn a_stored_bundle_is_unpacked_and_merged_with_its_results_and_recomputed_elsewhere() {
    let bench = stored("bundle");
    bench.hms(&["bundle", "bundle/bundle.zip", "--unpack", "--out", "plan"]).ok();
    bench.hms(&["merge", "plan", "--out", "merged"]).ok();
    let table = |name: &str| bench.hms(&["export", "merged", "--table", name]).ok().to_owned();
    let (runs, incidents) = (table("runs"), table("incidents"));
    assert!(runs.lines().count() == 5 && runs.contains(",ecbc007d9d60f652,2057,"), "{runs}");
    assert_eq!(incidents.lines().count(), 5);
    for incident in incidents.lines().skip(1) {
        let run_id = incident.split(',').next().unwrap();
        assert!(run_id.len() == 32 && runs.contains(run_id), "{incident}");
    }
    bench.hms(&["sweep", "plan", "--audit"]).fails(2, &["was planned by hms"]);
    let again = bench.hms(&["sweep", "plan", "--json"]);
    assert_eq!(again.json()["measured"], 4);
    assert!(again.stderr.contains("recomputed"), "{}", again.stderr);
    let out = again.json()["out"].as_str().unwrap().to_owned();
    assert!(!bench.hms(&["export", &out, "--table", "runs"]).ok().contains("ecbc007d9d60f652"));
}

#[test]
fn a_stored_plan_takes_no_new_results_but_gives_a_sweep_a_plan_and_a_run() {
    let bench = extracted("results-76e678f1");
    let hms = |line: &str| bench.hms(&line.split(' ').collect::<Vec<_>>());
    let files = || ["plan", "plan/shards"].map(|folder| bench.files(folder));
    let before = files();
    hms("sweep plan --slice 2/2").fails(2, &["hms plan PLAN"]);
    for line in ["sweep plan --out plan", "plan plan --out plan"] {
        hms(line).fails(2, &[]);
    }
    for line in ["plan plan --out new", "run plan --trial 3"] {
        hms(line).fails(0, &["recomputed"]);
    }
    assert_eq!(hms("sweep new --json").json()["trials"], 4);
    let hash = |line| hms(line).json()["results_hash"].as_str().unwrap().to_owned();
    assert_eq!(hash("sweep plan --out swept --json"), hash("merge new --json"));
    assert!(files() == before);
}

#[test]
fn the_metrics_of_a_stored_run_are_those_of_its_inputs_today_and_say_so() {
    for bench in releases("run") {
        bench.hms(&["run", "run/scenario.toml", "--stack", "run/stack.toml", "--out", "new"]).ok();
        let differs = bench.hms(&["replay", "run"]).code != Some(0);
        let [stored, today]: [serde_json::Value; 2] = ["run", "new"].map(|run| {
            serde_json::from_slice(&fs::read(bench.path(run).join("manifest.json")).unwrap())
                .unwrap()
        });
        let end = format!("{}ns", stored["simulated_ns"]);
        // The first second ends before the first stored hash, so only the manifest can tell.
        let is_other = ["hms_version", "run_id"].iter().any(|key| stored[key] != today[key]);
        for (at, is_recomputed) in [(end.as_str(), differs), ("1s", is_other)] {
            let [old, new] = ["run", "new"].map(|run| {
                bench.hms(&["metrics", run, "hms_calls_total", "--at", at, "--json", "--quiet"])
            });
            assert_eq!(old.json()["series"], new.json()["series"]);
            assert_eq!(old.json()["recomputed"], is_recomputed);
            assert_eq!(old.stderr.contains("recomputed"), is_recomputed);
            assert_eq!(new.json()["recomputed"], false);
        }
    }
}

#[test]
fn a_replay_that_differs_says_how_to_install_the_program_of_the_run() {
    let bench = extracted("results-02af012d");
    let replay = || bench.hms(&["replay", "run"]);
    replay().fails(1, &["cargo install", "--rev 02af012d6f41 "]);
    let manifest = fs::read_to_string(bench.path("run/manifest.json")).unwrap();
    for (version, commit, told) in [
        ("0.1.0", "null", "names no commit"),
        ("0.1.0", "\"a; b\"", "names no commit"),
        ("9.0.0", "null", "--rev v9.0.0 "),
    ] {
        let changed = manifest.replace("0.1.0", version).replace("\"02af012d6f41\"", commit);
        bench.write("run/manifest.json", &changed);
        replay().fails(1, &[told]);
    }
}

#[test]
fn the_input_files_of_the_last_release_are_accepted() {
    let bench = extracted("experiments-0.7.0");
    let files = toml_files(&bench.path("experiments"));
    assert!(files.len() > 60);
    let files = files.iter().map(String::as_str);
    bench.hms(&std::iter::once("check").chain(files).collect::<Vec<_>>()).ok();
}

#[test]
fn a_search_of_the_second_release_has_its_verdict() {
    let verdict = Summary::read(&extracted("results-02af012d").path("search")).unwrap().unwrap();
    assert_eq!((verdict.seeds, verdict.recommended.unwrap().name.as_str()), (4, "default"));
}

#[test]
fn a_search_of_the_first_release_has_the_verdict_that_its_report_begins_with() {
    let bench = extracted("experiments-4d428a0");
    for name in ["changing-evolved", "lan-3-zones-evolved", "wan-regions-evolved"] {
        let folder = bench.path("experiments/reports").join(name);
        let (verdict, report) = (
            Summary::read(&folder).unwrap().unwrap(),
            fs::read_to_string(folder.join("report.md")).unwrap(),
        );
        let gain = |place: usize| {
            let gain = verdict.contenders[place].winner_gains[0].unwrap();
            format!(
                "{:.1} % [{:.1}, {:.1}] less",
                100.0 * gain.share,
                100.0 * gain.low,
                100.0 * gain.high
            )
        };
        // The verdict is read from the tables, and this sentence is not.
        let headline = report.lines().find(|line| line.starts_with("**`knee` loses")).unwrap();
        assert!(
            headline.contains(&format!(
                "{} cost than the default",
                gain(verdict.baseline_place().unwrap())
            )),
            "{headline}"
        );
        assert!(headline.contains(&format!("on {} seeds", verdict.seeds)), "{headline}");
        match verdict.best_presets[0] {
            Some(best) => assert!(
                headline.contains(&format!("best preset (`{}`)", verdict.contenders[best].name)),
                "{headline}"
            ),
            None => assert!(!headline.contains("best preset"), "{headline}"),
        }
        assert!(verdict.changes.len() > 1, "{name}");
        assert!(
            verdict
                .changes
                .iter()
                .all(|change| !change.parameters.is_empty() && change.gains[0].is_some()),
            "{name}"
        );
        assert!(
            name.starts_with(&verdict.campaign)
                && verdict.chosen == 1
                && verdict.scenarios.len() == 1,
            "{verdict:?}"
        );
    }
}

#[test]
fn the_export_of_a_stored_search_measures_its_verdict_again_and_repeats_no_write() {
    let bench = extracted("searches-76e678f1");
    let reads = bench.hms(&["export", "reads", "--to", "istio", "--json"]).json();
    assert_eq!((&reads["remeasured"], &reads["verdict"]), (&true.into(), &"confirmed".into()));
    let released = fs::read(extracted("results-76e678f1").path("export-of-reads.json")).unwrap();
    let released: serde_json::Value = serde_json::from_slice(&released).unwrap();
    for key in released.as_object().unwrap().keys() {
        assert!(reads.get(key).is_some(), "{key}");
    }
    // `retryOn` now depends on the protocol.
    let lines = released["text"].as_str().unwrap().lines();
    for line in lines.filter(|line| !line.contains("retryOn")) {
        assert!(reads["text"].as_str().unwrap().contains(line), "{line}");
    }
    let with_a_write = bench.hms(&["export", "with-a-write", "--to", "istio"]);
    with_a_write.fails(2, &["would repeat the writes to bank (transfer)"]);
}

/// The output of a command whose words have no spaces.
fn json_of(bench: &Bench, line: &str) -> serde_json::Value {
    bench.hms(&Vec::from_iter(line.split(' ').chain(["--json"]))).json()
}

#[test]
fn a_stored_import_is_reviewed_with_its_lock_and_its_ids_are_accepted() {
    let bench = extracted("imports-33ff8902");
    assert_eq!(json_of(&bench, "review shop.toml --with k8s")["verdict"], "unchanged");
    let released = fs::read(bench.path("review.json")).unwrap();
    let released: serde_json::Value = serde_json::from_slice(&released).unwrap();
    let id = released["findings"][0]["accept"].as_str().unwrap();
    let review = json_of(&bench, &format!("review shop.toml --with k8s retry.yaml --accept {id}"));
    assert_eq!(review["verdict"], "unchanged");
    assert_eq!(review["changes"][0]["id"], id);
    assert!(review["notes"].to_string().contains("Import again"));
    for key in released.as_object().unwrap().keys() {
        assert!(review.get(key).is_some(), "{key}");
    }
}

#[test]
fn a_stored_search_of_an_import_is_exported_and_its_changes_start_a_new_search() {
    let bench = extracted("imports-33ff8902");
    let export = json_of(&bench, "export shop-evolved --to istio --patch k8s");
    assert_eq!(export["verdict"], "confirmed");
    assert!(export["text"].as_str().unwrap().contains("500,502,503"), "{export:#}");
    let warm = bench.hms(&["evolve", "shop.toml", "--warm-start", "shop-evolved", "--dry-run"]);
    assert!(!warm.ok().is_empty() && !warm.stderr.contains("left out"), "{}", warm.stderr);
}

#[test]
fn a_point_of_a_stored_front_is_confirmed_and_found_by_its_keys_from_then_on() {
    let bench = extracted("imports-33ff8902");
    let file = bench.path("front/answer.json");
    let released: serde_json::Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    let picked = json_of(&bench, "evolve front --point 1");
    assert_eq!(picked["conditions"], released["conditions"]);
    for key in released.as_object().unwrap().keys() {
        assert!(picked.get(key).is_some(), "{key}");
    }
    let mut stored: serde_json::Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    for change in stored["front"][0]["changes"].as_array_mut().unwrap() {
        for words in ["label", "place", "after"] {
            change[words] = "in other words".into();
        }
    }
    fs::write(&file, stored.to_string()).unwrap();
    assert_eq!(json_of(&bench, "evolve front --point 1")["changes"], picked["changes"]);
}

#[test]
fn a_stored_run_with_a_script_keeps_its_figures_and_its_script_runs_today() {
    let bench = extracted("results-3afab48b");
    let row =
        |run, table| bench.hms(&["export", run, "--table", table, "--format", "jsonl"]).json();
    let error_rate = row("scripted", "runs")["client_loss"].as_f64().unwrap();
    assert!((error_rate - 0.2021).abs() < 5e-5, "{error_rate}");
    bench.hms(&["plot", "scripted"]).ok();

    let stored = json_of(&bench, "run stalls.toml --stack scripted/stack.toml --out stored");
    json_of(&bench, "run stalls.toml --stack policy.toml --out written");
    assert_eq!(
        row("stored", "runs")["trace_hash"],
        row("written", "runs")["trace_hash"],
        "{stored}"
    );
    assert_eq!(row("stored", "incidents")["recoveries"], 1);
}

#[test]
fn an_interrupted_search_of_a_release_has_its_tables_and_continues_from_its_best_candidate() {
    let bench = extracted("results-3afab48b");
    assert!(bench.hms(&["export", "unfinished", "--table", "history"]).ok().lines().count() > 1);

    let search = "evolve stalls.toml --genes supervisor --trials 100 --no-stress";
    let resume = format!("{search} --out unfinished --resume");
    let before = fs::read(bench.path("unfinished/history.parquet")).unwrap();

    // The stored search was stopped before it had a leader, which it would have written like this.
    let best = "extends = \"full\"\n\nsupervisor.backoff = \"25ms\"\n";
    fs::create_dir(bench.path("unfinished/best")).unwrap();
    fs::write(bench.path("unfinished/best/so-far.toml"), best).unwrap();

    // Another search does not take the folder.
    let other = format!("{resume} --seed 2");
    bench.hms(&other.split(' ').collect::<Vec<_>>()).fails(2, &["version of hms", "--fresh"]);
    assert!(fs::read(bench.path("unfinished/history.parquet")).unwrap() == before);

    let answer = json_of(&bench, &resume);
    assert!(fs::read(bench.path("unfinished/history.parquet.old")).unwrap() == before);
    let history = bench.hms(&["export", "unfinished", "--table", "history", "--format", "jsonl"]);
    let (_, changes) = best.split_once("\n\n").unwrap();
    let is_inherited = |line: &str| {
        let row: serde_json::Value = line.parse().unwrap();
        row["operator"] == "reuse"
            && row["overrides"].as_str().map(str::trim) == Some(changes.trim())
    };
    assert!(history.ok().lines().any(is_inherited), "{best}\n{}", history.stdout);
    assert_eq!(json_of(&bench, &resume)["trials_run"], 0);
    assert_eq!(answer["verdict"], "confirmed", "{answer:#}");
}

#[test]
fn an_unfinished_campaign_of_every_release_continues() {
    let scenario = "version = 1\nrun = { duration = '12s', warmup = '3s' }\ncluster = { nodes = 3 }\n\
                    service = [{ name = 'api' }]\nload = [{ service = 'api', arrivals = '20/s' }]\n\
                    fault = [{ kind = 'crash', at = '5s' }]";
    for bench in releases("search") {
        for result in ["answer.json", "verdict.json", "recommendation.json", "front.parquet"] {
            fs::remove_file(bench.path("search").join(result)).ok();
        }
        bench.write("tiny.toml", scenario);
        fs::copy(bench.path("search/campaign.toml"), bench.path("tiny-search.toml")).unwrap();
        let before = fs::read(bench.path("search/history.parquet")).unwrap();

        // The latest release may still have today's simulator.
        if let Ok(identity) = fs::read_to_string(bench.path("search/search.toml")) {
            let earlier = identity.replace("simulator = \"", "simulator = \"earlier ");
            bench.write("search/search.toml", &earlier);
        }

        json_of(&bench, "evolve tiny-search.toml --out search --resume");
        assert!(Summary::read(&bench.path("search")).unwrap().is_some());
        assert!(fs::read(bench.path("search/history.parquet.old")).unwrap() == before);
    }
}

#[test]
fn a_stored_run_keeps_its_pushes_and_alerts() {
    let bench = extracted("results-8ab3d5af");
    let rows = |table| -> Vec<serde_json::Value> {
        let ended = bench.hms(&["export", "run", "--table", table, "--format", "jsonl"]);
        ended.ok().lines().map(|line| line.parse().unwrap()).collect()
    };

    let changes = rows("changes");
    assert_eq!(changes.len(), 2);
    assert_eq!(changes[0]["name"], "fewer attempts");
    assert_eq!(changes[0]["state"], "paused");

    let mut pages = rows("alerts");
    pages.retain(|alert| alert["receiver"] == "pager");
    assert_eq!(pages.len(), 3);
    assert!(pages.iter().all(|alert| alert["cause"] == "node down"), "{pages:?}");
}

#[test]
fn a_stored_bundle_of_a_sweep_unpacks_to_its_results() {
    let bench = extracted("results-8ab3d5af");
    bench.hms(&["bundle", "sweep.zip", "--unpack", "--out", "unpacked"]).ok();
    let runs = |folder| bench.hms(&["export", folder, "--table", "runs"]).ok().to_owned();
    assert!(runs("unpacked").contains(",7ae89c7f93021715,4754,"));
    assert_eq!(runs("unpacked"), runs("sweep"));
}

#[test]
fn a_search_that_was_interrupted_with_a_leader_has_its_tables_and_is_completed() {
    let bench = extracted("results-8ab3d5af");
    let history = || bench.hms(&["export", "unfinished", "--table", "history"]).ok().to_owned();
    let leader = "supervisor.start_patience = 0.1";
    assert!(history().contains(leader));
    bench
        .hms(&["export", "unfinished", "--to", "haproxy"])
        .fails(2, &["has not ended", "`hms evolve unfinished` continues it"]);
    json_of(&bench, "run stalls.toml --stack unfinished/best/so-far.toml --out run-so-far");

    let search = "evolve stalls.toml --genes supervisor --trials 100 --no-stress";
    let answer = json_of(&bench, &format!("{search} --out unfinished --resume"));
    assert_eq!(answer["verdict"], "confirmed", "{answer:#}");
    assert!(history().contains(leader));
}

#[test]
fn a_stored_import_of_haproxy_is_unchanged_by_its_lock() {
    let bench = extracted("haproxy-8ab3d5af");
    assert_eq!(json_of(&bench, "review store.toml --with haproxy.cfg")["verdict"], "unchanged");
}

#[test]
fn a_stored_search_has_measured_another_queue_timeout_than_it_wrote() {
    let bench = extracted("haproxy-8ab3d5af");
    let read = |name| fs::read_to_string(bench.path(name)).unwrap();
    assert!(read("queue/report.md").contains("timeout queue 750ms"));
    assert!(read("queue/best/recommended.toml").contains("queue_timeout = \"2s\""));
    assert!(read("released.diff").contains("timeout queue 2s"));

    let finalists = bench.hms(&["export", "queue", "--table", "front", "--format", "jsonl"]);
    let winner: serde_json::Value = finalists.ok().lines().next().unwrap().parse().unwrap();
    assert_eq!(winner["chosen"], "winner");
    assert!(winner["overrides"].as_str().unwrap().contains("queue_timeout = \"750ms\""));
}

#[test]
fn the_export_of_a_search_that_wrote_other_values_has_the_measured_ones() {
    let bench = extracted("haproxy-8ab3d5af");
    let export = json_of(&bench, "export queue --to haproxy --patch haproxy.cfg");
    let released = fs::read_to_string(bench.path("released.diff")).unwrap();
    assert_eq!(export["text"], released.replace("timeout queue 2s", "timeout queue 750ms"));
    let remark = export["remarks"][0].as_str().unwrap();
    assert!(remark.contains("connections.queue_timeout = 2s instead of 750ms"), "{remark}");

    // Files that have the released patch get the one that corrects it.
    git(&bench.path(""), &["apply", "released.diff"]);
    let export = json_of(&bench, "export queue --to haproxy --patch haproxy.cfg");
    let mut added: Vec<&str> = export["text"].as_str().unwrap().lines().collect();
    added.retain(|line| line.starts_with("+ "));
    assert_eq!(added, ["+    timeout queue 750ms"; 2]);

    fs::remove_file(bench.path("queue/front.parquet")).unwrap();
    bench.hms(&["export", "queue", "--to", "haproxy"]).fails(2, &["front.parquet", "--fresh"]);
}

#[test]
fn a_search_that_wrote_other_values_is_no_stack_until_it_is_confirmed_again() {
    let bench = extracted("haproxy-8ab3d5af");
    let refused = bench.hms(&["run", "queue.toml", "--stack", "queue"]);
    refused.fails(2, &["2s instead of 750ms", "`hms evolve queue --point 1`"]);
    json_of(&bench, "run queue.toml --stack queue/best/recommended.toml --out as-written");

    let answer = json_of(&bench, "evolve queue --point 1");
    let changes = answer["changes"].as_array().unwrap();
    let natives: Vec<&str> =
        changes.iter().filter_map(|change| change["native"].as_str()).collect();
    assert!(natives.contains(&"backend: timeout queue 750ms"), "{natives:?}");
    assert!(natives.contains(&"server: maxconn 8"), "{natives:?}");
    for file in ["best/recommended.toml", "recommendation.json"] {
        let text = fs::read_to_string(bench.path("queue").join(file)).unwrap();
        assert!(text.replace('\\', "").contains("connections.queue_timeout = \"750ms\""), "{file}");
    }
    json_of(&bench, "run queue.toml --stack queue --out as-measured");
}

#[test]
fn a_stored_sample_has_its_points_and_is_plotted() {
    let bench = extracted("results-0.7.0");
    let points = bench.hms(&["export", "sample", "--table", "configurations"]);
    assert_eq!(points.ok().matches(",client_loss,").count(), 128);

    bench.hms(&["plot", "sample"]).ok();
    let picture = fs::read_to_string(bench.path("sample/plots/client_loss.svg")).unwrap();
    assert!(picture.to_lowercase().contains("first-order"), "{picture}");
}

#[test]
fn a_stored_comparison_of_methods_has_its_leaders_and_each_of_its_searches() {
    let bench = extracted("results-0.7.0");
    let table = |folder, name| bench.hms(&["export", folder, "--table", name]).ok().to_owned();
    let leaders = table("methods", "leaders");
    assert!(leaders.contains("population 4,1,60,80,true,error_rate,40,0.18034"), "{leaders}");
    bench.hms(&["plot", "methods"]).ok();

    let search = "methods/searches/population-4-1";
    assert!(table(search, "generations").contains("success_exchange"));
    bench.hms(&["plot", search]).ok();
    assert!(bench.path(search).join("plots/diversity.svg").exists());
    json_of(&bench, &format!("run stalls.toml --stack {search} --out won"));
}

#[test]
fn the_stored_tables_of_a_controller_of_trials_and_of_effects_have_their_rows() {
    let bench = extracted("results-0.8.0");
    for (folder, table, rows, part) in [
        ("controlled", "control", 10, ",api,true,6.5,0.366970049,"),
        ("controlled", "figures", 2, ",script.profit,3.57885"),
        ("search", "trials", 40, ",held_out,baseline,"),
        ("sample", "effects", 2, "scenario.fault[0].for,1.0,0.54469"),
    ] {
        let text = bench.hms(&["export", folder, "--table", table]).ok().to_owned();
        assert!(text.lines().count() == rows + 1 && text.contains(part), "{table}: {text}");
    }
    bench.hms(&["plot", "controlled", "--kind", "control"]).ok();
}
