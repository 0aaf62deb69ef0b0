//! Connects the [leases](crate::coordination::Leases) with the voters and the local replicas.

use std::sync::Arc;

use hms_machine::Component;
use hms_raft::store::Reply;

use super::message::StackMessage;
use super::{Cx, Node};

impl Node {
    /// Gives up leases that may have ended, and sends the requests that are due.
    pub(super) fn on_leases_timeout(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now;
        let Some(leases) = self.leases.as_mut().filter(|all| all.deadline() <= now) else { return };
        cx.charge(Component::Supervisor);
        let mut requests = Vec::new();
        if leases.on_timeout(now) {
            let ended = leases.contenders().filter(|agent| !self.recovery.has_process(*agent));
            for agent in Vec::from_iter(ended) {
                self.recovery.set_standby(agent, true);
                requests.extend(leases.close(agent, now));
            }
            let responds = |agent: &_| self.recovery.runs(*agent) && !self.recovery.is_hung(*agent);
            for agent in self.recovery.agents().filter(responds) {
                requests.extend(leases.renew(agent, self.id, &self.directory, cx));
            }
        }
        for request in requests {
            self.deliver(self.elected(), StackMessage::LeaseRequest(Arc::new(request)), cx);
        }
        self.publish_primaries(cx);
    }

    pub(super) fn handle_lease_reply(&mut self, reply: &Reply, cx: &mut Cx<'_>) {
        cx.charge(Component::Supervisor);
        self.leases.iter_mut().for_each(|leases| leases.handle_reply(reply));
        self.publish_primaries(cx);
    }

    fn publish_primaries(&mut self, cx: &mut Cx<'_>) {
        let Some(leases) = &self.leases else { return };
        for agent in leases.contenders() {
            self.recovery.set_standby(agent, leases.token(agent, cx.now).is_none());
        }
        self.publish_status(cx);
    }
}
