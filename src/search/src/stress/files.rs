//! The folder of a stress search: a scenario for each find, the stack, the boundary and the result.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use hms_inputs::ledger::Ledger;
use hms_results::plots::{Format, Tone, draw_chart};
use toml::Value;

use super::faults::{Fault, FaultSpace};
use super::problem::{StressError, StressProblem};
use super::result::StressResult;

/// The plot of the boundary between recovery and collapse.
pub const BOUNDARY: &str = "boundary.svg";
const RESULT: &str = "stress.json";
const STACK: &str = "stack.toml";

/// Checks that a folder is missing, empty, or that of an earlier stress search.
///
/// # Errors
/// [`StressError::Foreign`].
pub fn check_folder(folder: &Path) -> Result<(), StressError> {
    let is_free = match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == ErrorKind::NotFound,
    };
    if is_free || folder.join(RESULT).is_file() {
        Ok(())
    } else {
        Err(StressError::Foreign(folder.to_owned()))
    }
}

/// Writes a result, in place of an earlier one in the folder.
/// `set_aside` gets the new path of each of the user's files that was in its way.
///
/// # Errors
/// [`StressError::Foreign`] and [`StressError::File`].
pub fn write(
    folder: &Path,
    problem: &StressProblem,
    result: &StressResult,
    set_aside: &dyn Fn(&Path),
) -> Result<(), StressError> {
    check_folder(folder)?;
    let mut ledger = Ledger::of(folder);
    // It comes first, since it marks the folder as ours.
    ledger.replace(Path::new(RESULT), format!("{:#}\n", result.to_json()).as_bytes())?;
    ledger.replace(Path::new(STACK), problem.inputs().stack_text().as_bytes())?;

    let name_of = |position| PathBuf::from(StressResult::file_of(position));
    for (position, find) in result.finds.iter().enumerate() {
        for (name, text) in
            scenario_files(&name_of(position), &problem.space, &find.injected, STACK)
        {
            ledger.replace(&name, text.as_bytes())?;
        }
    }
    for earlier in
        (result.finds.len()..).map(name_of).take_while(|name| folder.join(name).is_file())
    {
        ledger.remove(&earlier)?;
    }

    match &result.boundary {
        Some(boundary) => {
            let plot = draw_chart(&boundary.chart(&result.scenario), Format::Svg, Tone::Light);
            ledger.replace(Path::new(BOUNDARY), &plot)?;
        }
        None => ledger.remove(Path::new(BOUNDARY))?,
    }
    Ok(ledger.finish(set_aside)?)
}

/// The paths and texts of the scenario with these faults and this `stack`, and of the copies of the
/// files that it refers to.
pub(crate) fn scenario_files(
    path: &Path,
    space: &FaultSpace,
    faults: &[Fault],
    stack: &str,
) -> Vec<(PathBuf, String)> {
    let mut file = space.file(faults, 1.0);
    file.insert("stack".to_owned(), stack.into());
    file.insert(
        "description".to_owned(),
        format!("What happens when {}.", space.clause(faults)).into(),
    );
    let mut file = Value::Table(file);

    let mut files = Vec::new();
    for (position, side) in space.original.files().iter().enumerate() {
        let ending = Path::new(&side.name).extension().and_then(|ending| ending.to_str());
        let name = format!("data-{}.{}", position + 1, ending.unwrap_or("txt"));
        if rename(&mut file, &side.name, &name) {
            files.push((path.with_file_name(name), side.content.clone()));
        }
    }
    files.push((path.to_owned(), toml::to_string(&file).expect("a table is TOML")));
    files
}

/// Replaces a text wherever it is a value, and says whether it is one.
fn rename(value: &mut Value, from: &str, to: &str) -> bool {
    let children: Vec<&mut Value> = match value {
        Value::String(text) if text == from => {
            to.clone_into(text);
            return true;
        }
        Value::Array(items) => items.iter_mut().collect(),
        Value::Table(table) => table.iter_mut().map(|(_, value)| value).collect(),
        _ => Vec::new(),
    };
    children.into_iter().fold(false, |found, child| rename(child, from, to) | found)
}
