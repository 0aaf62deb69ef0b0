//! Leads from the lines of rendered manifests to lines that the user can open.
//!
//! Renderers keep no record of that, so a field is matched by its keys and its value. Without a
//! match, its place is the template or the kustomization, without a line.

use hms_machine::sorted::SortedMap;

use super::objects::{Leaf, kind, leaves, name, objects};
use super::values::{Effective, Values};
use crate::document::{Document, Node};
use crate::error::BadInput;
use crate::source::{Place, STANDARD_INPUT, Source, rendered_from};

/// The origin of each rendered line.
#[derive(Clone, Debug, Default)]
pub struct Origins(SortedMap<Place, Place>);

impl FromIterator<(Place, Place)> for Origins {
    fn from_iter<T: IntoIterator<Item = (Place, Place)>>(pairs: T) -> Origins {
        Origins(pairs.into_iter().collect())
    }
}

impl Origins {
    /// The place in a real file.
    pub fn of(&self, place: &Place) -> Place {
        // The values of a release may be rendered themselves.
        let place = self.0.get(place).unwrap_or(place);
        let place = self.0.get(place).unwrap_or(place);
        match rendered_from(&place.file) {
            // The user can print the same text again.
            Some(STANDARD_INPUT) => Place { file: STANDARD_INPUT.to_owned(), line: place.line },
            Some(file) => Place { file: file.to_owned(), line: None },
            None => place.clone(),
        }
    }

    /// An error with its place in a real file.
    pub fn blame(&self, error: BadInput) -> BadInput {
        BadInput { place: self.of(&error.place), ..error }
    }

    /// Adds the output of a template, which got these layers of values.
    pub fn add_template(&mut self, rendered: &Source, template: &Source, layers: &[Values]) {
        let Ok(document) = Document::parse(rendered) else { return };
        let mut literal: SortedMap<&str, Option<usize>> = SortedMap::new();
        for (text, line) in template.text.lines().zip(1..) {
            literal
                .entry(text.trim())
                .and_modify(|repeated| *repeated = None)
                .or_insert(Some(line));
        }
        for (text, line) in rendered.text.lines().zip(1..) {
            if let Some(origin) = literal.get(text.trim()) {
                let place = Place { file: rendered.name.clone(), line: Some(line) };
                self.0.insert(place, Place { file: template.name.clone(), line: *origin });
            }
        }
        let effective = Effective::of(layers);
        for field in document.roots().flat_map(leaves) {
            if let Some(origin) = effective.place_of(&field, &template.text) {
                self.0.entry(field.place).or_insert(origin);
            }
        }
    }

    /// Adds the output of an overlay. Its own `inputs` stand before those of its bases.
    pub fn add_overlay(&mut self, rendered: &Source, inputs: &[Source]) {
        let Ok(document) = Document::parse(rendered) else { return };
        let inputs = Vec::from_iter(inputs.iter().filter_map(|input| Document::parse(input).ok()));
        let stated = Vec::from_iter(inputs.iter().flat_map(objects));
        for object in objects(&document) {
            // An overlay may add a prefix and a suffix to the name.
            let mut versions = stated.clone();
            versions.retain(|version| {
                kind(*version) == kind(object) && name(object).contains(name(*version))
            });
            let Some(own_name) =
                versions.iter().map(|version| name(*version)).max_by_key(|name| name.len())
            else {
                continue;
            };
            versions.retain(|version| name(*version) == own_name);
            let counts = stated.iter().filter_map(|root| replica_count(*root, own_name));
            let known = Vec::from_iter(counts.chain(versions.into_iter().flat_map(leaves)));
            for field in leaves(object) {
                if let Some(origin) = origin_among(&known, &field) {
                    self.0.insert(field.place, origin.place.clone());
                }
            }
        }
    }
}

/// The leaf that states a rendered field, in the first file that has one.
fn origin_among<'a>(known: &'a [Leaf], field: &Leaf) -> Option<&'a Leaf> {
    let mut equal = known.iter().filter(|leaf| {
        leaf.text == field.text && leaf.item_names == field.item_names && keys(leaf).eq(keys(field))
    });
    let first = equal.clone().next()?;
    // Only their positions tell items without names apart.
    equal
        .find(|leaf| leaf.place.file == first.place.file && leaf.path == field.path)
        .or(Some(first))
}

/// A patch has the items of a list at other positions.
fn keys(leaf: &Leaf) -> impl Iterator<Item = &String> {
    leaf.path.iter().filter(|step| step.parse::<usize>().is_err())
}

/// A kustomization's entry in `replicas`, as the field that it sets.
fn replica_count(kustomization: Node<'_>, workload: &str) -> Option<Leaf> {
    let mut entries = kustomization.get("replicas")?.items();
    let count = entries
        .find(|entry| entry.get("name").and_then(Node::as_str) == Some(workload))?
        .get("count")?;
    Some(Leaf {
        path: vec!["spec".to_owned(), "replicas".to_owned()],
        item_names: Vec::new(),
        text: count.as_str()?.to_owned(),
        place: count.place(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_fields_of_two_containers_or_two_routes_keep_their_own_lines() {
        let source = |name: &str, [first, second]: [&str; 2]| Source {
            name: name.to_owned(),
            text: format!(
                "kind: A\nmetadata: {{name: a}}\ncontainers:\n- name: {first}\n  limit: 2\n\
                 - name: {second}\n  limit: 2\nroutes:\n- timeout: 1s\n- timeout: 1s\n"
            ),
        };
        let mut origins = Origins::default();
        origins.add_overlay(&source("out", ["logs", "main"]), &[source("in", ["main", "logs"])]);
        for (rendered, stated) in [(5, "in:7"), (7, "in:5"), (9, "in:9"), (10, "in:10")] {
            let place = Place { file: "out".to_owned(), line: Some(rendered) };
            assert_eq!(origins.of(&place).to_string(), stated);
        }
    }
}
