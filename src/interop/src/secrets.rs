//! Takes what looks like a credential out of values, before a digest of them is stored.
//!
//! Any digest that shows a change of a value also confirms a guess of it, so a secret gets none.

/// Parts of the names of credentials. A checksum is often that of a Secret.
const PARTS: &str = "apikey authorization bearer checksum credential passcode passphrase passw requirepass secret token";
/// Whole words in such names.
const WORDS: &str =
    "auth code dsn key keys license otp pass pepper pin psk pw pwd salt seed signature webhook";
/// Last words of names that only say where a credential is, or how it is used.
const HARMLESS_ENDS: &str =
    "enabled file host name path port ref retries seconds service timeout ttl";

/// Whether the name of a variable, key, flag or file is usual for a credential.
pub fn is_secret_name(name: &str) -> bool {
    let mut spaced = String::new();
    let mut follows_lowercase = false;
    for letter in name.chars() {
        if follows_lowercase && letter.is_ascii_uppercase() {
            spaced.push(' ');
        }
        follows_lowercase = letter.is_ascii_lowercase();
        spaced.push(if letter.is_ascii_alphabetic() { letter.to_ascii_lowercase() } else { ' ' });
    }
    let words = Vec::from_iter(spaced.split_whitespace());
    let has_sign = PARTS.split(' ').any(|part| spaced.contains(part))
        || WORDS.split(' ').any(|word| words.contains(&word));
    has_sign && !HARMLESS_ENDS.split(' ').any(|end| words.last() == Some(&end))
}

/// A text in any format without what follows such a name, and without the passwords of addresses.
pub fn redact(text: &str) -> String {
    let mut lines = Vec::new();
    // The indentation of a line that ends with such a name, as `- name: PASSWORD` does.
    let mut opener = None;
    for line in text.split('\n') {
        let depth = line.len() - line.trim_start().len();
        if opener.is_some_and(|outer| depth > outer) {
            continue;
        }
        let last_word = line.trim_end_matches([' ', '\r', '|', '>', '-', '{']).rsplit(' ').next();
        opener = last_word.is_some_and(is_secret_name).then_some(depth);
        lines.push(redact_line(line));
    }
    lines.join("\n")
}

fn redact_line(line: &str) -> String {
    let mut kept = Vec::new();
    let mut words = line.split(' ');
    while let Some(word) = words.next() {
        let word = match word.rsplit_once('@') {
            Some((user, host)) if user.contains(':') && !is_secret_name(user) => host,
            _ => word,
        };
        let mut end = 0;
        let has_name = word.split_inclusive([':', '=']).any(|piece| {
            end += piece.len();
            // Of an address, only the query has names.
            let query = piece.split_once('?').map_or("", |(_, query)| query);
            is_secret_name(if piece.starts_with('/') { query } else { piece })
        });
        if !has_name {
            kept.push(word);
        } else if !word.starts_with('-') {
            // The word itself may be the secret.
            break;
        } else if end == word.len() {
            words.next();
        }
    }
    kept.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_credential_is_taken_out_and_the_setting_beside_it_stays() {
        for text in [
            "postgres://app:1234@db:77/shop",
            "serve --password 1234 --workers 77",
            "serve --api-key=1234 --workers 77",
            "stats auth admin:1234\ntimeout 77",
            "77 https://example.org/hook?token=1234",
            "- name: doorPin\n  value: 1234\n- name: TOKEN_TTL\n  value: 77",
        ] {
            let public = redact(text);
            assert!(!public.contains("1234") && public.contains("77"), "{public}");
        }
    }
}
