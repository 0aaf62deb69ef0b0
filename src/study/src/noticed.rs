//! The faults that users notice on neither side of a comparison.
//!
//! Such a fault has a time to restore service of 0, and dilutes both means. So a comparison also
//! gives them divided by the share of faults that users notice on some side. That changes no ratio,
//! rank or test. It is no objective, since it depends on both sides.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use hms_machine::statistics::average;
use polars::prelude::*;

use crate::units::time_text;

/// How many faults of paired runs users have noticed.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Noticed {
    /// The faults of one side.
    pub faults: usize,
    /// Those that users noticed on neither side.
    pub left_out: usize,
    /// The mean share of the others in a run.
    share: f64,
}

impl Noticed {
    /// From pairs of runs, each of which says of its faults whether users noticed them. Nothing is
    /// left out if the sides have met different numbers of faults, or if users noticed none.
    pub fn of<'a>(pairs: impl IntoIterator<Item = [&'a [bool]; 2]>) -> Noticed {
        let mut faults = 0;
        let mut noticed = 0;
        let mut shares = Vec::new();
        for [first, second] in pairs {
            if first.len() != second.len() {
                return Noticed::default();
            }
            let on_some_side =
                first.iter().zip(second).filter(|(first, second)| **first || **second).count();
            faults += first.len();
            noticed += on_some_side;
            if !first.is_empty() {
                shares.push(on_some_side as f64 / first.len() as f64);
            }
        }
        if noticed == 0 {
            return Noticed { faults, ..Noticed::default() };
        }
        let share = average(shares.iter());
        Noticed { faults, left_out: faults - noticed, share }
    }

    /// A mean time to restore service over all faults, without those that are left out.
    pub fn undiluted(&self, mean: f64) -> f64 {
        if self.left_out == 0 { mean } else { mean / self.share }
    }

    /// Gives the mean times to restore service of both sides without the faults that are left out,
    /// if any are.
    pub fn sentence(&self, means: [f64; 2]) -> Option<String> {
        let Noticed { faults, left_out, .. } = *self;
        let [first, second] = means.map(|mean| time_text(self.undiluted(mean)));
        (left_out > 0).then(|| {
            format!(
                "Users noticed {left_out} of {faults} faults on neither side. Without these, the \
                 mean time to restore service is {first} → {second}."
            )
        })
    }
}

/// Whether users noticed each measured fault in a table of incidents, by the id of its run. It is
/// empty for the tables of releases that did not store this.
///
/// # Errors
/// If the table cannot be read.
pub fn read(incidents: &Path) -> PolarsResult<BTreeMap<String, Vec<bool>>> {
    const COLUMNS: [&str; 4] = ["run_id", "fault", "restore_s", "judged"];
    let mut runs: BTreeMap<String, Vec<bool>> = BTreeMap::new();
    let mut reader = ParquetReader::new(File::open(incidents)?);
    let schema = reader.schema()?;
    if !COLUMNS.iter().all(|name| schema.contains(name)) {
        return Ok(runs);
    }
    let frame = reader.with_columns(Some(COLUMNS.map(str::to_owned).into())).finish()?;
    let frame = frame.filter(frame.column("judged")?.bool()?)?;
    let times = frame.column("restore_s")?.f64()?;
    let incidents = frame.column("run_id")?.str()?.iter().zip(frame.column("fault")?.u32()?.iter());

    // An incident follows itself for each further configuration that has the same run.
    let mut last = None;
    for (incident, time) in incidents.zip(times.iter()) {
        if last.replace(incident) != Some(incident)
            && let Some((run, time)) = incident.0.zip(time)
        {
            runs.entry(run.to_owned()).or_default().push(time > 0.0);
        }
    }
    Ok(runs)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn means(sides: [[f64; 4]; 2]) -> [f64; 2] {
        let [first, second] = sides.map(|times| times.map(|time| time > 0.0));
        let noticed = Noticed::of([[&first[..], &second[..]]]);
        sides.map(|times| noticed.undiluted(times.iter().sum::<f64>() / 4.0))
    }

    #[test]
    fn a_fault_counts_on_both_sides_if_users_notice_it_on_one() {
        assert_eq!(means([[4.0, 0.0, 0.0, 0.0], [0.0, 2.0, 0.0, 0.0]]), [2.0, 1.0]);
        assert_eq!(means([[0.0; 4]; 2]), [0.0; 2]);
    }

    #[test]
    fn further_brief_outages_put_a_side_behind() {
        let [careful, careless] = means([[4.0, 0.0, 0.0, 0.0], [4.0, 0.1, 0.1, 0.1]]);
        assert!(careless > careful);
    }
}
