//! `hms advise`.

use std::fmt::Write as _;
use std::io::Write;

use serde_json::Value;

use super::{Bench, repository};

const SAMPLE: &str = "experiments/metrics/etcd-3-members.txt";

fn sample() -> String {
    std::fs::read_to_string(repository().join(SAMPLE)).unwrap()
}

/// The answer for these arguments, by few simulated crashes.
fn advice(bench: &Bench, arguments: &[&str]) -> Value {
    bench.hms(&[&["advise", "election", "--runs", "30", "--json"], arguments].concat()).json()
}

fn numbers(rows: &Value, key: &str) -> Vec<f64> {
    rows.as_array().unwrap().iter().map(|row| row.pointer(key).unwrap().as_f64().unwrap()).collect()
}

/// The buckets of a histogram whose limits double from `first` on, with so many values of each
/// length in seconds.
fn histogram(name: &str, labels: &str, first: f64, values: &[(f64, u32)]) -> String {
    let mut text = String::new();
    for limit in (0..14).map(|power| first * f64::from(1 << power)).chain([f64::INFINITY]) {
        let count: u32 =
            values.iter().filter(|(length, _)| *length <= limit).map(|(_, count)| count).sum();
        let limit = if limit.is_finite() { limit.to_string() } else { "+Inf".to_owned() };
        let _ = writeln!(text, "{name}_bucket{{{labels}le=\"{limit}\"}} {count}");
    }
    text
}

fn writes(values: &[(f64, u32)]) -> String {
    histogram("etcd_disk_wal_fsync_duration_seconds", "", 0.001, values)
}

/// Round trips of this length to a peer, recorded for so many minutes, and whether it is connected.
fn peer(name: &str, seconds: f64, minutes: u32, active: u8) -> String {
    histogram(
        "etcd_network_peer_round_trip_time_seconds",
        &format!("To=\"{name}\","),
        0.0001,
        &[(seconds, 4 * minutes)],
    ) + &format!("etcd_network_active_peers{{Local=\"self\",Remote=\"{name}\"}} {active}\n")
}

fn two_peers(seconds: f64, minutes: u32) -> String {
    peer("a", seconds, minutes, 1) + &peer("b", seconds, minutes, 1)
}

/// Minutes.
const DAY: u32 = 1440;
/// Writes of a disk that stalls now and then.
const WRITES: [(f64, u32); 5] = [(0.002, 5_000_000), (0.05, 300), (0.1, 60), (0.2, 15), (0.4, 4)];

#[test]
fn replaced_members_do_not_change_the_advice() {
    let bench = Bench::new();
    bench.write("plain.txt", &(writes(&WRITES) + &two_peers(0.0005, 40 * DAY)));
    let plain = advice(&bench, &["plain.txt"]);
    assert_eq!(
        (&plain["finding"], &plain["watched_s"]),
        (&Value::from("recommended"), &Value::from(40.0 * 86_400.0))
    );
    // The removed members were far away.
    let replaced = |name: &str, day: u32| {
        peer(&format!("old-{name}"), 0.09, day * DAY, 0) + &peer(name, 0.0005, (40 - day) * DAY, 1)
    };
    for peers in
        [peer("a", 0.0005, 40 * DAY, 1) + &replaced("b", 1), replaced("a", 30) + &replaced("b", 12)]
    {
        bench.write("m.txt", &(writes(&WRITES) + &peers));
        for arguments in [&["m.txt"][..], &["m.txt", "--voters", "3"]] {
            let report = advice(&bench, arguments);
            for key in ["voters", "watched_s", "recommended"] {
                assert_eq!(report[key], plain[key], "{key} with {arguments:?}");
            }
        }
        assert!(
            advice(&bench, &["m.txt"])["assumptions"][0]
                .as_str()
                .unwrap()
                .contains("removed member")
        );
    }
    bench.write(
        "m.txt",
        &(writes(&WRITES)
            + &two_peers(0.0005, 39 * DAY)
            + &peer("c", 0.0005, DAY, 1)
            + &peer("d", 0.0005, DAY, 1)),
    );
    bench.hms(&["advise", "election", "m.txt"]).fails(2, &["m.txt", "removed peers", "--voters 3"]);
}

#[test]
fn a_healthy_cluster_that_was_watched_briefly_has_too_little_data() {
    let bench = Bench::new();
    for (values, minutes) in [(&[(0.002, 1200), (0.2, 2)][..], 4), (&[(0.002, 90_000)], 300)] {
        bench.write("m.txt", &(writes(values) + &two_peers(0.001, minutes)));
        let ended = bench.hms(&["advise", "election", "m.txt", "--runs", "30"]);
        // A count of 0 allows for 3.69 events, so one member has to be watched for 3.69 months.
        assert!(
            ended.ok().contains("too little data") && ended.stdout.contains("for 111 days"),
            "{}",
            ended.stdout
        );
        assert!(ended.stdout.contains("false elections in that time"), "{}", ended.stdout);
        assert!(
            !ended.stdout.contains("disks") && !ended.stdout.contains("Recommended"),
            "{}",
            ended.stdout
        );
        assert_eq!(advice(&bench, &["m.txt"])["recommended"], Value::Null);
    }
}

#[test]
fn faster_disks_are_advised_if_writes_outlast_the_histogram() {
    let bench = Bench::new();
    bench.write(
        "m.txt",
        &(writes(&[(0.002, 5_000_000), (3.0, 900), (6.0, 800), (60.0, 5000)])
            + &two_peers(0.001, 40 * DAY)),
    );
    assert!(
        bench.hms(&["advise", "election", "m.txt", "--runs", "30"]).ok().contains("Faster disks")
    );
}

#[test]
fn the_recommendation_is_at_least_ten_round_trips_of_the_slowest_link() {
    let bench = Bench::new();
    let disk = writes(&[(0.002, 5_000_000)]);
    for seconds in [0.012, 0.026, 0.051, 0.3] {
        bench.write(
            "m.txt",
            &format!(
                "{disk}{}{}",
                peer("near", 0.001, 200 * DAY, 1),
                peer("far", seconds, 200 * DAY, 1)
            ),
        );
        let best = &advice(&bench, &["m.txt"])["recommended"];
        for key in ["election_ms", "election_low_ms", "election_high_ms", "election_in_pairs_ms"] {
            let round_trips = best[key].as_f64().unwrap() / 1000.0 / seconds;
            assert!((10.0..25.0).contains(&round_trips), "{seconds}: {best}");
        }
    }
}

#[test]
fn a_page_with_only_the_writes_works_with_a_round_trip_and_a_time_from_flags() {
    let bench = Bench::new();
    bench.write("m.txt", &writes(&WRITES));
    bench.hms(&["advise", "election", "m.txt"]).fails(2, &["m.txt", "--round-trip"]);
    bench
        .hms(&["advise", "election", "m.txt", "--round-trip", "1ms"])
        .fails(2, &["m.txt", "--covers"]);
    let recommended = |round_trip| {
        advice(&bench, &["m.txt", "--round-trip", round_trip, "--covers", "40d"])["recommended"]
            .clone()
    };
    bench.write("whole.txt", &(writes(&WRITES) + &two_peers(0.0005, 40 * DAY)));
    assert_eq!(recommended("0.5ms"), advice(&bench, &["whole.txt"])["recommended"]);
    assert_eq!(recommended("80ms")["election_ms"], Value::from(800.0));
}

#[test]
fn longer_timeouts_trade_false_elections_for_longer_outages_and_one_is_recommended() {
    let report = Bench::new().hms(&["advise", "election", "etcd-3-members", "--json"]).json();
    assert_eq!((&report["voters"], &report["members"]), (&Value::from(3), &Value::from(3)));
    assert_eq!(report["leader_changes_seen"], Value::from(5.0));
    let curve = &report["curve"];
    assert!(
        numbers(curve, "/false_elections/value").is_sorted_by(|one, next| one >= next),
        "{curve}"
    );
    assert!(numbers(curve, "/outage_s").is_sorted_by(|one, next| one <= next), "{curve}");
    let best = &report["recommended"];
    let election = best["election_ms"].as_f64().unwrap();
    let row = curve
        .as_array()
        .unwrap()
        .iter()
        .find(|row| row["election_ms"] == best["election_ms"])
        .unwrap();
    assert!(row["false_elections"]["value"].as_f64().unwrap() <= 1.0, "{row}");
    assert!(best["election_low_ms"].as_f64().unwrap() <= election, "{best}");
    let heartbeat = best["heartbeat_ms"].as_f64().unwrap();
    assert_eq!(
        best["etcd"],
        Value::from(format!("--heartbeat-interval={heartbeat} --election-timeout={election}"))
    );
}

#[test]
fn the_text_has_the_flags_of_etcd_only_and_a_next_command() {
    let ended = Bench::new().hms(&["advise", "election", "etcd-3-members", "--runs", "30"]);
    for part in ["Recommended: heartbeat", "--election-timeout=", "false elections a month"] {
        assert!(ended.ok().contains(part), "no `{part}` in:\n{}", ended.stdout);
    }
    assert!(
        !ended.stdout.contains("raft_multiplier") && !ended.stdout.contains("election_timeout_min"),
        "{}",
        ended.stdout
    );
    assert!(
        ended.stderr.contains("hms advise election etcd-3-members --plot elections.svg"),
        "{}",
        ended.stderr
    );
}

#[test]
fn your_settings_and_the_defaults_of_others_are_compared() {
    let report = advice(
        &Bench::new(),
        &["etcd-3-members", "--heartbeat", "50ms", "--election", "400ms", "--compare", "all"],
    );
    let compared = report["compared"].as_array().unwrap();
    let names: Vec<&str> = compared.iter().map(|row| row["name"].as_str().unwrap()).collect();
    assert_eq!(
        names,
        ["yours", "etcd", "raft-rs", "openraft", "hashicorp", "raft-thesis", "dynatune", "consul"]
    );
    let false_elections =
        |place: usize| compared[place]["false_elections"]["value"].as_f64().unwrap();
    assert!(false_elections(0) > false_elections(1), "400 ms against 1 s: {compared:?}");
    assert!(
        false_elections(4) < false_elections(1) / 10.0,
        "the heartbeats of hashicorp do not wait for the disk: {compared:?}"
    );
}

#[test]
fn packed_files_and_utf_16_give_the_same_advice() {
    let bench = Bench::new();
    let text = sample();
    bench.write("plain.txt", &text);
    let mut packer = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packer.write_all(text.as_bytes()).unwrap();
    std::fs::write(bench.path("packed.txt.gz"), packer.finish().unwrap()).unwrap();
    let wide: Vec<u8> =
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(bench.path("wide.txt"), wide).unwrap();
    let plain = advice(&bench, &["plain.txt"]);
    assert_eq!(plain, advice(&bench, &["packed.txt.gz"]));
    assert_eq!(plain, advice(&bench, &["wide.txt"]));
}

#[test]
fn pre_vote_or_a_lease_without_check_quorum_is_rejected_with_the_reason_and_the_fix() {
    let bench = Bench::new();
    let refused = |flags: &[&str], parts: &[&str]| {
        bench.hms(&[&["advise", "election", "etcd-3-members"], flags].concat()).fails(2, parts);
    };
    refused(
        &["--check-quorum", "false"],
        &["pre_vote without check_quorum", "partial cut", "add `--pre-vote false`"],
    );
    let lease = ["--check-quorum", "false", "--pre-vote", "false", "--lease", "500ms"];
    refused(&lease, &["a lease without check_quorum", "Leave `--check-quorum false` out"]);
    refused(&["--heartbeat", "1s", "--election", "1s"], &["your settings", "too rare"]);
    advice(&bench, &["etcd-3-members", "--check-quorum", "false", "--pre-vote", "false"]);
}

#[test]
fn files_that_cannot_be_used_are_rejected_with_place_cause_and_fix() {
    let bench = Bench::new();
    let whole = sample();
    let refused = |text: &str, parts: &[&str]| {
        bench.write("m.txt", text);
        bench.hms(&["advise", "election", "m.txt"]).fails(2, &[&["m.txt"], parts].concat());
    };
    refused(&whole[..9000], &["cut off"]);
    refused(
        &whole.replace("fsync_duration_seconds", "fsync_duration_ms"),
        &["line 5", "not in seconds"],
    );
    refused("up 1\n", &["etcd_disk_wal_fsync_duration_seconds", "curl"]);
    let alone: String = whole
        .lines()
        .filter(|line| !line.contains("round_trip"))
        .map(|line| format!("{line}\n"))
        .collect();
    refused(&alone, &["a cluster of one holds no elections"]);
    bench
        .hms(&["advise", "election", "etcd-3-members", "--voters", "4"])
        .fails(2, &["4 voters", "Add or remove one"]);
    bench.hms(&["advise", "election", "none.txt"]).fails(2, &["cannot read none.txt"]);
    bench
        .hms(&["advise", "election", "etcd-3-membres"])
        .fails(2, &["neither a file nor a built-in scenario"]);
}

#[test]
fn flags_for_metrics_are_rejected_with_a_scenario() {
    let bench = Bench::new();
    bench
        .hms(&["advise", "election", "lan-3-zones", "--covers", "30d"])
        .fails(2, &["lan-3-zones", "--covers are for metrics"]);
    bench
        .hms(&["advise", "election", "lan-3-zones", "--before", "m.txt"])
        .fails(2, &["lan-3-zones", "--before and"]);
}

#[test]
fn a_scenario_is_judged_by_its_hosts_and_faults() {
    let report = advice(&Bench::new(), &["lan-3-zones", "--voters", "3"]);
    assert_eq!(
        (&report["voters"], &report["leader_changes_seen"]),
        (&Value::from(3), &Value::Null)
    );
    let counts = numbers(&report["curve"], "/false_elections/value");
    assert!(
        counts[0] > 1000.0,
        "every host pauses every two minutes, often for longer than 100 ms: {counts:?}"
    );
}

#[test]
fn the_curve_is_drawn_into_the_file_that_is_named() {
    let bench = Bench::new();
    bench
        .hms(&["advise", "election", "etcd-3-members", "--runs", "30", "--plot", "elections.svg"])
        .ok();
    let picture = std::fs::read_to_string(bench.path("elections.svg")).unwrap();
    assert!(picture.contains("without a leader after a crash") && picture.contains("recommended"));
    bench
        .hms(&["advise", "election", "etcd-3-members", "--plot", "x.jpg"])
        .fails(2, &["x.jpg", ".svg, .png or .pdf"]);
}
