use std::collections::BTreeSet;
use std::fmt::Write as _;

use hms_stack::overrides::Scope;

use super::*;

/// Every setting in HMS's own stack and in each system.
fn everywhere() -> impl Iterator<Item = Setting> {
    all().iter().copied().chain(table::rows().flat_map(Setting::in_systems))
}

#[test]
fn every_parameter_has_one_row_and_only_plain_numbers_have_a_unit() {
    let mut names = Vec::from_iter(all().iter().map(|setting| setting.name));
    names.sort_unstable();
    assert_eq!(names, Vec::from_iter(TUNABLES.keys().copied()));
    for setting in all().iter().filter(|setting| setting.unit.is_some()) {
        let default = setting.tunable().default;
        assert!(matches!(default, Value::Integer(_) | Value::Real(_)), "{}", setting.name);
    }
}

#[test]
fn every_setting_can_be_set_at_its_level_and_has_only_legal_values() {
    for setting in everywhere() {
        let scope = match setting.level {
            Level::Stack => None,
            Level::Service => Some(Scope::Service(String::new())),
            Level::Call | Level::Operation | Level::Callee => Some(Scope::ALL_CALLS),
        };
        let own = setting.values.listed().into_iter().flat_map(|value| setting.assignments(value));
        for (name, value) in own.chain(setting.goes_with.iter().copied()) {
            assert!(scope.as_ref().is_none_or(|scope| scope.admits(name)), "{name}");
            assert!(TUNABLES[name].admits(value), "{name} = {value}");
        }
    }
}

#[test]
fn advice_is_in_the_syntax_of_each_system() {
    let time = Value::Duration(hms_machine::Duration::from_millis(250));
    for (system, name, value, line) in [
        ("envoy", "timeout", time, "route: retry_policy.per_try_timeout: 0.25s"),
        ("nginx", "timeout", time, "location: proxy_read_timeout 250ms;"),
        ("haproxy", "retry.attempts", Value::Integer(3), "backend: retries 2"),
        ("resilience4j", "retry.attempts", Value::Integer(3), "retry: maxAttempts: 3"),
        ("grpc", "retry.attempts", Value::Integer(1), "methodConfig: remove retryPolicy"),
        ("istio", "retry.timeouts", ON, "VirtualService: retries.retryOn: add reset"),
    ] {
        let setting = of_system(system).find(|setting| setting.name == name).unwrap();
        assert_eq!(setting.native_line(value).unwrap(), line);
    }
}

const INTRODUCTION: &str = "\
# Settings that a search changes

[`hms evolve`](../../docs/optimization.md#what-it-may-change) tries these values, where they have an effect. \
[The reference](README.md) describes each parameter.

This page is generated: `HMS_UPDATE_REFERENCE=1 cargo test --workspace reference`.
";

fn reference_row(setting: &Setting) -> String {
    let level = match setting.level {
        Level::Call => "a call",
        Level::Operation => "calls to an operation",
        Level::Callee => "calls to a service",
        Level::Service => "a service",
        Level::Stack => "the stack",
    };
    let listed = Vec::from_iter(setting.values.listed().iter().map(Value::to_string));
    let values = match (setting.values, &listed[..]) {
        (Values::MoreReplicas, _) => "up to twice as many".to_owned(),
        (Values::Around, _) => "around the baseline's".to_owned(),
        (Values::Timeouts, [first, .., last]) => format!("{first} to {last}"),
        _ => listed.join(", "),
    };
    format!("| `{}` | {} | {level} | {values} |", setting.name, setting.label)
}

#[test]
fn the_reference_of_settings_is_current() {
    let head = "| key | setting | for | values |";
    let mut page = format!("{INTRODUCTION}\n## HMS\n\n{head}\n|---|---|---|---|\n");
    for setting in all().iter().filter(|setting| setting.is_main.is_some()) {
        writeln!(page, "{}", reference_row(setting)).unwrap();
    }
    for system in BTreeSet::from_iter(everywhere().filter_map(|setting| setting.system())) {
        writeln!(page, "\n## {system}\n\n{head} field |\n|---|---|---|---|---|").unwrap();
        for setting in of_system(system) {
            let place = setting.native.unwrap().place();
            let place = place.trim_end_matches(": ");
            writeln!(page, "{} `{place}` |", reference_row(setting)).unwrap();
        }
    }
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../experiments/stacks/settings.md");
    if std::env::var("HMS_UPDATE_REFERENCE").is_ok() {
        std::fs::write(path, &page).unwrap();
    }
    let found = std::fs::read_to_string(path).unwrap_or_default();
    assert!(found == page, "run with HMS_UPDATE_REFERENCE=1 to write it anew");
}
