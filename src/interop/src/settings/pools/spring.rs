//! The threads of Spring Boot's Tomcat, with the defaults of Spring Boot 2.7, and the connections
//! of its HikariCP.

use super::{Found, HikariPool, SIZE_MAX, Stated, count, record};
use crate::note::{Note, NoteKind};
use crate::settings::SystemSettings;
use crate::settings::resilience4j::{
    Properties, application_name, is_of_profile, without_placeholder,
};
use crate::source::Source;

/// Keys as [`plain`] spells them. The second for threads is that of versions before 2.3.
pub(super) const THREADS: [&str; 2] = ["servertomcatthreadsmax", "servertomcatmaxthreads"];
pub(super) const HIKARI: &str = "springdatasourcehikarimaximumpoolsize";
const BACKLOG: &str = "servertomcatacceptcount";
const CONNECTIONS: &str = "servertomcatmaxconnections";
const VIRTUAL: &str = "springthreadsvirtualenabled";

/// One spelling for a key and for its environment variable.
pub(super) fn plain(key: &str) -> String {
    key.to_lowercase().replace(['.', '-', '_'], "")
}

/// Whether a file has Spring properties that size the pool of workers.
pub(in crate::settings) fn recognize(source: &Source) -> bool {
    parse(source).is_some()
}

fn parse(source: &Source) -> Option<Properties<'_>> {
    let mut lines = source.text.lines();
    if !source.text.contains("tomcat") || !lines.any(|line| line.starts_with("server")) {
        return None;
    }
    Properties::parse(source).ok().filter(|file| !matches!(of_file(file), Ok(None)))
}

fn property(file: &Properties<'_>, key: &str) -> Option<Stated> {
    let property = file.all.iter().rfind(|property| plain(&property.path.concat()) == key)?;
    let text = without_placeholder(&property.value).to_owned();
    Some(Stated { text, place: property.place.clone() })
}

fn of_file(file: &Properties<'_>) -> Found {
    tomcat(&|key| property(file, key))
}

/// Adds the pools of these files after those of containers, whose environment overrules them.
pub(in crate::settings) fn read(sources: &[Source], found: &mut SystemSettings) {
    let all = Vec::from_iter(sources);
    for source in sources {
        let has_tomcat = recognize(source);
        if !has_tomcat && !crate::settings::spring::recognize(source) {
            continue;
        }
        let Ok(file) = Properties::parse(source) else { continue };
        if is_of_profile(source, &all) {
            let text = "the pool of workers of a Spring profile".to_owned();
            found.notes.push(Note::new(NoteKind::Ignored, text, Some(source.place(0))));
            continue;
        }
        let name = application_name(&file);
        if has_tomcat && found.systems.is_empty() {
            found.routed.extend(name.clone());
        }
        // An application without a name goes by that of its module.
        let folders = source.name.rsplit(['/', '\\']).skip(1);
        let mut folders =
            folders.filter(|folder| !["config", "resources", "main", "src"].contains(folder));
        let names: Vec<String> =
            name.into_iter().chain(folders.next().map(str::to_owned)).collect();
        record_hikari(property(&file, HIKARI), names.clone(), found);
        if has_tomcat {
            found.pools.extend(record(of_file(&file), names, &mut found.notes));
        }
    }
}

/// Adds the pool of connections that has this size, if one is stated.
pub(super) fn record_hikari(size: Option<Stated>, names: Vec<String>, found: &mut SystemSettings) {
    let Some(Stated { text, place }) = size else { return };
    match text.trim().parse() {
        Ok(connections @ 1..=SIZE_MAX) => {
            found.hikari_pools.push(HikariPool { names, connections, place });
        }
        _ => {
            let text = format!("the size of HikariCP's pool, since it is not from 1 to {SIZE_MAX}");
            found.notes.push(Note::new(NoteKind::Ignored, text, Some(place)));
        }
    }
}

pub(super) fn tomcat(property: &dyn Fn(&str) -> Option<Stated>) -> Found {
    let threads = THREADS.into_iter().find_map(property);
    let backlog = property(BACKLOG);
    let connections = property(CONNECTIONS);
    let Some(first) = threads.as_ref().or(backlog.as_ref()).or(connections.as_ref()) else {
        return Ok(None);
    };
    if let Some(switch) =
        property(VIRTUAL).filter(|switch| switch.text.eq_ignore_ascii_case("true"))
    {
        return Err(switch.unknown("virtual threads have no pool"));
    }
    let is_unlimited = connections.as_ref().is_some_and(|limit| limit.text == "-1");
    let connections = if is_unlimited { u32::MAX } else { count(connections.as_ref(), 8_192)? };
    let workers = count(threads.as_ref(), 200)?.min(connections);
    // `accept-count` is only the socket's backlog, which fills after `max-connections` are open.
    let queue = (connections - workers).saturating_add(count(backlog.as_ref(), 100)?);
    first.pool("Tomcat", 1, workers, Some(queue))
}
