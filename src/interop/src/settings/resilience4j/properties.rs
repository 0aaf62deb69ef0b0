//! The properties of a Spring application, from YAML or a `.properties` file, and edits of them.
//!
//! Only `resilience4j.*`, Tomcat's settings, addresses, timeouts, retries, and the application's
//! name and profile are kept: the rest may be secret.
//! Sources: Spring Boot's "Externalized Configuration", and `java.util.Properties.load`.

use std::cell::Cell;
use std::ops::Range;

use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::settings::directives::{Edits, bad_line, refuse_large};
use crate::settings::unread::is_of_calls;
use crate::source::{Place, Source};

/// The most parts that the key of a setting has; longer keys are cut.
const PARTS_MAX: usize = 6;

/// A key with its value.
#[derive(Clone, Debug)]
pub(in crate::settings) struct Property {
    /// The parts of its key, as they are written.
    pub(in crate::settings) path: Vec<String>,
    /// Empty for a list.
    pub(in crate::settings) value: String,
    pub(in crate::settings) place: Place,
    /// Whether the reader has asked for it.
    pub(super) is_used: Cell<bool>,
    site: Site,
}

#[derive(Clone, Debug)]
enum Site {
    Node(Id),
    /// The bytes of the value in a `.properties` file.
    Bytes(Range<usize>),
}

/// One file.
#[derive(Debug)]
pub(in crate::settings) struct Properties<'a> {
    pub(super) source: &'a Source,
    /// Those of the documents that apply without a profile.
    pub(in crate::settings) all: Vec<Property>,
    /// Where documents for a profile say so.
    pub(in crate::settings) profiles: Vec<Place>,
    /// `None` for a `.properties` file.
    document: Option<Document>,
    /// The mappings of a YAML file, with their keys.
    maps: Vec<(Vec<String>, Id)>,
    edits: Edits,
}

/// A part of a key as relaxed binding compares it: `maxAttempts`, `max-attempts`, `max_attempts`.
pub(super) fn relaxed(part: &str) -> String {
    part.to_lowercase().replace(['-', '_'], "")
}

impl Property {
    /// Whether its key is this one, which is given in the relaxed form.
    pub(super) fn is(&self, key: &[&str]) -> bool {
        self.path.iter().map(|part| relaxed(part)).eq(key.iter().copied())
    }

    fn names_profile(&self) -> bool {
        self.is(&["spring", "profiles"]) || self.is(&["spring", "config", "activate", "onprofile"])
    }

    fn is_needed(&self) -> bool {
        is_of_resilience4j(&self.path)
            || self.is(&["spring", "application", "name"])
            || self.path.iter().take(2).eq(["server", "tomcat"])
            || self.is(&["spring", "threads", "virtual", "enabled"])
            || self.is(&["spring", "datasource", "hikari", "maximumpoolsize"])
            || self.names_profile()
            || is_of_calls(&self.path.concat())
            || self.value.contains("://")
            || self
                .path
                .last()
                .is_some_and(|key| matches!(&*relaxed(key), "host" | "bootstrapservers"))
    }
}

fn is_of_resilience4j(path: &[String]) -> bool {
    path.first().is_some_and(|first| relaxed(first) == "resilience4j")
}

impl<'a> Properties<'a> {
    pub(in crate::settings) fn parse(source: &'a Source) -> Result<Properties<'a>, BadInput> {
        refuse_large(source)?;
        let mut file = Properties {
            source,
            all: Vec::new(),
            profiles: Vec::new(),
            document: None,
            maps: Vec::new(),
            edits: Edits::default(),
        };
        let has_assignment = source.text.lines().any(|line| {
            let key = line.split_once('=').map_or("", |(key, _)| key.trim());
            key.starts_with("resilience4j.") && !key.contains([':', ' '])
        });
        if has_assignment || source.name.ends_with(".properties") {
            for properties in parse_lines(source)? {
                file.add_document(properties, Vec::new());
            }
        } else {
            let document = Document::parse(source)?;
            for root in document.roots() {
                let mut properties = Vec::new();
                let mut maps = Vec::new();
                flatten(root.mapping()?, Vec::new(), &mut properties, &mut maps);
                file.add_document(properties, maps);
            }
            file.document = Some(document);
        }
        Ok(file)
    }

    fn add_document(&mut self, properties: Vec<Property>, maps: Vec<(Vec<String>, Id)>) {
        match properties.iter().find(|property| property.names_profile()) {
            Some(profile) if profile.value != "default" => {
                self.profiles.push(profile.place.clone());
            }
            _ => {
                self.all.extend(properties);
                self.maps.extend(maps);
            }
        }
    }

    /// Sets the property `name`, given in camel case, of the instance with the key `instance`.
    pub(super) fn set(&mut self, instance: &[String], name: &str, value: Data) {
        // The name of an instance is compared as it is.
        let leads_there = |path: &[String]| {
            let mut pairs = path.iter().zip(instance).enumerate();
            pairs.all(|(at, (ours, theirs))| {
                ours == theirs || at < 3 && relaxed(ours) == relaxed(theirs)
            })
        };
        let own = Vec::from_iter(
            self.all
                .iter()
                .filter(|property| property.path.len() > 4 && leads_there(&property.path)),
        );
        let existing = own.iter().rfind(|property| relaxed(&property.path[4]) == relaxed(name));
        let all =
            Vec::from_iter(self.all.iter().filter(|property| is_of_resilience4j(&property.path)));
        let uses_dashes =
            all.iter().any(|property| property.path.get(4).is_some_and(|key| key.contains('-')));
        let name = if uses_dashes { with_dashes(name) } else { name.to_owned() };
        if let Some(document) = &mut self.document {
            if let Some(Site::Node(id)) = existing.map(|property| &property.site) {
                document.set(*id, &[], value);
                return;
            }
            let maps = self.maps.iter().filter(|(path, _)| path.len() <= 4 && leads_there(path));
            let (depth, map) = match maps.max_by_key(|(path, _)| path.len()) {
                Some((path, id)) => (path.len(), *id),
                None => {
                    let root = document.push(Data::Map(Vec::new()));
                    self.maps.push((Vec::new(), root));
                    (0, root)
                }
            };
            let path = Vec::from_iter(instance[depth..].iter().chain([&name]).map(String::as_str));
            document.set(map, &path, value);
        } else if let Data::Text(value) | Data::Literal(value) = value {
            let bytes = |property: &&Property| match &property.site {
                Site::Bytes(range) => Some(range.clone()),
                Site::Node(_) => None,
            };
            if let Some(range) = existing.and_then(bytes) {
                return self.edits.replace(self.source, range, value);
            }
            let end = own.last().or(all.last()).and_then(bytes).map_or(0, |range| range.end);
            let bracketed = |part: &String| {
                if part.contains('.') { format!("[{part}]") } else { part.clone() }
            };
            let key = Vec::from_iter(instance.iter().map(bracketed)).join(".");
            self.edits.add_line_below(self.source, end, &format!("{key}.{name}={value}"));
        }
    }

    /// The file after the edits.
    pub(super) fn edited(self) -> Result<Source, BadInput> {
        let text = match &self.document {
            Some(document) => document.text()?,
            None => self.edits.apply(&[self.source]).remove(0).text,
        };
        Ok(Source { name: self.source.name.clone(), text })
    }
}

fn with_dashes(camel_case: &str) -> String {
    let mut name = String::new();
    for letter in camel_case.chars() {
        if letter.is_ascii_uppercase() {
            name.push('-');
        }
        name.push(letter.to_ascii_lowercase());
    }
    name
}

/// The parts of a key. Dots separate them, except in brackets.
fn split_key(key: &str) -> impl Iterator<Item = String> {
    let pieces = key.split(['[', ']']).enumerate();
    let parts = pieces.flat_map(|(at, piece)| piece.split(move |sign| at % 2 == 0 && sign == '.'));
    parts.filter(|part| !part.is_empty()).take(PARTS_MAX).map(str::to_owned)
}

fn flatten(
    node: Node<'_>,
    path: Vec<String>,
    properties: &mut Vec<Property>,
    maps: &mut Vec<(Vec<String>, Id)>,
) {
    if node.is_map() && path.len() < PARTS_MAX {
        for (key, value) in node.entries() {
            // A long key is none of ours, and copying it for each value below would be slow.
            if key.len() <= 1_000 {
                flatten(
                    value,
                    path.iter().cloned().chain(split_key(key)).collect(),
                    properties,
                    maps,
                );
            }
        }
        if path.is_empty() || is_of_resilience4j(&path) {
            maps.push((path, node.id()));
        }
    } else if !is_of_resilience4j(&path) && node.items().any(Node::is_map) {
        // The routes of Spring Cloud Gateway have addresses.
        node.items().for_each(|item| flatten(item, path.clone(), properties, maps));
    } else if !node.is_null() || path.len() == 4 {
        let value = node.as_str().unwrap_or("").to_owned();
        let property = Property {
            path,
            value,
            place: node.place(),
            is_used: Cell::default(),
            site: Site::Node(node.id()),
        };
        properties.extend(property.is_needed().then_some(property));
    }
}

/// The documents of a `.properties` file, which `#---` separates.
fn parse_lines(source: &Source) -> Result<Vec<Vec<Property>>, BadInput> {
    let mut documents = Vec::new();
    let mut properties = Vec::new();
    let mut next_start = 0;
    let mut lines = source.text.split_inclusive('\n').zip(1..);
    while let Some((raw, number)) = lines.next() {
        let start = next_start + raw.len() - raw.trim_start().len();
        next_start += raw.len();
        if matches!(raw.trim_end(), "#---" | "!---") {
            documents.push(std::mem::take(&mut properties));
        }
        if raw.trim().is_empty() || raw.trim_start().starts_with(['#', '!']) {
            continue;
        }
        if raw.trim_start().starts_with("{%") || raw.trim_start().starts_with("{{") {
            return Err(bad_line(source, number, "the file is a template", "render it first"));
        }
        let mut last = raw;
        while is_continued(last) {
            let Some((more, _)) = lines.next() else { break };
            next_start += more.len();
            last = more;
        }
        let line = source.text[start..next_start].trim_end();
        let key_end = line.find(['=', ':', ' ', '\t']).unwrap_or(line.len());
        let rest = line[key_end..].trim_start();
        let value = rest.trim_prefix(['=', ':']).trim_start();
        let joined = |text: &str| -> String {
            text.lines().map(|piece| piece.trim().trim_end_matches('\\')).collect()
        };
        let end = start + line.len();
        let property = Property {
            path: split_key(&joined(&line[..key_end])).collect(),
            value: joined(value),
            place: Place { file: source.name.clone(), line: Some(number) },
            is_used: Cell::default(),
            site: Site::Bytes(end - value.len()..end),
        };
        properties.extend(property.is_needed().then_some(property));
    }
    documents.push(properties);
    Ok(documents)
}

/// Whether a line ends in an odd number of backslashes.
fn is_continued(line: &str) -> bool {
    let line = line.trim_end_matches(['\r', '\n']);
    (line.len() - line.trim_end_matches('\\').len()) % 2 == 1
}
