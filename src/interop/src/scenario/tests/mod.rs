mod ranges;
mod requests;

use toml::{Table, Value as Toml};

use super::*;
use crate::model::tests::{PAGE, measured, throttled};
use crate::settings::{DeclaredService, Scope, Setting, System, Value};
use crate::source::{Place, Source};

fn declared(name: &str, replicas: u32, calls: &[&str]) -> DeclaredService {
    let calls = calls.iter().map(|callee| (*callee).to_owned()).collect();
    DeclaredService {
        name: name.into(),
        replicas: Some(replicas),
        calls,
        ..DeclaredService::default()
    }
}

fn timeout(from: Option<&str>, to: &str, operation: Option<&str>) -> Setting {
    let scope = Scope::Calls {
        from: from.map(Into::into),
        to: Some(to.into()),
        operation: operation.map(Into::into),
    };
    let place = Some(Place { file: "a\nb.yaml".into(), line: Some(3) });
    Setting {
        scope,
        key: "timeout".into(),
        value: Value::Duration(Duration::from_millis(1_250)),
        place,
    }
}

fn settings(
    system: System,
    services: Vec<DeclaredService>,
    settings: Vec<Setting>,
) -> SystemSettings {
    SystemSettings { systems: vec![system], services, settings, ..SystemSettings::default() }
}

/// The scenario, the stack, and what was ignored.
fn imported(
    model: Option<&Model>,
    settings: &SystemSettings,
    options: &Options,
) -> (Table, Table, Vec<String>) {
    let Import { scenario, stack, notes, .. } = import(model, settings, options).unwrap();
    let ignored = notes.into_iter().filter(|note| note.kind == NoteKind::Ignored);
    (scenario.parse().unwrap(), stack.parse().unwrap(), ignored.map(|note| note.text).collect())
}

/// A key of each table in a list; `-` where it is missing.
fn column(list: &Toml, key: &str) -> Vec<String> {
    let show = |value: &Toml| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    list.as_array().unwrap().iter().map(|table| table.get(key).map_or("-".into(), show)).collect()
}

#[test]
fn a_call_without_a_configured_timeout_may_take_as_long_as_users_wait() {
    let model = measured(&[(20, PAGE), (1, "1 - web page server 0 6000")]);
    let (scenario, stack, _) =
        imported(Some(&model), &SystemSettings::default(), &Options::new("my"));
    assert_eq!(column(&scenario["load"], "deadline"), ["20s"]);
    assert_eq!(column(&scenario["service"][0]["operation"][0]["call"], "timeout"), ["20s"]);
    assert_eq!(scenario["stack"].as_str(), Some("my.stack.toml"));
    assert_eq!(stack["extends"].as_str(), Some("istio"));
}

#[test]
fn throttling_is_written_as_work_only_where_the_scenario_can_repeat_it() {
    let model = throttled(40.0, 0.3);
    // The CPU limit, if the work is measured.
    let written = |replicas, cpu_limit, sampling| {
        let web = DeclaredService { cpu_limit, ..declared("web", replicas, &[]) };
        let manifests = settings(System::Kubernetes, vec![web], Vec::new());
        let options = Options { sampling, ..Options::new("my") };
        let service = imported(Some(&model), &manifests, &options).0["service"][0].clone();
        let is_measured = service["work"].is_table();
        assert_eq!(service.get("bursts").is_none(), is_measured);
        is_measured.then(|| service["cpu_limit"].as_float().unwrap())
    };
    assert_eq!(written(1, Some(0.05), 1.0), Some(0.05));
    assert!(written(1, None, 1.0).is_some_and(|cores| (0.03..0.05).contains(&cores)));
    assert_eq!(written(1, Some(2.0), 1.0), None, "requests of 2 ms cannot use up 200 ms");
    assert_eq!(written(3, Some(0.05), 1.0), None);
    assert_eq!(written(1, Some(0.05), 0.5), None);
}

#[test]
fn sampling_raises_the_rate_and_clients_close_the_load() {
    let model = measured(&[(20, PAGE)]);
    let none = SystemSettings::default();
    let sampled = Options { sampling: 0.1, knows_sampling: true, ..Options::new("my") };
    assert_eq!(column(&imported(Some(&model), &none, &sampled).0["load"], "arrivals"), ["100/s"]);
    let closed = Options { clients: Some(20), ..sampled.clone() };
    let scenario = imported(Some(&model), &none, &closed).0;
    assert_eq!(scenario["load"][0]["arrivals"]["think"]["mean"].as_str(), Some("170ms"));
    let too_few = import(Some(&model), &none, &Options { clients: Some(2), ..sampled });
    assert_eq!(too_few, Err(BadOption::TooFewClients { stated: 2, needed: 4 }));
    let no_share = import(Some(&model), &none, &Options { sampling: 10.0, ..closed });
    assert_eq!(no_share, Err(BadOption::Sampling(10.0)));
}

#[test]
fn settings_take_the_names_of_the_traces_or_are_reported_as_ignored() {
    let services = vec![declared("db-service", 3, &[]), declared("mail", 2, &[])];
    let list = vec![
        timeout(None, "db-service.shop.svc.cluster.local", None),
        timeout(Some("web"), "db", Some("shop.Db/Get")),
        timeout(None, "mail", None),
        timeout(Some("db"), "web", None),
        timeout(None, "db", Some("put")),
    ];
    let settings = settings(System::Istio, services, list);
    let (scenario, stack, ignored) =
        imported(Some(&measured(&[(20, PAGE)])), &settings, &Options::new("my"));
    assert_eq!(column(&scenario["service"], "replicas"), ["1", "3"]);
    assert_eq!(column(&stack["override"], "to"), ["db", "db"]);
    assert_eq!(column(&stack["override"], "operation"), ["-", "get"]);
    assert_eq!(column(&stack["override"], "timeout"), ["1.25s", "1.25s"]);
    assert_eq!(ignored.len(), 3, "{ignored:?}");
}

#[test]
fn a_timeout_may_be_longer_than_users_wait() {
    let settings = settings(System::Haproxy, Vec::new(), vec![timeout(None, "web", None)]);
    let options = Options { patience: Some(Duration::from_secs(1)), ..Options::new("my") };
    let (_, stack, _) = imported(None, &settings, &options);
    assert_eq!(column(&stack["override"], "timeout"), ["1.25s"]);
}

#[test]
fn a_route_without_settings_names_its_service() {
    let route = "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: shop}\n\
                 spec:\n  rules:\n  - backendRefs: [{name: cart, port: 80}]\n";
    let source = Source { name: "route.yaml".into(), text: route.into() };
    let settings = crate::settings::read(&[source]).unwrap();
    let (scenario, _, _) = imported(None, &settings, &Options::new("my"));
    assert_eq!(column(&scenario["service"], "name"), ["cart"]);
}

#[test]
fn a_callers_settings_get_a_callee_and_a_load_below_its_rate_limit() {
    let scope = Scope::Calls { from: Some("web".into()), to: None, operation: None };
    let limit =
        Setting { scope, key: "rate_limit.rate".into(), value: Value::Integer(6), place: None };
    let settings = settings(System::Resilience4j, vec![declared("web", 1, &[])], vec![limit]);
    let (scenario, stack, _) = imported(None, &settings, &Options::new("my"));
    assert_eq!(column(&scenario["service"], "name"), ["web", "backend"]);
    assert_eq!(column(&scenario["load"], "arrivals"), ["3/s"]);
    assert_eq!(column(&stack["override"], "from"), ["web"]);
}

#[test]
fn a_setting_of_an_operation_applies_to_all_its_kinds() {
    let model = measured(&[(20, PAGE), (10, "1 - web page server 0 4")]);
    let settings = settings(System::Grpc, Vec::new(), vec![timeout(None, "web", Some("page"))]);
    let stack = imported(Some(&model), &settings, &Options::new("my")).1;
    assert_eq!(column(&stack["override"], "operation"), ["page#1", "page#2"]);
}

#[test]
fn a_proxys_calls_are_those_of_the_load() {
    let list = vec![timeout(Some("proxy"), "users", None)];
    let settings = settings(System::Haproxy, vec![declared("users", 4, &[])], list);
    let (scenario, stack, ignored) = imported(None, &settings, &Options::new("my"));
    assert_eq!(column(&scenario["service"], "replicas"), ["4"]);
    assert_eq!(column(&scenario["load"], "name"), ["_users"]);
    assert_eq!(column(&stack["override"], "from"), ["_users"]);
    assert!(ignored.is_empty());
}

#[test]
fn a_gateways_settings_reach_no_caller_inside() {
    let list = vec![timeout(Some(Scope::CLIENTS), "db", None)];
    let settings = settings(System::Istio, Vec::new(), list);
    let direct = "1 - db get server 0 3";
    let by_gateway = "1 - istio-ingressgateway page server 0 9\n2 1 db get server 1 5";
    for (traces, caller) in [
        (&[(20, PAGE), (20, direct)][..], "users-of-db"),
        (&[(20, PAGE), (20, by_gateway)], "istio-ingressgateway"),
        (&[(20, by_gateway)], "-"),
    ] {
        let stack = imported(Some(&measured(traces)), &settings, &Options::new("my")).1;
        assert_eq!(column(&stack["override"], "from"), [caller]);
    }
}

#[test]
fn manifests_alone_give_calls_without_a_cycle_and_load_for_every_part() {
    let web = DeclaredService { is_entry: true, ..declared("web", 2, &["api:80"]) };
    let services = vec![
        declared("api", 1, &["web"]),
        web,
        declared("job", 0, &[]),
        declared("locust", 1, &["web"]),
    ];
    let (scenario, _, ignored) =
        imported(None, &settings(System::Kubernetes, services, Vec::new()), &Options::new("my"));
    assert_eq!(column(&scenario["load"], "service"), ["web", "job"]);
    assert_eq!(column(&scenario["service"], "name"), ["job", "web", "api"]);
    assert!(
        ignored[0].contains("from api back to web") && ignored[1].contains("locust"),
        "{ignored:?}"
    );
}

#[test]
fn names_stay_text() {
    let name = "a\"\\\n[[fault]]\u{1b}#";
    let settings = settings(
        System::Nginx,
        vec![declared(name, 1, &[])],
        vec![timeout(None, name, Some(name))],
    );
    let (scenario, stack, _) =
        imported(None, &settings, &Options { has_faults: false, ..Options::new("my") });
    assert_eq!(column(&scenario["service"], "name"), [name]);
    assert_eq!(column(&stack["override"], "operation"), [name]);
    assert!(!scenario.contains_key("fault") && !scenario.contains_key("episodes"));
}

#[test]
fn the_slos_leave_room_for_the_traced_figures() {
    let model = measured(&[(99, PAGE), (1, "1 - web page server 0 30 error")]);
    let scenario = imported(Some(&model), &SystemSettings::default(), &Options::new("my")).0;
    assert_eq!(column(&scenario["slo"], "answered"), ["98.4 %", "-"]);
    assert_eq!(column(&scenario["slo"], "latency"), ["-", "60ms"]);
}

#[test]
fn an_autoscaler_is_written_if_its_pods_request_cpu() {
    let with_request = |cpu_request| {
        let up_window = Duration::ZERO;
        let down_window = Duration::from_secs(60);
        let autoscaler = crate::settings::Autoscaler {
            min: 2,
            max: 6,
            cpu_target: 0.7,
            up_window,
            down_window,
            has_behavior: true,
            up_rate: Default::default(),
            down_rate: Default::default(),
        };
        let web = DeclaredService {
            autoscaler: Some(autoscaler),
            cpu_request,
            ..declared("web", 1, &[])
        };
        imported(None, &settings(System::Kubernetes, vec![web], Vec::new()), &Options::new("my"))
    };
    let expected =
        "max = 6\ncpu_request = 0.2\ncpu_target = 0.7\nup_window = '0s'\ndown_window = '60s'";
    let scenario = with_request(Some(0.2)).0;
    assert_eq!(scenario["service"][0]["autoscaler"], Toml::Table(expected.parse().unwrap()));
    assert!(with_request(None).2.iter().any(|note| note.contains("request no CPU")));
}
