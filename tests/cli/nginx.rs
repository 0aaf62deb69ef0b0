//! An export or a review of nginx acts only on what the files show.

use std::fmt::Write as _;

use serde_json::Value;

use super::Bench;
use super::export::{hms, read};

const UPSTREAM: &str =
    "upstream app {\nserver 127.0.0.1:81 max_fails=0;\nserver 127.0.0.1:82 max_fails=0;\n}\n";
const PASS: &str = "proxy_pass http://app;";

fn site(server: &str) -> String {
    format!("{UPSTREAM}server {{\n{}\n}}\n", server.replace("PASS", PASS))
}

/// A folder with `site.conf`, and the traces of three pods that serve these requests.
fn traced(site: &str, requests: &[&str]) -> Bench {
    let mut spans =
        "trace_id,span_id,parent_id,service,name,start_ms,duration_ms,kind,k8s.pod.name\n"
            .to_owned();
    for (trace, request) in (1..=150_u64).zip(requests.iter().cycle()) {
        let start = 1_700_000_000_000 + 200 * trace;
        writeln!(spans, "{trace},1,,app,{request},{start},30,server,app-{}", trace % 3).unwrap();
    }
    let bench = Bench::new();
    bench.write("spans.csv", &spans);
    bench.write("site.conf", site);
    bench
}

/// Imports the traces with these files, and finds that retries of errors help.
fn search(bench: &Bench, files: &str) {
    hms(bench, &format!("import spans.csv {files} --out my.toml --force")).ok();
    let model = read(bench, "my.toml");
    let (system, _) = model.split_once("[episodes]").unwrap();
    bench.write("my.toml", &format!("{system}[episodes]\nfail_fast = 1\n"));
    hms(bench, "evolve my.toml --genes retry.errors --trials 40 --no-stress --out out").ok();
}

fn review(bench: &Bench, changed: &str) -> Value {
    bench.write("site.conf", changed);
    let line = "review my.toml --with site.conf --json --set episodes={fail_fast=1}";
    hms(bench, line).stdout.parse().unwrap()
}

#[test]
fn an_export_names_the_included_file_that_it_needs() {
    let site = site("include /etc/nginx/rules/*.conf;\nlocation / {\nPASS\n}");
    let bench = traced(&site, &["GET /files/{name}", "PUT /profile"]);
    let import = hms(&bench, "import spans.csv site.conf --out my.toml");
    assert!(import.ok().contains("`/etc/nginx/rules/*.conf` was not read"), "{}", import.stdout);

    std::fs::create_dir(bench.path("rules")).unwrap();
    bench.write("rules/headers.conf", "proxy_set_header Host $host;\n");
    search(&bench, "site.conf rules");
    let export = |files| hms(&bench, &format!("export out --to nginx --patch {files}"));
    assert!(export("site.conf rules").ok().contains("+location ~ ^/files/[^/]+$ {"));
    export("site.conf").fails(2, &["rules/*.conf` was not read", "site.conf:6"]);

    bench.write("rules/hidden.conf", "location ~ /\\. { deny all; }\n");
    let split = export("site.conf rules");
    assert!(split.ok().contains("+location @hms_reads_1 {") && !split.stdout.contains("^/files"));
    export("site.conf rules/headers.conf").fails(2, &["hidden.conf", "site.conf:6", "fix:"]);
}

#[test]
fn a_read_that_shares_its_path_is_retried_and_a_review_reads_the_split() {
    let site = site("location / {\nPASS\n}");
    let bench = traced(&site, &["GET /items/{id}", "GET /items/{id}", "PUT /items/{id}"]);
    search(&bench, "site.conf");
    let export = hms(&bench, "export out --to nginx --patch site.conf");
    assert!(export.ok().contains("+try_files /hms-no-file @hms_reads_1;"), "{}", export.stdout);

    let retry = "proxy_next_upstream error timeout http_500 http_503;";
    for (root, named, verdict) in [
        ("if ($request_method != GET) {}\ntry_files /hms-no-file @other;", retry, "no_harm_found"),
        (
            &*format!(
                "error_page 418 = @other;\nif ($request_method != GET) {{\nreturn 418;\n}}\n{retry}"
            ),
            "",
            "no_harm_found",
        ),
        ("if ($request_method = GET) {}\ntry_files /hms-no-file @other;", retry, "not_judged"),
    ] {
        let split = format!("{root}\n{PASS}\n}}\nlocation @other {{\n{PASS}\n{named}");
        let found = review(&bench, &site.replace(PASS, &split));
        assert_eq!(found["verdict"], verdict, "{root}: {found:#}");
        let names_write =
            found["not_judged"].to_string().contains("(PUT /items/{id}) gain a retry");
        assert_eq!(names_write, verdict == "not_judged", "{root}: {found:#}");
    }
}

#[test]
fn advice_and_export_name_the_reads_that_no_split_can_reach() {
    let site = site("location / {\nauth_request /auth;\nPASS\n}");
    let bench = traced(&site, &["GET /items/{id}", "PUT /items/{id}", "GET /about"]);
    search(&bench, "site.conf");
    let sentence = "3 % of the requests to app only read, but are left without the new retries: \
                    GET /items/{id}";
    assert!(read(&bench, "out/report.md").contains(sentence));
    let export = hms(&bench, "export out --to nginx --patch site.conf");
    assert!(export.ok().contains("+location = /about {") && export.stderr.contains(sentence));
}

#[test]
fn a_review_judges_the_location_to_which_try_files_leads() {
    let site = site(
        "location / {\ntry_files $uri @app;\n}\nlocation @app {\nPASS\n}\n\
         location /cable {\nPASS\nproxy_set_header Upgrade $http_upgrade;\n}",
    );
    let bench = traced(&site, &["GET /posts", "GET /posts/{id}"]);
    hms(&bench, "import spans.csv site.conf --out my.toml").ok();
    for (location, verdict) in [("@app {", "harm"), ("/cable {", "not_judged")] {
        let changed = site.replace(location, &format!("{location}\nproxy_read_timeout 5ms;"));
        assert_eq!(review(&bench, &changed)["verdict"], verdict, "{location}");
    }
}

#[test]
fn a_patch_goes_to_the_location_of_a_versioned_path() {
    let site = site("location / {\nPASS\n}\nlocation /api/2/ {\nPASS\nproxy_read_timeout 5s;\n}");
    let bench = traced(&site, &["GET /api/2/search", "GET /api/2/issue/{key}"]);
    search(&bench, "site.conf");
    let export = hms(&bench, "export out --to nginx --patch site.conf");
    let added = format!("location /api/2/ {{\n {PASS}\n+proxy_next_upstream");
    assert!(export.ok().contains(&added), "{}", export.stdout);
    assert_eq!(export.stdout.matches("http_500").count(), 1);
}

#[test]
fn retries_change_nothing_where_nginx_has_one_address_for_several_pods() {
    let site = "server {\nlocation / {\nproxy_pass http://app:8080;\n}\n}\n";
    let bench = traced(site, &["GET /posts"]);
    let import = hms(&bench, "import spans.csv site.conf --out my.toml --details");
    assert!(import.ok().contains("the host name of `app` has one address"), "{}", import.stdout);

    let genes = hms(&bench, "evolve my.toml --dry-run");
    assert!(genes.ok().contains("2 settings to tune"), "{}", genes.stdout);

    let changed =
        site.replace(":8080;", ":8080;\nproxy_next_upstream error timeout http_500 http_503;");
    let found = review(&bench, &changed);
    assert!(found["not_judged"].to_string().contains("made no difference"), "{found:#}");
    assert_eq!(found["findings"], serde_json::json!([]));
}

#[test]
fn an_included_file_is_read_even_if_its_content_does_not_show_nginx() {
    let site =
        site("include blocked.conf;\ninclude /etc/nginx/default.d/*.conf;\nlocation / {\nPASS\n}");
    let bench = traced(&format!("include formats.conf;\n{site}"), &["GET /posts"]);
    bench.write("blocked.conf", "# deny 10.0.0.1;\n");
    bench.write("formats.conf", "log_format short '$status';\n");
    std::fs::create_dir(bench.path("default.d")).unwrap();
    bench.write("default.d/empty.conf", "");

    let files = "blocked.conf site.conf formats.conf";
    search(&bench, &format!("{files} default.d"));
    let export = |files: &str| hms(&bench, &format!("export out --to nginx --patch {files}"));
    assert!(export(&format!("{files} default.d")).ok().contains("+proxy_next_upstream"));
    export(files).fails(2, &["in a folder `default.d`", "add an empty one"]);

    bench.write("stranger.conf", "# deny 10.0.0.1;\n");
    export("site.conf stranger.conf").fails(2, &["stranger.conf", "no traces or settings"]);
}

#[test]
fn the_summary_of_an_import_says_that_an_unread_file_stops_the_search() {
    let site = site("include /etc/letsencrypt/options-ssl-nginx.conf;\nlocation / {\nPASS\n}");
    let bench = traced(&site, &["GET /posts"]);
    let import = hms(&bench, "import spans.csv site.conf --out my.toml");
    let note =
        "a search changes nothing there until you import again with it in a folder `letsencrypt`";
    assert!(import.ok().contains(note), "{}", import.stdout);
}
