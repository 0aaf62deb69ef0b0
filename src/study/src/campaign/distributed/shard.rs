//! The results of a batch as one file: a zip archive of two Parquet tables and a label. Its
//! checksums show damage before a table is decoded.

use std::collections::BTreeMap;
use std::io::{self, Cursor, Read, Seek, Write};

use hms_machine::sort::SharedSort;
use hms_results::{Table, with_later_columns};
use polars::prelude::{
    DataFrame, IntoColumn, NewChunkedArray, ParallelStrategy, ParquetReader, ParquetWriter,
    PolarsResult, SerReader, StringChunked,
};
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipArchive, ZipWriter};

use super::Plan;
use super::store::read_limited;
use crate::campaign::rows::{self, End};
use crate::campaign::sweep::no_incidents;
use crate::campaign::workers::Made;
use crate::campaign::{INCIDENTS, RUNS, tables};

/// The entry that names plan and batch.
const LABEL: &str = "shard.txt";

/// The results of a batch, in the order of its trials.
pub(super) struct Shard {
    pub(super) ends: Vec<End>,
    pub(super) incidents: DataFrame,
    /// The digest of the rows of the runs.
    digest: String,
}

impl Shard {
    /// Decodes a file, and checks that it has exactly the trials of this batch.
    pub(super) fn decode(plan: &Plan, batch: usize, bytes: &[u8]) -> Result<Shard, String> {
        let frame = |name| {
            let reader = ParquetReader::new(Cursor::new(table(plan, batch, bytes, name)?));
            reader
                .read_parallel(ParallelStrategy::None)
                .finish()
                .map_err(|error| format!("{name}: {error}"))
        };
        let runs = rows::read(&frame(RUNS)?).map_err(|error| format!("{RUNS}: {error}"))?;
        let planned: Vec<String> = plan
            .trials(batch)
            .filter_map(|number| plan.trial(number))
            .map(|run| run.id().to_owned())
            .collect();
        let stored = || runs.iter().map(|(id, _)| id.as_str());
        let is_foreign = plan.check_version().is_err();
        // Another simulator gives the same trials other ids. The label has shown that the file is
        // this batch of this plan.
        let has_its_trials =
            if is_foreign { planned.len() == runs.len() } else { planned.iter().eq(stored()) };
        if !has_its_trials {
            return Err(format!("{RUNS} has other trials than batch {batch}"));
        }
        let mut incidents = with_later_columns(frame(INCIDENTS)?, Table::Incidents)
            .map_err(|error| format!("{INCIDENTS}: {error}"))?;
        if **incidents.schema() != Table::Incidents.schema() {
            return Err(format!("{INCIDENTS} has other columns than a table of incidents"));
        }
        if is_foreign {
            let renamed = stored().zip(planned.iter().map(String::as_str)).collect();
            rename_runs(&mut incidents, &renamed)
                .map_err(|error| format!("{INCIDENTS}: {error}"))?;
        }
        let digest = rows::digest(runs.iter().map(|(id, end)| (id.as_str(), end)));
        Ok(Shard { ends: runs.into_iter().map(|(_, end)| end).collect(), incidents, digest })
    }

    /// Whether both have the same values, however they were encoded.
    pub(super) fn equals(&self, other: &Shard) -> bool {
        self.digest == other.digest && self.incidents.equals_missing(&other.incidents)
    }
}

/// Gives incidents the ids that their runs have in this program's table of runs.
fn rename_runs(incidents: &mut DataFrame, renamed: &BTreeMap<&str, &str>) -> PolarsResult<()> {
    let ids = incidents.column(rows::RUN_ID)?.str()?.iter().map(|id| renamed.get(id?).copied());
    let column = StringChunked::from_iter_options(rows::RUN_ID.into(), ids).into_column();
    incidents.with_column(column).map(|_| ())
}

/// The file for all trials of a batch, given in any order.
pub(super) fn encode(plan: &Plan, batch: usize, mut made: Vec<Made>) -> Vec<u8> {
    made.shared_sort_by_key(|trial| plan.number(trial.finished.index));
    let ends: Vec<&End> = made.iter().map(|trial| &trial.finished.end).collect();
    let runs =
        tables::runs(plan.campaign(), made.iter().map(|trial| trial.finished.index), &ends).frame;
    let mut incidents = no_incidents();
    for frame in made.into_iter().filter_map(|trial| trial.incidents) {
        incidents.vstack_mut_owned(frame).expect("incidents have one schema");
    }
    let parquet = |mut frame: DataFrame| {
        let mut bytes = Vec::new();
        ParquetWriter::new(&mut bytes)
            .set_parallel(false)
            .finish(frame.rechunk_mut())
            .expect("memory can be written");
        bytes
    };
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, bytes) in [
        (LABEL, label(plan, batch).into_bytes()),
        (RUNS, parquet(runs)),
        (INCIDENTS, parquet(incidents)),
    ] {
        add(&mut archive, name, &bytes).expect("memory can be written");
    }
    archive.finish().expect("memory can be written").into_inner()
}

/// One Parquet file out of the file of a batch.
pub(super) fn table(
    plan: &Plan,
    batch: usize,
    bytes: &[u8],
    name: &str,
) -> Result<Vec<u8>, String> {
    let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(|error| error.to_string())?;
    if entry(&mut archive, LABEL)? != label(plan, batch).as_bytes() {
        return Err("it holds another batch, or one of another plan".to_owned());
    }
    entry(&mut archive, name)
}

fn label(plan: &Plan, batch: usize) -> String {
    format!("plan {}\nbatch {batch}\n", plan.id())
}

/// Adds a file as it is, and with a fixed date, so that equal content gives equal archives.
pub(super) fn add(
    archive: &mut ZipWriter<impl Write + Seek>,
    name: &str,
    bytes: &[u8],
) -> io::Result<()> {
    let options = SimpleFileOptions::default().compression_method(CompressionMethod::Stored);
    archive.start_file(name, options.last_modified_time(DateTime::default()))?;
    archive.write_all(bytes)
}

/// A file of an archive, if its checksum is right.
pub(super) fn entry(
    archive: &mut ZipArchive<impl Read + Seek>,
    name: &str,
) -> Result<Vec<u8>, String> {
    archive
        .by_name(name)
        .map_err(io::Error::from)
        .and_then(read_limited)
        .map_err(|error| format!("{name}: {error}"))
}
