//! What files mean together, and that nothing in them vanishes.

use super::routing::testing::*;
use super::routing::{millis, operations_of};
use super::*;
use crate::note::NoteKind;

const ISTIO: &str = "networking.istio.io/v1";
const ARGO: &str = "argoproj.io/v1alpha1";

/// `name` may go on with more of the metadata.
fn object(version: &str, kind: &str, name: &str, body: &str) -> String {
    format!("---\napiVersion: {version}\nkind: {kind}\nmetadata: {{name: {name}}}\n{body}\n")
}

fn pods(replicas: u32, labels: &str, pod: &str) -> String {
    let template = format!("{{metadata: {{labels: {{{labels}}}}}, spec: {{{pod}}}}}");
    format!("spec:\n  replicas: {replicas}\n  template: {template}")
}

fn host(name: &str) -> String {
    let ports = "[{port: 80, targetPort: api}]";
    object("v1", "Service", name, &format!("spec: {{selector: {{app: {name}}}, ports: {ports}}}"))
}

const PLAIN: &str = "containers: [{name: main, readinessProbe: {periodSeconds: 4}}]";

fn app(name: &str, pod: &str) -> String {
    object("apps/v1", "Deployment", name, &pods(2, &format!("app: {name}"), pod)) + &host(name)
}

fn imported(text: &str) -> SystemSettings {
    read(&[file("a", text)]).unwrap()
}

fn names(found: &SystemSettings) -> Vec<&str> {
    found.services.iter().map(|service| &*service.name).collect()
}

fn ignored(found: &SystemSettings) -> Vec<&str> {
    found
        .notes
        .iter()
        .filter(|note| note.kind >= NoteKind::Unknown)
        .map(|note| &*note.text)
        .collect()
}

fn of_cart(values: &[(&str, Value)]) -> Vec<Setting> {
    changes(&Scope::Service("cart".to_owned()), values)
}

#[test]
fn a_rollout_has_the_replicas_and_the_workload_that_it_names_has_the_probes() {
    let whole = object(ARGO, "Rollout", "cart", &pods(7, "app: cart", PLAIN));
    assert_eq!(imported(&whole).services[0].replicas, Some(7));
    let spec = "spec: {replicas: 7, workloadRef: {kind: Deployment, name: cart}}";
    let files = [file("a", &object(ARGO, "Rollout", "next", spec)), file("b", &app("cart", PLAIN))];
    assert_eq!(read(&files).unwrap().services[0].replicas, Some(7));
    assert!(has_note(&read(&files[..1]).unwrap(), "`workloadRef` is not among"));
    for (key, name) in [("replicas", "a"), ("probes.readiness_period_seconds", "b")] {
        let trip = patch(System::Kubernetes, &files, &of_cart(&[(key, Value::Integer(9))]));
        assert_eq!(Vec::from_iter(trip.export.files.iter().map(|file| &file.name)), [name]);
    }
}

#[test]
fn the_container_with_the_target_port_serves_unless_it_is_a_proxy() {
    for first in ["name: x, ports: [{name: stats}]", "name: oauth2-proxy, ports: [{name: api}]"] {
        let main = "name: y, ports: [{name: api}], resources: {limits: {cpu: 3}}";
        let found = imported(&app("cart", &format!("containers: [{{{first}}}, {{{main}}}]")));
        assert_eq!(found.services[0].cpu_limit, Some(3.0));
        assert!(has_note(&found, "sidecar containers"));
    }
}

#[test]
fn addresses_give_calls_wherever_a_pod_gets_them() {
    let map = object("v1", "ConfigMap", "files", r#"data: {a.yml: "db:\n  host: 'cart'"}"#);
    let with = |pod: &str| imported(&(app("cart", PLAIN) + &app("web", pod) + &map));
    for pod in [
        "containers: [{args: ['--to=http://cart.prod:80/a?b=c']}]",
        "containers: [{command: [sh, -c, 'run --host cart']}]",
        "containers: [{env: [{name: DB, value: 'Server=cart-0.cart;User=web'}]}]",
        "containers: [{env: [{name: DSN, value: 'me:pw@tcp(cart:3306)/db'}]}]",
        "containers: [{name: web}, {args: ['cart:80']}]",
        "containers: [{}], volumes: [{configMap: {name: files}}]",
    ] {
        assert_eq!(with(pod).services[1].calls, ["cart"], "{pod}");
    }
    let found =
        with("containers: [{args: [cart, '--pay=https://a:hunter2@cart.com', --timeout=1]}]");
    assert!(found.services[1].calls.is_empty() && !format!("{found:?}").contains("hunter2"));
    assert!(has_note(&found, "--pay of web") && has_note(&found, "--timeout of web"));
}

#[test]
fn two_databases_of_one_kind_stay_apart() {
    let database = |name: &str| {
        let labels = format!("app: {name}, app.kubernetes.io/name: mysql");
        object("apps/v1", "StatefulSet", name, &pods(1, &labels, PLAIN)) + &host(name)
    };
    let found = imported(&(database("orders") + &database("users")));
    assert_eq!(names(&found), ["orders", "users"]);
    assert!(found.services.iter().all(|service| service.aliases.is_empty()));
}

#[test]
fn only_the_subsets_that_get_requests_count_and_are_scaled() {
    let version = |name: &str, replicas| {
        let spec = pods(replicas, &format!("app: cart, track: {name}"), PLAIN);
        object("apps/v1", "Deployment", name, &spec)
    };
    let subsets = "[{name: a, labels: {track: a}}, {name: b, labels: {track: b}}]";
    let rule = format!("spec: {{host: cart, subsets: {subsets}}}");
    let to =
        |name, weight| format!("{{destination: {{host: cart, subset: {name}}}, weight: {weight}}}");
    let testers =
        format!("{{match: [{{headers: {{x: {{exact: z}}}}}}], route: [{}]}}", to("a", 100));
    for (weight, replicas) in [(0, 3), (10, 4)] {
        let route = format!("{{route: [{}, {}]}}", to("a", weight), to("b", 100 - weight));
        let routes = format!("spec: {{hosts: [cart], http: [{testers}, {route}]}}");
        let text = [
            version("a", 1),
            version("b", 3),
            host("cart"),
            object(ISTIO, "DestinationRule", "cart", &rule),
            object(ISTIO, "VirtualService", "cart", &routes),
        ]
        .concat();
        let found = imported(&text);
        assert_eq!(found.services[0].replicas, Some(replicas));
        assert_eq!(has_note(&found, "weights"), weight > 0);
        let wanted = of_cart(&[("replicas", Value::Integer(5))]);
        let trip = patch(System::Istio, &[file("a", &text)], &wanted);
        assert_eq!(trip.changed_lines().contains("replicas: 5"), weight == 0);
    }
}

#[test]
fn a_delegate_inherits_from_its_route_and_a_patch_keeps_what_it_inherits() {
    let root = "spec: {hosts: [cart], http: [{delegate: {name: leaf}, timeout: 3s, \
                retries: {attempts: 4, retryOn: 5xx}}]}";
    let leaf = "spec:\n  http:\n  - route: [{destination: {host: cart}}]";
    let [root, leaf] = [("root", root), ("leaf", leaf)]
        .map(|(name, spec)| file(name, &object(ISTIO, "VirtualService", name, spec)));
    let files = [shop(), root, leaf];
    let found = read(&files).unwrap();
    assert_eq!(stated(&found, &between("web", "cart"), "deadline"), Some(millis(3_000)));
    assert!(found.services.iter().all(|service| !service.is_entry));
    assert!(has_note(&read(&files[..2]).unwrap(), "delegate is not among"));
    let wanted = changes(&Scope::calls_to("cart"), &[("retry.attempts", Value::Integer(2))]);
    assert_eq!(
        patch(System::Istio, &files, &wanted).changed_lines(),
        "+    retries:\n+      attempts: 1\n+      retryOn: 5xx\n"
    );
}

fn behind_ingress(timeout: &str) -> String {
    let name = format!(
        "door, annotations: {{nginx.ingress.kubernetes.io/proxy-read-timeout: '{timeout}'}}"
    );
    let spec = "spec: {defaultBackend: {service: {name: cart}}}";
    let general = "data: {proxy-read-timeout: '9', proxy-next-upstream-tries: '4'}";
    app("cart", PLAIN)
        + &object("networking.k8s.io/v1", "Ingress", &name, spec)
        + &object("v1", "ConfigMap", "ingress-nginx-controller", general)
}

#[test]
fn ingress_nginx_acts_only_on_users_and_repeats_no_post() {
    let operations = operations_of(&cart_calls("users", &["GET /", "POST /pay"]));
    let found = read_for(&[file("a", &behind_ingress("3"))], operations).unwrap();
    let of_users = |name, key| stated(&found, &to_operation(Some("users"), name), key);
    assert_eq!(of_users("GET /", "timeout"), Some(millis(3_000)));
    assert_eq!(of_users("GET /", "retry.attempts"), Some(Value::Integer(4)));
    assert_eq!(of_users("GET /", "retry.timeouts"), Some(ON));
    assert_eq!(of_users("POST /pay", "retry.timeouts"), Some(OFF));
    assert_eq!(stated(&found, &between("web", "cart"), "timeout"), None);
    assert_eq!(found.systems, [System::Kubernetes]);
    assert_ne!(found.services[0].gateways, Some(0));
}

#[test]
fn an_annotation_that_does_not_count_is_named() {
    let found = imported(&behind_ingress("3s"));
    assert_eq!(stated(&found, &between("users", "cart"), "timeout"), Some(millis(9_000)));
    assert!(has_note(&found, "without a unit"));
    let mesh = object(ISTIO, "DestinationRule", "cart", "spec: {host: cart}");
    assert!(has_note(&imported(&(behind_ingress("3") + &mesh)), "io/proxy-read-timeout"));
}

#[test]
fn a_proxy_in_a_config_map_acts_on_the_calls_of_the_pods_that_mount_it() {
    let nginx = "location / {\nproxy_read_timeout 3s;\nproxy_pass http://cart; }";
    let haproxy =
        "backend b\ntimeout server 3s\nserver s cart:80\nbackend c\nretries 0\nserver s cart:81";
    let envoy = "virtual_hosts:\n- routes: [{route: {cluster: cart, timeout: 3s}}]";
    for (text, attempts) in [(nginx, 1), (haproxy, 4), (envoy, 1)] {
        let data = format!("data:\n  proxy: |\n    {}", text.replace('\n', "\n    "));
        let text = object("v1", "ConfigMap", "files", &data)
            + &app("web", "containers: [{}], volumes: [{configMap: {name: files}}]")
            + &app("cart", PLAIN);
        let found = imported(&text);
        let timeout = found.settings.iter().find(|setting| setting.key == "timeout").unwrap();
        assert_eq!((&timeout.scope, &timeout.value), (&between("web", "cart"), &millis(3_000)));
        assert_eq!(timeout.place.as_ref().unwrap().to_string(), "a:8");
        assert_eq!(
            stated(&found, &timeout.scope, "retry.attempts"),
            Some(Value::Integer(attempts))
        );
        assert_eq!(found.systems, [System::Kubernetes]);
        assert!(has_note(&imported(&text.replace("3s", "$TIME")), "in a ConfigMap, since"));
    }
}

#[test]
fn haproxy_reads_the_defaults_before_the_files_that_need_them() {
    let backend = file("a/cart.cfg", "backend cart\n  server s 127.0.0.1:81\n");
    let later = file("c.cfg", "defaults\n  timeout server 9s\n");
    for head in ["", "global\n  daemon\n"] {
        let main = file("b.cfg", &format!("{head}defaults\n  timeout server 3s\n"));
        let found = read(&[backend.clone(), main, later.clone()]).unwrap();
        assert_eq!(stated(&found, &Scope::calls_to("cart"), "timeout"), Some(millis(3_000)));
        assert!(has_note(&found, "b.cfg, a/cart.cfg, c.cfg"));
    }
}

#[test]
fn other_hosts_ports_and_namespaces_are_other_services_to_nginx() {
    for (one, other, count) in [
        ("192.0.2.7:81", "192.0.2.8:81", 2),
        ("box:81", "box:82", 2),
        ("cart.a.svc", "cart.b.svc", 2),
        ("localhost:81", "127.0.0.1:81", 1),
        ("cart", "cart.a.svc:80", 1),
    ] {
        let location = |host| format!("location /{host} {{ proxy_pass http://{host}; }}\n");
        assert_eq!(imported(&[one, other].map(location).concat()).services.len(), count, "{one}");
    }
}

#[test]
fn the_clusters_of_a_sidecar_are_named_after_their_hosts_and_are_not_patched() {
    let clusters = [
        "outbound|80|v1|cart.a.svc",
        "outbound|80||db.a.svc",
        "outbound|80||db.b.svc",
        "inbound|80||",
    ];
    let routes = clusters.map(|name| format!("  - route: {{cluster: '{name}', timeout: 3s}}\n"));
    let text = format!("virtual_hosts:\n- routes:\n{}", routes.concat());
    let found = imported(&text);
    assert_eq!(names(&found), ["cart", "db.a.svc", "db.b.svc"]);
    assert_eq!(stated(&found, &Scope::calls_to("cart"), "deadline"), Some(millis(3_000)));
    let wanted = changes(&Scope::calls_to("cart"), &[("deadline", millis(500))]);
    assert!(patch(System::Envoy, &[file("a", &text)], &wanted).rejected()[0].contains("Istio"));
}

#[test]
fn unused_keys_are_named_once_with_the_weightiest_first() {
    let both = app("cart", "containers: [{tty: true, livenessProbe: {exec: {command: [a]}}}]")
        + &app("web", PLAIN);
    let text = both.replacen("replicas", "replcias", 1).replace(
        "Service\nmetadata: {",
        "Service\nmetadata: {annotations: {retry.linkerd.io/limit: hunter2}, ",
    );
    assert_eq!(
        ignored(&imported(&(text + &object("keda.sh/v1", "ScaledObject", "web", "")))),
        [
            "`replcias` is not read; did you mean `replicas`?",
            "Service: `retry.linkerd.io/limit` is not modelled (2 places)",
            "the kind ScaledObject of keda.sh/v1 is not modelled",
            "other keys: `containers.tty`",
        ]
    );
}

#[test]
fn every_reader_names_a_misspelled_key() {
    let route = "spec: {rules: [{timeout: {request: 1s}, backendRefs: [{name: a}]}]}";
    for (text, meant) in [
        (&*object(ISTIO, "VirtualService", "a", "spec: {http: [{timeuot: 1s}]}"), "timeout"),
        (&object("gateway.networking.k8s.io/v1", "HTTPRoute", "a", route), "timeouts"),
        ("virtual_hosts: [{routes: [{route: {cluster: a, retry_polcy: {}}}]}]", "retry_policy"),
        ("backend a\n timeout sever 1s\n server s a:1", "timeout server"),
        ("backend a\n server s a:1 chekc", "check"),
        ("location / { proxy_read_timout 1; proxy_pass http://a; }", "proxy_read_timeout"),
        ("resilience4j.retry.instances.a.maxAtempts: 2", "maxAttempts"),
        (r#"{"methodConfig": [{"name": [{}], "Timeout": "1s"}]}"#, "timeout"),
    ] {
        let found = read(&[file("a.yml", text)]).unwrap();
        assert!(ignored(&found)[0].ends_with(&format!("mean `{meant}`?")), "{:?}", found.notes);
    }
}

#[test]
fn a_misspelled_kind_is_rejected_and_a_wrong_group_is_named() {
    let text = app("cart", PLAIN);
    let error = read(&[file("a", &text.replace("Deployment", "Deploymnet"))]).unwrap_err();
    assert_eq!((error.place.line, &*error.fix), (Some(3), "write `Deployment`"));
    assert!(has_note(&imported(&text.replace("apps/", "app/")), "Deployment of app/v1"));
}

#[test]
fn an_nginx_that_only_serves_files_gives_the_calls_of_a_cluster_no_retries() {
    let found = read(&[shop(), file("site.conf", "server { root /www; }")]).unwrap();
    assert_eq!(baseline(&found).extends, ["kubernetes"]);
}

#[test]
fn a_guarded_callee_is_the_workload_that_its_name_means() {
    let text = "spring.application.name=web\nresilience4j.retry.instances.cart.maxAttempts=2\n";
    let spring = Source { name: "application.properties".to_owned(), text: text.to_owned() };
    let manifests = file("a", &(app("cart-service", PLAIN) + &app("web", PLAIN)));
    let found = read(&[manifests, spring]).unwrap();
    assert_eq!(names(&found), ["cart-service", "web"]);
    assert_eq!(found.services[1].calls, ["cart"]);
}

#[test]
fn a_proxy_in_the_folder_of_a_service_makes_the_calls_of_that_service() {
    let text = "server {\n location / { proxy_pass http://${CART_HOST}:80/; }\n}\n";
    for (name, runs_in_web) in [("web/nginx/site.conf", true), ("edge/site.conf", false)] {
        let proxy = Source { name: name.to_owned(), text: text.to_owned() };
        let found = read(&[file("a", &(app("cart", PLAIN) + &app("web", PLAIN))), proxy]).unwrap();
        assert_eq!(names(&found), ["cart", "web"]);
        assert_eq!(found.services[0].is_entry, !runs_in_web);
        assert_eq!(found.services[1].calls.is_empty(), !runs_in_web);
        assert_eq!(has_note(&found, "users reach the backends"), !runs_in_web);
    }
}

#[test]
fn addresses_in_the_file_of_a_spring_application_give_calls_and_sentences_do_not() {
    let text = "cart.url=${CART:http://cart/items}\nbroker.host=first ads login\n";
    let name = "web/src/main/resources/application.properties".to_owned();
    let manifests = file("a", &["ads", "cart", "web"].map(|name| app(name, PLAIN)).concat());
    let found = read(&[manifests, Source { name, text: text.to_owned() }]).unwrap();
    assert_eq!(found.services[2].calls, ["cart"]);
}

#[test]
fn a_workload_with_the_name_of_a_proxy_runs_the_file_in_its_folder() {
    let proxy = Source {
        name: "nginx/site.conf".to_owned(),
        text: "server {\n location / { proxy_pass http://cart; }\n}\n".to_owned(),
    };
    let found = read(&[file("a", &(app("cart", PLAIN) + &app("nginx", PLAIN))), proxy]).unwrap();
    assert!(!found.services[0].is_entry && found.services[1].calls.contains(&"cart".to_owned()));
}

#[test]
fn addresses_in_secrets_give_calls_and_passwords_do_not() {
    let variable = "env: [{name: DB, valueFrom: {secretKeyRef: {name: s, key: dsn}}}]";
    let all = "envFrom: [{secretRef: {name: s}}]";
    for (container, data, calls) in [
        (variable, "stringData: {dsn: 'Data Source=db;Password=x'}", 1),
        (all, "data: {DB_HOST: ZGI=}", 1),
        (all, "stringData: {SERVER_PASSWORD: db}", 0),
        (variable, "", 0),
    ] {
        let web = app("web", &format!("containers: [{{{container}}}]"));
        let found = imported(&(app("db", PLAIN) + &web + &object("v1", "Secret", "s", data)));
        assert_eq!(found.services[1].calls.len(), calls, "{data}");
        assert_eq!(has_note(&found, "DB of web (a Secret)"), data.is_empty());
    }
}

#[test]
fn doubtful_addresses_are_named_beside_those_that_give_calls() {
    let pod = "volumes: [{configMap: {name: m}}], \
        containers: [{env: [{name: PEERS, value: 'http://db.a,http://db.b,http://ads'}]}]";
    let map = object("v1", "ConfigMap", "m", "data: {a.ini: 'pay = http://pay'}");
    let found = imported(&(app("db", PLAIN) + &app("web", pod) + &map));
    assert!(has_note(&found, "PEERS of web, a.ini of web"));
    assert!(has_note(&found, "mean the same service: db"));
}

#[test]
fn the_port_of_a_database_carries_no_http_whatever_its_name() {
    let found = imported(&app("db", PLAIN).replace("port: 80", "name: http, port: 5432"));
    assert_eq!(found.services[0].protocol, Some(Protocol::Tcp));
}

#[test]
fn a_service_for_metrics_does_not_name_its_workload() {
    let text = object("apps/v1", "Deployment", "sync", &pods(1, "app: a", PLAIN))
        + &host("a").replace("name: a", "name: a-metrics");
    assert_eq!(names(&imported(&text)), ["sync"]);
}

#[test]
fn addresses_that_are_filled_in_later_are_named() {
    let pod = "containers: [{env: [{name: API_URL, value: $API}, \
        {name: DB_HOST, valueFrom: {configMapKeyRef: {name: m, key: db, optional: true}}}]}]";
    assert!(has_note(&imported(&app("web", pod)), "API_URL of web, DB_HOST of web (not set)"));
}
