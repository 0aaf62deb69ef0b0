//! The optimizer tunes the healing of a running cluster by what its nodes have seen.

use std::assert_matches;
use std::sync::Arc;

use hms_machine::change::{ChangeStep, Document, Losses, Notice, PlanRequest, Proposal, Setting};
use hms_machine::planning::{Briefing, Handover, Plan, Progress, Trouble};
use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, Machine, NodeId, Record, Seed};
use hms_scenario::model::{Arrivals, RateStep, Scenario};
use hms_sim::kernel::Limits;
use hms_stack::Configuration;
use hms_trial::checkers::changes::Change;
use hms_trial::planner::{ByEvents, plan};
use hms_trial::{Outcome, TraceKind, Trial, stepping};

use super::committed::committed;

const CLUSTER: &str = "version = 1
    cluster = { zones = 3, nodes = 3, host.boot = '2s' }
    service = [{ name = 'api', startup = '3s', work = '20ms', workers = 2, nodes = [2] }]
    load = [{ service = 'api', arrivals = '20/s', timeout = '500ms', retries = 0 }]
";
const HANGS: &str = "{ kind = 'hang', at = ['11s', '31s', '51s', '71s', '91s', '111s', '131s'], \
                     for = '18s', target.service = 'api' }";

fn trial(faults: &str, stack: Configuration) -> Trial {
    trial_of_length("150s", faults, stack)
}

fn trial_of_length(length: &str, faults: &str, stack: Configuration) -> Trial {
    let run = format!("run = {{ duration = '{length}', warmup = '5s' }}");
    let text = format!("{CLUSTER}{run}\nfault = [{faults}]");
    let document = hms_scenario::parse(&text, &|_| Err("none".to_owned()));
    let document =
        document.unwrap_or_else(|problems| panic!("{}", problems[0].render("world.toml", &text)));
    Trial::new(Arc::new(document.scenario), stack, Seed(1))
}

fn learn(faults: &str) -> Outcome {
    trial(faults, committed("full")).run().unwrap()
}

fn history(outcome: &Outcome) -> &[Change] {
    &outcome.findings.changes.as_ref().unwrap().history
}

fn second(seconds: u64) -> Instant {
    Instant::ZERO + Duration::from_secs(seconds)
}

/// The version and the document that each node has applied last.
fn last_applied(outcome: &Outcome) -> SortedMap<NodeId, (u64, Document)> {
    let mut last = SortedMap::new();
    for row in &outcome.recorder.notices {
        if let Notice::Applied { version, document } = &row.notice {
            last.insert(row.node, (*version, document.clone()));
        }
    }
    last
}

/// The first request for a plan after an instant, with its briefing.
fn first_request(trial: &Trial, after: Instant) -> (PlanRequest, Briefing) {
    let mut simulation = trial.simulation();
    simulation.model.plan_with(|_, _, request, _, _| blank(request, Progress::LacksEvidence));
    stepping::run(&mut simulation, &Limits { until: after, ..trial.limits() }).unwrap();
    let known = simulation.model.recorder.notices.len();
    loop {
        stepping::step(&mut simulation).unwrap();
        assert!(simulation.now() < trial.limits().until, "no plan was asked for");
        for row in &simulation.model.recorder.notices[known..] {
            if let Notice::Plan(request) = &row.notice {
                let briefing = simulation.model.machine(row.node).and_then(Machine::briefing);
                return (request.clone(), briefing.unwrap().clone());
            }
        }
    }
}

fn blank(request: &PlanRequest, progress: Progress) -> Plan {
    let (set, before, after) = Default::default();
    Plan { progress, ..Proposal { change: request.change, set, before, after }.into() }
}

#[test]
fn recurring_hangs_lead_to_quicker_healing_and_a_leader_may_die_meanwhile() {
    let learned = learn(HANGS);
    let has_stayed = |change: &&Change| change.step(ChangeStep::Finished).is_some();
    let step = history(&learned).iter().find(has_stayed);
    let step = step.unwrap_or_else(|| panic!("{:#?}", history(&learned)));

    // The gate may add a remark between the faults and the values.
    let reason = step.reason();
    let parts = Vec::from_iter(reason.split("; ").filter(|part| !part.contains("would do harm")));
    assert!(parts.join("; ").contains("hangs of api; with "), "{reason}");

    let mut fixed = committed("full");
    fixed.optimizer.enabled = false;
    let fixed = trial(HANGS, fixed).run().unwrap();
    let [with, without] = [&learned, &fixed].map(|outcome| {
        let rows = outcome.recorder.series.iter().filter(|row| Some(row.at) > step.end());
        rows.map(|row| row.requests.failed).sum::<u64>() as f64
    });
    assert!(with < 0.8 * without, "{with} and {without}");

    let is_asking = |row: &&hms_sim::world::NoticeRow| row.at == step.at;
    let leader = learned.recorder.notices.iter().find(is_asking).unwrap().node;
    for during in [ChangeStep::Planning, ChangeStep::Committed] {
        let at = step.step(during).unwrap().0.as_nanos() / 1_000 + 1;
        let crash =
            format!("{{ kind = 'crash', at = '{at}us', for = '3s', target.node = {} }}", leader.0);
        let versions = last_applied(&learn(&format!("{HANGS}, {crash}")));
        let first = versions.values().next().unwrap();
        assert!(versions.len() == 4 && versions.values().all(|one| one == first), "{versions:#?}");
    }
}

#[test]
fn a_plan_follows_from_the_briefing_alone_and_keeps_its_budget() {
    let trial = trial(HANGS, committed("full"));
    let (request, briefing) = first_request(&trial, second(60));
    let without_truth = Scenario { faults: Vec::new(), ..Scenario::clone(&trial.scenario) };
    let plan_of = |scenario: &Scenario, budget: Duration| {
        let briefing = Briefing { budget, ..briefing.clone() };
        plan(scenario, &trial.stack, &request, &briefing, Seed(7), &mut ByEvents)
    };

    let searched = plan_of(&trial.scenario, briefing.budget);
    assert_eq!(searched.progress, Progress::Searched, "{searched:#?}");
    assert!(searched.cpu <= briefing.budget && briefing.budget < Duration::from_secs(150) / 20);
    assert_eq!(searched, plan_of(&without_truth, briefing.budget));

    let hurried = plan_of(&trial.scenario, searched.cpu / 10);
    assert_matches!(hurried.progress, Progress::LacksTime(_), "{hurried:#?}");
    assert!(hurried.proposal.set.is_empty() && hurried.cpu <= searched.cpu / 10);
}

/// Plans against the hangs, each with the handover of the last, up to one that does not lack time. The
/// `first` has this much, and each further one what it was asked to have. Returns them with their budgets.
fn chain_of_plans(first: Duration) -> Vec<(Duration, Plan)> {
    let trial = trial(HANGS, committed("full"));
    let (request, briefing) = first_request(&trial, second(60));
    let mut briefing = Briefing { budget: first, ..briefing };
    let mut plans = Vec::new();
    for seed in 7..15 {
        let next =
            plan(&trial.scenario, &trial.stack, &request, &briefing, Seed(seed), &mut ByEvents);
        plans.push((briefing.budget, next.clone()));
        let Progress::LacksTime(needed) = next.progress else { return plans };
        (briefing.budget, briefing.handover) = (needed, next.handover);
    }
    panic!("the plans do not end: {plans:#?}");
}

#[test]
fn a_plan_that_runs_out_of_time_hands_its_best_candidate_to_the_next() {
    let [(_, whole)] = &chain_of_plans(Duration::from_secs(60))[..] else {
        panic!("it lacks time")
    };
    for share in [10, 5, 3] {
        let plans = chain_of_plans(whole.cpu / share);
        let ((_, first), (_, last)) = (&plans[0], plans.last().unwrap());
        assert!(first.reason.contains("the next plan goes on from "), "{first:#?}");
        assert!(first.proposal.set.is_empty() && !last.proposal.set.is_empty(), "{plans:#?}");
        assert!(plans.iter().all(|(budget, plan)| plan.cpu <= *budget), "{plans:#?}");

        // No work is lost, so all of them together take less than one plan that has time to spare.
        let cpu: f64 = plans.iter().map(|(_, plan)| plan.cpu.as_secs_f64()).sum();
        assert!(cpu < whole.cpu.as_secs_f64(), "{cpu} and {:?}", whole.cpu);
    }
}

#[test]
fn a_winner_that_is_handed_over_still_has_to_pass_every_check() {
    let trial = trial(HANGS, committed("full"));
    let (request, briefing) = first_request(&trial, second(60));
    let plan_with = |budget, handover| {
        let briefing = Briefing { budget, handover, ..briefing.clone() };
        plan(&trial.scenario, &trial.stack, &request, &briefing, Seed(7), &mut ByEvents)
    };
    let earlier = plan_with(Duration::from_millis(700), Handover::default()).handover;
    let continued = |winner| {
        plan_with(Duration::from_secs(60), Handover { winner: Some(winner), ..earlier.clone() })
    };
    let mut ranked: Vec<_> = earlier.tried.iter().filter(|(_, loss)| loss.is_some()).collect();
    ranked.sort_by(|(_, first), (_, second)| first.partial_cmp(second).unwrap());

    // The best has a change that a counter-case rejects, and the worst saves nothing.
    let hasty = "supervisor.start_patience = 0.1";
    let best = continued(ranked[0].0.clone());
    assert!(best.reason.contains(hasty) && best.reason.contains("would do harm"), "{best:#?}");
    assert_ne!(best.proposal.set.get("supervisor.start_patience"), Some(&Setting::Real(0.1)));
    let worst = continued(ranked.last().unwrap().0.clone());
    assert!(worst.proposal.set.is_empty(), "{worst:#?}");
}

#[test]
fn a_cluster_whose_plans_cost_more_than_its_allowance_holds_still_learns_from_its_first_hangs() {
    let mut trial = trial_of_length("180s", HANGS, committed("full"));
    let scenario = Arc::make_mut(&mut trial.scenario);
    scenario.services[0].workers = 64;
    scenario.loads[0].arrivals =
        Arrivals::Steps { steps: vec![RateStep { at: Instant::ZERO, rate: 300.0 }] };
    let outcome = trial.run().unwrap();

    let plans = history(&outcome);
    let first = plans.iter().position(|plan| plan.applied().is_some());
    let first = first.unwrap_or_else(|| panic!("{plans:#?}"));
    assert!(plans[first - 1].reason().contains("the next plan goes on from "), "{plans:#?}");
    assert!(outcome.recorder.planning_cpu <= Duration::from_secs(180) / 20);
}

#[test]
fn nodes_see_each_kind_of_fault_with_its_length() {
    let faults = "{ kind = 'hang', at = '11s', for = '1500ms', target.service = 'api' },
        { kind = 'pause', at = '31s', for = '2s', target.node = 1 },
        { kind = 'crash', at = '41s', for = '5s', target.node = 0 },
        { kind = 'agent_crash', at = '61s', target.service = 'api' },
        { kind = 'hang', at = '81s', for = '18s', target.service = 'api' },
        { kind = 'errors', at = '100s', share = 0.2, target.service = 'api' }";
    let (_, Briefing { evidence, .. }) =
        first_request(&trial(faults, committed("full")), second(100));

    let api = hms_machine::ServiceId(0);
    let expected = [
        (Trouble::Stall(api, 0), 1.5, false),
        (Trouble::HostPause(NodeId(1)), 2.0, false),
        (Trouble::HostLoss(NodeId(0)), 7.0, false),
        (Trouble::ProcessCrash(api, 0), 0.0, false),
        // The probes and the supervisor's wait add up to this.
        (Trouble::Stall(api, 0), 2.3, true),
    ];
    let is_like = |one: &hms_machine::planning::Sighting,
                   (trouble, seconds, is_censored): (Trouble, f64, bool)| {
        (one.trouble, one.is_censored) == (trouble, is_censored)
            && (one.length.as_secs_f64() - seconds).abs() < 0.3
    };
    let seen = &evidence.sightings;
    assert!(expected.iter().all(|fault| seen.iter().any(|one| is_like(one, *fault))), "{seen:#?}");
    assert!(seen.iter().all(|one| expected.iter().any(|fault| is_like(one, *fault))), "{seen:#?}");
    let is_start = |(_, time): &(_, Duration)| (time.as_secs_f64() - 3.0).abs() < 0.1;
    assert!(!evidence.start_times.is_empty() && evidence.start_times.iter().all(is_start));
}

#[test]
fn with_too_little_evidence_or_errors_that_the_twin_lacks_nothing_changes_and_it_says_why() {
    let cases = [
        (
            "{ kind = 'hang', at = ['18s', '38s'], for = '9s', target.service = 'api' },
          { kind = 'errors', at = '51s', for = '3s', share = 0.3, target.service = 'api' }",
            "too little evidence: 2 incidents",
        ),
        ("{ kind = 'errors', at = '5s', share = 0.2, target.service = 'api' }", "but clients saw"),
    ];
    for (faults, reason) in cases {
        let outcome = learn(faults);
        let plans = history(&outcome);
        assert!(plans.iter().any(|plan| plan.reason().contains(reason)), "{plans:#?}");
        assert!(plans.iter().all(|plan| plan.step(ChangeStep::Advised).is_none()), "{plans:#?}");
    }
}

#[test]
fn the_twin_reproduces_an_overload_by_the_measured_service_times() {
    let slower = "{ kind = 'regression', at = '5s', factor = 8, target.service = 'api' }";
    let trial = trial(slower, committed("full"));
    let (request, mut briefing) = first_request(&trial, second(60));
    let progress = |briefing: &Briefing| {
        plan(&trial.scenario, &trial.stack, &request, briefing, Seed(7), &mut ByEvents).progress
    };
    assert_eq!(progress(&briefing), Progress::Searched, "{:?}", briefing.evidence.work_times);
    briefing.evidence.work_times.clear();
    assert_eq!(progress(&briefing), Progress::Unexplained);
}

#[test]
fn a_step_whose_harm_needs_the_next_faults_is_undone_and_not_made_again() {
    /// Proposes slow probes, and cannot explain what follows.
    fn misled(
        _: &Scenario,
        _: &Arc<Configuration>,
        request: &PlanRequest,
        briefing: &Briefing,
        _: Seed,
    ) -> Plan {
        let seen = briefing.evidence.total_traffic().into_iter().sum();
        if request.document.contains_key("supervisor.probe_every") {
            return Plan { seen, ..blank(request, Progress::Unexplained) };
        }
        let mut plan = Plan { seen, ..blank(request, Progress::Searched) };
        let slow = Setting::Duration(Duration::from_secs(4));
        plan.proposal.set.insert("supervisor.probe_every".to_owned(), slow);
        plan.proposal.before = Losses { requests: 1000, lost: 500 };
        plan.proposal.after = Losses { requests: 1000, lost: 0 };
        plan
    }

    let hangs = "{ kind = 'hang', every = { kind = 'uniform', low = '24s', high = '26s' }, \
                 for = '15s', target.service = 'api' }";
    let trial = trial_of_length("480s", hangs, committed("full"));
    let mut simulation = trial.simulation();
    simulation.model.plan_with(misled);
    stepping::run(&mut simulation, &trial.limits()).unwrap();
    let outcome = trial.read(simulation);

    let reasons: Vec<String> = history(&outcome).iter().map(Change::reason).collect();
    let undone = reasons.iter().position(|reason| reason.ends_with("and stay"));
    let next = undone.and_then(|undone| reasons.get(undone + 1));
    assert!(next.is_some_and(|next| next.ends_with("which has proved worse")), "{reasons:#?}");
    let is_restored = |(version, document): &(u64, Document)| {
        *version == 3 && !document.contains_key("supervisor.probe_every")
    };
    assert!(last_applied(&outcome).values().all(is_restored), "{:#?}", history(&outcome));
}

/// Errors teach the stack a timeout of 100 ms. The twin reproduces whatever follows, and finds no fault
/// with it.
fn complacent(
    _: &Scenario,
    _: &Arc<Configuration>,
    request: &PlanRequest,
    briefing: &Briefing,
    _: Seed,
) -> Plan {
    let seen = briefing.evidence.total_traffic().into_iter().sum();
    let mut plan = Plan { seen, ..blank(request, Progress::Searched) };
    if request.document.len() == 1 && seen.share() < 0.4 {
        let short = Setting::Duration(Duration::from_millis(100));
        plan.proposal.set.insert("timeout[from=load0,to=api]".to_owned(), short);
        plan.proposal.before = Losses { requests: 1000, lost: 500 };
        plan.proposal.after = Losses { requests: 1000, lost: 0 };
    }
    plan
}

/// A run of 25 minutes that learns that timeout in its first, and meets these faults later.
fn with_short_timeout(faults: &str) -> Outcome {
    let errors = "{ kind = 'errors', at = '5s', for = '18s', share = 0.1, target.service = 'api' }";
    let mut trial = trial_of_length("25min", &format!("{errors}, {faults}"), committed("full"));
    Arc::make_mut(&mut trial.scenario).services[0].workers = 64;
    let mut simulation = trial.simulation();
    simulation.model.plan_with(complacent);
    stepping::run(&mut simulation, &trial.limits()).unwrap();
    trial.read(simulation)
}

fn failed_after(outcome: &Outcome, seconds: u64) -> u64 {
    let rows = outcome.recorder.series.iter().filter(|row| row.at > second(seconds));
    rows.map(|row| row.requests.failed).sum()
}

fn trials(outcome: &Outcome) -> Vec<&Change> {
    history(outcome).iter().filter(|change| change.reason().ends_with("get a trial")).collect()
}

/// The node that has reported the first step of a change.
fn leader_of(change: &Change, outcome: &Outcome) -> NodeId {
    outcome.recorder.notices.iter().find(|row| row.at == change.at).unwrap().node
}

const SLOWER: &str = "{ kind = 'delay', at = '1200s', delay = '200ms', target.service = 'api' }";

#[test]
fn a_learned_timeout_is_given_up_within_30_s_however_old_it_is_and_whoever_leads() {
    let outcome = with_short_timeout(SLOWER);
    assert!(failed_after(&outcome, 1200) > 200, "{:#?}", history(&outcome));
    assert_eq!(failed_after(&outcome, 1230), 0);

    let leader = leader_of(trials(&outcome)[0], &outcome);
    let crash =
        format!("{{ kind = 'crash', at = '600s', for = '3s', target.node = {} }}", leader.0);
    let outcome = with_short_timeout(&format!("{SLOWER}, {crash}"));
    assert_ne!(leader_of(trials(&outcome)[0], &outcome), leader);
    assert!(failed_after(&outcome, 1200) > 200 && failed_after(&outcome, 1230) == 0);
}

#[test]
fn a_leader_that_dies_during_a_trial_leaves_the_installed_version_on_all_nodes() {
    let outcome = with_short_timeout(SLOWER);
    let trial = trials(&outcome)[0];
    let leader = leader_of(trial, &outcome).0;

    // Before the trial is committed, and while it is judged.
    for micros in [1, 5_000_000] {
        let at = trial.at.as_nanos() / 1_000 + micros;
        let crash =
            format!("{{ kind = 'crash', at = '{at}us', for = '3s', target.node = {leader} }}");
        let outcome = with_short_timeout(&format!("{SLOWER}, {crash}"));
        let versions = last_applied(&outcome);
        let is_installed =
            |(version, document): &(u64, Document)| *version == 3 && document.len() == 1;
        assert!(versions.len() == 4 && versions.values().all(is_installed), "{versions:#?}");
        assert_eq!(failed_after(&outcome, 1270), 0);
    }
}

#[test]
fn errors_that_the_installed_settings_have_too_get_ever_fewer_trials() {
    let outcome = with_short_timeout("{ kind = 'errors', at = '120s', target.service = 'api' }");
    let times = Vec::from_iter(trials(&outcome).iter().map(|trial| trial.at.as_secs_f64()));
    let waits = Vec::from_iter(times.windows(2).map(|pair| pair[1] - pair[0]));
    assert!(waits.len() == 3 && waits[0] > 120.0, "{times:?}");
    assert!(waits.windows(2).all(|pair| pair[1] > 1.7 * pair[0]), "{times:?}");
    assert!(last_applied(&outcome).values().all(|(_, document)| document.len() == 2));
}

#[test]
fn learned_values_do_not_return_after_an_operator_has_restored_the_installed_ones() {
    let errors = "{ kind = 'errors', at = '120s', target.service = 'api' }";
    let began = trials(&with_short_timeout(errors))[0].at.as_secs_f64();
    let push = format!("{{ kind = 'push', at = '{:.0}s', restore = 1 }}", began + 2.0);
    let outcome = with_short_timeout(&format!("{errors}, {push}"));
    assert!(last_applied(&outcome).values().all(|(_, document)| document.len() == 1));
}

/// The plan for a lossy network, if the service and its load have these further keys.
fn plan_under_loss(keys: &str, of_load: &str) -> Plan {
    let text = format!(
        "version = 1
        run = {{ duration = '150s', warmup = '5s' }}
        cluster = {{ zones = 3, nodes = 3 }}
        service = [{{ name = 'api', startup = '1s', {keys} }}]
        load = [{{ service = 'api', arrivals = '30/s', {of_load} }}]
        fault = [{{ kind = 'loss', at = '0s', share = 0.25 }}]"
    );
    let scenario = hms_scenario::parse(&text, &|_| Err("none".to_owned())).unwrap().scenario;
    let trial = Trial::new(Arc::new(scenario), committed("full"), Seed(1));
    let (request, briefing) = first_request(&trial, second(60));
    let briefing = Briefing { budget: Duration::from_secs(60), ..briefing };
    plan(&trial.scenario, &trial.stack, &request, &briefing, Seed(7), &mut ByEvents)
}

#[test]
fn a_plan_leaves_fixed_calls_alone() {
    let changes_calls = |keys| {
        let plan = plan_under_loss(keys, "timeout = '100ms', deadline = '1s'");
        assert_eq!(plan.progress, Progress::Searched, "{plan:#?}");
        plan.proposal.set.keys().any(|name| name.contains('['))
    };
    assert!(changes_calls("replicas = 3") && !changes_calls("replicas = 3, fixed = ['all']"));
}

#[test]
fn a_plan_proposes_no_timeout_that_a_counter_case_punishes() {
    let plan = plan_under_loss("replicas = 3, workers = 64", "timeout = '1s'");
    assert!(plan.reason.contains("would do harm if calls to api are delayed"), "{plan:#?}");
    let is_short = |(name, value): (&String, &Setting)| {
        let short = Duration::from_millis(500);
        name.starts_with("timeout") && matches!(value, Setting::Duration(time) if *time <= short)
    };
    assert!(!plan.proposal.set.iter().any(is_short), "{plan:#?}");
}

#[test]
fn the_stacks_cpu_time_includes_its_plans() {
    let outcome = learn(HANGS);
    let hosts = trial(HANGS, committed("full")).scenario.cluster.hosts.clone();
    let capacity = 150.0 * f64::from(hosts.iter().map(|host| host.cores).sum::<u32>());
    let of_plans = outcome.recorder.planning_cpu.as_secs_f64() / capacity;
    let all = outcome.findings.overhead.cpu.unwrap();
    assert!(of_plans < all && all < 1.2 * of_plans, "{all} and {of_plans}");
}

#[test]
fn a_replica_that_has_returned_to_its_host_leaves_at_once_if_that_fails_again() {
    let mut stack = committed("full");
    stack.optimizer.enabled = false;
    stack.placement.settle = Duration::from_secs(30);
    let crashes = "{ kind = 'crash', at = ['10s', '70s'], for = '15s', target.node = 2 }";
    let outcome = trial(crashes, stack).run().unwrap();
    let (second_crash, both) = (failed_after(&outcome, 69), failed_after(&outcome, 9));
    assert!(second_crash > 0 && second_crash < 2 * (both - second_crash), "{second_crash} {both}");
}

#[test]
fn longer_waits_go_on_while_stalls_pass_and_are_rare_while_they_do_not() {
    let mut stack = committed("full");
    // No plan is made, and no replacement is started.
    stack.optimizer.window = Duration::from_secs(3600);
    stack.placement.cancel = false;

    // For each restart, whether the hang was waited out for longer than half a start.
    let restarts = |length: &str| {
        let times = Vec::from_iter((0..11).map(|count| format!("'{}s'", 10 + 40 * count)));
        let times = times.join(", ");
        let hangs = format!(
            "{{ kind = 'hang', at = [{times}], for = '{length}', target.service = 'api' }}"
        );
        let trial = trial_of_length("440s", &hangs, stack.clone());
        let trace = trial.run().unwrap().recorder.trace;
        let is_recovery = |row: &&hms_trial::TraceRow| {
            matches!(row.kind, TraceKind::Stack { record: Record::RecoveryStarted { .. }, .. })
        };
        let mut times =
            Vec::from_iter(trace.iter().filter(is_recovery).map(|row| row.at.as_secs_f64() - 10.0));
        // A move is recorded on both hosts.
        times.dedup_by_key(|time| (*time / 40.0) as u32);
        Vec::from_iter(times.iter().map(|time| time % 40.0 > 3.0))
    };
    assert_eq!(restarts("3s"), [false; 2]);
    assert_eq!(restarts("20s"), Vec::from_iter((0..11).map(|hang| [2, 10].contains(&hang))));
}

#[test]
fn a_plan_whose_gate_drops_several_changes_still_ends_within_its_budget() {
    let text = include_str!("../../../../experiments/testbeds/learning/reboots-then-loss.toml");
    let scenario = hms_scenario::parse(text, &|_| Err("none".to_owned())).ok().unwrap().scenario;
    let trial = Trial::new(Arc::new(scenario), committed("full"), Seed(103));

    let mut simulation = trial.simulation();
    stepping::run(&mut simulation, &Limits { until: second(200), ..trial.limits() }).unwrap();
    let applied = last_applied(&trial.read(simulation));

    let (_, document) = applied.get(&NodeId(0)).expect("a change has been applied");
    assert!(document.contains_key("placement.patience"), "{document:?}");
}
