//! Regular expressions for labels, as in Prometheus: the whole value has to match, `.` matches a
//! line break too, and the time is linear in the length of the value.
//!
//! Label patterns have no Unicode classes (`\pL`), no `\Q…\E` and at most 32 capturing groups, and
//! `(?i)` covers only ASCII.

use regex_lite::{Regex, RegexBuilder};

/// Limit of a compiled pattern, which a short text with nested counts could make huge.
const BYTES_MAX: usize = 2 << 20;
/// Limit of capturing groups, since matching needs memory for each group in each state.
const GROUPS_MAX: usize = 32;

/// A compiled pattern.
#[derive(Clone, Debug)]
pub(super) struct Pattern(Regex);

impl Pattern {
    /// Compiles a pattern, or says what is wrong with it.
    pub(super) fn new(text: &str) -> Result<Self, String> {
        let text = unescape_angle_brackets(text);
        // Compiled without the anchors first, since `a)|(b` would break out of them.
        let groups = compile(&text)?.captures_len() - 1;
        if groups > GROUPS_MAX {
            return Err(format!("more than {GROUPS_MAX} capturing groups: write them as `(?:…)`"));
        }
        compile(&format!("^(?:{text})$")).map(Pattern)
    }

    pub(super) fn matches(&self, value: &str) -> bool {
        self.0.is_match(value)
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.0.as_str() == other.0.as_str()
    }
}

fn compile(text: &str) -> Result<Regex, String> {
    RegexBuilder::new(text)
        .dot_matches_new_line(true)
        .size_limit(BYTES_MAX)
        .build()
        .map_err(|error| format!("invalid regular expression: {error}"))
}

/// `\<` and `\>` are plain characters for Prometheus, but word boundaries for regex-lite.
fn unescape_angle_brackets(text: &str) -> String {
    let mut unescaped = String::new();
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        if letter != '\\' {
            unescaped.push(letter);
            continue;
        }
        let escaped = letters.next();
        if !matches!(escaped, Some('<' | '>')) {
            unescaped.push('\\');
        }
        unescaped.extend(escaped);
    }
    unescaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_cover_whole_values() {
        let cases = [
            ("a|bc", "a", true),
            ("a|bc", "b", false),
            ("5..", "503", true),
            ("5..", "5030", false),
            ("node-.+", "node-", false),
            (".*a.*b", "xaxaxbxb", true),
            (".*a.*b", "xaxaxbx", false),
            ("10\\.0", "1000", false),
            ("", "", true),
            (".+", "", false),
            ("a|", "", true),
            ("(a|b)c", "bc", true),
            ("[0-9]", "12", false),
            ("a+", "aaa", true),
            ("\\d", "7", true),
            ("a.b", "a\nb", true),
            ("a", "a\n", false),
            ("\\<none\\>", "<none>", true),
        ];
        for (pattern, value, expected) in cases {
            assert_eq!(
                Pattern::new(pattern).unwrap().matches(value),
                expected,
                "{pattern} {value}"
            );
        }
    }

    #[test]
    fn malformed_and_oversized_patterns_are_refused() {
        let (deep, groups) = ("(".repeat(100_000), "(a)".repeat(GROUPS_MAX + 1));
        for bad in
            ["(a", "a)|(b", "[0-9", "+", "a\\", "(a)\\1", "((a{1000}){1000}){1000}", &deep, &groups]
        {
            assert!(Pattern::new(bad).is_err(), "{bad}");
        }
    }
}
