//! Splits a configuration of HAProxy into sections, lines and words.
//!
//! Source: the configuration manual of HAProxy 2.6, sections 2.1 to 2.5.

use std::ops::Range;

use hms_machine::Duration;

use crate::error::BadInput;
use crate::settings::directives::{Word, bad_line, refuse_large, refuse_template};
use crate::source::{Place, Source};

/// The words that begin a section, up to HAProxy 3.2.
const SECTIONS: [&str; 18] = [
    "global",
    "defaults",
    "frontend",
    "backend",
    "listen",
    "acme",
    "cache",
    "crt-store",
    "fcgi-app",
    "http-errors",
    "log-forward",
    "log-profile",
    "mailers",
    "peers",
    "program",
    "resolvers",
    "ring",
    "userlist",
];

/// A line with at least one word.
#[derive(Clone, Debug)]
pub(super) struct Line<'a> {
    pub(super) source: &'a Source,
    /// From 1.
    pub(super) number: usize,
    pub(super) words: Vec<Word>,
    /// Whether it stands between `.if` and `.endif`.
    pub(super) is_conditional: bool,
}

impl Line<'_> {
    /// The word at `index`, or nothing.
    pub(super) fn word(&self, index: usize) -> &str {
        self.words.get(index).map_or("", |word| &word.text)
    }

    /// The bytes from its first word to its last.
    pub(super) fn span(&self) -> Range<usize> {
        self.words[0].span.start..self.words[self.words.len() - 1].span.end
    }

    pub(super) fn place(&self) -> Place {
        Place { file: self.source.name.clone(), line: Some(self.number) }
    }

    pub(super) fn bad(&self, cause: impl Into<String>, fix: &str) -> BadInput {
        bad_line(self.source, self.number, cause, fix)
    }
}

/// A line such as `backend api`, and those up to the next of its kind.
#[derive(Debug)]
pub(super) struct Section<'a> {
    pub(super) header: Line<'a>,
    pub(super) lines: Vec<Line<'a>>,
}

/// Whether this word begins a section.
pub(super) fn begins_section(word: &str) -> bool {
    SECTIONS.contains(&word)
}

/// The sections of a file.
pub(super) fn parse(source: &Source) -> Result<Vec<Section<'_>>, BadInput> {
    refuse_large(source)?;
    let mut sections: Vec<Section> = Vec::new();
    let mut open_conditions = Vec::new();
    let mut offset = 0;
    for (index, raw) in source.text.split_inclusive('\n').enumerate() {
        let number = index + 1;
        let words = split_words(raw, offset).ok_or_else(|| {
            bad_line(source, number, "a quote is not closed", "close it on the same line")
        })?;
        offset += raw.len();
        if words.first().is_some_and(|word| word.text.contains('\u{a0}')) {
            return Err(bad_line(source, number, "it has a no-break space", "type a plain space"));
        }
        for word in &words {
            refuse_template(source, number, word.span.start)?;
        }
        let line = Line { source, number, words, is_conditional: !open_conditions.is_empty() };
        match line.word(0) {
            "" => {}
            ".if" => open_conditions.push(number),
            ".endif" => {
                if open_conditions.pop().is_none() {
                    return Err(line.bad("`.endif` has no `.if`", "remove it"));
                }
            }
            word if word.starts_with('.') => {}
            word if begins_section(word) => {
                sections.push(Section { header: line, lines: Vec::new() });
            }
            _ => match sections.last_mut() {
                Some(section) => section.lines.push(line),
                None => {
                    let fix = "begin the file with a line such as `defaults` or `backend NAME`";
                    return Err(line.bad("this line belongs to no section", fix));
                }
            },
        }
    }
    match open_conditions.pop() {
        Some(number) => Err(bad_line(source, number, "`.if` has no `.endif`", "add it")),
        None => Ok(sections),
    }
}

/// The words of a line that begins at the byte `offset`; `None` if a quote stays open.
fn split_words(line: &str, offset: usize) -> Option<Vec<Word>> {
    let mut words = Vec::new();
    let mut current: Option<Word> = None;
    let mut quote = None;
    let mut characters = line.trim_end_matches(['\r', '\n']).char_indices().peekable();
    while let Some((at, character)) = characters.next() {
        if quote.is_none() && character == '#' {
            break;
        }
        if quote.is_none() && character.is_ascii_whitespace() {
            words.extend(current.take());
            continue;
        }
        let start = offset + at;
        let word = current.get_or_insert(Word { text: String::new(), span: start..start });
        word.span.end = start + character.len_utf8();
        match (quote, character) {
            (None, '"' | '\'') => quote = Some(character),
            (Some(open), _) if open == character => quote = None,
            (None | Some('"'), '\\') => {
                let escaped = characters.next_if(|(_, next)| " #\\'\"$".contains(*next));
                word.span.end += usize::from(escaped.is_some());
                word.text.push(escaped.map_or('\\', |(_, next)| next));
            }
            _ => word.text.push(character),
        }
    }
    words.extend(current);
    quote.is_none().then_some(words)
}

/// A whole number with a unit; milliseconds without one. HAProxy rounds up to milliseconds.
pub(super) fn parse_time(text: &str) -> Option<Duration> {
    let unit = text.trim_start_matches(|character: char| character.is_ascii_digit());
    let number: u64 = text[..text.len() - unit.len()].parse().ok()?;
    let millis = match unit {
        "us" => number.div_ceil(1_000),
        "" | "ms" => number,
        "s" => number.checked_mul(1_000)?,
        "m" => number.checked_mul(60_000)?,
        "h" => number.checked_mul(3_600_000)?,
        "d" => number.checked_mul(86_400_000)?,
        _ => return None,
    };
    i32::try_from(millis).is_ok().then(|| Duration::from_millis(millis))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_backslashes_keep_spaces_and_hashes_in_a_word() {
        let line = r#"  a\ b "c #d"'e\'f g\#h "i\"j" \d # comment "#;
        let words = split_words(line, 0).unwrap();
        let texts: Vec<_> = words.iter().map(|word| word.text.as_str()).collect();
        assert_eq!(texts, ["a b", r"c #de\f", "g#h", "i\"j", r"\d"]);
        assert_eq!(&line[words[1].span.clone()], r#""c #d"'e\'f"#);
    }

    #[test]
    fn times_are_milliseconds_unless_they_have_a_unit() {
        for (text, millis) in [("250", 250), ("1500us", 2), ("3s", 3_000), ("2m", 120_000)] {
            assert_eq!(parse_time(text), Some(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "s", "1.5s", "-1", "5min", "25d", "99999999999999999999"] {
            assert_eq!(parse_time(text), None, "{text}");
        }
    }
}
