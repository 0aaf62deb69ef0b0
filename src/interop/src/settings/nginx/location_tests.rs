//! Which location an operation takes, and the locations that an export adds.

use crate::settings::harness::*;
use crate::settings::{Call, Export, System};
use crate::source::Source;

const PASS: &str = "proxy_pass http://api;";

/// Locations beside `/`, in which `RETRY` passes with retries and `PASS` without. Then a path that
/// is retried, and one that is not.
const CHOICES: [(&str, [&str; 2]); 8] = [
    ("location /a/ { RETRY } location /a/b/ { PASS }", ["/a/{id}", "/a/b/c"]),
    ("location =/a { RETRY } location ~ ^/a { PASS }", ["/a", "/ab"]),
    ("location /a/b { PASS } location ~ ^/(a|b)/ { RETRY }", ["/a/b", "/c/a/"]),
    (r"location ^~ /a/ { PASS } location ~* \.(js|CSS)$ { RETRY }", ["/b/c.css", "/a/c.css"]),
    ("location ~ /b { PASS } location ~ /a { RETRY }", ["/c/a", "/a/b"]),
    ("location ~ /a { PASS } location /a { PASS location ~ b$ { RETRY } }", ["/a/b", "/b"]),
    ("location /a { RETRY location /a/b { PASS } }", ["/a/b", "/b"]),
    ("location ~ ^/a/[^/]+(/b)?$ { RETRY }", ["/a/{id}/b", "/a/{id}/c"]),
];

fn site(in_root: &str, locations: &str) -> [Source; 1] {
    let retry = "PASS proxy_next_upstream http_500;";
    let locations = locations.replace("RETRY", retry).replace("PASS", PASS);
    let text = format!(
        "upstream api {{\n  server unix:api.sock max_fails=0;\n  server unix:api.sock max_fails=0;\n}}\n\
         server {{\n  listen unix:site.sock;\n  location / {{\n    {in_root}\n  }}\n  {locations}\n}}\n"
    );
    [source("nginx.conf", &text)]
}

fn shop() -> Vec<Call> {
    let names = ["GET /cart", "GET /books/", "GET /books/{id}", "POST /cart", "PUT /name"];
    let vote = Call { is_write: true, ..request("GET /books/{id}/vote") };
    names.map(request).into_iter().chain([vote]).collect()
}

fn export_retries_of_reads(files: &[Source], calls: &[Call]) -> Export {
    let reads = calls.iter().filter(|call| !call.is_write);
    let wanted: Vec<_> =
        reads.flat_map(|read| changes(&read.scope(), &[("retry.errors", ON)])).collect();
    export(System::Nginx, files, calls, &wanted)
}

#[test]
fn an_operation_has_the_settings_of_the_location_that_takes_its_path() {
    for (locations, paths) in CHOICES {
        let calls = paths.map(|path| request(&format!("GET {path}")));
        let found = import_for(&site(PASS, locations), &calls);
        assert_eq!(switches(&found.settings, &calls, "retry.errors"), [true, false], "{locations}");
        assert_eq!(found.coverage.undecided, [], "{locations}");
    }
}

#[test]
fn a_traced_path_is_the_one_that_proxy_pass_has_made() {
    let locations = "location /a/ { proxy_pass http://api/old/; }
        location /shop/ { proxy_pass http://api/v2/; proxy_next_upstream http_500; }";
    let calls = ["GET /v2/cart", "GET /old/shop/"].map(request);
    let found = import_for(&site("return 404;", locations), &calls);
    assert_eq!(switches(&found.settings, &calls, "retry.errors"), [true, false]);
}

#[test]
fn a_location_is_undecided_only_if_it_may_take_a_traced_path() {
    for (locations, count) in [
        (r"location ~ ^/books/\d+$ { RETRY }", 1),
        (r"location ~ ^/films/\d+$ { RETRY }", 0),
        ("location /v1/ { rewrite ^/v1(.*) $1 break; RETRY }", 1),
        ("location /v1/ { rewrite ^/v1(.*) $1 break; RETRY } location ~ ^/v { deny all; }", 0),
    ] {
        let found = import_for(&site(PASS, locations), &shop());
        assert_eq!(found.coverage.undecided.len(), count, "{locations}");
    }
}

#[test]
fn reads_get_locations_of_their_own_only_beside_a_write_that_nginx_would_repeat() {
    let calls = shop();
    let one_line = site("return 404;", "location ~ ^/ { PASS }");
    for files in [&site(PASS, "")[..], &one_line, &[]] {
        let export = export_retries_of_reads(files, &calls);
        assert_eq!(export.unsupported, []);
        let found = import_for(&patched(files, &export), &calls);
        // The POST shares a location with a read, and nginx spares it for its method.
        let retried = [true, true, true, true, false, false];
        assert_eq!(switches(&found.settings, &calls, "retry.errors"), retried);
    }

    let export = export_retries_of_reads(&site(PASS, ""), &calls[..4]);
    assert_eq!(export.files[0].after.matches("location").count(), 1);
}

#[test]
fn a_location_that_no_simulated_request_takes_inherits_no_retries() {
    let calls = ["GET /cart", "PUT /pay"].map(request);
    let whole = crate::settings::Scope::calls_to("api");
    for (scope, inner, is_exported) in [
        (&calls[0].scope(), "", true),
        (&whole, "", false),
        (&whole, "proxy_next_upstream error;", true),
    ] {
        let files = site(&format!("{PASS}\nlocation /pay {{ {PASS} {inner} }}"), "");
        let export =
            export(System::Nginx, &files, &calls[..1], &changes(scope, &[("retry.errors", ON)]));
        assert_eq!(export.unsupported.is_empty(), is_exported, "{export:?}");
        let found = import_for(&patched(&files, &export), &calls);
        assert_eq!(switches(&found.settings, &calls, "retry.errors"), [is_exported, false]);
    }
}

#[test]
fn a_location_with_an_unread_file_inherits_no_retries() {
    let files = site(&format!("{PASS} location /pay {{ include pay.conf; }}"), "");
    let export = export_retries_of_reads(&files, &[request("GET /cart")]);
    assert!(export.files[0].after.contains("location = /cart"), "{export:?}");
}

#[test]
fn a_second_export_edits_the_locations_of_the_first() {
    let calls = ["GET /cart", "PUT /name"].map(request);
    let first = round_trip(System::Nginx, &site(PASS, ""), &calls, &[("retry.errors", ON)]);
    let second = round_trip(System::Nginx, &first, &calls, &[("retry.timeouts", OFF)]);
    assert_eq!(second[0].text, first[0].text.replace("error timeout", "error"));
}

#[test]
fn no_location_is_added_that_would_repeat_a_write_or_handle_a_request_differently() {
    // A HEAD has no split by method to fall back on.
    for (in_root, locations, read, reason) in [
        (PASS, "", "HEAD /a/name", "same path"),
        (PASS, "", "HEAD /b; return 200", "no plain `path`"),
        (PASS, "", "HEAD /b;}", "no plain `path`"),
        (PASS, r"location ~ /\. { deny all; }", "HEAD /b/{id}", "another location"),
        ("if ($http_bot) { return 403; } proxy_pass http://api;", "", "HEAD /b", "not inherited"),
        ("proxy_pass http://api/a/;", "", "GET /a/b", "changes the path"),
        ("if ($http_bot) { expires 1h; } proxy_pass http://api;", "", "GET /a/name", "`if`"),
        ("rewrite ^/v1(/.*) $1 break; proxy_pass http://api;", "", "GET /a/name", "`rewrite`"),
        ("set $args a=1; proxy_pass http://api;", "", "GET /a/name", "`set $args`"),
        ("auth_request /auth; proxy_pass http://api;", "", "GET /a/name", "would run twice"),
        ("limit_except GET { deny all; } proxy_pass http://api;", "", "GET /b", "`limit_except`"),
        ("return 404;", "location /a { location /a/ { PASS } }", "GET /a/name", "in a server"),
    ] {
        let calls = [request(read), request("PUT /a/name")];
        let calls =
            calls.map(|call| Call { is_write: call.wire.method.as_deref() == Some("PUT"), ..call });
        let export = export_retries_of_reads(&site(in_root, locations), &calls);
        assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
        assert!(export.unsupported[0].reason.contains(reason), "{export:?}");
    }
}

#[test]
fn a_get_is_split_from_a_write_on_its_path_and_from_a_get_that_writes() {
    let vote = Call { is_write: true, ..request("GET /vote") };
    let calls = [request("GET /a/{id}"), request("PUT /a/{id}"), request("GET /b"), vote];
    for (calls, locations) in [(&calls[..3], 2), (&calls[..], 4)] {
        let files = site(PASS, "");
        let export = export_retries_of_reads(&files, calls);
        assert_eq!(export.unsupported, []);
        assert_eq!(export.files[0].after.matches("location").count(), locations, "{export:?}");

        let found = import_for(&patched(&files, &export), calls);
        let reads = Vec::from_iter(calls.iter().map(|call| !call.is_write));
        assert_eq!(switches(&found.settings, calls, "retry.errors"), reads);
        assert_eq!(found.coverage.undecided, []);
    }
}

#[test]
fn a_split_by_an_error_page_gives_each_method_the_settings_of_its_location() {
    let calls = ["GET /a/{id}", "PUT /a/{id}", "POST /a"].map(request);
    for (condition, retried) in [
        ("($request_method !~ ^(GET|HEAD)$)", [true, false, false]),
        ("( $request_method = \"PUT\" )", [true, false, true]),
        ("($request_method ~* ^p)", [true, false, false]),
    ] {
        let root = format!(
            "error_page 418 = @write; if {condition} {{ return 418; }} {PASS} \
             proxy_next_upstream http_500;"
        );
        let found = import_for(&site(&root, "location @write { PASS }"), &calls);
        assert_eq!(switches(&found.settings, &calls, "retry.errors"), retried, "{condition}");
        assert_eq!(found.coverage.undecided, [], "{condition}");
    }
}

#[test]
fn nothing_is_written_where_an_unread_file_may_apply() {
    let calls = ["GET /files/{name}", "PUT /name"].map(request);
    let include = "include snippets/rules.conf;";
    for (in_root, in_server) in [(PASS, include), (&format!("{PASS} {include}"), "")] {
        let [site] = site(in_root, in_server);
        let with = |name, text| [site.clone(), source(name, text)];
        for files in [with("other.conf", "deny 10.0.0.1;"), with("snippets/rules.conf", "<rules/>")]
        {
            for calls in [&calls[..], &calls[..1]] {
                let export = export_retries_of_reads(&files, calls);
                assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
                assert!(
                    export.unsupported[0].reason.contains("`snippets/rules.conf` was not read")
                );
            }
        }

        let rules = with("snippets/rules.conf", "location ~ /\\.\n{ deny all; }");
        // A location for the path would come before that rule. A split does not.
        let after = patched(&rules, &export_retries_of_reads(&rules, &calls));
        let is_split = after[0].text.contains("location @hms_reads_1");
        assert_eq!(is_split, in_server == include, "{}", after[0].text);
        assert!(!after[0].text.contains("/files"), "{}", after[0].text);
        let headers = with("snippets/rules.conf", "proxy_set_header Host $host;");
        assert_eq!(export_retries_of_reads(&headers, &calls).unsupported, []);
    }
}

#[test]
fn a_file_does_not_stand_in_for_one_of_its_name_in_another_folder() {
    let [site] = site(PASS, "include a/rules.conf; include b/rules.conf;");
    let files = [site, source("etc/a/rules.conf", "deny 10.0.0.1;")];
    let export = export_retries_of_reads(&files, &[request("GET /")]);
    assert!(export.unsupported[0].reason.contains("`b/rules.conf` was not read"), "{export:?}");
}

#[test]
fn no_location_is_added_that_would_lose_a_capture_or_an_unknown_directive() {
    // The GET that writes rules out a split of the whole location.
    let vote = Call { is_write: true, ..request("GET /name") };
    let calls = [request("GET /files/{name}"), request("PUT /name"), vote];
    for (locations, reason) in [
        ("location ~ ^/(files|name)(/[^/]+)? { proxy_set_header Name $2; PASS }", "capture"),
        ("proxy_set_header Name ${1}; location ~ ^/(files|name) { PASS }", "capture"),
        ("location ~ ^/ { js_content main.check; PASS }", "`js_content`"),
        ("location ~ ^/ { unheard_of on; PASS }", "`unheard_of`"),
    ] {
        let export = export_retries_of_reads(&site("return 404;", locations), &calls);
        assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
        assert!(export.unsupported[0].reason.contains(reason), "{export:?}");
    }
}

#[test]
fn a_patch_goes_where_a_request_is_handed_on_and_not_to_the_websockets() {
    let cable = "location /c { proxy_set_header Upgrade $http_upgrade; PASS }";
    for (in_root, app) in [
        ("try_files $uri @app;", "location @app { PASS }"),
        ("error_page 418 = @app; return 418;", "location @app { PASS }"),
        ("try_files $uri /index.php$is_args$args;", r"location ~ \.php$ { fastcgi_pass api; }"),
    ] {
        let files = site(in_root, &format!("{cable}\n{app}"));
        let export = export_retries_of_reads(&files, &[request("GET /posts/{id}")]);
        let lines = export.files[0].after.lines().filter(|line| line.contains("http_500"));
        assert!(lines.map(|line| line.starts_with(&app[..12])).eq([true]));
        assert_eq!(export.unsupported, []);
    }
}

#[test]
fn a_change_goes_into_all_locations_that_a_path_may_take_or_into_none() {
    for (locations, patched) in [
        ("location /api/2/ { PASS }", 2),
        ("location /api/2/ { PASS proxy_read_timeout 5s; }", 0),
        (r"location ~ ^/(a)\1 { PASS proxy_read_timeout 5s; }", 0),
        ("location /v1/ { rewrite ^/v1(.*) $1 break; PASS proxy_read_timeout 5s; }", 0),
        ("location /v1/ { rewrite ^/v1(.*) /old$1 break; PASS proxy_read_timeout 5s; }", 1),
        ("location /api/2/ { include other.conf; }", 0),
        ("location /api/2/ { proxy_pass http://$pool; }", 0),
        ("location /api/2/ { PASS include retries.conf; }", 0),
    ] {
        let [site] = site(PASS, locations);
        let files = [site, source("retries.conf", "proxy_next_upstream error timeout;")];
        let export = export_retries_of_reads(&files, &[request("GET /api/{id}/search")]);
        let count: usize =
            export.files.iter().map(|file| file.after.matches("http_500").count()).sum();
        assert_eq!(count, patched, "{locations}");
        assert_eq!(export.applied.is_empty(), patched == 0, "{locations}");
        assert_eq!(export.unsupported.is_empty(), patched > 0, "{locations}");
    }
}

#[test]
fn a_location_never_stands_in_for_a_path_that_it_does_not_take() {
    let calls = ["GET /a/b", "GET /internal"].map(request);
    let files = site("return 404;", "location /a/ { PASS proxy_read_timeout 5s; }");
    let found = import_for(&files, &calls);
    assert_values(&found.settings, &calls[1].scope(), &[("timeout", millis(60_000))]);

    let wanted = changes(&crate::settings::Scope::calls_to("api"), &[("retry.errors", ON)]);
    let export = export(System::Nginx, &files, &calls, &wanted);
    assert_eq!(switches(&export.applied, &calls, "retry.errors"), [true, false]);
    assert!(export.unsupported[0].reason.contains("passes `/internal`"), "{export:?}");
}

#[test]
fn a_location_that_two_servers_include_is_edited_once_and_only_as_both_allow() {
    let servers = "server { include app.conf; }\nserver { include app.conf; RULE }";
    let calls = ["GET /files/{name}", "PUT /name"].map(request);
    for (rule, is_split) in [("", false), (r"location ~ /\. { deny all; }", true)] {
        let [site] = site("return 404;", "");
        let text = site.text + &servers.replace("RULE", rule);
        let files =
            [source("nginx.conf", &text), source("app.conf", &format!("location / {{ {PASS} }}"))];
        let after = patched(&files, &export_retries_of_reads(&files, &calls));
        assert_eq!(after[1].text.matches("http_500").count(), 1);
        assert_eq!(after[1].text.contains("/files"), !is_split, "{}", after[1].text);
    }
}

#[test]
fn a_file_outside_the_folder_of_an_include_allows_no_patch() {
    let [site] = site(PASS, "include snippets/security.conf;");
    for name in ["conf.d/security.conf", "security.conf"] {
        let files = [site.clone(), source(name, "server_tokens off;")];
        let export = export_retries_of_reads(&files, &[request("GET /files/{name}")]);
        assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
        assert!(export.unsupported[0].reason.contains("in a folder `snippets`"), "{export:?}");
    }
}

#[test]
fn a_file_of_an_included_folder_is_not_the_one_beside_the_main_file() {
    let [site] = site(PASS, "include security.conf;");
    let main = source("main.conf", "http { include conf.d/*.conf; }");
    let files = [main, site, source("conf.d/security.conf", "server_tokens off;")];
    let export = export_retries_of_reads(&files, &[request("GET /files/{name}")]);
    assert!(export.unsupported[0].reason.contains("`security.conf` was not read"), "{export:?}");
}

#[test]
fn a_location_for_websockets_counts_if_it_takes_the_path() {
    for locations in [
        "location /a/ { proxy_pass http://api/; UPGRADE }",
        "location /a/ { rewrite ^/a(.*) $1 break; PASS UPGRADE }",
        "} server { location / { try_files $uri @app; } location @app { PASS UPGRADE }",
    ] {
        let locations = locations.replace("UPGRADE", "proxy_set_header Upgrade $http_upgrade;");
        let export = export_retries_of_reads(&site(PASS, &locations), &[request("GET /posts")]);
        assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
        assert!(export.unsupported[0].reason.contains("`Upgrade`"), "{export:?}");
    }
}

#[test]
fn a_pass_under_a_condition_inherits_no_retries() {
    let calls = [request("GET /posts")];
    let whole = crate::settings::Scope::calls_to("api");
    for condition in ["limit_except GET", "if ($arg_write)"] {
        let files = site(&format!("{PASS} {condition} {{ proxy_pass http://writer; }}"), "");
        for scope in [&whole, &calls[0].scope()] {
            let wanted = changes(scope, &[("retry.errors", ON)]);
            let export = export(System::Nginx, &files, &calls, &wanted);
            assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
            assert!(
                export.unsupported[0].reason.contains(&format!("`{}", &condition[..2])),
                "{export:?}"
            );
        }
    }
}

#[test]
fn nothing_is_written_if_another_server_may_reach_the_upstream_unseen() {
    for (location, is_patched) in [
        ("/ { proxy_pass http://$pool; }", false),
        ("/ { proxy_pass $backend; }", false),
        ("/ { proxy_pass http://a$rest; }", false),
        ("/v1/ { rewrite ^/v1(.*) $1 break; proxy_pass http://$pool; }", false),
        ("/ { proxy_pass http://other; if ($arg_new) { PASS } }", false),
        ("/charts/ { proxy_pass http://$pool; }", true),
        ("/ { proxy_pass http://other$request_uri; }", true),
    ] {
        let files = site(PASS, &format!("}} server {{ location {location}"));
        let export = export_retries_of_reads(&files, &[request("GET /posts")]);
        assert_eq!(!export.applied.is_empty(), is_patched, "{location}");
        let mut reasons = export.unsupported.iter().map(|left| &left.reason);
        assert_eq!(reasons.any(|reason| reason.contains("cannot tell whether")), !is_patched);
    }
}

#[test]
fn an_unread_file_of_the_http_block_matters_if_it_sets_timeouts_or_retries() {
    let main = source("etc/nginx.conf", "http { include /etc/nginx/conf.d/*.conf; }");
    let files = [main, source("etc/conf.d/site.conf", &site(PASS, "")[0].text)];
    for (text, matters) in [
        ("proxy_next_upstream_tries 1;", true),
        ("fastcgi_read_timeout 1s;", true),
        ("ssl_session_timeout 1d; server { proxy_read_timeout 1s; }", false),
    ] {
        let others_beside = |path: &str| {
            assert!(std::path::Path::new(path).starts_with("etc/conf.d"), "{path}");
            vec![source("etc/conf.d/proxy.conf", text)]
        };
        for files in [&files[..], &files[..1]] {
            assert_eq!(super::check_included_folders(files, &others_beside).is_err(), matters);
        }
    }
}

#[test]
fn an_unread_file_of_another_server_may_reach_the_upstream() {
    let files = site(PASS, "} server { include app.conf;");
    let export = export_retries_of_reads(&files, &[request("GET /posts")]);
    assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
    assert!(export.unsupported[0].reason.contains("`app.conf` was not read"), "{export:?}");
}

#[cfg(unix)]
mod real {
    use std::fs;
    use std::io::{Read as _, Write as _};
    use std::os::unix::net::UnixStream;
    use std::process::{Child, Command};
    use std::time::Duration;

    use super::super::tests::MAIN;
    use super::*;

    /// An upstream that fails every request, and logs its header `Tenant`.
    const UPSTREAM: &str = "log_format seen $http_tenant;
        server { listen unix:api.sock; access_log seen.log seen; return 500; }";

    struct Nginx {
        process: Child,
        folder: tempfile::TempDir,
    }

    impl Nginx {
        fn start(site: &Source) -> Nginx {
            let folder = tempfile::tempdir().unwrap();
            fs::write(folder.path().join("nginx.conf"), format!("{}{UPSTREAM}", site.text))
                .unwrap();
            fs::write(
                folder.path().join("main.conf"),
                format!("daemon off; master_process off; {MAIN}"),
            )
            .unwrap();
            let arguments = ["-e", "stderr", "-p", ".", "-c", "main.conf"];
            let process =
                Command::new("nginx").args(arguments).current_dir(&folder).spawn().unwrap();
            let mut nginx = Nginx { process, folder };
            while !nginx.folder.path().join("nginx.pid").exists() {
                assert!(nginx.process.try_wait().unwrap().is_none(), "{}", site.text);
                std::thread::sleep(Duration::from_millis(10));
            }
            nginx
        }

        /// Sends a request, and returns a line for each time that the upstream got it.
        fn attempts(&self, request: &str) -> Vec<String> {
            let log = self.folder.path().join("seen.log");
            fs::write(&log, "").unwrap();
            let mut stream = UnixStream::connect(self.folder.path().join("site.sock")).unwrap();
            write!(stream, "{} HTTP/1.0\r\n\r\n", request.replace("{id}", "7")).unwrap();
            stream.read_to_end(&mut Vec::new()).unwrap();
            fs::read_to_string(log).unwrap().lines().map(str::to_owned).collect()
        }
    }

    impl Drop for Nginx {
        fn drop(&mut self) {
            let _ = self.process.kill();
            let _ = self.process.wait();
        }
    }

    #[test]
    #[ignore = "needs nginx"]
    fn nginx_chooses_the_locations_that_the_import_does() {
        for (locations, paths) in CHOICES {
            let nginx = Nginx::start(&site(PASS, locations)[0]);
            let attempts = paths.map(|path| nginx.attempts(&format!("GET {path}")).len());
            assert_eq!(attempts, [2, 1], "{locations}");
        }
    }

    #[test]
    #[ignore = "needs nginx"]
    fn nginx_loads_exported_locations_and_repeats_the_reads_but_no_write() {
        let files = site(&format!("proxy_set_header Tenant blue; {PASS}"), "");
        let nginx = Nginx::start(&patched(&files, &export_retries_of_reads(&files, &shop()))[0]);
        for call in shop() {
            let expected = vec!["blue"; if call.is_write { 1 } else { 2 }];
            assert_eq!(nginx.attempts(call.operation.as_ref().unwrap()), expected, "{call:?}");
        }
        for untraced in ["GET /books", "GET /cart/empty"] {
            assert_eq!(nginx.attempts(untraced), ["blue"], "{untraced}");
        }
    }
}
