//! Takes what looks like a credential out of values, before a digest of them is stored.
//!
//! Any digest that shows a change of a value also confirms a guess of it, so a secret gets none.

/// Parts of the names of credentials. A checksum is often that of a Secret.
const PARTS: &str = "accesskey apikey authorization bearer checksum credential dbpass passcode passphrase passw requirepass secret token";
/// Whole words in such names.
const WORDS: &str = "auth code cookie creds dsn hash key keys license otp pass pepper pin psk pw pwd salt seed signature webhook";
/// Last words of names that only say where a credential is, or how it is used.
const HARMLESS_ENDS: &str =
    "enabled file host millis ms name path port ref retries seconds size timeout ttl";
/// Directives of nginx that only look like such names.
const DIRECTIVES: [&str; 4] = ["proxy_pass", "grpc_pass", "fastcgi_pass", "uwsgi_pass"];
/// Clients that take a password after a flag of one letter.
const CLIENTS: [&str; 6] = ["curl", "mongo", "mongosh", "mysql", "mysqladmin", "redis-cli"];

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
    // The service for authentication has an address like any other.
    let is_address =
        matches!(words.last(), Some(&("url" | "uri" | "addr" | "address" | "service")));
    let has_sign = PARTS.split(' ').any(|part| spaced.contains(part))
        || WORDS.split(' ').any(|word| words.contains(&word) && !(is_address && word == "auth"));
    has_sign
        && !DIRECTIVES.contains(&name.trim())
        && !HARMLESS_ENDS.split(' ').any(|end| words.last() == Some(&end))
}

/// A text in any format without what follows such a name, and without the passwords of addresses.
pub fn redact(text: &str) -> String {
    let mut blocks = SecretBlocks::default();
    Vec::from_iter(text.split('\n').filter(|line| !blocks.holds(line)).map(redact_line)).join("\n")
}

/// Finds the lines that belong to a line which ends with such a name, as `- name: PASSWORD` does.
#[derive(Default)]
pub(crate) struct SecretBlocks {
    /// The indentation of that line.
    opener: Option<usize>,
}

impl SecretBlocks {
    /// Whether the next line of a text is one of these.
    pub(crate) fn holds(&mut self, line: &str) -> bool {
        let text = line.trim_start();
        let depth = line.len() - text.len();
        let is_value = (text.starts_with("- ") && !text.contains(": "))
            || text.trim_start_matches('"').starts_with("value");
        if self
            .opener
            .is_some_and(|outer| text.is_empty() || depth > outer || (depth == outer && is_value))
        {
            return true;
        }
        let last_word = line.trim_end_matches([' ', '\r', '|', '>', '-', '{']).rsplit(' ').next();
        self.opener = last_word.is_some_and(is_secret_name).then_some(depth);
        false
    }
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
            let query = piece.split_once(['?', ';']).map_or("", |(_, query)| query);
            is_secret_name(if piece.starts_with('/') { query } else { piece })
        });
        if matches!(word.get(..2), Some("-p" | "-u" | "-a"))
            && kept.iter().any(|word| CLIENTS.contains(word))
        {
            break;
        }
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
            "77 jdbc:sqlserver://db;password=1234",
            "mysql -P77 -p1234",
            "passwords:\n- 1234\nport: 77",
            "\"name\": \"DB_PASSWORD\",\n\"value\": \"1234\"\n\"port\": 77",
            "PASSWORD_ORDER_SERVICE=1234\nAUTH_TIMEOUT_MS=77",
            "config-hash: 1234\nAUTH_SERVICE_URL=77",
            "DBPASS=1234\nproxy_pass http://api/77;",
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
