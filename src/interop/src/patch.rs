//! Changed files as a unified diff that `git apply` and `patch -p1` take.

use std::fmt::Write;
use std::ops::Range;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedSet;

use similar::{Algorithm, DiffOp, DiffTag, capture_diff_slices, group_diff_ops};

use crate::source::Source;

const CONTEXT_LINES: usize = 3;

/// A line with one of these may hold a secret.
const SECRET_WORDS: [&str; 6] = ["auth", "credential", "key", "passw", "secret", "token"];

/// A file before and after an export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileChange {
    /// Its path, from the folder in which the diff is applied.
    pub name: String,
    /// Its text; `None` for a new file.
    pub before: Option<String>,
    /// Its new text.
    pub after: String,
}

impl FileChange {
    /// A change of one of the user's files.
    pub fn edited(source: &Source, after: String) -> FileChange {
        FileChange { name: source.name.clone(), before: Some(source.text.clone()), after }
    }

    /// A new file.
    pub fn created(name: impl Into<String>, text: String) -> FileChange {
        FileChange { name: name.into(), before: None, after: text }
    }
}

/// A replacement of some bytes of a text. An empty range inserts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
    /// The bytes that go.
    pub range: Range<usize>,
    /// What takes their place.
    pub text: String,
}

/// The text after edits. Insertions at one offset keep their order. Bytes that several edits cover
/// are removed once.
pub fn apply(text: &str, mut edits: Vec<Edit>) -> String {
    edits.shared_sort_by_key(|edit| (edit.range.start, edit.range.end));
    let mut edited = String::with_capacity(text.len());
    let mut copied = 0;
    for edit in edits {
        edited.push_str(&text[copied..edit.range.start.max(copied)]);
        edited.push_str(&edit.text);
        copied = copied.max(edit.range.end);
    }
    edited + &text[copied..]
}

/// The diff of all files that differ. It has no `diff --git` lines: with them, git would look for
/// the paths at the top of a repository, and skip the files in silence from any folder below.
pub fn unified_diff(files: &[FileChange]) -> String {
    let mut diff = String::new();
    for file in files.iter().filter(|file| file.before.as_ref() != Some(&file.after)) {
        let old = header_path("a", &file.name);
        let new = header_path("b", &file.name);
        // A tab ends a path that has spaces.
        let end = if file.name.contains(' ') { "\t" } else { "" };
        let _ = match file.before {
            Some(_) => writeln!(diff, "--- {old}{end}"),
            None => writeln!(diff, "--- /dev/null"),
        };
        let _ = writeln!(diff, "+++ {new}{end}");
        write_hunks(&mut diff, file.before.as_deref().unwrap_or(""), &file.after);
    }
    diff
}

/// Whether a diff of these files shows a line that seems to hold a password, a token or a key.
pub fn shows_secret(diff: &str, files: &[FileChange]) -> bool {
    let shown = SortedSet::from_iter(diff.lines().filter_map(|line| line.get(1..)));
    // The line that makes a value a secret may be outside the diff.
    let texts = files.iter().flat_map(|file| file.before.iter().chain([&file.after]));
    let documents = texts.flat_map(|text| text.split("\n---"));
    let comments = diff.lines().map_while(|line| line.strip_prefix('#'));
    let comments = Vec::from_iter(comments).join("\n");
    documents.chain([comments.as_str()]).flat_map(secret_lines).any(|line| shown.contains(line))
}

fn secret_lines(document: &str) -> Vec<&str> {
    let names_secret = |text: &str| {
        let text = text.to_lowercase().replace("authority", "");
        // A selector's `key` and a service named `auth` are none.
        let mut words = SECRET_WORDS.iter().filter(|word| !matches!(**word, "auth" | "key"));
        let mut phrases = ["authorization", "stats auth", "_key", "-key", "apikey"].iter();
        words.any(|word| text.contains(word)) || phrases.any(|phrase| text.contains(phrase))
    };
    let is_secret_object = document.lines().any(|line| line.trim_end() == "kind: Secret");
    let mut is_in_data = false;
    let mut previous = "";
    let mut lines = Vec::new();
    for line in document.lines() {
        if !line.starts_with(' ') {
            is_in_data =
                is_secret_object && (line.starts_with("data") || line.starts_with("stringData"));
        }
        let code = line.trim().trim_start_matches("- ");
        let is_reference =
            ["name:", "secretName:", "#"].iter().any(|start| code.starts_with(start));
        let authority = code.split_once("://").and_then(|(_, rest)| rest.split('/').next());
        if is_in_data
            || authority.is_some_and(|authority| authority.contains('@'))
            || (names_secret(code) && !is_reference && !code.ends_with(':'))
            || (code.starts_with("value:") && names_secret(previous))
        {
            lines.push(line);
        }
        previous = line;
    }
    lines
}

fn write_hunks(diff: &mut String, before: &str, after: &str) {
    // For git only a line feed ends a line; a carriage return is part of it.
    let old: Vec<&str> = before.split_inclusive('\n').collect();
    let new: Vec<&str> = after.split_inclusive('\n').collect();
    let operations = capture_diff_slices(Algorithm::Patience, &old, &new);
    let shows_secret = |operation: &DiffOp| {
        let mut lines = old[operation.old_range()].iter().map(|line| line.to_lowercase());
        operation.tag() == DiffTag::Equal
            && lines.any(|line| SECRET_WORDS.iter().any(|word| line.contains(word)))
    };
    let mut hunks = group_diff_ops(operations.clone(), CONTEXT_LINES);
    if hunks.iter().flatten().any(shows_secret) {
        // git takes no diff without any context.
        hunks = group_diff_ops(operations, 1);
    }
    for hunk in hunks {
        let Some(first) = hunk.first() else { continue };
        let old_lines = hunk.iter().map(|operation| operation.old_range().len()).sum();
        let new_lines = hunk.iter().map(|operation| operation.new_range().len()).sum();
        let old_range = hunk_range(first.old_range().start, old_lines);
        let new_range = hunk_range(first.new_range().start, new_lines);
        let _ = writeln!(diff, "@@ -{old_range} +{new_range} @@");
        for operation in &hunk {
            if operation.tag() == DiffTag::Equal {
                write_lines(diff, ' ', &old[operation.old_range()]);
            } else {
                write_lines(diff, '-', &old[operation.old_range()]);
                write_lines(diff, '+', &new[operation.new_range()]);
            }
        }
    }
}

/// Lines count from 1, and an empty range names the line before it.
fn hunk_range(start: usize, lines: usize) -> String {
    format!("{},{lines}", if lines == 0 { start } else { start + 1 })
}

fn write_lines(diff: &mut String, sign: char, lines: &[&str]) {
    for line in lines {
        diff.push(sign);
        diff.push_str(line);
        if !line.ends_with('\n') {
            diff.push_str("\n\\ No newline at end of file\n");
        }
    }
}

/// A path as git writes it: without `.` and empty parts, and quoted as in C where it must be.
fn header_path(side: &str, name: &str) -> String {
    let parts: Vec<&str> = name.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
    let path = format!("{side}/{}", parts.join("/"));
    let needs_escape = |letter: char| letter.is_control() || matches!(letter, '"' | '\\');
    if !path.contains(needs_escape) {
        return path;
    }
    let mut quoted = String::from('"');
    for byte in path.bytes() {
        if byte.is_ascii() && !needs_escape(char::from(byte)) {
            quoted.push(char::from(byte));
        } else {
            let _ = write!(quoted, "\\{byte:03o}");
        }
    }
    quoted + "\""
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    fn change(name: &str, before: &str, after: &str) -> FileChange {
        let source = Source { name: name.to_owned(), text: before.to_owned() };
        FileChange::edited(&source, after.to_owned())
    }

    #[test]
    fn a_diff_has_the_changed_lines_of_the_changed_files() {
        let files = [change("same", "a\n", "a\n"), change("./k8s//a.yaml", "a\nb\n", "a\nc\n")];
        assert_eq!(
            unified_diff(&files),
            "--- a/k8s/a.yaml\n+++ b/k8s/a.yaml\n\
             @@ -1,2 +1,2 @@\n a\n-b\n+c\n"
        );
    }

    #[test]
    fn the_context_shrinks_where_it_would_show_a_secret() {
        let before = "a\ndb.Password=x\nb\nc\nd\n";
        let diff = unified_diff(&[change("file", before, &before.replace("c\n", "C\n"))]);
        assert!(diff.ends_with("@@ -3,3 +3,3 @@\n b\n-c\n+C\n d\n"), "{diff}");
    }

    #[test]
    fn insertions_at_one_offset_keep_their_order() {
        let edit = |range, text: &str| Edit { range, text: text.to_owned() };
        let edits = vec![edit(1..2, "B"), edit(1..1, "x"), edit(1..1, "y")];
        assert_eq!(apply("abc", edits), "axyBc");
    }

    #[test]
    fn git_applies_diffs_of_awkward_files() {
        let long: String = (0..40).map(|line| format!("{}\n", line % 7)).collect();
        let files = [
            change("crlf", "\u{feff}a\r\nb\r\n", "\u{feff}a\r\nc\r\nd\r\n"),
            change("no newline", "a\nb", "a\nb\nc"),
            change("return-ü", "a\rb\nc\n", "a\rb\nd\n"),
            change("empty", "", "a\n"),
            change("long", &long, &long.replace("0\n", "0\nx\n").replacen("5\n", "", 1)),
            FileChange::created("folder/new file", "a\n".to_owned()),
        ];
        let folder = tempfile::tempdir().unwrap();
        for file in &files {
            if let Some(before) = &file.before {
                fs::write(folder.path().join(&file.name), before).unwrap();
            }
        }
        fs::write(folder.path().join("diff"), unified_diff(&files)).unwrap();
        let arguments = ["-c", "core.autocrlf=false", "apply", "diff"];
        let git =
            Command::new("git").args(arguments).current_dir(&folder).output().expect("git starts");
        assert!(git.status.success(), "{}", String::from_utf8_lossy(&git.stderr));
        for file in &files {
            assert_eq!(fs::read_to_string(folder.path().join(&file.name)).unwrap(), file.after);
        }
    }
}
