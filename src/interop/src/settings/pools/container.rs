//! Pools in the arguments and the environment of a container.
//!
//! Sources: gunicorn's "Settings", uWSGI's manual page, and Puma's `configuration.rb`. PHP-FPM reads
//! no variable itself, but images name theirs after `pm.max_children`.

use hms_machine::sorted::SortedMap;

use super::spring::{HIKARI, THREADS, plain, record_hikari, tomcat};
use super::{Found, Stated, count, record};
use crate::document::Node;
use crate::settings::SystemSettings;

const ASYNCHRONOUS: &str = "each asynchronous worker serves many requests";
const IN_FILE: &str = "the server's configuration file may change it";

struct Container {
    variables: SortedMap<String, Stated>,
    /// Of `command` and `args`, also within a line for a shell.
    words: Vec<Stated>,
}

/// Adds the pools of a service's main container, which has these variables.
pub(in crate::settings) fn read(
    service: &str,
    node: Node<'_>,
    variables: &[(String, Node<'_>)],
    found: &mut SystemSettings,
) {
    let stated = |node: Node<'_>| Stated {
        text: node.as_str().unwrap_or_default().to_owned(),
        place: node.place(),
    };
    let variables = variables.iter().map(|(name, value)| (name.clone(), stated(*value)));
    let mut container = Container { variables: variables.collect(), words: Vec::new() };
    let lists = ["command", "args"].into_iter().filter_map(|key| node.get(key));
    for item in lists.flat_map(Node::items).map(stated) {
        container.words.extend(split(&item));
    }
    let servers = [gunicorn, uwsgi, puma, spring, php_fpm, unnamed];
    let pool = servers.iter().find_map(|server| server(&container).transpose()).transpose();
    found.pools.extend(record(pool, vec![service.to_owned()], &mut found.notes));
    record_hikari(spring_properties(&container).remove(HIKARI), vec![service.to_owned()], found);
}

fn split(line: &Stated) -> impl Iterator<Item = Stated> {
    let words = line.text.split_whitespace();
    words.map(|word| Stated { text: word.replace(['"', '\''], ""), place: line.place.clone() })
}

impl Container {
    fn variable(&self, names: &[&str]) -> Option<Stated> {
        names.iter().find_map(|name| self.variables.get(*name)).cloned()
    }

    /// The arguments of a program, if the container starts it.
    fn arguments(&self, program: &str) -> Option<&[Stated]> {
        let at =
            self.words.iter().rposition(|word| word.text.rsplit('/').next() == Some(program))?;
        self.words[at + 1..]
            .split(|word| ["&&", "&", ";", "|"].contains(&word.text.as_str()))
            .next()
    }

    /// The last value of an option, as in `--workers 4`, `--workers=4` or `-w4`.
    fn option(&self, words: &[Stated], names: &[&str]) -> Option<Stated> {
        let value = |at: usize, name: &str| {
            let text = match words[at].text.strip_prefix(name)? {
                "" => &words.get(at + 1)?.text,
                rest if name.starts_with("--") => rest.strip_prefix('=')?,
                rest => rest.trim_start_matches('='),
            };
            Some(self.expand(text, &words[at]))
        };
        (0..words.len()).rev().find_map(|at| names.iter().find_map(|name| value(at, name)))
    }

    /// The variable behind `$(NAME)`, `$NAME` or `${NAME:-default}`; otherwise this part of a word.
    fn expand(&self, text: &str, word: &Stated) -> Stated {
        let here = |text: &str| Stated { text: text.to_owned(), place: word.place.clone() };
        let Some(reference) = text.strip_prefix('$') else { return here(text) };
        let reference = reference.trim_matches(['(', ')', '{', '}']);
        let (name, default) = reference.split_once(":-").unwrap_or((reference, text));
        self.variable(&[name]).unwrap_or_else(|| here(default))
    }
}

fn gunicorn(container: &Container) -> Found {
    let more = container.variables.get("GUNICORN_CMD_ARGS");
    let arguments = container.arguments("gunicorn");
    if more.is_none() && arguments.is_none() {
        return Ok(None);
    }
    let mut words = Vec::from_iter(more.into_iter().flat_map(split));
    words.extend_from_slice(arguments.unwrap_or_default());
    let option = |names: &[&str]| container.option(&words, names);
    let processes = option(&["--workers", "-w"]);
    let threads = option(&["--threads"]);
    let class = option(&["--worker-class", "-k"]);
    if let Some(class) =
        class.as_ref().filter(|class| !["sync", "gthread"].contains(&class.text.as_str()))
    {
        return Err(class.unknown(ASYNCHRONOUS));
    }
    let is_complete = processes.is_some() && threads.is_some();
    if let Some(file) = option(&["--config", "-c"]).filter(|_| !is_complete) {
        return Err(file.unknown(IN_FILE));
    }
    let processes = processes.or(container.variable(&["WEB_CONCURRENCY"]));
    let Some(first) = processes.as_ref().or(threads.as_ref()) else { return Ok(None) };
    let processes = count(processes.as_ref(), 1)?;
    let threads = count(threads.as_ref(), 1)?;
    let mut queue = count(option(&["--backlog"]).as_ref(), 2_048)?;
    // A process with threads accepts connections before a thread is free.
    if threads > 1 || class.is_some_and(|class| class.text == "gthread") {
        let each = count(option(&["--worker-connections"]).as_ref(), 1_000)?;
        queue = queue.saturating_add(each.saturating_sub(threads).saturating_mul(processes));
    }
    first.pool("gunicorn", processes, threads, Some(queue))
}

fn uwsgi(container: &Container) -> Found {
    let words = container.arguments("uwsgi").unwrap_or_default();
    let option = |names: &[&str]| {
        let variable = |name: &&str| {
            container.variable(&[&format!("UWSGI_{}", name.strip_prefix("--")?.to_uppercase())])
        };
        container.option(words, names).or_else(|| names.iter().find_map(variable))
    };
    let processes = option(&["--processes", "--workers", "-p"]);
    let threads = option(&["--threads"]);
    let Some(first) = processes.as_ref().or(threads.as_ref()) else { return Ok(None) };
    if let Some(cores) = option(&["--gevent", "--async", "--asyncio"]) {
        return Err(cores.unknown(ASYNCHRONOUS));
    }
    let has_file = option(&["--ini", "--yaml"]).is_some()
        || words.iter().any(|word| word.text.ends_with(".ini"));
    if has_file && (processes.is_none() || threads.is_none()) {
        return Err(first.unknown(IN_FILE));
    }
    let processes = count(processes.as_ref(), 1)?;
    let threads = count(threads.as_ref(), 1)?;
    first.pool("uWSGI", processes, threads, Some(count(option(&["--listen", "-l"]).as_ref(), 100)?))
}

fn puma(container: &Container) -> Found {
    let arguments = container.arguments("puma");
    let option = |names: &[&str]| container.option(arguments.unwrap_or_default(), names);
    let threads = option(&["--threads", "-t"])
        .or(container.variable(&["RAILS_MAX_THREADS", "PUMA_MAX_THREADS"]))
        .or(arguments.and(container.variable(&["MAX_THREADS"])));
    let Some(threads) = threads else { return Ok(None) };
    // The option is `min:max`.
    let most = container.expand(threads.text.rsplit(':').next().unwrap_or_default(), &threads);
    let processes = option(&["--workers", "-w"]).or(container.variable(&["WEB_CONCURRENCY"]));
    // Without worker processes, the main one serves.
    let processes = count(processes.as_ref(), 0)?.max(1);
    most.pool("Puma", processes, count(Some(&most), 0)?, None)
}

fn spring_properties(container: &Container) -> SortedMap<String, Stated> {
    // A later source wins: the environment, the JVM's options, the arguments.
    let variables = container.variables.iter();
    let mut properties =
        SortedMap::from_iter(variables.map(|(key, value)| (plain(key), value.clone())));
    let options = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_OPTS"];
    let options = options.into_iter().filter_map(|name| container.variables.get(name));
    for word in options.flat_map(split).chain(container.words.iter().cloned()) {
        let property = word.text.strip_prefix("-D").or(word.text.strip_prefix("--"));
        if let Some((key, value)) = property.and_then(|property| property.split_once('=')) {
            properties.insert(plain(key), container.expand(value, &word));
        }
    }
    properties
}

fn spring(container: &Container) -> Found {
    let properties = spring_properties(container);
    // The application's own file may state the threads, so their default does not hold here.
    if !THREADS.iter().any(|key| properties.contains_key(*key)) {
        return Ok(None);
    }
    tomcat(&|key| properties.get(key).cloned())
}

fn php_fpm(container: &Container) -> Found {
    let found = container.variables.iter().find(|(name, _)| name.ends_with("PM_MAX_CHILDREN"));
    let Some((_, children)) = found else { return Ok(None) };
    children.pool("PHP-FPM", count(Some(children), 0)?, 1, None)
}

/// Uvicorn and Node.js take their processes from this variable too.
fn unnamed(container: &Container) -> Found {
    match container.variable(&["WEB_CONCURRENCY"]) {
        Some(processes) => {
            Err(processes.unknown("nothing says how many requests a process serves"))
        }
        None => Ok(None),
    }
}
