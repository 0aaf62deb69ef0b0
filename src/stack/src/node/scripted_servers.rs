//! Lets a script admit and dequeue the requests of local replicas, and attach numbers to their
//! responses.
//!
//! **Contract.** `respond` sees each request that `admit` has let in exactly once, also if it ends
//! without a response. The script's state at a replica ends with its process.

use std::collections::VecDeque;

use hms_machine::scripting::{Attachment, Dequeued, Outgoing};
use hms_machine::{AgentId, CallOutcome, Instant, Purpose, Request, RequestId};
use hms_script::{Asker, Decision, Script, State};

use super::Cx;
use crate::collections::VecMap;
use crate::overload::RequestEnd;

const ADMIT: Purpose = Purpose::named("script/admit");
const DEQUEUE: Purpose = Purpose::named("script/dequeue");
const RESPOND: Purpose = Purpose::named("script/respond");

/// The replicas about which a script has decided.
#[derive(Clone, Debug, Default)]
pub(super) struct ScriptedServers(VecMap<AgentId, Server>);

#[derive(Clone, Debug, Default)]
struct Server {
    state: State,
    /// The requests in progress with their arrivals, in order. The last ones are those that wait.
    admitted: VecDeque<(RequestId, Instant)>,
    /// Whether the request that has just arrived was refused before the script let it in. The
    /// driver asks about that refusal next.
    has_turned_away: bool,
}

impl ScriptedServers {
    /// Whether the script takes a request. If it does, [`ScriptedServers::refused`] or
    /// [`ScriptedServers::ended`] has to follow.
    #[inline(never)]
    pub(super) fn admit(&mut self, script: &Script, request: &Request, cx: &mut Cx<'_>) -> bool {
        let server = self.0.get_or_insert_with(request.agent, Server::default);
        let first_waiting = server.admitted.len().saturating_sub(request.waiting as usize);
        let waits_since = server.admitted.get(first_waiting).map_or(cx.now, |(_, at)| *at);
        let seen = hms_script::Request {
            now: cx.now,
            replica: request.agent,
            priority: request.priority,
            root: cx.root(),
            left: request.deadline.saturating_since(cx.now),
            waiting: request.waiting,
            busy: request.busy,
            delay: cx.now.saturating_since(waits_since),
        };

        let decided = script.admit(&seen, &mut server.state, Asker::of(cx, ADMIT));
        let is_admitted = decided.inspect_err(|mistake| cx.abort(mistake)).unwrap_or(false);
        server.admitted.extend(is_admitted.then_some((request.id, cx.now)));
        is_admitted
    }

    /// The node refuses a request that has just arrived.
    #[cold]
    pub(super) fn refused(&mut self, request: &Request) {
        let server = self.0.get_or_insert_with(request.agent, Server::default);
        let was_admitted = server.admitted.pop_back_if(|(id, _)| *id == request.id).is_some();
        server.has_turned_away = !was_admitted;
    }

    /// Whether the script lets a worker take up a request.
    pub(super) fn dequeue(&mut self, script: &Script, request: &Dequeued, cx: &mut Cx<'_>) -> bool {
        let server = self.0.get_or_insert_with(request.agent, Server::default);
        let decided = script.dequeue(request, cx.now, &mut server.state, Asker::of(cx, DEQUEUE));
        decided.inspect_err(|mistake| cx.abort(mistake)).unwrap_or(true)
    }

    /// A request is no longer in progress.
    #[inline(never)]
    pub(super) fn ended(
        &mut self,
        script: &Script,
        (agent, id): (AgentId, RequestId),
        RequestEnd { outcome, waited, elapsed, .. }: RequestEnd,
        cx: &mut Cx<'_>,
    ) {
        let position = self.0.get_mut(&agent).and_then(|server| {
            let position = server.admitted.iter().position(|(known, _)| *known == id)?;
            server.admitted.remove(position)
        });

        // The driver asks about all other outcomes. A reset may be of a process that has ended.
        if outcome == CallOutcome::TimedOut || outcome == CallOutcome::Reset && position.is_some() {
            self.attach(script, &Outgoing { agent, outcome, waited, elapsed, waiting: 0 }, cx);
        }
    }

    /// The process of a replica has ended, and with it all of its requests.
    #[cold]
    pub(super) fn process_ended(&mut self, script: &Script, agent: AgentId, cx: &mut Cx<'_>) {
        let Some(server) = self.0.get_mut(&agent) else { return };
        for (_, arrived) in std::mem::take(&mut server.admitted) {
            let (outcome, elapsed) = (CallOutcome::Reset, cx.now.saturating_since(arrived));
            let response = Outgoing { agent, outcome, waited: elapsed, elapsed, waiting: 0 };
            self.attach(script, &response, cx);
        }
        self.0.remove(&agent);
    }

    /// What the script attaches to a response.
    pub(super) fn attach(
        &mut self,
        script: &Script,
        response: &Outgoing,
        cx: &mut Cx<'_>,
    ) -> Option<Attachment> {
        if !script.takes(Decision::Respond) {
            return None;
        }
        let server = self.0.get_or_insert_with(response.agent, Server::default);
        let was_admitted = !std::mem::take(&mut server.has_turned_away);

        let (now, asker) = (cx.now, Asker::of(cx, RESPOND));
        let attached = script.respond(response, was_admitted, now, &mut server.state, asker);
        attached.inspect_err(|mistake| cx.abort(mistake)).ok()?
    }
}
