//! An input file, and places in it.

use std::fmt;

/// Ends the name of a text that a program has printed. Its lines are not those of a file.
pub const RENDERED: &str = " (rendered)";

/// Stands between a template and its release in such a name, since a chart may have several.
pub(crate) const OF_RELEASE: &str = " of the release ";

/// The name of a text that was piped in.
pub const STANDARD_INPUT: &str = "standard input";

/// Ends the kind, or else the name, of an object in a namespace that the user has not chosen.
pub(crate) const UNCHOSEN: &str = "__in_another_namespace";

/// The template or kustomization in the name of a text that a program has printed.
pub fn rendered_from(name: &str) -> Option<&str> {
    name.strip_suffix(RENDERED)?.split(OF_RELEASE).next()
}

/// The text of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// Its path, as the user would type it.
    pub name: String,
    /// Its text, with the line endings that the file has, and without a byte-order mark.
    pub text: String,
}

impl Source {
    /// A file that is a value of a ConfigMap, into which it was copied with its byte-order mark.
    pub(crate) fn embedded(name: String, value: &str) -> Source {
        Source { name, text: value.trim_prefix('\u{feff}').to_owned() }
    }

    /// The template or kustomization from which it was rendered, if it is no file.
    pub fn rendered_from(&self) -> Option<&str> {
        rendered_from(&self.name)
    }

    /// The place of the byte at `offset`.
    pub fn place(&self, offset: usize) -> Place {
        let before = &self.text.as_bytes()[..offset.min(self.text.len())];
        let line = 1 + before.iter().filter(|byte| **byte == b'\n').count();
        Place { file: self.name.clone(), line: Some(line) }
    }
}

/// A file, and a line of it if it has lines.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct Place {
    /// The path of the file.
    pub file: String,
    /// The line, from 1.
    pub line: Option<usize>,
}

impl fmt::Display for Place {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(out, "{}:{line}", self.file),
            None => out.write_str(&self.file),
        }
    }
}
