//! Files of data sets: reads published originals, and writes and reads canonical traces with their
//! metadata.
//!
//! The conversions themselves are in [`hms_dataset`], which does not access files. This module
//! handles Parquet and the metadata beside each trace; the folder of originals has a file of its
//! own. Every file is written completely or not at all.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::fmt::Write as _;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use hms_dataset::DatasetError;
use hms_dataset::import::{self, DriveSlowness, Format, Imported, NodeSpeed, Source};
use hms_dataset::parameters::{ParameterError, ParameterFile};
use hms_dataset::spreadsheet::{from_cell, to_field};
use hms_dataset::synth::{self, SynthesisOptions, Synthesised};
use hms_dataset::trace::{COLUMNS, FaultTrace, TraceMeta};
use hms_inputs::files::{FileError, replace};
use hms_inputs::ledger::Ledger;
use hms_inputs::text_files::unpacked_name;
use hms_machine::{Duration, Instant};
use polars::prelude::*;
use thiserror::Error;

use crate::export::csv::{change_texts, write_frame};

mod originals;

pub use hms_inputs::text_files::read_text;
pub use originals::{folder, locate, originals};

use originals::Host;

/// Why a data set cannot be read, made or written.
#[derive(Debug, Error)]
pub enum DatasetFileError {
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// A file does not hold what it should.
    #[error("{}: {source}", path.display())]
    Content {
        /// The file.
        path: PathBuf,
        /// Where, what was expected, what to do.
        source: DatasetError,
    },
    /// A file of parameters is wrong, or does not hold what was requested.
    #[error("{}: {source}", path.display())]
    Parameters {
        /// The file.
        path: PathBuf,
        /// Where, what was expected, what to do.
        source: ParameterError,
    },
    /// The original is not where it was looked for.
    #[error("the original of `{format}` was looked for in {} and is not there: {fix}", folder.display())]
    NoOriginal {
        /// The format.
        format: &'static str,
        /// Where it was looked for.
        folder: PathBuf,
        /// What to do.
        fix: String,
    },
    /// There are several originals to choose from.
    #[error("{} holds {count} files of `{format}`: name one as FILE, such as {examples}", folder.display())]
    WhichOriginal {
        /// The format.
        format: &'static str,
        /// Where they stand.
        folder: PathBuf,
        /// How many they are.
        count: usize,
        /// The first of them.
        examples: String,
    },
    /// A Parquet file cannot be written or read.
    #[error("{}: {source}", path.display())]
    Table {
        /// The file.
        path: PathBuf,
        /// What polars says.
        source: PolarsError,
    },
    /// Only traces can be Parquet.
    #[error("{} would hold {what}, which is written as text: choose a name that ends in {ending}", path.display())]
    Ending {
        /// The file asked for.
        path: PathBuf,
        /// What it would hold.
        what: &'static str,
        /// The usual ending.
        ending: &'static str,
    },
    /// The selected part of a trace is empty.
    #[error("no row of the trace lies within {selection}: {fix}")]
    NothingSelected {
        /// What was asked for.
        selection: String,
        /// What there is.
        fix: String,
    },
}

/// A part of a trace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// Only this failure domain and what is below it, such as `lanl/sys02`.
    pub domain: Option<String>,
    /// Only this stretch of time, which becomes the whole time: beginning and end.
    pub window: Option<(Duration, Duration)>,
}

impl Selection {
    /// The part of `trace`.
    ///
    /// # Errors
    /// [`DatasetFileError::NothingSelected`].
    pub fn of(&self, trace: FaultTrace) -> Result<FaultTrace, DatasetFileError> {
        let mut part = trace.clone();
        let mut parts = Vec::new();
        if let Some(domain) = &self.domain {
            part = part.within_domain(domain);
            parts.push(format!("`{domain}`"));
        }
        if let Some((from, to)) = self.window {
            part = part.window(Instant::ZERO + from, to.saturating_sub(from));
            parts.push(format!("{from} to {to}"));
        }
        if !parts.is_empty() && part.rows().is_empty() {
            let example = trace.rows().first().map_or("none", |row| row.domain.as_str());
            let fix = format!(
                "it has {} rows up to {}, in domains such as `{example}`",
                trace.rows().len(),
                trace.end()
            );
            return Err(DatasetFileError::NothingSelected { selection: parts.join(" and "), fix });
        }
        Ok(part)
    }
}

/// Imports a file; for [`Format::Perseus`] also a folder of days.
///
/// # Errors
/// [`DatasetFileError`] with file, line and column.
pub fn import(format: Format, path: &Path) -> Result<Imported, DatasetFileError> {
    let imported = if format == Format::Perseus {
        let Host { name, text, labels } = Host::read(path)?;
        let imported =
            import::import(format, &Source { name: &name, text: &text, labels: labels.as_deref() });
        // Line numbers in joined days belong to no file, so a wrong day is read again alone and
        // reported under its own name.
        let wrong =
            if imported.is_err() && path.is_dir() { originals::wrong_day(path) } else { None };
        if let Some(error) = wrong {
            return Err(error);
        }
        imported
    } else {
        import::import(format, &Source::new(bare_name(path), &read_text(path)?))
    };
    imported.map_err(content(path))
}

/// Generates the data that a file of parameters describes.
pub fn synthesise(
    parameters: &Path,
    model: Option<&str>,
    options: &SynthesisOptions,
) -> Result<Imported, DatasetFileError> {
    let wrong = |source| DatasetFileError::Parameters { path: parameters.to_owned(), source };
    let file = ParameterFile::parse(&read_text(parameters)?).map_err(wrong)?;
    Ok(match synth::synthesise(&file, model, options).map_err(wrong)? {
        Synthesised::Trace(trace) => Imported::Trace(trace),
        Synthesised::Counts(counts) => Imported::Counts(counts),
        Synthesised::Rtt(matrix) => Imported::Rtt(matrix),
    })
}

/// A data set as canonical text.
pub fn to_text(data: &Imported) -> String {
    match data {
        Imported::Trace(trace) => trace.to_csv(),
        Imported::Parameters(file) => file.to_toml(),
        Imported::Slowness(drives) => slowness_text(drives),
        Imported::Speeds(nodes) => speeds_text(nodes),
        Imported::Counts(counts) => counts.to_text(),
        Imported::Arrivals(arrivals) => arrivals.to_csv(),
        Imported::Rtt(matrix) => matrix.to_csv(),
    }
}

/// Writes a data set: canonical text, or for a trace Parquet if `path` ends so; beside a trace its
/// metadata as `NAME.meta.json`. Returns the files. `set_aside` gets the new path of edited metadata.
pub fn write(
    path: &Path,
    data: &Imported,
    set_aside: &dyn Fn(&Path),
) -> Result<Vec<PathBuf>, DatasetFileError> {
    let parquet = path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("parquet"));
    let (what, ending) = match data {
        Imported::Trace(trace) => {
            let meta = meta_path(path);
            // The metadata come first, so that an existing trace always has them.
            let mut ledger = Ledger::of(meta.parent().unwrap_or(Path::new("")));
            let name = Path::new(meta.file_name().expect("it has an ending"));
            ledger.replace(name, trace.meta.to_json().as_bytes())?;
            ledger.finish(set_aside)?;

            let bytes = if parquet {
                to_parquet(trace).map_err(table(path))?
            } else {
                trace.to_csv().into_bytes()
            };
            replace(path, &bytes)?;
            return Ok(vec![path.to_owned(), meta]);
        }
        Imported::Parameters(_) => ("parameters", ".toml"),
        Imported::Slowness(_) => ("slowness of drives", ".csv"),
        Imported::Speeds(_) => ("speeds of machines", ".csv"),
        Imported::Counts(_) => ("requests per second", ".txt"),
        Imported::Arrivals(_) => ("arrivals", ".csv"),
        Imported::Rtt(_) => ("round-trip times", ".csv"),
    };
    if parquet {
        return Err(DatasetFileError::Ending { path: path.to_owned(), what, ending });
    }
    replace(path, to_text(data).as_bytes())?;
    Ok(vec![path.to_owned()])
}

/// Reads a canonical trace, CSV (also packed) or Parquet, with the metadata beside it where there
/// are any.
pub fn read_trace(path: &Path) -> Result<FaultTrace, DatasetFileError> {
    let meta_path = meta_path(path);
    let meta = if meta_path.is_file() {
        TraceMeta::from_json(&read_text(&meta_path)?).map_err(content(&meta_path))?
    } else {
        TraceMeta::default()
    };
    let mut start = [0; 4];
    let mut file = fs::File::open(path).map_err(FileError::new("read", path))?;
    let parquet = file.read_exact(&mut start).is_ok() && &start == b"PAR1";
    let text = if parquet { parquet_to_csv(path).map_err(table(path))? } else { read_text(path)? };
    FaultTrace::from_csv(&text, meta).map_err(content(path))
}

fn content(path: &Path) -> impl FnOnce(DatasetError) -> DatasetFileError {
    let path = path.to_owned();
    move |source| DatasetFileError::Content { path, source }
}

fn table(path: &Path) -> impl FnOnce(PolarsError) -> DatasetFileError {
    let path = path.to_owned();
    move |source| DatasetFileError::Table { path, source }
}

/// The name without folder, packing and ending.
fn bare_name(path: &Path) -> &str {
    let name = path.file_name().and_then(OsStr::to_str).unwrap_or_default();
    let name = unpacked_name(name);
    name.rsplit_once('.').map_or(name, |(bare, _)| bare)
}

fn meta_path(path: &Path) -> PathBuf {
    path.with_file_name(format!("{}.meta.json", bare_name(path)))
}

fn slowness_text(drives: &[DriveSlowness]) -> String {
    let mut text = "drive,labelled_slow,instants,median,p95,p99\n".to_owned();
    for drive in drives {
        let labelled = drive.labelled_slow.map_or_else(String::new, |slow| slow.to_string());
        let [median, p95, p99] = [0.5, 0.95, 0.99].map(|share| drive.quantile(share));
        let _ = writeln!(
            text,
            "{},{labelled},{},{median:.4},{p95:.4},{p99:.4}",
            to_field(&drive.drive),
            drive.ratios.len()
        );
    }
    text
}

fn speeds_text(nodes: &[NodeSpeed]) -> String {
    let mut text = "node,count,mean,deviation\n".to_owned();
    for NodeSpeed { node, count, mean, deviation } in nodes {
        let _ = writeln!(text, "{node},{count},{mean:.6},{deviation:.6}");
    }
    text
}

/// Parquet with the columns of the canonical CSV, which is read for it, so that both hold the same
/// values.
fn to_parquet(trace: &FaultTrace) -> PolarsResult<Vec<u8>> {
    let schema = trace_schema();
    let options =
        CsvReadOptions::default().with_has_header(true).with_schema(Some(Arc::new(schema)));
    let mut frame =
        options.into_reader_with_file_handle(io::Cursor::new(trace.to_csv())).finish()?;
    change_texts(&mut frame, |text| Cow::Borrowed(from_cell(text)))?;
    let metadata = vec![
        ("hms.table".to_owned(), "fault_trace".to_owned()),
        ("hms.units".to_owned(), r#"{"time_s":"s","duration_s":"s"}"#.to_owned()),
        ("hms.trace_meta".to_owned(), trace.meta.to_json()),
    ];
    let mut bytes = Vec::new();
    ParquetWriter::new(&mut bytes)
        .with_compression(ParquetCompression::Zstd(None))
        .with_key_value_metadata(Some(KeyValueMetadata::from_static(metadata)))
        .finish(&mut frame)?;
    Ok(bytes)
}

fn trace_schema() -> Schema {
    let dtype = |name: &str| match name {
        "time_s" | "duration_s" | "severity" | "param" => DataType::Float64,
        "node" | "group" => DataType::UInt32,
        _ => DataType::String,
    };
    COLUMNS.iter().map(|name| Field::new((*name).into(), dtype(name))).collect()
}

/// The canonical CSV of a Parquet file; times are rounded to microseconds, which 64-bit floats hold
/// exactly for 270 years.
fn parquet_to_csv(path: &Path) -> PolarsResult<String> {
    let file = fs::File::open(path)?;
    let frame = crate::decode(|| ParquetReader::new(file).finish())?;
    if **frame.schema() != trace_schema() {
        polars_bail!(SchemaMismatch: "its columns are not those of a fault trace: {}", COLUMNS.join(", "));
    }
    let mut frame = frame;
    for name in ["time_s", "duration_s"] {
        let rounded: Float64Chunked = frame
            .column(name)?
            .f64()?
            .iter()
            .map(|value| value.map(|seconds| (seconds * 1e6).round() / 1e6))
            .collect();
        frame.with_column(rounded.with_name(name.into()).into_column())?;
    }
    let mut bytes = Vec::new();
    write_frame(frame, true, &mut bytes)?;
    Ok(String::from_utf8(bytes).expect("polars writes UTF-8"))
}

#[cfg(test)]
mod tests {
    use hms_dataset::synth::Start;
    use hms_machine::Seed;

    use super::*;

    fn committed(path: &str) -> PathBuf {
        Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../datasets")).join(path)
    }

    fn trace() -> FaultTrace {
        read_trace(&committed("synthetic/websites02-week.csv")).unwrap()
    }

    #[test]
    fn a_trace_is_read_as_it_was_written_as_text_and_as_parquet() {
        let place = tempfile::tempdir().unwrap();
        for name in ["a.csv", "a.parquet"] {
            let path = place.path().join(name);
            let files = write(&path, &Imported::Trace(trace()), &|_| {}).unwrap();
            assert_eq!(files, [path.clone(), place.path().join("a.meta.json")]);
            assert_eq!(read_trace(&path).unwrap(), trace(), "{name}");
        }
    }

    #[test]
    fn a_committed_trace_is_made_again_byte_for_byte() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("websites02-week.csv");
        let options = SynthesisOptions {
            nodes: 20,
            length: Duration::from_secs(7 * 86_400),
            seed: Seed(1),
            start: Start::default(),
        };
        let made =
            synthesise(&committed("parameters/fta.toml"), Some("websites02-weibull"), &options)
                .unwrap();
        write(&path, &made, &|_| {}).unwrap();
        for name in ["websites02-week.csv", "websites02-week.meta.json"] {
            let expected = fs::read(committed("synthetic").join(name)).unwrap();
            assert!(fs::read(place.path().join(name)).unwrap() == expected, "{name}");
        }
    }

    #[test]
    fn a_wrong_file_is_named_with_line_and_fix() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("wrong.csv");
        fs::write(&path, "a,b\n1,2\n").unwrap();
        let error = import(Format::Lanl, &path).unwrap_err().to_string();
        assert!(error.contains("wrong.csv: line 1: expected the header `System,"), "{error}");
    }

    #[test]
    fn an_empty_selection_tells_what_there_is() {
        let selection = Selection { domain: Some("elsewhere".to_owned()), window: None };
        let error = selection.of(trace()).unwrap_err().to_string();
        assert!(error.contains("`elsewhere`") && error.contains("domains such as"), "{error}");
    }

    #[test]
    fn a_window_starts_anew_at_zero() {
        let day = Duration::from_secs(86_400);
        let part = Selection { domain: None, window: Some((day, day + day)) }.of(trace()).unwrap();
        assert!(!part.rows().is_empty() && part.rows().len() < trace().rows().len());
        assert!(part.rows().iter().all(|row| row.time < Instant::ZERO + day));
    }

    #[test]
    fn only_traces_become_parquet() {
        let place = tempfile::tempdir().unwrap();
        let path = place.path().join("a.parquet");
        let counts = Imported::Counts(hms_dataset::rates::CountSeries { counts: vec![1] });
        assert!(write(&path, &counts, &|_| {}).unwrap_err().to_string().contains(".txt"));
        assert!(!path.exists());
    }
}
