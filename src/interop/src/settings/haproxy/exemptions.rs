//! Which operations `http-request disable-l7-retry` exempts from `retry-on`.
//!
//! Only method and path of an operation are known, so a condition may be undecided: `None`.
//! Source: the configuration manual of HAProxy 2.6, sections 7.1, 7.2 and 7.4.

use hms_machine::protocol::{Protocol, Wire};
use hms_machine::sorted::{SortedMap, SortedSet};

use super::syntax::{Line, Section};
use crate::route::is_parameter;
use crate::settings::paths::{all, any, compare, expression_of};

/// The rules of one section, and the ACLs that they can name.
#[derive(Debug, Default)]
pub(super) struct Exemptions<'a> {
    pub(super) rules: Vec<&'a Line<'a>>,
    pub(super) acls: SortedMap<&'a str, Vec<&'a Line<'a>>>,
    /// The words of all other lines, which may name an ACL for another purpose.
    other_words: SortedSet<&'a str>,
    /// Whether a server may see another path than these rules do.
    pub(super) rewrites_paths: bool,
}

impl<'a> Exemptions<'a> {
    pub(super) fn of(section: &'a Section<'a>) -> Self {
        let mut found = Exemptions::default();
        for line in &section.lines {
            if line.word(0) != "acl"
                && !matches!(line.word(1), "disable-l7-retry" | "wait-for-body")
            {
                found.other_words.extend(names_in(line));
            }
            match (line.word(0), line.word(1)) {
                ("acl", name) => found.acls.entry(name).or_default().push(line),
                ("http-request", "disable-l7-retry") => found.rules.push(line),
                ("http-request", action) => {
                    found.rewrites_paths |= matches!(
                        action.split_once('-'),
                        Some(("set" | "replace", "path" | "pathq" | "uri"))
                    );
                }
                _ => {}
            }
        }
        found
    }

    /// The rules, and the ACLs that only they name.
    pub(super) fn lines(&self) -> impl Iterator<Item = &'a Line<'a>> {
        let named: SortedSet<&str> = self.rules.iter().flat_map(|rule| names_in(rule)).collect();
        let own = (self.acls.iter())
            .filter(move |(name, _)| named.contains(*name) && !self.other_words.contains(*name));
        own.flat_map(|(_, lines)| lines).chain(&self.rules).copied()
    }

    /// Whether a rule applies to these requests.
    pub(super) fn exempts(&self, wire: &Wire) -> Option<bool> {
        let path = wire.path.as_deref().filter(|_| !self.rewrites_paths);
        let mut matcher =
            Matcher { exemptions: self, method: method_of(wire), path, named: SortedMap::new() };
        any(self.rules.iter().map(|rule| match rule.word(2) {
            _ if rule.is_conditional => None,
            "" => Some(true),
            "if" => matcher.condition(&words_from(rule, 3)),
            "unless" => matcher.condition(&words_from(rule, 3)).map(|holds| !holds),
            _ => None,
        }))
    }
}

/// The method that HAProxy sees.
pub(super) fn method_of(wire: &Wire) -> Option<&str> {
    if wire.protocol == Some(Protocol::Grpc) { Some("POST") } else { wire.method.as_deref() }
}

fn names_in<'a>(line: &'a Line<'a>) -> impl Iterator<Item = &'a str> {
    line.words.iter().skip(1).map(|word| word.text.trim_start_matches('!'))
}

fn words_from<'a>(line: &'a Line<'a>, first: usize) -> Vec<&'a str> {
    line.words.iter().skip(first).map(|word| word.text.as_str()).collect()
}

struct Matcher<'a> {
    exemptions: &'a Exemptions<'a>,
    method: Option<&'a str>,
    path: Option<&'a str>,
    /// The named ACLs that were evaluated, since each may be long and be used often.
    named: SortedMap<&'a str, Option<bool>>,
}

impl<'a> Matcher<'a> {
    fn condition(&mut self, words: &[&'a str]) -> Option<bool> {
        let alternatives = words.split(|word| *word == "||" || word.eq_ignore_ascii_case("or"));
        any(alternatives.map(|terms| self.conjunction(terms)))
    }

    fn conjunction(&mut self, words: &[&'a str]) -> Option<bool> {
        let mut words = words.iter().copied();
        let mut terms = Vec::new();
        let mut negations = 0;
        while let Some(word) = words.next() {
            let name = word.trim_start_matches('!');
            negations += word.len() - name.len();
            let value = match name {
                "" => continue,
                "{" => {
                    self.criterion(&Vec::from_iter(words.by_ref().take_while(|word| *word != "}")))
                }
                _ => self.acl(name),
            };
            terms.push(value.map(|holds| holds == negations.is_multiple_of(2)));
            negations = 0;
        }
        all(terms)
    }

    fn acl(&mut self, name: &'a str) -> Option<bool> {
        if let Some(value) = self.named.get(name) {
            return *value;
        }
        let value = match (self.exemptions.acls.get(name), name) {
            (Some(lines), _) => any(lines.iter().map(|line| {
                if line.is_conditional { None } else { self.criterion(&words_from(line, 2)) }
            })),
            (None, "TRUE" | "FALSE") => Some(name == "TRUE"),
            (None, "METH_GET") => self.criterion(&["method", "GET", "HEAD"]),
            (None, _) => self.criterion(&["method", name.strip_prefix("METH_")?]),
        };
        self.named.insert(name, value);
        value
    }

    fn criterion(&self, words: &[&str]) -> Option<bool> {
        let (fetch, mut patterns) = words.split_first()?;
        let (fetch, mut comparison) = fetch.split_once('_').unwrap_or((fetch, "str"));
        let mut ignores_case = false;
        loop {
            patterns = match patterns {
                ["-i", rest @ ..] => {
                    ignores_case = true;
                    rest
                }
                ["-m", name, rest @ ..] => {
                    comparison = name;
                    rest
                }
                [flag, ..] if flag.starts_with('-') => return None,
                _ => break,
            };
        }
        let fold = |text: &str| if ignores_case { text.to_lowercase() } else { text.to_owned() };
        let sample = match fetch {
            "method" => fold(self.method?),
            "path" => fold(self.path?),
            _ => return None,
        };
        any(patterns.iter().map(|pattern| compare(&sample, comparison, &fold(pattern))))
    }
}

/// The criterion of an ACL for just this path; `None` if it has wildcards or unusual signs.
pub(super) fn path_criterion(path: &str) -> Option<String> {
    let expression = expression_of(path)?;
    if path.split('/').any(is_parameter) {
        Some(format!("path_reg '{expression}'"))
    } else {
        Some(format!("path {path}"))
    }
}
