//! Writes the tables and the manifest of a campaign that has all its runs, one row group at a time.

use std::borrow::Borrow;
use std::io;

use hms_results::{FrameWriter, Table, TableEntry, write_frame};

use super::folder::Folder;
use super::rows::End;
use super::spooled::SortedIncidents;
use super::{Campaign, Overview, SweepError, tables};

/// Rows that are in memory at a time. The bytes of the files depend on it, and not on how the runs
/// were batched.
const GROUP_ROWS: usize = 16_384;

/// Completes a campaign. `ends` has every run, in the order of the campaign, and `overview` is of
/// these.
pub(super) fn complete<T: Borrow<End>>(
    folder: &Folder,
    campaign: &Campaign,
    overview: &Overview,
    mut ends: impl Iterator<Item = io::Result<T>>,
    incidents: &SortedIncidents,
) -> Result<(), SweepError> {
    let entry = |name: &str, file: &str, rows: u64, sorted_by: &[&str]| TableEntry {
        name: name.to_owned(),
        path: file.to_owned(),
        rows,
        sorted_by: sorted_by.iter().map(|column| (*column).to_owned()).collect(),
    };
    let mut written = Vec::new();

    let name = "runs";
    let sorted_by = ["configuration", "replicate"];
    let file = folder.write(tables::RUNS, |sink| {
        let empty = tables::runs(campaign, 0..0, &[]);
        let mut writer =
            FrameWriter::new(sink, name, empty.frame.schema(), &empty.about, &sorted_by)?;
        for first in (0..campaign.run_count()).step_by(GROUP_ROWS) {
            let group: Vec<T> = ends.by_ref().take(GROUP_ROWS).collect::<io::Result<_>>()?;
            let group: Vec<&End> = group.iter().map(Borrow::borrow).collect();
            writer.write(&tables::runs(campaign, first..first + group.len(), &group).frame)?;
        }
        writer.finish()
    })?;
    written.push((entry(name, tables::RUNS, campaign.run_count() as u64, &sorted_by), file));

    let name = "configurations";
    let sorted_by = ["configuration"];
    let mut table = tables::configurations(campaign, &overview.summary);
    let file = folder.write(tables::CONFIGURATIONS, |sink| {
        write_frame(sink, name, &mut table.frame, &table.about, &sorted_by)
    })?;
    written
        .push((entry(name, tables::CONFIGURATIONS, table.frame.height() as u64, &sorted_by), file));

    if let Some(design) = campaign.design() {
        let name = "effects";
        let mut table = tables::effects(campaign, &design, &overview.summary);
        let file = folder.write(tables::EFFECTS, |sink| {
            write_frame(sink, name, &mut table.frame, &table.about, &[])
        })?;
        written.push((entry(name, tables::EFFECTS, table.frame.height() as u64, &[]), file));
    }

    let mut rows = 0;
    let file = folder.write(tables::INCIDENTS, |sink| {
        let places = tables::RunPlaces::of(campaign);
        let empty = tables::incidents(campaign, &places, &super::sweep::no_incidents())?;
        let (name, sorted_by) = (Table::Incidents.name(), Table::Incidents.sorted_by());
        let mut writer =
            FrameWriter::new(sink, name, empty.frame.schema(), &empty.about, sorted_by)?;
        incidents.for_each(GROUP_ROWS, |group| {
            let group = tables::incidents(campaign, &places, group)?.frame;
            rows += group.height() as u64;
            writer.write(&group)
        })?;
        writer.finish()
    })?;
    written.push((
        entry(Table::Incidents.name(), tables::INCIDENTS, rows, Table::Incidents.sorted_by()),
        file,
    ));

    folder.complete(campaign, overview, written)
}
