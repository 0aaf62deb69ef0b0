//! Finds the edits of the text that turn the parsed tree into the edited one.

use std::ops::Range;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::data::{Layout, quoted};
use super::parse::{after_colon, merged_maps, skip_properties};
use super::{Content, Data, Document, Entry, Form, Id};
use crate::patch::{self, Edit};

pub(super) fn rewrite(document: &Document) -> String {
    let text = &document.source.text;
    let layout = layout_of(document);
    let mut writer =
        Writer { document, text, layout, edits: Vec::new(), replaced: SortedSet::new() };
    let (written, new): (Vec<Id>, Vec<Id>) =
        document.roots.iter().partition(|root| document.is_written(**root));
    for root in written {
        writer.update(root, if layout.is_json { Position::Flow } else { Position::Item });
    }
    let mut text = patch::apply(text, writer.edits);
    for root in new {
        if !text.is_empty() {
            let end_of_line = if text.ends_with('\n') { "" } else { layout.newline };
            text += &format!("{end_of_line}---{}", layout.newline);
        }
        let data = document.node(root).data();
        text +=
            &if layout.is_json { layout.flow(&data, Some("")) } else { layout.block(&data, "") };
        text += layout.newline;
    }
    text
}

fn layout_of(document: &Document) -> Layout<'_> {
    let text = &document.source.text;
    let is_crlf = text.split_once('\n').is_some_and(|(line, _)| line.ends_with('\r'));
    let is_json = if document.is_new {
        document.name().ends_with(".json")
    } else {
        let inside = text.trim_start_matches(['{', '[', ' ', '\t', '\r', '\n']);
        text.trim_start().starts_with(['{', '[']) && inside.starts_with(['"', '}', ']'])
    };
    let is_code = |line: &&str| !line.trim_start().starts_with(['#', '-']) && line.trim() != "";
    let step = text.lines().filter(is_code).map(indentation).find(|step| !step.is_empty());
    Layout {
        newline: if is_crlf { "\r\n" } else { "\n" },
        step: step.filter(|step| is_json || *step == "    ").unwrap_or("  "),
        is_json,
    }
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
}

/// What surrounds a value.
#[derive(Clone, Copy)]
enum Position<'a> {
    /// It follows this key in block style.
    Value(&'a Range<usize>),
    /// It follows a dash, or is a whole document.
    Item,
    /// It stands in brackets.
    Flow,
}

/// An entry or item as the file has it.
struct Member<'a> {
    /// From its key or dash to the end of its value.
    span: Range<usize>,
    value: Id,
    key: Option<&'a Range<usize>>,
    is_kept: bool,
    /// Whether it is a merge key, whose value is not edited.
    is_merge: bool,
}

/// An entry or item that the file lacks.
struct Addition<'a> {
    /// The kept member that it follows.
    after: Option<usize>,
    key: Option<&'a str>,
    value: Id,
}

struct Writer<'a> {
    document: &'a Document,
    text: &'a str,
    layout: Layout<'a>,
    edits: Vec<Edit>,
    /// Values whose text is gone, and with it any anchor.
    replaced: SortedSet<Id>,
}

impl<'a> Writer<'a> {
    fn data(&self, id: Id) -> Data {
        self.document.node(id).data()
    }

    fn edit(&mut self, range: Range<usize>, text: String) {
        self.edits.push(Edit { range, text });
    }

    fn update(&mut self, id: Id, position: Position<'_>) {
        let document = self.document;
        let slot = document.slot(id);
        let (members, additions) = match (&slot.form, document.original(id), &slot.content) {
            (Form::Alias(anchor), ..) => {
                if self.replaced.contains(anchor) || self.data(*anchor) != self.data(id) {
                    self.replace(id, position);
                }
                return;
            }
            (_, Content::Scalar(old), Content::Scalar(new)) if old == new => return,
            (_, Content::Map(old), Content::Map(new)) => self.compare_maps(id, old, new),
            (_, Content::List(old), Content::List(new)) => self.compare_lists(id, old, new),
            _ => return self.replace(id, position),
        };
        if members.is_empty() && additions.is_empty() {
            return;
        }
        if !members.iter().any(|member| member.is_kept) {
            return self.replace(id, position);
        }
        let is_flow = matches!(slot.form, Form::Flow) || matches!(position, Position::Flow);
        for member in &members {
            if !member.is_kept {
                self.forget(member.value);
            } else if !member.is_merge {
                let in_block = member.key.map_or(Position::Item, Position::Value);
                self.update(member.value, if is_flow { Position::Flow } else { in_block });
            }
        }
        if is_flow {
            self.edit_flow(&members, &additions);
        } else {
            self.edit_block(&members, &additions);
        }
    }

    fn compare_maps(
        &self,
        id: Id,
        old: &'a [Entry],
        new: &'a [Entry],
    ) -> (Vec<Member<'a>>, Vec<Addition<'a>>) {
        let wanted: SortedSet<Id> = new.iter().map(|entry| entry.value).collect();
        let merge = self.document.merges.get(&id);
        let inherited = merge.and_then(|merge| self.inherited(merge.value, new));
        let mut members = Vec::new();
        for entry in old.iter().chain(merge) {
            let Some(key) = &entry.key_span else { continue };
            let is_merge = merge.is_some_and(|merge| merge.value == entry.value);
            members.push(Member {
                span: key.start..self.document.slot(entry.value).span.end,
                value: entry.value,
                key: Some(key),
                is_kept: if is_merge { inherited.is_some() } else { wanted.contains(&entry.value) },
                is_merge,
            });
        }
        members.shared_sort_by_key(|member| member.span.start);
        let after = members.iter().rposition(|member| member.is_kept);
        let inherited = inherited.unwrap_or_default();
        let is_inherited = |entry: &Entry| {
            inherited.get(&*entry.key).is_some_and(|id| self.data(*id) == self.data(entry.value))
        };
        let additions = new
            .iter()
            .filter(|entry| entry.key_span.is_none() && !is_inherited(entry))
            .map(|entry| Addition { after, key: Some(&entry.key), value: entry.value });
        (members, additions.collect())
    }

    /// What a merge key gives in the new text; `None` if it has to go, because its anchor is gone
    /// or has a key that is not wanted.
    fn inherited(&self, merge: Id, wanted: &[Entry]) -> Option<SortedMap<&'a str, Id>> {
        let wanted: SortedSet<&str> = wanted.iter().map(|entry| &*entry.key).collect();
        let mut inherited = SortedMap::new();
        for parent in merged_maps(self.document, merge) {
            // A mapping that is not a plain alias is written out as soon as it would matter.
            let anchor = match self.document.slot(parent).form {
                Form::Alias(anchor) => anchor,
                _ if self.is_untouched(parent) => parent,
                _ => return None,
            };
            if self.replaced.contains(&anchor) {
                return None;
            }
            for (key, value) in self.document.node(anchor).entries() {
                inherited.entry(key).or_insert(value.id());
            }
        }
        inherited.keys().all(|key| wanted.contains(key)).then_some(inherited)
    }

    fn is_untouched(&self, id: Id) -> bool {
        !self.document.originals.contains_key(&id)
            && self.original_members(id).into_iter().all(|member| self.is_untouched(member))
    }

    fn compare_lists(
        &self,
        id: Id,
        old: &[Id],
        new: &[Id],
    ) -> (Vec<Member<'a>>, Vec<Addition<'a>>) {
        let is_flow = matches!(self.document.slot(id).form, Form::Flow);
        let member = |item: &Id| {
            let span = &self.document.slot(*item).span;
            let start = if is_flow { span.start } else { self.dash_before(span.start) };
            Member {
                span: start..span.end,
                value: *item,
                key: None,
                is_kept: false,
                is_merge: false,
            }
        };
        let mut members: Vec<Member<'_>> = old.iter().map(member).collect();
        let indices: SortedMap<Id, usize> = old.iter().copied().zip(0..).collect();
        let mut additions = Vec::new();
        let mut after = None;
        for item in new {
            match indices.get(item) {
                Some(index) => {
                    members[*index].is_kept = true;
                    after = Some(*index);
                }
                None => additions.push(Addition { after, key: None, value: *item }),
            }
        }
        (members, additions)
    }

    fn edit_block(&mut self, members: &[Member<'_>], additions: &[Addition<'_>]) {
        let Some(first_kept) = members.iter().position(|member| member.is_kept) else { return };
        let indent = self.indent_to(members[0].span.start);
        let new_line = format!("{}{indent}", self.layout.newline);
        for addition in additions {
            let value = self.data(addition.value);
            let text = match addition.key {
                Some(key) => self.layout.block_entry(key, &value, &indent),
                None => self.layout.block_item(&value, &indent),
            };
            let (at, text) = match addition.after {
                Some(index) => {
                    (self.line_end(members[index].span.end), format!("{new_line}{text}"))
                }
                None => (members[first_kept].span.start, format!("{text}{new_line}")),
            };
            self.edit(at..at, text);
        }
        for (index, member) in members.iter().enumerate().filter(|(_, member)| !member.is_kept) {
            let end = self.line_end(member.span.end);
            let range = if index < first_kept {
                // What follows moves up, since a dash may stand before the first member.
                member.span.start..self.text.len() - self.text[end..].trim_start().len()
            } else {
                let before = &self.text[..self.line_start(member.span.start)];
                let before = before.trim_suffix('\n');
                before.trim_suffix('\r').len()..end
            };
            self.edit(range, String::new());
        }
    }

    fn edit_flow(&mut self, members: &[Member<'_>], additions: &[Addition<'_>]) {
        let Some(first_kept) = members.iter().position(|member| member.is_kept) else { return };
        let indent = self.own_line_indent(members[0].span.start);
        let separator = match indent {
            Some(indent) => format!(",{}{indent}", self.layout.newline),
            None => ", ".to_owned(),
        };
        for addition in additions {
            let value = self.data(addition.value);
            let text = match addition.key {
                Some(key) => self.layout.flow_entry(key, &value, indent),
                None => self.layout.flow(&value, indent),
            };
            let (at, text) = match addition.after {
                Some(index) => (members[index].span.end, format!("{separator}{text}")),
                None => (members[first_kept].span.start, format!("{text}{separator}")),
            };
            self.edit(at..at, text);
        }
        for (index, member) in members.iter().enumerate().filter(|(_, member)| !member.is_kept) {
            // The member goes with one comma: the next at the beginning, and else the one before.
            let gap = if index < first_kept {
                member.span.end..members[index + 1].span.start
            } else {
                members[index - 1].span.end..member.span.start
            };
            let between = &self.text[gap.clone()];
            let removed = match between.find(',') {
                Some(comma) if between.contains('#') => gap.start + comma..gap.start + comma + 1,
                _ => gap,
            };
            self.edit(removed, String::new());
            self.edit(member.span.clone(), String::new());
        }
    }

    /// Writes a value anew.
    fn replace(&mut self, id: Id, position: Position<'_>) {
        let slot = self.document.slot(id);
        let span = slot.span.clone();
        let data = self.data(id);
        let old = &self.text[span.clone()];
        let bare = skip_properties(old);
        let is_one_line = !bare.is_empty() && !old.contains(['\n', '!']);
        let is_block_scalar = self.text[..span.start].trim_end_matches(' ').ends_with('\n');
        if matches!(slot.form, Form::Scalar)
            && is_one_line
            && !is_block_scalar
            && !data.has_members()
        {
            // The anchor and the kind of quotes stay.
            let text = match (&data, position) {
                (Data::Text(text), _) if bare.starts_with(['"', '\'']) => quoted(text),
                (_, Position::Flow) => self.layout.flow(&data, None),
                _ => self.layout.block(&data, ""),
            };
            return self.edit(span.end - bare.len()..span.end, text);
        }
        self.forget(id);
        let was_in_brackets = matches!(slot.form, Form::Flow) && bare.len() > "{ }".len();
        let space = if span.is_empty() { " " } else { "" };
        match position {
            Position::Value(key) if !was_in_brackets => {
                let text = self.layout.after_colon(&data, &self.indent_to(key.start));
                // A comment after the old value stays on the line of the key.
                let at = if data.has_members() { self.line_end(span.end) } else { span.end };
                self.edit(after_colon(self.text, key.end)..span.end, String::new());
                self.edit(at..at, text);
            }
            Position::Item if !was_in_brackets => {
                let indent = self.indent_to(span.start) + space;
                self.edit(span, format!("{space}{}", self.layout.block(&data, &indent)));
            }
            Position::Flow | Position::Value(_) | Position::Item => {
                let indent = self.json_indent(span.start);
                self.edit(span, format!("{space}{}", self.layout.flow(&data, indent)));
            }
        }
    }

    fn forget(&mut self, id: Id) {
        self.replaced.insert(id);
        for member in self.original_members(id) {
            self.forget(member);
        }
    }

    fn original_members(&self, id: Id) -> Vec<Id> {
        match self.document.original(id) {
            Content::Scalar(_) => Vec::new(),
            Content::List(items) => items.clone(),
            Content::Map(entries) => entries.iter().map(|entry| entry.value).collect(),
        }
    }

    fn line_start(&self, offset: usize) -> usize {
        self.text[..offset].rfind(['\n', '\r']).map_or(0, |end| end + 1)
    }

    fn line_end(&self, offset: usize) -> usize {
        self.text[offset..].find(['\n', '\r']).map_or(self.text.len(), |end| offset + end)
    }

    /// Spaces up to the column of an offset.
    fn indent_to(&self, offset: usize) -> String {
        " ".repeat(self.text[self.line_start(offset)..offset].chars().count())
    }

    /// The blanks before an offset, if nothing else stands before it on its line.
    fn own_line_indent(&self, offset: usize) -> Option<&'a str> {
        let before = self.text[..offset].trim_end_matches([' ', '\t']);
        before.ends_with('\n').then(|| &self.text[before.len()..offset])
    }

    /// The indentation of a line of JSON that is spread over lines.
    fn json_indent(&self, offset: usize) -> Option<&'a str> {
        const LONGEST_KEY: usize = 200;
        let near = self.text.floor_char_boundary(offset.saturating_sub(LONGEST_KEY));
        let (_, line) = self.text[near..offset].rsplit_once('\n')?;
        (self.layout.is_json && !line.contains(['{', '['])).then(|| indentation(line))
    }

    /// The dash of the item at an offset. Comments may stand between them.
    fn dash_before(&self, mut offset: usize) -> usize {
        loop {
            let start = self.line_start(offset);
            let code = self.text[start..offset].split('#').next().unwrap_or("");
            match (code.rfind('-'), self.text[..start].rfind(['\n', '\r'])) {
                (Some(dash), _) => return start + dash,
                (None, Some(line_end)) => offset = line_end,
                (None, None) => return start,
            }
        }
    }
}
