//! What the user has changed in `best/recommended.toml` since its search wrote it.
//!
//! A run reads that file and an export `recommendation.json`, and both must mean the same settings.

use std::path::Path;

use hms_inputs::ledger::Ledger;
use hms_inputs::text_files::read_text;
use toml::{Table, Value};

use super::files::stack_path;
use super::folder::StoredResult;
use crate::plan::KNEE;
use crate::stages::answer::study::RECOMMENDED;
use crate::storage::BASE_STACK;
use crate::storage::no_recommendation::NoRecommendation;

const OVERRIDE: &str = "override";

/// The changes in the stack file, if they are not the `written` ones. As there, the parameters of the
/// whole stack come before the first override.
///
/// # Errors
/// If the file is not TOML, or more than its overrides have changed.
pub(super) fn edited_changes(
    folder: &Path,
    written: &str,
) -> Result<Option<String>, NoRecommendation> {
    let ledger = Ledger::of(folder);
    if ledger.is_edited(&stack_path(Path::new(""), KNEE)) {
        let cause = "a run takes its edits, and an export would not".to_owned();
        return Err(NoRecommendation::Edited { path: stack_path(folder, KNEE), cause });
    }

    let name = stack_path(Path::new(""), RECOMMENDED);
    let path = folder.join(&name);
    let has_other_base = ledger.is_edited(Path::new(BASE_STACK));
    let is_as_written = ledger.has(&name) && !ledger.is_edited(&name) && !has_other_base;
    if is_as_written || !path.is_file() {
        return Ok(None);
    }

    let refused = |cause: String| NoRecommendation::Edited { path: path.clone(), cause };
    let text = read_text(&path).map_err(|error| refused(error.source.to_string()))?;
    let mut file: Table =
        text.parse().map_err(|error: toml::de::Error| refused(error.to_string()))?;

    let extends = file.remove("extends");
    let extends = extends.as_ref().and_then(Value::as_str);
    let baseline = StoredResult::read(folder)?.map(|result| result.findings.baseline);
    if extends == Some(&format!("../{BASE_STACK}")) {
        if has_other_base {
            let cause = "it is no longer the baseline of the search".to_owned();
            return Err(NoRecommendation::Edited { path: folder.join(BASE_STACK), cause });
        }
    } else if extends != baseline.as_deref() {
        return Err(refused("`extends` no longer names the baseline of the search".to_owned()));
    }

    let mut original: Table = written.parse().unwrap_or_default();
    let overrides = file.remove(OVERRIDE);
    let is_unchanged = original.remove(OVERRIDE) == overrides;
    if file != original {
        return Err(refused("a value outside its `[[override]]` tables has changed".to_owned()));
    }
    let tables = Table::from_iter(overrides.map(|tables| (OVERRIDE.to_owned(), tables)));
    let parameters = written.split("[[override]]").next().unwrap_or_default();
    Ok((!is_unchanged).then(|| format!("{parameters}\n{tables}")))
}
