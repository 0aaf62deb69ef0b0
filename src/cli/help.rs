//! The layout of the help: `-h` fits one screen, and `--help` has everything.
//!
//! A command's `after_long_help` begins with its examples, and `-h` shows the first of them. Of an
//! option, `-h` shows the first paragraph, or nothing if it has `hide_short_help`.

use std::fmt::Write as _;

use clap::Command;
use clap::builder::styling::{AnsiColor, Styles};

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
  hms run my.toml --stack best        run with the optimized settings";

const DETAILS: &str = "\
`hms COMMAND --help` has examples. `hms init --list` lists the built-in scenarios and stacks.

Exit codes: 0 ok, 1 failure, 2 invalid input, 5 incomplete, 6 determinism conflict,
7 target missed, 100 some trials failed, 130 interrupted. Data go to stdout, messages to stderr.";

/// The number of examples in a command's `-h`.
const SHORT_EXAMPLES: usize = 3;

/// Adds the short and the long help to `hms` and all its commands.
pub(crate) fn lay_out(hms: Command) -> Command {
    // clap has no headings for subcommands, so their groups take the place of `before-help`.
    let header = STYLES.get_header();
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n\
         {{before-help}}{header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    let described = GROUPS.map(|(heading, names)| described_group(&hms, heading, names));
    let main_and_others = format!("{}\n\n{}", described[0], other_groups());

    hms.styles(STYLES)
        .help_template(template)
        .before_help(main_and_others)
        .before_long_help(described.join("\n\n"))
        .after_help(format!("{TOUR}\n\n`hms --help` describes all commands and the exit codes."))
        .after_long_help(format!("{TOUR}\n\n{DETAILS}"))
        .mut_subcommands(|command| with_short_ending(command, "hms"))
}

/// A group of commands, with a line that describes each.
fn described_group(hms: &Command, heading: &str, names: &[&str]) -> String {
    let header = STYLES.get_header();
    let literal = STYLES.get_literal();

    let mut text = format!("{header}{heading}:{header:#}");
    for name in names {
        let about = hms
            .find_subcommand(name)
            .and_then(Command::get_about)
            .expect("groups name documented commands");
        let _ = write!(text, "\n  {literal}{name:11}{literal:#}  {about}");
    }
    text
}

/// The groups after the main one, with a line of names for each.
fn other_groups() -> String {
    let header = STYLES.get_header();
    let literal = STYLES.get_literal();

    let mut text = format!("{header}Other commands:{header:#}");
    for (heading, names) in &GROUPS[1..] {
        let _ = write!(text, "\n  {heading:21}  {literal}{}{literal:#}", names.join(", "));
    }
    text
}

/// Ends the `-h` of a command and its subcommands with the first examples and the way to the rest.
/// `parent` is what is typed before the command's name.
fn with_short_ending(command: Command, parent: &str) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let ending = match command.get_after_long_help().map(ToString::to_string) {
        Some(long) => {
            let heading_and_examples = long.lines().take_while(|line| !line.is_empty());
            let first: Vec<&str> = heading_and_examples.take(1 + SHORT_EXAMPLES).collect();
            format!("{}\n\n`{path} --help` has all options and examples.", first.join("\n"))
        }
        None => format!("`{parent} --help` has examples."),
    };
    command.after_help(ending).mut_subcommands(|inner| with_short_ending(inner, &path))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::arguments::Arguments;

    const SCREEN_LINES: usize = 40;
    const SCREEN_COLUMNS: usize = 100;

    /// `hms` and its commands at every depth, hidden ones too, each after what is typed for it.
    fn all_commands() -> Vec<(String, Command)> {
        let mut hms = lay_out(Arguments::command()).term_width(SCREEN_COLUMNS);
        hms.build();

        let mut found = Vec::new();
        let mut pending = vec![("hms".to_owned(), hms)];
        while let Some((path, command)) = pending.pop() {
            for inner in command.get_subcommands().filter(|inner| inner.get_name() != "help") {
                pending.push((format!("{path} {}", inner.get_name()), inner.clone()));
            }
            found.push((path, command));
        }
        assert!(found.iter().any(|(path, _)| path == "hms advise election"));
        found
    }

    #[test]
    fn short_help_fits_one_screen_and_ends_with_the_way_to_the_long_help() {
        for (path, mut command) in all_commands() {
            let help = command.render_help().to_string();
            let lines: Vec<&str> = help.lines().collect();

            assert!(lines.len() <= SCREEN_LINES, "{path} -h has {} lines:\n{help}", lines.len());
            assert!(lines.iter().all(|line| line.chars().count() <= SCREEN_COLUMNS), "{help}");
            assert!(lines[lines.len() - 1].contains(" --help`"), "{help}");
        }
    }

    #[test]
    fn long_help_describes_every_flag_that_is_not_hidden() {
        for (path, mut command) in all_commands() {
            let help = command.render_long_help().to_string();
            // Only an option's own line counts, since examples and descriptions name flags too.
            let described: Vec<&str> = help
                .lines()
                .filter(|line| line.starts_with("  -") || line.starts_with("      --"))
                .filter_map(|line| line.split_whitespace().find_map(|word| word.strip_prefix("--")))
                .collect();

            let visible = command.get_arguments().filter(|argument| !argument.is_hide_set());
            for flag in visible.filter_map(clap::Arg::get_long) {
                assert!(described.contains(&flag), "{path} --help has no --{flag}:\n{help}");
            }
        }
    }

    #[test]
    fn short_help_names_every_command_that_is_not_hidden() {
        let mut hms = lay_out(Arguments::command());
        let help = hms.render_help().to_string();
        for (_, names) in GROUPS {
            for name in names {
                assert!(help.split([' ', ',', '\n']).any(|word| word == *name), "{name}");
            }
        }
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
            let help = command.get_after_long_help().map(ToString::to_string).unwrap_or_default();
            assert!(
                help.contains("Examples:") && help.contains("hms "),
                "{} has no examples",
                command.get_name()
            );
        }
    }
}
