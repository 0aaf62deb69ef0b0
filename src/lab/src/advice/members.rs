//! A group as its members have measured it.
//!
//! Missing members are assumed to be like the others. If only the counts show that peers were
//! removed, HMS ignores the links to those with clearly fewer round trips. Such a peer can also be
//! a new member: give the other members' pages, or `--round-trip`. Two members that are down can
//! look like two that were replaced; without the member's uptime, HMS then asks for `--voters`.

use hms_inputs::text_files::read_text;
use hms_machine::{Distribution, DistributionError, Duration};
use hms_raft::advice::metrics::{Member, Page, read_pages};
use hms_raft::advice::{Group, Histogram, Stalls};
use hms_raft::failover::Site;
use hms_raft::presets::RoundTrips;

use super::{AdviceError, Known, Pages, StatedFacts, USUAL_ROUND_TRIPS, check_voters, shown};

/// Voters if neither the pages nor the user say how many.
const VOTERS: usize = 3;

/// Reads the pages of members. Those that were not measured are taken to be like the others.
pub fn from_metrics(pages: Pages<'_>, stated: StatedFacts) -> Result<Known, AdviceError> {
    let all = |paths: &[std::path::PathBuf]| -> Result<Vec<Page>, AdviceError> {
        let mut pages = Vec::new();
        for path in paths {
            pages.extend(read_pages(&shown(path), &read_text(path)?)?);
        }
        Ok(pages)
    };
    let mut now = all(pages.now)?;
    if !pages.before.is_empty() {
        let before = all(pages.before)?;
        if before.len() != now.len() {
            return Err(AdviceError::Earlier { now: now.len(), before: before.len() });
        }
        now = now
            .into_iter()
            .zip(&before)
            .map(|(page, earlier)| page.since(earlier))
            .collect::<Result<_, _>>()?;
    }
    for other in now.clone() {
        now.iter_mut().for_each(|page| page.compare_with(&other));
    }
    known(&now, stated)
}

fn known(pages: &[Page], stated: StatedFacts) -> Result<Known, AdviceError> {
    if let Some(page) =
        pages.iter().find(|page| page.member.peers.is_empty() && stated.round_trip.is_none())
    {
        return Err(AdviceError::NoRoundTrips { member: page.member.name.clone() });
    }
    let voters = match stated.voters {
        Some(voters) => check_voters("--voters", voters).map(|()| voters)?,
        None => count_voters(pages)?,
    };
    check_pages(pages, voters)?;
    let mut watched = 0.0;
    for page in pages {
        let time = stated.covers.or_else(|| page.watched(voters)).filter(|time| !time.is_zero());
        watched += time
            .ok_or_else(|| AdviceError::NoTime { member: page.member.name.clone() })?
            .as_secs_f64();
    }
    let members: Vec<Member> =
        pages.iter().map(|page| with_current_links(page, voters, stated)).collect();
    let round_trips: Vec<Histogram> =
        members.iter().flat_map(|member| member.peers.values().cloned()).collect();
    let writes: Vec<Histogram> = members.iter().map(|member| member.writes.clone()).collect();
    let times = |source| AdviceError::Times { place: members[0].name.clone(), source };
    let network = match stated.round_trip {
        Some(round_trip) => Distribution::constant(round_trip.as_nanos() as f64),
        None => Histogram::distribution(&round_trips.iter().collect::<Vec<_>>(), 1.0),
    };
    let network = network.map_err(times)?;
    let slowest =
        round_trips.iter().map(|link| link.limit_of_share(USUAL_ROUND_TRIPS)).fold(0.0, f64::max);
    let stalls_without_disk = Stalls { watched, round_trips, ..Stalls::default() };
    Ok(Known {
        group: Group {
            site: site(&members, voters, &network).map_err(times)?,
            stalls: Stalls { writes, ..stalls_without_disk.clone() },
        },
        measured: Some(members.len()),
        watched: Duration::from_secs_f64(watched / members.len() as f64),
        changes: members.iter().filter_map(|member| member.changes).reduce(f64::max),
        round_trips: RoundTrips {
            mean: Duration::from_nanos_f64(network.mean()),
            deviation: Duration::from_nanos_f64(network.variance().unwrap_or_default().sqrt()),
            // The page does not say how many messages get lost.
            loss: 0.0,
        },
        slowest_round_trip: stated.round_trip.unwrap_or(Duration::from_secs_f64(slowest)),
        stalls_without_disk,
        assumptions: if stated.voters.is_none() {
            assumed_voters(pages, voters).into_iter().collect()
        } else {
            Vec::new()
        },
    })
}

/// How many members vote, by their pages. Removed peers can only add to what a page shows, so the
/// least number counts.
fn count_voters(pages: &[Page]) -> Result<usize, AdviceError> {
    let counts = pages.iter().filter_map(|page| Some((page.members()?, &page.member.name)));
    if let Some((voters, name)) = counts.min() {
        return check_voters(name, voters).map(|()| voters);
    }
    match pages.iter().find(|page| !page.possible_peers().is_empty()) {
        Some(page) => Err(AdviceError::UnknownVoters {
            member: page.member.name.clone(),
            peers: page.possible_peers().len(),
        }),
        // The least odd number that has room for every page.
        None => Ok(VOTERS.max(pages.len() | 1)),
    }
}

/// What the number of voters rests on, unless the pages simply show it.
fn assumed_voters(pages: &[Page], voters: usize) -> Option<String> {
    let peers =
        pages.iter().map(|page| page.member.peers.len().max(page.possible_peers().len())).max()?;
    let assumption = match (peers + 1).saturating_sub(voters) {
        0 if peers == 0 => "The metrics do not show how many members there are".to_owned(),
        0 if voters > VOTERS
            && pages.len() < voters
            && !pages.iter().any(Page::has_peer_gauges) =>
        {
            format!(
                "All {peers} peers in the metrics are taken to be members, although etcd keeps \
                 the series of removed ones"
            )
        }
        0 => return None,
        1 => format!("One of the {peers} peers in the metrics is taken to be a removed member"),
        removed => {
            format!("{removed} of the {peers} peers in the metrics are taken to be removed members")
        }
    };
    Some(format!("{assumption}. If there are not {voters} voters, give --voters."))
}

/// Whether the pages are of different members of a cluster of this many voters.
fn check_pages(pages: &[Page], voters: usize) -> Result<(), AdviceError> {
    if pages.len() > voters {
        return Err(AdviceError::TooMany { members: pages.len(), voters });
    }
    for (place, page) in pages.iter().enumerate() {
        let member = &page.member;
        let peers = page.possible_peers().len();
        if (1..voters - 1).contains(&peers) {
            return Err(AdviceError::TooFew { member: member.name.clone(), peers, voters });
        }
        let is_same =
            |other: &&Member| other.writes == member.writes && other.peers == member.peers;
        if let Some(other) = pages[place + 1..].iter().map(|other| &other.member).find(is_same) {
            return Err(AdviceError::Same { one: member.name.clone(), other: other.name.clone() });
        }
    }
    Ok(())
}

/// The member with the round trips that count: none to removed peers, and none at all if the user
/// gives the round trip.
fn with_current_links(page: &Page, voters: usize, stated: StatedFacts) -> Member {
    let current = page.current_peers(voters);
    let mut member = page.member.clone();
    member.peers.retain(|peer, _| stated.round_trip.is_none() && current.contains(&peer));
    member
}

/// Disks and links of all voters. A link takes half of a round trip; those that were not measured
/// take half of one of `network`.
fn site(
    members: &[Member],
    voters: usize,
    network: &Distribution,
) -> Result<Site, DistributionError> {
    let every: Vec<&Histogram> = members.iter().map(|member| &member.writes).collect();
    let disk = |place: usize| match members.get(place) {
        Some(member) => Histogram::distribution(&[&member.writes], 1.0),
        None => Histogram::distribution(&every, 1.0),
    };
    let usual = network.scaled(0.5)?;
    let links = |from: usize| -> Result<Vec<Distribution>, _> {
        let Some(member) = members.get(from) else { return Ok(vec![usual.clone(); voters]) };
        // Peers whose own pages are not here, or do not say their names, are taken in order.
        let is_known =
            |name: &&String| members.iter().any(|other| other.id.as_ref() == Some(*name));
        let mut others =
            member.peers.iter().filter(|(name, _)| !is_known(name)).map(|(_, histogram)| histogram);
        let mut link = |to: usize| {
            let named = members.get(to).and_then(|other| member.peers.get(other.id.as_ref()?));
            let found = if to == from { None } else { named.or_else(|| others.next()) };
            found.map_or_else(
                || Ok(usual.clone()),
                |histogram| Histogram::distribution(&[histogram], 0.5),
            )
        };
        (0..voters).map(&mut link).collect()
    };
    Ok(Site {
        disks: (0..voters).map(disk).collect::<Result<_, _>>()?,
        links: (0..voters).map(links).collect::<Result<_, _>>()?,
    })
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;
    use std::path::PathBuf;

    use super::*;

    /// The page of a member that has these peers and has counted this many writes.
    fn page(peers: &[&str], writes: u32) -> String {
        let mut text = String::new();
        for (limit, count) in [("0.001", writes / 2), ("1.024", writes), ("+Inf", writes)] {
            let _ = writeln!(
                text,
                "etcd_disk_wal_fsync_duration_seconds_bucket{{le=\"{limit}\"}} {count}"
            );
        }
        for (peer, limit) in
            peers.iter().flat_map(|peer| ["0.0001", "0.0002", "+Inf"].map(|limit| (peer, limit)))
        {
            let count = if limit == "0.0001" { 0 } else { 5760 };
            let _ = writeln!(
                text,
                "etcd_network_peer_round_trip_time_seconds_bucket{{To=\"{peer}\",le=\"{limit}\"}} \
                 {count}"
            );
        }
        text
    }

    fn advised(pages: &[String], stated: StatedFacts) -> Result<Known, AdviceError> {
        let folder = tempfile::tempdir().unwrap();
        let write = |(number, text): (usize, &String)| {
            let path = folder.path().join(format!("m{number}.txt"));
            std::fs::write(&path, text).unwrap();
            path
        };
        let now: Vec<PathBuf> = pages.iter().enumerate().map(write).collect();
        from_metrics(Pages { now: &now, before: &[] }, stated)
    }

    #[track_caller]
    fn refused(pages: &[String], stated: StatedFacts, part: &str) {
        let told = advised(pages, stated).unwrap_err().to_string();
        assert!(told.contains(part), "no `{part}` in: {told}");
    }

    #[test]
    fn one_member_speaks_for_the_others_and_says_how_many_there_are() {
        let known = advised(&[page(&["a", "b", "c", "d"], 100)], StatedFacts::default()).unwrap();
        assert_eq!(
            (known.group.site.disks.len(), known.measured, known.watched),
            (5, Some(1), Duration::from_secs(86_400))
        );
        assert_eq!(known.group.stalls.watched, 86_400.0);
    }

    #[test]
    fn clusters_of_an_even_number_and_files_that_do_not_belong_together_are_refused() {
        let none = StatedFacts::default();
        let of = |voters| StatedFacts { voters: Some(voters), ..none };
        refused(&[page(&["a"], 100)], none, "2 voters survive no more crashes than 1");
        refused(&[page(&["a", "b", "c"], 100)], none, "--voters 3");
        assert!(advised(&[page(&["a", "b", "c"], 100)], of(3)).is_ok(), "the fourth only learns");
        refused(&[page(&["a", "b"], 100)], of(1), "a cluster of one");
        refused(&[page(&["a", "b"], 100)], of(5), "correct --voters");
        refused(&[page(&["a", "b"], 100), page(&["a", "b"], 100)], none, "are identical");
        let four: Vec<String> = (0..4).map(|number| page(&["a", "b"], 100 + number)).collect();
        refused(&four, none, "4 members, and the cluster has 3 voters");
    }
}
