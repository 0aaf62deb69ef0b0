//! Runs and scorecards with consensus.

use super::Bench;

const THREE: &str = "version = 1\nrun.duration = \"30s\"\ncluster.nodes = 3\n[[service]]\nname = \
    \"api\"\nreplicas = 3\n[[load]]\nservice = \"api\"\narrivals = 20\n";

#[test]
fn a_cluster_of_one_an_even_number_of_voters_and_a_lost_majority_are_reported() {
    let bench = Bench::new();
    bench.write("three.toml", THREE);
    let with = |change| bench.hms(&["run", "three.toml", "--stack", "etcd", "--set", change]);
    assert!(
        with("cluster.nodes=1")
            .stderr
            .contains("a cluster of 1 has one voter, and no leader if that fails")
    );
    assert!(with("stack.coordination.voters=5").stderr.contains("or set coordination.voters to 3"));
    let full = bench.hms(&["run", "three.toml", "--stack", "full"]);
    assert!(!full.ok().is_empty() && !full.stderr.contains("voters"), "{}", full.stderr);
    with("stack.coordination.voters=4").fails(2, &["4 voters survive no more failures than 3"]);
    bench.write(
        "gone.toml",
        &format!("{THREE}[[fault]]\nkind = \"crash\"\nat = \"10s\"\ntarget.nodes = [0, 1]\n"),
    );
    let text = bench.hms(&["run", "gone.toml", "--stack", "etcd"]).ok().to_owned();
    assert!(
        text.contains("warning: quorum was lost") && text.contains("no majority without n0, n1"),
        "{text}"
    );
    let text = bench.hms(&["run", "gone.toml", "--stack", "etcd", "--details"]).ok().to_owned();
    assert!(
        text.contains("no majority without n0, n1") && !text.contains("time to mitigate"),
        "{text}"
    );
}

#[test]
fn the_scorecard_judges_consensus_only_where_there_are_voters_and_slow_elections_miss_their_target()
{
    let bench = Bench::new();
    bench.write(
        "slow.toml",
        "[coordination]\nenabled = true\nelection_min = \"4s\"\nelection_max = \"5s\"\n",
    );
    let crash = |node| {
        format!(
            "[[fault]]\nkind = \"crash\"\nat = \"{}s\"\nfor = \"8s\"\ntarget.node = {node}\n",
            10 + 15 * node
        )
    };
    bench.write(
        "turns.toml",
        &(THREE.replace("\"30s\"", "\"1min\"\ncluster.host.boot = \"1s\"")
            + &[0, 1, 2].map(crash).concat()),
    );
    let passes = |stack| {
        let text = bench
            .hms(&["scorecard", "turns.toml", "--seeds", "2", "--stack", stack, "--json"])
            .stdout;
        let report: serde_json::Value = serde_json::from_str(&text).unwrap();
        let rows = report["rows"].as_array().unwrap();
        ["DC-S1", "DC-S3", "DC-S4"]
            .map(|id| rows.iter().find(|row| row["id"] == id).unwrap()["pass"].as_bool())
    };
    assert_eq!(passes("coordinated"), [Some(true); 3]);
    assert_eq!(passes("slow.toml"), [Some(false), Some(true), Some(true)]);
    assert_eq!(passes("default"), [None; 3]);
}
