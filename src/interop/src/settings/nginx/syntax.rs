//! Parses a configuration of nginx into directives and blocks.
//!
//! Source: `ngx_conf_read_token` and `ngx_parse_time` of nginx 1.22.

use std::ops::Range;

use hms_machine::Duration;

use crate::error::BadInput;
use crate::settings::directives::{Word, bad_line, refuse_large, refuse_template};
use crate::source::{Place, Source};

/// The deepest nesting of blocks and includes.
pub(super) const DEPTH_MAX: usize = 32;

/// A name with its arguments, and a `;` or a block.
#[derive(Debug)]
pub(super) struct Directive<'a> {
    pub(super) source: &'a Source,
    /// The line of its name, from 1.
    pub(super) line: usize,
    /// The name, then the arguments.
    pub(super) words: Vec<Word>,
    /// The byte after its `;` or `{`.
    pub(super) end: usize,
    /// The byte after its `;` or `}`.
    pub(super) close: usize,
    pub(super) block: Option<Vec<Directive<'a>>>,
}

impl<'a> Directive<'a> {
    /// The word at `index`, or nothing. The name is word 0.
    pub(super) fn word(&self, index: usize) -> &str {
        self.words.get(index).map_or("", |word| &word.text)
    }

    /// The bytes from its name to its last argument.
    pub(super) fn span(&self) -> Range<usize> {
        self.words[0].span.start..self.words[self.words.len() - 1].span.end
    }

    /// Whether both have the same name and arguments.
    pub(super) fn is_like(&self, other: &Directive<'_>) -> bool {
        self.words.iter().map(|word| &word.text).eq(other.words.iter().map(|word| &word.text))
    }

    pub(super) fn children(&self) -> &[Directive<'a>] {
        self.block.as_deref().unwrap_or_default()
    }

    pub(super) fn place(&self) -> Place {
        Place { file: self.source.name.clone(), line: Some(self.line) }
    }

    pub(super) fn bad(&self, cause: impl Into<String>, fix: &str) -> BadInput {
        bad_line(self.source, self.line, cause, fix)
    }
}

/// The directives at the top of a file.
pub(super) fn parse(source: &Source) -> Result<Vec<Directive<'_>>, BadInput> {
    refuse_large(source)?;
    Parser { source, at: 0, line: 1 }.parse_block(0)
}

struct Parser<'a> {
    source: &'a Source,
    at: usize,
    line: usize,
}

impl<'a> Parser<'a> {
    fn rest(&self) -> &'a str {
        &self.source.text[self.at..]
    }

    fn peek(&self) -> Option<char> {
        self.rest().chars().next()
    }

    fn advance(&mut self) -> Option<char> {
        let character = self.peek()?;
        self.at += character.len_utf8();
        self.line += usize::from(character == '\n');
        Some(character)
    }

    /// Goes to the end of the next `end`, or of the file.
    fn skip_past(&mut self, end: &str) {
        let length = self.rest().find(end).map_or(self.rest().len(), |at| at + end.len());
        self.line += self.rest()[..length].matches('\n').count();
        self.at += length;
    }

    fn cut_off(&self, line: usize, what: &str) -> BadInput {
        let fix = "close it, or give the whole file if this one is cut off";
        bad_line(self.source, line, format!("{what} is not closed"), fix)
    }

    /// The directives up to the `}` of a block, or up to the end of the file at depth 0.
    fn parse_block(&mut self, depth: usize) -> Result<Vec<Directive<'a>>, BadInput> {
        let source = self.source;
        let first_line = self.line;
        if depth > DEPTH_MAX {
            let cause = format!("blocks are nested more than {DEPTH_MAX} deep");
            return Err(bad_line(source, self.line, cause, "look for missing `}`"));
        }
        let mut directives = Vec::new();
        let mut words: Vec<Word> = Vec::new();
        let mut line = self.line;
        loop {
            refuse_template(source, self.line, self.at)?;
            match self.peek() {
                Some('#') => self.skip_past("\n"),
                Some(' ' | '\t' | '\r' | '\n') => drop(self.advance()),
                None | Some('}') if !words.is_empty() => {
                    return Err(bad_line(source, line, "a directive has no `;`", "add it"));
                }
                None if depth == 0 => return Ok(directives),
                None => return Err(self.cut_off(first_line, "a block")),
                Some('}') if depth > 0 => {
                    self.advance();
                    return Ok(directives);
                }
                Some(sign @ (';' | '{' | '}')) if words.is_empty() => {
                    let cause = format!("`{sign}` belongs to no directive");
                    return Err(bad_line(source, self.line, cause, "remove it"));
                }
                Some(sign @ (';' | '{')) => {
                    self.advance();
                    let end = self.at;
                    let block = match sign {
                        ';' => None,
                        _ if words[0].text.ends_with("_by_lua_block") => Some(self.skip_lua()?),
                        _ => Some(self.parse_block(depth + 1)?),
                    };
                    let words = std::mem::take(&mut words);
                    directives.push(Directive { source, line, words, end, close: self.at, block });
                }
                Some(_) => {
                    if words.is_empty() {
                        line = self.line;
                    }
                    words.push(self.parse_word()?);
                }
            }
        }
    }

    fn parse_word(&mut self) -> Result<Word, BadInput> {
        let start = self.at;
        let line = self.line;
        let quote = self.peek().filter(|first| matches!(first, '"' | '\''));
        if quote.is_some() {
            self.advance();
        }
        let mut text = String::new();
        loop {
            if quote.is_none() {
                refuse_template(self.source, self.line, self.at)?;
                // `#` and `}` are ordinary within a word, and so is the brace of `${name}`.
                let ends = match self.peek() {
                    None | Some(' ' | '\t' | '\r' | '\n' | ';') => true,
                    Some('{') => !text.ends_with('$'),
                    Some(_) => false,
                };
                if ends {
                    break;
                }
            }
            match self.advance() {
                None => return Err(self.cut_off(line, "a quote")),
                closing if closing == quote => break,
                Some('\\') => match self.advance() {
                    Some(escaped @ ('"' | '\'' | '\\')) => text.push(escaped),
                    other => text.extend(['\\'].into_iter().chain(other)),
                },
                Some(character) => text.push(character),
            }
        }
        Ok(Word { text, span: start..self.at })
    }

    /// Skips a block of OpenResty, which has Lua's strings and comments and no directives.
    fn skip_lua(&mut self) -> Result<Vec<Directive<'a>>, BadInput> {
        let line = self.line;
        let mut open = 1_usize;
        while open > 0 {
            let rest = self.rest();
            if rest.starts_with("[[") || rest.starts_with("--[[") {
                self.skip_past("]]");
            } else if rest.starts_with("--") {
                self.skip_past("\n");
            } else if rest.starts_with(['"', '\'']) {
                self.parse_word()?;
            } else {
                match self.advance() {
                    None => return Err(self.cut_off(line, "a block")),
                    Some('{') => open += 1,
                    Some('}') => open -= 1,
                    Some(_) => {}
                }
            }
        }
        Ok(Vec::new())
    }
}

/// Whole numbers with falling units, such as `1m30s`; seconds without a unit.
pub(super) fn parse_time(text: &str) -> Option<Duration> {
    const DAY: u64 = 86_400_000;
    let mut rest = text.trim();
    let mut millis = None;
    let mut last_unit = u64::MAX;
    while !rest.is_empty() {
        let after_number = rest.trim_start_matches(|character: char| character.is_ascii_digit());
        let number: u64 = rest[..rest.len() - after_number.len()].parse().ok()?;
        rest = after_number.trim_start_matches(|character: char| character.is_ascii_alphabetic());
        let unit = match &after_number[..after_number.len() - rest.len()] {
            "ms" => 1,
            "" | "s" => 1_000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => DAY,
            "w" => 7 * DAY,
            "M" => 30 * DAY,
            "y" => 365 * DAY,
            _ => return None,
        };
        if unit >= last_unit {
            return None;
        }
        last_unit = unit;
        millis = Some(number.checked_mul(unit)?.checked_add(millis.unwrap_or(0))?);
        rest = rest.trim_start();
    }
    Some(Duration::from_nanos(millis?.checked_mul(1_000_000)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outline(directives: &[Directive]) -> String {
        let line = |directive: &Directive| {
            let words: Vec<_> = directive.words.iter().map(|word| word.text.as_str()).collect();
            format!("{}({})", words.join("|"), outline(directive.children()))
        };
        directives.iter().map(line).collect()
    }

    #[test]
    fn signs_within_quotes_words_and_lua_end_nothing() {
        let text = "a \"b;{ \\\"c\" d#e ${f}g; # h;\ni{j;}k_by_lua_block { {'}'} -- it's }\n} m;";
        let source = Source { name: "nginx.conf".into(), text: text.into() };
        let directives = parse(&source).unwrap();
        assert_eq!(outline(&directives), "a|b;{ \"c|d#e|${f}g()i(j())k_by_lua_block()m()");
        assert_eq!(directives[3].line, 3);
    }

    #[test]
    fn times_are_seconds_unless_they_have_units() {
        for (text, millis) in [("90", 90_000), ("250ms", 250), ("1m30s", 90_000), ("1m 5", 65_000)]
        {
            assert_eq!(parse_time(text), Some(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "s", "1.5s", "-1", "1s1m", "5min", "99999999999999y"] {
            assert_eq!(parse_time(text), None, "{text}");
        }
    }
}
