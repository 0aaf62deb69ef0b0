//! What bad pushes do: to the processes that have loaded their release, and to the messages of the
//! configuration store.

use hms_machine::{Exit, Instant, Machine, Message, NodeId, Ratio};
use hms_scenario::model::{Flaw, Push};

use super::agents::{InstancePlace, Process};
use super::event::InstanceId;
use super::{Kernel, TraceKind, World};
use crate::faults::{FaultId, Victims};

/// The release that a process has loaded.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Loaded {
    /// One more than the number of its push; 0 is the installed one.
    pub(super) release: u32,
    /// When it began to run, until its harm has begun.
    pub(super) since: Option<Instant>,
}

impl<M: Machine> World<M> {
    /// Ground truth: the node and the release of every process.
    pub fn releases(&self) -> impl Iterator<Item = (NodeId, u32)> {
        let running = self.instances.iter().filter(|instance| instance.process != Process::Down);
        running.map(|instance| (instance.place.node, instance.loaded.release))
    }

    /// What a process loads that starts now.
    pub(super) fn load_release(&self, place: InstancePlace, now: Instant) -> Loaded {
        let of_pod = self.control_plane.release_on(place.agent, place.node);
        let release = of_pod.unwrap_or_else(|| self.machine(place.node).map_or(0, M::release));
        Loaded { release, since: (release > 0).then_some(now) }
    }

    /// Whether a process of this release can start.
    pub(super) fn can_load(&self, release: u32) -> bool {
        let push = release.checked_sub(1).and_then(|fault| self.push_at(FaultId(fault)));
        push.is_none_or(|push| push.flaw != Some(Flaw::CrashOnLoad))
    }

    /// A process stands for the pod that has started beside it from now on.
    pub(super) fn hand_over_in_place(&mut self, id: InstanceId, kernel: &Kernel) {
        let place @ InstancePlace { agent, node, .. } = self.place(id);
        let loaded = self.load_release(place, kernel.now());
        let instance = &mut self.instances[id.index()];
        let old = std::mem::replace(&mut instance.loaded, loaded);
        instance.faults.regressions.retain(|(fault, ..)| fault.0 + 1 != old.release);
        self.record(kernel, TraceKind::AgentDown { agent, node, exit: Exit::Stopped, fault: None });
        self.record(kernel, TraceKind::AgentStarting { agent, node });
        self.record(kernel, TraceKind::AgentReady { agent, node });
    }

    fn push_at(&self, fault: FaultId) -> Option<&Push> {
        self.schedule.faults.get(fault.index())?.kind.push()
    }

    fn push_of(&self, id: InstanceId) -> Option<(FaultId, &Push)> {
        let fault = FaultId(self.instances[id.index()].loaded.release.checked_sub(1)?);
        let push = self.push_at(fault)?;
        push.service.is_none_or(|only| only == self.place(id).service).then_some((fault, push))
    }

    /// The push that keeps a process from starting.
    pub(super) fn crashes_on_load(&self, id: InstanceId) -> Option<FaultId> {
        self.push_of(id)
            .filter(|(_, push)| push.flaw == Some(Flaw::CrashOnLoad))
            .map(|(fault, _)| fault)
    }

    /// Lets the release of a process begin its harm, if it is time. It ends with the process.
    pub(super) fn begin_harm(&mut self, id: InstanceId, now: Instant) {
        let Some(since) = self.instances[id.index()].loaded.since else { return };
        let Some((fault, push)) =
            self.push_of(id).filter(|(_, push)| now.saturating_since(since) >= push.after)
        else {
            return;
        };
        let is_misread =
            push.flaw == Some(Flaw::SchemaSkew) && self.affects_host(fault, self.node_of(id));
        let harm = (fault, push.factor, if is_misread { Ratio::ONE } else { push.errors });
        let instance = &mut self.instances[id.index()];
        instance.loaded.since = None;
        instance.faults.regressions.push(harm);
    }

    fn affects_host(&self, fault: FaultId, node: NodeId) -> bool {
        matches!(&self.schedule.get(fault).victims, Victims::Nodes(nodes) if nodes.contains(&node))
    }

    pub(super) fn is_cut_off(&self, node: NodeId) -> bool {
        self.operator.cuts.iter().any(|fault| self.affects_host(*fault, node))
    }

    /// Whether a fault of the store keeps a message from being sent.
    pub(super) fn is_withheld(&self, from: NodeId, to: NodeId, message: &M::Message) -> bool {
        let is_partial = |fault| {
            self.push_at(fault).is_some_and(|push| push.flaw == Some(Flaw::Partial))
                && self.affects_host(fault, to)
        };
        message.is_about_configuration()
            && (self.is_cut_off(from)
                || self.is_cut_off(to)
                || message.change().is_some_and(|change| is_partial(FaultId(change.0))))
    }
}
