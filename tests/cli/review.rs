//! `hms review`: the risks of a model, and changes of its files.

use serde_json::Value;

use super::Bench;

pub(super) const MANIFESTS: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: app
        image: web:1
        env: [{name: PASSWORD, value: hunter2}, {name: MODE, value: slow}]
        readinessProbe: {httpGet: {path: /, port: 80}}
        resources:
          limits:
            cpu: 500m
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{name: http, port: 80}]}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web}
spec:
  hosts: [web]
  http:
  - route: [{destination: {host: web}}]
    timeout: 5s
    retries: {attempts: 2, retryOn: connect-failure}
";

/// A model of 10 requests a second that take 20 ms.
pub(super) fn imported(manifests: &str) -> Bench {
    let bench = Bench::new();
    let span = |number: u64| {
        format!("{number},1,,web,POST /pay,{},20\n", 1_700_000_000_000 + 100 * number)
    };
    let spans = String::from_iter((1..=120).map(span));
    bench.write(
        "spans.csv",
        &format!("trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n{spans}"),
    );
    bench.write("k8s.yaml", manifests);
    bench.hms(&["import", "spans.csv", "k8s.yaml", "--out", "my.toml"]).ok();
    bench
}

#[track_caller]
fn review(bench: &Bench, manifests: &str, more: &[&str], verdict: &str) -> Value {
    bench.write("k8s.yaml", manifests);
    let ended = bench.hms(&[&["review", "my.toml", "--with", "k8s.yaml", "--json"], more].concat());
    ended.fails(if verdict == "harm" { 7 } else { 0 }, &[]);
    let review: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!(review["verdict"], verdict, "{}", review["not_judged"]);
    review
}

#[track_caller]
pub(super) fn assert_replays(bench: &Bench, finding: &Value) {
    let command = finding["replay"].as_str().unwrap().replace('\'', "") + " --json";
    let run = bench.hms(&Vec::from_iter(command.split(' ').skip(1))).json();
    assert_eq!(run["objectives"]["client_loss"]["value"], finding["replay_error_rate"]);
    assert!(finding["replay_error_rate"].as_f64().unwrap() > 0.0);
}

#[test]
fn harm_is_blamed_on_its_line_replays_and_is_accepted_only_with_that_value() {
    let bench = imported(MANIFESTS);
    let changed =
        MANIFESTS.replace("timeout: 5s", "timeout: 30ms").replace("replicas: 3", "replicas: 4");
    let finding = &review(&bench, &changed, &[], "harm")["findings"][0];
    assert_eq!(finding["place"], serde_json::json!({ "file": "k8s.yaml", "line": 30 }));
    assert_replays(&bench, finding);
    let accept = ["--accept", finding["accept"].as_str().unwrap()];
    review(&bench, &changed, &accept, "no_harm_found");
    review(&bench, &changed.replace("30ms", "10ms"), &accept, "harm");
}

#[test]
fn retries_that_repeat_writes_are_harm_and_so_is_their_removal() {
    let retrying = MANIFESTS.replace("retryOn: connect-failure", "retryOn: 5xx, perTryTimeout: 1s");
    let bench = imported(MANIFESTS);
    let added = review(&bench, &retrying, &["--jobs", "1"], "harm");
    // Three attempts of a second also end before a stall does.
    assert_eq!(added["findings"][0]["sentence"], "More requests fail when web stalls briefly.");
    assert_eq!(added["findings"][1]["harm"], "duplicate_writes");
    assert_eq!(added["findings"][2]["kind"], "better");
    assert_eq!(added, review(&bench, &retrying, &["--jobs", "3"], "harm"));
    let without = MANIFESTS.split("    retries").next().unwrap();
    assert_eq!(review(&imported(&retrying), without, &[], "harm")["findings"][0]["harm"], "errors");
}

#[test]
fn edits_of_the_model_stay_and_a_new_limit_draws_the_same_work() {
    let bench = imported(MANIFESTS);
    let read = |name: &str| std::fs::read_to_string(bench.path(name)).unwrap();
    bench.write("my.toml", &read("my.toml").replacen("replicas = 3", "replicas = 6", 1));
    assert_eq!(review(&bench, &format!("# moved\n{MANIFESTS}"), &[], "unchanged")["trials"], 0);
    bench.write("k8s.yaml", &MANIFESTS.replace("500m", "5m"));
    let file = bench.path("my.toml");
    let paths = hms_inputs::Paths { scenario: &file, stack: None, overrides: &[] };
    let model =
        hms_inputs::Inputs::load(&paths, hms_machine::Seed(2), hms_trial::Detail::Changes).unwrap();
    let changed =
        hms_lab::review::with_files(model.clone(), &file, &[bench.path("k8s.yaml")], &|| false)
            .unwrap();
    let [before, after] =
        [model, changed].map(|inputs| inputs.trial().scenario.services[0].clone());
    assert_eq!((after.replicas, after.cpu_limit), (6, Some(0.005)));
    assert_eq!((before.workers, before.operations), (after.workers, after.operations));
    assert!(!read("my.import.lock").contains("hunter2"));
}

#[test]
fn what_is_not_modelled_or_never_acts_is_not_called_safe() {
    let bench = imported(MANIFESTS);
    let changed = MANIFESTS
        .replace("web:1", "web:2")
        .replace("hunter2", "hunter3")
        .replace("slow", "fast")
        .replace("replicas: 3", "replicas: 4\n  turbo: true");
    let left = review(&bench, &changed, &[], "not_judged")["not_judged"].to_string();
    assert!(["image", "turbo"].iter().all(|field| left.contains(field)), "{left}");
    assert!(!["replicas", "hunter", "MODE"].iter().any(|part| left.contains(part)), "{left}");
    let only_errors = ["--set", "episodes={errors=1}"];
    let idle = review(&bench, &MANIFESTS.replace("5s", "4s"), &only_errors, "not_judged");
    assert!(idle["not_judged"].to_string().contains("made no difference"));
}

#[test]
fn files_of_another_system_and_missing_parts_are_rejected() {
    let bench = imported(MANIFESTS);
    for (text, cause) in [
        (MANIFESTS.replace("web", "bank"), "another system"),
        (MANIFESTS.replace("replicas: 3", "replicas: 0"), "web is scaled to 0"),
        (MANIFESTS.replace("replicas: 3", "replicas: 0"), "k8s.yaml:5"),
        (MANIFESTS.split_once("---").unwrap().1.to_owned(), "no replicas of web"),
        (MANIFESTS.rsplit_once("---").unwrap().0.to_owned(), "no settings of istio"),
    ] {
        bench.write("k8s.yaml", &text);
        bench
            .hms(&["review", "my.toml", "--with", "k8s.yaml"])
            .fails(2, &["k8s.yaml", cause, "fix:"]);
    }
    bench.write("my.import.lock", "{");
    bench.hms(&["review", "my.toml"]).fails(2, &["my.import.lock", "damaged"]);
    std::fs::remove_file(bench.path("my.import.lock")).unwrap();
    bench.hms(&["review", "my.toml", "--with", "k8s.yaml"]).fails(2, &["import.lock", "missing"]);
}

#[test]
fn a_scenario_without_episodes_gets_a_map_in_which_names_stay_text() {
    let bench = Bench::new();
    bench.write(
        "my.toml",
        "version = 1\nname = 'own'\nstack = 'kubernetes'\nrun = { duration = '20s', warmup = '1s', running = true }\n\
         cluster.nodes = 3\n[[service]]\nname = '<b>|@all'\nreplicas = 1\nwork = '1ms'\n\
         [[load]]\nservice = '<b>|@all'\narrivals = '10/s'\n",
    );
    let map = bench.hms(&["review", "my.toml", "--json"]).json();
    assert_eq!(
        (&map["cells"][0]["fault"], &map["cells"][0]["before"]),
        (&"none".into(), &0.0.into())
    );
    let mut findings = map["findings"].as_array().unwrap().iter();
    let single = findings.find(|it| it["setting"].to_string().contains("replicas 1 → 2")).unwrap();
    assert_eq!(single["place"]["line"], 8);
    assert_replays(&bench, single);
    let markdown = bench.hms(&["review", "my.toml", "--markdown"]).stdout;
    assert!(
        markdown.contains(r"\<b\>\|") && !markdown.contains("<b>") && !markdown.contains("@all")
    );
}

const ONE_FAULT: [&str; 2] = ["--set", "episodes={errors=1}"];

#[test]
fn an_edit_excuses_only_the_fields_of_its_object_and_topic() {
    let changed = MANIFESTS
        .replace("replicas: 3", "replicas: 4")
        .replace("apps/v1", "apps/v1beta1")
        .replace("{host: web}", "{host: web, subset: v9}")
        .replace("- route:", "- match: [{uri: {prefix: /}}]\n    route:")
        .replace("port: 80}}", "port: 81}}\n        livenessProbe: {tcpSocket: {port: 9999}}")
        + "---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: rule}\n\
           spec: {host: web, trafficPolicy: {outlierDetection: {consecutive5xxErrors: 99}}}\n";
    let left =
        review(&imported(MANIFESTS), &changed, &ONE_FAULT, "not_judged")["not_judged"].to_string();
    for field in ["apiVersion", "subset", "match", "httpGet.port", "tcpSocket.port"] {
        assert!(left.contains(field), "{field}: {left}");
    }
    assert!(!left.contains("DestinationRule"), "{left}");
}

#[test]
fn a_copy_of_a_route_for_some_requests_is_judged_unless_it_sends_them_elsewhere() {
    let copy = "  - match: [{method: {exact: POST}}]\n    route: [{destination: {host: web}}]\n    \
        timeout: 6s\n    retries: {attempts: 1, retryOn: connect-failure}\n  - route:";
    let bench = imported(MANIFESTS);
    review(&bench, &MANIFESTS.replace("  - route:", copy), &[], "no_harm_found");
    for (old, new) in
        [("host: web", "host: web, subset: v9"), ("method:", "port: 1, method:"), ("POST", "PUT")]
    {
        let changed = MANIFESTS.replace("  - route:", &copy.replace(old, new)).replace("5s", "7s");
        bench.write("k8s.yaml", &changed);
        let found = bench
            .hms(&[&["review", "my.toml", "--with", "k8s.yaml", "--json"][..], &ONE_FAULT].concat())
            .json();
        assert!(found["not_judged"].to_string().contains("does not reflect"), "{new}: {found}");
    }
}

#[test]
fn the_lines_that_an_export_adds_to_a_health_check_of_haproxy_are_judged_and_others_are_not() {
    let servers = "  server a 10.0.0.1:80\n  server b 10.0.0.2:80\n";
    let head =
        "defaults\n  mode http\nfrontend in\n  bind :80\n  default_backend web\nbackend web\n";
    let bench = Bench::new();
    bench.write("haproxy.cfg", &format!("{head}{servers}"));
    bench.hms(&["import", "haproxy.cfg", "--out", "my.toml"]).ok();
    for (path, is_judged) in [("/", true), ("/typo", false)] {
        let check = format!("  option httpchk GET {path}\n  http-check expect status 200-499\n");
        bench
            .write("haproxy.cfg", &format!("{head}{check}{}", servers.replace(":80", ":80 check")));
        let found = bench
            .hms(&[
                "review",
                "my.toml",
                "--with",
                "haproxy.cfg",
                "--json",
                "--set",
                "episodes={down=1}",
            ])
            .json();
        assert_eq!(found["verdict"] == "no_harm_found", is_judged, "{}", found["not_judged"]);
    }
}

/// A Deployment with its Service, whose pods sleep for so many seconds before they stop.
fn workload(name: &str, pre_stop: u32) -> String {
    let parts = Vec::from_iter(MANIFESTS.split("---\n").take(2)).join("---\n");
    let sleep =
        format!("lifecycle: {{preStop: {{sleep: {{seconds: {pre_stop}}}}}}}\n        resources:");
    parts.replace("web", name).replace("resources:", &sleep) + "---\n"
}

#[test]
fn services_that_a_change_cannot_reach_hide_no_harm_and_are_not_simulated() {
    let others = String::from_iter((1..8).map(|number| workload(&format!("other{number}"), 10)));
    let bench = Bench::new();
    bench.write("k8s.yaml", &(workload("shop", 10) + &others));
    bench.hms(&["import", "k8s.yaml", "--out", "my.toml"]).ok();
    let found = review(&bench, &(workload("shop", 0) + &others), &[], "harm");
    assert_eq!(found["findings"][0]["entry"], "shop");
    assert!(!found["cells"].to_string().contains("other"), "{}", found["cells"]);
    assert_replays(&bench, &found["findings"][0]);
}

#[test]
fn a_change_that_no_request_reaches_is_not_called_safe() {
    let bench = Bench::new();
    bench.write("k8s.yaml", &(workload("shop", 10) + &workload("idle", 10)));
    bench.hms(&["import", "k8s.yaml", "--out", "my.toml"]).ok();
    let changed = workload("shop", 10) + &workload("idle", 0);
    let found = review(&bench, &changed, &["--set", "load[0]="], "not_judged");
    assert!(found["not_judged"].to_string().contains("No request of the model reaches it"));
    assert_eq!(found["trials"], 0);
}

fn check_review_of_a_patch(size: &[&str]) {
    let bench = imported(MANIFESTS);
    let answer =
        bench.hms(&[&["evolve", "my.toml", "--out", "out", "--json"], size].concat()).json();
    assert!(answer["verdict"].as_str().unwrap().starts_with("confirmed"), "{answer}");
    let patch =
        bench.hms(&["export", "out", "--to", "istio", "--patch", "k8s.yaml", "--json"]).json();
    bench.write("patch.diff", patch["text"].as_str().unwrap());
    let mut git = std::process::Command::new("git");
    assert!(
        git.args(["apply", "patch.diff"]).current_dir(bench.path("")).status().unwrap().success()
    );
    let files = patch["files"].as_array().unwrap().iter().map(|file| file.as_str().unwrap());
    let files = std::collections::BTreeSet::from_iter(files.chain(["k8s.yaml"]));
    let texts = files.iter().map(|file| std::fs::read_to_string(bench.path(file)).unwrap());
    review(&bench, &Vec::from_iter(texts).join("---\n"), &[], "no_harm_found");
}

#[test]
fn the_patch_of_a_search_passes_its_review_with_nothing_left_unjudged() {
    check_review_of_a_patch(&["--trials", "60", "--genes", "outlier,balancing"]);
}

#[test]
#[ignore = "long"]
fn the_patch_of_a_search_of_all_settings_passes_its_review() {
    check_review_of_a_patch(&["--trials", "300"]);
}

#[test]
fn moved_lines_and_entries_of_nginx_are_listed_without_secrets_or_absolute_paths() {
    let text = "http {\nmap $http_key $ok {\nsk_live_123 1;\n}\ngeo $near {\n10.0.0.0/8 1;\n}\n\
        upstream web {\nserver 10.0.0.1;\n}\nserver {\nlocation /admin {\ndeny all;\n}\n\
        location / {\nproxy_pass http://web;\nproxy_read_timeout 5s;\n}\n}\n}\n";
    let bench = Bench::new();
    bench.write("nginx.conf", text);
    let file = bench.path("nginx.conf").display().to_string();
    bench.hms(&["import", &file, "--out", "model/my.toml"]).ok();
    let lock = std::fs::read_to_string(bench.path("model/my.import.lock")).unwrap();
    assert!(lock.contains("\"../nginx.conf") && !lock.contains(&file) && !lock.contains("sk_live"));
    for (old, new, line) in [
        ("123 1;", "123 1;\nsk_live_456 1;", 4),
        ("/8 1", "/8 0", 6),
        ("deny all;\n}\nlocation / {", "}\nlocation / {\ndeny all;", 13),
    ] {
        bench.write("nginx.conf", &text.replace(old, new));
        let review =
            bench.hms(&["review", "model/my.toml", "--with", "nginx.conf", "--json"]).json();
        assert_eq!(review["not_judged"][0]["place"]["line"], line, "{review}");
        assert!(!review.to_string().contains("sk_live"));
    }
}

#[test]
fn a_folder_with_two_namespaces_is_unchanged_until_the_keys_of_a_secret_or_an_unread_file_change() {
    let within =
        |name: &str| MANIFESTS.replace("{name: web}", &format!("{{name: web, namespace: {name}}}"));
    let secret =
        "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\nstringData: {pin: '4711', b: c}\n";
    let bench = imported(&within("shop"));
    bench.write("ops.yaml", &within("ops").replace("web", "grafana"));
    bench.write("app.yaml", "timeout: 5s\n");
    bench.write("secret.yaml", secret);
    bench.hms(&["import", ".", "--out", "my.toml", "--force"]).ok();
    assert!(!std::fs::read_to_string(bench.path("my.import.lock")).unwrap().contains("stringData"));
    std::fs::remove_file(bench.path("spans.csv")).unwrap();
    let review = || bench.hms(&["review", "my.toml", "--with", ".", "--json"]).json();
    assert_eq!(review()["verdict"], "unchanged");
    for (file, text) in [
        ("app.yaml", "timeout: 1ms\n"),
        ("deny.yaml", "apiVersion: v1\nkind: NetworkPolicy\nmetadata: {name: deny\nspec: {}\n"),
        ("secret.yaml", &secret.replace("pin:", "puk:")),
    ] {
        bench.write(file, text);
        assert!(review()["not_judged"].to_string().contains(file), "{file}");
    }
}

#[test]
fn a_change_of_the_whole_stack_shows_all_its_values() {
    let bench = imported(MANIFESTS.rsplit_once("---").unwrap().0);
    bench.write("k8s.yaml", MANIFESTS);
    let ended = bench
        .hms(&[&["review", "my.toml", "--with", "k8s.yaml", "--json"], &ONE_FAULT[..]].concat());
    let review: Value = serde_json::from_str(&ended.stdout).unwrap();
    let mut changes = review["changes"].as_array().unwrap().iter().map(Value::to_string);
    let change = changes.find(|it| it.contains("all.system-")).unwrap();
    assert!(change.contains("istio") && change.contains("retry."), "{change}");
}
