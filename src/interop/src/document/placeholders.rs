//! What a deployment tool fills into manifests: `{{ name }}`, and Flux's `${name:=default}`.
//!
//! A placeholder in a value is kept as text, so it stops only a reader that needs the value.

/// Signs of YAML in a placeholder are moved by this much, into Unicode's private use area.
const SHIFT: u32 = 0xF700;

/// The text with the signs in the placeholders of values hidden from the parser. Each character
/// keeps its column. A placeholder that begins a line may add or remove keys, so it stays.
pub(super) fn mask(text: &str) -> String {
    let mut masked = String::new();
    for line in text.split_inclusive('\n') {
        let mut rest = line;
        while !line.trim_start().starts_with("{{")
            && let Some(start) = rest.find("{{")
            && let Some(length) = rest[start..].find("}}")
        {
            let end = start + length + 2;
            masked += &rest[..start];
            masked.extend(rest[start..end].chars().map(|sign| {
                char::from_u32(SHIFT + u32::from(sign))
                    .filter(|_| sign.is_ascii_punctuation())
                    .unwrap_or(sign)
            }));
            rest = &rest[end..];
        }
        masked += rest;
    }
    masked
}

/// Undoes [`mask`] in a value.
pub(super) fn unmask(text: &str) -> String {
    let restore = |sign: char| {
        let original = u32::from(sign).checked_sub(SHIFT).and_then(char::from_u32);
        original.filter(char::is_ascii_punctuation).unwrap_or(sign)
    };
    text.chars().map(restore).collect()
}

/// A value with the defaults of its variables. One with blanks is taken for a script.
pub(super) fn with_defaults(text: &str) -> String {
    if text.contains(char::is_whitespace) {
        return text.to_owned();
    }
    let mut filled = String::new();
    let mut rest = text;
    while let Some((before, open)) = rest.split_once("${")
        && let Some((variable, after)) = open.split_once('}')
    {
        match variable.split_once(":=").or(variable.split_once(":-")) {
            Some((_, default)) => filled.extend([before, default.trim_matches('"')]),
            None => filled.extend([before, "${", variable, "}"]),
        }
        rest = after;
    }
    filled + rest
}
