//! Acknowledged entries survive faults that destroy no disk.

use hms_trial::parse_stack;

use crate::trial::scenarios::run;

/// Asserts that a replica has rebuilt its state under these faults, and lost nothing.
fn assert_durable(nodes: u32, service: &str, faults: &str) {
    let scenario = format!(
        "version = 1
        run = {{ duration = '70s', warmup = '7s' }}
        cluster = {{ nodes = {nodes}, zones = 3, host.boot = '1s' }}
        service = [{{ name = 'db', workers = 8, work = '3ms', journal.writes = 0.5, {service} }}]
        load = [{{ service = 'db', arrivals = 30, timeout = '300ms', retries = 1 }}]
        fault = [{faults}]"
    );
    for settings in ["", "coordination.enabled = true"] {
        let stack = parse_stack(&format!("version = 1\n{settings}")).expect("valid settings");
        let state = run(&scenario, stack, 1).findings.state;
        assert!(state.rebuilt > 0 && state.lost == 0, "{settings}: {state:?}");
    }
}

#[test]
fn an_old_process_acknowledges_nothing_once_its_own_host_was_asked() {
    let faults = "{ kind = 'partition', at = '16.34s', for = '2.58s', shape = 'majorities_ring' },
        { kind = 'hang', at = '12.94s', for = '2.78s', target = { service = 'db', replica = 'random' } },
        { kind = 'partition', at = '24.35s', for = '2.54s', shape = 'isolate', node = 1 }";
    assert_durable(4, "replicas = 1, startup = '0.1s', journal.replay = '20us'", faults);
}

#[test]
fn a_failed_read_does_not_restore_an_outdated_copy() {
    let faults = "{ kind = 'disk_stall', at = '34.87s', for = '2.95s', target.node = 2 },
        { kind = 'pause', at = '14.37s', for = '5.81s', target.node = 0 },
        { kind = 'agent_crash', at = '21.33s', target = { service = 'db', replica = 'random' } },
        { kind = 'disk_errors', at = '25.91s', for = '1.16s', target.node = 2, share = 0.63 },
        { kind = 'partition', at = '19.54s', for = '5.00s', shape = 'bridge', node = 2 },
        { kind = 'partition', at = '21.81s', for = '3.43s', shape = 'bridge', node = 0 },
        { kind = 'disk_errors', at = '17.78s', for = '10.29s', target.node = 2, share = 0.60 },
        { kind = 'partition', at = '33.38s', for = '7.35s', shape = 'isolate', node = 2 }";
    assert_durable(3, "replicas = 2, startup = '0.1s', journal.replay = '5000us'", faults);
}

#[test]
fn a_damaged_copy_is_not_restored_after_a_cancelled_move() {
    let faults = "{ kind = 'hang', at = '16.26s', for = '3.40s', target = { service = 'db', replica = 'random' } },
        { kind = 'agent_crash', at = '37.13s', target = { service = 'db', replica = 'random' } },
        { kind = 'disk_full', at = '26.81s', for = '5.39s', target.node = 0 },
        { kind = 'loss', at = '21.48s', for = '5.29s', target.node = 0, share = 0.75 },
        { kind = 'partition', at = '24.67s', for = '7.90s', shape = 'majorities_ring' },
        { kind = 'pause', at = '22.18s', for = '2.53s', target.node = 0 },
        { kind = 'loss', at = '15.78s', for = '7.42s', target.node = 2, share = 0.66 },
        { kind = 'disk_errors', at = '29.99s', for = '4.08s', target.node = 2, share = 0.21 }";
    assert_durable(3, "replicas = 3, startup = '0.1s', journal.replay = '5000us'", faults);
}

#[test]
fn a_restore_after_a_failed_start_does_not_cut_the_journal_at_a_damaged_entry() {
    let faults = "{ kind = 'loss', at = '22.38s', for = '1.51s', target.node = 2, share = 0.82 },
        { kind = 'hang', at = '32.51s', for = '6.50s', target = { service = 'db', replica = 'random' } },
        { kind = 'disk_errors', at = '29.60s', for = '13.82s', target.node = 2, share = 0.32 },
        { kind = 'pause', at = '29.86s', for = '1.88s', target.node = 0 },
        { kind = 'loss', at = '8.80s', for = '1.18s', target.node = 0, share = 0.47 }";
    assert_durable(3, "replicas = 4, startup = '6s', journal.replay = '20us'", faults);
}
