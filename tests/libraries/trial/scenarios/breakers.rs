//! Breakers do no harm: an outage is over for clients when it is over, and a side service that
//! fails takes down only those that need it.

use hms_stack::Configuration;
use hms_trial::Outcome;

/// A chain of three services, and one that some requests need.
fn scenario_text(chance: f64, from: u32, lasts: u32) -> String {
    let service = |name: &str, call: &str| {
        format!("[[service]]\nname = \"{name}\"\nreplicas = 3\nstartup = \"300ms\"\n{call}\n")
    };
    let services = [
        service("front", "call = [{ service = \"middle\", timeout = \"200ms\", retries = 1 }]"),
        service(
            "middle",
            &format!(
                "call = [{{ service = \"back\", chance = {chance}, timeout = \"100ms\", retries = \
                 1 }}]"
            ),
        ),
        service("back", ""),
    ];
    format!(
        r#"
version = 1
[run]
duration = "60s"
warmup = "5s"
[cluster]
nodes = 6
{}
[[load]]
name = "users"
service = "front"
arrivals = 100
timeout = "500ms"
retries = 1
[[fault]]
kind = "outage"
at = "{from}s"
for = "{lasts}s"
target = {{ service = "back" }}
"#,
        services.concat()
    )
}

fn failed(outcome: &Outcome) -> f64 {
    1.0 - outcome.objective("availability").expect("there were requests")
}

#[test]
fn an_outage_behind_three_services_is_over_for_clients_when_it_is_over_and_lasts_much_longer_with_backoffs_that_grow()
 {
    let failed = |configuration| {
        failed(&crate::trial::scenarios::run(&scenario_text(1.0, 15, 20), configuration, 1))
    };
    let mut growing = Configuration::default();
    (growing.breaker.open_factor, growing.breaker.consecutive, growing.breaker.admitted_least) =
        (2.0, 5, 0.0);
    // 20 s of 55 are 36 %.
    let (steady, growing) = (failed(Configuration::default()), failed(growing));
    assert!(steady < 0.40, "{steady}");
    assert!(growing > 0.50, "{growing}");
}

#[test]
fn a_failing_side_service_harms_requests_that_need_it_and_others_too_with_origin_off() {
    // With six attempts a call, more than nine attempts in ten fail, which is what opens a breaker.
    let scenario = scenario_text(0.7, 5, 60).replace("retries = 1", "retries = 5");
    let failed = |configuration| failed(&crate::trial::scenarios::run(&scenario, configuration, 1));
    // Calls that go out past open breakers would hide that these are open.
    let mut asking = Configuration::default();
    asking.breaker.admitted_least = 0.0;
    let mut blind = asking.clone();
    blind.origin.enabled = false;
    let [default, asking, blind] = [Configuration::default(), asking, blind].map(failed);
    assert!(
        (0.68..0.72).contains(&default) && (0.68..0.72).contains(&asking),
        "{default} {asking}"
    );
    assert!(blind > asking + 0.05, "{blind} {asking}");
}
