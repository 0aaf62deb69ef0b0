//! Reports a replacement process that hangs while it starts.
//!
//! Many programs respond to no probe before they are ready, so silence counts only after a first
//! response. The process is not stopped: its start may have got far, and the hang may end.

use hms_machine::{AgentId, Cause, Probe, Record};

use super::{Cx, Recovery};
use crate::Configuration;
use crate::supervisor::lifecycle::State;

/// What the liveness probes of a starting process have shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum StartLiveness {
    #[default]
    Unknown,
    /// It has responded, but not to so many of the latest probes.
    Missed(u32),
    Reported,
}

impl Recovery {
    /// Probes the processes that recoveries are starting or verifying, once in each round of the checks.
    pub(crate) fn probe_starts(&mut self, configuration: &Configuration, cx: &mut Cx<'_>) {
        for (&agent, supervised) in self.supervised.iter_mut() {
            let state = supervised.lifecycle.state();
            let is_watched = matches!(state, State::Starting { .. } | State::Verifying { .. })
                && supervised.attempt.is_some()
                && supervised.probes.is_none()
                && configuration.checks.enabled
                && configuration.supervisor_of(supervised.service).verify;
            if !is_watched {
                continue;
            }
            match &mut supervised.start_liveness {
                StartLiveness::Missed(missed) if *missed >= configuration.checks.bad_in_a_row => {
                    supervised.start_liveness = StartLiveness::Reported;
                    cx.record(Record::AgentDegraded { agent, cause: Cause::Hang });
                }
                StartLiveness::Missed(missed) => *missed += 1,
                StartLiveness::Unknown | StartLiveness::Reported => {}
            }
            cx.probe(agent, Probe::Liveness);
        }
    }

    /// An agent has responded to a liveness probe.
    pub(crate) fn end_hung_start(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let before = std::mem::replace(&mut supervised.start_liveness, StartLiveness::Missed(0));
        if before == StartLiveness::Reported {
            cx.record(Record::AgentHealthy(agent));
        }
    }
}
