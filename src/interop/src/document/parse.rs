//! Builds the tree of a file from the events of saphyr-parser, within the limits.

use std::borrow::Cow;
use std::ops::Range;

use hms_machine::sorted::{SortedMap, SortedSet};
use saphyr_parser::{Event, Marker, Parser, ScalarStyle, Span};

use super::{
    Content, Data, Document, Entry, Form, Id, MAX_ALIAS_VALUES, MAX_BYTES, MAX_DEPTH, MAX_VALUES,
    Slot, mentions_key, placeholders, unprintable,
};
use crate::error::BadInput;
use crate::source::{Place, Source};

const SPLIT: &str = "pass only the files with workloads, routes and their settings";

/// How the parser refuses a line between brackets or quotes.
const SHALLOW: [&str; 2] = ["invalid indentation", "tab cannot be used as indentation"];
/// The blanks that put a line deeper than any key.
const PADDING: usize = 200;
/// Each padded line or string costs a pass over the file. These are the most bytes of all passes.
const PADDING_WORK: usize = 16 << 20;

pub(super) fn parse(source: &Source) -> Result<Document, BadInput> {
    if source.text.len() > MAX_BYTES {
        return Err(BadInput {
            place: Place { file: source.name.clone(), line: None },
            cause: format!("the file is larger than {} MiB", MAX_BYTES >> 20),
            fix: SPLIT.to_owned(),
        });
    }
    // The parser would take it for the end of the file.
    if let Some(offset) = source.text.find('\0') {
        return Err(BadInput {
            place: source.place(offset),
            cause: "the file has a zero byte".to_owned(),
            fix: "save it as UTF-8 text".to_owned(),
        });
    }
    let mut body = join_surrogates(&source.text);
    if is_masked(source) {
        body = Cow::Owned(unprintable::mask(&body));
    }
    build(source, &body, SortedSet::new())
        .or_else(|error| {
            let is_shallow = SHALLOW.iter().any(|words| error.cause.contains(words));
            let padded = is_shallow.then(|| pad_lines(body.to_mut()));
            padded.flatten().map_or(Err(error), |lines| build(source, &body, lines))
        })
        .or_else(|error| {
            if !may_have_placeholders(source) || !body.contains("{{") {
                return Err(error);
            }
            build(source, &placeholders::mask(&body), SortedSet::new()).map_err(|_| error)
        })
}

fn is_json(text: &str) -> bool {
    text.trim_start().starts_with(['{', '['])
}

/// Whether it has characters that only JSON allows.
fn is_masked(source: &Source) -> bool {
    is_json(&source.text) && source.text.contains(unprintable::is_forbidden)
}

/// Whether it is a manifest or a file of Helmfile. Spring's variables have another syntax.
fn may_have_placeholders(source: &Source) -> bool {
    source.name.ends_with(".gotmpl")
        || ["apiVersion", "releases"].iter().any(|key| mentions_key(&source.text, key))
}

/// Between brackets or quotes, kubectl takes any indentation, and the parser does not. Indents the
/// lines that it refuses, and returns their numbers if the text is then valid.
fn pad_lines(text: &mut String) -> Option<SortedSet<usize>> {
    let mut padded = SortedSet::new();
    let mut work = 0;
    while let Some(error) = Parser::new_from_str(text).find_map(Result::err) {
        let mut offsets = Offsets::new(text);
        let line = error.marker().line();
        let lines = if error.info().ends_with("quoted scalar") {
            let rest = &text[offsets.of(*error.marker())..];
            line + 1..line + rest[..quoted_length(rest)].lines().count()
        } else {
            line..line + 1
        };
        let is_shallow = SHALLOW.iter().any(|words| error.info().starts_with(words));
        if lines.is_empty() || !is_shallow || work + lines.len() * PADDING > PADDING_WORK {
            return None;
        }

        let mut indented = String::new();
        let mut copied = 0;
        for line in lines {
            if !padded.insert(line) {
                return None;
            }
            let start = offsets.line_start(line);
            indented.extend([&text[copied..start], &" ".repeat(PADDING)]);
            copied = start;
        }
        *text = indented + &text[copied..];
        work += text.len();
    }
    Some(padded)
}

/// `body` is the text of the source as the parser takes it.
fn build(source: &Source, body: &str, padded: SortedSet<usize>) -> Result<Document, BadInput> {
    let mut builder = Builder {
        text: &source.text,
        offsets: Offsets { padded, ..Offsets::new(&source.text) },
        document: Document { source: source.clone(), is_new: false, ..Document::new("") },
        open: Vec::new(),
        anchors: SortedMap::new(),
        alias_values: 0,
        quoted_until: 0,
        has_placeholders: may_have_placeholders(source),
        is_masked: is_masked(source),
    };
    for event in Parser::new_from_str(body) {
        let (event, span) =
            event.map_err(|error| builder.syntax_error(error.marker().line(), error.info()))?;
        builder.handle(event, span)?;
    }
    Ok(builder.document)
}

/// JSON escapes a character beyond U+FFFF as two halves, which YAML does not allow. YAML's escape
/// is two bytes shorter, so blanks after the string keep all offsets.
fn join_surrogates(text: &str) -> Cow<'_, str> {
    if !is_json(text) || !(text.contains("\\ud") || text.contains("\\uD")) {
        return Cow::Borrowed(text);
    }
    let half = |escape: &str| u16::from_str_radix(escape.strip_prefix("\\u")?, 16).ok();
    let pair = |rest: &str| {
        let halves = [half(rest.get(..6)?)?, half(rest.get(6..12)?)?];
        char::decode_utf16(halves).next()?.ok().filter(|letter| letter.len_utf16() == 2)
    };
    let mut joined = String::new();
    let mut rest = text;
    let mut blanks = 0;
    while let Some(next) = rest.chars().next() {
        if let Some(letter) = pair(rest) {
            joined += &format!("\\U{:08X}", u32::from(letter));
            (rest, blanks) = (&rest[12..], blanks + 2);
            continue;
        }
        let length = rest.ceil_char_boundary(if next == '\\' { 2 } else { 1 });
        joined += &rest[..length];
        rest = &rest[length..];
        if next == '"' {
            joined += &" ".repeat(std::mem::take(&mut blanks));
        }
    }
    Cow::Owned(joined)
}

pub(super) fn template_error(place: Place) -> BadInput {
    BadInput {
        place,
        cause: "this is a Helm or Jinja template, not YAML".to_owned(),
        fix: "render it first, with `helm template CHART > rendered.yaml` or \
              `jinja2 TEMPLATE VALUES > rendered.yaml`, and pass the result"
            .to_owned(),
    }
}

/// Turns the parser's lines and columns, which count characters, into offsets of bytes.
struct Offsets<'a> {
    text: &'a str,
    line_starts: Vec<usize>,
    /// The lines before which the parser has seen [`PADDING`].
    padded: SortedSet<usize>,
    /// The last answer. Going on from it keeps a file of one long line linear.
    line: usize,
    column: usize,
    offset: usize,
}

impl<'a> Offsets<'a> {
    fn new(text: &'a str) -> Offsets<'a> {
        let ends_line = |offset: &usize| !text[*offset..].starts_with("\r\n");
        let breaks = text.match_indices(['\n', '\r']).map(|found| found.0).filter(ends_line);
        let line_starts = [0].into_iter().chain(breaks.map(|offset| offset + 1)).collect();
        Offsets { text, line_starts, padded: SortedSet::new(), line: 1, column: 0, offset: 0 }
    }

    fn line_start(&self, line: usize) -> usize {
        self.line_starts.get(line.saturating_sub(1)).copied().unwrap_or(self.text.len())
    }

    fn of(&mut self, marker: Marker) -> usize {
        if marker.line() != self.line {
            (self.line, self.column) = (marker.line(), 0);
            self.offset = self.line_start(self.line);
        }
        let padding = if self.padded.contains(&self.line) { PADDING } else { 0 };
        let column = marker.col().saturating_sub(padding);
        while self.column < column
            && let Some(letter) = self.text[self.offset..].chars().next()
        {
            self.offset += letter.len_utf8();
            self.column += 1;
        }
        while self.column > column
            && let Some(letter) = self.text[..self.offset].chars().next_back()
        {
            self.offset -= letter.len_utf8();
            self.column -= 1;
        }
        self.offset
    }
}

/// A list or mapping whose end has not come yet.
struct Open {
    is_map: bool,
    is_flow: bool,
    anchor: usize,
    start: usize,
    line: usize,
    /// Its items, or its keys and values in turn.
    members: Vec<Id>,
}

struct Builder<'a> {
    text: &'a str,
    offsets: Offsets<'a>,
    document: Document,
    open: Vec<Open>,
    anchors: SortedMap<usize, Id>,
    alias_values: usize,
    /// The end of the last quoted or block scalar with braces, which are no sign of a template.
    quoted_until: usize,
    has_placeholders: bool,
    is_masked: bool,
}

impl Builder<'_> {
    fn handle(&mut self, event: Event<'_>, span: Span) -> Result<(), BadInput> {
        let line = span.start.line();
        let bytes = self.offsets.of(span.start)..self.offsets.of(span.end);
        let is_map = matches!(event, Event::MappingStart(..));
        match event {
            Event::Scalar(text, style, anchor, tag) => {
                let is_string = tag.is_some_and(|tag| tag.suffix == "str");
                let is_plain = style == ScalarStyle::Plain;
                let span = self.scalar_span(bytes, style, text.is_empty());
                if !is_plain && (text.contains("{{") || text.contains("{%")) {
                    self.quoted_until = span.end;
                }
                let text = if self.is_masked { unprintable::unmask(&text).into() } else { text };
                let text = self.resolve_placeholders(text, line);
                let data = if is_plain && !is_string {
                    Data::from_plain(&text)
                } else {
                    Data::Text(text.into_owned())
                };
                let content = Content::Scalar(data);
                let id = self.add(Slot { content, form: Form::Scalar, span, line: Some(line) })?;
                self.attach(id, anchor);
            }
            Event::Alias(anchor) => {
                let Some(target) = self.anchors.get(&anchor).copied() else {
                    let cause = "an alias stands inside its own anchor";
                    return Err(self.error(line, cause, "write the value out"));
                };
                let id = self.copy(target, self.open.len(), line)?;
                let slot = &mut self.document.slots[id.0];
                (slot.form, slot.span, slot.line) = (Form::Alias(target), bytes, Some(line));
                self.attach(id, 0);
            }
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                self.check_depth(self.open.len() + 1, line)?;
                let is_flow = skip_properties(&self.text[bytes.clone()]).starts_with(['[', '{']);
                let start = bytes.start;
                self.open.push(Open { is_map, is_flow, anchor, start, line, members: Vec::new() });
            }
            Event::SequenceEnd | Event::MappingEnd => self.close(bytes.start)?,
            Event::DocumentStart(_) => self.anchors.clear(),
            Event::Nothing | Event::StreamStart | Event::StreamEnd | Event::DocumentEnd => {}
        }
        Ok(())
    }

    fn resolve_placeholders<'t>(&mut self, text: Cow<'t, str>, line: usize) -> Cow<'t, str> {
        if !self.has_placeholders || (text.is_ascii() && !text.contains("${")) {
            return text;
        }
        let resolved = placeholders::with_defaults(&placeholders::unmask(&text));
        if resolved != text {
            self.document.placeholders.push(self.place(line));
        }
        Cow::Owned(resolved)
    }

    /// The parser's spans run on over blanks, and those of missing values lie anywhere nearby. That
    /// of a string with joined surrogates ends too early.
    fn scalar_span(&self, bytes: Range<usize>, style: ScalarStyle, is_empty: bool) -> Range<usize> {
        let written = &self.text[bytes.clone()];
        let length = match style {
            ScalarStyle::SingleQuoted | ScalarStyle::DoubleQuoted => {
                let rest = &self.text[bytes.start..];
                let scalar = skip_properties(rest);
                rest.len() - scalar.len() + quoted_length(scalar)
            }
            ScalarStyle::Plain if is_empty && !written.starts_with(['&', '!']) => {
                let end = self.after_pending_key().unwrap_or(bytes.start);
                return end..end;
            }
            ScalarStyle::Plain | ScalarStyle::Literal | ScalarStyle::Folded => {
                written.trim_end_matches([' ', '\t', '\r', '\n']).len()
            }
        };
        bytes.start..bytes.start + length
    }

    /// The offset after the colon of the key whose value comes next.
    fn after_pending_key(&self) -> Option<usize> {
        let map = self.open.last().filter(|open| open.is_map && open.members.len() % 2 == 1)?;
        Some(after_colon(self.text, self.document.slot(*map.members.last()?).span.end))
    }

    fn close(&mut self, at: usize) -> Result<(), BadInput> {
        let Some(open) = self.open.pop() else { return Ok(()) };
        let last = open.members.last().map(|last| self.document.slot(*last).span.end);
        let (form, end) = if open.is_flow {
            (Form::Flow, self.text.ceil_char_boundary(at + 1))
        } else {
            (Form::Block, last.unwrap_or(at))
        };
        let (content, merge) = if open.is_map {
            let (entries, merge) = self.entries(&open.members)?;
            (Content::Map(entries), merge)
        } else {
            (Content::List(open.members), None)
        };
        let span = open.start..end.max(open.start);
        let id = self.add(Slot { content, form, span, line: Some(open.line) })?;
        self.document.merges.extend(merge.map(|merge| (id, merge)));
        self.attach(id, open.anchor);
        Ok(())
    }

    /// The entries of a mapping with those that it inherits, and its merge key.
    fn entries(&mut self, members: &[Id]) -> Result<(Vec<Entry>, Option<Entry>), BadInput> {
        let mut entries = Vec::new();
        let mut merge = None;
        let mut keys = SortedSet::new();
        for [key, value] in members.as_chunks().0 {
            let Slot { span, line, content, .. } = self.document.slot(*key).clone();
            let at = line.unwrap_or(1);
            let name = match content {
                Content::Scalar(Data::Text(name) | Data::Literal(name)) => name,
                Content::Scalar(_) => "null".to_owned(),
                _ => return Err(self.syntax_error(at, "a key is a list or a mapping")),
            };
            if !keys.insert(name.clone()) {
                // Charts often repeat a label, and that leaves no doubt about its value.
                let text = |id| self.document.node(id).as_str();
                let is_same =
                    |earlier: &Entry| earlier.key == name && text(earlier.value) == text(*value);
                if text(*value).is_some() && entries.iter().any(is_same) {
                    continue;
                }
                let fix = "remove one of the two, or put `---` between two documents";
                return Err(self.error(at, "this key is already in its mapping", fix));
            }
            self.document.slots[value.0].line = line;
            let is_merge = &self.text[span.clone()] == "<<";
            let entry = Entry { key: name, value: *value, key_span: Some(span) };
            if is_merge {
                merge = Some(entry);
            } else {
                entries.push(entry);
            }
        }
        for parent in merge.iter().flat_map(|merge| merged_maps(&self.document, merge.value)) {
            let Content::Map(inherited) = &self.document.slot(parent).content else {
                return Err(self.document.node(parent).expected("a mapping to merge"));
            };
            for entry in inherited.iter().filter(|entry| keys.insert(entry.key.clone())) {
                entries.push(Entry { key_span: None, ..entry.clone() });
            }
        }
        Ok((entries, merge))
    }

    /// Expands an alias, so that each use of an anchor can be edited alone.
    fn copy(&mut self, id: Id, depth: usize, line: usize) -> Result<Id, BadInput> {
        let mut slot = Slot { form: Form::Absent, ..self.document.slot(id).clone() };
        let (bytes, members): (usize, Vec<&mut Id>) = match &mut slot.content {
            Content::Scalar(_) => (self.document.node(id).as_str().map_or(0, str::len), Vec::new()),
            Content::List(items) => (0, items.iter_mut().collect()),
            Content::Map(entries) => (
                entries.iter().map(|entry| entry.key.len()).sum(),
                entries.iter_mut().map(|entry| &mut entry.value).collect(),
            ),
        };
        self.alias_values += 1 + bytes / 64;
        if self.alias_values > MAX_ALIAS_VALUES {
            let cause = format!("aliases expand to more than {MAX_ALIAS_VALUES} values");
            return Err(self.error(line, &cause, "use fewer aliases of values that have aliases"));
        }
        for member in members {
            self.check_depth(depth + 1, line)?;
            *member = self.copy(*member, depth + 1, line)?;
        }
        self.add(slot)
    }

    fn add(&mut self, slot: Slot) -> Result<Id, BadInput> {
        if self.document.slots.len() >= MAX_VALUES {
            let cause = format!("the file has more than {MAX_VALUES} keys and values");
            return Err(self.error(slot.line.unwrap_or(1), &cause, SPLIT));
        }
        self.document.slots.push(slot);
        Ok(Id(self.document.slots.len() - 1))
    }

    fn attach(&mut self, id: Id, anchor: usize) {
        // The parser numbers anchors from 1.
        if anchor != 0 {
            self.anchors.insert(anchor, id);
        }
        match self.open.last_mut() {
            Some(parent) => parent.members.push(id),
            None => self.document.roots.push(id),
        }
    }

    fn check_depth(&self, depth: usize, line: usize) -> Result<(), BadInput> {
        if depth <= MAX_DEPTH {
            return Ok(());
        }
        let cause = format!("values are nested more than {MAX_DEPTH} levels deep");
        Err(self.error(line, &cause, "check the brackets and the indentation"))
    }

    fn place(&self, line: usize) -> Place {
        Place { file: self.document.name().to_owned(), line: Some(line) }
    }

    fn error(&self, line: usize, cause: &str, fix: &str) -> BadInput {
        BadInput { place: self.place(line), cause: cause.to_owned(), fix: fix.to_owned() }
    }

    /// Blames a placeholder of a template if one stands before the mistake.
    fn syntax_error(&self, line: usize, problem: &str) -> BadInput {
        let mut offset = self.quoted_until;
        let end = self.offsets.line_start(line + 1).max(offset);
        for text in self.text[offset..end].split_inclusive('\n') {
            let code = text.split(" #").next().unwrap_or(text);
            if !code.starts_with('#') && (code.contains("{{") || code.contains("{%")) {
                return template_error(self.document.source.place(offset));
            }
            if !code.starts_with('#') && code.contains("<%") {
                let cause = "this is an ERB template, not YAML".to_owned();
                let fix =
                    "render it with your deployment tool, and pipe the result to `hms import -`"
                        .to_owned();
                return BadInput { place: self.document.source.place(offset), cause, fix };
            }
            offset += text.len();
        }
        let problem: String = problem.chars().filter(|letter| !letter.is_control()).collect();
        let fix = if problem.contains("unprintable") {
            "remove the control character in this line, or write it as an escape in double quotes"
        } else {
            "check the indentation, quotes and brackets here, and that the file is complete"
        };
        self.error(line, &format!("this is not valid YAML or JSON: {problem}"), fix)
    }
}

/// The mappings that the value of a merge key names.
pub(super) fn merged_maps(document: &Document, value: Id) -> Vec<Id> {
    match document.original(value) {
        Content::List(items) => items.clone(),
        Content::Scalar(_) | Content::Map(_) => vec![value],
    }
}

/// The offset after the colon that follows a key, or the key's end if it has none.
pub(super) fn after_colon(text: &str, key_end: usize) -> usize {
    match text[key_end..].trim_start().strip_prefix(':') {
        Some(rest) => text.len() - rest.len(),
        None => key_end,
    }
}

/// A value without the anchor and the tag before it.
pub(super) fn skip_properties(mut text: &str) -> &str {
    while text.starts_with(['&', '!', '#']) {
        let is_comment = text.starts_with('#');
        let end = if is_comment { text.find('\n') } else { text.find(char::is_whitespace) };
        text = text[end.unwrap_or(text.len())..].trim_start();
    }
    text
}

/// The bytes of the quoted scalar with which a text begins.
fn quoted_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let mut index = 1;
    while index < bytes.len() {
        match (bytes[0], bytes[index], bytes.get(index + 1)) {
            (b'"', b'\\', _) | (b'\'', b'\'', Some(b'\'')) => index += 2,
            (b'"', b'"', _) | (b'\'', b'\'', _) => return index + 1,
            _ => index += 1,
        }
    }
    text.len()
}
