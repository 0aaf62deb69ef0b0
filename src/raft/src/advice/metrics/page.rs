//! Which peers on a member's page are still members, and how much time the page covers.
//!
//! etcd keeps the series of a removed peer until the member restarts. The evidence, from strong to
//! weak:
//!
//! - `etcd_network_known_peers` is 1 for members and 0 for removed ones. etcd 3.5.16 does not have
//!   it yet.
//! - A peer that another member has no series of was removed before that member started.
//! - `etcd_network_active_peers` is 0 for a peer that is down or was removed. It can also stay 1
//!   after a removal.
//! - Round trips are recorded at a fixed rate, so the counts of a peer and of its replacement add
//!   up to the time covered.

use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::{Member, MetricsError};

/// How often a member records the round trip to each peer, seconds. It probes two connections, for
/// messages and for snapshots, and records each every 30 s in the same histogram (`AddPeer` in
/// `rafthttp/transport.go`, `statusMonitoringInterval`).
const RECORDED_EVERY: f64 = 15.0;
/// While a peer is down, round trips to it are recorded so many times as often
/// (`statusErrorInterval`, 5 s).
const FASTER_WHILE_DOWN: f64 = 6.0;
/// Go collects garbage at least every two minutes. With some margin, the last collection is at most
/// so many seconds old.
const COLLECTED_EVERY: f64 = 150.0;
/// Peers were there for the same time if the least count is at least this share of the greatest.
const SIMILAR: f64 = 0.8;
/// By how much the counts may miss a whole number of peers: a replacement leaves a gap, and
/// downtime adds round trips.
const TOLERANCE: f64 = 0.25;

/// Bounds of a time, seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Bounds {
    least: f64,
    most: f64,
}

/// What a page says beside the histograms.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Gauges {
    /// Whether each peer is a member.
    pub(super) known: SortedMap<String, bool>,
    /// Whether each peer is connected.
    pub(super) active: SortedMap<String, bool>,
    /// Start of the process, seconds since 1970.
    pub(super) started: Option<f64>,
    /// Its last garbage collection, which is the only clock on the page.
    pub(super) collected: Option<f64>,
}

/// The page of one member, with what it says about its peers.
#[derive(Clone, Debug, PartialEq)]
pub struct Page {
    /// Its histograms. It has no peers if the page has no round trips.
    pub member: Member,
    gauges: Gauges,
    /// The time covered, by the clock of the process.
    clock: Option<Bounds>,
    /// Peers that surely are no members any more.
    removed: SortedSet<String>,
}

impl Page {
    pub(super) fn new(member: Member, gauges: Gauges) -> Page {
        let uptime =
            gauges.collected.zip(gauges.started).map(|(collected, started)| collected - started);
        let clock = uptime
            .filter(|seconds| *seconds >= 0.0)
            .map(|least| Bounds { least, most: least + COLLECTED_EVERY });
        let removed = gauges
            .known
            .iter()
            .filter(|(_, is_known)| !**is_known)
            .map(|(peer, _)| peer.clone())
            .collect();
        Page { member, gauges, clock, removed }
    }

    /// What the member has measured since an earlier page.
    ///
    /// # Errors
    /// As [`Member::since`].
    pub fn since(self, earlier: &Page) -> Result<Page, MetricsError> {
        let member = self.member.since(&earlier.member)?;
        let clocks =
            self.clock.zip(earlier.clock).filter(|_| self.gauges.started == earlier.gauges.started);
        let clock = clocks.map(|(new, old)| Bounds {
            least: (new.least - old.most).max(0.0),
            most: (new.most - old.least).max(0.0),
        });
        Ok(Page { member, clock, ..self })
    }

    /// Records which peers another member of the same cluster does not have.
    pub fn compare_with(&mut self, other: &Page) {
        let knows = |one: &Page, other: &Page| {
            other.member.id.as_ref().is_some_and(|id| one.member.peers.contains_key(id))
        };
        if !knows(self, other) || !knows(other, self) {
            return;
        }
        let is_missing = |peer: &&String| {
            !other.member.peers.contains_key(*peer) && other.member.id.as_ref() != Some(*peer)
        };
        self.removed.extend(self.member.peers.keys().filter(is_missing).cloned());
    }

    /// Peers that are not surely removed.
    pub fn possible_peers(&self) -> Vec<&String> {
        // A peer that has a connection gauge but no round trips was removed before the counting
        // began.
        let connections = self.gauges.active.keys().filter(|_| self.member.peers.is_empty());
        let all: SortedSet<&String> =
            self.member.peers.keys().chain(self.gauges.known.keys()).chain(connections).collect();
        all.into_iter().filter(|peer| !self.is_removed(peer)).collect()
    }

    /// The possible peers without those that are disconnected.
    fn connected_peers(&self) -> Vec<&String> {
        self.possible_peers()
            .into_iter()
            .filter(|peer| self.gauges.active.get(*peer) != Some(&false))
            .collect()
    }

    /// The peers whose links matter in a cluster of so many voters. Disconnected ones are left out
    /// if there are enough others.
    ///
    /// If more peers remain than the cluster has, those with clearly fewer round trips are taken to
    /// be the removed ones.
    pub fn current_peers(&self, voters: usize) -> Vec<&String> {
        if !self.gauges.known.is_empty() {
            return self.possible_peers();
        }
        // Learners are peers too.
        let peers = self.members().map_or(voters, |members| members.max(voters)).saturating_sub(1);
        let connected = self.connected_peers();
        if connected.len() + 1 >= voters {
            return self.longest_recorded(connected, peers);
        }
        let down = self.longest_recorded(self.disconnected_peers(), peers - connected.len());
        self.possible_peers()
            .into_iter()
            .filter(|peer| connected.contains(peer) || down.contains(peer))
            .collect()
    }

    /// The possible peers that are down or were removed.
    fn disconnected_peers(&self) -> Vec<&String> {
        self.possible_peers()
            .into_iter()
            .filter(|peer| self.gauges.active.get(*peer) == Some(&false))
            .collect()
    }

    /// The `count` peers with the most round trips, and any others with a similar number.
    fn longest_recorded<'a>(&self, mut peers: Vec<&'a String>, count: usize) -> Vec<&'a String> {
        let mut times: Vec<f64> = peers.iter().map(|peer| self.recorded(peer)).collect();
        times.shared_sort_by(|one, other| other.total_cmp(one));
        if let Some(least) = times.get(count.saturating_sub(1)) {
            peers.retain(|peer| self.recorded(peer) >= SIMILAR * least);
        }
        peers
    }

    /// Whether it is certain that this peer is no member any more.
    fn is_removed(&self, peer: &str) -> bool {
        self.removed.contains(peer)
    }

    /// Whether the page says of its peers if they are members, or connected.
    pub fn has_peer_gauges(&self) -> bool {
        !self.gauges.known.is_empty() || !self.gauges.active.is_empty()
    }

    /// Seconds for which round trips to a peer were recorded, if it was never down.
    fn recorded(&self, peer: &String) -> f64 {
        self.member.peers.get(peer).map_or(0.0, |round_trips| round_trips.total() * RECORDED_EVERY)
    }

    fn recorded_for_all(&self) -> f64 {
        self.member.peers.keys().map(|peer| self.recorded(peer)).sum()
    }

    /// The clock, unless every peer has more round trips than even a peer that is down can have in
    /// that time.
    fn plausible_clock(&self) -> Option<Bounds> {
        let least = self
            .member
            .peers
            .keys()
            .map(|peer| self.recorded(peer))
            .reduce(f64::min)
            .unwrap_or(0.0);
        self.clock.filter(|clock| least <= FASTER_WHILE_DOWN * clock.most)
    }

    /// How many members the cluster has, this one included. `None` if the page does not show it.
    pub fn members(&self) -> Option<usize> {
        let fewest = self.fewest_members()?;
        let (connected, disconnected) = (self.connected_peers(), self.disconnected_peers());
        let surely_present = if connected.is_empty() { &disconnected } else { &connected };
        let longest = surely_present.iter().map(|peer| self.recorded(peer)).fold(0.0, f64::max);
        if !self.gauges.known.is_empty() || longest == 0.0 {
            return Some(fewest);
        }
        // Disconnected peers may be members that are down, if they were there at the same time as
        // the connected ones.
        let clock = self.plausible_clock();
        let covered = clock.map_or(longest, |clock| longest.clamp(clock.least, clock.most));
        let share = |peer: &&String| self.recorded(peer) / covered;
        let one_was_always_there = disconnected
            .iter()
            .map(share)
            .any(|share| (SIMILAR..=FASTER_WHILE_DOWN).contains(&share));
        let shares = connected
            .iter()
            .chain(&disconnected)
            .map(share)
            .filter(|share| *share <= FASTER_WHILE_DOWN);
        let at_a_time: f64 = shares.map(|share| share.min(1.0)).sum();
        let most = 2 * ((at_a_time + TOLERANCE) / 2.0) as usize + 1;
        if most <= fewest || !one_was_always_there {
            return Some(fewest);
        }
        // The same counts arise if the connected peers replaced the others. Only the clock can
        // exclude that.
        let none_joined_later = connected.iter().map(share).all(|share| share >= SIMILAR);
        (clock.is_some() && none_joined_later).then_some(most)
    }

    /// The number of members if as few of them are down as the page allows.
    fn fewest_members(&self) -> Option<usize> {
        let (possible, connected) = (self.possible_peers(), self.connected_peers());
        if possible.is_empty() {
            return None;
        }
        let some_are_disconnected = connected.len() < possible.len();
        if !self.gauges.known.is_empty() || possible.len() <= 2 {
            return Some(possible.len() + 1);
        }
        if some_are_disconnected && connected.len() <= 2 {
            return Some(3);
        }
        if self.member.peers.is_empty() {
            return Some(connected.len() + 1).filter(|members| !members.is_multiple_of(2));
        }
        let times = || connected.iter().map(|peer| self.recorded(peer));
        let longest = times().fold(0.0, f64::max);
        let covered =
            self.plausible_clock().map_or(longest, |clock| longest.clamp(clock.least, clock.most));
        if times().all(|time| time >= SIMILAR * covered) && !some_are_disconnected {
            return Some(connected.len() + 1);
        }
        // How many peers there were at a time, on average, and the even number that this is close
        // to.
        let mean = self.recorded_for_all() / covered;
        let nearest = (2.0 * (mean / 2.0).round()).max(2.0);
        let even = Some(nearest as usize)
            .filter(|even| (mean - nearest).abs() <= TOLERANCE && *even <= possible.len());
        let peers = match (self.has_peer_gauges(), connected.len().is_multiple_of(2)) {
            (false, _) => even?,
            // Either the cluster has grown by two, or the gauges of two removed peers have stayed
            // at 1.
            (true, true) if even.is_some_and(|even| even < connected.len()) => return None,
            (true, true) => connected.len(),
            // Either one gauge has stayed at 1, or one member is down.
            (true, false) if some_are_disconnected && mean < connected.len() as f64 => {
                connected.len() - 1
            }
            (true, false) if some_are_disconnected => connected.len() + 1,
            (true, false) => even.unwrap_or(connected.len()),
        };
        Some(peers + 1)
    }

    /// How much time the page covers in a cluster of so many voters. `None` if it has neither round
    /// trips nor a clock.
    pub fn watched(&self, voters: usize) -> Option<Duration> {
        let seconds = match (self.watched_by_counts(voters), self.plausible_clock()) {
            (Some(counted), Some(clock)) => counted.clamp(clock.least, clock.most),
            (Some(counted), None) => counted,
            (None, clock) => clock.map(|clock| clock.least.midpoint(clock.most))?,
        };
        Some(Duration::from_secs_f64(seconds))
    }

    fn watched_by_counts(&self, voters: usize) -> Option<f64> {
        // Learners are peers too.
        let members = self
            .members()
            .filter(|_| self.has_peer_gauges())
            .map_or(voters, |members| members.max(voters));
        let peers = members.saturating_sub(1).max(1);
        let longest_first = |peers: Vec<&String>| {
            let mut times: Vec<f64> = peers.into_iter().map(|peer| self.recorded(peer)).collect();
            times.shared_sort_by(|one, other| other.total_cmp(one));
            times
        };
        let (current, connected) =
            (longest_first(self.current_peers(voters)), longest_first(self.connected_peers()));
        // The count of a peer that is down is too high. It serves only if the connected peers
        // joined much later.
        let connected_suffice = connected
            .first()
            .zip(current.first())
            .is_some_and(|(connected, any)| *connected >= any / 2.0);
        let left_out =
            if connected_suffice { current.len().saturating_sub(connected.len()) } else { 0 };
        let times = if connected_suffice { connected } else { current };
        let longest = times.first().copied().filter(|longest| *longest > 0.0)?;
        let replaced = self.member.peers.len().saturating_sub(peers);
        Some(match (peers.saturating_sub(replaced), times.get(1)) {
            // Perhaps no peer has been there all the time.
            (0, _) => longest.max(self.recorded_for_all() / peers as f64),
            // Two have, and the greater count may include downtime. A much smaller one is of a peer
            // that joined later.
            (always_there, Some(second))
                if always_there >= 2 + left_out && *second >= longest / 2.0 =>
            {
                *second
            }
            _ => longest,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::super::{ROUND_TRIPS, WRITES, read_pages};
    use super::*;

    const DAY: u32 = 86_400;

    /// The page of `id` with round trips of so many days to each peer. `gauge` has the values of
    /// `active_peers`, in the same order.
    fn text(id: &str, days: &[(&str, u32)], gauge: &str) -> String {
        let mut text = format!("etcd_server_id{{server_id=\"{id}\"}} 1\n");
        for limit in ["0.001", "0.002", "+Inf"] {
            let _ = writeln!(
                text,
                "{WRITES}_bucket{{le=\"{limit}\"}} {}",
                1000 * days.iter().map(|(_, days)| days).sum::<u32>() + 1
            );
            for (peer, days) in days {
                let _ = writeln!(
                    text,
                    "{ROUND_TRIPS}_bucket{{To=\"{peer}\",le=\"{limit}\"}} {}",
                    days * DAY / 15
                );
            }
        }
        for ((peer, _), value) in days.iter().zip(gauge.chars()) {
            let _ = writeln!(
                text,
                "etcd_network_active_peers{{Local=\"{id}\",Remote=\"{peer}\"}} {value}"
            );
        }
        text
    }

    fn named(days: &[u32], gauge: &str) -> String {
        text(
            "self",
            &["a", "b", "c", "d", "e", "f"]
                .into_iter()
                .zip(days.iter().copied())
                .collect::<Vec<_>>(),
            gauge,
        )
    }

    fn clock(days: u32) -> String {
        format!(
            "process_start_time_seconds 1000\ngo_memstats_last_gc_time_seconds {}\n",
            1000 + days * DAY
        )
    }

    fn page(text: &str) -> Page {
        read_pages("m.txt", text).unwrap().remove(0)
    }

    fn days(page: &Page, voters: usize) -> f64 {
        (page.watched(voters).unwrap().as_secs_f64() / f64::from(DAY)).round()
    }

    #[track_caller]
    fn check(text: &str, members: Option<usize>, voters: usize) {
        assert_eq!((page(text).members(), days(&page(text), voters)), (members, 60.0));
    }

    #[test]
    fn replaced_peers_change_neither_the_members_nor_the_time_covered() {
        for (counts, gauge) in [
            (&[60, 1, 59][..], "101"),
            (&[60, 59, 1], "101"),
            (&[1, 59, 2, 58], "0101"),
            (&[59, 1, 59, 1], "0101"),
            (&[50, 10, 40, 20], "0101"),
            (&[60, 20, 20, 20], "1001"),
            (&[10, 20, 30, 15, 15, 30], "001001"),
            // A gauge has stayed at 1.
            (&[60, 25, 35], "111"),
            (&[60, 20, 20, 20], "1101"),
            // The page has no gauges.
            (&[60, 1, 59], ""),
            (&[1, 59, 2, 58], ""),
            (&[60, 20, 20, 20], ""),
        ] {
            check(&named(counts, gauge), Some(3), 3);
            check(&(named(counts, gauge) + &clock(60)), Some(3), 3);
        }
        check(&named(&[60, 60, 10, 50, 20, 40], "110101"), Some(5), 5);
        check(&named(&[60, 60, 10, 50, 20, 40], ""), Some(5), 5);
        check(&(named(&[30, 30, 30, 30], "") + &clock(60)), Some(3), 3);
    }

    #[test]
    fn members_that_are_down_or_new_are_members() {
        check(&named(&[60, 70], "10"), Some(3), 3);
        check(&named(&[60, 60, 60, 70], "1110"), Some(5), 5);
        check(&named(&[60, 60, 10, 10], "1111"), Some(5), 5);
        check(&named(&[60, 60, 60], "111"), Some(4), 3);
        let known =
            |peer| format!("etcd_network_known_peers{{Local=\"self\",Remote=\"{peer}\"}} 1\n");
        check(
            &(named(&[60, 60, 61, 61], "1100") + &["self", "a", "b", "c", "d"].map(known).concat()),
            Some(5),
            5,
        );
    }

    #[test]
    fn several_members_that_are_down_are_not_taken_for_replaced_ones() {
        for (counts, gauge, voters) in [
            (&[60, 60, 60, 60][..], "0011", 5),
            (&[65, 110, 60, 60], "0011", 5),
            (&[60, 60, 60, 60], "0001", 5),
            (&[60, 60, 60, 60], "0000", 5),
            (&[60; 6], "001111", 7),
            (&[60; 6], "000111", 7),
            (&[60; 6], "000011", 7),
        ] {
            check(&named(counts, gauge), None, voters);
            check(&(named(counts, gauge) + &clock(60)), Some(voters), voters);
            assert_eq!(page(&named(counts, gauge)).current_peers(voters).len(), voters - 1);
        }
        // Two are down, and a third was replaced.
        check(&named(&[60, 60, 60, 30, 30], "00101"), None, 5);
        // Both peers were replaced halfway.
        check(&named(&[30, 30, 30, 30], "0101"), None, 3);
        check(&(named(&[30, 30, 30, 30], "0101") + &clock(60)), Some(3), 3);
    }

    #[test]
    fn links_to_peers_that_the_counts_show_as_removed_do_not_count() {
        for (counts, gauge, voters, expected) in [
            (&[60, 1, 59][..], "", 3, "ac"),
            (&[1, 59, 2, 58], "", 3, "bd"),
            (&[60, 60, 10, 50, 20, 40], "", 5, "abdf"),
            // A gauge has stayed at 1.
            (&[60, 1, 59], "111", 3, "ac"),
            // The replacement is down.
            (&[60, 1, 59], "100", 3, "ac"),
            // Gauges are stronger evidence than counts.
            (&[60, 59, 1], "101", 3, "ac"),
            // The counts do not show which peer was removed.
            (&[60, 29, 31], "", 3, "abc"),
            // A learner and new members are not removed.
            (&[60, 60, 60], "", 3, "abc"),
            (&[60, 60, 10], "110", 4, "abc"),
            (&[60, 60, 10, 10], "1111", 5, "abcd"),
        ] {
            let found: String = page(&named(counts, gauge))
                .current_peers(voters)
                .into_iter()
                .map(String::as_str)
                .collect();
            assert_eq!(found, expected, "{counts:?} {gauge}");
        }
    }

    #[test]
    fn a_page_that_fits_several_histories_does_not_say_how_many_members_there_are() {
        check(&named(&[50, 10, 40, 20], ""), None, 3);
        check(&named(&[1, 59, 2, 58], "1111"), None, 3);
    }

    #[test]
    fn a_peer_that_a_newer_member_does_not_have_was_removed() {
        let mut old = page(&text("old", &[("a", 30), ("b", 30), ("c", 30), ("d", 30)], "1111"));
        old.compare_with(&page(&text("c", &[("old", 30), ("d", 30)], "11")));
        assert_eq!((old.members(), days(&old, 3)), (Some(3), 60.0));
        assert_eq!(old.current_peers(3), ["c", "d"]);
    }

    #[test]
    fn a_peer_that_was_removed_before_the_earlier_page_is_left_out() {
        let later =
            page(&named(&[70, 1, 69], "111")).since(&page(&named(&[10, 1, 9], "111"))).unwrap();
        assert_eq!(
            (later.members(), later.member.peers.len(), days(&later, 3)),
            (Some(3), 2, 60.0)
        );
    }

    #[test]
    fn the_clock_of_the_process_covers_for_missing_or_inflated_counts() {
        check(&(named(&[], "") + &clock(60)), None, 3);
        check(&(named(&[90, 80], "11") + &clock(60)), Some(3), 3);
        assert_eq!(page(&named(&[], "")).watched(3), None);
    }
}
