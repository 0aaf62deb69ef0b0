//! Runs that need not be made again: those that other sweeps have finished, and all but the failed
//! ones of a sweep that repeats these.
//!
//! A run's id is the digest of everything that decides it, so a run with the same id, made by the
//! same program, is the same run.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use hms_results::MANIFEST;
use polars::prelude::*;

use super::folder::{Launch, Manifest, SHARDS, read_frame};
use super::rows::{self, End, Finished};
use super::sweep::no_incidents;
use super::tables::own_incidents;
use super::{INCIDENTS, RUNS, Sweep, SweepError};

/// What to do where a table of a finished sweep cannot be read.
const HELP: &str = "Start again with --fresh and another --out";

impl Sweep<'_> {
    /// Takes over the runs that sweeps of the same name have finished in folders beside this one,
    /// if this program made them: those that were there before the campaign got more replicates or
    /// other values. The other folders stay as they are. Returns how many runs these were.
    ///
    /// # Errors
    /// [`SweepError`] if they cannot be written here. What cannot be read elsewhere is left out.
    pub fn reuse(&mut self) -> Result<usize, SweepError> {
        let places = self.campaign.places();
        let mut taken = 0;
        for folder in self.others() {
            let Some((found, incidents)) = finished(&folder) else { continue };
            // A run that was repeated is there twice: the last one counts.
            let mut rows = BTreeMap::new();
            for (id, end) in found {
                let equal = places.get(&id).into_iter().flatten().copied();
                for index in equal.filter(|place| self.ends[*place].is_none()) {
                    rows.insert(index, Finished { index, id: id.clone(), end: end.clone() });
                }
            }
            let rows: Vec<Finished> = rows.into_values().collect();
            let Some(mut incidents) = of_runs(&incidents, &rows).filter(|_| !rows.is_empty())
            else {
                continue;
            };
            self.folder.commit(&rows, &mut incidents)?;
            taken += rows.len();
            for row in rows {
                self.ends[row.index] = Some(row.end);
            }
        }
        Ok(taken)
    }

    /// Has those of the runs at `places` made again that failed. Returns how many these are.
    pub fn forget_failed(&mut self, places: &[usize]) -> Result<usize, SweepError> {
        let mut failed = 0;
        for place in places {
            if matches!(self.ends[*place], Some(End::Failed(_))) {
                self.ends[*place] = None;
                failed += 1;
            }
        }
        if failed > 0 && self.complete {
            let row = |(index, end): (usize, &Option<End>)| {
                Some(Finished {
                    index,
                    id: self.campaign.run(index).id().to_owned(),
                    end: end.clone()?,
                })
            };
            let rows: Vec<Finished> = self.ends.iter().enumerate().filter_map(row).collect();
            // Failed runs have no incidents.
            let path = self.folder.path.join(INCIDENTS);
            let mut incidents = own_incidents(&read_frame(&path, HELP)?)
                .map_err(hms_results::ResultsError::table(&path))?;
            self.folder.reopen(&rows, &mut incidents)?;
            self.complete = false;
        }
        Ok(failed)
    }

    /// Folders beside this one with sweeps of the same name by the same program, in the order of
    /// their names.
    fn others(&self) -> Vec<PathBuf> {
        let parent = self
            .folder
            .path
            .parent()
            .filter(|parent| !parent.as_os_str().is_empty())
            .unwrap_or(Path::new("."));
        let ours = |folder: &PathBuf| {
            let launch = Launch::read(folder);
            launch.is_some_and(|launch| {
                launch.name == self.campaign.name && launch.is_by(&self.folder.build)
            })
        };
        let entries = fs::read_dir(parent).into_iter().flatten().flatten();
        let own = self.folder.path.file_name();
        let mut found: Vec<PathBuf> = entries
            .filter(|entry| Some(entry.file_name().as_os_str()) != own)
            .map(|entry| entry.path())
            .filter(ours)
            .collect();
        found.sort();
        found
    }
}

/// The finished runs of a folder with their incidents, whether the sweep is complete or not; `None`
/// if they cannot be read, or were changed.
fn finished(folder: &Path) -> Option<(Vec<(String, End)>, DataFrame)> {
    let is_complete = folder.join(MANIFEST).is_file();
    let parts = if is_complete { vec![folder.to_owned()] } else { shards(folder)? };
    let mut runs = Vec::new();
    let mut incidents = no_incidents();
    for part in parts {
        let table = read_frame(&part.join(RUNS), HELP).ok()?;
        if is_complete && !is_as_written(folder, &table) {
            return None;
        }
        runs.extend(rows::read(&table).ok()?);
        let stored = read_frame(&part.join(INCIDENTS), HELP).ok()?;
        incidents.vstack_mut_owned(own_incidents(&stored).ok()?).ok()?;
    }
    Some((runs, incidents))
}

/// Whether the runs of a complete sweep have the digest that its manifest says.
fn is_as_written(folder: &Path, runs: &DataFrame) -> bool {
    let text = fs::read_to_string(folder.join(MANIFEST)).unwrap_or_default();
    let stored = serde_json::from_str::<Manifest>(&text).ok().map(|manifest| manifest.results_hash);
    stored.is_some() && stored == rows::stored_digest(runs).ok()
}

/// The shards of a sweep that is not complete, in order.
fn shards(folder: &Path) -> Option<Vec<PathBuf>> {
    let entries = fs::read_dir(folder.join(SHARDS)).ok()?.flatten();
    let whole = entries.filter(|entry| entry.file_name().to_string_lossy().parse::<u32>().is_ok());
    let mut shards: Vec<PathBuf> = whole.map(|entry| entry.path()).collect();
    shards.sort();
    Some(shards)
}

/// The incidents of these runs.
fn of_runs(incidents: &DataFrame, runs: &[Finished]) -> Option<DataFrame> {
    let ids: BTreeSet<&str> = runs.iter().map(|run| run.id.as_str()).collect();
    let column = incidents.column(rows::RUN_ID).ok()?.str().ok()?;
    let selected = column.iter().map(|id| Some(id.is_some_and(|id| ids.contains(id))));
    let selected = BooleanChunked::from_iter_options(PlSmallStr::EMPTY, selected);
    incidents.filter(&selected).ok()
}
