//! Reading a value of a document. No message quotes a value, since it may be a secret.

use std::ops::Range;

use super::parse::template_error;
use super::usage::{Mark, is_misspelling};
use super::{Content, Data, Document, Id};
use crate::error::BadInput;
use crate::source::Place;

/// A value of a [`Document`].
#[derive(Clone, Copy, Debug)]
pub struct Node<'a> {
    document: &'a Document,
    id: Id,
    /// The key under which it was found, for messages.
    key: &'a str,
}

impl<'a> Node<'a> {
    pub(super) fn new(document: &'a Document, id: Id, key: &'a str) -> Node<'a> {
        Node { document, id, key }
    }

    /// Its handle for edits.
    pub fn id(self) -> Id {
        self.id
    }

    /// The line of its key, or else its own. Inside an alias it is the line in the anchor.
    pub fn place(self) -> Place {
        Place { file: self.document.name().to_owned(), line: self.document.slot(self.id).line }
    }

    /// The place of a line of its text, from 1. Only a block keeps the lines of its text.
    pub fn place_inside(self, line: usize) -> Place {
        let written = self.document.source.text[self.span()].lines().count();
        let is_block = written >= self.as_str().unwrap_or("").trim().lines().count().max(2);
        let mut place = self.place();
        place.line = place.line.map(|first| if is_block { first + line } else { first });
        place
    }

    /// Its bytes in the file as it was parsed; empty if an edit added it.
    pub fn span(self) -> Range<usize> {
        self.document.slot(self.id).span.clone()
    }

    /// Whether it is `null` or left empty.
    pub fn is_null(self) -> bool {
        matches!(self.content(), Content::Scalar(Data::Null))
    }

    /// Whether it is a mapping.
    pub fn is_map(self) -> bool {
        matches!(self.content(), Content::Map(_))
    }

    /// Whether it is a list.
    pub fn is_list(self) -> bool {
        matches!(self.content(), Content::List(_))
    }

    /// The value of a key, which then counts as used. A key whose value is null counts as missing.
    pub fn get(self, key: &str) -> Option<Node<'a>> {
        let mut usage = self.document.usage.borrow_mut();
        if let Some((_, value)) = self.entries().find(|(name, _)| *name == key) {
            usage.raise(value.id.0, Mark::Key);
            return Some(value).filter(|value| !value.is_null());
        }
        for (_, value) in self.entries().filter(|(name, _)| is_misspelling(name, key)) {
            usage.meant.entry(value.id.0).or_insert_with(|| key.to_owned());
        }
        None
    }

    /// Counts it and everything below it as used.
    pub fn mark_all(self) {
        self.document.usage.borrow_mut().raise(self.id.0, Mark::All);
    }

    /// Whether a reader has asked for its key, and has not passed over it as a whole.
    pub fn is_read(self) -> bool {
        self.mark() == Mark::Key
    }

    /// The topmost values below it that are not used, after their parents' keys and theirs.
    pub fn unused(self) -> Vec<(&'a str, &'a str, Node<'a>)> {
        if self.mark() == Mark::All {
            return Vec::new();
        }
        let mut unused = Vec::from_iter(self.items().flat_map(Node::unused));
        for (key, value) in self.entries().filter(|(_, value)| !value.is_null()) {
            if value.is_used() {
                unused.extend(value.unused());
            } else {
                unused.push((self.key, key, value));
            }
        }
        unused
    }

    /// The key that a reader has missed in its mapping, if its own is nearly that.
    pub fn meant_key(self) -> Option<String> {
        self.document.usage.borrow().meant.get(&self.id.0).cloned()
    }

    /// The value under a path of keys.
    pub fn at(self, path: &[&str]) -> Option<Node<'a>> {
        path.iter().try_fold(self, |node, key| node.get(key))
    }

    /// As [`Node::at`], where anything but a mapping on the way is a mistake.
    ///
    /// # Errors
    /// If there is such a value.
    pub fn find(self, path: &[&str]) -> Result<Option<Node<'a>>, BadInput> {
        let mut node = self;
        for key in path {
            match node.mapping()?.get(key) {
                Some(value) => node = value,
                None => return Ok(None),
            }
        }
        Ok(Some(node))
    }

    /// The items of the list under a path; none if the path is missing.
    ///
    /// # Errors
    /// If something else is there.
    pub fn list_at(self, path: &[&str]) -> Result<Vec<Node<'a>>, BadInput> {
        match self.find(path)? {
            Some(list) if !list.is_list() => Err(list.expected("a list")),
            list => Ok(list.into_iter().flat_map(Node::items).collect()),
        }
    }

    /// The keys and values of a mapping, in order; none of anything else.
    pub fn entries(self) -> impl Iterator<Item = (&'a str, Node<'a>)> {
        let entries = if let Content::Map(entries) = self.content() { &entries[..] } else { &[] };
        entries
            .iter()
            .map(move |entry| (&*entry.key, Node::new(self.document, entry.value, &entry.key)))
    }

    /// The items of a list; none of anything else.
    pub fn items(self) -> impl Iterator<Item = Node<'a>> {
        let items = if let Content::List(items) = self.content() { &items[..] } else { &[] };
        items.iter().map(move |item| Node::new(self.document, *item, self.key))
    }

    /// The text of a string, a number or a Boolean.
    pub fn as_str(self) -> Option<&'a str> {
        match self.content() {
            Content::Scalar(Data::Text(text) | Data::Literal(text)) => Some(text),
            Content::Scalar(_) | Content::List(_) | Content::Map(_) => None,
        }
    }

    /// Itself, if it is a mapping.
    ///
    /// # Errors
    /// If it is not.
    pub fn mapping(self) -> Result<Node<'a>, BadInput> {
        if self.is_map() { Ok(self) } else { Err(self.expected("a mapping")) }
    }

    /// The text of a scalar.
    ///
    /// # Errors
    /// If it is none, or has a placeholder of Helm or Jinja.
    pub fn text(self) -> Result<&'a str, BadInput> {
        self.as_str().filter(|text| !text.contains("{{")).ok_or_else(|| self.expected("a string"))
    }

    /// A whole number from 0, also in quotes.
    ///
    /// # Errors
    /// If it is none.
    pub fn count(self) -> Result<u32, BadInput> {
        // YAML 1.1 reads a leading zero as octal, and 1.2 does not.
        let text = self.as_str().filter(|text| *text == "0" || !text.starts_with('0'));
        text.and_then(|text| text.parse().ok())
            .ok_or_else(|| self.expected("a whole number from 0 to 4294967295"))
    }

    /// A finite number, also in quotes.
    ///
    /// # Errors
    /// If it is none.
    pub fn number(self) -> Result<f64, BadInput> {
        let number = self.as_str().and_then(|text| text.parse::<f64>().ok());
        number.filter(|number| number.is_finite()).ok_or_else(|| self.expected("a number"))
    }

    /// A Boolean, also in the words of YAML 1.1.
    ///
    /// # Errors
    /// If it is none.
    pub fn switch(self) -> Result<bool, BadInput> {
        match self.as_str().map(str::to_ascii_lowercase).as_deref() {
            Some("true" | "yes" | "on") => Ok(true),
            Some("false" | "no" | "off") => Ok(false),
            _ => Err(self.expected("true or false")),
        }
    }

    /// A copy of it.
    pub fn data(self) -> Data {
        match self.content() {
            Content::Scalar(scalar) => scalar.clone(),
            Content::List(_) => Data::list(self.items().map(Node::data)),
            Content::Map(_) => Data::map(self.entries().map(|(key, value)| (key, value.data()))),
        }
    }

    /// A mistake at this value.
    pub fn error(self, cause: impl Into<String>, fix: impl Into<String>) -> BadInput {
        BadInput { place: self.place(), cause: cause.into(), fix: fix.into() }
    }

    /// The mistake that this value is not `what`, such as "a duration like 1.5s".
    pub fn expected(self, what: &str) -> BadInput {
        let text = self.as_str().unwrap_or("");
        if text.contains("{{") {
            return template_error(self.place());
        }
        let name = match self.key {
            "" => "the value".to_owned(),
            key => format!("`{}`", key.escape_debug()),
        };
        if text.contains("${") {
            let fix = "fill the variables in first, for example with `envsubst`";
            return self.error(format!("{name} is a variable, not {what}"), fix);
        }
        self.error(format!("{name} is not {what}"), format!("write {what}"))
    }

    fn mark(self) -> Mark {
        self.document.usage.borrow().get(self.id.0)
    }

    /// A reader that searches a tree asks only for the keys that it finds deep in it.
    fn is_used(self) -> bool {
        self.mark() != Mark::Unused
            || self.items().chain(self.entries().map(|(_, value)| value)).any(Node::is_used)
    }

    fn content(self) -> &'a Content {
        &self.document.slot(self.id).content
    }
}
