//! What `docs/policies.md` promises of hosts, restarts, state and calls.

use hms_machine::{NodeId, Record};
use hms_trial::TraceKind;
use proptest::prop_assert;

use super::{BEGIN, fault, holds, holds_unless, never, recoveries, times};

const CRASH: &str = "kind = 'crash', target.node = 0";
const BROKEN: &str = "kind = 'gray', errors = 1.0";

#[test]
fn a_host_that_is_back_before_the_wait_for_a_move_costs_no_recovery() {
    holds(|example| {
        example.hosts += 2;
        let health = example.stack.health;
        // Its last heartbeat may be a period old, and its next one a period away.
        let wait =
            (health.pause + example.stack.placement.patience).saturating_sub(health.heartbeat);
        let seconds = wait.as_secs_f64().max(0.01) * example.between(0.7, 0.98);

        let faults = [
            fault("kind = 'pause', target.node = 0", 0.0, seconds),
            fault("kind = 'partition', shape = 'isolate', node = 0", 12.0, seconds),
        ];
        never("a recovery", &recoveries(&example.run(24.0, &faults)))
    });
}

#[test]
fn slow_requests_and_wrong_clocks_only_raise_alarms() {
    holds(|example| {
        let slow = "kind = 'regression', factor = 8, target = { service = 'api', replica = 0 }";
        let clock = "kind = 'clock_strobe', by = '5s', period = '1s', target.node = 0";
        let outcome = example.run(25.0, &[fault(slow, 0.0, 20.0), fault(clock, 0.0, 20.0)]);
        never("a recovery", &recoveries(&outcome))
    });
}

#[test]
fn a_replica_leaves_a_dead_host_and_returns_when_that_is_healthy() {
    holds_unless(
        |stack| stack.placement.move_back = false,
        |example| {
            example.hosts += 2;
            let settle = example.stack.placement.settle.as_secs_f64();
            let outcome = example.run(45.0 + settle, &[fault(CRASH, 0.0, 25.0)]);

            let hosts = outcome.recorder.trace.iter().filter_map(|row| match row.kind {
                TraceKind::AgentReady { agent, node } if agent.0 == 0 => Some(node),
                _ => None,
            });
            let hosts: Vec<_> = hosts.collect();
            prop_assert!(matches!(hosts[..], [NodeId(0), NodeId(1..), NodeId(0)]), "{hosts:?}");
            Ok(())
        },
    );
}

#[test]
fn nothing_is_moved_while_most_hosts_seem_down() {
    holds_unless(
        |stack| {
            stack.guard.enabled = false;
            stack.supervisor.leader_votes = false;
        },
        |example| {
            example.hosts = 5;
            let most = fault("kind = 'crash', target.nodes = [0, 1, 2]", 0.0, 20.0);
            never("a move", &recoveries(&example.run(15.0, &[most])))
        },
    );
}

#[test]
fn the_last_replica_that_serves_is_not_taken_down() {
    holds_unless(
        |stack| stack.guard.enabled = false,
        |example| {
            example.replicas = 1;
            let errors = fault("kind = 'gray', errors = 0.8", 0.0, 25.0);
            never("a recovery", &recoveries(&example.run(25.0, &[errors])))
        },
    );
}

#[test]
fn a_process_that_serves_nothing_never_counts_as_recovered() {
    holds_unless(
        |stack| stack.supervisor.verify = false,
        |example| {
            example.replicas = 1;
            let crash = format!("{{ kind = 'agent_crash', at = '{BEGIN}s' }}");
            let outcome = example.run(20.0, &[fault(BROKEN, 0.0, 30.0), crash]);
            let verified = times(&outcome, |kind| {
                matches!(kind, TraceKind::Stack { record: Record::RecoveryVerified { .. }, .. })
            });
            never("a verification", &verified)
        },
    );
}

#[test]
fn restarts_back_off_exponentially() {
    holds_unless(
        |stack| stack.supervisor.backoff_factor = 1.0,
        |example| {
            example.replicas = 1;
            example.stack.ladder.enabled = false;
            let crashes = fault("kind = 'crash_loop', after = '10ms'", 0.0, 20.0);
            let outcome = example.run(10.0, &[crashes]);

            let ends = times(&outcome, |kind| matches!(kind, TraceKind::AgentDown { .. }));
            let starts = times(&outcome, |kind| matches!(kind, TraceKind::AgentStarting { .. }));
            let first = example.stack.supervisor.backoff.as_secs_f64();
            for (restart, factor) in [1.0, 2.0, 4.0].into_iter().enumerate() {
                let backoff = starts[restart + 1] - ends[restart];
                prop_assert!(backoff > 0.999 * first * factor, "{ends:?}, {starts:?}");
            }
            Ok(())
        },
    );
}

#[test]
fn a_host_starts_few_replicas_at_once() {
    holds_unless(
        |stack| stack.guard.enabled = false,
        |example| {
            example.hosts = 1;
            example.replicas = 18;
            let mut starting = 0;
            for row in example.run(1.0, &[]).recorder.trace {
                match row.kind {
                    TraceKind::AgentStarting { .. } => starting += 1,
                    TraceKind::AgentReady { .. } => starting -= 1,
                    _ => {}
                }
                prop_assert!(starting <= example.stack.guard.starts_at_once);
            }
            Ok(())
        },
    );
}

#[test]
fn acknowledged_writes_survive_the_loss_of_a_host_with_its_disk() {
    holds_unless(
        |stack| stack.state.enabled = false,
        |example| {
            example.hosts += 2;
            example.service = "journal.writes = 1.0";
            let crash =
                fault(&format!("{CRASH}, disk_lost = true"), 0.0, example.between(0.5, 10.0));
            let outcome = example.run(30.0, &[crash]);
            prop_assert!(!super::new_processes(&outcome).is_empty());
            prop_assert!(outcome.findings.state.lost == 0);
            Ok(())
        },
    );
}

#[test]
fn a_replica_that_keeps_failing_is_ejected_or_opens_its_breaker() {
    holds_unless(
        |stack| {
            stack.outlier.enabled = false;
            stack.breaker.enabled = false;
        },
        |example| {
            example.replicas = 2;
            // These would take the calls away before enough of them have failed.
            example.stack.supervisor.enabled = false;
            example.stack.balancing.avoid_errors = false;
            let broken = format!("{BROKEN}, target = {{ service = 'api', replica = 0 }}");
            let outcome = example.run(30.0, &[fault(&broken, 0.0, 30.0)]);

            let is_left = |kind: &TraceKind| {
                matches!(
                    kind,
                    TraceKind::Stack { record: Record::Ejected(_) | Record::Breaker { .. }, .. }
                )
            };
            prop_assert!(times(&outcome, is_left).iter().any(|second| *second > 0.0));
            Ok(())
        },
    );
}
