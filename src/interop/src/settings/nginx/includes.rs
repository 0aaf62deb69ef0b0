//! Decides which of the given files an `include` means.
//!
//! Users keep their files elsewhere than nginx does, so only the ends of paths are compared.

use std::path::Path;

use glob::{MatchOptions, Pattern};
use hms_machine::sorted::SortedSet;

use super::routes::{File, split_module};
use super::syntax::{self, Directive};
use super::{parse_all, recognize};
use crate::error::BadInput;
use crate::source::{Place, Source};

/// Ends the text of a file that only an `include` shows to be of nginx.
pub const INCLUDED: &str = "\n# HMS: nginx includes this file.\n";

/// Fails if an `include` with a mask takes a file that was not read, and that stands within a server or
/// gives timeouts or retries to all servers. `others_beside` lists the unread files in the folder
/// of a path.
///
/// # Errors
/// Also if a file of nginx is malformed.
pub fn check_included_folders(
    sources: &[Source],
    others_beside: &dyn Fn(&str) -> Vec<Source>,
) -> Result<(), BadInput> {
    let sources: Vec<&Source> = sources.iter().filter(|source| recognize(source)).collect();
    let files = parse_all(&sources)?;
    let mut pending: Vec<(&Directive<'_>, bool)> = Vec::new();
    for (_, top) in &files {
        let is_snippet =
            !top.iter().any(|directive| matches!(directive.word(0), "http" | "server"));
        let of_http = top.iter().filter(|directive| directive.word(0) != "stream");
        pending.extend(of_http.map(|directive| (directive, is_snippet)));
    }

    while let Some((directive, is_in_server)) = pending.pop() {
        let is_within = is_in_server || matches!(directive.word(0), "server" | "upstream");
        pending.extend(directive.children().iter().map(|child| (child, is_within)));

        let pattern = directive.word(1);
        if directive.word(0) != "include" || !is_wildcard(pattern) {
            continue;
        }
        // If none of its files was given, the folder may lie beside the file that includes it.
        let beside =
            Path::new(&directive.source.name).with_file_name(folder(pattern).unwrap_or("."));
        let given = files.iter().find(|(path, _)| names_file(pattern, path));
        if given.is_none() && is_in_server {
            // The reader knows that this one is missing.
            continue;
        }
        let member =
            given.map_or(beside.join("*").display().to_string(), |(path, _)| (*path).to_owned());
        let matters = |file: &Source| {
            names_file(pattern, &file.name) && (is_in_server || has_timeouts_or_retries(file))
        };
        if let Some(file) = others_beside(&member).into_iter().find(matters) {
            return Err(BadInput {
                place: Place { file: file.name, line: None },
                cause: format!("it was not read, and {} includes it", directive.place()),
                fix: "give it with the other files to the import and the export".to_owned(),
            });
        }
    }
    Ok(())
}

/// Whether a file sets timeouts or retries of upstreams outside its blocks.
fn has_timeouts_or_retries(file: &Source) -> bool {
    let is_such = |name: &str| name.starts_with("next_upstream") || name.ends_with("_timeout");
    syntax::parse(file)
        .is_ok_and(|top| top.iter().filter_map(split_module).any(|(_, name)| is_such(name)))
}

/// Returns those of the `others` that an `include` in the `sources` names and that nginx can parse.
/// Their content may not show that they are of nginx, so each gets a comment that does.
pub fn included_files(
    sources: &[Source],
    others: &[String],
    read: &dyn Fn(&str) -> Option<Source>,
) -> Vec<Source> {
    let of_nginx = sources.iter().filter(|source| recognize(source));
    let files: Vec<_> = of_nginx.filter_map(|source| syntax::parse(source).ok()).collect();
    let mut all = SortedSet::new();
    files.iter().for_each(|top| patterns(top, &mut all));
    all.retain(|pattern| !pattern.ends_with("mime.types"));

    let is_named = |path: &&String| {
        all.iter().any(|pattern| names_file(pattern, path) && has_folder(pattern, path))
    };
    let named = others.iter().filter(is_named).filter_map(|path| read(path));
    named
        .filter(|file| !crate::settings::recognize(file) && syntax::parse(file).is_ok())
        .map(|file| Source { text: file.text + INCLUDED, ..file })
        .collect()
}

/// The patterns of all includes, except those of tables, whose entries may be secrets.
pub(super) fn patterns<'a>(directives: &'a [Directive<'a>], found: &mut SortedSet<&'a str>) {
    for directive in directives {
        if directive.word(0) == "include" {
            found.insert(directive.word(1));
        }
        if !matches!(directive.word(0), "geo" | "map" | "types") {
            patterns(directive.children(), found);
        }
    }
}

/// The positions of the files that a pattern means, in the order in which nginx reads them. Where
/// files or patterns share a name, those belong together that share the most folders.
pub(super) fn files_of(pattern: &str, all: &SortedSet<&str>, files: &[File<'_>]) -> Vec<usize> {
    let named: SortedSet<(&str, usize)> = (files.iter().map(|(path, _)| *path).zip(0..))
        .filter(|(path, _)| names_file(pattern, path))
        .collect();
    let best = named.iter().map(|(path, _)| shared_folders(pattern, path)).max();

    let is_meant = |path: &str| {
        let shared = shared_folders(pattern, path);
        let fits_better = |other: &&str| {
            (shared == 0 || !is_wildcard(other))
                && names_file(other, path)
                && shared_folders(other, path) > shared
        };
        is_wildcard(pattern) || (Some(shared) == best && !all.iter().any(fits_better))
    };
    named.iter().filter(|(path, _)| is_meant(path)).map(|(_, position)| *position).collect()
}

pub(super) fn is_wildcard(pattern: &str) -> bool {
    pattern.contains(['*', '?', '['])
}

/// Whether a pattern has the name of a file, and with a mask its folder too.
fn names_file(pattern: &str, path: &str) -> bool {
    let compared =
        if is_wildcard(pattern) { 1 + usize::from(folder(pattern).is_some()) } else { 1 };
    let mut parts = path.rsplit(['/', '\\']);
    let mut wanted = pattern.rsplit('/').take(compared);
    wanted.all(|mask| parts.next().is_some_and(|name| matches(mask, name)))
}

/// Whether one part of a pattern means this name, as glob(3) decides it for nginx.
fn matches(mask: &str, name: &str) -> bool {
    if !is_wildcard(mask) {
        return mask == name;
    }
    // For glob(3), two stars are one, and `[^a]` is `[!a]`.
    let mask = mask.replace("**", "*").replace("[^", "[!");
    let options = MatchOptions { require_literal_leading_dot: true, ..MatchOptions::new() };
    Pattern::new(&mask).is_ok_and(|pattern| pattern.matches_with(name, options))
}

/// The name of the folder in which a pattern looks, if it states one.
fn folder(pattern: &str) -> Option<&str> {
    pattern.rsplit('/').nth(1).filter(|name| !matches!(*name, "" | "." | ".."))
}

/// Whether a file with the name of a pattern has its folder too. Any other may be a namesake.
pub(super) fn has_folder(pattern: &str, path: &str) -> bool {
    folder(pattern).is_none() || shared_folders(pattern, path) > 0
}

fn shared_folders(pattern: &str, path: &str) -> usize {
    let folders = pattern.rsplit('/').zip(path.rsplit(['/', '\\'])).skip(1);
    folders.take_while(|(wanted, given)| matches(wanted, given)).count()
}

/// How the file of a pattern has to be given, as the end of a sentence.
pub(super) fn in_folder(pattern: &str) -> String {
    folder(pattern).map_or(String::new(), |name| format!(" in a folder `{}`", name.escape_debug()))
}

/// Why nothing can be written where this `include` applies, and what helps.
pub(super) fn missing(include: &Directive<'_>) -> String {
    let pattern = include.word(1);
    let if_empty =
        if is_wildcard(pattern) { "; if it takes no file, add an empty one" } else { "" };
    format!(
        "`{}` was not read, which {} includes: give it{} with the other files, or put its lines \
         in the place of the `include`{if_empty}",
        pattern.escape_debug(),
        include.place(),
        in_folder(pattern)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mask_takes_the_files_that_glob_gives_nginx() {
        let file = "nginx/tuning/10-proxy.conf";
        for mask in
            ["*.conf", "*.*", "*-*.conf", "??-proxy.conf", "[0-9]*.conf", "[^a]*", "**.conf"]
        {
            assert!(names_file(&format!("/etc/nginx/tuning/{mask}"), file), "{mask}");
        }
        assert!(names_file("tun*/10-proxy.conf", file) && has_folder("*/*.conf", file));
        for pattern in ["tuning/?-proxy.conf", "tuning/[a-z]*", "tuning/*.inc", "other/*.conf"] {
            assert!(!names_file(pattern, file), "{pattern}");
        }
        assert!(!names_file("tuning/*", "tuning/.hidden"));
    }
}
