//! The program: reads scenario lines and prints verdicts.

use std::error::Error;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use hms_conformance::{GRAMMAR, LineResult, judge};
use hms_inputs::text_files::{decode, read_text};

const EXIT_CODES: &str = "One JSON object per line in, one verdict per line out.\n\
                          Exit codes: 0 all hold, 1 one does not, 2 one cannot be read.";

/// Runs test cases from other projects' suites against the components of HMS.
#[derive(Debug, Parser)]
#[command(after_help = EXIT_CODES)]
struct Arguments {
    /// The lines; default: stdin. Empty lines and lines that begin with # are skipped.
    file: Option<PathBuf>,
    /// Prints every component and operation, with an example.
    #[arg(long, conflicts_with = "file")]
    grammar: bool,
}

fn main() -> ExitCode {
    run(&Arguments::parse()).unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(2)
    })
}

fn run(arguments: &Arguments) -> Result<ExitCode, Box<dyn Error>> {
    if arguments.grammar {
        io::stdout().write_all(GRAMMAR.as_bytes())?;
        return Ok(ExitCode::SUCCESS);
    }
    let text = match &arguments.file {
        Some(path) => read_text(path)?,
        None => decode(io::stdin())?,
    };
    Ok(judge_all(&text)?)
}

fn judge_all(text: &str) -> io::Result<ExitCode> {
    let [mut held, mut broken, mut unread] = [0; 3];
    for (line, number) in text.lines().zip(1..) {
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
                eprintln!("line {number}, {error}");
                serde_json::json!({"line": number, "ok": false, "error": error.to_string()})
            }
        };
        writeln!(io::stdout(), "{verdict}")?;
    }

    let all = held + broken + unread;
    eprintln!("{all} lines: {held} hold, {broken} do not, {unread} cannot be read");
    Ok(ExitCode::from(if unread > 0 { 2 } else { u8::from(broken > 0) }))
}
