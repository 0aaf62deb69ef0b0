//! The arguments that say what is run: scenario, stack, seed and overrides.

use std::path::PathBuf;

use hms_inputs::Inputs;
use hms_inputs::OF_STACK;
use hms_inputs::effects::warnings;

use crate::failure::Failure;
use crate::output;

/// Help of `--set` wherever one stack is run.
pub(crate) const SET_HELP: &str = "Overrides a value, such as `run.duration=10min`, \
    `fault[0].at=5s` or `stack.breaker.enabled=false`; an empty value removes it: `fault[0]=`. \
    Can be repeated";

/// The inputs of a run.
#[derive(Debug, clap::Args)]
pub(crate) struct InputArguments {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "SCENARIO", value_hint = clap::ValueHint::FilePath)]
    pub(crate) scenario: PathBuf,
    /// The stack configuration: a file, a built-in name, or the folder of a search; default: the
    /// scenario's stack.
    #[arg(long, value_name = "STACK", value_hint = clap::ValueHint::AnyPath)]
    pub(crate) stack: Option<PathBuf>,
    /// The random seed. The same scenario, stack and seed always give the same run.
    #[arg(long, default_value_t = 1, env = "HMS_SEED")]
    pub(crate) seed: u64,
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = assignment, help = SET_HELP)]
    pub(crate) overrides: Vec<(String, String)>,
}

/// Warns of what the user has written that cannot have its effect.
pub(crate) fn warn_of_ineffective_settings(inputs: &Inputs) {
    for warning in warnings::of_inputs(inputs) {
        output::message(&format!("warning: {warning}"));
    }
}

/// Splits `path=value`.
pub(crate) fn assignment(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((path, value)) if !path.trim().is_empty() => {
            Ok((path.trim().to_owned(), value.trim().to_owned()))
        }
        Some(_) | None => Err("expected PATH=VALUE, such as run.duration=10min".to_owned()),
    }
}

/// Rejects `--set stack.…` in commands that compare several stacks.
///
/// # Errors
/// [`Failure::Invalid`] with what to do.
pub(crate) fn reject_stack_overrides(overrides: &[(String, String)]) -> Result<(), Failure> {
    match overrides.iter().find(|(path, _)| path.starts_with(OF_STACK)) {
        None => Ok(()),
        Some((path, _)) => Err(Failure::Invalid(format!(
            "--set {path}: each compared stack has its own values. Put this value into a stack \
             file and pass that with --stack"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_assignment_is_split_at_its_first_sign() {
        assert_eq!(assignment("a.b = x=y"), Ok(("a.b".to_owned(), "x=y".to_owned())));
        assert!(assignment("a.b").is_err() && assignment("=5").is_err());
    }
}
