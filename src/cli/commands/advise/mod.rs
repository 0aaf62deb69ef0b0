//! `hms advise`: recommends settings from measurements.

mod report;

use std::path::{Path, PathBuf};

use hms_inputs::files;
use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_lab::advice::{
    self, AdviceError, Assessment, Conflict, ElectionTimer, Known, Pages, Recommendation, Settings,
    StatedFacts, System, candidates, judge_all, recommend,
};
use hms_machine::{Duration, Seed};
use hms_results::plots::{Tone, draw_elections};
use hms_trial::Detail;

use crate::built_in::{self, Kind};
use crate::commands::plot::format_of;
use crate::failure::Failure;
use crate::output;

const EXAMPLES: &str = "\
Examples:
  hms advise election etcd-3-members                    a sample with made-up figures
  hms advise election lan-3-zones                       the hosts and faults of a scenario";

const ELECTION_EXAMPLES: &str = "\
Examples:
  curl http://MEMBER:2379/metrics > m1.txt              for each member of an etcd cluster
  hms advise election m1.txt m2.txt m3.txt
  hms advise election m1.txt --heartbeat 100ms --election 1s
  hms advise election m1.txt --compare etcd,hashicorp --plot elections.svg
  hms advise election fsync.txt --round-trip 2ms --covers 30d
  hms advise election etcd-3-members                    a sample with made-up figures
  hms advise election lan-3-zones --voters 3            the hosts and faults of a scenario

A false election replaces a leader that is alive. Their rate is estimated from the disk writes and round trips that the members \
measured; the outage after a crash is simulated. The model assumes that a leader sends no heartbeat while it writes, and that stalls are \
independent of each other. docs/coordination.md explains the method and its limits.

--json prints one object: voters, members (null: a scenario), watched_s, leader_changes_seen, assumptions, false_elections_most, runs,
  finding (recommended, too_little_data, too_many_stalls or network_too_slow), election_least_ms (ten round trips),
  watch_for_s (null: long enough), recommended: { heartbeat_ms, election_ms, election_low_ms, election_high_ms (null: too little data),
    election_in_pairs_ms, etcd; consul and openraft are null } or null, and curve and compared: [{ name, heartbeat_ms, election_ms,
    false_elections (a month) and false_elections_watched (in watched_s): { value, low, high }, outage_s, outage_p99_s }]
Exit codes: 0 ok, 2 a file or a flag is wrong.";

/// The name of the settings of --heartbeat and --election.
const YOURS: &str = "yours";

/// Recommends etcd's election timeout from its metrics.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    what: What,
}

/// What to advise on.
#[derive(Debug, clap::Subcommand)]
enum What {
    Election(ElectionArguments),
}

/// Recommends heartbeat and election timeout for an etcd cluster.
#[derive(Debug, clap::Args)]
#[command(after_long_help = ELECTION_EXAMPLES)]
struct ElectionArguments {
    /// Metrics of the members, as they show them at /metrics; or a scenario, as a file or a
    /// built-in name.
    #[arg(value_name = "FILE", required = true, value_hint = clap::ValueHint::FilePath)]
    files: Vec<PathBuf>,
    /// Earlier metrics of the same members, in the same order: only what happened since counts.
    #[arg(long, hide_short_help = true, value_name = "FILE", num_args = 1.., value_hint = clap::ValueHint::FilePath)]
    before: Vec<PathBuf>,
    /// Number of voters; default: those in the metrics that were not removed, and up to 5 hosts of
    /// a scenario.
    #[arg(long, hide_short_help = true, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=99))]
    voters: Option<u16>,
    /// The period that the metrics cover; default: each member's uptime, or an estimate from its
    /// round trips, of which etcd records four a minute.
    #[arg(long, hide_short_help = true, value_name = "TIME", value_parser = time)]
    covers: Option<Duration>,
    /// The round trip between the members, for metrics without one or in place of the measured
    /// ones.
    #[arg(long, hide_short_help = true, value_name = "TIME", value_parser = time)]
    round_trip: Option<Duration>,
    /// Acceptable number of false elections per month.
    #[arg(long, value_name = "N", default_value_t = 1.0, value_parser = positive)]
    false_elections: f64,
    /// Your heartbeat interval, to compare with.
    #[arg(long, value_name = "TIME", requires = "election", value_parser = time)]
    heartbeat: Option<Duration>,
    /// Your election timeout, to compare with; it is randomized up to twice this value.
    #[arg(long, value_name = "TIME", requires = "heartbeat", value_parser = time)]
    election: Option<Duration>,
    /// Defaults to compare with, separated by commas: etcd, raft-rs, openraft, hashicorp,
    /// raft-thesis, dynatune, consul; or all.
    #[arg(
        long,
        hide_short_help = true,
        value_name = "NAMES",
        value_delimiter = ',',
        default_value = "etcd"
    )]
    compare: Vec<String>,
    /// Whether PreVote is on: servers ask if they would win before they start an election.
    #[arg(long, hide_short_help = true, value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    pre_vote: bool,
    /// Whether a leader that does not hear from a majority steps down.
    #[arg(long, hide_short_help = true, value_name = "BOOL", default_value_t = true, action = clap::ArgAction::Set)]
    check_quorum: bool,
    /// The leader lease, during which reads need no quorum; default: none.
    #[arg(long, hide_short_help = true, value_name = "TIME", value_parser = time)]
    lease: Option<Duration>,
    /// The leader's log writes per second. Only for scenarios: metrics count them.
    #[arg(long, hide_short_help = true, value_name = "N", default_value_t = 100.0, value_parser = positive)]
    writes: f64,
    /// Crashes that are simulated for each setting.
    #[arg(long, hide_short_help = true, value_name = "N", default_value_t = 400, value_parser = clap::value_parser!(u32).range(10..=1_000_000))]
    runs: u32,
    /// Draws the curve into this file, which ends in .svg, .png or .pdf.
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    plot: Option<PathBuf>,
    /// Prints one JSON object instead of the table.
    #[arg(long)]
    json: bool,
}

fn time(text: &str) -> Result<Duration, String> {
    match hms_scenario::parse_time(text)? {
        Duration::ZERO => Err("must be longer than 0".to_owned()),
        time => Ok(time),
    }
}

fn positive(text: &str) -> Result<f64, String> {
    let number = text.parse().ok().filter(|number: &f64| number.is_finite() && *number > 0.0);
    number.ok_or_else(|| "expected a number above 0".to_owned())
}

impl From<AdviceError> for Failure {
    fn from(error: AdviceError) -> Self {
        Failure::Invalid(error.to_string())
    }
}

/// Settings with a name, as they were judged.
struct Compared {
    name: &'static str,
    settings: Settings,
    verdict: Option<Assessment>,
}

/// The recommendation and the data behind it.
struct Advice {
    known: Known,
    most: f64,
    runs: u32,
    verdicts: Vec<Assessment>,
    recommendation: Recommendation,
    compared: Vec<Compared>,
}

/// Evaluates the candidate timeouts and prints the recommendation.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let What::Election(arguments) = &arguments.what;
    let picture = arguments.plot.as_deref().map(|path| match format_of(path) {
        Some(format) => Ok((path, format)),
        None => Err(Failure::Invalid(format!(
            "--plot {}: name a file that ends in .svg, .png or .pdf",
            path.display()
        ))),
    });
    let picture = picture.transpose()?;
    let template = rules(arguments)?;
    let known = read_cluster(arguments)?;
    let advice = evaluate(arguments, &template, known)?;
    if let Some((path, format)) = picture {
        let drawn = draw_elections(&report::curve(&advice), format, Tone::Light);
        files::replace(path, &drawn).map_err(|error| Failure::Failed(error.to_string()))?;
        output::hint(&format!("the curve is in {}", path.display()));
    }
    if arguments.json {
        return output::print_json(&report::json(&advice));
    }
    output::print(&report::text(&advice))?;
    let named: Vec<String> = arguments.files.iter().map(|file| built_in::argument(file)).collect();
    let more = match &arguments.plot {
        None => " --plot elections.svg",
        Some(_) if arguments.compare == ["all"] => " --json",
        Some(_) => " --compare all",
    };
    output::next(
        "",
        &[format!("hms advise election {}{}{more}", named.join(" "), cluster_flags(arguments))],
    );
    Ok(())
}

/// The flags that describe the cluster, without which the files may be rejected.
fn cluster_flags(arguments: &ElectionArguments) -> String {
    let flags = [
        arguments.voters.map(|voters| format!(" --voters {voters}")),
        arguments.round_trip.map(|time| format!(" --round-trip {}ms", time.as_millis_f64())),
        arguments.covers.map(|time| format!(" --covers {}s", time.as_secs_f64())),
    ];
    flags.into_iter().flatten().collect()
}

/// The Raft options other than the timeouts, checked for conflicts.
fn rules(arguments: &ElectionArguments) -> Result<Settings, Failure> {
    let ElectionArguments { pre_vote, check_quorum, lease, .. } = *arguments;
    // None of the systems deposes a leader because of its disk.
    let template = Settings {
        pre_vote,
        check_quorum,
        lease,
        disk_patience: Duration::MAX,
        ..Settings::default()
    };
    let tried = candidates(&template);
    let longest = &tried[tried.len() - 1];
    longest.check().map_err(|conflict| conflict_failure("", &conflict))?;
    Ok(template)
}

/// A conflict between settings, with what to change.
fn conflict_failure(whose: &str, conflict: &Conflict) -> Failure {
    let fix = match conflict {
        Conflict::Stall { what: "pre_vote" } => {
            ". Leave `--check-quorum false` out, or add `--pre-vote false`"
        }
        Conflict::Stall { .. } => ". Leave `--check-quorum false` out, or the lease",
        Conflict::Lease { .. } => ". Give a shorter `--lease`",
        Conflict::Heartbeat { .. } => ". Five to ten heartbeats should fit into the timeout",
        Conflict::Range { .. } | Conflict::Zero { .. } => "",
    };
    Failure::Invalid(format!("{whose}{conflict}{fix}"))
}

/// Reads the cluster from metrics or from a scenario.
fn read_cluster(arguments: &ElectionArguments) -> Result<Known, Failure> {
    let stated = StatedFacts {
        voters: arguments.voters.map(usize::from),
        covers: arguments.covers,
        round_trip: arguments.round_trip,
    };
    let is_scenario = |path: &Path| path.extension().is_some_and(|ending| ending == "toml");
    let mut pages = Vec::new();
    for named in &arguments.files {
        match built_in::metrics(named)? {
            Some(sample) => pages.push(sample),
            None if named.is_file() && !is_scenario(named) => pages.push(named.clone()),
            // A name without an extension is that of a built-in scenario.
            None if is_scenario(named) || named.extension().is_none() => {
                if arguments.files.len() > 1 {
                    let problem = format!("{} is a scenario or does not exist", named.display());
                    return Err(Failure::Invalid(format!(
                        "{problem}: name one scenario, or the metrics of members"
                    )));
                }
                if !arguments.before.is_empty()
                    || arguments.covers.is_some()
                    || arguments.round_trip.is_some()
                {
                    let problem = format!("{} is a scenario or does not exist", named.display());
                    return Err(Failure::Invalid(format!(
                        "{problem}: --round-trip, --before and --covers are for metrics, leave \
                         them out"
                    )));
                }
                let path = built_in::find(Kind::Scenario, named)?;
                let inputs = Inputs::load(
                    &Paths { scenario: &path, stack: None, overrides: &[] },
                    Seed(1),
                    Detail::Changes,
                )?;
                return Ok(advice::from_scenario(inputs.scenario(), arguments.writes, stated)?);
            }
            // The reader reports the missing file.
            None => pages.push(named.clone()),
        }
    }
    Ok(advice::from_metrics(Pages { now: &pages, before: &arguments.before }, stated)?)
}

fn evaluate(
    arguments: &ElectionArguments,
    template: &Settings,
    known: Known,
) -> Result<Advice, Failure> {
    let etcd_with = |name, settings| System { name, settings, timer: ElectionTimer::Etcd };
    let mut others = compared(arguments, &known)?;
    if let Some((heartbeat, election)) = arguments.heartbeat.zip(arguments.election) {
        let yours = Settings {
            heartbeat,
            election_min: election,
            election_max: election.saturating_mul(2),
            ..template.clone()
        };
        yours.check().map_err(|conflict| conflict_failure("your settings: ", &conflict))?;
        others.insert(0, etcd_with(YOURS, yours));
    }
    // A lease forbids the shortest timeouts.
    let allowed = candidates(template).into_iter().filter(|settings| settings.check().is_ok());
    let mut systems: Vec<System> = allowed.map(|settings| etcd_with("", settings)).collect();
    let tried = systems.len();
    systems.extend(others.iter().cloned());
    let judged = judge_all(&known, &systems, arguments.runs)
        .map_err(|conflict| conflict_failure("", &conflict))?;
    let mut judged = judged.into_iter();
    let verdicts: Vec<Assessment> = judged.by_ref().take(tried).flatten().collect();
    let compared = others.into_iter().zip(judged);
    Ok(Advice {
        recommendation: recommend(&known, &verdicts, arguments.false_elections),
        known,
        most: arguments.false_elections,
        runs: arguments.runs,
        verdicts,
        compared: compared
            .map(|(System { name, settings, .. }, verdict)| Compared { name, settings, verdict })
            .collect(),
    })
}

/// The systems of --compare.
fn compared(arguments: &ElectionArguments, known: &Known) -> Result<Vec<System>, Failure> {
    let all = System::defaults(known.round_trips);
    let mut found = Vec::new();
    for name in &arguments.compare {
        match all.iter().find(|system| system.name == name) {
            Some(system) => found.push(system.clone()),
            None if name == "all" => found.extend(all.iter().cloned()),
            None => {
                let names = all.iter().map(|system| system.name).collect::<Vec<_>>().join(", ");
                return Err(Failure::Invalid(format!(
                    "--compare {}: the known defaults are {names}, or all",
                    quoted(name)
                )));
            }
        }
    }
    Ok(found)
}
