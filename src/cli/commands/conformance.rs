//! `hms conformance`: reads scenario lines and prints verdicts.

use std::io::{self, BufRead};
use std::path::PathBuf;

use hms_inputs::text_files::read_text;
use hms_verify::conformance::{GRAMMAR, LineResult, judge};

use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  hms conformance < lines.jsonl
  hms conformance lines.jsonl | grep '\"ok\":false'
  hms conformance --grammar          every component and operation, with an example

One JSON object per line in, one verdict per line out. Exit codes: 0 all hold, 1 one does not, 2 one cannot be read.";

/// Runs test cases from other projects' suites against the components of HMS.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The lines; default: stdin. Empty lines and lines that begin with # are skipped.
    #[arg(value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    file: Option<PathBuf>,
    /// Prints the grammar instead.
    #[arg(long, conflicts_with = "file")]
    grammar: bool,
}

/// Judges every line.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.grammar {
        return output::print(GRAMMAR);
    }
    match &arguments.file {
        Some(path) => judge_all(
            read_text(path).map_err(|error| Failure::Invalid(error.to_string()))?.as_bytes(),
        ),
        None => judge_all(io::stdin().lock()),
    }
}

fn judge_all(lines: impl BufRead) -> Result<(), Failure> {
    let mut held = 0usize;
    let mut broken = 0usize;
    let mut unread = 0usize;
    for (index, line) in lines.lines().enumerate() {
        let number = index + 1;
        let line = line
            .map_err(|error| Failure::Invalid(format!("line {number} cannot be read: {error}")))?;
        // Some programs write a byte-order mark first.
        let line = line.trim_start_matches('\u{feff}');
        if line.trim().is_empty() || line.trim_start().starts_with('#') {
            continue;
        }
        let verdict = match judge(line) {
            Ok(verdict) => {
                let holds = verdict == LineResult::Holds;
                held += usize::from(holds);
                broken += usize::from(!holds);
                verdict.to_json(number)
            }
            Err(error) => {
                unread += 1;
                output::message(&format!("line {number}, {error}"));
                serde_json::json!({"line": number, "ok": false, "error": error.to_string()})
            }
        };
        output::print(&format!("{verdict}\n"))?;
    }
    let summary = format!(
        "{} lines: {held} hold, {broken} do not, {unread} cannot be read",
        held + broken + unread
    );
    match (broken, unread) {
        (0, 0) => {
            output::hint(&summary);
            Ok(())
        }
        (_, 0) => Err(Failure::Failed(summary)),
        (_, _) => Err(Failure::Invalid(summary)),
    }
}
