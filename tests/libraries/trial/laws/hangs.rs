//! What the supervisor does about a process that responds late or not at all.

use hms_machine::{Cause, Record};
use hms_stack::script::Script;
use hms_trial::TraceKind;
use proptest::prop_assert;

use super::{
    Example, fault, holds, holds_for, holds_unless, never, new_processes, recoveries, times,
};

const HANG: &str = "kind = 'hang', target = { service = 'api', replica = 0 }";
const FOR_EVER: f64 = 3600.0;

impl Example {
    /// The seconds after which a silent process counts as hung, at the earliest.
    fn probes(&self) -> f64 {
        let supervisor = self.stack.supervisor;
        supervisor.probe_every.as_secs_f64() * f64::from(supervisor.probe_failures)
    }

    /// The seconds for which it is then kept.
    fn patience(&self) -> f64 {
        self.stack.supervisor.start_patience * self.startup
    }

    /// Three stalls, since the ladder waits out only two faults in a row.
    fn stall_for_less_than(&mut self, seconds: f64) -> hms_trial::Outcome {
        let period = seconds + self.between(2.0, 3.0);
        let stalls = [0.0, 1.0, 2.0]
            .map(|turn| fault(HANG, turn * period, seconds * self.between(0.7, 0.98)));
        self.run(3.0 * period + self.startup, &stalls)
    }
}

#[test]
fn without_a_fault_nothing_is_restarted_or_reported_as_hung() {
    holds(|example| {
        let outcome = example.run(20.0, &[]);
        let alarms = times(&outcome, |kind| {
            matches!(
                kind,
                TraceKind::Stack { record: Record::AgentDegraded { cause: Cause::Hang, .. }, .. }
            )
        });
        never("a recovery", &recoveries(&outcome))?;
        never("an alarm", &alarms)
    });
}

#[test]
fn a_stall_that_ends_before_the_wait_for_a_restart_keeps_its_process() {
    holds(|example| {
        let outcome = example.stall_for_less_than(example.probes() + example.patience());
        never("a new process", &new_processes(&outcome))
    });
}

#[test]
fn a_stall_that_also_ends_before_the_wait_for_a_move_costs_no_recovery() {
    holds(|example| {
        let wait = example.patience().min(example.stack.placement.patience.as_secs_f64());
        never("a recovery", &recoveries(&example.stall_for_less_than(example.probes() + wait)))
    });
}

#[test]
fn the_wait_also_holds_where_only_the_health_checks_find_a_hang() {
    holds(|example| {
        example.stack.supervisor.verify = false;
        never("a new process", &new_processes(&example.stall_for_less_than(example.patience())))
    });
}

#[test]
fn a_process_that_answers_in_time_is_not_killed() {
    holds(|example| {
        example.stack.supervisor.start_patience = 0.0;
        never("a recovery", &recoveries(&example.stall_for_less_than(example.probes())))?;

        let slow = format!("kind = 'slow_check', delay = '{:.4}s'", 0.95 * example.probes());
        never("a recovery", &recoveries(&example.run(12.0, &[fault(&slow, 0.0, 10.0)])))
    });
}

#[test]
fn the_kubelet_does_not_kill_a_process_that_answers_its_last_probe_in_time() {
    holds_for("kubernetes", |example| {
        // Behind the workers, a full queue would refuse the probes at once.
        example.service = "health = 'thread'";
        let probes = example.stack.probes;
        let period = probes.liveness_period_seconds.max(probes.liveness_timeout_seconds);
        let seconds = f64::from((probes.liveness_failure_threshold + 2) * period);

        // A lasting hang shows when the last probe times out.
        let failed = times(&example.run(seconds, &[fault(HANG, 0.0, FOR_EVER)]), |kind| {
            matches!(kind, TraceKind::Stack { record: Record::AgentFailed { .. }, .. })
        });
        prop_assert!(failed.is_empty() != probes.liveness, "{failed:?}");

        let stall = fault(HANG, 0.0, failed.first().unwrap_or(&seconds) - 0.01);
        never("a recovery", &recoveries(&example.run(seconds, &[stall])))
    });
}

#[test]
fn a_lasting_hang_is_cured_one_start_after_the_wait() {
    holds_unless(
        |stack| stack.supervisor.enabled = false,
        |example| {
            // One more probe, the drain and the backoff come on top, and each takes at most 1.2 s.
            let seconds = example.probes() + example.patience() + example.startup + 3.6;
            let outcome = example.run(seconds, &[fault(HANG, 0.0, FOR_EVER)]);
            prop_assert!(!new_processes(&outcome).is_empty());
            Ok(())
        },
    );
}

#[test]
fn a_process_that_hangs_during_its_start_never_becomes_ready_and_is_replaced() {
    holds(|example| {
        example.startup = 4.0;
        example.replicas = 1;
        example.hosts = 3;
        let crash = format!("{{ kind = 'agent_crash', at = '{}s' }}", super::BEGIN);
        let outcome = example.run(50.0, &[crash, fault(HANG, 2.0, FOR_EVER)]);

        let earliest = 2.0 + example.probes() + example.patience() + example.startup;
        let ready = new_processes(&outcome);
        prop_assert!(ready.first().is_some_and(|first| *first > earliest), "{ready:?}");
        Ok(())
    });
}

#[test]
fn a_script_that_always_waits_keeps_its_process() {
    for baseline in ["default", "kubernetes"] {
        holds_for(baseline, |example| {
            let text = "fn recover(failure) { \"retry\" }";
            example.stack.script =
                Some(Script::compile("wait.rhai", text, hms_scenario::parse_time).unwrap());
            let outcome = example.run(40.0, &[fault(HANG, 0.0, 30.0)]);
            never("a stop", &times(&outcome, |kind| matches!(kind, TraceKind::AgentDown { .. })))
        });
    }
}

/// Each stall passes just after its restart has been decided, and soon after the outage before it.
#[test]
fn equal_stalls_that_each_end_in_a_restart_get_equal_figures() {
    holds(|example| {
        example.replicas = 1;
        example.stack.supervisor.start_patience = 0.0;
        // These would treat a repeated fault differently.
        example.stack.supervisor.backoff_factor = 1.0;
        example.stack.ladder.enabled = false;

        let probe = example.stack.supervisor.probe_every.as_secs_f64();
        let length = example.probes() + probe + 0.01;
        let period = length + example.startup + 4.0;
        let stalls = [0.0, 1.0, 2.0].map(|turn| fault(HANG, turn * period, length));
        let outcome = example.run(3.0 * period + 10.0, &stalls);

        let ready = new_processes(&outcome);
        prop_assert!(ready.len() == 3, "{ready:?}");
        for (incident, ready) in outcome.incidents.iter().zip(ready) {
            let until_ready = super::BEGIN + ready - incident.start.as_secs_f64();
            let lasted = (incident.end.unwrap() - incident.start).as_secs_f64();
            let recovered = incident.recovery_time().unwrap().as_secs_f64();
            let restored = incident.restoration.time.as_secs_f64();
            prop_assert!((recovered - until_ready).abs() < 1e-3, "{recovered}, {until_ready}");
            // Callers return with the next heartbeat or probe.
            prop_assert!((restored - until_ready).abs() < 1.0, "{restored}, {until_ready}");
            prop_assert!((lasted - length).abs() < 1e-3, "{lasted}, {length}");
        }
        Ok(())
    });
}
