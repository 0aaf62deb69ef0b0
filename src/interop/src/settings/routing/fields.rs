//! Reads and writes the fields of the table of settings that correspond to one parameter each.

use std::sync::LazyLock;

use hms_machine::Duration;
use hms_settings::{Encoding, Field, Part};

use super::{Policy, choice, note};
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::Value;

const NANOS_PER_MILLI: u64 = 1_000_000;

/// How a system spells keys and times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::settings) enum Dialect {
    /// Istio and the Gateway API: times as in Go, such as `1m30s`.
    Kubernetes,
    /// Protobuf's JSON form: times in seconds, and keys in snake case or camel case.
    Protobuf { is_camel_case: bool },
}

/// Fields of the table of settings that are read and written together.
pub(in crate::settings) type Fields = LazyLock<Vec<Field>>;

/// Those `wanted` fields of a part that a [`Dialect`] reads and writes. The others depend on their
/// neighbors, by rules of their system.
pub(in crate::settings) fn select(part: Part, wanted: impl Fn(&Field) -> bool) -> Vec<Field> {
    let stands_alone = |field: &Field| {
        !matches!(field.encoding, Encoding::Retries | Encoding::Words(_) | Encoding::Presence)
    };
    part.fields().copied().filter(|field| stands_alone(field) && wanted(field)).collect()
}

/// The fields of a mechanism that is off until a file has it.
#[derive(Debug)]
pub(in crate::settings) struct Section {
    /// The parameter that switches it on.
    pub(in crate::settings) switch: &'static str,
    /// The mapping whose presence switches it on. Without one, any of the fields does.
    pub(in crate::settings) block: Option<&'static str>,
    pub(in crate::settings) fields: Vec<Field>,
}

/// Whether a node states a choice that a stack has no name for.
pub(in crate::settings) fn has_unmodelled_choice(field: &Field, node: Node<'_>) -> bool {
    let (Encoding::Choice(names), Ok(Some(stated))) = (field.encoding, lookup(node, field.path))
    else {
        return false;
    };
    chosen(names, stated.as_str().unwrap_or("")).is_none()
}

impl Section {
    /// The fields in a block.
    pub(in crate::settings) fn of_block(
        part: Part,
        switch: &'static str,
        block: &'static str,
    ) -> Section {
        Section { switch, block: Some(block), fields: select(part, |field| field.path[0] == block) }
    }

    /// The fields of the component that a switch enables.
    pub(in crate::settings) fn of_component(part: Part, switch: &'static str) -> Section {
        let component = switch.trim_end_matches("enabled");
        Section {
            switch,
            block: None,
            fields: select(part, |field| field.key.starts_with(component)),
        }
    }

    pub(in crate::settings) fn has(&self, key: &str) -> bool {
        self.switch == key || self.fields.iter().any(|field| field.key == key)
    }
}

/// The value under a path whose keys may also be in camel case.
pub(in crate::settings) fn lookup<'a>(
    mut node: Node<'a>,
    path: &[&str],
) -> Result<Option<Node<'a>>, BadInput> {
    for key in path {
        match node.mapping()?.get(key).or_else(|| node.get(&camel_case(key))) {
            Some(value) => node = value,
            None => return Ok(None),
        }
    }
    Ok(Some(node))
}

fn camel_case(key: &str) -> String {
    let mut words = key.split('_');
    let mut camel = words.next().unwrap_or("").to_owned();
    for word in words {
        let mut letters = word.chars();
        camel.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        camel.extend(letters);
    }
    camel
}

impl Dialect {
    /// Adds the fields that a mapping states to a policy, and returns the last of them.
    pub(in crate::settings) fn read<'a>(
        self,
        node: Node<'a>,
        fields: &[Field],
        policy: &mut Policy,
        notes: &mut Vec<Note>,
    ) -> Result<Option<Node<'a>>, BadInput> {
        let mut stated = None;
        for field in fields {
            let Some(node) = lookup(node, field.path)? else { continue };
            let value = match field.encoding {
                Encoding::CountOrUnset | Encoding::WholePercentOrUnset if node.count()? == 0 => {
                    continue;
                }
                Encoding::Retries | Encoding::Words(_) | Encoding::Presence => continue,
                Encoding::Switch => Value::Switch(node.switch()?),
                Encoding::CountOrNever if node.count()? == 0 => Value::Integer(u32::MAX),
                Encoding::Count | Encoding::CountOrUnset | Encoding::CountOrNever => {
                    Value::Integer(node.count()?)
                }
                Encoding::Seconds => Value::Duration(Duration::from_secs(node.count()?.into())),
                Encoding::Time if self.read_time(node)?.is_zero() => {
                    policy.unset(field.key);
                    continue;
                }
                Encoding::Time => Value::Duration(self.read_time(node)?),
                Encoding::Percent | Encoding::WholePercent | Encoding::WholePercentOrUnset => {
                    let percent = node.number()?;
                    if !(0.0..=100.0).contains(&percent) {
                        return Err(node.expected("a percentage from 0 to 100"));
                    }
                    Value::Real((percent * 1e4).round() / 1e6)
                }
                Encoding::Choice(names) => {
                    let Some(name) = chosen(names, node.text()?) else {
                        let text = format!("this `{}` is not modelled", field.path.join("."));
                        notes.push(note(NoteKind::Ignored, text, node));
                        continue;
                    };
                    choice(name)
                }
            };
            policy.state(field.key, value, node, notes);
            stated = Some(node);
        }
        Ok(stated)
    }

    pub(in crate::settings) fn read_section(
        self,
        node: Node<'_>,
        section: &Section,
        policy: &mut Policy,
        notes: &mut Vec<Note>,
    ) -> Result<(), BadInput> {
        let stated = self.read(node, &section.fields, policy, notes)?;
        let witness = match section.block {
            Some(block) => lookup(node, &[block])?,
            None => stated,
        };
        if let Some(witness) = witness {
            policy.state(section.switch, Value::Switch(true), witness, notes);
        }
        Ok(())
    }

    /// Writes the fields in which `target` differs from `current`, and returns whether there were
    /// any.
    pub(in crate::settings) fn write(
        self,
        document: &mut Document,
        at: Id,
        fields: &[Field],
        current: &Policy,
        target: &Policy,
    ) -> bool {
        let mut has_written = false;
        for field in fields.iter().filter(|field| target.get(field.key) != current.get(field.key)) {
            if let Some(data) =
                target.get(field.key).and_then(|value| self.data(field.encoding, value))
            {
                self.set(document, at, field.path, data);
                has_written = true;
            }
        }
        has_written
    }

    pub(in crate::settings) fn write_section(
        self,
        document: &mut Document,
        at: Id,
        section: &Section,
        current: &Policy,
        target: &Policy,
    ) {
        let was_on = current.is_on(section.switch);
        if target.is_on(section.switch) {
            if !self.write(document, at, &section.fields, current, target) && !was_on {
                self.write(document, at, &section.fields[..1], &Policy::default(), target);
            }
        } else if was_on && let Some(block) = section.block {
            self.remove(document, at, &[block]);
        } else if was_on {
            for field in &section.fields {
                self.remove(document, at, field.path);
            }
        }
    }

    /// Sets a value under the keys as the file spells them.
    pub(in crate::settings) fn set(
        self,
        document: &mut Document,
        at: Id,
        path: &[&str],
        value: impl Into<Data>,
    ) -> Id {
        let path = self.spell(document.node(at), path);
        document.set(at, &path.iter().map(String::as_str).collect::<Vec<_>>(), value)
    }

    pub(in crate::settings) fn remove(self, document: &mut Document, at: Id, path: &[&str]) {
        let path = self.spell(document.node(at), path);
        document.remove(at, &path.iter().map(String::as_str).collect::<Vec<_>>());
    }

    fn spell(self, node: Node<'_>, path: &[&str]) -> Vec<String> {
        let mut parent = Some(node);
        let mut spelled = Vec::new();
        for key in path {
            let camel = camel_case(key);
            let mut entries = parent.into_iter().flat_map(Node::entries);
            let present = entries.find(|(name, _)| name == key || *name == camel);
            parent = present.map(|(_, value)| value);
            spelled.push(match present {
                Some((name, _)) => name.to_owned(),
                None if self == (Dialect::Protobuf { is_camel_case: true }) => camel,
                None => (*key).to_owned(),
            });
        }
        spelled
    }

    /// The nearest value that a field takes.
    pub(in crate::settings) fn data(self, encoding: Encoding, value: &Value) -> Option<Data> {
        Some(match (encoding, value) {
            (
                Encoding::Count | Encoding::CountOrUnset | Encoding::CountOrNever,
                Value::Integer(count),
            ) => (*count).into(),
            (Encoding::Switch, Value::Switch(is_on)) => (*is_on).into(),
            (Encoding::Seconds, Value::Duration(time)) => time.as_secs_f64().ceil().into(),
            (Encoding::Time, Value::Duration(time)) => self.time(*time).into(),
            (Encoding::Percent, Value::Real(share)) => ((share * 1e6).round() / 1e4).into(),
            (Encoding::WholePercent | Encoding::WholePercentOrUnset, Value::Real(share)) => {
                (share * 100.0).round().into()
            }
            (Encoding::Choice(names), Value::Choice(ours)) => {
                names.iter().find(|(_, name)| name == ours)?.0.into()
            }
            _ => return None,
        })
    }

    /// A time in whole milliseconds from 1, which is what these systems keep.
    fn time(self, time: Duration) -> String {
        let millis = (time.as_nanos().saturating_add(NANOS_PER_MILLI / 2) / NANOS_PER_MILLI).max(1);
        let seconds = millis / 1_000;
        let rest = millis % 1_000;
        match self {
            _ if rest == 0 => format!("{seconds}s"),
            Dialect::Protobuf { .. } => format!("{}s", millis as f64 / 1e3),
            // The Gateway API allows five digits and no fraction.
            Dialect::Kubernetes if seconds >= 100 => format!("{seconds}s{rest}ms"),
            Dialect::Kubernetes => format!("{millis}ms"),
        }
    }

    fn read_time(self, node: Node<'_>) -> Result<Duration, BadInput> {
        match self {
            Dialect::Kubernetes => node
                .as_str()
                .and_then(parse_go_time)
                .ok_or_else(|| node.expected("a duration such as 250ms or 1.5s")),
            Dialect::Protobuf { .. } if node.is_map() => {
                let part = |key| node.get(key).map_or(Ok(0), Node::count).map(u64::from);
                Ok(Duration::from_secs(part("seconds")?) + Duration::from_nanos(part("nanos")?))
            }
            Dialect::Protobuf { .. } => node
                .as_str()
                .and_then(|text| scaled(text.strip_suffix('s')?, 1e9))
                .ok_or_else(|| node.expected("a duration in seconds such as 0.25s")),
        }
    }
}

fn chosen(names: &[(&str, &'static str)], text: &str) -> Option<&'static str> {
    names.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, ours)| *ours)
}

fn is_decimal(letter: char) -> bool {
    letter.is_ascii_digit() || letter == '.'
}

fn scaled(number: &str, nanos_per_unit: f64) -> Option<Duration> {
    let nanos = number.parse::<f64>().ok()? * nanos_per_unit;
    number.chars().all(is_decimal).then(|| Duration::from_nanos(nanos.round() as u64))
}

/// A sum of numbers with units, as Go's `time.ParseDuration` reads it.
fn parse_go_time(mut text: &str) -> Option<Duration> {
    let mut total = Duration::from_nanos(0);
    if text == "0" {
        return Some(total);
    }
    loop {
        let (number, rest) = text.split_at(text.find(|letter| !is_decimal(letter))?);
        let (unit, rest) = rest.split_at(rest.find(is_decimal).unwrap_or(rest.len()));
        let nanos_per_unit = match unit {
            "ns" => 1.0,
            "us" | "µs" => 1e3,
            "ms" => 1e6,
            "s" => 1e9,
            "m" => 60e9,
            "h" => 3_600e9,
            _ => return None,
        };
        total = total.saturating_add(scaled(number, nanos_per_unit)?);
        if rest.is_empty() {
            return Some(total);
        }
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_go_reads_them() {
        for (text, millis) in [("1.000s", 1_000), ("1m30s", 90_000), ("0.5h", 1_800_000), ("0", 0)]
        {
            assert_eq!(parse_go_time(text), Some(Duration::from_millis(millis)));
        }
        for text in ["", "5", "s", "-1s", "1 s", "1d", "1..2s", "1s5"] {
            assert_eq!(parse_go_time(text), None, "{text}");
        }
    }

    #[test]
    fn times_are_written_in_whole_milliseconds_from_one() {
        let protobuf = Dialect::Protobuf { is_camel_case: false };
        for (micros, go, seconds) in [
            (10, "1ms", "0.001s"),
            (1_500_400, "1500ms", "1.5s"),
            (120_000_000, "120s", "120s"),
            (100_250_000, "100s250ms", "100.25s"),
        ] {
            assert_eq!(Dialect::Kubernetes.time(Duration::from_micros(micros)), go);
            assert_eq!(protobuf.time(Duration::from_micros(micros)), seconds);
        }
    }
}
