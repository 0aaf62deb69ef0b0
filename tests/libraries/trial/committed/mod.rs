//! Reads the stack files of the repository.

use std::path::Path;

use hms_stack::Configuration;
use hms_trial::{StackFiles, StackText};

fn text_of(name: &str) -> StackText {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../experiments/stacks")
        .join(name)
        .with_extension("toml");
    let text = std::fs::read_to_string(&path)
        .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    StackText { name: name.to_owned(), identity: path.display().to_string(), text }
}

/// The configuration of a file in `experiments/stacks`, with all that it extends.
pub(crate) fn committed(name: &str) -> Configuration {
    let files = StackFiles::read(text_of(name), &|_, parent| Ok(text_of(parent)));
    files
        .unwrap_or_else(|error| {
            panic!("{}", error.problems[0].render(&error.file.name, &error.file.text))
        })
        .configuration()
        .clone()
}
