//! `hms export`: recommended changes for a real system, or a table of results for other programs.

mod settings;

use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use hms_inputs::files::{FileError, Replacement};
use hms_lab::export::{Options, System};
use hms_lab::folders::{FolderKind, TableError};
use hms_results::Table;
use hms_results::export::{ExportError, Format, export, export_file};

use crate::failure::Failure;
use crate::version::build;
use crate::{folders, output};

const EXAMPLES: &str = "\
Examples:
  hms export results/my-evolved --to istio --patch k8s/ --out changes.diff
  hms export results/my-evolved --to haproxy --patch haproxy.cfg | git apply
  hms export results/my-evolved --to nginx
  hms export latest --table incidents
  hms export results/quickstart-1 --table series --format jsonl --out series.jsonl
  hms export results/quickstart-1 --table reasons | column -s, -t | less -S
  hms export results/quickstart-timeouts --table configurations

--to takes the folder of `hms evolve SCENARIO`. Your files are never changed. If the system
rounds a value or lacks a setting, that is named, and the verdict is measured again.

--json prints one object:
  text, files, root, adjusted, omitted: [{ setting, reason }], remarks, remeasured,
  verdict, warnings, headlines

Tables of
  a run:    runs, loads, latencies, incidents, series, events, reasons, slos, outages, alerts,
            changes
  a sweep:  runs, incidents, configurations
  a search: history, generations, front, verdict, curves, faults

`hms schema results` explains the columns.";

/// Writes recommended changes in your system's terms, or a table of results.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES, group = clap::ArgGroup::new("what").required(true))]
pub(crate) struct Arguments {
    /// A folder of results of a run, a sweep or a search; `latest`: the newest run.
    #[arg(value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    folder: PathBuf,
    /// Writes the recommended changes as configuration of this system.
    #[arg(long, value_name = "SYSTEM", group = "what", value_parser = PossibleValuesParser::new(System::ALL.map(System::name)).map(system))]
    to: Option<System>,
    /// Writes them as a unified diff against these files and folders.
    #[arg(long, value_name = "FILES", num_args = 1.., conflicts_with = "table", value_hint = clap::ValueHint::AnyPath)]
    patch: Vec<PathBuf>,
    /// Patches only the manifests of this namespace. It can be repeated.
    #[arg(
        long,
        hide_short_help = true,
        value_name = "NAME",
        requires = "patch",
        conflicts_with = "table"
    )]
    namespace: Vec<String>,
    /// Writes this table.
    #[arg(long, value_name = "TABLE", group = "what", value_parser = PossibleValuesParser::new(FolderKind::all_tables()))]
    table: Option<String>,
    /// The format of the table.
    #[arg(long, value_name = "FORMAT", default_value = "csv", conflicts_with = "to", value_parser = PossibleValuesParser::new(Format::ALL.map(Format::name)).map(format))]
    format: Format,
    /// The file to write; default: stdout.
    #[arg(long, value_name = "FILE", value_parser = folders::not_latest(), value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
    /// With --to: replaces the file of --out if it exists.
    #[arg(long, hide_short_help = true, conflicts_with = "table")]
    force: bool,
    /// With --to: prints one JSON object instead of the text and the messages.
    #[arg(long, conflicts_with = "table")]
    json: bool,
}

impl From<TableError> for Failure {
    fn from(error: TableError) -> Self {
        match error {
            TableError::Damaged(error) => error.into(),
            TableError::Unknown { .. }
            | TableError::Unfinished { .. }
            | TableError::NotInRun { .. }
            | TableError::NoEffects { .. }
            | TableError::NotInSearch { .. } => Failure::Invalid(error.to_string()),
        }
    }
}

#[expect(clippy::needless_pass_by_value, reason = "the parser hands over a String")]
fn format(name: String) -> Format {
    Format::named(&name).expect("only names of formats are admitted")
}

#[expect(clippy::needless_pass_by_value, reason = "the parser hands over a String")]
fn system(name: String) -> System {
    System::named(&name).expect("only names of systems are admitted")
}

/// Writes a table to an output; gives the number of rows.
type TableWriter = dyn Fn(&mut dyn Write) -> Result<u64, ExportError>;

/// Writes the changes or the table.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { folder, to, patch, namespace, table, format, out, force, json } = arguments;
    let folder = folders::find(folder)?;
    let format = *format;
    if let Some(system) = *to {
        let patch = patch.clone();
        let out = out.clone();
        let options = Options {
            from_repository: false,
            namespaces: namespace.clone(),
            system,
            patch,
            out,
            force: *force,
            jobs: 0,
            build: build(),
        };
        return settings::run(&folder, &options, *json);
    }
    let table = table.as_deref().expect("--to or --table is required");
    let write: Box<TableWriter> = match FolderKind::of(&folder) {
        // The files of a run are checked against their digests.
        FolderKind::Run => {
            let results = hms_results::read(&folder)?;
            FolderKind::Run.file(&folder, table)?;
            let table = Table::named(table).expect("a run has every table of this kind");
            Box::new(move |out| export(&results, table, format, out))
        }
        kind @ (FolderKind::Sweep | FolderKind::Search | FolderKind::Algorithms) => {
            let path = kind.table(&folder, table)?;
            Box::new(move |out| export_file(&path, format, out))
        }
    };
    match out {
        Some(path) => {
            let rows = to_file(path, |file| write(file))?;
            output::hint(&format!("{rows} rows of {table} are in {}.", path.display()));
            Ok(())
        }
        None if format == Format::Parquet && io::stdout().is_terminal() => Err(Failure::Invalid(
            "Parquet cannot be written to a terminal: name a file with --out".to_owned(),
        )),
        None => to_stdout(|out| write(out)),
    }
}

/// Writes to stdout. Control characters are escaped for a terminal; a pipe gets every byte. A
/// closed pipe (`hms export … | head`) is not an error.
pub(super) fn to_stdout<T>(
    write: impl FnOnce(&mut dyn Write) -> Result<T, ExportError>,
) -> Result<(), Failure> {
    let out = io::stdout().lock();
    if out.is_terminal() {
        return write(&mut output::Terminal::new(out)).map(|_| ()).map_err(Failure::from);
    }
    let mut pipe = output::Pipe::new(out);
    match write(&mut pipe) {
        // Each format wraps a broken pipe in its own error.
        Err(_) if pipe.is_closed() => Ok(()),
        Err(error) => Err(error.into()),
        Ok(_) => Ok(()),
    }
}

/// Writes a file, completely or not at all.
pub(super) fn to_file<T>(
    path: &Path,
    write: impl FnOnce(&mut BufWriter<&File>) -> Result<T, ExportError>,
) -> Result<T, Failure> {
    let replacement = Replacement::begin(path)?;
    let mut file = BufWriter::new(replacement.file());
    let written = write(&mut file)?;
    file.into_inner().map_err(|error| FileError::new("write", path)(error.into_error()))?;
    replacement.finish()?;
    Ok(written)
}
