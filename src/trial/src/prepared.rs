//! The part of a trial's set-up that no seed changes. In a system with many calls, it takes as long
//! as a short run, so all seeds of a stack share it.

use std::sync::{Arc, OnceLock};

use hms_machine::Seed;
use hms_scenario::model::Scenario;
use hms_stack::Configuration;
use hms_stack::overrides::Overrides;

use crate::{Detail, QueueKind, Trial, settings, with_needed_components};

/// A scenario and a stack, ready for any seed.
#[derive(Debug)]
pub struct Prepared {
    stated: Arc<Scenario>,
    effective: Arc<Scenario>,
    stack: Configuration,
    /// Found for the first trial, since many stacks are only looked at.
    resolved: OnceLock<Overrides>,
}

impl Prepared {
    /// Applies the stack's [`settings`] to the scenario.
    pub fn new(stated: Arc<Scenario>, stack: Configuration) -> Prepared {
        let effective = settings::effective_scenario(&stated, &stack);
        Prepared { stated, effective, stack, resolved: OnceLock::new() }
    }

    /// The scenario as its file states it.
    pub fn stated_scenario(&self) -> &Arc<Scenario> {
        &self.stated
    }

    /// The [`settings::effective_scenario`], without any draw.
    pub fn scenario(&self) -> &Arc<Scenario> {
        &self.effective
    }

    /// The stack as it was given.
    pub fn stack(&self) -> &Configuration {
        &self.stack
    }

    /// The trial of a seed; see [`Trial::new`].
    pub fn trial(&self, seed: Seed) -> Trial {
        let scenario = match self.stated.drawn(seed) {
            Some(case) => Arc::new(settings::effective_case(case, &self.effective, &self.stack)),
            None => Arc::clone(&self.effective),
        };

        let resolve = || settings::resolved_overrides(&self.effective, &self.stack);
        let overrides = self.resolved.get_or_init(resolve).clone();
        let stack = with_needed_components(&scenario, self.stack.clone());
        Trial {
            stack: settings::with_resolved(&scenario, stack, overrides),
            scenario,
            seed,
            detail: Detail::Changes,
            queue: QueueKind::default(),
            schedule: None,
            ends_when_settled: false,
        }
    }
}
