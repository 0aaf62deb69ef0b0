//! A search keeps its budget, and recommends nothing that has not passed the gate.

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hms_inputs::{Inputs, Texts};
use hms_machine::Seed;
use hms_results::Build;
use hms_study::cache::Cache;
use hms_study::outcomes::Table;
use hms_trial::Detail;

use crate::plan::budget::Share;
use crate::plan::pace::Pace;
use crate::rating::trials::Trials;
use crate::run::tune_at;
use crate::stages::evolve::SearchEnd;
use crate::stages::{Run, Surroundings};
use crate::storage::EvolveError;
use crate::{Opening, Phase, Request, SearchError, SearchOptions, SearchPlan, tune};

/// Errors that a retry cures, and that one can make worse.
const SHOP: &str = r#"version = 1
name = "shop"
run = { duration = "14s", warmup = "2s", running = true }
cluster = { nodes = 3 }
service = [
    { name = "web", replicas = 2, wait = "20ms", call = [{ service = "store", timeout = "1s" }] },
    { name = "store", replicas = 3, workers = [2, 8], wait = "50ms" },
]
load = [{ service = "web", arrivals = "8/s", timeout = "2s" }]
episodes = { gray = 1, errors = 1, hang = 1 }
"#;

pub(super) fn plan() -> SearchPlan {
    let stack = "extends = 'istio'".to_owned();
    let texts = Texts { scenario: SHOP.to_owned(), files: Vec::new(), stack };
    let inputs = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();
    let request = Request { trials: Some(150), ..Request::default() };
    SearchPlan::new(&inputs, "istio", &request).unwrap()
}

pub(super) fn options<'a>(out: &'a std::path::Path, build: &'a Build) -> SearchOptions<'a> {
    SearchOptions {
        out,
        opening: Opening::New,
        jobs: 1,
        workers: None,
        time: None,
        build,
        watch: &|_| true,
        show: &|_| {},
        set_aside: &|_| {},
    }
}

#[test]
fn wherever_a_share_ends_the_search_has_a_result_whose_changes_have_passed_the_gate() {
    let cache = Cache::new();
    let mut confirmed = 0;
    let mut cut_short = 0;
    for share in [Share::Generations, Share::Choice, Share::Gate, Share::Explanation] {
        for allowed in [0, 60, 150, 400, 900] {
            let mut plan = plan();
            plan.shares = plan.shares.map(|shares| with_only(shares, share, allowed));
            let table = Table::new(&cache, 1, &|_| true).unwrap();
            let surroundings = Surroundings::quiet(&|_| Ok(()));
            let mut run = Run::begin(Trials::new(&plan, &table), 0, surroundings).unwrap();
            run.perform(&plan.stages).unwrap();

            let result = run.result.as_ref().unwrap();
            assert_eq!(result.effort.trials, table.trials_read());
            assert!(Some(result.effort.trials) <= plan.trials_max(), "{share:?} {allowed}");
            let has_checked = |check| run.guard.has_checked(run.winner(), check);
            let has_passed = plan.method.checks.iter().copied().all(has_checked);
            assert!(has_passed || result.changes.is_empty(), "{share:?} {allowed}");

            confirmed += usize::from(result.is_confirmed());
            cut_short += usize::from(result.notes().iter().any(|note| note.contains("budget")));
        }
    }
    assert!(confirmed > 0 && cut_short > 0, "{confirmed} confirmed, {cut_short} cut short");
}

/// The shares of a search in which the stages up to `share` get only so many trials together, and
/// the verdict gets the rest.
fn with_only(mut shares: [u64; 5], share: Share, allowed: u64) -> [u64; 5] {
    let position = share as usize;
    let taken: u64 = shares[..=position].iter().sum();
    if share == Share::Explanation {
        shares[position] = allowed;
        return shares;
    }

    shares[..=position].fill(0);
    shares[0] = allowed;
    shares[(position + 1).min(Share::Verdict as usize)] += taken - allowed.min(taken);
    shares
}

#[test]
fn an_interrupted_review_leaves_a_report_of_the_best_candidate_and_of_the_checks_that_it_lacks() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let is_reviewing = AtomicBool::new(false);
    let build = Build::default();
    let options = SearchOptions {
        watch: &|_| !is_reviewing.load(Ordering::Relaxed),
        show: &|progress| {
            is_reviewing.store(matches!(progress.phase, Phase::Reviewing), Ordering::Relaxed)
        },
        ..options(&out, &build)
    };

    let stopped = tune(&plan(), &options);
    let Err(SearchError::Folder(EvolveError::Stopped { best: Some(best), report, .. })) = stopped
    else {
        panic!("{stopped:?}")
    };
    let report = report.unwrap();
    let lacks =
        "Checks still to run: the review under single faults, the verdict on held-out seeds.";
    assert!(report.ends_with(lacks) && report.contains("error rate"), "{report}");
    assert!(std::fs::read_to_string(best).unwrap().contains(&format!("# {lacks}")));
    assert!(!out.join("best/recommended.toml").exists());
}

#[test]
fn a_time_limit_with_room_for_few_repairs_has_a_candidate_checked_before_polishing() {
    let plan = plan();
    let cache = Cache::new();
    let search = |hours: Option<u64>| {
        let phases = RefCell::new(Vec::new());
        let surroundings = Surroundings {
            show: &|progress| phases.borrow_mut().push(progress.phase),
            time: hours.map(Duration::from_hours),
            ..Surroundings::quiet(&|_| Ok(()))
        };
        let table = Table::new(&cache, 1, &|_| true).unwrap();
        let mut run = Run::begin(Trials::new(&plan, &table), 0, surroundings).unwrap();
        run.guard.longest_round = Duration::from_hours(1);
        run.perform(&plan.stages).unwrap();
        assert!(run.result.as_ref().unwrap().is_confirmed());

        let is_either = |phase: &Phase| matches!(phase, Phase::Reviewing | Phase::Polishing);
        let first = phases.take().into_iter().find(is_either);
        let is_checked_first = matches!(first, Some(Phase::Reviewing));
        (is_checked_first, run.effort.ended == SearchEnd::Time, run.effort.trials)
    };

    assert!(matches!(search(Some(6)), (true, true, _)));
    let unlimited = search(None);
    assert!(matches!(unlimited, (false, false, _)));
    assert_eq!(search(Some(100)), unlimited);
}

#[test]
fn a_time_limit_that_is_too_short_for_the_gate_is_refused_before_any_trial() {
    let folder = tempfile::tempdir().unwrap();
    let out = folder.path().join("out");
    let build = Build::default();
    let options = SearchOptions {
        time: Some(Duration::from_nanos(1)),
        watch: &|_| panic!("a trial has begun"),
        ..options(&out, &build)
    };

    let refusal = tune_at(&plan(), &options, |_, _| Pace::new([0.01; 3])).unwrap_err();
    assert!(refusal.to_string().contains("give it at least --minutes 0."), "{refusal}");
    assert!(!out.exists());
}
