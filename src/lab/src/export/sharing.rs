//! Whether another environment may read a file of values, which a patch must then leave alone.
//!
//! The other environments were not imported, and any tool may declare them. So the repository's YAML
//! is searched for the file's path as text. A doubt only turns an edit into a comment.

use std::fs;
use std::path::{Path, PathBuf};

use crate::import::files::read_source;
use crate::import::layout::{self, canonical, folder_of};
use crate::import::parts::{Origin, Part};

/// Most files and folders that are searched, as for an import.
const PATHS_MAX: usize = 200_000;

/// A file outside `part` that names `values` too, or else a folder that is too large to search.
pub(super) fn other_reader(values: &Path, part: &Part, chart: &Path) -> Option<PathBuf> {
    let values = canonical(values);
    let own = canonical(match &part.origin {
        Origin::File => part.path(),
        // A base, or a template of Applications, serves every environment.
        Origin::Overlay(overlay) => folder_of(&overlay.file),
        Origin::Chart(files) => files.last().map_or(folder_of(part.path()), PathBuf::as_path),
    });
    let chart = canonical(chart);
    let repository = values.ancestors().find(|folder| folder.join(".git").exists());
    let common =
        values.ancestors().find(|folder| own.starts_with(folder) && chart.starts_with(folder));
    let root = repository.or(common)?;

    let mut pending = vec![root.to_owned()];
    for _ in 0..PATHS_MAX {
        let path = pending.pop()?;
        if path == own || path.is_symlink() || layout::is_generated(&path) {
            continue;
        }
        if let Ok(entries) = fs::read_dir(&path) {
            let first = pending.len();
            let paths = entries.flatten().map(|entry| entry.path());
            pending.extend(paths.filter(|path| !layout::file_name(path).starts_with('.')));
            pending[first..].sort();
        } else if (layout::is_yaml(&path) || layout::is_helmfile(&path))
            && read_source(&path).is_ok_and(|source| names(&source.text, &values))
        {
            return Some(path);
        }
    }
    Some(root.to_owned())
}

/// Whether a text has a path that may lead to this file, wherever it starts.
fn names(text: &str, file: &Path) -> bool {
    let code = text.lines().filter_map(|line| line.split('#').next());
    let mut words = code.flat_map(|line| line.split(['"', '\'', ',', '[', ']', ':']));
    words.any(|word| {
        let path = word.trim().trim_start_matches("- ").trim_start();
        let is_literal =
            |step: &&str| !matches!(*step, "" | "." | "..") && !step.contains(['$', '}', '*']);
        let mut steps = path.rsplit('/').take_while(is_literal).peekable();
        steps.peek().is_some() && steps.zip(file.iter().rev()).all(|(step, real)| real == step)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_names_a_file_if_its_literal_end_fits() {
        for (text, is_named) in [
            ("valueFiles: [a.yaml, ../../eu/size.yaml]", true),
            ("  - $values/eu/size.yaml\r\n", true),
            ("- '{{ .region }}/size.yaml'", true),
            ("- us/size.yaml", false),
            ("- oversize.yaml # not: size.yaml", false),
        ] {
            assert_eq!(names(text, Path::new("/repo/eu/size.yaml")), is_named, "{text}");
        }
    }
}
