//! Why the result in a folder cannot be used.

use std::path::PathBuf;

use thiserror::Error;

use super::command_to_continue;

/// Why a folder has no recommendation.
#[derive(Debug, Error)]
pub enum NoRecommendation {
    /// It is not the folder of `hms evolve SCENARIO`.
    #[error(
        "{} {what}\n  fix: name the folder that `hms evolve SCENARIO` has written, such as \
         results/NAME-evolved",
        folder.display()
    )]
    OtherKind {
        /// The folder.
        folder: PathBuf,
        /// What it is, as the rest of a sentence.
        what: &'static str,
    },
    /// The search has no verdict yet.
    #[error(
        "the search in {} has not ended\n  fix: {} continues it",
        .0.display(), command_to_continue(.0)
    )]
    Unfinished(PathBuf),
    /// The search recommends the baseline.
    #[error("the search in {} has no confirmed change to export\n{conclusion}", folder.display())]
    NotConfirmed {
        /// The folder.
        folder: PathBuf,
        /// The conclusion of the search.
        conclusion: String,
    },
    /// An earlier release wrote other values into the stack file than it had measured.
    #[error(
        "{}: {differences}\n  fix: `{command}` confirms the changes again and corrects the file. To \
         use the file as it is, name it in place of the folder",
        folder.display()
    )]
    Miswritten {
        /// The folder.
        folder: PathBuf,
        /// The values that differ, as a sentence.
        differences: String,
        /// The command that writes the result again.
        command: String,
    },
    /// The user has edited a stack file in a way that an export cannot follow.
    #[error(
        "{}: {}\n  fix: undo that edit. An export takes what you change in the `[[override]]` tables of \
         best/recommended.toml",
        path.display(), cause.trim_end()
    )]
    Edited {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        cause: String,
    },
    /// The folder is damaged, or from a version without export.
    #[error(
        "{}: {cause}\n  fix: repeat the search's `hms evolve` command with --fresh",
        path.display()
    )]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        cause: String,
    },
}
