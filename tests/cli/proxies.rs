//! A proxy acts by route, and only on the calls that pass it.

use std::fmt::Write as _;

use serde_json::Value;

use super::Bench;
use super::export::{HAPROXY, hms, read};
use super::review::{MANIFESTS, imported};

const NGINX: &str = "\
upstream blog {
    server 127.0.0.1:81 max_fails=0;
    server 127.0.0.1:82 max_fails=0;
}
server {
    location / {
        proxy_pass http://blog;
    }
}
";

/// A blog with 5 requests a second, of which every tenth is a GET that writes.
fn behind(proxy: &str) -> Bench {
    let mut spans =
        "trace_id,span_id,parent_id,service,name,start_ms,duration_ms,kind,db.system\n".to_owned();
    for trace in 1..=150_u64 {
        let (path, query) =
            if trace % 10 == 0 { ("/like", "INSERT") } else { ("/posts/all", "SELECT") };
        let start = 1_700_000_000_000 + 200 * trace;
        writeln!(spans, "{trace},1,,blog,GET {path},{start},30,server,").unwrap();
        writeln!(spans, "{trace},2,1,blog,{query},{},2,client,mysql", start + 5).unwrap();
    }
    let bench = Bench::new();
    std::fs::create_dir(bench.path("proxy")).unwrap();
    bench.write("spans.csv", &spans);
    bench.write("proxy/site.conf", proxy);
    hms(&bench, "import spans.csv proxy --out my.toml").ok();
    bench
}

#[track_caller]
fn review(bench: &Bench, proxy: &str, verdict: &str) -> Value {
    bench.write("proxy/site.conf", proxy);
    let ended = hms(bench, "review my.toml --with proxy --json --set episodes={fail_fast=1}");
    let review: Value = ended.stdout.parse().unwrap();
    assert_eq!(review["verdict"], verdict, "{}", review["markdown"]);
    ended.fails(if verdict == "harm" { 7 } else { 0 }, &[]);
    review
}

fn with_retries_in(pattern: &str) -> String {
    let lines = "proxy_pass http://blog;\nproxy_next_upstream error timeout http_500 http_503;";
    NGINX.replace("server {", &format!("server {{\nlocation {pattern} {{\n{lines}\n}}"))
}

#[test]
fn new_retries_are_judged_if_they_restate_the_redispatch_of_the_defaults() {
    let bench = Bench::new();
    let original = HAPROXY.replace("mode http", "mode http\n    option redispatch");
    bench.write("lb.cfg", &original);
    hms(&bench, "import lb.cfg --out my.toml").ok();

    bench.write("lb.cfg", &format!("{original}    retries 5\n    option redispatch 1\n"));
    let found = hms(&bench, "review my.toml --with lb.cfg --json --set episodes={down=1}").json();
    assert!(!found["not_judged"].to_string().contains("does not reflect"), "{found:#}");
}

#[test]
fn a_proxy_does_not_retry_the_calls_to_a_database_that_is_not_behind_it() {
    let blog = "listen blog\n  bind :80\n  mode http\n  server a 127.0.0.1:81\n";
    let error_rate = |proxy: &str| {
        let outage = "fault=[{at='9s',for='2s',kind='outage',target={service='mysql'}}]";
        let run =
            hms(&behind(proxy), &format!("run my.toml --json --set episodes= --set {outage}"));
        run.json()["objectives"]["client_loss"]["value"].as_f64().unwrap()
    };
    // The outage takes a thirtieth of the run, and HAProxy retries for three seconds.
    assert!(error_rate(blog) > 0.01);
    assert_eq!(
        error_rate(&format!("{blog}listen mysql\n  bind :3306\n  server a 127.0.0.1:3307\n")),
        0.0
    );
}

#[test]
fn retries_are_offered_only_for_a_read_that_its_path_or_method_tells_from_every_write() {
    let bench = behind(NGINX);
    assert!(hms(&bench, "evolve my.toml --dry-run").ok().contains("retry.errors"));
    let model = read(&bench, "my.toml");
    for (write, is_offered) in [("PUT /posts/all", true), ("GET /posts/{id}", false)] {
        bench.write("my.toml", &model.replace("GET /like", write));
        let genes = hms(&bench, "evolve my.toml --dry-run");
        assert_eq!(genes.ok().contains("retry.errors"), is_offered, "{write}");
    }
}

#[test]
fn a_search_for_nginx_retries_the_reads_beside_a_get_that_writes() {
    let bench = behind(NGINX);
    let model = read(&bench, "my.toml");
    let (system, _) = model.split_once("[episodes]").unwrap();
    bench.write("my.toml", &format!("{system}[episodes]\nfail_fast = 1\n"));
    hms(&bench, "evolve my.toml --genes retry.errors --trials 40 --no-stress --out out").ok();
    let exported = hms(&bench, "export out --to nginx --patch proxy");
    assert!(exported.ok().contains("+        location = /posts/all {"), "{}", exported.stdout);
    assert_eq!(exported.stdout.matches("http_500").count(), 1);
}

#[test]
fn a_review_finds_the_gain_of_a_second_location() {
    let found = review(&behind(NGINX), &with_retries_in("/posts/"), "no_harm_found");
    assert_eq!(found["findings"][0]["kind"], "better");
}

#[test]
fn harm_stands_although_an_unread_line_could_prevent_it() {
    let bench = behind(&with_retries_in("/posts/"));
    let found = review(&bench, &with_retries_in(r"~ ^/posts/(?!new)"), "harm");
    assert_eq!(found["findings"][0]["kind"], "new");
    assert_eq!(found["not_judged"][0]["place"]["line"], 6);
    review(&bench, &NGINX.replace("server {", "server {\ngzip on;"), "harm");
}

#[test]
fn neither_an_old_rewrite_nor_the_backup_of_another_upstream_excuses_harm() {
    let old = "location /old/ {\nrewrite ^/old(.*) $1 break;\nproxy_pass http://blog;\n}";
    let original = NGINX.replace("server {", &format!("server {{\n{old}"))
        + "upstream mail {\nserver 127.0.0.1:25;\n}\n";
    let changed = original
        .replace("location / {", "location / {\nproxy_read_timeout 5ms;")
        .replace(":25;", ":25;\nserver 127.0.0.1:26 backup;");
    review(&behind(&original), &changed, "harm");
}

#[test]
fn a_broken_file_is_named_with_its_line() {
    let bench = behind(NGINX);
    bench.write("proxy/static.conf", "server {\n  listen 81;\n  root /www\n}\n");
    let found = review(&bench, NGINX, "not_judged");
    assert_eq!(found["not_judged"][0]["place"]["line"], 3, "{found}");

    bench.write("proxy/site.conf", &NGINX.replace("blog;", "blog"));
    hms(&bench, "review my.toml --with proxy").fails(2, &["site.conf:7", "no `;`", "fix:"]);
}

#[test]
fn new_retries_in_an_envoy_filter_are_named_but_excuse_no_harm() {
    let filter = "---\napiVersion: networking.istio.io/v1alpha3\nkind: EnvoyFilter\n\
        metadata: {name: retries}\n\
        spec: {configPatches: [{patch: {value: {route: {retry_policy: {retry_on: 5xx}}}}}]}\n";
    let bench = imported(&MANIFESTS.replace("connect-failure", "5xx"));
    bench.write("k8s.yaml", &format!("{MANIFESTS}{filter}"));
    let ended = hms(&bench, "review my.toml --with k8s.yaml --set episodes={fail_fast=1}");
    ended.fails(7, &[]);
    assert!(ended.stdout.contains("could reverse the verdict"), "{}", ended.stdout);
}

#[test]
fn abortonclose_counts_only_if_the_frontend_has_it_too() {
    let option = "  option abortonclose\n";
    for (in_defaults, in_backend, expected) in [(option, "", true), ("", option, false)] {
        let bench = behind(&format!(
            "defaults\n  mode http\n{in_defaults}frontend web\n  bind :80\n  default_backend blog\n\
             backend blog\n{in_backend}  server a 127.0.0.1:81 maxconn 9\n"
        ));
        let stack = read(&bench, "my.stack.toml");
        assert!(stack.contains(&format!("connections.abort_on_close = {expected}")), "{stack}");
    }
}
