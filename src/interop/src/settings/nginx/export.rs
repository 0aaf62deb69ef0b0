//! Writes changes into the upstreams and locations that they concern. What a location inherits is
//! never edited, since other locations may use it.
//!
//! A `zone` is added where workers must count together; `non_idempotent` never is.

use hms_machine::protocol::Protocol;
use hms_settings::Part::{NginxServer, NginxUpstream};

use super::export_locations::{Locations, is_of_location};
use super::services::{self, Service, has_word};
use super::syntax::Directive;
use super::{includes, routes};
use super::{parse_all, read, recognize};
use crate::error::BadInput;
use crate::settings::directives::{Edits, indentation};
use crate::settings::proxy::{Proxy, UNEQUAL_LIMITS};
use crate::settings::targets::Target;
use crate::settings::{Export, Request, System, SystemSettings, Value};
use crate::source::Source;

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let proxy = Proxy {
        system: System::Nginx,
        is_of_route: is_of_location,
        is_of_backend: |key| !is_of_location(key),
        name: "nginx",
        backend_word: "upstream",
        recognize,
        read,
        empty_fragment,
        edit,
    };
    proxy.export(request)
}

fn edit(
    request: &Request<'_>,
    sources: &[&Source],
    targets: &mut [Target<String>],
    export: &mut Export,
) -> Result<Edits, BadInput> {
    let files = parse_all(sources)?;
    let routes = routes::resolve(&files, &mut SystemSettings::default())?;
    let services = services::group(&routes, &mut SystemSettings::default())?;
    let has_one_worker = routes::has_one_worker(&files);
    let mut edits = Edits::default();
    let named = &mut 0;
    for targets in targets.chunk_by_mut(|target, other| target.part.id == other.part.id) {
        if let Some(service) = services.get(&targets[0].part.id) {
            if let Some(line) = service.only_address() {
                targets
                    .iter_mut()
                    .for_each(|target| reject_for_one_peer(request, line, target, export));
            }
            Locations { request, all: &routes, service, edits: &mut edits, export, named }
                .write(targets);
            let target = &mut targets[0];
            let mut editor = Editor { request, service, target, edits: &mut edits, export };
            editor.write_upstream();
            if !has_one_worker {
                editor.write_zone();
            }
        }
    }
    Ok(edits)
}

/// Gives up what needs several servers, since the address in this line is the only one.
fn reject_for_one_peer(
    request: &Request<'_>,
    line: &Directive<'_>,
    target: &mut Target<String>,
    export: &mut Export,
) {
    let reason = format!(
        "nginx has only the address at {}, so it neither retries, ejects nor tells replicas apart: \
         list each replica as a `server` of an `upstream`",
        line.place()
    );
    let mut services = request.services.iter();
    let has_replicas =
        services.any(|service| service.name == target.calls[0].to && service.replicas > 1);
    for key in ["retry.", "passive_check.", "balancing."]
        .into_iter()
        .chain(has_replicas.then_some("connections."))
    {
        target.reject(key, &reason, export);
    }
}

fn empty_fragment(targets: &[Target<String>]) -> Source {
    let mut text = String::from("# Put these settings into your upstreams and locations.\n");
    for targets in targets.chunk_by(|target, other| target.part.id == other.part.id) {
        let target = &targets[0];
        let name = &target.part.id;
        let pass = if target.speaks(Protocol::Grpc) { "grpc_pass grpc" } else { "proxy_pass http" };
        text += &format!("\nupstream {name} {{\n");
        text += "    server 127.0.0.1:8080; # These stand for your servers.\n";
        text += "    server 127.0.0.1:8081;\n}\n";
        text += &format!("\nserver {{\n    location / {{\n        {pass}://{name};\n    }}\n}}\n");
    }
    Source { name: "nginx.conf".to_owned(), text }
}

struct Editor<'a> {
    request: &'a Request<'a>,
    service: &'a Service<'a>,
    target: &'a mut Target<String>,
    edits: &'a mut Edits,
    export: &'a mut Export,
}

impl Editor<'_> {
    fn write_upstream(&mut self) {
        let service = self.service;
        let Some(upstream) = service.upstream else {
            return self
                .reject_all("it needs an `upstream` block, and the location names an address");
        };
        if let Some(include) = upstream.unread {
            return self.reject_all(&includes::missing(include));
        }
        if service.method().is_some_and(|method| matches!(method.word(0), "ip_hash" | "hash")) {
            let reason = "the upstream hashes, and this would remove its session affinity";
            self.target.reject("balancing.choice", reason, self.export);
        }
        let wants_random = matches!(
            self.target.wanted.get("balancing.choice"),
            Some(Value::Choice(name)) if name == "random" || name == "power_of_two"
        );
        if wants_random && service.directives("server").any(|server| has_word(server, "backup")) {
            let reason = "nginx cannot combine `random` with backup servers";
            self.target.reject("balancing.choice", reason, self.export);
        }
        // Round robin has no directive.
        match (self.target.take_choice(NginxUpstream.field("balancing.choice")), service.method()) {
            (None, _) | (Some(""), None) => {}
            (Some(""), Some(old)) => self.edits.remove(old.source, old.span().start..old.end),
            (Some(new), Some(old)) => self.edits.replace(old.source, old.span(), new.to_owned()),
            // At the top, since it must come before `keepalive`.
            (Some(new), None) => add_after(self.edits, upstream.block, &format!("{new};")),
        }
        self.write_servers();
    }

    fn reject_all(&mut self, reason: &str) {
        for key in ["balancing.", "passive_check.", "connections."] {
            self.target.reject(key, reason, self.export);
        }
    }

    /// Lets the worker processes count failures and connections together, as simulated.
    fn write_zone(&mut self) {
        let Some(upstream) = self.service.upstream else { return };
        let needs_counts = self.target.wanted.iter().any(|(key, value)| match value {
            Value::Choice(name) => name == "least_outstanding" || name == "power_of_two",
            Value::Switch(false) => false,
            Value::Switch(true) | Value::Integer(_) | Value::Real(_) | Value::Duration(_) => {
                key.starts_with("passive_check.") || key.starts_with("connections.")
            }
        });
        if !needs_counts || self.service.directives("zone").next().is_some() {
            return;
        }
        let is_limited = (self.target.switch_of_fragment(self.request, "connections.enabled"))
            .unwrap_or(self.service.limits_connections());
        if is_limited && !self.target.wants("connections.per_replica") {
            return self.export.remark(format!(
                "With several worker processes, `{}` acts as simulated only with a `zone`. None \
                 is added, since your `max_conns` would then limit all workers together.",
                self.target.part.id
            ));
        }
        // Upstreams can share a zone. It needs at least eight pages, which can have 64 kB each.
        add_after(self.edits, upstream.block, "zone hms_upstreams 4m;");
        self.export.remark(
            "`zone` lets the worker processes of nginx count failures and connections together, \
             as simulated.",
        );
    }

    fn write_servers(&mut self) {
        let enabled = self.target.take_switch("passive_check.enabled");
        let scope = &self.target.part.in_scenario;
        let was_enabled = self.request.before(scope, "passive_check.enabled");
        let earlier = match self.request.before(scope, "passive_check.max_fails") {
            Some(Value::Integer(count)) => *count,
            _ => 1,
        };
        let switched_on = enabled == Some(true) && was_enabled != Some(&Value::Switch(true));
        let max_fails = self.target.take_count("passive_check.max_fails");
        if enabled == Some(false) {
            self.set_parameter("passive_check.max_fails", "0");
        } else if let Some(count) = max_fails.or(switched_on.then_some(earlier)) {
            self.set_parameter("passive_check.max_fails", &count.to_string());
        }
        if let Some(time) = self.target.take_time("passive_check.fail_timeout") {
            let seconds = time.as_secs_f64().round().max(1.0);
            self.set_parameter("passive_check.fail_timeout", &format!("{seconds}s"));
        }
        if self.target.take_switch("connections.enabled") == Some(false) {
            self.set_parameter("connections.per_replica", "0");
        } else if self.service.has_unequal_limits() {
            self.target.reject("connections.per_replica", UNEQUAL_LIMITS, self.export);
        } else if let Some(limit) = self.target.take_count("connections.per_replica") {
            self.set_parameter("connections.per_replica", &limit.to_string());
            self.export.remark(
                "Each nginx counts `max_conns` by itself. If you run more of them than the \
                 scenario has, divide it among them.",
            );
        }
    }

    fn set_parameter(&mut self, key: &str, value: &str) {
        let name = NginxServer.field(key).name();
        let start = format!("{name}=");
        let text = format!("{name}={value}");
        for server in self.service.directives("server") {
            match server.words.iter().skip(2).rfind(|word| word.text.starts_with(&start)) {
                Some(old) => self.edits.replace(server.source, old.span.clone(), text.clone()),
                None => self.edits.insert(server.source, server.span().end, format!(" {text}")),
            }
        }
    }
}

/// Adds a directive after the `;` or `{` of another one: in a line of its own if that ends its
/// line.
pub(super) fn add_after(edits: &mut Edits, anchor: &Directive<'_>, text: &str) {
    let source = anchor.source;
    let rest = source.text[anchor.end..].trim_start_matches([' ', '\t', '\r']);
    if rest.starts_with(['\n', '#']) {
        let model = anchor.children().first().unwrap_or(anchor);
        let line = format!("{}{text}", indentation(source, model.span().start));
        edits.add_line_below(source, anchor.end, &line);
    } else {
        edits.insert(source, anchor.end, format!(" {text}"));
    }
}
