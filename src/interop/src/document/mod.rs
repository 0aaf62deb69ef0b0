//! A file of YAML or JSON as a tree that knows where each value stands, and can be edited.
//!
//! **Reading.** Aliases and merge keys are resolved, so a [`Node`] shows what the file means.
//! A key that a reader asks for counts as used, and [`Node::unused`] gives the others.
//!
//! **Editing.** Edits change the tree, and [`Document::text`] changes as little of the file as
//! gives that tree: comments, order, indentation and line endings stay. An edit concerns only the
//! place that it names. Other users of an anchor keep their values, which are written out if need
//! be. The new text is parsed again and compared with the tree before it is returned.

mod data;
mod node;
mod parse;
mod placeholders;
mod rewrite;
#[cfg(test)]
mod tests;
mod unprintable;
mod usage;

use std::cell::RefCell;
use std::ops::Range;

use hms_machine::sorted::SortedMap;

pub use self::data::Data;
pub use self::node::Node;
use self::usage::Usage;
pub use self::usage::is_misspelling;
use crate::error::BadInput;
use crate::patch::FileChange;
use crate::source::{Place, Source};

/// The largest file, in bytes.
pub const MAX_BYTES: usize = 32 << 20;
/// The most values and keys in a file.
pub const MAX_VALUES: usize = 2_000_000;
/// The deepest nesting of lists and mappings.
pub const MAX_DEPTH: usize = 100;
/// The most values that the aliases of a file may stand for. Each 64 bytes of text count as one
/// more.
pub const MAX_ALIAS_VALUES: usize = 250_000;

/// A value of a [`Document`]. It stays valid through edits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id(usize);

#[derive(Clone, Debug)]
enum Content {
    /// Never a list or a mapping.
    Scalar(Data),
    List(Vec<Id>),
    Map(Vec<Entry>),
}

#[derive(Clone, Debug)]
struct Entry {
    key: String,
    value: Id,
    /// The bytes of the key; `None` if a merge key or an edit brought the entry.
    key_span: Option<Range<usize>>,
}

/// How a value is written in the file.
#[derive(Clone, Debug)]
enum Form {
    Scalar,
    /// A list or mapping by indentation.
    Block,
    /// A list or mapping in brackets.
    Flow,
    /// An alias of this value.
    Alias(Id),
    /// It is not written here: an alias or an edit brought it.
    Absent,
}

#[derive(Clone, Debug)]
struct Slot {
    content: Content,
    form: Form,
    /// Its bytes, with its anchor and tag.
    span: Range<usize>,
    /// The line of its key, or else its own.
    line: Option<usize>,
}

/// The documents of one file.
#[derive(Clone, Debug)]
pub struct Document {
    source: Source,
    is_new: bool,
    slots: Vec<Slot>,
    roots: Vec<Id>,
    /// The `<<` entry of each mapping that has one.
    merges: SortedMap<Id, Entry>,
    /// What edited values held in the file.
    originals: SortedMap<Id, Content>,
    usage: RefCell<Usage>,
    placeholders: Vec<Place>,
}

impl Document {
    /// Parses YAML or JSON.
    ///
    /// # Errors
    /// If the text is malformed, is a template, repeats a key or exceeds a limit.
    pub fn parse(source: &Source) -> Result<Document, BadInput> {
        parse::parse(source)
    }

    /// A file that does not exist yet. It is JSON if its name ends in `.json`.
    pub fn new(name: &str) -> Document {
        Document {
            source: Source { name: name.to_owned(), text: String::new() },
            is_new: true,
            slots: Vec::new(),
            roots: Vec::new(),
            merges: SortedMap::new(),
            originals: SortedMap::new(),
            usage: RefCell::default(),
            placeholders: Vec::new(),
        }
    }

    /// The path of the file.
    pub fn name(&self) -> &str {
        &self.source.name
    }

    /// The values that a deployment tool fills in. Those with a default have it.
    pub fn placeholders(&self) -> &[Place] {
        &self.placeholders
    }

    /// The top value of each document that is not empty.
    pub fn roots(&self) -> impl Iterator<Item = Node<'_>> {
        self.roots.iter().map(|id| self.node(*id)).filter(|root| !root.is_null())
    }

    /// A value, with the edits so far.
    pub fn node(&self, id: Id) -> Node<'_> {
        Node::new(self, id, "")
    }

    /// Sets the value under a path of keys below `at`, and returns it. What is not a mapping on the
    /// way becomes one. Parts that the old value shares with the new one keep their text.
    pub fn set(&mut self, at: Id, path: &[&str], value: impl Into<Data>) -> Id {
        let target = path.iter().fold(at, |map, key| self.entry(map, key));
        self.assign(target, value.into());
        target
    }

    /// Removes the last key of a path below `at`, if it is there.
    pub fn remove(&mut self, at: Id, path: &[&str]) {
        let Some((key, parents)) = path.split_last() else { return };
        let Some(map) = self.node(at).at(parents).map(Node::id) else { return };
        if let Content::Map(entries) = self.content_mut(map) {
            entries.retain(|entry| entry.key != *key);
        }
    }

    /// Inserts an item into a list before `index`, or at its end, and returns it. What is not a
    /// list becomes one.
    pub fn insert(&mut self, list: Id, index: usize, item: impl Into<Data>) -> Id {
        let item = self.add(item.into());
        match self.content_mut(list) {
            Content::List(items) => items.insert(index.min(items.len()), item),
            other => *other = Content::List(vec![item]),
        }
        item
    }

    /// Inserts an item into a list before another, and returns it.
    pub fn insert_before(&mut self, list: Id, next: Id, item: Data) -> Id {
        let index = self.node(list).items().position(|item| item.id() == next);
        self.insert(list, index.unwrap_or(0), item)
    }

    /// Adds a document at the end of the file, and returns its top value.
    pub fn push(&mut self, root: Data) -> Id {
        let root = self.add(root);
        self.roots.push(root);
        root
    }

    /// The text of the file with the edits.
    ///
    /// # Errors
    /// If the file uses a form of YAML in which an edit would change something else too.
    pub fn text(&self) -> Result<String, BadInput> {
        let edited = Source { name: self.source.name.clone(), text: rewrite::rewrite(self) };
        let means_the_tree = Document::parse(&edited)
            .is_ok_and(|again| again.roots().map(Node::data).eq(self.roots().map(Node::data)));
        if means_the_tree {
            return Ok(edited.text);
        }
        Err(BadInput {
            place: Place { file: edited.name, line: None },
            cause: "the file cannot be edited without changing other values".to_owned(),
            fix: "export without --patch, and make the changes by hand".to_owned(),
        })
    }

    /// The file before and after the edits; `None` if they change nothing.
    ///
    /// # Errors
    /// As for [`Document::text`].
    pub fn change(&self) -> Result<Option<FileChange>, BadInput> {
        let has_new_root = self.roots.last().is_some_and(|root| !self.is_written(*root));
        if self.originals.is_empty() && !has_new_root {
            return Ok(None);
        }
        let after = self.text()?;
        Ok(if self.is_new {
            Some(FileChange::created(self.name(), after))
        } else {
            (after != self.source.text).then(|| FileChange::edited(&self.source, after))
        })
    }

    fn slot(&self, id: Id) -> &Slot {
        &self.slots[id.0]
    }

    fn is_written(&self, id: Id) -> bool {
        !matches!(self.slot(id).form, Form::Absent)
    }

    fn original(&self, id: Id) -> &Content {
        self.originals.get(&id).unwrap_or(&self.slot(id).content)
    }

    fn content_mut(&mut self, id: Id) -> &mut Content {
        let content = &mut self.slots[id.0].content;
        self.originals.entry(id).or_insert_with(|| content.clone());
        content
    }

    fn add(&mut self, data: Data) -> Id {
        let content = self.content_of(data);
        self.slots.push(Slot { content, form: Form::Absent, span: 0..0, line: None });
        Id(self.slots.len() - 1)
    }

    fn content_of(&mut self, data: Data) -> Content {
        match data {
            Data::List(items) => {
                Content::List(items.into_iter().map(|item| self.add(item)).collect())
            }
            Data::Map(entries) => Content::Map(
                entries
                    .into_iter()
                    .map(|(key, value)| Entry { key, value: self.add(value), key_span: None })
                    .collect(),
            ),
            scalar => Content::Scalar(scalar),
        }
    }

    /// The value of a key, which is added if it is missing.
    fn entry(&mut self, map: Id, key: &str) -> Id {
        if let Content::Map(entries) = &self.slot(map).content
            && let Some(entry) = entries.iter().find(|entry| entry.key == key)
        {
            return entry.value;
        }
        let value = self.add(Data::Null);
        let entry = Entry { key: key.to_owned(), value, key_span: None };
        match self.content_mut(map) {
            Content::Map(entries) => entries.push(entry),
            other => *other = Content::Map(vec![entry]),
        }
        value
    }

    fn assign(&mut self, id: Id, data: Data) {
        match (self.slot(id).content.clone(), data) {
            (Content::Map(mut kept), Data::Map(entries)) => {
                kept.retain(|old| entries.iter().any(|(key, _)| *key == old.key));
                *self.content_mut(id) = Content::Map(kept);
                for (key, value) in entries {
                    self.set(id, &[&key], value);
                }
            }
            (Content::List(old), Data::List(new)) => {
                let mut unused = &old[..];
                let mut items = Vec::new();
                for item in new {
                    match unused.iter().position(|old| self.node(*old).data() == item) {
                        Some(index) => {
                            items.push(unused[index]);
                            unused = &unused[index + 1..];
                        }
                        None => items.push(self.add(item)),
                    }
                }
                *self.content_mut(id) = Content::List(items);
            }
            (_, data) => *self.content_mut(id) = self.content_of(data),
        }
    }
}

/// Whether a text has this key somewhere, in YAML or JSON. It tells formats apart without parsing,
/// so also in a broken file.
pub fn mentions_key(text: &str, key: &str) -> bool {
    text.match_indices(key).any(|(start, _)| {
        let is_quote = |letter| matches!(letter, '"' | '\'');
        let before = text[..start].trim_end_matches(is_quote).trim_end_matches([' ', '\t']);
        let after = text[start + key.len()..].trim_start_matches(is_quote);
        let starts_entry = before.is_empty() || before.ends_with(['\n', '\r', '{', ',', '-']);
        starts_entry && after.trim_start_matches(' ').starts_with(':')
    })
}
