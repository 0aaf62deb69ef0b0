//! Passes each message from another node to the component that it is for.

use std::sync::Arc;

use hms_machine::{Component, NodeId, Probe};

use super::deadlines::Earliest;
use super::message::{Beat, StackMessage};
use super::{Cx, Node};
use crate::coordination::Announcement;
use crate::health::watch::Watch;
use crate::script::Decision;

impl Node {
    /// Passes a heartbeat to the failure detector, and records the status that it carries.
    pub(super) fn on_heartbeat(&mut self, from: NodeId, beat: &Beat, cx: &mut Cx<'_>) {
        let Watch::Ring(watch) = &mut self.watch else { return };
        // The gap has to be read before the detector stores the new sequence number.
        let lost = watch.lost_before(from, beat);
        let is_known_life = watch.incarnation_of(from) == Some(beat.incarnation);
        let script = self.configuration.script_for(Decision::Suspect);
        let Some(news) = watch.handle_heartbeat(from, beat, script, cx) else { return };
        self.health_checks.handle_timestamp(from, beat.sent, &self.directory, cx);

        // Nearly all heartbeats bring nothing new, and should touch little of a node's memory.
        let is_as_expected = news.is_empty() && lost == 0 && is_known_life;
        if self.deadlines.is_calm && is_as_expected && !beat.reports_trouble() {
            self.deadlines.watch = Earliest::of(self.watch.deadline());
            self.peers.record_status(from, &beat.ready, beat.degraded, &self.assignments);
            return self.compare_moves(from, beat.moves, cx);
        }

        let is_routine = news.is_empty() && !self.recovery.waits();
        if !is_routine {
            self.handle_detector_news(news, cx);
        }

        self.end_unresponsive(from, cx);
        self.note_links(from, beat, lost, cx.now);
        self.peers.loads.record(from, beat.load, cx.now);
        self.peers.loads.record_shedding(&beat.shedding, &self.directory, cx.now);
        self.peers.note_hung(from, &beat.hung);
        if !is_known_life {
            self.peers.record_incarnation(from, beat.incarnation);
        }
        self.peers.record_status(from, &beat.ready, beat.degraded, &self.assignments);

        // Heartbeats are frequent, so a routine one updates only the detector's deadline.
        if is_routine {
            self.deadlines.watch = Earliest::of(self.watch.deadline());
            self.deadlines.is_calm = self.is_calm();
        } else {
            self.start_waiting(cx);
            self.update_deadlines();
        }
        self.compare_moves(from, beat.moves, cx);
    }

    /// Whether there is nothing that a usual heartbeat could end: no start that waits, no failed
    /// link and no hang. An impaired node handles several inputs at once, so it is never calm.
    #[inline]
    pub(super) fn is_calm(&self) -> bool {
        !self.recovery.waits()
            && !self.peers.failed_links.avoids_any()
            && !self.peers.knows_of_hangs()
            && self.impairment.is_none()
    }

    /// Sends a message, or handles it at once if it is for this node.
    pub(super) fn deliver(&mut self, to: Option<NodeId>, message: StackMessage, cx: &mut Cx<'_>) {
        match to {
            Some(to) if to == self.id => self.handle_message(to, message, cx),
            Some(to) => cx.send(to, message),
            None => {}
        }
    }

    /// Passes a message to the component that it is for.
    pub(super) fn handle_message(&mut self, from: NodeId, message: StackMessage, cx: &mut Cx<'_>) {
        match message {
            StackMessage::Heartbeat(beat) => self.on_heartbeat(from, &beat, cx),
            StackMessage::Swim { sent, message } => {
                self.health_checks.handle_timestamp(from, sent, &self.directory, cx);
                let Watch::Swim(_, gossip) = &mut self.watch else { return };
                let news = gossip.handle_message(from, &message, cx);
                self.handle_detector_news(news, cx);
            }
            StackMessage::Crashed { agent } => {
                self.peers.note_crash(agent, cx.now);
                self.peers.take_out(agent, from, &self.assignments);
            }
            StackMessage::Blamed { service, trace } => {
                self.calls.handle_blame(service, trace, cx.now)
            }
            StackMessage::Ping => cx.send(from, StackMessage::Pong),
            StackMessage::Pong => {
                let Watch::Ring(watch) = &mut self.watch else { return };
                let news = watch.handle_pong(from).into_iter().collect();
                self.handle_detector_news(news, cx);
            }
            StackMessage::Metrics(report) => self.handle_metrics_report(from, report, cx),
            StackMessage::Ask => {
                cx.charge(Component::Supervisor);
                self.handle_moves_request(from, cx);
                let times = self.recovery.costs.measured();
                if !times.is_empty() {
                    cx.send(from, StackMessage::StartTimes(times.into()));
                }
            }
            StackMessage::StartTimes(times) => self.recovery.costs.adopt(&times),
            StackMessage::Raft(message) => self.handle_raft_message(*message, cx),
            StackMessage::LeaseRequest(request) => {
                self.vote(cx, |member, now| member.propose_to_store(now, request));
            }
            StackMessage::LeaseReply(reply) => self.handle_lease_reply(&reply, cx),
            StackMessage::Rollout(message) => self.handle_rollout_message(from, *message, cx),
            StackMessage::Copied { agent, epoch, version } => {
                self.copied(agent, epoch, version, cx)
            }
            StackMessage::Leads { term, avoided, group } => {
                cx.charge(Component::Supervisor);
                self.handle_leader_announcement(from, &Announcement { term, avoided, group }, cx);
            }
            StackMessage::Avoid { agents } => {
                cx.charge(Component::Breaker);
                self.handle_breaker_report(from, agents, cx);
            }
            StackMessage::TakeBack { agent, epoch } => {
                cx.charge(Component::Supervisor);
                self.take_back(agent, epoch, from, cx);
            }
            StackMessage::RequestVote { asked } => {
                cx.charge(Component::Supervisor);
                let granted = self.cluster.handle_vote_request(from, &self.peers, cx.now);
                cx.send(from, StackMessage::Vote { asked, granted });
            }
            StackMessage::Vote { asked, granted } => {
                cx.charge(Component::Supervisor);
                self.cluster.handle_vote(from, asked, granted, cx.now);
            }
            StackMessage::Answer { moves, known } => {
                cx.charge(Component::Supervisor);
                self.merge(&moves, cx);
                self.handle_moves_reply(known, false, cx);
            }
            StackMessage::Agreed { moves, known } => {
                cx.charge(Component::Supervisor);
                self.merge(&moves, cx);
                self.handle_moves_reply(known, true, cx);
            }
            StackMessage::Order { moves, agents, sent } => {
                cx.charge(Component::Supervisor);
                self.handle_order(from, (&moves, &agents), sent, cx);
            }
            StackMessage::Moves(moves) => {
                cx.charge(Component::Supervisor);
                self.merge(&moves, cx);
                // A sender that knows less gets the moves that it lacks.
                if !moves.covers(self.assignments.moves()) {
                    cx.send(from, StackMessage::Moves(Arc::clone(self.assignments.moves())));
                }
            }
            StackMessage::Relieve { agent } => {
                cx.charge(Component::Supervisor);
                self.report_replacement(agent, from, cx);
            }
            StackMessage::ConfirmCancel { agent, epoch } => {
                cx.charge(Component::Supervisor);
                self.confirm_cancel(agent, epoch, from, cx);
            }
            StackMessage::Cancelled { agent, epoch, is_safe } => {
                cx.charge(Component::Supervisor);
                self.finish_cancellation(agent, epoch, is_safe, cx);
            }
            StackMessage::StillStarting { agent } => {
                cx.charge(Component::Supervisor);
                self.cancel_move(agent, from, cx);
            }
            StackMessage::Relieved { agent } => {
                cx.charge(Component::Supervisor);
                self.relieved(agent, from, cx);
            }
            // Ingress nodes never lead.
            StackMessage::Move { .. } | StackMessage::Report { .. } if self.is_ingress() => {}
            StackMessage::Move { agent, cause } => {
                cx.charge(Component::Supervisor);
                self.cluster.handle_move_request(agent, cause, from, cx.now);
            }
            StackMessage::Report { about, suspected } => {
                self.cluster.handle_report(from, about, suspected, cx.now);
            }
            StackMessage::Endpoints { number, ready } => {
                self.handle_endpoints(from, number, &ready, cx)
            }
            StackMessage::Check { agent, sent } => {
                if self.check_responder.accept(agent, from, sent, cx.now) {
                    cx.probe(agent, Probe::Readiness);
                } else {
                    cx.send(from, StackMessage::Checked { agent, sent, ok: false });
                }
            }
            StackMessage::Checked { agent, sent, ok } => {
                let (calls, view) = self.calls_and_view();
                calls.checked(agent, sent, ok, view, cx);
            }
        }
    }
}
