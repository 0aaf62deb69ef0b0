//! Writes changes into the upstreams and locations that they concern. What a location inherits is
//! never edited, since other locations may use it.
//!
//! A `zone` is added where workers must count together; `non_idempotent` never is.

use hms_machine::protocol::Protocol;
use hms_machine::sort::SharedSort;
use hms_settings::Part::{NginxLocation, NginxServer, NginxUpstream};

use super::routes::{self, MODELLED, Route};
use super::services::{self, CONDITIONS, Policy, Service, has_word};
use super::syntax::Directive;
use super::{parse_all, read, recognize};
use crate::error::BadInput;
use crate::settings::directives::{Edits, indentation, time_text};
use crate::settings::proxy::{Proxy, RESENDS, switch_word};
use crate::settings::targets::Target;
use crate::settings::{Export, Request, System, SystemSettings, Value};
use crate::source::Source;

pub(in crate::settings) fn export(request: &Request<'_>) -> Result<Export, BadInput> {
    let proxy = Proxy {
        system: System::Nginx,
        exempts_operations: false,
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
    for target in targets {
        if let Some(service) = services.get(&target.part.id) {
            let mut editor = Editor { request, service, target, edits: &mut edits, export };
            editor.write_locations();
            editor.write_upstream();
            if !has_one_worker {
                editor.write_zone();
            }
        }
    }
    Ok(edits)
}

fn empty_fragment(targets: &[Target<String>]) -> Source {
    let mut text = String::from("# Put these settings into your upstreams and locations.\n");
    let mut locations = String::new();
    for target in targets {
        let name = &target.part.id;
        let pass = if target.speaks(Protocol::Grpc) { "grpc_pass grpc" } else { "proxy_pass http" };
        text += &format!("\nupstream {name} {{\n");
        text += "    server 127.0.0.1:8080; # Stands for each of your servers.\n}\n";
        locations += &format!("    location /{name}/ {{\n");
        locations += &format!("        {pass}://{name};\n    }}\n");
    }
    Source { name: "nginx.conf".to_owned(), text: format!("{text}\nserver {{\n{locations}}}\n") }
}

struct Editor<'a> {
    request: &'a Request<'a>,
    service: &'a Service<'a>,
    target: &'a mut Target<String>,
    edits: &'a mut Edits,
    export: &'a mut Export,
}

impl Editor<'_> {
    /// Edits the location that the model stands for, and those that are like it.
    fn write_locations(&mut self) {
        let Some((first, policy)) = self.service.routes.first() else {
            for key in ["timeout", "connect_timeout", "retry."] {
                let reason = "no location of the files passes requests to this upstream";
                self.target.reject(key, reason, self.export);
            }
            return;
        };
        self.check_methods(policy);
        let changes_list = CONDITIONS.iter().any(|(key, _)| self.target.wants(key));
        let switches = self.target.take_conditions(self.request, CONDITIONS.map(|(key, _)| key));
        let read_timeout = self.target.take_time("timeout").map(time_text);
        let connect_timeout = self.target.take_time("connect_timeout").map(time_text);
        let tries = self.target.take_count("retry.attempts").map(|count| count.to_string());
        for (route, own_policy) in &self.service.routes {
            let list = changes_list.then(|| self.list(route, own_policy, switches));
            let values = [&read_timeout, &connect_timeout, &list, &tries];
            if own_policy == policy && route.upgrades == first.upgrades {
                for (index, value) in values.into_iter().enumerate() {
                    if let Some(value) = value {
                        self.set_directive(route, index, value);
                    }
                }
            } else if values.iter().any(|value| value.is_some()) {
                let place = route.location.place();
                self.export.remark(format!(
                    "The location at {place} stays as it is: it has settings of its own, or is \
                     for WebSockets."
                ));
            }
        }
        if read_timeout.is_some() && first.upgrades {
            self.export
                .remark("`proxy_read_timeout` also closes WebSockets that are idle so long.");
        }
    }

    /// Whether the user has `non_idempotent`. No export adds it, since it repeats writes.
    fn repeats_every_method(&self, policy: &Policy) -> bool {
        let of_baseline = self.target.switch_of_fragment(self.request, "retry.non_idempotent");
        of_baseline.unwrap_or(policy.non_idempotent)
    }

    /// Rejects conditions that act on no call, and says which methods more retries repeat.
    fn check_methods(&mut self, policy: &Policy) {
        let repeats_all = self.repeats_every_method(policy);
        let only_posts = self.service.is_grpc()
            || self.target.calls.iter().all(|call| call.wire.has_unsafe_method());
        if only_posts && !repeats_all {
            let reason = "every call is a POST, a PATCH or gRPC, which nginx does not repeat once \
                          it is sent: add `non_idempotent` only if all may be executed twice";
            RESENDS.iter().for_each(|key| self.target.reject(key, reason, self.export));
        }
        let wanted = &self.target.wanted;
        let tries_more = match wanted.get("retry.attempts") {
            Some(Value::Integer(tries)) => policy.tries > 0 && *tries > policy.tries,
            _ => false,
        };
        if tries_more || RESENDS.iter().any(|key| wanted.get(*key) == Some(&Value::Switch(true))) {
            self.export.remark(if repeats_all {
                "With your `non_idempotent`, nginx repeats requests of every method that a server \
                 may have carried out."
            } else {
                "nginx repeats requests that a server may have carried out, also PUT and DELETE. \
                 It repeats no POST, PATCH or gRPC call that was sent."
            });
        }
    }

    /// The arguments of `proxy_next_upstream`, with the conditions that stay.
    fn list(
        &self,
        route: &Route<'_>,
        policy: &Policy,
        switches: [Option<bool>; CONDITIONS.len()],
    ) -> String {
        let mut words = services::conditions(route);
        words.retain(|word| word.chars().all(|sign| sign.is_alphanumeric() || sign == '_'));
        // `error` stands for refusals and resets, and stays if one of them needs it.
        let mut conditions = Vec::from_iter(CONDITIONS.iter().zip(switches));
        conditions.shared_sort_by_key(|(_, on)| *on);
        for ((_, word), on) in conditions {
            if let Some(on) = on {
                switch_word(&mut words, word, on);
            }
        }
        switch_word(&mut words, "non_idempotent", self.repeats_every_method(policy));
        if words.is_empty() { "off".to_owned() } else { words.join(" ") }
    }

    /// Sets the directive of [`MODELLED`] at `index` in a location.
    fn set_directive(&mut self, route: &Route<'_>, index: usize, value: &str) {
        let name = format!("{}_{}", route.module, NginxLocation.field(MODELLED[index]).name());
        let is_in_file = |directive: &Directive<'_>| {
            route.location.children().iter().any(|child| std::ptr::eq(child, directive))
        };
        match route.settings[index] {
            Some(stated) if is_in_file(stated) => {
                let range = stated.words[1].span.start..stated.span().end;
                self.edits.replace(stated.source, range, value.to_owned());
            }
            // nginx rejects a second directive of this name in the location.
            Some(stated) if route.is_local[index] => {
                let reason = format!(
                    "`{name}` comes from {}, which other locations may include too: move it into \
                     the location",
                    stated.place()
                );
                let conditions = CONDITIONS.map(|(key, _)| key);
                let keys: [&[&str]; 4] =
                    [&["timeout"], &["connect_timeout"], &conditions, &["retry.attempts"]];
                for key in keys[index] {
                    self.target.reject(key, &reason, self.export);
                }
            }
            _ => {
                let anchor = if is_in_file(route.pass) { route.pass } else { route.location };
                self.add_after(anchor, &format!("{name} {value};"));
            }
        }
    }

    fn write_upstream(&mut self) {
        let service = self.service;
        let Some(upstream) = service.upstream else {
            for key in ["balancing.", "passive_check.", "connections."] {
                let reason = "it needs an `upstream` block, and the location names an address";
                self.target.reject(key, reason, self.export);
            }
            return;
        };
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
            (Some(new), None) => self.add_after(upstream.block, &format!("{new};")),
        }
        self.write_servers();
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
        self.add_after(upstream.block, "zone hms_upstreams 4m;");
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

    /// Adds a directive after the `;` or `{` of another one: in a line of its own if that ends its
    /// line.
    fn add_after(&mut self, anchor: &Directive<'_>, text: &str) {
        let source = anchor.source;
        let rest = source.text[anchor.end..].trim_start_matches([' ', '\t', '\r']);
        if rest.starts_with(['\n', '#']) {
            let model = anchor.children().first().unwrap_or(anchor);
            let line = format!("{}{text}", indentation(source, model.span().start));
            self.edits.add_line_below(source, anchor.end, &line);
        } else {
            self.edits.insert(source, anchor.end, format!(" {text}"));
        }
    }
}
