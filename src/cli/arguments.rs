//! The table of everything that can be typed. Parsing, `--help` and completions are made from it;
//! each command keeps its own arguments beside its code.

use std::ffi::OsString;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use crate::commands::{
    advise, bench, bundle, check, compare, completions, dataset, doctor, evolve, export, gui,
    import, init, live, merge, metrics, plan, plot, presets, query, replay, review, run, schema,
    scorecard, status, stress, submit, swarm, sweep,
};
use crate::help;
use crate::version::VERSION;

/// Simulates self-healing distributed systems and optimizes their settings.
#[derive(Debug, Parser)]
#[command(name = "hms", version = VERSION, max_term_width = 120)]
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
        let matches = help::lay_out(Arguments::command()).get_matches_from(words);
        Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit())
    }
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
}
