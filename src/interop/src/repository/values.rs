//! The values of a Helm release, and which of them fills a field.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;

use super::changes::{self, Action, yaml};
use super::objects::{Leaf, kind, leaves, name, objects};
use crate::document::{Data, Document, Node};
use crate::error::BadInput;
use crate::source::{Place, Source};

/// One file or block of values.
#[derive(Clone, Debug)]
pub struct Values {
    /// The YAML that Helm gets, with the name of the file that has it.
    pub source: Source,
    /// Whether that is the text of the whole file.
    pub is_file: bool,
    leaves: Vec<Leaf>,
}

impl Values {
    /// Those of a file. Helm says what is wrong with it.
    pub fn of_file(source: Source) -> Values {
        let leaves =
            Document::parse(&source).map(|document| document.roots().flat_map(leaves).collect());
        Values { leaves: leaves.unwrap_or_default(), source, is_file: true }
    }

    /// Those of a mapping, or of a string with YAML.
    ///
    /// # Errors
    /// If they cannot be written as YAML.
    pub fn of_node(node: Node<'_>) -> Result<Values, BadInput> {
        let name = node.place().file;
        let Some(text) = node.as_str() else {
            return Ok(Values {
                source: Source { name, text: yaml(node.data())? },
                is_file: false,
                leaves: leaves(node),
            });
        };
        let mut values = Values::of_file(Source { name, text: text.to_owned() });
        for leaf in &mut values.leaves {
            leaf.place = node.place_inside(leaf.place.line.unwrap_or(1));
        }
        Ok(Values { is_file: false, ..values })
    }

    /// The same file with one value set.
    ///
    /// # Errors
    /// If it cannot be edited.
    pub fn with(&self, edit: &ValueEdit) -> Result<Values, BadInput> {
        let mut document = Document::parse(&self.source)?;
        let root = document.roots().last().map(Node::id);
        let root = root.unwrap_or_else(|| document.push(Data::Map(Vec::new())));
        document.set(
            root,
            &Vec::from_iter(edit.path.iter().map(String::as_str)),
            edit.value.clone(),
        );
        Ok(Values::of_file(Source { name: self.source.name.clone(), text: document.text()? }))
    }
}

/// The values that count, by their text.
pub(super) struct Effective<'a>(SortedMap<&'a str, Vec<&'a Leaf>>);

impl<'a> Effective<'a> {
    /// Later layers win.
    pub(super) fn of(layers: &'a [Values]) -> Effective<'a> {
        let all = layers.iter().flat_map(|layer| &layer.leaves);
        let mut by_text: SortedMap<&str, Vec<&Leaf>> = SortedMap::new();
        for leaf in SortedMap::from_iter(all.map(|leaf| (&leaf.path, leaf))).into_values() {
            by_text.entry(&leaf.text).or_default().push(leaf);
        }
        Effective(by_text)
    }

    /// The values that may have filled a field, each with its likeness; the best first. They have
    /// its text, and either its key or one that the template names beside it.
    fn candidates(&self, field: &Leaf, template: &str) -> Vec<(usize, &'a Leaf)> {
        let Some(equal) = self.0.get(field.text.as_str()) else { return Vec::new() };
        let key = format!("{}:", field.key());
        let lines = Vec::from_iter(template.lines().filter(|line| line.contains(&key)));
        let mut rated = Vec::new();
        for value in equal {
            let keys = field.path.iter().rev().zip(value.path.iter().rev());
            let shared = keys.take_while(|(ours, theirs)| ours == theirs).count();
            let is_named = lines.iter().any(|line| line.contains(&format!(".{}", value.key())));
            if shared > 0 || is_named {
                let is_used = |depth: &usize| {
                    template.contains(&format!(".Values.{}", value.path[..*depth].join(".")))
                };
                let used = (1..=value.path.len()).take_while(is_used).count();
                rated.push((shared + usize::from(is_named) + used, *value));
            }
        }
        rated.shared_sort_by_key(|(likeness, _)| std::cmp::Reverse(*likeness));
        rated
    }

    /// The place of the value behind a field, unless several fit equally well.
    pub(super) fn place_of(&self, field: &Leaf, template: &str) -> Option<Place> {
        match self.candidates(field, template)[..] {
            [(best, _), (second, _), ..] if best == second => None,
            [(_, value), ..] => Some(value.place.clone()),
            [] => None,
        }
    }
}

/// A new value under some keys.
#[derive(Clone, Debug)]
pub struct ValueEdit {
    path: Vec<String>,
    value: Data,
}

/// The edits of values that may bring the output of a template nearer to `wanted`. Only rendering
/// them tells.
///
/// # Errors
/// If a text is no YAML.
pub fn likely_edits(
    rendered: &Source,
    wanted: &str,
    template: &str,
    layers: &[Values],
) -> Result<Vec<ValueEdit>, BadInput> {
    const TRIED: usize = 4;
    let effective = Effective::of(layers);
    let document = Document::parse(rendered)?;
    let mut edits = Vec::new();
    for change in changes::between(rendered, wanted)? {
        let changed = objects(&document)
            .into_iter()
            .filter(|object| kind(*object) == change.kind && name(*object) == change.name);
        let fields = Vec::from_iter(changed.flat_map(leaves));
        for operation in change.operations {
            let Action::Replace(value) = operation.action else { continue };
            let Some(field) = fields.iter().find(|field| field.path == operation.path) else {
                continue;
            };
            for (_, leaf) in effective.candidates(field, template).into_iter().take(TRIED) {
                edits.push(ValueEdit { path: leaf.path.clone(), value: value.clone() });
            }
        }
    }
    Ok(edits)
}
