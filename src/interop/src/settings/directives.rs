//! Words, mistakes and edits in files that are made of lines of directives.

use std::net::IpAddr;
use std::ops::Range;

use hms_machine::Duration;
use hms_machine::sorted::SortedMap;

use super::{DeclaredService, KnownOperation, names};
use crate::document::MAX_BYTES;
use crate::error::BadInput;
use crate::patch::{self, Edit};
use crate::source::{Place, Source};

/// A word of a directive.
#[derive(Clone, Debug)]
pub(super) struct Word {
    /// Without quotes and escapes.
    pub(super) text: String,
    /// Its bytes in the file, with its quotes.
    pub(super) span: Range<usize>,
}

/// A mistake in a line.
pub(super) fn bad_line(
    source: &Source,
    line: usize,
    cause: impl Into<String>,
    fix: &str,
) -> BadInput {
    let place = Place { file: source.name.clone(), line: Some(line) };
    BadInput { place, cause: cause.into(), fix: fix.to_owned() }
}

/// Fails if the file is larger than [`MAX_BYTES`].
pub(super) fn refuse_large(source: &Source) -> Result<(), BadInput> {
    if source.text.len() <= MAX_BYTES {
        return Ok(());
    }
    Err(BadInput {
        place: Place { file: source.name.clone(), line: None },
        cause: format!("the file is larger than {} MiB", MAX_BYTES >> 20),
        fix: "split it, and give the parts that you want to model".to_owned(),
    })
}

/// Fails if a tag of Helm, Jinja or ERB begins at the byte `offset`.
pub(super) fn refuse_template(source: &Source, line: usize, offset: usize) -> Result<(), BadInput> {
    let rest = &source.text[offset..];
    if ["{{", "{% ", "{%-", "<%=", "<%-", "<% "].iter().any(|tag| rest.starts_with(tag)) {
        let fix = "render it first, for example with `helm template`, and give the result";
        return Err(bad_line(source, line, "the file is a template", fix));
    }
    Ok(())
}

/// The lines of a text without indentation and lines of comments.
pub(super) fn code_lines(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().map(str::trim);
    lines.filter(|line| !line.is_empty() && !line.starts_with('#'))
}

/// The host name of an address such as `user@cart:80/path`; `None` if it names no service.
pub(super) fn host_name(address: &str) -> Option<&str> {
    let host = address.rsplit('@').next()?.split(['/', '?', ':']).next()?;
    let is_plain = host.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter));
    let is_local = matches!(host, "" | "localhost" | "unix") || host.parse::<IpAddr>().is_ok();
    (is_plain && !is_local).then(|| names::short(host))
}

/// What the addresses of its servers and the known operations say of a backend.
pub(super) fn declare_backend(
    name: &str,
    addresses: &[&str],
    known: &[KnownOperation],
) -> DeclaredService {
    let alias = KnownOperation::service_behind(known, name)
        .or_else(|| common_host(addresses.iter().copied()));
    let ports = addresses
        .iter()
        .filter_map(|address| address.rsplit_once(':')?.1.split('/').next()?.parse().ok());
    DeclaredService {
        name: name.to_owned(),
        aliases: Vec::from_iter(alias),
        backend_ports: Some(ports.collect()),
        ..DeclaredService::default()
    }
}

/// The host name that all addresses share, as another name of their service.
fn common_host<'a>(mut addresses: impl Iterator<Item = &'a str>) -> Option<String> {
    let first = host_name(addresses.next()?)?;
    addresses.all(|address| host_name(address) == Some(first)).then(|| first.to_owned())
}

/// A time in whole milliseconds from 1, which every system here accepts.
pub(super) fn time_text(time: Duration) -> String {
    match (time.as_millis_f64().round() as u64).max(1) {
        millis if millis.is_multiple_of(1_000) => format!("{}s", millis / 1_000),
        millis => format!("{millis}ms"),
    }
}

/// The white space with which the line of the byte `offset` begins.
pub(super) fn indentation(source: &Source, offset: usize) -> &str {
    let line = &source.text[source.text[..offset].rfind('\n').map_or(0, |end| end + 1)..];
    &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
}

/// Edits of several files.
#[derive(Debug, Default)]
pub(super) struct Edits(SortedMap<String, Vec<Edit>>);

impl Edits {
    pub(super) fn replace(&mut self, source: &Source, range: Range<usize>, text: String) {
        self.0.entry(source.name.clone()).or_default().push(Edit { range, text });
    }

    pub(super) fn insert(&mut self, source: &Source, offset: usize, text: String) {
        self.replace(source, offset..offset, text);
    }

    /// Adds a line below that of the byte `offset`, with the file's line ending.
    pub(super) fn add_line_below(&mut self, source: &Source, offset: usize, line: &str) {
        let text = &source.text;
        let is_crlf = text.split_once('\n').is_some_and(|(first, _)| first.ends_with('\r'));
        let newline = if is_crlf { "\r\n" } else { "\n" };
        match text[offset..].find('\n') {
            Some(end) => self.insert(source, offset + end + 1, format!("{line}{newline}")),
            None => self.insert(source, text.len(), format!("{newline}{line}")),
        }
    }

    /// Removes some bytes, and their line if nothing else is in it.
    pub(super) fn remove(&mut self, source: &Source, range: Range<usize>) {
        let before = source.text[..range.start].trim_end_matches([' ', '\t']);
        let after = source.text[range.end..].trim_start_matches([' ', '\t', '\r']);
        let range = match after.strip_prefix('\n') {
            Some(rest) if before.ends_with('\n') => before.len()..source.text.len() - rest.len(),
            _ => range,
        };
        self.replace(source, range, String::new());
    }

    /// The files after the edits.
    pub(super) fn apply(mut self, sources: &[&Source]) -> Vec<Source> {
        let edited = |source: &&Source| {
            let edits = self.0.remove(&source.name).unwrap_or_default();
            Source { name: source.name.clone(), text: patch::apply(&source.text, edits) }
        };
        sources.iter().map(edited).collect()
    }
}
