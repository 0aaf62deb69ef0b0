//! Searches whose trials run on other machines.

use std::assert_matches;
use std::sync::atomic::{AtomicUsize, Ordering};

use hms_results::Build;

use super::{Bench, CAMPAIGN, budget};
use crate::{
    Opening, Request, SearchError, SearchOptions, SearchPlan, Workers, fixture, run_job, tune,
};

/// Workers in this process, which fail after a number of jobs.
#[derive(Debug)]
struct Mortal(AtomicUsize);

impl Workers for Mortal {
    fn slots(&self) -> usize {
        3
    }

    fn run(&self, job: &str, _: &(dyn Fn() -> bool + Sync)) -> Result<Option<String>, String> {
        let left = self.0.try_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1));
        left.map_err(|_| "all workers have died".to_owned())?;
        run_job(job).map(Some)
    }
}

#[test]
fn workers_run_all_trials_of_a_campaign_also_those_of_its_presets() {
    let bench = Bench::new(
        &CAMPAIGN
            .replace("presets = []", "presets = ['hedging.toml']")
            .replace("generations = 3", "generations = 1"),
    );
    std::fs::write(bench.path("hedging.toml"), "hedge.enabled = true").unwrap();
    let here = bench.search(&[]);
    let workers = Mortal((here.trials_run as usize).into());
    let options = SearchOptions {
        out: &bench.path("there"),
        opening: Opening::New,
        jobs: 1,
        workers: Some(&workers),
        time: None,
        build: &Build::default(),
        watch: &|_| true,
        show: &|_| {},
        set_aside: &|_| {},
    };
    let there = tune(&SearchPlan::of_campaign(&bench.campaign(), false).unwrap(), &options);
    assert_eq!(here.to_json(), there.unwrap().to_json());
    assert_eq!(workers.0.into_inner(), 0);
}

#[test]
fn a_comparison_whose_workers_die_resumes_and_ends_as_on_one_machine() {
    let variants = "algorithms = [{ population = 4 }, 'random']\ntrials = 60\nrepetitions = 2";
    let plan = Bench::new(&CAMPAIGN.replace("generations = 3", variants)).plan();
    let (folder, build) = (tempfile::tempdir().unwrap(), Build::default());
    let compare = |name: &str, opening, workers: Option<&dyn Workers>| {
        let out = folder.path().join(name);
        let options = SearchOptions { opening, workers, ..budget::options(&out, &build) };
        crate::compare_variants(&plan, &options, &|| {}).map(|ranking| ranking.table())
    };

    let died = compare("there", Opening::New, Some(&Mortal(300.into())));
    assert_matches!(died, Err(SearchError::Workers(_)));
    assert!(folder.path().join("there/searches/population-4-1").join(crate::RESULT_FILE).is_file());
    let there = compare("there", Opening::Resume, Some(&Mortal(usize::MAX.into()))).unwrap();
    assert_eq!(there, compare("here", Opening::New, None).unwrap());
}

#[test]
fn a_search_whose_workers_die_resumes_and_ends_as_on_one_machine() {
    let scenario = r#"version = 1
        run = { duration = "4s", warmup = "1s", running = true }
        cluster = { nodes = 2 }
        service = [{ name = "api", replicas = 2, errors = 0.3 }]
        load = [{ service = "api", arrivals = "20/s" }]"#;
    let genes = vec!["retry.attempts".to_owned()];
    let request = Request { trials: Some(1), genes, no_stress: true, ..Request::default() };
    let plan = SearchPlan::new(&fixture::inputs_of(scenario, 1), "default", &request).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let search = |name: &str, opening, workers: Option<&dyn Workers>| {
        let options = SearchOptions {
            out: &folder.path().join(name),
            opening,
            jobs: 1,
            workers,
            time: None,
            build: &Build::default(),
            watch: &|_| true,
            show: &|_| {},
            set_aside: &|_| {},
        };
        tune(&plan, &options)
    };
    let here = search("here", Opening::New, None).unwrap();
    let died = search("there", Opening::New, Some(&Mortal(22.into())));
    assert_matches!(died, Err(SearchError::Workers(_)));
    let there = search("there", Opening::Resume, Some(&Mortal(usize::MAX.into()))).unwrap();
    assert_eq!(here.to_json(), there.to_json());
    assert_eq!(
        there.trials_run,
        here.trials_run - 20,
        "two jobs have checked that something fails"
    );
}

/// Workers in this process that change each job or each result.
#[derive(Debug)]
struct Tampering {
    job: fn(&mut serde_json::Value),
    result: fn(&mut serde_json::Value),
    jobs: AtomicUsize,
}

impl Workers for Tampering {
    fn slots(&self) -> usize {
        2
    }

    fn run(&self, job: &str, _: &(dyn Fn() -> bool + Sync)) -> Result<Option<String>, String> {
        self.jobs.fetch_add(1, Ordering::Relaxed);
        let mut job = serde_json::from_str(job).unwrap();
        (self.job)(&mut job);
        let mut result = serde_json::from_str(&run_job(&job.to_string())?).unwrap();
        (self.result)(&mut result);
        Ok(Some(result.to_string()))
    }
}

/// The search of an import on these workers, and the jobs that it has sent.
fn search_on(
    job: fn(&mut serde_json::Value),
    result: fn(&mut serde_json::Value),
) -> (Result<serde_json::Value, SearchError>, usize) {
    let workers = Tampering { job, result, jobs: AtomicUsize::new(0) };
    let folder = tempfile::tempdir().unwrap();
    let (out, build) = (folder.path().join("out"), Build::default());
    let options = SearchOptions { workers: Some(&workers), ..budget::options(&out, &build) };
    let found = tune(&budget::plan(), &options).map(|found| found.to_json());
    (found, workers.jobs.into_inner())
}

#[test]
fn reuse_spares_the_workers_many_jobs_and_changes_no_figure() {
    let (with, fewer) = search_on(|_| {}, |_| {});
    let (without, all) = search_on(|_| {}, |result| result["footprint"] = serde_json::Value::Null);
    assert_eq!(with.unwrap(), without.unwrap());
    assert!(10 * fewer < 9 * all, "{fewer} of {all} jobs");
}

#[test]
fn a_worker_of_another_build_refuses_each_job() {
    let (found, _) = search_on(|job| job["program"] = "another".into(), |_| {});
    let refusal = found.unwrap_err().to_string();
    assert!(refusal.contains("the worker has another build of hms"), "{refusal}");
}
