//! Lifecycle of one supervised agent, as its supervisor sees it.
//!
//! ```text
//! registered ─> starting ─> verifying ─> running <─> degraded
//!                  ^            │            │           │
//!                  │            v            v           v
//!               waiting <──── failed <── (exit) <── stopping ──> ended
//!                               │  └─> relocating ─> ended (it lives elsewhere)
//!                               └─> isolated
//! ```
//! A policy: it takes events of the operating system and outcomes of requests, and returns
//! [`Advice`]. A failed agent stays *failed* until a decision is made ([`Lifecycle::restart`],
//! [`Lifecycle::relocate`], [`Lifecycle::isolate`]); the backoff before a restart is that of
//! [`super::backoff`].
//!
//! A restart is not taken for a recovery because the process is ready: the agent is *verifying*
//! until it has responded to enough real requests or one work probe; if that does not happen in
//! time, it is stopped and has failed. Only the first start, which repairs nothing, goes straight
//! to *running*.
//!
//! What each input does in each state is the table in the tests.

use hms_machine::{Duration, Instant};

use super::SupervisorConfiguration;
use super::backoff::Backoff;

/// The state of one agent.
#[derive(Clone, Debug)]
pub struct Lifecycle {
    state: State,
    backoff: Backoff,
    /// Whether the present start repairs a failure (and is not the first at boot).
    repairing: bool,
}

/// Where in its life an agent is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Known, never started.
    Registered,
    /// The process was started and is not ready.
    Starting {
        /// Stopped then.
        give_up_at: Instant,
    },
    /// Ready after a repair, and not trusted yet.
    Verifying {
        /// It is ready since then, and has to give signs of life.
        liveness: Liveness,
        /// Stopped then, if it has failed to respond to a request ...
        give_up_at: Instant,
        /// ... and then, if it has responded to nothing yet: its work may take long.
        silent_until: Instant,
        /// Requests that have succeeded so far.
        successes: u32,
    },
    /// Works.
    Running(Liveness),
    /// Runs, but a check reports it as degraded; still probed.
    Degraded(Liveness),
    /// Was told to end.
    Stopping {
        /// What it will be when it has ended.
        then: Then,
    },
    /// Has ended, or does not work; a decision is needed.
    Failed,
    /// Is started again at `until`.
    Waiting {
        /// End of the backoff.
        until: Instant,
    },
    /// Another node was told to take it.
    Relocating {
        /// It counts as failed at this time, unless its relocation has been confirmed.
        give_up_at: Instant,
    },
    /// Isolated: neither started nor called until it is registered again.
    Isolated,
    /// Ended on purpose, or lives elsewhere.
    Ended,
}

/// What is known of the liveness of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Liveness {
    /// Since when it runs.
    pub since: Instant,
    /// When it is probed next.
    pub probe_at: Instant,
    /// Probes in a row without a response.
    pub missed_probes: u32,
}

/// What a stopping agent will be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Then {
    /// It was stuck or useless.
    Failed,
    /// It was wanted so.
    Ended,
    /// It is dangerous.
    Isolated,
}

/// What the node should do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advice {
    /// Nothing.
    Nothing,
    /// Ask the agent for a sign of life.
    Probe,
    /// Kill the process: it is stuck, or did not prove itself.
    Stop,
    /// Start the process; `attempt` counts restarts since the last clean run.
    Restart {
        /// From 1.
        attempt: u32,
    },
    /// The agent has failed without a process to stop: decide what next.
    Decide,
}

impl Lifecycle {
    /// An agent that is known and was never started.
    pub fn registered() -> Self {
        Lifecycle { state: State::Registered, backoff: Backoff::default(), repairing: false }
    }

    /// An agent that failed elsewhere and is to be started here: its start has to be verified.
    pub fn moved_here() -> Self {
        Lifecycle { repairing: true, ..Lifecycle::registered() }
    }

    /// Its fault may not be over: the next start has to be verified.
    pub fn must_prove(&mut self) {
        self.repairing = true;
    }

    /// An agent that has just been started for the first time.
    pub fn started(configuration: &SupervisorConfiguration, now: Instant) -> Self {
        let mut agent = Lifecycle::registered();
        agent.start(configuration, now);
        agent
    }

    /// Where in its life the agent is.
    pub fn state(&self) -> State {
        self.state
    }

    /// Restarts since the last clean run.
    pub fn attempts(&self) -> u32 {
        self.backoff.attempts()
    }

    /// Liveness probes in a row that a running agent has not responded to; 0 in other states.
    pub(crate) fn missed_probes(&self) -> u32 {
        if let State::Running(liveness) | State::Degraded(liveness) = self.state {
            liveness.missed_probes
        } else {
            0
        }
    }

    /// Whether it takes part in the work.
    pub fn admitted(&self) -> bool {
        matches!(self.state, State::Running(_) | State::Degraded(_))
    }

    /// Whether it has to prove itself: it needs work probes or a few real requests, and must not be
    /// relied on.
    pub fn on_trial(&self) -> bool {
        matches!(self.state, State::Verifying { .. })
    }

    /// Starts an agent that has no process, without a backoff. True if the process must be started.
    pub fn start(&mut self, configuration: &SupervisorConfiguration, now: Instant) -> bool {
        match self.state {
            State::Registered | State::Failed | State::Waiting { .. } | State::Ended => {
                self.state = State::Starting {
                    give_up_at: check_after(configuration, configuration.start_timeout, now),
                };
                true
            }
            // There is a process, or the agent must not be started here: it was relocated or
            // isolated.
            State::Starting { .. }
            | State::Verifying { .. }
            | State::Running(_)
            | State::Degraded(_)
            | State::Stopping { .. }
            | State::Relocating { .. }
            | State::Isolated => false,
        }
    }

    /// The process reports that it is ready. True if it now has to prove itself.
    pub fn ready(&mut self, configuration: &SupervisorConfiguration, now: Instant) -> bool {
        // In any other state this is a second announcement, or one that crossed with a stop.
        let State::Starting { .. } = self.state else { return false };
        self.repairing &= configuration.verify;
        self.state = if self.repairing {
            let give_up_at = now.saturating_add(configuration.verify_timeout);
            State::Verifying {
                liveness: Liveness::new(configuration, now, now),
                give_up_at,
                silent_until: give_up_at,
                successes: 0,
            }
        } else {
            State::Running(Liveness::new(configuration, now, now))
        };
        self.repairing
    }

    /// The work by which an agent under verification proves itself may take until then. A failed
    /// request ends this patience.
    pub fn works_until(&mut self, until: Instant) {
        if let State::Verifying { silent_until, .. } = &mut self.state {
            *silent_until = until.max(*silent_until);
        }
    }

    /// The agent has responded to a real request. True if that completes the proof of a recovery.
    pub fn worked(&mut self, configuration: &SupervisorConfiguration, now: Instant) -> bool {
        // In any other state there is nothing to verify, or this is a late response of a process
        // that has ended.
        let State::Verifying { successes, .. } = &mut self.state else { return false };
        *successes += 1;
        let enough = *successes >= configuration.verify_successes;
        enough && self.proven(configuration, now)
    }

    /// A work probe (a request made only as a test) has passed. True if that proves a recovery.
    pub fn proven(&mut self, configuration: &SupervisorConfiguration, now: Instant) -> bool {
        let State::Verifying { liveness, .. } = self.state else { return false };
        self.state = State::Running(Liveness::new(configuration, liveness.since, now));
        self.repairing = false;
        true
    }

    /// A request or work probe has failed. An agent under verification must begin its proof again.
    pub fn erred(&mut self) {
        if let State::Verifying { successes, give_up_at, silent_until, .. } = &mut self.state {
            *successes = 0;
            *silent_until = *give_up_at;
        }
    }

    /// The process has responded to a liveness probe.
    pub fn handle_response(&mut self) {
        if let State::Running(liveness)
        | State::Degraded(liveness)
        | State::Verifying { liveness, .. } = &mut self.state
        {
            liveness.missed_probes = 0;
        }
    }

    /// A check reports that the agent is degraded, or healthy again.
    pub fn judged(&mut self, degraded: bool) {
        match (self.state, degraded) {
            (State::Running(liveness), true) => self.state = State::Degraded(liveness),
            (State::Degraded(liveness), false) => self.state = State::Running(liveness),
            (State::Running(_), false) | (State::Degraded(_), true) => {}
            // Checks of an agent that does not run, or is being verified, do not matter.
            (
                State::Registered
                | State::Starting { .. }
                | State::Verifying { .. }
                | State::Stopping { .. }
                | State::Failed
                | State::Waiting { .. }
                | State::Relocating { .. }
                | State::Isolated
                | State::Ended,
                _,
            ) => {}
        }
    }

    /// The process has ended. True if that is a failure which the supervisor has not detected
    /// before.
    pub fn exited(&mut self, configuration: &SupervisorConfiguration, now: Instant) -> bool {
        match self.state {
            State::Running(liveness) | State::Degraded(liveness) => {
                self.backoff
                    .ran(&configuration.backoff_rule(), now.saturating_since(liveness.since));
                self.settle(Then::Failed);
                true
            }
            State::Starting { .. } | State::Verifying { .. } => {
                self.settle(Then::Failed);
                true
            }
            State::Stopping { then } => {
                self.settle(then);
                false
            }
            // There was no process; a second report of the same end.
            State::Registered
            | State::Failed
            | State::Waiting { .. }
            | State::Relocating { .. }
            | State::Isolated
            | State::Ended => false,
        }
    }

    /// Decision: start the failed agent again after the backoff that is due. `uniform` is drawn
    /// from [0, 1). True if the agent had failed.
    pub fn restart(
        &mut self,
        configuration: &SupervisorConfiguration,
        now: Instant,
        uniform: f64,
    ) -> bool {
        if self.state != State::Failed {
            return false;
        }
        let delay = self.backoff.next(&configuration.backoff_rule(), uniform);
        self.state = State::Waiting { until: now.saturating_add(delay) };
        true
    }

    /// Decision: another node takes the failed agent, and has until `give_up_at`. True if the agent
    /// had failed.
    pub fn relocate(&mut self, give_up_at: Instant) -> bool {
        match self.state {
            State::Failed | State::Waiting { .. } => {
                self.state = State::Relocating { give_up_at };
                true
            }
            // It has a process here, or is under way, or was never to move.
            State::Registered
            | State::Starting { .. }
            | State::Verifying { .. }
            | State::Running(_)
            | State::Degraded(_)
            | State::Stopping { .. }
            | State::Relocating { .. }
            | State::Isolated
            | State::Ended => false,
        }
    }

    /// Another node runs the agent now.
    pub fn relocated(&mut self) {
        if let State::Relocating { .. } = self.state {
            self.settle(Then::Ended);
        }
    }

    /// Decision: end the process so that the agent will be `then`. [`Advice::Stop`] if there is a
    /// process to stop.
    pub fn stop(&mut self, then: Then) -> Advice {
        match &mut self.state {
            State::Starting { .. }
            | State::Verifying { .. }
            | State::Running(_)
            | State::Degraded(_) => {
                self.state = State::Stopping { then };
                Advice::Stop
            }
            // A later, weaker order does not cancel an isolation or a wanted end.
            State::Stopping { then: earlier } => {
                *earlier = match (*earlier, then) {
                    (Then::Isolated, _) | (_, Then::Isolated) => Then::Isolated,
                    (Then::Ended, _) | (_, Then::Ended) => Then::Ended,
                    (Then::Failed, Then::Failed) => Then::Failed,
                };
                Advice::Nothing
            }
            State::Registered
            | State::Failed
            | State::Waiting { .. }
            | State::Relocating { .. }
            | State::Ended => {
                self.settle(then);
                Advice::Nothing
            }
            State::Isolated => Advice::Nothing,
        }
    }

    /// Decision: isolate the agent. [`Advice::Stop`] if there is a process to stop.
    pub fn isolate(&mut self) -> Advice {
        self.stop(Then::Isolated)
    }

    /// An operator releases an isolated or ended agent.
    pub fn register(&mut self) {
        if matches!(self.state, State::Isolated | State::Ended) {
            *self = Lifecycle::registered();
        }
    }

    /// What is due at `now`.
    pub fn advise(&mut self, configuration: &SupervisorConfiguration, now: Instant) -> Advice {
        match &mut self.state {
            State::Waiting { until } if *until <= now => {
                self.start(configuration, now);
                Advice::Restart { attempt: self.backoff.attempts() }
            }
            State::Starting { give_up_at: until }
            | State::Verifying { silent_until: until, .. }
                if *until <= now =>
            {
                self.state = State::Stopping { then: Then::Failed };
                Advice::Stop
            }
            State::Relocating { give_up_at } if *give_up_at <= now => {
                self.settle(Then::Failed);
                Advice::Decide
            }
            State::Running(liveness)
            | State::Degraded(liveness)
            | State::Verifying { liveness, .. }
                if liveness.probe_at <= now =>
            {
                if liveness.missed_probes >= configuration.probe_failures {
                    let ran = now.saturating_since(liveness.since);
                    self.backoff.ran(&configuration.backoff_rule(), ran);
                    self.state = State::Stopping { then: Then::Failed };
                    return Advice::Stop;
                }
                liveness.missed_probes += 1;
                liveness.probe_at = now.saturating_add(configuration.probe_every);
                Advice::Probe
            }
            // Not due yet, or nothing ever is.
            State::Registered
            | State::Starting { .. }
            | State::Verifying { .. }
            | State::Running(_)
            | State::Degraded(_)
            | State::Stopping { .. }
            | State::Failed
            | State::Waiting { .. }
            | State::Relocating { .. }
            | State::Isolated
            | State::Ended => Advice::Nothing,
        }
    }

    /// When to call [`Lifecycle::advise`] next.
    pub fn deadline(&self) -> Option<Instant> {
        match self.state {
            State::Waiting { until } => Some(until),
            State::Starting { give_up_at } | State::Relocating { give_up_at } => Some(give_up_at),
            State::Verifying { liveness, silent_until, .. } => {
                Some(liveness.probe_at.min(silent_until))
            }
            State::Running(liveness) | State::Degraded(liveness) => Some(liveness.probe_at),
            // The operating system reports the end of a killed process by itself.
            State::Stopping { .. } => None,
            // The decision is made elsewhere.
            State::Registered | State::Failed | State::Isolated | State::Ended => None,
        }
    }

    /// There is no process any more.
    fn settle(&mut self, then: Then) {
        self.state = match then {
            Then::Failed => State::Failed,
            Then::Ended => State::Ended,
            Then::Isolated => State::Isolated,
        };
        // Whatever starts it next repairs it, unless it was wanted gone.
        self.repairing = then != Then::Ended;
    }
}

impl Liveness {
    fn new(configuration: &SupervisorConfiguration, since: Instant, now: Instant) -> Self {
        Liveness {
            since,
            probe_at: check_after(configuration, configuration.probe_every, now),
            missed_probes: 0,
        }
    }
}

/// The time of a check that is due after `span`; never, if the supervisor does not check agents
/// itself.
fn check_after(configuration: &SupervisorConfiguration, span: Duration, now: Instant) -> Instant {
    if configuration.verify { now.saturating_add(span) } else { Instant::MAX }
}

#[cfg(test)]
mod tests;
