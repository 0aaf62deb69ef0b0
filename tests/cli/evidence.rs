//! What an import and a review make of things that manifests do not show, and of secrets.

use serde_json::Value;

use super::export::{HAPROXY, hms, read};
use super::repositories::{app, model, offers, recommend, shop, with_files};
use super::{Bench, Ended};

const PROBE: &str = "        readinessProbe: {httpGet: {port: 80}}\n";
const INGRESS: &str = "---\napiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: door}\n\
    spec: {ingressClassName: nginx, defaultBackend: {service: {name: web}}}\n";
const SITE: &str = "server {\n  location / {\n    proxy_pass http://preview:3000;\n  }\n}\n";

/// A workload outside a mesh, with more lines after the last of its container.
fn plain(name: &str, replicas: u32, more: &str) -> String {
    let text =
        app(name, "shop", replicas, "localhost").replace(", sidecar.istio.io/inject: 'true'", "");
    text.replace("---\napiVersion: v1", &format!("{more}---\napiVersion: v1"))
}

fn imported(text: &str) -> Bench {
    let bench = with_files(&[("k8s/app.yaml", text)]);
    hms(&bench, "import k8s").ok();
    bench
}

fn review(bench: &Bench, text: &str) -> Ended {
    bench.write("k8s/app.yaml", text);
    hms(bench, "review imported.toml --with k8s --json --set episodes={release=1}")
}

#[track_caller]
fn assert_has(value: &Value, part: &str) {
    assert!(value.to_string().contains(part), "no `{part}` in {value:#}");
}

#[test]
fn a_lock_is_the_same_whatever_the_secrets_are() {
    let [first, second] = [("1111", "bk2d4f5g6h"), ("2222", "tm9c8b7k2d")].map(|(pin, hash)| {
        let more = format!("        args: [--token, '{pin}', 'redis://a:{pin}@cache']\n        envFrom: [{{secretRef: {{name: s-{hash}}}}}]\n");
        let web = plain("web", 2, &more).replace("env: [", &format!("env: [{{name: SAFE_PIN, value: '{pin}'}}, "));
        let secret = format!("apiVersion: v1\nkind: Secret\nmetadata: {{name: s-{hash}}}\nstringData: {{a: '{pin}'}}\n");
        let settings = format!("password: {pin}\n");
        let bench = with_files(&[("k8s/a.yaml", &(secret + &web)), ("k8s/door.txt", pin), ("k8s/own.yaml", &settings)]);
        hms(&bench, "import k8s").ok();
        assert_has(&hms(&bench, "review imported.toml --with k8s --json").json()["notes"], "not compared");
        read(&bench, "imported.import.lock")
    });
    assert_eq!(first, second);
}

#[test]
fn values_whose_digests_begin_alike_are_told_apart() {
    let text = |number| plain("web", 2, &format!("        workingDir: '{number}'\n"));
    assert_has(&review(&imported(&text(576)), &text(21)).json()["not_judged"], "workingDir");
}

#[test]
fn every_unjudged_field_is_named_with_probes_first_and_no_path_mentions_anyone() {
    let text =
        plain("web", 2, "        securityContext: {capabilities: {add: [ x1, x2, x3, x4, x5]}}\n");
    let bench = imported(&text);
    let changed = text.replace(" x", " y").replace("{port: 80}}", "{port: 81}}");
    let remark = &review(&bench, &changed).json()["not_judged"][0];
    assert_has(remark, "change of containers[main].readinessProbe");
    assert_has(remark, "add[4]");
    std::fs::rename(bench.path("k8s/app.yaml"), bench.path("k8s/a` @ops.yaml")).unwrap();
    let markdown = hms(&bench, "review imported.toml --with k8s --markdown");
    assert!(markdown.ok().contains("ops.yaml") && !markdown.stdout.contains("@ops"));
}

#[cfg(unix)]
#[test]
fn a_lock_that_cannot_be_written_leaves_the_earlier_import_whole() {
    let bench = imported(&plain("web", 2, ""));
    let files = || {
        ["toml", "stack.toml", "import.lock"].map(|end| read(&bench, &format!("imported.{end}")))
    };
    let before = files();
    bench.write(
        "k8s/app.yaml",
        &plain("web", 5, &format!("        args: [{}]\n", "a, ".repeat(400))),
    );
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", "trap '' XFSZ; ulimit -f 20; exec \"$0\" import k8s --force"]);
    shell.arg(env!("CARGO_BIN_EXE_hms")).current_dir(bench.path(""));
    Ended::from(shell.output().unwrap()).fails(1, &["import.lock"]);
    assert_eq!(files(), before);
    assert_eq!(std::fs::read_dir(bench.path("")).unwrap().count(), 4);
}

#[test]
fn the_program_behind_a_web_server_gives_the_limits_and_either_gives_the_probe() {
    let more = "        ports: [{containerPort: 9000}]\n        resources: {limits: {cpu: 3}}\n      \
        - name: front\n        image: caddy\n        ports: [{containerPort: 80}]\n";
    let own = plain("web", 2, more).replace("{port: 80}}", "{port: 9000}}");
    let borrowed = plain("web", 2, &format!("{more}{PROBE}")).replacen(PROBE, "", 1);
    for text in [own, borrowed] {
        let bench = imported(&text);
        assert!(read(&bench, "imported.toml").contains("cpu_limit = 3.0"));
        assert!(!read(&bench, "imported.stack.toml").contains("readiness = false"));
    }
}

#[test]
fn only_exposed_workloads_get_users_and_no_route_invents_one() {
    let text = plain("web", 2, "        envFrom: [{secretRef: {name: hidden}}]\n")
        + &plain("db", 1, "").replace("name: http, port: 80", "port: 3306")
        + &plain("indexer", 1, "")
        + INGRESS
        + &INGRESS.replace("web", "blog").replace("door", "blog");
    let bench = with_files(&[("app.yaml", &text)]);
    let found = hms(&bench, "import . --json").json();
    for part in ["assumed to call: db", "in the model: indexer", "routes to: blog"] {
        assert_has(&found["unknown"], part);
    }
    let scenario = read(&bench, "imported.toml");
    assert!(
        scenario.contains("name = \"users\"\nservice = \"web\"")
            && scenario.contains("{ service = \"db\"")
    );
    assert!(!scenario.contains("blog"));
}

#[test]
fn an_unread_ingress_and_an_assumed_memory_use_are_not_judged() {
    let web = plain("web", 2, "        resources: {limits: {memory: 900Mi}}\n");
    let bench = imported(&(web.clone() + INGRESS));
    let contour = "---\napiVersion: projectcontour.io/v1\nkind: HTTPProxy\nmetadata: {name: door}\n\
        spec: {routes: [{services: [{name: web}]}]}\n";
    for (text, reason) in [
        (web.clone() + contour, "does not read"),
        (web.clone() + &INGRESS.replace("nginx", "alb"), "does not read"),
        (web.replace("900Mi", "300Mi") + INGRESS, "only assumed"),
    ] {
        let found = review(&bench, &text).json();
        assert_has(&found["not_judged"], reason);
        assert_eq!(found["trials"], 0);
    }
}

#[test]
fn a_pod_with_its_own_volume_is_advised_no_second_one() {
    let bench =
        imported(&plain("web", 1, "      volumes: [{persistentVolumeClaim: {claimName: a}}]\n"));
    let found = hms(&bench, "review imported.toml --json --set episodes={down=1}").json();
    assert!(!found["findings"].to_string().contains("replicas 1"));
    assert!(found["findings"][0]["before"].as_f64().unwrap() > 0.0);
    assert!(!hms(&bench, "evolve imported.toml --dry-run").ok().contains("(replicas)"));
}

#[test]
fn a_missing_readiness_probe_is_named_and_tried() {
    // The search cannot tell which port to probe, so it leaves the probe to the user.
    let text = plain("web", 3, "").replace("port: 80}]", "port: 80}, {name: http-b, port: 81}]");
    let bench = imported(&text.replace(PROBE, ""));
    let found = hms(&bench, "review imported.toml --json --set episodes={release=1}").json();
    assert_has(&found["notes"], "No readiness probe: web");
    assert_has(&found["findings"], "probes.readiness false → true");
    let search = hms(&bench, "evolve imported.toml --trials 30 --no-stress --json").json();
    assert_has(&search["next_steps"], "No readiness probe: web");
}

#[test]
fn a_service_that_loses_its_pods_fails_the_review() {
    let text = plain("web", 2, "");
    let bench = imported(&text);
    review(&bench, &text.replace("selector: {app: web}", "selector: {app: www}"))
        .fails(2, &["app.yaml:21", "selects no pod"]);
    review(&bench, text.rsplit_once("---").unwrap().0).fails(2, &["Service web is gone"]);
}

#[test]
fn a_review_does_not_offer_to_go_on_without_a_workload() {
    let bench =
        with_files(&[("k8s/app.yaml", &plain("web", 2, "")), ("k8s/b.yaml", &plain("b", 2, ""))]);
    hms(&bench, "import k8s").ok();
    let refused = review(&bench, &plain("web", 2, "").replace("replicas: 2", "replicas: two"));
    refused.fails(2, &["app.yaml:6"]);
    assert!(!refused.stderr.contains("hms review"));
}

#[test]
fn proxies_that_do_not_belong_together_or_to_the_cluster_are_a_choice() {
    let bench = with_files(&[
        ("k8s/app.yaml", &plain("web", 2, "")),
        ("site.conf", SITE),
        ("compose.yaml", "services: {a: {volumes: ['./site.conf:/etc/nginx/conf.d/a.conf']}}\n"),
    ]);
    assert_eq!(offers(&bench, "several"), ["web 2", "preview 1"]);
    let bench = with_files(&[("lb.cfg", HAPROXY), ("site.conf", SITE)]);
    assert_eq!(offers(&bench, "several"), ["store 3", "preview 1"]);
    hms(&bench, "import lb.cfg site.conf").fails(2, &["lb.cfg", "site.conf", "apart"]);
}

#[test]
fn a_placeholder_stops_an_import_only_where_the_model_needs_its_value() {
    let text = plain("web", 2, "")
        .replace("example/web:1", "{{ registry }}/web:{{ tag | default('a: b') }}");
    let bench = with_files(&[("a.yaml", &text.replace("replicas: 2", "replicas: ${PODS:=6}"))]);
    assert_eq!(model(&bench, "import a.yaml"), "web 6");
    assert_has(&hms(&bench, "import a.yaml --json").json()["unknown"], "2 placeholders");
    bench.write("a.yaml", &text.replace("replicas: 2", "replicas: {{ pods }}"));
    hms(&bench, "import a.yaml --force").fails(2, &["a.yaml:6", "template"]);
}

#[test]
fn an_import_and_its_refusal_have_at_most_ten_lines() {
    let text =
        String::from_iter((0..9).map(|number| app("web", &format!("n{number}"), 2, "a.example")));
    let bench = with_files(&[("a.yaml", &text)]);
    for (line, part) in
        [("import .", "--namespace n0"), ("import . --namespace n0", "Without traces")]
    {
        let ended = hms(&bench, line);
        let output = ended.stdout + &ended.stderr;
        assert!(output.lines().count() <= 10 && output.contains(part), "{output}");
    }
}

#[test]
fn an_export_adds_a_readiness_probe_on_the_port_of_the_service() {
    let text = shop("shop", 3).replace(PROBE, "        ports: [{containerPort: 8123}]\n");
    let bench = with_files(&[("a.yaml", &text)]);
    recommend(&bench, "a.yaml", "store");
    let file = "evolved/recommendation.json";
    bench.write(file, &read(&bench, file).replace("replicas = 9", "probes.readiness = true"));
    let patch = &hms(&bench, "export evolved --to istio --patch a.yaml --json").json()["text"];
    assert_has(patch, "tcpSocket");
    assert_has(patch, " port: 80\\n");
}

#[test]
fn a_named_target_port_leads_only_to_the_pods_that_have_it() {
    let web = plain("web", 2, "        ports: [{name: main, containerPort: 80}]\n");
    let jobs = plain("jobs", 5, "").replace("app: jobs", "app: web");
    let text = web.replace("http, port: 80", "http, port: 80, targetPort: main")
        + jobs.rsplit_once("---").unwrap().0;
    assert_eq!(model(&with_files(&[("a.yaml", &text)]), "import ."), "jobs 5, web 2");
}

#[test]
fn a_lock_is_the_same_whatever_commands_variables_and_urls_have() {
    let [first, second] = ["winter24", "summer24"].map(|word| {
        let more = format!(
            "        command: [serve, {word}]\n        \
             livenessProbe: {{exec: {{command: [redis-cli, -a, {word}, ping]}}}}\n"
        );
        let map = format!(
            "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: web, namespace: shop}}\n\
             data: {{GATE: {word}, chat: 'https://a:b@chat/hooks/{word}', git: 'https://{word}@git'}}\n"
        );
        let compose = format!("services:\n  cache:\n    command:\n    - serve\n    - {word}\n");
        let pod = plain("web", 2, &more).replace("name: main", "name: leader-elector");
        let manifests = pod.replace("env: [", &format!("env: [{{name: DOOR, value: {word}}}, ")) + &map;
        let bench = with_files(&[("k8s/app.yaml", &manifests), ("k8s/local.yaml", &compose)]);
        hms(&bench, "import k8s").ok();
        read(&bench, "imported.import.lock")
    });
    assert_eq!(first, second);
}

#[test]
fn a_setting_in_a_command_is_reviewed_although_the_lock_has_no_digest_of_it() {
    let with = |workers: u32, seconds: u32| {
        let more = format!(
            "        command: [gunicorn, --workers, '{workers}', app]\n        \
             lifecycle: {{preStop: {{exec: {{command: [sleep, '{seconds}']}}}}}}\n"
        );
        plain("web", 2, &more)
    };
    let bench = imported(&with(4, 5));
    let unchanged = review(&bench, &with(4, 5)).json();
    assert_eq!(unchanged["verdict"], "unchanged");
    assert_has(&unchanged["notes"], "Commands, arguments and variables");

    assert_has(&review(&bench, &with(8, 5)).json()["changes"], "workers");
    assert_has(&review(&bench, &with(4, 8)).json()["changes"], "pre_stop_seconds");
}

#[test]
fn a_limit_after_a_variable_is_reviewed_although_the_lock_has_no_digest_of_it() {
    let with = |limit: u32| {
        HAPROXY
            .replace("127.0.0.1:9002", "\"${HOST:-127.0.0.1}\":9002")
            .replace(":9002", &format!(":9002 maxconn {limit}"))
            .replace(":9001", ":9001 maxconn 50")
            .replace(":9003", ":9003 maxconn 50")
    };
    let bench = with_files(&[("haproxy.cfg", &with(50))]);
    hms(&bench, "import haproxy.cfg").ok();
    bench.write("haproxy.cfg", &with(2));
    let ended =
        hms(&bench, "review imported.toml --with haproxy.cfg --json --set episodes={errors=1}");
    assert!(ended.stdout.contains("connections.per_replica"), "{}{}", ended.stdout, ended.stderr);
}

#[test]
fn a_file_in_a_config_map_may_have_a_byte_order_mark() {
    let map = |mark: &str| {
        let data = Value::from(format!("{mark}{HAPROXY}"));
        let map = format!(
            "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: door, namespace: shop}}\ndata: {{haproxy.cfg: {data}}}\n"
        );
        read(&imported(&(plain("store", 3, "") + &map)), "imported.stack.toml")
    };
    assert!(map("").contains("50s"), "{}", map(""));
    assert_eq!(map("\u{feff}"), map(""));
}
