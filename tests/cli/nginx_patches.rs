//! On a real nginx, a patch of a drawn configuration changes no response, and removes the errors
//! that it claims.
//!
//! The claims are the applied settings, on which an export measures its verdict.

use std::fs;
use std::io::{Read as _, Write as _};
use std::ops::Range;
use std::os::unix::net::UnixStream;
use std::process::{Child, Command};
use std::time::Duration;

use hms_interop::settings::{self, Call, KnownOperation, Request, Scope, Setting, System, Value};
use hms_interop::source::Source;
use hms_machine::protocol::Wire;
use hms_machine::{Draw, Purpose, Seed, Streams};
use rayon::prelude::*;
use tempfile::TempDir;

/// Two servers respond with what they have got. The second fails requests with the header `Fault`,
/// and both those with `Outage`.
const MAIN: &str = r#"daemon off; master_process off; pid nginx.pid; events {}
http {
    access_log off;
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp;
    uwsgi_temp_path temp; scgi_temp_path temp;
    map "" $got {
        default "$request_uri $http_name $request_method $http_host $http_cookie $server_protocol";
    }
    server {
        listen unix:a.sock;
        add_header Got $got;
        if ($http_outage) { return 500; }
        return 200 "app $got";
    }
    server {
        listen unix:b.sock;
        add_header Got $got;
        if ($http_outage) { return 500; }
        if ($http_fault) { return 500; }
        return 200 "app $got";
    }
    server { listen unix:other.sock; return 200 "other $request_uri $http_name"; }
    server { listen unix:c.sock; return 200 writer; }
    server { listen unix:d.sock; if ($http_fault) { return 500; } return 200 writer; }
    include site.conf;
}"#;

const UPSTREAMS: &str = "\
upstream app { server unix:a.sock max_fails=0; server unix:b.sock max_fails=0; }
upstream other { server unix:other.sock; }
upstream writer { server unix:c.sock max_fails=0; server unix:d.sock max_fails=0; }
map $host $pool { default app; }";

/// The locations of a second server, which gets the requests for the host `second`.
const SECOND_SERVERS: [&str; 3] = [
    "location / { proxy_pass http://$pool; }",
    "location / { try_files $uri @app; }
    location @app { proxy_set_header Upgrade $http_upgrade; proxy_pass http://app; }",
    "location / { proxy_pass http://app; }",
];

/// The operations of the application. A request belongs to the first that takes it.
const OPERATIONS: [&str; 7] = [
    "GET /books",
    "GET /books/new",
    "GET /books/{id}",
    "GET /files/{name}",
    "GET /api/{version}/search",
    "GET /api/2/items/{id}",
    "PUT /profile",
];

/// Writes that share their paths with reads, as in a REST API.
const REST_WRITES: [&str; 3] = ["PUT /books/{id}", "DELETE /files/{name}", "PUT /books"];
const METHODS: [&str; 7] = ["GET", "PUT", "DELETE", "HEAD", "POST", "PATCH", "OPTIONS"];

/// The paths of the requests. Each is also sent after one of [`MOUNTS`].
const PATHS: &str = "/ /books /books/ /books/new /books/7 /Books/7 /books/secret /files/a.txt \
    /files/.env /files/dump.sql /files/secret /files/a/b /api/1/search /api/2/search \
    /api/2/items/7 /api/2/items/.git /admin /profile /books?bot=1 /books/7?bot=1";
const MOUNTS: [&str; 5] = ["/v1", "/old", "/shop", "/latest", "/cable"];

/// The locations for all other paths. `BODY` passes to the application.
const ROOTS: [&str; 8] = [
    "location / { BODY }",
    "location / { BODY location /files/secret { deny all; } }",
    "location / { BODY location /api/ { BODY location ~ search$ { BODY } } }",
    "location ^~ / { BODY }",
    "location / { try_files $uri @app; } location @app { BODY }",
    "location / { error_page 418 = @app; return 418; } location @app { BODY }",
    r"location ~ ^/(\w+)(/[^/]+)? { proxy_set_header Name $2; BODY }",
    r"location ~ ^/(?<first>\w+) { proxy_set_header Name $first; BODY }",
];

/// What else a server may have.
const RULES: [&str; 18] = [
    r"location ~ /\. { deny all; }",
    r"location ~* \.SQL$ { deny all; }",
    r"location ~ ^/(?!api)\w+/secret { return 403; }",
    "location /admin { deny all; }",
    "location = /books/secret { return 403; }",
    "location /api/2/ { BODY }",
    "location /books/ { BODY }",
    "location ^~ /files/ { BODY }",
    "location = /books/new { BODY }",
    r"location ~ ^/api/\d+/ { BODY }",
    r"location ~* ^/BOOKS/[0-9]+$ { BODY }",
    r"location ~ ^/(b)o\g1?oks$ { BODY }",
    "location /api/1/ { proxy_pass http://other; }",
    "location /v1/ { rewrite ^/v1(/.*) $1 break; BODY }",
    "location /old/ { rewrite ^/old(/.*) $1 last; }",
    "location /shop/ { proxy_pass http://app/; }",
    "location /cable { proxy_set_header Upgrade $http_upgrade; proxy_pass http://app; }",
    "rewrite ^/latest(/.*) $1;",
];

/// What a location that passes to the application may have.
const DIRECTIVES: [&str; 8] = [
    "proxy_read_timeout 5s;",
    "proxy_next_upstream error;",
    "proxy_set_header Name fixed;",
    "set $name set; proxy_set_header Name $name;",
    "limit_except GET { deny all; }",
    "if ($arg_bot) { return 403; }",
    "rewrite ^/files/secret /admin last;",
    r"location ~ \.env$ { return 404; }",
];

/// Servers that a split by method must leave as they are. `PASS` passes to the application, and `PAGE`
/// is a location for error pages.
const SPLIT_SERVERS: [&str; 25] = [
    "root /dev/null; rewrite ^/latest(/.*) $1; location / { proxy_set_header Name $uri; PASS }",
    "error_page 500 403 /page; PAGE location / { proxy_intercept_errors on; PASS }",
    "PAGE location / { error_page 500 /page; proxy_intercept_errors on; PASS }",
    "error_page 500 @page; location @page { return 500 named; } proxy_intercept_errors on; \
     location / { PASS }",
    "error_page 418 /page; PAGE location / { if ($arg_bot) { return 418; } PASS }",
    "error_page 403 /books/7; location /admin { deny all; } location / { PASS }",
    "add_header Outer 1; location / { PASS }",
    "add_header Outer 1; location / { add_header Inner $uri always; PASS }",
    "proxy_set_header Name outer; location / { proxy_set_header Cookie $args; PASS }",
    "location / { proxy_hide_header Got; expires epoch; proxy_http_version 1.1; PASS }",
    "location / { if ($request_method = OPTIONS) { add_header Allow GET; return 204; } PASS }",
    r#"set $name a; location / { set $name "${name}b"; proxy_set_header Name $name; PASS }"#,
    "location / { sub_filter app\\ /admin hidden; sub_filter_types *; PASS }",
    r"location ~ /\. { deny all; } location / { PASS }",
    r"location / { PASS location ~ \.sql$ { deny all; } location /admin { deny all; } }",
    "auth_basic all; auth_basic_user_file none; location /books { auth_basic off; PASS }",
    "location / { satisfy any; allow unix:; deny all; auth_basic a; auth_basic_user_file b; PASS }",
    "location / { try_files $uri @app; } location @app { proxy_set_header Name $uri; PASS }",
    r"location ~ ^/(\w+)(/[^/]+)? { proxy_set_header Name $2; PASS }",
    "location = /books { PASS } location ^~ /books/ { add_header Inner 1; PASS }",
    "location / { include headers.conf; PASS }",
    "rewrite ^/latest(/.*) $1; location / { rewrite ^/old(/.*) $1 last; PASS }",
    "location / { proxy_pass http://app$request_uri; proxy_next_upstream error; }",
    "location @hms_reads_1 { return 403; } root /; location / { PASS }",
    "location /\n{\n\tPASS # The application.\n\tproxy_set_header Name\n\t\t'a;b';\n} # Its end.",
];

/// The files of a server.
#[derive(Debug, Default)]
struct Site {
    given: Vec<Source>,
    /// Those that nginx reads, and HMS does not get.
    withheld: Vec<Source>,
}

impl Site {
    /// A trap is a shape for which a patch mostly has to be refused.
    fn draw(draw: &mut Draw, has_trap: bool) -> Site {
        let mut site = Site::default();
        let mut rules: Vec<&str> = RULES.into_iter().filter(|_| draw.below(5) == 0).collect();
        rules.push(draw.pick(&ROOTS).unwrap());
        draw.shuffle(&mut rules);

        let mut server = String::new();
        for rule in rules {
            let mut pieces = rule.split("BODY");
            let mut text = pieces.next().unwrap().to_owned();
            for piece in pieces {
                text += &site.body(draw, !rule.contains('@') && !rule.contains("= /"));
                text += piece;
            }
            server += &site.maybe_included(draw, text);
        }
        match has_trap.then(|| draw.below(6)) {
            None => {}
            Some(0) => {
                server += "include snippets/security.conf;\n";
                let file = |name: &str, text: &str| Source { name: name.into(), text: text.into() };
                site.withheld.push(file("snippets/security.conf", "location ~ /[.] { deny all; }"));
                site.given.push(file("conf.d/security.conf", "server_tokens off;"));
            }
            Some(1) => {
                server += "location /v1/api/ { proxy_set_header Upgrade $http_upgrade; \
                    proxy_pass http://app/api/; }\n";
            }
            Some(2) => {
                let split = "//app;\nlimit_except GET { proxy_pass http://writer; }\n";
                let mut parts = site.given.iter().chain(&site.withheld);
                if !server.contains("limit_") && !parts.any(|part| part.text.contains("limit_")) {
                    server = server.replace("//app;\n", split);
                }
            }
            Some(_) => {
                server += "}\nserver {\nlisten unix:site.sock; server_name second;\n";
                server += draw.pick(&SECOND_SERVERS).unwrap();
            }
        }
        let text = format!("{UPSTREAMS}\nserver {{\nlisten unix:site.sock;\n{server}}}\n");
        site.given.push(Source { name: "site.conf".to_owned(), text });
        site
    }

    fn of(server: &str) -> Site {
        let server = (server.replace("PASS", "proxy_pass http://app;"))
            .replace("PAGE", "location = /page { internal; return 200 page; }");
        let text = format!("{UPSTREAMS}\nserver {{\nlisten unix:site.sock;\n{server}\n}}\n");
        let headers = "proxy_set_header Name $request_method;".to_owned();
        let files = [("site.conf", text), ("headers.conf", headers)];
        let given = files.map(|(name, text)| Source { name: name.to_owned(), text }).into();
        Site { given, withheld: Vec::new() }
    }

    fn body(&mut self, draw: &mut Draw, can_nest: bool) -> String {
        let mut body = "\nproxy_pass http://app;\n".to_owned();
        for directive in DIRECTIVES {
            if draw.below(12) == 0 && (can_nest || !directive.starts_with("location")) {
                body += &self.maybe_included(draw, directive.to_owned());
            }
        }
        body
    }

    /// A line with the text, or with an `include` of a new file that has it.
    fn maybe_included(&mut self, draw: &mut Draw, text: String) -> String {
        let name = format!("part{}.conf", self.given.len() + self.withheld.len());
        let line = format!("include {name};\n");
        match draw.below(20) {
            0 => self.withheld.push(Source { name, text }),
            1..5 => self.given.push(Source { name, text }),
            _ => return text + "\n",
        }
        line
    }
}

struct Nginx {
    process: Child,
    folder: TempDir,
}

impl Nginx {
    /// `None` if nginx rejects the files.
    fn start(site: &Site) -> Option<Nginx> {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("main.conf"), MAIN).unwrap();
        for file in site.given.iter().chain(&site.withheld) {
            let path = folder.path().join(&file.name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, &file.text).unwrap();
        }

        let arguments =
            ["-e", "errors.log", "-g", "error_log errors.log;", "-p", ".", "-c", "main.conf"];
        let process = Command::new("nginx").args(arguments).current_dir(&folder).spawn().unwrap();
        let mut nginx = Nginx { process, folder };
        while !nginx.folder.path().join("nginx.pid").exists() {
            if nginx.process.try_wait().unwrap().is_some() {
                return None;
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Some(nginx)
    }

    /// The status, the body, and the headers apart from the date.
    fn send(&self, request: &str, header: &str) -> String {
        let mut stream = UnixStream::connect(self.folder.path().join("site.sock")).unwrap();
        stream.write_all(format!("{request} HTTP/1.0\r\n{header}\r\n").as_bytes()).unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap();
        let headers = Vec::from_iter(head.lines().filter(|line| !line.starts_with("Date:")));
        format!("{status} {body} {headers:?}")
    }

    /// Whether users see the failing server. Round robin sends one of two requests to it.
    fn shows_fault(&self, request: &str) -> bool {
        (0..2).any(|_| self.send(request, "Fault: 1\r\n").starts_with("500"))
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn requests(draw: &mut Draw) -> Vec<String> {
    let mut requests = Vec::new();
    for path in PATHS.split(' ') {
        for mount in ["", draw.pick(&MOUNTS).unwrap()] {
            requests.extend(METHODS.map(|method| format!("{method} {mount}{path}")));
        }
        requests.push(format!("GET http://second{path}"));
    }
    requests
}

/// The call that the application's trace would show for a request with this response.
fn traced(request: &str, response: &str, operations: &[&str]) -> Option<Call> {
    let path = response.strip_prefix("200 app ")?.split([' ', '?']).next()?;
    let (method, _) = request.split_once(' ')?;
    let takes = |template: &&str| {
        let fits = |(wanted, segment): (&str, &str)| {
            wanted == segment || (wanted.starts_with('{') && !segment.is_empty())
        };
        template.split('/').count() == path.split('/').count()
            && template.split('/').zip(path.split('/')).all(fits)
    };
    let mut templates = operations.iter().filter_map(|name| name.strip_prefix(method));
    let template = templates.find_map(|template| Some(template.trim()).filter(takes))?;

    Some(Call {
        from: "users".to_owned(),
        to: "app".to_owned(),
        operation: Some(format!("{method} {template}")),
        wire: Wire {
            method: Some(method.to_owned()),
            path: Some(template.to_owned()),
            ..Wire::default()
        },
        is_write: method != "GET",
        ..Call::default()
    })
}

/// Exports retries of errors, as a search recommends them: for all calls, or for each read.
fn export_retries(files: &[Source], calls: &[Call]) -> settings::Export {
    let known = calls.iter().map(|call| KnownOperation {
        service: call.to.clone(),
        name: call.operation.clone().unwrap(),
        wire: call.wire.clone(),
    });
    let baseline = settings::read_for(files, known.collect()).unwrap().settings;

    let mut scopes = vec![Scope::calls_to("app")];
    if calls.iter().any(|call| call.is_write) {
        scopes = calls.iter().filter(|call| !call.is_write).map(Call::scope).collect();
    }
    let retry = |scope| Setting {
        scope,
        key: "retry.errors".to_owned(),
        value: Value::Switch(true),
        place: None,
    };
    let changes: Vec<Setting> = scopes.into_iter().map(retry).collect();
    let request =
        Request { changes: &changes, baseline: &baseline, calls, files, ..Request::default() };
    settings::export(System::Nginx, &request).unwrap()
}

/// What has become of a configuration.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Patch {
    None,
    ByPath,
    Split,
}

/// The results for the configuration of a seed, without and with writes on the paths of reads.
fn check_drawn(seed: u64, has_trap: bool) -> [Result<Patch, String>; 2] {
    [&[][..], &REST_WRITES].map(|writes| {
        let draw = &mut Streams::new(Seed(seed)).draw(Purpose::named("test/nginx-sites"), 0, 0);
        let site = Site::draw(draw, has_trap);
        let requests = requests(draw);
        let operations = &OPERATIONS[..OPERATIONS.len() - usize::from(draw.below(3) == 0)];
        check(site, &requests, &[operations, writes].concat())
            .map_err(|wrong| format!("seed {seed}: {wrong}"))
    })
}

/// The patch that a site gets, or what is wrong with that.
fn check(mut site: Site, requests: &[String], operations: &[&str]) -> Result<Patch, String> {
    let original = Nginx::start(&site).unwrap_or_else(|| panic!("{site:?}"));
    let responses: Vec<String> =
        requests.iter().map(|request| original.send(request, "")).collect();
    let exchanges = || requests.iter().zip(&responses);
    let mut calls = Vec::new();
    for call in exchanges().filter_map(|(request, response)| traced(request, response, operations))
    {
        if !calls.contains(&call) {
            calls.push(call);
        }
    }

    let export = export_retries(&site.given, &calls);
    let is_claimed = |call: &Call| {
        settings::value_in(&export.applied, &call.scope(), "retry.errors")
            == Some(&Value::Switch(true))
    };
    // The command writes nothing that would repeat a write.
    if export.files.is_empty() || calls.iter().any(|call| call.is_write && is_claimed(call)) {
        return Ok(Patch::None);
    }
    for change in &export.files {
        let file = site.given.iter_mut().find(|file| file.name == change.name).unwrap();
        file.text.clone_from(&change.after);
    }

    let wrong = |what: String| format!("{what}\n{site:?}");
    let patched = Nginx::start(&site).ok_or_else(|| wrong("nginx rejects the patch".to_owned()))?;
    for (request, before) in exchanges() {
        let after = patched.send(request, "");
        if after != *before {
            return Err(wrong(format!("{request} got `{before}`, and now gets `{after}`")));
        }

        if before.starts_with("200 writer") && !patched.shows_fault(request) {
            return Err(wrong(format!("{request} is repeated at another upstream")));
        }

        let Some(call) = traced(request, before, operations) else { continue };
        assert!(original.shows_fault(request), "{request}: {site:?}");
        let [before, after] =
            [&original, &patched].map(|nginx| nginx.send(request, "Outage: 1\r\n"));
        if after != before {
            return Err(wrong(format!("{request} failed with `{before}`, and now with `{after}`")));
        }
        match (patched.shows_fault(request), is_claimed(&call)) {
            (true, true) => return Err(wrong(format!("{request} still fails"))),
            (false, _) if call.is_write => return Err(wrong(format!("{request} is repeated"))),
            _ => {}
        }
    }
    let has_split = export.files.iter().any(|file| file.after.contains("try_files /hms-no-file"));
    Ok(match (calls.iter().any(is_claimed), has_split) {
        (false, _) => Patch::None,
        (true, false) => Patch::ByPath,
        (true, true) => Patch::Split,
    })
}

fn assert_patches_hold(seeds: Range<u64>) {
    let seeds: Vec<u64> = seeds.collect();
    let results: Vec<_> = seeds.par_iter().map(|seed| check_drawn(*seed, false)).collect();
    let with_traps: Vec<_> =
        seeds.par_iter().step_by(2).map(|seed| check_drawn(*seed, true)).collect();
    let all = results.iter().chain(&with_traps).flatten();
    let wrong = Vec::from_iter(all.filter_map(|result| result.as_ref().err()).map(String::as_str));
    let patched = results.iter().filter(|[plain, _]| *plain != Ok(Patch::None)).count();
    let split = results.iter().filter(|[_, rest]| *rest == Ok(Patch::Split)).count();
    let counts = format!(
        "of {}, {patched} are patched, and {split} split for shared paths; with {} traps more, {} \
         patches are wrong",
        results.len(),
        with_traps.len(),
        wrong.len()
    );
    println!("{counts}");
    assert!(wrong.is_empty(), "{counts}:\n{}", wrong.join("\n"));
    assert!(2 * patched >= results.len() && 3 * split >= results.len(), "{counts}");
}

#[test]
#[ignore = "needs nginx"]
fn a_patch_of_nginx_that_splits_methods_keeps_error_pages_headers_and_access_rules() {
    let requests = requests(&mut Streams::new(Seed(1)).draw(Purpose::named("test/mounts"), 0, 0));
    let operations = [&OPERATIONS[..], &REST_WRITES].concat();
    for server in SPLIT_SERVERS {
        assert_eq!(check(Site::of(server), &requests, &operations), Ok(Patch::Split), "{server}");
    }
}

#[test]
#[ignore = "needs nginx"]
fn a_patch_of_nginx_changes_no_response_and_removes_the_errors_that_it_claims() {
    assert_patches_hold(0..150);
}

#[test]
#[ignore = "long, and needs nginx"]
fn thousands_of_patches_of_nginx_change_no_response_and_remove_the_errors_that_they_claim() {
    assert_patches_hold(150..3_000);
}
