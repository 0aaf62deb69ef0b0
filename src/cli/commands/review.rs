//! `hms review`: the risks of a model, and what changed files make of them.

use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_lab::review::{self, Error, Event, Kind, Options, Review, Verdict};
use hms_search::rough_time;
use hms_trial::Detail;

use crate::failure::Failure;
use crate::input_arguments::InputArguments;
use crate::progress::CountBar;
use crate::style::{Style, paint};
use crate::{cost, interrupt, output};

/// From this time on, a review says how long it will take.
const LONG: Duration = Duration::from_secs(30);

const EXAMPLES: &str = "\
Examples:
  hms review my.toml                            which fault of which service hurts users, and why
  hms review my.toml --with k8s/                what the changes in these files make better or worse
  hms review my.toml --with k8s/ --markdown     a comment for a pull request

Exit codes: 0 no significant harm, also if a change could not be judged; 7 new significant harm; 2 a file or flag is wrong, or the \
files are of another system; 1 a trial failed; 130 interrupted.
--json prints one object, in which a place is { file, line }:
  scenario, verdict (risks, unchanged, no_harm_found, not_judged, harm), headline, trials, services_left_out,
  markdown (what --markdown prints),
  findings: [{ kind (new, better, risk), harm (collapse, errors, duplicate_writes, async_loss, fallbacks, latency, lost_replicas, restarts), entry, cell,
    sentence, cost, before, after, why, setting, place, replay, replay_error_rate, accept }],
  changes: [{ id, text, place, is_accepted }], blocked, not_judged, notes: [{ text, place }],
  cells: [{ service, fault, fault_seconds, cases, before, after (error rates), differs, is_harmed, is_scaled, is_long }]";

/// Maps which faults hurt users, and judges a change of your settings.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    inputs: InputArguments,
    /// Files or folders with all settings of the system, as for `hms import`.
    #[arg(long, value_name = "PATH", num_args = 1.., value_hint = clap::ValueHint::AnyPath)]
    with: Vec<PathBuf>,
    /// Accepts a finding by its id: its change becomes a part of the baseline. Can be repeated.
    #[arg(long, value_name = "ID", requires = "with")]
    accept: Vec<String>,
    /// Parallel trials; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, hide_short_help = true, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Prints Markdown.
    #[arg(long, conflicts_with = "json")]
    markdown: bool,
    /// Prints one JSON object.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let message = error.to_string();
        match error {
            Error::Input(_) | Error::NoLoad | Error::Model(_) | Error::TooLarge(_) => {
                Failure::Invalid(message)
            }
            Error::Threads(_) | Error::Trial(_) => Failure::Failed(message),
            Error::Interrupted => Failure::Interrupted(message),
        }
    }
}

/// Reviews, and prints the result.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let named = &arguments.inputs;
    let model = super::run::load(named, Detail::Changes)?;
    let jobs = arguments.jobs.unwrap_or(0);
    cost::check([&model], usize::MAX, jobs, arguments.quiet)?;
    let options = Options {
        scenario: named.scenario.clone(),
        stack: named.stack.clone(),
        overrides: named.overrides.clone(),
        with: arguments.with.clone(),
        accept: arguments.accept.clone(),
        jobs: jobs.into(),
    };
    interrupt::listen()?;
    let bar = CountBar::new(&model.scenario().name, 0, arguments.quiet);
    let progress = |event| match event {
        Event::Planned { trials, time } => {
            if let Some(time) = time.filter(|time| *time >= LONG) {
                output::hint(&format!(
                    "This review takes about {}, and longer if it finds harm.",
                    rough_time(time)
                ));
            }
            bar.expect(trials as u64);
        }
        Event::TrialEnded => bar.count(),
    };
    let review = review::review(&model, &options, &progress, &interrupt::is_requested)?;

    drop(bar);
    for id in
        options.accept.iter().filter(|id| review.changes.iter().all(|change| change.id != **id))
    {
        output::message(&format!("warning: --accept {id} matches no change"));
    }
    if arguments.json {
        output::print_json(&review.to_json())?;
    } else if arguments.markdown {
        output::print(&review.to_markdown())?;
    } else {
        output::print(&output::visible(&summary(&review)))?;
    }
    if review.verdict == Verdict::Harm {
        return Err(Failure::Missed("the change does significant harm".to_owned()));
    }
    Ok(())
}

fn summary(review: &Review) -> String {
    let mut text = format!("{}\n", paint(Style::Strong, &review.headline));
    for (finding, number) in review.findings.iter().zip(1..) {
        let style = match finding.kind {
            Kind::New => Style::Bad,
            Kind::Better => Style::Good,
            Kind::Risk => Style::Strong,
        };
        let _ = writeln!(text, "\n{number}. {}", paint(style, &finding.title()));
        let details = [
            (
                if finding.kind == Kind::Better { "gain" } else { "cost" },
                Some(finding.cost.clone()),
            ),
            ("why", finding.why.clone()),
            ("setting", finding.setting.clone()),
        ];
        for (label, detail) in details {
            text.extend(detail.map(|detail| output::wrapped(&format!("   {label:8}"), &detail)));
        }
        // These are copied, so each stays on one line.
        text.extend(finding.place.iter().map(|place| format!("   at       {place}\n")));
        let _ = writeln!(text, "   replay   {}", finding.replay);
        text.extend(finding.accept.iter().map(|id| format!("   accept   --accept {id}\n")));
    }
    for (heading, remarks) in review.lists() {
        let _ = writeln!(text, "\n{}", paint(Style::Strong, heading));
        for remark in remarks {
            let place = remark.place.map(|place| format!(" ({place})")).unwrap_or_default();
            text += &output::wrapped(" -", &(remark.text + &place));
        }
    }
    if review.cells.is_empty() {
        return text;
    }
    let mut rows = review.table();
    let mut table = Table::new();
    table.load_style(NOTHING);
    table.set_header(rows.remove(0).iter().map(|heading| heading.replace(' ', "\n")));
    table.add_rows(rows);
    table
        .column_iter_mut()
        .skip(1)
        .for_each(|column| column.set_cell_alignment(CellAlignment::Right));
    format!("{text}\n{}\n{}\n", review.caption(), table.trim_fmt())
}
