//! `hms completions`: completions of commands and flags for a shell.

use clap_complete::Shell;

use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  hms completions bash > ~/.local/share/bash-completion/completions/hms
  hms completions zsh > ~/.zfunc/_hms
  hms completions fish > ~/.config/fish/completions/hms.fish";

/// Prints completions for a shell.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The shell.
    #[arg(value_enum)]
    shell: Shell,
}

/// Prints them for `command`, the whole program.
pub(crate) fn run(arguments: &Arguments, command: &mut clap::Command) -> Result<(), Failure> {
    let mut text = Vec::new();
    clap_complete::generate(arguments.shell, command, "hms", &mut text);
    output::print(&String::from_utf8(text).expect("completions are text"))
}
