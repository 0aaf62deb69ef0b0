//! Three tiers that were measured behind Envoy 1.40.2 and with grpcio 1.86.1, simulated with their
//! real workers. "Istio" was Envoy, configured as Istio's source does. `--nocapture` prints the
//! table.

use hms_stack::Configuration;

use super::{error_rate, run, stack};

/// A system under a fault, and the mean of its real error rates in percent.
struct Case {
    name: String,
    scenario: String,
    stack: Configuration,
    real: f64,
}

impl Case {
    /// The error rate and the writes executed twice, in percent of the requests.
    fn simulate(&self, seeds: u32) -> (f64, f64) {
        let weight = 100.0 / f64::from(seeds);
        (1..=seeds).fold((0.0, 0.0), |(errors, duplicates), seed| {
            let outcome = run(&self.scenario, self.stack.clone(), seed.into());
            let twice = outcome.objective("duplicate_writes").unwrap_or(0.0);
            (errors + weight * error_rate(&outcome), duplicates + weight * twice)
        })
    }
}

/// The real system had no probes, and a dead replica left its endpoints after a second.
const NO_PROBES: &str = "probes = { liveness = false, readiness_period_seconds = 1 }\n";

/// A run that follows every request of `seconds` of load to its end.
fn scenario(services: &str, load: &str, rate: u32, seconds: u32, faults: &[String]) -> String {
    format!(
        "version = 1\nrun = {{ duration = '{}s', warmup = '5s' }}\ncluster = {{ nodes = 3 }}\n\
         service = [{services}]\nfault = [{}]\n[[load]]\n{load}\ntimeout = '60s'\narrivals = {{ \
         kind = 'steps', steps = [{{ at = '2s', rate = '{rate}/s' }}, {{ at = '{seconds}s', rate = \
         '0/s' }}] }}",
        seconds + 11,
        faults.join(", ")
    )
}

/// `target` is a service, or one replica as `web/1`.
fn fault(kind: &str, target: &str, at: u32, seconds: u32) -> String {
    let target = match target.split_once('/') {
        Some((service, replica)) => format!("service = '{service}', replica = {replica}"),
        None if target.is_empty() => "load = 0".to_owned(),
        None => format!("service = '{target}'"),
    };
    format!("{{ kind = {kind}, at = '{at}s', for = '{seconds}s', target = {{ {target} }} }}")
}

const GRAY: &str = "'gray', errors = 0.5";
const HANG: &str = "'hang'";
const DOWN: &str = "'replica_down'";
const STUCK: &str = "'delay', delay = '10s', share = 0.02";
const ERRORS: &str = "'errors', share = 0.05";

fn slower(factor: u32) -> String {
    format!("'regression', factor = {factor}")
}

fn lognormal(millis: u32) -> String {
    format!("{{ kind = 'lognormal', median = '{millis}ms', sigma = 0.4 }}")
}

fn storm() -> Vec<Case> {
    let system = |abandoned: &str, gateways: u32, seconds, faults: &[String]| {
        let tier = |name: &str, work: u32, callee: &str| {
            format!(
                "{{ name = '{name}', replicas = 3, workers = 200, work = '{work}ms', health = \
                 'connect', abandoned = '{abandoned}', call = [{{ service = '{callee}', timeout = \
                 '60s' }}] }}"
            )
        };
        let services = format!(
            "{}, {}, {{ name = 'db', replicas = 2, workers = 4, queue = 256, work = '0.2ms', \
             health = 'connect', wait = {} }}",
            tier("frontend", 2, "checkout"),
            tier("checkout", 3, "db"),
            lognormal(110)
        );
        let load = format!("service = 'frontend'\ndeadline = '8s'\ngateways = {gateways}");
        scenario(&services, &load, 40, seconds, faults)
    };
    let three_faults = |slow| {
        let faults = [
            fault(GRAY, "frontend/0", 8, 10),
            fault(HANG, "checkout/0", 20, 15),
            fault(&slower(3), "db", 45, slow),
        ];
        system("continue", 1, 70, &faults)
    };
    let two_gateways = |abandoned| system(abandoned, 2, 40, &[fault(&slower(3), "db", 8, 9)]);
    let delayed = system("continue", 1, 60, &[fault("'delay', delay = '1.2s'", "db", 10, 40)]);
    let hung = system("continue", 1, 35, &[fault(HANG, "frontend/0", 5, 41)]);
    let original = stack("istio-retries", NO_PROBES);
    let limit = "connections = { enabled = true, per_service = 32 }";
    let patched = stack("istio-retries", &format!("{NO_PROBES}{limit}"));
    let cases = [
        ("slow for 5 s, original", three_faults(5), &original, 36.6),
        ("slow for 5 s, patched", three_faults(5), &patched, 0.0),
        ("slow for 11 s, patched", three_faults(11), &patched, 5.9),
        ("two gateways, patched", two_gateways("continue"), &patched, 86.3),
        ("two gateways and deadlines, patched", two_gateways("deadline"), &patched, 10.4),
        ("two gateways and cancellation, patched", two_gateways("cancel"), &patched, 10.3),
        ("delay, original", delayed.clone(), &original, 0.0),
        ("delay, patched", delayed, &patched, 30.9),
        ("a frontend hangs, defaults", hung, &stack("istio", NO_PROBES), 11.9),
    ];
    let case = |(name, scenario, stack, real)| Case {
        name: format!("storm: {name}"),
        scenario,
        stack: Configuration::clone(stack),
        real,
    };
    cases.into_iter().map(case).collect()
}

fn shop(seconds: u32, faults: &[String]) -> String {
    let tiers = [
        ("web", 3, 5, [50, 50], Some("orders")),
        ("orders", 2, 6, [60, 70], Some("ledger")),
        ("ledger", 3, 2, [80, 140], None),
    ];
    let services = tiers.map(|(name, replicas, workers, [get, post], callee)| {
        let operation = |operation: &str, millis| {
            let call = callee.map_or_else(String::new, |callee| {
                format!("{{ service = '{callee}', operation = '{operation}', timeout = '60s' }}")
            });
            // Only the ledger counted charges. `idempotent = true` above it would cover them.
            let key =
                if operation == "charge" && callee.is_none() { "idempotent = false," } else { "" };
            let wait = lognormal(millis);
            format!("{{ name = '{operation}', {key} wait = {wait}, call = [{call}] }}")
        };
        format!(
            "{{ name = '{name}', replicas = {replicas}, workers = {workers}, queue = 100, work = \
             '0.1ms', health = 'connect', operation = [{}, {}] }}",
            operation("GET", get),
            operation("charge", post)
        )
    });
    let load = "service = 'web'\ndeadline = '10s'\nmix = { GET = 7, charge = 3 }";
    scenario(&services.join(", "), load, 34, seconds, faults)
}

/// The original and the patched settings of the shop.
fn shop_stacks(system: &str) -> [Configuration; 2] {
    let with = |parent, all: &str, [web, orders]: [&str; 2]| {
        let text = format!(
            "{all}\n[[override]]\nto = 'web'\n{web}\ndeadline = '10s'\n[[override]]\nto = 'orders'\n\
             {orders}\ndeadline = '5s'\n[[override]]\nto = 'ledger'\ndeadline = '3s'"
        );
        stack(parent, &text)
    };
    let errors = "retry.errors = true";
    if system == "istio" {
        let resets = format!("{NO_PROBES}retry.resets = true");
        return [with("istio", NO_PROBES, ["", ""]), with("istio", &resets, [errors, errors])];
    }
    // Istio's file has the defaults of Envoy's retries, budgets and ejections too.
    let alone = "probes.enabled = false\nsupervisor.enabled = false\nendpoints.enabled = false\n\
        balancing.choice = 'round_robin'\nbalancing.discovery = false\nbalancing.retry_target = 'any'\n";
    let stacks = if system == "envoy" {
        let all = format!(
            "{alone}balancing.per_caller = false\nbalancing.panic = 0.5\nretry.attempts = 2\n"
        );
        let patch = "outlier = { enabled = true, ejected_share = 0.5 }\n\
            retry_budget = { enabled = true, share = 0.5 }";
        let web = format!("{errors}\nretry.attempts = 4\nretry.resets = true");
        // Unlike Istio, Envoy allows three retries at a time (`max_retries`).
        let original = format!("{all}retry_budget = {{ enabled = true, share = 0.0 }}");
        [
            with("istio", &original, ["", ""]),
            with("istio", &format!("{all}{patch}"), [&web, errors]),
        ]
    } else {
        let all = format!("{alone}retry.attempts = 1");
        let [web, orders] = [5, 4].map(|attempts| format!("{errors}\nretry.attempts = {attempts}"));
        [with("istio", &all, ["", ""]), with("istio", &all, [&web, &orders])]
    };
    stacks.map(|stack| Configuration { systems: [system.to_owned()].into(), ..stack })
}

#[rustfmt::skip]
fn shops() -> Vec<Case> {
    let one = |kind: &str, target, seconds| shop(50, &[fault(kind, target, 10, seconds)]);
    let sequence = |faults: &[(&str, &str, u32)]| {
        shop(175, &Vec::from_iter(faults.iter().map(|(kind, to, at)| fault(kind, to, *at, 17))))
    };
    let slow = &slower(10);
    let first = sequence(&[
        (ERRORS, "web", 36), (STUCK, "orders", 23), (STUCK, "orders", 92), (DOWN, "web/1", 14),
        (DOWN, "web/2", 104), (GRAY, "orders/1", 14), (GRAY, "orders/1", 97),
        (HANG, "ledger/1", 86), (HANG, "ledger/1", 122), (slow, "web/2", 50), (slow, "web/0", 133),
    ]);
    let second = sequence(&[
        (ERRORS, "web", 130), (STUCK, "orders", 19), (STUCK, "orders", 100), (STUCK, "orders", 138),
        (DOWN, "web/1", 94), (GRAY, "orders/0", 10), (GRAY, "orders/0", 63),
        (HANG, "ledger/1", 102), (slow, "web/0", 94),
    ]);
    let rows = [
        ("istio", "eleven faults", first, [11.6, 14.5]),
        ("istio", "one web down", one(DOWN, "web/0", 17), [1.8, 0.0]),
        ("istio", "one orders gray", one(GRAY, "orders/0", 17), [10.2, 0.0]),
        ("istio", "one ledger hangs", one(HANG, "ledger/0", 17), [2.6, 2.3]),
        ("istio", "stuck calls", one(STUCK, "orders", 17), [0.7, 0.0]),
        ("istio", "ledger slow", one(&slower(2), "ledger", 15), [0.0, 0.0]),
        ("istio", "surge", one("'surge', factor = 1.5", "", 20), [0.0, 0.0]),
        ("istio", "ledger fails", one("'gray', errors = 1.0", "ledger", 10), [23.8, 9.4]),
        ("envoy", "nine faults", second, [16.6, 4.0]),
        ("envoy", "one web down", one(DOWN, "web/0", 17), [6.4, 0.1]),
        ("envoy", "errors", one(ERRORS, "web", 17), [2.6, 0.0]),
        ("envoy", "one ledger hangs", one(HANG, "ledger/0", 17), [38.6, 0.0]),
        ("envoy", "ledger gray", one(GRAY, "ledger", 17), [19.3, 20.9]),
        ("envoy", "one web slow", one(slow, "web/0", 17), [0.0, 0.0]),
        ("envoy", "ledger slow", one(&slower(3), "ledger", 8), [0.0, 0.0]),
        ("envoy", "surge", shop(60, &[fault("'surge', factor = 2", "", 10, 30)]), [6.7, 13.1]),
        ("grpc", "one orders gray", one(GRAY, "orders/0", 17), [9.2, 0.0]),
        ("grpc", "one ledger hangs", one(HANG, "ledger/0", 17), [7.0, 4.9]),
    ];
    let mut cases = Vec::new();
    for (system, name, scenario, real) in rows {
        let sides = ["original", "patched"].into_iter().zip(shop_stacks(system)).zip(real);
        for ((side, stack), real) in sides {
            let name = format!("{system}: {name}, {side}");
            cases.push(Case { name, scenario: scenario.clone(), stack, real });
        }
    }
    cases
}

fn check_against_real_meshes(seeds: u32) {
    let cases = storm().into_iter().chain(shops());
    let results: Vec<_> = cases.map(|case| (case.simulate(seeds), case)).collect();
    let mut within = 0;
    for ((errors, duplicates), Case { name, real, .. }) in &results {
        let is_within = (errors - real).abs() <= (0.25 * real).max(3.0);
        within += usize::from(is_within);
        let mark = if is_within { "" } else { "  missed" };
        println!(
            "{name:46} {errors:5.1} % real {real:5.1} %, writes twice {duplicates:4.1} %{mark}"
        );
    }
    println!("{within} of {} within 3 points or 25 %", results.len());
    let of = |name: &str| results.iter().find(|(_, case)| case.name == name).expect("a case").0;
    assert!(of("storm: two gateways, patched").0 > 50.0);
    assert!(of("storm: delay, patched").0 > of("storm: delay, original").0 + 20.0);
    assert!(of("envoy: surge, patched").0 > of("envoy: surge, original").0 + 3.0);
    // Really 48 and 41 of about 1,600 requests.
    for system in ["istio", "grpc"] {
        assert_eq!(of(&format!("{system}: one orders gray, original")).1, 0.0);
        assert!((2.0..4.0).contains(&of(&format!("{system}: one orders gray, patched")).1));
    }
    assert!(10 * within >= 8 * results.len());
}

#[test]
fn the_real_harms_are_predicted_and_most_error_rates_are_within_their_tolerance() {
    check_against_real_meshes(2);
}

#[test]
#[ignore = "long"]
fn the_means_of_six_seeds_predict_the_real_meshes() {
    check_against_real_meshes(6);
}
