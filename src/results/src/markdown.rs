//! Names and descriptions of users in Markdown: they stay text, whatever characters they have.

/// Characters that begin or end something wherever they stand: emphasis, code, links, HTML, cells
/// of tables.
const MARKS: [char; 9] = ['\\', '`', '*', '[', ']', '<', '>', '|', '~'];

/// `text` for a heading, a paragraph or the cell of a table, on one line. What Markdown would take
/// for a mark gets a backslash, and a word joiner keeps a name such as `@team` from becoming a
/// mention.
pub fn plain(text: &str) -> String {
    let text = text
        .split(|letter: char| letter.is_whitespace() || letter.is_control())
        .filter(|word| !word.is_empty());
    let text = text.collect::<Vec<_>>().join(" ");
    let mut plain = String::with_capacity(text.len());
    // Lists, quotations and headings begin with these, at the beginning of a line.
    let digits = text.len() - text.trim_start_matches(|letter: char| letter.is_ascii_digit()).len();
    let is_number = digits > 0 && text[digits..].starts_with(['.', ')']);
    let begins = |place: usize, letter: char| {
        (place == 0 && "#+-=".contains(letter)) || (is_number && place == digits)
    };
    let mut before = ' ';
    for (place, letter) in text.char_indices() {
        let after = text[place + letter.len_utf8()..].chars().next().unwrap_or(' ');
        let is_mark = match letter {
            // Within a word it is a letter like others.
            '_' => !(before.is_alphanumeric() && after.is_alphanumeric()),
            // `&lt;` would become another character.
            '&' => after == '#' || after.is_ascii_alphanumeric(),
            _ => MARKS.contains(&letter),
        };
        if is_mark || begins(place, letter) {
            plain.push('\\');
        }
        plain.push(letter);
        plain.extend((letter == '@').then_some('\u{2060}'));
        before = letter;
    }
    plain
}

/// `text` as code; text that cannot be code in every place, such as in a table, as [`plain`] text.
pub fn code(text: &str) -> String {
    let is_code = !text.trim().is_empty()
        && !text.contains(|letter: char| letter.is_control() || ['`', '|'].contains(&letter));
    if is_code { format!("`{text}`") } else { plain(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_names_and_sentences_stay_as_they_are() {
        for text in [
            "quickstart",
            "client_loss",
            "Three zones, 5 % loss (p99 below 2 s).",
            "größer – 10 s",
            "R & D",
        ] {
            assert_eq!(plain(text), text);
        }
        assert_eq!(code("lan-3-zones"), "`lan-3-zones`");
    }

    #[test]
    fn marks_of_markdown_and_html_stay_text() {
        for (text, expected) in [
            ("a | b", "a \\| b"),
            ("<script>x</script>", "\\<script\\>x\\</script\\>"),
            ("[x](http://y)", "\\[x\\](http://y)"),
            ("*much* _more_", "\\*much\\* \\_more\\_"),
            ("one\n\n# two", "one # two"),
            ("# title", "\\# title"),
            ("1. first", "1\\. first"),
            ("@team", "@\u{2060}team"),
            ("- item", "\\- item"),
            ("&lt;", "\\&lt;"),
        ] {
            assert_eq!(plain(text), expected);
        }
        assert_eq!(code("a`b"), "a\\`b");
        assert_eq!(code("a|b"), "a\\|b");
    }
}
