//! The configurations in the folder of a search: what it began with, and what it chose.

use std::fs;
use std::path::Path;

use hms_search::{BASE_STACK, BEST, RECOMMENDED};
use hms_stack::Configuration;
use hms_trial::parse_stack;
use toml_edit::DocumentMut;

/// A configuration that was chosen.
#[derive(Clone, Debug, PartialEq)]
pub struct Winner {
    /// `knee`, `best-` and an objective, or `recommended`.
    pub name: String,
    /// Its text, which needs no other file.
    pub text: String,
    /// What it says; none if this version does not take it.
    pub stack: Option<Configuration>,
}

/// Name of the winner of every search.
const KNEE: &str = "knee";

/// The baseline of the search in a folder; `None` if its campaign names one that is not there.
pub(super) fn baseline(folder: &Path) -> Option<Configuration> {
    let campaign = fs::read_to_string(folder.join("campaign.toml"))
        .ok()
        .and_then(|text| text.parse::<DocumentMut>().ok());
    match fs::read_to_string(folder.join(BASE_STACK)) {
        Ok(text) => parse_stack(&text).ok(),
        Err(_) => campaign
            .as_ref()
            .is_none_or(|campaign| !campaign.contains_key("stack"))
            .then(Configuration::default),
    }
}

/// The chosen configurations, the winner first.
pub(super) fn winners(folder: &Path) -> Vec<Winner> {
    let entries = fs::read_dir(folder.join(BEST)).into_iter().flatten().flatten();
    let winner = |entry: fs::DirEntry| {
        let path = entry.path();
        let name = path.file_name()?.to_str()?.strip_suffix(".toml")?.to_owned();
        let text = fs::read_to_string(&path).ok()?;
        let stack = hms_inputs::input_files::read_stack(&path).ok();
        // A text that extends a file beside it would not work where it is saved.
        let text = match &stack {
            Some(stack) if text.contains(BASE_STACK) => crate::view::form::text_of(stack),
            Some(_) | None => text,
        };
        Some(Winner { name, text, stack })
    };
    let mut found: Vec<Winner> = entries.filter_map(winner).collect();
    let rank = |name: &str| (name != KNEE, name == RECOMMENDED);
    found.sort_by(|left, right| {
        (rank(&left.name), &left.name).cmp(&(rank(&right.name), &right.name))
    });
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_winner_comes_first_and_what_this_version_does_not_take_is_kept_as_text() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(winners(folder.path()), []);
        fs::create_dir(folder.path().join(BEST)).unwrap();
        for (name, text) in [
            ("best-goodput", "[health]\nno_such = 1\n"),
            ("knee", "version = 1\n"),
            ("recommended", "version = 1\n"),
        ] {
            fs::write(folder.path().join(BEST).join(format!("{name}.toml")), text).unwrap();
        }
        let found = winners(folder.path());
        assert_eq!(
            found.iter().map(|winner| winner.name.as_str()).collect::<Vec<_>>(),
            ["knee", "best-goodput", "recommended"]
        );
        assert_eq!(
            (found[0].stack.clone(), found[1].stack.clone()),
            (Some(Configuration::default()), None)
        );
    }

    #[test]
    fn a_search_begins_with_the_default_unless_its_campaign_names_another_stack() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(baseline(folder.path()), Some(Configuration::default()));
        fs::write(folder.path().join("campaign.toml"), "stack = \"mine.toml\"\n").unwrap();
        assert_eq!(baseline(folder.path()), None);
        fs::write(folder.path().join(BASE_STACK), "version = 1\n[health]\nenabled = false\n")
            .unwrap();
        assert!(!baseline(folder.path()).unwrap().health.enabled);
    }
}
