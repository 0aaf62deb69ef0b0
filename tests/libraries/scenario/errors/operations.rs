//! Mistakes in operations, in references to them, and in the keys of calls and services that came
//! with them.

use crate::scenario::errors::errors_in_addition;

const DB: &str = "[[service]]\nname = 'db'\noperation = [{ name = 'read' }, { name = 'write', \
    idempotent = false }]\n";

#[track_caller]
fn check(text: &str, expected: &[&str]) {
    let error_text = errors_in_addition(&format!("{DB}{text}\n"));
    assert!(
        expected.iter().all(|part| error_text.contains(part)) && !error_text.contains("2 errors"),
        "{error_text}"
    );
}

fn service(keys: &str) -> String {
    format!("[[service]]\nname = 'web'\n{keys}")
}

fn load(keys: &str) -> String {
    format!("[[load]]\nservice = 'db'\narrivals = '1/s'\n{keys}")
}

#[test]
fn an_unknown_operation_is_reported_with_the_nearest() {
    let unknown = "service `db` has no operation `raed`";
    check(
        &service("call = [{ service = 'db', operation = 'raed' }]"),
        &[unknown, "service[3].call[0].operation", "mean `read`?"],
    );
    check(&load("operation = 'raed'"), &[unknown, "load[1].operation"]);
    check(&load("mix = { raed = 1 }"), &[unknown, "load[1].mix.raed"]);
    check(
        "[[fault]]\nkind = 'delay'\nat = '1s'\noperation = 'raed'\ntarget.service = 'db'",
        &[unknown, "fault[0].operation"],
    );
    check(
        &service("call = [{ service = 'api', operation = 'get' }]"),
        &["has no operation `get`", "[[service.operation]]"],
    );
}

#[test]
fn one_of_several_operations_has_to_be_chosen() {
    check(
        &service("call = [{ service = 'db' }]"),
        &["several operations", "add `operation = \"read\"`"],
    );
    check(&load(""), &["several operations", "load[1].service"]);
}

#[test]
fn a_mix_needs_weights_and_excludes_a_single_operation() {
    check(&load("mix = {}"), &["at least one operation with a weight above 0"]);
    check(&load("mix = { read = -1, write = 1 }"), &["load[1].mix.read", "0 or more"]);
    check(&load("mix = { read = 'often' }"), &["expected"]);
    check(&load("mix = { read = 1 }\noperation = 'read'"), &["either `operation` or `mix`"]);
}

#[test]
fn names_of_operations_are_unique() {
    check(
        &service("operation = [{ name = 'a' }, { name = 'a' }]"),
        &["two operations are called `a`", "operation[1].name"],
    );
}

#[test]
fn keys_without_an_effect_are_refused() {
    check(
        &service("call = [{ service = 'api' }]\noperation = [{ name = 'a' }]"),
        &["service[3].call", "move each call"],
    );
    check(
        &service("work = '1ms'\noperation = [{ name = 'a', work = '2ms' }]"),
        &["service[3].work", "has no effect"],
    );
    check(
        &service("fan_out = 'parallel'\ncall = [{ service = 'api', stage = 1 }]"),
        &["every call has a `stage`"],
    );
    check(
        &service("call = [{ service = 'api', optional = true, async = true }]"),
        &["`optional` has no effect"],
    );
    check(
        &load("operation = 'write'\nidempotent = true"),
        &["load[1].idempotent", "is not idempotent"],
    );
}

#[test]
fn a_cycle_through_an_operation_is_reported_at_its_call() {
    let text = service(
        "operation = [{ name = 'a' }, { name = 'b', call = [{ service = 'web', operation = 'a' }] \
         }]",
    );
    check(&text, &["web → web", "service[3].operation[1].call[0].service"]);
}

#[test]
fn cpu_limits_and_bursts_have_ranges() {
    check(&service("cpu_limit = 0"), &["service[3].cpu_limit", "cores from 0.001"]);
    check(
        &service("bursts = { every = '1us', for = '1us', wait = '1ms' }"),
        &["bursts.every", "too many"],
    );
}

#[test]
fn an_autoscaler_has_ranges_and_needs_a_service_without_state() {
    let valid = "autoscaler = { max = 4, cpu_request = 0.5, cpu_target = 0.7 }";
    let with = |from, to| service(&valid.replace(from, to));
    check(&with("0.7", "70"), &["service[3].autoscaler.cpu_target", "0.7 for 70 %"]);
    check(&with("0.5", "0"), &["autoscaler.cpu_request", "cores from 0.001"]);
    check(&with(" }", ", period = '0s' }"), &["autoscaler.period", "from 1s"]);
    check(&with(" }", ", down_window = '2h' }"), &["autoscaler.down_window", "out of range"]);
    check(&with(" }", " }\nreplicas = 5"), &["autoscaler.max", "at least 5", "raise `max`"]);
    check(&with(" }", " }\njournal = {}"), &["service[3].autoscaler", "or `journal`"]);
    check(&with(" }", " }\nexternal = true"), &["service[3].autoscaler", "or `external`"]);
}

#[test]
fn fencing_needs_a_caller_with_a_lease() {
    check(&service("fencing = true"), &["service[3].fencing", "no service with a `lease` calls"]);
}

#[test]
fn a_lease_has_a_range_and_needs_a_service_that_the_stack_runs() {
    check(&service("lease = '0s'"), &["service[3].lease", "from 100ms to 1h"]);
    check(&service("lease = '2s'\nexternal = true"), &["service[3].lease", "or `external`"]);
}

#[test]
fn a_cached_read_is_a_lookup_and_one_call_after_it() {
    let cache = "[[service]]\nname = 'memo'\nlook_aside = { keys = 9, ttl = '1s' }\n";
    let read = |keys: &str| {
        let calls = format!("call = [{{ service = 'memo' }}, {{ service = 'store', {keys} }}]");
        format!("{cache}{}", service(&calls))
    };
    check(cache, &["`look_aside` has no effect"]);
    check(&service("call = [{ service = 'store', on_miss = true }]"), &["needs a call to a cache"]);
    check(&read("on_miss = true, stage = 1"), &["call[1].on_miss", "one after the other"]);
    check(&read("on_miss = true, chance = 0.1"), &["`chance` has no effect"]);
    check(&read("on_miss = true").replace("'1s'", "'0s'"), &["look_aside.ttl", "above zero"]);
    check(&read("on_miss = true").replace('9', "0"), &["look_aside.keys"]);
}

#[test]
fn only_grpc_has_a_maximum_connection_age() {
    check(&service("max_connection_age = '1s'"), &["has no effect: the service speaks http1"]);
}
