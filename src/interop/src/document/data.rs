//! Values without a place in a file, and how they are written.

use std::fmt::Write;

use hms_machine::sort::SharedSort;

/// A value of YAML or JSON.
#[derive(Clone, Debug)]
pub enum Data {
    /// No value.
    Null,
    /// A number or a Boolean, as it is written.
    Literal(String),
    /// A string. It is quoted wherever it could be read as something else.
    Text(String),
    /// A list.
    List(Vec<Data>),
    /// A mapping. The order of its keys does not count in comparisons.
    Map(Vec<(String, Data)>),
}

impl PartialEq for Data {
    fn eq(&self, other: &Data) -> bool {
        fn sorted(entries: &[(String, Data)]) -> Vec<&(String, Data)> {
            let mut entries: Vec<_> = entries.iter().collect();
            entries.shared_sort_by_key(|(key, _)| key);
            entries
        }
        match (self, other) {
            (Data::Null, Data::Null) => true,
            (Data::Literal(one), Data::Literal(other)) | (Data::Text(one), Data::Text(other)) => {
                one == other
            }
            (Data::List(one), Data::List(other)) => one == other,
            (Data::Map(one), Data::Map(other)) => sorted(one) == sorted(other),
            _ => false,
        }
    }
}

impl From<&str> for Data {
    fn from(text: &str) -> Data {
        Data::Text(text.to_owned())
    }
}

impl From<String> for Data {
    fn from(text: String) -> Data {
        Data::Text(text)
    }
}

impl From<bool> for Data {
    fn from(switch: bool) -> Data {
        Data::Literal(switch.to_string())
    }
}

impl From<u32> for Data {
    fn from(count: u32) -> Data {
        Data::Literal(count.to_string())
    }
}

impl From<f64> for Data {
    fn from(number: f64) -> Data {
        Data::Literal(number.to_string())
    }
}

/// The habits of a file that new text follows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Layout<'a> {
    pub(super) newline: &'a str,
    /// One level of indentation.
    pub(super) step: &'a str,
    pub(super) is_json: bool,
}

impl Data {
    /// A mapping of these entries.
    pub fn map<'a>(entries: impl IntoIterator<Item = (&'a str, Data)>) -> Data {
        Data::Map(entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
    }

    /// A list of these items.
    pub fn list(items: impl IntoIterator<Item = impl Into<Data>>) -> Data {
        Data::List(items.into_iter().map(Into::into).collect())
    }

    /// What a scalar without quotes means.
    pub(super) fn from_plain(text: &str) -> Data {
        if matches!(text, "" | "~" | "null" | "Null" | "NULL") {
            Data::Null
        } else if looks_typed(text) {
            Data::Literal(text.to_owned())
        } else {
            Data::Text(text.to_owned())
        }
    }

    /// Whether it takes lines of its own in block style.
    pub(super) fn has_members(&self) -> bool {
        match self {
            Data::List(items) => !items.is_empty(),
            Data::Map(entries) => !entries.is_empty(),
            Data::Null | Data::Literal(_) | Data::Text(_) => false,
        }
    }
}

impl Layout<'_> {
    /// A value in block style. Its first line is not indented, and its last is not ended.
    pub(super) fn block(self, data: &Data, indent: &str) -> String {
        let members: Vec<String> = match data {
            Data::List(items) if data.has_members() => {
                items.iter().map(|item| self.block_item(item, indent)).collect()
            }
            Data::Map(entries) if data.has_members() => {
                entries.iter().map(|(key, value)| self.block_entry(key, value, indent)).collect()
            }
            Data::Text(text) if is_plain(text) => return text.clone(),
            _ => return self.flow(data, None),
        };
        members.join(&format!("{}{indent}", self.newline))
    }

    pub(super) fn block_item(self, item: &Data, indent: &str) -> String {
        format!("- {}", self.block(item, &format!("{indent}  ")))
    }

    pub(super) fn block_entry(self, key: &str, value: &Data, indent: &str) -> String {
        format!("{}:{}", self.flow_text(key), self.after_colon(value, indent))
    }

    /// The value of a key that stands at `indent`.
    pub(super) fn after_colon(self, value: &Data, indent: &str) -> String {
        if !value.has_members() {
            return format!(" {}", self.block(value, indent));
        }
        // As kubectl writes them, the dashes of a list stand under its key.
        let step = if matches!(value, Data::List(_)) { "" } else { self.step };
        let inner = format!("{indent}{step}");
        format!("{}{inner}{}", self.newline, self.block(value, &inner))
    }

    /// A value in brackets: on one line, or with a line for each member below `indent`.
    pub(super) fn flow(self, data: &Data, indent: Option<&str>) -> String {
        let inner = indent.map(|indent| format!("{indent}{}", self.step));
        let inner = inner.as_deref();
        let (open, members, close): (_, Vec<String>, _) = match data {
            Data::Null => return "null".to_owned(),
            Data::Literal(text) => return text.clone(),
            Data::Text(text) => return self.flow_text(text),
            Data::List(items) => {
                ('[', items.iter().map(|item| self.flow(item, inner)).collect(), ']')
            }
            Data::Map(entries) => {
                let entry = |(key, value): &(String, Data)| self.flow_entry(key, value, inner);
                ('{', entries.iter().map(entry).collect(), '}')
            }
        };
        match indent.zip(inner) {
            Some((indent, inner)) if !members.is_empty() => {
                let newline = self.newline;
                let members = members.join(&format!(",{newline}{inner}"));
                format!("{open}{newline}{inner}{members}{newline}{indent}{close}")
            }
            _ => format!("{open}{}{close}", members.join(", ")),
        }
    }

    pub(super) fn flow_entry(self, key: &str, value: &Data, indent: Option<&str>) -> String {
        format!("{}: {}", self.flow_text(key), self.flow(value, indent))
    }

    fn flow_text(self, text: &str) -> String {
        if self.is_json || !is_plain(text) || text.contains(',') {
            quoted(text)
        } else {
            text.to_owned()
        }
    }
}

/// A string in double quotes, with the escapes that YAML and JSON share.
pub(super) fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for letter in text.chars() {
        let is_special = matches!(letter, '\u{2028}' | '\u{2029}' | '\u{feff}');
        if matches!(letter, '"' | '\\') {
            quoted.extend(['\\', letter]);
        } else if letter.is_control() || is_special {
            let _ = write!(quoted, "\\u{:04x}", u32::from(letter));
        } else {
            quoted.push(letter);
        }
    }
    quoted + "\""
}

/// Whether a string stays that string without quotes.
fn is_plain(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric() || first == '/')
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_./,".contains(letter))
        && matches!(Data::from_plain(text), Data::Text(_))
}

/// Whether YAML 1.1, which Kubernetes reads, or 1.2 may take a scalar for a number, a date or a
/// Boolean.
fn looks_typed(text: &str) -> bool {
    const WORDS: [&str; 10] = ["true", "false", "yes", "no", "on", "off", "y", "n", ".inf", ".nan"];
    let unsigned = text.trim_start_matches(['+', '-']);
    let is_number = unsigned.starts_with(|first: char| first.is_ascii_digit() || first == '.')
        && unsigned.chars().all(|letter| letter.is_ascii_digit() || "_:.+-eE".contains(letter));
    is_number
        || ["0x", "0o", "0b"].iter().any(|base| unsigned.starts_with(base))
        || WORDS.iter().any(|word| word.eq_ignore_ascii_case(unsigned))
}
