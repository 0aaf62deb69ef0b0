//! Import and export at the root of a repository: stray files, environments, Kustomize and Helm.

use std::fs::{self, File};

use serde_json::{Value, json};

use super::export::{ERRORS, HAPROXY, evolve, git, hms, read, searched_haproxy};
use super::{Bench, Ended};

/// A Deployment in the mesh, and its Service.
pub(super) fn app(name: &str, namespace: &str, replicas: u32, callee: &str) -> String {
    format!(
        "---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  replicas: {replicas}
  template:
    metadata:
      labels: {{app: {name}, sidecar.istio.io/inject: 'true'}}
    spec:
      containers:
      - name: main
        image: example/{name}:1
        readinessProbe: {{httpGet: {{port: 80}}}}
        env: [{{name: URL, value: 'http://{callee}:80'}}]
---
apiVersion: v1
kind: Service
metadata: {{name: {name}, namespace: {namespace}}}
spec:
  selector: {{app: {name}}}
  ports: [{{name: http, port: 80}}]
"
    )
}

pub(super) fn shop(namespace: &str, stores: u32) -> String {
    app("web", namespace, 2, "store") + &app("store", namespace, stores, "localhost")
}

pub(super) fn with_files(files: &[(&str, &str)]) -> Bench {
    let bench = Bench::new();
    for (name, text) in files {
        fs::create_dir_all(bench.path(name).parent().unwrap()).unwrap();
        bench.write(name, text);
    }
    bench
}

/// The services of an import with their replicas, as `store 3, web 2`.
#[track_caller]
pub(super) fn model(bench: &Bench, line: &str) -> String {
    hms(bench, line).ok();
    let scenario = read(bench, "imported.toml");
    for file in ["imported.toml", "imported.stack.toml"] {
        fs::remove_file(bench.path(file)).unwrap();
    }
    let mut services = Vec::from_iter(scenario.split("[[service]]").skip(1).map(|table| {
        let value = |key| table.split(key).nth(1).unwrap().split_whitespace().next().unwrap();
        format!("{} {}", value("\nname = ").trim_matches('"'), value("\nreplicas = "))
    }));
    services.sort();
    services.join(", ")
}

/// The model of each command that the refusal of `hms import .` offers.
#[track_caller]
pub(super) fn offers(bench: &Bench, cause: &str) -> Vec<String> {
    let refused = hms(bench, "import . --details");
    refused.fails(2, &[cause]);
    assert!(!bench.path("imported.toml").exists());
    let commands = refused.stderr.lines().filter_map(|line| line.trim().strip_prefix("hms "));
    commands.map(|line| model(bench, line)).collect()
}

/// Searches, and recommends retries and 9 replicas of `store`, whatever the search has found.
pub(super) fn recommend(bench: &Bench, files: &str, store: &str) {
    evolve(bench, files, &ERRORS.replace("store", store));
    let mut stored: Value =
        serde_json::from_str(&read(bench, "evolved/recommendation.json")).unwrap();
    stored["changes"] = json!(format!(
        "[[override]]\nto = '{store}'\nretry.errors = true\n\
         [[override]]\nservice = '{store}'\nreplicas = 9\n"
    ));
    bench.write("evolved/recommendation.json", &stored.to_string());
}

#[test]
fn documents_code_backups_and_fixtures_do_not_reach_the_model() {
    let other = shop("shop", 7);
    let bench = with_files(&[
        ("k8s/app.yaml", &shop("shop", 3)),
        ("k8s/app.bak.yaml", &other),
        ("k8s/job.yaml", "apiVersion: batch/v1\nkind: Job\n{{ if .x }}\n"),
        ("GUIDE.md", &format!("Apply this:\n```\n{other}```\n")),
        ("deploy", &format!("#!/bin/sh\ncat <<END\n{other}END\n")),
        ("src/Main.java", "package a;\nserver = start();\n// it's up\n"),
        ("ui/nginx.conf", "server {\n  location / { root /www; }\n}\n"),
        ("ui/node_modules/x/app.yaml", &other),
        ("web/application.properties", "spring.application.name=web\nurl=http://store\n"),
        ("testdata/app.yaml", &other),
    ]);
    for paths in [".", "k8s src", "src k8s"] {
        assert_eq!(model(&bench, &format!("import {paths}")), "store 3, web 2");
    }
    assert_eq!(model(&bench, "import testdata"), "store 7, web 2");
    let ignored = hms(&bench, "import . --json").json()["ignored"].to_string();
    for name in ["testdata", "job.yaml", "nginx.conf", "GUIDE.md"] {
        assert!(ignored.contains(name), "no `{name}` in {ignored}");
    }
    assert!(!read(&bench, "imported.stack.toml").contains("nginx"));
}

#[test]
fn files_without_a_service_give_no_model() {
    let bench = with_files(&[("a.yaml", "apiVersion: x/v1\nkind: HelmRelease\n")]);
    hms(&bench, "import .").fails(2, &["no service", "HelmRelease"]);
}

#[test]
fn each_environment_has_a_command_that_imports_all_of_it() {
    let bench = with_files(&[
        ("web/dev/app.yaml", &app("web", "shop", 1, "store")),
        ("web/prod/app.yaml", &app("web", "shop", 4, "store")),
        ("store/dev.yaml", &app("store", "shop", 2, "db")),
        ("store/prod.yaml", &app("store", "shop", 6, "db")),
        ("shared/db.yaml", &app("db", "shop", 3, "localhost")),
    ]);
    assert_eq!(offers(&bench, "several"), ["db 3, store 6, web 4", "db 3, store 2, web 1"]);
    let smaller = HAPROXY.replace("server three", "# server three");
    let bench = with_files(&[("east/lb.cfg", HAPROXY), ("west/lb.cfg", &smaller)]);
    assert_eq!(offers(&bench, "several"), ["store 3", "store 2"]);
}

#[test]
fn versions_of_a_route_are_left_to_the_user() {
    let route = "apiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: a}\n\
                 spec: {hosts: [store], http: [{timeout: 1s}]}\n";
    let bench = with_files(&[
        // Charts repeat labels like this.
        ("app.yaml", &shop("shop", 3).replace("{app: web,", "{app: web, app: web,")),
        ("routes/fast.yaml", route),
        ("routes/slow.yaml", &route.replace("1s", "9s")),
    ]);
    assert_eq!(offers(&bench, "2 other files: ./routes/fast.yaml"), ["store 3, web 2"]);
}

#[test]
fn versions_with_one_service_stay_apart_and_go_with_their_siblings() {
    let plain = |name| app(name, "shop", 1, "localhost");
    let next = |name| app(name, "shop", 4, "localhost").replacen("{name: ", "{name: next-", 1);
    let bench = with_files(&[
        ("store/k8s/app.yaml", &plain("store")),
        ("store/k8s/next.yaml", &next("store")),
        ("web/k8s/app.yaml", &plain("web")),
        ("web/k8s/next.yaml", &next("web")),
    ]);
    assert_eq!(offers(&bench, "several"), ["store 1, web 1", "store 4, web 4"]);
}

#[test]
fn a_proxy_and_its_copy_in_a_config_map_are_two_environments() {
    let map = format!("---\napiVersion: v1\nkind: ConfigMap\ndata: {{lb.cfg: {HAPROXY:?}}}\n");
    let bench = with_files(&[("lb.cfg", HAPROXY), ("k8s/all.yaml", &(shop("shop", 5) + &map))]);
    assert_eq!(offers(&bench, "several"), ["store 5, web 2", "store 3"]);
}

#[test]
fn a_broken_workload_is_left_out_only_by_the_users_command() {
    let broken = "apiVersion: apps/v1\nkind: Deployment\nspec: [\n";
    let bench = with_files(&[("k8s/app.yaml", &shop("shop", 3)), ("more/db.yaml", broken)]);
    assert_eq!(offers(&bench, "more/db.yaml"), ["store 3, web 2"]);
}

#[test]
fn namespaces_are_one_system_only_if_they_call_each_other() {
    let linked = app("web", "front", 2, "store.back") + &app("store", "back", 3, "localhost");
    let bench = with_files(&[("all.yaml", &linked)]);
    assert_eq!(model(&bench, "import ."), "store 3, web 2");
    bench.write("all.yaml", &(linked + &app("grafana", "tools", 1, "localhost")));
    assert_eq!(offers(&bench, "--namespace tools"), ["store 3, web 2", "grafana 1"]);
    hms(&bench, "import . --namespace tool").fails(2, &["`tool`", "back, front, tools"]);
}

#[test]
fn a_patch_changes_only_the_chosen_namespace_of_a_file() {
    let bench = with_files(&[("all.yaml", &(shop("blue", 3) + &shop("green", 4)))]);
    recommend(&bench, "all.yaml --namespace green", "store");
    let export = "export evolved --to istio --patch all.yaml --namespace green --out it.diff";
    hms(&bench, "export evolved --to istio --patch all.yaml --out it.diff").fails(2, &[export]);
    hms(&bench, export).ok();
    git(&bench.path(""), &["apply", "it.diff"]);
    assert_eq!(offers(&bench, "several"), ["store 3, web 2", "store 9, web 2"]);
}

#[test]
fn a_dash_reads_standard_input() {
    let bench = with_files(&[("app.yaml", &shop("shop", 3))]);
    hms(&bench, "import -").fails(2, &["standard input has no"]);
    let mut command = bench.command(&["import", "-", "--json"]);
    command.stdin(File::open(bench.path("app.yaml")).unwrap());
    assert_eq!(Ended::from(command.output().unwrap()).json()["services"], json!(["web", "store"]));
}

#[test]
fn an_export_warns_if_its_diff_shows_a_secret() {
    let bench = searched_haproxy();
    let export = || hms(&bench, "export evolved --to haproxy --patch haproxy.cfg");
    assert!(!export().stderr.contains("secret"));
    bench.write(
        "haproxy.cfg",
        &HAPROXY.replace("    server ", "    stats auth a:hunter2\n    server "),
    );
    let exported = export();
    assert!(exported.ok().contains("hunter2") && !exported.stderr.contains("hunter2"));
    exported.fails(0, &["seems to show a secret"]);
}

/// Imports with only the programs in the folder `bin`.
fn import_with_own_programs(bench: &Bench, path: &str) -> Ended {
    let mut command = bench.command(&["import", "--", path]);
    Ended::from(command.env("PATH", bench.path("bin")).output().unwrap())
}

#[test]
fn without_a_renderer_the_message_has_the_command() {
    let bench = with_files(&[
        ("base/app.yaml", &shop("shop", 3)),
        ("base/kustomization.yaml", "resources: [app.yaml]\n"),
        ("prod/kustomization.yaml", "resources: [../base]\n"),
        ("chart/Chart.yaml", "name: shop\n"),
    ]);
    import_with_own_programs(&bench, "prod").fails(2, &["kubectl kustomize prod | hms import -"]);
    import_with_own_programs(&bench, "chart").fails(2, &["helm template shop chart | hms"]);
    import_with_own_programs(&bench, "base").ok();
}

#[test]
fn an_overlay_that_would_download_is_refused_before_a_renderer_starts() {
    for entry in [
        "resources: ['https://example.invalid/a.yaml']",
        "Bases: ['git@example.invalid:a/b']",
        "patches: [{path: 'https://example.invalid/a?b=c'}]",
        "configMapGenerator: [{name: a, files: ['a=https://example.invalid/a']}]",
        "transformers: [patcher.yaml]",
    ] {
        let bench = with_files(&[
            ("prod/kustomization.yaml", "resources: [../base]\n"),
            ("base/kustomization.yaml", entry),
            ("base/patcher.yaml", "kind: PatchTransformer\npath: https://example.invalid/a\n"),
        ]);
        import_with_own_programs(&bench, "prod").fails(2, &["base/", "downloads nothing"]);
    }
}

#[cfg(unix)]
#[test]
fn a_renderer_gets_a_path_as_one_argument_and_its_failure_is_quoted() {
    use std::os::unix::fs::PermissionsExt;
    let script =
        "#!/bin/sh\necho \"Error: $# arguments, $2 in map[password:hunter2]\" >&2\nexit 1\n";
    let bench =
        with_files(&[("-a; $(b)/kustomization.yaml", "namespace: a\n"), ("bin/kubectl", script)]);
    fs::set_permissions(bench.path("bin/kubectl"), fs::Permissions::from_mode(0o755)).unwrap();
    let failed = import_with_own_programs(&bench, "-a; $(b)");
    failed.fails(2, &["Kustomize failed: 2 arguments, /", "/-a; $(b) in", "'./-a; $(b)'"]);
    assert!(!failed.stderr.contains("hunter2") && !bench.path("imported.toml").exists());
}

#[cfg(unix)]
#[test]
fn links_and_kustomizations_that_loop_are_named() {
    let bench = with_files(&[
        ("k8s/app.yaml", &shop("shop", 3)),
        ("a/kustomization.yaml", "resources: [../b]\n"),
        ("b/kustomization.yaml", "resources: [../a]\n"),
    ]);
    std::os::unix::fs::symlink("..", bench.path("k8s/up")).unwrap();
    std::os::unix::fs::symlink("self", bench.path("k8s/self")).unwrap();
    hms(&bench, "import k8s/self").fails(2, &["loop"]);
    hms(&bench, "import a").fails(2, &["loop"]);
    assert!(hms(&bench, "import k8s --details").ok().contains("lead nowhere: k8s/self, k8s/up"));
}

#[test]
#[ignore = "needs kustomize"]
fn an_overlay_is_rendered_and_gets_a_patch_that_acts_on_it_alone() {
    let base = shop("shop", 3).replace("//store", "//p-store");
    let plain = "resources:\n- ../base\nnamePrefix: p-\ncommonAnnotations: {team: a}\n";
    let counted = format!("{plain}replicas: [{{name: store, count: 5}}]\n");
    let bench = with_files(&[
        ("base/app.yaml", &base),
        ("base/kustomization.yaml", "resources: [app.yaml]\n"),
        ("east/kustomization.yaml", &counted),
        ("west/kustomization.yaml", "resources: [../base]\n"),
    ]);
    assert_eq!(offers(&bench, "several"), ["p-store 5, p-web 2", "store 3, web 2"]);
    recommend(&bench, "east", "p-store");
    let export = || hms(&bench, "export evolved --to istio --patch east --out it.diff --force");
    let older = "patchesJson6902:\n- target: {kind: Deployment, name: store}\n  \
                 patch: '[{\"op\": \"add\", \"path\": \"/spec/replicas\", \"value\": 5}]'\n";
    let undoing = "replacements:\n- source: {kind: Deployment, name: web, fieldPath: spec.replicas}\n  \
                   targets: [{select: {kind: Deployment}, fieldPaths: [spec.replicas]}]\n";
    bench.write("east/kustomization.yaml", &format!("{plain}{undoing}"));
    export().fails(2, &["would not act", "Deployment p-store"]);
    assert!(!bench.path("it.diff").exists());
    for overlay in [&counted, plain, &format!("{plain}{older}")] {
        bench.write("east/kustomization.yaml", overlay);
        export().fails(0, &["rendered again"]);
        git(&bench.path(""), &["apply", "it.diff"]);
        assert_eq!(offers(&bench, "several"), ["p-store 9, p-web 2", "store 3, web 2"]);
        export().fails(2, &["settings already"]);
    }
    assert_eq!(read(&bench, "base/app.yaml"), base);
}

#[test]
#[ignore = "needs helm"]
fn a_chart_is_rendered_with_its_values_and_an_export_patches_the_value_behind_a_field() {
    let store = app("store", "shop", 77, "localhost").replace("77", "{{ .Values.stores }}");
    let bench = with_files(&[
        ("chart/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n"),
        ("chart/values.yaml", "stores: 3\n"),
        ("chart/values-prod.a,b.yaml", "stores: 5\n"),
        ("chart/templates/web.yaml", &app("web", "shop", 2, "store")),
        ("chart/templates/store.yaml", &store),
    ]);
    assert_eq!(offers(&bench, "several"), ["store 5, web 2", "store 3, web 2"]);
    recommend(&bench, "chart/Chart.yaml", "store");
    let exported = hms(&bench, "export evolved --to istio --patch chart/Chart.yaml");
    for part in
        ["chart/templates/store.yaml", "b/chart/values.yaml", "+stores: 9", "VirtualService"]
    {
        assert!(exported.ok().contains(part), "no `{part}` in:\n{}", exported.stdout);
    }
    assert!(!exported.stdout.contains("spec.replicas"), "{}", exported.stdout);
    // A value that also sets another field is left to the user.
    bench.write(
        "chart/templates/web.yaml",
        &app("web", "shop", 77, "store").replace("77", "{{ .Values.stores }}"),
    );
    let exported = hms(&bench, "export evolved --to istio --patch chart/Chart.yaml");
    assert!(exported.ok().contains("`stores`") && exported.stdout.contains("spec.replicas: 9"));
    assert!(!exported.stderr.contains("git apply"), "{}", exported.stderr);
}

#[test]
fn what_may_state_calls_or_timeouts_and_is_not_read_is_named() {
    let map =
        "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: extra}\ndata: {HOST: store}\n";
    let manifests = shop("shop", 1).replace("env: [", "env: [{name: NEXT, value: store}, ") + map;
    let spring = "spring.application.name=web\nurl=http://bank\nfeign.readTimeout=5\n";
    let bench = with_files(&[
        ("app.yaml", &manifests),
        ("Caddyfile", "reverse_proxy web:80\n"),
        ("mkdocs.yml", "site_url: https://example.org\n"),
        ("web/application.properties", spring),
        ("store/application.yml", "url: [http://web\n"),
    ]);
    let ended = hms(&bench, "import . --details");
    for text in [
        "timeouts or replicas: ./Caddyfile\n",
        "no pod gets: extra",
        "may be addresses: NEXT of web\n",
        "`feign.readTimeout` is not modelled",
        "web has an address of no workload",
        "not valid YAML",
    ] {
        assert!(ended.ok().contains(text), "{text}: {}", ended.stdout);
    }
    hms(&bench, "import app.yaml store/application.yml --force").fails(2, &["not valid YAML"]);
}

#[test]
fn users_pass_no_proxy_of_a_mesh_without_a_gateway() {
    let bench = with_files(&[("app.yaml", &shop("shop", 1))]);
    hms(&bench, "import .").ok();
    assert!(read(&bench, "imported.toml").contains("gateways = 0  # assumed"));
}

#[test]
fn only_under_istio_does_the_prefix_of_a_port_rule_out_http() {
    let meshed = shop("shop", 1).replace("name: http", "name: tcp-service");
    for (text, is_tcp) in [(meshed.replace("sidecar.istio.io/", ""), false), (meshed, true)] {
        let bench = with_files(&[("app.yaml", &text)]);
        hms(&bench, "import .").ok();
        assert_eq!(read(&bench, "imported.toml").contains("protocol = \"tcp\""), is_tcp);
    }
}

#[test]
fn the_proxies_of_two_services_are_one_environment() {
    let manifests = shop("shop", 1) + &app("admin", "shop", 1, "localhost");
    let site = "server {\n  location / {\n    proxy_pass http://store;\n  }\n}\n";
    let files = [("app.yaml", &*manifests), ("web/nginx.conf", site), ("admin/nginx.conf", site)];
    assert_eq!(model(&with_files(&files), "import ."), "admin 1, store 1, web 2");
}

#[test]
fn a_route_without_workloads_or_settings_gives_its_service() {
    let route = "apiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: a}\n\
        spec: {hosts: [store], http: [{route: [{destination: {host: store}}]}]}\n";
    assert_eq!(model(&with_files(&[("a.yaml", route)]), "import a.yaml"), "store 1");
}

#[test]
fn a_sidecar_in_the_folder_of_its_service_gives_the_calls_of_that_service() {
    let listener = |name| {
        let route = json!({"match": {"prefix": "/"}, "route": {"cluster": name}});
        let routes = json!({"virtual_hosts": [{"domains": ["*"], "routes": [route]}]});
        json!({"filter_chains": [{"filters": [{
            "name": "envoy.filters.network.http_connection_manager",
            "typed_config": {"route_config": routes},
        }]}]})
    };
    let names = ["web", "store"];
    let clusters = names.map(|name| json!({"name": name}));
    let file =
        json!({"static_resources": {"listeners": names.map(listener), "clusters": clusters}});
    for (name, loads) in [("web/envoy.json", 1), ("envoy.json", 2)] {
        let bench = with_files(&[(name, &file.to_string())]);
        assert_eq!(hms(&bench, "import . --details").ok().contains("every listener"), loads == 2);
        assert_eq!(read(&bench, "imported.toml").matches("[[load]]").count(), loads);
    }
}

#[test]
fn in_one_folder_a_later_route_replaces_an_earlier_one() {
    let route = "apiVersion: networking.istio.io/v1\nkind: VirtualService\nmetadata: {name: a}\n\
        spec: {hosts: [store], http: [{timeout: 3s, route: [{destination: {host: store}}]}]}\n";
    let later = route.replace("3s", "7s");
    let bench = with_files(&[("a.yaml", &shop("shop", 3)), ("b.yaml", route), ("c.yaml", &later)]);
    assert!(hms(&bench, "import . --json").json()["ignored"].to_string().contains("is replaced"));
    assert!(read(&bench, "imported.stack.toml").contains("7s"));
}

#[test]
fn the_offers_name_unread_files_outside_their_paths() {
    let bench = with_files(&[
        ("dev/a.yaml", &shop("shop", 1)),
        ("prod/a.yaml", &shop("shop", 3)),
        ("_archived/a.yaml", &shop("shop", 5)),
        ("web/app.ini", "timeout = 3\n"),
    ]);
    assert_eq!(offers(&bench, "1 unread file: ./web/app.ini").len(), 2);
}

#[test]
fn tiers_that_run_one_image_are_one_environment() {
    let list = "resources: [a.yaml]\n";
    let bench = with_files(&[
        ("web/a.yaml", &app("web", "shop", 2, "store").replace("example/web", "example/store")),
        ("web/kustomization.yaml", list),
        ("store/a.yaml", &app("store", "shop", 3, "localhost")),
        ("store/kustomization.yaml", list),
    ]);
    assert_eq!(model(&bench, "import ."), "store 3, web 2");
}

#[test]
fn manifests_are_offered_before_a_proxy_with_as_many_services() {
    let bench = with_files(&[
        ("dev/haproxy.cfg", "backend a\n server s a:1\n"),
        ("qa/a.yaml", &app("web", "shop", 2, "localhost")),
    ]);
    assert_eq!(offers(&bench, "several"), ["web 2", "a 1"]);
}

#[test]
fn two_modules_of_one_spring_application_are_not_merged() {
    let bench = with_files(&[
        ("a/web/src/main/resources/application.properties", "server.tomcat.threads.max=5\n"),
        ("b/web/src/main/resources/application.properties", "server.tomcat.threads.max=9\n"),
        ("b/k8s.yaml", &shop("shop", 3)),
    ]);
    hms(&bench, "import .").fails(2, &["hms import b --out"]);
}

#[test]
fn utf_16_with_its_mark_is_read_in_every_packing_and_other_encodings_are_named() {
    use std::io::Write;

    let text = app("cart", "shop", 2, "localhost");
    let wide = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
    let marked = wide(&format!("\u{feff}{text}"));
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&marked).unwrap();
    let zip = |content: &[u8]| {
        let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
        archive.start_file("k8s/cart.yaml", zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(content).unwrap();
        archive.finish().unwrap().into_inner()
    };

    let bench = Bench::new();
    let import = |name: &str, bytes: &[u8]| {
        std::fs::write(bench.path(name), bytes).unwrap();
        hms(&bench, &format!("import {name} --force --json"))
    };
    for (name, bytes) in
        [("a.gz", gzip.finish().unwrap()), ("a.zip", zip(&marked)), ("a.yaml", marked)]
    {
        assert_eq!(import(name, &bytes).json()["services"][0], "cart", "{name}");
    }
    let mut piped = bench.command(&["import", "-", "--force"]);
    piped.stdin(std::fs::File::open(bench.path("a.yaml")).unwrap());
    super::Ended::from(piped.output().unwrap()).ok();

    import("b.zip", &zip(&wide(&text)))
        .fails(2, &["b.zip/k8s/cart.yaml:1", "save the file as UTF-8"]);
    import("b.yaml", &[b"#\n# K\xf6ln\n", text.as_bytes()].concat())
        .fails(2, &["b.yaml:2", "UTF-8"]);
}

#[test]
fn the_patch_of_a_file_with_a_byte_order_mark_applies_and_keeps_the_mark() {
    let bench = searched_haproxy();
    // The patch comes right after the first line.
    let (rest, backend) = HAPROXY.split_once("# Three of them.\n").unwrap();
    // Defaults hold only for what follows them.
    let defaults = rest.split("\n\n").next().unwrap().trim_start_matches("defaults\n");
    let marked = format!("\u{feff}{backend}{defaults}\n\n{rest}");
    bench.write("haproxy.cfg", &marked);
    hms(&bench, "export evolved --to haproxy --patch haproxy.cfg --out my.diff").ok();
    git(&bench.path(""), &["apply", "my.diff"]);

    let patched = read(&bench, "haproxy.cfg");
    assert!(patched != marked && patched.starts_with('\u{feff}'), "{patched}");
    assert!(read(&bench, "my.diff").contains('\u{feff}'), "the first line is in the diff");
}
