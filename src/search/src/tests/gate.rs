//! What the gate finds, and how a rejected candidate is repaired.

use std::cell::RefCell;

use hms_inputs::{Inputs, Texts};
use hms_machine::{Duration, Seed};
use hms_scenario::model::EpisodeKind;
use hms_stack::Value;
use hms_study::cache::Cache;
use hms_study::outcomes::{Figure, Setback, Severity, Table};
use hms_trial::Detail;

use crate::compare::benchmark::Problem;
use crate::genes::space::{Changes, Gene};
use crate::goals::figures::{Figures, Healing};
use crate::plan::SearchPlan;
use crate::plan::criteria::Criteria;
use crate::plan::method::{Check, Stage};
use crate::plan::request::Request;
use crate::plan::tolerance::{Evidence, Tolerance};
use crate::rating::rate;
use crate::rating::screening::Stall;
use crate::rating::trials::Trials;
use crate::stages::attack::{Breadth, find_weaknesses};
use crate::stages::evolve::SearchEnd;
use crate::stages::{Phase, Run, Surroundings};
use crate::stress::counter_cases::{PASSING_LEVELS, at_level};
use crate::stress::faults::{Fault, LEVELS, Site};

const STALL: Site = Site { kind: EpisodeKind::Stall, at: 0 };

/// A service that hangs now and then, and takes long to start.
fn plan(replicas: u32) -> SearchPlan {
    let scenario = format!(
        r#"
        version = 1
        name = "slow-to-start"
        run = {{ duration = "24s", warmup = "2s", running = true }}
        cluster = {{ nodes = 3, zones = 1 }}
        service = [{{ name = "shop", startup = "4s", replicas = {replicas} }}]
        load = [{{ name = "users", service = "shop", arrivals = "10/s", timeout = "200ms" }}]
        fault = [{{ kind = "hang", at = "5s", for = "15s", target = {{ service = "shop" }} }}]
        "#
    );
    let stack = "supervisor = { probe_every = '1s', probe_failures = 3 }".to_owned();
    let texts = Texts { scenario, files: Vec::new(), stack };
    let inputs = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();
    let genes = vec!["supervisor".to_owned()];
    let request = Request { genes, trials: Some(100), ..Request::default() };
    SearchPlan::new(&inputs, "today", &request).unwrap()
}

/// A quick probe, and a restart that waits for a quarter of the start-up time.
fn hasty(plan: &SearchPlan) -> Changes {
    let change = |name: &str, value| {
        let at = plan.genes().iter().position(|gene| gene.setting.name == name).unwrap();
        (at, plan.genes()[at].nearest_to(value))
    };
    Changes::from([
        change("supervisor.probe_every", Value::Duration(Duration::from_millis(100))),
        change("supervisor.start_patience", Value::Real(0.25)),
    ])
}

pub(super) fn with_trials<T>(plan: &SearchPlan, work: impl FnOnce(Trials<'_>) -> T) -> T {
    let cache = Cache::new();
    work(Trials::new(plan, &Table::new(&cache, 1, &|_| true).unwrap()))
}

#[test]
fn the_bisection_finds_the_length_of_a_stall_that_hurts_most() {
    let plan = plan(1);
    let candidate = hasty(&plan);
    with_trials(&plan, |mut trials| {
        let stall = Stall::among(&vec![Fault::full(STALL)]).unwrap();
        let found = stall.at_worst_length(&mut trials, &candidate).unwrap().size;

        let mut worst_of = |levels: &[u8]| {
            let all = Vec::from_iter(levels.iter().map(|at| vec![at_level(STALL, *at).unwrap()]));
            let rises = trials.screen(&candidate, &all).unwrap();
            rises.iter().map(|rise| rise.size).fold(0.0, f64::max)
        };
        assert_eq!(found, worst_of(&Vec::from_iter(1..=LEVELS)));
        assert!(found > 1.2 * worst_of(&PASSING_LEVELS), "{found}");
    });
}

#[test]
fn a_restart_that_a_spare_replica_hides_is_found_without_that_replica() {
    let plan = plan(2);
    let found =
        with_trials(&plan, |mut trials| find_weaknesses(&mut trials, &hasty(&plan), Breadth::All));
    let worst = &found.unwrap().0[0];

    let kinds = Vec::from_iter(worst.iter().map(|fault| fault.site.kind));
    assert!(kinds.contains(&EpisodeKind::Stall) && kinds.contains(&EpisodeKind::Down), "{kinds:?}");
}

#[test]
fn the_stress_test_rejects_near_harm_which_a_verdict_and_a_pick_allow() {
    let plan = plan(1);
    let candidate = hasty(&plan);
    let rises = with_trials(&plan, |mut trials| {
        let seeds = plan.seeds.of_attack();
        let at = |level| {
            let faults = vec![at_level(STALL, level).unwrap()];
            trials.run(std::slice::from_ref(&candidate), &[(&faults, &seeds[..])]).unwrap();
            trials.paired(&candidate, (&faults, &seeds)).worst(Figure::Errors)
        };
        Vec::from_iter((1..=LEVELS).map(at))
    });

    let near = rises.iter().find(|rise| (0.75..1.0).contains(&rise.size(Severity::Harm)));
    let near = near.unwrap_or_else(|| panic!("{rises:?}"));
    assert!(!Tolerance::Worse.allows(near, Evidence::OneFault));
    assert!(!Tolerance::Worse.allows(near, Evidence::SeveralFaults));
    assert!(Tolerance::Worse.allows(near, Evidence::Verdict));
    assert!(!Tolerance::Nothing.allows(near, Evidence::Review));
    assert!(Tolerance::Picked.allows(near, Evidence::OneFault));
}

#[test]
fn a_repaired_probe_still_gains_and_does_no_harm_at_any_length_of_a_stall() {
    let plan = plan(1);
    with_trials(&plan, |trials| {
        let mut run = Run::begin(trials, 0, Surroundings::quiet(&|_| Ok(()))).unwrap();
        let sample = plan.seeds.validation_sample();
        run.finalists =
            rate(&mut run.trials, &run.search.scoring, &[hasty(&plan)], sample).unwrap();
        run.perform(&[Stage::Guard]).unwrap();
        assert_eq!(run.guard.rejected[0].changes, hasty(&plan));
        assert!(run.finalists[0].gain > 0.05, "{:?}", run.finalists[0]);

        let winner = run.winner().clone();
        let seeds = plan.seeds.fresh(Seed(7), 4);
        for level in 1..=LEVELS {
            let faults = vec![at_level(STALL, level).unwrap()];
            run.trials.run(std::slice::from_ref(&winner), &[(&faults, &seeds[..])]).unwrap();
            let rise = run.trials.paired(&winner, (&faults, &seeds)).worst(Figure::Errors);
            assert!(rise.size(Severity::Harm) < 1.0, "{level}: {rise:?}");
        }
    });
}

#[test]
fn without_time_for_a_repair_the_gate_says_why_it_rejects_and_takes_an_earlier_candidate() {
    let plan = plan(1);
    let probe = plan.genes().iter().position(|gene| gene.setting.name == "supervisor.probe_every");
    let probe = probe.unwrap();
    let period = plan.genes()[probe].nearest_to(Value::Duration(Duration::from_millis(500)));
    let mild = Changes::from([(probe, period)]);

    let phases = RefCell::new(Vec::new());
    let surroundings = Surroundings {
        show: &|progress| phases.borrow_mut().push(progress.phase),
        time: Some(std::time::Duration::from_mins(90)),
        ..Surroundings::quiet(&|_| Ok(()))
    };
    with_trials(&plan, |trials| {
        let mut run = Run::begin(trials, 0, surroundings).unwrap();
        run.guard.longest_round = std::time::Duration::from_hours(1);
        for winner in [mild.clone(), hasty(&plan)] {
            let sample = plan.seeds.validation_sample();
            run.finalists = rate(&mut run.trials, &run.search.scoring, &[winner], sample).unwrap();
            run.perform(&[Stage::Guard]).unwrap();
            assert_eq!(*run.winner(), mild);
        }
        assert_eq!(run.effort.ended, SearchEnd::Time);
    });

    let last = phases.borrow_mut().pop();
    let names_fault = matches!(&last, Some(Phase::Rejecting(why)) if why.contains("is worse when"));
    assert!(names_fault, "{last:?}");
}

/// The candidate with these changes, each as its place, its setting and its value in words.
pub(super) fn candidate_of(plan: &SearchPlan, changes: &[[&str; 3]]) -> Changes {
    let find = |[place, setting, value]: &[&str; 3]| {
        let is_it = |gene: &Gene| gene.place() == *place && gene.setting.name == *setting;
        let at =
            plan.space.genes.iter().position(is_it).unwrap_or_else(|| panic!("{place}: {setting}"));
        let gene = &plan.space.genes[at];
        (at, gene.values.iter().position(|offered| gene.text(Some(*offered)) == *value).unwrap())
    };
    changes.iter().map(find).collect()
}

#[test]
fn the_stress_test_rejects_the_answers_of_the_benchmark_that_do_harm_under_two_faults() {
    let all = "calls to api1, api2, web";
    let reads = "calls to api1, api2, web (reads only)";
    let answers: [(&str, &[[&str; 3]]); 3] = [
        (
            "mesh-21-v1",
            &[
                ["all calls", "timeout", "3 s"],
                [reads, "retry.errors", "on"],
                [reads, "retry.timeouts", "on"],
                ["all calls", "outlier.consecutive", "1"],
                ["all calls", "outlier.ejected_share", "50 %"],
            ],
        ),
        (
            "haproxy-22-v1",
            &[
                [all, "balancing.retry_target", "other"],
                [all, "timeout", "3 s"],
                [all, "retry.attempts", "3"],
                [reads, "retry.timeouts", "on"],
                ["calls to web", "active_check.error_limit", "5"],
                ["calls to api1", "active_check.error_limit", "5"],
                ["calls to api2", "active_check.error_limit", "10"],
            ],
        ),
        (
            "nginx-23-v1",
            &[
                ["calls to web", "timeout", "3 s"],
                ["calls to api1", "timeout", "2 s"],
                ["calls to api2", "timeout", "2 s"],
                ["calls to web", "retry.errors", "on"],
                ["calls to api1", "retry.errors", "on"],
                ["calls to web", "balancing.choice", "least outstanding"],
                [all, "passive_check.max_fails", "3"],
                ["calls to web", "passive_check.enabled", "off"],
                ["calls to api1", "passive_check.enabled", "off"],
            ],
        ),
    ];

    let mut passed = Vec::new();
    for (name, changes) in answers {
        let inputs = Problem::named(name).unwrap().inputs(Seed(1)).unwrap();
        let mut plan = SearchPlan::new(&inputs, name, &Request::default()).unwrap();
        plan.method.checks = vec![Check::Stress];
        with_trials(&plan, |trials| {
            let mut run = Run::begin(trials, 0, Surroundings::quiet(&|_| Ok(()))).unwrap();
            let sample = plan.seeds.validation_sample();
            let answer = candidate_of(&plan, changes);
            run.finalists = rate(&mut run.trials, &run.search.scoring, &[answer], sample).unwrap();
            run.perform(&[Stage::Guard]).unwrap();

            passed.extend(run.guard.rejected.is_empty().then_some(name));
        });
    }
    assert_eq!(passed, [""; 0]);
}

#[test]
fn a_hasty_timeout_of_a_large_system_is_repaired_before_the_first_generation_ends() {
    // The workers can hold all requests of a stall, so waiting loses none.
    let scenario = "version = 1
        run = { duration = '63s', warmup = '3s', running = true }
        cluster.nodes = 3
        episodes.stuck = 1
        load = [{ service = 'web', arrivals = '600/s', timeout = '10s' }]
        [[service]]
        name = 'web'
        replicas = 2
        workers = 20000
        work = '10us'
        call = [{ service = 'store', timeout = '10s' }]
        [[service]]
        name = 'store'
        replicas = 2
        workers = 20000
        work = '10us'
        wait = '10ms'";
    let stack =
        "extends = 'istio'\noverride = [{ to = 'store', retry.timeouts = true }]".to_owned();
    let texts = Texts { scenario: scenario.to_owned(), files: Vec::new(), stack };
    let inputs = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();
    let request =
        Request { genes: vec!["timeout".to_owned()], trials: Some(1), ..Request::default() };
    let mut plan = SearchPlan::new(&inputs, "today", &request).unwrap();
    plan.start = candidate_of(&plan, &[["web → store", "timeout", "250 ms"]]);

    with_trials(&plan, |trials| {
        let mut run = Run::begin(trials, 0, Surroundings::quiet(&|_| Ok(()))).unwrap();
        run.perform(&[Stage::Evolve]).unwrap();
        assert_eq!(run.effort.generations, 1);

        let setbacks = &run.guard.rejected[0].setbacks;
        let is_new = |found: &Setback| found.severity == Severity::Harm && found.baseline < 0.001;
        assert!(setbacks.iter().any(is_new), "{setbacks:?}");
        assert!(run.guard.rejected.iter().all(|rejected| rejected.changes != *run.search.leader()));
        // The repair keeps a timeout, and does not fall back on the baseline.
        assert!(run.search.population[0].gain > 0.4, "{:?}", run.search.population[0]);
    });
}

#[test]
fn two_processes_of_a_replica_break_a_limit_only_where_a_service_has_state_or_a_lease() {
    let with = |started_twice| {
        let healing = Some(Healing { started_twice, ..Healing::default() });
        Figures { healing, ..Figures::default() }
    };
    for (key, is_limited) in [("", false), ("journal = {}", true), ("lease = '5s'", true)] {
        let scenario = format!(
            "version = 1\ncluster.nodes = 3\nload = [{{ service = 'store', arrivals = '5/s' }}]\n\
             [[service]]\nname = 'store'\nreplicas = 2\n{key}"
        );
        let criteria = Criteria::new(&crate::fixture::inputs_of(&scenario, 1), Vec::new(), false);
        assert_eq!(criteria.violation(&with(0.0), &with(1.0)) > 0.0, is_limited, "{key}");
    }
}
