//! A fork of a run: the same past, and from an instant on other faults or another configuration of
//! the stack.

use std::sync::Arc;

use hms_inputs::input_files::check_overrides;
use hms_inputs::parameters::parameters;
use hms_inputs::{InputError, Inputs, Texts};
use hms_machine::Instant;
use hms_machine::sort::SharedSort;
use hms_scenario::model::{Deployment, Proxy, Scenario};
use hms_sim::faults::{Schedule, ScheduledFault, Victims};
use hms_sim::kernel::RunError;
use hms_sim::world::Event;
use hms_stack::{Configuration, is_read_at_boot};
use hms_trial::ClusterSimulation;
use thiserror::Error;

use super::{Chronicle, Recording, Session};

/// What the fork changes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Fork {
    /// The scenario's text with other faults. Everything else in it must be the same as before.
    pub scenario: Option<String>,
    /// Another configuration, taken by every node at that instant as by an operator's reload (see
    /// [`Node::reconfigure`]). A later push starts from the installed configuration again.
    pub stack: Option<Configuration>,
}

impl Fork {
    /// The settings that it changes from those of `before`, and that a running node may not take
    /// before it boots again. Only a new run applies them for certain.
    pub fn delayed_settings(&self, before: &Configuration) -> Vec<&'static str> {
        let Some(after) = &self.stack else { return Vec::new() };
        let pairs = parameters(before).into_iter().zip(parameters(after));
        let changed = pairs.filter(|((_, old), (_, new))| old != new);
        let mut names: Vec<&'static str> = changed.map(|((tunable, _), _)| tunable.name).collect();
        for (one, other) in [(before, after), (after, before)] {
            let known: Vec<_> = other.overrides.settings().collect();
            let changed = one.overrides.settings().filter(|setting| !known.contains(setting));
            names.extend(changed.map(|(_, name, _)| name));
        }
        names.extend((before.alert_routes != after.alert_routes).then_some("alerts.route"));
        names.retain(|name| is_read_at_boot(name));
        names.sort_unstable();
        names.dedup();
        names
    }
}

/// Why a fork is impossible.
#[derive(Debug, Error)]
pub enum ForkError {
    /// The scenario is wrong.
    #[error(transparent)]
    Inputs(#[from] InputError),
    /// More than faults was changed.
    #[error(
        "a fork can change faults and the stack; {0} would also change the past: leave it as it \
         was, or start a new run"
    )]
    ScenarioDiffers(&'static str),
    /// A fault would have begun already.
    #[error("`{name}` begins at {start}, and the fork at {now}: let it begin later")]
    Past {
        /// The fault.
        name: String,
        /// Its beginning.
        start: Instant,
        /// The fork's.
        now: Instant,
    },
    /// The run is itself a fork, and its snapshots begin later.
    #[error(
        "the snapshots of this run begin at {begin}, which is after {at}: fork its original \
         there, or this one from {begin} on"
    )]
    Before {
        /// Where the fork was to begin.
        at: Instant,
        /// Where the snapshots begin.
        begin: Instant,
    },
    /// A fault concerns arrivals.
    #[error(
        "`{0}` changes the arrival of requests, which is settled when a run begins: start a new \
         run"
    )]
    Arrivals(String),
    /// The past cannot be run.
    #[error(transparent)]
    Run(#[from] RunError),
}

impl Session {
    /// A run that shares the past of this one, whose chronicle is given, up to `at`, and then
    /// continues as `fork` says.
    pub fn fork(
        &mut self,
        chronicle: &Chronicle,
        at: Instant,
        fork: &Fork,
    ) -> Result<Recording, ForkError> {
        let begin = self.begins();
        if at < begin {
            return Err(ForkError::Before { at, begin });
        }
        let inputs = changed(&self.inputs, fork)?;
        self.seek(at)?;
        let mut simulation = self.present().clone();
        let recorder = &mut simulation.model.recorder;
        recorder.trace = chronicle.trace[..self.rows()].to_vec();
        recorder.series = self.series_so_far().to_vec();
        if let (Some(traffic), Some(whole)) = (&mut recorder.traffic, &chronicle.traffic) {
            let past = whole.rows.iter().take_while(|row| row.index < traffic.present_index());
            traffic.rows = past.cloned().collect();
        }
        if fork.scenario.is_some() {
            let future = inputs.trial().simulation().model.schedule;
            reschedule(&mut simulation, &future, at)?;
        }
        if let Some(stack) = fork.stack.clone() {
            let running = Arc::make_mut(&mut simulation.model.scenario);
            let drawn = inputs.trial().scenario;
            running.services.clone_from(&drawn.services);
            running.loads.clone_from(&drawn.loads);
            let stack = hms_trial::effective_stack(&drawn, stack);
            hms_trial::control::reconfigure(&mut simulation, stack);
        }
        Ok(Recording::of(inputs, simulation))
    }
}

fn changed(inputs: &Inputs, fork: &Fork) -> Result<Inputs, ForkError> {
    let mut changed = inputs.clone();
    if let Some(text) = &fork.scenario {
        let texts = Texts {
            scenario: text.clone(),
            files: inputs.files().to_vec(),
            stack: inputs.stack_text().to_owned(),
        };
        changed = Inputs::from_texts(texts, inputs.seed(), inputs.detail())?;
    }
    if let Some(stack) = &fork.stack {
        check_overrides(changed.stated_scenario(), stack, None)?;
        changed = changed.with_stack(stack.clone());
    }
    // Overrides of timeouts and replicas change services and loads, too.
    same_scenario(&undeployed(inputs.scenario()), &undeployed(changed.scenario()))?;
    Ok(changed)
}

/// A scenario without what a stack puts around its services and calls, which can change at any time.
fn undeployed(scenario: &Scenario) -> Scenario {
    let mut plain = scenario.clone();
    for service in &mut plain.services {
        service.server.deployment = Deployment::default();
        let calls = service.operations.iter_mut().flat_map(|operation| &mut operation.calls);
        calls.for_each(|call| call.policy.proxy = Proxy::NONE);
    }
    for load in &mut plain.loads {
        load.policy.proxy = Proxy::NONE;
        for part in &mut load.mix {
            part.policy.get_or_insert_with(|| load.policy.clone()).proxy = Proxy::NONE;
        }
    }
    plain
}

fn same_scenario(one: &Scenario, other: &Scenario) -> Result<(), ForkError> {
    let Scenario {
        name: _,
        description: _,
        objectives: _,
        run,
        cluster,
        network,
        services,
        loads,
        faults: _,
        swarm,
        episodes,
        family,
        slos: _,
    } = other;
    let parts = [
        ("the section `run`", *run == one.run),
        ("the cluster", *cluster == one.cluster),
        ("the network", *network == one.network),
        ("a service", *services == one.services),
        ("a load", *loads == one.loads),
        ("the swarm", *swarm == one.swarm),
        ("the section `episodes`", *episodes == one.episodes),
        ("an assumed range", *family == one.family),
    ];
    parts
        .iter()
        .find(|(_, same)| !same)
        .map_or(Ok(()), |(part, _)| Err(ForkError::ScenarioDiffers(part)))
}

/// Replaces the faults that would have begun after `now` by those of `future`.
fn reschedule(
    simulation: &mut ClusterSimulation,
    future: &Schedule,
    now: Instant,
) -> Result<(), ForkError> {
    let mut schedule = Schedule::clone(&simulation.model.schedule);
    let has_scaled = !simulation.model.recorder.scalings.is_empty();
    let same = |fault: &ScheduledFault, other: &ScheduledFault| {
        // A fault of a replica that was removed has affected another one.
        let was_turned = fault.start <= now
            && [fault, other]
                .iter()
                .all(|one| matches!(&one.victims, Victims::Agents(all) if all.len() == 1))
            && has_scaled;
        (fault.start, fault.end, &fault.kind) == (other.start, other.end, &other.kind)
            && (fault.victims == other.victims || was_turned)
    };
    let arrivals = |fault: &ScheduledFault| match fault.victims {
        Victims::Load(_) => Err(ForkError::Arrivals(fault.name.clone())),
        Victims::Nodes(_)
        | Victims::Agents(_)
        | Victims::Service(_)
        | Victims::Links { .. }
        | Victims::Cluster => Ok(()),
    };
    let mut fresh: Vec<&ScheduledFault> = future
        .faults
        .iter()
        .filter(|fault| !schedule.faults.iter().any(|known| same(fault, known)))
        .collect();
    fresh.shared_sort_by_key(|fault| fault.start);
    for fault in &fresh {
        arrivals(fault)?;
        if fault.start <= now {
            return Err(ForkError::Past { name: fault.name.clone(), start: fault.start, now });
        }
    }
    for fault in schedule.faults.iter_mut().filter(|fault| fault.start > now) {
        if !future.faults.iter().any(|kept| same(fault, kept)) {
            arrivals(fault)?;
            // The restored simulation state does not include what was scheduled after its instant.
            fault.start = Instant::MAX;
        }
    }
    let first = schedule.faults.len();
    schedule.faults.extend(fresh.into_iter().cloned());
    let schedule = Schedule::of(schedule.faults);
    for fault in &schedule.faults[first..] {
        simulation.scheduler_mut().schedule_at(fault.start, Event::FaultBegins(fault.id));
    }
    simulation.model.schedule = Arc::new(schedule);
    Ok(())
}

#[cfg(test)]
mod tests {
    use hms_stack::Value;
    use hms_trial::TraceKind;

    use super::*;
    use crate::fixture;

    const AT: Instant = Instant::from_nanos(10_000_000_000);

    fn session() -> (Chronicle, Session) {
        Session::again(&fixture::inputs(1), 20, &mut |_, _| true).unwrap()
    }

    fn finished(mut recording: Recording) -> Chronicle {
        recording.advance(Instant::MAX, &mut || true).unwrap();
        recording.finish().0
    }

    fn fork(fork: &Fork) -> Result<Chronicle, ForkError> {
        let (chronicle, mut session) = session();
        session.fork(&chronicle, AT, fork).map(finished)
    }

    #[test]
    fn a_fork_that_changes_nothing_is_the_run_itself() {
        let (chronicle, mut session) = session();
        let again = Fork {
            scenario: Some(fixture::SCENARIO.to_owned()),
            stack: Some(session.inputs().stack().clone()),
        };
        let forked = finished(session.fork(&chronicle, AT, &again).unwrap());
        assert_eq!(forked.hash, chronicle.hash);
        assert!(forked.trace == chronicle.trace, "the trace");
        assert_eq!(forked.objectives, chronicle.objectives);
        assert_eq!(forked.traffic.unwrap().rows, chronicle.traffic.unwrap().rows);
    }

    #[test]
    fn a_fork_keeps_what_a_controller_has_set_and_remembers() {
        let text = "const period = 3.0;
            fn control(system) {
                if system.first { this.calls = 0; set(\"retry.attempts\", 1); }
                this.calls += 1;
                for service in system.services {
                    set_replicas(service, if this.calls % 3 == 0 { service.min_replicas } else { service.max_replicas });
                }
            }";
        let script =
            hms_stack::script::Script::compile("mine.rhai", text, hms_scenario::parse_time);
        let stack = Configuration { script: script.ok(), ..fixture::inputs(1).stack().clone() };
        let inputs = fixture::inputs(1).with_stack(stack.clone());
        let (chronicle, mut session) = Session::again(&inputs, 20, &mut |_, _| true).unwrap();
        assert!(chronicle.picture.actions.iter().any(|action| action.at > AT.as_secs_f64()));

        let again = Fork { scenario: None, stack: Some(stack) };
        let forked = finished(session.fork(&chronicle, AT, &again).unwrap());
        assert_eq!((&forked.hash, &forked.picture), (&chronicle.hash, &chronicle.picture));

        // A fork can take the controller away, and bring one.
        let without = Fork { scenario: None, stack: Some(fixture::inputs(1).stack().clone()) };
        let actions = finished(session.fork(&chronicle, AT, &without).unwrap()).picture.actions;
        assert!(!actions.is_empty() && actions.iter().all(|action| action.at < AT.as_secs_f64()));
        assert_eq!(fork(&again).unwrap().picture.actions[0].at, 13.0);
    }

    #[test]
    fn a_fork_names_the_settings_that_running_nodes_do_not_take() {
        let mut stack = Configuration::default();
        stack.supervisor.enabled = false;
        stack.health.threshold = 9.0;
        let delayed = |stack: &Configuration| {
            let fork = Fork { scenario: None, stack: Some(stack.clone()) };
            fork.delayed_settings(&Configuration::default())
        };
        assert_eq!(delayed(&stack), [""; 0]);
        stack.health.enabled = false;
        assert_eq!(delayed(&stack), ["health.enabled"]);
    }

    #[test]
    fn an_added_fault_is_injected_and_a_removed_one_is_not() {
        let text = fixture::SCENARIO
            .replace("kind = \"agent_crash\"", "kind = \"crash\"\nfor = \"2s\"")
            .replace("target = { service = \"store\" }", "target = { node = 2 }");
        let forked = fork(&Fork { scenario: Some(text), stack: None }).unwrap();
        let began = |chronicle: &Chronicle| -> Vec<String> {
            chronicle.episodes.iter().map(|episode| episode.kind.clone()).collect()
        };
        let (original, _) = session();
        assert_eq!(began(&original), ["partition", "agent_crash"]);
        assert_eq!(began(&forked), ["partition", "crash"]);
        let down = |row: &&hms_trial::TraceRow| matches!(row.kind, TraceKind::NodeDown(node) if node.0 == 2);
        assert_eq!(forked.trace.iter().filter(down).count(), 1);
        let rows = original.trace.partition_point(|row| row.at <= AT);
        assert_eq!(forked.trace[..rows], original.trace[..rows]);
    }

    #[test]
    fn another_stack_acts_from_the_fork_on() {
        struct Off;
        impl hms_stack::Visitor for Off {
            fn visit(&mut self, tunable: &hms_stack::Tunable, value: &mut Value) {
                if tunable.name == "supervisor.enabled" {
                    *value = Value::Switch(false);
                }
            }
        }
        let mut stack = Configuration::default();
        stack.walk(&mut Off);
        let forked = fork(&Fork { scenario: None, stack: Some(stack) }).unwrap();
        let (original, _) = session();
        // The crash at 12 s recovers in the original alone.
        assert!(original.episodes[1].recovered.is_some());
        assert_eq!(forked.episodes[1].recovered, None);
        assert_eq!(forked.episodes[0], original.episodes[0]);
    }

    #[test]
    fn a_fork_has_no_snapshots_before_its_beginning_and_says_so() {
        let (chronicle, mut session) = session();
        let mut recording = session.fork(&chronicle, AT, &Fork::default()).unwrap();
        recording.advance(Instant::MAX, &mut || true).unwrap();
        let (forked, mut session) = recording.finish();
        assert_eq!(session.begins(), AT);
        let early = Instant::from_nanos(AT.as_nanos() - 1);
        let refused =
            session.fork(&forked, early, &Fork::default()).map(|_| ()).unwrap_err().to_string();
        assert!(refused.contains("fork its original there"), "{refused}");
        assert!(session.fork(&forked, AT, &Fork::default()).is_ok());
    }

    #[test]
    fn what_belongs_to_the_past_cannot_be_forked() {
        let with = |from: &str, to: &str| {
            fork(&Fork { scenario: Some(fixture::SCENARIO.replace(from, to)), stack: None })
                .map(|_| ())
                .unwrap_err()
                .to_string()
        };
        assert!(with("nodes = 3", "nodes = 4").contains("the cluster"));
        assert!(with("arrivals = \"50/s\"", "arrivals = \"60/s\"").contains("a load"));
        assert!(with("at = \"12s\"", "at = \"9s\"").contains("let it begin later"));
        assert!(with("kind = \"agent_crash\"", "kind = \"agent_crush\"").contains("agent_crash"));
    }
}
