//! `hms export RESULT --to SYSTEM`: the recommended changes as a fragment or a diff.

use std::path::Path;

use hms_inputs::shell::quoted;
use hms_lab::export::{self, Error, Event, Options, Outcome};
use hms_results::export::ExportError;

use super::to_stdout;
use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::{interrupt, output};

/// Writes the text to stdout or to its file, and everything else to stderr.
pub(super) fn run(folder: &Path, options: &Options, as_json: bool) -> Result<(), Failure> {
    interrupt::listen()?;
    let show = |Event::Measuring| {
        output::hint("The written settings differ from the recommended ones: measuring them.");
    };
    let outcome = export::export(folder, options, &show, &interrupt::is_requested)?;
    if as_json {
        return output::print_json(&outcome.to_json());
    }
    if options.out.is_none() {
        let bytes = outcome.text.as_bytes();
        to_stdout(|out| {
            out.write_all(bytes).and_then(|()| out.flush()).map_err(ExportError::Write)
        })?;
    }
    output::message(&summary(&outcome, options));
    next(&outcome, options);
    Ok(())
}

fn summary(outcome: &Outcome, options: &Options) -> String {
    let mut lines = Vec::new();
    if !outcome.omitted.is_empty() {
        lines.push(paint(Style::Bad, &format!("Not written for {}:", options.system.name())));
        lines.extend(
            outcome
                .omitted
                .iter()
                .map(|omission| format!("  {}: {}", omission.setting, omission.reason)),
        );
    }
    if !outcome.adjusted.is_empty() {
        lines.push("Rounded, or changed as a side effect:".to_owned());
        lines.extend(outcome.adjusted.iter().map(|text| format!("  {text}")));
    }
    lines.extend(outcome.remarks.iter().map(|remark| format!("Note: {remark}")));
    lines.push(
        if outcome.is_remeasured {
            "\nMeasured again, with the settings as they are written:"
        } else {
            "\nThe settings are written as the search has measured them:"
        }
        .to_owned(),
    );
    let verdict = &outcome.verdict;
    lines
        .extend(verdict.warnings.iter().map(|text| paint(Style::Bad, &format!("Warning: {text}"))));
    lines.extend(verdict.headlines.iter().map(|headline| paint(Style::Strong, headline)));
    lines.push(if verdict.finding.is_confirmed() {
        verdict.conclusion.clone()
    } else {
        paint(Style::Bad, &verdict.conclusion)
    });
    lines.join("\n")
}

fn next(outcome: &Outcome, options: &Options) {
    if !outcome.verdict.finding.is_confirmed() {
        return;
    }
    let files = outcome.files.join(", ");
    match (&options.out, &outcome.root) {
        _ if options.patch.is_empty() => {
            output::next("This is a fragment. --patch FILES gives a diff against your files.", &[]);
        }
        _ if outcome.files.is_empty() => {}
        (Some(out), None) => {
            let command = format!("git apply {}", quoted(out));
            output::next(&format!("The diff changes {files}."), &[command]);
        }
        (Some(out), Some(root)) => {
            let command = format!("git -C {} apply < {}", quoted(root), quoted(out));
            output::next(&format!("The diff changes {files} in {}.", root.display()), &[command]);
        }
        (None, None) => {
            output::next(&format!("The diff changes {files}; `git apply` takes it."), &[])
        }
        (None, Some(root)) => {
            let command = format!("git -C {} apply", quoted(root));
            output::next(&format!("The diff changes {files}; `{command}` takes it."), &[]);
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Folder(_) | Error::Input(_) | Error::NothingToWrite { .. } => {
                Failure::Invalid(error.to_string())
            }
            Error::Worse { .. } => Failure::Missed(error.to_string()),
            Error::Verdict(_) | Error::Write(_) => Failure::Failed(error.to_string()),
            Error::Interrupted => Failure::Interrupted(error.to_string()),
        }
    }
}
