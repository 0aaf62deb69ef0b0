//! `hms import`: traces, manifests and proxy settings in; a scenario and its baseline out.

use std::path::PathBuf;

use hms_inputs::shell::quoted;
use hms_lab::import::{self, Error, Note, Outcome};
use hms_machine::Duration;
use hms_machine::format::counted;

use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::{interrupt, model_check, output};

const EXAMPLES: &str = "\
Examples:
  hms import .                                               a repository; lists its environments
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
  scenario, stack, services, measured, read, assumed, ignored: [{ text, file, line }],
  check: as of `hms check --against` (null without traces)";

/// Without `--details`, a heading has at most this many notes, of this many characters each.
const NOTES_SHOWN: usize = 16;
const NOTE_LENGTH: usize = 220;

/// Builds a scenario from your traces, manifests and proxy settings.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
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
    #[arg(long, value_name = "BACKEND=SERVICE")]
    backend: Vec<String>,
    #[arg(long, value_name = "SHARE", default_value_t = 1.0, help = model_check::SAMPLING_HELP)]
    sampling: f64,
    /// States a closed load: this many users, each of whom waits for a response before the next
    /// request. By default, requests arrive however slow the system is.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    clients: Option<u32>,
    /// How long users wait for a response; default: 10s, or three times the slowest traced request.
    #[arg(long, value_name = "TIME", value_parser = hms_scenario::parse_time)]
    patience: Option<Duration>,
    /// Leaves out the episodes of faults.
    #[arg(long)]
    no_faults: bool,
    /// Prints every note in full, and the model check of every service.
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
    let outcome = import::import(&arguments.files, &options, &interrupt::is_requested)?;
    if let Some(Err(error)) = &outcome.check {
        output::message(&format!("warning: the model could not be checked: {error}"));
    }
    if arguments.json {
        return output::print_json(&outcome.to_json());
    }
    output::print(&summary(&outcome, arguments.details))?;
    let scenario = quoted(&outcome.scenario);
    output::next(
        &format!("Look through the values marked `assumed` in {scenario}."),
        &[format!("hms run {scenario}"), format!("hms evolve {scenario}")],
    );
    Ok(())
}

fn summary(outcome: &Outcome, has_details: bool) -> String {
    let scenario = outcome.inputs.scenario();
    let mut text = format!(
        "Wrote {} ({}, {}) and its baseline {}.\n",
        paint(Style::Strong, &outcome.scenario.display().to_string()),
        counted(scenario.services.len(), "service"),
        if scenario.episodes.is_some() { "episodes of faults" } else { "no faults" },
        outcome.stack.display()
    );
    for notes in outcome.notes.chunk_by(|one, other| one.kind == other.kind) {
        text += &format!("\n{}\n", paint(Style::Strong, import::heading(notes[0].kind)));
        let shown = if has_details { notes.len() } else { notes.len().min(NOTES_SHOWN) };
        for note in &notes[..shown] {
            text += &format!("  {}\n", line(note, has_details));
        }
        if shown < notes.len() {
            text += &format!("  and {} more, which --details shows\n", notes.len() - shown);
        }
    }
    match &outcome.check {
        Some(Ok(check)) => {
            let services = check.services.iter();
            let services = services.filter(|row| has_details || !row.differences().is_empty());
            let rows = std::iter::once(&check.end_to_end).chain(services);
            format!("{text}\n{}", model_check::render(check, rows))
        }
        Some(Err(_)) => text,
        None => text + "\nNo model check: without traces, all times and rates are assumed.\n",
    }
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
