//! The command `hms`: it parses arguments, calls the use cases of `hms_lab`, and prints.
//!
//! `arguments` is the table of what can be typed, `commands` holds one file per subcommand. Data go
//! to stdout, messages to stderr; the exit code tells how the command ended (`failure`). It is a
//! library so that the Python package can carry the same command.

mod arguments;
mod built_in;
mod commands;
mod comparison;
mod cost;
mod failure;
mod folders;
mod help;
mod host;
mod input_arguments;
mod interrupt;
mod model_check;
mod output;
mod plans;
mod progress;
mod sample;
mod style;
mod summary;
mod time_limit;
mod version;

use std::ffi::OsString;
use std::panic::{self, PanicHookInfo};

use clap::CommandFactory;

use crate::arguments::{Arguments, Command};
use crate::style::{Style, paint};
use crate::version::VERSION;

pub use built_in::{Cleanup, Kind, find, readable, scenario_to_optimize, stack};
pub use failure::Failure;
pub use folders::{check_not_latest, find as find_results};
pub use host::{Host, RayCluster, RayJob};
pub use plans::{is_plan, local, url};
pub use version::build;

/// Runs a command line, which begins with the program's name, and returns the exit code. It takes
/// over the signals and may end the process, so a process calls it once.
pub fn main(words: Vec<OsString>, host: Option<Host>) -> u8 {
    if let Some(host) = host {
        host::HOST.get_or_init(|| host);
    }
    let typed: Vec<String> =
        words.iter().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
    panic::set_hook(Box::new(move |info| report_bug(info, &typed)));
    #[cfg(target_os = "linux")]
    hms_lab::live::enter(&words, |_| None);
    let _at_the_end = built_in::Cleanup;
    let Arguments { command, quiet } = Arguments::from_words(words);
    if quiet {
        output::hide_hints();
    }
    let ended = match command {
        Command::Init(arguments) => commands::init::run(&arguments),
        Command::Import(arguments) => commands::import::run(&arguments),
        Command::Run(arguments) => commands::run::run(&arguments),
        Command::Sweep(arguments) => commands::sweep::run(&arguments),
        Command::Evolve(arguments) => commands::evolve::run(&arguments),
        Command::Review(arguments) => commands::review::run(&arguments),
        Command::Stress(arguments) => commands::stress::run(&arguments),
        Command::Scorecard(arguments) => commands::scorecard::run(&arguments),
        Command::Compare(arguments) => commands::compare::run(&arguments),
        Command::Presets(arguments) => commands::presets::run(&arguments),
        Command::Advise(arguments) => commands::advise::run(&arguments),
        Command::Live(arguments) => commands::live::run(&arguments),
        Command::Calibrate(arguments) => commands::live::calibrate(&arguments),
        Command::Plan(arguments) => commands::plan::run(&arguments),
        Command::Submit(arguments) => commands::submit::run(&arguments),
        Command::Status(arguments) => commands::status::run(&arguments),
        Command::Merge(arguments) => commands::merge::run(&arguments),
        Command::Query(arguments) => commands::query::run(&arguments),
        Command::Bundle(arguments) => commands::bundle::run(&arguments),
        Command::Check(arguments) => commands::check::run(&arguments),
        Command::Schema(arguments) => commands::schema::run(&arguments),
        Command::Replay(arguments) => commands::replay::run(&arguments),
        Command::Export(arguments) => commands::export::run(&arguments),
        Command::Metrics(arguments) => commands::metrics::run(&arguments),
        Command::Swarm(arguments) => commands::swarm::run(&arguments),
        Command::Dataset(arguments) => commands::dataset::run(&arguments),
        Command::Plot(arguments) => commands::plot::run(&arguments),
        Command::Bench(arguments) => commands::bench::run(&arguments),
        Command::Gui(arguments) => commands::gui::run(&arguments),
        Command::Doctor(arguments) => commands::doctor::run(&arguments),
        Command::Completions(arguments) => {
            commands::completions::run(&arguments, &mut Arguments::command())
        }
    };
    match ended {
        Ok(()) => 0,
        Err(failure) => {
            let text = failure.to_string();
            // Problems in files are rendered with their own heading.
            let heading = if text.starts_with("error: ") {
                String::new()
            } else {
                paint(Style::Bad, "error: ")
            };
            output::message(&format!("{heading}{}", text.trim_end()));
            failure.code()
        }
    }
}

/// The message for a bug in the program.
fn report_bug(info: &PanicHookInfo<'_>, command: &[String]) {
    if hms_results::is_decoding() {
        return;
    }
    let place = info
        .location()
        .map(|location| format!(" at {}:{}", location.file(), location.line()))
        .unwrap_or_default();
    let reason = info.payload_as_str().unwrap_or("no reason given");
    output::message(&format!(
        "{}hms {VERSION} has a bug{place}: {reason}\nNothing half-written is left behind. Please \
         report this line together with the command:\n  hms {}",
        paint(Style::Bad, "bug: "),
        command.join(" "),
    ));
}
