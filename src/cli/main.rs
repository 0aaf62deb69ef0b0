//! The command `hms` as a program of its own.

use std::process::ExitCode;

fn main() -> ExitCode {
    ExitCode::from(hms_cli::main(std::env::args_os().collect(), None))
}
