//! Reads and edits configurations of nginx. Each upstream is a service, and so is each address that
//! a location names directly.
//!
//! The defaults are those of nginx 1.22, as in the built-in stack `nginx`.
//!
//! An operation has the settings of the location that takes its path, or the defaults if none does.
//! Without a path, it has those of the location that takes most.
//! All servers have the limits of the first, and a host name has one address.
//! There is one worker process. Hashing balancers choose at random. Ignored: weights, backup
//! servers, and included files that are not imported. Blocks and includes nest 32 deep at most.

mod calls;
mod export;
mod export_locations;
mod export_rules;
mod expression;
mod includes;
#[cfg(test)]
mod location_tests;
mod locations;
mod nesting;
mod passage;
mod routes;
mod services;
mod shared_lines;
mod splits;
mod syntax;
#[cfg(test)]
mod tests;

use hms_machine::Duration;
use hms_machine::protocol::Protocol;
use hms_machine::sort::SharedSort;
use hms_settings::Part::NginxLocation;

use self::calls::Calls;
pub(super) use self::export::export;
pub use self::includes::{INCLUDED, check_included_folders, included_files};
use self::routes::{File, MODULES, Routes};
pub(super) use self::services::CONDITIONS;
use self::services::{Service, has_word};
use self::syntax::Directive;
use super::directives::{code_lines, declare_backend, host_name};
use super::proxy::{add_system, mean_limit};
use super::recorder::{Operations, Recorder, drop_inert, note, protocol_of};
use super::{DeclaredService, KnownOperation, Scope, System, SystemSettings, WebSockets};
use crate::error::BadInput;
use crate::note::NoteKind;
use crate::source::Source;

/// The directives that mark an included file. One that ends with `_` stands for all that begin so.
const SNIPPET_DIRECTIVES: &str = "access_log add_header allow auth_ client_ deny error_page expires \
    fastcgi_ grpc_ gzip gzip_ include limit_ listen location map more_ proxy_ real_ip_ resolver \
    rewrite root scgi_ server_name server_tokens set_real_ip_from ssl_ try_files uwsgi_";
/// A larger file is not parsed only to see whether it is a snippet.
const SNIPPET_BYTES_MAX: usize = 1 << 20;

/// Whether the file has a block or a directive of nginx, and is no YAML, JSON or script that only
/// quotes one.
pub(super) fn recognize(source: &Source) -> bool {
    has_settings(source) || is_snippet(source)
}

fn has_settings(source: &Source) -> bool {
    let is_tag = |line: &&str| ["{{", "{%", "{#", "<%"].iter().any(|tag| line.starts_with(tag));
    let mut lines = code_lines(&source.text).filter(|line| !is_tag(line)).peekable();
    let begins_with_directive = lines.peek().is_some_and(|line| {
        let name = first_word(line);
        let is_plain = name.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_');
        !name.is_empty() && is_plain && !line[name.len()..].trim_start().starts_with(['=', ':'])
    });
    let is_known = |line: &str| match (first_word(line), first_word(line).split_once('_')) {
        ("http" | "upstream" | "location", _) => line.contains('{'),
        ("server", _) => line.contains(['{', ';']),
        (_, Some((module, name))) => {
            MODULES.contains(&module)
                && (name == "pass" || NginxLocation.fields().any(|field| field.name() == name))
        }
        _ => false,
    };
    begins_with_directive && !super::haproxy::recognize(source) && lines.any(is_known)
}

/// Whether a file has no settings of the model, but is made to be included in a server or a location
/// of nginx, as `proxy_params` is.
pub fn is_snippet(source: &Source) -> bool {
    if source.text.ends_with(INCLUDED) {
        return true;
    }

    let is_known = |directive: &Directive<'_>| {
        let name = directive.word(0);
        let is_like =
            |known: &str| name == known || (known.ends_with('_') && name.starts_with(known));
        match name {
            "if" => directive.word(1).starts_with('(') && directive.word(1).contains('$'),
            "return" => directive.word(1).parse::<u16>().is_ok_and(|status| status >= 200),
            "set" => directive.word(1).starts_with('$'),
            _ => SNIPPET_DIRECTIVES.split(' ').any(is_like),
        }
    };
    let is_plain = |directive: &Directive<'_>| {
        directive.word(0).chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '_')
            && directive.word(1) != "="
            || directive.word(0) == "location"
    };
    source.text.len() <= SNIPPET_BYTES_MAX
        && syntax::parse(source)
            .is_ok_and(|top| top.iter().all(is_plain) && top.iter().any(is_known))
        && !has_settings(source)
        && !super::haproxy::recognize(source)
}

fn first_word(line: &str) -> &str {
    line.split([' ', '\t', '{', ';']).next().unwrap_or("")
}

pub(super) fn read(sources: &[&Source], found: &mut SystemSettings) -> Result<(), BadInput> {
    read_with_hosts(sources, found, &|_| false)
}

/// As [`read`], where some host names are known to have several addresses.
pub(super) fn read_with_hosts(
    sources: &[&Source],
    found: &mut SystemSettings,
    has_several_addresses: &dyn Fn(&str) -> bool,
) -> Result<(), BadInput> {
    let files = parse_all(sources)?;
    let first_note = found.notes.len();
    let routes = routes::resolve(&files, found)?;
    let declared = found.services.len();
    let operations = Operations::new(found);
    let has_one_worker = routes::has_one_worker(&files);
    for (name, service) in services::group(&routes, found)? {
        let has_one_peer = has_one_peer(&name, &service, has_several_addresses, found);
        read_service(&name, &routes, &service, has_one_peer, &operations, found)?;
        if !has_one_worker {
            note_missing_zone(&name, &service, found);
        }
    }
    // A file that is included in several places has given its notes each time.
    let mut notes = found.notes.split_off(first_note);
    notes.shared_sort_by(|note, other| (&note.place, &note.text).cmp(&(&other.place, &other.text)));
    notes.dedup();
    found.notes.extend(notes);
    add_system(found, System::Nginx, declared);
    Ok(())
}

fn parse_all<'a>(sources: &[&'a Source]) -> Result<Vec<File<'a>>, BadInput> {
    sources.iter().map(|source| Ok((source.name.as_str(), syntax::parse(source)?))).collect()
}

/// Whether nginx sees a service as one server. `found` gets a note if it does.
fn has_one_peer(
    name: &str,
    service: &Service<'_>,
    has_several_addresses: &dyn Fn(&str) -> bool,
    found: &mut SystemSettings,
) -> bool {
    let Some(line) = service.only_address() else { return false };
    let address = line.word(1).split_once("://").map_or(line.word(1), |(_, address)| address);
    let host = host_name(address.split('$').next().unwrap_or(address));
    if host.is_some_and(has_several_addresses) {
        return false;
    }

    let effect = "so nginx neither retries nor ejects there";
    if host.is_some() || address.starts_with('$') {
        let text = format!(
            "the host name of `{name}` has one address, {effect}; if it has several, list them in an \
             `upstream`"
        );
        note(found, NoteKind::Assumed, line.place(), text);
    } else {
        note(found, NoteKind::Read, line.place(), format!("`{name}` is one address, {effect}"));
    }
    true
}

fn read_service(
    name: &str,
    all: &Routes<'_>,
    service: &Service<'_>,
    has_one_peer: bool,
    operations: &Operations,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let (spare, active): (Vec<&Directive>, Vec<&Directive>) = (service.directives("server"))
        .partition(|server| has_word(server, "backup") || has_word(server, "down"));
    for server in &spare {
        let text = format!("a server of `{name}` that is a backup or down");
        note(found, NoteKind::Ignored, server.place(), text);
    }
    let mut addresses = Vec::from_iter(active.iter().map(|server| server.word(1)));
    if service.upstream.is_none() {
        // Its name has the host already.
        let urls = service.routes.iter().map(|(route, _)| route.pass.word(1));
        addresses.extend(urls.filter_map(|url| Some(&url[url.rfind(':')?..])));
    }
    let declared = DeclaredService {
        replicas: u32::try_from(active.len()).ok().filter(|count| *count > 0),
        is_entry: !service.routes.is_empty(),
        protocol: service.is_grpc().then_some(Protocol::Grpc),
        ..declare_backend(name, &addresses, &found.operations)
    };
    let known = operations.of(&declared);
    let in_model = known.first().map_or(name, |operation| &operation.service);
    for backup in spare.iter().filter(|server| !has_word(server, "down")) {
        found.coverage.unread_remedies.insert(backup.place(), Some(in_model.to_owned()));
    }
    let protocol = declared.protocol.or(protocol_of(known));
    found
        .services
        .push(DeclaredService { websockets: websockets(all, service, known), ..declared });
    let first_setting = found.settings.len();
    Calls { name, all, service, known, has_one_peer }.record(found);
    shared_lines::record(service, &mut found.coverage);
    // The model counts as the workers do with a zone.
    found.coverage.followed.extend(service.directives("zone").map(Directive::place));
    let mut recorder = Recorder { found, scope: Scope::calls_to(name) };
    if let Some(upstream) = service.upstream {
        let text = format!("nginx's upstream `{name}` with {} servers", active.len());
        note(recorder.found, NoteKind::Read, upstream.block.place(), text);
        record_method(service.method().filter(|_| !has_one_peer), &mut recorder);
        record_servers(name, &active, has_one_peer, &mut recorder)?;
    } else if has_one_peer {
        recorder.switch("passive_check.enabled", false, None);
    }
    drop_inert(found, first_setting, System::Nginx, protocol);
    Ok(())
}

/// WebSockets share their timeout if their location also takes an operation.
fn websockets(
    all: &Routes<'_>,
    service: &Service<'_>,
    known: &[KnownOperation],
) -> Option<WebSockets> {
    // A block inherits its headers only if it sets none.
    let upgrades = |position: usize| {
        let is_header = |directive: &&&Directive<'_>| directive.word(0) == "proxy_set_header";
        let mut blocks = all
            .ancestry(service.routes[position].0.block)
            .map(|block| &all.blocks[block].directives);
        blocks.find(|block| block.iter().any(|directive| is_header(&directive))).is_some_and(
            |block| {
                block
                    .iter()
                    .filter(is_header)
                    .any(|header| header.word(1).eq_ignore_ascii_case("upgrade"))
            },
        )
    };
    (0..service.routes.len()).find(|position| upgrades(*position))?;

    let traced = known.iter().map(|operation| passage::request_line(&operation.wire)).collect();
    let is_shared = |line: &passage::RequestLine<'_>| {
        line.1.is_some()
            && passage::Passage::of(all, service, *line, &traced).positions().any(upgrades)
    };
    Some(if upgrades(0) || traced.iter().any(is_shared) {
        WebSockets::SharedTimeout
    } else {
        WebSockets::OwnTimeout
    })
}

fn note_missing_zone(name: &str, service: &Service<'_>, found: &mut SystemSettings) {
    if let Some(upstream) = service.upstream
        && service.directives("zone").next().is_none()
        && (service.directives("server").count() > 1 || service.limits_connections())
    {
        let text = format!(
            "nginx has one worker process: without a `zone`, each counts the failures and \
             connections of `{name}` by itself"
        );
        note(found, NoteKind::Assumed, upstream.block.place(), text);
    }
}

/// The attempts of `proxy_next_upstream_tries`. 0 sets no limit, and a stack can state nine.
pub(super) fn attempts(tries: u32) -> u32 {
    if tries == 0 { 9 } else { tries }
}

fn record_method(method: Option<&Directive<'_>>, recorder: &mut Recorder<'_>) {
    let Some(method) = method else {
        return recorder.choice("balancing.choice", "round_robin", None);
    };
    let choice = match (method.word(0), method.word(1)) {
        ("least_conn", _) => "least_outstanding",
        ("random", "two") => "power_of_two",
        ("random", _) => "random",
        (name, _) => {
            let text = format!("`{name}` chooses servers at random");
            note(recorder.found, NoteKind::Assumed, method.place(), text);
            "random"
        }
    };
    recorder.choice("balancing.choice", choice, Some(method.place()));
}

fn record_servers(
    name: &str,
    servers: &[&Directive<'_>],
    has_one_peer: bool,
    recorder: &mut Recorder<'_>,
) -> Result<(), BadInput> {
    let Some((first, others)) = servers.split_first() else { return Ok(()) };
    let parameters = services::parameters(first, recorder.found)?;
    let mut limits = vec![(parameters.max_conns.unwrap_or(0), first)];
    for server in others {
        let own = services::parameters(server, recorder.found)?;
        limits.push((own.max_conns.unwrap_or(0), server));
        if own != parameters {
            let text = format!(
                "this server of `{name}` has the checks of the first one, and all their mean limit"
            );
            note(recorder.found, NoteKind::Assumed, server.place(), text);
        }
    }
    let place = |is_stated: bool| is_stated.then(|| first.place());
    let max_fails = if has_one_peer { 0 } else { parameters.max_fails.unwrap_or(1) };
    recorder.switch("passive_check.enabled", max_fails > 0, place(parameters.max_fails.is_some()));
    if max_fails > 0 {
        recorder.count("passive_check.max_fails", max_fails, place(parameters.max_fails.is_some()));
        let time = parameters.fail_timeout.unwrap_or(Duration::from_secs(10));
        recorder.time("passive_check.fail_timeout", time, place(parameters.fail_timeout.is_some()));
    }
    let limit = mean_limit(limits.into_iter());
    recorder.switch("connections.enabled", limit.is_some(), place(parameters.max_conns.is_some()));
    if let Some((limit, server)) = limit {
        recorder.count("connections.per_replica", limit, Some(server.place()));
    }
    Ok(())
}
