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

/// Last words of the keys below which commands, arguments or variables stand.
const COMMAND_ENDS: [&str; 10] = [
    "args",
    "arguments",
    "cmd",
    "command",
    "entrypoint",
    "env",
    "environment",
    "envvars",
    "httpheaders",
    "script",
];

const SCRIPT_ENDINGS: [&str; 5] = [".bash", ".js", ".py", ".sh", ".sql"];
/// Directives of HAProxy and nginx that run a command or set a variable.
const COMMAND_DIRECTIVES: [&str; 8] = [
    "env",
    "external-check command",
    "fastcgi_param",
    "http-request set-var",
    "presetenv",
    "set",
    "setenv",
    "uwsgi_param",
];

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

/// Whether a key has a command, arguments or variables, or is itself a variable or a script. A
/// password can stand anywhere in these, and no name betrays it.
pub fn is_command_or_variable(key: &str) -> bool {
    let is_variable = key.contains(|letter: char| letter.is_ascii_uppercase())
        && key.chars().all(|sign| matches!(sign, 'A'..='Z' | '0'..='9' | '_'));
    let key = key.to_lowercase();
    is_variable || COMMAND_ENDS.iter().chain(&SCRIPT_ENDINGS).any(|end| key.ends_with(end))
}

/// A text in any format without its commands, arguments and variables. A script has nothing else.
pub fn without_commands(text: &str) -> String {
    if text.starts_with("#!") {
        return String::new();
    }

    let mut kept = Vec::new();
    let mut opener = None;
    for line in text.split('\n') {
        let content = line.trim_start();
        let depth = line.len() - content.len();
        let is_item = content.starts_with("- ");
        if opener
            .is_some_and(|outer| content.is_empty() || depth > outer || (depth == outer && is_item))
        {
            continue;
        }

        let start = start_of_command(line);
        // In `- args:`, the block begins at the key.
        opener = start.map(|_| depth + if is_item { 2 } else { 0 });
        kept.push(&line[..start.unwrap_or(line.len())]);
    }
    kept.join("\n")
}

/// The offset after the first key of a line that has a command or a variable.
fn start_of_command(line: &str) -> Option<usize> {
    let content = line.trim_start();
    let begins = |directive: &&&str| {
        content.strip_prefix(**directive).is_some_and(|rest| rest.starts_with([' ', '\t', '(']))
    };
    if let Some(directive) = COMMAND_DIRECTIVES.iter().find(begins) {
        return Some(line.len() - content.len() + directive.len());
    }

    let is_of_key = |sign: char| sign.is_alphanumeric() || "_.-".contains(sign);
    let mut ends = line.match_indices([':', '=']).map(|(end, _)| end);
    ends.find(|end| {
        let before = line[..*end].trim_end_matches([' ', '"', '\'']);
        let key = before.rsplit(|sign| !is_of_key(sign)).next().unwrap_or("");
        // In `server env:8080` or `http://env:8080`, it is a host.
        let is_host =
            line[*end..].strip_prefix(':').is_some_and(|rest| rest.starts_with(char::is_numeric));
        is_command_or_variable(key) && (!is_host || before.trim_suffix(key).ends_with('{'))
    })
}

/// A text without the users and queries of its URLs. Unless it `keeps_paths`, these go too, since
/// that of a webhook is its credential.
pub fn without_credentials(text: &str, keeps_paths: bool) -> String {
    let mut kept = String::new();
    for word in text.split_inclusive(char::is_whitespace) {
        let bare = word.trim_end();
        let query = bare.find('?').filter(|start| bare[*start..].contains('='));
        let before_query = &bare[..query.unwrap_or(bare.len())];
        match before_query.split_once("://") {
            Some((scheme, rest)) => {
                let address = rest.rsplit('@').next().unwrap_or(rest);
                let ends: &[char] =
                    if keeps_paths { &['?', '#', ';'] } else { &['?', '#', ';', '/'] };
                kept.extend([scheme, "://", address.split(ends).next().unwrap_or(address)]);
            }
            None => kept += before_query,
        }
        kept += &word[bare.len()..];
    }
    kept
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

    #[test]
    fn commands_variables_and_the_credentials_of_urls_are_taken_out() {
        for text in [
            "command: [redis-cli, -a, 1234]\nport: 77",
            "command:\n- redis-cli\n- 1234\nport: 77",
            "- args:\n    - 1234\n  port: 77",
            "\"extraEnv\": {\n  \"door\": 1234\n},\n\"port\": 77",
            "DOOR=1234\nport=77",
            "setenv DOOR 1234\nserver env:77",
            "https://1234@git:77/shop",
            "amqp://app:12/1234@queue:77",
            "https://app:x@store/77?user=me@example.org&sig=1234",
            "rewrite ^ /77?s=1234",
            "set $door 1234;\nlisten 77;",
            "77=${DOOR:1234}",
        ] {
            let public = without_credentials(&without_commands(text), true);
            assert!(!public.contains("1234") && public.contains("77"), "{public}");
        }
        assert_eq!(
            without_credentials("to https://chat:77/hooks/1234\nnow", false),
            "to https://chat:77\nnow"
        );
    }
}
