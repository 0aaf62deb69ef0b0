//! Hosts that agree, join and leave, on the simulated network and disks.

use hms_machine::{ConsensusEvent, Record};
use hms_stack::Configuration;
use hms_stack::health::HealthMode;
use hms_trial::{Outcome, TraceKind};

use crate::trial::scenarios::run;

const REPLACE: &str =
    include_str!("../../../../experiments/scenarios/coordination/replace-hosts.toml");

fn stack(coordinated: bool) -> Configuration {
    let mut stack = Configuration::default();
    stack.coordination.enabled = coordinated;
    stack
}

/// The services of [`REPLACE`] on its six hosts, without its changes and faults.
fn scenario_text(rest: &str) -> String {
    let at = |table| REPLACE.find(table).expect("the scenario has this table");
    format!(
        "{}{}{rest}",
        &REPLACE[..at("[[cluster.join]]")],
        &REPLACE[at("[[service]]")..at("[[fault]]")]
    )
}

/// The sets of voters, one after the other.
fn voters(outcome: &Outcome) -> Vec<Vec<u32>> {
    let of = |event: &ConsensusEvent| match event {
        ConsensusEvent::Leads { voters, .. } => Some(voters.iter().map(|node| node.0).collect()),
        _ => None,
    };
    let mut sets: Vec<_> =
        outcome.recorder.consensus.iter().filter_map(|row| of(&row.event)).collect();
    sets.dedup();
    sets
}

/// Share of the requests from this second on that succeeded.
fn success_rate(outcome: &Outcome, from: f64) -> f64 {
    let rows = || outcome.recorder.series.iter().filter(|row| row.at.as_secs_f64() > from);
    rows().map(|row| row.requests.succeeded).sum::<u64>() as f64
        / rows().map(|row| row.requests.started).sum::<u64>() as f64
}

#[test]
fn all_hosts_are_replaced_without_loss_of_state_or_service_unless_nothing_is_moved() {
    for (coordinated, mode) in [true, false]
        .into_iter()
        .flat_map(|on| [(on, HealthMode::Heartbeat), (on, HealthMode::Swim)])
    {
        let mut stack = stack(coordinated);
        stack.health.mode = mode;
        let (outcome, case) = (run(REPLACE, stack, 1), format!("{coordinated}, {mode:?}"));
        let state = &outcome.findings.state;
        assert!(state.acknowledged > 200 && state.lost == 0, "{case}: {state:?}");
        assert!(success_rate(&outcome, 5.0) > 0.99, "{case}: {}", success_rate(&outcome, 5.0));
        assert_eq!(
            voters(&outcome),
            if coordinated { vec![vec![0, 2, 4], vec![1, 3, 5]] } else { vec![] }
        );
        assert_eq!(
            (&outcome.findings.quorum_lost, outcome.findings.detectors.failures),
            (&None, 1),
            "{case}"
        );
        // Of two hosts that boot at once, one may still hear by gossip that the other is down.
        let from = if mode == HealthMode::Swim { 13.0 } else { 0.0 };
        let mut calm = outcome
            .recorder
            .trace
            .iter()
            .filter(|row| (from..60.0).contains(&row.at.as_secs_f64()));
        assert_eq!(
            calm.find(|row| matches!(
                row.kind,
                TraceKind::Stack { record: Record::Suspected(_), .. }
            )),
            None,
            "{case}"
        );
    }
    let mut fixed = stack(true);
    fixed.placement.enabled = false;
    assert!(success_rate(&run(REPLACE, fixed, 1), 55.0) < 0.01);
}

#[test]
fn a_dead_voter_that_is_removed_is_replaced_so_that_another_may_fail() {
    let crashes = [(0, 10), (2, 50)]
        .map(|(node, at)| {
            format!("[[fault]]\nkind = \"crash\"\nat = \"{at}s\"\ntarget.node = {node}\n")
        })
        .concat();
    assert!(run(&scenario_text(&crashes), stack(true), 1).findings.quorum_lost.is_some());
    let outcome = run(
        &scenario_text(&format!(
            "{crashes}[[cluster.leave]]\nnodes = [0]\nat = \"20s\"\ndrain = \"0s\"\n"
        )),
        stack(true),
        1,
    );
    assert_eq!(
        (voters(&outcome), &outcome.findings.quorum_lost),
        (vec![vec![0, 2, 4], vec![1, 2, 4]], &None)
    );
    assert!(success_rate(&outcome, 60.0) > 0.99);
}

#[test]
fn a_host_that_has_left_joins_again_and_a_cluster_of_one_grows() {
    let again = "[[cluster.leave]]\nnodes = [0]\nat = \"10s\"\n[[cluster.join]]\nnodes = [0]\nat \
        = \"50s\"\n";
    assert_eq!(
        voters(&run(&scenario_text(again), stack(true), 1)),
        [[0, 2, 4], [1, 2, 4], [0, 2, 4]]
    );
    let grows = "[[cluster.join]]\nnodes = [1, 2, 3, 4, 5]\nat = \"10s\"\n[[fault]]\nkind = \
        \"crash\"\nat = \"40s\"\ntarget.node = 0\n";
    let outcome = run(&scenario_text(grows), stack(true), 1);
    assert_eq!(voters(&outcome), [vec![0], vec![0, 2, 4]]);
    assert!(
        success_rate(&outcome, 75.0) > 0.99 && outcome.findings.state.lost == 0,
        "{:?}",
        outcome.findings.state
    );
}

#[test]
fn a_voter_whose_records_fail_their_checksum_does_not_vote_until_the_others_admit_it() {
    // No services keep files here, so the bits flip in the records of the voter.
    let lost = |flips: &str, other_fails: u32| {
        let scenario = format!(
            "version = 1\nrun.duration = \"40s\"\ncluster.nodes = 3\ncluster.host.boot = \"1s\"\n\
             [[service]]\nname = \"api\"\n[[fault]]\nkind = \"crash\"\nat = \"15s\"\nfor = \
             \"1s\"\ntarget.node = 0\n[[fault]]\nkind = \"crash\"\nat = \"{other_fails}s\"\n\
             target.node = 1\n{flips}"
        );
        run(&scenario, stack(true), 1).findings.quorum_lost.is_some()
    };
    let flips = "[[fault]]\nkind = \"bit_flips\"\nat = \"10s\"\nbits = 1\ntarget.node = 0\n";
    assert_eq!([lost("", 15), lost(flips, 15), lost(flips, 30)], [false, true, false]);
}

#[test]
fn a_power_cut_in_the_middle_of_writes_costs_no_voter_its_vote() {
    // The disks are so slow that the first election is being written at these times.
    for millis in (700..1600).step_by(100) {
        let scenario = format!(
            "version = 1\nrun.duration = \"20s\"\ncluster.nodes = 3\ncluster.host = {{ boot = \
             \"1s\", disk.fsync = \"150ms\" }}\n[[service]]\nname = \"api\"\n[[fault]]\nkind = \
             \"crash\"\nat = \"{millis}ms\"\nfor = \"1s\"\ntarget.zone = 0\n"
        );
        let findings = run(&scenario, stack(true), 1).findings;
        assert!(
            findings.quorum_lost.is_none() && findings.leadership.none < 10.0,
            "{millis} ms: {:?}",
            findings.leadership
        );
    }
}

#[test]
fn agreement_and_state_are_safe_when_hosts_are_replaced_under_faults() {
    let calm = &REPLACE[..REPLACE.find("[[fault]]").unwrap()];
    let scenario = format!(
        "{calm}[swarm]\nkinds = [\"pause\", \"partition\", \"agent_crash\"]\nactive = 1.0\ngap = \
         \"5s\"\nuntil = \"35s\"\n"
    );
    for seed in 1..=10 {
        let outcome = run(&scenario, stack(true), seed);
        let found = outcome.findings.consensus.as_ref().unwrap();
        assert!(
            found.decisions > 10 && found.split_brains + found.violations == 0,
            "seed {seed}: {found:?}"
        );
        assert!(
            outcome.findings.state.lost == 0 && success_rate(&outcome, 70.0) > 0.99,
            "seed {seed}: {:?}",
            outcome.findings.state
        );
    }
}

#[test]
fn a_host_that_has_not_joined_adds_nothing_to_the_availability_of_nodes() {
    let scenario = r#"
version = 1
run.duration = "20s"
cluster = { nodes = 3, host.boot = "1ms", join = [{ nodes = [2], at = "10s" }] }
service = [{ name = "api" }]
fault = [{ kind = "crash", at = "10s", target.node = 1 }]
"#;
    let up = run(scenario, stack(false), 1).objective("node_availability").unwrap();
    assert!((up - 40.0 / 50.0).abs() < 0.001, "{up}");
}

/// A run with `replace_voters`, in which hosts crash: which one, at which second, for how many.
fn run_replacing(cluster: &str, crashes: &[(u32, u32, u32)], replaces: bool) -> Outcome {
    let faults = Vec::from_iter(crashes.iter().map(|(node, at, lasts)| {
        format!("{{ kind = 'crash', at = '{at}s', for = '{lasts}s', target.node = {node} }}")
    }));
    let scenario = format!(
        "version = 1
        run.duration = '90s'
        cluster = {{ host.boot = '1s', {cluster} }}
        service = [{{ name = 'api', replicas = 2 }}]
        load = [{{ service = 'api', arrivals = 10 }}]
        fault = [{}]",
        faults.join(", ")
    );
    let mut stack = stack(true);
    stack.coordination.replace_voters = replaces;
    run(&scenario, stack, 1)
}

#[test]
fn a_failed_voter_is_replaced_within_its_zone_so_that_another_may_fail() {
    let [fixed, replaced] = [false, true].map(|replaces| {
        run_replacing("nodes = 6, zones = 3", &[(0, 10, 80), (2, 20, 70)], replaces)
    });
    assert!(fixed.findings.quorum_lost.is_some() && replaced.findings.quorum_lost.is_none());
    assert_eq!(voters(&replaced), [[0, 2, 4], [1, 2, 4], [1, 3, 4]]);
    let zone_down = run_replacing("nodes = 6, zones = 3", &[(1, 5, 40), (0, 10, 20)], true);
    assert_eq!(voters(&zone_down), [[0, 2, 4]]);
}

#[test]
fn a_voter_that_leaves_neither_undoes_replacements_nor_shrinks_the_group() {
    let leave = "zones = 1, leave = [{ nodes = [2], at = '40s', drain = '5s' }]";
    let outcome = run_replacing(&format!("nodes = 6, {leave}"), &[(0, 10, 20), (1, 20, 10)], true);
    assert_eq!(voters(&outcome), [[0, 1, 2], [1, 2, 3], [2, 3, 4], [0, 3, 4]]);
    let outcome = run_replacing(&format!("nodes = 4, {leave}"), &[(0, 10, 50)], true);
    assert_eq!(voters(&outcome), [[0, 1, 2], [1, 2, 3], [0, 1, 3]]);
}

#[test]
fn a_failed_voter_is_replaced_within_its_rack() {
    let outcome = run_replacing("nodes = 6, racks = 3", &[(4, 10, 80)], true);
    assert_eq!(voters(&outcome), [[0, 2, 4], [0, 2, 5]]);
}

#[test]
fn voters_share_a_rack_only_while_no_other_has_a_spare() {
    let outcome = run_replacing("nodes = 4, racks = 3", &[(2, 10, 30)], true);
    assert_eq!(voters(&outcome), [[0, 2, 3], [0, 1, 3], [0, 2, 3]]);
}
