//! The supervision trees of the agents: passes events to them and carries out their actions.
//!
//! The agents of one service have one common supervisor. The supervisor treats every agent that was
//! taken in as running. So a failed first start is a failure like any other; in OTP it would end
//! the supervisor. Every `Start`, `Stop` and `Kill` of the tree is answered: by the process if
//! there is one, at once if there is none.

use std::collections::VecDeque;

use hms_machine::{AgentId, Cause, Duration, Instant, Purpose};

use super::{Cx, Recovery, Situation, SupervisedAgent};
use crate::supervisor::SupervisorConfiguration;
use crate::supervisor::lifecycle::{Advice, State, Then};
use crate::supervisor::tree::{
    Action, ChildId, ChildKind, ChildSpec, ExitReason, Shutdown, Starts, SupervisorSpec, Tree,
};

/// Marks an agent without a supervisor; trees are numbered from 1.
const NO_TREE: (u32, ChildId) = (0, ChildId(0));

const TREE: Purpose = Purpose::named("stack/restart-pause");

impl Recovery {
    /// Adds a supervisor for agents of one service, all of which it treats as running, and returns
    /// its name. The root is child 0, the agents follow in order.
    pub(super) fn add_tree(
        &mut self,
        agents: &[AgentId],
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) -> u32 {
        let service = situation.directory.agents[agents[0].index()].service;
        let mut tree = tree(agents, &situation.configuration.supervisor_of(service), cx);
        let mut starts = Vec::new();
        tree.start(cx.now, &mut starts);
        (1..=agents.len() as u32)
            .for_each(|child| tree.started(ChildId(child), cx.now, &mut starts));
        self.last_tree += 1;
        self.trees.insert(self.last_tree, tree);
        self.last_tree
    }

    /// Passes an event to a supervisor and carries out the actions that it returns.
    pub(super) fn update_tree(
        &mut self,
        name: u32,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
        update: impl FnOnce(&mut Tree, Instant, &mut Vec<Action>),
    ) {
        let Some(tree) = self.trees.get_mut(&name) else { return };
        let mut actions = Vec::new();
        update(tree, cx.now, &mut actions);
        self.act(name, actions, situation, cx);
    }

    /// Lets the next restart of an agent count as its first, unless a recovery is under way.
    pub(crate) fn forget_restarts(&mut self, agent: AgentId) {
        if self.serves(agent)
            && let Some(&SupervisedAgent { tree: (name, child), service, .. }) =
                self.supervised.get(&agent)
            && let Some(tree) = self.trees.get_mut(&name)
        {
            tree.forget_restarts(child);
            self.ladder.release(agent);
            self.guard.refund(self.node, service, self.zone);
        }
    }

    /// Removes the agent from its supervisor. If its process ends later, that is no failure.
    pub(super) fn leave_tree(&mut self, agent: AgentId, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let (name, child) = std::mem::replace(&mut supervised.tree, NO_TREE);
        let Some(tree) = self.trees.get_mut(&name) else { return };
        let mut actions = Vec::new();
        tree.withdraw(child, cx.now, &mut actions);
        tree.exit(child, ExitReason::Shutdown, cx.now, &mut actions);
        self.act(name, actions, situation, cx);
        self.remove_empty_tree(name);
    }

    /// Carries out the actions of a supervisor.
    fn act(&mut self, name: u32, actions: Vec<Action>, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let mut actions = VecDeque::from(actions);
        while let Some(action) = actions.pop_front() {
            match action {
                // An agent that has left the tree is answered for at once, so that it does not
                // block the others.
                Action::Start(child) | Action::Stop { child, .. } | Action::Kill(child)
                    if self.child(name, child).is_none() =>
                {
                    let Some(tree) = self.trees.get_mut(&name) else { return };
                    let mut further = Vec::new();
                    match action {
                        Action::Start(_) => tree.started(child, cx.now, &mut further),
                        Action::Stop { .. } | Action::Kill(_) | Action::GaveUp(_) => {
                            tree.exit(child, ExitReason::Shutdown, cx.now, &mut further);
                        }
                    }
                    actions.extend(further);
                }
                Action::Start(child) => {
                    let Some(agent) = self.child(name, child) else { continue };
                    let service = situation.directory.agents[agent.index()].service;
                    self.gate.ask(
                        agent,
                        situation.directory.services[service.index()].needs.clone(),
                        cx.now,
                    );
                }
                Action::Stop { child, .. } => {
                    let Some(agent) = self.child(name, child) else { continue };
                    if !self.stop_with_sibling(
                        agent,
                        situation.configuration.supervisor.shutdown,
                        cx,
                    ) {
                        let mut further = Vec::new();
                        if let Some(tree) = self.trees.get_mut(&name) {
                            tree.exit(child, ExitReason::Shutdown, cx.now, &mut further);
                        }
                        actions.extend(further);
                    }
                }
                Action::Kill(child) => {
                    if let Some(agent) = self.child(name, child) {
                        cx.stop(agent, Duration::ZERO);
                    }
                }
                Action::GaveUp(_) => return self.give_up(name, situation, cx),
            }
        }
        self.open_gate(situation, cx);
    }

    /// Stops an agent so that its supervisor can restart it together with a sibling. False if it
    /// has no process.
    fn stop_with_sibling(&mut self, agent: AgentId, grace: Duration, cx: &mut Cx<'_>) -> bool {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return false };
        match supervised.lifecycle.stop(Then::Failed) {
            Advice::Stop => cx.stop(agent, grace),
            Advice::Nothing | Advice::Probe | Advice::Restart { .. } | Advice::Decide => {}
        }
        supervised.with_sibling = matches!(supervised.lifecycle.state(), State::Stopping { .. });
        supervised.held = None;
        self.gate.ended(agent);
        self.supervised.get(&agent).is_some_and(|supervised| supervised.with_sibling)
    }

    fn child(&self, name: u32, child: ChildId) -> Option<AgentId> {
        self.supervised
            .iter()
            .find(|(_, supervised)| supervised.tree == (name, child))
            .map(|(agent, _)| *agent)
    }

    /// A supervisor has restarted too often: each of its agents gets a supervisor of its own. For
    /// agents without a process a new action is chosen, with the cause crash loop; siblings that
    /// work are left alone.
    fn give_up(&mut self, name: u32, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let members = self.supervised.iter().filter(|(_, supervised)| supervised.tree.0 == name);
        for agent in members.map(|(agent, _)| *agent).collect::<Vec<_>>() {
            self.give_own_supervisor(agent, situation, cx);
            if self
                .supervised
                .get(&agent)
                .is_none_or(|supervised| supervised.lifecycle.state() != State::Failed)
            {
                continue;
            }
            self.gate.ended(agent);
            self.fail_attempt(agent, cx);
            if let Some(supervised) = self.supervised.get_mut(&agent) {
                supervised.held = Some((cx.now, Cause::CrashLoop));
            }
        }
        self.open_gate(situation, cx);
    }

    /// Moves an agent to a new supervisor of its own.
    pub(super) fn give_own_supervisor(
        &mut self,
        agent: AgentId,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let fresh = self.add_tree(&[agent], situation, cx);
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let (before, _) = std::mem::replace(&mut supervised.tree, (fresh, ChildId(1)));
        self.remove_empty_tree(before);
    }

    /// Removes an agent from supervision.
    pub(super) fn remove(&mut self, agent: AgentId) -> Option<SupervisedAgent> {
        let supervised = self.supervised.remove(&agent)?;
        self.remove_empty_tree(supervised.tree.0);
        Some(supervised)
    }

    /// Removes a supervisor that has no agents left.
    fn remove_empty_tree(&mut self, name: u32) {
        if self.supervised.values().all(|supervised| supervised.tree.0 != name) {
            self.trees.remove(&name);
        }
    }

    /// Starts the agents that the gate releases.
    pub(crate) fn open_gate(&mut self, situation: Situation<'_>, cx: &mut Cx<'_>) {
        if !situation.runs {
            return;
        }
        loop {
            let released =
                self.gate.release(&situation.configuration.guard, cx.now, situation.ready);
            if released.is_empty() {
                return;
            }
            for agent in released {
                let Some(supervised) = self.supervised.get_mut(&agent) else {
                    self.gate.ended(agent);
                    continue;
                };
                let mut supervisor = situation.configuration.supervisor_of(supervised.service);
                supervisor.start_timeout =
                    situation.start_times.timeout(supervised.service, &supervisor);
                if supervised.lifecycle.start(&supervisor, cx.now) {
                    supervised.start_process(agent, cx);
                } else {
                    self.gate.ended(agent);
                }
            }
        }
    }

    /// Whether any agent waits for its start.
    pub(crate) fn waits(&self) -> bool {
        self.gate.waiting() > 0
    }
}

/// Builds the supervisor of some agents of one service.
fn tree(agents: &[AgentId], supervisor: &SupervisorConfiguration, cx: &mut Cx<'_>) -> Tree {
    let children = agents.iter().map(|agent| ChildSpec {
        name: agent.to_string(),
        restart: supervisor.restart,
        shutdown: Shutdown::Within(supervisor.shutdown),
        depends_on: Vec::new(),
        kind: ChildKind::Worker,
    });
    let specification = SupervisorSpec {
        strategy: supervisor.strategy,
        intensity: supervisor.intensity,
        period: supervisor.period,
        backoff: supervisor.backoff_rule(),
        starts: Starts::Together,
        children: children.collect(),
    };
    Tree::new(&specification, cx.draw(TREE))
        .expect("agents have names of their own and depend on no sibling")
}
