//! What the file of a sweep or a search asks for, in a few lines.

use std::collections::BTreeSet;
use std::path::Path;

use hms_inputs::text_files::read_text;
use hms_lab::campaign_charts::titles;
use hms_machine::format::compact;
use hms_search::Objective;
use hms_study::campaign::Layout;
use toml_edit::{DocumentMut, Item, Value};

/// A longer list is cut off.
const ITEMS_MAX: usize = 8;

/// The outline of a campaign. It does not check the file: starting it does.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    /// Its own name, or else that of its file.
    pub name: String,
    /// What it says of itself.
    pub description: String,
    /// What it states, each with a heading.
    pub parts: Vec<(String, String)>,
}

impl Outline {
    /// Reads a campaign. Of a folder, or a file that is not TOML, only the name is known.
    pub fn read(path: &Path) -> Outline {
        let text = read_text(path).unwrap_or_default();
        let file: DocumentMut = text.parse().unwrap_or_default();
        let top = |key: &str| file.get(key).map(values).unwrap_or_default();
        let within = |table: &str, key: &str| {
            file.get(table).and_then(|table| table.get(key)).map(values).unwrap_or_default()
        };
        let of_search = |key: &str| within("search", key);

        let mut parts = vec![
            ("Scenarios".to_owned(), [top("scenario"), top("scenarios")].concat()),
            ("Compares".to_owned(), [top("case"), of_search("algorithms")].concat()),
        ];
        let axes = file.get("axes").and_then(Item::as_table_like);
        let axes = axes.iter().flat_map(|axes| axes.iter());
        parts.extend(axes.map(|(path, list)| (titles::of_path(path), values(list))));

        let title =
            |name: String| Objective::named(&name).as_ref().map_or(name, titles::of_objective);
        parts.extend([
            ("Objectives".to_owned(), top("objectives").into_iter().map(title).collect()),
            ("May change".to_owned(), top("genes")),
            ("Algorithm".to_owned(), of_search("algorithm")),
            ("Trials".to_owned(), of_search("trials")),
            ("Points".to_owned(), within("sample", "points")),
            ("Seeds".to_owned(), top("replicates")),
        ]);
        parts.retain(|(_, items)| !items.is_empty());

        let file_name = || path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Outline {
            name: top("name").pop().unwrap_or_else(file_name),
            description: top("description").concat(),
            parts: parts.into_iter().map(|(heading, items)| (heading, listed(&items))).collect(),
        }
    }

    /// Adds what the folder of a sweep tells of its campaign.
    pub fn add_layout(&mut self, layout: &Layout) {
        for factor in &layout.factors {
            if let Some((numbers, unit)) =
                factor.numbers.as_ref().filter(|_| layout.design.is_some())
            {
                let [low, high] =
                    [f64::min, f64::max].map(|end| numbers.iter().copied().fold(f64::NAN, end));
                let range = format!("{} to {} {unit}", compact(low), compact(high));
                self.parts.push((titles::of_path(&factor.path), range.trim_end().to_owned()));
                continue;
            }
            let mut seen = BTreeSet::new();
            let labels = factor.labels.iter().filter(|label| seen.insert(*label));
            let labels: Vec<String> = labels.cloned().collect();
            self.parts.push((titles::of_path(&factor.path), listed(&labels)));
        }
        self.parts.push(("Seeds".to_owned(), layout.replicates.to_string()));
    }
}

/// A value or a list as texts. A table stands for its name, unless it is a range.
fn values(item: &Item) -> Vec<String> {
    let text = |value: &Value| {
        let name = value.as_inline_table().and_then(|table| table.get("name")).unwrap_or(value);
        name.as_str().map_or_else(|| name.clone().decorated("", "").to_string(), str::to_owned)
    };

    if let Some((low, high)) = item.get("low").zip(item.get("high")) {
        let scale = item.get("scale").map(values).unwrap_or_default();
        return [vec![[values(low), values(high)].concat().join(" to ")], scale].concat();
    }

    match item {
        Item::Value(Value::Array(list)) => list.iter().map(text).collect(),
        Item::Value(value) => vec![text(value)],
        Item::ArrayOfTables(tables) => {
            tables.iter().filter_map(|table| table.get("name")).flat_map(values).collect()
        }
        Item::Table(table) => table.iter().map(|(key, _)| key.to_owned()).collect(),
        Item::None => Vec::new(),
    }
}

fn listed(items: &[String]) -> String {
    match items.split_at_checked(ITEMS_MAX) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        _ => items.join(", "),
    }
}
