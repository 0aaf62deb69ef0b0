//! The table of everything that can be typed. Parsing, `--help` and completions are made from it;
//! each command keeps its own arguments beside its code.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::builder::styling::{AnsiColor, Styles};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::commands::{
    advise, bench, bundle, check, compare, completions, conformance, dataset, doctor, evolve,
    export, gui, import, init, live, merge, metrics, plan, plot, presets, query, replay, review,
    run, schema, scorecard, status, stress, submit, swarm, sweep,
};
use crate::version::VERSION;

const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().bold())
    .usage(AnsiColor::Green.on_default().bold())
    .literal(AnsiColor::Cyan.on_default().bold())
    .placeholder(AnsiColor::Cyan.on_default());

/// The commands in the order of `hms --help`, the main path first. Developer rigs are hidden, and
/// in no group.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Main commands", &["init", "import", "run", "review", "evolve", "compare", "export", "gui"]),
    ("Evaluate settings", &["stress", "sweep", "presets", "scorecard", "advise"]),
    ("Inspect results", &["plot", "metrics", "query", "replay"]),
    ("Use real measurements", &["live", "calibrate", "dataset"]),
    ("Run on many machines", &["plan", "submit", "status", "merge", "bundle"]),
    ("Files and setup", &["check", "schema", "doctor", "completions"]),
];

const TOUR: &str = "\
A short tour, which works in an empty folder:
  hms init retry-storm my.toml        describe a cluster, its load and its faults
  hms run my.toml                     see what fails and what recovers
  hms evolve my.toml --out best       find better timeouts, retries and limits
  hms run my.toml --stack best        run with the optimized settings

`hms COMMAND --help` has examples. `hms init --list` lists the built-in scenarios and stacks.

Exit codes: 0 ok, 1 failure, 2 invalid input, 5 incomplete, 6 determinism conflict,
7 target missed, 100 some trials failed, 130 interrupted. Data go to stdout, messages to stderr.";

/// Simulates self-healing distributed systems and optimizes their settings.
#[derive(Debug, Parser)]
#[command(name = "hms", version = VERSION, styles = STYLES, after_help = TOUR, max_term_width = 120)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Hides progress and hints; results and errors are still printed.
    #[arg(long, short, global = true, display_order = 900)]
    pub(crate) quiet: bool,
}

impl Arguments {
    /// Parses a command line. Prints help or a usage error and exits if that is what the line calls
    /// for.
    pub(crate) fn from_words(words: Vec<OsString>) -> Self {
        let mut command = Arguments::command();
        let template = help_template(&command);
        command = command.help_template(template);
        let matches = command.get_matches_from(words);
        Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
}

/// The layout of `hms --help`. clap has no headings for subcommands, so the groups are written out
/// here.
fn help_template(command: &clap::Command) -> String {
    let header = STYLES.get_header();
    let literal = STYLES.get_literal();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    for (heading, names) in GROUPS {
        let _ = writeln!(template, "{header}{heading}:{header:#}");
        for name in names {
            let about = command
                .find_subcommand(name)
                .and_then(clap::Command::get_about)
                .expect("groups name documented commands");
            let _ = writeln!(template, "  {literal}{name:11}{literal:#}  {about}");
        }
        template.push('\n');
    }
    let _ = write!(template, "{header}Options:{header:#}\n{{options}}{{after-help}}");
    template
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Init(init::Arguments),
    Import(import::Arguments),
    Run(run::Arguments),
    Review(review::Arguments),
    Sweep(sweep::Arguments),
    Evolve(evolve::Arguments),
    Stress(stress::Arguments),
    Scorecard(scorecard::Arguments),
    Compare(compare::Arguments),
    Presets(presets::Arguments),
    Advise(advise::Arguments),
    Live(live::Arguments),
    Calibrate(live::CalibrateArguments),
    Plan(plan::Arguments),
    Submit(submit::Arguments),
    Status(status::Arguments),
    Merge(merge::Arguments),
    Query(query::Arguments),
    Bundle(bundle::Arguments),
    Check(check::Arguments),
    Schema(schema::Arguments),
    Replay(replay::Arguments),
    Export(export::Arguments),
    Metrics(metrics::Arguments),
    Dataset(dataset::Arguments),
    Plot(plot::Arguments),
    #[command(hide = true)]
    Bench(bench::Arguments),
    Gui(gui::Arguments),
    Doctor(doctor::Arguments),
    #[command(hide = true)]
    Conformance(conformance::Arguments),
    #[command(hide = true)]
    Swarm(swarm::Arguments),
    Completions(completions::Arguments),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn every_command_is_in_one_group_or_hidden() {
        for command in Arguments::command().get_subcommands() {
            let groups =
                GROUPS.iter().filter(|(_, names)| names.contains(&command.get_name())).count();
            assert_eq!(groups, usize::from(!command.is_hide_set()), "{}", command.get_name());
        }
    }

    #[test]
    fn every_command_shows_examples() {
        for command in Arguments::command().get_subcommands() {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(
                help.contains("Examples:") && help.contains("hms "),
                "{} has no examples",
                command.get_name()
            );
        }
    }
}
