//! Reads what members of etcd export about their disks and links, in the text format of Prometheus.
//!
//! A page of one member, or of several that a collector has labelled (`instance="…"`). Everything
//! else on the page is passed over.

mod error;
mod page;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use hms_machine::Duration;
use hms_metrics::exposition::line::{Sample, SeriesName};

use super::histogram::{Histogram, HistogramError};
use error::{counts, cut_off};
use page::Gauges;

pub use error::MetricsError;
pub use page::Page;

/// Times of writes to the log (`server/storage/wal/metrics.go`).
pub const WRITES: &str = "etcd_disk_wal_fsync_duration_seconds";
/// Round trips to each peer, smoothed as in TCP (`rafthttp/probing_status.go`).
pub const ROUND_TRIPS: &str = "etcd_network_peer_round_trip_time_seconds";
/// Changes of the leader that a member has seen since it started.
const CHANGES: &str = "etcd_server_leader_changes_seen_total";
/// The id by which peers know a member.
const ID: &str = "etcd_server_id";
/// Names without the unit, by which histograms in other units are noticed.
const STEMS: [&str; 2] = ["etcd_disk_wal_fsync_duration", "etcd_network_peer_round_trip_time"];
/// Whether each peer is a member (`membership/metrics.go`).
const KNOWN_PEERS: &str = "etcd_network_known_peers";
/// Whether each peer is connected (`rafthttp/peer_status.go`).
const ACTIVE_PEERS: &str = "etcd_network_active_peers";
/// When the process started.
const STARTED: &str = "process_start_time_seconds";
/// When it last collected garbage.
const COLLECTED: &str = "go_memstats_last_gc_time_seconds";
/// No histogram of etcd has a limit above 8.2 s. Greater ones are milliseconds.
const LIMIT_MAX: f64 = 60.0;

/// What one member has measured.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    /// The file, and the labels that tell it from other members there.
    pub name: String,
    /// Writes to its log.
    pub writes: Histogram,
    /// Round trips to its peers, by their names. Peers that were removed since its start are among
    /// them.
    pub peers: BTreeMap<String, Histogram>,
    /// The name by which its peers know it.
    pub id: Option<String>,
    /// How often it has seen the leader change.
    pub changes: Option<f64>,
}

/// Buckets of a histogram: limit and count.
type Buckets = Vec<(f64, f64)>;

#[derive(Default)]
struct Raw {
    writes: Buckets,
    writes_sum: Option<f64>,
    peers: BTreeMap<String, Buckets>,
    id: Option<String>,
    changes: Option<f64>,
}

/// The members on a page; `file` names it in messages.
pub fn read(file: &str, text: &str) -> Result<Vec<Member>, MetricsError> {
    let with_peers = |Page { member, .. }| {
        if member.peers.is_empty() {
            Err(MetricsError::NoPeers { member: member.name })
        } else {
            Ok(member)
        }
    };
    read_pages(file, text)?.into_iter().map(with_peers).collect()
}

/// [`read`] with what each member says about its peers. A page may lack the round trips.
pub fn read_pages(file: &str, text: &str) -> Result<Vec<Page>, MetricsError> {
    let starts_with_sample =
        text.trim_start().lines().next().is_some_and(|line| Sample::parse(line).is_ok());
    let format = match text.trim_start().chars().next() {
        // A quoted name stands within the braces.
        Some('{') if starts_with_sample => None,
        Some('{' | '[') => Some("JSON"),
        Some('<') => Some("a web page"),
        Some(_) => None,
        None => Some("empty"),
    };
    if let Some(what) = format {
        return Err(MetricsError::Format { file: file.to_owned(), what });
    }
    let mut members: BTreeMap<BTreeMap<String, String>, Raw> = BTreeMap::new();
    // They are kept apart, because programs other than etcd export the same metrics of their
    // processes.
    let mut gauges: BTreeMap<BTreeMap<String, String>, Gauges> = BTreeMap::new();
    let lines = text.lines().count();
    for (index, line) in text.lines().enumerate() {
        let place = Place { file, line: index + 1, is_last: index + 1 == lines };
        let metric = metric_name(line);
        if [CHANGES, ID].contains(&&*metric) || STEMS.iter().any(|stem| metric.starts_with(stem)) {
            take(&mut members, &place, line)?;
        } else if [KNOWN_PEERS, ACTIVE_PEERS, STARTED, COLLECTED].contains(&&*metric) {
            take_gauge(&mut gauges, line);
        }
    }
    if members.is_empty() {
        return Err(MetricsError::NoWrites { member: file.to_owned() });
    }
    // Every line of a page ends with a line feed.
    let last = text.lines().next_back().unwrap_or_default();
    if !text.ends_with('\n')
        && !last.trim().is_empty()
        && !last.starts_with('#')
        && Sample::parse(last).is_err()
    {
        return Err(cut_off(file, lines, last));
    }
    let different: BTreeSet<&String> = members
        .keys()
        .flatten()
        .filter(|(key, value)| members.keys().any(|other| other.get(*key) != Some(value)))
        .map(|(key, _)| key)
        .collect();
    let name = |labels: &BTreeMap<String, String>| {
        let mut name = file.to_owned();
        for (key, value) in labels.iter().filter(|(key, _)| different.contains(key)) {
            let _ = write!(name, " {key}={value}");
        }
        name
    };
    let named: Vec<String> = members.keys().map(name).collect();
    let page = |(name, (labels, raw))| {
        Ok(Page::new(Member::new(name, raw)?, gauges.remove(&labels).unwrap_or_default()))
    };
    named.into_iter().zip(members).map(page).collect()
}

/// The name of the metric on a line. For a damaged line it is the first word, so that damage to our
/// metrics is reported.
fn metric_name(line: &str) -> String {
    let first_word = || {
        let start = line.trim_start().trim_start_matches(['{', '"']);
        start
            .chars()
            .take_while(|letter| letter.is_ascii_alphanumeric() || *letter == '_')
            .collect()
    };
    SeriesName::parse_prefix(line).map_or_else(|_| first_word(), |(series, _)| series.metric)
}

/// Takes a line of a gauge in. The advice works without them, so a line that is no sample is
/// skipped.
fn take_gauge(gauges: &mut BTreeMap<BTreeMap<String, String>, Gauges>, text: &str) {
    let Ok(Sample { series: SeriesName { metric, mut labels }, value, .. }) = Sample::parse(text)
    else {
        return;
    };
    let (local, remote) = (labels.remove("Local"), labels.remove("Remote"));
    let of_member = gauges.entry(labels).or_default();
    match (&*metric, remote.filter(|remote| Some(remote) != local.as_ref())) {
        (KNOWN_PEERS, Some(peer)) => _ = of_member.known.insert(peer, value > 0.0),
        (ACTIVE_PEERS, Some(peer)) => _ = of_member.active.insert(peer, value > 0.0),
        (STARTED, _) if value.is_finite() => of_member.started = Some(value),
        (COLLECTED, _) if value.is_finite() => of_member.collected = Some(value),
        _ => {}
    }
}

struct Place<'a> {
    file: &'a str,
    line: usize,
    is_last: bool,
}

/// Takes a line of one of our metrics in.
fn take(
    members: &mut BTreeMap<BTreeMap<String, String>, Raw>,
    place: &Place<'_>,
    text: &str,
) -> Result<(), MetricsError> {
    let (file, line) = (place.file.to_owned(), place.line);
    let Ok(Sample { series: SeriesName { metric: name, mut labels }, value, .. }) =
        Sample::parse(text)
    else {
        if place.is_last {
            return Err(cut_off(place.file, line, text));
        }
        return Err(MetricsError::Line {
            file,
            line,
            text: text.chars().take(60).collect(),
            hint: "",
        });
    };
    if name == CHANGES {
        members.entry(labels).or_default().changes = Some(value);
        return Ok(());
    }
    if name == ID {
        let id = labels.remove("server_id");
        members.entry(labels).or_default().id = id;
        return Ok(());
    }
    let part = ["_bucket", "_sum", "_count"]
        .into_iter()
        .find(|part| name.ends_with(part))
        .unwrap_or_default();
    let base = &name[..name.len() - part.len()];
    let Some(family) = [WRITES, ROUND_TRIPS].into_iter().find(|family| *family == base) else {
        let expected = if base.starts_with(STEMS[0]) { WRITES } else { ROUND_TRIPS };
        // The unit is right, but the series is no part of the histogram: `_created` of OpenMetrics,
        // or a recording rule.
        if base.starts_with(expected) {
            return Ok(());
        }
        return Err(MetricsError::Unit { file, line, name: base.to_owned(), expected });
    };
    if labels.contains_key("quantile") {
        return Err(MetricsError::Summary { file, line, family });
    }
    let limit = labels.remove("le");
    let peer =
        if family == ROUND_TRIPS { Some(labels.remove("To").unwrap_or_default()) } else { None };
    let raw = members.entry(labels).or_default();
    if family == WRITES && part == "_sum" {
        raw.writes_sum = Some(value);
    }
    let buckets = match peer {
        Some(peer) => raw.peers.entry(peer).or_default(),
        None => &mut raw.writes,
    };
    let Some(limit) = limit.filter(|_| part == "_bucket") else { return Ok(()) };
    let Ok(limit) = limit.parse::<f64>() else {
        return Err(MetricsError::Line { file, line, text: format!("le=\"{limit}\""), hint: "" });
    };
    if buckets.iter().any(|(known, _)| *known == limit) {
        return Err(MetricsError::Twice { file, line, family, limit });
    }
    buckets.push((limit, value));
    Ok(())
}

/// A histogram, or what is wrong with it.
fn histogram(
    member: &str,
    family: &'static str,
    buckets: Buckets,
) -> Result<Histogram, MetricsError> {
    let found = Histogram::new(buckets).map_err(|problem| counts(member, family, problem))?;
    if found.limit() > LIMIT_MAX {
        return Err(MetricsError::Milliseconds {
            member: member.to_owned(),
            family,
            limit: found.limit(),
        });
    }
    Ok(found)
}

/// The round trips to peers, without peers to which none was counted: those were removed before the
/// counting began.
fn without_idle(
    peers: impl Iterator<Item = Result<(String, Histogram), MetricsError>>,
) -> Result<BTreeMap<String, Histogram>, MetricsError> {
    let (idle, others): (Vec<_>, Vec<_>) = peers.partition(|peer| {
        matches!(peer, Err(MetricsError::Counts { problem: HistogramError::Empty, .. }))
    });
    if others.is_empty() { idle } else { others }.into_iter().collect()
}

impl Member {
    fn new(name: String, raw: Raw) -> Result<Member, MetricsError> {
        if raw.writes.is_empty() {
            return Err(MetricsError::NoWrites { member: name });
        }
        let writes = histogram(&name, WRITES, raw.writes)?.with_sum(raw.writes_sum);
        let peers = raw
            .peers
            .into_iter()
            .map(|(peer, buckets)| Ok((peer, histogram(&name, ROUND_TRIPS, buckets)?)));
        let peers = without_idle(peers)?;
        Ok(Member { name, writes, peers, id: raw.id, changes: raw.changes })
    }

    /// For how long the counters have counted, by the numbers of round trips to its peers.
    /// [`Page::watched`] has more evidence.
    pub fn watched(&self) -> Duration {
        let page = Page::new(self.clone(), Gauges::default());
        page.watched(page.members().unwrap_or(self.peers.len() + 1)).unwrap_or(Duration::ZERO)
    }

    /// What it has measured since an earlier page of the same member.
    ///
    /// # Errors
    /// If the earlier page is of another member, if the counters began anew in between, or if they
    /// have counted nothing.
    pub fn since(self, earlier: &Member) -> Result<Member, MetricsError> {
        let Member { name, writes, peers, id, changes } = self;
        if id.as_ref().zip(earlier.id.as_ref()).is_some_and(|(id, before)| id != before) {
            return Err(MetricsError::Another { member: name, earlier: earlier.name.clone() });
        }
        let difference = |family, new: &Histogram, old: Option<&Histogram>| match old {
            Some(old) => match new.since(old) {
                Some(found) => found.map_err(|problem| counts(&name, family, problem)),
                None => Err(MetricsError::Restarted { member: name.clone(), family }),
            },
            // A peer that joined in between.
            None => Ok(new.clone()),
        };
        let writes = difference(WRITES, &writes, Some(&earlier.writes))?;
        let peers = peers.into_iter().map(|(peer, new)| {
            let difference = difference(ROUND_TRIPS, &new, earlier.peers.get(&peer))?;
            Ok((peer, difference))
        });
        let peers = without_idle(peers)?;
        let changes = changes.zip(earlier.changes).map(|(new, old)| (new - old).max(0.0));
        Ok(Member { name, writes, peers, id, changes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A page with these counts of writes up to 1 ms, up to 1 s and in all, and the round trips of
    /// an hour to two peers.
    fn page(counts: [u64; 3], labels: &str) -> String {
        let [few, more, all] = counts;
        let mut text = format!(
            "# TYPE {WRITES} histogram\n{WRITES}_bucket{{{labels}le=\"0.001\"}} {few}\n\
             {WRITES}_bucket{{{labels}le=\"1.024\"}} {more}\n\
             {WRITES}_bucket{{{labels}le=\"+Inf\"}} {all}\n{WRITES}_sum{{{labels}}} 12.5\n\
             {WRITES}_count{{{labels}}} {all}\ngo_threads 12\n"
        );
        for peer in ["a1", "b2"] {
            for (limit, count) in [("0.0001", 0), ("0.0002", 240), ("+Inf", 240)] {
                let _ = writeln!(
                    text,
                    "{ROUND_TRIPS}_bucket{{{labels}To=\"{peer}\",le=\"{limit}\"}} {count}"
                );
            }
        }
        text + &format!("{CHANGES}{{{labels}}} 3\n{ID}{{{labels}server_id=\"c3\"}} 1\n")
    }

    #[track_caller]
    fn refused(text: &str, parts: &[&str]) {
        let told = read("m1.txt", text).unwrap_err().to_string();
        for part in parts {
            assert!(told.contains(part), "no `{part}` in: {told}");
        }
        assert!(told.starts_with("m1.txt"), "{told}");
    }

    #[test]
    fn a_page_gives_disk_peers_and_the_time_that_it_covers() {
        let members = read("m1.txt", &page([90, 99, 100], "")).unwrap();
        let [member] = &members[..] else { panic!("{members:?}") };
        assert_eq!(
            (member.name.as_str(), member.writes.total(), member.changes),
            ("m1.txt", 100.0, Some(3.0))
        );
        assert_eq!(
            (member.peers.len(), member.peers.contains_key("b2"), member.id.as_deref()),
            (2, true, Some("c3"))
        );
        assert_eq!(member.watched(), Duration::from_secs(3600));
    }

    #[test]
    fn members_that_a_collector_has_labelled_are_told_apart() {
        let text = page([90, 99, 100], "instance=\"one:2379\",job=\"etcd\",")
            + &page([8, 9, 9], "instance=\"two:2379\",job=\"etcd\",");
        let members = read("all.txt", &text).unwrap();
        let names: Vec<&str> = members.iter().map(|member| member.name.as_str()).collect();
        assert_eq!(names, ["all.txt instance=one:2379", "all.txt instance=two:2379"]);
    }

    #[test]
    fn every_valid_spelling_of_a_page_gives_the_same_result() {
        let gauges = format!(
            "{ACTIVE_PEERS}{{Local=\"c3\",Remote=\"a1\"}} 0\n{STARTED}{{}} 1000\n{COLLECTED}{{}} \
             4600\n"
        );
        let clean = page([90, 99, 100], "") + &gauges;
        let respelled = |spell: fn(&str, &str) -> String| -> String {
            let samples = clean.lines().filter_map(|line| line.split_once('{'));
            samples.map(|(name, rest)| spell(name, rest) + "\n").collect()
        };
        let quoted = respelled(|name, rest| format!("{{\"{name}\",{rest}"));
        for text in [
            format!("# HELP x y\n{quoted}"),
            format!("{{\"my.metric\",a=\"b\"}} 1\n{clean}"),
            respelled(|name, rest| format!("{{__name__=\"{name}\",{rest}")),
            respelled(|name, rest| format!("  {name} {{{rest}")),
            respelled(|name, rest| format!("{name}{{{rest}")),
            format!(
                "{clean}{WRITES}_created 1.7e9\n{ROUND_TRIPS}_created{{To=\"a1\"}} 1.7e9\n\
                 {CHANGES}_created 1.7e9\n# EOF\n"
            ),
            format!("{clean}{WRITES}:p99{{quantile=\"0.99\"}} 0.01\n{ID}le_seconds 1\n"),
            quoted.clone(),
        ] {
            assert_eq!(
                read_pages("m1.txt", &text).unwrap(),
                read_pages("m1.txt", &clean).unwrap(),
                "{text}"
            );
        }
        refused(
            &quoted.replace("fsync_duration_seconds", "fsync_duration_milliseconds"),
            &["not in seconds"],
        );
        refused(&quoted.replace("le=\"1.024\"", "le=1.024"), &["line 2"]);
    }

    #[test]
    fn pages_without_what_is_needed_are_refused_with_what_to_do() {
        refused("go_threads 12\n", &[WRITES, "curl"]);
        refused("{\"status\": \"success\"}", &["JSON", "curl"]);
        refused("<html>", &["a web page"]);
        refused("", &["empty"]);
        let alone: String = page([90, 99, 100], "")
            .lines()
            .filter(|line| !line.contains("peer"))
            .map(|line| format!("{line}\n"))
            .collect();
        refused(&alone, &["no peers", "a cluster of one holds no elections"]);
    }

    #[test]
    fn summaries_and_other_units_are_refused() {
        refused(
            &format!("{WRITES}{{quantile=\"0.99\"}} 0.01\n"),
            &["line 1", "summary", "_bucket"],
        );
        let other = page([90, 99, 100], "")
            .replace("fsync_duration_seconds", "fsync_duration_milliseconds");
        refused(&other, &["line 2", "etcd_disk_wal_fsync_duration_milliseconds", "not in seconds"]);
        refused(
            &page([90, 99, 100], "").replace("1.024", "1024"),
            &["reach up to 1024", "milliseconds"],
        );
    }

    #[test]
    fn a_file_that_is_cut_off_anywhere_is_refused() {
        let whole = page([90, 99, 100], "");
        let first = whole.find("_bucket").unwrap();
        let end = whole.rfind("To=\"b2\",le=\"+Inf\"}").unwrap() + "To=\"b2\",le=\"+Inf\"}".len();
        for place in first..end {
            // At the end of a peer's lines nothing shows that another peer is missing.
            let is_between = whole[..place].trim_end().ends_with("le=\"+Inf\"} 240");
            assert!(
                is_between || read("m1.txt", &whole[..place]).is_err(),
                "{}",
                &whole[place - 40..place]
            );
        }
        refused(&whole[..whole.find("_sum").unwrap() - 60], &["cut off"]);
    }

    #[test]
    fn counters_that_were_reset_are_noticed_within_a_page_and_between_two() {
        refused(&page([90, 20, 100], ""), &["fall from le=\"0.001\" to le=\"1.024\"", "reset"]);
        refused(
            &(page([90, 99, 100], "") + &page([1, 2, 3], "")),
            &["a second time", "file of its own"],
        );
        let member = |counts| read("m1.txt", &page(counts, "")).unwrap().remove(0);
        let told = member([9, 10, 10]).since(&member([90, 99, 100])).unwrap_err().to_string();
        assert!(told.contains("started again"), "{told}");
        let told = member([90, 99, 100]).since(&member([90, 99, 100])).unwrap_err().to_string();
        assert!(told.contains("counted nothing yet"), "{told}");
    }

    #[test]
    fn an_earlier_page_of_another_member_is_refused() {
        let other = page([9, 10, 10], "").replace("server_id=\"c3\"", "server_id=\"d4\"");
        let earlier = read("m2.txt", &other).unwrap().remove(0);
        let told = read("m1.txt", &page([90, 99, 100], ""))
            .unwrap()
            .remove(0)
            .since(&earlier)
            .unwrap_err()
            .to_string();
        assert!(told.contains("m1.txt and m2.txt are pages of different members"), "{told}");
    }
}
