//! How manifests differ, object by object, as operations of JSON Patch (RFC 6902).

use hms_machine::sorted::{SortedMap, SortedSet};

use super::objects::{kind, name, namespace, objects};
use crate::document::{Data, Document, Node};
use crate::error::BadInput;
use crate::source::Source;

/// A changed or new object.
#[derive(Clone, Debug)]
pub(super) struct Change {
    pub(super) kind: String,
    pub(super) name: String,
    /// Its namespace, if another one has an object of this kind and name.
    pub(super) namespace: Option<String>,
    /// The whole object, if it is new.
    pub(super) new: Option<Data>,
    pub(super) operations: Vec<Operation>,
}

#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub(super) path: Vec<String>,
    pub(super) action: Action,
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    Add(Data),
    Replace(Data),
    Remove,
    /// Makes the patch fail if a list has been reordered since.
    Test(Data),
}

impl Operation {
    pub(super) fn to_data(&self) -> Data {
        let steps = self.path.iter().map(|key| key.replace('~', "~0").replace('/', "~1"));
        let path = format!("/{}", Vec::from_iter(steps).join("/"));
        let (verb, value) = match &self.action {
            Action::Add(value) => ("add", Some(value)),
            Action::Replace(value) => ("replace", Some(value)),
            Action::Remove => ("remove", None),
            Action::Test(value) => ("test", Some(value)),
        };
        let value = value.map(|value| ("value", value.clone()));
        Data::map([("op", verb.into()), ("path", path.into())].into_iter().chain(value))
    }
}

/// The objects that are new or different in `after`.
pub(super) fn between(before: &Source, after: &str) -> Result<Vec<Change>, BadInput> {
    let after = Document::parse(&Source { name: before.name.clone(), text: after.to_owned() })?;
    let before = Document::parse(before)?;
    let mut known: SortedMap<_, Vec<Node<'_>>> = SortedMap::new();
    for object in objects(&before) {
        known.entry((kind(object), name(object))).or_default().push(object);
    }
    let mut changes = Vec::new();
    for object in objects(&after) {
        let namesakes = known.get(&(kind(object), name(object))).map_or(&[][..], Vec::as_slice);
        let old = namesakes.iter().find(|old| namespace(**old) == namespace(object));
        let mut operations = Vec::new();
        if let Some(old) = old {
            compare(*old, object, &[], &mut operations);
            if operations.is_empty() {
                continue;
            }
        }
        changes.push(Change {
            kind: kind(object).to_owned(),
            name: name(object).to_owned(),
            namespace: namespace(object).filter(|_| namesakes.len() > 1).map(str::to_owned),
            new: old.is_none().then(|| object.data()),
            operations,
        });
    }
    Ok(changes)
}

fn compare(old: Node<'_>, new: Node<'_>, path: &[String], operations: &mut Vec<Operation>) {
    if old.data() == new.data() {
        return;
    }
    let below = |key: &str| [path, &[key.to_owned()]].concat();
    if old.is_map() && new.is_map() {
        let is_item = path.last().is_some_and(|step| step.parse::<usize>().is_ok());
        if is_item && let Some(name) = old.get("name") {
            operations.push(Operation { path: below("name"), action: Action::Test(name.data()) });
        }
        for (key, _) in
            old.entries().filter(|(key, value)| !value.is_null() && new.get(key).is_none())
        {
            operations.push(Operation { path: below(key), action: Action::Remove });
        }
        for (key, value) in new.entries().filter(|(_, value)| !value.is_null()) {
            let path = below(key);
            match old.get(key) {
                Some(earlier) => compare(earlier, value, &path, operations),
                None => operations.push(Operation { path, action: Action::Add(value.data()) }),
            }
        }
    } else if old.is_list() && new.is_list() && old.items().count() == new.items().count() {
        for (index, (earlier, item)) in old.items().zip(new.items()).enumerate() {
            compare(earlier, item, &below(&index.to_string()), operations);
        }
    } else {
        operations.push(Operation { path: path.to_vec(), action: Action::Replace(new.data()) });
    }
}

/// What has to be set or added to make `after` of `before`, each as a text that is only compared.
/// Secrets and their checksums are left out, since charts fill them at random.
///
/// # Errors
/// If a text is no YAML.
pub fn steps(before: &Source, after: &str) -> Result<SortedSet<String>, BadInput> {
    let mut steps = SortedSet::new();
    for Change { kind, name, new, operations, .. } in between(before, after)? {
        steps.extend(new.map(|_| format!("{kind} {name}")));
        for Operation { path, action } in operations {
            let is_volatile = kind == "Secret" || path.iter().any(|key| key.contains("checksum"));
            if !is_volatile && !matches!(action, Action::Test(_)) {
                steps.insert(format!("{kind} {name} {path:?} {action:?}"));
            }
        }
    }
    Ok(steps)
}

pub(super) fn yaml(data: Data) -> Result<String, BadInput> {
    let mut document = Document::new("patch.yaml");
    document.push(data);
    document.text()
}

/// The changes of rendered manifests as lines for a person, who makes them in `template`.
///
/// # Errors
/// If a text is no YAML.
pub fn describe(before: &Source, after: &str, template: &str) -> Result<Vec<String>, BadInput> {
    let mut lines = Vec::new();
    let indented =
        |data| yaml(data).map(|text| Vec::from_iter(text.lines().map(|line| format!("  {line}"))));
    for change in between(before, after)? {
        let object = format!("{} {}", change.kind.escape_debug(), change.name.escape_debug());
        if let Some(new) = change.new {
            lines.push(format!("add the {object}:"));
            lines.extend(indented(new)?);
        }
        for Operation { path, action } in change.operations {
            let field = path.join(".").escape_debug().to_string();
            match action {
                Action::Add(value) | Action::Replace(value) => {
                    let origin = path.last().and_then(|key| value_behind(key, template));
                    let origin = origin.map(|name| format!(" (from the value `{name}`)"));
                    lines.push(format!("in the {object}, set{}:", origin.unwrap_or_default()));
                    lines.extend(indented(Data::map([(field.as_str(), value)]))?);
                }
                Action::Remove => lines.push(format!("in the {object}, remove {field}")),
                Action::Test(_) => {}
            }
        }
    }
    Ok(lines)
}

/// The value of a chart that fills a key, if the template has that key only once.
fn value_behind<'a>(key: &str, template: &'a str) -> Option<&'a str> {
    let start = format!("{key}:");
    let lines =
        Vec::from_iter(template.lines().filter(|line| line.trim_start().starts_with(&start)));
    let [line] = lines[..] else { return None };
    line.split_once(".Values.")?.1.split([' ', '}', '|', ')']).next()
}
