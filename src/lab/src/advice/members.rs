//! A group as its members have measured it.

use hms_machine::{Distribution, Duration};
use hms_raft::advice::metrics::{Member, read};
use hms_raft::advice::{Group, Histogram, Stalls};
use hms_raft::failover::Site;
use hms_raft::presets::RoundTrips;

use super::{AdviceError, Known, Pages, Said, check_voters, shown};
use crate::text_files::read_text;

/// Reads the pages of members. Those that were not measured are taken to be like the others.
///
/// # Errors
/// [`AdviceError`].
pub fn from_metrics(pages: Pages<'_>, said: Said) -> Result<Known, AdviceError> {
    let all = |paths: &[std::path::PathBuf]| -> Result<Vec<Member>, AdviceError> {
        let mut members = Vec::new();
        for path in paths {
            members.extend(read(&shown(path), &read_text(path)?)?);
        }
        Ok(members)
    };
    let mut members = all(pages.now)?;
    if !pages.before.is_empty() {
        let before = all(pages.before)?;
        if before.len() != members.len() {
            return Err(AdviceError::Earlier { now: members.len(), before: before.len() });
        }
        members = members.into_iter().zip(&before).map(|(member, earlier)| member.since(earlier)).collect::<Result<_, _>>()?;
    }
    known(&members, said)
}

fn known(members: &[Member], said: Said) -> Result<Known, AdviceError> {
    let largest = members.iter().max_by_key(|member| member.peers.len()).expect("a page without members is refused");
    let voters = said.voters.unwrap_or(largest.peers.len() + 1);
    check_voters(if said.voters.is_some() { "--voters" } else { &largest.name }, voters)?;
    if members.len() > voters {
        return Err(AdviceError::TooMany { members: members.len(), voters });
    }
    if let Some(member) = members.iter().find(|member| member.peers.len() + 1 < voters) {
        return Err(AdviceError::TooFew { member: member.name.clone(), peers: member.peers.len(), voters });
    }
    for (place, one) in members.iter().enumerate() {
        let is_same = |other: &&Member| other.writes == one.writes && other.peers == one.peers;
        if let Some(other) = members[place + 1..].iter().find(is_same) {
            return Err(AdviceError::Same { one: one.name.clone(), other: other.name.clone() });
        }
    }
    let watched: f64 = members.iter().map(|member| said.covers.unwrap_or_else(|| member.watched()).as_secs_f64()).sum();
    let round_trips: Vec<Histogram> = members.iter().flat_map(|member| member.peers.values().cloned()).collect();
    let writes: Vec<Histogram> = members.iter().map(|member| member.writes.clone()).collect();
    let times = |source| AdviceError::Times { place: largest.name.clone(), source };
    let network = Histogram::distribution(&round_trips.iter().collect::<Vec<_>>(), 1.0).map_err(times)?;
    let site = site(members, voters).map_err(times)?;
    Ok(Known {
        group: Group { site, stalls: Stalls { watched, writes, round_trips, ..Stalls::default() } },
        measured: Some(members.len()),
        watched: Duration::from_secs_f64(watched / members.len() as f64),
        changes: members.iter().filter_map(|member| member.changes).reduce(f64::max),
        round_trips: RoundTrips {
            mean: Duration::from_nanos_f64(network.mean()),
            deviation: Duration::from_nanos_f64(network.variance().unwrap_or_default().sqrt()),
            // The page does not say how many messages get lost.
            loss: 0.0,
        },
    })
}

/// Disks and links of all voters. A link takes half of a round trip.
fn site(members: &[Member], voters: usize) -> Result<Site, hms_machine::DistributionError> {
    let every: Vec<&Histogram> = members.iter().map(|member| &member.writes).collect();
    let disk = |place: usize| match members.get(place) {
        Some(member) => Histogram::distribution(&[&member.writes], 1.0),
        None => Histogram::distribution(&every, 1.0),
    };
    let every: Vec<&Histogram> = members.iter().flat_map(|member| member.peers.values()).collect();
    let usual = Histogram::distribution(&every, 0.5)?;
    let links = |from: usize| -> Result<Vec<Distribution>, _> {
        let Some(member) = members.get(from) else { return Ok(vec![usual.clone(); voters]) };
        // Peers whose own pages are not here, or do not say their names, are taken in order.
        let is_known = |name: &&String| members.iter().any(|other| other.id.as_ref() == Some(*name));
        let mut others = member.peers.iter().filter(|(name, _)| !is_known(name)).map(|(_, histogram)| histogram);
        let mut link = |to: usize| {
            let named = members.get(to).and_then(|other| member.peers.get(other.id.as_ref()?));
            let found = if to == from { None } else { named.or_else(|| others.next()) };
            found.map_or_else(|| Ok(usual.clone()), |histogram| Histogram::distribution(&[histogram], 0.5))
        };
        (0..voters).map(&mut link).collect()
    };
    Ok(Site { disks: (0..voters).map(disk).collect::<Result<_, _>>()?, links: (0..voters).map(links).collect::<Result<_, _>>()? })
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;
    use std::path::PathBuf;

    use super::*;

    /// The page of a member that has these peers and has counted so many writes.
    fn page(peers: &[&str], writes: u32) -> String {
        let mut text = String::new();
        for (limit, count) in [("0.001", writes / 2), ("1.024", writes), ("+Inf", writes)] {
            let _ = writeln!(text, "etcd_disk_wal_fsync_duration_seconds_bucket{{le=\"{limit}\"}} {count}");
        }
        for (peer, limit) in peers.iter().flat_map(|peer| ["0.0001", "0.0002", "+Inf"].map(|limit| (peer, limit))) {
            let count = if limit == "0.0001" { 0 } else { 5760 };
            let _ = writeln!(text, "etcd_network_peer_round_trip_time_seconds_bucket{{To=\"{peer}\",le=\"{limit}\"}} {count}");
        }
        text
    }

    fn advised(pages: &[String], said: Said) -> Result<Known, AdviceError> {
        let folder = tempfile::tempdir().unwrap();
        let write = |(number, text): (usize, &String)| {
            let path = folder.path().join(format!("m{number}.txt"));
            std::fs::write(&path, text).unwrap();
            path
        };
        let now: Vec<PathBuf> = pages.iter().enumerate().map(write).collect();
        from_metrics(Pages { now: &now, before: &[] }, said)
    }

    #[track_caller]
    fn refused(pages: &[String], said: Said, part: &str) {
        let told = advised(pages, said).unwrap_err().to_string();
        assert!(told.contains(part), "no `{part}` in: {told}");
    }

    #[test]
    fn one_member_speaks_for_the_others_and_says_how_many_there_are() {
        let known = advised(&[page(&["a", "b", "c", "d"], 100)], Said::default()).unwrap();
        assert_eq!((known.group.site.disks.len(), known.measured, known.watched), (5, Some(1), Duration::from_secs(86_400)));
        assert_eq!(known.group.stalls.watched, 86_400.0);
    }

    #[test]
    fn clusters_of_an_even_number_and_files_that_do_not_belong_together_are_refused() {
        let none = Said::default();
        let of = |voters| Said { voters: Some(voters), ..none };
        refused(&[page(&["a"], 100)], none, "2 voters survive no more crashes than 1");
        refused(&[page(&["a", "b", "c"], 100)], none, "--voters 3");
        assert!(advised(&[page(&["a", "b", "c"], 100)], of(3)).is_ok(), "the fourth only learns");
        refused(&[page(&["a", "b"], 100)], of(1), "a cluster of one");
        refused(&[page(&["a", "b"], 100)], of(5), "correct --voters");
        refused(&[page(&["a", "b"], 100), page(&["a", "b"], 100)], none, "say the same");
        let four: Vec<String> = (0..4).map(|number| page(&["a", "b"], 100 + number)).collect();
        refused(&four, none, "4 members, and the cluster has 3 voters");
    }
}
