//! Clusters of one, two and three hosts.

use hms_stack::Configuration;

use super::run;

/// Share of the clients' requests that succeeded, on so many hosts with one agent that keeps a
/// journal.
fn success_rate(nodes: u32, fault: &str, configuration: Configuration) -> f64 {
    let scenario = format!(
        "version = 1\nname = \"small\"\nrun.duration = \"1min\"\ncluster.nodes = {nodes}\n\
         cluster.host.boot = \"1s\"\n[[service]]\nname = \"db\"\njournal = {{ writes = 0.3 }}\n\
         [[load]]\nservice = \"db\"\narrivals = {{ kind = \"regular\", rate = \"20/s\" }}\n\
         {fault}"
    );
    let series = run(&scenario, configuration, 1).recorder.series;
    let sum = |count: fn(&hms_trial::Requests) -> u64| {
        series.iter().map(|row| count(&row.requests)).sum::<u64>() as f64
    };
    sum(|requests| requests.succeeded) / sum(|requests| requests.started)
}

#[test]
fn an_agent_with_a_journal_works_in_clusters_of_one_two_and_three() {
    for nodes in 1..=3 {
        let share = success_rate(nodes, "", Configuration::default());
        assert!(share > 0.95, "{nodes} hosts: {share}");
    }
}

#[test]
fn the_only_host_of_a_cluster_goes_on_from_its_own_disk_after_a_crash() {
    let crash = "[[fault]]\nkind = \"crash\"\nat = \"20s\"\nfor = \"2s\"\n";
    let share = success_rate(1, crash, Configuration::default());
    assert!((0.8..0.95).contains(&share), "{share}");
}
