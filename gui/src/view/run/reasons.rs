//! The reasons for the changes of a running configuration, with the names that the forms have for
//! its settings.

/// A reason as a run stores it, with a label in place of the key in each `KEY = VALUE`.
pub fn in_words(reason: &str) -> String {
    let words: Vec<&str> = reason.split(' ').collect();
    let worded = |(place, word): (usize, &&str)| {
        let is_key = words.get(place + 1) == Some(&"=");
        is_key.then(|| label(word)).flatten().unwrap_or_else(|| (*word).to_owned())
    };
    words.iter().enumerate().map(worded).collect::<Vec<_>>().join(" ")
}

/// The label of a key such as `supervisor.probe_every` or `timeout[from=web,to=orders]`.
fn label(key: &str) -> Option<String> {
    let (name, scope) = key.split_once('[').unwrap_or((key, ""));
    let label = hms_settings::setting(name)
        .map(|setting| setting.label)
        .or((!scope.is_empty()).then_some(name))?;

    let parts = scope.trim_end_matches(']').split(',').filter_map(|part| part.split_once('='));
    let scope: String = parts.map(|(role, service)| format!(" {role} {service}")).collect();
    Some(format!("“{label}”{scope}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_become_labels_and_all_else_stays() {
        let label = hms_settings::setting("supervisor.probe_every").unwrap().label;
        assert_eq!(
            in_words(
                "2 hangs; with supervisor.probe_every = 50ms, timeout[from=shop,to=stock] = 1s, x = 1"
            ),
            format!("2 hangs; with “{label}” = 50ms, “timeout” from shop to stock = 1s, x = 1")
        );
    }
}
