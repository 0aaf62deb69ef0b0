//! The function `control` of a script, and a run that a caller controls.

use std::sync::Arc;

use hms_machine::control::{Action, ServiceMetrics};
use hms_machine::{Duration, Seed};
use hms_stack::script::Script;
use hms_stack::{Configuration, Value};
use hms_trial::control::ControlledRun;
use hms_trial::{Outcome, Trial};

use super::committed::committed;

const AUTOSCALER: &str = include_str!("../../../experiments/scripts/controller.rhai");
const STACKS: [&str; 7] = ["off", "default", "full", "kubernetes", "istio", "nginx", "haproxy"];
const FAULTS: &str =
    "{ kind = 'hang', at = '8s', for = '4s', target = { service = 'api', replica = 0 } },
    { kind = 'crash', at = '15s', for = '5s', target = { node = 1 } }";

fn scripted(stack: &str, text: &str) -> Configuration {
    let script = Script::compile("mine.rhai", text, hms_scenario::parse_time).unwrap();
    Configuration { script: Some(script), ..committed(stack) }
}

fn trial(text: &str, stack: Configuration, seed: u64) -> Trial {
    let scenario = hms_scenario::parse(text, &|_| Err(String::new())).unwrap().scenario;
    Trial::new(Arc::new(scenario), stack, Seed(seed))
}

/// Thirty seconds in which `web` needs `api`, and can do without `ads`.
fn shop(faults: &str, stack: Configuration) -> Trial {
    let text = format!(
        "version = 1
        run = {{ duration = '30s', warmup = '2s', running = true }}
        cluster = {{ nodes = 3 }}
        service = [
            {{ name = 'web', replicas = 2, workers = 200, work = '1ms', call = [
                {{ service = 'api', timeout = '500ms' }},
                {{ service = 'ads', optional = true, chance = 0.5 }}] }},
            {{ name = 'api', replicas = 2, max_replicas = 4, work = '10ms', startup = '4s' }},
            {{ name = 'ads', work = '1ms' }},
            {{ name = 'db', journal = {{}} }}]
        load = [{{ service = 'web', arrivals = '100/s', timeout = '3s' }}]
        fault = [{faults}]"
    );
    trial(&text, stack, 1)
}

/// A controller of the shop that does this once, after ten seconds.
fn once(stack: &str, body: &str) -> Configuration {
    let text = format!(
        "const period = 2.0;\nfn control(system) {{\nif system.now == 10.0 {{\n{body}\n}} }}"
    );
    scripted(stack, &text)
}

/// What was seen of a service in the period that ends at this second.
fn seen(outcome: &Outcome, service: usize, second: f64) -> ServiceMetrics {
    let mut periods = outcome.recorder.control.periods.iter();
    periods.find(|period| period.at.as_secs_f64() == second).unwrap().services[service]
}

fn actions(outcome: &Outcome) -> Vec<&str> {
    outcome.recorder.control.actions.iter().map(|action| action.text.as_str()).collect()
}

#[test]
fn a_controller_that_does_nothing_changes_no_figure_under_any_stack() {
    let repeats =
        "for one in system.services { set_replicas(one, one.replicas); } set_dimmer(\"ads\", 1);";
    for stack in STACKS {
        let plain = shop(FAULTS, committed(stack)).run().unwrap();
        for body in ["", repeats] {
            let idle = shop(FAULTS, once(stack, body)).run().unwrap();
            assert_eq!(idle.recorder.control.periods.len(), 15);
            assert_eq!(actions(&idle), [""; 0]);
            assert_eq!(idle.objectives, plain.objectives, "{stack}");
            assert_eq!(idle.recorder.series, plain.recorder.series, "{stack}");
        }
    }
}

#[test]
fn the_example_sets_the_replicas_of_the_built_in_autoscaler() {
    let model = |scaling: &str| {
        format!(
            "version = 1
            run = {{ duration = '1205s', running = true }}
            cluster = {{ nodes = 4 }}
            service = [{{ name = 'api', replicas = 2, workers = 8, startup = '20s', {scaling}, \
                work = {{ kind = 'exponential', mean = '150ms' }} }}]
            load = [{{ service = 'api', timeout = '5s', \
                arrivals = {{ kind = 'diurnal', mean = '12/s', amplitude = 0.95, period = '20min', shift = 0.1 }} }}]
            fault = [{{ kind = 'agent_crash', every = {{ kind = 'exponential', mean = '2min' }}, \
                target = {{ service = 'api', replica = 0 }} }},
                {{ kind = 'crash', at = '100s', for = '40s', target = {{ node = 1 }} }}]"
        )
    };
    let built_in = model(
        "autoscaler = { min = 1, max = 9, cpu_request = 1.0, cpu_target = 0.5, metrics_delay = '0s' }",
    );
    for (stack, seed) in [("kubernetes", 1), ("kubernetes", 2), ("istio", 3), ("default", 4)] {
        let run = |text: &str, stack| trial(text, stack, seed).run().unwrap().recorder.scalings;
        let expected = run(&built_in, committed(stack));
        // The probes of the default stack do real work, which keeps its replicas from being removed.
        let has_shrunk = expected.iter().any(|row| !row.exists);
        assert!(expected.len() > 5 && has_shrunk == (stack != "default"), "{stack}: {expected:?}");
        assert_eq!(
            run(&model("max_replicas = 9"), scripted(stack, AUTOSCALER)),
            expected,
            "{stack}"
        );

        let lower = [("script.target", Value::Real(0.4))].into();
        let other = scripted(stack, AUTOSCALER).with_settings(&lower);
        assert_ne!(run(&model("max_replicas = 9"), other), expected);
    }
}

#[test]
fn it_sees_rate_latency_errors_and_utilization() {
    let errors = "{ kind = 'errors', at = '20s', share = 0.3, target.service = 'ads' }";
    let outcome = shop(errors, scripted("off", "const period = 10.0; fn control(system) {}"));
    let outcome = outcome.run().unwrap();
    let [web, api, ads] = [0, 1, 2].map(|service| seen(&outcome, service, 20.0));
    assert!((90.0..110.0).contains(&web.rate) && (42.0..58.0).contains(&ads.rate));
    // Two replicas share calls of 10 ms.
    assert!((api.utilization / (api.rate * 0.005) - 1.0).abs() < 0.02, "{api:?}");
    assert!((0.010..0.014).contains(&api.latency.as_secs_f64()), "{api:?}");
    assert!(api.latency < web.latency && web.latency < web.latency_p99);
    assert_eq!((api.ready, api.measured, api.max_replicas, ads.errors), (2, 2, 4, 0.0));
    assert!((0.24..0.36).contains(&seen(&outcome, 2, 30.0).errors));
}

#[test]
fn replicas_need_their_start_up_time_under_any_stack() {
    for stack in STACKS {
        let outcome = shop("", once(stack, "set_replicas(\"api\", 4);")).run().unwrap();
        assert_eq!(actions(&outcome), ["api: replicas 2 → 4"]);
        let [early, late] = [12.0, 30.0].map(|second| seen(&outcome, 1, second));
        assert_eq!((early.replicas, early.ready, early.starting), (4, 2, 2), "{stack}");
        assert_eq!((late.ready, late.measured), (4, 4), "{stack}");
    }
}

#[test]
fn the_dimmer_multiplies_the_chance_of_optional_calls() {
    let outcome = shop("", once("off", "set_dimmer(system.services.ads, 0.2);")).run().unwrap();
    let share = |seconds: std::ops::Range<u32>| {
        let sum = |service| -> f64 {
            seconds.clone().map(|half| seen(&outcome, service, f64::from(2 * half)).rate).sum()
        };
        sum(2) / sum(0)
    };
    assert!((share(2..6) - 0.5).abs() < 0.05 && (share(6..16) - 0.1).abs() < 0.025);

    // Dimming is not free: of 2,000 requests, 40 % lack a part that they would have had.
    assert!((720..880).contains(&outcome.recorder.total.degraded));
    assert_eq!(outcome.recorder.total.failed, 0);
    assert_eq!(outcome.outages[0].causes[0].name, "ads: dimmer 1 → 0.2");
}

#[test]
fn scaling_down_dodges_no_fault_of_a_replica() {
    let hang =
        "{ kind = 'hang', at = '20s', for = '5s', target = { service = 'api', replica = 1 } }";
    let outcome = shop(hang, once("off", "set_replicas(\"api\", 1);")).run().unwrap();
    assert_eq!([18.0, 24.0].map(|second| seen(&outcome, 1, second).errors), [0.0, 1.0]);
}

#[test]
fn a_push_of_replicas_leaves_those_of_other_services_to_the_controller() {
    let push = "{ kind = 'push', at = '12s', set.override = [{ service = 'ads', replicas = 2 }] }";
    let outcome = shop(push, once("kubernetes", "set_replicas(\"api\", 4);")).run().unwrap();
    assert_eq!([1, 2].map(|service| seen(&outcome, service, 30.0).replicas), [4, 2]);
}

#[test]
fn a_figure_has_the_periods_after_the_warm_up() {
    let text = "const period = 2.0; const end = figure(\"Its end.\");
        fn control(system) { record(end, system.now); }";
    let outcome = shop("", scripted("off", text)).run().unwrap();
    assert_eq!(Vec::from_iter(outcome.recorder.script.figures()), [("script.end", 17.0)]);
}

#[test]
fn settings_reach_calls_and_nodes_under_any_stack_and_outlast_a_push_and_a_boot() {
    let faults = "{ kind = 'crash', at = '11s', for = '1s', target = { node = 0 } },
        { kind = 'push', at = '12s', set = { 'breaker.open' = '3s' } }";
    for (stack, faults) in STACKS.map(|stack| (stack, "")).into_iter().chain([("default", faults)])
    {
        // No call of 10 ms ends in time.
        let hasty = "set(\"timeout[from=web, to=api]\", 0.005);";
        let outcome = shop(faults, once(stack, hasty)).run().unwrap();
        assert_eq!(actions(&outcome), ["timeout[from=web,to=api]: 5ms"]);
        let errors = [10.0, 30.0].map(|second| seen(&outcome, 1, second).errors);
        assert_eq!(errors, [0.0, 1.0], "{stack}");
    }

    let flaky = "{ kind = 'errors', at = '3s', share = 0.05, target.service = 'web' }";
    let outcome = shop(flaky, once("default", "set(\"retry.attempts\", 1);")).run().unwrap();
    assert_eq!(actions(&outcome), ["retry.attempts: 10 → 1"]);
    let errors =
        |seconds: [f64; 3]| seconds.map(|at| seen(&outcome, 0, at).errors).iter().sum::<f64>();
    assert!(errors([6.0, 8.0, 10.0]) < 0.02 && errors([12.0, 14.0, 16.0]) > 0.08);
}

#[test]
fn a_mistake_names_its_line_its_cause_and_the_time() {
    for (body, cause) in [
        ("system.services.apo.rate;", "no service `apo`"),
        ("system.services.api.cpu;", "no field `cpu`: write name, rate"),
        ("set_replicas(\"apo\", 2);", "one of web, api, ads, db"),
        ("set_replicas(\"api\", 5);", "raise its `max_replicas`"),
        ("set_replicas(\"api\", 0);", "1 to 4 replicas, not 0"),
        ("set_replicas(\"api\", 2.5);", "not 2.5"),
        ("set_replicas(\"db\", 2);", "has a journal"),
        ("set_dimmer(\"ads\", 1.5);", "from 0 to 1"),
        ("set_dimmer(\"ads\", 0.0 / 0.0);", "not NaN"),
        ("set_dimmer(\"api\", 0.5);", "optional = true"),
        ("set(\"retry.atempts\", 2);", "did you mean `retry.attempts`"),
        ("set(\"retry.attempts\", 0);", "takes a whole number from 1"),
        ("set(\"timeout\", 1);", "needs a scope"),
        ("set(\"timeout[to=nowhere]\", 1);", "nowhere"),
        ("set(\"health.mode\", \"swim\");", "read when a host boots"),
        ("set(\"breaker.open\", \"10min\");", "breaker.open_max"),
        ("set(\"replicas[service=api]\", 3);", "an action of their own"),
        ("throw \"lost\";", "lost"),
    ] {
        let error = shop("", once("default", body)).run().unwrap_err().to_string();
        let has_all = ["mine.rhai:4", cause, "at 10.000 s"].iter().all(|part| error.contains(part));
        assert!(has_all, "{error}");
    }

    let elsewhere = scripted("off", "fn admit(request) { set_replicas(\"api\", 1); true }");
    assert!(shop("", elsewhere).run().unwrap_err().to_string().contains("only `control`"));
    let compile = |text| Script::compile("mine.rhai", text, hms_scenario::parse_time);
    let error = compile("\nconst period = 0.0;\nfn control(system) {}").unwrap_err();
    assert!(error.line == 2 && error.message.contains("from 0.1 to"), "{error}");
    // Scripts of earlier releases may use these names.
    let helper = "const period = \"x\"; fn control(x) { x } fn set(a, b) { a } fn admit(r) { control(set(true, 1)) }";
    assert_eq!(compile(helper).unwrap().period(), None);
}

#[test]
fn a_caller_who_takes_the_actions_of_a_script_gets_its_run_also_on_a_fork() {
    let body = "set_replicas(\"api\", 3); set_dimmer(\"ads\", 0.5); set(\"retry.attempts\", 2);";
    let expected = shop(FAULTS, once("default", body)).run().unwrap();
    let same = [
        Action::Replicas("api".to_owned(), 3.0),
        Action::Dimmer("ads".to_owned(), 0.5),
        Action::Set("retry.attempts".to_owned(), hms_machine::change::Setting::Real(2.0)),
    ];

    let mut run = ControlledRun::new(shop(FAULTS, committed("default")), Duration::from_secs(2));
    (0..5).for_each(|_| run.advance(&|| true).unwrap());
    let wrong = [Action::Replicas("api".to_owned(), 1.0), Action::Dimmer("api".to_owned(), 0.5)];
    assert_eq!(run.act(&wrong).unwrap_err().action, 1);
    let finish = |mut run: ControlledRun, actions: &[Action]| {
        run.act(actions).unwrap();
        while !run.has_ended() {
            run.advance(&|| true).unwrap();
        }
        run.outcome().unwrap()
    };
    assert_ne!(finish(run.clone(), &[]).hash, expected.hash);
    let outcome = finish(run, &same);
    assert_eq!((outcome.hash, outcome.objectives), (expected.hash, expected.objectives));
    assert_eq!(outcome.recorder.control, expected.recorder.control);
}
