//! Command lines that a user can copy into a shell.

use std::path::Path;

/// A path or name as a word of a POSIX shell: quoted where it needs to be, and never taken for a
/// flag.
pub fn quoted(word: impl AsRef<Path>) -> String {
    let text = word.as_ref().display().to_string();
    let text = if text.starts_with('-') { format!("./{text}") } else { text };

    // The library would also quote `a=1,b`, which is easier to read without.
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "/._-+:=@,".contains(letter);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text;
    }
    shlex::Quoter::new().allow_nul(true).quote(&text).expect("only a zero byte is refused").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_quoted_only_where_the_shell_needs_it() {
        let shown = ["results/shop-1", "my shop.toml", "it's", "-x.toml", "~/a", ""].map(quoted);
        assert_eq!(
            shown,
            ["results/shop-1", "'my shop.toml'", "\"it's\"", "./-x.toml", "'~/a'", "''"]
        );
    }
}
