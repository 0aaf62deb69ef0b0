//! One seeded run: a scenario, a configuration of the stack and a seed in; rows, incidents and
//! objectives out.
//!
//! The objectives are computed after the run, with ground truth from the simulator. The crate is
//! deterministic: the same inputs give the same [`Outcome`] on any machine and any number of
//! threads. Files and tables are in `hms-inputs` and `hms-results`, and threads in `hms-study`.
//!
//! A trial has three steps:
//!
//! 1. [`Trial::new`] draws the case of a seed, and applies the stack's [`settings`] to the scenario.
//! 2. [`Trial::run`] simulates it.
//! 3. [`Trial::read`], with which `run` ends, joins the records into [`Incident`]s, runs the
//!    [`checkers`], and computes each [`ObjectiveKind`]. A live run enters here by [`Trial::judge`].

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

pub mod canary;
pub mod checkers;
pub mod control;
mod cost;
mod diagnosis;
mod entries;
#[cfg(test)]
mod fixture;
pub mod genes;
mod graph;
mod incidents;
pub mod judgement;
mod literal;
mod objectives;
mod overdue;
pub mod part;
pub mod planner;
mod prepared;
mod ranking;
mod reasons;
mod recovery;
pub mod settings;
mod settling;
mod slos;
mod stack_file;
pub mod stepping;
pub mod stress;
mod timeline;
mod undetected;
pub mod units;

use std::ops::Range;
use std::sync::Arc;

use hms_machine::change::Notice;
use hms_machine::{Instant, NodeId, Seed};
use hms_scenario::model::{Run, Scenario};
use hms_sim::faults::Schedule;
use hms_sim::kernel::{Limits, RunError, Simulation};
use hms_sim::services::placement::Placement;
use hms_sim::world::{Recorder, Setup, Totals, World};
use hms_stack::script::Decision;
use hms_stack::{Configuration, Node};

use checkers::changes::Ended;
use timeline::Timeline;

pub use checkers::Findings;
pub use cost::Cost;
pub use diagnosis::{Diagnosis, Mechanism};
pub use entries::{Entry, entries};
pub use hms_machine::statistics::quantile;
pub use hms_sim::kernel::{QueueKind, TraceHash};
pub use hms_sim::world::{AlertRow, Detail, LoadRecord, Requests, SeriesRow, TraceKind, TraceRow};
pub use incidents::{
    Blockers, CauseKind, DetectionKind, FaultClass, Incident, Outage, OutageCause, Promise,
    Restoration, RestoreSummary, fault_label, fault_targets, kind_name, shown_end,
};
pub use literal::literal;
pub use objectives::{
    Censoring, DEFINITIONS, Definition, Figure, Loophole, Missing, Objective, ObjectiveKind,
    Observable, Unit,
};
pub use overdue::omitted_requests;
pub use prepared::Prepared;
pub use ranking::ranked;
pub use reasons::{ReasonRow, Subject};
pub use recovery::Recovery;
pub use settling::is_stationary;
pub use stack_file::{
    FindParent, SCRIPT_ENDING, SCRIPT_SUCCESSOR, SYSTEMS, StackError, StackFiles, StackText,
    parse_stack, render_changes, render_routes, render_script, render_stack,
};

/// A cluster of nodes that run the stack.
pub type ClusterSimulation = Simulation<World<Node>>;

/// What is run.
#[derive(Clone, Debug)]
pub struct Trial {
    /// The scenario.
    pub scenario: Arc<Scenario>,
    /// The stack on every node.
    pub stack: Configuration,
    /// The seed of every draw. Ranges and episodes are drawn by [`Trial::new`].
    pub seed: Seed,
    /// How much of the trace is kept.
    pub detail: Detail,
    /// Which structure holds pending events; outcomes do not depend on it.
    pub queue: QueueKind,
    /// The faults, where they were edited or shrunk; otherwise drawn from the seed.
    pub schedule: Option<Schedule>,
    /// Whether requests end once the run has settled. The objectives are then extrapolated, and the
    /// series is empty from there on.
    pub ends_when_settled: bool,
}

/// How far a run has come, for a progress bar.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// Simulated time reached.
    pub now: Instant,
    /// Simulated time at the end.
    pub end: Instant,
    /// Events dispatched.
    pub events: u64,
}

/// What a driver has recorded of a run that has ended.
#[derive(Clone, Debug)]
pub struct Observed {
    /// Hash over every event.
    pub hash: TraceHash,
    /// Rolling hash after each chunk of events.
    pub chunks: Vec<u64>,
    /// Number of events.
    pub events: u64,
    /// The faults that were scheduled.
    pub schedule: Arc<Schedule>,
    /// Trace, series and requests.
    pub recorder: Recorder,
    /// CPU time and messages of the whole run.
    pub spent: Totals,
    /// The voters, and whether each can vote at the end.
    pub voters: Vec<(NodeId, bool)>,
}

/// What came out of a trial.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The seed.
    pub seed: Seed,
    /// Hash over every dispatched event.
    pub hash: TraceHash,
    /// Rolling hash after each chunk of events, to find a divergence.
    pub chunks: Vec<u64>,
    /// Events dispatched.
    pub events: u64,
    /// The faults that were scheduled.
    pub schedule: Arc<Schedule>,
    /// Trace, series and requests.
    pub recorder: Recorder,
    /// Faults joined with detection, action and recovery.
    pub incidents: Vec<Incident>,
    /// When more requests of clients failed than usual, and why; in order of time.
    pub outages: Vec<Outage>,
    /// What the checkers found.
    pub findings: Findings,
    /// Why requests and calls failed, and how time was spent, by service.
    pub reasons: Vec<ReasonRow>,
    /// The values of the scenario's own objectives, in their order: shares, or seconds. `None`
    /// where there was nothing to measure.
    pub slos: Vec<Option<f64>>,
    /// Every objective, in the order of [`DEFINITIONS`].
    pub objectives: Vec<Objective>,
}

/// The stack as nodes run it. Its overrides are resolved, and every component is on that another
/// component needs, or that the scenario's pushes and leases need.
pub fn effective_stack(scenario: &Scenario, stack: Configuration) -> Configuration {
    settings::resolve(scenario, with_needed_components(scenario, stack))
}

fn with_needed_components(scenario: &Scenario, mut stack: Configuration) -> Configuration {
    let has_push = scenario.faults.iter().any(|fault| fault.kind.push().is_some());
    if has_push && !stack.rollout.enabled && !settings::replaces_pods(scenario, &stack) {
        stack.rollout.enabled = true;
        // A real system neither tries a change first nor takes it back.
        if settings::is_real(&stack) && !stack.optimizer.enabled {
            stack.rollout.rehearsal = false;
            stack.rollout.staged = false;
        }
    }
    stack.coordination.enabled |= scenario.services.iter().any(|service| service.lease.is_some());
    stack.with_prerequisites()
}

impl Trial {
    /// A trial with default detail, with the [`effective_stack`], and with the scenario as the
    /// seed draws it and the stack's overrides then change it.
    pub fn new(scenario: Arc<Scenario>, stack: Configuration, seed: Seed) -> Self {
        Prepared::new(scenario, stack).trial(seed)
    }

    /// The control of a trial with the optimizer: the same seed and stack without it.
    pub fn without_optimizer(&self) -> Trial {
        let mut control = Trial { detail: Detail::Changes, ..self.clone() };
        control.stack.optimizer.enabled = false;
        control
    }

    /// The faults that it will meet, without a run.
    pub fn faults(&self) -> Vec<hms_sim::faults::ScheduledFault> {
        let generate = || {
            let placement = hms_sim::services::placement::Placement::new(&self.scenario);
            Schedule::generate(&self.scenario, &placement, &hms_machine::Streams::new(self.seed))
        };
        self.schedule.clone().unwrap_or_else(generate).faults
    }

    /// The names of the faults that [`Outcome::restorations`] will have, without a run.
    pub fn judged_faults(&self) -> Vec<String> {
        let mut faults = self.faults();
        let run = &self.scenario.run;
        faults.retain(|fault| {
            let is_measured = fault.start >= Instant::ZERO + run.warmup
                && !incidents::is_late(fault.start, run.duration);
            fault.kind.facts().is_incident && is_measured
        });
        faults.into_iter().map(|fault| fault.name).collect()
    }

    /// The cluster at time zero.
    pub fn simulation(&self) -> ClusterSimulation {
        self.controlled(self.stack.clone())
    }

    fn controlled(&self, stack: Configuration) -> ClusterSimulation {
        let mut simulation = self.simulation_with(stack);
        control::connect(&mut simulation);
        simulation
    }

    fn simulation_with(&self, stack: Configuration) -> ClusterSimulation {
        let setup =
            Setup { detail: self.detail, queue: self.queue, schedule: self.schedule.clone() };
        let mut simulation =
            World::simulation(Arc::clone(&self.scenario), Arc::new(stack), self.seed, setup);
        simulation.model.plan_with(planner::plan_in_simulation);
        simulation.model.preload_with(Node::preload);
        simulation.model.override_with(|scenario, installed: &Arc<Configuration>, document| {
            settings::pushed_scenario(scenario, installed, document)
        });
        simulation
    }

    /// The series of the same run without pushes and optimizer, up to a time or to the end of its
    /// budget.
    fn series_without_changes(&self, schedule: &Schedule, until: Instant) -> Vec<SeriesRow> {
        let mut trial = Trial { detail: Detail::Changes, ..self.clone() };
        trial.stack.optimizer.enabled = false;
        trial.schedule.insert(schedule.clone()).retain(|fault| fault.kind.push().is_none());
        let mut simulation = trial.simulation();
        // If this run exceeds its budget, its series ends early, and later outages count against
        // the changes.
        let _ = simulation.run(&Limits { until, ..self.limits() });
        simulation.model.recorder.series
    }

    /// The end of the run and its budgets of events and memory.
    pub fn limits(&self) -> Limits {
        let run = &self.scenario.run;
        let pending = usize::try_from(run.pending_max).unwrap_or(usize::MAX);
        Limits {
            until: Instant::ZERO + run.duration,
            events: Some(run.events_max),
            pending: Some(pending),
        }
    }

    /// Runs the trial to its end.
    ///
    /// # Errors
    /// [`RunError`]: the budget of events or of memory is used up, or the simulator asked for the
    /// impossible (a bug).
    pub fn run(&self) -> Result<Outcome, RunError> {
        self.run_watched(&mut |_| true)
    }

    /// Runs the trial, showing progress at its beginning, every 256 events and at its end; `watch`
    /// returns false to stop it.
    ///
    /// # Errors
    /// As [`Trial::run`], and [`RunError::Interrupted`].
    pub fn run_watched(
        &self,
        watch: &mut dyn FnMut(Progress) -> bool,
    ) -> Result<Outcome, RunError> {
        let limits = self.limits();
        let mut show = |now, events| watch(Progress { now, end: limits.until, events });
        // Before the cluster is built, which takes seconds if it is large.
        if !show(Instant::ZERO, 0) {
            return Err(RunError::Interrupted { events: 0, now: Instant::ZERO });
        }
        // Only those who inspect a simulation read the history of readings. A push
        // compares whole configurations, so it needs them unchanged.
        let mut stack = self.stack.clone();
        stack.history.enabled &=
            stack.rollout.enabled && self.faults().iter().any(|fault| fault.kind.push().is_some());
        let mut simulation = self.controlled(stack);
        let should_stop = &mut |now, events| !show(now, events);
        if self.ends_when_settled {
            settling::run(&mut simulation, &self.scenario, &limits, should_stop)?;
        }
        simulation.run_interruptible(&limits, should_stop)?;
        show(simulation.now(), simulation.events());

        let now = simulation.now();
        simulation.model.complete_footprint(now);
        Ok(self.read(simulation))
    }

    /// The voters, and whether each can vote.
    fn voters(&self, simulation: &ClusterSimulation) -> Vec<(NodeId, bool)> {
        let coordination = &self.stack.coordination;
        if !coordination.enabled {
            return Vec::new();
        }
        let last = checkers::consensus::last_voters(&simulation.model.recorder.consensus);
        let voters = last.unwrap_or_else(|| {
            coordination.voters_of(simulation.model.directory()).into_iter().collect()
        });
        voters
            .into_iter()
            .map(|voter| (voter, simulation.model.machine(voter).is_some_and(Node::votes)))
            .collect()
    }

    /// Reads the figures off a simulation that has run to its end.
    pub fn read(&self, simulation: ClusterSimulation) -> Outcome {
        let hash = simulation.hash();
        let chunks = simulation.chunk_hashes().to_vec();
        let events = simulation.events();
        let spent = simulation.model.totals(simulation.now());
        let voters: Vec<_> = self.voters(&simulation);
        let world = &simulation.model;
        let changes = self.stack.rollout.enabled.then(|| {
            self.check_changes(&Ended {
                scenario: &world.scenario,
                schedule: &world.schedule,
                recorder: &world.recorder,
                releases: world.releases().collect(),
                works: &|node| world.works(node),
            })
        });
        let World { schedule, recorder, .. } = simulation.model;
        self.judge_with(
            Observed { hash, chunks, events, schedule, recorder, spent, voters },
            changes,
        )
    }

    /// Reads the figures off the records of a run, whichever driver has made them.
    pub fn judge(&self, observed: Observed) -> Outcome {
        let Observed { schedule, recorder, .. } = &observed;
        let has_changes = recorder.notices.iter().any(|row| matches!(row.notice, Notice::Step(..)));
        let changes = has_changes.then(|| {
            let works = &|node| checkers::changes::works_at_end(node, &recorder.trace);
            let scenario = &self.scenario;
            self.check_changes(&Ended { scenario, schedule, recorder, releases: Vec::new(), works })
        });
        self.judge_with(observed, changes)
    }

    fn check_changes(&self, run: &Ended<'_>) -> checkers::changes::Changes {
        checkers::changes::check(run, &|until| self.series_without_changes(run.schedule, until))
    }

    fn judge_with(
        &self,
        mut observed: Observed,
        changes: Option<checkers::changes::Changes>,
    ) -> Outcome {
        // A function that was never asked has to show too.
        for decision in
            Decision::ALL.into_iter().filter(|one| self.stack.script_for(*one).is_some())
        {
            observed.recorder.script.decisions.entry(decision.function().to_owned()).or_default();
        }

        let Observed { hash, chunks, events, schedule, recorder, spent, voters } = observed;
        let scenario = self.scenario.as_ref();
        let trace = &recorder.trace;
        let places = Placement::new(scenario);
        let harm = recorder.harm.rows();
        let end = Instant::ZERO + scenario.run.duration;
        let measured_from = Instant::ZERO + scenario.run.warmup;

        // The ground truth, which no node knows: what worked when, and what acted on it.
        let timeline = Timeline::new(&places, trace, end);
        let mut recoveries = recovery::collect(trace);
        recovery::note_successes(&mut recoveries, &harm);
        let history = changes.as_ref().map_or(&[][..], |changes| &changes.history);
        let actions = recorder.control.actions.iter().filter(|action| !action.adds_replicas);
        let in_force: Vec<_> = history
            .iter()
            .filter_map(|change| Some((change.name.as_str(), change.in_force()?)))
            .chain(releases_in_force(&schedule, &recorder, end))
            .chain(actions.map(|action| (action.text.as_str(), action.at..action.at)))
            .collect();

        // Incidents come first, because checkers ask which fault explains an alarm or a cascade.
        let (incidents, outages) = incidents::join(&incidents::Evidence {
            scenario,
            schedule: &schedule,
            places: &places,
            trace,
            harm: &harm,
            request_log: &recorder.request_log,
            loads: &recorder.loads,
            kills: &recorder.harm.kills,
            hindered: &recorder.harm.hindered,
            timeline: &timeline,
            recoveries: &recoveries,
            changes: &in_force,
            scalings: &recorder.scalings,
            persistence: &self.stack.state,
        });

        let cascade_evidence = checkers::cascades::Evidence {
            scenario,
            places: &places,
            trace,
            harm: &harm,
            request_log: &recorder.request_log,
            kills: &recorder.harm.kills,
            incidents: &incidents,
            changes: history,
            scalings: &recorder.scalings,
            deletions: &recorder.deletions,
        };
        let separated = |hosts, from, until| {
            checkers::consensus::separated(scenario, &schedule, hosts, from, until)
        };
        let findings = Findings {
            detectors: checkers::detectors::check(
                &scenario.cluster,
                trace,
                &timeline,
                checkers::detectors::Monitors::of(scenario, &self.stack.health),
                measured_from,
            ),
            alarms: checkers::alarms::check(&checkers::alarms::Evidence {
                scenario,
                places: &places,
                trace,
                harm: &harm,
                incidents: &incidents,
                changes: history,
                timeline: &timeline,
            }),
            recoveries: checkers::recoveries::check(&recoveries),
            needless_recoveries: checkers::needless::count(
                trace,
                &incidents,
                history,
                measured_from,
                end,
            ),
            state: checkers::state::check(trace),
            cascades: checkers::cascades::check(&cascade_evidence),
            leadership: checkers::leadership::check(trace, &timeline, &recorder.deletions),
            consensus: self.stack.coordination.enabled.then(|| {
                checkers::consensus::check(&recorder.consensus, trace, &timeline, &separated)
            }),
            quorum_lost: checkers::quorum::check(&voters, trace),
            changes,
            breakers: checkers::breakers::check(trace, end),
            overhead: checkers::overhead::check(scenario, &spent, &recorder),
        };

        let slos = slos::read(scenario, &recorder, &outages);
        let objectives =
            objectives::read(scenario, &recorder, &spent, &incidents, &outages, &findings, &slos);
        let reasons = reasons::rows(scenario, &places, &recorder);

        Outcome {
            seed: self.seed,
            hash,
            chunks,
            events,
            schedule,
            recorder,
            incidents,
            outages,
            findings,
            reasons,
            slos,
            objectives,
        }
    }
}

/// The name of each push that has replaced pods, and when it could fail requests.
fn releases_in_force<'a>(
    schedule: &'a Schedule,
    recorder: &'a Recorder,
    end: Instant,
) -> impl Iterator<Item = (&'a str, Range<Instant>)> {
    recorder.updates.chunk_by(|update, next| update.fault == next.fault).map(move |rows| {
        let fault = schedule.get(rows[0].fault);
        let is_good = fault.kind.push().is_some_and(|push| push.flaw.is_none());
        let done = rows.iter().map(|row| row.ended.unwrap_or(end)).fold(fault.start, Instant::max);
        (fault.name.as_str(), fault.start..if is_good { done } else { end })
    })
}

impl Outcome {
    /// The time to restore service of each [judged](Incident::is_judged) fault. Which faults these
    /// are depends on the schedule alone.
    pub fn restorations<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = &'a Restoration> {
        let judged = self.incidents.iter().filter(|incident| incident.is_judged(run));
        judged.map(|incident| &incident.restoration)
    }

    /// The value of an objective; `None` where it is not defined for this run (no incidents, no
    /// requests).
    pub fn value(&self, kind: ObjectiveKind) -> Option<f64> {
        self.objectives.iter().find(|objective| objective.definition.kind == kind)?.value
    }

    /// The [value](Self::value) of an objective by name; `None` also if the name is unknown.
    pub fn objective(&self, name: &str) -> Option<f64> {
        self.value(ObjectiveKind::named(name)?)
    }
}
