//! Whole searches of campaigns, and what each key of their file does to them.

use std::assert_matches;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use hms_inputs::input_files::read_stack;
use hms_results::{Build, Columns};
use hms_study::trials::Step;

use super::{Bench, CAMPAIGN};
use crate::plan::{SearchError, SearchPlan};
use crate::result::folder::{History, StoredResult};
use crate::result::summary::Summary;
use crate::stages::evolve::SearchEnd;
use crate::{
    Baselines, EvolveError, FRONT, GENERATIONS, HISTORY, Opening, REPORT, RESULT_FILE,
    SearchCampaign, SearchOptions, SearchResult, tune,
};

/// A search and its verdict, stopped after `stop_after` trials.
pub(crate) fn search(
    campaign: &SearchCampaign,
    out: &Path,
    opening: Opening,
    jobs: usize,
    stop_after: usize,
) -> Result<SearchResult, SearchError> {
    run(&SearchPlan::of_campaign(campaign, false)?, out, opening, jobs, stop_after)
}

fn run(
    problem: &SearchPlan,
    out: &Path,
    opening: Opening,
    jobs: usize,
    stop_after: usize,
) -> Result<SearchResult, SearchError> {
    let ended = AtomicUsize::new(0);
    let watch = |step: Step| {
        if let Step::Ended = step {
            ended.fetch_add(1, Ordering::Relaxed);
        }
        ended.load(Ordering::Relaxed) < stop_after
    };
    tune(
        problem,
        &SearchOptions {
            out,
            opening,
            jobs,
            workers: None,
            time: None,
            build: &Build::default(),
            watch: &watch,
            show: &|_| {},
            set_aside: &|_| {},
        },
    )
}

impl Bench {
    /// Searches in `out` with these edits to the campaign. Earlier trials are not run again.
    pub(crate) fn search(&self, edits: &[(&str, &str)]) -> SearchResult {
        let text = fs::read_to_string(self.path("campaign.toml")).unwrap();
        let path = self.path("edited.toml");
        fs::write(&path, edits.iter().fold(text, |text, (from, to)| text.replace(from, to)))
            .unwrap();
        search(&crate::load(&path).unwrap(), &self.path("out"), Opening::Fresh, 2, usize::MAX)
            .unwrap()
    }

    pub(crate) fn analyze(&self, references: Baselines) -> SearchResult {
        let mut problem = SearchPlan::of_campaign(&self.campaign(), false).unwrap();
        problem.analysis = Some(references);
        run(&problem, &self.path("out"), Opening::Fresh, 2, usize::MAX).unwrap()
    }

    pub(crate) fn table(&self, file: &str) -> Columns {
        Columns::read(&self.path("out").join(file)).unwrap()
    }

    pub(crate) fn column(&self, file: &str, name: &str) -> Vec<f64> {
        self.table(file).number(name).unwrap().to_vec()
    }
}

const ONE_GENERATION: (&str, &str) = ("generations = 3", "generations = 1");
const HEARTBEAT: (&str, &str) = (r#""health", "retry""#, r#""health.heartbeat""#);

pub(crate) fn bytes(folder: &Path) -> Vec<Vec<u8>> {
    [HISTORY, GENERATIONS, FRONT, REPORT, RESULT_FILE, "best/knee.toml"]
        .map(|name| fs::read(folder.join(name)).unwrap())
        .into()
}

#[test]
fn threads_interruptions_and_caches_change_nothing_and_a_stopped_search_can_be_used() {
    let bench = Bench::new(&CAMPAIGN.replace("overhead_cpu <= 0.5", "stack_messages <= base"));
    let campaign = bench.campaign();
    bench.search(&[]);
    let expected = bytes(&bench.path("out"));
    assert_eq!(bench.search(&[]).trials_run, 0);
    assert!(bytes(&bench.path("out")) == expected, "a warm cache makes other bytes");
    assert_eq!(bench.column(HISTORY, "stack_messages <= base")[0], 0.0);

    let out = bench.path("stopped");
    let first = bench.column(GENERATIONS, "trials")[1] as usize;
    let stopped = search(&campaign, &out, Opening::New, 1, first + 2);
    let Err(SearchError::Folder(EvolveError::Stopped { best: Some(best), .. })) = stopped else {
        panic!("{stopped:?}")
    };
    read_stack(&best).unwrap();
    assert_eq!(History::read(&out).unwrap().unwrap().generations.len(), 2);
    assert_eq!(Summary::read(&out).unwrap(), None);
    search(&campaign, &out, Opening::Resume, 3, usize::MAX).unwrap();
    assert!(bytes(&out) == expected && !best.exists(), "a resumed search writes other bytes");

    fs::remove_file(out.join("cells.bin")).unwrap();
    search(&campaign, &out, Opening::Fresh, 1, 0).unwrap_err();
    assert!([FRONT, RESULT_FILE, "best/knee.toml"].iter().all(|file| !out.join(file).exists()));
}

#[test]
fn a_search_ends_by_generations_trials_patience_or_target() {
    let bench = Bench::new(CAMPAIGN);
    for (line, end, generations) in [
        ("generations = 2\ntarget = -1.0", SearchEnd::Generations, 2..3),
        ("target = 1e9", SearchEnd::Target, 1..2),
        ("trials = 1", SearchEnd::Trials, 1..2),
        ("patience = 1", SearchEnd::Converged, 1..10),
    ] {
        let effort = bench.search(&[("generations = 3", line)]).effort;
        assert!(effort.ended == end && generations.contains(&effort.generations), "{effort:?}");
    }
}

#[test]
fn races_stop_candidates_after_the_first_seeds_unless_they_are_off_or_a_tail_counts() {
    let bench = Bench::new(CAMPAIGN);
    let fewest = |edit| {
        bench.search(&[ONE_GENERATION, HEARTBEAT, ("detection_p99", "stack_messages"), edit]);
        bench.column(HISTORY, "replicates").into_iter().fold(f64::MAX, f64::min)
    };
    assert_eq!(fewest(("[seeds]", "[seeds]\nfirst = 3")), 3.0);
    assert_eq!(fewest(("[seeds]", "[seeds]\nrace = 'test'")), 2.0);
    assert_eq!(fewest(("[seeds]", "[seeds]\nrace = 'none'")), 4.0);
    let mean = bench.column(GENERATIONS, "base_cost")[0];
    assert_eq!(fewest(("\"cost\"", "'cvar(0.75, cost)'")), 4.0);
    assert!(bench.column(GENERATIONS, "base_cvar(0.75, cost)")[0] > mean);
    let stored = StoredResult::read(&bench.path("out")).unwrap().unwrap();
    assert_eq!(stored.findings.objectives[0].objective.label(), "cvar(0.75, cost)");
}

#[test]
fn a_constraint_that_the_baseline_misses_comes_before_the_objective() {
    let constraint = ("overhead_cpu <= 0.5", "stack_messages <= base - 10");
    let result = Bench::new(CAMPAIGN).search(&[ONE_GENERATION, HEARTBEAT, constraint]);
    let verdict = result.study.unwrap();
    assert!(verdict.baseline().evaluation.violations[0] > 0.0);
    assert!(verdict.contenders[0].evaluation.violations[0] <= 0.0);
    assert_eq!(verdict.best_preset(0), None, "the baseline is no preset");
}

#[test]
fn the_best_preset_is_tried_first_and_all_are_contenders() {
    let bench =
        Bench::new(&CAMPAIGN.replace("presets = []", "presets = ['blind.toml', 'fast.toml']"));
    fs::write(bench.path("blind.toml"), "health.enabled = false").unwrap();
    fs::write(bench.path("fast.toml"), "health.heartbeat = '47ms'").unwrap();
    let study = bench.search(&[ONE_GENERATION]).study.unwrap();
    assert_eq!(study.contenders[study.best_preset(0).unwrap()].name, "fast");
    assert_eq!(bench.table(GENERATIONS).text("preset").unwrap(), ["fast"; 2]);
    assert_eq!(bench.column(HISTORY, "health.heartbeat")[1], 0.047);
    let summary = Summary::read(&bench.path("out")).unwrap().unwrap();
    let names = Vec::from_iter(summary.contenders.iter().map(|contender| contender.name.as_str()));
    assert_eq!(names, ["knee", "default", "blind", "fast"]);
    assert_eq!(summary.recommended.unwrap().name, "default", "four seeds confirm nothing");
}

#[test]
fn values_span_their_range_or_reach_and_a_parameter_brings_its_switch() {
    for (line, ends) in [
        ("reach = 2", [0.05, 0.2]),
        ("ranges = { 'health.heartbeat' = { low = '210ms', high = '230ms' } }", [0.21, 0.23]),
    ] {
        let campaign =
            Bench::new(&format!("{line}\n{}", CAMPAIGN.replace(HEARTBEAT.0, HEARTBEAT.1)))
                .campaign();
        let values = &campaign.space.genes[0].values;
        assert_eq!(
            [values[0], values[values.len() - 1]].map(hms_inputs::parameters::number),
            ends.map(Some)
        );
    }
    let bench = Bench::new(CAMPAIGN);
    bench.search(&[ONE_GENERATION, (HEARTBEAT.0, "'hedge'")]);
    assert_eq!(bench.column(HISTORY, "hedge.enabled")[..5], [0.0, 1.0, 1.0, 1.0, 1.0]);
}

#[test]
fn several_objectives_relative_scenarios_and_islands_go_together() {
    let bench = Bench::new(CAMPAIGN);
    let other = fs::read_to_string(bench.path("small.toml"))
        .unwrap()
        .replace("16s", "14s")
        .replace("api", "web");
    fs::write(bench.path("other.toml"), other).unwrap();
    let result = bench.search(&[
        ONE_GENERATION,
        ("[\"small.toml\"]", "['small.toml', 'other.toml']\ncombine = 'worst'\nrelative = true"),
        ("\"cost\"", "'stack_messages', 'time_to_detect', 'availability'"),
        ("[cost]\navailability = 10\ndetection_p99 = 1", "[islands]\ncount = 2\nevery = 1"),
    ]);
    let messages = &result.confirmation.outcomes[0];
    assert!((messages.baseline - 1.0).abs() < 0.1, "{messages:?}");
    assert_eq!(messages.baseline, result.study.unwrap().baseline().evaluation.objectives[0]);
    assert_eq!(
        History::read(&bench.path("out")).unwrap().unwrap().objectives[0],
        messages.objective
    );
    assert!(
        bench
            .table(HISTORY)
            .text("operator")
            .unwrap()
            .iter()
            .any(|name| name.starts_with("island-1"))
    );
}

#[test]
fn folders_are_not_mixed_up() {
    let bench = Bench::new(CAMPAIGN);
    let campaign = bench.campaign();
    let out = bench.path("out");
    let told = |opening| search(&campaign, &out, opening, 1, 1).unwrap_err().to_string();
    assert!(told(Opening::Resume).contains("holds no search to resume"));
    fs::create_dir(&out).unwrap();
    fs::write(out.join("campaign.toml"), "").unwrap();
    assert!(told(Opening::New).contains("holds no search: choose another folder"));
    // A process that was killed before its first trial does not block the folder.
    fs::write(out.join("lock"), "").unwrap();
    assert!(told(Opening::Resume).contains("interrupted"));
    assert!(told(Opening::New).contains("--resume continues it, --fresh starts again"));
    let other = Bench::new(&CAMPAIGN.replace(ONE_GENERATION.0, ONE_GENERATION.1)).campaign();
    assert!(
        search(&other, &out, Opening::Resume, 1, 1)
            .unwrap_err()
            .to_string()
            .contains("holds another search")
    );

    // As an earlier release has left it. Its trials are never written over.
    let mut foreign = fs::read(out.join("cells.bin")).unwrap();
    foreign[10] ^= 1;
    fs::write(out.join("cells.bin"), &foreign).unwrap();
    fs::rename(out.join("search.toml"), out.join("checkpoint.bin")).unwrap();
    let of_other = search(&other, &out, Opening::Resume, 1, 1).unwrap_err();
    assert!(of_other.to_string().contains("--fresh starts again"));
    assert!(told(Opening::Resume).contains("interrupted"));
    assert!(fs::read(out.join("cells.bin.old")).unwrap() == foreign);
}

#[test]
fn a_baseline_that_fails_is_refused_if_constraints_need_it() {
    let bound = CAMPAIGN.replace("overhead_cpu <= 0.5", "stack_messages <= base");
    let bench = Bench::new(
        &bound.replace("presets = []\n", "presets = []\n[set]\n\"run.events_max\" = 1000\n"),
    );
    let error =
        search(&bench.campaign(), &bench.path("out"), Opening::New, 2, usize::MAX).unwrap_err();
    let text = error.to_string();
    assert_matches!(error, SearchError::Folder(EvolveError::BaseFails { .. }), "{text}");
    for part in
        ["campaign.toml: ", "1000 events", "`stack_messages <= base`", "run.events_max", "--fresh"]
    {
        assert!(text.contains(part), "no `{part}` in {text}");
    }
    let pilot = crate::pilot(&bench.plan(), 2, &|_| true).unwrap_err();
    assert_matches!(&pilot, SearchError::Folder(EvolveError::PilotFails { reason, .. }) if reason.contains("1000 events"), "{pilot}");
}

#[test]
fn a_file_that_is_no_log_of_trials_is_refused_and_left_as_it_is() {
    let bench = Bench::new(CAMPAIGN);
    let letter = bench.path("letter.toml");
    let build = Build { version: "1".to_owned(), commit: None };
    fs::write(&letter, "dear").unwrap();
    let error = crate::storage::open_log(Some(&letter), &build).map(drop).unwrap_err().to_string();
    assert!(
        error.contains("letter.toml is not a log of trials")
            && error.contains("choose another --cells"),
        "{error}"
    );
    assert_eq!(fs::read_to_string(&letter).unwrap(), "dear");
    assert!(!bench.path("letter.toml.old").exists() && !bench.path("letter.toml.lock").exists());
}
