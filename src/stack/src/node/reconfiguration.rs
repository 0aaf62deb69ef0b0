//! Gives another configuration to the components of a running node.
//!
//! They keep what they have measured and concluded, so a change neither hides a fault nor raises an
//! alarm.

use std::sync::Arc;

use super::{Node, with_contract};
use crate::configuration::Configuration;

impl Node {
    /// Replaces the configuration with which it has booted. Pushed values stay on top of it.
    pub fn reinstall(&mut self, installed: &Arc<Configuration>) {
        match &mut self.changes {
            Some(changes) => {
                let with_pushed = Arc::new(changes.reinstall(installed));
                self.reconfigure(&with_pushed);
            }
            None => self.reconfigure(installed),
        }
    }

    /// Changes the configuration. Decisions follow the new one from now on, except for the parameters
    /// that [are read at boot](crate::is_read_at_boot).
    pub fn reconfigure(&mut self, configuration: &Arc<Configuration>) {
        let new = with_contract(&configuration.without_replaced());
        let old = std::mem::replace(&mut self.configuration, Arc::clone(&new));

        self.watch.reconfigure(&new.health, &new.links, &new.swim);
        self.health_checks.reconfigure(new.monitoring());

        self.calls.reconfigure(&new);
        self.requests.reconfigure(&new, &self.directory);
        if let Some(endpoints) = &mut self.endpoints {
            endpoints.set_grace(new.endpoints.node_grace);
        }

        self.cluster.set_leader_stable(new.supervisor.leader_stable);
        if let Some(voter) = self.coordination.as_mut().and_then(|own| own.member.as_mut()) {
            voter.set_timing(&new.coordination);
        }
        if let Some(leader) = self.changes.as_mut().and_then(|changes| changes.leader.as_mut()) {
            leader.set_abreast(new.rollout.abreast);
        }

        // This also starts or stops the timers of a supervisor that was switched on or off.
        self.with_situation(|recovery, situation| {
            recovery.reconfigure(old.supervision(), situation)
        });
        self.update_deadlines();
    }
}
