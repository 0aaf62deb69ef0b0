//! Drives that get slow without failing (Lu et al., "Perseus: A Fail-Slow Detection Framework for
//! Cloud Storage Systems", FAST 2023).
//!
//! One file is one host, a day of it or days joined: every 15 s each drive's throughput (bytes a
//! second) and mean latency (µs), `NA` or nothing where there was no measurement. A drive's
//! slowness at an instant is its latency over the median latency of the other drives of the host
//! then; at least two others must have a value. The file of labels
//! (`cluster,host_name,workload,disk_id`) states which drives the operators found fail-slow, not
//! since when.

use std::collections::BTreeMap;

use hms_machine::sort::SharedSort;

use super::Source;
use crate::DatasetError;
use crate::rtt::Names;
use crate::table::{self, Shape};

pub(super) const HEADER: &str = "ts,disk_id,throughput,latency";

const SHAPE: Shape = Shape::published(
    &["ts", "disk_id", "throughput", "latency"],
    "take a day of one host as it was published, or join its days",
);

const LABELS: Shape = Shape::published(
    &["cluster", "host_name", "workload", "disk_id"],
    "take the file slow_drive_info.csv",
);

/// How slow one drive was against its peers.
#[derive(Clone, Debug, PartialEq)]
pub struct DriveSlowness {
    /// The source's name of the drive.
    pub drive: String,
    /// Whether operators labelled it fail-slow; `None` without a file of labels.
    pub labelled_slow: Option<bool>,
    /// Latency over the median latency of its peers at the same instant, ascending.
    pub ratios: Vec<f64>,
}

impl DriveSlowness {
    /// The ratio below which the `share` (0..=1) of instants lie; one for a drive without any.
    pub fn quantile(&self, share: f64) -> f64 {
        let place = share.clamp(0.0, 1.0) * self.ratios.len().saturating_sub(1) as f64;
        self.ratios.get(place as usize).copied().unwrap_or(1.0)
    }
}

pub(super) fn import(source: &Source<'_>) -> Result<Vec<DriveSlowness>, DatasetError> {
    let mut drives = Names::default();
    let mut instants: BTreeMap<u64, Vec<(usize, f64)>> = BTreeMap::new();
    table::read(source.text, &SHAPE, |row| {
        let drive = drives.index(row.text(1));
        if !["", "NA"].contains(&row.text(3)) {
            instants.entry(row.whole(0)?).or_default().push((drive, row.number(3)?));
        }
        Ok(())
    })?;
    let mut ratios = vec![Vec::new(); drives.in_order.len()];
    for latencies in instants.into_values() {
        compare(latencies, &mut ratios);
    }
    let slow = source.labels.map(|labels| read_labels(labels, source.name)).transpose()?;
    let slowness = drives.in_order.into_iter().zip(ratios).map(|(drive, mut ratios)| {
        ratios.sort_by(f64::total_cmp);
        DriveSlowness {
            labelled_slow: slow.as_ref().map(|slow| slow.contains(&drive)),
            drive,
            ratios,
        }
    });
    Ok(slowness.collect())
}

/// The labelled drives of the host whose file is called `cluster_host`.
fn read_labels(text: &str, name: &str) -> Result<Vec<String>, DatasetError> {
    let mut slow = Vec::new();
    table::read(text, &LABELS, |row| {
        if name == format!("{}_{}", row.text(0), row.text(1)) {
            slow.push(row.text(3).to_owned());
        }
        Ok(())
    })?;
    Ok(slow)
}

/// Adds each drive's latency at one instant over the median latency of the others. Sorted once,
/// whatever the number of drives.
fn compare(mut latencies: Vec<(usize, f64)>, ratios: &mut [Vec<f64>]) {
    latencies.shared_sort_by(|(_, one), (_, other)| one.total_cmp(other));
    let mut places: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for (place, (drive, _)) in latencies.iter().enumerate() {
        places.entry(*drive).or_default().push(place);
    }
    for (drive, own) in places {
        let others = latencies.len() - own.len();
        if others < 2 {
            continue;
        }
        let of_others = |rank: usize| {
            let place =
                own.iter().fold(rank, |place, own| if *own <= place { place + 1 } else { place });
            latencies[place].1
        };
        let median = 0.5 * (of_others(others / 2) + of_others((others - 1) / 2));
        if median > 0.0 {
            ratios[drive].extend(own.iter().map(|place| latencies[*place].1 / median));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drive_is_compared_with_the_median_of_its_peers_at_the_same_instant() {
        let text = "ts,disk_id,throughput,latency\n\
            15,a,1.0,30.0\n15,b,1.0,10.0\n15,c,1.0,20.0\n\
            30,a,1.0,40.0\n30,b,1.0,NA\n30,c,NA,20.0\n";
        let labels =
            "cluster,host_name,workload,disk_id\ncluster_A,host_9,x,a\ncluster_A,host_1,x,b\n";
        let source = Source { name: "cluster_A_host_9", text, labels: Some(labels) };
        let drives = import(&source).unwrap();
        let told: Vec<_> = drives
            .iter()
            .map(|drive| (drive.drive.as_str(), drive.labelled_slow, drive.ratios.clone()))
            .collect();
        assert_eq!(
            told,
            [
                ("a", Some(true), vec![2.0]),
                ("b", Some(false), vec![0.4]),
                ("c", Some(false), vec![1.0])
            ]
        );
    }

    #[test]
    fn a_published_day_has_quotes_and_a_comma_at_the_end_and_days_may_be_joined() {
        let day = "\"ts\",\"disk_id\",\"throughput\",\"latency\",\n15,\"a\",1.0,30.0,\n\
            15,\"b\",1.0,10.0,\n15,\"c\",1.0,20.0,\n";
        let drives =
            import(&Source::new("2022-07-18", &format!("{day}{}", day.replace("\n15", "\n30"))))
                .unwrap();
        assert_eq!(
            drives.iter().map(|drive| drive.ratios.clone()).collect::<Vec<_>>(),
            [[2.0, 2.0], [0.4, 0.4], [1.0, 1.0]]
        );
    }
}
