//! `hms import`: traces, manifests and proxy settings in; a scenario and its baseline out.

use std::path::PathBuf;

use hms_inputs::shell::quoted;
use hms_lab::import::{self, Error, Note, NoteKind, Outcome};
use hms_machine::Duration;
use hms_machine::format::counted;
use hms_study::remedies::advice_on_probes;

use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::{interrupt, model_check, output};

const EXAMPLES: &str = "\
Examples:
  kubectl get all,pdb,ing,cm -o yaml | hms import - traces.json --out my.toml
  helm template shop repo/shop -f prod.yaml | hms import - --out my.toml
  hms import overlays/prod --out my.toml                     rendered by your kustomize or kubectl
  hms import chart/ values-prod.yaml --out my.toml           rendered by your helm
  hms import traces.json k8s/ --out my.toml
  hms import spans.parquet --sampling 0.01 --out my.toml
  hms import traces.jsonl.gz --clients 20 --out my.toml      a load test with 20 users
  hms import /etc/haproxy/haproxy.cfg --out my.toml

Files are recognized by their content, also if packed by gzip, zstd, xz or zip:
  traces     OTLP (JSON, JSON lines, protobuf), Jaeger JSON, Zipkin v2, span tables (CSV, Parquet)
  metrics    CPU use and request rates of the traced period: Prometheus (API JSON), Grafana (CSV)
  settings   Kubernetes, Istio, Gateway API, Envoy, HAProxy, nginx, resilience4j, gRPC service config
Traces or settings alone give a scenario that runs. Traces should show a calm period with 1,000 requests or more.

Your settings become the baseline NAME.stack.toml, which the scenario names. NAME.import.lock is for `hms review`. Values that no file states are marked `assumed`.

--json prints one object:
  scenario, stack, services, warning, measured, read, inferred, assumed, unknown, ignored: [{ text, file, line }],
  check: as of `hms check --against` (null without traces)";

/// Without `--details`, the output has at most this many lines, and a note this many characters.
const LINES_MAX: usize = 10;
const NOTE_LENGTH: usize = 160;

const WITHOUT_TRACES: &str = "Without traces, the model can judge health checks, rollouts and lost \
    replicas, but not latency, timeouts or capacity.";

/// Builds a scenario from your traces, manifests and proxy settings.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Files and folders with traces, metrics or settings; `-`: standard input.
    #[arg(value_name = "FILES", required = true, value_hint = clap::ValueHint::AnyPath)]
    files: Vec<PathBuf>,
    /// The scenario to write. Its baseline stack is written beside it.
    #[arg(long, value_name = "SCENARIO", default_value = "imported.toml", value_hint = clap::ValueHint::FilePath)]
    out: PathBuf,
    /// Reads only the manifests and traces of this namespace. It can be repeated.
    #[arg(long, value_name = "NAME")]
    namespace: Vec<String>,
    /// The traced service that a backend of a proxy is, where neither name nor ports show it
    #[arg(long, hide_short_help = true, value_name = "BACKEND=SERVICE")]
    backend: Vec<String>,
    #[arg(long, value_name = "SHARE", help = model_check::SAMPLING_HELP)]
    sampling: Option<f64>,
    /// States a closed load: this many users, each of whom waits for a response before the next
    /// request. By default, requests arrive however slow the system is.
    #[arg(long, hide_short_help = true, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    clients: Option<u32>,
    /// How long users wait for a response; default: 10s, or three times the slowest traced request.
    #[arg(long, hide_short_help = true, value_name = "TIME", value_parser = hms_scenario::parse_time)]
    patience: Option<Duration>,
    /// Leaves out the episodes of faults.
    #[arg(long, hide_short_help = true)]
    no_faults: bool,
    /// Prints every note and every choice, and the model check of every service.
    #[arg(long, conflicts_with = "json")]
    details: bool,
    /// Prints one JSON object instead of the summary.
    #[arg(long)]
    json: bool,
    /// Replaces the scenario and its baseline if they exist.
    #[arg(long)]
    force: bool,
}

/// Imports the files, and prints where each value comes from and how well the model fits.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let options = import::Options {
        out: arguments.out.clone(),
        force: arguments.force,
        sampling: arguments.sampling,
        clients: arguments.clients,
        patience: arguments.patience,
        has_faults: !arguments.no_faults,
        backends: arguments.backend.clone(),
        namespaces: arguments.namespace.clone(),
    };
    interrupt::listen()?;
    let outcome =
        import::import(&arguments.files, &options, &interrupt::is_requested).map_err(|error| {
            match Failure::from(error) {
                Failure::Invalid(message) if !arguments.details && !arguments.json => {
                    Failure::Invalid(first_lines(&message))
                }
                failure => failure,
            }
        })?;
    if let Some(Err(error)) = &outcome.check {
        output::message(&format!("warning: the model could not be checked: {error}"));
    }
    if arguments.json {
        return output::print_json(&outcome.to_json());
    }
    output::print(&if arguments.details { details(&outcome) } else { summary(&outcome) })?;
    output::hint(&paint(Style::Dim, &format!("Next: hms review {}", quoted(&outcome.scenario))));
    Ok(())
}

fn first_lines(message: &str) -> String {
    let mut lines = Vec::from_iter(message.lines());
    if lines.len() > LINES_MAX {
        lines.splice(LINES_MAX - 1.., ["  … --details shows the rest"]);
    }
    lines.join("\n")
}

/// What was found and how far it can be trusted.
fn head(outcome: &Outcome) -> Vec<String> {
    let scenario = outcome.inputs.scenario();
    let mut lines = vec![format!(
        "Wrote {} ({}, {}) and its baseline {}.",
        paint(Style::Strong, &outcome.scenario.display().to_string()),
        counted(scenario.services.len(), "service"),
        if scenario.episodes.is_some() { "episodes of faults" } else { "no faults" },
        outcome.stack.display()
    )];
    lines.extend(outcome.lock.iter().map(|lock| {
        format!(
            "{} has hashes of your values for `hms review`. Whoever reads it can guess short \
             values; secrets that HMS recognizes are left out.",
            lock.display()
        )
    }));
    match &outcome.check {
        Some(Ok(check)) => lines.push(check.sentence()),
        Some(Err(_)) => {}
        None => lines.push(WITHOUT_TRACES.to_owned()),
    }
    let blockages = hms_trial::settings::blockages(outcome.inputs.scenario());
    let blocked = blockages.into_iter().next().map(|blockage| format!("Today, {blockage}."));
    let advice =
        outcome.writes.iter().cloned().chain(blocked).chain(advice_on_probes(&outcome.inputs));
    lines.extend(advice.map(|advice| output::visible(&advice).into_owned()));
    lines
}

/// The head and the weakest evidence. One line is left for the next command.
fn summary(outcome: &Outcome) -> String {
    let mut lines = head(outcome);
    let of_kind = |kind| outcome.notes.iter().filter(move |note| note.kind == kind);
    // Without traces, the head sums up what is assumed.
    let assumed = of_kind(NoteKind::Assumed).filter(|_| outcome.check.is_some());
    let has_warning = matches!(outcome.check, Some(Err(_)));
    let room = LINES_MAX - 2 - lines.len() - usize::from(has_warning);
    let inferred = of_kind(NoteKind::Inferred).take(1);
    let doubts = of_kind(NoteKind::Warning).chain(inferred).chain(of_kind(NoteKind::Unknown));
    for note in doubts.chain(assumed).take(room) {
        lines.push(format!("  {}: {}", import::heading(note.kind), line(note, false)));
    }
    let counts =
        by_kind(outcome).map(|notes| format!("{} {}", notes.len(), import::heading(notes[0].kind)));
    lines.push(format!(
        "Add --details --force for all notes: {}.\n",
        Vec::from_iter(counts).join(", ")
    ));
    lines.join("\n")
}

fn by_kind(outcome: &Outcome) -> impl Iterator<Item = &[Note]> {
    outcome.notes.chunk_by(|note, next| note.kind == next.kind)
}

fn details(outcome: &Outcome) -> String {
    let mut text = head(outcome).join("\n") + "\n";
    for notes in by_kind(outcome) {
        text += &format!("\n{}\n", paint(Style::Strong, import::heading(notes[0].kind)));
        text.extend(notes.iter().map(|note| format!("  {}\n", line(note, true))));
    }
    if let Some(Ok(check)) = &outcome.check {
        let rows = std::iter::once(&check.end_to_end).chain(&check.services);
        text += &format!("\n{}", model_check::render(check, rows));
    }
    text
}

fn line(note: &Note, is_whole: bool) -> String {
    let mut text = note.text.clone();
    if !is_whole && let Some((end, _)) = text.char_indices().nth(NOTE_LENGTH) {
        text.replace_range(text[..end].rfind(' ').unwrap_or(end).., " …");
    }
    match &note.place {
        Some(place) => format!("{text} {}", paint(Style::Dim, &format!("({place})"))),
        None => text,
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::NoFiles
            | Error::Input(_)
            | Error::Option(_)
            | Error::Exists(_)
            | Error::Occupied(_)
            | Error::Model(_) => Failure::Invalid(error.to_string()),
            Error::Write(_) => Failure::Failed(error.to_string()),
            Error::Interrupted => Failure::Interrupted(error.to_string()),
        }
    }
}
