//! A group on hosts of a scenario.

use std::collections::BTreeSet;

use hms_machine::{
    Distribution, DistributionError, Duration, Interpolation, NodeId, Seed, Streams, Weighted,
};
use hms_raft::advice::{Group, Stalls};
use hms_raft::failover::Site;
use hms_raft::presets::RoundTrips;
use hms_scenario::model::{DiskFailure, FaultKind, Network, Scenario};
use hms_sim::faults::{Schedule, Victims};
use hms_sim::services::placement::Placement;

use super::{AdviceError, Known, StatedFacts, USUAL_ROUND_TRIPS, check_voters};

/// Seeds whose faults are looked at.
const SEEDS: u64 = 100;
/// Voters if nobody says how many, as far as there are hosts.
const VOTERS: usize = 5;

/// A group on hosts of the scenario that lie far from each other, whose leader writes to its log so
/// many times a second. It is held up by its disk, and by the faults that pause its host or stall
/// its disk.
///
/// # Errors
/// [`AdviceError`] if there are too few hosts.
pub fn from_scenario(
    scenario: &Scenario,
    writes: f64,
    stated: StatedFacts,
) -> Result<Known, AdviceError> {
    let hosts = scenario.cluster.hosts.len();
    let voters = stated.voters.unwrap_or(if hosts > VOTERS { VOTERS } else { hosts });
    check_voters(if stated.voters.is_some() { "--voters" } else { &scenario.name }, voters)?;
    if voters > hosts {
        return Err(AdviceError::Hosts { scenario: scenario.name.clone(), hosts, voters });
    }
    let chosen: Vec<usize> = (0..voters).map(|voter| voter * hosts / voters).collect();
    known(scenario, &chosen, writes)
        .map_err(|source| AdviceError::Times { place: scenario.name.clone(), source })
}

fn known(scenario: &Scenario, chosen: &[usize], writes: f64) -> Result<Known, DistributionError> {
    let disk = |host: &usize| scenario.cluster.hosts[*host].disk.fsync.clone();
    let links = |from: &usize| {
        chosen.iter().map(|to| latency(scenario, *from, *to)).collect::<Result<Vec<_>, _>>()
    };
    let site = Site {
        disks: chosen.iter().map(disk).collect(),
        links: chosen.iter().map(links).collect::<Result<_, _>>()?,
    };
    let watched = SEEDS as f64 * scenario.run.duration.as_secs_f64();
    let mut stalls = Stalls { watched: watched * chosen.len() as f64, ..Stalls::default() };
    for disk in &site.disks {
        stalls.distributions.push(Weighted { weight: watched * writes, item: disk.scaled(1e-9)? });
    }
    let mut pauses = Vec::new();
    let mut disk_stalls = Vec::new();
    let placement = Placement::new(scenario);
    let voters: BTreeSet<NodeId> = chosen.iter().map(|host| NodeId::from_index(*host)).collect();
    for seed in 1..=SEEDS {
        for fault in Schedule::generate(scenario, &placement, &Streams::new(Seed(seed))).faults {
            // Who never comes back has crashed.
            let (Victims::Nodes(nodes), Some(end)) = (&fault.victims, fault.end) else { continue };
            let lasts = end.saturating_since(fault.start).as_secs_f64();
            for node in nodes.iter().filter(|node| voters.contains(node)) {
                match &fault.kind {
                    FaultKind::Pause => pauses.push(lasts),
                    FaultKind::Disk(DiskFailure::Stall) => disk_stalls.push(lasts),
                    FaultKind::SlowDisk { factor } => {
                        let item = scenario.cluster.hosts[node.index()]
                            .disk
                            .fsync
                            .scaled(*factor * 1e-9)?;
                        stalls.distributions.push(Weighted { weight: lasts * writes, item });
                    }
                    // They stop no heartbeats, or a new leader is right.
                    _ => {}
                }
            }
        }
    }
    let stalls_without_disk = Stalls {
        watched: stalls.watched,
        distributions: vec![counted(&pauses)?],
        ..Stalls::default()
    };
    for lengths in [disk_stalls, pauses].iter().filter(|lengths| !lengths.is_empty()) {
        stalls.distributions.push(counted(lengths)?);
    }
    let pairs = (0..chosen.len()).flat_map(|from| (0..from).map(move |to| (from, to)));
    let one_way = |from: usize, to: usize| site.links[from][to].quantile(USUAL_ROUND_TRIPS);
    let slowest_round_trip = Duration::from_nanos_f64(
        pairs.map(|(from, to)| one_way(from, to) + one_way(to, from)).fold(0.0, f64::max),
    );
    let far = &site.links[0][chosen.len() - 1];
    let round_trips = RoundTrips {
        mean: Duration::from_nanos_f64(2.0 * far.mean()),
        deviation: Duration::from_nanos_f64((2.0 * far.variance().unwrap_or_default()).sqrt()),
        loss: 0.0,
    };
    let watched = Duration::from_secs_f64(watched);
    Ok(Known {
        group: Group { site, stalls },
        measured: None,
        watched,
        changes: None,
        round_trips,
        slowest_round_trip,
        stalls_without_disk,
        assumptions: Vec::new(),
    })
}

/// Stalls of these lengths, of which there may be none.
fn counted(lengths: &[f64]) -> Result<Weighted<Distribution>, DistributionError> {
    let item = if lengths.is_empty() {
        Distribution::constant(0.0)
    } else {
        Distribution::empirical(lengths, Interpolation::Steps)
    };
    Ok(Weighted { weight: lengths.len() as f64, item: item? })
}

/// One-way latency between two hosts, ns. Jitter between regions lies evenly around its mean.
fn latency(scenario: &Scenario, from: usize, to: usize) -> Result<Distribution, DistributionError> {
    let Network { host, rack, zone, region, wan, matrix } = &scenario.network;
    let cluster = &scenario.cluster;
    let racks = [from, to].map(|host| cluster.hosts[host].rack);
    let zones = racks.map(|rack| cluster.racks[rack].zone);
    let regions = zones.map(|zone| cluster.zones[zone].region);
    let path = if from == to {
        host
    } else if racks[0] == racks[1] {
        rack
    } else if zones[0] == zones[1] {
        zone
    } else if regions[0] == regions[1] {
        region
    } else if let Some(matrix) = matrix {
        let base = matrix.base[regions[0]][regions[1]].as_nanos() as f64;
        let jitter = matrix.jitter[regions[0]][regions[1]].as_nanos() as f64;
        return if jitter > 0.0 {
            Distribution::uniform(base, base + 2.0 * jitter)
        } else {
            Distribution::constant(base)
        };
    } else {
        wan
    };
    Ok(path.latency.clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn known_of(nodes: usize, faults: &str, stated: StatedFacts) -> Result<Known, AdviceError> {
        let text =
            crate::fixture::SCENARIO.replace("nodes = 3", &format!("nodes = {nodes}")) + faults;
        from_scenario(crate::fixture::inputs_of(&text, 1).scenario(), 100.0, stated)
    }

    #[test]
    fn hosts_that_pause_are_leaders_that_fall_silent() {
        let pause = "\n[[fault]]\nkind = \"pause\"\nat = \"5s\"\nfor = \"3s\"\ntarget = { nodes = \
            [0, 2] }\n";
        let known = known_of(3, pause, StatedFacts::default()).unwrap();
        let distribution = known.group.stalls.distributions.last().unwrap();
        assert_eq!(
            (distribution.weight, distribution.item.support()),
            (2.0 * SEEDS as f64, (3.0, 3.0))
        );
        assert_eq!(known.group.stalls.watched, 3.0 * 20.0 * SEEDS as f64);
        let calm = known_of(3, "", StatedFacts::default()).unwrap();
        assert_eq!(
            calm.group.stalls.distributions.len(),
            known.group.stalls.distributions.len() - 1
        );
    }

    #[test]
    fn five_hosts_vote_unless_something_else_is_said() {
        let voters = |nodes, voters| {
            known_of(nodes, "", StatedFacts { voters, ..StatedFacts::default() })
                .map(|known| known.group.site.disks.len())
        };
        assert_eq!(
            (voters(9, None).unwrap(), voters(9, Some(3)).unwrap(), voters(3, None).unwrap()),
            (5, 3, 3)
        );
        assert!(voters(4, None).unwrap_err().to_string().contains("--voters 3"));
        assert!(voters(3, Some(5)).unwrap_err().to_string().contains("3 hosts"));
    }
}
