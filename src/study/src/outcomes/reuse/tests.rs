//! Each reading that is reused is the one that a simulation gives.

use hms_inputs::{Inputs, Texts};
use hms_machine::{Draw, Duration, Purpose, Seed, Streams};
use hms_settings::{Level, Setting, Trigger};
use hms_stack::{Configuration, Value};
use hms_trial::Detail;
use hms_trial::settings::{self, Scope};
use rayon::prelude::*;

use crate::cache::Cache;
use crate::outcomes::{Extent, Reading, Size, Table};

/// Three tiers with two callers of one service, calls side by side, a write, and few workers. Each
/// case draws whether its servers pass deadlines on.
const SHOP: &str = r#"version = 1
run = { duration = "24s", warmup = "3s", running = true }
cluster = { nodes = 3, zones = 3 }

[[load]]
name = "users"
service = "web"
arrivals = "6/s"
timeout = "3s"
deadline = "3s"
gateways = [1, 2]
mix = { page = 3, order = 1 }

[[service]]
name = "web"
replicas = 2
workers = [3, 20]
abandoned = ["continue", "deadline", "cancel"]
startup = "2s"
wait = { kind = "lognormal", median = "30ms", sigma = 0.5 }
operation = [
    { name = "page", call = [{ service = "cart", stage = 1, timeout = "2s" }, { service = "store", stage = 1, timeout = "2s", optional = true }] },
    { name = "order", idempotent = false, call = [{ service = "cart", timeout = "2s" }, { service = "search", timeout = "1s" }] },
]

[[service]]
name = "cart"
replicas = 3
workers = [2, 20]
abandoned = ["continue", "deadline", "cancel"]
startup = "2s"
wait = { kind = "lognormal", median = "40ms", sigma = 0.5 }
call = [{ service = "store", timeout = "1s" }]

[[service]]
name = "store"
replicas = 2
workers = [2, 20]
queue = [2, 50]
startup = "2s"
wait = { kind = "lognormal", median = "60ms", sigma = 0.6 }

[[service]]
name = "search"
replicas = 2
startup = "2s"
wait = "20ms"

[episodes]
down = 1
hang = 1
gray = 1
slow_replica = 1
slow_service = 1
errors = 1
stuck = 1
surge = 1
pair = 1
release = 1
drain = 1
stall = 1
service_stall = 1
slow_check = 1
fail_fast = 1
rejects = 1
outage = 1
host_down = 1
host_pause = 1
"#;

const CHILDREN_MAX: u64 = 600;
const SERVICES: [&str; 4] = ["web", "cart", "store", "search"];
/// The cone is that of `search`, which leaves `cart` and `store` out.
const SIZES: [Size; 5] = [
    Size::Whole,
    Size::Whole,
    Size::Whole,
    Size::Thinned(Extent::Slice),
    Size::Real(Extent::Cone { fault: 3, changed: 3 }),
];
/// The stacks from which parents are drawn. The last two are HMS's own.
const STACKS: [&str; 7] = [
    "extends = 'istio'",
    "extends = 'istio'\noutlier = { enabled = true, ejected_share = 0.5, consecutive = 2 }",
    "extends = 'haproxy'\nactive_check = { enabled = true, interval = '500ms' }",
    "extends = 'nginx'",
    "extends = 'kubernetes'",
    "",
    "extends = 'full'",
];

fn settings_with_a_rule() -> Vec<&'static Setting> {
    hms_settings::all().iter().filter(|setting| setting.trigger.is_some()).collect()
}

/// A value near what the shop's runs reach, so that a rule with a wrong margin shows.
fn draw_value(setting: &Setting, draw: &mut Draw) -> Value {
    let tunable = setting.tunable();
    let near = match tunable.default {
        Value::Switch(_) => Value::Switch(draw.chance(hms_machine::Ratio::new(0.5).unwrap())),
        Value::Duration(_) => {
            let millis = 50.0 * libm::pow(100.0, draw.uniform());
            Value::Duration(Duration::from_millis(millis as u64))
        }
        Value::Integer(_) => Value::Integer(libm::pow(16.0, draw.uniform()) as u32),
        Value::Real(_) => Value::Real(*draw.pick(&[0.1, 0.5, 1.0, 2.0]).unwrap()),
        Value::Choice(_) => *draw.pick(&setting.candidates(None)).unwrap(),
    };
    if tunable.admits(near) { near } else { tunable.default }
}

fn draw_scope(setting: &Setting, draw: &mut Draw) -> Scope {
    let service = (*draw.pick(&SERVICES).unwrap()).to_owned();
    if setting.level == Level::Service || !Scope::ALL_CALLS.admits(setting.name) {
        return Scope::Service(service);
    }
    let (from, to) = match draw.below(4) {
        0 => (None, None),
        1 => (Some("web".to_owned()), Some("store".to_owned())),
        _ => (None, Some(service)),
    };
    Scope::Calls { from, to, operation: None }
}

/// The stack with a drawn value of a setting. In half of the draws, its mechanism is turned on too.
fn with_drawn(stack: &Configuration, setting: &Setting, draw: &mut Draw) -> Configuration {
    if matches!(setting.trigger, Some(Trigger::Incident | Trigger::Move)) {
        return stack.with_settings(&[(setting.name, draw_value(setting, draw))].into());
    }

    let scope = draw_scope(setting, draw);
    let stack = settings::with_setting(stack, &scope, setting.name, draw_value(setting, draw));
    let switch = hms_settings::setting(&format!("{}.enabled", setting.component()));
    match switch.filter(|switch| switch.name != setting.name && switch.trigger.is_some()) {
        Some(switch) if draw.below(2) == 0 && scope.admits(switch.name) => {
            settings::with_setting(&stack, &scope, switch.name, Value::Switch(true))
        }
        Some(_) | None => stack,
    }
}

/// The bits of a simulated reading, which no comparison of numbers could tell for NaN.
fn simulated(inputs: &Inputs, size: Size) -> String {
    let values = Reading::measure(inputs, size, &|_| true).unwrap().measured;
    format!("{:?}", values.map(|values| Reading::new(values, inputs)))
}

/// Draws so many children for each setting with a rule, and more until one was reused. A child
/// differs from its parent in that setting, and the parent from its stack in a few others.
fn check_reuse(children: u64) {
    let ruled = settings_with_a_rule();
    let shops = STACKS.map(|stack| {
        let texts = Texts { scenario: SHOP.to_owned(), files: Vec::new(), stack: stack.to_owned() };
        Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap()
    });

    let acting_children = |(position, &setting): (usize, &&'static Setting)| {
        let mut acting = 0;
        let mut reused = 0;
        for ordinal in 0..CHILDREN_MAX {
            if ordinal >= children && reused > 0 {
                break;
            }

            let purpose = Purpose::named("reuse");
            let draw = &mut Streams::new(Seed(1)).draw(purpose, position as u64, ordinal);
            let shop = shops[ordinal as usize % shops.len()].with_seed(Seed(draw.below(1 << 32)));
            let size = *draw.pick(&SIZES).unwrap();

            let mut parent = shop.stack().clone();
            for other in [*draw.pick(&ruled).unwrap(), *draw.pick(&ruled).unwrap(), setting] {
                if draw.below(2) == 0 {
                    parent = with_drawn(&parent, other, draw);
                }
            }
            let child = with_drawn(&parent, setting, draw);
            let is_valid = |stack| settings::check(shop.stated_scenario(), stack).is_ok();
            if child == parent || !is_valid(&parent) || !is_valid(&child) {
                continue;
            }

            let cache = Cache::new();
            let table = Table::new(&cache, 1, &|_| true).unwrap();
            let pair = [parent, child].map(|stack| shop.with_stack(stack));
            let readings = table.read(&pair, size).unwrap();
            let [of_parent, of_child] = [0, 1].map(|at| format!("{:?}", readings[at]));
            acting += usize::from(of_parent != of_child);
            if table.trials_reused() == 1 {
                reused += 1;
                let [parent, child] = pair.each_ref().map(|side| side.stack().overrides.tables());
                assert!(
                    of_child == simulated(&pair[1], size),
                    "{} of child {ordinal} has acted at {size:?}, {:?}:\n{parent:?}\n{child:?}",
                    setting.name,
                    shop.scenario().episode(shop.seed()).map(|episode| episode.text),
                );
            }
        }
        assert!(reused > 0, "no trial with another {} was reused", setting.name);
        acting
    };
    let acting: usize = ruled.par_iter().enumerate().map(acting_children).sum();
    assert!(acting > ruled.len(), "only {acting} children differ from their parents");
}

#[test]
fn a_reused_reading_is_the_simulated_one_for_each_setting_with_a_rule() {
    check_reuse(28);
}

#[test]
#[ignore = "long"]
fn a_reused_reading_is_the_simulated_one_for_many_children() {
    check_reuse(CHILDREN_MAX);
}

#[test]
fn a_thinned_trial_is_reused_only_if_the_thinned_limit_is_not_reached() {
    let scenario = "version = 1
        run = { duration = '6s', warmup = '1s', running = true }
        cluster.nodes = 2
        load = [{ service = 'web', arrivals = '2000/s' }]
        service = [
            { name = 'web', workers = 800, call = [{ service = 'store' }] },
            { name = 'store', workers = 800, wait = '50ms' },
        ]";
    let with_limit = |limit: u32| {
        let stack = format!(
            "extends = 'istio'\n[[override]]\nto = 'store'\n\
            connections = {{ enabled = true, per_service = {limit} }}"
        );
        let texts = Texts { scenario: scenario.to_owned(), files: Vec::new(), stack };
        Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap()
    };
    let size = Size::Thinned(Extent::All);
    assert_eq!(size.trial(&with_limit(1_000)).1.0, 10);

    // About 100 calls are in progress, and 10 in the thinned trial.
    for (limit, reused) in [(900, 1), (60, 0)] {
        let cache = Cache::new();
        let table = Table::new(&cache, 1, &|_| true).unwrap();
        let pair = [1_000, limit].map(with_limit);
        let readings = table.read(&pair, size).unwrap();
        assert_eq!(format!("{:?}", readings[1]), simulated(&pair[1], size));
        assert_eq!(table.trials_reused(), reused, "{limit}");
    }
}

#[test]
fn a_setting_without_a_rule_is_simulated_although_it_changes_nothing() {
    let stack = "extends = 'istio'".to_owned();
    let texts = Texts { scenario: SHOP.to_owned(), files: Vec::new(), stack };
    let parent = Inputs::from_texts(texts, Seed(1), Detail::Changes).unwrap();
    let name = "breaker.permits";
    assert_eq!(hms_settings::setting(name).unwrap().trigger, None);
    let stack = settings::with_setting(parent.stack(), &Scope::ALL_CALLS, name, Value::Integer(7));

    let cache = Cache::new();
    let table = Table::new(&cache, 1, &|_| true).unwrap();
    let readings = table.read(&[parent.with_stack(stack), parent], Size::Whole).unwrap();
    assert_eq!(format!("{:?}", readings[0]), format!("{:?}", readings[1]));
    assert_eq!(table.trials_reused(), 0);
}
